#include "admin/cli/identity/touch.h"

#include "admin/cli/client.h"
#include "base/os/terminal.h"
#include "pki/step_up_key.h"

#define TRIES 3
#define LIST_MS 10000
#define HAS_TOTP 0x100u /* beside the bits of enum factor_kind */

static int take(struct cli *c, const struct touch_ask *ask, struct buf *typed)
{
    struct errmsg em = ERRMSG_INIT;
    struct remote *r = c->remote;
    bool code = ask->recovery || factor_is_code(buf_blob(typed));
    if (!code && factor_password_check(buf_blob(typed), false, &em) != 0) {
        return cli_usage(c, "enter the password again", "%s", em.text);
    }
    struct pki_key *key = code ? factor_from_code(buf_cstr(typed))
                               : factor_from_password(buf_blob(typed), &r->at.cluster_id,
                                                      r->at.login, r->wrap);
    if (key == NULL) {
        return cli_usage(
            c, "check the code, or use another recovery code",
            "invalid recovery code: expected 16 letters and digits, such as 7F3K-9M2Q-XT4B-C6WP");
    }
    r->totp[0] = '\0';
    pki_key_free(r->factor);
    r->factor = key;
    r->factor_kind = code ? FACTOR_RECOVERY : FACTOR_PASSWORD;
    return CLI_OK;
}

int touch_take(struct cli *c, const struct touch_ask *ask)
{
    char prompt[160];
    struct buf typed;
    int rc = CLI_OK;
    buf_init(&typed, FACTOR_PASSWORD_MAX);
    (void)snprintf(prompt, sizeof prompt, "%s: ", ask->prompt);
    if (ask->file != NULL) {
        rc = cli_read_value(c, ask->file, FACTOR_PASSWORD_MAX, &typed);
    } else if (!cli_ask_hidden(c, prompt, &typed)) {
        rc = cli_fail(c, -ERR_TOUCH_NEEDED, NULL,
                      "your password or a recovery code is required, and no terminal is available "
                      "for the prompt");
    }
    if (rc == CLI_OK) {
        rc = take(c, ask, &typed);
    }
    buf_wipe(&typed);
    return rc;
}

bool touch_parse_totp(const char *typed, uint32_t *ret)
{
    unsigned digits = 0;
    for (*ret = 0; *typed != '\0'; typed++) {
        if (*typed >= '0' && *typed <= '9' && digits++ < 6) {
            *ret = *ret * 10 + (uint32_t)(*typed - '0');
        } else if (*typed != ' ' && *typed != '\n') {
            return false;
        }
    }
    return digits == 6;
}

int touch_take_totp(struct cli *c)
{
    static const char next[] = "use --totp CODE, or run the command in a terminal";
    static const char missing[] = "a TOTP code from your authenticator app is required";
    static const char malformed[] = "a TOTP code must have six digits";
    struct remote *r = c->remote;
    char line[64] = "";
    uint32_t number;
    struct buf text;
    const char *code = cli_get(c, "totp");
    if (code == NULL && (c->no_input || !os_is_terminal(c->in))) {
        return r->kept ? cli_fail(c, -ERR_TOUCH_NEEDED, next, missing)
                       : cli_usage(c, next, missing);
    }
    for (unsigned attempt = 1; code == NULL; attempt++) {
        if (!cli_read_line(c, "TOTP code: ", line, sizeof line) || attempt == TRIES ||
            touch_parse_totp(line, &number)) {
            code = line;
        } else {
            cli_note(c, malformed);
        }
    }
    if (!touch_parse_totp(code, &number)) {
        return cli_usage(c, NULL, malformed);
    }
    buf_init(&text, sizeof r->totp);
    buf_addf(&text, "%06u.", (unsigned)number);
    b64url_encode(blob_of(r->wrap, sizeof r->wrap), &text);
    (void)snprintf(r->totp, sizeof r->totp, "%s", buf_cstr(&text));
    buf_wipe(&text);
    return CLI_OK;
}

/* --- requests that ask for it --- */

bool touch_may_help(const struct cli *c, int rc)
{
    return (rc == -ERR_TOUCH_NEEDED || rc == -ERR_TOUCH_WRONG || rc == -ERR_FACTOR_NEEDED) &&
           c->remote != NULL && c->remote->kept;
}

/* Which kinds of factors they have, as bits; all, when that is not known. provider: which one confirms instead; "": none does. */
static unsigned kinds_of(struct cli *c, char provider[NAME_MAX_BYTES + 1])
{
    struct buf doc;
    struct mp_reader r;
    unsigned kinds = 0;
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = client_once(c, "GET", "/v1/factors", blob_of(NULL, 0), NULL, LIST_MS, &doc);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "items"));
    for (uint32_t n = rc != 0 ? 0 : mp_get_array(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        char text[16];
        enum factor_kind kind;
        const struct blob one = mp_skip(&r);
        mp_find_str(one, "kind", text, sizeof text);
        if (strcmp(text, "provider") == 0) {
            mp_find_str(one, "name", provider, NAME_MAX_BYTES + 1);
        }
        kinds |= factor_kind_read(blob_str(text), &kind) ? 1u << kind : 0;
        kinds |= mp_find_bool(one, "has_totp") ? HAS_TOTP : 0;
    }
    buf_fini(&doc);
    return kinds == 0 ? ~0u : kinds;
}

/* `rap mfa add` has two: that one is the new password. */
static const char *file_of(const struct cli *c)
{
    return cli_get(c, c->cmd->run == cli_run_factor_add ? "old-password-file" : "password-file");
}

/* The password was right, and its code is missing, incorrect or used. */
static int ask_for_another_code(struct cli *c, int rc, struct blob problem)
{
    char detail[256];
    struct remote *r = c->remote;
    if (r->totp[0] != '\0') {
        if (cli_get(c, "totp") != NULL || ++r->tries >= TRIES) {
            return cli_problem(c, rc, problem);
        }
        mp_find_str(problem, "detail", detail, sizeof detail);
        cli_note(c, "%s", detail);
    }
    return touch_take_totp(c);
}

int touch_for(struct cli *c, int rc, struct blob problem)
{
    char prompt[128], reason[ERR_REASON_MAX];
    struct remote *r = c->remote;
    const char *file = file_of(c);
    mp_find_str(problem, "reason", reason, sizeof reason);
    const bool is_about_totp = strncmp(reason, "totp_", strlen("totp_")) == 0;
    if (is_about_totp && rc != -ERR_TOUCH_NEEDED) {
        return ask_for_another_code(c, rc, problem);
    }
    if (rc == -ERR_FACTOR_NEEDED) {
        return cli_problem(c, rc, problem);
    }
    if (rc == -ERR_TOUCH_WRONG && r->step_up_token[0] != '\0' && r->tries == 0) {
        rc = -ERR_TOUCH_NEEDED; /* the token confirmed an earlier request */
    }
    if (rc == -ERR_TOUCH_WRONG && (file != NULL || ++r->tries >= TRIES)) {
        return cli_problem(c, rc, problem);
    }
    if (rc == -ERR_TOUCH_WRONG && r->provider[0] == '\0') {
        cli_note(c, "incorrect password or recovery code");
    }
    r->provider[0] = '\0';
    unsigned kinds = kinds_of(c, r->provider);
    if (r->provider[0] != '\0' && c->no_input) {
        return cli_fail(c, -ERR_TOUCH_NEEDED, "run the command without --no-input",
                        "step-up authentication requires an SSO login at %s", r->provider);
    }
    if (r->provider[0] != '\0') {
        if (r->step_up_key == NULL && strcmp(reason, STEP_UP_KEY_REASON) == 0) {
            r->step_up_key = pki_key_generate();
        }
        r->step_up_token[0] = '\0'; /* it may have expired during a long command */
        return r->tries++ == 0 ? CLI_OK : cli_problem(c, rc, problem);
    }
    if ((kinds & (1u << FACTOR_PASSWORD | 1u << FACTOR_RECOVERY)) == 0) {
        return cli_fail(
            c, -ERR_TOUCH_NEEDED,
            "use the web console where you registered the passkey, or set a password there for use "
            "with the CLI",
            "step-up authentication requires your passkey, which the CLI does not support");
    }
    bool recovery = (kinds & 1u << FACTOR_PASSWORD) == 0;
    (void)snprintf(prompt, sizeof prompt, "%s for %s%s, to confirm this action",
                   recovery ? "Recovery code" : "Password", r->at.login,
                   !recovery && (kinds & 1u << FACTOR_RECOVERY) != 0 ? " (or a recovery code)"
                                                                     : "");
    const bool needs_totp = (is_about_totp || r->totp[0] != '\0') && (kinds & HAS_TOTP) != 0;
    const int taken = touch_take(c, &(struct touch_ask){file, prompt, recovery});
    return taken == CLI_OK && needs_totp && r->factor_kind == FACTOR_PASSWORD ? touch_take_totp(c)
                                                                              : taken;
}

void touch_done(struct cli *c)
{
    struct remote *r = c->remote;
    if (r != NULL) {
        r->tries = 0;
        pki_wipe(r->totp, sizeof r->totp);
    }
    if (r != NULL && r->factor != NULL && r->factor_kind == FACTOR_RECOVERY) {
        pki_key_free(r->factor);
        r->factor = NULL;
    }
}
