/* What a node is told of its cluster because of its role, and nothing more: tests/golden/scope_NAME.txt, for people to read. A word more
 * there is one more that a thief of such a node has. RAP_GOLDEN_WRITE=1 writes them. */
#include "lib/fsm_fixture.h"

#include "authority/api/config_leak.h"
#include "authority/state/fsm_cut.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/cmd.h"

#include <setjmp.h>
#include <cmocka.h>

#define OWN "192.0.2.1:7400" /* where the node itself is */

/* A new scope does not build without a name for its file. */
static const char *name_of(enum role_scope scope)
{
    switch (scope) {
        case ROLE_SCOPE_PLAIN:
            return "plain";
        case ROLE_SCOPE_RELAY:
            return "relay";
        case ROLE_SCOPE_INGRESS:
            return "ingress";
        case ROLE_SCOPE_EGRESS:
            return "egress";
        case ROLE_SCOPE_STORAGE:
            return "storage";
        case ROLE_SCOPE_AUTHORITY:
            return NULL; /* it has all of the state */
    }
    return NULL;
}

static void assign(struct fsm_world *w, uint32_t n, struct uuid node, const char *role,
                   const char *org)
{
    fsm_must(w, fsm_do(w, CMD_ROLE_ASSIGN,
                       &(struct role_assign){.assignment_id = fsm_fake_id(5, n),
                                             .node_id = node,
                                             .role = blob_str(role),
                                             .organization_id = blob_str(org)}));
}

static struct uuid node(struct fsm_world *w, uint32_t key, const char *name, const char *address)
{
    struct uuid id = fsm_make_node(w, key, name);
    fsm_must(w, fsm_do(w, CMD_NODE_HEALTH,
                       &(struct node_health){.node_id = id,
                                             .health = blob_str("healthy"),
                                             .address = blob_str(address),
                                             .capabilities = fsm_list(capability_names)}));
    return id;
}

/* One of everything for an organization, at its node. */
static void furnish(struct fsm_world *w, uint32_t n, const char *org, struct uuid at)
{
    char name[32], manifest[64];
    (void)snprintf(name, sizeof name, "%s-db", org);
    fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                       &(struct resource_create){.resource_id = fsm_fake_id(8, n),
                                                 .organization_id = blob_str(org),
                                                 .name = blob_str(name),
                                                 .protocol = blob_str("tcp"),
                                                 .target_ref = blob_str("10.1.2.3:5432"),
                                                 .node_id = at}));
    (void)snprintf(name, sizeof name, "%s-pool", org);
    fsm_must(w, fsm_do(w, CMD_POOL_CREATE,
                       &(struct pool_create){.pool_id = fsm_fake_id(7, n),
                                             .name = blob_str(name),
                                             .organization_id = blob_str(org)}));
    (void)snprintf(name, sizeof name, "%s-work", org);
    (void)snprintf(manifest, sizeof manifest, "{\"run\": [\"/bin/%s\"]}", org);
    fsm_must(w, fsm_do(w, CMD_WORKLOAD_APPLY,
                       &(struct workload_apply){.workload_id = fsm_fake_id(6, n),
                                                .name = blob_str(name),
                                                .manifest = blob_str(manifest),
                                                .nodes = FSM_LIST(org)}));
}

static void put_field(const struct msg_field *f, const void *item, struct buf *out)
{
    const void *at = (const char *)item + f->offset;
    char id[UUID_TEXT_MAX];
    switch ((enum msg_type)f->type) {
        case MSG_STR:
            if (((const struct blob *)at)->len > 0) {
                buf_addf(out, " %s=%.*s", f->name, (int)((const struct blob *)at)->len,
                         (const char *)((const struct blob *)at)->data);
            }
            return;
        case MSG_ID:
            if (!uuid_is_nil(at)) {
                uuid_format(at, id);
                buf_addf(out, " %s=%s", f->name, id + 24);
            }
            return;
        case MSG_LIST:
            if (((const struct mp_list *)at)->count > 0) {
                buf_addf(out, " %s=%u", f->name, (unsigned)((const struct mp_list *)at)->count);
            }
            return;
        case MSG_FIX:
        case MSG_U64:
        case MSG_I64:
        case MSG_FLAG:
        case MSG_BIN:
            return; /* none names anything */
    }
}

static void put_list(const struct leak_list *l, const struct mp_list *list, const char *role,
                     struct buf *out)
{
    struct mp_reader r;
    mp_reader_init(&r, list->raw);
    for (uint32_t i = 0; l->item != NULL && i < list->count; i++) {
        union {
            max_align_t align;
            uint8_t bytes[LEAK_ITEM_MAX];
        } item;
        struct buf line;
        assert_int_equal(msg_decode(l->item, MSG_STRICT, mp_get_bin(&r, CONFIG_MAX_BYTES), &item),
                         0);
        buf_init(&line, 1u << 14);
        for (size_t k = 0; k < l->item->count; k++) {
            put_field(&l->item->fields[k], &item, &line);
        }
        /* All roles of a scope are told the same, but that they have it. */
        char *own = strstr(buf_cstr(&line), role);
        if (strcmp(l->field, "roles") == 0 && own != NULL) {
            buf_addf(out, "%s: its own\n", l->field);
        } else if (strstr(buf_cstr(&line), "address=" OWN) == NULL) {
            buf_addf(out, "%s:%s\n", l->field, buf_cstr(&line));
        }
        buf_fini(&line);
    }
}

static void put_told(struct fsm_world *w, struct uuid id, const char *role, struct buf *out)
{
    struct cut c;
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &id, &c), 0);
    assert_int_equal(cut_cluster(fsm_db(w->fsm), fsm_level(w->fsm), &c), 0);
    for (size_t i = 0; i < config_body_desc.count; i++) {
        const struct msg_field *f = &config_body_desc.fields[i];
        for (const struct leak_list *l = leak_lists; f->type == MSG_LIST && l->field != NULL; l++) {
            if (strcmp(l->field, f->name) == 0) {
                put_list(l, (const struct mp_list *)((const char *)&c.body + f->offset), role, out);
            }
        }
    }
    cut_fini(&c);
}

/* A node of acme, in a cluster where another organization has the same, and others relay, take people in and keep configurations. */
static void look(const struct role_kind *k, struct buf *out)
{
    struct fsm_world w;
    fsm_world_init(&w);
    fsm_world_raise(&w);
    struct uuid own = node(&w, 20, "own", OWN);
    struct uuid acme = node(&w, 21, "acme", "192.0.2.2:7400");
    struct uuid rival = node(&w, 22, "rival", "192.0.2.3:7400");
    struct uuid relay = node(&w, 23, "relay", "192.0.2.4:7400");
    struct uuid keeper = node(&w, 24, "keeper", "192.0.2.5:7400");
    assign(&w, 1, acme, "audit-sink", "acme");
    assign(&w, 2, rival, "audit-sink", "rival");
    assign(&w, 3, relay, "relay-node", "");
    assign(&w, 4, keeper, "config-storage", "");
    furnish(&w, 1, "acme", acme);
    furnish(&w, 2, "rival", rival);
    assign(&w, 5, own, k->name, "acme");
    put_told(&w, own, k->name, out);
    fsm_world_fini(&w);
}

static void test_each_role_is_told_what_its_scope_says(void **state)
{
    (void)state;
    for (const struct role_kind *k = role_kinds; k->name != NULL; k++) {
        const char *name = name_of(k->scope);
        if (name == NULL) {
            continue;
        }
        char *path = xasprintf(RAP_SOURCE_DIR "/tests/golden/scope_%s.txt", name);
        struct buf now, golden;
        buf_init(&now, 1u << 18);
        buf_init(&golden, 1u << 18);
        look(k, &now);
        assert_null(strstr(buf_cstr(&now), "rival"));
        if (getenv("RAP_GOLDEN_WRITE") != NULL) {
            assert_int_equal(file_write_atomic(path, buf_blob(&now), 0644, NULL), 0);
        }
        assert_int_equal(file_read(path, &golden, NULL), 0);
        if (strcmp(buf_cstr(&now), buf_cstr(&golden)) != 0) {
            fail_msg("%s is told, and not what %s says:\n%s", k->name, path, buf_cstr(&now));
        }
        buf_fini(&now);
        buf_fini(&golden);
        free(path);
    }
}

/* The statement that cuts a configuration names the same roles. */
static void test_who_carries_is_known_by_one_list(void **state)
{
    (void)state;
    for (const struct role_kind *k = role_kinds; k->name != NULL; k++) {
        char quoted[48];
        (void)snprintf(quoted, sizeof quoted, "'%s'", k->name);
        bool carries = k->scope == ROLE_SCOPE_RELAY || k->scope == ROLE_SCOPE_INGRESS ||
                       k->scope == ROLE_SCOPE_STORAGE;
        assert_int_equal(strstr(ROLES_THAT_CARRY, quoted) != NULL, carries);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_role_is_told_what_its_scope_says),
        cmocka_unit_test(test_who_carries_is_known_by_one_list),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
