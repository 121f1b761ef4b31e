/** A request to the API, signed by this device (docs/reference/openapi.yaml; docs/reference/api.md). */
import { hex, sha256, utf8, type Bytes } from "../base/bytes";
import { deviceId, type Device } from "../keys/device";
import { sign as signBytes } from "../keys/sign";
import { asProblem, Problem } from "./problem";
import type { Person } from "./types";

export type Method = "GET" | "POST" | "PATCH" | "DELETE";

const DEADLINE_MS = 35_000;
const QUICK_ATTEMPTS = 3;
const QUICK_MIN_MS = 3000;

let lastReadMs = 0; // how long the last answer of callRepeatable took
let occupyAgainAtMs = 0;

/** What is signed of a request, as src/pki/person.c writes it. */
export async function said(cluster: string, request: string, timeMs: number, method: string, target: string,
  body: string): Promise<Bytes> {
  return utf8([cluster, request, timeMs, method, target, hex(await sha256(utf8(body)))].join("\n") + "\n");
}

/** Another key of the person signs the same words: its headers. */
export type Confirm = (words: Bytes) => Promise<Record<string, string>>;

async function sign(device: Device, method: Method, target: string, body: string, confirm?: Confirm, time = Date.now(), request: string = crypto.randomUUID()) {
  const words = await said(device.clusterId, request, time, method, target, body);
  return {
    "Rap-Device": deviceId(device),
    "Rap-Time": String(time),
    "Idempotency-Key": request,
    "Rap-Signature": hex(await signBytes(device.key, "rap-api-call", words)),
    ...(await confirm?.(words)),
  };
}

/** The same as one word, for a WebSocket: scripts can set no header there, but name protocols. */
export async function signedWords(device: Device, method: Method, target: string): Promise<string> {
  const h = await sign(device, method, target, "");
  return [h["Rap-Device"], h["Rap-Time"], h["Idempotency-Key"], h["Rap-Signature"]].join(".");
}

async function send(method: Method, target: string, headers: Record<string, string>, body: string, deadlineMs = DEADLINE_MS): Promise<Response> {
  try {
    return await fetch(new URL(target.slice(1), document.baseURI), { // below a path that a proxy takes away
      method,
      headers: body === "" ? headers : { ...headers, "Content-Type": "application/json" },
      ...(body === "" ? {} : { body }),
      cache: "no-store",
      credentials: "omit",
      redirect: "error",
      signal: AbortSignal.timeout(deadlineMs),
    });
  } catch {
    throw new Problem("unreachable", `Cannot connect to ${location.host}.`);
  }
}

async function read(answer: Response): Promise<unknown> {
  const doc: unknown = await answer.json().catch(() => null);
  if (answer.ok && (doc !== null || answer.status === 204)) {
    return doc;
  }
  if (answer.ok) {
    throw new Problem("unreachable", `The response of ${location.host} is incomplete.`);
  }
  const p = (doc ?? {}) as { code?: string; detail?: string; refresh?: string; scopes?: string; retry_after_ms?: number; reason?: string;
    request_index?: number; errors?: { pointer?: string }[] };
  throw new Problem(p.code ?? `http_${answer.status}`, p.detail ?? `The server responded with HTTP status ${answer.status}.`,
    { reason: p.reason, pointer: p.errors?.[0]?.pointer, index: p.request_index, refresh: p.refresh, scopes: p.scopes, retryAfterMs: p.retry_after_ms });
}

/** A request that can be sent without the device's key, within ten minutes of the time that it was signed for. */
export type Presigned = Parameters<typeof send>;

export async function presign(device: Device, method: Method, target: string, what: object, timeMs: number): Promise<Presigned> {
  const body = JSON.stringify(what);
  return [method, target, await sign(device, method, target, body, undefined, timeMs), body];
}

export const sendPresigned = async (request: Presigned): Promise<unknown> => read(await send(...request));

/** For the routes that need no signature. */
export const callUnsigned = async <T>(target: string): Promise<T> => (await read(await send("GET", target, {}, ""))) as T;

/** Chromium would give the next request the connection whose TLS handshake has stalled. A further request makes it open a new one. */
function occupyStalledConnection(): void {
  if (performance.now() >= occupyAgainAtMs) {
    occupyAgainAtMs = performance.now() + QUICK_MIN_MS / 2;
    send("GET", "/livez", {}, "").catch(() => undefined);
  }
}

/** A GET without side effects. A browser waits long on a connection to an ingress node that has lost its floating address, so an
 * unusually slow request is sent again. Throws a Problem. */
export async function callRepeatable<T>(device: Device, target: string): Promise<T> {
  const quickMs = Math.max(QUICK_MIN_MS, 3 * lastReadMs);
  for (let attempt = 0; ; attempt++) {
    const headers = await sign(device, "GET", target, "");
    const isQuick = attempt < QUICK_ATTEMPTS && quickMs < DEADLINE_MS / QUICK_ATTEMPTS;
    const began = performance.now();
    try {
      const answer = await read(await send("GET", target, headers, "", isQuick ? quickMs : DEADLINE_MS));
      lastReadMs = performance.now() - began;
      return answer as T;
    } catch (e) {
      const isStalled = asProblem(e).code === "unreachable" && performance.now() - began > quickMs / 2;
      if (!isQuick || !isStalled) {
        throw e;
      }
      occupyStalledConnection();
    }
  }
}

/** The calling user, with every page of their resources. */
export async function readPerson(device: Device): Promise<Person> {
  let person = await callRepeatable<Person>(device, "/v1/person");
  while (person.resources_cursor != null) {
    const next = await callRepeatable<Person>(device, `/v1/person?resources_cursor=${encodeURIComponent(person.resources_cursor)}`);
    person = { ...next, resources: [...person.resources ?? [], ...next.resources ?? []] };
  }
  return person;
}

/** T is what docs/reference/openapi.yaml says of this route. `id` is the Idempotency-Key. Throws a Problem. */
export async function call<T>(device: Device, method: Method, target: string, what?: object, confirm?: Confirm, id?: string): Promise<T> {
  const body = what === undefined ? "" : JSON.stringify(what);
  const headers = await sign(device, method, target, body, confirm, Date.now(), id);
  return (await read(await send(method, target, headers, body))) as T;
}

/** Asks whether the cluster would accept a change. Returns its warnings, and throws its refusal. Some actions have no dry run. */
export async function dryRun(device: Device, method: Method, target: string, what?: object): Promise<string[]> {
  try {
    return (await call<{ warnings?: string[] | null }>(device, method, `${target}?dry_run=true`, what)).warnings ?? [];
  } catch (e) {
    const { code, more } = asProblem(e);
    if (code === "touch_needed" || more.pointer?.endsWith("dry_run") === true) {
      return [];
    }
    throw e;
  }
}
