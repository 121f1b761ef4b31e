/* Who may hold a session with a node, and of whom the authorities are told. */
#include "agent/agent_impl.h"

#include "lib/fake_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static bool on_lists(void *data, const struct pki_identity *who)
{
    (void)who;
    return *(const bool *)data;
}

/* One authority, which is not a member of the set yet. */
static void put_joining(const struct uuid *id, struct buf *ret)
{
    static const uint8_t own_ca[PKI_HASH_BYTES] = {7};
    struct buf row;
    struct mp_writer w;
    buf_init(&row, 1024);
    msg_encode(&config_authority_desc,
               &(struct config_authority){.node_id = *id,
                                          .address = blob_str("192.0.2.7:7400"),
                                          .issuer_fingerprint = blob_of(own_ca, sizeof own_ca)},
               &row);
    buf_init(ret, 1024);
    mp_writer_init(&w, ret);
    mp_put_bin(&w, buf_blob(&row));
    buf_fini(&row);
}

/* Its sessions from before end, for it has another certificate now; an alarm is for keys that are not its own. */
static void test_a_node_that_becomes_an_authority_is_no_forgery(void **state)
{
    (void)state;
    struct errmsg em = ERRMSG_INIT;
    struct agent *a = xcalloc(1, sizeof *a);
    const struct pki_identity before = {.node_id = uuid_new(), .issuer_id = uuid_new()};
    const struct member_settings ms = {
        .node_name = "n1", .listen = "127.0.0.1:0", .cluster_id = uuid_new()};
    struct buf rows;
    bool listed = true;
    char *dir = fake_tmpdir();
    assert_int_equal(member_create(dir, &ms, &a->member, NULL), 0);
    put_joining(&before.node_id, &rows);
    struct config cfg = {.body.authorities = {.count = 1, .raw = buf_blob(&rows)}};
    a->in_force = &cfg;
    a->cfg.data = &listed;
    a->cfg.lists = on_lists;

    assert_int_equal(agent_admit(a, &before, &em), -ERR_NOT_WITNESSED);
    assert_int_equal(a->forgeries[0].seen_at_ms, 0);
    listed = false;
    assert_int_equal(agent_admit(a, &before, &em), -ERR_NOT_WITNESSED);
    assert_int_not_equal(a->forgeries[0].seen_at_ms, 0);

    member_free(a->member);
    free(a);
    buf_fini(&rows);
    fake_rmdir(dir);
}

static void test_a_peer_must_prove_its_key_whatever_the_configuration_says(void **state)
{
    (void)state;
    struct agent *a = xcalloc(1, sizeof *a);
    const struct pki_identity peer = {.node_id = uuid_new(), .issuer_id = uuid_new()};
    struct config cfg = {.body.peers_prove = false};
    assert_int_equal(agent_admit(a, &peer, &ERRMSG_INIT), FABRIC_ADMIT_PROVE);
    a->in_force = &cfg;
    assert_int_equal(agent_admit(a, &peer, &ERRMSG_INIT), FABRIC_ADMIT_PROVE);
    free(a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_that_becomes_an_authority_is_no_forgery),
        cmocka_unit_test(test_a_peer_must_prove_its_key_whatever_the_configuration_says),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
