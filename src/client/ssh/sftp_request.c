#include "client/ssh/sftp_request.h"

#include "base/cursor.h"
#include "base/err.h"

#include <time.h>

enum {
    FXP_INIT = 1,
    FXP_OPEN = 3,
    FXP_CLOSE = 4,
    FXP_READ = 5,
    FXP_WRITE = 6,
    FXP_LSTAT = 7,
    FXP_FSTAT = 8,
    FXP_SETSTAT = 9,
    FXP_FSETSTAT = 10,
    FXP_OPENDIR = 11,
    FXP_READDIR = 12,
    FXP_REMOVE = 13,
    FXP_MKDIR = 14,
    FXP_RMDIR = 15,
    FXP_REALPATH = 16,
    FXP_STAT = 17,
    FXP_RENAME = 18,
    FXP_READLINK = 19,
    FXP_SYMLINK = 20,
    FXP_EXTENDED = 200,
};
enum { ATTRIBUTE_SIZE = 1, ATTRIBUTE_OWNER = 2, ATTRIBUTE_MODE = 4, ATTRIBUTE_TIMES = 8 };

/* In `fields`, p is a path, h a handle, f the flags of open, o an offset or length, d data, a attributes, and m attributes of
 * which only the mode applies. */
static const struct request_shape {
    uint8_t type;
    enum sftp_action action;
    const char *fields, *verb, *extension;
} request_shapes[] = {
    {FXP_INIT, SFTP_OTHER, "", NULL, NULL},
    {FXP_OPEN, SFTP_OPEN, "pf", NULL, NULL},
    {FXP_CLOSE, SFTP_CLOSE, "h", NULL, NULL},
    {FXP_READ, SFTP_READ, "h", NULL, NULL},
    {FXP_WRITE, SFTP_WRITE, "hod", NULL, NULL},
    {FXP_LSTAT, SFTP_LOOK_UP, "p", "lstat name", NULL},
    {FXP_FSTAT, SFTP_OTHER, "", NULL, NULL},
    {FXP_SETSTAT, SFTP_CHANGE, "pa", "set", NULL},
    {FXP_FSETSTAT, SFTP_CHANGE, "ha", "set", NULL},
    {FXP_OPENDIR, SFTP_LOOK_UP, "p", "opendir", NULL},
    {FXP_READDIR, SFTP_OTHER, "", NULL, NULL},
    {FXP_REMOVE, SFTP_CHANGE, "p", "remove name", NULL},
    {FXP_MKDIR, SFTP_CHANGE, "pm", "mkdir name", NULL},
    {FXP_RMDIR, SFTP_CHANGE, "p", "rmdir name", NULL},
    {FXP_REALPATH, SFTP_LOOK_UP, "p", "realpath", NULL},
    {FXP_STAT, SFTP_LOOK_UP, "p", "stat name", NULL},
    {FXP_RENAME, SFTP_CHANGE, "pp", "rename old", NULL},
    {FXP_READLINK, SFTP_LOOK_UP, "p", "readlink", NULL},
    {FXP_SYMLINK, SFTP_CHANGE, "pp", "symlink old", NULL},
    {FXP_EXTENDED, SFTP_CHANGE, "pp", "posix-rename old", "posix-rename@openssh.com"},
    {FXP_EXTENDED, SFTP_CHANGE, "pp", "hardlink old", "hardlink@openssh.com"},
    {FXP_EXTENDED, SFTP_CHANGE, "pa", "lset", "lsetstat@openssh.com"},
    {FXP_EXTENDED, SFTP_CHANGE, "hooh", "copy old", "copy-data"},
    {FXP_EXTENDED, SFTP_LOOK_UP, "p", "realpath", "expand-path@openssh.com"},
    {FXP_EXTENDED, SFTP_OTHER, "", NULL, "statvfs@openssh.com"},
    {FXP_EXTENDED, SFTP_OTHER, "", NULL, "fstatvfs@openssh.com"},
    {FXP_EXTENDED, SFTP_OTHER, "", NULL, "fsync@openssh.com"},
    {FXP_EXTENDED, SFTP_OTHER, "", NULL, "limits@openssh.com"},
    {FXP_EXTENDED, SFTP_OTHER, "", NULL, "home-directory"},
    {FXP_EXTENDED, SFTP_OTHER, "", NULL, "users-groups-by-id@openssh.com"},
};

static struct blob next_string(struct cursor *r)
{
    return cursor_take(r, cursor_take_be(r, 4));
}

/* sftp-server accepts a name with a final NUL, and ignores that byte. */
static struct blob next_name(struct cursor *r)
{
    struct blob name = next_string(r);
    name.len -= name.len > 0 && name.data[name.len - 1] == '\0';
    return name;
}

static void put_time(uint64_t seconds, struct buf *out)
{
    const time_t when = (time_t)seconds;
    struct tm utc;
    char text[32];
    if (gmtime_r(&when, &utc) != NULL && strftime(text, sizeof text, "%Y%m%d-%H:%M:%S", &utc) > 0) {
        buf_addf(out, " modtime %s", text);
    }
}

/* `used` has the attributes that the server applies in this request. */
static void read_attributes(struct cursor *r, uint64_t used, struct sftp_request *rq)
{
    const uint64_t given = cursor_take_be(r, 4);
    const uint64_t size = cursor_take_be(r, (given & ATTRIBUTE_SIZE) != 0 ? 8 : 0);
    const uint64_t owner = cursor_take_be(r, (given & ATTRIBUTE_OWNER) != 0 ? 8 : 0);
    const uint64_t mode = cursor_take_be(r, (given & ATTRIBUTE_MODE) != 0 ? 4 : 0);
    const uint64_t times = cursor_take_be(r, (given & ATTRIBUTE_TIMES) != 0 ? 8 : 0);
    used &= given;
    AUTO_BUF(text, sizeof rq->attributes);
    if ((used & ATTRIBUTE_SIZE) != 0) {
        buf_addf(&text, " size %llu", (unsigned long long)size);
    }
    if ((used & ATTRIBUTE_MODE) != 0) {
        buf_addf(&text, " mode %04o", (unsigned)(mode & 07777));
    }
    if ((used & ATTRIBUTE_TIMES) != 0) {
        put_time(times & UINT32_MAX, &text);
    }
    if ((used & ATTRIBUTE_OWNER) != 0) {
        buf_addf(&text, " owner %u group %u", (unsigned)(owner >> 32), (unsigned)owner);
    }
    (void)snprintf(rq->attributes, sizeof rq->attributes, "%s", buf_cstr(&text));
    rq->in_steps = (used & (used - 1)) != 0;
    rq->only_sets_size = used == ATTRIBUTE_SIZE;
    rq->number = size;
}

static void read_field(struct cursor *r, char field, struct sftp_request *rq)
{
    if (field == 'p') {
        rq->names[rq->names_count++] = next_name(r);
    } else if (field == 'h') {
        rq->in_steps = rq->by_handle; /* a second handle is the target of a copy */
        rq->by_handle = true;
        rq->names[rq->names_count++] = next_string(r);
    } else if (field == 'f') {
        rq->number = cursor_take_be(r, 4);
    } else if (field == 'o') {
        (void)cursor_take(r, 8);
    } else if (field == 'd') {
        rq->number = next_string(r).len;
    } else if (field == 'm') {
        read_attributes(r, ATTRIBUTE_MODE, rq);
    } else {
        read_attributes(r, ATTRIBUTE_SIZE | ATTRIBUTE_OWNER | ATTRIBUTE_MODE | ATTRIBUTE_TIMES, rq);
    }
}

static const struct request_shape *find_shape(uint64_t type, struct blob extension)
{
    for (size_t i = 0; i < ARRAY_SIZE(request_shapes); i++) {
        const struct request_shape *shape = &request_shapes[i];
        if (shape->type == type &&
            (shape->extension == NULL || blob_equal(extension, blob_str(shape->extension)))) {
            return shape;
        }
    }
    return NULL;
}

/* sftp-server takes missing fields from the next packet and acts on them, so a short request must never reach it. */
int sftp_request_decode(struct blob packet, struct sftp_request *ret)
{
    struct cursor r = {.rest = packet};
    const uint64_t type = cursor_take_be(&r, 1);
    (void)cursor_take(&r, 4); /* the id, or the version */
    const struct blob extension = type == FXP_EXTENDED ? next_name(&r) : blob_of(NULL, 0);
    const struct request_shape *shape = find_shape(type, extension);
    /* A later server may know further extensions. */
    struct sftp_request rq = {
        .action = SFTP_CHANGE, .verb = "extension", .names = {extension}, .names_count = 1};
    if (shape != NULL) {
        rq = (struct sftp_request){.action = shape->action, .verb = shape->verb};
        for (const char *field = shape->fields; *field != '\0'; field++) {
            read_field(&r, *field, &rq);
        }
    }
    if (r.failed || (shape == NULL && type != FXP_EXTENDED)) {
        return -ERR_MALFORMED;
    }
    *ret = rq;
    return 0;
}
