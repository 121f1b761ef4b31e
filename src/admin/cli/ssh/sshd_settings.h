/* The settings that sshd applies to a connection, from the output of `sshd -T`. Security checks depend on them, so output that is
 * incomplete or has an unknown form is an error. */
#ifndef RAP_ADMIN_CLI_SSHD_SETTINGS_H
#define RAP_ADMIN_CLI_SSHD_SETTINGS_H

#include "base/err.h"

#define SSHD_VALUE_MAX 4096

struct sshd_settings {
    char command[SSHD_VALUE_MAX];         /* AuthorizedKeysCommand; "": none */
    char user[256];                       /* AuthorizedKeysCommandUser */
    char key_files[SSHD_VALUE_MAX];       /* AuthorizedKeysFile, separated by spaces */
    char pid_file[SSHD_VALUE_MAX];        /* "none" if sshd writes none */
    char ports[1024];                     /* on which sshd listens, separated by commas */
    char environment[4 * SSHD_VALUE_MAX]; /* the variables of SetEnv, each after a newline */
    const char *bypass; /* a setting that would let a session escape its recording; NULL: none */
    const char *other_login; /* a setting that allows a login without the key command; NULL: none */
    const char *allow_list;  /* AllowUsers or AllowGroups, if it is set */
    bool denies_all;         /* DenyUsers * */
    bool lacks_pam;          /* UsePAM is not yes */
    bool forced;             /* ForceCommand or ChrootDirectory is set */
    bool keys;               /* PubkeyAuthentication */
    bool user_rc;            /* PermitUserRC */
    bool strict_modes;       /* StrictModes */
    bool refuses_ed25519;    /* as under a FIPS crypto policy */
};

/* The settings that connections must have if they must be recorded. The list ends with a NULL keyword. */
struct sshd_requirement {
    const char *keyword, *value;
    bool optional; /* an sshd that is built without the feature does not print it */
    bool is_login; /* It disables a login method. These come first. */
};
extern const struct sshd_requirement sshd_recording_requirements[];

struct sshd_connection {
    const char *address; /* of the client */
    const char *account;
    unsigned port; /* of sshd; 0: 22 */
};

/* Only root may ask. -ERR_NOT_FOUND: sshd is not installed; -ERR_IO: it has failed, or its output cannot be read. */
int sshd_query(const char *config, struct sshd_connection connection, struct sshd_settings *ret,
               struct errmsg *em);
/* -ERR_IO, after which `ret` is incomplete. */
int sshd_settings_parse(struct blob output, struct sshd_settings *ret, struct errmsg *em);

#endif
