/* What this node opens for others: the API, the page for browsers, and metrics. A node decides the same with its
 * doors closed. Each closed door is reported here with the reason, and the part that owns it tries to open it again. */
#include "node/api.h"

#include "base/clock.h"
#include "base/text.h"
#include "node/front/front.h"
#include "node/health/check_listener.h"

struct door {
    const char *name, *at, *why; /* why NULL: it is open */
};

/* Calls cb for each door that the options ask for. The page has an entry of its own beside the API, because its
 * certificate may be missing while the API works. */
static void each_door(struct node *n, void (*cb)(void *data, const struct door *d), void *data)
{
    struct admin_door state[ADMIN_DOORS_COUNT];
    struct https_shown shown;
    const char *at, *why;
    if (node_ingress(n, &at, &why)) {
        cb(data, &(struct door){.name = "web", .at = at, .why = why[0] == '\0' ? NULL : why});
    }
    admin_doors(n->admin, state);
    for (size_t i = 0; i < ADMIN_DOORS_COUNT; i++) {
        if (state[i].at != NULL) {
            cb(data, &(struct door){.name = state[i].name,
                                    .at = state[i].at,
                                    .why = state[i].open ? NULL : state[i].why.text});
        }
    }
    if (n->options->health != NULL) {
        cb(data, &(struct door){
                     .name = "health", .at = n->options->health, .why = check_listener_problem(n)});
    }
    if (n->options->api != NULL) {
        cb(data, &(struct door){.name = "api", .at = n->options->api, .why = front_api_problem(n)});
    } else if (front_problem(n) != NULL) { /* for the connections of a web ingress */
        cb(data, &(struct door){.name = "api", .at = "", .why = front_problem(n)});
    }
    if (node_api_shown(n, &shown)) {
        if (shown.why.text[0] == '\0' && shown.ends_ms <= clock_wall_ms()) {
            char end[CLOCK_TEXT_MAX];
            clock_format(shown.ends_ms, end);
            (void)errmsg_set(&shown.why, 0, "the certificate in %s expired on %s",
                             n->options->api_cert, end);
        }
        cb(data, &(struct door){.name = "page",
                                .at = n->options->api_cert,
                                .why = shown.why.text[0] == '\0' ? NULL : shown.why.text});
    }
}

struct list {
    struct mp_writer *w;
    uint32_t count;
    bool open;
};

static void put_one(void *data, const struct door *d)
{
    struct list *l = data;
    char text[512];
    if ((d->why == NULL) == l->open) {
        (void)snprintf(text, sizeof text, "%s: %s", d->name, l->open ? d->at : d->why);
        mp_put_str(l->w, text);
        l->count++;
    }
}

static void put_list(struct node *n, struct mp_writer *w, struct mp_doc *doc, const char *key,
                     bool open)
{
    struct list l = {.w = w, .open = open};
    mp_doc_key(w, doc, key);
    size_t at = mp_list_begin(w);
    each_door(n, put_one, &l);
    mp_list_end(w, at, l.count);
}

void node_doors_document(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    struct https_shown shown;
    put_list(n, w, doc, "doors_open", true);
    put_list(n, w, doc, "doors_closed", false);
    if (node_api_shown(n, &shown) && shown.ends_ms != 0) {
        mp_doc_time(w, doc, "page_certificate_expires_at", shown.ends_ms);
    }
}

static void note_closed(void *data, const struct door *d)
{
    struct node *n = data;
    char text[512];
    if (d->why != NULL && n->door_closed[0] == '\0') {
        (void)snprintf(text, sizeof text, "%s: %s", d->name, d->why);
        size_t len = strnlen(text, sizeof n->door_closed - 1);
        while (!text_is_clean(text, len)) { /* cut within a character, or with an odd file name */
            len--;
        }
        text_copy(n->door_closed, sizeof n->door_closed, blob_of(text, len));
    }
}

void node_add_fact(struct node *n, struct heartbeat *hb, const char *key, const char *fmt, ...)
{
    char value[FACTS_MAX_BYTES];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(value, sizeof value, fmt, ap);
    va_end(ap);
    AUTO_BUF(facts, sizeof n->heartbeat_facts - 1);
    buf_add(&facts, hb->facts.data, hb->facts.len > 0 ? hb->facts.len - strlen("}") : 0);
    buf_addf(&facts, ",\"%s\":\"%s\"}", key, value);
    if (hb->facts.len > 0 && facts.err == 0) {
        text_copy(n->heartbeat_facts, sizeof n->heartbeat_facts, buf_blob(&facts));
        hb->facts = blob_str(n->heartbeat_facts);
    }
}

/* The address that the API listens on. For a wildcard, the host is the one that other nodes dial. */
static void put_direct_address(struct node *n, struct heartbeat *hb)
{
    char listen[HOSTPORT_MAX + 1], advertise[HOSTPORT_MAX + 1];
    char *host = NULL, *port = NULL, *other_port = NULL;
    text_copy(listen, sizeof listen, blob_str(n->options->api));
    text_copy(advertise, sizeof advertise, blob_str(n->member->address));
    if (!addr_split(listen, &host, &port) ||
        ((strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0) &&
         !addr_split(advertise, &host, &other_port))) {
        return;
    }
    node_add_fact(n, hb, "api_address", strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host,
                  port);
}

/* Facts are replicated, so every authority can give clients the addresses of the others. */
static void add_api_facts(struct node *n, struct heartbeat *hb)
{
    if (n->options->api == NULL) {
        return;
    }
    put_direct_address(n, hb);
    if (n->options->api_url != NULL) {
        const char *host = n->options->api_url + strlen("https://");
        const size_t len = strcspn(host, "/");
        node_add_fact(n, hb, "api_url_address", "%.*s%s", (int)len, host,
                      memchr(host, ':', len) == NULL ? ":443" : "");
    }
}

void node_doors_report(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes)
{
    struct https_shown shown;
    (void)links;
    (void)routes;
    add_api_facts(n, hb);
    if (n->admin == NULL) {
        return;
    }
    n->door_closed[0] = '\0';
    each_door(n, note_closed, n);
    hb->door = blob_str(n->door_closed);
    hb->page_ends_ms = node_api_shown(n, &shown) ? shown.ends_ms : 0;
}

static void put_metric(void *data, const struct door *d)
{
    prom_labelled(data, "door", d->name, d->why == NULL);
}

void node_doors_metrics(struct node *n, struct prom *p)
{
    prom_family(p, PROM_GAUGE, "rap_door_open", "1 while the configured listener is up.");
    each_door(n, put_metric, p);
}
