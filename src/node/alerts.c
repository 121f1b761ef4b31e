/* Connects the authority's notifications to the outbox (notification/outbox.h) and to the processes that deliver them,
 * and reports the receivers that fail. */
#include "node/node_impl.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/notification/attempt.h"
#include "node/notification/outbox.h"
#include "node/notification/payload.h"

#include <signal.h>

struct telling {
    struct node *n;
    struct outbox outbox;
    uv_timer_t timer;
    char failing_channels[32]; /* for the heartbeat */
    bool closing;
};

static void on_outbox_timer(uv_timer_t *timer)
{
    struct telling *t = timer->data;
    const uint64_t now_ms = clock_mono_ms();
    const uint64_t next_ms = outbox_run(&t->outbox, now_ms);
    if (next_ms != UINT64_MAX) {
        CHECK(uv_timer_start(timer, on_outbox_timer, next_ms - now_ms, 0) == 0);
    }
}

static void run_outbox_soon(struct telling *t)
{
    CHECK(uv_timer_start(&t->timer, on_outbox_timer, 0, 0) == 0);
}

/* --- the environment of the outbox --- */

static bool authority_leads(void *data)
{
    const struct telling *t = data;
    struct authority_state st = {.state = "none"};
    if (t->n->authority != NULL) {
        authority_state(t->n->authority, &st);
    }
    return st.member && strcmp(st.raft_role, "leader") == 0;
}

static bool read_alert_status(void *data, const struct outbox_notice *notice,
                              struct alert_status *ret)
{
    const struct telling *t = data;
    if (t->n->authority == NULL || authority_check_upgraded(t->n->authority, NULL) != 0) {
        return false;
    }
    authority_alert_status(t->n->authority, &notice->alert_id, notice->request_id, ret);
    return true;
}

static bool destination_needs_probe(void *data, const char *destination)
{
    const struct telling *t = data;
    return t->n->authority != NULL &&
           authority_destination_is_failing(t->n->authority, destination);
}

static void record_notification(void *data, const struct outbox_notice *notice, unsigned unsent)
{
    const struct telling *t = data;
    authority_told(t->n->authority, &notice->alert_id, notice->resolved, unsent);
}

static void on_attempt_finished(void *data, struct outbox_delivery *d, const char *failure)
{
    struct telling *t = data;
    if (t->closing) {
        node_let_go(t->n);
        return;
    }
    if (d->receiver->channel == OUTBOX_TEAM && t->n->authority != NULL) {
        authority_destination_attempted(t->n->authority, d->receiver->destination, failure);
    }
    outbox_finish(&t->outbox, d, failure, clock_mono_ms());
    run_outbox_soon(t);
}

static void *start_attempt(void *data, struct outbox_delivery *d)
{
    struct telling *t = data;
    return notifier_attempt_start(&t->n->loop, t->n->options, d, on_attempt_finished, t);
}

/* --- notifications from the authority --- */

static int read_notice(struct blob alert, const char *destination, struct outbox_notice *ret)
{
    char id[UUID_TEXT_MAX];
    char kind[ALERT_KIND_MAX_BYTES + 1];
    mp_find_str(alert, "id", id, sizeof id);
    mp_find_str(alert, "kind", kind, sizeof kind);
    struct outbox_notice notice = {.kind = OUTBOX_ALERT,
                                   .resolved = mp_find_int(alert, "told") >= ALERT_TELLING_OVER};
    if (strcmp(kind, ALERT_ACCESS_REQUEST) == 0) {
        notice.kind = OUTBOX_REQUEST;
        mp_find_str(alert, "subject_id", notice.request_id, sizeof notice.request_id);
    } else if (strcmp(kind, ALERT_ALONE) == 0) {
        notice.kind = OUTBOX_QUORUM;
    } else if (strcmp(kind, ALERT_TEAM_DESTINATION) == 0 && destination[0] != '\0') {
        notice.kind = OUTBOX_PROBE;
    }
    const int rc = uuid_parse(id, &notice.alert_id);
    if (rc == 0) {
        *ret = notice;
    }
    return rc;
}

void node_tell_team(void *data, struct blob alert, const char *destination)
{
    struct node *n = data;
    struct telling *t = n->telling;
    struct outbox_notice notice = {.kind = OUTBOX_ALERT};
    struct buf json;
    if (t == NULL || t->closing) {
        return; /* the next leader claims the notification again */
    }
    const int unreadable = read_notice(alert, destination, &notice);
    if (notification_payload(n, alert, notice.resolved, &json) == 0 && unreadable == 0) {
        outbox_add(&t->outbox, &notice, destination, buf_blob(&json), clock_mono_ms());
        run_outbox_soon(t);
    } else {
        char id[UUID_TEXT_MAX];
        uuid_format(&notice.alert_id, id);
        log_error(LOG_BASE, "cannot encode an alert notification", "alert=%s", id);
    }
    buf_fini(&json);
}

void node_tell(void *data, struct blob alert)
{
    node_tell_team(data, alert, "");
}

bool node_tells(const struct node *n)
{
    const struct cli_run *o = n->options;
    return o->alert_mail != NULL || o->alert_webhook != NULL || o->alert_program != NULL;
}

/* --- status, heartbeats and metrics --- */

/* Lists the failing channels up to `last` in t->failing_channels. Returns the first one's receiver, or NULL. */
static const struct outbox_receiver *list_failing_channels(struct telling *t,
                                                           enum outbox_channel last)
{
    const struct outbox_receiver *first = NULL;
    size_t len = 0;
    for (enum outbox_channel c = OUTBOX_MAIL; c <= last; c++) {
        const struct outbox_receiver *r = outbox_find_failing(&t->outbox, c);
        if (r != NULL) {
            len += (size_t)snprintf(t->failing_channels + len, sizeof t->failing_channels - len,
                                    "%s%s", len == 0 ? "" : ", ", outbox_channel_names[c]);
            first = first == NULL ? r : first;
        }
    }
    return first;
}

static void put_status(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    const struct outbox_receiver *r = n->telling == NULL
                                          ? NULL
                                          : list_failing_channels(n->telling, OUTBOX_TEAM);
    if (r == NULL) {
        return;
    }
    char *error = xasprintf("%s%s%s", r->destination, r->channel == OUTBOX_TEAM ? ": " : "",
                            r->cause);
    mp_doc_str(w, doc, "alert_channels_failing", n->telling->failing_channels);
    mp_doc_str(w, doc, "alert_delivery_error", error);
    free(error);
}

/* Teams have alerts of their own. In this report, a failing team would hide a later failure of a default channel. */
static void report_failing_channels(struct node *n, struct heartbeat *hb, struct buf *links,
                                    struct buf *routes)
{
    const struct outbox_receiver *r = n->telling == NULL
                                          ? NULL
                                          : list_failing_channels(n->telling, OUTBOX_PROGRAM);
    (void)links;
    (void)routes;
    if (r != NULL) {
        hb->failing_channels = blob_str(n->telling->failing_channels);
        hb->delivery_error = blob_str(r->cause);
    }
}

static void put_metrics(struct node *n, struct prom *p)
{
    const struct outbox *o = &n->telling->outbox;
    prom_family(p, PROM_GAUGE, "rap_alert_channel_failing",
                "1 while a notification channel has an alert that it failed to deliver.");
    for (enum outbox_channel c = OUTBOX_MAIL; c <= OUTBOX_TEAM; c++) {
        prom_labelled(p, "channel", outbox_channel_names[c], outbox_find_failing(o, c) != NULL);
    }
    prom_family(p, PROM_COUNTER, "rap_alert_notifications_total",
                "Attempts to deliver an alert notification, by channel and outcome.");
    for (enum outbox_channel c = OUTBOX_MAIL; c <= OUTBOX_TEAM; c++) {
        prom_label(p, "channel", outbox_channel_names[c]);
        prom_labelled(p, "outcome", "sent", o->totals[c].sent);
        prom_label(p, "channel", outbox_channel_names[c]);
        prom_labelled(p, "outcome", "failed", o->totals[c].failed);
    }
    prom_family(p, PROM_COUNTER, "rap_alert_notifications_dropped_total",
                "Alert notifications that a receiver will not get, by channel and reason.");
    for (enum outbox_channel c = OUTBOX_MAIL; c <= OUTBOX_TEAM; c++) {
        for (size_t reason = 0; reason < OUTBOX_DROPS; reason++) {
            prom_label(p, "channel", outbox_channel_names[c]);
            prom_labelled(p, "reason", outbox_drop_names[reason], o->totals[c].dropped[reason]);
        }
    }
}

/* --- the part --- */

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    const struct cli_run *o = n->options;
    struct telling *t = n->telling = xcalloc(1, sizeof *t);
    const struct outbox_env env = {.data = t,
                                   .has_channel = {[OUTBOX_MAIL] = o->alert_mail != NULL,
                                                   [OUTBOX_WEBHOOK] = o->alert_webhook != NULL,
                                                   [OUTBOX_PROGRAM] = o->alert_program != NULL},
                                   .leads = authority_leads,
                                   .read_status = read_alert_status,
                                   .needs_probe = destination_needs_probe,
                                   .record = record_notification,
                                   .start = start_attempt};
    t->n = n;
    outbox_init(&t->outbox, &env);
    CHECK(uv_timer_init(&n->loop, &t->timer) == 0);
    t->timer.data = t;
    return 0;
}

static void on_timer_closed(uv_handle_t *h)
{
    struct telling *t = h->data;
    node_let_go(t->n);
}

static void part_close(struct node *n)
{
    struct telling *t = n->telling;
    const struct outbox_receiver *r;
    t->closing = true;
    node_hold(n);
    uv_close((uv_handle_t *)&t->timer, on_timer_closed);
    TAILQ_FOREACH(r, &t->outbox.receivers, link)
    {
        if (r->in_progress != NULL) {
            node_hold(n);
            notifier_attempt_kill(r->attempt, SIGTERM);
        }
    }
}

void node_telling_free(struct node *n)
{
    if (n->telling != NULL) {
        outbox_fini(&n->telling->outbox);
        free(n->telling);
    }
}

const struct part alerts_part = {.open = part_open,
                                 .report = report_failing_channels,
                                 .document = put_status,
                                 .metrics = put_metrics,
                                 .close = part_close};
