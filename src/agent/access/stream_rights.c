/* The groups or the role with which a Kubernetes or database connection acts, and how it must be recorded. The choice is made once
 * for each connection, which closes when the lease no longer allows that choice. */
#include "agent/access/egress_impl.h"

#include "base/clock.h"

static struct lease_use use_of(const struct stream *st, enum protocol_family family,
                               struct blob account, int64_t connected_at_ms)
{
    return (struct lease_use){.opened_at_ms = st->session->opened_at_ms,
                              .connected_at_ms = connected_at_ms,
                              .account = account,
                              .without_accounts = account.len == 0 && family != FAMILY_KUBERNETES};
}

/* Raises use->record as far as necessary. Returns false if no grant applies with any recording. */
static bool find_record(struct mp_list grants, struct lease_use *use, int64_t now_ms)
{
    while (lease_grants_cover(grants, use, now_ms, now_ms) != COVER_APPLIES) {
        if (use->record == RECORD_MUST) {
            return false;
        }
        use->record++;
    }
    return true;
}

/* The accounts of all grants that apply, separated by commas. The caller frees the result. */
static char *list_accounts(const struct stream *st, struct mp_list grants, int64_t now_ms)
{
    const struct lease_use use = {.opened_at_ms = st->session->opened_at_ms,
                                  .connected_at_ms = now_ms,
                                  .record = RECORD_MUST};
    char *list = xcalloc(grants.raw.len + 1, 1);
    lease_grants_add_accounts(grants, &use, now_ms, list, grants.raw.len);
    return list;
}

int stream_choose_groups(struct stream *st, const struct config_lease *l, struct errmsg *em)
{
    const int64_t now_ms = clock_wall_ms();
    struct lease_use use = use_of(st, FAMILY_KUBERNETES, blob_str(""), now_ms);
    if (egress_is_unconfirmed(l, use.opened_at_ms, blob_str(""), now_ms, em)) {
        return -ERR_DENIED;
    }
    if (!find_record(l->grants, &use, now_ms)) {
        return errmsg_set(em, -ERR_NO_GRANT,
                          "none of your grants for this resource applies now: run `rap ls` to see "
                          "their schedules and limits");
    }
    st->rights.accounts = list_accounts(st, l->grants, now_ms);
    for (struct blob rest = blob_str(st->rights.accounts);
         account_list_next(&rest, &use.account);) {
        CHECK(find_record(l->grants, &use, now_ms));
    }
    st->rights.record = use.record;
    return 0;
}

static bool may_use_role(struct stream *st, const struct config_lease *l, struct blob role,
                         int64_t now_ms)
{
    struct lease_use use = use_of(st, lease_family(l), role, now_ms);
    if (lease_lists_grants(l) ? !find_record(l->grants, &use, now_ms) : role.len > 0) {
        return false;
    }
    st->rights.accounts = xasprintf("%.*s", (int)role.len, (const char *)role.data);
    st->rights.record = use.record;
    return true;
}

int stream_choose_role(struct stream *st, const struct config_lease *l, struct blob wanted,
                       struct errmsg *em)
{
    const int64_t now_ms = clock_wall_ms();
    if (egress_is_unconfirmed(l, st->session->opened_at_ms, wanted, now_ms, em)) {
        return -ERR_DENIED;
    }
    if ((wanted.len > 0 && may_use_role(st, l, wanted, now_ms)) ||
        may_use_role(st, l, blob_str(""), now_ms)) {
        return 0;
    }
    char *roles = list_accounts(st, l->grants, now_ms);
    const int rc = errmsg_set(em, -ERR_NO_GRANT,
                              "your grants do not allow this database user name; the roles that "
                              "you can use now are: %s",
                              roles[0] == '\0' ? "none" : roles);
    free(roles);
    return rc;
}

enum lease_cover stream_rights_cover(const struct stream *st, const struct lease_line *l,
                                     int64_t now_ms)
{
    /* A database connection that an earlier process has handed over has the default role. */
    struct blob rest = blob_str(st->rights.accounts == NULL ? "" : st->rights.accounts);
    struct blob account = blob_str("");
    if (st->rights.accounts == NULL &&
        (st->dial != NULL || st->signing != NULL || st->observer != NULL)) {
        return COVER_APPLIES; /* before the login, or a cancel request */
    }
    if (!l->lists_grants) {
        return rest.len == 0 ? COVER_APPLIES : COVER_NO_GRANT;
    }
    enum lease_cover cover;
    (void)account_list_next(&rest, &account);
    do {
        struct lease_use use = use_of(st, l->family, account, st->connected_at_ms);
        use.record = st->rights.record;
        cover = lease_grants_cover(l->grants, &use, st->session->a->rechecked_at_ms, now_ms);
    } while (cover == COVER_APPLIES && account_list_next(&rest, &account));
    return cover;
}

static bool needs_role(const struct session *s, const struct config_lease *l)
{
    struct lease_use use = {.opened_at_ms = s->opened_at_ms,
                            .connected_at_ms = clock_wall_ms(),
                            .without_accounts = true};
    return lease_family(l) != FAMILY_KUBERNETES && lease_lists_grants(l) &&
           !find_record(l->grants, &use, use.connected_at_ms);
}

struct buf session_describe_login(const struct session *s, const struct config_lease *l)
{
    const struct lease_use use = {
        .opened_at_ms = s->opened_at_ms, .connected_at_ms = clock_wall_ms(), .record = RECORD_MUST};
    char roles[SSH_LOGINS_MAX_BYTES + 1];
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, 2 * sizeof roles);
    if (lease_family(l) != FAMILY_OTHER) {
        lease_grants_accounts(l->grants, &use, use.connected_at_ms, roles);
        mp_writer_init(&w, &doc);
        mp_doc_begin(&w, &d);
        mp_doc_bool(&w, &d, "injects_credential", true);
        mp_doc_str(&w, &d, "roles", roles);
        mp_doc_bool(&w, &d, "needs_role", needs_role(s, l));
        mp_doc_end(&w, &d);
    }
    return doc;
}
