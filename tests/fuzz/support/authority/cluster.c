#include "fuzz/support/authority/cluster.h"
#include "fuzz/support/authority/parts.h"
#include "fuzz/support/clock/clock.h"

#include "admin/server/api.h"
#include "authority/authority_impl.h"
#include "base/file.h"
#include "base/log.h"
#include "base/os/files.h"
#include "node/api.h"
#include "package/build.h"

#include <stdarg.h>

#define ADDRESS "192.0.2.1:7440"
#define UNANSWERED 1
#define STOP_LIMIT_MS 10000

static struct cluster cluster;
static char *directory;
static struct buf answer;

static void remove_directory(void)
{
    (void)os_remove_tree(directory);
}

static void run_init(void)
{
    const char *temp = getenv("TMPDIR");
    struct cli_init_result result;
    struct errmsg em = ERRMSG_INIT;
    directory = path_join(temp != NULL ? temp : "/tmp", "rap-fuzz-XXXXXX");
    CHECK(mkdtemp(directory) != NULL && atexit(remove_directory) == 0);
    const struct cli_init options = {
        .data_dir = directory, .cluster = "fuzz", .name = "authority", .listen = ADDRESS};
    if (node_init(&options, &result, &em) != 0) {
        fatal("cannot create the cluster: %s", em.text);
    }
    char *key_path = path_join(result.owner_dir, "root.key");
    CHECK(pki_key_load(key_path, NULL, &cluster.root_key, NULL) == 0);
    free(key_path);
}

static void load_identity(void)
{
    for (size_t i = 0; i < ARRAY_SIZE(cluster.chain); i++) {
        buf_init(&cluster.chain[i], CERT_DER_MAX);
    }
    CHECK(member_open(directory, &cluster.member, NULL) == 0);
    CHECK(member_key(cluster.member, &cluster.key, NULL) == 0);
    CHECK(member_load_chain(cluster.member, cluster.chain, NULL) == 0);
    cluster.trust = pki_trust_new(&cluster.member->cluster_id);
    CHECK(pki_trust_set_root(cluster.trust, buf_blob(&cluster.chain[2]), NULL) == 0);
}

const struct cluster *cluster_create(void)
{
    CHECK(directory == NULL);
    log_set_level(LOG_ERROR);
    buf_init(&answer, RPC_FRAME_MAX);
    fixed_random_restart(0);
    run_init();
    load_identity();
    char *log_path = member_path(cluster.member, "raft.db");
    saved_state_create(log_path);
    free(log_path);
    null_store_set_voter(&cluster.member->node_id);
    return &cluster;
}

void cluster_start(uv_loop_t *loop, struct fabric *fabric)
{
    static bool log_damaged;
    const struct authority_config config = {
        .loop = loop,
        .fabric = fabric,
        .trust = cluster.trust,
        .cluster_id = cluster.member->cluster_id,
        .node_id = cluster.member->node_id,
        .dir = cluster.member->dir,
        .node_key = cluster.key,
        .self = {.agent_version = blob_str(build_version()), .address = blob_str(ADDRESS)},
        .read_request = node_read_request,
        .log_damaged = &log_damaged};
    /* New ids must differ from those in the saved state. */
    fixed_random_restart(saved_state_position().index);
    CHECK(authority_open(&config, &cluster.authority, NULL) == 0);
    authority_set_leaf(cluster.authority, buf_blob(&cluster.chain[0]), buf_blob(&cluster.chain[1]));
    cluster_settle();
    CHECK(authority_is_current(cluster.authority));
}

void cluster_settle(void)
{
    const struct authority *a = cluster.authority;
    do {
        (void)uv_run(a->cfg.loop, UV_RUN_NOWAIT);
    } while (a->flush_wanted || loop_work_is_pending());
}

static void keep_answer(void *data, int rc, struct blob doc)
{
    *(int *)data = rc;
    buf_clear(&answer);
    buf_add(&answer, doc.data, doc.len);
}

char *cluster_double_quotes(const char *text)
{
    char *copy = xstrdup(text);
    for (char *quote = strchr(copy, '\''); quote != NULL; quote = strchr(quote, '\'')) {
        *quote = '"';
    }
    return copy;
}

static void parse_request(const char *text, struct api_request *ret)
{
    struct api_input input = {.content_type = "application/json"};
    struct api_fault fault;
    char *copy = cluster_double_quotes(text), *rest = copy;
    input.method = strsep(&rest, " ");
    input.target = strsep(&rest, " ");
    input.body = blob_str(rest != NULL ? rest : "");
    if (api_parse(&input, ret, &fault) != 0) {
        fatal("%s: %s", text, fault.em.text);
    }
    free(copy);
}

int cluster_try(const char *text, struct blob *ret_answer)
{
    struct api_request request;
    int rc = UNANSWERED;
    parse_request(text, &request);
    authority_call(cluster.authority, &(struct authority_call){.method = request.method->name,
                                                               .args = buf_blob(&request.args),
                                                               .actor_kind = ACTOR_ADMIN,
                                                               .actor_id = "uid:0",
                                                               .cb = keep_answer,
                                                               .data = &rc});
    api_request_fini(&request);
    cluster_settle();
    CHECK(rc != UNANSWERED);
    *ret_answer = buf_blob(&answer);
    return rc;
}

struct blob cluster_admin(const char *format, ...)
{
    struct blob doc;
    char *text;
    va_list ap;
    va_start(ap, format);
    CHECK(vasprintf(&text, format, ap) > 0);
    va_end(ap);
    const int rc = cluster_try(text, &doc);
    if (rc != 0) {
        struct errmsg em;
        mp_find_str(doc, "detail", em.text, sizeof em.text);
        fatal("%s: %s: %s", text, err_slug(rc), em.text);
    }
    free(text);
    return doc;
}

void cluster_save(void)
{
    cluster_settle();
    saved_state_update();
}

static void set_flag(void *data)
{
    *(bool *)data = true;
}

void cluster_stop(void)
{
    bool closed = false;
    authority_close(cluster.authority, set_flag, &closed);
    /* The authority waits for the deadlines of its calls to other nodes, so the clock must run. */
    for (unsigned ms = 0; ms < STOP_LIMIT_MS && !closed; ms++) {
        virtual_clock_advance_ms(1);
        (void)uv_run(cluster.authority->cfg.loop, UV_RUN_NOWAIT);
    }
    CHECK(closed);
}

void cluster_release(void)
{
    authority_free(cluster.authority);
    cluster.authority = NULL;
}
