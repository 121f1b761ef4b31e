/* Keeps configurations of others while this node has the role for it. */
#include "node/node_impl.h"

#include "agent/config_cache/copies.h"
#include "base/log.h"

static bool on_authority(void *data, struct uuid *ret)
{
    const struct node *n = data;
    struct agent_status s;
    if (n->agent == NULL) {
        return false;
    }
    agent_status(n->agent, &s);
    *ret = s.authority;
    return s.connected && !uuid_equal(ret, &n->member->node_id);
}

static void on_ask(void *data, struct fabric_request *rq, struct blob body)
{
    const struct node *n = data;
    if (n->copies == NULL) {
        fabric_answer(rq, -ERR_NOT_FOUND, blob_of(NULL, 0));
    } else {
        copies_answer(n->copies, rq, body);
    }
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    fabric_serve(n->fabric, &(struct fabric_service){.name = "copy",
                                                     .frame_max_bytes = 256,
                                                     .answer_max_bytes = RPC_FRAME_MAX,
                                                     .data = n,
                                                     .request = on_ask});
    return 0;
}

static void part_close(struct node *n)
{
    if (n->copies != NULL) {
        copies_close(n->copies);
        n->copies = NULL;
    }
}

static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    struct errmsg em = ERRMSG_INIT;
    bool keeps = cfg != NULL && config_has_role(cfg, "config-storage");
    (void)mesh;
    if (keeps == (n->copies != NULL)) {
        return;
    }
    char *path = member_path(n->member, "copies.db");
    if (!keeps) {
        part_close(n);
        copies_delete(path);
    } else if (copies_open(&(struct copies_config){.loop = &n->loop,
                                                   .fabric = n->fabric,
                                                   .path = path,
                                                   .data = n,
                                                   .authority = on_authority},
                           &n->copies, &em) != 0) {
        log_error(LOG_AGENT, "cannot open the configuration cache",
                  "why=\"%s\" next=\"fix the cause, then restart rap\"", em.text);
    }
    free(path);
}

static void document(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    uint64_t count = 0, version = 0;
    if (n->copies != NULL) {
        copies_counts(n->copies, &count, &version);
    }
    mp_doc_int(w, doc, "configs_kept", (int64_t)count);
    mp_doc_int(w, doc, "configs_kept_version", (int64_t)version);
}

const struct part copies_part = {
    .open = part_open, .configure = configure, .document = document, .close = part_close};
