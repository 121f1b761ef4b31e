/** Who may use what, and on what conditions? */
import { deleteGrant } from "../api/acts";
import { reads } from "../api/reads";
import type { Grant, Session } from "../api/types";
import { filter } from "../base/address";
import { count, duration, exact, until, word } from "../base/format";
import { Ago } from "../parts/ago";
import { ActButton } from "../parts/deciding";
import { Filters, Search } from "../parts/filters";
import { Empty, Head, With } from "../parts/page";
import { Table } from "../parts/table";

const WEEK_MS = 7 * 86_400_000;
const KINDS: Record<string, string> = { team: "team", node: "root on this node", group: "node group" };

const endsSoon = (g: Grant): boolean => g.expires_at != null && until(g.expires_at) < WEEK_MS;

function conditions(g: Grant): string {
  const all = [g.access_rules != null && `only to ${g.access_rules}`, g.approval === true && "approval required", g.hours, g.record != null && "sessions recorded", g.max_session_ms != null && g.max_session_ms > 0 &&
    `sessions up to ${duration(g.max_session_ms)}`];
  return all.filter(Boolean).join(", ") || "no conditions";
}

export function Grants() {
  const q = filter("q");
  return (
    <With reads={{ grants: reads.grants(q), open: reads.open }}>
      {({ grants: { items, next_cursor }, open }) => (
        <>
          <Head title="Grants" command={q === "" ? "rap grant list" : `rap grant list --search ${word(q)}`}>
            {items.length === 0 ? "A grant gives a user or team access to a resource." : (
              <>
                {count(items.length, "grant")}{next_cursor !== null && " shown"}.
                {items.some(endsSoon) && ` ${count(items.filter(endsSoon).length, "grant expires", "grants expire")} within a week.`}
              </>
            )}
          </Head>
          <Filters><Search label="Search grants" /></Filters>
          <GrantTable grants={items} open={open.items} none={q === "" ? "No grants" : "No grants match"} />
        </>
      )}
    </With>
  );
}

function GrantTable({ grants, open, none }: { grants: Grant[]; open: Session[]; none: string }) {
  const openBy = (g: Grant) => open.filter((s) => s.login === g.subject_name && s.resource_id === g.resource_id);
  return (
    <Table label="Grants" rows={grants} id={(g) => g.id}
      empty={<Empty title={none} command="rap grant create --user NAME --resource R">Create a grant to give a user access to a resource.</Empty>}
      columns={[
        { name: "Granted to", cell: (g) => <><strong>{g.subject_name}</strong> <span class="note">{KINDS[g.subject_kind]}</span></>,
          under: (g) => `${g.resource_name}, ${conditions(g)}` },
        { name: "Resource", cell: (g) => g.resource_name, wide: true, tight: true },
        { name: "Conditions", cell: conditions, wide: true },
        { name: "Created", cell: (g) => <Ago at={g.created_at} />, wide: true, tight: true },
        { name: "Expires in", cell: (g) => <End of={g} />, end: true },
        { name: "Actions", cell: (g) => <ActButton act={deleteGrant(g, openBy(g))} />, end: true },
      ]} />
  );
}

const End = ({ of: g }: { of: Grant }) => g.expires_at == null ? <span class="note">never</span>
  : <span class={endsSoon(g) ? "soon" : ""} title={exact(g.expires_at)}>{duration(until(g.expires_at))}</span>;
