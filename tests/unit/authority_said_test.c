/* What a person signed is what is done. Each method of the API is asked for here as people do, in JSON; the leader's own function makes the
 * command of it; and that request is held against every command that there is, with its own and with altered fields. */
#include "admin/server/api.h"
#include "authority/state/command.h"
#include "authority/api/ops_impl.h"
#include "authority/state/fsm_person.h"
#include "authority/api/calls.h"
#include "base/file.h"
#include "fabric/relay/overlay.h"
#include "lib/fsm_people.h"
#include "lib/msg_catalog.h"
#include "lib/said_rows.h"

#include <setjmp.h>
#include <cmocka.h>

/* free: the fields that the leader chooses, or that the owner's signature beside them is of. What stands here is what a stolen
 * leader decides. */
static const struct row {
    const char *method, *id, *json, *query, *free;
} rows[] = {
    {"token.create", "",
     "{\"ttl\":\"30m\",\"max_uses\":3,\"roles\":[\"vpn-exit\",\"relay-node\"],\"name\":\"web-*\","
     "\"sources\":[\"10.0.0.0/8\"],\"secret_hash\":\"" HEX64 "\"}",
     "", "token_id"},
    {"token.create", "", "{}", "", "token_id token_hash"},
    {"token.revoke", FRESH_ID "4", "", "", ""},
    {"request.approve", "web9", NULL, "", "node_id"},
    {"request.reject", "web9", "{\"reason\":\"who is \\\"that\\\"? \\u00fc\\ud83d\\ude00\"}", "",
     ""},
    {"role.assign", "", "{\"node\":\"web1\",\"role\":\"relay-node\",\"organization_id\":\"acme\"}",
     "", "assignment_id"},
    {"role.unassign", "", "{\"node\":\"web1\",\"role\":\"relay-node\"}", "", ""},
    {"role.require", "", "{\"role\":\"relay-node\",\"not\":true}", "", ""},
    {"node.rename", "web1.example.org", "{\"name\":\"web2\"}", "", ""},
    {"node.revoke", "web1", "{\"reason\":\"stolen\",\"force\":true}", "", ""},
    {"node.remove", "web1", "", "", ""},
    {"node.disable", "web1", "{\"reason\":\"odd\"}", "", ""},
    {"node.enable", "web1", "{\"reason\":\"well\"}", "", ""},
    {"node.update", "web1", "{\"test_telemetry\":false}", "", ""},
    {"node.group", "web1", "{\"group\":\"west\"}", "", ""},
    {"node.group", "web1", "{}", "", ""},
    {"node.verify", "web1", "{\"capability\":\"can_run_vpn_exit\"}", "", ""},
    {"node.mesh", "web1", "{\"overlay\":\"on\",\"region\":\"none\",\"trust\":7}", "", ""},
    {"cluster.update", "", "{\"metadata\":\"{\\\"a\\\":1}\",\"test_telemetry\":true}", "",
     "gate_key ingress_role_id"},
    {"cluster.local_admin", "", "{\"read_only\":true,\"seq\":1,\"signature\":\"" HEX128 "\"}", "",
     ""},
    {"capability.policy", "", "{\"capability\":\"can_run_vpn_exit\",\"manual\":true}", "", ""},
    {"group.create", "", "{\"name\":\"east\",\"parent\":\"west\",\"kind\":\"site\"}", "",
     "group_id"},
    {"group.move", "west", "{\"name\":\"far-west\"}", "", ""},
    {"group.move", "west", "{\"parent\":\"/\"}", "", ""},
    {"group.delete", "west", "", "", ""},
    {"organization.set", "acme%2fnorth", "{\"name\":\"Acme\",\"test_telemetry\":false}", "", ""},
    {"organization.delete", "acme", "", "", ""},
    {"authority.remove", "a2", "", "reason=gone+for%20good&force=true", ""},
    {"authority.promote", "a2", "{\"reason\":\"well again\"}", "", ""},
    {"authority.demote", "a2", "{\"reason\":\"slow\"}", "", ""},
    {"trust.policy", "", "{\"leaf_lifetime\":\"2h\"}", "", ""},
    {"partition.merge", "", "{\"node\":\"a2\",\"epoch\":2,\"rows\":7,\"signature\":\"" HEX128 "\"}",
     "", ""},
    {"split.cancel", "lab-2", "{\"reason\":\"later\",\"signature\":\"" HEX128 "\"}", "", ""},
    {"fault.allow", "", "{\"allowed\":true,\"seq\":1,\"signature\":\"" HEX128 "\"}", "", ""},
    {"fault.allow", "", "{\"allowed\":false}", "", ""},
    {"fault.inject", "",
     "{\"kind\":\"delay\",\"nodes\":[\"web1,db1\"],\"from\":[\"a2\"],\"amount\":\"50ms\",\"for\":"
     "\"10s\","
     "\"reason\":\"a drill\"}",
     "", ""},
    {"fault.inject", "",
     "{\"kind\":\"loss\",\"nodes\":[\"web1\",\"db1\"],\"amount\":\"2.5%\",\"for\":\"10s\","
     "\"force\":true}",
     "", ""},
    {"fault.clear", "", "{\"id\":\"" FRESH_ID "5\",\"reason\":\"seen enough\"}", "", "until_ms"},
    {"fault.clear", "", "{}", "", "until_ms"},
    {"mirror.enable", "",
     "{\"dsn\":\"host=/run  dbname = 'it\\\\'s' user=rap\",\"mode\":\"required\"}", "", ""},
    {"mirror.enable", "",
     "{\"dsn\":\"postgresql://rap@[::1]:5433,db2/lab%202?sslmode=verify-full\",\"max_lag\":\"5s\"}",
     "", ""},
    {"mirror.disable", "", "", "", ""},
    {"mirror.rebuild", "", "{\"reason\":\"edited\"}", "", ""},
    {"mesh.set", "", "{\"overlay\":true,\"synthetic\":false}", "", ""},
    {"mesh.set", "", "{\"cut_off_after\":\"1h\"}", "", ""},
    {"intent.create", "",
     "{\"name\":\"slow\",\"policy\":\"avoid\",\"from\":\"org:acme\",\"to\":\"resource:db1\","
     "\"via\":\"node:web1\","
     "\"qos_class\":\"bulk\",\"organization_id\":\"acme\"}",
     "", "intent_id"},
    {"intent.create", "", "{\"name\":\"none\",\"policy\":\"deny\",\"to\":\"pool:exits\"}", "",
     "intent_id"},
    {"intent.enable", "fast", "", "", ""},
    {"intent.disable", "fast", "", "", ""},
    {"intent.delete", "fast", "", "", ""},
    {"qos.set", "bulk", "{\"rate\":100,\"life\":\"1s\",\"droppable\":false}", "", ""},
    {"qos.reset", "bulk", "", "", ""},
    {"pool.create", "", "{\"name\":\"entries\",\"organization_id\":\"acme\"}", "", "pool_id"},
    {"pool.set", "exits",
     "{\"organization_id\":\"acme\",\"targets\":[\"10.1.0.0/16\"],\"title\":\"Office\"}", "", ""},
    {"pool.delete", "exits", "", "", ""},
    {"pool.add", "exits", "{\"node\":\"web1\"}", "", ""},
    {"pool.remove", "exits", "{\"node\":\"web1\"}", "", ""},
    {"resource.create", "",
     "{\"name\":\"db3\",\"protocol\":\"postgres\",\"node\":\"web1\",\"target_ref\":\"10.0.0.3:"
     "5432\","
     "\"credential_ref\":\"file:db3\",\"organization_id\":\"acme\",\"local_allowed\":true}",
     "", "resource_id"},
    {"resource.set", "db1", "{\"target_ref\":\"10.0.0.9:5432\"}", "", ""},
    {"resource.set", "db1", "{\"pool\":\"exits\",\"credential_ref\":\"none\"}", "", ""},
    {"resource.delete", "db1", "", "", ""},
    {"user.create", "", "{\"name\":\"cy\",\"role\":\"auditor\"," CODE "}", "",
     "user_id code_id binding_id"},
    {"user.code", "ana", "{" CODE "}", "", "code_id"},
    {"user.reset", "ana", "{" CODE "}", "", "code_id"},
    {"user.role_add", "ana", "{\"role\":\"auditor\"}", "", "binding_id"},
    {"user.role_remove", "ana", "{\"role\":\"organization_admin\",\"organization_id\":\"acme\"}",
     "", ""},
    {"user.disable", "ana", "{\"reason\":\"left\"}", "", ""},
    {"user.enable", "ana", "{}", "", ""},
    {"user.remove", "ana", "{\"reason\":\"left\"}", "", ""},
    {"device.revoke", "ana%2Flaptop", "{\"reason\":\"lost\"}", "", ""},
    {"device.accredit", "ana%2Flaptop", "", "", ""},
    {"factor.add", "", "{\"kind\":\"password\",\"public_key\":\"" HEX64 "\"}", "", "factor_id"},
    {"factor.codes", "", "{\"public_keys\":[\"00\"]}", "", ""},
    {"factor.remove", FRESH_ID "6", "", "", ""},
    {"grant.create", "",
     "{\"user\":\"ana\",\"resource\":\"db1\",\"for\":\"8h\",\"max_session\":\"1h\",\"hours\":\"mon-"
     "fri 08:00-18:00\",\"approval\":true}",
     "", "grant_id zone_rule"},
    {"grant.create", "", "{\"group\":\"west\",\"resource\":\"db1\"}", "", "grant_id zone_rule"},
    {"grant.delete", "ana%2Fdb1", "", "", ""},
    {"lease.approve", FRESH_ID "7", "{\"reason\":\"on call\"}", "", ""},
    {"lease.revoke", FRESH_ID "7", "{\"reason\":\"enough\"}", "", ""},
    {"session.end", FRESH_ID "8", "{\"reason\":\"enough\"}", "", ""},
    /* Made below, without the leader's function: it needs the owner's keys, or another node. */
    {"authority.add", "", "{\"node\":\"web1\",\"issuer\":\"0102\"}", "",
     "address issuer_fingerprint cert"},
    {"authority.anchor", "", "{\"authority_set\":\"0102\"}", "", ""},
    {"split.begin", "",
     "{\"id\":\"" FRESH_ID "9\",\"name\":\"x\",\"cluster_id\":\"" FRESH_ID
     "9\",\"root_pin\":\"00\",\"seed\":\"web1\","
     "\"nodes\":[\"web1\"],\"signature\":\"" HEX128 "\"}",
     "", "terms"},
    {"split.finish", "lab-2", "{\"report\":[\"rapr1_AA\"],\"signature\":\"" HEX128 "\"}", "",
     "report"},
    COMPUTER_CALLS,
    {"workload.apply", "",
     "{\"name\":\"site\",\"manifest\":\"{\\\"run\\\": "
     "[\\\"x\\\"]}\",\"nodes\":[\"web1\",\"role:core-mesh\"]}",
     "", "workload_id"},
    {"release.trust", "", "{\"keys\":\"0102\"}", "", ""},
    {"release.add", "", "{\"release\":\"0102\"}", "", "release_id"},
    {"release.channel", "1.0", "{\"channel\":\"stable\"}", "", ""},
    {"release.block", "1.0", "{\"reason\":\"it loses data\"}", "", ""},
    {"rollout.start", "",
     "{\"release\":\"1.0\",\"canary\":[\"web1\"],\"ring\":[\"group:west\"],\"at_most\":3,"
     "\"failures\":1,\"window\":\"30s\",\"watch\":\"1m\"}",
     "", "rollout_id workload_id"},
    {"rollout.pause", "", "{\"reason\":\"odd\"}", "", ""},
    {"rollout.resume", "", "{}", "", ""},
    {"rollout.back", "", "{\"at_most\":9}", "", "rollout_id release_id"},
    {"rollout.pin", "web1", "", "", ""},
    {"rollout.unpin", "web1", "", "", ""},
    {"workload.approve", "hello", "{\"digest\":\"" HEX64 "\"}", "", ""},
    {"workload.start", "hello", "", "", ""},
    {"workload.stop", "hello", "", "", ""},
    {"workload.restart", "hello", "", "", ""},
    {"workload.delete", "hello", "", "", ""},
    {"workspace.gate", "",
     "{\"node\":\"web1\",\"kind\":\"vnc\",\"gate\":\"enablement\",\"evidence\":\"tried\","
     "\"enable\":true}",
     "", "gate_id"},
    {"resource.describe", "db1", "{\"purpose\":\"the orders of all shops\"}", "", ""},
    {"alert.mute", FRESH_ID "c", "{\"for\":\"2h\"}", "", ""},
    {"alert.mute", FRESH_ID "c", "{}", "", ""},
    {"grant.create", "",
     "{\"team\":\"dev\",\"resource\":\"prod/web-*\",\"login\":\"dev,root\","
     "\"record\":\"must\"}",
     "", "grant_id zone_rule"},
    {"team.create", "", "{\"name\":\"ops\"}", "", "team_id"},
    {"team.create", "", "{\"name\":\"staff\",\"idp\":\"corp\",\"group\":\"/staff\"}", "",
     "team_id"},
    {"idp.create", "",
     "{\"name\":\"other\",\"issuer\":\"https://login.corp.example\",\"client_id\":\"rap\"}", "",
     "idp_id"},
    {"idp.delete", "corp", "", "", ""},
    {"user.readmit", "", "{\"login\":\"cy\"}", "", ""},
    {"idp.keys_confirm", "corp",
     "{\"sign_in_url\":\"https://login.corp.example/auth\",\"keys\":[\"k1 3059\"]}", "", ""},
    {"team.add", "dev", "{\"user\":\"ana\"}", "", ""},
    {"team.remove", "dev", "{\"user\":\"ana\"}", "", ""},
    {"team.delete", "dev", "", "", ""},
    {"vpn.create", "",
     "{\"name\":\"lab\",\"network\":\"10.30.0.0/16\",\"nodes\":[\"web1\",\"db1\"]}", "",
     "vpn_id pool_id"},
    {"vpn.move", "db1", "{\"node\":\"web1\"}", "", ""},
    {"vpn.delete", "db1", "", "", ""},
    {"config.copies", "", "{\"copies\":3}", "", ""},
    {"user.readmit", "", "{\"login\":\"bo@corp.example\"}", "", ""},
    {"vpn.create", "",
     "{\"name\":\"lab\",\"network\":\"10.30.0.0/16\",\"nodes\":[\"web1\"],"
     "\"peer\":\"[Peer]\",\"credential_ref\":\"file:lab\"}",
     "", "vpn_id pool_id"},
    {"grant.create", "", "{\"network\":\"db1\",\"resource\":\"db1\"}", "", "grant_id zone_rule"},
    {"session.watch", FRESH_ID "8", "", "", ""},
    {"workload.apply", "",
     "{\"name\":\"hello\",\"manifest\":\"{\\\"run\\\": "
     "[\\\"y\\\"]}\",\"nodes\":[\"web1\"],\"rollout\":true,"
     "\"canary\":[\"web1\"],\"ring\":[\"group:west\"],\"at_most\":3,\"window\":\"30s\",\"watch\":"
     "\"1m\"}",
     "", "workload_id"},
    {"rollout.resume", "", "{\"workload\":\"hello\"}", "", ""},
    {"rollout.back", "", "{\"workload\":\"hello\"}", "", "rollout_id release_id"},
    {"vpn.route", "db1", "{\"cidr\":\"10.20.7.0/24\",\"action\":\"refuse\"}", "", "policy_id"},
    {"vpn.route", "db1",
     "{\"cidr\":\"10.20.8.0/24\",\"action\":\"reach\",\"priority\":7,"
     "\"qos_class\":\"interactive\"}",
     "", "policy_id"},
    {"vpn.unroute", "db1", "{\"cidr\":\"10.20.7.0/24\"}", "", ""},
    {"vpn.fence", "db1", "{\"node\":\"web1\"}", "", ""},
    {"vpn.create", "",
     "{\"name\":\"lab\",\"network\":\"10.30.0.0/16\",\"nodes\":[\"web1\"],"
     "\"real_network\":\"10.20.0.0/16\"}",
     "", "vpn_id pool_id"},
    SUBNET_SWITCH_CALLS,
    {"vpn.create", "",
     "{\"name\":\"lab\",\"network\":\"10.30.0.0/16\",\"nodes\":[\"web1\"],"
     "\"address\":\"10.30.0.4\",\"nat\":\"off\"}",
     "", "vpn_id pool_id"},
    {"idp.set", "corp", "{\"client_id\":\"rap2\",\"ca\":\"none\",\"local_allowed\":true}", "", ""},
    {"user.unlink", "ana", "{\"provider\":\"corp\"}", "", ""},
    {"vpn.set", "db1", "{\"dns_servers\":[\"10.20.0.2\"],\"dns_domains\":[\"corp.example\"]}", "",
     ""},
    {"peer.offer", "", "{\"name\":\"b\",\"teams\":[\"dev\"],\"offer_key\":\"" HEX64 "\"}", "",
     "peer_id"},
    {"peer.accept", "", "{\"terms\":\"01\",\"signature\":\"" HEX128 "\",\"claim\":\"03\"}", "", ""},
    {"peer.remove", "hq", "", "", ""},
    {"role.disable", "", "{\"node\":\"web1\",\"role\":\"relay-node\"}", "", ""},
    {"role.enable", "", "{\"node\":\"web1\",\"role\":\"relay-node\"}", "", ""},
    {"resource.label", "db1", "{\"labels\":[\"env=prod\",\"tier-\"],\"replace\":true}", "", ""},
    {"grant.create", "", "{\"team\":\"dev\",\"labels\":[\"env=prod\"],\"name\":\"prod\"}", "",
     "grant_id zone_rule"},
    {"grant.set", "ana%2Fdb1",
     "{\"resource\":\"web-*\",\"labels\":[\"env=prod\"],\"login\":\"root\",\"approval\":false,"
     "\"for\":\"8h\",\"unset\":[\"hours\"]}",
     "", "zone_rule"},
    {"token.create", "", "{\"max_uses\":7,\"publish_ssh\":true,\"labels\":[\"env=prod\"]}", "",
     "token_id token_hash"},
    POLICY_CALLS,
    {"resource.check", "db1", "{\"every\":\"10s\"}", "", ""},
    {"release.unblock", "1.0", "{\"reason\":\"it was the host\"}", "", ""},
    {"release.promote", "1.0", "", "", ""},
    {"release.pin", "1.0", "{\"node\":\"web1\"}", "", ""},
    {"channel.follow", "west", "{\"channel\":\"stable\"}", "", ""},
    {"channel.unfollow", "west", "", "", ""},
    {"rollout.cancel", "", "{\"channel\":\"stable\",\"reason\":\"odd\"}", "", ""},
    {"rollout.pause", "", "{\"channel\":\"stable\"}", "", ""},
    {"workload.rolling_restart", "hello", "{\"at_most\":2,\"window\":\"30s\",\"watch\":\"1m\"}", "",
     "rollout_id"},
    {"workload.revert", "hello", "{\"revision\":2}", "", ""},
    {"workload.apply_batch", "",
     "{\"names\":[\"hello\"],\"manifests\":[\"{\\\"run\\\": [\\\"y\\\"]}\"],\"placements\":"
     "[\"[\\\"web1\\\"]\"],\"rollout\":true,\"canary\":[\"web1\"],\"ring\":[\"group:west\"],"
     "\"at_most\":3,\"window\":\"30s\",\"watch\":\"1m\"}",
     "", "batch_id"},
    ACCESS_REQUEST_CALLS,
    FEED_CALLS,
    WIREGUARD_CALLS,
    SCIM_CALLS,
    ROBOT_CALLS,
    LOGIN_CALLS,
    RECORDING_CALLS,
    DEVICE_APPROVAL_CALLS,
    {"user.renumber", "ana", "", "", ""},
};

union body {
#define MEMBER_(NAME, num, name, ...) struct name name;
    CMD_KINDS(MEMBER_)
#undef MEMBER_
};

struct made {
    const struct method *method;
    char target[512], json[1024];
    uint64_t kind;
    struct buf bytes; /* of the body, which has views into it */
    union body body;
};

struct people_world {
    struct fsm_world *w;
    struct calling calling;
    struct authority a;
    struct new_ids ids;
    struct admin ana;
    struct uuid web1, a2, web9;
    struct made made[ARRAY_SIZE(rows)];
};

static void run_sql(struct fsm_world *w, const char *sql)
{
    assert_int_equal(db_exec(fsm_db(w->fsm), sql, &ERRMSG_INIT), 0);
}

static void make_things(struct people_world *p)
{
    struct fsm_world *w = p->w;
    p->a2 = fsm_make_authority(w, 2, "a2");
    fsm_world_raise(w);
    p->web1 = fsm_make_node(w, 3, "web1");
    (void)fsm_make_node(w, 4, "db1");
    (void)fsm_make_token(w, 9, 1);
    p->web9 = fsm_make_request(w, 9, "web9", 9);
    admin_make(w, 1, "ana", "organization_admin", "acme", &p->ana);
    fsm_make_resource(w, 1, "db1", p->web1);
    fsm_must(w, fsm_do(w, CMD_GROUP_CREATE,
                       &(struct group_create){.group_id = fsm_fake_id(30, 1),
                                              .name = blob_str("west")}));
    fsm_must(w,
             fsm_do(w, CMD_TEAM_CREATE,
                    &(struct team_create){.team_id = fsm_fake_id(34, 1), .name = blob_str("dev")}));
    fsm_must(w, fsm_do(w, CMD_IDP_CREATE,
                       &(struct idp_create){.idp_id = fsm_fake_id(35, 1),
                                            .name = blob_str("corp"),
                                            .issuer = blob_str("https://corp.example"),
                                            .client_id = blob_str("rap")}));
    fsm_must(
        w, fsm_do(w, CMD_POOL_CREATE,
                  &(struct pool_create){.pool_id = fsm_fake_id(31, 1), .name = blob_str("exits")}));
    fsm_must(w, fsm_do(w, CMD_INTENT_CREATE,
                       &(struct intent_create){.intent_id = fsm_fake_id(32, 1),
                                               .name = blob_str("fast"),
                                               .policy = blob_str("prefer"),
                                               .source_kind = blob_str("any"),
                                               .destination_kind = blob_str("any"),
                                               .via_kind = blob_str("direct")}));
    fsm_must(w, fsm_do(w, CMD_GRANT_CREATE,
                       &(struct grant_create){.grant_id = fsm_fake_id(33, 1),
                                              .subject_kind = blob_str("user"),
                                              .subject_id = p->ana.user,
                                              .resource_id = fsm_fake_id(26, 1)}));
    run_sql(w, said_rows_sql);
}

static void by_hand(struct people_world *p, const struct row *r, struct made *m)
{
    static uint8_t signature[PKI_SIG_BYTES], two[] = {1, 2};
    struct uuid split;
    const struct blob signed_ = blob_of(signature, sizeof signature),
                      der = blob_of(two, sizeof two);
    assert_int_equal(hex_decode(HEX128, signature, sizeof signature), 0);
    assert_int_equal(uuid_parse(FRESH_ID "a", &split), 0);
    m->kind = op_kind(r->method);
    union body b = {.authority_add = {.node_id = UUID_NIL}};
    switch (m->kind) {
        case CMD_JOIN_APPROVE:
            b.join_approve = (struct join_approve){.join_id = p->web9,
                                                   .node_id = fsm_fake_id(34, 1),
                                                   .cert = fsm_fake_cert(&(struct fsm_fake_cert){
                                                       .key = 9, .issuer = 1, .serial = 77})};
            break;
        case CMD_AUTHORITY_ADD:
            b.authority_add = (struct authority_add){.node_id = p->web1,
                                                     .address = blob_str("192.0.2.7:1"),
                                                     .issuer_der = der,
                                                     .issuer_fingerprint = blob_of(signature, 32),
                                                     .cert = der};
            break;
        case CMD_AUTHORITY_SET_NEXT:
            b.authority_set_next = (struct authority_set_next){.signed_set = der};
            break;
        case CMD_SPLIT_BEGIN:
            b.split_begin = (struct split_begin){.terms = der, .signature = signed_};
            break;
        case CMD_SPLIT_FINISH:
            b.split_finish = (struct split_finish){
                .split_id = split, .report = der, .signature = signed_};
            break;
        default:
            fail_msg("%s is made by no function", r->method);
    }
    msg_encode(cmd_body_desc(m->kind), &b, &m->bytes);
}

/* As the API takes it, and the leader makes it. */
static void make(struct people_world *p, const struct row *r, struct made *m)
{
    struct api_request asked;
    struct api_fault fault;
    struct fsm_fake key;
    char hex[HEX32];
    fsm_fake(9, &key);
    m->method = method_find(r->method);
    assert_non_null(m->method);
    const char *open = strchr(m->method->path, '{');
    size_t head = open == NULL ? strlen(m->method->path) : (size_t)(open - m->method->path);
    (void)snprintf(m->target, sizeof m->target, "%.*s%s%s%s%s", (int)head, m->method->path, r->id,
                   open == NULL ? "" : strchr(open, '}') + 1, r->query[0] == '\0' ? "" : "?",
                   r->query);
    (void)snprintf(m->json, sizeof m->json, "%s", r->json == NULL ? "" : r->json);
    if (r->json == NULL) {
        (void)snprintf(m->json, sizeof m->json, "{\"fingerprint\":\"%s\"}",
                       fsm_hex(blob_of(key.fingerprint, 32), hex));
    }
    const struct api_input in = {.method = m->method->http,
                                 .target = m->target,
                                 .content_type = "application/json",
                                 .body = blob_str(m->json)};
    if (api_parse(&in, &asked, &fault) != 0 || asked.method != m->method) {
        fail_msg("%s %s %s: %s", in.method, m->target, m->json, fault.em.text);
    }
    struct errmsg em = ERRMSG_INIT;
    struct op_prepared out = {.kind = 0};
    p->a.calling = &p->calling;
    const struct op_input op = {
        .args = buf_blob(&asked.args), .actor_kind = ACTOR_ADMIN, .actor_id = "uid:0"};
    struct prepare prepare = {.fsm = p->w->fsm,
                              .ids = &p->ids,
                              .args = op.args,
                              .a = &p->a,
                              .in = &op,
                              .now_ms = p->w->now_ms,
                              .out = &out,
                              .em = &em};
    static const char *const hands[] = {"request.approve", "split.begin", "split.finish",
                                        "authority.add", "authority.anchor"};
    bool hand = false;
    for (size_t i = 0; i < ARRAY_SIZE(hands); i++) {
        hand = hand || strcmp(hands[i], r->method) == 0;
    }
    buf_init(&m->bytes, CMD_BODY_MAX);
    buf_init(&out.body, CMD_BODY_MAX);
    buf_init(&out.extra, CMD_BODY_MAX);
    buf_init(&out.more, CMD_BODY_MAX);
    if (hand) {
        by_hand(p, r, m);
    } else if (op_make(&prepare, r->method) != 0) {
        fail_msg("%s %s: %s", r->method, m->json, em.text);
    } else {
        m->kind = out.kind;
        buf_add(&m->bytes, out.body.data, out.body.len);
    }
    assert_int_equal(msg_decode(cmd_body_desc(m->kind), MSG_STRICT, buf_blob(&m->bytes), &m->body),
                     0);
    buf_fini(&out.body);
    buf_fini(&out.extra);
    buf_fini(&out.more);
    api_request_fini(&asked);
}

static int setup(void **state)
{
    struct people_world *p = xcalloc(1, sizeof *p);
    p->w = xcalloc(1, sizeof *p->w);
    fsm_world_init(p->w);
    fsm_world_raise_to(p->w, LEVEL_MEMBERS);
    make_things(p);
    p->a.fsm = p->w->fsm;
    p->a.cfg.cluster_id = cluster_of(p->w);
    buf_init(&p->a.voter_addresses, 1024);
    buf_init(&p->a.issuer_der, 1024);
    buf_add_str(&p->a.voter_addresses, "127.0.0.1:1");
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        make(p, &rows[i], &p->made[i]);
    }
    *state = p;
    return 0;
}

static int teardown(void **state)
{
    struct people_world *p = *state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        buf_fini(&p->made[i].bytes);
    }
    buf_fini(&p->a.voter_addresses);
    buf_fini(&p->a.issuer_der);
    pki_key_free(p->ana.key);
    fsm_world_fini(p->w);
    free(p->w);
    free(p);
    return 0;
}

/* Whether a person who signed the one request signed this command, at that level. */
static bool passes(struct people_world *p, const struct made *asked, uint64_t kind,
                   const void *body, unsigned level)
{
    struct fsm_vars vars = p->w->fsm->vars;
    const struct cmd cmd = {.kind = kind};
    vars.level = level;
    struct fsm_ctx x = {.f = p->w->fsm,
                        .db = fsm_db(p->w->fsm),
                        .v = &vars,
                        .cmd = &cmd,
                        .now_ms = p->w->now_ms,
                        .cluster_id = vars.cluster_id};
    const struct person_proof proof = {.http = blob_str(asked->method->http),
                                       .target = blob_str(asked->target),
                                       .body = blob_str(asked->json)};
    return fsm_said(&x, &proof, body) == 0;
}

/* The rows that say the same command of the same things. */
static bool is_same(const struct made *a, const struct made *b)
{
    return a->kind == b->kind && blob_equal(buf_blob(&a->bytes), buf_blob(&b->bytes));
}

static void test_every_change_that_people_ask_for_is_looked_at(void **state)
{
    (void)state;
    for (const struct method *m = methods; m->name != NULL; m++) {
        bool found = m == METHOD(batch, apply) /* authority_fsm_batch_test */ ||
                     m->kind != METHOD_CHANGE || !(cmd_kind_who(op_kind(m->name)) & CMD_BY_ADMIN);
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
            found = found || strcmp(rows[i].method, m->name) == 0;
        }
        if (!found) {
            fail_msg("%s has no row in this test", m->name);
        }
    }
}

/* The state looks at the right of a command's first method, whichever was signed. */
static void test_methods_of_one_command_need_one_right(void **state)
{
    (void)state;
    for (const struct method *m = methods; m->name != NULL; m++) {
        const struct command *c = m->kind == METHOD_CHANGE ? command_of(op_kind(m->name)) : NULL;
        if (c != NULL && c->asked[0].method != NULL && c->asked[0].method->right != m->right) {
            fail_msg("%s needs another right than %s", m->name, c->asked[0].method->name);
        }
    }
}

static void test_a_signed_request_is_its_own_command_alone(void **state)
{
    struct people_world *p = *state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const struct made *asked = &p->made[i];
        const unsigned level = cmd_kind_level(asked->kind) >= LEVEL_30 ? fsm_levels() : LEVEL_29;
        if (!passes(p, asked, asked->kind, &asked->body, level)) {
            fail_msg("%s %s %s is not the command made of it", asked->method->http, asked->target,
                     asked->json);
        }
        for (size_t k = 0; k < ARRAY_SIZE(rows); k++) {
            const struct made *other = &p->made[k];
            if (!is_same(asked, other) && passes(p, asked, other->kind, &other->body, level)) {
                fail_msg("%s %s became %s", asked->method->name, asked->json, other->method->name);
            }
        }
        for (uint64_t kind = 0; kind <= CMD_KIND_MAX; kind++) {
            struct msg_arena arena = {.count = 0};
            union body body;
            if (cmd_kind_name(kind) == NULL || kind == asked->kind) {
                continue;
            }
            msg_sample_fixed(cmd_body_desc(kind), &arena, &body);
            if (passes(p, asked, kind, &body, LEVEL_29)) {
                fail_msg("%s became any %s", asked->method->name, cmd_kind_name(kind));
            }
            msg_arena_free(&arena);
        }
    }
}

/* Another value of the same type. */
static void alter(const struct msg_field *f, void *body, uint8_t *memory)
{
    void *at = (uint8_t *)body + f->offset;
    struct blob *b = at;
    struct mp_list *l = at;
    switch ((enum msg_type)f->type) {
        case MSG_U64:
            *(uint64_t *)at += 86400000;
            break;
        case MSG_I64:
            *(int64_t *)at += 86400000;
            break;
        case MSG_FLAG:
            *(bool *)at = !*(bool *)at;
            break;
        case MSG_ID:
            *(struct uuid *)at = fsm_fake_id(99, 1);
            break;
        case MSG_STR:
        case MSG_BIN:
        case MSG_FIX:
            memcpy(memory, b->data == NULL ? (const void *)"x" : b->data, b->len == 0 ? 1 : b->len);
            memory[0] ^= 1;
            *b = blob_of(memory, b->len == 0 ? 1 : b->len);
            break;
        case MSG_LIST:
            *l = l->count > 0 ? (struct mp_list){.count = l->count - 1, .raw = l->raw}
                              : FSM_LIST("x");
            break;
    }
}

static bool is_free(const char *fields, const char *name)
{
    size_t len = strlen(name);
    for (const char *at = fields; (at = strstr(at, name)) != NULL; at += len) {
        if ((at == fields || at[-1] == ' ') && (at[len] == '\0' || at[len] == ' ')) {
            return true;
        }
    }
    return false;
}

static void test_each_field_of_a_command_is_what_was_signed(void **state)
{
    struct people_world *p = *state;
    uint8_t *memory = xmalloc(CMD_BODY_MAX);
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const struct made *asked = &p->made[i];
        const struct msg_desc *d = cmd_body_desc(asked->kind);
        for (size_t k = 0; k < d->count; k++) {
            union body body = asked->body;
            alter(&d->fields[k], &body, memory);
            bool passed = passes(p, asked, asked->kind, &body, fsm_levels());
            if (passed != is_free(rows[i].free, d->fields[k].name)) {
                fail_msg("%s %s: %s of %s %s", asked->method->name, asked->json, d->fields[k].name,
                         d->name, passed ? "is the leader's to choose" : "is not free");
            }
        }
    }
    free(memory);
}

/* Entries of before mean what they meant: for each request tests/golden/said_before.txt has a digit for four rows of above, a bit
 * for each whose command it passed for. New rows go to the end. */
static void test_below_this_level_requests_pass_for_what_they_did(void **state)
{
    struct people_world *p = *state;
    struct errmsg em = ERRMSG_INIT;
    struct buf now, golden;
    buf_init(&now, 1u << 20);
    buf_init(&golden, 1u << 20);
    for (unsigned level = LEVEL_RIGHTS; level <= LEVEL_FACTORS; level++) {
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
            unsigned digit = 0;
            buf_addf(&now, "%u %s %s ", level, rows[i].method, rows[i].id);
            for (size_t k = 0; k < ARRAY_SIZE(rows); k++) {
                const struct made *m = &p->made[k];
                digit |= (unsigned)passes(p, &p->made[i], m->kind, &m->body, level) << k % 4;
                if (k % 4 == 3 || k + 1 == ARRAY_SIZE(rows)) {
                    buf_addf(&now, "%x", digit);
                    digit = 0;
                }
            }
            buf_add_str(&now, "\n");
        }
    }
    static const char path[] = RAP_SOURCE_DIR "/tests/golden/said_before.txt";
    if (getenv("RAP_GOLDEN_WRITE") != NULL) {
        assert_int_equal(file_write_atomic(path, buf_blob(&now), 0644, &em), 0);
    }
    assert_int_equal(file_read(path, &golden, &em), 0);
    assert_string_equal(buf_cstr(&now), buf_cstr(&golden));
    buf_fini(&now);
    buf_fini(&golden);
}

/* What the owner leaves to the program is held against what the rules have of it (said_rules.h). */
static void test_a_class_that_nobody_set_is_as_the_program_has_it(void **state)
{
    struct people_world *p = *state;
    struct overlay_qos d[OVERLAY_CLASSES];
    overlay_qos_default(d);
    for (size_t i = 0; i < OVERLAY_CLASSES; i++) {
        struct made asked = {.method = method_find("qos.set"), .json = "{}"};
        struct qos_set body = {.channel_class = blob_str(qos_class_names[i]),
                               .priority = d[i].priority,
                               .rate_kbps = d[i].rate_kbps,
                               .droppable = d[i].early,
                               .floor_permille = d[i].floor_permille,
                               .limit_kib = d[i].limit_bytes >> 10,
                               .life_ms = d[i].life_ms};
        (void)snprintf(asked.target, sizeof asked.target, "/v1/qos/%s", qos_class_names[i]);
        assert_true(passes(p, &asked, CMD_QOS_SET, &body, LEVEL_29));
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_change_that_people_ask_for_is_looked_at),
        cmocka_unit_test(test_methods_of_one_command_need_one_right),
        TEST(test_a_signed_request_is_its_own_command_alone),
        TEST(test_each_field_of_a_command_is_what_was_signed),
        TEST(test_below_this_level_requests_pass_for_what_they_did),
        TEST(test_a_class_that_nobody_set_is_as_the_program_has_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
