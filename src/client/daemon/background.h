/* A program of a person's own that runs in the background, one at a time: `rap COMMAND DIR`. Whoever needs it first starts it,
 * and it ends by itself.
 *
 * The first caller binds its socket, under a lock, and hands it over open. So a second one finds a socket that takes
 * connections while the program still begins: nobody polls, and none is started twice. */
#ifndef RAP_ADMIN_USE_BACKGROUND_H
#define RAP_ADMIN_USE_BACKGROUND_H

#include "base/err.h"

struct background {
    const char *dir;  /* whose files these are: */
    const char *lock; /* says which process of which build runs */
    const char *log;  /* NULL: nothing is kept of what it says */
    const char *socket;
    const char *command; /* client/daemon/computer.h */
    bool is_there;       /* only if `dir` is there: somebody may remove it just now */
    /* Whether the running program should be replaced although it answers. May be NULL. */
    bool (*is_impaired)(const char *dir);
};

/* One process at a time starts or ends the program: the lock is held until the descriptor is closed. */
int background_lock(const struct background *b, int *ret_fd, struct errmsg *em);
/* Starts the program, whose socket takes connections when this returns. any_build false: a running program of another
 * build than this one is replaced. A node is started by the user's unit where there is one (user_service.h). */
int background_start(const struct background *b, bool any_build, struct errmsg *em);
/* Whether a build, as background_start passes it to that unit, is this program with these proxy variables. */
bool background_is_build(const char *build);
/* Under the lock. */
void background_stop(const struct background *b);
/* For the program itself, when nobody needs it: whoever looks for one from here on waits until this process has ended. False:
 * somebody does just now, and finds this one going on. */
bool background_may_end(const char *dir, const char *lock);
/* How long nobody needs it before it ends: ten minutes, or RAP_COMPUTER_IDLE. */
uint64_t background_idle_ms(void);

#endif
