/* Compares the leases of the access world, and what their nodes are told, with the model. */
#include "lib/access_world.h"

#include "authority/state/fsm_cut.h"
#include "authority/state/fsm_impl.h"
#include "base/text.h"
#include "wire/access_rules.h"

#include <stdio.h>

static bool is_live(const struct world_lease *l, int64_t now_ms)
{
    return l != NULL && !l->pending && l->expires_at_ms > now_ms;
}

/* Asks about the lease, which may belong to other facts. */
static void decide_lease(const struct world_facts *f, const struct world_lease *l, int64_t now_ms,
                         struct drawn_case *c, struct model_answer *ret)
{
    world_case(f, l->device->subject, l->resource, now_ms, c);
    c->question.device = l->device->terms;
    c->question.held_grant_id = l->grant_id;
    c->question.approved_until_ms = l->approved_until_ms;
    model_decide(&c->facts, &c->question, ret);
}

static const struct grant_part *find_own_grant(const struct model_answer *m,
                                               const struct world_lease *l)
{
    for (size_t i = 0; i < m->decision.count; i++) {
        if (strcmp(m->parts[i].grant->id, l->grant_id) == 0) {
            return &m->parts[i];
        }
    }
    return NULL;
}

static void note_approved_terms(const struct grant_part *p, struct approved_terms *ret)
{
    text_copy(ret->accounts, sizeof ret->accounts, blob_str(p->accounts));
    text_copy(ret->access_rules, sizeof ret->access_rules, blob_str(p->grant->access_rules));
    ret->record = p->record == RECORD_OFF ? RECORD_OFF : p->grant->record;
    ret->clipboard_shut = p->clipboard_shut;
}

static bool exceeds_approval(enum resource_kind kind, const struct grant_part *p,
                             const struct approved_terms *a)
{
    return p != NULL &&
           (!model_covers_accounts(kind, a->accounts, p->accounts) ||
            p->grant->record < a->record || (a->clipboard_shut & ~p->clipboard_shut) != 0 ||
            (a->access_rules[0] != '\0' && strcmp(a->access_rules, p->grant->access_rules) != 0));
}

/* An edit can shorten an approval, but never extends it. */
void world_follow_leases(struct access_world *world)
{
    const int64_t now_ms = world->w->now_ms;
    const bool frozen_rules = fsm_level(world->w->fsm) < LEVEL_31;
    struct drawn_case c;
    struct model_answer m;
    for (size_t i = 0; i < world->facts->lease_count; i++) {
        struct world_lease *l = &world->facts->leases[i];
        const struct world_lease *old = world_find_lease(world->before, l->id);
        if (old != NULL && old->approved_until_ms != 0 &&
            old->approved_until_ms < l->approved_until_ms) {
            l->approved_until_ms = old->approved_until_ms;
        }
        decide_lease(world->facts, l, now_ms, &c, &m);
        const struct grant_part *own = find_own_grant(&m, l);
        const int64_t ends_ms = frozen_rules || own == NULL ? l->expires_at_ms : own->ends_ms;
        l->approved_until_ms = ends_ms < l->approved_until_ms ? ends_ms : l->approved_until_ms;
        if (old != NULL && !old->pending && !frozen_rules) {
            l->approved = old->approved;
        } else if (own != NULL) {
            note_approved_terms(own, &l->approved);
            if (old != NULL && !old->pending) { /* Level 30 remembers only the approved accounts. */
                memcpy(l->approved.accounts, old->approved.accounts, sizeof l->approved.accounts);
            }
        }
        if (old != NULL && old->expires_at_ms == l->expires_at_ms) {
            l->has_full_lifetime = old->has_full_lifetime;
            continue;
        }
        for (size_t k = 0; k < c.facts.count; k++) {
            l->has_full_lifetime |= l->expires_at_ms == now_ms + model_lease_life_ms(&c.grants[k]);
        }
    }
}

/* --- a request for a lease --- */

void world_check_lease_issue(struct access_world *world, const struct world_device *device,
                             size_t resource)
{
    const struct world_facts *f = world->facts;
    struct world_lease held = {.device = device, .resource = resource};
    struct drawn_case c;
    struct model_answer m;
    for (const struct world_lease *l = f->leases; l < f->leases + f->lease_count; l++) {
        if (l->device == device && l->resource == resource &&
            (l->pending || l->approved_until_ms != 0)) {
            held = *l;
        }
    }
    decide_lease(f, &held, world->w->now_ms, &c, &m);
    const int rc = world_try_lease(world, device, resource);
    const bool active = rc == 0 && strcmp(fsm_doc_text(world->w, "status"), "active") == 0;
    const enum access_verdict verdict = active                           ? ACCESS_ALLOW
                                        : rc == 0 || rc == -ERR_APPROVAL ? ACCESS_REQUEST
                                                                         : ACCESS_DENY;
    WORLD_EXPECT(world, &c, verdict == m.decision.verdict,
                 "%s asks for a lease on %s, and gets verdict %d: %s", device->name,
                 f->resources[resource].full_name, (int)verdict, fsm_doc_text(world->w, "detail"));
    if (rc == 0 && verdict == m.decision.verdict) {
        const char *grant_id = fsm_doc_text(world->w, "grant_id");
        WORLD_EXPECT(world, &c, strcmp(grant_id, m.decision.decisive->grant->id) == 0,
                     "%s gets a lease on %s under grant %s", device->name,
                     f->resources[resource].full_name, grant_id);
    }
}

/* --- the end of a lease --- */

static bool is_step(const struct world_step *step, const char *method, const char *id)
{
    return strcmp(step->method, method) == 0 && (id == NULL || strcmp(step->id, id) == 0);
}

/* These commands end a lease, whatever its grants allow. */
static bool is_revoked_by(const struct access_world *world, const struct world_step *step,
                          const struct world_lease *l)
{
    const struct world_resource *before = &world->before->resources[l->resource],
                                *after = &world->facts->resources[l->resource];
    return is_step(step, "lease.revoke", l->id) ||
           (is_step(step, "resource.set", NULL) && before->terms.kind != after->terms.kind) ||
           strcmp(before->target, after->target) != 0 ||
           (!after->terms.is_remote && strcmp(before->node_id, after->node_id) != 0) ||
           (after->terms.record == RECORD_MUST && before->terms.record != RECORD_MUST);
}

/* Checks a lease that was live before the step. */
static void check_continuity(struct access_world *world, const struct world_step *step,
                             struct world_lease old)
{
    const struct world_lease *l = world_find_lease(world->facts, old.id);
    struct drawn_case c_before, c;
    struct model_answer before, after;
    decide_lease(world->before, &old, step->at_ms, &c_before, &before);
    const bool moved = strcmp(world->before->resources[old.resource].node_id,
                              world->facts->resources[old.resource].node_id) != 0;
    decide_lease(world->facts, &old, step->at_ms, &c, &after);
    /* The only `vpn.set` adds an IPv6 prefix, which an approval must not come to cover. */
    const bool widened = is_step(step, "vpn.set", world->facts->resources[old.resource].name);
    if (moved || widened || is_step(step, "access.revoke", old.id) ||
        exceeds_approval(c.facts.resource.kind, find_own_grant(&after, &old), &old.approved)) {
        WORLD_EXPECT(world, &c, l == NULL || l->approved_until_ms <= step->at_ms,
                     "lease %s keeps its approval", old.id);
        old.approved_until_ms = 0;
        decide_lease(world->facts, &old, step->at_ms, &c, &after);
    }
    const struct grant_part *own = find_own_grant(&before, &old), *next = after.decision.chosen;
    const bool starts_recording = old.device->terms.kind == DEVICE_BROWSER && next != NULL &&
                                  next->record == RECORD_MUST && own != NULL &&
                                  own->record != RECORD_MUST;
    if (next == NULL || starts_recording || is_revoked_by(world, step, &old)) {
        WORLD_EXPECT(world, &c, l == NULL, "lease %s of %s continues", old.id, old.device->name);
    } else if (l == NULL) {
        WORLD_EXPECT(world, &c, l != NULL, "lease %s of %s has ended, although a grant covers it",
                     old.id, old.device->name);
    } else if (l->expires_at_ms == old.expires_at_ms &&
               after.decision.until_ms > l->expires_at_ms) {
        WORLD_EXPECT(world, &c,
                     old.has_full_lifetime || after.decision.until_ms <= before.decision.until_ms,
                     "lease %s of %s still ends in %lld ms", old.id, old.device->name,
                     (long long)(l->expires_at_ms - step->at_ms));
    }
    if (is_step(step, "grant.create", NULL) || is_step(step, "team.add", NULL) ||
        is_step(step, "access.approve", NULL)) {
        WORLD_EXPECT(world, &c,
                     l != NULL && (l->expires_at_ms >= old.expires_at_ms || l->has_full_lifetime),
                     "a further grant ends lease %s of %s", old.id, old.device->name);
    }
}

/* --- the configurations --- */

/* What one grant allows at one time. */
struct allowance {
    char accounts[SSH_LOGINS_MAX_BYTES + 1];
    struct blob access_rules; /* empty: all */
    int64_t max_session_ms;
    uint64_t record;
    bool is_supplement; /* it allows its accounts, but no session */
};

struct allowances {
    struct allowance items[MODEL_GRANTS_MAX];
    size_t count;
    enum resource_kind kind;
};

/* A lease in the configurations of both ends. */
struct told_lease {
    struct config_lease entry, serving;
    enum resource_kind kind;
};

static void add_allowance(struct allowances *all, struct blob accounts, struct blob rules,
                          int64_t max_session_ms, uint64_t record)
{
    struct allowance *a = &all->items[all->count++];
    text_copy(a->accounts, sizeof a->accounts, accounts);
    a->is_supplement = blob_equal(rules, blob_str(LEASE_GRANT_SUPPLEMENT));
    a->access_rules = a->is_supplement || blob_equal(rules, blob_str(ACCESS_RULES_ALL_FAMILIES))
                          ? blob_str("")
                          : rules;
    a->max_session_ms = max_session_ms == 0 ? ACCESS_NEVER : max_session_ms;
    a->record = record;
}

/* A desktop has one recording mode and one clipboard setting, so only the grants that permit those take part. */
static void read_model(const struct model_answer *m, const struct told_lease *t,
                       struct allowances *ret)
{
    ret->count = 0;
    for (const struct grant_part *p = m->parts;
         m->decision.chosen != NULL && p < m->parts + m->decision.count; p++) {
        const bool permits_desktop = p->record <= t->entry.record &&
                                     (p->clipboard_shut & ~t->serving.clipboard_shut) == 0;
        if ((p->state <= GRANT_REDUNDANT || p->state == GRANT_SHADOWED) &&
            (t->kind != RESOURCE_DESKTOP || permits_desktop)) {
            add_allowance(
                ret, blob_str(p->accounts),
                blob_str(p->is_supplement ? LEASE_GRANT_SUPPLEMENT : p->grant->access_rules),
                p->grant->max_session_ms,
                t->kind == RESOURCE_SSH || resource_has_roles(t->kind) ? p->record : RECORD_OFF);
        }
    }
}

static void read_listed_grants(const struct config_lease *l, int64_t at_ms, struct allowances *ret)
{
    struct mp_reader r;
    ret->count = 0;
    mp_reader_init(&r, l->grants.raw);
    for (uint32_t i = 0; i < l->grants.count; i++) {
        char hours[GRANT_HOURS_MAX_BYTES + 1];
        struct lease_grant g;
        CHECK(msg_decode(&lease_grant_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &g) == 0);
        text_copy(hours, sizeof hours, g.hours);
        if ((g.expires_at_ms == 0 || at_ms < g.expires_at_ms) &&
            model_is_open(hours, g.zone_rule, at_ms)) {
            add_allowance(ret, g.ssh_logins, g.access_rules, g.max_session_ms, g.ssh_record);
        }
    }
}

/* What a node of release 0.2.0 allows, and any node without a list of grants. */
static void read_older_fields(const struct told_lease *t, int64_t at_ms, struct allowances *ret)
{
    const struct config_lease *l = &t->serving;
    char ends[SSH_LOGINS_MAX_BYTES + 1], *rest = NULL;
    if ((l->serves_if & (LEASE_FEATURE_KUBERNETES | LEASE_FEATURE_DATABASE)) != 0) {
        ret->count = 0;
        return;
    }
    if (t->kind == RESOURCE_SUBNET && l->serves_restricted) {
        read_listed_grants(l, at_ms, ret);
        return;
    }
    const bool first_period = l->ssh_logins_ms == 0 || at_ms < l->ssh_logins_ms;
    ret->count = 0;
    add_allowance(ret, first_period ? l->ssh_logins : l->ssh_logins_after, blob_str(""),
                  l->max_session_ms, l->ssh_record);
    text_copy(ends, sizeof ends, first_period ? blob_str("") : l->ssh_login_ends);
    for (const char *entry = strtok_r(ends, ",", &rest); entry != NULL;
         entry = strtok_r(NULL, ",", &rest)) {
        const size_t len = strcspn(entry, "=");
        if (at_ms < strtoll(entry + len + 1, NULL, 10)) {
            add_allowance(ret, blob_of(entry, len), blob_str(""), l->max_session_ms, l->ssh_record);
        }
    }
}

static bool allows_account(const struct allowances *all, const struct allowance *terms,
                           const char *account)
{
    for (const struct allowance *a = all->items; a < all->items + all->count; a++) {
        if (a->max_session_ms >= terms->max_session_ms && a->record <= terms->record &&
            (a->access_rules.len == 0 || blob_equal(a->access_rules, terms->access_rules)) &&
            (account[0] != '\0' || !a->is_supplement) &&
            model_covers_accounts(all->kind, a->accounts, account)) {
            return true;
        }
    }
    return false;
}

static bool allows_all(const struct allowances *all, const struct allowances *wanted)
{
    for (const struct allowance *a = wanted->items; a < wanted->items + wanted->count; a++) {
        const char *rest = a->accounts;
        if (all->kind == RESOURCE_SSH && !a->is_supplement && !allows_account(all, a, "")) {
            return false;
        }
        if (a->is_supplement && rest[0] == '\0') {
            continue;
        }
        do {
            char account[sizeof a->accounts];
            const size_t len = strcspn(rest, ",");
            text_copy(account, sizeof account, blob_of(rest, len));
            if (!allows_account(all, a, account)) {
                return false;
            }
            rest += len + (rest[len] == ',');
        } while (*rest != '\0');
    }
    return true;
}

static void check_configuration_at(struct access_world *world, const struct world_lease *l,
                                   const struct told_lease *t, struct drawn_case *c, int64_t at_ms)
{
    struct allowances model = {.kind = t->kind}, listed = model, older = model;
    struct model_answer m;
    const long long in_ms = at_ms - world->w->now_ms;
    if (in_ms < 0 || at_ms >= l->expires_at_ms) {
        return;
    }
    c->question.now_ms = at_ms;
    model_decide(&c->facts, &c->question, &m);
    read_model(&m, t, &model);
    read_listed_grants(&t->serving, at_ms, &listed);
    read_older_fields(t, at_ms, &older);
    const struct allowances *node = t->serving.grants.count > 0 ? &listed : &older;
    WORLD_EXPECT(world, c, model.count > 0, "in %lld ms, no grant allows lease %s of %s", in_ms,
                 l->id, l->device->name);
    WORLD_EXPECT(world, c, allows_all(&model, node),
                 "in %lld ms, the node allows more under lease %s of %s", in_ms, l->id,
                 l->device->name);
    WORLD_EXPECT(world, c, allows_all(node, &model),
                 "in %lld ms, the node allows less under lease %s of %s", in_ms, l->id,
                 l->device->name);
    WORLD_EXPECT(world, c, allows_all(&model, &older),
                 "in %lld ms, an older node allows more under lease %s of %s", in_ms, l->id,
                 l->device->name);
}

/* What the grants allow changes only at an expiry or on the hour. */
static void check_configuration(struct access_world *world, const struct world_lease *l,
                                const struct told_lease *t, struct drawn_case *c)
{
    const int64_t now_ms = world->w->now_ms;
    bool scheduled = false;
    check_configuration_at(world, l, t, c, now_ms);
    check_configuration_at(world, l, t, c, l->expires_at_ms - 1);
    for (size_t i = 0; i <= c->facts.count; i++) {
        const int64_t ends_ms = i < c->facts.count ? c->grants[i].expires_at_ms
                                                   : l->approved_until_ms;
        check_configuration_at(world, l, t, c, ends_ms - 1);
        check_configuration_at(world, l, t, c, ends_ms);
        scheduled = scheduled || (i < c->facts.count && c->grants[i].hours[0] != '\0');
    }
    for (int64_t at_ms = now_ms - now_ms % FSM_HOUR; scheduled && at_ms < l->expires_at_ms;
         at_ms += FSM_HOUR) {
        check_configuration_at(world, l, t, c, at_ms);
    }
}

/* Counts the configurations that have the lease. */
static size_t find_told_lease(const struct cut configs[WORLD_NODES], const struct world_lease *l,
                              struct told_lease *ret)
{
    size_t found = 0;
    for (size_t node = 0; node < WORLD_NODES; node++) {
        struct mp_reader r;
        mp_reader_init(&r, configs[node].body.leases.raw);
        for (uint32_t i = 0; i < configs[node].body.leases.count; i++) {
            char id[UUID_TEXT_MAX];
            struct config_lease told;
            CHECK(msg_decode(&config_lease_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &told) == 0);
            if (strcmp(fsm_id(&told.lease_id, id), l->id) != 0) {
                continue;
            }
            if (node == l->device->entry) {
                ret->entry = told;
                found++;
            }
            if (config_lease_is_served(&told)) {
                ret->serving = told;
                found++;
            }
        }
    }
    return found;
}

static void check_lease(struct access_world *world, const struct cut configs[WORLD_NODES],
                        const struct world_lease *l)
{
    const struct world_lease *old = world_find_lease(world->before, l->id);
    struct told_lease told = {.kind = world->facts->resources[l->resource].terms.kind};
    struct drawn_case c;
    struct model_answer m;
    const size_t ends = find_told_lease(configs, l, &told);
    WORLD_EXPECT(world, NULL, ends == (l->pending ? 0 : 2), "%zu ends know lease %s", ends, l->id);
    if (!is_live(l, world->w->now_ms)) {
        return;
    }
    decide_lease(world->facts, l, world->w->now_ms, &c, &m);
    WORLD_EXPECT(world, &c, told.serving.expires_at_ms == l->expires_at_ms,
                 "the node has another end for lease %s", l->id);
    if (old == NULL || old->expires_at_ms != l->expires_at_ms) {
        WORLD_EXPECT(world, &c, l->expires_at_ms == m.decision.until_ms,
                     "lease %s of %s ends in %lld ms", l->id, l->device->name,
                     (long long)(l->expires_at_ms - world->w->now_ms));
    }
    check_configuration(world, l, &told, &c);
}

void world_check_signed_tree(struct access_world *world)
{
    uint8_t kept[PKI_HASH_BYTES], rebuilt[PKI_HASH_BYTES];
    merkle_root(fsm_tree(world->w->fsm), kept);
    fsm_witness_rebuilt(world->w->fsm, rebuilt);
    WORLD_EXPECT(world, NULL, memcmp(kept, rebuilt, sizeof kept) == 0,
                 "a node keeps an outdated configuration");
}

void world_check_leases(struct access_world *world, const struct world_step *step)
{
    struct cut configs[WORLD_NODES];
    struct fsm *fsm = world->w->fsm;
    for (size_t i = 0; i < WORLD_NODES; i++) {
        char id[UUID_TEXT_MAX];
        uuid_format(&world->nodes[i], id);
        cut_init(&configs[i]);
        CHECK(cut_node_access(fsm_db(fsm), fsm_level(fsm), id, &configs[i]) == 0);
    }
    for (size_t i = 0; i < world->before->lease_count; i++) {
        if (is_live(&world->before->leases[i], step->at_ms)) {
            check_continuity(world, step, world->before->leases[i]);
        }
    }
    for (size_t i = 0; i < world->facts->lease_count; i++) {
        check_lease(world, configs, &world->facts->leases[i]);
    }
    for (size_t i = 0; i < WORLD_NODES; i++) {
        cut_fini(&configs[i]);
    }
}
