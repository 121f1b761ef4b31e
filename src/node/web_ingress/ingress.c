#include "node/web_ingress/ingress.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "fabric/https/https.h"
#include "node/acme/certificates.h"
#include "node/web_ingress/authority_probes.h"

#include <strings.h>

#define LOOK_MS 1000
#define WAIT_LOOKS 15 /* an authority that is changed for another closes no door, nor ends what people do */
#define PORT 443
#define PLAIN_PORT 80

struct ingress {
    struct node *n;
    uv_timer_t timer;
    bool has_role, plain_told;
    /* ACME has no valid certificate for the console yet. The listener stays open for challenges. */
    bool awaits_certificate;
    unsigned failed_checks; /* consecutive health checks that have failed */
    bool listens[FRONT_LISTENERS];
    char why[INGRESS_MAX_BYTES + 1]; /* it is closed; "": open */
    struct front_ingress state, sent;
    char logged_applications[256];
    struct authority_probes probes;
    struct ingress_ways ways;     /* to authorities */
    struct ingress_guests guests; /* of others */
};

/* --- authorities --- */

/* Returns how many of them are connected. */
static unsigned list_authorities(struct ingress *in)
{
    const struct node *n = in->n;
    const struct config *cfg = agent_in_force(n->agent);
    struct front_ingress *s = &in->state;
    struct config_iter it;
    struct config_authority a;
    unsigned connected = 0;
    s->authorities_count = 0;
    if (cfg == NULL) {
        return 0;
    }
    config_iter_init(&it, cfg->body.authorities);
    while (s->authorities_count < AUTHORITIES_MAX &&
           config_next(&it, &config_authority_desc, &a) == 1) {
        s->authorities[s->authorities_count].id = a.node_id;
        s->authorities[s->authorities_count++].standing = authority_probes_standing(&in->probes,
                                                                                    &a.node_id);
        connected += authority_probes_connected(&in->probes, &a.node_id);
    }
    return connected;
}

/* So that another one is at hand at once. */
static void keep_authorities(const struct node *n, bool keep)
{
    const struct config *cfg = agent_in_force(n->agent);
    struct config_iter it;
    struct config_authority a;
    if (cfg != NULL && n->authority == NULL) { /* which keeps them itself, for the log */
        config_iter_init(&it, cfg->body.authorities);
        while (config_next(&it, &config_authority_desc, &a) == 1) {
            fabric_peer_keep(n->fabric, &a.node_id, keep);
        }
    }
}

/* --- the HTTPS process --- */

static const char *not_ready(const struct node *n)
{
    const struct ingress *in = n->ingress;
    if (in == NULL) {
        return "the node is stopping";
    }
    if (!in->listens[FRONT_WEB] || in->awaits_certificate) {
        return in->why[0] != '\0' ? in->why : "starting";
    }
    if (!front_is_responsive(n)) {
        return "the HTTPS process does not respond";
    }
    return authority_probes_have_quorum(&in->probes) ? NULL
                                                     : "no authority with a quorum is reachable";
}

void ingress_describe(struct node *n)
{
    struct ingress *in = n->ingress;
    if (in == NULL || !in->has_role) {
        return;
    }
    (void)list_authorities(in);
    in->state.ready = not_ready(n) == NULL;
    if (memcmp(&in->state, &in->sent, sizeof in->state) != 0) {
        memcpy(&in->sent, &in->state, sizeof in->state);
        front_send(
            n,
            (struct front_msg){.verb = FRONT_INGRESS, .body = blob_of(&in->sent, sizeof in->sent)},
            -1);
    }
}

static void on_process_started(struct node *n)
{
    if (n->ingress != NULL) {
        memset(&n->ingress->sent, 0, sizeof n->ingress->sent);
        ingress_describe(n);
        acme_resend(n);
    }
}

static void on_process_gone(struct node *n)
{
    if (n->ingress != NULL) {
        ingress_ways_close(&n->ingress->ways);
    }
}

static void on_way_request(struct node *n, const struct front_msg *request)
{
    struct ingress *in = n->ingress;
    const struct config *cfg = agent_in_force(n->agent);
    int rc = -ERR_DENIED;
    if (in != NULL && in->has_role && cfg != NULL &&
        config_lists_authority(cfg, &request->node_id)) {
        rc = ingress_way_open(&in->ways, request, in->state.console);
    }
    if (rc != 0) {
        ingress_way_report_end(n, request->id, rc);
    }
}

/* --- the door --- */

/* How people find it: as api-url says, or by the certificate, which may be another one since. Without a console nobody could sign in at
 * a page. Returns whether a domain for web applications is known. */
static bool name_it(struct ingress *in)
{
    const struct cli_run *o = in->n->options;
    struct https_identity *shown = in->n->api_identity; /* NULL: rap.yaml names no certificate */
    const char *acme = acme_console_name(in->n);
    const char *apps = o->apps_domain != NULL ? o->apps_domain : acme;
    char name[256];
    struct addr at;
    in->state.port[0] = '\0';
    if (o->web != NULL && addr_parse(o->web, &at, NULL) == 0 && addr_port(&at) != PORT) {
        (void)snprintf(in->state.port, sizeof in->state.port, ":%u", addr_port(&at));
    }
    in->state.console[0] = in->state.pages[0] = '\0';
    if (o->api_url != NULL) {
        const char *host = o->api_url + strlen("https://");
        size_t len = strcspn(host, ":/");
        (void)snprintf(in->state.port, sizeof in->state.port, "%.*s", (int)strcspn(host + len, "/"),
                       host + len);
        (void)snprintf(in->state.console, sizeof in->state.console, "%s%s", o->api_url,
                       o->api_url[strlen(o->api_url) - 1] == '/' ? "" : "/");
    } else if (acme != NULL || (shown != NULL && https_identity_name(shown, name, sizeof name))) {
        (void)snprintf(in->state.console, sizeof in->state.console, "https://%s%s/",
                       acme != NULL ? acme : name, in->state.port);
    }
    const bool has_domain = apps != NULL ||
                            (shown != NULL && https_identity_wildcard(shown, name, sizeof name));
    if (has_domain && in->state.console[0] != '\0') {
        text_lower_copy(in->state.pages, blob_str(apps != NULL ? apps : name));
    }
    return has_domain;
}

/* Logs where web applications are served, or why they are not, whenever that changes. */
static void log_applications(struct ingress *in, bool has_domain)
{
    const char *state = in->state.pages[0] != '\0' ? in->state.pages
                        : has_domain
                            ? "the certificate has only wildcard names, so the address of the "
                              "console is unknown: set api-url"
                            : "the certificate has no wildcard name: add one, or set apps-domain";
    if (strcmp(state, in->logged_applications) == 0) {
        return;
    }
    text_copy(in->logged_applications, sizeof in->logged_applications, blob_str(state));
    if (in->state.pages[0] != '\0') {
        log_info(LOG_ADMIN, "the web ingress serves web applications", "domain=%s", state);
    } else {
        log_warn(LOG_ADMIN, "the web ingress serves no web applications", "why=\"%s\"", state);
    }
}

static int open_at(struct ingress *in, enum front_listener which, const char *at, struct errmsg *em)
{
    int fd = https_bind(at, em);
    if (fd == -ERR_INVALID && in->n->options->web != NULL) {
        *em = (struct errmsg)ERRMSG_INIT;
        fd = https_bind_floating(at, em);
        if (fd >= 0) {
            log_warn(LOG_ADMIN, "the web ingress listens on an address that this host lacks",
                     "at=%s next=\"unless it is a floating address, correct web in rap.yaml\"", at);
        }
    }
    if (fd < 0) {
        return fd;
    }
    in->listens[which] = true;
    front_listen(in->n, which, fd);
    return 0;
}

static int open_port(struct ingress *in, enum front_listener which, unsigned port,
                     struct errmsg *em)
{
    static const char *const hosts[] = {"[::]",
                                        "0.0.0.0"}; /* the first means both, where it is there */
    int rc = -ERR_IO;
    for (size_t i = 0; i < ARRAY_SIZE(hosts) && rc != 0 && rc != -ERR_BUSY; i++) {
        char at[ADDR_TEXT_MAX];
        (void)snprintf(at, sizeof at, "%s:%u", hosts[i], port);
        rc = open_at(in, which, at, em);
    }
    return rc;
}

static int open_door(struct ingress *in, struct errmsg *em)
{
    const char *web = in->n->options->web;
    const char *api = in->n->options->api;
    const int rc = web != NULL ? open_at(in, FRONT_WEB, web, em)
                               : open_port(in, FRONT_WEB, PORT, em);
    if (rc == -ERR_BUSY && web == NULL && api != NULL && strcmp(strrchr(api, ':'), ":443") == 0) {
        return errmsg_set(em, rc, "the option api uses port 443: move it to 7443 in rap.yaml");
    }
    return rc;
}

static void close_listener(struct ingress *in, enum front_listener which)
{
    if (in->listens[which]) {
        in->listens[which] = false;
        front_listen(in->n, which, -1);
    }
}

/* Opens port 80, which redirects to HTTPS and answers ACME challenges. It opens before the node has a certificate. If the option `web` is
 * set, it opens only while ACME is on. */
static void open_plain(struct ingress *in)
{
    struct errmsg why = ERRMSG_INIT;
    char at[ADDR_TEXT_MAX + 8] = "";
    const char *web = in->n->options->web;
    if (web != NULL && acme_cluster_name(in->n) == NULL) {
        close_listener(in, FRONT_WEB_PLAIN);
        return;
    }
    if (in->n->api_identity == NULL || in->listens[FRONT_WEB_PLAIN]) {
        return;
    }
    if (web != NULL) {
        (void)snprintf(at, sizeof at, "%.*s:%u", (int)(strrchr(web, ':') - web), web, PLAIN_PORT);
    }
    const int rc = web != NULL ? open_at(in, FRONT_WEB_PLAIN, at, &why)
                               : open_port(in, FRONT_WEB_PLAIN, PLAIN_PORT, &why);
    if (rc != 0 && !in->plain_told) {
        in->plain_told = true;
        log_warn(LOG_ADMIN, "cannot open port 80 for redirects and ACME challenges", "why=\"%s\"",
                 rc == -ERR_BUSY ? "another program uses it" : why.text);
    }
}

/* Browsers would get a warning at the address that api-url sends them to. */
static bool api_url_differs(const struct node *n, const char *name)
{
    const char *host = n->options->api_url != NULL ? n->options->api_url + strlen("https://")
                                                   : name;
    return strcspn(host, ":/") != strlen(name) || strncasecmp(host, name, strlen(name)) != 0;
}

/* The first thing that is missing, with what helps. Returns whether it may pass by itself. */
static bool find_missing(struct ingress *in, struct errmsg *why)
{
    const struct node *n = in->n;
    struct agent_status s;
    struct https_shown shown = {.named = false};
    const char *acme = acme_console_name(n);
    agent_status(n->agent, &s);
    if (n->api_identity != NULL) {
        https_identity_state(n->api_identity, &shown);
    }
    if (list_authorities(in) == 0) {
        (void)errmsg_set(why, 0, "authority: unreachable; run `rap doctor` on that node");
        return true;
    }
    if (s.behind || node_rights(n).disabled || node_rights(n).revoked) {
        (void)errmsg_set(why, 0, "configuration: out of date; run `rap doctor` on that node");
    } else if (front_problem(n) != NULL) {
        (void)errmsg_set(why, 0, "process: %.140s", front_problem(n));
    } else if (acme != NULL && api_url_differs(n, acme)) {
        (void)errmsg_set(why, 0, "certificate: api-url in its rap.yaml must have the name %.100s",
                         acme);
    } else if (acme == NULL && !shown.named) {
        (void)errmsg_set(why, 0,
                         "certificate: none; run `rap cluster update --acme NAME`, or set api-cert "
                         "and api-key in its rap.yaml");
    } else if (acme == NULL && shown.ends_ms == 0) {
        (void)errmsg_set(why, 0, "certificate: %.140s", shown.why.text);
    } else if (acme == NULL && shown.ends_ms <= clock_wall_ms()) {
        (void)errmsg_set(why, 0, "certificate: expired; renew %.100s on that node",
                         n->options->api_cert);
    } else if (s.outdated || node_rights(n).cut_off) {
        /* Unanswered heartbeats alone close nothing, because administrators need the console without a quorum. */
        (void)errmsg_set(why, 0, "health: %s; run `rap doctor` on that node",
                         s.outdated ? s.health : "cut off");
        return true;
    }
    return false;
}

static void look(struct ingress *in)
{
    struct errmsg why = ERRMSG_INIT;
    bool passes = find_missing(in, &why);
    const bool has_domain = name_it(in);
    authority_probes_round(&in->probes, &in->state);
    in->state.round++;
    ingress_describe(in->n);
    open_plain(in);
    if (why.text[0] == '\0') {
        log_applications(in, has_domain);
    }
    in->failed_checks = why.text[0] == '\0' ? 0 : in->failed_checks + 1;
    if (passes && in->listens[FRONT_WEB] && in->failed_checks < WAIT_LOOKS) {
        return;
    }
    if (why.text[0] != '\0') {
        close_listener(in, FRONT_WEB);
    } else if (!in->listens[FRONT_WEB] && open_door(in, &why) != 0) {
        char text[sizeof why.text];
        (void)snprintf(text, sizeof text, "%s", why.text);
        (void)errmsg_set(&why, 0, "port: %.150s", text);
    }
    in->awaits_certificate = why.text[0] == '\0' && acme_console_name(in->n) != NULL &&
                             acme_console_is_missing(in->n, &why);
    if (strncmp(why.text, in->why, sizeof in->why - 1) != 0) {
        (void)snprintf(in->why, sizeof in->why, "%.*s", (int)sizeof in->why - 1, why.text);
        if (why.text[0] == '\0') {
            log_info(LOG_ADMIN, "the web ingress accepts connections", "at=%s", in->state.console);
        } else {
            log_warn(LOG_ADMIN, "the web ingress does not accept connections", "why=\"%s\"",
                     in->why);
        }
        agent_report_soon(in->n->agent);
    }
}

static void on_look(uv_timer_t *t)
{
    struct ingress *in = t->data;
    if (in->has_role) {
        look(in);
    }
    ingress_recheck(&in->guests);
    if (!in->has_role && LIST_EMPTY(&in->guests)) {
        CHECK(uv_timer_stop(t) == 0);
    }
}

void ingress_guest_add(struct ingress *in, struct ingress_guest *g)
{
    g->in = in;
    LIST_INSERT_HEAD(&in->guests, g, link);
    if (!uv_is_active((uv_handle_t *)&in->timer)) {
        CHECK(uv_timer_start(&in->timer, on_look, LOOK_MS, LOOK_MS) == 0);
    }
}

void ingress_guest_gone(struct ingress_guest *g)
{
    if (g->in != NULL) {
        LIST_REMOVE(g, link);
    }
    free(g);
}

/* --- the part --- */

static int part_open(struct node *n, struct errmsg *em)
{
    static const struct front_ingress_hooks hooks = {
        .started = on_process_started, .gone = on_process_gone, .open_way = on_way_request};
    struct ingress *in = xcalloc(1, sizeof *in);
    (void)em;
    *in = (struct ingress){.n = n, .why = "starting", .probes.n = n, .ways.n = n};
    LIST_INIT(&in->guests);
    CHECK(uv_timer_init(&n->loop, &in->timer) == 0);
    in->timer.data = in;
    n->ingress = in;
    front_attach_ingress(n, &hooks);
    ingress_serve(n);
    authority_probes_serve(n);
    return 0;
}

static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    struct ingress *in = n->ingress;
    bool has_role = cfg != NULL && config_has_role(cfg, "web-ingress");
    (void)mesh;
    if (in == NULL || n->stopping || n->agent == NULL) {
        return;
    }
    if (has_role) {
        keep_authorities(n, true);
        ingress_describe(n);
    }
    if (has_role && !in->has_role) {
        CHECK(uv_timer_start(&in->timer, on_look, 0, LOOK_MS) == 0);
    } else if (!has_role && in->has_role) {
        keep_authorities(n, false);
        authority_probes_reset(&in->probes);
        close_listener(in, FRONT_WEB);
        close_listener(in, FRONT_WEB_PLAIN);
    }
    in->has_role = has_role;
}

bool node_ingress(const struct node *n, const char **ret_at, const char **ret_why)
{
    if (n->ingress != NULL && n->ingress->has_role) {
        *ret_at = n->ingress->state.console;
        *ret_why = n->ingress->why;
        return true;
    }
    return false;
}

static void report(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes)
{
    const char *at, *why;
    (void)links, (void)routes;
    if (node_ingress(n, &at, &why)) {
        hb->ingress = blob_str(why[0] == '\0' ? "open" : why);
        hb->ingress_url = blob_str(why[0] == '\0' ? at : "");
    }
}

static void on_closed(uv_handle_t *h)
{
    struct ingress *in = h->data;
    struct node *n = in->n;
    struct ingress_guest *g;
    while ((g = LIST_FIRST(&in->guests)) != NULL) { /* they end with the fabric */
        LIST_REMOVE(g, link);
        g->in = NULL;
    }
    free(in);
    node_let_go(n);
}

static void part_close(struct node *n)
{
    struct ingress *in = n->ingress;
    n->ingress = NULL;
    node_hold(n);
    close_listener(in, FRONT_WEB);
    close_listener(in, FRONT_WEB_PLAIN);
    authority_probes_reset(&in->probes);
    ingress_ways_close(&in->ways);
    uv_close((uv_handle_t *)&in->timer, on_closed);
}

const struct part ingress_part = {.open = part_open,
                                  .configure = configure,
                                  .report = report,
                                  .role = "web-ingress",
                                  .not_ready = not_ready,
                                  .close = part_close};
