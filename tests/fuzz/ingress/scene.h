/* The script of fuzz_ingress, and the mocks around its two nodes. */
#ifndef RAP_TESTS_FUZZ_INGRESS_SCENE_H
#define RAP_TESTS_FUZZ_INGRESS_SCENE_H

#include "fuzz/support/web/steps.h"
#include "node/web_ingress/ingress.h"

enum ingress_action {
    DO_CONNECT = WEB_ACTIONS, /* the option is an enum ingress_port */
    DO_TOGGLE,                /* the argument is an enum condition */
    DO_HELLO, /* opens a stream to the authority, with the payload as its first frame */
    DO_BREAK_STREAMS,
    INGRESS_ACTIONS
};

enum ingress_port { PORT_443, PORT_80, PORT_8443 };

/* Deviations from a healthy ingress node with default options. */
enum condition {
    NO_ROLE,
    ROLE_REVOKED, /* known only to the authority */
    IS_AUTHORITY,
    UNREACHABLE,
    BEHIND,
    CUT_OFF,
    HAS_URL_OPTIONS,
    HAS_PORT_OPTION,
    PROCESS_FAILS, /* the HTTPS process cannot start */
    PROCESS_HANGS,
    NO_QUORUM,      /* at any authority */
    SECOND_REFUSES, /* only the second authority lacks a quorum */
    PROBES_DENIED,  /* by an intent */
    CONDITIONS
};
extern bool conditions[CONDITIONS];

/* --- node.c: the rest of the daemon. Each connection that reaches an API server becomes a server peer. --- */
enum { EDGE_NODE = 1, FIRST_AUTHORITY, SECOND_AUTHORITY }; /* for test_uuid */
/* Builds the ingress node's configuration from the conditions. */
const struct config *mock_config_update(void);

/* --- process.c: the ingress node's HTTPS process with the real proxy, and the channel to it --- */
void mock_process_open(struct node *edge);
/* Returns whether it has more work. */
bool mock_process_turn(void);
/* Tells the daemon that the process is gone, and ends the proxy's streams. */
void mock_process_disconnect(void);
/* To be called when the listeners and all connections are closed. */
void mock_process_close(void);

/* --- fabric.c: streams and calls in memory. They all lead to the node that has registered their service last. --- */
void mock_fabric_send_hello(struct blob frame);
void mock_fabric_break(void);
/* Returns whether it has delivered an event. */
bool mock_fabric_move(void);

#endif
