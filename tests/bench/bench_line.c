/* A transfer of the fabric over lines as people have them, beside TCP with BBR over the same line, in turn. Network
 * namespaces of its own: root. `bench_line WORD` runs the lines whose name has that word. */
#include "bench/fabric_load.h"
#include "bench/line.h"
#include "bench/size.h"
#include "bench/unprivileged.h"

#include "base/clock.h"

#include <netinet/tcp.h>
#include <unistd.h>

#define TRANSFER_MS SIZED(5000u, 100u)
#define ROUNDS_MAX 9

static const struct {
    const char *name;
    struct line_kind kind;
    double target; /* of the ratio to TCP */
} lines[] = {
    {"40ms_loss", {100000, 20000, 5, 1000000}, 1.0},
    {"40ms", {100000, 20000, 0, 1000000}, 0.9},
    {"4ms_loss", {100000, 2000, 5, 250000}, 1.0},
    {"4ms", {100000, 2000, 0, 250000}, 0.9},
    {"lan", {900000, 100, 0, 500000}, 0.9},
    {"40ms_short_queue", {100000, 20000, 0, 100000}, 0.9},
};

static struct line line;

static double mb_s(const struct result *r)
{
    return r->seconds > 0 ? (double)r->bytes / r->seconds / 1e6 : 0;
}

/* --- the fabric: with the overlay on, as new clusters have it, and no relay --- */

static int next_hop(void *data, const struct uuid *to, enum overlay_class class,
                    const struct uuid *avoid, struct uuid *ret)
{
    (void)data;
    (void)to;
    (void)class;
    (void)avoid;
    (void)ret;
    return -ERR_UNREACHABLE;
}

static bool may_relay(void *data, const struct uuid *node)
{
    (void)data;
    (void)node;
    return true;
}

static const struct fabric_overlay overlay = {.next_hop = next_hop, .may_relay = may_relay};

static void server_ready(void)
{
    fabric_set_overlay(bench_server->f, &overlay);
}

static void far_server(int out)
{
    line_enter(&line, true);
    bench_serve(out);
}

static double fabric_transfer(void)
{
    struct addr addr;
    struct child c = bench_start(far_server, &addr);
    bench_drop_privileges();
    fabric_peer_set(bench_client->f, &bench_server->id, &addr, 1);
    bench_call("echo");
    struct feeder src;
    bench_bulk_start(&src);
    bench_turn_until(bench_forever, NULL, TRANSFER_MS);
    src.stop = true;
    struct result r = bench_disconnect(&c);
    fabric_stream_reset(src.s, -ERR_CANCELED);
    bench_turn_until(bench_forever, NULL, 5);
    bench_regain_privileges();
    return mb_s(&r);
}

/* --- TCP --- */

static void tcp_server(int out)
{
    struct addr addr;
    line_enter(&line, true);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    bench_must(addr_parse(LINE_FAR ":0", &addr, NULL) == 0 &&
                   bind(fd, (struct sockaddr *)&addr.ss, addr.len) == 0 && listen(fd, 1) == 0 &&
                   getsockname(fd, (struct sockaddr *)&addr.ss, &addr.len) == 0 &&
                   write(out, &addr, sizeof addr) == sizeof addr,
               "listen");
    int conn = accept(fd, NULL, NULL);
    static uint8_t buf[65536];
    struct result r = {0};
    uint64_t first_ns = 0;
    uint64_t last_ns = 0;
    for (ssize_t n; (n = read(conn, buf, sizeof buf)) > 0;) {
        last_ns = clock_mono_ns();
        r.bytes += first_ns == 0 ? 0 : (uint64_t)n;
        first_ns = first_ns == 0 ? last_ns : first_ns;
    }
    r.seconds = (double)(last_ns - first_ns) / 1e9;
    bench_must(write(out, &r, sizeof r) == sizeof r, "pipe");
    _exit(0);
}

static double tcp_transfer(void)
{
    struct addr addr;
    struct child c = bench_start(tcp_server, &addr);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    bench_must(setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, "bbr", 3) == 0, "BBR of this kernel");
    bench_must(connect(fd, (struct sockaddr *)&addr.ss, addr.len) == 0, "connect");
    for (uint64_t end = clock_mono_ns() + TRANSFER_MS * NS_PER_MS; clock_mono_ns() < end;) {
        bench_must(write(fd, bench_frame, sizeof bench_frame) > 0, "write");
    }
    /* What is queued by now is not waited for, as with the fabric. */
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1},
                     sizeof(struct linger));
    (void)close(fd);
    struct result r = bench_stop(&c);
    return mb_s(&r);
}

/* --- */

static void measure(size_t i, int rounds)
{
    double fabric[ROUNDS_MAX];
    double tcp[ROUNDS_MAX];
    line_start(&line, &lines[i].kind);
    for (int k = 0; k < rounds; k++) {
        fabric[k] = fabric_transfer();
        tcp[k] = tcp_transfer();
    }
    line_stop(&line);
    qsort(fabric, (size_t)rounds, sizeof fabric[0], bench_by_value);
    qsort(tcp, (size_t)rounds, sizeof tcp[0], bench_by_value);
    printf("%s: %u Mbit/s, %u ms there and back, %.1f %% lost: MB/s fabric %.1f (%.1f-%.1f), TCP "
           "%.1f (%.1f-%.1f)\n",
           lines[i].name, lines[i].kind.rate_kbps / 1000, lines[i].kind.delay_us / 500,
           lines[i].kind.loss_per_mil / 10.0, fabric[rounds / 2], fabric[0], fabric[rounds - 1],
           tcp[rounds / 2], tcp[0], tcp[rounds - 1]);
    printf("ratio line_%s_vs_tcp_bbr %.2f target %.2f\n", lines[i].name,
           fabric[rounds / 2] / tcp[rounds / 2], lines[i].target);
}

int main(int argc, char **argv)
{
    argc = bench_read_size(argc, argv);
    const char *only = argc > 1 ? argv[1] : "";
    int rounds = argc > 2 ? (int)strtol(argv[2], NULL, 10) : SIZED(3, 1);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (!line_make(&line)) {
        printf("skipped: it needs root and /dev/net/tun\n");
        return BENCH_SKIPPED;
    }
    line_enter(&line, false);
    heap_keep();
    fabric_world_init(&bench_world);
    bench_server = fabric_world_node(
        &bench_world,
        &(struct fabric_node_opts){.authority = true, .manual = true, .listen = LINE_FAR ":0"});
    bench_client = fabric_world_node(
        &bench_world, &(struct fabric_node_opts){.issuer = bench_server,
                                                 .manual = true,
                                                 .listen = LINE_NEAR ":0",
                                                 .limits = {.queue_bytes_max = QUEUE_BYTES,
                                                            .udp_payload_max = PACKET_BYTES}});
    bench_open_unprivileged(bench_client);
    bench_regain_privileges(); /* to enter the far namespace, and to select BBR */
    fabric_set_overlay(bench_client->f, &overlay);
    bench_server_ready = server_ready;
    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        if (strstr(lines[i].name, only) != NULL) {
            measure(i, rounds < ROUNDS_MAX ? rounds : ROUNDS_MAX);
        }
    }
    fabric_world_fini(&bench_world);
    return 0;
}
