#include "node/health/resource_probes.h"

#include "agent/access/target_probe.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/share.h"
#include "base/text.h"
#include "node/health/resource_faults.h"
#include "node/node_impl.h"
#include "wire/messages/ssh_login.h"

#include <sys/queue.h>

#define ASKED_PROBES_MAX 32
#define PROBE_ANSWER_MAX_BYTES (16u << 10)

struct asked_probe {
    struct node *node;
    struct target_probe *probe;
    struct uuid resource_id;
    char caller[PROBE_USER_MAX + 1];
    void (*cb)(void *data, int rc, struct blob answer);
    void *data;
    LIST_ENTRY(asked_probe) link;
};

struct resource_probes {
    LIST_HEAD(, asked_probe) running;
    struct budget budget;
};

static void answer_asked_probe(struct asked_probe *q, int rc, struct blob answer)
{
    LIST_REMOVE(q, link);
    q->cb(q->data, rc, answer);
    free(q);
}

static void on_asked_probe_done(void *data, const struct probe_report *report)
{
    struct asked_probe *q = data;
    struct probe_answer answer = {
        .secret_path = blob_str(report->secret_path == NULL ? "" : report->secret_path)};
    bool has_failed = false;
    AUTO_BUF(list, PROBE_ANSWER_MAX_BYTES);
    AUTO_BUF(out, PROBE_ANSWER_MAX_BYTES);
    for (size_t i = 0; i < report->count; i++) {
        msg_list_add(&probe_finding_desc, &report->findings[i], &list, &answer.findings.count);
        has_failed = has_failed || probe_meaning(report->findings[i].code)->result == PROBE_FAILED;
    }
    answer.findings.raw = buf_blob(&list);
    msg_encode(&probe_answer_desc, &answer, &out);
    resource_checks_compare(q->node, &q->resource_id, has_failed);
    resource_faults_hurry(q->node, &q->resource_id);
    answer_asked_probe(q, out.err, buf_blob(&out));
}

/* These texts go into request headers, the log, and the question to a secrets program. */
static bool is_valid_probe(const struct probe_ask *ask)
{
    const struct blob texts[] = {ask->name, ask->protocol, ask->target, ask->login, ask->caller};
    size_t count = 0;
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        if (!text_is_clean((const char *)texts[i].data, texts[i].len)) {
            return false;
        }
    }
    for (struct blob rest = ask->accounts, account; account_list_next(&rest, &account);) {
        if (!role_name_is_valid(account) || ++count > PROBE_ACCOUNTS_MAX) {
            return false;
        }
    }
    return true;
}

/* The rate for one resource stays below that at which OpenSSH penalizes a source for connections without a login. */
static bool admit_probe(struct resource_probes *all, const struct probe_ask *ask)
{
    static const struct budget_rate of_user = {.burst = 100, .per_minute = 300};
    static const struct budget_rate of_pair = {.burst = 12, .per_minute = 40};
    const uint64_t now_ms = clock_mono_ms();
    const struct asked_probe *q;
    size_t running = 0, own = 0;
    LIST_FOREACH(q, &all->running, link)
    {
        running++;
        own += blob_equal(blob_str(q->caller), ask->caller);
    }
    AUTO_BUF(key, sizeof ask->resource_id + PROBE_USER_MAX + 2);
    buf_add(&key, ask->caller.data, ask->caller.len);
    buf_add(&key, "", 1);
    const size_t user_len = key.len;
    buf_add(&key, ask->resource_id.b, sizeof ask->resource_id.b);
    return has_share(own, running, ASKED_PROBES_MAX) &&
           budget_take(&all->budget, buf_blob(&key), &of_pair, now_ms) &&
           budget_take(&all->budget, blob_of(key.data, user_len), &of_user, now_ms);
}

static void log_probe(const struct probe_ask *ask, const char *caller)
{
    static struct log_limit limit;
    if (log_allow(&limit, 20)) {
        log_info(LOG_AGENT, "checking a resource", "resource=%.*s target=\"%.*s\" asked_by=%s",
                 (int)ask->name.len, (const char *)ask->name.data, (int)ask->target.len,
                 ask->target.len == 0 ? "" : (const char *)ask->target.data,
                 caller[0] == '\0' ? "root" : caller);
    }
}

int resource_probes_ask(void *data, struct blob encoded,
                        void (*cb)(void *cb_data, int rc, struct blob answer), void *cb_data)
{
    struct node *n = data;
    struct probe_ask ask;
    if (n->resource_probes == NULL || n->stopping || !node_may_serve(n)) {
        return -ERR_CANCELED;
    }
    if (msg_decode(&probe_ask_desc, MSG_LENIENT, encoded, &ask) != 0 || !is_valid_probe(&ask)) {
        return -ERR_MALFORMED;
    }
    if (!admit_probe(n->resource_probes, &ask)) {
        return -ERR_BUSY;
    }
    struct asked_probe *q = xmalloc(sizeof *q);
    *q = (struct asked_probe){.node = n, .resource_id = ask.resource_id, .cb = cb, .data = cb_data};
    text_copy(q->caller, sizeof q->caller, ask.caller);
    log_probe(&ask, q->caller);
    ask.timeout_ms = ask.timeout_ms < PROBE_TIMEOUT_MS ? ask.timeout_ms : PROBE_TIMEOUT_MS;
    q->probe = target_probe_start(n->access, &ask, &(struct probe_options){.depth = PROBE_TO_LOGIN},
                                  on_asked_probe_done, q);
    LIST_INSERT_HEAD(&n->resource_probes->running, q, link);
    return 0;
}

static void answer_probe_request(void *data, int rc, struct blob answer)
{
    fabric_answer(data, rc, answer);
}

static void on_probe_request(void *data, struct fabric_request *rq, struct blob ask)
{
    const int rc = resource_probes_ask(data, ask, answer_probe_request, rq);
    if (rc != 0) {
        fabric_answer(rq, rc, blob_of(NULL, 0));
    }
}

static int open_resource_probes(struct node *n, struct errmsg *em)
{
    (void)em;
    n->resource_probes = xcalloc(1, sizeof *n->resource_probes);
    budget_init(&n->resource_probes->budget);
    fabric_serve(n->fabric, &(struct fabric_service){.name = PROBE_SERVICE,
                                                     .flags = FABRIC_SVC_AUTHORITY,
                                                     .data = n,
                                                     .request = on_probe_request});
    return 0;
}

static void close_resource_probes(struct node *n)
{
    struct resource_probes *all = n->resource_probes;
    n->resource_probes = NULL;
    for (struct asked_probe *q = LIST_FIRST(&all->running), *next; q != NULL; q = next) {
        next = LIST_NEXT(q, link);
        target_probe_cancel(q->probe);
        answer_asked_probe(q, -ERR_CANCELED, blob_of(NULL, 0));
    }
    free(all);
}

const struct part resource_probes_part = {.open = open_resource_probes,
                                          .close = close_resource_probes};
