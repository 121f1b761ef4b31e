/* `rap organization panel`: one table for each part of the answer. */
#include "admin/cli/cli_util.h"

#define EVENTS_SHOWN 10

static const struct out_col resource_cols[] = {
    {"RESOURCE", "name", OUT_TEXT}, {"PROTOCOL", "protocol", OUT_TEXT},
    {"POOL", "pool", OUT_TEXT},     {"SERVING NODE", "state", OUT_STATE},
    {"SESSIONS", "open", OUT_TEXT}, {"DESCRIPTION", "purpose", OUT_TEXT}};
static const struct out_col pool_cols[] = {
    {"POOL", "name", OUT_TEXT}, {"TITLE", "title", OUT_TEXT}, {"STATE", "state", OUT_STATE}};
static const struct out_col entry_cols[] = {{"ENTRY POINT", "address", OUT_TEXT},
                                            {"STATE", "state", OUT_STATE}};
static const struct out_col network_cols[] = {
    {"SUBNET", "name", OUT_TEXT}, {"NETWORK", "network", OUT_TEXT}, {"ROUTER", "state", OUT_STATE}};
static const struct out_col user_cols[] = {{"USER", "login", OUT_TEXT},
                                           {"STATUS", "status", OUT_TEXT},
                                           {"ADMINISTRATOR", "administers", OUT_TEXT}};
static const struct out_col grant_cols[] = {{"GRANTED TO", "name", OUT_TEXT},
                                            {"RESOURCE", "resource_name", OUT_TEXT},
                                            {"EXPIRES", "expires_at", OUT_AGE},
                                            {"SCHEDULE", "hours", OUT_TEXT},
                                            {"APPROVAL", "approval", OUT_TEXT}};
static const struct out_col session_cols[] = {{"SESSION", "id", OUT_ID},
                                              {"USER", "login", OUT_TEXT},
                                              {"RESOURCE", "resource_name", OUT_TEXT},
                                              {"OPENED", "opened_at", OUT_AGE}};
static const struct out_col event_cols[] = {{"TIME", "created_at", OUT_AGE},
                                            {"EVENT", "event_type", OUT_TEXT},
                                            {"BY", "actor", OUT_TEXT},
                                            {"USER", "login", OUT_TEXT},
                                            {"RESOURCE", "resource_name", OUT_TEXT}};

struct section {
    const char *key;
    const char *kind; /* only the rows of this kind; "": all rows */
    const struct out_col *cols;
    size_t cols_count;
    uint32_t rows_max;
};
#define COLS(cols) cols, ARRAY_SIZE(cols)
static const struct section sections[] = {
    {"resources", "", COLS(resource_cols), UINT32_MAX},
    {"entries", "pool", COLS(pool_cols), UINT32_MAX},
    {"entries", "entry", COLS(entry_cols), UINT32_MAX},
    {"networks", "", COLS(network_cols), UINT32_MAX},
    {"people", "", COLS(user_cols), UINT32_MAX},
    {"grants", "", COLS(grant_cols), UINT32_MAX},
    {"sessions", "", COLS(session_cols), UINT32_MAX},
    {"events", "", COLS(event_cols), EVENTS_SHOWN},
};

/* NULL for a kind of row that has no such state. */
static const char *state_of(struct blob row)
{
    if (mp_find(row, "enabled").len > 0 && !mp_find_bool(row, "enabled")) {
        return "disabled";
    }
    if (mp_find(row, "works").len == 0) {
        return NULL;
    }
    return mp_find_bool(row, "works") ? "online" : "offline";
}

static void print_section(struct cli *c, const struct section *s, struct blob list)
{
    struct mp_reader r;
    struct mp_writer w;
    uint32_t count = 0;
    AUTO_BUF(rows, CLIENT_DOC_MAX);
    mp_writer_init(&w, &rows);
    mp_reader_init(&r, list);
    for (uint32_t left = mp_get_array(&r, UINT32_MAX);
         left > 0 && r.err == 0 && count < s->rows_max; left--) {
        const struct blob row = mp_skip(&r);
        char kind[16];
        struct mp_doc d;
        mp_find_str(row, "kind", kind, sizeof kind);
        if (strcmp(kind, s->kind) != 0) {
            continue;
        }
        mp_doc_begin(&w, &d);
        mp_doc_copy(&w, &d, row);
        mp_doc_str(&w, &d, "state", state_of(row));
        mp_doc_end(&w, &d);
        count++;
    }
    if (count > 0) {
        out_line(c, "");
        out_table(c, s->cols, s->cols_count, buf_blob(&rows), count, "");
    }
}

int cli_run_organization_panel(struct cli *c)
{
    struct buf path;
    util_path(&path, "/v1/organizations/", c->operands[0], "/panel");
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    const int rc = client_get(c, &path, &doc);
    if (rc == CLI_OK && c->json) {
        out_json(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        char name[OUT_NAME_MAX];
        char title[OUT_NAME_MAX + 16];
        mp_find_str(buf_blob(&doc), "name", name, sizeof name);
        (void)snprintf(title, sizeof title, "Organization %s", name);
        out_line(c, title);
        for (size_t i = 0; i < ARRAY_SIZE(sections); i++) {
            print_section(c, &sections[i], mp_find(buf_blob(&doc), sections[i].key));
        }
    }
    buf_fini(&path);
    return rc;
}
