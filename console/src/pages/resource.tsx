/** One resource or subnet: its settings, and the users who have access to it. */
import { deleteResource } from "../api/acts";
import { reads } from "../api/reads";
import type { Resource, Who } from "../api/types";
import { fullName, hasStatements } from "../api/ways";
import { here, href } from "../base/address";
import { count, durationOption, word } from "../base/format";
import { accountTerms } from "../forms/accounts";
import { FormButton, PermittedAct } from "../forms/dialog";
import { isClusterAdmin } from "../forms/form";
import { createGrant } from "../forms/grant";
import { editResource } from "../forms/resource";
import { Facts } from "../parts/facts";
import { Labels, nameHosts, shownLabels } from "../parts/labels";
import { useLongList } from "../parts/long_list";
import { Empty, Head, Section, With } from "../parts/page";
import { ResourceStatus, statusMeaning } from "../parts/resource_cells";
import { usePerson } from "../parts/signed_in";
import { Table } from "../parts/table";
import { CheckAccessLink, LastRefusal, useRefusal } from "../why/last_refusal";
import { ListedState, listedConditions, troubleOf, type Listed } from "../why/listed_access";
import { Subnet } from "./subnet";

const HTTP_PROTOCOLS = ["http", "grafana", "prometheus", "elasticsearch"];

/** A cause may quote the target, so it is shown as plain text. */
function failingNodes(r: Resource) {
  const nodes = (r.failing_nodes ?? []) as { node_name: string; detail: string }[];
  return nodes.length === 0 ? r.health_detail
    : nodes.map((n) => <div key={n.node_name}><a href={href("nodes", n.node_name)}>{n.node_name}</a>: {n.detail}</div>);
}

export function ResourcePage() {
  const { id } = here();
  return (
    <With reads={{ resource: reads.resource(id) }}
      missing={<Empty alone title={`Resource ${id} not found`} command="rap resource list">The resource may have been deleted. <a href={href("resources")}>List all resources</a></Empty>}>
      {({ resource }) => (
        <>
          {resource.protocol === "network" ? <Subnet id={resource.id} name={fullName(resource)} /> : <Service of={resource} />}
          <Access of={resource} />
          <p class="foot"><a href={href("audit", "", { resource: fullName(resource) })}>Audit events of {fullName(resource)}</a><SearchLink of={resource} /></p>
        </>
      )}
    </With>
  );
}

const SearchLink = ({ of: r }: { of: Resource }) => usePerson().can.includes("session.statements") && hasStatements(r) &&
  <a href={href("statements", "", { resource: fullName(r), since: new Date(new Date().setHours(0, 0, 0, 0)).toISOString() })}>Search today's recordings</a>;

function Service({ of: r }: { of: Resource }) {
  const mayChange = isClusterAdmin(usePerson()) || r.self_service === true;
  return (
    <>
      <p class="path"><a href={href("resources")}>Resources</a></p>
      <Head title={fullName(r)} command={`rap resource show ${word(fullName(r))}`}
        acts={<>
          <CheckAccessLink of={{ resource: fullName(r) }} />
          {mayChange && <><FormButton form={editResource(r)} /><PermittedAct act={deleteResource(r.organization_id, r.name)} /></>}
        </>}>
        {r.purpose ?? undefined}
      </Head>
      <LastRefusal key={r.id} of={{ resource: r.id }} />
      <Facts of={[
        ["Protocol", r.protocol],
        ["Status", <><ResourceStatus of={r} /> <span class="note">{statusMeaning(r)}</span></>],
        ["Failing nodes", r.status === "failing" && failingNodes(r)],
        ["Offline nodes", (r.offline_nodes ?? []).length > 0 && r.offline_nodes?.map((name) => <div key={name}><a href={href("nodes", name)}>{name}</a></div>)],
        ["Serving node", r.node_name != null && <a href={href("nodes", r.node_name)}>{r.node_name}</a>],
        ["Pool", r.egress_pool_name],
        ["Target", r.target_ref],
        ["Labels", shownLabels(r.labels).length > 0 && <Labels of={r.labels} />],
        ["Session recording", r.record != null && (r.record === "must" ? "required for all users" : "if possible, for all users")],
        ["Credential", r.credential_ignored === true ? `${r.credential_ref} is ignored, because an earlier release stored it. Remove it and set it again.` : r.credential_ref],
        ["Identity headers", r.identity === true ? `on, with keys at /v1/jwks/${r.id}` : HTTP_PROTOCOLS.includes(r.protocol) && "off"],
        ["TLS verification", r.protocol === "https" && (r.tls_verify ?? "none")],
        ["SSO callbacks", r.sso_callbacks],
        ["RDP without TLS", r.legacy_rdp_allowed === true && "allowed"],
        ["Health check", r.check_interval_ms == null ? "off" : `every ${durationOption(r.check_interval_ms)}${r.health_note == null ? "" : ` (${r.health_note})`}`],
      ]} />
    </>
  );
}

/** A user appears once for each grant that gives them access. */
function Access({ of: resource }: { of: Resource }) {
  const name = fullName(resource);
  const [read, more] = useLongList(reads.who(resource.id));
  const trouble = troubleOf(resource.id, resource.status, useRefusal({ resource: resource.id }));
  const listed = (row: Who): Listed => ({ row, user: row.login, resource: name, trouble });
  return (
    <With reads={{ who: read }}>
      {({ who }) => (
        <Section title={`Access to ${name}`} note={<>
          {count(new Set(who.items.map((w) => w.login)).size, "user")}{who.next_cursor !== null && " shown"} <FormButton form={createGrant({ resource: name })} />
        </>}>
          <Table label={`Access to ${name}`} rows={who.items} partial={who.next_cursor !== null} id={(w) => `${w.login} ${w.grant_id}`}
            empty={<p class="none">No user has access.</p>} columns={[
              { name: "User", cell: (w) => <strong>{w.login}</strong>, under: (w) => [w.team_name ?? "direct grant", listedConditions(listed(w))].filter(Boolean).join(", ") },
              { name: "Granted through", wide: true, cell: (w) => w.team_name == null ? "direct grant" : <a href={href("teams", w.team_name)}>{w.team_name}</a> },
              { name: "Resource", wide: true, cell: (w) => nameHosts(w.resource_name ?? "", () => resource.name) },
              { name: "State", cell: (w) => <ListedState {...listed(w)} /> },
              { name: "Conditions", wide: true, cell: (w) => listedConditions(listed(w)) },
              { name: accountTerms(resource).label, end: true, cell: (w) => w.ssh_logins },
            ]} />
          {more(who)}
        </Section>
      )}
    </With>
  );
}
