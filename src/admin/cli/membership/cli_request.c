#include "admin/cli/cli_util.h"

#include "base/text.h"
#include "wire/limits.h"

#define BAD_FINGERPRINT "--fingerprint: expected all 64 hex digits, or the first 16"

int cli_run_device_approve(struct cli *c)
{
    char digits[TEXT_FINGERPRINT_MAX];
    const char *typed = cli_get(c, "fingerprint");
    if (typed != NULL && text_fingerprint(blob_str(typed), digits)) {
        return cli_run_method(c);
    }
    return cli_usage(c,
                     "run `rap status` on that computer, and pass the fingerprint that it prints",
                     "%s", typed == NULL ? "missing option: --fingerprint FP" : BAD_FINGERPRINT);
}

int cli_run_request_approve(struct cli *c)
{
    char given[65], known[65], id[128];
    struct buf doc, path;
    struct util_body body;
    if (!text_fingerprint(blob_str(cli_get(c, "fingerprint")), given)) {
        return cli_usage(c, NULL, BAD_FINGERPRINT);
    }
    int rc = util_fetch(c, "/v1/requests/", c->operands[0], &doc);
    mp_find_str(buf_blob(&doc), "node_fingerprint", known, sizeof known);
    mp_find_str(buf_blob(&doc), "id", id, sizeof id);
    char name[OUT_NAME_MAX];
    mp_find_str(buf_blob(&doc), "node_name", name, sizeof name);
    buf_fini(&doc);
    if (rc != CLI_OK) {
        return rc;
    }
    /* The person compared; what goes to the cluster is the whole of what they compared with. */
    if (strlen(known) != 64 || strncmp(known, given, strlen(given)) != 0) {
        return cli_fail(c, -ERR_FINGERPRINT,
                        "do not approve the request; compare the fingerprint with the output of "
                        "`rap join` on the joining host",
                        "the request has the fingerprint %s, not %s", known, given);
    }
    util_path(&path, "/v1/requests/", id, "/approve");
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "fingerprint", known);
    rc = util_mutate(c, "POST", &path, util_body_end(&body),
                     "Approved the join request of host %s. The node has no roles yet. Run `rap "
                     "node role add %s ROLE` to assign a role.",
                     name, name);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}
