/* `rap workload history`. */
#include "admin/cli/cli_util.h"
#include "wire/method.h"
#include "wire/said.h"
#include "wire/workload_spec.h"

/* JSON is a valid manifest file, and its quoting preserves every value. */
static void print_manifest(struct cli *c, struct blob revision)
{
    char manifest[WORKLOAD_MANIFEST_MAX + 1], text[256];
    struct mp_reader r;
    struct blob name, value;
    AUTO_BUF(out, CLIENT_DOC_MAX);
    mp_find_str(revision, "workload_name", text, sizeof text);
    buf_add_str(&out, "{\n  \"name\": ");
    workload_put_text(&out, text);
    buf_add_str(&out, ",\n  \"nodes\": [");
    mp_reader_init(&r, mp_find(revision, "places"));
    const uint32_t count = mp_get_array(&r, WORKLOAD_PLACES_MAX);
    for (uint32_t i = 0; i < count; i++) {
        text_copy(text, sizeof text, mp_get_str(&r, SIZE_MAX));
        buf_add_str(&out, i == 0 ? "" : ", ");
        workload_put_text(&out, text);
    }
    buf_add_str(&out, "]");
    mp_find_str(revision, "manifest", manifest, sizeof manifest);
    for (size_t i = 0; said_name_at(blob_str(manifest), i, &name); i++) {
        text_copy(text, sizeof text, name);
        const enum said_type type = said_member(blob_str(manifest), text, &value);
        if (type != SAID_ABSENT && type != SAID_UNCLEAR) {
            buf_addf(&out, ",\n  \"%s\": %.*s", text, (int)value.len, (const char *)value.data);
        }
    }
    fprintf(c->out, "%s\n}\n", buf_cstr(&out));
}

static int export_revision(struct cli *c, struct mp_reader *rows, uint32_t count, int64_t wanted)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct blob revision = mp_skip(rows);
        if (mp_find_int(revision, "revision") == wanted) {
            print_manifest(c, revision);
            return CLI_OK;
        }
    }
    return cli_fail(c, -ERR_NOT_FOUND, "run the command without --export to list the revisions",
                    "workload %s has no revision %lld", c->operands[0], (long long)wanted);
}

int cli_run_workload_history(struct cli *c)
{
    const struct method *m = METHOD(workload, history);
    struct out_col cols[OUT_COLS_MAX];
    struct buf path;
    struct mp_reader r;
    int64_t revision = 0;
    util_path(&path, "/v1/workloads/", c->operands[0], "/revisions");
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    int rc = cli_get_count(c, "export", &revision);
    rc = rc != CLI_OK ? rc : client_get(c, &path, &doc);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "items"));
    const uint32_t count = mp_get_array(&r, UINT32_MAX);
    if (rc == CLI_OK && cli_get(c, "export") != NULL) {
        rc = export_revision(c, &r, count, revision);
    } else if (rc == CLI_OK && c->json) {
        out_json(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        out_table(c, cols, cli_method_cols(m, cols), blob_of(r.p, (size_t)(r.end - r.p)), count,
                  m->empty);
    }
    buf_fini(&path);
    return rc;
}
