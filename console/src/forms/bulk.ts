/** The actions on several selected rows. Each describes the change of one row, and bulk_dialog.tsx sends the changes as one batch. */
import { at, deleteGrant, deleteResource, disableUser, enableUser, removeUser, revokeDevice, revokeJoinToken, type Act } from "../api/acts";
import { optional, reads, withPages } from "../api/reads";
import type { Answers, Reads } from "../api/read";
import type { Device, Grant, MethodName, Person, Resource, Session, Token, User } from "../api/types";
import { accountKindOf, fullName, type AccountKind } from "../api/ways";
import { count, list, named, word } from "../base/format";
import { homeOf } from "../parts/peers";
import { withRoles } from "../parts/conditions";
import { hasAccounts } from "./accounts";
import { accessChanges, selectingGrants, selects } from "./coverage";
import { command, Input, isClusterAdmin, sentences, splitItems, type Field, type Layout, type Plan, type Step, type Values } from "./form";
import { createGrant } from "./grant";
import { rowsOf } from "./grant_rows";
import { scopeOf } from "./scope";
import { suggest } from "./suggestions";
import { membershipStep, teamAccess } from "./user";

/** The change of one row. A row without steps stays as it is, and its effects give the reason. */
export type RowPlan = Pick<Plan, "effects" | "steps" | "warnings">;

export interface BulkLayout<T> extends Pick<Layout, "initial" | "fields"> {
  plan: (row: T, values: Values) => RowPlan | Promise<RowPlan>;
}

export interface BulkAction<T, R extends Reads = Reads> {
  method: MethodName;
  button: string;
  /** In both texts, % stands for the rows, such as "3 users". */
  title: string;
  did: string;
  result: string; // Stands beside each changed row.
  danger?: "reversible" | "permanent";
  skips?: (row: T, person: Person) => string | false; // The reason that the action does not apply to a row.
  reads: R;
  layout(answers: Answers<R>, person: Person, rows: T[]): BulkLayout<T>;
}

export interface Bulk<T> {
  noun: string;
  name: (row: T) => string;
  actions: BulkAction<T>[];
}

const action = <T>() => <R extends Reads>(definition: BulkAction<T, R>): BulkAction<T> => definition;

/** Repeats the action of one row. `details` returns the effects that are particular to a row. */
export function repeat<T>(rows: T[], act: (row: T) => Act, details: (row: T) => Partial<RowPlan> = () => ({})): BulkLayout<T> {
  const { why } = act(rows[0]!);
  return {
    fields: () => [why !== undefined && { key: "reason", label: "Reason", required: why === "needed", hint: "The audit log records the reason." }],
    plan: (row, values) => {
      const { effects, command: line, ask, body } = act(row);
      const reason = values.reason?.trim() ?? "";
      const more = details(row);
      const step: Step = reason === "" ? { command: line, request: body === undefined ? ask : [...ask, body] }
        : { command: `${line} --reason ${word(reason)}`, request: [...ask, { ...body, reason }] };
      return { ...more, effects: [...more.effects ?? [], ...effects], steps: [step] };
    },
  };
}

/** The grant form, without the fields that `given` fills in for each row. The fields are those of the first row that has a kind of account,
 * and only the rows of that kind get the names: an SSH account must not become a database role. */
const granting = <T>(title: string, did: string, given: (row: T) => Values, kindOf: (row: T) => AccountKind | undefined = () => undefined): BulkAction<T> => ({
  method: "grant.create", button: "Grant access", title, did, result: "granted", reads: createGrant().reads,
  layout: (answers, person, rows) => {
    const first = rows.find(kindOf) ?? rows[0]!;
    const example = given(first);
    const { initial = {}, fields, plan } = createGrant(example).layout(answers, person);
    return {
      initial,
      fields: (value) => fields(value).filter((field) => field && !(field.key in example) && field.key !== "name"),
      plan: (row, typed) => {
        const unnamed = kindOf(row) === kindOf(first) ? {} : { login: JSON.stringify([{ ...rowsOf(typed.login ?? "")[0], accounts: "" }]) };
        const values: Values = { ...typed, ...unnamed, ...given(row) };
        return plan(new Input(fields((key) => (values[key] ?? "").trim()).filter((field) => field !== false), values));
      },
    };
  },
});

const keyOf = (label: string): string => label.split("=")[0]!;
const LABEL_FIELDS: Field[] = [
  { key: "add", kind: "list", label: "Labels to add", placeholder: "env=prod, tier=web", hint: "A new value replaces the old value of its key.",
    validate: (text) => (splitItems(text).every((label) => label.includes("=")) ? undefined : "Write each label as KEY=VALUE, such as env=prod.") },
  { key: "remove", kind: "list", label: "Labels to remove", hint: "A key such as `tier`, or a label such as `tier=web`." },
];

const relabel = action<Resource>()({
  method: "resource.label", button: "Labels", title: "Label %", did: "labelled %", result: "labelled", reads: { grants: selectingGrants },
  layout: ({ grants }, _, rows) => ({
    fields: () => [LABEL_FIELDS[0]!, rows.some((r) => (r.labels ?? []).length > 0) &&
      { ...LABEL_FIELDS[1]!, suggest: suggest.among([...new Set(rows.flatMap((r) => r.labels ?? []))]) }],
    plan: (r, values) => {
      const [before, wanted, unwanted] = [r.labels ?? [], splitItems(values.add ?? ""), splitItems(values.remove ?? "")];
      const added = wanted.filter((label) => !before.includes(label));
      const isSet = (label: string) => wanted.some((other) => keyOf(other) === keyOf(label));
      const replaced = before.filter((label) => isSet(label) && !wanted.includes(label));
      const removed = before.filter((label) => !isSet(label) && (unwanted.includes(label) || unwanted.includes(keyOf(label))));
      const labels = [...added, ...removed.map((label) => `${keyOf(label)}-`)];
      const lost = [...replaced, ...removed];
      const access = accessChanges(grants, r, { ...r, labels: [...before.filter((label) => !lost.includes(label)), ...added] });
      return labels.length === 0 ? { effects: ["The labels are already as requested."], steps: [] } : {
        effects: sentences(added.length > 0 && `The resource gets ${added.join(", ")}.`, lost.length > 0 && `The resource loses ${lost.join(", ")}.`,
          ...(access.length > 0 ? access : ["No user gains or loses access."])),
        steps: [{ command: command("resource label", [fullName(r), ...labels]), request: ["POST", at("resources", r.id, "/labels"), { labels }] }],
      };
    },
  }),
});

const openSessions = (sessions: Session[]): string | false => sessions.length > 0 && `${count(sessions.length, "session is", "sessions are")} open.`;
const GRANT_PAGES = 8;
const NAMES_MAX = 8;

export const resourceActions: Bulk<Resource> = {
  noun: "resource", name: fullName,
  actions: [
    relabel,
    granting("Grant access to %", "granted access to %", (r) => ({ resource: fullName(r) }), (r) => (hasAccounts(r) ? accountKindOf(r) : undefined)),
    action<Resource>()({
      method: "resource.delete", button: "Delete", title: "Delete %", did: "deleted %", result: "deleted", danger: "permanent",
      skips: (r, person) => !isClusterAdmin(person) && r.self_service !== true && "Only a cluster administrator can delete this resource.",
      reads: { grants: withPages(reads.grants(""), GRANT_PAGES), open: reads.open },
      layout: ({ grants, open }, _, rows) => repeat(rows, (r) => deleteResource(r.organization_id, r.name), (r) => {
        const subjects = [...new Set(grants.items.filter((g) => (g.resource_id === r.id || selects(g, r)) && scopeOf(g, r) !== "excluded")
          .map((g) => (g.subject_kind === "user" ? g.subject_name : `${g.subject_kind} ${g.subject_name}`)))];
        return {
          effects: sentences(subjects.length > 0 && `Access ends for ${subjects.length > NAMES_MAX ? `${subjects.slice(0, NAMES_MAX).join(", ")} and ${subjects.length - NAMES_MAX} more` : list(subjects)}.`, openSessions(open.items.filter((s) => s.resource_id === r.id))),
          warnings: sentences(grants.next_cursor !== null && "The cluster has further grants, which were not checked."),
        };
      }),
    }),
  ],
};

export const isGuest = (name: string): string | false => homeOf(name) !== null && `The peer ${homeOf(name)} manages this guest.`;

/** The cluster would refuse every later change of a batch that disables or removes its own signer. */
const isSelf = (u: User, person: Person): string | false => u.login === person.login && "A selection cannot change your own account.";

function accessOfUser(u: User, verb: string): Partial<RowPlan> {
  const targets = [...new Set([...u.resources, ...u.team_resources ?? []])];
  return { effects: sentences(targets.length > 0 && `${u.login} ${verb} access to ${named(targets, "resource")}.`) };
}

export const userActions: Bulk<User> = {
  noun: "user", name: (u) => u.login,
  actions: [
    action<User>()({
      method: "team.add", button: "Add to a team", title: "Add % to a team", did: "added % to a team", result: "added",
      skips: (u) => isGuest(u.login), reads: { teams: reads.teams },
      layout: ({ teams }) => ({
        fields: () => [{ key: "team", label: "Team", required: true, suggest: suggest.teams,
          validate: (name) => (teams.items.some((t) => t.name === name.toLowerCase()) ? undefined : `The team ${name} does not exist.`) }],
        plan: (u, values) => {
          const name = (values.team ?? "").trim().toLowerCase();
          return u.team_names?.includes(name) ? { effects: ["The user is already a member."], steps: [] }
            : { effects: [`The user joins the team ${name}, which has ${teamAccess(teams.items.find((t) => t.name === name))}.`], steps: [membershipStep("add", name, u.login)] };
        },
      }),
    }),
    granting("Grant access to %", "granted % access", (u) => ({ kind: "user", user: u.login })),
    { method: "user.enable", button: "Enable", title: "Enable %", did: "enabled %", result: "enabled", reads: {},
      skips: (u) => u.status !== "disabled" && "The user is already active.",
      layout: (_, __, rows) => repeat(rows, enableUser, (u) => accessOfUser(u, "regains")) },
    { method: "user.disable", button: "Disable", title: "Disable %", did: "disabled %", result: "disabled", danger: "reversible", reads: {},
      skips: (u, person) => (u.status === "disabled" ? "The user is already disabled." : isSelf(u, person)),
      layout: (_, __, rows) => repeat(rows, disableUser, (u) => accessOfUser(u, "loses")) },
    { method: "user.remove", button: "Remove", title: "Remove %", did: "removed %", result: "removed", danger: "permanent", reads: {},
      skips: (u, person) => isGuest(u.login) || isSelf(u, person),
      layout: (_, __, rows) => repeat(rows, removeUser, (u) => accessOfUser(u, "loses")) },
  ],
};

export const sessionsOf = (g: Grant, open: Session[]): Session[] => open.filter((s) => s.login === g.subject_name && s.resource_id === g.resource_id);

const REVOKE = { button: "Revoke", title: "Revoke %", did: "revoked %", result: "revoked", danger: "permanent" } as const;

export const grantActions: Bulk<Grant> = {
  noun: "grant", name: (g) => `${g.subject_name} on ${fullName({ ...g, name: g.resource_name })}${g.ssh_logins == null ? "" : ` as ${g.ssh_logins}`}${withRoles(g)}`,
  actions: [action<Grant>()({
    ...REVOKE, method: "grant.delete", reads: { open: optional(reads.open) },
    layout: ({ open }, _, rows) => repeat(rows, (g) => deleteGrant(g, sessionsOf(g, open?.items ?? []))),
  })],
};

export const deviceActions = (ownId: string): Bulk<Device> => ({
  noun: "device", name: (d) => `${d.name} of ${d.login}`,
  actions: [{
    ...REVOKE, method: "device.revoke", reads: {},
    skips: (d) => (d.trust_state === "revoked" ? "The device is already revoked." : d.id === ownId && "To revoke this browser, sign out."),
    layout: (_, __, rows) => repeat(rows, revokeDevice),
  }],
});

export const tokenActions: Bulk<Token> = {
  noun: "token", name: (t) => t.id.slice(-8),
  actions: [{ ...REVOKE, method: "token.revoke", reads: {}, layout: (_, __, rows) => repeat(rows, revokeJoinToken) }],
};
