/** The user's own WireGuard devices, and the access requests that their connections wait for. */
import { accessOf, reviewersOf } from "../api/access";
import { act, at, REVOCATION_TIME, type Act } from "../api/acts";
import { optional, reads } from "../api/reads";
import type { AccessRequest, Health, WireguardDevice, WireguardGateway } from "../api/types";
import { href } from "../base/address";
import { duration, exact, until } from "../base/format";
import { command } from "../forms/form";
import { AddDevice, RenewDevice } from "../forms/wireguard";
import { allowedIps, dnsLine } from "../keys/wireguard";
import { Ago } from "../parts/ago";
import { Command } from "../parts/command";
import { ActButton, useDialogs } from "../parts/deciding";
import { Facts } from "../parts/facts";
import { lazyPage } from "../parts/lazy_page";
import { Empty, Head, Section, With } from "../parts/page";
import { State } from "../parts/state";
import { usePerson } from "../parts/signed_in";
import { RequestActs } from "./access";

const MyConfirmations = lazyPage("confirm", "MyConfirmations");
const MARKS: Record<string, Health> = { active: "healthy", expired: "degraded", suspended: "unhealthy" };

const revoke = (d: WireguardDevice): Act => act("device.remove", "self", {
  verb: "Revoke",
  title: `Revoke ${d.name}`,
  effects: [`The device's connections close ${REVOCATION_TIME}, and its configuration file stops working permanently.`,
    "Turn the tunnel off in the WireGuard app, or the device may be unable to resolve any name."],
  command: command("device wireguard remove", [d.name]),
  ask: ["DELETE", at("person/devices", d.id)],
  about: d.name, did: `revoked ${d.name}`, danger: true,
});

export function MyDevices() {
  const { can } = usePerson();
  const { show } = useDialogs();
  return (
    <With reads={{ devices: reads.ownDevices, gateways: reads.gateways, requests: reads.ownAccessRequests, confirmations: optional(reads.confirmations) }}>
      {({ devices, gateways, requests, confirmations }) => (
        <>
          <Head title="My devices" command="rap device wireguard list" acts={<>
            <a class="button" href={href("approve")}>Approve a login</a>
            {gateways.items.length > 0 &&
              <button type="button" class="primary" onClick={() => show(<AddDevice gateways={gateways.items} />)}>Add a device</button>}
          </>}>
            Approve the code that <code>rap login</code> shows, or add a phone, tablet or computer that uses the WireGuard app.
          </Head>
          {confirmations !== null && confirmations.grants.length > 0 && <MyConfirmations own={confirmations} />}
          {devices.items.length > 0 ? (
            <>
              <PendingRequests requests={requests.items.filter((r) => r.status === "pending")} />
              {devices.items.map((d) => <DeviceSection key={d.id} device={d} gateway={gateways.items.find((g) => g.id === d.gateway_id)} />)}
            </>
          ) : gateways.items.length > 0 ? (
            <Empty title="No WireGuard devices">
              To add a device, you need single sign-on or an MFA factor. You can add a factor on <a href={href("keys")}>Account security</a>.
            </Empty>
          ) : <Empty title="No WireGuard gateway" command={can.includes("role.assign") && "rap node role add NODE wireguard-gateway"}>Ask an administrator to set up a gateway.</Empty>}
        </>
      )}
    </With>
  );
}

const PendingRequests = ({ requests }: { requests: AccessRequest[] }) => requests.length === 0 ? null : (
  <Section title="Waiting for approval" note={<a href={href("access")}>Access requests</a>}>
    <ul class="lines requestable">
      {requests.map((r) => (
        <li key={r.id}>
          <div><strong>{accessOf(r)}</strong><p class="note">Connect again after {reviewersOf(r)} has approved the request.</p></div>
          <RequestActs of={r} />
        </li>
      ))}
    </ul>
  </Section>
);

function DeviceSection({ device: d, gateway }: { device: WireguardDevice; gateway: WireguardGateway | undefined }) {
  const { show } = useDialogs();
  const state = d.state === "active" && until(d.expires_at) <= 0 ? "expired" : d.state;
  return (
    <section class="card device" aria-label={`Device ${d.name}`}>
      <div class="row"><h2>{d.name}</h2><State of={MARKS[state] ?? "unknown"} label={state} /></div>
      {state === "expired" && <p class="banner">Renew the device to reach your services again.</p>}
      {state === "suspended" && <p class="banner">The gateway is disabled, has lost its role, or needs an upgrade. Ask an administrator.</p>}
      {d.exit_state != null && d.exit_state !== "granted" &&
        <p class="banner">The exit node is {d.exit_state}, so the device has no internet access while its tunnel is on.</p>}
      <Facts of={[
        until(d.expires_at) > 0 ? ["Expires", `in ${duration(until(d.expires_at))}, on ${exact(d.expires_at)}`] : ["Expired", exact(d.expires_at)],
        ["Last handshake", d.last_handshake_at == null ? "none reported" : <Ago at={d.last_handshake_at} />],
        ["Last endpoint", d.last_endpoint],
        ["Gateway", gateway === undefined ? d.gateway_name : `${gateway.name} at ${gateway.endpoint} (${gateway.health})`],
        ["Exit node", d.exit_name],
        ["Address", d.address],
      ]} />
      <h3>AllowedIPs</h3>
      <Command wide noun="text" text={allowedIps(d)} />
      {d.exit_name == null &&
        <p class="hint">This list changes when you are granted a subnet. If the tunnel in your app has other allowed IPs, copy this list into the tunnel.</p>}
      {(d.dns_search ?? []).length > 0 && <>
        <h3>DNS</h3>
        <Command wide noun="text" text={dnsLine(d)} />
        <p class="hint">Short names work if the tunnel in your app has these entries.</p>
      </>}
      <div class="actions">
        <button type="button" class={state === "expired" ? "primary" : ""} aria-label={`Renew ${d.name}`} onClick={() => show(<RenewDevice device={d} />)}>Renew</button>
        <ActButton act={revoke(d)} />
      </div>
    </section>
  );
}
