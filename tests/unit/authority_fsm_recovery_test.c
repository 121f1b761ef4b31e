/* Recoveries, reports and merges in the replicated state (decision 0007). */
#include "authority/maintenance/alerts.h"
#include "authority/state/fsm_impl.h"
#include "lib/fsm_request.h"
#include "lib/pki_fixture.h"
#include "pki/statement.h"
#include "wire/node_msg.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

struct owned {
    struct fsm_world w;
    struct test_ca ca;
    struct epoch_start start; /* without the statement */
};

static void owned_init(struct owned *o)
{
    o->start = (struct epoch_start){0};
    test_ca_init(&o->ca, 1, 2);
    fsm_world_init_owned(&o->w, &o->ca);
    fsm_world_raise_to(&o->w, LEVEL_MEMBERS); /* make-believe authorities */
    (void)fsm_make_authority(&o->w, 2, "second");
    (void)fsm_make_authority(&o->w, 3, "third");
}

static void owned_fini(struct owned *o)
{
    fsm_world_fini(&o->w);
    test_ca_fini(&o->ca);
}

/* The statement that fits, before `change` spoils it. */
static int start_epoch(struct owned *o, uint64_t epoch,
                       void (*change)(struct recovery_statement *s), const struct pki_key *signer)
{
    struct fsm_position pos;
    struct fsm_fake second;
    struct buf voters;
    struct buf bytes;
    struct mp_writer w;
    fsm_position(o->w.fsm, &pos);
    fsm_fake(2, &second);
    buf_init(&voters, 64);
    buf_init(&bytes, SIGNED_RECOVERY_MAX);
    mp_writer_init(&w, &voters);
    mp_put_uuid(&w, &second.id);
    struct recovery_statement s = {
        .version = 1,
        .cluster_id = o->ca.cluster_id,
        .epoch = epoch,
        .kind = RECOVERY_RECOVER,
        .base_index = o->w.index,
        .base_term = o->w.term,
        .base_digest = blob_of(pos.digest, sizeof pos.digest),
        .voters = {.raw = buf_blob(&voters), .count = 1},
        .time_ms = o->w.now_ms,
    };
    if (change != NULL) {
        change(&s);
    }
    assert_int_equal(statement_sign(signer, &s, &bytes), 0);
    struct cmd c = fsm_envelope(&o->w, CMD_EPOCH_START);
    c.actor_kind = blob_str(ACTOR_OWNER);
    o->start.statement = buf_blob(&bytes);
    int rc = fsm_do_cmd(&o->w, c, &o->start);
    buf_fini(&voters);
    buf_fini(&bytes);
    return rc;
}

static uint64_t epoch_of(struct owned *o)
{
    struct fsm_position pos;
    fsm_position(o->w.fsm, &pos);
    return pos.epoch;
}

static void test_epoch_starts_with_one_voter_and_everybody_else_joining(void **state)
{
    (void)state;
    struct owned o;
    owned_init(&o);
    assert_int_equal(start_epoch(&o, 2, NULL, o.ca.root_key), 0);
    assert_int_equal(epoch_of(&o), 2);
    assert_int_equal(fsm_count(&o.w, "SELECT count(*) FROM cluster_authorities a JOIN nodes n"
                                     " ON n.id = a.node_id WHERE a.status = 'voter'"
                                     " AND n.name = 'second'"),
                     1);
    assert_int_equal(
        fsm_count(&o.w, "SELECT count(*) FROM cluster_authorities WHERE status = 'joining'"), 2);
    assert_int_equal(fsm_count(&o.w, "SELECT count(*) FROM cluster_recoveries WHERE epoch = 2"), 1);
    assert_int_equal(fsm_count(&o.w, "SELECT count(*) FROM cluster_audit_events WHERE"
                                     " event_type = 'authority_recovered'"),
                     1);
    assert_int_equal(fsm_count(&o.w, "SELECT count(*) FROM cluster_authority_terms"
                                     " WHERE ended_at IS NULL"),
                     0);
    assert_int_equal(start_epoch(&o, 3, NULL, o.ca.root_key), 0); /* and again */
    owned_fini(&o);
}

static void as_restore(struct recovery_statement *s)
{
    s->kind = RECOVERY_RESTORE;
}

/* Assigns an account to a new user, and returns its UID. */
static int64_t next_unix_uid(struct owned *o, uint32_t n)
{
    char login[16];
    struct admin user;
    (void)snprintf(login, sizeof login, "user%u", n);
    admin_make(&o->w, n, login, "", "", &user);
    fsm_request_must(&o->w, "grant.create", "",
                     "{\"user\":\"%s\",\"resource\":\"web\",\"login\":\"+me\"}", login);
    fsm_must(&o->w, fsm_request_lease(&o->w, &user, "web"));
    pki_key_free(user.key);
    return fsm_count(&o->w,
                     "SELECT uid FROM unix_accounts WHERE name NOT NULL ORDER BY user_id DESC");
}

static void serve_ssh(struct owned *o)
{
    fsm_world_raise(&o->w);
    fsm_request_must(&o->w, "resource.create", "",
                     "{\"name\":\"web\",\"protocol\":\"ssh\",\"node\":\"second\"}");
}

static void restore_second(struct owned *o, uint64_t epoch)
{
    static const uint8_t issuer_fingerprint[32] = {7};
    o->start = (struct epoch_start){
        .address = blob_str("127.0.0.1:7443"),
        .issuer_fingerprint = blob_of(issuer_fingerprint, sizeof issuer_fingerprint),
        .cert = fsm_fake_cert(&(struct fsm_fake_cert){
            .key = 9, .issuer = 9, .serial = 9, .not_after_ms = o->w.now_ms + FSM_HOUR})};
    fsm_must(&o->w, start_epoch(o, epoch, as_restore, o->ca.root_key));
}

static void test_a_restore_and_a_recovery_each_skip_1000_free_uids(void **state)
{
    (void)state;
    struct owned o;
    owned_init(&o);
    serve_ssh(&o);
    assert_int_equal(next_unix_uid(&o, 1), 70000);
    fsm_must(&o.w, start_epoch(&o, 2, NULL, o.ca.root_key));
    assert_int_equal(next_unix_uid(&o, 2), 71001);

    /* The ten UIDs below the used ones count, and the skipped ones stay skipped in a later range. */
    fsm_request_must(&o.w, "cluster.update", "", "{\"unix_uids\":\"69990-99999\"}");
    restore_second(&o, 500);
    assert_int_equal(next_unix_uid(&o, 3), 71992);
    fsm_request_must(&o.w, "cluster.update", "", "{\"unix_uids\":\"70500-99999\"}");
    assert_int_equal(next_unix_uid(&o, 4), 71993);
    owned_fini(&o);
}

static size_t count_uid_alerts(struct owned *o)
{
    static struct findings f;
    f.count = 0;
    alert_find_unix_uids(o->w.fsm, &f);
    return f.count;
}

static void test_a_restore_that_uses_up_a_small_range_raises_an_alert(void **state)
{
    (void)state;
    struct owned o;
    owned_init(&o);
    serve_ssh(&o);
    fsm_request_must(&o.w, "cluster.update", "", "{\"unix_uids\":\"70000-70499\"}");
    assert_int_equal(count_uid_alerts(&o), 0);
    restore_second(&o, 2);
    assert_int_equal(count_uid_alerts(&o), 1);
    fsm_request_must(&o.w, "cluster.update", "", "{\"unix_uids\":\"70000-70500\"}");
    assert_int_equal(count_uid_alerts(&o), 0);
    owned_fini(&o);
}

static void test_the_restore_of_an_earlier_level_skips_uids_at_the_raise(void **state)
{
    (void)state;
    struct owned o;
    owned_init(&o);
    fsm_world_raise_to(&o.w, LEVEL_31);
    restore_second(&o, 2);
    serve_ssh(&o);
    assert_int_equal(next_unix_uid(&o, 1), 71000);
    owned_fini(&o);
}

static void test_a_host_that_replaces_an_authority_does_not_inherit_its_approval(void **state)
{
    (void)state;
    struct owned o;
    owned_init(&o);
    fsm_world_raise(&o.w);
    assert_int_equal(
        db_exec(fsm_db(o.w.fsm), "UPDATE nodes SET approved_at = 1 WHERE name = 'second'", NULL),
        0);
    restore_second(&o, 2);
    assert_int_equal(fsm_count(&o.w, "SELECT count(*) FROM nodes WHERE approved_at NOT NULL"), 0);
    owned_fini(&o);
}

static void another_base(struct recovery_statement *s)
{
    s->base_index--;
}

static void another_digest(struct recovery_statement *s)
{
    static const uint8_t digest[32] = {9};
    s->base_digest = blob_of(digest, sizeof digest);
}

static void another_voter(struct recovery_statement *s)
{
    static const uint8_t raw[18] = {0xc4, 16, 1, 2, 3};
    s->voters.raw = blob_of(raw, sizeof raw);
}

static void test_epoch_is_not_started_by_a_statement_that_does_not_fit(void **state)
{
    (void)state;
    struct owned o;
    owned_init(&o);
    assert_int_equal(start_epoch(&o, 2, NULL, o.ca.issuer_key), -ERR_BAD_SIGNATURE);
    assert_int_equal(start_epoch(&o, 3, NULL, o.ca.root_key), -ERR_CONFLICT);
    assert_int_equal(start_epoch(&o, 2, another_base, o.ca.root_key), -ERR_CONFLICT);
    assert_int_equal(start_epoch(&o, 2, another_digest, o.ca.root_key), -ERR_CONFLICT);
    assert_int_equal(start_epoch(&o, 2, another_voter, o.ca.root_key), -ERR_NOT_FOUND);
    assert_int_equal(epoch_of(&o), 1);
    assert_int_equal(
        fsm_count(&o.w, "SELECT count(*) FROM cluster_authorities WHERE status = 'voter'"), 3);
    owned_fini(&o);
}

/* --- reports and merges --- */

static int report(struct owned *o, uint64_t total, uint64_t first, uint32_t rows, const char *actor)
{
    struct fsm_fake third;
    struct buf raw;
    struct buf bytes;
    uint32_t count = 0;
    fsm_fake(3, &third);
    buf_init(&raw, CMD_BODY_MAX);
    buf_init(&bytes, CMD_BODY_MAX);
    for (uint32_t i = 0; i < rows; i++) {
        struct divergence_row row = {.log_index = 50 + first + i,
                                     .log_term = 3,
                                     .kind = blob_str("token_create"),
                                     .request_id = fsm_fake_id(4, i + 1)};
        msg_list_add(&divergence_row_desc, &row, &raw, &count);
    }
    struct divergence_report r = {.node_id = third.id,
                                  .epoch = 2,
                                  .from_epoch = 1,
                                  .common_index = 40,
                                  .last_index = 90,
                                  .last_term = 3,
                                  .rows_total = total,
                                  .first_row = first,
                                  .rows = {.raw = buf_blob(&raw), .count = count}};
    msg_encode(&divergence_report_desc, &r, &bytes);
    struct cmd c = fsm_envelope(&o->w, CMD_DIVERGENCE_REPORTED);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(actor == NULL ? third.id_text : actor);
    int rc = fsm_do_cmd(&o->w, c, &(struct divergence_reported){.report = buf_blob(&bytes)});
    buf_fini(&raw);
    buf_fini(&bytes);
    return rc;
}

static int merge(struct owned *o, uint64_t rows, const struct pki_key *signer)
{
    struct fsm_fake third;
    uint8_t sig[PKI_SIG_BYTES];
    fsm_fake(3, &third);
    struct merge_consent consent = {
        .cluster_id = o->ca.cluster_id, .node_id = third.id, .epoch = 2, .rows = rows};
    consent_sign(signer, &consent, sig);
    return fsm_do(
        &o->w, CMD_PARTITION_MERGE,
        &(struct partition_merge){
            .node_id = third.id, .epoch = 2, .rows = rows, .signature = blob_of(sig, sizeof sig)});
}

static void test_report_comes_in_order_and_only_from_the_authority_itself(void **state)
{
    (void)state;
    struct owned o;
    struct fsm_fake second;
    owned_init(&o);
    fsm_fake(2, &second);
    assert_int_equal(report(&o, 3, 0, 2, NULL), -ERR_FENCED); /* it is still epoch 1 */
    assert_int_equal(start_epoch(&o, 2, NULL, o.ca.root_key), 0);
    assert_int_equal(report(&o, 3, 0, 2, second.id_text), -ERR_WRONG_NODE);
    assert_int_equal(report(&o, 3, 1, 2, NULL), -ERR_CONFLICT); /* a row is missing */
    assert_int_equal(report(&o, 3, 0, 2, NULL), 0);
    assert_int_equal(report(&o, 4, 2, 1, NULL), -ERR_CONFLICT);    /* another total */
    assert_int_equal(report(&o, 3, 2, 2, NULL), -ERR_CONFLICT);    /* more than announced */
    assert_int_equal(merge(&o, 3, o.ca.root_key), -ERR_NOT_FOUND); /* not complete */
    assert_int_equal(report(&o, 3, 2, 1, NULL), 0);
    assert_int_equal(fsm_count(&o.w, "SELECT count(*) FROM divergence_entries"), 3);
    assert_int_equal(fsm_count(&o.w, "SELECT count(*) FROM cluster_audit_events WHERE"
                                     " event_type = 'divergence_reported'"),
                     1);
    owned_fini(&o);
}

static void test_merge_needs_the_owner_and_the_report_that_was_shown(void **state)
{
    (void)state;
    struct owned o;
    owned_init(&o);
    assert_int_equal(start_epoch(&o, 2, NULL, o.ca.root_key), 0);
    assert_int_equal(merge(&o, 2, o.ca.root_key), -ERR_NOT_FOUND);
    assert_int_equal(report(&o, 2, 0, 2, NULL), 0);
    assert_int_equal(merge(&o, 2, o.ca.issuer_key), -ERR_BAD_SIGNATURE);
    assert_int_equal(merge(&o, 1, o.ca.root_key), -ERR_CONFLICT);
    assert_int_equal(merge(&o, 2, o.ca.root_key), 0);
    assert_int_equal(merge(&o, 2, o.ca.root_key), -ERR_DECIDED);
    owned_fini(&o);
}

/* S22, decision 0014 */
static void test_voter_without_its_log_votes_no_more_and_is_audited(void **state)
{
    (void)state;
    struct owned o;
    struct fsm_fake third;
    struct fsm_fake second;
    owned_init(&o);
    fsm_world_raise(&o.w);
    fsm_fake(2, &second);
    fsm_fake(3, &third);
    struct authority_damaged b = {.node_id = third.id, .why = blob_str("entry 7")};
    struct cmd c = fsm_envelope(&o.w, CMD_AUTHORITY_DAMAGED);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    assert_int_equal(fsm_do_cmd(&o.w, c, &b), 0);
    assert_int_equal(fsm_count(&o.w, "SELECT count(*) FROM cluster_authorities a JOIN nodes n"
                                     " ON n.id = a.node_id WHERE a.status = 'joining'"
                                     " AND n.name = 'third'"),
                     1);
    assert_int_equal(fsm_count(&o.w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                     " 'authority_damaged' AND details LIKE '%entry 7%'"),
                     1);
    c = fsm_envelope(&o.w, CMD_AUTHORITY_DAMAGED);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    assert_int_equal(fsm_do_cmd(&o.w, c, &b), -ERR_CONFLICT); /* it votes no more */
    b.node_id = second.id;
    c = fsm_envelope(&o.w, CMD_AUTHORITY_DAMAGED);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    assert_int_equal(fsm_do_cmd(&o.w, c, &b), -ERR_CONFLICT); /* one of three would be left */
    owned_fini(&o);
}

static int expire(struct owned *o, struct uuid node_id, int64_t later_ms)
{
    struct cmd c = fsm_envelope(
        &o->w, CMD_AUTHORITY_EXPIRE); /* what authority/maintenance/members.c proposes */
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    c.time_ms += later_ms;
    return fsm_do_cmd(&o->w, c, &(struct authority_expire){.node_id = node_id});
}

/* The owner lets one side of a partition go on; the other side, which went on deciding, is cut off for longer than a day. */
static void test_a_side_that_is_cut_off_for_longer_than_a_day_reports_what_it_decided(void **state)
{
    (void)state;
    struct owned o;
    struct fsm_fake third;
    owned_init(&o);
    fsm_world_raise(&o.w);
    fsm_fake(3, &third);
    assert_int_equal(start_epoch(&o, 2, NULL, o.ca.root_key), 0);
    assert_int_equal(expire(&o, third.id, 24 * FSM_HOUR + 1000), -ERR_DENIED);
    assert_int_equal(fsm_count(&o.w, "SELECT count(*) FROM banned_keys"), 0);
    assert_int_equal(report(&o, 2, 0, 2, third.id_text), 0);
    owned_fini(&o);
}

/* It takes the others out of the vote, and writes the stamps that the day is counted by. Nobody signs anything. */
static void test_a_stolen_leader_removes_no_authority(void **state)
{
    (void)state;
    struct owned o;
    struct fsm_fake victim;
    owned_init(&o);
    fsm_world_raise(&o.w);
    o.w.fsm->vars
        .local_read_only = true; /* as after `rap cluster update --local-admin read-only` */
    for (uint32_t n = 2; n <= 3; n++) {
        fsm_fake(n, &victim);
        struct cmd c = fsm_envelope(&o.w, CMD_AUTHORITY_DAMAGED);
        c.actor_kind = blob_str(ACTOR_SYSTEM);
        assert_int_equal(fsm_do_cmd(&o.w, c,
                                    &(struct authority_damaged){.node_id = victim.id,
                                                                .why = blob_str("so I say")}),
                         n == 2 ? 0 : -ERR_CONFLICT);
        assert_int_equal(expire(&o, victim.id, n * AUTHORITY_WAIT_MAX_MS), -ERR_DENIED);
    }
    struct cmd c = fsm_envelope(&o.w, CMD_AUTHORITY_STATUS);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    assert_int_equal(
        fsm_do_cmd(&o.w, c,
                   &(struct authority_status){.node_id = victim.id, .status = blob_str("standby")}),
        -ERR_DENIED);
    assert_int_equal(
        fsm_count(&o.w, "SELECT count(*) FROM cluster_authorities WHERE status = 'voter'"), 2);
    assert_int_equal(
        fsm_count(&o.w, "SELECT count(*) FROM cluster_authorities WHERE status <> 'removed'"), 3);
    assert_int_equal(start_epoch(&o, 2, NULL, o.ca.root_key), 0); /* the owner, on an honest one */
    owned_fini(&o);
}

static void make_network(struct fsm_world *w, uint32_t n, const char *name, const char *network)
{
    fsm_must(w, fsm_do(w, CMD_VPN_CREATE,
                       &(struct vpn_create){.vpn_id = fsm_fake_id(70, n),
                                            .pool_id = fsm_fake_id(71, n),
                                            .name = blob_str(name),
                                            .network = blob_str(network),
                                            .nodes = FSM_LIST("n5")}));
    w->now_ms += 1000;
}

/* Nodes may have seen any token that was counted up since the backup. A network that is younger than the epoch goes on undisturbed. */
static void test_tokens_of_networks_rise_after_an_epoch(void **state)
{
    (void)state;
    struct owned o;
    struct fsm_world *w = &o.w;
    owned_init(&o);
    fsm_world_raise(w);
    const struct uuid node = fsm_make_node(w, 25, "n5");
    fsm_must(w, fsm_do(w, CMD_NODE_HEALTH,
                       &(struct node_health){.node_id = node,
                                             .health = blob_str("healthy"),
                                             .capabilities = FSM_LIST("can_run_vpn_connector")}));
    fsm_must(w, fsm_do(w, CMD_ROLE_ASSIGN,
                       &(struct role_assign){.assignment_id = fsm_fake_id(5, 1),
                                             .node_id = node,
                                             .role = blob_str("vpn-connector")}));
    make_network(w, 1, "office", "10.20.0.0/16");
    fsm_must(w, start_epoch(&o, 2, NULL, o.ca.root_key));
    w->now_ms += 1000;
    make_network(w, 2, "lab", "10.30.0.0/16");
    assert_true(fsm_count(w, "SELECT token FROM vpn_connections ORDER BY created_at") >= FSM_T0);
    assert_int_equal(fsm_count(w, "SELECT token FROM vpn_connections ORDER BY created_at DESC"), 1);
    owned_fini(&o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_epoch_starts_with_one_voter_and_everybody_else_joining),
        cmocka_unit_test(test_a_restore_and_a_recovery_each_skip_1000_free_uids),
        cmocka_unit_test(test_a_restore_that_uses_up_a_small_range_raises_an_alert),
        cmocka_unit_test(test_the_restore_of_an_earlier_level_skips_uids_at_the_raise),
        cmocka_unit_test(test_a_host_that_replaces_an_authority_does_not_inherit_its_approval),
        cmocka_unit_test(test_epoch_is_not_started_by_a_statement_that_does_not_fit),
        cmocka_unit_test(test_tokens_of_networks_rise_after_an_epoch),
        cmocka_unit_test(test_report_comes_in_order_and_only_from_the_authority_itself),
        cmocka_unit_test(test_merge_needs_the_owner_and_the_report_that_was_shown),
        cmocka_unit_test(test_voter_without_its_log_votes_no_more_and_is_audited),
        cmocka_unit_test(test_a_side_that_is_cut_off_for_longer_than_a_day_reports_what_it_decided),
        cmocka_unit_test(test_a_stolen_leader_removes_no_authority),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
