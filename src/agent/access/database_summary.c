/* The summary of a recorded database session, which the audit log receives with the session's end. It has no text of a statement. */
#include "agent/access/session_recording.h"

#include "base/text.h"
#include "wire/messages/recording_event.h"

#define OMITTED "..."

/* The name is the user's text. A list that is full ends with OMITTED. */
static void add_name(char list[DATABASE_NAMES_MAX_BYTES + 1], struct blob name)
{
    AUTO_BUF(escaped, DATABASE_NAMES_MAX_BYTES);
    AUTO_BUF(item, 4 * DATABASE_NAMES_MAX_BYTES);
    const bool whole = ssh_command_escape(name, &escaped);
    for (size_t i = 0; i < escaped.len; i++) {
        buf_addf(&item, escaped.data[i] == ',' ? "\\x%02x" : "%c", escaped.data[i]);
    }
    if (name.len > 0 &&
        (!whole ||
         !account_list_add(list, DATABASE_NAMES_MAX_BYTES - sizeof OMITTED, buf_blob(&item)))) {
        (void)account_list_add(list, DATABASE_NAMES_MAX_BYTES, blob_str(OMITTED));
    }
}

void database_summary_begin(struct session *s)
{
    if (s->summary == NULL) {
        s->summary = xcalloc(1, sizeof *s->summary);
    }
}

void database_summary_count(struct database_summary *d, const struct recording_event *e)
{
    if (e->verb == EVENT_OPEN) {
        add_name(d->roles, e->name);
    }
    if (e->verb == EVENT_OPEN || e->verb == EVENT_DATABASE) {
        add_name(d->names, e->text);
    }
    d->statements += e->verb == EVENT_QUERY || e->verb == EVENT_EXECUTE || e->verb == EVENT_RUN;
    d->errors += e->verb == EVENT_ERROR;
}

void database_summary_put(const struct database_summary *d, struct session_report *report)
{
    if (d != NULL) {
        report->database_roles = blob_str(d->roles);
        report->database_names = blob_str(d->names);
        report->statement_count = d->statements;
        report->error_count = d->errors;
    }
}

void database_summary_restore(struct session *s, const struct session_report *saved)
{
    if (saved->database_roles.len > 0) {
        database_summary_begin(s);
        text_copy(s->summary->roles, sizeof s->summary->roles, saved->database_roles);
        text_copy(s->summary->names, sizeof s->summary->names, saved->database_names);
        s->summary->statements = saved->statement_count;
        s->summary->errors = saved->error_count;
    }
}
