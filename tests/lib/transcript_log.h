/* A transcript that keeps its events as lines of text, such as "query  select 1", for the tests of observers. */
#ifndef RAP_TESTS_TRANSCRIPT_LOG_H
#define RAP_TESTS_TRANSCRIPT_LOG_H

#include "agent/observer/observer.h"

struct transcript_log {
    struct transcript base;
    struct buf
        lines; /* events without their connection, and "audit TEXT", "gap NAME", "r SIZE" and "m TEXT" */
    struct buf output; /* of a terminal */
};

static inline struct transcript_log *transcript_log_of(struct transcript *t)
{
    return container_of(t, struct transcript_log, base);
}

static inline void transcript_log_event(struct transcript *t, enum event_verb verb,
                                        struct blob name, struct blob text)
{
    struct buf line;
    buf_init(&line, EVENT_LINE_MAX);
    recording_event_put(&(struct recording_event){.verb = verb, .name = name, .text = text}, &line);
    CHECK(line.err == 0);
    buf_addf(&transcript_log_of(t)->lines, "%s\n", buf_cstr(&line) + strlen("0 "));
    buf_fini(&line);
}

static inline void transcript_log_line(struct transcript *t, const char *kind, struct blob text)
{
    struct buf *lines = &transcript_log_of(t)->lines;
    buf_addf(lines, "%s ", kind);
    buf_add(lines, text.data, text.len);
    buf_add_str(lines, "\n");
}

static inline void transcript_log_terminal(struct transcript *t, char kind, struct blob data)
{
    if (kind == 'o') {
        buf_add(&transcript_log_of(t)->output, data.data, data.len);
    } else {
        transcript_log_line(t, (const char[]){kind, '\0'}, data);
    }
}

static inline void transcript_log_audit(struct transcript *t, struct ssh_command entry,
                                        struct blob text)
{
    (void)entry;
    transcript_log_line(t, "audit", text);
}

static inline void transcript_log_gap(struct transcript *t, enum recording_gap gap)
{
    transcript_log_line(t, "gap", blob_str(recording_gap_name(gap)));
}

static inline void transcript_log_init(struct transcript_log *log, enum access_record record)
{
    log->base = (struct transcript){.record = record,
                                    .event = transcript_log_event,
                                    .terminal = transcript_log_terminal,
                                    .audit = transcript_log_audit,
                                    .gap = transcript_log_gap};
    buf_init(&log->lines, SIZE_MAX);
    buf_init(&log->output, SIZE_MAX);
}

static inline void transcript_log_fini(struct transcript_log *log)
{
    buf_fini(&log->lines);
    buf_fini(&log->output);
}

#endif
