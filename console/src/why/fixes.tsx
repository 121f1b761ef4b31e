/** The buttons that fix a cause. Each opens an action or a form, which previews its effects, and only for a user who may apply it. */
import type { ComponentChildren } from "preact";
import { act, at, enableNode, enableUser, type Act } from "../api/acts";
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { optional, reads, type Read } from "../api/reads";
import type { Explanation, MethodName, Resource, Team } from "../api/types";
import { fullName } from "../api/ways";
import { href } from "../base/address";
import { word } from "../base/format";
import { FormButton, PermittedAct } from "../forms/dialog";
import { command, isClusterAdmin, sentences, type Form, type Values } from "../forms/form";
import { createGrant, editGrant, isEditable } from "../forms/grant";
import { editResource } from "../forms/resource";
import { enableSubnet } from "../forms/subnet_enable";
import { createInvite, teamAccess } from "../forms/user";
import { RequestActs } from "../pages/access";
import { Command } from "../parts/command";
import { usePerson } from "../parts/signed_in";
import { Trouble } from "../parts/trouble";
import type { Finding, Fix } from "./causes";

interface Props {
  e: Explanation;
  finding: Finding;
}

/** Draws nothing until the object is there, and nothing for a user who may not see it. */
function Once<T>({ read, children }: { read: Read<T>; children: (object: T) => ComponentChildren }) {
  const answers = useReads({ object: optional(read) });
  return answers instanceof Problem ? <Trouble problem={answers} /> : <>{answers?.object != null && children(answers.object as T)}</>;
}

/** The form under another name, with these values already entered and visible. */
const prefilled = (form: Form, button: string, initial: Values = {}, warning?: string): Form => ({
  ...form, button, title: button,
  layout(answers, person) {
    const layout = form.layout(answers, person);
    return {
      ...layout, initial: { ...layout.initial, ...initial },
      fields: (value) => layout.fields(value).map((field) => (field !== false && field.key in initial ? { ...field, advanced: false } : field)),
      plan: async (input) => {
        const plan = await layout.plan(input);
        return { ...plan, warnings: sentences(...plan.warnings ?? [], warning) };
      },
    };
  },
});

/** The button says what the action changes, because the page names several objects. */
const Named = ({ act: a, verb }: { act: Act; verb: string }) => <PermittedAct act={{ ...a, verb }} />;

const PageLink = ({ to, needs, children }: { to: string; needs: MethodName; children: ComponentChildren }) =>
  usePerson().can.includes(needs) ? <a class="button" href={to}>{children}</a> : null;

const allowLocal = (r: Resource): Act => act("resource.set", "organization_admin", {
  verb: "Allow the local target",
  title: `Allow the local target of ${fullName(r)}`,
  effects: [`Every user with a grant for ${fullName(r)} can reach ${r.target_ref} on the serving node itself.`,
    "The service sees these connections as local, so check that it does not trust local clients.", "Pending and approved access requests for the resource end."],
  command: command("resource set", [fullName(r)], ["--allow-local", "on"]),
  ask: ["PATCH", at("resources", r.id)], body: { local_allowed: true },
  about: r.name, did: `allowed the local target of ${fullName(r)}`,
});

const joinTeam = (team: Team, login: string): Act => act("team.add", "cluster_admin", {
  verb: `Add ${login} to ${team.name}`,
  title: `Add ${login} to ${team.name}`,
  effects: [`${login} joins the team ${team.name}, which has ${teamAccess(team)}.`,
    "The user also gets the team's future grants, and can approve the access requests that the team reviews."],
  command: command("team add", [team.name, login]),
  ask: ["POST", at("teams", team.id, "/members")], body: { user: login },
  about: login, did: `added ${login} to the team ${team.name}`,
});

/** Organization administrators change only self-service resources. A subnet has its own forms. */
function OfResource({ e, children }: { e: Explanation; children: (r: Resource) => ComponentChildren }) {
  const person = usePerson();
  return e.resource_id == null ? null
    : <Once read={reads.resource(e.resource_id)}>{(r) => r.protocol !== "network" && (isClusterAdmin(person) || r.self_service === true) && children(r)}</Once>;
}

function grantFor(e: Explanation, more: Values = {}): Form {
  const [kind, name] = e.login.startsWith("node:") ? ["node", e.login.slice("node:".length)] : ["user", e.login];
  return createGrant({ kind, [kind]: name, resource: e.resource, login: e.account ?? "", ...more });
}

const notCopied = (source: string): string => `This is a new grant. It has only the conditions above, even if ${source} had others, such as approval or session recording.`;

const suggested = (e: Explanation, action: string) => e.commands.find((c) => c.action === action);

/** The authority suggests a change of the user's own grant, or a new grant for this user alone. It never widens a shared grant. */
function ChangeGrants({ e }: Props) {
  const person = usePerson();
  const own = suggested(e, "extend_grant")?.object;
  if (own != null) {
    return (
      <Once read={reads.grant(own)}>
        {(g) => isEditable(g, person) && (
          <FormButton form={e.reason === "expired" ? prefilled(editGrant(g), "Extend the grant", { for: "7d" }) : prefilled(editGrant(g), "Change the schedule", { hours: "" })} />
        )}
      </Once>
    );
  }
  const terms = { login: e.account ?? e.grants[0]?.accounts ?? "", record: e.grants[0]?.record ?? "" };
  return suggested(e, "create_grant") === undefined ? null
    : <FormButton form={e.reason === "outside_hours" ? prefilled(grantFor(e, terms), "Grant access for 8 hours", { for: "8h" }, notCopied("the scheduled grant")) : grantFor(e)} />;
}

/** A connection attempt can create a request too, which has a lease. */
const Approve = ({ e }: Props) => (
  <Once read={reads.pendingFor(e.resource)}>
    {({ items }) => {
      const pending = items.find((r) => r.login === e.login && (r.id === suggested(e, "approve_request")?.object || r.lease_id != null));
      return pending !== undefined
        ? <><p>A request is <a href={href("access", pending.id)}>waiting for approval</a>.</p><RequestActs of={pending} /></>
        : <><p>No request is pending. The user requests access on My services, or with this command:</p>
          <Command text={suggested(e, "request_access")?.command ?? `rap access request ${word(e.resource)} --reason REASON`} /></>;
    }}
  </Once>
);

function withLabels(r: Resource, wanted: string[]): string {
  const keyOf = (label: string) => label.split("=")[0];
  return [...(r.labels ?? []).filter((label) => !wanted.map(keyOf).includes(keyOf(label))), ...wanted].join(", ");
}

export const FIXES: Record<Fix, (props: Props) => ComponentChildren> = {
  enableUser: ({ e }) => <Once read={reads.user(e.login)}>{(u) => <Named act={enableUser(u)} verb={`Enable ${u.login}`} />}</Once>,
  invite: ({ e }) => <Once read={reads.user(e.login)}>{(u) => !u.login.includes(":") && <FormButton form={createInvite(u)} />}</Once>,
  changeGrants: ChangeGrants,
  approve: Approve,
  joinTeam: ({ e, finding }) => <Once read={reads.team(finding.team ?? "")}>{(team) => <PermittedAct act={joinTeam(team, e.login)} />}</Once>,
  renewGrant: ({ e, finding: { team, accounts } }) => (
    <FormButton form={prefilled(grantFor(e, { login: accounts ?? "", ...(team == null ? {} : { kind: "team", team }) }), "Renew the grant", { for: "7d" }, notCopied("the expired grant"))} />
  ),
  relabel: ({ e, finding }) => (
    <OfResource e={e}>{(r) => <FormButton form={prefilled(editResource(r), "Change the labels", { labels: withLabels(r, (finding.labels ?? "").split(",")) })} />}</OfResource>
  ),
  enableNode: ({ finding: { node } }) => node != null && <Once read={reads.node(node)}>{(n) => <Named act={enableNode(n)} verb={`Enable ${n.name}`} />}</Once>,
  showNode: ({ finding: { node } }) => node != null && <PageLink to={href("nodes", node)} needs="node.list">Show {node}</PageLink>,
  showDevices: ({ e }) => <PageLink to={href("devices", "", { q: e.login })} needs="device.list">Show the devices of {e.login}</PageLink>,
  enableSubnet: ({ e }) => <Once read={reads.network(e.resource_id ?? "")}>{(n) => <Named act={enableSubnet(n, e.resource)} verb={`Enable ${e.resource}`} />}</Once>,
  allowLocal: ({ e }) => <OfResource e={e}>{(r) => r.self_service !== true && r.local_allowed !== true && (r.target_ref ?? "") !== "" && <PermittedAct act={allowLocal(r)} />}</OfResource>,
  editTarget: ({ e }) => <OfResource e={e}>{(r) => <FormButton form={prefilled(editResource(r), "Edit the target")} />}</OfResource>,
  editResource: ({ e }) => <OfResource e={e}>{(r) => <FormButton form={prefilled(editResource(r), "Edit the resource")} />}</OfResource>,
};
