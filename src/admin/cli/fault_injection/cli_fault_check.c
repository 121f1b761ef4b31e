/* `rap fault check`: judges a history, on whichever host. */
#include "admin/cli/cli_util.h"

#include "admin/history_checker/check.h"
#include "base/text_file.h"

struct told {
    struct cli *c;
    struct buf list; /* findings, as documents */
    uint32_t count;
    uint32_t left_out;
};

#define TOLD_MAX 100

static void found(void *data, const struct check_finding *f)
{
    struct told *t = data;
    struct mp_writer w;
    struct mp_doc d;
    if (t->count == TOLD_MAX) {
        t->left_out++;
        return;
    }
    mp_writer_init(&w, &t->list);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "model", history_model_name(f->model));
    if (f->key.len > 0) {
        mp_doc_key(&w, &d, "key");
        mp_put_raw(&w, f->key);
    }
    mp_doc_int(&w, &d, "line", f->line);
    mp_doc_bool(&w, &d, "unsure", f->unsure);
    mp_doc_str(&w, &d, "what", f->text);
    mp_doc_end(&w, &d);
    t->count++;
}

static int read_history(struct cli *c, const char *path, struct op_history *h)
{
    struct errmsg em = ERRMSG_INIT;
    struct text_lines *in;
    struct blob line;
    int rc = text_lines_open(path, HISTORY_LINE_MAX, &in, &em);
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    while ((rc = text_lines_next(in, &line, &em)) == 0) {
        rc = op_history_add(h, line, &em);
        if (rc != 0) {
            (void)errmsg_wrap(&em, rc, "%s line %u", path, h->line);
            break;
        }
    }
    text_lines_close(in);
    if (rc == -ERR_NOT_FOUND && h->ops_count == 0) {
        rc = errmsg_set(&em, -ERR_MALFORMED, "the history file %s contains no operations to check",
                        path);
    }
    /* 1 is for a history that was read, and is wrong. */
    return rc == -ERR_NOT_FOUND
               ? CLI_OK
               : cli_fail(c, rc == -ERR_MALFORMED ? -ERR_INVALID : rc,
                          "use one JSON object per line, such as {\"t_ns\": 1, \"process\": 0, "
                          "\"type\": \"invoke\", \"f\": \"read\", \"key\": \"x\"}",
                          "%s", em.text);
}

static uint32_t put_models(struct mp_writer *w, const struct check_sum *sum)
{
    uint32_t n = 0;
    for (int m = 0; m < MODELS; m++) {
        struct mp_doc d;
        if (sum->of[m].objects == 0) {
            continue;
        }
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "model", history_model_name((enum history_model)m));
        mp_doc_int(w, &d, "objects", sum->of[m].objects);
        mp_doc_int(w, &d, "operations", sum->of[m].operations);
        mp_doc_int(w, &d, "violations", sum->of[m].violations);
        mp_doc_int(w, &d, "unsure", sum->of[m].unsure);
        mp_doc_end(w, &d);
        n++;
    }
    return n;
}

static void show_json(struct cli *c, const struct op_history *h, const struct check_sum *sum,
                      const struct told *t)
{
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, SIZE_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_bool(&w, &d, "ok", sum->violations == 0 && sum->unsure == 0);
    mp_doc_int(&w, &d, "operations", h->ops_count);
    mp_doc_int(&w, &d, "acknowledged", sum->ok);
    mp_doc_int(&w, &d, "refused", sum->refused);
    mp_doc_int(&w, &d, "failed", sum->failed);
    mp_doc_int(&w, &d, "unknown", sum->unknown);
    mp_doc_int(&w, &d, "not_judged", sum->other);
    mp_doc_int(&w, &d, "duration_ms", (h->last_ns - h->first_ns) / 1000000);
    mp_doc_int(&w, &d, "violations", sum->violations);
    mp_doc_int(&w, &d, "unsure", sum->unsure);
    mp_doc_key(&w, &d, "models");
    size_t at = mp_list_begin(&w);
    uint32_t n = put_models(&w, sum);
    mp_list_end(&w, at, n);
    mp_doc_key(&w, &d, "findings");
    mp_put_array(&w, t->count);
    mp_put_raw(&w, buf_blob(&t->list));
    mp_doc_end(&w, &d);
    out_json(c, buf_blob(&doc));
    buf_fini(&doc);
}

static void show_tables(struct cli *c, const struct check_sum *sum, const struct told *t)
{
    static const struct out_col models[] = {
        {"MODEL", "model", OUT_TEXT},           {"OBJECTS", "objects", OUT_TEXT},
        {"OPERATIONS", "operations", OUT_TEXT}, {"VIOLATIONS", "violations", OUT_TEXT},
        {"INCONCLUSIVE", "unsure", OUT_TEXT},
    };
    struct buf rows;
    struct mp_writer w;
    struct mp_reader r;
    buf_init(&rows, SIZE_MAX);
    mp_writer_init(&w, &rows);
    uint32_t n = put_models(&w, sum);
    out_table(c, models, ARRAY_SIZE(models), buf_blob(&rows), n, "No operations to check.");
    buf_fini(&rows);
    mp_reader_init(&r, buf_blob(&t->list));
    for (uint32_t i = 0; i < t->count; i++) {
        char key[80], model[16], what[sizeof((struct check_finding *)0)->text];
        struct blob doc = mp_skip(&r);
        mp_find_str(doc, "key", key, sizeof key);
        mp_find_str(doc, "model", model, sizeof model);
        mp_find_str(doc, "what", what, sizeof what);
        fprintf(c->out, "%sline %lld, %s %s: %s\n", i == 0 ? "\n" : "",
                (long long)mp_find_int(doc, "line"), model, key, what);
    }
}

static int verdict(struct cli *c, const struct op_history *h, const struct check_sum *sum)
{
    if (sum->violations > 0) {
        return cli_fail(
            c, -ERR_CORRUPT,
            "preserve the history file and the authorities' data directories for analysis",
            "%u consistency violations in %u operations", sum->violations, h->ops_count);
    }
    if (sum->unsure > 0) {
        (void)cli_fail(c, -ERR_TOO_LARGE, "write unique values, or check a shorter history",
                       "the consistency check was inconclusive for %u objects", sum->unsure);
        return CLI_DEGRADED;
    }
    cli_note(c, "%u operations are consistent: %u acknowledged, %u refused, %u failed, %u unknown",
             h->ops_count, sum->ok, sum->refused, sum->failed, sum->unknown);
    return CLI_OK;
}

int cli_run_fault_check(struct cli *c)
{
    struct op_history h;
    struct check_sum sum;
    struct told t = {.c = c};
    op_history_init(&h);
    buf_init(&t.list, SIZE_MAX);
    int rc = read_history(c, c->operands[0], &h);
    if (rc == CLI_OK) {
        check_history(&h, found, &t, &sum);
        if (c->json) {
            show_json(c, &h, &sum, &t);
        } else {
            show_tables(c, &sum, &t);
        }
        if (t.left_out > 0) {
            cli_note(c, "%u more findings are not shown", t.left_out);
        }
        rc = verdict(c, &h, &sum);
    }
    buf_fini(&t.list);
    op_history_fini(&h);
    return rc;
}
