/* A state with three authorities and an identity provider whose tokens a test can write. */
#ifndef TESTS_LIB_FSM_COMPANY_H
#define TESTS_LIB_FSM_COMPANY_H

#include "lib/fsm_people.h"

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

static inline void set_key(struct company *c, size_t i)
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

static inline int seen(struct company *c, size_t by, const struct pki_key *signer, const char *kid,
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

static inline void begin_at(struct company *c, struct fsm_world *w, unsigned level)
{
    *c = (struct company){.w = w, .idp = fsm_fake_id(35, 1)};
    struct fsm_fake seed;
    fsm_fake(1, &seed);
    c->nodes[0] = seed.id;
    c->nodes[1] = fsm_make_authority(w, 2, "a2");
    c->nodes[2] = fsm_make_authority(w, 3, "a3");
    fsm_world_raise_to(w, level);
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

static inline void begin(struct company *c, struct fsm_world *w)
{
    begin_at(c, w, fsm_level_known(w->fsm));
}

static inline void end(struct company *c)
{
    for (size_t i = 0; i < ARRAY_SIZE(c->keys); i++) {
        pki_key_free(c->keys[i]);
    }
    soft_passkey_fini(&c->provider);
    soft_passkey_fini(&c->thief);
}

/* What a token says; NULL: as it should be. */
struct says {
    const char *head, *issuer, *audience, *nonce, *more, *subject;
    int64_t age_ms;
    const struct soft_passkey *by;
    size_t flip; /* this byte of it is another one; 0: none */
    const char *user_name;
};

static inline void write_token(struct company *c, const struct admin *device, const struct says *s,
                               struct buf *out)
{
    char nonce[ID_TOKEN_NONCE_MAX], claims[1024];
    struct buf signature;
    const struct uuid cluster = cluster_of(c->w);
    const long long at = (c->w->now_ms - s->age_ms) / 1000;
    id_token_nonce(&cluster, blob_of(device->public_key, PKI_KEY_BYTES), nonce);
    (void)snprintf(
        claims, sizeof claims,
        "{\"iss\":\"%s\",\"sub\":\"%s\",\"aud\":%s,\"nonce\":\"%s\",\"iat\":%lld,\"exp\":%lld,"
        "\"preferred_username\":\"%s\",\"realm\":{\"roles\":[\"x\"]}%s}",
        s->issuer == NULL ? ISSUER : s->issuer, s->subject == NULL ? "42" : s->subject,
        s->audience == NULL ? "\"rap\"" : s->audience, s->nonce == NULL ? nonce : s->nonce, at,
        at + 300, s->user_name == NULL ? "Ana.B@corp.example" : s->user_name,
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

static inline int sign_in_at(struct company *c, struct admin *device, const struct says *s,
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

static inline int sign_in(struct company *c, struct admin *device, const struct says *s)
{
    return sign_in_at(c, device, s, "/v1/login/provider", "{\"idp\":\"corp\",\"name\":\"laptop\"}");
}

static inline int renew(struct company *c, struct admin *device, const struct says *s)
{
    return sign_in_at(c, device, s, "/v1/login/renew", "{}");
}

static inline void see_key(struct company *c)
{
    for (size_t i = 0; i < 2; i++) {
        fsm_must(c->w, seen(c, i, c->keys[i], "k1", &c->provider, c->w->now_ms));
    }
}

#endif
