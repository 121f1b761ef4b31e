/** Who uses what now, from where, and who waits to? */
import { endSession } from "../api/acts";
import { reads } from "../api/reads";
import type { Session } from "../api/types";
import { filter } from "../base/address";
import { bytes, count } from "../base/format";
import { Ago } from "../parts/ago";
import { ActButton } from "../parts/deciding";
import { Filters, Search } from "../parts/filters";
import { WaitingPeople } from "../parts/matters";
import { Empty, Head, Section, With } from "../parts/page";
import { Table, type Column } from "../parts/table";
import { usePerson } from "../parts/signed_in";

const way = (s: Session): string =>
  [s.device_name, s.entry_node_name, s.egress_node_name].filter((name, i, all) => Boolean(name) && name !== all[i - 1]).join(" → ");

const COLUMNS: Column<Session>[] = [
  { name: "Who", cell: (s) => <><strong>{s.login}</strong> on {s.resource_name}</>, under: (s) => `from ${s.entry_node_name}` },
  { name: "Way", cell: (s) => <span class="note">{way(s)}</span>, wide: true },
];
const recorded = (s: Session) => <Recording of={s} />;
const OPEN: Column<Session>[] = [...COLUMNS,
  { name: "Recorded", cell: recorded, wide: true },
  { name: "Open for", cell: (s) => <Ago at={s.opened_at} suffix="" />, end: true },
  { name: "Decide", cell: (s) => <ActButton act={endSession(s)} />, end: true },
];
const OVER: Column<Session>[] = [...COLUMNS,
  { name: "Received", cell: (s) => bytes(s.bytes_out), wide: true, end: true },
  { name: "Sent", cell: (s) => bytes(s.bytes_in), wide: true, end: true },
  { name: "Why", cell: (s) => s.reason, wide: true },
  { name: "Recorded", cell: recorded },
  { name: "Ended", cell: (s) => <Ago at={s.closed_at!} />, end: true },
];

/** Whoever may not watch sees that there is one. */
function Recording({ of: s }: { of: Session }) {
  const may = usePerson().can.includes("session.watch");
  return s.recording == null ? null : !may ? <span class="note">yes</span>
    : <a href={`terminal#watch:${s.id}`} target="_blank" rel="noopener">Watch<span class="unseen"> {s.login} on {s.resource_name}</span></a>;
}

export function Sessions() {
  const q = filter("q");
  return (
    <With reads={{ open: reads.openLike(q), sessions: reads.sessions(q), waiting: reads.waiting }}>
      {({ open, sessions, waiting }) => {
        const over = sessions.items.filter((s) => s.closed_at != null).sort((a, b) => b.closed_at!.localeCompare(a.closed_at!));
        return (
          <>
            <Head title="Sessions" command="rap session list">
              {open.items.length === 0 ? "Nobody uses anything now." : `${count(open.items.length, "session is", "sessions are")} open.`}
              {" "}What people type is sealed from end to end, but not in a browser: there the authority sees it.
            </Head>
            {waiting.items.length > 0 && (
              <Section title="Waits for somebody"><ul class="matters"><WaitingPeople leases={waiting.items} /></ul></Section>
            )}
            <Filters><Search label="Who, what, which node" /></Filters>
            <Table label="Open sessions" rows={open.items} id={(s) => s.id} columns={OPEN} empty={<NoSession />} />
            {over.length > 0 && (
              <Section title="Ended"><Table label="Sessions that are over" rows={over} id={(s) => s.id} columns={OVER} /></Section>
            )}
          </>
        );
      }}
    </With>
  );
}

const NoSession = () => (
  <Empty title="No session is open." command="rap ssh R">One begins with a command, or with a click in <em>My services</em>.</Empty>
);
