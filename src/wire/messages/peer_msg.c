#include "wire/messages/peer_msg.h"

#include "base/net/addr.h"
#include "base/text.h"

#include <ctype.h>

MSG_DEFINE(peer_anchor, PEER_ANCHOR_FIELDS)
MSG_DEFINE(peer_token, PEER_TOKEN_FIELDS)
MSG_DEFINE(peer_terms, PEER_TERMS_FIELDS)
MSG_DEFINE(peer_claim, PEER_CLAIM_FIELDS)
MSG_DEFINE(signed_peer_claim, SIGNED_PEER_CLAIM_FIELDS)
MSG_DEFINE(peer_poll, PEER_POLL_FIELDS)
MSG_DEFINE(peer_request, PEER_REQUEST_FIELDS)
MSG_DEFINE(peer_response, PEER_RESPONSE_FIELDS)
MSG_DEFINE(peer_list, PEER_LIST_FIELDS)
MSG_DEFINE(peer_team, PEER_TEAM_FIELDS)
MSG_DEFINE(peer_proof, PEER_PROOF_FIELDS)

/* `addresses` is the last field. A replica of an earlier release skips it, so it must not make a message invalid. */
static int decode_with_addresses(const struct msg_desc *d, struct blob in, void *ret,
                                 struct blob *addresses)
{
    struct msg_desc without = *d;
    without.count--;
    if (msg_decode(d, MSG_LENIENT, in, ret) == 0 && peer_addresses_are_valid(*addresses)) {
        return 0;
    }
    const int rc = msg_decode(&without, MSG_LENIENT, in, ret);
    *addresses = blob_of(NULL, 0);
    return rc;
}

int peer_poll_parse(struct blob in, struct peer_poll *ret)
{
    return decode_with_addresses(&peer_poll_desc, in, ret, &ret->addresses);
}

int peer_list_parse(struct blob in, struct peer_list_view *ret)
{
    struct peer_list_view v = {0};
    struct mp_reader r;
    if (decode_with_addresses(&peer_list_desc, in, &v.list, &v.list.addresses) != 0) {
        return -ERR_MALFORMED;
    }
    mp_reader_init(&r, v.list.teams.raw);
    for (uint32_t i = 0; i < v.list.teams.count; i++) {
        struct peer_team *t = &v.teams[i];
        if (msg_decode(&peer_team_desc, MSG_LENIENT, mp_get_bin(&r, PEER_LIST_MAX), t) != 0 ||
            !text_is_name((const char *)t->name.data, t->name.len)) {
            return -ERR_MALFORMED;
        }
        for (uint32_t k = 0; k < i; k++) {
            if (uuid_equal(&v.teams[k].team_id, &t->team_id) ||
                blob_equal(v.teams[k].name, t->name)) {
                return -ERR_MALFORMED;
            }
        }
    }
    *ret = v;
    return 0;
}

static bool is_lower_login(struct blob login)
{
    for (size_t i = 0; i < login.len; i++) {
        if (text_lower((char)login.data[i]) != (char)login.data[i]) {
            return false;
        }
    }
    return text_is_login((const char *)login.data, login.len);
}

static bool sorts_before(struct blob a, struct blob b)
{
    const int order = memcmp(a.data, b.data, a.len < b.len ? a.len : b.len);
    return order < 0 || (order == 0 && a.len < b.len);
}

static bool read_device(struct mp_reader *r, struct peer_device *ret)
{
    const uint32_t fields = mp_get_array(r, 3);
    ret->key = mp_get_bin(r, 32);
    ret->name = mp_get_str(r, NAME_MAX_BYTES);
    ret->expires_at_ms = mp_get_i64(r);
    return r->err == 0 && fields == 3 && ret->key.len == 32 && ret->expires_at_ms >= 0 &&
           ret->name.len > 0 && text_is_clean((const char *)ret->name.data, ret->name.len);
}

static bool read_user(struct mp_reader *r, struct peer_shard *s)
{
    struct peer_user *u = &s->users[s->users_count];
    const uint32_t fields = mp_get_array(r, 4);
    u->id = mp_get_uuid(r);
    u->login = mp_get_str(r, NAME_MAX_BYTES);
    u->teams = mp_get_u64(r);
    u->first_device = s->devices_count;
    u->devices_count = mp_get_array(r, (uint32_t)(PEER_SHARD_DEVICES_MAX - s->devices_count));
    if (r->err != 0 || fields != 4 || !is_lower_login(u->login) ||
        (s->users_count > 0 && !sorts_before(s->users[s->users_count - 1].login, u->login))) {
        return false;
    }
    for (size_t i = 0; i < u->devices_count; i++) {
        if (!read_device(r, &s->devices[s->devices_count++])) {
            return false;
        }
    }
    s->users_count++;
    return true;
}

int peer_shard_parse(struct blob in, struct peer_shard *ret)
{
    struct mp_reader r;
    ret->users_count = 0;
    ret->devices_count = 0;
    mp_reader_init(&r, in);
    const uint32_t count = mp_get_array(&r, PEER_SHARD_USERS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        if (!read_user(&r, ret)) {
            return -ERR_MALFORMED;
        }
    }
    return mp_reader_finish(&r) == 0 ? 0 : -ERR_MALFORMED;
}

void peer_token_format(const struct peer_token *token, struct buf *out)
{
    struct buf raw;
    buf_init(&raw, PEER_TOKEN_TEXT_MAX);
    msg_encode(&peer_token_desc, token, &raw);
    buf_add_str(out, PEER_TOKEN_PREFIX);
    b64url_encode(buf_blob(&raw), out);
    buf_wipe(&raw);
}

int peer_token_parse(struct blob text, struct buf *raw, struct peer_token *ret,
                     struct peer_anchor *ret_anchor, struct errmsg *em)
{
    const size_t prefix = sizeof PEER_TOKEN_PREFIX - 1;
    char addresses[PEER_ADDRESSES_MAX + 1];
    struct peer_token token;
    struct peer_anchor anchor;
    while (text.len > 0 && isspace(text.data[text.len - 1])) {
        text.len--;
    }
    if (text.len < prefix || memcmp(text.data, PEER_TOKEN_PREFIX, prefix) != 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the offer token must begin with " PEER_TOKEN_PREFIX);
    }
    if (b64url_decode((const char *)text.data + prefix, text.len - prefix, raw) != 0 ||
        msg_decode(&peer_token_desc, MSG_LENIENT, buf_blob(raw), &token) != 0 ||
        msg_decode(&peer_anchor_desc, MSG_LENIENT, token.anchor, &anchor) != 0 ||
        !peer_url_addresses(anchor.url, addresses)) {
        return errmsg_set(em, -ERR_MALFORMED,
                          "the offer token is damaged: copy the complete token");
    }
    *ret = token;
    *ret_anchor = anchor;
    return 0;
}

static bool add_address(const char *text, size_t len, struct buf *out)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";
    char address[PEER_ADDRESSES_MAX + 8];
    char *host = NULL, *port = NULL;
    const char *bracket = memchr(text, ']', len);
    const char *from = bracket == NULL ? text : bracket;
    const bool has_port = memchr(from, ':', len - (size_t)(from - text)) != NULL;
    (void)snprintf(address, sizeof address, "%.*s%s", (int)len, text, has_port ? "" : ":443");
    buf_addf(out, "%s%s", out->len == 0 ? "" : ",", address);
    return len > 0 && strspn(text, allowed) >= len && addr_split(address, &host, &port);
}

bool peer_addresses_are_valid(struct blob addresses)
{
    char text[PEER_ADDRESSES_MAX + 1];
    bool valid = true;
    text_copy(text, sizeof text, addresses);
    AUTO_BUF(list, PEER_ADDRESSES_MAX);
    for (const char *p = text; valid && *p != '\0'; p += *p == ',') {
        const size_t len = strcspn(p, ",");
        valid = add_address(p, len, &list);
        p += len;
    }
    return valid && list.err == 0 && blob_equal(buf_blob(&list), addresses);
}

bool peer_url_addresses(struct blob url, char ret[PEER_ADDRESSES_MAX + 1])
{
    static const char scheme[] = PEER_URL_SCHEME;
    char text[PEER_URL_MAX + 1] = "";
    text_copy(text, sizeof text, url);
    if (strlen(text) != url.len || strncmp(text, scheme, sizeof scheme - 1) != 0) {
        return false;
    }
    const char *p = text + sizeof scheme - 1;
    bool valid = true;
    AUTO_BUF(list, PEER_ADDRESSES_MAX);
    while (valid && *p != '\0' && *p != '/') {
        const size_t len = strcspn(p, ",/");
        valid = add_address(p, len, &list);
        p += len;
        p += *p == ',';
    }
    valid = valid && list.err == 0 && list.len > 0 && strspn(p, "/") == strlen(p);
    if (valid) {
        text_copy(ret, PEER_ADDRESSES_MAX + 1, buf_blob(&list));
    }
    return valid;
}

bool peer_name_is_valid(struct blob name)
{
    /* These words precede a colon in subjects and actors, or are the names of built-in contexts. */
    static const char *const reserved[] = {"node", "group", "network", "user",  "uid",
                                           "team", "token", "local",   "robot", "rap"};
    for (size_t i = 0; i < ARRAY_SIZE(reserved); i++) {
        if (blob_equal(name, blob_str(reserved[i]))) {
            return false;
        }
    }
    return name.len <= PEER_NAME_MAX && text_is_name((const char *)name.data, name.len);
}
