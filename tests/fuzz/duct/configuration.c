/* The leases and networks of the serving node. */
#include "fuzz/duct/scene.h"

#include "wire/messages/workspace_batch.h"
#include "wire/vpn_routes.h"

#define MINUTE_MS INT64_C(60000)

static void add_lease(enum served_resource resource, struct buf *out, uint32_t *count)
{
    static const struct {
        const char *protocol, *credential;
    } resources[SERVED_END] = {
        [SERVED_TCP] = {"tcp", ""},
        [SERVED_SSH] = {"ssh", ""},
        [SERVED_HTTP] = {"http", "file:web"},
        [SERVED_POSTGRES] = {"postgres", "file:db"},
        [SERVED_MYSQL] = {"mysql", "file:db"},
        [SERVED_DESKTOP] = {"vnc", "file:desktop"},
        [SERVED_SUBNET] = {"network", ""},
        [SERVED_FILTERED_SUBNET] = {"network", ""},
        [SERVED_INTERNET] = {"network", ""},
        [SERVED_WIREGUARD_PEER] = {"network", ""},
    };
    const bool narrow = (scene.settings & SETTING_NARROW_GRANTS) != 0;
    uint8_t device_key[PKI_KEY_BYTES];
    pki_key_public(scene.device_key, device_key);
    struct lease_grant grant = {.max_session_ms = narrow ? MINUTE_MS : 0};
    struct config_lease lease = {.lease_id = NUMBERED_ID(resource),
                                 .device_key = blob_of(device_key, sizeof device_key),
                                 .entry_node_id = ENTRY_NODE_ID,
                                 .resource_id = NUMBERED_ID(resource),
                                 .resource_name = blob_str(SERVED_NAME),
                                 .protocol = blob_str(resources[resource].protocol),
                                 .credential = blob_str(resources[resource].credential),
                                 .login = blob_str("ana"),
                                 .expires_at_ms = START_WALL_MS + 10 * MINUTE_MS,
                                 .serves = true,
                                 .target = blob_str("127.0.0.1:22"),
                                 .local_allowed = true};
    if (resource == SERVED_SSH) {
        grant.ssh_logins = blob_str(narrow ? "" : SSH_ACCOUNT);
        grant.ssh_record = RECORD_MUST;
    } else if (resource == SERVED_MYSQL) {
        config_lease_require(&lease, false, LEASE_FEATURE_DATABASE);
    } else if (resource == SERVED_DESKTOP) {
        lease.clipboard_shut = narrow ? BATCH_BOTH : BATCH_NO_WAY;
    } else if (resource == SERVED_FILTERED_SUBNET) {
        lease.resource_id = NUMBERED_ID(SERVED_SUBNET);
        lease.serves = false;
        lease.serves_restricted = true;
        grant.access_rules = blob_str("10.20.1.0/24:80 icmp:10.20.1.1 [fd20::1]:80 icmp:fd20::1");
    }
    AUTO_BUF(grants, SIZE_MAX);
    msg_list_add(&lease_grant_desc, &grant, &grants, &lease.grants.count);
    lease.grants.raw = buf_blob(&grants);
    msg_list_add(&config_lease_desc, &lease, out, count);
}

static void add_networks(struct buf *out, uint32_t *count)
{
    const struct vpn_routes routes = {.count = 1,
                                      .rule = {{.part = REFUSED_NETWORK, .action = VPN_REFUSE}}};
    struct mp_writer w;
    AUTO_BUF(policies, SIZE_MAX);
    AUTO_BUF(routers, SIZE_MAX);
    mp_writer_init(&w, &routers);
    mp_put_uuid(&w, &SERVING_NODE_ID);
    mp_put_uuid(&w, &STANDBY_NODE_ID);
    struct config_vpn networks[] = {
        {.vpn_id = NUMBERED_ID(SERVED_SUBNET),
         .network = blob_str("10.20.0.0/16"),
         .network6 = blob_str("fd20::/64"),
         .routes = vpn_routes_write(&routes, &policies)},
        {.vpn_id = NUMBERED_ID(SERVED_INTERNET), .network = blob_str(VPN_INTERNET)},
        {.vpn_id = NUMBERED_ID(SERVED_WIREGUARD_PEER),
         .network = blob_str("11.0.0.0/24"),
         .peer = blob_str("[Interface]; Address = 10.9.0.2/32; [Peer]"),
         .credential_ref = blob_str("file:peer")},
    };
    for (struct config_vpn *n = networks; n < networks + ARRAY_SIZE(networks); n++) {
        n->name = blob_str(SERVED_NAME);
        n->nodes = (struct mp_list){.raw = buf_blob(&routers), .count = 2};
        n->owner_node_id = SERVING_NODE_ID;
        n->token = 1;
        msg_list_add(&config_vpn_desc, n, out, count);
    }
}

void scene_write_config(void)
{
    static struct buf leases = {.max = SIZE_MAX}, networks = {.max = SIZE_MAX};
    struct config_body *body = &scene.config.body;
    *body = (struct config_body){.node_id = SERVING_NODE_ID,
                                 .config_version = body->config_version + 1};
    buf_fini(&leases); /* A view into the previous configuration is now a use after free. */
    buf_fini(&networks);
    if ((scene.settings & SETTING_NO_LEASES) == 0) {
        for (enum served_resource r = SERVED_TCP; r < SERVED_END; r++) {
            add_lease(r, &leases, &body->leases.count);
        }
    }
    if ((scene.settings & SETTING_ROUTER) != 0) {
        add_networks(&networks, &body->vpns.count);
    }
    body->leases.raw = buf_blob(&leases);
    body->vpns.raw = buf_blob(&networks);
}
