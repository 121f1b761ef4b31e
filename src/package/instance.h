/* Instances: further cluster memberships of a packaged host (decision 0134). The instance NAME has the data directory
 * /var/lib/rap-NAME, the configuration file /etc/rap/NAME.yaml, the user rap-NAME and the unit rap@NAME.service. */
#ifndef RAP_PACKAGE_INSTANCE_H
#define RAP_PACKAGE_INSTANCE_H

#include "base/err.h"

#define INSTANCE_NAME_MAX 24
#define INSTANCE_PATH_MAX 64
#define INSTANCE_CONFIG_DIR "/etc/rap"

struct instance {
    char name[INSTANCE_NAME_MAX + 1];
    char data_dir[INSTANCE_PATH_MAX], config[INSTANCE_PATH_MAX], user[INSTANCE_PATH_MAX];
};

/* Derives the paths from a name. -ERR_INVALID: the name is malformed or reserved. */
int instance_named(const char *name, struct instance *ret, struct errmsg *em);
/* Whether the directory belongs to an instance that instance_create has set up. */
bool instance_of_dir(const char *data_dir, struct instance *ret);
/* Calls `found` for each such instance, in order of name. */
void instance_list(void (*found)(const struct instance *instance, void *data), void *data);
/* Creates whatever is missing of the user, the data directory and the configuration file. Needs root. */
int instance_create(const struct instance *instance, struct errmsg *em);

#endif
