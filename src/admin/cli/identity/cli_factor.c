/* `rap mfa`: the password, the authenticator app and the recovery codes of whoever types. They are made here; the
 * cluster gets public keys. */
#include "admin/cli/cli_util.h"
#include "admin/cli/identity/touch.h"

#include "base/clock.h"
#include "base/os/terminal.h"
#include "base/rng.h"
#include "pki/login_code.h"
#include "pki/totp.h"
#include "wire/method.h"

#define TRIES 3
#define KNOWN_MS 5000

/* Factors are a person's, and root on a node is none. Exit code. */
static int need_person(struct cli *c)
{
    return c->remote != NULL ? CLI_OK
                             : cli_fail(c, -ERR_NOT_LOGGED_IN,
                                        "log in as a user with `rap login https://HOST:PORT --code "
                                        "CODE`, using an invite code from `rap user code NAME`",
                                        "MFA factors belong to users, but this command runs as the "
                                        "node's local administrator");
}

/* The words to keep: without the root's fingerprint a new machine could not tell who answers. */
static void say_how_to_sign_in(struct cli *c, const char *more)
{
    struct pki_cert root;
    char hex[2 * PKI_HASH_BYTES + 1];
    const struct context *at = &c->remote->at;
    if (c->json || pki_cert_parse(blob_of(at->root, at->root_len), &root, NULL) != 0) {
        return;
    }
    hex_encode(root.fingerprint, PKI_HASH_BYTES, hex);
    cli_note(c, "to log in on a new device, run:\n  rap login https://%s --user %s --root %s%s",
             at->address, at->login, hex, more);
}

/* People see how many recovery codes are left, and not each: they are all alike. */
static void show_factors(struct cli *c, struct blob items)
{
    struct out_col cols[OUT_COLS_MAX];
    struct mp_reader r;
    struct buf other;
    uint32_t others = 0;
    bool app = false;
    size_t n = cli_method_cols(method_find("factor.list"), cols);
    buf_init(&other, CLIENT_DOC_MAX);
    mp_reader_init(&r, items);
    const uint32_t count = mp_get_array(&r, UINT32_MAX);
    for (uint32_t i = 0; i < count && r.err == 0; i++) {
        struct blob row = mp_skip(&r);
        char kind[16];
        mp_find_str(row, "kind", kind, sizeof kind);
        if (strcmp(kind, factor_kind_name(FACTOR_RECOVERY)) != 0) {
            buf_add(&other, row.data, row.len);
            others++;
            app = app || mp_find_bool(row, "has_totp");
        }
    }
    out_table(c, cols, n, buf_blob(&other), others,
              "You have no password or passkey. Set a password with `rap mfa add password`.");
    if (count > others) {
        cli_note(c, "unused recovery codes: %u", count - others);
    } else if (others > 0) {
        cli_note(c, "you have no recovery codes: run `rap mfa codes` to generate ten");
    }
    if (app || count > others) {
        say_how_to_sign_in(c, app ? "" : " --recovery");
    }
    buf_fini(&other);
}

int cli_run_factor_list(struct cli *c)
{
    struct buf doc;
    int rc = need_person(c);
    if (rc != CLI_OK) {
        return rc;
    }
    if (c->entry != NULL) {
        struct out_col cols[OUT_COLS_MAX];
        const size_t count = cli_method_cols(method_find("factor.list"), cols);
        return out_list(
            c, &(struct out_list){
                   .path = "/v1/factors", .cols = cols, .cols_count = count, .one_page = true});
    }
    rc = util_fetch(c, "/v1/factors", NULL, &doc);
    if (rc == CLI_OK && c->json) {
        out_json(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        show_factors(c, mp_find(buf_blob(&doc), "items"));
    }
    buf_fini(&doc);
    return rc;
}

/* The leader has decided it. The authority that is asked here would take a factor that it has not heard of for a wrong one;
 * after an answer that is no older than this, it has. */
static void wait_until_known(struct cli *c)
{
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    (void)client_once(c, "GET", "/v1/factors", blob_of(NULL, 0), NULL, KNOWN_MS, &doc);
    buf_fini(&doc);
}

/* --- a password --- */

static int read_new(struct cli *c, struct buf *ret)
{
    struct errmsg em = ERRMSG_INIT;
    const char *file = cli_get(c, "password-file");
    struct buf again;
    buf_init(&again, FACTOR_PASSWORD_MAX);
    int rc = CLI_OK;
    if (file != NULL) {
        rc = cli_read_value(c, file, FACTOR_PASSWORD_MAX, ret);
    } else if (!cli_ask_hidden(c, "New password: ", ret)) {
        rc = cli_usage(
            c, "run the command in a terminal, or use --password-file F (- for standard input)",
            "no password was provided");
    }
    if (rc == CLI_OK && factor_password_check(buf_blob(ret), true, &em) != 0) {
        rc = cli_usage(c, "choose a longer password, such as several unrelated words", "%s",
                       em.text);
    }
    if (rc == CLI_OK && file == NULL &&
        (!cli_ask_hidden(c, "Repeat the password: ", &again) ||
         !blob_equal(buf_blob(ret), buf_blob(&again)))) {
        rc = cli_usage(c, "run the command again (nothing was changed)",
                       "the passwords do not match");
    }
    buf_wipe(&again);
    return rc;
}

/* Shows the secret and has the app prove that it has it. ret_app: whether there is one. */
static int try_app(struct cli *c, const uint8_t secret[TOTP_SECRET_BYTES], bool *ret_app)
{
    char text[TOTP_SECRET_TEXT_MAX], line[64] = "";
    const struct context *at = &c->remote->at;
    totp_secret_text(secret, text);
    fprintf(c->err,
            "\nWith a TOTP code, the password also lets you log in on new devices. Add this secret "
            "to your authenticator app:\n\n  secret   %s\n  address  "
            "otpauth://totp/RAP%%20%s:%s?secret=%s&issuer=RAP%%20%s\n\n",
            text, at->cluster_name, at->login, text, at->cluster_name);
    pki_wipe(text, sizeof text);
    for (unsigned i = 0; i < TRIES; i++) {
        if (!cli_read_line(c, "Six-digit code from the app (press Enter to skip): ", line,
                           sizeof line)) {
            *ret_app = false;
            return CLI_OK;
        }
        uint32_t code;
        *ret_app = touch_parse_totp(line, &code) &&
                   totp_match(secret, code, clock_wall_ms(), 0) != 0;
        if (*ret_app) {
            return CLI_OK;
        }
        cli_note(c, "incorrect TOTP code");
    }
    return cli_usage(
        c, "check the clocks of this computer and your phone, then try again (nothing was changed)",
        "the TOTP code was incorrect too many times");
}

static int offer_app(struct cli *c, const uint8_t wrap[FACTOR_WRAP_BYTES], struct util_body *body,
                     bool *ret_app)
{
    uint8_t secret[TOTP_SECRET_BYTES], sealed[TOTP_SEALED_BYTES];
    bool app = false;
    int rc = CLI_OK;
    rng_bytes(secret, sizeof secret);
    if (cli_get(c, "no-authenticator") == NULL && !c->no_input && os_is_terminal(c->in)) {
        rc = try_app(c, secret, &app);
    }
    if (app) {
        totp_seal(secret, wrap, sealed);
        mp_doc_hex(&body->w, &body->d, "sealed", blob_of(sealed, sizeof sealed));
    } else if (rc == CLI_OK) {
        cli_note(c, "without an authenticator app, this password works for step-up authentication "
                    "but cannot log you in on a new device");
    }
    pki_wipe(secret, sizeof secret);
    *ret_app = app;
    return rc;
}

static int send_password(struct cli *c, struct blob password)
{
    uint8_t wrap[FACTOR_WRAP_BYTES], public_key[PKI_KEY_BYTES];
    struct util_body body;
    struct buf path;
    bool app = false;
    struct pki_key *key = factor_from_password(password, &c->remote->at.cluster_id,
                                               c->remote->at.login, wrap);
    pki_key_public(key, public_key);
    pki_key_free(key);
    util_path(&path, "/v1/factors", NULL, "");
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "kind", factor_kind_name(FACTOR_PASSWORD));
    mp_doc_hex(&body.w, &body.d, "public_key", blob_of(public_key, sizeof public_key));
    int rc = offer_app(c, wrap, &body, &app);
    pki_wipe(wrap, sizeof wrap);
    rc = rc != CLI_OK ? rc
                      : util_mutate(c, "POST", &path, util_body_end(&body),
                                    "Set your password. Sensitive operations now ask for it. Run "
                                    "`rap mfa codes` to create recovery codes.");
    if (rc == CLI_OK) {
        wait_until_known(c);
    }
    if (rc == CLI_OK && app) {
        say_how_to_sign_in(c, "");
    }
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

int cli_run_factor_add(struct cli *c)
{
    struct buf password;
    int rc = need_person(c);
    if (rc == CLI_OK && strcmp(c->operands[0], "password") != 0) {
        rc = cli_usage(c, "run `rap mfa add password`, or add a passkey in the web console",
                       "unsupported factor type %.32s: the CLI can add only a password",
                       c->operands[0]);
    }
    buf_init(&password, FACTOR_PASSWORD_MAX);
    rc = rc != CLI_OK ? rc : read_new(c, &password);
    rc = rc != CLI_OK ? rc : send_password(c, buf_blob(&password));
    buf_wipe(&password);
    return rc;
}

/* --- recovery codes --- */

static void show_codes(struct cli *c, char codes[RECOVERY_CODES][LOGIN_CODE_TEXT_MAX])
{
    struct util_body b;
    util_body_begin(&b);
    mp_doc_key(&b.w, &b.d, "codes");
    mp_put_array(&b.w, RECOVERY_CODES);
    for (size_t i = 0; i < RECOVERY_CODES; i++) {
        mp_put_str(&b.w, codes[i]);
        if (!c->json) {
            fprintf(c->out, "%s\n", codes[i]);
        }
    }
    if (c->json) {
        out_doc(c, util_body_end(&b));
    }
    buf_wipe(&b.bytes);
}

int cli_run_factor_codes(struct cli *c)
{
    char codes[RECOVERY_CODES][LOGIN_CODE_TEXT_MAX], hex[2 * PKI_KEY_BYTES + 1];
    uint8_t random[LOGIN_CODE_BYTES], public_key[PKI_KEY_BYTES];
    struct util_body body;
    struct buf path, answer;
    int rc = need_person(c);
    if (rc != CLI_OK) {
        return rc;
    }
    util_path(&path, "/v1/factors/codes", NULL, "");
    buf_init(&answer, CLIENT_DOC_MAX);
    util_body_begin(&body);
    mp_doc_key(&body.w, &body.d, "public_keys");
    mp_put_array(&body.w, RECOVERY_CODES);
    for (size_t i = 0; i < RECOVERY_CODES; i++) {
        rng_bytes(random, sizeof random);
        login_code_format(random, codes[i]);
        struct pki_key *key = factor_from_code(codes[i]);
        pki_key_public(key, public_key);
        pki_key_free(key);
        hex_encode(public_key, sizeof public_key, hex);
        mp_put_str(&body.w, hex);
    }
    rc = client_send(c, "POST", &path, util_body_end(&body), &answer);
    if (rc == CLI_OK) {
        wait_until_known(c);
        show_codes(c, codes);
        cli_note(c, "these recovery codes are shown only once and replace any previous codes. Each "
                    "code works once, in place of your password or passkey, for a login or step-up "
                    "authentication. Store them on paper, away from this device");
        say_how_to_sign_in(c, " --recovery");
    }
    pki_wipe(codes, sizeof codes);
    pki_wipe(random, sizeof random);
    util_body_fini(&body);
    buf_fini(&answer);
    buf_fini(&path);
    return rc;
}

int cli_run_factor_remove(struct cli *c)
{
    struct buf path;
    int rc = need_person(c);
    if (rc == CLI_OK) {
        util_path(&path, "/v1/factors/", c->operands[0], "/remove");
        rc = util_mutate(c, "POST", &path, blob_of(NULL, 0), "Removed MFA factor %s.",
                         c->operands[0]);
        buf_fini(&path);
    }
    return rc;
}
