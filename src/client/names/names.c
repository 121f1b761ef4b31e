#include "client/names/names.h"

#include "client/daemon/network_namespace.h"
#include "client/login/computer.h"
#include "client/login/login_state.h"
#include "client/names/cache.h"
#include "client/names/clusters.h"
#include "client/names/questions.h"
#include "client/names/service_table.h"
#include "client/tunnel/client_stream.h"
#include "client/tunnel/refusal.h"
#include "client/tunnel/tunnel.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"

#include <arpa/inet.h>
#include <unistd.h>

#define FRESH_MS 1000      /* what was asked so shortly before is as good as new */
#define OLD_MS 5000        /* is asked for again, while the old answer is given */
#define PATIENCE_MS 9000   /* of who asks; the C library waits a little longer */
#define DNS_PATIENCE_MS 4000 /* resolvers repeat a query after 5 s */
#define OFFLINE_MS 3000    /* after this long without an authority, the saved list is used for unknown names too */
#define LOGIN_RETRY_MS 1000
#define RULES_RETRY_MS 5000
#define LIST_MAX (64u << 20)
#define EAGER_ADDRESSES (NAMES_SERVICES_MAX * 3 / 4) /* further services get theirs at the first lookup */
#define SERVICES_PER_INTERVAL 1024 /* a longer list is refreshed less often */
#define SESSION_IDLE_MS 30000
#define AGAIN_MS 100
#define NAME_TEXT_MAX 320
#define SUFFIX "." NAMES_DOMAIN

struct names {
    struct names_config cfg;
    struct questions questions;
    struct redirect *redirect; /* NULL: the listeners mode, or this process has given up */
    uv_timer_t look, again;
    struct name_cluster *clusters;
    bool listens, closing, isolated, needs_rules;
    uint32_t probe_address;
    uint64_t opened_ms, used_ms;
    unsigned streams;
    struct service_table services;
};

/* --- connections --- */

static void look_again(struct name_cluster *cluster);
static void on_again(uv_timer_t *t);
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
    if (refusal_is_unconfirmed(detail)) {
        (void)snprintf(s->failure, sizeof s->failure, "the last connection failed: %s", detail);
    }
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
    (void)lease_id;
    if (rc == -ERR_UNREACHABLE) {
        (void)snprintf(s->failure, sizeof s->failure, "the last connection failed: %.*s",
                       (int)strcspn(detail, ":\n"), detail);
    }
    on_quiet(&s->quiet);
    look_again(s->cluster);
}

/* `rap connect NAME` finds an offline lease only if that lease was requested by the bare name. */
static const char *resource_of(const struct service *s)
{
    const struct service *other;
    LIST_FOREACH(other, &s->n->services.all, link)
    {
        if (other != s && other->cluster == s->cluster && other->granted &&
            strcmp(other->name, s->name) == 0) {
            return s->id;
        }
    }
    return s->name;
}

static bool describe_expiry(const struct name_cluster *cluster, char out[LOGIN_TEXT_MAX])
{
    const struct whoami *who = cluster->who;
    return who->device != NULL &&
           login_describe_if_expired(who->data_dir, who->device, out, LOGIN_TEXT_MAX);
}

static void on_client(void *data, uv_stream_t *client)
{
    struct service *s = data;
    const struct whoami *who = s->cluster->who;
    char expiry[LOGIN_TEXT_MAX];
    if (describe_expiry(s->cluster, expiry)) {
        computer_renew(who->data_dir);
        refusal_send(client, s->protocol, -ERR_NOT_LOGGED_IN, expiry);
        return;
    }
    s->failure[0] = '\0';
    if (s->tunnel == NULL) {
        (void)name_cluster_prepare(s->cluster); /* without a node, the tunnel fails */
        s->tunnel = tunnel_open(&(struct tunnel_config){.loop = s->n->cfg.loop,
                                                        .data_dir = who->data_dir,
                                                        .device = who->device,
                                                        .node_id = who->node_id,
                                                        .resource = resource_of(s),
                                                        .many = true,
                                                        .offers_tls = true,
                                                        .context = s->cluster->context,
                                                        .data = s,
                                                        .ended = on_session_ended});
    }
    (void)uv_timer_stop(&s->quiet);
    s->streams++;
    s->n->streams++;
    client_stream_add(s->tunnel, client, s->protocol, on_stream_ended, s);
}

/* --- what there is --- */

/* A service that is no longer granted keeps its address, so that a program that remembers the address cannot reach
 * this host. */
static bool update_rules(struct names *n)
{
    struct service *s;
    struct buf list;
    buf_init(&list, NAMES_REQUEST_MAX);
    if (n->probe_address != 0) {
        redirect_add_service(&list, n->probe_address, 0);
    }
    LIST_FOREACH(s, &n->services.all, link)
    {
        if (s->address == 0 &&
            (s->looked_up || service_table_address_count(&n->services) < EAGER_ADDRESSES)) {
            service_table_assign_address(&n->services, s);
        }
        if (s->address != 0) {
            redirect_add_service(&list, s->address, s->granted ? s->port : 0);
        }
    }
    const bool applied = redirect_set(n->redirect, buf_blob(&list));
    buf_fini(&list);
    return applied;
}

static void take(struct name_cluster *cluster, const struct service *now)
{
    struct names *n = cluster->names;
    struct service *s = service_table_get(&n->services, cluster, now->id);
    if (s->n == NULL) {
        s->n = n;
        CHECK(uv_timer_init(n->cfg.loop, &s->quiet) == 0);
        s->quiet.data = s;
    }
    if (s->port != now->port) {
        door_close(&s->door);
    }
    memcpy(s->id, now->id, sizeof s->id);
    memcpy(s->name, now->name, sizeof s->name);
    memcpy(s->organization, now->organization, sizeof s->organization);
    memcpy(s->protocol, now->protocol, sizeof s->protocol);
    s->port = now->port;
    s->self_service = now->self_service;
    s->granted = true;
}

/* `resources` is the array of the whoami document. */
static void take_all(struct name_cluster *cluster, struct blob resources)
{
    struct names *n = cluster->names;
    struct service *s;
    struct mp_reader r;
    cluster->known = true;
    LIST_FOREACH(s, &n->services.all, link)
    {
        s->granted = s->granted && s->cluster != cluster;
    }
    mp_reader_init(&r, resources);
    for (uint32_t left = mp_get_array(&r, UINT32_MAX); left > 0 && r.err == 0; left--) {
        struct service now = {.n = n};
        service_read(mp_skip(&r), &now);
        if (strcmp(now.protocol, "network") != 0) {
            take(cluster, &now);
        }
    }
    LIST_FOREACH(s, &n->services.all, link)
    {
        if (!s->granted) {
            door_close(&s->door);
        }
    }
}

static void apply_rules(struct names *n)
{
    if (n->redirect != NULL && !update_rules(n)) {
        names_give_up(n); /* an address without its rules would reach this host */
    }
}

/* Returns 0 if a connection to the service's address would not reach the service. */
static uint32_t usable_address(const struct service *s)
{
    return door_is_open(&s->door) ? s->door.address : s->address;
}

static void open_listener(struct service *s)
{
    struct errmsg em = ERRMSG_INIT;
    const struct door_wish wish = service_wish(s);
    if (s->n->cfg.sockets == NULL && !door_is_open(&s->door)) {
        const int rc = door_open(&s->door, s->n->cfg.loop, &wish, on_client, s, &em);
        text_copy(s->why, sizeof s->why, blob_str(rc == 0 ? "" : em.text));
    }
}

/* --- questions --- */

static void put_address(struct buf *out, uint32_t address)
{
    char text[INET_ADDRSTRLEN] = "-";
    if (address != 0) {
        CHECK(inet_ntop(AF_INET, &(struct in_addr){htonl(address)}, text, sizeof text) != NULL);
    }
    buf_add_str(out, text);
}

static void put_all(const struct name_cluster *cluster, bool qualified, struct buf *out)
{
    const struct names *n = cluster->names;
    const struct service *s;
    buf_add_str(out, n->cfg.sockets != NULL ? NAMES_MODE_NFTABLES " " : NAMES_MODE_LISTENERS " ");
    put_address(out, n->probe_address);
    buf_addf(out, " %d\n", -cluster->list_rc);
    LIST_FOREACH(s, &n->services.all, link)
    {
        if (s->cluster == cluster && s->granted) {
            const bool unused = usable_address(s) == 0 && s->why[0] == '\0';
            buf_addf(out, "%s%s%s" SUFFIX " ", s->name, qualified ? "." : "",
                     qualified ? cluster->context : "");
            put_address(out, usable_address(s));
            buf_addf(out, " %u %s %s\n", s->port, s->protocol,
                     unused              ? NAMES_NOT_LOOKED_UP
                     : s->why[0] != '\0' ? s->why
                                         : s->failure);
        }
    }
}

static uint64_t refresh_factor(const struct names *n)
{
    return 1 + n->services.count / (SERVICES_PER_INTERVAL + 1);
}

/* Whether a question that the present list does not answer should wait for a newer list. If so, requests that list. */
static bool waits_for_list(struct name_cluster *cluster, uint64_t came_ms, uint64_t patience_ms)
{
    const uint64_t waited_ms = clock_mono_ms() - came_ms;
    const bool fresh = cluster->looked_ms != 0 &&
                       cluster->looked_ms + FRESH_MS * refresh_factor(cluster->names) >= came_ms;
    const bool offline = cluster->known && cluster->failed_ms >= came_ms && waited_ms >= OFFLINE_MS;
    if (cluster->who->device == NULL || fresh || offline || waited_ms >= patience_ms) {
        return false;
    }
    if (!cluster->lookups_wait) {
        cluster->lookups_wait = true;
        CHECK(uv_timer_start(&cluster->names->again, on_again, AGAIN_MS, AGAIN_MS) == 0);
        look_again(cluster);
    }
    return true;
}

/* The rules are applied on a later turn, because a failure closes the sockets of the question that is being answered. */
static enum lookup_result defer_until_rules_exist(struct names *n)
{
    n->needs_rules = true;
    CHECK(uv_timer_start(&n->again, on_again, 0, AGAIN_MS) == 0);
    return LOOKUP_PENDING;
}

static enum lookup_result look_up(struct names *n, const char *name, uint64_t came_ms,
                                  uint64_t patience_ms, uint32_t *ret)
{
    char resource[NAME_TEXT_MAX];
    if (n->probe_address != 0 && strcmp(name, NAMES_PROBE) == 0) {
        *ret = n->probe_address;
        return LOOKUP_FOUND;
    }
    text_copy(resource, sizeof resource, blob_str(name));
    struct name_cluster *cluster = name_cluster_of_name(n->clusters, resource);
    if (cluster == NULL) {
        return LOOKUP_NOT_FOUND;
    }
    struct service *s = service_table_find(&n->services, cluster, resource);
    if (s == NULL) {
        return waits_for_list(cluster, came_ms, patience_ms) ? LOOKUP_PENDING
               : cluster->known                              ? LOOKUP_NOT_FOUND
                                                             : LOOKUP_FAILED;
    }
    if (clock_mono_ms() - cluster->looked_ms > OLD_MS * refresh_factor(n)) {
        look_again(cluster);
    }
    if (s->address == 0 && (!s->looked_up || n->needs_rules) && n->redirect != NULL) {
        s->looked_up = true;
        return defer_until_rules_exist(n);
    }
    open_listener(s);
    *ret = usable_address(s);
    return *ret != 0 ? LOOKUP_FOUND : LOOKUP_NOT_FOUND;
}

static void list_names(struct names *n, const char *context, uint64_t came_ms, struct buf *out)
{
    const bool qualified = context[0] != '\0';
    struct name_cluster *cluster = qualified ? name_cluster_of_context(n->clusters, context)
                                             : n->clusters;
    if (cluster == NULL) {
        buf_addf(out, NAMES_MODE_LISTENERS " - %d\n", ERR_NOT_LOGGED_IN);
    } else if (!waits_for_list(cluster, came_ms, PATIENCE_MS)) {
        put_all(cluster, qualified, out);
    }
}

static void on_question(void *data, const char *line, uint64_t came_ms, struct buf *out)
{
    uint32_t address = 0;
    if (strncmp(line, NAMES_ALL, strlen(NAMES_ALL)) == 0) {
        list_names(data, line + strlen(NAMES_ALL), came_ms, out);
    } else if (look_up(data, line, came_ms, PATIENCE_MS, &address) != LOOKUP_PENDING) {
        put_address(out, address);
        buf_add_str(out, "\n");
    }
}

/* A question that must keep waiting starts the timer again. */
static void answer_all(struct names *n)
{
    for (struct name_cluster *cluster = n->clusters; cluster != NULL; cluster = cluster->next) {
        cluster->lookups_wait = false;
    }
    CHECK(uv_timer_stop(&n->again) == 0);
    questions_answer_pending(&n->questions);
    if (n->redirect != NULL) {
        redirect_answer_pending(n->redirect);
    }
}

static void on_again(uv_timer_t *t)
{
    struct names *n = t->data;
    if (n->needs_rules) {
        n->needs_rules = false;
        apply_rules(n);
    }
    if (n->listens) {
        answer_all(n);
    }
}

static void on_told(void *data, int rc, struct blob doc)
{
    struct name_cluster *cluster = data;
    struct names *n = cluster->names;
    cluster->looking = false;
    if (!n->listens) {
        return;
    }
    cluster->list_rc = rc;
    if (rc != 0 && err_retryable(rc)) {
        cluster->failed_ms = clock_mono_ms();
        return;
    }
    char expiry[LOGIN_TEXT_MAX];
    if (rc != 0 && cluster->known && describe_expiry(cluster, expiry)) {
        cluster->looked_ms = clock_mono_ms(); /* The names stay, so that programs get the cause. */
        answer_all(n);
        return;
    }
    const struct blob resources = mp_find(doc, "resources"); /* empty for a user who is refused */
    cluster->looked_ms = clock_mono_ms();
    names_cache_write(cluster->who, resources);
    take_all(cluster, resources);
    apply_rules(n);
    if (n->listens) {
        answer_all(n);
    }
}

static void look_again(struct name_cluster *cluster)
{
    if (!cluster->looking && cluster->names->listens && name_cluster_prepare(cluster)) {
        cluster->looking = true;
        whoami_ask(cluster->names->cfg.loop, cluster->who, on_told, cluster);
    }
}

/* Called for each question. Returns false after giving up the names. A resident process is replaced after an idle
 * time, because its login may need a renewal or a new node by then. */
static bool keeps_serving(void *data)
{
    struct names *n = data;
    const uint64_t now_ms = clock_mono_ms();
    const bool stale = n->cfg.retries_login ? now_ms - n->opened_ms >= LOGIN_RETRY_MS
                                            : n->cfg.may_end == NULL && n->streams == 0 &&
                                                  now_ms - n->used_ms >= n->cfg.idle_ms;
    n->used_ms = now_ms;
    if (stale || !n->cfg.is_current(n->cfg.data)) {
        names_give_up(n);
    }
    return n->listens;
}

/* A process that a sandboxed program started must not answer programs outside the sandbox. */
static bool may_answer(void *data, int client)
{
    struct names *n = data;
    if (n->isolated && network_namespace_differs(client)) {
        names_give_up(n);
    }
    return keeps_serving(n);
}

static const struct question_callbacks question_callbacks = {may_answer, on_question};

/* --- the nftables mode --- */

static enum lookup_result on_dns_query(void *data, const char *name, uint64_t came_ms,
                                       uint32_t *ret)
{
    return look_up(data, name, came_ms, DNS_PATIENCE_MS, ret);
}

static bool on_redirected(void *data, uint32_t address, uint16_t port, uv_stream_t *client)
{
    const struct names *n = data;
    struct service *s = service_table_at(&n->services, address);
    if (s == NULL || !s->granted || s->port != port) {
        return false;
    }
    on_client(s, client);
    return true;
}

static void on_rules_lost(void *data)
{
    names_give_up(data);
}

static const struct redirect_callbacks redirect_callbacks = {.may_read = keeps_serving,
                                                             .lookup = on_dns_query,
                                                             .connection = on_redirected,
                                                             .lost = on_rules_lost};

/* --- begin and end --- */

static void close_listeners(struct names *n)
{
    struct service *s;
    LIST_FOREACH(s, &n->services.all, link)
    {
        door_close(&s->door);
    }
}

static void stop_listening(struct names *n)
{
    if (!n->listens) {
        return;
    }
    n->listens = false;
    questions_close(&n->questions);
    CHECK(uv_timer_stop(&n->again) == 0);
    close_listeners(n);
    if (n->redirect != NULL) {
        redirect_close(n->redirect, !n->closing);
        n->redirect = NULL;
    }
    if (n->cfg.stopped != NULL) {
        n->cfg.stopped(n->cfg.data);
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
    const bool idle = n->streams == 0 && LIST_EMPTY(&n->questions.askers) &&
                      clock_mono_ms() - n->used_ms >= n->cfg.idle_ms;
    if (n->cfg.may_end != NULL) {
        if (idle && n->cfg.may_end(n->cfg.data)) {
            names_close(n);
        }
    } else if (file_exists(NAMES_RULES_SOCKET)) {
        names_give_up(n); /* the successor uses the nftables mode */
    } else if (idle) {
        close_listeners(n);
    }
}

/* Starts with the saved lists. Their rules replace those of the previous process, which may have served other logins.
 * Another context's node starts only when one of its names is used. */
static void load_lists(struct names *n)
{
    struct buf saved;
    buf_init(&saved, LIST_MAX);
    for (struct name_cluster *cluster = n->clusters; cluster != NULL; cluster = cluster->next) {
        const struct device *device = cluster->who->device;
        buf_clear(&saved);
        if (device == NULL || names_cache_read(cluster->who, &saved)) {
            take_all(cluster, buf_blob(&saved));
        }
        if (device != NULL && n->probe_address == 0) {
            n->probe_address = door_address(
                &(struct door_wish){.person = device->public_key, .service = NAMES_PROBE}, 0);
        }
    }
    buf_fini(&saved);
    apply_rules(n);
    look_again(n->clusters);
}

struct names *names_open(const struct names_config *cfg)
{
    struct names *n = xcalloc(1, sizeof *n);
    const bool resident = cfg->may_end == NULL;
    *n = (struct names){.cfg = *cfg,
                        .listens = true,
                        .isolated = !resident &&
                                    network_namespace_connectivity() != CONNECTIVITY_NETWORK,
                        .opened_ms = clock_mono_ms(),
                        .used_ms = clock_mono_ms()};
    n->clusters = name_clusters_new(n, &n->cfg.who, cfg->context);
    CHECK(uv_timer_init(cfg->loop, &n->look) == 0 && uv_timer_init(cfg->loop, &n->again) == 0);
    n->look.data = n->again.data = n;
    questions_open(&n->questions, cfg->loop, cfg->listener, &question_callbacks, n);
    if (cfg->sockets != NULL) {
        n->redirect = redirect_open(cfg->loop, cfg->sockets, &redirect_callbacks, n);
    } else {
        const uint64_t every_ms = resident ? RULES_RETRY_MS : cfg->idle_ms / 4 + 1;
        CHECK(uv_timer_start(&n->look, on_look, every_ms, every_ms) == 0);
    }
    load_lists(n);
    return n;
}

void names_close(struct names *n)
{
    struct service *s;
    if (n->closing) {
        return;
    }
    n->closing = true;
    stop_listening(n);
    uv_close((uv_handle_t *)&n->look, NULL);
    uv_close((uv_handle_t *)&n->again, NULL);
    LIST_FOREACH(s, &n->services.all, link)
    {
        on_quiet(&s->quiet);
        uv_close((uv_handle_t *)&s->quiet, NULL);
    }
}

void names_free(struct names *n)
{
    service_table_fini(&n->services);
    name_clusters_free(n->clusters);
    free(n);
}
