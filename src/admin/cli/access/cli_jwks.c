/* `rap resource jwks`: prints a web application's keys in a form that the application can read. */
#include "admin/cli/cli_util.h"

#include "pki/jwt.h"

/* PEM has no place for a key id, and standard output stays a plain PEM file. */
static void note_key_ids(struct cli *c, struct blob keys)
{
    struct mp_reader r;
    mp_reader_init(&r, keys);
    const uint32_t count = mp_get_array(&r, UINT32_MAX);
    for (uint32_t i = 1; i <= count; i++) {
        char kid[JWK_MEMBER_MAX];
        mp_find_str(mp_skip(&r), "kid", kid, sizeof kid);
        cli_note(c, "key %u has the key id (kid) %s", i, kid);
    }
    if (count > 1) {
        cli_note(c, "many applications read only the first key of a PEM file; omit --pem to print "
                    "a key set");
    }
}

static int print_pem(struct cli *c, struct blob keys)
{
    struct mp_reader r;
    int rc = CLI_OK;
    mp_reader_init(&r, keys);
    AUTO_BUF(pem, CLIENT_DOC_MAX);
    const uint32_t count = mp_get_array(&r, UINT32_MAX);
    bool valid = count > 0;
    for (uint32_t i = 0; valid && i < count; i++) {
        const struct blob key = mp_skip(&r);
        char x[JWK_MEMBER_MAX], y[JWK_MEMBER_MAX];
        mp_find_str(key, "x", x, sizeof x);
        mp_find_str(key, "y", y, sizeof y);
        valid = jwk_put_pem(x, y, &pem);
    }
    if (valid) {
        (void)fputs(buf_cstr(&pem), c->out);
        (void)fflush(c->out); /* only the order of the output depends on it */
        note_key_ids(c, keys);
    } else {
        struct errmsg em = ERRMSG_INIT;
        (void)errmsg_set(&em, -ERR_NOT_FOUND, "no serving node of resource %s has reported a key",
                         c->operands[0]);
        rc = cli_fail_here(c, -ERR_NOT_FOUND,
                           "run `rap node list` to check that a serving node is online",
                           "cannot print the keys", &em);
    }
    return rc;
}

int cli_run_resource_jwks(struct cli *c)
{
    struct buf doc;
    int rc = util_fetch(c, "/v1/jwks/", c->operands[0], &doc);
    if (rc == CLI_OK && cli_get(c, "pem") != NULL) {
        rc = print_pem(c, mp_find(buf_blob(&doc), "keys"));
    } else if (rc == CLI_OK) {
        out_json(c, buf_blob(&doc));
    }
    buf_fini(&doc);
    return rc;
}
