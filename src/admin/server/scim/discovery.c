#include "admin/server/scim/discovery.h"

#include <strings.h>

#define DISCOVERY_DOC_MAX 65536

struct schema_attribute {
    const char *name, *type, *description;
    bool multi_valued, required, unique;
    const struct schema_attribute *subs;
};

static const struct schema_attribute name_schema[] = {
    {.name = "givenName", .type = "string", .description = "The given name."},
    {.name = "familyName", .type = "string", .description = "The family name."},
    {.name = NULL}};
static const struct schema_attribute email_schema[] = {
    {.name = "value", .type = "string", .description = "The address."},
    {.name = "type", .type = "string", .description = "Always returned as work."},
    {.name = "primary", .type = "boolean", .description = "Always returned as true."},
    {.name = NULL}};
static const struct schema_attribute member_schema[] = {
    {.name = "value", .type = "string", .description = "The id of a user."}, {.name = NULL}};
static const struct schema_attribute user_schema[] = {
    {"userName", "string", "The name at the provider.", .required = true, .unique = true},
    {"name", "complex", "The parts of the name.", .subs = name_schema},
    {.name = "displayName", .type = "string", .description = "The full name."},
    {"emails", "complex", "One address is stored.", .multi_valued = true, .subs = email_schema},
    {.name = "active", .type = "boolean", .description = "False revokes the user's access."},
    {.name = NULL}};
static const struct schema_attribute group_schema[] = {
    {"displayName", "string", "The name at the provider.", .required = true},
    {"members", "complex", "The direct members.", .multi_valued = true, .subs = member_schema},
    {.name = NULL}};

static const struct resource_type {
    const char *name, *endpoint, *urn;
    const struct schema_attribute *attributes;
} resource_types[] = {{"User", "/Users", SCIM_URN_CORE "User", user_schema},
                      {"Group", "/Groups", SCIM_URN_CORE "Group", group_schema}};

void scim_doc_begin(struct mp_writer *w, struct mp_doc *d, const char *urn)
{
    mp_doc_begin(w, d);
    mp_doc_key(w, d, "schemas");
    mp_put_array(w, 1);
    mp_put_str(w, urn);
}

void scim_put_list(const struct scim_page *page, struct blob resources, struct mp_writer *w)
{
    struct mp_doc d;
    scim_doc_begin(w, &d, SCIM_URN "api:messages:2.0:ListResponse");
    mp_doc_int(w, &d, "totalResults", (int64_t)page->total);
    mp_doc_int(w, &d, "startIndex", (int64_t)page->offset + 1);
    mp_doc_int(w, &d, "itemsPerPage", page->count);
    mp_doc_key(w, &d, "Resources");
    mp_put_array(w, page->count);
    buf_add(w->out, resources.data, resources.len);
    mp_doc_end(w, &d);
}

/* Takes the location. */
static void end_with_meta(struct mp_writer *w, struct mp_doc *d, const char *type, char *location)
{
    struct mp_doc meta;
    mp_doc_key(w, d, "meta");
    mp_doc_begin(w, &meta);
    mp_doc_str(w, &meta, "resourceType", type);
    mp_doc_str(w, &meta, "location", location);
    mp_doc_end(w, &meta);
    mp_doc_end(w, d);
    free(location);
}

static void put_service_config(const char *base, struct mp_writer *w)
{
    static const struct {
        const char *name;
        bool supported;
        struct {
            const char *name;
            int value;
        } limits[2];
    } features[] = {{.name = "patch", .supported = true},
                    {"bulk", false, {{"maxOperations", 0}, {"maxPayloadSize", 0}}},
                    {"filter", true, {{"maxResults", SCIM_PAGE_MAX}}},
                    {.name = "changePassword"},
                    {.name = "sort"},
                    {.name = "etag"}};
    struct mp_doc d, part;
    scim_doc_begin(w, &d, SCIM_URN_CORE "ServiceProviderConfig");
    for (size_t i = 0; i < ARRAY_SIZE(features); i++) {
        mp_doc_key(w, &d, features[i].name);
        mp_doc_begin(w, &part);
        mp_doc_bool(w, &part, "supported", features[i].supported);
        for (size_t k = 0; k < 2 && features[i].limits[k].name != NULL; k++) {
            mp_doc_int(w, &part, features[i].limits[k].name, features[i].limits[k].value);
        }
        mp_doc_end(w, &part);
    }
    mp_doc_key(w, &d, "authenticationSchemes");
    mp_put_array(w, 1);
    mp_doc_begin(w, &part);
    mp_doc_str(w, &part, "type", "oauthbearertoken");
    mp_doc_str(w, &part, "name", "Bearer token");
    mp_doc_str(w, &part, "description", "The provider's SCIM token.");
    mp_doc_end(w, &part);
    end_with_meta(w, &d, "ServiceProviderConfig", xasprintf("%s/ServiceProviderConfig", base));
}

static void put_schema_attributes(const struct schema_attribute *list, struct mp_writer *w)
{
    const size_t at = mp_list_begin(w);
    uint32_t count = 0;
    for (const struct schema_attribute *a = list; a->name != NULL; a++, count++) {
        struct mp_doc d;
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "name", a->name);
        mp_doc_str(w, &d, "type", a->type);
        mp_doc_str(w, &d, "description", a->description);
        mp_doc_bool(w, &d, "multiValued", a->multi_valued);
        mp_doc_bool(w, &d, "required", a->required);
        mp_doc_bool(w, &d, "caseExact", false);
        mp_doc_str(w, &d, "mutability", "readWrite");
        mp_doc_str(w, &d, "returned", "default");
        mp_doc_str(w, &d, "uniqueness", a->unique ? "server" : "none");
        if (a->subs != NULL) {
            mp_doc_key(w, &d, "subAttributes");
            put_schema_attributes(a->subs, w);
        }
        mp_doc_end(w, &d);
    }
    mp_list_end(w, at, count);
}

static void put_schema(const struct resource_type *type, const char *base, struct mp_writer *w)
{
    struct mp_doc d;
    scim_doc_begin(w, &d, SCIM_URN_CORE "Schema");
    mp_doc_str(w, &d, "id", type->urn);
    mp_doc_str(w, &d, "name", type->name);
    mp_doc_key(w, &d, "attributes");
    put_schema_attributes(type->attributes, w);
    end_with_meta(w, &d, "Schema", xasprintf("%s/Schemas/%s", base, type->urn));
}

static void put_resource_type(const struct resource_type *type, const char *base,
                              struct mp_writer *w)
{
    struct mp_doc d;
    scim_doc_begin(w, &d, SCIM_URN_CORE "ResourceType");
    mp_doc_str(w, &d, "id", type->name);
    mp_doc_str(w, &d, "name", type->name);
    mp_doc_str(w, &d, "endpoint", type->endpoint);
    mp_doc_str(w, &d, "schema", type->urn);
    end_with_meta(w, &d, "ResourceType", xasprintf("%s/ResourceTypes/%s", base, type->name));
}

bool scim_put_discovery(const struct scim_route *route, const char *base, struct mp_writer *w)
{
    const bool lists = route->id[0] == '\0';
    if (route->endpoint == SCIM_ENDPOINT_CONFIG) {
        put_service_config(base, w);
        return lists;
    }
    const bool is_schema = route->endpoint == SCIM_ENDPOINT_SCHEMAS;
    struct mp_writer list;
    uint32_t count = 0;
    AUTO_BUF(resources, DISCOVERY_DOC_MAX);
    mp_writer_init(&list, &resources);
    for (size_t i = 0; i < ARRAY_SIZE(resource_types); i++) {
        const struct resource_type *type = &resource_types[i];
        if (lists || strcasecmp(route->id, is_schema ? type->urn : type->name) == 0) {
            (is_schema ? put_schema : put_resource_type)(type, base, lists ? &list : w);
            count++;
        }
    }
    if (lists) {
        scim_put_list(&(struct scim_page){.total = count, .count = count}, buf_blob(&resources), w);
    }
    return count > 0;
}
