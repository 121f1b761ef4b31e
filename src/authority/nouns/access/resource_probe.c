/* The section of a serving node's configuration that lets it probe resources beyond their ports (config_probe). */
#include "authority/nouns/access/resource_credential.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/node_config/told.h"
#include "wire/messages/probe_msg.h"
#include "wire/messages/ssh_login.h"

/* clang-format off */
#define CHECKS_ACCOUNTS "(r.check_interval_ms IS NOT NULL AND r.protocol = 'ssh' AND r.self_service IS NOT 1)"
#define IS_PROBED \
    "(r.credential_ref IS NOT NULL AND r.protocol <> 'network' OR " CHECKS_ACCOUNTS \
    " OR r.check_interval_ms IS NOT NULL AND r.tls_verify IS NOT NULL)"
#define PROBED_HERE \
    "SELECT id, name, protocol, target_ref, organization_id, tls_verify, " CHECKS_ACCOUNTS " AS checks_accounts," \
    " iif(" SQL_CREDENTIAL_IGNORED ", NULL, credential_ref) AS credential FROM organization_resources r WHERE id IN" \
    " (SELECT id FROM organization_resources r WHERE node_id = ?1 AND " IS_PROBED " UNION ALL SELECT r.id FROM" \
    " egress_pool_members m CROSS JOIN organization_resources r ON r.egress_pool_id = m.pool_id WHERE m.node_id = ?1" \
    " AND " IS_PROBED ") ORDER BY id LIMIT 1024"
/* clang-format on */
_Static_assert(CONFIG_PROBES_MAX == 1024, "the limit of PROBED_HERE");

/* Only permanent grants that name the resource count. A grant that selects many hosts may list accounts that only some have. */
static int find_checked_accounts(struct db *state, const char *resource_id,
                                 char ret[SSH_LOGINS_MAX_BYTES + 1])
{
    int rc;
    size_t count = 0;
    struct db_stmt *st = fsm_select(
        state,
        "SELECT DISTINCT ssh_logins FROM access_grants WHERE resource_id = ? AND expires_at IS NULL"
        " AND ssh_logins <> 'none' ORDER BY ssh_logins LIMIT 16",
        resource_id);
    while ((rc = db_step(st)) == 1) {
        struct blob rest = blob_str(db_col_text(st, "ssh_logins")), account;
        while (count < PROBE_ACCOUNTS_MAX && account_list_next(&rest, &account)) {
            if (ssh_login_is_valid(account) && account.data[0] != '+' &&
                !account_list_has(blob_str(ret), account)) {
                count += account_list_add(ret, SSH_LOGINS_MAX_BYTES, account);
            }
        }
    }
    db_done(st);
    return rc;
}

static int put_probe_row(struct db *state, struct db_stmt *row, struct buf *raw, uint32_t *count)
{
    char accounts[SSH_LOGINS_MAX_BYTES + 1] = "";
    const char *id = db_col_text(row, "id");
    int rc;
    if (db_col_int(row, "checks_accounts") != 0 &&
        (rc = find_checked_accounts(state, id, accounts)) != 0) {
        return rc;
    }
    struct config_probe p = {.name = blob_str(db_col_text(row, "name")),
                             .protocol = blob_str(db_col_text(row, "protocol")),
                             .target = blob_str(db_col_text(row, "target_ref")),
                             .organization = blob_str(db_col_text(row, "organization_id")),
                             .credential = blob_str(db_col_text(row, "credential")),
                             .tls_verify = blob_str(db_col_text(row, "tls_verify")),
                             .accounts = blob_str(accounts)};
    if (uuid_parse(id, &p.resource_id) != 0) {
        return -ERR_CORRUPT;
    }
    msg_list_add(&config_probe_desc, &p, raw, count);
    return 0;
}

static int cut_probes(struct db *state, unsigned level, const char *id, struct config_body *ret,
                      struct buf *raw)
{
    (void)level;
    return told_rows(state, PROBED_HERE, id, put_probe_row, raw, &ret->probes);
}

/* The serving nodes of the resources r that meet the condition. */
#define NODES_THAT_SERVE(condition)                                                             \
    "SELECT node_id FROM organization_resources r WHERE node_id IS NOT NULL AND " condition     \
    " UNION SELECT m.node_id FROM organization_resources r JOIN egress_pool_members m ON"       \
    " m.pool_id = r.egress_pool_id WHERE " condition " ORDER BY 1"

int fsm_tell_resource_probes(struct fsm_ctx *x)
{
    x->telling = true;
    const int rc = fsm_nodes_config(x, db_prepare(x->db, NODES_THAT_SERVE(IS_PROBED)));
    x->telling = false;
    return rc;
}

static int notify_of_probed_resource(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    if (told_is_null(v, "credential_ref") && told_is_null(v, "check_interval_ms")) {
        return 0;
    }
    const int rc = fsm_node_config(x, told_text(v, "node_id", id));
    if (rc != 0) {
        return rc;
    }
    return fsm_nodes_config(
        x, fsm_select(x->db, "SELECT node_id FROM egress_pool_members WHERE pool_id = ?",
                      told_text(v, "egress_pool_id", id)));
}

static int notify_of_checked_account(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    if (told_is_null(v, "ssh_logins") || !told_is_null(v, "expires_at")) {
        return 0;
    }
    return fsm_nodes_config(x, fsm_select(x->db, NODES_THAT_SERVE("r.id = ?1 AND " CHECKS_ACCOUNTS),
                                          told_text(v, "resource_id", id)));
}

static const struct told_way probe_ways[] = {
    {"organization_resources",
     " id organization_id name protocol target_ref credential_ref has_roles tls_verify node_id"
     " egress_pool_id check_interval_ms self_service ",
     notify_of_probed_resource},
    {"access_grants", " resource_id ssh_logins expires_at ", notify_of_checked_account},
    {0},
};

const struct telling resource_probe_telling = {
    .since = LEVEL_RESOURCE_PROBES, .cut = cut_probes, .ways = probe_ways};
