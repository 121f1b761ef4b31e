/* Tells nodes with the role config-storage the configurations that they keep for others (decision 0083), after everybody has their own:
 * a few on each tick.
 *
 *   it says what it was told to the end -> whoever changed since is due, or everybody -> a frame for each -> the last one says so
 *   a majority has not signed that far, or the stream is full -> goes on from there on a later tick
 *   the role ends, or this authority has no news -> the stream is reset: it asks elsewhere, or nobody */
#include "authority/authority_impl.h"
#include "authority/nouns/operations/config.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/role.h"
#include "authority/node_api/outdated.h"
#include "authority/node_api/serve.h"
#include "pki/sealed.h"
#include "wire/messages/copy_msg.h"

#include "base/log.h"
#include "base/time_range.h"

#define ALL_ANEW_MS (CONFIG_LIFE_MS / 2)
#define LOOKED_AT_MAX 255 /* nodes on one tick, for all that keep some; of these, for each: */
#define SENT_MAX 16

struct copying {
    struct authority *a;
    struct fabric_stream *stream;
    char node_id[UUID_TEXT_MAX];
    bool asked;
    struct copies_held held;
    /* The turn under way: */
    bool on, all;
    struct copies_held then;   /* held, once it is over */
    char after[UUID_TEXT_MAX]; /* the last one that was looked at */
    LIST_ENTRY(copying) link;
};

static void forget(struct copying *c)
{
    LIST_REMOVE(c, link);
    free(c);
}

static int tell(struct copying *c, const struct config_copy *msg)
{
    struct buf frame;
    buf_init(&frame, RPC_FRAME_MAX);
    msg_encode(&config_copy_desc, msg, &frame);
    int rc = frame.err != 0 ? frame.err : fabric_stream_send(c->stream, buf_blob(&frame));
    buf_fini(&frame);
    return rc;
}

/* 0 also for one that cannot be kept: it is refused to the node itself, too, or too long. */
static int send_copy(struct copying *c, const char *id, const uint8_t public_key[PKI_KEY_BYTES])
{
    const struct config_held nothing = {.audit_seq = 0};
    struct config_copy msg = {.epoch = c->then.epoch,
                              .config_version = c->then.config_version,
                              .issued_at_ms = authority_now_ms(c->a)};
    if (uuid_parse(id, &msg.node_id) != 0 || node_is_outdated(state_db(c->a), &msg.node_id)) {
        return 0;
    }
    struct errmsg em = ERRMSG_INIT;
    struct buf plain, sealed;
    buf_init(&plain, CONFIG_MAX_BYTES);
    buf_init(&sealed, CONFIG_SEALED_MAX);
    int rc = authority_sign_config(c->a, &msg.node_id, &nothing, &plain, &em);
    rc = rc != 0 ? rc : sealed_make(public_key, buf_blob(&plain), &sealed);
    if (rc == 0 && sealed.err == 0) {
        msg.sealed = buf_blob(&sealed);
        rc = tell(c, &msg);
    }
    buf_fini(&plain);
    buf_fini(&sealed);
    return rc == -ERR_BUSY ? rc : 0;
}

/* Whether this node has it to keep: a copy for each of those is due. */
static bool is_kept_by(const struct copying *c, const char *id)
{
    struct keepers all;
    if (keepers_of(state_db(c->a), fsm_level(c->a->fsm), id, &all) != 0) {
        return false;
    }
    for (size_t i = 0; i < all.count; i++) {
        if (strcmp(all.list[i].id, c->node_id) == 0) {
            return true;
        }
    }
    return false;
}

struct due {
    char id[UUID_TEXT_MAX];
    uint8_t public_key[PKI_KEY_BYTES];
};

static size_t next_due(const struct copying *c, size_t max, struct due *list)
{
    size_t count = 0;
    struct db_stmt *st = copies_due(state_db(c->a), c->after,
                                    c->all ? -1 : (int64_t)c->held.config_version, max);
    while (db_step(st) == 1) {
        struct blob key = db_col_blob(st, "public_key");
        if (key.len == PKI_KEY_BYTES) {
            (void)snprintf(list[count].id, sizeof list[count].id, "%s", db_col_text(st, "id"));
            memcpy(list[count++].public_key, key.data, key.len);
        }
    }
    db_done(st);
    return count;
}

static void begin(struct copying *c, uint64_t version)
{
    struct fsm_position pos;
    int64_t now = authority_now_ms(c->a);
    fsm_position(c->a->fsm, &pos);
    if (pos.epoch < c->held.epoch ||
        (pos.epoch == c->held.epoch && version < c->held.config_version)) {
        return; /* another authority was ahead of us */
    }
    bool behind = c->held.epoch != pos.epoch || pos.config_index > c->held.config_version;
    c->all = behind || now - c->held.all_at_ms >= ALL_ANEW_MS || now < c->held.all_at_ms;
    const uint64_t changed = nodes_last_change(state_db(c->a));
    if (!c->all && (version <= c->held.config_version || changed <= c->held.config_version)) {
        return;
    }
    c->on = true;
    c->after[0] = '\0';
    c->then = (struct copies_held){.epoch = pos.epoch,
                                   .config_version = version,
                                   .all_at_ms = c->all ? now : c->held.all_at_ms};
}

static void go_on(struct copying *c, size_t max)
{
    struct due list[LOOKED_AT_MAX + 1];
    size_t count = next_due(c, max, list), sent = 0;
    for (size_t i = 0; i < count; i++) {
        bool kept = is_kept_by(c, list[i].id);
        if (kept && (sent++ == SENT_MAX || send_copy(c, list[i].id, list[i].public_key) != 0)) {
            return; /* this one first, on a later tick */
        }
        memcpy(c->after, list[i].id, sizeof c->after);
    }
    if (count == 0 && tell(c, &(struct config_copy){.epoch = c->then.epoch,
                                                    .config_version = c->then.config_version,
                                                    .issued_at_ms = c->then.all_at_ms,
                                                    .all = c->all}) == 0) {
        c->held = c->then;
        c->on = false;
    }
}

void copying_tick(struct authority *a)
{
    const uint64_t version = push_version(a);
    struct copying *c;
    size_t all = 0;
    LIST_FOREACH(c, &a->serve->copying, link)
    {
        all++;
    }
    c = LIST_FIRST(&a->serve->copying);
    while (c != NULL) {
        struct copying *next = LIST_NEXT(c, link);
        if (!node_has_role(state_db(a), c->node_id, "config-storage")) {
            fabric_stream_reset(c->stream, -ERR_DENIED);
            forget(c);
        } else if (version != 0 && c->asked) {
            if (!c->on) {
                begin(c, version);
            }
            if (c->on) {
                go_on(c, LOOKED_AT_MAX / all + 1);
            }
        }
        c = next;
    }
}

static void on_frame(struct fabric_stream *stream, void *data, struct blob frame)
{
    struct copying *c = data;
    if (msg_decode(&copies_held_desc, MSG_LENIENT, frame, &c->held) != 0) {
        fabric_stream_reset(stream, -ERR_MALFORMED);
        forget(c);
        return;
    }
    c->held.all_at_ms = time_clamp_ms(c->held.all_at_ms);
    c->asked = true;
    c->on = false;
}

static void on_closed(struct fabric_stream *stream, void *data, int rc)
{
    (void)stream;
    (void)rc;
    forget(data);
}

static const struct fabric_stream_vtab vtab = {.frame = on_frame, .closed = on_closed};

static void on_stream(void *data, struct fabric_stream *stream)
{
    struct authority *a = data;
    const struct fabric_peer *peer = fabric_stream_peer(stream);
    int rc = a->closing || a->fence.fenced || peer == NULL ? -ERR_CLOSED : outdated_admits(a, peer);
    if (rc != 0) {
        fabric_stream_reset(stream, rc);
        return;
    }
    struct copying *c = xcalloc(1, sizeof *c);
    c->a = a;
    c->stream = stream;
    uuid_format(&peer->identity.node_id, c->node_id);
    LIST_INSERT_HEAD(&a->serve->copying, c, link);
    fabric_stream_accept(stream, &vtab, c);
}

void copying_serve(struct authority *a)
{
    fabric_serve(a->cfg.fabric, &(struct fabric_service){.name = "copies",
                                                         .frame_max_bytes = 256,
                                                         .answer_max_bytes = RPC_FRAME_MAX,
                                                         .data = a,
                                                         .stream = on_stream});
}

void copying_close(struct authority *a)
{
    while (!LIST_EMPTY(&a->serve->copying)) {
        struct copying *c = LIST_FIRST(&a->serve->copying);
        fabric_stream_close(c->stream);
        forget(c);
    }
}
