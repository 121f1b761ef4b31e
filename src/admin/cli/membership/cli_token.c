#include "admin/cli/cli_util.h"

#include "admin/cli/ssh/account_options.h"
#include "base/quantity.h"
#include "base/rng.h"
#include "base/text.h"
#include "pki/pki.h"
#include "wire/http/fallback_addresses.h"
#include "wire/method.h"
#include "wire/token.h"

#define INSTALL_COMMAND_MAX 1024
#define INSTALLER_TIMEOUT_MS 30000 /* The authority may have to hash new packages. */

/* --- revoke, and who came by it --- */

static int revoke_token(struct cli *c, const char *id)
{
    struct buf path, doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    util_path(&path, "/v1/tokens/", id, "");
    int rc = client_send(c, "DELETE", &path, blob_of(NULL, 0), &doc);
    buf_fini(&path);
    buf_fini(&doc);
    return rc;
}

/* Exit code of the last refusal; the others are revoked all the same. */
static int revoke_nodes(struct cli *c, struct blob requests, uint32_t count, const char *token,
                        unsigned *ret_revoked)
{
    struct mp_reader r;
    int worst = CLI_OK;
    mp_reader_init(&r, requests);
    for (uint32_t i = 0; i < count; i++) {
        char by[UUID_TEXT_MAX], node[UUID_TEXT_MAX];
        struct blob request = mp_skip(&r);
        struct buf path, doc;
        struct util_body body;
        mp_find_str(request, "join_token_id", by, sizeof by);
        mp_find_str(request, "approved_node_id", node, sizeof node);
        if (strcmp(by, token) != 0 || node[0] == '\0') {
            continue;
        }
        int rc = util_fetch(c, "/v1/nodes/", node, &doc);
        char status[32];
        mp_find_str(buf_blob(&doc), "enrollment_status", status, sizeof status);
        if (rc == CLI_OK && strcmp(status, "revoked") != 0 && strcmp(status, "removed") != 0) {
            char *reason = xasprintf("joined with token %s, which was revoked with its nodes",
                                     token);
            util_path(&path, "/v1/nodes/", node, "/revoke");
            util_body_begin(&body);
            mp_doc_str(&body.w, &body.d, "reason", reason);
            rc = client_send(c, "POST", &path, util_body_end(&body), &doc);
            *ret_revoked += rc == CLI_OK;
            util_body_fini(&body);
            buf_fini(&path);
            free(reason);
        }
        worst = rc != CLI_OK ? rc : worst;
        buf_fini(&doc);
    }
    return worst;
}

/* Again after it was cut off, it goes on where it was: the token first, so that nobody comes by it meanwhile. */
static int revoke_all(struct cli *c)
{
    struct buf token, requests;
    struct util_body b;
    char id[UUID_TEXT_MAX], revoked_at[64];
    uint32_t count = 0;
    unsigned revoked = 0;
    int rc = util_fetch(c, "/v1/tokens/", c->operands[0], &token);
    mp_find_str(buf_blob(&token), "id", id, sizeof id);
    mp_find_str(buf_blob(&token), "revoked_at", revoked_at, sizeof revoked_at);
    buf_fini(&token);
    rc = rc != CLI_OK ? rc
                      : cli_confirm(c, "Every node that joined with this token permanently loses "
                                       "its membership. Revoke the token and its nodes?");
    if (rc == CLI_OK && revoked_at[0] == '\0') {
        rc = revoke_token(c, id);
    }
    if (rc != CLI_OK) {
        return rc;
    }
    buf_init(&requests, CLIENT_DOC_MAX);
    rc = out_fetch(c, "/v1/requests?status=approved", &requests, &count);
    if (rc == CLI_OK) {
        rc = revoke_nodes(c, buf_blob(&requests), count, id, &revoked);
    }
    buf_fini(&requests);
    util_body_begin(&b);
    mp_doc_str(&b.w, &b.d, "id", id);
    mp_doc_int(&b.w, &b.d, "nodes_revoked", revoked);
    out_doc(c, util_body_end(&b));
    util_body_fini(&b);
    if (rc != CLI_OK) {
        cli_note(
            c, "some nodes could not be revoked; run the command again, or check `rap node list`");
    } else if (c->dry_run) {
        cli_note(c, "dry run: nothing was changed");
    }
    return rc;
}

int cli_run_token_revoke(struct cli *c)
{
    struct buf path;
    if (cli_get(c, "and-nodes") != NULL) {
        return revoke_all(c);
    }
    util_path(&path, "/v1/tokens/", c->operands[0], "");
    int rc = util_mutate(c, "DELETE", &path, blob_of(NULL, 0), "Revoked join token %s.",
                         c->operands[0]);
    buf_fini(&path);
    return rc;
}

/* --- create --- */

static bool is_public(const struct cli *c)
{
    return cli_get(c, "provider") != NULL;
}

static int request_body(struct cli *c, const uint8_t secret[32], struct util_body *b)
{
    uint8_t hash[PKI_HASH_BYTES];
    int64_t uses = 1, ttl_ms = 3600000;
    int rc = cli_get_count(c, "uses", &uses);
    rc = rc != CLI_OK ? rc : cli_get_duration(c, "ttl", &ttl_ms);
    if (rc != CLI_OK) {
        return rc;
    }
    if (ttl_ms < 1000 || ttl_ms > TOKEN_TTL_MAX_MS) {
        return cli_usage(c, NULL, "--ttl: must be between 1s and 30d");
    }
    if (!is_public(c) && (cli_get(c, "claim") != NULL || cli_get(c, "unbound") != NULL)) {
        return cli_usage(c, "`rap sso list` lists the providers",
                         "--claim and --unbound need --provider");
    }
    if (!is_public(c) || cli_get(c, "ttl") != NULL) {
        mp_doc_str(&b->w, &b->d, "ttl",
                   cli_get(c, "ttl") == NULL ? "1h" : QUANTITY_API_DURATION(cli_get(c, "ttl")));
    }
    if (!is_public(c) || cli_get(c, "uses") != NULL) {
        mp_doc_int(&b->w, &b->d, "max_uses", uses);
    }
    if (cli_get(c, "name") != NULL) {
        mp_doc_str(&b->w, &b->d, "name", cli_get(c, "name"));
    }
    util_put_list(c, b, "role", "roles");
    util_put_list(c, b, "from", "sources");
    if (cli_get(c, "auto-approve") != NULL) {
        mp_doc_bool(&b->w, &b->d, "auto_approve", true);
    }
    if (cli_get(c, "publish-ssh") != NULL) {
        mp_doc_bool(&b->w, &b->d, "publish_ssh", true);
    }
    util_put_list(c, b, "label", "labels");
    if (!is_public(c)) {
        pki_sha256(blob_of(secret, 32), hash);
        mp_doc_hex(&b->w, &b->d, "secret_hash", blob_of(hash, sizeof hash));
        return CLI_OK;
    }
    mp_doc_str(&b->w, &b->d, "provider", cli_get(c, "provider"));
    util_put_list(c, b, "claim", "claims");
    if (cli_get(c, "unbound") != NULL) {
        mp_doc_bool(&b->w, &b->d, "unbound", true);
    }
    return CLI_OK;
}

static int read_public_secret(struct cli *c, struct blob answer, uint8_t ret[TOKEN_SECRET_BYTES])
{
    char text[UUID_TEXT_MAX];
    struct uuid id;
    mp_find_str(answer, "id", text, sizeof text);
    if (uuid_parse(text, &id) != 0) {
        return cli_fail(c, -ERR_MALFORMED, "revoke the new token (see `rap token list`)",
                        "the daemon's response lacks the token's ID");
    }
    token_public_secret(&id, ret);
    return CLI_OK;
}

/* What a token says besides its secret. */
struct token_facts {
    char cluster_id[UUID_TEXT_MAX];
    char fingerprint[65];
    char addresses[TOKEN_ADDRESSES_MAX + 1];
    char https_addresses[TOKEN_HTTPS_MAX + 1];
    char pin[SET_PIN_TEXT_MAX];       /* "": a cluster without an authority set */
    char gate_key[GATE_KEY_TEXT_MAX]; /* "": the cluster has none yet */
};

static void add_address(struct buf *out, struct blob authority)
{
    char address[ADDRESS_MAX_BYTES + 1], status[32];
    mp_find_str(authority, "address", address, sizeof address);
    mp_find_str(authority, "status", status, sizeof status);
    if (address[0] != '\0' && strcmp(status, "voter") == 0) {
        buf_addf(out, "%s%s", out->len == 0 ? "" : ",", address);
    }
}

/* Follows api_addresses_for_token. The addresses are only a hint, so a failure does not fail the command. */
static void look_up_https_addresses(struct cli *c, struct token_facts *f)
{
    char list[FALLBACK_LIST_BYTES] = "";
    struct mp_reader r;
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    (void)client_once(c, "GET", "/v1/person", blob_of(NULL, 0), NULL, c->timeout_ms, &doc);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "api_addresses"));
    for (uint32_t n = mp_get_array(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        fallback_add(list, mp_get_str(&r, SIZE_MAX));
    }
    while (strlen(list) > TOKEN_HTTPS_MAX) {
        *strrchr(list, ',') = '\0'; /* One address always fits. */
    }
    text_copy(f->https_addresses, sizeof f->https_addresses,
              blob_str(fallback_is_default(list, f->addresses) ? "" : list));
    buf_fini(&doc);
}

/* `token show` and a repeated request return only the token's row, so this asks for the rest. */
static int look_up_facts(struct cli *c, struct token_facts *f)
{
    struct buf cluster, authorities, addresses;
    struct mp_reader r;
    int rc = util_fetch(c, "/v1/cluster", NULL, &cluster);
    mp_find_str(buf_blob(&cluster), "id", f->cluster_id, sizeof f->cluster_id);
    mp_find_str(buf_blob(&cluster), "root_id", f->fingerprint, sizeof f->fingerprint);
    char gate_key_id[GATE_KEY_ID_MAX + 1];
    mp_find_str(buf_blob(&cluster), "gate_key_id", gate_key_id, sizeof gate_key_id);
    buf_fini(&cluster);
    if (rc == CLI_OK && gate_key_id[0] != '\0') {
        rc = util_fetch(c, "/v1/cluster/gate-key", NULL, &cluster);
        mp_find_str(buf_blob(&cluster), "gate_key", f->gate_key, sizeof f->gate_key);
        buf_wipe(&cluster);
    }
    if (rc != CLI_OK) {
        return rc;
    }
    rc = util_fetch(c, "/v1/trust", NULL, &cluster);
    mp_find_str(buf_blob(&cluster), "authority_set_pin", f->pin, sizeof f->pin);
    buf_fini(&cluster);
    if (rc != CLI_OK) {
        return rc;
    }
    rc = util_fetch(c, "/v1/authorities", NULL, &authorities);
    buf_init(&addresses, sizeof f->addresses - 1);
    mp_reader_init(&r, mp_find(buf_blob(&authorities), "items"));
    uint32_t n = rc == CLI_OK ? mp_get_array(&r, UINT32_MAX) : 0;
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        add_address(&addresses, mp_skip(&r));
    }
    (void)snprintf(f->addresses, sizeof f->addresses, "%s", buf_cstr(&addresses));
    buf_fini(&addresses);
    buf_fini(&authorities);
    if (rc == CLI_OK) {
        look_up_https_addresses(c, f);
    }
    return rc;
}

int cli_token_text(struct cli *c, struct blob answer, const uint8_t secret[32], struct buf *out)
{
    struct token_facts f = {.cluster_id = ""};
    struct join_token t = {.pin = {.epoch = 0}};
    mp_find_str(answer, "authority_set_pin", f.pin, sizeof f.pin);
    mp_find_str(answer, "gate_key", f.gate_key, sizeof f.gate_key);
    mp_find_str(answer, "cluster_id", f.cluster_id, sizeof f.cluster_id);
    mp_find_str(answer, "root_fingerprint", f.fingerprint, sizeof f.fingerprint);
    mp_find_str(answer, "addresses", f.addresses, sizeof f.addresses);
    mp_find_str(answer, "https_addresses", f.https_addresses, sizeof f.https_addresses);
    if (f.cluster_id[0] == '\0' || f.fingerprint[0] == '\0' || f.addresses[0] == '\0') {
        int rc = look_up_facts(c, &f);
        if (rc != CLI_OK) {
            return rc;
        }
    }
    if (uuid_parse(f.cluster_id, &t.cluster_id) != 0 ||
        hex_decode(f.fingerprint, t.root_fingerprint, 32) != 0 || f.addresses[0] == '\0' ||
        (f.pin[0] != '\0' && set_pin_parse(f.pin, &t.pin) != 0)) {
        return cli_fail(c, -ERR_MALFORMED,
                        "revoke the new token (see `rap token list`), then check that the CLI and "
                        "the daemon have the same version",
                        "the daemon's response lacks the cluster's addresses or root fingerprint");
    }
    memcpy(t.https_addresses, f.https_addresses, sizeof f.https_addresses);
    memcpy(t.secret, secret, sizeof t.secret);
    memcpy(t.addresses, f.addresses, sizeof f.addresses);
    t.gate_key = gate_key_parse(f.gate_key);
    token_format(&t, out);
    explicit_bzero(&t, sizeof t);
    return CLI_OK;
}

/* Appends the line that installs RAP and joins. If the authority offers none, it says why and appends nothing. The token
 * exists already, so no failure here fails the command. */
static void put_install_command(struct cli *c, struct buf *token, struct buf *out)
{
    char command[INSTALL_COMMAND_MAX], unavailable[512], warning[512];
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    const int rc = client_once(c, "GET", "/v1/installer", blob_of(NULL, 0), NULL,
                               INSTALLER_TIMEOUT_MS, &doc);
    mp_find_str(buf_blob(&doc), "command", command, sizeof command);
    mp_find_str(buf_blob(&doc), "unavailable", unavailable, sizeof unavailable);
    mp_find_str(buf_blob(&doc), "warning", warning, sizeof warning);
    buf_fini(&doc);
    if (warning[0] != '\0') {
        cli_note(c, "warning: a package is not offered: %s", warning);
    }
    if (rc == 0 && command[0] != '\0' && text_is_clean(command, strlen(command))) {
        buf_addf(out, "RAP_TOKEN=%s %s", buf_cstr(token), command);
        (void)account_options_format(c, out);
        return;
    }
    cli_note(c, "there is no one-line install command, because %s",
             unavailable[0] != '\0' ? unavailable
                                    : "the authority did not answer the request for it");
}

/* The options of `rap join` in a line to paste. */
static const char *ssh_options(const struct cli *c, struct buf *text)
{
    buf_add_str(text, cli_get(c, "publish-ssh") == NULL ? "" : " --ssh");
    (void)account_options_format(c, text);
    return buf_cstr(text);
}

/* These options go only into the printed line. The cluster never sees them, so a token cannot opt a host in. */
static int check_account_options(struct cli *c)
{
    AUTO_BUF(options, ACCOUNT_OPTIONS_MAX);
    if (account_options_format(c, &options) && cli_get(c, "publish-ssh") == NULL) {
        return cli_usage(c, NULL, "--accounts, --sudo, --groups and --uids need --publish-ssh");
    }
    return account_options_parse(c, &(struct account_limits){.accounts = false});
}

static void print_token(struct cli *c, struct blob answer, struct buf *token, struct buf *install)
{
    char id[UUID_TEXT_MAX];
    AUTO_BUF(options, ACCOUNT_OPTIONS_MAX);
    const char *ttl = cli_get(c, "ttl") == NULL ? "1h" : cli_get(c, "ttl");
    const char *from = cli_get(c, "from"), *name = cli_get(c, "name");
    bool lets_in = cli_get(c, "auto-approve") != NULL;
    long long uses = mp_find_int(answer, "max_uses");
    mp_find_str(answer, "id", id, sizeof id);
    fprintf(c->out, "Paste this on %s (valid for %lld host%s, %s%s%s%s%s%s):\n\n",
            uses == 1 ? "the new host" : "each new host", uses, uses == 1 ? "" : "s", ttl,
            name == NULL ? "" : ", named ", name == NULL ? "" : name, from == NULL ? "" : ", from ",
            from == NULL ? "" : from,
            from != NULL && cli_get_nth(c, "from", 1) != NULL ? " and others" : "");
    if (install->len > 0) {
        fprintf(c->out,
                "%s\n\nThe line installs RAP, joins the cluster and turns on keyless SSH.\n",
                buf_cstr(install));
    } else {
        fprintf(c->out, "sudo rap join %s%s\n\n", buf_cstr(token), ssh_options(c, &options));
    }
    if (install->len == 0 && cli_get(c, "publish-ssh") != NULL) {
        fputs("Install RAP on the host first. The option --ssh turns on keyless SSH.\n", c->out);
    }
    fputs(lets_in ? "Any host with this token joins without approval. Keep the token secret.\n"
                  : "Then approve the join request: rap node pending\n",
          c->out);
    fprintf(c->out, "To revoke the token: rap token revoke %s%s\n",
            id + (strlen(id) > 8 ? strlen(id) - 8 : 0), lets_in ? " --and-nodes" : "");
}

static void print_public_token(struct cli *c, struct blob answer, struct buf *token,
                               struct buf *install)
{
    char id[UUID_TEXT_MAX];
    AUTO_BUF(options, ACCOUNT_OPTIONS_MAX);
    mp_find_str(answer, "id", id, sizeof id);
    fprintf(c->out,
            "This token is not secret. A host also needs an OIDC token of %s that matches the "
            "claims.\n\n"
            "%s\n\nFor the Helm chart, set join.token to this token. On another host, ",
            cli_get(c, "provider"), buf_cstr(token));
    if (install->len > 0) {
        fprintf(c->out, "export RAP_ID_TOKEN_COMMAND, and paste:\n\n%s\n\n", buf_cstr(install));
    } else {
        fprintf(c->out, "run:\n\nsudo RAP_ID_TOKEN_COMMAND=PROGRAM rap join TOKEN%s\n\n",
                ssh_options(c, &options));
    }
    if (cli_get(c, "auto-approve") == NULL) {
        fputs("Then approve the join request: rap node pending\n", c->out);
    }
    fprintf(c->out, "To revoke the token: rap token revoke %s\n",
            id + (strlen(id) > 8 ? strlen(id) - 8 : 0));
}

static void show(struct cli *c, struct blob answer, struct buf *token, struct buf *install)
{
    struct util_body b;
    struct mp_reader r;
    if (!c->json && !c->wide) {
        (is_public(c) ? print_public_token : print_token)(c, answer, token, install);
        return;
    }
    util_body_begin(&b);
    mp_reader_init(&r, answer);
    uint32_t n = mp_get_map(&r, UINT32_MAX);
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        struct blob key = mp_get_str(&r, SIZE_MAX);
        struct blob value = mp_skip(&r);
        if (blob_equal(key, blob_str("token"))) { /* the authority has returned a public token */
            continue;
        }
        b.d.count++;
        mp_put_strn(&b.w, (const char *)key.data, key.len);
        mp_put_raw(&b.w, value);
        if (i == 0) { /* right after the id */
            mp_doc_str(&b.w, &b.d, "token", buf_cstr(token));
        }
    }
    if (cli_get(c, "print-join") != NULL) {
        AUTO_BUF(options, ACCOUNT_OPTIONS_MAX);
        const bool has_options = account_options_format(c, &options);
        char *join = xasprintf("sudo rap join %s%s%s", buf_cstr(token), has_options ? " --ssh" : "",
                               buf_cstr(&options));
        mp_doc_str(&b.w, &b.d, "join_command", join);
        explicit_bzero(join, strlen(join));
        free(join);
    }
    if (cli_get(c, "publish-ssh") != NULL) {
        mp_doc_str(&b.w, &b.d, "install_command", install->len == 0 ? NULL : buf_cstr(install));
    }
    out_doc(c, util_body_end(&b));
    buf_wipe(&b.bytes);
    if (is_public(c)) {
        return;
    }
    cli_note(c, cli_get(c, "auto-approve") == NULL
                    ? "the token is shown only once; to see join requests, run `rap node pending "
                      "--status pending`"
                    : "the token is shown only once; keep it secret, because any host within its "
                      "limits can use it to join without approval");
}

int cli_run_token_create(struct cli *c)
{
    uint8_t secret[32];
    struct util_body body;
    struct buf path, answer, token, install;
    util_body_begin(&body);
    util_path(&path, "/v1/tokens", NULL, "");
    buf_init(&answer, CLIENT_DOC_MAX);
    buf_init(&token, TOKEN_TEXT_MAX);
    buf_init(&install, TOKEN_TEXT_MAX + 2 * INSTALL_COMMAND_MAX);
    rng_bytes(secret, sizeof secret);
    int rc = check_account_options(c);
    if (rc == CLI_OK) {
        rc = request_body(c, secret, &body);
    }
    rc = rc != CLI_OK ? rc : client_send(c, "POST", &path, util_body_end(&body), &answer);
    if (rc != CLI_OK) {
        goto out;
    }
    if (c->dry_run) {
        out_doc(c, buf_blob(&answer));
        cli_note(c, "dry run: no token was created");
        goto out;
    }
    rc = is_public(c) ? read_public_secret(c, buf_blob(&answer), secret) : CLI_OK;
    rc = rc != CLI_OK ? rc : cli_token_text(c, buf_blob(&answer), secret, &token);
    if (rc == CLI_OK && cli_get(c, "publish-ssh") != NULL) {
        put_install_command(c, &token, &install);
    }
    if (rc == CLI_OK) {
        show(c, buf_blob(&answer), &token, &install);
    }
out:
    util_body_fini(&body);
    buf_fini(&path);
    buf_fini(&answer);
    buf_wipe(&token);
    buf_wipe(&install);
    explicit_bzero(secret, sizeof secret);
    return rc;
}

/* --- show --- */

/* The text has the cluster's current root and authorities, so it can differ from the one that was printed first. */
static int show_public_token(struct cli *c, struct blob row, const struct out_col *cols,
                             size_t count)
{
    uint8_t secret[TOKEN_SECRET_BYTES];
    struct util_body shown;
    struct buf token;
    buf_init(&token, TOKEN_TEXT_MAX);
    util_body_begin(&shown);
    int rc = read_public_secret(c, row, secret);
    rc = rc != CLI_OK ? rc : cli_token_text(c, row, secret, &token);
    if (rc == CLI_OK) {
        mp_doc_copy(&shown.w, &shown.d, row);
        mp_doc_str(&shown.w, &shown.d, "token", buf_cstr(&token));
        out_brief(c, cols, count, util_body_end(&shown));
    }
    if (rc == CLI_OK && !c->json && !c->wide) { /* a column would be cut to the terminal's width */
        fprintf(c->out, "\n%s\n", buf_cstr(&token));
    }
    util_body_fini(&shown);
    buf_fini(&token);
    return rc;
}

int cli_run_token_show(struct cli *c)
{
    char provider[NAME_MAX_BYTES + 1];
    struct out_col cols[OUT_COLS_MAX];
    struct buf row;
    const size_t count = cli_method_cols(METHOD(token, show), cols);
    int rc = util_fetch(c, "/v1/tokens/", c->operands[0], &row);
    mp_find_str(buf_blob(&row), "provider", provider, sizeof provider);
    if (rc == CLI_OK && provider[0] != '\0') {
        rc = show_public_token(c, buf_blob(&row), cols, count);
    } else if (rc == CLI_OK) {
        out_brief(c, cols, count, buf_blob(&row));
    }
    buf_fini(&row);
    return rc;
}
