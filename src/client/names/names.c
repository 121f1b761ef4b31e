#include "client/names/names.h"

#include "client/names/door.h"
#include "client/tunnel/tunnel.h"

#include "base/clock.h"
#include "base/text.h"
#include "wire/protocol.h"

#include <arpa/inet.h>
#include <sys/queue.h>

#define LINE_MAX_BYTES 320
#define FRESH_MS 1000      /* what was asked so shortly before is as good as new */
#define OLD_MS 5000        /* is asked for again, while the old answer is given */
#define PATIENCE_MS 9000   /* of who asks; the C library waits a little longer */
#define SESSION_IDLE_MS 30000
#define AGAIN_MS 100
#define SUFFIX ".rap"

struct service {
    struct names *n;
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char protocol[PROTOCOL_MAX_BYTES + 1];
    uint16_t port;
    bool granted; /* by the last answer */
    struct door door;
    char why[128]; /* there is no port; "" */
    struct tunnel *tunnel;
    unsigned streams;
    uv_timer_t quiet; /* runs while the session has no stream */
    LIST_ENTRY(service) link;
};
LIST_HEAD(service_list, service);

struct asker {
    struct names *n;
    uv_pipe_t pipe;
    uv_write_t write;
    char line[LINE_MAX_BYTES];
    size_t len;
    bool asked, closing;
    uint64_t came_ms;
    struct buf answer;
    LIST_ENTRY(asker) link;
};
LIST_HEAD(asker_list, asker);

struct names {
    struct names_config cfg;
    uv_pipe_t listener;
    uv_timer_t look, again;
    bool listens, closing, looking, known;
    uint64_t looked_ms, used_ms;
    unsigned streams;
    struct service_list services;
    struct asker_list askers;
};

/* --- connections --- */

static void look_again(struct names *n);
static void stop_listening(struct names *n);
static void end_if_done(struct names *n);

static void on_quiet(uv_timer_t *t)
{
    struct service *s = t->data;
    struct tunnel *tunnel = s->tunnel;
    s->tunnel = NULL;
    if (tunnel != NULL) {
        tunnel_close(tunnel);
    }
}

static void on_stream_ended(void *data, int rc, const char *detail)
{
    struct service *s = data;
    (void)rc;
    (void)detail;
    s->n->streams--;
    s->n->used_ms = clock_mono_ms();
    if (--s->streams == 0 && !s->n->closing) {
        (void)uv_timer_start(&s->quiet, on_quiet, SESSION_IDLE_MS, 0);
    }
    end_if_done(s->n);
}

/* Refused, or ended by somebody: the grant may be gone. */
static void on_session_ended(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct service *s = data;
    (void)rc;
    (void)detail;
    (void)lease_id;
    on_quiet(&s->quiet);
    look_again(s->n);
}

static void on_client(void *data, uv_stream_t *client)
{
    struct service *s = data;
    const struct names_config *cfg = &s->n->cfg;
    if (s->tunnel == NULL) {
        s->tunnel = tunnel_open(&(struct tunnel_config){.loop = cfg->loop,
                                                        .data_dir = cfg->who.data_dir,
                                                        .device = cfg->who.device,
                                                        .node_id = cfg->who.node_id,
                                                        .resource = s->id,
                                                        .many = true,
                                                        .data = s,
                                                        .ended = on_session_ended});
    }
    (void)uv_timer_stop(&s->quiet);
    s->streams++;
    s->n->streams++;
    tunnel_add(s->tunnel, &(struct tunnel_stream){.in = client,
                                                  .out = client,
                                                  .handles = client,
                                                  .free_handles = free,
                                                  .data = s,
                                                  .ended = on_stream_ended});
}

/* --- what there is --- */

static void read_service(struct blob item, struct service *ret)
{
    mp_find_str(item, "id", ret->id, sizeof ret->id);
    mp_find_str(item, "name", ret->name, sizeof ret->name);
    mp_find_str(item, "organization_id", ret->organization, sizeof ret->organization);
    mp_find_str(item, "protocol", ret->protocol, sizeof ret->protocol);
    int64_t port = mp_find_int(item, "port"); /* authorities of before say nothing of it */
    ret->port = port > 0 && port <= UINT16_MAX ? (uint16_t)port
                                               : protocol_port(blob_str(ret->protocol));
    ret->port = ret->port != 0 ? ret->port : port_of_resource(ret->name);
}

/* What was there once stays in the list: it may come back, and something may be open through it. */
static struct service *service_of(struct names *n, const char *id)
{
    struct service *s, *last = NULL;
    LIST_FOREACH(s, &n->services, link)
    {
        if (strcmp(s->id, id) == 0) {
            return s;
        }
        last = s;
    }
    s = xcalloc(1, sizeof *s);
    s->n = n;
    CHECK(uv_timer_init(n->cfg.loop, &s->quiet) == 0);
    s->quiet.data = s;
    if (last == NULL) {
        LIST_INSERT_HEAD(&n->services, s, link);
    } else {
        LIST_INSERT_AFTER(last, s, link);
    }
    return s;
}

static void take(struct names *n, const struct service *now)
{
    struct service *s = service_of(n, now->id);
    struct errmsg em = ERRMSG_INIT;
    bool moved = s->port != now->port;
    memcpy(s->id, now->id, sizeof s->id);
    memcpy(s->name, now->name, sizeof s->name);
    memcpy(s->organization, now->organization, sizeof s->organization);
    memcpy(s->protocol, now->protocol, sizeof s->protocol);
    s->port = now->port;
    s->granted = true;
    if (moved) {
        door_close(&s->door);
    }
    if (!door_is_open(&s->door)) {
        const struct door_wish wish = {
            .person = n->cfg.who.device->public_key, .service = s->id, .port = s->port};
        s->why[0] = '\0';
        if (door_open(&s->door, n->cfg.loop, &wish, on_client, s, &em) != 0) {
            text_copy(s->why, sizeof s->why, blob_str(em.text));
        }
    }
}

static void take_all(struct names *n, struct blob doc)
{
    struct service *s;
    struct mp_reader r;
    LIST_FOREACH(s, &n->services, link)
    {
        s->granted = false;
    }
    mp_reader_init(&r, mp_find(doc, "resources"));
    for (uint32_t left = mp_get_array(&r, UINT32_MAX); left > 0 && r.err == 0; left--) {
        struct service now = {.n = n};
        read_service(mp_skip(&r), &now);
        take(n, &now);
    }
    LIST_FOREACH(s, &n->services, link)
    {
        if (!s->granted) {
            door_close(&s->door);
        }
    }
}

/* --- questions --- */

static void on_asker_closed(uv_handle_t *h)
{
    struct asker *q = h->data;
    LIST_REMOVE(q, link);
    buf_fini(&q->answer);
    free(q);
}

static void asker_close(struct asker *q)
{
    if (!q->closing) {
        q->closing = true;
        uv_close((uv_handle_t *)&q->pipe, on_asker_closed);
    }
}

static void on_written(uv_write_t *w, int status)
{
    (void)status;
    asker_close(w->data);
}

static void reply(struct asker *q)
{
    uv_buf_t b = uv_buf_init((char *)q->answer.data, (unsigned)q->answer.len);
    q->write.data = q;
    if (b.len == 0 || uv_write(&q->write, (uv_stream_t *)&q->pipe, &b, 1, on_written) != 0) {
        asker_close(q);
    }
}

/* "db1.rap", "db1.ORGANIZATION.rap": without .rap. One of no organization comes first. */
static const struct service *find(const struct names *n, const char *name)
{
    const struct service *s, *found = NULL;
    LIST_FOREACH(s, &n->services, link)
    {
        size_t len = strlen(s->name);
        bool whole = strcmp(s->name, name) == 0;
        bool with = strncmp(s->name, name, len) == 0 && name[len] == '.' &&
                    strcasecmp(name + len + 1, s->organization) == 0;
        if (s->granted && (with || (whole && (found == NULL || s->organization[0] == '\0')))) {
            found = s;
        }
    }
    return found;
}

static void put_all(const struct names *n, struct buf *out)
{
    const struct service *s;
    LIST_FOREACH(s, &n->services, link)
    {
        if (s->granted) {
            buf_addf(out, "%s" SUFFIX " %s %u %s %s\n", s->name,
                     door_is_open(&s->door) ? s->door.address : "-", s->port, s->protocol, s->why);
        }
    }
}

/* False: it depends on what there is now. */
static bool answer(struct asker *q)
{
    struct names *n = q->n;
    const uint64_t now_ms = clock_mono_ms();
    const bool all = strcmp(q->line, NAMES_ALL) == 0;
    const struct service *s = all || !n->known ? NULL : find(n, q->line);
    const bool fresh = n->known && n->looked_ms >= q->came_ms - FRESH_MS;
    if (s == NULL && !fresh && now_ms - q->came_ms < PATIENCE_MS) {
        return false;
    }
    if (all) {
        put_all(n, &q->answer);
    } else {
        buf_addf(&q->answer, "%s\n", s != NULL && door_is_open(&s->door) ? s->door.address : "-");
    }
    reply(q);
    return true;
}

static void on_again(uv_timer_t *t)
{
    look_again(t->data);
}

static void answer_all(struct names *n)
{
    struct asker *q;
    bool waits = false;
    LIST_FOREACH(q, &n->askers, link)
    {
        if (q->asked && !q->closing && q->answer.len == 0) {
            waits = !answer(q) || waits;
        }
    }
    if (waits && !n->closing) {
        (void)uv_timer_start(&n->again, on_again, AGAIN_MS, 0);
    }
}

static void on_told(void *data, int rc, struct blob doc)
{
    struct names *n = data;
    n->looking = false;
    if (n->closing) {
        return;
    }
    if (rc == 0 || !err_retryable(rc)) { /* whoever is logged out may use nothing */
        n->known = true;
        n->looked_ms = clock_mono_ms();
        if (n->listens) {
            take_all(n, doc);
        }
    }
    answer_all(n);
}

static void look_again(struct names *n)
{
    if (!n->looking && !n->closing && n->listens) {
        n->looking = true;
        whoami_ask(n->cfg.loop, &n->cfg.who, on_told, n);
    }
}

/* It was read whole: "db1.rap" becomes db1. */
static void on_question(struct asker *q)
{
    struct names *n = q->n;
    size_t len = strlen(q->line);
    const size_t suffix = sizeof SUFFIX - 1;
    q->asked = true;
    for (char *p = q->line; *p != '\0'; p++) {
        *p = text_lower(*p);
    }
    if (len > suffix && strcmp(q->line + len - suffix, SUFFIX) == 0) {
        q->line[len - suffix] = '\0';
    }
    q->came_ms = n->used_ms = clock_mono_ms();
    if (!n->cfg.is_current(n->cfg.data)) {
        asker_close(q);
        names_give_up(n);
        return;
    }
    if (!answer(q) || clock_mono_ms() - n->looked_ms > OLD_MS) {
        look_again(n);
    }
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    struct asker *q = h->data;
    (void)suggested;
    *buf = uv_buf_init(q->line + q->len, (unsigned)(sizeof q->line - 1 - q->len));
}

static void on_read(uv_stream_t *s, ssize_t got, const uv_buf_t *buf)
{
    struct asker *q = s->data;
    (void)buf;
    if (got < 0) { /* it does not wait any more, or asks too much */
        asker_close(q);
        return;
    }
    q->len += (size_t)got;
    char *end = memchr(q->line, '\n', q->len);
    if (end != NULL && !q->asked) {
        *end = '\0';
        on_question(q);
    }
}

static void on_asker(uv_stream_t *listener, int status)
{
    struct names *n = listener->data;
    struct asker *q = xcalloc(1, sizeof *q);
    q->n = n;
    buf_init(&q->answer, 1u << 20);
    LIST_INSERT_HEAD(&n->askers, q, link);
    CHECK(uv_pipe_init(n->cfg.loop, &q->pipe, 0) == 0);
    q->pipe.data = q;
    if (status != 0 || uv_accept(listener, (uv_stream_t *)&q->pipe) != 0 ||
        uv_read_start((uv_stream_t *)&q->pipe, on_alloc, on_read) != 0) {
        asker_close(q);
    }
}

/* --- begin and end --- */

static void stop_listening(struct names *n)
{
    struct service *s;
    if (n->listens) {
        n->listens = false;
        uv_close((uv_handle_t *)&n->listener, NULL);
        LIST_FOREACH(s, &n->services, link)
        {
            door_close(&s->door);
        }
    }
}

/* Another one has the names, and nothing is open through this one any more. */
static void end_if_done(struct names *n)
{
    if (!n->listens && n->streams == 0) {
        names_close(n);
    }
}

void names_give_up(struct names *n)
{
    stop_listening(n);
    end_if_done(n);
}

static void on_look(uv_timer_t *t)
{
    struct names *n = t->data;
    if (n->streams == 0 && LIST_EMPTY(&n->askers) &&
        clock_mono_ms() - n->used_ms >= n->cfg.idle_ms && n->cfg.may_end(n->cfg.data)) {
        names_close(n);
    }
}

struct names *names_open(const struct names_config *cfg)
{
    struct names *n = xcalloc(1, sizeof *n);
    *n = (struct names){.cfg = *cfg, .listens = true, .used_ms = clock_mono_ms()};
    LIST_INIT(&n->services);
    LIST_INIT(&n->askers);
    CHECK(uv_timer_init(cfg->loop, &n->look) == 0 && uv_timer_init(cfg->loop, &n->again) == 0);
    n->look.data = n->again.data = n;
    uint64_t every_ms = cfg->idle_ms / 4 + 1;
    CHECK(uv_timer_start(&n->look, on_look, every_ms, every_ms) == 0);
    CHECK(uv_pipe_init(cfg->loop, &n->listener, 0) == 0);
    n->listener.data = n;
    CHECK(uv_pipe_open(&n->listener, cfg->listener) == 0 &&
          uv_listen((uv_stream_t *)&n->listener, SOMAXCONN, on_asker) == 0);
    look_again(n);
    return n;
}

void names_close(struct names *n)
{
    struct service *s;
    struct asker *q;
    if (n->closing) {
        return;
    }
    n->closing = true;
    stop_listening(n);
    uv_close((uv_handle_t *)&n->look, NULL);
    uv_close((uv_handle_t *)&n->again, NULL);
    LIST_FOREACH(q, &n->askers, link)
    {
        asker_close(q);
    }
    LIST_FOREACH(s, &n->services, link)
    {
        on_quiet(&s->quiet);
        uv_close((uv_handle_t *)&s->quiet, NULL);
    }
}

void names_free(struct names *n)
{
    struct service *s;
    while ((s = LIST_FIRST(&n->services)) != NULL) {
        LIST_REMOVE(s, link);
        free(s);
    }
    free(n);
}
