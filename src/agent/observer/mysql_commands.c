/* Records the commands of a MySQL client. Each is recorded before its last byte passes, so the server cannot run it earlier. */
#include "agent/observer/mysql_impl.h"

#include <inttypes.h>

#define STATEMENT_ID_BYTES 4
#define LONG_DATA_HEADER_BYTES 6

struct mysql_command_kind {
    uint8_t code;
    enum mysql_answer answer;
    const char *name;    /* for put_named_command */
    size_t number_bytes; /* of the argument that follows the name; 0: the argument is text */
    /* Each function may be NULL. `add` receives the bytes after the first, which otherwise go to command.head. */
    void (*begin)(struct mysql_observer *o);
    void (*add)(struct mysql_observer *o, struct blob bytes);
    void (*end)(struct mysql_observer *o);
};

static struct cursor read_head(const struct mysql_observer *o)
{
    return (struct cursor){.rest = blob_of(o->command.head.data, o->command.head.len)};
}

static uint32_t statement_in_head(const struct mysql_observer *o)
{
    struct cursor c = read_head(o);
    return (uint32_t)cursor_take_le(&c, STATEMENT_ID_BYTES);
}

/* --- SQL text --- */

static void skip_any_of(struct cursor *c, const char *set)
{
    while (c->rest.len > 0 && c->rest.data[0] != '\0' && strchr(set, c->rest.data[0]) != NULL) {
        cursor_take(c, 1);
    }
}

/* Servers report a change of the database only to clients that ask for it. This recognizes the usual form, USE NAME. */
static struct blob database_of_use(const struct mysql_observer *o)
{
    static const char spaces[] = " \t\r\n";
    struct cursor c = read_head(o);
    skip_any_of(&c, spaces);
    const struct blob word = cursor_take(&c, strlen("use"));
    if (c.failed || o->command.head.cut || strncasecmp((const char *)word.data, "use", 3) != 0) {
        return blob_str("");
    }
    skip_any_of(&c, spaces);
    const bool quoted = c.rest.len > 0 && c.rest.data[0] == '`';
    cursor_take(&c, quoted);
    size_t len = 0;
    while (len < c.rest.len && strchr(quoted ? "`" : " \t\r\n;`\"#/-", c.rest.data[len]) == NULL) {
        len++;
    }
    const struct blob name = cursor_take(&c, len);
    cursor_take(&c, quoted);
    skip_any_of(&c, " \t\r\n;");
    return c.failed || c.rest.len > 0 ? blob_str("") : name;
}

static void begin_sql(struct mysql_observer *o)
{
    sql_text_begin(&o->text, o->transcript, mysql_settings_syntax(&o->settings));
}

static void add_sql(struct mysql_observer *o, struct blob bytes)
{
    mysql_value_add(&o->command.head, bytes);
    mysql_uploads_add_sql(&o->uploads, bytes);
    if (o->transcript->record != RECORD_OFF) {
        sql_text_add(&o->text, bytes);
    }
}

static void begin_query(struct mysql_observer *o)
{
    begin_sql(o);
    mysql_parameters_begin(o, LAYOUT_ATTRIBUTES);
}

/* If the attributes cannot be decoded, the beginning of the statement is unknown. */
static void add_query(struct mysql_observer *o, struct blob bytes)
{
    const struct blob text = mysql_parameters_add(o, bytes);
    if (o->parameters.failed) {
        mysql_lose_framing(o);
    } else {
        add_sql(o, text);
    }
}

/* The mysql client tests for dollar quotes before the user's first statement. The text is ambiguous, but changes no setting. */
static struct sql_changes changes_of_query(const struct mysql_observer *o)
{
    if (blob_equal(read_head(o).rest, blob_str("select $$"))) {
        return (struct sql_changes){.mode = false, .charset = false};
    }
    return sql_text_changes(&o->text);
}

static void end_query(struct mysql_observer *o)
{
    if (o->parameters.on_field != NULL) {
        mysql_lose_framing(o);
        return;
    }
    sql_text_end(&o->text, EVENT_QUERY, blob_str(""));
    mysql_settings_add_command(&o->settings, changes_of_query(o),
                               sql_text_is_plain_set(&o->text) && o->answers.queue.len == 0);
    mysql_answer_expect(o, ANSWER_RESULTS, database_of_use(o));
}

static void begin_init_db(struct mysql_observer *o)
{
    begin_sql(o);
    sql_text_add(&o->text, blob_str("USE "));
}

static void end_init_db(struct mysql_observer *o)
{
    sql_text_end(&o->text, EVENT_QUERY, blob_str(""));
    mysql_answer_expect(o, ANSWER_RESULTS, read_head(o).rest);
}

/* --- prepared statements --- */

/* The server parses the text again when a table changes, with the settings of that time. */
static void begin_prepare(struct mysql_observer *o)
{
    sql_text_begin(&o->text, o->transcript, (struct sql_syntax){.dialect = SQL_MYSQL});
}

static void end_prepare(struct mysql_observer *o)
{
    sql_text_end(&o->text, EVENT_PREPARE, blob_str(""));
    mysql_statements_begin(&o->statements, sql_text_placeholders(&o->text));
    mysql_settings_add_prepare(&o->settings, sql_text_changes(&o->text));
}

static void begin_execute(struct mysql_observer *o)
{
    mysql_parameters_begin(o, LAYOUT_EXECUTE);
}

static void begin_bulk(struct mysql_observer *o)
{
    mysql_parameters_begin(o, LAYOUT_BULK);
}

static void add_execute(struct mysql_observer *o, struct blob bytes)
{
    parameter_value_add(&o->command.undecoded, o->transcript, mysql_parameters_add(o, bytes));
}

static void record_undecoded(struct mysql_observer *o, struct parameter_value *bytes)
{
    if (bytes->size > 0) {
        parameter_value_record(bytes, o->transcript, true);
    }
}

static void end_execute(struct mysql_observer *o)
{
    struct mysql_parameters *p = &o->parameters;
    char id[16] = "";
    record_undecoded(o, p->on_field != NULL ? &p->field : &o->command.undecoded);
    if (p->statement != MYSQL_LAST_STATEMENT) {
        (void)snprintf(id, sizeof id, "%" PRIu32, p->statement);
    }
    transcript_add(o->transcript, EVENT_RUN, blob_str(id), blob_str(""));
    mysql_settings_add_execute(&o->settings);
    mysql_answer_expect(o, p->opens_cursor ? ANSWER_CURSOR : ANSWER_RESULTS, blob_str(""));
}

static void add_long_data(struct mysql_observer *o, struct blob bytes)
{
    struct cursor c = {.rest = bytes};
    const size_t missing = LONG_DATA_HEADER_BYTES - o->command.head.len;
    mysql_value_add(&o->command.head, cursor_take(&c, bytes.len < missing ? bytes.len : missing));
    struct cursor head = read_head(o);
    const uint32_t id = (uint32_t)cursor_take_le(&head, STATEMENT_ID_BYTES);
    const size_t index = (size_t)cursor_take_le(&head, 2);
    if (!head.failed) {
        struct parameter_value *kept = mysql_statements_long_value(&o->statements, id, index);
        parameter_value_add(kept != NULL ? kept : &o->command.undecoded, o->transcript, c.rest);
    }
}

/* This command and COM_STMT_CLOSE have no answer unless they are too short. That error would be taken for the next command's. */
static void end_long_data(struct mysql_observer *o)
{
    if (o->command.head.len < LONG_DATA_HEADER_BYTES) {
        mysql_lose_framing(o);
    }
    record_undecoded(o, &o->command.undecoded);
}

static void end_close(struct mysql_observer *o)
{
    if (o->command.head.len < STATEMENT_ID_BYTES) {
        mysql_lose_framing(o);
    }
    mysql_statements_close(&o->statements, statement_in_head(o));
}

static void end_reset(struct mysql_observer *o)
{
    struct mysql_bindings discarded = mysql_statements_use(&o->statements, statement_in_head(o));
    mysql_bindings_fini(&discarded);
}

/* --- other commands --- */

static void put_named_command(struct mysql_observer *o)
{
    const struct mysql_command_kind *kind = o->command.kind;
    struct cursor c = read_head(o);
    AUTO_BUF(text, EVENT_TEXT_MAX);
    buf_add_str(&text, kind->name);
    if (kind->number_bytes > 0) {
        buf_addf(&text, " %" PRIu64, cursor_take_le(&c, kind->number_bytes));
    } else if (c.rest.len > 0 && c.rest.data[0] != '\0') {
        const struct blob argument = cursor_take_text(&c);
        buf_addf(&text, " %.*s", (int)argument.len, (const char *)argument.data);
    }
    transcript_add(o->transcript, EVENT_QUERY, blob_str(""), buf_blob(&text));
}

static void end_reset_connection(struct mysql_observer *o)
{
    put_named_command(o);
    mysql_statements_clear(&o->statements);
    mysql_settings_add_command(&o->settings, (struct sql_changes){.mode = true, .charset = true},
                               o->answers.queue.len == 0);
}

static void refuse_change_user(struct mysql_observer *o)
{
    mysql_refuse(o, "a recorded connection cannot change its database user (COM_CHANGE_USER): "
                    "open a new connection");
}

static void refuse_unreadable(struct mysql_observer *o)
{
    if (o->transcript->record != RECORD_MUST) {
        mysql_lose_framing(o);
        return;
    }
    mysql_refuse(o, "session recording is required, and replication and unknown MySQL commands "
                    "cannot be recorded");
}

/* An `end` function that chooses the answer has ANSWER_NONE here. */
static const struct mysql_command_kind command_kinds[] = {
    {0x03 /* COM_QUERY */, .begin = begin_query, .add = add_query, .end = end_query},
    {0x17 /* COM_STMT_EXECUTE */, .begin = begin_execute, .add = add_execute, .end = end_execute},
    {0xfa /* COM_STMT_BULK_EXECUTE */, .begin = begin_bulk, .add = add_execute, .end = end_execute},
    {0x16 /* COM_STMT_PREPARE */, ANSWER_PREPARED, .begin = begin_prepare, .add = add_sql,
     .end = end_prepare},
    {0x18 /* COM_STMT_SEND_LONG_DATA */, .add = add_long_data, .end = end_long_data},
    {0x19 /* COM_STMT_CLOSE */, .end = end_close},
    {0x1a /* COM_STMT_RESET */, ANSWER_IGNORED, .end = end_reset},
    {0x02 /* COM_INIT_DB */, .begin = begin_init_db, .add = add_sql, .end = end_init_db},
    {0x01 /* COM_QUIT */, .answer = ANSWER_NONE},
    {0x09 /* COM_STATISTICS */, .answer = ANSWER_IGNORED},
    {0x0e /* COM_PING */, .answer = ANSWER_IGNORED},
    {0x1b /* COM_SET_OPTION */, .answer = ANSWER_IGNORED},
    {0x11 /* COM_CHANGE_USER */, .begin = refuse_change_user},
    {0x04, ANSWER_ROWS, "COM_FIELD_LIST", .end = put_named_command},
    {0x07, ANSWER_RESULTS, "COM_REFRESH", 1, .end = put_named_command},
    {0x08, ANSWER_RESULTS, "COM_SHUTDOWN", .end = put_named_command},
    {0x0a, ANSWER_RESULTS, "COM_PROCESS_INFO", .end = put_named_command},
    {0x0c, ANSWER_RESULTS, "COM_PROCESS_KILL", 4, .end = put_named_command},
    {0x0d, ANSWER_RESULTS, "COM_DEBUG", .end = put_named_command},
    {0x1c, ANSWER_ROWS, "COM_STMT_FETCH", STATEMENT_ID_BYTES, .end = put_named_command},
    {0x1f, ANSWER_RESULTS, "COM_RESET_CONNECTION", .end = end_reset_connection},
};

static const struct mysql_command_kind *find_command_kind(uint8_t code)
{
    static const struct mysql_command_kind unknown = {.begin = refuse_unreadable};
    for (size_t i = 0; i < ARRAY_SIZE(command_kinds); i++) {
        if (command_kinds[i].code == code) {
            return &command_kinds[i];
        }
    }
    return &unknown;
}

void mysql_command_add(struct mysql_observer *o, struct blob bytes)
{
    struct mysql_command *c = &o->command;
    if (c->kind == NULL) {
        mysql_uploads_begin_command(o);
        if (o->stopped) {
            return;
        }
        *c = (struct mysql_command){.kind = find_command_kind(bytes.data[0])};
        bytes = blob_of(bytes.data + 1, bytes.len - 1);
        if (c->kind->begin != NULL) {
            c->kind->begin(o);
        }
    }
    if (c->kind->add != NULL) {
        c->kind->add(o, bytes);
    } else {
        mysql_value_add(&c->head, bytes);
    }
}

void mysql_command_end(struct mysql_observer *o)
{
    const struct mysql_command_kind *kind = o->command.kind;
    if (kind == NULL) { /* an empty message could end a file that the server is about to request */
        mysql_lose_framing(o);
        return;
    }
    if (kind->end != NULL) {
        kind->end(o);
    }
    if (kind->answer != ANSWER_NONE) {
        mysql_answer_expect(o, kind->answer, blob_str(""));
    }
    mysql_uploads_end_command(&o->uploads, kind->answer, kind->end == end_execute);
    o->command.kind = NULL;
}
