/** What the API tells, made from docs/reference/openapi.yaml (types.mjs), where each field may be null. What pages rely on is named here. */
import type { Rights, Schemas } from "../../openapi";

export type MethodName = keyof Rights;
export type Right = Rights[MethodName];

type Sure<T, K extends keyof T, More = object> = Omit<T, K | keyof More> & { [P in K]-?: NonNullable<T[P]> } & More;

export interface Page<T> {
  items: T[];
  next_cursor: string | null;
  total?: number; // The number of matching rows. Logs have none.
}

export type Health = "healthy" | "degraded" | "unhealthy" | "stale" | "unknown";

/** What somebody may use. */
export interface Service {
  id: string;
  name: string;
  organization_id?: string | null;
  protocol: string;
  verdict?: Verdict;
  state?: string | null; // of the decisive grant
  confirmations?: { grant_id: string; accounts: string | null; confirm_ms: number; confirmed_until: string | null }[] | null; // of the grants that require one
  approval?: boolean | null;
  hours?: string | null;
  expires_at?: string | null;
  purpose?: string | null;
  max_session_ms?: number | null;
  impersonates?: boolean; // A Kubernetes resource with a credential.
  ssh_logins?: string | null; // SSH accounts, Kubernetes groups or database roles, such as "dev,root".
  personal_terms?: string | null; // What the personal account has, such as "+sudo,+adm".
  requestable_accounts?: string | null;
  access_rules?: string | null; // for a subnet: the allowed addresses and ports
  labels?: string[] | null;
  open?: number | null;
}

export type Person = Sure<Schemas["person"], "login" | "device" | "roles" | "can", { resources?: Service[] }>;

export interface RoleCoverage {
  role: string;
  gap: boolean;
  state: string;
  running: number;
  assigned: number;
}
export type Cluster = Sure<Schemas["cluster"], "name" | "health" | "reasons" | "nodes_count" | "authorities_count" |
  "pending_requests_count", { nodes_by_health: Record<string, number>; role_coverage: RoleCoverage[];
    workload_health?: { total: number; short: number; unknown: number } | null;
    acme?: Acme | null;
    security_warnings?: { kind: string; detail: string; next: string }[];
    quorum?: { seen: number; needed: number; lost_at: string | null } | null }>;

export interface Acme {
  name: string;
  directory: string;
  private_ca: boolean;
  email: string | null;
  accepted_by: string | null;
  accepted_at: string | null;
}

export type HttpsCertificate = Sure<Schemas["https_certificate"], "id" | "node_name" | "name", { state: "pending" | "failed" | "valid" | "expiring" | "expired" }>;

/** Of a node or a cluster. A value that is unknown is null. */
export interface Load {
  cpus: number | null;
  cpu_percent: number | null;
  memory_bytes: number | null;
  memory_used_bytes: number | null;
  connections: number;
  received_bytes_per_second: number | null;
  sent_bytes_per_second: number | null;
}
export interface NodeLink {
  peer_id: string;
  peer_name?: string | null;
  state: string;
  rtt_us: number;
  loss_permille: number;
  relay: boolean;
}
export type Node = Sure<Schemas["node"], "id" | "name" | "roles" | "capabilities" | "membership_status",
  { health_status: Health; facts: { os?: string; hostname?: string; kernel?: string } | null; links?: NodeLink[] | null;
    disabled_reason?: string; load?: Load | null }>;
export type NodeCount = Sure<Schemas["node_count"], "nodes" | "stale" | "unhealthy" | "degraded">;
export type Heartbeat = Sure<Schemas["heartbeat"], "received_at", { health: Health }>;

export type JoinRequest = Sure<Schemas["request"], "id" | "node_name" | "node_fingerprint" | "requested_roles" |
  "reported_capabilities" | "created_at", { reported_facts: { os?: string; hostname?: string } | null }>;
export type ClientDownload = Sure<Schemas["client_download"], keyof Schemas["client_download"]>;
export type Installer = Schemas["installer"];
export type Token = Sure<Schemas["token"], "id">;
export type IdentityProvider = Sure<Schemas["idp"], "id" | "name" | "issuer">;
export type JobRule = Sure<Schemas["robot"], "id" | "login" | "claims" | "root_id">;
export type Peer = Sure<Schemas["peer"], "id" | "name" | "side" | "state" | "users_count" | "team_names">;

export type RoleKind = Sure<Schemas["role_kind"], "role" | "purpose" | "capability" | "required" | "assigned" | "running" | "gap" | "state">;
export type RoleAssignment = Sure<Schemas["role"], "id" | "node_id" | "role" | "state">;
export type NodeService = Sure<Schemas["service"], "service_type" | "reported_state">;
export interface Instance {
  node_id: string;
  node_name: string | null;
  state: string;
  restarts: number;
  detail?: string | null;
  release?: string | null;
  update_state?: string | null;
  last_reported_state?: string | null;
  last_reported_detail?: string | null;
  last_reported_at?: string | null;
  last_exit?: { reason: string; code?: number; signal?: number } | null;
}
export type Workload = Sure<Schemas["workload"], "id" | "name" | "state" | "running_count" | "nodes_count" | "restarts" | "places",
  { instances?: Instance[]; data_copies?: DataCopy[] }>;
export interface DataCopy { name: string; node_id: string; node_name: string; release: string | null; created_at: string | null }
export type WorkloadRevision = Sure<Schemas["workload_revision"], "revision" | "created_at" | "cause">;
export type WorkloadLog = Sure<Schemas["workload_log"], "text">;
/** Behind nodes, of which one leads there. */
export type Network = Sure<Schemas["vpn"], "id" | "name" | "state",
  { routes?: { cidr: string; action: string; priority: number; qos_class: string | null }[] | null }>;
export interface NodeRelease {
  node_id: string;
  node_name: string;
  version: string | null;
  state: string;
  detail: string | null;
}
export type Release = Sure<Schemas["release"], "id" | "version" | "systems">;
export type Channel = Sure<Schemas["channel"], "id" | "group_names" | "nodes_count">;
export type Rollout = Sure<Schemas["rollout"], "id" | "version" | "status" | "done_count", { nodes: NodeRelease[] }>;
/** As the node itself tells of them; null when it does not answer. */
export interface DesktopSession {
  adapter_session_id: string;
  adapter_runtime_id: string;
  session_state: string;
  login: string;
  resource_name: string;
  bound_at: string;
  delivery_total: number;
}
export type Desktops = Sure<Schemas["workspace_report"], "decision" | "reason" | "next_action", { sessions: { sessions: DesktopSession[] } | null }>;
export type Authority = Sure<Schemas["authority"], "name" | "node_id">;

export type Resource = Sure<Schemas["resource"], "id" | "name" | "protocol">;
export type Grant = Sure<Schemas["grant"], "id" | "subject_name" | "subject_kind" | "resource_name" | "created_at">;
export type User = Sure<Schemas["user"], "id" | "login" | "roles" | "resources" | "devices">;
export type Device = Sure<Schemas["device"], "id" | "name" | "created_at">;
export type WireguardDevice = Sure<Schemas["wireguard_device"], "id" | "name" | "state" | "expires_at" | "allowed_ips">;
export type WireguardGateway = Sure<Schemas["wireguard_gateway"], "id" | "name" | "endpoint" | "health">;
export type Organization = Sure<Schemas["organization"], "id">;
export type Pool = Sure<Schemas["pool"], "id" | "name">;
export interface Panel {
  id: string;
  name: string;
  resources: { name: string; protocol: string; purpose: string | null; pool: string | null; self_service: boolean; works: boolean; open: number }[];
  people: { login: string; status: string; administers: boolean }[];
  grants: { name: string | null; team: boolean; resource_name: string; expires_at: string | null; hours: string | null; approval: boolean;
    record: string | null }[];
  sessions: { id: string; login: string | null; resource_name: string; opened_at: string; recorded: boolean }[];
  entries: { name: string; kind: string; title: string | null; address: string | null; works: boolean }[];
  networks: { name: string; network: string | null; network6?: string | null; enabled: boolean; works: boolean }[];
  events: { created_at: string; event_type: string; actor: string | null; login: string | null; resource_name: string | null }[];
}
export type Team = Sure<Schemas["team"], "id" | "name" | "members_count" | "resources">;
export type UserAccess = Sure<Schemas["user_access"], "resource_name" | "resource_id" | "grant_id">;
export type Who = Sure<Schemas["who"], "login" | "grant_id">;
export type AccessRequest = Sure<Schemas["access"], "id" | "login" | "resource_name" | "duration" | "status" | "relation" | "created_at" | "expires_at">;
export type Eligible = Sure<Schemas["eligible"], "resource_name" | "max_duration" | "max_duration_ms">;
export interface ConfirmableGrant extends Partial<Record<"name" | "accounts" | "db_roles" | "kube_groups", string | null>> {
  id: string;
  target: string;
  confirm_ms: number;
  resources: string[];
  resource_count: number; // `resources` may name fewer.
}
export interface ConfirmingDevice {
  id: string;
  name: string;
  copied_at?: string | null; // A second computer has joined with the device's key.
  entry_node_id: string; // The cluster's ID stands for a browser.
  entry_node_name?: string | null;
}
export type Confirmation = Sure<Schemas["confirmation"], "device_name" | "entry_node_name" | "until">;
export interface Confirmations {
  grants: ConfirmableGrant[];
  devices: ConfirmingDevice[];
  windows: Record<"device_id" | "entry_node_id" | "grant_id" | "ends_at", string>[];
}
export type Verdict = "allow" | "request" | "deny";
export interface ExplainedGrant extends Partial<Record<"name" | "source_name" | "accounts" | "hours" | "record" | "reviewers" | "expires_at", string | null>> {
  id: string;
  source: string;
  state: string;
  detail: string;
}
export interface NearMiss extends Record<"team" | "labels" | "accounts", string | null> {
  reason: string;
  detail: string;
}
export interface ConnectionCheck {
  step: "target" | "keyless_ssh" | "account" | "secret" | "login";
  result: "passed" | "failed" | "warning" | "not_checked";
  reason: string;
  detail: string;
  account?: string | null;
  fix?: string | null;
  node?: string | null;
  node_command?: string | null;
  credential_file?: string | null;
}
export type Explanation = Sure<Schemas["explanation"], "login" | "resource" | "reason" | "detail" | "grant_count", {
  verdict: Verdict;
  resource_verdict: Verdict;
  grants: ExplainedGrant[];
  confirmations?: Service["confirmations"];
  confirm_device_id?: string;
  confirm_node_id?: string;
  near_misses?: NearMiss[] | null;
  obstacles: { reason: string; detail: string; node?: string | null }[];
  checks?: ConnectionCheck[] | null;
  connection?: "works" | "partial" | "fails" | "not_checked";
  last_refusal?: { at: string; reason: string; detail: string; account?: string | null; outdated: boolean } | null;
  devices: { name: string; verdict: Verdict; reason: string; detail: string }[];
  commands: { command: string; action?: string; object?: string | null }[];
}>;
export type Session = Sure<Schemas["session"], "id" | "opened_at" | "bytes_in" | "bytes_out">;
export type Statement = Sure<Schemas["statement"], "number" | "type", {
  parameters?: { format: string; value?: string | null; truncated?: boolean; decoded?: string; bytes?: number }[] | null;
  results?: { tag?: string | null }[] | null;
}>;
export type StatementPage = Sure<Schemas["statements"], never, { items: Statement[]; pending?: Statement[] | null }>;

export interface Certificate {
  name?: string; // of the authority whose CA it is
  status?: string; // of a root
  not_before: string;
  expires_at: string;
  severity: string;
}
export interface Ending {
  certificate_of: string;
  subject_id: string;
  name: string | null;
  expires_at: string;
}
export type Trust = Sure<Schemas["trust"], never, { roots: Certificate[]; issuers: Certificate[]; alarms: Ending[] }>;
export type Link = Sure<Schemas["link"], "from_node_name" | "to_node_name" | "rtt_us" | "loss_permille" | "relay">;

export type Alert = Sure<Schemas["alert"], "id" | "title" | "detail" | "next" | "kind" | "subject_id" | "subject_name" | "began_at",
  { severity: "bad" | "warn" }>;

export interface Details {
  by?: { login?: string; device?: string; address?: string; confirmed_by?: string };
  reason?: string;
  detail?: string;
  [key: string]: unknown;
}
export type Feed = Sure<Schemas["feed"], "id" | "name" | "url" | "sent_seq" | "behind", { state: "pending" | "active" | "failing" }>;
export type AuditEvent = Sure<Schemas["audit"], "seq" | "event_type" | "actor_kind" | "created_at", { details: Details | null }>;

export type Factor = Sure<Schemas["factor"], "id" | "name" | "created_at" | "has_totp",
  { kind: "passkey" | "password" | "recovery" | "provider"; site: string | null; credential_id: string | null }>;
