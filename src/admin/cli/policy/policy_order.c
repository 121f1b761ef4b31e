/* Orders the requests of a plan so that the states between its steps are safe.
 *
 * The changes that interact (policy_effects.h) form the core of the plan. Other additions precede the core and other removals follow
 * it, so that sessions move to their new grants. The core is one step if it fits. Otherwise its removals precede its additions, which
 * can close sessions. A resource or subnet gets all its settings in one step, because a wildcard grant covers it at once. */
#include "admin/cli/policy/policy_steps.h"

#include "admin/cli/policy/policy_effects.h"

#define CORE_GROUP UINT32_MAX

enum stage {
    STAGE_OWN, /* Only an owned object is protected against the loss of manual changes. */
    STAGE_USERS,
    STAGE_DEMOTE,
    STAGE_GRANTS_OF_REPLACED,
    STAGE_REPLACED,
    STAGE_ADD,
    STAGE_EDIT,
    /* The core: */
    STAGE_NARROW,
    STAGE_CREATE_GRANTS,
    STAGE_EDIT_GRANTS,
    STAGE_EDIT_RESOURCES,
    STAGE_RETARGET_GRANTS,
    STAGE_DELETE_GRANTS,
    STAGE_WIDEN,

    STAGE_REMOVE,
};

enum core_form { CORE_WITH_EDITS, CORE_ALONE, CORE_DIVIDED };

/* The old version of a grant ends in an earlier stage than the one in which its new version begins. */
struct gap {
    bool exists;
    bool precedes_replacement; /* of an object whose deletion would delete or change the grant */
    bool begun;                /* by a request that is already placed, or by an interrupted plan */
};

struct order {
    struct policy_steps *steps;
    const struct policy_diff *diff;
    struct policy_effects effects;
    struct gap *gaps; /* by the index of the change */
    bool divide_core;
};

/* --- requests that only steps need --- */

/* Adds the request that gives the old version these labels, and then those that turn the result into `wanted`, unless that is NULL. */
static void add_interim_labels(struct policy_requests *added, const struct policy_object *old,
                               const char *labels, const struct policy_object *wanted)
{
    const size_t key = (size_t)policy_key_find(old->kind, "labels");
    struct policy_object interim = *old; /* borrows the other values */
    interim.values[key] = NULL;
    policy_value_set(&interim, key, labels);
    policy_request_update(added, old, &interim);
    if (wanted != NULL) {
        policy_request_update(added, &interim, wanted);
    }
    free(interim.values[key]);
}

static bool needs_gap(const struct order *o, const struct policy_effect *e)
{
    return o->divide_core && e->object->kind == POLICY_GRANT && e->old != NULL &&
           e->wanted != NULL &&
           (e->early || e->late ||
            (e->old_meets_edit && e->new_meets_edit && e->target_group == 0));
}

/* Where possible, the grant selects no resource instead of being deleted. It then keeps its id, and can still be revoked. */
static void add_gap(struct policy_requests *added, const struct policy_effect *e, struct gap *gap)
{
    if (!e->deleted && !e->early && !e->reviewers_replaced && policy_covers_many(e->old) &&
        e->old->name[0] != '\0' && policy_value(e->old, "network")[0] == '\0') {
        char *selector = xasprintf("suspended-by-plan=%s", e->old->id);
        gap->begun = strcmp(policy_value(e->old, "labels"), selector) == 0;
        add_interim_labels(added, e->old, selector, e->wanted);
        free(selector);
        return;
    }
    policy_request_delete(added, e->old);
    if (e->wanted != NULL) {
        policy_request_create(added, e->wanted);
    }
}

/* No step may depend on a cascade, whose size is unknown and whose objects would seem to be changed manually. */
static void add_requests(struct order *o, size_t index, bool has_deletion)
{
    const struct policy_effect *e = &o->effects.items[index];
    const bool cascades = e->reviewers_replaced ||
                          (e->object->kind == POLICY_GRANT && e->deleted && !has_deletion);
    struct policy_requests *added = &o->steps->added;
    struct blob login;
    added->change = (uint32_t)index;
    if (e->object->kind == POLICY_TEAM && e->deleted && !e->created) {
        for (const char *rest = policy_value(e->old, "members"); policy_set_next(&rest, &login);) {
            policy_request_membership(added, e->old, login, false);
        }
    } else if (o->divide_core && e->kept_labels != NULL) {
        add_interim_labels(added, e->old, e->kept_labels, NULL);
    } else if (cascades || needs_gap(o, e)) {
        o->gaps[index] = (struct gap){.exists = true, .precedes_replacement = cascades};
        add_gap(added, e, &o->gaps[index]);
    }
}

/* --- stages --- */

static bool calls(const struct policy_step_item *item, const struct method *m)
{
    return m != NULL && blob_equal(item->request.method, blob_str(m->name));
}

/* The requests end the old version of the grant, begin its new one, or both. */
static enum stage stage_of_grant(const struct policy_effect *e, bool ends, bool begins)
{
    if (ends && begins) {
        if (!e->interacts) {
            return STAGE_EDIT;
        }
        return e->new_meets_edit ? STAGE_RETARGET_GRANTS : STAGE_EDIT_GRANTS;
    }
    if (!e->interacts) {
        return begins ? STAGE_ADD : STAGE_REMOVE;
    }
    if (begins) {
        return e->late || e->new_meets_edit ? STAGE_WIDEN : STAGE_CREATE_GRANTS;
    }
    return e->early || e->old_meets_edit ? STAGE_NARROW : STAGE_DELETE_GRANTS;
}

static void place_grant(const struct policy_effect *e, struct gap *gap,
                        struct policy_step_item *item)
{
    if (gap->exists && !gap->begun && !calls(item, METHOD(grant, create))) {
        gap->begun = true;
        item->stage = gap->precedes_replacement ? STAGE_GRANTS_OF_REPLACED : STAGE_NARROW;
    } else if (e->target_group != 0) {
        item->stage = STAGE_EDIT_RESOURCES;
        item->group = e->target_group;
    } else {
        item->stage = stage_of_grant(e, e->old != NULL && !gap->exists, e->wanted != NULL);
        item->group = e->wanted != NULL ? e->group : 0;
    }
}

static void place_resource(const struct policy_effect *e, enum policy_phase phase, bool added,
                           struct policy_step_item *item)
{
    if (phase == PHASE_DELETE) {
        item->stage = e->early ? STAGE_NARROW : STAGE_REMOVE;
    } else if (e->created) {
        item->stage = e->late ? STAGE_WIDEN : STAGE_ADD;
        item->group = e->group;
    } else if (phase == PHASE_RELABEL && (e->gains_labels || e->loses_labels)) {
        item->stage = added || !e->gains_labels ? STAGE_NARROW : STAGE_WIDEN;
    } else {
        item->stage = e->edited ? STAGE_EDIT_RESOURCES : STAGE_EDIT;
        item->group = e->group;
    }
}

static void place_pool(const struct policy_effect *e, struct policy_step_item *item)
{
    if (e->wanted == NULL) {
        item->stage = STAGE_REMOVE;
    } else if (!e->interacts) {
        item->stage = STAGE_ADD;
        item->group = e->group;
    } else if (calls(item, METHOD(pool, set))) {
        item->stage = STAGE_CREATE_GRANTS;
    } else {
        item->stage = calls(item, METHOD(pool, add)) ? STAGE_WIDEN : STAGE_NARROW;
    }
}

/* Roles are removed after all new ones are added, because the cluster always needs an owner. */
static void place_user(const struct policy_effect *e, enum policy_phase phase,
                       struct policy_step_item *item)
{
    if (phase == PHASE_ADD) {
        item->stage = calls(item, METHOD(team, add)) ? STAGE_WIDEN : STAGE_USERS;
    } else if (calls(item, METHOD(user, role_remove)) && !e->role_holds_grants) {
        item->stage = STAGE_DEMOTE;
    } else if (e->early) {
        item->stage = STAGE_NARROW;
        item->group = e->group;
    } else {
        item->stage = STAGE_REMOVE;
    }
}

static void place_item(struct order *o, enum policy_phase phase, bool added,
                       struct policy_step_item *item)
{
    const struct policy_effect *e = &o->effects.items[item->request.change];
    const bool members_full = o->effects.members_full;
    if (e->old == NULL && e->wanted == NULL) {
        item->stage = STAGE_OWN;
    } else if (e->object->kind == POLICY_GRANT) {
        place_grant(e, &o->gaps[item->request.change], item);
    } else if (phase == PHASE_MAKE_ROOM) {
        item->stage = STAGE_REPLACED;
    } else if (policy_is_target(e->object)) {
        place_resource(e, phase, added, item);
    } else if (e->object->kind == POLICY_POOL) {
        place_pool(e, item);
    } else if (e->object->kind == POLICY_USER) {
        place_user(e, phase, item);
    } else if (calls(item, METHOD(team, add))) {
        item->stage = e->old_access || members_full ? STAGE_WIDEN : STAGE_ADD;
    } else if (calls(item, METHOD(team, remove))) {
        item->stage = (e->new_access && e->loses) || members_full ? STAGE_NARROW : STAGE_REMOVE;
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
        if (added || !o->gaps[request.change].exists) {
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
        add_requests(o, i, has_deletion[i]);
    }
    free(has_deletion);
}

/* Ownership needs a name, and ends the record of the teams to which a user returns. */
static bool is_adopted_first(const struct policy_difference *c)
{
    return c->adopted && c->current->name[0] != '\0' && c->teams == NULL;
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
        const struct policy_difference *c = &o->diff->changes[i];
        if (!listed[i] || is_adopted_first(c)) {
            s->items[s->count] = (struct policy_step_item){
                .request.change = i,
                .stage = c->wanted != NULL ? STAGE_OWN : STAGE_REMOVE,
                .position = (uint32_t)s->count};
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
        .steps = s, .diff = diff, .gaps = xcalloc(diff->change_count + 1, sizeof *o.gaps)};
    *s = (struct policy_steps){.diff = diff};
    policy_requests_init(&s->added);
    policy_effects_init(&o.effects, diff, current);
    o.divide_core = form == CORE_DIVIDED || o.effects.grants_full || o.effects.members_full ||
                    o.effects.resources_full;
    add_all_requests(&o);
    list_items(&o);
    policy_effects_fini(&o.effects);
    free(o.gaps);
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
