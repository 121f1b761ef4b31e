/* Nodes are told by rpc "fault", this one without the fabric. When the last one is back, it is done. */
#include "authority/nouns/membership/cluster.h"
#include "authority/api/fault_tell.h"

static void one_back(struct fault_round *r)
{
    if (--r->left > 0) {
        return;
    }
    if (r->done != NULL) {
        r->done(r);
    }
    for (size_t i = 0; i < r->count; i++) {
        buf_fini(&r->nodes[i].ask);
    }
    buf_fini(&r->doc);
    free(r);
}

static void answered(struct reach *reach, int rc, struct blob body)
{
    struct fault_told *t = container_of(reach, struct fault_told, reach);
    t->rc = rc;
    mp_find_str(body, "detail", t->detail, sizeof t->detail);
    one_back(t->round);
}

static void all_told(void *arg)
{
    one_back(arg);
}

void fault_tell(const struct fault_told_to *to)
{
    struct authority *a = to->a;
    struct mp_reader ids, fault_ids;
    size_t count = to->nodes->count;
    struct fault_round *r = xcalloc(1, sizeof *r + count * sizeof r->nodes[0]);
    r->a = a;
    r->pc = to->pc;
    r->done = to->done;
    r->deadline_ms = to->deadline_ms;
    r->count = count;
    r->left = 1; /* until all are told */
    r->until_ms = to->until_ms;
    buf_init(&r->doc, CALL_DOC_MAX);
    buf_add(&r->doc, to->doc.data, to->doc.len);
    if (r->pc != NULL) {
        r->pc->state = CALL_ASK_NODE;
        r->pc->outstanding = true;
    }
    mp_reader_init(&ids, to->nodes->raw);
    mp_reader_init(&fault_ids, to->fault_ids);
    for (size_t i = 0; i < count; i++) {
        struct fault_told *t = &r->nodes[i];
        struct errmsg em = ERRMSG_INIT;
        *t = (struct fault_told){.round = r, .node_id = mp_get_uuid(&ids)};
        struct fault_ask ask = *to->ask;
        if (to->fault_ids.len > 0) {
            ask.fault_id = mp_get_uuid(&fault_ids);
        }
        buf_init(&t->ask, RPC_FRAME_MAX);
        msg_encode(&fault_ask_desc, &ask, &t->ask);
        if (uuid_equal(&t->node_id, &a->cfg.node_id)) {
            t->rc = a->cfg.fault == NULL ? -ERR_NO_SERVICE : a->cfg.fault(a->cfg.data, &ask, &em);
            (void)snprintf(t->detail, sizeof t->detail, "%s", em.text);
            continue;
        }
        r->left++;
        t->reach = (struct reach){.a = a,
                                  .node_id = t->node_id,
                                  .method = "fault",
                                  .body = buf_blob(&t->ask),
                                  .deadline_ms = r->deadline_ms,
                                  .done = answered};
        t->rc = reach_node(&t->reach);
        r->left -= t->rc != 0;
    }
    a->io_env.defer(a->io_env.data, all_told, r);
}

static void name_of(const struct fault_round *r, const struct fault_told *t,
                    char out[NAME_MAX_BYTES + 1])
{
    char id[UUID_TEXT_MAX];
    uuid_format(&t->node_id, id);
    (void)fsm_node_name(state_db(r->a), id, out);
}

const struct fault_told *fault_tell_refusal(const struct fault_round *r, struct errmsg *em)
{
    for (size_t i = 0; i < r->count; i++) {
        const struct fault_told *t = &r->nodes[i];
        char name[NAME_MAX_BYTES + 1];
        if (t->rc == 0) {
            continue;
        }
        name_of(r, t, name);
        if (t->detail[0] != '\0') {
            (void)errmsg_set(em, t->rc, "%s: %s", name, t->detail);
        } else if (t->rc == -ERR_NO_SERVICE) {
            (void)errmsg_set(
                em, t->rc,
                "node %s runs a version that does not support fault injection; upgrade the node",
                name);
        } else {
            (void)errmsg_set(em, t->rc,
                             "node %s is not responding (%s), so it cannot start or clear a fault; "
                             "check that `rap agent run` is running on its host",
                             name, err_text(t->rc));
        }
        return t;
    }
    return NULL;
}

static bool is_first_failure_of_node(const struct fault_round *r, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (r->nodes[i].rc != 0 && uuid_equal(&r->nodes[i].node_id, &r->nodes[at].node_id)) {
            return false;
        }
    }
    return r->nodes[at].rc != 0;
}

void fault_tell_silent(const struct fault_round *r, char *out, size_t size)
{
    size_t at = 0;
    out[0] = '\0';
    for (size_t i = 0; i < r->count && at < size; i++) {
        char name[NAME_MAX_BYTES + 1];
        if (is_first_failure_of_node(r, i)) {
            name_of(r, &r->nodes[i], name);
            at += (size_t)snprintf(out + at, size - at, "%s%s", at == 0 ? "" : ", ", name);
        }
    }
}
