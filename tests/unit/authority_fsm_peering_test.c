/* What the replicas of a home cluster and of a host cluster enforce, whatever their leaders and the network do. */
#include "lib/peer_pair.h"
#include "lib/root_key_request.h"
#include "lib/test_size.h"

#include "authority/maintenance/alerts.h"
#include "authority/nouns/access/grants/coverage.h"

#include <setjmp.h>

#include <cmocka.h>

#define MINUTE_MS 60000LL
#define KEPT_MAX 512
#define CODE "\"code_hash\":\"%064x\""

/* --- verification --- */

static void test_the_host_refuses_what_the_quorum_did_not_sign_for_it(void **state)
{
    struct pair *p = *state;
    struct fsm_world *host = &p->host.w;
    struct steps minority, foreign, older, newer;
    struct site other;
    uint8_t changed[PEER_SHARD_MAX];
    site_init(&other, 5);
    pair_offer(p, "site-c", "\"dev\"");
    fsm_must(&other.w, pair_accept_terms(p, &other, pair_terms_for(p, &other)));
    fsm_must(&p->home.w, pair_poll_home(p, &other, QUORUM, &foreign));
    pair_expect_refusal(host, pair_apply_step(&p->host, foreign.all[0]), -ERR_BAD_PROOF,
                        "peer_data_invalid");

    pair_add_user(p, "cy", "ops");
    fsm_must(&p->home.w, pair_poll_home(p, &p->host, QUORUM - 1, &minority));
    pair_expect_refusal(host, pair_apply_step(&p->host, minority.all[0]), -ERR_NOT_WITNESSED,
                        "peer_data_invalid");
    pair_expect_refusal(host, pair_apply_step(&p->host, minority.all[1]), -ERR_BAD_PROOF,
                        "peer_data_invalid");

    fsm_must(&p->home.w, pair_poll_home(p, &p->host, QUORUM, &older));
    fsm_request_must(&p->home.w, "user.disable", "cy", "{}");
    fsm_must(&p->home.w, pair_poll_home(p, &p->host, QUORUM, &newer));
    fsm_must(host, pair_apply_step(&p->host, newer.all[0]));
    pair_expect_refusal(host, pair_apply_step(&p->host, newer.all[0]), -ERR_ROLLBACK,
                        "peer_data_outdated");
    pair_expect_refusal(host, pair_apply_step(&p->host, older.all[0]), -ERR_ROLLBACK,
                        "peer_data_outdated");
    pair_expect_refusal(host, pair_apply_step(&p->host, older.all[1]), -ERR_BAD_PROOF,
                        "peer_data_invalid");

    struct peer_sync shard = newer.all[1];
    memcpy(changed, shard.data.data, shard.data.len);
    changed[shard.data.len - 1] = 0; /* the disabled user's device would never expire */
    shard.data = blob_of(changed, shard.data.len);
    pair_expect_refusal(host, pair_apply_step(&p->host, shard), -ERR_BAD_PROOF,
                        "peer_data_invalid");
    assert_int_equal(pair_host_count(p, "admin_users"), 1);

    pair_pass_time(p, 20 * DAY_MS);
    pair_expect_refusal(host, pair_apply_step(&p->host, newer.all[1]), -ERR_EXPIRED,
                        "peer_expired");
    buf_fini(&minority.response);
    buf_fini(&foreign.response);
    buf_fini(&older.response);
    buf_fini(&newer.response);
    site_fini(&other);
}

static void test_the_host_refuses_a_foreign_or_retired_root(void **state)
{
    struct pair *p = *state;
    struct test_ca forger, retired;
    struct buf record;
    test_ca_init(&forger, 1, 2);
    buf_init(&record, TRUST_SIGNED_MAX);
    pair_rotate_home_root(p, &retired);
    pair_rotate_home_root(p, NULL);
    pair_synchronize(p, &p->host);
    const struct test_ca *const cosigners[] = {NULL, &retired};
    for (size_t i = 0; i < ARRAY_SIZE(cosigners); i++) {
        buf_clear(&record);
        pair_sign_record(p, &forger, cosigners[i], &record);
        const struct peer_sync step = {.step = PEER_STEP_ROOTS, .data = buf_blob(&record)};
        pair_expect_refusal(&p->host.w, pair_apply_step(&p->host, step), -ERR_BAD_SIGNATURE,
                            "peer_data_invalid");
    }
    buf_fini(&record);
    test_ca_fini(&forger);
    test_ca_fini(&retired);
}

/* Otherwise one authority could collect fresh signatures for the list before a revocation. */
static void test_an_authority_knows_since_when_a_statement_is_outdated(void **state)
{
    struct pair *p = *state;
    struct fsm_world *home = &p->home.w;
    struct fsm_witness before, after;
    assert_true(fsm_witness_last(home->fsm, &before));
    fsm_request_must(home, "user.disable", "ben", "{}");
    assert_true(fsm_witness_at(home->fsm, before.index, &after));
    assert_int_equal(after.outdated_at_ms, 0);
    pair_pass_time(p, MINUTE_MS);
    fsm_request_must(home, "user.disable", "ana", "{}");
    assert_true(fsm_witness_at(home->fsm, before.index, &after));
    assert_int_equal(after.outdated_at_ms, home->now_ms);
    assert_true(fsm_witness_last(home->fsm, &after));
    assert_int_equal(after.outdated_at_ms, 0);
}

static int other_host_polls(struct pair *p, uint8_t number)
{
    struct site other;
    struct steps steps;
    site_init(&other, number);
    fsm_must(&other.w, pair_accept_terms(p, &other, pair_terms_for(p, &other)));
    const int rc = pair_poll_home(p, &other, QUORUM, &steps);
    buf_fini(&steps.response);
    site_fini(&other);
    return rc;
}

static void test_an_offer_admits_one_new_cluster_once(void **state)
{
    struct pair *p = *state;
    assert_int_equal(other_host_polls(p, 5), -ERR_TOKEN_USED);
    pair_offer(p, "site-c", "\"ops\"");
    assert_int_equal(other_host_polls(p, 3), -ERR_WRONG_CLUSTER); /* the id of site-b */
    p->secret[0] ^= 1;
    assert_int_equal(other_host_polls(p, 5), -ERR_TOKEN_UNKNOWN);
    p->secret[0] ^= 1;
    pair_pass_time(p, PEER_OFFER_LIFE_MS);
    assert_int_equal(other_host_polls(p, 5), -ERR_TOKEN_EXPIRED);
    pair_offer(p, "site-b", "\"ops\"");
    assert_int_equal(other_host_polls(p, 5), -ERR_WRONG_CLUSTER);
    pair_offer(p, "site-c", "\"ops\"");
    assert_int_equal(other_host_polls(p, 5), 0);
}

/* --- guests --- */

static void test_a_guest_gets_nothing_but_grants(void **state)
{
    struct pair *p = *state;
    struct fsm_world *host = &p->host.w;
    struct admin guest = p->ana;
    struct pki_key *password;
    char code[128];
    (void)snprintf(code, sizeof code, "{" CODE "}", 1u);
    guest.login = "hq:ana";
    assert_int_equal(pair_host_count(p, "admin_users"), 1);
    const char *const refused[][4] = {
        {"user.code", "hq:ana", code, "user_is_guest"},
        {"user.reset", "hq:ana", code, "user_is_guest"},
        {"user.remove", "hq:ana", "", "user_is_guest"},
        {"user.role_add", "hq:ana", "{\"role\":\"cluster_admin\"}", "user_is_guest"},
        {"team.remove", "hq:ops", "{\"user\":\"hq:ana\"}", "team_belongs_to_peer"},
        {"team.delete", "hq:ops", "", "team_belongs_to_peer"}};
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        pair_expect_refusal(host,
                            fsm_request(host, NULL, refused[i][0], refused[i][1], refused[i][2]),
                            -ERR_DENIED, refused[i][3]);
    }
    pair_expect_refusal(host, fsm_request_password(host, &guest, &password), -ERR_DENIED,
                        "user_is_guest");
    pki_key_free(password);

    assert_int_equal(fsm_count(host, "SELECT count(" OWN_SSH_LOGIN("g.id") ") FROM admin_users g"),
                     0);

    /* A guest in a local team is not exported again. */
    fsm_request_must(host, "team.create", "", "{\"name\":\"all\"}");
    fsm_request_must(host, "team.add", "all", "{\"user\":\"hq:ana\"}");
    fsm_request_must(host, "peer.offer", "",
                     "{\"name\":\"third\",\"teams\":[\"all\"],\"offer_key\":\"%064x\"}", 1u);
    assert_int_equal(pair_host_count(p, "cluster_peers WHERE name = 'third' AND users_count = 0"),
                     1);
}

static void test_the_decisions_of_the_host_outlast_every_list(void **state)
{
    struct pair *p = *state;
    struct fsm_world *home = &p->home.w, *host = &p->host.w;
    pair_add_user(p, "cy", "ops");
    pair_synchronize(p, &p->host);
    fsm_request_must(host, "user.disable", "hq:cy", "{}");
    fsm_request_must(host, "grant.create", "", "{\"user\":\"hq:cy\",\"resource\":\"db\"}");
    fsm_request_must(host, "device.revoke", "hq:ana%2Flaptop", "{}");
    fsm_request_must(home, "team.remove", "ops", "{\"user\":\"ana\"}");
    fsm_request_must(home, "user.remove", "cy", "%s", "");
    pair_synchronize(p, &p->host);
    assert_int_equal(pair_host_count(p, "team_members"), 0);
    fsm_request_must(home, "team.add", "ops", "{\"user\":\"ana\"}");
    pair_add_user(p, "cy", "ops");
    pair_synchronize(p, &p->host);
    assert_int_equal(pair_ana_asks(p), -ERR_REVOKED);
    assert_int_equal(
        pair_host_count(p, "admin_users WHERE login = 'hq:cy' AND status = 'disabled'"), 1);
    assert_int_equal(pair_host_count(p, "access_grants WHERE subject_kind = 'user'"), 0);
}

static void test_a_revoked_key_stays_revoked_for_a_new_user_with_the_same_login(void **state)
{
    struct pair *p = *state;
    struct fsm_world *home = &p->home.w;
    char key[HEX32];
    fsm_request_must(&p->host.w, "device.revoke", "hq:ana%2Flaptop", "{}");
    fsm_request_must(home, "user.remove", "ana", "%s", "");
    pair_add_user(p, "ana", "dev");
    assert_int_equal(
        db_run(fsm_select(fsm_db(home->fsm),
                          "UPDATE admin_devices SET public_key = ? WHERE user_id = (SELECT id FROM"
                          " admin_users WHERE login = 'ana')",
                          fsm_hex(blob_of(p->ana.public_key, PKI_KEY_BYTES), key))),
        0);
    fsm_request_must(home, "team.add", "ops", "{\"user\":\"ana\"}");
    pair_synchronize(p, &p->host);
    assert_int_equal(pair_ana_asks(p), -ERR_REVOKED);
    assert_int_equal(pair_host_count(p, "admin_devices d JOIN admin_users u ON u.id = d.user_id"),
                     1);
}

static void test_a_list_cannot_take_over_a_local_device(void **state)
{
    struct pair *p = *state;
    struct admin local;
    char key[HEX32];
    admin_make(&p->host.w, 7, "root", "owner", "", &local);
    pair_add_user(p, "cy", "dev");
    assert_int_equal(
        db_run(fsm_select(fsm_db(p->home.w.fsm),
                          "UPDATE admin_devices SET public_key = ? WHERE user_id = (SELECT id FROM"
                          " admin_users WHERE login = 'cy')",
                          fsm_hex(blob_of(local.public_key, PKI_KEY_BYTES), key))),
        0);
    fsm_request_must(&p->home.w, "team.add", "ops", "{\"user\":\"cy\"}");
    pair_synchronize(p, &p->host);
    assert_int_equal(pair_host_count(p, "admin_devices"), 2);
    assert_int_equal(pair_host_count(p, "cluster_audit_events WHERE event_type = 'guest_skipped'"),
                     1);
    pki_key_free(local.key);
}

static void expect_alert(struct pair *p, const char *kind, const char *severity)
{
    struct findings *f = xcalloc(1, sizeof *f);
    struct peering row;
    pair_read_row(&p->host.w, &p->host.peer_id, &row);
    alert_find_peering(&row, p->host.w.now_ms, f);
    assert_int_equal(f->count, kind[0] != '\0');
    assert_string_equal(f->all[0].kind, kind);
    assert_string_equal(f->count == 0 ? "" : f->all[0].severity, severity);
    free(f);
}

static void test_access_ends_when_the_copy_is_stale_or_the_peering_expires(void **state)
{
    struct pair *p = *state;
    pair_pass_time(p, DAY_MS / 2 - MINUTE_MS);
    expect_alert(p, "", "");
    pair_pass_time(p, DAY_MS / 2);
    expect_alert(p, "peer_stale", "warn");
    fsm_must(&p->host.w, pair_ana_asks(p));
    pair_pass_time(p, MINUTE_MS);
    expect_alert(p, "peer_stale", "bad");
    assert_int_equal(pair_ana_asks(p), -ERR_NOT_LOGGED_IN);

    pair_pass_time(p, 18 * DAY_MS + DAY_MS / 2); /* The sweep must not forget the device. */
    fsm_must(&p->host.w, pair_as_system(&p->host.w, CMD_LEASE_EXPIRE,
                                        &(struct lease_expire){.before_ms = p->host.w.now_ms}));
    assert_int_equal(pair_host_count(p, "service_channel_leases"), 0);
    pair_synchronize(p, &p->host);
    fsm_must(&p->host.w, pair_ana_asks(p));
    expect_alert(p, "peer_expiry", "warn");
    pair_pass_time(p, DAY_MS / 2);
    assert_int_equal(pair_ana_asks(p), -ERR_NOT_LOGGED_IN);
    expect_alert(p, "peer_expiry", "bad");

    pair_offer(p, "site-b", "\"ops\",\"dev\"");
    struct peer_terms terms = pair_terms_for(p, &p->host);
    terms.auditor = true;
    fsm_must(&p->host.w, pair_accept_terms(p, &p->host, terms));
    pair_synchronize(p, &p->host);
    fsm_must(&p->host.w, pair_ana_asks(p)); /* A renewal keeps the grants. */
    assert_int_equal(pair_host_count(p, "admin_role_bindings WHERE role = 'auditor'"), 2);
    fsm_must(&p->host.w, pair_accept_terms(p, &p->host, pair_terms_for(p, &p->host)));
    assert_int_equal(pair_host_count(p, "admin_role_bindings"), 0);
    pair_expect_refusal(&p->host.w, pair_accept_terms(p, &p->host, terms), -ERR_CONFLICT,
                        "peer_terms_superseded");
}

static void test_a_removed_and_added_peer_starts_without_grants(void **state)
{
    struct pair *p = *state;
    struct steps steps;
    const struct peer_terms unused = pair_terms_for(p, &p->host);
    fsm_request_must(&p->host.w, "peer.remove", "hq", "%s", "");
    assert_int_equal(pair_host_count(p, "service_channel_leases"), 0);
    pair_expect_refusal(&p->host.w, pair_accept_terms(p, &p->host, unused), -ERR_CONFLICT,
                        "peer_terms_superseded");
    fsm_must(&p->home.w, pair_poll_home(p, &p->host, QUORUM, &steps));
    buf_fini(&steps.response);
    assert_int_equal(fsm_count(&p->home.w, "SELECT state = 'ended' FROM cluster_peers"), 1);
    fsm_request_must(&p->home.w, "peer.remove", "site-b", "%s", "");

    pair_offer(p, "site-b", "\"ops\"");
    fsm_must(&p->host.w, pair_accept_terms(p, &p->host, pair_terms_for(p, &p->host)));
    pair_synchronize(p, &p->host);
    assert_int_equal(pair_ana_asks(p), -ERR_NO_GRANT);
    fsm_request_must(&p->home.w, "peer.remove", "site-b", "%s", "");
    pair_synchronize(p, &p->host);
    assert_int_equal(pair_host_count(p, "admin_users") + pair_host_count(p, "teams"), 0);

    const struct peer_status purge = {.peer_id = p->host.peer_id, .state = blob_str("removed")};
    fsm_must(&p->home.w, pair_as_system(&p->home.w, CMD_PEER_STATUS, &purge));
    assert_int_equal(fsm_count(&p->home.w, "SELECT count(*) FROM cluster_peers"), 2);
    pair_pass_time(p, PEER_TOMBSTONE_MS);
    fsm_must(&p->home.w, pair_as_system(&p->home.w, CMD_PEER_STATUS, &purge));
    assert_int_equal(fsm_count(&p->home.w, "SELECT count(*) FROM cluster_peers"), 1);
}

static void test_a_split_warns_that_peers_stay_behind(void **state)
{
    struct root_keys keys;
    struct fsm_world w;
    (void)state;
    root_keys_init(&keys);
    root_key_world_init(&w, &keys, fsm_levels());
    fsm_must(&w, root_key_request(&w, &keys, &keys.owner, METHOD(peer, accept)));
    fsm_must(&w, fsm_do(&w, CMD_FEED_CREATE,
                        &(struct feed_create){.feed_id = fsm_fake_id(61, 1),
                                              .name = blob_str("siem"),
                                              .url = blob_str("https://logs.example/")}));
    fsm_must(&w, root_key_request(&w, &keys, &keys.owner, METHOD(split, begin)));
    const struct blob warnings = mp_find(buf_blob(&w.doc), "warnings");
    assert_true(warnings.len > 0 && memmem(warnings.data, warnings.len, "(hq)", 4) != NULL);
    assert_non_null(memmem(warnings.data, warnings.len, "audit feeds", 11));
    fsm_world_fini(&w);
    root_keys_fini(&keys);
}

/* --- seeded runs --- */

#define FACTS(login, team, where)                                                                 \
    "SELECT coalesce(group_concat(fact, ' '), '') FROM (SELECT DISTINCT " login " || '/' || " team \
    " || '/' || coalesce(d.public_key, '') AS fact FROM admin_users u JOIN team_members m ON"      \
    " m.user_id = u.id JOIN teams t ON t.id = m.team_id LEFT JOIN admin_devices d ON d.user_id ="  \
    " u.id AND d.trust_state = 'known' AND " where " ORDER BY 1)"
#define FACTS_MAX 8192

static void read_facts(struct pair *p, bool at_home, char ret[FACTS_MAX])
{
    struct db_stmt *st = db_prepare(
        fsm_db(at_home ? p->home.w.fsm : p->host.w.fsm),
        at_home ? FACTS("'hq:' || u.login", "'hq:' || t.name",
                        "u.status = 'active' AND ? > 0 WHERE t.name IN ('ops', 'dev')")
                : FACTS("u.login", "t.name", "d.expires_at > ?"));
    db_bind_int(st, p->host.w.now_ms);
    assert_int_equal(fsm_one_text(st, ret, FACTS_MAX), 1);
}

struct run {
    struct pair *p;
    struct prng rng;
    struct buf home_backup, host_backup;
    struct steps
        *kept[KEPT_MAX]; /* responses that the network may deliver late, again or changed */
    size_t kept_count;
    struct buf exported; /* every key that was ever in an exported team */
};

static void change_home(struct run *r)
{
    static const char *const teams[] = {"ops", "dev", "private"};
    char login[16], json[64], device[32];
    struct fsm_world *home = &r->p->home.w;
    const char *team = teams[prng_below(&r->rng, ARRAY_SIZE(teams))];
    const unsigned user = (unsigned)prng_below(&r->rng, 6);
    (void)snprintf(login, sizeof login, "user%u", user);
    (void)snprintf(device, sizeof device, "user%u%%2Flaptop", user);
    (void)snprintf(json, sizeof json, "{\"user\":\"%s\"}", login);
    const char *const requests[][3] = {
        {"team.add", team, json},       {"team.add", team, json},     {"team.remove", team, json},
        {"user.disable", login, "{}"},  {"user.enable", login, "{}"}, {"user.remove", login, ""},
        {"device.revoke", device, "{}"}};
    const char *const *request = requests[prng_below(&r->rng, ARRAY_SIZE(requests))];
    if (fsm_exists(fsm_select(fsm_db(home->fsm), "SELECT 1 FROM admin_users WHERE login = ?",
                              login)) == 0) {
        pair_add_user(r->p, login, team);
    } else {
        (void)fsm_request(home, NULL, request[0], request[1],
                          request[2]); /* it may change nothing */
    }
}

static void deliver(struct run *r, const struct steps *steps)
{
    uint8_t changed[PEER_SHARD_MAX];
    for (size_t i = 0; i < steps->count; i++) {
        const uint64_t fault = prng_below(&r->rng, 12);
        struct peer_sync step = steps->all[fault == 0 ? prng_below(&r->rng, steps->count) : i];
        if (fault == 1) {
            continue;
        }
        if (fault == 2) {
            memcpy(changed, step.data.data, step.data.len);
            changed[prng_below(&r->rng, step.data.len)] ^= (uint8_t)(1 << prng_below(&r->rng, 8));
            step.data = blob_of(changed, step.data.len);
        }
        const int rc = pair_apply_step(&r->p->host, step);
        assert_true(fault != 2 || step.step != PEER_STEP_SHARD || rc != 0);
    }
}

static void poll_and_keep(struct run *r, size_t signers)
{
    struct steps *steps = xcalloc(1, sizeof *steps);
    r->kept[r->kept_count++] = steps;
    fsm_must(&r->p->home.w, pair_poll_home(r->p, &r->p->host, signers, steps));
    if (signers < QUORUM) {
        for (size_t i = 0; i < steps->count; i++) {
            const int rc = pair_apply_step(&r->p->host, steps->all[i]);
            assert_true(steps->all[i].step != PEER_STEP_LIST || rc != 0);
        }
    } else if (prng_below(&r->rng, 4) != 0) {
        deliver(r, steps);
    }
}

/* The host never has a device that was not exported, and its position in the home cluster's log never goes back. */
static void check_host(struct run *r, struct peering *before)
{
    char facts[FACTS_MAX];
    struct peering now;
    read_facts(r->p, true, facts);
    buf_add_str(&r->exported, facts);
    struct db_stmt *st = db_prepare(fsm_db(r->p->host.w.fsm),
                                    "SELECT public_key FROM admin_devices WHERE expires_at > ?");
    db_bind_int(st, r->p->host.w.now_ms);
    while (db_step(st) == 1) {
        assert_non_null(strstr(buf_cstr(&r->exported), db_col_text(st, "public_key")));
    }
    db_done(st);
    pair_read_row(&r->p->host.w, &r->p->host.peer_id, &now);
    assert_true(now.list_epoch > before->list_epoch ||
                (now.list_epoch == before->list_epoch && now.list_index >= before->list_index));
    assert_true(now.fresh_at_ms <= now.signed_at_ms + MINUTE_MS);
    pair_read_row(&r->p->host.w, &r->p->host.peer_id, before);
}

/* An authority that has restarted must sign the same statement as one that has not. */
static void check_restart(struct fsm_world *w)
{
    struct fsm_witness before, after;
    assert_true(fsm_witness_last(w->fsm, &before));
    pair_restart(w);
    assert_true(fsm_witness_last(w->fsm, &after));
    assert_int_equal(before.index, after.index);
    assert_memory_equal(before.root, after.root, sizeof before.root);
}

static void random_event(struct run *r, struct peering *position)
{
    struct pair *p = r->p;
    const uint64_t event = prng_below(&r->rng, 40);
    pair_pass_time(p, (int64_t)prng_below(&r->rng, 2 * FSM_HOUR));
    if (event < 16) {
        change_home(r);
    } else if (event < 28) {
        poll_and_keep(r, event == 16 ? QUORUM - 1 : QUORUM);
    } else if (event < 33 && r->kept_count > 0) {
        deliver(r, r->kept[prng_below(&r->rng, r->kept_count)]);
    } else if (event == 33) {
        pair_replace_authorities(p, false);
    } else if (event == 34) {
        pair_rotate_home_root(p, NULL);
        pair_take_image(&p->home.w,
                        &r->home_backup); /* A backup is usable only under its own root. */
    } else if (event == 35) {
        pair_restore_home(p, &r->home_backup);
        pair_take_image(&p->home.w, &r->home_backup);
    } else if (event == 36) {
        pair_restore_image(&p->host.w, &r->host_backup);
        pair_read_row(&p->host.w, &p->host.peer_id, position);
    } else if (event == 37) {
        pair_take_image(&p->host.w, &r->host_backup);
    } else {
        check_restart(&p->home.w);
    }
}

static void run_seed(uint64_t seed)
{
    char exported[FACTS_MAX], imported[FACTS_MAX];
    struct run r = {0};
    struct peering position;
    void *state;
    (void)pair_setup(&state);
    r.p = state;
    prng_seed(&r.rng, seed);
    buf_init(&r.home_backup, IMAGE_MAX_BYTES);
    buf_init(&r.host_backup, IMAGE_MAX_BYTES);
    buf_init(&r.exported, IMAGE_MAX_BYTES);
    fsm_request_must(&r.p->home.w, "team.create", "", "{\"name\":\"private\"}");
    pair_offer(r.p, "site-b", "\"ops\",\"dev\"");
    fsm_must(&r.p->host.w, pair_accept_terms(r.p, &r.p->host, pair_terms_for(r.p, &r.p->host)));
    pair_synchronize(r.p, &r.p->host);
    pair_take_image(&r.p->home.w, &r.home_backup);
    pair_take_image(&r.p->host.w, &r.host_backup);
    pair_read_row(&r.p->host.w, &r.p->host.peer_id, &position);
    for (unsigned i = 1; i <= 120; i++) {
        random_event(&r, &position);
        check_host(&r, &position);
        if (i % 40 == 0) { /* Without faults the copy becomes exact. */
            pair_synchronize(r.p, &r.p->host);
            read_facts(r.p, true, exported);
            read_facts(r.p, false, imported);
            if (strcmp(exported, imported) != 0) {
                fail_msg("seed %llu:\n%s\n%s", (unsigned long long)seed, exported, imported);
            }
        }
    }
    for (size_t i = 0; i < r.kept_count; i++) {
        buf_fini(&r.kept[i]->response);
        free(r.kept[i]);
    }
    buf_fini(&r.home_backup);
    buf_fini(&r.host_backup);
    buf_fini(&r.exported);
    (void)pair_teardown(&state);
}

static void test_the_copy_converges_despite_faults_restores_and_rotations(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= (test_full_size() ? 12 : 3); seed++) {
        run_seed(seed);
    }
}

#define PAIR_TEST(name) cmocka_unit_test_setup_teardown(name, pair_setup, pair_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        PAIR_TEST(test_the_host_refuses_what_the_quorum_did_not_sign_for_it),
        PAIR_TEST(test_the_host_refuses_a_foreign_or_retired_root),
        PAIR_TEST(test_an_authority_knows_since_when_a_statement_is_outdated),
        PAIR_TEST(test_an_offer_admits_one_new_cluster_once),
        PAIR_TEST(test_a_guest_gets_nothing_but_grants),
        PAIR_TEST(test_the_decisions_of_the_host_outlast_every_list),
        PAIR_TEST(test_a_revoked_key_stays_revoked_for_a_new_user_with_the_same_login),
        PAIR_TEST(test_a_list_cannot_take_over_a_local_device),
        PAIR_TEST(test_access_ends_when_the_copy_is_stale_or_the_peering_expires),
        PAIR_TEST(test_a_removed_and_added_peer_starts_without_grants),
        cmocka_unit_test(test_a_split_warns_that_peers_stay_behind),
        cmocka_unit_test(test_the_copy_converges_despite_faults_restores_and_rotations),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
