/* On the leader: claims the notifications that are due, so that no other authority sends them, and passes them to the
 * node (node/alerts.c).
 *
 *   alert.tell "sending" ──> cfg.tell or cfg.tell_team ──> authority_told ──> alert.tell "sent"
 */
#include "authority/notifications.h"

#include "authority/maintenance/alerts.h"
#include "authority/maintenance/upkeep.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/operations/alert.h"
#include "base/text.h"

#define NEW_LEADER_WAIT_MS 10000 /* for the previous leader to record what it has sent */
#define RESUME_EVERY_MS 60000    /* in case it records that later */
#define ALERT_ROW_MAX_BYTES 8192

static bool notifies_teams(const struct authority *a)
{
    return a->cfg.tell_team != NULL;
}

static void read_destinations(struct authority *a, const char *request_id,
                              struct request_destinations *ret)
{
    struct db_stmt *st = access_request_destinations(state_db(a), request_id);
    size_t count = 0;
    ret->names[0][0] = '\0';
    while (count < ARRAY_SIZE(ret->names) && db_step(st) == 1) {
        text_copy(ret->names[count++], sizeof *ret->names, blob_str(db_col_text(st, "notify")));
    }
    db_done(st);
    ret->count = count == 0 ? 1 : count;
}

static void on_claimed(void *data, int rc, struct blob doc)
{
    struct authority *a = data;
    char kind[ALERT_KIND_MAX_BYTES + 1];
    char subject_id[UUID_TEXT_MAX];
    struct request_destinations to = {.count = 1};
    if (rc != 0 || a->closing) {
        return;
    }
    mp_find_str(doc, "kind", kind, sizeof kind);
    mp_find_str(doc, "subject_id", subject_id, sizeof subject_id);
    if (notifies_teams(a) && strcmp(kind, ALERT_ACCESS_REQUEST) == 0) {
        read_destinations(a, subject_id, &to);
    }
    for (size_t i = 0; i < to.count; i++) {
        if (to.names[i][0] != '\0') {
            a->cfg.tell_team(a->cfg.data, doc, to.names[i]);
        } else if (a->cfg.tell != NULL) {
            a->cfg.tell(a->cfg.data, doc);
        }
    }
}

/* The node ignores the notifications that it already retries. */
static void resume_partly_sent(struct authority *a)
{
    uint64_t *resumed_ms = &a->upkeep->notifications_resumed_ms;
    if (a->cfg.tell == NULL ||
        (*resumed_ms > a->leader_since_ms && authority_mono_ms() - *resumed_ms < RESUME_EVERY_MS)) {
        return;
    }
    *resumed_ms = authority_mono_ms();
    struct db_stmt *st = alerts_partly_sent(state_db(a));
    while (db_step(st) == 1) {
        struct mp_writer w;
        AUTO_BUF(row, ALERT_ROW_MAX_BYTES);
        mp_writer_init(&w, &row);
        fsm_doc_row(st, &w);
        a->cfg.tell(a->cfg.data, buf_blob(&row));
    }
    db_done(st);
}

void notifications_claim(struct authority *a)
{
    struct alert_tell due[ALERTS_TO_TELL_MAX];
    size_t count = 0;
    if (a->cfg.tell == NULL && !notifies_teams(a)) {
        return;
    }
    const int64_t now_ms = authority_now_ms(a);
    const bool is_new = authority_mono_ms() - a->leader_since_ms < NEW_LEADER_WAIT_MS;
    if (!is_new) {
        resume_partly_sent(a);
    }
    struct db_stmt *st = alerts_to_tell(state_db(a), now_ms, is_new ? 0 : now_ms - ALERT_TELLING_MS,
                                        a->cfg.tell == NULL);
    while (count < ARRAY_SIZE(due) && db_step(st) == 1) {
        due[count] = (struct alert_tell){.told = (uint64_t)db_col_int(st, "step")};
        count += uuid_parse(db_col_text(st, "id"), &due[count].alert_id) == 0;
    }
    db_done(st);
    for (size_t i = 0; i < count; i++) {
        call_system(a, "alert.tell", &alert_tell_desc, &due[i],
                    due[i].told == ALERT_WITHDRAW ? call_ignore : on_claimed, a);
    }
}

void authority_told(struct authority *a, const struct uuid *alert_id, bool over, unsigned unsent)
{
    const struct alert_tell body = {
        .alert_id = *alert_id, .told = over ? ALERT_TOLD_OVER : ALERT_TOLD_BEGUN, .unsent = unsent};
    call_system(a, "alert.tell", &alert_tell_desc, &body, call_ignore, NULL);
}

void authority_alert_status(struct authority *a, const struct uuid *alert_id,
                            const char *request_id, struct alert_status *ret)
{
    *ret = (struct alert_status){.ended = false};
    ret->told = alert_told(state_db(a), alert_id, &ret->ended);
    ret->unsent = alert_unsent_channels(state_db(a), alert_id);
    if (request_id[0] != '\0') {
        ret->ended = ret->ended ||
                     !access_request_is_pending(state_db(a), request_id, authority_now_ms(a));
        read_destinations(a, request_id, &ret->destinations);
    }
}
