/* The Remote Framebuffer protocol, RFC 6143 section 7.1: versions 3.3, 3.7 and 3.8, and what is said of it before
 * pictures are. Towards the service we are a viewer that knows the password, towards the person's viewer a server that
 * wants none. */
#include "agent/credential_injection/sign_in.h"

#include "pki/password.h"

#define VERSION_BYTES 12
#define TYPE_INVALID 0
#define TYPE_NONE 1
#define TYPE_PASSWORD 2
#define REASON_MAX 4096

/* "RFB xxx.yyy\n": 3, 7 or 8; 0: something else. A version that was never published is treated as 3.3, a later one as
 * 3.8. */
static unsigned read_version(struct blob b)
{
    unsigned n[2] = {0, 0};
    if (memcmp(b.data, "RFB ", 4) != 0 || b.data[7] != '.' || b.data[11] != '\n') {
        return 0;
    }
    for (size_t i = 0; i < 6; i++) {
        uint8_t c = b.data[i < 3 ? 4 + i : 5 + i];
        if (c < '0' || c > '9') {
            return 0;
        }
        n[i / 3] = n[i / 3] * 10 + c - '0';
    }
    return n[0] < 3 ? 0 : n[0] > 3 || n[1] >= 8 ? 8 : n[1] == 7 ? 7 : 3;
}

static uint32_t read_u32(const uint8_t *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

/* --- the person's viewer --- */

static int over(struct sign_in *s)
{
    s->state = SIGN_IN_OVER;
    return sign_in_next(s, NULL);
}

static int client_type(struct sign_in *s, struct errmsg *em)
{
    if (s->from_client.len == 0) {
        return 0;
    }
    if (s->from_client.data[0] != TYPE_NONE) {
        return errmsg_set(
            em, -ERR_MALFORMED,
            "the VNC viewer requested authentication, but the serving node logs in on its behalf");
    }
    sign_in_drop(&s->from_client, 1);
    if (s->version == 8) {
        buf_add(&s->to_client, "\0\0\0\0", 4); /* SecurityResult: OK */
    }
    return over(s);
}

static int client_version(struct sign_in *s, struct errmsg *em)
{
    static const uint8_t types[] = {1, TYPE_NONE};
    static const uint8_t type[] = {0, 0, 0, TYPE_NONE};
    if (s->from_client.len < VERSION_BYTES) {
        return 0;
    }
    s->version = read_version(buf_blob(&s->from_client));
    if (s->version == 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the client is not a VNC viewer");
    }
    sign_in_drop(&s->from_client, VERSION_BYTES);
    if (s->version == 3) {
        buf_add(&s->to_client, type, sizeof type);
        return over(s);
    }
    buf_add(&s->to_client, types, sizeof types);
    return sign_in_next(s, client_type);
}

static int let_in(struct sign_in *s)
{
    s->state = SIGN_IN_CLIENT;
    buf_add_str(&s->to_client, "RFB 003.008\n");
    return sign_in_next(s, client_version);
}

/* --- the service --- */

/* A text with its length before it, behind which the service closes. */
static int service_reason(struct sign_in *s, struct errmsg *em)
{
    char quoted[104];
    const struct buf *b = &s->from_service;
    uint32_t len = b->len < 4 ? 0 : read_u32(b->data);
    if (b->len < 4 || (len <= REASON_MAX && b->len - 4 < len)) {
        return 0;
    }
    return errmsg_set(
        em, -ERR_SECRET, "%s: '%s'", s->refusal,
        sign_in_quote(blob_of(b->data + 4, b->len - 4 < len ? b->len - 4 : len), quoted));
}

static int service_result(struct sign_in *s, struct errmsg *em)
{
    if (s->from_service.len < 4) {
        return 0;
    }
    uint32_t result = read_u32(s->from_service.data);
    sign_in_drop(&s->from_service, 4);
    s->has_sent_password = false;
    if (result == 0) {
        return let_in(s);
    }
    s->refusal = "the VNC server rejected the password";
    s->fault = SIGN_IN_FAULT_CREDENTIAL;
    return s->version == 8 ? sign_in_next(s, service_reason)
                           : errmsg_set(em, -ERR_SECRET, "%s", s->refusal);
}

static int service_challenge(struct sign_in *s, struct errmsg *em)
{
    uint8_t answer[PASSWORD_VNC_BYTES];
    (void)em;
    if (s->from_service.len < sizeof answer) {
        return 0;
    }
    password_vnc(s->secret, s->from_service.data, answer);
    sign_in_drop(&s->from_service, sizeof answer);
    buf_add(&s->to_service, answer, sizeof answer);
    s->has_sent_password = true;
    return sign_in_next(s, service_result);
}

/* The service named one; or we chose it. */
static int go_on_with(struct sign_in *s, uint32_t type, struct errmsg *em)
{
    if (type == TYPE_INVALID) {
        s->refusal = "the VNC server refused the connection";
        return sign_in_next(s, service_reason);
    }
    if (type == TYPE_PASSWORD) {
        return sign_in_next(s, service_challenge);
    }
    if (type != TYPE_NONE) {
        return errmsg_set(
            em, -ERR_SECRET,
            "the VNC server does not support password authentication (security type 2)");
    }
    return s->version == 8 ? sign_in_next(s, service_result) : let_in(s);
}

static int service_type(struct sign_in *s, struct errmsg *em)
{
    if (s->from_service.len < 4) {
        return 0;
    }
    uint32_t type = read_u32(s->from_service.data);
    sign_in_drop(&s->from_service, 4);
    return go_on_with(s, type, em);
}

static int service_types(struct sign_in *s, struct errmsg *em)
{
    const struct buf *b = &s->from_service;
    uint8_t chosen = UINT8_MAX;
    if (b->len == 0 || b->len < 1 + (size_t)b->data[0]) {
        return 0;
    }
    size_t count = b->data[0];
    for (size_t i = 1; i <= count; i++) {
        if (b->data[i] == TYPE_PASSWORD || (b->data[i] == TYPE_NONE && chosen == UINT8_MAX)) {
            chosen = b->data[i];
        }
    }
    sign_in_drop(&s->from_service, 1 + count);
    if (count == 0) {
        chosen = TYPE_INVALID;
    } else if (chosen != UINT8_MAX) {
        buf_add(&s->to_service, &chosen, 1);
    }
    return go_on_with(s, chosen, em);
}

static int service_version(struct sign_in *s, struct errmsg *em)
{
    char answer[VERSION_BYTES + 1];
    if (s->from_service.len < VERSION_BYTES) {
        return 0;
    }
    s->version = read_version(buf_blob(&s->from_service));
    if (s->version == 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the service is not a VNC server");
    }
    sign_in_drop(&s->from_service, VERSION_BYTES);
    (void)snprintf(answer, sizeof answer, "RFB 003.00%u\n", s->version);
    buf_add_str(&s->to_service, answer);
    return sign_in_next(s, s->version == 3 ? service_type : service_types);
}

int vnc_begin(struct sign_in *s, struct errmsg *em)
{
    (void)em;
    return sign_in_next(s, service_version);
}
