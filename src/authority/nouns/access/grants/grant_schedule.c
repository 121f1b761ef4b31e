#include "authority/nouns/access/grants/grant_schedule.h"

#include "authority/nouns/access/grants/tzdata.h"
#include "wire/grant_hours.h"

int grant_make_zone_rule(struct prepare *p, struct blob hours, struct blob *ret)
{
    const struct blob zone = grant_hours_zone(hours);
    if (zone.len == 0) {
        /* The handler explains a malformed text, whatever its length. */
        int64_t until_ms;
        const bool too_long = hours.len > GRANT_HOURS_MAX_BYTES_30 &&
                              grant_hours(hours, blob_str(""), p->now_ms, &until_ms) >= 0;
        return too_long ? prepare_too_long(p, "hours", GRANT_HOURS_MAX_BYTES_30) : 0;
    }
    char *rule = prepare_memory(p, ZONE_RULE_MAX_BYTES + 1);
    const int rc = tzdata_rule(zone, p->now_ms / 1000, rule, p->em);
    if (rc != 0) {
        errmsg_set_reason(p->em,
                          rc == -ERR_INVALID ? "grant_schedule_invalid" : "time_zone_data_missing");
        return rc;
    }
    *ret = blob_str(rule);
    return 0;
}

/* An offset may lack its colon from LEVEL_31 on, if the schedule has room for the colon that nodes receive. */
static bool schedule_is_valid(const struct fsm_ctx *x, const struct grant_create *b)
{
    char text[GRANT_HOURS_MAX_BYTES + 2];
    int64_t until_ms;
    if (grant_hours(b->hours, b->zone_rule, x->now_ms, &until_ms) < 0) {
        return false;
    }
    const size_t len = grant_hours_with_colon(b->hours, text).len;
    return b->zone_rule.len > 0 ||
           (len <= GRANT_HOURS_MAX_BYTES_30 &&
            (x->v->level >= LEVEL_OFFSET_WITHOUT_COLON || len == b->hours.len));
}

int grant_schedule_check(struct fsm_ctx *x, const struct grant_create *b)
{
    return (b->hours.len == 0 && b->zone_rule.len == 0) || schedule_is_valid(x, b)
               ? 0
               : fsm_refuse(x, -ERR_INVALID, WHY(grant_schedule_invalid),
                            "--hours must have the form \"mon-fri 08:00-18:00 Europe/Berlin\", "
                            "\"mon-fri 08:00-18:00 +01:00\" or \"mon-fri 08:00-18:00\" (UTC)");
}

int grant_store_zone_rule(struct fsm_ctx *x, struct blob zone_rule, const char *id)
{
    if (x->v->level < LEVEL_TIME_ZONES) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE access_grants SET zone_rule = ?2 WHERE id = ?1 AND zone_rule IS NOT ?2", id);
    db_bind_opt(st, zone_rule);
    return db_run(st);
}

/* The column exists from LEVEL_31 on, and no earlier schedule has a zone. */
int grant_load_zone_rule(struct db *db, const char *id, const char *hours,
                         char ret[ZONE_RULE_MAX_BYTES + 1])
{
    ret[0] = '\0';
    if (grant_hours_zone(blob_str(hours)).len == 0) {
        return 0;
    }
    const int rc = fsm_one_text(
        fsm_select(db, "SELECT zone_rule FROM access_grants WHERE id = ?", id), ret,
        ZONE_RULE_MAX_BYTES + 1);
    return rc < 0 ? rc : 0;
}

struct db_stmt *grant_zone_rules(struct db *db)
{
    return db_prepare(db,
                      "SELECT z.zone_rule, z.grants, g.id, g.name, g.hours FROM (SELECT zone_rule,"
                      " count(*) AS grants, min(id) AS id FROM access_grants WHERE zone_rule IS NOT"
                      " NULL GROUP BY zone_rule) z CROSS JOIN access_grants g ON g.id = z.id");
}
