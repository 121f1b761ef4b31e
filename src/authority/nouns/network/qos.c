/* How relays treat each class of traffic. */
#include "authority/state/command.h"
#include "fabric/relay/overlay.h"

#define FSM_SQL_QOS                                                                           \
    "SELECT q.cluster_id, q.channel_class, q.priority, q.rate, q.droppable,"                   \
    " q.floor_permille, q.limit_kib, q.life_ms, q.updated_at FROM qos_policies q"

static int check_qos(struct fsm_ctx *x, const struct qos_set *b)
{
    bool control = blob_equal(b->channel_class, blob_str("control"));
    if (word_number(qos_class_names, b->channel_class) == 0) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY_VARIANT(qos_class_invalid, 2),
            "the traffic class must be control, interactive, reliable, bulk or droppable");
    }
    if (b->reset) {
        return 0;
    }
    if (b->priority > QOS_PRIORITY_MAX || b->floor_permille > QOS_FLOOR_PERMILLE_MAX ||
        b->rate_kbps > QOS_RATE_KBPS_MAX || b->limit_kib < QOS_LIMIT_KIB_MIN ||
        b->limit_kib > QOS_LIMIT_KIB_MAX || b->life_ms < QOS_LIFE_MS_MIN ||
        b->life_ms > QOS_LIFE_MS_MAX) {
        return fsm_refuse(x, -ERR_INVALID,
                          WHY(qos_value_out_of_range, QOS_PRIORITY_MAX, QOS_FLOOR_PERMILLE_MAX,
                              QOS_RATE_KBPS_MAX, QOS_LIMIT_KIB_MIN, QOS_LIMIT_KIB_MAX,
                              QOS_LIFE_MS_MIN, QOS_LIFE_MS_MAX),
                          "a value is out of range: priority 0 to %d, floor 0 to %d permille, rate "
                          "up to %u kbit/s, limit %d to %d KiB, life %d to %d ms",
                          QOS_PRIORITY_MAX, QOS_FLOOR_PERMILLE_MAX, QOS_RATE_KBPS_MAX,
                          QOS_LIMIT_KIB_MIN, QOS_LIMIT_KIB_MAX, QOS_LIFE_MS_MIN, QOS_LIFE_MS_MAX);
    }
    if (control && (b->priority != 0 || b->rate_kbps != 0 || b->droppable)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(qos_control_class_fixed),
                          "the control class carries control plane traffic, so it must have "
                          "priority 0, no rate limit, and must not be droppable");
    }
    return 0;
}

static int write_qos(struct fsm_ctx *x, const struct qos_set *b)
{
    if (b->reset) {
        struct db_stmt *st = db_prepare(x->db, "DELETE FROM qos_policies WHERE channel_class = ?");
        db_bind_textn(st, (const char *)b->channel_class.data, b->channel_class.len);
        return db_run(st);
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO qos_policies (channel_class, cluster_id, priority, rate, droppable,"
               " floor_permille, limit_kib, life_ms, updated_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)"
               " ON CONFLICT DO UPDATE SET priority = excluded.priority, rate = excluded.rate,"
               " droppable = excluded.droppable, floor_permille = excluded.floor_permille,"
               " limit_kib = excluded.limit_kib, life_ms = excluded.life_ms,"
               " updated_at = excluded.updated_at");
    db_bind_textn(st, (const char *)b->channel_class.data, b->channel_class.len);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, (int64_t)b->priority);
    if (b->rate_kbps == 0) {
        db_bind_null(st);
    } else {
        db_bind_int(st, (int64_t)b->rate_kbps);
    }
    db_bind_int(st, b->droppable);
    db_bind_int(st, (int64_t)b->floor_permille);
    db_bind_int(st, (int64_t)b->limit_kib);
    db_bind_int(st, (int64_t)b->life_ms);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

/* What fabric/relay/overlay.h has where the owner says nothing. */
#define HELD_QOS                                                                                           \
    "SELECT priority, coalesce(rate, 0) AS rate_kbps, droppable, floor_permille, limit_kib, life_ms FROM"  \
    " qos_policies WHERE channel_class = ?1 UNION ALL SELECT column2, column3, column4, column5, column6," \
    " column7 FROM (VALUES ('control', 0, 0, 0, 62, 64, 1000), ('interactive', 1, 0, 1, 62, 512, 500),"    \
    " ('reliable', 2, 0, 1, 62, 2048, 2000), ('bulk', 3, 0, 1, 62, 4096, 2000),"                           \
    " ('droppable', 4, 0, 0, 62, 256, 100)) WHERE column1 = ?1 LIMIT 1"

static int judge_class(struct prepare *p, const void *body)
{
    return word_number(qos_class_names, ((const struct qos_set *)body)->channel_class) != 0
               ? 0
               : errmsg_set(
                     p->em, -ERR_INVALID,
                     "the traffic class must be control, interactive, reliable, bulk or droppable");
}

COMMAND(qos_set, IN_CLUSTER, NEUTRAL, .judge = judge_class,
        .asked = {ASKED(qos_set, qos, set, AT_TEXT(channel_class, .held = HELD_QOS), IS(reset, 0),
                        NUMBER(priority, "priority", .keeps = true),
                        NUMBER(rate_kbps, "rate", .keeps = true),
                        FLAG(droppable, "droppable", .keeps = true),
                        NUMBER(floor_permille, "floor_permille", .keeps = true),
                        NUMBER(limit_kib, "limit_kib", .keeps = true),
                        TIME(life_ms, "life", .keeps = true)),
                  ASKED(qos_set, qos, reset, AT_TEXT(channel_class), IS(reset, 1), IS(priority, 0),
                        IS(rate_kbps, 0), IS(droppable, 0), IS(floor_permille, 0), IS(limit_kib, 0),
                        IS(life_ms, 0))});

int fsm_qos_set(struct fsm_ctx *x, const struct qos_set *b)
{
    char class[17];
    int rc = check_qos(x, b);
    rc = rc != 0 ? rc : write_qos(x, b);
    if (rc != 0) {
        return rc;
    }
    x->config_changed = true; /* any node may come to relay */
    (void)snprintf(class, sizeof class, "%.*s", (int)b->channel_class.len,
                   (const char *)b->channel_class.data);
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_int(&j, "priority", (int64_t)b->priority);
    fsm_json_int(&j, "rate_kbps", (int64_t)b->rate_kbps);
    fsm_json_int(&j, "droppable", b->droppable);
    fsm_json_int(&j, "floor_permille", (int64_t)b->floor_permille);
    fsm_json_int(&j, "limit_kib", (int64_t)b->limit_kib);
    fsm_json_int(&j, "life_ms", (int64_t)b->life_ms);
    const struct fsm_audit a = {.event = b->reset ? "qos_policy_reset" : "qos_policy_set",
                                .subject_type = "qos_class",
                                .subject_id = class};
    rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    if (rc == 0 && b->reset) {
        struct mp_doc d;
        mp_doc_begin(&x->doc, &d);
        mp_doc_str(&x->doc, &d, "channel_class", class);
        mp_doc_bool(&x->doc, &d, "reset", true);
        mp_doc_end(&x->doc, &d);
        return 0;
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_QOS " WHERE q.channel_class = ?", class);
}

/* --- what is told of them --- */

/* What is in force, a class without a row of its own included. */
static int query_qos(struct db *db, const struct query_args *args, struct mp_writer *w,
                     struct errmsg *em)
{
    struct overlay_qos def[OVERLAY_CLASSES];
    struct mp_doc d;
    (void)args;
    (void)em;
    overlay_qos_default(def);
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "items");
    mp_put_array(w, OVERLAY_CLASSES);
    for (int i = 0; i < OVERLAY_CLASSES; i++) {
        struct mp_doc item;
        struct db_stmt *st = db_prepare(db, FSM_SQL_QOS " WHERE q.channel_class = ?");
        db_bind_text(st, qos_class_names[i]);
        bool own = db_step(st) == 1;
        int64_t rate = own ? db_col_int(st, "rate") : def[i].rate_kbps;
        mp_doc_begin(w, &item);
        mp_doc_str(w, &item, "channel_class", qos_class_names[i]);
        mp_doc_bool(w, &item, "configured", own);
        mp_doc_int(w, &item, "priority", own ? db_col_int(st, "priority") : def[i].priority);
        mp_doc_key(w, &item, "rate");
        if (rate == 0) {
            mp_put_nil(w);
        } else {
            mp_put_i64(w, rate);
        }
        mp_doc_bool(w, &item, "droppable", own ? db_col_int(st, "droppable") != 0 : def[i].early);
        mp_doc_int(w, &item, "floor_permille",
                   own ? db_col_int(st, "floor_permille") : def[i].floor_permille);
        mp_doc_int(w, &item, "limit_kib",
                   own ? db_col_int(st, "limit_kib") : def[i].limit_bytes >> 10);
        mp_doc_int(w, &item, "life_ms", own ? db_col_int(st, "life_ms") : def[i].life_ms);
        mp_doc_end(w, &item);
        db_done(st);
    }
    mp_doc_str(w, &d, "next_cursor", NULL);
    mp_doc_end(w, &d);
    return 0;
}

ROWS(qos, .query = {{.run = query_qos}});
