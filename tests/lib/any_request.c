#include "lib/any_request.h"

#include "authority/api/calls.h"
#include "authority/nouns/network/vpn.h"
#include "authority/nouns/operations/batch.h"
#include "authority/state/command.h"

#define VALUE_MAX 256

/* Values are separated by |. A row with a method applies to the methods whose name begins with it. The first match counts. */
static const struct {
    const char *method, *field, *values;
} vocabulary[] = {
    {"user.", "role",
     "owner|platform_admin|cluster_admin|auditor|organization_admin|organization_user"},
    {"robot.", "role", "owner|cluster_admin|auditor|organization_admin"},
    {"robot.", "provider", "gh"},
    {"robot.", "claims", "repository_id=2"},
    {"factor.", "kind", "password"},
    {"device.approve", "id", "web1"},
    {"device.unapprove", "id", "web1|web2"},
    {"device.renew", "id", "phone"},
    {"device.remove", "id", "phone"},
    {"group.", "kind", "site|folder"},
    {"workspace.", "kind", "vnc|rdp"},
    {"fault.", "kind", "pause"},
    {"qos.", "id", "bulk|interactive"},
    {"organization.", "id", "acme|globex|empty"},
    {"peer.", "teams", "dba|dba|partner:ops"},
    {"feed.", "url", "https://logs.example/rap"},
    {"feed.", "credential_ref", "file:feed-a"},
    {"feed.", "ca", "AAAA"},
    {"feed.", "token_ref", "file:feed-token-a"},
    {"feed.", "token_header", "X-Key"},
    {"feed.", "framing", "newline"},
    {"team.create", "group", "staff|admins"},
    {"grant.", "resource", "*|acme/*|web*"},
    {"grant.set", "unset", "hours|for|max-session|record|login|to|label|protocol"},
    {"resource.label", "labels", "env=prod|env=prod|env=test|env-"},
    {NULL, "labels", "env=prod|env=prod|env=test"},
    {"grant.", "until", "2030-01-01T00:00:00Z"},
    {"access.", "resource", "acme/host|acme/app"},
    {"access.", "login", "root|ops"},
    {"team.set", "notify", "mailto:sre@corp.example|none"},
    {"grant.", "login", "root|ops|none"},
    {"grant.", "protocol", "ssh|postgres|any|unrestricted"},
    {"grant.", "to", "10.20.0.0/16|10.20.3.0/24:22|tcp:10.20.4.7:1-65535"},
    {"vpn.set", "network6", "none|fd00:1::/64|2001:db8::/32"},
    {"vpn.create", "network6", "fd00:2::/64|fd00:3::/64"},
    {"vpn.", "dns_servers", "none|none|10.20.0.2"},
    {"vpn.", "dns_domains", "none|none|corp.example"},
    {"vpn.", "dns_search", "none|none|lan"},
    {"pool.set", "targets", "10.0.0.0/24|192.168.0.0/16|none"},
    {"resource.", "pool", "branch"},
    {"vpn.create", "network", "10.30.0.0/16|10.40.0.0/16"},
    {NULL, "role", "relay-node|core-mesh|vpn-exit"},
    {NULL, "organization_id", "acme|acme|globex"},
    {"resource.", "protocol", "ssh|postgres|tcp|http|http|https"},
    {"resource.", "tls_verify", "ca|ca|none"},
    {"resource.", "sso_callbacks", "/saml/acs|/saml/acs|none"},
    {NULL, "protocol", "ssh|postgres|tcp"},
    {NULL, "target_ref", "10.0.0.7:22|10.0.0.8:5432"},
    {NULL, "credential_ref", "file:secret"},
    {NULL, "capability", "can_route_mesh|can_run_vpn_exit"},
    {NULL, "cidr", "10.20.7.0/24|10.20.8.0/24"},
    {NULL, "from", "any|node:web1|region:eu"},
    {NULL, "to", "any|node:web2"},
    {NULL, "via", "node:web1|region:eu"},
    {NULL, "hours", "mon-sun 00:00-23:59"},
    {NULL, "issuer", "https://login.other.example"},
    {NULL, "manifest", "{\\\"run\\\":[\\\"/bin/sh\\\"]}"},
    {NULL, "manifests", "{\\\"run\\\":[\\\"/bin/sh\\\"]}"},
    {NULL, "placements", "[\\\"web1\\\"]|[\\\"all\\\"]"},
    {"workload.apply_batch", "names", "job|batch"},
    {NULL, "metadata", "{}"},
    {NULL, "dsn", "host=/run"},
    {NULL, "sign_in_url", "https://login.corp.example/auth"},
    {NULL, "leaf_lifetime", "30d"},
};

/* Fields that name a row although the command's row does not say of which kind. */
static const struct {
    const char *field;
    const struct rows *rows;
} references[] = {{"user", &rows_users},  {"team", &rows_teams},         {"node", &rows_nodes},
                  {"nodes", &rows_nodes}, {"resource", &rows_resources}, {"group", &rows_groups},
                  {"network", &rows_vpns}};

/* Access requests are resolved by their handlers, and have no rows of their own. */
static const struct rows access_requests = {.find = {QUERY_IDS("access_requests", "id")}};

struct maker {
    struct fsm_world *w;
    struct prng *rng;
    const struct method *m;
    struct any_request *request;
};

static void pick_word(struct maker *k, const char *words, char ret[VALUE_MAX])
{
    size_t count = 1;
    for (const char *p = words; *p != '\0'; p++) {
        count += *p == '|' ? 1 : 0;
    }
    for (uint64_t skip = prng_below(k->rng, count); skip > 0; skip--) {
        words = strchr(words, '|') + 1;
    }
    (void)snprintf(ret, VALUE_MAX, "%.*s", (int)strcspn(words, "|"), words);
}

static bool pick_row(struct maker *k, const struct rows *rows, char ret[VALUE_MAX])
{
    char sql[512];
    uint64_t seen = 0;
    const char *range = rows->find.by_range;
    const char *limit = range == NULL ? NULL : strstr(range, " LIMIT 2");
    if (limit == NULL) {
        return false;
    }
    (void)snprintf(sql, sizeof sql, "%.*s ORDER BY 1", (int)(limit - range), range);
    struct db_stmt *st = db_prepare(fsm_db(k->w->fsm), sql);
    db_bind_text(st, "");
    db_bind_text(st, "~");
    while (db_step(st) == 1) {
        seen++;
        if (prng_below(k->rng, seen) == 0) {
            (void)snprintf(ret, VALUE_MAX, "%s", db_col_text(st, "id"));
        }
    }
    db_done(st);
    return seen > 0;
}

static const char *words_of(const struct method *m, const struct method_field *f)
{
    for (size_t i = 0; i < ARRAY_SIZE(vocabulary); i++) {
        const char *prefix = vocabulary[i].method;
        if (strcmp(vocabulary[i].field, f->name) == 0 &&
            (prefix == NULL || strncmp(m->name, prefix, strlen(prefix)) == 0)) {
            return vocabulary[i].values;
        }
    }
    const bool choices = f->word != NULL && f->word[0] >= 'a' && strchr(f->word, '|') != NULL;
    return choices ? f->word : NULL;
}

static const struct rows *rows_of(const struct method *m, const struct method_field *f)
{
    const struct asked *asked = command_asked(op_kind(m->name), m);
    if (f->in == METHOD_PATH && m == METHOD(request, approve)) {
        return &rows_requests;
    }
    if (f->in == METHOD_PATH && m == METHOD(session, end)) {
        return &rows_sessions;
    }
    if (f->in == METHOD_PATH && strncmp(m->name, "access.", strlen("access.")) == 0) {
        return &access_requests;
    }
    for (size_t i = 0; i < asked->count; i++) {
        const struct how *h = &asked->fields[i];
        const bool same = f->in == METHOD_PATH ? h->is == HOW_AT
                                               : h->key != NULL && strcmp(h->key, f->name) == 0;
        if (same) {
            return h->rows;
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(references); i++) {
        if (strcmp(references[i].field, f->name) == 0) {
            return references[i].rows;
        }
    }
    return NULL;
}

static void pick_text(struct maker *k, const struct method_field *f, char ret[VALUE_MAX])
{
    const char *words = words_of(k->m, f);
    const struct rows *rows = rows_of(k->m, f);
    if (rows != NULL && (words == NULL || prng_below(k->rng, 4) != 0) && pick_row(k, rows, ret)) {
        return;
    }
    if (words != NULL) {
        pick_word(k, words, ret);
    } else if (strcmp(f->name, "fingerprint") == 0) {
        struct fsm_fake node; /* web1, or the pending host */
        fsm_fake(k->m == METHOD(device, approve) ? 2 : 9, &node);
        (void)snprintf(ret, VALUE_MAX, "%s", node.fingerprint_hex);
    } else if (strstr(f->name, "_hash") != NULL || strstr(f->name, "_key") != NULL ||
               strcmp(f->name, "digest") == 0 || strcmp(f->name, "proof") == 0) {
        hex_encode(k->request->hash, PKI_HASH_BYTES, ret);
    } else if (strcmp(f->name, "signature") == 0) {
        (void)snprintf(ret, VALUE_MAX, "%0128d", 0);
    } else {
        (void)snprintf(ret, VALUE_MAX, "web%u", 3 + (unsigned)prng_below(k->rng, 20));
    }
}

static void put_member(struct maker *k, const struct method_field *f, struct buf *json)
{
    char text[VALUE_MAX];
    buf_addf(json, "%s\"%s\":", json->len == 0 ? "{" : ",", f->name);
    switch (f->type) {
        case METHOD_STR:
            pick_text(k, f, text);
            buf_addf(json, "\"%s\"", text);
            return;
        case METHOD_STRS:
            pick_text(k, f, text);
            buf_addf(json, "[\"%s\"]", text);
            return;
        case METHOD_UINT:
            buf_addf(json, "%u", 1 + (unsigned)prng_below(k->rng, 3));
            return;
        case METHOD_DURATION:
            pick_word(k, words_of(k->m, f) == NULL ? "10m|1h" : words_of(k->m, f), text);
            buf_addf(json, "\"%s\"", text);
            return;
        case METHOD_BOOL:
            buf_add_str(json, prng_below(k->rng, 3) == 0 ? "false" : "true");
            return;
        case METHOD_REQUESTS: /* make_batch */
            return;
    }
}

/* A policy of one entry, which may be about an existing object. */
static void make_policy(struct maker *k, struct buf *out)
{
    static const char *const entries[] = {
        "users: {$: {roles: [auditor]}}",
        "users: {$: {roles: [owner]}}",
        "users: {$: {roles: [organization_admin@acme, organization_user@globex]}}",
        "users: {$: {}}",
        "teams: {dba: {members: [$]}}",
        "grants: {web3: {user: $, resource: shell, login: [root]}}",
        "grants: {web4: {user: $, resource: 'acme/*'}}",
        "grants: {web5: {user: $, labels: {env: prod}}}",
        "resources: {db: {protocol: postgres, node: web1, labels: {env: prod}}}",
        "nodes: {web1: {roles: [core-mesh]}}",
        "pools: {exits: {nodes: [web1, web2]}}",
        "networks: {office: {network: 10.20.0.0/16, nodes: [gateway, web2]}}"};
    char user[VALUE_MAX];
    pick_word(k, "olga|dev|ann|gina|victim|boss|ci", user);
    buf_add_str(out, "version: 1\npolicy: any\n");
    for (const char *c = entries[prng_below(k->rng, ARRAY_SIZE(entries))]; *c != '\0'; c++) {
        buf_add(out, *c == '$' ? user : c, *c == '$' ? strlen(user) : 1);
    }
}

/* A setting of web applications is refused unless the request, so far in `json`, has a matching protocol. */
static bool suits_protocol(const struct method_field *f, struct buf *json)
{
    const bool http = strstr(buf_cstr(json), "\"protocol\":\"http\"") != NULL;
    const bool https = strstr(buf_cstr(json), "\"protocol\":\"https\"") != NULL;
    return strcmp(f->name, "identity") == 0        ? http
           : strcmp(f->name, "tls_verify") == 0    ? https
           : strcmp(f->name, "sso_callbacks") == 0 ? http || https
                                                   : true;
}

static void make_single(struct fsm_world *w, struct prng *rng, const struct method *m,
                        struct any_request *ret)
{
    struct maker k = {.w = w, .rng = rng, .m = m, .request = ret};
    struct buf json;
    /* Options often exclude each other, so most requests have few. */
    const uint64_t one_in = prng_below(rng, 2) == 0 ? 2 : 6;
    *ret = (struct any_request){.id = ""};
    prng_bytes(rng, ret->hash, sizeof ret->hash);
    buf_init(&json, sizeof ret->json - 1);
    for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        const struct method_field *f = &m->fields[i];
        if (f->in == METHOD_PATH) {
            pick_text(&k, f, ret->id);
        } else if (f->in == METHOD_BODY && suits_protocol(f, &json) &&
                   (f->required || prng_below(rng, one_in) == 0)) {
            put_member(&k, f, &json);
        }
    }
    if (m == METHOD(policy, apply)) {
        buf_clear(&json);
        make_policy(&k, &json);
    } else if (json.len > 0) {
        buf_add_str(&json, "}");
    }
    (void)snprintf(ret->json, sizeof ret->json, "%s", buf_cstr(&json));
    buf_fini(&json);
}

const struct method *any_batched_method(struct prng *rng)
{
    size_t count = 0;
    while (methods[count].name != NULL) {
        count++;
    }
    for (;;) {
        const struct method *m = &methods[prng_below(rng, count)];
        if (batch_accepts(op_kind(m->name))) {
            return m;
        }
    }
}

void any_request_add_to_batch(const struct method *m, const struct any_request *one,
                              struct buf *json)
{
    char target[FSM_TARGET_MAX];
    fsm_request_target(m, one->id, target);
    if (json->len > 0) {
        json->len -= strlen("]}");
    }
    buf_addf(json, "%s{\"method\":\"%s\",\"path\":\"%s\",\"body\":%s}]}",
             json->len == 0 ? "{\"requests\":[" : ",", m->http, target,
             one->json[0] == '\0' ? "null" : one->json);
}

static void make_batch(struct fsm_world *w, struct prng *rng, struct any_request *ret)
{
    struct buf json;
    *ret = (struct any_request){.id = ""};
    buf_init(&json, 2 * sizeof ret->json);
    for (uint64_t left = 1 + prng_below(rng, 2); left > 0; left--) {
        const struct method *m = any_batched_method(rng);
        struct any_request one;
        make_single(w, rng, m, &one);
        any_request_add_to_batch(m, &one, &json);
        if (strstr(one.json, "code_hash") != NULL) {
            memcpy(ret->hash, one.hash, sizeof ret->hash);
        }
    }
    text_copy(ret->json, sizeof ret->json, buf_blob(&json));
    buf_fini(&json);
}

void any_request_make(struct fsm_world *w, struct prng *rng, const struct method *m,
                      struct any_request *ret)
{
    if (m == METHOD(batch, apply)) {
        make_batch(w, rng, ret);
    } else {
        make_single(w, rng, m, ret);
    }
}
