/** The part of My devices that shows open confirmation windows, and confirms for a client that cannot prompt. */
import type { ConfirmableGrant, Confirmations, ConfirmingDevice } from "../api/types";
import { duration, exact, until } from "../base/format";
import { describeGrant, describeWindow, useConfirm } from "../parts/confirmation";
import { Section } from "../parts/page";
import { usePerson } from "../parts/signed_in";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";

function windowEnd(own: Confirmations, d: ConfirmingDevice, g: ConfirmableGrant): string | undefined {
  return own.windows.find((w) => w.device_id === d.id && w.entry_node_id === d.entry_node_id && w.grant_id === g.id && until(w.ends_at) > 0)?.ends_at;
}

/** A browser prompts by itself, so it is listed only with its open windows. */
export function MyConfirmations({ own }: { own: Confirmations }) {
  const person = usePerson();
  const cards = own.devices.map((d) => ({ d, grants: own.grants.filter((g) => d.entry_node_name != null || windowEnd(own, d, g) !== undefined) }))
    .filter(({ grants }) => grants.length > 0);
  return cards.length === 0 ? null : (
    <Section title="Confirmations">
      <p class="hint">These grants require a confirmation. Confirm only for the computer that you are using: <code>rap status</code> shows its node.</p>
      {cards.map(({ d, grants }) => {
        const place = d.entry_node_name ?? (d.id === person.device_id ? "This browser" : d.name);
        return (
          <section key={d.id + d.entry_node_id} class="card device" aria-label={`Confirmations on ${place}`}>
            <div class="row"><h3>{place}</h3>{d.entry_node_name != null && <span class="note">logged in as the device {d.name}</span>}</div>
            {d.copied_at != null && (
              <div class="trouble"><p>The key of this device was used on a second computer, which can also have this node's name. Do not confirm.
                Run <code>rap logout</code>, and log in again.</p></div>
            )}
            <ul class="lines">{grants.map((g) => <GrantRow key={g.id} device={d} grant={g} end={windowEnd(own, d, g)} />)}</ul>
          </section>
        );
      })}
    </Section>
  );
}

function GrantRow({ device, grant, end }: { device: ConfirmingDevice; grant: ConfirmableGrant; end: string | undefined }) {
  const node = device.entry_node_name;
  const send = useConfirm(device, node ?? "", [grant]);
  const { busy, problem, run } = useDoing();
  return (
    <li>
      <div>
        <strong>{describeGrant(grant)}</strong>
        <p class="note" role="status">
          {end === undefined ? `Not confirmed. A confirmation allows new connections ${describeWindow(grant)}.`
            : `New connections can start for another ${duration(until(end))}, until ${exact(end)}.`}
        </p>
        <Trouble problem={problem} />
      </div>
      {node != null && (
        <button type="button" aria-disabled={busy} aria-label={`Confirm ${describeGrant(grant)} on ${node}`} onClick={() => run(async () => void await send())}>Confirm</button>
      )}
    </li>
  );
}
