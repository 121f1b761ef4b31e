/* All that a member can ask for, as fast as it is answered; a relay tells of nodes that there are not, besides. */
#include "attacker.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/rng.h"
#include "wire/messages/access_msg.h"
#include "wire/cmd.h"
#include "wire/messages/mesh_msg.h"

#define CALLS 64 /* under way */
#define TURN_MS 20

struct flood {
    const struct args *a;
    uv_loop_t loop;
    uv_timer_t timer;
    struct fabric *fabric;
    struct uuid server, self;
    struct addr address;
    struct fabric_call call[CALLS];
    bool busy[CALLS];
    uint64_t end_ms, asked, answered, refused, routes;
    uint64_t token, peer_token; /* of the link that a relay has with its neighbour; 0: none yet */
    uint32_t number;
};

/* What goes to `lease`, where people's questions and reports of sessions come in. */
static void put_access(const struct flood *fl, uint64_t verb, struct buf *out)
{
    uint8_t made_up[64];
    struct buf report;
    rng_bytes(made_up, sizeof made_up);
    struct access_request rq = {.verb = verb,
                                .signature = blob_of(made_up, 64),
                                .device_key = blob_of(made_up, 32),
                                .code_hash = blob_of(made_up + 32, 32)};
    const struct session_report said = {.session_id = uuid_new(),
                                        .event = 1 + made_up[0] % 5,
                                        .egress_node_id = fl->self,
                                        .entry_node_id = fl->self,
                                        .lease_id = uuid_new(),
                                        .resource_id = uuid_new(),
                                        .resource_name = blob_str("payroll"),
                                        .login = blob_str("somebody"),
                                        .device_key = blob_of(made_up, 32),
                                        .opened_at_ms = clock_wall_ms(),
                                        .closed_at_ms = clock_wall_ms()};
    buf_init(&report, CMD_BODY_MAX);
    if (verb == ACCESS_REPORT) {
        msg_encode(&session_report_desc, &said, &report);
        rq.report = buf_blob(&report);
    }
    msg_encode(&access_request_desc, &rq, out);
    buf_fini(&report);
}

/* Of a node that is well, ill, and somebody else each time. */
static void put_heartbeat(const struct flood *fl, struct buf *out)
{
    char facts[64];
    (void)snprintf(facts, sizeof facts, "{\"os\": \"%llu\"}", (unsigned long long)fl->asked);
    msg_encode(&heartbeat_desc,
               &(struct heartbeat){.health = blob_str(fl->asked % 2 == 0 ? "healthy" : "degraded"),
                                   .agent_version = blob_str(facts + 8),
                                   .facts = blob_str(facts),
                                   .process = uuid_new(),
                                   .node_id = fl->self},
               out);
}

static const char *next_question(struct flood *fl, struct buf *out)
{
    static const struct {
        const char *service, *body;
        uint64_t verb;
    } all[] = {{"lease", NULL, ACCESS_LOGIN}, {"lease", NULL, ACCESS_WHOAMI},
               {"lease", NULL, ACCESS_LEASE}, {"lease", NULL, ACCESS_REPORT},
               {"heartbeat", NULL, 0},        {"renew", "renew", 0},
               {"witness", "statement", 0},   {"op", "op:token.create", 0},
               {"clock", "renew", 0},         {"report", "statement", 0},
               {"recovery", "statement", 0},  {"issuer", "renew", 0},
               {"workload.log", "renew", 0},  {"none", "renew", 0}};
    size_t i = fl->asked % ARRAY_SIZE(all);
    if (all[i].verb != 0) {
        put_access(fl, all[i].verb, out);
    } else if (all[i].body == NULL) {
        put_heartbeat(fl, out);
    } else {
        build_body(fl->a, all[i].body, out);
    }
    return all[i].service;
}

static void on_answer(struct fabric_call *call, int rc, struct blob body)
{
    struct flood *fl = call->data;
    (void)body;
    fl->busy[call - fl->call] = false;
    fl->answered += call->answered;
    fl->refused += rc != 0;
}

static void ask(struct flood *fl)
{
    for (size_t i = 0; i < CALLS; i++) {
        if (!fl->busy[i]) {
            struct buf body;
            buf_init(&body, 1u << 20);
            const char *service = next_question(fl, &body);
            fl->call[i].data = fl;
            fl->busy[i] = fabric_call_start(fl->fabric, &fl->call[i], &fl->server, service,
                                            buf_blob(&body), 5000, on_answer) == 0;
            fl->asked++;
            buf_fini(&body);
        }
    }
}

/* --- a relay --- */

/* Whoever probes us is told that the link works, and has our routes. */
static void on_datagram(void *data, const struct fabric_peer *from, struct blob payload)
{
    struct flood *fl = data;
    struct mesh_probe m;
    uint8_t out[MESH_MSG_MAX];
    if (mesh_probe_decode(payload, &m) != 0 || m.type != MESH_PROBE) {
        return;
    }
    fl->peer_token = m.token;
    const struct mesh_probe back = {.type = MESH_PROBE_ANSWER,
                                    .token = fl->token,
                                    .peer_token = m.token,
                                    .seq = m.seq,
                                    .received = m.seq};
    const struct mesh_probe own = {.type = MESH_PROBE,
                                   .token = fl->token,
                                   .peer_token = m.token,
                                   .seq = m.seq,
                                   .received = m.seq};
    (void)fabric_datagram_send(fl->fabric, &from->identity.node_id,
                               blob_of(out, mesh_probe_encode(&back, out)));
    (void)fabric_datagram_send(fl->fabric, &from->identity.node_id,
                               blob_of(out, mesh_probe_encode(&own, out)));
}

static void tell_routes(struct flood *fl)
{
    uint8_t out[MESH_MSG_MAX];
    struct mesh_routes m = {.token = fl->token,
                            .peer_token = fl->peer_token,
                            .number = ++fl->number,
                            .count = MESH_ROUTES_ENTRIES_MAX};
    m.entry[0] = (struct mesh_route_entry){.dst = fl->self, .seqno = 1};
    for (uint32_t i = 1; i < m.count; i++) {
        m.entry[i] = (struct mesh_route_entry){
            .dst = uuid_new(), .seqno = 1, .metric = 1, .hops = 1};
    }
    fl->routes += fabric_datagram_send(fl->fabric, &fl->server,
                                       blob_of(out, mesh_routes_encode(&m, out))) == 0;
}

/* --- all of it --- */

/* That our key is this node's: ordinary nodes ask for it. */
static int show_proof(void *data, struct buf *out)
{
    const struct flood *fl = data;
    struct errmsg em = ERRMSG_INIT;
    const char *path = arg(fl->a, "shows");
    return path == NULL ? -ERR_NOT_FOUND : file_read(path, out, &em);
}

static void on_turn(uv_timer_t *t)
{
    struct flood *fl = t->data;
    if (clock_mono_ms() >= fl->end_ms) {
        uv_close((uv_handle_t *)t, NULL);
        fabric_close(fl->fabric, NULL, NULL);
        return;
    }
    ask(fl);
    for (int i = 0; fl->peer_token != 0 && i < 10; i++) {
        tell_routes(fl);
    }
}

int attack_flood(const struct args *a)
{
    struct errmsg em = ERRMSG_INIT;
    struct pki_cert leaf;
    struct forged own;
    struct flood *fl = xcalloc(1, sizeof *fl);
    load_member(arg_must(a, "member"), &own);
    CHECK(uv_loop_init(&fl->loop) == 0 && pki_cert_parse(own.chain[0], &leaf, NULL) == 0);
    fl->a = a;
    fl->server = server_id(a);
    fl->self = leaf.node_id;
    fl->end_ms = clock_mono_ms() + (uint64_t)arg_number(a, "seconds", 10) * 1000;
    struct pki_trust *trust = pki_trust_new(&leaf.cluster_id);
    struct fabric_config fc = {.loop = &fl->loop,
                               .cluster_id = leaf.cluster_id,
                               .trust = trust,
                               .data = fl,
                               .own_proof = show_proof};
    fl->fabric = open_fabric(a, &own, own.chain[own.count - 1], trust, &fc);
    if (addr_parse(arg_must(a, "to"), &fl->address, &em) != 0) {
        give_up("%s", em.text);
    }
    fabric_peer_set(fl->fabric, &fl->server, &fl->address, 1);
    fabric_peer_keep(fl->fabric, &fl->server, true);
    if (arg(a, "relay") != NULL) {
        rng_bytes(&fl->token, sizeof fl->token);
        fabric_on_datagram(fl->fabric, on_datagram, fl);
    }
    fl->timer.data = fl;
    CHECK(uv_timer_init(&fl->loop, &fl->timer) == 0);
    CHECK(uv_timer_start(&fl->timer, on_turn, 0, TURN_MS) == 0);
    (void)uv_run(&fl->loop, UV_RUN_DEFAULT);
    say_begin();
    say_number("asked", (double)fl->asked);
    say_number("answered", (double)fl->answered);
    say_number("refused", (double)fl->refused);
    say_number("routes", (double)fl->routes);
    say_end();
    return 0;
}
