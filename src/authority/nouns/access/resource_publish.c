#include "authority/nouns/access/resource_publish.h"

#include "authority/nouns/access/resource.h"
#include "authority/nouns/access/resource_labels.h"

/* The approval has no id for the resource, so replicas derive one from the node's id. The time in its first bytes stays. */
static struct uuid resource_id_of(const struct uuid *node_id)
{
    enum { RANDOM_FROM = 9 };
    uint8_t hash[PKI_HASH_BYTES];
    struct uuid id = *node_id;
    pki_sha256(blob_of(node_id->b, sizeof node_id->b), hash);
    memcpy(id.b + RANDOM_FROM, hash, sizeof id.b - RANDOM_FROM);
    return id;
}

/* Sets ret to the cause, or to NULL if the resource can be created. */
static int find_obstacle(struct fsm_ctx *x, const char *name, const char **ret)
{
    int64_t count = 0;
    const int taken = fsm_exists(fsm_select(
        x->db, "SELECT 1 FROM organization_resources WHERE organization_id = '' AND name = ?",
        name));
    const int rc = taken < 0 ? taken : resources_count(x->db, &count);
    *ret = taken == 1               ? "a resource with that name already exists"
           : count >= RESOURCES_MAX ? "the cluster has reached its limit of resources"
                                    : NULL;
    return rc < 0 ? rc : 0;
}

static int report_obstacle(struct fsm_ctx *x, const struct published_host *host, const char *cause)
{
    char node_id[UUID_TEXT_MAX];
    struct fsm_json j;
    fsm_warn(x, "no SSH resource was published for node %s: %s", host->name, cause);
    fsm_json_begin(&j);
    fsm_json_text(&j, "resource_name", host->name);
    fsm_json_text(&j, "reason", cause);
    const struct fsm_audit a = {.event = "resource_publish_failed",
                                .subject_type = "node",
                                .subject_id = fsm_id(host->node_id, node_id)};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static int create(struct fsm_ctx *x, const struct published_host *host, const char *labels)
{
    char id[UUID_TEXT_MAX];
    struct mp_writer w;
    AUTO_BUF(list, LABELS_TEXT_MAX_BYTES + 8);
    mp_writer_init(&w, &list);
    mp_put_str(&w, labels);
    const struct resource_create b = {
        .resource_id = resource_id_of(host->node_id),
        .organization_id = blob_str(""),
        .name = blob_str(host->name),
        .protocol = blob_str("ssh"),
        .node_id = *host->node_id,
        .labels = {.raw = buf_blob(&list), .count = labels[0] == '\0' ? 0 : 1}};
    const int rc = fsm_resource_add(x, &b);
    if (rc != 0) {
        return rc;
    }
    return db_run(fsm_select(
        x->db, "UPDATE organization_resources SET published_node_id = node_id WHERE id = ?",
        fsm_id(&b.resource_id, id)));
}

int fsm_resource_publish(struct fsm_ctx *x, const struct published_host *host)
{
    char labels[LABELS_TEXT_MAX_BYTES + 1];
    const char *obstacle;
    int rc = fsm_one_text(
        fsm_select(x->db,
                   "SELECT coalesce(json_extract(t.scope, '$.labels'), '') FROM node_join_requests"
                   " r JOIN node_join_tokens t ON t.id = r.join_token_id WHERE r.id = ? AND"
                   " json_extract(t.scope, '$.publish_ssh')",
                   host->join_id),
        labels, sizeof labels);
    if (rc != 1) {
        return rc;
    }
    rc = find_obstacle(x, host->name, &obstacle);
    if (rc != 0) {
        return rc;
    }
    return obstacle != NULL ? report_obstacle(x, host, obstacle) : create(x, host, labels);
}

int fsm_resource_unpublish(struct fsm_ctx *x, const char *node_id, const char *reason)
{
    char id[UUID_TEXT_MAX];
    int rc = fsm_one_text(
        fsm_select(
            x->db,
            "SELECT id FROM organization_resources r WHERE published_node_id = ?1 AND node_id"
            " = ?1 AND NOT EXISTS (SELECT 1 FROM cluster_route_intents WHERE"
            " destination_kind = 'resource' AND destination_ref = r.id)",
            node_id),
        id, sizeof id);
    rc = rc == 1 ? fsm_resource_remove(x, id, reason) : rc;
    if (rc != 0) {
        return rc;
    }
    return db_run(fsm_select(
        x->db,
        "UPDATE organization_resources SET published_node_id = NULL WHERE published_node_id = ?",
        node_id));
}
