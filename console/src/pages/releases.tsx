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
  running: "The rollout is in progress.",
  paused: "The rollout is paused.",
  halted: "The rollout halted because nodes failed and rolled back.",
  done: "The rollout is complete on all nodes that are online.",
};

export const Releases = () => (
  <With reads={{ rollout: reads.rollout }}
    missing={<Empty alone title="No rollouts" command="rap rollout start VERSION">
      Nodes run the version of their installed package. A rollout upgrades them to a signed release, a few at a time.</Empty>}>
    {({ rollout: r }) => (
      <>
        <Head title={`Rollout of ${r.version}`} command="rap rollout show" acts={acts(r).map((act) => <ActButton key={act.verb} act={act} />)}>
          {r.status === "halted" && r.failed_count === 0 ? `The rollout halted: ${r.detail}.` : SAYS[r.status] ?? r.status} {r.done_count} of {count(r.nodes.length, "node")} upgraded.
        </Head>
        <Table label="Nodes" rows={r.nodes} id={(n) => n.node_id} to={(n) => href("nodes", n.node_name)} columns={[
          { name: "Node", cell: (n) => n.node_name, under: (n) => n.detail },
          { name: "Version", cell: (n) => n.version ?? "unknown" },
          { name: "Status", cell: (n) => n.state.replaceAll("_", " ") },
          { name: "Details", cell: (n) => n.detail, wide: true },
        ]} />
      </>
    )}
  </With>
);
