/** Is all well, and if not, what is it? */
import { reads, optional } from "../api/reads";
import { isDecision } from "../api/says";
import type { Alert, Cluster, Health } from "../api/types";
import { href } from "../base/address";
import { count } from "../base/format";
import { Ago } from "../parts/ago";
import { Fleet } from "../parts/fleet";
import { Alerts, Reasons, WaitingHosts, WaitingPeople } from "../parts/matters";
import { OpenSessions } from "../parts/open_sessions";
import { Head, Section, With } from "../parts/page";
import { Mark, markOf } from "../parts/state";
import { Timeline } from "../parts/timeline";

const DECISIONS_SHOWN = 6;
const UNWELL_SHOWN = "100";

/** Hosts that wait have a line of their own. */
const isWrong = (a: Alert): boolean => a.kind !== "host_waits";

function headline(cluster: Cluster, open: Alert[]): string {
  const broken = open.filter((a) => a.severity === "bad").length;
  return cluster.health === "no_quorum" ? "Decisions wait"
    : broken > 0 ? `${count(broken, "thing is", "things are")} broken`
    : open.length > 0 ? `Nothing is broken, ${count(open.length, "thing wants", "things want")} a look`
    : cluster.health === "healthy" ? "All is well" : "Something wants a look";
}

/** As the headline has it: a cluster that decides may still have something broken. */
const markFor = (cluster: Cluster, open: Alert[]): Health =>
  open.some((a) => a.severity === "bad") ? "unhealthy" : open.length > 0 && cluster.health === "healthy" ? "degraded" : markOf(cluster.health);

export const Overview = () => (
  <With reads={{
    cluster: reads.cluster, alerts: reads.alerts("open"), counts: reads.nodeCounts(), unwell: reads.nodes({ health: "unwell", limit: UNWELL_SHOWN }),
    authorities: reads.authorities, waiting: optional(reads.waiting), open: optional(reads.open), audit: reads.audit({}),
  }}>
    {({ cluster, alerts, counts, unwell, authorities, waiting, open, audit }) => {
      const decisions = audit.items.filter(isDecision);
      const leader = authorities.items.find((a) => a.leader);
      const wrong = alerts.items.filter(isWrong);
      const reasons = wrong.length === 0 ? cluster.reasons : []; // an alert begins a moment later
      const people = waiting?.items ?? [];
      return (
        <>
          <Head command="rap cluster show" title={<span class="headline"><Mark of={markFor(cluster, wrong)} />{headline(cluster, wrong)}</span>}>
            {count(cluster.nodes_count, "node")}, {count(authorities.items.length, "authority", "authorities")}, {leader?.name ?? "nobody"} leads.
            {decisions[0] !== undefined && <> Last decision <Ago at={decisions[0].created_at} />.</>}
          </Head>
          <div class="columns">
            <div>
              {wrong.length + reasons.length + cluster.pending_requests_count + people.length > 0 && (
                <Section title="Needs somebody">
                  <ul class="matters">
                    <Alerts alerts={wrong} />
                    <Reasons reasons={reasons} />
                    <WaitingPeople leases={people} />
                    <WaitingHosts waiting={cluster.pending_requests_count} />
                  </ul>
                </Section>
              )}
              <Section title="Decided lately" note={<a href={href("audit")}>Audit</a>}>
                <Timeline events={decisions.slice(0, DECISIONS_SHOWN)} />
              </Section>
            </div>
            <div>
              <Section title="Nodes" note={<a href={href("mesh")}>Mesh</a>}><Fleet counts={counts.items} unwell={unwell.items} /></Section>
              {open !== null && open.items.length > 0 && (
                <Section title="Open now" note={<a href={href("sessions")}>Sessions</a>}><OpenSessions sessions={open.items} /></Section>
              )}
            </div>
          </div>
        </>
      );
    }}
  </With>
);
