#include "admin/cli/ca_option.h"

#include "base/text_file.h"
#include "client/oidc/provider.h"

#define PEM_FILE_MAX ((size_t)1 << 20)

int cli_override_option(struct cli *c, const char *name, const char *value)
{
    const struct cli_opt *opt = cli_find_opt(c->cmd, name, strlen(name));
    size_t i = 0;
    while (i < c->given_count && c->given[i].opt != opt) {
        i++;
    }
    if (i == CLI_GIVEN_MAX) {
        return cli_usage(c, NULL, "too many options");
    }
    c->given[i] = (struct cli_given){.opt = opt, .value = value};
    c->given_count += i == c->given_count;
    return CLI_OK;
}

int cli_read_ca_option(struct cli *c, const char *name, struct buf *out)
{
    const char *file = cli_get(c, name);
    if (file == NULL) {
        return CLI_OK;
    }
    struct errmsg em = ERRMSG_INIT;
    struct buf pem;
    int rc = text_file_read(file, PEM_FILE_MAX, &pem, &em);
    if (rc == -ERR_MALFORMED || (rc == 0 && !provider_ca_read(buf_cstr(&pem), out))) {
        rc = out->err != 0
                 ? errmsg_set(&em, -ERR_INVALID,
                              "%s must contain PEM certificates of at most %zu bytes in all: keep "
                              "only the server's root",
                              file, out->max)
                 : errmsg_set(&em, -ERR_INVALID,
                              "%s must contain PEM certificates: convert DER with `openssl x509 "
                              "-inform DER`, and PKCS #7 with `openssl pkcs7 -print_certs`",
                              file);
    }
    buf_fini(&pem);
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    return cli_override_option(c, name, buf_cstr(out));
}
