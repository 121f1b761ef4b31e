/* The fixture of agent_agent_test.c: one real agent and two fake authorities. */
#ifndef RAP_TESTS_UNIT_AGENT_AGENT_FIXTURE_H
#define RAP_TESTS_UNIT_AGENT_AGENT_FIXTURE_H

#include "agent/agent_impl.h"
#include "agent/host.h"
#include "base/clock.h"

#include "lib/fake_authority.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define DAY_MS 86400000LL

struct fixture {
    uv_loop_t loop;
    char *dir;
    struct fake_cluster cluster;
    struct fake_authority a1, a2;
    struct uuid node_id;
    uint8_t fingerprint[PKI_HASH_BYTES];
    int64_t now_ms;
    /* the node: */
    struct member *member;
    struct pki_trust *trust;
    struct fabric *fabric;
    struct agent *agent;
    bool fabric_closed;
    size_t configs, renewals, installs;
    /* what a wait waits for: */
    size_t wanted;
    struct buf answer;
    int answer_rc;
    bool answered;
};

static void config_for(struct fixture *f, struct fake_config *s, uint64_t version)
{
    fake_config_init(s, &f->cluster, &f->a1.node, &f->node_id, version, f->now_ms);
    memcpy(s->fingerprint, f->fingerprint, sizeof s->fingerprint);
    s->address = f->a1.address;
    s->second = &f->a2.node;
    s->second_address = f->a2.address;
}

static void enrol(struct fixture *f, int64_t not_before_ms, int64_t not_after_ms, bool expired)
{
    const struct member_settings ms = {
        .node_name = "n1", .listen = "127.0.0.1:0", .cluster_id = f->cluster.id};
    struct member *m;
    struct pki_key *key;
    uint8_t public_key[PKI_KEY_BYTES];
    struct buf leaf;
    struct buf bytes;
    struct fake_config s;
    assert_int_equal(member_create(f->dir, &ms, &m, NULL), 0);
    assert_int_equal(member_key(m, &key, NULL), 0);
    pki_key_public(key, public_key);
    pki_fingerprint(public_key, f->fingerprint);
    pki_key_free(key);
    buf_init(&leaf, CERT_DER_MAX);
    buf_init(&bytes, CONFIG_MAX_BYTES);
    fake_issue(&f->cluster, &f->a1.node, &f->node_id, public_key, not_before_ms, not_after_ms,
               &leaf);
    config_for(f, &s, 5);
    if (expired) { /* issued while the signer's certificate was valid already */
        s.issued_at_ms = f->now_ms - 200000;
        s.expires_at_ms = f->now_ms - 100000;
    }
    fake_sign(&s, &bytes);
    const struct member_approval ap = {
        .node_id = f->node_id,
        .cluster_name = "prod",
        .chain = {buf_blob(&leaf), buf_blob(&f->a1.node.issuer_der),
                  buf_blob(&f->cluster.root_der)},
        .config = buf_blob(&bytes),
        .epoch = 1,
        .config_version = 5,
    };
    assert_int_equal(member_approve(m, &ap, NULL), 0);
    member_free(m);
    buf_fini(&bytes);
    buf_fini(&leaf);
}

static int setup(void **state)
{
    struct fixture *f = xcalloc(1, sizeof *f);
    assert_int_equal(uv_loop_init(&f->loop), 0);
    f->dir = fake_tmpdir();
    f->now_ms = clock_wall_ms();
    f->node_id = uuid_new();
    fake_cluster_init(&f->cluster, f->now_ms);
    fake_authority_open(&f->a1, &f->loop, &f->cluster);
    fake_authority_open(&f->a2, &f->loop, &f->cluster);
    buf_init(&f->answer, RPC_FRAME_MAX);
    *state = f;
    return 0;
}

static void on_config(void *data, const struct config *cfg)
{
    struct fixture *f = data;
    f->configs++;
    assert_ptr_equal(cfg, agent_in_force(f->agent));
}

static void on_renewed(void *data)
{
    ((struct fixture *)data)->renewals++;
}

static void on_installed(void *data)
{
    ((struct fixture *)data)->installs++;
}

/* As the daemon does it. */
static void start_node(struct fixture *f)
{
    struct errmsg em = ERRMSG_INIT;
    assert_int_equal(member_open(f->dir, &f->member, NULL), 0);
    f->trust = pki_trust_new(&f->cluster.id);
    assert_int_equal(pki_trust_set_root(f->trust, buf_blob(&f->cluster.root_der), NULL), 0);
    struct fabric_config fc = {.loop = &f->loop, .cluster_id = f->cluster.id, .trust = f->trust};
    assert_int_equal(addr_parse("127.0.0.1:0", &fc.listen, NULL), 0);
    if (fabric_open(&fc, &f->fabric, &em) != 0) {
        fail_msg("%s", em.text);
    }
    f->fabric_closed = false;
    const struct agent_config ac = {.loop = &f->loop,
                                    .fabric = f->fabric,
                                    .member = f->member,
                                    .trust = f->trust,
                                    .heartbeat_ms = 200,
                                    .capabilities = host_report_capabilities,
                                    .data = f,
                                    .config_changed = on_config,
                                    .identity_renewed = on_renewed,
                                    .authority_installed = on_installed};
    if (agent_open(&ac, &f->agent, &em) != 0) {
        fail_msg("%s", em.text);
    }
}

static void on_fabric_closed(void *data)
{
    ((struct fixture *)data)->fabric_closed = true;
}

static void on_agent_closed(void *data)
{
    struct fixture *f = data;
    f->agent = NULL;
    fabric_close(f->fabric, on_fabric_closed, f);
}

static bool node_is_down(void *data)
{
    return ((struct fixture *)data)->fabric_closed;
}

static void stop_node(struct fixture *f)
{
    agent_close(f->agent, on_agent_closed, f);
    assert_true(fake_run_until(&f->loop, node_is_down, f));
    f->fabric = NULL;
    member_free(f->member);
    pki_trust_free(f->trust);
}

static bool authorities_are_down(void *data)
{
    struct fixture *f = data;
    return f->a1.closed && f->a2.closed;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    if (f->agent != NULL) {
        stop_node(f);
    }
    if (f->a1.fabric != NULL) {
        fake_authority_close(&f->a1);
    }
    if (f->a2.fabric != NULL) {
        fake_authority_close(&f->a2);
    }
    assert_true(fake_run_until(&f->loop, authorities_are_down, f));
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    fake_authority_fini(&f->a1);
    fake_authority_fini(&f->a2);
    fake_cluster_fini(&f->cluster);
    buf_fini(&f->answer);
    fake_rmdir(f->dir);
    free(f);
    return 0;
}

static void start_fresh(struct fixture *f)
{
    enrol(f, f->now_ms - PKI_BACKDATE_MS, f->now_ms + PKI_LEAF_LIFE_MS, false);
    start_node(f);
}

static void publish(struct fixture *f, const struct fake_config *s)
{
    struct buf b;
    buf_init(&b, CONFIG_MAX_BYTES);
    fake_sign(s, &b);
    fake_authority_publish(&f->a1, buf_blob(&b));
    fake_authority_publish(&f->a2, buf_blob(&b));
    buf_fini(&b);
}

static bool has_heartbeats(void *data)
{
    struct fixture *f = data;
    return f->a1.heartbeats + f->a2.heartbeats >= f->wanted;
}

static void wait_heartbeats(struct fixture *f, size_t more)
{
    f->wanted = f->a1.heartbeats + f->a2.heartbeats + more;
    assert_true(fake_run_until(&f->loop, has_heartbeats, f));
}

static bool has_configs(void *data)
{
    struct fixture *f = data;
    return f->configs >= f->wanted;
}

static void wait_config(struct fixture *f)
{
    f->wanted = f->configs + 1;
    assert_true(fake_run_until(&f->loop, has_configs, f));
}

static bool is_healthy(void *data)
{
    struct fixture *f = data;
    struct agent_status s;
    agent_status(f->agent, &s);
    return s.connected && !s.degraded && s.last_contact_ms != 0;
}

#endif
