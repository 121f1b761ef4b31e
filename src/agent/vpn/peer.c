#include "agent/vpn/peer.h"

#include "base/text.h"
#include "base/text_file.h"
#include "wire/limits.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define KEY_CHARS 44

/* `wg` repeats what it takes for no key in its complaint, and everybody who may see networks would read that. */
static bool is_key(const char *text, size_t len)
{
    char url[KEY_CHARS];
    struct buf raw, again;
    buf_init(&raw, KEY_CHARS);
    buf_init(&again, KEY_CHARS + 1);
    for (size_t i = 0; len == KEY_CHARS && i < KEY_CHARS; i++) {
        url[i] = (char)(text[i] == '+' ? '-' : text[i] == '/' ? '_' : text[i]);
    }
    bool is = len == KEY_CHARS && b64url_decode(url, KEY_CHARS - 1, &raw) == 0;
    if (is) {
        b64_encode(buf_blob(&raw), &again);
        is = blob_equal(buf_blob(&again), blob_of(text, len));
    }
    explicit_bzero(url, sizeof url);
    buf_wipe(&raw);
    buf_wipe(&again);
    return is;
}

struct keys {
    const char *own, *shared; /* KEY_CHARS each; shared may be NULL */
};

/* "PrivateKey = ...": what is before the sign. A key ends with one, and is nothing's value. */
static struct blob name_of(struct blob *line)
{
    const uint8_t *sign = memchr(line->data, '=', line->len);
    size_t n = sign == NULL ? line->len : (size_t)(sign - line->data);
    const struct blob value = text_value(blob_of(line->data + n, line->len - n));
    if (value.len < 2) {
        return blob_of(NULL, 0);
    }
    const struct blob name = text_value(blob_of(line->data, n));
    *line = text_value(blob_of(value.data + 1, value.len - 1));
    return name;
}

static bool is(struct blob name, const char *word)
{
    return name.len == strlen(word) && strncasecmp((const char *)name.data, word, name.len) == 0;
}

/* A line each, the own one first; or as the file of WireGuard has them that they come from, lines or all of it. */
static bool find_keys(struct blob text, struct keys *ret)
{
    while (text.len > 0) {
        const uint8_t *end = memchr(text.data, '\n', text.len);
        const size_t n = end == NULL ? text.len : (size_t)(end - text.data);
        const uint8_t *comment = memchr(text.data, '#', n);
        struct blob line = text_value(
            blob_of(text.data, comment == NULL ? n : (size_t)(comment - text.data)));
        text = blob_of(text.data + n + (end != NULL), text.len - n - (end != NULL));
        if (line.len == 0 || line.data[0] == '[') {
            continue;
        }
        const struct blob name = name_of(&line);
        const bool own = name.len == 0 ? ret->own == NULL : is(name, "PrivateKey");
        if (name.len > 0 && !own && !is(name, "PresharedKey")) {
            continue;
        }
        const char **to = own ? &ret->own : &ret->shared;
        if (*to != NULL || !is_key((const char *)line.data, line.len)) {
            return false;
        }
        *to = (const char *)line.data;
    }
    return ret->own != NULL;
}

int vpn_peer_compose(const char *peer, const char *network, struct blob keys, struct buf *ret,
                     struct errmsg *em)
{
    struct keys k = {.own = NULL};
    const char *at = strstr(peer, "Address = ");
    char address[32] = "", head[128];
    if (!find_keys(keys, &k) || at == NULL || sscanf(at + 10, "%31[0-9./]", address) != 1) {
        return errmsg_set(em, -ERR_MALFORMED,
                          "the secret of the WireGuard peer is not a WireGuard private key: create "
                          "a key with `wg genkey`");
    }
    (void)snprintf(head, sizeof head, "peer %s %s\n[Interface]\nPrivateKey = ", network, address);
    buf_add(ret, head, strlen(head));
    buf_add(ret, k.own, KEY_CHARS);
    buf_add(ret, "\n", 1);
    for (const char *from = peer; *from != '\0';) {
        size_t len = strcspn(from, ";");
        if (strncmp(from, "[Interface]", 11) != 0 && strncmp(from, "Address", 7) != 0) {
            buf_add(ret, from, len);
            buf_add(ret, "\n", 1);
        }
        if (strncmp(from, "[Peer]", 6) == 0 && k.shared != NULL) {
            buf_add(ret, "PresharedKey = ", 15);
            buf_add(ret, k.shared, KEY_CHARS);
            buf_add(ret, "\n", 1);
        }
        from += len + strspn(from + len, "; ");
    }
    return ret->err;
}

struct waiting {
    struct vpn_peer_question q;
    char peer[VPN_PEER_MAX + 1], network[VPN_NETWORK_MAX_BYTES + 1];
};

static void on_secret(void *data, int rc, struct blob secret, const struct errmsg *failed)
{
    struct waiting *w = data;
    struct errmsg em = *failed;
    struct buf text;
    buf_init(&text, 4096);
    rc = rc != 0 ? rc : vpn_peer_compose(w->peer, w->network, secret, &text, &em);
    w->q.cb(w->q.data, &w->q.vpn_id, rc == 0 ? buf_cstr(&text) : NULL, em.text);
    buf_wipe(&text);
    free(w);
}

void vpn_peer_ask(const struct vpn_peer_question *q)
{
    struct waiting *w = xcalloc(1, sizeof *w);
    w->q = *q;
    (void)snprintf(w->peer, sizeof w->peer, "%s", q->peer);
    (void)snprintf(w->network, sizeof w->network, "%s", q->network);
    (void)secret_ask(q->loop, q->secrets,
                     &(struct secret_question){.credential = blob_str(q->credential),
                                               .resource = blob_str(q->name),
                                               .protocol = blob_str("wireguard"),
                                               .target = blob_str(q->name)},
                     on_secret, w);
}
