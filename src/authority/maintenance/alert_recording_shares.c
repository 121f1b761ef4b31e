/* The alerts about users and organizations that have nearly used their share of a limit on recordings. A party has one alert, which
 * describes the fullest share that any node reports. */
#include "authority/maintenance/alerts.h"

#include "authority/node_api/serve.h"
#include "authority/nouns/membership/cluster.h"
#include "base/text.h"
#include "wire/messages/recording_share.h"

#define USER_SHARE_ALERT "recording_share_user"
#define ORGANIZATION_SHARE_ALERT "recording_share_organization"

struct reported_share {
    struct recording_share share;
    const struct live_node *node;
};

struct reported_shares {
    struct reported_share all[FINDINGS_NAMED_MAX];
    size_t count;
};

static void add_reported_share(struct reported_shares *list, const struct reported_share *r)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct recording_share *other = &list->all[i].share;
        if (other->of_organization != r->share.of_organization ||
            !blob_equal(other->name, r->share.name)) {
            continue;
        }
        if (recording_share_ratio(&r->share) > recording_share_ratio(other)) {
            list->all[i] = *r;
        }
        return;
    }
    if (list->count < ARRAY_SIZE(list->all)) {
        list->all[list->count++] = *r;
    }
}

/* A newer node may report a pool that this version does not know. */
static void read_reported_shares(const struct live_node *n, struct reported_shares *list)
{
    struct mp_reader in;
    mp_reader_init(&in, buf_blob(&n->services.recording_shares));
    while (mp_peek(&in) == MP_BIN) {
        struct reported_share r = {.node = n};
        const struct blob encoded = mp_get_bin(&in, SIZE_MAX);
        if (msg_decode(&recording_share_desc, MSG_LENIENT, encoded, &r.share) == 0 &&
            r.share.pool < RECORDING_POOLS && r.share.name.len > 0) {
            add_reported_share(list, &r);
        }
    }
}

static void add_share_finding(struct authority *a, const struct reported_share *r,
                              struct findings *f)
{
    const struct recording_share *s = &r->share;
    const struct recording_share_texts texts = recording_share_describe(s);
    char party[NAME_MAX_BYTES + 1], node_id[UUID_TEXT_MAX], node[NAME_MAX_BYTES + 1];
    const bool on_node = s->pool != RECORDING_POOL_SESSIONS;
    text_copy(party, sizeof party, s->name);
    uuid_format(&r->node->node_id, node_id);
    text_copy(node, sizeof node, blob_str(node_id));
    (void)fsm_node_name(state_db(a), node_id, node); /* otherwise the id stays */
    struct finding *one = findings_add(
        f, s->of_organization ? ORGANIZATION_SHARE_ALERT : USER_SHARE_ALERT, party, party,
        recording_share_is_full(s) ? "bad" : "warn");
    (void)snprintf(one->title, sizeof one->title, "%s%s%s", texts.title, on_node ? " on " : "",
                   on_node ? node : "");
    (void)snprintf(one->detail, sizeof one->detail,
                   "%s are used. At the end of the share, the %s's sessions that require recording "
                   "are refused. %s",
                   texts.amount, s->of_organization ? "organization" : "user", texts.remedy);
    (void)snprintf(one->next, sizeof one->next, "%s", texts.command);
}

void alert_find_recording_shares(struct authority *a, struct findings *f)
{
    struct reported_shares list = {.count = 0};
    for (const struct live_node *n = a->serve->live; n != NULL; n = n->hh.next) {
        if (n->heard) {
            read_reported_shares(n, &list);
        }
    }
    for (size_t i = 0; i < list.count; i++) {
        add_share_finding(a, &list.all[i], f);
    }
}

bool alert_recording_share_lasts(struct authority *a, const char *kind)
{
    if (strcmp(kind, USER_SHARE_ALERT) != 0 && strcmp(kind, ORGANIZATION_SHARE_ALERT) != 0) {
        return false;
    }
    for (const struct live_node *n = a->serve->live; n != NULL; n = n->hh.next) {
        if (!n->heard && strcmp(n->committed, "stale") != 0) {
            return true;
        }
    }
    return !a->serve->members_known;
}
