/* What the sections of a signed configuration hold. Each is decoded once when a configuration comes, so that the part of the node
 * that reads it finds nothing broken. A part that needs another section adds the field in wire/node_msg.h and the row here. */
#include "agent/config.h"

#define SECTION_AT(section) .at = offsetof(struct config_body, section)
#define MESSAGE(section, type) {SECTION_AT(section), .kind = &type##_desc, .single = true}
#define ROWS(section, type) {SECTION_AT(section), .kind = &type##_desc}
/* Rows that have a list of node ids. */
#define ROWS_WITH(section, type, list) \
    {SECTION_AT(section), .kind = &type##_desc, .ids = offsetof(struct type, list)}
#define FINGERPRINTS(section) {SECTION_AT(section)}

const struct config_section config_sections[] = {
    MESSAGE(mesh, config_own_mesh),
    MESSAGE(release, config_release),
    ROWS(authorities, config_authority),
    ROWS(roles, config_role),
    ROWS(peers, config_peer),
    ROWS(lease_peers, config_peer),
    ROWS(keepers, config_peer),
    ROWS(relays, config_relay),
    ROWS(organization_relays, config_relay),
    ROWS(leases, config_lease),
    ROWS(workspaces, config_workspace),
    ROWS(checks, config_check),
    ROWS(probes, config_probe),
    ROWS(accounts, config_account),
    ROWS(qos, config_qos),
    ROWS(resources, config_resource),
    ROWS_WITH(intents, config_intent, destinations),
    ROWS_WITH(all_intents, config_intent, destinations),
    ROWS_WITH(pools, config_pool, members),
    ROWS_WITH(all_pools, config_pool, members),
    FINGERPRINTS(revocations),
    FINGERPRINTS(retired_issuers),
    FINGERPRINTS(disabled_keys),
    {.at = 0},
};
