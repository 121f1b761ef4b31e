/* Ingress nodes at the ledger of ACME orders. A node is its fsm_fake number. */
#ifndef RAP_TESTS_ACME_SCENE_H
#define RAP_TESTS_ACME_SCENE_H

#include "agent/config.h"
#include "authority/nouns/network/acme.h"
#include "authority/state/fsm_cut.h"
#include "base/text.h"
#include "lib/fsm_request.h"
#include "wire/acme_msg.h"

#include <setjmp.h>

#include <cmocka.h>

#define ACME_TEST_DOMAIN "rap.example.com"
#define ACME_MINUTE 60000LL
#define ACME_DAY (24 * FSM_HOUR)

static inline struct uuid acme_node_id(uint32_t node)
{
    return fsm_fake_id(1, node);
}

static inline struct uuid acme_authority_id(struct fsm_world *w)
{
    struct uuid id;
    struct db_stmt *st = db_prepare(fsm_db(w->fsm), "SELECT node_id FROM cluster_authorities");
    assert_int_equal(db_step(st), 1);
    assert_int_equal(uuid_parse(db_col_text(st, "node_id"), &id), 0);
    db_done(st);
    return id;
}

/* The node reports that it can open ports 80 and 443, and that it orders its certificates. */
static inline void acme_report_ready(struct fsm_world *w, struct uuid id)
{
    struct cmd c = fsm_envelope(w, CMD_NODE_HEALTH);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    fsm_must(w,
             fsm_do_cmd(w, c,
                        &(struct node_health){.node_id = id,
                                              .health = blob_str("healthy"),
                                              .last_seen_ms = w->now_ms,
                                              .capabilities = FSM_LIST("can_accept_client_ingress"),
                                              .facts = blob_str("{\"acme\":\"on\"}")}));
}

/* The node's name is "edge" and its number. */
static inline void acme_add_ingress(struct fsm_world *w, uint32_t node)
{
    char name[32];
    (void)snprintf(name, sizeof name, "edge%u", node);
    const struct uuid id = fsm_make_node(w, node, name);
    fsm_must(w, fsm_do(w, CMD_ROLE_ASSIGN,
                       &(struct role_assign){.assignment_id = fsm_fake_id(70, node),
                                             .node_id = id,
                                             .role = blob_str("web-ingress")}));
    acme_report_ready(w, id);
}

/* Publishes the web applications PREFIX0, PREFIX1 and so on, in this order. */
static inline void acme_publish_many(struct fsm_world *w, const char *organization,
                                     const char *prefix, unsigned count)
{
    for (unsigned i = 0; i < count;) {
        struct fsm_entry e;
        fsm_entry_begin(&e, w->term);
        for (; i < count && e.count < CMD_BATCH_MAX; i++) {
            char name[32];
            (void)snprintf(name, sizeof name, "%s%u", prefix, i);
            const struct cmd c = fsm_envelope(w, CMD_RESOURCE_CREATE);
            fsm_entry_add(&e, c,
                          &(struct resource_create){.resource_id = fsm_fake_id(71, w->next_request),
                                                    .organization_id = blob_str(organization),
                                                    .name = blob_str(name),
                                                    .protocol = blob_str("http"),
                                                    .target_ref = blob_str("10.0.0.9:80"),
                                                    .node_id = acme_authority_id(w)});
        }
        fsm_world_apply(w, &e, NULL, NULL);
        fsm_entry_fini(&e);
    }
}

/* Marks the resources of every organization as self-service. No node is notified, so ACME must still be off. */
static inline void acme_mark_self_service(struct fsm_world *w)
{
    assert_int_equal(
        db_run(db_prepare(fsm_db(w->fsm), "UPDATE organization_resources SET"
                                          " self_service = 1 WHERE organization_id <> ''")),
        0);
}

struct acme_config {
    struct cut cut;
    struct config_acme settings; /* all zero without the section */
    struct config_acme_name names[ACME_APPLICATIONS_MAX + 1];
    size_t count;
};

/* The result is valid until the next call. */
static inline const struct acme_config *acme_config_of(struct fsm_world *w, struct uuid id)
{
    static struct acme_config c;
    static bool is_used;
    struct config_iter it;
    if (is_used) {
        cut_fini(&c.cut);
    }
    is_used = true;
    cut_init(&c.cut);
    c.settings = (struct config_acme){.names.count = 0};
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &id, &c.cut), 0);
    if (c.cut.body.acme.len > 0) {
        assert_int_equal(msg_decode(&config_acme_desc, MSG_STRICT, c.cut.body.acme, &c.settings),
                         0);
    }
    config_iter_init(&it, c.settings.names);
    for (c.count = 0; c.count < c.settings.names.count; c.count++) {
        assert_int_equal(config_next(&it, &config_acme_name_desc, &c.names[c.count]), 1);
    }
    return &c;
}

/* Valid until the next call. */
static inline struct blob acme_thumbprint_of(uint32_t node)
{
    static char text[32];
    (void)snprintf(text, sizeof text, "thumbprint-%u", node);
    return blob_str(text);
}

static inline struct cmd acme_step_envelope(struct fsm_world *w)
{
    struct cmd c = fsm_envelope(w, CMD_ACME_STEP);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    c.actor_id = blob_of(NULL, 0);
    return c;
}

#endif
