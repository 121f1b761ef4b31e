/* A company whose provider sends SCIM changes to the state machine. Its team dev may use the resource db. */
#ifndef TESTS_LIB_SCIM_SCENE_H
#define TESTS_LIB_SCIM_SCENE_H

#include "lib/fsm_company.h"
#include "lib/fsm_request.h"

#include "authority/nouns/identity/scim/scim.h"

#define SCIM_TEST_TOKEN "first token"

static inline int scim_set_token(struct company *c, const char *token)
{
    uint8_t hash[PKI_HASH_BYTES];
    pki_sha256(blob_str(token == NULL ? "" : token), hash);
    return fsm_do(c->w, CMD_SCIM_SET,
                  &(struct scim_set){c->idp, blob_of(hash, token == NULL ? 0 : sizeof hash)});
}

static inline void scim_scene_begin(struct company *c, struct fsm_world *w)
{
    begin(c, w);
    see_key(c);
    fsm_make_resource(w, 1, "db", c->nodes[1]);
    fsm_request_must(w, "grant.create", "", "{\"team\":\"dev\",\"resource\":\"db\"}");
    fsm_must(w, scim_set_token(c, SCIM_TEST_TOKEN));
}

static inline int scim_send_to(struct company *c, const char *provider, const char *token,
                               const struct scim_change *change)
{
    uint8_t hash[PKI_HASH_BYTES];
    struct buf bytes;
    pki_sha256(blob_str(token), hash);
    buf_init(&bytes, SCIM_CHANGE_MAX);
    msg_encode(&scim_change_desc, change, &bytes);
    struct cmd cmd = fsm_envelope(c->w, CMD_SCIM_APPLY);
    cmd.actor_kind = blob_str(ACTOR_SYSTEM);
    cmd.attachment = buf_blob(&bytes);
    const int rc = fsm_do_cmd(c->w, cmd,
                              &(struct scim_apply){blob_str(provider), blob_of(hash, sizeof hash)});
    buf_fini(&bytes);
    return rc;
}

static inline int scim_send(struct company *c, const struct scim_change *change)
{
    return scim_send_to(c, "corp", SCIM_TEST_TOKEN, change);
}

/* Returns the id of the resource. */
static inline struct uuid scim_must(struct company *c, const struct scim_change *change)
{
    struct uuid id;
    fsm_must(c->w, scim_send(c, change));
    assert_int_equal(uuid_parse(fsm_doc_text(c->w, "id"), &id), 0);
    return id;
}

static inline struct uuid scim_create_user(struct company *c, const char *external_id)
{
    return scim_must(c, &(struct scim_change){SCIM_USER, SCIM_CREATE,
                                              .set = SCIM_USER_NAME | SCIM_EXTERNAL_ID,
                                              .user_name = blob_str(external_id),
                                              .external_id = blob_str(external_id)});
}

static inline struct uuid scim_create_group(struct company *c, const char *name,
                                            struct blob members)
{
    return scim_must(c, &(struct scim_change){SCIM_GROUP, SCIM_CREATE,
                                              .set = SCIM_DISPLAY_NAME | SCIM_MEMBERS,
                                              .display_name = blob_str(name), .add = members});
}

static inline void scim_set_active(struct company *c, struct uuid id, bool active)
{
    fsm_must(c->w, scim_send(c, &(struct scim_change){SCIM_USER, SCIM_UPDATE, id, SCIM_ACTIVE,
                                                      .active = active}));
}

static inline void scim_delete(struct company *c, enum scim_type type, struct uuid id)
{
    fsm_must(c->w, scim_send(c, &(struct scim_change){type, SCIM_DELETE, .id = id}));
}

/* One step of the leader's maintenance. */
static inline void scim_expire(struct company *c)
{
    struct cmd cmd = fsm_envelope(c->w, CMD_LEASE_EXPIRE);
    cmd.actor_kind = blob_str(ACTOR_SYSTEM);
    fsm_must(c->w, fsm_do_cmd(c->w, cmd, &(struct lease_expire){.before_ms = c->w->now_ms}));
}

/* Logs in on a new device a second later, and discards the device's key. */
static inline int scim_log_in(struct company *c, const struct says *s)
{
    struct admin device = {.login = ""};
    c->w->now_ms += 1000;
    const int rc = sign_in(c, &device, s);
    pki_key_free(device.key);
    return rc;
}

/* Gets a code from user.create, user.code or user.reset, and logs in with it. `n` must differ between calls. On success,
 * the caller frees the device's key. */
static inline int scim_log_in_with_code(struct company *c, const char *method, const char *login,
                                        uint32_t n, struct admin *ret)
{
    const bool creates = strcmp(method, "user.create") == 0;
    const uint8_t hash[PKI_HASH_BYTES] = {0xc0, (uint8_t)(n >> 8), (uint8_t)n};
    char hex[HEX32];
    AUTO_BUF(json, 256);
    hex_encode(hash, sizeof hash, hex);
    buf_addf(&json, "{\"code_hash\":\"%s\"", hex);
    if (creates) {
        buf_addf(&json, ",\"name\":\"%s\"", login);
    }
    buf_add_str(&json, "}");
    *ret = (struct admin){.login = login, .device = fsm_fake_id(61, n)};
    int rc;
    if ((rc = fsm_request(c->w, NULL, method, creates ? "" : login, buf_cstr(&json))) != 0 ||
        (rc = admin_bind(c->w, ret, hash, 0)) != 0) {
        pki_key_free(ret->key);
    }
    return rc;
}

static inline bool scim_is_user_active(struct company *c, const char *login)
{
    return fsm_exists(fsm_select(fsm_db(c->w->fsm),
                                 "SELECT 1 FROM admin_users WHERE login = ? AND status = 'active'",
                                 login)) == 1;
}

/* Deletes the provider, and creates it again with SCIM and a team for all its users. `n` must rise from 2. */
static inline void scim_recreate_provider(struct company *c, uint32_t n)
{
    fsm_request_must(c->w, "idp.delete", "corp", "%s", "");
    c->idp = fsm_fake_id(35, n);
    fsm_must(c->w, fsm_do(c->w, CMD_IDP_CREATE,
                          &(struct idp_create){c->idp, blob_str("corp"), blob_str(ISSUER),
                                               .client_id = blob_str("rap")}));
    fsm_request_must(c->w, "team.create", "", "{\"name\":\"all-%u\",\"idp\":\"corp\"}", n);
    see_key(c);
    fsm_must(c->w, scim_set_token(c, SCIM_TEST_TOKEN));
}

#endif
