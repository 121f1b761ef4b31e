#include "authority/nouns/policy/access.h"

#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/lease_terms.h"

#define CHOICES_MAX 64
#define FAILED_TESTS_MAX 200
#define OWN_LOGIN "$USER"
#define PROBE_LEASE "probe"

/* --- the state --- */

static int compare_ids(const void *a, const void *b)
{
    const struct policy_object *x = *(const struct policy_object *const *)a;
    const struct policy_object *y = *(const struct policy_object *const *)b;
    return x->kind != y->kind ? (int)x->kind - (int)y->kind : strcmp(x->id, y->id);
}

int access_state_init(struct access_state *s, struct fsm_ctx *x)
{
    /* Each team gets a user with the team's id. The grants of approved access requests are outside the policy. */
    static const char *const setup[] = {
        ("INSERT INTO admin_users (id, cluster_id, login, status, created_at, updated_at) SELECT"
         " id, cluster_id, '~' || substr(id, -17), 'active', 0, 0 FROM teams"),
        ("INSERT INTO team_members (team_id, user_id, cluster_id, added_at, by_idp) SELECT id, id,"
         " cluster_id, 0, 1 FROM teams"),
        "DELETE FROM access_grants WHERE parent_grant_id IS NOT NULL",
    };
    *s = (struct access_state){.x = x};
    int rc = policy_export(x->db, x->v->level, &s->objects);
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(setup); i++) {
        rc = db_run(db_prepare(x->db, setup[i]));
    }
    s->by_id = (const struct policy_object **)xcalloc(s->objects.count + 1, sizeof *s->by_id);
    for (size_t i = 0; i < s->objects.count; i++) {
        s->by_id[i] = &s->objects.items[i];
    }
    qsort((void *)s->by_id, s->objects.count, sizeof *s->by_id, compare_ids);
    return rc;
}

void access_state_fini(struct access_state *s)
{
    policy_objects_fini(&s->objects);
    free((void *)s->by_id);
    s->by_id = NULL;
}

const struct policy_object *access_state_find(const struct access_state *s, enum policy_kind kind,
                                              const char *id)
{
    struct policy_object wanted = {.kind = kind};
    const struct policy_object *key = &wanted;
    text_copy(wanted.id, sizeof wanted.id, blob_str(id));
    const struct policy_object *const *found = (const struct policy_object *const *)bsearch(
        (const void *)&key, (const void *)s->by_id, s->objects.count, sizeof *s->by_id,
        compare_ids);
    return found == NULL || id[0] == '\0' ? NULL : *found;
}

/* --- the grants that count --- */

struct question {
    const struct access_state *s;
    const char *user_id, *node_id; /* one of them is NULL */
    const char *resource_id;
    const char *protocol;
    char own_login[NAME_MAX_BYTES + 1];
};

struct choices {
    const struct policy_object *grants[CHOICES_MAX];
    size_t count;
};

/* Returns false if the subject or the resource does not exist. */
static bool question_init(struct question *q, const struct access_state *s, enum policy_kind kind,
                          const char *subject, const char *resource_id)
{
    const struct policy_object *who = policy_objects_find(&s->objects, kind, subject);
    const struct policy_object *resource = access_state_find(s, POLICY_RESOURCE, resource_id);
    if (who == NULL || who->deleted || resource == NULL) {
        return false;
    }
    *q = (struct question){.s = s,
                           .user_id = kind == POLICY_NODE ? NULL : who->id,
                           .node_id = kind == POLICY_NODE ? who->id : NULL,
                           .resource_id = resource->id,
                           .protocol = policy_value(resource, "protocol")};
    (void)snprintf(q->own_login, sizeof q->own_login, "%s%s", kind == POLICY_TEAM ? "~" : "",
                   kind == POLICY_TEAM ? who->id + strlen(who->id) - 17 : who->name);
    return true;
}

static void add_choice(const struct question *q, const char *grant_id, struct choices *all)
{
    const struct policy_object *grant = access_state_find(q->s, POLICY_GRANT, grant_id);
    size_t i = 0;
    while (i < all->count && all->grants[i] != grant) {
        i++;
    }
    if (grant != NULL && i == all->count && all->count < CHOICES_MAX) {
        all->grants[all->count++] = grant;
    }
}

/* Appends the grants in their rank. A lease falls back to the next grant outside a schedule or after an expiry, and the grants
 * for a subnet add up. Once the lease's grant is settled, a user can still request further Unix accounts. */
static int add_ranked_choices(const struct question *q, bool settled, struct choices *all)
{
    const bool has_accounts = q->user_id != NULL && strcmp(q->protocol, "ssh") == 0;
    struct fsm_ctx *x = q->s->x;
    struct db_stmt *st = fsm_grants_ranked(x, q->user_id, q->node_id, q->resource_id);
    int rc;
    while ((rc = db_step(st)) == 1) {
        const int64_t expires_ms = db_col_int(st, "expires_at");
        if ((expires_ms == 0 || expires_ms > x->now_ms) &&
            (!settled || (has_accounts && db_col_int(st, "approval") != 0))) {
            add_choice(q, db_col_text(st, "id"), all);
        }
        settled = settled || (expires_ms == 0 && db_col_text(st, "hours")[0] == '\0' &&
                              strcmp(q->protocol, "network") != 0);
    }
    db_done(st);
    return rc;
}

static int find_choices(const struct question *q, struct choices *ret)
{
    ret->count = 0;
    return add_ranked_choices(q, false, ret);
}

static int find_choice_at(const struct question *q, int64_t at_ms, struct choices *ret)
{
    struct fsm_ctx then = *q->s->x;
    struct grant_found found;
    const char *why = "";
    then.now_ms = at_ms;
    ret->count = 0;
    const int rc = fsm_grant_find(&then, q->user_id, q->node_id, q->resource_id, &found, &why);
    if (rc <= 0) {
        return rc;
    }
    add_choice(q, found.id, ret);
    return add_ranked_choices(q, true, ret);
}

/* Appends the Unix accounts that a lease under this grant opens, as a set. */
static int put_logins(const struct question *q, const struct policy_object *grant,
                      const char *own_spelling, struct buf *out)
{
    struct fsm_ctx *x = q->s->x;
    struct ssh_logins logins;
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT OR REPLACE INTO service_channel_leases (id, cluster_id, organization_id,"
        " resource_id, service_class, entry_node_id, grant_id, user_id, device_key, status,"
        " issued_at, expires_at) VALUES ('" PROBE_LEASE "', '', '', ?, 'remote_workspace',"
        " coalesce(?, ''), ?, ?, '', 'pending', 0, 0)",
        q->resource_id);
    db_bind_text(st, q->node_id);
    db_bind_text(st, grant->id);
    db_bind_text(st, q->user_id);
    int rc = db_run(st);
    if (rc == 0) {
        rc = fsm_ssh_logins(x->db, x->v->level, PROBE_LEASE, &logins);
    }
    char *rest = NULL;
    for (const char *login = rc == 0 ? strtok_r(logins.now, ",", &rest) : NULL; login != NULL;
         login = strtok_r(NULL, ",", &rest)) {
        buf_addf(out, "%s\n", strcmp(login, q->own_login) == 0 ? own_spelling : login);
    }
    return rc;
}

static bool needs_approval(const struct policy_object *grant)
{
    return policy_value(grant, "approval")[0] != '\0';
}

/* --- descriptions --- */

static int describe_grant(const struct question *q, const struct policy_object *grant,
                          struct buf *out)
{
    static const char *const not_terms[] = {"user",   "team",     "node",  "group",   "network",
                                            "labels", "resource", "login", "approval"};
    const size_t login_key = (size_t)policy_key_find(POLICY_GRANT, "login");
    struct policy_object terms = *grant; /* borrows the values */
    struct buf text;
    int rc = 0;
    for (size_t i = 0; i < ARRAY_SIZE(not_terms); i++) {
        terms.values[policy_key_find(POLICY_GRANT, not_terms[i])] = NULL;
    }
    buf_init(&text, CMD_BODY_MAX);
    if (strcmp(q->protocol, "ssh") == 0) {
        rc = put_logins(q, grant, OWN_LOGIN, &text);
        if (strcmp(buf_cstr(&text), OWN_LOGIN "\n") != 0) {
            policy_value_set(&terms, login_key, text.len == 0 ? "none" : buf_cstr(&text));
        }
        buf_clear(&text);
    }
    policy_object_format(&terms, &text);
    buf_add_str(out, needs_approval(grant) ? "request" : "allow");
    if (text.len > 0) {
        buf_addf(out, " (%s)", buf_cstr(&text));
    }
    free(terms.values[login_key]);
    buf_fini(&text);
    return rc;
}

int access_describe(const struct access_state *s, enum policy_kind subject_kind,
                    const char *subject, const char *resource_id, struct buf *out)
{
    struct question q;
    struct choices choices = {.count = 0};
    int rc = question_init(&q, s, subject_kind, subject, resource_id) ? find_choices(&q, &choices)
                                                                      : 0;
    for (size_t i = 0; rc == 0 && i < choices.count; i++) {
        const bool adds = strcmp(q.protocol, "network") == 0 || needs_approval(choices.grants[i]);
        buf_add_str(out, i == 0 ? "" : adds ? " and " : ", else ");
        rc = describe_grant(&q, choices.grants[i], out);
    }
    return rc;
}

/* --- tests --- */

struct verdict {
    const char *actual; /* allow, request, deny or invalid */
    struct errmsg detail;
};

static int opens_login(const struct question *q, const struct policy_object *grant,
                       struct blob login, bool *ret)
{
    struct buf logins;
    struct blob item;
    buf_init(&logins, CMD_BODY_MAX);
    const int rc = put_logins(q, grant, q->own_login, &logins);
    *ret = false;
    for (const char *rest = buf_cstr(&logins); policy_set_next(&rest, &item);) {
        *ret = *ret || blob_equal(item, login);
    }
    buf_fini(&logins);
    return rc;
}

static int decide(const struct question *q, const struct policy_test *t, struct verdict *ret)
{
    struct choices choices;
    int rc = t->at_ms != 0 ? find_choice_at(q, t->at_ms, &choices) : find_choices(q, &choices);
    ret->actual = "deny";
    for (size_t i = 0; rc == 0 && i < choices.count; i++) {
        const struct policy_object *grant = choices.grants[i];
        bool opens = true;
        rc = t->login.len == 0 ? 0 : opens_login(q, grant, t->login, &opens);
        if (opens) { /* Grants without approval rank first. */
            ret->actual = needs_approval(grant) ? "request" : "allow";
            (void)errmsg_set(&ret->detail, 0, "by grant %s",
                             grant->name[0] != '\0' ? grant->name : grant->id);
            break;
        }
    }
    return rc;
}

static int run_test(const struct access_state *s, const struct policy_test *t, struct verdict *ret)
{
    char subject[POLICY_NAME_MAX_BYTES + 1], name[POLICY_NAME_MAX_BYTES + 1];
    enum policy_kind kind;
    struct question q;
    CHECK(policy_kind_parse(t->subject_kind, &kind));
    text_copy(subject, sizeof subject, t->subject);
    text_copy(name, sizeof name, t->resource);
    const struct policy_object *resource = policy_objects_find(&s->objects, POLICY_RESOURCE, name);
    *ret = (struct verdict){.actual = "invalid"};
    if (resource == NULL || resource->deleted) {
        return errmsg_set(&ret->detail, 0, "there is no resource %s", name);
    }
    if (!question_init(&q, s, kind, subject, resource->id)) {
        return errmsg_set(&ret->detail, 0, "there is no %s %s", policy_schema_of(kind)->noun,
                          subject);
    }
    if (t->login.len > 0 && strcmp(q.protocol, "ssh") != 0) {
        return errmsg_set(&ret->detail, 0, "%s is not an SSH resource, so it has no accounts",
                          name);
    }
    return decide(&q, t, ret);
}

int access_run_tests(const struct access_state *s, const struct policy_decoded_plan *plan,
                     struct mp_writer *w, uint32_t *ret_failed)
{
    const size_t at = mp_list_begin(w);
    int rc = 0;
    *ret_failed = 0;
    for (uint32_t i = 0; rc == 0 && i < plan->head.tests.count && *ret_failed < FAILED_TESTS_MAX;
         i++) {
        struct verdict verdict;
        struct mp_doc d;
        rc = run_test(s, &plan->tests[i], &verdict);
        if (rc == 0 && !blob_equal(plan->tests[i].expected, blob_str(verdict.actual))) {
            mp_doc_begin(w, &d);
            mp_doc_int(w, &d, "test", i);
            mp_doc_str(w, &d, "actual", verdict.actual);
            mp_doc_str(w, &d, "detail", verdict.detail.text);
            mp_doc_end(w, &d);
            ++*ret_failed;
        }
    }
    mp_list_end(w, at, *ret_failed);
    return rc;
}
