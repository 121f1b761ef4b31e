/* The labels of resources. Grants select resources by label, so a label is an access decision of a cluster administrator. */
#include "authority/nouns/access/resource_labels.h"

#include "authority/nouns/access/rule_set.h"
#include "authority/nouns/access/resource.h"
#include "authority/nouns/access/resource_relabel.h"
#include "authority/state/command.h"

static int parse_list(struct fsm_ctx *x, const struct mp_list *list, enum labels_syntax syntax,
                      struct labels *ret)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_reader r;
    int rc = 0;
    ret->count = 0;
    mp_reader_init(&r, list->raw);
    for (uint32_t i = 0; rc == 0 && i < list->count; i++) {
        const struct blob text = mp_get_str(&r, CMD_BODY_MAX);
        rc = labels_parse(ret, r.err == 0 ? text : blob_str(""), syntax, &em);
    }
    return rc == 0 ? 0 : fsm_refuse(x, -ERR_INVALID, WHY_NEW(label_invalid), "%s", em.text);
}

int fsm_labels_read(struct fsm_ctx *x, const struct mp_list *list,
                    char ret[LABELS_TEXT_MAX_BYTES + 1])
{
    struct labels set;
    const int rc = parse_list(x, list, LABELS_PAIRS, &set);
    ret[0] = '\0';
    if (rc == 0) {
        labels_format(&set, ret);
    }
    return rc;
}

static int store(struct fsm_ctx *x, const char *resource_id, const char *labels)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE organization_resources SET labels = ?, updated_at = ? WHERE id = ?");
    db_bind_opt(st, blob_str(labels));
    db_bind_int(st, x->now_ms);
    db_bind_text(st, resource_id);
    return db_run(st);
}

int fsm_resource_labels_init(struct fsm_ctx *x, const char *resource_id, const struct mp_list *list)
{
    char labels[LABELS_TEXT_MAX_BYTES + 1];
    if (list->count == 0) {
        return 0;
    }
    if (x->person.delegated) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(label_requires_cluster_admin),
                          "only a cluster administrator can use --label, because labels decide "
                          "which grants apply");
    }
    const int rc = fsm_labels_read(x, list, labels);
    return rc != 0 ? rc : store(x, resource_id, labels);
}

int fsm_resource_labels_audit(struct fsm_ctx *x, const char *resource_id, struct fsm_json *j)
{
    char labels[LABELS_TEXT_MAX_BYTES + 1];
    const int rc = fsm_one_text(
        fsm_select(x->db,
                   "SELECT labels FROM organization_resources WHERE id = ? AND labels IS NOT NULL",
                   resource_id),
        labels, sizeof labels);
    if (rc == 1) {
        fsm_json_text(j, "labels", labels);
    }
    return rc < 0 ? rc : 0;
}

struct labelled_resource {
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char labels[LABELS_TEXT_MAX_BYTES + 1];
};

static int load(struct fsm_ctx *x, const struct uuid *id, struct labelled_resource *ret)
{
    struct db_stmt *st = fsm_select(
        x->db, "SELECT name, organization_id, labels FROM organization_resources WHERE id = ?",
        fsm_id(id, ret->id));
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->name, sizeof ret->name, blob_str(db_col_text(st, "name")));
        text_copy(ret->organization, sizeof ret->organization,
                  blob_str(db_col_text(st, "organization_id")));
        text_copy(ret->labels, sizeof ret->labels, blob_str(db_col_text(st, "labels")));
    }
    db_done(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(resource_not_found, ret->id),
                          "there is no resource %s: see `rap resource list`", ret->id);
    }
    return rc < 0 ? rc : 0;
}

static int apply_changes(struct fsm_ctx *x, const struct resource_label *b, const char *before,
                         char ret[LABELS_TEXT_MAX_BYTES + 1])
{
    struct errmsg em = ERRMSG_INIT;
    struct labels set = {.count = 0};
    struct labels changes;
    const int rc = parse_list(x, &b->labels, LABELS_CHANGES, &changes);
    if (rc != 0) {
        return rc;
    }
    if (!b->replace && before[0] != '\0' &&
        labels_parse(&set, blob_str(before), LABELS_PAIRS, &em) != 0) {
        return -ERR_CORRUPT;
    }
    if (labels_apply(&set, &changes, &em) != 0) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(label_limit_reached),
                          "a resource can have at most %d labels; remove one with KEY-",
                          LABELS_MAX);
    }
    labels_format(&set, ret);
    return 0;
}

static int audit_labels(struct fsm_ctx *x, const struct labelled_resource *before,
                        const char *labels)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "name", before->name);
    fsm_json_text(&j, "labels", labels);
    fsm_json_text(&j, "labels_before", before->labels);
    const struct fsm_audit a = {
        .event = "resource_labelled",
        .subject_type = "resource",
        .subject_id = before->id,
        .organization_id = before->organization[0] == '\0' ? NULL : before->organization};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

int fsm_resource_enforce_labels(struct fsm_ctx *x, const char *resource_id)
{
    return access_revoke(x, &(struct revocation){.kind = REVOKE_RELABELLED, .id = resource_id});
}

static int judge_label(struct prepare *p, const void *body)
{
    const struct resource_label *b = body;
    return b->labels.count > 0 || b->replace
               ? 0
               : errmsg_set(p->em, -ERR_INVALID,
                            "no labels specified: write KEY=VALUE to set a label, or KEY- to "
                            "remove it");
}

COMMAND(resource_label, IN_CLUSTER, WIDENS, .judge = judge_label,
        .asked = {ASKED(resource_label, resource, label, AT(resource_id, resources),
                        LIST(labels, "labels"), FLAG(replace, "replace"))});

int fsm_resource_relabel(struct fsm_ctx *x, const struct resource_label *b)
{
    struct labelled_resource resource;
    char labels[LABELS_TEXT_MAX_BYTES + 1];
    int rc = load(x, &b->resource_id, &resource);
    rc = rc != 0 ? rc : apply_changes(x, b, resource.labels, labels);
    if (rc == 0 && strcmp(labels, resource.labels) != 0) {
        rc = store(x, resource.id, labels);
        rc = rc != 0 ? rc : audit_labels(x, &resource, labels);
    }
    return rc;
}

int fsm_resource_label(struct fsm_ctx *x, const struct resource_label *b)
{
    char id[UUID_TEXT_MAX];
    int rc = fsm_resource_relabel(x, b);
    if (rc == 0) {
        rc = fsm_resource_enforce_labels(x, fsm_id(&b->resource_id, id));
    }
    return rc != 0 ? rc : fsm_resource_put(x, id);
}
