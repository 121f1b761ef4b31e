/* `rap status` and `rap cluster show` for people: how things are, what differs from normal, and what to do. */
#include "admin/cli/access/path_report.h"
#include "admin/cli/identity/login_status.h"
#include "admin/cli/monitoring/doctor_fallback.h"
#include "admin/cli/failover.h"
#include "admin/cli/vpn/cli_keep.h"
#include "admin/cli/vpn/cli_kill_switch.h"
#include "admin/cli/remote.h"

#include "admin/ready.h"
#include "client/login/computer.h"
#include "base/clock.h"
#include "wire/http/health_check.h"

#define DAY_MS 86400000

/* "  quorum      3 of 3 ...": what of it is not there is left out. */
static void row(struct cli *c, const char *name, const char *fmt, ...) PRINTF_LIKE(3, 4);
static void row(struct cli *c, const char *name, const char *fmt, ...)
{
    char text[512];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    fprintf(c->out, "  %-10s  %s\n", name, text);
}

static bool is_set(struct blob doc, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    return mp_peek(&r) == MP_BOOL && mp_get_bool(&r);
}

static void age(struct blob doc, const char *key, char *out, size_t size)
{
    struct buf text;
    buf_init(&text, 128);
    out_cell(mp_find(doc, key), OUT_AGE, clock_wall_ms(), &text);
    (void)snprintf(out, size, "%s", buf_cstr(&text));
    buf_fini(&text);
}

/* --- this host --- */

struct host {
    struct blob doc;
    char name[NAME_MAX_BYTES + 1], cluster[NAME_MAX_BYTES + 1], member[32], role[32], health[32];
    char upgrade[384];
    bool authority, leads, quorum, connected, cut_off;
};

static void read_host(struct blob doc, struct host *h)
{
    *h = (struct host){.doc = doc};
    mp_find_str(doc, "node_name", h->name, sizeof h->name);
    mp_find_str(doc, "cluster_name", h->cluster, sizeof h->cluster);
    mp_find_str(doc, "membership_status", h->member, sizeof h->member);
    mp_find_str(doc, "raft_role", h->role, sizeof h->role);
    mp_find_str(doc, "health", h->health, sizeof h->health);
    mp_find_str(doc, "upgrade_waits", h->upgrade, sizeof h->upgrade);
    h->authority = h->role[0] != '\0';
    h->leads = strcmp(h->role, "leader") == 0;
    h->quorum = is_set(doc, "quorum");
    h->connected = is_set(doc, "connected");
    h->cut_off = is_set(doc, "cut_off");
}

static void say_head(struct cli *c, const struct host *h, bool ready)
{
    char since[64] = "", error[32];
    age(h->doc, "last_contact_at", since, sizeof since);
    mp_find_str(h->doc, "contact_error", error, sizeof error);
    if (h->member[0] != '\0' && strcmp(h->member, "active") != 0) {
        fprintf(c->out, "%s is %s in cluster %s\n\n", h->name, h->member, h->cluster);
    } else if (h->upgrade[0] != '\0') {
        fprintf(c->out, "%s is not ready: %s\n\n", h->name, h->upgrade);
    } else if (h->authority && !h->quorum) {
        fprintf(c->out,
                "%s is degraded: cluster %s has no quorum, because too few authorities are in "
                "contact\n\n",
                h->name, h->cluster);
    } else if (h->cut_off || !h->connected) {
        fprintf(c->out, "%s is degraded: no authority of cluster %s is reachable%s%s\n\n", h->name,
                h->cluster, strcmp(since, "-") == 0 ? "" : "; last contact ",
                strcmp(since, "-") == 0 ? "" : since);
    } else if (strcmp(error, err_slug(-ERR_UNSUPPORTED)) == 0) {
        fprintf(
            c->out,
            "%s is degraded: cluster %s is too old; upgrade its authorities to 0.4.0 or later\n\n",
            h->name, h->cluster);
    } else if (!ready || is_set(h->doc, "degraded")) {
        fprintf(c->out, "%s is degraded: a member of cluster %s, %s\n\n", h->name, h->cluster,
                ready ? "with a problem that `rap doctor` can identify" : "but not ready");
    } else if (doctor_has_heavy_loss(h->doc)) {
        fprintf(c->out, "%s has heavy packet loss: a node of cluster %s\n\n", h->name, h->cluster);
    } else {
        fprintf(c->out, "%s is healthy: %s of cluster %s%s\n\n", h->name,
                h->authority ? "an authority" : "a node", h->cluster, h->leads ? " (leader)" : "");
    }
}

static void say_faults(struct cli *c, struct blob doc)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "faults"));
    uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, 16) : 0;
    for (; n > 0 && r.err == 0; n--) {
        struct blob fault = mp_skip(&r);
        char kind[32], why[160], ends[64];
        mp_find_str(fault, "kind", kind, sizeof kind);
        mp_find_str(fault, "why", why, sizeof why);
        age(fault, "ends_at", ends, sizeof ends);
        row(c, "fault", "injected %s%s%s%s; expires %s", kind, why[0] == '\0' ? "" : " \"", why,
            why[0] == '\0' ? "" : "\"", ends);
    }
}

/* Of this computer, whichever node answers, or none. */
static void say_kept(struct cli *c, bool answered)
{
    struct buf rows;
    struct mp_reader r;
    char text[512];
    buf_init(&rows, CLIENT_DOC_MAX);
    uint32_t n = keep_rows(&rows);
    for (mp_reader_init(&r, buf_blob(&rows)); n > 0; n--) {
        keep_describe(mp_skip(&r), text, sizeof text);
        if (answered) {
            row(c, "persistent", "%s", text);
        } else {
            cli_note(c, "persistent connection: %s", text);
        }
    }
    char kill_switch[KILL_SWITCH_TEXT_MAX];
    if (cli_kill_switch_describe(kill_switch)) {
        if (answered) {
            row(c, "firewall", "the kill switch is %s", kill_switch);
        } else {
            cli_note(c, "the kill switch is %s", kill_switch);
        }
    }
    buf_fini(&rows);
}

static void say_path(void *data, const struct path_row *path)
{
    char text[PATH_TEXT_MAX];
    path_describe(path, text);
    row(data, "connection", "%s: %s", path->resource, text);
}

/* `login` may be NULL. */
static void show_doc(struct cli *c, struct blob doc, const struct login_status *login)
{
    struct buf rows, all;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&rows, CLIENT_DOC_MAX);
    buf_init(&all, 2 * CLIENT_DOC_MAX);
    const uint32_t n = OS_HAS_TUN ? keep_rows(&rows) : 0;
    mp_writer_init(&w, &all);
    mp_doc_begin(&w, &d);
    mp_doc_copy(&w, &d, doc);
    if (n > 0) {
        mp_doc_key(&w, &d, "kept");
        mp_put_array(&w, n);
        mp_put_raw(&w, buf_blob(&rows));
    }
    if (login != NULL) {
        login_status_put(login, &w, &d);
    }
    char fingerprint[TEXT_FINGERPRINT_MAX];
    const bool has_fingerprint = computer_fingerprint(c, fingerprint);
    if (has_fingerprint) {
        mp_doc_str(&w, &d, "device_fingerprint", fingerprint);
    }
    const bool has_paths = paths_put(c, &w, &d);
    const bool extended = (OS_HAS_TUN && cli_kill_switch_put(&w, &d)) || n > 0 || has_paths ||
                          has_fingerprint || login != NULL;
    mp_doc_end(&w, &d);
    out_doc(c, extended ? buf_blob(&all) : doc);
    buf_fini(&all);
    buf_fini(&rows);
}

/* The command that `rap status` suggests. Only an authority can answer `rap cluster show`. */
static const char *next_command(const struct cli *c, const struct host *h, bool ready)
{
    if (!ready || is_set(h->doc, "degraded") || !h->connected || doctor_has_heavy_loss(h->doc)) {
        return "rap doctor";
    }
    if (h->authority) {
        return "cluster health: rap cluster show      all values: --wide";
    }
    return computer_is(c->data_dir) ? "your resources: rap ls      all values: --wide"
                                    : "configuration: rap config show      all values: --wide";
}

static void show_host(struct cli *c, struct blob doc, bool has_login)
{
    struct host h;
    char address[ADDRESS_MAX_BYTES + 1], version[64], what[64], when[64];
    bool ready = status_is_ready(doc);
    read_host(doc, &h);
    say_head(c, &h, ready);
    mp_find_str(doc, "advertise", address, sizeof address);
    mp_find_str(doc, "version", version, sizeof version);
    mp_find_str(doc, "next_expiry_of", what, sizeof what);
    age(doc, "next_expiry_at", when, sizeof when);
    if (h.authority) {
        row(c, "quorum", "%lld of %lld authorities are in contact, %lld required",
            (long long)mp_find_int(doc, "seen"), (long long)mp_find_int(doc, "voters"),
            (long long)mp_find_int(doc, "needed"));
    } else if (!h.connected) {
        row(c, "available", "open sessions, and resources that were already granted");
        row(c, "blocked", "new users, new grants and revocations");
    }
    char fallback[FALLBACK_TEXT_MAX];
    if (doctor_fallback_describe(doc, fallback)) {
        row(c, "transport", "%s", fallback);
    }
    struct cli_check transport;
    if (doctor_transport_check(doc, &transport)) {
        row(c, "network", "%s", transport.text);
    }
    say_faults(c, doc);
    paths_visit(c, say_path, c);
    if (OS_HAS_TUN) {
        say_kept(c, true);
    }
    if (address[0] != '\0') { /* a person's own computer has none */
        row(c, "address", "%s", address);
    }
    /* A user would take the node's certificate for the login. */
    const bool is_certificate = strcmp(what, "certificate") == 0;
    if (what[0] != '\0' && !(has_login && is_certificate)) {
        row(c, "expiry", "%s %s%s", what, when, is_certificate ? " (renewed automatically)" : "");
    }
    if (mp_find_int(doc, "workloads_well") < mp_find_int(doc, "workloads")) {
        row(c, "workloads", "%lld of %lld are not running",
            (long long)(mp_find_int(doc, "workloads") - mp_find_int(doc, "workloads_well")),
            (long long)mp_find_int(doc, "workloads"));
    }
    char fingerprint[TEXT_FINGERPRINT_MAX];
    if (computer_fingerprint(c, fingerprint)) {
        row(c, "device", "this computer has the fingerprint %s", fingerprint);
    }
    row(c, "version", "%s", version);
    mp_find_str(doc, "release_name", version, sizeof version);
    if (version[0] != '\0') {
        row(c, "release", "%s", version);
    }
    char problem[400];
    const bool released = version[0] != '\0';
    mp_find_str(doc, "programs_version", version, sizeof version);
    mp_find_str(doc, "programs_error", problem, sizeof problem);
    if (problem[0] != '\0') {
        row(c, "programs", "%s (%s)", version, problem);
    } else if (released && version[0] != '\0') {
        row(c, "programs", "%s", version);
    }
    fprintf(c->out, "\n  next        %s\n", next_command(c, &h, ready));
}

/* Somebody who decides nothing asks an authority in vain, and means the computer before them. */
static int find_host(struct cli *c)
{
    struct buf doc;
    bool computer = false;
    if (c->remote != NULL) {
        buf_init(&doc, CLIENT_DOC_MAX);
        computer = client_once(c, "GET", "/v1/status", blob_of(NULL, 0), NULL, c->timeout_ms,
                               &doc) == -ERR_DENIED;
        buf_fini(&doc);
    }
    if (!computer) {
        return CLI_OK;
    }
    remote_close(c);
    const struct join_report *join = computer_unfinished_join(c);
    if (join != NULL) {
        return cli_fail(c, -ERR_UNREACHABLE, COMPUTER_JOIN_ADVICE, "%s", join->text);
    }
    return computer_look(c);
}

static int fail_with_login(struct cli *c, const struct login_status *login, int exit_code)
{
    if (c->json && login != NULL) {
        struct util_body body;
        util_body_begin(&body);
        login_status_put(login, &body.w, &body.d);
        out_json(c, util_body_end(&body));
        util_body_fini(&body);
    }
    return exit_code;
}

static int check_role_option(struct cli *c)
{
#define ROLE_IN_HINT(role) " " role
    const char *role = cli_get(c, "role");
    char path[64];
    if (role == NULL) {
        return CLI_OK;
    }
    if (cli_get(c, "check") == NULL) {
        return cli_usage(c, "add --check", "--role selects what --check tests");
    }
    (void)snprintf(path, sizeof path, HEALTH_READY_PATH "/%s", role);
    if (health_check_path(blob_str("GET"), blob_str(path)) == NULL) {
        return cli_usage(c, "choose one of:" HEALTH_ROLES(ROLE_IN_HINT),
                         "--role: this role has no readiness check");
    }
    return CLI_OK;
}

static int check_readiness(struct cli *c, struct blob doc)
{
    const char *role = cli_get(c, "role");
    const struct blob checked = role == NULL ? doc : status_role_readiness(doc, role);
    char reason[512];
    if (status_is_ready(checked)) {
        return CLI_OK;
    }
    if (role == NULL) {
        cli_note(c, "this node is not ready; run `rap doctor` for the cause and the fix");
        return CLI_DEGRADED;
    }
    mp_find_str(checked, "reason", reason, sizeof reason);
    cli_note(c, "%s is not ready: %s", role,
             checked.len == 0 ? "this node does not have the role" : reason);
    return CLI_DEGRADED;
}

int cli_run_status(struct cli *c)
{
    struct buf doc;
    struct login_status found;
    int rc = check_role_option(c);
    if (rc != CLI_OK) {
        return rc;
    }
    const bool has_login = c->remote != NULL && login_status_find(c, c->remote->at.name, &found);
    const struct login_status *login = has_login ? &found : NULL;
    if (has_login && !c->json) {
        login_status_print(c, login);
    }
    if (has_login && found.verdict == LOGIN_EXPIRED) {
        if (OS_HAS_TUN && !c->json) {
            say_kept(c, false);
        }
        return fail_with_login(c, login, login_report_expiry(c, &found.state));
    }
    rc = find_host(c);
    if (rc != CLI_OK) {
        return fail_with_login(c, login, rc);
    }
    rc = util_fetch(c, "/v1/status", NULL, &doc);
    if (rc == CLI_OK) {
        if (c->json || c->wide) {
            show_doc(c, buf_blob(&doc), c->json ? login : NULL);
        } else {
            show_host(c, buf_blob(&doc), has_login);
        }
        if (cli_get(c, "check") != NULL) {
            rc = check_readiness(c, buf_blob(&doc));
        }
    } else if (OS_HAS_TUN && !c->json) {
        say_kept(c, false);
    } else {
        rc = fail_with_login(c, login, rc);
    }
    buf_fini(&doc);
    return rc;
}

/* --- the cluster --- */

struct authorities {
    char names[512], leader[NAME_MAX_BYTES + 1];
    unsigned voters;
};

static void read_authorities(struct cli *c, const char *leader_id, struct authorities *ret)
{
    struct buf doc;
    struct mp_reader r;
    size_t len = 0;
    *ret = (struct authorities){.voters = 0};
    buf_init(&doc, CLIENT_DOC_MAX);
    if (client_once(c, "GET", "/v1/authorities", blob_of(NULL, 0), NULL, c->timeout_ms, &doc) ==
        0) {
        mp_reader_init(&r, mp_find(buf_blob(&doc), "items"));
        for (uint32_t n = mp_get_array(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
            struct blob item = mp_skip(&r);
            char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1], status[32];
            mp_find_str(item, "node_id", id, sizeof id);
            mp_find_str(item, "name", name, sizeof name);
            mp_find_str(item, "status", status, sizeof status);
            if (strcmp(status, "voter") == 0 && len < sizeof ret->names) {
                len += (size_t)snprintf(ret->names + len, sizeof ret->names - len, "%s%s%s",
                                        len == 0 ? "" : ", ", name,
                                        strcmp(id, leader_id) == 0 ? " (leader)" : "");
                ret->voters++;
            }
        }
    }
    buf_fini(&doc);
}

static unsigned list_len(struct blob doc, const char *key, struct mp_reader *r)
{
    mp_reader_init(r, mp_find(doc, key));
    return mp_peek(r) == MP_ARRAY ? mp_get_array(r, UINT32_MAX) : 0;
}

static void show_cluster(struct cli *c, struct blob doc)
{
    char name[NAME_MAX_BYTES + 1], health[32], leader[UUID_TEXT_MAX] = "";
    struct authorities a;
    struct buf status;
    struct mp_reader r;
    struct blob by = mp_find(doc, "nodes_by_health");
    long long nodes = mp_find_int(doc, "nodes_count"), waiting;
    mp_find_str(doc, "name", name, sizeof name);
    mp_find_str(doc, "health", health, sizeof health);
    buf_init(&status, CLIENT_DOC_MAX);
    if (client_once(c, "GET", "/v1/status", blob_of(NULL, 0), NULL, c->timeout_ms, &status) == 0) {
        mp_find_str(buf_blob(&status), "leader", leader, sizeof leader);
    }
    buf_fini(&status);
    read_authorities(c, leader, &a);
    unsigned reasons = list_len(doc, "reasons", &r);
    bool well = strcmp(health, "healthy") == 0 && reasons == 0;
    fprintf(c->out, "Cluster %s is %s\n", name,
            strcmp(health, "no_quorum") == 0 ? "degraded: no quorum" : health);
    for (; reasons > 0 && r.err == 0; reasons--) {
        struct buf text;
        buf_init(&text, 1024);
        out_cell(mp_skip(&r), OUT_TEXT, 0, &text);
        fprintf(c->out, "  - %s\n", buf_cstr(&text));
        buf_fini(&text);
    }
    fputc('\n', c->out);
    if (a.voters > 0) {
        row(c, "voters", "%s%s", a.names,
            a.voters < 3 ? " (three voters are needed to tolerate a failure)" : "");
    }
    row(c, "nodes", "%lld of %lld are healthy", (long long)mp_find_int(by, "healthy"), nodes);
    waiting = mp_find_int(doc, "pending_requests_count");
    if (waiting > 0) {
        row(c, "pending", "%lld join request%s      rap node pending", waiting,
            waiting == 1 ? "" : "s");
    }
    if (mp_find_int(doc, "faults_on") > 0) {
        row(c, "faults", "%lld injected      rap fault list",
            (long long)mp_find_int(doc, "faults_on"));
    }
    const struct blob workloads = mp_find(doc, "workload_health");
    if (mp_find_int(workloads, "short") > 0) {
        row(c, "workloads", "%lld of %lld short of instances      rap workload list",
            (long long)mp_find_int(workloads, "short"), (long long)mp_find_int(workloads, "total"));
    }
    if (mp_find_int(doc, "role_gaps") > 0) {
        row(c, "roles", "%lld with too few nodes      rap node role list",
            (long long)mp_find_int(doc, "role_gaps"));
    }
    waiting = mp_find_int(doc, "gate_waiting_count");
    if (mp_find_bool(doc, "gate_rotating")) {
        row(c, "gate", "the key rotation waits for %lld nodes or tokens      --wide", waiting);
    } else if (mp_find_bool(doc, "gate_pending") && waiting > 0) {
        row(c, "gate", "off until %lld nodes or tokens have its key      --wide", waiting);
    }
    fprintf(c->out, "\n  next        %s      all values: --wide\n",
            well ? "list the nodes: rap node list" : "on the affected host: rap doctor");
}

int cli_run_cluster_show(struct cli *c)
{
    struct buf doc;
    int rc = util_fetch(c, "/v1/cluster", NULL, &doc);
    if (rc == CLI_OK && (c->json || c->wide)) {
        out_doc(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        show_cluster(c, buf_blob(&doc));
        failover_warn_of_single_api(c);
    }
    buf_fini(&doc);
    return rc;
}
