/* The random commands of the access world. Some are refused, as a user's would be. */
#include "lib/access_world.h"

#include "authority/state/fsm_impl.h"
#include "base/clock.h"
#include "base/text.h"

#include <stdarg.h>
#include <stdio.h>

#define GRANTS_WANTED 16

const char *const world_labels[] = {"env=prod", "env=test", "tier=web", NULL};
const char *const world_rules[WORLD_RULES] = {"10.20.3.0/24:22", "10.20.4.0/24:443",
                                              "[fd00:1::/64]:22"};

struct draw {
    struct access_world *world;
    const struct world_facts *facts;
    struct prng *rng;
    size_t focus;
    struct world_step *step;
};

static bool one_in(const struct draw *d, uint64_t n)
{
    return prng_below(d->rng, n) == 0;
}

PRINTF_LIKE(2, 3) static void put_json(const struct draw *d, const char *fmt, ...)
{
    const size_t len = strlen(d->step->json);
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(d->step->json + len, sizeof d->step->json - len, fmt, args);
    va_end(args);
}

static void begin_step(const struct draw *d, const char *method, const char *id)
{
    d->step->method = method;
    text_copy(d->step->id, sizeof d->step->id, blob_str(id));
}

static const struct world_resource *draw_resource(const struct draw *d)
{
    return &d->facts->resources[one_in(d, 4) ? prng_below(d->rng, WORLD_RESOURCES) : d->focus];
}

static const char *draw_user(const struct draw *d)
{
    return d->facts->subjects[one_in(d, 2) ? 0 : prng_below(d->rng, WORLD_USERS - 1)].name;
}

/* The first devices belong to the first user. */
static int draw_device(const struct draw *d)
{
    return (int)prng_below(d->rng, one_in(d, 2) ? 2 : one_in(d, 3) ? 4 : WORLD_DEVICES);
}

/* Prefers a lease that has or awaits an approval. NULL if there is none at all. */
static const struct world_lease *draw_lease(const struct draw *d)
{
    const struct world_lease *l = NULL;
    for (int attempt = 0; attempt < 4 && d->facts->lease_count > 0; attempt++) {
        l = &d->facts->leases[prng_below(d->rng, d->facts->lease_count)];
        if (l->pending || l->approved_until_ms != 0) {
            break;
        }
    }
    return l;
}

/* --- grants --- */

enum grant_term {
    TERM_LOGIN,
    TERM_RULES,
    TERM_CLIPBOARD,
    TERM_RECORD,
    TERM_HOURS,
    TERM_EXPIRY,
    TERM_SESSION,
    TERM_APPROVAL,
    TERM_WIREGUARD,
    TERM_DB_ROLE,
    TERM_KUBE_GROUP,
    TERM_PROTOCOL,
    TERM_COUNT
};

/* Each option begins with a comma. A policy file takes the same JSON, except for one key and the lists of accounts. */
static void put_term(const struct draw *d, enum grant_term term, bool in_policy)
{
    static const char *const logins[] = {"dev", "root", "dev,root",
                                         "ops", "none", ("dev," MODEL_GROUP)};
    static const char *const personal[] = {"+me", "+me", "+sudo", "+me,dev,+sudo", "+adm"};
    static const char *const roles[] = {"dev", "root", "dev,root", "none"};
    static const char *const protocols[] = {
        "any", "any", "unrestricted", "ssh", "ssh,http", "postgresql,kubernetes", "subnet,vnc"};
    static const char *const clipboards[] = {"in", "out", "none"};
    static const char *const sessions[] = {"1h", "2h", "12h"};
    const int64_t now_ms = d->step->at_ms;
    char until[CLOCK_TEXT_MAX];
    switch (term) {
        case TERM_LOGIN:
            put_json(d, in_policy ? ", \"login\": [%s]" : ", \"login\": \"%s\"",
                     fsm_level(d->world->w->fsm) >= LEVEL_PERSONAL_ACCOUNTS && one_in(d, 3)
                         ? ONE_OF(d->rng, personal)
                         : ONE_OF(d->rng, logins));
            break;
        case TERM_RULES:
            put_json(d, ", \"to\": [\"%s\"]", ONE_OF(d->rng, world_rules));
            break;
        case TERM_CLIPBOARD:
            put_json(d, ", \"clipboard\": \"%s\"", ONE_OF(d->rng, clipboards));
            break;
        case TERM_RECORD:
            put_json(d, ", \"record\": \"%s\"", one_in(d, 3) ? "try" : "must");
            break;
        case TERM_HOURS:
            put_json(d, ", \"hours\": \"%s\"", ONE_OF(d->rng, model_schedules).text);
            break;
        case TERM_EXPIRY:
            clock_format(now_ms - now_ms % (FSM_HOUR / 2) +
                             (1 + (int64_t)prng_below(d->rng, 12)) * FSM_HOUR / 2,
                         until);
            put_json(d, ", \"until\": \"%s\"", until);
            break;
        case TERM_SESSION:
            put_json(d, ", \"max%csession\": \"%s\"", in_policy ? '-' : '_',
                     ONE_OF(d->rng, sessions));
            break;
        case TERM_APPROVAL:
            put_json(d, one_in(d, 4) ? ", \"reviewers\": \"ops\"" : ", \"approval\": true");
            break;
        case TERM_WIREGUARD:
            put_json(d, ", \"wireguard\": \"deny\"");
            break;
        case TERM_DB_ROLE:
            put_json(d, in_policy ? ", \"db-role\": [%s]" : ", \"db_role\": \"%s\"",
                     ONE_OF(d->rng, roles));
            break;
        case TERM_KUBE_GROUP:
            put_json(d, in_policy ? ", \"kube-group\": [%s]" : ", \"kube_group\": \"%s\"",
                     ONE_OF(d->rng, roles));
            break;
        case TERM_PROTOCOL:
            put_json(d, ", \"protocol\": [\"%s\"]", ONE_OF(d->rng, protocols));
            break;
        case TERM_COUNT:
            break;
    }
}

static bool can_have_roles(const struct world_resource *r)
{
    return strcmp(r->name, "db") == 0 || strcmp(r->name, "kube") == 0;
}

/* r is NULL for a wildcard or a label. */
static bool term_suits(const struct draw *d, enum grant_term term, const struct world_resource *r)
{
    const bool ssh = r == NULL || r->terms.kind == RESOURCE_SSH;
    const bool desktop = r == NULL || r->terms.kind == RESOURCE_DESKTOP;
    const bool roles = r != NULL && can_have_roles(r);
    if (term == TERM_DB_ROLE || term == TERM_KUBE_GROUP) {
        return fsm_level(d->world->w->fsm) >= LEVEL_ROLE_OPTIONS &&
               (r == NULL || strcmp(r->name, term == TERM_DB_ROLE ? "db" : "kube") == 0);
    }
    if (term == TERM_PROTOCOL) {
        return fsm_level(d->world->w->fsm) >= LEVEL_GRANT_PROTOCOLS && (r == NULL || one_in(d, 8));
    }
    return term == TERM_LOGIN       ? ssh || roles
           : term == TERM_RULES     ? r != NULL && strcmp(r->name, "office") == 0
           : term == TERM_CLIPBOARD ? desktop
           : term == TERM_RECORD    ? ssh || desktop || roles
                                    : true;
}

/* Returns the resource, or NULL if a wildcard or a label has taken its place. */
static const struct world_resource *put_target(const struct draw *d, const struct world_resource *r,
                                               bool in_policy)
{
    static const char *const wildcards[] = {"*", "w*", "*e*", "d*k", "acme/*", "acme/web*"};
    if (!one_in(d, 5)) {
        put_json(d, "\"resource\": \"%s\"", r->full_name);
        return r;
    }
    put_json(d, "\"resource\": \"%s\"", ONE_OF(d->rng, wildcards));
    if (one_in(d, 2)) {
        const bool both = one_in(d, 3);
        put_json(d, in_policy ? ", \"labels\": {env: prod%s}" : ", \"labels\": [\"env=prod\"%s]",
                 !both       ? ""
                 : in_policy ? ", tier: web"
                             : ", \"tier=web\"");
    }
    return NULL;
}

/* A third of the grants are for the holder and the resource of a lease. */
static void put_grant(const struct draw *d, bool in_policy)
{
    static const char *const subjects[][2] = {
        {"user", "ana"},       {"team", "dev"},         {"team", "ops"},     {"user", "mia"},
        {"user", "sam"},       {"team", "partner:ops"}, {"node", "gateway"}, {"node", "host"},
        {"group", "builders"}, {"network", "branch"}};
    const struct world_lease *l = one_in(d, 3) ? draw_lease(d) : NULL;
    const struct world_subject *holder = l == NULL ? NULL : &d->facts->subjects[l->device->subject];
    const size_t row = prng_below(d->rng, one_in(d, 3) ? 2 : ARRAY_SIZE(subjects));
    const char *kind = holder == NULL                 ? subjects[row][0]
                       : holder->kind == SUBJECT_USER ? "user"
                                                      : "node";
    put_json(d, "\"%s\": \"%s\", ", kind, holder == NULL ? subjects[row][1] : holder->name);
    if (strcmp(kind, "network") == 0) {
        put_json(d, "\"resource\": \"office\"");
        return;
    }
    const bool for_users = strcmp(kind, "user") == 0 || strcmp(kind, "team") == 0;
    const struct world_resource *r = put_target(
        d, l == NULL ? draw_resource(d) : &d->facts->resources[l->resource], in_policy);
    for (enum grant_term term = 0; term < TERM_COUNT; term++) {
        if (term_suits(d, term, r) && (for_users || term != TERM_RECORD) &&
            one_in(d, term <= TERM_RULES       ? 2
                      : term == TERM_WIREGUARD ? 6
                                               : 3)) {
            put_term(d, term, in_policy);
        }
    }
}

static void draw_grant_create(const struct draw *d)
{
    begin_step(d, "grant.create", "");
    put_json(d, "{\"name\": \"g%u\", ", d->step->number);
    put_grant(d, false);
    put_json(d, "}");
}

/* Half of the time, the grant of a lease. */
static const struct world_grant *draw_grant(const struct draw *d)
{
    const struct world_lease *l = one_in(d, 2) ? draw_lease(d) : NULL;
    const struct world_grant *g = l == NULL ? NULL : world_find_grant(d->facts, l->grant_id);
    return g != NULL ? g : &d->facts->grants[prng_below(d->rng, d->facts->grant_count)];
}

static void draw_grant_delete(const struct draw *d)
{
    const struct world_grant *g = draw_grant(d);
    begin_step(d, "grant.delete", g->name[0] != '\0' ? g->name : g->terms.id);
    put_json(d, "{}");
}

static void draw_grant_set(const struct draw *d)
{
    static const char *const options[TERM_COUNT] = {
        "login",       "to",       "clipboard", "record",  "hours",      "for",
        "max-session", "approval", "wireguard", "db-role", "kube-group", "protocol"};
    const struct world_grant *g = draw_grant(d);
    const struct world_resource *r = NULL;
    enum grant_term term;
    for (size_t i = 0; i < WORLD_RESOURCES; i++) {
        r = strcmp(d->facts->resources[i].terms.id, g->resource_id) == 0 ? &d->facts->resources[i]
                                                                         : r;
    }
    do {
        term = (enum grant_term)prng_below(d->rng, TERM_COUNT);
    } while (!term_suits(d, term, r));
    begin_step(d, "grant.set", g->name[0] != '\0' ? g->name : g->terms.id);
    put_json(d, "{\"name\": \"%s\"", g->name);
    if (one_in(d, 8)) {
        put_json(d, ", ");
        (void)put_target(d, draw_resource(d), false);
    } else if (one_in(d, 3)) {
        put_json(d, term == TERM_APPROVAL ? ", \"%s\": false" : ", \"unset\": [\"%s\"]",
                 options[term]);
    } else {
        put_term(d, term, false);
    }
    put_json(d, "}");
}

static void draw_policy(const struct draw *d)
{
    begin_step(d, "policy.apply", "");
    put_json(d, "{version: 1, policy: prod, grants: {");
    for (uint64_t i = 0, count = prng_below(d->rng, 3); i < count; i++) {
        put_json(d, "p%u: {", (unsigned)i);
        put_grant(d, true);
        put_json(d, "}, ");
    }
    put_json(d, "}, teams: {dev: {members: [%s]}}}", one_in(d, 3) ? "mia" : "ana");
}

/* --- subjects and resources --- */

/* Mostly of a lease's holder. */
static void draw_membership(const struct draw *d)
{
    const struct world_lease *l = one_in(d, 4) ? NULL : draw_lease(d);
    const struct world_device *device = l != NULL ? l->device : &d->world->devices[draw_device(d)];
    const struct world_subject *s = &d->facts->subjects[device->subject];
    const struct world_subject *team = &d->facts->subjects[WORLD_USERS + prng_below(d->rng, 2)];
    if (s->kind == SUBJECT_NODE) {
        const bool in_group = strchr(s->shares, ',') != NULL; /* beside its subnet */
        begin_step(d, "node.group", s->name);
        put_json(d, in_group ? "{}" : "{\"group\": \"builders\"}");
    } else {
        begin_step(d, strstr(s->shares, team->id) != NULL ? "team.remove" : "team.add", team->name);
        put_json(d, "{\"user\": \"%s\"}", s->name);
    }
}

static void draw_user_status(const struct draw *d)
{
    const char *disabled = NULL;
    for (size_t i = 0; i < WORLD_USERS; i++) {
        disabled = d->facts->subjects[i].terms.disabled ? d->facts->subjects[i].name : disabled;
    }
    begin_step(d, disabled != NULL ? "user.enable" : "user.disable",
               disabled != NULL ? disabled : draw_user(d));
    put_json(d, "{}");
}

static void draw_resource_change(const struct draw *d)
{
    static const char *const labels[] = {"env=prod", "env=prod", "env=test",
                                         "tier=web", "env-",     "tier-"};
    static const char *const settings[] = {"\"record\": \"off\"",   "\"record\": \"off\"",
                                           "\"record\": \"try\"",   "\"record\": \"must\"",
                                           "\"node\": \"gateway\"", "\"node\": \"host\""};
    const struct world_resource *r = draw_resource(d);
    if (can_have_roles(r) && one_in(d, r->terms.kind == RESOURCE_OTHER ? 1 : 6)) {
        begin_step(d, "resource.set", r->name);
        put_json(d, "{\"credential_ref\": \"%s\"}",
                 r->terms.kind == RESOURCE_OTHER ? "file:secret" : "none");
    } else if (strcmp(r->name, "web1") == 0 && one_in(d, r->terms.is_remote ? 2 : 5)) {
        begin_step(d, "resource.set", r->name);
        put_json(d, "{\"target_ref\": \"%s:22\"}", r->terms.is_remote ? "127.0.0.1" : "10.1.0.9");
    } else if (r->node_id[0] != '\0' && one_in(d, 2)) {
        begin_step(d, "resource.set", r->name);
        put_json(d, "{%s}", ONE_OF(d->rng, settings));
    } else {
        begin_step(d, "resource.label", r->name);
        put_json(d, "{\"labels\": [\"%s\"]}", ONE_OF(d->rng, labels));
    }
}

/* --- leases and requests --- */

/* Looks for a device and a resource with this verdict for the account. The first attempts keep to the focus. */
static const struct world_resource *draw_use(const struct draw *d, enum access_verdict wanted,
                                             const char *account)
{
    const struct world_resource *r = NULL;
    struct drawn_case c;
    struct model_answer model;
    for (int attempt = 0; attempt < 60; attempt++) {
        d->step->device = attempt < 6 ? draw_device(d) : (int)prng_below(d->rng, WORLD_DEVICES);
        r = attempt < 6 ? draw_resource(d)
                        : &d->facts->resources[prng_below(d->rng, WORLD_RESOURCES)];
        const struct world_device *device = &d->world->devices[d->step->device];
        world_case(d->facts, device->subject, (size_t)(r - d->facts->resources), d->step->at_ms,
                   &c);
        c.question.device = device->terms;
        c.question.account = account;
        model_decide(&c.facts, &c.question, &model);
        if (model.decision.verdict == wanted) {
            break;
        }
    }
    return r;
}

static void draw_lease_request(const struct draw *d)
{
    begin_step(d, "lease",
               draw_use(d, one_in(d, 3) ? ACCESS_REQUEST : ACCESS_ALLOW, "")->full_name);
}

static void draw_access_request(const struct draw *d)
{
    const char *account = one_in(d, 2) ? "root" : "";
    const struct world_resource *r = draw_use(d, ACCESS_REQUEST, account);
    const struct world_device *device = &d->world->devices[d->step->device];
    if (device->subject >= WORLD_USERS || device->terms.kind == DEVICE_WIREGUARD) {
        begin_step(d, "lease", r->full_name);
        return;
    }
    begin_step(d, "access.request", "");
    put_json(d, "{\"resource\": \"%s\", \"reason\": \"step %u\"%s%s}", r->full_name,
             d->step->number, account[0] != '\0' && one_in(d, 2) ? ", \"login\": \"root\"" : "",
             one_in(d, 2) ? ", \"for\": \"2h\"" : "");
}

static bool draw_request_id(const struct draw *d, const char *status, char ret[UUID_TEXT_MAX])
{
    struct db_stmt *st = fsm_select(
        fsm_db(d->world->w->fsm),
        "SELECT id FROM access_requests WHERE status = ?1 ORDER BY id LIMIT 1 OFFSET ?2 %"
        " max(1, (SELECT count(*) FROM access_requests WHERE status = ?1))",
        status);
    db_bind_int(st, (int64_t)prng_below(d->rng, 1000));
    return fsm_one_text(st, ret, UUID_TEXT_MAX) == 1;
}

static void draw_approval(const struct draw *d)
{
    char id[UUID_TEXT_MAX];
    if (!draw_request_id(d, "pending", id)) {
        (one_in(d, 2) ? draw_access_request : draw_lease_request)(d);
        return;
    }
    const bool by_lease = world_find_lease(d->facts, id) != NULL && one_in(d, 2);
    begin_step(d, by_lease ? "lease.approve" : "access.approve", id);
    put_json(d, !by_lease && one_in(d, 3) ? "{\"for\": \"45m\"}" : "{}");
}

static void draw_revocation(const struct draw *d)
{
    char id[UUID_TEXT_MAX];
    const struct world_lease *l = draw_lease(d);
    if (!one_in(d, 4) && draw_request_id(d, "approved", id)) {
        begin_step(d, "access.revoke", id);
    } else {
        begin_step(d, l != NULL ? "lease.revoke" : "wait", l != NULL ? l->id : "");
    }
    put_json(d, "{}");
}

/* --- time --- */

static void consider_boundary(const struct draw *d, int64_t at_ms, int64_t *next_ms)
{
    if (at_ms >= d->step->at_ms && at_ms < *next_ms && !one_in(d, 3)) {
        *next_ms = at_ms;
    }
}

/* Goes to one of the next boundaries, give or take a millisecond. The leader's command may come late. */
static void draw_wait(const struct draw *d)
{
    const struct world_facts *f = d->facts;
    const int64_t now_ms = d->step->at_ms;
    int64_t next_ms = now_ms - now_ms % FSM_HOUR + (1 + (int64_t)prng_below(d->rng, 6)) * FSM_HOUR;
    for (size_t i = 0; i < f->grant_count; i++) {
        consider_boundary(d, f->grants[i].terms.expires_at_ms, &next_ms);
    }
    for (size_t i = 0; i < f->lease_count; i++) {
        consider_boundary(d, f->leases[i].expires_at_ms, &next_ms);
        consider_boundary(d, f->leases[i].approved_until_ms, &next_ms);
    }
    for (size_t i = 0; i < WORLD_DEVICES; i++) {
        consider_boundary(d, d->world->devices[i].terms.ends_ms, &next_ms);
    }
    next_ms += (int64_t)prng_below(d->rng, 3) - 1;
    d->step->at_ms = next_ms > now_ms ? next_ms : now_ms + 1;
    begin_step(d, one_in(d, 3) ? "wait" : "expire", "");
}

void world_draw_step(struct access_world *world, struct prng *rng, size_t focus,
                     struct world_step *ret)
{
    const struct draw d = {
        .world = world, .facts = world->facts, .rng = rng, .focus = focus, .step = ret};
    const size_t grants = world->facts->grant_count;
    const struct {
        void (*draw)(const struct draw *);
        size_t weight;
    } kinds[] = {
        {draw_grant_create, grants < GRANTS_WANTED ? 2 * (GRANTS_WANTED - grants) + 10 : 6},
        {draw_grant_delete, grants / 2},
        {draw_grant_set, grants > 0 ? 14 : 0},
        {draw_policy, 2},
        {draw_membership, 8},
        {draw_user_status, world->facts->subjects[0].terms.disabled ? 50 : 1},
        {draw_resource_change, 6},
        {draw_lease_request, 22},
        {draw_access_request, 3},
        {draw_approval, 16},
        {draw_revocation, 2},
        {draw_wait, 16},
    };
    size_t total = 0, kind = 0;
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        total += kinds[i].weight;
    }
    for (uint64_t left = prng_below(rng, total); left >= kinds[kind].weight; kind++) {
        left -= kinds[kind].weight;
    }
    *ret = (struct world_step){.number = ret->number, .at_ms = world->w->now_ms, .device = -1};
    kinds[kind].draw(&d);
}
