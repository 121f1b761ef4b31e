/* Whole networks that stay connected (`rap connect R --keep`): a file says what is wanted, another one how it is now.
 *
 *               wanted, for good                 now, until the next boot
 *   root        /etc/rap/kept/R.json             /run/rap-connect/R.json, which everybody may read
 *   a person    ~/.config/rap/kept/R.json        /run/user/UID/rap-connect/R.json
 *
 * No variable of the environment moves them: systemd has other ones than a shell. */
#ifndef RAP_ADMIN_USE_KEPT_H
#define RAP_ADMIN_USE_KEPT_H

#include "client/login/device.h"
#include "wire/ip6_prefix.h"

#include <sys/types.h>

#define KEPT_MAX 64 /* of one user */

struct kept {
    char resource[RESOURCE_TEXT_MAX + 1];
    struct uuid cluster_id;
    bool as_host; /* by what the host was granted, whoever logs in later */
    bool kill_switch;
    char context[NAME_MAX_BYTES + 1]; /* CONTEXT_LOCAL: by the node of the host */
    char data_dir[DEVICE_PATH_MAX];   /* "": none was named */
};

/* Whether it can be the name of a file and of a unit. All that follows takes no other. */
bool kept_is_name(const char *resource);
/* The resource as files and units are called: they have a colon for the slash of ORG/NAME. */
void kept_instance(const char *resource, char out[RESOURCE_TEXT_MAX + 1]);
/* The other way. False: no resource is called so. */
bool kept_resource(struct blob instance, char out[RESOURCE_TEXT_MAX + 1]);

/* These are about the user of this process. With k, what its environment says of homes and proxies is written. */
int kept_write(const struct kept *k, struct errmsg *em);
/* -ERR_NOT_FOUND: it is not kept. */
int kept_read(const char *resource, struct kept *ret, struct errmsg *em);
/* As kept_read, and this process has the homes and proxies of who wrote it. */
int kept_enter(const char *resource, struct kept *ret, struct errmsg *em);
int kept_remove(const char *resource, struct errmsg *em);

/* One process of a user at a time begins to keep something. Negative: no lock can be written, and so nothing else either. */
int kept_lock(void);
void kept_unlock(int lock);

struct kept_names {
    char of[KEPT_MAX][RESOURCE_TEXT_MAX + 1]; /* sorted */
    size_t count;
};
/* What has either file: a connection goes on when somebody removes the first. uid, here and below: root, or the user of this
 * process. */
void kept_list(uid_t uid, struct kept_names *ret);
bool kept_exists(uid_t uid, const char *resource);

/* --- how it is now --- */

struct kept_state {
    pid_t pid;                     /* who wrote this; 0: nobody has since the boot */
    bool connected;                /* programs reach it */
    int64_t since_ms, next_try_ms; /* wall clock; the second is 0 while a try goes on */
    uint32_t pause_ms;             /* before the next try */
    char network[VPN_NETWORK_MAX_BYTES + 1], device[16]; /* while there is a tunnel */
    char network6[IP6_PREFIX_TEXT_MAX];
    char code[32], why[512], next[512]; /* "": nothing has failed */
};
void kept_state_read(uid_t uid, const char *resource, struct kept_state *ret);
int kept_state_write(const char *resource, const struct kept_state *s, struct errmsg *em);
void kept_state_remove(const char *resource);

/* The pause after a try that failed with rc, when that before it was before_ms. What may pass by itself is tried again
 * soon. A refusal is a question to the authorities and a row of their audit each time. */
uint32_t kept_pause_ms(uint32_t before_ms, int rc);

#endif
