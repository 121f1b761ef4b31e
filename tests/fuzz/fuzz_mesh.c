/* What members send to each other in the overlay: probes, routes, relayed packets, NAT traversal, datagram channels
 * and the fabric's own services. Four hosts run the real fabric and mesh driver (support/quic/steps.h). */
#include "fuzz.h"

#include "base/db.h"
#include "fabric/fabric_impl.h"
#include "fabric/mesh/mesh.h"
#include "fuzz/mesh/target.h"
#include "fuzz/support/seed.h"

#include <endian.h>

#define TOKENS_AT 2 /* in each mesh message */
#define FLOOD_PACKETS 150

extern const struct db_migration migrations_node[];

static struct node {
    struct member member;
    struct mesh_driver *driver;
    unsigned features;
} nodes[HOST_COUNT];

static struct db
    *node_db; /* shared, so that a host starts with the peer cache of the last one that stopped */
static uint64_t flooded_packets;

static struct node *node_of(const struct host *h)
{
    return &nodes[host_index(h)];
}

static void observe_liar(void *data, const struct fabric_peer *who)
{
    (void)data, (void)who;
    fuzz_observe("false routes reported");
}

static void start_overlay(struct host *h)
{
    struct node *n = node_of(h);
    n->member = (struct member){.db = node_db, .node_id = h->id};
    n->driver = mesh_driver_open(&(struct mesh_driver_config){
        .loop = &world.loop, .fabric = h->fabric, .member = &n->member, .liar = observe_liar});
    apply_configuration(h, n->driver, n->features);
}

static void stop_overlay(struct host *h)
{
    struct fabric_overlay_counters packets;
    struct route_counters routes;
    fabric_overlay_counters(h->fabric, &packets);
    CHECK(packets.forwarded == 0 || host_index(h) <= BACKUP);
    observe_counter(h, "forwarded", packets.forwarded);
    observe_counter(h, "fragmented", packets.fragmented);
    observe_counter(h, "resumed", h->fabric->counters.streams_resumed);
    for (size_t i = 0; i < FABRIC_DROP_COUNT; i++) {
        observe_counter(h, fabric_drop_slugs[i], packets.drops[i]);
    }
    route_counters(mesh_routes(mesh_driver_mesh(node_of(h)->driver)), &routes);
#define OBSERVE(counter) observe_counter(h, #counter, routes.counter);
    ROUTE_COUNTERS(OBSERVE)
#undef OBSERVE
    mesh_driver_close(node_of(h)->driver);
}

static void step_configure(const struct step *step)
{
    for (struct host *h = world.hosts; h < world.hosts + HOST_COUNT; h++) {
        if (h != step->from && (step->option & ON_ALL_HOSTS) == 0) {
            continue;
        }
        node_of(h)->features = step_number(step);
        if (h->fabric != NULL) {
            apply_configuration(h, node_of(h)->driver, node_of(h)->features);
        }
    }
}

static void send_with_tokens(void *data, const struct mesh_link_info *info)
{
    const struct step *step = data;
    const uint64_t tokens[] = {htobe64(info->link->token), htobe64(info->link->peer_token)};
    AUTO_BUF(message, step->payload.len);
    if (uuid_equal(&info->id, &step->to->id) && step->payload.len >= TOKENS_AT + sizeof tokens) {
        buf_add(&message, step->payload.data, step->payload.len);
        memcpy(message.data + TOKENS_AT, tokens, sizeof tokens);
        (void)fabric_datagram_send(step->from->fabric, &info->id, buf_blob(&message));
    }
}

static void step_mesh_message(const struct step *step)
{
    struct step copy = *step;
    mesh_links(mesh_driver_mesh(node_of(step->from)->driver), step->from->fabric->now_ns / 1000,
               send_with_tokens, &copy);
}

static void step_flood(const struct step *step)
{
    uint8_t datagram[MESH_MSG_MAX] = {0};
    struct overlay_packet packet;
    if (overlay_decode(step->payload, &packet) != 0) {
        return;
    }
    packet.class = (enum overlay_class)(step->option % OVERLAY_CLASSES);
    for (int i = 0; i < FLOOD_PACKETS; i++) {
        packet.sequence = ++flooded_packets;
        overlay_put_header(&packet, datagram);
        (void)fabric_datagram_send(step->from->fabric, &step->to->id,
                                   blob_of(datagram, sizeof datagram));
    }
}

static void step_pin(const struct step *step)
{
    const struct uuid via = step->option == 1 ? UUID_NIL : world.hosts[RELAY].id;
    fuzz_observe("pin: %s", err_slug(fabric_peer_pin(step->from->fabric, &step->to->id, &via)));
}

static void step_report(const struct step *step)
{
    struct mesh_driver *driver = node_of(step->from)->driver;
    struct heartbeat heartbeat;
    AUTO_BUF(documents, RPC_FRAME_MAX);
    AUTO_BUF(links, RPC_FRAME_MAX);
    AUTO_BUF(routes, RPC_FRAME_MAX);
    mesh_driver_list_doc(driver, &(struct mp_writer){&documents});
    mesh_driver_explain_doc(driver, &step->to->id, &(struct mp_writer){&documents});
    mesh_driver_report(driver, &heartbeat, &links, &routes);
    fuzz_observe("links=%u routes=%u dormant=%d nat=%s", heartbeat.links.count,
                 heartbeat.routes.count, mesh_is_dormant(mesh_driver_mesh(driver)),
                 nat_outcome_slugs[fabric_nat_outcome(step->from->fabric, &step->to->id)]);
}

static void observe_exit(void *data, const struct uuid *node_id)
{
    (void)data;
    fuzz_observe("%s has exited", host_by_id(node_id)->name);
}

/* The recipient watches the sender, as an authority watches the others. */
static void step_icmp(const struct step *step)
{
    const struct addr closed_port = network_address(host_index(step->from));
    const struct session *ss = host_session(step->to, step->from, false);
    AUTO_BUF(quoted, SIZE_MAX);
    if (ss == NULL) {
        return;
    }
    buf_add(&quoted, "\x40", 1); /* a short header */
    if ((step->option & UDP_WITH_CONNECTION_ID) != 0) {
        const ngtcp2_cid *id = ngtcp2_conn_get_dcid(ss->conn);
        buf_add(&quoted, id->data, id->datalen);
    }
    buf_add(&quoted, step->payload.data, step->payload.len);
    fabric_on_peer_exit(step->to->fabric, observe_exit, NULL);
    fabric_peer_keep(step->to->fabric, &step->from->id, true);
    network_refuse(host_index(step->to), &closed_port, buf_blob(&quoted));
    fabric_peer_probe(step->to->fabric, &step->from->id);
}

static void set_up(void)
{
    static const char *const names[HOST_COUNT] = {"relay", "backup", "client", "server"};
    static struct test_ca ca;
    test_ca_init(&ca, 0xcc, RELAY + 1);
    for (size_t i = 0; i < HOST_COUNT; i++) {
        world.hosts[i].name = names[i];
        host_certify(&world.hosts[i], &ca);
    }
    world.started = start_overlay;
    world.stopping = stop_overlay;
    CHECK(db_open("", DB_MEMORY, &node_db, NULL) == 0 &&
          db_migrate(node_db, migrations_node, NULL) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static step_fn *const actions[] = {step_configure, step_mesh_message, step_flood,
                                       step_pin,       step_report,       step_icmp};
    if (node_db == NULL) {
        set_up();
    }
    CHECK(db_exec(node_db, "DELETE FROM peer_facts", NULL) == 0);
    memset(nodes, 0, sizeof nodes);
    flooded_packets = 0;
    steps_run(blob_of(data, size), actions, ARRAY_SIZE(actions));
    return 0;
}
