/** This cluster's summary, and the clusters that it is peered with. */
import { reads } from "../api/reads";
import type { ClusterSummary, NodeGroup } from "../api/summary";
import type { Health } from "../api/types";
import { href } from "../base/address";
import { count, number } from "../base/format";
import { Command } from "../parts/command";
import { LoadFacts } from "../parts/load";
import { Reasons } from "../parts/matters";
import { Head, Section, With } from "../parts/page";
import { PeersTable } from "../parts/peers";
import { Coverage } from "../parts/services";
import { markOf, State, worstFirst } from "../parts/state";

const NEARLY_FULL = 0.9;

export const Clusters = () => (
  <With reads={{ summary: reads.summary }}>
    {({ summary }) => {
      const { cluster, load } = summary;
      const active = Object.values(cluster.nodes_by_health).reduce((sum, n) => sum + n, 0);
      return (
        <>
          <Head title="Clusters" command="rap cluster list">
            This cluster is {cluster.name}: <State of={markOf(cluster.health)} label={cluster.health.replace("_", " ")} />
          </Head>
          {cluster.reasons.length > 0 && <Section title="Needs attention"><ul class="matters"><Reasons reasons={cluster.reasons} /></ul></Section>}
          <div class="columns">
            <div>
              <Section title="Quorum" note={cluster.open_partitions ? count(cluster.open_partitions, "open partition") : "No open partitions"}>
                <Voters voters={summary.voters} />
              </Section>
              <Section title="Role coverage"><Coverage cluster={{ ...cluster, workload_health: null }} /></Section>
              <Section title="Enabled services" note={count(summary.open_sessions, "open session")}><Services summary={summary} /></Section>
              <Section title="Nodes" note={cluster.health === "no_quorum" ? "As last committed" : count(active, "active node")}>
                <Distribution summary={summary} />
              </Section>
            </div>
            <div>
              <Section title="Load" note={load === null ? undefined : `${number(load.nodes_reporting)} of ${count(active, "node")} reporting`}>
                <LoadFacts load={load} />
                {load?.busiest_node != null && (
                  <p class="note">Node <a href={href("nodes", load.busiest_node)}>{load.busiest_node}</a> has the highest CPU use, {load.busiest_cpu_percent}%.</p>
                )}
              </Section>
              <Section title="Capacity"><Capacity limits={summary.capacity} /></Section>
            </div>
          </div>
          <Section title="Peers"><PeersTable peers={summary.peers} /></Section>
          <p class="foot">Compare all clusters that your device is logged in to: <Command text="rap ui" /></p>
        </>
      );
    }}
  </With>
);

const Voters = ({ voters }: Pick<ClusterSummary, "voters">) => (
  <ul class="lines">
    {voters.map((v) => (
      <li key={v.name}>
        <span><a href={href("nodes", v.name)}>{v.name}</a> {v.leader && <span class="note">leader</span>}</span>
        {v.in_contact === null ? <State of="unknown" /> : v.in_contact ? <State of="healthy" label="reachable" /> : <State of="stale" label="unreachable" />}
      </li>
    ))}
  </ul>
);

function Services({ summary: { resources_by_protocol: protocols, workloads } }: { summary: ClusterSummary }) {
  return protocols.length + workloads.length === 0 ? <p class="none">The cluster has no resources or workloads.</p> : (
    <ul class="lines">
      {protocols.map((p) => <li key={p.name}><span>{p.name}</span><span class="note">{count(p.resources, "resource")}</span></li>)}
      {workloads.map((w) => (
        <li key={`workload ${w.name}`}>
          <span><a href={href("workloads", w.name)}>{w.name}</a> <span class="note">workload on {w.places.join(", ")}</span></span>
          {w.desired !== "running" ? <State of="unknown" label={w.desired} /> : w.running === null ? <State of="unknown" />
            : <State of={w.degraded ? "degraded" : w.running > 0 ? "healthy" : "unknown"} label={`${w.running} of ${w.assigned} running`} />}
        </li>
      ))}
    </ul>
  );
}

const groupLines = (label: string, none: string, groups: NodeGroup[]) => groups.map((g) => (
  <li key={`${label} ${g.name}`}>
    <span>{g.name === null ? none : `${label} ${g.name}`}</span><span class="note">{number(g.healthy)} of {number(g.nodes)} healthy</span>
  </li>
));

const Distribution = ({ summary }: { summary: ClusterSummary }) => (
  <ul class="lines">
    {(Object.entries(summary.cluster.nodes_by_health) as [Health, number][]).sort(([a], [b]) => worstFirst(a, b)).map(([health, nodes]) => (
      <li key={health}><span><State of={health} /></span><span class="note">{count(nodes, "node")}</span></li>
    ))}
    {groupLines("Region", "No region", summary.nodes_by_region)}
    {groupLines("Version", "Unknown version", summary.nodes_by_version)}
  </ul>
);

const Capacity = ({ limits }: { limits: ClusterSummary["capacity"] }) => (
  <ul class="lines">
    {limits.toSorted((a, b) => b.used / b.limit - a.used / a.limit).map(({ name, used, limit }) => {
      const use = `${number(used)} of ${number(limit)}`;
      return (
        <li key={name}>
          <span>{name.charAt(0).toUpperCase() + name.slice(1).replaceAll("_", " ")}</span>
          {used >= NEARLY_FULL * limit ? <State of="degraded" label={use} /> : <span class="note">{use}</span>}
        </li>
      );
    })}
  </ul>
);
