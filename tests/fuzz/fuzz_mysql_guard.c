/* The first byte chooses the capabilities. Each piece then follows a byte with its length and, in the lowest bit, its direction. An
 * empty piece is a restart. Unless the server has asked for a file, it must not receive a packet that begins like COM_CHANGE_USER. */
#include "fuzz/fuzz.h"

#include "agent/observer/mysql_guard.h"
#include "agent/observer/mysql_protocol.h"

/* Returns how many bytes the guard has used. */
static size_t forward(struct mysql_guard *g, struct blob bytes, struct buf *server)
{
    for (struct cursor waiting = {.rest = bytes};;) {
        const struct mysql_guard_step step = mysql_guard_next(g, waiting.rest);
        if (mysql_guard_refusal(g) != NULL ||
            step.passed + step.dropped + step.to_server.len == 0) {
            return bytes.len - waiting.rest.len;
        }
        buf_add(server, waiting.rest.data, step.passed);
        buf_add(server, step.to_server.data, step.to_server.len);
        cursor_take(&waiting, step.passed + step.dropped);
        CHECK(!waiting.failed);
    }
}

static struct mysql_guard *restart(struct mysql_guard *g)
{
    AUTO_BUF(saved, SIZE_MAX);
    if (mysql_guard_save(g, &saved) != 0) {
        return g;
    }
    struct mysql_guard *next = mysql_guard_restore(buf_blob(&saved));
    CHECK(next != NULL && mysql_guard_is_busy(next) == mysql_guard_is_busy(g));
    mysql_guard_free(g);
    return next;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cursor in = {.rest = blob_of(data, size)};
    struct mysql_guard *g = mysql_guard_restore(in.rest);
    bool may_upload = g != NULL;
    size_t used = 0;
    AUTO_BUF(client, SIZE_MAX);
    AUTO_BUF(server, SIZE_MAX);
    if (g == NULL) {
        const uint64_t bits = cursor_take_le(&in, 1);
        g = mysql_guard_new(&(struct mysql_guard_login){.capabilities = (bits | bits << 24) &
                                                                        MYSQL_READABLE_CAPABILITIES,
                                                        .account = blob_str("app"),
                                                        .client_user = blob_str("ana")});
    }
    while (in.rest.len > 0 && mysql_guard_refusal(g) == NULL) {
        const uint64_t head = cursor_take_le(&in, 1);
        const struct blob piece = cursor_take(&in, head >> 1);
        if (piece.len == 0) {
            g = restart(g);
        } else if ((head & 1) != 0) {
            buf_add(&client, piece.data, piece.len);
        } else {
            may_upload = may_upload || memchr(piece.data, MYSQL_FILE_REQUEST, piece.len) != NULL;
            (void)mysql_guard_from_server(g, piece);
        }
        used += forward(g, blob_of(buf_cstr(&client) + used, client.len - used), &server);
    }
    for (struct cursor c = {.rest = buf_blob(&server)}; c.rest.len > 0 && !may_upload;) {
        const uint64_t len = cursor_take_le(&c, MYSQL_HEADER_BYTES) & MYSQL_PAYLOAD_MAX;
        CHECK(len == 0 || c.rest.len == 0 || c.rest.data[0] != COM_CHANGE_USER);
        cursor_take(&c, len);
    }
    mysql_guard_free(g);
    return 0;
}
