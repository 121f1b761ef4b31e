/** What an action is, and the two actions that the start pages offer. The others are in acts.ts, which is not in the first download. */
import type { Rights } from "../../openapi";
import { accessOf, resourceOf } from "./access";
import type { Method } from "./call";
import type { AccessRequest, MethodName, Right } from "./types";
import { accountKindOf } from "./ways";

export interface Act {
  verb: string; // on its button
  title: string;
  effects: string[]; // what will be different, what matters most first
  command: string; // the same in a shell
  name: MethodName;
  right: Right; // the least that is enough
  ask: [Method, string];
  body?: object;
  about: string; // what the audit is searched for afterwards
  did: string; // "You …"
  danger?: true;
  why?: "needed" | "optional"; // asks for a reason, which the audit keeps
}

/** That the right is the one of docs/reference/openapi.yaml is checked here. */
export const act = <M extends MethodName>(name: M, right: Rights[M], more: Omit<Act, "name" | "right">): Act => ({ name, right, ...more });
export const at = (path: string, id: string, verb = ""): string => `/v1/${path}/${encodeURIComponent(id)}${verb}`;

export const onRequest = (r: AccessRequest, verb: string) => ({
  command: `rap access ${verb} ${r.id}`, ask: ["POST", at("access-requests", r.id, `/${verb}`)] as Act["ask"], about: r.login, why: "optional" as const,
});

export const reasonOf = (r: AccessRequest): string => (r.reason == null ? "No reason was given." : `Reason: ${r.reason}`);

export const approveAccess = (r: AccessRequest): Act => act("access.approve", "self", {
  ...onRequest(r, "approve"), verb: "Approve",
  title: `Approve access to ${resourceOf(r)} for ${r.login}`,
  effects: [`${r.login} can use ${accessOf(r)} for ${r.duration}, starting now.`,
    ...(accountKindOf(r) === "role" && r.account == null ? ["If the resource has a credential, the user gets its default role."] : []), reasonOf(r)],
  did: `approved access to ${resourceOf(r)} for ${r.login}`,
});

export const denyAccess = (r: AccessRequest): Act => act("access.deny", "self", {
  ...onRequest(r, "deny"), verb: "Deny",
  title: `Deny access to ${resourceOf(r)} for ${r.login}`,
  effects: [`${r.login} sees your name and your reason.`, "The grant stays valid, so the user can request access again."],
  did: `denied access to ${resourceOf(r)} for ${r.login}`,
});
