/* Authorities that are not where the configuration says: `rap agent run --authority HOST:PORT` names a place to
 * ask. Who answers there shows a certificate, and by that which authority it is.
 *
 *   the uplink tries -> seek_start -> look-up (pool) -> stream "clock", which needs no identity -> opened:
 *     the fabric learns where it is, the uplink goes there
 *   nobody there, or a stranger -> the next address, with the uplink's next try
 *   closing -> seek_cancel; the agent waits for a look-up that runs */
#include "agent/agent_impl.h"

#include "base/clock.h"
#include "base/net/interface.h"
#include "wire/node_msg.h"

static void finish(struct agent *a)
{
    a->seek.busy = false;
    agent_maybe_closed(a);
}

void seek_load(struct agent *a)
{
    struct buf b;
    buf_init(&b, sizeof a->seek.addresses - 1);
    if (member_get(a->member, MEMBER_AUTHORITY_ADDRESSES, &b) == 0) {
        (void)snprintf(a->seek.addresses, sizeof a->seek.addresses, "%s", buf_cstr(&b));
    }
    buf_fini(&b);
}

const struct addr *seek_found(struct agent *a, const struct uuid *id)
{
    for (size_t i = 0; i < a->seek.found_count; i++) {
        if (uuid_equal(&a->seek.found[i].id, id)) {
            return &a->seek.found[i].addr;
        }
    }
    return NULL;
}

static void forget(struct agent *a, size_t i)
{
    a->seek.found[i] = a->seek.found[--a->seek.found_count];
}

void seek_forget(struct agent *a, const struct uuid *id, struct blob address)
{
    for (size_t i = 0; i < a->seek.found_count; i++) {
        const struct agent_sought *s = &a->seek.found[i];
        if (uuid_equal(&s->id, id) && !blob_equal(blob_str(s->stated), address)) {
            forget(a, i);
            return;
        }
    }
}

static void note(struct agent *a, const struct uuid *id)
{
    struct blob stated = blob_of(NULL, 0);
    const struct addr *known = seek_found(a, id);
    if (known != NULL && addr_equal(known, &a->seek.at)) {
        return; /* its turn comes; it may have nothing to say just now */
    }
    for (size_t i = 0; i < a->seek.found_count; i++) {
        if (uuid_equal(&a->seek.found[i].id, id)) {
            forget(a, i);
            break;
        }
    }
    if (a->seek.found_count == AUTHORITIES_MAX || !directory_stated(a, id, &stated)) {
        return; /* no authority that this node knows */
    }
    struct agent_sought *s = &a->seek.found[a->seek.found_count++];
    *s = (struct agent_sought){.id = *id, .addr = a->seek.at};
    (void)snprintf(s->stated, sizeof s->stated, "%.*s", (int)stated.len, (const char *)stated.data);
    fabric_peer_set(a->fabric, id, &s->addr, 1);
    agent_found(a, id);
}

static void on_opened(struct fabric_stream *s, void *data)
{
    struct agent *a = data;
    const struct uuid who = fabric_stream_peer(s)->identity.node_id;
    char id[UUID_TEXT_MAX];
    char at[ADDR_TEXT_MAX];
    struct buf body;
    a->seek.stream = NULL;
    buf_init(&body, 64);
    msg_encode(&clock_request_desc, &(struct clock_request){.sent_at_ms = clock_wall_ms()}, &body);
    (void)fabric_stream_send(s, buf_blob(&body)); /* one who asks nothing looks like an attack */
    buf_fini(&body);
    fabric_stream_close(s);
    uuid_format(&who, id);
    addr_format(&a->seek.at, at);
    log_debug(LOG_AGENT, "found an authority", "authority=%s address=%s", id, at);
    note(a, &who);
    finish(a);
}

static void on_closed(struct fabric_stream *s, void *data, int rc)
{
    struct agent *a = data;
    static struct log_limit limit;
    (void)s;
    a->seek.stream = NULL;
    if (log_allow(&limit, 2)) {
        char at[ADDR_TEXT_MAX];
        addr_format(&a->seek.at, at);
        log_warn(LOG_AGENT, "no authority found at the configured address",
                 "address=%s error=%s next=\"run rap doctor, or correct the address with rap agent "
                 "run --authority HOST:PORT\"",
                 at, err_slug(rc));
    }
    finish(a);
}

static void on_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    (void)s;
    (void)data;
    (void)frame; /* nothing was asked */
}

static const struct fabric_stream_vtab vtab = {
    .frame = on_frame, .closed = on_closed, .opened = on_opened};

static void on_looked_up(uv_getaddrinfo_t *req, int status, struct addrinfo *list)
{
    struct agent *a = container_of(req, struct agent, seek.look_up);
    unsigned count = 0;
    for (const struct addrinfo *i = list; i != NULL; i = i->ai_next) {
        count++;
    }
    const struct addrinfo *one = list;
    for (unsigned skip = count == 0 ? 0 : a->seek.round % count; skip > 0; skip--) {
        one = one->ai_next;
    }
    int rc = -ERR_UNREACHABLE;
    if (!a->closing && status == 0 && one->ai_addrlen <= sizeof a->seek.at.ss) {
        a->seek.at = (struct addr){.len = (socklen_t)one->ai_addrlen};
        memcpy(&a->seek.at.ss, one->ai_addr, one->ai_addrlen);
        const struct fabric_stream_to there = {
            .node_id = UUID_NIL, .enroll_addr = a->seek.at, .service = "clock"};
        rc = fabric_stream_open(a->fabric, &there, &vtab, a, &a->seek.stream);
    }
    uv_freeaddrinfo(list);
    if (rc != 0) {
        finish(a);
    }
}

/* The next of the addresses; a new round after the last. */
static void pick(struct agent_seek *k, char *out, size_t size)
{
    const char *p = k->addresses + k->next;
    size_t len = strcspn(p, ",");
    (void)snprintf(out, size, "%.*s", (int)len, p);
    k->next = p[len] == '\0' ? 0 : k->next + len + 1;
    k->round += k->next == 0;
}

void seek_start(struct agent *a)
{
    char text[ADDRESS_MAX_BYTES + 1];
    char *host, *port;
    const struct addrinfo hints = {
        .ai_family = AF_UNSPEC, .ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICSERV};
    if (a->seek.addresses[0] == '\0' || a->seek.busy || a->closing) {
        return;
    }
    pick(&a->seek, text, sizeof text);
    a->seek.busy = addr_split(text, &host, &port) &&
                   !(OS_HAS_TUN && interface_zone_is_absent(host)) &&
                   uv_getaddrinfo(a->cfg.loop, &a->seek.look_up, on_looked_up, host, port,
                                  &hints) == 0;
}

void seek_cancel(struct agent *a)
{
    if (a->seek.stream != NULL) {
        fabric_stream_reset(a->seek.stream, -ERR_CANCELED);
        a->seek.stream = NULL;
        a->seek.busy = false;
    } else if (a->seek.busy) {
        (void)uv_cancel((uv_req_t *)&a->seek.look_up);
    }
}
