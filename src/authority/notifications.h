/* What the sender of notifications (authority_config.tell) asks an authority, and reports to it. */
#ifndef RAP_AUTHORITY_NOTIFICATIONS_H
#define RAP_AUTHORITY_NOTIFICATIONS_H

#include "base/id.h"
#include "wire/nouns/access.h"
#include "wire/nouns/team.h"

struct authority;

#define ALERT_ACCESS_REQUEST "access_request"
/* The kind of the alert about a failing destination of a team. With a destination, a notification of this kind is a
 * probe, which the state does not track. */
#define ALERT_TEAM_DESTINATION "team_destination"

/* Where the reviewers of an access request receive notifications, without repetitions. "" stands for the default
 * channels. */
struct request_destinations {
    size_t count;
    char names[ACCESS_REQUEST_TEAMS_MAX][TEAM_NOTIFY_MAX_BYTES + 1];
};

/* An alert, as this authority's copy of the state has it. */
struct alert_status {
    unsigned told; /* enum alert_told; ALERT_TOLD_OVER if the alert is deleted */
    unsigned
        unsent; /* the default channels that lack the notification that `told` records as sent */
    bool ended; /* the alert is resolved, or its access request is no longer pending */
    struct request_destinations destinations;
};

/* request_id is "" unless the alert is about one access request. */
void authority_alert_status(struct authority *a, const struct uuid *alert_id,
                            const char *request_id, struct alert_status *ret);

/* Reports an attempt to notify a team's destination. `failure` is its cause, or NULL after a success. */
void authority_destination_attempted(struct authority *a, const char *destination,
                                     const char *failure);
/* Whether this authority leads, and waits for a team's destination to recover. */
bool authority_destination_is_failing(const struct authority *a, const char *destination);

#endif
