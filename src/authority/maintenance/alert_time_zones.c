/* The alert about grants whose stored time zone rule differs from the leader's zone data (decision 0183). */
#include "authority/maintenance/alerts.h"
#include "authority/nouns/access/grants/grant_schedule.h"
#include "authority/nouns/access/grants/tzdata.h"
#include "base/time_zone.h"

#define ZONE_ALERT_HOLD_MS 2000 /* a package upgrade replaces the files one by one */

/* Returns true if the rule agrees with the zone data for the next year. Otherwise `why` says what to do. */
static bool zone_rule_is_current(struct blob stored, int64_t now_s, struct errmsg *why)
{
    char current[ZONE_RULE_MAX_BYTES + 1];
    const struct blob name = time_zone_name(stored);
    if (tzdata_rule(name, now_s, current, why) != 0) {
        (void)errmsg_wrap(why, 0, "The rule of %.*s cannot be checked", (int)name.len,
                          (const char *)name.data);
        return false;
    }
    (void)errmsg_set(why, 0,
                     "The stored rule of %.*s differs from the leader's zone data within the next "
                     "year, so schedules can open and close at the wrong time. Update tzdata on "
                     "every authority, and then set each grant's schedule again",
                     (int)name.len, (const char *)name.data);
    return time_zone_rules_agree(stored, blob_str(current), now_s, now_s + TZDATA_YEAR_S);
}

void alert_find_time_zones(struct fsm *fsm, int64_t now_ms, struct findings *f)
{
    if (f->count == FINDINGS_MAX) {
        return;
    }
    struct finding *one = &f->all[f->count];
    long long outdated = 0;
    struct db_stmt *st = grant_zone_rules(fsm_db(fsm));
    while (db_step(st) == 1) {
        struct errmsg why = ERRMSG_INIT;
        if (zone_rule_is_current(blob_str(db_col_text(st, "zone_rule")), now_ms / 1000, &why)) {
            continue;
        }
        outdated += db_col_int(st, "grants");
        const char *grant = db_col_text(st, db_col_is_null(st, "name") ? "id" : "name");
        *one = (struct finding){
            .kind = "time_zone_rule", .severity = "warn", .hold_ms = ZONE_ALERT_HOLD_MS};
        (void)snprintf(one->title, sizeof one->title,
                       "The time zone rule of grant %s may be out of date (grants affected: %lld)",
                       grant, outdated);
        (void)snprintf(one->detail, sizeof one->detail, "%.*s.", (int)sizeof one->detail - 2,
                       why.text);
        (void)snprintf(one->next, sizeof one->next, "rap grant set %s --hours '%s'", grant,
                       db_col_text(st, "hours"));
    }
    db_done(st);
    f->count += outdated > 0;
}
