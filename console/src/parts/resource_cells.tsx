/** The type, the status and the Connect action of a resource. */
import type { Health, Person, Resource, Service } from "../api/types";
import { accountKindOf, commandsFor, fullName, hasDesktop, hasTerminal, isUnavailable, isWeb, openingOf } from "../api/ways";
import { href } from "../base/address";
import { FormButton } from "../forms/dialog";
import { createGrant } from "../forms/grant";
import { AnyRequestDialog } from "../pages/access_form";
import { Command } from "./command";
import { useDialogs } from "./deciding";
import { Modal } from "./modal";
import { State } from "./state";

const DATABASES = ["mssql", "oracle", "mongodb", "redis"];

const shapeOf = (r: Resource): string =>
  hasTerminal(r) ? "M2 3h12v10H2zM4.75 6.25l2 1.75-2 1.75M8.5 10h2.75"
  : hasDesktop(r) ? "M2 3h12v8H2zM8 11v2.5M5 13.5h6"
  : isWeb(r) ? "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2M2 8h12M8 2C4.8 5 4.8 11 8 14M8 2c3.2 3 3.2 9 0 12"
  : accountKindOf(r) === "role" || DATABASES.includes(r.protocol) ? "M3 4c0-2 10-2 10 0v8c0 2-10 2-10 0zM3 4c0 2 10 2 10 0M3 8c0 2 10 2 10 0"
  : r.protocol === "kubernetes" ? "M8 1.75l5.5 3.1v6.3L8 14.25l-5.5-3.1v-6.3zM2.5 4.85L8 8l5.5-3.15M8 8v6.25"
  : r.protocol === "network" ? "M8 2.5V10M3 13.5V10h10v3.5M6 2.5h4M1.5 13.5h3M11.5 13.5h3"
  : "M2.5 5.5h11l-2.5-2.5M13.5 10.5h-11L5 13";

export const TypeIcon = ({ of }: { of: Resource }) => <svg class="icon type" viewBox="0 0 16 16" aria-hidden="true"><path d={shapeOf(of)} /></svg>;

export const STATUS_MARKS: Record<string, Health> = { failing: "unhealthy", offline: "stale", healthy: "healthy", online: "healthy" };
const MEANINGS: Record<string, string> = {
  online: "The serving node is online. No health check has tested the target.", healthy: "The health check passes.",
  failing: "No node can serve the resource.", offline: "No serving node is online.",
};

const statusOf = (r: Resource): string => r.status ?? "not checked";
/** Some serving nodes fail, and the others take the connections. */
export const failsPartly = (r: Resource): boolean => statusOf(r) === "failing" && r.health === "degraded";
export const statusMeaning = (r: Resource): string | undefined => failsPartly(r) ? "Some serving nodes fail. The resource works through the others." : MEANINGS[statusOf(r)];

export const ResourceStatus = ({ of: r }: { of: Resource }) => (
  <span class={`status-${r.status}`} title={r.problem ?? statusMeaning(r)}>
    <State of={failsPartly(r) ? "degraded" : STATUS_MARKS[statusOf(r)] ?? "unknown"} label={failsPartly(r) ? "partly failing" : statusOf(r)} />
  </span>
);

/** `service` is the signed-in user's own access to the resource, with the evaluator's verdict. */
export function ConnectAction({ resource, service, person }: { resource: Resource; service: Service | undefined; person: Person }) {
  const { show } = useDialogs();
  const name = fullName(resource);
  if (service === undefined) {
    return person.can.includes("grant.create")
      ? <FormButton form={{ ...createGrant({ user: person.login, resource: name }), title: `Grant access to ${name}` }} />
      : <span class="note">no access</span>;
  }
  if (service.verdict === "request") {
    return <button type="button" aria-label={`Request access to ${name}`} onClick={() => show(<AnyRequestDialog resourceId={resource.id} />)}>Request access</button>;
  }
  if (isUnavailable(service)) {
    return <a class="button" href={href("why", "", { user: person.login, resource: name })} aria-label={`Not available: find out why for ${name}`}>Not available</a>;
  }
  const opening = openingOf(service, person.pages);
  return opening !== null
    ? <a class="button connect-to" href={opening.url} target="_blank" title={opening.text} aria-label={`Connect to ${name}`}>Connect</a>
    : <button type="button" class="connect-to" aria-label={`Connect to ${name}`} onClick={() => show(<WithClient service={service} close={() => show(null)} />)}>Connect</button>;
}

const WithClient = ({ service, close }: { service: Service; close: () => void }) => (
  <Modal label={`Connect to ${fullName(service)}`} look="question with-client" close={close}>
    <h2>Connect to {fullName(service)}</h2>
    <p>Run {commandsFor(service).length > 1 ? "one of these commands" : "this command"} on your computer.</p>
    {commandsFor(service).map((text) => <Command key={text} wide text={text} />)}
    <p class="note">The command needs the RAP client. <a href={href("connect")} onClick={close}>Install the client</a></p>
    <div class="acts"><button type="button" onClick={close}>Close</button></div>
  </Modal>
);
