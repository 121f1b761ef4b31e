/* What the members of a WireGuard gateway share and what they do not: service addresses and keys. */
#include "lib/temp_dir.h"

#include "base/file.h"
#include "agent/config.h"
#include "node/gateway/gateway_impl.h"
#include "pki/derived/gateway_key.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define SERVICES 0x64610000u
#define OTHER_USER 65534

struct test_member {
    struct gateway g;
    char dir[256];
    char *key_path, *addresses_path;
    struct buf rows;
};

static struct test_member *new_member(uint8_t number)
{
    struct test_member *m = xcalloc(1, sizeof *m);
    (void)snprintf(m->dir, sizeof m->dir, TEST_TEMP_DIR "/gateway-XXXXXX");
    assert_non_null(mkdtemp(m->dir));
    m->g.data_dir = m->dir;
    m->g.settings.node_id.b[0] = number;
    m->g.service_network = (struct vpn_network){SERVICES, 0xffffff00};
    m->key_path = path_join(m->dir, GATEWAY_KEY_FILE);
    m->addresses_path = path_join(m->dir, "wireguard.addresses");
    buf_init(&m->rows, WIREGUARD_CONFIG_MAX_BYTES);
    return m;
}

static void free_member(struct test_member *m)
{
    char *member_key = path_join(m->dir, "gateway-member.key");
    (void)unlink(member_key);
    (void)unlink(m->key_path);
    (void)unlink(m->addresses_path);
    assert_int_equal(rmdir(m->dir), 0);
    free(member_key);
    free(m->key_path);
    free(m->addresses_path);
    free(m->g.services);
    pki_key_free(m->g.secret);
    pki_key_free(m->g.member_secret);
    buf_fini(&m->rows);
    free(m);
}

/* --- addresses --- */

struct listed_service {
    uint8_t id;
    uint64_t host;
};

/* All ids hash to the host number 7. */
static void list_services(struct test_member *m, const struct listed_service *services,
                          size_t count)
{
    buf_clear(&m->rows);
    m->g.listed.services.count = 0;
    for (size_t i = 0; i < count; i++) {
        const struct config_wireguard_service row = {.resource_id = {{services[i].id, [15] = 7}},
                                                     .name = blob_str("db"),
                                                     .protocol = blob_str("tcp"),
                                                     .host = services[i].host};
        msg_list_add(&config_wireguard_service_desc, &row, &m->rows, &m->g.listed.services.count);
    }
    m->g.listed.services.raw = buf_blob(&m->rows);
    catalog_update(&m->g);
}
#define LIST(m, ...)                                              \
    list_services(m, (const struct listed_service[]){__VA_ARGS__}, \
                  ARRAY_SIZE(((const struct listed_service[]){__VA_ARGS__})))

/* `hosts` has the host number of each service, and `proposals` has ID:HOST for each proposal. */
static void expect_hosts(const struct test_member *m, const char *hosts, const char *proposals)
{
    struct mp_list list = {.count = 0};
    struct config_iter it;
    struct wireguard_proposal proposal;
    AUTO_BUF(raw, 4096);
    AUTO_BUF(text, 256);
    for (size_t i = 0; i < m->g.service_count; i++) {
        buf_addf(&text, "%s%u", i == 0 ? "" : " ", m->g.services[i].address - SERVICES);
    }
    assert_string_equal(buf_cstr(&text), hosts);
    buf_clear(&text);
    catalog_put_proposals(&m->g, &raw, &list);
    config_iter_init(&it, list);
    while (config_next(&it, &wireguard_proposal_desc, &proposal) == 1) {
        buf_addf(&text, "%s%u:%u", text.len == 0 ? "" : " ", proposal.resource_id.b[0],
                 (unsigned)proposal.host);
    }
    assert_string_equal(buf_cstr(&text), proposals);
}

/* As releases before 0.4.0 wrote it: service 1 has the host number 8, and service 2 has 7. */
static void write_address_file(const struct test_member *m)
{
    const struct {
        struct uuid resource_id;
        uint32_t address;
    } rows[] = {{{{1, [15] = 7}}, SERVICES + 8}, {{{2, [15] = 7}}, SERVICES + 7}};
    assert_int_equal(file_write_atomic(m->addresses_path, blob_of(rows, sizeof rows), 0600, NULL),
                     0);
}

static void test_the_address_file_is_proposed_and_kept_until_the_authorities_have_it(void **state)
{
    struct test_member *m = new_member(1);
    (void)state;
    write_address_file(m);
    m->g.listed.supports_groups = true;
    m->g.listed.problem = blob_str("this node differs from its gateway");
    list_services(m, NULL, 0);
    m->g.listed.problem = blob_str("");
    LIST(m, {1, 0}, {2, 0});
    expect_hosts(m, "8 7", "1:8 2:7");
    LIST(m, {1, 0}, {2, 7});
    expect_hosts(m, "8 7", "1:8");
    assert_true(file_exists(m->addresses_path));

    LIST(m, {1, 8}, {2, 7});
    expect_hosts(m, "8 7", "");
    assert_false(file_exists(m->addresses_path));
    free_member(m);
}

static void test_an_assigned_address_wins_over_the_file_and_the_hash(void **state)
{
    struct test_member *m = new_member(1);
    (void)state;
    write_address_file(m);
    LIST(m, {1, 0}, {2, 99}, {3, 7});
    expect_hosts(m, "8 99 7", "1:8");
    LIST(m, {4, 255}, {5, 256}, {6, UINT64_MAX}); /* none is a host of the network */
    expect_hosts(m, "7 8 9", "");
    free_member(m);
}

/* --- keys --- */

static void copy_key(const struct test_member *from, const struct test_member *to, int mode)
{
    AUTO_BUF(text, 4096);
    AUTO_BUF(windows_text, 4096);
    assert_int_equal(file_read(from->key_path, &text, NULL), 0);
    for (size_t i = 0; i < text.len; i++) {
        buf_addf(&windows_text, "%s%c", text.data[i] == '\n' ? "\r" : "", text.data[i]);
    }
    assert_int_equal(file_write_atomic(to->key_path, buf_blob(&windows_text), mode, NULL), 0);
}

static void delegated_key(const struct test_member *m, struct blob registered,
                          uint8_t ret[PKI_KEY_BYTES])
{
    struct pki_key *key = keys_delegated(
        &m->g, &(struct config_wireguard_device){.device_id = {{9}}, .delegated_key = registered});
    pki_key_public(key, ret);
    pki_key_free(key);
}

static void test_members_share_the_wireguard_key_but_no_delegated_key(void **state)
{
    struct test_member *a = new_member(1), *b = new_member(2);
    uint8_t of_a[PKI_KEY_BYTES], of_b[PKI_KEY_BYTES], former[PKI_KEY_BYTES];
    (void)state;
    assert_int_equal(keys_load(&a->g, NULL), 0);
    copy_key(a, b, 0600);
    assert_int_equal(keys_load(&b->g, NULL), 0);
    assert_memory_equal(a->g.public_key, b->g.public_key, WIREGUARD_KEY_BYTES);

    b->g.settings.node_id = a->g.settings.node_id; /* b cannot derive a's key with a's id */
    delegated_key(a, blob_str(""), of_a);
    delegated_key(b, blob_str(""), of_b);
    assert_memory_not_equal(of_a, of_b, sizeof of_a);

    struct pki_key *key = gateway_key_delegated(a->g.secret, NULL, &(struct uuid){{9}});
    pki_key_public(key, former);
    pki_key_free(key);
    delegated_key(a, blob_of(former, sizeof former), of_a);
    assert_memory_equal(of_a, former, sizeof former);
    free_member(a);
    free_member(b);
}

static bool reread_key(struct test_member *m)
{
    m->g.reread_key_ms = 0;
    return keys_were_replaced(&m->g);
}

static void test_a_copied_key_replaces_the_own_one_or_its_fault_is_named(void **state)
{
    struct test_member *a = new_member(1), *b = new_member(2);
    (void)state;
    assert_int_equal(keys_load(&a->g, NULL), 0);
    assert_int_equal(keys_load(&b->g, NULL), 0);
    assert_false(reread_key(b));

    copy_key(a, b, 0644);
    assert_false(reread_key(b));
    assert_non_null(strstr(b->g.key_problem.text, "chmod 600"));

    assert_int_equal(truncate(b->key_path, 40), 0);
    assert_int_equal(chmod(b->key_path, 0600), 0);
    assert_false(reread_key(b));
    assert_non_null(strstr(b->g.key_problem.text, "is not a PEM private key"));

    copy_key(a, b, 0600);
    assert_true(reread_key(b));
    assert_string_equal(b->g.key_problem.text, "");
    free_member(a);
    free_member(b);
}

static void test_a_key_that_belongs_to_root_is_reported_as_such(void **state)
{
    (void)state;
    if (geteuid() != 0) {
        skip();
    }
    struct test_member *m = new_member(1);
    assert_int_equal(keys_load(&m->g, NULL), 0);
    assert_int_equal(chmod(m->dir, 0755), 0);
    assert_int_equal(chdir(m->dir), 0); /* the other user may not enter the parent directories */
    m->g.data_dir = ".";
    assert_int_equal(seteuid(OTHER_USER), 0);
    const bool replaced = reread_key(m);
    assert_int_equal(seteuid(0), 0);
    assert_int_equal(chdir("/"), 0);
    assert_false(replaced);
    assert_non_null(strstr(m->g.key_problem.text, "belongs to another user"));
    free_member(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_address_file_is_proposed_and_kept_until_the_authorities_have_it),
        cmocka_unit_test(test_an_assigned_address_wins_over_the_file_and_the_hash),
        cmocka_unit_test(test_members_share_the_wireguard_key_but_no_delegated_key),
        cmocka_unit_test(test_a_copied_key_replaces_the_own_one_or_its_fault_is_named),
        cmocka_unit_test(test_a_key_that_belongs_to_root_is_reported_as_such),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
