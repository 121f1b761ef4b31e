/* A slow and simple model of the rule in docs/reference/grants.md. It uses the types of the evaluator, but none of its code and none
 * of wire/grant_hours.c. */
#ifndef TESTS_LIB_ACCESS_MODEL_H
#define TESTS_LIB_ACCESS_MODEL_H

#include "authority/nouns/access/grants/evaluate.h"

#define MODEL_GRANTS_MAX 96
#define MODEL_HOUR_MS (3600LL * 1000)
#define MODEL_WEEK_MS (7 * 24 * MODEL_HOUR_MS)

/* The only schedules that the model knows. Each span begins and ends on the hour. */
struct model_schedule {
    const char *text;
    const char *days; /* on which a span begins, from Monday */
    int from_hour, hours, utc_offset_hours;
    bool has_zone; /* Europe/Berlin, which adds an hour in summer */
};
enum { MODEL_SCHEDULES = 9 };
extern const struct model_schedule model_schedules[MODEL_SCHEDULES];

/* The zone's real rule, and two whose summer begins or ends in the week of the drawn cases. Only the summer of 2026 counts. */
struct model_zone {
    const char *rule;
    int64_t summer_from_s, summer_until_s;
};
enum { MODEL_ZONES = 3 };
extern const struct model_zone model_zones[MODEL_ZONES];

/* `decision` points into `parts`, so the struct cannot be copied. */
struct model_answer {
    struct access_decision decision;
    struct grant_part parts[MODEL_GRANTS_MAX];
};
void model_decide(const struct access_case *c, const struct access_question *q,
                  struct model_answer *ret);

/* Whether a grant covers a resource that it selects. Both functions read g->protocols, which is "unrestricted" below level 33. */
bool model_covers_resource(const struct access_grant *g, const struct access_resource *r);
/* The value of g->only_supplements. */
bool model_only_supplements(const struct access_grant *g);

/* Whether the list "dev,root" has every account of the list `wanted`. */
bool model_has_accounts(const char *list, const char *wanted);
/* The same, except that no role of a database includes its default role. */
bool model_covers_accounts(enum resource_kind kind, const char *list, const char *wanted);
/* A valid group or role, which is no valid Unix account. */
#define MODEL_GROUP "ops$"
bool model_is_open(const char *schedule, struct blob zone_rule, int64_t at_ms);
int64_t model_lease_life_ms(const struct access_grant *g);

#endif
