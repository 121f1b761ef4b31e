/* Many with the same trouble are one alert. And when one is over: not as soon as it is no longer among those that are named. */
#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"
#include "authority/maintenance/alerts.h"
#include "authority/node_api/observation.h"
#include "authority/node_api/service_list.h"
#include "authority/nouns/membership/heartbeat.h"
#include "authority/nouns/operations/cluster_health.h"
#include "lib/fsm_fixture.h"
#include "lib/gateway_fixture.h"
#include "lib/fsm_request.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

static void test_a_disk_is_full_until_its_node_says_otherwise(void **state)
{
    (void)state;
    struct fsm_world w;
    struct serving serve = {.members_known = false};
    fsm_world_init(&w);
    fsm_world_raise(&w);
    struct uuid id = fsm_make_node(&w, 5, "n5");
    struct authority *a = xcalloc(1, sizeof *a);
    struct live_node n = {.node_id = id, .disk = DISK_ROOM_GOOD};
    char text[UUID_TEXT_MAX];
    a->fsm = w.fsm;
    a->serve = &serve;
    uuid_format(&id, text);
    assert_true(alert_lasts(a, "disk", text)); /* a new leader knows no nodes yet, */
    HASH_ADD(hh, serve.live, node_id, sizeof n.node_id, &n);
    serve.members_known = true;
    assert_true(alert_lasts(a, "disk", text)); /* and has not heard this one */
    n.heard = true;
    assert_false(alert_lasts(a, "disk", text));
    n.disk = DISK_ROOM_LOW;
    assert_true(alert_lasts(a, "disk", text));
    assert_false(alert_lasts(a, "clock", text));
    HASH_DEL(serve.live, &n);
    assert_false(alert_lasts(a, "disk", text)); /* it is no member any more */
    free(a);
    fsm_world_fini(&w);
}

static void test_a_node_is_silent_among_any_number_of_others(void **state)
{
    (void)state;
    struct fsm_world w;
    struct errmsg em = ERRMSG_INIT;
    fsm_world_init(&w);
    fsm_world_raise(&w);
    struct uuid id = fsm_make_node(&w, 5, "n5");
    struct authority *a = xcalloc(1, sizeof *a);
    char text[UUID_TEXT_MAX];
    a->fsm = w.fsm;
    uuid_format(&id, text);
    assert_false(alert_lasts(a, "node_silent", text));
    assert_int_equal(db_exec(fsm_db(w.fsm), "UPDATE nodes SET health_status = 'stale'", &em), 0);
    assert_true(alert_lasts(a, "node_silent", text));
    assert_false(alert_lasts(a, "node_unwell", text));
    assert_false(alert_lasts(a, "node_silent", "")); /* "so many nodes are silent" */
    free(a);
    fsm_world_fini(&w);
}

/* How many of that kind are found, and the last of them. */
static size_t found(struct authority *a, const char *kind, struct finding *ret)
{
    struct findings *f = xcalloc(1, sizeof *f);
    size_t count = 0;
    alert_find(a, f);
    for (size_t i = 0; i < f->count; i++) {
        if (strcmp(f->all[i].kind, kind) == 0) {
            *ret = f->all[i];
            count++;
        }
    }
    free(f);
    return count;
}

static void test_many_with_the_same_trouble_are_one_alert_under_any_leader(void **state)
{
    (void)state;
    enum { MANY = FINDINGS_NAMED_MAX + 1 };
    static const char *const kinds[] = {
        "disk", "clock", "door", "page_certificate", "certificate", "host_waits", "keyless_ssh"};
    static struct live_node n[MANY];
    struct fsm_world w;
    struct serving serve = {.members_known = true};
    struct errmsg em = ERRMSG_INIT;
    struct finding one = {.hold_ms = 0};
    fsm_world_init(&w);
    fsm_world_raise(&w);
    struct authority *a = xcalloc(1, sizeof *a);
    a->fsm = w.fsm;
    a->serve = &serve;
    for (uint32_t i = 0; i < MANY; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "n%u", i);
        n[i] = (struct live_node){.node_id = fsm_make_node(&w, 100 + i, name),
                                  .heard = true,
                                  .disk = DISK_ROOM_LOW,
                                  .observed_ms = CLOCK_AHEAD_WARN_MS,
                                  .door = "api: in use",
                                  .keyless_ssh = "outdated",
                                  .page_ends_ms = 1};
        HASH_ADD(hh, serve.live, node_id, sizeof n[i].node_id, &n[i]);
        assert_int_equal(db_exec(fsm_db(w.fsm),
                                 "UPDATE node_join_requests SET status = 'pending' WHERE node_name"
                                 " LIKE 'n%'; INSERT OR IGNORE INTO certificate_alarms SELECT 'c',"
                                 " 'node', id, 'warning', 1, 1 FROM nodes WHERE name LIKE 'n%'",
                                 &em),
                         0);
        for (size_t k = 0; k < ARRAY_SIZE(kinds); k++) {
            assert_int_equal(found(a, kinds[k], &one), i + 1 < MANY ? i + 1 : 1);
            assert_int_equal(one.subject_id[0] == '\0', i + 1 == MANY);
        }
    }
    assert_int_equal(db_exec(fsm_db(w.fsm),
                             "INSERT INTO cluster_alerts VALUES ('a', 'c', 'disk', '', '', 'warn',"
                             " '', '', '', 1, NULL, 2, 1, NULL)",
                             &em),
                     0);
    n[0].heard = false; /* by a new leader: it is neither over, nor told again node by node */
    assert_int_equal(found(a, "disk", &one), 1);
    assert_null(one.severity);
    (void)snprintf(n[0].committed, sizeof n[0].committed, "stale"); /* nobody waits for this one */
    assert_int_equal(found(a, "disk", &one), MANY - 1);
    HASH_CLEAR(hh, serve.live);
    free(a);
    fsm_world_fini(&w);
}

/* --- observed health --- */

/* A leader with the nodes n0 and n1, which have not reported yet. */
struct leader {
    struct fsm_world w;
    struct serving serve;
    struct authority a;
    struct live_node nodes[2];
    struct buf doc; /* of the cluster */
};

static int leader_setup(void **state)
{
    struct leader *l = *state = xcalloc(1, sizeof *l);
    fsm_world_init(&l->w);
    fsm_world_raise(&l->w);
    l->a.fsm = l->w.fsm;
    l->a.serve = &l->serve;
    l->serve.members_known = true;
    buf_init(&l->doc, RPC_FRAME_MAX);
    for (uint32_t i = 0; i < ARRAY_SIZE(l->nodes); i++) {
        struct live_node *n = &l->nodes[i];
        n->node_id = fsm_make_node(&l->w, 20 + i, i == 0 ? "n0" : "n1");
        fsm_must(&l->w, fsm_do(&l->w, CMD_NODE_HEALTH,
                               &(struct node_health){.node_id = n->node_id,
                                                     .health = blob_str("healthy"),
                                                     .address = blob_str(i == 0 ? "192.0.2.1:7400"
                                                                                : "192.0.2.2:7400"),
                                                     .capabilities = fsm_list(capability_names)}));
        HASH_ADD(hh, l->serve.live, node_id, sizeof n->node_id, n);
    }
    return 0;
}

static int leader_teardown(void **state)
{
    struct leader *l = *state;
    HASH_CLEAR(hh, l->serve.live);
    for (size_t i = 0; i < ARRAY_SIZE(l->nodes); i++) {
        service_report_fini(&l->nodes[i].services);
        buf_fini(&l->nodes[i].work.raw);
    }
    buf_fini(&l->doc);
    fsm_world_fini(&l->w);
    free(l);
    return 0;
}

/* The node sends a heartbeat with one sample, or without any if desc is NULL. */
static void report(struct live_node *n, const struct msg_desc *desc, const void *sample)
{
    struct heartbeat hb = {.epoch = 1};
    struct buf raw;
    struct mp_list *list = desc == &workload_sample_desc ? &hb.workloads
                           : desc == &check_sample_desc  ? &hb.checks
                                                         : &hb.services;
    buf_init(&raw, 4096);
    if (desc != NULL) {
        msg_list_add(desc, sample, &raw, &list->count);
        list->raw = buf_blob(&raw);
    }
    n->heard = true;
    n->observed_ms = n->heard_ms = FSM_T0;
    service_report_store(&n->services, &hb);
    work_report_take(&n->work, &hb);
    buf_fini(&raw);
}

/* Returns the cluster's health, and leaves the answer of `cluster show` in l->doc. */
static const char *cluster_health(struct leader *l)
{
    static char health[16];
    struct buf observed;
    struct mp_writer w;
    struct mp_doc d;
    struct observation *o = observation_acquire(&l->a);
    buf_init(&observed, RPC_FRAME_MAX);
    mp_writer_init(&w, &observed);
    observation_put_cluster(o, &w);
    observation_release(&l->a, o);
    buf_clear(&l->doc);
    mp_writer_init(&w, &l->doc);
    mp_doc_begin(&w, &d);
    query_cluster_more(
        l->w.fsm, &(struct query_live){.quorum = true, .observed = buf_blob(&observed)}, &w, &d);
    mp_doc_end(&w, &d);
    buf_fini(&observed);
    mp_find_str(buf_blob(&l->doc), "health", health, sizeof health);
    return health;
}

static void assign(struct leader *l, uint32_t id, size_t node, const char *role)
{
    fsm_must(&l->w, fsm_do(&l->w, CMD_ROLE_ASSIGN,
                           &(struct role_assign){.assignment_id = fsm_fake_id(5, id),
                                                 .node_id = l->nodes[node].node_id,
                                                 .role = blob_str(role)}));
}

static struct uuid apply_workload(struct leader *l, uint32_t id, const char *name,
                                  struct mp_list places)
{
    fsm_must(&l->w,
             fsm_do(&l->w, CMD_WORKLOAD_APPLY,
                    &(struct workload_apply){.workload_id = fsm_fake_id(6, id),
                                             .name = blob_str(name),
                                             .manifest = blob_str("{\"run\": [\"/bin/true\"]}"),
                                             .nodes = places}));
    return fsm_fake_id(6, id);
}

static void report_role(struct leader *l, const struct role_kind *k, struct uuid workload,
                        bool works)
{
    struct live_node *n = &l->nodes[0];
    if (k->workload != NULL) {
        report(n, &workload_sample_desc,
               &(struct workload_sample){.workload_id = workload,
                                         .state = works ? WORKLOAD_RUNNING : WORKLOAD_FAILED,
                                         .detail = blob_str(works ? "" : "broken")});
    } else if (strcmp(k->name, "web-ingress") == 0) {
        report(n, NULL, NULL);
        (void)snprintf(n->ingress, sizeof n->ingress, "%s", works ? "open" : "broken");
    } else {
        report(n, &service_sample_desc,
               &(struct service_sample){
                   .name = blob_str(strcmp(k->name, DESKTOP_ROLE) == 0 ? "vnc-worker" : k->name),
                   .state = works ? SERVICE_RUNNING : SERVICE_DEGRADED,
                   .detail = blob_str(works ? "" : "broken")});
    }
}

static void check_role(struct leader *l, const struct role_kind *k, uint32_t number)
{
    char place[64];
    struct finding one = {.hold_ms = 0};
    struct service_status status;
    struct errmsg em = ERRMSG_INIT;
    const bool authority = strcmp(k->name, "authority") == 0;
    if (authority) { /* only the root key assigns it, so the first authority's row moves */
        assert_int_equal(db_exec(fsm_db(l->w.fsm),
                                 "UPDATE node_role_assignments SET node_id = (SELECT id FROM nodes "
                                 "WHERE name = 'n0') WHERE role = 'authority'",
                                 &em),
                         0);
    } else {
        assign(l, number, 0, k->name);
    }
    fsm_must(&l->w, fsm_do(&l->w, CMD_ROLE_REQUIRE,
                           &(struct role_require){.role = blob_str(k->name), .required = true}));
    (void)snprintf(place, sizeof place, "role:%s", k->name);
    struct uuid workload = UUID_NIL;
    if (k->workload != NULL) {
        assert_int_equal(found(&l->a, "role_gap", &one), 1); /* no workload implements the role */
        assert_non_null(one.severity);
        workload = apply_workload(l, number, k->name, FSM_LIST(place));
    }

    l->nodes[0].heard = false; /* a new leader neither raises nor resolves the alert */
    assert_string_equal(cluster_health(l), "healthy");
    assert_int_equal(found(&l->a, "role_gap", &one), 1);
    assert_null(one.severity);

    report(&l->nodes[0], NULL, NULL); /* release 0.1.0 sends no sample */
    assert_string_equal(cluster_health(l), "healthy");
    assert_int_equal(found(&l->a, "role_gap", &one), 0);

    report_role(l, k, workload, false);
    service_live_role(&l->a, &l->nodes[0].node_id, k, &status);
    assert_int_equal(status.state, SERVICE_DEGRADED);
    assert_string_equal(cluster_health(l), "degraded");
    assert_int_equal(mp_find_int(buf_blob(&l->doc), "role_gaps"), 1);
    assert_int_equal(found(&l->a, "role_gap", &one), 1);
    assert_string_equal(one.subject_id, k->name);
    assert_non_null(strstr(one.detail, "node n0: broken"));

    report_role(l, k, workload, true);
    assert_string_equal(cluster_health(l), "healthy");
    assert_int_equal(found(&l->a, "role_gap", &one), 0);
    assert_false(alert_lasts(&l->a, "role_gap", k->name));
    fsm_must(&l->w,
             fsm_do(&l->w, CMD_ROLE_REQUIRE, &(struct role_require){.role = blob_str(k->name)}));
}

static void test_a_degraded_or_full_wireguard_gateway_raises_an_alert(void **state)
{
    struct leader *l = *state;
    struct finding one;
    struct service_sample sample = {.name = blob_str(WIREGUARD_ROLE), .state = SERVICE_RUNNING};
    for (uint32_t i = 0; i < 2; i++) {
        assign(l, i + 1, i, WIREGUARD_ROLE);
        report(&l->nodes[i], &service_sample_desc, &sample);
    }
    assert_int_equal(found(&l->a, "wireguard_degraded", &one), 0);
    sample.state = SERVICE_DEGRADED;
    sample.detail = blob_str("broken");
    report(&l->nodes[1], &service_sample_desc, &sample);
    assert_int_equal(found(&l->a, "wireguard_degraded", &one), 1);
    assert_non_null(strstr(one.detail, "1 of 2 gateways (node n1: broken)"));

    struct db *db = fsm_db(l->w.fsm);
    char id[UUID_TEXT_MAX];
    gateway_insert(&l->w, fsm_id(&l->nodes[0].node_id, id));
    static const char fill[] =
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 250) INSERT INTO"
        " admin_devices (id, cluster_id, user_id, name, public_key, trust_state, created_at,"
        " gateway_node_id) SELECT i, '', i, 'phone', i, 'known', 1, node_id FROM n, "
        "wireguard_gateways";
    assert_int_equal(db_exec(db, fill, NULL), 0);
    assert_int_equal(found(&l->a, "wireguard_full", &one), 1);
    assert_string_equal(one.subject_name, "n0");
    assert_int_equal(
        db_exec(db, "UPDATE admin_devices SET trust_state = 'revoked' WHERE id = '1'", NULL), 0);
    assert_int_equal(found(&l->a, "wireguard_full", &one), 0);

    gateway_insert(&l->w, fsm_id(&l->nodes[1].node_id, id));
    assert_int_equal(found(&l->a, "wireguard_shared_key", &one), 1);
    assert_int_equal(found(&l->a, "wireguard_member", &one), 0);
    assert_int_equal(
        db_run(fsm_select(
            db, "UPDATE wireguard_members SET gateway_id = ?1, difference = 'endpoint'", id)),
        0);
    assert_int_equal(found(&l->a, "wireguard_member", &one), 2);
    assert_non_null(strstr(one.detail, "the endpoint of the node differs"));
}

static void test_each_role_is_a_gap_while_its_service_is_broken(void **state)
{
    struct leader *l = *state;
    fsm_must(&l->w, fsm_do(&l->w, CMD_CONFIG_COPIES, &(struct config_copies){.copies = 0}));
    for (uint32_t i = 0; i < ROLE_KINDS_COUNT; i++) {
        check_role(l, &role_kinds[i], i + 1);
    }
}

static void test_the_last_report_is_recorded_once_and_its_text_stays_text(void **state)
{
    struct leader *l = *state;
    struct live_node *n = &l->nodes[0];
    struct last_report last;
    struct buf states;
    char node_id[UUID_TEXT_MAX], workload_id[UUID_TEXT_MAX];
    const char *const detail = "\"},\"x\":{\\";
    const struct uuid workload = apply_workload(l, 1, "shop", FSM_LIST("all"));
    uuid_format(&n->node_id, node_id);
    uuid_format(&workload, workload_id);
    report(n, &workload_sample_desc,
           &(struct workload_sample){
               .workload_id = workload, .state = WORKLOAD_FAILED, .detail = blob_str(detail)});
    for (int64_t round = 0; round < 2; round++) {
        n->heard_ms = FSM_T0 + round;
        const int64_t at_ms = service_states_encode(&l->a, n, &states);
        assert_int_equal(states.len > 0, round == 0);
        fsm_must(&l->w, fsm_do(&l->w, CMD_NODE_HEALTH,
                               &(struct node_health){.node_id = n->node_id,
                                                     .health = blob_str("stale"),
                                                     .services = buf_blob(&states),
                                                     .services_at_ms = at_ms}));
        buf_fini(&states);
        last_report_read(l->w.fsm, node_id, workload_id, &last);
        assert_int_equal(last.at_ms, FSM_T0 + round);
        assert_string_equal(last.state, "degraded");
        assert_string_equal(last.instance_state, "failed");
        assert_string_equal(last.detail, detail);
    }
    last_report_read(l->w.fsm, node_id, "x", &last);
    assert_int_equal(last.at_ms, 0);
}

static void test_a_flapping_service_is_recorded_once_a_minute(void **state)
{
    struct live_node *n = &((struct leader *)*state)->nodes[0];
    unsigned records = 0;
    for (uint64_t second = 0; second < 3600; second++) {
        report(n, &service_sample_desc,
               &(struct service_sample){.name = blob_str("relay-node"),
                                        .state = second % 2 == 0 ? SERVICE_RUNNING
                                                                 : SERVICE_DEGRADED});
        n->services_digest = service_report_digest(n);
        if (service_change_is_due(n, second * 1000)) {
            service_change_charge(n, second * 1000);
            n->services_recorded = n->services_digest;
            records++;
        }
    }
    assert_int_equal(records, 10 + 59);
    n->services_recorded = n->services_digest;
    report(n, &service_sample_desc,
           &(struct service_sample){.name = blob_str("relay-node"),
                                    .state = SERVICE_DEGRADED,
                                    .detail = blob_str("another cause")});
    assert_int_equal(service_report_digest(n), n->services_recorded);
}

static void test_a_workload_is_short_in_every_phase_of_a_crash_loop(void **state)
{
    static const struct {
        struct workload_sample sample;
        bool is_short;
    } cases[] = {
        {{.state = WORKLOAD_RUNNING}, false},
        {{.state = WORKLOAD_FINISHED}, false},
        {{.state = WORKLOAD_STARTING, .since_ms = FSM_T0 - 1000}, false},
        {{.state = WORKLOAD_STARTING, .since_ms = FSM_T0 - 90000}, true},
        {{.state = WORKLOAD_WAITING, .restarts = 7}, true},
        {{.state = WORKLOAD_STARTING, .restarts = 7, .since_ms = FSM_T0}, true},
        {{.state = WORKLOAD_RUNNING, .restarts = 7, .exited_ms = FSM_T0 - 8000}, true},
        {{.state = WORKLOAD_RUNNING, .restarts = 7, .exited_ms = FSM_T0 - 90000}, false},
        {{.state = WORKLOAD_DEGRADED}, true},
    };
    struct leader *l = *state;
    struct finding one = {.hold_ms = 0};
    char id[UUID_TEXT_MAX];
    const struct uuid shop = apply_workload(l, 1, "shop", FSM_LIST("n0", "n1"));
    uuid_format(&shop, id);
    assert_true(alert_lasts(&l->a, "workload_short", id)); /* under a new leader */
    report(&l->nodes[1], &workload_sample_desc,
           &(struct workload_sample){.workload_id = shop, .state = WORKLOAD_RUNNING});
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct workload_sample sample = cases[i].sample;
        sample.workload_id = shop;
        report(&l->nodes[0], &workload_sample_desc, &sample);
        assert_int_equal(found(&l->a, "workload_short", &one), cases[i].is_short);
        assert_int_equal(alert_lasts(&l->a, "workload_short", id), cases[i].is_short);
        assert_string_equal(cluster_health(l), cases[i].is_short ? "degraded" : "healthy");
    }
    assert_string_equal(one.severity, "warn");
    assert_int_equal(one.hold_ms, 60000);
    (void)snprintf(l->nodes[1].committed, sizeof l->nodes[1].committed, "stale");
    assert_int_equal(found(&l->a, "workload_short", &one), 1);
    assert_string_equal(one.severity, "bad");
}

static void test_too_few_copies_and_failed_notifications_are_alerts(void **state)
{
    struct leader *l = *state;
    struct finding one = {.hold_ms = 0};
    struct service_sample storage = {.name = blob_str("config-storage"), .state = SERVICE_RUNNING};
    assert_int_equal(found(&l->a, "config_copies", &one), 0); /* the cluster uses no copies */
    assign(l, 1, 0, "config-storage");
    report(&l->nodes[0], &service_sample_desc, &storage);
    assert_int_equal(found(&l->a, "config_copies", &one), 1);
    assert_non_null(strstr(one.detail, "Node n1 has 1 of 2 copies"));
    assert_string_equal(cluster_health(l), "degraded");
    fsm_must(&l->w, fsm_do(&l->w, CMD_CONFIG_COPIES, &(struct config_copies){.copies = 1}));
    assert_int_equal(found(&l->a, "config_copies", &one), 0);
    storage.state = SERVICE_DEGRADED;
    report(&l->nodes[0], &service_sample_desc, &storage);
    assert_int_equal(found(&l->a, "config_copies", &one), 1);
    assert_non_null(strstr(one.detail, "0 of 1"));

    assert_int_equal(found(&l->a, "alert_delivery", &one), 0);
    service_report_store(&l->nodes[0].services,
                         &(struct heartbeat){.failing_channels = blob_str("webhook"),
                                             .delivery_error = blob_str("status 410")});
    assert_int_equal(found(&l->a, "alert_delivery", &one), 1);
    assert_non_null(strstr(one.detail, "webhook"));
    assert_non_null(strstr(one.detail, "status 410"));

    for (uint64_t percent = 89; percent <= 90; percent++) {
        service_report_store(&l->nodes[0].services,
                             &(struct heartbeat){.recording_storage_percent = percent,
                                                 .recording_top_login = blob_str("ana")});
        assert_int_equal(found(&l->a, "recording_storage", &one), percent == 90);
    }
    assert_non_null(strstr(one.detail, "The largest share belongs to ana"));
}

static void report_recording_share(struct live_node *n, struct recording_share share)
{
    struct heartbeat hb = {.epoch = 1};
    AUTO_BUF(raw, RECORDING_SHARES_MAX_BYTES);
    msg_list_add(&recording_share_desc, &share, &raw, &hb.recording_shares.count);
    hb.recording_shares.raw = buf_blob(&raw);
    service_report_store(&n->services, &hb);
}

static void test_a_party_has_one_alert_about_its_fullest_share_of_recordings(void **state)
{
    struct leader *l = *state;
    struct finding one = {.hold_ms = 0};
    struct recording_share share = {
        .name = blob_str("ana"), .held = 3ULL << 30, .size = 7ULL << 29};
    l->nodes[0].heard = l->nodes[1].heard = true;
    report_recording_share(&l->nodes[0], share);
    share.pool = RECORDING_POOL_SPOOL;
    share.held = share.size;
    report_recording_share(&l->nodes[1], share);
    assert_int_equal(found(&l->a, "recording_share_user", &one), 1);
    assert_string_equal(one.title, "User ana has reached their share of the recording spool on n1");

    share.pool = RECORDING_POOLS; /* of a later version */
    report_recording_share(&l->nodes[1], share);
    assert_int_equal(found(&l->a, "recording_share_user", &one), 1);
    assert_non_null(strstr(one.detail, "3072.0 of 3584.0 MiB"));
    assert_false(alert_lasts(&l->a, "recording_share_user", "ben"));
    l->nodes[1].heard = false;
    assert_true(alert_lasts(&l->a, "recording_share_user", "ben"));
}

static void test_the_limit_of_recorded_sessions_is_announced(void **state)
{
    struct leader *l = *state;
    struct finding one = {.hold_ms = 0};
    assert_int_equal(found(&l->a, "recording_sessions", &one), 0);
    char *sql = xasprintf(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) INSERT INTO"
        " access_sessions (id, cluster_id, lease_id, resource_id, resource_name, login,"
        " entry_node_id, egress_node_id, opened_at, bytes_in, bytes_out, recording) SELECT i, c.id,"
        " '', '', '', '', '', '', 0, 0, 0, i FROM clusters c, n",
        RECORDED_SESSIONS_MAX / 10 * 9);
    assert_int_equal(db_exec(fsm_db(l->a.fsm), sql, NULL), 0);
    free(sql);
    assert_int_equal(found(&l->a, "recording_sessions", &one), 1);
}

static void test_many_failing_checks_are_one_alert(void **state)
{
    struct leader *l = *state;
    struct finding one = {.hold_ms = 0};
    struct heartbeat hb = {.epoch = 1};
    struct buf raw;
    buf_init(&raw, 8192);
    l->nodes[0].heard = true;
    for (uint32_t i = 1; i <= FINDINGS_NAMED_MAX + 1; i++) {
        char name[16];
        const struct uuid id = fsm_fake_id(8, 100 - i);
        (void)snprintf(name, sizeof name, "db%u", i);
        fsm_must(&l->w, fsm_do(&l->w, CMD_RESOURCE_CREATE,
                               &(struct resource_create){.resource_id = id,
                                                         .name = blob_str(name),
                                                         .protocol = blob_str("postgres"),
                                                         .node_id = l->nodes[0].node_id}));
        msg_list_add(&check_sample_desc, &(struct check_sample){.resource_id = id, .failing = true},
                     &raw, &hb.checks.count);
        hb.checks.raw = buf_blob(&raw);
        service_report_store(&l->nodes[0].services, &hb);
        service_report_store(&l->nodes[1].services, &hb);
        assert_int_equal(found(&l->a, "resource_check", &one),
                         i - 1); /* a sample without a check counts for nothing */
        fsm_must(&l->w,
                 fsm_do(&l->w, CMD_RESOURCE_CHECK, &(struct resource_check){.resource_id = id}));
        assert_int_equal(found(&l->a, "resource_check", &one), i <= FINDINGS_NAMED_MAX ? i : 1);
    }
    assert_string_equal(one.title, "21 resources are failing");
    buf_fini(&raw);
}

/* Approves the manifest that waits in the only row of `table`. */
static void approve_manifest(struct leader *l, struct uuid workload, const char *table)
{
    char digest[HEX32];
    const char *sql = strcmp(table, "rollouts") == 0 ? "SELECT digest FROM rollouts"
                                                     : "SELECT digest FROM workloads";
    assert_int_equal(fsm_one_text(db_prepare(fsm_db(l->w.fsm), sql), digest, sizeof digest), 1);
    fsm_must(&l->w, fsm_do(&l->w, CMD_WORKLOAD_APPROVE,
                           &(struct workload_approve){.workload_id = workload,
                                                      .digest = blob_str(digest)}));
}

static void test_a_manifest_is_an_alert_until_it_is_approved(void **state)
{
    struct leader *l = *state;
    struct finding one = {.hold_ms = 0};
    char id[UUID_TEXT_MAX];
    const struct uuid shop = fsm_fake_id(6, 1);
    struct workload_apply apply = {
        .workload_id = shop,
        .name = blob_str("shop"),
        .manifest = blob_str("{\"run\": [\"/bin/true\"], \"user\": \"root\"}"),
        .nodes = FSM_LIST("n0")};
    uuid_format(&shop, id);
    fsm_must(&l->w, fsm_do(&l->w, CMD_WORKLOAD_APPLY, &apply));
    report(&l->nodes[0], &workload_sample_desc,
           &(struct workload_sample){.workload_id = shop, .state = WORKLOAD_FAILED});
    assert_int_equal(found(&l->a, "workload_approval", &one), 1);
    assert_string_equal(one.next, "rap workload show shop");
    assert_true(alert_lasts(&l->a, "workload_approval", id));
    assert_int_equal(found(&l->a, "workload_short", &one), 0);
    approve_manifest(l, shop, "workloads");
    assert_int_equal(found(&l->a, "workload_approval", &one), 0);
    assert_false(alert_lasts(&l->a, "workload_approval", id));

    /* While a rollout waits, the approved manifest still has to run. */
    apply.workload_id = fsm_fake_id(6, 2);
    apply.manifest = blob_str("{\"run\": [\"/bin/false\"], \"user\": \"root\"}");
    apply.rollout = true;
    fsm_must(&l->w, fsm_do(&l->w, CMD_WORKLOAD_APPLY, &apply));
    assert_int_equal(found(&l->a, "workload_approval", &one), 1);
    assert_string_equal(one.next, "rap rollout show shop");
    assert_int_equal(found(&l->a, "workload_short", &one), 1);
    approve_manifest(l, shop, "rollouts");
    assert_int_equal(found(&l->a, "workload_approval", &one), 0);
}

static void test_an_access_request_is_an_alert_until_it_is_approved(void **state)
{
    struct leader *l = *state;
    struct finding one = {.hold_ms = 0};
    struct admin ana;
    admin_make(&l->w, 1, "ana", "", "", &ana);
    fsm_make_resource(&l->w, 1, "db", l->nodes[0].node_id);
    fsm_request_must(&l->w, "grant.create", "",
                     "{\"user\":\"ana\",\"resource\":\"db\",\"approval\":true}");
    l->w.now_ms = authority_now_ms(&l->a); /* the leader judges the expiry by its own clock */
    assert_int_equal(found(&l->a, "access_request", &one), 0);
    fsm_must(&l->w, fsm_request_lease(&l->w, &ana, "db"));
    assert_int_equal(found(&l->a, "access_request", &one), 1);
    assert_string_equal(one.title, "ana is waiting for access to db");
    assert_true(alert_lasts(&l->a, "access_request", one.subject_id));
    fsm_request_must(&l->w, "lease.approve", one.subject_id, "{}");
    assert_false(alert_lasts(&l->a, "access_request", one.subject_id));
    assert_int_equal(found(&l->a, "access_request", &one), 0);
    pki_key_free(ana.key);
}

static void test_an_alert_that_a_full_list_omits_is_not_resolved(void **state)
{
    struct leader *l = *state;
    struct findings *f = xcalloc(1, sizeof *f);
    assert_false(alert_may_last(&l->a, f, "peer_limit", "id"));
    f->count = FINDINGS_MAX;
    assert_true(alert_may_last(&l->a, f, "peer_limit", "id"));
    assert_false(alert_may_last(&l->a, f, "access_request", "id"));
    free(f);

    assert_int_equal(
        db_exec(fsm_db(l->w.fsm),
                "INSERT INTO rollouts (id, cluster_id, back, status, at_most, failures,"
                " window_ms, watch_ms, created_at) VALUES ('id', '', 0, 'halted', 1, 1, 0, 0, 0)",
                NULL),
        0);
    assert_true(alert_lasts(&l->a, "rollout", "id"));
    assert_int_equal(db_exec(fsm_db(l->w.fsm), "UPDATE rollouts SET status = 'running'", NULL), 0);
    assert_false(alert_lasts(&l->a, "rollout", "id"));
}

#define LEADER_TEST(name) cmocka_unit_test_setup_teardown(name, leader_setup, leader_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_disk_is_full_until_its_node_says_otherwise),
        cmocka_unit_test(test_a_node_is_silent_among_any_number_of_others),
        cmocka_unit_test(test_many_with_the_same_trouble_are_one_alert_under_any_leader),
        LEADER_TEST(test_each_role_is_a_gap_while_its_service_is_broken),
        LEADER_TEST(test_the_last_report_is_recorded_once_and_its_text_stays_text),
        LEADER_TEST(test_a_flapping_service_is_recorded_once_a_minute),
        LEADER_TEST(test_a_degraded_or_full_wireguard_gateway_raises_an_alert),
        LEADER_TEST(test_a_workload_is_short_in_every_phase_of_a_crash_loop),
        LEADER_TEST(test_too_few_copies_and_failed_notifications_are_alerts),
        LEADER_TEST(test_a_party_has_one_alert_about_its_fullest_share_of_recordings),
        LEADER_TEST(test_the_limit_of_recorded_sessions_is_announced),
        LEADER_TEST(test_many_failing_checks_are_one_alert),
        LEADER_TEST(test_a_manifest_is_an_alert_until_it_is_approved),
        LEADER_TEST(test_an_access_request_is_an_alert_until_it_is_approved),
        LEADER_TEST(test_an_alert_that_a_full_list_omits_is_not_resolved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
