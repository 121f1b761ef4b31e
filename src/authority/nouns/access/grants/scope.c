#include "authority/nouns/access/grants/scope.h"

#include "wire/nouns/grant.h"
#include "wire/personal_account.h"
#include "wire/protocol.h"

static bool is_none(const char *option)
{
    return strcmp(option, "none") == 0;
}

static bool has_names(const char *option)
{
    return option[0] != '\0' && !is_none(option);
}

static bool names_roles(const struct scope_terms *t)
{
    return has_names(t->db_roles) || has_names(t->kube_groups);
}

bool scope_has_account_options(const struct scope_terms *t)
{
    return t->ssh_logins[0] != '\0' || t->db_roles[0] != '\0' || t->kube_groups[0] != '\0';
}

static bool names_accounts(const struct scope_terms *t)
{
    return has_names(t->ssh_logins) || names_roles(t);
}

static bool is_unrestricted(const char *protocols)
{
    return strcmp(protocols, GRANT_PROTOCOLS_UNRESTRICTED) == 0;
}

static bool is_protocol_list(const char *protocols)
{
    return protocols[0] != '\0' && strcmp(protocols, GRANT_PROTOCOLS_ANY) != 0 &&
           !is_unrestricted(protocols);
}

static bool lists_protocol(const char *protocols, struct blob protocol)
{
    for (struct blob rest = blob_str(protocols), one; account_list_next(&rest, &one);) {
        if (protocol_is_same(one, protocol)) {
            return true;
        }
    }
    return false;
}

bool scope_protocols_are_disjoint(const char *a, const char *b)
{
    for (struct blob rest = blob_str(a), one; account_list_next(&rest, &one);) {
        if (lists_protocol(b, one)) {
            return false;
        }
    }
    return is_protocol_list(a) && is_protocol_list(b);
}

bool scope_protocols_include(const char *outer, const char *inner)
{
    if (!is_protocol_list(outer)) {
        return true;
    }
    for (struct blob rest = blob_str(inner), one; account_list_next(&rest, &one);) {
        if (!lists_protocol(outer, one)) {
            return false;
        }
    }
    return true;
}

bool scope_only_supplements(const struct scope_terms *t)
{
    for (struct blob rest = blob_str(t->ssh_logins), name; account_list_next(&rest, &name);) {
        const enum personal_term term = personal_term_of(name);
        if (term != PERSONAL_TERM_SUDO && term != PERSONAL_TERM_GROUP) {
            return false;
        }
    }
    return t->ssh_logins[0] != '\0' && !is_unrestricted(t->protocols);
}

/* Whether the resource enforces one of the grant's account options. Beside an option with names, the value none reads as "not this
 * kind of resource". Without one, it asks for access with no account, which a database does not have. */
static bool enforces_an_option(const struct scope_terms *t, const struct access_resource *r)
{
    switch (r->kind) {
        case RESOURCE_SSH:
            return names_accounts(t) ? has_names(t->ssh_logins) && !r->self_service && !r->is_remote
                                     : is_none(t->ssh_logins);
        case RESOURCE_DATABASE:
            return has_names(t->db_roles);
        case RESOURCE_KUBERNETES:
            return names_accounts(t) ? has_names(t->kube_groups) : is_none(t->kube_groups);
        case RESOURCE_DESKTOP:
        case RESOURCE_SUBNET:
        case RESOURCE_OTHER:
            break;
    }
    return false;
}

/* Whether the grant restricts the roles of such a resource, but users log in to this one with their own credentials. The exception is
 * a grant that lists a database without roles in RAP, such as redis, beside one that its roles are meant for. */
static bool evades_role_option(const struct scope_terms *t, const struct access_resource *r)
{
    const struct blob protocol = blob_str(r->protocol);
    if (resource_has_roles(r->kind)) {
        return false;
    }
    switch (protocol_family(protocol)) {
        case FAMILY_POSTGRES:
        case FAMILY_MYSQL:
            return t->db_roles[0] != '\0';
        case FAMILY_KUBERNETES:
            return t->kube_groups[0] != '\0';
        case FAMILY_OTHER:
            break;
    }
    return t->db_roles[0] != '\0' && protocol_is_database(protocol) &&
           (is_none(t->db_roles) || !(lists_protocol(t->protocols, blob_str("postgres")) ||
                                      lists_protocol(t->protocols, blob_str("mysql"))));
}

static bool opens(const struct scope_terms *t, const struct access_resource *r)
{
    if (!t->selects_many) {
        return !is_none(t->db_roles) || !protocol_is_database(blob_str(r->protocol)) ||
               r->kind == RESOURCE_DATABASE; /* where the evaluator finds no role */
    }
    if (t->protocols[0] != '\0') {
        return !evades_role_option(t, r);
    }
    return !scope_has_account_options(t) || enforces_an_option(t, r);
}

enum grant_scope scope_of(const struct scope_terms *t, const struct access_resource *r)
{
    if (is_unrestricted(t->protocols)) {
        return SCOPE_OPENS;
    }
    if (is_protocol_list(t->protocols) && !lists_protocol(t->protocols, blob_str(r->protocol))) {
        return SCOPE_EXCLUDED;
    }
    if (scope_only_supplements(t) && (r->kind == RESOURCE_SSH || !names_roles(t))) {
        return resource_has_personal_accounts(r) ? SCOPE_SUPPLEMENT : SCOPE_EXCLUDED;
    }
    return opens(t, r) ? SCOPE_OPENS : SCOPE_EXCLUDED;
}

bool scope_is_empty(const struct scope_terms *t)
{
    return t->selects_many && t->protocols[0] == '\0' && is_none(t->db_roles) &&
           t->ssh_logins[0] == '\0' && t->kube_groups[0] == '\0';
}

bool scope_loses_its_limit(const struct scope_terms *before, const struct scope_terms *after)
{
    if (!after->selects_many || after->protocols[0] != '\0' || names_accounts(after) ||
        scope_is_empty(after)) {
        return false;
    }
    const bool was_open = before->selects_many && before->protocols[0] != '\0' &&
                          !is_protocol_list(before->protocols);
    if (scope_has_account_options(
            after)) { /* They are all none, which now covers a kind of resource. */
        return !was_open && before->selects_many && names_accounts(before);
    }
    return !was_open && (scope_has_account_options(before) || is_protocol_list(before->protocols));
}

const char *scope_former_protocols(const struct scope_terms *t)
{
    if (scope_only_supplements(t) || is_none(t->db_roles)) {
        return GRANT_PROTOCOLS_UNRESTRICTED;
    }
    if (!t->selects_many || !scope_has_account_options(t)) {
        return NULL;
    }
    return t->db_roles[0] != '\0' || t->kube_groups[0] != '\0' ? GRANT_PROTOCOLS_UNRESTRICTED
                                                               : GRANT_PROTOCOLS_ANY;
}
