/* The state of split DNS on a client, for the warnings of `rap connect` and for `rap doctor`.
 *
 * `rap connect` serves a tunnel's report on an abstract Unix socket, which belongs to the network namespace and disappears
 * with the process. Any local user could take that address first, so a report has no free text. */
#ifndef RAP_CLIENT_VPN_DNS_REPORT_H
#define RAP_CLIENT_VPN_DNS_REPORT_H

#include "wire/split_dns.h"

/* Why some settings of the lease are not in force. */
enum dns_obstacle {
    DNS_OBSTACLE_NONE,
    DNS_OBSTACLE_NOT_ALLOWED, /* by /etc/rap/networks */
    DNS_OBSTACLE_OTHER = 3,   /* the numbers travel between releases */
};

struct dns_report {
    enum dns_obstacle obstacle;
    struct split_dns leased, applied;
};

/* Returns a non-blocking listener, or -1. */
int dns_report_listen(const char *device);
/* Sends the report to one waiting reader. */
void dns_report_serve(int listener, const struct dns_report *report);
/* -ERR_NOT_FOUND: the tunnel serves no valid report. -ERR_TIMEOUT: its process does not respond. */
int dns_report_read(const char *device, unsigned timeout_ms, struct dns_report *ret);

/* The first domain of the lease that is not in force, or NULL. */
const char *dns_report_missing_domain(const struct dns_report *report);

struct dns_warning {
    const char *code;
    char text[384], next[256];
};
/* Finds what on this host conflicts with the applied settings, or keeps short names from working. It may block briefly. */
void dns_report_warnings(const char *device, const struct dns_report *report,
                         void (*found)(void *data, const struct dns_warning *warning), void *data);

#endif
