/* The alert about an ingress node that cannot get or renew an HTTPS certificate by ACME. */
#include "authority/maintenance/alerts.h"
#include "authority/nouns/network/acme.h"
#include "base/clock.h"

/* An open alert changes only with its title, so the title has the start of the cause, without a URL or the CA's details. */
static int cause_summary_len(const char *cause)
{
    const char *url = strstr(cause, " at https://");
    const size_t len = strcspn(cause, ":");
    return (int)(url != NULL && url < cause + len ? (size_t)(url - cause) : len);
}

void alert_find_acme(struct fsm *fsm, int64_t now_ms, struct findings *f)
{
    struct db_stmt *st = acme_problems(fsm_db(fsm), now_ms);
    while (db_step(st) == 1) {
        char end[CLOCK_TEXT_MAX];
        const char *cause = db_col_text(st, "problem");
        const int64_t expires_ms = db_col_int(st, "expires_at");
        struct finding *one = findings_add(f, "acme", db_col_text(st, "node_id"),
                                           db_col_text(st, "node_name"),
                                           expires_ms > now_ms ? "warn" : "bad");
        clock_format(expires_ms, end);
        (void)snprintf(
            one->title, sizeof one->title, "%s cannot %s the HTTPS certificate for %s%s: %.*s",
            one->subject_name, expires_ms != 0 ? "renew" : "get", db_col_text(st, "name"),
            db_col_int(st, "total") > 1 ? " and others" : "", cause_summary_len(cause), cause);
        (void)snprintf(one->detail, sizeof one->detail, "Cause: %s.%s%s%s Run `rap doctor` there.",
                       cause, expires_ms != 0 ? " Valid until " : "", expires_ms != 0 ? end : "",
                       expires_ms != 0 ? "." : "");
        (void)snprintf(one->next, sizeof one->next, "rap cluster certificates");
    }
    db_done(st);
}
