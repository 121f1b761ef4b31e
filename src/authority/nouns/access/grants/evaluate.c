#include "authority/nouns/access/grants/evaluate.h"

#include "base/text.h"
#include "wire/grant_hours.h"
#include "wire/personal_account.h"

#include <stdlib.h>

/* Of an encoded lease_grant, without its texts. */
#define LEASE_GRANT_FIXED_BYTES 40
#define ZONE_RULE_FIXED_BYTES 4
#define WINDOW_BYTES 10

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* --- each grant on its own --- */

bool resource_has_roles(enum resource_kind kind)
{
    return kind == RESOURCE_KUBERNETES || kind == RESOURCE_DATABASE;
}

bool resource_has_personal_accounts(const struct access_resource *r)
{
    return r->kind == RESOURCE_SSH && !r->self_service && !r->is_remote;
}

bool logins_have_personal_term(struct blob logins)
{
    return personal_term_of(logins) != PERSONAL_TERM_NONE || text_contains(logins, ",+");
}

/* An organization administrator can log in with a code that they made for a user, but cannot grant SSH accounts. A device that is
 * limited to an organization therefore opens none. Nor does a WireGuard device, whose gateway could put its own SSH key into the
 * request. A grant for several resources can also name groups and roles that must not reach sshd. */
static void find_ssh_accounts(const struct access_case *c, const struct access_device *device,
                              struct grant_part *p)
{
    if (c->resource.self_service || device->organization[0] != '\0' ||
        device->kind == DEVICE_WIREGUARD) {
        return;
    }
    if (p->grant->ssh_logins[0] == '\0') {
        text_copy(p->accounts, sizeof p->accounts, blob_str(c->subject.own_account));
    }
    const bool personal = c->subject.is_local_user && resource_has_personal_accounts(&c->resource);
    for (struct blob rest = blob_str(p->grant->ssh_logins), name;
         account_list_next(&rest, &name);) {
        if (ssh_login_is_valid(name) &&
            (personal || personal_term_of(name) == PERSONAL_TERM_NONE)) {
            (void)account_list_add(p->accounts, SSH_LOGINS_MAX_BYTES, name);
        }
    }
}

static bool is_superuser(struct blob name)
{
    return blob_equal(name, blob_str("root")) || blob_equal(name, blob_str("postgres"));
}

void access_find_roles(unsigned role_terms, struct blob logins, struct blob option,
                       char ret[SSH_LOGINS_MAX_BYTES + 1])
{
    const bool separate = (role_terms & ROLE_TERM_SEPARATE) != 0;
    struct blob names = separate ? option : logins;
    ret[0] = '\0';
    if ((role_terms & ROLE_TERM_LOGIN) == 0 || blob_equal(names, blob_str("none"))) {
        return;
    }
    for (struct blob name; account_list_next(&names, &name);) {
        if (personal_term_of(name) == PERSONAL_TERM_NONE &&
            (separate || (role_terms & ROLE_TERM_NO_SUPERUSER) == 0 || !is_superuser(name))) {
            (void)account_list_add(ret, SSH_LOGINS_MAX_BYTES, name);
        }
    }
}

static void find_accounts(const struct access_case *c, const struct access_device *device,
                          struct grant_part *p)
{
    const struct access_grant *g = p->grant;
    if (resource_has_roles(c->resource.kind)) {
        const char *option = c->resource.kind == RESOURCE_DATABASE ? g->db_roles : g->kube_groups;
        access_find_roles(g->role_terms, blob_str(g->ssh_logins), blob_str(option), p->accounts);
    } else if (c->resource.kind == RESOURCE_SSH && strcmp(g->ssh_logins, "none") != 0) {
        find_ssh_accounts(c, device, p);
    }
}

/* A grant without roles gives a database's default role, unless it has --db-role none. The other exception is a wildcard grant
 * with --login root --record must, which gave that role in no release. A grant with a + name is meant for hosts. */
static bool withholds_default_role(const struct access_grant *g)
{
    if ((g->role_terms & ROLE_TERM_SEPARATE) != 0) {
        return strcmp(g->db_roles, "none") == 0;
    }
    if (logins_have_personal_term(blob_str(g->ssh_logins))) {
        return true;
    }
    return (g->role_terms & ROLE_TERM_NO_SUPERUSER) != 0 && g->record == RECORD_MUST &&
           g->ssh_logins[0] != '\0' && strcmp(g->ssh_logins, "none") != 0;
}

bool access_accounts_include(enum resource_kind kind, const char *a, const char *b)
{
    return kind == RESOURCE_DATABASE && b[0] == '\0' ? a[0] == '\0' : accounts_include(a, b);
}

/* Whether the grant's own --record can take effect on this kind of resource. */
static bool grant_can_record(enum resource_kind kind, const struct access_grant *g)
{
    switch (kind) {
        case RESOURCE_SSH:
        case RESOURCE_DESKTOP:
            return true;
        case RESOURCE_KUBERNETES:
        case RESOURCE_DATABASE:
            return (g->role_terms & ROLE_TERM_RECORD) != 0;
        case RESOURCE_SUBNET:
        case RESOURCE_OTHER:
            break;
    }
    return false;
}

static enum access_record record_of(const struct access_resource *r, const struct access_grant *g)
{
    if (g->record == RECORD_MUST || r->record == RECORD_MUST) {
        return RECORD_MUST;
    }
    if (grant_can_record(r->kind, g)) {
        return g->record > r->record ? g->record : r->record;
    }
    return resource_has_roles(r->kind) ? r->record : RECORD_OFF;
}

/* When the grant stops applying, if it applies at at_ms. Otherwise the result is not after at_ms. */
static int64_t end_from(const struct grant_part *p, const struct access_question *q, int64_t at_ms)
{
    int64_t span_ends_ms = ACCESS_NEVER;
    if (p->grant->hours[0] != '\0' && !q->ignore_hours &&
        grant_hours_joined(blob_str(p->grant->hours), p->grant->zone_rule, at_ms, &span_ends_ms) !=
            1) {
        return at_ms;
    }
    return earlier(p->expires_at_ms, span_ends_ms);
}

static bool can_record(enum resource_kind kind, enum device_kind device,
                       const struct access_grant *g)
{
    if (kind == RESOURCE_SSH) {
        return device != DEVICE_WIREGUARD; /* recording needs a keyless login */
    }
    return grant_can_record(kind, g) || (resource_has_roles(kind) && g->record != RECORD_MUST);
}

/* A device that is limited to an organization gets no roles, for the same reason as it gets no SSH accounts. The whole grant is
 * excluded, because a grant without its roles would open the default role. */
static bool excludes_device(const struct access_device *device, const struct grant_part *p)
{
    return (p->grant->excludes_wireguard && device->kind == DEVICE_WIREGUARD) ||
           (p->accounts[0] != '\0' && device->organization[0] != '\0');
}

static bool needs_confirmation(const struct access_question *q, const struct access_grant *g)
{
    return g->confirm_ms != 0 && !q->assume_presence;
}

/* The entry node of a WireGuard device is its gateway, whose approval says nothing about the device. */
static bool lacks_approval(const struct access_question *q, const struct access_grant *g)
{
    return g->needs_approved_device && !q->assume_presence &&
           (!g->presence.node_is_approved || q->device.kind == DEVICE_WIREGUARD);
}

static enum grant_state state_of(const struct access_case *c, const struct access_question *q,
                                 const struct grant_part *p, bool approved)
{
    if (p->expires_at_ms <= q->now_ms) {
        return GRANT_EXPIRED;
    }
    if (c->resource.kind == RESOURCE_DATABASE && p->accounts[0] == '\0' &&
        withholds_default_role(p->grant)) {
        return GRANT_NO_ROLE;
    }
    if (excludes_device(&q->device, p)) {
        return GRANT_EXCLUDES_DEVICE;
    }
    if (needs_confirmation(q, p->grant) &&
        (!p->grant->presence.can_confirm || q->device.kind == DEVICE_WIREGUARD)) {
        return GRANT_CANNOT_CONFIRM;
    }
    if (lacks_approval(q, p->grant)) {
        return GRANT_DEVICE_UNAPPROVED;
    }
    if (p->record == RECORD_MUST && !can_record(c->resource.kind, q->device.kind, p->grant)) {
        return GRANT_CANNOT_RECORD;
    }
    if (c->resource.kind == RESOURCE_DESKTOP && q->device.kind != DEVICE_BROWSER &&
        (p->record == RECORD_MUST || p->clipboard_shut != 0)) {
        return GRANT_REQUIRES_BROWSER;
    }
    if (p->ends_ms <= q->now_ms) {
        return GRANT_OUTSIDE_HOURS;
    }
    if (p->grant->approval && !approved) {
        return GRANT_REQUESTABLE;
    }
    return p->connect_until_ms <= q->now_ms ? GRANT_UNCONFIRMED : GRANT_ADDS;
}

static bool is_held(const struct access_question *q, const struct access_grant *g)
{
    return q->held_grant_id != NULL && strcmp(q->held_grant_id, g->id) == 0;
}

int64_t grant_lease_life_ms(const struct access_grant *g)
{
    return g->max_session_ms == ACCESS_NEVER ? LEASE_LIFE_MS : g->max_session_ms;
}

/* Connections outlast their window by one lifetime of a lease. An approval belongs to its lease and is never longer than that, so
 * such a lease waits for the confirmation. */
static void apply_window(int64_t now_ms, bool approved, struct grant_part *p)
{
    const int64_t window_ends_ms = p->grant->presence.window_ends_ms;
    const int64_t last_ms = window_ends_ms + grant_lease_life_ms(p->grant);
    if (approved) {
        p->connect_until_ms = window_ends_ms == 0 ? ACCESS_LONG_AGO_MS : window_ends_ms;
    } else if (last_ms > now_ms) {
        p->connect_until_ms = window_ends_ms;
        p->expires_at_ms = earlier(p->expires_at_ms, last_ms);
    } else {
        p->connect_until_ms = 0;
    }
}

static struct grant_part part_of(const struct access_case *c, const struct access_question *q,
                                 const struct access_grant *g)
{
    const bool approved = g->approval && is_held(q, g) && q->approved_until_ms > q->now_ms;
    struct grant_part p = {
        .grant = g,
        .record = record_of(&c->resource, g),
        .clipboard_shut = c->resource.kind == RESOURCE_DESKTOP ? g->clipboard_shut : 0,
        .expires_at_ms = g->expires_at_ms,
        .connect_until_ms = ACCESS_NEVER,
        .is_supplement = g->only_supplements && c->resource.kind == RESOURCE_SSH};
    find_accounts(c, &q->device, &p);
    if (approved) {
        const int64_t longest_ms = q->now_ms + grant_lease_life_ms(g);
        p.expires_at_ms = earlier(p.expires_at_ms, earlier(q->approved_until_ms, longest_ms));
    }
    if (needs_confirmation(q, g)) {
        apply_window(q->now_ms, approved, &p);
    }
    p.ends_ms = end_from(&p, q, q->now_ms);
    p.state = state_of(c, q, &p, approved);
    return p;
}

/* --- the order of grants --- */

static int compare_parts(const void *a, const void *b)
{
    const struct grant_part *const parts[] = {a, b};
    enum { KEYS = 13 };
    int64_t keys[2][KEYS];
    for (size_t i = 0; i < 2; i++) {
        const struct grant_part *p = parts[i];
        const struct access_grant *g = p->grant;
        const int64_t lower_first[KEYS] = {
            p->is_supplement,
            g->approval,
            g->temporary &&
                p->accounts[0] != '\0', /* an account has its own terms under any lease */
            g->confirm_ms != 0,
            p->record == RECORD_MUST,
            __builtin_popcount(p->clipboard_shut),
            g->temporary,
            -g->max_session_ms,
            p->record,
            g->hours[0] != '\0',
            -g->expires_at_ms,
            g->access_rules[0] != '\0',
            g->of_team,
        };
        memcpy(keys[i], lower_first, sizeof lower_first);
    }
    for (size_t k = 0; k < KEYS; k++) {
        const int order = (keys[0][k] > keys[1][k]) - (keys[0][k] < keys[1][k]);
        if (order != 0) {
            return order;
        }
    }
    return strcmp(parts[0]->grant->id, parts[1]->grant->id);
}

bool grant_is_for_account(const struct grant_part *p, const char *account)
{
    return account[0] == '\0' ? !p->is_supplement : accounts_include(p->accounts, account);
}

/* The held grant if it has this state, and otherwise the first that has it. */
static struct grant_part *prefer_held(const struct access_decision *d,
                                      const struct access_question *q, enum grant_state state,
                                      const char *account)
{
    struct grant_part *first = NULL;
    for (struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (p->state == state && grant_is_for_account(p, account) &&
            (first == NULL || is_held(q, p->grant))) {
            first = p;
        }
    }
    return first;
}

/* --- the grants that add up in one lease --- */

static bool is_absent_or_same(const char *restriction, const char *other)
{
    return restriction[0] == '\0' || strcmp(restriction, other) == 0;
}

static bool schedule_includes(const struct access_grant *a, const struct access_grant *b)
{
    return a->hours[0] == '\0' ||
           (strcmp(a->hours, b->hours) == 0 && blob_equal(a->zone_rule, b->zone_rule));
}

/* Whether `a` allows all that `b` allows, at every time. */
static bool includes(enum resource_kind kind, const struct grant_part *a,
                     const struct grant_part *b)
{
    return a->expires_at_ms >= b->expires_at_ms && a->connect_until_ms >= b->connect_until_ms &&
           a->grant->max_session_ms >= b->grant->max_session_ms && a->record <= b->record &&
           schedule_includes(a->grant, b->grant) &&
           is_absent_or_same(a->grant->access_rules, b->grant->access_rules) &&
           access_accounts_include(kind, a->accounts, b->accounts);
}

static size_t bytes_in_lease(const struct grant_part *p)
{
    const size_t zone_bytes = p->grant->zone_rule.len;
    return LEASE_GRANT_FIXED_BYTES + strlen(p->accounts) + strlen(p->grant->hours) +
           strlen(p->grant->access_rules) +
           (p->is_supplement ? strlen(LEASE_GRANT_SUPPLEMENT) : 0) +
           (p->grant->confirm_ms == 0 ? 0 : WINDOW_BYTES) +
           (zone_bytes == 0 ? 0 : ZONE_RULE_FIXED_BYTES + zone_bytes);
}

struct lease_members {
    const struct grant_part *parts[LEASE_GRANTS_MAX]; /* the chosen grant is the first */
    size_t count, bytes;
    bool has_window;
};

static enum grant_state state_beside(const struct lease_members *lease, enum resource_kind kind,
                                     const struct grant_part *p)
{
    const struct grant_part *chosen = lease->parts[0];
    if (kind == RESOURCE_DESKTOP &&
        (p->record > chosen->record || (p->clipboard_shut & ~chosen->clipboard_shut) != 0)) {
        return GRANT_SHADOWED;
    }
    for (size_t i = 0; i < lease->count; i++) {
        if (includes(kind, lease->parts[i], p)) {
            return GRANT_REDUNDANT;
        }
    }
    return lease->count == LEASE_GRANTS_MAX ||
                   lease->bytes + bytes_in_lease(p) > LEASE_RULES_MAX_BYTES
               ? GRANT_NO_ROOM
               : GRANT_ADDS;
}

static void add_member(struct lease_members *lease, struct grant_part *p)
{
    p->in_lease = true;
    lease->parts[lease->count++] = p;
    lease->bytes += bytes_in_lease(p);
    lease->has_window |= p->connect_until_ms != ACCESS_NEVER;
}

static void add_other_grants(struct access_decision *d, enum resource_kind kind,
                             struct lease_members *lease)
{
    for (struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        const bool later = p->state == GRANT_OUTSIDE_HOURS && !p->grant->approval;
        const bool joins = p->state == GRANT_ADDS || p->state == GRANT_UNCONFIRMED || later;
        if (joins && p->connect_until_ms != 0) {
            const enum grant_state state = state_beside(lease, kind, p);
            if (state == GRANT_ADDS) {
                add_member(lease, p);
            }
            p->state = p->state == GRANT_ADDS ? state : p->state;
        }
    }
}

/* A serving node closes a client's unrecorded SSH sessions once only recorded grants remain, but leaves an authority's open. */
bool access_requires_new_lease(const struct access_device *device, enum access_record from,
                               enum access_record to)
{
    return to == RECORD_MUST && from != RECORD_MUST && device->kind == DEVICE_BROWSER;
}

/* A lease lasts while its grants follow each other without a gap. */
static int64_t lease_end(const struct lease_members *lease, const struct access_question *q)
{
    const struct grant_part *chosen = lease->parts[0];
    const int64_t longest_ms = q->now_ms + grant_lease_life_ms(chosen->grant);
    if (chosen->ends_ms > longest_ms) {
        return longest_ms;
    }
    int64_t until_ms = chosen->ends_ms, gap_ms = 0;
    while (until_ms != gap_ms) {
        gap_ms = until_ms;
        for (size_t i = 0; i < lease->count; i++) {
            const struct grant_part *p = lease->parts[i];
            const int64_t ends_ms = earlier(end_from(p, q, gap_ms),
                                            q->now_ms + grant_lease_life_ms(p->grant));
            if (!p->is_supplement &&
                !access_requires_new_lease(&q->device, chosen->record, p->record)) {
                until_ms = ends_ms > until_ms ? ends_ms : until_ms;
            }
        }
    }
    return until_ms;
}

/* The grant that keeps a lease after its window: the held one, or the first. */
static struct grant_part *find_closed_window(const struct access_decision *d,
                                             const struct access_question *q)
{
    struct grant_part *first = NULL;
    for (struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (p->state == GRANT_UNCONFIRMED && p->connect_until_ms != 0 && !p->is_supplement &&
            (first == NULL || is_held(q, p->grant))) {
            first = p;
        }
    }
    return first;
}

/* Without a lease, the only grants that can still have the state GRANT_ADDS are supplements. */
static void suspend_supplements(struct access_decision *d)
{
    for (struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        p->state = p->state == GRANT_ADDS ? GRANT_SUPPLEMENT : p->state;
    }
}

static void build_lease(struct access_decision *d, const struct access_case *c,
                        const struct access_question *q)
{
    struct lease_members lease = {.count = 0};
    struct grant_part *chosen = prefer_held(d, q, GRANT_ADDS, "");
    if (chosen != NULL) {
        chosen->state = GRANT_CHOSEN;
    } else if ((chosen = find_closed_window(d, q)) == NULL) {
        suspend_supplements(d);
        return;
    }
    add_member(&lease, chosen);
    add_other_grants(d, c->resource.kind, &lease);
    d->chosen = chosen;
    d->has_window = lease.has_window;
    d->until_ms = earlier(lease_end(&lease, q),
                          q->device.ends_ms == 0 ? ACCESS_NEVER : q->device.ends_ms);
}

/* --- the verdict --- */

static enum access_reason check_subject(const struct access_case *c,
                                        const struct access_question *q)
{
    if (c->subject.disabled) {
        return ACCESS_USER_DISABLED;
    }
    if (q->device.ends_ms != 0 && q->device.ends_ms <= q->now_ms) {
        return ACCESS_LOGIN_EXPIRED;
    }
    if (!is_absent_or_same(q->device.organization, c->resource.organization)) {
        return ACCESS_OTHER_ORGANIZATION;
    }
    return ACCESS_BY_GRANT;
}

static enum access_verdict verdict_of(enum grant_state state)
{
    switch (state) {
        case GRANT_CHOSEN:
        case GRANT_ADDS:
        case GRANT_REDUNDANT:
            return ACCESS_ALLOW;
        case GRANT_REQUESTABLE:
            return ACCESS_REQUEST;
        case GRANT_UNCONFIRMED:
        case GRANT_DEVICE_UNAPPROVED:
        case GRANT_CANNOT_CONFIRM:
        case GRANT_SHADOWED:
        case GRANT_NO_ROOM:
        case GRANT_SUPPLEMENT:
        case GRANT_OUTSIDE_HOURS:
        case GRANT_REQUIRES_BROWSER:
        case GRANT_CANNOT_RECORD:
        case GRANT_EXCLUDES_DEVICE:
        case GRANT_NO_ROLE:
        case GRANT_EXPIRED:
            break;
    }
    return ACCESS_DENY;
}

bool grant_applies(const struct grant_part *p)
{
    return verdict_of(p->state) == ACCESS_ALLOW;
}

void access_decide(const struct access_case *c, const struct access_question *q,
                   struct access_decision *ret)
{
    const char *account = q->account == NULL ? "" : q->account;
    *ret = (struct access_decision){.verdict = ACCESS_DENY,
                                    .reason = check_subject(c, q),
                                    .parts = xcalloc(c->count + 1, sizeof *ret->parts),
                                    .count = c->count};
    for (size_t i = 0; i < c->count; i++) {
        ret->parts[i] = part_of(c, q, &c->grants[i]);
    }
    qsort(ret->parts, ret->count, sizeof *ret->parts, compare_parts);
    build_lease(ret, c, q);
    for (unsigned state = GRANT_CHOSEN; state <= GRANT_EXPIRED && ret->decisive == NULL; state++) {
        ret->decisive = prefer_held(ret, q, (enum grant_state)state, account);
    }
    if (ret->reason != ACCESS_BY_GRANT) {
        ret->chosen = NULL;
    } else if (ret->decisive == NULL) {
        ret->reason = c->count == 0 || account[0] == '\0' ? ACCESS_NO_GRANT : ACCESS_NO_ACCOUNT;
    } else {
        ret->verdict = verdict_of(ret->decisive->state);
    }
}

void access_decision_fini(struct access_decision *d)
{
    free(d->parts);
    d->parts = NULL;
}
