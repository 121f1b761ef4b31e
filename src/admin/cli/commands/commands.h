/* The commands that do more than a row of wire/method.h declares. cli_table.c merges them with the commands that are
 * derived from those rows. A command without a summary takes the summary of its method, and also the details if it has
 * none. In details, an empty line separates paragraphs.
 *
 * Every program has every row, so that it can name what it lacks. A row with CLI_HOST has its function in host_commands.c. */
#ifndef RAP_ADMIN_CLI_COMMANDS_H
#define RAP_ADMIN_CLI_COMMANDS_H

#include "admin/cli/cli_priv.h"

#define OPTIONS(...) (const struct cli_opt[]){__VA_ARGS__, {}}
#define NO_OPTIONS cli_no_options

#define OWNER_DIR \
    {"owner-dir", "DIR", "Directory with root.key and root.crt (default: DATA-DIR/owner/CLUSTER-ID)", false, false}
#define PASSPHRASE \
    {"passphrase-file", "F|-", "File with the passphrase of the root key (or set RAP_OWNER_PASSPHRASE)", false, false}
#define ACCOUNT_OPTIONS \
    {"accounts", "on|off", "Allow personal accounts (--login +me) on the host; off locks them all", false, false}, \
    {"sudo", "on|off", "Allow sudo for personal accounts (--login +sudo)", false, false}, \
    {"groups", "LIST", "Unix groups that personal accounts may join (--login +GROUP), or none", false, false}, \
    {"uids", "A-B", "UIDs that personal accounts may have (at first: 70000-99999)", false, false}

/* The function of a command with CLI_SUBNETS or CLI_NAMES. Other systems than Linux do not link it. */
#define WITH_TUN(run) (OS_HAS_TUN ? (run) : NULL)

/* Each list ends with a NULL noun. */
extern const struct cli_cmd cli_cluster_commands[];
extern const struct cli_cmd cli_access_commands[];
extern const struct cli_cmd cli_deployment_commands[];

#endif
