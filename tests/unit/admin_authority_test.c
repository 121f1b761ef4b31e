/* `rap authority ...` from end to end, adding one with a real root key. */
#include "lib/cli_fixture.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "pki/pki.h"

#include <unistd.h>

static void test_authority_remove_counts_voters(void **state)
{
    (void)state;
    fake_admin_rule(fake, "authority.list", 0,
                    "{\"items\":[{\"node_id\":\"" NODE_ID
                    "\",\"name\":\"a1\",\"status\":\"voter\"},"
                    "{\"node_id\":\"x2\",\"name\":\"a2\",\"status\":\"voter\"},"
                    "{\"node_id\":\"x3\",\"name\":\"a3\",\"status\":\"voter\"}]}",
                    0);
    fake_admin_rule(fake, "node.show", 0, "{\"sole_provider_of\":[\"role relay-node\"]}", 0);
    fake_admin_rule(fake, "authority.remove", 0, "{}", 0);
    assert_int_equal(rap("authority remove a1 --reason old\x1fhost --yes"), 0);
    contains(o.err, "voters 3 -> 2, tolerated failures 1 -> 0");
    contains(o.err, "no other node provides role relay-node");
    call_is(2, "authority.remove {\"id\":\"a1\",\"reason\":\"old host\"}");
}

#define DEMOTED(status, signs)                                                  \
    "{\"items\":[{\"node_id\":\"" NODE_ID "\",\"name\":\"a1\",\"status\":\"" status \
    "\",\"signs\":" signs "}]}"

static void test_authority_demote_ends_when_the_set_has_followed(void **state)
{
    (void)state;
    fake_admin_rule(fake, "authority.demote", 0, "{\"node_id\":\"" NODE_ID "\"}", 0);
    fake_admin_rule(fake, "authority.list", 0, DEMOTED("voter", "true"), 2);
    fake_admin_rule(fake, "authority.list", 0, DEMOTED("standby", "true"), 1);
    fake_admin_rule(fake, "authority.list", 0, DEMOTED("standby", "false"), 0);
    assert_int_equal(rap("authority demote a1 --yes"), 0);
    contains(o.err, "standby, still signing");
    assert_int_equal(fake_admin_calls(fake), 5);
}

/* --- authority add, with a real root key --- */

static char owner[96];

static struct pki_key *make_owner(const struct uuid *cluster_id, const char *passphrase)
{
    struct errmsg em = ERRMSG_INIT;
    struct pki_key *root = pki_key_generate();
    struct pki_cert spec = {.kind = PKI_ROOT, .cluster_id = *cluster_id, .serial = {0x42}};
    struct buf der, pem;
    char path[160];
    (void)snprintf(owner, sizeof owner, "%s/owner", fake_admin_dir(fake));
    assert_int_equal(file_mkdirs(owner, &em), 0);
    (void)snprintf(path, sizeof path, "%s/root.key", owner);
    assert_int_equal(pki_key_save(root, path, passphrase, &em), 0);
    buf_init(&der, CERT_DER_MAX);
    buf_init(&pem, 8192);
    spec.not_before_ms = clock_wall_ms() / 1000 * 1000 - PKI_BACKDATE_MS;
    spec.not_after_ms = spec.not_before_ms + PKI_ROOT_LIFE_MS;
    pki_key_public(root, spec.public_key);
    assert_int_equal(pki_cert_issue(&spec, root, blob_of(NULL, 0), &der, &em), 0);
    assert_int_equal(pki_pem_add(buf_blob(&der), &pem), 0);
    (void)snprintf(path, sizeof path, "%s/root.crt", owner);
    assert_int_equal(file_write_atomic(path, buf_blob(&pem), 0644, &em), 0);
    buf_fini(&der);
    buf_fini(&pem);
    return root;
}

static void remove_owner(void)
{
    char path[160];
    (void)snprintf(path, sizeof path, "%s/root.key", owner);
    (void)unlink(path);
    (void)snprintf(path, sizeof path, "%s/root.crt", owner);
    (void)unlink(path);
    (void)rmdir(owner);
}

static void rule_prepare(struct pki_key *node_key)
{
    struct buf csr;
    char hex[2 * CSR_DER_MAX + 1];
    buf_init(&csr, CSR_DER_MAX);
    assert_int_equal(pki_csr_build(node_key, &csr), 0);
    hex_encode(csr.data, csr.len, hex);
    char *json = xasprintf("{\"node_id\":\"" NODE_ID "\",\"cluster_id\":\"" CLUSTER_ID "\","
                           "\"csr\":\"%s\",\"name\":\"a2\",\"address\":\"h:1\",\"voters\":2,"
                           "\"tolerates\":0}",
                           hex);
    fake_admin_rule(fake, "authority.prepare", 0, json, 0);
    free(json);
    buf_fini(&csr);
}

static void test_authority_add_certifies_with_the_root(void **state)
{
    struct uuid cluster_id;
    struct errmsg em = ERRMSG_INIT;
    char words[256];
    static char call[8192];
    (void)state;
    assert_int_equal(uuid_parse(CLUSTER_ID, &cluster_id), 0);
    struct pki_key *root = make_owner(&cluster_id, NULL);
    struct pki_key *node = pki_key_generate();
    rule_prepare(node);
    fake_admin_rule(fake, "authority.add", 0, "{\"node_id\":\"" NODE_ID "\"}", 0);
    fake_admin_rule(fake, "authority.list", 0,
                    "{\"items\":[{\"node_id\":\"" NODE_ID "\",\"status\":\"joining\"}]}", 1);
    fake_admin_rule(fake, "authority.list", 0,
                    "{\"items\":[{\"node_id\":\"" NODE_ID "\",\"status\":\"voter\"}]}", 0);
    (void)snprintf(words, sizeof words, "authority add a2 --owner-dir %s --yes", owner);
    assert_int_equal(rap(words), 0);
    contains(o.err, "voters 2 -> 3, tolerated failures 0 -> 1");
    contains(o.err, "joining");
    contains(o.out, "voter");
    /* What was sent is an issuing CA for that node's key, under the root. */
    fake_admin_call(fake, 1, call, sizeof call);
    char *hex = strstr(call, "\"issuer\":\"");
    assert_non_null(hex);
    hex += strlen("\"issuer\":\"");
    hex[strcspn(hex, "\"")] = '\0';
    uint8_t der[CERT_DER_MAX], public_key[PKI_KEY_BYTES];
    struct pki_cert cert;
    assert_int_equal(hex_decode(hex, der, strlen(hex) / 2), 0);
    assert_int_equal(pki_cert_parse(blob_of(der, strlen(hex) / 2), &cert, &em), 0);
    assert_int_equal(cert.kind, PKI_ISSUER);
    pki_key_public(node, public_key);
    assert_memory_equal(cert.public_key, public_key, sizeof public_key);
    assert_true(cert.not_before_ms < clock_wall_ms());
    pki_key_free(root);
    pki_key_free(node);
    remove_owner();
}

static void test_authority_add_dry_run_asks_and_waits_for_nobody(void **state)
{
    struct uuid cluster_id;
    char words[256];
    static char call[8192];
    (void)state;
    assert_int_equal(uuid_parse(CLUSTER_ID, &cluster_id), 0);
    struct pki_key *root = make_owner(&cluster_id, NULL);
    struct pki_key *node = pki_key_generate();
    rule_prepare(node);
    fake_admin_rule(fake, "authority.add", 0, "{\"node_id\":\"" NODE_ID "\"}", 0);
    (void)snprintf(words, sizeof words, "authority add a2 --owner-dir %s --dry-run", owner);
    assert_int_equal(rap(words), 0);
    contains(o.err, "voters 2 -> 3");
    assert_int_equal(fake_admin_calls(fake), 2);
    fake_admin_call(fake, 1, call, sizeof call);
    contains(call, "dry_run");
    pki_key_free(root);
    pki_key_free(node);
    remove_owner();
}

static void test_authority_add_needs_the_right_root(void **state)
{
    struct uuid other;
    char words[256];
    (void)state;
    struct pki_key *node = pki_key_generate();
    rule_prepare(node);
    /* No owner directory: nobody is asked for a yes that would lead nowhere. */
    assert_int_equal(rap("authority add a2"), CLI_NOT_FOUND);
    contains(o.err, "--owner-dir");
    /* Another cluster's root. */
    assert_int_equal(uuid_parse(NODE_ID, &other), 0);
    struct pki_key *root = make_owner(&other, "secret");
    (void)snprintf(words, sizeof words, "authority add a2 --owner-dir %s --yes", owner);
    assert_int_equal(setenv("RAP_OWNER_PASSPHRASE", "wrong", 1), 0);
    assert_int_equal(rap(words), CLI_DENIED);
    assert_int_equal(setenv("RAP_OWNER_PASSPHRASE", "secret", 1), 0);
    assert_int_equal(rap(words), CLI_CONFLICT);
    contains(o.err, "root.crt is the root of another cluster");
    unsetenv("RAP_OWNER_PASSPHRASE");
    assert_int_equal(rap(words), CLI_USAGE); /* encrypted, and no terminal to ask on */
    /* Version 0.1.0 took the bytes of a file as they are: what they locked still opens. */
    remove_owner();
    pki_key_free(root);
    root = make_owner(&other, "\xef\xbb\xbf\"secret\"");
    assert_int_equal(setenv("RAP_OWNER_PASSPHRASE", "\xef\xbb\xbf\"secret\"", 1), 0);
    assert_int_equal(rap(words), CLI_CONFLICT);
    contains(o.err, "root.crt is the root of another cluster");
    contains(o.err, "do not edit that file");
    unsetenv("RAP_OWNER_PASSPHRASE");
    pki_key_free(root);
    remove_owner();
    pki_key_free(node);
    /* Nothing but the question to the node was ever sent. */
    char call[64];
    for (size_t i = 0; i < fake_admin_calls(fake); i++) {
        fake_admin_call(fake, i, call, sizeof call);
        assert_string_equal(call, "authority.prepare {\"id\":\"a2\"}");
    }
}

/* root.key and root.crt of two clusters in one directory. */
static void test_authority_add_needs_a_matching_pair(void **state)
{
    struct uuid cluster_id;
    struct errmsg em = ERRMSG_INIT;
    char words[256], path[160];
    (void)state;
    assert_int_equal(uuid_parse(CLUSTER_ID, &cluster_id), 0);
    struct pki_key *root = make_owner(&cluster_id, NULL);
    struct pki_key *other = pki_key_generate();
    struct pki_key *node = pki_key_generate();
    (void)snprintf(path, sizeof path, "%s/root.key", owner);
    assert_int_equal(pki_key_save(other, path, NULL, &em), 0);
    rule_prepare(node);
    (void)snprintf(words, sizeof words, "authority add a2 --owner-dir %s --yes", owner);
    assert_int_equal(rap(words), CLI_FAILED);
    contains(o.err, "does not match root.key");
    assert_int_equal(fake_admin_calls(fake), 1);
    pki_key_free(root);
    pki_key_free(other);
    pki_key_free(node);
    remove_owner();
}

static void test_authority_add_refuses_a_bad_request(void **state)
{
    (void)state;
    fake_admin_rule(fake, "authority.prepare", 0,
                    "{\"node_id\":\"" NODE_ID "\",\"cluster_id\":\"" CLUSTER_ID
                    "\",\"csr\":\"3000\",\"voters\":1}",
                    0);
    assert_int_equal(rap("authority add a2 --yes"), CLI_FAILED);
    contains(o.err, "certificate request");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLI_TEST(test_authority_remove_counts_voters),
        CLI_TEST(test_authority_demote_ends_when_the_set_has_followed),
        CLI_TEST(test_authority_add_certifies_with_the_root),
        CLI_TEST(test_authority_add_dry_run_asks_and_waits_for_nobody),
        CLI_TEST(test_authority_add_needs_the_right_root),
        CLI_TEST(test_authority_add_needs_a_matching_pair),
        CLI_TEST(test_authority_add_refuses_a_bad_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
