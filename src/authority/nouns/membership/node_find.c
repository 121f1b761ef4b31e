/* Nodes as the rest of the authority looks them up. Nothing here changes the state. */
#include "authority/nouns/membership/node.h"

#include "base/text.h"
#include "package/build.h"

uint64_t node_config_index(struct fsm *f, const struct uuid *node_id)
{
    char id[UUID_TEXT_MAX];
    return (uint64_t)fsm_number(
        fsm_select(f->db, "SELECT config_index FROM nodes WHERE id = ?", fsm_id(node_id, id)));
}

void node_address(struct db *db, const struct uuid *id, char out[ADDRESS_MAX_BYTES + 1])
{
    char text[UUID_TEXT_MAX];
    (void)fsm_one_text(fsm_select(db, "SELECT address FROM nodes WHERE id = ?", fsm_id(id, text)),
                       out, ADDRESS_MAX_BYTES + 1);
}

struct db_stmt *nodes_changed_since(struct db *db, uint64_t index)
{
    struct db_stmt *st = db_prepare(db, "SELECT id, config_index FROM nodes WHERE config_index > ?"
                                        " ORDER BY config_index");
    db_bind_int(st, (int64_t)index);
    return st;
}

uint64_t nodes_last_change(struct db *db)
{
    return (uint64_t)fsm_number(db_prepare(db, "SELECT max(config_index) FROM nodes"));
}

struct db_stmt *nodes_by_health(struct db *db)
{
    return db_prepare(db, "SELECT health_status, count(*) AS n FROM nodes"
                          " WHERE enrollment_status = 'enrolled'"
                          " GROUP BY health_status");
}

/* CROSS JOIN: few of ten thousand nodes are unwell, and only their memberships are looked up. */
#define UNWELL_NODES                                                                              \
    " FROM nodes n CROSS JOIN cluster_memberships m ON m.node_id = n.id WHERE"                     \
    " m.membership_status = 'active' AND n.device_id IS NULL AND n.health_status = ?1 AND n.id"    \
    " NOT IN (SELECT node_id FROM cluster_authorities WHERE status <> 'removed')"                 \
    " AND NOT " SQL_VERSION_IS_OUTDATED("n.agent_version")

struct db_stmt *nodes_unwell(struct db *db, const char *health)
{
    return fsm_select(
        db,
        "SELECT n.id, n.name, (SELECT group_concat(name, ', ') FROM (SELECT name FROM"
        " organization_resources WHERE node_id = n.id ORDER BY name LIMIT 3)) AS leads,"
        " (SELECT count(*) - 3 FROM organization_resources WHERE node_id = n.id) AS "
        "more" UNWELL_NODES " ORDER BY n.id",
        health);
}

int64_t nodes_unwell_count(struct db *db, const char *health)
{
    return fsm_number(fsm_select(db, "SELECT count(*)" UNWELL_NODES, health));
}

bool node_is_unwell(struct db *db, const char *health, const char *node_id)
{
    struct db_stmt *st = fsm_select(db, "SELECT 1" UNWELL_NODES " AND n.id = ?2", health);
    db_bind_text(st, node_id);
    return fsm_exists(st) == 1;
}

void node_version_get(struct db *db, const struct uuid *node_id, struct node_version *ret)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(
        db, "SELECT coalesce(agent_version, '') AS version, health_status FROM nodes WHERE id = ?",
        fsm_id(node_id, id));
    *ret = (struct node_version){.text = ""};
    if (db_step(st) == 1) {
        text_copy(ret->text, sizeof ret->text, blob_str(db_col_text(st, "version")));
        ret->is_outdated = build_is_outdated(blob_str(ret->text));
        ret->is_offline = strcmp(db_col_text(st, "health_status"), "stale") == 0;
    }
    db_done(st);
}

bool node_is_outdated(struct db *db, const struct uuid *node_id)
{
    struct node_version version;
    node_version_get(db, node_id, &version);
    return version.is_outdated;
}

#define OUTDATED_HOSTS                                                          \
    " FROM nodes n CROSS JOIN cluster_memberships m ON m.node_id = n.id WHERE"  \
    " m.membership_status = 'active' AND n.device_id IS NULL AND " SQL_VERSION_IS_OUTDATED("n.agent_version")

struct db_stmt *hosts_outdated(struct db *db)
{
    return db_prepare(db, "SELECT n.id, n.name, n.agent_version" OUTDATED_HOSTS " ORDER BY n.id");
}

size_t hosts_outdated_count(struct db *db)
{
    return (size_t)fsm_number(db_prepare(db, "SELECT count(*)" OUTDATED_HOSTS));
}
