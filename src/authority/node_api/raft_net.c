/* Raft messages between authorities: one stream each way, opened by the sender, on the control
 * connection, and one for images on the data connection, where they delay no heartbeat. A message
 * that cannot go now is dropped: Raft sends again, and replaying an old one over a new connection
 * would be wrong. */
#include "authority/nouns/membership/authority.h"
#include "authority/authority_impl.h"
#include "authority/consensus/raft_io_failover.h"
#include "authority/node_api/serve.h"

#include "base/log.h"
#include "fabric/peer_exit.h"
#include "fabric/stream_offer.h"

/* Entries of one message and what is around them; as much may wait to be sent. */
#define ENTRIES_FRAME_MAX ((size_t)2 * RAFT_MSG_APPEND_BYTES)
/* Until an image can have arrived, no second one is sent. */
#define IMAGE_MS 2000
#define IMAGE_BYTES_PER_MS 4096u

static void out_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    (void)s;
    (void)data;
    (void)frame; /* nothing comes back on a stream we opened to send */
}

static void out_closed(struct fabric_stream *s, void *data, int rc)
{
    struct raft_peer *p = data;
    (void)rc;
    if (p->streams[true] == s) {
        p->streams[true] = NULL;
        p->image_until_ms = 0;
    } else {
        p->streams[false] = NULL;
    }
}

static const struct fabric_stream_vtab out_vtab = {.frame = out_frame, .closed = out_closed};

static struct raft_peer *find_peer(const struct raft_net_fabric *n, raft_id id)
{
    struct raft_peer *p;
    HASH_FIND(hh, n->peers, &id, sizeof id, p);
    return p;
}

static struct raft_peer *add(struct raft_net_fabric *n, const struct uuid *node_id)
{
    raft_id id = core_raft_id(node_id);
    struct raft_peer *p = find_peer(n, id);
    if (p == NULL) {
        p = xcalloc(1, sizeof *p);
        p->a = n->a;
        p->id = id;
        p->node_id = *node_id;
        HASH_ADD(hh, n->peers, id, sizeof p->id, p);
    }
    return p;
}

static void reset(struct fabric_stream **s)
{
    if (*s != NULL) {
        fabric_stream_reset(*s, -ERR_CLOSED);
        *s = NULL;
    }
}

static void drop(struct raft_net_fabric *n, struct raft_peer *p)
{
    CHECK(n->peers != NULL); /* p is there */
    for (size_t i = 0; i < ARRAY_SIZE(p->streams); i++) {
        reset(&p->streams[i]);
        reset(&p->in[i]);
    }
    if (n->image_from == p) {
        n->image_from = NULL;
    }
    HASH_DEL(n->peers, p);
    free(p);
}

const struct uuid *raft_net_node(const struct authority *a, raft_id id)
{
    struct raft_peer *p = find_peer(&a->net, id);
    if (p != NULL) {
        return &p->node_id;
    }
    return id == core_raft_id(&a->cfg.node_id) ? &a->cfg.node_id : NULL;
}

static int send_frame(struct raft_peer *p, bool image, struct blob bytes)
{
    struct fabric *f = p->a->cfg.fabric;
    struct fabric_stream **s = &p->streams[image];
    if (!fabric_peer_connected(f, &p->node_id)) {
        return -ERR_UNREACHABLE;
    }
    if (*s == NULL) {
        struct fabric_stream_to dst = {.node_id = p->node_id,
                                       .service = "raft",
                                       .prompt = true,
                                       .frame_max_bytes = image ? RAFT_FRAME_MAX
                                                                : ENTRIES_FRAME_MAX,
                                       .bulk = image};
        int rc = fabric_stream_open(f, &dst, &out_vtab, p, s);
        if (rc != 0) {
            *s = NULL;
            return rc;
        }
    }
    return fabric_stream_send(*s, bytes);
}

static bool net_send(struct raft_net *base, raft_id to, struct blob bytes)
{
    struct raft_peer *p = find_peer(container_of(base, struct raft_net_fabric, base), to);
    return p != NULL && send_frame(p, false, bytes) == 0;
}

static bool net_send_image(struct raft_net *base, raft_id to, struct blob bytes)
{
    struct raft_peer *p = find_peer(container_of(base, struct raft_net_fabric, base), to);
    if (p == NULL || send_frame(p, true, bytes) != 0) {
        return false;
    }
    p->image_until_ms = authority_mono_ms() + IMAGE_MS + bytes.len / IMAGE_BYTES_PER_MS;
    return true;
}

static bool net_snapshot_in_flight(struct raft_net *base, raft_id to)
{
    struct raft_net_fabric *n = container_of(base, struct raft_net_fabric, base);
    struct raft_peer *p = find_peer(n, to);
    return p != NULL && p->streams[true] != NULL && authority_mono_ms() < p->image_until_ms;
}

static void net_flush(struct raft_net *base)
{
    const struct raft_net_fabric *n = container_of(base, struct raft_net_fabric, base);
    for (const struct raft_peer *p = n->peers; p != NULL; p = p->hh.next) {
        if (p->streams[false] != NULL) {
            fabric_stream_flush(p->streams[false]);
        }
    }
}

static const struct raft_net_ops net_ops = {.send = net_send,
                                            .send_image = net_send_image,
                                            .snapshot_in_flight = net_snapshot_in_flight,
                                            .flush = net_flush};

void raft_net_fabric_init(struct raft_net_fabric *n, struct authority *a)
{
    *n = (struct raft_net_fabric){.base = {.ops = &net_ops}, .a = a};
}

void raft_net_fabric_fini(struct raft_net_fabric *n)
{
    struct raft_peer *p;
    struct raft_peer *tmp;
    raft_net_image_fini(n);
    HASH_ITER(hh, n->peers, p, tmp)
    {
        drop(n, p);
    }
}

/* --- receiving --- */

static void in_closed(struct fabric_stream *s, void *data, int rc)
{
    struct authority *a = data;
    struct raft_peer *p;
    struct raft_peer *next;
    (void)rc;
    HASH_ITER(hh, a->net.peers, p, next)
    {
        for (size_t i = 0; i < ARRAY_SIZE(p->in); i++) {
            if (p->in[i] == s) {
                p->in[i] = NULL;
            }
        }
        if (a->net.image_from == p && p->in[true] == NULL) {
            a->net.image_from = NULL;
        }
    }
}

void raft_net_received(struct authority *a, const struct fabric_peer *peer, struct blob frame,
                       bool unpacked, int *ret_rc)
{
    raft_id from = core_raft_id(&peer->identity.node_id);
    int rc = unpacked ? raft_io_receive_unpacked(&a->io, from, frame)
                      : raft_io_receive(&a->io, from, frame);
    if (rc != 0) {
        log_warn(LOG_AUTHORITY, "refused a Raft message from a peer", "error=%s", err_slug(rc));
        refused_peer(a, REFUSAL_SERVICE, peer, "raft", rc);
    }
    *ret_rc = rc;
}

static void in_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    struct authority *a = data;
    const struct fabric_peer *peer = fabric_stream_peer(s);
    if (a->closing || peer == NULL) {
        return;
    }
    int rc = 0;
    if (!raft_net_image(a, peer, frame)) {
        raft_net_received(a, peer, frame, false, &rc);
    }
    if (rc != 0) {
        in_closed(s, a, rc);
        fabric_stream_reset(s, rc);
    }
}

static const struct fabric_stream_vtab in_vtab = {.frame = in_frame, .closed = in_closed};
/* An authority that was removed may not speak, even before its key's ban has reached everybody. */
static bool is_removed(struct authority *a, const struct uuid *node_id)
{
    char status[16];
    authority_status_of(a->fsm, node_id, status, sizeof status);
    return strcmp(status, "removed") == 0;
}

/* Only a leader sends images: while one of the leader's is on its way, nobody else may bring half a
 * gigabyte too. */
static bool may_bring_image(const struct authority *a, const struct raft_peer *p)
{
    struct core_status s;
    const struct raft_peer *now = a->net.image_from;
    core_status_brief(a->core, &s);
    return now == NULL || now == p || now->id != s.leader;
}

/* One stream of each kind from each peer, so that it can make us hold one message of each at most. A new one
 * takes the place of the old, whose end may not have been noticed yet. */
static int take_stream(struct authority *a, struct raft_peer *p, struct fabric_stream *s)
{
    bool image = fabric_stream_is_bulk(s);
    if (!image) {
        fabric_stream_limit(s, ENTRIES_FRAME_MAX);
    } else if (!may_bring_image(a, p)) {
        return -ERR_BUSY;
    } else {
        if (a->net.image_from != NULL) {
            reset(&a->net.image_from->in[true]);
        }
        a->net.image_from = p;
    }
    reset(&p->in[image]);
    p->in[image] = s;
    return 0;
}

static void on_raft_stream(void *data, struct fabric_stream *s)
{
    struct authority *a = data;
    const struct fabric_peer *peer = fabric_stream_peer(s);
    if (a->closing || peer == NULL) {
        fabric_stream_reset(s, -ERR_CLOSED);
        return;
    }
    if (is_removed(a, &peer->identity.node_id)) {
        refused_peer(a, REFUSAL_SERVICE, peer, "raft", -ERR_NOT_AUTHORITY);
        fabric_stream_reset(s, -ERR_NOT_AUTHORITY);
        return;
    }
    /* A new authority learns its peers from those who call it: it has no state yet. */
    int rc = take_stream(a, add(&a->net, &peer->identity.node_id), s);
    if (rc != 0) {
        fabric_stream_reset(s, rc);
        return;
    }
    fabric_stream_accept(s, &in_vtab, a);
}

static void on_peer_exit(void *data, const struct uuid *node_id)
{
    struct authority *a = data;
    raft_io_peer_exited(&a->io, core_raft_id(node_id));
}

void raft_net_serve(struct authority *a)
{
    fabric_on_peer_exit(a->cfg.fabric, on_peer_exit, a);
    fabric_serve(a->cfg.fabric, &(struct fabric_service){.name = "raft",
                                                         .flags = FABRIC_SVC_AUTHORITY,
                                                         .frame_max_bytes = RAFT_FRAME_MAX,
                                                         .data = a,
                                                         .stream = on_raft_stream});
}

/* At start nothing is applied yet and nothing can be before a majority meets: the members of the Raft
 * configuration come from the log, their addresses from the agent's stored configuration. */
void raft_net_members(struct authority *a)
{
    struct core_status s;
    core_status(a->core, &s);
    for (size_t i = 0; i < s.members_count; i++) {
        const struct core_member *m = &s.members[i];
        if (m->id == core_raft_id(&m->node_id) && !uuid_equal(&m->node_id, &a->cfg.node_id) &&
            find_peer(&a->net, m->id) == NULL) {
            (void)add(&a->net, &m->node_id);
            fabric_peer_keep(a->cfg.fabric, &m->node_id, true);
        }
    }
}

void raft_net_shown(struct authority *a, const struct mp_list *authorities)
{
    struct mp_reader r;
    mp_reader_init(&r, authorities->raw);
    for (uint32_t i = 0; i < authorities->count; i++) {
        struct config_authority one;
        if (msg_decode(&config_authority_desc, MSG_LENIENT, mp_get_bin(&r, 4096), &one) != 0 ||
            !blob_equal(one.status, blob_str("voter")) ||
            uuid_equal(&one.node_id, &a->cfg.node_id) ||
            a->net.shown_count == ARRAY_SIZE(a->net.shown)) {
            continue;
        }
        a->net.shown[a->net.shown_count++] = core_raft_id(&one.node_id);
        if (find_peer(&a->net, core_raft_id(&one.node_id)) == NULL) {
            (void)add(&a->net, &one.node_id);
            fabric_peer_keep(a->cfg.fabric, &one.node_id, true);
        }
    }
}

/* Sessions and the id map follow the committed list. Addresses are the agent's business: it gets the
 * configuration that says the same. */
void raft_net_refresh(struct authority *a)
{
    raft_net_members(a); /* who was a member before this start has the name we know it by */
    struct authority_row row;
    struct db_stmt *st = authority_rows(a->fsm);
    while (authority_next(st, &row)) {
        if (uuid_equal(&row.id, &a->cfg.node_id)) {
            continue;
        }
        struct raft_peer *known = find_peer(&a->net, core_raft_id(&row.id));
        if (row.removed) {
            if (known != NULL) {
                drop(&a->net, known);
            }
            fabric_peer_keep(a->cfg.fabric, &row.id, false);
        } else if (known == NULL) {
            /* It has a new name since it became an authority: meet it again under that name. */
            fabric_peer_forget(a->cfg.fabric, &row.id);
            (void)add(&a->net, &row.id);
            fabric_peer_keep(a->cfg.fabric, &row.id, true);
        }
    }
    db_done(st);
}
