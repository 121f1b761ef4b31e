#include "admin/cli/policy/policy_steps.h"

#include "pki/policy_digest.h"
#include "wire/node_msg.h"

#define STEP_BYTES (POLICY_PLAN_MAX_BYTES / 2)

size_t policy_step_item_bytes(const struct policy_step_item *item)
{
    const size_t change_bytes = POLICY_NAME_MAX_BYTES + 48;
    return change_bytes + item->request.method.len + item->request.target.len +
           item->request.body.len + 24;
}

static bool is_same_group(const struct policy_step_item *a, const struct policy_step_item *b)
{
    return a->group != 0 && a->group == b->group && a->stage == b->stage;
}

size_t policy_steps_find_end(const struct policy_steps *s, size_t start, size_t requests_max)
{
    size_t end = start, bytes = 0;
    for (size_t i = start; i < s->count; i++) {
        bytes += policy_step_item_bytes(&s->items[i]);
        if (end > start && (i - start >= requests_max || bytes > STEP_BYTES)) {
            break;
        }
        if (i + 1 == s->count || !is_same_group(&s->items[i], &s->items[i + 1])) {
            end = i + 1;
        }
    }
    return end;
}

/* `last` is the change's last item in the step. The recorded digest lets the next run complete an interrupted plan. */
static void add_change(const struct policy_steps *s, const struct policy_step_item *last,
                       struct buf *changes, uint32_t *count)
{
    const struct policy_difference *d = &s->diff->changes[last->request.change];
    const struct policy_object *o = d->wanted != NULL ? d->wanted : d->current;
    const struct policy_schema *schema = policy_schema_of(o->kind);
    const bool is_deleted = schema->remove != NULL &&
                            blob_equal(last->request.method, blob_str(schema->remove->name));
    struct policy_change change = {.kind = blob_str(schema->noun), .name = blob_str(o->name)};
    uint8_t digest[PKI_HASH_BYTES] = {0};
    if (last->completes_change && d->wanted != NULL) {
        policy_object_digest(d->wanted, digest);
    }
    if (last->completes_change ? d->wanted != NULL : !is_deleted) {
        change.digest = blob_of(digest, POLICY_DIGEST_BYTES);
    }
    msg_list_add(&policy_change_desc, &change, changes, count);
}

void policy_steps_encode(const struct policy_steps *s, size_t start, size_t end, uint64_t revision,
                         struct buf *out)
{
    struct policy_plan plan = {.policy = blob_str(s->diff->source->policy),
                               .revision = revision,
                               .part_of = blob_of(s->diff->sha256, sizeof s->diff->sha256)};
    size_t *last_items = xcalloc(end - start + 1, sizeof *last_items); /* by the step's change */
    size_t change_count = 0;
    AUTO_BUF(changes, POLICY_OBJECTS_MAX_BYTES);
    AUTO_BUF(requests, POLICY_OBJECTS_MAX_BYTES);
    for (size_t i = start; i < end; i++) {
        struct policy_request request = s->items[i].request;
        size_t index = 0;
        while (index < change_count &&
               s->items[last_items[index]].request.change != request.change) {
            index++;
        }
        change_count += index == change_count ? 1 : 0;
        last_items[index] = i;
        request.change = index;
        if (request.method.len > 0) {
            msg_list_add(&policy_request_desc, &request, &requests, &plan.requests.count);
        }
    }
    for (size_t i = 0; i < change_count; i++) {
        add_change(s, &s->items[last_items[i]], &changes, &plan.changes.count);
    }
    plan.changes.raw = buf_blob(&changes);
    plan.requests.raw = buf_blob(&requests);
    if (start == end) {
        plan.tests = (struct mp_list){buf_blob(&s->diff->tests),
                                      (uint32_t)s->diff->source->test_count};
    }
    msg_encode(&policy_plan_desc, &plan, out);
    free(last_items);
}

static bool is_removal(const struct policy_request *request)
{
    enum policy_kind kind;
    const struct method *m = policy_method_find(request->method, &kind);
    return m != NULL && (m == policy_schema_of(kind)->remove || m == METHOD(user, role_remove) ||
                         m == METHOD(team, remove) || m == METHOD(role, unassign));
}

struct policy_outstanding policy_steps_outstanding(const struct policy_steps *s, size_t start)
{
    struct policy_outstanding left = {.removals = 0};
    for (size_t i = start; i < s->count; i++) {
        const struct policy_step_item *item = &s->items[i];
        const struct policy_difference *c = &s->diff->changes[item->request.change];
        if (c->action == ACTION_UPDATE && c->wanted->kind >= POLICY_POOL) {
            left.edits += item->completes_change ? 1 : 0;
        } else if (is_removal(&item->request)) {
            left.removals++;
        }
    }
    return left;
}

void policy_steps_fini(struct policy_steps *s)
{
    free(s->items);
    policy_requests_fini(&s->added);
    *s = (struct policy_steps){.count = 0};
}
