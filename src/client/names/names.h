/* Services under names of their own, for programs that know nothing of RAP: `psql -h db1.rap`. Each service of this person has a
 * port on a loopback address of its own, the same each time, and programs hear where from the C library, which asks here
 * (src/nss/nss_rap.c): a line with the name, answered by a line with the address, or "-".
 *
 *   a name ── known? ── its address
 *               └ no ──> asked for anew (whoami.h), then its address or "-" */
#ifndef RAP_ADMIN_USE_NAMES_H
#define RAP_ADMIN_USE_NAMES_H

#include "client/login/whoami.h"

#define NAMES_SOCKET "names.sock" /* in ~/.config/rap */
#define NAMES_LOCK "names.lock"
#define NAMES_ALL "?" /* instead of a name: lines of NAME ADDRESS PORT PROTOCOL [WHY-THERE-IS-NONE] */

struct names_config {
    uv_loop_t *loop;
    struct whoami who; /* what it points to outlives the loop */
    int listener;      /* open */
    uint64_t idle_ms;
    void *data;
    /* False: this program is outdated, and whoever asks now had better be answered by another one. */
    bool (*is_current)(void *data);
    /* Nobody needed it for idle_ms. False: somebody does just now. */
    bool (*may_end)(void *data);
};

struct names;
struct names *names_open(const struct names_config *cfg);
/* From now on another program may have the names. This one ends with what is open through it. */
void names_give_up(struct names *n);
/* Everything ends, what is open, too. Its memory is the caller's to free when the loop has run out. */
void names_close(struct names *n);
void names_free(struct names *n);

#endif
