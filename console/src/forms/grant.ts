/** Forms that create and edit grants. */
import { at, REVOCATION_TIME } from "../api/acts";
import { optional, reads } from "../api/reads";
import type { Grant, Person, Resource, Team } from "../api/types";
import { fullName } from "../api/ways";
import { count, durationOption, exact, list, named } from "../base/format";
import { covers, selectorOf } from "./coverage";
import { command, form, isClusterAdmin, onOff, sentences, splitItems, type Choice, type Field, type Input, type Values } from "./form";
import { suggest, type Suggestions } from "./suggestions";

const SUBJECTS: Record<string, { label: string; names: Suggestions; describe: (name: string) => string }> = {
  user: { label: "User", names: suggest.users, describe: (name) => name },
  team: { label: "Team", names: suggest.teams, describe: (name) => `Every member of the team ${name}` },
  node: { label: "Node", names: suggest.nodes, describe: (name) => `Root on the node ${name}` },
  group: { label: "Node group", names: suggest.groups, describe: (name) => `Root on every node of the group ${name}` },
  network: { label: "Subnet", names: suggest.subnets, describe: (name) => `Every host of the subnet ${name}` },
};

const isSingle = (resource: string): boolean => resource !== "" && !resource.includes("*");

const CLIPBOARD: Record<string, string> = { in: "limited to copying into the desktop", out: "limited to copying out of the desktop", none: "turned off" };

const CONDITIONS: Field[] = [
  { key: "login", option: "login", label: "SSH accounts", hint: "Unix accounts for keyless SSH, such as deploy,root. The default is the user's own name." },
  { key: "approval", option: "approval", kind: "flag", label: "Require an approved access request" },
  { key: "reviewers", option: "reviewers", label: "Reviewers", suggest: suggest.teams, placeholder: "administrators only",
    hint: "A team whose members can approve access requests. It implies approval." },
  { key: "record", option: "record", label: "Session recording", choices: [["", "Off"], ["try", "Record if possible"], ["must", "Required"]] },
  { key: "for", option: "for", kind: "duration", label: "Expires after", placeholder: "never", hint: "A duration such as 8h or 30d." },
  { key: "max_session", option: "max-session", kind: "duration", label: "Maximum session length", placeholder: "no limit", advanced: true },
  { key: "hours", option: "hours", label: "Schedule", placeholder: "always", hint: "Such as `mon-fri 08:00-18:00 +01:00`.", advanced: true },
  { key: "clipboard", option: "clipboard", label: "Clipboard of browser desktops", advanced: true,
    choices: [["", "Both directions"], ["in", "Only into the desktop"], ["out", "Only out of the desktop"], ["none", "Off"]] },
  { key: "wireguard", option: "wireguard", label: "WireGuard devices", cleared: "allow", advanced: true, choices: [["", "Allowed"], ["deny", "Excluded"]] },
  { key: "to", option: "to", kind: "words", label: "Allowed addresses and ports of a subnet", placeholder: "all", advanced: true,
    hint: "Rules such as `10.20.3.0/24:22,443` or `[fd00:1::/64]:22`, separated by spaces." },
];

const conditionsFor = (person: Person): Field[] => CONDITIONS.filter((field) => field.key !== "reviewers" || isClusterAdmin(person));

const NAME: Field = { key: "name", option: "name", label: "Name of the grant", advanced: true };

/** An organization administrator can grant only single resources. */
const targetFields = (value: (key: string) => string, person: Person): (Field | false)[] => [
  { key: "resource", option: "resource", label: "Resource", required: value("labels") === "", suggest: suggest.resources, cleared: "*",
    ...(isClusterAdmin(person) ? { hint: "A name, or a wildcard such as `web-*`. Leave this empty to select resources only by label." } : {}) },
  isClusterAdmin(person) && !isSingle(value("resource")) && { key: "labels", option: "label", kind: "list", label: "Labels",
    hint: "Covers the resources that have all of these labels, such as `env=staging, tier=web`." },
];

function conditionEffects(input: Input, covered: Resource[]): string[] {
  const logins = splitItems(input.text("login"));
  return sentences(
    logins.length === 0 ? covered.some((r) => r.protocol === "ssh") && "Keyless SSH logs in to the Unix account with the user's own name."
      : logins[0] === "none" ? "The grant allows no keyless SSH login." : `Keyless SSH logs in as ${list(logins)}.`,
    (input.isOn("approval") || input.text("reviewers") !== "") && "Each use needs an approved access request.",
    input.text("record") === "must" && "Sessions are recorded. A connection that cannot be recorded is refused.",
    input.text("record") === "try" && "Sessions are recorded if possible.",
    input.text("hours") !== "" && `Access is limited to ${input.text("hours")}.`,
    input.text("max_session") !== "" && `A session closes after ${input.text("max_session")}.`,
    input.text("clipboard") !== "" && `The clipboard of browser desktops is ${CLIPBOARD[input.text("clipboard")]}.`,
    input.text("wireguard") === "deny" && "WireGuard devices cannot use the grant.",
    input.text("to") !== "" && `Only ${list(input.items("to"))} can be reached.`,
    input.text("for") === "" ? "The grant does not expire." : `The grant expires after ${input.text("for")}.`,
    "Grants add up, so this grant does not restrict a user’s other grants.");
}

/** The resources that the form's target covers now. */
function coveredBy(input: Input, resources: Resource[]): Resource[] {
  const text = input.text("resource").toLowerCase();
  if (!isSingle(text)) {
    return resources.filter((r) => covers(selectorOf(text, input.items("labels")), r));
  }
  const qualified = resources.filter((r) => fullName(r) === text);
  return qualified.length > 0 ? qualified : resources.filter((r) => r.name === text);
}

const coverageEffect = (input: Input, covered: Resource[]): string | false => !isSingle(input.text("resource")) &&
  `The grant now covers ${named(covered.map(fullName), "resource") || "no resource"}. It also covers matching resources that are created later.`;

function accessEffect(kind: string, subject: string, teams: Team[], target: string): string {
  const members = kind === "team" ? teams.find((team) => team.name === subject)?.members_count : undefined;
  return `${SUBJECTS[kind]?.describe(subject)}${members === undefined ? "" : ` (${count(members, "user")})`} gets access to ${target}.`;
}

/** `initial` prefills the form, for example with { kind: "team", team: "dev" } or { resource: "web1" }. */
export const createGrant = (initial: Values = {}) => form({
  method: "grant.create", button: "Grant access", title: "Grant access", verb: "Grant",
  reads: { resources: reads.resources, teams: optional(reads.teams) },
  layout: ({ resources, teams }, person) => ({
    initial: { kind: "user", ...initial },
    fields: (value) => {
      const kind = value("kind");
      return [
        isClusterAdmin(person) && { key: "kind", label: "Grant to", choices: Object.entries(SUBJECTS).map(([key, { label }]): Choice => [key, label]) },
        { key: kind, option: kind, label: SUBJECTS[kind]!.label, required: true, suggest: SUBJECTS[kind]!.names },
        ...targetFields(value, person),
        ...conditionsFor(person),
        isClusterAdmin(person) && NAME,
      ];
    },
    plan: (input) => {
      const { body, words } = input.options();
      const kind = input.text("kind") || "user";
      const subject = input.text(kind);
      const labels = list(input.items("labels"));
      const resource = labels === "" ? input.text("resource") : `${input.text("resource") || "resources"} labelled ${labels}`;
      const covered = coveredBy(input, resources.items);
      return {
        effects: sentences(
          accessEffect(kind, subject, teams?.items ?? [], resource),
          coverageEffect(input, covered),
          ...conditionEffects(input, covered)),
        steps: [{ command: command("grant create", [], words), request: ["POST", "/v1/grants", body] }],
        did: `granted ${subject} access to ${resource}`, about: subject,
      };
    },
  }),
});

/** The target as the option --resource takes it. A grant that selects only by label has none. */
function targetOf(g: Grant): string {
  const target = fullName({ ...g, name: g.pattern ?? g.resource_name });
  return target === "*" && (g.labels ?? []).length > 0 ? "" : target;
}

/** The grant of an approved access request cannot be edited, and an organization administrator edits only the grants of users. */
export const isEditable = (g: Grant, person: Person): boolean =>
  g.parent_grant_id == null && (isClusterAdmin(person) || (g.subject_kind === "user" && g.pattern == null && (g.protocol !== "ssh" || g.ssh_logins === "none")));

export const editGrant = (g: Grant) => form({
  method: "grant.set", button: "Edit", title: `Edit access to ${g.resource_name} for ${g.subject_name}`, verb: "Save",
  reads: { resources: reads.resources },
  layout: ({ resources }, person) => ({
    current: {
      name: g.name ?? "", resource: targetOf(g), labels: (g.labels ?? []).join(", "), login: g.ssh_logins ?? "", approval: onOff(g.approval), record: g.record ?? "",
      max_session: durationOption(g.max_session_ms), hours: g.hours ?? "", clipboard: g.clipboard ?? "", to: g.access_rules ?? "",
      reviewers: g.reviewers ?? "", wireguard: g.wireguard ?? "",
    },
    fields: (value) => [
      ...(isClusterAdmin(person) && g.subject_kind !== "network" ? targetFields(value, person) : []),
      ...conditionsFor(person).flatMap((field): (Field | false)[] => field.key !== "for" || g.expires_at == null ? [field] : [
        value("permanent") === "" && { ...field, placeholder: "unchanged", hint: `The grant expires on ${exact(g.expires_at)}. A new duration counts from now.` },
        { key: "permanent", kind: "flag", label: "Remove the expiry" },
      ]),
      isClusterAdmin(person) && NAME,
    ].map((field) => field && { ...field, unsets: true, ...(field.kind === "flag" ? { kind: "switch" } : {}) }),
    plan: (input) => {
      const { body, words } = input.options();
      if (input.isOn("permanent")) {
        body.unset = [...(body.unset ?? []) as string[], "for"];
        words.push("--unset", "for");
      }
      return {
        effects: sentences(...input.differences(["for", "permanent"]),
          input.changed("for") && `The grant expires ${input.text("for")} from now.`,
          input.isOn("permanent") && "The grant no longer expires.",
          (input.changed("resource") || input.changed("labels")) && coverageEffect(input, coveredBy(input, resources.items)),
          `A session stays open if the new terms or another grant allow it, and otherwise closes ${REVOCATION_TIME}.`),
        steps: words.length === 0 ? [] : [{ command: command("grant set", [g.name ?? g.id], words), request: ["PATCH", at("grants", g.id), body] }],
        did: `changed the grant of ${g.subject_name}`, about: g.subject_name,
      };
    },
  }),
});
