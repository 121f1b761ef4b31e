/* A serving node, from the entry node's streams to the services: the checks of a lease, ducts, credential injection,
 * SSH recording, desktops, the subnet router and the handover at a restart. duct/steps.h defines the input.
 *
 * The fabric, the authorities and the host are mocks. Each connection that the node dials is a socket pair. */
#include "fuzz/duct/scene.h"
#include "fuzz/fuzz.h"

static void run_duct_step(void *data, const struct script_step *step)
{
    static scene_step_fn *const actions[DUCT_ACTIONS] = {
        [ENTRY_OPEN] = step_entry_open,       [ENTRY_FRAME] = step_entry_frame,
        [ENTRY_DATA] = step_entry_data,       [ENTRY_PACKET] = step_entry_packet,
        [ENTRY_END] = step_entry_end,         [ENTRY_CONFIRM] = step_entry_confirm,
        [ENTRY_STALL] = step_entry_stall,     [ENTRY_CLOSE] = step_entry_close,
        [SERVICE_SEND] = step_service_send,   [SERVICE_STALL] = step_service_stall,
        [SERVICE_CLOSE] = step_service_close, [LOCAL_OPEN] = step_local_open,
        [LOCAL_FRAME] = step_local_frame,     [LOCAL_CLOSE] = step_local_close,
        [SUBNET_PACKET] = step_subnet_packet, [NET_HELPER_TEXT] = step_net_helper_text,
        [STANDBY_CALL] = step_standby_call,   [TENURE_ANSWER] = step_tenure_answer,
        [NODE_CONFIGURE] = step_configure,    [NODE_WAIT] = step_wait,
        [NODE_RESTART] = step_restart,
    };
    (void)data;
    actions[step->action](step);
    scene_settle();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    scene_begin();
    script_run(blob_of(data, size), DUCT_ACTIONS, run_duct_step, NULL);
    scene_end();
    return 0;
}
