/* Alerts about the teams' destinations (`rap team set --notify`) to which the leader cannot deliver.
 *
 * A destination is failing from a failed attempt to the next successful one. Its requests may all end in between, so
 * the leader keeps a probe queued for it: the notice that the failure is resolved, which is true once it arrives. A
 * new leader learns from the open alerts which destinations to probe. */
#include "authority/maintenance/alerts.h"
#include "authority/maintenance/upkeep.h"
#include "authority/notifications.h"
#include "authority/nouns/identity/team.h"
#include "authority/nouns/operations/alert.h"
#include "base/text.h"
#include "pki/pki.h"

#include <uthash.h>

#define DESTINATION_HOLD_MS 15000 /* longer than the pause before the first retry */

enum destination_state {
    DESTINATION_UNKNOWN, /* it failed under a previous leader */
    DESTINATION_FAILING,
    DESTINATION_RECOVERED /* its alert may still be open */
};

struct team_destination {
    char text[TEAM_NOTIFY_MAX_BYTES + 1];
    char cause[DELIVERY_ERROR_MAX_BYTES + 1];
    enum destination_state state;
    bool is_needed;
    UT_hash_handle hh;
};

static struct team_destination *find_destination(const struct authority *a, const char *text)
{
    struct team_destination *d = NULL;
    HASH_FIND_STR(a->upkeep->destinations, text, d);
    return d;
}

static struct team_destination *add_destination(struct authority *a, const char *text)
{
    struct team_destination *d = xcalloc(1, sizeof *d);
    text_copy(d->text, sizeof d->text, blob_str(text));
    HASH_ADD_STR(a->upkeep->destinations, text, d);
    return d;
}

/* Keeps the entries that are marked as needed, and clears their marks. */
static void prune_destinations(struct authority *a)
{
    struct team_destination *d = a->upkeep->destinations;
    HASH_CLEAR(hh, a->upkeep->destinations);
    while (d != NULL) {
        struct team_destination *next = d->hh.next;
        if (d->is_needed) {
            d->is_needed = false;
            HASH_ADD_STR(a->upkeep->destinations, text, d);
        } else {
            free(d);
        }
        d = next;
    }
}

void alert_destinations_forget(struct authority *a)
{
    prune_destinations(a);
}

void authority_destination_attempted(struct authority *a, const char *destination,
                                     const char *failure)
{
    if (a->leader_since_ms == 0) {
        return;
    }
    struct team_destination *d = find_destination(a, destination);
    if (d == NULL) {
        d = add_destination(a, destination);
    }
    d->state = failure == NULL ? DESTINATION_RECOVERED : DESTINATION_FAILING;
    text_copy(d->cause, sizeof d->cause, blob_str(failure == NULL ? "" : failure));
}

bool authority_destination_is_failing(const struct authority *a, const char *destination)
{
    const struct team_destination *d = find_destination(a, destination);
    return a->leader_since_ms != 0 && d != NULL && d->state != DESTINATION_RECOVERED;
}

/* A destination can be longer than the subject of an alert. */
static void format_subject(const char *destination, char ret[UUID_TEXT_MAX])
{
    uint8_t hash[PKI_HASH_BYTES];
    pki_sha256(blob_str(destination), hash);
    const struct uuid id = uuid_make(0, hash);
    uuid_format(&id, ret);
}

/* The probe omits the team, because several teams can share a destination. */
static void probe_destination(struct authority *a, const struct team_destination *d)
{
    const struct uuid id = uuid_new();
    struct mp_writer w;
    struct mp_doc fields;
    AUTO_BUF(doc, 1024);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &fields);
    mp_doc_uuid(&w, &fields, "id", &id);
    mp_doc_uuid(&w, &fields, "cluster_id", &a->cfg.cluster_id);
    mp_doc_str(&w, &fields, "kind", ALERT_TEAM_DESTINATION);
    mp_doc_str(&w, &fields, "severity", "warn");
    mp_doc_str(&w, &fields, "title", "Notifications to this destination are failing");
    mp_doc_str(&w, &fields, "detail", "Notifications of earlier access requests may be missing.");
    mp_doc_str(&w, &fields, "next", "rap access list");
    mp_doc_time(&w, &fields, "ended_at", authority_now_ms(a));
    mp_doc_int(&w, &fields, "told", ALERT_TELLING_OVER);
    mp_doc_end(&w, &fields);
    CHECK(doc.err == 0);
    a->cfg.tell_team(a->cfg.data, buf_blob(&doc), d->text);
}

static void append_finding(struct findings *f, const struct finding *one)
{
    if (f->count < FINDINGS_MAX) {
        f->all[f->count++] = *one;
    }
}

static void report_destination(struct findings *f, const struct team_destination *d,
                               const char *subject_id, const char *team)
{
    struct finding one = {.kind = ALERT_TEAM_DESTINATION,
                          .severity = d->state == DESTINATION_FAILING ? "warn" : NULL,
                          .hold_ms = DESTINATION_HOLD_MS};
    text_copy(one.subject_id, sizeof one.subject_id, blob_str(subject_id));
    text_copy(one.subject_name, sizeof one.subject_name, blob_str(team));
    (void)snprintf(one.title, sizeof one.title, "Notifications to %s of team %s are failing",
                   d->text, team);
    (void)snprintf(one.detail, sizeof one.detail,
                   "Its reviewers are not notified of access requests. Cause: %s", d->cause);
    (void)snprintf(one.next, sizeof one.next, "rap team show %s", team);
    append_finding(f, &one);
}

static void report_further_destinations(struct findings *f, size_t count, const char *teams)
{
    struct finding all = {
        .kind = ALERT_TEAM_DESTINATION, .severity = "warn", .hold_ms = DESTINATION_HOLD_MS};
    (void)snprintf(all.title, sizeof all.title, "Notifications to %zu more %s are failing", count,
                   count == 1 ? "team" : "teams");
    text_copy(all.detail, sizeof all.detail, blob_str(teams));
    (void)snprintf(all.next, sizeof all.next, "journalctl -u rap");
    append_finding(f, &all);
}

void alert_find_destinations(struct authority *a, struct findings *f)
{
    size_t named = alerts_open_with_subject(state_db(a), ALERT_TEAM_DESTINATION);
    size_t further = 0;
    if (a->cfg.tell_team == NULL || (named == 0 && a->upkeep->destinations == NULL)) {
        return;
    }
    AUTO_BUF(further_teams, (size_t)TEAMS_MAX * 256);
    struct db_stmt *st = team_destinations(state_db(a));
    while (db_step(st) == 1) {
        char subject_id[UUID_TEXT_MAX];
        const char *text = db_col_text(st, "notify");
        const char *team = db_col_text(st, "name");
        format_subject(text, subject_id);
        const bool is_open = alert_is_open(state_db(a), ALERT_TEAM_DESTINATION, subject_id);
        struct team_destination *d = find_destination(a, text);
        if (d == NULL && is_open) {
            d = add_destination(a, text);
        }
        if (d == NULL) {
            continue;
        }
        d->is_needed = is_open || d->state == DESTINATION_FAILING;
        if (!d->is_needed || d->state == DESTINATION_RECOVERED) {
            continue;
        }
        probe_destination(a, d);
        if (is_open || named < FINDINGS_NAMED_MAX) {
            named += !is_open;
            report_destination(f, d, subject_id, team);
        } else {
            buf_addf(&further_teams, "%s%s", further++ == 0 ? "Teams: " : ", ", team);
        }
    }
    db_done(st);
    if (further > 0) {
        report_further_destinations(f, further, buf_cstr(&further_teams));
    }
    prune_destinations(a);
}
