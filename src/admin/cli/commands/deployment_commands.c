/* The commands for workloads, releases, cluster settings and fault injection, and those about the program itself. */
#include "admin/cli/commands/commands.h"

/* clang-format off */
const struct cli_cmd cli_deployment_commands[] = {
    {"workload", "apply", "[FILE...]", "Create or update workloads from manifests",
     "FILE is YAML or JSON, or `-` for standard input. Separate several manifests in one file with `---`. A complete "
     "manifest needs three lines, such as `name: hello`, `run: [/usr/bin/python3, -m, http.server, \"8600\"]` and "
     "`nodes: [n1]`. To select many nodes, use `nodes: all`, `role: R` or `group: G`.\n\n"
     "Each selected node starts the program within seconds, keeps it running, and stops it when the node is no longer "
     "selected. If the cluster refuses one manifest, none is applied. The option --dry-run prints a plan.\n\n"
     "The command waits until --timeout (default: 10s) for the workloads to become ready. The exit status is 8 if a "
     "workload does not run. With --timeout, it is 7 instead if the workload is still starting.\n\n"
     "Other keys include image (for a container), env, user, dir, restart (always, on-failure or never), stop, ready, "
     "alive, limits, secrets, files, release and migrate. The manual describes them in docs/workloads/manifest.md.",
     CLI_MUTATES | CLI_NO_WAIT | CLI_MORE | CLI_FIELDS, cli_run_workload_apply,
     OPTIONS({"file", "F|-", "File to apply, as an alternative to FILE; short form: -f", false, true})},
    {"workload", "show", "W", NULL, NULL, CLI_READS | CLI_TABLE, cli_run_workload_show, NO_OPTIONS},
    {"workload", "history", "W", NULL, NULL, CLI_READS | CLI_TABLE, cli_run_workload_history,
     OPTIONS({"export", "REVISION", "Print this revision as a file for `rap workload apply`", false, false})},
    {"workload", "revert", "W", NULL,
     "The revision is applied as a new revision, under the same rules for approval and signed releases as any manifest. "
     "The command waits as `rap workload apply` does.",
     CLI_MUTATES | CLI_NO_WAIT | CLI_FIELDS, cli_run_workload_revert, NO_OPTIONS},
    {"workload", "restart", "W", NULL, NULL, CLI_MUTATES, cli_run_workload_restart,
     OPTIONS(
      {"rolling", NULL, "Restart node by node, and halt if an instance does not become ready", false, false},
      {"at-most", "N", "With --rolling, the number of nodes to restart at once (default: 1)", false, false},
      {"window", "T", "With --rolling, the time that an instance has to become ready (default: 5m)", false, false},
      {"watch", "T", "With --rolling, the soak time after the first and the last node (default: 10s)", false, false})},
    {"workload", "start", "W", NULL,
     "If the workload has exited on any node, it is restarted on all its nodes.",
     CLI_MUTATES | CLI_FIELDS, cli_run_workload_start, NO_OPTIONS},
    {"workload", "logs", "W", "Show the logs of a workload",
     "If several nodes run the workload, the output shows the node of each line. With --follow, the command ends "
     "when the workload has finished or failed on all of them.\n\n"
     "Example: `rap workload logs web --since 10m --timestamps`",
     CLI_READS, cli_run_workload_logs,
     OPTIONS(
      {"follow", NULL, "Keep printing new output; short form: -f", false, false},
      {"node", "N", "Show only the logs of this node", false, false},
      {"lines", "N", "Number of most recent lines to start with; short form: -n (default: 100, or all with --since)",
       false, false},
      {"since", "T", "Show no lines older than a duration (10m) or before a UTC time (2026-01-31T12:00:00Z)", false, false},
      {"timestamps", NULL, "Start each line with the time at which it was written, in UTC", false, false})},

    {"workspace", "open", "NODE [KIND]", "Enable browser access to the desktops that a node serves",
     "KIND is vnc or rdp. Without it, the command enables each protocol whose worker is installed. The node tests its "
     "workers from the package rap-workspace, and receives the role desktop. The cluster records each enablement "
     "check (gate) with its evidence, and `rap workspace gates` lists the records.",
     CLI_MUTATES, cli_run_workspace_open,
     OPTIONS({"reason", "TEXT", "Reason for the change, which is stored permanently", false, false})},
    {"workspace", "close", "NODE [KIND]", "Disable browser access to the desktops that a node serves",
     "KIND is vnc or rdp. Without it, the command disables both.", CLI_MUTATES, cli_run_workspace_close,
     OPTIONS({"reason", "TEXT", "Reason for the change, which is stored permanently", false, false})},

    {"release", "keys", "", "List, create or register release signing keys",
     "A release is valid when --need of the registered keys have signed it. Rollouts are disabled until you register "
     "keys, which needs the root key. The option --new creates a key. Keep that key on the computer that signs "
     "releases, and pass its public key to --name.",
     CLI_MUTATES, cli_run_release_keys,
     OPTIONS(
      {"new", "F", "Create a key in this file, or use the key at this PKCS#11 URI, and print its public key", false, false},
      {"name", "KEY", "Public key to register; the given keys replace all previous ones", false, true},
      {"need", "N", "Number of signatures that a release needs (default: 1)", false, false},
      {"none", NULL, "Remove all keys, which disables rollouts", false, false},
      OWNER_DIR, PASSPHRASE)},
    {"release", "sign", "FILE [PROGRAM...]", "Create a signed release file, or add a signature to one",
     "Give a PROGRAM for each system that the nodes use: the bundle rap-*-linux-ARCH.tar.gz for nodes from a portable "
     "package, and rap_*.deb and rap-workspace_*.deb for nodes from the native Debian packages. The portable .deb and "
     ".rpm files are optional, and new hosts install them. A bare /usr/bin/rap updates only that program.\n\n"
     "Add the client archives and rap-client_*.deb to offer them for download in the web console. They become the "
     "release rap-client@VERSION, which FILE holds too. You can give all files that `./dev release` built.\n\n"
     "The command needs no cluster. The signers pass FILE on in turn, and each gives their own build as PROGRAM to verify "
     "that it is identical.\n\n"
     "With --component, the release is one that workloads run, and PROGRAM is a .tar or .tar.gz archive. For several "
     "systems, give SYSTEM=ARCHIVE, as in amd64=shop-x86.tar.gz or debian12-arm64=shop-arm.tar.gz. See "
     "docs/workloads/releases.md.",
     CLI_OFFLINE | CLI_MORE, cli_run_release_sign,
     OPTIONS(
      {"key", "F", "Release signing key: a file or a PKCS#11 URI", true, false},
      PASSPHRASE,
      {"version", "V", "Version name of the release (default: the version of the program)", false, false},
      {"component", "NAME", "Sign a release of this component instead of the node's program", false, false},
      {"preflight", "COMMAND", "Check that must succeed on a node before the running version is stopped", false, false},
      {"migrate", "COMMAND", "Command that migrates the workload's data; a manifest cannot replace it", false, false},
      {"no-downgrade", NULL, "Fence a node on which the component's release fails, instead of rolling back", false, false},
      {"upgrade-from", "V", "Version of the component that the release can replace (default: any)", false, true},
      {"number", "N", "Position among the component's releases (default: the current time in milliseconds)", false, false},
      {"source", "TEXT", "Origin of the programs, such as a repository and commit; part of what is signed",
       false, false},
      {"floor", "N", "Prevent nodes that have run this release from rolling back below release number N",
       false, false})},
    {"release", "inspect", "VERSION|FILE", "Show the source, signers, files, commands and storage formats of a release",
     "A release file is read without a cluster. The signers are the keys with a valid signature, whether or not a "
     "cluster has registered them.",
     CLI_READS, cli_run_release_inspect, NO_OPTIONS},
    {"release", "add", "FILE [PROGRAM...]", "Upload a signed release and its programs to the cluster",
     "The node that receives the upload stores the programs, and the authorities fetch them from it. An interrupted "
     "upload resumes where it stopped.",
     CLI_MUTATES | CLI_MORE, cli_run_release_add, NO_OPTIONS},

    {"channel", "show", "CHANNEL", "Show a release channel", NULL, CLI_READS, cli_run_show_entry, NO_OPTIONS},
    {"rollout", "show", "[ID]", "Show the progress of a rollout on each node",
     "Without ID, the command shows the last cluster rollout. For the rollout of a manifest, give the name of the "
     "workload.",
     CLI_READS | CLI_TABLE, cli_run_rollout_show,
     OPTIONS(
      {"channel", "C", "Show the last rollout of this channel", false, false},
      {"node", "N", "Show the rollout that pins this node to a release", false, false})},

    {"qos", "show", "CLASS", "Show the QoS settings of a traffic class", NULL, CLI_READS, cli_run_show_entry, NO_OPTIONS},
    {"mesh", "map", "", "Draw the overlay's nodes, links and routes",
     "The map groups the nodes by kind and region, and shows what they reported in their last heartbeats. The command "
     "needs access to an authority. The option --svg writes a self-contained image.",
     CLI_READS, cli_run_mesh_map,
     OPTIONS({"svg", "F|-", "Write the map to this SVG file", false, false})},

    {"cluster", "show", "", NULL, NULL, CLI_READS, cli_run_cluster_show, NO_OPTIONS},
    {"cluster", "list", "", "Compare the health, capacity and load of all your clusters",
     "The command queries every context in parallel, and lists the clusters with the worst state first. It exits with 8 "
     "if a cluster is not healthy. A cluster that does not respond within 2.5 seconds is offline; --timeout changes "
     "that limit.\n\n"
     "Details require the auditor role or a higher one. Each cluster records the view in its audit log, once per device "
     "and hour. With --data-dir, or without any context, the command shows the cluster of the local authority.",
     CLI_OFFLINE | CLI_TABLE, cli_run_cluster_list,
     OPTIONS(
      {"roles", NULL, "Show the running and assigned nodes of each role", false, false},
      {"workloads", NULL, "Show the running and assigned instances of each workload", false, false},
      {"nodes", NULL, "Show the number of nodes by health, region and version", false, false},
      {"capacity", NULL, "Show the use of each limit", false, false},
      {"hosts", NULL, "Show the nodes that each host runs in each cluster", false, false})},
    {"cluster", "update", "", "Change the cluster's settings, such as its MFA policy",
     "The option --faults allow needs the root key, and lets administrators inject faults: see `rap help fault "
     "inject`.\n\n"
     "With --local-admin read-only, root on an authority can only read the cluster state. Changes must then be signed "
     "by users who have logged in with `rap login https://AUTHORITY`. Unused invite codes and the keys of service "
     "accounts become invalid. Both this setting and its reversal with --local-admin full need the root key.",
     CLI_MUTATES | CLI_FIELDS, cli_run_cluster_update,
     OPTIONS(
      {"faults", "allow|forbid", "Allow or forbid fault injection; a new cluster forbids it", false, false},
      {"local-admin", "full|read-only", "Permissions of root on an authority; a new cluster uses full", false, false},
      OWNER_DIR, PASSPHRASE)},

    {"fault", "inject", "KIND", "Inject a temporary fault to test the cluster's resilience",
     "KIND is partition, delay, loss, duplicate, reorder, pause, kill, clock, disk-full, disk-error or disk-slow. The "
     "kinds delay, loss, duplicate and reorder affect incoming packets. These four and disk-slow take --amount, and so "
     "does clock, as in 2m or -2m. With kill, the node stays offline until the fault expires.\n\n"
     "Each node starts and stops the fault by itself, even if it is isolated. The owner must first allow fault "
     "injection with `rap cluster update --faults allow`.",
     CLI_MUTATES, cli_run_fault_inject,
     OPTIONS(
      {"nodes", "N,N", "Target nodes", true, true},
      {"from", "N,N", "Affect only the traffic between the targets and these nodes (default: all other nodes)",
       false, true},
      {"one-way", NULL, "For a partition, drop only the packets that the targets send", false, false},
      {"amount", "50ms|10%", "Size of the fault, as a duration or a percentage", false, false},
      {"for", "T", "Duration of the fault, from 1s to 1h", true, false},
      {"why", "TEXT", "Reason to record in the audit log", false, false},
      {"force", NULL, "Proceed even if no authority would be left to clear the fault", false, false})},
    {"fault", "list", "", "List active faults", NULL, CLI_READS | CLI_LISTS, cli_run_fault_list,
     OPTIONS({"all", NULL, "Include past faults", false, false})},
    {"fault", "clear", "[ID]", "Clear one fault, or all faults",
     "The fault stops immediately on every reachable node. On the other nodes, it stops when it expires.",
     CLI_MUTATES, cli_run_fault_clear,
     OPTIONS({"why", "TEXT", "Reason to record in the audit log", false, false})},
    {"fault", "run", "FILE", "Run a scenario of faults and check its expectations",
     "Run this command on an authority. Example scenarios are in /usr/share/doc/rap/scenarios, and in docs/scenarios "
     "in the source tree. The exit status is 1 if an expectation fails.",
     CLI_OFFLINE | CLI_HOST, NULL,
     OPTIONS({"out", "F", "Save the history of client requests and responses for `rap fault check`", false, false})},
    {"fault", "check", "FILE", "Check a history of client operations for consistency",
     "FILE has one JSON object per line, and `-` means standard input. The manual describes the format in "
     "docs/operate/fault-injection.md.\n\n"
     "The exit status is 1 if an acknowledged operation was lost or applied twice, or if a read was stale. It is 8 if "
     "parts of the history are too complex to check.",
     CLI_OFFLINE, cli_run_fault_check, NO_OPTIONS},

    {"version", NULL, "", "Print the version of this program", NULL, CLI_OFFLINE, cli_run_version, NO_OPTIONS},

    {"completion", NULL, "SHELL", "Print shell completions for bash, zsh, fish or powershell",
     "The names of nodes, groups, resources and other objects are completed while the cluster answers. To load the "
     "completions, add one line to the shell's startup file.\n\n"
     "bash: `eval \"$(rap completion bash)\"`\n\n"
     "zsh, after compinit: `eval \"$(rap completion zsh)\"`\n\n"
     "fish: `rap completion fish | source`\n\n"
     "PowerShell: `rap completion powershell | Out-String | Invoke-Expression`",
     CLI_OFFLINE, cli_run_completion, NO_OPTIONS},

    {"help", NULL, "[COMMAND] [VERB] [SUBVERB]", "Show help; `rap help all` lists every command", NULL, CLI_OFFLINE, cli_run_help,
     NO_OPTIONS},

    {0},
};
/* clang-format on */
