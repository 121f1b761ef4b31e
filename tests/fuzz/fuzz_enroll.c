/* What a host without a valid certificate can send to an authority's UDP port: datagrams, handshakes, certificates,
 * QUIC frames, stream bytes and enrolment requests. The fabrics and the authority are real (support/quic/steps.h). */
#include "fuzz.h"

#include "base/text.h"
#include "fuzz/enroll/target.h"
#include "fuzz/support/authority/cluster.h"
#include "fuzz/support/seed.h"

#define REQUEST_TEXT_MAX 256

static struct {
    struct uuid pending_request, approved_node;
    bool administrator_approved;
} enrolment;

static void note_status(struct blob frame)
{
    struct enroll_status status;
    if (msg_decode(&enroll_status_desc, MSG_STRICT, frame, &status) != 0) {
        return;
    }
    if (status.state == ENROLL_PENDING) {
        enrolment.pending_request = status.join_id;
        fuzz_observe("pending");
    } else if (status.state == ENROLL_APPROVED) {
        enrolment.approved_node = status.node_id;
        fuzz_observe("approved");
    } else {
        fuzz_observe("status: %s", err_slug(err_from_wire(status.error)));
    }
}

static bool read_field(const char *collection, const struct uuid *id, const char *key, char *out,
                       size_t size)
{
    char id_text[UUID_TEXT_MAX], request[REQUEST_TEXT_MAX];
    struct blob answer;
    uuid_format(id, id_text);
    (void)snprintf(request, sizeof request, "GET /v1/%s/%s", collection, id_text);
    if (uuid_is_nil(id) || cluster_try(request, &answer) != 0) {
        return false;
    }
    mp_find_str(answer, key, out, size);
    return true;
}

static void step_decide(const struct step *step)
{
    const bool approves = step->option == APPROVE;
    char id[UUID_TEXT_MAX], fingerprint[2 * PKI_HASH_BYTES + 1], request[REQUEST_TEXT_MAX];
    struct blob answer;
    if (world.hosts[AUTHORITY].fabric == NULL ||
        !read_field("requests", &enrolment.pending_request, "node_fingerprint", fingerprint,
                    sizeof fingerprint)) {
        return;
    }
    uuid_format(&enrolment.pending_request, id);
    (void)snprintf(request, sizeof request, "POST /v1/requests/%s/%s {'%s':'%s'}", id,
                   approves ? "approve" : "reject", approves ? "fingerprint" : "reason",
                   fingerprint);
    enrolment.administrator_approved |= approves;
    fuzz_observe("decision: %s", err_slug(cluster_try(request, &answer)));
}

/* Without an administrator, a host can join only within the scope of the automatic token. */
static void check_approval(void)
{
    char name[sizeof AUTOMATIC_NAME];
    if (!enrolment.administrator_approved && host_by_id(&enrolment.approved_node) == NULL &&
        read_field("nodes", &enrolment.approved_node, "name", name, sizeof name)) {
        CHECK(strcmp(name, AUTOMATIC_NAME) == 0);
        fuzz_observe("within the scope");
    }
}

static void on_started(struct host *h)
{
    const struct addr authority = network_address(AUTHORITY);
    if (host_index(h) == AUTHORITY) {
        memset(&enrolment, 0, sizeof enrolment);
        cluster_start(&world.loop, h->fabric);
    } else if (host_index(h) == MEMBER) {
        fabric_peer_set(h->fabric, &world.hosts[AUTHORITY].id, &authority, 1);
    }
}

static void on_stopping(struct host *h)
{
    struct fabric_counters counters;
    fabric_counters(h->fabric, &counters);
    observe_counter(h, "retries_sent", counters.retries_sent);
    observe_counter(h, "resets_sent", counters.resets_sent);
    observe_counter(h, "dropped_limit", counters.dropped_limit);
    observe_counter(h, "handshakes_failed", counters.handshakes_failed);
    if (host_index(h) == AUTHORITY) {
        check_approval();
        cluster_stop();
    }
}

static void on_stopped(struct host *h)
{
    close_carrier(h);
    forget_shown_chain(h);
    if (host_index(h) == AUTHORITY) {
        cluster_release();
    }
}

static void create_token(const char *secret, const char *options)
{
    uint8_t hash[PKI_HASH_BYTES];
    char hex[2 * PKI_HASH_BYTES + 1];
    pki_sha256(blob_str(secret), hash);
    hex_encode(hash, sizeof hash, hex);
    (void)cluster_admin("POST /v1/tokens {'secret_hash':'%s','max_uses':2,%s}", hex, options);
}

static void create_hosts(const struct cluster *cluster, struct test_ca *ca)
{
    static const char *const names[HOST_COUNT] = {"authority", "guest", "other", "member"};
    const struct test_ca root = {.cluster_id = cluster->member->cluster_id,
                                 .root_key = cluster->root_key,
                                 .root_der = cluster->chain[2]};
    for (size_t i = 0; i < HOST_COUNT; i++) {
        world.hosts[i].name = names[i];
    }
    world.hosts[AUTHORITY].id = cluster->member->node_id;
    world.hosts[AUTHORITY].key = cluster->key;
    for (size_t i = 0; i < HOST_CHAIN_LENGTH; i++) {
        world.hosts[AUTHORITY].chain[i] = buf_blob(&cluster->chain[i]);
    }
    test_ca_init_second(ca, &root, 0xaa);
    host_certify(&world.hosts[MEMBER], ca);
}

const struct test_ca *enroll_set_up(void)
{
    static struct test_ca ca;
    if (world.started != NULL) {
        return &ca;
    }
    world.started = on_started;
    world.stopping = on_stopping;
    world.stopped = on_stopped;
    world.received = note_status;
    world_begin();
    create_hosts(cluster_create(), &ca);
    host_start(&world.hosts[AUTHORITY], 0);
    create_token(MANUAL_SECRET, "'ttl':'3m'");
    create_token(AUTOMATIC_SECRET, "'auto_approve':true,'name':'" AUTOMATIC_NAME "*'");
    cluster_save();
    world_end();
    return &ca;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static step_fn *const actions[] = {step_show_chain, step_offer_protocol, step_decide,
                                       step_carrier, step_record};
    (void)enroll_set_up();
    steps_run(blob_of(data, size), actions, ARRAY_SIZE(actions));
    return 0;
}
