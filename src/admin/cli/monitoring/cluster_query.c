#include "admin/cli/monitoring/cluster_query.h"

#include "admin/cli/access/cli_guest.h"
#include "admin/cli/cli_util.h"
#include "admin/cli/monitoring/cluster_survey.h"
#include "admin/cli/remote.h"
#include "base/clock.h"
#include "json/json.h"

#define OTHER_AUTHORITY_MS 1000

struct query {
    struct cli *c;
    uint64_t deadline_ms; /* monotonic */
    struct buf response, reply;
    struct mp_writer w;
    struct mp_doc d;
    char error[512];
};

static uint32_t time_left_ms(const struct query *q)
{
    const uint64_t now_ms = clock_mono_ms();
    return now_ms < q->deadline_ms ? (uint32_t)(q->deadline_ms - now_ms) : 1;
}

static int fetch_within(struct query *q, const char *path, uint32_t timeout_ms, struct buf *ret)
{
    return client_once(q->c, "GET", path, blob_of(NULL, 0), NULL, timeout_ms, ret);
}

static int fetch(struct query *q, const char *path)
{
    const int rc = fetch_within(q, path, time_left_ms(q), &q->response);
    if (rc != 0) {
        mp_find_str(buf_blob(&q->response), "detail", q->error, sizeof q->error);
    }
    if (rc != 0 && q->error[0] == '\0') {
        const struct remote *r = q->c->remote;
        (void)snprintf(q->error, sizeof q->error, "%s%s: %s", r == NULL ? "" : "https://",
                       r == NULL ? "local daemon" : r->at.address, err_text(rc));
    }
    return rc;
}

static int put_summary(struct query *q)
{
    char health[16];
    const int rc = fetch(q, "/v1/cluster/summary");
    if (rc != 0) {
        return rc;
    }
    /* Only this authority may be cut off. An error makes the client try the cluster's other addresses. */
    mp_find_str(mp_find(buf_blob(&q->response), "cluster"), "health", health, sizeof health);
    const uint32_t half_ms = time_left_ms(q) / 2 + 1;
    AUTO_BUF(other, CLIENT_DOC_MAX);
    const bool has_other = strcmp(health, "no_quorum") == 0 &&
                           fetch_within(q, "/v1/cluster/summary?quorum=required",
                                        half_ms < OTHER_AUTHORITY_MS ? half_ms : OTHER_AUTHORITY_MS,
                                        &other) == 0;
    mp_doc_key(&q->w, &q->d, "summary");
    mp_put_raw(&q->w, buf_blob(has_other ? &other : &q->response));
    return 0;
}

static void put_text_of(struct query *q, struct mp_doc *d, struct blob from, const char *key)
{
    char text[128];
    mp_find_str(from, key, text, sizeof text);
    mp_doc_str(&q->w, d, key, text[0] == '\0' ? NULL : text);
}

static void put_node(struct query *q, struct blob node)
{
    char text[FACTS_MAX_BYTES + 1];
    struct errmsg em = ERRMSG_INIT;
    struct mp_doc d;
    mp_find_str(node, "facts", text, sizeof text);
    AUTO_BUF(facts, CLIENT_DOC_MAX);
    if (json_to_doc(blob_str(text), &facts, &em) != 0) {
        buf_clear(&facts);
    }
    mp_doc_begin(&q->w, &d);
    put_text_of(q, &d, node, "name");
    put_text_of(q, &d, node, "membership_status");
    put_text_of(q, &d, node, "health_status");
    put_text_of(q, &d, buf_blob(&facts), "hostname");
    put_text_of(q, &d, buf_blob(&facts), "host");
    mp_doc_end(&q->w, &d);
}

static int put_nodes(struct query *q)
{
    char cursor[256] = "";
    uint32_t count = 0;
    int rc;
    q->deadline_ms += CLUSTER_QUERY_NODES_MS;
    AUTO_BUF(path, CLI_PATH_MAX);
    mp_doc_key(&q->w, &q->d, "nodes");
    const size_t at = mp_list_begin(&q->w);
    do {
        struct mp_reader r;
        buf_clear(&path);
        buf_add_str(&path, "/v1/nodes?limit=500&stale=true");
        client_query(&path, "cursor", cursor[0] == '\0' ? NULL : cursor);
        rc = fetch(q, buf_cstr(&path));
        for (uint32_t n = survey_list(buf_blob(&q->response), "items", &r); n > 0; n--, count++) {
            put_node(q, mp_skip(&r));
        }
        mp_find_str(buf_blob(&q->response), "next_cursor", cursor, sizeof cursor);
    } while (rc == 0 && cursor[0] != '\0' && clock_mono_ms() < q->deadline_ms);
    mp_list_end(&q->w, at, count);
    return rc == 0 && cursor[0] != '\0' ? -ERR_TIMEOUT : rc;
}

static int query_cluster(struct query *q, bool nodes)
{
    char page[512];
    if (remote_open(q->c) != CLI_OK) {
        return -ERR_NOT_LOGGED_IN;
    }
    q->c->hurry = true;
    int rc = fetch(q, "/v1/person");
    if (rc == -ERR_NOT_LOGGED_IN && q->c->remote != NULL && context_is_guest(&q->c->remote->at)) {
        (void)snprintf(q->error, sizeof q->error,
                       "the cluster does not admit this device as a guest; if your access or the "
                       "peering has ended, run `rap logout --context %s`",
                       q->c->remote->at.name);
    }
    if (rc != 0) {
        return rc;
    }
    const struct blob person = buf_blob(&q->response);
    mp_find_str(person, "page", page, sizeof page);
    mp_doc_str(&q->w, &q->d, "console_url", page);
    if (q->c->remote != NULL) {
        guest_contexts_create(&q->c->remote->at, person);
    }
    if (!survey_may_call(person, "cluster.summary")) {
        return 0;
    }
    rc = put_summary(q);
    return rc == 0 && nodes ? put_nodes(q) : rc;
}

static void store_failure(void *data, const char *code, const char *detail, const char *next)
{
    struct query *q = data;
    (void)code, (void)next;
    (void)snprintf(q->error, sizeof q->error, "%s", detail);
}

static int run_query(struct cli *c, const char *deadline_ms)
{
    struct query q = {.c = c, .deadline_ms = strtoull(deadline_ms, NULL, 10)};
    FILE *out = c->out;
    c->out = c->err;
    c->json = false;
    c->no_input = true;
    c->failed = store_failure;
    c->failed_data = &q;
    buf_init(&q.response, CLIENT_DOC_MAX);
    buf_init(&q.reply, CLIENT_DOC_MAX);
    mp_writer_init(&q.w, &q.reply);
    mp_doc_begin(&q.w, &q.d);
    const int rc = query_cluster(&q, cli_get(c, "hosts") != NULL);
    if (rc != 0) {
        mp_doc_str(&q.w, &q.d, "code", err_slug(rc));
        mp_doc_str(&q.w, &q.d, "error", q.error[0] == '\0' ? err_text(rc) : q.error);
    }
    c->failed = NULL;
    c->failed_data = NULL;
    mp_doc_end(&q.w, &q.d);
    const bool written = q.reply.err == 0 &&
                         fwrite(q.reply.data, 1, q.reply.len, out) == q.reply.len &&
                         fflush(out) == 0;
    buf_fini(&q.response);
    buf_fini(&q.reply);
    return written ? CLI_OK : CLI_FAILED;
}

int cluster_query_main(int argc, char **argv, const struct cli_ops *ops)
{
    return argc < 5 ? CLI_USAGE : cli_as(argc - 2, argv + 2, ops, run_query, argv[2]);
}
