/* Alerts about releases and their rollouts. */
#include "authority/maintenance/alerts.h"

#include "authority/nouns/deployment/release_check.h"
#include "authority/nouns/deployment/rollout.h"

static void format(char text[ALERT_TEXT_MAX_BYTES + 1], const char *fmt, ...) PRINTF_LIKE(2, 3);
static void format(char text[ALERT_TEXT_MAX_BYTES + 1], const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, ALERT_TEXT_MAX_BYTES + 1, fmt, ap);
    va_end(ap);
}

/* alert_find.c reports the halted rollouts of the cluster and of manifests. */
static void find_halted(struct db *db, struct findings *f)
{
    struct db_stmt *st = rollouts_halted_in_scopes(db);
    while (db_step(st) == 1) {
        const char *name = db_col_text(st, "name");
        const bool channel = strcmp(db_col_text(st, "kind"), "channel") == 0;
        struct finding *one = findings_add(f, "release_halted", db_col_text(st, "id"), name,
                                           "warn");
        format(one->title, "The rollout to %s %s is halted", channel ? "channel" : "pinned node",
               name);
        format(one->detail, "Cause: %s.", db_col_text(st, "detail"));
        format(one->next, "rap rollout show %s %s", channel ? "--channel" : "--node", name);
    }
    db_done(st);
}

/* A complete rollout does not halt when a node fails later, for example after it was offline. */
static void find_left_behind(struct db *db, struct findings *f)
{
    struct db_stmt *st = rollout_nodes_left_behind(db);
    while (db_step(st) == 1) {
        struct finding *one = findings_add(f, "release_failed", db_col_text(st, "id"), "", "warn");
        const long long count = db_col_int(st, "nodes");
        format(one->title, "%lld %s not run release %s", count,
               count == 1 ? "node does" : "nodes do", db_col_text(st, "version"));
        format(one->detail, "The rollout is complete, but the upgrade failed on node %s%s.",
               db_col_text(st, "example"), count == 1 ? "" : " and others");
        format(one->next, "rap rollout show %s", db_col_text(st, "id"));
    }
    db_done(st);
}

static void find_unverifiable(struct db *db, struct findings *f)
{
    const int keys = release_keys_check(db);
    if (keys == -ERR_BAD_SIGNATURE) {
        struct finding *one = findings_add(f, "release_keys", "", "", "warn");
        one->hold_ms = 10000; /* A root rotation signs the list with its next request. */
        format(one->title, "The active root key has not signed the release keys");
        format(one->detail, "No release can be added or installed until the owner registers "
                            "the keys again.");
        format(one->next, "rap release keys --name KEY --owner-dir DIR");
    }
    if (keys != 0) {
        return;
    }
    struct db_stmt *st = rollout_releases_in_use(db);
    while (db_step(st) == 1) {
        const char *id = db_col_text(st, "id"), *version = db_col_text(st, "version");
        if (release_signatures_check(db, id) == -ERR_BAD_SIGNATURE) {
            struct finding *one = findings_add(f, "release_unsigned", id, version, "warn");
            format(one->title, "Release %s has too few valid signatures", version);
            format(one->detail, "Nodes keep running the release, but no other node can install it. "
                                "Sign the release with the registered keys, and add it again.");
            format(one->next, "rap release keys");
        }
    }
    db_done(st);
}

void release_alerts_find(struct authority *a, struct findings *f)
{
    find_halted(state_db(a), f);
    find_left_behind(state_db(a), f);
    find_unverifiable(state_db(a), f);
}
