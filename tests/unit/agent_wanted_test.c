/* What a node refuses to run, whatever its authorities tell it: they may be a thief's. And what it refuses although it is signed. */
#include "agent/update/wanted.h"

#include "lib/pki_fixture.h"
#include "lib/releases.h"
#include "wire/node_msg.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

struct told {
    struct test_ca owner, thief;
    struct signers signers;
    uint8_t root[PKI_KEY_BYTES];
    struct build own;
    struct slots slots;
};

static void told_init(struct told *t)
{
    *t = (struct told){.own = {.number = 50, .system = "debian12-amd64"}};
    test_ca_init(&t->owner, 1, 2);
    test_ca_init(&t->thief, 3, 4);
    signers_init(&t->signers);
    pki_key_public(t->owner.root_key, t->root);
}

static void told_fini(struct told *t)
{
    test_ca_fini(&t->owner);
    test_ca_fini(&t->thief);
    signers_fini(&t->signers);
}

struct says {
    const struct test_ca *names; /* who signs the list of keys */
    uint64_t seq;
    unsigned from, signed_by; /* of the first two, which are named, and of whom both have to sign */
    uint64_t number, floor;
    const char *system;
    unsigned node_form;
};

static int judge(struct told *t, const struct says *s)
{
    struct buf keys, release;
    struct slot what;
    uint64_t size;
    struct errmsg em = ERRMSG_INIT;
    struct wanted_by by = {.root = t->root,
                           .cluster_id = t->owner.cluster_id,
                           .own = &t->own,
                           .forms = {s->node_form}};
    signers_name(&t->signers, s->names->root_key, &t->owner.cluster_id, s->seq, 2, 2, &keys);
    signers_release(&t->signers, s->from, s->signed_by, "1.0", s->number, s->floor, &release);
    const struct config_release c = {.keys = buf_blob(&keys), .release = buf_blob(&release)};
    (void)snprintf(t->own.system, sizeof t->own.system, "%s",
                   s->system == NULL ? "debian12-amd64" : s->system);
    int rc = wanted_release(&c, &by, &t->slots, &what, &size, &em);
    assert_true(rc == 0 || em.text[0] != '\0');
    if (rc == 0) {
        t->slots.good = what;
        slots_settle(&t->slots);
    }
    buf_fini(&keys);
    buf_fini(&release);
    return rc;
}

static void test_a_stolen_authority_cannot_invent_a_release(void **state)
{
    struct told t;
    (void)state;
    told_init(&t);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 1, 0, 0, .number = 100}),
                     -ERR_BAD_SIGNATURE);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 1, 0, 1, .number = 100}),
                     -ERR_BAD_SIGNATURE); /* one of two */
    assert_int_equal(judge(&t, &(struct says){&t.owner, 1, 1, 2, .number = 100}),
                     -ERR_BAD_SIGNATURE); /* one of them is nobody */
    assert_int_equal(judge(&t, &(struct says){&t.thief, 9, 0, 2, .number = 100}),
                     -ERR_BAD_SIGNATURE); /* who names keys without the owner's */
    assert_int_equal(judge(&t, &(struct says){&t.owner, 1, 0, 2, .number = 100}), 0);
    told_fini(&t);
}

static void test_an_old_release_and_an_old_list_of_keys_are_not_replayed(void **state)
{
    struct told t;
    (void)state;
    told_init(&t);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 1, 0, 2, .number = 100}), 0);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 2, 0, 2, .number = 200, .floor = 150}), 0);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 2, 0, 2, .number = 100}), -ERR_ROLLBACK);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 1, 0, 2, .number = 300}), -ERR_ROLLBACK);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 2, 0, 2, .number = 160}), 0);
    struct wanted_by by = {.own = &t.own};
    const struct build old = {.number = 149}, fit = {.number = 150};
    assert_int_equal(wanted_package(&old, &by, &t.slots, NULL), -ERR_ROLLBACK);
    assert_int_equal(wanted_package(&fit, &by, &t.slots, NULL), 0);
    told_fini(&t);
}

/* The owner names others because these were stolen, and that may be all that a node hears. */
static void test_a_newer_list_of_keys_counts_before_they_have_signed_anything(void **state)
{
    struct told t;
    (void)state;
    told_init(&t);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 2, 2, 1, .number = 100}),
                     -ERR_BAD_SIGNATURE);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 1, 0, 2, .number = 100}), -ERR_ROLLBACK);
    told_fini(&t);
}

static void test_no_program_is_tried_that_cannot_read_what_the_node_keeps(void **state)
{
    struct told t;
    (void)state;
    told_init(&t);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 1, 0, 2, 100, .system = "debian13-amd64"}),
                     -ERR_NOT_FOUND);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 1, 0, 2, 100, .node_form = 4}), 0);
    assert_int_equal(judge(&t, &(struct says){&t.owner, 1, 0, 2, 100, .node_form = 5}),
                     -ERR_SCHEMA);
    struct wanted_by by = {.own = &t.own, .forms = {5}};
    const struct build old = {.number = 10, .forms = {4}}, new = {.number = 10, .forms = {5}};
    assert_int_equal(wanted_package(&old, &by, &t.slots, NULL), -ERR_SCHEMA);
    assert_int_equal(wanted_package(&new, &by, &t.slots, NULL), 0);
    told_fini(&t);
}

static void test_a_migration_that_does_not_say_all_is_no_release(void **state)
{
    const struct {
        struct release_migration is;
        int rc;
    } of[] = {
        {{.store = blob_str("node"), .from = 1, .to = 5}, 0},
        {{.store = blob_str("node"), .from = 1}, -ERR_MALFORMED},
        {{.store = blob_str("node"), .to = 5}, -ERR_MALFORMED},
        {{.from = 1, .to = 5}, -ERR_MALFORMED},
        {{.store = blob_str("node"), .from = 6, .to = 5}, -ERR_MALFORMED},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(of); i++) {
        uint8_t hash[PKI_HASH_BYTES] = {1};
        const struct release_file f = {
            .system = blob_str("x"), .sha256 = blob_of(hash, sizeof hash), .size = 1};
        struct release_manifest m = {
            .component = blob_str(RELEASE_OF_NODE), .version = blob_str("1.0"), .number = 1};
        struct buf files, migrations, manifest, whole;
        buf_init(&files, RELEASE_MANIFEST_BYTES);
        buf_init(&migrations, RELEASE_MANIFEST_BYTES);
        buf_init(&manifest, RELEASE_MANIFEST_BYTES);
        buf_init(&whole, RELEASE_SIGNED_BYTES);
        msg_list_add(&release_file_desc, &f, &files, &m.files.count);
        msg_list_add(&release_migration_desc, &of[i].is, &migrations, &m.migrations.count);
        m.files.raw = buf_blob(&files);
        m.migrations.raw = buf_blob(&migrations);
        msg_encode(&release_manifest_desc, &m, &manifest);
        msg_encode(&signed_release_desc, &(struct signed_release){.manifest = buf_blob(&manifest)},
                   &whole);
        assert_int_equal(release_read(buf_blob(&whole), NULL, &m, NULL), of[i].rc);
        buf_fini(&files);
        buf_fini(&migrations);
        buf_fini(&manifest);
        buf_fini(&whole);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_stolen_authority_cannot_invent_a_release),
        cmocka_unit_test(test_an_old_release_and_an_old_list_of_keys_are_not_replayed),
        cmocka_unit_test(test_a_newer_list_of_keys_counts_before_they_have_signed_anything),
        cmocka_unit_test(test_a_migration_that_does_not_say_all_is_no_release),
        cmocka_unit_test(test_no_program_is_tried_that_cannot_read_what_the_node_keeps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
