/* Observations of nodes: heartbeats as they were, now and then one of each. */
#include "authority/state/command.h"
#include "authority/nouns/membership/capability.h"
#include "authority/nouns/membership/heartbeat.h"
#include "base/text.h"

#define FSM_SQL_HEARTBEAT                                                                      \
    "SELECT h.node_id, h.observed_at, h.received_at, h.health, h.version, h.config_version"    \
    " FROM node_heartbeats h"

static int put_sample(struct fsm_ctx *x, const struct heartbeat_sample *s, const char *node_id)
{
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO node_heartbeats (cluster_id, node_id, observed_at, received_at, health,"
               " version, config_version) VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING");
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, node_id);
    db_bind_int(st, s->observed_at_ms);
    db_bind_int(st, s->received_at_ms);
    db_bind_textn(st, (const char *)s->health.data, s->health.len);
    db_bind_opt(st, s->version);
    db_bind_int(st, (int64_t)s->config_version);
    int rc = db_run(st);
    if (rc == 0) {
        st = db_prepare(x->db, "DELETE FROM node_heartbeats WHERE node_id = ?1 AND received_at <="
                               " (SELECT received_at FROM node_heartbeats WHERE node_id = ?1"
                               "  ORDER BY received_at DESC LIMIT 1 OFFSET ?2)");
        db_bind_text(st, node_id);
        db_bind_int(st, HEARTBEATS_KEPT);
        rc = db_run(st);
    }
    if (rc == 0) {
        st = db_prepare(x->db, "UPDATE cluster_memberships SET last_seen_at = ?1 WHERE node_id = ?2"
                               " AND coalesce(last_seen_at, 0) < ?1");
        db_bind_int(st, s->received_at_ms);
        db_bind_text(st, node_id);
        rc = db_run(st);
    }
    if (rc == 0) {
        st = db_prepare(x->db, "UPDATE node_latest_state SET observed_at = ?1, received_at = ?2,"
                               " config_version = ?3 WHERE node_id = ?4");
        db_bind_int(st, s->observed_at_ms);
        db_bind_int(st, s->received_at_ms);
        db_bind_int(st, (int64_t)s->config_version);
        db_bind_text(st, node_id);
        rc = db_run(st);
    }
    return rc;
}

COMMAND_OF_NOBODY(heartbeat_log);

/* Not audited: nothing was decided. Whoever is no active member any more is left out. */
int fsm_heartbeat_log(struct fsm_ctx *x, const struct heartbeat_log *b)
{
    struct mp_reader r;
    int64_t kept = 0;
    int rc = 0;
    mp_reader_init(&r, b->samples.raw);
    for (uint32_t i = 0; rc == 0 && i < b->samples.count; i++) {
        struct heartbeat_sample s;
        char node_id[UUID_TEXT_MAX];
        rc = msg_decode(&heartbeat_sample_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &s);
        if (rc != 0 || msg_level(&heartbeat_sample_desc, &s) > x->v->level) {
            /* Not a reason to stop: whoever leads could then stop everybody. */
            return fsm_refuse(x, -ERR_MALFORMED, WHY(observation_malformed),
                              "cannot decode a status report of a node");
        }
        struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM cluster_memberships WHERE node_id = ?"
                                               " AND membership_status = 'active'");
        db_bind_text(st, fsm_id(&s.node_id, node_id));
        rc = fsm_exists(st);
        if (rc == 1) {
            kept++;
            rc = s.only_services ? 0 : put_sample(x, &s, node_id);
            rc = rc != 0 ? rc : fsm_service_states_set(x, node_id, s.services, s.services_at_ms);
        }
    }
    if (rc == 0) {
        struct mp_doc d;
        mp_doc_begin(&x->doc, &d);
        mp_doc_int(&x->doc, &d, "samples", kept);
        mp_doc_end(&x->doc, &d);
    }
    return rc;
}

#define SAMPLE_DEFAULT_MS (15LL * 60 * 1000)

int64_t heartbeat_sample_ms(struct fsm *f)
{
    struct db_stmt *st = db_prepare(fsm_db(f), "SELECT heartbeat_sample_ms FROM clusters LIMIT 1");
    int64_t ms = db_step(st) == 1 ? db_col_int(st, "heartbeat_sample_ms") : 0;
    db_done(st);
    return ms == 0 ? SAMPLE_DEFAULT_MS : ms;
}

/* --- what is told of them --- */

/* Of one node, which is few: one page. */
static int query_heartbeats(struct db *db, const struct query_args *args, struct mp_writer *w,
                            struct errmsg *em)
{
    char node_id[QUERY_FOUND_MAX];
    struct query_page p = {.limit = HEARTBEATS_KEPT, .cursor_column = "received_at"};
    int rc = query_find(db, &rows_nodes.find, args->id == NULL ? "" : args->id, node_id, em);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(db, FSM_SQL_HEARTBEAT
                                    " WHERE h.node_id = ? ORDER BY h.received_at");
    db_bind_text(st, node_id);
    return query_put_page(&p, st, w, em);
}

ROWS(heartbeats, .query = {{.run = query_heartbeats}});

bool heartbeat_is_recorded(struct db *db, const struct heartbeat *hb)
{
    char id[UUID_TEXT_MAX];
    const struct blob said[] = {hb->agent_version, hb->address, hb->facts};
    struct db_stmt *st = fsm_select(db,
                                    "SELECT 1 FROM nodes WHERE id = ?1 AND agent_version = ?2"
                                    " AND (address = ?3 OR ?3 = '') AND (facts = ?4 OR ?4 = '')",
                                    fsm_id(&hb->node_id, id));
    for (size_t i = 0; i < ARRAY_SIZE(said); i++) {
        db_bind_textn(st, (const char *)said[i].data, said[i].len);
    }
    return fsm_exists(st) == 1 && capabilities_are(db, id, &hb->capabilities);
}

/* --- the last reported states of services --- */

int fsm_service_states_set(struct fsm_ctx *x, const char *node_id, struct blob states,
                           int64_t at_ms)
{
    if (at_ms == 0) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE node_latest_state SET services = coalesce(?2, services),"
        " services_reported_at = ?3 WHERE node_id = ?1",
        node_id);
    db_bind_opt(st, states);
    db_bind_int(st, at_ms);
    return db_run(st);
}

bool service_states_are_recorded(struct db *db, const struct uuid *node_id, struct blob states)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(
        db, "SELECT 1 FROM node_latest_state WHERE node_id = ? AND services = ?",
        fsm_id(node_id, id));
    db_bind_opt(st, states);
    return fsm_exists(st) == 1;
}

void last_report_read(struct fsm *f, const char *node_id, const char *key, struct last_report *ret)
{
    *ret = (struct last_report){.at_ms = 0};
    struct db_stmt *st = fsm_select(
        fsm_db(f),
        "SELECT n.services_reported_at, json_extract(s.value, '$.state') AS state,"
        " coalesce(json_extract(s.value, '$.instance_state'), json_extract(s.value, '$.state'))"
        " AS instance_state, json_extract(s.value, '$.detail') AS detail"
        " FROM node_latest_state n, json_each(iif(json_valid(n.services), n.services, '{}')) s"
        " WHERE n.node_id = ? AND s.key = ? AND s.type = 'object'",
        node_id);
    db_bind_text(st, key);
    if (db_step(st) == 1) {
        ret->at_ms = db_col_int(st, "services_reported_at");
        text_copy(ret->state, sizeof ret->state, blob_str(db_col_text(st, "state")));
        text_copy(ret->instance_state, sizeof ret->instance_state,
                  blob_str(db_col_text(st, "instance_state")));
        health_detail_copy(ret->detail, blob_str(db_col_text(st, "detail")));
    }
    db_done(st);
}

void last_report_put(const struct last_report *r, const char *state, struct mp_writer *w,
                     struct mp_doc *d)
{
    mp_doc_str(w, d, "last_reported_state", r->at_ms == 0 ? NULL : state);
    mp_doc_str(w, d, "last_reported_detail", r->detail[0] == '\0' ? NULL : r->detail);
    mp_doc_time(w, d, "last_reported_at", r->at_ms);
}
