#include "admin/cli/deployment/cli_workload_plan.h"

#include "admin/cli/cli_util.h"
#include "wire/said.h"
#include "wire/workload_diff.h"

#define HIDDEN "(hidden)"

static uint32_t open_list(struct mp_reader *r, struct blob list)
{
    mp_reader_init(r, list);
    return mp_peek(r) == MP_ARRAY ? mp_get_array(r, UINT32_MAX) : 0;
}

static bool list_has(struct blob list, struct blob text)
{
    struct mp_reader r;
    for (uint32_t n = open_list(&r, list); n > 0 && r.err == 0; n--) {
        if (blob_equal(mp_get_str(&r, SIZE_MAX), text)) {
            return true;
        }
    }
    return false;
}

static bool list_includes(struct blob all, struct blob some)
{
    struct mp_reader r;
    for (uint32_t n = open_list(&r, some); n > 0 && r.err == 0; n--) {
        if (!list_has(all, mp_get_str(&r, SIZE_MAX))) {
            return false;
        }
    }
    return true;
}

bool workload_lists_equal(struct blob a, struct blob b)
{
    return list_includes(a, b) && list_includes(b, a);
}

static struct blob find_text(struct blob doc, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    return mp_peek(&r) == MP_STR ? mp_get_str(&r, SIZE_MAX) : blob_of(NULL, 0);
}

/* --- changed fields --- */

struct changes {
    struct mp_writer *w;
    uint32_t count;
};

/* An empty value is null. */
static void put_change(struct changes *all, const char *field, struct blob old, struct blob new)
{
    const struct blob values[] = {old, new};
    struct mp_doc d;
    mp_doc_begin(all->w, &d);
    mp_doc_str(all->w, &d, "field", field);
    for (size_t i = 0; i < ARRAY_SIZE(values); i++) {
        mp_doc_key(all->w, &d, i == 0 ? "old" : "new");
        if (values[i].len == 0) {
            mp_put_nil(all->w);
        } else {
            mp_put_strn(all->w, (const char *)values[i].data, values[i].len);
        }
    }
    mp_doc_end(all->w, &d);
    all->count++;
}

/* The NAME of the JSON string "NAME=value". */
static struct blob pair_name(struct blob pair)
{
    const uint8_t *equals = memchr(pair.data, '=', pair.len);
    return blob_of(pair.data + 1, equals == NULL ? 0 : (size_t)(equals - pair.data) - 1);
}

static struct blob find_pair(struct blob list, struct blob name)
{
    struct blob pair, last = blob_of(NULL, 0);
    for (size_t i = 0; list.len > 0 && said_string_at(list, i, &pair) == 1; i++) {
        last = blob_equal(pair_name(pair), name) ? pair : last;
    }
    return last;
}

/* Variables and files often contain credentials, and plans end up in CI logs, so only their names are shown. */
static void put_pair_changes(struct changes *all, const struct workload_change *change)
{
    const struct blob sides[] = {change->after, change->before};
    struct blob pair;
    for (size_t side = 0; side < ARRAY_SIZE(sides); side++) {
        for (size_t i = 0; sides[side].len > 0 && said_string_at(sides[side], i, &pair) == 1; i++) {
            const struct blob name = pair_name(pair);
            const struct blob old = find_pair(change->before, name);
            const struct blob new = find_pair(change->after, name);
            if (!blob_equal(old, new) && (side == 0 || new.len == 0)) {
                char *field = xasprintf("%s.%.*s", change->field, (int)name.len,
                                        (const char *)name.data);
                put_change(all, field, blob_str(old.len > 0 ? HIDDEN : ""),
                           blob_str(new.len > 0 ? HIDDEN : ""));
                free(field);
            }
        }
    }
}

static void on_change(void *data, const struct workload_change *change)
{
    const uint32_t count = ((struct changes *)data)->count;
    if (strcmp(change->field, "env") != 0 && strcmp(change->field, "files") != 0) {
        put_change(data, change->field, change->before, change->after);
        return;
    }
    put_pair_changes(data, change);
    if (((struct changes *)data)->count == count) {
        put_change(data, change->field, blob_str(HIDDEN), blob_str(HIDDEN));
    }
}

static void put_placement_change(struct changes *all, struct blob old, struct blob new)
{
    AUTO_BUF(before, CLIENT_DOC_MAX);
    AUTO_BUF(after, CLIENT_DOC_MAX);
    if (old.len > 0) {
        out_cell(old, OUT_TEXT, 0, &before);
    }
    out_cell(new, OUT_TEXT, 0, &after);
    put_change(all, "placement", buf_blob(&before), buf_blob(&after));
}

/* --- nodes --- */

/* The nodes that run the workload, or that would if it were not stopped. */
static void put_instance_names(struct blob workload, struct buf *out)
{
    struct mp_reader r;
    struct mp_writer w;
    const uint32_t count = open_list(&r, mp_find(workload, "instances"));
    buf_init(out, CLIENT_DOC_MAX);
    mp_writer_init(&w, out);
    mp_put_array(&w, count);
    for (uint32_t i = 0; i < count; i++) {
        mp_put_raw(&w, mp_find(mp_skip(&r), "node_name"));
    }
}

/* The members of `list` that are in `other`, or that are not. */
static void put_nodes(struct mp_writer *w, struct blob list, struct blob other, bool in_other)
{
    struct mp_reader r;
    uint32_t count = 0;
    const size_t at = mp_list_begin(w);
    for (uint32_t n = open_list(&r, list); n > 0 && r.err == 0; n--) {
        const struct blob name = mp_get_str(&r, SIZE_MAX);
        if (list_has(other, name) == in_other) {
            mp_put_strn(w, (const char *)name.data, name.len);
            count++;
        }
    }
    mp_list_end(w, at, count);
}

static bool is_stopped(struct blob workload)
{
    return blob_equal(find_text(workload, "desired"), blob_str("stopped"));
}

static bool is_unapproved(struct blob workload)
{
    return find_text(workload, "digest").len > 0 && find_text(workload, "approved_by").len == 0;
}

static bool has_open_rollout(struct blob workload)
{
    const struct blob status = find_text(workload, "rollout");
    return status.len > 0 && !blob_equal(status, blob_str("done")) &&
           !blob_equal(status, blob_str("ended"));
}

static void put_plan(struct blob before, struct blob after, struct mp_writer *w)
{
    const struct blob none = blob_of(NULL, 0), staged = find_text(after, "rollout_manifest");
    const struct blob old_places = mp_find(before, "places"), new_places = mp_find(after, "places");
    const bool moves = !workload_lists_equal(old_places, new_places);
    struct changes changes = {.w = w};
    struct mp_doc d;
    struct buf instances;
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "changes");
    const size_t at = mp_list_begin(w);
    workload_diff(before.len == 0 ? blob_str("{}") : find_text(before, "manifest"),
                  staged.len > 0 ? staged : find_text(after, "manifest"), &changes, on_change);
    const bool restarts = changes.count > 0;
    if (moves) {
        put_placement_change(&changes, old_places, new_places);
    }
    mp_list_end(w, at, changes.count);

    put_instance_names(before, &instances);
    const struct blob selected = mp_find(after, "node_names");
    const bool replaced = !workload_lists_equal(selected, buf_blob(&instances));
    mp_doc_str(w, &d, "action",
               before.len == 0                 ? "create"
               : changes.count > 0 || replaced ? "change"
                                               : "unchanged");
    const struct blob old = is_stopped(before) || is_unapproved(before) ? none
                                                                        : buf_blob(&instances);
    const struct blob new = is_stopped(after) || is_unapproved(after) ? none : selected;
    mp_doc_key(w, &d, "start_nodes");
    put_nodes(w, new, old, false);
    mp_doc_key(w, &d, "restart_nodes");
    put_nodes(w, restarts ? new : none, old, true);
    mp_doc_key(w, &d, "stop_nodes");
    put_nodes(w, old, new, false);
    mp_doc_bool(w, &d, "stays_stopped", is_stopped(after));
    mp_doc_bool(w, &d, "needs_approval",
                is_unapproved(after) ||
                    blob_equal(find_text(after, "rollout"), blob_str("unapproved")));
    mp_doc_bool(w, &d, "ends_rollout", has_open_rollout(before) && !has_open_rollout(after));
    if (mp_find(after, "warnings").len > 0) {
        mp_doc_key(w, &d, "warnings");
        mp_put_raw(w, mp_find(after, "warnings"));
    }
    mp_doc_end(w, &d);
    buf_fini(&instances);
}

/* --- output --- */

static void print_changes(struct cli *c, struct blob plan, struct buf *line)
{
    struct mp_reader r;
    for (uint32_t n = open_list(&r, mp_find(plan, "changes")); n > 0 && r.err == 0; n--) {
        const struct blob change = mp_skip(&r), field = find_text(change, "field");
        const struct blob old = find_text(change, "old"), new = find_text(change, "new");
        buf_clear(line);
        buf_add_str(line, old.len == 0 ? "  + " : new.len == 0 ? "  - " : "  ~ ");
        buf_add(line, field.data, field.len);
        buf_add_str(line, ": ");
        buf_add(line, old.data, old.len);
        buf_add_str(line, old.len > 0 && new.len > 0 ? " -> " : "");
        buf_add(line, new.data, new.len);
        out_line(c, buf_cstr(line));
    }
}

static void print_text(struct cli *c, struct blob name, struct blob plan)
{
    static const char *const nodes[][2] = {
        {"start_nodes", "Starts"}, {"restart_nodes", "Restarts"}, {"stop_nodes", "Stops"}};
    static const char *const notes[][2] = {
        {"stays_stopped", "  The workload stays stopped."},
        {"needs_approval", "  The manifest does not run until a second user approves it."},
        {"ends_rollout",
         "  The unfinished rollout ends, and nodes that have another manifest restart."}};
    const struct blob action = find_text(plan, "action");
    AUTO_BUF(line, CLIENT_DOC_MAX);
    buf_addf(&line, "%.*s: %.*s", (int)name.len, (const char *)name.data, (int)action.len,
             (const char *)action.data);
    out_line(c, buf_cstr(&line));
    print_changes(c, plan, &line);
    for (size_t i = 0; i < ARRAY_SIZE(nodes); i++) {
        struct mp_reader r;
        if (open_list(&r, mp_find(plan, nodes[i][0])) > 0) {
            buf_clear(&line);
            out_cell(mp_find(plan, nodes[i][0]), OUT_TEXT, 0, &line);
            fprintf(c->out, "  %s on %s.\n", nodes[i][1], buf_cstr(&line));
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(notes); i++) {
        if (mp_find_bool(plan, notes[i][0])) {
            out_line(c, notes[i][1]);
        }
    }
    struct mp_reader warnings;
    for (uint32_t n = open_list(&warnings, mp_find(plan, "warnings")); n > 0; n--) {
        const struct blob text = mp_get_str(&warnings, SIZE_MAX);
        buf_clear(&line);
        buf_add_str(&line, "  ! ");
        buf_add(&line, text.data, text.len);
        out_line(c, buf_cstr(&line));
    }
}

void workload_plan_print(struct cli *c, struct blob before, struct blob after)
{
    struct mp_writer w;
    AUTO_BUF(plan, CLIENT_DOC_MAX);
    mp_writer_init(&w, &plan);
    put_plan(before, after, &w);
    const struct blob name = find_text(after, "name");
    if (c->json) {
        const bool reverts = strcmp(c->cmd->verb, "revert") == 0;
        struct util_body doc;
        util_body_begin(&doc);
        mp_doc_bool(&doc.w, &doc.d, "dry_run", true);
        mp_doc_str(&doc.w, &doc.d, "method", reverts ? "workload.revert" : "workload.apply");
        mp_doc_str(&doc.w, &doc.d, "command", reverts ? "workload_revert" : "workload_apply");
        mp_doc_key(&doc.w, &doc.d, "name");
        mp_put_strn(&doc.w, (const char *)name.data, name.len);
        mp_doc_copy(&doc.w, &doc.d, buf_blob(&plan));
        out_json(c, util_body_end(&doc));
        util_body_fini(&doc);
    } else {
        print_text(c, name, buf_blob(&plan));
    }
}
