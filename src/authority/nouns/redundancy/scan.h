/* What the searches for single points of failure share: the nodes that they have looked at, and the entries that they have found. */
#ifndef RAP_AUTHORITY_NOUNS_REDUNDANCY_SCAN_H
#define RAP_AUTHORITY_NOUNS_REDUNDANCY_SCAN_H

#include "authority/nouns/redundancy/single_points.h"

#include <uthash.h>

/* In the order of the list. Each kind has a name and a text in scan.c. */
enum single_point_kind {
    SINGLE_QUORUM,
    SINGLE_SIGNING,
    SINGLE_API_LISTENER,
    SINGLE_HTTPS_FALLBACK,
    SINGLE_PEERING,
    SINGLE_API_URL,
    SINGLE_WEB_INGRESS,
    SINGLE_SSO,
    SINGLE_ALERT_DELIVERY,
    SINGLE_AUDIT_FEED,
    SINGLE_MIRROR,
    SINGLE_RELAY,
    SINGLE_ENTRY_NODE,
    SINGLE_INTENT,
    SINGLE_REQUIRED_ROLE,
    SINGLE_WIREGUARD_GATEWAY,
    SINGLE_SUBNET,
    SINGLE_EXIT_NODE,
    SINGLE_SITE_LINK,
    SINGLE_POOL,
    SINGLE_DESKTOP,
    SINGLE_RESOURCE,
};
#define SINGLE_POINT_KINDS (SINGLE_RESOURCE + 1)

enum node_presence { PRESENCE_ONLINE, PRESENCE_OFFLINE, PRESENCE_DISABLED, PRESENCE_REVOKED };

struct single_point;

struct scanned_node {
    char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
    struct uuid uuid;
    enum node_presence presence;
    struct node_observation observed;
    struct single_point *points[SINGLE_POINT_KINDS];
    UT_hash_handle hh;
};

struct redundancy_scan {
    struct fsm *fsm;
    struct db *db;
    const struct single_point_observer *observer;
    struct scanned_node *nodes;
    struct scanned_node *authorities[AUTHORITIES_MAX]; /* by name */
    size_t authorities_count;
    int64_t host_services; /* resources whose target is their serving node */
    int rc;                /* the first error of the database */
};

void scan_fini(struct redundancy_scan *s);
/* Whether the statement has another row. An error ends the rows, and is kept in s->rc. */
bool scan_step(struct redundancy_scan *s, struct db_stmt *st);
/* Never NULL: an unknown node counts as revoked. The result is valid until scan_fini. */
struct scanned_node *scan_node(struct redundancy_scan *s, const char *node_id);
/* Copies a text from the facts that the node reports about itself, or "". */
void scan_fact(struct redundancy_scan *s, const struct scanned_node *n, const char *key, char *out,
               size_t size);

/* Counts the nodes that can each provide one service. Initialize it to zero. */
struct providers {
    unsigned working;
    struct scanned_node *last_working;
    const struct scanned_node *broken; /* the first one that could be repaired; may be NULL */
    char cause[HEALTH_DETAIL_MAX + 1]; /* of `broken`, if that node is online */
};
/* verdict may be NULL. Returns whether the node works. */
bool providers_add(struct providers *p, struct scanned_node *n,
                   const struct service_verdict *verdict);
bool providers_add_role(struct redundancy_scan *s, struct providers *p, struct scanned_node *n,
                        const char *role);

/* Returns the node's entry of this kind, and creates it if necessary. */
struct single_point *single_point_at(struct scanned_node *n, enum single_point_kind kind);
/* Returns the entry of the only working provider, or NULL if there are none or several. If another provider is broken, its repair
 * becomes the remedy. */
struct single_point *single_point_if_alone(const struct providers *p, enum single_point_kind kind);
/* The next four accept a NULL entry. The first remedy of an entry stays, and every entry needs one. */
void single_point_advise_repair(struct single_point *point, const struct providers *p);
void single_point_add_subject(struct single_point *point, const char *name);
/* The remedy reads "ADVICE `COMMAND`", or is the command alone if the advice is "". */
void single_point_advise(struct single_point *point, const char *advice, const char *command, ...)
    PRINTF_LIKE(3, 4);
/* Adds a remark in parentheses to the entry's text. The first one stays. */
void single_point_remark(struct single_point *point, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Writes the members items, omitted, host_services_count and unreported_count. */
void scan_put(const struct redundancy_scan *s, struct mp_writer *w, struct mp_doc *d);

/* The searches, each in the file of its name. */
void scan_authorities(struct redundancy_scan *s);
void scan_https(struct redundancy_scan *s);
void scan_network(struct redundancy_scan *s);
void scan_resources(struct redundancy_scan *s);

#endif
