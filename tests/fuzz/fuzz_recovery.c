/* What authorities and files say of recoveries: statements, questions, reports, notes, the head of a
 * backup. What decodes must encode again to the same. */
#include "fuzz/fuzz.h"

#include "pki/backup.h"
#include "pki/pki_internal.h"
#include "pki/statement.h"
#include "wire/node_msg.h"

static const struct msg_desc *const descs[] = {
    &recovery_statement_desc, &signed_recovery_desc, &merge_consent_desc,     &recovery_ask_desc,
    &recovery_answer_desc,    &divergence_row_desc,  &divergence_report_desc, &fence_note_desc,
    &backup_header_desc,      &signed_backup_desc,   &heal_note_desc,
};

static const struct uuid cluster = {.b = {1}};
static struct pki_key *root;
static uint8_t root_key[PKI_KEY_BYTES];

static void verify_signed_statement(struct blob in)
{
    struct recovery_statement s;
    AUTO_BUF(whole, SIGNED_RECOVERY_MAX);
    if (msg_decode(&recovery_statement_desc, MSG_LENIENT, in, &s) == 0 &&
        statement_sign(root, &s, &whole) == 0) {
        const int rc = statement_verify(buf_blob(&whole), root_key, &cluster, &s, NULL);
        fuzz_observe("statement %s", rc == 0 ? "ok" : err_slug(rc));
    }
}

/* The verifier encodes these orders again, in a small buffer. A signature must not count for another purpose. */
static void verify_signed_orders(struct blob in)
{
    uint8_t bytes[PKI_SIG_BYTES] = {0};
    const struct blob signature = blob_of(bytes, sizeof bytes);
    struct merge_consent consent;
    struct local_order order;
    struct fault_permit permit;
    if (msg_decode(&merge_consent_desc, MSG_LENIENT, in, &consent) == 0) {
        consent_sign(root, &consent, bytes);
        CHECK(consent_verify(&consent, signature, root_key) == 0);
        fuzz_observe("consent ok");
    }
    if (msg_decode(&local_order_desc, MSG_LENIENT, in, &order) == 0) {
        local_order_sign(root, &order, bytes);
        CHECK(local_order_verify(&order, signature, root_key) == 0);
        CHECK(entry_skip_verify(in, signature, root_key) == -ERR_DENIED);
        fuzz_observe("order ok");
    }
    if (msg_decode(&fault_permit_desc, MSG_LENIENT, in, &permit) == 0) {
        fault_permit_sign(root, &permit, bytes);
        CHECK(fault_permit_verify(&permit, signature, root_key) == 0);
        fuzz_observe("permit ok");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t key[PKI_KEY_BYTES] = {1};
    struct recovery_statement s;
    struct backup_file file;
    if (size == 0) {
        return 0;
    }
    if (root == NULL) {
        root = pki_key_from_seed((const uint8_t[PKI_KEY_BYTES]){2});
        pki_key_public(root, root_key);
    }
    struct blob in = blob_of(data + 1, size - 1);
    verify_signed_statement(in);
    verify_signed_orders(in);
    fuzz_round_trip(descs[data[0] % ARRAY_SIZE(descs)], MSG_LENIENT, in);
    if (recovery_statement_decode(in, &s) == 0) {
        struct uuid voter;
        CHECK(recovery_voter(&s, 0, &voter));
        CHECK(recovery_trail_term(&s, s.base_index) == s.base_term);
        (void)recovery_trail_term(&s, s.base_index / 2);
        CHECK(recovery_trail_term(&s, s.base_index + 1) == 0);
    }
    CHECK(statement_verify(in, key, &cluster, &s, NULL) != 0);
    (void)backup_open(in, blob_of(NULL, 0), &file, NULL);
    (void)seal_open(in, blob_of(NULL, 0), &file, NULL);
    return 0;
}

static void seed_message(const char *name, const struct msg_desc *desc, const void *message,
                         const char *expected)
{
    AUTO_BUF(input, SIGNED_RECOVERY_MAX);
    buf_add(&input, "", 1);
    msg_encode(desc, message, &input);
    fuzz_seed(name, buf_blob(&input), expected);
}

void fuzz_generate_seeds(void)
{
    static const uint8_t digest[PKI_HASH_BYTES] = {3};
    const struct uuid node = {.b = {4}};
    AUTO_BUF(voters, RECOVERY_BODY_MAX);
    AUTO_BUF(trail, RECOVERY_BODY_MAX);
    mp_put_uuid(&(struct mp_writer){&voters}, &node);
    struct recovery_statement s = {.version = RECOVERY_STATEMENT_VERSION,
                                   .cluster_id = cluster,
                                   .epoch = 2,
                                   .kind = RECOVERY_RECOVER,
                                   .base_index = 20,
                                   .base_term = 2,
                                   .base_digest = blob_of(digest, sizeof digest),
                                   .voters = {buf_blob(&voters), 1},
                                   .time_ms = 1};
    for (uint64_t term = 1; term <= s.base_term; term++) {
        const struct recovery_run run = {.term = term, .first_index = 7 * term};
        msg_list_add(&recovery_run_desc, &run, &trail, &s.trail.count);
    }
    s.trail.raw = buf_blob(&trail);
    seed_message("statement", &recovery_statement_desc, &s, "statement ok");
    s.cluster_id = node;
    seed_message("other-cluster", &recovery_statement_desc, &s, "statement wrong_cluster");
    s.base_term = 3;
    seed_message("short-trail", &recovery_statement_desc, &s, "statement malformed");
    seed_message("consent", &merge_consent_desc,
                 &(struct merge_consent){.cluster_id = cluster, .node_id = node, .epoch = 2},
                 "consent ok");
    seed_message("local-order", &local_order_desc,
                 &(struct local_order){.cluster_id = cluster, .epoch = 1, .seq = 1},
                 "order ok|permit ok");
}
