#include "fuzz/duct/seeds.h"

#include "fuzz/duct/scene.h"

static struct buf seed_script = {.max = SIZE_MAX};

void seed_bytes(enum duct_action action, uint8_t argument, struct blob payload)
{
    script_add(&seed_script, (uint8_t)action, argument, payload);
}

void seed_step(enum duct_action action, uint8_t argument)
{
    seed_bytes(action, argument, blob_str(""));
}

void seed_message(enum duct_action action, const struct msg_desc *desc, const void *message)
{
    AUTO_BUF(payload, SIZE_MAX);
    msg_encode(desc, message, &payload);
    seed_bytes(action, 0, buf_blob(&payload));
}

void seed_request(enum served_resource resource, uint8_t argument, struct access_request rq)
{
    const struct access_ask ask = {.cluster_id = CLUSTER_ID,
                                   .entry_node_id = ENTRY_NODE_ID,
                                   .session_id = NUMBERED_ID(1),
                                   .resource = blob_str(SERVED_NAME),
                                   .asked_at_ms = 1,
                                   .ssh_key = resource == SERVED_SSH ? SEED_SSH_KEY : blob_str("")};
    AUTO_BUF(encoded_ask, ACCESS_ASK_MAX);
    AUTO_BUF(request, SIZE_MAX);
    msg_encode(&access_ask_desc, &ask, &encoded_ask);
    rq.verb = ACCESS_OPEN;
    rq.lease_id = NUMBERED_ID(resource);
    rq.ask = buf_blob(&encoded_ask);
    msg_encode(&access_request_desc, &rq, &request);
    seed_bytes(ENTRY_OPEN, argument, buf_blob(&request));
}

void seed_open(enum served_resource resource)
{
    SEED_REQUEST(resource, 0, .stream = 1, .speaks = DUCT_DATAGRAMS);
}

void seed_wait(unsigned ms)
{
    unsigned root = 0;
    while (root * root * WAIT_UNIT_MS < ms) {
        root++;
    }
    CHECK(root <= UINT8_MAX);
    seed_step(NODE_WAIT, (uint8_t)root);
}

void seed_finish(const char *name, const char *expected)
{
    fuzz_seed(name, buf_blob(&seed_script), expected);
    buf_fini(&seed_script);
}

void fuzz_generate_seeds(void)
{
    seed_streams();
    seed_protocols();
    seed_pools();
    seed_subnets();
}
