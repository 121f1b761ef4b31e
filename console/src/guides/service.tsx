/** Adds a database, a Kubernetes cluster or a web application with its grants and a health check, and tests a connection to it. */
import type { ComponentType } from "preact";
import { useState } from "preact/hooks";
import { accountsIn } from "../api/access";
import { at } from "../api/acts";
import { optional, reads } from "../api/reads";
import type { Cluster, Node, Resource } from "../api/types";
import { commandFor, databaseClient, hasStatements, pageOf } from "../api/ways";
import { href } from "../base/address";
import { word } from "../base/format";
import { accountTerms } from "../forms/accounts";
import { accessChanges, selectingGrants } from "../forms/coverage";
import { command, form, sentences, type Field } from "../forms/form";
import { coveredAs, loginEffects, loginFields } from "../forms/resource";
import { suggest } from "../forms/suggestions";
import { isLoopback, parseTarget, servingNodes, targetFields } from "../forms/target";
import { Command } from "../parts/command";
import { With } from "../parts/page";
import { usePerson } from "../parts/signed_in";
import { Words } from "../parts/words";
import { ACCESS_FIELDS, accessEffect, grantSteps, initialAccess } from "./access";
import { ConnectionSteps, TestAgain, useConnection } from "./connection";
import { get, Proof, Step, useObserved } from "./proof";

interface Ready {
  resource: Resource;
  login: string; // The groups or roles of the new grants.
  mayOpen: boolean;
  needsDatabase: boolean; // The role has no default database.
}

interface Kind {
  noun: string;
  protocols: string[]; // The first one is the default.
  schemes?: string[]; // The schemes of a URL, if they are not the protocols.
  choice?: Field; // Selects the protocol, unless the address is a URL.
  address: Omit<Field, "key">;
  Usage: ComponentType<Ready>;
}

/** The only node, or else the only node that is not an authority. */
function obviousNode(nodes: Node[]): string {
  const active = nodes.filter((n) => n.membership_status === "active");
  const candidates = active.length === 1 ? active : active.filter((n) => n.authority !== true);
  return candidates.length === 1 ? candidates[0]!.name : "";
}

const addService = (kind: Kind) => form({
  method: "resource.check", button: `Add a ${kind.noun}`, title: `Add a ${kind.noun}`, verb: "Add and check",
  reads: { nodes: servingNodes, grants: selectingGrants },
  layout: ({ nodes, grants }, person) => ({
    initial: { node: nodes?.next_cursor === null ? obviousNode(nodes.items) : "", ...initialAccess(person) },
    fields: (value) => {
      const { protocol } = parseTarget(value("target_ref"));
      const { schemes = kind.protocols } = kind;
      const validate = () => (protocol === "" || schemes.includes(protocol) ? undefined : `The URL must begin with ${schemes.join(":// or ")}://.`);
      const usual = { protocol: kind.protocols[0]! };
      const { label, unset, hint } = accountTerms(usual);
      return [
        { key: "name", label: "Name", required: true },
        ...targetFields(value, { ...kind.address, required: true, validate }, { node: nodes?.items.find((n) => n.name === value("node")), mayBeLocal: !isLoopback(parseTarget(value("target_ref"))), ...usual }),
        protocol === "" && kind.choice !== undefined && kind.choice,
        { key: "node", option: "node", label: "Serving node", required: true, suggest: suggest.nodes, hint: `A node that can reach the ${kind.noun}.` },
        ...(hasStatements(usual) ? loginFields(usual.protocol, value) : []),
        ...ACCESS_FIELDS,
        hasStatements(usual) && value("credential_ref") !== "" && { key: "login", kind: "list", label, placeholder: unset, hint },
        { key: "labels", option: "label", kind: "list", label: "Labels", placeholder: "env=staging, tier=db", advanced: true },
      ];
    },
    plan: (input) => {
      const name = input.text("name").toLowerCase();
      const protocol = (kind.schemes === undefined && parseTarget(input.typed("target_ref")).protocol) || input.text("protocol") || kind.protocols[0]!;
      const login = input.items("login").join(",");
      const terms = accountTerms({ protocol });
      const isLocal = isLoopback(parseTarget(input.typed("target_ref")));
      const options = input.options();
      const body = isLocal ? { ...options.body, local_allowed: true } : options.body;
      const words = isLocal ? [...options.words, "--allow-local", "on"] : options.words;
      return {
        effects: sentences(
          `The node ${input.text("node")} connects users of ${name} to ${input.text("target_ref")}, and checks that address every 30 seconds.`,
          isLocal && `The ${kind.noun} is on that node itself and sees these connections as local, so check that it does not trust local clients.`,
          ...loginEffects(input),
          accessEffect(input, name),
          login !== "" && `${terms.access(input.items("login"))} is available always.`,
          ...accessChanges(grants, null, { ...coveredAs(input), name, protocol }),
          protocol === "https" && "The reverse proxy does not verify the application's certificate. You can change that on the resource's page."),
        steps: [ // The slash excludes an organization's resource of the same name.
          { command: command("resource create", [name], ["--protocol", protocol, ...words]), request: ["POST", "/v1/resources", { name, protocol, ...body }], field: "name" },
          { command: command("resource set", [name], ["--check", "30s"]), request: ["POST", at("resources", `/${name}`, "/check"), {}] },
          ...grantSteps(input, { resource: `/${name}`, ...(login === "" ? {} : { [terms.key]: login }) }, ["--resource", name, ...(login === "" ? [] : [`--${terms.option}`, login])]),
        ],
        did: `added ${name}`, about: name,
        outcome: ([created], { close }) => <ServiceProof kind={kind} login={login} id={String(created!.id)} name={name} close={close} />,
      };
    },
  }),
});

function ServiceProof({ kind, login, id, name, close }: { kind: Kind; login: string; id: string; name: string; close: () => void }) {
  const [created, problem] = useObserved((device) => get(device, reads.resource(id)), () => true);
  const [corrected, setCorrected] = useState<Resource | null>(null);
  const resource = corrected ?? created ?? undefined;
  const connection = useConnection(resource, accountsIn(login || null));
  const { state, checks, mayOpen } = connection;
  const isUsable = state === "works" || state === "unproven";
  return (
    <Proof title={state === "works" ? `${name} is reachable.` : state === "fails" ? `${name} was added, but does not work yet.` : `${name} was added.`} problem={problem ?? connection.problem}
      acts={<>
        <TestAgain connection={connection} />
        <button type="button" class={isUsable ? "primary" : ""} onClick={close}>{isUsable ? "Done" : "Close"}</button>
      </>}>
      <ol class="observed" aria-live="polite">
        <Step state="done" title={`Published as the resource ${name}`} />
        {resource !== undefined && <>
          <ConnectionSteps resource={resource} connection={connection} what={resource.target_ref ?? ""} advice={`Correct the address, or start the ${kind.noun}.`} changed={setCorrected} />
          {isUsable && <kind.Usage resource={resource} login={login} mayOpen={mayOpen} needsDatabase={checks.some((c) => c.reason === "login_needs_database")} />}
        </>}
      </ol>
    </Proof>
  );
}

const NO_ACCESS = <p>You have no access yourself.</p>;

function DatabaseUsage({ resource: r, login, mayOpen, needsDatabase }: Ready) {
  const hasCredential = (r.credential_ref ?? "") !== "";
  const client = hasCredential ? databaseClient(r, login.split(",")[0]) : r.protocol === "mysql" ? "mysql --protocol=tcp -u USER -p" : "psql -U USER";
  return (
    <Step state="done" title="Connect with the client">
      <p>Run the database's own client through RAP. {hasCredential ? "The serving node supplies the password." : "The database asks for its password as usual."}</p>
      <Command wide text={`rap connect ${word(r.name)} -- ${client}${needsDatabase ? " -d DATABASE" : ""}`} />
      <p>For other programs, forward a local port.</p>
      <Command wide text={`rap connect ${word(r.name)}`} />
      {!mayOpen && NO_ACCESS}
    </Step>
  );
}

const KubernetesUsage = ({ resource: r, mayOpen }: Ready) => (
  <Step state="done" title="Connect with the client">
    {(r.credential_ref ?? "") === "" ? <><p>Forward a local port, and use your own kubeconfig with it.</p><Command wide text={`rap connect ${word(r.name)}`} /></> : (
      <>
        <p>Kubernetes RBAC must bind roles to the users or groups, which have the prefix <code>rap:</code>.</p>
        <Command wide text={commandFor({ ...r, impersonates: true })} />
        <p>For other programs, print a kubeconfig.</p>
        <Command wide text={`rap kubeconfig ${word(r.name)}`} />
      </>
    )}
    {!mayOpen && NO_ACCESS}
  </Step>
);

function WebUsage({ resource: r, mayOpen }: Ready) {
  const { pages } = usePerson();
  const page = pageOf(r, pages);
  if (page !== null) {
    return (
      <Step state="done" title={`Served at ${page}`}>
        {mayOpen ? <a class="button" href={page} target="_blank" rel="noopener">Open application</a> : NO_ACCESS}
      </Step>
    );
  }
  return pages != null ? (
    <Step state="missing" title="The name cannot be part of a web address">
      <p>An ingress node serves only names of letters, digits and single hyphens. Add the application under such a name, or use the client.</p>
      <Command wide text="rap proxy" />
    </Step>
  ) : <With reads={{ cluster: optional(reads.cluster) }}>{({ cluster }) => <Ingress cluster={cluster} />}</With>;
}

/** Only the console of an ingress node can sign a browser in to an application. */
const Ingress = ({ cluster }: { cluster: Cluster | null }) => cluster?.ingress_url != null ? (
  <Step state="done" title="Served by the ingress node">
    <p>Sign in to the console at the ingress node, and open the application on My services.</p>
    <a class="button" href={new URL(href("mine"), cluster.ingress_url).href} target="_blank" rel="noopener">Open the ingress</a>
  </Step>
) : (
  <Step state="missing" title="Browsers need an ingress node">
    <IngressProblems states={(cluster?.ingress ?? []).filter((state) => !state.startsWith("role: "))} />
    <p>Until then, users can open the application through the client.</p>
    <Command wide text="rap proxy" />
  </Step>
);

/** Each state has the form "NODE: TOPIC: TEXT". */
const IngressProblems = ({ states }: { states: string[] }) => states.length === 0 ? (
  <>
    <p>The cluster has none. Assign the role to a node, and get an HTTPS certificate under Settings.</p>
    <Command wide text="rap node role add NODE web-ingress" />
  </>
) : <>{states.map((state) => <p key={state}><Words text={state.replace(/^(\S+): (?:[a-z-]+: )?(.*)$/s, "The ingress node $1 is not open: $2.")} /></p>)}</>;

export const addDatabase = addService({
  noun: "database", protocols: ["postgres", "mysql"], Usage: DatabaseUsage,
  choice: { key: "protocol", label: "Engine", choices: [["", "PostgreSQL"], ["mysql", "MySQL or MariaDB"]] },
  address: { label: "Address", placeholder: "db.internal:5432", hint: "The host and port, without a user or password." },
});

export const addKubernetes = addService({
  noun: "Kubernetes cluster", protocols: ["kubernetes"], schemes: ["https"], Usage: KubernetesUsage,
  address: { label: "API server", placeholder: "https://10.0.0.5:6443", hint: "The address at which the serving node reaches the API server." },
});

export const addWebApplication = addService({
  noun: "web application", protocols: ["http", "https"], Usage: WebUsage,
  address: { label: "URL", placeholder: "http://wiki.internal:8080", hint: "The address at which the serving node reaches the application." },
});
