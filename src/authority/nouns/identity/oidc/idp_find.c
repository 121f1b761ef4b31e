/* Providers as an authority looks them up before anything is proposed. Nothing here changes the state. */
#include "authority/nouns/identity/oidc/idp.h"

#include "authority/nouns/identity/oidc/settings.h"

#define LISTED                                                                                      \
    "SELECT * FROM (SELECT i.id, i.name, " IDP_TYPE " AS type, i.client_id, (" IDP_LOGIN_URL ") AS" \
    " sign_in_url FROM idps i WHERE NOT " IDP_IS_PLATFORM " ORDER BY i.name)"                       \
    " WHERE (sign_in_url IS NOT NULL) = ?"

struct db_stmt *idps_listed(struct fsm *f, bool agreed)
{
    struct db_stmt *st = db_prepare(f->db, LISTED);
    db_bind_int(st, agreed);
    return st;
}

#define ASKED_NOW "i.id, i.name, i.issuer, i.client_id, coalesce(i.ca, '') AS ca, i.local_allowed"

struct db_stmt *idp_named(struct fsm *f, const char *name)
{
    return fsm_select(
        f->db, "SELECT " ASKED_NOW " FROM idps i WHERE i.name = ? AND NOT " IDP_IS_PLATFORM, name);
}

struct db_stmt *idp_with_id(struct fsm *f, const char *id)
{
    return fsm_select(f->db,
                      "SELECT " ASKED_NOW ", " IDP_GROUPS_CLAIM
                      " AS groups_claim FROM idps i WHERE i.id = ?",
                      id);
}

#define OF_DEVICE                                                                                  \
    "SELECT " ASKED_NOW ", " IDP_TYPE " AS type, coalesce((" IDP_LOGIN_URL "), '') AS sign_in_url" \
    " FROM idps i JOIN admin_devices d ON d.idp_id = i.id WHERE d.public_key = ?"

struct db_stmt *idp_of_device(struct fsm *f, const char *key)
{
    return fsm_select(f->db, OF_DEVICE, key);
}

#define LOOKS                                                                                    \
    "SELECT " ASKED_NOW ", NOT EXISTS (SELECT 1 FROM idp_sightings WHERE idp_id ="  \
    " i.id AND node_id = ?1) OR (" IDP_CONFIRMATION_IS_OBSOLETE("i.id") ") AS unseen,"    \
    " coalesce((SELECT max(seen_at) FROM idp_sightings WHERE"   \
    " idp_id = i.id AND node_id NOT IN (?1, '')), 0) AS others_at FROM idps i"

struct db_stmt *idps_to_look_at(struct fsm *f, const char *self)
{
    return fsm_select(f->db, LOOKS " WHERE NOT " IDP_HAS_FIXED_KEYS " ORDER BY i.id", self);
}

struct db_stmt *idps_of_issuer(struct fsm *f, const char *issuer)
{
    return fsm_select(
        f->db, "SELECT id, NOT " IDP_HAS_FIXED_KEYS " AS fetched FROM idps i WHERE issuer = ?",
        issuer);
}

bool idp_seen_is_known(struct fsm *f, const struct idp_seen *b)
{
    struct db *db = f->db;
    char idp[UUID_TEXT_MAX], self[UUID_TEXT_MAX], hex[2 * IDP_KEY_DER_MAX + 1],
        address[IDP_URL_MAX + 1];
    struct mp_reader r;
    int64_t same = 0, all = 0;
    uuid_format(&b->idp_id, idp);
    uuid_format(&b->node_id, self);
    /* A change of the voters can complete the quorum without any new report. */
    if (fsm_exists(fsm_select(db, "SELECT 1 WHERE " IDP_CONFIRMATION_IS_OBSOLETE("?1"), idp)) ==
        1) {
        return false;
    }
    (void)snprintf(address, sizeof address, "%.*s", (int)b->address.len,
                   (const char *)b->address.data);
    mp_reader_init(&r, b->keys.raw);
    for (uint32_t i = 0; i <= b->keys.count; i++) {
        struct idp_key k = {.kid = blob_of("", 0)};
        if (i > 0 && msg_decode(&idp_key_desc, MSG_STRICT, mp_get_bin(&r, CMD_BODY_MAX), &k) != 0) {
            return false;
        }
        struct db_stmt *st = db_prepare(db, "SELECT 1 FROM idp_sightings WHERE idp_id = ? AND"
                                            " node_id = ? AND kid = ? AND value = ?");
        db_bind_text(st, idp);
        db_bind_text(st, self);
        db_bind_textn(st, (const char *)k.kid.data, k.kid.len);
        db_bind_text(st, i == 0 ? address : fsm_hex(k.public_key, hex));
        same += fsm_exists(st) == 1;
    }
    struct db_stmt *st = db_prepare(db, "SELECT count(*) FROM idp_sightings WHERE idp_id = ? AND"
                                        " node_id = ?");
    db_bind_text(st, idp);
    db_bind_text(st, self);
    return fsm_one_int(st, &all) >= 0 && all == same && same == (int64_t)b->keys.count + 1;
}
