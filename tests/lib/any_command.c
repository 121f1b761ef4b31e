#include "lib/any_command.h"

#include "base/text.h"
#include "pki/pki.h"

#define TEXT_MAX ((size_t)1 << 20)

void any_command_init(struct any_command *a, uint64_t seed)
{
    *a = (struct any_command){.ids_count = 0};
    prng_seed(&a->rng, seed);
    a->text = xmalloc(TEXT_MAX);
}

void any_command_fini(struct any_command *a)
{
    free(a->text);
}

void any_command_look(struct any_command *a, struct db *state, unsigned level)
{
    static const struct {
        const char *table;
        unsigned level;
    } tables[] = {
        {"nodes", 1},
        {"node_join_requests", 1},
        {"node_join_tokens", 1},
        {"node_role_assignments", 1},
        {"node_groups", LEVEL_MODEL},
        {"egress_pools", LEVEL_INTENTS},
        {"cluster_route_intents", LEVEL_INTENTS},
        {"organization_resources", LEVEL_RESOURCES},
        {"admin_users", LEVEL_ACCESS},
        {"admin_devices", LEVEL_ACCESS},
        {"access_grants", LEVEL_ACCESS},
    };
    a->ids_count = 0;
    for (size_t i = 0; i < ARRAY_SIZE(tables) && tables[i].level <= level; i++) {
        char sql[96];
        (void)snprintf(sql, sizeof sql, "SELECT id FROM %s ORDER BY id LIMIT 16", tables[i].table);
        struct db_stmt *st = db_prepare(state, sql);
        while (a->ids_count < ANY_IDS_MAX && db_step(st) == 1) {
            a->ids_count += uuid_parse(db_col_text(st, "id"), &a->ids[a->ids_count]) == 0;
        }
        db_done(st);
    }
}

static uint64_t below(struct any_command *a, uint64_t n)
{
    return prng_below(&a->rng, n);
}

/* --- values --- */

/* Room for bytes that stay where they are until the command is written. */
static uint8_t *room(struct any_command *a, size_t len)
{
    CHECK(a->used + len <= TEXT_MAX);
    uint8_t *at = a->text + a->used;
    a->used += len;
    return at;
}

static struct blob keep(struct any_command *a, const char *text, size_t max)
{
    size_t len = strlen(text) < max ? strlen(text) : max;
    uint8_t *at = room(a, len);
    memcpy(at, text, len);
    return blob_of(at, len);
}

static struct uuid any_id(struct any_command *a)
{
    struct uuid u;
    if (a->ids_count > 0 && below(a, 6) != 0) {
        return a->ids[below(a, a->ids_count)];
    }
    prng_bytes(&a->rng, u.b, sizeof u.b);
    return u;
}

/* What fields of this name usually hold, so that some commands are meant. */
static const char *usual(struct any_command *a, const char *field)
{
    static const struct {
        const char *field;
        const char *values[6];
    } known[] = {
        {"policy", {"prefer", "avoid", "require", "deny", "direct"}},
        {"source_kind", {"any", "node", "role", "region", "organization"}},
        {"destination_kind", {"any", "node", "pool", "resource"}},
        {"via_kind", {"any", "direct", "node", "region"}},
        {"cidr", {"10.20.7.0/24", "10.20.0.9", "0.0.0.0/0"}},
        {"action", {"reach", "around", "refuse"}},
        {"qos_class", {"interactive", "bulk"}},
        {"channel_class", {"bulk", "control", "interactive"}},
        {"service_class", {"synthetic", "remote_workspace"}},
        {"overlay", {"on", "off", "inherit"}},
        {"synthetic", {"on", "off", "inherit"}},
        {"kind", {"auto", "thin", "normal", "core"}},
        {"region", {"eu", "us"}},
        {"role", {"relay-node", "core-mesh", "auditor", "platform-admin", "authority"}},
        {"protocol", {"ssh", "https", "tcp"}},
        {"target_ref", {"10.0.0.7:22", "web1:443"}},
        {"subject_kind", {"user", "node", "group"}},
        {"organization_id", {"acme", "beta"}},
        {"health", {"healthy", "stale", "degraded"}},
        {"status", {"voter", "standby", "joining", "removed"}},
        {"capability", {"can_route_mesh", "can_run_vpn_exit"}},
        {"mode", {"off", "async", "required"}},
        {"address", {"10.0.0.9:7400", "[::1]:1", "x"}},
        {"facts", {"{}", "{\"os\":\"linux\"}", "{", "[1]"}},
    };
    for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
        if (strcmp(known[i].field, field) == 0) {
            size_t n = 1;
            while (n < ARRAY_SIZE(known[i].values) && known[i].values[n] != NULL) {
                n++;
            }
            return known[i].values[below(a, n)];
        }
    }
    return NULL;
}

static struct blob any_text(struct any_command *a, const struct msg_field *f)
{
    static const char *const odd[] = {"",  "\"", "\\", "'", "%s%n", "\xc3\xa4", "\xf0\x9f\x98\x80",
                                      "-", "."};
    char text[UUID_TEXT_MAX];
    const char *common = usual(a, f->name);
    struct uuid id = any_id(a);
    switch (below(a, 8)) {
        case 0: { /* as long as it may be, of what grows most in JSON */
            uint8_t *at = room(a, f->max);
            memset(at, below(a, 2) == 0 ? '"' : 'z', f->max);
            return blob_of(at, f->max);
        }
        case 1:
            return keep(a, odd[below(a, ARRAY_SIZE(odd))], f->max);
        case 2:
            uuid_format(&id, text);
            return keep(a, text, f->max);
        default:
            (void)snprintf(text, sizeof text, "x%llu", (unsigned long long)below(a, 12));
            return keep(a, common != NULL ? common : text, f->max);
    }
}

static struct blob any_cert(struct any_command *a)
{
    uint8_t key[32];
    uint8_t fingerprint[32];
    uint8_t serial[16];
    struct buf out;
    prng_bytes(&a->rng, key, sizeof key);
    prng_bytes(&a->rng, serial, sizeof serial);
    pki_fingerprint(key, fingerprint);
    buf_init(&out, CMD_CERT_MAX);
    msg_encode(&cmd_cert_desc,
               &(struct cmd_cert){.der = blob_str("leaf"),
                                  .serial = blob_of(serial, sizeof serial),
                                  .not_before_ms = below(a, 2) == 0 ? 1 : INT64_MIN,
                                  .not_after_ms = INT64_MAX,
                                  .public_key = blob_of(key, sizeof key),
                                  .fingerprint = blob_of(fingerprint, sizeof fingerprint),
                                  .issuer_der = blob_str("make-believe CA 1")},
               &out);
    uint8_t *at = room(a, out.len);
    memcpy(at, out.data, out.len);
    struct blob ret = blob_of(at, out.len);
    buf_fini(&out);
    return ret;
}

static struct blob any_bytes(struct any_command *a, const struct msg_field *f)
{
    if (f->type == MSG_BIN && f->max == CMD_CERT_MAX) {
        return any_cert(a);
    }
    size_t len = f->type == MSG_FIX ? f->max
                 : below(a, 8) == 0 ? (f->max < 4096 ? f->max : 4096)
                                    : below(a, (f->max < 64 ? f->max : 64) + 1);
    uint8_t *at = room(a, len);
    prng_bytes(&a->rng, at, len);
    return blob_of(at, len);
}

static uint64_t any_number(struct any_command *a)
{
    static const uint64_t far[] = {60000,      3600000,    1780003600000ULL, INT64_MAX,
                                   UINT64_MAX, 1ULL << 63, UINT32_MAX};
    return below(a, 3) != 0 ? below(a, 5) : far[below(a, ARRAY_SIZE(far))];
}

static struct mp_list any_list(struct any_command *a, const struct msg_field *f)
{
    struct buf raw;
    struct mp_writer w;
    uint64_t of = below(a, 4);
    uint32_t count = (uint32_t)below(a, (f->max < 4 ? f->max : below(a, 8) == 0 ? 40 : 4) + 1);
    count = count > f->max ? (uint32_t)f->max : count;
    buf_init(&raw, 8192);
    mp_writer_init(&w, &raw);
    for (uint32_t i = 0; i < count; i++) {
        struct uuid id = any_id(a);
        if (of == 0) {
            mp_put_uuid(&w, &id);
        } else if (of == 1) {
            mp_put_str(&w, below(a, 2) == 0 ? "relay-node" : "can_route_mesh");
        } else if (of == 2) {
            mp_put_bin(&w, blob_of(id.b, below(a, sizeof id.b + 1)));
        } else {
            mp_put_u64(&w, any_number(a));
        }
    }
    uint8_t *at = room(a, raw.len);
    if (raw.len > 0) {
        memcpy(at, raw.data, raw.len);
    }
    struct mp_list ret = {.raw = blob_of(at, raw.len), .count = count};
    buf_fini(&raw);
    return ret;
}

/* --- a body --- */

static void put_value(struct any_command *a, struct mp_writer *w, const struct msg_field *f,
                      enum msg_type type)
{
    switch (type) {
        case MSG_U64:
            mp_put_u64(w, any_number(a));
            return;
        case MSG_I64:
            mp_put_i64(w, (int64_t)any_number(a));
            return;
        case MSG_FLAG:
            mp_put_bool(w, below(a, 4) != 0);
            return;
        case MSG_STR: {
            struct blob text = any_text(a, f);
            mp_put_strn(w, (const char *)text.data, text.len);
            return;
        }
        case MSG_BIN:
        case MSG_FIX:
            mp_put_bin(w, any_bytes(a, f));
            return;
        case MSG_ID: {
            struct uuid id = any_id(a);
            mp_put_uuid(w, &id);
            return;
        }
        case MSG_LIST: {
            struct mp_list list = any_list(a, f);
            mp_put_array(w, list.count);
            mp_put_raw(w, list.raw);
            return;
        }
    }
    CHECK(false);
}

static void put_long(struct any_command *a, struct mp_writer *w, const struct msg_field *f)
{
    size_t len = f->type == MSG_LIST || f->max >= CMD_BODY_MAX ? 20 : f->max + 1;
    uint8_t *at = room(a, len);
    memset(at, 'z', len);
    if (f->type == MSG_STR) {
        mp_put_strn(w, (const char *)at, len);
    } else {
        mp_put_bin(w, blob_of(at, len));
    }
}

static void put_body(struct any_command *a, const struct msg_desc *d, enum any_how how,
                     struct buf *out)
{
    struct buf fields;
    struct mp_writer w;
    uint32_t count = 0;
    size_t odd = how == ANY_SOUND ? d->count : below(a, d->count);
    buf_init(&fields, TEXT_MAX);
    mp_writer_init(&w, &fields);
    for (size_t i = 0; i < d->count; i++) {
        const struct msg_field *f = &d->fields[i];
        if ((i == odd && how == ANY_MISSING) ||
            (i != odd && (f->flags & MSG_REQUIRED) == 0 && below(a, 3) == 0)) {
            continue;
        }
        for (int times = i == odd && how == ANY_TWICE ? 2 : 1; times > 0; times--) {
            mp_put_u64(&w, f->key);
            if (i == odd && how == ANY_LONG) {
                put_long(a, &w, f);
            } else {
                put_value(a, &w, f,
                          i == odd && how == ANY_TYPE ? (f->type + 1) % (MSG_LIST + 1) : f->type);
            }
            count++;
        }
    }
    if (how == ANY_UNKNOWN) {
        mp_put_u64(&w, 250);
        mp_put_bool(&w, true);
        count++;
    }
    mp_writer_init(&w, out);
    mp_put_map(&w, count);
    mp_put_raw(&w, buf_blob(&fields));
    buf_fini(&fields);
}

void any_command_put(struct any_command *a, const struct cmd *e, enum any_how how, struct buf *out)
{
    struct buf body;
    struct cmd c = *e;
    const struct msg_desc *d = cmd_body_desc(e->kind);
    a->used = 0;
    buf_init(&body, TEXT_MAX);
    if (d != NULL) {
        put_body(a, d, how, &body);
    }
    size_t begin = out->len;
    c.body = body.len == 0 || body.len > CMD_BODY_MAX ? blob_str("x") : buf_blob(&body);
    msg_encode(&cmd_desc, &c, out);
    buf_fini(&body);
    if (how == ANY_CUT) {
        out->len -= below(a, out->len - begin);
    } else if (how == ANY_BYTES) {
        out->data[begin + below(a, out->len - begin)] ^= (uint8_t)(1 + below(a, 255));
    }
}
