/* Serves the install script, the packages that it lists, and the programs for users' devices with their list. The peers are
 * not authenticated, so a download takes no call slot and never reaches the core loop. A file is read block by block in the
 * thread pool, while its connection is suspended. */
#include "admin/server/http_guard.h"
#include "admin/server/http_impl.h"
#include "base/text.h"
#include "pki/pki.h"
#include "wire/mp.h"

#include <unistd.h>
#include <utlist.h>

#define DOWNLOAD_BLOCK_BYTES (64u << 10) /* A client must take one block per deadline. */

struct download {
    struct http *http;
    struct request *request; /* NULL: it is over, and the pending read frees the download */
    struct share_hold share;
    int fd;
    char name[ADMIN_DOWNLOAD_NAME_MAX];
    struct offered_file file;
    struct pki_hasher *hasher; /* NULL: the file is not checked */
    uint64_t read_bytes;
    uv_fs_t read;
    bool reading, failed;
    size_t filled, sent; /* of the block */
    char block[DOWNLOAD_BLOCK_BYTES];
    struct download *prev, *next;
};

/* --- requests --- */

bool download_is_asked(const struct request *r, const char *method)
{
    const char *packages = METHOD(install, package)->path;
    return (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0) &&
           (strcmp(r->target, METHOD(install, script)->path) == 0 ||
            strcmp(r->target, METHOD(install, clients)->path) == 0 ||
            strncmp(r->target, packages, strcspn(packages, "{")) == 0);
}

/* False: there is no such offer. */
static bool copy_index(struct request *r, enum admin_offer_kind kind)
{
    r->http->config.offers->index(r->http->config.offers_data, kind, &r->out);
    return r->out.len > 0;
}

static int copy_script(struct request *r, const char **ret_why)
{
    if (!copy_index(r, ADMIN_OFFER_PACKAGES)) {
        *ret_why = "this node offers no packages; `rap token create --publish-ssh` explains why";
        return -ERR_NOT_FOUND;
    }
    return 0;
}

static int copy_client_list(struct request *r, const char **ret_why)
{
    if (!copy_index(r, ADMIN_OFFER_CLIENTS)) {
        *ret_why = "this node is not an authority, or has not reached a quorum since it started";
        return -ERR_NO_QUORUM;
    }
    return 0;
}

static int take_download_share(struct request *r, struct download *d, const char **ret_why)
{
    struct http *h = r->http;
    struct share_party party = share_party_of_user("", blob_str("")); /* the local socket */
    if (r->conn->door->remote) {
        struct addr from = r->conn->from;
        http_asker(r->mhd, ingress_or_proxies(r), &from);
        party = share_party_of_address(&from);
    }
    h->download_refusal = (struct errmsg)ERRMSG_INIT;
    const int rc = share_take(&h->download_shares, &party, &d->share, &h->download_refusal);
    if (rc != 0) {
        h->config.offers->report(h->config.offers_data, blob_str(""));
        *ret_why = h->download_refusal.text;
    }
    return rc;
}

static int open_offered_file(struct request *r, struct download *d, const char **ret_why)
{
    const struct http_config *config = &r->http->config;
    struct mp_reader id;
    mp_reader_init(&id, mp_find(buf_blob(&r->api.args), "id"));
    const struct blob name = mp_get_str(&id, API_VALUE_MAX);
    d->fd = config->offers->open(config->offers_data, name, &d->file);
    if (d->fd < 0) {
        *ret_why = d->fd == -ERR_NOT_FOUND
                       ? "this node does not offer that package"
                       : "this authority has not received that client yet; try again later";
        return d->fd;
    }
    text_copy(d->name, sizeof d->name, name);
    d->hasher = d->file.is_client ? pki_hasher_new() : NULL;
    return 0;
}

int download_begin(struct request *r, const char **ret_why)
{
    struct http *h = r->http;
    if (r->api.method == METHOD(install, script)) {
        return copy_script(r, ret_why);
    }
    if (r->api.method == METHOD(install, clients)) {
        return copy_client_list(r, ret_why);
    }
    struct download *d = xcalloc(1, sizeof *d);
    int rc;
    if ((rc = take_download_share(r, d, ret_why)) != 0 ||
        (rc = open_offered_file(r, d, ret_why)) != 0) {
        share_release(&d->share);
        free(d);
        return rc;
    }
    d->http = h;
    d->request = r;
    DL_APPEND(h->downloads, d);
    r->download = d;
    return 0;
}

/* --- streaming --- */

static void download_free(struct download *d)
{
    DL_DELETE(d->http->downloads, d);
    share_release(&d->share);
    (void)close(d->fd);
    pki_hasher_free(d->hasher);
    free(d);
}

/* A browser does not check the hash, so the last block of a damaged file is withheld and the download fails. */
static bool accept_block(struct download *d, size_t len)
{
    uint8_t sha256[PKI_HASH_BYTES];
    if (d->hasher == NULL) {
        return true;
    }
    pki_hasher_add(d->hasher, blob_of(d->block, len));
    d->read_bytes += len;
    if (d->read_bytes < d->file.size_bytes) {
        return true;
    }
    pki_hasher_finish(d->hasher, sha256);
    if (memcmp(sha256, d->file.sha256, sizeof sha256) != 0) {
        d->http->config.offers->report(d->http->config.offers_data, blob_str(d->name));
        return false;
    }
    return true;
}

static void on_block_read(uv_fs_t *read)
{
    struct download *d = container_of(read, struct download, read);
    const ssize_t result = read->result;
    uv_fs_req_cleanup(read);
    d->reading = false;
    if (d->request == NULL) {
        download_free(d);
        return;
    }
    if (d->failed) { /* downloads_cancel has resumed the connection */
        return;
    }
    d->failed = result <= 0 || !accept_block(d, (size_t)result);
    d->filled = d->failed ? 0 : (size_t)result;
    d->sent = 0;
    request_made_progress(d->request);
    MHD_resume_connection(d->request->mhd);
    http_pump_soon(d->http);
}

static ssize_t next_bytes(void *data, uint64_t offset, char *out, size_t size)
{
    struct download *d = data;
    if (d->failed) {
        return MHD_CONTENT_READER_END_WITH_ERROR;
    }
    if (d->sent < d->filled) {
        const size_t len = size < d->filled - d->sent ? size : d->filled - d->sent;
        memcpy(out, d->block + d->sent, len);
        d->sent += len;
        return (ssize_t)len;
    }
    if (!d->reading) {
        const uv_buf_t block = uv_buf_init(d->block, sizeof d->block);
        CHECK(uv_fs_read(&d->http->loop, &d->read, d->fd, &block, 1, (int64_t)offset,
                         on_block_read) == 0);
        d->reading = true;
        MHD_suspend_connection(d->request->mhd);
    }
    return 0;
}

bool download_send(struct request *r)
{
    struct MHD_Response *response = MHD_create_response_from_callback(
        r->download->file.size_bytes, DOWNLOAD_BLOCK_BYTES, next_bytes, r->download, NULL);
    if (response == NULL) {
        return false;
    }
    const bool queued = MHD_add_response_header(response, "Content-Type",
                                                "application/octet-stream") == MHD_YES &&
                        MHD_add_response_header(response, "Cache-Control", "no-store") == MHD_YES &&
                        MHD_add_response_header(response, "Content-Disposition", "attachment") ==
                            MHD_YES &&
                        MHD_queue_response(r->mhd, MHD_HTTP_OK, response) == MHD_YES;
    MHD_destroy_response(response);
    return queued;
}

void download_end(struct request *r)
{
    struct download *d = r->download;
    if (d == NULL) {
        return;
    }
    r->download = NULL;
    d->request = NULL;
    if (!d->reading) {
        download_free(d);
    }
}

void downloads_cancel(struct http *h)
{
    for (struct download *d = h->downloads; d != NULL; d = d->next) {
        if (d->reading && !d->failed && d->request != NULL) {
            MHD_resume_connection(d->request->mhd);
        }
        d->failed = true;
    }
}
