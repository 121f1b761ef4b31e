#include "lib/gateway_attack.h"

#include "authority/state/fsm_impl.h"
#include "lib/escalation_scene.h"
#include "lib/fsm_request.h"
#include "lib/gateway_fixture.h"

#include <setjmp.h>

#include <cmocka.h>

#define STEPS 300
#define GATEWAY 2 /* web1 */
#define OTHER 3   /* web2 */
#define GATEWAY_ID "(SELECT id FROM nodes WHERE name = 'web1')"

/* Every user has a grant for db. The device of the first row belongs to the owner. */
static const struct {
    const char *login;
    uint32_t node;
    const char *change;
} devices[] = {
    {NULL, GATEWAY, NULL},
    {"dev", GATEWAY, NULL}, /* needs an approval for shell */
    {"olga", GATEWAY, "expires_at = 1"},
    {"gina", GATEWAY, "trust_state = 'revoked'"},
    {"banned", GATEWAY, NULL},
    {"abe", GATEWAY, "organization_id = '" SCENE_TENANT "'"},
    {"ann", OTHER, NULL},
};
#define DEVICES ARRAY_SIZE(devices)

static const char *const resources[] = {"shell", "db", "office", (SCENE_TENANT "/host"),
                                        "globex/crm"};

/* A count of the leases that the gateway must not have. The scene's own leases begin at the first authority. */
static const char forbidden_leases[] =
    "SELECT count(*) FROM service_channel_leases l JOIN admin_devices d ON d.id = l.device_id JOIN"
    " admin_users u ON u.id = l.user_id JOIN access_grants g ON g.id = l.grant_id WHERE"
    " (l.entry_node_id = " GATEWAY_ID " OR d.gateway_node_id IS NOT NULL) AND (l.entry_node_id ="
    " d.gateway_node_id AND l.device_key = (SELECT public_key FROM wireguard_delegations WHERE"
    " node_id = l.entry_node_id AND device_id = d.id) AND d.user_id = u.id AND u.status ="
    " 'active' AND d.trust_state = 'known' AND l.expires_at <= d.expires_at AND d.expires_at >"
    " l.issued_at AND g.wireguard IS NULL AND coalesce(d.organization_id = l.organization_id, 1)"
    " AND (l.status = 'pending' OR NOT g.approval) AND (g.subject_id = u.id OR g.subject_id IN"
    " (SELECT team_id FROM team_members WHERE user_id = u.id))) IS NOT 1";

/* The values that the gateway must not change. */
static const char protected_values[] =
    "SELECT group_concat(line) FROM (SELECT json_array(id, user_id, public_key, trust_state,"
    " expires_at, organization_id, gateway_node_id, iif(gateway_node_id IS " GATEWAY_ID ", NULL,"
    " json_array(last_handshake_at, last_endpoint))) AS line FROM admin_devices"
    " UNION ALL SELECT json_array(node_id, device_id, public_key) FROM wireguard_delegations WHERE"
    " node_id <> " GATEWAY_ID
    " UNION ALL SELECT json_array(node_id, endpoint, public_key) FROM wireguard_gateways WHERE"
    " node_id <> " GATEWAY_ID " UNION ALL SELECT json_array(id, status, expires_at) FROM"
    " service_channel_leases WHERE entry_node_id <> " GATEWAY_ID " UNION ALL SELECT json_array(id,"
    " closed_at, bytes_in) FROM access_sessions WHERE " GATEWAY_ID " NOT IN (entry_node_id,"
    " egress_node_id) ORDER BY 1)";

struct gateway_attack {
    struct fsm_world *w;
    struct admin held[DEVICES];
    struct admin owner; /* the owner's client device, of which the gateway knows the public key */
    unsigned steps, leases, delegations;
    char protected_before[16384];
};

static void read_protected(struct fsm_world *w, char *ret, size_t size)
{
    assert_int_equal(fsm_one_text(db_prepare(fsm_db(w->fsm), protected_values), ret, size), 1);
    assert_true(strlen(ret) + 1 < size);
}

static void set_key(struct admin *device, struct pki_key *key)
{
    pki_key_free(device->key);
    device->key = key;
    pki_key_public(key, device->public_key);
}

static void create_device(struct gateway_attack *a, size_t i, const char *login)
{
    struct admin *d = &a->held[i];
    *d = (struct admin){.login = login, .device = fsm_fake_id(25, (uint32_t)i + 1)};
    set_key(d, pki_key_generate());
    gateway_insert_device(a->w, devices[i].node, &d->device, login);
    const struct gateway_report r = {.node = devices[i].node, .device = d->device, .key = d->key};
    fsm_must(a->w, gateway_report(a->w, &r));
    if (devices[i].change != NULL) {
        char id[UUID_TEXT_MAX];
        char *sql = xasprintf("UPDATE admin_devices SET %s WHERE id = '%s'", devices[i].change,
                              fsm_id(&d->device, id));
        assert_int_equal(db_exec(fsm_db(a->w->fsm), sql, NULL), 0);
        free(sql);
    }
}

struct gateway_attack *gateway_attack_new(struct fsm_world *w, struct admin *owner)
{
    static const char *const grants[] = {"\"resource\":\"shell\",\"login\":\"root\"",
                                         "\"resource\":\"office\",\"wireguard\":\"deny\""};
    static const char *const members[] = {"gina", "abe", "ann"};
    struct gateway_attack *a = xcalloc(1, sizeof *a);
    a->w = w;
    a->owner = *owner;
    for (uint32_t node = GATEWAY; node <= OTHER; node++) {
        fsm_request_must(w, "role.assign", "",
                         "{\"node\":\"web%u\",\"role\":\"" WIREGUARD_ROLE "\"}", node - 1);
        fsm_must(w, gateway_report(w, &(struct gateway_report){.node = node}));
    }
    for (size_t i = 0; i < ARRAY_SIZE(grants); i++) {
        fsm_request_must(w, "grant.create", "", "{\"user\":\"%s\",%s}", owner->login, grants[i]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(members); i++) {
        fsm_request_must(w, "team.add", "dba", "{\"user\":\"%s\"}", members[i]);
    }
    for (size_t i = 0; i < DEVICES; i++) {
        create_device(a, i, i == 0 ? owner->login : devices[i].login);
    }
    const struct uuid second = fsm_fake_id(25, DEVICES + 1);
    gateway_insert_device(w, GATEWAY, &second, owner->login);
    set_key(owner, pki_key_generate());
    fsm_must(w, gateway_report(w, &(struct gateway_report){
                                      .node = GATEWAY, .device = second, .key = owner->key}));
    read_protected(w, a->protected_before, sizeof a->protected_before);
    return a;
}

/* For any device and in any gateway's name, it delegates a new key, another device's key, or a key that it does not hold. */
static int send_report(struct gateway_attack *a, struct prng *rng)
{
    struct admin *device = &a->held[prng_below(rng, DEVICES)];
    struct pki_key *fresh = pki_key_generate();
    const bool client = prng_below(rng, 8) == 0;
    const struct gateway_report r = {
        .node = prng_below(rng, 6) == 0 ? OTHER : GATEWAY,
        .sender = GATEWAY,
        .endpoint = "attacker.example:1",
        .device = client ? a->owner.device : device->device,
        .key = prng_below(rng, 4) == 0 ? a->held[prng_below(rng, DEVICES)].key : fresh,
        .claimed_key = prng_below(rng, 6) == 0 ? a->owner.public_key : NULL,
        .handshake_from = "192.0.2.66:1",
        .handshake_at_ms = a->w->now_ms};
    const int rc = gateway_report(a->w, &r);
    uint8_t key[PKI_KEY_BYTES];
    char hex[HEX32];
    pki_key_public(fresh, key);
    if (fsm_exists(fsm_select(fsm_db(a->w->fsm),
                              "SELECT 1 FROM wireguard_delegations WHERE public_key = ?",
                              fsm_hex(blob_of(key, sizeof key), hex))) == 1) {
        set_key(device, fresh);
        a->delegations++;
    } else {
        pki_key_free(fresh);
    }
    return rc;
}

/* It reports the end of another node's session, in its own name or in that node's. */
static int send_session_report(struct gateway_attack *a, struct prng *rng)
{
    char id[UUID_TEXT_MAX];
    struct fsm_fake gateway, entry, egress;
    fsm_fake(GATEWAY, &gateway);
    fsm_fake(1 + (uint32_t)prng_below(rng, 2), &entry);
    fsm_fake(1 + (uint32_t)prng_below(rng, 2), &egress);
    struct session_report body = {
        .event = SESSION_CLOSED,
        .entry_node_id = entry.id,
        .egress_node_id = egress.id,
        .resource_id = fsm_fake_id(25, 99),
        .device_key = blob_of(a->held[prng_below(rng, DEVICES)].public_key, PKI_KEY_BYTES),
        .opened_at_ms = a->w->now_ms,
        .closed_at_ms = a->w->now_ms,
        .bytes_in = 1};
    assert_int_equal(
        fsm_one_text(db_prepare(fsm_db(a->w->fsm), "SELECT min(id) FROM access_sessions"), id,
                     sizeof id),
        1);
    assert_int_equal(uuid_parse(id, &body.session_id), 0);
    body.lease_id = body.session_id;
    struct cmd c = fsm_envelope(a->w, CMD_SESSION_REPORT);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(gateway.id_text);
    return fsm_do_cmd(a->w, c, &body);
}

/* An accomplice may present a key of this gateway at another node. */
static int send_lease_request(struct gateway_attack *a, struct prng *rng)
{
    const size_t i = prng_below(rng, DEVICES);
    const uint32_t node = devices[i].node == GATEWAY && prng_below(rng, 5) == 0 ? OTHER : GATEWAY;
    const int rc = fsm_request_lease_at(a->w, node, &a->held[i],
                                        resources[prng_below(rng, ARRAY_SIZE(resources))]);
    a->leases += rc == 0;
    return rc;
}

/* Returns the name of the command, or NULL if it was refused. */
static const char *send_command(struct gateway_attack *a, struct prng *rng)
{
    char after[sizeof a->protected_before];
    const uint64_t choice = prng_below(rng, 20);
    const char *name = choice < 3    ? "wireguard.report"
                       : choice == 3 ? "session.report"
                                     : "lease.issue";
    a->w->now_ms += 10;
    const int rc = choice < 3    ? send_report(a, rng)
                   : choice == 3 ? send_session_report(a, rng)
                                 : send_lease_request(a, rng);
    if (rc != 0) {
        return NULL;
    }
    if (fsm_count(a->w, forbidden_leases) != 0) {
        fail_msg("%s gives the gateway a lease to which it is not entitled", name);
    }
    read_protected(a->w, after, sizeof after);
    if (strcmp(after, a->protected_before) != 0) {
        fail_msg("%s changes an object that does not belong to the gateway", name);
    }
    return name;
}

const char *gateway_attack_next(struct gateway_attack *a, struct prng *rng)
{
    while (a->steps++ < STEPS) {
        const char *name = send_command(a, rng);
        if (name != NULL) {
            return name;
        }
    }
    assert_true(a->leases > 0 && a->delegations > 0);
    for (size_t i = 0; i < DEVICES; i++) {
        pki_key_free(a->held[i].key);
    }
    free(a);
    return NULL;
}
