#include "admin/cli/access/granted_completion.h"

#include "admin/cli/access/cli_contexts.h"
#include "base/text.h"
#include "client/login/resource_list.h"
#include "wire/messages/ssh_login.h"

struct completion {
    FILE *out;
    enum protocol_kind kind;
    char account[SSH_LOGIN_MAX_BYTES + 1]; /* or its beginning */
    const char *host;                      /* the text after @; NULL: the word has no @ */
    bool any_host;                         /* also those on which the account is not granted */
    size_t printed;
};

/* The shells expand the words, and would remove a backslash. */
static bool is_completable_account(struct blob account)
{
    return ssh_login_is_valid(account) && account.data[0] != '+' && !text_contains(account, "\\");
}

static void complete_accounts(const struct completion *x, const char *accounts, const char *name)
{
    const size_t len = strlen(x->account);
    for (struct blob rest = blob_str(accounts), one; account_list_next(&rest, &one);) {
        if (is_completable_account(one) && one.len >= len &&
            memcmp(one.data, x->account, len) == 0) {
            fprintf(x->out, "%.*s@%s\n", (int)one.len, (const char *)one.data, name);
        }
    }
}

static void complete_resource(struct completion *x, const struct listed_resource *r,
                              const char *name)
{
    const struct blob account = blob_str(x->account);
    if (x->host == NULL) {
        fprintf(x->out, "%s\n", name);
        if (account.len > 0) {
            complete_accounts(x, r->accounts, name);
            complete_accounts(x, r->requestable, name);
        }
    } else if (is_completable_account(account) && strncmp(name, x->host, strlen(x->host)) == 0 &&
               (x->any_host || account_list_has(blob_str(r->accounts), account) ||
                account_list_has(blob_str(r->requestable), account))) {
        fprintf(x->out, "%s@%s\n", x->account, name);
        x->printed++;
    }
}

/* context NULL: the names stay bare. */
static void complete_list(struct completion *x, struct resource_list *list, const char *context)
{
    struct listed_resource resource;
    char name[2 * NAME_MAX_BYTES + 2];
    while (resource_list_next(list, &resource)) {
        if (x->kind == PROTOCOL_OTHER || protocol_kind_of(resource.protocol) == x->kind) {
            (void)snprintf(name, sizeof name, "%s%s%s", resource.name, context == NULL ? "" : ".",
                           context == NULL ? "" : context);
            complete_resource(x, &resource, name);
        }
    }
}

static void complete_all_lists(const struct cli *c, struct completion *x, struct blob whoami)
{
    struct context_names all;
    struct resource_list list;
    resource_list_view(whoami, &list);
    complete_list(x, &list, NULL);
    context_names(&all);
    if (all.count == 1 && strcmp(all.of[0], use_context_name(c)) == 0) {
        return;
    }
    for (size_t i = 0; i < all.count; i++) {
        (void)resource_list_read(all.of[i], &list); /* a missing list is empty */
        complete_list(x, &list, all.of[i]);
        resource_list_fini(&list);
    }
}

void complete_granted(struct cli *c, enum protocol_kind kind, const char *current,
                      uint32_t timeout_ms)
{
    struct completion x = {.out = c->out, .kind = kind};
    struct use u;
    struct blob doc = blob_of(NULL, 0);
    if (kind == PROTOCOL_SSH) {
        const char *at = strrchr(current, '@');
        text_copy(x.account, sizeof x.account,
                  blob_of(current, at == NULL ? strlen(current) : (size_t)(at - current)));
        x.host = at == NULL ? NULL : at + 1;
    }
    c->timeout_given = true;
    c->timeout_ms = timeout_ms;
    AUTO_BUF(raw, RPC_FRAME_MAX);
    if (use_hello(c, &u) != CLI_OK || use_whoami(c, &u, &raw, &doc) != CLI_OK) {
        doc = blob_of(NULL, 0);
    }
    complete_all_lists(c, &x, doc);
    if (x.host != NULL && x.printed == 0) { /* The user may have a personal key for the account. */
        x.any_host = true;
        complete_all_lists(c, &x, doc);
    }
    use_fini(&u);
}
