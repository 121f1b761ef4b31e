#include "lib/access_cases.h"

#include "lib/fsm_fixture.h"

#include <stdio.h>

/* --- random cases --- */

/* An hour of the next day or a lease's lifetime from now, give or take a millisecond. */
static int64_t draw_time(struct prng *rng, int64_t now_ms)
{
    static const int64_t hours[] = {0, 1, 2, 8, 12};
    const int64_t on_the_hour_ms = now_ms - now_ms % MODEL_HOUR_MS +
                                   (int64_t)prng_below(rng, 24) * MODEL_HOUR_MS;
    const int64_t at_ms = prng_below(rng, 3) == 0 ? on_the_hour_ms
                                                  : now_ms + ONE_OF(rng, hours) * MODEL_HOUR_MS;
    return at_ms - 1 + (int64_t)prng_below(rng, 3);
}

/* Never, or a time in the future or as far in the past. */
static int64_t draw_window_end(struct prng *rng, int64_t now_ms)
{
    const int64_t at_ms = draw_time(rng, now_ms);
    return prng_below(rng, 5) == 0 ? 0 : prng_below(rng, 2) == 0 ? at_ms : 2 * now_ms - at_ms;
}

static void draw_schedule(struct prng *rng, struct access_grant *g)
{
    const struct model_schedule *s = prng_below(rng, 5) == 0 ? NULL : &ONE_OF(rng, model_schedules);
    g->hours = s == NULL ? "" : s->text;
    g->zone_rule = blob_str(s != NULL && s->has_zone ? ONE_OF(rng, model_zones).rule : "");
}

static void change_one_term(struct prng *rng, int64_t now_ms, struct access_grant *g)
{
    static const char *const logins[] = {
        "",        "none",          "dev",          "root",      "dev,root",
        "devs,de", "postgres,root", "root,ana,dev", MODEL_GROUP, ("dev," MODEL_GROUP),
        "+me",     "+sudo",         "+me,dev,+adm", "+adm,+sudo"};
    static const char *const roles[] = {"", "none", "root", "ana,dev"};
    static const char *const rules[] = {"", "10.20.3.0/24:22", "10.20.4.7 [fd00:1::7]:22"};
    static const int64_t sessions[] = {ACCESS_NEVER, MODEL_HOUR_MS, 2 * MODEL_HOUR_MS,
                                       12 * MODEL_HOUR_MS, MODEL_WEEK_MS};
    enum term {
        LOGINS,
        RULES,
        HOURS,
        EXPIRY,
        SESSION,
        RECORD,
        CLIPBOARD,
        TEAM,
        TEMPORARY,
        APPROVAL,
        ROLE_TERMS,
        CONFIRM,
        DEVICES,
        WIREGUARD
    };
    switch ((enum term)prng_below(rng, WIREGUARD + 1)) {
        case LOGINS:
            g->ssh_logins = ONE_OF(rng, logins);
            g->protocols = prng_below(rng, 4) == 0 ? "unrestricted" : "";
            g->only_supplements = model_only_supplements(g);
            break;
        case RULES:
            g->access_rules = ONE_OF(rng, rules);
            break;
        case HOURS:
            draw_schedule(rng, g);
            break;
        case EXPIRY:
            g->expires_at_ms = prng_below(rng, 5) == 0 ? ACCESS_NEVER : draw_time(rng, now_ms);
            break;
        case SESSION:
            g->max_session_ms = ONE_OF(rng, sessions);
            break;
        case RECORD:
            g->record = (enum access_record)prng_below(rng, 3);
            break;
        case CLIPBOARD:
            g->clipboard_shut = (unsigned)prng_below(rng, 4);
            break;
        case TEAM:
            g->of_team = !g->of_team;
            break;
        case TEMPORARY:
            g->temporary = !g->temporary;
            break;
        case APPROVAL:
            g->approval = !g->approval;
            break;
        case ROLE_TERMS:
            g->role_terms = (unsigned)prng_below(rng, ROLE_TERM_SEPARATE << 1);
            g->db_roles = ONE_OF(rng, roles);
            g->kube_groups = ONE_OF(rng, roles);
            break;
        case CONFIRM:
            g->confirm_ms = prng_below(rng, 8) == 0 ? 0 : MODEL_HOUR_MS;
            g->presence.can_confirm = prng_below(rng, 8) != 0;
            g->presence.window_ends_ms = draw_window_end(rng, now_ms);
            break;
        case DEVICES:
            g->needs_approved_device = prng_below(rng, 4) != 0;
            g->presence.node_is_approved = prng_below(rng, 3) != 0;
            break;
        case WIREGUARD:
            g->excludes_wireguard = !g->excludes_wireguard;
            break;
    }
}

/* Half of the grants are variants of the previous one, so that single terms decide between them. */
static void draw_grants(struct prng *rng, struct drawn_case *c)
{
    static const char *const ids[] = {"a", "b", "c", "d", "e", "f", "g"};
    const size_t first_id = prng_below(rng, ARRAY_SIZE(ids));
    c->facts.grants = c->grants;
    c->facts.count = prng_below(rng, ARRAY_SIZE(ids));
    for (size_t i = 0; i < c->facts.count; i++) {
        struct access_grant *g = &c->grants[i];
        *g = (struct access_grant){.hours = "",
                                   .ssh_logins = "",
                                   .db_roles = "",
                                   .kube_groups = "",
                                   .access_rules = "",
                                   .role_terms = ROLE_TERMS_ALL |
                                                 (i % 2 == 0 ? ROLE_TERM_NO_SUPERUSER : 0),
                                   .expires_at_ms = ACCESS_NEVER,
                                   .max_session_ms = ACCESS_NEVER};
        if (i > 0 && prng_below(rng, 2) == 0) {
            *g = g[-1];
        }
        g->id = ids[(first_id + 3 * i) % ARRAY_SIZE(ids)];
        for (uint64_t changes = prng_below(rng, 8); changes > 0; changes--) {
            change_one_term(rng, c->question.now_ms, g);
        }
    }
}

void access_case_draw(struct prng *rng, struct drawn_case *ret)
{
    static const enum resource_kind kinds[] = {
        RESOURCE_SSH,      RESOURCE_SSH,    RESOURCE_SSH,        RESOURCE_DESKTOP,
        RESOURCE_DESKTOP,  RESOURCE_SUBNET, RESOURCE_KUBERNETES, RESOURCE_DATABASE,
        RESOURCE_DATABASE, RESOURCE_OTHER};
    static const char *const accounts[] = {NULL,  "",   "",         "dev", "root",
                                           "ana", "de", "dev,root", "+me", "+sudo"};
    static const char *const organizations[] = {"", "acme", "globex"};
    struct access_question *q = &ret->question;
    struct access_resource *r = &ret->facts.resource;
    *q = (struct access_question){.account = ONE_OF(rng, accounts)};
    q->now_ms = draw_time(rng, FSM_T0 - FSM_T0 % MODEL_HOUR_MS +
                                   (int64_t)prng_below(rng, 168) * MODEL_HOUR_MS);
    q->ignore_hours = prng_below(rng, 10) == 0;
    q->assume_presence = prng_below(rng, 10) == 0;
    q->device.kind = (enum device_kind)prng_below(rng, 3);
    q->device.ends_ms = prng_below(rng, 6) == 0 ? draw_time(rng, q->now_ms) : 0;
    (void)snprintf(q->device.organization, sizeof q->device.organization, "%s",
                   prng_below(rng, 8) == 0 ? "acme" : "");
    ret->facts = (struct access_case){.subject.disabled = prng_below(rng, 20) == 0};
    (void)snprintf(ret->facts.subject.own_account, sizeof ret->facts.subject.own_account, "%s",
                   prng_below(rng, 4) == 0 ? "" : "ana");
    (void)snprintf(r->organization, sizeof r->organization, "%s", ONE_OF(rng, organizations));
    r->kind = ONE_OF(rng, kinds);
    r->record = prng_below(rng, 4) == 0 ? (enum access_record)prng_below(rng, 3) : RECORD_OFF;
    r->self_service = prng_below(rng, 10) == 0;
    r->is_remote = prng_below(rng, 4) == 0;
    ret->facts.subject.is_local_user = prng_below(rng, 4) != 0;
    draw_grants(rng, ret);
    if (ret->facts.count > 0 && prng_below(rng, 2) == 0) {
        q->held_grant_id = ret->grants[prng_below(rng, ret->facts.count)].id;
        q->approved_until_ms = prng_below(rng, 4) == 0 ? 0 : draw_time(rng, q->now_ms);
    }
}

/* --- the comparison --- */

static const char *id_of(const struct grant_part *p)
{
    return p == NULL ? "none" : p->grant->id;
}

static const char *parts_differ(const struct grant_part *a, const struct grant_part *b)
{
    /* Neither side follows a schedule that never closes for longer than a week. */
    const bool has_end = strcmp(a->grant->hours, "00:00-24:00") != 0 && a->state != GRANT_EXPIRED;
    return strcmp(id_of(a), id_of(b)) != 0                     ? "the order of the grants"
           : a->state != b->state                              ? "a grant's state"
           : grant_applies(a) != (b->state <= GRANT_REDUNDANT) ? "whether a grant applies"
           : strcmp(a->accounts, b->accounts) != 0             ? "a grant's accounts"
           : a->record != b->record                            ? "a grant's recording mode"
           : a->clipboard_shut != b->clipboard_shut            ? "a grant's clipboard"
           : a->expires_at_ms != b->expires_at_ms              ? "a grant's expiry"
           : a->ends_ms != b->ends_ms && has_end               ? "a grant's end"
           : a->connect_until_ms != b->connect_until_ms        ? "a grant's window"
           : a->in_lease != b->in_lease                        ? "the grants of the lease"
                                                               : NULL;
}

const char *access_decisions_differ(const struct access_decision *a,
                                    const struct access_decision *b)
{
    if (a->count != b->count) {
        return "the number of grants";
    }
    for (size_t i = 0; i < a->count; i++) {
        const char *field = parts_differ(&a->parts[i], &b->parts[i]);
        if (field != NULL) {
            return field;
        }
    }
    return a->verdict != b->verdict                              ? "the verdict"
           : a->reason != b->reason                              ? "the reason"
           : strcmp(id_of(a->decisive), id_of(b->decisive)) != 0 ? "the decisive grant"
           : strcmp(id_of(a->chosen), id_of(b->chosen)) != 0     ? "the chosen grant"
           : a->chosen != NULL && a->until_ms != b->until_ms     ? "the end of the lease"
                                                                 : NULL;
}

static enum access_verdict find_verdict(const struct access_case *c,
                                        const struct access_question *q)
{
    struct access_decision d;
    access_decide(c, q, &d);
    access_decision_fini(&d);
    return d.verdict;
}

static bool lacks_room(const struct access_decision *d)
{
    for (size_t i = 0; i < d->count; i++) {
        if (d->parts[i].state == GRANT_NO_ROOM) {
            return true;
        }
    }
    return false;
}

/* Whether the decision relies on a grant whose terms the device does not satisfy. */
static bool ignores_presence(const struct access_question *q, const struct access_decision *d)
{
    for (const struct grant_part *p = d->parts; !q->assume_presence && p < d->parts + d->count;
         p++) {
        const struct access_grant *g = p->grant;
        const bool used = grant_applies(p) || p->in_lease;
        const int64_t connects_ms = p->in_lease ? p->connect_until_ms - 1 : q->now_ms;
        if (used && g->needs_approved_device && !g->presence.node_is_approved) {
            return true;
        }
        if (used && g->confirm_ms != 0 && connects_ms != 0 &&
            (!g->presence.can_confirm || connects_ms >= g->presence.window_ends_ms)) {
            return true;
        }
    }
    return false;
}

/* The verdicts are ordered from deny to allow. */
static const char *check_properties(const struct access_case *c, const struct access_question *q,
                                    const struct access_decision *d)
{
    struct access_case fewer = *c;
    struct access_question unlimited = *q;
    if (ignores_presence(q, d)) {
        return "a grant is used without its confirmation or approved device";
    }
    if (d->chosen != NULL && d->chosen->is_supplement) {
        return "a grant with only sudo or groups gives a lease";
    }
    if (lacks_room(d)) {
        return NULL;
    }
    fewer.count -= c->count > 0;
    /* A user who can confirm is asked for that, and not for an access request. */
    const bool can_confirm = d->reason == ACCESS_BY_GRANT &&
                             d->decisive->state == GRANT_UNCONFIRMED;
    if (find_verdict(&fewer, q) > (can_confirm ? ACCESS_REQUEST : d->verdict)) {
        return "the last grant takes access away";
    }
    unlimited.device = (struct access_device){.kind = DEVICE_BROWSER};
    unlimited.assume_presence = true;
    return find_verdict(c, &unlimited) < d->verdict
               ? "a limited device gets more than an unlimited one"
               : NULL;
}

const char *access_case_check(const struct access_case *c, const struct access_question *q)
{
    struct access_decision decision;
    struct model_answer model;
    access_decide(c, q, &decision);
    model_decide(c, q, &model);
    const char *wrong = access_decisions_differ(&decision, &model.decision);
    if (wrong == NULL) {
        wrong = check_properties(c, q, &decision);
    }
    access_decision_fini(&decision);
    return wrong;
}

/* --- the report --- */

/* Relative to now, and -1 for never. */
static long long offset_ms(const struct access_question *q, int64_t at_ms)
{
    return at_ms == ACCESS_NEVER || at_ms == 0 ? -1 : at_ms - q->now_ms;
}

static void describe_decision(const char *title, const struct access_question *q,
                              const struct access_decision *d, struct buf *out)
{
    buf_addf(out, "%s: verdict %d, reason %d, decisive %s, chosen %s, ends in %lld\n", title,
             (int)d->verdict, (int)d->reason, id_of(d->decisive), id_of(d->chosen),
             offset_ms(q, d->until_ms));
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        buf_addf(out,
                 "  %s: state %d, in lease %d, accounts \"%s\", record %d, clipboard %u, expires "
                 "in %lld, ends in %lld\n",
                 id_of(p), (int)p->state, p->in_lease, p->accounts, (int)p->record,
                 p->clipboard_shut, offset_ms(q, p->expires_at_ms), offset_ms(q, p->ends_ms));
    }
}

void access_case_describe(const struct access_case *c, const struct access_question *q,
                          struct buf *out)
{
    struct access_decision decision;
    struct model_answer model;
    buf_addf(out, "subject: account \"%s\", disabled %d, local %d\n", c->subject.own_account,
             c->subject.disabled, c->subject.is_local_user);
    buf_addf(out, "resource: kind %d, organization \"%s\", record %d, self-service %d, remote %d\n",
             (int)c->resource.kind, c->resource.organization, (int)c->resource.record,
             c->resource.self_service, c->resource.is_remote);
    buf_addf(out, "device: kind %d, organization \"%s\", ends in %lld\n", (int)q->device.kind,
             q->device.organization, offset_ms(q, q->device.ends_ms));
    buf_addf(
        out, "question: now %lld, ignore hours %d, account \"%s\", holds %s, approved for %lld\n",
        (long long)q->now_ms, q->ignore_hours, q->account != NULL ? q->account : "",
        q->held_grant_id != NULL ? q->held_grant_id : "none", offset_ms(q, q->approved_until_ms));
    for (const struct access_grant *g = c->grants; g < c->grants + c->count; g++) {
        buf_addf(out,
                 "grant %s: login \"%s\", hours \"%s\", to \"%.40s\", expires in %lld, max session "
                 "%lld, record %d, "
                 "clipboard %u, role terms %u, roles \"%s\", groups \"%s\"%s%s%s%s%s\n",
                 g->id, g->ssh_logins, g->hours, g->access_rules, offset_ms(q, g->expires_at_ms),
                 (long long)g->max_session_ms, (int)g->record, g->clipboard_shut, g->role_terms,
                 g->db_roles, g->kube_groups, g->of_team ? ", of a team" : "",
                 g->temporary ? ", temporary" : "", g->approval ? ", approval" : "",
                 g->excludes_wireguard ? ", no WireGuard" : "",
                 g->only_supplements ? ", supplement" : "");
        buf_addf(out,
                 "  confirm %lld, can confirm %d, window ends in %lld, needs approved device %d, "
                 "approved %d, assumed %d\n",
                 (long long)g->confirm_ms, g->presence.can_confirm,
                 offset_ms(q, g->presence.window_ends_ms), g->needs_approved_device,
                 g->presence.node_is_approved, q->assume_presence);
    }
    access_decide(c, q, &decision);
    model_decide(c, q, &model);
    describe_decision("evaluator", q, &decision, out);
    describe_decision("model", q, &model.decision, out);
    access_decision_fini(&decision);
}
