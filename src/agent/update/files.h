/* Programs of releases on this host, by their hash: `update/files/HASH`, and HASH.part while it comes. Those that this node runs, and
 * those that it keeps for others. */
#ifndef RAP_AGENT_UPDATE_FILES_H
#define RAP_AGENT_UPDATE_FILES_H

#include "pki/pki.h"
#include "wire/release_msg.h"

/* What is left free for the host. */
#define FILES_LEFT_BYTES (16u << 20)

/* fd: of a program. -ERR_CORRUPT: it has another hash, or the disk does not give it back; -ERR_IO: it is no file. */
int files_check(int fd, const uint8_t sha256[PKI_HASH_BYTES]);
bool files_have(const char *dir, const uint8_t sha256[PKI_HASH_BYTES]);
/* How much of it has come. */
uint64_t files_part(const char *dir, const uint8_t sha256[PKI_HASH_BYTES]);
/* The next piece. -ERR_CONFLICT: it is not the next; -ERR_IO. */
int files_add(const char *dir, const uint8_t sha256[PKI_HASH_BYTES], uint64_t offset,
              struct blob piece, struct errmsg *em);
/* All of it has come: it is checked, and stands under its name once it is on disk for good. It takes a while: not on the loop. On an
 * error nothing is left of it. */
int files_finish(const char *dir, const uint8_t sha256[PKI_HASH_BYTES], struct errmsg *em);
/* Whether what is here is still whole; not on the loop. -ERR_CORRUPT: it is not, and is gone. */
int files_verify(const char *dir, const uint8_t sha256[PKI_HASH_BYTES], struct errmsg *em);
/* The same of one that is to run here, so it has to start (-ERR_UNSUPPORTED). Where there is room it has a second copy: once what a node
 * keeps has a new form, an older program is no way out. */
int files_prepare(const char *dir, const uint8_t sha256[PKI_HASH_BYTES], struct errmsg *em);
/* To be run: the very file whose bytes were checked, or its copy, which takes its place. -1: neither is whole. */
int files_open(const char *dir, const uint8_t sha256[PKI_HASH_BYTES]);
/* At most RELEASE_PIECE_BYTES, appended. */
int files_read(const char *dir, const uint8_t sha256[PKI_HASH_BYTES], uint64_t offset,
               struct buf *out);
/* Whether there is room for a file of this size, of which a part is here, and for the host. -ERR_IO. */
int files_room(const char *dir, uint64_t bytes, struct errmsg *em);
/* Deletes those that nobody wants. */
void files_sweep(const char *dir, bool (*wanted)(void *data, const uint8_t sha256[PKI_HASH_BYTES]),
                 void *data);

#endif
