/* Session risk: when an accredited device needs step-up authentication after all, and when a device may add a first factor.
 *
 * The client address is reported by one authority and cannot be verified. It therefore only ever adds a confirmation: a device that
 * is not accredited gains nothing from a known network. */
#include "authority/state/fsm_impl.h"
#include "authority/state/step_up.h"

#include <arpa/inet.h>

#define KNOWN_NETWORKS_MAX 8
#define NETWORK_TEXT_MAX 16

/* The /24 of an IPv4 address or the /48 of an IPv6 address, in hex. It is "" for any other text. */
static void network_of(struct blob address, char ret[NETWORK_TEXT_MAX])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    char text[ADDRESS_MAX_BYTES + 1];
    uint8_t bytes[16];
    if (address.len >= 2 && address.data[0] == '[') {
        address = blob_of(address.data + 1, address.len - 2);
    }
    text_copy(text, sizeof text, address);
    text[strcspn(text, "%")] = '\0';
    if (inet_pton(AF_INET, text, bytes) == 1) {
        hex_encode(bytes, 3, ret);
    } else if (inet_pton(AF_INET6, text, bytes) != 1) {
        ret[0] = '\0';
    } else if (memcmp(bytes, mapped, sizeof mapped) == 0) {
        hex_encode(bytes + sizeof mapped, 3, ret);
    } else {
        hex_encode(bytes, 6, ret);
    }
}

#define TRUST_29                                                                               \
    "SELECT accredited_at IS NOT NULL AS accredited, 0 AS accredited_at, 0 * length(?2) AS"    \
    " network_used_at, 0 AS enrolled_at FROM admin_devices WHERE public_key = ?1"
/* Only a device that a one-time code bound has a node_id. */
#define TRUST                                                                                  \
    "SELECT accredited_at IS NOT NULL AS accredited, accredited_at, (SELECT value FROM"        \
    " json_each(coalesce(known_networks, '{}')) WHERE key = ?2) AS network_used_at,"           \
    " iif(node_id IS NULL, 0, created_at) AS enrolled_at FROM admin_devices WHERE public_key = ?1"

static bool is_recent(int64_t at_ms, int64_t now_ms, int64_t life_ms)
{
    return at_ms != 0 && now_ms - at_ms <= life_ms;
}

int device_trust_get(struct db *db, unsigned level, const struct step_up_device *device,
                     bool mfa_required, struct device_trust *ret)
{
    struct device_trust trust = {.waives_step_up = false};
    char key[HEX32];
    char network[NETWORK_TEXT_MAX];
    network_of(device->address, network);
    struct db_stmt *st = fsm_select(db, level >= LEVEL_DEVICE_NETWORKS ? TRUST : TRUST_29,
                                    fsm_hex(device->key, key));
    db_bind_text(st, network);
    int rc = db_step(st);
    if (rc == 1) {
        const int64_t now_ms = device->now_ms;
        const bool low_risk = is_recent(db_col_int(st, "accredited_at"), now_ms,
                                        ACCREDITATION_LIFE_MS) &&
                              is_recent(db_col_int(st, "network_used_at"), now_ms,
                                        KNOWN_NETWORK_LIFE_MS);
        trust.waives_step_up = db_col_int(st, "accredited") != 0 && (!mfa_required || low_risk);
        trust.may_enroll = is_recent(db_col_int(st, "enrolled_at"), now_ms, ENROLLMENT_WINDOW_MS);
        trust.newly_accredited = is_recent(db_col_int(st, "accredited_at"), now_ms,
                                           ENROLLMENT_WINDOW_MS);
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    *ret = trust;
    return 0;
}

int device_trust_note_network(struct db *db, unsigned level, const struct step_up_device *device)
{
    char key[HEX32];
    char network[NETWORK_TEXT_MAX];
    network_of(device->address, network);
    if (level < LEVEL_DEVICE_NETWORKS || network[0] == '\0') {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        db,
        "UPDATE admin_devices SET known_networks = (SELECT json_group_object(key, value) FROM"
        " (SELECT ?2 AS key, ?3 AS value UNION ALL SELECT key, value FROM"
        " json_each(coalesce(known_networks, '{}')) WHERE key <> ?2 ORDER BY 2 DESC, 1 LIMIT ?4))"
        " WHERE public_key = ?1 AND accredited_at IS NOT NULL",
        fsm_hex(device->key, key));
    db_bind_text(st, network);
    db_bind_int(st, device->now_ms);
    db_bind_int(st, KNOWN_NETWORKS_MAX);
    return db_run(st);
}
