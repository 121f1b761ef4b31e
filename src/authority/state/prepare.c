/* A request becomes the body of a command, field by field. fsm_said.c has the other half: what was made here is held against
 * what the person signed. */
#include "authority/state/command.h"
#include "authority/state/step_up.h"
#include "base/clock.h"
#include "base/quantity.h"
#include "base/rng.h"

struct uuid prepare_id(const struct prepare *p)
{
    enum { ID_BYTES = 10 };
    struct new_ids *n = p->ids;
    if (n->left == 0) {
        rng_bytes(n->random, sizeof n->random);
        n->left = sizeof n->random / ID_BYTES;
    }
    n->left--;
    return uuid_make(p->now_ms, n->random + n->left * ID_BYTES);
}

struct blob prepare_text(const struct prepare *p, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(p->args, key));
    return mp_peek(&r) == MP_STR ? mp_get_str(&r, SIZE_MAX) : blob_of(NULL, 0);
}

uint64_t prepare_switch(const struct prepare *p, const char *key)
{
    struct blob v = mp_find(p->args, key);
    return v.len == 0 ? SWITCH_KEEP : mp_find_int(p->args, key) != 0 ? SWITCH_ON : SWITCH_OFF;
}

int prepare_too_long(const struct prepare *p, const char *key, size_t max)
{
    return errmsg_set(p->em, -ERR_TOO_LARGE, "%s must be at most %zu bytes long", key, max);
}

int prepare_reason_given(const struct prepare *p, struct blob reason)
{
    return reason.len > 0
               ? 0
               : errmsg_set(p->em, -ERR_INVALID, "a reason is required: add --reason TEXT");
}

struct prepare_memory {
    struct prepare_memory *next;
    uint8_t bytes[];
};

void *prepare_memory(struct prepare *p, size_t len)
{
    struct prepare_memory *m = xmalloc(sizeof *m + len);
    m->next = p->memory;
    p->memory = m;
    return m->bytes;
}

static void free_memory(struct prepare *p)
{
    while (p->memory != NULL) {
        struct prepare_memory *next = p->memory->next;
        free(p->memory);
        p->memory = next;
    }
}

/* One field of the command that is being made. */
struct making {
    struct prepare *p;
    const struct method *method;
    const struct how *how;
    const struct msg_field *field;
    void *at;
    const char *key; /* of the argument */
    struct db_stmt
        *held; /* the row that changes, while its values are looked at; NULL: there is none */
    char held_id[ORGANIZATION_MAX_BYTES + 1];
    bool skips_errors; /* a field that cannot be made stays empty */
};

/* The argument that the request's member became: of the path when name is NULL. NULL: the method has no such member. */
static const struct method_field *find_argument(const struct method *m, const char *name)
{
    for (const struct method_field *f = m->fields; f < m->fields + METHOD_FIELDS_MAX; f++) {
        if (f->name != NULL && (name == NULL ? f->in == METHOD_PATH : strcmp(f->name, name) == 0)) {
            return f;
        }
    }
    return NULL;
}

static void put_number(const struct making *k, uint64_t v)
{
    switch ((enum msg_type)k->field->type) {
        case MSG_U64:
            *(uint64_t *)k->at = v;
            return;
        case MSG_I64:
            *(int64_t *)k->at = (int64_t)v;
            return;
        case MSG_FLAG:
            *(bool *)k->at = v != 0;
            return;
        case MSG_ID:
            *(struct uuid *)k->at = UUID_NIL;
            return;
        case MSG_STR:
        case MSG_BIN:
        case MSG_FIX:
        case MSG_LIST:
            break;
    }
    CHECK(false);
}

/* What changes, and what it has: whoever asks says only what is to be different. */
static void open_held(struct making *k)
{
    command_text((enum msg_type)k->field->type, k->at, k->held_id, sizeof k->held_id);
    struct db_stmt *st = db_prepare(fsm_db(k->p->fsm), k->how->held);
    db_bind_text(st, k->held_id);
    if (db_step(st) == 1) {
        k->held = st;
    } else {
        db_done(st);
    }
}

static bool keeps(const struct making *k, bool said)
{
    return !said && k->how->keeps && k->held != NULL;
}

static int make_named(struct making *k, const char *key)
{
    char text[256], other[256] = "";
    mp_find_str(k->p->args, key, text, sizeof text);
    if (k->how->ended_by != NULL) {
        const struct method_field *f = find_argument(k->method, k->how->ended_by);
        mp_find_str(k->p->args, method_key(f), other, sizeof other);
    }
    *(struct uuid *)k->at = UUID_NIL;
    if (k->how->not_for_tenants && k->p->tenant.user_id != NULL && text[0] != '\0') {
        return errmsg_set(k->p->em, -ERR_DENIED, "only a cluster administrator can use --%s",
                          k->how->key);
    }
    if (keeps(k, text[0] != '\0' || other[0] != '\0')) {
        const char *held = db_col_text(k->held, k->how->field);
        return held[0] == '\0' ? 0 : uuid_parse(held, k->at);
    }
    const struct method_field *f = find_argument(k->method, k->how->key);
    bool none = text[0] == '\0' ? f != NULL && !f->required
                                : k->how->none != NULL && strcmp(text, k->how->none) == 0;
    return none ? 0 : query_resolve(k->p->fsm, k->how->rows, text, k->at, k->p->em);
}

static void make_text(struct making *k)
{
    struct blob text = prepare_text(k->p, k->key), *ret = k->at;
    if (keeps(k, text.len > 0)) {
        *ret = blob_str(db_col_text(k->held, k->how->field));
    } else if (text.len == 0 && k->how->word != NULL) {
        *ret = blob_str(k->how->word);
    } else {
        *ret = k->how->none != NULL && blob_equal(text, blob_str(k->how->none)) ? blob_str("")
                                                                                : text;
    }
}

static int make_hex(struct making *k)
{
    const struct blob text = prepare_text(k->p, k->key);
    const struct method_field *f = find_argument(k->method, k->how->key);
    const size_t len = k->field->type == MSG_FIX ? k->field->max : text.len / 2;
    char *copy = prepare_memory(k->p, text.len + 1);
    uint8_t *bytes = prepare_memory(k->p, len);
    if (text.len == 0 && !f->required) {
        return 0;
    }
    text_copy(copy, text.len + 1, text);
    *(struct blob *)k->at = blob_of(bytes, len);
    return hex_decode(copy, bytes, len) == 0
               ? 0
               : errmsg_set(k->p->em, -ERR_INVALID, "%s must be %zu hex-encoded bytes", k->key,
                            len);
}

static void make_list(struct making *k)
{
    struct mp_reader r;
    struct mp_list *l = k->at;
    mp_reader_init(&r, mp_find(k->p->args, k->key));
    if (mp_peek(&r) == MP_ARRAY) {
        l->count = mp_get_array(&r, 1024);
        l->raw = blob_of(r.p, (size_t)(r.end - r.p));
    }
}

static void make_number(struct making *k)
{
    int64_t v = mp_find_int(k->p->args, k->key);
    if (keeps(k, mp_find(k->p->args, k->key).len > 0)) {
        v = db_col_int(k->held, k->how->field);
    }
    put_number(k, (uint64_t)(v == 0 ? k->how->otherwise : v));
}

static bool has_absolute_end(const struct making *k)
{
    return k->how->absolute != NULL && mp_find(k->p->args, k->how->absolute).len > 0;
}

static int make_absolute_end(struct making *k)
{
    char text[64];
    int64_t ms = 0;
    mp_find_str(k->p->args, k->how->absolute, text, sizeof text);
    if (mp_find(k->p->args, k->key).len > 0) {
        return errmsg_set(k->p->em, -ERR_INVALID, "cannot combine --%s with --%s", k->how->key,
                          k->how->absolute);
    }
    if (quantity_parse_time(text, &ms) != 0 || ms <= 0) {
        return errmsg_set(
            k->p->em, -ERR_INVALID,
            "--%s must be a time with Z or a UTC offset, such as 2027-03-31T18:00:00Z",
            k->how->absolute);
    }
    put_number(k, (uint64_t)ms);
    return 0;
}

static void make_end(struct making *k)
{
    int64_t ms = mp_find_int(k->p->args, k->key);
    ms = ms == 0 ? k->how->otherwise : ms;
    put_number(k, ms == 0 ? 0 : (uint64_t)(k->p->now_ms + ms));
}

static void make_flag(struct making *k)
{
    char text[8]; /* in a query it is text */
    mp_find_str(k->p->args, k->key, text, sizeof text);
    bool set = mp_find_int(k->p->args, k->key) != 0 || strcmp(text, "true") == 0;
    put_number(k, keeps(k, mp_find(k->p->args, k->key).len > 0)
                      ? (uint64_t)db_col_int(k->held, k->how->field)
                      : set != k->how->inverted);
}

static int make_one(struct making *k, void *body)
{
    switch (k->how->is) {
        case HOW_FRESH:
            *(struct uuid *)k->at = prepare_id(k->p);
            return 0;
        case HOW_AT:
            return make_named(k, k->key);
        case HOW_AT_TEXT:
        case HOW_TEXT:
            make_text(k);
            return 0;
        case HOW_NAMED:
            return make_named(k, k->key);
        case HOW_HEX:
            return make_hex(k);
        case HOW_LIST:
            make_list(k);
            return 0;
        case HOW_NUMBER:
        case HOW_TIME:
            make_number(k);
            return 0;
        case HOW_FLAG:
            make_flag(k);
            return 0;
        case HOW_SWITCH:
            put_number(k, prepare_switch(k->p, k->key));
            return 0;
        case HOW_ENDS:
            make_end(k);
            return has_absolute_end(k) ? make_absolute_end(k) : 0;
        case HOW_IS:
            put_number(k, (uint64_t)k->how->otherwise);
            return 0;
        case HOW_IS_TEXT:
            *(struct blob *)k->at = blob_str(k->how->word);
            return 0;
        case HOW_MADE:
        case HOW_WITH:
        case HOW_BY:
            return k->how->make == NULL ? 0 : k->how->make(k->p, body);
    }
    return -ERR_UNSUPPORTED;
}

/* A field that the log does not know yet is not there; who asked for more than a flag of it hears why. */
static int check_level(const struct making *k)
{
    const unsigned level = fsm_level(k->p->fsm);
    return k->field->type == MSG_FLAG || mp_find(k->p->args, k->key).len == 0
               ? 0
               : errmsg_set(k->p->em, -ERR_UNSUPPORTED, FSM_LEVEL_TEXT, level, k->how->key,
                            k->how->since);
}

static int check_length(const struct making *k)
{
    const bool text = k->field->type == MSG_STR || k->field->type == MSG_BIN;
    return text && ((const struct blob *)k->at)->len > k->field->max
               ? prepare_too_long(k->p, k->how->key == NULL ? k->how->field : k->how->key,
                                  k->field->max)
               : 0;
}

static int make_fields(struct making *k, const struct asked *asked, const struct msg_desc *d,
                       void *body)
{
    int rc = 0;
    for (size_t i = 0; (rc == 0 || k->skips_errors) && i < asked->count; i++) {
        k->how = &asked->fields[i];
        k->field = &d->fields[i];
        k->at = command_field(d, i, body);
        const struct method_field *f = find_argument(k->method, k->how->key);
        k->key = f == NULL ? "" : method_key(f);
        if (fsm_level(k->p->fsm) < k->how->since) {
            rc = check_level(k);
            continue;
        }
        rc = make_one(k, body);
        rc = rc != 0 ? rc : check_length(k);
        if (rc == 0 && k->how->held != NULL) {
            open_held(k);
        }
    }
    return rc;
}

/* A tenant's request can name only the objects in the tenant's view. */
static int make_fields_in_view(struct making *k, const struct asked *asked,
                               const struct msg_desc *d, void *body)
{
    struct tenant_view view;
    const struct tenant everything = {.user_id = NULL};
    int rc = tenant_view_begin(&view, k->p->fsm,
                               tenant_view_applies(k->method->right) ? &k->p->tenant : &everything);
    if (rc == 0) {
        rc = make_fields(k, asked, d, body);
    }
    tenant_view_end(&view);
    return rc;
}

int prepare_check_known(struct prepare *p, const struct method *m, uint64_t kind, unsigned known)
{
    const struct asked *asked = m == NULL || kind == 0 ? NULL : command_asked(kind, m);
    int rc = 0;
    for (size_t i = 0; rc == 0 && asked != NULL && i < asked->count; i++) {
        struct making k = {
            .p = p, .how = &asked->fields[i], .field = &cmd_body_desc(kind)->fields[i]};
        const struct method_field *f = find_argument(m, k.how->key);
        k.key = f == NULL ? "" : method_key(f);
        rc = known < k.how->since && fsm_level(p->fsm) < k.how->since ? check_level(&k) : 0;
    }
    return rc;
}

int prepare_command(struct prepare *p, const struct method *m, uint64_t kind, struct buf *ret_body)
{
    const struct asked *asked = command_asked(kind, m);
    const struct msg_desc *d = cmd_body_desc(kind);
    struct making k = {.p = p, .method = m};
    CHECK(asked != NULL);
    void *body = xcalloc(1, d->size);
    int rc = make_fields_in_view(&k, asked, d, body);
    if (rc == 0 && command_of(kind)->judge != NULL) {
        rc = command_of(kind)->judge(p, body);
    }
    if (rc == 0) {
        msg_encode(d, body, ret_body);
    }
    if (k.held != NULL) {
        db_done(k.held);
    }
    free_memory(p);
    free(body);
    return rc;
}

int prepare_step_up_applies(struct prepare *p, const struct method *m, uint64_t kind, bool *ret)
{
    const struct asked *asked = command_asked(kind, m);
    const struct msg_desc *d = cmd_body_desc(kind);
    struct making k = {.p = p, .method = m, .skips_errors = true};
    CHECK(asked != NULL);
    void *body = xcalloc(1, d->size);
    (void)make_fields_in_view(&k, asked, d, body); /* prepare_command reports the errors */
    int rc = step_up_applies(fsm_db(p->fsm), fsm_level(p->fsm), kind, body, ret);
    if (k.held != NULL) {
        db_done(k.held);
    }
    free_memory(p);
    free(body);
    return rc;
}
