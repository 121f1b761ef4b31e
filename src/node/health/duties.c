/* An authority reports the duties for which it has the settings and files, so that the leader can tell where the authorities differ
 * (wire/messages/authority_facts.h). Each heartbeat starts a look at the files. That look runs in the thread pool, because a folder
 * of secrets may be on another host, and a changed result causes another heartbeat. */
#include "authority/duties.h"

#include "agent/secret/secret.h"
#include "base/text.h"
#include "fabric/https/https.h"
#include "node/api.h"
#include "node/oidc/client_secret.h"
#include "wire/credential.h"
#include "wire/messages/authority_facts.h"

#include <unistd.h>

#define DUTY_PATHS_MAX 8

struct duty_files {
    char *duty; /* as in the fact */
    char *paths[DUTY_PATHS_MAX];
    size_t paths_count;
    size_t needed; /* the number of readable files that is enough */
};

struct duties {
    struct node *node;
    char reported[AUTHORITY_DUTIES_MAX_BYTES + 1];
    uv_work_t work;
    bool looking, look_again, closing;
    /* The thread pool owns these while `looking` is set. */
    struct duty_files *wanted;
    size_t wanted_count;
    struct buf found;
};

/* --- what to look for --- */

static struct duty_files *want_duty(struct duties *d, const char *prefix, const char *name)
{
    d->wanted = xrealloc(d->wanted, (d->wanted_count + 1) * sizeof *d->wanted);
    d->wanted[d->wanted_count] = (struct duty_files){.duty = xasprintf("%s%s;", prefix, name)};
    return &d->wanted[d->wanted_count++];
}

static void want_secret_file(const struct duties *d, struct duty_files *files, const char *prefix,
                             struct blob name)
{
    const char *dir = d->node->options->secrets_dir;
    if (dir != NULL) {
        files->paths[files->paths_count++] = xasprintf("%s/%s%.*s", dir, prefix, (int)name.len,
                                                       (const char *)name.data);
    }
}

static void want_provider(void *data, const char *id, const char *name)
{
    struct duties *d = data;
    struct duty_files *files = want_duty(d, DUTY_SSO, name);
    files->paths[files->paths_count++] = client_secret_stored_path(d->node, id);
    want_secret_file(d, files, IDP_SECRET_PREFIX, blob_str(name));
    files->needed = 1;
}

static void want_feed(void *data, const char *name, const char *credential, const char *token)
{
    const char *const refs[] = {credential, token};
    struct duty_files *files = want_duty(data, DUTY_FEED, name);
    for (size_t i = 0; i < ARRAY_SIZE(refs); i++) {
        struct blob file;
        if (credential_kind(blob_str(refs[i]), &file) == CREDENTIAL_FILE) {
            want_secret_file(data, files, "", file);
            files->needed++;
        }
    }
}

static void want_mirror(void *data, const char *const *paths)
{
    struct duty_files *files = want_duty(data, DUTY_MIRROR, "");
    for (; *paths != NULL && files->paths_count < DUTY_PATHS_MAX; paths++) {
        files->paths[files->paths_count++] = xstrdup(*paths);
    }
    files->needed = files->paths_count;
}

static void forget_wanted(struct duties *d)
{
    for (size_t i = 0; i < d->wanted_count; i++) {
        for (size_t k = 0; k < d->wanted[i].paths_count; k++) {
            free(d->wanted[i].paths[k]);
        }
        free(d->wanted[i].duty);
    }
    free(d->wanted);
    d->wanted = NULL;
    d->wanted_count = 0;
}

/* --- looking --- */

static void find_duty_files(uv_work_t *work)
{
    struct duties *d = work->data;
    for (size_t i = 0; i < d->wanted_count; i++) {
        const struct duty_files *files = &d->wanted[i];
        size_t readable = 0;
        for (size_t k = 0; k < files->paths_count; k++) {
            readable += access(files->paths[k], R_OK) == 0;
        }
        if (readable >= files->needed) {
            buf_add_str(&d->found, files->duty);
        }
    }
}

static void duties_free(struct duties *d)
{
    buf_fini(&d->found);
    free(d);
}

static void start_looking(struct duties *d);

static void on_duty_files_found(uv_work_t *work, int status)
{
    struct duties *d = work->data;
    (void)status; /* the work is never cancelled */
    forget_wanted(d);
    d->looking = false;
    if (d->closing) {
        duties_free(d);
        return;
    }
    if (strcmp(d->reported, buf_cstr(&d->found)) != 0) {
        text_copy(d->reported, sizeof d->reported, buf_blob(&d->found));
        node_report_soon(d->node);
    } else if (d->look_again) {
        start_looking(d);
    }
}

static void start_looking(struct duties *d)
{
    const struct duty_visitor visitor = {
        .data = d, .provider = want_provider, .feed = want_feed, .mirror = want_mirror};
    d->look_again = d->looking;
    if (d->looking || d->node->authority == NULL) {
        return;
    }
    authority_visit_duties(d->node->authority, &visitor);
    buf_clear(&d->found);
    if (d->wanted_count == 0) {
        d->reported[0] = '\0';
        return;
    }
    d->looking = true;
    CHECK(uv_queue_work(&d->node->loop, &d->work, find_duty_files, on_duty_files_found) == 0);
}

/* --- the part --- */

static void report_certificate_address(struct node *n, struct heartbeat *hb)
{
    const struct cli_run *o = n->options;
    char name[256];
    const char *port = o->api == NULL ? NULL : strrchr(o->api, ':');
    if (port != NULL && o->api_url == NULL && n->api_identity != NULL && o->api_cert != NULL &&
        https_identity_name(n->api_identity, name, sizeof name) &&
        text_is_host(name, strlen(name))) {
        node_add_fact(n, hb, CERTIFICATE_ADDRESS_FACT, "%s%s", name, port);
    }
}

static void report_duties(struct node *n, struct heartbeat *hb, struct buf *links,
                          struct buf *routes)
{
    const struct cli_run *o = n->options;
    (void)links;
    (void)routes;
    if (n->authority == NULL || n->duties == NULL) {
        return;
    }
    start_looking(n->duties);
    AUTO_BUF(all, AUTHORITY_DUTIES_MAX_BYTES);
    buf_addf(&all, "%s%s%s%s", o->alert_mail != NULL ? DUTY_ALERT "mail;" : "",
             o->alert_webhook != NULL ? DUTY_ALERT "webhook;" : "",
             o->alert_program != NULL ? DUTY_ALERT "program;" : "", n->duties->reported);
    if (all.len > 0) {
        node_add_fact(n, hb, AUTHORITY_DUTIES_FACT, "%s", buf_cstr(&all));
    }
    report_certificate_address(n, hb);
}

static int open_duties(struct node *n, struct errmsg *em)
{
    (void)em;
    n->duties = xcalloc(1, sizeof *n->duties);
    n->duties->node = n;
    n->duties->work.data = n->duties;
    buf_init(&n->duties->found, AUTHORITY_DUTIES_MAX_BYTES);
    return 0;
}

static void close_duties(struct node *n)
{
    n->duties->closing = true;
    if (!n->duties->looking) {
        duties_free(n->duties);
    }
    n->duties = NULL;
}

const struct part duties_part = {
    .open = open_duties, .report = report_duties, .close = close_duties};
