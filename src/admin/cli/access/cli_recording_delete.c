/* `rap session delete-recording`: shows the recording, asks for confirmation, and waits until its files are erased. */
#include "admin/cli/access/cli_statements.h"

#include "admin/cli/access/statement_output.h"
#include "admin/cli/monitoring/time_input.h"
#include "base/clock.h"
#include "wire/method.h"

#define ERASE_WAIT_MS 10000
#define ERASE_POLL_MS 250

static bool is_being_erased(struct blob session)
{
    return blob_equal(statement_member(session, "recording_status"), blob_str("deleting"));
}

bool cli_note_recording_deleted(struct cli *c, struct blob session)
{
    char id[UUID_TEXT_MAX], time[CLOCK_TEXT_MAX];
    mp_find_str(session, "recording_deleted_at", time, sizeof time);
    if (time[0] == '\0') {
        return false;
    }
    AUTO_BUF(by, CLI_PATH_MAX);
    if (statement_member(session, "recording_deleted_by").len == 0) {
        buf_add_str(&by, "an administrator");
    } else {
        out_cell(mp_find(session, "recording_deleted_by"), OUT_TEXT, 0, &by);
    }
    mp_find_str(session, "id", id, sizeof id);
    time_make_local(time);
    cli_note(c, "the recording of session %s was deleted by %s at %s", id, buf_cstr(&by), time);
    return true;
}

/* A repeated command changes nothing, and needs no confirmation. */
static int confirm_deletion(struct cli *c, struct blob session)
{
    char id[UUID_TEXT_MAX], opened[CLOCK_TEXT_MAX], sha256[2 * PKI_HASH_BYTES + 1];
    if (cli_note_recording_deleted(c, session)) {
        return CLI_OK;
    }
    AUTO_BUF(login, CLI_PATH_MAX);
    AUTO_BUF(resource, CLI_PATH_MAX);
    out_cell(mp_find(session, "login"), OUT_TEXT, 0, &login);
    out_cell(mp_find(session, "resource_name"), OUT_TEXT, 0, &resource);
    mp_find_str(session, "id", id, sizeof id);
    mp_find_str(session, "opened_at", opened, sizeof opened);
    mp_find_str(session, "recording_sha256", sha256, sizeof sha256);
    time_make_local(opened);
    cli_note(c, "session %s of %s on %s, opened at %s, recording SHA-256 %s", id, buf_cstr(&login),
             buf_cstr(&resource), opened, sha256[0] == '\0' ? "unknown" : sha256);
    cli_note(c, "effect: the recording is deleted permanently; the audit log keeps its hash and "
                "the session's events, including SSH command lines");
    return cli_confirm(c, "Delete this recording?");
}

/* Only the answer to the deletion has the warnings. */
static void update_answer(struct buf *answer, struct blob session)
{
    const struct blob warnings = mp_find(buf_blob(answer), "warnings");
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(merged, CLIENT_DOC_MAX);
    mp_writer_init(&w, &merged);
    mp_doc_begin(&w, &d);
    mp_doc_copy(&w, &d, session);
    if (warnings.len > 0) {
        mp_doc_key(&w, &d, "warnings");
        mp_put_raw(&w, warnings);
    }
    mp_doc_end(&w, &d);
    buf_clear(answer);
    buf_add(answer, merged.data, merged.len);
}

/* Replaces `session` with its latest state. The deletion is committed, so a failed request only ends the wait. */
static void wait_for_erasure(struct cli *c, const char *id, struct buf *session)
{
    const uint64_t until_ms = clock_mono_ms() + ERASE_WAIT_MS;
    char path[sizeof "/v1/sessions/" + UUID_TEXT_MAX];
    (void)snprintf(path, sizeof path, "/v1/sessions/%s", id);
    while (is_being_erased(buf_blob(session)) && clock_mono_ms() < until_ms) {
        AUTO_BUF(latest, CLIENT_DOC_MAX);
        clock_pause_ms(ERASE_POLL_MS);
        if (client_once(c, "GET", path, blob_of(NULL, 0), NULL, c->timeout_ms, &latest) != 0) {
            return;
        }
        if (statement_member(buf_blob(&latest), "recording_deleted_at").len > 0 &&
            !is_being_erased(buf_blob(&latest))) {
            update_answer(session, buf_blob(&latest));
        }
    }
}

static int send_deletion(struct cli *c, const char *id, struct buf *answer)
{
    struct util_body body;
    struct buf path;
    util_path(&path, "/v1/sessions/", id, "/delete-recording");
    util_body_begin(&body);
    int rc = util_put_options(c, METHOD(session, delete_recording), &body);
    const struct blob bytes = util_body_end(&body);
    if (rc == CLI_OK) {
        rc = client_send(c, "POST", &path, bytes, answer);
    }
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

static int delete_shown_recording(struct cli *c, struct blob session)
{
    char id[UUID_TEXT_MAX];
    AUTO_BUF(answer, CLIENT_DOC_MAX);
    int rc;
    mp_find_str(session, "id", id, sizeof id);
    if ((rc = confirm_deletion(c, session)) != CLI_OK ||
        (rc = send_deletion(c, id, &answer)) != CLI_OK) {
        return rc;
    }
    const bool waits = !c->dry_run && cli_get(c, "no-wait") == NULL;
    if (waits) {
        wait_for_erasure(c, id, &answer);
    }
    util_method_done(c, METHOD(session, delete_recording), c->operands, buf_blob(&answer));
    if (waits && is_being_erased(buf_blob(&answer))) {
        cli_note(c,
                 "the authority that stores the files has not erased them yet, and does so when it "
                 "is online; `rap session show %s` reports `deleting` until then",
                 id);
    }
    return CLI_OK;
}

int cli_run_session_delete_recording(struct cli *c)
{
    struct buf session;
    int rc = util_fetch(c, "/v1/sessions/", c->operands[0], &session);
    if (rc == CLI_OK) {
        rc = delete_shown_recording(c, buf_blob(&session));
    }
    buf_fini(&session);
    return rc;
}
