#include "node/oidc/client_secret.h"

#include "base/file.h"
#include "base/log.h"
#include "client/oidc/provider.h"

#include <dirent.h>
#include <errno.h>
#include <unistd.h>

#define FOLDER "idp-secrets"

/* The file is named after the provider's id, so a new provider with the same name does not get the secret. */
char *client_secret_stored_path(const struct node *n, const char *provider_id)
{
    return xasprintf("%s/" FOLDER "/%s", n->member->data_dir, provider_id);
}

static char *stored_path(const struct node *n, struct blob provider)
{
    char id[UUID_TEXT_MAX];
    mp_find_str(provider, "idp_id", id, sizeof id);
    return client_secret_stored_path(n, id);
}

char *client_secret_find(const struct node *n, struct blob provider)
{
    char name[NAME_MAX_BYTES + 1];
    char *path = stored_path(n, provider);
    if (!file_exists(path) && n->options->secrets_dir != NULL) {
        free(path);
        mp_find_str(provider, "idp_name", name, sizeof name);
        path = xasprintf("%s/" IDP_SECRET_PREFIX "%s", n->options->secrets_dir, name);
    }
    if (!file_exists(path)) {
        free(path);
        return NULL;
    }
    return path;
}

void client_secrets_prune(struct node *n)
{
    char *folder = path_join(n->member->data_dir, FOLDER);
    DIR *dir = opendir(folder);
    for (const struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        struct uuid id;
        char *path = path_join(folder, entry->d_name);
        if (uuid_parse(entry->d_name, &id) == 0 && authority_idp_is_deleted(n->authority, &id) &&
            unlink(path) == 0) {
            log_info(LOG_ADMIN, "removed the client secret of a deleted identity provider",
                     "idp=%s", entry->d_name);
        }
        free(path);
    }
    if (dir != NULL) {
        (void)closedir(dir); /* it was only read */
    }
    free(folder);
}

/* An empty secret removes the file. */
static int store_secret(const struct node *n, struct blob provider, struct blob secret,
                        struct errmsg *em)
{
    char *folder = path_join(n->member->data_dir, FOLDER);
    char *path = stored_path(n, provider);
    int rc = file_mkdirs(folder, em);
    if (rc == 0 && secret.len > 0) {
        rc = file_write_atomic(path, secret, 0600, em);
    } else if (rc == 0) {
        rc = unlink(path) == 0 || errno == ENOENT ? file_sync_dir(folder, em)
                                                  : file_errno("remove", path, em);
    }
    free(path);
    free(folder);
    return rc;
}

/* Initialises ret with the provider that the call names. */
static int find_provider(struct node *n, const struct admin_call *c, struct buf *ret,
                         struct errmsg *em)
{
    char name[256];
    struct mp_writer w;
    struct mp_doc d;
    buf_init(ret, PROVIDER_QUESTION_MAX);
    if (n->authority == NULL) {
        return errmsg_set(em, -ERR_NOT_AUTHORITY,
                          "this node is not an authority: run this command on an authority");
    }
    mp_find_str(c->args, "id", name, sizeof name);
    mp_writer_init(&w, ret);
    mp_doc_begin(&w, &d);
    const int rc = authority_idp_find(n->authority, name, &w, &d, em);
    mp_doc_end(&w, &d);
    return rc;
}

int here_idp_secret_set(struct node *n, struct admin_call *c, struct mp_writer *w,
                        struct errmsg *em)
{
    char name[NAME_MAX_BYTES + 1];
    struct buf provider;
    struct mp_doc d;
    const struct blob secret = provider_text(c->args, "secret");
    int rc = find_provider(n, c, &provider, em);
    if (rc == 0 && c->person.len == 0 && authority_local_admin_is_read_only(n->authority)) {
        rc = errmsg_set(
            em, -ERR_DENIED,
            "the local admin socket is read-only; log in as an administrator with `rap login`");
    } else if (rc == 0 && secret.len > IDP_SECRET_MAX) {
        rc = errmsg_set(em, -ERR_TOO_LARGE, "a client secret must be at most %d bytes long",
                        IDP_SECRET_MAX);
    } else if (rc == 0) {
        rc = store_secret(n, buf_blob(&provider), secret, em);
    }
    if (rc == 0) {
        mp_find_str(buf_blob(&provider), "idp_name", name, sizeof name);
        log_info(LOG_ADMIN, "changed the client secret of an identity provider",
                 "idp=%s by=%s stored=%d", name, c->actor_id, secret.len > 0);
        node_report_soon(n); /* health/duties.c reports which secrets exist */
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "node_name", n->member->node_name);
        mp_doc_bool(w, &d, "stored", secret.len > 0);
        mp_doc_end(w, &d);
    }
    buf_fini(&provider);
    return rc;
}

/* The trial is the only way to check a stored secret, because no method returns it. */
int here_idp_trial(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    struct buf provider;
    (void)w;
    int rc = find_provider(n, c, &provider, em);
    if (rc == 0) {
        rc = node_idp_ask(n, c, buf_blob(&provider), em);
    }
    buf_fini(&provider);
    return rc != 0 ? rc : HERE_LATER;
}
