/** What is looked at before a node is called well, with the last day at a glance. */
import type { ComponentChildren } from "preact";
import type { AuditEvent, Health, Node, NodeLink } from "../api/types";
import { href } from "../base/address";
import { duration, millis, until } from "../base/format";
import { Ago } from "./ago";
import { isUnwell, Mark } from "./state";

const DAY_MS = 86_400_000;
const BARS = 48;
const SOON_MS = 6 * 3_600_000; // certificates of nodes are renewed long before

interface Check {
  name: string;
  says: ComponentChildren;
  bad?: boolean;
}

/** Over its relay, else by whoever is next. */
function Reached({ links }: { links: NodeLink[] }) {
  const up = links.filter((l) => l.state === "up").sort((a, b) => a.rtt_us - b.rtt_us);
  const link = up.find((l) => l.relay) ?? up[0];
  if (link === undefined) {
    return <>no link is up</>;
  }
  const name = link.peer_name ?? link.peer_id.slice(-8);
  return <>{link.relay ? "through the relay" : "direct to"} <a href={href("nodes", name)}>{name}</a>, {millis(link.rtt_us)}</>;
}

function checksOf(node: Node): Check[] {
  const links = node.health_status === "stale" ? [] : node.links ?? []; // what it told last is old
  const ends = node.certificate_not_after;
  const left = ends == null ? 0 : until(ends);
  return [
    { name: "Heartbeat", bad: node.health_status === "stale",
      says: node.last_heartbeat_at == null ? "none since the last leader election" : <>last seen <Ago at={node.last_heartbeat_at} /></> },
    ...(links.length === 0 ? [] : [{ name: "Connection", says: <Reached links={links} />, bad: !links.some((l) => l.state === "up") }]),
    ...(ends == null ? [] : [{ name: "Certificate", bad: left < SOON_MS, says: left < 0 ? "expired" : `expires in ${duration(left)}, renews automatically` }]),
  ];
}

export const Checks = ({ node, changes }: { node: Node; changes: AuditEvent[] }) => (
  <>
    <Day node={node} changes={changes} />
    <dl class="checks">
      {checksOf(node).map(({ name, says, bad }) => (
        <div key={name} class={bad ? "bad" : ""}>
          <dt><Mark of={bad ? "unhealthy" : "healthy"} />{name}{bad ? " (failing)" : <span class="unseen"> (passing)</span>}</dt>
          <dd>{says}</dd>
        </div>
      ))}
    </dl>
  </>
);

/** The worst of each half hour, from the changes that the audit has, the newest first. The time before the node joined is unknown. */
function dayOf(node: Node, changes: AuditEvent[]): Health[] {
  const now = Date.now();
  const bars: Health[] = Array.from({ length: BARS }, () => "unknown");
  let until = now;
  let health: Health = node.health_status;
  const cover = (from: number) => {
    const first = Math.max(0, Math.floor(((from - (now - DAY_MS)) / DAY_MS) * BARS));
    const last = Math.min(BARS - 1, Math.floor(((until - (now - DAY_MS)) / DAY_MS) * BARS));
    for (let i = first; i <= last; i++) {
      bars[i] = bars[i] === "unknown" || (isUnwell(health) && bars[i] !== "stale") ? health : bars[i]!;
    }
  };
  for (const e of changes.filter((c) => c.event_type === "health_changed")) {
    const at = Date.parse(e.created_at);
    cover(Math.max(at, now - DAY_MS));
    if (at < now - DAY_MS) {
      return bars;
    }
    until = at;
    health = String(e.details?.from) as Health;
  }
  cover(Math.max(now - DAY_MS, node.joined_at == null ? 0 : Date.parse(node.joined_at)));
  return bars;
}

/** Half an hour a bar. */
function Day({ node, changes }: { node: Node; changes: AuditEvent[] }) {
  const bars = dayOf(node, changes);
  const bad = bars.filter(isUnwell).length;
  const summary = bad === 0 ? "no problems" : `problems in ${bad} of ${BARS} half-hour periods`;
  return (
    <figure class="day">
      <div role="img" aria-label={`Health over the last 24 hours: ${summary}`}>
        {bars.map((h, i) => <i key={i} class={h} />)}
      </div>
      <figcaption><span>24 hours ago</span><span>{summary}</span><span>now</span></figcaption>
    </figure>
  );
}
