#include "admin/cli/policy/policy_diff.h"

#include "admin/cli/policy/policy_accounts.h"
#include "admin/cli/policy/policy_grants.h"
#include "admin/cli/policy/policy_value.h"
#include "pki/policy_digest.h"
#include "base/text.h"
#include "wire/node_msg.h"
#include "wire/right.h"

#define TEXT_MAX_BYTES (16u << 20)

/* What the plan does to an object of the cluster. */
struct fate {
    const struct policy_object *wanted; /* its definition in the files, or NULL */
    uint32_t change;                    /* with `deleted`: the index of the change */
    bool expired;                       /* its definition has expired */
    bool deleted, replaced;
};

struct unnamed_grant {
    char *identity;
    const struct policy_object *grant;
};

struct planner {
    const struct policy_source *source;
    const struct policy_objects *current;
    const struct policy_options *options;
    struct policy_diff *diff;
    struct fate *fates;                   /* by the index in current */
    const struct policy_object **matches; /* by the index in the source */
    struct buf changes;                   /* of encoded policy_change */
};

static const char *noun_of(const struct policy_object *o)
{
    return policy_schema_of(o->kind)->noun;
}

static struct fate *fate_of(const struct planner *p, const struct policy_object *o)
{
    return &p->fates[o - p->current->items];
}

static bool is_own(const struct planner *p, const struct policy_object *o)
{
    return o->owner != NULL && strcmp(o->owner, p->source->policy) == 0;
}

/* Of an owned object: whether more than the record of its ownership is left to the policy. */
static bool is_managed(const struct policy_object *o)
{
    return !o->deleted && !o->external && !o->name_reused;
}

bool policy_was_changed_manually(const struct policy_object *owned)
{
    return owned->deleted || owned->name_reused ||
           (!policy_digest_is_unfinished(owned->applied) && !policy_object_is_as_applied(owned));
}

static void put_name(struct buf *out, const struct policy_object *o)
{
    buf_addf(out, "%s %s", noun_of(o), o->name[0] != '\0' ? o->name : o->id);
}

void policy_diff_add_conflict(struct policy_diff *d, const struct policy_object *o, const char *fmt,
                              ...)
{
    char text[2048];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    if (o->file != NULL) {
        buf_addf(&d->conflicts, "%s:%zu: ", o->file, o->line);
    }
    put_name(&d->conflicts, o);
    buf_addf(&d->conflicts, " %s\n", text);
}

/* The requests that follow belong to this change. */
static void add_change(struct planner *p, enum policy_action action,
                       const struct policy_object *current, const struct policy_object *wanted)
{
    struct policy_diff *d = p->diff;
    const struct policy_object *o = wanted != NULL ? wanted : current;
    uint8_t digest[PKI_HASH_BYTES];
    struct policy_change change = {.kind = blob_str(noun_of(o)), .name = blob_str(o->name)};
    if (wanted != NULL) {
        policy_object_digest(wanted, digest);
        change.digest = blob_of(digest, POLICY_DIGEST_BYTES);
    }
    uint32_t count = (uint32_t)d->change_count;
    p->diff->requests.change = count;
    msg_list_add(&policy_change_desc, &change, &p->changes, &count);
    d->changes[d->change_count++] = (struct policy_difference){
        .current = wanted != NULL && current != NULL && current->deleted ? NULL : current,
        .wanted = wanted,
        .action = action,
        .adopted = current != NULL && current->owner == NULL && !current->implicit};
}

/* --- matching --- */

static int compare_unnamed(const void *a, const void *b)
{
    return strcmp(((const struct unnamed_grant *)a)->identity,
                  ((const struct unnamed_grant *)b)->identity);
}

/* The plan must not depend on how qsort orders equal items. */
static int order_unnamed(const void *a, const void *b)
{
    const struct unnamed_grant *x = a, *y = b;
    const int order = compare_unnamed(x, y);
    return order != 0 ? order : strcmp(x->grant->id, y->grant->id);
}

static void match(struct planner *p, size_t index, const struct policy_object *current)
{
    const struct policy_object *wanted = &p->source->objects.items[index];
    if (policy_has_expired(wanted, p->options->now_ms)) {
        fate_of(p, current)->expired = true;
    } else {
        p->matches[index] = current;
        fate_of(p, current)->wanted = wanted;
    }
}

/* A grant without a name matches by subject, target and accounts. A definition with equal terms goes first. */
static void match_unnamed_grants(struct planner *p, const struct unnamed_grant *unnamed,
                                 size_t count, bool only_equal)
{
    for (size_t i = 0; i < p->source->objects.count; i++) {
        const struct policy_object *wanted = &p->source->objects.items[i];
        if (wanted->kind != POLICY_GRANT || p->matches[i] != NULL ||
            policy_has_expired(wanted, p->options->now_ms)) {
            continue;
        }
        struct unnamed_grant key = {.identity = policy_grant_identity(wanted)};
        const struct unnamed_grant *found = bsearch(&key, unnamed, count, sizeof key,
                                                    compare_unnamed);
        while (found != NULL && found > unnamed && compare_unnamed(found - 1, &key) == 0) {
            found--;
        }
        for (; found != NULL && found < unnamed + count && compare_unnamed(found, &key) == 0;
             found++) {
            if (p->matches[i] == NULL && fate_of(p, found->grant)->wanted == NULL &&
                (only_equal ? policy_object_equal(found->grant, wanted)
                            : policy_grants_overlap(p->current, found->grant, wanted))) {
                match(p, i, found->grant);
            }
        }
        free(key.identity);
    }
}

static void match_objects(struct planner *p)
{
    struct unnamed_grant *unnamed = xcalloc(p->current->count + 1, sizeof *unnamed);
    size_t count = 0;
    for (size_t i = 0; i < p->source->objects.count; i++) {
        const struct policy_object *wanted = &p->source->objects.items[i];
        const struct policy_object *current = policy_objects_find(p->current, wanted->kind,
                                                                  wanted->name);
        if (current != NULL) {
            match(p, i, current);
        }
    }
    for (size_t i = 0; i < p->current->count; i++) {
        const struct policy_object *o = &p->current->items[i];
        if (o->name[0] == '\0' && !o->external) {
            unnamed[count++] = (struct unnamed_grant){.identity = policy_grant_identity(o),
                                                      .grant = o};
        }
    }
    qsort(unnamed, count, sizeof *unnamed, order_unnamed);
    if (count > 0) {
        match_unnamed_grants(p, unnamed, count, true);
        match_unnamed_grants(p, unnamed, count, false);
    }
    for (size_t i = 0; i < count; i++) {
        free(unnamed[i].identity);
    }
    free(unnamed);
}

static void decide_fates(struct planner *p)
{
    for (size_t i = 0; i < p->current->count; i++) {
        const struct policy_object *o = &p->current->items[i];
        struct fate *fate = &p->fates[i];
        fate->replaced = fate->wanted != NULL && !o->deleted && !o->external &&
                         policy_fixed_key(o, fate->wanted) != NULL;
        fate->deleted = fate->wanted == NULL && is_own(p, o) && is_managed(o) &&
                        (p->options->prune || fate->expired);
    }
}

/* --- grants that end with another object --- */

/* The team, subnet or resource of the grant that the plan replaces, or else that it deletes. NULL: there is none. */
static const struct policy_object *find_ending_parent(const struct planner *p,
                                                      const struct policy_object *grant,
                                                      bool replaced)
{
    char organization[ORGANIZATION_MAX_BYTES + 1];
    const char *target = policy_value(grant, "resource");
    const struct policy_object *resource = policy_objects_find(p->current, POLICY_RESOURCE, target);
    const struct policy_object *network = policy_objects_find(
        p->current, POLICY_NETWORK, policy_name_split(target, organization));
    const struct policy_object *parents[] = {
        policy_objects_find(p->current, POLICY_TEAM, policy_value(grant, "team")),
        policy_objects_find(p->current, POLICY_NETWORK, policy_value(grant, "network")),
        resource != NULL && network != NULL && strcmp(resource->id, network->id) == 0 ? network
                                                                                      : resource};
    for (size_t i = 0; i < ARRAY_SIZE(parents); i++) {
        if (parents[i] != NULL &&
            (replaced ? fate_of(p, parents[i])->replaced : fate_of(p, parents[i])->deleted)) {
            return parents[i];
        }
    }
    return NULL;
}

bool policy_has_role_in(const struct policy_object *user, const char *organization)
{
    const size_t len = strlen(organization);
    struct blob role;
    for (const char *rest = user == NULL ? NULL : policy_value(user, "roles");
         policy_set_next(&rest, &role);) {
        if (role.len > len && role.data[role.len - len - 1] == '@' &&
            memcmp(role.data + role.len - len, organization, len) == 0) {
            return true;
        }
    }
    return false;
}

/* A user's own grants in an organization end with the user's last role in that organization. */
static const struct policy_object *find_leaving_user(const struct planner *p,
                                                     const struct policy_object *grant)
{
    char organization[ORGANIZATION_MAX_BYTES + 1];
    const struct policy_object *user = policy_objects_find(p->current, POLICY_USER,
                                                           policy_value(grant, "user"));
    (void)policy_name_split(policy_value(grant, "resource"), organization);
    if (user == NULL || organization[0] == '\0' || !policy_has_role_in(user, organization)) {
        return NULL;
    }
    const struct fate *fate = fate_of(p, user);
    const bool changes = fate->deleted || fate->wanted != NULL;
    return changes && !policy_has_role_in(fate->wanted, organization) ? user : NULL;
}

/* A team that is deleted or replaced is removed from the grants that it reviews. */
static void check_reviewers(struct planner *p, const struct policy_object *current,
                            const struct policy_object *grant)
{
    const char *name = policy_value(grant, "reviewers");
    const struct policy_object *team = policy_objects_find(p->current, POLICY_TEAM, name);
    if (team == NULL) {
        return;
    }
    const bool set_again = strcmp(name, policy_value(current, "reviewers")) != 0 ||
                           fate_of(p, current)->replaced ||
                           find_ending_parent(p, current, true) != NULL;
    if (fate_of(p, team)->deleted || (fate_of(p, team)->replaced && !set_again)) {
        policy_diff_add_conflict(
            p->diff, grant,
            "would lose its reviewers by the change of team %s; give the grant other "
            "reviewers, or none",
            name);
    }
}

static void check_dependent_grant(struct planner *p, const struct policy_object *current)
{
    const struct fate *fate = fate_of(p, current);
    if (current->deleted || current->external || fate->deleted) {
        return;
    }
    const struct policy_object *grant = fate->wanted != NULL ? fate->wanted : current;
    const struct policy_object *parent = find_ending_parent(p, grant, false);
    parent = parent != NULL ? parent : find_leaving_user(p, grant);
    if (parent == NULL && fate->wanted == NULL) {
        parent = find_ending_parent(p, grant, true);
    }
    if (parent != NULL) {
        policy_diff_add_conflict(p->diff, grant, "would be deleted by the change of %s %s; %s",
                                 noun_of(parent), parent->name,
                                 fate->wanted != NULL
                                     ? "remove the grant from the files"
                                     : "delete the grant first, or add it to the files");
    } else {
        check_reviewers(p, current, grant);
    }
}

/* --- teams outside the policy --- */

/* The files decide the members of their own teams, and other policies those of theirs. */
static bool is_outside_every_policy(const struct planner *p, const struct policy_object *team)
{
    return team->owner == NULL && !team->external && fate_of(p, team)->wanted == NULL;
}

static bool was_released(const struct planner *p, const struct policy_object *o)
{
    return o->former_owner != NULL && strcmp(o->former_owner, p->source->policy) == 0;
}

/* The callers add the teams in the order of their names. */
static void change_membership(struct planner *p, uint32_t index, const struct policy_object *team,
                              const struct policy_object *user, bool added)
{
    struct policy_difference *change = &p->diff->changes[index];
    char *teams = change->teams == NULL ? xstrdup(team->name)
                                        : xasprintf("%s\n%s", change->teams, team->name);
    free(change->teams);
    change->teams = teams;
    p->diff->requests.change = index;
    policy_request_membership(&p->diff->requests, team, blob_str(user->name), added);
}

static void plan_departures(struct planner *p, const struct policy_object *team)
{
    char name[POLICY_NAME_MAX_BYTES + 1];
    struct blob login;
    if (!is_outside_every_policy(p, team)) {
        return;
    }
    for (const char *rest = policy_value(team, "members"); policy_set_next(&rest, &login);) {
        text_copy(name, sizeof name, login);
        const struct policy_object *user = policy_objects_find(p->current, POLICY_USER, name);
        if (user != NULL && fate_of(p, user)->deleted) {
            change_membership(p, fate_of(p, user)->change, team, user, false);
        }
    }
}

/* Takes the next team from *former_teams to which a user returns. NULL: there is no further one. */
static const struct policy_object *next_former_team(const struct planner *p,
                                                    const char **former_teams)
{
    char name[POLICY_NAME_MAX_BYTES + 1];
    struct blob item;
    while (policy_set_next(former_teams, &item)) {
        text_copy(name, sizeof name, item);
        const struct policy_object *team = policy_objects_find(p->current, POLICY_TEAM, name);
        if (team != NULL && is_outside_every_policy(p, team)) {
            return team;
        }
    }
    return NULL;
}

static bool returns_to_teams(const struct planner *p, const struct policy_object *o)
{
    const char *rest = o->former_teams;
    return was_released(p, o) && next_former_team(p, &rest) != NULL;
}

/* The memberships belong to the last change. */
static void plan_returns(struct planner *p, const struct policy_object *o)
{
    const char *rest = was_released(p, o) ? o->former_teams : NULL;
    for (const struct policy_object *team = next_former_team(p, &rest); team != NULL;
         team = next_former_team(p, &rest)) {
        change_membership(p, (uint32_t)p->diff->change_count - 1, team, o, true);
    }
}

/* --- the objects in the files --- */

/* A policy takes back a user whom it released, unless an administrator has given the user a role since. */
static bool needs_adoption(const struct planner *p, const struct policy_object *o)
{
    const bool returns = was_released(p, o) && policy_value(o, "roles")[0] == '\0';
    return o->owner == NULL && !o->implicit && !returns;
}

/* Returns false if the files cannot have this object at all. */
static bool check_claim(struct planner *p, const struct policy_object *current,
                        const struct policy_object *wanted)
{
    if (wanted->kind == POLICY_NODE && (current == NULL || current->deleted)) {
        policy_diff_add_conflict(p->diff, wanted,
                                 "does not exist, and a policy cannot create a node");
        return false;
    }
    if (current != NULL && current->external) {
        policy_diff_add_conflict(
            p->diff, wanted,
            "is outside the policy, because a host, a subnet, an organization or a peer "
            "manages it");
        return false;
    }
    if (current != NULL && current->owner != NULL && !is_own(p, current)) {
        policy_diff_add_conflict(p->diff, wanted, "belongs to policy %s", current->owner);
        return false;
    }
    if (current != NULL && needs_adoption(p, current) && !p->options->adopt) {
        policy_diff_add_conflict(p->diff, wanted,
                                 "already exists outside the policy; add --adopt to take it over");
    }
    return true;
}

static bool is_unchanged(const struct planner *p, const struct policy_object *current,
                         const struct policy_object *wanted)
{
    return current != NULL && !current->deleted && policy_object_equal(current, wanted) &&
           !returns_to_teams(p, current) &&
           (wanted->kind != POLICY_GRANT || find_ending_parent(p, current, true) == NULL);
}

static void check_manual_change(struct planner *p, const struct policy_object *current,
                                const struct policy_object *wanted)
{
    if (current == NULL || !is_own(p, current) || p->options->overwrite) {
        return;
    }
    if (policy_was_changed_manually(current)) {
        policy_diff_add_conflict(
            p->diff, wanted != NULL ? wanted : current,
            "was %s manually after the last apply; make the same change in the files, or "
            "add --overwrite",
            current->deleted ? "deleted" : "changed");
    } else if (wanted != NULL && policy_digest_is_unfinished(current->applied) &&
               !policy_only_loses_members_or_roles(current, wanted)) {
        policy_diff_add_conflict(
            p->diff, wanted,
            "may have been changed manually after an interrupted plan, which authorities of "
            "version 0.3.0 do not record; review the changes, and add --overwrite");
    }
}

static void plan_wanted(struct planner *p, const struct policy_object *current,
                        const struct policy_object *wanted)
{
    if (policy_has_expired(wanted, p->options->now_ms) || !check_claim(p, current, wanted)) {
        return;
    }
    if (is_unchanged(p, current, wanted)) {
        if (current->owner != NULL &&
            (policy_was_changed_manually(current) || current->unreviewed ||
             policy_digest_is_unfinished(current->applied))) {
            add_change(p, ACTION_ACCEPT, current, wanted);
        }
        return; /* plan_adoptions adopts it */
    }
    if (current == NULL || current->deleted || !policy_object_equal(current, wanted)) {
        check_manual_change(p, current, wanted);
    }
    if (current == NULL || current->deleted) {
        add_change(p, ACTION_CREATE, current, wanted);
        policy_request_create(&p->diff->requests, wanted);
    } else if (wanted->kind == POLICY_GRANT && find_ending_parent(p, current, true) != NULL) {
        add_change(p, ACTION_REPLACE, current, wanted);
        policy_request_create(&p->diff->requests, wanted);
    } else if (fate_of(p, current)->replaced) {
        if (wanted->kind != POLICY_GRANT && !p->options->replace) {
            policy_diff_add_conflict(
                p->diff, wanted,
                "cannot change its key %s in place; add --replace to delete and create it",
                policy_fixed_key(current, wanted));
        }
        add_change(p, ACTION_REPLACE, current, wanted);
        policy_request_replace(&p->diff->requests, current, wanted);
    } else {
        add_change(p, ACTION_UPDATE, current, wanted);
        policy_request_update(&p->diff->requests, current, wanted);
        plan_returns(p, current);
    }
}

static void plan_adoptions(struct planner *p)
{
    for (size_t i = 0; i < p->source->objects.count; i++) {
        const struct policy_object *wanted = &p->source->objects.items[i], *current = p->matches[i];
        if (!is_unchanged(p, current, wanted) || current->owner != NULL || current->external) {
            continue;
        }
        if (wanted->sso != NULL && current->implicit && !was_released(p, current)) {
            continue; /* The entry only identifies the user, which several policies may do. */
        }
        add_change(p, ACTION_ADOPT, current, wanted);
        policy_request_update(&p->diff->requests, current, wanted);
    }
}

/* --- the objects that are not in the files --- */

static void list_object(struct buf *list, const struct policy_object *o)
{
    put_name(list, o);
    buf_add_str(list, "\n");
}

static void plan_unwanted(struct planner *p, const struct policy_object *o)
{
    const struct policy_options *options = p->options;
    struct fate *fate = fate_of(p, o);
    if (!is_own(p, o)) {
        if (options->strict && o->owner == NULL && !o->external && !o->implicit) {
            list_object(&p->diff->unowned, o);
        }
    } else if (fate->deleted) {
        if (!policy_is_cleared(o)) {
            check_manual_change(p, o, NULL);
        }
        fate->change = (uint32_t)p->diff->change_count;
        add_change(p, ACTION_DELETE, o, NULL);
        if (o->kind != POLICY_GRANT || find_ending_parent(p, o, true) == NULL) {
            policy_request_delete(&p->diff->requests, o);
        }
    } else if (is_managed(o)) {
        if (options->disown) {
            add_change(p, ACTION_DISOWN, o, NULL);
        } else {
            list_object(&p->diff->leftovers, o);
        }
    } else if (options->prune || options->disown || fate->expired) {
        /* Otherwise the record stays, because these files may be only a part of the policy. */
        add_change(p, ACTION_ACCEPT, o, NULL);
    }
}

/* --- the plan --- */

static void require_roles(struct policy_diff *d, const char *roles, const char *without)
{
    struct blob role;
    enum method_right right;
    while (policy_set_next_missing(&roles, &without, &role)) {
        if (right_parse(role, &right) && !right_covers(d->required_role, right)) {
            d->required_role = right == RIGHT_OWNER ? RIGHT_OWNER : RIGHT_PLATFORM_ADMIN;
        }
    }
}

static void find_required_role(struct policy_diff *d)
{
    d->required_role = RIGHT_CLUSTER_ADMIN;
    for (size_t i = 0; i < d->change_count; i++) {
        const struct policy_difference *c = &d->changes[i];
        if ((c->wanted != NULL ? c->wanted : c->current)->kind == POLICY_USER &&
            c->action != ACTION_DISOWN) {
            const char *before = c->current == NULL ? "" : policy_value(c->current, "roles");
            const char *after = c->wanted == NULL ? "" : policy_value(c->wanted, "roles");
            require_roles(d, before, after);
            require_roles(d, after, before);
        }
    }
}

static void encode_tests(const struct policy_source *s, struct buf *out)
{
    uint32_t count = 0;
    for (size_t i = 0; i < s->test_count; i++) {
        const struct policy_file_test *t = &s->tests[i];
        const struct policy_test test = {.subject_kind = blob_str(t->subject_kind),
                                         .subject = blob_str(t->subject),
                                         .expected = blob_str(t->expected),
                                         .resource = blob_str(t->resource),
                                         .login = blob_str(t->login),
                                         .at_ms = t->at_ms};
        msg_list_add(&policy_test_desc, &test, out, &count);
    }
}

static void encode_plan(struct planner *p)
{
    struct policy_diff *d = p->diff;
    int err = p->changes.err != 0 ? p->changes.err : d->tests.err;
    AUTO_BUF(requests, POLICY_OBJECTS_MAX_BYTES);
    for (size_t i = 0; i < PHASE_COUNT; i++) {
        buf_add(&requests, d->requests.phases[i].data, d->requests.phases[i].len);
        err = err != 0 ? err : d->requests.phases[i].err;
    }
    const struct policy_plan plan = {
        .policy = blob_str(p->source->policy),
        .revision = p->current->revision,
        .changes = {buf_blob(&p->changes), (uint32_t)d->change_count},
        .requests = {buf_blob(&requests), d->requests.count},
        .tests = {buf_blob(&d->tests), (uint32_t)p->source->test_count}};
    msg_encode(&policy_plan_desc, &plan, &d->plan);
    pki_sha256(buf_blob(&d->plan), d->sha256);
    d->too_large = err != 0 || requests.err != 0 || d->plan.err != 0;
    if (d->too_large || d->change_count > POLICY_CHANGES_MAX ||
        d->requests.count > POLICY_CHANGES_MAX || d->plan.len > POLICY_PLAN_MAX_BYTES) {
        buf_fini(&d->plan);
    }
}

static void plan_changes(struct planner *p)
{
    match_objects(p);
    decide_fates(p);
    policy_accounts_check(p->source, p->current, p->matches, p->options, p->diff);
    for (size_t i = 0; i < p->source->objects.count; i++) {
        const struct policy_object *old = p->matches[i];
        if (old != NULL && old->superuser_role && find_ending_parent(p, old, true) == NULL) {
            policy_grant_read_roles(&p->source->objects.items[i], old);
        }
        plan_wanted(p, p->matches[i], &p->source->objects.items[i]);
    }
    for (size_t i = p->current->count; i > 0; i--) { /* an object goes before those that it uses */
        if (p->fates[i - 1].wanted == NULL) {
            plan_unwanted(p, &p->current->items[i - 1]);
        }
    }
    for (size_t i = 0; i < p->current->count; i++) {
        const struct policy_object *o = &p->current->items[i];
        if (o->kind == POLICY_TEAM) {
            plan_departures(p, o);
        } else if (o->kind == POLICY_GRANT) {
            check_dependent_grant(p, o);
        }
    }
    plan_adoptions(p);
}

void policy_diff_make(struct policy_source *source, const struct policy_objects *current,
                      const struct policy_options *options, struct policy_diff *ret)
{
    struct planner p = {.source = source, .current = current, .options = options, .diff = ret};
    *ret = (struct policy_diff){
        .source = source,
        .changes = xcalloc(source->objects.count + current->count + 1, sizeof *ret->changes)};
    buf_init(&ret->conflicts, TEXT_MAX_BYTES);
    buf_init(&ret->accounts, TEXT_MAX_BYTES);
    buf_init(&ret->leftovers, TEXT_MAX_BYTES);
    buf_init(&ret->unowned, TEXT_MAX_BYTES);
    buf_init(&ret->plan, POLICY_OBJECTS_MAX_BYTES);
    buf_init(&p.changes, TEXT_MAX_BYTES);
    buf_init(&ret->tests, TEXT_MAX_BYTES);
    policy_requests_init(&ret->requests);
    p.fates = xcalloc(current->count + 1, sizeof *p.fates);
    p.matches = (const struct policy_object **)xcalloc(source->objects.count + 1,
                                                       sizeof *p.matches);
    policy_grants_read_reviewers(&source->objects, current);
    encode_tests(source, &ret->tests);
    plan_changes(&p);
    if (ret->requests.oversized != POLICY_NONE) {
        policy_diff_add_conflict(ret, ret->changes[ret->requests.oversized].wanted,
                                 "has settings that exceed %d KiB", CMD_BODY_MAX >> 10);
    }
    find_required_role(ret);
    encode_plan(&p);
    free((void *)p.matches);
    free(p.fates);
    buf_fini(&p.changes);
}

bool policy_diff_has_drift(const struct policy_diff *d)
{
    bool drift = d->conflicts.len > 0 || d->leftovers.len > 0 || d->unowned.len > 0;
    for (size_t i = 0; i < d->change_count; i++) {
        drift = drift || d->changes[i].action != ACTION_ACCEPT;
    }
    return drift;
}

void policy_diff_fini(struct policy_diff *d)
{
    for (size_t i = 0; i < d->change_count; i++) {
        free(d->changes[i].teams);
    }
    free(d->changes);
    buf_fini(&d->conflicts);
    buf_fini(&d->accounts);
    buf_fini(&d->leftovers);
    buf_fini(&d->unowned);
    buf_fini(&d->plan);
    buf_fini(&d->tests);
    policy_requests_fini(&d->requests);
    *d = (struct policy_diff){.changes = NULL};
}
