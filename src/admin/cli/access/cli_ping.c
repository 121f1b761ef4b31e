/* A probe of a resource is an access request with `look` set. The serving node checks the lease and replies, but opens
 * no session and does not contact the service. A probe of a node is one call of the API method node.ping.
 *
 * The first probe obtains the lease and sets up the path, so its time is not reported. */
#include "admin/cli/access/cli_ping.h"

#include "admin/cli/access/cli_contexts.h"
#include "admin/cli/access/path_report.h"
#include "admin/cli/monitoring/doctor_fallback.h"
#include "base/clock.h"
#include "base/file.h"
#include "client/login/computer.h"

#include <unistd.h>

#define COUNT_DEFAULT 3
#define COUNT_MAX 1000
#define INTERVAL_MS 1000
#define REPLY_TIMEOUT_MS 5000
#define AUTHORITY_TIMEOUT_MS 2000

enum target_kind { TARGET_RESOURCE, TARGET_NODE };

struct ping {
    struct cli *c;
    struct use use;
    const char *name;
    enum target_kind kind;
    uint32_t timeout_ms;
};

struct probe {
    int rc;
    struct errmsg em;
    int64_t rtt_us;
    const char *path; /* NULL: the local node did not report the path */
    char reason[32];  /* why the path is relayed; or empty */
    int64_t lease_expires_ms;
};

static const char *path_in(struct blob doc)
{
    static const char *const paths[] = {"direct", "relayed", "local"};
    char path[16];
    mp_find_str(doc, "path", path, sizeof path);
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        if (strcmp(paths[i], path) == 0) {
            return paths[i];
        }
    }
    return NULL;
}

static void probe_resource(const struct ping *p, struct probe *ret)
{
    struct access_request request = {.verb = ACCESS_OPEN, .look = true};
    struct access_answer answer;
    uint8_t signature[PKI_SIG_BYTES];
    const struct access_ask what = {.cluster_id = p->use.cluster_id,
                                    .entry_node_id = p->use.node_id,
                                    .session_id = uuid_new(),
                                    .resource = blob_str(p->name),
                                    .asked_at_ms = clock_wall_ms()};
    AUTO_BUF(raw, RPC_FRAME_MAX);
    AUTO_BUF(ask, ACCESS_ASK_MAX);
    device_sign_ask(&p->use.device, &what, &ask, signature, &request);
    const uint64_t sent_ns = clock_mono_ns();
    ret->rc = ask_node(p->c->data_dir, &request, p->timeout_ms, &raw, &answer, &ret->em);
    ret->rtt_us = (int64_t)((clock_mono_ns() - sent_ns) / 1000);
    if (ret->rc == 0 && answer.error != 0) {
        ret->rc = err_from_wire(answer.error);
        text_copy(ret->em.text, sizeof ret->em.text, answer.detail);
    } else if (ret->rc == 0) {
        ret->path = path_in(answer.doc);
        mp_find_str(answer.doc, "reason", ret->reason, sizeof ret->reason);
        ret->lease_expires_ms = answer.expires_at_ms;
    }
}

static void probe_node(const struct ping *p, struct probe *ret)
{
    struct util_body body;
    struct buf path;
    util_path(&path, "/v1/nodes/", p->name, "/ping");
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    util_body_begin(&body);
    mp_doc_int(&body.w, &body.d, "count", 1);
    ret->rc = client_once(p->c, "POST", buf_cstr(&path), util_body_end(&body), NULL, p->timeout_ms,
                          &doc);
    mp_find_str(buf_blob(&doc), "detail", ret->em.text, sizeof ret->em.text);
    ret->rtt_us = mp_find_int(buf_blob(&doc), "rtt_min_us");
    ret->path = path_in(buf_blob(&doc));
    util_body_fini(&body);
    buf_fini(&path);
}

static void send_probe(const struct ping *p, struct probe *ret)
{
    *ret = (struct probe){.em = ERRMSG_INIT};
    if (p->kind == TARGET_NODE) {
        probe_node(p, ret);
    } else {
        probe_resource(p, ret);
    }
}

/* The probe got no reply, as opposed to a refusal. */
static bool is_lost(const struct probe *probe)
{
    return probe->rc == -ERR_TIMEOUT || probe->rc == -ERR_UNREACHABLE;
}

static bool authority_replies(const struct ping *p)
{
    struct access_request request = {.verb = ACCESS_WHOAMI};
    struct access_answer answer;
    struct errmsg em = ERRMSG_INIT;
    uint8_t signature[PKI_SIG_BYTES];
    AUTO_BUF(raw, RPC_FRAME_MAX);
    AUTO_BUF(ask, ACCESS_ASK_MAX);
    device_sign_whoami(&p->use.device, &p->use.node_id, &ask, signature, &request);
    int rc = ask_node(p->c->data_dir, &request, AUTHORITY_TIMEOUT_MS, &raw, &answer, &em);
    return rc == 0 && (answer.error == 0 || !err_retryable(err_from_wire(answer.error)));
}

static int report_failure(const struct ping *p, const struct probe *probe)
{
    if (!is_lost(probe) || strstr(probe->em.text, "routing intent") != NULL) {
        return use_failed(p->c, probe->rc, probe->em.text);
    }
    if (p->kind == TARGET_NODE) {
        return cli_fail(p->c, -ERR_UNREACHABLE,
                        "check the node in `rap node list`, or run `rap route explain NODE`",
                        "node %s is offline or unreachable from this host", p->name);
    }
    /* Without a lease, the probe may have waited for an authority and never left for the serving node. */
    if (!authority_replies(p)) {
        return cli_fail(p->c, -ERR_UNREACHABLE, "run `rap doctor` to check connectivity",
                        "cannot ping %s: no reply from its serving node or from an authority",
                        p->name);
    }
    return cli_fail(p->c, -ERR_UNREACHABLE,
                    "ask an administrator to check the serving node, or retry with a longer "
                    "--timeout",
                    "the serving node of %s is offline or unreachable from this host", p->name);
}

/* The owner of a client device controls its background node, but is not an administrator for that reason. */
static bool administers_this_node(const struct cli *c)
{
    char *socket_path = path_join(c->data_dir, "rap.sock");
    bool allowed = OS_HAS_SYSTEMD && c->remote == NULL && !computer_is(c->data_dir) &&
                   access(socket_path, W_OK) == 0;
    free(socket_path);
    return allowed;
}

static bool is_unknown_target(const struct probe *probe)
{
    return probe->rc == -ERR_NOT_FOUND || probe->rc == -ERR_NO_GRANT;
}

/* Sets p->kind and sends the first probe. A logged-in user means a resource first. An administrator without a login
 * means a node first, which needs no quorum. Returns an exit code. */
static int connect_target(struct ping *p, struct probe *ret)
{
    const bool administrator = administers_this_node(p->c);
    const bool node_first = administrator && p->c->as_host;
    p->kind = node_first ? TARGET_NODE : TARGET_RESOURCE;
    send_probe(p, ret);
    if (administrator && is_unknown_target(ret)) {
        const struct probe first = *ret;
        p->kind = node_first ? TARGET_RESOURCE : TARGET_NODE;
        send_probe(p, ret);
        if (is_unknown_target(ret) && node_first) {
            return cli_fail(p->c, ret->rc, "use a node id from `rap node list`",
                            "%s is neither a node that this host knows by name nor a resource "
                            "that is granted to this host",
                            p->name);
        }
        if (is_unknown_target(ret)) {
            *ret = first;
        }
    }
    return ret->rc == 0 ? CLI_OK : report_failure(p, ret);
}

static double to_ms(int64_t us)
{
    return (double)us / 1000;
}

static void print_probe(const struct ping *p, size_t sequence, const struct probe *probe)
{
    FILE *out = p->c->out;
    fprintf(out, "%s from %s %s: seq=%zu", probe->rc == 0 ? "Reply" : "No reply",
            p->kind == TARGET_NODE ? "node" : "the serving node of", p->name, sequence);
    if (probe->rc == 0) {
        fprintf(out, " time=%.2f ms", to_ms(probe->rtt_us));
    }
    if (probe->rc == 0 && probe->path != NULL) {
        fprintf(out, " path=%s", probe->path);
    }
    fputc('\n', out);
    fflush(out);
}

struct summary {
    size_t sent, received;
    int64_t min_us, max_us, total_us;
};

static void summary_add(struct summary *s, const struct probe *probe)
{
    s->sent++;
    if (probe->rc != 0) {
        return;
    }
    s->min_us = s->received == 0 || probe->rtt_us < s->min_us ? probe->rtt_us : s->min_us;
    s->max_us = probe->rtt_us > s->max_us ? probe->rtt_us : s->max_us;
    s->total_us += probe->rtt_us;
    s->received++;
}

static void print_summary(const struct ping *p, const struct summary *s)
{
    fprintf(p->c->out, "%zu sent, %zu received", s->sent, s->received);
    if (s->received > 0) {
        fprintf(p->c->out, ", min/avg/max %.2f/%.2f/%.2f ms", to_ms(s->min_us),
                to_ms(s->total_us / (int64_t)s->received), to_ms(s->max_us));
    }
    fputc('\n', p->c->out);
}

static void print_json(const struct ping *p, const struct summary *s, const struct probe *probes)
{
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "name", p->name);
    mp_doc_str(&w, &d, "kind", p->kind == TARGET_NODE ? "node" : "resource");
    mp_doc_int(&w, &d, "sent", (int64_t)s->sent);
    mp_doc_int(&w, &d, "received", (int64_t)s->received);
    if (s->received > 0) {
        mp_doc_int(&w, &d, "rtt_min_us", s->min_us);
        mp_doc_int(&w, &d, "rtt_avg_us", s->total_us / (int64_t)s->received);
        mp_doc_int(&w, &d, "rtt_max_us", s->max_us);
    }
    mp_doc_key(&w, &d, "replies");
    mp_put_array(&w, (uint32_t)s->received);
    for (size_t i = 0; i < s->sent; i++) {
        if (probes[i].rc == 0) {
            struct mp_doc reply;
            mp_doc_begin(&w, &reply);
            mp_doc_int(&w, &reply, "seq", (int64_t)i + 1);
            mp_doc_int(&w, &reply, "rtt_us", probes[i].rtt_us);
            mp_doc_str(&w, &reply, "path", probes[i].path);
            mp_doc_str(&w, &reply, "reason", probes[i].reason[0] == '\0' ? NULL : probes[i].reason);
            mp_doc_end(&w, &reply);
        }
    }
    mp_doc_end(&w, &d);
    out_json(p->c, buf_blob(&doc));
}

/* Sends up to `count` probes. A refusal, for example after the grant was deleted, ends the series. */
static int measure(const struct ping *p, size_t count, int64_t lease_expires_ms)
{
    struct probe *probes = xcalloc(count, sizeof *probes);
    struct summary summary = {0};
    bool refused = false;
    while (summary.sent < count && !refused) {
        struct probe *probe = &probes[summary.sent];
        if (summary.sent > 0) {
            clock_pause_ms(INTERVAL_MS);
        }
        send_probe(p, probe);
        if (probe->rc == 0 && probe->lease_expires_ms != lease_expires_ms) {
            /* This probe may have waited for a new lease. */
            lease_expires_ms = probe->lease_expires_ms;
            send_probe(p, probe);
        }
        refused = probe->rc != 0 && !is_lost(probe);
        summary_add(&summary, probe);
        if (!p->c->json) {
            print_probe(p, summary.sent, probe);
        }
    }
    if (p->c->json) {
        print_json(p, &summary, probes);
    } else {
        print_summary(p, &summary);
        const char *reason = probes[summary.sent - 1].reason;
        if (reason[0] != '\0') {
            cli_note(p->c, "the path is relayed, because %s", path_reason_find(reason)->cause);
        }
        doctor_note_transport(p->c);
    }
    int rc = refused || summary.received == 0 ? report_failure(p, &probes[summary.sent - 1])
                                              : CLI_OK;
    free(probes);
    return rc;
}

int cli_run_ping(struct cli *c)
{
    struct qualified_name name;
    struct ping p = {.c = c,
                     .name = use_resource(c, c->operands[0], &name),
                     .timeout_ms = c->timeout_given ? c->timeout_ms : REPLY_TIMEOUT_MS};
    struct probe first;
    int64_t count = COUNT_DEFAULT;
    c->json = c->json || cli_get(c, "json") != NULL;
    int rc = cli_get_count(c, "count", &count);
    if (rc != CLI_OK) {
        return rc;
    }
    if (count > COUNT_MAX) {
        return cli_usage(c, NULL, "--count must be at most %d", COUNT_MAX);
    }
    if (p.name[0] == '\0' || strlen(p.name) > RESOURCE_TEXT_MAX) {
        return cli_usage(c, "run `rap ls` to list your resources",
                         "\"%.64s\" is not the name of a resource or node", p.name);
    }
    rc = use_hello(c, &p.use);
    if (rc == CLI_OK) {
        rc = connect_target(&p, &first);
    }
    if (rc == CLI_OK) {
        rc = measure(&p, (size_t)count, first.lease_expires_ms);
    }
    use_fini(&p.use);
    return rc;
}
