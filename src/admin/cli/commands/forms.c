#include "admin/cli/commands/forms.h"

/* clang-format off */
const struct cli_method_name cli_method_names[] = {
    {"factor", "mfa"},
    {"idp", "sso"},
    {"vpn", "subnet"},
    {"role assign", "node role add"},
    {"role unassign", "node role remove"},
    {"role", "node role"},
    {"request approve", "node approve"},
    {"request reject", "node reject"},
    {"node mesh", "node set"},
    {"device add", "device wireguard add"},
    {"device mine", "device wireguard list"},
    {"device renew", "device wireguard renew"},
    {"device remove", "device wireguard remove"},
    {"device config", "device wireguard config"},
    {"device gateways", "device wireguard gateways"},
    {"divergence show", nullptr}, /* `partition divergence` calls it */
    {"lease approve", nullptr},   /* `access approve` does the same */
    {0},
};

const struct cli_form cli_forms[] = {
    {"request show ID", "node pending ID"},
    {"request list", "node pending --status all"},
    {"request list --status STATUS", "node pending --status STATUS"},
    {"request list --status pending", "node pending"},

    /* With an operand, these lists run `show`. */
    {"alert show ID", "alert list ID"},
    {"device show ID", "device list ID"},
    {"fault show ID", "fault list ID"},
    {"feed show FEED", "feed list FEED"},
    {"grant show GRANT", "grant list GRANT"},
    {"group show G", "group list G"},
    {"intent show I", "intent list I"},
    {"lease show ID", "lease list ID"},
    {"organization show O", "organization list O"},
    {"partition show ID", "partition list ID"},
    {"peer show PEER", "peer list PEER"},
    {"pool show P", "pool list P"},
    {"release show VERSION", "release list VERSION"},
    {"sso show P", "sso list P"},
    {"token show ID", "token list ID"},

    /* These methods change a setting that another command also changes. */
    {"channel unfollow G", "channel follow G none"},
    {"qos reset CLASS", "qos set CLASS --reset"},
    {"release promote VERSION", "release channel VERSION next"},
    {"rollout pin N", "release pin installed N"},
    {"rollout unpin N", "release pin none N"},
    {"subnet unroute V CIDR", "subnet route V CIDR --action none"},

    /* These methods change one setting of an object that has a command for its settings. A batch applies
     * combined settings in this order, so a node is renamed last. */
    {"cluster auto-verify CAPABILITY", "cluster update --auto-verify CAPABILITY"},
    {"cluster auto-verify CAPABILITY --manual", "cluster update --manual-verify CAPABILITY"},
    {"cluster require ROLE", "cluster update --require-role ROLE"},
    {"cluster require ROLE --not", "cluster update --optional-role ROLE"},
    {"config copies N", "cluster update --config-copies N"},
    {"trust policy --leaf-lifetime T", "cluster update --leaf-lifetime T"},
    {"node group N", "node set N --group none"},
    {"node group N GROUP", "node set N --group GROUP"},
    {"node rename N NAME", "node set N --name NAME"},
    {"resource check R --off", "resource set R --check off"},
    {"resource check R", "resource set R --check on"},
    {"resource check R --every T", "resource set R --check T"},
    {"resource describe R TEXT", "resource set R --description TEXT"},
    {"subnet enable V", "subnet set V --enabled on"},
    {"subnet disable V", "subnet set V --enabled off"},

    {"node role kinds", "node role list --coverage"},
    {0},
};

const struct cli_form_option cli_form_options[] = {
    {"auto-verify", "Verify this capability automatically on all nodes that report it"},
    {"check", "Turn the health check on or off, or set its interval from 2s to 1h (on: 30s)"},
    {"config-copies", "Number of cached copies of each node's configuration"},
    {"coverage", "List each node role with the number of nodes that perform it"},
    {"description", "One-line description that users see"},
    {"enabled", "With off, stop routing the subnet, but keep its grants and policies"},
    {"group", "Node group to move the node into, or none to leave its group"},
    {"leaf-lifetime", "Lifetime of new node certificates, from 1m to 90d; a new cluster uses 30d"},
    {"manual-verify", "Undo --auto-verify, so that each node needs `rap node verify`"},
    {"name", "New name of the node"},
    {"optional-role", "Undo --require-role for this node role"},
    {"require-role", "Report a gap whenever no node can perform this node role"},
    {"reset", "Restore the default settings of the class"},
    {0},
};

const struct cli_form_summary cli_form_summaries[] = {
    {"node set", "Rename a node, or change its group or overlay settings"},
    {"resource set", "Change a resource's target, health check or other settings"},
    {"subnet set", "Enable or disable a subnet, or change its IPv6 prefix or split DNS"},
    {0},
};

const char *const cli_internal[] = {
    /* RAP and sshd run these. */
    "peer poll", "ssh-server keys", "sso ask",
    /* The steps of `workspace open` and `fault run`, and the records of the former. */
    "workspace check", "workspace gate", "workspace gates", "fault check",
    /* The data behind the web console's charts and `mesh map`. */
    "node count", "node heartbeats", "mesh links", "mesh routes",
    /* The test interfaces of the desktop relay and the overlay. */
    "workspace consumers", "workspace mailbox", "workspace preflight", "workspace probe", "node telemetry",
    "route open", "route close",
    /* The raw forms of `session list`, `session end`, `ping`, `route explain`, `doctor` and `authority list`. */
    "workspace show", "workspace control", "node ping", "route list", "fabric sessions", "config verify",
    "cluster leftovers", "authority terms",
    0,
};
/* clang-format on */
