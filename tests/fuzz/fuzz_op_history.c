#include "fuzz/fuzz.h"

#include "admin/history_checker/check.h"

static void found(void *data, const struct check_finding *f)
{
    uint32_t *count = data;
    CHECK(strlen(f->text) > 0 && f->model < MODELS);
    ++*count;
}

/* Whatever a file says, it is refused or judged, and the same each time. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct op_history h;
    struct errmsg em = ERRMSG_INIT;
    struct check_sum sum;
    struct check_sum again;
    uint32_t told = 0;
    int rc = 0;
    op_history_init(&h);
    for (size_t at = 0; at < size && rc == 0;) {
        const uint8_t *end = memchr(data + at, '\n', size - at);
        size_t len = end == NULL ? size - at : (size_t)(end - data) - at;
        rc = op_history_add(&h, blob_of(data + at, len), &em);
        CHECK(rc == 0 || em.text[0] != '\0');
        at += len + 1;
    }
    check_history(&h, found, &told, &sum);
    check_history(&h, NULL, NULL, &again);
    CHECK(memcmp(&sum, &again, sizeof sum) == 0);
    CHECK((told > 0) == (sum.violations + sum.unsure > 0));
    CHECK(sum.ok + sum.failed + sum.unknown + sum.refused == h.ops_count);
    op_history_fini(&h);
    return 0;
}
