/** An organization as its own people see it: does everything work, who uses it, what happened? The server tells of no host. */
import { endSessionOf } from "../api/acts";
import { optional, reads } from "../api/reads";
import { saysOf } from "../api/says";
import type { Panel } from "../api/types";
import { filter, here } from "../base/address";
import { count, duration, named, until } from "../base/format";
import { Ago } from "../parts/ago";
import { ActButton } from "../parts/deciding";
import { Choice, Filters } from "../parts/filters";
import { Empty, Head, Section, With } from "../parts/page";
import { usePerson } from "../parts/signed_in";
import { Mark } from "../parts/state";
import { Table } from "../parts/table";

/** organization_admin@acme -> acme */
const theirs = (roles: string[]): string[] => [...new Set(roles.map((r) => r.split("@")[1]).filter((o) => o !== undefined))];

export function OrganizationPage() {
  const own = theirs(usePerson().roles);
  return own.length > 0 ? <One all={own} /> : (
    <With reads={{ organizations: optional(reads.organizations) }}>
      {({ organizations }) => organizations === null || organizations.items.length === 0
        ? <Empty alone title="There is no organization." command="rap organization set NAME">What belongs to one is apart from all others.</Empty>
        : <One all={organizations.items.map((o) => o.id)} />}
    </With>
  );
}

function One({ all }: { all: string[] }) {
  const wanted = here().id || filter("of");
  const id = all.includes(wanted) ? wanted : all[0]!;
  return (
    <With reads={{ panel: reads.panel(id) }}>
      {({ panel }) => (
        <>
          <Head title={panel.name} command={`rap organization panel ${id}`}>{answer(panel)}</Head>
          {all.length > 1 && <Filters><Choice name="of" label="Organization" options={all.map((o) => [o, o])} /></Filters>}
          <Parts of={panel} />
        </>
      )}
    </With>
  );
}

function answer({ resources, sessions }: Panel): string {
  const broken = resources.filter((r) => !r.works);
  return resources.length === 0 ? "It has no services yet."
    : `${broken.length === 0 ? "Every service can be reached" : `${named(broken.map((r) => r.name), "service")} cannot be reached`}. ` +
      (sessions.length === 0 ? "Nobody uses one now." : `${count(sessions.length, "session is", "sessions are")} open.`);
}

const conditions = (g: Panel["grants"][number]): string => [g.approval && "somebody approves each time", g.hours,
  g.expires_at !== null && `for ${duration(until(g.expires_at))}`, g.record !== null && "terminals are recorded"].filter(Boolean).join(", ") || "always";

const Parts = ({ of: p }: { of: Panel }) => (
  <>
    <Section title="Services">
      <Table label="Services" rows={p.resources} id={(r) => r.name} empty={<Empty title="None." />} columns={[
        { name: "Name", cell: (r) => <><strong>{r.name}</strong>{!r.works && <Mark of="unhealthy" />}</>, under: (r) => r.purpose ?? r.protocol },
        { name: "What for", cell: (r) => r.purpose ?? r.protocol, wide: true },
        { name: "Open now", cell: (r) => r.open, end: true },
      ]} />
    </Section>
    {p.sessions.length > 0 && (
      <Section title="Open now">
        <Table label="Open sessions" rows={p.sessions} id={(s) => s.id} columns={[
          { name: "Who", cell: (s) => <><strong>{s.login ?? "the platform"}</strong> on {s.resource_name}</>, under: (s) => (s.recorded ? "recorded" : "") },
          { name: "For", cell: (s) => <Ago at={s.opened_at} suffix="" />, end: true },
          { name: "Decide", cell: (s) => <ActButton act={endSessionOf(s)} />, end: true },
        ]} />
      </Section>
    )}
    <Section title="People">
      <Table label="People" rows={p.people} id={(u) => u.login} empty={<Empty title="Nobody." />} columns={[
        { name: "Who", cell: (u) => u.login, under: (u) => role(u) },
        { name: "Here to", cell: role, wide: true },
        { name: "State", cell: (u) => (u.status === "active" ? "" : u.status), end: true },
      ]} />
    </Section>
    <Section title="Grants">
      <Table label="Grants" rows={p.grants} id={(g) => `${g.name} ${g.resource_name}`} empty={<Empty title="Nobody may use anything." />} columns={[
        { name: "Who", cell: (g) => <>{g.name ?? "the platform"}{g.team && <span class="note"> its people</span>}</>, under: (g) => `${g.resource_name}, ${conditions(g)}` },
        { name: "May use", cell: (g) => g.resource_name, wide: true },
        { name: "When", cell: conditions, end: true },
      ]} />
    </Section>
    {p.entries.length > 0 && (
      <Section title="Ways in and out">
        <ul class="lines">{p.entries.map((e) => (
          <li key={e.name}><span><strong>{e.name}</strong></span><span class="note">{e.ready} of {e.nodes} ready</span></li>
        ))}</ul>
      </Section>
    )}
    <Section title="What happened">
      <Table label="Events" rows={p.events} id={(e) => `${e.created_at} ${e.event_type} ${e.login} ${e.resource_name}`} empty={<Empty title="Nothing yet." />} columns={[
        { name: "What", cell: (e) => <><strong>{e.actor ?? "the platform"}</strong> {saysOf(e.event_type, e.login, e.resource_name)}</> },
        { name: "When", cell: (e) => <Ago at={e.created_at} />, end: true },
      ]} />
    </Section>
  </>
);

const role = (u: Panel["people"][number]): string => (u.administers ? "administer" : "work");
