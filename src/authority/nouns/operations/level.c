/* Schema levels: the state changes its shape at an index of the log, on every replica alike. */
#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/grants/grant_protocols.h"
#include "authority/nouns/node_config/told.h"
#include "authority/nouns/peering/peer.h"
#include "authority/replay/replay.h"
#include "authority/state/command.h"

static int audit_raise(struct fsm_ctx *x, unsigned from)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_int(&j, "from", from);
    fsm_json_int(&j, "to", x->v->level);
    const struct fsm_audit a = {
        .event = "level_raised", .subject_type = "cluster", .subject_id = x->cluster_id};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* A level is raised once every authority has said that it knows it. What this one never said it knows was raised by a
 * leader that nobody may follow; what it did say so is missing because an older version was installed (decision 0045). */
static int unknown_level(struct fsm_ctx *x, uint64_t level)
{
    return level <= x->f->level_told
               ? -ERR_SCHEMA
               : fsm_refuse(
                     x, -ERR_UNSUPPORTED, WHY(schema_level_unsupported, (unsigned long long)level),
                     "not every authority supports schema level %llu", (unsigned long long)level);
}

COMMAND_OF_NOBODY(level_raise);

int fsm_level_raise(struct fsm_ctx *x, const struct level_raise *b)
{
    unsigned from = x->v->level;
    if (b->level <= from) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(schema_level_already_reached, from),
                          "the cluster is already at schema level %u", from);
    }
    if (b->level > fsm_level_known(x->f)) {
        return unknown_level(x, b->level);
    }
    struct errmsg em = ERRMSG_INIT;
    /* The replica stops instead of refusing the command: the rest of such a log would be applied at the wrong level. */
    int rc = fsm_level_check(b->level, &em);
    rc = rc != 0 ? rc : fsm_peering_lists_update(x->f); /* for earlier commands of this entry */
    rc = rc != 0 ? rc : fsm_tell(x->f, &x->config_changed);
    rc = rc != 0 ? rc : fsm_schema_raise(x, (unsigned)b->level, &em);
    if (rc != 0) {
        return rc;
    }
    fsm_track_tables(x->f);
    fsm_told_all(x->f);
    x->v->level = (unsigned)b->level;
    if (from < LEVEL_GRANT_PROTOCOLS && b->level >= LEVEL_GRANT_PROTOCOLS &&
        (rc = grant_protocols_upgrade(x)) != 0) {
        return rc;
    }
    if ((rc = replay_raise(x, from)) != 0) {
        return rc;
    }
    if (from < LEVEL_ACCOUNT_TARGETS && b->level >= LEVEL_ACCOUNT_TARGETS &&
        (rc = fsm_unix_uses_upgrade(x)) != 0) {
        return rc;
    }
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "level", (int64_t)b->level);
    mp_doc_end(&x->doc, &d);
    return x->cluster_id[0] == '\0' ? 0 : audit_raise(x, from);
}
