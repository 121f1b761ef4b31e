/* The examples in the help of common commands. admin_cli_help_test checks that each of them parses. */
#include "admin/cli/help/help.h"

/* clang-format off */
#define FORWARDING_EXAMPLES \
    "# Run a database client through RAP.\n" \
    "rap connect db1 -- psql -U app\n" \
    "# Run kubectl through RAP.\n" \
    "rap connect k1 -- kubectl get pods\n" \
    "# Forward a fixed local port.\n" \
    "rap connect db1 --port 5433\n"

const struct help_example help_examples[] = {
    {"login",
     "# Log in with the approval of a browser in which you are signed in.\n"
     "rap login rap.example.com\n"
     "# Log in with an invite code.\n"
     "rap login https://192.0.2.11:7443 --code CODE\n"
     "# Log in again with single sign-on, or with a password and a TOTP code.\n"
     "rap login --provider corp\n"
     "rap login --user ana\n"},
    {"ls",
     "# List your SSH hosts in production, and the resources with web in their name.\n"
     "rap ls ssh env=prod\n"
     "rap ls web\n"},
    {"ssh",
     "# Open a shell, or run one command.\n"
     "rap ssh deploy@web1\n"
     "rap ssh deploy@web1 uptime\n"
     "# Reach web1 of the context prod, whichever context is current.\n"
     "rap ssh deploy@web1.prod\n"
     "# Request an account that requires approval, and wait for the shell.\n"
     "rap ssh --reason 'INC-4312: disk full' --for 1h root@db1\n"},
    {"scp",
     "# Upload a file, and download a directory.\n"
     "rap scp notes.txt deploy@web1:/tmp/\n"
     "rap scp -r -p deploy@web1:/var/log/app logs\n"},
    {"ping",
     "rap ping web1\n"
     "rap ping db1 --count 10 --json\n"
     "# As an administrator on a node, ping another node.\n"
     "sudo rap ping n1\n"},
    {"export",
     "rap export --policy prod > policy/all.yaml\n"},
    {"apply",
     "# Take over the objects of an export.\n"
     "rap apply policy/ --adopt\n"
     "# Review a change, and apply it.\n"
     "rap apply policy/ --prune --dry-run\n"
     "rap apply policy/ --prune\n"
     "# Detect manual changes.\n"
     "rap apply policy/ --check\n"
     "# Create or update the resources of a plain list.\n"
     "rap apply resources.yaml\n"},
    {"ssh-config",
     "# Write a file to include from ~/.ssh/config.\n"
     "rap ssh-config > ~/.ssh/rap.conf\n"},
    {"kubeconfig",
     "# Add all of your clusters to ~/.kube/config.\n"
     "rap kubeconfig --merge\n"
     "# Write a separate file for one cluster.\n"
     "rap kubeconfig k1 > k1.yaml\n"},
    {"connect",
     !OS_HAS_TUN ? FORWARDING_EXAMPLES :
     FORWARDING_EXAMPLES
     "# Use an exit node, and block internet traffic whenever it is unavailable.\n"
     "rap connect out --keep --kill-switch\n"
     "# Stay connected to a subnet, also after a reboot.\n"
     "rap connect office --keep\n"},
    {"names",
     "# List your service names, and show the mode.\n"
     "rap names\n"
     "# Print the address of one service.\n"
     "rap names db1\n"},
    {"desktop",
     "rap desktop win1\n"},
    {"init",
     "sudo rap init --cluster demo --listen 192.0.2.11:7400 --api 192.0.2.11:7443\n"
     "# Also print a link with which the first administrator opens the web console.\n"
     "sudo rap init --cluster demo --listen 192.0.2.11:7400 --api 192.0.2.11:7443 --admin ben\n"},
    {"join",
     "sudo rap join TOKEN\n"},
    {"token create",
     "# Create a token for one host.\n"
     "rap token create\n"
     "# Let up to 100 web servers join without approval for one week.\n"
     "rap token create --auto-approve --uses 100 --ttl 7d --name 'web-*' --from 10.0.0.0/8\n"},
    {"node approve",
     "rap node approve ef5d118d --fingerprint 4ea0cdaf8183dc80\n"},
    {"node list",
     "rap node list --role relay-node\n"
     "rap node list --health stale -o json\n"},
    {"node revoke",
     "rap node revoke web1 --reason decommissioned\n"},
    {"node role add",
     "rap node role add n1 relay-node\n"},
    {"pool set",
     "# Let the administrators of acme publish services in 10.1.0.0/16.\n"
     "rap pool set office --org acme --targets 10.1.0.0/16 --title 'Main office'\n"
     "# End the delegation.\n"
     "rap pool set office --targets none\n"},
    {"node role disable",
     "rap node role disable n1 relay-node\n"
     "rap node role enable n1 relay-node\n"},
    {"resource create",
     "# Publish the SSH server of a node.\n"
     "rap resource create web1 --node n1 --protocol ssh\n"
     "# Publish a database and a web application that the node can reach.\n"
     "rap resource create db1 --node n1 --protocol postgres --target 10.20.0.5:5432\n"
     "rap resource create wiki --node n1 --protocol http --target 10.20.0.5:8080\n"},
    {"resource set",
     "rap resource set db1 --target 10.20.0.6:5432\n"
     "# Tell a web application who the user is.\n"
     "rap resource set wiki --identity on\n"
     "# Let a web application's own SAML login work through an ingress node.\n"
     "rap resource set wiki --sso-callback /saml/acs\n"
     "# Check the service's health every ten seconds.\n"
     "rap resource set db1 --check 10s\n"},
    {"resource jwks",
     "rap resource jwks wiki --pem\n"},
    {"resource label",
     "# Set one label and remove another.\n"
     "rap resource label db1 env=prod tier-\n"},
    {"grant create",
     "# Allow keyless SSH as the account deploy.\n"
     "rap grant create --user ana --resource web1 --login deploy\n"
     "# Allow the database role readonly, and the role app after an approval.\n"
     "rap grant create --team dev --resource db1 --db-role readonly\n"
     "rap grant create --team dev --resource db1 --db-role app --reviewers sre --max-session 1h\n"
     "# Grant a team access to every resource with a label.\n"
     "rap grant create --name dev-staging --team dev --label env=staging --login deploy --db-role readonly\n"
     "rap grant create --team dev --label env=staging --protocol http,https,redis\n"
     "# Require a confirmation with a factor, and an approved computer.\n"
     "rap grant create --team sre --label env=prod --login root --confirm 15m --devices approved\n"
     "# Grant a team access to all web servers for 30 days.\n"
     "rap grant create --team dev --resource 'web-*' --for 30d\n"
     "# Allow only SSH and HTTPS to a part of a subnet, and DNS queries to one host.\n"
     "rap grant create --team dev --resource office --to 10.20.3.0/24:22,443 --to 10.20.0.2:53\n"
     "# Allow root on request, for at most four hours, if a member of team sre approves.\n"
     "rap grant create --team dev --resource db1 --login root --reviewers sre --max-session 4h\n"},
    {"grant set",
     "rap grant set ana/web1 --login deploy,root\n"
     "rap grant set dev-staging --max-session 4h --unset hours\n"},
    {"grant delete",
     "rap grant delete ana/db1\n"},
    {"access request",
     "rap access request db1 --login root --reason 'INC-4312: disk full' --for 1h\n"},
    {"access confirm",
     "rap access confirm root@db1\n"
     "rap access confirm 'web-*' --browser\n"},
    {"access explain",
     "# Check your own access on this device.\n"
     "rap access explain root@db1\n"
     "# As an administrator, check another user's access at a later time.\n"
     "rap access explain ana db1 --at 2027-03-31T18:00:00Z\n"},
    {"access approve",
     "rap access list --status pending\n"
     "rap access approve ID --for 30m\n"},
    {"access deny",
     "rap access deny ID --reason 'use the replica'\n"},
    {"team set",
     "# Send the team's access requests to the webhook whose URL is in /etc/rap/secrets/sre-chat.\n"
     "rap team set sre --notify file:sre-chat\n"},
    {"session show",
     "# List the commands and file transfers of a recorded SSH session.\n"
     "rap session show ID\n"},
    {"session delete-recording",
     "rap session delete-recording ID --reason 'contains a password'\n"},
    {"session watch",
     "rap session list --all\n"
     "rap session watch ID --speed 2\n"
     "# Find the users who deleted rows from a table yesterday.\n"
     "rap session watch --resource db1 --since yesterday --until today --search 'delete from orders'\n"
     "# Export the statements of all database and Kubernetes sessions.\n"
     "rap session watch --since yesterday --until today -o json\n"},
    {"user create",
     "# Create a user who can connect to one resource.\n"
     "rap user create ana --grant web1\n"
     "# Create an administrator.\n"
     "rap user create ben --role cluster_admin\n"
     "# Create a service account.\n"
     "rap user create ci --robot --grant web1\n"
     "# Create a service account for the jobs of a GitHub repository.\n"
     "rap user create ci --robot --provider gh --claim repository_id=123\n"},
    {"user role",
     "rap user role add ben auditor\n"
     "rap user role remove ben auditor\n"},
    {"device wireguard add",
     "rap device wireguard add\n"
     "rap device wireguard add phone\n"
     "rap device wireguard add travel --exit out\n"
     "rap device wireguard add mac --for 7d --file mac.conf\n"},
    {"device wireguard renew", "rap device wireguard renew phone\n"},
    {"device approve", "rap device approve ana-laptop --fingerprint 4ea0cdaf8183dc80\n"},
    {"device revoke",
     "rap device revoke ana/laptop --reason replaced\n"},
    {"team create",
     "rap team create ops\n"
     "# Take the members from a group of the identity provider.\n"
     "rap team create dev --from corp --group developers\n"},
    {"team add",
     "rap team add ops ana ben\n"},
    {"peer offer", "rap peer offer site-b --team ops --url https://rap.hq.example\n"},
    {"peer accept", "rap peer accept hq rapp1_... --url https://rap.b.example\n"},
    {"sso create",
     "rap sso create corp --issuer https://login.corp.example --client-id rap\n"
     "rap sso create corp --type gitlab --issuer https://gitlab.com --client-id ID --secret-file secret.txt\n"},
    {"sso unblock", "rap sso unblock corp --since 2h\n"},
    {"sso set",
     "rap sso set corp --groups-claim roles\n"
     "rap sso set corp --scim on\n"
     "rap sso set corp --client-id rap-2027 --secret-file secret.txt\n"},
    {"subnet create",
     "# Publish a subnet through two routers that share a floating address.\n"
     "rap subnet create office --network 10.20.0.0/16 --node n1 --node n2 --address 10.20.0.4\n"
     "# Create an exit node.\n"
     "rap subnet create out --network internet --node n1\n"},
    {"subnet set",
     "# Resolve names in corp.example with the subnet's own DNS server\n"
     "rap subnet set office --dns 10.20.0.2 --domain corp.example\n"
     "# Resolve the private top-level domain lan, and let wiki stand for wiki.lan\n"
     "rap subnet set office --dns 10.20.0.2 --domain lan --search lan\n"
     "# Turn split DNS off\n"
     "rap subnet set office --dns none\n"},
    {"subnet route",
     "# Reject a range, except for one host.\n"
     "rap subnet route office 10.20.7.0/24 --action refuse\n"
     "rap subnet route office 10.20.7.9 --action reach\n"},
    {"subnet join",
     "rap subnet join office lab\n"},
    {"intent create",
     "rap intent create no-lab --policy avoid --via node:lab-relay\n"},
    {"cluster list",
     "# Find the clusters that need attention.\n"
     "rap cluster list\n"
     "# Compare role coverage, with one column per cluster.\n"
     "rap cluster list --roles\n"},
    {"cluster update",
     "# Require MFA of all administrators.\n"
     "rap cluster update --factors required\n"
     "# Get HTTPS certificates from Let's Encrypt, and accept its terms.\n"
     "rap cluster update --acme rap.example.com\n"},
    {"alert mute",
     "rap alert mute ID --for 2h\n"},
    {"audit list",
     "# Find out who was root on db1 last night.\n"
     "rap audit list --resource db1 --account root --since 'yesterday 02:00' --until 04:00\n"
     "# Watch a user's events as they occur.\n"
     "rap audit list --user bob --follow\n"
     "# Find out who created a grant for ana.\n"
     "rap audit list --event-type grant_created --search ana --wide\n"
     "# Show other events.\n"
     "rap audit list --category access --search ana\n"
     "rap audit list --node web1\n"},
    {"audit export",
     "rap audit export > audit.jsonl\n"
     "rap audit verify --file audit.jsonl\n"
     "# Continue an earlier export, and keep it up to date.\n"
     "rap audit export --after 18230 --follow >> audit.jsonl\n"},
    {"feed create",
     "rap feed create siem --url syslog+tls://siem.example.com:6514 --ca siem-ca.pem\n"
     "rap feed create hook --url https://logs.example.com/rap --credential file:feed-hook\n"
     "rap feed create splunk --url https://splunk.example.com:8088/services/collector/event --framing splunk-hec "
 "--token file:feed-token-splunk --token-header 'Authorization: Splunk'\n"},
    {"authority add",
     "sudo rap authority add a2 --owner-dir /media/owner\n"},
    {"authority remove",
     "# Replace a failed authority with the node a4.\n"
     "sudo rap authority remove a3\n"
     "sudo rap authority add a4 --owner-dir /media/owner\n"},
    {"authority backup",
     "sudo rap authority backup demo.backup\n"},
    {"authority restore",
     "sudo rap authority restore demo.backup --listen 192.0.2.11:7400 --owner-dir DIR --as a1\n"},
    {"workload apply",
     "rap workload apply hello.yaml\n"
     "# Update one canary node first.\n"
     "rap workload apply hello.yaml --rollout\n"},
    {"workload history",
     "rap workload history hello\n"
     "rap workload history hello --export 2\n"},
    {"workload revert",
     "rap workload revert hello --dry-run\n"
     "rap workload revert hello --to 2\n"},
    {"workload restart",
     "rap workload restart hello --rolling\n"},
    {"workload logs",
     "rap workload logs hello -n 20 -f\n"},
    {"release sign",
     "# Sign the node's program.\n"
     "rap release sign next.release rap.deb --key release.key\n"
     "# Sign an archive for workloads, whose manifests then name shop@2.1.\n"
     "rap release sign shop.release shop.tar.gz --component shop --version 2.1 --key release.key\n"},
    {"release channel", "rap release channel 1.4.0 next\n"},
    {"release pin", "rap release pin 1.3.2 web1\n"},
    {"channel follow", "rap channel follow lab candidate\n"},
    {"rollout start",
     "rap rollout start 1.4.0 --canary n1 --ring group:lab --at-most 10\n"},
    {"workspace open",
     "rap workspace open n1\n"},
    {"fault inject",
     "# Isolate a1 for 30 seconds.\n"
     "rap fault inject partition --nodes a1 --for 30s --why drill\n"},
    {0},
};
/* clang-format on */
