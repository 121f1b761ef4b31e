/* Finds the resource that a lease request means, by its name or by the host name that browsers use. Among several, it prefers one
 * that the requester can use. Only the leader runs this, before it proposes the lease. */
#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/access/resource.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/prepare.h"
#include "base/text.h"
#include "wire/protocol.h"

/* The best comes first. A self-service resource follows every other one with a grant that has not expired, so that an organization
 * cannot take over a name, not even while a schedule is closed. */
enum match {
    MATCH_USABLE,
    MATCH_DENIED,
    MATCH_SELF_SERVICE_USABLE,
    MATCH_SELF_SERVICE_DENIED,
    MATCH_EXPIRED,
    MATCH_NO_GRANT,
    MATCH_NOTHING,
};

struct name_search {
    const char *name;
    bool by_alias;
    char subject_id[UUID_TEXT_MAX];
    enum subject_kind kind;
    struct access_question question;

    enum match best;
    struct uuid found; /* the first of the best */
    int count;         /* of the best */
    char choices[160]; /* "acme/db or lab/db" */
};

static enum match match_of(const struct access_result *r)
{
    const bool usable = r->decision.verdict != ACCESS_DENY;
    if (r->decision.decisive == NULL || r->decision.reason == ACCESS_OTHER_ORGANIZATION ||
        r->decision.decisive->state == GRANT_NO_ROLE) {
        return MATCH_NO_GRANT;
    }
    if (r->decision.decisive->state == GRANT_EXPIRED) {
        return MATCH_EXPIRED;
    }
    if (r->facts.resource.self_service) {
        return usable ? MATCH_SELF_SERVICE_USABLE : MATCH_SELF_SERVICE_DENIED;
    }
    return usable ? MATCH_USABLE : MATCH_DENIED;
}

static int consider_resource(struct db *db, struct db_stmt *row, struct name_search *s)
{
    struct access_result result;
    const struct access_pair pair = {
        .kind = s->kind, .subject_id = s->subject_id, .resource_id = db_col_text(row, "id")};
    int rc = access_evaluate(db, &pair, &s->question, &result);
    const enum match match = rc == 0 ? match_of(&result) : MATCH_NOTHING;
    if (match < s->best) {
        s->best = match;
        s->count = 0;
        s->choices[0] = '\0';
        rc = uuid_parse(pair.resource_id, &s->found);
    }
    if (match == s->best) {
        const size_t at = strlen(s->choices);
        (void)snprintf(s->choices + at, sizeof s->choices - at, "%s%s/%s",
                       s->count++ == 0 ? "" : " or ", result.facts.resource.organization, s->name);
    }
    access_result_fini(&result);
    return rc;
}

/* A key that belongs to no device is that of the entry node. */
static int load_requester(struct db *db, const struct uuid *entry, struct blob device_key,
                          struct name_search *s)
{
    char key[HEX32], node_id[UUID_TEXT_MAX];
    uuid_format(entry, node_id);
    struct db_stmt *st = fsm_select(
        db, "SELECT id, user_id FROM admin_devices WHERE public_key = ?",
        device_key.len == PKI_KEY_BYTES ? fsm_hex(device_key, key) : "");
    int rc = db_step(st);
    if (rc >= 0) {
        s->kind = rc == 1 ? SUBJECT_USER : SUBJECT_NODE;
        text_copy(s->subject_id, sizeof s->subject_id,
                  blob_str(rc == 1 ? db_col_text(st, "user_id") : node_id));
        rc = access_device_load(db, rc == 1 ? db_col_text(st, "id") : "", node_id,
                                &s->question.device);
    }
    db_done(st);
    return rc;
}

static bool has_alias(struct db_stmt *row, const char *host)
{
    char alias[ALIAS_MAX_BYTES + 1];
    return protocol_alias(blob_str(db_col_text(row, "protocol")),
                          blob_str(db_col_text(row, "target_ref")), alias) != 0 &&
           strcmp(alias, host) == 0;
}

static int search_resources(struct prepare *p, const struct uuid *entry, struct blob device_key,
                            struct name_search *s)
{
    struct db *db = fsm_db(p->fsm);
    s->best = MATCH_NOTHING;
    s->question.now_ms = p->now_ms;
    s->question.assume_presence = true; /* A name must not lead elsewhere when a window ends. */
    int rc = load_requester(db, entry, device_key, s);
    /* A self-service resource has no alias, because its organization could claim any host name. */
    struct db_stmt *st = s->by_alias
                             ? db_prepare(db, "SELECT id, protocol, target_ref FROM"
                                              " organization_resources WHERE protocol IN ('http',"
                                              " 'https') AND self_service IS NULL ORDER BY id")
                             : fsm_select(db,
                                          "SELECT id FROM organization_resources WHERE name = ?"
                                          " ORDER BY organization_id, id",
                                          s->name);
    while (rc == 0 && (rc = db_step(st)) == 1) {
        rc = !s->by_alias || has_alias(st, s->name) ? consider_resource(db, st, s) : 0;
    }
    db_done(st);
    return rc;
}

bool resource_by_alias(struct prepare *p, const char *host, const struct uuid *entry,
                       struct blob device_key, struct uuid *ret)
{
    struct name_search s = {.name = host, .by_alias = true};
    if (strchr(host, '.') == NULL || search_resources(p, entry, device_key, &s) != 0 ||
        s.best == MATCH_NOTHING) {
        return false;
    }
    *ret = s.found;
    return true;
}

int resource_by_name(struct prepare *p, const char *name, const struct uuid *entry,
                     struct blob device_key, struct uuid *ret)
{
    struct name_search s = {.name = name};
    const int rc = search_resources(p, entry, device_key, &s);
    if (rc != 0 || s.best >= MATCH_NO_GRANT) {
        return rc;
    }
    if (s.count > 1 && (s.best == MATCH_USABLE || s.best == MATCH_SELF_SERVICE_USABLE)) {
        return errmsg_set(p->em, -ERR_AMBIGUOUS, "\"%s\" is ambiguous; specify %s", name,
                          s.choices);
    }
    *ret = s.found;
    return 1;
}

int resources_count(struct db *db, int64_t *ret)
{
    const int rc = fsm_one_int(db_prepare(db, "SELECT count(*) FROM organization_resources"), ret);
    return rc < 0 ? rc : 0;
}
