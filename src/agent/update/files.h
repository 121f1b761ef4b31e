/* The programs of releases that this node runs or keeps for others, by their hash: `update/files/HASH`, and HASH.part
 * during a download. */
#ifndef RAP_AGENT_UPDATE_FILES_H
#define RAP_AGENT_UPDATE_FILES_H

#include "pki/pki.h"
#include "wire/messages/release_msg.h"

/* What is left free for the host. */
#define FILES_LEFT_BYTES (16u << 20)

/* fd: an open program. -ERR_CORRUPT: the program has another hash, or cannot be read from the disk; -ERR_IO: fd is no
 * file. */
int files_check(int fd, const uint8_t sha256[PKI_HASH_BYTES]);
bool files_have(const char *dir, const uint8_t sha256[PKI_HASH_BYTES]);
/* How many bytes of the file have come. */
uint64_t files_part(const char *dir, const uint8_t sha256[PKI_HASH_BYTES]);
/* Appends a piece. -ERR_CONFLICT: the piece is not the next one; -ERR_IO. */
int files_add(const char *dir, const uint8_t sha256[PKI_HASH_BYTES], uint64_t offset,
              struct blob piece, struct errmsg *em);
/* Call when the whole file has come: checks it, and gives it its name once it is on disk for good. Slow, so do not call
 * it on the loop. After an error nothing is left of the file. */
int files_finish(const char *dir, const uint8_t sha256[PKI_HASH_BYTES], struct errmsg *em);
/* Checks that a stored file is still whole; do not call it on the loop. -ERR_CORRUPT: the file was damaged, and is
 * deleted. */
int files_verify(const char *dir, const uint8_t sha256[PKI_HASH_BYTES], struct errmsg *em);
/* As files_verify, for a program that is to run here: the program must also start (else -ERR_UNSUPPORTED). Makes a
 * second copy where there is room, because an older program is no way out once the node's data has a new form. */
int files_prepare(const char *dir, const uint8_t sha256[PKI_HASH_BYTES], struct errmsg *em);
/* Opens a program to be run: the very file whose bytes were checked. The second copy replaces a damaged file. -1:
 * neither is whole. */
int files_open(const char *dir, const uint8_t sha256[PKI_HASH_BYTES]);
/* Appends at most RELEASE_PIECE_BYTES of the file. */
int files_read(const char *dir, const uint8_t sha256[PKI_HASH_BYTES], uint64_t offset,
               struct buf *out);
/* Checks that the disk has room for so many more bytes, and FILES_LEFT_BYTES for the host. -ERR_IO. */
int files_room(const char *dir, uint64_t bytes, struct errmsg *em);
/* Whether the file system of this path is mounted with noexec. */
bool files_noexec(const char *path);
/* Deletes the files for which `wanted` returns false. */
void files_sweep(const char *dir, bool (*wanted)(void *data, const uint8_t sha256[PKI_HASH_BYTES]),
                 void *data);

#endif
