/** Which version runs where, and how far the last rollout is. */
import { backRollout, pauseRollout, resumeRollout } from "../api/acts";
import { reads } from "../api/reads";
import type { Rollout } from "../api/types";
import { href } from "../base/address";
import { count } from "../base/format";
import { ActButton } from "../parts/deciding";
import { Empty, Head, With } from "../parts/page";
import { Table } from "../parts/table";

export const acts = (r: Rollout) =>
  r.status === "running" ? [pauseRollout(r), backRollout(r)]
  : r.status === "done" ? [backRollout(r)]
  : [resumeRollout(r), backRollout(r)];

export const SAYS: Record<string, string> = {
  running: "It is on its way.",
  paused: "Somebody paused it: no further node is told.",
  halted: "It is halted: nodes went back to what they ran.",
  done: "All nodes that are there have it.",
};

export const Releases = () => (
  <With reads={{ rollout: reads.rollout }}
    missing={<Empty alone title="Nodes run what their packages have." command="rap rollout start VERSION">
      A rollout brings them to a signed release, a few at a time.</Empty>}>
    {({ rollout: r }) => (
      <>
        <Head title={`To ${r.version}`} command="rap rollout show" acts={acts(r).map((act) => <ActButton key={act.verb} act={act} />)}>
          {r.status === "halted" && r.failed_count === 0 ? `It is halted: ${r.detail}.` : SAYS[r.status] ?? r.status} {count(r.done_count, "node")} of {r.nodes.length}.
        </Head>
        <Table label="Nodes" rows={r.nodes} id={(n) => n.node_id} to={(n) => href("nodes", n.node_name)} columns={[
          { name: "Node", cell: (n) => n.node_name, under: (n) => n.detail },
          { name: "Runs", cell: (n) => n.version ?? "not heard yet" },
          { name: "State", cell: (n) => n.state.replaceAll("_", " ") },
          { name: "Why", cell: (n) => n.detail, wide: true },
        ]} />
      </>
    )}
  </With>
);
