#include "admin/cli/monitoring/cluster_matrix.h"

#include "admin/cli/client.h"
#include "admin/cli/monitoring/cluster_table.h"
#include "base/text.h"

#define CLUSTERS_PER_TABLE 6
#define MATRIX_BYTES_MAX (256u << 20)

struct matrix_cell {
    char *row; /* the row's label; what follows a newline only tells rows apart */
    char *text;
    size_t cluster;
};

struct matrix {
    struct matrix_cell *cells;
    size_t count, cluster; /* the cluster whose cells are being added */
};

struct cluster_view {
    const char *option, *title, *empty;
    /* Returns false if the cluster does not report this information. */
    bool (*add_cells)(struct matrix *m, const struct surveyed_cluster *k);
};

static void add_cell(struct matrix *m, const char *row, const char *text)
{
    if (m->count % 256 == 0) {
        m->cells = xrealloc(m->cells, (m->count + 256) * sizeof *m->cells);
    }
    m->cells[m->count++] = (struct matrix_cell){
        .row = xstrdup(row), .text = xstrdup(text), .cluster = m->cluster};
}

static bool add_roles(struct matrix *m, const struct surveyed_cluster *k)
{
    struct mp_reader r;
    for (uint32_t n = survey_list(k->cluster, "role_coverage", &r); n > 0 && r.err == 0; n--) {
        char role[ROLE_MAX_BYTES + 1], state[16];
        const struct blob item = mp_skip(&r);
        if (out_is_hidden(item)) {
            continue;
        }
        mp_find_str(item, "role", role, sizeof role);
        mp_find_str(item, "state", state, sizeof state);
        AUTO_BUF(text, CLUSTER_CELL_MAX);
        cluster_add_ratio(item, strcmp(state, "unknown") == 0 ? "" : "running", &text);
        buf_add_str(&text, mp_find_bool(item, "gap")        ? " gap"
                           : strcmp(state, "degraded") == 0 ? " degraded"
                                                            : "");
        add_cell(m, role, buf_cstr(&text));
    }
    return k->cluster.len > 0;
}

static bool add_workloads(struct matrix *m, const struct surveyed_cluster *k)
{
    struct mp_reader r;
    for (uint32_t n = survey_list(k->summary, "workloads", &r); n > 0 && r.err == 0; n--) {
        char name[NAME_MAX_BYTES + 1], desired[16];
        const struct blob item = mp_skip(&r);
        mp_find_str(item, "name", name, sizeof name);
        mp_find_str(item, "desired", desired, sizeof desired);
        AUTO_BUF(text, CLUSTER_CELL_MAX);
        if (strcmp(desired, "running") == 0) {
            cluster_add_ratio(item, "running", &text);
        } else {
            buf_add_str(&text, desired);
        }
        buf_add_str(&text, " on ");
        out_cell(mp_find(item, "places"), OUT_TEXT, 0, &text);
        add_cell(m, name, buf_cstr(&text));
    }
    return k->summary.len > 0;
}

static void add_node_groups(struct matrix *m, struct blob summary, const char *key,
                            const char *label)
{
    struct mp_reader r;
    for (uint32_t n = survey_list(summary, key, &r); n > 0 && r.err == 0; n--) {
        char name[NAME_MAX_BYTES + 1], row[sizeof name + 16], text[24];
        const struct blob item = mp_skip(&r);
        mp_find_str(item, "name", name, sizeof name);
        (void)snprintf(row, sizeof row, "%s %s", label, name[0] == '\0' ? "(none)" : name);
        (void)snprintf(text, sizeof text, "%lld", (long long)mp_find_int(item, "nodes"));
        add_cell(m, row, text);
    }
}

static const char *health_name(const char *value)
{
    return strcmp(value, "stale") == 0 ? "offline" : value;
}

static bool add_nodes(struct matrix *m, const struct surveyed_cluster *k)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(k->cluster, "nodes_by_health"));
    for (uint32_t n = mp_get_map(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        char health[16], row[32], text[24];
        text_copy(health, sizeof health, mp_get_str(&r, SIZE_MAX));
        (void)snprintf(row, sizeof row, "health %s", health_name(health));
        (void)snprintf(text, sizeof text, "%llu", (unsigned long long)mp_get_u64(&r));
        add_cell(m, row, k->state == CLUSTER_NO_QUORUM ? "unknown" : text);
    }
    add_node_groups(m, k->summary, "nodes_by_region", "region");
    add_node_groups(m, k->summary, "nodes_by_version", "version");
    return k->summary.len > 0;
}

static bool add_capacity(struct matrix *m, const struct surveyed_cluster *k)
{
    struct mp_reader r;
    for (uint32_t n = survey_list(k->summary, "capacity", &r); n > 0 && r.err == 0; n--) {
        char name[64], text[48];
        const struct blob item = mp_skip(&r);
        mp_find_str(item, "name", name, sizeof name);
        (void)snprintf(text, sizeof text, "%lld/%lld", (long long)mp_find_int(item, "used"),
                       (long long)mp_find_int(item, "limit"));
        add_cell(m, name, text);
    }
    return k->summary.len > 0;
}

/* Nodes share a row if they have the same host id and host name. A node without a host id has its own row. */
static bool add_hosts(struct matrix *m, const struct surveyed_cluster *k)
{
    struct mp_reader r;
    mp_reader_init(&r, k->nodes);
    for (uint32_t n = mp_get_array(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        char name[NAME_MAX_BYTES + 1], hostname[128], host[32], member[16], health[16];
        char row[320], text[128];
        const struct blob node = mp_skip(&r);
        mp_find_str(node, "name", name, sizeof name);
        mp_find_str(node, "hostname", hostname, sizeof hostname);
        mp_find_str(node, "host", host, sizeof host);
        mp_find_str(node, "membership_status", member, sizeof member);
        mp_find_str(node, "health_status", health, sizeof health);
        const char *state = strcmp(member, "active") != 0 ? member : health_name(health);
        const bool healthy = strcmp(state, "healthy") == 0;
        (void)snprintf(row, sizeof row, "%s\n%s %s", hostname[0] == '\0' ? name : hostname,
                       host[0] == '\0' ? k->context : host, host[0] == '\0' ? name : "");
        (void)snprintf(text, sizeof text, "%s%s%s%s", name, healthy ? "" : " (",
                       healthy ? "" : state, healthy ? "" : ")");
        add_cell(m, row, text);
    }
    return k->nodes.len > 0;
}

const struct cluster_view *cluster_view_at(size_t i, const char **ret_option)
{
    static const struct cluster_view views[] = {
        {"roles", "ROLE", "No cluster reports any roles.", add_roles},
        {"workloads", "WORKLOAD", "No cluster reports any workloads.", add_workloads},
        {"nodes", "NODES BY", "No cluster reports any nodes.", add_nodes},
        {"capacity", "LIMIT", "No cluster reports its capacity.", add_capacity},
        {"hosts", "HOST", "No cluster reports any hosts.", add_hosts},
    };
    if (i >= ARRAY_SIZE(views)) {
        return NULL;
    }
    *ret_option = views[i].option;
    return &views[i];
}

static int compare_cells(const void *left, const void *right)
{
    const struct matrix_cell *a = left, *b = right;
    const int by_row = strverscmp(a->row, b->row);
    if (by_row != 0 || a->cluster == b->cluster) {
        return by_row != 0 ? by_row : strverscmp(a->text, b->text);
    }
    return a->cluster < b->cluster ? -1 : 1;
}

/* Writes the row that starts at m->cells[first], with the numbers of the clusters as keys. Returns where the next row starts. */
static size_t put_row(const struct matrix *m, size_t first, const struct survey *survey,
                      const bool *reports, struct mp_writer *w)
{
    const char *row = m->cells[first].row;
    struct mp_doc d;
    size_t at = first;
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "LABEL");
    mp_put_strn(w, row, strcspn(row, "\n"));
    for (size_t i = 0; i < survey->count; i++) {
        char key[24];
        AUTO_BUF(text, CLIENT_DOC_MAX);
        for (; at < m->count && m->cells[at].cluster == i && strcmp(m->cells[at].row, row) == 0;
             at++) {
            buf_addf(&text, "%s%s", text.len == 0 ? "" : ", ", m->cells[at].text);
        }
        (void)snprintf(key, sizeof key, "%zu", i);
        mp_doc_str(w, &d, key, text.len == 0 && !reports[i] ? "unknown" : buf_cstr(&text));
    }
    mp_doc_end(w, &d);
    return at;
}

static void print_tables(struct cli *c, const struct cluster_view *view,
                         const struct survey *survey, struct blob rows, uint32_t rows_count)
{
    for (size_t first = 0; first < survey->count; first += CLUSTERS_PER_TABLE) {
        struct out_col cols[CLUSTERS_PER_TABLE + 1] = {{view->title, "LABEL", OUT_TEXT}};
        char keys[CLUSTERS_PER_TABLE][24];
        size_t n = 0;
        for (; n < CLUSTERS_PER_TABLE && first + n < survey->count; n++) {
            (void)snprintf(keys[n], sizeof keys[n], "%zu", first + n);
            cols[n + 1] = (struct out_col){survey->clusters[first + n].context, keys[n], OUT_TEXT};
        }
        fputs(first == 0 ? "" : "\n", c->out);
        out_table(c, cols, n + 1, rows, rows_count, view->empty);
    }
}

void cluster_view_print(struct cli *c, const struct cluster_view *view, const struct survey *survey)
{
    struct matrix m = {.count = 0};
    bool reports[CONTEXTS_MAX];
    struct buf rows;
    struct mp_writer w;
    uint32_t rows_count = 0;
    for (m.cluster = 0; m.cluster < survey->count; m.cluster++) {
        reports[m.cluster] = view->add_cells(&m, &survey->clusters[m.cluster]);
    }
    if (m.count == 0) {
        cli_note(c, "%s", view->empty);
        return;
    }
    qsort(m.cells, m.count, sizeof *m.cells, compare_cells);
    buf_init(&rows, MATRIX_BYTES_MAX);
    mp_writer_init(&w, &rows);
    for (size_t at = 0; at < m.count; rows_count++) {
        at = put_row(&m, at, survey, reports, &w);
    }
    print_tables(c, view, survey, buf_blob(&rows), rows_count);
    buf_fini(&rows);
    for (size_t i = 0; i < m.count; i++) {
        free(m.cells[i].row);
        free(m.cells[i].text);
    }
    free(m.cells);
}
