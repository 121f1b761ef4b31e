/* Collects the commands and file transfers of a recorded SSH session, or the requests of a Kubernetes session, into reports for the audit log. */
#include "agent/access/session_recording.h"

#include "base/clock.h"
#include "base/text.h"
#include "wire/messages/recording_msg.h"

#define REPORT_AFTER_MS 5000
#define COUNT_AFTER_MS 60000 /* for a report that has only the number of omitted entries */
#define REPORT_BYTES 1536 /* a longer report is sent at once, so that its JSON stays below 6,000 bytes */

/* These characters are invisible, or change the order of the text around them. */
static bool is_formatting(uint32_t cp)
{
    return (cp >= 0x80 && cp < 0xa0) || cp == 0x61c || (cp >= 0x200b && cp <= 0x200f) ||
           (cp >= 0x2028 && cp <= 0x202e) || (cp >= 0x2060 && cp <= 0x2069) || cp == 0xfeff;
}

bool ssh_command_escape(struct blob text, struct buf *out)
{
    for (size_t i = 0; i < text.len;) {
        char piece[8];
        size_t next = i;
        const uint32_t cp = text_next((const char *)text.data, text.len, &next);
        if (cp == '\n' || cp == '\t') {
            (void)snprintf(piece, sizeof piece, "\\%c", cp == '\n' ? 'n' : 't');
        } else if (cp == UINT32_MAX || cp < 0x20 || cp == 0x7f) {
            (void)snprintf(piece, sizeof piece, "\\x%02x", text.data[i]);
            next = i + 1;
        } else if (is_formatting(cp)) {
            (void)snprintf(piece, sizeof piece, "\\u%04x", cp & 0xffff);
        } else {
            text_copy(piece, sizeof piece, blob_of(text.data + i, next - i));
        }
        if (out->len + strlen(piece) > out->max) {
            return false;
        }
        buf_add_str(out, piece);
        i = next;
    }
    return true;
}

static void put_entry(struct session_recording *r, struct ssh_command entry, struct blob text)
{
    AUTO_BUF(clean, SSH_COMMAND_MAX_BYTES);
    entry.truncated = !ssh_command_escape(text, &clean);
    entry.text = buf_blob(&clean);
    entry.at_ms = clock_wall_ms();
    msg_list_add(&ssh_command_desc, &entry, &r->pending, &r->pending_count);
}

/* An authority that ignores the field `limit` lists the text as a file operation. */
static void put_limit(struct session_recording *r)
{
    char text[64];
    (void)snprintf(text, sizeof text, "[limit] further %s are not listed",
                   ssh_quota_name(r->last_omitted.limit));
    put_entry(r, r->last_omitted, blob_str(text));
}

void ssh_commands_flush(struct session_recording *r)
{
    struct session_report report;
    if (r->pending_count == 0 && r->omitted == 0) {
        return;
    }
    /* The authority recognizes a Kubernetes report by its first entry. */
    if (r->pending_count == 0 && ssh_command_is_kubernetes(r->last_omitted.type)) {
        put_limit(r);
    }
    egress_session_report(r->session, SESSION_RECORDING, &report);
    report.ssh_commands = buf_blob(&r->pending);
    report.ssh_batch = ++r->state.batch;
    report.ssh_omitted = r->omitted;
    report.ssh_account = blob_str(r->pending_account);
    report_session(r->session->a, &report);
    buf_clear(&r->pending);
    r->pending_count = 0;
    r->omitted = 0;
}

/* A rename removes the old name, and may replace another file. */
static bool is_deletion(struct blob operation)
{
    static const char *const verbs[] = {"remove ", "rmdir ", "rename ", "posix-rename "};
    for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
        const size_t len = strlen(verbs[i]);
        if (operation.len >= len && memcmp(operation.data, verbs[i], len) == 0) {
            return true;
        }
    }
    return false;
}

static enum ssh_quota quota_of(const struct ssh_command *entry, struct blob text)
{
    const bool failed = entry->result == SSH_RESULT_REFUSED || entry->result == SSH_RESULT_FAILED;
    enum ssh_quota quota = SSH_QUOTA_CHANGES;
    switch ((enum ssh_command_type)entry->type) {
        case SSH_COMMAND_SHELL:
        case SSH_COMMAND_EXEC:
        case SSH_COMMAND_SFTP:
            return SSH_QUOTA_COMMANDS;
        case SSH_COMMAND_EXIT:
        case SSH_COMMAND_SIGNAL:
            return SSH_QUOTA_EXITS;
        case SSH_COMMAND_UPLOAD:
            break;
        case SSH_COMMAND_DOWNLOAD:
            quota = SSH_QUOTA_DOWNLOADS;
            break;
        case SSH_COMMAND_FILE:
            if (is_deletion(ssh_result_strip_label(entry->result, text))) {
                quota = SSH_QUOTA_DELETIONS;
            }
            break;
        case SSH_COMMAND_KUBERNETES_EXEC:
            quota = SSH_QUOTA_COMMANDS;
            break;
        case SSH_COMMAND_KUBERNETES_SECRET:
            quota = SSH_QUOTA_SECRETS;
            break;
        case SSH_COMMAND_KUBERNETES_CHANGE:
            if (text.len >= strlen("DELETE") &&
                memcmp(text.data, "DELETE", strlen("DELETE")) == 0) {
                quota = SSH_QUOTA_DELETIONS;
            }
            break;
        case SSH_COMMAND_KUBERNETES_UPGRADE:
            quota = SSH_QUOTA_UPGRADES;
            break;
        case SSH_COMMAND_KUBERNETES_REVIEW:
            return SSH_QUOTA_REVIEWS;
    }
    return failed ? SSH_QUOTA_FAILURES : quota;
}

/* Counts one more entry, and returns the new count. */
static uint64_t use_quota(struct session_recording_state *s, enum ssh_quota quota)
{
    uint64_t *const counts[] = {
        [SSH_QUOTA_COMMANDS] = &s->commands,   [SSH_QUOTA_EXITS] = &s->exits,
        [SSH_QUOTA_DELETIONS] = &s->deletions, [SSH_QUOTA_CHANGES] = &s->changes,
        [SSH_QUOTA_DOWNLOADS] = &s->downloads, [SSH_QUOTA_FAILURES] = &s->failures,
        [SSH_QUOTA_SECRETS] = &s->secrets,     [SSH_QUOTA_UPGRADES] = &s->upgrades,
        [SSH_QUOTA_REVIEWS] = &s->reviews};
    return ++*counts[quota];
}

void ssh_commands_add(struct session_recording *r, const char *account, struct ssh_command entry,
                      struct blob text)
{
    if (r->pending_count > 0 && strcmp(account, r->pending_account) != 0) {
        ssh_commands_flush(r);
    }
    if (r->pending_count == 0 && r->omitted == 0) {
        r->pending_ms = clock_mono_ms();
    }
    if (r->pending_count == 0) {
        text_copy(r->pending_account, sizeof r->pending_account, blob_str(account));
    }
    const enum ssh_quota quota = quota_of(&entry, text);
    const uint64_t count = use_quota(&r->state, quota);
    if (count <= SSH_COMMANDS_MAX) {
        put_entry(r, entry, text);
    } else {
        r->omitted++;
        r->last_omitted = (struct ssh_command){
            .type = ssh_command_is_kubernetes(entry.type) ? entry.type : SSH_COMMAND_FILE,
            .channel = entry.channel,
            .limit = quota};
    }
    if (count == SSH_COMMANDS_MAX + 1) {
        put_limit(r);
    }
    if (r->pending_count == SSH_COMMANDS_BATCH_MAX || r->pending.len >= REPORT_BYTES) {
        ssh_commands_flush(r);
    }
}

void ssh_commands_tick(struct session_recording *r, uint64_t now_ms)
{
    if (now_ms - r->pending_ms >= (r->pending_count > 0 ? REPORT_AFTER_MS : COUNT_AFTER_MS)) {
        ssh_commands_flush(r);
    }
}
