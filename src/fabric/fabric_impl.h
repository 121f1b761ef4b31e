/* The fabric's insides, shared by the files of this folder and by the tests that feed them bytes.
 *
 *     fabric.c    open, close, one turn of work, timers, services, counters
 *     timers.c    what is due when, and the periodic sweep
 *     endpoint.c  the UDP socket: batches out (receiver.c: in); seam.h what may stand behind it
 *     fault.c     packet faults that people inject
 *     backlog.c   packets of handshakes wait (pure)
 *     demux.c     connection ids, reset tokens; packets of strangers: accept, Retry, resets
 *     session.c   one QUIC connection: dial, accept, timers, closing (session_glue.c: what the
 *                 library calls; session_write.c: packets out; session_timer.c, pace.c: when)
 *     session_guard.c   limits that the library lacks: memory, packet numbers, round trips
 *     mtu/        how large packets may be, and sessions whose path is too narrow
 *     flow/       receive windows, and congestion control that no longer fits the path
 *     dormancy.c  fewer keep-alives on the idle sessions of a node that has many
 *     told.c      when to come again
 *     tls.c       credentials, verification, ALPN (tls_order.c: which messages a peer may send, pure)
 *     handshake.c TLS of accepted sessions, on a thread of its own
 *     stream.c    how a stream begins and ends, frames in, credit (stream_send.c: what it has to
 *                 send, until that is acknowledged)
 *     frame.c     cutting a byte stream into frames (pure)
 *     holding.c   what peers make us hold: shares and deadlines
 *     resume.c    streams that wait for their peer's next session
 *     datagram/   unreliable datagrams that belong to a stream
 *     rpc.c       one request, one answer, a deadline
 *     where.c     other addresses of relays
 *     nat/        NAT traversal: a direct path for a relayed session; NAT64
 *     throttle/   packet loss, and whether HTTPS would be faster than UDP
 *     follow.c    the host gets another address: so does the socket
 *     peer.c      who is where (dial.c: getting a session, back-off)
 *     path.c      direct or relayed: virtual addresses, moving a live session between the two
 *     relay.c     overlay packets: sending, forwarding, delivering
 *     hop.c       their size on one hop (fragment.c: the format of fragments, pure)
 *     overlay.c, relay_queue.c, relay_guard.c   their format, queues, duplicates (pure)
 *
 * A turn. The library calls us back from inside ngtcp2_conn_read_pkt and _writev_stream; there we
 * only note what happened and post an *event*. The loop's prepare phase runs the posted events -
 * from there, and from timers, users are called - and then writes every dirty session. So a user's
 * callback never runs inside its own call, nor under the library's feet.
 *
 * Time. The library aborts when time goes backwards, so all of one batch carries f->now_ns, which
 * only fabric_tick moves. */
#ifndef RAP_FABRIC_IMPL_H
#define RAP_FABRIC_IMPL_H

#include "base/list.h"
#include "base/os/socket.h"
#include "base/rng.h"
#include "base/siphash.h"
#include "base/table.h"
#include "fabric/backlog.h"
#include "fabric/carried.h"
#include "fabric/datagram/channel.h"
#include "fabric/dormancy.h"
#include "fabric/fabric.h"
#include "fabric/flow/credit.h"
#include "fabric/follow.h"
#include "fabric/nat/clat.h"
#include "fabric/handshake.h"
#include "fabric/nat/driver.h"
#include "fabric/pace.h"
#include "fabric/mtu/jumbo.h"
#include "fabric/mtu/packet_size.h"
#include "fabric/obstacles.h"
#include "fabric/path.h"
#include "fabric/peer.h"
#include "fabric/peer_exit.h"
#include "fabric/receiver.h"
#include "fabric/relay/hop.h"
#include "fabric/relay/relay_guard.h"
#include "fabric/relay/relay_queue.h"
#include "fabric/resume.h"
#include "fabric/seam.h"
#include "fabric/session_guard.h"
#include "fabric/source_limit.h"
#include "fabric/mtu/stall.h"
#include "fabric/stream_offer.h"
#include "fabric/throttle/driver.h"
#include "fabric/timers.h"
#include "fabric/tls.h"
#include "fabric/tls_order.h"
#include "wire/msg.h"

#include <ngtcp2/ngtcp2.h>
#include <ngtcp2/ngtcp2_crypto.h>

#define NS_PER_MS 1000000ULL
#define OWN_CID_BYTES 8
#define RX_SLOTS 16
#define RX_SLOT_BYTES 65536
#define TX_BYTES (512 * 1024)
#define TX_GROUPS 64
#define TX_PACKET_MAX 9000
#define HEADER_FRAME_MAX 128
#define ENROLL_FRAME_MAX (64u << 10) /* what a host without a certificate may send at once */
#define ENROLL_STREAMS_MAX 2
#define PEER_WAITING_MAX 4096   /* streams waiting for a session to one peer */
#define DATAGRAMS_QUEUED_MAX 1024
#define REFUSALS_QUEUED_MAX 64
#define RPC_ANSWER_PREFIX 2     /* big-endian enum err, in front of an answer's body */

/* --- events --- */
struct event {
    struct link link;
    void (*run)(struct event *e);
    bool of_guest; /* of a host that showed no certificate: run after the others, so many a turn */
};

/* --- frames (pure) --- */
struct frame_reader {
    uint8_t *data;
    size_t head, len, cap;
    size_t max; /* a frame's body */
    bool used;  /* since the last sweep */
};

void frame_reader_init(struct frame_reader *r, size_t max);
void frame_reader_fini(struct frame_reader *r);
/* The caller bounds what it adds (flow control does). */
void frame_reader_add(struct frame_reader *r, struct blob in);
/* To be called now and then: a stream that has been idle since the last time holds no buffer. */
void frame_reader_sweep(struct frame_reader *r);
/* 1 and a view valid until the next add; 0 when more is needed; -ERR_TOO_LARGE. */
int frame_reader_next(struct frame_reader *r, struct blob *ret);
static inline size_t frame_reader_left(const struct frame_reader *r)
{
    return r->len - r->head;
}
static inline struct blob frame_reader_rest(const struct frame_reader *r)
{
    return blob_of(r->len > r->head ? r->data + r->head : NULL, frame_reader_left(r));
}

#define STREAM_HEADER_FIELDS(X, T)               \
    X(T, 1, STR, service, 32, MSG_REQUIRED)      \
    X(T, 2, U64, flags, 0, 0)                    \
    X(T, 3, U64, deadline_ms, 0, 0) /* rpc: from now */ \
    X(T, 4, ID, token, 0, 0) /* the stream outlives its session */
MSG_DECLARE(stream_header, STREAM_HEADER_FIELDS)
enum stream_header_flags { STREAM_HEADER_RPC = 1, STREAM_HEADER_DATAGRAMS = 2 };

struct session;

/* --- streams --- */
enum stream_mode { STREAM_USER, STREAM_CALL, STREAM_REQUEST };

/* One stretch of outgoing bytes. It does not move while the library may resend it. */
struct chunk {
    struct chunk *next;
    uint64_t end; /* stream offset behind its last byte */
    size_t len, cap;
    uint8_t data[];
};

/*   WAITING --bind--> OPEN --end--> ENDED          a stream we open
 *   HEADER --dispatch--> OPEN --end--> ENDED       a stream the peer opens
 * WAITING: no session, or the session's stream limit is reached.  HEADER: first frame not complete.
 * ENDED: rc is set and will be told (closed) unless `silent`. The struct goes when it is ENDED or
 * silent, told, and the library has let go of it (qs_gone). */
enum stream_state { STREAM_WAITING, STREAM_HEADER, STREAM_OPEN, STREAM_ENDED };

struct fabric_stream {
    struct fabric *f;
    struct session *ss;      /* NULL: none yet, or gone */
    struct fabric_peer *who; /* at the other end of the session that is gone */
    struct peer *peer;       /* while WAITING without a session */
    struct link link;        /* in session->streams, session->unopened or peer->waiting */
    struct link send_link;   /* in session->sendq or ->blocked */
    struct link all_link;    /* in fabric->streams */
    struct event event;
    int64_t id;
    enum stream_state state;
    uint32_t retry_ms; /* -ERR_RATE_LIMITED: what the peer said */
    bool local;        /* we opened it */
    bool bulk;
    bool routine;         /* FABRIC_SVC_ROUTINE */
    bool eager, prompt;   /* fabric_stream_to */
    bool silent;          /* the user is not to be called again */
    bool held;            /* waits, or has waited, for its session's proof */
    bool in_user;         /* a callback of the user is running: do not free */
    bool qs_gone;         /* the library has no such stream (any more) */
    bool rx_fin, rx_done; /* end received; end or reset handled */
    bool tx_fin, tx_fin_sent, tx_shut;
    bool want_drained;
    bool offer_refused; /* `drained` also waits until the path needs more data */
    bool paused;        /* the user takes no frames now */
    bool want_opened;
    bool opener_has_datagrams;
    int rc;
    struct fabric_stream_vtab vtab;
    void *data;
    struct frame_reader rx;
    struct receive_window window;
    size_t rx_uncredited;
    size_t held_bytes;                         /* of a frame that is not complete: holding.c */
    uint64_t rx_at_ns;                         /* the last byte came */
    uint64_t rx_total;                         /* bytes that have come */
    struct lasting *lasting;                   /* NULL: it ends with its session */
    struct fabric_stream *heir;                /* takes its place: resume.c */
    struct chunk *tx_first, *tx_cur, *tx_last; /* oldest unacked; next to send */
    size_t tx_cur_off;
    uint64_t tx_offset; /* end of all queued */
    size_t tx_unsent;
    uint64_t tx_acked;    /* all before this has arrived */
    uint64_t tx_waits_ns; /* since when no more has, though some was sent */
    size_t tx_bound;
    size_t frame_max;
    const struct fabric_service *svc;
    struct fabric_request *rq;
    uint64_t deadline_ns;             /* of a request; 0: none */
    struct datagram_channel *channel; /* NULL: datagrams are not enabled */
};

/* Inside the library's callbacks. */
struct fabric_stream *stream_incoming(struct session *ss, int64_t id);
void stream_on_data(struct fabric_stream *s, struct blob in, bool fin);
/* The session took a stream of ours. */
void stream_on_open(struct fabric_stream *s);
void stream_on_reset(struct fabric_stream *s, uint64_t code);
/* code: the peer's, or 0. */
void stream_on_gone(struct fabric_stream *s, uint64_t code);
/* Outside them. */
struct fabric_stream *stream_new(struct fabric *f, bool local, bool bulk);
/* Puts a new stream on a session, or on the way to one. */
void stream_bind(struct fabric_stream *s, struct session *ss);
int stream_start(struct fabric_stream *s, const struct uuid *to);
/* Continues the streams that arrived before the session was up, or before its peer was proven. */
void stream_run_waiting(struct session *ss);
void stream_end(struct fabric_stream *s, int rc);
void stream_session_gone(struct fabric_stream *s, int rc);
/* As stream_finish, and no more callbacks. */
void stream_forget(struct fabric_stream *s);
void stream_refuse(struct fabric_stream *s, int rc);
/* 0: the session's peer may use this service now. */
int stream_may_use(const struct session *ss, const struct fabric_service *svc);

/* stream_send.c: takes what users queue, */
void stream_put_frame(struct fabric_stream *s, struct blob prefix, struct blob frame);
void stream_put_header(struct fabric_stream *s, const char *service, uint64_t flags,
                       uint32_t deadline_ms);
void stream_finish(struct fabric_stream *s); /* fin behind what is queued */
void stream_wake(struct fabric_stream *s);
/* and gives it to the session until the peer has acknowledged it (inside the library's callback). */
bool stream_has_data(const struct fabric_stream *s);
size_t stream_vec(struct fabric_stream *s, ngtcp2_vec *vec, size_t max, bool *ret_fin);
void stream_sent(struct fabric_stream *s, size_t len, bool fin);
void stream_on_acked(struct fabric_stream *s, uint64_t end);
bool stream_is_drained(const struct fabric_stream *s);
void stream_free_chunks(struct fabric_stream *s);
/* Drops what will never be sent. What the library has seen stays: it may still look at that. */
void stream_drop_unsent(struct fabric_stream *s);
/* Whether something that was sent is not acknowledged yet. */
static inline bool stream_waits(const struct fabric_stream *s)
{
    return s->tx_acked < s->tx_offset - s->tx_unsent;
}

/* --- holding.c: what the other end makes us hold --- */
void holding_init(struct fabric *f);
/* The stream's frames have been delivered; what is left is the beginning of one. */
void holding_note(struct fabric_stream *s);
/* The stream holds nothing more, or its session is going. */
void holding_leave(struct fabric_stream *s);
/* False: the stream's peer has not taken earlier answers. */
bool holding_takes_answer(const struct fabric_stream *s, size_t len);
/* Once a second. */
void holding_sweep(struct fabric_stream *s);

/* --- rpc --- */
struct fabric_request {
    struct fabric_stream *s; /* NULL: the caller has gone */
    struct fabric_peer peer;
    uint64_t deadline_ns;
};
void rpc_request(struct fabric_stream *s, struct blob body);
/* fabric_call_start on this session and no other. */
void rpc_call_on(struct session *ss, struct fabric_call *call, const char *service,
                 struct blob body, size_t max, uint32_t deadline_ms, fabric_call_cb cb);

/* --- sessions --- */
/*   HANDSHAKE --confirmed--> UP --close--> CLOSING --3 PTO--> (freed)
 *       |                     |--peer closed--> DRAINING --3 PTO--> (freed)
 *       '--refused, timeout--> either of the two      a dead one is freed on the next turn
 * Streams exist in UP only. */
enum session_state {
    SESSION_HANDSHAKE,
    SESSION_UP,
    SESSION_CLOSING,
    SESSION_DRAINING,
    SESSION_DEAD
};

struct source {  /* which of our addresses the peer talks to (wildcard sockets) */
    bool spare;  /* by the other port: endpoint_other_port */
    uint8_t ttl; /* 0: the default */
    int family;  /* 0: let the kernel choose */
    uint8_t ip[16];
    unsigned ifindex;
};

struct cid_entry {
    UT_hash_handle hh;
    struct session *ss;
    struct link link; /* in session->cids */
    uint8_t len;
    uint8_t cid[NGTCP2_MAX_CIDLEN];
};

struct token_entry {
    UT_hash_handle hh;
    struct session *ss;
    struct link link; /* in session->tokens */
    uint64_t seq;
    uint8_t token[NGTCP2_STATELESS_RESET_TOKENLEN];
};

struct datagram {
    struct link link;
    struct fabric_peer from; /* incoming */
    size_t len;
    uint8_t data[];
};

struct session {
    struct fabric *f;
    struct link link;       /* in fabric->sessions */
    bool rests;             /* only a full sweep checks it; in the cache line of `link` */
    struct link dirty_link; /* in fabric->dirty, or dirty_strangers */
    struct event up_event, direct_event;
    struct timer timer; /* the library's and our own deadlines in one */
    ngtcp2_conn *conn;
    ngtcp2_crypto_conn_ref ref;
    /* Until the handshake is over: key updates do not need them. */
    gnutls_session_t tls; /* dialled */
    struct tls_gen *gen;
    struct handshake *handshake; /* accepted */
    struct tls_order tls_order;
    struct session_guard guard;
    enum session_kind kind;
    enum session_state state;
    bool dialled;
    bool is_far;     /* losses may not be its own doing: path_is_far */
    bool pace_waits; /* it is to write at pace.next_ns */
    /* The trust settings changed after the peer was verified, and before the session was up. */
    bool recheck_due;
    bool half_open;
    bool proven;         /* accepted: the peer does receive at its address */
    bool entered;        /* counted in its source's sessions */
    bool opening;        /* counted in its source's unfinished handshakes */
    bool suspended;      /* the peer's membership is disabled */
    bool unproven;       /* not a peer's yet: proof.c */
    bool reported;       /* counted in its peer's up count */
    bool mute_close;     /* nobody listens: send no close */
    bool parts;          /* it ends, and its peer may come again: lasting streams wait for that */
    bool replaced;       /* it ends although its peer is reachable, and another session follows */
    struct proof *proof; /* the question that is under way */
    struct peer *peer;   /* dialled: whom; accepted: who it turned out to be, once UP */
    struct fabric_peer who;
    int verify_rc;     /* why verification refused the peer */
    uint32_t retry_ms; /* verify_rc or end_rc -ERR_RATE_LIMITED */
    int end_rc;
    struct source src;
    struct session_credit credit;
    struct session_refit refit;
    struct pace pace;
    struct write_timing timing;
    struct recent_senders senders;
    struct link cids, tokens;
    struct link streams, unopened, sendq, blocked;
    struct link datagrams;
    size_t datagram_count;
    struct session_channels channels;
    size_t stream_count;  /* in streams or unopened */
    size_t held_bytes;    /* of its streams */
    size_t answers_bound; /* its unacknowledged answers have at most this many bytes */
    uint64_t patience_ns; /* dialled: how long the peer may be silent, from the start on */
    uint64_t begun_ns, last_rx_ns, up_ns, idle_since_ns;
    int64_t up_wall_ms;
    uint64_t gone_at_ns; /* CLOSING, DRAINING */
    uint8_t *close_packet;
    size_t close_len;
    unsigned close_rx;    /* packets since; the close is repeated at powers of two */
    bool had_full_packet; /* its handshake has received one (carried.c) */
    uint64_t bytes_in, bytes_out;
    uint64_t lost; /* packets with data of streams that are gone */
    uint64_t datagrams_lost;
    struct path_state path;
    struct packet_size size;
    struct jumbo jumbo;
    struct stall stall;
    struct session_loss loss;
    struct session_dormancy dormancy;
    struct hop hop;
    bool relay_turn; /* a relayed packet is next, or a piece of a stream */
};

/* told.c: the reason phrase of a close with CONNECTION_REFUSED. Returns its length. */
#define LIMIT_REASON_MAX 32
size_t session_limit_reason(uint32_t wait_ms, char out[LIMIT_REASON_MAX]);
/* The pause that such a phrase tells; 0: it is another phrase. */
uint32_t session_limit_told(const ngtcp2_ccerr *e);
/* Ends the session with that reason. */
void session_limit(struct session *ss, uint32_t wait_ms);
struct session *session_dial(struct fabric *f, enum session_kind kind, const struct addr *to,
                             struct peer *peer, uint32_t timeout_ms);
struct session *session_accept(struct fabric *f, const ngtcp2_pkt_hd *hd, const ngtcp2_cid *odcid,
                               const struct addr *from, const struct source *src);
void session_read(struct session *ss, const struct addr *from, const struct source *src,
                  struct blob packet);
/* false: the socket is full, stay dirty. */
bool session_write(struct session *ss);
/* Whether the peer was heard of lately. */
bool session_answers(const struct session *ss);
/* Tells the peer, ends the streams with rc. */
void session_close(struct session *ss, enum fabric_close_code code, int rc);
/* Closes a working session. Its streams continue in the next one, including those that have just been opened. */
void session_replace(struct session *ss);
/* Closes the session of a malformed stream. The reason phrase has the stream's id: "malformed 4". */
void session_close_malformed(struct fabric_stream *s);
/* Without telling the peer. */
void session_drop(struct session *ss, int rc);
void session_free(struct session *ss);
/* What the library said about a packet, a write or a timer: ends the session accordingly. */
void session_failed(struct session *ss, int rv);
extern const ngtcp2_callbacks session_callbacks;
/* The number of the 1-RTT packet that this thread has decrypted since the last call. Its length is 0 if there is none. */
struct packet_number session_take_decrypted_number(void);
void session_max_datagram(const struct session *ss, size_t *ret);
int session_datagram(struct session *ss, struct blob payload);
void session_open_streams(struct session *ss);
/* Verifies the peer against the current trust settings. If that fails, closes the session and returns the error. */
int session_recheck(struct session *ss);
uint64_t session_lost(struct session *ss);
/* The time since which the slowest stream has waited for an acknowledgement, or the current time. */
uint64_t session_oldest_unacked_ns(const struct session *ss);
/* Once a second. */
void session_sweep(struct session *ss, int64_t wall_ms);

/* --- proof.c --- */
#define FABRIC_SVC_UNPROVEN 0x100u /* answers who has not proved itself yet */
void proof_init(struct fabric *f);
/* Runs in place of peer_session_up, and calls that when the peer has proved itself. */
void proof_begin(struct session *ss);
/* The session ends. */
void proof_gone(struct session *ss);
/* What this stream asks for has to wait; or it was refused, for too many do. */
bool proof_holds(struct fabric_stream *s);

/* --- endpoint --- */
struct tx_group { /* equal-sized packets to one place; the last may be shorter */
    struct addr to;
    struct source src;
    size_t off, len, segment;
    size_t count;
    bool full, singly;
};

struct gso_refused { /* packets to there are sent one by one for a while */
    struct addr to;
    uint64_t until_ns;
};
#define GSO_REFUSED 4

struct endpoint {
    int fd;
    int handshake_fd; /* -1: there is none, and all comes by the other */
    int spare_fd;
    size_t spare_users;                            /* sessions */
    uv_poll_t *poll, *handshake_poll, *spare_poll; /* NULL: the socket is not watched */
    struct addr local; /* the address that the library knows, for ever */
    struct addr bound; /* the address that the socket has */
    bool wildcard;
    bool gso, blocked;
    bool gso_works;
    struct socket_receiver receivers[2];         /* of fd and of spare_fd */
    struct gso_refused gso_refused[GSO_REFUSED]; /* a ring */
    size_t gso_refusals;
    int polled; /* the events the handle waits for */
    uint8_t *rx;
    uint8_t *tx;
    size_t tx_used;
    struct tx_group group[TX_GROUPS];
    size_t group_first, group_count;
    struct cid_entry *cids;
    struct token_entry *tokens;
    struct siphash_key hash_key;
    uint64_t resets_window_ns;
    uint32_t resets_in_window;
    uint32_t accepted_this_turn;
    struct backlog backlog;
    struct around_known *around; /* NULL: this host has no tunnel */
    uint64_t around_ns;          /* when that was checked */
    struct clat *clat;           /* NULL: this host is not behind NAT64 */
};

int endpoint_open(struct fabric *f, struct errmsg *em);
/* Opens sockets with this address in place of the ones we have. */
int endpoint_rebind(struct fabric *f, const struct addr *to, struct errmsg *em);
/* Frees all but the handle, which the caller closes. */
void endpoint_fini(struct fabric *f);
int endpoint_map(struct fabric *f, const struct addr *to, struct addr *ret);
void endpoint_unmap(struct addr *a);
/* This session, which is being dialled, leaves by another port than all others. */
void endpoint_other_port(struct session *ss);
/* One UDP datagram, from anyone. */
void endpoint_receive(struct fabric *f, const struct addr *from, const struct source *src,
                      struct blob packet);
/* Handshakes: as much of what waits as can be done before end_ns, one packet or step of TLS at least. */
void endpoint_serve_waiting(struct fabric *f, uint64_t end_ns);
/* Whether a handshake waits that can go on now. */
bool endpoint_can_serve(const struct fabric *f);
void endpoint_forget_waiting(struct fabric *f);
uint8_t *endpoint_reserve(struct fabric *f, size_t len);
/* alone: a path probe, which must not share its system call. */
void endpoint_commit(struct fabric *f, const struct addr *to, const struct source *src, size_t len,
                     bool alone);
void endpoint_send_copy(struct fabric *f, const struct addr *to, const struct source *src,
                        const uint8_t *data, size_t len);
void endpoint_flush(struct fabric *f);
void endpoint_add_cid(struct session *ss, const ngtcp2_cid *cid);
void endpoint_del_cid(struct session *ss, const ngtcp2_cid *cid);
void endpoint_add_token(struct session *ss, uint64_t seq, const uint8_t *token);
void endpoint_del_token(struct session *ss, uint64_t seq);
void endpoint_forget(struct session *ss);
void endpoint_new_cid(ngtcp2_cid *cid);
/* As endpoint_receive, for a packet that did not come by UDP (carried.c). */
void endpoint_receive_carried(struct fabric *f, struct blob packet);

/* --- fault.c --- */
void faults_fini(struct fabric *f);

/* --- relaying --- */
struct relay {
    struct relay_policy policy; /* of every queue */
    bool on;
    struct fabric_overlay vtab;
    struct relay_guard guard;
    uint64_t sequence[OVERLAY_CLASSES];
    struct link inbound; /* for us, not yet read */
    size_t inbound_bytes;
    struct relay_arrival bringing; /* of the packet that is being read */
    struct link parked;
    struct link openings; /* path_state: handshakes that are not finished */
    size_t half_open, half_open_max;
    size_t queued_bytes;
    struct fabric_overlay_counters counters;
    /* Tests: sees every packet this node relays. */
    void (*watch)(void *data, struct blob packet);
    void *watch_data;
};

void relay_init(struct fabric *f);
void relay_fini(struct fabric *f);
/* An overlay packet came from a neighbour. Inside the library's callback. */
void relay_receive(struct session *from, struct blob packet);
/* Reads what came for this node. */
void relay_deliver(struct fabric *f);
/* A packet of session ss (NULL: of none, e.g. a Retry) to the virtual address `to`. */
void relay_send(struct fabric *f, struct session *ss, const struct addr *to, struct blob packet);
/* The neighbour that carries it: the table's answer, checked. */
int relay_next_hop(struct fabric *f, const struct uuid *to, enum overlay_class class,
                   const struct uuid *avoid, struct uuid *ret);
/* As relay_next_hop, for a session of ours to a peer: never the peer itself, and its pin decides first. */
int relay_way_to(struct peer *p, enum overlay_class class, struct uuid *ret);
/* Whether the neighbour's queue takes more; if not, the session is told when it does. */
bool relay_has_room(struct session *ss);
/* The direct connection to a neighbour that carries relayed packets, bulk or control; NULL: none. */
struct session *relay_carrier(struct peer *p, bool bulk);
/* Whether the neighbour's queue holds packets for this connection. */
bool relay_is_queued(const struct session *ss);
/* Whether the connection has a relayed packet to send now. */
bool relay_pending(struct session *ss);
/* Call this only if relay_is_queued. The result is the caller's to free, and NULL if all packets had expired. */
struct relay_packet *relay_take(struct session *ss);
void relay_session_gone(struct session *ss);
/* Calls session_changed of struct fabric_overlay. */
void relay_note_session(const struct session *ss);
void relay_peer_gone(struct peer *p);
void relay_drop(struct fabric *f, enum fabric_drop why);
/* Relayed handshakes are bounded for each source, and together, with a share for each neighbour that brings them. */
bool relay_may_accept(struct fabric *f, const struct uuid *from);
void relay_opens(struct session *ss);
/* The handshake is over, or the session has ended. */
void relay_opened(struct session *ss);

/* --- the fabric --- */
struct own_pause { /* this process was not run for slept_ns, until woke_ns */
    uint64_t woke_ns, slept_ns;
};
#define OWN_PAUSES 4

struct fabric {
    struct fabric_config cfg;
    uv_loop_t *loop;
    uv_prepare_t prepare;
    uv_idle_t idle;
    uv_timer_t timer;
    struct fine_timer *fine; /* for what cannot wait for the loop's next millisecond */
    unsigned open_handles;
    const struct seam *seam;      /* NULL: every datagram passes */
    struct packet_faults *faults; /* NULL: there were none yet */
    bool closing, mute, armed_precise, has_crowded_peer;
    bool enroll_served;         /* a service for hosts without a certificate is registered */
    uint64_t suspect_margin_ns; /* silence beyond two keep-alives that is no sign yet */
    void (*close_cb)(void *data);
    void *close_data;
    uint64_t now_ns, last_turn_ns, grace_until_ns, woke_ns;
    struct own_pause pauses[OWN_PAUSES]; /* the latest, in a ring */
    unsigned pause_count;
    struct timer_heap timers;
    uint64_t armed_ns;
    struct link events, guest_events;
    struct link sessions, dirty, dirty_strangers, dead, streams;
    int strangers_turn; /* whose it was last: fabric.c */
    struct endpoint ep;
    gnutls_priority_t priority;
    struct tls_gen *gen, *anon;
    struct handshake_thread *handshakes;
    bool has_identity;
    struct uuid node_id;
    struct peer *peers;
    struct link kept; /* those that the user keeps a session with */
    struct fabric_service services[64];
    size_t service_count;
    fabric_datagram_cb datagram_cb;
    void *datagram_data;
    struct link datagrams;
    size_t datagram_count;
    struct event datagram_event;
    struct fabric_refusal refusals[REFUSALS_QUEUED_MAX]; /* to be told */
    size_t refusal_count;
    struct event refusal_event;
    struct source_limit *sources;
    struct timer sweep;
    struct sweep_state sweeping;
    size_t session_count, half_open, enroll_count;
    uint64_t used_ns, relayed_ns; /* the last use of any session; the last relayed packet */
    struct event wake_event;
    size_t held_bytes[2], held_max[2]; /* of members, of guests: holding.c */
    size_t window_growth;              /* of all sessions: flow/credit.c */
    struct fabric_counters counters;
    struct peer_exit_watch peer_exit;
    struct parted parted;
    struct relay relay;
    struct obstacles obstacles;
    struct follow follow;
    size_t where_forwarded; /* questions (where.c) */
    struct carried carried;
    struct throttle throttle;
    struct nat_driver nat;
};

/* A handle beyond those of fabric_open, counted in open_handles, is closed. */
void fabric_let_go(struct fabric *f);

void fabric_tick(struct fabric *f);
/* Reads from the sockets, from now on. */
void fabric_watch_sockets(struct fabric *f);
/* Closes the handle, if there is one, and sets it to NULL. Its socket may be closed at once. */
void fabric_unwatch_socket(uv_poll_t **poll);
void fabric_note_pause(struct fabric *f, uint64_t slept_ns);
/* For how much of the time since from_ns this process did not run: silence then is nobody else's. */
uint64_t fabric_slept_since(const struct fabric *f, uint64_t from_ns);
void event_init(struct event *e, void (*run)(struct event *e));
void event_post(struct fabric *f, struct event *e);
void event_cancel(struct event *e);
/* Without an overlay there is no other way to turn to: half as many keep-alives are enough to miss a peer within
 * dead_ms. */
static inline uint32_t fabric_idle_keepalive_ms(const struct fabric *f)
{
    return f->relay.on || f->cfg.keepalive_ms > f->cfg.dead_ms / 4 ? f->cfg.keepalive_ms
                                                                   : 2 * f->cfg.keepalive_ms;
}
static inline uint64_t fabric_now_ms(const struct fabric *f)
{
    return f->now_ns / NS_PER_MS;
}
/* Tells the user of a peer turned away, on a later turn; what does not fit is only counted. */
void fabric_note_refusal(struct fabric *f, const struct fabric_peer *peer, int rc,
                         struct blob service);
const struct fabric_service *fabric_service_find(const struct fabric *f, struct blob name);
/* For tests: as if the process had died. Nothing is sent any more; fabric_close still frees. */
void fabric_kill(struct fabric *f);

#endif
