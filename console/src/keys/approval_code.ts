/** The code that the client shows for a login or a confirmation. src/pki/approval_code.c is the other end. */
import { hex, hmac, utf8, UUID, type Bytes } from "../base/bytes";

const STRETCH_ROUNDS = 100_000;

/** What the cluster reports of a waiting device. `tag` covers everything but the two addresses. */
export interface LoginRequest {
  public_key: string;
  root: string;
  name: string;
  system: string;
  for_ms: number;
  tag: string;
  address: string;
  caller_address: string;
}

/** The code as the terminal shows it, or null. Case, spaces and dashes do not matter, and O, I and L stand for 0 and 1. */
export function approvalCode(text: string): string | null {
  const plain = text.toUpperCase().replace(/[\s\p{Pd}]/gu, "").replaceAll("O", "0").replace(/[IL]/g, "1").replaceAll("U", "V");
  return /^[0-9A-Z]{12}$/.test(plain) ? plain.match(/.{4}/g)!.join("-") : null;
}

export async function approvalKey(clusterId: string, code: string): Promise<Bytes> {
  const material = await crypto.subtle.importKey("raw", utf8(code), "PBKDF2", false, ["deriveBits"]);
  const salt = utf8(`rap-approval-code\n${clusterId}\n`);
  return new Uint8Array(await crypto.subtle.deriveBits({ name: "PBKDF2", hash: "SHA-256", salt, iterations: STRETCH_ROUNDS }, material, 256));
}

const authenticate = async (key: Bytes, ...lines: (string | number)[]): Promise<string> => hex(await hmac("SHA-256", key, utf8(`${lines.join("\n")}\n`)));

export const requestId = (key: Bytes): Promise<string> => authenticate(key, "id");

/** Whether the terminal that shows the code has sent exactly this request. */
export const isAuthentic = async (key: Bytes, r: LoginRequest): Promise<boolean> =>
  r.tag === await authenticate(key, "request", r.public_key, r.root, r.name, r.system, r.for_ms);

export const approvalProof = (key: Bytes, r: LoginRequest, login: string): Promise<string> => authenticate(key, "approved", r.tag, login);

/** What the client asks the user to confirm: IDs, and their HMAC under the code. */
export interface ConfirmationLink {
  device: string;
  node: string;
  grants: string[];
  tag: string;
}

/** Null if the link is incomplete. */
export function readConfirmationLink(query: URLSearchParams): ConfirmationLink | null {
  const [device = "", node = "", list = "", tag = ""] = ["device", "node", "grants", "tag"].map((name) => query.get(name) ?? "");
  const grants = list.split(",");
  return [device, node, ...grants].every((id) => UUID.test(id)) && /^[0-9a-f]{64}$/.test(tag) ? { device, node, grants, tag } : null;
}

/** Whether the terminal that shows the code has printed exactly this link. */
export const isAuthenticLink = async (key: Bytes, link: ConfirmationLink): Promise<boolean> =>
  link.tag === await authenticate(key, "confirm", link.device, link.node, link.grants.join(","));
