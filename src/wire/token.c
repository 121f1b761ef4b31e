#include "wire/token.h"

#include "base/text.h"
#include "base/text_file.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#define FIXED_BYTES (16 + 32 + 32)
#define HTTPS_ITEM ",https://"
/* Existing tokens have this name, and `rap join` of 0.4.0 looks for it. */
#define GATE_ITEM ",gate-needs-rap-0.4="
#define RAW_MAX (FIXED_BYTES + TOKEN_TAIL_MAX)

/* In the text of a token, these bytes read "-oidc-public-token--". The Helm chart looks for that. */
static const uint8_t public_marker[TOKEN_SECRET_BYTES - sizeof(struct uuid)] = {
    0xfa, 0x88, 0x9d, 0x73, 0xea, 0x6e, 0x6e, 0x58, 0x9c, 0xfa, 0xda, 0x24, 0x7a, 0x7f, 0xbe, 0x00};

void token_public_secret(const struct uuid *id, uint8_t ret[TOKEN_SECRET_BYTES])
{
    memcpy(ret, public_marker, sizeof public_marker);
    memcpy(ret + sizeof public_marker, id->b, sizeof id->b);
}

bool token_secret_is_public(const uint8_t secret[TOKEN_SECRET_BYTES])
{
    return memcmp(secret, public_marker, sizeof public_marker) == 0;
}

void set_pin_format(const struct set_pin *p, char out[SET_PIN_TEXT_MAX])
{
    char hex[65];
    hex_encode(p->hash, sizeof p->hash, hex);
    (void)snprintf(out, SET_PIN_TEXT_MAX, "%" PRIu64 ".%" PRIu64 ".%s", p->epoch, p->seq, hex);
}

static bool read_number(const char **at, uint64_t *ret)
{
    char *end;
    if (!isdigit((unsigned char)**at)) {
        return false;
    }
    *ret = strtoull(*at, &end, 10); /* too large: UINT64_MAX, above the limit below */
    if (*end != '.') {
        return false;
    }
    *at = end + 1;
    return *ret > 0 && *ret <= INT64_MAX;
}

int set_pin_parse(const char *text, struct set_pin *ret)
{
    struct set_pin p;
    if (!read_number(&text, &p.epoch) || !read_number(&text, &p.seq) || strlen(text) != 64 ||
        hex_decode(text, p.hash, sizeof p.hash) != 0) {
        return -ERR_MALFORMED;
    }
    *ret = p;
    return 0;
}

/* Takes the pin off the addresses. */
static int split_pin(struct join_token *t)
{
    char *at = strrchr(t->addresses, ',');
    t->pin = (struct set_pin){.epoch = 0};
    if (at == NULL || at[1] != '#') {
        return 0;
    }
    *at = '\0';
    return set_pin_parse(at + 2, &t->pin);
}

/* Takes the HTTPS addresses, which are the last ones, off the addresses. */
static int split_https(struct join_token *t)
{
    char *first = strstr(t->addresses, HTTPS_ITEM);
    size_t len = 0;
    t->https_addresses[0] = '\0';
    for (const char *at = first; at != NULL && *at != '\0';) {
        if (strncmp(at, HTTPS_ITEM, strlen(HTTPS_ITEM)) != 0) {
            return -ERR_MALFORMED;
        }
        at += strlen(HTTPS_ITEM);
        const size_t n = strcspn(at, ",");
        if (n == 0 || len + (len > 0) + n > TOKEN_HTTPS_MAX) {
            return -ERR_MALFORMED;
        }
        len += (size_t)snprintf(t->https_addresses + len, sizeof t->https_addresses - len, "%s%.*s",
                                len > 0 ? "," : "", (int)n, at);
        at += n;
    }
    if (first != NULL) {
        *first = '\0';
    }
    return 0;
}

/* Takes the HTTPS addresses and then the gate key off the addresses. */
static int split_items(struct join_token *t)
{
    const bool is_full = strlen(t->addresses) > TOKEN_ADDRESSES_MAX;
    if (split_https(t) != 0 || (is_full && t->https_addresses[0] != '\0')) {
        return -ERR_MALFORMED;
    }
    char *at = strstr(t->addresses, GATE_ITEM);
    t->gate_key = gate_key_parse(at == NULL ? "" : at + strlen(GATE_ITEM));
    if (at == NULL) {
        return 0;
    }
    *at = '\0';
    return t->gate_key.is_set ? 0 : -ERR_MALFORMED;
}

/* Older hosts count these towards the limit of the addresses. */
static void add_https(const struct join_token *t, struct buf *raw)
{
    for (const char *at = t->https_addresses; *at != '\0'; at += *at == ',') {
        const size_t n = strcspn(at, ",");
        if (raw->len + strlen(HTTPS_ITEM) + n <= FIXED_BYTES + TOKEN_ADDRESSES_MAX) {
            buf_addf(raw, HTTPS_ITEM "%.*s", (int)n, at);
        }
        at += n;
    }
}

void token_format(const struct join_token *t, struct buf *out)
{
    struct buf raw;
    buf_init(&raw, RAW_MAX);
    buf_add(&raw, t->cluster_id.b, 16);
    buf_add(&raw, t->root_fingerprint, 32);
    buf_add(&raw, t->secret, 32);
    buf_add_str(&raw, t->addresses);
    if (t->gate_key.is_set) {
        char key[GATE_KEY_TEXT_MAX];
        gate_key_format(&t->gate_key, key);
        buf_addf(&raw, GATE_ITEM "%s", key);
    }
    add_https(t, &raw);
    if (t->pin.seq != 0) {
        char pin[SET_PIN_TEXT_MAX];
        set_pin_format(&t->pin, pin);
        buf_addf(&raw, ",#%s", pin);
    }
    buf_add_str(out, TOKEN_PREFIX);
    b64url_encode(buf_blob(&raw), out);
    buf_wipe(&raw);
}

int token_parse(const char *text, size_t len, struct join_token *ret, struct errmsg *em)
{
    while (len > 0 && isspace((unsigned char)text[0])) {
        text++;
        len--;
    }
    while (len > 0 && isspace((unsigned char)text[len - 1])) {
        len--;
    }
    size_t prefix = strlen(TOKEN_PREFIX);
    if (len < prefix || memcmp(text, TOKEN_PREFIX, prefix) != 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the join token must begin with " TOKEN_PREFIX);
    }
    struct buf raw;
    buf_init(&raw, RAW_MAX);
    int rc = b64url_decode(text + prefix, len - prefix, &raw);
    struct blob tail = blob_of(NULL, 0);
    if (rc == 0 && raw.len > FIXED_BYTES) {
        tail = blob_of(raw.data + FIXED_BYTES, raw.len - FIXED_BYTES);
    }
    if (tail.len == 0 || tail.len > sizeof ret->addresses - 1 ||
        !text_is_clean((const char *)tail.data, tail.len)) {
        rc = errmsg_set(em, -ERR_MALFORMED, "the join token is damaged: copy the complete token");
        goto out;
    }
    memcpy(ret->cluster_id.b, raw.data, 16);
    memcpy(ret->root_fingerprint, raw.data + 16, 32);
    memcpy(ret->secret, raw.data + 48, 32);
    memcpy(ret->addresses, tail.data, tail.len);
    ret->addresses[tail.len] = '\0';
    if (split_pin(ret) != 0 || split_items(ret) != 0 ||
        strlen(ret->addresses) > TOKEN_ADDRESSES_MAX) {
        rc = errmsg_set(em, -ERR_MALFORMED, "the join token is damaged: copy the complete token");
    }
out:
    buf_wipe(&raw);
    return rc;
}

/* Each address with a port: what a line too many would add to the last one is no number. */
static bool has_ports(const char *addresses)
{
    for (const char *at = addresses; at != NULL;) {
        const char *end = strchr(at, ',');
        const char *stop = end == NULL ? at + strlen(at) : end;
        const char *digit = stop;
        while (digit > at && isdigit((unsigned char)digit[-1])) {
            digit--;
        }
        if (digit == stop || digit - at < 2 || digit[-1] != ':') {
            return false;
        }
        at = end == NULL ? NULL : end + 1;
    }
    return true;
}

static bool is_token(struct blob coded)
{
    struct join_token t;
    bool yes = token_parse((const char *)coded.data, coded.len, &t, NULL) == 0 &&
               (t.pin.seq != 0 || has_ports(t.addresses));
    explicit_bzero(&t, sizeof t);
    return yes;
}

static bool same_token(const struct join_token *a, const struct join_token *b)
{
    return memcmp(a->secret, b->secret, sizeof a->secret) == 0 &&
           uuid_equal(&a->cluster_id, &b->cluster_id);
}

int token_find(struct blob text, struct join_token *ret, struct errmsg *em)
{
    struct join_token t[2];
    struct buf coded;
    size_t at = 0;
    size_t count = 0;
    bool damaged = false;
    int rc;
    buf_init(&coded, TOKEN_TEXT_MAX);
    while ((rc = text_find_coded(text, TOKEN_PREFIX, is_token, &at, &coded)) != -ERR_NOT_FOUND) {
        damaged = damaged || rc != 0;
        if (rc == 0) {
            CHECK(token_parse((const char *)coded.data, coded.len, &t[count > 0], NULL) == 0);
            count += count == 0 || !same_token(&t[0], &t[1]);
        }
        buf_clear(&coded);
    }
    if (count == 1) {
        *ret = t[0];
        rc = 0;
    } else if (count > 1) {
        rc = errmsg_set(em, -ERR_MALFORMED,
                        "the input contains several join tokens: provide only one token");
    } else if (damaged) {
        rc = errmsg_set(em, -ERR_MALFORMED,
                        "the join token is damaged: a part is missing or changed");
    } else {
        rc = errmsg_set(em, -ERR_MALFORMED,
                        "the input contains no join token: a token begins with " TOKEN_PREFIX);
    }
    buf_wipe(&coded);
    explicit_bzero(t, sizeof t);
    return rc;
}
