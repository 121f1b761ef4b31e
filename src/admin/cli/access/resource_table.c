/* The output of `rap ls`. */
#include "admin/cli/access/cli_use.h"

#include "admin/cli/access/resource_filter.h"
#include "base/clock.h"
#include "client/login/resource_list.h"
#include "wire/messages/ssh_login.h"

#define CELL_MAX_BYTES 16384
#define SHORTENED_MIN_COLUMNS 12
#define SCREEN_ROWS 40

enum ls_column {
    LS_RESOURCE,
    LS_ORGANIZATION,
    LS_PROTOCOL,
    LS_STATUS,
    LS_ACCOUNTS,
    LS_NOTES,
    LS_LABELS,
    LS_DESCRIPTION,
    LS_COLUMNS
};

static const struct out_col ls_columns[LS_COLUMNS] = {
    {"RESOURCE", "name", OUT_TEXT},     {"ORGANIZATION", "organization_id", OUT_TEXT},
    {"PROTOCOL", "protocol", OUT_TEXT}, {"STATUS", "status", OUT_STATE},
    {"ACCOUNTS", "accounts", OUT_TEXT}, {"NOTES", "notes", OUT_TEXT},
    {"LABELS", "labels", OUT_TEXT},     {"DESCRIPTION", "purpose", OUT_TEXT | OUT_WIDE},
};

/* --- cells --- */

static void add_separator(struct buf *cell, const char *separator)
{
    buf_add_str(cell, cell->len == 0 ? "" : separator);
}

static void add_account_list(const char *accounts, const char *suffix, struct buf *cell)
{
    for (struct blob rest = blob_str(accounts), one; account_list_next(&rest, &one);) {
        add_separator(cell, ", ");
        buf_add(cell, one.data, one.len);
        buf_add_str(cell, suffix);
    }
}

/* The accounts that only a confirmation would add to those in `listed`. */
static void add_unconfirmed_accounts(struct blob row, const char *listed, struct buf *cell)
{
    char accounts[LISTED_ACCOUNTS_MAX_BYTES + 1], seen[sizeof accounts];
    struct mp_reader items;
    text_copy(seen, sizeof seen, blob_str(listed));
    mp_reader_init(&items, mp_find(row, "confirmations"));
    for (uint32_t n = mp_get_array(&items, UINT32_MAX); n > 0 && items.err == 0; n--) {
        mp_find_str(mp_skip(&items), "accounts", accounts, sizeof accounts);
        accounts_add(seen, sizeof seen - 1, accounts);
    }
    const char *added = seen + strlen(listed);
    add_account_list(added + (added[0] == ','), " after confirmation", cell);
}

static void format_accounts(struct blob row, struct buf *cell)
{
    struct listed_resource resource;
    char terms[sizeof resource.accounts];
    listed_resource_read(row, &resource);
    mp_find_str(row, "personal_terms", terms, sizeof terms);
    accounts_add(resource.accounts, sizeof resource.accounts - 1, terms);
    add_account_list(resource.accounts, "", cell);
    add_unconfirmed_accounts(row, resource.accounts, cell);
    add_account_list(resource.requestable, " on request", cell);
}

static const char *describe_denial(struct blob row)
{
    static const char *const texts[][2] = {{"outside_hours", "outside its schedule"},
                                           {"requires_browser", "only in the web console"},
                                           {"cannot_record", "denied: cannot be recorded"},
                                           {"unconfirmed", "confirm"},
                                           {"cannot_confirm", "denied: this login cannot confirm"},
                                           {"device_unapproved", "only from an approved device"},
                                           {"excludes_device", "not from this device"}};
    char state[32];
    mp_find_str(row, "state", state, sizeof state);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        if (strcmp(state, texts[i][0]) == 0) {
            return texts[i][1];
        }
    }
    return "denied";
}

static void format_notes(struct blob row, struct buf *cell)
{
    static const struct {
        const char *prefix, *key;
        enum out_format format;
    } notes[] = {{"expires ", "expires_at", OUT_AGE},
                 {"", "hours", OUT_TEXT},
                 {"only to ", "access_rules", OUT_TEXT},
                 {"alias ", "alias", OUT_TEXT}};
    char verdict[16], health[16];
    struct listed_resource resource;
    listed_resource_read(row, &resource);
    mp_find_str(row, "verdict", verdict, sizeof verdict);
    mp_find_str(row, "health", health, sizeof health);
    if (strcmp(verdict, "deny") == 0) {
        buf_add_str(cell, describe_denial(row));
    } else if (resource.needs_request && resource.requestable[0] == '\0') {
        buf_add_str(cell, "on request");
    }
    if (strcmp(health, "degraded") == 0) {
        add_separator(cell, "; ");
        buf_add_str(cell, "works through another node");
    }
    for (size_t i = 0; i < ARRAY_SIZE(notes); i++) {
        const struct blob value = mp_find(row, notes[i].key);
        if (value.len > 1) {
            add_separator(cell, "; ");
            buf_add_str(cell, notes[i].prefix);
            out_cell(value, notes[i].format, clock_wall_ms(), cell);
        }
    }
}

static void format_labels(struct blob row, struct buf *cell)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(row, "labels"));
    for (uint32_t left = mp_get_array(&r, UINT32_MAX); left > 0 && r.err == 0; left--) {
        const struct blob label = mp_get_str(&r, SIZE_MAX);
        if (!resource_label_is_internal(label)) {
            add_separator(cell, ",");
            buf_add(cell, label.data, label.len);
        }
    }
}

static void format_ls_cell(struct blob row, enum ls_column column, struct buf *cell)
{
    const struct blob value = mp_find(row, ls_columns[column].key);
    buf_clear(cell);
    if (column == LS_ACCOUNTS) {
        format_accounts(row, cell);
    } else if (column == LS_NOTES) {
        format_notes(row, cell);
    } else if (column == LS_LABELS) {
        format_labels(row, cell);
    } else if (value.len > 1) {
        out_cell(value, OUT_TEXT, 0, cell);
    }
}

/* --- the table --- */

static uint32_t begin_resources(struct blob doc, struct mp_reader *ret)
{
    mp_reader_init(ret, mp_find(doc, "resources"));
    return mp_get_array(ret, UINT32_MAX);
}

/* A column that is empty in every row has the width 0. */
static void measure_ls_columns(const struct cli *c, struct blob doc, size_t ret[LS_COLUMNS])
{
    struct mp_reader r;
    AUTO_BUF(cell, CELL_MAX_BYTES);
    for (uint32_t left = begin_resources(doc, &r); left > 0 && r.err == 0; left--) {
        const struct blob row = mp_skip(&r);
        for (enum ls_column i = 0; i < (c->wide ? LS_COLUMNS : LS_DESCRIPTION); i++) {
            const size_t title = strlen(ls_columns[i].title);
            format_ls_cell(row, i, &cell);
            if (cell.len > ret[i]) {
                ret[i] = cell.len > title ? cell.len : title;
            }
        }
    }
}

/* Shortens the labels and notes before out_table shortens the accounts. Returns whether the table was too wide. */
static bool fit_ls_columns(size_t terminal, size_t widths[LS_COLUMNS])
{
    size_t total = 0;
    for (size_t i = 0; i < LS_COLUMNS; i++) {
        total += widths[i] + (i > 0 && widths[i] > 0 ? 2 : 0);
    }
    const bool too_wide = total > terminal;
    for (; total > terminal; total--) {
        size_t *wider = &widths[widths[LS_NOTES] > widths[LS_LABELS] ? LS_NOTES : LS_LABELS];
        if (*wider <= SHORTENED_MIN_COLUMNS) {
            break;
        }
        --*wider;
    }
    return too_wide;
}

static void put_ls_row(struct blob row, const size_t widths[LS_COLUMNS], struct mp_writer *w)
{
    struct mp_doc d;
    AUTO_BUF(cell, CELL_MAX_BYTES);
    mp_doc_begin(w, &d);
    for (enum ls_column i = 0; i < LS_COLUMNS; i++) {
        if (widths[i] > 0) {
            format_ls_cell(row, i, &cell);
            out_cut(&cell, widths[i]);
            mp_doc_str(w, &d, ls_columns[i].key, buf_cstr(&cell));
        }
    }
    mp_doc_end(w, &d);
}

static void print_ls_table(struct cli *c, struct blob doc)
{
    struct out_col shown[LS_COLUMNS];
    size_t widths[LS_COLUMNS] = {0}, shown_count = 0;
    struct mp_reader r;
    struct mp_writer w;
    measure_ls_columns(c, doc, widths);
    const bool too_wide = c->columns > 0 && !c->wide && fit_ls_columns(c->columns, widths);
    for (size_t i = 0; i < LS_COLUMNS; i++) {
        if (widths[i] > 0) {
            shown[shown_count++] = ls_columns[i];
        }
    }
    AUTO_BUF(rows, SIZE_MAX);
    mp_writer_init(&w, &rows);
    const uint32_t count = begin_resources(doc, &r);
    for (uint32_t i = 0; i < count; i++) {
        put_ls_row(mp_skip(&r), widths, &w);
    }
    out_table(c, shown, shown_count, buf_blob(&rows), count, "");
    fflush(c->out);
    if (too_wide) {
        cli_note(c, "some cells are shortened; add --wide to see them in full");
    }
    if (c->columns > 0 && count > SCREEN_ROWS) {
        cli_note(c, "%u resources; filter them as in `rap ls web ssh env=prod`", count);
    }
}

static void filter_resources(const struct cli *c, struct blob doc, struct buf *out)
{
    const char *terms[1 + CLI_MORE_MAX] = {c->operands[0]};
    memcpy((void *)(terms + 1), (const void *)c->more, c->more_count * sizeof *terms);
    resource_filter_apply(
        &(struct resource_filter){.terms = terms,
                                  .terms_count = c->operands[0] == NULL ? 0 : 1 + c->more_count,
                                  .search = cli_get(c, "search")},
        doc, out);
}

void use_show_resources(struct cli *c, struct blob doc)
{
    struct mp_reader r;
    AUTO_BUF(matching, SIZE_MAX);
    filter_resources(c, doc, &matching);
    const uint32_t total = begin_resources(doc, &r);
    if (c->json) {
        out_doc(c, buf_blob(&matching));
        return;
    }
    fflush(c->out);
    if (total == 0) {
        cli_note(c, "You have no grants. Ask an administrator for access.");
    } else if (begin_resources(buf_blob(&matching), &r) == 0) {
        cli_note(c,
                 "No resource matches the filter. `rap ls` lists all of yours (%u). A filter is "
                 "part of a name, a protocol or KEY=VALUE, without wildcards or negation.",
                 total);
    } else {
        print_ls_table(c, buf_blob(&matching));
    }
}
