#include "lib/fsm_people.h"

#include "pki/person.h"
#include "base/db.h"
#include "wire/messages/access_msg.h"
#include "wire/cmd.h"
#include "pki/factor.h"

#include <setjmp.h>

#include <cmocka.h>

struct uuid cluster_of(struct fsm_world *w)
{
    struct uuid id;
    struct db_stmt *st = db_prepare(fsm_db(w->fsm), "SELECT id FROM clusters");
    assert_int_equal(db_step(st), 1);
    assert_int_equal(uuid_parse(db_col_text(st, "id"), &id), 0);
    db_done(st);
    return id;
}

int admin_bind(struct fsm_world *w, struct admin *a, const uint8_t code_hash[32], uint64_t life_ms)
{
    uint8_t signature[PKI_SIG_BYTES];
    struct fsm_fake seed;
    struct buf said;
    a->key = pki_key_generate();
    pki_key_public(a->key, a->public_key);
    fsm_fake(1, &seed);
    const struct access_bind bind = {.cluster_id = cluster_of(w),
                                     .code_hash = blob_of(code_hash, 32),
                                     .public_key = blob_of(a->public_key, PKI_KEY_BYTES)};
    buf_init(&said, 256);
    msg_encode(&access_bind_desc, &bind, &said);
    pki_sign(a->key, ACCESS_BIND_DOMAIN, buf_blob(&said), signature);
    buf_fini(&said);
    struct cmd c = fsm_envelope(w, CMD_DEVICE_BIND);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(seed.id_text);
    return fsm_do_cmd(w, c,
                      &(struct device_bind){.device_id = a->device,
                                            .node_id = seed.id,
                                            .code_hash = bind.code_hash,
                                            .public_key = bind.public_key,
                                            .signature = blob_of(signature, sizeof signature),
                                            .name = blob_str("laptop"),
                                            .life_ms = life_ms});
}

void admin_make(struct fsm_world *w, uint32_t n, const char *login, const char *role,
                const char *organization, struct admin *a)
{
    uint8_t hash[32];
    *a = (struct admin){.login = login, .user = fsm_fake_id(20, n), .device = fsm_fake_id(22, n)};
    fsm_fake_token(1000 + n, hash);
    fsm_must(w, fsm_do(w, CMD_USER_CREATE,
                       &(struct user_create){.user_id = a->user,
                                             .login = blob_str(login),
                                             .code_id = fsm_fake_id(21, n),
                                             .code_hash = blob_of(hash, sizeof hash),
                                             .code_expires_at_ms = w->now_ms + CODE_LIFE_MS,
                                             .binding_id = fsm_fake_id(23, n),
                                             .role = blob_str(role),
                                             .organization_id = blob_str(organization)}));
    fsm_must(w, admin_bind(w, a, hash, 0));
}

static void confirm(const struct admin *a, const struct person_said *said, struct buf *out)
{
    uint8_t hash[PKI_HASH_BYTES];
    person_touch_hash(a->public_key, said, hash);
    if (a->passkey != NULL) {
        soft_passkey_touch(a->passkey, &(struct soft_ask){.site = SOFT_SITE, .said = hash}, out);
    } else if (a->secret != NULL) {
        factor_touch_sign(a->secret, a->kind, hash, out);
    }
}

void sign_command(struct fsm_world *w, const struct admin *a, const char *target, const char *json,
                  uint64_t kind, struct signed_command *ret)
{
    uint8_t signature[PKI_SIG_BYTES];
    struct buf touch;
    ret->cmd = fsm_envelope(w, kind);
    struct person_said said = {.cluster_id = cluster_of(w),
                               .request_id = ret->cmd.request_id,
                               .time_ms = ret->cmd.time_ms,
                               .http = blob_str(a->http == NULL ? "POST" : a->http),
                               .target = blob_str(target)};
    pki_sha256(blob_str(json), said.body_hash);
    person_sign(a->key, &said, signature);
    buf_init(&touch, FACTOR_TOUCH_MAX);
    confirm(a, &said, &touch);
    const struct person_proof p = {
        .device_key = blob_of(a->public_key, PKI_KEY_BYTES),
        .signature = blob_of(signature, sizeof signature),
        .time_ms = said.time_ms,
        .http = said.http,
        .target = said.target,
        .body = blob_str(json),
        .address = blob_str(a->address == NULL ? "192.0.2.9" : a->address),
        .touch = buf_blob(&touch),
        .totp_step = a->totp_step};
    buf_init(&ret->proof, PERSON_PROOF_MAX);
    msg_encode(&person_proof_desc, &p, &ret->proof);
    buf_fini(&touch);
    (void)snprintf(ret->actor, sizeof ret->actor, ACTOR_USER "%s", a->login);
    ret->cmd.actor_id = blob_str(ret->actor);
    ret->cmd.person = buf_blob(&ret->proof);
}

int as_admin(struct fsm_world *w, const struct admin *a, const char *target, const char *json,
             uint64_t kind, const void *body)
{
    struct signed_command c;
    sign_command(w, a, target, json, kind, &c);
    int rc = fsm_do_cmd(w, c.cmd, body);
    buf_fini(&c.proof);
    return rc;
}

void fsm_make_resource(struct fsm_world *w, uint32_t n, const char *name, struct uuid node)
{
    fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                       &(struct resource_create){.resource_id = fsm_fake_id(26, n),
                                                 .name = blob_str(name),
                                                 .protocol = blob_str("postgres"),
                                                 .node_id = node}));
}
