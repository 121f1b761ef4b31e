/** The mesh as it is now. What is as it should be is drawn so quietly that the rest needs no search. */
import type { Node } from "../api/types";
import { millis } from "../base/format";
import { healthName, isUnwell } from "../parts/state";
import { linksOf, mainLinks, nearest, type Layout, type Link, type Spot } from "./mesh_layout";

interface Props {
  layout: Layout;
  links: Link[];
  chosen: string; // a node's name, or ""
  point: (n: Node | null) => void; // somebody points at it
  choose: (n: Node | null) => void;
}

const NAMED_MAX = 12;
const LETTER = 7.5; // the width of one, about

/** Between two in the middle a line bends towards the centre: many such lines are a web, not a wall. */
function path(link: Link, { spots, width, height, few }: Layout): string {
  const [a, b] = [spots.get(link.from)!, spots.get(link.to)!];
  const [x, y] = [(a.x + b.x) / 2, (a.y + b.y) / 2];
  const bend = a.core && b.core && !few ? 0.55 : 0;
  return `M${a.x} ${a.y}Q${x + (width / 2 - x) * bend} ${y + (height / 2 - y) * bend} ${b.x} ${b.y}`;
}

export function Picture({ layout, links, chosen, point, choose }: Props) {
  const spots = [...layout.spots.values()];
  const unwell = spots.filter((s) => isUnwell(s.node.health_status));
  const shown = mainLinks(links);
  const own = linksOf(links, chosen);
  const lit = new Set([chosen, ...own.flatMap((l) => [l.from, l.to])]);
  const isLit = (s: Spot): boolean => chosen === "" || lit.has(s.node.name);
  const isNamed = (s: Spot): boolean => layout.few || s.node.name === chosen || (s.core && layout.width > layout.height) ||
    (own.length < NAMED_MAX && lit.has(s.node.name)) || (unwell.length < NAMED_MAX && unwell.includes(s));
  const lines = (lossy: boolean) => shown.filter((l) => l.loss_permille > 0 === lossy).map((l) => path(l, layout)).join("");
  const at = (e: MouseEvent): Node | null => {
    const box = (e.currentTarget as Element).getBoundingClientRect();
    const scale = layout.width / box.width;
    return nearest(layout, (e.clientX - box.left) * scale, (e.clientY - box.top) * scale);
  };
  return (
    <svg class={`mesh ${chosen === "" ? "" : "chosen"}`} viewBox={`0 0 ${layout.width} ${layout.height}`} role="img"
      aria-label={`Map of ${spots.length} nodes. Not healthy: ${unwell.map((s) => s.node.name).join(", ") || "none"}. The table view lists the links.`}
      onPointerMove={(e) => point(at(e))} onPointerLeave={() => point(null)} onClick={(e) => choose(at(e))}>
      <path class="links" d={lines(false)} />
      <path class="links lossy" d={lines(true)} />
      {own.map((l) => <path key={`${l.from} ${l.to}`} class={`own ${l.loss_permille > 0 ? "lossy" : ""}`} d={path(l, layout)} />)}
      {layout.bunches.map((b) => <text key={b.group.name} class="place" x={b.x} y={b.y}>{b.group.place}</text>)}
      {layout.few && links.map((l) => <Time key={`${l.from} ${l.to}`} link={l} layout={layout} />)}
      {spots.map((s) => <Host key={s.node.id} spot={s} lit={isLit(s)} />)}
      {spots.filter(isNamed).map((s) => (
        <Name key={s.node.id} spot={s} width={layout.width} lit={isLit(s)} link={s.node.name === chosen ? undefined : linksOf(own, s.node.name)[0]} />
      ))}
    </svg>
  );
}

function looks({ node }: Spot, lit: boolean): string {
  const job = node.authority ? "authority" : node.roles.includes("relay-node") ? "relay" : "";
  return `host ${node.health_status} ${job} ${lit ? "" : "unlit"}`;
}

const sizeOf = ({ node, core }: Spot): number => core ? 6 : isUnwell(node.health_status) ? 5.5 : node.authority ? 4.5 : 3.4;

/** Round: a host. Square: an authority. A ring: it forwards for others. */
function Host({ spot, lit }: { spot: Spot; lit: boolean }) {
  const { node, x, y } = spot;
  const size = sizeOf(spot);
  return (
    <g class={looks(spot, lit)}>
      {node.authority ? <rect x={x - size} y={y - size} width={2 * size} height={2 * size} rx="1.5" /> : <circle cx={x} cy={y} r={size} />}
    </g>
  );
}

/** Names stand above all hosts, so that none hides a letter. One that would be cut off beside its host stands below, as far in as it must. */
function Name({ spot, width, lit, link }: { spot: Spot; width: number; lit: boolean; link: Link | undefined }) {
  const away = sizeOf(spot) + 5;
  const { name, health_status: health } = spot.node;
  const label = isUnwell(health) ? `${name} (${healthName(health)})` : name;
  const half = (label.length * LETTER) / 2;
  const isCut = (spot.label === "start" && spot.x + away + 2 * half > width) || (spot.label === "end" && spot.x - away < 2 * half);
  const places = { start: [away, 4], end: [-away, 4], above: [0, -away], below: [0, away + 8] };
  const [x = 0, y = 0] = places[isCut ? "below" : spot.label];
  return (
    <text class={looks(spot, lit)} x={isCut ? Math.max(half, Math.min(width - half, spot.x)) : spot.x + x} y={spot.y + y}
      text-anchor={x === 0 ? "middle" : x > 0 ? "start" : "end"}>
      {label}{link !== undefined && <tspan class="time"> {millis(link.rtt_us)}</tspan>}
    </text>
  );
}

/** On the line, nearer to one end, so that the times of lines that cross stand apart. */
function Time({ link, layout: { spots } }: { link: Link; layout: Layout }) {
  const [a, b] = [spots.get(link.from)!, spots.get(link.to)!];
  const NEAR = 0.24;
  return <text class="time" x={a.x + (b.x - a.x) * NEAR} y={a.y + (b.y - a.y) * NEAR + 4} text-anchor="middle">{millis(link.rtt_us)}</text>;
}
