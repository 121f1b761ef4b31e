/* A database client's first bytes either pass unchanged, or reach nobody but the handshake. It does not matter how they are split. */
#include "fuzz/fuzz.h"

#include "client/tls/database_tls.h"
#include "fuzz/support/seed.h"

#define BYTES(text) blob_of(text, sizeof(text) - 1)
#define SSL_REQUEST "\0\0\0\x08\x04\xd2\x16\x2f"
#define GSS_REQUEST "\0\0\0\x08\x04\xd2\x16\x30"
#define GREETING "\x20\0\0\0\n9.6\0" "1234nonce123\0" "AAAA"
#define ZEROS_23 "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"

static const struct tls_identity *get_identity(struct database_tls *d)
{
    static struct tls_identity *identity;
    (void)d;
    if (identity == NULL) {
        CHECK(setenv(DEVICE_HOME, "/dev/null", 1) == 0);
        identity = tls_identity_new((const char *[]){NULL});
    }
    return identity;
}

/* As the duct does. Returns false after an error. */
static bool feed(struct database_tls *d, bool from_node, struct blob bytes, size_t piece_max)
{
    struct duct_filter *f = &d->filter;
    struct errmsg em = ERRMSG_INIT;
    for (size_t at = 0; at < bytes.len; at += piece_max) {
        const struct blob piece = blob_of(bytes.data + at,
                                          bytes.len - at < piece_max ? bytes.len - at : piece_max);
        if (f->is_transparent) {
            buf_add(from_node ? &f->to_local : &f->to_peer, piece.data, piece.len);
        } else if ((from_node ? f->from_peer : f->from_local)(f, piece, &em) != 0) {
            return false;
        }
    }
    return true;
}

static void converse(struct database_tls *d, enum protocol_family family, struct blob node,
                     struct blob client, size_t piece_max)
{
    database_tls_init(d, family, get_identity);
    CHECK(feed(d, true, node, piece_max) && d->filter.to_local.len == node.len);
    CHECK(feed(d, false, client, piece_max) || d->server != NULL);
    const struct blob passed = buf_blob(&d->filter.to_peer);
    CHECK(d->server == NULL || passed.len == 0);
    CHECK(!d->filter.is_transparent ||
          passed.len == client.len - (d->declined_gss ? sizeof GSS_REQUEST - 1 : 0));
    CHECK(passed.len == 0 ||
          blob_equal(passed, blob_of(client.data + client.len - passed.len, passed.len)));
}

/* The first byte selects the protocol, and the second is the number of bytes that the node sends first. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct database_tls whole, split;
    if (size < 2 || size - 2 < data[1] || size > TLS_HANDSHAKE_MAX_BYTES * 2) {
        return 0;
    }
    const enum protocol_family family = data[0] == 'm' ? FAMILY_MYSQL : FAMILY_POSTGRES;
    const struct blob node = blob_of(data + 2, data[1]);
    const struct blob client = blob_of(node.data + node.len, size - 2 - node.len);
    converse(&whole, family, node, client, size);
    converse(&split, family, node, client, 1);
    CHECK((whole.server == NULL) == (split.server == NULL));
    CHECK(blob_equal(buf_blob(&whole.filter.to_peer), buf_blob(&split.filter.to_peer)));
    fuzz_observe_bytes("client", buf_blob(&split.filter.to_local));
    fuzz_observe("%s", split.server != NULL ? "handshake" : "cleartext");
    database_tls_fini(&whole);
    database_tls_fini(&split);
    return 0;
}

void fuzz_generate_seeds(void)
{
    fuzz_seed("postgres", BYTES("p\0" GSS_REQUEST SSL_REQUEST "\x16\3\1\0\4\1\0\0\0"),
              "client NS|handshake");
    fuzz_seed("postgres_direct", BYTES("p\0\x16\3\1\0\4\1\0\0\0"), "handshake");
    fuzz_seed("postgres_repeated", BYTES("p\0" GSS_REQUEST GSS_REQUEST), "client N|cleartext");
    fuzz_seed("postgres_direct_too_late", BYTES("p\0" GSS_REQUEST "\x16\3\1\0\4\1\0\0\0"),
              "client N|cleartext");
    fuzz_seed("mysql", BYTES("m\x1a" GREETING "\x20\0\0\1\0\x8a\0\0\0\0\0\1\x21" ZEROS_23),
              "AIAA|handshake");
    fuzz_seed("mysql_without_flag",
              BYTES("m\x1a" GREETING "\x20\0\0\1\0\x82\0\0\0\0\0\1\x21" ZEROS_23), "cleartext");
    fuzz_seed("mysql_error", BYTES("m\x1a\x16\0\0\0\xff\x10\0Too many users AAAA"),
              "Too many users AAAA|cleartext");
}
