#include "authority/nouns/identity/copied_key.h"

#include "authority/nouns/identity/device.h"
#include "authority/nouns/membership/computer.h"

/* clang-format off */
#define FACT(request, name) "iif(json_valid(" request ".reported_facts), json_extract(" request ".reported_facts, '$." name "'), NULL)"
/* Earlier versions and some systems omit a fact, so it counts only if the earlier request has it. */
#define FACT_CHANGED(name) "(" FACT("earlier", name) " <> coalesce(" FACT("later", name) ", ''))"

/* A computer may be renamed or its home moved while it is unused, so only the machine id counts after the certificate's expiry. */
#define JOINED_ELSEWHERE                                                                                     \
    "SELECT 1 FROM nodes n JOIN node_join_requests earlier ON earlier.approved_node_id = n.id"               \
    " JOIN node_join_requests later ON later.id = ?2 WHERE n.device_id = ?1 AND (" FACT_CHANGED("host")      \
    " OR ((" FACT_CHANGED("hostname") " OR " FACT_CHANGED("directory") ") AND EXISTS (SELECT 1 FROM"         \
    " node_identities i WHERE i.node_id = n.id AND i.certificate_not_after > ?3)))"
/* clang-format on */

int fsm_key_detect_copy(struct fsm_ctx *x, const char *device_id, const char *join_id)
{
    if (x->v->level < LEVEL_COPIED_KEYS) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db, JOINED_ELSEWHERE, device_id);
    db_bind_text(st, join_id);
    db_bind_int(st, x->now_ms + CLIENT_CLOCK_MARGIN_MS);
    const int found = fsm_exists(st);
    if (found <= 0) {
        return found;
    }
    st = fsm_select(x->db,
                    "UPDATE admin_devices SET copied_at = ?2 WHERE id = ?1 AND copied_at IS NULL",
                    device_id);
    db_bind_int(st, x->now_ms);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    return fsm_device_audit(x, "device_key_copied", device_id, blob_of(NULL, 0));
}

int fsm_key_was_copied(struct fsm_ctx *x, const char *device_id)
{
    if (x->v->level < LEVEL_COPIED_KEYS) {
        return 0;
    }
    return fsm_exists(fsm_select(
        x->db, "SELECT 1 FROM admin_devices WHERE id = ? AND copied_at IS NOT NULL", device_id));
}

struct db_stmt *devices_with_copied_key(struct db *db, int64_t now_ms)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT d.id, d.name, u.login FROM admin_devices d JOIN admin_users u"
            " ON u.id = d.user_id WHERE d.copied_at IS NOT NULL AND d.trust_state <> 'revoked'"
            " AND coalesce(d.expires_at > ?, 1) ORDER BY d.copied_at, d.id");
    db_bind_int(st, now_ms);
    return st;
}
