#include "wire/messages/recording_msg.h"

MSG_DEFINE(recording_ask, RECORDING_ASK_FIELDS)
MSG_DEFINE(recording_part, RECORDING_PART_FIELDS)
MSG_DEFINE(statements_ask, STATEMENTS_ASK_FIELDS)
MSG_DEFINE(recording_upload, RECORDING_UPLOAD_FIELDS)
MSG_DEFINE(recording_receipt, RECORDING_RECEIPT_FIELDS)
MSG_DEFINE(recorder_event, RECORDER_EVENT_FIELDS)

size_t recording_incomplete_tail(struct blob text)
{
    for (size_t back = 1; back <= 3 && back <= text.len; back++) {
        const uint8_t c = text.data[text.len - back];
        if (c >= 0xc0) {
            return back < (c >= 0xf0 ? 4U : c >= 0xe0 ? 3U : 2U) ? back : 0;
        }
        if (c < 0x80) {
            return 0;
        }
    }
    return 0;
}

const char *ssh_result_name(uint64_t result)
{
    static const char *const names[] = {[SSH_RESULT_OK] = "ok",
                                        [SSH_RESULT_REFUSED] = "refused",
                                        [SSH_RESULT_FAILED] = "failed",
                                        [SSH_RESULT_INCOMPLETE] = "incomplete",
                                        [SSH_RESULT_UNKNOWN] = "unknown"};
    return result < ARRAY_SIZE(names) ? names[result] : NULL;
}

void ssh_result_put_label(enum ssh_result result, struct buf *out)
{
    if (result != SSH_RESULT_OK) {
        buf_addf(out, "[%s] ", ssh_result_name(result));
    }
}

struct blob ssh_result_strip_label(uint64_t result, struct blob text)
{
    char label[16];
    const char *name = ssh_result_name(result);
    if (name == NULL || result == SSH_RESULT_OK) {
        return text;
    }
    const size_t len = (size_t)snprintf(label, sizeof label, "[%s] ", name);
    if (text.len < len || memcmp(text.data, label, len) != 0) {
        return text;
    }
    return blob_of(text.data + len, text.len - len);
}

const char *ssh_quota_name(uint64_t quota)
{
    static const char *const names[] = {
        [SSH_QUOTA_COMMANDS] = "commands",   [SSH_QUOTA_EXITS] = "exits",
        [SSH_QUOTA_DELETIONS] = "deletions", [SSH_QUOTA_CHANGES] = "changes",
        [SSH_QUOTA_DOWNLOADS] = "downloads", [SSH_QUOTA_FAILURES] = "failures",
        [SSH_QUOTA_SECRETS] = "secrets",     [SSH_QUOTA_UPGRADES] = "upgrades",
        [SSH_QUOTA_REVIEWS] = "reviews"};
    return quota < ARRAY_SIZE(names) ? names[quota] : NULL;
}
