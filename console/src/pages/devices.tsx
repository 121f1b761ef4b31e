/** The computers and browsers on which users have signed in, and their WireGuard devices. */
import { revokeDevice } from "../api/acts";
import { reads } from "../api/reads";
import type { Device } from "../api/types";
import { filter, href } from "../base/address";
import { duration, exact, searchCommand, until } from "../base/format";
import { PermittedAct } from "../forms/dialog";
import { Ago } from "../parts/ago";
import { Filters, Search } from "../parts/filters";
import { useLongList } from "../parts/long_list";
import { Empty, Head, With } from "../parts/page";
import { Table, type Column } from "../parts/table";

const isRevoked = (d: Device): boolean => d.trust_state === "revoked";
const expiry = (d: Device): string =>
  isRevoked(d) ? "" : d.expires_at == null ? "does not expire" : until(d.expires_at) < 0 ? "expired" : `expires in ${duration(until(d.expires_at))}`;

const isWireguard = (d: Device): boolean => d.kind === "wireguard";

const Kind = ({ of: d }: { of: Device }) => !isWireguard(d) ? <>client</> : (
  <>
    WireGuard{d.node_name != null && ` through ${d.node_name}`}{d.exit_name != null && `, exit node ${d.exit_name}`}
    {d.last_handshake_at != null && <div class="note">last handshake <Ago at={d.last_handshake_at} /> from {d.last_endpoint}</div>}
  </>
);

export const DEVICE_COLUMNS: Column<Device>[] = [
  { name: "Device", cell: (d) => <>{d.name}{isRevoked(d) && <span class="note"> revoked</span>}</>,
    under: (d) => [isWireguard(d) && "WireGuard", expiry(d)].filter(Boolean).join(", ") },
  { name: "Kind", cell: (d) => <Kind of={d} />, wide: true },
  { name: "Expiry", cell: expiry, wide: true },
  { name: "Added", cell: (d) => <span title={exact(d.created_at)}><Ago at={d.created_at} /></span>, wide: true, end: true },
  { name: "Actions", cell: (d) => !isRevoked(d) && <PermittedAct act={revokeDevice(d)} />, end: true },
];

export function Devices() {
  const q = filter("q");
  const [read, more] = useLongList(reads.devices(q));
  return (
    <With reads={{ devices: read }}>
      {({ devices }) => (
        <>
          <Head title="Devices" command={searchCommand("device", q)}>A device is a computer or browser on which a user signed in, or a user's WireGuard app.</Head>
          <Filters><Search label="Search devices" /></Filters>
          <Table label="Devices" rows={devices.items} id={(d) => d.id} empty={<Empty title="No devices match" />}
            columns={[{ name: "User", cell: (d) => <a href={href("people", d.login ?? "")}>{d.login}</a> }, ...DEVICE_COLUMNS]} />
          {more(devices)}
        </>
      )}
    </With>
  );
}
