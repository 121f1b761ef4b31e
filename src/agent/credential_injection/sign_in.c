#include "agent/credential_injection/sign_in.h"

#include "base/rng.h"
#include "wire/protocol.h"

/* SSLRequest: its length, and 80877103. */
static const uint8_t postgres_asks_tls[] = {0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f};

static const struct {
    const char *protocol;
    sign_in_fn begin;
    struct blob asks_tls;
} known[] = {
    {"http", http_begin, {NULL, 0}},
    {"postgres", postgres_begin, {postgres_asks_tls, sizeof postgres_asks_tls}},
    {"postgresql", postgres_begin, {postgres_asks_tls, sizeof postgres_asks_tls}},
    {"vnc", vnc_begin, {NULL, 0}},
};

bool sign_in_begin(struct sign_in *s, struct blob protocol, struct blob secret)
{
    for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
        if (blob_equal(protocol, blob_str(known[i].protocol)) ||
            (known[i].begin == http_begin && protocol_is_page(protocol))) {
            *s = (struct sign_in){
                .secret = secret, .step = known[i].begin, .asks_tls = known[i].asks_tls};
            rng_bytes(s->nonce, sizeof s->nonce);
            buf_init(&s->from_service, SIGN_IN_TALK_MAX);
            buf_init(&s->to_service, DUCT_WINDOW + SIGN_IN_TALK_MAX);
            buf_init(&s->from_client, DUCT_WINDOW + SIGN_IN_TALK_MAX);
            buf_init(&s->to_client, SIGN_IN_TALK_MAX);
            return true;
        }
    }
    return false;
}

void sign_in_end(struct sign_in *s)
{
    buf_wipe(&s->from_service);
    buf_wipe(&s->to_service);
    buf_wipe(&s->from_client);
    buf_wipe(&s->to_client);
    explicit_bzero(&s->stretch, sizeof s->stretch);
    s->step = NULL;
}

void sign_in_work(struct sign_in *s)
{
    s->work(s);
    s->work = NULL;
}

int sign_in_step(struct sign_in *s, struct errmsg *em)
{
    int rc = 0;
    sign_in_fn before = NULL;
    CHECK(s->work == NULL);
    while (rc == 0 && s->step != NULL && s->step != before) {
        before = s->step;
        rc = s->step(s, em);
    }
    if (rc == 0 && (s->to_service.err != 0 || s->to_client.err != 0)) {
        rc = errmsg_set(
            em, -ERR_TOO_LARGE,
            "credential injection failed: too much data was sent during the login to the service");
    }
    return rc;
}

int sign_in_broken(const struct sign_in *s, struct errmsg *em)
{
    return errmsg_set(em, -ERR_SECRET, "%s",
                      s->refusal != NULL ? s->refusal
                                         : "the service stopped responding during the login");
}

int sign_in_next(struct sign_in *s, sign_in_fn step)
{
    s->step = step;
    return 0;
}

void sign_in_drop(struct buf *b, size_t len)
{
    CHECK(len <= b->len);
    b->len -= len;
    if (b->len > 0) {
        memmove(b->data, b->data + len, b->len);
    }
}

const char *sign_in_quote(struct blob text, char out[104])
{
    size_t len = text.len < 100 ? text.len : 100;
    for (size_t i = 0; i < len; i++) {
        uint8_t c = text.data[i];
        out[i] = (char)(c >= ' ' && c < 0x7F && c != '"' && c != '\'' ? c : '?');
    }
    out[len] = '\0';
    return out;
}
