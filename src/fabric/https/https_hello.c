#include "fabric/https/https_hello.h"

struct bytes {
    const uint8_t *at;
    size_t left;
    bool bad; /* there was less than it said */
};

static struct bytes take(struct bytes *b, size_t len)
{
    if (b->bad || len > b->left) {
        b->bad = true;
        return (struct bytes){.bad = true};
    }
    struct bytes got = {.at = b->at, .left = len};
    b->at += len;
    b->left -= len;
    return got;
}

static size_t number(struct bytes *b, size_t len)
{
    size_t n = 0;
    struct bytes got = take(b, len);
    for (size_t i = 0; i < got.left; i++) {
        n = n << 8 | got.at[i];
    }
    return n;
}

/* What stands behind its own length, which has so many bytes. */
static struct bytes vector(struct bytes *b, size_t len)
{
    size_t n = number(b, len);
    return take(b, n);
}

static void read_name(struct bytes extension, char ret[256])
{
    struct bytes names = vector(&extension, 2);
    bool is_host = number(&names, 1) == 0;
    struct bytes name = vector(&names, 2);
    if (is_host && !name.bad && name.left < 256 && memchr(name.at, '\0', name.left) == NULL) {
        memcpy(ret, name.at, name.left);
        ret[name.left] = '\0';
    }
}

int https_hello_name(struct blob said, char ret[256])
{
    enum { RECORD_HEAD = 5, HANDSHAKE = 22, CLIENT_HELLO = 1, RANDOM = 34, SERVER_NAME = 0 };
    struct bytes b = {.at = said.data, .left = said.len};
    ret[0] = '\0';
    if (said.len > 0 && said.data[0] != HANDSHAKE) {
        return 1;
    }
    if (said.len < RECORD_HEAD ||
        said.len < RECORD_HEAD + ((size_t)said.data[3] << 8 | said.data[4])) {
        return 0;
    }
    (void)take(&b, 3);
    struct bytes record = vector(&b, 2);
    bool is_hello = number(&record, 1) == CLIENT_HELLO;
    struct bytes hello = vector(&record,
                                3); /* one that goes on in another record is not looked into */
    (void)take(&hello, RANDOM);
    (void)vector(&hello, 1); /* session */
    (void)vector(&hello, 2); /* ciphers */
    (void)vector(&hello, 1); /* compression */
    struct bytes extensions = vector(&hello, 2);
    while (is_hello && !extensions.bad && extensions.left > 0) {
        size_t kind = number(&extensions, 2);
        struct bytes one = vector(&extensions, 2);
        if (kind == SERVER_NAME && !one.bad) {
            read_name(one, ret);
            break;
        }
    }
    return 1;
}
