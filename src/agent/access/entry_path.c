/* The path of a request to the serving node: whether there is one, and its kind for `rap ping`. */
#include "agent/access/entry_impl.h"

#define PATH_DOC_MAX 64
#define SILENT_MS 7000

struct path_search {
    const struct uuid *node_id;
    const char *path; /* NULL: the node has no data connection */
};

static void match_session(void *data, const struct fabric_session_info *info)
{
    struct path_search *search = data;
    if (info->bulk && uuid_equal(&info->peer.identity.node_id, search->node_id)) {
        search->path = info->relayed ? "relayed" : "direct";
    }
}

static const char *path_of(const struct client *c)
{
    if (c->way != NULL) {
        return "local";
    }
    struct path_search search = {.node_id = &c->egress};
    fabric_sessions(c->a->cfg.fabric, match_session, &search);
    return search.path;
}

int entry_open_stream(struct client *c, const struct fabric_stream_vtab *vtab)
{
    const struct access_config *cfg = &c->a->cfg;
    const struct fabric_stream_to to = {.node_id = c->egress,
                                        .service = ACCESS_SERVICE,
                                        .bulk = true,
                                        .eager = c->network,
                                        .frame_max_bytes = ACCESS_FRAME_MAX};
    const int rc = fabric_stream_open(cfg->fabric, &to, vtab, c, &c->stream);
    const bool has_no_session = rc == 0 ? fabric_stream_peer(c->stream) == NULL
                                        : rc == -ERR_UNREACHABLE;
    if (!has_no_session || cfg->resolve == NULL) {
        return rc;
    }
    cfg->resolve(cfg->data, &c->egress);
    return rc == 0 ? 0 : fabric_stream_open(cfg->fabric, &to, vtab, c, &c->stream);
}

bool entry_serving_node_is_silent(const struct client *c, uint64_t now_ms)
{
    struct access_request request;
    if (c->state != CL_OPENING || c->stream == NULL || now_ms < c->opening_ms + SILENT_MS ||
        fabric_stream_is_connecting(c->stream) ||
        (fabric_stream_peer(c->stream) != NULL && fabric_stream_away_ms(c->stream) == 0)) {
        return false;
    }
    CHECK(msg_decode(&access_request_desc, MSG_LENIENT, buf_blob(&c->request), &request) == 0);
    return !request.resume;
}

void entry_encode_answer(const struct client *c, const struct access_answer *answer,
                         struct buf *out)
{
    struct access_request request;
    CHECK(msg_decode(&access_request_desc, MSG_LENIENT, buf_blob(&c->request), &request) == 0);
    if (!request.look || answer->error != 0) {
        msg_encode(&access_answer_desc, answer, out);
        return;
    }
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, PATH_DOC_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "path", path_of(c));
    mp_doc_end(&w, &d);
    struct access_answer with_path = *answer;
    with_path.doc = buf_blob(&doc);
    msg_encode(&access_answer_desc, &with_path, out);
    buf_fini(&doc);
}
