/** The computers and browsers on which users have signed in, and their WireGuard devices. */
import { revokeDevice } from "../api/acts";
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { reads, withFilters } from "../api/reads";
import type { Device, WireguardGateway } from "../api/types";
import { href } from "../base/address";
import { duration, exact, listCommand, until } from "../base/format";
import { deviceActions } from "../forms/bulk";
import { useBulk } from "../forms/bulk_dialog";
import { approveDevice, unapproveDevice } from "../forms/device";
import { FormButton, PermittedAct } from "../forms/dialog";
import { Ago } from "../parts/ago";
import { Filters, filtersOf, NoMatch, Search, ValueFilter } from "../parts/filters";
import { useLongList } from "../parts/long_list";
import { Head, Section, With } from "../parts/page";
import { usePerson } from "../parts/signed_in";
import { serverSort } from "../parts/sorting";
import { Table, type Column } from "../parts/table";
import { Words } from "../parts/words";

const isRevoked = (d: Device): boolean => d.trust_state === "revoked";
const expiry = (d: Device): string =>
  isRevoked(d) ? "" : d.expires_at == null ? "does not expire" : until(d.expires_at) < 0 ? "expired" : `expires in ${duration(until(d.expires_at))}`;

const isWireguard = (d: Device): boolean => d.kind === "wireguard";

const Kind = ({ of: d }: { of: Device }) => !isWireguard(d) ? (
  <>
    client{d.client_node_name != null && ` ${d.client_node_name}`}
    {d.approved_at != null && <div class="note">approved <Ago at={d.approved_at} /></div>}
  </>
) : (
  <>
    WireGuard{d.node_name != null && ` through ${d.node_name}`}{d.exit_name != null && `, exit node ${d.exit_name}`}
    {d.last_handshake_at != null && <div class="note">last handshake <Ago at={d.last_handshake_at} /> from {d.last_endpoint}</div>}
  </>
);

const Approval = ({ of: d }: { of: Device }) => d.client_node_name == null ? null
  : d.approved_at == null ? <FormButton form={approveDevice(d.client_node_name)} /> : <PermittedAct act={unapproveDevice(d.client_node_name)} />;

export const DEVICE_COLUMNS: Column<Device>[] = [
  { name: "Device", cell: (d) => <>{d.name}{isRevoked(d) && <span class="note"> revoked</span>}</>,
    under: (d) => [isWireguard(d) && "WireGuard", d.approved_at != null && "approved", expiry(d)].filter(Boolean).join(", ") },
  { name: "Kind", cell: (d) => <Kind of={d} />, wide: true },
  { name: "Expiry", cell: expiry, sort: (d) => d.expires_at, wide: true },
  { name: "Added", cell: (d) => <span title={exact(d.created_at)}><Ago at={d.created_at} /></span>, wide: true, end: true },
  { name: "Actions", cell: (d) => !isRevoked(d) && <><Approval of={d} /> <PermittedAct act={revokeDevice(d)} /></>, end: true },
];

const GATEWAY_COLUMNS: Column<WireguardGateway>[] = [
  { name: "Gateway", cell: (g) => g.name, under: (g) => g.endpoint },
  { name: "Endpoint", cell: (g) => g.endpoint, wide: true },
  { name: "Health", cell: (g) => g.health },
  { name: "Members", cell: (g) => (
    <>
      {(g.members ?? []).map((name, i) => <span key={name}>{i > 0 && ", "}<a href={href("nodes", name)}>{name}</a></span>)}
      {(g.problems ?? []).map((problem) => <div key={problem} class="note"><Words text={problem} /></div>)}
    </>
  ) },
];

/** Users without a cluster-wide role receive no members. */
function Gateways() {
  const answers = useReads({ gateways: reads.gateways });
  const gateways = answers === null || answers instanceof Problem ? [] : answers.gateways.items;
  return !gateways.some((g) => g.members != null) ? null : (
    <Section title="WireGuard gateways">
      <Table label="WireGuard gateways" rows={gateways} id={(g) => g.id} columns={GATEWAY_COLUMNS} />
    </Section>
  );
}

const SORT_KEYS = { User: "user", Device: "name", Expiry: "expires", Added: "created" };

export function Devices() {
  const filters = filtersOf("q", "status");
  const [read, more] = useLongList(withFilters(reads.devices(""), { ...filters, sort: serverSort(SORT_KEYS) }));
  const select = useBulk(deviceActions(usePerson().device_id ?? ""));
  return (
    <With reads={{ devices: read }}>
      {({ devices }) => (
        <>
          <Head title="Devices" command={listCommand("device", filters)}>A device is a computer or browser on which a user signed in, or a user's WireGuard app.</Head>
          <Filters shown={devices.items.length} total={devices.total}>
            <Search label="Search devices" />
            <ValueFilter name="status" all="Any status" values={["active", "expired", "revoked"]} />
          </Filters>
          <Table label="Devices" rows={devices.items} sortKeys={SORT_KEYS} select={select} id={(d) => d.id} empty={<NoMatch noun="devices" />}
            columns={[{ name: "User", cell: (d) => <a href={href("people", d.login ?? "")}>{d.login}</a> }, ...DEVICE_COLUMNS]} />
          {more(devices)}
          <Gateways />
        </>
      )}
    </With>
  );
}
