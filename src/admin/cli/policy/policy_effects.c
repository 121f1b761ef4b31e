#include "admin/cli/policy/policy_effects.h"

#define GROUP_GRANTS_MAX 64 /* that change in one step with their resource */
#define COMPARISONS_MAX 2000000 /* of a selector with a resource; further selectors count as matching */

struct analysis {
    struct policy_effects *all;
    const struct policy_objects *current;
    struct policy_effect **by_name; /* all effects, sorted */
    struct policy_effect **edited;
    size_t edited_count, comparisons;
    /* These stand for an object without a change, for the teams that pruned users leave or rejoin, and for all resources. */
    struct policy_effect none, other_teams, any_resource;
    struct policy_object selectors; /* its labels are those of the selectors that interact */
    uint32_t sites_group;
};

bool policy_is_target(const struct policy_object *o)
{
    return o->kind == POLICY_RESOURCE || o->kind == POLICY_NETWORK;
}

bool policy_covers_many(const struct policy_object *grant)
{
    return policy_value(grant, "labels")[0] != '\0' ||
           strchr(policy_value(grant, "resource"), '*') != NULL;
}

static size_t count_missing(const char *set, const char *without)
{
    struct blob item;
    size_t count = 0;
    while (policy_set_next_missing(&set, &without, &item)) {
        count++;
    }
    return count;
}

static const char *value_of(const struct policy_object *o, const char *key)
{
    return o == NULL ? "" : policy_value(o, key);
}

static bool changes_key(const struct policy_effect *e, const char *key)
{
    return strcmp(value_of(e->old, key), value_of(e->wanted, key)) != 0;
}

/* --- effects by name --- */

static int compare_effects(const void *a, const void *b)
{
    const struct policy_object *x = (*(struct policy_effect *const *)a)->object;
    const struct policy_object *y = (*(struct policy_effect *const *)b)->object;
    return x->kind != y->kind ? (int)x->kind - (int)y->kind : strcmp(x->name, y->name);
}

static struct policy_effect *find_effect(struct analysis *a, enum policy_kind kind,
                                         const char *name)
{
    const struct policy_object object = {.kind = kind, .name = (char *)(uintptr_t)name};
    struct policy_effect wanted = {.object = &object}, *key = &wanted;
    struct policy_effect **found = (struct policy_effect **)bsearch(
        (void *)&key, (void *)a->by_name, a->all->count, sizeof *a->by_name, compare_effects);
    if (found != NULL) {
        return *found;
    }
    return kind == POLICY_TEAM && name[0] != '\0' ? &a->other_teams : &a->none;
}

static struct policy_effect *find_subject(struct analysis *a, const struct policy_object *grant)
{
    static const enum policy_kind kinds[] = {POLICY_USER, POLICY_TEAM, POLICY_NETWORK};
    size_t i = 0;
    while (i + 1 < ARRAY_SIZE(kinds) &&
           policy_value(grant, policy_schema_of(kinds[i])->noun)[0] == '\0') {
        i++;
    }
    return find_effect(a, kinds[i], policy_value(grant, policy_schema_of(kinds[i])->noun));
}

static struct policy_effect *find_target(struct analysis *a, const struct policy_object *grant)
{
    char organization[ORGANIZATION_MAX_BYTES + 1];
    if (policy_covers_many(grant)) {
        return &a->any_resource;
    }
    const char *name = policy_value(grant, "resource");
    struct policy_effect *resource = find_effect(a, POLICY_RESOURCE, name);
    return resource->object != NULL
               ? resource
               : find_effect(a, POLICY_NETWORK, policy_name_split(name, organization));
}

static struct policy_effect *find_pool(struct analysis *a, const struct policy_object *resource)
{
    return find_effect(a, POLICY_POOL, value_of(resource, "pool"));
}

/* --- objects other than grants --- */

static bool changes_connections(const struct policy_object *old, const struct policy_object *wanted)
{
    const struct policy_schema *s = policy_schema_of(old->kind);
    for (size_t i = 0; i < s->key_count; i++) {
        const enum policy_update by = s->keys[i].update;
        if (by != POLICY_BY_LABEL && by != POLICY_BY_DESCRIBE && by != POLICY_BY_CHECK &&
            !policy_value_equal(old, wanted, i)) {
            return true;
        }
    }
    return false;
}

static void note_members(struct policy_effect *e, const char *key)
{
    e->gains = count_missing(value_of(e->wanted, key), value_of(e->old, key)) > 0;
    e->loses = e->wanted != NULL &&
               count_missing(value_of(e->old, key), value_of(e->wanted, key)) > 0;
}

static void note_pool(struct analysis *a, struct policy_effect *e)
{
    note_members(e, "nodes");
    if (changes_key(e, "org") || changes_key(e, "targets")) {
        e->gains = e->loses = true;
    }
    a->any_resource.gains |= e->gains;
    a->any_resource.loses |= e->loses;
}

static void note_resource(struct analysis *a, struct policy_effect *e, bool updated)
{
    struct policy_effect *old_pool = find_pool(a, e->old), *new_pool = find_pool(a, e->wanted);
    const bool relabelled = updated && changes_key(e, "labels");
    if ((updated && changes_connections(e->old, e->wanted)) ||
        (relabelled && (old_pool->gains || old_pool->loses))) {
        e->edited = e->gains = e->loses = true;
        a->edited[a->edited_count++] = e;
    }
    old_pool->old_access |= e->deleted || e->edited;
    new_pool->new_access |= e->created || e->edited;
    a->any_resource.gains |= e->created || e->edited || relabelled;
    a->any_resource.loses |= e->deleted || e->edited || relabelled;
}

/* The changes of pools precede those of their resources. */
static void note_object(struct analysis *a, const struct policy_difference *c,
                        struct policy_effect *e)
{
    if (c->teams != NULL) {
        a->other_teams.gains = a->other_teams.loses = true;
        e->early = e->deleted; /* A pruned user leaves the organizations together with the teams. */
    } else if (e->object->kind == POLICY_TEAM) {
        note_members(e, "members");
    } else if (e->object->kind == POLICY_POOL && c->action == ACTION_UPDATE) {
        note_pool(a, e);
    } else if (policy_is_target(e->object)) {
        note_resource(a, e, c->action == ACTION_UPDATE);
    }
}

static void note_limits(struct analysis *a)
{
    size_t counts[POLICY_KIND_COUNT] = {0}, members = 0;
    for (size_t i = 0; i < a->current->count; i++) {
        const struct policy_object *object = &a->current->items[i];
        counts[object->kind] += object->deleted ? 0 : 1;
        members += count_missing(policy_value(object, "members"), NULL);
    }
    for (size_t i = 0; i < a->all->count; i++) {
        const struct policy_effect *e = &a->all->items[i];
        counts[e->object->kind] += e->created ? 1 : 0;
        members += count_missing(value_of(e->wanted, "members"), value_of(e->old, "members"));
    }
    a->all->grants_full = counts[POLICY_GRANT] > GRANTS_MAX;
    a->all->members_full = members > TEAM_MEMBERS_MAX;
    a->all->resources_full = counts[POLICY_RESOURCE] > RESOURCES_MAX;
}

/* --- the parts that a grant combines --- */

/* Ignores the organization, and the middle of a pattern with several wildcards. */
static bool may_select(const struct policy_object *grant, const struct policy_effect *resource)
{
    char organization[ORGANIZATION_MAX_BYTES + 1];
    const char *pattern = policy_name_split(policy_value(grant, "resource"), organization);
    const char *name = policy_name_split(resource->object->name, organization);
    const char *last = strrchr(pattern, '*'), *suffix = last == NULL ? "" : last + 1;
    const char *selector = policy_value(grant, "labels");
    if (strncmp(name, pattern, strcspn(pattern, "*")) != 0 || strlen(name) < strlen(suffix) ||
        strcmp(name + strlen(name) - strlen(suffix), suffix) != 0) {
        return false;
    }
    return policy_set_includes(policy_value(resource->old, "labels"), selector) ||
           policy_set_includes(policy_value(resource->wanted, "labels"), selector);
}

static bool selects_edited(struct analysis *a, const struct policy_object *grant)
{
    const size_t count = policy_covers_many(grant) ? a->edited_count : 0;
    for (size_t i = 0; i < count; i++) {
        if (++a->comparisons > COMPARISONS_MAX || may_select(grant, a->edited[i])) {
            return true;
        }
    }
    return false;
}

/* Route policies restrict only destinations, and those of many subnets do not fit into one step. */
static bool changes_as_source(const struct policy_effect *site)
{
    const int routes = policy_key_find(POLICY_NETWORK, "routes");
    struct policy_object wanted = *site->wanted; /* borrows the values */
    wanted.values[routes] = site->old->values[routes];
    return changes_connections(site->old, &wanted);
}

/* An unchanged site-to-site grant combines the settings of two subnets, so both must change in one step. */
static void join_sites(struct analysis *a, const struct policy_object *grant,
                       struct policy_effect *site)
{
    const struct policy_effect *target = find_target(a, grant);
    for (size_t i = 0; i < a->edited_count && a->edited[i]->object->kind == POLICY_NETWORK; i++) {
        struct policy_effect *other = a->edited[i];
        if (other == target || (target == &a->any_resource && may_select(grant, other))) {
            a->sites_group = a->sites_group != 0 ? a->sites_group : site->group;
            site->group = other->group = a->sites_group;
        }
    }
}

/* Tells each part of one version of a grant what the other parts do. Returns whether this version interacts with one. */
static bool combine_parts(struct analysis *a, const struct policy_object *grant, bool only_old,
                          bool only_new, struct buf *selectors)
{
    struct policy_effect *target = find_target(a, grant);
    struct policy_effect *const parts[] = {
        target,
        find_subject(a, grant),
        find_effect(a, POLICY_TEAM, policy_value(grant, "reviewers")),
        find_pool(
            a, policy_objects_find(a->current, POLICY_RESOURCE, policy_value(grant, "resource"))),
    };
    int losing = only_old, gaining = only_new;
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        losing += parts[i]->loses;
        gaining += parts[i]->gains;
    }
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        parts[i]->old_access |= losing > parts[i]->loses;
        parts[i]->new_access |= gaining > parts[i]->gains;
    }
    if (target == &a->any_resource && (losing > target->loses || gaining > target->gains)) {
        buf_addf(selectors, "%s\n", policy_value(grant, "labels"));
    }
    target->changed_grants += only_old || only_new ? 1 : 0;
    return losing > 0 && gaining > 0;
}

static void note_old_grant(struct analysis *a, struct policy_effect *e)
{
    char organization[ORGANIZATION_MAX_BYTES + 1];
    struct policy_effect *user = find_effect(a, POLICY_USER, policy_value(e->old, "user"));
    const struct policy_effect *reviewers = find_effect(a, POLICY_TEAM,
                                                        policy_value(e->old, "reviewers"));
    (void)policy_name_split(policy_value(e->old, "resource"), organization);
    user->role_holds_grants |= policy_has_role_in(user->old, organization) &&
                               !policy_has_role_in(user->wanted, organization);
    e->reviewers_replaced = reviewers->created && reviewers->deleted;
}

static void note_grants(struct analysis *a)
{
    bool *changed = xcalloc(a->current->count + 1, sizeof *changed);
    AUTO_BUF(selectors, 2 * POLICY_OBJECTS_MAX_BYTES);
    for (size_t i = 0; i < a->all->count; i++) {
        struct policy_effect *e = &a->all->items[i];
        if (e->object->kind == POLICY_GRANT && e->old != NULL) {
            changed[e->old - a->current->items] = true;
            e->interacts |= combine_parts(a, e->old, true, false, &selectors);
            note_old_grant(a, e);
        }
        if (e->object->kind == POLICY_GRANT && e->wanted != NULL) {
            e->interacts |= combine_parts(a, e->wanted, false, true, &selectors);
        }
    }
    for (size_t i = 0; i < a->current->count; i++) {
        const struct policy_object *grant = &a->current->items[i];
        if (grant->kind != POLICY_GRANT || grant->deleted || changed[i]) {
            continue;
        }
        struct policy_effect *subject = find_subject(a, grant);
        if (combine_parts(a, grant, false, false, &selectors) && subject->edited &&
            changes_as_source(subject)) {
            join_sites(a, grant, subject);
        }
    }
    policy_value_set(&a->selectors, (size_t)policy_key_find(POLICY_GRANT, "labels"),
                     buf_cstr(&selectors));
    free(changed);
}

/* --- labels --- */

/* Whether `set` has one of the sorted labels that `without` lacks. Appends the other labels of `set`. */
static bool differs_in(const struct blob *sorted, size_t count, const char *set,
                       const char *without, struct buf *others)
{
    struct blob label, missing;
    const char *rest = set;
    bool found = false, more = policy_set_next_missing(&set, &without, &missing);
    while (policy_set_next(&rest, &label)) {
        const bool is_missing = more && missing.data == label.data;
        if (is_missing &&
            bsearch(&label, sorted, count, sizeof *sorted, policy_set_compare_items) != NULL) {
            found = true;
        } else {
            buf_addf(others, "%.*s\n", (int)label.len, (const char *)label.data);
        }
        more = is_missing ? policy_set_next_missing(&set, &without, &missing) : more;
    }
    return found;
}

static void note_labels(struct analysis *a)
{
    const char *rest = policy_value(&a->selectors, "labels");
    const size_t count = count_missing(rest, NULL);
    struct blob *sorted = xcalloc(count + 1, sizeof *sorted);
    for (size_t i = 0; i < count; i++) {
        (void)policy_set_next(&rest, &sorted[i]);
    }
    for (size_t i = 0; i < a->all->count; i++) {
        struct policy_effect *e = &a->all->items[i];
        if (!policy_is_target(e->object) || e->created || e->deleted || e->edited) {
            continue;
        }
        const char *old = value_of(e->old, "labels"), *wanted = value_of(e->wanted, "labels");
        AUTO_BUF(kept, CMD_BODY_MAX);
        e->gains_labels = differs_in(sorted, count, wanted, old, &kept);
        buf_clear(&kept);
        e->loses_labels = differs_in(sorted, count, old, wanted, &kept);
        if (e->gains_labels && e->loses_labels) {
            e->kept_labels = xstrdup(buf_cstr(&kept));
        }
    }
    free(sorted);
}

/* --- what must wait --- */

static void constrain_grant(struct analysis *a, struct policy_effect *e)
{
    const struct policy_object *const versions[] = {e->old, e->wanted};
    const struct policy_effect *partner = NULL;
    bool meets_others = false;
    for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
        if (versions[i] == NULL) {
            continue;
        }
        const struct policy_effect *subject = find_subject(a, versions[i]),
                                   *target = find_target(a, versions[i]);
        const bool meets_unnamed = subject->edited || selects_edited(a, versions[i]);
        if (versions[i] == e->old) {
            e->old_meets_edit = meets_unnamed || target->edited;
            e->early = subject->early || target->early;
        } else {
            e->new_meets_edit = meets_unnamed || target->edited;
            e->late = subject->late || target->late;
        }
        meets_others |= meets_unnamed || (target->edited && partner != NULL && partner != target);
        partner = target->edited ? target : partner;
    }
    e->early |= e->deleted && a->all->grants_full;
    e->late |= e->created && a->all->grants_full;
    e->interacts |= e->early || e->late;
    if (partner != NULL && !meets_others && !e->early && !e->late &&
        partner->changed_grants <= GROUP_GRANTS_MAX && partner->group != a->sites_group) {
        e->target_group = partner->group;
    }
}

static void constrain(struct analysis *a, struct policy_effect *e)
{
    const struct policy_effect *any = &a->any_resource;
    const bool full = a->all->resources_full;
    if (e->object->kind == POLICY_POOL) {
        e->interacts = (e->gains && (e->old_access || any->old_access)) ||
                       (e->loses && (e->new_access || any->new_access));
    } else if (policy_is_target(e->object)) {
        e->late = e->created && (full || any->old_access || find_pool(a, e->wanted)->loses);
        e->early = e->deleted && !e->created &&
                   (full || any->new_access || find_pool(a, e->old)->gains);
    } else if (e->object->kind == POLICY_GRANT) {
        constrain_grant(a, e);
    }
}

static struct policy_effect effect_of(const struct policy_difference *c, uint32_t group)
{
    struct policy_effect e = {.object = c->wanted != NULL ? c->wanted : c->current, .group = group};
    CHECK(e.object != NULL);
    if (c->action != ACTION_ADOPT && c->action != ACTION_DISOWN && c->action != ACTION_ACCEPT) {
        e.old = c->current;
        e.wanted = c->wanted;
        e.created = e.wanted != NULL && c->action != ACTION_UPDATE;
        e.deleted = e.old != NULL && c->action != ACTION_UPDATE;
    }
    return e;
}

void policy_effects_init(struct policy_effects *all, const struct policy_diff *diff,
                         const struct policy_objects *current)
{
    const size_t count = diff->change_count;
    struct analysis a = {.all = all,
                         .current = current,
                         .by_name = (struct policy_effect **)xcalloc(count + 1, sizeof *a.by_name),
                         .edited = (struct policy_effect **)xcalloc(count + 1, sizeof *a.edited),
                         .selectors.kind = POLICY_GRANT};
    *all = (struct policy_effects){.items = xcalloc(count + 1, sizeof *all->items), .count = count};
    for (size_t i = 0; i < count; i++) {
        all->items[i] = effect_of(&diff->changes[i], (uint32_t)i + 1);
        a.by_name[i] = &all->items[i];
    }
    qsort((void *)a.by_name, count, sizeof *a.by_name, compare_effects);
    for (size_t i = 0; i < count; i++) {
        note_object(&a, &diff->changes[i], &all->items[i]);
    }
    note_limits(&a);
    note_grants(&a);
    note_labels(&a);
    for (size_t i = 0; i < count; i++) {
        constrain(&a, a.by_name[i]); /* Grants come last, and depend on the other results. */
    }
    free(a.selectors.values[policy_key_find(POLICY_GRANT, "labels")]);
    free((void *)a.edited);
    free((void *)a.by_name);
}

void policy_effects_fini(struct policy_effects *all)
{
    for (size_t i = 0; i < all->count; i++) {
        free(all->items[i].kept_labels);
    }
    free(all->items);
}
