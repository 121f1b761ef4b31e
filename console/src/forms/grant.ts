/** Forms that create and edit grants. */
import { h } from "preact";
import { at, REVOCATION_TIME } from "../api/acts";
import { optional, reads } from "../api/reads";
import type { Grant, Person, Resource, Team } from "../api/types";
import { fullName } from "../api/ways";
import { count, durationOption, exact, list, named } from "../base/format";
import { nameHosts } from "../parts/labels";
import { asGranted, hasRoleOptions } from "../parts/conditions";
import { ALL_TERMS, hasAccounts, termsInScope, termsOfEach, type AccountTerms } from "./accounts";
import { selectorOf, selects } from "./coverage";
import { command, form, isClusterAdmin, sentences, splitItems, type Choice, type Field, type Input, type Values } from "./form";
import { ALWAYS, BY_ADMINS, checkRows, GrantRows, namesIn, rowsOf, type Row } from "./grant_rows";
import { onlySupplements, scopeOf, type ScopeTerms } from "./scope";
import { suggest, type Suggestions } from "./suggestions";

const SUBJECTS: Record<string, { label: string; names: Suggestions; describe: (name: string) => string }> = {
  user: { label: "User", names: suggest.users, describe: (name) => name },
  team: { label: "Team", names: suggest.teams, describe: (name) => `Every member of the team ${name}` },
  node: { label: "Node", names: suggest.nodes, describe: (name) => `Root on the node ${name}` },
  group: { label: "Node group", names: suggest.groups, describe: (name) => `Root on every node of the group ${name}` },
  network: { label: "Subnet", names: suggest.subnets, describe: (name) => `Every host of the subnet ${name}` },
};

const isSingle = (resource: string): boolean => resource !== "" && !resource.includes("*");

/** The protocols of a target that can cover several resources, separated by commas. */
const protocolsOf = (value: (key: string) => string): string => (isSingle(value("resource")) ? "" : splitItems(value("protocol").toLowerCase()).join());

const CLIPBOARD: Record<string, string> = { in: "limited to copying into the desktop", out: "limited to copying out of the desktop", none: "turned off" };

const SPAN = /^.*?\d\d:\d\d-\d\d:\d\d/;

/** A schedule that is typed without a zone keeps the zone or offset of the stored one. A new schedule gets the browser's zone. */
function scheduleField(stored: string): Field {
  const own = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const zone = stored !== "" ? stored.replace(SPAN, "").replace(/^[ ,]+/, "") : /\/(?!Unknown)/.test(own) ? own : "";
  return {
    key: "hours", option: "hours", label: "Schedule", placeholder: "always", advanced: true,
    hint: `Such as \`mon-fri 09:00-17:00\`. The time zone is ${zone || "UTC"}, unless you add a name such as \`America/New_York\`.`,
    normalize: (text) => (zone !== "" && SPAN.exec(text)?.[0] === text ? `${text} ${zone}` : text),
  };
}

const conditions = (storedSchedule = ""): Field[] => [
  { key: "record", option: "record", label: "Session recording", choices: [["", "Off"], ["try", "Record if possible"], ["must", "Required"]] },
  { key: "for", option: "for", kind: "duration", label: "Expires after", placeholder: "never", hint: "A duration such as 8h or 30d." },
  { key: "confirm", option: "confirm", kind: "duration", label: "Confirmation window", placeholder: "no confirmation", advanced: true,
    hint: "From 1m to 24h. New connections can start only within this time after the user has confirmed with an MFA factor." },
  { key: "devices", option: "devices", label: "Client devices", advanced: true, choices: [["", "Any device"], ["approved", "Only approved devices"]] },
  { key: "max_session", option: "max-session", kind: "duration", label: "Maximum session length", placeholder: "no limit", advanced: true },
  scheduleField(storedSchedule),
  { key: "clipboard", option: "clipboard", label: "Clipboard of browser desktops", advanced: true,
    choices: [["", "Both directions"], ["in", "Only into the desktop"], ["out", "Only out of the desktop"], ["none", "Off"]] },
  { key: "wireguard", option: "wireguard", label: "WireGuard devices", cleared: "allow", advanced: true, choices: [["", "Allowed"], ["deny", "Excluded"]] },
  { key: "to", option: "to", kind: "words", label: "Allowed addresses and ports of a subnet", placeholder: "all",
    hint: "Rules such as `10.20.3.0/24:22,443` or `[fd00:1::/64]:22`, separated by spaces." },
];

const hasUsers = (subjectKind: string): boolean => subjectKind === "user" || subjectKind === "team";

/** The keys of the fields that have no effect for this subject and target. A target that covers nothing yet may get any protocol. */
function irrelevantKeys(subjectKind: string, value: (key: string) => string, resources: Resource[], person: Person): string[] {
  const covered = selectedBy(value, resources);
  const isUnknown = covered.length === 0 && (value("resource") !== "" || value("labels") !== "");
  const hasProtocol = (...protocols: string[]) => isUnknown || covered.some((r) => protocols.includes(r.protocol));
  const hasNames = isClusterAdmin(person) && subjectKind !== "network" &&
    (protocolsOf(value) === "" ? covered.length === 0 || covered.some(hasAccounts) : termsFor(value, resources).length > 0);
  const applies = {
    login: hasNames, db_role: hasNames, kube_group: hasNames,
    record: hasUsers(subjectKind) && (covered.length === 0 || hasProtocol("ssh", "vnc", "rdp") || covered.some(hasAccounts)),
    clipboard: hasUsers(subjectKind) && hasProtocol("vnc", "rdp"),
    wireguard: hasUsers(subjectKind), confirm: hasUsers(subjectKind), devices: hasUsers(subjectKind),
    to: isSingle(value("resource")) && covered.some((r) => r.protocol === "network"),
  };
  return Object.entries(applies).filter(([, is]) => !is).map(([key]) => key);
}

/** Only users can give a team a reason, and an organization administrator cannot name a team. */
const accessChoices = (subjectKind: string, teams: string[], person: Person): Choice[] => [
  [ALWAYS, "Always"],
  [BY_ADMINS, isClusterAdmin(person) ? "On request, reviewed by administrators" : "On request"],
  ...(isClusterAdmin(person) && hasUsers(subjectKind) ? teams : []).map((name): Choice => [name, `On request, reviewed by ${name === "admins" ? "the team admins" : name}`]),
];

const reviewedBy = (access: string): string => (access === BY_ADMINS ? "an administrator" : `a member of ${access}`);

/** A team named admins keeps that word on the command line. */
function accessOptions(access: string, teams: string[]): { body: Record<string, unknown>; words: string[] } {
  return access === ALWAYS ? { body: {}, words: [] }
    : access === BY_ADMINS ? { body: { approval: true }, words: teams.includes("admins") ? ["--approval"] : ["--reviewers", "admins"] }
    : { body: { reviewers: access }, words: ["--reviewers", access] };
}

const NAME: Field = { key: "name", option: "name", label: "Name of the grant", advanced: true };

const PROTOCOLS: Field = { key: "protocol", option: "protocol", kind: "list", label: "Protocols",
  hint: "Such as `ssh, http`, or `any`. Without protocols, a grant with accounts, roles or groups covers only the resources that enforce them." };

/** An organization administrator can grant only single resources. */
const targetFields = (value: (key: string) => string, person: Person, hasProtocols = false): (Field | false)[] => [
  { key: "resource", option: "resource", label: "Resource", suggest: suggest.resources, cleared: "*",
    ...(isClusterAdmin(person) ? { missing: value("labels") === "" && "Enter a resource, labels, or both.",
      hint: "A name, or a wildcard such as `web-*`. Leave this empty to select resources only by label." } : { required: true }) },
  isClusterAdmin(person) && !isSingle(value("resource")) && { key: "labels", option: "label", kind: "list", label: "Labels",
    hint: "Selects the resources that have all of these labels, such as `env=staging, tier=web`." },
  isClusterAdmin(person) && (hasProtocols || !isSingle(value("resource"))) && PROTOCOLS,
];

/** The row promises nothing about a kind of resource that its grant cannot cover. */
function rowEffects(row: Row, kinds: AccountTerms[], terms: ScopeTerms): string[] {
  const when = row.access === ALWAYS ? "always" : `on request, after ${reviewedBy(row.access)} approves`;
  const subjects = kinds.filter((kind) => termsInScope(terms).includes(kind)).map((kind) => kind.access(namesIn(row, kind, kinds)));
  return (subjects.length === 0 && row.access !== ALWAYS ? ["Access"] : subjects).map((subject) => `${subject} is available ${when}.`);
}

/** The row's names by API field. If the protocols include databases or Kubernetes, --login alone would also name roles and groups, so it gets a second option. */
function rowNames(row: Row, kinds: AccountTerms[], protocols: string): Values {
  const given = kinds.map((terms) => [terms.key, namesIn(row, terms, kinds).join(",")] as const).filter(([, text]) => text !== "");
  const names = Object.fromEntries(given);
  if (protocols !== "" && kinds.length > 1 && given.length === 1 && (names.login ?? "none") !== "none") {
    names[kinds.some(({ key }) => key === "db_role") ? "kube_group" : "db_role"] = "none";
  }
  return names;
}

const scopeTermsOf = (value: (key: string) => string, protocols: string): ScopeTerms =>
  ({ pattern: isSingle(value("resource")) ? null : "*", protocols, ssh_logins: value("login"), db_roles: value("db_role"), kube_groups: value("kube_group") });

export const recordingEffect = (input: Input): string | false =>
  input.text("record") === "must" ? "Sessions are recorded. A connection that cannot be recorded is refused."
    : input.text("record") === "try" && "Sessions are recorded if possible.";

function conditionEffects(input: Input): string[] {
  return sentences(
    recordingEffect(input),
    input.text("hours") !== "" && `Access is limited to ${input.text("hours")}.`,
    input.text("confirm") !== "" && `New connections can start for ${input.text("confirm")} after each confirmation with an MFA factor.`,
    input.text("devices") === "approved" && "Only computers that an administrator has approved can use the grant. Browsers and WireGuard devices cannot.",
    input.text("max_session") !== "" && `A session closes after ${input.text("max_session")}.`,
    input.text("clipboard") !== "" && `The clipboard of browser desktops is ${CLIPBOARD[input.text("clipboard")]}.`,
    input.text("wireguard") === "deny" && "WireGuard devices cannot use the grant.",
    input.text("to") !== "" && `Only ${list(input.items("to"))} can be reached.`,
    input.text("for") === "" ? "The grant does not expire." : `The grant expires after ${input.text("for")}.`,
    "Grants add up, so this grant does not restrict a user’s other grants.");
}

/** The resources that the form's target and protocols select now. The accounts of a grant can exclude some of them. */
function selectedBy(value: (key: string) => string, resources: Resource[]): Resource[] {
  const text = value("resource").toLowerCase();
  const labels = splitItems(value("labels"));
  if (!isSingle(text)) {
    const [selector, protocols] = [selectorOf(text, labels), protocolsOf(value)];
    return text === "" && labels.length === 0 ? [] : resources.filter((r) => selects(selector, r) && scopeOf({ protocols }, r) === "opens");
  }
  const qualified = resources.filter((r) => fullName(r) === text);
  return qualified.length > 0 ? qualified : resources.filter((r) => r.name === text);
}

function termsFor(value: (key: string) => string, resources: Resource[]): AccountTerms[] {
  const [selected, protocols] = [selectedBy(value, resources), protocolsOf(value)];
  const isForLater = selected.length === 0 && (value("resource").includes("*") || value("labels") !== "");
  return isForLater || protocols !== "" ? termsInScope({ protocols }) : termsOfEach(selected.filter(hasAccounts));
}

export const namesOf = (resources: Resource[]): string => named(resources.map(fullName), "resource");

/** What the grants of one target cover, with a sentence for each if they differ. */
export function coverageEffects(grants: ScopeTerms[], selected: Resource[]): string[] {
  const each = grants.map((terms) => selected.filter((r) => scopeOf(terms, r) !== "excluded"));
  const covered = new Set(each.flat());
  const isUniform = each.every((resources) => resources.length === covered.size);
  const excluded = selected.filter((r) => !covered.has(r));
  const isMany = grants[0]!.pattern != null;
  return sentences(
    ...(isUniform ? each.slice(0, 1) : each).map((resources, i) =>
      isMany && `The grant${isUniform ? "" : ` of row ${i + 1}`} now covers ${namesOf(resources) || "no resource"}.`),
    excluded.length > 0 && `The grant's accounts, roles and groups exclude ${namesOf(excluded)}.`,
    isMany && "The same rule applies to matching resources that are created later.",
    grants.every(onlySupplements) && "A grant with only sudo or groups allows no SSH login. The user needs another grant for that.");
}

function accessEffect(kind: string, subject: string, teams: Team[], target: string): string {
  const members = kind === "team" ? teams.find((team) => team.name === subject)?.members_count : undefined;
  return `${SUBJECTS[kind]?.describe(subject)}${members === undefined ? "" : ` (${count(members, "user")})`} gets access to ${target}.`;
}

/** `initial` prefills the form, for example with { kind: "team", team: "dev" } or { resource: "web1" }. */
export const createGrant = (initial: Values = {}) => form({
  method: "grant.create", button: "Grant access", title: "Grant access", verb: "Grant",
  reads: { resources: reads.resources, teams: optional(reads.teams) },
  layout: ({ resources, teams }, person) => {
    const teamNames = (teams?.items ?? []).map((team) => team.name);
    /** The rows as the form shows them for this subject and target. */
    const shownRows = (value: (key: string) => string) => {
      const kind = value("kind") || "user";
      const hidden = irrelevantKeys(kind, value, resources.items, person);
      const kinds = hidden.includes("login") ? [] : termsFor(value, resources.items);
      const choices = accessChoices(kind, teamNames, person);
      const all = rowsOf(value("login")).map((row) => (choices.some(([access]) => access === row.access) ? row : { ...row, access: BY_ADMINS }));
      return { kind, hidden, kinds, choices, all, rows: kinds.length > 0 ? all : [{ ...all[0]!, accounts: "" }] };
    };
    return {
      initial: { kind: "user", ...initial },
      fields: (value) => {
        const { kind, hidden, kinds, choices, all, rows } = shownRows(value);
        return [
          isClusterAdmin(person) && { key: "kind", label: "Grant to", choices: Object.entries(SUBJECTS).map(([key, { label }]): Choice => [key, label]) },
          { key: kind, option: kind, label: SUBJECTS[kind]!.label, required: true, suggest: SUBJECTS[kind]!.names },
          ...targetFields(value, person),
          { key: "login", kind: "custom", label: kinds[0]?.label ?? "Access", validate: (text) => (kinds.length === 0 ? undefined : checkRows(text, kinds)),
            render: (props) => h(GrantRows, { ...props, value: JSON.stringify(all), choices, kinds, hasUsers: hasUsers(kind) }) },
          ...conditions().filter((field) => !hidden.includes(field.key)),
          isClusterAdmin(person) && rows.length === 1 && NAME,
        ];
      },
      plan: (input) => {
        const { body, words } = input.options();
        const { kind, kinds, rows } = shownRows(input.text);
        const protocols = protocolsOf(input.text);
        const names = rows.map((row) => rowNames(row, kinds, protocols));
        const terms = names.map((given) => scopeTermsOf((key) => (key === "resource" ? input.text(key) : given[key] ?? ""), protocols));
        const subject = input.text(kind);
        const labels = list(input.items("labels"));
        const resource = labels === "" ? input.text("resource") : `${input.text("resource") || "resources"} labelled ${labels}`;
        return {
          effects: sentences(
            accessEffect(kind, subject, teams?.items ?? [], resource),
            ...coverageEffects(terms, selectedBy(input.text, resources.items)),
            ...rows.flatMap((row, i) => rowEffects(row, kinds, terms[i]!)),
            names.every((given) => given.db_role === "none") && "The grant gives no database role.",
            ...conditionEffects(input)),
          steps: rows.map((row, i) => {
            const given = names[i]!;
            const access = accessOptions(row.access, teamNames);
            return {
              command: command("grant create", [], [...words, ...ALL_TERMS.flatMap(({ key, option }) => (key in given ? [`--${option}`, given[key]!] : [])), ...access.words]),
              request: ["POST", "/v1/grants", { ...body, ...given, ...access.body }],
              field: kinds.length > 0 ? "login" : "resource",
            };
          }),
          did: `granted ${subject} access to ${resource}`, about: subject,
        };
      },
    };
  },
});

/** The target as the option --resource takes it. A grant that selects only by label has none. */
function targetOf(g: Grant): string {
  const target = fullName({ ...g, name: g.pattern ?? g.resource_name });
  return target === "*" && (g.labels ?? []).length > 0 ? "" : target;
}

/** The grant of an approved access request cannot be edited, and an organization administrator edits only the grants of users. */
export const isEditable = (g: Grant, person: Person): boolean =>
  g.parent_grant_id == null && (isClusterAdmin(person) || (g.subject_kind === "user" && g.pattern == null && !hasRoleOptions(g) && (g.protocol !== "ssh" || g.ssh_logins === "none")));

/** A grant that has only --login keeps its names in that option, whatever their kind. */
function nameFields(g: Grant, value: (key: string) => string, resources: Resource[]): Field[] {
  const fieldOf = ({ key, option, label, unset, hint }: AccountTerms): Field => ({ key, option, label, placeholder: unset, hint });
  if (!isSingle(value("resource"))) {
    const [login, ...others] = ALL_TERMS.map(fieldOf);
    const more = value("protocol") === "" ? "" : " While the next two fields are empty, these names can also be roles and groups.";
    return [{ ...login!, hint: login!.hint + more }, ...others];
  }
  const own = termsFor(value, resources)[0]!;
  if (g.ssh_logins != null && !hasRoleOptions(g)) {
    return [{ ...fieldOf(own), key: "login", option: "login" }];
  }
  return ALL_TERMS.filter((terms) => terms === own || currentValues(g)[terms.key] !== "").map(fieldOf);
}

function currentValues(g: Grant): Values {
  return {
    name: g.name ?? "", resource: targetOf(g), labels: (g.labels ?? []).join(", "), protocol: g.protocols ?? "", login: g.ssh_logins ?? "", record: g.record ?? "",
    confirm: durationOption(g.confirm_ms), devices: g.devices ?? "",
    max_session: durationOption(g.max_session_ms), hours: g.hours ?? "", clipboard: g.clipboard ?? "", to: g.access_rules ?? "",
    access: g.approval === true ? g.reviewers ?? BY_ADMINS : ALWAYS, wireguard: g.wireguard ?? "", db_role: g.db_roles ?? "", kube_group: g.kube_groups ?? "",
  };
}

const loginNamesRoles = (t: ScopeTerms): boolean =>
  t.pattern != null && !!t.ssh_logins && t.ssh_logins !== "none" && !t.db_roles && !t.kube_groups && termsInScope(t).some(({ key }) => key !== "login");

export const editGrant = (g: Grant) => form({
  method: "grant.set", button: "Edit", title: `Edit access to ${nameHosts(g.resource_name)}${asGranted(g)} for ${g.subject_name}`, verb: "Save",
  reads: { resources: reads.resources, teams: optional(reads.teams) },
  layout: ({ resources, teams }, person) => ({
    current: currentValues(g),
    fields: (value) => {
      const hidden = irrelevantKeys(g.subject_kind, value, resources.items, person);
      const teamNames = [...new Set([...(teams?.items ?? []).map((team) => team.name), ...(g.reviewers == null ? [] : [g.reviewers])])];
      const access: Field = { key: "access", label: "Access", choices: accessChoices(g.subject_kind, teamNames, person) };
      // A term that the grant has stays visible, so that it can be removed.
      const isShown = ({ key }: Field) => !hidden.includes(key) || ((currentValues(g)[key] ?? "") !== "" && !(key === "login" && g.ssh_logins === "none" && isSingle(value("resource"))));
      return [
        ...(isClusterAdmin(person) && g.subject_kind !== "network" ? targetFields(value, person, g.protocols != null) : []),
        ...[...nameFields(g, value, resources.items), access, ...conditions(g.hours ?? "")].filter(isShown).flatMap((field): (Field | false)[] => field.key !== "for" || g.expires_at == null ? [field] : [
          value("permanent") === "" && { ...field, placeholder: "unchanged", hint: `The grant expires on ${exact(g.expires_at)}. A new duration counts from now.` },
          { key: "permanent", kind: "flag", label: "Remove the expiry" },
        ]),
        isClusterAdmin(person) && NAME,
      ].map((field) => field && { ...field, unsets: true });
    },
    plan: (input) => {
      const { body, words } = input.options();
      const unset = (option: string) => {
        body.unset = [...(body.unset ?? []) as string[], option];
        words.push("--unset", option);
      };
      input.isOn("permanent") && unset("for");
      const access = input.changed("access") ? input.text("access") : undefined;
      if (access === ALWAYS) {
        body.approval = false;
        words.push("--unset", "approval");
      } else if (access === BY_ADMINS && g.approval === true) {
        unset("reviewers");
      } else if (access !== undefined) {
        const options = accessOptions(access, (teams?.items ?? []).map((team) => team.name));
        Object.assign(body, options.body);
        words.push(...options.words, ...(options.words[0] === "--approval" ? ["on"] : []));
      }
      const edited = (key: string) => (input.has(key) ? input.text(key) : currentValues(g)[key] ?? "");
      // The cluster drops a value that was meant for a single resource.
      const dropsProtocols = g.pattern == null && g.protocols === "unrestricted" && !isSingle(edited("resource")) && !input.changed("protocol");
      const terms = scopeTermsOf(edited, dropsProtocols ? "" : splitItems(edited("protocol").toLowerCase()).join());
      return {
        effects: sentences(...input.differences(["for", "permanent"]),
          dropsProtocols && "Protocols: unrestricted → not set",
          input.changed("protocol") && loginNamesRoles(terms) && "The SSH accounts can also count as database roles and Kubernetes groups, because the grant has neither.",
          input.changed("for") && `The grant expires ${input.text("for")} from now.`,
          input.isOn("permanent") && "The grant no longer expires.",
          ...(["resource", "labels", "protocol", "login", "db_role", "kube_group"].some((key) => input.changed(key)) ? coverageEffects([terms], selectedBy(edited, resources.items)) : []),
          `A session stays open if the new terms or another grant allow it, and otherwise closes ${REVOCATION_TIME}.`),
        steps: words.length === 0 ? [] : [{ command: command("grant set", [g.name ?? g.id], words), request: ["PATCH", at("grants", g.id), body] }],
        did: `changed the grant of ${g.subject_name}`, about: g.subject_name,
      };
    },
  }),
});
