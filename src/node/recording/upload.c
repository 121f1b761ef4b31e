/* An upload sends the next lines of a recording whenever there are any. The receipt has the authority's size, which is the next offset,
 * and names the authority that stores the recording. The node therefore needs to remember neither across a restart. */
#include "node/node_impl.h"

#include "base/clock.h"
#include "base/log.h"
#include "wire/messages/recording_gap.h"

#include <errno.h>
#include <unistd.h>
#include <uthash.h>

#define CALL_MS 10000
#define RUNNING_MAX 128
#define RETRY_MIN_MS 500
#define RETRY_MAX_MS 8000
#define FAILURES_BEFORE_WARNING 10
#define KEEPALIVE_MS 3600000 /* keeps the retention period of an idle session from starting */

struct upload {
    struct fabric_call call;
    struct node *n;
    char *state_path;
    UT_hash_handle hh;
    struct uuid id;
    struct uuid to;   /* nil: any authority */
    uint64_t offset;  /* as the last receipt said */
    uint64_t refusal; /* likewise */
    uint64_t not_before_ms, sent_ms;
    uint32_t failures;
    bool assigned; /* the state names `to` as the authority that stores the recording */
    bool running;
};

static void upload_free(struct upload *u)
{
    HASH_DEL(u->n->recordings.uploads, u);
    free(u->state_path);
    free(u);
}

static struct ledger *spool_ledger(struct node *n)
{
    return &n->recordings.ledgers[RECORDING_POOL_SPOOL];
}

static void delete_spooled(struct upload *u)
{
    ledger_remove(spool_ledger(u->n), &u->id);
    recording_delete(u->n->recordings.spool, &u->id);
    (void)unlink(u->state_path); /* if it stays, the next scan deletes it */
    upload_free(u);
}

/* Prefers this node, then the authority that it follows. After failures, the others are tried in turn. */
static bool choose_authority(const struct upload *u, struct uuid *ret)
{
    struct agent_status status;
    struct config_iter it;
    struct config_authority authority;
    const struct node *n = u->n;
    const struct config *c = agent_in_force(n->agent);
    agent_status(n->agent, &status);
    if (n->authority != NULL || (status.connected && u->failures % 2 == 0)) {
        *ret = n->authority != NULL ? n->member->node_id : status.authority;
        return true;
    }
    if (c == NULL || c->body.authorities.count == 0) {
        return false;
    }
    config_iter_init(&it, c->body.authorities);
    for (uint32_t i = 0; config_next(&it, &config_authority_desc, &authority) == 1; i++) {
        if (i == u->failures / 2 % c->body.authorities.count) {
            *ret = authority.node_id;
            return true;
        }
    }
    return false;
}

static void retry_later(struct upload *u)
{
    const uint64_t pause_ms = (uint64_t)RETRY_MIN_MS << (u->failures < 8 ? u->failures : 8);
    u->not_before_ms = clock_mono_ms() + (pause_ms < RETRY_MAX_MS ? pause_ms : RETRY_MAX_MS);
    u->failures++;
}

/* Returns true if the next lines can be sent at once. The upload may be freed otherwise. */
static bool take_receipt(struct upload *u, int rc, const struct recording_receipt *receipt)
{
    static struct log_limit limit;
    static struct log_limit unknown_limit;
    /* The first attempts can arrive before the report of the session. */
    if (rc == -ERR_NOT_FOUND && u->failures == FAILURES_BEFORE_WARNING &&
        log_allow(&unknown_limit, 5)) {
        log_warn(LOG_AGENT, "keeping a recording whose session the cluster does not know",
                 "state_file=\"%s\"", u->state_path);
    }
    /* After a restore or the retention period, no receipt would ever end the refusal. */
    if (rc == -ERR_NOT_FOUND) {
        u->refusal = 0;
    }
    if (rc != 0) {
        u->to = UUID_NIL;
        u->assigned = false;
        retry_later(u);
        return false;
    }
    if (receipt->finished) {
        delete_spooled(u);
        return false;
    }
    if (!uuid_is_nil(&receipt->stored_at) && !uuid_equal(&receipt->stored_at, &u->to)) {
        u->to = receipt->stored_at;
        return false;
    }
    const bool advanced = receipt->size != u->offset;
    u->assigned = !uuid_is_nil(&receipt->stored_at);
    u->offset = receipt->size;
    u->refusal = receipt->refusal;
    if (u->refusal == 0) {
        u->failures = 0;
        return advanced &&
               u->offset + RECORDING_PART_MAX / 2 < recording_size(u->n->recordings.spool, &u->id);
    }
    if (log_allow(&limit, 1)) {
        log_warn(LOG_AGENT, "an authority refuses session recordings", "why=\"%s\"",
                 recording_gap_text(u->refusal));
    }
    retry_later(u);
    return false;
}

static bool send_next(struct upload *u);

static void on_receipt(struct fabric_call *call, int rc, struct blob body)
{
    struct upload *u = container_of(call, struct upload, call);
    struct node *n = u->n;
    struct recording_receipt receipt = {.size = 0};
    u->running = false;
    n->recordings.uploads_running--;
    if (rc == 0) {
        rc = msg_decode(&recording_receipt_desc, MSG_LENIENT, body, &receipt);
    }
    if (n->recordings.closed) {
        upload_free(u);
        node_let_go(n);
    } else if (take_receipt(u, rc, &receipt)) {
        (void)send_next(u); /* true only for an upload to this node itself */
    }
}

static bool send_upload(struct upload *u, const struct recording_upload *upload)
{
    struct node *n = u->n;
    struct recording_receipt receipt = {.size = 0};
    struct buf body;
    u->sent_ms = clock_mono_ms();
    if (uuid_is_nil(&u->to) && !choose_authority(u, &u->to)) {
        return take_receipt(u, -ERR_UNREACHABLE, &receipt);
    }
    if (uuid_equal(&u->to, &n->member->node_id)) {
        return take_receipt(u, storage_receive(n, &u->to, upload, &receipt), &receipt);
    }
    buf_init(&body, RPC_FRAME_MAX);
    msg_encode(&recording_upload_desc, upload, &body);
    const int rc = fabric_call_start(n->fabric, &u->call, &u->to, "recording.write",
                                     buf_blob(&body), CALL_MS, on_receipt);
    buf_wipe(&body);
    if (rc != 0) {
        return take_receipt(u, rc, &receipt);
    }
    u->running = true;
    n->recordings.uploads_running++;
    return false;
}

/* Returns as take_receipt. */
static bool send_next(struct upload *u)
{
    const struct recordings *all = &u->n->recordings;
    struct cast_state state;
    struct buf lines;
    bool more = false;
    /* The state is read first: once it says that the recording has ended, no further line is written. */
    if (cast_state_read(u->state_path, &state) != 0) {
        return false;
    }
    buf_init(&lines, RECORDING_PART_MAX);
    if (recording_read(all->spool, &u->id, u->offset, &lines, &more) != 0 ||
        (state.ended && recording_size(all->spool, &u->id) < u->offset)) {
        state.gaps |= RECORDING_GAP_RECORDER_STOPPED;
    }
    const bool due = lines.len > 0 || state.ended || !u->assigned ||
                     clock_mono_ms() - u->sent_ms > KEEPALIVE_MS;
    const bool again = due &&
                       send_upload(u, &(struct recording_upload){.recording_id = u->id,
                                                                 .offset = u->offset,
                                                                 .lines = buf_blob(&lines),
                                                                 .last = state.ended && !more,
                                                                 .gaps = state.gaps,
                                                                 .knows_shares = true});
    buf_wipe(&lines);
    return again;
}

/* A writer of this process has already entered its recording. */
static void count_spooled(struct node *n, const struct uuid *id, const char *state_path)
{
    struct cast_state state;
    if (cast_state_read(state_path, &state) == 0) {
        ledger_put(spool_ledger(n), id, &state.owner, recording_size(n->recordings.spool, id));
    }
}

void upload_continue(struct node *n, const struct uuid *id, const char *state_path)
{
    struct upload *u;
    HASH_FIND(hh, n->recordings.uploads, id, sizeof *id, u);
    if (u == NULL) {
        u = xcalloc(1, sizeof *u);
        *u = (struct upload){.n = n, .state_path = xstrdup(state_path), .id = *id};
        HASH_ADD(hh, n->recordings.uploads, id, sizeof u->id, u);
        count_spooled(n, id, state_path);
    }
    if (u->running || clock_mono_ms() < u->not_before_ms ||
        n->recordings.uploads_running >= RUNNING_MAX) {
        return;
    }
    /* An authority stores its own uploads without a call, so it must return to its loop in between. */
    for (unsigned sent = 0; sent < 64 && send_next(u); sent++) {
    }
}

void uploads_forget_removed(struct node *n)
{
    struct upload *next;
    for (struct upload *u = n->recordings.uploads; u != NULL; u = next) {
        next = u->hh.next;
        if (!u->running && access(u->state_path, F_OK) != 0 && errno == ENOENT) {
            ledger_remove(spool_ledger(n), &u->id);
            upload_free(u);
        }
    }
}

void uploads_note_refusals(struct node *n)
{
    ledger_forget_refusals(spool_ledger(n));
    for (const struct upload *u = n->recordings.uploads; u != NULL; u = u->hh.next) {
        if (u->refusal != 0) {
            ledger_refuse(spool_ledger(n), &u->id, u->refusal);
        }
    }
}

uint64_t uploads_count(const struct node *n)
{
    return HASH_COUNT(n->recordings.uploads);
}

void uploads_close(struct node *n)
{
    struct upload *next;
    for (struct upload *u = n->recordings.uploads; u != NULL; u = next) {
        next = u->hh.next;
        if (u->running) {
            node_hold(n);
            fabric_call_cancel(&u->call);
        } else {
            upload_free(u);
        }
    }
}
