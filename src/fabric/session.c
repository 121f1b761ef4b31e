/* One QUIC connection.
 *
 * Dialled: session_dial -> (confirmed) session_up -> ... -> session_close -> closing period -> freed.
 * Accepted: session_accept -> (completed) session_up -> ... the same.
 *
 * It ends early when verification refuses the peer, the handshake times out, the peer closes or resets, nothing is
 * heard for dead_ms, or the library finds a packet that it cannot accept. All of these lead to session_end, once,
 * which tells the streams and the peer table. The struct is freed at the end of a turn, never under a callback. */
#include "fabric/fabric_impl.h"

#include "base/clock.h"

#define MALFORMED_REASON_MAX 32
#define ACCEPT_TIMEOUT_MS 5000
#define DIAL_TIMEOUT_MS 15000 /* with a peer that answers all the while */
#define INITIAL_RTT_NS (50 * NS_PER_MS)
#define ENROLL_IDLE_NS (10000 * NS_PER_MS)
/* The length of the first connection id, which a client makes up (RFC 9000 section 7.2). It tells the other end
 * whether the client takes the way for a far one. */
#define DCID_BYTES 16
#define FAR_DCID_BYTES 17
#define WINDOW_PACKETS_MAX (SESSION_WINDOW_MAX / NGTCP2_MAX_UDP_PAYLOAD_SIZE)

/* --- birth --- */

/* The dialler's choice holds for both ends, because the end that accepts does not know yet what the connection is
 * for. */
static size_t payload_max(const struct session *ss)
{
    size_t max = ss->f->cfg.limits.udp_payload_max;
    bool control = ss->dialled && ss->kind != KIND_BULK;
    return control && max > CONTROL_PAYLOAD_MAX ? CONTROL_PAYLOAD_MAX : max;
}

static void fill_settings(struct session *ss, ngtcp2_settings *st, uint32_t timeout_ms)
{
    ngtcp2_settings_default(st);
    st->cc_algo = ss->is_far ? NGTCP2_CC_ALGO_BBR : NGTCP2_CC_ALGO_CUBIC;
    st->initial_ts = ss->f->now_ns;
    st->initial_rtt = INITIAL_RTT_NS;
    st->handshake_timeout = timeout_ms * NS_PER_MS;
    st->max_tx_udp_payload_size = payload_max(ss);
    /* Probes above the largest size are skipped. */
    st->pmtud_probes = packet_sizes;
    st->pmtud_probeslen = PACKET_SIZES;
    st->ack_thresh = 1; /* every write acknowledges; session_timer.c decides when to write */
    /* ngtcp2 closes a connection that receives many useless frames. An honest peer repeats a whole window when a faster
     * path overtakes it, and can send a late frame for each of thousands of short streams per second. */
    st->glitch_ratelim_burst = 2ULL * WINDOW_PACKETS_MAX;
    st->glitch_ratelim_rate = WINDOW_PACKETS_MAX / 2;
}

static void fill_params(struct session *ss, ngtcp2_transport_params *tp)
{
    struct fabric *f = ss->f;
    ngtcp2_transport_params_default(tp);
    bool enrol = ss->dialled && ss->kind == KIND_ENROLL;
    tp->initial_max_stream_data_bidi_local = STREAM_WINDOW_START;
    tp->initial_max_stream_data_bidi_remote = enrol ? 0 : STREAM_WINDOW_START;
    tp->initial_max_data = SESSION_WINDOW_START;
    if (ss->dialled && ss->kind != KIND_BULK) {
        tp->max_udp_payload_size = CONTROL_PAYLOAD_MAX;
    }
    tp->initial_max_streams_bidi = enrol ? 0 : f->cfg.limits.streams_per_session;
    tp->max_idle_timeout = dormancy_offer_ms(ss) * NS_PER_MS; /* a backstop; dead_ms comes first */
    tp->max_datagram_frame_size = enrol ? 0 : REASSEMBLING_DATAGRAM_FRAME_MAX;
    tp->active_connection_id_limit = 8; /* each migration takes one, and a dead way brings none */
}

static struct session *session_new(struct fabric *f, const struct addr *remote)
{
    struct session *ss = xcalloc(1, sizeof *ss);
    ss->f = f;
    ss->state = SESSION_HANDSHAKE;
    ss->who.address = *remote;
    endpoint_unmap(&ss->who.address);
    list_init(&ss->link);
    list_init(&ss->dirty_link);
    list_init(&ss->cids);
    list_init(&ss->tokens);
    list_init(&ss->streams);
    list_init(&ss->unopened);
    list_init(&ss->sendq);
    list_init(&ss->blocked);
    list_init(&ss->datagrams);
    fair_queue_init(&ss->channels.queue);
    session_guard_init(&ss->guard);
    ss->begun_ns = ss->last_rx_ns = f->now_ns;
    path_init(ss, remote);
    return ss;
}

static void session_up(struct event *e);

static void enlist(struct session *ss)
{
    struct fabric *f = ss->f;
    list_add(&f->sessions, &ss->link);
    f->session_count++;
    sweep_include_session(ss);
    event_init(&ss->up_event, session_up);
    ss->timer.run = session_timer;
}

struct session *session_dial(struct fabric *f, enum session_kind kind, const struct addr *to,
                             struct peer *peer, uint32_t timeout_ms)
{
    struct addr remote;
    if (endpoint_map(f, to, &remote) != 0 || f->session_count >= f->cfg.limits.sessions_max) {
        return NULL;
    }
    fabric_tick(f);
    struct session *ss = session_new(f, &remote);
    ss->dialled = true;
    ss->kind = kind;
    ss->peer = peer;
    ss->patience_ns = timeout_ms * NS_PER_MS;
    ss->is_far = kind == KIND_BULK && path_is_far(peer);
    enlist(ss);
    ngtcp2_settings st;
    ngtcp2_transport_params tp;
    fill_settings(ss, &st, timeout_ms > DIAL_TIMEOUT_MS ? timeout_ms : DIAL_TIMEOUT_MS);
    fill_params(ss, &tp);
    ngtcp2_cid dcid = {.datalen = ss->is_far ? FAR_DCID_BYTES : DCID_BYTES};
    ngtcp2_cid scid;
    gate_new_cid(&f->cfg.gate.key, dcid.data, dcid.datalen);
    endpoint_new_cid(&scid);
    if (f->cfg.gate.second.is_set) {
        _Static_assert(OWN_CID_BYTES == GATE_TAG_BYTES, "the second tag is a connection id");
        gate_key_tag(&f->cfg.gate.second, dcid.data, scid.data);
    }
    ngtcp2_path_storage ps;
    path_fill(ss, &remote, &ps);
    if (ngtcp2_conn_client_new(&ss->conn, &dcid, &scid, &ps.path, NGTCP2_PROTO_VER_V1,
                               &session_callbacks, &st, &tp, &ss->guard.allocator, ss) != 0 ||
        tls_session_open(ss) != 0) {
        session_free(ss);
        return NULL;
    }
    endpoint_add_cid(ss, &scid);
    session_dirty(ss);
    return ss;
}

struct session *session_accept(struct fabric *f, const ngtcp2_pkt_hd *hd, const ngtcp2_cid *odcid,
                               const struct addr *from, const struct source *src)
{
    struct session *ss = session_new(f, from);
    ss->src = *src;
    ss->proven = odcid != NULL;
    /* The end that accepts has measured nothing yet, and may send as much as the dialler. So the dialler tells by the
     * length of that id whether the way is far. */
    ss->is_far = (odcid != NULL ? odcid : &hd->dcid)->datalen == FAR_DCID_BYTES;
    ss->half_open = true;
    f->half_open++;
    if (ss->path.relayed) {
        /* Where we have no way of our own to the peer, or are allowed none, answers go back the way the packet came. */
        ss->path.came = f->relay.bringing;
        ss->path.opener = f->relay.bringing.by;
        relay_opens(ss);
    }
    enlist(ss);
    ngtcp2_settings st;
    ngtcp2_transport_params tp;
    fill_settings(ss, &st, ACCEPT_TIMEOUT_MS);
    fill_params(ss, &tp);
    ngtcp2_cid scid;
    endpoint_new_cid(&scid);
    if (odcid != NULL) {
        tp.original_dcid = *odcid;
        tp.retry_scid = hd->dcid;
        tp.retry_scid_present = 1;
        st.token = hd->token;
        st.tokenlen = hd->tokenlen;
        st.token_type = NGTCP2_TOKEN_TYPE_RETRY;
    } else {
        tp.original_dcid = hd->dcid;
    }
    tp.original_dcid_present = 1;
    tp.stateless_reset_token_present = ngtcp2_crypto_generate_stateless_reset_token(
                                           tp.stateless_reset_token, f->cfg.reset_secret,
                                           sizeof f->cfg.reset_secret, &scid) == 0;
    ngtcp2_path_storage ps;
    path_fill(ss, from, &ps);
    if (ngtcp2_conn_server_new(&ss->conn, &hd->scid, &scid, &ps.path, hd->version,
                               &session_callbacks, &st, &tp, &ss->guard.allocator, ss) != 0) {
        session_free(ss);
        return NULL;
    }
    ss->handshake = handshake_new(ss);
    endpoint_add_cid(ss, &scid);
    endpoint_add_cid(ss, &hd->dcid);
    return ss;
}

/* --- end --- */

/* The handshake is over: the session is up, or ended before that. */
static void count_opened(struct session *ss)
{
    bool finished = ss->state == SESSION_UP;
    if (ss->half_open) {
        ss->half_open = false;
        ss->f->half_open--;
        if (ss->opening) {
            ss->opening = false;
            source_limit_opened(ss->f->sources, &ss->who.address, finished, fabric_now_ms(ss->f));
        } else if (finished && !ss->dialled && !path_is_virtual(&ss->who.address.ss)) {
            source_limit_finished(ss->f->sources, &ss->who.address, fabric_now_ms(ss->f));
        }
    }
    relay_opened(ss);
}

static int rc_for_close(const ngtcp2_ccerr *e)
{
    if (e->type == NGTCP2_CCERR_TYPE_TRANSPORT && e->error_code == NGTCP2_CONNECTION_REFUSED) {
        return -ERR_RATE_LIMITED;
    }
    if (e->type == NGTCP2_CCERR_TYPE_APPLICATION) {
        switch (e->error_code) {
            case FABRIC_CLOSE_REVOKED:
                return -ERR_REVOKED;
            case FABRIC_CLOSE_PROTOCOL:
                return -ERR_MALFORMED;
            case FABRIC_CLOSE_LIMIT:
                return -ERR_BUSY;
            case FABRIC_CLOSE_EXPIRED:
                return -ERR_CERT_EXPIRED;
            case FABRIC_CLOSE_UNPROVEN:
                return -ERR_NOT_WITNESSED;
            case FABRIC_CLOSE_POLICY:
                return -ERR_DENIED;
            default:
                return -ERR_CLOSED;
        }
    }
    if ((e->error_code & ~0xffULL) == NGTCP2_CRYPTO_ERROR) {
        return tls_rc_for_alert((uint8_t)e->error_code);
    }
    return -ERR_CLOSED;
}

/* Charges the source for a handshake that came to nothing. One that the client itself gave up costs little, because a
 * joining host tries several authorities and goes on with the first that answers. */
static void leave_source(struct session *ss, bool was_up, int rc)
{
    struct fabric *f = ss->f;
    if (ss->entered) {
        ss->entered = false;
        source_limit_leave(f->sources, &ss->who.address, fabric_now_ms(f));
    }
    if (!was_up && ss->proven && !ss->dialled && !ss->path.relayed && f->enroll_served &&
        rc != -ERR_RATE_LIMITED && rc != -ERR_BUSY && rc != -ERR_CANCELED) {
        source_limit_charge(f->sources, &ss->who.address,
                            rc == -ERR_CLOSED ? 1 : SOURCE_FAILURE_COST, fabric_now_ms(f));
    }
}

/* Tells the reason to everything that depends on the session. The library's object stays for the closing period (RFC
 * 9000 section 10.2). */
static void session_end(struct session *ss, enum session_state state, int rc)
{
    struct fabric *f = ss->f;
    bool was_up = ss->state == SESSION_UP;
    CHECK(ss->state == SESSION_HANDSHAKE || was_up);
    ss->state = state;
    ss->end_rc = rc;
    f->counters.packets_lost += session_lost(ss);
    event_cancel(&ss->up_event);
    event_cancel(&ss->direct_event);
    if (!was_up) {
        f->counters.handshakes_failed++;
    }
    count_opened(ss);
    if (was_up && ss->kind == KIND_ENROLL) {
        f->enroll_count--;
    }
    leave_source(ss, was_up, rc);
    if (was_up) {
        f->counters.sessions--;
        relay_note_session(ss);
    }
    /* The malformed stream has already ended with that error. The others only lose their connection. */
    int told = was_up && rc == -ERR_MALFORMED ? -ERR_CLOSED : rc;
    struct link ended;
    list_init(&ended);
    list_splice(&ended, &ss->streams);
    list_splice(&ended, &ss->unopened);
    while (!list_empty(&ended)) {
        struct fabric_stream *s = container_of(ended.next, struct fabric_stream, link);
        list_del(&s->link);
        stream_session_gone(s, told);
    }
    while (!list_empty(&ss->datagrams)) {
        struct datagram *d = container_of(ss->datagrams.next, struct datagram, link);
        list_del(&d->link);
        free(d);
    }
    ss->datagram_count = 0;
    credit_session_gone(ss);
    relay_session_gone(ss);
    proof_gone(ss);
    peer_session_end(ss, rc);
    ss->peer = NULL;
    list_del(&ss->dirty_link);
    if (state == SESSION_DEAD) {
        endpoint_forget(ss);
        list_del(&ss->link);
        list_add(&f->dead, &ss->link);
        timer_stop(f, &ss->timer);
        return;
    }
    ngtcp2_duration pto = ngtcp2_conn_get_pto(ss->conn);
    pto = pto < 200 * NS_PER_MS ? pto : 200 * NS_PER_MS;
    ss->gone_at_ns = f->now_ns + 3 * pto;
    timer_set(f, &ss->timer, ss->gone_at_ns);
}

static void send_close_packet(struct session *ss)
{
    uint8_t *p = endpoint_reserve(ss->f, ss->close_len);
    if (p == NULL) {
        return;
    }
    memcpy(p, ss->close_packet, ss->close_len);
    const ngtcp2_path *path = ngtcp2_conn_get_path(ss->conn);
    struct addr to = {.len = path->remote.addrlen};
    memcpy(&to.ss, path->remote.addr, (size_t)path->remote.addrlen);
    if (path_is_virtual(&to.ss)) {
        relay_send(ss->f, ss, &to, blob_of(p, ss->close_len));
    } else {
        endpoint_commit(ss->f, &to, &ss->src, ss->close_len, false);
    }
}

static void session_finish(struct session *ss, const ngtcp2_ccerr *ccerr, int rc)
{
    if (ss->state != SESSION_HANDSHAKE && ss->state != SESSION_UP) {
        return;
    }
    uint8_t packet[NGTCP2_MAX_UDP_PAYLOAD_SIZE];
    ngtcp2_path_storage ps;
    ngtcp2_path_storage_zero(&ps);
    ngtcp2_ssize n = 0;
    if (!ss->mute_close && !ss->f->mute) {
        n = ngtcp2_conn_write_connection_close(ss->conn, &ps.path, NULL, packet, sizeof packet,
                                               ccerr, ss->f->now_ns);
    }
    if (n <= 0) {
        session_end(ss, SESSION_DEAD, rc);
        return;
    }
    ss->close_packet = xmalloc((size_t)n);
    ss->close_len = (size_t)n;
    memcpy(ss->close_packet, packet, (size_t)n);
    send_close_packet(ss);
    session_end(ss, SESSION_CLOSING, rc);
}

/* A peer that closes for one of these reasons may soon have a session with us again. */
static bool is_passing(uint64_t code)
{
    return code == FABRIC_CLOSE_REPLACED || code == FABRIC_CLOSE_EXPIRED ||
           code == FABRIC_CLOSE_AGAIN;
}

void session_close(struct session *ss, enum fabric_close_code code, int rc)
{
    fabric_tick(ss->f);
    ss->parts = is_passing(code);
    ngtcp2_ccerr e;
    ngtcp2_ccerr_default(&e);
    ngtcp2_ccerr_set_application_error(&e, code, NULL, 0);
    session_finish(ss, &e, rc);
}

void session_replace(struct session *ss)
{
    ss->replaced = true;
    session_close(ss, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
}

static struct blob malformed_reason(const struct fabric_stream *s, char out[MALFORMED_REASON_MAX])
{
    (void)snprintf(out, MALFORMED_REASON_MAX, "malformed %lld", (long long)s->id);
    return blob_str(out);
}

void session_close_malformed(struct fabric_stream *s)
{
    char text[MALFORMED_REASON_MAX];
    const struct blob reason = malformed_reason(s, text);
    ngtcp2_ccerr e;
    ngtcp2_ccerr_default(&e);
    ngtcp2_ccerr_set_application_error(&e, FABRIC_CLOSE_PROTOCOL, reason.data, reason.len);
    fabric_tick(s->f);
    session_finish(s->ss, &e, -ERR_MALFORMED);
}

/* Ends the stream that the peer's close names. Pacing or loss may have kept the stream's reset from arriving. */
static void end_malformed_stream(struct session *ss, const ngtcp2_ccerr *theirs)
{
    char text[MALFORMED_REASON_MAX];
    if (rc_for_close(theirs) != -ERR_MALFORMED) {
        return;
    }
    for (struct link *l = ss->streams.next; l != &ss->streams; l = l->next) {
        struct fabric_stream *s = container_of(l, struct fabric_stream, link);
        if (blob_equal(malformed_reason(s, text), blob_of(theirs->reason, theirs->reasonlen))) {
            stream_end(s, -ERR_MALFORMED);
            return;
        }
    }
}

static void set_limit_error(ngtcp2_ccerr *e, uint32_t wait_ms, char reason[LIMIT_REASON_MAX])
{
    size_t len = session_limit_reason(wait_ms, reason);
    ngtcp2_ccerr_set_transport_error(e, NGTCP2_CONNECTION_REFUSED, (const uint8_t *)reason, len);
}

void session_limit(struct session *ss, uint32_t wait_ms)
{
    char reason[LIMIT_REASON_MAX];
    fabric_tick(ss->f);
    ngtcp2_ccerr e;
    ngtcp2_ccerr_default(&e);
    set_limit_error(&e, wait_ms, reason);
    session_finish(ss, &e, -ERR_RATE_LIMITED);
}

void session_drop(struct session *ss, int rc)
{
    if (ss->state == SESSION_HANDSHAKE || ss->state == SESSION_UP) {
        ss->parts = true;
        session_end(ss, SESSION_DEAD, rc);
    }
}

/* Acts on the error that the library returned for a packet, a write or a timer. */
void session_failed(struct session *ss, int rv)
{
    if (ss->state != SESSION_HANDSHAKE && ss->state != SESSION_UP) {
        return;
    }
    ngtcp2_ccerr e;
    const ngtcp2_ccerr *theirs = ngtcp2_conn_get_ccerr(ss->conn);
    ngtcp2_ccerr_default(&e);
    switch (rv) {
        case NGTCP2_ERR_DRAINING:
            if (ss->mute_close || (theirs->type == NGTCP2_CCERR_TYPE_APPLICATION &&
                                   theirs->error_code == FABRIC_CLOSE_SHUTDOWN)) {
                peer_exit_report(ss);
            }
            ss->replaced = theirs->type == NGTCP2_CCERR_TYPE_APPLICATION &&
                           theirs->error_code == FABRIC_CLOSE_REPLACED;
            ss->parts = ss->mute_close || (theirs->type == NGTCP2_CCERR_TYPE_APPLICATION &&
                                           is_passing(theirs->error_code));
            if (!ss->mute_close) {
                ss->retry_ms = session_limit_told(theirs);
                end_malformed_stream(ss, theirs);
            }
            session_end(ss, ss->mute_close ? SESSION_DEAD : SESSION_DRAINING,
                        ss->mute_close ? -ERR_CLOSED : rc_for_close(theirs));
            return;
        case NGTCP2_ERR_IDLE_CLOSE:
        case NGTCP2_ERR_HANDSHAKE_TIMEOUT:
            ss->parts = true;
            session_end(ss, SESSION_DEAD,
                        ss->state == SESSION_UP ? -ERR_TIMEOUT : -ERR_UNREACHABLE);
            return;
        case NGTCP2_ERR_DROP_CONN:
        case NGTCP2_ERR_RETRY:
        case NGTCP2_ERR_CLOSING:
            session_end(ss, SESSION_DEAD, -ERR_CLOSED);
            return;
        case NGTCP2_ERR_RECV_VERSION_NEGOTIATION:
            session_end(ss, SESSION_DEAD, -ERR_UNSUPPORTED);
            return;
        case NGTCP2_ERR_INTERNAL:
            /* A limit of the library or of session_guard.h. Heavy loss reaches that of 4,000 gaps in a stream, so the streams
             * resume. */
            if (ss->state == SESSION_UP) {
                session_replace(ss);
                return;
            }
            break;
        default:
            break;
    }
    int rc = -ERR_MALFORMED;
    char reason[LIMIT_REASON_MAX];
    if (ss->verify_rc == -ERR_RATE_LIMITED) {
        set_limit_error(&e, ss->retry_ms, reason);
        rc = ss->verify_rc;
    } else if (ss->verify_rc != 0) {
        ngtcp2_ccerr_set_tls_alert(&e, tls_alert_for(ss->verify_rc), NULL, 0);
        rc = ss->verify_rc;
    } else if (rv == NGTCP2_ERR_CRYPTO) {
        uint8_t alert = ngtcp2_conn_get_tls_alert(ss->conn);
        ngtcp2_ccerr_set_tls_alert(&e, alert, NULL, 0);
        rc = tls_rc_for_alert(alert);
        tls_log_refusal(ss, rc, "the TLS library aborted the handshake");
    } else {
        ngtcp2_ccerr_set_liberr(&e, rv, NULL, 0);
    }
    session_finish(ss, &e, rc);
}

void session_free(struct session *ss)
{
    struct fabric *f = ss->f;
    timer_stop(f, &ss->timer);
    event_cancel(&ss->up_event);
    event_cancel(&ss->direct_event);
    endpoint_forget(ss);
    f->ep.spare_users -= ss->src.spare;
    list_del(&ss->link);
    list_del(&ss->dirty_link);
    count_opened(ss);
    f->session_count--;
    if (ss->conn != NULL) {
        ngtcp2_conn_del(ss->conn);
    }
    tls_session_close(ss);
    free(ss->close_packet);
    free(ss->jumbo.reassembly);
    free(ss);
}

/* --- life --- */

static void session_up(struct event *e)
{
    struct session *ss = container_of(e, struct session, up_event);
    struct fabric *f = ss->f;
    if (ss->state != SESSION_HANDSHAKE) {
        return;
    }
    if (!ss->who.authenticated && (ss->dialled || ss->kind != KIND_ENROLL)) {
        /* Verification must have run. Should the TLS library ever skip it, nobody gets in. */
        session_close(ss, FABRIC_CLOSE_PROTOCOL, -ERR_BAD_CERT);
        return;
    }
    ss->state = SESSION_UP;
    count_opened(ss);
    ss->up_ns = ss->idle_since_ns = ss->path.progress_ns = f->now_ns;
    ss->up_wall_ms = clock_wall_ms();
    f->counters.sessions++;
    f->counters.sessions_opened++;
    /* TLS is not needed any more, because the library keeps the traffic secrets itself. That saves 11 KB a session. */
    tls_session_close(ss);
    dormancy_begin(ss);
    path_keepalive(ss);
    stream_run_waiting(ss);
    if (ss->kind == KIND_ENROLL) {
        f->enroll_count++;
        if (ss->dialled) {
            session_open_streams(ss);
        } else {
            ss->entered = true;
            source_limit_enter(f->sources, &ss->who.address, fabric_now_ms(f));
            source_limit_charge(f->sources, &ss->who.address, 1, fabric_now_ms(f));
        }
        return;
    }
    if (!ss->dialled && !ss->path.relayed && f->enroll_served) {
        source_limit_member(f->sources, &ss->who.address, fabric_now_ms(f));
    }
    if (ss->unproven) {
        proof_begin(ss);
    } else {
        peer_session_up(ss);
    }
}

static bool goes_to(const struct session *ss, const struct addr *remote)
{
    const ngtcp2_addr *now = &ngtcp2_conn_get_path(ss->conn)->remote;
    return now->addrlen == remote->len && memcmp(now->addr, &remote->ss, (size_t)remote->len) == 0;
}

void session_read(struct session *ss, const struct addr *from, const struct source *src,
                  struct blob packet)
{
    struct fabric *f = ss->f;
    bool relayed = path_is_virtual(&from->ss);
    if (relayed) {
        struct uuid id;
        path_virtual_id(&from->ss, &id);
        if (ss->who.authenticated ? !uuid_equal(&id, &ss->who.identity.node_id)
                                  : !ss->path.relayed || !uuid_equal(&id, &ss->path.remote)) {
            /* The library would believe that its peer has moved to this address. */
            relay_drop(f, FABRIC_DROP_SPOOFED);
            return;
        }
    }
    if (ss->state == SESSION_CLOSING) {
        ss->close_rx++;
        if ((ss->close_rx & (ss->close_rx - 1)) == 0) {
            send_close_packet(ss);
        }
        return;
    }
    if (ss->state != SESSION_HANDSHAKE && ss->state != SESSION_UP) {
        return;
    }
    ss->bytes_in += packet.len;
    if (relayed) {
        ss->path.asked_by = f->relay.bringing.by;
        ss->path.asked_generation = path_virtual_generation(&from->ss);
    }
    ngtcp2_path_storage ps;
    path_fill(ss, from, &ps);
    ngtcp2_pkt_info pi = {0};
    ss->path.genuine = false;
    bool stood = relayed && goes_to(ss, from);
    int rv = ngtcp2_conn_read_pkt(ss->conn, &ps.path, &pi, packet.data, packet.len, f->now_ns);
    const struct packet_number number = session_take_decrypted_number();
    throttle_note_read(ss, number, relayed, packet.len);
    if (rv != 0 || (rv = session_guard_check_packet(ss, number.len)) != 0) {
        session_failed(ss, rv);
        return;
    }
    path_heard(ss, relayed);
    ss->last_rx_ns = f->now_ns;
    /* The library follows a peer to another address only after a packet that has proved to be the peer's. */
    ss->path.genuine = ss->path.genuine || (relayed && !stood && goes_to(ss, from));
    if (relayed && ss->path.genuine) {
        path_came(ss, &f->relay.bringing);
    } else if (!relayed && !ss->dialled) {
        ss->src = *src; /* a session that we dialled always leaves from the kernel's choice */
    }
    path_settle(ss);
    if (ss->handshake != NULL) {
        handshake_advance(ss->handshake);
    }
    /* The library does not say when the connection's window grows, so the blocked streams try again. */
    list_splice(&ss->sendq, &ss->blocked);
    session_note_packet(ss, packet.len);
}

/* Whether nothing has come of the session so far: it has no stream, or none whose header is complete. */
static bool is_unused(const struct session *ss)
{
    const struct link *l = ss->streams.next;
    while (l != &ss->streams && container_of(l, struct fabric_stream, link)->svc == NULL) {
        l = l->next;
    }
    return l == &ss->streams;
}

void session_sweep(struct session *ss, int64_t wall_ms)
{
    if (ss->state != SESSION_UP) {
        return;
    }
    for (struct link *l = ss->streams.next; l != &ss->streams; l = l->next) {
        struct fabric_stream *s = container_of(l, struct fabric_stream, link);
        frame_reader_sweep(&s->rx);
        holding_sweep(s);
        channel_sweep(s);
    }
    packet_size_sweep(ss);
    jumbo_sweep(ss);
    if (stall_sweep(ss)) {
        session_close(ss, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
    } else if (credit_sweep(ss) || (stall_has_backlog(ss) && resume_keeps_all(ss))) {
        session_replace(ss);
    } else if (ss->who.authenticated && ss->who.identity.not_after_ms <= wall_ms &&
               !ss->f->cfg.any_time) {
        session_close(ss, FABRIC_CLOSE_EXPIRED, -ERR_CERT_EXPIRED);
    } else if (ss->kind == KIND_ENROLL && !ss->dialled && is_unused(ss) &&
               ss->f->now_ns - ss->idle_since_ns > ENROLL_IDLE_NS) {
        session_close(ss, FABRIC_CLOSE_IDLE, -ERR_CLOSED);
    }
}
