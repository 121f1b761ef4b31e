/* The first byte chooses the capabilities. Each piece then follows a byte with its length and, in the lowest bit, its direction. The
 * record must be the same when the pieces arrive byte by byte. */
#include "fuzz/fuzz.h"

#include "agent/observer/mysql.h"
#include "agent/observer/mysql_protocol.h"
#include "lib/transcript_log.h"

static uint64_t choose_capabilities(uint64_t bits)
{
    static const uint64_t choices[] = {CLIENT_DEPRECATE_EOF, CLIENT_SESSION_TRACK,
                                       CLIENT_QUERY_ATTRIBUTES, CLIENT_OPTIONAL_RESULTSET_METADATA,
                                       MARIADB_CLIENT_CACHE_METADATA};
    uint64_t capabilities = 0;
    for (size_t i = 0; i < ARRAY_SIZE(choices); i++) {
        capabilities |= (bits >> i & 1) != 0 ? choices[i] : 0;
    }
    return capabilities;
}

static void observe(struct cursor in, bool bytewise, struct transcript_log *log)
{
    transcript_log_init(log, RECORD_TRY);
    struct observer *o = mysql_observer_new(&log->base,
                                            choose_capabilities(cursor_take_le(&in, 1)));
    mysql_observer_begin_settings(o, &(struct mysql_login_settings){.status = 0});
    while (in.rest.len > 0) {
        const uint64_t head = cursor_take_le(&in, 1);
        for (struct cursor piece = {.rest = cursor_take(&in, head >> 1)}; piece.rest.len > 0;) {
            const struct blob part = cursor_take(&piece, bytewise ? 1 : piece.rest.len);
            if ((head & 1) != 0) {
                CHECK(o->from_client(o, part) == part.len);
            } else {
                o->from_server(o, part);
            }
        }
    }
    o->free(o);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct cursor in = {.rest = size == 0 ? blob_str("") : blob_of(data, size)};
    struct transcript_log whole, split;
    observe(in, false, &whole);
    observe(in, true, &split);
    CHECK(blob_equal(buf_blob(&whole.lines), buf_blob(&split.lines)));
    fuzz_observe_bytes("recorded", buf_blob(&whole.lines));
    transcript_log_fini(&whole);
    transcript_log_fini(&split);
    return 0;
}
