/* Who came in at another node, which has the role web-ingress: their connections go on here, each as a file that is added to a
 * door. That node was let in by its role, so its own headers are believed; it takes theirs out of what others send. */
#include "admin/server/web_proxy/gate.h"
#include "admin/server/http_guard.h"
#include "admin/server/http_impl.h"
#include "base/log.h"
#include "fabric/https/https.h"
#include "wire/messages/access_msg.h"

#include <unistd.h>
#include <utlist.h>

#define ARRIVING_MAX 1024

struct guest_at_door {
    struct admin_guest is;
    struct guest_at_door *prev, *next;
};

static void forget_arriving(struct http *h, struct guest_at_door *at)
{
    DL_DELETE(h->arriving, at);
    h->arriving_count--;
    free(at);
}

/* The TLS listener and libmicrohttpd carry only the client's address and port, so those identify the connection later. A
 * failed handshake leaves its entry until newer ones push it out. */
static void note_arriving(struct http *h, const struct admin_guest *g)
{
    struct guest_at_door *at = xcalloc(1, sizeof *at);
    at->is = *g;
    if (h->arriving_count == ARRIVING_MAX) {
        forget_arriving(h, h->arriving);
    }
    DL_APPEND(h->arriving, at);
    h->arriving_count++;
}

void ingress_pass_console_url(const struct request *r, const struct addr *from)
{
    struct admin_guest g = {.from = *from};
    if (r->conn->console_url != NULL) {
        (void)snprintf(g.console, sizeof g.console, "%s", r->conn->console_url);
        note_arriving(r->http, &g);
    }
}

char *ingress_claim_console_url(struct http *h, const struct addr *from)
{
    for (struct guest_at_door *at = h->arriving; at != NULL; at = at->next) {
        if (addr_equal(&at->is.from, from)) {
            char *url = xstrdup(at->is.console);
            forget_arriving(h, at);
            return url;
        }
    }
    return NULL;
}

static void on_unsealed(void *data, int fd, const struct addr *from)
{
    struct http *h = data;
    http_add(h, &h->doors[2], fd, from);
}

static int open_sealed(struct http *h, struct errmsg *em)
{
    const struct https_config config = {
        .loop = &h->loop, .identity = h->config.identity, .data = h, .accepted = on_unsealed};
    if (h->sealed == NULL) {
        h->sealed = https_open(&config);
    }
    return http_open_remote(h, &h->doors[2], em);
}

static int serve(struct http *h, const struct admin_guest *g, struct errmsg *em)
{
    int rc;
    switch ((enum web_kind)g->kind) {
        case WEB_API:
            rc = http_open_remote(h, &h->doors[3], em);
            if (rc == 0) {
                note_arriving(h, g);
                http_add(h, &h->doors[3], g->fd, &g->from);
            }
            return rc;
        case WEB_PAGE:
            h->gate = h->gate != NULL ? h->gate : gate_new(&h->loop, &h->config);
            gate_take(h->gate, g);
            return 0;
        case WEB_SEALED:
            rc = open_sealed(h, em);
            if (rc == 0) {
                note_arriving(h, g);
                https_take(h->sealed, g->fd, &g->from);
            }
            return rc;
    }
    return errmsg_set(em, -ERR_UNSUPPORTED,
                      "unsupported connection type from a web ingress node, which runs a newer "
                      "version: upgrade this authority"); /* of a newer ingress */
}

void http_take(struct http *h, const struct admin_guest *g)
{
    struct errmsg em = ERRMSG_INIT;
    if (h->stopping || serve(h, g, &em) != 0) {
        if (em.text[0] != '\0') {
            log_warn(LOG_ADMIN, "cannot serve connection from web ingress", "why=\"%s\"", em.text);
        }
        (void)close(g->fd);
    }
}

void http_read_shares(const struct http *h, struct share_status *ret_proxy,
                      struct share_status *ret_downloads, struct share_status *ret_fallback)
{
    *ret_proxy = *ret_fallback = (struct share_status){.used = 0};
    if (h->gate != NULL) {
        gate_read_shares(h->gate, ret_proxy);
    }
    if (h->carry != NULL) {
        carry_read_shares(h->carry, ret_fallback);
    }
    share_table_status(&h->download_shares, ret_downloads);
}

void ingress_close(struct http *h)
{
    while (h->arriving != NULL) {
        forget_arriving(h, h->arriving);
    }
    https_close(h->sealed);
    gate_close(h->gate);
    h->sealed = NULL;
    h->gate = NULL;
}

const struct proxies *ingress_or_proxies(const struct request *r)
{
    static const struct proxies everybody = {.count = 1}; /* ::/0 */
    if (r->conn->door->tunnel) {
        return NULL; /* No proxy can have written a header inside the tunnel. */
    }
    return r->conn->door->ingress ? &everybody : r->http->config.proxies;
}

void ingress_pages(const struct request *r, char *ret, size_t size)
{
    const char *said = r->conn->door->ingress
                           ? MHD_lookup_connection_value(r->mhd, MHD_HEADER_KIND, WEB_PAGES_HEADER)
                           : NULL;
    (void)snprintf(ret, size, "%s", said == NULL ? "" : said);
}
