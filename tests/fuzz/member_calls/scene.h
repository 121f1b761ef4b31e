/* The cluster and the steps of fuzz_member_calls. */
#ifndef RAP_TESTS_FUZZ_MEMBER_CALLS_SCENE_H
#define RAP_TESTS_FUZZ_MEMBER_CALLS_SCENE_H

#include "fuzz/support/authority/device.h"
#include "fuzz/support/authority/mock_fabric.h"
#include "fuzz/support/authority/offline.h"

enum action {
    /* Calls. The argument is an enum caller. */
    HEARTBEAT,
    RENEW,
    VPN,
    FORGERY,
    ACCESS,
    SIGNED_ACCESS, /* the target adds the signature of the user's device */
    /* Streams. The argument is an enum caller, plus CALLER_COUNT for its second stream. */
    OPEN_CONFIG,
    OPEN_COPIES,
    SEND_FRAME,
    TOGGLE_READING,
    CLOSE_STREAM,
    /* The surroundings. */
    WAIT,
    ADMIN_VIEW,   /* enum view */
    ADMIN_CHANGE, /* enum change */
    /* Calls that the fabric accepts only from another authority. The argument is an enum caller. */
    WITNESS,
    FORWARDED, /* an op_request, whose user's request the target signs */
    ACTION_COUNT
};

enum caller {
    SERVER,   /* has roles, a resource, a workload and a subnet */
    STANDBY,  /* the other router of the subnet */
    IMPOSTOR, /* has a certificate with the server's id, but not the enrolled key */
    CALLER_COUNT
};

enum view {
    VIEW_NODE,
    VIEW_SERVICES,
    VIEW_HEARTBEATS,
    VIEW_SUMMARY,
    VIEW_ROLES,
    VIEW_RESOURCES,
    VIEW_WORKLOAD,
    VIEW_LINKS,
    VIEW_ROUTES,
    VIEW_SUBNETS,
    VIEW_SESSIONS,
    VIEW_ALERTS,
    VIEW_AUDIT,
    VIEW_EXPLANATION,
    VIEW_CERTIFICATES,
};
enum change {
    DISABLE_SERVER,
    REVOKE_SERVER,
    END_STORAGE_ROLE,
    DELETE_SUBNET,
    CHANGE_MESH,
    TURN_ON_ACME
};

struct scene {
    const struct cluster *cluster;
    struct fabric_peer callers[CALLER_COUNT];
    struct test_device device, invited_device;
    struct uuid resource_id, workload_id, subnet_id, device_id, lease_id, session_id;
    int64_t now_ms;
    uint64_t log_index;
};

/* Creates the cluster on the first call. */
const struct scene *scene_get(void);
/* Sends an access_request to the service "lease", after the user's device has signed the part that its verb needs. */
void scene_call_signed(const struct fabric_peer *from, struct blob request, mock_reply_fn *reply);
/* The same for an op_request to the service "op". Without a user's request, it may only ask for the log index, because
 * the local administrator's methods can write files and start programs. */
void scene_forward(const struct fabric_peer *from, struct blob request, mock_reply_fn *reply);
/* Appends the witness_statement that the authority signs after its start. */
void scene_write_statement(struct buf *out);

#endif
