#include "admin/cli/identity/cli_robot_rule.h"

#include "admin/cli/access/cli_use.h"
#include "admin/cli/remote.h"
#include "base/quantity.h"
#include "client/oidc/platform_token.h"
#include "wire/method.h"

#define FINGERPRINT_DIGITS (2 * (size_t)PKI_HASH_BYTES)
#define RULE_ADDRESS_MAX (USER_URL_MAX + sizeof ROBOT_RULE_MARK + UUID_TEXT_MAX + FINGERPRINT_DIGITS)

static void format_address(const char *url, struct blob rule, char ret[RULE_ADDRESS_MAX])
{
    char id[UUID_TEXT_MAX], root[FINGERPRINT_DIGITS + 1];
    mp_find_str(rule, "id", id, sizeof id);
    mp_find_str(rule, "root_id", root, sizeof root);
    (void)snprintf(ret, RULE_ADDRESS_MAX, "%s" ROBOT_RULE_MARK "%s.%s", url, id, root);
}

static void print_job_settings(struct cli *c, const char *address, struct blob rule)
{
    char audience[64], line[RULE_ADDRESS_MAX + sizeof audience];
    (void)snprintf(line, sizeof line, "RAP_KEY=%s", address);
    out_line(c, line);
    mp_find_str(rule, "audience", audience, sizeof audience);
    if (audience[0] != '\0') {
        (void)snprintf(line, sizeof line, "Audience of the token in RAP_ID_TOKEN: %s", audience);
        out_line(c, line);
    }
}

void robot_rules_print(struct cli *c, struct blob rules, uint32_t count)
{
    char url[USER_URL_MAX], address[RULE_ADDRESS_MAX];
    struct out_col cols[OUT_COLS_MAX];
    struct mp_reader r;
    fputs("\nRules for CI jobs\n\n", c->out);
    out_table(c, cols, cli_method_cols(METHOD(robot, rules), cols), rules, count, NULL);
    fputs("\n", c->out);
    user_robot_url(c, url);
    mp_reader_init(&r, rules);
    for (uint32_t i = 0; i < count; i++) {
        const struct blob rule = mp_skip(&r);
        format_address(url, rule, address);
        print_job_settings(c, address, rule);
    }
}

/* --- creation --- */

bool robot_rule_is_requested(const struct cli *c)
{
    return cli_get(c, "provider") != NULL || cli_get(c, "claim") != NULL ||
           cli_get(c, "unbound") != NULL || cli_get(c, "max-login") != NULL;
}

static int put_duration_option(struct cli *c, const char *option, const char *key,
                               struct util_body *body)
{
    int64_t ms = 0;
    const int rc = cli_get_duration(c, option, &ms);
    if (rc == CLI_OK && cli_get(c, option) != NULL) {
        mp_doc_str(&body->w, &body->d, key, QUANTITY_API_DURATION(cli_get(c, option)));
    }
    return rc;
}

static int put_rule_options(struct cli *c, struct util_body *body)
{
    if (cli_get(c, "robot") == NULL || cli_get(c, "provider") == NULL ||
        cli_get(c, "claim") == NULL) {
        return cli_usage(c, "for example --robot --provider gh --claim repository_id=123",
                         "a rule for CI jobs needs --robot, --provider and at least one --claim");
    }
    mp_doc_str(&body->w, &body->d, "provider", cli_get(c, "provider"));
    util_put_list(c, body, "claim", "claims");
    if (cli_get(c, "unbound") != NULL) {
        mp_doc_bool(&body->w, &body->d, "unbound", true);
    }
    const int rc = put_duration_option(c, "ttl", "ttl", body);
    return rc != CLI_OK ? rc : put_duration_option(c, "max-login", "max_login", body);
}

static void print_new_rule(struct cli *c, struct blob rule)
{
    char url[USER_URL_MAX], address[RULE_ADDRESS_MAX], login[NAME_MAX_BYTES + 1];
    user_robot_url(c, url);
    format_address(url, rule, address);
    if (c->json || c->wide) {
        struct util_body doc;
        util_body_begin(&doc);
        mp_doc_copy(&doc.w, &doc.d, rule);
        mp_doc_str(&doc.w, &doc.d, "rap_key", address);
        out_doc(c, util_body_end(&doc));
        util_body_fini(&doc);
        return;
    }
    mp_find_str(rule, "login", login, sizeof login);
    fprintf(c->out,
            "Created a rule for service account %s. `rap robot run` reads its address, which is "
            "not secret, from RAP_KEY:\n\n",
            login);
    print_job_settings(c, address, rule);
}

int robot_rule_create(struct cli *c, struct buf *path, struct util_body *body)
{
    AUTO_BUF(answer, CLIENT_DOC_MAX);
    int rc;
    if ((rc = put_rule_options(c, body)) != CLI_OK ||
        (rc = client_send(c, "POST", path, util_body_end(body), &answer)) != CLI_OK) {
        return rc;
    }
    if (c->dry_run) {
        out_doc(c, buf_blob(&answer));
        cli_note(c, "dry run: no rule was created");
        return CLI_OK;
    }
    print_new_rule(c, buf_blob(&answer));
    util_warnings(c, buf_blob(&answer));
    return CLI_OK;
}

/* --- the login of a job --- */

struct rule_address {
    const char *url, *rule_id, *root;
};

static bool split_rule_address(char *text, struct rule_address *ret)
{
    uint8_t root[PKI_HASH_BYTES];
    struct uuid id;
    char *mark = strstr(text, ROBOT_RULE_MARK);
    char *dot = mark == NULL ? NULL : strchr(mark, '.');
    if (dot == NULL) {
        return false;
    }
    *mark = *dot = '\0';
    *ret = (struct rule_address){text, mark + strlen(ROBOT_RULE_MARK), dot + 1};
    return uuid_parse(ret->rule_id, &id) == 0 && hex_decode(ret->root, root, sizeof root) == 0;
}

static int post_token(struct cli *c, const char *rule_id, const char *token, struct buf *doc)
{
    struct util_body body;
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "rule", rule_id);
    mp_doc_str(&body.w, &body.d, "token", token);
    const int rc = put_duration_option(c, "for", "for", &body);
    if (rc != CLI_OK) {
        util_body_fini(&body);
        return rc;
    }
    return context_post(c, METHOD(login, job)->path, &body, doc);
}

static int present_token(struct cli *c, const char *rule_id, struct buf *doc)
{
    const struct remote *r = c->remote;
    struct errmsg em = ERRMSG_INIT;
    struct buf token;
    buf_init(&token, ID_TOKEN_MAX);
    const int err = platform_token_get(&r->at.cluster_id, blob_of(r->public_key, PKI_KEY_BYTES), 0,
                                       &token, &em);
    const int rc = err != 0
                       ? cli_fail(c, err, "see docs/identity/service-accounts.md", "%s", em.text)
                       : post_token(c, rule_id, buf_cstr(&token), doc);
    buf_wipe(&token);
    return rc;
}

int robot_rule_log_in(struct cli *c, char *address)
{
    char expires_at[64];
    struct rule_address a;
    if (!split_rule_address(address, &a)) {
        return cli_usage(c, "copy the whole address from `rap user show NAME`",
                         "invalid address of a rule: expected https://HOST:PORT/" ROBOT_RULE_MARK
                         "ID.FINGERPRINT");
    }
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    int rc = context_begin(c, a.url);
    rc = rc != CLI_OK ? rc : context_meet(c, a.root, "in the address of the rule");
    rc = rc != CLI_OK ? rc : context_name(c);
    rc = rc != CLI_OK ? rc : present_token(c, a.rule_id, &doc);
    rc = rc != CLI_OK
             ? rc
             : context_logged_in(c, buf_blob(&doc), "fix the error, then run the job again");
    if (rc == CLI_OK) {
        mp_find_str(buf_blob(&doc), "expires_at", expires_at, sizeof expires_at);
        cli_note(c, "the login expires at %s", expires_at);
    }
    return rc;
}
