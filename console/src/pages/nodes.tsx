/** The list of nodes. Unhealthy nodes come first. */
import { shownRoles } from "../api/desktop_role";
import { reads } from "../api/reads";
import type { Node, NodeCount } from "../api/types";
import { filter, href } from "../base/address";
import { count, listCommand } from "../base/format";
import { FormButton } from "../forms/dialog";
import { createToken } from "../forms/token";
import { addHost } from "../guides/host";
import { Ago } from "../parts/ago";
import { Choice, Filters, filtersOf, NoMatch, Search, Select } from "../parts/filters";
import { useLongList } from "../parts/long_list";
import { Head, With } from "../parts/page";
import { serverSort } from "../parts/sorting";
import { healthSummary, lacksSshAnchor, State } from "../parts/state";
import { Table, type Column } from "../parts/table";
import { PendingNodes } from "./requests";

const PAGE_ROWS = "100";
const SORT_KEYS = { Status: "health", Name: "name", Address: "address", Version: "version" };

const sum = (counts: NodeCount[], of: (c: NodeCount) => number): number => counts.reduce((n, c) => n + of(c), 0);
const unwellOf = (c: NodeCount): number => c.stale + c.unhealthy + c.degraded;

const Status = ({ node }: { node: Node }) => (
  <><State of={node.health_status} />{lacksSshAnchor(node.keyless_ssh) && <> <span class="state degraded">SSH {node.keyless_ssh}</span></>}</>
);

const COLUMNS: Column<Node>[] = [
  { name: "Name", cell: (n) => n.name, under: (n) => [n.group_name, shownRoles(n.roles).join(", ") || n.address].filter(Boolean).join(" · ") },
  { name: "Status", cell: (n) => n.membership_status === "active" ? <Status node={n} /> : n.membership_status },
  { name: "Group", cell: (n) => n.group_name, wide: true },
  { name: "Roles", cell: (n) => shownRoles(n.roles).join(", "), wide: true },
  { name: "Address", cell: (n) => <code>{n.address}</code>, wide: true },
  { name: "Version", cell: (n) => <span class="note">{n.release ?? n.agent_version}</span>, wide: true },
  { name: "Last seen", cell: (n) => n.last_heartbeat_at == null ? <span class="note">unknown</span> : <Ago at={n.last_heartbeat_at} />, end: true },
];

export function Nodes() {
  const same = filtersOf("group", "role", "q");
  const health = filter("health");
  const [read, more] = useLongList(reads.nodes({ ...same, health, sort: serverSort(SORT_KEYS), limit: PAGE_ROWS }));
  return (
    <With reads={{ all: reads.nodeCounts(), counts: reads.nodeCounts(same), kinds: reads.roleKinds, found: read }}>
      {({ all, counts, kinds, found }) => {
        const nodes = sum(all.items, (c) => c.nodes);
        const bad = sum(all.items, unwellOf);
        const groups = all.items.flatMap((c) => (c.group_name == null ? [] : [c.group_name]));
        return (
          <>
            <Head title="Nodes" command={listCommand("node", { ...same, health })} acts={<><FormButton form={createToken} /><FormButton primary form={addHost} /></>}>
              {count(nodes, "node")}{groups.length > 1 && ` in ${count(groups.length, "group")}`}, {bad === 0 ? "all healthy" : healthSummary(all.items)}.
            </Head>
            <PendingNodes />
            <Filters shown={found.items.length} total={found.total}>
              <Search label="Search nodes" />
              <Choice name="health" label="Health" options={[["", "All", sum(counts.items, (c) => c.nodes)],
                ["unwell", "Not healthy", sum(counts.items, unwellOf)]]} />
              {groups.length > 0 && <Select name="group" label="Group" options={[["", "All groups"], ...groups.map((g) => [g, g] as const)]} />}
              <Select name="role" label="Role" options={[["", "All roles"], ...kinds.items.filter((r) => r.assigned > 0 || r.role === same.role)
                .map((r) => [r.role, r.role] as const)]} />
            </Filters>
            <Table label="Nodes" rows={found.items} sortKeys={SORT_KEYS} id={(n) => n.id} to={(n) => href("nodes", n.name)} columns={COLUMNS}
              empty={<NoMatch noun="nodes" />} />
            {more(found)}
          </>
        );
      }}
    </With>
  );
}
