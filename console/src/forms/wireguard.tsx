/** The dialogs that add and renew a WireGuard device. The private key exists only in the state of the open dialog. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { at } from "../api/acts";
import { asProblem } from "../api/problem";
import { lookAgain } from "../api/read";
import type { WireguardDevice, WireguardGateway } from "../api/types";
import { download } from "../base/download";
import { exact } from "../base/format";
import { useAct } from "../factors/confirming";
import { configurationText, newWireguardKeys, tunnelName } from "../keys/wireguard";
import { Command } from "../parts/command";
import { useDialogs } from "../parts/deciding";
import { Modal } from "../parts/modal";
import { QrCode } from "../parts/qr_code";
import { useSession } from "../parts/signed_in";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";
import { command, type Field } from "./form";
import { FieldInput } from "./inputs";
import { placeRefusal } from "./refusal";

const NAME: Field = { key: "name", label: "Device name", required: true, placeholder: "phone", hint: "Letters, digits, dots, hyphens and underscores." };
const LIFETIME: Field = {
  key: "for", option: "for", label: "Expires after", choices: [["1h", "1 hour"], ["12h", "12 hours"], ["7d", "7 days"], ["30d", "30 days"]],
  hint: "After a single sign-on, the device expires with that sign-in at the latest.",
};
const DEFAULT_LIFETIME = "12h";

interface RequestProps {
  verb: string;
  equivalent: string;
  send: () => Promise<void>;
  children: ComponentChildren;
}

function RequestForm({ verb, equivalent, send, children }: RequestProps) {
  const { show } = useDialogs();
  const { busy, problem, run } = useDoing();
  const submit = (e: Event) => {
    e.preventDefault();
    void run(() => send().finally(() => void lookAgain()));
  };
  return (
    <form onSubmit={submit}>
      {children}
      <div class="commands"><Command wide text={equivalent} /></div>
      <div class="acts">
        {problem !== null && <div class="refusal-focus"><Trouble problem={problem} /></div>}
        <button type="button" onClick={() => show(null)}>Cancel</button>
        <button type="submit" class="primary" aria-disabled={busy}>{busy ? "Applying…" : verb}</button>
      </div>
    </form>
  );
}

export function AddDevice({ gateways }: { gateways: WireguardGateway[] }) {
  const { show } = useDialogs();
  const [name, setName] = useState("");
  const send = useAct(`Add the WireGuard device ${name}`);
  const [gateway, setGateway] = useState((gateways.find((g) => g.health === "healthy") ?? gateways[0]!).name);
  const [lifetime, setLifetime] = useState(DEFAULT_LIFETIME);
  const [chosenExit, setExit] = useState("");
  const exits = gateways.find((g) => g.name === gateway)?.exit_nodes ?? [];
  const exit = exits.includes(chosenExit) ? chosenExit : "";
  const [refusal, setRefusal] = useState<ReturnType<typeof placeRefusal> | null>(null);
  const errorOf = (key: string) => (refusal?.key === key ? refusal.problem.message : undefined);
  useLayoutEffect(() => document.getElementById(`form-${refusal?.key}`)?.focus(), [refusal]);
  const keys = useRef<Awaited<ReturnType<typeof newWireguardKeys>> | null>(null); // A retry after a lost answer repeats the same request.
  const add = async () => {
    const { publicKey, privateKey } = keys.current ??= await newWireguardKeys();
    const values = { name: name.trim(), gateway, ...(exit === "" ? {} : { exit }), for: lifetime };
    setRefusal(null);
    try {
      const device = await send<WireguardDevice>("POST", "/v1/person/devices", { ...values, public_key: publicKey });
      show(<Setup device={device} text={configurationText(device, privateKey)} />);
    } catch (e) {
      const placed = placeRefusal(asProblem(e), [NAME, LIFETIME], values);
      if (placed.key === undefined) {
        throw placed.problem;
      }
      setRefusal(placed);
    }
  };
  return (
    <Modal label="Add a device" look="form" close={() => show(null)} ignoresBackdrop>
      <h2>Add a device</h2>
      <RequestForm verb="Add" send={add} equivalent={command("device wireguard add", [name.trim() || "NAME"], ["--gateway", gateway, ...(exit === "" ? [] : ["--exit", exit]), "--for", lifetime])}>
        <FieldInput field={NAME} value={name} set={setName} error={errorOf("name")} />
        {gateways.length > 1 && (
          <FieldInput value={gateway} set={setGateway}
            field={{ key: "gateway", label: "Gateway", choices: gateways.map((g) => [g.name, `${g.name} (${g.health})`]) }} />
        )}
        {exits.length > 0 && (
          <FieldInput value={exit} set={setExit}
            field={{ key: "exit", label: "Exit node", choices: [["", "None"], ...exits.map((e): [string, string] => [e, e])] }} />
        )}
        <FieldInput field={LIFETIME} value={lifetime} set={setLifetime} error={errorOf("for")} />
        <ul class="effects">
          <li>The gateway {gateway} can use your grants for this device until the device expires.</li>
          <li>The gateway sees the device's DNS queries, and any traffic to your resources that has no encryption of its own.</li>
          {exit !== "" && <li>All internet traffic goes through {exit}. While the device cannot use {exit}, it has no internet access until you turn the tunnel off.</li>}
        </ul>
      </RequestForm>
    </Modal>
  );
}

function Setup({ device, text }: { device: WireguardDevice; text: string }) {
  const { show } = useDialogs();
  const tunnel = tunnelName(useSession().session.device.clusterName);
  const heading = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => heading.current!.focus(), []);
  const title = `Set up ${device.name}`;
  return (
    <Modal label={title} look="form" close={() => show(null)} ignoresBackdrop>
      <h2 ref={heading} tabIndex={-1}>{title}</h2>
      <p class="banner">The file and the QR code contain the device's private key. The console shows them only once.</p>
      <p><strong>On this device or a computer,</strong> download the file, import it in the WireGuard app, and delete it.</p>
      <p class="fresh"><strong>On another phone,</strong> scan the code with the WireGuard app, and name the tunnel <code>{tunnel}</code>.</p>
      <QrCode large text={text} label="QR code of the configuration file" />
      <div class="acts">
        <button type="button" onClick={() => show(null)}>Done</button>
        <button type="button" class="primary" onClick={() => download(`${tunnel}.conf`, text)}>Download {tunnel}.conf</button>
      </div>
    </Modal>
  );
}

export function RenewDevice({ device }: { device: WireguardDevice }) {
  const { show, announce } = useDialogs();
  const send = useAct(`Renew the WireGuard device ${device.name}`);
  const [lifetime, setLifetime] = useState(DEFAULT_LIFETIME);
  const renew = async () => {
    const renewed = await send<WireguardDevice>("POST", at("person/devices", device.id, "/renew"), { for: lifetime });
    show(null);
    announce({ did: `renewed ${device.name} until ${exact(renewed.expires_at)}`, about: device.name });
  };
  const title = `Renew ${device.name}`;
  return (
    <Modal label={title} look="form" close={() => show(null)}>
      <h2>{title}</h2>
      <RequestForm verb="Renew" send={renew} equivalent={command("device wireguard renew", [device.name], ["--for", lifetime])}>
        <FieldInput field={LIFETIME} value={lifetime} set={setLifetime} />
        <ul class="effects"><li>The new period starts now. The device keeps its configuration file.</li></ul>
      </RequestForm>
    </Modal>
  );
}
