#include "client/ssh/sftp_audit.h"

#include "base/err.h"
#include "client/ssh/sftp_request.h"
#include "wire/nouns/session.h"

#include <endian.h>
#include <sys/queue.h>

#define PENDING_BYTES_MAX (4U << 20)
#define NAME_TEXT_MAX (RECORDER_DATA_MAX / 2 - 256)
#define HANDLE_MAX 256
/* A reply has its length, type and id, and then a status or the length of a handle or of data. */
#define REPLY_TYPE_AT 4
#define REPLY_NUMBER_AT 9
#define REPLY_HANDLE_AT 13

enum { FXP_STATUS = 101, FXP_HANDLE = 102, FXP_DATA = 103 };
enum { FX_OK = 0, FX_EOF = 1, FX_PERMISSION_DENIED = 3, FX_OP_UNSUPPORTED = 8 };

struct pending_request {
    STAILQ_ENTRY(pending_request) entry_;
    struct sftp_request request; /* its names point to `bytes` */
    size_t size;
    uint8_t bytes[];
};

struct open_file {
    LIST_ENTRY(open_file) entry_;
    struct blob handle, path; /* point to `bytes` */
    uint64_t flags, read_bytes, written_bytes;
    bool read_failed, write_failed;
    uint8_t bytes[];
};

struct reply {
    enum ssh_result result;
    struct blob handle;
    uint64_t data_bytes;
    bool end_of_file;
};

struct sftp_audit {
    void *data;
    sftp_audit_cb *cb;
    STAILQ_HEAD(, pending_request) pending;
    LIST_HEAD(, open_file) files;
    size_t pending_bytes;
    uint64_t reply_len; /* of the current reply so far; only its head is kept */
    uint8_t reply_head[REPLY_HANDLE_AT + HANDLE_MAX];
};

static uint32_t number_at(const uint8_t *at)
{
    uint32_t number;
    memcpy(&number, at, sizeof number);
    return be32toh(number);
}

static struct blob copy_to(uint8_t *to, struct blob from)
{
    if (from.len > 0) {
        memcpy(to, from.data, from.len);
    }
    return blob_of(to, from.len);
}

struct sftp_audit *sftp_audit_new(void *data, sftp_audit_cb *cb)
{
    struct sftp_audit *a = xcalloc(1, sizeof *a);
    a->data = data;
    a->cb = cb;
    STAILQ_INIT(&a->pending);
    LIST_INIT(&a->files);
    return a;
}

/* --- events --- */

static struct open_file *find_file(const struct sftp_audit *a, struct blob handle)
{
    struct open_file *f;
    LIST_FOREACH(f, &a->files, entry_)
    {
        if (blob_equal(f->handle, handle)) {
            return f;
        }
    }
    return NULL;
}

static void report_transfer(const struct sftp_audit *a, enum ssh_command_type type,
                            struct blob path, uint64_t bytes, enum ssh_result result)
{
    AUTO_BUF(text, RECORDER_DATA_MAX);
    ssh_result_put_label(result, &text);
    if (path.len > 0 && path.data[0] == '[') {
        buf_add_str(&text, "./"); /* so that the name cannot pass for a label */
    }
    buf_add(&text, path.data, path.len < NAME_TEXT_MAX ? path.len : NAME_TEXT_MAX);
    a->cb(a->data, &(struct recorder_event){.kind = RECORDER_COMMAND,
                                            .command = type,
                                            .data = buf_blob(&text),
                                            .number = (int64_t)bytes,
                                            .result = result});
}

static void put_quoted(struct blob name, struct buf *out)
{
    const size_t end = out->len + NAME_TEXT_MAX;
    buf_add_str(out, " \"");
    for (size_t i = 0; i < name.len && out->len < end; i++) {
        if (name.data[i] == '"' || name.data[i] == '\\') {
            buf_add_str(out, "\\");
        }
        buf_add(out, name.data + i, 1);
    }
    buf_add_str(out, "\"");
}

static void report_operation(const struct sftp_audit *a, const struct sftp_request *rq,
                             enum ssh_result result)
{
    AUTO_BUF(text, RECORDER_DATA_MAX);
    ssh_result_put_label(result, &text);
    buf_add_str(&text, rq->verb);
    for (unsigned i = 0; i < rq->names_count; i++) {
        const struct open_file *f = rq->by_handle ? find_file(a, rq->names[i]) : NULL;
        const struct blob path = rq->by_handle ? blob_str("") : rq->names[i];
        buf_add_str(&text, i > 0 ? " new" : "");
        put_quoted(f != NULL ? f->path : path, &text);
    }
    buf_add_str(&text, rq->attributes);
    a->cb(a->data, &(struct recorder_event){.kind = RECORDER_COMMAND,
                                            .command = SSH_COMMAND_FILE,
                                            .data = buf_blob(&text),
                                            .result = result});
}

/* --- results --- */

static void finish_open(struct sftp_audit *a, const struct sftp_request *rq,
                        const struct reply *reply)
{
    if (reply->result != SSH_RESULT_OK) {
        const bool writes = (rq->number & (SFTP_OPEN_WRITES | SFTP_OPEN_REPLACES)) != 0;
        report_transfer(a, writes ? SSH_COMMAND_UPLOAD : SSH_COMMAND_DOWNLOAD, rq->names[0], 0,
                        reply->result);
        return;
    }
    struct open_file *f = xcalloc(1, sizeof *f + reply->handle.len + rq->names[0].len);
    f->handle = copy_to(f->bytes, reply->handle);
    f->path = copy_to(f->bytes + f->handle.len, rq->names[0]);
    f->flags = rq->number;
    LIST_INSERT_HEAD(&a->files, f, entry_);
}

static void finish_file(const struct sftp_audit *a, struct open_file *f, bool closed)
{
    const bool uploads = f->written_bytes > 0 || (f->flags & SFTP_OPEN_REPLACES) != 0 ||
                         ((f->flags & SFTP_OPEN_WRITES) != 0 &&
                          (f->read_bytes == 0 || f->write_failed));
    if (uploads) {
        report_transfer(a, SSH_COMMAND_UPLOAD, f->path, f->written_bytes,
                        closed && !f->write_failed ? SSH_RESULT_OK : SSH_RESULT_INCOMPLETE);
    }
    if (!uploads || f->read_bytes > 0) {
        enum ssh_result result = closed && !f->read_failed ? SSH_RESULT_OK : SSH_RESULT_INCOMPLETE;
        if (f->read_failed && f->read_bytes == 0) {
            result = SSH_RESULT_FAILED;
        }
        report_transfer(a, SSH_COMMAND_DOWNLOAD, f->path, f->read_bytes, result);
    }
    LIST_REMOVE(f, entry_);
    free(f);
}

static void finish_change(const struct sftp_audit *a, const struct sftp_request *rq,
                          const struct open_file *f, enum ssh_result result)
{
    /* scp ends each upload by cutting the file to the length that it has written. */
    if (f != NULL && rq->only_sets_size && result == SSH_RESULT_OK &&
        rq->number == f->written_bytes && (f->flags & SFTP_OPEN_REPLACES) != 0) {
        return;
    }
    const bool failed = result == SSH_RESULT_REFUSED || result == SSH_RESULT_FAILED;
    report_operation(a, rq, failed && rq->in_steps ? SSH_RESULT_INCOMPLETE : result);
}

static void finish_request(struct sftp_audit *a, const struct reply *reply)
{
    struct pending_request *p = STAILQ_FIRST(&a->pending);
    const struct sftp_request *rq = &p->request;
    struct open_file *f = rq->by_handle ? find_file(a, rq->names[0]) : NULL;
    const bool ok = reply->result == SSH_RESULT_OK;
    switch (rq->action) {
        case SFTP_OTHER:
            break;
        case SFTP_LOOK_UP:
            if (reply->result == SSH_RESULT_REFUSED) {
                report_operation(a, rq, reply->result);
            }
            break;
        case SFTP_OPEN:
            finish_open(a, rq, reply);
            break;
        case SFTP_READ:
            if (f != NULL && reply->result != SSH_RESULT_UNKNOWN) {
                f->read_bytes += reply->data_bytes;
                f->read_failed = f->read_failed || (!ok && !reply->end_of_file);
            }
            break;
        case SFTP_WRITE:
            if (f != NULL) {
                f->written_bytes += ok ? rq->number : 0;
                f->write_failed = f->write_failed || !ok;
            }
            break;
        case SFTP_CLOSE:
            if (f != NULL) {
                finish_file(a, f, ok);
            }
            break;
        case SFTP_CHANGE:
            finish_change(a, rq, f, reply->result);
            break;
    }
    STAILQ_REMOVE_HEAD(&a->pending, entry_);
    a->pending_bytes -= p->size;
    free(p);
}

/* --- the two directions --- */

static void add_pending(struct sftp_audit *a, const struct sftp_request *rq)
{
    const size_t size = sizeof(struct pending_request) + rq->names[0].len + rq->names[1].len;
    struct pending_request *p = xcalloc(1, size);
    p->request = *rq;
    p->size = size;
    p->request.names[0] = copy_to(p->bytes, rq->names[0]);
    p->request.names[1] = copy_to(p->bytes + rq->names[0].len, rq->names[1]);
    STAILQ_INSERT_TAIL(&a->pending, p, entry_);
    a->pending_bytes += size;
}

int sftp_audit_requests(struct sftp_audit *a, struct blob bytes, size_t *ret_len)
{
    *ret_len = 0;
    while (bytes.len - *ret_len >= 4) {
        struct sftp_request rq;
        const uint8_t *packet = bytes.data + *ret_len;
        const size_t len = number_at(packet);
        if (len > SFTP_PACKET_MAX - 4) {
            return -ERR_MALFORMED;
        }
        if (4 + len > bytes.len - *ret_len) {
            break;
        }
        const int rc = sftp_request_decode(blob_of(packet + 4, len), &rq);
        if (rc != 0) {
            return rc;
        }
        add_pending(a, &rq);
        *ret_len += 4 + len;
    }
    return 0;
}

bool sftp_audit_is_full(const struct sftp_audit *a)
{
    return a->pending_bytes >= PENDING_BYTES_MAX;
}

static struct reply decode_reply(const struct sftp_audit *a)
{
    struct reply reply = {.result = SSH_RESULT_OK};
    const uint8_t type = a->reply_head[REPLY_TYPE_AT];
    const uint32_t number = number_at(a->reply_head + REPLY_NUMBER_AT);
    if (type == FXP_STATUS && number != FX_OK) {
        const bool refused = number == FX_PERMISSION_DENIED || number == FX_OP_UNSUPPORTED;
        reply.result = refused ? SSH_RESULT_REFUSED : SSH_RESULT_FAILED;
        reply.end_of_file = number == FX_EOF;
    } else if (type == FXP_HANDLE) {
        reply.handle = blob_of(a->reply_head + REPLY_HANDLE_AT,
                               number < HANDLE_MAX ? number : HANDLE_MAX);
    } else if (type == FXP_DATA) {
        reply.data_bytes = number;
    }
    return reply;
}

void sftp_audit_replies(struct sftp_audit *a, struct blob bytes)
{
    while (bytes.len > 0) {
        const uint64_t end = a->reply_len < 4 ? 4 : 4 + (uint64_t)number_at(a->reply_head);
        const size_t len = end - a->reply_len < bytes.len ? (size_t)(end - a->reply_len)
                                                          : bytes.len;
        if (a->reply_len < sizeof a->reply_head) {
            const size_t room = sizeof a->reply_head - (size_t)a->reply_len;
            memcpy(a->reply_head + a->reply_len, bytes.data, len < room ? len : room);
        }
        a->reply_len += len;
        bytes = blob_of(bytes.data + len, bytes.len - len);
        if (a->reply_len != 4 + (uint64_t)number_at(a->reply_head)) {
            continue;
        }
        if (!STAILQ_EMPTY(&a->pending)) {
            const struct reply reply = decode_reply(a);
            finish_request(a, &reply);
        }
        a->reply_len = 0;
    }
}

void sftp_audit_close(struct sftp_audit *a)
{
    struct open_file *next;
    if (a == NULL) {
        return;
    }
    while (!STAILQ_EMPTY(&a->pending)) {
        finish_request(a, &(struct reply){.result = SSH_RESULT_UNKNOWN});
    }
    for (struct open_file *f = LIST_FIRST(&a->files); f != NULL; f = next) {
        next = LIST_NEXT(f, entry_);
        finish_file(a, f, false);
    }
    free(a);
}
