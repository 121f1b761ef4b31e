#include "lib/gateway_fixture.h"
#include "lib/fsm_request.h"

#include "authority/state/fsm_impl.h"
#include "wire/node_msg.h"

#include <setjmp.h>

#include <cmocka.h>

static void add_delegation(const struct gateway_report *r, struct wireguard_report *body,
                           struct buf *list)
{
    uint8_t bytes[WIREGUARD_DELEGATION_BYTES], signature[PKI_SIG_BYTES], key[PKI_KEY_BYTES];
    wireguard_delegation_bytes(&body->node_id, &r->device, bytes);
    pki_sign(r->key, WIREGUARD_DELEGATION_DOMAIN, blob_of(bytes, sizeof bytes), signature);
    pki_key_public(r->key, key);
    const struct wireguard_delegation d = {
        .device_id = r->device,
        .key = blob_of(r->claimed_key != NULL ? r->claimed_key : key, sizeof key),
        .signature = blob_of(signature, sizeof signature)};
    msg_list_add(&wireguard_delegation_desc, &d, list, &body->delegations.count);
    body->delegations.raw = buf_blob(list);
}

int gateway_report(struct fsm_world *w, const struct gateway_report *r)
{
    const uint8_t public_key[WIREGUARD_KEY_BYTES] = {
        9, (uint8_t)(r->key_of != 0 ? r->key_of : r->node)};
    struct fsm_fake node, sender;
    struct buf delegations, handshakes;
    fsm_fake(r->node, &node);
    fsm_fake(r->sender != 0 ? r->sender : r->node, &sender);
    struct wireguard_report body = {
        .node_id = node.id,
        .endpoint = blob_str(r->endpoint != NULL ? r->endpoint : "gw.example:51820"),
        .public_key = blob_of(public_key, sizeof public_key),
        .device_network = blob_str(r->device_network != NULL ? r->device_network : "100.96.0.0/16"),
        .service_network = blob_str(r->service_network != NULL ? r->service_network
                                                               : "100.97.0.0/16"),
        .supports_groups = r->supports_groups,
        .supports_exits = r->supports_exits,
        .endpoint_addresses = r->endpoint_addresses};
    buf_init(&delegations, 1024);
    buf_init(&handshakes, 1024);
    if (r->key != NULL) {
        add_delegation(r, &body, &delegations);
    }
    if (r->handshake_from != NULL) {
        const struct wireguard_handshake h = {.device_id = r->device,
                                              .at_ms = r->handshake_at_ms,
                                              .endpoint = blob_str(r->handshake_from)};
        msg_list_add(&wireguard_handshake_desc, &h, &handshakes, &body.handshakes.count);
        body.handshakes.raw = buf_blob(&handshakes);
    }
    AUTO_BUF(proposals, CMD_BODY_MAX);
    for (uint32_t i = 0; i < r->proposal_count; i++) {
        msg_list_add(&wireguard_proposal_desc, &r->proposals[i], &proposals, &body.proposals.count);
    }
    body.proposals.raw = buf_blob(&proposals);
    struct cmd c = fsm_envelope(w, CMD_WIREGUARD_REPORT);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(sender.id_text);
    const int rc = fsm_do_cmd(w, c, &body);
    buf_fini(&handshakes);
    buf_fini(&delegations);
    return rc;
}

void gateway_create_networks(struct fsm_world *w, const struct uuid *web1,
                             const char *const networks[][2], size_t count)
{
    fsm_must(w, fsm_do(w, CMD_NODE_HEALTH,
                       &(struct node_health){.node_id = *web1,
                                             .health = blob_str("healthy"),
                                             .capabilities = FSM_LIST("can_run_vpn_exit")}));
    fsm_request_must(w, "role.assign", "", "{\"node\":\"web1\",\"role\":\"vpn-exit\"}");
    for (size_t i = 0; i < count; i++) {
        fsm_request_must(w, "vpn.create", "",
                         "{\"name\":\"%s\",\"network\":\"%s\",\"nodes\":[\"web1\"]}",
                         networks[i][0], networks[i][1]);
    }
}

void gateway_insert(struct fsm_world *w, const char *node_id)
{
#define SETTINGS "endpoint, public_key, device_network, device_base, service_network"
    static const char *const sql[] = {
        "INSERT INTO wireguard_gateways (node_id, cluster_id, " SETTINGS ", last_host) VALUES (?,"
        " '', '', '', '', 0, '', 2)",
        "INSERT INTO wireguard_members (node_id, gateway_id, cluster_id, " SETTINGS ") VALUES (?1,"
        " ?1, '', '', '', '', 0, '')"};
    const size_t count = fsm_level(w->fsm) < LEVEL_GATEWAY_GROUPS ? 1 : 2;
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(db_run(fsm_select(fsm_db(w->fsm), sql[i], node_id)), 0);
    }
}

void gateway_insert_device(struct fsm_world *w, uint32_t node, const struct uuid *id,
                           const char *login)
{
    uint8_t key[WIREGUARD_KEY_BYTES] = {0};
    char key_text[WIREGUARD_KEY_TEXT_BYTES + 1], id_text[UUID_TEXT_MAX];
    struct fsm_fake gateway;
    struct db *db = fsm_db(w->fsm);
    fsm_fake(node, &gateway);
    memcpy(key, id->b, sizeof id->b);
    wireguard_key_format(key, key_text);
    struct db_stmt *st = fsm_select(
        db,
        "INSERT INTO admin_devices (id, cluster_id, user_id, name, public_key, trust_state,"
        " created_at, expires_at, gateway_node_id, wireguard_host) SELECT ?, cluster_id, id,"
        " 'phone', ?, 'known', 1, ?, ?, (SELECT 2 + count(wireguard_host) FROM admin_devices) FROM"
        " admin_users WHERE login = ?",
        fsm_id(id, id_text));
    db_bind_text(st, key_text);
    db_bind_int(st, w->now_ms + 12 * FSM_HOUR);
    db_bind_text(st, gateway.id_text);
    db_bind_text(st, login);
    assert_int_equal(db_run(st), 0);
    assert_int_equal(db_changes(db), 1);
}
