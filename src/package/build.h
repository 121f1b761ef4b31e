/* Says which release a program is. A line of text stands in the program's file as it does in its memory, so that
 * another program can read the line without running the program. */
#ifndef RAP_BASE_BUILD_H
#define RAP_BASE_BUILD_H

#include "base/base.h"

#define BUILD_VERSION_MAX 31
#define BUILD_SYSTEM_MAX 31

/* The stores that a node keeps. A program may bring a newer form of each. X(NAME, word) */
#define BUILD_STORES_(X) X(NODE, "node") X(RAFT, "raft") X(STATE, "state") X(POSTGRES, "postgres")
enum build_store {
#define STORE_(NAME, word) STORE_##NAME,
    BUILD_STORES_(STORE_)
#undef STORE_
        BUILD_STORES
};
const char *build_store_word(enum build_store store);

struct build {
    uint64_t
        number; /* rises from release to release: 20261222184507, when its source was committed */
    char version[BUILD_VERSION_MAX + 1]; /* "0.1.0" */
    char system[BUILD_SYSTEM_MAX + 1];   /* "debian12-amd64": where its libraries are */
    unsigned
        forms[BUILD_STORES]; /* the newest that it reads of each (db_version); 0: it does not say */
};

/* The build of this program. */
const struct build *build_own(void);
/* Returns the version of this program, such as "0.2.0". */
const char *build_version(void);
/* Returns the full hash of the commit that this program was built from, or "" if the source did not record it. */
const char *build_commit(void);
/* Whether this program is of the bundle, which brings its libraries and runs on any distribution. */
bool build_is_portable(void);
/* The oldest release whose nodes, clients, clusters and packages work with this program. */
#define BUILD_OLDEST_SUPPORTED "0.4.0"
/* Whether this is the version of an earlier release. Those before 0.1.0 also call themselves 0.1.0. */
bool build_is_outdated(struct blob version);
/* The same in SQL. */
#define SQL_VERSION_IS_OUTDATED(column) "coalesce(" column ", '') GLOB '0.[123].*'"
/* Finds the build's line in bytes of a program, which may begin anywhere in the file. False: there is no such line. */
bool build_find(struct blob bytes, struct build *ret);
/* Whether these are the bytes of the client-only program, which src/programs/client.c marks with a line. */
bool build_is_client(struct blob bytes);
#define BUILD_LINE_MAX 192
/* Writes the line that build_find reads. */
void build_write(const struct build *b, char ret[BUILD_LINE_MAX]);

#endif
