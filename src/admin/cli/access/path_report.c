#include "admin/cli/access/path_report.h"

#include "client/daemon/ask.h"

/* The request blocks the caller's loop. That delays no data, because a node that does not answer forwards none. */
#define ASK_TIMEOUT_MS 250
/* A round of NAT traversal takes up to three seconds. Later changes are rare. */
#define EARLY_POLLS 8
#define EARLY_POLL_MS 500
#define LATE_POLL_MS 10000

#define FORWARD_PORT                                                                               \
    "ask an administrator to forward the serving node's UDP port (7400 by default) to it, or use " \
    "IPv6 at both ends"
#define PUBLIC_RELAY "ask an administrator for a relay or authority with a public address"
#define RETRIES "wait: the node retries automatically"

static const struct path_reason reasons[] = {
    {"not_tried", "no direct path has been tried yet", "", false},
    {"in_progress", "the search for a direct path is still running", "", false},
    {"denied", "a routing intent forbids the direct path", "", false},
    {"no_lease", "the serving node has not received the lease yet", RETRIES, false},
    {"unsupported", "the serving node's version has no NAT traversal",
     "ask an administrator to upgrade the serving node", true},
    {"https", "this network blocks UDP, and the HTTPS fallback is in use",
     "allow outbound UDP in this network's firewall", true},
    {"udp_throttled", "this network throttles UDP, and the HTTPS fallback is in use",
     "ask this network's operator to lift the limit on UDP", true},
    {"https_forced", "the HTTPS fallback is forced by the setting `always`", "", false},
    {"no_observer", "no relay or authority can see this host's public address", PUBLIC_RELAY, true},
    {"peer_no_observer", "no relay or authority can see the serving node's public address",
     PUBLIC_RELAY, true},
    {"local_random_ports", "this network's NAT maps ports at random", FORWARD_PORT, true},
    {"peer_random_ports", "the serving node's NAT maps ports at random", FORWARD_PORT, true},
    {"both_random_ports", "the NATs at both ends map ports at random", FORWARD_PORT, true},
    {"no_answer", "a NAT or firewall dropped every probe of the direct path", FORWARD_PORT, true},
    {"rate_limited", "the serving node is at its limit of NAT traversal attempts", RETRIES, true},
    {"interrupted", "the search for a direct path was interrupted", RETRIES, false},
};

const struct path_reason *path_reason_find(const char *slug)
{
    static const struct path_reason unknown = {"relayed", "no direct path was found", "", false};
    for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
        if (strcmp(reasons[i].slug, slug) == 0) {
            return &reasons[i];
        }
    }
    return &unknown;
}

static bool uses_relay(const struct path_row *row)
{
    return strcmp(row->path, "relayed") == 0 || strcmp(row->path, "mixed") == 0;
}

void path_describe(const struct path_row *row, char out[PATH_TEXT_MAX])
{
    if (!uses_relay(row)) {
        (void)snprintf(out, PATH_TEXT_MAX, "%s", row->path);
        return;
    }
    (void)snprintf(out, PATH_TEXT_MAX, "%s, because %s",
                   strcmp(row->path, "mixed") == 0 ? "relayed for some of its serving nodes"
                                                   : "relayed",
                   path_reason_find(row->reason)->cause);
}

/* Returns the encoded list, which points into raw. It is empty if the node reports no path. */
static struct blob fetch(const struct cli *c, struct buf *raw)
{
    const struct access_request request = {.verb = ACCESS_HELLO, .look = true};
    struct access_answer answer;
    struct errmsg em = ERRMSG_INIT;
    buf_init(raw, RPC_FRAME_MAX);
    return c->remote == NULL &&
                   ask_node(c->data_dir, &request, ASK_TIMEOUT_MS, raw, &answer, &em) == 0
               ? mp_find(answer.doc, "paths")
               : blob_of(NULL, 0);
}

void paths_visit(const struct cli *c, void (*visit)(void *data, const struct path_row *row),
                 void *data)
{
    struct buf raw;
    struct mp_reader r;
    mp_reader_init(&r, fetch(c, &raw));
    uint32_t count = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, UINT32_MAX) : 0;
    for (; count > 0 && r.err == 0; count--) {
        const struct blob item = mp_skip(&r);
        struct path_row row;
        mp_find_str(item, "resource", row.resource, sizeof row.resource);
        mp_find_str(item, "path", row.path, sizeof row.path);
        mp_find_str(item, "reason", row.reason, sizeof row.reason);
        visit(data, &row);
    }
    buf_fini(&raw);
}

bool paths_put(const struct cli *c, struct mp_writer *w, struct mp_doc *d)
{
    struct buf raw;
    const struct blob list = fetch(c, &raw);
    if (list.len > 0) {
        mp_doc_key(w, d, "paths");
        mp_put_raw(w, list);
    }
    buf_fini(&raw);
    return list.len > 0;
}

struct checker {
    void (*found)(void *data, const struct cli_check *check);
    void *data;
};

static void check_row(void *data, const struct path_row *row)
{
    const struct checker *checker = data;
    struct cli_check check = {.check = "connection", .code = "ok", .result = CLI_CHECK_PASS};
    char path[PATH_TEXT_MAX];
    path_describe(row, path);
    (void)snprintf(check.text, sizeof check.text, "the path to %s is %s", row->resource, path);
    if (uses_relay(row)) {
        const struct path_reason *reason = path_reason_find(row->reason);
        check.code = reason->slug;
        check.result = reason->is_fault ? CLI_CHECK_WARN : CLI_CHECK_PASS;
        (void)snprintf(check.next, sizeof check.next, "%s", reason->advice);
    }
    checker->found(checker->data, &check);
}

void paths_check(const struct cli *c, void (*found)(void *data, const struct cli_check *check),
                 void *data)
{
    paths_visit(c, check_row, &(struct checker){.found = found, .data = data});
}

/* The user may have left out the organization. */
static bool is_watched(const struct path_watch *w, const char *resource)
{
    const char *slash = strchr(resource, '/');
    return strcasecmp(w->resource, resource) == 0 ||
           (slash != NULL && strcasecmp(w->resource, slash + 1) == 0);
}

static void note_row(void *data, const struct path_row *row)
{
    struct path_watch *w = data;
    const bool may_go_direct = w->polls < EARLY_POLLS && uses_relay(row) &&
                               !path_reason_find(row->reason)->is_fault &&
                               strcmp(row->reason, "denied") != 0;
    if (!is_watched(w, row->resource) || may_go_direct || strcmp(row->path, "local") == 0 ||
        strcmp(row->path, w->shown) == 0) {
        return;
    }
    char path[PATH_TEXT_MAX];
    path_describe(row, path);
    cli_note(w->c, "the path to %s is %s%s", w->resource, w->shown[0] == '\0' ? "" : "now ", path);
    (void)snprintf(w->shown, sizeof w->shown, "%s", row->path);
}

static void on_poll(uv_timer_t *timer)
{
    struct path_watch *w = timer->data;
    paths_visit(w->c, note_row, w);
    w->polls = w->shown[0] == '\0' && w->polls < EARLY_POLLS ? w->polls + 1 : EARLY_POLLS + 1;
    (void)uv_timer_start(timer, on_poll, w->polls <= EARLY_POLLS ? EARLY_POLL_MS : LATE_POLL_MS, 0);
}

void path_watch_start(struct path_watch *w, uv_loop_t *loop, struct cli *c, const char *resource)
{
    *w = (struct path_watch){.c = c, .resource = resource};
    CHECK(uv_timer_init(loop, &w->timer) == 0);
    w->timer.data = w;
    (void)uv_timer_start(&w->timer, on_poll, 0, 0);
}

void path_watch_stop(struct path_watch *w)
{
    if (w->resource != NULL) {
        w->resource = NULL;
        uv_close((uv_handle_t *)&w->timer, NULL);
    }
}
