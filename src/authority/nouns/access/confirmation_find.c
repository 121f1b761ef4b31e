/* What a user can confirm, for the web console. The lists give no access. */
#include "authority/nouns/access/confirmation.h"

#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/membership/api_address.h"

#define COVERED_RESOURCES "FROM " COVERAGE_PAIRS " WHERE g.id = held.id AND NOT " COVERAGE_EXCLUDES

/* ?1 is the user, ?2 the organization to which the calling device is limited, and ?3 the time. */
/* clang-format off */
static const struct {
    const char *key, *sql;
} confirmation_lists[] = {
    {"grants",
     "SELECT held.*, (SELECT count(*) " COVERED_RESOURCES ") AS resource_count, (SELECT json_group_array(name) FROM (SELECT"
     " coalesce(nullif(r.organization_id, '') || '/', '') || r.name AS name " COVERED_RESOURCES " ORDER BY r.name LIMIT 20))"
     " AS resources FROM (SELECT g.id, g.name, " FSM_GRANT_QUALIFIED_TARGET " AS target,"
     " g.ssh_logins AS accounts, g.db_roles, g.kube_groups, g.confirm_ms FROM " COVERAGE_GRANTS_OF_USER("?1") " LEFT JOIN"
     " organization_resources r ON r.id = g.resource_id WHERE g.confirm_ms IS NOT NULL AND ?2 IN ('', " SQL_GRANT_ORGANIZATION ")"
     " AND ?3 ORDER BY target, g.id LIMIT 1000) held"},
    {"devices",
     "SELECT d.id, d.name, d.copied_at, coalesce(n.id, d.cluster_id) AS entry_node_id, n.name AS entry_node_name"
     " FROM admin_devices d LEFT JOIN"
     " nodes n ON n.enrollment_status = 'enrolled' AND n.id = coalesce((SELECT id FROM nodes WHERE device_id = d.id AND"
     " enrollment_status = 'enrolled'), d.node_id) AND NOT EXISTS (SELECT 1 FROM cluster_authorities WHERE node_id = n.id AND"
     " status <> 'removed') WHERE d.user_id = ?1 AND ?2 IN ('', d.organization_id) AND d.trust_state <> 'revoked' AND"
     " coalesce(d.expires_at > ?3, 1) AND d.gateway_node_id IS NULL ORDER BY d.name, d.id"},
    {"windows",
     "SELECT c.device_id, c.entry_node_id, c.grant_id, c.confirmed_at, " SQL_WINDOW_END " AS ends_at FROM admin_devices d JOIN"
     " access_confirmations c ON c.device_id = d.id JOIN access_grants g ON g.id = c.grant_id LEFT JOIN organization_resources r ON"
     " r.id = g.resource_id WHERE d.user_id = ?1 AND ?2 IN ('', " SQL_GRANT_ORGANIZATION ") AND ends_at > ?3"
     " ORDER BY ends_at DESC, c.id LIMIT 4096"},
};
/* clang-format on */

int confirmations_query(struct db *db, const char *user_id, const char *device_organization,
                        int64_t now_ms, struct mp_writer *w)
{
    char addresses[PEER_ADDRESSES_MAX + 1];
    int rc = api_addresses_for_peers(db, addresses);
    if (rc != 0) {
        return rc;
    }
    mp_put_map(w, 1 + ARRAY_SIZE(confirmation_lists));
    mp_put_str(w, "console_address");
    mp_put_strn(w, addresses, strcspn(addresses, ","));
    for (size_t i = 0; i < ARRAY_SIZE(confirmation_lists); i++) {
        uint32_t count = 0;
        mp_put_str(w, confirmation_lists[i].key);
        const size_t at = mp_list_begin(w);
        struct db_stmt *st = fsm_select(db, confirmation_lists[i].sql, user_id);
        db_bind_text(st, device_organization);
        db_bind_int(st, now_ms);
        for (; (rc = db_step(st)) == 1; count++) {
            fsm_doc_row(st, w);
        }
        db_done(st);
        if (rc != 0) {
            return rc;
        }
        mp_list_end(w, at, count);
    }
    return w->out->err;
}
