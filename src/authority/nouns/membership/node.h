/* What others ask of nodes. */
#ifndef RAP_AUTHORITY_NOUN_NODE_H
#define RAP_AUTHORITY_NOUN_NODE_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

#define FSM_SQL_NODE_(health)                                                                  \
    "SELECT n.id, n.name, n.fingerprint, n.enrollment_status, " health                         \
    " n.identity_state, m.membership_status,"                                                  \
    " (SELECT json_group_array(role) FROM (SELECT DISTINCT role FROM node_role_assignments"    \
    "   WHERE node_id = n.id AND status = 'active' ORDER BY role)) AS roles,"                  \
    " (SELECT json_group_array(capability) FROM (SELECT capability FROM node_capabilities"     \
    "   WHERE node_id = n.id ORDER BY capability)) AS capabilities,"                           \
    " n.address, n.agent_version, i.certificate_serial, i.certificate_not_before,"             \
    " i.certificate_not_after, i.certificate_not_after AS certificate_expires_at,"              \
    " m.joined_at, m.last_seen_at, n.facts,"                                                   \
    " EXISTS (SELECT 1 FROM cluster_authorities a"                                             \
    "   WHERE a.node_id = n.id AND a.status <> 'removed') AS authority"                        \
    " FROM nodes n JOIN cluster_memberships m ON m.node_id = n.id"                             \
    " LEFT JOIN node_identities i ON i.node_id = n.id AND i.identity_status = 'active'"
#define FSM_SQL_NODE FSM_SQL_NODE_("n.health_status,")
/* For queries. Answers to commands are state, and keep FSM_SQL_NODE. The health of a node that is not active is
 * 'unknown', because nobody listens to such a node. */
#define FSM_SQL_NODE_HEALTH_NOW_ \
    "CASE m.membership_status WHEN 'active' THEN n.health_status ELSE 'unknown' END AS health_status,"
/* Also the name of the release whose number the node has reported, and its transport. */
#define FSM_SQL_NODE_WITH_RELEASE                                                              \
    FSM_SQL_NODE_(FSM_SQL_NODE_HEALTH_NOW_ " (SELECT version FROM releases WHERE number > 0"   \
                  " AND number = CASE WHEN json_valid(n.facts) THEN"                           \
                  " CAST(json_extract(n.facts, '$.build') AS INTEGER) END) AS \"release\","    \
                  " CASE WHEN m.membership_status <> 'active' OR n.health_status IN ('stale'," \
                  " 'unknown') THEN NULL WHEN iif(json_valid(n.facts), json_extract(n.facts,"  \
                  " '$.transport'), NULL) = 'https' THEN 'https' ELSE 'udp' END AS transport, n.approved_at,")

/* Notes that a node's own configuration changed, for example its roles or its name. From LEVEL_29 on the changed rows
 * decide who is told (told.c), and what a command notes by this function has no effect. */
int fsm_node_config(struct fsm_ctx *x, const char *node_id);
/* Call when something about this node changed that every node is told of relays. Does nothing unless the node is a
 * relay. */
int fsm_note_relay(struct fsm_ctx *x, const char *node_id);
struct fsm_new_node {
    const char *id;
    struct blob name;
    struct blob fingerprint; /* 32 bytes */
    struct blob address;
    struct blob facts;
    /* It may still become a client node. The caller then calls fsm_intents_follow. */
    bool kind_unknown;
};
/* The node and its active membership. */
int fsm_node_insert(struct fsm_ctx *x, const struct fsm_new_node *n);
/* Deletes a node that was shut out, so that no list shows it. */
int fsm_node_forget(struct fsm_ctx *x, const char *node_id);
uint64_t node_config_index(struct fsm *f, const struct uuid *node_id);
/* The address that the node reported; "" when it reported none. */
void node_address(struct db *db, const struct uuid *id, char out[ADDRESS_MAX_BYTES + 1]);
/* The nodes whose own configuration changed after this index, in that order: id, config_index. */
struct db_stmt *nodes_changed_since(struct db *db, uint64_t index);
/* The highest config_index of any node. */
uint64_t nodes_last_change(struct db *db);
/* How many enrolled nodes there are of each health: health_status, n. */
struct db_stmt *nodes_by_health(struct db *db);
/* The active hosts of this health that are no authorities: id, name, leads (the names of up to three resources behind
 * the host) and more (how many others there are). This function and the next two need LEVEL_29. */
struct db_stmt *nodes_unwell(struct db *db, const char *health);
int64_t nodes_unwell_count(struct db *db, const char *health);
bool node_is_unwell(struct db *db, const char *health, const char *node_id);

/* What the state knows about the program of a node or a client. */
struct node_version {
    char text[33]; /* as last reported; "": unknown, as for most clients */
    bool is_outdated, is_offline;
};
void node_version_get(struct db *db, const struct uuid *node_id, struct node_version *ret);
bool node_is_outdated(struct db *db, const struct uuid *node_id);
/* The active hosts whose last reported version is outdated: id, name, agent_version. nodes_unwell omits them. */
struct db_stmt *hosts_outdated(struct db *db);
size_t hosts_outdated_count(struct db *db);

#endif
