/* `rap doctor`: what the daemon says of itself, when it runs, and what is seen from outside (cli_ops). */
#include "admin/cli/monitoring/cli_doctor.h"

#include "admin/cli/access/cli_contexts.h"
#include "admin/cli/access/path_report.h"
#include "admin/cli/cli_features.h"
#include "admin/cli/identity/login_status.h"
#include "admin/cli/monitoring/doctor_fallback.h"
#include "admin/cli/monitoring/doctor_mirror.h"
#include "admin/cli/monitoring/doctor_programs.h"
#include "admin/cli/monitoring/doctor_sandbox.h"
#include "admin/cli/monitoring/doctor_recording.h"
#include "admin/cli/monitoring/doctor_redundancy.h"
#include "admin/cli/monitoring/doctor_relay.h"
#include "admin/cli/remote.h"
#include "admin/cli/vpn/cli_keep.h"

#include "client/login/computer.h"
#include "base/net/addr.h"
#include "package/build.h"
#include "base/clock.h"
#include "base/text.h"
#include "wire/messages/trust_msg.h"

#define ASK_MS 3000
#define CHECKS_MAX_BYTES (256u << 10)
#define SIGNS_WITHIN_MS 3000 /* of its vote */

static const char *const result_names[] = {
    [CLI_CHECK_PASS] = "pass", [CLI_CHECK_WARN] = "warn", [CLI_CHECK_FAIL] = "fail"};

struct doctor_run {
    struct cli *c;
    struct buf rows; /* documents */
    struct mp_writer w;
    uint32_t count, passed;
    enum cli_check_result worst;
    struct buf status; /* empty: no daemon answers */
    struct buf trust;
    struct buf single_points; /* empty: the list is not available here */
};

static void take(void *data, const struct cli_check *check)
{
    struct doctor_run *r = data;
    struct mp_doc d;
    if (doctor_loss_explains(r->c, buf_blob(&r->status), check)) {
        return;
    }
    mp_doc_begin(&r->w, &d);
    mp_doc_str(&r->w, &d, "check", check->check);
    mp_doc_str(&r->w, &d, "result", result_names[check->result]);
    mp_doc_str(&r->w, &d, "code", check->code);
    mp_doc_str(&r->w, &d, "subject", check->subject[0] == '\0' ? NULL : check->subject);
    mp_doc_str(&r->w, &d, "text", check->text);
    mp_doc_str(&r->w, &d, "next", check->next[0] == '\0' ? NULL : check->next);
    mp_doc_end(&r->w, &d);
    r->count++;
    r->passed += check->result == CLI_CHECK_PASS;
    r->worst = check->result > r->worst ? check->result : r->worst;
    if (r->c->json || (check->result == CLI_CHECK_PASS && !r->c->wide)) {
        return;
    }
    static const char *const colours[] = {"\033[32m", "\033[33m", "\033[31m"};
    fprintf(r->c->out, "%s%s%s  %-11s %s%s%s\n", r->c->colour ? colours[check->result] : "",
            result_names[check->result], r->c->colour ? "\033[0m" : "", check->check, check->text,
            check->result == CLI_CHECK_PASS ? "" : "  ",
            check->result == CLI_CHECK_PASS ? "" : check->code);
    if (check->next[0] != '\0') {
        fprintf(r->c->out, "      next: %s\n", check->next);
    }
    (void)fflush(r->c->out);
}

static void add_result(struct doctor_run *r, const char *check, enum cli_check_result result,
                       const char *code, const char *text, const char *next)
{
    struct cli_check c = {.check = check, .result = result, .code = code};
    (void)snprintf(c.text, sizeof c.text, "%s", text);
    (void)snprintf(c.next, sizeof c.next, "%s", next);
    take(r, &c);
}

/* --- what the daemon says --- */

static int64_t time_of(struct blob doc, const char *key)
{
    char text[CLOCK_TEXT_MAX];
    int64_t ms = 0;
    mp_find_str(doc, key, text, sizeof text);
    return text[0] != '\0' && clock_parse(text, &ms) == 0 ? ms : 0;
}

static void uuid_of(struct blob doc, const char *key, struct uuid *ret)
{
    char text[UUID_TEXT_MAX];
    mp_find_str(doc, key, text, sizeof text);
    if (uuid_parse(text, ret) != 0) {
        *ret = UUID_NIL;
    }
}

static void read_authorities(struct blob doc, struct cli_doctor *o)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "authorities"));
    uint32_t n = mp_get_array(&r, AUTHORITIES_MAX);
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        struct blob item = mp_skip(&r);
        struct cli_doctor_authority *a = &o->authority[o->authorities++];
        uuid_of(item, "node_id", &a->node_id);
        mp_find_str(item, "name", a->name, sizeof a->name);
        mp_find_str(item, "address", a->address, sizeof a->address);
    }
}

/* What is longer, or no hex, is as if there were none. */
static void read_trust(struct blob doc, struct doctor_run *r, struct cli_doctor *o)
{
    char hex[2 * TRUST_SIGNED_MAX + 1];
    uint8_t record[TRUST_SIGNED_MAX];
    mp_find_str(doc, "trust_record", hex, sizeof hex);
    size_t len = strlen(hex) / 2;
    if (len > 0 && hex_decode(hex, record, len) == 0) {
        buf_add(&r->trust, record, len);
        o->trust_record = buf_blob(&r->trust);
    }
}

static void ask_daemon(struct doctor_run *r, struct cli_doctor *o)
{
    AUTO_BUF(config, CLIENT_DOC_MAX);
    buf_init(&r->status, CLIENT_DOC_MAX);
    o->running = client_once(r->c, "GET", "/v1/status?stale=true", blob_of(NULL, 0), NULL, ASK_MS,
                             &r->status) == 0;
    if (!o->running) {
        buf_clear(&r->status);
    } else {
        uuid_of(buf_blob(&r->status), "node_id", &o->node_id);
        uuid_of(buf_blob(&r->status), "connected_to", &o->connected_to);
        char unused[FALLBACK_TEXT_MAX];
        o->over_https = doctor_fallback_describe(buf_blob(&r->status), unused);
        o->gateway = mp_find(buf_blob(&r->status), "wireguard_gateway");
        o->status = buf_blob(&r->status);
        o->networks_ipv6 = mp_find(buf_blob(&r->status), "networks_ipv6");
        if (client_once(r->c, "GET", "/v1/config", blob_of(NULL, 0), NULL, ASK_MS, &config) == 0) {
            o->config_issued_ms = time_of(buf_blob(&config), "issued_at");
            o->config_expires_ms = time_of(buf_blob(&config), "expires_at");
            read_authorities(buf_blob(&config), o);
            read_trust(buf_blob(&config), r, o);
        }
    }
}

static void check_authority(struct doctor_run *r, struct blob doc)
{
    char state[32];
    char text[160];
    mp_find_str(doc, "authority_state", state, sizeof state);
    int64_t seen = mp_find_int(doc, "seen");
    int64_t voters = mp_find_int(doc, "voters");
    int64_t needed = mp_find_int(doc, "needed");
    (void)snprintf(text, sizeof text,
                   "%lld of %lld voters are in contact, and a quorum requires %lld",
                   (long long)seen, (long long)voters, (long long)needed);
    if (strcmp(state, "fenced") == 0) {
        add_result(
            r, "quorum", CLI_CHECK_FAIL, "fenced",
            "this authority is fenced: the owner recovered the cluster without it",
            "run `rap partition divergence` on this host, then `rap partition merge NODE` in the "
            "recovered cluster");
    } else if (strcmp(state, "upgrading") == 0) {
        char waits[384];
        mp_find_str(doc, "upgrade_waits", waits, sizeof waits);
        add_result(r, "quorum", CLI_CHECK_FAIL, "upgrading", waits,
                   "remove the cause if one is named, and wait until `rap status` reports healthy");
    } else if (strcmp(state, "recovering") == 0) {
        add_result(r, "quorum", CLI_CHECK_WARN, "recovering",
                   "this authority is catching up with the other authorities",
                   "wait until `rap status` reports that this authority is healthy");
    } else if (!mp_find_bool(doc, "quorum")) {
        add_result(r, "quorum", CLI_CHECK_FAIL, "no_quorum", text,
                   "restart the offline authorities (`rap config show` lists all); if they are "
                   "permanently lost, see `rap help authority recover`");
    } else if (seen < voters && strcmp(state, "healthy") == 0) {
        bool known = seen > 0; /* else null: a new leader has not told its followers yet */
        add_result(r, "quorum", known ? CLI_CHECK_WARN : CLI_CHECK_PASS, known ? "voter_out" : "ok",
                   known ? text : "the cluster has a quorum",
                   known ? "run `rap partition list` to see which authorities are offline" : "");
    } else {
        add_result(r, "quorum", CLI_CHECK_PASS, "ok", text, "");
    }
}

/* Whether an authority votes whose signature nodes do not count yet, and which. False when nobody can say. */
static bool find_unsigned(struct doctor_run *r, char ret_name[NAME_MAX_BYTES + 1])
{
    struct buf doc;
    struct mp_reader in;
    char status[32];
    bool found = false;
    buf_init(&doc, CLIENT_DOC_MAX);
    if (client_once(r->c, "GET", "/v1/authorities?stale=true", blob_of(NULL, 0), NULL, ASK_MS,
                    &doc) == 0) {
        mp_reader_init(&in, mp_find(buf_blob(&doc), "items"));
        uint32_t n = mp_get_array(&in, UINT32_MAX);
        for (uint32_t i = 0; i < n && in.err == 0 && !found; i++) {
            struct blob item = mp_skip(&in);
            mp_find_str(item, "status", status, sizeof status);
            mp_find_str(item, "name", ret_name, NAME_MAX_BYTES + 1);
            found = strcmp(status, "voter") == 0 && mp_find(item, "signs").len > 0 &&
                    !mp_find_bool(item, "signs");
        }
    }
    buf_fini(&doc);
    return found;
}

/* The authority set takes a new voter within a moment, by signatures of a majority of those it has. Unless that
 * majority is lost: the voters go on deciding, and no node believes them. */
static void check_signers(struct doctor_run *r)
{
    int64_t end = (int64_t)clock_mono_ms() + SIGNS_WITHIN_MS;
    char name[NAME_MAX_BYTES + 1], text[256];
    while (find_unsigned(r, name)) {
        if ((int64_t)clock_mono_ms() >= end) {
            (void)snprintf(text, sizeof text,
                           "%s is a voter, but too few trusted authorities remain to sign it into "
                           "the authority set, so nodes accept no new configuration",
                           name);
            add_result(
                r, "signatures", CLI_CHECK_FAIL, "voter_unsigned", text,
                "restart each authority that `rap authority list` shows as signing but not in "
                "contact; if they are permanently lost, run `rap authority anchor --owner-dir "
                "DIR`");
            return;
        }
        clock_pause_ms(200);
    }
}

/* What people broke on purpose explains what looks broken. */
static void check_faults(struct doctor_run *r, struct blob doc)
{
    struct mp_reader in;
    mp_reader_init(&in, mp_find(doc, "faults"));
    for (uint32_t n = mp_peek(&in) == MP_ARRAY ? mp_get_array(&in, 64) : 0; n > 0; n--) {
        struct blob fault = mp_skip(&in);
        char kind[32], ends[CLOCK_TEXT_MAX], text[200];
        mp_find_str(fault, "kind", kind, sizeof kind);
        mp_find_str(fault, "ends_at", ends, sizeof ends);
        (void)snprintf(text, sizeof text, "an injected fault is active: %s, until %s", kind, ends);
        add_result(r, "fault", CLI_CHECK_WARN, "fault_on", text,
                   "wait for the fault to expire, or run `rap fault clear` on an authority");
    }
}

static void check_twin(struct doctor_run *r, struct blob doc)
{
    char other[ADDR_TEXT_MAX], text[256];
    mp_find_str(doc, "identity_used_at", other, sizeof other);
    if (other[0] != '\0') {
        (void)snprintf(text, sizeof text,
                       "another host, at %s, uses the identity of this node: one host is a clone, "
                       "and the two disconnect each other",
                       other);
        add_result(r, "identity", CLI_CHECK_FAIL, "identity_twice", text,
                   "run `rap join TOKEN --again` on the cloned host");
    }
}

static void check_contact(struct doctor_run *r, struct blob doc)
{
    char health[32], name[NAME_MAX_BYTES + 1], error[32], text[160];
    mp_find_str(doc, "health", health, sizeof health);
    mp_find_str(doc, "node_name", name, sizeof name);
    mp_find_str(doc, "contact_error", error, sizeof error);
    if (strcmp(health, "revoked") == 0) {
        add_result(
            r, "contact", CLI_CHECK_FAIL, health, "this node's membership is revoked",
            computer_is(r->c->data_dir)
                ? "ask an administrator for an invite code (`rap user code NAME`), then run `rap "
                  "login https://HOST:PORT --code CODE`; if the key was used on another computer, "
                  "also ask for `rap device revoke`"
                : "get a new token, then run `rap join TOKEN --again`");
    } else if (strcmp(health, "disabled") == 0) {
        (void)snprintf(text, sizeof text,
                       "ask an administrator to run `rap node enable %s` on an authority", name);
        add_result(
            r, "contact", CLI_CHECK_FAIL, health,
            "this node's membership is disabled; an administrator can see the reason with `rap "
            "node show`",
            text);
    } else if (strcmp(error, err_slug(-ERR_HISTORY)) == 0) {
        add_result(
            r, "contact", CLI_CHECK_FAIL, error,
            "the authority has lost changes that this node has already seen, probably because it "
            "was restored from a disk snapshot or copy; this node rejects its changes",
            "stop rap on the authority, run `rap authority recover --owner-dir DIR` on that host, "
            "and start rap; then repeat the lost changes");
    } else if (strcmp(error, err_slug(-ERR_UNSUPPORTED)) == 0 && mp_find_bool(doc, "connected")) {
        add_result(r, "contact", CLI_CHECK_FAIL, "cluster_outdated",
                   "the cluster is too old for this version of RAP",
                   "upgrade all of its authorities to " BUILD_OLDEST_SUPPORTED " or later");
    } else if (!mp_find_bool(doc, "connected")) {
        bool quorum = strcmp(error, err_slug(-ERR_NO_QUORUM)) == 0;
        (void)snprintf(text, sizeof text, "the daemon cannot reach any authority%s%s",
                       error[0] == '\0' ? "" : "; last error: ", error);
        add_result(
            r, "contact", CLI_CHECK_FAIL, quorum ? error : "cut_off",
            quorum ? "the authorities have no quorum, so the cluster cannot commit changes" : text,
            quorum ? "run `rap doctor` on an authority" : "see the path checks for the cause");
    } else {
        add_result(r, "contact", CLI_CHECK_PASS, "ok", "the daemon is connected to an authority",
                   "");
    }
}

/* What was begun and waits for its owner. */
static void look_at_split(struct doctor_run *r, struct blob split)
{
    char name[NAME_MAX_BYTES + 1], status[16], last[256], text[480], next[160];
    struct mp_reader in;
    mp_find_str(split, "status", status, sizeof status);
    mp_find_str(split, "name", name, sizeof name);
    mp_find_str(split, "last_attempt", last, sizeof last);
    if (strcmp(status, "open") != 0) {
        return;
    }
    mp_reader_init(&in, mp_find(split, "staying"));
    uint32_t staying = mp_peek(&in) == MP_ARRAY ? mp_get_array(&in, UINT32_MAX) : 0;
    (void)snprintf(text, sizeof text, "a split is in progress: %u %s yet to move to cluster %s%s%s",
                   staying, staying == 1 ? "node has" : "nodes have", name,
                   last[0] == '\0' ? "" : "; last attempt: ", last);
    (void)snprintf(next, sizeof next, "rap split show %s", name);
    add_result(r, "split", CLI_CHECK_WARN, "split_open", text, next);
}

/* rows: a list of {kind, detail, next}. */
static void warn_of_each(struct doctor_run *r, const char *check, struct blob rows)
{
    struct mp_reader in;
    mp_reader_init(&in, rows);
    for (uint32_t n = mp_get_array(&in, UINT32_MAX); n > 0 && in.err == 0; n--) {
        char kind[32], detail[400], next[256];
        const struct blob row = mp_skip(&in);
        mp_find_str(row, "kind", kind, sizeof kind);
        mp_find_str(row, "detail", detail, sizeof detail);
        mp_find_str(row, "next", next, sizeof next);
        add_result(r, check, CLI_CHECK_WARN, kind, detail, next);
    }
}

/* `rap cluster leftovers` lists those beyond the first page. */
static void check_leftovers(struct doctor_run *r)
{
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    if (client_once(r->c, "GET", "/v1/cluster/leftovers?limit=20", blob_of(NULL, 0), NULL, ASK_MS,
                    &doc) == 0) {
        warn_of_each(r, "leftovers", mp_find(buf_blob(&doc), "items"));
    }
}

static void check_splits(struct doctor_run *r)
{
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    if (client_once(r->c, "GET", "/v1/splits", blob_of(NULL, 0), NULL, ASK_MS, &doc) == 0) {
        struct mp_reader in;
        mp_reader_init(&in, mp_find(buf_blob(&doc), "items"));
        uint32_t n = mp_get_array(&in, UINT32_MAX);
        for (uint32_t i = 0; i < n && in.err == 0; i++) {
            look_at_split(r, mp_skip(&in));
        }
    }
    buf_fini(&doc);
}

static void check_rotation(struct doctor_run *r)
{
    struct buf doc;
    char phase[16], text[160];
    buf_init(&doc, CLIENT_DOC_MAX);
    if (client_once(r->c, "GET", "/v1/trust", blob_of(NULL, 0), NULL, ASK_MS, &doc) == 0) {
        mp_find_str(buf_blob(&doc), "last_phase", phase, sizeof phase);
        bool prepared = strcmp(phase, "prepare") == 0;
        if (prepared || strcmp(phase, "activate") == 0) {
            (void)snprintf(text, sizeof text, "a root CA rotation is in progress (last step: %s)",
                           phase);
            add_result(
                r, "rotation", CLI_CHECK_WARN, "rotation_open", text,
                prepared
                    ? "run `rap trust rotate activate` after every node has confirmed the new root"
                    : "run `rap trust rotate retire` after `rap trust show` lists no node under "
                      "the old root");
        }
    }
    buf_fini(&doc);
}

static void look_at_role(struct doctor_run *r, struct blob role)
{
    char name[64], text[160], next[160];
    mp_find_str(role, "role", name, sizeof name);
    bool somebody = mp_find_int(role, "assigned") > 0;
    if (!mp_find_bool(role, "gap") || out_is_hidden(role)) {
        return;
    }
    (void)snprintf(text, sizeof text,
                   somebody ? "no node with the role %s is available"
                            : "no node has the required role %s",
                   name);
    (void)snprintf(
        next, sizeof next,
        somebody ? "find the nodes with `rap node role list`, and run `rap node services` for each"
                 : "rap node role add NODE %s",
        name);
    add_result(r, "roles", CLI_CHECK_WARN, "role_gap", text, next);
}

static void check_observed(struct doctor_run *r, struct blob cluster)
{
    const struct blob copies = mp_find(cluster, "config_copies");
    if (mp_find_int(mp_find(cluster, "workload_health"), "short") > 0) {
        add_result(r, "workloads", CLI_CHECK_WARN, "workload_short",
                   "some workloads of the cluster are short of instances", "rap workload list");
    }
    if (mp_find_int(copies, "lowest") < mp_find_int(copies, "requested")) {
        add_result(r, "copies", CLI_CHECK_WARN, "config_copies_short",
                   "some nodes have fewer configuration copies than requested",
                   "rap config placement");
    }
}

/* What the cluster has decided, or lacks, and hosts feel. */
static void check_cluster(struct doctor_run *r)
{
    struct buf doc;
    struct mp_reader in;
    buf_init(&doc, CLIENT_DOC_MAX);
    if (client_once(r->c, "GET", "/v1/cluster", blob_of(NULL, 0), NULL, ASK_MS, &doc) == 0) {
        mp_reader_init(&in, mp_find(buf_blob(&doc), "role_coverage"));
        for (uint32_t n = mp_peek(&in) == MP_ARRAY ? mp_get_array(&in, 64) : 0; n > 0; n--) {
            look_at_role(r, mp_skip(&in));
        }
        check_observed(r, buf_blob(&doc));
        warn_of_each(r, "security", mp_find(buf_blob(&doc), "security_warnings"));
    }
    buf_clear(&doc);
    if (client_once(r->c, "GET", "/v1/mesh", blob_of(NULL, 0), NULL, ASK_MS, &doc) == 0 &&
        !mp_find_bool(buf_blob(&doc), "overlay")) {
        add_result(
            r, "overlay", CLI_CHECK_WARN, "overlay_off",
            "the overlay is off, so hosts without a direct path, such as two hosts behind NAT, "
            "cannot reach each other",
            "rap mesh set --overlay on");
    }
    buf_fini(&doc);
}

/* What others come by: none of it keeps the node from deciding. */
static void check_doors(struct doctor_run *r, struct blob doc)
{
    struct mp_reader in;
    struct cli_check sandbox;
    char text[300], end[CLOCK_TEXT_MAX];
    if (doctor_sandbox_is_incomplete(doc, &sandbox)) {
        take(r, &sandbox);
    }
    mp_reader_init(&in, mp_find(doc, "doors_closed"));
    uint32_t n = mp_peek(&in) == MP_ARRAY ? mp_get_array(&in, UINT32_MAX) : 0;
    for (uint32_t i = 0; i < n && in.err == 0; i++) {
        struct blob why = mp_get_str(&in, 4096);
        (void)snprintf(text, sizeof text, "unavailable: %.*s", (int)why.len,
                       (const char *)why.data);
        add_result(
            r, "door", CLI_CHECK_FAIL, "door_closed", text,
            "fix the cause, and the daemon retries automatically; to test the fix now, run `rap "
            "agent run --check`");
    }
    int64_t left = time_of(doc, "page_certificate_expires_at");
    left = left == 0 ? PAGE_WARN_MS : left - clock_wall_ms();
    mp_find_str(doc, "page_certificate_expires_at", end, sizeof end);
    if (left > 0 && left < PAGE_WARN_MS) {
        (void)snprintf(text, sizeof text, "the web console's certificate expires on %s", end);
        add_result(
            r, "door", CLI_CHECK_WARN, "certificate_expiring", text,
            "renew the certificate in the --api-cert file; the daemon reloads it automatically");
    }
}

static void check_alert_delivery(struct doctor_run *r, struct blob doc)
{
    char channels[64], cause[320], text[448];
    mp_find_str(doc, "alert_channels_failing", channels, sizeof channels);
    mp_find_str(doc, "alert_delivery_error", cause, sizeof cause);
    if (channels[0] != '\0') {
        (void)snprintf(text, sizeof text, "cannot deliver alerts by %s: %s", channels, cause);
        add_result(r, "alerts", CLI_CHECK_WARN, "alert_delivery_failing", text,
                   "fix the cause, and test the channels with `sudo rap alert send`");
    }
}

static void check_version(struct doctor_run *r, struct blob doc)
{
    char version[64], package[64], text[480], waits[200];
    struct cli_check programs;
    const bool behind = doctor_programs_differ(doc, &programs);
    if (behind) {
        take(r, &programs);
    }
    /* After a rollout, this command is the program of the package or of a release. */
    mp_find_str(doc, "version", version, sizeof version);
    mp_find_str(doc, "package_version", package, sizeof package);
    mp_find_str(doc, "form_waits", waits, sizeof waits);
    int64_t level = mp_find_int(doc, "level");
    int64_t known = mp_find_int(doc, "level_known");
    if (!behind && strcmp(version, build_version()) != 0 && strcmp(package, build_version()) != 0) {
        (void)snprintf(text, sizeof text,
                       "the daemon is version %s, but this command is version %s", version,
                       build_version());
        add_result(r, "version", CLI_CHECK_WARN, "version_skew", text,
                   "restart the daemon to run the installed version");
    } else if (waits[0] != '\0') {
        (void)snprintf(text, sizeof text,
                       "this node's data keeps the previous storage format until there is disk "
                       "space for a pre-migration backup: %s",
                       waits);
        add_result(r, "version", CLI_CHECK_WARN, "form_waits", text,
                   "free up space on that disk, and restart the daemon");
    } else if (level != 0 && level < known &&
               mp_find_bool(doc, "quorum")) { /* or nobody could raise it */
        (void)snprintf(text, sizeof text,
                       "the cluster's schema is at level %lld, but this version supports level "
                       "%lld: a rollout is open, or an authority runs an older version or lacks "
                       "disk space for a backup",
                       (long long)level, (long long)known);
        add_result(r, "version", CLI_CHECK_WARN, "version_skew", text,
                   "finish or cancel any rollout that `rap rollout list` shows, upgrade the other "
                   "authorities, and run `rap doctor` on each");
    } else if (!behind) {
        add_result(r, "version", CLI_CHECK_PASS, "ok",
                   "the daemon and this command have the same version", "");
    }
}

static void check_relays(struct doctor_run *r, struct blob doc)
{
    const struct cli_check *obstacle = doctor_relay_obstacle(r->c, doc);
    if (obstacle != NULL) {
        take(r, obstacle);
    }
}

static void check_daemon_status(struct doctor_run *r)
{
    struct blob doc = buf_blob(&r->status);
    char state[32], health[32];
    if (doc.len == 0) {
        return;
    }
    mp_find_str(doc, "authority_state", state, sizeof state);
    mp_find_str(doc, "health", health, sizeof health);
    /* An authority that was removed while it was down never hears that from the log. */
    if (strcmp(state, "none") == 0 || strcmp(health, "revoked") == 0) {
        struct cli_check login;
        if (login_status_check_expired(r->c, &login)) {
            take(r, &login);
        } else {
            check_contact(r, doc);
        }
        check_relays(r, doc);
    } else if (strcmp(state, "upgrading") == 0) {
        check_authority(r, doc); /* the other checks need the cluster's state */
    } else {
        check_authority(r, doc);
        if (mp_find_bool(doc, "quorum")) {
            check_signers(r);
            check_cluster(r);
            check_leftovers(r);
        }
        doctor_check_mirror(r->c, take, r);
        check_splits(r);
        check_rotation(r);
    }
    check_faults(r, doc);
    check_twin(r, doc);
    check_doors(r, doc);
    check_alert_delivery(r, doc);
    doctor_recording_shares(doc, take, r);
    if (mp_find_int(doc, "workloads_well") < mp_find_int(doc, "workloads")) {
        add_result(r, "workloads", CLI_CHECK_WARN, "workload_not_running",
                   "a workload on this node is not running", "rap workload list");
    }
    check_version(r, doc);
}

/* --- the command --- */

static void finish(struct doctor_run *r)
{
    struct util_body b;
    if (!r->c->json && !r->c->wide) {
        fprintf(r->c->out, "%s%u of %u checks passed%s\n", r->passed == r->count ? "" : "\n",
                r->passed, r->count,
                r->passed == r->count ? ". No problems found."
                                      : ". Use --wide to list all checks.");
    }
    if (!r->c->json) {
        return;
    }
    util_body_begin(&b);
    mp_doc_str(&b.w, &b.d, "result", result_names[r->worst]);
    mp_doc_key(&b.w, &b.d, "items");
    mp_put_array(&b.w, r->count);
    mp_put_raw(&b.w, buf_blob(&r->rows));
    if (r->single_points.len > 0) {
        mp_doc_key(&b.w, &b.d, "single_points");
        mp_put_raw(&b.w, buf_blob(&r->single_points));
    }
    out_json(r->c, util_body_end(&b));
    util_body_fini(&b);
}

int doctor_run_with(struct cli *c, doctor_checks more)
{
    struct doctor_run r = {.c = c};
    struct join_token token;
    bool has_token = cli_get(c, "token-file") != NULL;
    int found = has_token ? cli_read_token(c, &token) : computer_look(c);
    if (found != CLI_OK) {
        return found;
    }
    buf_init(&r.rows, CHECKS_MAX_BYTES);
    buf_init(&r.trust, TRUST_SIGNED_MAX);
    buf_init(&r.single_points, CLIENT_DOC_MAX);
    mp_writer_init(&r.w, &r.rows);
    struct cli_doctor o = {
        .data_dir = c->data_dir, .token = has_token ? &token : NULL, .data = &r, .found = take};
    ask_daemon(&r, &o);
    check_daemon_status(&r);
    const bool lacks_node = cli_lacks_node(c);
    const struct join_report *join = has_token ? NULL : computer_unfinished_join(c);
    if (join != NULL) {
        add_result(&r, "membership", CLI_CHECK_FAIL, join->code, join->text, COMPUTER_JOIN_ADVICE);
    } else if (lacks_node && !has_token) {
        add_result(&r, "membership", CLI_CHECK_FAIL, "no_membership",
                   "this device has not joined a cluster", USE_LOGIN_ADVICE);
    } else {
        doctor_fallback_probe(c, &o);
    }
    if (o.running) {
        doctor_fallback_check(c, buf_blob(&r.rows), take, &r);
    }
    if (OS_HAS_TUN) {
        keep_check(take, &r);
    }
    if (!lacks_node) {
        paths_check(c, take, &r);
    }
    if (more != NULL) {
        more(c, buf_blob(&r.status), take, &r);
    }
    if (OS_HAS_TUN && !has_token) {
        use_names_check(c, take, &r);
    }
    doctor_redundancy_fetch(c, buf_blob(&r.status), &r.single_points);
    doctor_redundancy_report(buf_blob(&r.single_points), take, &r);
    finish(&r);
    buf_fini(&r.single_points);
    buf_fini(&r.rows);
    buf_fini(&r.status);
    buf_fini(&r.trust);
    explicit_bzero(&token, sizeof token);
    return r.worst == CLI_CHECK_FAIL ? CLI_DEGRADED : CLI_OK;
}

int cli_run_doctor(struct cli *c)
{
    return doctor_run_with(c, NULL);
}
