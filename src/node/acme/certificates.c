#include "node/acme/certificates.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time_range.h"
#include "node/acme/certificate_store.h"
#include "node/acme/client_process.h"
#include "node/api.h"
#include "node/front/front.h"
#include "pki/jwt.h"
#include "pki/web_certificate.h"

#define ACME_TICK_MS 1000
#define ACME_PRUNE_MS 3600000
/* The interval between two requests for renewal information, unless the CA states one, and its bounds. */
#define ACME_ASK_MS (6 * 3600000LL)
#define ACME_ASK_MIN_MS 60000LL
#define ACME_ASK_MAX_MS (24 * 3600000LL)

struct acme {
    struct node *n;
    uv_timer_t tick;
    struct buf settings_bytes;
    struct config_acme settings;      /* views into settings_bytes */
    char domain[ACME_DOMAIN_MAX + 1]; /* "": ACME is off for this node */
    char thumbprint[JWK_MEMBER_MAX];
    struct certificate_store store;
    uint64_t pruned_ms;
    /* After a failure, the node requests no renewal information before this time. */
    int64_t ask_pause_ms;
    struct buf step; /* for the heartbeats; empty: none */
    char last_error[ACME_ERROR_MAX + 1];
    struct { /* the claim that is asked for, or held */
        struct uuid id;
        bool has_ordered, is_over;
        char error[ACME_ERROR_MAX + 1];
        uint64_t retry_after_ms;
    } attempt;
    struct {
        struct acme_process *process; /* NULL: no job runs */
        enum acme_task task;
        char name[ACME_NAME_MAX + 1], directory[ACME_URL_MAX + 1];
    } job;
};

const char *acme_cluster_name(const struct node *n)
{
    return n->acme != NULL && n->acme->domain[0] != '\0' ? n->acme->domain : NULL;
}

const char *acme_console_name(const struct node *n)
{
    return n->options->api_cert == NULL ? acme_cluster_name(n) : NULL;
}

/* --- the names --- */

struct wanted_name {
    struct config_acme_name entry;
    char text[ACME_NAME_MAX + 1];
};

/* A name that is too long is cut, and then the CA refuses it. */
static bool next_name(const struct acme *a, struct config_iter *it, struct wanted_name *ret)
{
    char name[2 * ACME_NAME_MAX];
    const char *apps = a->n->options->apps_domain != NULL ? a->n->options->apps_domain : a->domain;
    if (config_next(it, &config_acme_name_desc, &ret->entry) != 1) {
        return false;
    }
    const struct blob label = ret->entry.label.len > 0 ? ret->entry.label : blob_str("");
    (void)snprintf(name, sizeof name, "%.*s%s%s", (int)label.len, (const char *)label.data,
                   label.len > 0 ? "." : "", label.len > 0 ? apps : a->domain);
    text_lower_copy(ret->text, blob_of(name, strnlen(name, ACME_NAME_MAX)));
    return text_is_host(ret->text, strlen(ret->text)) || next_name(a, it, ret);
}

static struct config_iter all_names(const struct acme *a)
{
    struct config_iter it;
    config_iter_init(&it, a->settings.names);
    return it;
}

static bool is_of_current_ca(const struct acme *a, const struct stored_certificate *c)
{
    return blob_equal(c->file.directory, a->settings.directory);
}

static bool has_order(const struct acme *a, const struct stored_certificate *c)
{
    return blob_equal(c->file.order_directory, a->settings.directory);
}

/* --- the HTTPS process --- */

static void serve_certificates(struct acme *a)
{
    for (struct stored_certificate *c = a->store.all; c != NULL; c = c->hh.next) {
        const bool serves = c->is_wanted && c->file.chain.len > 0;
        if (serves != c->is_served || (serves && c->has_changed)) {
            struct buf pem;
            buf_init(&pem, ACME_MESSAGE_MAX);
            buf_add(&pem, c->file.chain.data, serves ? c->file.chain.len : 0);
            buf_add(&pem, c->file.key.data, serves ? c->file.key.len : 0);
            front_send(a->n,
                       (struct front_msg){.verb = FRONT_NAMED_CERTIFICATE,
                                          .text = blob_str(c->name),
                                          .body = buf_blob(&pem)},
                       -1);
            buf_wipe(&pem);
        }
        c->is_served = serves;
        c->has_changed = false;
    }
}

static void serve_names(struct acme *a)
{
    struct wanted_name name;
    AUTO_BUF(claims, CONFIG_MAX_BYTES);
    for (struct stored_certificate *c = a->store.all; c != NULL; c = c->hh.next) {
        c->is_wanted = false;
    }
    for (struct config_iter it = all_names(a); next_name(a, &it, &name);) {
        const struct blob thumbprint = name.entry.thumbprint;
        if (acme_console_name(a->n) != NULL) {
            certificate_store_get(&a->store, name.text)->is_wanted = true;
        }
        if (thumbprint.len > 0) {
            buf_addf(&claims, "\n%s %.*s", name.text, (int)thumbprint.len,
                     (const char *)thumbprint.data);
        }
    }
    serve_certificates(a);
    front_send(a->n, (struct front_msg){.verb = FRONT_CLAIMS, .body = buf_blob(&claims)}, -1);
}

void acme_resend(struct node *n)
{
    if (acme_cluster_name(n) != NULL) {
        for (struct stored_certificate *c = n->acme->store.all; c != NULL; c = c->hh.next) {
            c->is_served = false;
        }
        serve_names(n->acme);
    }
}

/* --- jobs --- */

static void advance_acme(struct acme *a);

static void end_attempt(struct acme *a, const char *error, uint64_t retry_after_ms)
{
    a->attempt.is_over = true;
    a->attempt.retry_after_ms = retry_after_ms;
    if (error != NULL) {
        (void)acme_error_text(error, a->attempt.error);
        log_warn(LOG_ADMIN, "cannot get an HTTPS certificate", "name=%s why=\"%s\"", a->job.name,
                 a->attempt.error);
    }
    memcpy(a->last_error, a->attempt.error, sizeof a->last_error);
}

static int store_order(struct acme *a, struct stored_certificate *c, struct blob url,
                       struct errmsg *em)
{
    struct acme_file file = c->file;
    struct buf key;
    AUTO_BUF(csr, ACME_MESSAGE_MAX);
    buf_init(&key, ACME_MESSAGE_MAX);
    if (url.len > 0) {
        web_certificate_request(c->name, &key, &csr);
    }
    file.order_directory = blob_str(url.len > 0 ? a->job.directory : "");
    file.order_url = url;
    file.order_key = buf_blob(&key);
    file.order_csr = buf_blob(&csr);
    const int rc = certificate_store_put(&a->store, c, &file, em);
    buf_wipe(&key);
    return rc;
}

static int store_certificate(struct acme *a, struct stored_certificate *c,
                             const struct acme_result *r, struct errmsg *em)
{
    char end[CLOCK_TEXT_MAX];
    struct acme_file file = {.directory = c->file.order_directory,
                             .chain = r->chain,
                             .key = c->file.order_key,
                             .valid_from_ms = time_clamp_ms(r->from_ms),
                             .expires_at_ms = time_clamp_ms(r->until_ms),
                             .renewal_id = r->renewal_id};
    if (r->chain.len == 0 || file.valid_from_ms <= 0 || file.expires_at_ms <= file.valid_from_ms) {
        return errmsg_set(em, -ERR_MALFORMED, "the ACME client returned no certificate");
    }
    if (file.expires_at_ms <= clock_wall_ms() && c->file.expires_at_ms > clock_wall_ms()) {
        (void)store_order(a, c, blob_str(""), em); /* Otherwise the next attempt ends here too. */
        return errmsg_set(em, -ERR_CERT_EXPIRED, "the CA has issued an expired certificate");
    }
    file.renew_at_ms = certificate_renewal_ms(&file, 0, 0);
    const int rc = certificate_store_put(&a->store, c, &file, em);
    if (rc == 0) {
        clock_format(file.expires_at_ms, end);
        log_info(LOG_ADMIN, "got an HTTPS certificate", "name=%s expires=%s", c->name, end);
        serve_certificates(a);
    }
    return rc;
}

static void take_order_result(struct acme *a, struct stored_certificate *c,
                              const struct acme_result *r)
{
    struct errmsg em = ERRMSG_INIT;
    text_copy(em.text, sizeof em.text, r->error);
    if (r->order_is_void && store_order(a, c, blob_str(""), &em) == 0 && !a->attempt.has_ordered) {
        return; /* It was left by an earlier attempt, so this one starts a new order. */
    }
    if (r->error.len > 0) {
        end_attempt(a, em.text, r->retry_after_ms);
    } else if (a->job.task == ACME_COLLECT) {
        end_attempt(a, store_certificate(a, c, r, &em) != 0 ? em.text : NULL, 0);
    } else if (r->order_url.len == 0 || store_order(a, c, r->order_url, &em) != 0) {
        end_attempt(a, em.text, 0);
    }
}

static int64_t ask_interval_ms(uint64_t requested_ms)
{
    return requested_ms == 0                ? ACME_ASK_MS
           : requested_ms < ACME_ASK_MIN_MS ? ACME_ASK_MIN_MS
           : requested_ms < ACME_ASK_MAX_MS ? (int64_t)requested_ms
                                            : ACME_ASK_MAX_MS;
}

/* Without a window, the renewal keeps its time. */
static void take_renewal_info(struct acme *a, struct stored_certificate *c,
                              const struct acme_result *r)
{
    struct acme_file file = c->file;
    file.ask_at_ms = clock_wall_ms() + ask_interval_ms(r->retry_after_ms);
    if (r->until_ms != 0) {
        file.renew_at_ms = certificate_renewal_ms(&file, r->from_ms, r->until_ms);
    }
    if (r->error.len > 0) {
        a->ask_pause_ms = clock_wall_ms() + ask_interval_ms(r->retry_after_ms + 1);
        log_warn(LOG_ADMIN, "cannot get renewal information", "name=%s why=\"%.*s\"", c->name,
                 (int)r->error.len, (const char *)r->error.data);
    }
    (void)certificate_store_put(&a->store, c, &file, NULL); /* The stored times are safe too. */
}

static void on_acme_closed(uv_handle_t *tick);

static void on_job_done(void *data, const struct acme_result *result)
{
    struct acme *a = data;
    a->job.process = NULL;
    if (a->n->acme == NULL) {
        uv_close((uv_handle_t *)&a->tick, on_acme_closed);
        return;
    }
    struct stored_certificate *c = certificate_store_get(&a->store, a->job.name);
    (a->job.task == ACME_RENEWAL_INFO ? take_renewal_info : take_order_result)(a, c, result);
    advance_acme(a);
}

static void start_job(struct acme *a, enum acme_task task, const struct stored_certificate *c)
{
    uint8_t seed[PKI_KEY_BYTES];
    const char *binding = task == ACME_RENEWAL_INFO ? NULL : a->n->options->acme_eab;
    jwt_acme_account_seed(a->n->key, seed);
    const struct acme_job job = {.task = task,
                                 .directory = a->settings.directory,
                                 .ca = a->settings.ca,
                                 .email = a->settings.email,
                                 .binding_file = blob_str(binding != NULL ? binding : ""),
                                 .account_seed = blob_of(seed, sizeof seed),
                                 .name = blob_str(c->name),
                                 .renewal_id = is_of_current_ca(a, c) ? c->file.renewal_id
                                                                      : blob_str(""),
                                 .order_url = c->file.order_url,
                                 .csr = c->file.order_csr};
    a->job.task = task;
    text_copy(a->job.name, sizeof a->job.name, job.name);
    text_copy(a->job.directory, sizeof a->job.directory, job.directory);
    a->job.process = acme_process_start(&a->n->loop, &job, on_job_done, a);
    pki_wipe(seed, sizeof seed);
}

/* A time that is too far ahead was set by a wrong clock. */
static bool is_ask_due(int64_t at_ms, int64_t now_ms)
{
    return now_ms >= at_ms || at_ms - now_ms > 2 * ACME_ASK_MAX_MS;
}

/* The next time is stored first, so that a crash loop does not repeat the request. */
static void ask_for_renewal_info(struct acme *a, int64_t now_ms)
{
    struct stored_certificate *c = is_ask_due(a->ask_pause_ms, now_ms) ? a->store.all : NULL;
    while (c != NULL && !(c->is_wanted && is_of_current_ca(a, c) && c->file.renewal_id.len > 0 &&
                          now_ms < c->file.renew_at_ms && is_ask_due(c->file.ask_at_ms, now_ms))) {
        c = c->hh.next;
    }
    if (c != NULL) {
        struct acme_file file = c->file;
        file.ask_at_ms = now_ms + ACME_ASK_MS;
        if (certificate_store_put(&a->store, c, &file, NULL) == 0) {
            start_job(a, ACME_RENEWAL_INFO, c);
        } else {
            a->ask_pause_ms = now_ms + ACME_ASK_MIN_MS;
        }
    }
}

/* --- steps --- */

static struct acme_step describe_certificate(struct acme *a, const struct wanted_name *name)
{
    const struct stored_certificate *c = certificate_store_get(&a->store, name->text);
    const bool counts = is_of_current_ca(a, c);
    return (struct acme_step){.label = name->entry.label,
                              .name = blob_str(c->name),
                              .attempt = name->entry.attempt,
                              .has_order = has_order(a, c),
                              .valid_from_ms = counts ? c->file.valid_from_ms : 0,
                              .expires_at_ms = counts ? c->file.expires_at_ms : 0};
}

/* Returns false unless this process holds a claim. */
static bool continue_attempt(struct acme *a, struct buf *out_step)
{
    struct wanted_name name;
    struct config_iter it = all_names(a);
    do {
        if (!next_name(a, &it, &name)) {
            return false;
        }
    } while (!uuid_equal(&name.entry.attempt, &a->attempt.id));
    const struct stored_certificate *c = certificate_store_get(&a->store, name.text);
    if (a->attempt.is_over) {
        struct acme_step step = describe_certificate(a, &name);
        step.error = blob_str(a->attempt.error);
        step.retry_after_ms = a->attempt.retry_after_ms;
        msg_encode(&acme_step_desc, &step, out_step);
    } else if (has_order(a, c)) {
        start_job(a, ACME_COLLECT, c);
    } else {
        a->attempt.has_ordered = true;
        start_job(a, ACME_ORDER, c);
    }
    return true;
}

/* The state is corrected before anything is ordered, because an open claim of an earlier process blocks the next one. */
static void choose_step(struct acme *a, int64_t now_ms, struct buf *out_step)
{
    struct wanted_name name;
    for (struct config_iter it = all_names(a); next_name(a, &it, &name);) {
        struct acme_step step = describe_certificate(a, &name);
        const bool is_recorded = step.expires_at_ms == name.entry.expires_at_ms;
        if (!uuid_is_nil(&step.attempt) || !is_recorded) {
            step.error = blob_str("the node restarted during the order");
            buf_clear(out_step);
            msg_encode(&acme_step_desc, &step, out_step);
            return;
        }
        if (out_step->len == 0 && now_ms >= name.entry.not_before_ms &&
            (step.expires_at_ms == 0 ||
             now_ms >= certificate_store_get(&a->store, name.text)->file.renew_at_ms)) {
            step.attempt = a->attempt.id;
            step.thumbprint = blob_str(a->thumbprint);
            msg_encode(&acme_step_desc, &step, out_step);
        }
    }
}

static void advance_acme(struct acme *a)
{
    AUTO_BUF(step, ACME_STEP_MAX_BYTES);
    const int64_t now_ms = clock_wall_ms();
    if (a->job.process != NULL) {
        return;
    }
    if (acme_console_name(a->n) != NULL && !continue_attempt(a, &step)) {
        if (a->attempt.is_over || a->attempt.has_ordered) {
            a->attempt = (typeof(a->attempt)){.id = uuid_new()};
        }
        choose_step(a, now_ms, &step);
        ask_for_renewal_info(a, now_ms);
    }
    if (!blob_equal(buf_blob(&step), buf_blob(&a->step))) {
        buf_clear(&a->step);
        buf_add(&a->step, step.data, step.len);
        if (step.len > 0) {
            node_report_soon(a->n);
        }
    }
}

static void on_acme_tick(uv_timer_t *timer)
{
    struct acme *a = timer->data;
    if (a->job.process == NULL && clock_mono_ms() - a->pruned_ms > ACME_PRUNE_MS) {
        a->pruned_ms = clock_mono_ms();
        certificate_store_prune(&a->store, clock_wall_ms());
    }
    advance_acme(a);
}

/* --- status --- */

bool acme_console_is_missing(const struct node *n, struct errmsg *ret_why)
{
    const struct acme_file *file = &certificate_store_get(&n->acme->store, n->acme->domain)->file;
    if (file->expires_at_ms > clock_wall_ms()) {
        return false;
    }
    (void)errmsg_set(ret_why, 0, "certificate: %s; see `rap cluster certificates`",
                     file->expires_at_ms == 0 ? "not issued yet" : "expired");
    return true;
}

struct acme_tally {
    int64_t valid, missing, overdue;
    /* The name that `rap doctor` checks. An application without a certificate is preferred. */
    char application[ACME_NAME_MAX + 1];
};

static struct acme_tally tally_certificates(struct acme *a)
{
    struct acme_tally t = {.valid = 0};
    struct wanted_name name;
    bool lacks_application = false;
    const int64_t now_ms = clock_wall_ms();
    for (struct config_iter it = all_names(a); next_name(a, &it, &name);) {
        const struct acme_file *f = &certificate_store_get(&a->store, name.text)->file;
        const bool is_valid = f->expires_at_ms > now_ms;
        const bool is_late = f->expires_at_ms - (f->expires_at_ms - f->valid_from_ms) / 10 < now_ms;
        ++*(!is_valid ? &t.missing : is_late ? &t.overdue : &t.valid);
        if (name.entry.label.len > 0 && !lacks_application) {
            memcpy(t.application, name.text, sizeof t.application);
            lacks_application = !is_valid;
        }
    }
    return t;
}

static void document_acme(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    struct mp_doc d;
    if (acme_console_name(n) == NULL) {
        return;
    }
    const struct acme_tally t = tally_certificates(n->acme);
    mp_doc_key(w, doc, "acme");
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "name", n->acme->domain);
    mp_doc_str(w, &d, "application", t.application[0] != '\0' ? t.application : NULL);
    mp_doc_int(w, &d, "valid", t.valid);
    mp_doc_int(w, &d, "missing", t.missing);
    mp_doc_int(w, &d, "overdue", t.overdue);
    mp_doc_str(w, &d, "last_error", n->acme->last_error[0] != '\0' ? n->acme->last_error : NULL);
    mp_doc_end(w, &d);
}

static void put_acme_metrics(struct node *n, struct prom *p)
{
    if (acme_console_name(n) == NULL) {
        return;
    }
    const struct acme_tally t = tally_certificates(n->acme);
    prom_family(p, PROM_GAUGE, "rap_acme_certificates",
                "Names of this ingress node, by the state of their certificate from ACME.");
    prom_labelled(p, "state", "valid", (uint64_t)t.valid);
    prom_labelled(p, "state", "missing", (uint64_t)t.missing);
    prom_labelled(p, "state", "overdue", (uint64_t)t.overdue);
}

static void report_acme(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes)
{
    (void)links, (void)routes;
    if (acme_console_name(n) != NULL) {
        node_add_fact(n, hb, ACME_NODE_FACT, "on");
        hb->acme = buf_blob(&n->acme->step);
    }
}

/* --- the part --- */

static int open_acme(struct node *n, struct errmsg *em)
{
    struct acme *a = xmalloc(sizeof *a);
    (void)em;
    *a = (struct acme){
        .n = n, .store.folder = path_join(n->member->data_dir, "https"), .attempt.id = uuid_new()};
    buf_init(&a->settings_bytes, CONFIG_MAX_BYTES);
    buf_init(&a->step, ACME_STEP_MAX_BYTES);
    CHECK(uv_timer_init(&n->loop, &a->tick) == 0);
    a->tick.data = a;
    n->acme = a;
    return 0;
}

static void start_acme(struct acme *a)
{
    uint8_t seed[PKI_KEY_BYTES];
    jwt_acme_account_seed(a->n->key, seed);
    struct jwt_signer *account = jwt_signer_of_seed(seed);
    memcpy(a->thumbprint, jwt_signer_jwk(account)->id, sizeof a->thumbprint);
    jwt_signer_free(account);
    pki_wipe(seed, sizeof seed);
    node_api_self_sign(a->n);
    node_report_soon(a->n);
}

static void configure_acme(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    struct acme *a = n->acme;
    const struct blob section = cfg != NULL ? cfg->body.acme : blob_str("");
    (void)mesh;
    if (a == NULL || blob_equal(section, buf_blob(&a->settings_bytes))) {
        return;
    }
    char previous[ACME_DOMAIN_MAX + 1], directory[ACME_URL_MAX + 1];
    memcpy(previous, a->domain, sizeof previous);
    text_copy(directory, sizeof directory, a->settings.directory);
    buf_clear(&a->settings_bytes);
    buf_add(&a->settings_bytes, section.data, section.len);
    if (msg_decode(&config_acme_desc, MSG_LENIENT, buf_blob(&a->settings_bytes), &a->settings) !=
        0) {
        a->settings = (struct config_acme){.names.count = 0};
    }
    text_copy(a->domain, sizeof a->domain, a->settings.domain);
    if (strcmp(previous, a->domain) != 0 ||
        !blob_equal(blob_str(directory), a->settings.directory)) {
        a->last_error[0] = '\0';
    }
    if (previous[0] == '\0' && a->domain[0] != '\0') {
        start_acme(a);
    }
    serve_names(a);
    CHECK(uv_timer_start(&a->tick, on_acme_tick, 0, a->domain[0] != '\0' ? ACME_TICK_MS : 0) == 0);
}

static void on_acme_closed(uv_handle_t *tick)
{
    struct acme *a = tick->data;
    struct node *n = a->n;
    certificate_store_fini(&a->store);
    buf_fini(&a->settings_bytes);
    buf_fini(&a->step);
    free(a);
    node_let_go(n);
}

static void close_acme(struct node *n)
{
    struct acme *a = n->acme;
    n->acme = NULL;
    node_hold(n);
    CHECK(uv_timer_stop(&a->tick) == 0);
    if (a->job.process != NULL) {
        acme_process_kill(a->job.process);
    } else {
        uv_close((uv_handle_t *)&a->tick, on_acme_closed);
    }
}

const struct part acme_part = {.open = open_acme,
                               .configure = configure_acme,
                               .report = report_acme,
                               .document = document_acme,
                               .metrics = put_acme_metrics,
                               .close = close_acme};
