/* Networks to which this node may lead: connects agent/vpn/vpn.h with what it needs of the node. */
#include "agent/vpn/vpn.h"
#include "base/clock.h"
#include "node/node_impl.h"

#define ASK_MS 1500
#define OWED_MS 80 /* then the next question goes to another authority */

static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    (void)mesh;
    if (n->vpns != NULL && n->agent != NULL) {
        vpns_configure(n->vpns, cfg, cfg != NULL && node_may_serve(n));
    }
}

/* --- asking the leader, through any authority --- */

struct question {
    struct fabric_call call;
    struct node *n;
    uint32_t authority;
    vpns_answered cb;
    void *data;
};

static void answered(struct fabric_call *call, int rc, struct blob body)
{
    struct question *q = container_of(call, struct question, call);
    if (rc == 0 || q->authority == q->n->vpn_authority) {
        q->n->vpn_authority = q->authority + (rc != 0);
        q->n->vpn_owed_ms = 0;
    }
    q->cb(q->data, rc, body);
    free(q);
}

static bool choose(const struct node *n, struct uuid *ret)
{
    struct config_iter it;
    struct config_authority a;
    const struct config *cfg = agent_in_force(n->agent);
    if (cfg == NULL || cfg->body.authorities.count == 0) {
        return false;
    }
    uint32_t left = n->vpn_authority % cfg->body.authorities.count;
    config_iter_init(&it, cfg->body.authorities);
    while (config_next(&it, &config_authority_desc, &a) == 1) {
        *ret = a.node_id;
        if (left-- == 0) {
            return true;
        }
    }
    return true;
}

static int on_ask(void *data, struct blob ask, vpns_answered cb, void *cb_data)
{
    struct node *n = data;
    struct uuid to;
    if (n->agent == NULL) {
        return -ERR_CANCELED;
    }
    if (n->authority != NULL) {
        authority_vpn(n->authority, ask, cb, cb_data);
        return 0;
    }
    const uint64_t now_ms = clock_mono_ms();
    if (n->vpn_owed_ms != 0 && now_ms - n->vpn_owed_ms >= OWED_MS) {
        n->vpn_authority++;
        n->vpn_owed_ms = 0;
    }
    if (!choose(n, &to)) {
        return -ERR_UNREACHABLE;
    }
    struct question *q = xcalloc(1, sizeof *q);
    *q = (struct question){.n = n, .authority = n->vpn_authority, .cb = cb, .data = cb_data};
    int rc = fabric_call_start(n->fabric, &q->call, &to, "vpn", ask, ASK_MS, answered);
    if (rc != 0) {
        n->vpn_authority++;
        n->vpn_owed_ms = 0;
        free(q);
    } else if (n->vpn_owed_ms == 0) {
        n->vpn_owed_ms = now_ms;
    }
    return rc;
}

/* --- the part --- */

static void on_word(void *data, struct fabric_request *rq, struct blob ask)
{
    struct node *n = data;
    if (n->vpns == NULL) {
        fabric_answer(rq, -ERR_CLOSED, blob_of(NULL, 0));
    } else {
        vpns_heard(n->vpns, rq, ask);
    }
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    n->vpns = vpns_open(&(struct vpns_config){
        .loop = &n->loop,
        .fabric = n->fabric,
        .node_id = n->member->node_id,
        .secrets = {.dir = n->options->secrets_dir, .program = n->options->secrets_program},
        .data = n,
        .ask = on_ask});
    fabric_serve(n->fabric,
                 &(struct fabric_service){.name = "vpn.word", .data = n, .request = on_word});
    return 0;
}

int vpns_let_in(void *data, const struct config_lease *l, struct duct_plug **ret, struct errmsg *em)
{
    struct node *n = data;
    return n->vpns == NULL ? errmsg_set(em, -ERR_CANCELED, "the node is stopping")
                           : vpns_join(n->vpns, l, ret, em);
}

enum overlay_class vpns_class_to(void *data, const struct uuid *to)
{
    const struct node *n = data;
    const unsigned place = n->vpns == NULL ? 0 : vpns_class(n->vpns, to);
    return place == 0 ? OVERLAY_BULK : (enum overlay_class)(place - 1);
}

static void document(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    uint32_t all = 0, running = 0;
    if (n->vpns != NULL) {
        vpns_counts(n->vpns, &all, &running);
    }
    mp_doc_int(w, doc, "networks", all);
    mp_doc_int(w, doc, "networks_led", running);
    if (all > 0) {
        mp_doc_key(w, doc, "networks_ipv6");
        vpns_put_ipv6_status(n->vpns, w);
    }
}

static void on_closed(void *data)
{
    node_let_go(data);
}

static void part_close(struct node *n)
{
    struct vpns *v = n->vpns;
    n->vpns = NULL;
    node_hold(n);
    vpns_close(v, on_closed, n);
}

const struct part vpns_part = {
    .open = part_open, .configure = configure, .document = document, .close = part_close};
