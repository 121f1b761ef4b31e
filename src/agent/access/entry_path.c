/* The path of a request to the serving node: whether there is one, and its kind for `rap ping` and `rap status`. */
#include "agent/access/entry_impl.h"

#include "base/clock.h"
#include "fabric/carried.h"

#include <unistd.h>

#define PATH_DOC_MAX 96
#define PATHS_MAX 128 /* pairs of a resource and a serving node in one report */
#define HOLD_AWAY_MS 3000
#define LOST_AFTER_MS 5000 /* A session that moves to another path takes less. */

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

/* Returns NULL unless the path is relayed. */
static const char *relay_reason(const struct client *c, const char *path)
{
    if (path == NULL || strcmp(path, "relayed") != 0) {
        return NULL;
    }
    switch (fabric_carry_reason(c->a->cfg.fabric)) {
        case CARRY_THROTTLED:
            return "udp_throttled";
        case CARRY_FORCED:
            return "https_forced";
        case CARRY_BLOCKED:
            break;
    }
    return nat_outcome_slugs[fabric_nat_outcome(c->a->cfg.fabric, &c->egress)];
}

static bool is_listed(const struct client *const *list, size_t count, const struct client *c)
{
    for (size_t i = 0; i < count; i++) {
        if (uuid_equal(&list[i]->egress, &c->egress) &&
            strcmp(list[i]->resource, c->resource) == 0) {
            return true;
        }
    }
    return false;
}

static int by_resource(const void *a, const void *b)
{
    const struct client *const *x = a;
    const struct client *const *y = b;
    return strcmp((*x)->resource, (*y)->resource);
}

/* Writes one row for the clients of one resource. Returns the number of rows: 0 if none has a path. */
static uint32_t put_resource(const struct client *const *list, size_t count, struct mp_writer *w)
{
    const char *path = NULL;
    const char *reason = NULL;
    for (size_t i = 0; i < count; i++) {
        const char *own = path_of(list[i]);
        const char *own_reason = relay_reason(list[i], own);
        if (own != NULL) {
            const bool differs = path != NULL && (own_reason == NULL) != (reason == NULL);
            path = differs ? "mixed" : path == NULL ? own : path;
            reason = reason == NULL ? own_reason : reason;
        }
    }
    if (path == NULL) {
        return 0;
    }
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "resource", list[0]->resource);
    mp_doc_str(w, &d, "path", path);
    mp_doc_str(w, &d, "reason", reason);
    mp_doc_end(w, &d);
    return 1;
}

void entry_paths_document(const struct client *asker, struct buf *doc)
{
    const struct client *list[PATHS_MAX];
    const struct client *c;
    size_t count = 0;
    LIST_FOREACH(c, &asker->a->clients, entry_)
    {
        const bool visible = !asker->confined &&
                             (asker->uid == 0 || (c->uid == asker->uid && c->uid != (uid_t)-1));
        if (visible && c->state == CL_RELAYING && c->resource[0] != '\0' && count < PATHS_MAX &&
            !is_listed(list, count, c)) {
            list[count++] = c;
        }
    }
    qsort((void *)list, count, sizeof(const struct client *), by_resource);
    struct mp_writer w;
    struct mp_doc d;
    buf_init(doc, RPC_FRAME_MAX / 2);
    mp_writer_init(&w, doc);
    mp_doc_begin(&w, &d);
    if (count > 0) {
        uint32_t rows = 0;
        mp_doc_key(&w, &d, "paths");
        const size_t at = mp_list_begin(&w);
        for (size_t first = 0, end = 1; end <= count; end++) {
            if (end == count || strcmp(list[end]->resource, list[first]->resource) != 0) {
                rows += put_resource(list + first, end - first, &w);
                first = end;
            }
        }
        mp_list_end(&w, at, rows);
    }
    mp_doc_end(&w, &d);
}

int entry_open_stream(const struct client *c, const struct uuid *node_id,
                      const struct fabric_stream_vtab *vtab, void *data, struct fabric_stream **ret)
{
    const struct access_config *cfg = &c->a->cfg;
    const struct fabric_stream_to to = {.node_id = *node_id,
                                        .service = ACCESS_SERVICE,
                                        .bulk = true,
                                        .eager = c->network,
                                        .frame_max_bytes = ACCESS_FRAME_MAX};
    const int rc = fabric_stream_open(cfg->fabric, &to, vtab, data, ret);
    const bool has_no_session = rc == -ERR_UNREACHABLE ||
                                (rc == 0 && fabric_stream_peer(*ret) == NULL);
    if (!has_no_session || cfg->resolve == NULL) {
        return rc;
    }
    cfg->resolve(cfg->data, node_id);
    if (rc == 0) {
        return 0;
    }
    return fabric_stream_open(cfg->fabric, &to, vtab, data, ret);
}

struct lease_members {
    bool has_own, has_other; /* `own` is the client's serving node */
};

/* The pool may have changed since the hold was opened. */
static struct lease_members current_members(const struct client *c)
{
    const struct access_config *cfg = &c->a->cfg;
    struct lease_members found = {.has_own = false};
    struct config_lease l;
    struct mp_reader r;
    if (lease_find(cfg->config(cfg->data), &(struct lease_wanted){.id = &c->lease_id},
                   clock_wall_ms(), &l) != 0) {
        return found;
    }
    mp_reader_init(&r, l.egress.raw);
    for (uint32_t i = 0; i < l.egress.count; i++) {
        const struct uuid id = mp_get_uuid(&r);
        found.has_own = found.has_own || uuid_equal(&id, &c->egress);
        found.has_other = found.has_other || !uuid_equal(&id, &c->egress);
    }
    return found;
}

bool entry_hold_must_move(const struct client *c)
{
    if (c->state != CL_RELAYING || !c->may_move) {
        return false;
    }
    if (c->dismissed_ms != 0) {
        return !current_members(c).has_own;
    }
    return c->stream != NULL && fabric_stream_away_ms(c->stream) > HOLD_AWAY_MS &&
           current_members(c).has_other;
}

bool entry_hold_take_dismissal(struct client *c, struct blob frame)
{
    char why[DUCT_WHY_MAX];
    int rc;
    if (!c->may_move || !duct_is_bye(frame, &rc, why) || rc != -ERR_LEASE_ENDED ||
        strcmp(why, LEASE_GONE_TEXT) != 0 || !current_members(c).has_other) {
        return false;
    }
    c->dismissed_ms = clock_mono_ms();
    return true;
}

void entry_notify_path(struct client *c)
{
    struct access_request request;
    if (c->state != CL_RELAYING || c->stream == NULL || c->has_gap) {
        return;
    }
    const bool lost = fabric_stream_away_ms(c->stream) > LOST_AFTER_MS;
    if (lost == c->path_lost) {
        return;
    }
    c->path_lost = lost;
    CHECK(msg_decode(&access_request_desc, MSG_LENIENT, buf_blob(&c->request), &request) == 0);
    if (request.path_notices) {
        const uint8_t notice = lost ? ACCESS_PATH_LOST : ACCESS_PATH_RESTORED;
        (void)frame_pipe_send_always(&c->pipe, blob_of(&notice, sizeof notice));
    }
}

/* The settings include the target, so only the node's own reverse proxy gets them. The serving node has no say in them. */
static void encode_with_web_settings(const struct client *c, const struct access_answer *answer,
                                     struct buf *out)
{
    const struct access_config *cfg = &c->a->cfg;
    struct access_answer with_settings = *answer;
    AUTO_BUF(settings, WEB_SETTINGS_MAX);
    if (cfg->web_settings != NULL && c->uid == geteuid() && !c->connection) {
        cfg->web_settings(cfg->data, &c->lease_id, &settings);
    }
    with_settings.web_settings = buf_blob(&settings);
    msg_encode(&access_answer_desc, &with_settings, out);
}

void entry_encode_answer(const struct client *c, const struct access_answer *answer,
                         struct buf *out)
{
    struct access_request request;
    CHECK(msg_decode(&access_request_desc, MSG_LENIENT, buf_blob(&c->request), &request) == 0);
    if (request.web_host.len > 0) {
        encode_with_web_settings(c, answer, out);
        return;
    }
    if (!request.look || answer->error != 0) {
        msg_encode(&access_answer_desc, answer, out);
        return;
    }
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(doc, PATH_DOC_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    const char *path = path_of(c);
    mp_doc_str(&w, &d, "path", path);
    mp_doc_str(&w, &d, "reason", relay_reason(c, path));
    mp_doc_end(&w, &d);
    struct access_answer with_path = *answer;
    with_path.doc = buf_blob(&doc);
    with_path.protocol = blob_str(c->protocol);
    msg_encode(&access_answer_desc, &with_path, out);
}

const char *entry_authority_error(const struct access *a, int rc)
{
    const bool is_revoked = rc == -ERR_REVOKED || rc == -ERR_KEY_REVOKED;
    if (is_revoked && a->cfg.background) { /* A revoked node does not learn the reason. */
        return "this computer's node was revoked. If `rap ls` still works, the device's key "
               "was used on another computer, or an administrator revoked only the node: ask an "
               "administrator to run `rap device revoke`. Then log in again, with SSO, a password "
               "or a new invite code (`rap user code NAME`)";
    }
    if (is_revoked) {
        return "this host was revoked: ask an administrator for a join token for `rap join "
               "--again`";
    }
    if (rc == -ERR_SUSPENDED) {
        return "this device or its user is disabled: contact an administrator";
    }
    return "no authority is reachable, and this host has no lease for the resource yet: run `rap "
           "doctor` to find the cause";
}
