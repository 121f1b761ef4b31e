/** What this browser signs so that a session is opened in its person's name: access_ask (src/wire/messages/access_msg.h). */
import { fromHex, hex, join, utf8, type Bytes } from "../base/bytes";
import { deviceId, type Device } from "../keys/device";
import { sign } from "../keys/sign";

const id = (uuid: string): Bytes => fromHex(uuid.replaceAll("-", ""));

export interface Ask {
  cluster: string;
  entry: string; // the node that this browser is connected to
  session: string;
  resource: string;
  timeMs: number;
  sshKey?: string | undefined; // in hex: with which ssh shows who it is
}

/** Its MessagePack. */
export function askMessage(a: Ask): Bytes {
  const field = (key: number, value: Bytes) => join(Uint8Array.of(key, 0xc4, value.length), value);
  const name = utf8(a.resource);
  const time = new DataView(new ArrayBuffer(8));
  time.setBigUint64(0, BigInt(a.timeMs));
  const key = a.sshKey === undefined ? Uint8Array.of() : field(6, fromHex(a.sshKey));
  return join(Uint8Array.of(key.length > 0 ? 0x86 : 0x85), field(1, id(a.cluster)), field(2, id(a.entry)), field(3, id(a.session)),
    Uint8Array.of(4), name.length < 32 ? Uint8Array.of(0xa0 | name.length) : Uint8Array.of(0xd9, name.length), name,
    Uint8Array.of(5, 0xcf), new Uint8Array(time.buffer), key);
}

/** One signed ask: the device's key, what it says, the signature. */
export async function signedAsk(device: Device, entry: string, session: string, resource: string, sshKey?: string): Promise<string> {
  const ask = askMessage({ cluster: device.clusterId, entry, session, resource, timeMs: Date.now(), sshKey });
  return [deviceId(device), hex(ask), hex(await sign(device.key, "rap-access-ask", ask))].join(" ");
}

/** The line `signed ...` of src/admin/server/terminal/shell.h: for the session itself, and for a later end of its lease. */
export async function signedAsks(device: Device, entry: string, session: string, resource: string, sshKey?: string): Promise<string> {
  const later = await signedAsk(device, entry, crypto.randomUUID(), resource, sshKey);
  return `signed ${await signedAsk(device, entry, session, resource, sshKey)} ${later.slice(later.indexOf(" ") + 1)}`;
}
