/** Is this the host it says it is, and should it belong? */
import { useState } from "preact/hooks";
import { approveHost, rejectHost, revokeToken } from "../api/acts";
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { optional, reads } from "../api/reads";
import type { JoinRequest, Node, RoleKind, Token } from "../api/types";
import { here, href } from "../base/address";
import { count } from "../base/format";
import { FormButton } from "../forms/dialog";
import { addHost } from "../guides/host";
import { Ago } from "../parts/ago";
import { ActButton } from "../parts/deciding";
import { Compare, isSame } from "../parts/fingerprint";
import { Icon } from "../parts/icons";
import { Matter } from "../parts/matters";
import { Empty, Head, Section, With } from "../parts/page";
import { Mark } from "../parts/state";

export const Requests = () => (
  <With reads={{ requests: reads.requests, kinds: reads.roleKinds }}>
    {({ requests: { items }, kinds }) => {
      const shown = items.find((r) => r.id === here().id) ?? items[0];
      return (
        <>
          <p class="path"><a href={href("nodes")}>Nodes</a></p>
          <Head title="Join requests" command="rap node pending">
            {items.length === 0 ? "A host that joins with a token appears here for approval." : `${count(items.length, "host is", "hosts are")} waiting for approval.`}
          </Head>
          {shown === undefined ? <NoRequest /> : (
            <div class="side-by-side">
              <ul class="picks">{items.map((r) => <Pick key={r.id} request={r} chosen={r === shown} />)}</ul>
              <Request key={shown.id} request={shown} kinds={kinds.items} />
            </div>
          )}
        </>
      );
    }}
  </With>
);

const PENDING_SHOWN = 5;

/** The rows on top of the Nodes page. The menu already reads the cluster, so the list is requested only while a host waits. */
export function PendingNodes() {
  const answers = useReads({ cluster: optional(reads.cluster) });
  const waiting = answers instanceof Problem ? 0 : answers?.cluster?.pending_requests_count ?? 0;
  return waiting === 0 ? null : <PendingRows waiting={waiting} />;
}

function PendingRows({ waiting }: { waiting: number }) {
  const answers = useReads({ requests: optional(reads.requests) });
  const shown = answers instanceof Problem ? [] : answers?.requests?.items.slice(0, PENDING_SHOWN) ?? [];
  return (
    <Section title="Join requests" note={waiting > shown.length && answers !== null ? <a href={href("requests")}>Show all {waiting}</a> : undefined}>
      <ul class="matters">
        {shown.map((r) => (
          <Matter key={r.id} title={`${r.node_name} is waiting for approval`} to={href("requests", r.id)} at={r.created_at} mark={<Icon name="requests" />}
            act={<span class="button" aria-hidden="true">Review</span>}>
            {[r.oidc_identity, r.source_address, r.reported_facts?.os, ...r.requested_roles].filter(Boolean).join(" · ")}
          </Matter>
        ))}
      </ul>
    </Section>
  );
}

const NoRequest = () => (
  <Empty title="No pending join requests" command="rap token create" acts={<FormButton form={addHost} />}>
    A new host needs a <a href={href("tokens")}>join token</a>.
  </Empty>
);

const Pick = ({ request: r, chosen }: { request: JoinRequest; chosen: boolean }) => (
  <li>
    <a href={href("requests", r.id)} aria-current={chosen ? "true" : undefined}>
      <strong>{r.node_name}</strong><span class="note"><Ago at={r.created_at} suffix="" /></span>
      <span class="note">{r.source_address}</span>
    </a>
  </li>
);

interface Finding {
  odd: boolean;
  says: string;
}

/** "10.20." of 10.20.3.4, where a network of one's own is likely; of IPv6 the first three groups. */
const networkOf = (address: string): string =>
  address.includes(".") ? `${address.split(".").slice(0, 2).join(".")}.` : `${address.replace("[", "").split(":").slice(0, 3).join(":")}:`;
/** "web-" of web-07 and web7. */
const familyOf = (name: string): string => /^(.*?)[-_.]?\d*$/.exec(name)?.[1] ?? "";

/** What a careful person would look at, looked at already. */
function findings(r: JoinRequest, near: Node[], alike: Node[], kinds: RoleKind[], token: Token | null): Finding[] {
  const from = r.source_address ?? "";
  const neighbours = near.filter((n) => (n.address ?? "").replace("[", "").startsWith(networkOf(from))).length;
  const family = familyOf(r.node_name);
  const others = alike.filter((n) => family !== "" && familyOf(n.name) === family).length;
  return [
    ...(r.oidc_identity == null ? [] : [{ odd: false, says: `The host's OIDC token identifies it as ${r.oidc_identity}.` }]),
    ...(r.revoked_node_name == null ? [] : [{ odd: true, says: `The revoked node ${r.revoked_node_name} had the same OIDC subject.` }]),
    ...(from === "" ? [] : [neighbours === 0 ? { odd: true, says: `The source address ${from} is not in the network of any existing node.` }
      : { odd: false, says: `The source address ${from} is in the same network as ${count(neighbours, "existing node")}.` }]),
    others === 0 ? { odd: true, says: "The hostname does not match the naming pattern of existing nodes." }
      : { odd: false, says: `The hostname matches the naming pattern of ${count(others, "existing node")} (${family}).` },
    ...r.requested_roles.map((role) => asksFor(r, role, kinds.find((k) => k.role === role)?.capability ?? "", token)),
  ];
}

function asksFor(r: JoinRequest, role: string, capability: string, token: Token | null): Finding {
  const can = capability === "" || r.reported_capabilities.includes(capability);
  const allowed = token?.scope_roles ?? []; // A token without roles allows every role.
  const may = allowed.length === 0 || allowed.includes(role);
  return {
    odd: !can || !may,
    says: `The host requests the role ${role} and ${can ? "has" : "does not report"} the required capability.` +
      (token === null ? "" : ` The join token ${may ? "allows" : "does not allow"} this role.`),
  };
}

function Request({ request: r, kinds }: { request: JoinRequest; kinds: RoleKind[] }) {
  const [typed, type] = useState("");
  const [seen, see] = useState(false);
  const compared = seen || isSame(r.node_fingerprint, typed);
  return (
    <article aria-label={r.node_name}>
      <h2>{r.node_name}</h2>
      <p class="note">{r.reported_facts?.os !== undefined && `${r.reported_facts.os}. `}Requested <Ago at={r.created_at} />.</p>
      <Compare received={r.node_fingerprint} typed={typed} seen={seen} type={type} see={see} />
      <With reads={{
        near: reads.nodes({ q: networkOf(r.source_address ?? "") }), alike: reads.nodes({ q: familyOf(r.node_name) }),
        token: optional(reads.token(r.join_token_id ?? "")),
      }}>
        {({ near, alike, token }) => {
          const found = findings(r, near.items, alike.items, kinds, token);
          return (
            <>
              <ul class="findings">
                {found.map((f) => <li key={f.says}><Mark of={f.odd ? "degraded" : "healthy"} />{f.says}</li>)}
              </ul>
              <div class="acts">
                {compared ? <ActButton act={approveHost(r)} primary /> : <button type="button" disabled>Verify the fingerprint to approve</button>}
                <ActButton act={rejectHost(r)} />
                {r.join_token_id != null && <ActButton act={revokeToken(r, r.join_token_id)} />}
              </div>
            </>
          );
        }}
      </With>
    </article>
  );
}
