/* The addresses of a gateway's services. An address stays with its resource, unless the network is full and no device has a grant for
 * that resource (decision 0346). */
#include "authority/nouns/identity/wireguard/wireguard_group.h"
#include "authority/state/command.h"
#include "wire/messages/vpn_msg.h"

struct allocator {
    const char *gateway_id;
    uint32_t broadcast_host;
    bool has_reclaimed;
    uint8_t taken[(UINT16_MAX + 1) / 8]; /* by host number; a network is at most a /16 */
};

static int read_broadcast_host(struct fsm_ctx *x, const char *gateway_id, uint32_t *ret)
{
    char text[VPN_NETWORK_MAX_BYTES + 1];
    struct errmsg em = ERRMSG_INIT;
    struct vpn_network network;
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT service_network FROM wireguard_gateways WHERE node_id = ?",
                   gateway_id),
        text, sizeof text);
    if (rc < 0) {
        return rc;
    }
    if (vpn_subnet_parse(blob_str(text), &network, &em) != 0 || ~network.mask > UINT16_MAX) {
        return -ERR_CORRUPT;
    }
    *ret = ~network.mask;
    return 0;
}

/* Deletes the gateway's addresses of the resources in the column `id`. Takes over the statement. */
static int release_addresses(struct fsm_ctx *x, const char *gateway_id, struct db_stmt *resources)
{
    struct node_ids all = {0};
    int rc = node_ids_read(resources, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        struct db_stmt *st = fsm_select(
            x->db, "DELETE FROM wireguard_addresses WHERE gateway_id = ? AND resource_id = ?",
            gateway_id);
        db_bind_text(st, all.id[i]);
        rc = db_run(st);
    }
    node_ids_fini(&all);
    return rc;
}

static int release_from_host(struct fsm_ctx *x, const char *gateway_id, uint32_t host)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT resource_id AS id FROM wireguard_addresses WHERE"
                                    " gateway_id = ? AND host >= ? ORDER BY 1",
                                    gateway_id);
    db_bind_int(st, host);
    return release_addresses(x, gateway_id, st);
}

int fsm_gateway_trim_addresses(struct fsm_ctx *x, const char *gateway_id)
{
    uint32_t broadcast_host;
    const int rc = read_broadcast_host(x, gateway_id, &broadcast_host);
    if (rc != 0) {
        return rc;
    }
    return release_from_host(x, gateway_id, broadcast_host);
}

int fsm_gateway_delete_addresses(struct fsm_ctx *x, const char *gateway_id)
{
    return release_from_host(x, gateway_id, 0);
}

static void mark_taken(struct allocator *a, uint16_t host)
{
    a->taken[host / 8] |= (uint8_t)(1u << (host % 8));
}

static int read_taken(struct fsm_ctx *x, struct allocator *a)
{
    struct db_stmt *st = fsm_select(
        x->db, "SELECT host FROM wireguard_addresses WHERE gateway_id = ?", a->gateway_id);
    int rc;
    memset(a->taken, 0, sizeof a->taken);
    mark_taken(a, 0);
    mark_taken(a, (uint16_t)a->broadcast_host);
    while ((rc = db_step(st)) == 1) {
        mark_taken(a, (uint16_t)db_col_int(st, "host"));
    }
    db_done(st);
    return rc;
}

/* Returns 0 if the network is full. */
static uint16_t next_free_host(const struct allocator *a, uint64_t wanted)
{
    for (uint32_t i = 0; i <= a->broadcast_host; i++) {
        const uint16_t host = (uint16_t)((wanted + i) & a->broadcast_host);
        if ((a->taken[host / 8] & (1u << (host % 8))) == 0) {
            return host;
        }
    }
    return 0;
}

static int reclaim_unused(struct fsm_ctx *x, struct allocator *a)
{
    const int rc = release_addresses(x, a->gateway_id,
                                     gateway_unused_addresses(x->db, a->gateway_id));
    if (rc != 0) {
        return rc;
    }
    a->has_reclaimed = true;
    return read_taken(x, a);
}

static int assign_proposed(struct fsm_ctx *x, struct allocator *a, struct blob encoded)
{
    struct wireguard_proposal p;
    char id[UUID_TEXT_MAX];
    if (msg_decode(&wireguard_proposal_desc, MSG_STRICT, encoded, &p) != 0) {
        return fsm_wireguard_refuse_report(x, "a proposed address is malformed");
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT 1 FROM organization_resources WHERE id = ?2 AND protocol <> 'network' AND NOT"
        " EXISTS (SELECT 1 FROM wireguard_addresses WHERE gateway_id = ?1 AND resource_id = ?2)",
        a->gateway_id);
    db_bind_text(st, fsm_id(&p.resource_id, id));
    int rc = fsm_exists(st);
    if (rc != 1) {
        return rc;
    }
    if (!a->has_reclaimed && next_free_host(a, p.host) == 0 && (rc = reclaim_unused(x, a)) != 0) {
        return rc;
    }
    const uint16_t host = next_free_host(a, p.host);
    if (host == 0) {
        return 0;
    }
    mark_taken(a, host);
    st = fsm_select(x->db,
                    "INSERT INTO wireguard_addresses (gateway_id, resource_id, cluster_id, host)"
                    " VALUES (?, ?, ?, ?)",
                    a->gateway_id);
    db_bind_text(st, id);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, host);
    return db_run(st);
}

int fsm_gateway_assign_addresses(struct fsm_ctx *x, const char *gateway_id,
                                 struct mp_list proposals)
{
    struct allocator a = {.gateway_id = gateway_id};
    struct mp_reader r;
    int rc = 0;
    if (proposals.count == 0 || (rc = read_broadcast_host(x, gateway_id, &a.broadcast_host)) != 0 ||
        (rc = read_taken(x, &a)) != 0) {
        return rc;
    }
    mp_reader_init(&r, proposals.raw);
    for (uint32_t i = 0; rc == 0 && i < proposals.count; i++) {
        rc = assign_proposed(x, &a, mp_get_bin(&r, CMD_BODY_MAX));
    }
    return rc;
}
