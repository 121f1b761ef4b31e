/* The rows that the requests of authority_said_test name, where a command would need too much preparation. */
#ifndef TESTS_LIB_SAID_ROWS_H
#define TESTS_LIB_SAID_ROWS_H

#define HEX64 "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"
#define HEX128 HEX64 HEX64
#define CODE "\"code_hash\":\"" HEX64 "\",\"ttl\":\"2h\""
#define FRESH_ID "11111111-1111-7111-8111-11111111111"

/* Requests for the table of that test. */
/* clang-format off */
#define WIREGUARD_CALLS                                                                                 \
    {"device.add", "", "{\"name\":\"phone\",\"public_key\":\"k\",\"gateway\":\"gw\",\"for\":\"1h\"}",   \
     "", "device_id"},                                                                                  \
    {"device.renew", "phone", "{\"for\":\"2h\"}", "", ""},                                              \
    {"device.remove", "phone", "", "", ""}
#define LOGIN_CALLS                                                                                     \
    {"login_request.approve", "",                                                                       \
     "{\"public_key\":\"" HEX64 "\",\"proof\":\"" HEX64 "\",\"name\":\"laptop\","                      \
     "\"address\":\"192.0.2.7\",\"for\":\"1h\"}", "", "device_id"},                      \
    {"access.confirm", "",                                                                              \
     "{\"device_id\":\"" FRESH_ID "1\",\"entry_node_id\":\"" FRESH_ID "2\",\"grants\":[\"" FRESH_ID "3\"]}", "", ""}
#define ROBOT_CALLS                                                                                     \
    {"robot.create", "",                                                                                \
     "{\"name\":\"ci\",\"role\":\"auditor\",\"provider\":\"corp\",\"claims\":[\"sub=a\",\"ref=*\"],"    \
     "\"unbound\":true,\"max_login\":\"10m\",\"ttl\":\"2h\"}", "", "user_id binding_id rule_id"},       \
    {"robot.rule_add", "ana", "{\"provider\":\"corp\",\"claims\":[\"sub=a\"]}", "", "rule_id"},         \
    {"robot.revoke", FRESH_ID "f", "", "", ""}
#define POLICY_CALLS                                                                                    \
    {"grant.set", "ana%2Fdb1", "{\"until\":\"2030-01-01T00:00:00Z\"}", "", "zone_rule"},               \
    {"policy.apply", "", "{\"sha256\":\"" HEX64 "\",\"reason\":\"commit 1a2b\"}", "", ""}
#define ACCESS_REQUEST_CALLS                                                                            \
    {"team.set", "dev", "{\"notify\":\"file:chat\"}", "", ""},                                          \
    {"grant.create", "", "{\"user\":\"ana\",\"resource\":\"db1\",\"reviewers\":\"dev\"}", "", "grant_id zone_rule"}, \
    {"access.request", "", "{\"resource\":\"db1\",\"reason\":\"full\",\"login\":\"root\",\"for\":\"1h\"}", \
     "", "access_request_id"},                                                                          \
    {"access.approve", "5d0c7f3a", "{\"for\":\"30m\",\"reason\":\"on call\"}", "", ""},                 \
    {"access.deny", "5d0c7f3a", "{\"reason\":\"no\"}", "", ""},                                         \
    {"access.revoke", "5d0c7f3a", "{\"reason\":\"no\"}", "", ""},                                       \
    {"access.cancel", "5d0c7f3a", "{\"reason\":\"no\"}", "", ""}
/* clang-format on */

static const char said_rows_sql[] =
    "INSERT INTO node_join_tokens (id, cluster_id, token_hash, scope, expires_at, max_uses, "
    "used_count,"
    " created_at) VALUES ('" FRESH_ID "4', '', 'x', '{}', 1, 1, 0, 1);"
    "INSERT INTO admin_login_codes (id, cluster_id, user_id, code_hash, created_at, expires_at,"
    " idp_id) VALUES ('" FRESH_ID "f', '', '', 'rule', 1, 2, '');"
    "INSERT INTO cluster_faults (id, cluster_id, kind, amount, one_way, begins_at, ends_at) "
    "VALUES"
    " ('" FRESH_ID "5', '', 'pause', 0, 0, 1, 2);"
    "INSERT INTO admin_factors (id, cluster_id, user_id, kind, name, public_key, last_step, "
    "created_at)"
    " VALUES ('" FRESH_ID "6', '', '', 'passkey', '', '', 0, 1);"
    "INSERT INTO service_channel_leases (id, cluster_id, organization_id, resource_id, "
    "service_class,"
    " entry_node_id, grant_id, device_key, status, issued_at, expires_at) VALUES ('" FRESH_ID
    "7', '', '',"
    " '', '', '', '', '', 'active', 1, 2);"
    "INSERT INTO access_sessions (id, cluster_id, lease_id, resource_id, resource_name, login,"
    " entry_node_id, egress_node_id, opened_at, bytes_in, bytes_out) VALUES ('" FRESH_ID "8', '',"
    " '" FRESH_ID "7', '', '', '', '', '', 1, 0, 0);"
    "INSERT INTO cluster_splits (id, cluster_id, name, new_cluster_id, root_pin, seed_node_id, "
    "status,"
    " begun_at) VALUES ('" FRESH_ID "a', '', 'lab-2', '', '', '', 'open', 1);"
    "INSERT INTO cluster_peers (id, cluster_id, name, side, state, created_at, updated_at)"
    " VALUES ('" FRESH_ID "e', '', 'hq', 'host', 'active', 1, 1);"
    "INSERT INTO audit_feeds (id, cluster_id, name, url, local_allowed, sent_seq, created_at)"
    " VALUES ('" FRESH_ID "f', '', 'siem', 'https://logs.example/', 0, 0, 1);"
    "INSERT INTO workloads (id, cluster_id, name, manifest, desired, starts, created_at,"
    " updated_at) VALUES ('" FRESH_ID "b', '', 'hello', '{}', 'running', 1, 1, 1);"
    "INSERT INTO releases (id, cluster_id, version, number, floor, systems, signed, blocked,"
    " created_at) VALUES ('" FRESH_ID "d', '', '1.0', 1, 0, '[]', x'', 0, 1);"
    "INSERT INTO cluster_alerts (id, cluster_id, kind, subject_id, subject_name, severity, "
    "title,"
    " detail, next, began_at) VALUES ('" FRESH_ID "c', '', 'disk', '', '', 'bad', '', '', '', 1);"
    "INSERT INTO vpn_connections (id, cluster_id, owner_node_id, token, owned_at, cause, "
    "created_at)"
    " SELECT id, '', '', 1, 1, 'created', 1 FROM organization_resources WHERE name = 'db1';";

/* clang-format off */
#define FEED_CALLS                                                                                  \
    {"feed.create", "", "{\"name\":\"a\",\"url\":\"https://a.example\",\"after\":2}", "", "feed_id"}, \
    {"feed.delete", "siem", "", "", ""}
#define SUBNET_SWITCH_CALLS {"vpn.disable", "db1", "", "", ""}, {"vpn.enable", "db1", "", "", ""}
#define RECORDING_CALLS {"session.delete_recording", FRESH_ID "8", "{\"reason\":\"a password\"}", "", ""}
#define SCIM_CALLS \
    {"idp.scim_enable", "corp", "{\"token_hash\":\"" HEX64 "\"}", "", ""}, \
    {"idp.scim_disable", "corp", "", "", ""}, \
    {"idp.unblock", "corp", "{\"since\":\"2h\"}", "", ""}
#define COMPUTER_CALLS \
    {"computer.admit", "", "{\"secret_hash\":\"" HEX64 "\",\"node_id\":\"" FRESH_ID "9\"," \
     "\"node_proof\":\"" HEX128 "\"}", "", "token_id cert"}, \
    {"computer.admit", "", "{\"secret_hash\":\"" HEX64 "\"}", "", "token_id cert"}
#define DEVICE_APPROVAL_CALLS \
    {"device.approve", "web1", "{\"fingerprint\":\"" HEX64 "\",\"reason\":\"checked\"}", "", ""}, \
    {"device.unapprove", "web1", "{\"reason\":\"sold\"}", "", ""}
/* clang-format on */

#endif
