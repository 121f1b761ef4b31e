/* The state that the files of the MySQL observer share.
 *
 *   mysql.c ──> mysql_commands.c ──> queue of requests ──> mysql_answers.c <── mysql.c
 *   (packets)     └─> mysql_parameters.c <── mysql_statements.c <─┘            (packets)
 */
#ifndef RAP_AGENT_OBSERVER_MYSQL_IMPL_H
#define RAP_AGENT_OBSERVER_MYSQL_IMPL_H

#include "agent/observer/mysql_protocol.h"
#include "agent/observer/mysql_settings.h"
#include "agent/observer/parameter_value.h"
#include "agent/observer/sql_text.h"

#define MYSQL_QUEUE_MAX_BYTES ((size_t)1 << 20)
#define MYSQL_SAVED_MAX_BYTES (MYSQL_QUEUE_MAX_BYTES + 4096)
#define MYSQL_STATEMENTS_MAX_BYTES ((size_t)2 << 20)
#define MYSQL_ANSWER_HEAD_BYTES 2048
#define MYSQL_DATABASE_MAX 255
#define MYSQL_LAST_STATEMENT UINT32_MAX /* MariaDB's id for the statement that was prepared last */
#define MYSQL_COUNT_UNKNOWN SIZE_MAX

struct mysql_observer;

/* --- prepared statements --- */

/* The beginning of a command. */
struct mysql_value {
    size_t len;
    bool cut;
    uint8_t data[EVENT_PARAMETER_MAX];
};
void mysql_value_add(struct mysql_value *v, struct blob bytes);

/* What is needed to decode the parameters of an execution. */
struct mysql_bindings {
    size_t count;   /* of parameters, or MYSQL_COUNT_UNKNOWN */
    uint8_t *types; /* two bytes for each, as the client last sent them; or NULL */
    struct parameter_value **long_values; /* for each, what COM_STMT_SEND_LONG_DATA sent; or NULL */
};
void mysql_bindings_fini(struct mysql_bindings *b);

struct mysql_statements {
    struct mysql_statement *by_id;
    size_t bytes;
    size_t unanswered; /* COM_STMT_PREPARE commands */
    uint32_t last_id;
    uint64_t commands,
        answers; /* the numbers of commands that need an answer, and of their answers */
    struct mysql_statement *retyped; /* whose new types the server has not confirmed, or NULL */
    uint64_t retyped_by;             /* the number of the command with those types */
};
/* The client has sent COM_STMT_PREPARE with this many placeholders. */
void mysql_statements_begin(struct mysql_statements *all, size_t count);
/* The server has answered the oldest of these commands. */
void mysql_statements_confirm(struct mysql_statements *all, uint32_t id, size_t count);
void mysql_statements_reject(struct mysql_statements *all);
/* The server has answered the oldest command of any kind. */
void mysql_statements_count_answer(struct mysql_statements *all, bool is_error);
/* Returns a copy of the statement's bindings, and moves the long values into it. */
struct mysql_bindings mysql_statements_use(struct mysql_statements *all, uint32_t id);
void mysql_statements_set_types(struct mysql_statements *all, uint32_t id, struct blob types);
/* Returns the value that COM_STMT_SEND_LONG_DATA extends, or NULL if it cannot be kept. */
struct parameter_value *mysql_statements_long_value(struct mysql_statements *all, uint32_t id,
                                                    size_t index);
void mysql_statements_close(struct mysql_statements *all, uint32_t id);
void mysql_statements_clear(struct mysql_statements *all);

/* --- parameters --- */

enum mysql_layout { LAYOUT_ATTRIBUTES, LAYOUT_EXECUTE, LAYOUT_BULK };
typedef void (*mysql_field_fn)(struct mysql_observer *o, struct blob field);

struct mysql_parameters {
    enum mysql_layout layout;
    mysql_field_fn on_field;  /* NULL: the parameters have ended, or cannot be decoded */
    mysql_field_fn on_length; /* receives the field whose length is being read */
    uint64_t missing;         /* bytes of the current field */
    struct parameter_value field;
    struct mysql_bindings bindings;
    struct buf nulls, types;
    size_t count, index;
    uint32_t statement;
    bool failed, opens_cursor;
};
/* The parameters begin after the command's first byte. */
void mysql_parameters_begin(struct mysql_observer *o, enum mysql_layout layout);
/* Records the values, and returns the bytes that follow the parameters. */
struct blob mysql_parameters_add(struct mysql_observer *o, struct blob bytes);

/* --- commands --- */

/* mysql_save.c passes these values, and those of mysql_stage, to other versions. */
enum mysql_answer {
    ANSWER_NONE,
    ANSWER_IGNORED, /* one message, for a command that is not recorded */
    ANSWER_RESULTS,
    ANSWER_CURSOR, /* as ANSWER_RESULTS, but the rows may be left for COM_STMT_FETCH */
    ANSWER_ROWS,
    ANSWER_PREPARED,
};

struct mysql_command {
    const struct mysql_command_kind *kind; /* NULL before the first byte */
    struct mysql_value head;               /* the bytes after the first byte and the parameters */
    struct parameter_value undecoded;      /* becomes one binary parameter */
};
void mysql_command_add(struct mysql_observer *o, struct blob bytes);
void mysql_command_end(struct mysql_observer *o);

/* --- answers --- */

enum mysql_stage { STAGE_FIRST, STAGE_DEFINITIONS, STAGE_METADATA_EOF, STAGE_ROWS };

struct mysql_answers {
    /* For each unanswered command: its enum mysql_answer, and the length and the name of the database that it selects. */
    struct buf queue;
    size_t queue_at;
    enum mysql_stage stage;
    uint64_t definitions, rows;
    bool has_out_parameters; /* the current result */
    bool client_waits;       /* it has sent nothing after the last command in the queue */
    size_t len;              /* of the current message */
    uint8_t head[MYSQL_ANSWER_HEAD_BYTES];
};
void mysql_answer_expect(struct mysql_observer *o, enum mysql_answer answer, struct blob database);
void mysql_answer_add(struct mysql_observer *o, struct blob bytes);
void mysql_answer_end(struct mysql_observer *o);

/* --- statements that make the server request a file --- */

struct mysql_uploads {
    /* Of the current command's text. */
    uint8_t word[8], separator;
    bool follows_load;     /* the last word was LOAD */
    bool has_load_comment; /* a comment may begin or end after that word */
    size_t word_len;
    bool has_semicolon, may_request, is_xml;
    bool is_possible;  /* in the answer to the last command */
    bool was_possible; /* for any text so far, which may have been prepared */
};
/* Whether an unanswered command could make the server request a file. */
bool mysql_uploads_may_follow(const struct mysql_observer *o);
void mysql_uploads_begin_command(struct mysql_observer *o);
void mysql_uploads_add_sql(struct mysql_uploads *u, struct blob bytes);
/* `executes`: the command runs a prepared statement. */
void mysql_uploads_end_command(struct mysql_uploads *u, enum mysql_answer answer, bool executes);
void mysql_uploads_check_request(struct mysql_observer *o);

/* --- the connection --- */

struct mysql_packets {
    uint8_t header[MYSQL_HEADER_BYTES];
    size_t header_len;
    size_t missing;   /* bytes of the payload */
    bool continues;   /* the message does not end with this packet */
    uint8_t sequence; /* of the next packet */
};

/* The next bytes of one packet. */
struct packet_piece {
    struct blob payload;
    bool in_order, ends_message;
};
struct packet_piece mysql_take_piece(struct mysql_packets *p, struct cursor *in);

enum mysql_upload { UPLOAD_NONE, UPLOAD_REQUESTED, UPLOAD_RUNNING };

struct mysql_observer {
    struct observer base;
    struct transcript *transcript;
    uint64_t capabilities;
    bool stopped;
    struct mysql_packets client, server;
    enum mysql_upload upload; /* of a file for LOAD DATA LOCAL */
    bool upload_has_data;     /* in the current message */
    struct mysql_uploads uploads;
    struct mysql_command command;
    struct mysql_parameters parameters;
    struct mysql_statements statements;
    struct mysql_answers answers;
    struct mysql_settings settings;
    struct sql_text text;
};
/* Marks the gap, and ignores the rest of the connection. */
void mysql_lose_framing(struct mysql_observer *o);
/* Closes the connection with this message for the user. */
void mysql_refuse(struct mysql_observer *o, const char *why);

/* Only between two commands of the client. Restoring needs a new observer, and returns 0 or -ERR_MALFORMED. */
void mysql_observer_save(const struct mysql_observer *o, struct buf *out);
int mysql_observer_restore(struct mysql_observer *o, struct blob saved);

#endif
