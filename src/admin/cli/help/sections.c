/* The headings under which `rap help all`, the man page and the reference list the commands. */
#include "admin/cli/help/help.h"

const struct help_section help_sections[] = {
    {"Everyday commands",
     {"login", "logout", "ls", "ssh", "scp", "ssh-config", "kubeconfig", "connect", "proxy",
      "desktop", "access", "names", "kept", "disconnect", "ping", "status", "doctor"}},
    {"Your account", {"mfa", "context", "ui"}},
    {"Resources and access", {"resource", "grant", "lease", "session", "ssh-server"}},
    {"Policy as code", {"export", "apply"}},
    {"Users and identity", {"user", "team", "device", "sso", "peer", "robot", "organization"}},
    {"Nodes and enrolment", {"init", "join", "token", "node", "group", "agent"}},
    {"Cluster status and monitoring", {"cluster", "alert", "audit", "feed"}},
    {"Subnets and exit nodes", {"subnet"}},
    {"Overlay network", {"mesh", "pool", "intent", "route", "qos"}},
    {"Workloads and upgrades", {"workload", "release", "channel", "rollout"}},
    {"Browser desktops", {"workspace"}},
    {"Control plane and recovery",
     {"authority", "trust", "config", "mirror", "partition", "split"}},
    {"Fault injection", {"fault"}},
    {"Program information", {"help", "version", "completion"}},
    {0},
};

static const struct cli_cmd *first_command_of(const char *noun)
{
    const struct cli_cmd *cmd = cli_commands();
    while (cmd->noun != NULL && strcmp(cmd->noun, noun) != 0) {
        cmd++;
    }
    CHECK(cmd->noun != NULL);
    return cmd;
}

static const struct cli_cmd *next_in_section(const struct help_section *section,
                                             const struct cli_cmd *previous)
{
    if (previous == NULL) {
        return first_command_of(section->nouns[0]);
    }
    if (previous[1].noun != NULL && strcmp(previous[1].noun, previous->noun) == 0) {
        return previous + 1;
    }
    for (const char *const *noun = section->nouns; noun[1] != NULL; noun++) {
        if (strcmp(*noun, previous->noun) == 0) {
            return first_command_of(noun[1]);
        }
    }
    return NULL;
}

const struct cli_cmd *help_section_next(const struct help_section *section,
                                        const struct cli_cmd *previous)
{
    const struct cli_cmd *cmd = next_in_section(section, previous);
    while (cmd != NULL && (cmd->flags & CLI_INTERNAL) != 0) {
        cmd = next_in_section(section, cmd);
    }
    return cmd;
}
