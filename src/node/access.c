/* People's access to services on a running node: connects agent/access/access.h with what it needs of the node. */
#include "node/node_impl.h"

#include "base/clock.h"
#include "fabric/carried.h"

#define ASK_MS 12000
#define ASK_TRIES 8
#define REDIRECT_EVERY_MS 100

/* The configuration in force; NULL for a revoked node. Such a node gets no newer configuration that says so, and its
 * old one lists leases that are over. */
static const struct config *on_config(void *data)
{
    const struct node *n = data;
    return n->agent == NULL || node_rights(n).revoked ? NULL : agent_in_force(n->agent);
}

static const struct mesh_intent *on_restriction(void *data, const struct uuid *node_id,
                                                const char *service_class)
{
    const struct node *n = data;
    return n->mesh == NULL ? NULL : mesh_driver_restriction(n->mesh, node_id, service_class);
}

static bool on_cut_off(void *data)
{
    const struct node *n = data;
    struct agent_status s = {.behind = false};
    if (n->agent != NULL) {
        agent_status(n->agent, &s);
    }
    return node_rights(n).cut_off || s.behind;
}

static void on_resolve(void *data, const struct uuid *node_id)
{
    const struct node *n = data;
    if (n->agent != NULL) {
        agent_resolve_peer(n->agent, node_id);
    }
}

/* --- asking an authority --- */

struct question {
    struct fabric_call call;
    struct node *n;
    struct buf request;
    struct uuid to;
    uint64_t began_ms;
    unsigned tries;
    uv_timer_t timer;
    bool redirected; /* the call was cancelled in favour of another authority */
    access_answered cb;
    void *data;
};

/* Chooses the authority that this node's packets go to by HTTPS, because no other one sees the node's address then. Otherwise it
 * chooses the one that this node follows, or any that its configuration lists. `but` is taken only if there is no other. */
static bool choose_authority(const struct node *n, const struct uuid *but, struct uuid *ret)
{
    struct agent_status s;
    struct config_iter it;
    struct config_authority a;
    struct uuid carried;
    const struct config *c = agent_in_force(n->agent);
    agent_status(n->agent, &s);
    if (fabric_carried_to(n->fabric, &carried) && !uuid_equal(&carried, but)) {
        *ret = carried;
        return true;
    }
    if (s.connected && !uuid_equal(&s.authority, but)) {
        *ret = s.authority;
        return true;
    }
    *ret = *but;
    if (c != NULL) {
        config_iter_init(&it, c->body.authorities);
        while (config_next(&it, &config_authority_desc, &a) == 1) {
            if (!uuid_equal(&a.node_id, &n->member->node_id) && !uuid_equal(&a.node_id, but)) {
                *ret = a.node_id;
                return true;
            }
        }
    }
    return !uuid_is_nil(ret);
}

static void answered(struct fabric_call *call, int rc, struct blob body);

static int ask_one(struct question *q)
{
    const uint64_t spent_ms = clock_mono_ms() - q->began_ms;
    const struct uuid last = q->to;
    if (spent_ms >= ASK_MS || q->tries++ == ASK_TRIES || !choose_authority(q->n, &last, &q->to)) {
        return -ERR_UNREACHABLE;
    }
    return fabric_call_start(q->n->fabric, &q->call, &q->to, "lease", buf_blob(&q->request),
                             ASK_MS - (uint32_t)spent_ms, answered);
}

/* Whether it does no harm when two authorities hear this. A login's code is used up by the first. */
static bool may_repeat(const struct question *q)
{
    struct access_request rq;
    return msg_decode(&access_request_desc, MSG_LENIENT, buf_blob(&q->request), &rq) == 0 &&
           (rq.verb == ACCESS_LEASE || rq.verb == ACCESS_WHOAMI);
}

/* A request from before the HTTPS fallback was up went through a relay. Its repetition gives the lease this node's address. */
static bool missed_the_carrier(const struct question *q)
{
    struct uuid carried;
    return q->tries == 1 && fabric_carried_to(q->n->fabric, &carried) &&
           !uuid_equal(&carried, &q->to) && may_repeat(q);
}

/* A request does not wait for the dial of an authority that may be down, once this node follows another one. */
static void redirect_if_dialling(uv_timer_t *timer)
{
    struct question *q = container_of(timer, struct question, timer);
    struct uuid best;
    if (q->n->stopping || q->n->agent == NULL || fabric_peer_connected(q->n->fabric, &q->to) ||
        !may_repeat(q)) {
        return;
    }
    if (choose_authority(q->n, &UUID_NIL, &best) && fabric_peer_connected(q->n->fabric, &best)) {
        (void)uv_timer_stop(timer);
        q->redirected = true;
        fabric_call_cancel(&q->call);
    }
}

static void free_question(uv_handle_t *timer)
{
    free(container_of(timer, struct question, timer));
}

static void answered(struct fabric_call *call, int rc, struct blob body)
{
    struct question *q = container_of(call, struct question, call);
    bool goes_on = !q->n->stopping && q->n->agent != NULL;
    if (q->redirected && rc == -ERR_CANCELED) {
        q->redirected = false;
        q->tries--;
        rc = -ERR_UNREACHABLE;
    }
    /* The authority has not heard the question, or has died over it: another one may be in reach. */
    bool again = rc == -ERR_UNREACHABLE ||
                 ((rc == -ERR_TIMEOUT || rc == -ERR_CLOSED) && may_repeat(q));
    if (again && !call->answered && goes_on && ask_one(q) == 0) {
        return;
    }
    if (rc == 0 && goes_on && missed_the_carrier(q) && ask_one(q) == 0) {
        return;
    }
    AUTO_BUF(refusal, RPC_FRAME_MAX);
    if (goes_on && agent_cluster_is_outdated(q->n->agent) && may_repeat(q)) {
        msg_encode(&access_answer_desc,
                   &(struct access_answer){.error = ERR_UNSUPPORTED,
                                           .detail = blob_str(CLUSTER_OUTDATED_TEXT)},
                   &refusal);
        body = buf_blob(&refusal);
    }
    q->cb(q->data, rc, body);
    buf_wipe(&q->request);
    uv_close((uv_handle_t *)&q->timer, free_question);
}

int node_ask_authority(void *data, struct blob request, access_answered cb, void *cb_data)
{
    struct node *n = data;
    if (n->stopping || n->agent == NULL) {
        return -ERR_CANCELED;
    }
    if (n->authority != NULL) {
        n->kind->authority->access(n->authority, &n->member->node_id, request, cb, cb_data);
        return 0;
    }
    struct question *q = xcalloc(1, sizeof *q);
    q->n = n;
    q->cb = cb;
    q->data = cb_data;
    q->began_ms = clock_mono_ms();
    buf_init(&q->request, request.len);
    buf_add(&q->request, request.data, request.len);
    int rc = ask_one(q);
    if (rc != 0) {
        buf_wipe(&q->request);
        free(q);
        return rc;
    }
    CHECK(uv_timer_init(&n->loop, &q->timer) == 0);
    CHECK(uv_timer_start(&q->timer, redirect_if_dialling, REDIRECT_EVERY_MS, REDIRECT_EVERY_MS) ==
          0);
    return 0;
}

/* --- open and close --- */

static int part_open(struct node *n, struct errmsg *em)
{
    char path[ACCESS_SOCKET_MAX];
    access_socket_path(n->member->data_dir, path);
    struct access_config config = {.loop = &n->loop,
                                   .fabric = n->fabric,
                                   .member = n->member,
                                   .key = n->key,
                                   .socket_path = path,
                                   .data = n,
                                   .config = on_config,
                                   .ask = node_ask_authority,
                                   .cut_off = on_cut_off,
                                   .restriction = on_restriction,
                                   .resolve = on_resolve};
    n->kind->configure_access(n, &config);
    return access_open(&config, &n->access, em);
}

static void part_close(struct node *n)
{
    access_close(n->access, NULL, NULL);
}

/* Access that was taken over from the process before is judged by the clock or by a newer configuration, because the
 * stored configuration may be old. */
static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    (void)cfg;
    (void)mesh;
    if (n->running) {
        access_config_changed(n->access);
    }
}

const struct part access_part = {.open = part_open, .configure = configure, .close = part_close};
