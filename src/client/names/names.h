/* Serves the names of a user's services, for programs that know nothing of RAP: `psql -h db1.rap`. Each service has a
 * loopback address of its own, which is the same each time. There are two modes:
 *
 *   nftables    Queries and connections are redirected to this process (redirect.h). No service's port is opened.
 *   listeners   A lookup through the NSS module opens the service's port on its address (door.h).
 *
 * In both modes, the NSS module (src/nss/nss_rap.c) and `rap names` ask on NAMES_SOCKET. A known name is answered at
 * once. An unknown name waits for a new list of the user's resources (whoami.h). */
#ifndef RAP_ADMIN_USE_NAMES_H
#define RAP_ADMIN_USE_NAMES_H

#include "client/login/whoami.h"
#include "client/names/redirect.h"

#define NAMES_LOCK "names.lock" /* in ~/.config/rap */
/* A request instead of a name. The first line of the answer is "MODE PROBE-ADDRESS ERROR-NUMBER", with the outcome of
 * the last request for the list. Each further line is "NAME ADDRESS PORT PROTOCOL [NOTE]".
 * If a context's name follows the request, the answer lists that context. */
#define NAMES_ALL "?"
#define NAMES_MODE_NFTABLES "nftables"
#define NAMES_MODE_LISTENERS "listeners"
#define NAMES_NOT_LOOKED_UP "opens at the first lookup" /* a NOTE */
/* No resource can have this name. It resolves without opening a port, which tests the host's resolver. */
#define NAMES_PROBE "_probe"

struct names_config {
    uv_loop_t *loop;
    /* What it points to outlives the loop. Without a device, no bare name resolves. */
    struct whoami who;
    const char
        *context; /* of `who`; "": none. The other contexts are served as NAME.CONTEXT.rap. */
    /* A query a little later makes this process give up, so that a successor looks for the login again. */
    bool retries_login;
    int listener;                           /* open */
    const struct redirect_sockets *sockets; /* NULL: the listeners mode */
    uint64_t idle_ms;
    void *data;
    /* False: this program is outdated, and whoever asks now had better be answered by another one. */
    bool (*is_current)(void *data);
    /* Nobody needed it for idle_ms. False: somebody does just now. NULL: the process is resident. */
    bool (*may_end)(void *data);
    /* Called once, when this process stops answering. May be NULL. */
    void (*stopped)(void *data);
};

struct names;
struct names *names_open(const struct names_config *cfg);
/* From now on another program may have the names. This one ends with what is open through it. */
void names_give_up(struct names *n);
/* Everything ends, what is open, too. Its memory is the caller's to free when the loop has run out. */
void names_close(struct names *n);
void names_free(struct names *n);

#endif
