#include "agent/observer/sql_text.h"

#include "base/text.h"
#include "pki/pki.h"

#include <inttypes.h>

#define MASK "***"
/* The last bytes are not written, because they may turn out to be a password or bulk data. */
#define UNDECIDED_BYTES 1536

_Static_assert(UNDECIDED_BYTES > SQL_BULK_MIN + SQL_BULK_LAG_MAX &&
                   UNDECIDED_BYTES > SQL_BULK_KEPT + SQL_PASSWORD_MAX &&
                   UNDECIDED_BYTES < SQL_WINDOW_BYTES,
               "the window holds everything that is undecided");

/* --- writing --- */

static void write_bytes(struct sql_text *t, struct blob bytes)
{
    while (bytes.len > 0) {
        if (t->part_len == sizeof t->part) {
            transcript_add(t->transcript, EVENT_PART, blob_str(""), blob_of(t->part, t->part_len));
            t->part_len = 0;
            t->wrote_part = true;
        }
        const size_t room = sizeof t->part - t->part_len;
        const size_t len = bytes.len < room ? bytes.len : room;
        memcpy(t->part + t->part_len, bytes.data, len);
        t->part_len += len;
        bytes = blob_of(bytes.data + len, bytes.len - len);
    }
}

static struct blob window_bytes(const struct sql_text *t, uint64_t from, uint64_t to)
{
    return blob_of(t->window + (from - t->window_at), (size_t)(to - from));
}

static void write_until(struct sql_text *t, uint64_t end)
{
    while (t->done < end) {
        const bool *flags = t->is_hidden + (t->done - t->window_at);
        const bool *change = memchr(flags, !flags[0], (size_t)(end - t->done));
        const uint64_t to = change == NULL ? end : t->done + (uint64_t)(change - flags);
        if (!flags[0]) {
            write_bytes(t, window_bytes(t, t->done, to));
        } else if (!t->wrote_mask) {
            write_bytes(t, blob_str(MASK));
        }
        t->wrote_mask = flags[0];
        t->done = to;
    }
}

static void hide_password(struct sql_passwords *p, uint64_t from, uint64_t to)
{
    struct sql_text *t = container_of(p, struct sql_text, passwords);
    if (from >= t->done) {
        memset(t->is_hidden + (from - t->window_at), true, (size_t)(to - from));
    }
}

/* --- bulk data --- */

/* Writes the beginning if this is the first call for the span, and discards the rest so far. */
static void omit_span(struct sql_text *t, struct sql_span span)
{
    uint64_t unhashed = t->done;
    if (t->hasher == NULL) {
        uint64_t cut = span.from + SQL_BULK_KEPT;
        for (int i = 0; i < 3 && (t->window[cut - t->window_at] & 0xc0) == 0x80; i++) {
            cut--; /* to the beginning of a UTF-8 character */
        }
        write_until(t, cut);
        t->hasher = pki_hasher_new();
        unhashed = span.from;
    }
    pki_hasher_add(t->hasher, window_bytes(t, unhashed, span.to));
    t->done = span.to;
}

static void end_omission(struct sql_text *t)
{
    const struct sql_span span = t->bulk.ended;
    uint8_t hash[PKI_HASH_BYTES];
    char hex[2 * PKI_HASH_BYTES + 1], marker[sizeof hex + 64];
    t->bulk.ended = (struct sql_span){.to = 0};
    omit_span(t, span);
    pki_hasher_finish(t->hasher, hash);
    sql_text_fini(t);
    hex_encode(hash, sizeof hash, hex);
    (void)snprintf(marker, sizeof marker, "…[omitted: %" PRIu64 " bytes in all, SHA-256 %s]",
                   span.to - span.from, hex);
    write_bytes(t, blob_str(marker));
    t->wrote_mask = false;
}

/* --- reading --- */

static void move_window(struct sql_text *t)
{
    const uint64_t decided = t->end - UNDECIDED_BYTES;
    if (sql_span_is_bulk(t->bulk.growing) && t->bulk.growing.from < decided) {
        omit_span(t, t->bulk.growing);
    } else {
        write_until(t, decided);
    }
    const size_t skipped = (size_t)(t->done - t->window_at), kept = (size_t)(t->end - t->done);
    memmove(t->window, t->window + skipped, kept);
    memmove(t->is_hidden, t->is_hidden + skipped, kept);
    t->window_at = t->done;
}

static void end_sql_token(struct sql_text *t, uint8_t next)
{
    const enum sql_token token = sql_lexer_end_token(&t->lexer, next);
    if (token == SQL_NO_TOKEN) {
        return;
    }
    sql_passwords_end_token(&t->passwords, &t->lexer, token, t->end);
    sql_statement_end_token(&t->statement, &t->lexer, token);
    sql_bulk_end_token(&t->bulk, &t->statement, &t->lexer, token, t->end);
    if (t->bulk.ended.to != 0) {
        end_omission(t);
    }
}

static void read_sql_byte(struct sql_text *t, uint8_t c)
{
    const uint64_t at = t->end++;
    const enum sql_role role = sql_lexer_read(&t->lexer, c, at);
    t->window[at - t->window_at] = c;
    t->is_hidden[at - t->window_at] = false;
    sql_statement_read(&t->statement, &t->lexer, role, c);
    sql_bulk_read(&t->bulk, &t->statement, &t->lexer, role, c, at);
    if (t->bulk.ended.to != 0) {
        end_omission(t);
    }
    if (role != SQL_CONTENT || t->hasher == NULL) {
        sql_passwords_read(&t->passwords, &t->lexer, role, c, at);
    }
}

void sql_text_begin(struct sql_text *t, struct transcript *transcript, struct sql_syntax syntax)
{
    sql_text_fini(t);
    t->transcript = transcript;
    sql_lexer_init(&t->lexer, syntax);
    t->statement = (struct sql_statement){.kind = SQL_KIND_NONE};
    sql_passwords_begin(&t->passwords, hide_password);
    sql_bulk_begin(&t->bulk);
    t->window_at = t->done = t->end = 0;
    t->wrote_mask = t->wrote_part = false;
    t->part_len = 0;
}

void sql_text_add(struct sql_text *t, struct blob bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        end_sql_token(t, bytes.data[i]);
        if (t->end - t->window_at == SQL_WINDOW_BYTES) {
            move_window(t);
        }
        read_sql_byte(t, bytes.data[i]);
    }
}

void sql_text_end(struct sql_text *t, enum event_verb verb, struct blob name)
{
    end_sql_token(t, ' ');
    sql_passwords_end(&t->passwords, &t->lexer, t->end);
    sql_bulk_end(&t->bulk);
    if (t->bulk.ended.to != 0) {
        end_omission(t);
    }
    write_until(t, t->end);
    const struct recorded_insert insert = {
        .template = sql_bulk_template(&t->bulk, &t->statement, &t->lexer),
        .text = blob_of(t->part, t->part_len),
        .sent_bytes = t->end};
    if (verb == EVENT_QUERY && insert.template.len > 0 && !t->wrote_part &&
        t->transcript->insert != NULL) {
        t->transcript->insert(t->transcript, &insert);
    } else {
        transcript_add(t->transcript, verb, name, insert.text);
    }
}

void sql_text_fini(struct sql_text *t)
{
    pki_hasher_free(t->hasher);
    t->hasher = NULL;
}

size_t sql_text_placeholders(const struct sql_text *t)
{
    return t->lexer.doubtful || t->statement.has_conditional ? SIZE_MAX : t->statement.placeholders;
}

struct sql_changes sql_text_changes(const struct sql_text *t)
{
    return t->lexer.doubtful ? (struct sql_changes){.mode = true, .charset = true}
                             : t->statement.changes;
}

bool sql_text_is_plain_set(const struct sql_text *t)
{
    return t->statement.count == 1 && t->statement.first_kind == SQL_KIND_SET && !t->lexer.doubtful;
}
