#include "fuzz/support/web/steps.h"

#define SEED_MAX 65536

struct addr web_client_address(unsigned id)
{
    char text[ADDR_TEXT_MAX];
    struct addr address;
    const char *ip = id == PROXY_CLIENT  ? PROXY_ADDRESS
                     : id == IPV6_CLIENT ? "[2001:db8::7]"
                                         : "192.0.2.7";
    (void)snprintf(text, sizeof text, "%s:%u", ip, 50000 + id);
    CHECK(addr_parse(text, &address, NULL) == 0);
    return address;
}

static void send_repeated(unsigned id, struct blob pattern, size_t max_bytes)
{
    if (pattern.len == 0 || pattern.len > max_bytes) {
        return;
    }
    const size_t size = max_bytes - max_bytes % pattern.len;
    uint8_t *bytes = memcpy(xmalloc(size), pattern.data, pattern.len);
    for (size_t len = pattern.len; len < size; len *= 2) {
        memcpy(bytes + len, bytes, len < size - len ? len : size - len);
    }
    peer_send(id, blob_of(bytes, size));
    free(bytes);
}

void web_run_step(const struct script_step *step)
{
    const unsigned id = step->argument % PEER_SLOTS, option = step->argument / PEER_SLOTS;
    switch ((enum web_action)step->action) {
        case DO_SEND:
            peer_send(id, step->payload);
            break;
        case DO_FILL:
            send_repeated(id, step->payload, 1024 * option * option);
            break;
        case DO_FRAME:
            peer_send_frame(id, (enum websocket_kind)option, step->payload);
            break;
        case DO_TLS:
            peer_start_tls(id, option == TLS_NODE_NAME ? HTTPS_OWN_NAME : HOST_NAME,
                           option == TLS_TUNNELLED);
            break;
        case DO_STALL:
            peer_stall(id, option != 0);
            break;
        case DO_SHUT_DOWN:
            peer_shut_down(id);
            break;
        case DO_CLOSE:
            peer_close(id);
            break;
        case DO_WAIT:
            host_advance_ms(100u * step->argument * step->argument);
            break;
        case WEB_ACTIONS:
            break;
    }
}

void web_seed(const char *name, const char *expected, const struct script_step *steps, size_t count)
{
    AUTO_BUF(script, SEED_MAX);
    for (size_t i = 0; i < count; i++) {
        script_add(&script, steps[i].action, steps[i].argument, steps[i].payload);
    }
    fuzz_seed(name, buf_blob(&script), expected);
}
