#include "fuzz/fuzz.h"
#include "fuzz/member_calls/scene.h"
#include "fuzz/support/script.h"

#include "lib/pki_fixture.h"
#include "wire/messages/access_msg.h"
#include "wire/messages/copy_msg.h"
#include "wire/messages/health_msg.h"
#include "wire/messages/load_msg.h"
#include "wire/messages/mesh_msg.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/release_msg.h"
#include "wire/messages/vpn_msg.h"
#include "wire/messages/wireguard_msg.h"
#include "wire/messages/witness_msg.h"
#include "wire/messages/workload_msg.h"

/* An encoded message, and a list of them. Both are valid until the seed is finished. */
#define MESSAGE(type, ...) encode(&type##_desc, &(struct type){__VA_ARGS__})
#define LIST(...) encode_list((const struct blob[]){__VA_ARGS__, {0}})

static const struct scene *scene;
static struct buf script, pieces[128];
static size_t piece_count;

static struct buf *new_piece(void)
{
    CHECK(piece_count < ARRAY_SIZE(pieces));
    buf_init(&pieces[piece_count], RPC_FRAME_MAX);
    return &pieces[piece_count++];
}

static struct blob encode(const struct msg_desc *desc, const void *message)
{
    struct buf *out = new_piece();
    msg_encode(desc, message, out);
    return buf_blob(out);
}

static struct mp_list encode_list(const struct blob *items)
{
    struct buf *out = new_piece();
    struct mp_writer w;
    uint32_t count = 0;
    mp_writer_init(&w, out);
    for (; items[count].len > 0; count++) {
        mp_put_bin(&w, items[count]);
    }
    return (struct mp_list){buf_blob(out), count};
}

static void add(enum action action, uint8_t argument, struct blob payload)
{
    script_add(&script, (uint8_t)action, argument, payload);
}

static void act(enum action action, uint8_t argument)
{
    add(action, argument, blob_of(NULL, 0));
}

static void finish(const char *name, const char *expected)
{
    char *quoted = cluster_double_quotes(expected);
    fuzz_seed(name, buf_blob(&script), quoted);
    free(quoted);
    buf_clear(&script);
    while (piece_count > 0) {
        buf_fini(&pieces[--piece_count]);
    }
}

static struct uuid node_id(enum caller caller)
{
    return scene->callers[caller].identity.node_id;
}

static struct blob device_key(void)
{
    return blob_of(scene->device.public_key, PKI_KEY_BYTES);
}

/* --- heartbeats --- */

#define BEAT(...) add_heartbeat(&(struct heartbeat){__VA_ARGS__})

static void add_heartbeat(struct heartbeat *hb)
{
    hb->health = blob_str("healthy");
    hb->agent_version = blob_str(hb->personal_accounts.len > 0 ? "0.5.0" : "0.4.0");
    hb->sent_at_ms = scene->now_ms;
    add(HEARTBEAT, SERVER, encode(&heartbeat_desc, hb));
}

static void seed_health(void)
{
    BEAT(.facts = blob_str("{\"os\":\"linux\",\"cpus\":4}"),
         .address = blob_str("server.example:7440"));
    act(WAIT, 1);
    act(ADMIN_VIEW, VIEW_HEARTBEATS);
    act(WAIT, 60);
    act(ADMIN_VIEW, VIEW_NODE);
    finish("healthy-then-stale", "heartbeat ok|'healthy'|'stale'");

    for (uint8_t i = 0; i < 6; i++) {
        BEAT(.process = test_uuid((uint8_t)(1 + i % 2)));
    }
    finish("cloned-host", "twin=0|twin=1");

    BEAT(.epoch = 1, .config_version = 100000, .audit_seq = 2, .audit_head = device_key());
    BEAT(.node_id = node_id(STANDBY));
    finish("false-claims", "lost=1|heartbeat wrong_node");

    BEAT(.load = MESSAGE(load_report, .cpus = 4, .cpu_permille = 500, .memory_bytes = 1 << 30,
                         .memory_used_bytes = 1 << 20, .connections = 3, .interval_ms = 15000,
                         .received_bytes_per_second = 10, .sent_bytes_per_second = 20));
    act(ADMIN_VIEW, VIEW_NODE);
    act(ADMIN_VIEW, VIEW_SUMMARY);
    finish("load", "'cpu_percent':50|'busiest_node':'server'");

    BEAT(.disk = 2, .disk_left_mib = 5, .door = blob_str("api: address in use"),
         .page_ends_ms = scene->now_ms + 1000, .failing_channels = blob_str("mail"),
         .delivery_error = blob_str("refused"), .recording_storage_percent = 99,
         .recording_top_login = blob_str("ana"), .recordings_held = 1,
         .shares = LIST(MESSAGE(share_sample, .limit = SHARED_VNC, .kind = SHARE_USER,
                                .name = blob_str("ana"), .held = 11, .share = 14)),
         .recording_shares = LIST(
             MESSAGE(recording_share, .name = blob_str("ana"), .held = 3 << 20, .size = 4 << 20)),
         .keyless_ssh = blob_str("broken"));
    act(WAIT, 20);
    act(WAIT, 20);
    act(ADMIN_VIEW, VIEW_ALERTS);
    finish("alerts", "alerts ok|disk");
}

#define ACME_BEAT(...) \
    BEAT(.facts = blob_str("{\"acme\":\"on\"}"), \
         .acme = MESSAGE(acme_step, .name = blob_str("rap.example.com"), __VA_ARGS__))

static void seed_acme(void)
{
    /* The leader ignores the node in a step, and uses the caller. */
    act(ADMIN_CHANGE, TURN_ON_ACME);
    ACME_BEAT(.node_id = node_id(STANDBY), .attempt = test_uuid(1), .thumbprint = blob_str("key"));
    ACME_BEAT(.attempt = test_uuid(1), .error = blob_str("no record"), .retry_after_ms = 1000);
    act(WAIT, 20);
    act(ADMIN_VIEW, VIEW_CERTIFICATES);
    ACME_BEAT(.attempt = test_uuid(2), .thumbprint = blob_str("key"));
    ACME_BEAT(.attempt = test_uuid(2), .valid_from_ms = scene->now_ms,
              .expires_at_ms = scene->now_ms + 86400000);
    act(ADMIN_VIEW, VIEW_CERTIFICATES);
    act(ADMIN_VIEW, VIEW_ALERTS);
    finish("acme", "change ok|'failed'|no record|'valid'");
}

#define ANA_UID 70000
#define ACCOUNT_STATUS(...) \
    MESSAGE(account_status, .limits = MESSAGE(account_limits, .uids = blob_str("70000-99999")), __VA_ARGS__)
#define ACCOUNT_BEAT(...) BEAT(.personal_accounts = blob_str("on"), .account_status = ACCOUNT_STATUS(__VA_ARGS__))

static void seed_personal_accounts(void)
{
    const struct blob stranger = MESSAGE(host_account, .uid = UINT64_MAX, .refusal = UINT64_MAX);
    ACCOUNT_BEAT(.accounts = LIST(stranger, MESSAGE(host_account, .uid = ANA_UID, .open = true)));
    ACCOUNT_BEAT(.accounts = LIST(MESSAGE(host_account, .uid = ANA_UID, .open = true,
                                          .groups = blob_str("adm,audit"))));
    ACCOUNT_BEAT(.accounts = LIST(MESSAGE(host_account, .uid = ANA_UID, .open = true,
                                          .sudo_until_ms = INT64_MIN)));
    ACCOUNT_BEAT(.epoch = 1);
    act(ADMIN_VIEW, VIEW_AUDIT);
    finish("accounts-changed", "'change':'unlocked'|adm,audit|'change':'sudo'|'change':'locked'");

    BEAT(.personal_accounts = blob_str("on"),
         .facts = blob_str("{\"personal_accounts\":\"on\",\"personal_sudo\":\"off\","
                           "\"personal_groups\":\"adm\",\"personal_uids\":\"70000-99999\"}"),
         .account_status = ACCOUNT_STATUS(.accounts = LIST(
                                              MESSAGE(host_account, .uid = ANA_UID,
                                                      .refusal = ACCOUNT_REFUSAL_UID_TAKEN))));
    act(WAIT, 20);
    act(ADMIN_VIEW, VIEW_NODE);
    act(ADMIN_VIEW, VIEW_EXPLANATION);
    act(WAIT, 20);
    act(ADMIN_VIEW, VIEW_ALERTS);
    finish("accounts-refused", "sudo off, UIDs 70000-99999|'uid_taken'|ana_rap is refused");

    ACCOUNT_BEAT(.accounts = LIST(blob_str("text")), .error = blob_str("usermod failed"));
    act(WAIT, 20);
    act(WAIT, 20);
    act(ADMIN_VIEW, VIEW_ALERTS);
    finish("accounts-malformed", "rap-accounts reports an error");
}

static struct blob link_to(struct uuid peer)
{
    return MESSAGE(link_sample, .peer_id = peer, .state = blob_str("up"), .rtt_us = 900,
                   .jitter_us = 20, .loss_permille = 1, .cost_us = 1000, .relay = true);
}

static struct blob route_to(struct uuid peer)
{
    return MESSAGE(route_sample, .destination_id = peer, .state = blob_str("usable"),
                   .next_hop_id = peer, .metric_us = 1000, .hops = 1);
}

static void seed_mesh(void)
{
    const struct uuid standby = node_id(STANDBY), authority = scene->cluster->member->node_id;
    for (int i = 0; i < 2; i++) {
        BEAT(.links = LIST(link_to(standby), link_to(authority)),
             .routes = LIST(route_to(standby), route_to(authority)));
    }
    act(WAIT, 20);
    act(ADMIN_VIEW, VIEW_LINKS);
    act(ADMIN_VIEW, VIEW_ROUTES);
    finish("mesh", "'up'|'usable'");
}

static struct blob service(const char *name, enum service_state state, const char *detail)
{
    return MESSAGE(service_sample, .name = blob_str(name), .state = state,
                   .detail = blob_str(detail));
}

static void seed_services(void)
{
    BEAT(.services = LIST(service("rdp-worker", SERVICE_RUNNING, ""),
                          service("vnc-worker", SERVICE_DEGRADED, "no sandbox"),
                          service("config-storage", SERVICE_STARTING, "")),
         .ingress = blob_str("open"), .ingress_url = blob_str("https://rap.example"));
    act(ADMIN_VIEW, VIEW_ROLES);
    act(ADMIN_VIEW, VIEW_SERVICES);
    finish("services", "no sandbox");

    BEAT(.release = MESSAGE(release_report, .number = 3, .state = RELEASE_WAITING,
                            .rollout_id = test_uuid(1), .detail = blob_str("no space"),
                            .programs = blob_str("outdated")));
    act(ADMIN_VIEW, VIEW_SERVICES);
    finish("release", "no space");

    BEAT(.checks = LIST(MESSAGE(check_sample, .resource_id = test_uuid(1)),
                        MESSAGE(check_sample, .resource_id = scene->resource_id, .failing = true,
                                .detail = blob_str("connection refused"))));
    act(ADMIN_VIEW, VIEW_RESOURCES);
    finish("health-check", "connection refused");

    for (uint64_t state = WORKLOAD_STARTING; state <= WORKLOAD_DEGRADED; state++) {
        BEAT(.workloads = LIST(MESSAGE(workload_sample, .workload_id = scene->workload_id,
                                       .state = state, .since_ms = scene->now_ms,
                                       .restarts = state % 2, .next_ms = scene->now_ms,
                                       .exited_ms = scene->now_ms, .exit_reason = 1, .exit_code = 1,
                                       .pid = 100, .release = blob_str("job@1"))));
        act(ADMIN_VIEW, VIEW_ROLES);
        act(ADMIN_VIEW, VIEW_WORKLOAD);
        char *name = xasprintf("workload-%s", workload_state_word(state));
        finish(name, "workloads/job ok|job@1");
        free(name);
    }
}

/* --- streams --- */

static void subscribe(uint8_t stream)
{
    act(OPEN_CONFIG, stream);
    add(SEND_FRAME, stream,
        MESSAGE(config_subscribe, .epoch = 1, .config_version = 1, .audit_seq = 2, .set_seq = 1,
                .set_epoch = 1));
}

static void seed_config(void)
{
    subscribe(SERVER);
    subscribe(SERVER + CALLER_COUNT);
    act(ADMIN_CHANGE, DISABLE_SERVER);
    act(CLOSE_STREAM, SERVER);
    act(ADMIN_CHANGE, REVOKE_SERVER);
    BEAT(.epoch = 1);
    finish("config-until-revoked", "config ok|config ok|config ok|change ok|heartbeat denied");

    subscribe(STANDBY);
    act(TOGGLE_READING, STANDBY);
    act(ADMIN_CHANGE, CHANGE_MESH);
    act(TOGGLE_READING, STANDBY);
    act(WAIT, 1);
    act(WAIT, WAIT_HOURS + 24);
    finish("config-slow-reader", "config ok|change ok|config ok");

    act(OPEN_CONFIG, SERVER);
    add(SEND_FRAME, SERVER, MESSAGE(config_subscribe, .epoch = 2, .recovery = device_key()));
    add(SEND_FRAME, SERVER, blob_str("text"));
    finish("config-later-epoch", "config malformed");

    act(OPEN_COPIES, SERVER);
    add(SEND_FRAME, SERVER,
        MESSAGE(copies_held, .epoch = 1, .config_version = 1, .all_at_ms = scene->now_ms));
    act(WAIT, 1);
    act(ADMIN_CHANGE, END_STORAGE_ROLE);
    act(WAIT, 1);
    finish("copies", "copies ok|change ok|copies denied");
}

/* --- subnet routers --- */

#define VPN_CALL(caller, ...) add(VPN, caller, MESSAGE(vpn_ask, .vpn_id = scene->subnet_id, __VA_ARGS__))

static void seed_vpn(void)
{
    VPN_CALL(STANDBY, .verb = VPN_WANT, .token = 1);
    act(WAIT, 5);
    VPN_CALL(STANDBY, .verb = VPN_WANT, .token = 1);
    act(WAIT, 5);
    VPN_CALL(STANDBY, .verb = VPN_ASK, .token = 2, .running = true,
             .ipv6_detail = blob_str("no route"));
    act(ADMIN_VIEW, VIEW_SUBNETS);
    VPN_CALL(STANDBY, .verb = VPN_DROP, .token = 2);
    act(ADMIN_CHANGE, DELETE_SUBNET);
    VPN_CALL(STANDBY, .verb = VPN_ASK, .token = 2);
    finish("router-failover", "owner=1 yes=1|IPv4 only: no route|yes=0|vpn not_found");

    VPN_CALL(SERVER, .verb = VPN_ASK, .token = 1, .detail = blob_str("no TUN device"));
    finish("router-blocked", "yes=0");
}

/* --- users --- */

#define ACCESS_CALL_OF(action, caller, ...) add(action, caller, MESSAGE(access_request, __VA_ARGS__))

static struct blob ask_for(const char *resource)
{
    return MESSAGE(access_ask, .cluster_id = scene->cluster->member->cluster_id,
                   .entry_node_id = node_id(SERVER), .session_id = test_uuid((uint8_t)resource[0]),
                   .resource = blob_str(resource), .asked_at_ms = scene->now_ms,
                   .ssh_key = device_key());
}

static struct blob api_call(const char *http, const char *target, const char *body, int64_t time_ms)
{
    static const uint8_t blank[PKI_SIG_BYTES];
    return MESSAGE(person_call, .device_key = device_key(),
                   .signature = blob_of(blank, sizeof blank), .request_id = test_uuid(1),
                   .time_ms = time_ms, .http = blob_str(http), .target = blob_str(target),
                   .body = blob_str(body));
}

static void seed_users(void)
{
    const struct test_device *invited = &scene->invited_device;
    ACCESS_CALL_OF(ACCESS, SERVER, .verb = ACCESS_LOGIN,
                   .signature = blob_of(invited->bind_signature, PKI_SIG_BYTES),
                   .device_key = blob_of(invited->public_key, PKI_KEY_BYTES),
                   .code_hash = blob_of(invited->code_hash, PKI_HASH_BYTES),
                   .device_name = blob_str("laptop"), .life_ms = 3600000);
    finish("login", "access ok|'ben'");

    ACCESS_CALL_OF(SIGNED_ACCESS, SERVER, .verb = ACCESS_WHOAMI, .ask = ask_for("-"));
    ACCESS_CALL_OF(ACCESS, SERVER, .verb = ACCESS_OPEN);
    finish("whoami", "access ok|'shell'|access unsupported");

    ACCESS_CALL_OF(SIGNED_ACCESS, SERVER, .verb = ACCESS_LEASE, .ask = ask_for("shell"),
                   .client_address = blob_str("192.0.2.9"));
    ACCESS_CALL_OF(SIGNED_ACCESS, SERVER, .verb = ACCESS_LEASE, .ask = ask_for("office"));
    act(WAIT, 1);
    finish("lease", "access ok|access no_grant");
}

static struct blob logout_call(void)
{
    char id[UUID_TEXT_MAX];
    struct buf *target = new_piece();
    uuid_format(&scene->device_id, id);
    buf_addf(target, "/v1/devices/%s/revoke", id);
    return api_call("POST", buf_cstr(target), "", scene->now_ms);
}

static void seed_relayed_requests(void)
{
    const int64_t now_ms = scene->now_ms;
    ACCESS_CALL_OF(SIGNED_ACCESS, SERVER, .verb = ACCESS_CALL,
                   .call = api_call("GET", "/v1/access-explanation?resource=shell", "", now_ms));
    ACCESS_CALL_OF(SIGNED_ACCESS, SERVER, .verb = ACCESS_CALL,
                   .call = api_call("POST", "/v1/teams", "{\"name\":\"dev\"}", now_ms));
    finish("relayed-request", "access ok|does not relay");

    ACCESS_CALL_OF(SIGNED_ACCESS, SERVER, .verb = ACCESS_LOGOUT,
                   .ask = api_call("GET", "/v1/factors", "", now_ms));
    ACCESS_CALL_OF(SIGNED_ACCESS, SERVER, .verb = ACCESS_LOGOUT, .ask = logout_call());
    finish("logout", "cannot log out|access ok");
}

#define REPORT(...) add_report(&(struct session_report){__VA_ARGS__})

static void add_report(struct session_report *r)
{
    r->session_id = scene->session_id;
    r->egress_node_id = node_id(SERVER);
    r->entry_node_id = node_id(STANDBY);
    r->lease_id = scene->lease_id;
    r->resource_id = scene->resource_id;
    r->resource_name = blob_str("shell");
    r->login = blob_str("ana");
    r->device_key = device_key();
    r->opened_at_ms = scene->now_ms;
    ACCESS_CALL_OF(ACCESS, SERVER, .verb = ACCESS_REPORT,
                   .report = encode(&session_report_desc, r));
}

static void seed_reports(void)
{
    REPORT(.event = SESSION_OPENED, .peer_address = blob_str("192.0.2.3"));
    REPORT(.event = SESSION_SSH_ALLOWED, .account = blob_str("ana"));
    REPORT(.event = SESSION_CLOSED, .closed_at_ms = scene->now_ms, .bytes_in = 4711, .bytes_out = 1,
           .streams = 1, .reason = blob_str("closed"));
    act(ADMIN_VIEW, VIEW_SESSIONS);
    finish("session", "access ok|access ok|access ok|sessions ok|4711");

    const struct blob command = MESSAGE(ssh_command, .type = 1, .at_ms = scene->now_ms,
                                        .channel = 1, .text = blob_str("uptime"));
    REPORT(.event = SESSION_OPENED);
    REPORT(.event = SESSION_RECORDING, .ssh_commands = LIST(command).raw, .ssh_batch = 1,
           .ssh_account = blob_str("ana"));
    finish("ssh-commands", "access ok|access ok");

    const struct blob handshake = MESSAGE(wireguard_handshake, .device_id = scene->device_id,
                                          .at_ms = scene->now_ms,
                                          .endpoint = blob_str("192.0.2.9:51820"));
    const struct blob gateway = MESSAGE(
        wireguard_report, .endpoint = blob_str("gateway.example:51820"), .public_key = device_key(),
        .device_network = blob_str("100.96.0.0/16"), .service_network = blob_str("100.97.0.0/16"),
        .handshakes = LIST(handshake), .supports_groups = true,
        .proposals = LIST(
            MESSAGE(wireguard_proposal, .resource_id = scene->resource_id, .host = 7)));
    ACCESS_CALL_OF(ACCESS, SERVER, .verb = ACCESS_WIREGUARD, .report = gateway);
    finish("wireguard-gateway", "access ok");
}

/* --- trust --- */

static void seed_trust(void)
{
    struct pki_key *key = cluster_fixed_key("server");
    struct buf *csr = new_piece();
    CHECK(pki_csr_build(key, csr) == 0);
    pki_key_free(key);
    add(RENEW, SERVER, MESSAGE(renew_request, .request_id = test_uuid(1), .csr = buf_blob(csr)));
    add(RENEW, STANDBY,
        MESSAGE(renew_request, .request_id = test_uuid(2), .csr = buf_blob(csr),
                .node_id = node_id(SERVER)));
    finish("renew", "renew ok|renew wrong_node");

    add(FORGERY, SERVER,
        MESSAGE(forgery_report, .request_id = test_uuid(1), .kind = blob_str("certificate"),
                .error = blob_str("bad_signature"), .detail = blob_str("unknown issuer"),
                .offender_id = node_id(STANDBY), .evidence = device_key(),
                .seen_at_ms = scene->now_ms));
    act(ADMIN_VIEW, VIEW_AUDIT);
    finish("forgery", "report ok|unknown issuer");

    add(HEARTBEAT, IMPOSTOR, MESSAGE(heartbeat, .health = blob_str("degraded")));
    ACCESS_CALL_OF(ACCESS, IMPOSTOR, .verb = ACCESS_WHOAMI);
    VPN_CALL(IMPOSTOR, .verb = VPN_WANT, .token = 1);
    act(OPEN_CONFIG, IMPOSTOR);
    act(OPEN_COPIES, IMPOSTOR);
    finish("impostor", "heartbeat denied|lease denied|vpn denied|config denied|copies denied");
}

static void ask_for_signature(const struct witness_statement *statement)
{
    add(WITNESS, STANDBY,
        MESSAGE(witness_request, .statement = encode(&witness_statement_desc, statement)));
}

static void seed_witness(void)
{
    struct witness_statement statement;
    struct buf *own = new_piece();
    scene_write_statement(own);
    CHECK(msg_decode(&witness_statement_desc, MSG_STRICT, buf_blob(own), &statement) == 0);
    ask_for_signature(&statement);
    add(WITNESS, STANDBY, MESSAGE(witness_request, .set = blob_str("undecided")));
    statement.index = scene->log_index + 2;
    ask_for_signature(&statement);
    act(ADMIN_CHANGE, CHANGE_MESH);
    statement.index = INT64_MAX;
    ask_for_signature(&statement);
    act(WAIT, 3);
    ask_for_signature(&statement);
    finish("witness", "witness ok|witness conflict|witness timeout|witness closed");
}

static void seed_forwarded(void)
{
    const struct blob call = logout_call();
    struct mp_writer query = {new_piece()};
    mp_put_map(&query, 1);
    mp_put_str(&query, "limit");
    mp_put_u64(&query, 2);
    add(FORWARDED, STANDBY,
        MESSAGE(op_request, .method = blob_str("read.index"), .args = buf_blob(query.out)));
    add(FORWARDED, STANDBY,
        MESSAGE(op_request, .method = blob_str("device.revoke"), .request_id = test_uuid(1),
                .person = call));
    add(FORWARDED, STANDBY, MESSAGE(op_request, .method = blob_str("user.list"), .person = call));
    add(FORWARDED, STANDBY, MESSAGE(op_request, .method = blob_str("read.index"), .epoch = 2));
    add(FORWARDED, IMPOSTOR, MESSAGE(op_request, .method = blob_str("read.index")));
    finish("forwarded", "op ok|op ok|op bad_signature|op fenced|op denied");
}

/* Each of these times once overflowed a subtraction. */
static void seed_extreme_times(void)
{
    act(OPEN_COPIES, SERVER);
    add(SEND_FRAME, SERVER,
        MESSAGE(copies_held, .epoch = 1, .config_version = scene->log_index,
                .all_at_ms = INT64_MIN));
    act(WAIT, 1);
    finish("extreme-time-of-copies", "copies ok");

    add(HEARTBEAT, SERVER,
        MESSAGE(heartbeat, .health = blob_str("healthy"), .agent_version = blob_str("0.4.0"),
                .sent_at_ms = INT64_MIN));
    act(WAIT, 20);
    finish("extreme-time-of-heartbeat", "heartbeat ok");

    ACCESS_CALL_OF(SIGNED_ACCESS, SERVER, .verb = ACCESS_CALL,
                   .call = api_call("GET", "/v1/factors", "", INT64_MIN));
    finish("extreme-time-of-request", "access expired|differ by 18000");
}

void fuzz_generate_seeds(void)
{
    scene = scene_get();
    buf_init(&script, RPC_FRAME_MAX);
    seed_health();
    seed_acme();
    seed_personal_accounts();
    seed_mesh();
    seed_services();
    seed_config();
    seed_vpn();
    seed_users();
    seed_relayed_requests();
    seed_reports();
    seed_trust();
    seed_witness();
    seed_forwarded();
    seed_extreme_times();
    buf_fini(&script);
}
