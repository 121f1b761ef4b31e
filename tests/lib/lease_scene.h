/* The user ana, the SSH resource "db" on the node "host", and one lease between them. */
#ifndef TESTS_LIB_LEASE_SCENE_H
#define TESTS_LIB_LEASE_SCENE_H

#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"
#include "lib/fsm_time.h"

#include "agent/access/lease_grants.h"
#include "authority/state/fsm_cut.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#include <setjmp.h>

#include <cmocka.h>

#define MINUTE_MS (60 * 1000LL)

struct scene {
    void *signed_state;
    struct fsm_world *w;
    struct admin ana;
    struct uuid host;
    struct cut config;
    char lease_id[UUID_TEXT_MAX], text[256];
    int64_t opened_ms;
};

/* The JSON has single quotes. */
static inline int try_as(struct scene *s, const struct admin *who, const char *method,
                         const char *id, const char *json)
{
    char text[512];
    text_copy(text, sizeof text, blob_str(json));
    for (char *c = strchr(text, '\''); c != NULL; c = strchr(c, '\'')) {
        *c = '"';
    }
    return fsm_request(s->w, who, method, id, text);
}

static inline void run_as(struct scene *s, const struct admin *who, const char *method,
                          const char *id, const char *json)
{
    fsm_must(s->w, try_as(s, who, method, id, json));
}

static inline void run(struct scene *s, const char *method, const char *id, const char *json)
{
    run_as(s, NULL, method, id, json);
}

static inline void grant(struct scene *s, const char *name, const char *terms)
{
    char json[400];
    (void)snprintf(json, sizeof json, "{'user':'ana','resource':'db','name':'%s',%s}", name, terms);
    run(s, "grant.create", "", json);
}

static inline int setup_at(void **state, unsigned level)
{
    struct scene *s = *state = xcalloc(1, sizeof *s);
    assert_int_equal(fsm_signed_setup(&s->signed_state), 0);
    struct fsm_signed *x = s->signed_state;
    s->w = &x->w;
    fsm_world_raise_to(s->w, level);
    fsm_must(s->w, fsm_signed_propose(x, &(struct witness_set){.known = false}, 1, &x->self, 1,
                                      x->ca.root_key, &UUID_NIL));
    (void)fsm_make_node(s->w, 1, "laptop");
    s->host = fsm_make_node(s->w, 2, "host");
    admin_make(s->w, 1, "ana", "", "", &s->ana);
    run(s, "resource.create", "", "{'name':'db','protocol':'ssh','node':'host'}");
    cut_init(&s->config);
    return 0;
}

static inline int setup(void **state)
{
    return setup_at(state, fsm_levels());
}

static inline int setup_30(void **state)
{
    return setup_at(state, LEVEL_30);
}

static inline int teardown(void **state)
{
    struct scene *s = *state;
    cut_fini(&s->config);
    pki_key_free(s->ana.key);
    const int rc = fsm_signed_teardown(&s->signed_state);
    free(s);
    return rc;
}

static inline void open_session(struct scene *s)
{
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "db"));
    text_copy(s->lease_id, sizeof s->lease_id, blob_str(fsm_doc_text(s->w, "id")));
    s->opened_ms = s->w->now_ms;
}

static inline void request_and_approve(struct scene *s, const char *json)
{
    char id[UUID_TEXT_MAX];
    run_as(s, &s->ana, "access.request", "", json);
    text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
    run(s, "access.approve", id, "{}");
}

/* The session's lease in the serving node's configuration. */
static inline struct config_lease cut_lease_of_host(struct scene *s)
{
    char id[UUID_TEXT_MAX];
    struct config_lease lease;
    struct mp_reader r;
    cut_fini(&s->config);
    cut_init(&s->config);
    assert_int_equal(cut_node(fsm_db(s->w->fsm), fsm_level(s->w->fsm), &s->host, &s->config), 0);
    assert_int_equal(s->config.body.leases.count, 1);
    mp_reader_init(&r, s->config.body.leases.raw);
    assert_int_equal(msg_decode(&config_lease_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &lease),
                     0);
    assert_string_equal(fsm_id(&lease.lease_id, id), s->lease_id);
    return lease;
}

/* The same, if it is the configuration that the node was sent. */
static inline struct config_lease served(struct scene *s)
{
    uint8_t sent[PKI_HASH_BYTES], rebuilt[PKI_HASH_BYTES];
    merkle_root(fsm_tree(s->w->fsm), sent);
    fsm_witness_rebuilt(s->w->fsm, rebuilt);
    assert_memory_equal(sent, rebuilt, sizeof sent);
    return cut_lease_of_host(s);
}

/* Returns the approver in the audit event of a report by the serving node. */
static inline const char *approver_of(struct scene *s, uint32_t session, const char *resource,
                                      const char *account)
{
    char host[UUID_TEXT_MAX];
    struct fsm_fake laptop;
    fsm_fake(1, &laptop);
    struct session_report r = {.session_id = fsm_fake_id(25, session),
                               .event = SESSION_OPENED,
                               .egress_node_id = s->host,
                               .entry_node_id = laptop.id,
                               .resource_name = blob_str(resource),
                               .login = blob_str("ana"),
                               .device_key = blob_of(s->ana.public_key, PKI_KEY_BYTES),
                               .opened_at_ms = s->w->now_ms};
    assert_int_equal(uuid_parse(s->lease_id, &r.lease_id), 0);
    r.resource_id = served(s).resource_id;
    for (int reports = account == NULL ? 1 : 2; reports > 0; reports--) {
        struct cmd c = fsm_envelope(s->w, CMD_SESSION_REPORT);
        c.actor_kind = blob_str(ACTOR_NODE);
        c.actor_id = blob_str(fsm_id(&s->host, host));
        fsm_must(s->w, fsm_do_cmd(s->w, c, &r));
        r.event = SESSION_SSH_ALLOWED;
        r.account = blob_str(account == NULL ? "" : account);
    }
    struct db_stmt *st = db_prepare(
        fsm_db(s->w->fsm), "SELECT coalesce(json_extract(details, '$.approved_by'), 'none')"
                           " FROM cluster_audit_events ORDER BY seq DESC LIMIT 1");
    assert_int_equal(fsm_one_text(st, s->text, sizeof s->text), 1);
    return s->text;
}

#endif
