/** The cluster's single points of failure, on Overview. The page does not wait for them. */
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import type { Read } from "../api/reads";
import { href } from "../base/address";
import { count } from "../base/format";
import { Command } from "./command";
import { Section } from "./page";
import { Mark } from "./state";
import { Words } from "./words";

interface SinglePoint {
  kind: string;
  node_id: string;
  node_name: string;
  detail: string;
  next: string;
  command: string;
}

interface SinglePointList {
  evaluated: boolean;
  items: SinglePoint[];
  omitted: number;
  unreported_count: number;
}

const LIST: Read<SinglePointList | null> = { method: "cluster.single_points", target: "/v1/cluster/single-points", optional: true };
const TITLE = "Single points of failure";
const NODES_SHOWN = 3;

const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}`;

/** The command has its own button, so the advice ends before it. */
function Point({ point: { detail, next, command } }: { point: SinglePoint }) {
  const advice = next.endsWith(` \`${command}\``) ? next.slice(0, -command.length - 3) : "run";
  return (
    <div class="single-point">
      <p><Words text={`${sentence(detail)}.`} /> {sentence(advice)}:</p>
      <Command text={command} />
    </div>
  );
}

const NodeList = ({ nodes }: { nodes: SinglePoint[][] }) => (
  <ul class="matters">
    {nodes.map((points) => (
      <li key={points[0]!.node_id}>
        <Mark of="degraded" />
        <div>
          <h3><a href={href("nodes", points[0]!.node_name)}>{points[0]!.node_name}</a></h3>
          {points.map((point) => <Point key={point.kind} point={point} />)}
        </div>
      </li>
    ))}
  </ul>
);

export function SinglePoints() {
  const answers = useReads({ list: LIST });
  if (answers instanceof Problem) {
    return <Section title={TITLE}><p class="note single-points-note">The list is unavailable. <Words text={sentence(answers.message)} /></p></Section>;
  }
  if (answers?.list?.evaluated !== true) {
    return null;
  }
  const { items, omitted, unreported_count } = answers.list;
  const nodes = [...new Set(items.map((p) => p.node_id))].map((id) => items.filter((p) => p.node_id === id));
  const notes = [
    items.length === 0 && "None were found.",
    omitted > 0 && `The list omits ${count(omitted, "more entry", "more entries")}.`,
    unreported_count > 0 && `${count(unreported_count, "node has", "nodes have")} not reported to the current leader yet.`,
  ].filter(Boolean);
  return (
    <Section title={TITLE} note={items.length > 0 ? count(nodes.length, "node") : undefined}>
      {nodes.length > 0 && <NodeList nodes={nodes.slice(0, NODES_SHOWN)} />}
      {nodes.length > NODES_SHOWN && (
        <details class="single-points-note">
          <summary>{count(nodes.length - NODES_SHOWN, "more node")}</summary>
          <NodeList nodes={nodes.slice(NODES_SHOWN)} />
        </details>
      )}
      {notes.length > 0 && <p class="note single-points-note">{notes.join(" ")}</p>}
    </Section>
  );
}
