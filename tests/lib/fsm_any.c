#include "lib/fsm_any.h"

#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

void fsm_any_init(struct fsm_any *a, struct fsm_world *w, uint64_t seed)
{
    *a = (struct fsm_any){.w = w};
    prng_seed(&a->rng, seed);
    buf_init(&a->list, 4096);
}

void fsm_any_fini(struct fsm_any *a)
{
    buf_fini(&a->list);
}

static uint64_t below(struct fsm_any *a, uint64_t n)
{
    return prng_below(&a->rng, n);
}

static struct uuid new_id(struct fsm_any *a)
{
    return fsm_fake_id(60, ++a->next);
}

struct uuid fsm_any_row(struct fsm_any *a, const char *table)
{
    char sql[400];
    struct uuid ret = new_id(a);
    struct db_stmt *st;
    (void)snprintf(sql, sizeof sql,
                   "SELECT id FROM %s ORDER BY id LIMIT 1 OFFSET ? %% max(1, (SELECT count(*) FROM"
                   " %s))",
                   table, table);
    st = db_prepare(fsm_db(a->w->fsm), sql);
    db_bind_int(st, (int64_t)below(a, 1 << 20));
    if (db_step(st) == 1) {
        (void)uuid_parse(db_col_text(st, "id"), &ret);
    }
    db_done(st);
    return ret;
}

static struct blob keep(struct fsm_any *a, const char *text)
{
    char *to = a->texts[a->texts_count++ % ARRAY_SIZE(a->texts)];
    (void)snprintf(to, sizeof a->texts[0], "%s", text);
    return blob_str(to);
}

/* Which rows an id of this name, or a reference of this kind, is one of. */
static const char *table_of(const char *name)
{
    static const char *const tables[][2] = {
        {"node", "nodes"},
        {"group", "node_groups"},
        {"pool", "egress_pools"},
        {"resource", "organization_resources"},
        {"intent", "cluster_route_intents"},
        {"user", "admin_users"},
        {"team", "teams"},
        {"device", "admin_devices"},
        {"grant", "access_grants"},
        {"release", "releases"}, /* before a word that is in it */
        {"lease", "service_channel_leases"},
        {"workload", "workloads"},
        {"vpn", "vpn_connections"},
        {"network", "vpn_connections"},
        {"rollout", "rollouts"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(tables); i++) {
        if (strstr(name, tables[i][0]) != NULL) {
            return tables[i][1];
        }
    }
    return NULL;
}

static const char *const words[][9] = {
    {"policy", "prefer", "avoid", "require", "deny", "deny", "direct"},
    {"source_kind", "any", "node", "role", "region", "organization"},
    {"destination_kind", "any", "node", "pool", "resource"},
    {"via_kind", "any", "any", "any", "direct", "node", "region"},
    {"qos_class", "", "", "interactive", "bulk"},
    {"service_class", "", "", "", "synthetic"},
    {"overlay", "on", "off", "inherit"},
    {"synthetic", "on", "off", "inherit"},
    {"kind", "auto", "thin", "normal", "core"},
    {"region", "eu", "us", ""},
    {"role", "relay-node", "core-mesh", "update-cache", "vpn-connector", "vpn-connector"},
    {"network", "10.20.0.0/16", "10.30.0.0/16", "10.20.7.0/24"},
    {"network6", "", "", "fd00:1::/64", "fd00:2::/64"},
    {"cidr", "10.20.7.0/25", "10.20.7.0/25", "10.30.7.0/24"},
    {"action", "reach", "around", "refuse"},
    {"protocol", "ssh", "https", "http"},
    {"target_ref", "10.0.0.7:22", "web1:443"},
    {"credential_ref", ""},
    {"subject_kind", "user", "node", "group", "team", "network"},
    {"ssh_logins", "", "dev", "dev,root"},
    {"db_roles", "", "", "", "app"},
    {"kube_groups", "", "", "", "none"},
    {"devices", "", "", "", "approved"},
    {"clipboard", "", "in", "none"},
    {"wireguard", "", "", "", "deny"},
    {"record", "", "", "try", "must"},
    {"pattern", "", "", "x*", "acme/x1*"},
    {"organization_id", "", "acme", "acme", "beta"},
    {"hours", ""},
    {"zone_rule", ""},
    {"health", "healthy", "stale"},
    {"address", "192.0.2.1:7400", "192.0.2.2:7400", "192.0.2.3:7400"},
    {"channel_class", "bulk", "control", "interactive"},
    {"status", "told", "done", "failed", "halted", "back"},
    {"channel", "stable", "current", "candidate", "none"},
    {"manifest", "{}", "{}", "{\"privileges\": [\"all\"]}"},
};

static const char *word_for(struct fsm_any *a, const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (strcmp(words[i][0], name) == 0) {
            size_t n = 1;
            while (n < ARRAY_SIZE(words[i]) && words[i][n] != NULL) {
                n++;
            }
            return words[i][1 + below(a, n - 1)];
        }
    }
    return NULL;
}

/* kind: the word of the field before it, as in source_kind, source_ref. */
static struct blob text_for(struct fsm_any *a, const char *name, const char *kind)
{
    char text[96];
    const char *word = strcmp(name, "restore_data") == 0 ? "" : word_for(a, name);
    if (word == NULL && strstr(name, "_ref") != NULL) {
        const char *table = table_of(kind);
        struct uuid id = table == NULL ? UUID_NIL : fsm_any_row(a, table);
        uuid_format(&id, text);
        word = table != NULL                                             ? text
               : strcmp(kind, "organization") == 0                       ? "acme"
               : strcmp(kind, "any") == 0 || strcmp(kind, "direct") == 0 ? ""
                                                                         : word_for(a, kind);
    }
    if (word == NULL) {
        (void)snprintf(text, sizeof text, "x%u", ++a->next);
        word = text;
    }
    return keep(a, word);
}

/* Where a workload runs; some of it is nowhere. */
static struct mp_list places(struct fsm_any *a)
{
    static const char *const where[] = {"all", "role:update-cache", "role:relay-node"};
    static const char *const tables[] = {"nodes", "node_groups"};
    struct mp_writer w;
    uint64_t one = below(a, 3 + ARRAY_SIZE(where));
    char id[UUID_TEXT_MAX], text[UUID_TEXT_MAX + 8];
    if (one < ARRAY_SIZE(where)) {
        (void)snprintf(text, sizeof text, "%s", where[one]);
    } else {
        const struct uuid row = fsm_any_row(a, tables[one % 2]);
        uuid_format(&row, id);
        (void)snprintf(text, sizeof text, "%s%s", one % 2 == 1 ? "group:" : "", id);
    }
    buf_clear(&a->list);
    mp_writer_init(&w, &a->list);
    mp_put_str(&w, text);
    return (struct mp_list){.raw = buf_blob(&a->list), .count = 1};
}

/* What a node says that it can, so that it may have any of the roles above. */
static struct mp_list able(struct fsm_any *a)
{
    static const char *const all[] = {"can_route_mesh", "can_run_update_cache",
                                      "can_run_vpn_connector"};
    struct mp_writer w;
    buf_clear(&a->list);
    mp_writer_init(&w, &a->list);
    for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
        mp_put_str(&w, all[i]);
    }
    return (struct mp_list){.raw = buf_blob(&a->list), .count = ARRAY_SIZE(all)};
}

/* Two that may lead to a network, where there are so many. */
static struct mp_list leaders(struct fsm_any *a)
{
    struct mp_writer w;
    struct mp_list ret = {.count = 0};
    buf_clear(&a->list);
    mp_writer_init(&w, &a->list);
    struct db_stmt *st = db_prepare(
        fsm_db(a->w->fsm), "SELECT DISTINCT node_id FROM node_role_assignments WHERE role ="
                           " 'vpn-connector' AND status = 'active' ORDER BY node_id LIMIT 2");
    for (; db_step(st) == 1; ret.count++) {
        mp_put_str(&w, db_col_text(st, "node_id"));
    }
    db_done(st);
    ret.raw = buf_blob(&a->list);
    return ret;
}

/* Of a workload that waits for approval; "x" where nothing does. */
static struct blob digest_of(struct fsm_any *a, const struct uuid *workload)
{
    char id[UUID_TEXT_MAX], text[96] = "x";
    struct db_stmt *st = db_prepare(
        fsm_db(a->w->fsm), "SELECT digest FROM workloads WHERE id = ? AND digest IS NOT NULL");
    uuid_format(workload, id);
    db_bind_text(st, id);
    if (db_step(st) == 1) {
        (void)snprintf(text, sizeof text, "%s", db_col_text(st, "digest"));
    }
    db_done(st);
    return keep(a, text);
}

/* Sets a setting of web applications to a value that suits the protocol. Returns false for any other field. */
static bool fill_web_setting(const struct fsm_any *a, const char *name, struct blob protocol,
                             void *p)
{
    const bool http = blob_equal(protocol, blob_str("http"));
    const bool https = blob_equal(protocol, blob_str("https"));
    if (strcmp(name, "identity") == 0) {
        *(bool *)p = http && a->next % 4 != 0;
    } else if (strcmp(name, "tls_verify") == 0) {
        *(struct blob *)p = blob_str(https && a->next % 2 == 0 ? "ca" : "");
    } else if (strcmp(name, "sso_callbacks") == 0) {
        *(struct blob *)p = blob_str((http || https) && a->next % 3 == 0 ? "/saml/acs" : "");
    } else {
        return false;
    }
    return true;
}

static void fill(struct fsm_any *a, const struct msg_desc *d, void *body)
{
    bool network = strcmp(d->name, "vpn_create") == 0;
    static const uint64_t numbers[] = {0, 0, 1, 2, 100, 60000};
    const char *kind = "";
    struct blob protocol = blob_str("");
    bool first = true;
    memset(body, 0, d->size);
    for (size_t i = 0; i < d->count; i++) {
        const struct msg_field *f = &d->fields[i];
        void *p = (char *)body + f->offset;
        if (strncmp(f->name, "idp_", 4) == 0) { /* a provider's word is what people sign in with */
            continue;
        }
        if (strncmp(d->name, "rollout_", 8) == 0 && strcmp(f->name, "channel") == 0) {
            continue; /* No group follows a channel here; authority_fsm_channel_test covers them. */
        }
        if (fill_web_setting(a, f->name, protocol, p)) {
            continue;
        }
        switch ((enum msg_type)f->type) {
            case MSG_U64:
                *(uint64_t *)p = numbers[below(a, ARRAY_SIZE(numbers))];
                break;
            case MSG_I64:
                *(int64_t *)p = below(a, 2) == 0 ? 0 : a->w->now_ms + FSM_HOUR;
                break;
            case MSG_FLAG:
                *(bool *)p = below(a, 3) == 0;
                break;
            case MSG_STR: {
                struct blob text = text_for(a, f->name, kind);
                text = network &&
                               (strcmp(f->name, "address") == 0 || strcmp(f->name, "peer") == 0 ||
                                strcmp(f->name, "real_network") == 0 || strcmp(f->name, "nat") == 0)
                           ? blob_str("")
                           : text;
                text = strcmp(d->name, "workload_approve") == 0
                           ? digest_of(a, &((struct workload_approve *)body)->workload_id)
                           : text;
                *(struct blob *)p = text.len <= f->max ? text : blob_str("x");
                kind = (const char *)text.data;
                protocol = strcmp(f->name, "protocol") == 0 ? text : protocol;
                break;
            }
            case MSG_ID: {
                /* What is made has a new id; what is served by a node is served by no pool. */
                const char *table = table_of(strcmp(f->name, "subject_id") == 0 ? kind : f->name);
                bool made = network || (first && (strstr(d->name, "_create") != NULL ||
                                                  strcmp(d->name, "rollout_start") == 0));
                if (strcmp(d->name, "vpn_move") == 0 && strcmp(f->name, "node_id") == 0) {
                    table =
                        "(SELECT node_id AS id FROM egress_pool_members EXCEPT SELECT owner_node_id"
                        " FROM vpn_connections)";
                }
                bool none = (f->flags & MSG_REQUIRED) == 0 && below(a, 2) == 0;
                *(struct uuid *)p = made || table == NULL ? new_id(a)
                                    : none                ? UUID_NIL
                                                          : fsm_any_row(a, table);
                first = false;
                break;
            }
            case MSG_BIN:
                break;
            case MSG_FIX: {
                uint8_t bytes[32];
                fsm_fake_token(++a->next, bytes);
                buf_clear(&a->list);
                buf_add(&a->list, bytes, sizeof bytes);
                *(struct blob *)p = f->max == sizeof bytes ? buf_blob(&a->list) : blob_of(NULL, 0);
                break;
            }
            case MSG_LIST:
                if (strcmp(d->name, "workload_apply") == 0 && strcmp(f->name, "nodes") == 0) {
                    *(struct mp_list *)p = places(a);
                } else if (strcmp(d->name, "node_health") == 0) {
                    *(struct mp_list *)p = able(a);
                } else if (network && strcmp(f->name, "nodes") == 0) {
                    *(struct mp_list *)p = leaders(a);
                } else if (strcmp(d->name, "resource_label") == 0) {
                    *(struct mp_list *)p = FSM_LIST(below(a, 2) == 0 ? "env=prod" : "env-");
                } else if (strcmp(d->name, "grant_set") == 0 && strcmp(f->name, "labels") == 0 &&
                           below(a, 2) == 0) {
                    *(struct mp_list *)p = FSM_LIST("env=prod");
                } else if (strcmp(f->name, "protocols") == 0 && a->next % 4 != 0) {
                    *(struct mp_list *)p = FSM_LIST(a->next % 4 == 1 ? "ssh,https" : "any");
                }
                break;
        }
    }
}

void fsm_any_add(struct fsm_any *a, struct fsm_entry *e, uint64_t kind)
{
    static const struct {
        unsigned who;
        const char *actor;
    } actors[] = {{CMD_BY_ADMIN, ACTOR_ADMIN},
                  {CMD_BY_SYSTEM, ACTOR_SYSTEM},
                  {CMD_BY_OWNER, ACTOR_OWNER},
                  {CMD_BY_NODE, ACTOR_NODE}};
    union {
        max_align_t align;
        uint8_t bytes[4096];
    } body;
    const struct msg_desc *d = cmd_body_desc(kind);
    struct cmd c = fsm_envelope(a->w, kind);
    assert_true(d != NULL && d->size <= sizeof body);
    fill(a, d, &body);
    for (size_t i = 0; i < ARRAY_SIZE(actors); i++) {
        if ((cmd_kind_who(kind) & actors[i].who) != 0) {
            c.actor_kind = blob_str(actors[i].actor);
            break;
        }
    }
    struct buf bytes;
    buf_init(&bytes, CMD_BODY_MAX);
    msg_encode(d, &body, &bytes);
    /* What does not decode is never proposed. */
    if (bytes.err == 0 && cmd_body_check(kind, buf_blob(&bytes)) == 0) {
        fsm_entry_add(e, c, &body);
    }
    buf_fini(&bytes);
}
