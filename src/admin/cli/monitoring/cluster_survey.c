/* One process per cluster sends the requests (cluster_query.c), and writes one document to a pipe. The caller reads the pipes
 * until a deadline. It never kills a process, which may be storing a renewed SSO token: a late process exits by itself. */
#include "admin/cli/monitoring/cluster_survey.h"

#include "admin/cli/cli_util.h"
#include "admin/cli/monitoring/cluster_query.h"
#include "base/child.h"
#include "base/clock.h"
#include "base/os/process.h"
#include "client/login/api_addresses.h"

#include <uv.h>

#define TIMEOUT_DEFAULT_MS 2500
#define REPLY_GRACE_MS 200

const char *cluster_state_name(enum cluster_state state)
{
    switch (state) {
        case CLUSTER_NO_QUORUM:
            return "no_quorum";
        case CLUSTER_OFFLINE:
            return "offline";
        case CLUSTER_PARTITIONED:
            return "partitioned";
        case CLUSTER_DEGRADED:
            return "degraded";
        case CLUSTER_HEALTHY:
            return "healthy";
        case CLUSTER_RESTRICTED:
            return "restricted";
        case CLUSTER_UNKNOWN:
            break;
    }
    return "unknown";
}

uint32_t survey_list(struct blob doc, const char *key, struct mp_reader *ret)
{
    mp_reader_init(ret, mp_find(doc, key));
    return mp_peek(ret) == MP_ARRAY ? mp_get_array(ret, UINT32_MAX) : 0;
}

bool survey_may_call(struct blob person, const char *method)
{
    struct mp_reader r;
    for (uint32_t n = survey_list(person, "can", &r); n > 0 && r.err == 0; n--) {
        if (blob_equal(mp_get_str(&r, SIZE_MAX), blob_str(method))) {
            return true;
        }
    }
    return false;
}

/* --- the processes --- */

struct reader {
    uv_pipe_t pipe;
    struct buf *reply;
    bool is_complete;
};

/* The loop outlives a survey, so that the next survey of `rap ui` reaps the processes that were late. */
static uv_loop_t *survey_loop(void)
{
    static uv_loop_t loop;
    static bool is_open;
    if (!is_open) {
        CHECK(uv_loop_init(&loop) == 0);
        uv_disable_stdio_inheritance(); /* A late process must not keep the caller's pipes open. */
        is_open = true;
    }
    return &loop;
}

static void free_process(uv_handle_t *process)
{
    free(process);
}

static void on_query_exit(uv_process_t *process, int64_t status, int signal_number)
{
    (void)status, (void)signal_number; /* a failure shows as an incomplete reply */
    uv_close((uv_handle_t *)process, free_process);
}

static void on_reply_alloc(uv_handle_t *pipe, size_t suggested, uv_buf_t *ret)
{
    (void)pipe;
    *ret = uv_buf_init(xmalloc(suggested), (unsigned)suggested);
}

static void on_reply(uv_stream_t *pipe, ssize_t n, const uv_buf_t *chunk)
{
    struct reader *r = pipe->data;
    if (n > 0) {
        buf_add(r->reply, chunk->base, (size_t)n);
    } else if (n < 0) {
        r->is_complete = true;
        (void)uv_read_stop(pipe);
    }
    free(chunk->base);
}

static void start_query(const struct cli *c, struct surveyed_cluster *k, bool nodes,
                        uint64_t deadline_ms, struct reader *r)
{
    char deadline[24], timeout[24];
    char *self = os_self_program();
    (void)snprintf(deadline, sizeof deadline, "%llu", (unsigned long long)deadline_ms);
    (void)snprintf(timeout, sizeof timeout, "%ums", c->timeout_ms);
    const char *argv[13] = {"rap",  CLUSTER_QUERY_COMMAND, deadline,  "cluster",
                            "list", "--context",           k->context};
    size_t count = 7;
    if (c->timeout_given) {
        argv[count++] = "--timeout";
        argv[count++] = timeout;
    }
    if (!c->own_dir) {
        argv[count++] = "--data-dir";
        argv[count++] = c->data_dir;
    }
    argv[count] = nodes ? "--hosts" : NULL;
    *r = (struct reader){.reply = &k->reply};
    CHECK(uv_pipe_init(survey_loop(), &r->pipe, 0) == 0);
    r->pipe.data = r;
    uv_stdio_container_t streams[] = {
        {.flags = UV_IGNORE}, child_pipe(&r->pipe, UV_WRITABLE_PIPE), {.flags = UV_IGNORE}};
    uv_process_t *process = xcalloc(1, sizeof *process);
    const uv_process_options_t options = {.file = self == NULL ? "" : self,
                                          .args = (char **)(uintptr_t)argv,
                                          .flags = UV_PROCESS_DETACHED,
                                          .exit_cb = on_query_exit,
                                          .stdio = streams,
                                          .stdio_count = ARRAY_SIZE(streams)};
    const int rv = uv_spawn(survey_loop(), process, &options);
    free(self);
    if (rv != 0) {
        uv_close((uv_handle_t *)process, free_process);
        r->is_complete = true;
        return;
    }
    uv_unref((uv_handle_t *)process);
    r->is_complete = uv_read_start((uv_stream_t *)&r->pipe, on_reply_alloc, on_reply) != 0;
}

static void on_deadline(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

static void read_replies(struct reader *readers, size_t count, uint64_t deadline_ms)
{
    uv_timer_t timer;
    const uint64_t now_ms = clock_mono_ms();
    CHECK(uv_timer_init(survey_loop(), &timer) == 0);
    uv_update_time(survey_loop());
    CHECK(uv_timer_start(&timer, on_deadline, now_ms < deadline_ms ? deadline_ms - now_ms : 0, 0) ==
          0);
    uv_unref((uv_handle_t *)&timer);
    (void)uv_run(survey_loop(), UV_RUN_DEFAULT);
    uv_close((uv_handle_t *)&timer, NULL);
    for (size_t i = 0; i < count; i++) {
        uv_close((uv_handle_t *)&readers[i].pipe, NULL);
    }
    (void)uv_run(survey_loop(), UV_RUN_DEFAULT);
}

/* --- the result --- */

static enum cluster_state state_of_error(int rc)
{
    if (rc == -ERR_NO_QUORUM) {
        return CLUSTER_NO_QUORUM;
    }
    return rc == -ERR_UNREACHABLE || rc == -ERR_TIMEOUT || rc == -ERR_CLOSED ? CLUSTER_OFFLINE
                                                                             : CLUSTER_UNKNOWN;
}

static void interpret_reply(struct surveyed_cluster *k)
{
    const struct blob reply = buf_blob(&k->reply);
    char word[64];
    struct mp_reader r;
    mp_reader_init(&r, reply);
    (void)mp_skip(&r);
    if (mp_reader_finish(&r) != 0) {
        k->state = CLUSTER_UNKNOWN;
        (void)snprintf(k->error, sizeof k->error, "the process that queries the cluster failed");
        return;
    }
    mp_find_str(reply, "error", k->error, sizeof k->error);
    mp_find_str(reply, "console_url", k->console_url, sizeof k->console_url);
    if (k->error[0] != '\0') {
        mp_find_str(reply, "code", word, sizeof word);
        k->state = state_of_error(err_from_slug(word));
        return;
    }
    k->last_seen_ms = clock_wall_ms();
    k->summary = mp_find(reply, "summary");
    k->cluster = mp_find(k->summary, "cluster");
    k->nodes = mp_find(reply, "nodes");
    if (k->summary.len == 0) {
        k->state = CLUSTER_RESTRICTED;
        return;
    }
    mp_find_str(k->cluster, "name", k->cluster_name, sizeof k->cluster_name);
    mp_find_str(k->cluster, "health", word, sizeof word);
    k->state = CLUSTER_UNKNOWN;
    for (enum cluster_state state = CLUSTER_NO_QUORUM; state <= CLUSTER_HEALTHY; state++) {
        k->state = strcmp(word, cluster_state_name(state)) == 0 ? state : k->state;
    }
}

static int worst_first(const void *left, const void *right)
{
    static const char *const severities[] = {"critical", "warning"};
    const struct surveyed_cluster *a = left, *b = right;
    if (a->state != b->state) {
        return a->state < b->state ? -1 : 1;
    }
    for (size_t i = 0; i < ARRAY_SIZE(severities); i++) {
        const int64_t of_a = mp_find_int(mp_find(a->summary, "alerts"), severities[i]);
        const int64_t of_b = mp_find_int(mp_find(b->summary, "alerts"), severities[i]);
        if (of_a != of_b) {
            return of_a > of_b ? -1 : 1;
        }
    }
    return strcmp(a->context, b->context);
}

static struct surveyed_cluster *add_cluster(struct survey *s, const char *context)
{
    struct surveyed_cluster *k = &s->clusters[s->count++];
    *k = (struct surveyed_cluster){.state = CLUSTER_UNKNOWN};
    (void)snprintf(k->context, sizeof k->context, "%s", context);
    buf_init(&k->reply, CLIENT_DOC_MAX);
    return k;
}

static int add_context(struct survey *s, const char *name, struct errmsg *em)
{
    struct context context;
    const int rc = context_find(name, &context, em);
    if (rc != 0) {
        return rc;
    }
    struct surveyed_cluster *k = add_cluster(s, context.name);
    memcpy(k->cluster_name, context.cluster_name, sizeof k->cluster_name);
    memcpy(k->login, context.login, sizeof k->login);
    struct api_addresses addresses; /* Each response to GET /v1/person renews them. */
    api_addresses_read(&context, &addresses);
    k->last_seen_ms = addresses.learned_ms;
    return 0;
}

static int find_clusters(const char *only, struct survey *s, struct errmsg *em)
{
    struct mp_reader r;
    if (only != NULL && strcmp(only, CONTEXT_LOCAL) == 0) {
        (void)add_cluster(s, only);
        return 0;
    }
    if (only != NULL) {
        return add_context(s, only, em);
    }
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    int rc = context_all(&doc, em);
    uint32_t n = survey_list(buf_blob(&doc), "contexts", &r);
    for (; rc == 0 && n > 0 && s->count < CONTEXTS_MAX; n--) {
        char name[NAME_MAX_BYTES + 1];
        mp_find_str(mp_skip(&r), "name", name, sizeof name);
        rc = add_context(s, name, em);
    }
    return rc;
}

static int survey_once(struct cli *c, const struct survey_options *options, struct survey *ret)
{
    struct reader readers[CONTEXTS_MAX] = {0};
    struct errmsg em = ERRMSG_INIT;
    const uint32_t timeout_ms = c->timeout_given ? c->timeout_ms : TIMEOUT_DEFAULT_MS;
    const uint64_t deadline_ms = clock_mono_ms() + timeout_ms;
    ret->count = 0;
    const int rc = find_clusters(options->only, ret, &em);
    if (rc != 0) {
        return cli_fail(c, rc, "run `rap context list`", "%s", em.text);
    }
    for (size_t i = 0; i < ret->count; i++) {
        start_query(c, &ret->clusters[i], options->nodes, deadline_ms, &readers[i]);
    }
    read_replies(readers, ret->count,
                 deadline_ms + REPLY_GRACE_MS + (options->nodes ? CLUSTER_QUERY_NODES_MS : 0));
    for (size_t i = 0; i < ret->count; i++) {
        struct surveyed_cluster *k = &ret->clusters[i];
        if (readers[i].is_complete) {
            interpret_reply(k);
            continue;
        }
        k->state = CLUSTER_OFFLINE;
        (void)snprintf(k->error, sizeof k->error, "no response within %u ms", timeout_ms);
    }
    qsort(ret->clusters, ret->count, sizeof ret->clusters[0], worst_first);
    return CLI_OK;
}

int survey_run(struct cli *c, const struct survey_options *options, struct survey *ret)
{
    struct context_names names;
    const int rc = survey_once(c, options, ret);
    context_names(&names);
    if (rc != CLI_OK || options->only != NULL || names.count <= ret->count) {
        return rc;
    }
    survey_fini(ret); /* A home cluster has reported a new peer, in which the user is a guest. */
    return survey_once(c, options, ret);
}

void survey_fini(struct survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        buf_fini(&survey->clusters[i].reply);
    }
    survey->count = 0;
}
