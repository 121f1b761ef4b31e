/* The result is part of the state digest. After a release, a change of these tables or of a command's field names
 * therefore needs a schema level. */
#include "authority/state/refusal_target.h"

#include "authority/state/command.h"

#define VALUE_MAX 128

/* Id fields whose object has a name. */
static const struct {
    const char *field, *sql;
} named_ids[] = {
    {"node_id", "SELECT name FROM nodes WHERE id = ?"},
    {"entry_node_id", "SELECT name FROM nodes WHERE id = ?"},
    {"egress_node_id", "SELECT name FROM nodes WHERE id = ?"},
    {"to_node_id", "SELECT name FROM nodes WHERE id = ?"},
    {"join_id", "SELECT node_name FROM node_join_requests WHERE id = ?"},
    {"group_id", "SELECT name FROM node_groups WHERE id = ?"},
    {"parent_group_id", "SELECT name FROM node_groups WHERE id = ?"},
    {"pool_id", "SELECT name FROM egress_pools WHERE id = ?"},
    {"egress_pool_id", "SELECT name FROM egress_pools WHERE id = ?"},
    {"user_id", "SELECT login FROM admin_users WHERE id = ?"},
    {"team_id", "SELECT name FROM teams WHERE id = ?"},
    {"idp_id", "SELECT name FROM idps WHERE id = ?"},
    {"resource_id", "SELECT name FROM organization_resources WHERE id = ?"},
    {"vpn_id", "SELECT name FROM organization_resources WHERE id = ?"},
    {"workload_id", "SELECT name FROM workloads WHERE id = ?"},
    {"release_id", "SELECT version FROM releases WHERE id = ?"},
};

/* Text fields that identify an object. Other text fields can hold prose or secrets. */
static const char *const naming_texts[] = {
    "name", "login", "organization_id", "role", "capability", "version", "gate"};

static int describe_id(struct fsm_ctx *x, const char *field, const void *id, bool requested,
                       char ret[VALUE_MAX])
{
    char text[UUID_TEXT_MAX];
    command_text(MSG_ID, id, text, sizeof text);
    for (size_t i = 0; i < ARRAY_SIZE(named_ids); i++) {
        if (strcmp(field, named_ids[i].field) == 0) {
            const int rc = fsm_one_text(fsm_select(x->db, named_ids[i].sql, text), ret, VALUE_MAX);
            if (rc != 0) {
                return rc < 0 ? rc : 0;
            }
        }
    }
    /* An id that the leader generated for a new object identifies nothing after the refusal. */
    (void)snprintf(ret, VALUE_MAX, "%s", requested ? text : "");
    return 0;
}

static void describe_text(const char *field, const struct blob *text, char ret[VALUE_MAX])
{
    for (size_t i = 0; i < ARRAY_SIZE(naming_texts); i++) {
        if (strcmp(field, naming_texts[i]) == 0 && text->len < VALUE_MAX) {
            command_text(MSG_STR, text, ret, VALUE_MAX);
        }
    }
}

static void append_item(struct buf *out, const char *field, const char *value)
{
    size_t len = strlen(field);
    if (len > 3 && strcmp(field + len - 3, "_id") == 0) {
        len -= 3;
    }
    buf_addf(out, "%s%.*s:%s", out->len == 0 ? "" : " ", (int)len, field, value);
}

static int add_objects(struct fsm_ctx *x, const void *body, struct fsm_json *j)
{
    const struct msg_desc *d = cmd_body_desc(x->cmd->kind);
    const struct asked *asked = &command_of(x->cmd->kind)->asked[0];
    int rc = 0;
    AUTO_BUF(target, (d->count + 1) * 2 * VALUE_MAX);
    for (size_t i = 0; rc == 0 && i < d->count; i++) {
        const struct msg_field *f = &d->fields[i];
        char value[VALUE_MAX] = "";
        if (f->type == MSG_ID) {
            const bool requested = i < asked->count && asked->fields[i].is != HOW_FRESH;
            rc = describe_id(x, f->name, command_field(d, i, body), requested, value);
        } else if (f->type == MSG_STR) {
            describe_text(f->name, command_field(d, i, body), value);
        }
        if (value[0] != '\0') {
            append_item(&target, f->name, value);
        }
    }
    if (rc == 0 && target.len > 0) {
        fsm_json_str(j, "target", buf_blob(&target));
    }
    return rc;
}

static struct blob path_of(struct blob target)
{
    const uint8_t *query = memchr(target.data, '?', target.len);
    return query == NULL ? target : blob_of(target.data, (size_t)(query - target.data));
}

int refusal_target_add(struct fsm_ctx *x, const void *body, struct fsm_json *j)
{
    if (x->cmd->person.len == 0) {
        return add_objects(x, body, j);
    }
    if (x->target.len > 0) {
        fsm_json_str(j, "target", path_of(x->target));
    }
    return 0;
}
