/** What the console and the browser terminal share about access requests. */
import type { Device } from "../keys/device";
import { call } from "./call";
import type { AccessRequest, Eligible, Explanation } from "./types";
import { accountKindOf } from "./ways";

export const REQUESTS = "/v1/access-requests";
export const REASON_MAX = 200;
const HOUR_MINUTES = 60;
const COMMON_MINUTES = [15, HOUR_MINUTES, 4 * HOUR_MINUTES, 8 * HOUR_MINUTES];

/** Without a user, the answer is for this device. The serving node tries the connection only if `probe` asks for that. */
export const explain = (device: Device, question: { resource: string; account?: string; user?: string; at?: string; probe?: "true" }): Promise<Explanation> =>
  call(device, "GET", `/v1/access-explanation?${Object.entries({ probe: "false", ...question }).filter(([, value]) => value !== "")
    .map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&")}`);

/** The ID of the grant that this device must confirm before it can connect. */
export const unconfirmedGrant = ({ verdict, grants: [decisive] }: Explanation): string | undefined =>
  verdict === "deny" && decisive?.state === "unconfirmed" ? decisive.id : undefined;

/** The resource's name as commands take it. */
export const resourceOf = (of: AccessRequest | Eligible): string =>
  of.organization_id == null ? of.resource_name : `${of.organization_id}/${of.resource_name}`;

/** "web1 as root", "db1 with the database role app", or only the resource. */
export function accessOf(r: AccessRequest | Eligible, account = "account" in r ? r.account : null): string {
  const [kind, plural] = [accountKindOf(r), account?.includes(",") === true ? "s" : ""];
  return !account ? resourceOf(r)
    : `${resourceOf(r)} ${kind === "group" ? `with the Kubernetes group${plural}` : kind === "role" ? `with the database role${plural}` : "as"} ${account}`;
}

export const accountsIn = (list: string | null | undefined): string[] => list?.split(",") ?? [];

export const reviewersOf = (of: AccessRequest | Eligible): string =>
  of.reviewers == null ? "an administrator" : `team ${of.reviewers.split(",").join(" or ")}`;

/** The local socket has no login. */
export const deciderName = (actor: string): string => (actor.startsWith("uid:") ? "an administrator" : actor);

/** The durations that a form offers, and the one that it starts with. */
export function durationsFor({ max_duration, max_duration_ms }: Eligible): { choices: string[]; initial: string } {
  const shorter = COMMON_MINUTES.filter((minutes) => minutes * 60_000 < max_duration_ms)
    .map((minutes) => (minutes < HOUR_MINUTES ? `${minutes}m` : `${minutes / HOUR_MINUTES}h`));
  return { choices: [...shorter, max_duration], initial: shorter.includes("1h") ? "1h" : max_duration };
}

/** How a request ended, as a sentence for its requester. */
export function describeEnd(r: AccessRequest): string {
  const reason = r.end_reason == null ? "" : ` Reason: "${r.end_reason}"`;
  return r.ended_by == null ? `Your access request is ${r.status}.${reason}`
    : `Your access request was ${r.status} by ${deciderName(r.ended_by)}.${reason}`;
}
