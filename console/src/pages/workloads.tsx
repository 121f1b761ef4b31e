/** Does everything run that should? */
import { optional, reads } from "../api/reads";
import { approveWorkload, restartWorkload, startWorkload, stopWorkload } from "../api/release_acts";
import type { Instance, Workload } from "../api/types";
import { here, href, useFilter } from "../base/address";
import { count, named } from "../base/format";
import { Ago } from "../parts/ago";
import { ActButton } from "../parts/deciding";
import { Select } from "../parts/filters";
import { Empty, Head, Section, With } from "../parts/page";
import { State } from "../parts/state";
import { LastReport } from "../parts/services";
import { Table } from "../parts/table";
import { Words } from "../parts/words";
import { acts, SAYS } from "./releases";

const isShort = (w: Workload): boolean => w.desired !== "stopped" && w.running_count < w.nodes_count;

export const Workloads = () => (
  <With reads={{ workloads: reads.workloads }}>
    {({ workloads: { items } }) => {
      const short = items.filter(isShort);
      return (
        <>
          <Head title="Workloads" command="rap workload list">
            {items.length === 0 ? "A workload is a program that the cluster keeps running."
              : short.length === 0 ? "No workloads are degraded." : `Not running on all assigned nodes: ${named(short.map((w) => w.name), "workload")}.`}
          </Head>
          <Table label="Workloads" rows={items} byName failing={isShort} id={(w) => w.id}
            to={(w) => href("workloads", w.name)} empty={<NoWorkload />} columns={[
              { name: "Name", cell: (w) => w.name, under: (w) => w.places.join(", ") },
              { name: "Status", cell: (w) => <>{isShort(w) && <State of={w.running_count === 0 ? "stale" : "degraded"} />} <span class="note">{w.state}</span></> },
              { name: "Placement", cell: (w) => w.places.join(", "), wide: true },
              { name: "Updated", cell: (w) => w.updated_at != null && <Ago at={w.updated_at} />, wide: true, tight: true },
              { name: "Restarts", cell: (w) => w.restarts, wide: true, end: true },
              { name: "Running", cell: (w) => `${w.running_count} of ${w.nodes_count}`, end: true },
            ]} />
        </>
      );
    }}
  </With>
);

const NoWorkload = () => (
  <Empty title="No workloads" command="rap workload apply -f FILE">Describe the program in a manifest, and apply it with the CLI.</Empty>
);

/** The installed release, and the state of an update that is not complete. */
const releaseOf = ({ release, update_state: update }: Instance) =>
  (release ?? "none") + (update == null || update === "running" ? "" : ` (${update.replaceAll("_", " ")})`);

/** How it is on each node, and why. */
export function WorkloadPage() {
  const { id } = here();
  return (
    <With reads={{ workload: reads.workload(id) }} missing={<Empty alone title={`Workload ${id} not found`} command="rap workload list" />}>
      {({ workload: w }) => (
        <>
          <p class="path"><a href={href("workloads")}>Workloads</a></p>
          <Head title={w.name} command={`rap workload show ${w.name}`}
            acts={(w.desired === "stopped" ? [startWorkload(w)] : w.digest != null && w.approved_by == null ? [approveWorkload(w), stopWorkload(w)]
              : [restartWorkload(w), stopWorkload(w)])
              .map((act) => <ActButton key={act.verb} act={act} />)}>
            {w.desired === "stopped" ? "This workload is stopped." : `This workload is running on ${w.running_count} of ${count(w.nodes_count, "node")}.`}
          </Head>
          <Table label="Nodes" rows={w.instances ?? []} byName failing={(i) => !["running", "finished", "stopped"].includes(i.state)} id={(i) => i.node_id} to={(i) => href("nodes", i.node_name ?? i.node_id)} columns={[
            { name: "Node", cell: (i: Instance) => i.node_name ?? i.node_id, under: (i) => <Words text={i.detail ?? ""} /> },
            { name: "Status", cell: (i) => <>{i.state}<LastReport of={i} /></> },
            { name: "Release", cell: (i) => (i.update_state != null || i.release != null) && releaseOf(i) },
            { name: "Details", cell: (i) => <Words text={i.detail ?? ""} />, wide: true },
            { name: "Restarts", cell: (i) => i.restarts, end: true },
          ]} />
          {w.rollout != null && w.rollout !== "ended" && <OnItsWay workload={w} />}
          {(w.data_copies ?? []).length > 0 && <Copies workload={w} />}
          <Log workload={w} />
          <History workload={w} />
        </>
      )}
    </With>
  );
}

/** A new manifest that goes to a few nodes at a time. */
const OnItsWay = ({ workload: { name } }: { workload: Workload }) => (
  <Section title="Manifest rollout" note={`rap rollout show ${name}`}>
    <With reads={{ rollout: reads.manifestRollout(name) }}>
      {({ rollout: r }) => (
        <>
          <p><Words text={SAYS[r.status] ?? r.detail} /> {r.status !== "done" && `${r.done_count} of ${count(r.nodes.length, "node")} updated.`}</p>
          {r.status !== "done" && <Table label="Manifests" rows={r.nodes} id={(n) => n.node_id} to={(n) => href("nodes", n.node_name)} columns={[
            { name: "Node", cell: (n) => n.node_name, under: (n) => <Words text={n.detail} /> },
            { name: "Manifest", cell: (n) => n.version },
            { name: "Status", cell: (n) => n.state },
            { name: "Details", cell: (n) => <Words text={n.detail} />, wide: true },
          ]} />}
          <div class="acts">{(r.status === "unapproved" ? [] : acts(r)).map((act) => <ActButton key={act.verb} act={act} />)}</div>
        </>
      )}
    </With>
  </Section>
);

/** The data that nodes have replaced and kept. */
const Copies = ({ workload: { data_copies: copies } }: { workload: Workload }) => (
  <Section title="Data that was set aside" note="rap workload apply FILE --restore-data COPY">
    <Table label="Copies" rows={copies ?? []} id={(c) => `${c.node_id}/${c.name}`} columns={[
      { name: "Copy", cell: (c) => c.name },
      { name: "Node", cell: (c) => c.node_name },
      { name: "Data of", cell: (c) => c.release ?? "unknown" },
      { name: "Set aside", cell: (c) => c.created_at != null && <Ago at={c.created_at} />, end: true },
    ]} />
  </Section>
);

/** The latest revisions, newest first. */
const History = ({ workload: { id, name } }: { workload: Workload }) => (
  <Section title="History" note={`rap workload history ${name}`}>
    <With reads={{ history: optional(reads.workloadHistory(id)) }}>
      {({ history }) => history === null || history.items.length === 0 ? <p class="note">No revisions are recorded.</p>
        : <Table label="Revisions" rows={history.items} id={(r) => String(r.revision)} columns={[
          { name: "Revision", cell: (r) => `${r.revision} (${r.cause})`, under: (r) => r.changed },
          { name: "Changed", cell: (r) => r.changed, wide: true },
          { name: "Applied by", cell: (r) => r.applied_by?.replace(/^user:/, "").replace(/^uid:0$/, "root"), wide: true },
          { name: "Applied", cell: (r) => <Ago at={r.created_at} />, end: true },
        ]} />}
    </With>
  </Section>
);

/** What it wrote last on one node. */
function Log({ workload: { id, name, instances } }: { workload: Workload }) {
  const nodes = (instances ?? []).map((i) => i.node_name ?? i.node_id);
  const [chosen] = useFilter("log");
  const node = nodes.includes(chosen) ? chosen : nodes[0];
  return node === undefined ? null : (
    <Section title="Logs" note={nodes.length > 1 ? <Select name="log" label="Node" options={nodes.map((n, i) => [i === 0 ? "" : n, n])} />
      : `rap workload logs ${name} -f`}>
      <With reads={{ log: optional(reads.workloadLog(id, node)) }}>
        {({ log }) => log === null ? <p class="note">Only cluster administrators can read workload logs.</p>
          : <pre class="log" tabIndex={0}>{log.text === "" ? "No log output yet." : log.text}</pre>}
      </With>
    </Section>
  );
}
