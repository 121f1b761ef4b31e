/** Is all well, and if not, what is it? */
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { reads, optional } from "../api/reads";
import { isDecision } from "../api/says";
import type { Alert, Cluster, Peer } from "../api/types";
import { href } from "../base/address";
import { count, number } from "../base/format";
import { AddMenu } from "../guides/add_menu";
import { Checklist } from "../guides/checklist";
import { LazyPart } from "../guides/lazy_part";
import { Ago } from "../parts/ago";
import { Fleet } from "../parts/fleet";
import { Icon, type IconName } from "../parts/icons";
import { Alerts, Reasons, WaitingHosts, WaitingPeople } from "../parts/matters";
import { OpenSessions } from "../parts/open_sessions";
import { Head, Section, With } from "../parts/page";
import { Coverage } from "../parts/services";
import { Mark, markOf } from "../parts/state";
import { Timeline } from "../parts/timeline";
import { Words } from "../parts/words";

const DECISIONS_SHOWN = 6;
const REDUNDANT_AUTHORITIES = 3;
const SESSIONS_SHOWN = 5;
const UNWELL_SHOWN = "100";

/** Hosts and users that wait have lines of their own. */
const isWrong = (a: Alert): boolean => a.kind !== "host_waits" && a.kind !== "access_request";

/** Two clusters can be peered in both directions, and an open offer has no cluster yet. */
const countPeerClusters = (peers: Peer[]): number =>
  new Set(peers.filter((p) => !["ended", "expired"].includes(p.state)).flatMap((p) => p.peer_cluster_id ?? [])).size;

/** The roles, workloads and leader matter only when one of them has a problem. */
const hasGap = (c: Cluster): boolean => c.role_coverage.some((r) => r.gap) || (c.workload_health?.short ?? 0) > 0;

function headline({ health }: Cluster, firing: Alert[]): string {
  const status = health === "no_quorum" ? "Cluster has no quorum" : `Cluster is ${health}`;
  return firing.length === 0 ? status : `${status}, ${count(firing.length, "alert")} firing`;
}

export const Overview = () => (
  <With reads={{
    cluster: reads.cluster, alerts: reads.alerts("open"), counts: reads.nodeCounts(), unwell: reads.nodes({ health: "unwell", limit: UNWELL_SHOWN }),
    resources: optional(reads.resourceCount), users: optional(reads.userCount), open: optional(reads.open),
    waiting: optional(reads.waiting), audit: reads.audit({}),
  }}>
    {({ cluster, alerts, counts, unwell, resources, users, open, waiting, audit }) => {
      const decisions = audit.items.filter(isDecision);
      const wrong = alerts.items.filter(isWrong);
      const reasons = wrong.length === 0 ? cluster.reasons : []; // an alert begins a moment later
      const people = waiting?.items ?? [];
      return (
        <>
          <Head acts={<AddMenu />} command="rap cluster show" title={<span class="headline"><Mark of={markOf(cluster.health)} />{headline(cluster, wrong)}</span>}>
            {decisions[0] !== undefined && <>Last change: <Ago at={decisions[0].created_at} />.</>}
          </Head>
          <ul class="totals" aria-label="Totals">
            <Total page="resources" icon="resources" name="Resources" value={resources?.total} />
            <Total page="people" icon="teams" name="Users" value={users?.total} />
            <Total page="sessions" icon="sessions" name="Active sessions" value={open?.items.length} more={open?.next_cursor != null} />
            <Total page="nodes" icon="nodes" name="Nodes" value={cluster.nodes_count} />
          </ul>
          <div class="columns">
            <div>
              {wrong.length + reasons.length + cluster.pending_requests_count + people.length > 0 && (
                <Section title="Needs attention">
                  <ul class="matters">
                    <Alerts alerts={wrong} />
                    <Reasons reasons={reasons} />
                    <WaitingPeople requests={people} />
                    <WaitingHosts waiting={cluster.pending_requests_count} />
                  </ul>
                </Section>
              )}
              <Checklist cluster={cluster} />
              {(cluster.authorities_count ?? 0) >= REDUNDANT_AUTHORITIES && cluster.health !== "no_quorum" && <LazyPart name="SinglePoints" />}
              <Section title="Recent activity" note={<a href={href("audit")}>Audit log</a>}>
                <Timeline events={decisions.slice(0, DECISIONS_SHOWN)} />
              </Section>
            </div>
            <div>
              {open !== null && open.items.length > 0 && (
                <Section title="Active sessions" note={<a href={href("sessions")}>All sessions</a>}>
                  <OpenSessions sessions={open.items.slice(-SESSIONS_SHOWN).reverse()} />
                </Section>
              )}
              <Section title="Nodes" note={<a href={href("mesh")}>Mesh</a>}><Fleet counts={counts.items} unwell={unwell.items} /></Section>
              <details class="internals" open={hasGap(cluster)}>
                <summary>Cluster details</summary>
                <Coverage cluster={cluster} /><ControlPlane />
              </details>
            </div>
          </div>
        </>
      );
    }}
  </With>
);

interface TotalProps {
  page: string;
  icon: IconName;
  name: string;
  value: number | undefined; // undefined if the user may not list these objects
  more?: boolean;
}

const Total = ({ page, icon, name, value, more = false }: TotalProps) => value === undefined ? null : (
  <li><a href={href(page)}><span><Icon name={icon} />{name}</span> <strong>{number(value)}{more && "+"}</strong></a></li>
);

/** The page does not wait for these answers. */
function ControlPlane() {
  const answers = useReads({ authorities: reads.authorities, peers: optional(reads.peers) });
  if (answers === null || answers instanceof Problem) {
    return answers && <p class="control-plane note"><Words text={answers.message} /></p>;
  }
  const { authorities: { items }, peers } = answers;
  return (
    <p class="control-plane note">
      <a href={href("clusters")}>{count(1 + countPeerClusters(peers?.items ?? []), "cluster")}</a>, {count(items.length, "authority", "authorities")}.
      Leader: {items.find((a) => a.leader)?.name ?? "none"}.
    </p>
  );
}
