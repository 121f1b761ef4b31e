#include "agent/observer/postgres.h"

#include "agent/observer/parameter_value.h"
#include "agent/observer/postgres_settings.h"
#include "agent/observer/postgres_types.h"
#include "agent/observer/sql_text.h"

#define HEAD_BYTES 5 /* the type and the length */
#define TAG_MAX 64
#define SQLSTATE_BYTES 5
#define NULL_LENGTH UINT32_MAX

/* One direction of the connection. */
struct framing {
    uint8_t head[HEAD_BYTES];
    size_t head_len;
    size_t body_left;
    bool lost;
};

/* The part of a request that the next byte belongs to. */
enum field {
    FIELD_IGNORED,
    FIELD_QUERY,
    FIELD_DESCRIBED_KIND,
    FIELD_NAME, /* of the statement in Parse and Describe, and otherwise of the portal */
    FIELD_STATEMENT_TEXT,
    FIELD_TYPES,
    FIELD_STATEMENT_NAME,
    FIELD_FUNCTION,
    FIELD_FORMAT_COUNT,
    FIELD_FORMAT,
    FIELD_VALUE_COUNT,
    FIELD_VALUE_LENGTH,
    FIELD_VALUE,
};

struct name {
    uint8_t data[POSTGRES_NAME_MAX];
    size_t len;
};

struct request {
    enum field field;
    struct name name, statement;
    uint32_t number; /* the integer that is being read */
    unsigned number_len;
    uint32_t function;
    unsigned formats, values, index;
    size_t value_left;
    bool describes_statement;
};

struct answer {
    char text[TAG_MAX + 1]; /* the command tag, the SQLSTATE or a ParameterStatus */
    size_t len;
    uint8_t error_field; /* 0: the next byte is the type of a field */
};

struct postgres_observer {
    struct observer base;
    struct transcript *transcript;
    struct framing client, server;
    struct request request;
    struct answer answer;
    uint64_t rows;       /* since the last result */
    bool in_batch;       /* a message of the extended protocol has no Sync after it yet */
    bool after_query;    /* the last request was a Query or a FunctionCall */
    bool answered;       /* since the last ReadyForQuery */
    uint64_t bare_syncs; /* recorded ones whose ReadyForQuery follows that of a query */
    struct parameter_value value;
    struct postgres_type_list declared_types, described_types;
    uint8_t is_binary[(UINT16_MAX + 1) / 8]; /* a bit for each format code */
    struct postgres_settings settings;
    struct sql_text sql;
};

static size_t smaller_of(size_t a, size_t b)
{
    return a < b ? a : b;
}

static void add_text_event(struct postgres_observer *o, enum event_verb verb, const char *name,
                           const char *text)
{
    transcript_add(o->transcript, verb, blob_str(name), blob_str(text));
}

static struct blob name_of(const struct name *name)
{
    return blob_of(name->data, name->len);
}

/* --- the fields of requests. Each function returns the number of bytes that it has used. --- */

static size_t read_string(struct request *r, struct blob in, enum field next, struct blob *ret)
{
    const uint8_t *end = memchr(in.data, '\0', in.len);
    *ret = end == NULL ? in : blob_of(in.data, (size_t)(end - in.data));
    r->field = end == NULL ? r->field : next;
    return ret->len + (end != NULL);
}

static size_t read_name(struct request *r, struct blob in, enum field next, struct name *name)
{
    struct blob part;
    const size_t used = read_string(r, in, next, &part);
    const size_t len = smaller_of(part.len, sizeof name->data - name->len);
    memcpy(name->data + name->len, part.data, len);
    name->len += len;
    return used;
}

static void end_value(struct postgres_observer *o, bool is_null)
{
    struct request *r = &o->request;
    const unsigned format = r->formats == 1 ? 0 : r->index; /* one code applies to all values */
    const bool binary = format < r->formats && (o->is_binary[format / 8] >> format % 8 & 1) != 0;
    if (is_null) {
        add_text_event(o, EVENT_PARAMETER, "null", "");
    } else {
        parameter_value_record(&o->value, o->transcript, binary);
    }
    r->field = ++r->index < r->values ? FIELD_VALUE_LENGTH : FIELD_IGNORED;
}

static size_t read_value(struct postgres_observer *o, struct blob in)
{
    struct request *r = &o->request;
    const size_t used = smaller_of(in.len, r->value_left);
    parameter_value_add(&o->value, o->transcript, blob_of(in.data, used));
    r->value_left -= used;
    if (r->value_left == 0) {
        end_value(o, false);
    }
    return used;
}

static void take_number(struct postgres_observer *o, uint32_t number)
{
    struct request *r = &o->request;
    if (r->field == FIELD_FUNCTION) {
        r->function = number;
        r->field = FIELD_FORMAT_COUNT;
    } else if (r->field == FIELD_FORMAT_COUNT) {
        r->formats = number;
        r->field = number > 0 ? FIELD_FORMAT : FIELD_VALUE_COUNT;
        memset(o->is_binary, 0, (number + 7) / 8);
    } else if (r->field == FIELD_FORMAT) {
        o->is_binary[r->index / 8] |= (uint8_t)((number != 0) << r->index % 8);
        r->field = ++r->index < r->formats ? FIELD_FORMAT : FIELD_VALUE_COUNT;
    } else if (r->field == FIELD_VALUE_COUNT) {
        r->values = number;
        r->index = 0;
        r->field = number > 0 ? FIELD_VALUE_LENGTH : FIELD_IGNORED;
    } else {
        r->value_left = number == NULL_LENGTH ? 0 : number;
        r->field = FIELD_VALUE;
        if (r->value_left == 0) {
            end_value(o, number == NULL_LENGTH);
        }
    }
}

static size_t read_number(struct postgres_observer *o, struct blob in, unsigned size)
{
    struct request *r = &o->request;
    r->number = (r->number_len == 0 ? 0 : r->number << 8) | in.data[0];
    if (++r->number_len == size) {
        r->number_len = 0;
        take_number(o, r->number);
    }
    return 1;
}

static size_t read_field(struct postgres_observer *o, uint8_t type, struct blob in)
{
    struct request *r = &o->request;
    struct blob text;
    size_t used = in.len;
    switch (r->field) {
        case FIELD_IGNORED:
            break;
        case FIELD_QUERY:
            /* Only the last NUL is dropped, so the record does not depend on how a server treats an earlier one. */
            text = blob_of(in.data,
                           in.len - (o->client.body_left == 0 && in.data[in.len - 1] == '\0'));
            sql_text_add(&o->sql, text);
            break;
        case FIELD_DESCRIBED_KIND:
            r->describes_statement = in.data[0] == 'S';
            r->field = FIELD_NAME;
            return 1;
        case FIELD_NAME:
            return read_name(r, in,
                             type == 'P'   ? FIELD_STATEMENT_TEXT
                             : type == 'B' ? FIELD_STATEMENT_NAME
                                           : FIELD_IGNORED,
                             &r->name);
        case FIELD_STATEMENT_TEXT:
            used = read_string(r, in, FIELD_TYPES, &text);
            sql_text_add(&o->sql, text);
            break;
        case FIELD_TYPES:
            postgres_type_list_add(&o->declared_types, in);
            break;
        case FIELD_STATEMENT_NAME:
            return read_name(r, in, FIELD_FORMAT_COUNT, &r->statement);
        case FIELD_FORMAT_COUNT:
        case FIELD_FORMAT:
        case FIELD_VALUE_COUNT:
            return read_number(o, in, 2);
        case FIELD_FUNCTION:
        case FIELD_VALUE_LENGTH:
            return read_number(o, in, 4);
        case FIELD_VALUE:
            return read_value(o, in);
    }
    return used;
}

/* --- requests --- */

/* A message of an unknown type might run something. */
static bool begin_request(struct postgres_observer *o, uint8_t type)
{
    o->request = (struct request){.field = FIELD_IGNORED};
    parameter_value_clear(&o->value); /* a message can end within a value */
    switch (type) {
        case 'Q':
        case 'P':
            sql_text_begin(&o->sql, o->transcript, postgres_settings_syntax(&o->settings));
            postgres_type_list_begin(&o->declared_types, o->transcript, EVENT_TYPES);
            o->request.field = type == 'Q' ? FIELD_QUERY : FIELD_NAME;
            return true;
        case 'D':
            o->request.field = FIELD_DESCRIBED_KIND;
            return true;
        case 'B':
        case 'E':
            o->request.field = FIELD_NAME;
            return true;
        case 'F':
            o->request.field = FIELD_FUNCTION;
            return true;
        default:
            return type != '\0' && strchr("CHSXcdf", type) != NULL;
    }
}

static void read_request(struct postgres_observer *o, uint8_t type, struct blob in)
{
    for (size_t at = 0; at < in.len;) {
        at += read_field(o, type, blob_of(in.data + at, in.len - at));
    }
}

/* A malformed request is recorded as far as it goes, because the server answers it with an error. */
static void end_request(struct postgres_observer *o, uint8_t type)
{
    const struct request *r = &o->request;
    char text[48];
    postgres_settings_add_request(&o->settings, type);
    switch (type) {
        case 'Q':
            sql_text_end(&o->sql, EVENT_QUERY, blob_str(""));
            break;
        case 'F':
            (void)snprintf(text, sizeof text, "fastpath function call %u", (unsigned)r->function);
            add_text_event(o, EVENT_QUERY, "", text);
            break;
        case 'P':
            postgres_type_list_end(&o->declared_types);
            sql_text_end(&o->sql, EVENT_PREPARE, name_of(&r->name));
            break;
        case 'B':
            transcript_add(o->transcript, EVENT_BIND, name_of(&r->name), name_of(&r->statement));
            break;
        case 'E':
            transcript_add(o->transcript, EVENT_EXECUTE, name_of(&r->name), blob_str(""));
            break;
        case 'C':
            break;
        case 'D':
            if (r->describes_statement) {
                transcript_add(o->transcript, EVENT_DESCRIBE, name_of(&r->name), blob_str(""));
            }
            break;
        case 'S':
            if (o->in_batch) {
                add_text_event(o, EVENT_SYNC, "", "");
                o->bare_syncs += o->after_query;
            }
            o->in_batch = false;
            return;
        default:
            return;
    }
    o->after_query = type == 'Q' || type == 'F';
    o->in_batch = o->in_batch || !o->after_query;
}

/* --- answers --- */

static bool begin_answer(struct postgres_observer *o, uint8_t type)
{
    if (type == 't') {
        postgres_type_list_begin(&o->described_types, o->transcript, EVENT_DESCRIBED);
    }
    o->answer.len = 0;
    o->answer.error_field = 0;
    return true;
}

static void read_answer(struct postgres_observer *o, uint8_t type, struct blob in)
{
    struct answer *a = &o->answer;
    if (type == 't') {
        postgres_type_list_add(&o->described_types, in);
    }
    for (size_t i = 0; (type == 'C' || type == 'E' || type == 'S') && i < in.len; i++) {
        const uint8_t c = in.data[i];
        if (type == 'E' && (a->error_field == 0 || c == '\0')) {
            a->error_field = c;
        } else if (type != 'E' ? a->len < TAG_MAX
                               : a->error_field == 'C' && a->len < SQLSTATE_BYTES) {
            a->text[a->len++] = (char)c;
        }
    }
}

/* A tag such as "DELETE 5" ends with its number of rows. Others, such as "SHOW", have none, but may follow rows. */
static void add_result(struct postgres_observer *o, const char *tag)
{
    char counted[24] = "";
    const char *last = strrchr(tag, ' ');
    const bool has_count = last != NULL && last[1] >= '0' && last[1] <= '9';
    if (!has_count && o->rows > 0) {
        (void)snprintf(counted, sizeof counted, "%llu", (unsigned long long)o->rows);
    }
    add_text_event(o, EVENT_RESULT, has_count ? last + 1 : counted, tag);
    o->rows = 0;
}

static void end_answer(struct postgres_observer *o, uint8_t type)
{
    o->answer.text[o->answer.len] = '\0';
    postgres_settings_add_answer(&o->settings, type, blob_of(o->answer.text, o->answer.len));
    switch (type) {
        case 'D':
            o->rows++;
            break;
        case '1':
            add_text_event(o, EVENT_PREPARED, "", "");
            break;
        case 't':
            postgres_type_list_end(&o->described_types);
            break;
        case '2':
            add_text_event(o, EVENT_BOUND, "", "");
            break;
        case 'C':
        case 'I': /* the query is empty */
        case 'V': /* a function has returned */
            add_result(o, o->answer.text);
            break;
        case 's':
            add_result(o, "SUSPENDED");
            break;
        case 'E':
            add_text_event(o, EVENT_ERROR, o->answer.text, "");
            o->rows = 0;
            break;
        case '3': /* these three answer Close and Describe */
        case 'T':
        case 'n':
            break;
        case 'Z':
            if (o->answered || o->bare_syncs > 0) {
                add_text_event(o, EVENT_READY, "", "");
                o->bare_syncs -= !o->answered;
            }
            o->answered = false;
            return;
        default: /* notices, notifications, COPY, and the end of the login */
            return;
    }
    o->answered = true;
}

/* --- messages --- */

struct direction {
    bool (*begin)(struct postgres_observer *o, uint8_t type);
    void (*read)(struct postgres_observer *o, uint8_t type, struct blob in);
    void (*end)(struct postgres_observer *o, uint8_t type);
};

static void begin_message(struct postgres_observer *o, struct framing *f, const struct direction *d)
{
    const uint32_t len = (uint32_t)f->head[1] << 24 | (uint32_t)f->head[2] << 16 |
                         (uint32_t)f->head[3] << 8 | f->head[4];
    f->lost = len < 4 || len > INT32_MAX || !d->begin(o, f->head[0]);
    f->body_left = len - 4;
    if (f->lost) {
        o->transcript->gap(o->transcript, RECORDING_GAP_UNREADABLE);
    }
}

/* A request is recorded with its last byte, before which the server does not act on it. */
static void read_messages(struct postgres_observer *o, struct framing *f, const struct direction *d,
                          struct blob in)
{
    for (size_t at = 0, used; at < in.len && !f->lost; at += used) {
        if (f->head_len < HEAD_BYTES) {
            used = smaller_of(in.len - at, HEAD_BYTES - f->head_len);
            memcpy(f->head + f->head_len, in.data + at, used);
            f->head_len += used;
            if (f->head_len == HEAD_BYTES) {
                begin_message(o, f, d);
            }
        } else {
            used = smaller_of(in.len - at, f->body_left);
            f->body_left -= used;
            d->read(o, f->head[0], blob_of(in.data + at, used));
        }
        if (f->head_len == HEAD_BYTES && f->body_left == 0 && !f->lost) {
            d->end(o, f->head[0]);
            f->head_len = 0;
        }
    }
}

static size_t observe_requests(struct observer *base, struct blob bytes)
{
    static const struct direction requests = {begin_request, read_request, end_request};
    struct postgres_observer *o = container_of(base, struct postgres_observer, base);
    read_messages(o, &o->client, &requests, bytes);
    return bytes.len;
}

static void observe_answers(struct observer *base, struct blob bytes)
{
    static const struct direction answers = {begin_answer, read_answer, end_answer};
    struct postgres_observer *o = container_of(base, struct postgres_observer, base);
    read_messages(o, &o->server, &answers, bytes);
}

static void free_postgres_observer(struct observer *base)
{
    struct postgres_observer *o = container_of(base, struct postgres_observer, base);
    parameter_value_clear(&o->value);
    sql_text_fini(&o->sql);
    explicit_bzero(o, sizeof *o);
    free(o);
}

struct observer *postgres_observer_new(struct transcript *transcript,
                                       const struct postgres_login *login)
{
    struct postgres_observer *o = xcalloc(1, sizeof *o);
    o->base = (struct observer){.from_client = observe_requests,
                                .from_server = observe_answers,
                                .free = free_postgres_observer};
    o->transcript = transcript;
    transcript_add(
        transcript, EVENT_OPEN,
        blob_of(login->user.data, smaller_of(login->user.len, POSTGRES_NAME_MAX)),
        blob_of(login->database.data, smaller_of(login->database.len, POSTGRES_NAME_MAX)));
    if (login->settings.len > 0) {
        sql_text_begin(&o->sql, transcript, postgres_settings_syntax(&o->settings));
        sql_text_add(&o->sql, blob_str("startup parameters: "));
        sql_text_add(&o->sql, login->settings);
        sql_text_end(&o->sql, EVENT_QUERY, blob_str(""));
        o->answered = true;
    }
    return &o->base;
}
