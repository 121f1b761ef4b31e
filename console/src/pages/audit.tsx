/** Who did what, to what, by what right? */
import { useState } from "preact/hooks";
import { optional, reads } from "../api/reads";
import { byWhat, says, whoDid, whyRefused } from "../api/says";
import type { AuditEvent } from "../api/types";
import { filter } from "../base/address";
import { number, timeAs, word } from "../base/format";
import { Command } from "../parts/command";
import { Choice, Filters, Search } from "../parts/filters";
import { Empty, Head, With } from "../parts/page";
import { usePerson } from "../parts/signed_in";
import { Table } from "../parts/table";

const CATEGORIES: [string, string][] = [
  ["membership", "Nodes"], ["roles", "Roles"], ["access", "Access"], ["health", "Health"], ["authority", "Authorities"],
  ["certificates", "Certificates"], ["security", "Security"],
];

const [dayOf, timeOf] = [timeAs({ dateStyle: "full" }), timeAs({ timeStyle: "short" })];
const day = (e: AuditEvent): string => dayOf(e.created_at);
const time = (e: AuditEvent): string => timeOf(e.created_at);
const by = (e: AuditEvent): string => e.details?.by?.confirmed_by ?? (e.actor_kind === "owner" ? "root CA key" : e.details?.by !== undefined ? "device key" : "");

export function Audit() {
  const filters = { category: filter("about"), q: filter("q"), node: filter("node"), actor: filter("actor") };
  return <Pages key={JSON.stringify(filters)} filters={filters} />;
}

/** Older pages are asked for one after the other, and stay. */
function Pages({ filters }: { filters: Record<string, string> }) {
  const [cursors, setCursors] = useState([""]);
  const { can } = usePerson();
  const words = Object.entries(filters).filter(([, value]) => value !== "")
    .map(([name, value]) => ` --${name === "q" ? "search" : name} ${word(value)}`);
  return (
    <>
      <Head title="Audit log" command={`rap audit list --newest${words.join("")}`}>
        The audit log records every change and every session. Its events are hash-chained to detect tampering.
      </Head>
      <Filters>
        <Search label="Search events" />
        <Choice name="about" label="Category" options={[["", "All"], ...CATEGORIES]} />
      </Filters>
      {cursors.map((cursor, i) => (
        <With key={cursor} reads={{ audit: optional(reads.audit({ ...filters, cursor })) }}>
          {({ audit }) => audit === null ? <Empty title="Node not found" /> : (
            <>
              {(audit.items.length > 0 || i === 0) && <Events events={audit.items} more={audit.next_cursor !== null} />}
              {i === cursors.length - 1 && audit.next_cursor !== null && (
                <p class="foot"><button type="button" onClick={() => setCursors([...cursors, audit.next_cursor!])}>Load older events</button></p>
              )}
            </>
          )}
        </With>
      ))}
      {can.includes("audit.verify") && <p class="foot">Verify the audit log: <Command text="rap audit verify" /></p>}
    </>
  );
}

const Events = ({ events, more }: { events: AuditEvent[]; more: boolean }) => (
  <Table label="Events" rows={events} id={(e) => String(e.seq)} group={day}
    empty={<Empty title={more ? "No recent events match" : "No events match"}>Try fewer search terms.</Empty>} columns={[
      { name: "Event", cell: (e) => <><strong>{whoDid(e)}</strong> {says(e)}<Why of={e} /></>, under: byWhat },
      { name: "Authenticated with", cell: (e) => <span class="note">{by(e)}</span>, wide: true },
      { name: "Device", cell: (e) => <span title={e.details?.by?.address}>{e.details?.by?.device}</span>, wide: true },
      { name: "Sequence", cell: (e) => <span class="note">{number(e.seq)}</span>, wide: true, end: true },
      { name: "Time", cell: (e) => <time dateTime={e.created_at}>{time(e)}</time>, end: true },
    ]} />
);

const Why = ({ of: { details, event_type } }: { of: AuditEvent }) => {
  const why = event_type === "command_refused" ? whyRefused(details) : details?.reason;
  return typeof why === "string" && why !== "" ? <q>{why}</q> : null;
};
