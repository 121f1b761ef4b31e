/* What a new cluster reports and what an owner signs of a split. What decodes must encode again to the
 * same; a report that decodes is read to its end. */
#include "fuzz/fuzz.h"

#include "pki/statement.h"
#include "wire/node_msg.h"

static const struct msg_desc *const descs[] = {
    &split_terms_desc,       &split_end_desc,         &split_report_desc,
    &split_report_node_desc, &split_report_role_desc, &signed_split_report_desc,
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t key[PKI_KEY_BYTES] = {1};
    uint8_t pin[PKI_HASH_BYTES];
    struct split_terms terms;
    struct split_report report;
    struct split_report_node nodes[SPLIT_NODES_MAX];
    struct buf bytes;
    if (size == 0) {
        return 0;
    }
    struct blob in = blob_of(data + 1, size - 1);
    fuzz_round_trip(descs[data[0] % ARRAY_SIZE(descs)], MSG_STRICT, in);
    if (split_report_decode(in, &report) == 0) {
        fuzz_observe("report");
        uint32_t n = split_report_nodes(&report, nodes);
        CHECK(n <= SPLIT_NODES_MAX);
        (void)split_report_holders(&report, blob_str("relay-node"));
    }
    if (split_terms_decode(in, &terms) == 0) {
        fuzz_observe("terms");
        CHECK(terms.nodes.count >= 1 && terms.nodes.count <= SPLIT_NODES_MAX);
    }
    CHECK(split_terms_verify(in, in, key, &terms) != 0);
    if (split_report_verify(in, &report, pin, NULL) == 0) {
        fuzz_observe("signed");
    }
    buf_init(&bytes, SIGNED_SPLIT_REPORT_MAX);
    if (split_report_parse(in, &bytes) == 0) {
        fuzz_observe("text");
    }
    buf_fini(&bytes);
    return 0;
}

static void add_seed(const char *name, uint8_t kind, struct blob content)
{
    struct buf out;
    buf_init(&out, SIGNED_SPLIT_REPORT_MAX * 2);
    buf_add(&out, &kind, 1);
    buf_add(&out, content.data, content.len);
    fuzz_seed(name, buf_blob(&out), name);
    buf_fini(&out);
}

static void split_report_seeds(void)
{
    struct buf nodes, roles, out;
    uint32_t count = 0;
    const struct split_report_node node = {.name = blob_str("n1"),
                                           .healthy = true,
                                           .votes = true,
                                           .current = true,
                                           .held_version = 42};
    const struct split_report_role role = {.role = blob_str("relay-node"), .holders = 2};
    buf_init(&nodes, 4096);
    buf_init(&roles, 4096);
    buf_init(&out, SPLIT_REPORT_TEXT_MAX);
    msg_list_add(&split_report_node_desc, &node, &nodes, &count);
    struct split_report r = {.version = SPLIT_REPORT_VERSION,
                             .cluster_id = {.b = {1}},
                             .cluster_name = blob_str("site-b"),
                             .time_ms = 1780000000000,
                             .voters = 3,
                             .voters_in_contact = 3,
                             .admin_name = blob_str("n1"),
                             .nodes = {.raw = buf_blob(&nodes), .count = count}};
    count = 0;
    msg_list_add(&split_report_role_desc, &role, &roles, &count);
    r.roles = (struct mp_list){.raw = buf_blob(&roles), .count = count};
    msg_encode(&split_report_desc, &r, &out);
    add_seed("report", 2, buf_blob(&out));
    struct pki_key *root = pki_key_generate();
    buf_clear(&out);
    (void)split_report_sign(root, &r, &out);
    add_seed("signed", 5, buf_blob(&out));
    buf_clear(&nodes);
    split_report_format(buf_blob(&out), &nodes);
    add_seed("text", 0, buf_blob(&nodes));
    pki_key_free(root);
    buf_fini(&nodes);
    buf_fini(&roles);
    buf_fini(&out);
}

static void split_terms_seeds(void)
{
    static const uint8_t pin[PKI_HASH_BYTES] = {7};
    const struct uuid ids[] = {{.b = {4}}, {.b = {5}}};
    struct buf nodes, out;
    struct mp_writer w;
    buf_init(&nodes, 256);
    buf_init(&out, SPLIT_TERMS_MAX);
    mp_writer_init(&w, &nodes);
    mp_put_uuid(&w, &ids[0]);
    mp_put_uuid(&w, &ids[1]);
    const struct split_terms t = {.cluster_id = {.b = {1}},
                                  .split_id = {.b = {2}},
                                  .name = blob_str("site-b"),
                                  .new_cluster_id = {.b = {3}},
                                  .root_pin = blob_of(pin, sizeof pin),
                                  .seed_id = ids[1],
                                  .nodes = {.raw = buf_blob(&nodes), .count = 2}};
    msg_encode(&split_terms_desc, &t, &out);
    add_seed("terms", 0, buf_blob(&out));
    buf_fini(&nodes);
    buf_fini(&out);
}

void fuzz_generate_seeds(void)
{
    split_report_seeds();
    split_terms_seeds();
}
