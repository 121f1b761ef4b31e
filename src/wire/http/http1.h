/* HTTP/1.x (RFC 9110, 9112) as far as a program between a client and a server has to know it: where a message ends,
 * and which of its lines are for the next hop alone. Pure.
 *
 *   http1_read_request, http1_read_answer ── fields ── http1_body_take ... over
 *
 * A message that two readers could understand in two ways is refused: it could hide another request. */
#ifndef RAP_WIRE_HTTP1_H
#define RAP_WIRE_HTTP1_H

#include "base/buf.h"
#include "base/err.h"

#define HTTP1_HEAD_MAX (64u << 10)

enum http1_framing {
    HTTP1_NO_BODY,
    HTTP1_LENGTH,
    HTTP1_CHUNKED,
    HTTP1_TO_END /* of the connection: answers only */
};

struct http1_head { /* views into what was read */
    size_t len;     /* with its empty line */
    struct blob method, target;
    unsigned status;
    struct blob reason; /* behind the status, with the blank */
    unsigned minor;     /* HTTP/1.minor */
    struct blob fields; /* lines with their ends: http1_next_field */
    enum http1_framing framing;
    uint64_t length;
    bool keeps; /* the sender would use the connection for another message */
    /* The upgrade that a request asks for, or that a 101 response grants. At most one is set, and others (h2c) set neither. */
    bool websocket;
    bool spdy; /* SPDY/3.1, which Kubernetes uses for exec, attach and port-forward */
};

/* 1: the head is whole; 0: more of it has to come; -ERR_MALFORMED. May change *ret in every case. */
int http1_read_request(struct blob in, struct http1_head *ret);
/* method: of the request that it answers. */
int http1_read_answer(struct blob in, struct blob method, struct http1_head *ret);

/* As http1_read_answer, but also accepts the faults of old servers that browsers accept: folded or invalid header lines, control
 * bytes, and a sloppy status line or Content-Length. Such a head is replaced in `in` by a valid one that closes the connection. */
int http1_read_answer_tolerant(struct buf *in, struct blob method, struct http1_head *ret);
/* Whether the head at the front of `in` exceeds HTTP1_HEAD_MAX. */
bool http1_head_is_too_large(struct blob in);

struct http1_field {
    struct blob line; /* without its end */
    struct blob name, value;
};
/* Takes the next field from the front of `fields`; false: there is none. */
bool http1_next_field(struct blob *fields, struct http1_field *ret);
/* The value of the first field of that name; empty if there is none. */
struct blob http1_value(const struct http1_head *h, const char *name);
bool http1_is(struct blob text, const char *other); /* in any case */
/* Whether a field name starts with `prefix` as CGI and its descendants read it: in any case, and with any punctuation for "-". */
bool http1_name_starts_with(struct blob name, const char *prefix);
/* Removes blanks and tabs at both ends. */
struct blob http1_trim(struct blob text);
bool http1_is_token(struct blob text);
/* Whether a byte is forbidden in a field value. A tab is allowed. */
bool http1_is_control(uint8_t c);
/* Content-Length or Transfer-Encoding. */
bool http1_is_framing_field(struct blob name);
/* Whether a list ("a, b") has this word. */
bool http1_lists(struct blob value, const char *word);
/* Whether a field is for the next hop alone: Connection, the fields that it names, and the like. Not
 * Transfer-Encoding, which says how the body reads. */
bool http1_is_for_hop(const struct http1_head *h, const struct http1_field *f);

/* Writes a request target for the next hop. Bytes outside ASCII, which curl sends as they were typed, are percent-encoded. */
void http1_put_target(struct blob target, struct buf *out);
/* The Connection and Upgrade lines that pass the head's upgrade to the next hop, or NULL if it has none. */
const char *http1_upgrade_fields(const struct http1_head *h);

/* Writes the head of an answer for the next hop. old: that hop speaks HTTP/1.0, which knows no chunks; keeps: another
 * request may follow. */
void http1_put_answer(const struct http1_head *h, bool old, bool keeps, struct buf *out);
/* As http1_put_answer, but put_field writes each end-to-end field, with its line end, or omits it. It does not get
 * the framing fields. */
typedef void (*http1_put_field)(void *data, const struct http1_field *f, struct buf *out);
void http1_put_answer_with(const struct http1_head *h, bool old, bool keeps,
                           http1_put_field put_field, void *data, struct buf *out);

struct http1_body {
    enum http1_framing framing;
    uint64_t left; /* of the length, or of a chunk */
    size_t line;   /* bytes of a chunk's line, or of the trailer */
    unsigned at;
    bool over;
    bool is_response; /* the lines between chunks may have padding, any extensions, and LF alone */
    bool has_trailer; /* a trailer field has begun */
    uint8_t name[sizeof "Transfer-Encoding"]; /* the start of a trailer field's name */
};
void http1_body_begin(const struct http1_head *h, struct http1_body *ret);
/* Finds the next part of the body at the front of `in`: *ret_taken bytes belong to it, and *ret is the content among
 * them. Nothing is taken once the body is over (b->over). -ERR_MALFORMED. */
int http1_body_take(struct http1_body *b, struct blob in, struct blob *ret, size_t *ret_taken);
/* As http1_body_take, and appends that part to `out`, unless it is NULL. A response's chunks lose their padding and extensions, and
 * their lines end with CRLF. */
int http1_body_copy(struct http1_body *b, struct blob in, struct buf *out, struct blob *ret,
                    size_t *ret_taken);

#endif
