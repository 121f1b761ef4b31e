/* `rap resource label R KEY=VALUE KEY-`. */
#include "admin/cli/cli_util.h"

#include "wire/method.h"

int cli_run_resource_label(struct cli *c)
{
    const struct method *m = METHOD(resource, label);
    const size_t count = c->operands[1] == NULL ? 0 : 1 + c->more_count;
    struct util_body body;
    struct buf path;
    AUTO_BUF(answer, CLIENT_DOC_MAX);
    util_path(&path, "/v1/resources/", c->operands[0], "/labels");
    util_body_begin(&body);
    mp_doc_key(&body.w, &body.d, "labels");
    mp_put_array(&body.w, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        mp_put_str(&body.w, i == 0 ? c->operands[1] : c->more[i - 1]);
    }
    int rc = util_put_options(c, m, &body);
    rc = rc != CLI_OK ? rc : client_send(c, m->http, &path, util_body_end(&body), &answer);
    if (rc == CLI_OK) {
        util_method_done(c, m, c->operands, buf_blob(&answer));
    }
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}
