/* Alerts: what wants somebody's attention now (alert_find.c), held against the open ones in the state (alerts.c). */
#ifndef RAP_AUTHORITY_ALERTS_H
#define RAP_AUTHORITY_ALERTS_H

#include "authority/authority_impl.h"

#define FINDINGS_MAX 400
#define FINDINGS_NAMED_MAX 20 /* of a kind; more are one alert with a number */

struct finding {
    char kind[ALERT_KIND_MAX_BYTES + 1];
    char subject_id[65]; /* "": the cluster */
    char subject_name[NAME_MAX_BYTES + 1];
    const char
        *severity; /* "bad", "warn"; NULL: nobody knows whether it is so, and nothing changes */
    char title[ALERT_TEXT_MAX_BYTES + 1];
    char detail[ALERT_TEXT_MAX_BYTES + 1];
    char next[ALERT_TEXT_MAX_BYTES + 1];
    uint32_t hold_ms; /* it has to be so for that long */
};
struct findings {
    size_t count;
    struct finding all[FINDINGS_MAX];
};

/* Appends a finding, whose texts the caller then writes. Never returns NULL: if the list is full, the result is a spare that nothing
 * reads. */
struct finding *findings_add(struct findings *f, const char *kind, const char *subject_id,
                             const char *name, const char *severity);

/* As the leader sees it. */
void alert_find(struct authority *a, struct findings *ret);
/* alert_peers.c: the findings about all peerings, and about one. */
struct peering;
void alert_find_peers(struct authority *a, struct findings *f);
void alert_find_peering(const struct peering *p, int64_t now_ms, struct findings *f);
/* alert_enforcement.c */
void alert_find_enforcement(struct fsm *fsm, struct findings *f);
/* alert_acme.c */
void alert_find_acme(struct fsm *fsm, int64_t now_ms, struct findings *f);
/* alert_devices.c */
void alert_find_devices(struct fsm *fsm, int64_t now_ms, struct findings *f);
/* alert_feeds.c */
void alert_find_feeds(struct fsm *fsm, int64_t now_ms, struct findings *f);
/* alert_grants.c. An open alert of this kind lasts until this leader has examined every grant. */
void alert_find_grants(struct authority *a, struct findings *f);
bool alert_grant_lasts(struct authority *a, const char *kind);
void alert_grants_forget(struct authority *a);
/* alert_outdated.c */
#define ALERT_NODE_OUTDATED "node_outdated"
void alert_find_outdated(struct fsm *fsm, struct findings *f);
/* alert_recording_shares.c. An open alert of these kinds lasts until every node has reported to this leader. */
void alert_find_recording_shares(struct authority *a, struct findings *f);
bool alert_recording_share_lasts(struct authority *a, const char *kind);
/* alert_scim.c */
void alert_find_scim(struct fsm *fsm, int64_t now_ms, struct findings *f);
/* alert_shares.c. The second function is as alert_lasts, and returns false for other kinds. */
void alert_find_shares(struct authority *a, struct findings *f);
bool alert_share_lasts(struct authority *a, const char *kind, const char *subject_id);
/* alert_time_zones.c */
void alert_find_time_zones(struct fsm *fsm, int64_t now_ms, struct findings *f);
/* alert_find.c. The range for personal accounts has no free UID. */
void alert_find_unix_uids(struct fsm *fsm, struct findings *f);
/* alert_workload_data.c */
void alert_find_workload_data(struct fsm *fsm, struct findings *f);
/* release_alerts.c: adds the alerts about releases, channels and pinned nodes. */
void release_alerts_find(struct authority *a, struct findings *f);
/* For an open alert that was not found again: whether its cause lasts among too many to be named, or nobody can know
 * yet. */
bool alert_lasts(struct authority *a, const char *kind, const char *subject_id);
/* alerts.c: whether an open alert that is not among the findings stays open. A full list may have had no room for it. */
bool alert_may_last(struct authority *a, const struct findings *f, const char *kind,
                    const char *subject_id);

/* alert_destinations.c: adds the alerts about failing destinations of teams, and probes those destinations. */
void alert_find_destinations(struct authority *a, struct findings *f);
void alert_destinations_forget(struct authority *a);
/* alert_requests.c: removes the severity from the findings of new access requests that have to wait for their alert. */
#define REQUEST_ALERTS_MAX 300 /* of ALERTS_OPEN_MAX */
#define REQUEST_ALERTS_AT_ONCE 8 /* half of the commands of one comparison */
void alert_defer_requests(struct db *db, struct findings *f);
/* As alert_lasts, but without a scan of all pending requests. */
bool alert_request_lasts(struct authority *a, const char *subject_id);
/* notifications.c: passes the notifications that are due to the node. */
void notifications_claim(struct authority *a);

/* alert_observed.c: the same two functions for roles, workloads, health checks, configuration copies and access requests. */
void alert_find_observed(struct authority *a, struct findings *f);
bool alert_observed_lasts(struct authority *a, const char *kind, const char *subject_id);

#endif
