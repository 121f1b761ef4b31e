#include "authority/nouns/access/grants/schema_view.h"

#include "base/buf.h"
#include "wire/cmd.h"

/* A column that exists comes first, and so hides the NULL of the same name. */
static const struct {
    unsigned complete_at; /* the level */
    const char *table, *replacement;
} old_tables[] = {
    {LEVEL_30, " access_grants ",
     " (SELECT *, NULL AS organization_id, NULL AS pattern, NULL AS ssh_logins, NULL AS record,"
     " NULL AS clipboard, NULL AS access_rules, NULL AS name, NULL AS selector, NULL AS"
     " parent_grant_id, NULL AS reviewers_team_id, NULL AS wireguard, NULL AS role_terms FROM "
     "access_grants) "},
    {LEVEL_RESOURCE_ROLES, " access_grants ",
     " (SELECT *, NULL AS role_terms FROM access_grants) "},
    {LEVEL_30, " organization_resources ",
     " (SELECT *, NULL AS purpose, NULL AS labels, NULL AS self_service, NULL AS record, NULL AS"
     " has_roles FROM organization_resources) "},
    {LEVEL_RESOURCE_ROLES, " organization_resources ",
     " (SELECT *, NULL AS has_roles FROM organization_resources) "},
    {LEVEL_30, " admin_devices ",
     " (SELECT *, NULL AS expires_at, NULL AS organization_id, NULL AS gateway_node_id FROM"
     " admin_devices) "},
    {LEVEL_29, " nodes ", " (SELECT *, NULL AS device_id FROM nodes) "},
    {LEVEL_TEAMS, " teams ", " (SELECT NULL AS id, NULL AS name WHERE 0) "},
    {LEVEL_TEAMS, " team_members ", " (SELECT NULL AS team_id, NULL AS user_id WHERE 0) "},
    {LEVEL_SSO, " idp_people ", " (SELECT NULL AS user_id, NULL AS joined WHERE 0) "},
};

static void complete_tables(const struct db_view *base, const char *sql, struct buf *out)
{
    const struct access_schema_view *v = (const struct access_schema_view *)base;
    AUTO_BUF(text, SIZE_MAX);
    while (*sql != '\0') {
        size_t i = *sql == ' ' ? 0 : ARRAY_SIZE(old_tables);
        while (i < ARRAY_SIZE(old_tables) &&
               (v->level >= old_tables[i].complete_at ||
                strncmp(sql, old_tables[i].table, strlen(old_tables[i].table)) != 0)) {
            i++;
        }
        const bool found = i < ARRAY_SIZE(old_tables);
        buf_add(&text, found ? old_tables[i].replacement : sql,
                found ? strlen(old_tables[i].replacement) : 1);
        sql += found ? strlen(old_tables[i].table) : 1;
    }
    if (v->outer != NULL) {
        v->outer->rewrite(v->outer, buf_cstr(&text), out);
    } else {
        buf_add_str(out, buf_cstr(&text));
    }
}

static bool outer_allows(const struct db_view *base, const char *text)
{
    const struct db_view *outer = ((const struct access_schema_view *)base)->outer;
    return outer != NULL && outer->allows(outer, text);
}

void access_schema_view_begin(struct access_schema_view *v, struct db *db, unsigned level)
{
    *v = (struct access_schema_view){.base = {.rewrite = complete_tables, .allows = outer_allows},
                                     .level = level};
    if (level < LEVEL_31) {
        v->outer = db_set_view(db, &v->base);
    }
}

void access_schema_view_end(struct access_schema_view *v, struct db *db)
{
    if (v->level < LEVEL_31) {
        (void)db_set_view(db, v->outer);
    }
}
