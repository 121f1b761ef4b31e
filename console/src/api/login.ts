/** Making this browser a device of somebody's. */
import { takeOpening, type Answer } from "../base/address";
import { base64url, fromBase64, fromHex, hex, hmac, random, sha256, utf8, type Bytes } from "../base/bytes";
import { bindMessage, codeHash, codeKeyHash, keyOfLogin, plainCode } from "../keys/code";
import { deviceId, deviceName, newDevice, type Device } from "../keys/device";
import { touchHash } from "../factors/touch";
import { comeBack, leave, loadVouched } from "../keys/keep";
import type { SeedKey } from "../keys/seed";
import { sign } from "../keys/sign";
import { call, type Confirm } from "./call";
import { asProblem, Problem } from "./problem";
import { noteVouched, type Renewal } from "./renewal";

const KNOWN_MS = 5000;

/** The leader has decided it; the authority that serves this page hears of it a moment later. */
async function untilKnown(device: Device): Promise<void> {
  for (const start = Date.now(); Date.now() - start < KNOWN_MS; ) {
    try {
      await call(device, "GET", "/v1/person");
      return;
    } catch (e) {
      if (asProblem(e).code !== "not_logged_in") {
        throw e;
      }
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

interface OfCluster {
  cluster_id: string;
  cluster_name: string;
}

function belongs(device: Device, to: OfCluster): void {
  device.clusterId = to.cluster_id;
  device.clusterName = to.cluster_name;
}

/** A passkey, a password or a recovery code says whose device this is. login: not needed with a passkey. */
export async function loginByFactor(confirm: (device: Device) => Confirm, login?: string): Promise<Device> {
  const device = await newDevice();
  belongs(device, await call<OfCluster>(device, "GET", "/v1/login/chain"));
  const who = { name: deviceName(), ...(login === undefined ? {} : { login }) };
  await call(device, "POST", "/v1/login/factor", who, confirm(device));
  await untilKnown(device);
  return device;
}

/** The DER of an Ed25519 SubjectPublicKeyInfo (RFC 8410), in hex. */
const PUBLIC_KEY_INFO = /302a300506032b6570032100[0-9a-f]{64}/;

/** The value for `rap login --root`: the hash of the public key of the chain's last certificate. */
export async function rootFingerprint(): Promise<string> {
  const { chain } = await call<{ chain: string }>(await newDevice(), "GET", "/v1/login/chain");
  const root = fromBase64(chain.split(/-----[A-Z ]+-----/).at(-2) ?? "");
  const key = PUBLIC_KEY_INFO.exec(hex(root));
  if (key === null) {
    throw new Problem("bad_cert", "The server sent no root certificate.");
  }
  return hex(await sha256(fromHex(key[0])));
}

/** A company's own sign-in. */
export interface Provider {
  name: string;
  type?: string;
  client_id: string;
  sign_in_url: string;
  sign_out_url?: string;
}

export const providers = async (): Promise<Provider[]> =>
  (await call<{ providers: Provider[] }>(await newDevice(), "GET", "/v1/login/providers")).providers;

/** Where a provider sends people back to: this page. */
const redirect = (): string => new URL(".", location.href).href;

/** Before the state of an answer that confirms something. */
const CONFIRMS = "c.";

async function addressOf(p: Provider, of: { state: string; nonce: string; verifier: string }): Promise<URL> {
  const url = new URL(p.sign_in_url);
  for (const [name, value] of Object.entries({
    response_type: "code",
    client_id: p.client_id,
    redirect_uri: redirect(),
    state: of.state,
    nonce: of.nonce,
    code_challenge: base64url(await sha256(utf8(of.verifier))),
    code_challenge_method: "S256",
  })) {
    url.searchParams.set(name, value);
  }
  return url;
}

/** Leaves this page. The provider signs for this browser's key, so its answer is of no use elsewhere. */
export async function goToProvider(p: Provider): Promise<void> {
  const device = await newDevice();
  belongs(device, await call<OfCluster>(device, "GET", "/v1/login/chain"));
  const away = { device, provider: p.name, verifier: base64url(random(32)), state: `p.${base64url(random(16))}` };
  const nonce = base64url(await sha256(utf8(`rap-oidc-device\n${device.clusterId}\n${hex(device.publicKey)}\n`)));
  const url = await addressOf(p, { ...away, nonce });
  await leave(away).catch(() => {
    throw new Problem("storage", `Single sign-on requires site data (cookies). Allow site data for ${location.host}, or sign in with an invite code.`);
  });
  takeOpening(); // A link may have been opened after the console was loaded.
  location.assign(url);
}

/** Somebody signs in there once more, in a window of its own, for these words alone: what the provider says of it confirms them.
 * waits: gets what opens that window again, for who closed or lost it. No page sees that: a provider's may cut its tie to this one. */
export const byProvider = (device: Device, name: string, waits: (again: () => void) => void): Confirm => async (words) => {
  const p = (await providers()).find((one) => one.name === name);
  if (p === undefined) {
    throw new Problem("touch_needed", `The identity provider ${name} is unavailable.`);
  }
  const verifier = base64url(random(32));
  const state = `${CONFIRMS}${base64url(random(16))}`;
  const nonce = base64url(await touchHash(device.publicKey, words));
  const url = await addressOf(p, { state, nonce, verifier });
  // max_age makes the provider send auth_time. Some providers refuse the value 0.
  for (const [key, value] of Object.entries({ scope: "openid", prompt: "login", max_age: "60" })) {
    url.searchParams.set(key, value);
  }
  const answered = new Promise<Answer>((resolve) => {
    const channel = new BroadcastChannel(CONFIRMS);
    channel.onmessage = ({ data }: MessageEvent<Answer>) => {
      if (data.state === state) {
        channel.close();
        resolve(data);
      }
    };
  });
  const show = () => open(url, "rap-confirm", "popup,width=520,height=720");
  if (show() === null) {
    throw new Problem("touch_needed", "The browser blocked the pop-up window. Allow pop-ups for this site and try again.");
  }
  waits(show);
  const answer = await answered;
  if (answer.code === "") {
    throw new Problem("touch_wrong", `The identity provider ${name} did not confirm your identity: ${answer.why}`);
  }
  const { id_token } = await call<{ id_token: string }>(device, "POST", "/v1/login/token",
    { idp: name, code: answer.code, verifier, redirect: redirect() });
  return { "Rap-Touch": `provider.${id_token}` };
};

/** In that window: whoever opened it hears the answer. False: it is for this page itself. */
export function passOn(answer: Answer | null): boolean {
  if (answer === null || !answer.state.startsWith(CONFIRMS)) {
    return false;
  }
  new BroadcastChannel(CONFIRMS).postMessage(answer);
  close();
  return true;
}

export async function loginByProvider(answer: Answer): Promise<{ device: Device; warnings: string[] }> {
  const away = await comeBack(answer.state);
  if (away === undefined) { // perhaps of somebody's link: none of its words are shown
    throw new Problem("provider", "This sign-in response belongs to another window or was already used. Sign in again.");
  }
  if (answer.code === "") {
    throw new Problem("provider", `The identity provider refused the sign-in: ${answer.why}`);
  }
  const { device, provider: idp, verifier } = away;
  const said = await call<Renewal>(device, "POST", "/v1/login/provider",
    { idp, code: answer.code, verifier, redirect: redirect(), name: deviceName() });
  await untilKnown(device);
  await noteVouched(device, idp, said).catch(() => undefined); // some private windows keep nothing
  return { device, warnings: said.warnings ?? [] };
}

/** Web servers refuse longer URLs. Entra ID has a lower limit, and needs no hint. */
const logoutUrlMax = (p: Provider): number => (p.type === "entra" ? 2048 : 8000);

/** Where the person of this device signs out of their company's provider. null: nowhere. */
export async function wayOut(device: Device): Promise<{ name: string; url: string } | null> {
  const kept = await loadVouched();
  const p = kept?.device === deviceId(device) ? (await providers()).find((one) => one.name === kept.provider) : undefined;
  if (p?.sign_out_url === undefined) {
    return null;
  }
  const url = new URL(p.sign_out_url);
  url.searchParams.set("client_id", p.client_id);
  const hinted = new URL(url);
  kept?.idToken && hinted.searchParams.set("id_token_hint", kept.idToken);
  return { name: p.name, url: (hinted.href.length <= logoutUrlMax(p) ? hinted : url).href };
}

interface Known {
  hash: Bytes; // of the code, as the cluster has it
  key: SeedKey | null; // the code signs, too
  cluster: OfCluster;
}

async function ask(device: Device, hash: Bytes, key: SeedKey | null): Promise<Known> {
  const code_id = hex(await hmac("SHA-256", hash, utf8("rap-code-id")));
  return { hash, key, cluster: await call<OfCluster>(device, "POST", "/v1/login/root", { code_id }) };
}

/** Where only people decide the cluster knows a code by its key alone. */
async function find(device: Device, plain: string): Promise<Known> {
  try {
    return await ask(device, await codeHash(plain), null);
  } catch (e) {
    if (asProblem(e).code !== "code_unknown") {
      throw e;
    }
  }
  const key = await keyOfLogin(plain);
  return ask(device, await codeKeyHash(key), key);
}

/** What `rap login https://... --code` does. That command also has the cluster prove which root it has; this page came from
 * there, so it believes it. */
export async function loginByCode(text: string): Promise<Device> {
  const plain = plainCode(text);
  if (plain === null) {
    throw new Problem("code", "An invite code has 16 letters and digits, such as ABCD-EFGH-JKMN-PQRS.");
  }
  const device = await newDevice();
  const { hash, key, cluster } = await find(device, plain);
  belongs(device, cluster);
  const bind = bindMessage(device.clusterId, hash, device.publicKey);
  const by = async (signer: CryptoKey, domain: string) => hex(await sign(signer, domain, bind));
  await call(device, "POST", "/v1/login", {
    code_hash: hex(hash),
    signature: await by(device.key, "rap-access-bind"),
    ...(key === null ? {} : { code_key: hex(key.publicKey), code_signature: await by(key.key, "rap-access-code") }),
    name: deviceName(),
    for: "30d", // forgotten keys stay in nobody's list of devices
  });
  await untilKnown(device);
  return device;
}
