/** One role: who has it? */
import { unassignRole } from "../api/acts";
import { reads } from "../api/reads";
import type { RoleKind } from "../api/types";
import { href } from "../base/address";
import { count, number } from "../base/format";
import { ActButton } from "../parts/deciding";
import { Empty, Head, With } from "../parts/page";
import { State } from "../parts/state";
import { Table } from "../parts/table";
import { Words } from "../parts/words";

export const RolePage = ({ kind: { role, purpose, capability, assigned } }: { kind: RoleKind }) => (
  <With reads={{ nodes: reads.nodes({ role }) }}>
    {({ nodes: { items, next_cursor } }) => (
      <>
        <p class="path"><a href={href("roles")}>Node roles</a></p>
        <Head title={role} command={`rap node list --role ${role}`}>
          A node with this role <Words text={purpose} />. The role is assigned to {count(assigned, "node")}.
        </Head>
        <Table label={`Nodes with the role ${role}`} rows={items} id={(n) => n.id} to={(n) => href("nodes", n.name)}
          empty={<Nobody role={role} capability={capability} />} columns={[
            { name: "Node", cell: (n) => n.name, under: (n) => n.group_name },
            { name: "Status", cell: (n) => n.membership_status === "active" ? <State of={n.health_status} /> : n.membership_status },
            { name: "Group", cell: (n) => n.group_name, wide: true },
            { name: "Actions", end: true, cell: (n) => role !== "authority" && <ActButton act={unassignRole(n, role, assigned - 1)} /> },
          ]} />
        {next_cursor !== null && <p class="foot">Showing the first {items.length} of {number(assigned)} nodes.</p>}
      </>
    )}
  </With>
);

const Nobody = ({ role, capability }: { role: string; capability: string }) => (
  <Empty title="No node has this role" command={role === "authority" ? "rap authority add N" : `rap role assign N ${role}`}>
    {capability !== "" && <>The host must report the capability <code>{capability}</code>. </>}
    {role !== "authority" && <>You can also assign the role on a node's page.</>}
  </Empty>
);
