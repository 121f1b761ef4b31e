/* `rap config leak N`: the very configuration that the node is told, taken apart by the field lists of its messages. So what is added
 * to one is in this list without anybody thinking of it. */
#include "authority/api/config_leak.h"

#include "authority/api/call_impl.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/state/fsm_cut.h"
#include "authority/state/rows.h"

#include "base/text.h"
#include "pki/gate_key.h"
#include "wire/messages/access_msg.h"
#include "wire/messages/vpn_msg.h"

#define NAME_MAX_ 300
#define FIELDS_MAX (WORKLOAD_MANIFEST_MAX + 2048)

const struct leak_list leak_lists[] = {
    {"scopes", NULL, NULL, NULL}, /* "node" */
    {"authorities", &config_authority_desc, "authority",
     "the node gets its configuration from this authority"},
    {"roles", &config_role_desc, "role", "the node has this role"},
    {"peers", &config_peer_desc, "node", "both nodes share an organization or a routing intent"},
    {"revocations", NULL, "revoked keys", "the node rejects these keys"},
    {"retired_issuers", NULL, "retired authorities",
     "the node rejects signatures of these authorities"},
    {"intents", &config_intent_desc, "intent", "the node applies this routing intent"},
    {"pools", &config_pool_desc, "pool", "the node serves the same organization"},
    {"resources", &config_resource_desc, "resource", "the node serves the same organization"},
    {"leases", &config_lease_desc, "session",
     "the node accepts or forwards this session's connections"},
    {"lease_peers", &config_peer_desc, "node", "sessions run between the two nodes"},
    {"checks", &config_check_desc, "health check", "the node checks this resource's target"},
    {"probes", &config_probe_desc, "login check", "the node can test the login to this resource"},
    {"accounts", &config_account_desc, "personal account", "the host keeps this account unlocked"},
    {"workloads", &config_workload_desc, "workload", "the node runs this workload"},
    {"vpns", &config_vpn_desc, "network",
     "the node is an active or standby router for this subnet"},
    {"workspaces", &config_workspace_desc, "desktop protocol",
     "the node serves desktops with this protocol"},
    {"keepers", &config_peer_desc, "node",
     "this peer caches the node's configuration for control plane outages"},
    {"relays", &config_relay_desc, "relay", "the node may need this relay to reach other nodes"},
    {"organization_relays", &config_relay_desc, "relay",
     "the node serves the same organization, or is a relay or an authority"},
    {"disabled_keys", NULL, "disabled members", "the node rejects these keys"},
    {"qos", &config_qos_desc, "traffic class", "the node applies this traffic class"},
    {"all_intents", &config_intent_desc, "intent", "all nodes apply this routing intent"},
    {"all_pools", &config_pool_desc, "pool", "all nodes may use this pool"},
    {NULL, NULL, NULL, NULL},
};

struct page {
    struct authority *a;
    struct mp_writer *w;
    uint64_t after, at; /* rows: seen before, and so far */
    uint32_t limit, count;
};

static bool is_on_page(struct page *p)
{
    p->at++;
    if (p->at <= p->after || p->count == p->limit) {
        return false;
    }
    p->count++;
    return true;
}

static void put_row(struct page *p, const struct leak_list *l, const char *name, struct buf *fields)
{
    struct mp_doc d;
    mp_doc_begin(p->w, &d);
    mp_doc_str(p->w, &d, "what", l->what);
    mp_doc_str(p->w, &d, "name", name);
    mp_doc_str(p->w, &d, "why", l->why);
    mp_doc_str(p->w, &d, "fields", buf_cstr(fields));
    mp_doc_end(p->w, &d);
}

/* How well people know a record by this field: the best one names its row. */
static unsigned known_by(const char *field)
{
    static const char *const best_last[] = {"resource_name", "role", "name"};
    unsigned rank = 1;
    for (unsigned i = 0; i < ARRAY_SIZE(best_last); i++) {
        rank = strcmp(field, best_last[i]) == 0 ? i + 2 : rank;
    }
    return rank;
}

/* "key=value", and the one that people know it by. */
static void add_field(struct page *p, const struct msg_field *f, const void *item, unsigned *best,
                      char name[NAME_MAX_], struct buf *out)
{
    const void *at = (const char *)item + f->offset;
    char text[FIELDS_MAX] = "", node[NAME_MAX_BYTES + 1] = "", id[UUID_TEXT_MAX];
    switch ((enum msg_type)f->type) {
        case MSG_STR:
            text_copy(text, sizeof text, *(const struct blob *)at);
            break;
        case MSG_ID:
            if (!uuid_is_nil(at)) {
                uuid_format(at, id);
                (void)snprintf(text, sizeof text, "%s", id);
                (void)fsm_node_name(state_db(p->a), id, node);
            }
            break;
        case MSG_FIX: {
            const struct blob *b = at;
            if (b->len > 0 && b->len <= 64) {
                hex_encode(b->data, b->len, text);
            }
            break;
        }
        case MSG_U64:
        case MSG_I64:
        case MSG_FLAG:
        case MSG_BIN:
            return; /* none names anything */
        case MSG_LIST:
            if (((const struct mp_list *)at)->count > 0) {
                (void)snprintf(text, sizeof text, "%u",
                               (unsigned)((const struct mp_list *)at)->count);
            }
            break;
    }
    if (text[0] == '\0') {
        return;
    }
    buf_addf(out, "%s%s=%s%s%s%s", out->len == 0 ? "" : ", ", f->name, text,
             node[0] == '\0' ? "" : " (", node, node[0] == '\0' ? "" : ")");
    unsigned rank = known_by(f->name);
    if (rank > *best) {
        *best = rank;
        (void)snprintf(name, NAME_MAX_, "%.280s", node[0] == '\0' ? text : node);
    }
}

static void put_item(struct page *p, const struct leak_list *l, struct blob bytes)
{
    union {
        max_align_t align;
        uint8_t bytes[LEAK_ITEM_MAX];
    } item;
    char name[NAME_MAX_] = "";
    struct buf fields;
    unsigned best = 0;
    CHECK(l->item->size <= sizeof item);
    if (!is_on_page(p) || msg_decode(l->item, MSG_LENIENT, bytes, &item) != 0) {
        return;
    }
    buf_init(&fields, 2 * FIELDS_MAX);
    for (size_t i = 0; i < l->item->count; i++) {
        add_field(p, &l->item->fields[i], &item, &best, name, &fields);
    }
    put_row(p, l, name, &fields);
    buf_fini(&fields);
}

static void put_list(struct page *p, const struct leak_list *l, const struct mp_list *list)
{
    struct mp_reader r;
    struct buf none;
    char text[32];
    buf_init(&none, 1);
    if (l->item == NULL && l->what != NULL && list->count > 0 && is_on_page(p)) {
        (void)snprintf(text, sizeof text, "%u", (unsigned)list->count);
        put_row(p, l, text, &none);
    }
    mp_reader_init(&r, list->raw);
    for (uint32_t i = 0; l->item != NULL && i < list->count; i++) {
        put_item(p, l, mp_get_bin(&r, CONFIG_MAX_BYTES));
    }
}

/* The row has the key's id, and never the key. */
static void put_gate_key(struct page *p, const struct gate_key *key)
{
    static const struct leak_list row = {.what = "gate key",
                                         .why = "the node needs this key to begin a handshake"};
    char id[GATE_KEY_ID_MAX + 1];
    AUTO_BUF(none, 1);
    gate_key_id(key, id);
    if (key->is_set && is_on_page(p)) {
        put_row(p, &row, id, &none);
    }
}

static void put_body(struct page *p, const struct config_body *b)
{
    for (const struct leak_list *l = leak_lists; l->field != NULL; l++) {
        for (size_t i = 0; i < config_body_desc.count; i++) {
            const struct msg_field *f = &config_body_desc.fields[i];
            if (f->type == MSG_LIST && strcmp(f->name, l->field) == 0) {
                put_list(p, l, (const struct mp_list *)((const char *)b + f->offset));
            }
        }
    }
}

static int answer(struct pending_call *pc, struct mp_writer *w, struct errmsg *em)
{
    struct call_texts t;
    struct query_args q;
    struct uuid node;
    struct mp_doc d;
    struct cut c;
    int64_t after = 0;
    char next[32];
    int rc = call_read_args(pc->a, buf_blob(&pc->args), &t, &q, em);
    rc = rc != 0 ? rc : query_resolve(pc->a->fsm, &rows_nodes, q.id == NULL ? "" : q.id, &node, em);
    if (rc == 0 && q.cursor != NULL && query_number(q.cursor, &after) != 0) {
        rc = query_bad_cursor(em);
    }
    if (rc != 0) {
        return rc;
    }
    struct page p = {.a = pc->a,
                     .w = w,
                     .after = (uint64_t)after,
                     .limit = q.limit == 0 ? PAGE_DEFAULT : q.limit};
    cut_init(&c);
    rc = cut_node(state_db(pc->a), fsm_level(pc->a->fsm), &node, &c);
    rc = rc != 0 ? rc : cut_cluster(state_db(pc->a), fsm_level(pc->a->fsm), &c);
    if (rc == 0) {
        mp_doc_begin(w, &d);
        mp_doc_key(w, &d, "items");
        size_t at = mp_list_begin(w);
        put_body(&p, &c.body);
        put_gate_key(&p, &c.gate_key);
        mp_list_end(w, at, p.count);
        (void)snprintf(next, sizeof next, "%llu", (unsigned long long)(p.after + p.count));
        mp_doc_str(w, &d, "next_cursor", p.at > p.after + p.count ? next : NULL);
        mp_doc_end(w, &d);
    }
    cut_fini(&c);
    return rc;
}

void call_config_leak(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_writer w;
    struct buf doc;
    buf_init(&doc, CALL_DOC_MAX);
    mp_writer_init(&w, &doc);
    int rc = answer(pc, &w, &em);
    call_answer_state(pc, rc != 0 ? rc : doc.err, buf_blob(&doc), &em);
    buf_fini(&doc);
}
