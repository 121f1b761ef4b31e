/* `rap feed create`: turns the options that refer to this host into the fields of the method. */
#include "admin/cli/cli_util.h"
#include "admin/cli/ca_option.h"
#include "client/https/webhook_url.h"
#include "wire/http/feed_options.h"
#include "wire/nouns/feed.h"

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
    int rc = cli_read_ca_option(c, "ca", &ca);
    if (rc == CLI_OK && url.loopback && cli_get(c, "allow-local") == NULL) {
        rc = cli_override_option(c, "allow-local", "on");
    }
    if (rc != CLI_OK) {
        return rc;
    }
    return cli_run_method(c);
}
