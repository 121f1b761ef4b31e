#include "admin/cli/monitoring/cluster_table.h"

#include "admin/cli/client.h"
#include "admin/cli/out_load.h"
#include "base/clock.h"
#include "base/text.h"

#define CAPACITY_WARN_PERCENT 90

static void separate(struct buf *out, const char *separator)
{
    buf_add_str(out, out->len == 0 ? "" : separator);
}

void cluster_add_ratio(struct blob doc, const char *running_key, struct buf *out)
{
    const char *const keys[] = {running_key, "assigned"};
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        buf_add_str(out, i == 0 ? "" : "/");
        if (out_has_number(doc, keys[i])) {
            buf_addf(out, "%lld", (long long)mp_find_int(doc, keys[i]));
        } else {
            buf_add_str(out, "?");
        }
    }
}

/* --- cells; one that stays empty is unknown --- */

static void cell_nodes(const struct surveyed_cluster *k, struct buf *out)
{
    struct mp_reader r;
    const struct blob by_health = mp_find(k->cluster, "nodes_by_health");
    uint64_t active = 0;
    mp_reader_init(&r, by_health);
    for (uint32_t n = mp_get_map(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        (void)mp_skip(&r);
        active += mp_get_u64(&r);
    }
    if (k->state == CLUSTER_NO_QUORUM) { /* No change of health has been committed since. */
        buf_addf(out, "?/%llu", (unsigned long long)active);
    } else {
        buf_addf(out, "%lld/%llu", (long long)mp_find_int(by_health, "healthy"),
                 (unsigned long long)active);
    }
}

static bool is_contact_known(struct blob voter)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(voter, "in_contact"));
    return mp_peek(&r) == MP_BOOL;
}

static void cell_quorum(const struct surveyed_cluster *k, struct buf *out)
{
    struct mp_reader r;
    const uint32_t voters = survey_list(k->summary, "voters", &r);
    uint32_t in_contact = 0;
    bool known = voters > 0;
    for (uint32_t i = 0; i < voters && r.err == 0; i++) {
        const struct blob voter = mp_skip(&r);
        in_contact += mp_find_bool(voter, "in_contact");
        known = known && is_contact_known(voter);
    }
    if (known || (voters > 0 && k->state == CLUSTER_NO_QUORUM)) {
        buf_addf(out, "%u/%u", in_contact, voters);
    } else {
        buf_add_str(out, k->state == CLUSTER_NO_QUORUM ? "no" : "yes");
    }
}

static void cell_versions(const struct surveyed_cluster *k, struct buf *out)
{
    char lowest[40] = "", highest[40] = "", version[40];
    struct mp_reader r;
    for (uint32_t n = survey_list(k->summary, "nodes_by_version", &r); n > 0 && r.err == 0; n--) {
        mp_find_str(mp_skip(&r), "name", version, sizeof version);
        if (version[0] != '\0' && (lowest[0] == '\0' || strverscmp(version, lowest) < 0)) {
            memcpy(lowest, version, sizeof lowest);
        }
        if (strverscmp(version, highest) > 0) {
            memcpy(highest, version, sizeof highest);
        }
    }
    buf_add_str(out, lowest);
    if (strcmp(lowest, highest) != 0) {
        buf_addf(out, " to %s", highest);
    }
}

static void cell_sessions(const struct surveyed_cluster *k, struct buf *out)
{
    if (out_has_number(k->summary, "open_sessions")) {
        buf_addf(out, "%lld", (long long)mp_find_int(k->summary, "open_sessions"));
    }
}

static void cell_cpu(const struct surveyed_cluster *k, struct buf *out)
{
    out_load_cpu(mp_find(k->summary, "load"), out);
}

static void cell_memory(const struct surveyed_cluster *k, struct buf *out)
{
    out_load_memory(mp_find(k->summary, "load"), out);
}

static void cell_connections(const struct surveyed_cluster *k, struct buf *out)
{
    out_load_connections(mp_find(k->summary, "load"), out);
}

static void cell_traffic(const struct surveyed_cluster *k, struct buf *out)
{
    out_load_traffic(mp_find(k->summary, "load"), out);
}

/* Returns the highest use of a limit in percent, or -1. The number of authorities does not grow with a cluster. */
static int find_fullest_limit(const struct surveyed_cluster *k, char ret_name[64])
{
    struct mp_reader r;
    double fullest = -1;
    for (uint32_t n = survey_list(k->summary, "capacity", &r); n > 0 && r.err == 0; n--) {
        char name[64];
        const struct blob item = mp_skip(&r);
        const int64_t used = mp_find_int(item, "used"), limit = mp_find_int(item, "limit");
        const double percent = used >= limit || used < 0 ? 100 : 100 * (double)used / (double)limit;
        mp_find_str(item, "name", name, sizeof name);
        if (strcmp(name, "authorities") != 0 && percent > fullest) {
            fullest = percent;
            memcpy(ret_name, name, sizeof name);
        }
    }
    return (int)fullest;
}

static void cell_capacity(const struct surveyed_cluster *k, struct buf *out)
{
    char name[64];
    const int percent = find_fullest_limit(k, name);
    if (percent >= 0) {
        buf_addf(out, "%d%%", percent);
    }
}

static void cell_partitions(const struct surveyed_cluster *k, struct buf *out)
{
    buf_addf(out, "%lld", (long long)mp_find_int(k->cluster, "open_partitions"));
}

static void cell_role_gaps(const struct surveyed_cluster *k, struct buf *out)
{
    buf_addf(out, "%lld", (long long)mp_find_int(k->cluster, "role_gaps"));
}

static void cell_peers(const struct surveyed_cluster *k, struct buf *out)
{
    struct mp_reader r;
    for (uint32_t n = survey_list(k->summary, "peers", &r); n > 0 && r.err == 0; n--) {
        char name[NAME_MAX_BYTES + 1], state[16];
        const struct blob peer = mp_skip(&r);
        mp_find_str(peer, "name", name, sizeof name);
        mp_find_str(peer, "state", state, sizeof state);
        separate(out, ", ");
        buf_addf(out, "%s (%s)", name, state);
    }
    buf_add_str(out, out->len == 0 ? "none" : "");
}

static void cell_ca_expiry(const struct surveyed_cluster *k, struct buf *out)
{
    const struct blob at = mp_find(k->summary, "ca_expires_at");
    if (at.len > 1) {
        out_cell(at, OUT_AGE, clock_wall_ms(), out);
    }
}

static const struct {
    const char *title;
    bool wide;
    void (*cell)(const struct surveyed_cluster *k, struct buf *out);
} columns[] = {
    {"NODES", false, cell_nodes},
    {"QUORUM", false, cell_quorum},
    {"VERSIONS", false, cell_versions},
    {"SESSIONS", false, cell_sessions},
    {"CPU", false, cell_cpu},
    {"MEMORY", false, cell_memory},
    {"CAPACITY", false, cell_capacity},
    {"PARTITIONS", true, cell_partitions},
    {"ROLE GAPS", true, cell_role_gaps},
    {"CONNECTIONS", true, cell_connections},
    {"TRAFFIC", true, cell_traffic},
    {"CA EXPIRES", true, cell_ca_expiry},
    {"PEERS", true, cell_peers},
};

size_t cluster_table_columns(struct out_col ret[OUT_COLS_MAX])
{
    _Static_assert(ARRAY_SIZE(columns) + 2 <= OUT_COLS_MAX, "the columns fit");
    ret[0] = (struct out_col){"CLUSTER", "context", OUT_TEXT};
    ret[1] = (struct out_col){"STATE", "state", OUT_STATE};
    for (size_t i = 0; i < ARRAY_SIZE(columns); i++) {
        ret[i + 2] = (struct out_col){columns[i].title, columns[i].title,
                                      OUT_TEXT | (columns[i].wide ? OUT_WIDE : 0)};
    }
    return ARRAY_SIZE(columns) + 2;
}

void cluster_table_row(const struct surveyed_cluster *k, struct mp_writer *w)
{
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "context", k->context);
    mp_doc_str(w, &d, "state", cluster_state_name(k->state));
    for (size_t i = 0; k->summary.len > 0 && i < ARRAY_SIZE(columns); i++) {
        AUTO_BUF(cell, CLIENT_DOC_MAX);
        columns[i].cell(k, &cell);
        mp_doc_str(w, &d, columns[i].title, cell.len == 0 ? "unknown" : buf_cstr(&cell));
    }
    mp_doc_end(w, &d);
}

/* --- what needs attention --- */

static void add_count(struct buf *out, int64_t count, const char *one, const char *many)
{
    if (count > 0) {
        separate(out, "; ");
        buf_addf(out, "%lld %s", (long long)count, count == 1 ? one : many);
    }
}

static void add_first_reason(const struct surveyed_cluster *k, struct buf *out)
{
    char text[512];
    struct mp_reader r;
    const uint32_t count = survey_list(k->cluster, "reasons", &r);
    if (count == 0) {
        return;
    }
    text_copy(text, sizeof text, mp_get_str(&r, SIZE_MAX));
    /* The command in a reason has no --context, so it could run against another cluster. */
    char *command = strstr(text, "`rap ");
    char *colon = command == NULL ? NULL : memrchr(text, ':', (size_t)(command - text));
    if (colon != NULL) {
        *colon = '\0';
    }
    buf_add_str(out, text);
    add_count(out, count - 1, "more problem", "more problems");
}

static void add_unreachable_voters(const struct surveyed_cluster *k, struct buf *out)
{
    struct mp_reader r;
    const char *prefix = "; unreachable authorities: ";
    for (uint32_t n = survey_list(k->summary, "voters", &r); n > 0 && r.err == 0; n--) {
        char name[NAME_MAX_BYTES + 1];
        const struct blob voter = mp_skip(&r);
        if (is_contact_known(voter) && !mp_find_bool(voter, "in_contact")) {
            mp_find_str(voter, "name", name, sizeof name);
            buf_addf(out, "%s%s", out->len == 0 ? prefix + 2 : prefix, name);
            prefix = ", ";
        }
    }
}

static void add_last_seen(int64_t at_ms, struct buf *out)
{
    char text[CLOCK_TEXT_MAX];
    struct mp_writer w;
    clock_format(at_ms, text);
    AUTO_BUF(value, CLOCK_TEXT_MAX + 8);
    mp_writer_init(&w, &value);
    mp_put_str(&w, text);
    buf_add_str(out, " (last seen ");
    out_cell(buf_blob(&value), OUT_AGE, clock_wall_ms() + 1000, out); /* never "now" */
    buf_add_str(out, ")");
}

void cluster_attention(const struct surveyed_cluster *k, struct buf *out)
{
    char limit[64];
    const struct blob alerts = mp_find(k->summary, "alerts");
    buf_add_str(out, k->error);
    if (k->state == CLUSTER_OFFLINE && k->last_seen_ms != 0) {
        add_last_seen(k->last_seen_ms, out);
    }
    add_first_reason(k, out);
    add_unreachable_voters(k, out);
    add_count(out, mp_find_int(alerts, "critical"), "critical alert is firing",
              "critical alerts are firing");
    add_count(out, mp_find_int(alerts, "warning"), "warning is firing", "warnings are firing");
    add_count(out, mp_find_int(k->cluster, "pending_requests_count"),
              "join request awaits approval", "join requests await approval");
    add_count(out, mp_find_int(k->summary, "pending_access_requests"),
              "access request awaits approval", "access requests await approval");
    const int percent = find_fullest_limit(k, limit);
    if (percent >= CAPACITY_WARN_PERCENT) {
        separate(out, "; ");
        buf_addf(out, "%d%% of the limit on %s is used", percent, limit);
    }
}

static const char *next_command(const struct surveyed_cluster *k)
{
    char limit[64];
    const struct blob alerts = mp_find(k->summary, "alerts");
    switch (k->state) {
        case CLUSTER_NO_QUORUM:
            return "authority list --stale";
        case CLUSTER_PARTITIONED:
            return "partition list";
        case CLUSTER_OFFLINE:
        case CLUSTER_UNKNOWN:
        case CLUSTER_DEGRADED:
            return "cluster show";
        case CLUSTER_RESTRICTED:
        case CLUSTER_HEALTHY:
            break;
    }
    if (mp_find_int(alerts, "critical") > 0 || mp_find_int(alerts, "warning") > 0) {
        return "alert list --status open";
    }
    if (mp_find_int(k->cluster, "pending_requests_count") > 0) {
        return "node pending";
    }
    if (mp_find_int(k->summary, "pending_access_requests") > 0) {
        return "access list --status pending";
    }
    return find_fullest_limit(k, limit) >= CAPACITY_WARN_PERCENT ? "cluster list --capacity" : NULL;
}

void cluster_next_step(const struct surveyed_cluster *k, struct buf *out)
{
    const char *command = next_command(k);
    if (command != NULL) {
        buf_addf(out, "rap %s --context %s", command, k->context);
    }
}
