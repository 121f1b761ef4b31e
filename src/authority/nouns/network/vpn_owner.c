/* Who leads to a network now, as the state has it. */
#include "authority/nouns/network/vpn_owner.h"

#define OWNER                                                                                       \
    "SELECT v.token, v.owner_node_id = ?2 AS owner, v.desired_state IS 'disabled' AS disabled,"     \
    " EXISTS (SELECT 1 FROM egress_pool_members WHERE pool_id = r.egress_pool_id AND node_id = ?2)" \
    " AS member FROM vpn_connections v JOIN organization_resources r ON r.id = v.id WHERE v.id = ?1"

int vpn_owner_find(struct fsm *f, const struct vpn_ask *ask, struct vpn_row *ret)
{
    char vpn[UUID_TEXT_MAX], node[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(f->db, OWNER);
    db_bind_text(st, fsm_id(&ask->vpn_id, vpn));
    db_bind_text(st, fsm_id(&ask->node_id, node));
    int rc = db_step(st);
    if (rc == 1) {
        const bool disabled = db_col_int(st, "disabled") != 0;
        *ret = (struct vpn_row){.token = (uint64_t)db_col_int(st, "token"),
                                .owner = !disabled && db_col_int(st, "owner") != 0,
                                .member = db_col_int(st, "member") != 0,
                                .disabled = disabled};
    }
    db_done(st);
    return rc == 1 ? 0 : rc == 0 ? -ERR_NOT_FOUND : rc;
}
