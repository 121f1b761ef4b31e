#include "wire/messages/fault_msg.h"

#include "wire/words.h"

MSG_DEFINE(fault, FAULT_FIELDS)
MSG_DEFINE(fault_permit, FAULT_PERMIT_FIELDS)
MSG_DEFINE(fault_ask, FAULT_ASK_FIELDS)
MSG_DEFINE(fault_kept, FAULT_KEPT_FIELDS)

const char *const fault_kind_names[FAULT_KIND_COUNT + 1] = {
#define NAME_(NAME, name, ...) name,
    FAULT_KINDS(NAME_)
#undef NAME_
};

static const struct {
    enum fault_unit unit;
    int64_t most;
} kinds[] = {
#define ROW_(NAME, name, unit, most, text) {unit, most},
    FAULT_KINDS(ROW_)
#undef ROW_
};

enum fault_unit fault_unit_of(enum fault_kind kind)
{
    return kinds[kind].unit;
}

bool fault_is_of_packets(enum fault_kind kind)
{
    return kind <= FAULT_REORDER;
}

static int check_amount(const struct fault *f, enum fault_kind kind, struct errmsg *em)
{
    const char *name = fault_kind_names[kind];
    int64_t most = kinds[kind].most;
    bool fits = f->amount > 0 && f->amount <= most;
    switch (kinds[kind].unit) {
        case FAULT_NO_AMOUNT:
            return f->amount == 0
                       ? 0
                       : errmsg_set(em, -ERR_INVALID, "fault %s does not take --amount", name);
        case FAULT_MS:
            return fits ? 0
                        : errmsg_set(em, -ERR_INVALID,
                                     "fault %s needs an --amount from 1ms to %llds", name,
                                     (long long)most / 1000);
        case FAULT_SHIFT_MS:
            return fits || (f->amount < 0 && f->amount >= -most)
                       ? 0
                       : errmsg_set(em, -ERR_INVALID,
                                    "fault %s needs a non-zero --amount from -%llds to %llds", name,
                                    (long long)most / 1000, (long long)most / 1000);
        case FAULT_PERMILLE:
            return fits ? 0
                        : errmsg_set(em, -ERR_INVALID,
                                     "fault %s needs an --amount from 0.1%% to 100%%", name);
    }
    return 0;
}

bool fault_names(const struct mp_list *ids, const struct uuid *id)
{
    struct mp_reader r;
    mp_reader_init(&r, ids->raw);
    for (uint32_t i = 0; i < ids->count; i++) {
        struct uuid one = mp_get_uuid(&r);
        if (r.err == 0 && uuid_equal(&one, id)) {
            return true;
        }
    }
    return false;
}

static int check_nodes(const struct fault *f, struct errmsg *em)
{
    const struct mp_list *lists[] = {&f->nodes, &f->from};
    struct mp_reader r;
    if (f->nodes.count == 0) {
        return errmsg_set(em, -ERR_INVALID, "the fault has no target nodes: specify --nodes");
    }
    for (size_t k = 0; k < ARRAY_SIZE(lists); k++) {
        mp_reader_init(&r, lists[k]->raw);
        for (uint32_t i = 0; i < lists[k]->count; i++) {
            struct uuid id = mp_get_uuid(&r);
            struct mp_list rest = {.raw = blob_of(r.p, (size_t)(r.end - r.p)),
                                   .count = lists[k]->count - i - 1};
            if (r.err != 0 || uuid_is_nil(&id)) {
                return errmsg_set(em, -ERR_INVALID, "the fault contains an invalid node id");
            }
            if (fault_names(&rest, &id) || (k == 1 && fault_names(&f->nodes, &id))) {
                return errmsg_set(em, -ERR_INVALID,
                                  "a node appears more than once in --nodes and --from");
            }
        }
    }
    return 0;
}

int fault_check(const struct fault *f, enum fault_kind *ret_kind, struct errmsg *em)
{
    uint64_t number = word_number(fault_kind_names, f->kind);
    if (number == 0) {
        return errmsg_set(
            em, -ERR_INVALID,
            "unknown fault type \"%.*s\": run `rap help fault inject` to list the types",
            (int)f->kind.len, (const char *)f->kind.data);
    }
    if (f->for_ms < FAULT_LIFE_MIN_MS || f->for_ms > FAULT_LIFE_MAX_MS) {
        return errmsg_set(em, -ERR_INVALID,
                          "the duration of a fault (--for) must be from 1s to 1h");
    }
    enum fault_kind kind = (enum fault_kind)(number - 1);
    if (f->one_way && kind != FAULT_PARTITION) {
        return errmsg_set(em, -ERR_INVALID, "--one-way applies only to a partition fault");
    }
    int rc = check_amount(f, kind, em);
    rc = rc != 0 ? rc : check_nodes(f, em);
    if (rc == 0 && ret_kind != NULL) {
        *ret_kind = kind;
    }
    return rc;
}
