/* The reports about a recording: its start, its gaps and the commands of an SSH session from the serving node, and its location
 * and digest from the authority that stores it. A repeated report changes nothing. */
#include "authority/nouns/access/recording.h"

#include "authority/nouns/access/session.h"
#include "authority/nouns/membership/membership.h"
#include "authority/state/command.h"
#include "base/clock.h"
#include "wire/messages/recording_gap.h"
#include "wire/messages/recording_msg.h"

#define GAP_NAMES_MAX 160
#define COMMANDS_JSON_MAX 6000 /* a full page of such events must fit in one answer */
#define COMMAND_FIELDS_30 6 /* of ssh_command, below LEVEL_31 */
#define TIME_MAX_MS 253402300799000LL /* the last second of the year 9999 */

struct recorded_session {
    int64_t ssh_batch;
    bool finished, deleted;
    char id[UUID_TEXT_MAX];
    char recording[UUID_TEXT_MAX];
    char entry_node_id[UUID_TEXT_MAX];
    char egress_node_id[UUID_TEXT_MAX];
    char stored_at[UUID_TEXT_MAX];
    char login[NAME_MAX_BYTES + 9];
    char resource[NAME_MAX_BYTES + 1];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char gaps[GAP_NAMES_MAX];
    char sha256[HEX32];
};

#define COPY_COLUMN(member, column) text_copy(member, sizeof(member), blob_str(db_col_text(st, column)))

static int get_session(struct fsm_ctx *x, const char *id, struct recorded_session *ret)
{
    *ret = (struct recorded_session){.finished = false};
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT s.*, r.organization_id AS resource_organization FROM access_sessions s LEFT JOIN"
        " organization_resources r ON r.id = s.resource_id WHERE s.id = ?",
        id);
    const int rc = db_step(st);
    if (rc == 1) {
        COPY_COLUMN(ret->id, "id");
        COPY_COLUMN(ret->recording, "recording");
        COPY_COLUMN(ret->entry_node_id, "entry_node_id");
        COPY_COLUMN(ret->egress_node_id, "egress_node_id");
        COPY_COLUMN(ret->stored_at, "recording_node_id");
        COPY_COLUMN(ret->login, "login");
        COPY_COLUMN(ret->resource, "resource_name");
        COPY_COLUMN(ret->organization, "resource_organization");
        COPY_COLUMN(ret->gaps, "recording_gaps");
        COPY_COLUMN(ret->sha256, "recording_sha256");
        ret->ssh_batch = db_col_int(st, "ssh_batch");
        ret->finished = db_col_text(st, "recording_sha256")[0] != '\0';
        ret->deleted = x->v->level >= LEVEL_RECORDING_DELETION &&
                       db_col_int(st, "recording_deleted_at") != 0;
    }
    db_done(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(session_not_found, id),
                          "there is no session %s: see `rap session list`", id);
    }
    return rc < 0 ? rc : 0;
}

static void begin_event(const struct recorded_session *s, struct fsm_json *j)
{
    fsm_json_begin(j);
    fsm_json_text(j, "login", s->login);
    fsm_json_text(j, "resource", s->resource);
}

int recording_audit(struct fsm_ctx *x, const char *session_id, const char *organization,
                    const char *event, struct fsm_json *j)
{
    const struct fsm_audit a = {.event = event,
                                .subject_type = "session",
                                .subject_id = session_id,
                                .organization_id = organization[0] == '\0' ? NULL : organization};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(j));
    fsm_json_fini(j);
    return rc;
}

static int set_column(struct fsm_ctx *x, const char *sql, const char *value, const char *id)
{
    struct db_stmt *st = fsm_select(x->db, sql, value);
    db_bind_text(st, id);
    return db_run(st);
}

/* Each kind of gap is audited once per session. */
static int add_gaps(struct fsm_ctx *x, struct recorded_session *s, uint64_t gaps)
{
    const uint64_t fresh = s->deleted ? 0 : gaps & ~recording_gaps_parse(s->gaps);
    int rc = 0;
    for (unsigned i = 0; rc == 0 && i < RECORDING_GAPS_COUNT; i++) {
        struct fsm_json j;
        const char *name = recording_gap_name(1ULL << i);
        const size_t len = strlen(s->gaps);
        if ((fresh >> i & 1) == 0) {
            continue;
        }
        (void)snprintf(s->gaps + len, sizeof s->gaps - len, "%s%s", len > 0 ? "," : "", name);
        begin_event(s, &j);
        fsm_json_text(&j, "reason", name);
        rc = recording_audit(x, s->id, s->organization, "recording_gap", &j);
        if (rc == 0) {
            rc = set_column(x, "UPDATE access_sessions SET recording_gaps = ? WHERE id = ?",
                            s->gaps, s->id);
        }
    }
    return rc;
}

static void put_result(struct fsm_ctx *x, const char *id)
{
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, "id", id);
    mp_doc_end(&x->doc, &d);
}

/* --- the serving node --- */

static const struct {
    const char *type, *text_key, *number_key;
} command_shapes[] = {
    [SSH_COMMAND_SHELL] = {"shell", NULL, NULL},
    [SSH_COMMAND_EXEC] = {"exec", "command", NULL},
    [SSH_COMMAND_SFTP] = {"sftp", NULL, NULL},
    [SSH_COMMAND_EXIT] = {"exit", NULL, "code"},
    [SSH_COMMAND_SIGNAL] = {"exit", NULL, "signal"},
    [SSH_COMMAND_UPLOAD] = {"upload", "path", "bytes"},
    [SSH_COMMAND_DOWNLOAD] = {"download", "path", "bytes"},
    [SSH_COMMAND_FILE] = {"file", "operation", NULL},
    [SSH_COMMAND_KUBERNETES_EXEC] = {"exec", "request", "status"},
    [SSH_COMMAND_KUBERNETES_SECRET] = {"secret", "request", "status"},
    [SSH_COMMAND_KUBERNETES_CHANGE] = {"change", "request", "status"},
    [SSH_COMMAND_KUBERNETES_UPGRADE] = {"upgrade", "request", "status"},
    [SSH_COMMAND_KUBERNETES_REVIEW] = {"review", "request", "status"},
};

static void put_command_details(const struct ssh_command *c, struct fsm_json *j)
{
    const bool is_file = c->type >= SSH_COMMAND_UPLOAD;
    fsm_json_text(j, "type", command_shapes[c->type].type);
    if (command_shapes[c->type].text_key != NULL) {
        fsm_json_str(j, command_shapes[c->type].text_key,
                     is_file ? ssh_result_strip_label(c->result, c->text) : c->text);
    }
    if (command_shapes[c->type].number_key != NULL) {
        fsm_json_int(j, command_shapes[c->type].number_key, c->number);
    }
    if (c->truncated) {
        fsm_json_raw(j, "truncated", "true");
    }
    if (c->result != 0) {
        const char *result = ssh_result_name(c->result);
        fsm_json_text(j, "result", result != NULL ? result : ssh_result_name(SSH_RESULT_UNKNOWN));
    }
}

/* Returns false if the entry is not valid. */
static bool put_command(struct blob encoded, bool has_results, struct buf *out)
{
    struct ssh_command c;
    struct fsm_json j;
    char time[32];
    /* Replicas of an earlier release skip the later fields, whatever those contain. */
    struct msg_desc known = ssh_command_desc;
    known.count = has_results ? known.count : COMMAND_FIELDS_30;
    if (msg_decode(&known, MSG_LENIENT, encoded, &c) != 0 || c.type < SSH_COMMAND_SHELL ||
        c.type >= ARRAY_SIZE(command_shapes) || c.at_ms < 0 || c.at_ms > TIME_MAX_MS ||
        c.channel > INT32_MAX || (!has_results && c.type > SSH_COMMAND_FILE)) {
        return false;
    }
    if (has_results && c.type >= SSH_COMMAND_UPLOAD && c.result == 0) {
        c.result = SSH_RESULT_UNKNOWN; /* an older recorder does not see results */
    }
    clock_format(c.at_ms, time);
    fsm_json_begin(&j);
    fsm_json_text(&j, "at", time);
    fsm_json_int(&j, "channel", (int64_t)c.channel);
    if (ssh_quota_name(c.limit) != NULL) {
        fsm_json_text(&j, "type", "limit");
        fsm_json_text(&j, "kind", ssh_quota_name(c.limit));
    } else {
        put_command_details(&c, &j);
    }
    const struct blob json = fsm_json_end(&j);
    buf_add(out, json.data, json.len);
    fsm_json_fini(&j);
    return json.len > 0;
}

static bool put_commands(struct blob encoded, bool has_results, struct buf *out)
{
    struct mp_reader r;
    bool valid = true;
    mp_reader_init(&r, encoded);
    buf_add_str(out, "[");
    for (size_t i = 0; valid && mp_peek(&r) == MP_BIN; i++) {
        buf_add_str(out, i == 0 ? "" : ",");
        valid = i < SSH_COMMANDS_BATCH_MAX &&
                put_command(mp_get_bin(&r, encoded.len), has_results, out);
    }
    buf_add_str(out, "]");
    return valid && out->err == 0;
}

/* Returns 0 if the report has no valid entry. */
static uint64_t first_entry_type(const struct session_report *b)
{
    struct mp_reader r;
    struct ssh_command c;
    mp_reader_init(&r, b->ssh_commands);
    const struct blob first = mp_get_bin(&r, b->ssh_commands.len);
    return msg_decode(&ssh_command_desc, MSG_LENIENT, first, &c) == 0 ? c.type : 0;
}

static int audit_commands(struct fsm_ctx *x, const struct recorded_session *s,
                          const struct session_report *b)
{
    struct buf list;
    struct fsm_json j;
    buf_init(&list, COMMANDS_JSON_MAX);
    if (b->ssh_batch > INT32_MAX || b->ssh_omitted > INT64_MAX ||
        !put_commands(b->ssh_commands, x->v->level >= LEVEL_31, &list)) {
        buf_fini(&list);
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(ssh_commands_invalid),
                          "the list of SSH commands is malformed or too long");
    }
    const bool kubernetes = x->v->level >= LEVEL_31 &&
                            ssh_command_is_kubernetes(first_entry_type(b));
    begin_event(s, &j);
    if (!kubernetes) {
        fsm_json_str(&j, "account", b->ssh_account);
    }
    fsm_json_raw(&j, kubernetes ? "requests" : "commands", buf_cstr(&list));
    if (b->ssh_omitted > 0) {
        fsm_json_int(&j, "omitted", (int64_t)b->ssh_omitted);
    }
    buf_fini(&list);
    const int rc = recording_audit(x, s->id, s->organization,
                                   kubernetes ? "kubernetes_requests" : "ssh_commands", &j);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE access_sessions SET ssh_batch = ? WHERE id = ?");
    db_bind_int(st, (int64_t)b->ssh_batch);
    db_bind_text(st, s->id);
    return db_run(st);
}

int fsm_session_recording(struct fsm_ctx *x, const struct session_report *b)
{
    char id[UUID_TEXT_MAX], node[UUID_TEXT_MAX];
    struct recorded_session s;
    int rc = get_session(x, fsm_id(&b->session_id, id), &s);
    if (rc != 0) {
        return rc;
    }
    if (strcmp(s.egress_node_id, fsm_id(&b->egress_node_id, node)) != 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY(session_on_other_node, id),
                          "session %s is open on another node, so this node cannot report its "
                          "events to the audit log",
                          id);
    }
    if (s.recording[0] == '\0' && uuid_equal(&b->recording_id, &b->session_id)) {
        rc = set_column(x, "UPDATE access_sessions SET recording = ? WHERE id = ?", id, id);
        if (rc == 0) {
            rc = fsm_recording_keep_organization(x, id);
        }
    }
    if (rc == 0 && b->ssh_batch > (uint64_t)s.ssh_batch) {
        rc = audit_commands(x, &s, b);
    }
    if (rc == 0) {
        rc = add_gaps(x, &s, b->recording_gaps);
    }
    if (rc == 0) {
        put_result(x, id);
    }
    return rc;
}

int fsm_recordings_forget_node(struct fsm_ctx *x, const char *node_id)
{
    struct node_ids all = {0};
    if (x->v->level < LEVEL_SESSION_RECORDING) {
        return 0;
    }
    int rc = node_ids_read(fsm_select(x->db,
                                      "SELECT id FROM access_sessions WHERE egress_node_id = ? AND"
                                      " recording = id AND recording_sha256 IS NULL ORDER BY id",
                                      node_id),
                           "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        struct recorded_session s;
        rc = get_session(x, all.id[i], &s);
        if (rc == 0) {
            rc = add_gaps(x, &s, RECORDING_GAP_NODE_LOST);
        }
    }
    node_ids_fini(&all);
    return rc;
}

/* --- the authority that stores the recording --- */

static int is_authority(struct fsm_ctx *x, const char *node_id)
{
    return fsm_exists(fsm_select(
        x->db, "SELECT 1 FROM cluster_authorities WHERE node_id = ? AND status <> 'removed'",
        node_id));
}

/* An upload stays with its first authority. The serving node therefore cannot replace a recording by uploading another version
 * elsewhere. Returns 1, 0 or an error. */
static int may_store(struct fsm_ctx *x, const struct recorded_session *s, const char *node_id)
{
    if (s->recording[0] == '\0' || s->deleted) {
        return 0;
    }
    if (strcmp(s->recording, s->id) != 0) {
        return strcmp(s->entry_node_id, node_id) == 0;
    }
    if (strcmp(s->stored_at, node_id) == 0) {
        return 1;
    }
    const int taken = s->finished ? 1 : is_authority(x, s->stored_at);
    if (taken != 0) {
        return taken < 0 ? taken : 0;
    }
    return is_authority(x, node_id);
}

static int finish_recording(struct fsm_ctx *x, const struct recorded_session *s,
                            const struct recording_report *b)
{
    char digest[HEX32];
    struct fsm_json j;
    begin_event(s, &j);
    fsm_json_text(&j, "recording", s->recording);
    fsm_json_text(&j, "sha256", fsm_hex(b->sha256, digest));
    fsm_json_int(&j, "bytes", b->size_bytes);
    fsm_json_raw(&j, "complete", s->gaps[0] == '\0' ? "true" : "false");
    int rc = recording_audit(x, s->id, s->organization, "recording_finished", &j);
    if (rc == 0) {
        rc = fsm_recording_mark_end(x, s->id);
    }
    if (rc == 0 && x->v->level >= LEVEL_RECORDING_DELETION) {
        struct db_stmt *st = fsm_select(
            x->db, "UPDATE access_sessions SET recording_bytes = ?2 WHERE id = ?1", s->id);
        db_bind_int(st, b->size_bytes);
        rc = db_run(st);
    }
    if (rc != 0) {
        return rc;
    }
    return set_column(x, "UPDATE access_sessions SET recording_sha256 = ? WHERE id = ?", digest,
                      s->id);
}

static const char *storing_node(const struct recorded_session *s)
{
    const bool by_browser = s->recording[0] != '\0' && strcmp(s->recording, s->id) != 0;
    return by_browser && s->stored_at[0] == '\0' ? s->entry_node_id : s->stored_at;
}

/* An authority has a copy of a recording whose authority was removed. A finished recording must be unchanged. */
static int adopt_recording(struct fsm_ctx *x, const struct recorded_session *s, const char *node_id,
                           const struct recording_report *b)
{
    char digest[HEX32];
    struct fsm_json j;
    const int still_stored = is_authority(x, storing_node(s));
    if (still_stored < 0) {
        return still_stored;
    }
    if (still_stored == 1 || s->deleted || storing_node(s)[0] == '\0' ||
        (s->finished &&
         (b->sha256.len == 0 || strcmp(fsm_hex(b->sha256, digest), s->sha256) != 0))) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(recording_copy_refused),
                          "the recording of session %s has an authority, or the copy differs",
                          s->id);
    }
    begin_event(s, &j);
    fsm_json_text(&j, "recording", s->recording);
    fsm_json_text(&j, "from_node_id", storing_node(s));
    const int rc = recording_audit(x, s->id, s->organization, "recording_moved", &j);
    if (rc != 0) {
        return rc;
    }
    return set_column(x, "UPDATE access_sessions SET recording_node_id = ? WHERE id = ?", node_id,
                      s->id);
}

/* The reports about files that an authority has found in its directory. */
static int apply_inventory_report(struct fsm_ctx *x, const char *node_id,
                                  const struct recording_report *b)
{
    char id[UUID_TEXT_MAX];
    struct recorded_session s;
    int rc = is_authority(x, node_id);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_DENIED, WHY_NEW(recording_needs_authority),
                                   "only an authority stores recordings");
    }
    fsm_id(&b->session_id, id);
    if (b->expired) {
        rc = fsm_recording_delete(x, b);
    } else if (b->erased) {
        rc = fsm_recording_erased(x, node_id, b);
    } else {
        rc = get_session(x, id, &s);
        rc = rc != 0 ? rc : adopt_recording(x, &s, node_id, b);
    }
    if (rc == 0) {
        put_result(x, id);
    }
    return rc;
}

COMMAND_OF_NOBODY(recording_report);

int fsm_recording_report(struct fsm_ctx *x, const struct recording_report *b)
{
    char id[UUID_TEXT_MAX];
    struct fsm_node node;
    struct recorded_session s;
    int rc = fsm_node_get_active(x, &b->node_id, &node);
    if (rc == 0) {
        rc = fsm_node_is_actor(x, &node);
    }
    if (rc == 0 && x->v->level >= LEVEL_SETTLED_TIME && (b->expired || b->copied || b->erased)) {
        return apply_inventory_report(x, node.id, b);
    }
    if (rc == 0) {
        rc = get_session(x, fsm_id(&b->session_id, id), &s);
    }
    if (rc != 0) {
        return rc;
    }
    rc = may_store(x, &s, node.id);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_DENIED, WHY_NEW(recording_stored_elsewhere),
                                   "this node does not store a recording of session %s", id);
    }
    rc = set_column(x,
                    "UPDATE access_sessions SET recording_node_id = ?1 WHERE id = ?2 AND"
                    " recording_node_id IS NOT ?1",
                    node.id, id);
    if (rc == 0) {
        rc = add_gaps(x, &s, b->gaps);
    }
    if (rc == 0 && b->sha256.len > 0 && !s.finished) {
        rc = finish_recording(x, &s, b);
    }
    if (rc == 0) {
        put_result(x, id);
    }
    return rc;
}
