#include "authority/api/policy/uploads.h"

#include "authority/api/calls.h"
#include "authority/api/policy/pages.h"
#include "authority/api/policy/series.h"
#include "base/text.h"
#include "wire/policy/plan.h"

#define UPLOADS_MAX 16
#define UPLOADS_PER_ACTOR_MAX 4
#define UPLOAD_LIFE_MS (10ull * 60 * 1000)

struct policy_upload {
    struct buf plan;
    uint64_t used_ms; /* monotonic; 0: the slot is free */
    char actor[AUTHORITY_ACTOR_MAX];
    uint8_t sha256[PKI_HASH_BYTES];
};

static void clear_upload(struct policy_upload *u)
{
    buf_fini(&u->plan);
    *u = (struct policy_upload){.used_ms = 0};
}

void policy_uploads_tick(struct authority *a, uint64_t now_ms)
{
    struct policy_upload *all = a->calling->policy.uploads;
    for (size_t i = 0; all != NULL && i < UPLOADS_MAX; i++) {
        if (all[i].used_ms != 0 && now_ms >= all[i].used_ms + UPLOAD_LIFE_MS) {
            clear_upload(&all[i]);
        }
    }
    policy_series_tick(a, now_ms);
    policy_pages_tick(a, now_ms);
}

void policy_uploads_free(struct authority *a)
{
    policy_uploads_tick(a, UINT64_MAX);
    free(a->calling->policy.uploads);
    a->calling->policy.uploads = NULL;
    free(a->calling->policy.series);
    a->calling->policy.series = NULL;
}

int policy_read_hash(const struct pending_call *pc, uint8_t ret[PKI_HASH_BYTES], struct errmsg *em)
{
    char text[(2 * PKI_HASH_BYTES) + 2];
    mp_find_str(buf_blob(&pc->args), "sha256", text, sizeof text);
    return hex_decode(text, ret, PKI_HASH_BYTES) == 0
               ? 0
               : errmsg_set(em, -ERR_INVALID, "sha256 must be 32 hex-encoded bytes");
}

static struct policy_upload *find_upload(const struct pending_call *pc,
                                         const uint8_t sha256[PKI_HASH_BYTES])
{
    struct policy_upload *all = pc->a->calling->policy.uploads;
    for (size_t i = 0; all != NULL && i < UPLOADS_MAX; i++) {
        if (all[i].used_ms != 0 && strcmp(all[i].actor, pc->actor_id) == 0 &&
            memcmp(all[i].sha256, sha256, PKI_HASH_BYTES) == 0) {
            return &all[i];
        }
    }
    return NULL;
}

/* A caller with several plans replaces the oldest of its own, so one caller cannot displace the plans of all others. */
static struct policy_upload *new_upload(const struct pending_call *pc,
                                        const uint8_t sha256[PKI_HASH_BYTES])
{
    if (pc->a->calling->policy.uploads == NULL) {
        pc->a->calling->policy.uploads = xcalloc(UPLOADS_MAX, sizeof(struct policy_upload));
    }
    struct policy_upload *all = pc->a->calling->policy.uploads, *oldest = all, *oldest_own = NULL;
    size_t own = 0;
    for (struct policy_upload *u = all; u < all + UPLOADS_MAX; u++) {
        oldest = u->used_ms < oldest->used_ms ? u : oldest;
        if (u->used_ms != 0 && strcmp(u->actor, pc->actor_id) == 0) {
            oldest_own = oldest_own == NULL || u->used_ms < oldest_own->used_ms ? u : oldest_own;
            own++;
        }
    }
    struct policy_upload *u = oldest_own != NULL && own >= UPLOADS_PER_ACTOR_MAX ? oldest_own
                                                                                 : oldest;
    clear_upload(u);
    buf_init(&u->plan, POLICY_PLAN_MAX_BYTES);
    text_copy(u->actor, sizeof u->actor, blob_str(pc->actor_id));
    memcpy(u->sha256, sha256, sizeof u->sha256);
    return u;
}

int policy_not_uploaded(struct errmsg *em)
{
    const int rc = errmsg_set(em, -ERR_NOT_FOUND,
                              "the leader does not have this plan; upload the plan again");
    errmsg_set_reason(em, "policy_plan_not_uploaded");
    return rc;
}

static int decode_part(struct blob args, struct buf *out, struct errmsg *em)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(args, "data"));
    for (uint32_t n = mp_get_array(&r, UINT16_MAX); n > 0 && r.err == 0; n--) {
        const struct blob piece = mp_get_str(&r, SIZE_MAX);
        if (b64url_decode((const char *)piece.data, piece.len, out) != 0) {
            mp_fail(&r, -ERR_MALFORMED);
        }
    }
    return r.err == 0 ? 0 : errmsg_set(em, -ERR_INVALID, "data must be a list of base64url texts");
}

/* A repeated part overwrites its range and keeps the rest, because two jobs may upload the same plan at once. */
static int store_part(struct policy_upload *u, size_t offset, struct blob part, struct errmsg *em)
{
    u->used_ms = authority_mono_ms() + 1;
    if (part.len > POLICY_PLAN_MAX_BYTES - offset) {
        clear_upload(u);
        return errmsg_set(em, -ERR_TOO_LARGE, "the plan exceeds the limit of %u KiB",
                          POLICY_PLAN_MAX_BYTES >> 10);
    }
    if (offset + part.len > u->plan.len) {
        CHECK(buf_grow(&u->plan, offset + part.len - u->plan.len) != NULL);
    }
    if (part.len > 0) {
        memcpy(u->plan.data + offset, part.data, part.len);
    }
    return 0;
}

static int receive_part(struct pending_call *pc, struct buf *out, struct errmsg *em)
{
    const uint64_t offset = (uint64_t)mp_find_int(buf_blob(&pc->args), "offset");
    uint8_t sha256[PKI_HASH_BYTES];
    AUTO_BUF(part, POLICY_PLAN_MAX_BYTES);
    int rc = policy_read_hash(pc, sha256, em);
    if (rc == 0) {
        rc = decode_part(buf_blob(&pc->args), &part, em);
    }
    struct policy_upload *u = rc == 0 ? find_upload(pc, sha256) : NULL;
    if (rc == 0 && u == NULL && offset == 0) {
        u = new_upload(pc, sha256);
    }
    if (rc == 0) {
        rc = u == NULL || offset > u->plan.len ? policy_not_uploaded(em)
                                               : store_part(u, offset, buf_blob(&part), em);
    }
    if (rc == 0) {
        struct mp_writer w;
        struct mp_doc d;
        mp_writer_init(&w, out);
        mp_doc_begin(&w, &d);
        mp_doc_int(&w, &d, "received", (int64_t)u->plan.len);
        mp_doc_end(&w, &d);
    }
    return rc;
}

void call_policy_upload(struct pending_call *pc)
{
    call_answer_made(pc, receive_part);
}

int policy_upload_find(struct pending_call *pc, struct blob *ret_plan, struct errmsg *em)
{
    uint8_t wanted[PKI_HASH_BYTES], actual[PKI_HASH_BYTES];
    const int rc = policy_read_hash(pc, wanted, em);
    if (rc != 0) {
        return rc;
    }
    struct policy_upload *u = find_upload(pc, wanted);
    if (u == NULL) {
        return policy_not_uploaded(em);
    }
    pki_sha256(buf_blob(&u->plan), actual);
    if (memcmp(wanted, actual, sizeof actual) != 0) {
        return policy_not_uploaded(em);
    }
    u->used_ms = authority_mono_ms() + 1;
    *ret_plan = buf_blob(&u->plan);
    return 0;
}
