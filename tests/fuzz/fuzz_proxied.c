#include "wire/http/proxied.h"
#include "fuzz/fuzz.h"

#include <netinet/in.h>

/* Whoever writes it down or looks it up later can. */
static bool is_address(const struct addr *a)
{
    char text[ADDR_TEXT_MAX];
    addr_format(a, text);
    return text[0] != '\0' && (a->ss.ss_family == AF_INET    ? a->len == sizeof(struct sockaddr_in)
                               : a->ss.ss_family == AF_INET6 ? a->len == sizeof(struct sockaddr_in6)
                                                             : false);
}

/* However a header arrives, it is the same one, and nothing behind it belongs to it. */
static void read_header(struct blob in)
{
    struct addr who, from;
    size_t len = 0;
    size_t cut_len = 0;
    CHECK(addr_parse("10.0.0.7:1", &who, NULL) == 0);
    from = who;
    enum proxied all = proxied_header(in, &len, &from);
    CHECK(is_address(&from) && (all == PROXIED_WHOLE || addr_equal(&from, &who)));
    CHECK(all != PROXIED_WHOLE || (len > 0 && len <= in.len && len <= PROXIED_HEADER_MAX));
    for (size_t cut = 0; cut < in.len; cut++) {
        struct addr part = who;
        uint8_t *own = xmalloc(cut + 1); /* of its size: what is read behind it is noticed */
        memcpy(own, in.data, cut);
        own = xrealloc(own, cut == 0 ? 1 : cut);
        enum proxied now = proxied_header(blob_of(own, cut), &cut_len, &part);
        free(own);
        CHECK(now == PROXIED_MORE || now == all);
        if (all == PROXIED_WHOLE) {
            CHECK((now == PROXIED_WHOLE) == (cut >= len));
            CHECK(now == PROXIED_MORE || (cut_len == len && addr_equal(&part, &from)));
        }
    }
}

/* A line of the administrator's, and one that came with a request: the first byte says which. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct proxies p;
    struct addr from;
    if (size == 0) {
        return 0;
    }
    if ((data[0] & 0x80) == 0) {
        read_header(blob_of(data, size));
        return 0;
    }
    char *text = xcalloc(1, size);
    memcpy(text, data + 1, size - 1);
    (void)proxies_parse(text, &p, NULL);
    CHECK(p.count <= PROXIES_MAX);
    CHECK(proxies_parse("10.0.0.0/8,::/1", &p, NULL) == 0);
    CHECK(addr_parse("10.0.0.7:1", &from, NULL) == 0);
    proxied_for(&p, text, &from);
    CHECK(is_address(&from));
    free(text);
    return 0;
}
