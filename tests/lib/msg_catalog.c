#include "lib/msg_catalog.h"

#include "agent/workload/parent_msg.h"
#include "base/crc32c.h"
#include "wire/acme_msg.h"
#include "wire/messages/access_msg.h"
#include "wire/messages/copy_msg.h"
#include "wire/messages/peer_msg.h"
#include "wire/messages/probe_msg.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/witness_msg.h"
#include "wire/policy/plan.h"

/* Declared where nobody else sees them; the description is all that is needed here. */
extern const struct msg_desc stream_header_desc; /* fabric */
extern const struct msg_desc raft_frame_desc;    /* authority/consensus/raft_msg.c */
extern const struct msg_desc config_schema_desc; /* agent/config.c */
extern const struct msg_desc slots_kept_desc, slot_kept_desc,
    bad_kept_desc; /* agent/update/slots.c */

#define STRICT_CMD(NAME, num, name, ...) {&name##_desc, true},

const struct msg_catalog_entry msg_catalog[] = {
    CMD_KINDS(STRICT_CMD){&cmd_entry_desc, true},
    {&cmd_desc, true},
    {&cmd_cert_desc, true},
    {&policy_plan_desc, true},
    {&policy_change_desc, true},
    {&policy_request_desc, true},
    {&policy_test_desc, true},
    {&policy_attachment_desc, true},
    {&scim_call_desc, true},
    {&scim_change_desc, true},
    {&scim_query_desc, true},
    {&trust_issuer_desc, true},
    {&heartbeat_sample_desc, true},
    {&mesh_link_seen_desc, true},
    {&mesh_route_seen_desc, true},
    {&trust_root_desc, false},
    {&trust_record_desc, false},
    {&trust_signature_desc, false},
    {&signed_trust_desc, false},
    {&ssh_command_desc, false},
    {&recorder_event_desc, false},
    {&recording_ask_desc, false},
    {&recording_part_desc, false},
    {&recording_upload_desc, false},
    {&recording_receipt_desc, false},
    {&recording_share_desc, false},
    {&statements_ask_desc, false},
    {&peer_anchor_desc, false},
    {&peer_token_desc, false},
    {&peer_terms_desc, false},
    {&peer_claim_desc, false},
    {&signed_peer_claim_desc, false},
    {&peer_poll_desc, false},
    {&peer_request_desc, false},
    {&peer_response_desc, false},
    {&peer_list_desc, false},
    {&peer_team_desc, false},
    {&peer_proof_desc, false},
    {&enroll_request_desc, false},
    {&enroll_status_desc, false},
    {&heartbeat_desc, false},
    {&link_sample_desc, false},
    {&route_sample_desc, false},
    {&heartbeat_ack_desc, false},
    {&clock_request_desc, false},
    {&clock_answer_desc, false},
    {&renew_request_desc, false},
    {&renew_answer_desc, false},
    {&config_subscribe_desc, false},
    {&issuer_request_desc, false},
    {&issuer_answer_desc, false},
    {&op_request_desc, false},
    {&person_call_desc, false},
    {&person_proof_desc, false},
    {&config_body_desc, false},
    {&config_authority_desc, false},
    {&config_role_desc, false},
    {&config_peer_desc, false},
    {&config_relay_desc, false},
    {&config_own_mesh_desc, false},
    {&config_intent_desc, false},
    {&config_qos_desc, false},
    {&config_pool_desc, false},
    {&config_resource_desc, false},
    {&config_lease_desc, false},
    {&lease_grant_desc, true},
    {&config_vpn_desc, false},
    {&vpn_policy_desc, true},
    {&vpn_ask_desc, false},
    {&vpn_word_desc, false},
    {&vpn_hello_desc, false},
    {&vpn_told_desc, false},
    {&copies_held_desc, false},
    {&config_copy_desc, false},
    {&copy_ask_desc, false},
    {&copy_answer_desc, false},
    {&config_workload_desc, false},
    {&workload_data_desc, false},
    {&workload_sample_desc, false},
    {&service_sample_desc, false},
    {&config_check_desc, false},
    {&check_sample_desc, false},
    {&saved_fault_desc, false},
    {&config_probe_desc, false},
    {&config_account_use_desc, false},
    {&config_account_desc, false},
    {&account_limits_desc, false},
    {&host_account_desc, false},
    {&account_status_desc, false},
    {&probe_ask_desc, false},
    {&probe_finding_desc, false},
    {&probe_answer_desc, false},
    {&wireguard_delegation_desc, true},
    {&wireguard_handshake_desc, true},
    {&wireguard_proposal_desc, true},
    {&config_wireguard_desc, false},
    {&config_wireguard_device_desc, false},
    {&config_wireguard_service_desc, false},
    {&load_report_desc, false},
    {&share_sample_desc, false},
    {&workload_log_ask_desc, false},
    {&workload_log_desc, false},
    {&release_keys_desc, false},
    {&signed_release_keys_desc, false},
    {&release_file_desc, false},
    {&release_migration_desc, false},
    {&release_command_desc, false},
    {&release_manifest_desc, false},
    {&release_signature_desc, false},
    {&signed_release_desc, false},
    {&config_release_desc, false},
    {&release_report_desc, false},
    {&release_piece_ask_desc, false},
    {&release_piece_desc, false},
    {&slots_kept_desc, false},
    {&slot_kept_desc, false},
    {&bad_kept_desc, false},
    {&parent_order_desc, false},
    {&parent_told_desc, false},
    {&artifact_offer_desc, false},
    {&artifact_version_desc, false},
    {&artifact_journal_desc, false},
    {&access_ask_desc, false},
    {&access_bind_desc, false},
    {&access_request_desc, false},
    {&access_answer_desc, false},
    {&web_open_desc, false},
    {&web_settings_desc, true},
    {&lease_identity_desc, false},
    {&fault_desc, true},
    {&fault_permit_desc, true},
    {&local_order_desc, true},
    {&entry_skip_desc, true},
    {&fault_ask_desc, false},
    {&fault_kept_desc, false},
    {&signed_config_desc, false},
    {&config_signature_desc, false},
    {&stream_header_desc, false},
    {&raft_frame_desc, false},
    {&config_schema_desc, false},
    {&witness_statement_desc, false},
    {&witness_signature_desc, false},
    {&authority_set_desc, false},
    {&authority_set_member_desc, false},
    {&signed_set_desc, false},
    {&set_signature_desc, false},
    {&witness_request_desc, false},
    {&witness_answer_desc, false},
    {&node_leaf_desc, false},
    {&leaf_proof_desc, false},
    {&config_witness_desc, false},
    {&forgery_report_desc, false},
    {&split_terms_desc, true},
    {&split_end_desc, true},
    {&split_report_desc, true},
    {&split_report_node_desc, true},
    {&split_report_role_desc, true},
    {&signed_split_report_desc, true},
    {&recovery_statement_desc, false},
    {&recovery_run_desc, false},
    {&signed_recovery_desc, false},
    {&merge_consent_desc, false},
    {&recovery_ask_desc, false},
    {&recovery_answer_desc, false},
    {&divergence_row_desc, false},
    {&divergence_report_desc, false},
    {&fence_note_desc, false},
    {&heal_note_desc, false},
    {&backup_header_desc, false},
    {&signed_backup_desc, false},
    {&synthetic_desc, false},
    {&synthetic_ack_desc, false},
    {&config_acme_desc, false},
    {&config_acme_name_desc, false},
    {&acme_job_desc, true},
    {&acme_result_desc, true},
    {&acme_file_desc, false},
};
const size_t msg_catalog_count = ARRAY_SIZE(msg_catalog);

void msg_arena_free(struct msg_arena *a)
{
    for (size_t i = 0; i < a->count; i++) {
        buf_fini(&a->chunks[i]);
    }
    a->count = 0;
}

static struct buf *chunk(struct msg_arena *a)
{
    CHECK(a->count < ARRAY_SIZE(a->chunks));
    struct buf *b = &a->chunks[a->count++];
    buf_init(b, 8u << 20);
    return b;
}

static struct blob random_bytes(struct prng *p, struct msg_arena *a, size_t len)
{
    struct buf *b = chunk(a);
    uint8_t *to = buf_grow(b, len);
    prng_bytes(p, to, len);
    return buf_blob(b);
}

/* At most max bytes of letters, with some that take two, three and four bytes. */
static struct blob random_text(struct prng *p, struct msg_arena *a, size_t max)
{
    static const char *const pieces[] = {
        "a", "Z", "0", "-", " ", "\"", "\\", "\xc3\xa9", "\xe2\x82\xac", "\xf0\x9f\x94\x91"};
    struct buf *b = chunk(a);
    while (b->len < max) {
        const char *s = pieces[prng_below(p, ARRAY_SIZE(pieces))];
        if (b->len + strlen(s) > max) {
            s = "x";
        }
        buf_add_str(b, s);
    }
    return buf_blob(b);
}

static struct mp_list random_list(struct prng *p, struct msg_arena *a, size_t count)
{
    struct buf *b = chunk(a);
    struct mp_writer w;
    mp_writer_init(&w, b);
    for (size_t i = 0; i < count; i++) {
        char text[32];
        (void)snprintf(text, sizeof text, "item-%llu", (unsigned long long)prng_below(p, 100000));
        if (prng_below(p, 2) == 0) {
            mp_put_str(&w, text);
        } else {
            mp_put_bin(&w, blob_str(text));
        }
    }
    return (struct mp_list){.raw = buf_blob(b), .count = (uint32_t)count};
}

/* A number of any width, not zero. */
static uint64_t random_number(struct prng *p)
{
    /* Two statements: within one, the compiler chooses which draw comes first. */
    uint64_t shift = prng_below(p, 64);
    uint64_t v = prng_u64(p) >> shift;
    return v == 0 ? 1 : v;
}

static void fill(const struct msg_field *f, struct prng *p, struct msg_arena *a, size_t len,
                 void *at)
{
    switch ((enum msg_type)f->type) {
        case MSG_U64:
            *(uint64_t *)at = random_number(p);
            return;
        case MSG_I64: {
            int64_t v = (int64_t)(random_number(p) >> 1);
            *(int64_t *)at = v == 0 ? -1 : prng_below(p, 4) == 0 ? -v : v;
            return;
        }
        case MSG_FLAG:
            *(bool *)at = true;
            return;
        case MSG_STR:
            *(struct blob *)at = random_text(p, a, len);
            return;
        case MSG_BIN:
            *(struct blob *)at = random_bytes(p, a, len);
            return;
        case MSG_FIX:
            *(struct blob *)at = random_bytes(p, a, f->max);
            return;
        case MSG_ID:
            prng_bytes(p, ((struct uuid *)at)->b, 16);
            return;
        case MSG_LIST:
            *(struct mp_list *)at = random_list(p, a, len);
            return;
    }
    CHECK(false);
}

/* Golden bytes are of values that are drawn from the name that the message had when they were written. */
static const char *first_name(const struct msg_desc *d)
{
    static const struct {
        const struct msg_desc *desc;
        const char *name;
    } renamed[] = {
        {&signed_config_desc, "signed_snapshot"},
        {&config_own_mesh_desc, "snapshot_mesh"},
        {&config_witness_desc, "snapshot_witness"},
        {&config_body_desc, "snapshot_body"},
        {&config_lease_desc, "snapshot_lease"},
        {&config_authority_desc, "snapshot_authority"},
        {&config_relay_desc, "snapshot_relay"},
        {&config_role_desc, "snapshot_role"},
        {&config_resource_desc, "snapshot_resource"},
        {&config_peer_desc, "snapshot_peer"},
        {&config_intent_desc, "snapshot_intent"},
        {&config_pool_desc, "snapshot_pool"},
        {&config_qos_desc, "snapshot_qos"},
        {&config_signature_desc, "snapshot_signature"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(renamed); i++) {
        if (renamed[i].desc == d) {
            return renamed[i].name;
        }
    }
    return d->name;
}

void msg_sample_fixed(const struct msg_desc *d, struct msg_arena *a, void *msg)
{
    const char *name = first_name(d);
    memset(msg, 0, d->size);
    for (size_t i = 0; i < d->count; i++) {
        const struct msg_field *f = &d->fields[i];
        struct prng p;
        prng_seed(&p, (uint64_t)crc32c(0, name, strlen(name)) << 8 | f->key);
        size_t len = f->type == MSG_LIST ? 2 : 5 + f->key % 7u;
        fill(f, &p, a, len < f->max ? len : f->max, (char *)msg + f->offset);
    }
}

void msg_sample_random(const struct msg_desc *d, struct prng *p, struct msg_arena *a, void *msg)
{
    memset(msg, 0, d->size);
    for (size_t i = 0; i < d->count; i++) {
        const struct msg_field *f = &d->fields[i];
        if ((f->flags & MSG_REQUIRED) == 0 && prng_below(p, 3) == 0) {
            continue;
        }
        /* Mostly short, now and then the very bound of what is bounded tightly. */
        size_t most = f->max < 70000 ? f->max : 70000;
        size_t len = prng_below(p, 4) == 0 ? most : 1 + prng_below(p, most < 40 ? most + 1 : 40);
        fill(f, p, a, len < f->max ? len : f->max, (char *)msg + f->offset);
    }
}
