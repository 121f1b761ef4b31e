#include "authority/nouns/deployment/workload_batch.h"

#include "authority/nouns/deployment/workload.h"
#include "authority/state/command.h"

#define ID_TIME_BYTES 10 /* the time, version and variant of a UUID */
#define PREFIX_MAX (NAME_MAX_BYTES + 16)
#define MALFORMED                                                                            \
    "names, manifests and placements must be lists of the same length, with distinct names " \
    "and a JSON list of 1 to 64 texts as each placement"

bool workload_placement_read(struct blob json, struct buf *storage, struct mp_list *ret)
{
    struct mp_writer w;
    struct blob raw;
    uint32_t count = 0;
    int more = -1;
    buf_init(storage, CMD_BODY_MAX);
    AUTO_BUF(text, CMD_BODY_MAX);
    mp_writer_init(&w, storage);
    bool valid = json.len >= 2 && json.data[0] == '[' && json.data[json.len - 1] == ']';
    while (valid && (more = said_string_at(json, count, &raw)) == 1) {
        buf_clear(&text);
        valid = ++count <= WORKLOAD_PLACES_MAX && said_string(raw, &text) && text.len > 0 &&
                text_is_clean(buf_cstr(&text), text.len);
        mp_put_strn(&w, buf_cstr(&text), text.len);
    }
    *ret = (struct mp_list){.count = count, .raw = buf_blob(storage)};
    return valid && more == 0 && count > 0 && storage->err == 0;
}

int workload_prefix_refusal(struct fsm_ctx *x, int rc, const char *prefix)
{
    if (rc != 0 && x->refusal.reason != NULL) {
        char *text = xasprintf("%s: %s", prefix, x->refusal.text);
        char cut[sizeof x->refusal.text];
        text_copy(cut, sizeof cut, blob_str(text));
        (void)fsm_refuse_text(x, "%s", cut);
        free(text);
    }
    return rc;
}

/* Empty if the list has no clean text of at most `max` bytes at this index. */
static struct blob text_at(const struct mp_list *list, uint32_t index, size_t max)
{
    struct mp_reader r;
    mp_reader_init(&r, list->raw);
    for (uint32_t i = 0; i < index; i++) {
        (void)mp_skip(&r); /* an error is sticky */
    }
    const struct blob text = mp_get_str(&r, max);
    return r.err == 0 && text_is_clean((const char *)text.data, text.len) ? text : blob_of(NULL, 0);
}

static struct uuid derive_id(const struct uuid *batch, uint32_t index)
{
    uint8_t input[sizeof batch->b + 1], hash[PKI_HASH_BYTES];
    struct uuid id = *batch;
    memcpy(input, batch->b, sizeof batch->b);
    input[sizeof batch->b] = (uint8_t)index;
    pki_sha256(blob_of(input, sizeof input), hash);
    memcpy(id.b + ID_TIME_BYTES, hash, sizeof id.b - ID_TIME_BYTES);
    return id;
}

struct entry {
    struct workload_apply apply;
    struct buf places;
    char prefix[PREFIX_MAX]; /* the CLI finds the manifest's file and line by it */
};

/* The caller ends ret->places, also after a failure. */
static bool read_entry(const struct workload_apply_batch *b, uint32_t index, struct entry *ret)
{
    ret->apply = (struct workload_apply){
        .workload_id = derive_id(&b->batch_id, index),
        .name = text_at(&b->names, index, NAME_MAX_BYTES),
        .manifest = text_at(&b->manifests, index, WORKLOAD_MANIFEST_MAX),
        .rollout = b->rollout,
        .canary = b->canary,
        .rings = b->rings,
        .at_most = b->at_most,
        .window_ms = b->window_ms,
        .watch_ms = b->watch_ms,
        .allow_data_rollback = b->allow_data_rollback};
    const struct blob name = ret->apply.name;
    bool valid = workload_placement_read(text_at(&b->placements, index, CMD_BODY_MAX), &ret->places,
                                         &ret->apply.nodes) &&
                 name.len > 0 && ret->apply.manifest.len > 0;
    for (uint32_t i = 0; valid && i < index; i++) {
        valid = !blob_equal(text_at(&b->names, i, NAME_MAX_BYTES), name);
    }
    if (valid) {
        (void)snprintf(ret->prefix, sizeof ret->prefix, "workload %.*s", (int)name.len,
                       (const char *)name.data);
    }
    return valid;
}

static bool is_well_formed(const struct workload_apply_batch *b)
{
    bool valid = b->names.count > 0 && b->manifests.count == b->names.count &&
                 b->placements.count == b->names.count;
    for (uint32_t i = 0; valid && i < b->names.count; i++) {
        struct entry e;
        valid = read_entry(b, i, &e);
        buf_fini(&e.places);
    }
    return valid;
}

static int judge_batch(struct prepare *p, const void *body)
{
    const struct workload_apply_batch *b = body;
    int rc = is_well_formed(b) ? 0 : errmsg_set(p->em, -ERR_INVALID, MALFORMED);
    for (uint32_t i = 0; rc == 0 && i < b->names.count; i++) {
        struct entry e;
        CHECK(read_entry(b, i, &e));
        rc = workload_judge_apply(p, &e.apply);
        if (rc != 0) {
            char *text = xasprintf("%s: %s", e.prefix, p->em->text);
            text_copy(p->em->text, sizeof p->em->text, blob_str(text));
            free(text);
        }
        buf_fini(&e.places);
    }
    return rc;
}

COMMAND(workload_apply_batch, IN_CLUSTER, WIDENS, .judge = judge_batch,
        .asked = {
            ASKED(workload_apply_batch, workload, apply_batch, FRESH(batch_id),
                  LIST(names, "names"), LIST(manifests, "manifests"),
                  LIST(placements, "placements"), FLAG(rollout, "rollout"), LIST(canary, "canary"),
                  LIST(rings, "ring"), NUMBER(at_most, "at_most"), TIME(window_ms, "window"),
                  TIME(watch_ms, "watch"),
                  FLAG(allow_data_rollback, "allow_data_rollback", .since = LEVEL_WORKLOAD_DATA))});
int fsm_workload_apply_batch(struct fsm_ctx *x, const struct workload_apply_batch *b)
{
    if (!is_well_formed(b)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(workload_batch_invalid), MALFORMED);
    }
    int rc = 0;
    mp_put_map(&x->doc, 1);
    mp_put_str(&x->doc, "workloads");
    mp_put_array(&x->doc, b->names.count);
    for (uint32_t i = 0; rc == 0 && i < b->names.count; i++) {
        struct entry e;
        CHECK(read_entry(b, i, &e));
        rc = workload_prefix_refusal(x, workload_apply_one(x, &e.apply, "apply"), e.prefix);
        buf_fini(&e.places);
    }
    return rc;
}
