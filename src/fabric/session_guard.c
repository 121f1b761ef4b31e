#include "fabric/fabric_impl.h"

#include "base/log.h"

/* --- memory ---
 *
 * Flow control does not bound it. One reordered byte occupies 8 KiB, a reset stream keeps its buffers after its window has
 * been returned, and each change of address allows a new flight of packets that the peer need not acknowledge.
 *
 * An allocation never fails because of the limit, since the library's handling of such failures is rarely exercised. */

union block_header {
    size_t size;
    max_align_t alignment;
};

static void *counted_realloc(void *memory, size_t size, void *guard)
{
    struct session_guard *g = guard;
    union block_header *block = memory != NULL ? (union block_header *)memory - 1 : NULL;
    const size_t old_size = block != NULL ? block->size : 0;
    block = size <= SIZE_MAX - sizeof *block ? realloc(block, sizeof *block + size) : NULL;
    if (block == NULL) {
        return NULL;
    }
    block->size = size;
    g->allocated_bytes = g->allocated_bytes - old_size + size;
    return block + 1;
}

static void *counted_malloc(size_t size, void *guard)
{
    return counted_realloc(NULL, size, guard);
}

static void *counted_calloc(size_t count, size_t size, void *guard)
{
    void *memory = size == 0 || count <= SIZE_MAX / size ? counted_malloc(count * size, guard)
                                                         : NULL;
    return memory != NULL ? memset(memory, 0, count * size) : NULL;
}

static void counted_free(void *memory, void *guard)
{
    struct session_guard *g = guard;
    if (memory == NULL) {
        return;
    }
    union block_header *block = (union block_header *)memory - 1;
    g->allocated_bytes -= block->size;
    free(block);
}

void session_guard_init(struct session_guard *g)
{
    *g = (struct session_guard){.allocator = {.user_data = g,
                                              .malloc = counted_malloc,
                                              .free = counted_free,
                                              .calloc = counted_calloc,
                                              .realloc = counted_realloc}};
}

static size_t memory_limit_bytes(const struct session *ss)
{
    return ss->who.authenticated ? GUARD_MEMBER_BYTES + ss->stream_count * GUARD_STREAM_BYTES
                                 : GUARD_GUEST_BYTES;
}

static void log_memory_limit(const struct session *ss)
{
    static struct log_limit limit;
    if (log_allow(&limit, 20)) {
        char addr[ADDR_TEXT_MAX];
        addr_format(&ss->who.address, addr);
        log_warn(LOG_FABRIC, "the session exceeds its memory limit, closing it",
                 "addr=%s bytes=%zu", addr, ss->guard.allocated_bytes);
    }
}

/* --- checks --- */

int session_guard_check_packet(struct session *ss, unsigned number_bytes)
{
    struct session_guard *g = &ss->guard;
    if (g->allocated_bytes > memory_limit_bytes(ss)) {
        ss->f->counters.dropped_limit++;
        log_memory_limit(ss);
        return NGTCP2_ERR_INTERNAL;
    }
    /* A packet carries only the low bytes of its number, which limits how far it can advance the number. A peer that
     * jumps as far as it can reaches the end with two billion packets. */
    g->packet_number_bound += 1ULL << (8 * number_bytes);
    return g->packet_number_bound > GUARD_PACKET_NUMBER_MAX ? NGTCP2_ERR_INTERNAL : 0;
}

/* A packet that had to wait may acknowledge one that was sent after its arrival. The library takes the negative round trip
 * for centuries, and its timers overflow. Its initial estimate is less than a second. */
int session_guard_check_round_trip(const struct session *ss)
{
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(ss->conn, &info);
    const uint64_t max_ns = ss->f->now_ns - ss->begun_ns + NGTCP2_SECONDS;
    const bool possible = info.latest_rtt <= max_ns && info.smoothed_rtt <= max_ns &&
                          info.rttvar <= max_ns;
    return possible ? 0 : NGTCP2_ERR_PROTO;
}
