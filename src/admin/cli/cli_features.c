#include "admin/cli/cli_features.h"

#include "admin/cli/help/help.h"
#include "base/file.h"

bool cli_is_client(const struct cli_ops *ops)
{
    return ops == NULL || ops->host_commands == NULL;
}

unsigned cli_missing_features(const struct cli_ops *ops)
{
    return (cli_is_client(ops) ? CLI_HOST : 0u) | (OS_HAS_TUN ? 0u : CLI_SUBNETS | CLI_NAMES);
}

unsigned cli_command_lacks(const struct cli_ops *ops, const struct cli_cmd *cmd)
{
    return cmd->flags & cli_missing_features(ops);
}

unsigned cli_option_needs(const struct cli_cmd *cmd, const struct cli_opt *opt)
{
    static const struct {
        const char *noun; /* NULL: every command */
        const char *option;
        unsigned feature;
    } needs[] = {
        {"connect", "share", CLI_SUBNETS},
        {"connect", "keep", CLI_SUBNETS},
        {"connect", "kill-switch", CLI_SUBNETS},
        {"audit", "from-postgres", CLI_HOST},
        {"audit", "cluster-id", CLI_HOST},
        /* The Linux client can send commands to a node on the same host. */
        {NULL, "data-dir", OS_HAS_SYSTEMD ? 0 : CLI_HOST},
        {NULL, "instance", OS_HAS_SYSTEMD ? 0 : CLI_HOST},
    };
    for (size_t i = 0; i < ARRAY_SIZE(needs); i++) {
        if (strcmp(needs[i].option, opt->name) == 0 &&
            (needs[i].noun == NULL || (cmd != NULL && strcmp(needs[i].noun, cmd->noun) == 0))) {
            return needs[i].feature;
        }
    }
    return 0;
}

bool cli_option_is_offered(const struct cli_cmd *cmd, const struct cli_opt *opt, unsigned missing)
{
    /* Only a cluster with a team named admins accepts this option (cli_grant.c). */
    const bool is_rare = cmd != NULL && strcmp(cmd->noun, "grant") == 0 &&
                         strcmp(opt->name, "approval") == 0;
    return (cli_option_needs(cmd, opt) & missing) == 0 && !is_rare;
}

int cli_refuse(struct cli *c, unsigned feature, const char *subject)
{
    const char *next = "run it on a Linux host with the package rap";
    if (feature == CLI_SUBNETS) {
        next = "reach subnets and exit nodes with `rap device wireguard add` and the "
               "WireGuard app";
    } else if (feature == CLI_NAMES) {
        next = "reach services with `rap proxy`, `rap connect` or `rap ssh-config`";
    }
    char *detail = xasprintf("%s is not available %s", subject,
                             feature == CLI_HOST ? "in the client" : "on " OS_NAME);
    const int code = cli_fail_in_one_line(c, -ERR_UNSUPPORTED, next, detail);
    free(detail);
    return code;
}

int cli_refuse_command(struct cli *c, const struct cli_cmd *cmd)
{
    char *name = help_command_name(cmd, false);
    char *subject = xasprintf("`rap %s`", name);
    const int code = cli_refuse(c, cli_command_lacks(c->ops, cmd), subject);
    free(subject);
    free(name);
    return code;
}

int cli_refuse_missing(struct cli *c)
{
    if (cli_command_lacks(c->ops, c->cmd) != 0) {
        return cli_refuse_command(c, c->cmd);
    }
    for (size_t i = 0; i < c->given_count; i++) {
        const struct cli_opt *opt = c->given[i].opt;
        const unsigned feature = cli_option_needs(c->cmd, opt) & cli_missing_features(c->ops);
        if (feature != 0) {
            char subject[64];
            (void)snprintf(subject, sizeof subject, "--%s", opt->name);
            return cli_refuse(c, feature, subject);
        }
    }
    return CLI_OK;
}

const char *cli_data_dir_variable(void)
{
    return OS_HAS_SYSTEMD ? getenv("RAP_DATA_DIR") : NULL;
}

bool cli_lacks_node(const struct cli *c)
{
    return cli_is_client(c->ops) && c->own_dir && strcmp(c->data_dir, CLI_DATA_DIR) == 0 &&
           !(OS_HAS_SYSTEMD && file_exists(CLI_DATA_DIR));
}

int cli_run_command(struct cli *c)
{
    const struct cli_host_command *host = cli_is_client(c->ops) ? NULL : c->ops->host_commands;
    for (; host != NULL && host->noun != NULL; host++) {
        if (strcmp(host->noun, c->cmd->noun) == 0 && cli_find(host->noun, host->verb) == c->cmd) {
            return host->run(c);
        }
    }
    CHECK(c->cmd->run != NULL);
    return c->cmd->run(c);
}
