/** How a service is opened: with a click here, and by a command in programs of one's own. */
import type { Service } from "../api/types";
import { word } from "../base/format";
import { keeps } from "../base/stored";

const WEB = ["http", "https", "grafana", "prometheus", "elasticsearch"];
const DESKTOPS = ["rdp", "vnc"];

/** As commands take it. */
export const fullName = (s: Pick<Service, "name" | "organization_id">): string =>
  s.organization_id === null || s.organization_id === undefined ? s.name : `${s.organization_id}/${s.name}`;

type Typed = Pick<Service, "protocol">;
export const isWeb = (s: Typed): boolean => WEB.includes(s.protocol);
export const hasTerminal = (s: Typed): boolean => s.protocol === "ssh";

export type AccountKind = "account" | "group" | "role";

/** The kind of name that a grant gives for this protocol. */
export const accountKindOf = ({ protocol }: { protocol?: string | null }): AccountKind | undefined =>
  protocol === "ssh" ? "account" : protocol === "kubernetes" ? "group" : /^(postgres(ql)?|mysql|mariadb)$/.test(protocol ?? "") ? "role" : undefined;

/** These protocols have recordings of statements or requests. */
export const hasStatements = (s: { protocol?: string | null }): boolean => ["group", "role"].includes(accountKindOf(s) ?? "");

/** Where an internal page is: each has an origin of its own, and is signed in by this console (pages/open.tsx). pages: of the person;
 * null: whatever served this page has none. */
export function pageOf(s: Service, pages: string | null | undefined): string | null {
  const label = fullName(s).replace("/", "--");
  const reads = label.replace("--", "/") === fullName(s); // as the authority reads it: a--b is b of a
  return pages != null && reads && WEB.includes(s.protocol) && /^[a-z0-9-]{1,63}$/.test(label) ? `https://${label}.${pages}/` : null;
}

export const hasDesktop = (s: Typed): boolean => DESKTOPS.includes(s.protocol);

export const terminalUrl = (name: string, account?: string | null): string => `terminal#${encodeURIComponent(account == null ? name : `${account}@${name}`)}`;

/** The accounts that the user's grants give on an SSH resource. +sudo and +GROUP are no accounts. */
export const terminalAccounts = (s: Service): string[] => !hasTerminal(s) ? []
  : [...new Set([s.ssh_logins, ...(s.confirmations ?? []).map((c) => c.accounts)].join().split(","))].filter((name) => !/^(\+|(none)?$)/.test(name));

/** Whether the user is refused, and cannot change that by a confirmation. */
export const isUnavailable = (s: Service): boolean => s.verdict === "deny" && s.state !== "unconfirmed";

/** The link that opens a service in this browser, or null if the service needs the client. */
export function openingOf(s: Service, pages: string | null | undefined): { url: string; text: string } | null {
  const [name, page] = [encodeURIComponent(fullName(s)), pageOf(s, pages)];
  return !keeps() ? null : hasTerminal(s) ? { url: terminalUrl(fullName(s)), text: "Open terminal" }
    : hasDesktop(s) ? { url: `desktop#${name}`, text: "Open desktop" } : page === null ? null : { url: page, text: "Open application" };
}

/** A database's own client. Without a role, the serving node logs in with the default role. */
export function databaseClient(s: Typed, role: string | undefined): string {
  const [program, option] = s.protocol.startsWith("postgres") ? ["psql", "-U"] : ["mysql", "-u"];
  return role ? `${program} ${option} ${word(role)}` : program;
}

export function commandFor(s: Service): string {
  const name = fullName(s);
  const role = accountKindOf(s) === "role" && s.ssh_logins !== "none" && s.ssh_logins?.split(",")[0];
  return hasTerminal(s) ? `rap ssh ${name}`
    : WEB.includes(s.protocol) ? "rap proxy"
    : hasDesktop(s) ? `rap desktop ${name}`
    : `rap connect ${name}${s.impersonates === true ? " -- kubectl get pods" : role ? ` -- ${databaseClient(s, role)}` : ""}`;
}

/** The usual command, and the one that sets up other programs. */
export const commandsFor = (s: Service): string[] => [commandFor(s), ...(s.impersonates === true ? [`rap kubeconfig ${fullName(s)}`] : [])];
