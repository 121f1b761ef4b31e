#include "authority/nouns/deployment/channel.h"

#include "authority/nouns/deployment/release.h"
#include "authority/nouns/deployment/release_check.h"
#include "authority/nouns/deployment/rollout.h"
#include "authority/state/command.h"

/* In the order of promotion. */
static const char *const channels[] = {"candidate", "current", "stable"};
#define CHANNELS ARRAY_SIZE(channels)

/* Returns CHANNELS for an unknown name. */
static size_t channel_index(struct blob name)
{
    size_t i = 0;
    while (i < CHANNELS && !blob_equal(name, blob_str(channels[i]))) {
        i++;
    }
    return i;
}

static void channel_scope(size_t channel, char ret[ROLLOUT_SCOPE_MAX])
{
    CHECK(channel < CHANNELS);
    (void)snprintf(ret, ROLLOUT_SCOPE_MAX, ROLLOUT_CHANNEL_PREFIX "%s", channels[channel]);
}

/* Returns 1 and the node release in the channel, or 0 and "". */
static int channel_release(struct db *db, size_t channel, char ret_id[UUID_TEXT_MAX])
{
    return fsm_one_text(
        fsm_select(db, "SELECT id FROM releases WHERE channel = ?", channels[channel]), ret_id,
        UUID_TEXT_MAX);
}

int channel_is_followed(struct db *db, struct blob channel)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT 1 FROM group_channels WHERE channel = coalesce(?, channel)");
    db_bind_opt(st, channel);
    return fsm_exists(st);
}

/* Returns 1 if `release_id` has a lower number than `other_id`. */
static int is_older(struct db *db, const char *release_id, const char *other_id)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT 1 FROM releases a, releases b WHERE a.id = ? AND b.id = ? AND a.number < b.number",
        release_id);
    db_bind_text(st, other_id);
    return fsm_exists(st);
}

/* Rolls a release out to the channel's followers, unless they have no need for it. With upgrade_only, followers that
 * have a newer release keep it. */
static int roll_out(struct fsm_ctx *x, size_t channel, const char *release_id, bool upgrade_only)
{
    char scope[ROLLOUT_SCOPE_MAX];
    struct rollout_record last;
    int rc = channel_is_followed(x->db, blob_str(channels[channel]));
    if (rc != 1) {
        return rc;
    }
    channel_scope(channel, scope);
    rc = rollout_scope_last(x->db, scope, &last);
    if (rc < 0) {
        return rc;
    }
    if (rollout_record_is_live(&last)) {
        if (strcmp(last.release, release_id) == 0) {
            return 0;
        }
        rc = upgrade_only ? is_older(x->db, release_id, last.release) : 0;
        if (rc != 0) {
            return rc < 0 ? rc : 0;
        }
    }
    const struct rollout_start options = {
        .at_most = last.at_most, .window_ms = last.window_ms, .watch_ms = last.watch_ms};
    return fsm_rollout_begin_implied(x, scope, release_id, &options);
}

/* The followers of an empty channel do not fall behind the next more stable channel. */
static int upgrade_empty_channels(struct fsm_ctx *x, size_t channel, const char *release_id)
{
    while (channel-- > 0) {
        char own[UUID_TEXT_MAX];
        int rc = channel_release(x->db, channel, own);
        if (rc != 0) {
            return rc < 0 ? rc : 0;
        }
        rc = roll_out(x, channel, release_id, true);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

/* Each component has its own channels. A component's version and channel both begin with "COMPONENT@". */
#define LABEL \
    "(SELECT iif(number > 0, '', substr(version, 1, instr(version, '@'))) || ?2 FROM releases WHERE id = ?1)"

static int set_label(struct fsm_ctx *x, const char *release_id, size_t channel)
{
    static const char *const steps[] = {"UPDATE releases SET channel = NULL WHERE channel = " LABEL,
                                        "UPDATE releases SET channel = " LABEL " WHERE id = ?1"};
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        struct db_stmt *st = fsm_select(x->db, steps[i], release_id);
        db_bind_text(st, channels[channel]);
        const int rc = db_run(st);
        if (rc != 0) {
            return rc;
        }
    }
    return fsm_audit_simple(x, "release_channel_changed", "release", release_id, "channel",
                            blob_str(channels[channel]));
}

int fsm_channel_assign(struct fsm_ctx *x, const char *release_id, struct blob channel)
{
    char node_release[UUID_TEXT_MAX];
    const size_t index = channel_index(channel);
    if (index == CHANNELS) {
        return -ERR_INVALID;
    }
    int rc = fsm_release_usable(x, release_id);
    if (rc == 0) {
        rc = set_label(x, release_id, index);
    }
    if (rc != 0) {
        return rc;
    }
    rc = channel_release(x->db, index, node_release);
    if (rc < 0 || strcmp(node_release, release_id) != 0) {
        return rc < 0 ? rc : 0; /* Groups follow only the releases of nodes. */
    }
    rc = roll_out(x, index, release_id, false);
    return rc != 0 ? rc : upgrade_empty_channels(x, index, release_id);
}

int fsm_channel_match_rollout(struct fsm_ctx *x, struct blob channel, const char *release_id,
                              bool rollback)
{
    const size_t index = channel_index(channel);
    if (index == CHANNELS) {
        return -ERR_INVALID;
    }
    int rc = db_run(
        fsm_select(x->db, "UPDATE releases SET channel = NULL WHERE channel = ?", channels[index]));
    if (rc != 0) {
        return rc;
    }
    rc = fsm_exists(
        fsm_select(x->db, "SELECT 1 FROM releases WHERE id = ? AND channel IS NULL", release_id));
    if (rc == 1) {
        rc = set_label(x, release_id, index);
    }
    return rc != 0 || rollback ? rc : upgrade_empty_channels(x, index, release_id);
}

/* --- promotion --- */

static int refuse_if_halted(struct fsm_ctx *x, size_t channel, const char *release_id)
{
    char scope[ROLLOUT_SCOPE_MAX];
    struct rollout_record last;
    channel_scope(channel, scope);
    const int rc = rollout_scope_last(x->db, scope, &last);
    if (rc == 1 && strcmp(last.status, "halted") == 0 && strcmp(last.release, release_id) == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(release_rollout_halted),
                          "cannot promote the release: its rollout in channel %s is halted; see "
                          "`rap rollout show --channel %s`",
                          channels[channel], channels[channel]);
    }
    return rc < 0 ? rc : 0;
}

COMMAND(release_promote, IN_CLUSTER, WIDENS,
        .asked = {ASKED(release_promote, release, promote, AT(release_id, releases))});

int fsm_release_promote(struct fsm_ctx *x, const struct release_promote *b)
{
    char id[UUID_TEXT_MAX], channel[16];
    int rc = fsm_one_text(fsm_select(x->db,
                                     "SELECT coalesce(substr(channel, instr(channel, '@') + 1), "
                                     "'') FROM releases WHERE id = ?",
                                     fsm_id(&b->release_id, id)),
                          channel, sizeof channel);
    if (rc < 0) {
        return rc;
    }
    const size_t from = channel_index(blob_str(channel));
    if (from == CHANNELS - 1) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(release_already_stable),
                          "cannot promote the release: it is already in the stable channel");
    }
    rc = from == CHANNELS ? 0 : refuse_if_halted(x, from, id);
    if (rc == 0) {
        rc = fsm_channel_assign(x, id, blob_str(channels[from == CHANNELS ? 0 : from + 1]));
    }
    return rc != 0 ? rc : fsm_release_answer(x, id);
}

/* --- followers --- */

static int cancel_unfollowed(struct fsm_ctx *x)
{
    for (size_t i = 0; i < CHANNELS; i++) {
        char scope[ROLLOUT_SCOPE_MAX];
        channel_scope(i, scope);
        int rc = channel_is_followed(x->db, blob_str(channels[i]));
        if (rc == 0) {
            rc = fsm_rollout_scope_cancel(x, scope, blob_str("no group follows the channel"));
        }
        if (rc < 0) {
            return rc;
        }
    }
    return 0;
}

int fsm_channel_forget_group(struct fsm_ctx *x, const char *group_id)
{
    const int rc = db_run(
        fsm_select(x->db, "DELETE FROM group_channels WHERE group_id = ?", group_id));
    return rc != 0 ? rc : cancel_unfollowed(x);
}

/* New followers join the channel's rollout. Without such a rollout, the channel's release gets one. */
static int ensure_rollout(struct fsm_ctx *x, size_t channel)
{
    char scope[ROLLOUT_SCOPE_MAX], release_id[UUID_TEXT_MAX];
    struct rollout_record last;
    channel_scope(channel, scope);
    int rc = rollout_scope_last(x->db, scope, &last);
    if (rc < 0 || rollout_record_is_live(&last)) {
        return rc < 0 ? rc : 0;
    }
    for (size_t i = channel; i < CHANNELS; i++) {
        rc = channel_release(x->db, i, release_id);
        if (rc != 0) {
            return rc < 0 ? rc : roll_out(x, channel, release_id, false);
        }
    }
    return 0;
}

static int add_follower(struct fsm_ctx *x, const char *group_id, struct blob channel)
{
    char scope[ROLLOUT_SCOPE_MAX];
    int rc = fsm_rollout_scope_of_channel(x, channel, scope);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO group_channels (group_id, cluster_id, channel) VALUES (?, ?, ?) ON CONFLICT"
        " DO UPDATE SET channel = excluded.channel",
        group_id);
    db_bind_text(st, x->cluster_id);
    db_bind_opt(st, channel);
    rc = db_run(st);
    if (rc == 0) {
        rc = cancel_unfollowed(x);
    }
    return rc != 0 ? rc : ensure_rollout(x, channel_index(channel));
}

COMMAND(channel_follow, IN_CLUSTER, WIDENS,
        .asked = {
            ASKED(channel_follow, channel, follow, AT(group_id, groups), TEXT(channel, "channel")),
            ASKED(channel_follow, channel, unfollow, AT(group_id, groups), IS_TEXT(channel, ""))});

int fsm_channel_follow(struct fsm_ctx *x, const struct channel_follow *b)
{
    char id[UUID_TEXT_MAX];
    int rc = fsm_exists(
        fsm_select(x->db, "SELECT 1 FROM node_groups WHERE id = ?", fsm_id(&b->group_id, id)));
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_VARIANT(group_not_found, 2, (int)strlen(id), id),
                          "there is no group \"%.*s\": see `rap group list`", (int)strlen(id), id);
    }
    rc = b->channel.len == 0 ? fsm_channel_forget_group(x, id) : add_follower(x, id, b->channel);
    if (rc == 0) {
        rc = fsm_audit_simple(x, "group_channel_changed", "group", id, "channel",
                              b->channel.len == 0 ? blob_str("none") : b->channel);
    }
    if (rc != 0) {
        return rc;
    }
    return fsm_doc_put(x,
                       "SELECT g.id AS group_id, g.name AS group_name, c.channel FROM node_groups g"
                       " LEFT JOIN group_channels c ON c.group_id = g.id WHERE g.id = ?",
                       id);
}

/* clang-format off */
#define CHANNEL_PAGE                                                                               \
    ROLLOUT_WITH_FOLLOWERS                                                                         \
    "SELECT c.id, (SELECT version FROM releases WHERE channel = c.id) AS"                          \
    " version, (SELECT json_group_array(name) FROM (SELECT g.name FROM group_channels f JOIN"      \
    " node_groups g ON g.id = f.group_id WHERE f.channel = c.id ORDER BY g.name)) AS group_names," \
    " (SELECT count(*) FROM cluster_memberships m WHERE m.membership_status = 'active' AND "       \
    ROLLOUT_NODE_SCOPE " = 'channel:' || c.id) AS nodes_count, o.id AS rollout_id, CASE WHEN"      \
    " o.id IS NOT NULL THEN coalesce((SELECT version FROM releases WHERE id = o.release_id),"      \
    " 'packaged') END AS rollout_version, o.status AS rollout_status FROM (SELECT 'candidate' AS"  \
    " id UNION SELECT 'current' UNION SELECT 'stable') c LEFT JOIN rollouts o ON o.status <>"      \
    " 'ended' AND " ROLLOUT_SCOPE_OF("o.id") " = 'channel:' || c.id WHERE c.id > ?1"               \
    " ORDER BY c.id LIMIT ?2"
/* clang-format on */

ROWS(channels, .find = {.noun = "channel", .list = "rap channel list"},
     .query = {{.page = CHANNEL_PAGE}});
