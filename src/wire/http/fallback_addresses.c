#include "wire/http/fallback_addresses.h"

#include "base/net/addr.h"
#include "base/text.h"

#define FALLBACK_SCHEME "https://"

bool fallback_next(const char **rest, struct blob *ret)
{
    const char *start = *rest + strspn(*rest, ", ");
    const size_t len = strcspn(start, ", ");
    *rest = start + len;
    *ret = blob_of(start, len);
    return len > 0;
}

static bool list_has_address(const char *list, struct blob address)
{
    for (struct blob one; fallback_next(&list, &one);) {
        if (blob_equal(one, address)) {
            return true;
        }
    }
    return false;
}

/* Returns false if the list is full. */
static bool append_address(char list[FALLBACK_LIST_BYTES], const char *address)
{
    const size_t len = strlen(list);
    if (list_has_address(list, blob_str(address))) {
        return true;
    }
    if (len + strlen(address) + 2 > FALLBACK_LIST_BYTES) {
        return false;
    }
    (void)snprintf(list + len, FALLBACK_LIST_BYTES - len, "%s%s", len > 0 ? "," : "", address);
    return true;
}

static bool is_plain_address(const char *address, enum addr_use *ret_use)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:_-[]";
    return address[strspn(address, allowed)] == '\0' && addr_judge(address, ret_use, NULL) == 0 &&
           *ret_use != ADDR_USE_LISTEN;
}

void fallback_add(char list[FALLBACK_LIST_BYTES], struct blob address)
{
    char text[HOSTPORT_MAX + 1];
    enum addr_use use = ADDR_USE_SELF;
    text_copy(text, sizeof text, address);
    if (strlen(text) == address.len && is_plain_address(text, &use) && use == ADDR_USE_DIAL) {
        (void)append_address(list, text); /* The first addresses are enough. */
    }
}

static void add_hosts_with_port(char list[FALLBACK_LIST_BYTES], const char *authorities,
                                const char *port)
{
    for (struct blob one; fallback_next(&authorities, &one);) {
        char text[HOSTPORT_MAX + 8];
        while (one.len > 0 && one.data[one.len - 1] != ':') {
            one.len--;
        }
        if (one.len > 0 && one.len <= HOSTPORT_MAX) {
            (void)snprintf(text, sizeof text, "%.*s%s", (int)one.len, (const char *)one.data, port);
            fallback_add(list, blob_str(text));
        }
    }
}

void fallback_add_defaults(char list[FALLBACK_LIST_BYTES], const char *authorities)
{
    const bool was_empty = list[0] == '\0';
    add_hosts_with_port(list, authorities, "443");
    if (was_empty) {
        add_hosts_with_port(list, authorities, "7443");
    }
}

bool fallback_is_default(const char *list, const char *authorities)
{
    char defaults[FALLBACK_LIST_BYTES] = "";
    fallback_add_defaults(defaults, authorities);
    for (struct blob one; fallback_next(&list, &one);) {
        if (!list_has_address(defaults, one)) {
            return false;
        }
    }
    return true;
}

static bool parse_listed_address(struct blob item, char ret[HOSTPORT_MAX + 8])
{
    const size_t scheme_len = strlen(FALLBACK_SCHEME);
    enum addr_use use;
    const bool is_url = item.len > scheme_len &&
                        memcmp(item.data, FALLBACK_SCHEME, scheme_len) == 0;
    if (is_url) {
        item = blob_of(item.data + scheme_len, item.len - scheme_len);
        item.len -= item.data[item.len - 1] == '/';
    }
    if (item.len == 0 || item.len > HOSTPORT_MAX) {
        return false;
    }
    const bool has_port = item.data[item.len - 1] != ']' &&
                          memchr(item.data, ':', item.len) != NULL;
    (void)snprintf(ret, HOSTPORT_MAX + 8, "%.*s%s", (int)item.len, (const char *)item.data,
                   is_url && !has_port ? ":443" : "");
    return is_plain_address(ret, &use);
}

/* Leaves the addresses in *text. */
static enum fallback_mode take_fallback_mode(const char **text)
{
    const char *rest = *text;
    struct blob first;
    const bool is_off = strcmp(rest, "off") == 0;
    if (is_off || strcmp(rest, "auto") == 0) {
        *text = "";
        return is_off ? FALLBACK_OFF : FALLBACK_AUTO;
    }
    if (fallback_next(&rest, &first) && blob_equal(first, blob_str("always"))) {
        *text = rest;
        return FALLBACK_ALWAYS;
    }
    return FALLBACK_LISTED;
}

bool fallback_is_forced(const char *text)
{
    return text != NULL && take_fallback_mode(&text) == FALLBACK_ALWAYS;
}

int fallback_parse(const char *text, enum fallback_mode *ret_mode, char ret[FALLBACK_LIST_BYTES],
                   struct errmsg *em)
{
    char list[FALLBACK_LIST_BYTES] = "";
    bool valid = strlen(text) < FALLBACK_LIST_BYTES;
    const enum fallback_mode mode = take_fallback_mode(&text);
    for (struct blob one; valid && fallback_next(&text, &one);) {
        char address[HOSTPORT_MAX + 8];
        valid = parse_listed_address(one, address) && append_address(list, address);
    }
    if (!valid || (mode == FALLBACK_LISTED && list[0] == '\0')) {
        /* The text is not repeated, because a mistaken proxy URL may contain a password. */
        return errmsg_set(em, -ERR_INVALID,
                          "expected auto, always, off, or a list of https://HOST[:PORT] without a "
                          "user or path");
    }
    *ret_mode = mode;
    memcpy(ret, list, sizeof list);
    return 0;
}
