/** Decides which field of a form a refusal concerns, and rewords the API's message, which is written for the CLI, in terms of the form. */
import { asProblem, Problem } from "../api/problem";
import { list } from "../base/format";
import { splitItems, type Field, type Step, type Values } from "./form";

/** These errors concern the connection, the cluster or the user's login, and never a value. */
const GENERAL = /^(unreachable|timeout|no_quorum|not_leader|busy|rate_limited|cancelled|unchanged|unsupported|expired|revoked|not_logged_in|touch_|http_|mfa_factor_required|schema_level)/;

/** The keys of the fields that a refusal concerns, where its words do not name a field. A pattern matches "REASON: STATEMENT". */
const FIELDS_OF_REASON: [RegExp, string[]][] = [
  [/^(grant_subject_not_found|organization_user_not_found)/, ["user", "team", "node", "group", "network"]],
  [/^(gateway_(role|not_found|name|limit|required|subnet)|node_not_found)/, ["node", "nodes", "router"]],
  [/^(user_not_found|user_name|user_limit)/, ["members", "users", "user"]],
  [/^team_not_found/, ["reviewers", "teams", "team"]],
  [/^route_policy_range/, ["cidr"]],
  [/^network_overlap/, ["as", "network"]],
  [/^grant_(already_exists|login)/, ["login"]],
  [/^grant_protocol/, ["protocol"]],
  [/^grant_role/, ["login", "db_role", "kube_group"]],
  [/^(grant_schedule|time_zone)/, ["hours"]],
  [/^access_rule/, ["to"]],
  [/^(grant_pattern|grant_target)/, ["resource"]],
  [/^target_/, ["target_ref"]],
  [/^check_/, ["every"]],
  [/^token_source/, ["sources"]],
  [/^idp_auth_param/, ["auth_params"]],
  [/^claim_rule_unbound/, ["unbound"]],
  [/^claim_/, ["claims"]],
  [/^ca_certificate/, ["ca"]],
  [/\blifetime\b/, ["ttl", "for"]],
  [/an IPv6 (address|prefix)/, ["network6"]],
  [/mapped one to one/, ["as"]],
];

/** What the console offers in place of a command. */
const IN_CONSOLE: [RegExp, string][] = [
  [/`rap user code\b.*another device/, "to sign in another device, create an invite link on the user's page"],
  [/`rap user code\b.*add a rule/, "create a rule on the user's page"],
  [/add --claim [^=]*=VALUE/, "add the ID of the repository or project, or the claim `sub`, without a wildcard"],
  [/--claim ref_path/, "enter `ref_path=refs/heads/BRANCH`, or add `ref_type=branch`"],
  [/`rap node role add\b/, "assign the role on the node's page"],
  [/add --protocol with/, "enter protocols such as `ssh`, or `any`"],
  [/add --protocol any/, "enter the protocol `any` to open everything except databases"],
  [/`rap grant set\b/, "edit or revoke the existing grant"],
  [/`rap resource set .*--allow-local on`/, "allow a target on the serving node itself under More options"],
  [/`rap resource set .*--target\b/, "enter a target with a port"],
  [/`rap subnet set\b/, "edit the subnet first"],
  [/`rap subnet create\b/, "use the Subnets page to create a subnet"],
  [/`rap mfa add\b/, "add a factor under Account security"],
];
const ONLY_LOOKS = /`rap (help\b|[a-z ]+ (list|show|gateways|mine|eligible)\b|[^`]*--help)/;

const OPTION = /(?<![\w-])--([a-z][a-z0-9-]*)/g;
const OPTION_IN_USE = /(?:\b(use|add|specify|omit) )?(?<![\w-])--([a-z][a-z0-9-]*)(?: (on|off|[A-Z][A-Z:]+)\b)?/g;

const COMMON = ["an", "the", "of", "for", "to", "on", "in", "or", "and", "that", "may", "must"];

const singular = (word: string): string => word.replace(/s$/, "");
const wordsOf = (text: string): string[] => text.toLowerCase().split(/[^a-z0-9]+/).filter((word) => word.length > 1).map(singular);
const tokensOf = (text: string): string[] => text.toLowerCase().split(/[\s,;"`()]+|[:.](?:\s|$)/);
const optionsIn = (text: string): string[] => [...text.replace(/`[^`]*`/g, "").matchAll(OPTION)].map((match) => match[1]!);

/** The statement, followed by any advice. */
const clausesOf = (message: string): string[] => message.split(/; |: (?=(?:see|run|use|add|choose) )/);

function concernedField(problem: Problem, fields: Field[], values: Values, step?: Step): Field | undefined {
  const { reason = "", pointer = "" } = problem.more;
  const [statement = "", ...advice] = clausesOf(problem.message);
  const [stated, advised, tokens] = [optionsIn(statement), optionsIn(advice.join(" ")), tokensOf(statement)];
  const listed = FIELDS_OF_REASON.find(([pattern]) => pattern.test(`${reason}: ${statement}`))?.[1] ?? [];
  const subject = wordsOf(statement).slice(0, 3).filter((word) => word !== "for"); // Such as "a node name". "A grant for" does not mean --for.
  const weight = (field: Field): number => {
    const { key, option = key } = field;
    const items = splitItems((values[key] ?? "").toLowerCase());
    const isAmong = (words: string[]) => [key, option, field.label].some((name) => wordsOf(name).length > 0 && wordsOf(name).every((word) => words.includes(word)));
    const evidence: [boolean, number][] = [
      [pointer.split("/").at(-1) === key, 64],
      [stated[0] === option, 16],
      [listed.includes(key), items.length > 0 ? 12 : 1],
      [key === "name" && /name_(invalid|taken)$/.test(reason), 8],
      [isAmong(wordsOf(reason)), 4],
      [field.kind !== "flag" && field.kind !== "switch" && items.some((item) => tokens.includes(item)), 4],
      [isAmong(subject), 5],
      [step?.field === key, reason === "grant_already_exists" ? 32 : 3], // That message names no value of the form.
      [stated.includes(option) || advised.includes(option), 2],
    ];
    const shared = new Set(wordsOf(`${key} ${option} ${field.label}`).filter((word) => !COMMON.includes(word) && wordsOf(statement).includes(word))).size;
    const hints = items.length > 0 && ["invalid", "too_large"].includes(problem.code) ? shared : 0;
    return evidence.reduce((sum, [applies, points]) => sum + (applies ? points : 0), hints);
  };
  const best = Math.max(1, ...fields.map(weight));
  return fields.find((field) => weight(field) === best);
}

/** Replaces options by the labels of their fields, and drops advice that the form cannot follow. Text that the user typed stays as it is. */
export function inFormWords(message: string, fields: Field[], values: Values = {}): string {
  const typed = Object.values(values).flatMap(tokensOf);
  const fieldOf = (option: string) => fields.find((field) => (field.option ?? field.key) === option);
  const reword = (text: string) => text.replace(OPTION_IN_USE, (whole, verb: string | undefined, option: string, value: string | undefined) => {
    const field = fieldOf(option);
    if (typed.includes(`--${option}`)) {
      return whole;
    }
    const isSwitch = field?.kind === "flag" || field?.kind === "switch";
    const action = verb === undefined ? "" : verb === "omit" ? "clear " : isSwitch ? `turn ${value === "off" ? "off" : "on"} ` : "set ";
    const state = (value === "on" || value === "off") && (verb === undefined || !isSwitch) && verb !== "omit" ? ` ${value}` : "";
    return `${action}“${field?.label ?? option.replaceAll("-", " ")}”${state}`;
  }).replace(/\b[a-z]+(?:_[a-z]+)+\b/g, (key) => (typed.includes(key) ? key : fields.filter((f) => f.key === key).map((f) => `“${f.label}”`)[0] ?? key));
  const clauses = clausesOf(message).flatMap((clause, i) => {
    const instead = i > 0 ? IN_CONSOLE.find(([pattern]) => pattern.test(clause))?.[1] : undefined;
    const isUseless = i > 0 && (ONLY_LOOKS.test(clause) || (optionsIn(clause).length > 0 && !optionsIn(clause).some(fieldOf)));
    const text = clause.replace(/^use --[a-z-]+ (?=\S*[\d:]\S*$)/, "enter ").replace(/^(--[a-z-]+) of an? [a-z ]+? must/, "$1 must")
      .replace("with --reviewers, because", "with access on request, because");
    return instead ?? (isUseless ? [] : text.split("`").map((part, k) => (k % 2 === 0 ? reword(part) : part)).join("`"));
  });
  return clauses.map((text) => `${text.replace(/^[a-z]+\b(?![\w.@/:-])/, (word) => (word.length > 2 && typed.includes(word) ? word : word[0]!.toUpperCase() + word.slice(1))).replace(/\.$/, "")}.`).join(" ");
}

const refusedStep = (problem: Problem, steps: Step[]): Step | undefined => steps[problem.more.index ?? (steps.length === 1 ? 0 : -1)];

/** `values` holds what the user entered or changed. `key` is absent if the refusal concerns no single field. */
export function placeRefusal(problem: Problem, fields: Field[], values: Values, steps: Step[] = []): { key?: string; problem: Problem } {
  if ([problem.code, problem.more.reason ?? ""].some((name) => GENERAL.test(name))) {
    return { problem };
  }
  const step = refusedStep(problem, steps);
  const field = concernedField(problem, fields, values, step);
  const name = problem.more.pointer?.split("/").at(-1) ?? field?.key;
  const message = field !== undefined && problem.message.startsWith(`${name} must`) ? `“${field.label}”${problem.message.slice(name!.length)}`
    : field?.key === "name" ? problem.message.replace(/^a pool name/, "the name") : problem.message; // A subnet has a pool of its own name.
  const item = steps.length > 1 && step?.item !== undefined && !tokensOf(message).includes(step.item.toLowerCase()) ? `For ${step.item}: ` : "";
  return { ...(field === undefined ? {} : { key: field.key }), problem: new Problem(problem.code, item + inFormWords(message, fields, values), problem.more) };
}

/** A batch reports only its first refusal. This repeats `check` without the refused items, and names the others that have the same fault. */
export async function furtherRefusals(problem: Problem, steps: Step[], check: (steps: Step[]) => Promise<unknown>): Promise<string> {
  const first = refusedStep(problem, steps);
  const items: string[] = [];
  let [refused, rest] = [first, steps];
  while (refused?.item !== undefined && refused.field === first?.field) {
    const { item, field } = refused;
    items.push(item);
    rest = rest.filter((step) => step.item !== item || step.field !== field);
    const next = rest.some((step) => step.field === field) ? await check(rest).then(() => null, asProblem) : null;
    refused = next?.code === problem.code && next.more.reason === problem.more.reason ? refusedStep(next, rest) : undefined;
  }
  return items.length > 1 ? ` The same applies to ${list(items.slice(1))}.` : "";
}

/** The error of a value that the browser can detect without the cluster. */
export function errorOf(field: Field, value: string): string | undefined {
  const text = value.trim();
  if (field.kind === "list" ? splitItems(text).length === 0 : text === "") {
    return field.required === true ? "This field is required." : field.missing || undefined;
  }
  return field.kind === "number" && !/^0*[1-9]\d{0,8}$/.test(text) ? "Enter a whole number from 1 to 999999999." : field.validate?.(text);
}
