/* The calls and streams of enrolled nodes at a real authority. An administrator then views what the nodes reported,
 * because the authority parses some reports only when they are read. */
#include "fuzz/fuzz.h"
#include "fuzz/member_calls/scene.h"
#include "fuzz/support/variants.h"

#include "wire/messages/access_msg.h"
#include "wire/messages/vpn_msg.h"

#define STREAM_COUNT (2 * CALLER_COUNT)

static const char *const services[] = {
    [HEARTBEAT] = "heartbeat", [RENEW] = "renew",    [VPN] = "vpn",
    [FORGERY] = "report",      [ACCESS] = "lease",   [OPEN_CONFIG] = "config",
    [OPEN_COPIES] = "copies",  [WITNESS] = "witness"};

static const char *const views[] = {
    [VIEW_NODE] = "nodes/server",
    [VIEW_SERVICES] = "nodes/server/services",
    [VIEW_HEARTBEATS] = "nodes/server/heartbeats",
    [VIEW_SUMMARY] = "cluster/summary",
    [VIEW_ROLES] = "roles",
    [VIEW_RESOURCES] = "resources",
    [VIEW_WORKLOAD] = "workloads/job",
    [VIEW_LINKS] = "mesh/links",
    [VIEW_ROUTES] = "mesh/routes",
    [VIEW_SUBNETS] = "vpn-connections",
    [VIEW_SESSIONS] = "sessions",
    [VIEW_ALERTS] = "alerts",
    [VIEW_AUDIT] = "audit",
    [VIEW_EXPLANATION] = "access-explanation?user=ana&resource=shell",
    [VIEW_CERTIFICATES] = "cluster/certificates",
};

static const char *const changes[] = {
    [DISABLE_SERVER] = "POST /v1/nodes/server/disable {'reason':'test','force':true}",
    [REVOKE_SERVER] = "POST /v1/nodes/server/revoke {'reason':'test','force':true}",
    [END_STORAGE_ROLE] = "POST /v1/roles/unassign {'node':'server','role':'config-storage'}",
    [DELETE_SUBNET] = "DELETE /v1/vpn-connections/office",
    [CHANGE_MESH] = "PATCH /v1/mesh {'synthetic':true}",
    [TURN_ON_ACME] = "PATCH /v1/cluster {'acme':'rap.example.com'}",
};

static void observe_access(struct blob body)
{
    struct access_answer answer;
    if (msg_decode(&access_answer_desc, MSG_STRICT, body, &answer) == 0) {
        observe_document("access", err_from_wire(answer.error), answer.doc);
        fuzz_observe("%.*s", (int)answer.detail.len,
                     answer.detail.len > 0 ? (const char *)answer.detail.data : "");
    }
}

static void observe_heartbeat(struct blob body)
{
    struct heartbeat_ack ack;
    CHECK(msg_decode(&heartbeat_ack_desc, MSG_STRICT, body, &ack) == 0);
    fuzz_observe("lost=%d twin=%d", ack.lost, ack.twin_address.len > 0);
}

static void observe_vpn(struct blob body)
{
    struct vpn_word word;
    CHECK(msg_decode(&vpn_word_desc, MSG_STRICT, body, &word) == 0);
    CHECK(word.owner || !word.yes);
    fuzz_observe("owner=%d yes=%d", word.owner, word.yes);
}

static void check_config_recipient(const struct fabric_peer *to, struct blob frame)
{
    struct signed_config config;
    struct config_body body;
    CHECK(msg_decode(&signed_config_desc, MSG_STRICT, frame, &config) == 0);
    CHECK(msg_decode(&config_body_desc, MSG_STRICT, config.body, &body) == 0);
    CHECK(uuid_equal(&body.node_id, &to->identity.node_id));
}

static void on_reply(const struct fabric_peer *to, const char *service, int rc, struct blob body)
{
    const ptrdiff_t caller = to - scene_get()->callers;
    fuzz_observe("%s %s", service, rc == 0 ? "ok" : err_slug(rc));
    if (rc != 0) {
        return;
    }
    CHECK(caller != IMPOSTOR);
    if (strcmp(service, "lease") == 0) {
        observe_access(body);
    } else if (strcmp(service, "heartbeat") == 0) {
        observe_heartbeat(body);
    } else if (strcmp(service, "vpn") == 0) {
        observe_vpn(body);
    } else if (strcmp(service, "config") == 0) {
        check_config_recipient(to, body);
    } else if (strcmp(service, "copies") == 0) {
        CHECK(caller == SERVER); /* Only this node has the role. */
    }
}

/* No report of a node may make a view fail. */
static void view(const char *path)
{
    observe_document(path, 0, cluster_admin("GET /v1/%s", path));
}

static void change(const char *request)
{
    struct blob answer;
    const int rc = cluster_try(request, &answer);
    observe_document("change", rc, answer);
}

static void run_step(void *data, const struct script_step *step)
{
    const struct fabric_peer *caller = &scene_get()->callers[step->argument % CALLER_COUNT];
    struct mock_stream *stream = (struct mock_stream *)data + step->argument % STREAM_COUNT;
    switch ((enum action)step->action) {
        case HEARTBEAT:
        case RENEW:
        case VPN:
        case FORGERY:
        case ACCESS:
        case WITNESS:
            mock_call(caller, services[step->action], step->payload, on_reply);
            break;
        case SIGNED_ACCESS:
            scene_call_signed(caller, step->payload, on_reply);
            break;
        case FORWARDED:
            scene_forward(caller, step->payload, on_reply);
            break;
        case OPEN_CONFIG:
        case OPEN_COPIES:
            mock_stream_close(stream);
            mock_stream_open(stream, caller, services[step->action], on_reply);
            break;
        case SEND_FRAME:
            mock_stream_send(stream, step->payload);
            break;
        case TOGGLE_READING:
            stream->is_full = !stream->is_full;
            break;
        case CLOSE_STREAM:
            mock_stream_close(stream);
            break;
        case WAIT:
            offline_wait(step->argument);
            break;
        case ADMIN_VIEW:
            view(views[step->argument % ARRAY_SIZE(views)]);
            break;
        case ADMIN_CHANGE:
            change(changes[step->argument % ARRAY_SIZE(changes)]);
            break;
        case ACTION_COUNT:
            break;
    }
}

/* The loop runs only after a step's payload is freed, so a sanitizer notices a pointer that the authority has kept. */
static void settle_and_run_step(void *data, const struct script_step *step)
{
    offline_settle();
    run_step(data, step);
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    return script_mutate(data, size, max_size, seed, WAIT);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct mock_stream streams[STREAM_COUNT] = {{0}};
    (void)scene_get();
    offline_start();
    script_run(blob_of(data, size), ACTION_COUNT, settle_and_run_step, streams);
    offline_settle();
    offline_stop();
    return 0;
}
