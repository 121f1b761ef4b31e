/* `rap user show`: the user, all access that the user has, and the rules of a service account. */
#include "admin/cli/identity/cli_robot_rule.h"

#include "wire/method.h"

struct user_listing {
    bool is_available;
    struct buf rows;
    uint32_t count;
};

static void put_listing(struct util_body *doc, const char *key, const struct user_listing *l)
{
    if (l->is_available) {
        mp_doc_key(&doc->w, &doc->d, key);
        mp_put_array(&doc->w, l->count);
        buf_add(&doc->bytes, l->rows.data, l->rows.len);
    }
}

static void show_json(struct cli *c, struct blob user, const struct user_listing *access,
                      const struct user_listing *rules)
{
    struct util_body doc;
    buf_init(&doc.bytes, SIZE_MAX / 2);
    mp_writer_init(&doc.w, &doc.bytes);
    mp_doc_begin(&doc.w, &doc.d);
    mp_doc_copy(&doc.w, &doc.d, user);
    put_listing(&doc, "access", access);
    put_listing(&doc, "rules", rules);
    out_json(c, util_body_end(&doc));
    util_body_fini(&doc);
}

static void show_tables(struct cli *c, struct blob user, const struct user_listing *access,
                        const struct user_listing *rules)
{
    struct out_col cols[OUT_COLS_MAX];
    out_brief(c, cols, cli_method_cols(METHOD(user, show), cols), user);
    if (access->count > 0) {
        fputs("\nAccess\n\n", c->out);
        out_table(c, cols, cli_method_cols(METHOD(user, access), cols), buf_blob(&access->rows),
                  access->count, NULL);
    }
    if (rules->count > 0) {
        robot_rules_print(c, buf_blob(&rules->rows), rules->count);
    }
}

/* An organization administrator cannot list rules. */
static int fetch_listing(struct cli *c, const char *suffix, struct user_listing *ret)
{
    struct buf path;
    util_path(&path, "/v1/users/", c->operands[0], suffix);
    AUTO_BUF(answer, CLIENT_DOC_MAX);
    const int err = client_once(c, "GET", buf_cstr(&path), blob_of(NULL, 0), NULL, c->timeout_ms,
                                &answer);
    ret->is_available = err != -ERR_DENIED;
    const int rc = ret->is_available ? out_fetch(c, buf_cstr(&path), &ret->rows, &ret->count)
                                     : CLI_OK;
    buf_fini(&path);
    return rc;
}

int cli_run_user_show(struct cli *c)
{
    char factor[32];
    struct user_listing access = {.count = 0}, rules = {.count = 0};
    struct buf user;
    buf_init(&access.rows, SIZE_MAX / 2);
    buf_init(&rules.rows, SIZE_MAX / 2);
    int rc = util_fetch(c, "/v1/users/", c->operands[0], &user);
    if (rc == CLI_OK) {
        rc = fetch_listing(c, "/access", &access);
    }
    mp_find_str(buf_blob(&user), "factor", factor, sizeof factor);
    if (rc == CLI_OK && strcmp(factor, "service-account") == 0) {
        rc = fetch_listing(c, "/rules", &rules);
    }
    if (rc == CLI_OK) {
        (c->json ? show_json : show_tables)(c, buf_blob(&user), &access, &rules);
    }
    buf_fini(&rules.rows);
    buf_fini(&access.rows);
    buf_fini(&user);
    return rc;
}
