#include "fuzz/member_calls/scene.h"

#include "authority/authority_impl.h"
#include "base/clock.h"
#include "pki/person.h"
#include "wire/messages/access_msg.h"
#include "wire/token.h"

static struct scene scene;

/* --- the user's device --- */

static void sign_person_call(struct blob *encoded, struct buf *storage)
{
    uint8_t signature[PKI_SIG_BYTES];
    struct person_call call;
    if (msg_decode(&person_call_desc, MSG_LENIENT, *encoded, &call) != 0) {
        return;
    }
    struct person_said said = {.cluster_id = scene.cluster->member->cluster_id,
                               .request_id = call.request_id,
                               .time_ms = call.time_ms,
                               .http = call.http,
                               .target = call.target};
    pki_sha256(call.body, said.body_hash);
    person_sign(scene.device.key, &said, signature);
    call.signature = blob_of(signature, sizeof signature);
    msg_encode(&person_call_desc, &call, storage);
    *encoded = buf_blob(storage);
}

void scene_call_signed(const struct fabric_peer *from, struct blob request, mock_reply_fn *reply)
{
    uint8_t signature[PKI_SIG_BYTES];
    struct access_request rq;
    AUTO_BUF(call, RPC_FRAME_MAX);
    AUTO_BUF(body, RPC_FRAME_MAX);
    if (msg_decode(&access_request_desc, MSG_LENIENT, request, &rq) != 0) {
        return;
    }
    if (rq.verb == ACCESS_CALL || rq.verb == ACCESS_LOGOUT) {
        sign_person_call(rq.verb == ACCESS_CALL ? &rq.call : &rq.ask, &call);
    } else {
        pki_sign(scene.device.key, ACCESS_ASK_DOMAIN, rq.ask, signature);
        rq.signature = blob_of(signature, sizeof signature);
        rq.device_key = blob_of(scene.device.public_key, PKI_KEY_BYTES);
    }
    msg_encode(&access_request_desc, &rq, &body);
    mock_call(from, "lease", buf_blob(&body), reply);
}

/* --- another authority --- */

void scene_forward(const struct fabric_peer *from, struct blob request, mock_reply_fn *reply)
{
    struct op_request op;
    AUTO_BUF(call, RPC_FRAME_MAX);
    AUTO_BUF(body, RPC_FRAME_MAX);
    if (msg_decode(&op_request_desc, MSG_LENIENT, request, &op) != 0 ||
        (op.person.len == 0 && !blob_equal(op.method, blob_str("read.index")))) {
        return;
    }
    sign_person_call(&op.person, &call);
    msg_encode(&op_request_desc, &op, &body);
    mock_call(from, "op", buf_blob(&body), reply);
}

void scene_write_statement(struct buf *out)
{
    struct fsm_witness last;
    offline_start();
    CHECK(fsm_witness_last(scene.cluster->authority->fsm, &last));
    fsm_witness_statement(scene.cluster->authority->fsm, &last, out);
    offline_stop();
}

/* --- the nodes --- */

static void on_enroll_status(const struct fabric_peer *to, const char *service, int rc,
                             struct blob body)
{
    struct fabric_peer *peer = &scene.callers[to - scene.callers];
    struct enroll_status status;
    (void)service;
    CHECK(rc == 0 && msg_decode(&enroll_status_desc, MSG_STRICT, body, &status) == 0);
    const struct blob chain[] = {status.leaf, status.issuer};
    peer->authenticated = status.state == ENROLL_APPROVED &&
                          pki_chain_verify(scene.cluster->trust, chain, ARRAY_SIZE(chain),
                                           clock_wall_ms(), &peer->identity, NULL) == 0;
}

static struct join_token create_token(void)
{
    char text[TOKEN_TEXT_MAX];
    struct join_token token;
    mp_find_str(cluster_admin("POST /v1/tokens {'auto_approve':true,'name':'s*'}"), "token", text,
                sizeof text);
    CHECK(token_parse(text, strlen(text), &token, NULL) == 0);
    return token;
}

static struct mp_list all_capabilities(struct buf *storage)
{
    struct mp_writer w;
    uint32_t count = 0;
    mp_writer_init(&w, storage);
    for (; capability_names[count] != NULL; count++) {
        mp_put_str(&w, capability_names[count]);
    }
    return (struct mp_list){buf_blob(storage), count};
}

static void enroll(struct fabric_peer *peer, const char *name, const char *address)
{
    const struct join_token token = create_token();
    struct pki_key *key = cluster_fixed_key(name);
    struct mock_stream stream;
    AUTO_BUF(csr, CSR_DER_MAX);
    AUTO_BUF(capabilities, RPC_FRAME_MAX);
    AUTO_BUF(frame, RPC_FRAME_MAX);
    CHECK(addr_parse(address, &peer->address, NULL) == 0 && pki_csr_build(key, &csr) == 0);
    pki_key_free(key);
    const struct enroll_request request = {
        .token_secret = blob_of(token.secret, sizeof token.secret),
        .csr = buf_blob(&csr),
        .node_name = blob_str(name),
        .capabilities = all_capabilities(&capabilities),
        .address = blob_str(address),
        .request_id = uuid_new()};
    msg_encode(&enroll_request_desc, &request, &frame);
    mock_stream_open(&stream, peer, "enroll", on_enroll_status);
    mock_stream_send(&stream, buf_blob(&frame));
    offline_wait(1);
    CHECK(peer->authenticated);
    peer->version = FABRIC_VERSION_SUPPORTED;
}

static struct uuid id_of(struct blob doc)
{
    char text[UUID_TEXT_MAX];
    struct uuid id;
    mp_find_str(doc, "id", text, sizeof text);
    CHECK(uuid_parse(text, &id) == 0);
    return id;
}

static void add_services(void)
{
    static const char *const roles[] = {"vpn-connector", "config-storage", "web-ingress",
                                        "admin-runtime", DESKTOP_ROLE,     WIREGUARD_ROLE};
    for (size_t i = 0; i < ARRAY_SIZE(roles); i++) {
        (void)cluster_admin("POST /v1/roles {'node':'server','role':'%s'}", roles[i]);
    }
    (void)cluster_admin("POST /v1/roles {'node':'standby','role':'vpn-connector'}");
    scene.subnet_id = id_of(
        cluster_admin("POST /v1/vpn-connections {'name':'office','network':'10.20.0.0/16',"
                      "'nodes':['server','standby']}"));
    scene.workload_id = id_of(
        cluster_admin("POST /v1/workloads {'name':'job','nodes':['role:admin-runtime'],"
                      "'manifest':'{\\'run\\':[\\'/bin/true\\']}'}"));
    scene.resource_id = id_of(
        cluster_admin("POST /v1/resources {'name':'shell','protocol':'ssh','node':'server'}"));
    (void)cluster_admin("POST /v1/resources/shell/check {'every':'30s'}");
}

/* --- the user --- */

static struct uuid answered_id;

static void keep_id(const struct fabric_peer *to, const char *service, int rc, struct blob body)
{
    struct access_answer answer;
    (void)to, (void)service;
    CHECK(rc == 0 && msg_decode(&access_answer_desc, MSG_STRICT, body, &answer) == 0);
    CHECK(answer.error == 0);
    answered_id = id_of(answer.doc);
}

static struct uuid log_in(const struct test_device *d)
{
    const struct access_request request = {.verb = ACCESS_LOGIN,
                                           .signature = blob_of(d->bind_signature, PKI_SIG_BYTES),
                                           .device_key = blob_of(d->public_key, PKI_KEY_BYTES),
                                           .code_hash = blob_of(d->code_hash, PKI_HASH_BYTES)};
    AUTO_BUF(body, RPC_FRAME_MAX);
    msg_encode(&access_request_desc, &request, &body);
    mock_call(&scene.callers[STANDBY], "lease", buf_blob(&body), keep_id);
    offline_settle();
    return answered_id;
}

static struct uuid take_lease(void)
{
    const struct access_ask ask = {.cluster_id = scene.cluster->member->cluster_id,
                                   .entry_node_id = scene.callers[STANDBY].identity.node_id,
                                   .session_id = scene.session_id,
                                   .resource = blob_str("shell"),
                                   .asked_at_ms = clock_wall_ms()};
    AUTO_BUF(encoded, ACCESS_ASK_MAX);
    AUTO_BUF(body, RPC_FRAME_MAX);
    msg_encode(&access_ask_desc, &ask, &encoded);
    msg_encode(&access_request_desc,
               &(struct access_request){.verb = ACCESS_LEASE, .ask = buf_blob(&encoded)}, &body);
    scene_call_signed(&scene.callers[STANDBY], buf_blob(&body), keep_id);
    offline_settle();
    return answered_id;
}

static void add_users(void)
{
    test_device_init(&scene.device, "ana", &scene.cluster->member->cluster_id);
    test_device_init(&scene.invited_device, "ben", &scene.cluster->member->cluster_id);
    test_device_invite(&scene.device, "ana");
    test_device_invite(&scene.invited_device, "ben");
    (void)cluster_admin(
        "POST /v1/grants {'user':'ana','resource':'shell','login':'ana,+me,+sudo,+adm'}");
    scene.device_id = log_in(&scene.device);
    scene.session_id = uuid_new();
    scene.lease_id = take_lease();
}

const struct scene *scene_get(void)
{
    static uv_loop_t loop;
    struct authority_state state;
    if (scene.cluster != NULL) {
        return &scene;
    }
    scene.cluster = offline_create(&loop);
    offline_start();
    enroll(&scene.callers[SERVER], "server", "192.0.2.2:7440");
    enroll(&scene.callers[STANDBY], "standby", "192.0.2.3:7440");
    scene.callers[IMPOSTOR] = scene.callers[SERVER];
    scene.callers[IMPOSTOR].identity.fingerprint[0] ^= 1;
    scene.callers[IMPOSTOR].identity.public_key[0] ^= 1;
    add_services();
    add_users();
    scene.now_ms = clock_wall_ms();
    authority_state(scene.cluster->authority, &state);
    scene.log_index = state.index;
    offline_save();
    offline_stop();
    return &scene;
}
