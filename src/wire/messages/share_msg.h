/* The limits that a node divides into shares (base/share_table.h). A heartbeat lists those of which a party has nearly used its
 * share, and the leader raises an alert for each. */
#ifndef RAP_WIRE_SHARE_MSG_H
#define RAP_WIRE_SHARE_MSG_H

#include "base/share_table.h"
#include "wire/msg.h"

/* The name in metrics and in the kind of the alert, and the words of the alert. Heartbeats carry the position, so only append. */
#define SHARED_LIMITS(X)                                                      \
    X(PROXY, "proxy_connections", "connections to web applications")          \
    X(INGRESS, "ingress_connections", "active connections to the web ingress") \
    X(DOWNLOADS, "downloads", "concurrent package downloads")                 \
    X(TERMINALS, "terminals", "browser terminals")                            \
    X(VNC, "vnc_desktops", "VNC desktops")                                    \
    X(RDP, "rdp_desktops", "RDP desktops")                                    \
    X(FALLBACK, "fallback_connections", "HTTPS fallback connections")
#define X(id, name, words) SHARED_##id,
enum shared_limit { SHARED_LIMITS(X) SHARED_LIMITS_COUNT };
#undef X

#define SHARE_SAMPLES_MAX 32

#define SHARE_SAMPLE_FIELDS(X, T)                                  \
    X(T, 1, U64, limit, 0, 0) /* enum shared_limit */              \
    X(T, 2, U64, kind, 0, 0)  /* enum share_kind, of the party */  \
    X(T, 3, STR, name, SHARE_NAME_MAX_BYTES, 0)                    \
    X(T, 4, U64, held, 0, 0)                                       \
    X(T, 5, U64, share, 0, 0)
MSG_DECLARE(share_sample, SHARE_SAMPLE_FIELDS)

#endif
