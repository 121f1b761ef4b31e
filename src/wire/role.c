#include "wire/nouns/role.h"

#include "base/text.h"
#include "wire/cmd.h"

/* The purpose of the roles that have no built-in function. */
#define FOR_WORKLOADS "runs the workloads that select this role"

const struct role_kind role_kinds[] = {
    {"entry-node", "can_accept_client_ingress", "relays the traffic of clients", ROLE_SCOPE_INGRESS,
     NULL},
    {"relay-node", "can_route_mesh", "forwards for nodes that cannot reach each other",
     ROLE_SCOPE_RELAY, NULL},
    {"rdp-worker", "can_run_rdp_worker", "serves RDP desktops to browsers", ROLE_SCOPE_EGRESS,
     NULL},
    {"vnc-worker", "can_run_vnc_worker", "serves VNC desktops to browsers", ROLE_SCOPE_EGRESS,
     NULL},
    {"vpn-exit", "can_run_vpn_exit", "acts as an exit node to the internet", ROLE_SCOPE_EGRESS,
     NULL},
    {"vpn-connector", "can_run_vpn_connector", "acts as a subnet router for a private network",
     ROLE_SCOPE_EGRESS, NULL},
    {"file-storage-cache", "can_run_file_cache", FOR_WORKLOADS, ROLE_SCOPE_PLAIN, "container"},
    {"update-cache", "can_run_update_cache", "caches releases for the nodes of its site",
     ROLE_SCOPE_PLAIN, NULL},
    {"video-relay", "can_run_video_relay", FOR_WORKLOADS, ROLE_SCOPE_RELAY, "container"},
    {"core-mesh", "can_route_mesh", "acts as a backbone relay with many links", ROLE_SCOPE_RELAY,
     NULL},
    {"web-ingress", "can_accept_client_ingress",
     "serves the web console and web applications to browsers", ROLE_SCOPE_INGRESS, NULL},
    {"admin-runtime", "", FOR_WORKLOADS, ROLE_SCOPE_PLAIN, "native"},
    {"config-storage", "can_run_file_cache",
     "caches other nodes' configurations for control plane outages", ROLE_SCOPE_STORAGE, NULL},
    {"version-storage", "can_run_update_cache", "stores releases, in addition to the authorities",
     ROLE_SCOPE_STORAGE, NULL},
    {"audit-sink", "", FOR_WORKLOADS, ROLE_SCOPE_PLAIN, "native"},
    {WIREGUARD_ROLE, "", "connects devices that use a WireGuard app", ROLE_SCOPE_INGRESS, NULL},
    {DESKTOP_ROLE, "", "serves RDP and VNC desktops to browsers, after `rap workspace open`",
     ROLE_SCOPE_EGRESS, NULL},
    {"authority", "", "runs the control plane; only `rap authority add` assigns it",
     ROLE_SCOPE_AUTHORITY, NULL},
    {0},
};
_Static_assert(ARRAY_SIZE(role_kinds) == ROLE_KINDS_COUNT + 1, "ROLE_KINDS_COUNT is out of date");

const char *const desktop_adapters[] = {"rdp-worker", "vnc-worker", NULL};

const char *const capability_names[] = {
    "can_accept_client_ingress",
    "can_accept_node_ingress",
    "can_route_mesh",
    "can_egress_internet",
    "can_egress_private_network",
    "can_run_rdp_worker",
    "can_run_vnc_worker",
    "can_run_vpn_exit",
    "can_run_vpn_connector",
    "can_run_file_cache",
    "can_run_update_cache",
    "can_run_video_relay",
    NULL,
};

const struct role_kind *role_kind_named(struct blob role)
{
    const struct role_kind *k = role_kinds;
    while (k->name != NULL && !blob_equal(blob_str(k->name), role)) {
        k++;
    }
    return k->name == NULL ? NULL : k;
}

bool role_is_known(struct blob role)
{
    return role_kind_named(role) != NULL;
}

bool role_is_known_at(struct blob role, unsigned level)
{
    return role_is_known(role) &&
           (level >= LEVEL_30 || !blob_equal(role, blob_str(WIREGUARD_ROLE))) &&
           (level >= LEVEL_31 || !blob_equal(role, blob_str(DESKTOP_ROLE)));
}

int role_check(struct blob role, struct errmsg *em)
{
    const char *names[ARRAY_SIZE(role_kinds)];
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        names[i] = role_kinds[i].name;
    }
    const char *nearest = text_nearest_of(names, role);
    if (nearest != NULL && role_desktop_kind(blob_str(nearest)) != NULL) {
        nearest = DESKTOP_ROLE;
    }
    return role_is_known(role)
               ? 0
               : errmsg_set(
                     em, -ERR_ROLE_UNKNOWN,
                     "unknown node role \"%.*s\"%s%s%s: run `rap help node role add` to list "
                     "the roles",
                     (int)(role.len > 64 ? 64 : role.len), (const char *)role.data,
                     nearest == NULL ? "" : " (did you mean ", nearest == NULL ? "" : nearest,
                     nearest == NULL ? "" : "?)");
}

bool capability_is_known(struct blob capability)
{
    const char *const *name = capability_names;
    while (*name != NULL && !blob_equal(blob_str(*name), capability)) {
        name++;
    }
    return *name != NULL;
}

const char *role_capability(struct blob role)
{
    const struct role_kind *k = role_kind_named(role);
    return k == NULL ? "" : k->capability;
}

const char *role_desktop_kind(struct blob role)
{
    return blob_equal(role, blob_str("vnc-worker"))   ? "vnc"
           : blob_equal(role, blob_str("rdp-worker")) ? "rdp"
                                                      : NULL;
}
