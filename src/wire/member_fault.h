/* Why one serving node cannot serve a connection that another member of its pool may be able to serve. A policy refusal has no
 * fault, and neither has a verdict of the target that is the same for every member. The numbers travel between nodes, and the
 * names appear in the API, so neither changes. */
#ifndef RAP_WIRE_MEMBER_FAULT_H
#define RAP_WIRE_MEMBER_FAULT_H

#include "base/base.h"

enum member_fault {
    MEMBER_FAULT_NONE = 0,
    MEMBER_FAULT_UNREACHABLE = 1,  /* the node cannot resolve the target or connect to it */
    MEMBER_FAULT_UNRESPONSIVE = 2, /* the target accepts, but does not speak its protocol */
    MEMBER_FAULT_SECRET = 3,       /* missing, unreadable, malformed or pinned to another target */
    MEMBER_FAULT_TLS = 4,          /* the handshake fails, or the certificate is not trusted */
    MEMBER_FAULT_CREDENTIAL = 5,   /* the target has counted a failed login */
    MEMBER_FAULT_RECORDING = 6,    /* recording is required, and the node cannot record */
    MEMBER_FAULT_BUSY = 7,         /* the node is at one of its limits */
    MEMBER_FAULT_UNABLE = 8,       /* any other reason, such as a lost control plane */
};

/* Returns "" for MEMBER_FAULT_NONE. */
const char *member_fault_name(enum member_fault fault);
/* A number that only a newer version knows becomes MEMBER_FAULT_UNABLE. */
enum member_fault member_fault_from_wire(uint64_t number);

/* A frame that reports a fault after the stream has opened. The serving node sends it only if the request has `fault_notices`. It
 * precedes the error for the client, and the entry node does not pass it on. */
#define MEMBER_FAULT_NOTICE_BYTES 2
struct blob member_fault_put_notice(enum member_fault fault,
                                    uint8_t out[MEMBER_FAULT_NOTICE_BYTES]);
/* Returns MEMBER_FAULT_NONE for any other frame. */
enum member_fault member_fault_of_notice(struct blob frame);

#endif
