/* Replaces client/tunnel/tunnel.h. The verdict decides leases and streams. The resource "secure" uses HTTPS. */
#include "fuzz/web_proxy/applications.h"

#include "admin/server/web_proxy/app_headers.h"
#include "client/tunnel/tunnel.h"

#include <unistd.h>
#include <utlist.h>

struct tunnel {
    struct tunnel_config config;
    struct buf settings;
    bool leased;
    struct tunnel *next;
};

struct app_stream {
    struct tunnel *tunnel; /* NULL: it was closed */
    struct tunnel_stream owner;
    unsigned peer; /* 0: not open yet */
    struct app_stream *next;
};

static struct tunnel *tunnels;
static struct app_stream *streams;

WRAPPED(tunnel_open);
struct tunnel *__wrap_tunnel_open(const struct tunnel_config *config)
{
    const bool is_secure = strcmp(config->resource, "secure") == 0;
    const struct web_settings settings = {.target = blob_str("app.internal:8080"),
                                          .protocol = blob_str(is_secure ? "https" : "http"),
                                          .sso_callbacks = blob_str("/saml/acs")};
    struct tunnel *t = xcalloc(1, sizeof *t);
    *t = (struct tunnel){.config = *config, .settings.max = WEB_SETTINGS_MAX};
    msg_encode(&web_settings_desc, &settings, &t->settings);
    LL_APPEND(tunnels, t);
    fuzz_observe("lease for %s", config->resource);
    return t;
}

WRAPPED(tunnel_web_settings);
struct blob __wrap_tunnel_web_settings(const struct tunnel *t)
{
    return buf_blob(&t->settings);
}

WRAPPED(tunnel_organization);
const char *__wrap_tunnel_organization(const struct tunnel *t)
{
    (void)t;
    return "acme";
}

WRAPPED(tunnel_needs_confirmation);
bool __wrap_tunnel_needs_confirmation(const struct tunnel *t)
{
    return strcmp(t->config.resource, "secure") != 0;
}

WRAPPED(tunnel_may_reuse_streams);
bool __wrap_tunnel_may_reuse_streams(const struct tunnel *t)
{
    return strcmp(t->config.resource, "secure") != 0;
}

WRAPPED(tunnel_add);
void __wrap_tunnel_add(struct tunnel *t, const struct tunnel_stream *owner)
{
    struct app_stream *s = xcalloc(1, sizeof *s);
    CHECK(t->leased);
    *s = (struct app_stream){.tunnel = t, .owner = *owner};
    LL_APPEND(streams, s);
}

WRAPPED(tunnel_close);
void __wrap_tunnel_close(struct tunnel *t)
{
    for (struct app_stream *s = streams; s != NULL; s = s->next) {
        if (s->tunnel == t) {
            s->tunnel = NULL;
        }
    }
    LL_DELETE(tunnels, t);
    buf_fini(&t->settings);
    free(t);
}

static void check_no_session_cookie(const struct http1_head *request)
{
    struct blob fields = request->fields, line = blob_of(NULL, 0), cookie;
    while (app_next_cookie(&fields, &line, &cookie)) {
        CHECK(!app_cookie_is_named(cookie, WEB_PAGE_COOKIE));
        CHECK(!app_cookie_is_named(cookie, WEB_CALLBACK_COOKIE));
    }
}

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

static void open_stream(struct app_stream *s)
{
    struct blob first = blob_of(NULL, 0);
    int fd;
    s->owner.opened(s->owner.data, &s->owner, &first);
    CHECK(uv_fileno((uv_handle_t *)s->owner.in, &fd) == 0);
    s->peer = peer_open_server(dup(fd), check_no_session_cookie);
    uv_close((uv_handle_t *)s->owner.in, free_handle);
}

static void end_stream(struct app_stream *s, int rc)
{
    if (s->peer != 0) {
        peer_close(s->peer);
    }
    LL_DELETE(streams, s);
    s->owner.ended(s->owner.data, rc, "");
    free(s);
}

static bool move_stream(struct app_stream *s, enum verdict verdict)
{
    if (s->tunnel == NULL) {
        end_stream(s, -ERR_CANCELED);
    } else if (s->peer != 0 && !peer_is_open(s->peer)) {
        end_stream(s, 0);
    } else if (s->peer != 0 || verdict == HOLD) {
        return false;
    } else if (verdict == ACCEPT) {
        open_stream(s);
    } else {
        end_stream(s, verdict == DENY ? -ERR_NO_GRANT : -ERR_UNREACHABLE);
    }
    return true;
}

static void decide_lease(struct tunnel *t, enum verdict verdict)
{
    t->leased = verdict == ACCEPT;
    if (t->leased) {
        t->config.opened(t->config.data, 0, "", NULL);
    } else {
        t->config.ended(t->config.data, -ERR_DENIED, "no grant", NULL);
    }
}

/* A callback may change both lists, so each call delivers one event. */
bool applications_move(enum verdict verdict)
{
    for (struct app_stream *s = streams; s != NULL; s = s->next) {
        if (move_stream(s, verdict)) {
            return true;
        }
    }
    for (struct tunnel *t = tunnels; t != NULL && verdict != HOLD; t = t->next) {
        if (!t->leased) {
            decide_lease(t, verdict);
            return true;
        }
    }
    return false;
}

void applications_end_leases(void)
{
    while (tunnels != NULL) {
        tunnels->config.ended(tunnels->config.data, -ERR_LEASE_ENDED, "", NULL);
    }
}
