/* Who may ask an authority is what its state says now, however often they asked before. */
#include "authority/authority_impl.h"
#include "lib/core_cluster.h"
#include "lib/fsm_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define NODES 40 /* more than are kept in mind */

static struct authority authority; /* what authority_admits needs of it */

static bool admits(uint32_t key, bool authenticated)
{
    struct fsm_fake who;
    fsm_fake(key, &who);
    struct fabric_peer peer = {.authenticated = authenticated, .identity.node_id = who.id};
    memcpy(peer.identity.fingerprint, who.fingerprint, sizeof peer.identity.fingerprint);
    return authority_admits(&authority, &peer) == 0;
}

static void test_revoked_member_is_refused_at_once(void **state)
{
    struct fsm_world *w = *state;
    static struct core_cluster c;
    core_cluster_init(&c, 1, 1);
    authority = (struct authority){.fsm = w->fsm, .core = c.nodes[0].core};
    struct uuid id[NODES];
    for (uint32_t i = 0; i < NODES; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "n%u", i);
        assert_false(admits(10 + i, true));
        id[i] = fsm_make_node(w, 10 + i, name);
        assert_true(admits(10 + i, true));
        assert_true(admits(10 + i, true));
        assert_false(admits(10 + i, false));
    }
    for (uint32_t i = 0; i < NODES; i++) {
        assert_true(admits(10 + i, true));
        fsm_must(w, fsm_do(w, CMD_NODE_REVOKE,
                           &(struct node_revoke){.node_id = id[i], .reason = blob_str("lost")}));
        for (uint32_t k = 0; k < NODES; k++) {
            assert_int_equal(admits(10 + k, true), k > i);
        }
    }
    core_cluster_fini(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_revoked_member_is_refused_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
