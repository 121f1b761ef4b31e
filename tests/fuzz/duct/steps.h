/* What the steps of an input of fuzz_duct mean (support/script.h). */
#ifndef RAP_TESTS_FUZZ_DUCT_STEPS_H
#define RAP_TESTS_FUZZ_DUCT_STEPS_H

#include "wire/messages/access_msg.h"

enum duct_action {
    /* The entry node, on one of its streams */
    ENTRY_OPEN,    /* an access_request, whose `ask` the target signs */
    ENTRY_FRAME,   /* any frame */
    ENTRY_DATA,    /* the target adds the kind and the next position */
    ENTRY_PACKET,  /* a frame of vpn/packets.h; the target also adds its length */
    ENTRY_END,     /* the client sends no more */
    ENTRY_CONFIRM, /* all that has arrived */
    ENTRY_STALL,   /* the stream becomes busy, or drains */
    ENTRY_CLOSE,
    /* A service or a desktop worker, on one of the connections in the order of dialling */
    SERVICE_SEND,
    SERVICE_STALL, /* it stops reading, or continues */
    SERVICE_CLOSE,
    /* sshd or an SSH recorder, on one of the connections to the local socket */
    LOCAL_OPEN, /* an access_request; recording_id defaults to the latest session */
    LOCAL_FRAME,
    LOCAL_CLOSE,
    /* The neighbours of the subnet router */
    SUBNET_PACKET,
    NET_HELPER_TEXT,
    STANDBY_CALL,  /* a vpn_ask of the other router */
    TENURE_ANSWER, /* the vpn_word that the leader and the other router give from now on */
    /* The serving node itself */
    NODE_CONFIGURE, /* the argument has bits of enum node_setting */
    NODE_WAIT,      /* for the square of the argument, times WAIT_UNIT_MS */
    NODE_RESTART,
    DUCT_ACTIONS
};

#define WAIT_UNIT_MS 10
#define BULK_BYTES (60U << 10)

/* The lowest bits of an argument select the stream or connection. */
#define SLOTS 4
enum step_flag {
    STEP_UNSIGNED = 4,   /* ENTRY_OPEN */
    STEP_OTHER_NODE = 8, /* ENTRY_OPEN: the leases are not for this entry node */
    STEP_ABRUPT = 16,    /* ENTRY_CLOSE, SERVICE_CLOSE */
    STEP_BULK = 32,      /* ENTRY_DATA, SERVICE_SEND: the payload is repeated to BULK_BYTES */
};

enum node_setting {
    SETTING_ROUTER = 1,
    SETTING_NO_LEASES = 2,
    SETTING_NARROW_GRANTS = 4, /* no SSH account, no clipboard, and sessions of a minute */
    SETTING_CUT_OFF = 8,
    SETTING_DISK_FULL = 16,
    SETTING_SERVICES_DOWN = 32,
};

/* The node has a lease for each of these resources. */
enum served_resource {
    SERVED_TCP = 1,
    SERVED_SSH, /* with required recording */
    SERVED_HTTP,
    SERVED_POSTGRES,
    SERVED_MYSQL,
    SERVED_DESKTOP,
    SERVED_SUBNET,
    SERVED_FILTERED_SUBNET, /* the same subnet, with access rules */
    SERVED_INTERNET,
    SERVED_WIREGUARD_PEER,
    SERVED_END
};
#define SERVED_NAME "resource"
#define SSH_ACCOUNT "dev"

/* A lease and its resource have the number of the served_resource. */
#define NUMBERED_ID(number) ((struct uuid){{(uint8_t)(number)}})
#define CLUSTER_ID NUMBERED_ID('c')
#define SERVING_NODE_ID NUMBERED_ID('s')
#define ENTRY_NODE_ID NUMBERED_ID('e')
#define STANDBY_NODE_ID NUMBERED_ID('r')

#endif
