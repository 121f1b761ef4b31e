/* People whom a provider vouches for, as every authority sees it when it applies the log. A command stands for a stolen leader here
 * that makes keys, tokens or devices up. */
#include "lib/fsm_company.h"

#include "authority/nouns/access/grants/coverage.h"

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

/* As an authority does after it has fetched the key k1: it reports the key unless the state needs no report. */
static void fetch_key(struct company *c, size_t by, const struct soft_passkey *key)
{
    struct buf keys, one;
    struct mp_writer w;
    buf_init(&keys, 4096);
    buf_init(&one, 4096);
    msg_encode(&idp_key_desc, &(struct idp_key){blob_str("k1"), buf_blob(&key->spki)}, &one);
    mp_writer_init(&w, &keys);
    mp_put_bin(&w, buf_blob(&one));
    const struct idp_seen b = {.idp_id = c->idp,
                               .node_id = c->nodes[by],
                               .address = blob_str(ISSUER "/auth?scope=openid"),
                               .keys = {buf_blob(&keys), 1}};
    c->w->now_ms += 1000;
    if (!idp_seen_is_known(c->w->fsm, &b)) {
        fsm_must(c->w, seen(c, by, c->keys[by], "k1", key, c->w->now_ms));
    }
    buf_fini(&keys);
    buf_fini(&one);
}

static bool fetches_soon(struct company *c, size_t by)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = idps_to_look_at(c->w->fsm, fsm_id(&c->nodes[by], id));
    assert_int_equal(db_step(st), 1);
    const bool unseen = db_col_int(st, "unseen") != 0;
    db_done(st);
    return unseen;
}

static bool is_trusted(struct company *c, const struct soft_passkey *key)
{
    struct admin device = {.login = ""};
    const int rc = sign_in(c, &device, &(struct says){.by = key});
    pki_key_free(device.key);
    return rc == 0;
}

/* All authorities have fetched the provider's key. Then an administrator confirms another key with the same id. */
static void confirm_another_key(struct company *c)
{
    for (size_t i = 0; i < ARRAY_SIZE(c->nodes); i++) {
        fetch_key(c, i, &c->provider);
    }
    assert_false(fetches_soon(c, 0));
    c->w->now_ms += MINUTE;
    fsm_must(c->w, confirm_keys(c, &c->thief));
}

static void expect_confirmation_to_end_with_a_quorum(struct company *c)
{
    assert_true(fetches_soon(c, 0) && fetches_soon(c, 1) && fetches_soon(c, 2));
    assert_true(is_trusted(c, &c->thief));
    fetch_key(c, 0, &c->provider);
    assert_false(fetches_soon(c, 0));
    assert_true(is_trusted(c, &c->thief));
    assert_false(is_trusted(c, &c->provider));

    /* A restarted authority, or a new leader, has only the state. */
    struct errmsg em = ERRMSG_INIT;
    struct buf image;
    buf_init(&image, (size_t)16 << 20);
    assert_int_equal(fsm_image(c->w->fsm, &image), 0);
    assert_int_equal(fsm_restore(c->w->fsm, buf_blob(&image), &em), 0);
    buf_fini(&image);

    fetch_key(c, 2, &c->provider);
    assert_false(is_trusted(c, &c->thief));
    assert_true(is_trusted(c, &c->provider));
}

static void test_a_confirmed_key_ends_when_a_quorum_fetches_unchanged_keys(void **state)
{
    struct company c;
    begin(&c, *state);
    confirm_another_key(&c);
    expect_confirmation_to_end_with_a_quorum(&c);
    end(&c);
}

static void test_a_key_that_was_confirmed_before_the_upgrade_ends_too(void **state)
{
    struct company c;
    begin_at(&c, *state, LEVEL_30);
    confirm_another_key(&c);
    fsm_world_raise(c.w);
    expect_confirmation_to_end_with_a_quorum(&c);
    end(&c);
}

static void test_a_confirmed_key_ends_when_the_other_voters_are_removed(void **state)
{
    struct company c;
    char id[UUID_TEXT_MAX];
    begin(&c, *state);
    fsm_must(c.w, confirm_keys(&c, &c.thief));
    fetch_key(&c, 0, &c.provider);
    assert_int_equal(
        db_run(fsm_select(fsm_db(c.w->fsm),
                          "UPDATE cluster_authorities SET status = 'removed' WHERE node_id <> ?",
                          fsm_id(&c.nodes[0], id))),
        0);
    assert_true(fetches_soon(&c, 0));
    fetch_key(&c, 0, &c.provider);
    assert_false(fetches_soon(&c, 0));
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM idp_sightings WHERE node_id = ''"), 0);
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
        {"no key id, and an unknown key",
         {.head = "{\"alg\":\"RS256\"}", .by = &c.thief},
         -ERR_BUSY},
        {"the sign-in address as a key",
         {.head = "{\"alg\":\"RS256\",\"kid\":\"\"}", .by = &c.thief},
         -ERR_BUSY},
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
        FSM_TEST(test_a_confirmed_key_ends_when_a_quorum_fetches_unchanged_keys),
        FSM_TEST(test_a_key_that_was_confirmed_before_the_upgrade_ends_too),
        FSM_TEST(test_a_confirmed_key_ends_when_the_other_voters_are_removed),
        FSM_TEST(test_a_token_is_for_one_device_of_one_person),
        FSM_TEST(test_a_name_that_a_provider_gave_is_taken_by_nobody),
        FSM_TEST(test_no_passkey_outlives_the_provider_s_word),
        FSM_TEST(test_no_issuer_elsewhere_goes_without_tls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
