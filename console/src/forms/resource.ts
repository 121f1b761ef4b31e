/** Forms that publish and edit resources. An organization administrator gets only the fields of a self-service resource. */
import { h } from "preact";
import { at } from "../api/acts";
import { optional, reads } from "../api/reads";
import type { Node, Person, Pool, Resource } from "../api/types";
import { accountKindOf, fullName, hasStatements } from "../api/ways";
import { count, durationOption, list } from "../base/format";
import { accessChanges, selectingGrants } from "./coverage";
import { apiDuration, command, editStep, form, isClusterAdmin, onOff, sentences, type Choice, type Field, type Input, type Step, type Values } from "./form";
import { recordingEffect } from "./grant";
import { suggest } from "./suggestions";
import { parseTarget, servingNodes, targetFields } from "./target";

const PROTOCOLS = ["ssh", "http", "https", "rdp", "vnc", "postgres", "mysql", "kubernetes", "tcp"];
const PLAIN_WEB = ["http", "grafana", "prometheus", "elasticsearch"];
const WITH_CREDENTIAL = [...PLAIN_WEB, "vnc"];
const RECORDED = ["ssh", "rdp", "vnc"];

/** A URL's scheme replaces the protocol, unless the protocol is a more specific name for it, as grafana is for http. */
function protocolOf(value: (key: string) => string): string {
  const scheme = parseTarget(value("target_ref")).protocol;
  const specific = scheme === "http" ? PLAIN_WEB : scheme === "https" ? ["kubernetes"] : scheme === "mysql" ? ["mariadb"] : [];
  return scheme === "" || specific.includes(value("protocol")) ? value("protocol") : scheme;
}

/** The credential and the recording mode. Kubernetes and databases can be recorded only if the serving node logs in. */
export function loginFields(protocol: string, value: (key: string) => string, existing?: Resource): (Field | false)[] {
  const isProxied = hasStatements({ protocol });
  const hint = protocol === "kubernetes" ? "The token with which the serving node impersonates users: `file:NAME`, `exec:NAME` or `pod:serviceaccount`."
    : "The secret with which the serving node logs in: `file:NAME` or `exec:NAME`.";
  return [
    (isProxied || WITH_CREDENTIAL.includes(protocol) || (existing?.credential_ref ?? "") !== "") &&
    { key: "credential_ref", option: "credential", label: "Credential", cleared: "none", advanced: !isProxied,
      hint: isProxied ? `${hint} Without it, users log in themselves, and ${accountKindOf({ protocol })}s and recording are not available.` : hint },
    (isProxied || RECORDED.includes(protocol) || existing?.record != null) &&
    { key: "record", option: "record", label: "Session recording for all users", cleared: "off", advanced: !isProxied,
      choices: [["", "As each grant specifies"], ["try", "Record if possible"], ["must", "Required"]],
      validate: () => (isProxied && value("credential_ref") === "" ? "Recording needs a credential, because the client's encryption otherwise hides the session." : undefined) },
  ];
}

export const loginEffects = (input: Input): string[] => sentences(
  input.text("credential_ref") !== "" && `The serving node logs in with the secret ${input.text("credential_ref")}.`, recordingEffect(input));

/** A setting that the resource has stays visible after a change of protocol, so that the user can clear the setting. */
function webSettings(protocol: string, existing?: Resource): (Field | false)[] {
  const [isPlain, isHttps] = [PLAIN_WEB.includes(protocol), protocol === "https"];
  return [
    (isPlain || existing?.identity === true) && { key: "identity", option: "identity", kind: "switch", label: "Send the user's identity to the application",
      hint: "Adds the headers `X-Rap-User`, `X-Rap-Teams` and `X-Rap-Jwt`.", advanced: true },
    (isHttps || (existing?.tls_verify ?? "") !== "") && { key: "tls_verify", option: "tls-verify", label: "Verify the target's certificate", cleared: "none",
      placeholder: "not verified", hint: "Enter `ca`, or the certificate's SHA-256 fingerprint.", advanced: true },
    (isPlain || isHttps || (existing?.sso_callbacks ?? "") !== "") && { key: "sso_callbacks", option: "sso-callback", label: "SSO callback paths", cleared: "none",
      hint: "Paths to which the application's identity provider may post a login form, such as `/saml/acs`. Separate them only with commas.", advanced: true },
  ];
}

export const delegatedPools = (pools: Pool[]): Pool[] => pools.filter((pool) => (pool.targets ?? []).length > 0);

/** `existing` is absent for a new resource. */
function settings(value: (key: string) => string, person: Person, pools: Pool[], nodes: Node[], existing?: Resource): (Field | false)[] {
  const isSelfService = existing === undefined ? !isClusterAdmin(person) : existing.self_service === true;
  const offered = isSelfService ? delegatedPools(pools).filter((p) => existing === undefined || p.organization_id === existing.organization_id) : pools;
  const ranges = offered.find((pool) => pool.name === value("pool"))?.targets ?? [];
  const poolChoices = offered.map((pool): Choice => [pool.name, pool.title ?? pool.name]);
  const hasNode = !isSelfService && value("pool") === "";
  const protocol = protocolOf(value);
  const isStored = existing !== undefined && value("target_ref") === (existing.target_ref ?? "") && value("node") === (existing.node_name ?? "");
  return [
    { key: "protocol", option: "protocol", label: "Protocol", required: true, normalize: () => protocol, ...(protocol === value("protocol")
      ? { suggest: suggest.among(PROTOCOLS), hint: `Such as ${PROTOCOLS.join(", ")}.` }
      : { required: false, kind: "custom", render: ({ control }) => h("input", { ...control, value: protocol, readOnly: true }), hint: "The target's URL sets the protocol." }) },
    (isSelfService || pools.length > 0) && { key: "pool", ...(hasNode ? {} : { option: "pool" }), label: "Pool", required: isSelfService,
      choices: isSelfService ? poolChoices : [["", "None: one node serves the resource"], ...poolChoices] },
    hasNode && { key: "node", option: "node", label: "Serving node", required: true, suggest: suggest.nodes },
    ...targetFields(value, { label: "Target", placeholder: "HOST:PORT or a URL", required: isSelfService || protocol === "tcp" || (existing?.target_ref ?? "") !== "",
      hint: isSelfService ? `An address within ${list(ranges) || "the ranges of the pool"}.`
        : existing === undefined && protocol !== "tcp" ? "Leave this empty for a service on the serving node itself, at the standard port." : "The address that the serving node connects to." },
    { node: hasNode ? nodes.find((n) => n.name === value("node")) : undefined, mayBeLocal: !isSelfService, protocol, isStored }),
    person.can.includes("resource.label") && { key: "labels", ...(existing === undefined ? { option: "label" } : {}), kind: "list", label: "Labels",
      hint: "Grants can select the resource by labels such as `env=staging, tier=web`." },
    { key: "purpose", label: "Description", hint: "Users see this line in My services." },
    ...(isSelfService ? [] : loginFields(protocol, value, existing)),
    !isSelfService && (protocol === "rdp" || existing?.legacy_rdp_allowed === true) && { key: "legacy_rdp_allowed", option: "allow-legacy-rdp", kind: "switch",
      label: "Allow RDP without TLS", hint: "Such a login can expose the password.", advanced: true },
    ...webSettings(protocol, existing),
    person.can.includes("resource.check") && { key: "every", label: "Health check interval", advanced: true,
      hint: "A duration from 2s to 1h. Leave this empty for no health check." },
  ];
}

/** The description and the health check have commands of their own. Unlike `name`, `id` cannot also match an organization's resource. */
function followUps(input: Input, name: string, id: string): Step[] {
  const [purpose, every] = [input.text("purpose"), input.text("every")];
  const steps: Step[] = [
    { command: command("resource set", [name], ["--description", purpose]), request: ["POST", at("resources", id, "/purpose"), { purpose }], field: "purpose" },
    { command: command("resource set", [name], ["--check", every === "" ? "off" : every]),
      request: ["POST", at("resources", id, "/check"), every === "" ? { off: true } : { every: apiDuration(every) }], field: "every" },
  ];
  return steps.filter((step) => input.changed(step.field!));
}

/** Sends only the differences, so that a concurrent change of another label is kept. */
function labelStep(input: Input, name: string, id: string): Step[] {
  const keyOf = (label: string) => label.split("=")[0];
  const kept = input.items("labels").map(keyOf);
  const labels = [...input.added("labels"), ...input.removed("labels").map(keyOf).filter((key) => !kept.includes(key)).map((key) => `${key}-`)];
  return labels.length === 0 ? []
    : [{ command: command("resource label", [name, ...labels]), request: ["POST", at("resources", id, "/labels"), { labels }], field: "labels" }];
}

/** The values of a resource's form that decide which grants cover it. */
export const coveredAs = (input: Input) =>
  ({ protocol: input.text("protocol").toLowerCase(), target_ref: input.text("target_ref"), credential_ref: input.text("credential_ref"), labels: input.items("labels") });

/** `organization` restricts the form to the pools of that organization, and `initial` prefills it. */
export const createResource = (organization?: string, initial: Values = {}) => form({
  method: "resource.create", button: "Create a resource", title: "Create a resource", verb: "Create",
  reads: { pools: optional(reads.pools), grants: selectingGrants, nodes: servingNodes },
  layout: (answers, person) => {
    const pools = (answers.pools?.items ?? []).filter((pool) => organization === undefined || pool.organization_id === organization);
    return {
      initial: isClusterAdmin(person) ? { protocol: "ssh", organization_id: organization ?? "", ...initial } : { protocol: "https", pool: delegatedPools(pools)[0]?.name ?? "" },
      fields: (value) => [
        { key: "name", label: "Name", required: true },
        ...settings(value, person, pools, answers.nodes?.items ?? []),
        isClusterAdmin(person) && { key: "organization_id", option: "org", label: "Organization", suggest: suggest.organizations, advanced: true },
      ],
      plan: (input) => {
        const { body, words } = input.options();
        const name = input.text("name").toLowerCase();
        const pool = pools.find((p) => p.name === input.text("pool"));
        const owner = isClusterAdmin(person) ? input.text("organization_id") : pool?.organization_id ?? "";
        const server = pool === undefined ? `The node ${input.text("node")}` : `The pool ${pool.title ?? pool.name}`;
        const qualified = owner === "" ? name : `${owner}/${name}`;
        const gains = accessChanges(answers.grants, null, { ...coveredAs(input), name, organization_id: owner, self_service: !isClusterAdmin(person) });
        return {
          effects: sentences(
            `${server} connects users of ${qualified} to ${input.text("target_ref") || `its own ${input.text("protocol")} port`}.`,
            ...(gains.length > 0 ? gains : ["Users need a grant for the resource."]),
            ...loginEffects(input),
            input.isOn("legacy_rdp_allowed") && "Browsers may log in without TLS, which can expose the password.",
            input.isOn("identity") && "The application receives each user's name and teams.",
            input.text("protocol") === "https" && `The reverse proxy ${input.text("tls_verify") === "" ? "does not verify" : "verifies"} the target's certificate.`,
            input.text("every") !== "" && `The target is checked every ${input.text("every")}.`),
          steps: [
            { command: command("resource create", [name], words), request: ["POST", "/v1/resources", { name, ...body }] },
            ...followUps(input, qualified, `${owner}/${name}`),
          ],
          did: `created ${qualified}`, about: name,
        };
      },
    };
  },
});

export const editResource = (r: Resource) => form({
  method: "resource.set", button: "Edit", title: `Edit ${fullName(r)}`, verb: "Save",
  reads: { pools: optional(reads.pools), open: reads.open, grants: selectingGrants, nodes: servingNodes },
  layout: ({ pools, open, grants, nodes }, person) => ({
    current: {
      protocol: r.protocol, pool: r.egress_pool_name ?? "", node: r.node_name ?? "", target_ref: r.target_ref ?? "", purpose: r.purpose ?? "",
      local_allowed: onOff(r.local_allowed), credential_ref: r.credential_ref ?? "", legacy_rdp_allowed: onOff(r.legacy_rdp_allowed),
      identity: onOff(r.identity), tls_verify: r.tls_verify ?? "", sso_callbacks: r.sso_callbacks ?? "",
      record: r.record ?? "", every: durationOption(r.check_interval_ms), labels: (r.labels ?? []).join(", "),
    },
    fields: (value) => settings(value, person, pools?.items ?? [], nodes?.items ?? [], r),
    plan: (input) => {
      const name = fullName(r);
      const sessions = open.items.filter((s) => s.resource_id === r.id).length;
      const closes = ["target_ref", "protocol", "identity", "tls_verify", "sso_callbacks"].some((key) => input.changed(key)) ||
        (input.changed("record") && input.text("record") === "must") ||
        (input.changed("local_allowed") && !input.isOn("local_allowed"));
      return {
        effects: sentences(...input.differences(),
          ...accessChanges(grants, r, { ...r, ...coveredAs(input), ...(!input.has("labels") && { labels: r.labels ?? [] }), ...(input.changed("credential_ref") && { credential_ignored: false }) }),
          closes && `The open sessions of the resource close. There ${sessions === 1 ? "is" : "are"} ${count(sessions, "open session")}.`),
        steps: [...editStep(input, "resource set", [name], "PATCH", at("resources", r.id)), ...labelStep(input, name, r.id), ...followUps(input, name, r.id)],
        did: `changed ${name}`, about: r.name, danger: closes && sessions > 0,
      };
    },
  }),
});
