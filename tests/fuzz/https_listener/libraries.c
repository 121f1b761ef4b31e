/* Adapts libmicrohttpd and libuv to fuzzing. */
#include "fuzz/https_listener/listener.h"

#include "fuzz/support/web/network.h"

#include <microhttpd.h>
#include <utlist.h>

static struct header_copy {
    struct header_copy *next;
    char value[];
} *header_copies;

static struct {
    uv_fs_t *request;
    uv_fs_cb done;
} reads[DOWNLOADS_MAX];
static size_t read_count;

/* The library keeps all headers in one block, where ASan cannot see a read past the end of a value. */
WRAPPED(MHD_lookup_connection_value);
const char *__wrap_MHD_lookup_connection_value(struct MHD_Connection *connection,
                                               enum MHD_ValueKind kind, const char *key)
{
    const char *value = __real_MHD_lookup_connection_value(connection, kind, key);
    if (value == NULL) {
        return NULL;
    }
    struct header_copy *copy = xmalloc(sizeof *copy + strlen(value) + 1);
    LL_PREPEND(header_copies, copy);
    return memcpy(copy->value, value, strlen(value) + 1);
}

/* The thread pool would complete a read at an unpredictable step. */
WRAPPED(uv_fs_read);
int __wrap_uv_fs_read(uv_loop_t *loop, uv_fs_t *request, uv_file file, const uv_buf_t buffers[],
                      unsigned count, int64_t offset, uv_fs_cb done)
{
    CHECK(read_count < ARRAY_SIZE(reads));
    CHECK(__real_uv_fs_read(loop, request, file, buffers, count, offset, NULL) >= 0);
    reads[read_count].request = request;
    reads[read_count++].done = done;
    return 0;
}

/* A server peer plays the terminal process. An idle handle gives the caller something to close. */
WRAPPED(uv_spawn);
int __wrap_uv_spawn(uv_loop_t *loop, uv_process_t *process, const uv_process_options_t *options)
{
    _Static_assert(sizeof(uv_idle_t) <= sizeof *process, "the substitute must fit");
    int pair[2];
    network_pair(pair);
    CHECK(uv_pipe_open((uv_pipe_t *)options->stdio[1].data.stream, pair[0]) == 0);
    (void)peer_open_server(pair[1], NULL);
    fuzz_observe("spawn %s", options->args[1]);
    return uv_idle_init(loop, (uv_idle_t *)process);
}

bool libraries_end_turn(void)
{
    const bool has_read = read_count > 0;
    while (read_count > 0) {
        read_count--;
        reads[read_count].done(reads[read_count].request);
    }
    while (header_copies != NULL) {
        struct header_copy *copy = header_copies;
        header_copies = copy->next;
        free(copy);
    }
    return has_read;
}
