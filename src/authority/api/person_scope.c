/* What people of one organization are told: rows that are its own, and of a user nothing that others have. */
#include "authority/api/person.h"

#include "authority/api/call_impl.h"
#include "authority/nouns/identity/organization.h"

static struct viewer viewer_of(const struct person_who *who)
{
    return (struct viewer){.user_id = who->user, .reach = who->reach};
}

static bool is_theirs(struct authority *a, const struct person_who *who, const struct scope *s,
                      struct blob row)
{
    const struct viewer v = viewer_of(who);
    char id[ORGANIZATION_MAX_BYTES + 1];
    mp_find_str(row, "id", id, sizeof id);
    if (id[0] == '\0') { /* of who may use one */
        mp_find_str(row, "resource_id", id, sizeof id);
    }
    return scope_has(state_db(a), s, &v, id);
}

static void put_names(struct db_stmt *st, struct mp_writer *w)
{
    uint32_t count = 0;
    size_t at = mp_list_begin(w);
    for (; db_step(st) == 1; count++) {
        mp_put_str(w, db_col_text(st, "name"));
    }
    mp_list_end(w, at, count);
    db_done(st);
}

void person_put_user(struct authority *a, const struct person_who *who, struct blob user,
                     struct mp_writer *w)
{
    const struct viewer v = viewer_of(who);
    char id[UUID_TEXT_MAX];
    struct mp_reader r;
    mp_find_str(user, "id", id, sizeof id);
    mp_reader_init(&r, user);
    uint32_t n = mp_get_map(&r, UINT16_MAX);
    mp_put_map(w, n);
    for (; n > 0 && r.err == 0; n--) {
        struct blob key = mp_get_str(&r, 64), value = mp_skip(&r);
        struct db_stmt *names = scope_of_user(state_db(a), key, &v, id);
        mp_put_strn(w, (const char *)key.data, key.len);
        if (names != NULL) {
            put_names(names, w);
        } else {
            mp_put_raw(w, value);
        }
    }
}

void person_forget_meant(char *text)
{
    char *from, *end;
    while ((from = strstr(text, QUERY_MEANT)) != NULL &&
           (end = strstr(from, QUERY_MEANT_END)) != NULL) {
        end += sizeof QUERY_MEANT_END - 1;
        memmove(from, end, strlen(end) + 1);
    }
}

/* Where the next page begins: a place right before something of theirs, for an id of others' is a name of theirs, and that there are
 * more is theirs to know. */
static void put_next(struct authority *a, const struct person_who *who, const struct scope *s,
                     struct blob doc, struct mp_writer *w)
{
    const struct viewer v = viewer_of(who);
    char after[128], next[ORGANIZATION_MAX_BYTES + 2] = "";
    mp_find_str(doc, "next_cursor", after, sizeof after);
    if (after[0] == '\0' || !scope_next(state_db(a), s, &v, after, next, sizeof next - 1)) {
        mp_put_raw(w, mp_find(doc, "next_cursor"));
        return;
    }
    const size_t len = strlen(next);
    if (len == 0) {
        mp_put_nil(w);
        return;
    }
    next[len - 1]--;
    next[len] = '~';
    next[len + 1] = '\0';
    mp_put_str(w, next);
}

static void put_row(struct authority *a, const struct person_who *who, const char *kind,
                    struct blob row, struct mp_writer *w)
{
    if (strcmp(kind, "users") == 0) {
        person_put_user(a, who, row, w);
    } else {
        mp_put_raw(w, row);
    }
}

int person_filter(struct authority *a, const struct person_who *who, const char *kind,
                  struct blob doc, struct buf *out, struct errmsg *em)
{
    const struct scope *scope = scope_find(kind);
    struct mp_writer w;
    struct mp_doc d;
    struct mp_reader r;
    if (scope == NULL) {
        return errmsg_set(em, -ERR_DENIED, "this needs a role in the cluster: auditor is enough");
    }
    mp_writer_init(&w, out);
    struct blob items = mp_find(doc, "items");
    if (items.len == 0) {
        put_row(a, who, kind, doc, &w);
        return is_theirs(a, who, scope, doc) ? out->err : -ERR_NOT_FOUND;
    }
    mp_reader_init(&r, items);
    uint32_t count = 0;
    mp_doc_begin(&w, &d);
    mp_doc_key(&w, &d, "items");
    size_t at = mp_list_begin(&w);
    for (uint32_t n = mp_get_array(&r, PAGE_MAX); n > 0 && r.err == 0; n--) {
        struct blob row = mp_skip(&r);
        if (is_theirs(a, who, scope, row)) {
            put_row(a, who, kind, row, &w);
            count++;
        }
    }
    mp_list_end(&w, at, count);
    mp_doc_key(&w, &d, "next_cursor");
    put_next(a, who, scope, doc, &w);
    mp_doc_end(&w, &d);
    return out->err;
}
