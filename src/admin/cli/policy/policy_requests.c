#include "admin/cli/policy/policy_requests.h"

#include "admin/cli/cli_util.h"
#include "admin/cli/policy/policy_grants.h"
#include "json/json.h"
#include "wire/node_msg.h"

struct request {
    const struct method *method;
    struct buf fields;
    struct mp_writer w;
    struct mp_doc d;
};

void policy_requests_init(struct policy_requests *r)
{
    *r = (struct policy_requests){.oversized = POLICY_NONE};
    for (size_t i = 0; i < PHASE_COUNT; i++) {
        buf_init(&r->phases[i], POLICY_OBJECTS_MAX_BYTES);
    }
}

void policy_requests_fini(struct policy_requests *r)
{
    for (size_t i = 0; i < PHASE_COUNT; i++) {
        buf_fini(&r->phases[i]);
    }
}

static void request_begin(struct request *q, const struct method *m)
{
    q->method = m;
    buf_init(&q->fields, POLICY_OBJECTS_MAX_BYTES);
    mp_writer_init(&q->w, &q->fields);
    mp_doc_begin(&q->w, &q->d);
}

static void request_text(struct request *q, const char *field, struct blob text)
{
    mp_doc_key(&q->w, &q->d, field);
    mp_put_strn(&q->w, text.len == 0 ? "" : (const char *)text.data, text.len);
}

static void request_end(struct policy_requests *r, enum policy_phase phase, struct request *q,
                        const char *id)
{
    const char *path = q->method->path;
    const size_t head = strcspn(path, "{");
    AUTO_BUF(target, CLI_PATH_MAX);
    AUTO_BUF(json, POLICY_OBJECTS_MAX_BYTES);
    buf_add(&target, path, head);
    if (path[head] != '\0') {
        client_segment(&target, id);
        buf_add_str(&target, strchr(path, '}') + 1);
    }
    mp_doc_end(&q->w, &q->d);
    if ((q->d.count > 0 && json_from_doc(buf_blob(&q->fields), 0, &json) != 0) ||
        json.len > CMD_BODY_MAX || target.len > PERSON_TARGET_MAX) {
        r->oversized = r->change;
    }
    const struct policy_request request = {.change = r->change,
                                           .method = blob_str(q->method->name),
                                           .target = buf_blob(&target),
                                           .body = buf_blob(&json)};
    msg_list_add(&policy_request_desc, &request, &r->phases[phase], &r->count);
    buf_fini(&q->fields);
}

/* --- options --- */

static void put_list(struct request *q, const char *field, const char *set)
{
    struct blob item;
    uint32_t count = 0;
    mp_doc_key(&q->w, &q->d, field);
    const size_t at = mp_list_begin(&q->w);
    for (; policy_set_next(&set, &item); count++) {
        mp_put_strn(&q->w, (const char *)item.data, item.len);
    }
    mp_list_end(&q->w, at, count);
}

/* A bare name could also mean a resource of an organization, and "/NAME" cannot. */
static char *resource_reference(const char *name)
{
    return xasprintf("%s%s", strpbrk(name, "/*") == NULL ? "/" : "", name);
}

static void put_option(struct request *q, const struct method_field *f, const char *value)
{
    switch (f->type) {
        case METHOD_STRS:
            put_list(q, f->name, value);
            return;
        case METHOD_BOOL:
            mp_doc_bool(&q->w, &q->d, f->name, strcmp(value, "true") == 0);
            return;
        case METHOD_UINT:
            mp_doc_int(&q->w, &q->d, f->name, strtol(value, NULL, 10));
            return;
        case METHOD_STR:
        case METHOD_DURATION:
        case METHOD_REQUESTS:
            break;
    }
    char *text = strcmp(f->name, "resource") == 0 ? resource_reference(value) : xstrdup(value);
    for (char *c = strchr(text, '\n'); c != NULL; c = strchr(c, '\n')) {
        *c = ',';
    }
    mp_doc_str(&q->w, &q->d, f->name, text);
    free(text);
}

static bool differs(const struct policy_object *a, const struct policy_object *b, const char *key)
{
    return strcmp(policy_value(a, key), policy_value(b, key)) != 0;
}

static bool is_retargeted(const struct policy_object *current, const struct policy_object *wanted)
{
    return wanted->kind == POLICY_GRANT &&
           (differs(current, wanted, "resource") || differs(current, wanted, "labels"));
}

const char *policy_fixed_key(const struct policy_object *current,
                             const struct policy_object *wanted)
{
    const struct policy_schema *s = policy_schema_of(wanted->kind);
    for (size_t i = 0; i < s->key_count; i++) {
        const struct policy_key *key = &s->keys[i];
        if (key->update == POLICY_BY_SET && !policy_value_equal(current, wanted, i) &&
            (key->set == NULL || (wanted->values[i] == NULL && key->reset == NULL))) {
            return key->name;
        }
    }
    const bool site_to_site = policy_value(wanted, "network")[0] != '\0';
    return site_to_site && is_retargeted(current, wanted) ? "resource" : NULL;
}

bool policy_only_loses_members_or_roles(const struct policy_object *current,
                                        const struct policy_object *wanted)
{
    const struct policy_schema *s = policy_schema_of(current->kind);
    for (size_t i = 0; i < s->key_count; i++) {
        const enum policy_update by = s->keys[i].update;
        const bool gives_rights = by == POLICY_BY_USER_ROLE || by == POLICY_BY_TEAM_MEMBER ||
                                  by == POLICY_BY_NODE_ROLE || by == POLICY_BY_POOL_MEMBER;
        if (gives_rights ? !policy_set_includes(current->values[i], wanted->values[i])
                         : !policy_value_equal(current, wanted, i)) {
            return false;
        }
    }
    return true;
}

/* The grants whose --record requires the credential must change first. */
static void request_credential_removal(struct policy_requests *r, const char *id)
{
    struct request q;
    request_begin(&q, METHOD(resource, set));
    request_text(&q, "credential_ref", blob_str("none"));
    request_end(r, PHASE_REMOVE_ITEMS, &q, id);
}

static void request_set(struct policy_requests *r, const struct policy_object *current,
                        const struct policy_object *wanted, const char *id)
{
    const struct policy_schema *s = policy_schema_of(wanted->kind);
    struct request q;
    request_begin(&q, s->set);
    AUTO_BUF(unset, CMD_BODY_MAX);
    if (current->name[0] == '\0') {
        request_text(&q, "name", blob_str(wanted->name));
    }
    for (size_t i = 0; i < s->key_count; i++) {
        const struct policy_key *key = &s->keys[i];
        const char *value = wanted->values[i];
        if (strcmp(key->name, "resource") == 0 && is_retargeted(current, wanted)) {
            put_option(&q, key->set, value == NULL ? "*" : value);
        } else if (key->update != POLICY_BY_SET || policy_value_equal(current, wanted, i)) {
            continue;
        } else if (value == NULL && strcmp(key->name, "credential") == 0 &&
                   policy_resource_has_roles(current) && !differs(current, wanted, "protocol") &&
                   !differs(current, wanted, "target")) {
            request_credential_removal(r, id);
        } else if (value == NULL && s->has_unset && key->type != POLICY_FLAG) {
            buf_addf(&unset, "%s\n", key->reset);
        } else if (value != NULL || key->reset[0] != '\0') {
            put_option(&q, key->set, value != NULL ? value : key->reset);
        }
    }
    if (unset.len > 0) {
        put_list(&q, "unset", buf_cstr(&unset));
    }
    if (q.d.count > 0) {
        request_end(r, wanted->kind == POLICY_GRANT ? PHASE_EDIT_GRANTS : PHASE_ADD, &q, id);
    } else {
        buf_fini(&q.fields);
    }
}

/* --- keys that have their own commands --- */

/* The role is ROLE or ROLE@ORGANIZATION. */
static void put_role(struct request *q, struct blob role)
{
    const uint8_t *at = memchr(role.data, '@', role.len);
    const size_t len = at == NULL ? role.len : (size_t)(at - role.data);
    request_text(q, "role", blob_of(role.data, len));
    if (at != NULL) {
        request_text(q, "organization_id", blob_of(at + 1, role.len - len - 1));
    }
}

static void put_route(struct request *q, struct blob route, bool whole)
{
    char *text = xasprintf("%.*s", (int)route.len, (const char *)route.data), *rest = NULL;
    static const char *const fields[] = {"cidr", "action", "priority", "qos_class"};
    for (size_t i = 0; i < (whole ? ARRAY_SIZE(fields) : 1); i++) {
        const char *word = strtok_r(i == 0 ? text : NULL, i == 3 ? "" : " ", &rest);
        if (word != NULL && i == 2) {
            mp_doc_int(&q->w, &q->d, fields[i], strtol(word, NULL, 10));
        } else if (word != NULL) {
            mp_doc_str(&q->w, &q->d, fields[i], word);
        }
    }
    free(text);
}

static void request_item(struct policy_requests *r, const struct policy_object *o, const char *id,
                         enum policy_update by, struct blob item, bool added)
{
    struct request q;
    if (by == POLICY_BY_USER_ROLE) {
        request_begin(&q, added ? METHOD(user, role_add) : METHOD(user, role_remove));
        put_role(&q, item);
    } else if (by == POLICY_BY_NODE_ROLE) {
        request_begin(&q, added ? METHOD(role, assign) : METHOD(role, unassign));
        request_text(&q, "node", blob_str(id));
        put_role(&q, item);
    } else if (by == POLICY_BY_TEAM_MEMBER) {
        request_begin(&q, added ? METHOD(team, add) : METHOD(team, remove));
        request_text(&q, "user", item);
    } else if (by == POLICY_BY_POOL_MEMBER) {
        request_begin(&q, added ? METHOD(pool, add) : METHOD(pool, remove));
        request_text(&q, "node", item);
        id = o->name; /* The pool of a subnet has the subnet's name and another id. */
    } else {
        request_begin(&q, added ? METHOD(vpn, route) : METHOD(vpn, unroute));
        put_route(&q, item, added);
    }
    request_end(r, added ? PHASE_ADD : PHASE_REMOVE_ITEMS, &q, id);
}

/* A new policy for a prefix replaces the old one, which must then not be removed. */
static bool has_prefix_of(const char *routes, struct blob route)
{
    const uint8_t *space = memchr(route.data, ' ', route.len);
    const size_t len = space == NULL ? route.len : (size_t)(space - route.data) + 1;
    struct blob other;
    while (policy_set_next(&routes, &other)) {
        if (other.len >= len && memcmp(other.data, route.data, len) == 0) {
            return true;
        }
    }
    return false;
}

static void request_items(struct policy_requests *r, const struct policy_object *o, const char *id,
                          enum policy_update by, const char *current, const char *wanted)
{
    const char *set = wanted, *without = current;
    struct blob item;
    while (policy_set_next_missing(&set, &without, &item)) {
        request_item(r, o, id, by, item, true);
    }
    set = current;
    without = wanted;
    while (policy_set_next_missing(&set, &without, &item)) {
        if (by != POLICY_BY_ROUTE || !has_prefix_of(wanted, item)) {
            request_item(r, o, id, by, item, false);
        }
    }
}

static void request_resource_setting(struct policy_requests *r, enum policy_update by,
                                     const char *id, const char *value)
{
    struct request q;
    if (by == POLICY_BY_LABEL) {
        request_begin(&q, METHOD(resource, label));
        put_list(&q, "labels", value);
        mp_doc_bool(&q.w, &q.d, "replace", true);
    } else if (by == POLICY_BY_DESCRIBE) {
        request_begin(&q, METHOD(resource, describe));
        request_text(&q, "purpose", blob_str(value == NULL ? "" : value));
    } else if (value != NULL) {
        request_begin(&q, METHOD(resource, check));
        request_text(&q, "every", blob_str(value));
    } else {
        request_begin(&q, METHOD(resource, check));
        mp_doc_bool(&q.w, &q.d, "off", true);
    }
    request_end(r, by == POLICY_BY_LABEL ? PHASE_RELABEL : PHASE_ADD, &q, id);
}

/* `id` names the object, and `resource_id` names it as a resource. */
static void request_changes(struct policy_requests *r, const struct policy_object *current,
                            const struct policy_object *wanted, const char *id,
                            const char *resource_id)
{
    const struct policy_schema *s = policy_schema_of(wanted->kind);
    if (s->set != NULL) {
        request_set(r, current, wanted, id);
    }
    for (size_t i = 0; i < s->key_count; i++) {
        if (policy_value_equal(current, wanted, i)) {
            continue;
        }
        switch (s->keys[i].update) {
            case POLICY_BY_SET:
                break;
            case POLICY_BY_USER_ROLE:
            case POLICY_BY_TEAM_MEMBER:
            case POLICY_BY_NODE_ROLE:
            case POLICY_BY_POOL_MEMBER:
            case POLICY_BY_ROUTE:
                request_items(r, wanted, id, s->keys[i].update, current->values[i],
                              wanted->values[i]);
                break;
            case POLICY_BY_LABEL:
            case POLICY_BY_DESCRIBE:
            case POLICY_BY_CHECK:
                request_resource_setting(r, s->keys[i].update, resource_id, wanted->values[i]);
                break;
        }
    }
}

/* --- objects --- */

void policy_request_create(struct policy_requests *r, const struct policy_object *wanted)
{
    const struct policy_schema *s = policy_schema_of(wanted->kind);
    struct policy_object created = {.kind = wanted->kind, .name = wanted->name}; /* borrows */
    char organization[ORGANIZATION_MAX_BYTES + 1];
    struct request q;
    request_begin(&q, wanted->kind == POLICY_USER ? METHOD(user, create) : s->create);
    const char *name = policy_name_split(wanted->name, organization);
    if (wanted->kind != POLICY_USER) {
        request_text(&q, "name", blob_str(name));
    }
    if (organization[0] != '\0') {
        request_text(&q, "organization_id", blob_str(organization));
    }
    for (size_t i = 0; i < s->key_count; i++) {
        if (s->keys[i].create != NULL && wanted->values[i] != NULL) {
            put_option(&q, s->keys[i].create, wanted->values[i]);
            created.values[i] = wanted->values[i];
        }
    }
    request_end(r, PHASE_ADD, &q, "");
    char *resource = xasprintf(
        "%s/%s", wanted->kind == POLICY_NETWORK ? policy_value(wanted, "org") : organization, name);
    request_changes(r, &created, wanted, wanted->kind == POLICY_RESOURCE ? resource : name,
                    resource);
    free(resource);
}

void policy_request_update(struct policy_requests *r, const struct policy_object *current,
                           const struct policy_object *wanted)
{
    request_changes(r, current, wanted, current->id, current->id);
}

static void request_removal(struct policy_requests *r, enum policy_phase phase,
                            const struct policy_object *o)
{
    struct request q;
    request_begin(&q, policy_schema_of(o->kind)->remove);
    request_end(r, phase, &q, o->id);
}

void policy_request_replace(struct policy_requests *r, const struct policy_object *current,
                            const struct policy_object *wanted)
{
    if (current->kind == POLICY_GRANT) { /* Both grants exist for a moment, so sessions can move. */
        char name[NAME_MAX_BYTES + 1];
        struct request q;
        (void)snprintf(name, sizeof name, "replaced-%s", current->id);
        request_begin(&q, METHOD(grant, set));
        request_text(&q, "name", blob_str(name));
        request_end(r, PHASE_MAKE_ROOM, &q, current->id);
    }
    request_removal(r, current->kind == POLICY_GRANT ? PHASE_DELETE_GRANTS : PHASE_MAKE_ROOM,
                    current);
    policy_request_create(r, wanted);
}

void policy_request_delete(struct policy_requests *r, const struct policy_object *current)
{
    if (policy_schema_of(current->kind)->remove == NULL) {
        const struct policy_object bare = {.kind = current->kind, .name = current->name};
        policy_request_update(r, current, &bare);
    } else {
        request_removal(r, current->kind == POLICY_GRANT ? PHASE_DELETE_GRANTS : PHASE_DELETE,
                        current);
    }
}

bool policy_is_cleared(const struct policy_object *current)
{
    return policy_schema_of(current->kind)->remove == NULL &&
           policy_object_equal(current, &(struct policy_object){.kind = current->kind});
}

void policy_request_membership(struct policy_requests *r, const struct policy_object *team,
                               struct blob login, bool added)
{
    request_item(r, team, team->id, POLICY_BY_TEAM_MEMBER, login, added);
}
