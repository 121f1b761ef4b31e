/* Where the host's own sshd listens. Root records this for rap-accounts, which gives accounts, groups and sudo only for resources
 * with such a target (wire/own_sshd.h). A record is needed because sshd may be stopped, or its configuration half edited. */
#ifndef RAP_PACKAGE_SSHD_LISTENERS_H
#define RAP_PACKAGE_SSHD_LISTENERS_H

#include "base/buf.h"
#include "base/err.h"

#define HELPER_STATE_DIR "/var/lib/rap.accounts" /* not a name that an instance can have */
#define SSHD_PROGRAM "/usr/sbin/sshd"
#define SSHD_CONFIG "/etc/ssh/sshd_config"
/* sshd prints nothing without this directory. Its service creates it, but may start only with the first connection. */
#define SSHD_RUN_DIR "/run/sshd"
#define SSHD_LISTENERS_SIZE 512
#define SSHD_NO_LISTENER "none"
#define SSHD_MOVE_MS 3600000

/* Both lists have the wildcard and loopback addresses of IPv4, as in "0.0.0.0:22,127.0.0.1:2222", or are SSHD_NO_LISTENER. */
struct sshd_listeners {
    char current[SSHD_LISTENERS_SIZE]; /* "": unknown */
    /* The previous list. Resources cannot change at the same moment as sshd, so until the deadline those with a former target let an
     * account keep what it has. Otherwise a change of port would kill every user's processes. */
    char former[SSHD_LISTENERS_SIZE];
    int64_t former_until_ms;
};

/* Asks sshd and systemd where the sshd with this configuration file listens. Only root can. */
int sshd_listeners_query(const char *config, char ret[SSHD_LISTENERS_SIZE], struct errmsg *em);
/* Read the output of `sshd -T`, and of `systemctl show` for a socket unit. -ERR_MALFORMED: it has no listener of any family. */
int sshd_listeners_of_settings(const char *output, char ret[SSHD_LISTENERS_SIZE],
                               struct errmsg *em);
int sshd_listeners_of_socket_unit(const char *output, char ret[SSHD_LISTENERS_SIZE],
                                  struct errmsg *em);
/* Replaces the current list. Returns whether a listener has gone, which starts the deadline. */
bool sshd_listeners_replace(struct sshd_listeners *l, const char *current, int64_t now_ms);

/* Leaves `ret` unchanged after an error. -ERR_NOT_FOUND: there is no record,
 * because `rap ssh-server on` was last run by a release before 0.5.0. */
int sshd_listeners_read(struct sshd_listeners *ret, struct errmsg *em);
int sshd_listeners_write(const struct sshd_listeners *l, struct errmsg *em);

#endif
