#include "authority/nouns/operations/security_warnings.h"

#include "authority/nouns/identity/device.h"
#include "authority/nouns/membership/gate_settings.h"

#define TOLERANT_VOTERS_MIN 3

static const char warnings_sql[] =
    "SELECT 'local_admin_full' AS kind, 'the local admin socket is writable, so one compromised"
    " authority can grant itself every account; the fix invalidates unused invite codes, and the"
    " keys and rules of service accounts' AS detail,"
    " 'sudo rap cluster update --local-admin read-only --owner-dir DIR' AS next"
    " WHERE ?1 AND NOT EXISTS (SELECT 1 FROM local_admin_settings WHERE read_only)"
    " UNION ALL SELECT 'authority_exposed', 'authority ' || n.name || ' serves resources or the web"
    " ingress, so their traffic reaches the process that holds its keys',"
    " 'move them to a node that is not an authority'"
    " FROM cluster_authorities a CROSS JOIN nodes n ON n.id = a.node_id WHERE a.status <> 'removed'"
    " AND ?1 AND EXISTS (SELECT 1 FROM organization_resources WHERE node_id = n.id"
    "  UNION ALL SELECT 1 FROM egress_pool_members p JOIN organization_resources r"
    "   ON r.egress_pool_id = p.pool_id WHERE p.node_id = n.id"
    "  UNION ALL SELECT 1 FROM node_role_assignments"
    "   WHERE node_id = n.id AND role = 'web-ingress' AND status = 'active')"
    " UNION ALL SELECT 'gate_off', 'nodes answer UDP handshakes from any host, although every node,"
    " client device and join token has the gate key', 'rap cluster update --gate on' WHERE ?2"
    " UNION ALL SELECT kind, title || '. ' || detail, next FROM cluster_alerts"
    " WHERE kind IN ('keyless_ssh', 'node_outdated') AND ended_at IS NULL"
    " ORDER BY kind DESC, detail";

void security_warnings_put(struct fsm *f, unsigned voters, int64_t now_ms, struct mp_writer *w)
{
    uint32_t count = 0;
    const size_t at = mp_list_begin(w);
    struct db_stmt *st = db_prepare(fsm_db(f), warnings_sql);
    db_bind_int(st, voters >= TOLERANT_VOTERS_MIN && owner_is_logged_in(f, now_ms));
    struct gate_settings gate;
    db_bind_int(st, gate_settings_get(fsm_db(f), fsm_level(f), &gate) == 0 && !gate.enforced &&
                        !gate.turns_on && gate_key_is_everywhere(fsm_db(f), &gate, now_ms));
    for (; db_step(st) == 1; count++) {
        struct mp_doc d;
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "kind", db_col_text(st, "kind"));
        mp_doc_str(w, &d, "detail", db_col_text(st, "detail"));
        mp_doc_str(w, &d, "next", db_col_text(st, "next"));
        mp_doc_end(w, &d);
    }
    db_done(st);
    mp_list_end(w, at, count);
}
