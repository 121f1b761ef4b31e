/* Ordinary nodes as their authority sees them, many in one process: each has a session of its own, takes its
 * configuration and sends heartbeats, spread over the interval. Each runs the product's overlay as its configuration
 * says. It neither verifies nor stores the configuration.
 * A line "mark" on standard input asks how long it takes from then on until each of them has a new
 * configuration; "marked" confirms it, and one of JSON answers, when all have or after ten minutes.
 * "end", or the end of the input, ends it.
 * Each has a loop of its own, and one epoll says whose turn it is: a fabric looks after itself in every turn of
 * its loop, which would be all of them for each packet.
 * usage: load_nodes OWNER_DIR KEYS FIRST COUNT AUTHORITY_ID AUTHORITY_ADDR INTERVAL_MS
 * KEYS as load_rap leaves them; FIRST and COUNT of its files by name. */
#include "load_identity.h"

#include "agent/agent_impl.h"
#include "agent/host.h"
#include "agent/uplink.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/rng.h"
#include "fabric/fabric_impl.h"
#include "fabric/mesh/mesh.h"
#include "node/overlay/mesh_driver.h"
#include "package/build.h"
#include "wire/node_msg.h"

#include <dirent.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

extern const struct db_migration migrations_node[];

#define MARK_MS 600000
#define TICK_MS 25
#define BEGIN_EVERY_MS 25 /* one of them; a busy machine has several begin in a turn that comes late */

struct node {
    struct nodes *all;
    uv_loop_t loop;
    struct uuid id;
    struct uuid process;
    struct member member;
    struct mesh_driver *mesh; /* NULL: the overlay is off */
    struct fabric *fabric;
    struct fabric_stream *config;
    struct fabric_call heartbeat;
    bool asking;
    uint64_t beat_ms;  /* the next one */
    uint64_t retry_ms; /* without a subscription: when to try again */
    uint32_t failures;
    uint64_t version, epoch, audit_seq;
    uint8_t audit_head[PKI_HASH_BYTES];
    uint64_t got_ms; /* its newest configuration */
};

struct nodes {
    int poll;
    struct load_ca ca;
    struct uuid authority;
    struct addr address;
    struct db *db; /* one node.db for all, in memory */
    struct buf facts, capabilities;
    uint32_t capabilities_count;
    struct node *node;
    uint64_t *due_ms; /* of each node: its loop's next timer */
    unsigned count, begun;
    uint64_t began_ms;             /* the first one */
    uint64_t interval_ms, mark_ms; /* mark_ms 0: nobody waits */
    uint64_t beats, failed, retries;
    bool ending;
};

static uint64_t now_ms(void)
{
    return clock_mono_ns() / 1000000;
}

static void answered(struct fabric_call *call, int rc, struct blob body)
{
    struct node *n = container_of(call, struct node, heartbeat);
    (void)body;
    n->asking = false;
    n->all->beats += rc == 0;
    if (rc != 0 && !n->all->ending && n->all->failed++ == 0) {
        char id[UUID_TEXT_MAX];
        uuid_format(&n->id, id);
        fprintf(stderr, "load_nodes: first lost heartbeat, of node %s: %s\n", id, err_slug(rc));
    }
}

/* The fields are those of heartbeat_send. */
static void beat(struct node *n)
{
    const struct nodes *all = n->all;
    struct buf body;
    struct buf links;
    struct buf routes;
    struct heartbeat hb = {
        .epoch = n->epoch,
        .config_version = n->version,
        .health = blob_str("healthy"),
        .agent_version = blob_str(build_version()),
        .facts = buf_blob(&all->facts),
        .capabilities = {.raw = buf_blob(&all->capabilities), .count = all->capabilities_count},
        .address = blob_str(n->member.address),
        .sent_at_ms = clock_wall_ms(),
        .process = n->process,
        .audit_seq = n->audit_seq,
        .audit_head = blob_of(n->audit_head, sizeof n->audit_head),
    };
    buf_init(&body, RPC_FRAME_MAX);
    buf_init(&links, LINKS_MAX * SAMPLE_BYTES_MAX);
    buf_init(&routes, ROUTE_SAMPLES_MAX * SAMPLE_BYTES_MAX);
    if (n->mesh != NULL) {
        mesh_driver_report(n->mesh, &hb, &links, &routes);
    }
    msg_encode(&heartbeat_desc, &hb, &body);
    buf_fini(&links);
    buf_fini(&routes);
    n->asking = fabric_call_start(n->fabric, &n->heartbeat, &n->all->authority, "heartbeat",
                                  buf_blob(&body), 10000, answered) == 0;
    buf_fini(&body);
}

static void on_liar(void *data, const struct fabric_peer *who)
{
    (void)data;
    (void)who;
    fatal("load_nodes: a neighbour without a relay role advertises routes");
}

static void configure_overlay(struct node *n, const struct config *cfg)
{
    struct config_mesh mesh;
    config_mesh(cfg, &mesh);
    if (mesh.overlay && n->mesh == NULL) {
        n->mesh = mesh_driver_open(&(struct mesh_driver_config){
            .loop = &n->loop, .fabric = n->fabric, .member = &n->member, .liar = on_liar});
    }
    if (n->mesh != NULL) {
        mesh_driver_directory(n->mesh, cfg);
    }
}

static void on_config(struct fabric_stream *s, void *data, struct blob frame)
{
    struct node *n = data;
    struct signed_config all;
    struct config_body body;
    (void)s;
    if (msg_decode(&signed_config_desc, MSG_LENIENT, frame, &all) == 0 &&
        msg_decode(&config_body_desc, MSG_LENIENT, all.body, &body) == 0) {
        n->epoch = body.epoch;
        n->version = body.config_version;
        n->got_ms = now_ms();
        n->failures = 0;
        n->audit_seq = body.audit_seq;
        CHECK(body.audit_head.len == sizeof n->audit_head);
        memcpy(n->audit_head, body.audit_head.data, sizeof n->audit_head);
        configure_overlay(n, &(struct config){.body = body});
    }
}

static void on_config_closed(struct fabric_stream *s, void *data, int rc)
{
    struct node *n = data;
    (void)s;
    (void)rc;
    n->config = NULL;
    n->all->retries++;
    n->retry_ms = now_ms() + backoff_delay_ms(n->failures++, UPLINK_RETRY_MIN_MS,
                                              UPLINK_RETRY_MAX_MS, rng_u64());
}

static void subscribe(struct node *n)
{
    static const struct fabric_stream_vtab vtab = {.frame = on_config, .closed = on_config_closed};
    const struct fabric_stream_to to = {
        .node_id = n->all->authority, .service = "config", .prompt = true, .routine = true};
    const struct config_subscribe msg = {.epoch = 0};
    struct buf frame;
    buf_init(&frame, 256);
    msg_encode(&config_subscribe_desc, &msg, &frame);
    CHECK(fabric_stream_open(n->fabric, &to, &vtab, n, &n->config) == 0);
    CHECK(fabric_stream_send(n->config, buf_blob(&frame)) == 0);
    buf_fini(&frame);
}

static int compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* How many nodes have a route to the authority, which is their relay. */
static unsigned count_routed(const struct nodes *all)
{
    unsigned count = 0;
    for (unsigned i = 0; i < all->count; i++) {
        struct uuid next;
        count += all->node[i].mesh != NULL &&
                 mesh_next_hop(mesh_driver_mesh(all->node[i].mesh), &all->authority, NULL,
                               clock_mono_ns() / 1000, &next) == ROUTE_NONE;
    }
    return count;
}

static void report(struct nodes *all, uint64_t now)
{
    uint64_t *took = xcalloc(all->count, sizeof *took);
    unsigned n = 0;
    for (unsigned i = 0; i < all->count; i++) {
        if (all->node[i].got_ms >= all->mark_ms) {
            took[n++] = all->node[i].got_ms - all->mark_ms;
        }
    }
    if (n == all->count || now - all->mark_ms >= MARK_MS) {
        qsort(took, n, sizeof *took, compare);
        printf("{\"nodes\":%u,\"reached\":%u,\"p50_ms\":%llu,\"p99_ms\":%llu,\"max_ms\":%llu,"
               "\"heartbeats\":%llu,\"failed\":%llu,\"retries\":%llu,\"routed\":%u}\n",
               all->count, n, (unsigned long long)(n == 0 ? 0 : took[n / 2]),
               (unsigned long long)(n == 0 ? 0 : took[(n - 1) * 99 / 100]),
               (unsigned long long)(n == 0 ? 0 : took[n - 1]), (unsigned long long)all->beats,
               (unsigned long long)all->failed, (unsigned long long)all->retries,
               count_routed(all));
        (void)fflush(stdout);
        all->mark_ms = 0;
    }
    free(took);
}

/* A real node waits in its loop's poll: it reads before its timers run, and answers what it has read before it waits
 * again. A loop that is run from outside begins with its timers and ends with its poll. */
static void run(struct node *n)
{
    const uint64_t *packets = &n->fabric->counters.packets_in;
    uint64_t answered;
    int wait_ms;
    receiver_read(n->fabric, false);
    do {
        answered = *packets;
        (void)uv_run(&n->loop, UV_RUN_NOWAIT);
        wait_ms = uv_backend_timeout(&n->loop);
    } while ((wait_ms == 0 || answered != *packets) && uv_loop_alive(&n->loop));
    n->all->due_ms[n - n->all->node] = wait_ms < 0 ? UINT64_MAX : now_ms() + (uint64_t)wait_ms;
}

static void tick(struct nodes *all, uint64_t now)
{
    all->began_ms = all->begun == 0 ? now : all->began_ms;
    while (all->begun < all->count && now >= all->began_ms + all->begun * BEGIN_EVERY_MS) {
        all->node[all->begun].beat_ms = now + all->interval_ms * all->begun / all->count;
        all->begun++;
    }
    for (unsigned i = 0; i < all->begun; i++) {
        struct node *n = &all->node[i];
        if (n->config == NULL && now >= n->retry_ms) {
            subscribe(n);
            if (!n->asking) {
                beat(n); /* An authority sends a configuration only after a heartbeat. */
            }
            all->due_ms[i] = now;
        }
        if (now >= n->beat_ms && !n->asking && n->got_ms != 0) {
            beat(n);
            all->due_ms[i] = now;
            n->beat_ms = now + all->interval_ms;
        }
    }
    if (all->mark_ms != 0) {
        report(all, now);
    }
}

static void end(struct nodes *all)
{
    all->ending = true;
    for (unsigned i = 0; i < all->count; i++) {
        struct node *n = &all->node[i];
        mesh_driver_close(n->mesh);
        fabric_close(n->fabric, NULL, NULL);
        (void)uv_run(&n->loop, UV_RUN_DEFAULT);
        CHECK(uv_loop_close(&n->loop) == 0);
    }
}

/* Until standard input says so. */
static void serve(struct nodes *all)
{
    struct epoll_event ready[256];
    char line[64];
    uint64_t ticked = 0;
    bool started = false; /* a configuration that came before the first mark would never count */
    for (;;) {
        int count = epoll_wait(all->poll, ready, ARRAY_SIZE(ready), 5);
        for (int i = 0; i < count; i++) {
            if (ready[i].data.ptr != NULL) {
                run(ready[i].data.ptr);
                continue;
            }
            ssize_t len = read(STDIN_FILENO, line, sizeof line);
            if (len <= 0 || line[0] == 'e') {
                return;
            }
            all->mark_ms = now_ms();
            started = true;
            (void)puts("marked");
            (void)fflush(stdout);
        }
        uint64_t now = now_ms();
        if (started && now - ticked >= TICK_MS) {
            ticked = now;
            tick(all, now);
        }
        for (unsigned i = 0; i < all->count; i++) {
            if (now >= all->due_ms[i]) {
                run(&all->node[i]);
            }
        }
    }
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* The names of all keys, in order. */
static char **read_names(const char *folder, size_t *ret_count)
{
    char **names = NULL;
    size_t count = 0;
    DIR *d = opendir(folder);
    CHECK(d != NULL);
    for (struct dirent *e = readdir(d); e != NULL; e = readdir(d)) {
        if (e->d_name[0] != '.') {
            names = xrealloc(names, (count + 1) * sizeof *names);
            names[count++] = xstrdup(e->d_name);
        }
    }
    (void)closedir(d);
    qsort(names, count, sizeof *names, by_name);
    *ret_count = count;
    return names;
}

static int open_node(struct nodes *all, struct node *n, unsigned number, const char *folder,
                     const char *name, struct errmsg *em)
{
    struct pki_key *key = NULL;
    struct fabric_config config = {.loop = &n->loop};
    char *path = path_join(folder, name);
    char address[32]; /* of its own, as limits go by address */
    (void)snprintf(address, sizeof address, "127.2.%u.%u:0", number / 250, number % 250 + 1);
    n->all = all;
    n->heartbeat.routine = true;
    CHECK(uv_loop_init(&n->loop) == 0);
    struct epoll_event ev = {.events = EPOLLIN, .data.ptr = n};
    CHECK(epoll_ctl(all->poll, EPOLL_CTL_ADD, uv_backend_fd(&n->loop), &ev) == 0);
    int rc = uuid_parse(name, &n->id);
    rc = rc != 0 ? rc : pki_key_load(path, NULL, &key, em);
    rc = rc != 0 ? rc : addr_parse(address, &config.listen, em);
    rc = rc != 0 ? rc : load_fabric_open(&all->ca, &n->id, key, false, config, &n->fabric, em);
    if (rc == 0) {
        struct addr local;
        fabric_local_addr(n->fabric, &local);
        n->member = (struct member){.db = all->db, .node_id = n->id};
        addr_format(&local, n->member.address);
        rng_bytes(n->process.b, sizeof n->process.b);
        fabric_peer_set(n->fabric, &all->authority, &all->address, 1);
    }
    pki_key_free(key);
    free(path);
    return rc;
}

static int open_nodes(struct nodes *all, const char *folder, unsigned first, struct errmsg *em)
{
    size_t count;
    char **names = read_names(folder, &count);
    int rc = first + all->count > count ? errmsg_set(em, -ERR_INVALID, "only %zu keys", count) : 0;
    all->node = xcalloc(all->count, sizeof *all->node);
    all->due_ms = xcalloc(all->count, sizeof *all->due_ms);
    for (unsigned i = 0; i < all->count && rc == 0; i++) {
        rc = open_node(all, &all->node[i], first + i, folder, names[first + i], em);
    }
    for (size_t i = 0; i < count; i++) {
        free(names[i]);
    }
    free(names);
    return rc;
}

int main(int argc, char **argv)
{
    static struct nodes all;
    struct errmsg em = ERRMSG_INIT;
    struct rlimit files = {0};
    if (argc != 8 || uuid_parse(argv[5], &all.authority) != 0 ||
        addr_parse(argv[6], &all.address, &em) != 0) {
        fprintf(stderr, "usage: load_nodes OWNER_DIR KEYS FIRST COUNT AUTHORITY_ID AUTHORITY_ADDR "
                        "INTERVAL_MS\n");
        return 2;
    }
    log_set_level(LOG_ERROR);
    (void)getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
    struct epoll_event in = {.events = EPOLLIN, .data.ptr = NULL};
    all.poll = epoll_create1(0);
    CHECK(all.poll >= 0 && epoll_ctl(all.poll, EPOLL_CTL_ADD, STDIN_FILENO, &in) == 0);
    all.count = (unsigned)strtoul(argv[4], NULL, 10);
    all.interval_ms = strtoul(argv[7], NULL, 10);
    int rc = load_ca_open(argv[1], &all.authority, &all.ca, &em);
    buf_init(&all.facts, RPC_FRAME_MAX);
    buf_init(&all.capabilities, RPC_FRAME_MAX);
    agent_facts(&all.facts);
    host_report_capabilities(argv[2], &all.capabilities, &all.capabilities_count);
    rc = rc != 0 ? rc : db_open(NULL, DB_MEMORY, &all.db, &em);
    rc = rc != 0 ? rc : db_migrate(all.db, migrations_node, &em);
    rc = rc != 0 ? rc : open_nodes(&all, argv[2], (unsigned)strtoul(argv[3], NULL, 10), &em);
    if (rc != 0) {
        fprintf(stderr, "load_nodes: %s: %s\n", err_slug(rc), em.text);
        return 1;
    }
    serve(&all);
    end(&all);
    free(all.node);
    free(all.due_ms);
    db_close(all.db);
    buf_fini(&all.facts);
    buf_fini(&all.capabilities);
    load_ca_fini(&all.ca);
    return 0;
}
