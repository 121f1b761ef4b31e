/* Ends a database client's TLS in this process, so that the connection survives a restart of any node. */
#include "client/tunnel/tunnel_impl.h"

#include "base/text.h"
#include "client/tls/database_tls.h"
#include "wire/service_names.h"

#define HANDSHAKE_MS 10000
#define NAMES_MAX 4

struct talk_tls {
    struct database_tls tls;
    struct talk *talk;
    uv_timer_t deadline;
    char resource[RESOURCE_TEXT_MAX + 1]; /* NAME or ORG/NAME */
};

/* A service name is NAME[.ORGANIZATION][.CONTEXT].rap. */
static struct tls_identity *make_identity(const char *resource, const char *context)
{
    const char *slash = strchr(resource, '/');
    const bool has_context = context != NULL && context[0] != '\0';
    char *names[NAMES_MAX + 1] = {NULL};
    size_t count = 0;
    for (int qualified = 0; qualified <= has_context; qualified++) {
        char *suffix = xasprintf("%s%s." NAMES_DOMAIN, qualified ? "." : "",
                                 qualified ? context : "");
        names[count++] = xasprintf("%s%s", slash == NULL ? resource : slash + 1, suffix);
        if (slash != NULL) {
            names[count++] = xasprintf("%s.%.*s%s", slash + 1, (int)(slash - resource), resource,
                                       suffix);
        }
        free(suffix);
    }
    struct tls_identity *identity = tls_identity_new((const char *const *)names);
    while (count > 0) {
        free(names[--count]);
    }
    return identity;
}

static void on_handshake_deadline(uv_timer_t *timer)
{
    struct talk_tls *s = timer->data;
    if (s->tls.server != NULL && tls_server_state(s->tls.server) == TLS_HANDSHAKE) {
        duct_end(&s->talk->duct, -ERR_TIMEOUT,
                 "the client did not complete the TLS handshake within 10 seconds");
    }
}

static const struct tls_identity *on_handshake(struct database_tls *tls)
{
    struct talk_tls *s = container_of(tls, struct talk_tls, tls);
    struct tunnel *t = s->talk->t;
    if (t->tls_identity == NULL) {
        t->tls_identity = make_identity(s->resource, t->cfg.context);
    }
    CHECK(uv_timer_start(&s->deadline, on_handshake_deadline, HANDSHAKE_MS, 0) == 0);
    return t->tls_identity;
}

enum protocol_family tunnel_tls_family(const struct tunnel *t, const struct access_answer *answer)
{
    const enum protocol_family family = protocol_family(answer->injected_protocol);
    const bool is_database = family == FAMILY_POSTGRES || family == FAMILY_MYSQL;
    return t->cfg.offers_tls && is_database ? family : FAMILY_OTHER;
}

/* The stream's own answer decides, because it can arrive before the session's. */
void talk_offer_tls(struct talk *k, const struct access_answer *answer)
{
    const enum protocol_family family = tunnel_tls_family(k->t, answer);
    if (family == FAMILY_OTHER) {
        return;
    }
    struct talk_tls *s = xcalloc(1, sizeof *s);
    database_tls_init(&s->tls, family, on_handshake);
    text_copy(s->resource, sizeof s->resource,
              answer->resource.len > 0 ? answer->resource : blob_str(k->t->resource));
    CHECK(uv_timer_init(k->t->cfg.loop, &s->deadline) == 0);
    s->deadline.data = s;
    s->talk = k;
    k->tls = s;
    k->duct.filter = &s->tls.filter;
}

static void free_talk_tls(uv_handle_t *timer)
{
    free(timer->data);
}

void talk_end_tls(struct talk *k)
{
    if (k->tls != NULL) {
        database_tls_fini(&k->tls->tls);
        uv_close((uv_handle_t *)&k->tls->deadline, free_talk_tls);
        k->tls = NULL;
        k->duct.filter = NULL;
    }
}
