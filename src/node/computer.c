#include "node/computer.h"

#include "node/node_impl.h"

#include "client/daemon/background.h"
#include "base/clock.h"
#include "client/daemon/computer.h"
#include "base/file.h"
#include "base/log.h"
#include "base/os/files.h"
#include "fabric/obstacles.h"
#include "node/local_api.h"
#include "package/build.h"
#include "wire/http/fallback_addresses.h"

#include <signal.h>
#include <unistd.h>

#define COMPUTER_PARTS(P) \
    P(rights)             \
    P(synthetic)          \
    P(cut_off)            \
    P(overlay)            \
    P(fallback)           \
    P(disk)               \
    P(access)             \
    P(computer)

COMPUTER_PARTS(PART_DECLARATION)

#define LOOK_MS 5000

static void look(uv_timer_t *t)
{
    struct node *n = t->data;
    struct access_counts now;
    access_counts(n->access, &now);
    uint64_t now_ms = clock_mono_ms();
    if (now.clients > 0 || now.came != n->computer.came) {
        n->computer.used_ms = now_ms;
        n->computer.came = now.came;
    } else if (now_ms - n->computer.used_ms >= n->computer.idle_ms &&
               background_may_end(n->member->data_dir, COMPUTER_LOCK)) {
        char path[ACCESS_SOCKET_MAX];
        access_socket_path(n->member->data_dir, path);
        (void)unlink(path);
        log_info(LOG_BASE, "stopping the idle client node",
                 "next=\"the node starts again on demand\"");
        node_stop(n);
    }
}

static void on_stop_signal(uv_signal_t *h, int signum)
{
    log_info(LOG_BASE, "stopping", "signal=%d", signum);
    node_stop(h->data);
}

static void stop_on_signal(struct node *n, uv_signal_t *h, int signum)
{
    CHECK(uv_signal_init(&n->loop, h) == 0);
    h->data = n;
    CHECK(uv_signal_start(h, on_stop_signal, signum) == 0);
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    stop_on_signal(n, &n->computer.sigint, SIGINT);
    stop_on_signal(n, &n->computer.sigterm, SIGTERM);
    const uint64_t idle_ms = n->computer.idle_ms = background_idle_ms();
    CHECK(uv_timer_init(&n->loop, &n->computer.timer) == 0);
    n->computer.timer.data = n;
    n->computer.used_ms = clock_mono_ms();
    if (idle_ms > 0) {
        uint64_t every_ms = idle_ms < 2 * LOOK_MS ? idle_ms / 2 : LOOK_MS;
        CHECK(uv_timer_start(&n->computer.timer, look, every_ms, every_ms) == 0);
    }
    return 0;
}

static void part_close(struct node *n)
{
    uv_close((uv_handle_t *)&n->computer.timer, NULL);
    uv_close((uv_handle_t *)&n->computer.sigint, NULL);
    uv_close((uv_handle_t *)&n->computer.sigterm, NULL);
}

/* The status document has the same fields on every node. These belong to parts that a client device lacks. */
static void put_host_fields(struct mp_writer *w, struct mp_doc *doc)
{
    static const char *const lists[] = {"faults", "doors_open", "doors_closed"};
    static const char *const counts[] = {
        "configs_kept",   "configs_kept_version", "networks", "networks_led", "workloads",
        "workloads_well", "workloads_unconfined"};
    char release[24];
    mp_doc_bool(w, doc, "faults_allowed", false);
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        mp_doc_key(w, doc, lists[i]);
        mp_put_array(w, 0);
    }
    for (size_t i = 0; i < ARRAY_SIZE(counts); i++) {
        mp_doc_int(w, doc, counts[i], 0);
    }
    (void)snprintf(release, sizeof release, "%llu", (unsigned long long)build_own()->number);
    mp_doc_str(w, doc, "package_version", build_own()->version);
    mp_doc_str(w, doc, "release", release);
    mp_doc_str(w, doc, "release_state", release_state_word(RELEASE_IDLE));
    mp_doc_str(w, doc, "programs_release", release);
    mp_doc_str(w, doc, "programs_version", build_own()->version);
    mp_doc_str(w, doc, "keyless_ssh", "off");
}

static bool reaches_relay(const struct node *n, const struct config *cfg)
{
    struct config_iter it;
    struct config_relay relay;
    config_iter_relays(&it, &cfg->body);
    while (config_next(&it, &config_relay_desc, &relay) == 1) {
        if (fabric_is_neighbour(n->fabric, &relay.node_id)) {
            return true;
        }
    }
    return false;
}

/* Returns NULL if no obstacle to relayed sessions is known. */
static const char *find_relay_error(const struct node *n)
{
    const struct config *cfg = agent_in_force(n->agent);
    if (!fabric_relay_self_test(n->fabric)) {
        return "relay_self_test";
    }
    if (cfg == NULL || !reaches_relay(n, cfg)) {
        return "relay_unreachable";
    }
    return fabric_relayed_dials_fail(n->fabric) ? "relay_unanswered" : NULL;
}

static void put_client_status(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    struct addr denied;
    if (fabric_local_network_is_denied(n->fabric, &denied)) {
        char address[ADDR_TEXT_MAX];
        addr_format(&denied, address);
        mp_doc_str(w, doc, "local_network_denied", address);
    }
    const char *relay_error = find_relay_error(n);
    if (relay_error != NULL) {
        mp_doc_str(w, doc, "relay_error", relay_error);
    }
    put_host_fields(w, doc);
}

const struct part computer_part = {
    .open = part_open, .document = put_client_status, .close = part_close};

static void add_local_api(struct node *n, struct access_config *config)
{
    (void)n;
    config->background = true;
    config->local_api = local_api_request;
}

static const struct part *const computer_parts[] = {COMPUTER_PARTS(PART_POINTER) NULL};
static const struct node_kind computer_kind = {.parts = computer_parts,
                                               .is_client = true,
                                               .answer = local_api_answer,
                                               .configure_access = add_local_api};

/* Waits for the process before this one, which may still be ending. */
static void wait_for_data(const char *data_dir)
{
    char *path = path_join(data_dir, "lock");
    int fd = os_open(path, O_RDWR | O_CREAT, 0600);
    if (fd >= 0) {
        (void)os_lock(fd, true);
        close(fd);
    }
    free(path);
}

int node_run_computer(const char *data_dir)
{
    struct errmsg em = ERRMSG_INIT;
    wait_for_data(data_dir);
    heap_keep();
    file_allow_many();
    log_start_writer();
    const struct cli_run options = {.data_dir = data_dir,
                                    .https_fallback = getenv(FALLBACK_VARIABLE)};
    struct node n = {.options = &options, .kind = &computer_kind};
    int rc = node_serve(&n, &em);
    if (rc != 0) {
        log_error(LOG_BASE, "cannot start the client node", "why=\"%s\"", em.text);
    }
    log_flush(NODE_STOP_LOG_MS);
    return rc != 0;
}
