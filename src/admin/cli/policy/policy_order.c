/* Orders the requests of a plan so that the states between its steps are safe.
 *
 * Access needs a membership, a grant and a resource that the grant covers. A state gives access that neither policy gives only if it
 * combines a part that only the old policy has with a part that only the new one has. Changes that could do so "interact", and form
 * the core of the plan. Other additions precede the core and other removals follow it, so that sessions move to their new grants.
 * The core is one step if it fits. Otherwise its removals precede its additions, which can close sessions. */
#include "admin/cli/policy/policy_steps.h"

#include "base/text.h"

#define GROUP_GRANTS_MAX 64 /* that change in one step with their resource */
#define CORE_GROUP UINT32_MAX

enum stage {
    STAGE_GRANTS_OF_REPLACED,
    STAGE_REPLACED,
    STAGE_ADD,
    STAGE_EDIT,
    /* The core: */
    STAGE_NARROW,
    STAGE_CREATE_GRANTS,
    STAGE_EDIT_GRANTS,
    STAGE_EDIT_RESOURCES,
    STAGE_DELETE_GRANTS,
    STAGE_WIDEN,

    STAGE_REMOVE,
};

enum core_form { CORE_WITH_EDITS, CORE_ALONE, CORE_DIVIDED };

/* What the plan does to an object. An object without a change has `none`. */
struct effect {
    const struct policy_object *object;
    uint32_t group;
    uint32_t changed_grants; /* that name this resource */
    bool created, deleted;
    bool edited;                 /* a resource or subnet, in a setting that affects connections */
    bool gains, loses;           /* members, or labels that the changes of grants depend on */
    bool old_access, new_access; /* a team has access in only one of the policies */
    bool cascades;               /* a grant ends with an object that is replaced */
    bool recreated;              /* a grant is deleted and created instead of edited */
};

struct order {
    struct policy_steps *steps;
    const struct policy_diff *diff;
    const struct policy_objects *current;
    struct effect *effects;  /* by the index of the change */
    struct effect **by_name; /* the same, sorted */
    struct effect none;
    struct policy_object labels; /* its labels are those of the selectors that interact */
    bool resources_appear, resources_vanish, resources_edited;
    bool create_resources_late, delete_resources_early;
    bool grants_full, members_full, resources_full; /* additions must wait for removals */
    bool other_teams_change; /* users leave or rejoin teams outside the policy */
    bool divide_core;
};

static bool is_resource(const struct policy_object *o)
{
    return o->kind == POLICY_RESOURCE || o->kind == POLICY_NETWORK;
}

/* Whether the grant selects its resources by labels or by a pattern. */
static bool covers_many(const struct policy_object *grant)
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

/* A change that only records ownership has neither. */
static void find_versions(const struct policy_difference *c, const struct policy_object **ret_old,
                          const struct policy_object **ret_wanted)
{
    const bool is_record = c->action == ACTION_ADOPT || c->action == ACTION_DISOWN ||
                           c->action == ACTION_ACCEPT;
    *ret_old = is_record ? NULL : c->current;
    *ret_wanted = is_record ? NULL : c->wanted;
}

/* --- effects by name --- */

static int compare_effects(const void *a, const void *b)
{
    const struct policy_object *x = (*(struct effect *const *)a)->object;
    const struct policy_object *y = (*(struct effect *const *)b)->object;
    return x->kind != y->kind ? (int)x->kind - (int)y->kind : strcmp(x->name, y->name);
}

static struct effect *find_effect(struct order *o, enum policy_kind kind, const char *name)
{
    const struct policy_object object = {.kind = kind, .name = (char *)(uintptr_t)name};
    struct effect wanted = {.object = &object}, *key = &wanted;
    struct effect **found = (struct effect **)bsearch((void *)&key, (void *)o->by_name,
                                                      o->diff->change_count, sizeof *o->by_name,
                                                      compare_effects);
    o->none = (struct effect){.object = NULL};
    return found != NULL ? *found : &o->none;
}

static struct effect *find_subject(struct order *o, const struct policy_object *grant)
{
    static const enum policy_kind kinds[] = {POLICY_USER, POLICY_TEAM, POLICY_NETWORK};
    size_t i = 0;
    while (i + 1 < ARRAY_SIZE(kinds) &&
           policy_value(grant, policy_schema_of(kinds[i])->noun)[0] == '\0') {
        i++;
    }
    return find_effect(o, kinds[i], policy_value(grant, policy_schema_of(kinds[i])->noun));
}

static struct effect *find_target(struct order *o, const struct policy_object *grant)
{
    char organization[ORGANIZATION_MAX_BYTES + 1];
    const char *name = policy_value(grant, "resource");
    struct effect *resource = find_effect(o, POLICY_RESOURCE, name);
    return resource->object != NULL
               ? resource
               : find_effect(o, POLICY_NETWORK, policy_name_split(name, organization));
}

/* --- what interacts --- */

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

static void note_object(struct order *o, const struct policy_difference *c, struct effect *e)
{
    const struct policy_object *old, *wanted;
    find_versions(c, &old, &wanted);
    e->created = wanted != NULL && c->action != ACTION_UPDATE;
    e->deleted = old != NULL && c->action != ACTION_UPDATE;
    o->other_teams_change = o->other_teams_change || c->teams != NULL;
    if (e->object->kind == POLICY_TEAM) {
        e->gains = count_missing(value_of(wanted, "members"), value_of(old, "members")) > 0;
        e->loses = wanted != NULL &&
                   count_missing(value_of(old, "members"), value_of(wanted, "members")) > 0;
    } else if (is_resource(e->object)) {
        const bool relabelled = strcmp(value_of(old, "labels"), value_of(wanted, "labels")) != 0;
        e->edited = old != NULL && wanted != NULL && c->action == ACTION_UPDATE &&
                    changes_connections(old, wanted);
        o->resources_edited = o->resources_edited || e->edited;
        o->resources_appear = o->resources_appear || e->created || e->edited ||
                              (relabelled && wanted != NULL);
        o->resources_vanish = o->resources_vanish || e->deleted || e->edited ||
                              (relabelled && old != NULL);
    }
}

/* Whether the grant's subject gains members or nodes, or else whether it loses some. */
static bool subject_changes(struct order *o, const struct policy_object *grant, bool gains)
{
    const struct effect *subject = find_subject(o, grant);
    if (policy_value(grant, "team")[0] == '\0') {
        return subject->edited;
    }
    return subject->object == NULL ? o->other_teams_change
           : gains                 ? subject->gains
                                   : subject->loses;
}

static void note_grant(struct order *o, const struct policy_object *grant, bool only_old,
                       bool only_new, struct buf *labels)
{
    const bool many = covers_many(grant);
    struct effect *target = find_target(o, grant);
    const bool edited = target->edited;
    target->changed_grants += only_old || only_new ? 1 : 0;
    struct effect *subject = find_subject(o, grant);
    subject->old_access = subject->old_access || only_old || (many ? o->resources_vanish : edited);
    subject->new_access = subject->new_access || only_new || (many ? o->resources_appear : edited);
    const bool ends = only_old || subject_changes(o, grant, false);
    const bool begins = only_new || subject_changes(o, grant, true);
    if (many && (ends || begins)) {
        o->create_resources_late = o->create_resources_late || ends;
        o->delete_resources_early = o->delete_resources_early || begins;
        buf_addf(labels, "%s\n", policy_value(grant, "labels"));
    }
}

static void note_grants(struct order *o)
{
    bool *changed = xcalloc(o->current->count + 1, sizeof *changed);
    AUTO_BUF(labels, 2 * POLICY_OBJECTS_MAX_BYTES);
    for (size_t i = 0; i < o->diff->change_count; i++) {
        const struct policy_object *old, *wanted;
        find_versions(&o->diff->changes[i], &old, &wanted);
        if (old != NULL) {
            changed[old - o->current->items] = true;
        }
        if (wanted != NULL && wanted->kind == POLICY_GRANT) {
            note_grant(o, wanted, false, true, &labels);
        }
    }
    for (size_t i = 0; i < o->current->count; i++) {
        const struct policy_object *old = &o->current->items[i];
        if (old->kind == POLICY_GRANT && !old->deleted) {
            note_grant(o, old, changed[i], false, &labels);
        }
    }
    policy_value_set(&o->labels, (size_t)policy_key_find(POLICY_GRANT, "labels"),
                     buf_cstr(&labels));
    free(changed);
}

static void note_limits(struct order *o)
{
    size_t counts[POLICY_KIND_COUNT] = {0}, members = 0;
    for (size_t i = 0; i < o->current->count; i++) {
        const struct policy_object *object = &o->current->items[i];
        counts[object->kind] += object->deleted ? 0 : 1;
        members += count_missing(policy_value(object, "members"), NULL);
    }
    for (size_t i = 0; i < o->diff->change_count; i++) {
        const struct policy_difference *c = &o->diff->changes[i];
        counts[o->effects[i].object->kind] += o->effects[i].created ? 1 : 0;
        members += count_missing(value_of(c->wanted, "members"), value_of(c->current, "members"));
    }
    o->grants_full = counts[POLICY_GRANT] > GRANTS_MAX;
    o->members_full = members > TEAM_MEMBERS_MAX;
    o->resources_full = counts[POLICY_RESOURCE] > RESOURCES_MAX;
    o->create_resources_late = o->create_resources_late || o->resources_full;
    o->delete_resources_early = o->delete_resources_early || o->resources_full;
    o->divide_core = o->divide_core || o->grants_full || o->members_full || o->resources_full;
}

/* --- requests that only steps need --- */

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

/* A resource that both loses and gains labels that interact first only loses them. */
static void note_labels(struct order *o)
{
    const char *rest = policy_value(&o->labels, "labels");
    const size_t count = count_missing(rest, NULL);
    struct blob *sorted = xcalloc(count + 1, sizeof *sorted);
    for (size_t i = 0; i < count; i++) {
        (void)policy_set_next(&rest, &sorted[i]);
    }
    AUTO_BUF(kept, CMD_BODY_MAX);
    for (size_t i = 0; i < o->diff->change_count; i++) {
        const struct policy_difference *c = &o->diff->changes[i];
        struct effect *e = &o->effects[i];
        if (c->action != ACTION_UPDATE || !is_resource(e->object)) {
            continue;
        }
        const char *old = policy_value(c->current, "labels"),
                   *wanted = policy_value(c->wanted, "labels");
        e->gains = differs_in(sorted, count, wanted, old, &kept);
        buf_clear(&kept);
        e->loses = differs_in(sorted, count, old, wanted, &kept);
        if (o->divide_core && e->gains && e->loses) {
            const size_t key = (size_t)policy_key_find(e->object->kind, "labels");
            struct policy_object narrowed = *c->current; /* borrows the other values */
            narrowed.values[key] = NULL;
            policy_value_set(&narrowed, key, buf_cstr(&kept));
            o->steps->added.change = (uint32_t)i;
            policy_request_update(&o->steps->added, c->current, &narrowed);
            free(narrowed.values[key]);
        }
    }
    free(sorted);
}

static bool is_created_late(const struct order *o, const struct effect *e)
{
    return e->created && is_resource(e->object) && o->create_resources_late;
}

/* A pruned user leaves the teams outside the policy early, and with that the organizations. */
static bool is_deleted_early(const struct order *o, const struct effect *e)
{
    if (e->deleted && e->object->kind == POLICY_USER) {
        return o->diff->changes[e - o->effects].teams != NULL;
    }
    return e->deleted && !e->created && is_resource(e->object) && o->delete_resources_early;
}

static bool must_precede_edits(struct order *o, const struct policy_object *old_grant)
{
    return is_deleted_early(o, find_target(o, old_grant)) ||
           is_deleted_early(o, find_subject(o, old_grant));
}

static bool must_follow_edits(struct order *o, const struct policy_object *new_grant)
{
    return is_created_late(o, find_target(o, new_grant)) ||
           is_created_late(o, find_subject(o, new_grant));
}

/* No step may depend on a cascade, whose size is unknown and whose objects would seem to be deleted manually. */
static void add_requests(struct order *o, size_t index)
{
    const struct policy_difference *c = &o->diff->changes[index];
    struct effect *e = &o->effects[index];
    struct policy_requests *added = &o->steps->added;
    const struct policy_object *old, *wanted;
    struct blob login;
    find_versions(c, &old, &wanted);
    added->change = (uint32_t)index;
    if (e->object->kind == POLICY_TEAM && c->action == ACTION_DELETE) {
        for (const char *rest = policy_value(old, "members"); policy_set_next(&rest, &login);) {
            policy_request_membership(added, old, login, false);
        }
    } else if (e->cascades) {
        policy_request_delete(added, old);
    } else if (e->object->kind == POLICY_GRANT && old != NULL && wanted != NULL && o->divide_core &&
               (must_precede_edits(o, old) || must_follow_edits(o, wanted) ||
                (e->created && o->grants_full))) {
        e->recreated = true;
        policy_request_delete(added, old);
        policy_request_create(added, wanted);
    }
}

/* --- stages --- */

static bool calls(const struct policy_step_item *item, const struct method *m)
{
    return m != NULL && blob_equal(item->request.method, blob_str(m->name));
}

/* Whether one version of a grant could combine with a part of the other policy. */
static bool interacts(struct order *o, const struct policy_object *grant, bool is_old)
{
    if (subject_changes(o, grant, is_old)) {
        return true;
    }
    if (covers_many(grant)) {
        return is_old ? o->resources_appear : o->resources_vanish;
    }
    return find_target(o, grant)->edited;
}

static void place_grant(struct order *o, const struct policy_object *old,
                        const struct policy_object *wanted, struct policy_step_item *item)
{
    const struct policy_object *grant = wanted != NULL ? wanted : old;
    const bool is_edit = old != NULL && wanted != NULL;
    const bool early = old != NULL && (must_precede_edits(o, old) || (o->grants_full && !is_edit));
    const bool late = wanted != NULL &&
                      (must_follow_edits(o, wanted) || (o->grants_full && !is_edit));
    const bool in_core = early || late || (old != NULL && interacts(o, old, true)) ||
                         (wanted != NULL && interacts(o, wanted, false));
    const bool subject_edited = find_subject(o, grant)->edited;
    const struct effect *target = find_target(o, grant);
    const bool edited = covers_many(grant) ? o->resources_edited : target->edited;
    if (!in_core) {
        item->stage = is_edit ? STAGE_EDIT : wanted != NULL ? STAGE_ADD : STAGE_REMOVE;
    } else if (!early && !late && !subject_edited && target->edited &&
               target->changed_grants <= GROUP_GRANTS_MAX) {
        item->stage = STAGE_EDIT_RESOURCES;
        item->group = target->group;
    } else if (is_edit) {
        item->stage = STAGE_EDIT_GRANTS;
    } else if (wanted != NULL) {
        item->stage = late || edited || subject_edited ? STAGE_WIDEN : STAGE_CREATE_GRANTS;
    } else {
        item->stage = early || edited || subject_edited ? STAGE_NARROW : STAGE_DELETE_GRANTS;
    }
    if (is_edit && item->group == 0) { /* The requests that replace a grant stay together. */
        item->group = o->effects[item->request.change].group;
    }
}

static void place_resource(const struct order *o, const struct effect *e, enum policy_phase phase,
                           bool added, struct policy_step_item *item)
{
    if (phase == PHASE_DELETE) {
        item->stage = is_deleted_early(o, e) ? STAGE_NARROW : STAGE_REMOVE;
    } else if (e->created) {
        item->stage = is_created_late(o, e) ? STAGE_WIDEN : STAGE_ADD;
    } else if (phase == PHASE_RELABEL && (e->gains || e->loses)) {
        item->stage = added || !e->gains ? STAGE_NARROW : STAGE_WIDEN;
    } else {
        item->stage = e->edited ? STAGE_EDIT_RESOURCES : STAGE_EDIT;
        item->group = e->group;
    }
}

static void place_item(struct order *o, enum policy_phase phase, bool added,
                       struct policy_step_item *item)
{
    const struct policy_difference *c = &o->diff->changes[item->request.change];
    const struct effect *e = &o->effects[item->request.change];
    const struct policy_object *old, *wanted;
    find_versions(c, &old, &wanted);
    if (old == NULL && wanted == NULL) {
        item->stage = STAGE_ADD;
    } else if (e->object->kind == POLICY_GRANT && e->recreated) {
        item->stage = phase == PHASE_DELETE_GRANTS ? STAGE_NARROW : STAGE_WIDEN;
    } else if (e->object->kind == POLICY_GRANT && added) {
        item->stage = STAGE_GRANTS_OF_REPLACED;
    } else if (e->object->kind == POLICY_GRANT) {
        place_grant(o, e->cascades ? NULL : old, wanted, item);
    } else if (phase == PHASE_MAKE_ROOM) {
        item->stage = STAGE_REPLACED;
    } else if (is_resource(e->object)) {
        place_resource(o, e, phase, added, item);
    } else if (is_deleted_early(o, e)) {
        item->stage = STAGE_NARROW;
        item->group = e->group;
    } else if (calls(item, METHOD(team, add))) {
        const bool late = e->old_access || o->members_full || e->object->kind == POLICY_USER;
        item->stage = late ? STAGE_WIDEN : STAGE_ADD;
    } else if (calls(item, METHOD(team, remove))) {
        item->stage = (e->new_access && e->loses) || o->members_full ? STAGE_NARROW : STAGE_REMOVE;
    } else {
        item->stage = phase == PHASE_ADD ? STAGE_ADD : STAGE_REMOVE;
    }
}

/* --- the list --- */

static bool next_request(struct mp_reader *r, struct policy_request *ret)
{
    const struct blob encoded = mp_get_bin(r, POLICY_PLAN_MAX_BYTES);
    CHECK(r->err != 0 || msg_decode(&policy_request_desc, MSG_STRICT, encoded, ret) == 0);
    return r->err == 0;
}

static void append_items(struct order *o, const struct policy_requests *from,
                         enum policy_phase phase)
{
    struct policy_steps *s = o->steps;
    const bool added = from == &s->added;
    struct policy_request request;
    struct mp_reader r;
    mp_reader_init(&r, buf_blob(&from->phases[phase]));
    while (next_request(&r, &request)) {
        struct policy_step_item item = {.request = request, .position = (uint32_t)s->count};
        if (added || !o->effects[request.change].recreated) {
            place_item(o, phase, added, &item);
            s->items[s->count++] = item;
        }
    }
}

static void add_all_requests(struct order *o)
{
    bool *has_deletion = xcalloc(o->diff->change_count + 1, sizeof *has_deletion);
    struct policy_request request;
    struct mp_reader r;
    mp_reader_init(&r, buf_blob(&o->diff->requests.phases[PHASE_DELETE_GRANTS]));
    while (next_request(&r, &request)) {
        has_deletion[request.change] = true;
    }
    for (size_t i = 0; i < o->diff->change_count; i++) {
        struct effect *e = &o->effects[i];
        e->cascades = e->object->kind == POLICY_GRANT && e->deleted && !has_deletion[i];
        add_requests(o, i);
    }
    free(has_deletion);
}

static void list_items(struct order *o)
{
    struct policy_steps *s = o->steps;
    bool *listed = xcalloc(o->diff->change_count + 1, sizeof *listed);
    s->items = xcalloc(o->diff->requests.count + s->added.count + o->diff->change_count + 1,
                       sizeof *s->items);
    for (int phase = 0; phase < PHASE_COUNT; phase++) {
        append_items(o, &o->diff->requests, (enum policy_phase)phase);
        append_items(o, &s->added, (enum policy_phase)phase);
    }
    for (size_t i = 0; i < s->count; i++) {
        listed[s->items[i].request.change] = true;
    }
    for (size_t i = 0; i < o->diff->change_count; i++) {
        if (!listed[i]) {
            s->items[s->count] = (struct policy_step_item){
                .request.change = i, .stage = STAGE_REMOVE, .position = (uint32_t)s->count};
            s->count++;
        }
    }
    free(listed);
}

static bool is_core(const struct policy_step_item *item)
{
    return item->stage >= STAGE_NARROW && item->stage <= STAGE_WIDEN;
}

/* Outside the core, such an edit can end a user's access before another change restores it. */
static bool is_grant_edit(const struct policy_steps *s, const struct policy_step_item *item)
{
    return item->stage == STAGE_EDIT &&
           s->diff->changes[item->request.change].current->kind == POLICY_GRANT;
}

static bool core_fits(const struct policy_steps *s, bool with_edits)
{
    size_t count = 0, bytes = 0;
    for (const struct policy_step_item *item = s->items; item < s->items + s->count; item++) {
        if (is_core(item) || (with_edits && is_grant_edit(s, item))) {
            bytes += policy_step_item_bytes(item);
            count++;
        }
    }
    return count <= POLICY_CHANGES_MAX && bytes < POLICY_PLAN_MAX_BYTES;
}

/* Makes the core one step, with all grant edits if the form allows them and they fit.
 * Returns false if the core alone exceeds a step. */
static bool join_core(struct policy_steps *s, enum core_form form)
{
    const bool with_edits = form == CORE_WITH_EDITS && core_fits(s, true);
    size_t count = 0;
    if (!with_edits && !core_fits(s, false)) {
        return false;
    }
    for (struct policy_step_item *item = s->items; item < s->items + s->count; item++) {
        if (is_core(item) || (with_edits && is_grant_edit(s, item))) {
            s->core_has_edits = s->core_has_edits || !is_core(item);
            item->stage = STAGE_NARROW;
            item->group = CORE_GROUP;
            count++;
        }
        s->core_start += item->stage < STAGE_NARROW ? 1 : 0;
    }
    s->core_end = s->core_start + count;
    return true;
}

static int compare_items(const void *a, const void *b)
{
    const struct policy_step_item *x = a, *y = b;
    if (x->stage != y->stage) {
        return x->stage < y->stage ? -1 : 1;
    }
    if (x->group != y->group) {
        return x->group < y->group ? -1 : 1;
    }
    return x->position < y->position ? -1 : 1;
}

static void sort_items(struct policy_steps *s)
{
    bool *seen = xcalloc(s->diff->change_count + 1, sizeof *seen);
    qsort(s->items, s->count, sizeof *s->items, compare_items);
    for (size_t i = s->count; i > 0; i--) {
        struct policy_step_item *item = &s->items[i - 1];
        item->completes_change = !seen[item->request.change];
        seen[item->request.change] = true;
    }
    free(seen);
}

static void order_plan(struct policy_steps *s, const struct policy_diff *diff,
                       const struct policy_objects *current, enum core_form form)
{
    struct order o = {
        .steps = s,
        .diff = diff,
        .current = current,
        .effects = xcalloc(diff->change_count + 1, sizeof *o.effects),
        .by_name = (struct effect **)xcalloc(diff->change_count + 1, sizeof *o.by_name),
        .labels.kind = POLICY_GRANT,
        .divide_core = form == CORE_DIVIDED};
    *s = (struct policy_steps){.diff = diff};
    policy_requests_init(&s->added);
    for (size_t i = 0; i < diff->change_count; i++) {
        const struct policy_difference *c = &diff->changes[i];
        CHECK(c->wanted != NULL || c->current != NULL);
        o.effects[i] = (struct effect){.object = c->wanted != NULL ? c->wanted : c->current,
                                       .group = (uint32_t)i + 1};
        o.by_name[i] = &o.effects[i];
        note_object(&o, c, &o.effects[i]);
    }
    qsort((void *)o.by_name, diff->change_count, sizeof *o.by_name, compare_effects);
    note_grants(&o);
    note_limits(&o);
    note_labels(&o);
    add_all_requests(&o);
    list_items(&o);
    free(o.labels.values[policy_key_find(POLICY_GRANT, "labels")]);
    free((void *)o.by_name);
    free(o.effects);
    if (o.divide_core || join_core(s, form)) {
        sort_items(s);
    } else {
        policy_steps_fini(s);
        order_plan(s, diff, current, CORE_DIVIDED);
    }
}

void policy_steps_init(struct policy_steps *s, const struct policy_diff *diff,
                       const struct policy_objects *current, bool divide_core)
{
    order_plan(s, diff, current, divide_core ? CORE_DIVIDED : CORE_WITH_EDITS);
}

void policy_steps_shrink_core(struct policy_steps *s, const struct policy_objects *current)
{
    const struct policy_diff *diff = s->diff;
    const enum core_form form = s->core_has_edits ? CORE_ALONE : CORE_DIVIDED;
    policy_steps_fini(s);
    order_plan(s, diff, current, form);
}
