/* `rap sso ask`: one exchange with an identity provider. An authority runs it for each request (node/oidc/idps.c). */
#include "admin/cli/identity/cli_idp.h"

#include "base/os/terminal.h"
#include "base/text_file.h"
#include "client/oidc/provider.h"
#include "json/json.h"
#include "pki/pki.h"

/* The member "refused" counts against the client's rate limit. The member "later" lets a device keep its refresh token. */
static void put_failure(int rc, const struct errmsg *em, const struct provider_code *code,
                        struct mp_writer *w, struct mp_doc *d)
{
    const bool renews = code->refresh != NULL;
    const bool refused = renews ? rc == -ERR_CODE_UNKNOWN || rc == -ERR_REJECTED
                                : rc == -ERR_CODE_UNKNOWN || rc == -ERR_DENIED ||
                                      rc == -ERR_TOO_LARGE || rc == -ERR_MALFORMED;
    mp_doc_str(w, d, "error", em->text);
    if (renews && rc != -ERR_CODE_UNKNOWN) {
        mp_doc_bool(w, d, "later", true);
    }
    if (refused && (renews || code->code[0] != '\0')) {
        mp_doc_bool(w, d, "refused", true);
    }
}

/* Replaces the contents of `out`. A failed exchange may have tokens too. */
static void put_outcome(int rc, const struct errmsg *em, const struct provider_code *code,
                        struct provider_tokens *tokens, uint32_t retry_after_ms, struct buf *out)
{
    const struct {
        const char *key;
        struct buf *text;
    } members[] = {{"id_token", &tokens->id_token},
                   {"refresh", &tokens->refresh},
                   {"scopes", &tokens->scopes}};
    struct mp_writer w;
    struct mp_doc d;
    buf_clear(out);
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    for (size_t i = 0; i < ARRAY_SIZE(members); i++) {
        if (members[i].text->len > 0) {
            mp_doc_str(&w, &d, members[i].key, buf_cstr(members[i].text));
        }
    }
    if (rc != 0) {
        put_failure(rc, em, code, &w, &d);
    }
    if (retry_after_ms > 0) {
        mp_doc_int(&w, &d, "retry_after_ms", retry_after_ms);
    }
    mp_doc_end(&w, &d);
}

/* A question without a code or refresh token is about the provider's keys. One with a groups claim is a trial. */
static void answer_question(const struct cli *c, struct blob question, struct buf *out)
{
    enum {
        ISSUER,
        CLIENT,
        CODE,
        VERIFIER,
        REDIRECT,
        SECRET,
        REFRESH,
        CA,
        GROUPS_CLAIM,
        SCOPES,
        LOGIN_URL,
        TYPE,
        COUNT
    };
    static const char *const keys[COUNT] = {
        "issuer",  "client_id", "code",         "verifier", "redirect",    "secret_file",
        "refresh", "ca",        "groups_claim", "scopes",   "sign_in_url", "type"};
    char *text[COUNT] = {NULL};
    struct errmsg em = ERRMSG_INIT;
    struct buf secret, scopes;
    struct provider_tokens tokens;
    uint32_t retry_after_ms = 0;
    for (size_t i = 0; i < COUNT; i++) {
        const struct blob value = provider_text(question, keys[i]);
        text[i] = xmalloc(value.len + 1);
        text_copy(text[i], value.len + 1, value);
    }
    const struct provider p = {.issuer = text[ISSUER],
                               .ca = text[CA],
                               .local_allowed = mp_find_bool(question, "local_allowed"),
                               .platform = mp_find_bool(question, "platform"),
                               .retry_after_ms = &retry_after_ms};
    buf_init(&scopes, PROVIDER_DOC_MAX);
    renewal_scopes_write(&(struct renewal_scopes){.granted = text[SCOPES],
                                                  .login_url = text[LOGIN_URL],
                                                  .type = text[TYPE],
                                                  .issuer = text[ISSUER]},
                         &scopes);
    provider_tokens_init(&tokens);
    struct provider_code code = {.client_id = text[CLIENT],
                                 .code = text[CODE],
                                 .verifier = text[VERIFIER],
                                 .redirect = text[REDIRECT],
                                 .refresh = text[REFRESH][0] != '\0' ? text[REFRESH] : NULL,
                                 .scopes = buf_cstr(&scopes)};
    /* A secret that cannot be read is this authority's trouble, and no refusal by the provider. */
    int rc = idp_read_secret(text[SECRET], &secret, &code.secret, &em) == 0 &&
                     cli_confine(c->ops, NULL, &em) == 0
                 ? 0
                 : -ERR_IO;
    if (rc == 0 && code.code[0] == '\0' && code.refresh == NULL) {
        rc = provider_look(&p, out, &em);
    } else if (rc == 0 && text[GROUPS_CLAIM][0] != '\0') {
        provider_trial(&p, &code, text[GROUPS_CLAIM], out);
    } else if (rc == 0) {
        rc = provider_token(&p, &code, &tokens, &em);
    }
    if (rc != 0 || tokens.id_token.len > 0) {
        put_outcome(rc, &em, &code, &tokens, retry_after_ms, out);
    }
    provider_tokens_wipe(&tokens);
    buf_fini(&scopes);
    buf_wipe(&secret);
    for (size_t i = 0; i < COUNT; i++) {
        pki_wipe(text[i], strlen(text[i]));
        free(text[i]);
    }
}

int cli_run_idp_ask(struct cli *c)
{
    const char *issuer = cli_get(c, "issuer"), *ca;
    struct errmsg em = ERRMSG_INIT;
    struct buf json, doc, answer;
    struct mp_writer w;
    struct mp_doc d;
    int rc = 0;
    buf_init(&doc, PROVIDER_QUESTION_MAX);
    buf_init(&answer, PROVIDER_DOC_MAX);
    buf_init(&json, PROVIDER_QUESTION_MAX);
    if (issuer != NULL) {
        mp_writer_init(&w, &doc);
        mp_doc_begin(&w, &d);
        mp_doc_str(&w, &d, "issuer", issuer);
        mp_doc_bool(&w, &d, "local_allowed", idp_is_local(c, issuer));
        mp_doc_bool(&w, &d, "platform", idp_platform_option(c) != NULL);
        if (idp_read_ca(c, &json, &ca) != CLI_OK) {
            return CLI_FAILED;
        }
        mp_doc_str(&w, &d, "ca", ca == NULL ? "" : ca);
        mp_doc_end(&w, &d);
    } else if (os_is_terminal(c->in)) {
        return cli_usage(c, "rap sso ask --issuer https://login.corp.example",
                         "missing option: --issuer URL");
    } else {
        rc = text_file_read("-", PROVIDER_QUESTION_MAX, &json, &em);
        rc = rc != 0 ? rc : json_to_doc(buf_blob(&json), &doc, &em);
    }
    if (rc != 0) {
        rc = cli_fail(c, rc, NULL, "%s", em.text);
    } else {
        idp_load_curl();
        answer_question(c, buf_blob(&doc), &answer);
        out_doc(c, buf_blob(&answer));
        rc = mp_find(buf_blob(&answer), "error").len > 0 ? CLI_FAILED : CLI_OK;
    }
    buf_wipe(&json);
    buf_wipe(&doc);
    buf_wipe(&answer);
    return rc;
}
