/* `rap rollout show`: what is on its way, and how each node is with it. */
#include "admin/cli/cli_util.h"

int cli_run_rollout_show(struct cli *c)
{
    static const struct out_col cols[] = {{"NODE", "node_name", OUT_TEXT},
                                          {"VERSION", "version", OUT_TEXT},
                                          {"STATE", "state", OUT_STATE},
                                          {"DETAIL", "detail", OUT_TEXT}};
    static const char *const then[] = {"back", "resume"};
    char workload[NAME_MAX_BYTES + 1], manifest[WORKLOAD_MANIFEST_MAX + 1];
    struct buf doc, rows;
    char version[NAME_MAX_BYTES + 1], before[NAME_MAX_BYTES + 1], status[32],
        detail[REASON_MAX_BYTES + 1];
    const char *id = c->operands[0] == NULL ? "latest" : c->operands[0];
    int rc = util_fetch(c, "/v1/rollouts/", id, &doc);
    if (rc == CLI_OK && c->json) {
        out_json(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        struct mp_reader r;
        mp_find_str(buf_blob(&doc), "version", version, sizeof version);
        mp_find_str(buf_blob(&doc), "before_version", before, sizeof before);
        mp_find_str(buf_blob(&doc), "status", status, sizeof status);
        mp_find_str(buf_blob(&doc), "detail", detail, sizeof detail);
        mp_find_str(buf_blob(&doc), "workload", workload, sizeof workload);
        fprintf(c->out, "%s: %s%s%s", version, status, detail[0] == '\0' ? "" : ", ", detail);
        for (size_t i = 0; strcmp(status, "halted") == 0 && i < ARRAY_SIZE(then); i++) {
            fprintf(c->out, "%s`rap rollout %s%s%s`", i == 0 ? "; " : " or ", then[i],
                    workload[0] == '\0' ? "" : " --workload ", workload);
        }
        fprintf(c->out, workload[0] == '\0' ? " (previous version: %s)\n\n" : "\n\n", before);
        if (strcmp(status, "unapproved") == 0) { /* who approves it reads it here */
            mp_find_str(buf_blob(&doc), "manifest", manifest, sizeof manifest);
            fprintf(c->out, "%s\n\n", manifest);
        }
        buf_init(&rows, CLIENT_DOC_MAX);
        struct blob nodes = mp_find(buf_blob(&doc), "nodes");
        mp_reader_init(&r, nodes);
        uint32_t n = nodes.len == 0 ? 0 : mp_get_array(&r, UINT32_MAX);
        for (uint32_t i = 0; i < n; i++) {
            struct blob one = mp_skip(&r);
            buf_add(&rows, one.data, one.len);
        }
        out_table(c, cols, ARRAY_SIZE(cols), buf_blob(&rows), n, "No nodes.");
        buf_fini(&rows);
    }
    buf_fini(&doc);
    return rc;
}
