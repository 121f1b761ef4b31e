#include "authority/api/policy/series.h"

#include "authority/api/calls.h"
#include "authority/api/policy/uploads.h"
#include "base/text.h"

#define SERIES_MAX 2
#define TRIAL_IDLE_MS 30000 /* a client sends the next step at once */
#define OWN_IDLE_MS 3000 /* after which a series yields to its own caller */
#define PREPARED_LIFE_MS (10ull * 60 * 1000)
#define PREPARED_MAX_BYTES ((size_t)3 * POLICY_OBJECTS_MAX_BYTES)

struct prepared_step {
    struct buf attachment; /* empty once it is taken */
    uint8_t sha256[PKI_HASH_BYTES];
};

void policy_series_end(struct policy_series *s)
{
    policy_steps_trial_fini(&s->trial);
    for (size_t i = 0; i < s->prepared_count; i++) {
        buf_fini(&s->prepared[i].attachment);
    }
    free(s->prepared);
    *s = (struct policy_series){.used_ms = 0};
}

static bool is_idle(const struct policy_series *s, uint64_t now_ms, uint64_t for_ms)
{
    return !s->running && now_ms >= s->used_ms + for_ms;
}

void policy_series_tick(struct authority *a, uint64_t now_ms)
{
    struct policy_series *all = a->calling->policy.series;
    for (size_t i = 0; all != NULL && i < SERIES_MAX; i++) {
        const uint64_t life_ms = all[i].trial.scratch != NULL ? TRIAL_IDLE_MS : PREPARED_LIFE_MS;
        if (all[i].used_ms != 0 && is_idle(&all[i], now_ms, life_ms)) {
            policy_series_end(&all[i]);
        }
    }
}

static bool is_of_caller(const struct policy_series *s, const struct pending_call *pc)
{
    return s->used_ms != 0 && strcmp(s->actor, pc->actor_id) == 0;
}

static struct policy_series *find_series(const struct pending_call *pc, struct blob whole_plan)
{
    struct policy_series *all = pc->a->calling->policy.series;
    for (struct policy_series *s = all; s < all + SERIES_MAX; s++) {
        if (is_of_caller(s, pc) && blob_equal(whole_plan, blob_of(s->whole_plan, PKI_HASH_BYTES))) {
            return s;
        }
    }
    return NULL;
}

/* A plan that its user declined or interrupted must not delay that user's next plan. */
static bool may_displace(const struct policy_series *s, const struct pending_call *pc)
{
    const bool yields = is_of_caller(s, pc) && s->trial.scratch == NULL;
    return is_idle(s, authority_mono_ms(), yields ? OWN_IDLE_MS : TRIAL_IDLE_MS);
}

/* Two jobs of one service account may check the same plan. Neither would finish if each could restart the other's trials. */
static bool is_in_use(const struct policy_series *s)
{
    return s->running || (s->trial.scratch != NULL && !s->refused &&
                          !is_idle(s, authority_mono_ms(), OWN_IDLE_MS));
}

/* The client of a displaced series repeats its trials. A preview leaves one slot to the plans that are applied. */
static struct policy_series *find_room(const struct pending_call *pc, bool prepares)
{
    struct policy_series *all = pc->a->calling->policy.series, *found = NULL;
    for (struct policy_series *s = all; s < all + (prepares ? SERIES_MAX : 1); s++) {
        if (s->used_ms == 0 || (found == NULL && may_displace(s, pc))) {
            found = s;
        }
    }
    return found;
}

static int begin_series(struct pending_call *pc, const struct policy_plan *step,
                        struct policy_series **inout, struct errmsg *em)
{
    const bool prepares = mp_find_int(buf_blob(&pc->args), "prepare") != 0;
    struct person_who who = pc->who;
    const int rc = prepares && pc->person.len > 0
                       ? person_may_call(pc->a, METHOD(policy, apply)->name, &who, em)
                       : 0;
    if (rc != 0) {
        return rc;
    }
    struct policy_series *s = *inout != NULL ? *inout : find_room(pc, prepares);
    if (s == NULL || is_in_use(s)) {
        return errmsg_set(em, -ERR_BUSY, "the leader is checking other large plans");
    }
    policy_series_end(s);
    text_copy(s->actor, sizeof s->actor, blob_str(pc->actor_id));
    memcpy(s->whole_plan, step->part_of.data, sizeof s->whole_plan);
    s->revision = step->revision;
    s->prepares = prepares;
    *inout = s;
    return 0;
}

int policy_series_enter(struct pending_call *pc, const struct policy_plan *step,
                        struct policy_series **ret, struct errmsg *em)
{
    if (pc->a->calling->policy.series == NULL) {
        pc->a->calling->policy.series = xcalloc(SERIES_MAX, sizeof(struct policy_series));
    }
    struct policy_series *s = find_series(pc, step->part_of);
    if (mp_find_int(buf_blob(&pc->args), "continues") == 0) {
        const int rc = begin_series(pc, step, &s, em);
        if (rc != 0) {
            return rc;
        }
    } else if (s == NULL || s->running || s->trial.scratch == NULL ||
               s->revision != step->revision) {
        return policy_not_uploaded(em);
    }
    s->used_ms = authority_mono_ms() + 1;
    s->leader_since_ms = pc->a->leader_since_ms;
    s->running = true;
    *ret = s;
    return 0;
}

int policy_series_add(struct policy_series *s, struct blob step, struct buf *attachment,
                      struct errmsg *em)
{
    s->revision++;
    s->prepared_bytes += attachment->len;
    if (s->prepared_bytes > PREPARED_MAX_BYTES) {
        return errmsg_set(em, -ERR_TOO_LARGE, "the plan exceeds the limit of %u MiB",
                          POLICY_OBJECTS_MAX_BYTES >> 20);
    }
    if (s->prepares) {
        s->prepared = xrealloc(s->prepared, (s->prepared_count + 1) * sizeof *s->prepared);
        struct prepared_step *added = &s->prepared[s->prepared_count++];
        pki_sha256(step, added->sha256);
        added->attachment = *attachment;
        *attachment = (struct buf){.max = 0};
    }
    return 0;
}

static bool take_step(struct policy_series *s, const uint8_t sha256[PKI_HASH_BYTES],
                      struct buf *ret)
{
    for (size_t i = 0; i < s->prepared_count; i++) {
        struct prepared_step *step = &s->prepared[i];
        if (step->attachment.len == 0 || memcmp(step->sha256, sha256, PKI_HASH_BYTES) != 0) {
            continue;
        }
        buf_fini(ret);
        *ret = step->attachment;
        step->attachment = (struct buf){.max = 0};
        s->used_ms = authority_mono_ms() + 1;
        if (i + 1 == s->prepared_count) {
            policy_series_end(s);
        }
        return true;
    }
    return false;
}

bool policy_series_take(struct pending_call *pc)
{
    struct policy_series *all = pc->a->calling->policy.series;
    struct errmsg em = ERRMSG_INIT;
    uint8_t sha256[PKI_HASH_BYTES];
    if (all == NULL || policy_read_hash(pc, sha256, &em) != 0) {
        return false;
    }
    for (struct policy_series *s = all; s < all + SERIES_MAX; s++) {
        const bool is_complete = !s->running && s->trial.scratch == NULL;
        /* Another leader may have applied steps since, and has then chosen other ids. */
        if (is_of_caller(s, pc) && is_complete && s->leader_since_ms == pc->a->leader_since_ms &&
            take_step(s, sha256, &pc->attachment)) {
            return true;
        }
    }
    return false;
}
