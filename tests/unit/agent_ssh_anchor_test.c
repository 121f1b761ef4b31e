/* How the SSH trust anchor is recorded, and how the node's log leads it to the present. */
#include "agent/trust_log.h"
#include "agent/update/anchor.h"
#include "agent/update/updater.h"
#include "base/file.h"
#include "lib/pki_fixture.h"
#include "lib/ssh_scene.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static struct ssh_scene *s, *forger;
static struct member *member;
static char *dir, *path, *data_dir; /* `dir` is the updater's. */
static struct buf first_anchor;

static void put_anchor(const struct ssh_scene *of, struct buf *out)
{
    const struct ssh_anchor a = ssh_scene_anchor(of);
    msg_encode(&ssh_anchor_desc, &a, out);
}

static bool is_anchor_of(const struct ssh_scene *of, const struct buf *anchor)
{
    AUTO_BUF(expected, SSH_ANCHOR_MAX);
    put_anchor(of, &expected);
    return ssh_anchor_trusts_same(buf_blob(anchor), buf_blob(&expected));
}

static int setup(void **state)
{
    (void)state;
    s = ssh_scene_new();
    forger = ssh_scene_new();
    member = NULL;
    dir = fake_tmpdir();
    data_dir = fake_tmpdir();
    path = path_join(dir, SSH_ANCHOR_FILE);
    buf_init(&first_anchor, SSH_ANCHOR_MAX);
    put_anchor(s, &first_anchor);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    ssh_scene_free(s);
    ssh_scene_free(forger);
    member_free(member);
    fake_rmdir(dir);
    fake_rmdir(data_dir);
    free(path);
    buf_fini(&first_anchor);
    return 0;
}

/* --- the log --- */

static void create_member(void)
{
    const struct member_settings settings = {.cluster_name = "prod",
                                             .node_name = "n1",
                                             .listen = "127.0.0.1:1",
                                             .cluster_id = s->cluster.id,
                                             .node_id = s->node.id};
    const struct blob chain[] = {buf_blob(&s->node.leaf_der), buf_blob(&s->node.issuer_der),
                                 buf_blob(&s->cluster.root_der)};
    assert_int_equal(member_create(data_dir, &settings, &member, NULL), 0);
    assert_int_equal(member_save_chain(member, chain, NULL), 0);
}

static void restart_member(void)
{
    assert_int_equal(trust_log_store(member, NULL), 0);
    member_free(member);
    member = NULL;
    assert_int_equal(member_open(data_dir, &member, NULL), 0);
}

/* Leads the anchor to the scene's configuration, with the member's own proof. The member then logs that configuration's link. */
static int follow(struct buf *anchor)
{
    struct config *c = NULL;
    AUTO_BUF(config, CONFIG_SIGNED_MAX);
    AUTO_BUF(proof, SSH_PROOF_MAX);
    AUTO_BUF(next, SSH_ANCHOR_MAX);
    ssh_scene_put_config(s, blob_of(NULL, 0), &config);
    assert_int_equal(ssh_proof_build(member, buf_blob(&config), &proof, NULL), 0);
    const int rc = ssh_anchor_verify(buf_blob(anchor), buf_blob(&proof), FAKE_NOW_MS, &c, &next,
                                     NULL);
    if (rc == 0) {
        trust_log_add_links(member, c);
        buf_clear(anchor);
        buf_add(anchor, next.data, next.len);
    }
    config_free(c);
    return rc;
}

static void test_the_log_leads_an_old_anchor_through_many_sets_two_rotations_and_a_recovery(
    void **state)
{
    (void)state;
    static void (*const events[])(struct ssh_scene *) = {
        ssh_scene_prepare_root, ssh_scene_activate_root, ssh_scene_retire_root, ssh_scene_recover,
        ssh_scene_prepare_root, ssh_scene_activate_root, ssh_scene_retire_root};
    AUTO_BUF(current, SSH_ANCHOR_MAX);
    put_anchor(s, &current);
    create_member();
    for (size_t event = 0; event < ARRAY_SIZE(events); event++) {
        events[event](s);
        trust_log_add(member, buf_blob(&s->trust));
        assert_int_equal(follow(&current), 0);
        for (size_t i = 0; i <= AUTHORITY_SET_LINKS_MAX / ARRAY_SIZE(events); i++) {
            ssh_scene_replace_authority(s, i % FAKE_MEMBERS, SSH_SCENE_QUORUM);
            assert_int_equal(follow(&current), 0);
        }
    }
    restart_member();
    assert_false(is_anchor_of(s, &first_anchor));
    assert_int_equal(follow(&first_anchor), 0);
    assert_true(is_anchor_of(s, &first_anchor));
    assert_true(blob_equal(buf_blob(&first_anchor), buf_blob(&current)));
}

/* The log then has the link before the record of the root that signed it. */
static void test_the_log_includes_what_an_earlier_release_has_stored(void **state)
{
    (void)state;
    create_member();
    ssh_scene_prepare_root(s);
    ssh_scene_activate_root(s);
    buf_clear(&s->log);
    ssh_scene_appoint_authorities(s, s->cluster.root_key);
    s->witness.show_link = false;
    assert_int_equal(member_put(member, MEMBER_SET_LINKS, buf_blob(&s->log), NULL), 0);
    assert_int_equal(member_put(member, MEMBER_TRUST_RECORD, buf_blob(&s->trust), NULL), 0);
    assert_int_equal(follow(&first_anchor), 0);
    assert_true(is_anchor_of(s, &first_anchor));
}

static void test_a_full_log_drops_its_oldest_entries_and_has_none_twice(void **state)
{
    (void)state;
    enum { ENTRY_BYTES = 4000, FITTING = TRUST_LOG_MAX / ENTRY_BYTES, DROPPED = 5 };
    uint8_t entry[ENTRY_BYTES];
    struct mp_reader r;
    create_member();
    for (int i = 0; i < DROPPED + FITTING; i++) {
        memset(entry, i, sizeof entry);
        trust_log_add(member, blob_of(entry, sizeof entry));
        trust_log_add(member, blob_of(entry, sizeof entry));
    }
    restart_member();
    mp_reader_init(&r, trust_log_read(member));
    for (int i = DROPPED; i < DROPPED + FITTING; i++) {
        memset(entry, i, sizeof entry);
        assert_true(blob_equal(mp_get_bin(&r, sizeof entry), blob_of(entry, sizeof entry)));
    }
    assert_int_equal(mp_reader_finish(&r), 0);
}

/* --- the file --- */

/* An anchor counts only if root owns it. */
static void require_root(void)
{
    if (geteuid() != 0) {
        skip();
    }
}

/* The scene's trust records are issued at FAKE_NOW_MS. */
static void pin_active_root(int64_t at_ms, uint64_t trust_seq)
{
    struct anchor pin = {
        .cluster_id = s->cluster.id, .pinned_at_ms = at_ms, .trust_seq = trust_seq};
    memcpy(pin.pinned, s->cluster.root_fingerprint, PKI_HASH_BYTES);
    memcpy(pin.root, s->cluster.root_fingerprint, PKI_HASH_BYTES);
    assert_int_equal(anchor_write(dir, &pin, NULL), 0);
}

static bool is_recorded(const struct ssh_scene *of)
{
    AUTO_BUF(stored, SSH_ANCHOR_MAX);
    return ssh_anchor_read(path, &stored, NULL) == 0 && is_anchor_of(of, &stored);
}

static int record_as_root(struct ssh_scene *prover, bool replace)
{
    AUTO_BUF(proof, SSH_PROOF_MAX);
    ssh_scene_prove(prover, &proof);
    return ssh_anchor_record(path, dir, buf_blob(&proof), replace, NULL);
}

static int offer_proof(const struct buf *proof)
{
    const struct updater_request request = {.signatures_lost = true, .ssh_proof = true};
    struct errmsg em = ERRMSG_INIT;
    bool switched = true;
    AUTO_BUF(encoded, UPDATER_REQUEST_MAX);
    msg_encode(&updater_request_desc, &request, &encoded);
    const int fd = memfd_create("proof", MFD_CLOEXEC);
    assert_int_equal(write(fd, proof->data, proof->len), proof->len);
    const int rc = updater_apply(&(struct updater_host){.dir = dir}, buf_blob(&encoded), fd,
                                 &switched, &em);
    assert_int_equal(close(fd), 0);
    assert_false(switched);
    return rc;
}

static int offer_to_updater(struct ssh_scene *prover)
{
    AUTO_BUF(proof, SSH_PROOF_MAX);
    ssh_scene_prove(prover, &proof);
    return offer_proof(&proof);
}

static void test_an_invented_root_is_refused_under_a_pin(void **state)
{
    (void)state;
    require_root();
    pin_active_root(FAKE_NOW_MS, 0);
    assert_int_equal(record_as_root(forger, false), -ERR_BAD_CERT);
    assert_int_equal(offer_to_updater(forger), -ERR_BAD_CERT);
    ssh_scene_rotate_root(forger);
    assert_int_equal(offer_to_updater(forger), -ERR_BAD_CERT);
    assert_false(file_exists(path));
    assert_int_equal(offer_to_updater(s), 0);
    assert_int_equal(record_as_root(forger, true), -ERR_BAD_CERT);
    assert_true(is_recorded(s));
}

static void test_a_pin_follows_the_rotations_in_the_log(void **state)
{
    (void)state;
    require_root();
    pin_active_root(FAKE_NOW_MS, 0);
    ssh_scene_rotate_root(s);
    ssh_scene_rotate_root(s);
    assert_int_equal(offer_to_updater(s), 0);
    assert_true(is_recorded(s));
}

static void test_a_trust_record_older_than_the_updaters_is_refused(void **state)
{
    (void)state;
    require_root();
    ssh_scene_prepare_root(s);
    ssh_scene_activate_root(s);
    pin_active_root(FAKE_NOW_MS, s->trust_seq + 1);
    assert_int_equal(offer_to_updater(s), -ERR_BAD_CERT);
    ssh_scene_retire_root(s);
    assert_int_equal(offer_to_updater(s), 0);
}

/* The pinned root has also signed the record in which its predecessor was still active. */
static void test_a_record_from_before_the_pin_does_not_revive_the_retired_root(void **state)
{
    (void)state;
    require_root();
    AUTO_BUF(replay, SSH_PROOF_MAX);
    ssh_scene_prepare_root(s);
    ssh_scene_appoint_authorities(s, s->cluster.root_key);
    ssh_scene_prove(s, &replay);
    ssh_scene_activate_root(s);
    ssh_scene_retire_root(s);
    pin_active_root(FAKE_NOW_MS + 1, 0);
    assert_int_equal(offer_proof(&replay), -ERR_BAD_CERT);
    assert_int_equal(offer_to_updater(s), 0);
}

static void test_a_first_anchor_with_a_set_needs_a_configuration_by_its_quorum(void **state)
{
    (void)state;
    require_root();
    AUTO_BUF(proof, SSH_PROOF_MAX);
    pin_active_root(FAKE_NOW_MS, 0);
    ssh_scene_put_proof(s, blob_of(NULL, 0), buf_blob(&s->log), &proof);
    assert_int_equal(ssh_anchor_record(path, dir, buf_blob(&proof), true, NULL), -ERR_MALFORMED);
    s->witness.who = 1;
    assert_int_equal(offer_to_updater(s), -ERR_NOT_WITNESSED);
    assert_false(file_exists(path));
}

static void test_the_anchor_of_a_node_that_has_not_run_gains_its_set_later(void **state)
{
    (void)state;
    require_root();
    AUTO_BUF(proof, SSH_PROOF_MAX);
    create_member();
    assert_int_equal(ssh_proof_build(member, blob_of(NULL, 0), &proof, NULL), 0);
    pin_active_root(FAKE_NOW_MS, 0);
    assert_int_equal(offer_proof(&proof), -ERR_MALFORMED);
    assert_int_equal(ssh_anchor_record(path, dir, buf_blob(&proof), true, NULL), 0);
    assert_false(is_recorded(s));
    assert_int_equal(offer_to_updater(s), 0);
    assert_true(is_recorded(s));
}

static void test_without_a_pin_the_updater_moves_an_anchor_but_records_no_first_one(void **state)
{
    (void)state;
    require_root();
    assert_int_equal(offer_to_updater(s), -ERR_NOT_FOUND);
    assert_false(file_exists(path));
    assert_int_equal(record_as_root(s, false), 0);
    ssh_scene_rotate_root(s);
    assert_false(is_recorded(s));
    assert_int_equal(offer_to_updater(s), 0);
    assert_true(is_recorded(s));
}

static void test_only_root_replaces_an_anchor(void **state)
{
    (void)state;
    require_root();
    pin_active_root(FAKE_NOW_MS, 0);
    assert_int_equal(offer_to_updater(s), 0);
    s->config.node_id = test_uuid(99);
    assert_int_equal(offer_to_updater(s), -ERR_WRONG_NODE);
    assert_false(is_recorded(s));
    assert_int_equal(record_as_root(s, true), 0);
    assert_true(is_recorded(s));
    assert_int_equal(truncate(path, 0), 0);
    assert_int_equal(offer_to_updater(s), -ERR_CORRUPT);
    assert_int_equal(record_as_root(s, true), 0);
    assert_true(is_recorded(s));
}

static void test_an_anchor_that_another_user_can_modify_is_refused(void **state)
{
    (void)state;
    require_root();
    assert_int_equal(record_as_root(s, false), 0);
    assert_int_equal(chmod(path, 0664), 0);
    assert_int_equal(offer_to_updater(s), -ERR_DENIED);
    assert_int_equal(chmod(path, 0644), 0);
    assert_int_equal(chown(path, 65534, 0), 0);
    assert_int_equal(offer_to_updater(s), -ERR_DENIED);
}

#define IN_SCENE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCENE(test_the_log_leads_an_old_anchor_through_many_sets_two_rotations_and_a_recovery),
        IN_SCENE(test_the_log_includes_what_an_earlier_release_has_stored),
        IN_SCENE(test_a_full_log_drops_its_oldest_entries_and_has_none_twice),
        IN_SCENE(test_an_invented_root_is_refused_under_a_pin),
        IN_SCENE(test_a_pin_follows_the_rotations_in_the_log),
        IN_SCENE(test_a_trust_record_older_than_the_updaters_is_refused),
        IN_SCENE(test_a_record_from_before_the_pin_does_not_revive_the_retired_root),
        IN_SCENE(test_a_first_anchor_with_a_set_needs_a_configuration_by_its_quorum),
        IN_SCENE(test_the_anchor_of_a_node_that_has_not_run_gains_its_set_later),
        IN_SCENE(test_without_a_pin_the_updater_moves_an_anchor_but_records_no_first_one),
        IN_SCENE(test_only_root_replaces_an_anchor),
        IN_SCENE(test_an_anchor_that_another_user_can_modify_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
