/* Replaces raft.db. It loads a placeholder for a snapshot of the saved state, and discards all writes. */
#include "fuzz/support/authority/parts.h"

#include "authority/consensus/core.h"
#include "authority/consensus/raft_image.h"
#include "authority/consensus/raft_log.h"

WRAPPED(raft_log_open);
WRAPPED(raft_log_found_snapshot);
WRAPPED(raft_log_form);

static struct {
    struct buf configuration, image;
    uv_loop_t *loop;
    void (*closed)(void *data);
} store;

void null_store_set_voter(const struct uuid *node_id)
{
    char address[UUID_TEXT_MAX];
    struct raft_configuration voters;
    uuid_format(node_id, address);
    raft_configuration_init(&voters);
    CHECK(raft_configuration_add(&voters, core_raft_id(node_id), address, RAFT_VOTER) == 0);
    buf_init(&store.configuration, ENTRY_MAX_BYTES);
    raft_msg_conf_encode(&voters, &store.configuration);
    raft_configuration_close(&voters);
    buf_init(&store.image, IMAGE_PACKED_MAX);
    CHECK(raft_image_pack_bytes(blob_str("placeholder"), &store.image) == 0);
}

static int load(struct raft_store *s, struct raft_store_loaded *ret, struct errmsg *em)
{
    const struct fsm_position position = saved_state_position();
    (void)s;
    (void)em;
    ret->has_snapshot = true;
    ret->term = ret->snapshot_term = position.term;
    ret->snapshot_index = position.index;
    ret->snapshot_conf_index = 1;
    buf_add(&ret->snapshot_conf, store.configuration.data, store.configuration.len);
    buf_add(&ret->snapshot_image, store.image.data, store.image.len);
    return 0;
}

static int discard_number(struct raft_store *s, uint64_t number, struct errmsg *em)
{
    (void)s;
    (void)number;
    (void)em;
    return 0;
}

static void discard_entries(struct raft_store *s, const struct raft_store_entry *entries,
                            size_t count, raft_store_cb cb, void *data)
{
    (void)s;
    (void)entries;
    (void)count;
    loop_work_add(store.loop, cb, data);
}

static void report_closed(void *data, int rc)
{
    (void)rc;
    store.closed(data);
}

static void close_store(struct raft_store *s, void (*cb)(void *data), void *data)
{
    (void)s;
    store.closed = cb;
    loop_work_add(store.loop, report_closed, data);
}

int __wrap_raft_log_open(uv_loop_t *loop, const char *path, struct raft_store **ret,
                         struct errmsg *em)
{
    /* A single voter never truncates its log, and state.c prevents snapshots. */
    static const struct raft_store_ops ops = {.load = load,
                                              .set_term = discard_number,
                                              .set_vote = discard_number,
                                              .append = discard_entries,
                                              .close = close_store};
    static struct raft_store base = {&ops};
    (void)path;
    (void)em;
    store.loop = loop;
    *ret = &base;
    return 0;
}

bool __wrap_raft_log_found_snapshot(struct raft_store *s)
{
    (void)s;
    return true;
}

unsigned __wrap_raft_log_form(struct raft_store *s)
{
    (void)s;
    return 1;
}
