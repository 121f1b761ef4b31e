/** Every code that an explanation can report: the check that it fails, and its remedy. The API supplies the cause in words.
 * tests/causes_test.ts fails if the authority has a code that is missing here. */
import type { ConnectionCheck, Explanation, NearMiss } from "../api/types";

export const CHECKS = ["User", "Device", "Grant", "Approval", "Confirmation", "Serving node", "Target", "Keyless SSH", "Account", "Secret", "Login", "Ingress", "Recording"] as const;
export type Check = (typeof CHECKS)[number];
export const CHECK_OF_STEP: Record<ConnectionCheck["step"], Check> = { target: "Target", keyless_ssh: "Keyless SSH", account: "Account", secret: "Secret", login: "Login" };

/** fixes.tsx has the button for each. */
export type Fix = "enableUser" | "invite" | "changeGrants" | "approve" | "joinTeam" | "renewGrant" | "relabel" | "enableNode" | "showNode" | "showDevices" |
  "enableSubnet" | "allowLocal" | "editTarget" | "editResource";

export interface Cause {
  check: Check;
  isHint?: true; // The cause does not refuse every connection.
  fixes?: Fix[]; // The narrowest is first.
  advice?: string;
  onNode?: string[]; // Commands to run on the serving node.
}

const IN_CONSOLE = "The user can open the resource from My services in the web console.";
const SSH_IN_CONSOLE = "The user can open an SSH host or a desktop from My services in the web console.";
const NEEDS_CREDENTIAL = "A database or a Kubernetes cluster can be recorded only if the resource has a credential.";
const SIGN_IN = "The user signs in again in the web console, or with `rap login`.";
const LIFT_INTENT = "If the intent is no longer needed, a cluster administrator can run `rap intent disable NAME`.";
const BY_GRANT: Cause = { check: "Grant", fixes: ["changeGrants"] };
const ACCOUNT: Cause = { check: "Account" };
const PRIVILEGE: Cause = { check: "Account", isHint: true };
const OTHER_ORGANIZATION: Cause = { check: "Device", fixes: ["invite"], advice: "An invite link from a cluster administrator has no such limit." };

/** Null: the code is no problem, or the evaluator's current verdict already reports it. */
export const CAUSES: Record<string, Cause | null> = {
  // The evaluator's reasons
  granted: null, chosen: null, adds: null, redundant: null,
  user_disabled: { check: "User", fixes: ["enableUser"] },
  login_expired: { check: "Device", fixes: ["invite"], advice: SIGN_IN },
  other_organization: OTHER_ORGANIZATION,
  excludes_device: { check: "Device", advice: "The user can connect with the client or the web console." },
  requires_browser: { check: "Device", advice: IN_CONSOLE },
  no_grant: BY_GRANT, no_account: BY_GRANT, no_role: BY_GRANT, outside_hours: BY_GRANT, expired: BY_GRANT, shadowed: BY_GRANT,
  supplement: { check: "Grant", advice: "Sudo and groups add to a login. Also grant an account, such as the personal account `+me`." },
  no_room: { check: "Grant", advice: "Merge or revoke some of the grants that are listed below." },
  cannot_record: { check: "Recording", fixes: ["changeGrants"], advice: NEEDS_CREDENTIAL },
  requestable: { check: "Approval", fixes: ["approve"] },
  unconfirmed: { check: "Confirmation", advice: "The user confirms with `rap access confirm RESOURCE`, or on My devices. A browser prompts by itself." },
  cannot_confirm: { check: "Confirmation", advice: "Service accounts, guests and WireGuard devices need a grant without a confirmation." },
  device_unapproved: { check: "Device", fixes: ["showDevices"], advice: "The user connects with the client on an approved computer. A browser cannot be approved." },
  // Near misses
  grant_expired: { check: "Grant", isHint: true, fixes: ["renewGrant"] },
  not_in_team: { check: "Grant", isHint: true, fixes: ["joinTeam"] },
  not_in_provider_group: { check: "Grant", isHint: true, advice: "Add the user to the group there. The user then signs in again." },
  label_mismatch: { check: "Grant", isHint: true, fixes: ["relabel"] },
  not_covered: { check: "Grant", isHint: true, advice: "Grant access to this resource by name, or edit the protocols and accounts of that grant." },
  // Obstacles
  no_device: { check: "Device", fixes: ["invite"], advice: "A user with an MFA factor or single sign-on can sign in. Other users need an invite link." },
  browser_only: { check: "Device", isHint: true },
  no_serving_node: { check: "Serving node", fixes: ["editResource"] },
  node_revoked: { check: "Serving node", fixes: ["editResource"], advice: "The resource needs another serving node." },
  node_disabled: { check: "Serving node", fixes: ["enableNode"] },
  node_offline: { check: "Serving node", fixes: ["showNode"], onNode: ["sudo systemctl start rap", "sudo rap doctor"] },
  entry_node_disabled: { check: "Device", isHint: true, fixes: ["enableNode"] },
  intent_blocks: { check: "Serving node", advice: LIFT_INTENT },
  intent_blocks_device: { check: "Device", isHint: true, advice: LIFT_INTENT },
  intent_limits_paths: { check: "Serving node", isHint: true, advice: "On the user's host, `rap route explain NODE` shows the remaining paths." },
  router_role_missing: { check: "Serving node", advice: "A cluster administrator can assign or enable the role with `rap node role`." },
  desktops_closed: { check: "Serving node", isHint: true, advice: "A cluster administrator can enable them with `rap workspace open`." },
  ranges_refused: { check: "Target", isHint: true },
  target_without_port: { check: "Target", fixes: ["editTarget"] },
  target_outside_pool: { check: "Target", fixes: ["editTarget"] },
  subnet_disabled: { check: "Target", fixes: ["enableSubnet"] },
  local_target: { check: "Target", fixes: ["allowLocal", "editTarget"] },
  target_forbidden: { check: "Target", fixes: ["editTarget"] },
  health_check_failed: { check: "Target", fixes: ["editTarget"], advice: "Start the service at the target, or correct the address." },
  recording_requires_account: { check: "Recording", isHint: true, advice: IN_CONSOLE },
  no_ingress: { check: "Ingress", isHint: true, advice: "A cluster administrator can add one with `rap node role add NODE web-ingress`. `rap doctor` on that node shows what it lacks." },
  // Personal accounts. The detail has the command.
  personal_unavailable: { check: "Account", isHint: true }, personal_not_granted: { check: "Account", isHint: true, fixes: ["changeGrants"] },
  personal_not_allowed: { check: "Account", isHint: true },
  account_reserved: { check: "Account", fixes: ["changeGrants"] },
  accounts_off: ACCOUNT, helper_down: ACCOUNT, uid_unassigned: ACCOUNT, uid_outside_limits: ACCOUNT, name_taken: ACCOUNT, uid_taken: ACCOUNT, home_taken: ACCOUNT,
  not_own_sshd: ACCOUNT, account_failed: ACCOUNT, sudo_off: PRIVILEGE, sudo_failed: PRIVILEGE, group_not_allowed: PRIVILEGE, group_missing: PRIVILEGE,
  // The serving node's checks, which bring their own advice. Others are among the refused connections.
  wrong_protocol: { check: "Target", fixes: ["editTarget"] },
  target_error: { check: "Target" },
  certificate_doubtful: { check: "Target", isHint: true, fixes: ["editResource"] },
  shell_disabled: { check: "Account", isHint: true },
  secret_missing: { check: "Secret", fixes: ["editResource"] },
  secret_unreadable: { check: "Secret" },
  secret_lacks_role: { check: "Secret" },
  // Refused connections
  grant_required: null, grant_outside_schedule: null, ssh_login_denied: null, confirmation_required: null,
  device_revoked: { check: "Device", fixes: ["invite"], advice: SIGN_IN },
  device_limited_to_organization: OTHER_ORGANIZATION,
  clipboard_requires_console: { check: "Device", advice: IN_CONSOLE },
  recording_requires_console: { check: "Recording", advice: IN_CONSOLE },
  recording_impossible: { check: "Recording", advice: `${SSH_IN_CONSOLE} ${NEEDS_CREDENTIAL}` },
  recorded: { check: "Recording", advice: `${SSH_IN_CONSOLE} Other SSH clients need \`rap ssh-server on\`. For a database or Kubernetes, the node's log has the reason.`,
    onNode: ["sudo rap doctor", "sudo journalctl -u rap -n 50"] },
  sshd_refused: { check: "Login", advice: "The log of sshd has the reason, such as a locked or excluded account.", onNode: ["sudo journalctl -u ssh -u sshd -n 50"] },
  keyless_off: { check: "Keyless SSH", advice: "Turn on keyless SSH on the host.", onNode: ["sudo rap ssh-server on"] },
  account_collision: { check: "Account", advice: "A cluster administrator can run `rap user renumber USER`." },
  account_missing: { check: "Account", advice: "Create the account on the host, or grant another account." },
  shell_missing: { check: "Account", advice: "Install the account's login shell, or choose another one with `usermod -s`." },
  target_refused: { check: "Target", fixes: ["allowLocal", "editTarget"] },
  target_unreachable: { check: "Target", fixes: ["editTarget"], advice: "Start the service at the target, or correct the address." },
  secret_unusable: { check: "Secret", fixes: ["editResource"], advice: "The node's log has the reason, such as a missing file or a missing role.", onNode: ["sudo journalctl -u rap -n 50"] },
  tls_failed: { check: "Target", fixes: ["editTarget"], advice: "Compare the target's certificate with the CA file beside the secret.", onNode: ["sudo rap doctor"] },
  credential_rejected: { check: "Login", advice: "Correct the secret on the serving node, or the account at the target.", onNode: ["sudo rap doctor"] },
  login_failed: { check: "Target", fixes: ["editTarget"], advice: "Check that the target runs the service that the protocol names.", onNode: ["sudo rap doctor"] },
  database_refused: { check: "Login", isHint: true, advice: "The user's client has shown the server's error." },
  role_denied: { check: "Device", isHint: true, advice: "The user's client has shown the roles that the grants allow." },
  busy: { check: "Serving node", fixes: ["showNode"], advice: "The user can try again in a moment." },
};

/** A serving node can report any error. */
const NODE_ERROR: Cause = { check: "Serving node", advice: "The node's log has the reason.", onNode: ["sudo journalctl -u rap -n 50"] };

export interface Finding extends Cause, Partial<Omit<NearMiss, "reason" | "detail">> {
  code: string;
  detail: string;
  node?: string | null;
  isProbed?: true; // The explanation's `connection` says whether it refuses every connection.
}

function finding<T extends { reason: string; detail: string }>({ reason, ...more }: T): Finding[] {
  const cause = CAUSES[reason];
  return cause === null ? [] : [{ ...(cause ?? NODE_ERROR), ...more, code: reason }];
}

function probed({ reason, step, detail, fix, node, node_command }: ConnectionCheck): Finding {
  const { isHint, fixes = [] } = CAUSES[reason] ?? {};
  return {
    code: reason, check: CHECK_OF_STEP[step], detail, node: node ?? null, isProbed: true, fixes: fixes.filter((name) => name !== "allowLocal" || detail.includes("serving node itself")),
    ...(isHint && { isHint }), ...(fix != null && { advice: fix }), ...(node_command != null && { onNode: [node_command] }),
  };
}

/** The refusals that a complete probe would meet again. */
const REPEATED_BY_PROBE = ["target_refused", "target_unreachable", "keyless_off", "account_missing", "shell_missing", "secret_unusable", "tls_failed", "credential_rejected",
  "login_failed"];

/** A serving node reports only that it refused the target. The authority can often tell why. */
const preciseCause = (e: Explanation): string | undefined => e.last_refusal?.reason !== "target_refused" ? undefined
  : e.obstacles.find((o) => ["local_target", "target_forbidden", "target_without_port", "target_outside_pool"].includes(o.reason))?.detail;

export const refusalCause = (e: Explanation): string => preciseCause(e) ?? e.last_refusal?.detail ?? "";

export function findingsOf(e: Explanation): Finding[] {
  const refusal = e.last_refusal;
  const checks = e.checks ?? [];
  const problems = checks.filter((c) => c.result === "failed" || c.result === "warning");
  const isProbed = checks.length > 0 && checks.every((c) => c.result !== "not_checked");
  const isNews = refusal != null && !refusal.outdated && preciseCause(e) === undefined && refusal.reason !== "user_disabled" && refusal.reason !== e.reason &&
    !(isProbed && REPEATED_BY_PROBE.includes(refusal.reason));
  const lacksGrant = e.reason === "user_disabled" && e.grant_count === 0;
  return [
    ...finding({ reason: e.reason, detail: e.detail }),
    ...(lacksGrant ? finding({ reason: "no_grant", detail: "No grant covers this resource." }) : []),
    ...(e.near_misses ?? []).flatMap(finding),
    ...e.obstacles.filter((o) => !problems.some((c) => c.reason === o.reason)).flatMap(finding),
    ...problems.map(probed),
    ...e.devices.filter((d) => d.reason !== e.reason).map((d): Finding =>
      ({ check: "Device", isHint: true, code: d.reason, detail: `On ${d.name}: ${d.detail}` })),
    ...(isNews ? finding({ reason: refusal.reason, detail: refusal.detail }) : []),
  ];
}
