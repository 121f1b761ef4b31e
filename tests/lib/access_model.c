#include "lib/access_model.h"

#include <stdio.h>

/* What a grant takes of the room in a lease, in addition to its accounts, schedule and access rules. */
#define GRANT_BYTES 40
#define WINDOW_BYTES 10 /* of a grant with --confirm */
#define SUPPLEMENT_BYTES 4
#define ZONE_BYTES 4 /* in addition to the rule of a time zone */

const struct model_schedule model_schedules[MODEL_SCHEDULES] = {
    {"08:00-16:00", "MTWTFSS", 8, 8, 0, false},
    {"16:00-24:00", "MTWTFSS", 16, 8, 0, false},
    {"22:00-06:00 -02:00", "MTWTFSS", 22, 8, -2, false},
    {"mon-fri 08:00-18:00 +01:00", "MTWTF--", 8, 10, 1, false},
    {"mon-fri 00:00-24:00", "MTWTF--", 0, 24, 0, false},
    {"fri-sun 20:00-09:00", "----FSS", 20, 13, 0, false},
    {"00:00-24:00", "MTWTFSS", 0, 24, 0, false},
    {"mon-sat 22:00-06:00 Europe/Berlin", "MTWTFS-", 22, 8, 1, true},
    {"02:00-03:00, europe/berlin", "MTWTFSS", 2, 1, 1, true},
};

const struct model_zone model_zones[MODEL_ZONES] = {
    {"Europe/Berlin CET-1CEST,M3.5.0,M10.5.0/3", 1774746000, 1792890000},
    {"Europe/Berlin CET-1CEST,M5.5.6,M6.1.2/3", 1780102800, 1780362000},
    {"Europe/Berlin 1780189200=7200 CET-1", 0, 1780189200},
};

static bool is_summer(struct blob zone_rule, int64_t at_ms)
{
    const struct model_zone *z = model_zones;
    while (!blob_equal(zone_rule, blob_str(z->rule))) {
        z++;
        CHECK(z < model_zones + MODEL_ZONES);
    }
    return at_ms >= z->summer_from_s * 1000 && at_ms < z->summer_until_s * 1000;
}

bool model_is_open(const char *schedule, struct blob zone_rule, int64_t at_ms)
{
    for (const struct model_schedule *s = model_schedules; schedule[0] != '\0'; s++) {
        CHECK(s < model_schedules + MODEL_SCHEDULES);
        if (strcmp(s->text, schedule) == 0) {
            const int64_t hour = at_ms / MODEL_HOUR_MS + s->utc_offset_hours +
                                 (s->has_zone && is_summer(zone_rule, at_ms)) - s->from_hour;
            const int64_t weekday = (hour / 24 + 3) % 7; /* 1970 began on a Thursday */
            return hour % 24 < s->hours && s->days[weekday] != '-';
        }
    }
    return true;
}

bool model_has_accounts(const char *list, const char *wanted)
{
    char all[SSH_LOGINS_MAX_BYTES + 3], first[sizeof all];
    if (wanted[0] == '\0') {
        return true;
    }
    const char *comma = strchr(wanted, ',');
    (void)snprintf(all, sizeof all, ",%s,", list);
    (void)snprintf(first, sizeof first, ",%.*s,", (int)strcspn(wanted, ","), wanted);
    return strstr(all, first) != NULL && (comma == NULL || model_has_accounts(list, comma + 1));
}

bool model_covers_accounts(enum resource_kind kind, const char *list, const char *wanted)
{
    const bool lacks_default_role = kind == RESOURCE_DATABASE && wanted[0] == '\0' &&
                                    list[0] != '\0';
    return !lacks_default_role && model_has_accounts(list, wanted);
}

bool model_only_supplements(const struct access_grant *g)
{
    size_t names = 1, pluses = 0;
    for (const char *c = g->ssh_logins; *c != '\0'; c++) {
        names += *c == ',';
        pluses += *c == '+';
    }
    return pluses == names && !model_has_accounts(g->ssh_logins, "+me") &&
           strcmp(g->protocols, "unrestricted") != 0;
}

enum option_value { OPTION_ABSENT, OPTION_NONE, OPTION_NAMES };

static enum option_value classify_option(const char *text)
{
    return text[0] == '\0' ? OPTION_ABSENT : strcmp(text, "none") == 0 ? OPTION_NONE : OPTION_NAMES;
}

static bool is_listed_protocol(const char *list, const char *protocol)
{
    static const char *const synonyms[][2] = {
        {"postgres", "postgresql"}, {"mysql", "mariadb"}, {"network", "subnet"}};
    for (size_t i = 0; i < ARRAY_SIZE(synonyms); i++) {
        if (strcmp(protocol, synonyms[i][0]) == 0 || strcmp(protocol, synonyms[i][1]) == 0) {
            return model_has_accounts(list, synonyms[i][0]) ||
                   model_has_accounts(list, synonyms[i][1]);
        }
    }
    return model_has_accounts(list, protocol);
}

bool model_covers_resource(const struct access_grant *g, const struct access_resource *r)
{
    const enum option_value login = classify_option(g->ssh_logins),
                            role = classify_option(g->db_roles),
                            group = classify_option(g->kube_groups);
    const bool any = strcmp(g->protocols, "any") == 0, listed = g->protocols[0] != '\0' && !any;
    const bool keyless = r->kind == RESOURCE_SSH && !r->self_service && !r->is_remote;
    const bool has_credential = r->kind == RESOURCE_DATABASE || r->kind == RESOURCE_KUBERNETES;
    const bool sql = model_has_accounts("postgres,postgresql,mysql,mariadb", r->protocol);
    const bool redis = strcmp(r->protocol, "redis") == 0;
    const bool kubernetes = strcmp(r->protocol, "kubernetes") == 0;
    const bool names_roles = role == OPTION_NAMES || group == OPTION_NAMES;
    if (strcmp(g->protocols, "unrestricted") == 0) {
        return true;
    }
    if (listed && !is_listed_protocol(g->protocols, r->protocol)) {
        return false;
    }
    if (model_only_supplements(g) && (r->kind == RESOURCE_SSH || !names_roles)) {
        return keyless;
    }
    if (!g->selects_many) {
        return !(role == OPTION_NONE && (sql || redis) && !has_credential);
    }
    if (any || listed) {
        const bool roles_are_for_sql = role == OPTION_NAMES &&
                                       (is_listed_protocol(g->protocols, "postgres") ||
                                        is_listed_protocol(g->protocols, "mysql"));
        return has_credential ||
               !((role != OPTION_ABSENT && (sql || (redis && !roles_are_for_sql))) ||
                 (group != OPTION_ABSENT && kubernetes));
    }
    if (login == OPTION_NAMES || names_roles) {
        return (login == OPTION_NAMES && keyless) ||
               (role == OPTION_NAMES && sql && has_credential) ||
               (group == OPTION_NAMES && kubernetes && has_credential);
    }
    return (login == OPTION_ABSENT && role == OPTION_ABSENT && group == OPTION_ABSENT) ||
           (login == OPTION_NONE && r->kind == RESOURCE_SSH) ||
           (group == OPTION_NONE && kubernetes && has_credential);
}

int64_t model_lease_life_ms(const struct access_grant *g)
{
    return g->max_session_ms != ACCESS_NEVER ? g->max_session_ms : 8 * MODEL_HOUR_MS;
}

static int64_t least(int64_t a, int64_t b)
{
    return b < a ? b : a;
}

/* Walks through the next week. Returns the first time from from_ms on at which the grant does not apply. */
static int64_t find_end(const struct grant_part *p, const struct access_question *q,
                        int64_t from_ms)
{
    int64_t at_ms = from_ms;
    if (p->grant->hours[0] == '\0' || q->ignore_hours) {
        return p->expires_at_ms;
    }
    while (model_is_open(p->grant->hours, p->grant->zone_rule, at_ms) &&
           at_ms <= from_ms + MODEL_WEEK_MS) {
        at_ms += MODEL_HOUR_MS - at_ms % MODEL_HOUR_MS;
    }
    return least(at_ms, p->expires_at_ms);
}

static bool is_held_grant(const struct access_question *q, const struct grant_part *p)
{
    return q->held_grant_id != NULL && strcmp(p->grant->id, q->held_grant_id) == 0;
}

static void list_roles(enum resource_kind kind, const struct access_grant *g, struct grant_part *p)
{
    char names[sizeof p->accounts], *rest = names;
    const char *option = kind == RESOURCE_KUBERNETES ? g->kube_groups : g->db_roles;
    const bool from_login = (g->role_terms & ROLE_TERM_SEPARATE) == 0;
    const bool restricted = from_login && (g->role_terms & ROLE_TERM_NO_SUPERUSER) != 0;
    size_t len = 0;
    (void)snprintf(names, sizeof names, "%s", from_login ? g->ssh_logins : option);
    for (const char *name; (name = strsep(&rest, ",")) != NULL;) {
        const bool superuser = strcmp(name, "root") == 0 || strcmp(name, "postgres") == 0;
        if (strcmp(name, "none") != 0 && name[0] != '+' && !(restricted && superuser)) {
            len += (size_t)snprintf(p->accounts + len, sizeof p->accounts - len, "%s%s",
                                    len == 0 ? "" : ",", name);
        }
    }
}

static void remove_personal_names(char *accounts)
{
    for (char *name; (name = strchr(accounts, '+')) != NULL;) {
        const char *comma = strchr(name, ',');
        if (comma == NULL) {
            name[name == accounts ? 0 : -1] = '\0';
        } else {
            memmove(name, comma + 1, strlen(comma));
        }
    }
}

/* A lease keeps the grant for as long as a connection from its window may be open, or for the time of its approval. */
static void judge_window(const struct access_question *q, bool approved, struct grant_part *p)
{
    const int64_t ends_ms = p->grant->presence.window_ends_ms;
    const int64_t closes_ms = ends_ms + model_lease_life_ms(p->grant);
    if (approved) {
        p->connect_until_ms = ends_ms > 0 ? ends_ms : 1;
    } else if (ends_ms == 0 || q->now_ms >= closes_ms) {
        p->connect_until_ms = 0;
    } else {
        p->connect_until_ms = ends_ms;
        p->expires_at_ms = least(closes_ms, p->expires_at_ms);
    }
}

static void judge_grant(const struct access_case *c, const struct access_question *q,
                        const struct access_grant *g, struct grant_part *p)
{
    const bool ssh = c->resource.kind == RESOURCE_SSH,
               desktop = c->resource.kind == RESOURCE_DESKTOP;
    const bool roles = c->resource.kind == RESOURCE_KUBERNETES ||
                       c->resource.kind == RESOURCE_DATABASE;
    const bool ignores_record = roles && (g->role_terms & ROLE_TERM_RECORD) == 0;
    const bool wireguard = q->device.kind == DEVICE_WIREGUARD;
    const bool must = g->record == RECORD_MUST || c->resource.record == RECORD_MUST;
    const bool tries = (g->record == RECORD_TRY && !ignores_record) ||
                       c->resource.record == RECORD_TRY;
    const bool keyless = ssh && !c->resource.self_service && !wireguard &&
                         q->device.organization[0] == '\0';
    *p = (struct grant_part){
        .grant = g, .expires_at_ms = g->expires_at_ms, .is_supplement = ssh && g->only_supplements};
    if (keyless && strcmp(g->ssh_logins, "none") != 0) {
        (void)snprintf(p->accounts, sizeof p->accounts, "%s",
                       g->ssh_logins[0] == '\0' ? c->subject.own_account : g->ssh_logins);
    }
    if (keyless) { /* The cases have one name that is no Unix account, and it is always the last. */
        char *group = strstr(p->accounts, MODEL_GROUP);
        if (group != NULL) {
            group[group == p->accounts ? 0 : -1] = '\0';
        }
        if (!c->subject.is_local_user || c->resource.is_remote) {
            remove_personal_names(p->accounts);
        }
    } else if (roles && (g->role_terms & ROLE_TERM_LOGIN) != 0) {
        list_roles(c->resource.kind, g, p);
    }
    const bool names_logins = g->ssh_logins[0] != '\0' && strcmp(g->ssh_logins, "none") != 0;
    const bool has_default_role = (g->role_terms & ROLE_TERM_SEPARATE) != 0
                                      ? strcmp(g->db_roles, "none") != 0
                                  : strchr(g->ssh_logins, '+') != NULL
                                      ? false
                                      : (g->role_terms & ROLE_TERM_NO_SUPERUSER) == 0 ||
                                            !names_logins || g->record != RECORD_MUST;
    const bool no_role = c->resource.kind == RESOURCE_DATABASE && p->accounts[0] == '\0' &&
                         !has_default_role;
    const bool excluded = (wireguard && g->excludes_wireguard) ||
                          (roles && p->accounts[0] != '\0' && q->device.organization[0] != '\0');
    const bool recordable = desktop || (ssh && !wireguard) ||
                            (roles && !(ignores_record && g->record == RECORD_MUST));
    p->record = must ? RECORD_MUST : tries && (ssh || desktop || roles) ? RECORD_TRY : RECORD_OFF;
    p->clipboard_shut = desktop ? g->clipboard_shut : 0;
    const bool approved = g->approval && is_held_grant(q, p) && q->now_ms < q->approved_until_ms;
    if (approved) {
        p->expires_at_ms = least(least(q->approved_until_ms, q->now_ms + model_lease_life_ms(g)),
                                 g->expires_at_ms);
    }
    const bool confirms = g->confirm_ms != 0 && !q->assume_presence;
    const bool unapproved = g->needs_approved_device && !q->assume_presence &&
                            !(g->presence.node_is_approved && !wireguard);
    p->connect_until_ms = ACCESS_NEVER;
    if (confirms) {
        judge_window(q, approved, p);
    }
    p->ends_ms = find_end(p, q, q->now_ms);
    const bool needs_browser = desktop && (must || p->clipboard_shut != 0);
    p->state = q->now_ms >= g->expires_at_ms                          ? GRANT_EXPIRED
               : no_role                                              ? GRANT_NO_ROLE
               : excluded                                             ? GRANT_EXCLUDES_DEVICE
               : confirms && !(g->presence.can_confirm && !wireguard) ? GRANT_CANNOT_CONFIRM
               : unapproved                                           ? GRANT_DEVICE_UNAPPROVED
               : must && !recordable                                  ? GRANT_CANNOT_RECORD
               : needs_browser && q->device.kind != DEVICE_BROWSER    ? GRANT_REQUIRES_BROWSER
               : !q->ignore_hours && !model_is_open(g->hours, g->zone_rule, q->now_ms)
                   ? GRANT_OUTSIDE_HOURS
               : g->approval && !approved                            ? GRANT_REQUESTABLE
               : confirms && q->now_ms >= g->presence.window_ends_ms ? GRANT_UNCONFIRMED
                                                                     : GRANT_ADDS;
}

#define PREFER_LOWER(a_value, b_value)     \
    if ((a_value) != (b_value)) {          \
        return (a_value) < (b_value);      \
    }

static bool comes_before(const struct grant_part *a, const struct grant_part *b)
{
    static const int blocked_directions[] = {0, 1, 1, 2};
    const struct access_grant *x = a->grant, *y = b->grant;
    PREFER_LOWER(a->is_supplement, b->is_supplement)
    PREFER_LOWER(x->approval, y->approval)
    PREFER_LOWER(x->temporary && a->accounts[0] != '\0', y->temporary && b->accounts[0] != '\0')
    PREFER_LOWER(x->confirm_ms > 0, y->confirm_ms > 0)
    PREFER_LOWER(a->record == RECORD_MUST, b->record == RECORD_MUST)
    PREFER_LOWER(blocked_directions[a->clipboard_shut], blocked_directions[b->clipboard_shut])
    PREFER_LOWER(x->temporary, y->temporary)
    PREFER_LOWER(y->max_session_ms, x->max_session_ms)
    PREFER_LOWER(a->record, b->record)
    PREFER_LOWER(x->hours[0] != '\0', y->hours[0] != '\0')
    PREFER_LOWER(y->expires_at_ms, x->expires_at_ms)
    PREFER_LOWER(x->access_rules[0] != '\0', y->access_rules[0] != '\0')
    PREFER_LOWER(x->of_team, y->of_team)
    return strcmp(x->id, y->id) < 0;
}

static bool adds_something(enum resource_kind kind, const struct grant_part *p,
                           const struct grant_part *to)
{
    const struct access_grant *g = p->grant, *other = to->grant;
    return p->expires_at_ms > to->expires_at_ms || g->max_session_ms > other->max_session_ms ||
           p->connect_until_ms > to->connect_until_ms || p->record < to->record ||
           !model_covers_accounts(kind, to->accounts, p->accounts) ||
           (other->hours[0] != '\0' &&
            (strcmp(g->hours, other->hours) != 0 || !blob_equal(g->zone_rule, other->zone_rule))) ||
           (other->access_rules[0] != '\0' && strcmp(g->access_rules, other->access_rules) != 0);
}

static enum grant_state join_lease(const struct access_case *c, const struct access_decision *d,
                                   const struct grant_part *p)
{
    size_t grants = 0, bytes = 0;
    if (c->resource.kind == RESOURCE_DESKTOP &&
        (p->record > d->chosen->record ||
         (p->clipboard_shut | d->chosen->clipboard_shut) != d->chosen->clipboard_shut)) {
        return GRANT_SHADOWED;
    }
    for (const struct grant_part *m = d->parts; m < d->parts + d->count; m++) {
        if (m->in_lease && !adds_something(c->resource.kind, p, m)) {
            return GRANT_REDUNDANT;
        }
        if (m->in_lease || m == p) {
            grants++;
            bytes += GRANT_BYTES + strlen(m->accounts) + strlen(m->grant->hours) +
                     strlen(m->grant->access_rules);
            bytes += m->is_supplement ? SUPPLEMENT_BYTES : 0;
            bytes += m->grant->confirm_ms > 0 ? WINDOW_BYTES : 0;
            bytes += m->grant->zone_rule.len > 0 ? ZONE_BYTES + m->grant->zone_rule.len : 0;
        }
    }
    return grants <= LEASE_GRANTS_MAX && bytes <= LEASE_RULES_MAX_BYTES ? GRANT_ADDS
                                                                        : GRANT_NO_ROOM;
}

static int64_t find_lease_end(const struct access_decision *d, const struct access_question *q)
{
    int64_t until_ms = d->chosen->ends_ms;
    if (until_ms > q->now_ms + model_lease_life_ms(d->chosen->grant)) {
        return q->now_ms + model_lease_life_ms(d->chosen->grant);
    }
    for (size_t i = 0; i < d->count;) {
        const struct grant_part *p = &d->parts[i++];
        const bool starts_recording = q->device.kind == DEVICE_BROWSER &&
                                      p->record == RECORD_MUST && d->chosen->record != RECORD_MUST;
        const int64_t end_ms = least(find_end(p, q, until_ms),
                                     q->now_ms + model_lease_life_ms(p->grant));
        if (p->in_lease && !p->is_supplement && !starts_recording && end_ms > until_ms) {
            until_ms = end_ms;
            i = 0;
        }
    }
    return until_ms;
}

/* Of the grants that open the account, those with the best state; of those, the held one or the first. */
static struct grant_part *find_best(const struct access_decision *d,
                                    const struct access_question *q, const char *account)
{
    struct grant_part *best = NULL;
    for (struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (model_has_accounts(p->accounts, account) && (account[0] != '\0' || !p->is_supplement) &&
            (best == NULL || p->state < best->state ||
             (p->state == best->state && is_held_grant(q, p)))) {
            best = p;
        }
    }
    return best;
}

/* The best grant that applies. Without one, the held or first grant whose connections may still be open. */
static struct grant_part *find_lease_grant(const struct access_decision *d,
                                           const struct access_question *q)
{
    struct grant_part *best = find_best(d, q, "");
    if (best == NULL || best->state == GRANT_ADDS) {
        return best;
    }
    best = NULL;
    for (size_t i = d->count; i > 0; i--) {
        struct grant_part *p = &d->parts[i - 1];
        if (p->state == GRANT_UNCONFIRMED && p->connect_until_ms > 0 && !p->is_supplement &&
            (best == NULL || !is_held_grant(q, best))) {
            best = p;
        }
    }
    return best;
}

void model_decide(const struct access_case *c, const struct access_question *q,
                  struct model_answer *ret)
{
    struct access_decision *d = &ret->decision;
    CHECK(c->count <= MODEL_GRANTS_MAX);
    *d = (struct access_decision){.parts = ret->parts, .count = c->count};
    for (size_t i = 0; i < c->count; i++) {
        struct grant_part p;
        size_t at = i;
        judge_grant(c, q, &c->grants[i], &p);
        for (; at > 0 && comes_before(&p, &d->parts[at - 1]); at--) {
            d->parts[at] = d->parts[at - 1];
        }
        d->parts[at] = p;
    }
    struct grant_part *first = find_lease_grant(d, q);
    if (first != NULL) {
        first->state = first->state == GRANT_ADDS ? GRANT_CHOSEN : GRANT_UNCONFIRMED;
        first->in_lease = true;
        d->chosen = first;
        for (struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
            if (p->state == GRANT_ADDS) {
                p->state = join_lease(c, d, p);
                p->in_lease = p->state == GRANT_ADDS;
            } else if (p != first && p->connect_until_ms > 0 &&
                       (p->state == GRANT_UNCONFIRMED ||
                        (p->state == GRANT_OUTSIDE_HOURS && !p->grant->approval))) {
                p->in_lease = join_lease(c, d, p) == GRANT_ADDS;
            }
        }
        d->until_ms = least(find_lease_end(d, q),
                            q->device.ends_ms != 0 ? q->device.ends_ms : ACCESS_NEVER);
    }
    for (size_t i = 0; first == NULL && i < d->count; i++) {
        if (d->parts[i].is_supplement && d->parts[i].state == GRANT_ADDS) {
            d->parts[i].state = GRANT_SUPPLEMENT;
        }
    }
    d->decisive = find_best(d, q, q->account != NULL ? q->account : "");
    const bool lacks_grant = c->count == 0 ||
                             (d->decisive == NULL && (q->account == NULL || q->account[0] == '\0'));
    const char *only = q->device.organization;
    const bool foreign = only[0] != '\0' && strcmp(only, c->resource.organization) != 0;
    const bool logged_out = q->device.ends_ms != 0 && q->now_ms >= q->device.ends_ms;
    d->reason = c->subject.disabled   ? ACCESS_USER_DISABLED
                : logged_out          ? ACCESS_LOGIN_EXPIRED
                : foreign             ? ACCESS_OTHER_ORGANIZATION
                : lacks_grant         ? ACCESS_NO_GRANT
                : d->decisive == NULL ? ACCESS_NO_ACCOUNT
                                      : ACCESS_BY_GRANT;
    d->chosen = c->subject.disabled || logged_out || foreign ? NULL : d->chosen;
    d->verdict = d->reason != ACCESS_BY_GRANT              ? ACCESS_DENY
                 : d->decisive->state <= GRANT_REDUNDANT   ? ACCESS_ALLOW
                 : d->decisive->state == GRANT_REQUESTABLE ? ACCESS_REQUEST
                                                           : ACCESS_DENY;
}
