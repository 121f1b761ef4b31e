#include "fuzz/mesh/target.h"

#include "fabric/mesh/mesh_intents.h"

#define LIST_BYTES_MAX 4096
#define OFFLINE_RELAYS 8

static void add_row(struct mp_list *list, struct buf *storage, const struct msg_desc *desc,
                    const void *row)
{
    AUTO_BUF(encoded, LIST_BYTES_MAX);
    msg_encode(desc, row, &encoded);
    mp_put_bin(&(struct mp_writer){storage}, buf_blob(&encoded));
    *list = (struct mp_list){.raw = buf_blob(storage), .count = list->count + 1};
}

static bool is_relay(unsigned host, unsigned features)
{
    return host == RELAY || (host == BACKUP && (features & WITH_BACKUP_RELAY) != 0) ||
           (host >= HOST_COUNT && (features & WITH_OFFLINE_RELAYS) != 0);
}

static struct mp_list list_relays(unsigned features, struct buf *storage)
{
    struct mp_list list = {.count = 0};
    for (unsigned i = 0; i < HOST_COUNT + OFFLINE_RELAYS; i++) {
        const struct config_relay relay = {.node_id = test_uuid((uint8_t)(i + 1)),
                                           .address = blob_str("relay.invalid:7440"),
                                           .roles = CONFIG_RELAY_NODE,
                                           .region = blob_str(i % 2 == 0 ? "east" : "west"),
                                           .bandwidth_mbps = 100 * i};
        if (is_relay(i, features)) {
            add_row(&list, storage, &config_relay_desc, &relay);
        }
    }
    return list;
}

/* A configuration numbers policies, paths and classes from 1. */
static struct mp_list list_intents(unsigned features, struct buf *storage)
{
    static const struct {
        unsigned feature, policy, via;
        const char *service;
    } intents[] = {
        {WITH_PREFERENCES, MESH_INTENT_PREFER + 1, MESH_VIA_NODE + 1, ""},
        {WITH_PREFERENCES, MESH_INTENT_AVOID + 1, MESH_VIA_REGION + 1, ""},
        {WITH_DIRECT_DENIED, MESH_INTENT_DENY + 1, MESH_VIA_DIRECT + 1, ""},
        {WITH_ECHO_DENIED, CONFIG_INTENT_DENY_SERVICE, MESH_VIA_ANY + 1, "echo"},
        {WITH_ALL_DENIED, MESH_INTENT_DENY + 1, MESH_VIA_ANY + 1, ""},
    };
    struct mp_list list = {.count = 0};
    AUTO_BUF(ids, LIST_BYTES_MAX);
    mp_put_uuid(&(struct mp_writer){&ids}, &world.hosts[CLIENT].id);
    mp_put_uuid(&(struct mp_writer){&ids}, &world.hosts[SERVER].id);
    for (size_t i = 0; i < ARRAY_SIZE(intents); i++) {
        const struct config_intent intent = {.intent_id = test_uuid((uint8_t)(i + 1)),
                                             .policy = intents[i].policy,
                                             .destinations = {buf_blob(&ids), 2},
                                             .via = intents[i].via,
                                             .via_node_id = world.hosts[BACKUP].id,
                                             .via_region = blob_str("east"),
                                             .qos_class = OVERLAY_RELIABLE + 1,
                                             .service_class = blob_str(intents[i].service)};
        if ((features & intents[i].feature) != 0) {
            add_row(&list, storage, &config_intent_desc, &intent);
        }
    }
    return list;
}

static void add_lease(const struct host *h, struct mp_list *list, struct buf *storage)
{
    static const uint8_t device_key[PKI_KEY_BYTES];
    AUTO_BUF(egress, LIST_BYTES_MAX);
    mp_put_uuid(&(struct mp_writer){&egress}, &world.hosts[SERVER].id);
    add_row(list, storage, &config_lease_desc,
            &(struct config_lease){.lease_id = test_uuid(1),
                                   .device_key = blob_of(device_key, sizeof device_key),
                                   .entry_node_id = world.hosts[CLIENT].id,
                                   .resource_id = test_uuid(1),
                                   .resource_name = blob_str("shell"),
                                   .protocol = blob_str("ssh"),
                                   .login = blob_str("alice"),
                                   .expires_at_ms = INT64_MAX,
                                   .egress = {buf_blob(&egress), 1},
                                   .serves = host_index(h) == SERVER});
}

void apply_configuration(struct host *h, struct mesh_driver *driver, unsigned features)
{
    static const struct config_qos rate_limit = {.channel_class = OVERLAY_BULK + 1,
                                                 .rate_kbps = 500,
                                                 .floor_permille = 100,
                                                 .droppable = true};
    AUTO_BUF(relays, LIST_BYTES_MAX);
    AUTO_BUF(intents, LIST_BYTES_MAX);
    AUTO_BUF(leases, LIST_BYTES_MAX);
    AUTO_BUF(qos, LIST_BYTES_MAX);
    struct config config = {.body = {.relays = list_relays(features, &relays),
                                     .intents = list_intents(features, &intents)}};
    if ((features & WITH_LEASE) != 0) {
        add_lease(h, &config.body.leases, &leases);
    }
    if ((features & WITH_RATE_LIMIT) != 0) {
        add_row(&config.body.qos, &qos, &config_qos_desc, &rate_limit);
    }
    for (unsigned i = 0; i < HOST_COUNT; i++) {
        const struct addr address = network_address(i);
        if (is_relay(i, features) && i != host_index(h)) {
            fabric_peer_set(h->fabric, &world.hosts[i].id, &address, 1);
        }
    }
    mesh_driver_directory(driver, &config);
}
