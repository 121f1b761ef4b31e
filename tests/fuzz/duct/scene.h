/* The serving node of fuzz_duct, and the mocks of its neighbours. */
#ifndef RAP_TESTS_FUZZ_DUCT_SCENE_H
#define RAP_TESTS_FUZZ_DUCT_SCENE_H

#include "fuzz/duct/steps.h"
#include "fuzz/support/mock_socket.h"
#include "fuzz/support/script.h"
#include "fuzz/support/seed.h"
#include "fuzz/support/clock/clock.h"
#include "fuzz/support/wrap.h"

#include "agent/access/access.h"

struct scene {
    uv_loop_t loop;
    struct pki_key *device_key;
    char *socket_path;
    struct config config;
    unsigned settings; /* enum node_setting */
    struct uuid latest_session_id;
};
extern struct scene scene;

typedef void scene_step_fn(const struct script_step *step);

/* node.c */
void scene_begin(void);
void scene_end(void);
/* Runs the node and the mocks until all of them wait for input or time. */
void scene_settle(void);
/* Calls `cb` on a later turn, with a copy of the answer. */
void scene_answer_later(access_answered cb, void *data, struct blob answer);
scene_step_fn step_configure, step_wait, step_restart;

/* configuration.c: makes the next scene.config from scene.settings. */
void scene_write_config(void);
/* A route policy of the subnet refuses 10.20.7.0/24. */
#define REFUSED_NETWORK ((struct vpn_network){.base = 0x0a140700, .mask = 0xffffff00})

/* entry_node.c */
scene_step_fn step_entry_open, step_entry_frame, step_entry_data, step_entry_packet, step_entry_end,
    step_entry_confirm, step_entry_stall, step_entry_close;

/* services.c: appends the payload, as STEP_BULK specifies. */
void step_put_payload(const struct script_step *step, struct buf *out);

/* services.c, sshd.c and subnet.c. Each X_receive returns whether anything has arrived. */
bool mock_services_receive(void);
void mock_services_reset(void);
scene_step_fn step_service_send, step_service_stall, step_service_close;

bool mock_sshd_receive(void);
void mock_sshd_reset(void);
scene_step_fn step_local_open, step_local_frame, step_local_close;

void scene_router_open(void);
void scene_router_configure(void);
int scene_router_join(void *data, const struct config_lease *l, struct duct_plug **ret,
                      struct errmsg *em);
void scene_router_close(void);
bool mock_subnet_receive(void);
scene_step_fn step_subnet_packet, step_net_helper_text, step_standby_call, step_tenure_answer;

/* host.c: discards what the node has left for its next process. */
void mock_handover_reset(void);

#endif
