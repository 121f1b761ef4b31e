/* An ingress node's certificates: their requests, their files, their renewal times, and the answers to challenges. */
#include "node/acme/certificate_store.h"

#include "base/file.h"
#include "base/text.h"
#include "lib/temp_dir.h"
#include "lib/web_ca.h"
#include "node/front_process/challenges.h"
#include "pki/web_certificate.h"

#include <setjmp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define NAME "wiki.example.org"
#define DAY_MS 86400000LL
#define T0 WEB_CA_FROM_MS

static void test_a_request_has_the_name_and_the_new_key(void **state)
{
    /* The second name is too long for a common name. */
    static const char *const names[] = {
        NAME, "a-label-of-a-web-application-with-a-rather-long-name.rap.example.org"};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        AUTO_BUF(pem, 4096);
        AUTO_BUF(csr, 4096);
        web_certificate_request(names[i], &pem, &csr);
        const uint8_t *der = csr.data;
        X509_REQ *request = d2i_X509_REQ(NULL, &der, (long)csr.len);
        BIO *in = BIO_new_mem_buf(pem.data, (int)pem.len);
        EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, NULL, NULL);
        STACK_OF(X509_EXTENSION) *extensions = X509_REQ_get_extensions(request);
        GENERAL_NAMES *all = X509V3_get_d2i(extensions, NID_subject_alt_name, NULL, NULL);
        assert_int_equal(X509_REQ_verify(request, key), 1);
        assert_int_equal(X509_NAME_entry_count(X509_REQ_get_subject_name(request)), i == 0);
        assert_int_equal(sk_GENERAL_NAME_num(all), 1);
        assert_string_equal(
            (const char *)ASN1_STRING_get0_data(sk_GENERAL_NAME_value(all, 0)->d.dNSName),
            names[i]);
        GENERAL_NAMES_free(all);
        sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
        EVP_PKEY_free(key);
        BIO_free(in);
        X509_REQ_free(request);
    }
}

/* The CA's response also has a private key and other text, which the chain must not keep. */
static void assert_renewal_id(struct web_ca_order order, const char *expected)
{
    AUTO_BUF(csr, 4096);
    AUTO_BUF(response, ACME_CHAIN_MAX);
    AUTO_BUF(leaf, ACME_CHAIN_MAX);
    AUTO_BUF(chain, ACME_CHAIN_MAX);
    struct web_certificate c;
    web_certificate_request(NAME, &response, &csr);
    buf_clear(&csr);
    web_ca_request(order.key, &csr);
    web_ca_issue(order, &leaf);
    buf_addf(&response, "text\n%smore text\n", buf_cstr(&leaf));
    assert_int_equal(
        web_certificate_read(buf_blob(&response), NAME, buf_blob(&csr), &chain, &c, &ERRMSG_INIT),
        0);
    assert_string_equal(buf_cstr(&chain), buf_cstr(&leaf));
    assert_string_equal(c.renewal_id, expected);
}

static void test_the_renewal_id_keeps_the_leading_zero_of_the_serial_number(void **state)
{
    (void)state;
    assert_renewal_id((struct web_ca_order){.name = NAME, .key = 1}, WEB_CA_RENEWAL_ID);
    assert_renewal_id((struct web_ca_order){.name = NAME, .key = 1, .lacks_issuer_id = true}, "");
}

static int64_t renewal_ms(int64_t life_days, const char *chain, int64_t from_ms, int64_t until_ms)
{
    const struct acme_file file = {
        .chain = blob_str(chain), .valid_from_ms = T0, .expires_at_ms = T0 + life_days * DAY_MS};
    return certificate_renewal_ms(&file, from_ms, until_ms);
}

static void test_without_a_window_the_lifetime_decides_the_renewal(void **state)
{
    (void)state;
    assert_int_equal(renewal_ms(6, "a", 0, 0), T0 + 3 * DAY_MS);
    assert_int_equal(renewal_ms(45, "a", 0, 0), T0 + 30 * DAY_MS);
    assert_int_equal(renewal_ms(90, "a", 0, 0), T0 + 60 * DAY_MS);
    assert_int_equal(renewal_ms(90, "a", T0 + 2 * DAY_MS, T0 + DAY_MS), T0 + 60 * DAY_MS);
}

static void test_a_window_spreads_renewals_but_leaves_time_for_retries(void **state)
{
    const int64_t from_ms = T0 + 10 * DAY_MS, until_ms = from_ms + 2 * DAY_MS;
    (void)state;
    assert_in_range(renewal_ms(90, "a", from_ms, until_ms), from_ms, until_ms);
    assert_in_range(renewal_ms(90, "b", from_ms, until_ms), from_ms, until_ms);
    assert_int_not_equal(renewal_ms(90, "a", from_ms, until_ms),
                         renewal_ms(90, "b", from_ms, until_ms));
    assert_int_equal(renewal_ms(6, "a", from_ms, until_ms), T0 + 5 * DAY_MS);
    assert_int_equal(renewal_ms(90, "a", INT64_MAX - 1, INT64_MAX), T0 + 75 * DAY_MS);
    assert_true(renewal_ms(90, "a", T0 - 2 * DAY_MS, T0 - DAY_MS) < T0);
}

/* --- the store --- */

static char folder[64];

static struct certificate_store open_store(void)
{
    return (struct certificate_store){.folder = xasprintf("%s", folder)};
}

static const char *path_of(const char *name)
{
    static char path[128];
    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    return path;
}

static int put(struct certificate_store *s, const char *name, int64_t expires_at_ms)
{
    const struct acme_file file = {.chain = blob_str("chain"), .expires_at_ms = expires_at_ms};
    return certificate_store_put(s, certificate_store_get(s, name), &file, &ERRMSG_INIT);
}

static int make_folder(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof folder, TEST_TEMP_DIR "/rap-acme-XXXXXX");
    return mkdtemp(folder) == NULL;
}

/* Fails if a file is left after every certificate has expired. */
static int remove_folder(void **state)
{
    struct certificate_store s = open_store();
    (void)state;
    certificate_store_prune(&s, INT64_MAX);
    certificate_store_fini(&s);
    return rmdir(folder);
}

static void test_a_stored_certificate_is_private_and_survives_a_restart(void **state)
{
    struct certificate_store s = open_store();
    struct stat st;
    (void)state;
    assert_int_equal(put(&s, NAME, T0), 0);
    assert_true(certificate_store_get(&s, NAME)->has_changed);
    assert_int_equal(stat(path_of(NAME), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    certificate_store_fini(&s);

    s = open_store();
    struct stored_certificate *c = certificate_store_get(&s, NAME);
    struct acme_file file = c->file;
    file.ask_at_ms = 1;
    assert_int_equal(certificate_store_put(&s, c, &file, &ERRMSG_INIT), 0);
    assert_true(blob_equal(c->file.chain, blob_str("chain")));
    assert_int_equal(c->file.expires_at_ms, T0);
    assert_false(c->has_changed);
    certificate_store_fini(&s);
}

static void test_a_truncated_file_counts_as_missing(void **state)
{
    struct certificate_store s = open_store();
    (void)state;
    assert_int_equal(put(&s, NAME, T0), 0);
    const off_t size = (off_t)certificate_store_get(&s, NAME)->bytes.len;
    for (off_t len = size - 1; len >= 0; len -= size - 1) {
        certificate_store_fini(&s);
        assert_int_equal(truncate(path_of(NAME), len), 0);
        s = open_store();
        assert_int_equal(certificate_store_get(&s, NAME)->file.chain.len, 0);
        assert_int_equal(certificate_store_get(&s, NAME)->file.expires_at_ms, 0);
    }
    assert_int_equal(put(&s, NAME, T0), 0);
    certificate_store_fini(&s);
}

static void test_a_failed_write_changes_nothing(void **state)
{
    struct certificate_store s = open_store();
    (void)state;
    assert_int_equal(put(&s, NAME, T0), 0);
    assert_true(unlink(path_of(NAME)) == 0 && mkdir(path_of(NAME), 0700) == 0);
    assert_int_not_equal(put(&s, NAME, T0 + 1), 0);
    assert_int_equal(certificate_store_get(&s, NAME)->file.expires_at_ms, T0);
    assert_int_equal(rmdir(path_of(NAME)), 0);
    certificate_store_fini(&s);
}

static void test_pruning_deletes_only_expired_certificates_of_unwanted_names(void **state)
{
    struct certificate_store s = open_store();
    (void)state;
    assert_true(put(&s, "wanted", T0 - 1) == 0 && put(&s, "valid", T0 + 1) == 0 &&
                put(&s, "expired", T0 - 1) == 0);
    assert_int_equal(file_write_atomic(path_of("web.key"), blob_str("a key"), 0600, NULL), 0);
    certificate_store_get(&s, "wanted")->is_wanted = true;
    certificate_store_prune(&s, T0);
    assert_int_equal(unlink(path_of("web.key")), 0); /* An administrator's own file has stayed. */
    assert_true(file_exists(path_of("wanted")));
    assert_true(file_exists(path_of("valid")));
    assert_false(file_exists(path_of("expired")));
    assert_int_equal(HASH_COUNT(s.all), 1);
    certificate_store_fini(&s);
}

/* --- challenges --- */

static void test_a_challenge_is_answered_only_for_a_claimed_name(void **state)
{
#define CLUSTER "01010101-0101-0101-0101-010101010101"
    static const char claims[] = "\nwiki.rap.example.com first\nrap.example.com last";
    static const char *const cases[][3] = {
        {"wiki.rap.example.com", "a-Z_9", "a-Z_9.first"},
        {"rap.example.com", "token", "token.last"},
        {"RAP.Example.com.:80", "token", "token.last"},
        {"unclaimed.example.com", CLUSTER, ACME_PROBE_ANSWER},
        {"example.com", "token", ""},
        {"rap.example.co", "token", ""},
        {"", "token", ""},
        {"[2001:db8::1]:80", "token", ""},
        {"rap.example.com", "", ""},
        {"rap.example.com", "<script>", ""},
        {"rap.example.com", "../key", ""},
    };
    struct uuid id;
    char long_text[300];
    AUTO_BUF(answer, 1024);
    (void)state;
    assert_int_equal(uuid_parse(CLUSTER, &id), 0);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        buf_clear(&answer);
        assert_int_equal(
            challenge_answer(claims, &id, blob_str(cases[i][0]), blob_str(cases[i][1]), &answer),
            cases[i][2][0] != '\0' ? 0 : -ERR_NOT_FOUND);
        assert_string_equal(buf_cstr(&answer), cases[i][2]);
    }
    memset(long_text, 'a', sizeof long_text);
    const struct blob too_long = blob_of(long_text, sizeof long_text);
    assert_int_equal(challenge_answer(claims, &id, too_long, blob_str("token"), &answer),
                     -ERR_NOT_FOUND);
    assert_int_equal(challenge_answer(claims, &id, blob_str("rap.example.com"), too_long, &answer),
                     -ERR_NOT_FOUND);
}

#define STORE_TEST(name) cmocka_unit_test_setup_teardown(name, make_folder, remove_folder)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_has_the_name_and_the_new_key),
        cmocka_unit_test(test_the_renewal_id_keeps_the_leading_zero_of_the_serial_number),
        cmocka_unit_test(test_without_a_window_the_lifetime_decides_the_renewal),
        cmocka_unit_test(test_a_window_spreads_renewals_but_leaves_time_for_retries),
        STORE_TEST(test_a_stored_certificate_is_private_and_survives_a_restart),
        STORE_TEST(test_a_truncated_file_counts_as_missing),
        STORE_TEST(test_a_failed_write_changes_nothing),
        STORE_TEST(test_pruning_deletes_only_expired_certificates_of_unwanted_names),
        cmocka_unit_test(test_a_challenge_is_answered_only_for_a_claimed_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
