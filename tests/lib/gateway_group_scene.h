/* A WireGuard gateway with one device, and nodes that can join it, for tests of the state machine. */
#ifndef TESTS_LIB_GATEWAY_GROUP_SCENE_H
#define TESTS_LIB_GATEWAY_GROUP_SCENE_H

#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"
#include "lib/gateway_fixture.h"

#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/state/fsm_cut.h"
#include "authority/state/rows.h"

#include <setjmp.h>

#include <cmocka.h>

enum { E1 = 1, E2, E3, WEB, NODE_END };
static const char *const names[NODE_END] = {[E1] = "e1", [E2] = "e2", [E3] = "e3", [WEB] = "web1"};
#define ROLE_OF "{\"node\":\"%s\",\"role\":\"" WIREGUARD_ROLE "\"}"
#define ENDPOINT "gw.example:51820"
#define SMALL_NETWORK "100.97.0.0/23"

struct scene {
    void *signed_state;
    struct fsm_world *w;
    struct uuid ids[NODE_END], box;
    struct admin ana;
    struct admin phone[NODE_END]; /* each node's delegated key for Ana's device */
    struct pki_key *password;
    struct cut cut; /* of the last call of config_of */
};

/* Reports the key of e1 unless r names another, and delegates the node's key for the phone. */
static inline int report_with(struct scene *s, struct gateway_report r)
{
    r.key_of = r.key_of != 0 ? r.key_of : E1;
    r.supports_groups = fsm_level(s->w->fsm) >= LEVEL_GATEWAY_GROUPS;
    r.device = s->phone[r.node].device;
    r.key = s->phone[r.node].key;
    return gateway_report(s->w, &r);
}
#define report(s, ...) fsm_must((s)->w, report_with(s, (struct gateway_report){__VA_ARGS__}))

static inline int change_pool(struct scene *s, const char *method, const char *gateway,
                              unsigned node)
{
    char json[64];
    (void)snprintf(json, sizeof json, "{\"node\":\"%s\"}", names[node]);
    return fsm_request(s->w, &s->ana, method, gateway, json);
}
#define join(s, node) change_pool(s, "pool.add", "e1", node)
#define leave(s, node) change_pool(s, "pool.remove", "e1", node)
#define lease_at(s, node) fsm_request_lease_at((s)->w, node, &(s)->phone[node], "box")

static inline void expect_refusal(struct scene *s, int rc, const char *reason, const char *words)
{
    assert_int_not_equal(rc, 0);
    assert_string_equal(fsm_doc_text(s->w, "reason"), reason);
    assert_non_null(memmem(s->w->doc.data, s->w->doc.len, words, strlen(words)));
}

static inline int add_device(struct scene *s, const char *name, const char *gateway)
{
    char key[WIREGUARD_KEY_TEXT_BYTES + 1], json[200];
    wireguard_key_format((const uint8_t[WIREGUARD_KEY_BYTES]){1, (uint8_t)name[0]}, key);
    (void)snprintf(json, sizeof json, "{\"name\":\"%s\",\"public_key\":\"%s\"%s%s%s}", name, key,
                   gateway == NULL ? "" : ",\"gateway\":\"", gateway == NULL ? "" : gateway,
                   gateway == NULL ? "" : "\"");
    return fsm_request(s->w, &s->ana, "device.add", "", json);
}

static inline struct uuid create_resource(struct scene *s, const char *name)
{
    struct uuid id;
    fsm_request_must(s->w, "resource.create", "",
                     "{\"name\":\"%s\",\"protocol\":\"ssh\",\"node\":\"web1\"}", name);
    assert_int_equal(uuid_parse(fsm_doc_text(s->w, "id"), &id), 0);
    return id;
}

/* e1 is a gateway with Ana's phone, which has a lease. e2 and e3 have the role, and have not reported. */
static inline struct scene *scene_at(unsigned level)
{
    struct scene *s = xcalloc(1, sizeof *s);
    struct uuid phone;
    assert_int_equal(fsm_signed_setup(&s->signed_state), 0);
    struct fsm_signed *x = s->signed_state;
    s->w = &x->w;
    fsm_world_raise_to(s->w, level);
    fsm_must(s->w, fsm_signed_propose(x, &(struct witness_set){.known = false}, 1, &x->self, 1,
                                      x->ca.root_key, &UUID_NIL));
    cut_init(&s->cut);
    for (unsigned node = E1; node < NODE_END; node++) {
        s->ids[node] = fsm_make_node(s->w, node, names[node]);
        if (node != WEB) {
            fsm_request_must(s->w, "role.assign", "", ROLE_OF, names[node]);
        }
    }
    report(s, .node = E1);
    s->box = create_resource(s, "box");
    admin_make(s->w, 1, "ana", "cluster_admin", "", &s->ana);
    fsm_request_must(s->w, "grant.create", "",
                     "{\"user\":\"ana\",\"resource\":\"box\",\"name\":\"g\",\"login\":\"root\"}");
    fsm_must(s->w, fsm_request_password(s->w, &s->ana, &s->password));
    s->ana.secret = s->password;
    s->ana.kind = FACTOR_PASSWORD;
    fsm_must(s->w, add_device(s, "phone", NULL));
    assert_int_equal(uuid_parse(fsm_doc_text(s->w, "id"), &phone), 0);
    for (unsigned node = E1; node < WEB; node++) {
        s->phone[node] = (struct admin){.device = phone, .key = pki_key_generate()};
        pki_key_public(s->phone[node].key, s->phone[node].public_key);
    }
    report(s, .node = E1);
    fsm_must(s->w, lease_at(s, E1));
    return s;
}

static inline int setup_single(void **state)
{
    *state = scene_at(fsm_levels());
    return 0;
}

static inline int setup_last_release(void **state)
{
    *state = scene_at(LEVEL_31);
    return 0;
}

static inline void join_and_lease(struct scene *s, unsigned node)
{
    report(s, .node = node);
    fsm_must(s->w, join(s, node));
    report(s, .node = node);
    fsm_must(s->w, lease_at(s, node));
}

static inline int setup_pair(void **state)
{
    *state = scene_at(fsm_levels());
    join_and_lease(*state, E2);
    return 0;
}

static inline int teardown(void **state)
{
    struct scene *s = *state;
    for (unsigned node = E1; node < WEB; node++) {
        pki_key_free(s->phone[node].key);
    }
    pki_key_free(s->ana.key);
    pki_key_free(s->password);
    cut_fini(&s->cut);
    const int rc = fsm_signed_teardown(&s->signed_state);
    free(s);
    return rc;
}

#endif
