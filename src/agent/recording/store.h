/* The files of session recordings. A recording is one asciicast (version 2), split at line ends into the files ID.cast,
 * ID.cast.0001, ID.cast.0002 and so on. Offsets count across these files. All functions block, and any thread may call them. */
#ifndef RAP_AGENT_RECORDING_STORE_H
#define RAP_AGENT_RECORDING_STORE_H

#include "base/buf.h"
#include "base/id.h"
#include "wire/node_msg.h"

/* In the data directory: */
#define RECORDINGS "recordings"           /* the recordings that this authority stores */
#define RECORDING_SPOOL "recording-spool" /* recordings that await their upload, and the state of unfinished ones */

struct recording_limits {
    int64_t retention_ms;
    uint64_t size_bytes;    /* of one recording */
    uint64_t storage_bytes; /* of one directory */
};
/* With body NULL, the defaults. */
struct recording_limits recording_limits_of(const struct config_body *body);
/* The node passes the limits to the processes of browser terminals in a file. Without the file, the defaults apply. */
int recording_limits_save(const char *data_dir, const struct recording_limits *limits,
                          struct errmsg *em);
struct recording_limits recording_limits_load(const char *data_dir);

struct recording_file {
    char *dir; /* NULL: closed */
    struct uuid id;
    uint64_t size;       /* of the whole recording */
    uint64_t last_bytes; /* of its last file */
    unsigned last;       /* the number of that file */
    int fd;
};
/* Opens a recording for appending, and creates it if necessary. Removes an incomplete last line. -ERR_IO. */
int recording_file_open(struct recording_file *f, const char *dir, const struct uuid *id);
/* Appends all of these whole lines, or nothing. -ERR_IO. */
int recording_file_append(struct recording_file *f, struct blob lines);
/* Restarts the retention period, which runs from the last modification. */
void recording_file_touch(const struct recording_file *f);
void recording_file_close(struct recording_file *f);

uint64_t recording_size(const char *dir, const struct uuid *id);
/* Reads whole lines from offset `from`, up to RECORDING_PART_MAX. -ERR_NOT_FOUND: the recording does not exist. */
int recording_read(const char *dir, const struct uuid *id, uint64_t from, struct buf *out,
                   bool *ret_more);
/* Syncs the recording to the disk and computes its SHA-256. */
int recording_digest(const char *dir, const struct uuid *id, uint8_t ret_digest[32],
                     uint64_t *ret_size);
void recording_delete(const char *dir, const struct uuid *id);

struct stored_recording {
    struct uuid id;
    uint64_t size;
    int64_t changed_ms; /* when one of its files was last written, or copied or moved here */
    unsigned last;      /* the highest number of a file */
};
/* Lists the recordings in the order of their ids. The caller frees *ret. Returns recordings_usage. */
uint64_t recordings_list(const char *dir, struct stored_recording **ret, size_t *ret_count);
/* Deletes the files of a listed recording. -ERR_IO if one remains. */
int recording_delete_listed(const char *dir, const struct stored_recording *r);
uint64_t recordings_usage(const char *dir);
/* As recordings_usage, but measures a large directory only periodically while it is well below its limit. */
uint64_t recordings_usage_estimate(const char *dir, const struct recording_limits *limits);
/* The disk space that recordings may still take. -ERR_IO. */
int recordings_free_space(const char *dir, uint64_t *ret_bytes);
/* Returns 0 if the directory, which holds `used_bytes`, may grow by `more_bytes`, and otherwise the enum recording_gap. */
uint64_t recordings_check_space(const char *dir, uint64_t used_bytes, uint64_t more_bytes,
                                const struct recording_limits *limits);

#endif
