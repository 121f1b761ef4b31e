/* `rap node services N`: what a node does for the cluster. Three services each node has by itself; the rest are its roles. What no
 * program of ours does is done by a workload for that role, and without one it is degraded: nothing is said to run that nobody heard of. */
#include "authority/api/call_impl.h"
#include "authority/nouns/network/mesh.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/node_api/serve.h"
#include "authority/state/rows.h"

#include "base/text.h"

struct listing {
    struct authority *a;
    struct mp_writer *w;
    struct uuid node;
    char id[UUID_TEXT_MAX];
    bool heard, overlay;
    uint32_t count;
};

static void put(struct listing *l, const char *type, const char *runs, const char *state,
                const char *why)
{
    struct mp_doc d;
    mp_doc_begin(l->w, &d);
    mp_doc_str(l->w, &d, "service_type", type);
    mp_doc_str(l->w, &d, "reported_state", l->heard ? state : "unknown");
    mp_doc_str(l->w, &d, "runtime_mode", runs);
    mp_doc_str(l->w, &d, "detail", l->heard ? why : "the node is offline");
    mp_doc_end(l->w, &d);
    l->count++;
}

static void put_own(struct listing *l)
{
    char address[ADDRESS_MAX_BYTES + 1];
    bool echo = mesh_synthetic_is_on(state_db(l->a), l->id);
    node_address(state_db(l->a), &l->node, address);
    put(l, "core-mesh", "built in", l->overlay ? "running" : "stopped",
        l->overlay ? NULL : "the overlay is off; run `rap mesh set --overlay on`");
    put(l, "mesh-listener", "built in", address[0] != '\0' ? "running" : "degraded",
        address[0] != '\0' ? address : "the node has no advertised address");
    put(l, "synthetic.echo", "built in", echo ? "running" : "stopped",
        echo ? NULL : "test traffic is off; run `rap mesh set --synthetic on`");
}

/* What runs there because of the role. */
static void put_workloads(struct listing *l, const struct role_kind *k)
{
    uint32_t before = l->count;
    struct db_stmt *st = workloads_of_role(state_db(l->a), k->name);
    while (db_step(st) == 1) {
        struct workload_sample s = {.state = 0};
        struct uuid id = UUID_NIL;
        char why[WORKLOAD_DETAIL_MAX + NAME_MAX_BYTES + 32], detail[WORKLOAD_DETAIL_MAX + 1];
        bool heard;
        (void)uuid_parse(db_col_text(st, "id"), &id);
        bool known = work_live_find(l->a, &l->node, &id, &s, &heard);
        const char *word = known ? workload_state_word(s.state) : NULL;
        text_copy(detail, sizeof detail, s.detail);
        (void)snprintf(why, sizeof why, "workload %s%s%s", db_col_text(st, "name"),
                       detail[0] == '\0' ? "" : ": ", detail);
        put(l, k->name,
            strstr(db_col_text(st, "manifest"), "\"image\":") != NULL ? "container" : "native",
            word == NULL ? "starting" : word, why);
    }
    db_done(st);
    if (l->count == before) {
        char why[160];
        (void)snprintf(
            why, sizeof why,
            "no workload implements this role; apply a workload with `role: %s`, preferably %s",
            k->name, strcmp(k->workload, "container") == 0 ? "as a container" : "on the host");
        put(l, k->name, k->workload, "degraded", why);
    }
}

static void put_roles(struct listing *l)
{
    for (const struct role_kind *k = role_kinds; k->name != NULL; k++) {
        bool lame = (k->scope == ROLE_SCOPE_RELAY || strcmp(k->name, "entry-node") == 0) &&
                    !l->overlay;
        if (strcmp(k->name, "core-mesh") == 0 || !node_has_role(state_db(l->a), l->id, k->name)) {
            continue; /* that is among its own */
        }
        if (k->workload != NULL) {
            put_workloads(l, k);
        } else {
            put(l, k->name, "built in", lame ? "degraded" : "running",
                lame ? "the overlay is off; run `rap mesh set --overlay on`" : NULL);
        }
    }
}

static void put_node(struct authority *a, struct blob row, bool alone, struct mp_writer *w)
{
    struct listing l = {.a = a, .w = w};
    struct live_node *n;
    struct mp_doc d;
    (void)alone;
    mp_find_str(row, "id", l.id, sizeof l.id);
    (void)uuid_parse(l.id, &l.node);
    HASH_FIND(hh, a->serve->live, &l.node, sizeof l.node, n);
    l.heard = n != NULL && n->heard && strcmp(n->committed, "stale") != 0;
    l.overlay = n != NULL && n->mesh != NULL;
    if (!l.heard) {
        call_nodes_unheard(a, &l.node);
    }
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "items");
    size_t at = mp_list_begin(w);
    put_own(&l);
    put_roles(&l);
    mp_list_end(w, at, l.count);
    mp_doc_str(w, &d, "next_cursor", NULL);
    mp_doc_end(w, &d);
}

void call_node_services(struct pending_call *pc)
{
    call_answer_live(pc, &rows_nodes, put_node);
}
