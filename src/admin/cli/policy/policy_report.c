#include "admin/cli/policy/policy_report.h"

#include "admin/cli/cli_util.h"

#define LINE_MAX_BYTES (4u << 20)
#define NAMES_SHOWN 5  /* of each kind of subject; --wide shows all */
#define LINES_SHOWN 20 /* of a list of conflicts or objects */

static const struct {
    const char *name;
    char sign;
} actions[] = {
    [ACTION_CREATE] = {"create", '+'},   [ACTION_UPDATE] = {"update", '~'},
    [ACTION_REPLACE] = {"replace", '!'}, [ACTION_DELETE] = {"delete", '-'},
    [ACTION_ADOPT] = {"adopt", '='},     [ACTION_DISOWN] = {"disown", '='},
    [ACTION_ACCEPT] = {"accept", '='},
};

static const struct policy_object *subject_of(const struct policy_difference *change)
{
    return change->wanted != NULL ? change->wanted : change->current;
}

static const char *value_of(const struct policy_object *o, size_t key)
{
    return o == NULL || o->values[key] == NULL ? "" : o->values[key];
}

static bool changes_key(const struct policy_difference *change, size_t key)
{
    return change->action != ACTION_DISOWN &&
           strcmp(value_of(change->current, key), value_of(change->wanted, key)) != 0;
}

/* Appends "FILE:LINE: expected ..., but ..." for an item of failed_tests. */
static void describe_failure(const struct policy_source *s, struct blob failure, struct buf *out)
{
    char actual[16], detail[400];
    const uint64_t index = (uint64_t)mp_find_int(failure, "test");
    if (index >= s->test_count) {
        return;
    }
    const struct policy_file_test *t = &s->tests[index];
    mp_find_str(failure, "actual", actual, sizeof actual);
    mp_find_str(failure, "detail", detail, sizeof detail);
    buf_addf(out, "%s:%zu: ", t->file, t->line);
    if (strcmp(actual, "invalid") == 0) {
        buf_add_str(out, detail);
        return;
    }
    buf_addf(out, "%s %s to %s%s%s: expected %s, got %s%s%s", t->subject_kind, t->subject, t->login,
             t->login[0] == '\0' ? "" : "@", t->resource, t->expected, actual,
             detail[0] == '\0' ? "" : " ", detail);
}

static uint32_t open_list(struct blob doc, const char *key, struct mp_reader *r)
{
    mp_reader_init(r, mp_find(doc, key));
    return mp_peek(r) == MP_ARRAY ? mp_get_array(r, UINT32_MAX) : 0;
}

/* --- text --- */

struct printer {
    struct cli *c;
    struct buf line;
};

static void flush_line(struct printer *p)
{
    out_line(p->c, buf_cstr(&p->line));
    buf_clear(&p->line);
}

static const char *plural(size_t count)
{
    return count == 1 ? "" : "s";
}

static void add_set_difference(struct buf *out, const char *set, const char *without, char sign)
{
    struct blob item;
    while (policy_set_next_missing(&set, &without, &item)) {
        buf_addf(out, "%s %c%.*s", out->data[out->len - 1] == ':' ? "" : ",", sign, (int)item.len,
                 (const char *)item.data);
    }
}

static void print_changed_key(struct printer *p, const struct policy_difference *change, size_t key)
{
    const struct policy_key *k = &policy_schema_of(subject_of(change)->kind)->keys[key];
    const char *before = value_of(change->current, key), *after = value_of(change->wanted, key);
    buf_addf(&p->line, "      %s:", k->name);
    if (policy_type_is_set(k->type)) {
        const bool whole = k->type == POLICY_DOMAIN_LIST;
        add_set_difference(&p->line, before, whole ? NULL : after, '-');
        add_set_difference(&p->line, after, whole ? NULL : before, '+');
    } else {
        buf_addf(&p->line, " %s -> %s", before[0] == '\0' ? "(default)" : before,
                 after[0] == '\0' ? "(default)" : after);
    }
    flush_line(p);
}

/* Applying such a change ends the grant's alert. */
static bool keeps_upgraded_protocol(const struct policy_difference *change)
{
    return change->current != NULL && change->current->unreviewed && change->wanted != NULL &&
           strcmp(policy_value(change->current, "protocol"),
                  policy_value(change->wanted, "protocol")) == 0;
}

static void print_change(struct printer *p, const struct policy_difference *change)
{
    const struct policy_object *o = subject_of(change);
    const struct policy_schema *s = policy_schema_of(o->kind);
    const bool stays = change->action == ACTION_DELETE && s->remove == NULL;
    buf_addf(&p->line, "  %c %s%s %s %s", actions[change->action].sign,
             change->adopted && change->action != ACTION_ADOPT ? "adopt and " : "",
             stays ? "clear" : actions[change->action].name, s->noun, o->name);
    if (keeps_upgraded_protocol(change)) {
        buf_addf(&p->line, ", and keep all that it opened before the upgrade (protocol: %s)",
                 policy_value(change->wanted, "protocol"));
    } else if (change->action == ACTION_ACCEPT) {
        buf_add_str(&p->line,
                    o->deleted || o->name_reused ? " as deleted" : " as changed manually");
    }
    if (o->file != NULL) {
        buf_addf(&p->line, " (%s:%zu)", o->file, o->line);
    }
    flush_line(p);
    if (change->action == ACTION_CREATE || (change->action == ACTION_DELETE && !stays)) {
        buf_add_str(&p->line, "      ");
        policy_object_format(o, &p->line);
        if (p->line.len > 6) {
            flush_line(p);
        }
        buf_clear(&p->line);
        return;
    }
    for (size_t key = 0; key < s->key_count; key++) {
        if (changes_key(change, key)) {
            print_changed_key(p, change, key);
        }
    }
    if (change->teams != NULL) {
        buf_add_str(&p->line, "      teams:");
        add_set_difference(&p->line, change->teams, NULL, change->wanted == NULL ? '-' : '+');
        flush_line(p);
    }
}

static void print_list(struct printer *p, const char *title, const struct buf *list)
{
    struct blob rest = buf_blob(list);
    size_t count = 0;
    if (rest.len > 0) {
        out_line(p->c, title);
    }
    for (; rest.len > 0; count++) {
        const uint8_t *end = memchr(rest.data, '\n', rest.len);
        const size_t len = end == NULL ? rest.len - 1 : (size_t)(end - rest.data);
        if (count < LINES_SHOWN || p->c->wide) {
            buf_addf(&p->line, "  %.*s", (int)len, (const char *)rest.data);
            flush_line(p);
        }
        rest = blob_of(rest.data + len + 1, rest.len - len - 1);
    }
    if (count > LINES_SHOWN && !p->c->wide) {
        buf_addf(&p->line, "  and %zu more, which --wide lists", count - LINES_SHOWN);
        flush_line(p);
    }
}

static void add_subjects(struct printer *p, struct blob group, enum policy_kind kind, bool *any)
{
    const struct policy_schema *s = policy_schema_of(kind);
    struct mp_reader r;
    const uint32_t count = open_list(group, s->section, &r);
    const uint32_t shown = count > NAMES_SHOWN && !p->c->wide ? NAMES_SHOWN : count;
    if (count == 0) {
        return;
    }
    buf_addf(&p->line, "%s%s%s ", *any ? "; " : "", s->noun, plural(count));
    for (uint32_t i = 0; i < shown; i++) {
        const struct blob name = mp_get_str(&r, SIZE_MAX);
        buf_add_str(&p->line, i == 0 ? "" : ", ");
        buf_add(&p->line, name.data, name.len);
    }
    if (shown < count) {
        buf_addf(&p->line, " and %u more", count - shown);
    }
    *any = true;
}

static void print_access_change(struct printer *p, struct blob group)
{
    char resource[POLICY_NAME_MAX_BYTES + 1], before[2048], after[2048], settings[512];
    const size_t sessions = (size_t)mp_find_int(group, "closed_sessions");
    bool any = false;
    mp_find_str(group, "resource", resource, sizeof resource);
    mp_find_str(group, "before", before, sizeof before);
    mp_find_str(group, "after", after, sizeof after);
    mp_find_str(group, "changed_settings", settings, sizeof settings);
    const bool gain = strcmp(before, "deny") == 0, loss = strcmp(after, "deny") == 0;
    buf_addf(&p->line, "  %c %s: ", loss ? '-' : gain ? '+' : '~', resource);
    add_subjects(p, group, POLICY_TEAM, &any);
    add_subjects(p, group, POLICY_USER, &any);
    add_subjects(p, group, POLICY_NODE, &any);
    flush_line(p);
    buf_addf(&p->line, "      %s", before);
    if (strcmp(before, after) != 0) {
        buf_addf(&p->line, " -> %s", after);
    }
    if (settings[0] != '\0' && !gain && !loss) {
        buf_addf(&p->line, "; the resource changes its %s", settings);
    }
    if (sessions > 0) {
        buf_addf(&p->line, "; closes %zu open session%s", sessions, plural(sessions));
    }
    flush_line(p);
}

/* This list is never shortened, because the reader decides by it. */
static void print_losses(struct printer *p, struct blob preview)
{
    struct mp_reader list;
    uint32_t count = open_list(preview, "not_restorable", &list);
    if (count > 0) {
        out_line(p->c, "Applying the earlier files again will not restore:");
    }
    for (; count > 0; count--) {
        const struct blob text = mp_get_str(&list, SIZE_MAX);
        buf_add_str(&p->line, "  ");
        buf_add(&p->line, text.data, text.len);
        flush_line(p);
    }
}

static void print_preview(struct printer *p, const struct policy_report *r)
{
    struct mp_reader list;
    uint32_t count = open_list(r->preview, "access_changes", &list);
    const bool complete = mp_find_bool(r->preview, "access_changes_complete");
    if (r->diff->change_count > 0) {
        out_line(p->c, count == 0 && complete ? "No access changes." : "Access changes:");
    }
    for (; count > 0; count--) {
        print_access_change(p, mp_skip(&list));
    }
    if (!complete) {
        out_line(p->c, "  This list is incomplete, because it reached the limit of a preview.");
    }
    print_losses(p, r->preview);
    count = open_list(r->preview, "failed_tests", &list);
    if (count > 0) {
        out_line(p->c, "Failed tests:");
    } else if (r->source->test_count > 0) {
        buf_addf(&p->line, "Tests passed: %zu assertion%s.", r->source->test_count,
                 plural(r->source->test_count));
        flush_line(p);
    }
    for (; count > 0; count--) {
        buf_add_str(&p->line, "  ");
        describe_failure(r->source, mp_skip(&list), &p->line);
        flush_line(p);
    }
}

void policy_report_text(struct cli *c, const struct policy_report *r)
{
    const struct policy_diff *d = r->diff;
    struct printer p = {.c = c};
    char hash[(2 * PKI_HASH_BYTES) + 1];
    buf_init(&p.line, LINE_MAX_BYTES);
    hex_encode(d->sha256, sizeof d->sha256, hash);
    if (d->change_count > 0) {
        buf_addf(&p.line, "Plan%s%.*s for policy %s has %zu change%s:", !d->too_large ? " " : "",
                 !d->too_large ? POLICY_PLAN_ID_LEN : 0, hash, r->source->policy, d->change_count,
                 plural(d->change_count));
        flush_line(&p);
    } else if (d->conflicts.len == 0) {
        buf_addf(&p.line, "Policy %s has no changes.", r->source->policy);
        flush_line(&p);
    }
    for (size_t i = 0; i < d->change_count; i++) {
        print_change(&p, &d->changes[i]);
    }
    print_list(
        &p, "Not in the files (--prune deletes these, and --disown releases them):", &d->leftovers);
    print_list(&p, "Owned by no policy:", &d->unowned);
    print_list(&p, "Accepted by name alone, because of --adopt:", &d->accounts);
    print_list(&p, "Conflicts:", &d->conflicts);
    if (mp_find(r->preview, "access_changes").len > 0) {
        print_preview(&p, r);
    }
    if (r->steps > 1) {
        buf_addf(&p.line,
                 "The plan exceeds one transaction, so it is applied in %zu steps. After an "
                 "interruption, run the command again.",
                 r->steps);
        flush_line(&p);
    }
    buf_fini(&p.line);
}

/* --- JSON --- */

static void put_items(struct mp_writer *w, const char *set, const char *without)
{
    const size_t at = mp_list_begin(w);
    struct blob item;
    uint32_t count = 0;
    for (; policy_set_next_missing(&set, &without, &item); count++) {
        mp_put_strn(w, (const char *)item.data, item.len);
    }
    mp_list_end(w, at, count);
}

static void put_changed_key(struct mp_writer *w, const struct policy_difference *change, size_t key)
{
    const char *before = value_of(change->current, key), *after = value_of(change->wanted, key);
    struct mp_doc d;
    mp_doc_begin(w, &d);
    const enum policy_type type = policy_schema_of(subject_of(change)->kind)->keys[key].type;
    if (policy_type_is_set(type)) {
        const bool whole = type == POLICY_DOMAIN_LIST;
        mp_doc_key(w, &d, "added");
        put_items(w, after, whole ? NULL : before);
        mp_doc_key(w, &d, "removed");
        put_items(w, before, whole ? NULL : after);
    } else {
        mp_doc_str(w, &d, "before", before[0] == '\0' ? NULL : before);
        mp_doc_str(w, &d, "after", after[0] == '\0' ? NULL : after);
    }
    mp_doc_end(w, &d);
}

static void put_teams(struct mp_writer *w, const struct policy_difference *change)
{
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "added");
    put_items(w, change->wanted != NULL ? change->teams : NULL, NULL);
    mp_doc_key(w, &d, "removed");
    put_items(w, change->wanted == NULL ? change->teams : NULL, NULL);
    mp_doc_end(w, &d);
}

static void put_change(struct mp_writer *w, const struct policy_difference *change)
{
    const struct policy_object *o = subject_of(change);
    const struct policy_schema *s = policy_schema_of(o->kind);
    struct mp_doc d, settings;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "action", actions[change->action].name);
    mp_doc_str(w, &d, "kind", s->noun);
    mp_doc_str(w, &d, "name", o->name);
    mp_doc_bool(w, &d, "adopted", change->adopted);
    if (o->file != NULL) {
        mp_doc_str(w, &d, "file", o->file);
        mp_doc_int(w, &d, "line", (int64_t)o->line);
    }
    mp_doc_key(w, &d, "settings");
    mp_doc_begin(w, &settings);
    for (size_t key = 0; key < s->key_count; key++) {
        if (changes_key(change, key)) {
            mp_doc_key(w, &settings, s->keys[key].name);
            put_changed_key(w, change, key);
        }
    }
    if (change->teams != NULL) {
        mp_doc_key(w, &settings, "teams");
        put_teams(w, change);
    }
    mp_doc_end(w, &settings);
    mp_doc_end(w, &d);
}

static void put_lines(struct mp_writer *w, struct mp_doc *d, const char *key,
                      const struct buf *list)
{
    char *text = xasprintf("%.*s", (int)list->len, list->len == 0 ? "" : (const char *)list->data);
    mp_doc_key(w, d, key);
    put_items(w, text, NULL);
    free(text);
}

static void put_preview(struct mp_writer *w, struct mp_doc *d, const struct policy_report *r)
{
    static const char *const copied[] = {"access_changes", "access_changes_complete",
                                         "closed_sessions", "not_restorable"};
    struct mp_reader list;
    struct buf text;
    for (size_t i = 0; i < ARRAY_SIZE(copied); i++) {
        const struct blob value = mp_find(r->preview, copied[i]);
        if (value.len > 0) {
            mp_doc_key(w, d, copied[i]);
            mp_put_raw(w, value);
        }
    }
    uint32_t count = open_list(r->preview, "failed_tests", &list);
    mp_doc_key(w, d, "failed_tests");
    mp_put_array(w, count);
    for (; count > 0; count--) {
        buf_init(&text, LINE_MAX_BYTES);
        describe_failure(r->source, mp_skip(&list), &text);
        mp_put_str(w, buf_cstr(&text));
        buf_fini(&text);
    }
}

void policy_report_json(struct cli *c, const struct policy_report *r)
{
    const struct policy_diff *diff = r->diff;
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(doc, POLICY_DOC_MAX_BYTES);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "policy_name", r->source->policy);
    mp_doc_hex(&w, &d, "plan", blob_of(diff->sha256, diff->too_large ? 0 : PKI_HASH_BYTES));
    mp_doc_int(&w, &d, "revision", (int64_t)r->revision + (int64_t)r->applied_steps);
    mp_doc_int(&w, &d, "steps", (int64_t)r->steps);
    mp_doc_int(&w, &d, "applied_steps", (int64_t)r->applied_steps);
    if (r->applied_steps > 0 && !r->applied) {
        mp_doc_int(&w, &d, "outstanding_removals", (int64_t)r->outstanding.removals);
        mp_doc_int(&w, &d, "outstanding_edits", (int64_t)r->outstanding.edits);
    }
    mp_doc_bool(&w, &d, "applied", r->applied);
    mp_doc_bool(&w, &d, "drift", policy_diff_has_drift(diff));
    mp_doc_str(&w, &d, "required_role", method_right_name(diff->required_role));
    mp_doc_key(&w, &d, "changes");
    mp_put_array(&w, (uint32_t)diff->change_count);
    for (size_t i = 0; i < diff->change_count; i++) {
        put_change(&w, &diff->changes[i]);
    }
    mp_doc_int(&w, &d, "postponed_adoptions", 0); /* scripts may read it */
    put_lines(&w, &d, "leftovers", &diff->leftovers);
    put_lines(&w, &d, "unowned", &diff->unowned);
    put_lines(&w, &d, "accepted_accounts", &diff->accounts);
    put_lines(&w, &d, "conflicts", &diff->conflicts);
    mp_doc_key(&w, &d, "warnings");
    mp_put_array(&w, (uint32_t)r->source->warning_count);
    for (size_t i = 0; i < r->source->warning_count; i++) {
        mp_put_str(&w, r->source->warnings[i]);
    }
    put_preview(&w, &d, r);
    mp_doc_end(&w, &d);
    out_json(c, buf_blob(&doc));
}
