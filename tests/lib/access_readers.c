/* Compares the lists, explanations, policy tests and plans of the access world with the model. Both sides of a comparison are written
 * as lines of text. */
#include "lib/access_world.h"

#include "authority/nouns/access/explain/explain.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/identity/device.h"
#include "authority/state/fsm_cut.h"
#include "authority/state/fsm_impl.h"
#include "base/clock.h"
#include "base/text.h"
#include "lib/policy_fixture.h"

#include <stdio.h>

#define ANSWER_MAX_BYTES (1u << 20)

static const char *const verdict_words[] = {"deny", "request", "allow"};
static const char *const state_words[] = {"chosen",         "adds",
                                          "redundant",      "unconfirmed",
                                          "requestable",    "shadowed",
                                          "no_room",        "supplement",
                                          "outside_hours",  "requires_browser",
                                          "cannot_record",  "device_unapproved",
                                          "cannot_confirm", "excludes_device",
                                          "no_role",        "expired"};
static const char *const probed_accounts[] = {"", "dev", "root", "ana", "+me", "+sudo"};
#define PROBED_ROLES 4 /* The others are no valid roles. */

/* --- lines --- */

struct comparison {
    struct access_world *world;
    struct buf expected, actual, answer; /* each line begins and ends with a line break */
    struct mp_writer writer;             /* of the answer */
    struct drawn_case c;
    struct model_answer model;
};

static struct comparison *begin_comparison(struct access_world *world)
{
    struct comparison *x = xcalloc(1, sizeof *x);
    x->world = world;
    buf_init(&x->expected, ANSWER_MAX_BYTES);
    buf_init(&x->actual, ANSWER_MAX_BYTES);
    buf_init(&x->answer, ANSWER_MAX_BYTES);
    mp_writer_init(&x->writer, &x->answer);
    return x;
}

static bool has_all_lines(struct buf *all, struct buf *wanted)
{
    for (const char *line = buf_cstr(wanted); *line != '\0';) {
        const size_t len = strcspn(line + 1, "\n") + 2;
        if (memmem(buf_cstr(all), all->len, line, len) == NULL) {
            return false;
        }
        line += len;
    }
    return true;
}

/* The order of the lines does not matter. `reader` must be a literal, because it identifies the check. */
static void end_comparison(struct comparison *x, const char *reader, const char *about)
{
    if (x->actual.len != x->expected.len || !has_all_lines(&x->actual, &x->expected)) {
        world_fail(x->world, NULL, reader, "%s of %s has:%s\nThe model has:%s", reader, about,
                   buf_cstr(&x->actual), buf_cstr(&x->expected));
    }
    buf_fini(&x->expected);
    buf_fini(&x->actual);
    buf_fini(&x->answer);
    free(x);
}

/* A line with the texts of these keys. */
static void add_row(struct buf *out, struct blob row, const char *const *keys)
{
    buf_add_str(out, "\n");
    for (; *keys != NULL; keys++) {
        char text[256];
        mp_find_str(row, *keys, text, sizeof text);
        buf_addf(out, "%s%s", mp_find_bool(row, *keys) ? "yes" : text,
                 keys[1] != NULL ? " " : "\n");
    }
}
#define ADD_ROW(out, row, ...) add_row(out, row, (const char *const[]){__VA_ARGS__, NULL})

struct items {
    struct mp_reader reader;
    uint32_t left;
    struct blob value;
};

static struct items open_items(struct blob doc, const char *key)
{
    struct items all;
    mp_reader_init(&all.reader, mp_find(doc, key));
    all.left = mp_get_array(&all.reader, UINT32_MAX);
    return all;
}

static bool next_item(struct items *all)
{
    if (all->left == 0) {
        return false;
    }
    all->left--;
    all->value = mp_skip(&all->reader);
    return true;
}

static void load_case(struct comparison *x, size_t subject, size_t resource)
{
    world_case(x->world->facts, subject, resource, x->world->w->now_ms, &x->c);
}

static const struct access_decision *ask_model(struct comparison *x, const char *account)
{
    x->c.question.account = account;
    model_decide(&x->c.facts, &x->c.question, &x->model);
    return &x->model.decision;
}

static size_t count_accounts(const struct comparison *x)
{
    const enum resource_kind kind = x->c.facts.resource.kind;
    return kind == RESOURCE_SSH       ? ARRAY_SIZE(probed_accounts)
           : resource_has_roles(kind) ? PROBED_ROLES
                                      : 1;
}

static const char *name_state(const struct comparison *x, const struct grant_part *p)
{
    return x->c.facts.subject.disabled ? "user_disabled" : state_words[p->state];
}

/* --- `rap user show` and `rap grant who` --- */

/* `unnamed` stands for the accounts of an SSH grant without --login, if the user has no account of their own. */
static void expect_review_rows(struct comparison *x, size_t user, size_t resource,
                               const char *unnamed)
{
    static const char *const modes[] = {"", "try", "must"};
    load_case(x, user, resource);
    const struct access_decision *d = ask_model(x, "");
    const bool disabled = x->c.facts.subject.disabled,
               ssh = x->c.facts.resource.kind == RESOURCE_SSH;
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        const char *no_account = p->grant->ssh_logins[0] != '\0' || x->c.facts.resource.self_service
                                     ? "none"
                                     : unnamed;
        buf_addf(&x->expected, "\n%s %s %s %s %s %s %s\n", x->world->facts->subjects[user].id,
                 x->c.facts.resource.id, p->grant->id, name_state(x, p),
                 !disabled && p->state <= GRANT_REDUNDANT ? "yes" : "",
                 ssh && p->accounts[0] == '\0' ? no_account : p->accounts, modes[p->record]);
    }
}

static void read_review(struct comparison *x, const char *query, const char *id, uint32_t page_rows)
{
    char cursor[512] = "";
    do {
        const struct query_args args = {.id = id,
                                        .cursor = cursor[0] != '\0' ? cursor : NULL,
                                        .limit = page_rows,
                                        .now_ms = x->world->w->now_ms};
        buf_clear(&x->answer);
        CHECK(query_run(x->world->w->fsm, query, &args, &x->writer, &ERRMSG_INIT) == 0);
        for (struct items rows = open_items(buf_blob(&x->answer), "items"); next_item(&rows);) {
            char user_id[UUID_TEXT_MAX];
            mp_find_str(rows.value, "user_id", user_id, sizeof user_id);
            if (user_id[0] != '\0') {
                ADD_ROW(&x->actual, rows.value, "user_id", "resource_id", "grant_id", "state",
                        "applies", "ssh_logins", "record");
            }
        }
        mp_find_str(buf_blob(&x->answer), "next_cursor", cursor, sizeof cursor);
    } while (cursor[0] != '\0' && x->actual.err == 0);
}

static void check_user_show(struct access_world *world, size_t user, uint32_t page_rows)
{
    struct comparison *x = begin_comparison(world);
    for (size_t resource = 0; resource < WORLD_RESOURCES; resource++) {
        expect_review_rows(x, user, resource, "none");
    }
    read_review(x, "user_access", world->facts->subjects[user].id, page_rows);
    end_comparison(x, "user show", world->facts->subjects[user].name);
}

static void check_grant_who(struct access_world *world, size_t resource, uint32_t page_rows)
{
    struct comparison *x = begin_comparison(world);
    for (size_t user = 0; user < WORLD_USERS; user++) {
        expect_review_rows(x, user, resource, "");
    }
    read_review(x, "who", world->facts->resources[resource].terms.id, page_rows);
    end_comparison(x, "grant who", world->facts->resources[resource].full_name);
}

/* --- `rap ls` and `rap access eligible` --- */

/* Clients get the personal name in place of +me. */
static bool lists_account(const char *list, const char *account)
{
    return strcmp(account, "+me") == 0 ? strstr(list, "_rap") != NULL
                                       : model_has_accounts(list, account);
}

static void read_own_resource(struct comparison *x, struct blob row)
{
    char id[UUID_TEXT_MAX], verdict[16], allowed[SSH_LOGINS_MAX_BYTES + 1],
        requestable[sizeof allowed], terms[sizeof allowed], rules[1024];
    mp_find_str(row, "id", id, sizeof id);
    mp_find_str(row, "verdict", verdict, sizeof verdict);
    mp_find_str(row, "ssh_logins", allowed, sizeof allowed);
    mp_find_str(row, "requestable_accounts", requestable, sizeof requestable);
    mp_find_str(row, "personal_terms", terms, sizeof terms);
    mp_find_str(row, "access_rules", rules, sizeof rules);
    WORLD_EXPECT(x->world, NULL, strchr(allowed, '+') == NULL, "a client could choose from %s",
                 allowed);
    const bool allows = strcmp(verdict, "allow") == 0;
    ADD_ROW(&x->actual, row, "id", "verdict", "state");
    for (size_t i = 1; i < ARRAY_SIZE(probed_accounts); i++) {
        const char *account = probed_accounts[i];
        buf_addf(&x->actual, "\n%s %s %s\n", id, account,
                 (allows && lists_account(allowed, account)) || lists_account(terms, account)
                     ? "allow"
                 : lists_account(requestable, account) ? "request"
                                                       : "deny");
    }
    for (size_t i = 0; allows && i < WORLD_RULES; i++) {
        buf_addf(&x->actual, "\n%s %s %d\n", id, world_rules[i],
                 rules[0] == '\0' || strstr(rules, world_rules[i]) != NULL);
    }
}

static bool opens_rule(const struct access_decision *d, const char *rule)
{
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (p->state <= GRANT_REDUNDANT &&
            (p->grant->access_rules[0] == '\0' || strcmp(p->grant->access_rules, rule) == 0)) {
            return true;
        }
    }
    return false;
}

static void expect_own_resource(struct comparison *x)
{
    const struct access_decision *d = ask_model(x, "");
    const char *id = x->c.facts.resource.id;
    if (d->reason != ACCESS_BY_GRANT || d->decisive->state == GRANT_EXPIRED ||
        d->decisive->state == GRANT_NO_ROLE) {
        return;
    }
    buf_addf(&x->expected, "\n%s %s %s\n", id, verdict_words[d->verdict],
             state_words[d->decisive->state]);
    for (size_t i = 0; d->verdict == ACCESS_ALLOW && i < WORLD_RULES; i++) {
        buf_addf(&x->expected, "\n%s %s %d\n", id, world_rules[i], opens_rule(d, world_rules[i]));
    }
    for (size_t i = 1; i < ARRAY_SIZE(probed_accounts); i++) {
        buf_addf(&x->expected, "\n%s %s %s\n", id, probed_accounts[i],
                 verdict_words[ask_model(x, probed_accounts[i])->verdict]);
    }
}

static void check_whoami(struct access_world *world, const struct world_device *device)
{
    struct comparison *x = begin_comparison(world);
    const int rc = query_of_device(world->w->fsm, blob_of(device->signer.public_key, PKI_KEY_BYTES),
                                   "", blob_of(NULL, 0), world->w->now_ms, NULL, &x->writer,
                                   &ERRMSG_INIT);
    for (struct items rows = open_items(buf_blob(&x->answer), "resources");
         rc == 0 && next_item(&rows);) {
        read_own_resource(x, rows.value);
    }
    for (size_t resource = 0; resource < WORLD_RESOURCES; resource++) {
        load_case(x, device->subject, resource);
        x->c.question.device = device->terms;
        expect_own_resource(x);
    }
    end_comparison(x, "whoami", device->name);
}

/* An approval applies to all devices of the user, so only the device's organization matters. */
static void check_eligible(struct access_world *world, const struct world_device *device,
                           uint32_t page_rows)
{
    struct comparison *x = begin_comparison(world);
    const struct access_viewer viewer = {.user_id = world->facts->subjects[device->subject].id,
                                         .device_organization = device->terms.organization,
                                         .level = fsm_level(world->w->fsm)};
    char cursor[512] = "";
    for (size_t resource = 0; resource < WORLD_RESOURCES; resource++) {
        load_case(x, device->subject, resource);
        x->c.question.ignore_hours = true;
        memcpy(x->c.question.device.organization, device->terms.organization,
               sizeof device->terms.organization);
        const struct access_decision *d = ask_model(x, "");
        for (const struct grant_part *p = d->parts;
             d->reason == ACCESS_BY_GRANT && p < d->parts + d->count; p++) {
            if (p->state == GRANT_REQUESTABLE) {
                buf_addf(&x->expected, "\n%s %s %s %lldh\n", x->c.facts.resource.id, p->grant->id,
                         p->accounts, model_lease_life_ms(p->grant) / MODEL_HOUR_MS);
            }
        }
    }
    do {
        const struct query_args args = {.cursor = cursor[0] != '\0' ? cursor : NULL,
                                        .limit = page_rows,
                                        .now_ms = world->w->now_ms};
        buf_clear(&x->answer);
        CHECK(access_eligible_query(fsm_db(world->w->fsm), &viewer, &args,
                                    &(struct access_filter){0}, &x->writer, &ERRMSG_INIT) == 0);
        for (struct items rows = open_items(buf_blob(&x->answer), "items"); next_item(&rows);) {
            ADD_ROW(&x->actual, rows.value, "resource_id", "grant_id", "accounts", "max_duration");
        }
        mp_find_str(buf_blob(&x->answer), "next_cursor", cursor, sizeof cursor);
    } while (cursor[0] != '\0' && x->actual.err == 0);
    end_comparison(x, "access eligible", device->name);
}

/* --- `rap access explain` --- */

static void check_explain(struct access_world *world, size_t user, size_t resource,
                          const char *account, int64_t at_ms)
{
    struct comparison *x = begin_comparison(world);
    struct mp_writer w;
    struct mp_doc doc;
    struct buf args;
    load_case(x, user, resource);
    x->c.question.now_ms = at_ms;
    const struct access_decision *d = ask_model(x, count_accounts(x) > 1 ? account : "");
    buf_init(&args, 1024);
    mp_writer_init(&w, &args);
    mp_doc_begin(&w, &doc);
    mp_doc_str(&w, &doc, "user", world->facts->subjects[user].name);
    mp_doc_str(&w, &doc, "resource", world->facts->resources[resource].full_name);
    mp_doc_str(&w, &doc, "account", x->c.question.account);
    mp_doc_time(&w, &doc, "at", at_ms == world->w->now_ms ? 0 : at_ms);
    mp_doc_end(&w, &doc);
    const struct explain_query query = {.args = buf_blob(&args), .now_ms = world->w->now_ms};
    CHECK(access_explain(world->w->fsm, &query, &x->writer, &ERRMSG_INIT) == 0);
    ADD_ROW(&x->actual, buf_blob(&x->answer), "verdict");
    for (struct items rows = open_items(buf_blob(&x->answer), "grants"); next_item(&rows);) {
        ADD_ROW(&x->actual, rows.value, "id", "state");
    }
    buf_addf(&x->expected, "\n%s\n", verdict_words[d->verdict]);
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        buf_addf(&x->expected, "\n%s %s\n", p->grant->id, name_state(x, p));
    }
    buf_fini(&args);
    end_comparison(x, "access explain", world->facts->subjects[user].name);
}

/* --- the services of a WireGuard device --- */

static void read_services(struct comparison *x, const struct config_wireguard *config,
                          const struct config_wireguard_device *device)
{
    struct mp_reader r;
    mp_reader_init(&r, config->services.raw);
    for (uint32_t i = 0; i < config->services.count; i++) {
        char id[UUID_TEXT_MAX];
        struct config_wireguard_service service;
        CHECK(msg_decode(&config_wireguard_service_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX),
                         &service) == 0);
        if (wireguard_device_may_use(device, i)) {
            buf_addf(&x->actual, "\n%s\n", fsm_id(&service.resource_id, id));
        }
    }
}

/* The list only names the services for which the gateway may ask for a lease. It cannot depend on the time. */
static void check_wireguard_list(struct access_world *world, const struct world_device *device)
{
    struct comparison *x = begin_comparison(world);
    struct config_wireguard config;
    struct mp_reader r;
    struct cut cut;
    cut_init(&cut);
    CHECK(cut_node(fsm_db(world->w->fsm), fsm_level(world->w->fsm), &world->nodes[device->entry],
                   &cut) == 0);
    CHECK(msg_decode(&config_wireguard_desc, MSG_STRICT, cut.body.wireguard, &config) == 0);
    mp_reader_init(&r, config.devices.raw);
    for (uint32_t i = 0; i < config.devices.count; i++) {
        struct config_wireguard_device listed;
        CHECK(msg_decode(&config_wireguard_device_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX),
                         &listed) == 0);
        if (uuid_equal(&listed.device_id, &device->signer.device) &&
            listed.expires_at_ms > world->w->now_ms) {
            read_services(x, &config, &listed);
        }
    }
    for (size_t resource = 0; resource < WORLD_RESOURCES; resource++) {
        bool admitted = false;
        load_case(x, device->subject, resource);
        x->c.question.device = device->terms;
        for (size_t i = 0; i < x->c.facts.count; i++) {
            const struct access_grant *g = &x->c.grants[i];
            const bool supplement = g->only_supplements && x->c.facts.resource.kind == RESOURCE_SSH;
            admitted = admitted || (!g->excludes_wireguard && !supplement);
        }
        if (admitted && ask_model(x, "")->reason == ACCESS_BY_GRANT) {
            buf_addf(&x->expected, "\n%s\n", x->c.facts.resource.id);
        }
    }
    cut_fini(&cut);
    end_comparison(x, "the WireGuard list", device->name);
}

/* --- policies --- */

/* A policy does not count approved requests, and ignores schedules unless a test has a time. */
static void load_policy_case(struct comparison *x, const struct world_facts *f, size_t subject,
                             size_t resource, int64_t at_ms)
{
    size_t kept = 0;
    world_case(f, subject, resource, at_ms != 0 ? at_ms : x->world->w->now_ms, &x->c);
    x->c.question.ignore_hours = at_ms == 0;
    x->c.question.device.kind = f->subjects[subject].kind == SUBJECT_NODE ? DEVICE_CLIENT
                                                                          : DEVICE_BROWSER;
    for (size_t i = 0; i < x->c.facts.count; i++) {
        if (!x->c.grants[i].temporary) {
            x->c.grants[kept++] = x->c.grants[i];
        }
    }
    x->c.facts.count = kept;
}

static const char *const subject_words[] = {"user", "team", "node"};

static void put_policy_tests(struct comparison *x, size_t subject, size_t resource, int64_t at_ms,
                             struct buf *out)
{
    const struct world_facts *f = x->world->facts;
    char at[CLOCK_TEXT_MAX];
    clock_format(at_ms, at);
    load_policy_case(x, f, subject, resource, at_ms);
    const bool tests_accounts = x->c.facts.count > 0 && !x->c.facts.resource.self_service;
    for (size_t i = 0; i < (tests_accounts ? count_accounts(x) : 1); i++) {
        buf_addf(out, "- {%s: '%s', %s%s%s%s: ['%s%s%s']}\n",
                 subject_words[f->subjects[subject].kind], f->subjects[subject].name,
                 at_ms != 0 ? "at: '" : "", at_ms != 0 ? at : "", at_ms != 0 ? "', " : "",
                 verdict_words[ask_model(x, probed_accounts[i])->verdict], probed_accounts[i],
                 i > 0 ? "@" : "", f->resources[resource].full_name);
    }
}

static void check_policy_tests(struct access_world *world, int64_t at_ms)
{
    struct comparison *x = begin_comparison(world);
    struct policy_attempt a;
    buf_add_str(&x->answer, "version: 1\npolicy: probe\ntests:\n");
    for (size_t subject = 0; subject < WORLD_SUBJECTS; subject++) {
        for (size_t resource = 0; resource < WORLD_RESOURCES; resource++) {
            put_policy_tests(x, subject, resource, at_ms, &x->answer);
        }
    }
    int rc = policy_attempt_plan(world->w, buf_cstr(&x->answer),
                                 (struct policy_options){.prune = false}, &a);
    rc = rc != 0 ? rc : policy_attempt_preview(world->w, &a);
    WORLD_EXPECT(world, NULL, rc == 0, "a policy with only tests is refused: %s", a.em.text);
    for (struct items rows = open_items(buf_blob(&a.preview), "failed_tests"); next_item(&rows);) {
        const char *test = strchr(buf_cstr(&x->answer), '{');
        for (int64_t skipped = 0; skipped < mp_find_int(rows.value, "test"); skipped++) {
            test = strchr(test + 1, '{');
        }
        buf_addf(&x->actual, "\n%.*s\n", (int)strcspn(test, "\n"), test);
        ADD_ROW(&x->actual, rows.value, "actual", "detail");
    }
    policy_attempt_fini(&a);
    end_comparison(x, "the list of failed policy tests", "all subjects");
}

/* For each account and access rule: the best verdict, the longest session and the least recording. */
static void sum_up_access(struct comparison *x, struct buf *out)
{
    const struct access_decision *d = ask_model(x, "");
    for (size_t i = 0; d->reason == ACCESS_BY_GRANT && i < count_accounts(x) * WORLD_RULES; i++) {
        const char *account = probed_accounts[i / WORLD_RULES],
                   *rule = world_rules[i % WORLD_RULES];
        int64_t longest_ms = 0, expires_at_ms = 0;
        enum access_record record = RECORD_MUST;
        bool requestable = false;
        for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
            const struct access_grant *g = p->grant;
            const bool covers = model_has_accounts(p->accounts, account) &&
                                (!p->is_supplement ||
                                 (i >= WORLD_RULES && d->verdict != ACCESS_DENY)) &&
                                (g->access_rules[0] == '\0' || strcmp(g->access_rules, rule) == 0);
            requestable = requestable || (covers && p->state == GRANT_REQUESTABLE);
            if (covers && p->state <= GRANT_REDUNDANT) {
                longest_ms = g->max_session_ms > longest_ms ? g->max_session_ms : longest_ms;
                expires_at_ms = g->expires_at_ms > expires_at_ms ? g->expires_at_ms : expires_at_ms;
                record = p->record < record ? p->record : record;
            }
        }
        if (longest_ms > 0 || requestable) {
            buf_addf(out, "%s %s %lld %lld %d;", account, rule, (long long)longest_ms,
                     (long long)expires_at_ms, (int)record);
        }
    }
}

/* Empty if the plan lists no change. */
static struct blob find_change(struct blob plan, const struct world_subject *s,
                               const struct world_resource *r)
{
    static const char *const sections[] = {"users", "teams", "nodes"};
    for (struct items changes = open_items(plan, "access_changes"); next_item(&changes);) {
        char resource[RESOURCE_TEXT_MAX + 1];
        mp_find_str(changes.value, "resource", resource, sizeof resource);
        for (struct items names = open_items(changes.value, sections[s->kind]);
             strcmp(resource, r->full_name) == 0 && next_item(&names);) {
            struct mp_reader name;
            mp_reader_init(&name, names.value);
            if (blob_equal(mp_get_str(&name, SIZE_MAX), blob_str(s->name))) {
                return changes.value;
            }
        }
    }
    return blob_of(NULL, 0);
}

static void check_change(struct comparison *x, size_t subject, size_t resource)
{
    struct access_world *world = x->world;
    const struct world_subject *s = &world->facts->subjects[subject];
    const struct world_resource *r = &world->facts->resources[resource];
    const struct blob change = find_change(buf_blob(&world->plan), s, r);
    struct buf sums[2];
    for (size_t i = 0; i < ARRAY_SIZE(sums); i++) {
        char shown[16];
        buf_init(&sums[i], ANSWER_MAX_BYTES);
        load_policy_case(x, i == 0 ? world->before : world->facts, subject, resource, 0);
        sum_up_access(x, &sums[i]);
        mp_find_str(change, i == 0 ? "before" : "after", shown, sizeof shown);
        const char *verdict = verdict_words[x->model.decision.verdict];
        WORLD_EXPECT(world, &x->c, change.len == 0 || strncmp(shown, verdict, strlen(verdict)) == 0,
                     "the plan shows %s for %s and %s, and not %s", shown, s->name, r->full_name,
                     verdict);
    }
    WORLD_EXPECT(world, &x->c, change.len > 0 || blob_equal(buf_blob(&sums[0]), buf_blob(&sums[1])),
                 "the plan hides that the access of %s to %s changes from \"%s\" to \"%s\"",
                 s->name, r->full_name, buf_cstr(&sums[0]), buf_cstr(&sums[1]));
    buf_fini(&sums[0]);
    buf_fini(&sums[1]);
}

void world_check_plan(struct access_world *world)
{
    struct comparison *x = begin_comparison(world);
    for (size_t subject = 0; subject < WORLD_SUBJECTS; subject++) {
        for (size_t resource = 0; resource < WORLD_RESOURCES; resource++) {
            check_change(x, subject, resource);
        }
    }
    end_comparison(x, "the plan", "the policy");
}

/* --- all readers --- */

static void check_lists_of_device(struct access_world *world, const struct world_device *device,
                                  uint32_t page_rows)
{
    if (device->terms.kind == DEVICE_WIREGUARD) {
        check_wireguard_list(world, device);
    } else if (device->subject < WORLD_USERS) {
        check_whoami(world, device);
        check_eligible(world, device, page_rows);
    }
}

void world_check_readers(struct access_world *world, struct prng *rng, uint64_t one_in)
{
    const int64_t now_ms = world->w->now_ms;
    const int64_t later_ms = now_ms - now_ms % FSM_HOUR +
                             (1 + (int64_t)prng_below(rng, 72)) * FSM_HOUR;
    const uint32_t page_rows = prng_below(rng, 2) == 0 ? 1 : PAGE_MAX;
    for (size_t i = 0; i < WORLD_DEVICES; i++) {
        if (prng_below(rng, one_in) == 0) {
            check_lists_of_device(world, &world->devices[i], page_rows);
        }
    }
    for (size_t i = 0; i < WORLD_USERS; i++) {
        if (prng_below(rng, one_in) == 0) {
            check_user_show(world, i, page_rows);
        }
    }
    for (size_t i = 0; i < WORLD_RESOURCES; i++) {
        if (prng_below(rng, one_in) == 0) {
            const size_t user = prng_below(rng, 2) == 0 ? 0 : prng_below(rng, WORLD_USERS);
            const char *account = ONE_OF(rng, probed_accounts);
            check_grant_who(world, i, page_rows);
            check_explain(world, user, i, account, prng_below(rng, 2) == 0 ? now_ms : later_ms);
        }
    }
    if (prng_below(rng, one_in + 8) == 0) {
        check_policy_tests(world, prng_below(rng, 2) == 0 ? 0 : later_ms);
    }
}
