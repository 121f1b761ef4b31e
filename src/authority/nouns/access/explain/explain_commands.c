/* The commands that would change a verdict. The evaluator checks each change of a grant before it is suggested. */
#include "authority/nouns/access/explain/explain_impl.h"

#include "authority/nouns/access/grants/grant_roles.h"
#include "authority/nouns/access/grants/grant_unique.h"
#include "authority/nouns/access/grants/scope.h"
#include "authority/nouns/identity/scim/scim.h"

struct command_list {
    const struct explanation *e;
    struct mp_writer *w;
    struct buf text; /* of the next command */
    uint32_t count;
};

void explain_add_word(struct buf *command, const char *word)
{
    const bool plain = word[strspn(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                         "0123456789_.-/:+@")] == '\0';
    buf_add_str(command, plain ? " " : " '");
    for (const char *p = word; *p != '\0'; p++) {
        if (*p == '\'') {
            buf_add_str(command, "'\\'");
        }
        buf_add(command, p, 1);
    }
    buf_add_str(command, plain ? "" : "'");
}

static void add(struct command_list *l, const char *fixed, const char *word)
{
    buf_add_str(&l->text, fixed);
    explain_add_word(&l->text, word);
}

static void add_account(struct command_list *l)
{
    const struct explanation *e = l->e;
    if (e->account[0] != '\0') {
        buf_addf(&l->text, " --%s", grant_account_option(e->result.facts.resource.kind));
        explain_add_word(&l->text, e->account);
    }
}

/* The action and its object let the web console offer the command as a button. */
static void put_command(struct command_list *l, const char *run_by, const char *action,
                        const char *object)
{
    struct mp_doc d;
    mp_doc_begin(l->w, &d);
    mp_doc_str(l->w, &d, "command", buf_cstr(&l->text));
    mp_doc_str(l->w, &d, "run_by", run_by);
    mp_doc_bool(l->w, &d, "alternative", strcmp(action, "join_team") == 0);
    mp_doc_str(l->w, &d, "action", action);
    mp_doc_str(l->w, &d, "object", object);
    mp_doc_end(l->w, &d);
    buf_clear(&l->text);
    l->count++;
}

/* The decision if the subject were enabled and had only this grant, or for a supplement, had it beside the present lease. */
static enum access_verdict try_grant(const struct explanation *e, const struct access_grant *g,
                                     enum grant_state *ret_state)
{
    struct access_case c = e->result.facts;
    struct access_decision d;
    c.subject.disabled = false;
    c.grants = g;
    c.count = 1;
    access_decide(&c, &e->question, &d);
    *ret_state = d.parts[0].state;
    access_decision_fini(&d);
    const bool joins_lease = *ret_state == GRANT_SUPPLEMENT && e->result.decision.chosen != NULL;
    return joins_lease ? ACCESS_ALLOW : d.verdict;
}

static int suggest_request(struct command_list *l, const struct access_grant *g)
{
    const struct explanation *e = l->e;
    int rc;
    struct db_stmt *st = fsm_select(
        e->db,
        "SELECT id, account FROM access_requests WHERE user_id = ? AND resource_id = ? AND"
        " grant_id = ? AND status = 'pending' AND lease_id IS NULL ORDER BY id",
        e->subject_id);
    db_bind_text(st, e->resource_id);
    db_bind_text(st, g->id);
    do {
        rc = db_step(st);
    } while (rc == 1 && !accounts_include(db_col_text(st, "account"), e->account));
    if (rc == 1) {
        add(l, "rap access approve", db_col_text(st, "id"));
        put_command(l, "approver", "approve_request", db_col_text(st, "id"));
    } else if (rc == 0) {
        add(l, "rap access request", e->resource);
        add_account(l);
        buf_add_str(&l->text, " --reason REASON");
        put_command(l, "user", "request_access", NULL);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static void suggest_confirmation(struct command_list *l, const struct access_grant *g)
{
    const struct explanation *e = l->e;
    const bool names_account = e->account[0] != '\0' &&
                               e->result.facts.resource.kind == RESOURCE_SSH;
    char *target = xasprintf("%s%s%s", names_account ? e->account : "", names_account ? "@" : "",
                             e->resource);
    add(l, "rap access confirm", target);
    put_command(l, "user", "confirm_access", g->id);
    free(target);
}

/* Without a device that can be approved, the administrator must choose the node. */
static int suggest_device_approval(struct command_list *l)
{
    char node[NAME_MAX_BYTES + 1];
    const int rc = access_device_name_node(l->e->db, &l->e->question.device, node);
    add(l, "rap device approve", node[0] == '\0' ? "NODE" : node);
    buf_add_str(&l->text, " --fingerprint FINGERPRINT");
    put_command(l, "administrator", "approve_device", node[0] == '\0' ? NULL : node);
    return rc;
}

/* Only the subject's own grant is changed, because a change of a shared grant would widen the access of others. Returns 1 if it
 * suggested a command. */
static int suggest_grant_set(struct command_list *l, const struct access_grant *closest)
{
    struct access_grant g = *closest;
    char name[NAME_MAX_BYTES + 1];
    enum grant_state state;
    if (g.temporary || strcmp(g.subject_id, l->e->subject_id) != 0) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        l->e->db, "SELECT coalesce(iif(?2, name, NULL), id) FROM access_grants WHERE id = ?1",
        g.id);
    db_bind_int(st, l->e->sees_cluster);
    const int rc = fsm_one_text(st, name, sizeof name);
    if (rc != 1) {
        return rc;
    }
    add(l, "rap grant set", name);
    while (try_grant(l->e, &g, &state) == ACCESS_DENY) {
        if (state == GRANT_EXPIRED) {
            buf_add_str(&l->text, " --unset for");
            g.expires_at_ms = ACCESS_NEVER;
        } else if (state == GRANT_OUTSIDE_HOURS) {
            buf_add_str(&l->text, " --unset hours");
            g.hours = "";
        } else {
            buf_clear(&l->text);
            return 0;
        }
    }
    put_command(l, "administrator", "extend_grant", g.id);
    return 1;
}

/* Whether `rap grant create` would refuse the suggested grant without a name. The check changes nothing. */
static bool needs_grant_name(const struct explanation *e)
{
    struct fsm_ctx x = {.f = e->fsm, .db = e->db, .v = &e->fsm->vars};
    struct grant_create b = {.subject_kind = blob_str(e->kind == SUBJECT_NODE ? "node" : "user")};
    struct grant_terms terms = {.logins = blob_str(e->account), .role_terms = ROLE_TERMS_ALL};
    text_copy(terms.resource, sizeof terms.resource, blob_str(e->resource_id));
    return uuid_parse(e->subject_id, &b.subject_id) != 0 ||
           grant_check_unique(&x, &b, &terms, GRANT_NEW) != 0;
}

/* Tenants must not learn which names are taken, so the name is derived from the ID of the subject's newest grant. */
static void add_grant_name(struct command_list *l)
{
    const struct explanation *e = l->e;
    const struct access_case *c = &e->result.facts;
    const char *newest = NULL;
    for (const struct access_grant *g = c->grants; g != NULL && g < c->grants + c->count; g++) {
        if (!g->temporary && strcmp(g->subject_id, e->subject_id) == 0 &&
            (newest == NULL || strcmp(g->id, newest) > 0)) {
            newest = g->id;
        }
    }
    if (newest != NULL && needs_grant_name(e)) {
        buf_addf(&l->text, " --name extra-%s", newest + strlen(newest) - 8);
    }
}

static void suggest_grant_create(struct command_list *l)
{
    const struct explanation *e = l->e;
    const struct scope_terms scope = {
        .protocols = "", .ssh_logins = e->account, .db_roles = "", .kube_groups = ""};
    const struct access_grant g = {.id = "",
                                   .only_supplements = scope_only_supplements(&scope),
                                   .hours = "",
                                   .access_rules = "",
                                   .ssh_logins = e->account,
                                   .db_roles = "",
                                   .kube_groups = "",
                                   .role_terms = ROLE_TERMS_ALL,
                                   .expires_at_ms = ACCESS_NEVER,
                                   .max_session_ms = ACCESS_NEVER};
    enum grant_state state;
    if (try_grant(e, &g, &state) != ACCESS_ALLOW) {
        return;
    }
    add(l, e->kind == SUBJECT_NODE ? "rap grant create --node" : "rap grant create --user",
        e->subject);
    add(l, " --resource", e->resource);
    add_account(l);
    add_grant_name(l);
    put_command(l, "administrator", "create_grant", NULL);
}

static int suggest_team(struct command_list *l)
{
    const struct explanation *e = l->e;
    struct db_stmt *st = explain_select_teams(e);
    int rc;
    while ((rc = db_step(st)) == 1 && (db_col_int(st, "external") != 0 ||
                                       (rc = explain_team_allows(e, db_col_text(st, "id"))) == 0)) {
    }
    if (rc == 1) {
        add(l, "rap team add", db_col_text(st, "name"));
        explain_add_word(&l->text, e->subject);
        put_command(l, "administrator", "join_team", db_col_text(st, "name"));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int suggest(struct command_list *l)
{
    const struct explanation *e = l->e;
    const struct grant_part *closest = e->result.decision.decisive;
    const enum scim_standing standing = scim_user_standing(e->fsm, e->subject_id);
    if (e->result.facts.subject.disabled &&
        (standing == SCIM_NOT_DISABLED || standing == SCIM_AWAITS_ADMINISTRATOR)) {
        add(l, "rap user enable", e->subject);
        put_command(l, "administrator", "enable_user", NULL);
    }
    /* The next SSO login restores the user's teams. A personal grant would outlast a removal from their groups. */
    if (standing != SCIM_NOT_DISABLED) {
        return 0;
    }
    if (closest != NULL && (grant_applies(closest) || closest->state == GRANT_NO_ROOM)) {
        return 0;
    }
    if (closest != NULL && closest->state == GRANT_UNCONFIRMED) {
        suggest_confirmation(l, closest->grant);
        return 0;
    }
    if (closest != NULL && closest->state == GRANT_DEVICE_UNAPPROVED) {
        return suggest_device_approval(l);
    }
    const bool requestable = closest != NULL && closest->state == GRANT_REQUESTABLE;
    if (requestable && e->kind == SUBJECT_USER) {
        return suggest_request(l, closest->grant);
    }
    const int rc = closest == NULL || requestable ? 0 : suggest_grant_set(l, closest->grant);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    suggest_grant_create(l);
    return e->sees_cluster && e->kind == SUBJECT_USER ? suggest_team(l) : 0;
}

int explain_put_commands(const struct explanation *e, struct mp_writer *w)
{
    struct command_list l = {.e = e, .w = w};
    const size_t at = mp_list_begin(w);
    buf_init(&l.text, EXPLAIN_COMMAND_MAX);
    const int rc = suggest(&l);
    buf_fini(&l.text);
    mp_list_end(w, at, l.count);
    return rc;
}
