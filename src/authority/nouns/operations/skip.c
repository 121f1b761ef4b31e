/* What stands in the log where the owner took an entry out (authority/recovery/skip.h, decision 0046). */
#include "authority/state/command.h"
#include "authority/nouns/trust/trust.h"
#include "pki/statement.h"

COMMAND_OF_NOBODY(entry_skipped);

int fsm_entry_skipped(struct fsm_ctx *x, const struct entry_skipped *b)
{
    struct entry_skip s;
    struct uuid cluster;
    uint8_t key[PKI_KEY_BYTES];
    char entry[HEX32];
    CHECK(uuid_parse(x->cluster_id, &cluster) == 0);
    int rc = fsm_root_key(x, key);
    if (rc != 0) {
        return rc;
    }
    if (msg_decode(&entry_skip_desc, MSG_STRICT, b->statement, &s) != 0 ||
        entry_skip_verify(b->statement, b->signature, key) != 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY(entry_skip_signature_invalid),
                          "cannot skip the Raft log entry: the request is not signed with the "
                          "cluster's root key");
    }
    if (!uuid_equal(&s.cluster_id, &cluster) || s.index != x->index || s.term != x->term) {
        return fsm_refuse(
            x, -ERR_CONFLICT,
            WHY(entry_skip_mismatch, (unsigned long long)s.index, (unsigned long long)s.term),
            "cannot skip the Raft log entry: the owner signed the removal of entry %llu of term "
            "%llu, not of this entry",
            (unsigned long long)s.index, (unsigned long long)s.term);
    }
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_int(&j, "index", (int64_t)s.index);
    fsm_json_int(&j, "term", (int64_t)s.term);
    fsm_json_text(&j, "entry_sha256", fsm_hex(s.entry, entry));
    const struct fsm_audit a = {
        .event = "entry_skipped", .subject_type = "cluster", .subject_id = x->cluster_id};
    rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "index", (int64_t)s.index);
    mp_doc_end(&x->doc, &d);
    return rc;
}
