/* SQLite journals each changed page in blocks of 1 KiB, which it frees together at the commit, and it allocates for every
 * cursor. Debian builds it without its own cache of such blocks (the lookaside), and glibc caches only seven of a size.
 * Each thread therefore keeps some of the blocks that it has freed.
 *
 * Under AddressSanitizer, whose allocator is much slower, a thread keeps more. A freed block is poisoned, and waits in a
 * quarantine before it is reused, so that a late use of a column's value is still reported. */
#include "base/db_pages.h"

#include <pthread.h>

#define JOURNAL_BLOCK_BYTES 1024
#define JOURNAL_BLOCKS_KEPT 1024

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#define BLOCK_STEP_BYTES 8 /* A larger step would hide a read beyond a value. */
#define OTHER_BLOCKS_KEPT 16384
#define QUARANTINE_BLOCKS 2048
#else
#define ASAN_UNPOISON_MEMORY_REGION(memory, bytes) ((void)0)
#define BLOCK_STEP_BYTES 32
#define OTHER_BLOCKS_KEPT 16 /* of each smaller size */
#endif

/* Precedes the memory that SQLite gets, which needs an alignment of 8 bytes. */
union block {
    uint64_t bytes;    /* while in use */
    union block *next; /* while kept */
};

struct kept_blocks {
    struct block_list {
        union block *first;
        unsigned count;
    } by_size[JOURNAL_BLOCK_BYTES / BLOCK_STEP_BYTES + 1];
#ifdef QUARANTINE_BLOCKS
    union block *quarantine[QUARANTINE_BLOCKS];
    size_t oldest;
#endif
};

static pthread_key_t kept_blocks_key;

static void free_kept_blocks(void *data)
{
    struct kept_blocks *kept = data;
    for (size_t i = 0; i < ARRAY_SIZE(kept->by_size); i++) {
        for (union block *b = kept->by_size[i].first, *next; b != NULL; b = next) {
            next = b->next;
            free(b);
        }
    }
#ifdef QUARANTINE_BLOCKS
    for (size_t i = 0; i < QUARANTINE_BLOCKS; i++) {
        free(kept->quarantine[i]);
    }
#endif
    free(kept);
}

static struct kept_blocks *blocks_of_thread(void)
{
    struct kept_blocks *kept = pthread_getspecific(kept_blocks_key);
    if (kept == NULL) {
        kept = xcalloc(1, sizeof *kept);
        CHECK(pthread_setspecific(kept_blocks_key, kept) == 0);
    }
    return kept;
}

/* This thread's blocks of that size. NULL: such blocks are not kept. */
static struct block_list *block_list_for(size_t bytes)
{
    return bytes > JOURNAL_BLOCK_BYTES ? NULL
                                       : &blocks_of_thread()->by_size[bytes / BLOCK_STEP_BYTES];
}

static int block_round_up(int bytes)
{
    return (bytes + BLOCK_STEP_BYTES - 1) / BLOCK_STEP_BYTES * BLOCK_STEP_BYTES;
}

static int block_size(void *memory)
{
    return (int)((union block *)memory)[-1].bytes;
}

static void *block_memory(union block *b, size_t bytes)
{
    if (b == NULL) {
        return NULL;
    }
    b->bytes = bytes;
    return b + 1;
}

static void *block_allocate(int wanted)
{
    const size_t bytes = (size_t)block_round_up(wanted);
    struct block_list *list = block_list_for(bytes);
    if (list == NULL || list->first == NULL) {
        return block_memory(malloc(sizeof(union block) + bytes), bytes);
    }
    union block *b = list->first;
    list->first = b->next;
    list->count--;
    ASAN_UNPOISON_MEMORY_REGION(b + 1, bytes);
    return block_memory(b, bytes);
}

static void *block_resize(void *memory, int wanted)
{
    const size_t bytes = (size_t)block_round_up(wanted);
    return block_memory(realloc((union block *)memory - 1, sizeof(union block) + bytes), bytes);
}

/* Returns the block that may be reused now, or NULL. */
static union block *block_quarantine(union block *b)
{
#ifdef QUARANTINE_BLOCKS
    if (b->bytes <= JOURNAL_BLOCK_BYTES) {
        struct kept_blocks *kept = blocks_of_thread();
        union block *released = kept->quarantine[kept->oldest];
        ASAN_POISON_MEMORY_REGION(b + 1, b->bytes);
        kept->quarantine[kept->oldest] = b;
        kept->oldest = (kept->oldest + 1) % QUARANTINE_BLOCKS;
        return released;
    }
#endif
    return b;
}

static void block_free(void *memory)
{
    union block *b = block_quarantine((union block *)memory - 1);
    if (b == NULL) {
        return;
    }
    const unsigned most = b->bytes == JOURNAL_BLOCK_BYTES ? JOURNAL_BLOCKS_KEPT : OTHER_BLOCKS_KEPT;
    struct block_list *list = block_list_for((size_t)b->bytes);
    if (list == NULL || list->count == most) {
        free(b);
        return;
    }
    b->next = list->first;
    list->first = b;
    list->count++;
}

static int blocks_init(void *unused)
{
    (void)unused;
    return pthread_key_create(&kept_blocks_key, free_kept_blocks) == 0 ? SQLITE_OK : SQLITE_NOMEM;
}

static void blocks_shut_down(void *unused)
{
    (void)unused;
}

void db_blocks_install(void)
{
    static const sqlite3_mem_methods methods = {
        .xMalloc = block_allocate,
        .xFree = block_free,
        .xRealloc = block_resize,
        .xSize = block_size,
        .xRoundup = block_round_up,
        .xInit = blocks_init,
        .xShutdown = blocks_shut_down,
    };
    (void)sqlite3_config(SQLITE_CONFIG_MALLOC, &methods); /* Without it, SQLite is only slower. */
}
