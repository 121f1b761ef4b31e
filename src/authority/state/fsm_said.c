/* What a person signed is what is done: the request as it came, held against the command that the leader made of it. Every
 * authority decides by it when it applies the log, so what is true here stays so. command.h says what the rows of commands are. */
#include "authority/state/command.h"
#include "authority/state/fsm_person.h"

#include "base/clock.h"
#include "base/quantity.h"
#include "wire/right.h"

/* --- the rows --- */

static const struct command *const commands[CMD_KIND_MAX + 1] = {
#define COMMAND_(NAME, num, name, ...) [CMD_##NAME] = &command_##name,
    CMD_KINDS(COMMAND_)
#undef COMMAND_
};

const struct command *command_of(uint64_t kind)
{
    CHECK(kind <= CMD_KIND_MAX && commands[kind] != NULL);
    return commands[kind];
}

const struct asked *command_asked(uint64_t kind, const struct method *m)
{
    const struct command *c = command_of(kind);
    for (size_t i = 0; i < ARRAY_SIZE(c->asked); i++) {
        if (m != NULL && c->asked[i].method == m) {
            return &c->asked[i];
        }
    }
    return NULL;
}

/* --- fields --- */

void *command_field(const struct msg_desc *d, size_t i, const void *body)
{
    return (uint8_t *)(uintptr_t)body + d->fields[i].offset;
}

static const void *field_named(uint64_t kind, const char *name, const void *body,
                               enum msg_type *ret_type)
{
    const struct msg_desc *d = cmd_body_desc(kind);
    size_t i = 0;
    while (strcmp(d->fields[i].name, name) != 0) {
        i++;
        CHECK(i < d->count);
    }
    *ret_type = (enum msg_type)d->fields[i].type;
    return command_field(d, i, body);
}

/* Of numbers and flags. */
uint64_t command_number(enum msg_type type, const void *field)
{
    switch (type) {
        case MSG_U64:
            return *(const uint64_t *)field;
        case MSG_I64:
            return (uint64_t)*(const int64_t *)field;
        case MSG_FLAG:
            return *(const bool *)field;
        case MSG_ID:
            return uuid_is_nil(field) ? 0 : 1;
        case MSG_STR:
        case MSG_BIN:
        case MSG_FIX:
        case MSG_LIST:
            break;
    }
    CHECK(false);
    return 0;
}

/* As the row's own text, too: an id, or a text. */
void command_text(enum msg_type type, const void *field, char *out, size_t size)
{
    if (type == MSG_ID) {
        char id[UUID_TEXT_MAX];
        (void)snprintf(out, size, "%s", uuid_is_nil(field) ? "" : fsm_id(field, id));
    } else if (type == MSG_STR) {
        text_copy(out, size, *(const struct blob *)field);
    } else {
        (void)snprintf(out, size, "%llu", (unsigned long long)command_number(type, field));
    }
}

/* One field of one command. */
struct one {
    const struct asked *asked;
    const struct how *how;
    enum msg_type type;
    const void *field;
    const void *body;
};

/* A text of the command, held against one of the request; longer ones are equal to nothing. */
static bool is_text(const struct one *o, struct blob text)
{
    return blob_equal(*(const struct blob *)o->field, text);
}

/* The member says nothing, and what the row has stays. Somebody may have changed that since the leader looked. */
static bool is_held(struct said *s, const struct one *o)
{
    const struct how *row = &o->asked->fields[0];
    char id[ORGANIZATION_MAX_BYTES + 1], want[FACTS_MAX_BYTES + 1];
    const struct msg_desc *d = cmd_body_desc(s->x->cmd->kind);
    command_text((enum msg_type)d->fields[0].type, command_field(d, 0, o->body), id, sizeof id);
    command_text(o->type, o->field, want, sizeof want);
    struct db_stmt *st = db_prepare(s->x->db, row->held);
    db_bind_text(st, id);
    int rc = db_step(st);
    const char *held = rc == 1 ? db_col_text(st, o->how->field) : "";
    if (o->type == MSG_FLAG && held[0] == '\0' && s->x->v->level >= LEVEL_30) {
        held = "0"; /* a column that a migration adds is NULL in existing rows */
    }
    bool same = rc == 1 && strcmp(held, want) == 0;
    db_done(st);
    s->rc = rc < 0 ? rc : s->rc;
    s->changed = s->changed || (!same && rc == 1);
    return rc >= 0; /* what is not there is refused by its handler */
}

/* --- what the request says --- */

/* The member, or the parameter, as text. Nothing: ret is empty. */
static bool get_text(const struct said *s, const struct how *h, struct buf *ret)
{
    struct blob raw;
    buf_init(ret, CMD_BODY_MAX);
    if (h->query) {
        return said_parameter(s->p->target, h->key, ret);
    }
    switch (said_member(s->p->body, h->key, &raw)) {
        case SAID_ABSENT:
            return true;
        case SAID_STRING:
            return said_string(raw, ret);
        case SAID_NUMBER:
        case SAID_TRUE:
        case SAID_FALSE:
        case SAID_LIST:
        case SAID_UNCLEAR:
            break;
    }
    return false;
}

bool said_member_text(const struct said *s, const char *key, char *out, size_t size)
{
    const struct how h = {.key = key};
    struct buf text;
    bool good = get_text(s, &h, &text) && text.len < size;
    if (good) {
        text_copy(out, size, buf_blob(&text));
    }
    buf_fini(&text);
    return good;
}

bool said_names(struct said *s, const char *key, const struct naming *n, const struct uuid *row)
{
    char text[256];
    return said_member_text(s, key, text, sizeof text) &&
           (text[0] == '\0' ? uuid_is_nil(row)
                            : !uuid_is_nil(row) && said_is_called(s, text, n, row));
}

bool said_hex_of(const struct said *s, const char *key, struct blob hash, bool *ret_said)
{
    char text[HEX32 + 1], want[HEX32];
    bool good = said_member_text(s, key, text, sizeof text);
    *ret_said = good && text[0] != '\0';
    for (char *c = text; good && *c != '\0'; c++) {
        *c = text_lower(*c);
    }
    return good && (!*ret_said || strcmp(text, fsm_hex(hash, want)) == 0);
}

/* 0 false, 1 true, -1 not said, -2 neither. */
static int get_flag(const struct said *s, const struct how *h)
{
    struct blob raw;
    struct buf text;
    if (h->query) {
        bool good = get_text(s, h, &text);
        int flag = !good ? -2 : blob_equal(buf_blob(&text), blob_str("true")) ? 1 : 0;
        buf_fini(&text);
        return flag;
    }
    switch (said_member(s->p->body, h->key, &raw)) {
        case SAID_ABSENT:
            return -1;
        case SAID_TRUE:
            return 1;
        case SAID_FALSE:
            return 0;
        case SAID_STRING:
        case SAID_NUMBER:
        case SAID_LIST:
        case SAID_UNCLEAR:
            break;
    }
    return -2;
}

static bool get_duration(const struct said *s, const struct how *h, bool *ret_said, int64_t *ret_ms)
{
    char text[32];
    bool good = said_member_text(s, h->key, text, sizeof text);
    *ret_ms = 0;
    *ret_said = good && text[0] != '\0';
    return good && (!*ret_said || clock_parse_duration(text, ret_ms) == 0);
}

/* --- comparisons --- */

static bool compare_text(struct said *s, const struct one *o)
{
    const struct how *h = o->how;
    struct buf text;
    bool same = get_text(s, h, &text);
    if (same && text.len == 0) {
        same = h->keeps ? is_held(s, o) : is_text(o, blob_str(h->word == NULL ? "" : h->word));
    } else if (same && h->none != NULL && blob_equal(buf_blob(&text), blob_str(h->none))) {
        same = is_text(o, blob_str(""));
    } else if (same) {
        same = is_text(o, buf_blob(&text));
    }
    buf_fini(&text);
    return same;
}

static bool compare_named(struct said *s, const struct one *o)
{
    const struct how *h = o->how;
    char text[256], other[256] = "";
    if (!said_member_text(s, h->key, text, sizeof text) ||
        (h->ended_by != NULL && !said_member_text(s, h->ended_by, other, sizeof other))) {
        return false;
    }
    if (text[0] == '\0' && h->keeps && other[0] == '\0') {
        return is_held(s, o);
    }
    bool none = text[0] == '\0' || (h->none != NULL && strcmp(text, h->none) == 0);
    return none ? uuid_is_nil(o->field)
                : !uuid_is_nil(o->field) && said_is_called(s, text, &h->rows->said, o->field);
}

static bool compare_hex(const struct said *s, const struct one *o)
{
    const struct blob *value = o->field;
    struct buf text;
    bool same = get_text(s, o->how, &text) && text.len == 2 * value->len;
    uint8_t *bytes = same && value->len > 0 ? xmalloc(value->len) : NULL;
    same = same && (bytes == NULL || (hex_decode(buf_cstr(&text), bytes, value->len) == 0 &&
                                      memcmp(bytes, value->data, value->len) == 0));
    free(bytes);
    buf_fini(&text);
    return same;
}

static bool compare_list(const struct said *s, const struct one *o)
{
    const struct mp_list *l = o->field;
    struct blob raw = blob_of(NULL, 0), item = blob_of(NULL, 0);
    struct mp_reader r;
    enum said_type type = said_member(s->p->body, o->how->key, &raw);
    bool same = type == SAID_LIST || (type == SAID_ABSENT && l->count == 0);
    mp_reader_init(&r, l->raw);
    for (uint32_t i = 0; same && i < l->count; i++) {
        struct buf text;
        buf_init(&text, CMD_BODY_MAX);
        same = said_string_at(raw, i, &item) == 1 && said_string(item, &text) &&
               blob_equal(mp_get_str(&r, SIZE_MAX), buf_blob(&text));
        buf_fini(&text);
    }
    return same && (type == SAID_ABSENT || said_string_at(raw, l->count, &item) == 0);
}

static bool compare_number(struct said *s, const struct one *o)
{
    struct blob raw;
    uint64_t number;
    enum said_type type = said_member(s->p->body, o->how->key, &raw);
    if (type == SAID_ABSENT && o->how->keeps) {
        return is_held(s, o);
    }
    bool good = type == SAID_ABSENT || (type == SAID_NUMBER && said_number(raw, &number));
    number = type == SAID_ABSENT || number == 0 ? (uint64_t)o->how->otherwise : number;
    return good && command_number(o->type, o->field) == number;
}

static bool compare_time(struct said *s, const struct one *o)
{
    int64_t ms;
    bool any;
    if (!get_duration(s, o->how, &any, &ms)) {
        return false;
    }
    if (!any && o->how->keeps) {
        return is_held(s, o);
    }
    return command_number(o->type, o->field) == (uint64_t)(ms == 0 ? o->how->otherwise : ms);
}

/* The leader read its clock a little before. */
static bool compare_end(const struct said *s, const struct one *o)
{
    int64_t ms, off, ends_at_ms = (int64_t)command_number(o->type, o->field);
    bool any;
    if (!get_duration(s, o->how, &any, &ms)) {
        return false;
    }
    char absolute[64] = "";
    if (o->how->absolute != NULL && s->x->v->level >= LEVEL_30 &&
        !said_member_text(s, o->how->absolute, absolute, sizeof absolute)) {
        return false;
    }
    if (absolute[0] != '\0') {
        const int rc = s->x->v->level >= LEVEL_31 ? quantity_parse_time(absolute, &ms)
                                                  : clock_parse(absolute, &ms);
        return !any && rc == 0 && ms > 0 && ms == ends_at_ms;
    }
    ms = ms == 0 ? o->how->otherwise : ms;
    return ms == 0 ? ends_at_ms == 0
                   : !__builtin_sub_overflow(ends_at_ms, s->x->now_ms, &off) &&
                         !__builtin_sub_overflow(off, ms, &off) && off <= ASK_AGE_MAX_MS &&
                         off >= -ASK_AGE_MAX_MS;
}

static bool compare_flag(struct said *s, const struct one *o)
{
    int flag = get_flag(s, o->how);
    if (flag == -1 && o->how->keeps) {
        return is_held(s, o);
    }
    return flag != -2 &&
           (command_number(o->type, o->field) != 0) == ((flag == 1) != o->how->inverted);
}

static bool compare_switch(const struct said *s, const struct one *o)
{
    int flag = get_flag(s, o->how);
    uint64_t want = flag == 1 ? SWITCH_ON : flag == 0 ? SWITCH_OFF : SWITCH_KEEP;
    return flag != -2 && command_number(o->type, o->field) == want;
}

static bool is_one(struct said *s, const struct one *o)
{
    char at[256];
    switch (o->how->is) {
        case HOW_FRESH:
            return !uuid_is_nil(o->field);
        case HOW_MADE:
        case HOW_WITH:
            return true;
        case HOW_AT:
            text_copy(at, sizeof at, buf_blob(&s->at));
            return s->at.len < sizeof at && said_is_called(s, at, &o->how->rows->said, o->field);
        case HOW_AT_TEXT:
            return is_text(o, buf_blob(&s->at));
        case HOW_NAMED:
            return compare_named(s, o);
        case HOW_TEXT:
            return compare_text(s, o);
        case HOW_HEX:
            return compare_hex(s, o);
        case HOW_LIST:
            return compare_list(s, o);
        case HOW_NUMBER:
            return compare_number(s, o);
        case HOW_TIME:
            return compare_time(s, o);
        case HOW_FLAG:
            return compare_flag(s, o);
        case HOW_SWITCH:
            return compare_switch(s, o);
        case HOW_ENDS:
            return compare_end(s, o);
        case HOW_IS:
            return command_number(o->type, o->field) == (uint64_t)o->how->otherwise;
        case HOW_IS_TEXT:
            return is_text(o, blob_str(o->how->word));
        case HOW_BY:
            return o->how->by(s, o->body);
    }
    return false;
}

/* A dry run decides nothing, and a decision is none of a dry run. */
static bool is_meant(const struct said *s)
{
    struct buf dry;
    buf_init(&dry, 64);
    bool good = said_parameter(s->p->target, "dry_run", &dry) &&
                (s->x->dry || !blob_equal(buf_blob(&dry), blob_str("true")));
    buf_fini(&dry);
    return good;
}

static bool is_this(struct said *s, const struct asked *a, const void *body)
{
    const struct msg_desc *d = cmd_body_desc(s->x->cmd->kind);
    buf_clear(&s->at);
    if (!blob_equal(s->p->http, blob_str(a->method->http)) ||
        !said_route(s->p->target, a->method->path, &s->at)) {
        return false;
    }
    bool same = true;
    for (size_t i = 0; same && i < a->count; i++) {
        /* What the log has no field for yet is nothing that this level reads. */
        same = s->x->v->level < a->fields[i].since ||
               is_one(s, &(struct one){.asked = a,
                                       .how = &a->fields[i],
                                       .type = (enum msg_type)d->fields[i].type,
                                       .field = command_field(d, i, body),
                                       .body = body});
    }
    return same;
}

static bool is_said(struct said *s, const void *body)
{
    const struct command *c = command_of(s->x->cmd->kind);
    bool same = false;
    for (size_t i = 0; !same && i < ARRAY_SIZE(c->asked) && c->asked[i].method != NULL; i++) {
        same = is_this(s, &c->asked[i], body);
    }
    return same && is_meant(s) && s->p->body_hash.len == 0;
}

int fsm_said(struct fsm_ctx *x, const struct person_proof *p, const void *body)
{
    struct said s = {.x = x, .p = p};
    buf_init(&s.at, PERSON_TARGET_MAX);
    bool same = x->v->level >= LEVEL_29 ? is_said(&s, body) : said_before(&s, body);
    buf_fini(&s.at);
    if (s.rc != 0) {
        return s.rc;
    }
    if (same && s.changed) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(concurrent_modification),
                          "the object was modified concurrently; try again");
    }
    if (!same && x->v->level < LEVEL_29) {
        return fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY_VARIANT(signed_request_mismatch, 2),
                          "the user's signature is for a different request; refer to objects by "
                          "full ID or name, and do not use escape sequences in strings");
    }
    return same ? 0
                : fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY(signed_request_mismatch),
                             "the user's signature is for a different request");
}

/* --- rights --- */

bool fsm_said_is_logout(const struct fsm_ctx *x, const struct uuid *device_id)
{
    char id[UUID_TEXT_MAX];
    return x->v->level >= LEVEL_30 && x->cmd->kind == CMD_DEVICE_REVOKE &&
           strcmp(fsm_id(device_id, id), x->person.device_id) == 0;
}

int fsm_said_right(struct fsm_ctx *x, const void *body)
{
    const struct command *c = command_of(x->cmd->kind);
    char text[ORGANIZATION_MAX_BYTES + 1];
    enum msg_type type;
    int rc, more;
    if (c->asked[0].method == NULL) {
        return fsm_refuse(x, -ERR_DENIED, WHY(command_not_available_to_users),
                          "this command is not available to users");
    }
    if (x->cmd->kind == CMD_DEVICE_REVOKE &&
        fsm_said_is_logout(x, &((const struct device_revoke *)body)->device_id)) {
        return 0;
    }
    if (x->v->level < c->delegated_since) {
        return fsm_person_needs(x, RIGHT_CLUSTER_ADMIN, blob_of(NULL, 0));
    }
    const enum method_right right = c->asked[0].method->right;
    if (c->self || c->in == NULL) {
        return c->self ? 0 : fsm_person_needs(x, right, blob_of(NULL, 0));
    }
    const void *field = field_named(x->cmd->kind, c->in_field, body, &type);
    command_text(type, field, text, sizeof text);
    struct db_stmt *st = db_prepare(x->db, c->in);
    db_bind_text(st, text);
    bool any = false;
    for (rc = 0; rc == 0 && (more = db_step(st)) == 1; any = true) {
        rc = fsm_person_needs(x, right, blob_str(db_col_text(st, "organization_id")));
    }
    db_done(st);
    rc = rc != 0 ? rc : more < 0 ? more : 0;
    return rc != 0 || any ? rc : fsm_person_needs(x, right, blob_of(NULL, 0));
}

/* --- conditions --- */

void command_named_text(uint64_t kind, const char *name, const void *body, char *out, size_t size)
{
    enum msg_type type;
    const void *field = field_named(kind, name, body, &type);
    command_text(type, field, out, size);
}

bool command_when(const struct when *w, uint64_t kind, const void *body)
{
    enum msg_type type;
    const void *field = w->field == NULL ? NULL : field_named(kind, w->field, body, &type);
    switch (w->is) {
        case WHEN_NEVER:
            return false;
        case WHEN_ALWAYS:
            return true;
        case WHEN_SET:
            return command_number(type, field) != 0;
        case WHEN_NOT_SET:
            return command_number(type, field) == 0;
    }
    return true;
}
