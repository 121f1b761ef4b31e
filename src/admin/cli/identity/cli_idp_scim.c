/* `rap sso set P --scim on|off`. The token is made here, and the cluster receives only its hash. */
#include "admin/cli/identity/cli_idp.h"

#include "pki/pki.h"
#include "wire/nouns/scim.h"

#define SCIM_TOKEN_PREFIX "rap_scim_" /* lets secret scanners recognize a token */

static void print_scim_token(struct cli *c, struct blob answer, const char *console,
                             const char *token)
{
    char name[NAME_MAX_BYTES + 1];
    size_t len = strlen(console);
    mp_find_str(answer, "name", name, sizeof name);
    len -= len > 0 && console[len - 1] == '/';
    char *url = len == 0 ? xasprintf("https://HOST" SCIM_PATH "%s", name)
                         : xasprintf("%.*s" SCIM_PATH "%s", (int)len, console, name);
    if (c->json) {
        struct util_body out;
        util_body_begin(&out);
        mp_doc_copy(&out.w, &out.d, answer);
        mp_doc_str(&out.w, &out.d, "scim_url", len == 0 ? NULL : url);
        mp_doc_str(&out.w, &out.d, "scim_token", token);
        out_doc(c, util_body_end(&out));
        util_body_fini(&out);
    } else {
        fprintf(c->out,
                "SCIM is on for identity provider %s. Enter these values at the provider:\n\n"
                "  URL    %s\n  Token  %s\n\n",
                name, url, token);
    }
    cli_note(c, "the token is not shown again, and any previous token no longer works");
    if (len == 0) {
        cli_note(c, "this node serves no HTTPS API: replace HOST with the address of a web "
                    "ingress, or of an "
                    "authority that runs with --api");
    }
    free(url);
}

static int enable_scim(struct cli *c, struct buf *path)
{
    char token[sizeof SCIM_TOKEN_PREFIX + 64] = SCIM_TOKEN_PREFIX, console[IDP_URL_MAX + 1] = "";
    const size_t prefix = strlen(token);
    uint8_t hash[PKI_HASH_BYTES];
    struct util_body body;
    idp_random_text(32, token + prefix, sizeof token - prefix);
    pki_sha256(blob_str(token), hash);
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    util_body_begin(&body);
    mp_doc_hex(&body.w, &body.d, "token_hash", blob_of(hash, sizeof hash));
    int rc = idp_redirect_uri(c, console); /* first, so that its failure cannot lose a new token */
    rc = rc != CLI_OK ? rc : client_send(c, "POST", path, util_body_end(&body), &doc);
    if (rc == CLI_OK && c->dry_run) {
        out_doc(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        print_scim_token(c, buf_blob(&doc), console, token);
    }
    pki_wipe(token, sizeof token);
    util_body_fini(&body);
    return rc;
}

int idp_set_scim(struct cli *c, bool on)
{
    struct buf path;
    util_path(&path, "/v1/idps/", c->operands[0], "/scim");
    const int rc =
        on ? enable_scim(c, &path)
           : util_mutate(
                 c, "DELETE", &path, blob_of(NULL, 0),
                 "Turned off SCIM for identity provider %s. Deactivated users stay disabled.",
                 c->operands[0]);
    buf_fini(&path);
    return rc;
}
