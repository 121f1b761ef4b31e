#include "authority/api/policy/pages.h"

#include "authority/api/calls.h"
#include "base/text.h"

#define PAGE_BYTES (2u << 20) /* a page ends after the object that exceeds this */
#define PAGES_MAX (POLICY_OBJECTS_MAX_BYTES / PAGE_BYTES)
#define PAGES_LIFE_MS 30000
#define OBJECT_COST_BYTES 200 /* of an encoded object, beside its values */
#define CURSOR_MAX ((2 * POLICY_DIGEST_BYTES) + 16)

struct policy_pages {
    struct buf docs[PAGES_MAX];
    size_t count;
    uint64_t used_ms; /* monotonic */
    char hash[(2 * POLICY_DIGEST_BYTES) + 1];
};

static size_t count_page(const struct policy_objects *all, size_t first)
{
    size_t end = first;
    for (size_t bytes = 0; end < all->count && bytes < PAGE_BYTES; end++) {
        bytes += OBJECT_COST_BYTES;
        for (size_t key = 0; key < POLICY_KEYS_MAX; key++) {
            const char *value = all->items[end].values[key];
            bytes += value == NULL ? 0 : strlen(value);
        }
    }
    return end - first;
}

int policy_pages_new(const struct policy_objects *all, struct policy_pages **ret, struct errmsg *em)
{
    struct policy_pages *p = xcalloc(1, sizeof *p);
    struct blob parts[PAGES_MAX];
    uint8_t hash[PKI_HASH_BYTES];
    size_t first = 0;
    for (; first < all->count && p->count < PAGES_MAX; p->count++) {
        struct policy_objects page = *all;
        struct mp_writer w;
        page.items += first;
        page.count = count_page(all, first);
        buf_init(&p->docs[p->count], POLICY_OBJECTS_MAX_BYTES);
        mp_writer_init(&w, &p->docs[p->count]);
        policy_objects_encode(&page, &w);
        parts[p->count] = buf_blob(&p->docs[p->count]);
        first += page.count;
    }
    if (first < all->count) {
        policy_pages_free(p);
        return errmsg_set(em, -ERR_TOO_LARGE,
                          "the cluster's objects exceed the limit of %u MiB for a policy; delete "
                          "unused resources, grants or labels",
                          POLICY_OBJECTS_MAX_BYTES >> 20);
    }
    pki_sha256_parts(parts, p->count, hash);
    hex_encode(hash, POLICY_DIGEST_BYTES, p->hash);
    *ret = p;
    return 0;
}

void policy_pages_free(struct policy_pages *p)
{
    for (size_t i = 0; p != NULL && i < p->count; i++) {
        buf_fini(&p->docs[i]);
    }
    free(p);
}

void policy_pages_keep(struct authority *a, struct policy_pages *p)
{
    policy_pages_free(a->calling->policy.pages);
    a->calling->policy.pages = p;
    p->used_ms = authority_mono_ms();
}

void policy_pages_tick(struct authority *a, uint64_t now_ms)
{
    struct policy_pages *p = a->calling->policy.pages;
    if (p != NULL && now_ms >= p->used_ms + PAGES_LIFE_MS) {
        policy_pages_free(p);
        a->calling->policy.pages = NULL;
    }
}

static const char *format_cursor(const struct policy_pages *p, size_t page, char out[CURSOR_MAX])
{
    (void)snprintf(out, CURSOR_MAX, "%s-%u", p->hash, (unsigned)page);
    return out;
}

static void answer_page(struct pending_call *pc, const struct policy_pages *p, size_t page)
{
    char cursor[CURSOR_MAX];
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(doc, POLICY_OBJECTS_MAX_BYTES);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_copy(&w, &d, buf_blob(&p->docs[page]));
    if (page + 1 < p->count) {
        mp_doc_str(&w, &d, "next_cursor", format_cursor(p, page + 1, cursor));
    }
    mp_doc_end(&w, &d);
    call_answer(pc, 0, buf_blob(&doc));
}

bool policy_pages_answer(struct pending_call *pc)
{
    struct policy_pages *p = pc->a->calling->policy.pages;
    char wanted[CURSOR_MAX], cursor[CURSOR_MAX];
    mp_find_str(buf_blob(&pc->args), "cursor", wanted, sizeof wanted);
    for (size_t page = 0; p != NULL && page < p->count; page++) {
        if (strcmp(wanted, format_cursor(p, page, cursor)) == 0) {
            p->used_ms = authority_mono_ms();
            answer_page(pc, p, page);
            return true;
        }
    }
    return false;
}

void policy_pages_offer(struct pending_call *pc)
{
    char cursor[CURSOR_MAX];
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(doc, CALL_DOC_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "detail",
               "the cluster's objects exceed one response; upgrade rap on this host, or request "
               "them in pages, starting with next_cursor");
    mp_doc_str(&w, &d, "reason", "policy_needs_pages");
    mp_doc_str(&w, &d, "next_cursor", format_cursor(pc->a->calling->policy.pages, 0, cursor));
    mp_doc_end(&w, &d);
    call_answer(pc, -ERR_TOO_LARGE, buf_blob(&doc));
}
