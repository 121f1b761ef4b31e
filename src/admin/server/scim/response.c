/* Users, groups, lists and errors as SCIM JSON. */
#include "admin/server/scim/attribute.h"
#include "admin/server/scim/discovery.h"
#include "json/json.h"
#include "wire/http/http1.h"

#define RESPONSE_DOC_MAX (16u << 20)

static const struct {
    unsigned attribute;
    const char *name, *key; /* in SCIM, and in the authority's document */
} text_attributes[] = {{SCIM_EXTERNAL_ID, "externalId", "external_id"},
                       {SCIM_USER_NAME, "userName", "user_name"},
                       {SCIM_DISPLAY_NAME, "displayName", "display_name"},
                       {SCIM_GIVEN_NAME, "givenName", "given_name"},
                       {SCIM_FAMILY_NAME, "familyName", "family_name"},
                       {SCIM_EMAIL, "value", "email"},
                       {SCIM_ATTRIBUTE_ID, "id", "id"}};

static struct blob stored_text(struct blob item, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(item, key));
    return mp_get_str(&r, SIZE_MAX);
}

/* --- resources --- */

/* Writes those of the attributes that have a value. */
static void put_texts(struct blob item, unsigned attributes, struct mp_writer *w, struct mp_doc *d)
{
    for (size_t i = 0; i < ARRAY_SIZE(text_attributes); i++) {
        const struct blob text = stored_text(item, text_attributes[i].key);
        if ((attributes & text_attributes[i].attribute) != 0 && text.len > 0) {
            mp_doc_key(w, d, text_attributes[i].name);
            mp_put_strn(w, (const char *)text.data, text.len);
        }
    }
}

static void put_user_attributes(struct blob item, unsigned returned, struct mp_writer *w,
                                struct mp_doc *d)
{
    struct mp_doc part;
    if ((returned & SCIM_ATTRIBUTE_NAME) != 0 &&
        stored_text(item, "given_name").len + stored_text(item, "family_name").len > 0) {
        mp_doc_key(w, d, "name");
        mp_doc_begin(w, &part);
        put_texts(item, returned & SCIM_ATTRIBUTE_NAME, w, &part);
        mp_doc_end(w, &part);
    }
    if ((returned & SCIM_EMAIL) != 0 && stored_text(item, "email").len > 0) {
        mp_doc_key(w, d, "emails");
        mp_put_array(w, 1);
        mp_doc_begin(w, &part);
        put_texts(item, SCIM_EMAIL, w, &part);
        mp_doc_str(w, &part, "type", "work");
        mp_doc_bool(w, &part, "primary", true);
        mp_doc_end(w, &part);
    }
    if ((returned & SCIM_ACTIVE) != 0) {
        mp_doc_bool(w, d, "active", mp_find_bool(item, "active"));
    }
}

static void put_group_members(struct blob item, struct mp_writer *w, struct mp_doc *d)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(item, "members"));
    const uint32_t count = mp_get_array(&r, UINT32_MAX);
    if (r.err != 0) {
        return;
    }
    mp_doc_key(w, d, "members");
    mp_put_array(w, count);
    for (uint32_t i = 0; i < count; i++) {
        mp_put_map(w, 1);
        mp_put_str(w, "value");
        mp_put_raw(w, mp_skip(&r));
    }
}

static void put_resource_meta(const struct scim_request *r, struct blob item, const char *base,
                              struct mp_writer *w)
{
    const char *type = r->change.type == SCIM_USER ? "User" : "Group";
    char id[UUID_TEXT_MAX], created[40], modified[40];
    struct mp_doc d;
    mp_find_str(item, "id", id, sizeof id);
    mp_find_str(item, "created_at", created, sizeof created);
    mp_find_str(item, "modified_at", modified, sizeof modified);
    char *location = scim_location(r, base, id);
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "resourceType", type);
    mp_doc_str(w, &d, "created", created);
    mp_doc_str(w, &d, "lastModified", modified);
    mp_doc_str(w, &d, "location", location);
    mp_doc_end(w, &d);
    free(location);
}

char *scim_location(const struct scim_request *r, const char *base, const char *id)
{
    return xasprintf("%s/%s/%s", base, r->change.type == SCIM_USER ? "Users" : "Groups", id);
}

static void put_scim_resource(const struct scim_request *r, struct blob item, const char *base,
                              struct mp_writer *w)
{
    const bool is_user = r->change.type == SCIM_USER;
    struct mp_doc d;
    scim_doc_begin(w, &d, is_user ? SCIM_URN_CORE "User" : SCIM_URN_CORE "Group");
    put_texts(item, SCIM_ATTRIBUTE_ID, w, &d);
    put_texts(item, r->returned & (SCIM_EXTERNAL_ID | SCIM_USER_NAME | SCIM_DISPLAY_NAME), w, &d);
    if (is_user) {
        put_user_attributes(item, r->returned, w, &d);
    } else if ((r->returned & SCIM_MEMBERS) != 0) {
        put_group_members(item, w, &d);
    }
    if ((r->returned & SCIM_ATTRIBUTE_META) != 0) {
        mp_doc_key(w, &d, "meta");
        put_resource_meta(r, item, base, w);
    }
    mp_doc_end(w, &d);
}

/* --- lists --- */

static bool has_member(struct blob item, const char *id)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(item, "members"));
    for (uint32_t left = mp_get_array(&r, UINT32_MAX); left > 0; left--) {
        if (http1_is(mp_get_str(&r, SIZE_MAX), id)) {
            return true;
        }
    }
    return false;
}

static bool term_matches(const struct scim_term *term, struct blob item)
{
    if (term->impossible) {
        return false;
    }
    if (term->attribute == SCIM_MEMBERS) {
        return has_member(item, term->value);
    }
    if (term->attribute == SCIM_ACTIVE) {
        return http1_is(blob_str(term->value), mp_find_bool(item, "active") ? "true" : "false");
    }
    for (size_t i = 0; i < ARRAY_SIZE(text_attributes); i++) {
        if (text_attributes[i].attribute == term->attribute) {
            const struct blob text = stored_text(item, text_attributes[i].key);
            return term->attribute == SCIM_EXTERNAL_ID ? blob_equal(text, blob_str(term->value))
                                                       : http1_is(text, term->value);
        }
    }
    return false; /* Entra ID asks for a user's manager, which RAP does not store. */
}

static bool terms_match(const struct scim_request *r, struct blob item)
{
    for (size_t i = 0; i < r->terms_count; i++) {
        if (!term_matches(&r->terms[i], item)) {
            return false;
        }
    }
    return true;
}

static void put_resource_list(const struct scim_request *r, struct blob doc, const char *base,
                              struct mp_writer *w)
{
    const bool filters = scim_filters_locally(r);
    struct scim_page page = {.total = filters ? 0 : (uint64_t)mp_find_int(doc, "total"),
                             .offset = r->offset};
    struct mp_writer list;
    struct mp_reader items;
    AUTO_BUF(resources, RESPONSE_DOC_MAX);
    mp_writer_init(&list, &resources);
    mp_reader_init(&items, mp_find(doc, "items"));
    for (uint32_t left = mp_get_array(&items, UINT32_MAX); left > 0; left--) {
        const struct blob item = mp_skip(&items);
        if (filters && (!terms_match(r, item) || page.total++ < r->offset)) {
            continue;
        }
        if (page.count < r->count) {
            put_scim_resource(r, item, base, &list);
            page.count++;
        }
    }
    scim_put_list(&page, buf_blob(&resources), w);
}

static struct blob first_item(struct blob doc)
{
    struct mp_reader items;
    mp_reader_init(&items, mp_find(doc, "items"));
    (void)mp_get_array(&items, UINT32_MAX);
    return mp_skip(&items);
}

int scim_respond(const struct scim_request *r, int rc, struct blob doc, const char *base,
                 struct buf *out, struct scim_fault *fault)
{
    const bool lists = r->change.action == 0 && r->route.id[0] == '\0';
    if (rc != 0 && !(lists && rc == -ERR_NOT_FOUND && r->terms[0].attribute == SCIM_ATTRIBUTE_ID)) {
        scim_refusal(rc, doc, fault);
        return rc;
    }
    if (r->status == 204) {
        return 0;
    }
    struct mp_writer w;
    bool found = true;
    AUTO_BUF(response, RESPONSE_DOC_MAX);
    mp_writer_init(&w, &response);
    if (r->change.type == SCIM_NOTHING) {
        found = scim_put_discovery(&r->route, base, &w);
    } else if (lists) {
        put_resource_list(r, doc, base, &w);
    } else {
        put_scim_resource(r, r->change.action != 0 ? doc : first_item(doc), base, &w);
    }
    rc = 0;
    if (!found) {
        rc = scim_fail(fault, 404, NULL, "No resource has this id.");
    } else if (json_from_doc(buf_blob(&response), 0, out) != 0) {
        rc = scim_fail(fault, 500, NULL, "The response cannot be encoded. This is a bug in RAP.");
    }
    return rc;
}

/* --- errors --- */

void scim_refusal(int rc, struct blob doc, struct scim_fault *ret)
{
    static const struct {
        int rc, status;
        const char *type;
    } refusals[] = {{-ERR_DENIED, 401, NULL},         {-ERR_NOT_FOUND, 404, NULL},
                    {-ERR_EXISTS, 409, "uniqueness"}, {-ERR_INVALID, 400, "invalidValue"},
                    {-ERR_TOO_LARGE, 400, NULL},      {-ERR_CONFLICT, 409, NULL}};
    *ret = (struct scim_fault){.status = 503, .retry_after_s = SCIM_OUTAGE_RETRY_AFTER_S};
    for (size_t i = 0; i < ARRAY_SIZE(refusals); i++) {
        if (refusals[i].rc == rc) {
            *ret = (struct scim_fault){.status = refusals[i].status, .type = refusals[i].type};
        }
    }
    mp_find_str(doc, "detail", ret->detail, sizeof ret->detail);
    if (ret->detail[0] == '\0') {
        (void)snprintf(ret->detail, sizeof ret->detail, "The request failed: %s.", err_text(rc));
    }
}

int scim_outage_status(struct blob user_agent)
{
    const size_t len = strlen("Okta");
    const bool is_okta = user_agent.len >= len && http1_is(blob_of(user_agent.data, len), "Okta");
    return is_okta ? 429 : 503;
}

void scim_error_json(const struct scim_fault *fault, struct buf *out)
{
    char status[16];
    struct mp_writer w;
    struct mp_doc d;
    (void)snprintf(status, sizeof status, "%d", fault->status);
    AUTO_BUF(doc, 4 * sizeof fault->detail);
    mp_writer_init(&w, &doc);
    scim_doc_begin(&w, &d, SCIM_URN "api:messages:2.0:Error");
    mp_doc_str(&w, &d, "status", status);
    if (fault->type != NULL) {
        mp_doc_str(&w, &d, "scimType", fault->type);
    }
    mp_doc_str(&w, &d, "detail", fault->detail);
    mp_doc_end(&w, &d);
    CHECK(json_from_doc(buf_blob(&doc), 0, out) == 0);
}
