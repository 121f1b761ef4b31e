#include "lib/peer_pair.h"

#include "lib/peer_fixture.h"
#include "wire/node_msg.h"

#include <setjmp.h>

#include <cmocka.h>

/* --- the clusters --- */

static void site_init_at(struct site *s, uint8_t number, unsigned level)
{
    test_ca_init(&s->ca, number, (uint8_t)(number + 1));
    fsm_world_init_owned(&s->w, &s->ca);
    fsm_world_raise_to(&s->w, level);
    s->w.now_ms = TEST_NOW_MS;
    s->key = pki_key_generate();
    struct pki_cert spec = test_leaf_spec(&s->ca, (uint8_t)(number + 1), s->key);
    spec.authority = true;
    test_issue(&s->ca, &spec, &s->leaf);
}

void site_init(struct site *s, uint8_t number)
{
    site_init_at(s, number, fsm_levels());
}

void site_fini(struct site *s)
{
    buf_fini(&s->leaf);
    pki_key_free(s->key);
    test_ca_fini(&s->ca);
    fsm_world_fini(&s->w);
}

void pair_pass_time(struct pair *p, int64_t ms)
{
    p->home.w.now_ms += ms;
    p->host.w.now_ms = p->home.w.now_ms;
}

int pair_as_system(struct fsm_world *w, uint64_t kind, const void *body)
{
    struct cmd c = fsm_envelope(w, kind);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    c.actor_id = blob_of(NULL, 0);
    return fsm_do_cmd(w, c, body);
}

void pair_take_image(struct fsm_world *w, struct buf *image)
{
    buf_clear(image);
    assert_int_equal(fsm_image(w->fsm, image), 0);
}

void pair_restore_image(struct fsm_world *w, const struct buf *image)
{
    struct errmsg em = ERRMSG_INIT;
    if (fsm_restore(w->fsm, buf_blob(image), &em) != 0) {
        fail_msg("%s", em.text);
    }
}

void pair_restart(struct fsm_world *w)
{
    struct buf image;
    buf_init(&image, IMAGE_MAX_BYTES);
    pair_take_image(w, &image);
    pair_restore_image(w, &image);
    buf_fini(&image);
}

static void sign_by_quorum(const struct pair *p, struct blob statement, struct buf *link)
{
    struct buf list;
    struct signed_set msg = {.statement = statement};
    buf_init(&list, SIGNED_SET_MAX);
    for (uint8_t i = 0; i < QUORUM; i++) {
        uint8_t signature[PKI_SIG_BYTES];
        pki_sign(p->members[i], AUTHORITY_SET_SIGN_DOMAIN, statement, signature);
        msg_list_add(&set_signature_desc,
                     &(struct set_signature){.node_id = test_uuid((uint8_t)(100 + i)),
                                             .signature = blob_of(signature, sizeof signature)},
                     &list, &msg.signatures.count);
    }
    msg.signatures.raw = buf_blob(&list);
    msg_encode(&signed_set_desc, &msg, link);
    buf_fini(&list);
}

void pair_replace_authorities(struct pair *p, bool by_root)
{
    struct pki_key *keys[MEMBERS];
    struct witness_member members[MEMBERS];
    struct buf statement, link;
    const struct witness_set *held = fsm_authority_set(p->home.w.fsm);
    buf_init(&statement, AUTHORITY_SET_MAX);
    buf_init(&link, SIGNED_SET_MAX);
    for (uint8_t i = 0; i < MEMBERS; i++) {
        keys[i] = pki_key_generate();
        members[i] = (struct witness_member){.node_id = test_uuid((uint8_t)(100 + i))};
        pki_key_public(keys[i], members[i].public_key);
    }
    witness_set_build(held, &p->home.ca.cluster_id, p->epoch, members, MEMBERS, &statement);
    if (by_root) {
        witness_set_sign_root(p->home.ca.root_key, buf_blob(&statement), &link);
    } else {
        sign_by_quorum(p, buf_blob(&statement), &link);
    }
    pair_pass_time(p, 1000);
    struct db_stmt *st = db_prepare(
        fsm_db(p->home.w.fsm),
        "INSERT INTO authority_sets SELECT ?, id, ?, 3, ?, ?, ? FROM clusters");
    db_bind_int(st, (int64_t)held->seq + 1);
    db_bind_int(st, (int64_t)p->epoch);
    db_bind_blob(st, buf_blob(&statement));
    db_bind_blob(st, buf_blob(&link));
    db_bind_int(st, p->home.w.now_ms);
    assert_int_equal(db_run(st), 0);
    pair_restart(&p->home.w);
    for (size_t i = 0; i < MEMBERS; i++) {
        pki_key_free(p->members[i]);
        p->members[i] = keys[i];
    }
    buf_fini(&statement);
    buf_fini(&link);
}

void pair_sign_record(const struct pair *p, const struct test_ca *active,
                      const struct test_ca *retiring, struct buf *out)
{
    const struct test_ca *const cas[] = {active, retiring};
    const struct pki_key *keys[ARRAY_SIZE(cas)];
    struct trust_record record = {.seq = p->trust_seq + 1,
                                  .cluster_id = active->cluster_id,
                                  .issued_at_ms = p->home.w.now_ms};
    struct buf roots;
    buf_init(&roots, TRUST_RECORD_MAX);
    for (size_t i = 0; i < ARRAY_SIZE(cas) && cas[i] != NULL; i++) {
        keys[i] = cas[i]->root_key;
        msg_list_add(
            &trust_root_desc,
            &(struct trust_root){.der = buf_blob(&cas[i]->root_der),
                                 .status = i == 0 ? TRUST_ROOT_ACTIVE : TRUST_ROOT_RETIRING},
            &roots, &record.roots.count);
    }
    record.roots.raw = buf_blob(&roots);
    assert_int_equal(pki_trust_record_sign(&record, keys, record.roots.count, out, NULL), 0);
    buf_fini(&roots);
}

static void add_record(struct pair *p, const struct test_ca *active, const struct test_ca *retiring)
{
    struct buf record;
    buf_init(&record, TRUST_SIGNED_MAX);
    pair_sign_record(p, active, retiring, &record);
    pair_pass_time(p, 1000);
    struct db_stmt *st = db_prepare(
        fsm_db(p->home.w.fsm),
        "INSERT INTO cluster_trust_records SELECT id, ?, 'activate', ?, 1, ? FROM clusters");
    db_bind_int(st, (int64_t)++p->trust_seq);
    db_bind_blob(st, buf_blob(&record));
    db_bind_int(st, p->home.w.now_ms);
    assert_int_equal(db_run(st), 0);
    buf_fini(&record);
}

void pair_rotate_home_root(struct pair *p, struct test_ca *ret_retired)
{
    struct test_ca next;
    test_ca_init(&next, 1, 2);
    add_record(p, &next, &p->home.ca);
    if (ret_retired != NULL) {
        *ret_retired = p->home.ca;
    } else {
        test_ca_fini(&p->home.ca);
    }
    p->home.ca = next;
    pair_replace_authorities(p, true);
    add_record(p, &p->home.ca, NULL);
}

void pair_restore_home(struct pair *p, const struct buf *backup)
{
    pair_restore_image(&p->home.w, backup);
    struct db_stmt *st = db_prepare(fsm_db(p->home.w.fsm),
                                    "UPDATE authority_applied SET epoch = ?");
    db_bind_int(st, (int64_t)++p->epoch);
    assert_int_equal(db_run(st), 0);
    pair_replace_authorities(p, true);
}

/* --- the exchange --- */

void pair_offer(struct pair *p, const char *name, const char *teams)
{
    uint8_t key[PKI_KEY_BYTES];
    char hex[HEX32], set_hex[2 * AUTHORITY_SET_MAX + 1];
    uint8_t set[AUTHORITY_SET_MAX];
    struct peer_anchor anchor = {.url = blob_str("https://rap.hq.example"),
                                 .root = buf_blob(&p->home.ca.root_der),
                                 .trust_seq = p->trust_seq};
    fsm_fake_token(++p->serial, p->secret);
    struct pki_key *offer_key = peering_offer_key(p->secret);
    pki_key_public(offer_key, key);
    pki_key_free(offer_key);
    fsm_request_must(&p->home.w, "peer.offer", "",
                     "{\"name\":\"%s\",\"teams\":[%s],\"offer_key\":\"%s\"}", name, teams,
                     fsm_hex(blob_of(key, sizeof key), hex));
    assert_int_equal(uuid_parse(fsm_doc_text(&p->home.w, "id"), &anchor.peer_id), 0);
    mp_find_str(buf_blob(&p->home.w.doc), "authority_set", set_hex, sizeof set_hex);
    anchor.authority_set = blob_of(set, strlen(set_hex) / 2);
    assert_int_equal(hex_decode(set_hex, set, anchor.authority_set.len), 0);
    buf_clear(&p->anchor);
    msg_encode(&peer_anchor_desc, &anchor, &p->anchor);
}

struct peer_terms pair_terms_for(struct pair *p, const struct site *host)
{
    pair_pass_time(p, 1000);
    return (struct peer_terms){.host_cluster_id = host->ca.cluster_id,
                               .name = blob_str("hq"),
                               .anchor = buf_blob(&p->anchor),
                               .signed_at_ms = p->home.w.now_ms,
                               .expires_at_ms = p->home.w.now_ms + 20 * DAY_MS,
                               .stale_after_ms = DAY_MS};
}

int pair_accept_terms(struct pair *p, struct site *host, struct peer_terms terms)
{
    struct peer_anchor anchor;
    struct buf claim;
    struct pki_key *key = peering_offer_key(p->secret);
    assert_int_equal(msg_decode(&peer_anchor_desc, MSG_STRICT, terms.anchor, &anchor), 0);
    buf_init(&claim, PEER_DOCUMENT_MAX);
    peering_claim_sign(key,
                       &(struct peer_claim){.peer_id = anchor.peer_id,
                                            .url = blob_str("https://rap.b.example"),
                                            .root = buf_blob(&host->ca.root_der)},
                       &claim);
    host->peer_id = anchor.peer_id;
    host->w.now_ms = p->home.w.now_ms;
    const int rc = peer_fixture_accept(&host->w, host->ca.root_key, &terms, buf_blob(&claim));
    buf_fini(&claim);
    pki_key_free(key);
    return rc;
}

void pair_read_row(struct fsm_world *w, const struct uuid *id, struct peering *ret)
{
    assert_int_equal(peering_get_by_id(fsm_db(w->fsm), id, ret), 1);
}

static void respond(struct pair *p, const struct peer_poll *poll, size_t signers, struct steps *ret)
{
    struct fsm *f = p->home.w.fsm;
    struct fsm_witness what;
    struct buf statement, signatures;
    struct peering row;
    struct peer_response response = {0};
    struct mp_reader r;
    enum peering_reply reply;
    struct peering_witness witness = {.what = &what, .tree = fsm_tree(f), .recent = true};
    buf_init(&statement, WITNESS_STATEMENT_MAX);
    buf_init(&signatures, 4096);
    assert_true(fsm_witness_last(f, &what));
    fsm_witness_statement(f, &what, &statement);
    for (size_t i = 0; i < signers; i++) {
        uint8_t signature[PKI_SIG_BYTES];
        witness_sign(p->members[i], p->home.w.now_ms, buf_blob(&statement), signature);
        msg_list_add(&witness_signature_desc,
                     &(struct witness_signature){.node_id = test_uuid((uint8_t)(100 + i)),
                                                 .signed_at_ms = p->home.w.now_ms,
                                                 .signature = blob_of(signature, sizeof signature)},
                     &signatures, &witness.signatures.count);
    }
    witness.statement = buf_blob(&statement);
    witness.signatures.raw = buf_blob(&signatures);
    pair_read_row(&p->home.w, &poll->peer_id, &row);
    assert_int_equal(peering_response_build(f, &row, poll, &witness, &ret->response, &reply), 0);
    assert_int_not_equal(reply, PEERING_REPLY_NEEDS_QUORUM);
    if (reply == PEERING_REPLY_READY) {
        assert_int_equal(
            msg_decode(&peer_response_desc, MSG_STRICT, buf_blob(&ret->response), &response), 0);
    }
    mp_reader_init(&r, response.steps.raw);
    for (ret->count = 0; ret->count < response.steps.count; ret->count++) {
        assert_int_equal(msg_decode(&peer_sync_desc, MSG_STRICT, mp_get_bin(&r, CMD_BODY_MAX),
                                    &ret->all[ret->count]),
                         0);
    }
    buf_fini(&statement);
    buf_fini(&signatures);
}

int pair_poll_home(struct pair *p, struct site *host, size_t signers, struct steps *ret)
{
    struct peering row;
    struct buf request;
    struct peer_request rq;
    struct peer_poll poll;
    pair_pass_time(p, 10);
    host->w.now_ms = p->home.w.now_ms;
    ret->count = 0;
    buf_init(&ret->response, PEER_RESPONSE_MAX);
    buf_init(&request, PEER_REQUEST_MAX);
    pair_read_row(&host->w, &host->peer_id, &row);
    const struct peering_caller caller = {.key = host->key,
                                          .leaf = buf_blob(&host->leaf),
                                          .issuer = buf_blob(&host->ca.issuer_der),
                                          .now_ms = host->w.now_ms};
    assert_int_equal(peering_request_build(fsm_db(host->w.fsm), &row, &caller, &request), 0);
    const int rc = pair_as_system(&p->home.w, CMD_PEER_CONTACT,
                                  &(struct peer_contact){.request = buf_blob(&request)});
    /* An older state replays the contact, but answers nobody. */
    if (rc == 0 && fsm_level(p->home.w.fsm) >= LEVEL_OLDEST_LIVE) {
        assert_int_equal(msg_decode(&peer_request_desc, MSG_STRICT, buf_blob(&request), &rq), 0);
        assert_int_equal(msg_decode(&peer_poll_desc, MSG_STRICT, rq.poll, &poll), 0);
        respond(p, &poll, signers, ret);
    }
    buf_fini(&request);
    return rc;
}

int pair_apply_step(struct site *host, struct peer_sync step)
{
    step.peer_id = host->peer_id;
    return pair_as_system(&host->w, CMD_PEER_SYNC, &step);
}

void pair_synchronize(struct pair *p, struct site *host)
{
    struct steps steps = {.count = 1};
    for (unsigned polls = 0; steps.count > 0; polls++) {
        assert_true(polls < 4);
        fsm_must(&p->home.w, pair_poll_home(p, host, QUORUM, &steps));
        for (size_t i = 0; i < steps.count; i++) {
            fsm_must(&host->w, pair_apply_step(host, steps.all[i]));
        }
        buf_fini(&steps.response);
        if (fsm_count(&host->w, "SELECT count(*) FROM cluster_peers WHERE state = 'ended'") > 0) {
            return;
        }
    }
}

void pair_expect_refusal(struct fsm_world *w, int rc, int want, const char *reason)
{
    assert_int_equal(rc, want);
    assert_string_equal(fsm_doc_text(w, "reason"), reason);
}

void pair_add_user(struct pair *p, const char *login, const char *team)
{
    struct admin user;
    admin_make(&p->home.w, 100 + ++p->serial, login, "", "", &user);
    pki_key_free(user.key);
    fsm_request_must(&p->home.w, "team.add", team, "{\"user\":\"%s\"}", login);
}

int pair_ana_asks(struct pair *p)
{
    return fsm_request_lease(&p->host.w, &p->ana, "db");
}

int64_t pair_host_count(struct pair *p, const char *from)
{
    char sql[256];
    (void)snprintf(sql, sizeof sql, "SELECT count(*) FROM %s", from);
    return fsm_count(&p->host.w, sql);
}

void pair_add_staff(struct pair *p, const char *team, unsigned count, unsigned devices_each)
{
    char *sql = xasprintf(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %u)"
        " INSERT INTO admin_users (id, cluster_id, login, status, created_at, updated_at)"
        " SELECT printf('00000000-0000-7000-8000-%%012d', i), '', "
        "printf('jane.doe%%d@corp.example',"
        " i), 'active', 0, 0 FROM n;"
        "INSERT INTO team_members (team_id, user_id, cluster_id, added_at) SELECT t.id, u.id, '', 0"
        " FROM teams t, admin_users u WHERE t.name = '%s' AND u.created_at = 0;"
        "WITH RECURSIVE n(k) AS (SELECT 1 UNION ALL SELECT k + 1 FROM n WHERE k < %u)"
        " INSERT INTO admin_devices (id, cluster_id, user_id, name, public_key, trust_state,"
        " created_at) SELECT printf('%%08d%%s', k, substr(u.id, 9)), '', u.id, 'thinkpad-' || k,"
        " printf('%%052d%%s', k, substr(u.id, -12)), 'known', 0 FROM admin_users u, n WHERE"
        " u.created_at = 0 AND k <= %u",
        count, team, devices_each, devices_each);
    assert_int_equal(db_exec(fsm_db(p->home.w.fsm), sql, NULL), 0);
    free(sql);
}

void pair_add_host(struct pair *p, uint8_t number, const char *teams)
{
    char name[16];
    struct site host;
    struct steps steps;
    (void)snprintf(name, sizeof name, "site-%u", number);
    site_init(&host, number);
    pair_offer(p, name, teams);
    fsm_must(&host.w, pair_accept_terms(p, &host, pair_terms_for(p, &host)));
    fsm_must(&p->home.w, pair_poll_home(p, &host, QUORUM, &steps));
    buf_fini(&steps.response);
    site_fini(&host);
}

int pair_setup(void **state)
{
    return pair_setup_at(state, fsm_levels(), fsm_levels());
}

int pair_setup_at(void **state, unsigned home_level, unsigned host_level)
{
    struct pair *p = xcalloc(1, sizeof *p);
    p->epoch = 1;
    buf_init(&p->anchor, PEER_DOCUMENT_MAX);
    site_init_at(&p->home, 1, home_level);
    site_init_at(&p->host, 3, host_level);
    pair_replace_authorities(p, true);
    admin_make(&p->home.w, 1, "ana", "", "", &p->ana);
    fsm_request_must(&p->home.w, "team.create", "", "{\"name\":\"ops\"}");
    fsm_request_must(&p->home.w, "team.create", "", "{\"name\":\"dev\"}");
    fsm_request_must(&p->home.w, "team.add", "ops", "{\"user\":\"ana\"}");
    pair_add_user(p, "ben", "dev");
    pair_offer(p, "site-b", "\"ops\"");
    fsm_must(&p->host.w, pair_accept_terms(p, &p->host, pair_terms_for(p, &p->host)));
    pair_synchronize(p, &p->host);
    *state = p;
    if (home_level < LEVEL_OLDEST_LIVE) {
        return 0;
    }
    fsm_make_resource(&p->host.w, 1, "db", fsm_make_node(&p->host.w, 2, "db1"));
    assert_int_equal(pair_ana_asks(p), -ERR_NO_GRANT);
    fsm_request_must(&p->host.w, "grant.create", "", "{\"team\":\"hq:ops\",\"resource\":\"db\"}");
    fsm_must(&p->host.w, pair_ana_asks(p));
    return 0;
}

int pair_teardown(void **state)
{
    struct pair *p = *state;
    for (size_t i = 0; i < MEMBERS; i++) {
        pki_key_free(p->members[i]);
    }
    pki_key_free(p->ana.key);
    buf_fini(&p->anchor);
    site_fini(&p->home);
    site_fini(&p->host);
    free(p);
    return 0;
}
