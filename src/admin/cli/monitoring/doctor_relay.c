#include "admin/cli/monitoring/doctor_relay.h"

#include "admin/cli/client.h"
#include "admin/cli/monitoring/doctor_fallback.h"
#include "base/clock.h"

#define RELAY_ASK_MS 3000
#define RELAY_CONNECT_MS 3000
#define RELAY_POLL_MS 100
#define RELAY_CODE_MAX 32
#define ONLY_DIRECT ", so this host can reach only nodes to which it has a direct path"

static const struct cli_check relay_obstacles[] = {
    {.check = "overlay",
     .code = "overlay_off",
     .result = CLI_CHECK_WARN,
     .text = "the overlay is off" ONLY_DIRECT,
     .next = "ask an administrator to run `rap mesh set --overlay on`"},
    {.check = "overlay",
     .code = "no_relay",
     .result = CLI_CHECK_WARN,
     .text = "the cluster has no relay" ONLY_DIRECT,
     .next = "ask an administrator to run `rap node role add NODE relay-node`"},
    {.check = "overlay",
     .code = "relay_unreachable",
     .result = CLI_CHECK_FAIL,
     .text = "no relay is reachable" ONLY_DIRECT,
     .next = "allow outbound UDP to the relays that `rap config show` lists, or ask an "
             "administrator whether they are running"},
    {.check = "overlay",
     .code = "relay_unanswered",
     .result = CLI_CHECK_WARN,
     .text = "the last connection through a relay got no answer",
     .next = "connect again; if that fails, ask an administrator to check the serving node and the "
             "relays"},
    {.check = "overlay",
     .code = "relay_self_test",
     .result = CLI_CHECK_FAIL,
     .text = "this build of rap fails its self-test for relayed sessions" ONLY_DIRECT,
     .next = "install another version, and report the output of `rap version` as a bug"},
};

static const struct cli_check *find_obstacle(const char *code)
{
    for (size_t i = 0; i < ARRAY_SIZE(relay_obstacles); i++) {
        if (strcmp(relay_obstacles[i].code, code) == 0) {
            return &relay_obstacles[i];
        }
    }
    return NULL;
}

static bool fetch_local(struct cli *c, const char *path, struct buf *ret)
{
    buf_clear(ret);
    return client_once(c, "GET", path, blob_of(NULL, 0), NULL, RELAY_ASK_MS, ret) == 0;
}

/* A node that has just started reaches its authority before its relays. */
static const struct cli_check *observed_obstacle(struct cli *c, struct blob status)
{
    char code[RELAY_CODE_MAX], fallback[FALLBACK_TEXT_MAX];
    AUTO_BUF(newer, CLIENT_DOC_MAX);
    for (const uint64_t end_ms = clock_mono_ms() + RELAY_CONNECT_MS;; status = buf_blob(&newer)) {
        mp_find_str(status, "relay_error", code, sizeof code);
        if (strcmp(code, "relay_unreachable") != 0) {
            return find_obstacle(code);
        }
        if (!mp_find_bool(status, "connected") || doctor_fallback_describe(status, fallback)) {
            return NULL; /* The checks of the contact and the fallback report the cause. */
        }
        clock_pause_ms(RELAY_POLL_MS);
        if (clock_mono_ms() >= end_ms || !fetch_local(c, "/v1/status?stale=true", &newer)) {
            return find_obstacle(code);
        }
    }
}

const struct cli_check *doctor_relay_obstacle(struct cli *c, struct blob status)
{
    struct mp_reader relays;
    AUTO_BUF(config, CLIENT_DOC_MAX);
    if (!fetch_local(c, "/v1/config", &config) || mp_find(buf_blob(&config), "relays").len == 0) {
        return NULL;
    }
    if (!mp_find_bool(mp_find(buf_blob(&config), "mesh"), "overlay")) {
        return find_obstacle("overlay_off");
    }
    mp_reader_init(&relays, mp_find(buf_blob(&config), "relays"));
    return mp_get_array(&relays, UINT32_MAX) == 0 ? find_obstacle("no_relay")
                                                  : observed_obstacle(c, status);
}
