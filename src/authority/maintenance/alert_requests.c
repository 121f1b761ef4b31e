/* Any user can create access requests, and each one is an alert. These rules leave room for the other alerts. */
#include "authority/maintenance/alerts.h"
#include "authority/notifications.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/operations/alert.h"

void alert_defer_requests(struct db *db, struct findings *f)
{
    const size_t open = alerts_open_with_subject(db, ALERT_ACCESS_REQUEST);
    size_t added = 0;
    for (struct finding *one = f->all; one < f->all + f->count; one++) {
        if (strcmp(one->kind, ALERT_ACCESS_REQUEST) != 0 || one->subject_id[0] == '\0' ||
            alert_is_open(db, one->kind, one->subject_id)) {
            continue;
        }
        if (added < REQUEST_ALERTS_AT_ONCE && open + added < REQUEST_ALERTS_MAX) {
            added++;
        } else {
            one->severity = NULL;
        }
    }
}

bool alert_request_lasts(struct authority *a, const char *subject_id)
{
    return access_request_is_pending(state_db(a), subject_id, authority_now_ms(a));
}
