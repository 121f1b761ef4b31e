/** What one node does: its roles, the services it leads to, and who uses those now. */
import { assignRole, unassignRole } from "../api/acts";
import type { Node, Resource, RoleKind, Session } from "../api/types";
import { href } from "../base/address";
import { ActButton, useDecide } from "../parts/deciding";
import { OpenSessions } from "../parts/open_sessions";

interface Props {
  node: Node;
  kinds: RoleKind[];
  resources: Resource[];
  sessions: Session[];
}

export function Does({ node, kinds, resources, sessions }: Props) {
  const kind = (role: string) => kinds.find((r) => r.role === role);
  const roles = [...(node.authority === true && !node.roles.includes("authority") ? ["authority"] : []), ...node.roles];
  return (
    <>
      <ul class="lines">
        {roles.map((role) => (
          <li key={role}>
            <span><a href={href("roles", role)}><strong>{role}</strong></a> {kind(role)?.purpose.split(";")[0]}</span>
            {role !== "authority" && <ActButton act={unassignRole(node, role, (kind(role)?.assigned ?? 1) - 1)} />}
          </li>
        ))}
        {resources.map((r) => (
          <li key={r.id}>
            <span>Serves <a href={href("resources", "", { q: r.name })}><strong>{r.name}</strong></a></span>
            <span class="note">{r.protocol}</span>
          </li>
        ))}
        {roles.length + resources.length === 0 && <li class="none">This node has no roles and serves no resources.</li>}
      </ul>
      <GiveRole node={node} kinds={kinds} />
      {sessions.length > 0 && <><h3>Active sessions</h3><OpenSessions sessions={sessions} /></>}
    </>
  );
}

/** Only what is not there yet; an authority is made with the owner's key, elsewhere. */
function GiveRole({ node, kinds }: { node: Node; kinds: RoleKind[] }) {
  const decide = useDecide();
  const free = kinds.filter((r) => r.role !== "authority" && !node.roles.includes(r.role));
  const choose = (e: Event) => {
    const list = e.currentTarget as HTMLSelectElement;
    const kind = free.find((r) => r.role === list.value)!;
    list.value = "";
    decide(assignRole(node, kind.role, kind.purpose));
  };
  return node.membership_status !== "active" ? null : (
    <select class="give" aria-label="Assign a role" value="" onChange={choose}>
      <option value="">Assign a role…</option>
      {free.map((r) => {
        const can = r.capability === "" || node.capabilities.includes(r.capability);
        const says = can ? r.purpose : `requires the capability ${r.capability}`;
        return <option key={r.role} value={r.role} disabled={!can}>{r.role}: {says}</option>;
      })}
    </select>
  );
}
