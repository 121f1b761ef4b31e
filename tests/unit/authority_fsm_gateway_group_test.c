/* WireGuard gateways with several members: who serves the devices, whose settings count, and which addresses services get. */
#include "lib/gateway_group_scene.h"

static struct config_wireguard config_of(struct scene *s, unsigned node)
{
    struct config_wireguard config = {.enabled = false};
    cut_fini(&s->cut);
    cut_init(&s->cut);
    assert_int_equal(cut_node(fsm_db(s->w->fsm), fsm_level(s->w->fsm), &s->ids[node], &s->cut), 0);
    if (s->cut.body.wireguard.len > 0) {
        assert_int_equal(
            msg_decode(&config_wireguard_desc, MSG_STRICT, s->cut.body.wireguard, &config), 0);
    }
    return config;
}

static int64_t count_at(struct scene *s, const char *sql, unsigned node)
{
    char id[UUID_TEXT_MAX];
    int64_t count = -1;
    assert_int_equal(
        fsm_one_int(fsm_select(fsm_db(s->w->fsm), sql, fsm_id(&s->ids[node], id)), &count), 1);
    return count;
}
#define leases_at(s, node) \
    count_at(s, "SELECT count(*) FROM service_channel_leases WHERE entry_node_id = ?", node)
#define config_index_of(s, node) count_at(s, "SELECT config_index FROM nodes WHERE id = ?", node)
#define events(s, type) \
    fsm_count((s)->w, "SELECT count(*) FROM cluster_audit_events WHERE event_type = '" type "'")

static void expect_serving(struct scene *s, unsigned node)
{
    struct config_wireguard_device device;
    struct mp_reader r;
    const struct config_wireguard config = config_of(s, node);
    assert_int_equal(config.problem.len, 0);
    assert_int_equal(config.devices.count, 1);
    mp_reader_init(&r, config.devices.raw);
    assert_int_equal(
        msg_decode(&config_wireguard_device_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &device),
        0);
    assert_int_equal(device.address, 0x64600002);
    assert_true(
        blob_equal(device.delegated_key, blob_of(s->phone[node].public_key, PKI_KEY_BYTES)));
    fsm_must(s->w, lease_at(s, node));
}

/* `problem`: words of the reason in the node's configuration, or NULL. */
static void expect_excluded(struct scene *s, unsigned node, const char *problem)
{
    const struct config_wireguard config = config_of(s, node);
    assert_int_equal(config.devices.count + config.services.count, 0);
    assert_true(problem == NULL ||
                memmem(config.problem.data, config.problem.len, problem, strlen(problem)) != NULL);
    assert_int_equal(leases_at(s, node), 0);
    assert_int_not_equal(lease_at(s, node), 0);
}

static void expect_phone(struct scene *s, const char *key, const char *value)
{
    char id[UUID_TEXT_MAX], text[300];
    struct mp_writer w;
    AUTO_BUF(doc, 4096);
    mp_writer_init(&w, &doc);
    assert_int_equal(wireguard_device_put(fsm_db(s->w->fsm), fsm_level(s->w->fsm),
                                          fsm_id(&s->phone[E1].device, id), s->w->now_ms, &w),
                     0);
    mp_find_str(buf_blob(&doc), key, text, sizeof text);
    assert_string_equal(text, value);
}

static bool gateway_list_has(struct scene *s, const char *text)
{
    struct mp_writer w;
    AUTO_BUF(doc, 8192);
    mp_writer_init(&w, &doc);
    assert_int_equal(wireguard_gateways_put(fsm_db(s->w->fsm), fsm_level(s->w->fsm),
                                            &(struct wireguard_owner){"", ""}, s->w->now_ms, &w),
                     0);
    return memmem(doc.data, doc.len, text, strlen(text)) != NULL;
}

static void expect_rows(struct db_stmt *st, const char *column, const char *expected)
{
    AUTO_BUF(all, 1024);
    int rc;
    buf_add_str(&all, "[");
    while ((rc = db_step(st)) == 1) {
        buf_addf(&all, "%s%s", all.len > 1 ? " " : "", db_col_text(st, column));
    }
    db_done(st);
    buf_add_str(&all, "]");
    assert_int_equal(rc, 0);
    assert_string_equal(buf_cstr(&all), expected);
}

static void a_node_with_the_key_serves_only_after_an_administrator_adds_it(void **state)
{
    struct scene *s = *state;
    report(s, .node = E2);
    expect_excluded(s, E2, "rap pool add e1");
    assert_true(gateway_list_has(s, "e2: the node has the key and endpoint of gateway e1"));
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM wireguard_gateways"), 1);

    s->ana.secret = NULL;
    assert_int_equal(join(s, E2), -ERR_TOUCH_NEEDED);
    s->ana.secret = s->password;
    const int64_t index = config_index_of(s, E2);
    fsm_must(s->w, join(s, E2));
    assert_true(config_index_of(s, E2) > index);
    report(s, .node = E2);
    expect_serving(s, E1);
    expect_serving(s, E2);
    assert_int_equal(events(s, "wireguard_member_added"), 1);
    expect_rows(wireguard_gateway_members(fsm_db(s->w->fsm)), "member_count", "[2 2]");

    assert_int_equal(fsm_request_lease_at(s->w, E2, &s->phone[E1], "box"), -ERR_NOT_LOGGED_IN);
    s->phone[WEB] = s->phone[E2];
    s->phone[E2] = s->phone[E1];
    assert_int_equal(report_with(s, (struct gateway_report){.node = E2}), -ERR_INVALID);
    s->phone[E2] = s->phone[WEB];
}

static void a_separate_gateway_does_not_serve_at_the_endpoint_of_devices(void **state)
{
    struct scene *s = *state;
    report(s, .node = E2, .key_of = E2);
    assert_int_not_equal(config_of(s, E2).problem.len, 0);
    report(s, .node = E2);
    assert_int_not_equal(config_of(s, E2).problem.len, 0);
    assert_int_equal(config_of(s, E1).problem.len, 0);

    int64_t index = config_index_of(s, E2);
    report(s, .node = E1, .endpoint = "other.example:51820");
    assert_true(config_index_of(s, E2) > index);
    assert_int_equal(config_of(s, E2).problem.len, 0);
    report(s, .node = E1);
    index = config_index_of(s, E2);
    fsm_request_must(s->w, "device.revoke", "ana%2Fphone", "{}");
    assert_true(config_index_of(s, E2) > index);
    assert_int_equal(config_of(s, E2).problem.len, 0);
    fsm_must(s->w, add_device(s, "tablet", "e2"));
    assert_int_not_equal(config_of(s, E1).problem.len, 0);
}

static void a_refusal_of_a_member_names_the_difference(void **state)
{
    static const struct {
        struct gateway_report report;
        const char *words;
    } cases[] = {{{.node = E2, .key_of = E2}, "public key"},
                 {{.node = E2, .endpoint = "other.example:1"}, "endpoint other.example:1"},
                 {{.node = E2, .device_network = "10.1.0.0/16"}, "device network 10.1.0.0/16"},
                 {{.node = E2, .service_network = "10.2.0.0/16"}, "service network 10.2.0.0/16"}};
    struct scene *s = *state;
    expect_refusal(s, join(s, WEB), "wireguard_member_lacks_role", "web1");
    expect_refusal(s, join(s, E2), "wireguard_member_unreported", "e2");
    expect_refusal(s, join(s, E1), "wireguard_already_a_member", "e1");
    expect_refusal(s, leave(s, E2), "wireguard_not_a_member", "e2");
    expect_refusal(s, leave(s, E1), "wireguard_last_member", "e1");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        fsm_must(s->w, report_with(s, cases[i].report));
        expect_refusal(s, join(s, E2), "wireguard_member_differs", cases[i].words);
    }
    fsm_must(s->w, gateway_report(s->w, &(struct gateway_report){.node = E2, .key_of = E1}));
    expect_refusal(s, join(s, E2), "wireguard_member_outdated", "node e2");

    /* e2 has founded a gateway with its first report. */
    report(s, .node = E2);
    assert_true(gateway_list_has(s, "the separate gateway e2 has the same key"));
    expect_rows(wireguard_shared_keys(fsm_db(s->w->fsm)), "other_name", "[e1]");
    expect_excluded(s, E2, NULL);
    fsm_must(s->w, add_device(s, "tablet", "e2"));
    expect_refusal(s, join(s, E2), "wireguard_member_in_use", "e2");
    fsm_must(s->w, fsm_request(s->w, &s->ana, "device.remove", "tablet", ""));
    fsm_must(s->w, join(s, E2));
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM wireguard_gateways"), 1);
    assert_false(gateway_list_has(s, "same key"));
}

static void a_pool_is_preferred_to_a_gateway_of_the_same_name(void **state)
{
    struct scene *s = *state;
    char id[UUID_TEXT_MAX];
    report(s, .node = E2);
    struct errmsg em = ERRMSG_INIT;
    struct uuid pool;
    assert_int_equal(query_resolve(s->w->fsm, &rows_pools, "e1", &pool, &em), -ERR_NOT_FOUND);
    assert_non_null(strstr(em.text, "e1 is a WireGuard gateway"));
    assert_int_equal(fsm_request(s->w, &s->ana, "pool.delete", "e1", ""), -ERR_NOT_FOUND);

    fsm_request_must(s->w, "pool.create", "", "{\"name\":\"e1\"}");
    fsm_must(s->w, join(s, E2));
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM egress_pool_members"), 1);
    expect_excluded(s, E2, fsm_id(&s->ids[E1], id));
    fsm_must(s->w, change_pool(s, "pool.add", id, E2));
    assert_int_equal(config_of(s, E2).devices.count, 1);
}

static void one_member_cannot_change_the_settings_of_the_gateway(void **state)
{
    struct scene *s = *state;
    for (unsigned node = E1; node <= E2; node++) {
        report(s, .node = node, .endpoint = "other.example:1");
        expect_phone(s, "endpoint", ENDPOINT);
        expect_phone(s, "state", "active");
        expect_excluded(s, node, "endpoint");
        expect_serving(s, E1 + E2 - node);
        assert_true(gateway_list_has(s, "the endpoint of the node differs"));
        expect_rows(wireguard_gateway_members(fsm_db(s->w->fsm)), "member_count", "[1]");
        report(s, .node = node);
        expect_serving(s, node);
    }
    assert_int_equal(events(s, "wireguard_member_suspended"), 2);
    assert_int_equal(events(s, "wireguard_member_resumed"), 2);

    fsm_must(s->w, gateway_report(s->w, &(struct gateway_report){.node = E2, .key_of = E1}));
    expect_excluded(s, E2, "upgrade");
}

static void the_settings_change_when_all_members_report_them(void **state)
{
    struct scene *s = *state;
    report(s, .node = E1, .key_of = E3, .endpoint = "new.example:1");
    report(s, .node = E2, .key_of = E3, .endpoint = "new.example:2");
    expect_phone(s, "endpoint", ENDPOINT);
    expect_phone(s, "state", "suspended");
    report(s, .node = E2, .key_of = E3, .endpoint = "new.example:1");
    expect_phone(s, "endpoint", "new.example:1");
    report(s, .node = E1, .key_of = E3, .endpoint = "new.example:1");
    expect_serving(s, E1);
    expect_serving(s, E2);

    report(s, .node = E2, .endpoint = "alone.example:1");
    fsm_must(s->w, leave(s, E1));
    expect_phone(s, "endpoint", "alone.example:1");
    report(s, .node = E2);
    expect_phone(s, "endpoint", ENDPOINT);
    expect_serving(s, E2);
}

static void expect_gateway_without_e1(struct scene *s)
{
    char id[UUID_TEXT_MAX];
    assert_int_equal(leases_at(s, E1), 0);
    assert_int_equal(leases_at(s, E2), 1);
    assert_int_not_equal(lease_at(s, E1), 0);
    expect_serving(s, E2);
    expect_phone(s, "state", "active");
    expect_phone(s, "gateway_name", "e1");
    expect_phone(s, "gateway_id", fsm_id(&s->ids[E1], id));
}

static void the_gateway_outlives_the_revocation_and_deletion_of_its_first_node(void **state)
{
    struct scene *s = *state;
    fsm_request_must(s->w, "node.revoke", "e1", "{\"reason\":\"lost\"}");
    expect_gateway_without_e1(s);
    fsm_request_must(s->w, "node.remove", "e1", "{}");
    expect_gateway_without_e1(s);
    join_and_lease(s, E3);
    fsm_must(s->w, add_device(s, "tablet", "e1"));
    fsm_must(s->w, add_device(s, "mac", "e3"));
    assert_string_equal(fsm_doc_text(s->w, "gateway_name"), "e1");

    report(s, .node = E2, .proposals = &(struct wireguard_proposal){s->box, 7},
           .proposal_count = 1);
    fsm_request_must(s->w, "node.revoke", "e2", "{\"reason\":\"lost\"}");
    fsm_request_must(s->w, "node.revoke", "e3", "{\"reason\":\"lost\"}");
    assert_int_equal(
        fsm_count(s->w, "SELECT count(*) FROM (SELECT 1 FROM wireguard_gateways UNION ALL SELECT 1"
                        " FROM wireguard_members"
                        " UNION ALL SELECT 1 FROM wireguard_addresses UNION ALL SELECT 1 FROM"
                        " admin_devices WHERE wireguard_host AND trust_state <> 'revoked')"),
        0);
}

static void a_removed_member_loses_its_leases(void **state)
{
    struct scene *s = *state;
    s->ana.secret = NULL;
    assert_int_equal(leave(s, E1), -ERR_TOUCH_NEEDED);
    s->ana.secret = s->password;
    fsm_must(s->w, leave(s, E1));
    expect_gateway_without_e1(s);
    report(s, .node = E1);
    expect_excluded(s, E1, "not a member");

    report(s, .node = E1, .key_of = E3);
    expect_excluded(s, E1, NULL);
    expect_gateway_without_e1(s);
    expect_rows(db_prepare(fsm_db(s->w->fsm), "SELECT length(name) AS n FROM wireguard_gateways"
                                              " ORDER BY 1"),
                "n", "[2 9]");
    report(s, .node = E1);
    join_and_lease(s, E1);
    expect_serving(s, E1);
}

static void a_member_without_the_role_loses_its_leases(void **state)
{
    static const char *const steps[][2] = {{"role.disable", "role.enable"},
                                           {"role.unassign", "role.assign"}};
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        fsm_request_must(s->w, steps[i][0], "", ROLE_OF, "e1");
        expect_excluded(s, E1, NULL);
        expect_gateway_without_e1(s);
        fsm_request_must(s->w, steps[i][1], "", ROLE_OF, "e1");
        report(s, .node = E1);
        expect_serving(s, E1);
    }
}

/* The serving node reports a session that it opened while it had no contact with the authorities. */
static void expect_late_session_of_phone(struct scene *s, unsigned entry)
{
    char web[UUID_TEXT_MAX];
    struct cmd c = fsm_envelope(s->w, CMD_SESSION_REPORT);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(fsm_id(&s->ids[WEB], web));
    const struct session_report r = {
        .session_id = fsm_fake_id(25, entry),
        .event = SESSION_OPENED,
        .egress_node_id = s->ids[WEB],
        .entry_node_id = s->ids[entry],
        .lease_id = fsm_fake_id(26, entry),
        .resource_id = s->box,
        .login = blob_str("ana"),
        .device_key = blob_of(s->phone[entry].public_key, PKI_KEY_BYTES),
        .opened_at_ms = s->w->now_ms};
    fsm_must(s->w, fsm_do_cmd(s->w, c, &r));
    assert_int_equal(count_at(s,
                              "SELECT count(*) FROM access_sessions WHERE entry_node_id = ? AND"
                              " device_name = 'phone' AND user_id IS NOT NULL",
                              entry),
                     1);
}

static void a_late_session_of_a_former_member_keeps_its_user_and_device(void **state)
{
    struct scene *s = *state;
    join_and_lease(s, E3);
    fsm_must(s->w, leave(s, E3));
    expect_late_session_of_phone(s, E3);
    fsm_request_must(s->w, "role.disable", "", ROLE_OF, "e2");
    expect_late_session_of_phone(s, E2);
    fsm_request_must(s->w, "node.revoke", "e1", "{\"reason\":\"lost\"}");
    expect_late_session_of_phone(s, E1);
}

/* After a rollback, a node derives its delegated keys from the shared secret, as the first member once did. */
static void the_only_member_can_register_the_key_of_a_former_member(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w, leave(s, E1));
    fsm_must(s->w, gateway_report(s->w, &(struct gateway_report){.node = E2,
                                                                 .key_of = E1,
                                                                 .device = s->phone[E1].device,
                                                                 .key = s->phone[E1].key}));
    fsm_must(s->w, fsm_request_lease_at(s->w, E2, &s->phone[E1], "box"));
    assert_int_not_equal(lease_at(s, E1), 0);
}

static void a_gateway_refuses_a_member_beyond_its_limit(void **state)
{
    struct scene *s = *state;
    char name[16], json[64];
    for (unsigned count = 2; count <= WIREGUARD_MEMBERS_MAX; count++) {
        const struct gateway_report r = {
            .node = NODE_END + count, .key_of = E1, .supports_groups = true};
        (void)snprintf(name, sizeof name, "m%u", count + 1);
        (void)snprintf(json, sizeof json, "{\"node\":\"%s\"}", name);
        (void)fsm_make_node(s->w, r.node, name);
        fsm_request_must(s->w, "role.assign", "", ROLE_OF, name);
        fsm_must(s->w, gateway_report(s->w, &r));
        if (count == WIREGUARD_MEMBERS_MAX) {
            expect_refusal(s, fsm_request(s->w, &s->ana, "pool.add", "e1", json),
                           "wireguard_member_limit_reached", "limit of 8 members");
            fsm_must(s->w, leave(s, E2));
        }
        fsm_must(s->w, fsm_request(s->w, &s->ana, "pool.add", "e1", json));
    }
}

static void each_withdrawal_reaches_every_member(void **state)
{
    static const char *const steps[][4] = {{"user.disable", "ana", "user.enable"},
                                           {"device.revoke", "ana%2Fphone", NULL}};
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        const int64_t before = (int64_t)s->w->index;
        fsm_request_must(s->w, steps[i][0], steps[i][1], "{}");
        for (unsigned node = E1; node <= E2; node++) {
            assert_true(config_index_of(s, node) > before);
            assert_int_equal(config_of(s, node).devices.count, 0);
            assert_int_equal(leases_at(s, node), 0);
            assert_int_not_equal(lease_at(s, node), 0);
        }
        if (steps[i][2] != NULL) {
            fsm_request_must(s->w, steps[i][2], steps[i][1], "{}");
            /* The next step ends no lease, which would also renew the configuration. */
            assert_int_equal(config_of(s, E2).devices.count, 1);
        }
    }
    fsm_request_must(s->w, "user.remove", "ana", "{}");
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM wireguard_delegations"), 0);
}

static void an_expired_device_gets_no_lease_from_any_member(void **state)
{
    struct scene *s = *state;
    s->w->now_ms += 13 * FSM_HOUR;
    assert_int_equal(lease_at(s, E1), -ERR_NOT_LOGGED_IN);
    assert_int_equal(lease_at(s, E2), -ERR_NOT_LOGGED_IN);
}

static void a_late_handshake_of_another_member_is_ignored(void **state)
{
    struct scene *s = *state;
    const int64_t now_ms = s->w->now_ms += FSM_HOUR;
    report(s, .node = E2, .handshake_from = "198.51.100.2:1", .handshake_at_ms = now_ms - 1000);
    report(s, .node = E1, .handshake_from = "198.51.100.1:1", .handshake_at_ms = now_ms - 9000);
    expect_phone(s, "last_endpoint", "198.51.100.2:1");
    assert_int_equal(fsm_count(s->w, "SELECT max(last_handshake_at) FROM admin_devices"),
                     now_ms - 1000);
    assert_int_equal(events(s, "device_address_changed"), 0);
    report(s, .node = E2, .handshake_from = "198.51.100.3:1", .handshake_at_ms = now_ms - 1000);
    assert_int_equal(events(s, "device_address_changed"), 1);
    report(s, .node = E3, .handshake_from = "198.51.100.4:1", .handshake_at_ms = now_ms);
    expect_phone(s, "last_endpoint", "198.51.100.3:1");
}

static void an_approval_follows_the_device_to_another_member(void **state)
{
    struct scene *s = *state;
    char id[UUID_TEXT_MAX];
    fsm_request_must(s->w, "grant.set", "g", "{\"approval\":true}");
    fsm_must(s->w, lease_at(s, E1));
    (void)snprintf(id, sizeof id, "%s", fsm_doc_text(s->w, "id"));
    fsm_must(s->w, lease_at(s, E2));
    assert_string_equal(fsm_doc_text(s->w, "status"), "pending");
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM access_requests"), 1);

    fsm_request_must(s->w, "lease.approve", id, "{}");
    const int64_t expiry_ms = fsm_count(s->w, "SELECT expires_at FROM service_channel_leases");
    const int64_t before = (int64_t)s->w->index;
    fsm_must(s->w, lease_at(s, E1));
    assert_string_equal(fsm_doc_text(s->w, "status"), "active");
    assert_int_equal(leases_at(s, E1), 1);
    assert_int_equal(leases_at(s, E2), 0);
    assert_true(config_index_of(s, E2) > before && config_index_of(s, WEB) > before);
    assert_int_equal(fsm_count(s->w, "SELECT expires_at FROM service_channel_leases"), expiry_ms);
    assert_int_equal(events(s, "lease_moved"), 2);

    fsm_must(s->w, fsm_request_lease_at(s->w, E2, &s->ana, "box"));
    assert_string_equal(fsm_doc_text(s->w, "status"), "pending");
}

/* 0: the node's configuration has no address for the resource. */
static uint64_t host_at(struct scene *s, unsigned node, const struct uuid *resource)
{
    struct config_wireguard_service service;
    struct mp_reader r;
    const struct config_wireguard config = config_of(s, node);
    mp_reader_init(&r, config.services.raw);
    for (uint32_t i = 0; i < config.services.count; i++) {
        assert_int_equal(msg_decode(&config_wireguard_service_desc, MSG_STRICT,
                                    mp_get_bin(&r, SIZE_MAX), &service),
                         0);
        if (uuid_equal(&service.resource_id, resource)) {
            return service.host;
        }
    }
    return 0;
}
#define propose(s, node_, resource, host, ...)                                                  \
    report(s, .node = node_, .proposals = &(struct wireguard_proposal){resource, host},         \
           .proposal_count = 1, __VA_ARGS__)
#define addresses(s) fsm_count((s)->w, "SELECT count(*) FROM wireguard_addresses")

static void all_members_get_the_first_proposed_address(void **state)
{
    struct scene *s = *state;
    const struct uuid wiki = create_resource(s, "wiki");
    fsm_request_must(s->w, "grant.create", "",
                     "{\"user\":\"ana\",\"resource\":\"wiki\",\"name\":\"w\",\"login\":\"root\"}");
    propose(s, E3, s->box, 9, ); /* not a member */
    propose(s, E1, fsm_fake_id(99, 1), 9, );
    assert_int_equal(addresses(s), 0);

    const int64_t before = (int64_t)s->w->index;
    propose(s, E1, s->box, 0xfffe, );
    assert_true(config_index_of(s, E2) > before);
    propose(s, E2, s->box, 5, );
    propose(s, E2, wiki, 0xfffe, );
    for (unsigned node = E1; node <= E2; node++) {
        assert_int_equal(host_at(s, node, &s->box), 0xfffe);
        assert_int_equal(host_at(s, node, &wiki), 1);
    }

    fsm_request_must(s->w, "grant.set", "w", "{\"wireguard\":\"deny\"}");
    fsm_request_must(s->w, "grant.set", "w", "{\"wireguard\":\"allow\"}");
    assert_int_equal(host_at(s, E1, &wiki), 1);

    report(s, .node = E1, .service_network = SMALL_NETWORK);
    report(s, .node = E2, .service_network = SMALL_NETWORK);
    assert_int_equal(host_at(s, E1, &s->box), 0);
    assert_int_equal(host_at(s, E1, &wiki), 1);
    fsm_request_must(s->w, "resource.delete", "wiki", "{}");
    assert_int_equal(addresses(s), 0);
}

static void a_full_network_reuses_only_the_addresses_of_services_without_a_grant(void **state)
{
    struct scene *s = *state;
    const struct uuid wiki = create_resource(s, "wiki");
    propose(s, E1, s->box, 510, .service_network = SMALL_NETWORK);
    assert_int_equal(
        db_exec(fsm_db(s->w->fsm),
                "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 509)"
                " INSERT INTO wireguard_addresses SELECT node_id, i, cluster_id, i FROM n,"
                " wireguard_gateways",
                NULL),
        0);
    propose(s, E1, wiki, 510, .service_network = SMALL_NETWORK);
    expect_rows(db_prepare(fsm_db(s->w->fsm), "SELECT host FROM wireguard_addresses ORDER BY 1"),
                "host", "[1 510]");
    assert_int_equal(host_at(s, E1, &s->box), 510);
}

/* Every node is healthy, and has reported these states of its services. */
static void set_service_states(struct db *db, const char *states)
{
    assert_int_equal(db_exec(db, "UPDATE nodes SET health_status = 'healthy'", NULL), 0);
    assert_int_equal(
        db_run(fsm_select(db,
                          "REPLACE INTO node_latest_state (cluster_id, node_id, received_at,"
                          " health, services) SELECT cluster_id, node_id, 1, 'healthy', ?"
                          " FROM wireguard_members",
                          states)),
        0);
}

static void a_member_serves_only_after_it_reports_a_running_service(void **state)
{
    struct scene *s = *state;
    struct db *db = fsm_db(s->w->fsm);
    set_service_states(db, "{\"overlay\":{\"state\":\"running\"}}");
    assert_true(gateway_list_has(s, "e1: the node has not reported its gateway service yet"));
    expect_rows(wireguard_member_counts(db), "serving_count", "[0]");
    set_service_states(db, "{\"wireguard-gateway\":{\"state\":\"starting\"}}");
    assert_true(gateway_list_has(s, "e1: the gateway service is starting"));
    expect_rows(wireguard_member_counts(db), "serving_count", "[0]");
}

static void the_list_shows_what_the_members_report(void **state)
{
    struct scene *s = *state;
    struct db *db = fsm_db(s->w->fsm);
    set_service_states(db, "{\"wireguard-gateway\":{\"state\":\"running\"}}");
    assert_true(gateway_list_has(s, "healthy"));
    expect_rows(wireguard_member_problems(db), "name", "[]");
    assert_int_equal(
        db_exec(db, "UPDATE nodes SET health_status = 'stale' WHERE name = 'e1'", NULL), 0);
    assert_true(gateway_list_has(s, "degraded"));
    assert_true(gateway_list_has(s, "e1: the node is offline"));
    expect_rows(wireguard_member_problems(db), "name", "[e1]");
    expect_rows(wireguard_member_counts(db), "serving_count", "[1]");
}

static void a_gateway_of_the_last_release_becomes_a_group_of_one(void **state)
{
    struct scene *s = *state;
    assert_int_equal(join(s, E2), -ERR_NOT_FOUND);
    assert_false(config_of(s, E1).level_32);
    fsm_world_raise(s->w);
    assert_true(config_of(s, E1).level_32);
    assert_int_equal(leases_at(s, E1), 1);
    expect_serving(s, E1);
    expect_phone(s, "address", "100.96.0.2/32");
    expect_phone(s, "gateway_name", "e1");

    /* The node still runs that release. */
    fsm_must(s->w, gateway_report(s->w, &(struct gateway_report){.node = E1, .endpoint = "a:1"}));
    expect_phone(s, "endpoint", "a:1");
    expect_serving(s, E1);
    report(s, .node = E2, .endpoint = "a:1");
    expect_refusal(s, join(s, E2), "wireguard_member_outdated", "node e1");

    propose(s, E1, s->box, 4711, .endpoint = "a:1");
    fsm_must(s->w, join(s, E2));
    assert_int_equal(host_at(s, E2, &s->box), 4711);
}

int main(void)
{
#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_node_with_the_key_serves_only_after_an_administrator_adds_it, setup_single),
        TEST(a_separate_gateway_does_not_serve_at_the_endpoint_of_devices, setup_single),
        TEST(a_refusal_of_a_member_names_the_difference, setup_single),
        TEST(a_pool_is_preferred_to_a_gateway_of_the_same_name, setup_single),
        TEST(one_member_cannot_change_the_settings_of_the_gateway, setup_pair),
        TEST(the_settings_change_when_all_members_report_them, setup_pair),
        TEST(the_gateway_outlives_the_revocation_and_deletion_of_its_first_node, setup_pair),
        TEST(a_removed_member_loses_its_leases, setup_pair),
        TEST(a_member_without_the_role_loses_its_leases, setup_pair),
        TEST(a_late_session_of_a_former_member_keeps_its_user_and_device, setup_pair),
        TEST(the_only_member_can_register_the_key_of_a_former_member, setup_pair),
        TEST(a_gateway_refuses_a_member_beyond_its_limit, setup_pair),
        TEST(each_withdrawal_reaches_every_member, setup_pair),
        TEST(an_expired_device_gets_no_lease_from_any_member, setup_pair),
        TEST(a_late_handshake_of_another_member_is_ignored, setup_pair),
        TEST(an_approval_follows_the_device_to_another_member, setup_pair),
        TEST(all_members_get_the_first_proposed_address, setup_pair),
        TEST(a_full_network_reuses_only_the_addresses_of_services_without_a_grant, setup_single),
        TEST(a_member_serves_only_after_it_reports_a_running_service, setup_pair),
        TEST(the_list_shows_what_the_members_report, setup_pair),
        TEST(a_gateway_of_the_last_release_becomes_a_group_of_one, setup_last_release),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
