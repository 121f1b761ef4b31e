/* `rap feed create`: turns the options that refer to this host into the fields of the method. */
#include "admin/cli/cli_util.h"
#include "base/text_file.h"
#include "client/https/webhook_url.h"
#include "client/oidc/provider.h"
#include "wire/http/feed_options.h"
#include "wire/nouns/feed.h"

#define PEM_FILE_MAX ((size_t)1 << 20)

/* Replaces or adds an option. The value must stay valid until the command ends. */
static int override_option(struct cli *c, const char *name, const char *value)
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

static int read_ca(struct cli *c, const char *file, struct buf *out)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf pem;
    int rc = text_file_read(file, PEM_FILE_MAX, &pem, &em);
    if (rc == 0 && !provider_ca_read(buf_cstr(&pem), out)) {
        rc = errmsg_set(&em, -ERR_INVALID,
                        "%s must contain PEM certificates of at most %d bytes in all", file,
                        FEED_CA_MAX_BYTES);
    }
    buf_fini(&pem);
    return rc == 0 ? override_option(c, "ca", buf_cstr(out)) : cli_fail(c, rc, NULL, "%s", em.text);
}

static struct blob option_text(struct cli *c, const char *name)
{
    const char *value = cli_get(c, name);
    return blob_str(value == NULL ? "" : value);
}

int cli_run_feed_create(struct cli *c)
{
    struct errmsg em = ERRMSG_INIT;
    struct feed_url url;
    struct feed_token token;
    /* A secret in the URL or in place of a file name must not reach the Raft log, even in a refused command. */
    if (feed_url_parse(option_text(c, "url"), &url, &em) != 0 ||
        feed_token_parse(option_text(c, "token"), option_text(c, "token-header"), &url, &token,
                         &em) != 0) {
        return cli_usage(c, NULL, "%s", em.text);
    }
    const enum webhook_format format = webhook_service_of(cli_get(c, "url")).format;
    if (format != WEBHOOK_JSON) {
        cli_note(c,
                 "warning: the URL looks like a %s webhook. A chat service does not post audit "
                 "events, and auditors can read the URL. For alerts, set alert-webhook in rap.yaml",
                 webhook_format_names[format]);
    }
    AUTO_BUF(ca, FEED_CA_MAX_BYTES);
    int rc = cli_get(c, "ca") == NULL ? CLI_OK : read_ca(c, cli_get(c, "ca"), &ca);
    if (rc == CLI_OK && url.loopback && cli_get(c, "allow-local") == NULL) {
        rc = override_option(c, "allow-local", "on");
    }
    if (rc != CLI_OK) {
        return rc;
    }
    return cli_run_method(c);
}
