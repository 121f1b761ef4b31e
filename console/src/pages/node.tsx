/** One node: is it well, what does it do, who decided what about it? */
import { disableNode, enableNode, revokeNode, type Act } from "../api/acts";
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { optional, reads } from "../api/reads";
import type { Alert, AuditEvent, Node, Page, Resource, Session } from "../api/types";
import { here, href } from "../base/address";
import { blocks, duration, exact, since } from "../base/format";
import { Checks } from "../parts/checks";
import { Command } from "../parts/command";
import { ActButton } from "../parts/deciding";
import { Desktops, isDesktop } from "../parts/desktops";
import { LoadFacts } from "../parts/load";
import { Empty, Head, Section, With } from "../parts/page";
import { Services } from "../parts/services";
import { isUnwell, lacksSshAnchor, State } from "../parts/state";
import { Timeline } from "../parts/timeline";
import { Words } from "../parts/words";
import { Does } from "./node_does";

const EVENTS_SHOWN = 8;

export function NodePage() {
  const { id } = here();
  // A search for the node's name finds its resources, so the page does not download those of the whole cluster.
  const found = useReads({ node: reads.node(id) });
  const served = reads.allResourcesLike(found === null || found instanceof Problem ? id : found.node.name);
  return (
    <With missing={<NotFound name={id} />} reads={{
      node: reads.node(id), audit: reads.audit({ node: id }),
      roles: reads.roles({ node: id }), services: reads.services(id), organizations: optional(reads.organizations),
      kinds: reads.roleKinds, alerts: optional(reads.alerts("open")), resources: optional(served), open: optional(reads.open),
    }}>
      {({ node, audit, roles, services, organizations, kinds, alerts, resources, open }) => {
        const leadsTo = (resources?.items ?? []).filter((r) => r.node_id === node.id);
        const used = (open?.items ?? []).filter((s) => [s.egress_node_id, s.entry_node_id].includes(node.id));
        const group = node.group_name;
        return (
          <>
            <p class="path"><a href={href("nodes")}>Nodes</a>{group != null && <> / <a href={href("nodes", "", { group })}>{group}</a></>}</p>
            <Head title={node.name} command={`rap node show ${node.name}`}
              acts={actsOn(node, leadsTo, used).map((act) => <ActButton key={act.verb} act={act} />)}>
              <Sentence node={node} />
            </Head>
            <WhatHelps alerts={(alerts?.items ?? []).filter((a) => a.subject_id === node.id)} />
            <div class="columns">
              <div>
                <Section title="Health"><ChecksOf node={node} audit={audit} /></Section>
                <Section title="Services and workloads"><Services services={services.items} /></Section>
                <Section title="Roles and resources">
                  <Does node={node} kinds={kinds.items} roles={roles.items} organizations={organizations?.items ?? []} resources={leadsTo} sessions={used} />
                  {[...new Set(leadsTo.map((r) => r.protocol).filter(isDesktop))].map((kind) => <Desktops key={kind} node={node} kind={kind} />)}</Section>
              </div>
              <div>
                <Section title="Recent activity" note={<a href={href("audit", "", { node: node.name })}>Audit log</a>}>
                  <Timeline events={audit.items.filter((e) => e.event_type !== "health_changed").slice(0, EVENTS_SHOWN)} />
                </Section>
                <Section title="Load"><LoadFacts load={node.load} /></Section>
                <Section title="Details"><Facts node={node} /></Section>
              </div>
            </div>
          </>
        );
      }}
    </With>
  );
}

/** Its changes of health are among its last events, unless there are more of those than a page has. */
function ChecksOf({ node, audit }: { node: Node; audit: Page<AuditEvent> }) {
  const more = useReads(audit.next_cursor === null ? {} : { health: reads.audit({ node: node.id, category: "health" }) });
  const changes = more instanceof Problem ? undefined : (more as { health?: Page<AuditEvent> } | null)?.health;
  return <Checks node={node} changes={(changes ?? audit).items} />;
}

const NotFound = ({ name }: { name: string }) => (
  <Empty alone title={`Node ${name} not found`} command="rap node list">
    The node may have been renamed or removed. <a href={href("audit", "", { q: name })}>Search the audit log</a>
  </Empty>
);

function actsOn(node: Node, resources: Resource[], sessions: Session[]): Act[] {
  const revoke = revokeNode(node, resources, sessions);
  return node.membership_status === "active" ? [disableNode(node, resources, sessions), revoke]
    : node.membership_status === "disabled" ? [enableNode(node), revoke] : [];
}

function Sentence({ node }: { node: Node }) {
  if (node.membership_status !== "active") {
    return <>This node is {node.membership_status} and has no access to the cluster.{node.disabled_reason !== undefined && <> “{node.disabled_reason}”</>}</>;
  }
  if (!isUnwell(node.health_status)) {
    return <State of={node.health_status} />;
  }
  const heard = node.last_heartbeat_at ?? node.last_seen_at;
  return (
    <>
      <State of={node.health_status} />{" "}
      {node.health_status === "stale" ? heard != null && `(last seen ${duration(since(heard))} ago)` : <>Run <code>rap doctor</code> on the host to find the cause.</>}
    </>
  );
}

const WhatHelps = ({ alerts }: { alerts: Alert[] }) => (
  <>{alerts.map((a) => <p key={a.id} class={`helps ${a.severity}`}><span>{a.title}. <Words text={a.detail} /></span> <Command text={a.next} /></p>)}</>
);

const Facts = ({ node }: { node: Node }) => (
  <dl class="facts">
    <div><dt>Address</dt><dd><code>{node.address}</code></dd></div>
    {node.transport === "https" && <div><dt>Transport</dt><dd>HTTPS fallback</dd></div>}
    <div><dt>System</dt><dd>{[node.facts?.os, `rap ${node.agent_version}`, node.release && `release ${node.release}`].filter(Boolean).join(", ")}</dd></div>
    <div>
      <dt>Keyless SSH</dt>
      <dd>
        {node.keyless_ssh ?? "not reported"}{node.keyless_ssh === "revertible" && ": install the current package"}
        {lacksSshAnchor(node.keyless_ssh) && <Words text=": run `sudo rap ssh-server on` on the host" />}
      </dd>
    </div>
    {node.personal_accounts != null && <div><dt>Personal accounts</dt><dd>{node.personal_accounts.replace("helper_down", "rap-accounts is not running")}</dd></div>}
    <div><dt>Capabilities</dt><dd>{node.capabilities.map((c) => c.replace("can_", "").replaceAll("_", " ")).join(", ")}</dd></div>
    {node.joined_at != null && <div><dt>Joined</dt><dd>{exact(node.joined_at)}</dd></div>}
    <div><dt>Fingerprint</dt><dd><code>{blocks((node.fingerprint ?? "").slice(0, 16)).join(" ")}</code></dd></div>
    <div><dt>ID</dt><dd><code>{node.id}</code></dd></div>
  </dl>
);
