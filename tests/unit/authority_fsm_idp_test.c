/* People whom a provider vouches for, as every authority sees it when it applies the log. A command stands for a stolen leader here
 * that makes keys, tokens or devices up. */
#include "lib/fsm_people.h"

#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/identity/oidc/idp.h"
#include "base/text.h"
#include "pki/id_token.h"

#include <setjmp.h>

#include <cmocka.h>

#define ISSUER "https://login.corp.example"
#define MINUTE 60000LL

/* Three authorities that can sign, and a provider. */
struct company {
    struct fsm_world *w;
    struct pki_key *keys[3];
    struct uuid nodes[3];
    struct uuid idp;
    struct soft_passkey provider, thief;
};

static void set_key(struct company *c, size_t i)
{
    char sql[300], id[UUID_TEXT_MAX], hex[65];
    uint8_t key[PKI_KEY_BYTES];
    c->keys[i] = pki_key_generate();
    pki_key_public(c->keys[i], key);
    hex_encode(key, sizeof key, hex);
    uuid_format(&c->nodes[i], id);
    (void)snprintf(sql, sizeof sql,
                   "UPDATE node_identities SET public_key = x'%s' WHERE node_id = '%s'", hex, id);
    assert_int_equal(db_run(db_prepare(fsm_db(c->w->fsm), sql)), 0);
}

static int seen(struct company *c, size_t by, const struct pki_key *signer, const char *kid,
                const struct soft_passkey *key, int64_t at_ms)
{
    char cluster[UUID_TEXT_MAX], node[UUID_TEXT_MAX];
    uint8_t signature[PKI_SIG_BYTES];
    struct buf keys, one, said;
    struct mp_writer w;
    const struct uuid id = cluster_of(c->w);
    buf_init(&keys, 4096);
    buf_init(&one, 4096);
    buf_init(&said, 8192);
    msg_encode(&idp_key_desc, &(struct idp_key){blob_str(kid), buf_blob(&key->spki)}, &one);
    mp_writer_init(&w, &keys);
    mp_put_bin(&w, buf_blob(&one));
    struct idp_seen b = {.idp_id = c->idp,
                         .node_id = c->nodes[by],
                         .seen_at_ms = at_ms,
                         .address = blob_str(ISSUER "/auth?scope=openid"),
                         .keys = {buf_blob(&keys), 1}};
    uuid_format(&id, cluster);
    uuid_format(&c->nodes[by], node);
    idp_seen_said(cluster, &b, &said);
    pki_sign(signer, IDP_SEEN_DOMAIN, buf_blob(&said), signature);
    b.signature = blob_of(signature, sizeof signature);
    struct cmd cmd = fsm_envelope(c->w, CMD_IDP_SEEN);
    cmd.actor_kind = blob_str(ACTOR_NODE);
    cmd.actor_id = blob_str(node);
    int rc = fsm_do_cmd(c->w, cmd, &b);
    buf_fini(&keys);
    buf_fini(&one);
    buf_fini(&said);
    return rc;
}

static void begin(struct company *c, struct fsm_world *w)
{
    *c = (struct company){.w = w, .idp = fsm_fake_id(35, 1)};
    struct fsm_fake seed;
    fsm_fake(1, &seed);
    c->nodes[0] = seed.id;
    c->nodes[1] = fsm_make_authority(w, 2, "a2");
    c->nodes[2] = fsm_make_authority(w, 3, "a3");
    fsm_world_raise(w);
    for (size_t i = 0; i < ARRAY_SIZE(c->nodes); i++) {
        set_key(c, i);
    }
    soft_passkey_init(&c->provider, SOFT_RSA);
    soft_passkey_init(&c->thief, SOFT_RSA);
    fsm_must(w, fsm_do(w, CMD_IDP_CREATE,
                       &(struct idp_create){.idp_id = c->idp,
                                            .name = blob_str("corp"),
                                            .issuer = blob_str(ISSUER),
                                            .client_id = blob_str("rap")}));
    fsm_must(w, fsm_do(w, CMD_TEAM_CREATE,
                       &(struct team_create){.team_id = fsm_fake_id(34, 1),
                                             .name = blob_str("dev"),
                                             .idp_id = c->idp,
                                             .idp_group = blob_str("/dev")}));
}

static void end(struct company *c)
{
    for (size_t i = 0; i < ARRAY_SIZE(c->keys); i++) {
        pki_key_free(c->keys[i]);
    }
    soft_passkey_fini(&c->provider);
    soft_passkey_fini(&c->thief);
}

/* What a token says; NULL: as it should be. */
struct says {
    const char *head, *issuer, *audience, *nonce, *more;
    int64_t age_ms;
    const struct soft_passkey *by;
    size_t flip; /* this byte of it is another one; 0: none */
};

static void write_token(struct company *c, const struct admin *device, const struct says *s,
                        struct buf *out)
{
    char nonce[ID_TOKEN_NONCE_MAX], claims[1024];
    struct buf signature;
    const struct uuid cluster = cluster_of(c->w);
    const long long at = (c->w->now_ms - s->age_ms) / 1000;
    id_token_nonce(&cluster, blob_of(device->public_key, PKI_KEY_BYTES), nonce);
    (void)snprintf(
        claims, sizeof claims,
        "{\"iss\":\"%s\",\"sub\":\"42\",\"aud\":%s,\"nonce\":\"%s\",\"iat\":%lld,\"exp\":%lld,"
        "\"preferred_username\":\"Ana.B@corp.example\",\"realm\":{\"roles\":[\"x\"]}%s}",
        s->issuer == NULL ? ISSUER : s->issuer, s->audience == NULL ? "\"rap\"" : s->audience,
        s->nonce == NULL ? nonce : s->nonce, at, at + 300,
        s->more == NULL ? ",\"groups\":[\"\\/dev\"]" : s->more);
    b64url_encode(blob_str(s->head == NULL ? "{\"alg\":\"RS256\",\"kid\":\"k1\"}" : s->head), out);
    buf_add_str(out, ".");
    b64url_encode(blob_str(claims), out);
    buf_init(&signature, 1024);
    soft_passkey_sign(s->by == NULL ? &c->provider : s->by, buf_blob(out), &signature);
    buf_add_str(out, ".");
    b64url_encode(buf_blob(&signature), out);
    buf_fini(&signature);
    if (s->flip != 0) {
        out->data[s->flip] = out->data[s->flip] == 'A' ? 'B' : 'A';
    }
}

static int sign_in_at(struct company *c, struct admin *device, const struct says *s,
                      const char *target, const char *json)
{
    struct signed_command cmd;
    struct fsm_fake seed;
    struct buf token;
    fsm_fake(1, &seed);
    device->key = device->key == NULL ? pki_key_generate() : device->key;
    pki_key_public(device->key, device->public_key);
    buf_init(&token, ID_TOKEN_MAX);
    write_token(c, device, s, &token);
    sign_command(c->w, device, target, json, CMD_DEVICE_VOUCH, &cmd);
    cmd.cmd.actor_kind = blob_str(ACTOR_NODE);
    cmd.cmd.actor_id = blob_str(seed.id_text);
    const struct device_vouch body = {.said = cmd.cmd.person, .id_token = buf_blob(&token)};
    cmd.cmd.person = blob_of(NULL, 0);
    int rc = fsm_do_cmd(c->w, cmd.cmd, &body);
    buf_fini(&cmd.proof);
    buf_fini(&token);
    return rc;
}

static int sign_in(struct company *c, struct admin *device, const struct says *s)
{
    return sign_in_at(c, device, s, "/v1/login/provider", "{\"idp\":\"corp\",\"name\":\"laptop\"}");
}

static int renew(struct company *c, struct admin *device, const struct says *s)
{
    return sign_in_at(c, device, s, "/v1/login/renew", "{}");
}

static void see_key(struct company *c);

static void test_a_sign_in_lasts_longer_by_the_provider_s_word(void **state)
{
    struct company c;
    struct admin ana = {.login = "ana.b"}, stranger = {.login = ""};
    begin(&c, *state);
    see_key(&c);
    fsm_must(c.w, sign_in(&c, &ana, &(struct says){.head = NULL}));
    fsm_check_refused(c.w, "the same token", renew(&c, &ana, &(struct says){.head = NULL}),
                      -ERR_EXPIRED);
    fsm_check_refused(c.w, "no device", renew(&c, &stranger, &(struct says){.head = NULL}),
                      -ERR_NOT_LOGGED_IN);
    c.w->now_ms += 20 * FSM_HOUR; /* it ended in the night */
    const struct {
        const char *name;
        struct says says;
        int want;
    } rows[] = {
        {"another device", {.nonce = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"}, -ERR_DENIED},
        {"somebody else's key", {.by = &c.thief}, -ERR_BAD_SIGNATURE},
        {"nothing of groups", {.more = ""}, -ERR_DENIED},
        {"an old one", {.age_ms = 16 * MINUTE}, -ERR_EXPIRED},
    };
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        fsm_check_refused(c.w, rows[i].name, renew(&c, &ana, &rows[i].says), rows[i].want);
    }
    fsm_must(c.w, renew(&c, &ana, &(struct says){.head = NULL}));
    assert_true(fsm_count(c.w, "SELECT expires_at FROM admin_devices") >
                c.w->now_ms + 11 * FSM_HOUR);
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM team_members"), 1);
    c.w->now_ms += MINUTE;
    fsm_must(c.w, renew(&c, &ana, &(struct says){.more = ",\"groups\":[]"}));
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM team_members"), 0);
    pki_key_free(ana.key);
    pki_key_free(stranger.key);
    end(&c);
}

static int confirm_keys(struct company *c, const struct soft_passkey *key)
{
    char hex[2 * IDP_KEY_DER_MAX + 1];
    struct buf keys;
    struct mp_writer w;
    buf_init(&keys, 4096);
    mp_writer_init(&w, &keys);
    hex_encode(key->spki.data, key->spki.len, hex);
    char *text = xasprintf("k1 %s", hex);
    mp_put_str(&w, text);
    free(text);
    int rc = fsm_do(c->w, CMD_IDP_CONFIRM,
                    &(struct idp_confirm){.idp_id = c->idp,
                                          .address = blob_str(ISSUER "/auth?scope=openid"),
                                          .keys = {buf_blob(&keys), 1}});
    buf_fini(&keys);
    return rc;
}

static void test_a_person_s_word_for_a_key_counts_until_most_authorities_see(void **state)
{
    struct company c;
    struct admin ana = {.login = ""}, later = {.login = ""};
    begin(&c, *state);
    fsm_must(c.w, confirm_keys(&c, &c.provider));
    fsm_must(c.w, sign_in(&c, &ana, &(struct says){.head = NULL}));
    fsm_must(c.w, seen(&c, 0, c.keys[0], "k2", &c.thief, c.w->now_ms));
    fsm_must(c.w, sign_in(&c, &later, &(struct says){.head = NULL}));
    fsm_must(c.w, seen(&c, 1, c.keys[1], "k2", &c.thief, c.w->now_ms));
    struct admin last = {.login = ""};
    fsm_check_refused(c.w, "they see for themselves",
                      sign_in(&c, &last, &(struct says){.head = NULL}), -ERR_BUSY);
    pki_key_free(ana.key);
    pki_key_free(later.key);
    pki_key_free(last.key);
    end(&c);
}

static void test_a_key_counts_when_most_authorities_saw_it(void **state)
{
    struct company c;
    struct admin ana = {.login = ""};
    begin(&c, *state);
    const int64_t now = c.w->now_ms;
    fsm_check_refused(c.w, "no key yet", sign_in(&c, &ana, &(struct says){.head = NULL}),
                      -ERR_BUSY);
    fsm_must(c.w, seen(&c, 0, c.keys[0], "k1", &c.thief, now));
    fsm_check_refused(c.w, "one authority's word",
                      sign_in(&c, &ana, &(struct says){.by = &c.thief}), -ERR_BUSY);
    fsm_check_refused(c.w, "in another's name", seen(&c, 1, c.keys[0], "k1", &c.thief, now),
                      -ERR_BAD_SIGNATURE);
    fsm_must(c.w, seen(&c, 1, c.keys[1], "k1", &c.provider, now));
    fsm_check_refused(c.w, "they saw two", sign_in(&c, &ana, &(struct says){.head = NULL}),
                      -ERR_BUSY);
    fsm_must(c.w, seen(&c, 2, c.keys[2], "k1", &c.provider, now));
    fsm_must(c.w, sign_in(&c, &ana, &(struct says){.head = NULL}));
    fsm_check_refused(c.w, "said again later", seen(&c, 2, c.keys[2], "k1", &c.thief, now),
                      -ERR_EXPIRED);
    fsm_must(c.w, seen(&c, 1, c.keys[1], "k2", &c.provider, now + 1));
    struct admin later = {.login = ""};
    fsm_check_refused(c.w, "it is gone", sign_in(&c, &later, &(struct says){.head = NULL}),
                      -ERR_BUSY);
    pki_key_free(ana.key);
    pki_key_free(later.key);
    end(&c);
}

static void see_key(struct company *c)
{
    for (size_t i = 0; i < 2; i++) {
        fsm_must(c->w, seen(c, i, c->keys[i], "k1", &c->provider, c->w->now_ms));
    }
}

static void test_a_token_is_for_one_device_of_one_person(void **state)
{
    struct company c;
    struct admin ana = {.login = ""}, more = {.login = ""}, thief = {.login = ""};
    begin(&c, *state);
    see_key(&c);
    const struct {
        const char *name;
        struct says says;
        int want;
    } rows[] = {
        {"somebody else's key", {.by = &c.thief}, -ERR_BAD_SIGNATURE},
        {"unsigned", {.head = "{\"alg\":\"none\",\"kid\":\"k1\"}"}, -ERR_BAD_SIGNATURE},
        {"the public key as a secret",
         {.head = "{\"alg\":\"HS256\",\"kid\":\"k1\"}"},
         -ERR_BAD_SIGNATURE},
        {"an unknown key", {.head = "{\"alg\":\"RS256\",\"kid\":\"k9\"}"}, -ERR_BUSY},
        {"no key", {.head = "{\"alg\":\"RS256\"}"}, -ERR_MALFORMED},
        {"the sign-in address as a key",
         {.head = "{\"alg\":\"RS256\",\"kid\":\"\"}"},
         -ERR_MALFORMED},
        {"what is critical",
         {.head = "{\"alg\":\"RS256\",\"kid\":\"k1\",\"crit\":[\"x\"]}"},
         -ERR_MALFORMED},
        {"another issuer", {.issuer = ISSUER "/"}, -ERR_DENIED},
        {"another client", {.audience = "\"wiki\""}, -ERR_DENIED},
        {"several, for another",
         {.audience = "[\"rap\",\"wiki\"]", .more = ",\"azp\":\"wiki\""},
         -ERR_DENIED},
        {"several, for nobody", {.audience = "[\"rap\",\"wiki\"]"}, -ERR_DENIED},
        {"another device", {.nonce = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"}, -ERR_DENIED},
        {"an old one", {.age_ms = 16 * MINUTE}, -ERR_EXPIRED},
        {"from the future", {.age_ms = -6 * MINUTE}, -ERR_EXPIRED},
        {"in no group of a team", {.more = ",\"groups\":[\"dev\"]"}, -ERR_DENIED},
        {"without groups", {.more = ""}, -ERR_DENIED},
        {"two names", {.more = ",\"sub\":\"43\",\"groups\":[\"/dev\"]"}, -ERR_DENIED},
    };
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        fsm_check_refused(c.w, rows[i].name, sign_in(&c, &thief, &rows[i].says), rows[i].want);
    }
    struct buf token;
    buf_init(&token, ID_TOKEN_MAX);
    write_token(&c, &thief, &(struct says){.head = NULL}, &token);
    for (size_t at = 1; at < token.len; at += 7) {
        assert_int_not_equal(sign_in(&c, &thief, &(struct says){.flip = at}), 0);
    }
    buf_fini(&token);
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM admin_users"), 0);

    fsm_must(c.w, sign_in(&c, &ana, &(struct says){.head = NULL}));
    assert_string_equal(fsm_doc_text(c.w, "login"), "ana.b");
    fsm_check_refused(c.w, "the same device again", sign_in(&c, &ana, &(struct says){.head = NULL}),
                      -ERR_EXISTS);
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM team_members WHERE by_idp = 1"), 1);
    fsm_must(c.w, sign_in(&c, &more, &(struct says){.more = ""}));
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM admin_users"), 1);
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM team_members"), 0);

    fsm_must(c.w, fsm_do(c.w, CMD_IDP_DELETE, &(struct idp_delete){.idp_id = c.idp}));
    c.w->now_ms += 1;
    assert_int_equal(
        fsm_count(c.w,
                  "SELECT count(*) FROM admin_devices WHERE expires_at > (SELECT max(time_ms) FROM"
                  " (SELECT max(created_at) + 3600000 AS time_ms FROM admin_devices))"),
        0);
    pki_key_free(ana.key);
    pki_key_free(more.key);
    pki_key_free(thief.key);
    end(&c);
}

/* Who may choose their name at the provider is nobody on a host by it, also when that provider is gone. */
static void test_a_name_that_a_provider_gave_is_taken_by_nobody(void **state)
{
    static const char on_hosts[] = "SELECT count(*) FROM admin_users u WHERE " OWN_SSH_LOGIN(
        "u.id") " IS NOT NULL";
    struct company c;
    struct admin ana = {.login = ""}, own;
    begin(&c, *state);
    see_key(&c);
    admin_make(c.w, 1, "ana.b", "", "", &own);
    fsm_must(c.w, sign_in(&c, &ana, &(struct says){.head = NULL}));
    assert_string_equal(fsm_doc_text(c.w, "login"), "ana.b-2");
    assert_int_equal(fsm_count(c.w, on_hosts), 1);
    fsm_must(c.w, fsm_do(c.w, CMD_IDP_DELETE, &(struct idp_delete){.idp_id = c.idp}));
    assert_int_equal(fsm_count(c.w, on_hosts), 1);
    pki_key_free(ana.key);
    pki_key_free(own.key);
    end(&c);
}

static struct uuid device_of(struct company *c)
{
    struct uuid id;
    struct db_stmt *st = db_prepare(fsm_db(c->w->fsm), "SELECT id FROM admin_devices");
    assert_int_equal(db_step(st), 1);
    assert_int_equal(uuid_parse(db_col_text(st, "id"), &id), 0);
    db_done(st);
    return id;
}

static int add_passkey(struct company *c, const struct admin *a, uint32_t n,
                       const struct soft_passkey *key)
{
    char json[2048], spki[1400], credential[200];
    hex_encode(key->spki.data, key->spki.len, spki);
    hex_encode(key->credential_id, sizeof key->credential_id, credential);
    (void)snprintf(json, sizeof json,
                   "{\"kind\":\"passkey\",\"name\":\"key\",\"public_key\":\"%s\","
                   "\"credential_id\":\"%s\",\"site\":\"" SOFT_SITE "\"}",
                   spki, credential);
    return as_admin(c->w, a, "/v1/factors", json, CMD_FACTOR_ADD,
                    &(struct factor_add){.factor_id = fsm_fake_id(30, n)});
}

static int sign_in_by_passkey(struct company *c, struct admin *device)
{
    struct signed_command s;
    struct fsm_fake seed;
    fsm_fake(1, &seed);
    device->key = device->key == NULL ? pki_key_generate() : device->key;
    pki_key_public(device->key, device->public_key);
    sign_command(c->w, device, "/v1/login/factor", "{\"for\":\"30d\"}", CMD_DEVICE_SIGN_IN, &s);
    s.cmd.actor_kind = blob_str(ACTOR_NODE);
    s.cmd.actor_id = blob_str(seed.id_text);
    const struct device_sign_in body = {.said = s.cmd.person};
    s.cmd.person = blob_of(NULL, 0);
    int rc = fsm_do_cmd(c->w, s.cmd, &body);
    buf_fini(&s.proof);
    return rc;
}

/* Whom the company lets go is out within 12 hours, whatever they made here before. */
static void test_no_passkey_outlives_the_provider_s_word(void **state)
{
    struct company c;
    struct soft_passkey key, others;
    struct admin ana = {.login = "ana.b"}, later = {.login = "ana.b"}, own, more = {.login = "own"};
    begin(&c, *state);
    see_key(&c);
    soft_passkey_init(&key, SOFT_P256);
    soft_passkey_init(&others, SOFT_P256);
    fsm_must(c.w, sign_in(&c, &ana, &(struct says){.head = NULL}));
    fsm_check_refused(c.w, "by a stolen laptop", add_passkey(&c, &ana, 1, &key), -ERR_TOUCH_NEEDED);
    fsm_must(c.w, fsm_do(c.w, CMD_DEVICE_ACCREDIT,
                         &(struct device_accredit){.device_id = device_of(&c)}));
    fsm_must(c.w, add_passkey(&c, &ana, 1, &key));
    later.passkey = &key;
    fsm_check_refused(c.w, "by a passkey alone", sign_in_by_passkey(&c, &later), -ERR_DENIED);
    fsm_must(c.w, fsm_do(c.w, CMD_IDP_DELETE, &(struct idp_delete){.idp_id = c.idp}));
    fsm_check_refused(c.w, "the provider is gone", sign_in_by_passkey(&c, &later), -ERR_DENIED);
    admin_make(c.w, 1, "own", "", "", &own);
    fsm_must(c.w, add_passkey(&c, &own, 2, &others));
    more.passkey = &others;
    fsm_must(c.w, sign_in_by_passkey(&c, &more));
    soft_passkey_fini(&key);
    soft_passkey_fini(&others);
    pki_key_free(ana.key);
    pki_key_free(later.key);
    pki_key_free(own.key);
    pki_key_free(more.key);
    end(&c);
}

/* Without TLS an issuer is on this very host, whatever its address begins with. */
static void test_no_issuer_elsewhere_goes_without_tls(void **state)
{
    static const char *const urls[] = {"http://login.corp.example", "http://localhost.corp.example",
                                       "http://localhost:x@login.corp.example/",
                                       "http://127.0.0.1:80@login.corp.example"};
    struct company c;
    begin(&c, *state);
    for (size_t i = 0; i < ARRAY_SIZE(urls); i++) {
        const struct idp_create b = {.idp_id = fsm_fake_id(35, 2),
                                     .name = blob_str("other"),
                                     .issuer = blob_str(urls[i]),
                                     .client_id = blob_str("rap")};
        fsm_check_refused(c.w, urls[i], fsm_do(c.w, CMD_IDP_CREATE, &b), -ERR_INVALID);
    }
    const struct idp_create here = {.idp_id = fsm_fake_id(35, 2),
                                    .name = blob_str("other"),
                                    .issuer = blob_str("http://127.0.0.1:8080/realms/a@b"),
                                    .client_id = blob_str("rap")};
    fsm_check_refused(c.w, "an authority itself", fsm_do(c.w, CMD_IDP_CREATE, &here), -ERR_INVALID);
    struct idp_create said = here;
    said.local_allowed = true;
    fsm_must(c.w, fsm_do(c.w, CMD_IDP_CREATE, &said));
    end(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST(test_a_key_counts_when_most_authorities_saw_it),
        FSM_TEST(test_a_sign_in_lasts_longer_by_the_provider_s_word),
        FSM_TEST(test_a_person_s_word_for_a_key_counts_until_most_authorities_see),
        FSM_TEST(test_a_token_is_for_one_device_of_one_person),
        FSM_TEST(test_a_name_that_a_provider_gave_is_taken_by_nobody),
        FSM_TEST(test_no_passkey_outlives_the_provider_s_word),
        FSM_TEST(test_no_issuer_elsewhere_goes_without_tls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
