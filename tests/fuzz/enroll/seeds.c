#include "fuzz/enroll/target.h"

#include "fabric/fabric_impl.h"
#include "fabric/mtu/segment.h"
#include "fuzz/support/authority/cluster.h"
#include "fuzz/support/seed.h"
#include "wire/token.h"

#define GUEST_STEP(action, option, literal) STEP(action, GUEST, AUTHORITY, option, literal)
#define MEMBER_STEP(action, option, literal) STEP(action, MEMBER, AUTHORITY, option, literal)

#define INTACT (-1)

/* --- steps --- */

static void send_request(const void *secret, const char *name, int damaged_csr_byte)
{
    struct pki_key *key = cluster_fixed_key(name);
    AUTO_BUF(csr, CSR_DER_MAX);
    AUTO_BUF(capabilities, 32);
    CHECK(pki_csr_build(key, &csr) == 0);
    pki_key_free(key);
    if (damaged_csr_byte != INTACT) {
        csr.data[damaged_csr_byte] ^= 1;
    }
    mp_put_str(&(struct mp_writer){&capabilities}, "can_relay");
    seed_message(DO_SEND, GUEST, AUTHORITY, BYTES(""), &enroll_request_desc,
                 &(struct enroll_request){.token_secret = blob_of(secret, TOKEN_SECRET_BYTES),
                                          .csr = buf_blob(&csr),
                                          .node_name = blob_str(name),
                                          .facts = blob_str("{\"os\":\"linux\"}"),
                                          .capabilities = {buf_blob(&capabilities), 1},
                                          .address = blob_str("192.0.2.2:7440"),
                                          .request_id = test_uuid((uint8_t)name[0]),
                                          .id_token = blob_str("e30.e30.AA")});
}

/* In the host's existing session, which saves a handshake. */
static void open_another(unsigned host, const char *service, uint64_t flags)
{
    STEP(DO_OPEN_RAW, host, AUTHORITY, HURRY, "");
    seed_message(DO_SEND, host, AUTHORITY, BYTES(""), &stream_header_desc,
                 &(struct stream_header){.service = blob_str(service), .flags = flags});
}

static void request_again(const void *secret, const char *name, int damaged_csr_byte)
{
    open_another(GUEST, "enroll", 0);
    send_request(secret, name, damaged_csr_byte);
    seed_wait(200);
}

static void ask_time(void)
{
    seed_message(DO_SEND, GUEST, AUTHORITY, BYTES(""), &clock_request_desc,
                 &(struct clock_request){.sent_at_ms = -1});
}

/* The pause is longer than the back-off after a failed handshake. */
static void dial_with(enum chain_change change, struct blob certificate)
{
    seed_number(DO_SUSPEND, 0, 0, HURRY, 5);
    seed_step(DO_SHOW_CHAIN, MEMBER, AUTHORITY, change | HURRY, certificate);
    MEMBER_STEP(DO_CALL, 0, "ping accepted");
}

static void dial_with_leaf(const struct test_ca *ca, struct pki_cert spec)
{
    struct buf leaf;
    test_issue(ca, &spec, &leaf);
    dial_with(AS_LEAF, buf_blob(&leaf));
    buf_fini(&leaf);
}

/* --- seeds --- */

static void request_seeds(void)
{
    GUEST_STEP(DO_OPEN, 0, "enroll");
    send_request(MANUAL_SECRET, "host", INTACT);
    GUEST_STEP(DO_SEND, SEND_FRAME, "ignored");
    GUEST_STEP(DO_DECIDE, APPROVE, "");
    seed_wait(300);
    seed_finish("approved", "pending|approved");

    GUEST_STEP(DO_OPEN, 0, "enroll");
    send_request(MANUAL_SECRET, "host", INTACT);
    request_again(AUTOMATIC_SECRET, AUTOMATIC_NAME "1", INTACT);
    request_again(MANUAL_SECRET, "unwanted", INTACT);
    GUEST_STEP(DO_DECIDE, REJECT, "");
    seed_finish("automatic-and-rejected",
                "pending|approved|pending|status: rejected|within the scope");
}

static void refusal_seeds(void)
{
    uint8_t public_secret[TOKEN_SECRET_BYTES];
    token_public_secret(&world.hosts[MEMBER].id, public_secret);
    GUEST_STEP(DO_OPEN, 0, "enroll");
    request_again(public_secret, "host", INTACT);
    request_again(MANUAL_SECRET, "Host!", INTACT);
    request_again(AUTOMATIC_SECRET, "host", INTACT);
    seed_finish("refused", "status: token_unknown|status: bad_name|status: token_scope");

    static const int csr_fields[] = {0, 6, 7, 14, 53, 60, 62, 100};
    GUEST_STEP(DO_OPEN, 0, "enroll");
    for (size_t i = 0; i < ARRAY_SIZE(csr_fields); i++) {
        request_again(MANUAL_SECRET, "host", csr_fields[i]);
    }
    seed_finish(
        "damaged-csr",
        "single DER|version|subject|key is not|attributes|not signed|three DER|invalid signature");

    GUEST_STEP(DO_OPEN, 0, "clock");
    open_another(GUEST, "enroll", 0);
    send_request(public_secret, "impatient", INTACT);
    GUEST_STEP(DO_CONTROL, CONTROL_RESET, "");
    seed_wait(200);
    open_another(GUEST, "clock", 0);
    ask_time();
    open_another(GUEST, "clock", 0);
    GUEST_STEP(DO_SEND, SEND_FRAME, "?");
    seed_finish("abandoned-and-clock", "frame|closed: ok|closed: malformed");

    GUEST_STEP(DO_OPEN, 0, "enroll");
    GUEST_STEP(DO_OPEN_RAW, 0, "\0\0");
    seed_number(DO_SUSPEND, 0, 0, 0, 11);
    seed_number(DO_SUSPEND, 0, 0, 0, 11);
    seed_finish("no-request", "closed: timeout");
}

static void limit_seeds(void)
{
    STEP(DO_START, AUTHORITY, 0, HOST_SMALL_LIMITS, "");
    GUEST_STEP(DO_OPEN, 0, "enroll");
    for (int i = 0; i < 2; i++) {
        open_another(GUEST, "enroll", 0);
        GUEST_STEP(DO_SEND, SEND_FRAME, "?");
    }
    GUEST_STEP(DO_OPEN, 0, "enroll");
    seed_finish("too-many-failures", "status: malformed|closed: rate_limited|closed: rate_limited");

    STEP(DO_START, AUTHORITY, 0, HOST_SMALL_LIMITS, "");
    GUEST_STEP(DO_OPEN, HURRY, "clock");
    GUEST_STEP(DO_OPEN, 0, "clock");
    GUEST_STEP(DO_OPEN, 0, "clock");
    seed_finish("too-many-sessions", "closed: rate_limited|authority retries_sent");

    STEP(DO_START, AUTHORITY, 0, HOST_SMALL_LIMITS, "");
    STEP(DO_LINK, AUTHORITY, OTHER_GUEST, LINK_ONE_WAY, "");
    STEP(DO_OPEN, OTHER_GUEST, AUTHORITY, 0, "enroll");
    seed_number(DO_SUSPEND, 0, 0, 0, 20);
    seed_finish("handshake-timeout", "authority handshakes_failed");
}

static void stream_seeds(void)
{
    GUEST_STEP(DO_OPEN, 0, "enroll");
    open_another(GUEST, "ping", STREAM_HEADER_RPC);
    open_another(GUEST, "enroll", 0);
    GUEST_STEP(DO_SEND, SEND_BYTES, "\0\0\0\x09half");
    GUEST_STEP(DO_CONTROL, CONTROL_FINISH, "");
    GUEST_STEP(DO_OPEN_RAW, 0, "\0");
    GUEST_STEP(DO_CONTROL, CONTROL_RESET, "");
    open_another(GUEST, "enroll", 0);
    open_another(GUEST, "enroll", 0);
    GUEST_STEP(DO_OPEN_RAW, 0, "\0\0\0\1?");
    seed_finish("streams", "closed: no_service|closed: malformed|closed: busy|closed: malformed");

    MEMBER_STEP(DO_CALL, 0, "ping an answer that is too long");
    MEMBER_STEP(DO_CALL, 0, "restricted");
    MEMBER_STEP(DO_CALL, CALL_CANCELED, "ping");
    open_another(MEMBER, "ping", STREAM_HEADER_RPC);
    MEMBER_STEP(DO_CONTROL, CONTROL_RESET, "");
    STEP(DO_ANSWER, AUTHORITY, AUTHORITY, 0, "ping ?");
    MEMBER_STEP(DO_CALL, 0, "ping");
    MEMBER_STEP(DO_OPEN_RAW, 0, "\xff\xff\xff\xff");
    MEMBER_STEP(DO_LINK, LINK_NO_ROUTE, "");
    MEMBER_STEP(DO_CALL, 0, "ping");
    seed_number(DO_SUSPEND, 0, 0, 0, 20);
    seed_finish("calls", "call: too_large|call: not_authority|call: canceled|call: "
                         "malformed|closed: malformed|call: timeout");

    MEMBER_STEP(DO_OPEN, ON_BULK | OPEN_EAGER, "echo");
    MEMBER_STEP(DO_LINK, LINK_NO_OFFLOAD, "");
    MEMBER_STEP(DO_CONTROL, CONTROL_TOGGLE_PAUSE, "");
    seed_number(DO_SEND, MEMBER, AUTHORITY, SEND_MANY_FRAMES, 40);
    MEMBER_STEP(DO_LINK, LINK_FULL_SOCKET, "");
    MEMBER_STEP(DO_CONTROL, CONTROL_TOGGLE_PAUSE, "");
    MEMBER_STEP(DO_MOVE, 0, "");
    MEMBER_STEP(DO_SEND, SEND_FRAME, "moved");
    seed_wait(2000);
    MEMBER_STEP(DO_CONTROL, CONTROL_CLOSE, "");
    MEMBER_STEP(DO_START, 0, "");
    seed_finish("migration", "(4000 bytes)|frame moved");
}

/* The layouts are those of RFC 9000, sections 17 and 19. */
static void packet_seeds(void)
{
    uint8_t question[CARRIED_QUESTION_BYTES];
    carried_write_question(NULL, (const uint8_t *)"question", question);
    seed_step(DO_UDP, GUEST, AUTHORITY, UDP_PADDED, blob_of(question, 32));
    GUEST_STEP(DO_UDP, 0, "\x40 an unknown connection, which is reset");
    GUEST_STEP(DO_UDP, 0, "\xc0");
    GUEST_STEP(DO_UDP, UDP_PADDED, "\xc0\0\0\0\1\10receiver\6sender\0\x45\0");
    GUEST_STEP(DO_UDP, UDP_PADDED, "\xc0\0\0\0\1\10receiver\6sender\5token\x45\0");
    seed_finish("datagrams", "authority resets_sent|authority handshakes_failed");

    uint8_t segment[SEGMENT_HEADER_BYTES + 16];
    MEMBER_STEP(DO_OPEN, ON_BULK, "echo");
    for (size_t i = 0; i < 2; i++) {
        const size_t len = segment_put(BYTES("\x40 a packet in two segments"), 1, i, sizeof segment,
                                       segment);
        seed_step(DO_UDP, MEMBER, AUTHORITY, ON_BULK | UDP_WITH_CONNECTION_ID,
                  blob_of(segment, len));
    }
    MEMBER_STEP(DO_SEND, SEND_FRAME, "unharmed");
    seed_finish("segments", "frame unharmed");

    GUEST_STEP(DO_OPEN, 0, "enroll");
    GUEST_STEP(DO_DATAGRAM, 0, "\x01 relayed");
    GUEST_STEP(DO_DATAGRAM, 0, "\x21 fragment");
    GUEST_STEP(DO_DATAGRAM, 0, "\x02 probe");
    GUEST_STEP(DO_QUIC_FRAMES, 0,
               "\x1a"
               "12345678");                       /* PATH_CHALLENGE */
    GUEST_STEP(DO_QUIC_FRAMES, 0, "\x0a\2\3one"); /* STREAM, unidirectional */
    GUEST_STEP(DO_OPEN, 0, "enroll");
    GUEST_STEP(DO_QUIC_FRAMES, 0, "\x1d\4\13malformed 0"); /* CONNECTION_CLOSE */
    seed_finish("frames", "closed: closed|authority dropped_limit");

    GUEST_STEP(DO_OPEN, 0, "enroll");
    GUEST_STEP(DO_QUIC_FRAMES, 0, "\x06\0\5\x18\0\0\1\0"); /* CRYPTO, with a KeyUpdate */
    seed_finish("late_tls_message", "closed: crypto");

    GUEST_STEP(DO_TAMPER, HURRY,
               "\0\x06\0\x08\1\0\0\4\3\3\0\0"); /* a CRYPTO frame with half a ClientHello */
    GUEST_STEP(DO_OPEN, 0, "enroll");
    GUEST_STEP(DO_OPEN, HURRY, "enroll");
    GUEST_STEP(DO_OFFER_PROTOCOL, 0, "");
    GUEST_STEP(DO_OPEN, HURRY, "echo");
    GUEST_STEP(DO_OFFER_PROTOCOL, 0, "rap/1");
    seed_finish("client-hello", "closed: unsupported|closed: certificate_required");
}

static void chain_seeds(void)
{
    const struct host *member = &world.hosts[MEMBER];
    struct test_ca foreign;
    test_ca_init(&foreign, 0xff, 0xaa);
    dial_with(AS_LEAF, member->chain[0]);
    STEP(DO_DISTRUST, AUTHORITY, MEMBER, SUSPEND_KEY, "");
    dial_with(WITHOUT_ROOT, BYTES(""));
    STEP(DO_DISTRUST, AUTHORITY, MEMBER, BAN_KEY, "");
    dial_with(AS_ROOT, member->chain[2]);
    seed_finish("chain-revoked", "answer accepted|call: membership_disabled|call: revoked");

    dial_with(AS_ISSUER, world.hosts[AUTHORITY].chain[1]);
    seed_finish("chain-of-other-issuer", "call: bad_cert");

    dial_with(AS_ISSUER, buf_blob(&foreign.issuer_der));
    dial_with(AS_ROOT, buf_blob(&foreign.root_der));
    dial_with(AS_ISSUER, BYTES("\x30\x03\x02\x01\x01"));
    dial_with(AS_ISSUER, member->chain[2]);
    dial_with(AS_ROOT, member->chain[1]);
    dial_with(AFTER_ROOT, BYTES("?"));
    seed_finish("chain-invalid", "wrong_cluster|wrong_cluster|bad_cert|bad_cert|bad_cert|bad_cert");
    test_ca_fini(&foreign);
}

static void leaf_seeds(const struct test_ca *ca)
{
    const struct host *member = &world.hosts[MEMBER];
    AUTO_BUF(forged, CERT_DER_MAX);
    buf_add(&forged, member->chain[0].data, member->chain[0].len);
    forged.data[forged.len - 1] ^= 1;
    dial_with(AS_LEAF, buf_blob(&forged));
    struct pki_cert spec = test_leaf_spec(ca, MEMBER + 1, member->key);
    spec.not_after_ms = TEST_NOW_MS - 1000;
    dial_with_leaf(ca, spec);
    spec.not_before_ms = TEST_NOW_MS + PKI_LEAF_LIFE_MS / 2;
    spec.not_after_ms = TEST_NOW_MS + PKI_LEAF_LIFE_MS;
    dial_with_leaf(ca, spec);
    seed_finish("leaf-invalid",
                "call: bad_signature|call: certificate_expired|call: certificate_expired");

    spec = test_leaf_spec(ca, MEMBER + 1, member->key);
    spec.not_after_ms = TEST_NOW_MS + 6000;
    dial_with_leaf(ca, spec);
    seed_wait(2000);
    spec = test_leaf_spec(ca, MEMBER + 1, member->key);
    spec.node_id = world.hosts[AUTHORITY].id;
    dial_with_leaf(ca, spec);
    seed_finish("leaf-expires",
                "answer accepted|lost a session: certificate_expired|refused: wrong_node");
}

static void trust_seeds(void)
{
    const struct host *member = &world.hosts[MEMBER];
    struct pki_cert root;
    AUTO_BUF(forged, CERT_DER_MAX);
    CHECK(pki_cert_parse(member->chain[2], &root, NULL) == 0);
    pki_key_public(member->key, root.public_key);
    CHECK(pki_cert_issue(&root, member->key, BYTES(""), &forged, NULL) == 0);
    dial_with(AS_ROOT, buf_blob(&forged));
    seed_step(DO_SHOW_CHAIN, AUTHORITY, GUEST, AS_ROOT, buf_blob(&forged));
    GUEST_STEP(DO_OPEN, 0, "enroll");
    seed_finish("root-untrusted", "call: bad_cert|closed: bad_cert");

    seed_step(DO_SHOW_CHAIN, AUTHORITY, GUEST, WITHOUT_ROOT, BYTES(""));
    GUEST_STEP(DO_OPEN, 0, "enroll");
    MEMBER_STEP(DO_DISTRUST, RETIRE_ISSUER, "");
    MEMBER_STEP(DO_CALL, 0, "ping");
    seed_finish("authority-untrusted", "closed: bad_cert|call: revoked");

    STEP(DO_START, AUTHORITY, 0, HOST_WANTS_PROOFS, "");
    MEMBER_STEP(DO_CALL, 0, "ping proven");
    MEMBER_STEP(DO_ANSWER, 0, "leaf \0\0forged");
    MEMBER_STEP(DO_OPEN, ON_BULK, "echo");
    seed_finish("proofs", "answer proven|closed: not_witnessed");
}

static void carrier_seeds(void)
{
    GUEST_STEP(DO_CARRIER, CARRIER_ALWAYS, "");
    GUEST_STEP(DO_OPEN, 0, "clock");
    GUEST_STEP(DO_RECORD, 0, "\0\x0c\x40two packets\x40in a burst");
    GUEST_STEP(DO_RECORD, 0, "\0\0another greeting");
    GUEST_STEP(DO_CARRIER, CARRIER_AGAIN, "");
    seed_wait(600);
    ask_time();
    GUEST_STEP(DO_CARRIER, CARRIER_OFF, "");
    seed_finish("carried-guest", "carried=1|carried=0|carried=1|frame");

    STEP(DO_CARRIER, MEMBER, MEMBER, CARRIER_UNGREETED, "");
    STEP(DO_RECORD, MEMBER, MEMBER, 0, "\0\0unknown node id!");
    STEP(DO_RECORD, MEMBER, MEMBER, 0, "\0\1\xc0");
    MEMBER_STEP(DO_CALL, 0, "ping");
    seed_wait(5500);
    seed_finish("forged-greeting", "carried=1|call: |carried=0");

    MEMBER_STEP(DO_CARRIER, CARRIER_IF_NEEDED, "");
    MEMBER_STEP(DO_LINK, LINK_CUT, "");
    MEMBER_STEP(DO_OPEN, 0, "echo");
    MEMBER_STEP(DO_SEND, SEND_FRAME, "carried");
    seed_wait(1000);
    MEMBER_STEP(DO_CARRIER, CARRIER_CLOSES, "");
    seed_wait(1000);
    MEMBER_STEP(DO_LINK, LINK_GOOD, "");
    seed_wait(2500);
    seed_finish("udp-blocked", "carried=1|frame carried|carried=0|carried=1|carried=0");

    MEMBER_STEP(DO_CARRIER, CARRIER_IF_NEEDED, "");
    MEMBER_STEP(DO_OPEN, 0, "echo");
    MEMBER_STEP(DO_LINK, LINK_LOSSY, "");
    for (int i = 0; i < 4; i++) {
        seed_number(DO_SEND, MEMBER, AUTHORITY, SEND_MANY_FRAMES, 5);
        seed_wait(1000);
    }
    seed_wait(4000);
    seed_finish("udp-throttled", "carried=1 reason=1");
}

void fuzz_generate_seeds(void)
{
    const struct test_ca *ca = enroll_set_up();
    chain_seeds();
    leaf_seeds(ca);
    trust_seeds();
    request_seeds();
    refusal_seeds();
    limit_seeds();
    stream_seeds();
    packet_seeds();
    carrier_seeds();
}
