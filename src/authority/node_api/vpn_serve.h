/* Who leads to networks, live: part of authority_impl.h. */
#ifndef RAP_AUTHORITY_VPN_SERVE_H
#define RAP_AUTHORITY_VPN_SERVE_H

#include "wire/messages/vpn_msg.h"

struct authority;
struct vpn_live;

void vpn_serve(struct authority *a);
void vpn_serve_fini(struct authority *a);
/* "running", "waiting", "blocked", "unknown", as its owner said last; detail: why, or why a running
 * network lacks IPv6. On the leader. */
const char *vpn_live_state(const struct authority *a, const struct uuid *vpn_id,
                           char ret_detail[VPN_DETAIL_MAX + 1]);

#endif
