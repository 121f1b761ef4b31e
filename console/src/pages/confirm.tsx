/** Confirms grants for a link that the client prints, or for a terminal or desktop in this browser.
 * A link has only IDs. Every name on the page comes from the cluster's state. */
import { useEffect, useState } from "preact/hooks";
import { explain, unconfirmedGrant } from "../api/access";
import { call } from "../api/call";
import { Problem } from "../api/problem";
import { CONFIRMATIONS } from "../api/reads";
import type { ConfirmableGrant, Confirmation, Confirmations, ConfirmingDevice } from "../api/types";
import { terminalUrl } from "../api/ways";
import { href, opening, useAddress } from "../base/address";
import type { Bytes } from "../base/bytes";
import { exact } from "../base/format";
import { isAuthenticLink, readConfirmationLink, type ConfirmationLink } from "../keys/approval_code";
import type { Device } from "../keys/device";
import { describeGrant, describeWindow, useConfirm } from "../parts/confirmation";
import { Facts } from "../parts/facts";
import { Empty, Head, Loading } from "../parts/page";
import { useSession } from "../parts/signed_in";
import { CodeForm, FOCUSED } from "../parts/terminal_code";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";

interface Request {
  device: ConfirmingDevice;
  grants: ConfirmableGrant[];
}

export function ConfirmPage() {
  const { filters } = useAddress();
  useEffect(() => void opening(), []); // The visitor has arrived, so a later sign-in does not lead here.
  const [terminal, desktop, account] = [filters.get("terminal"), filters.get("desktop"), filters.get("account")];
  const resource = terminal ?? desktop;
  const link = readConfirmationLink(filters);
  // The keys discard a checked code when the address changes.
  if (resource !== null) {
    const back = terminal !== null ? terminalUrl(resource, account) : `desktop#${encodeURIComponent(resource)}`;
    return <ConfirmInBrowser key={back} resource={resource} account={account ?? ""} done={() => location.replace(back)} />;
  }
  return link !== null ? <ConfirmLink key={filters.toString()} link={link} /> : (
    <Empty alone title="This link is incomplete">Copy the whole URL from your terminal, or confirm on <a href={href("mydevices")}>My devices</a>.</Empty>
  );
}

async function findRequest(browser: Device, link: ConfirmationLink, key: Bytes): Promise<Request> {
  if (!await isAuthenticLink(key, link)) {
    throw new Problem("code", "This code belongs to another request. Close this page, and use the URL in your terminal.");
  }
  const own = await call<Confirmations>(browser, "GET", CONFIRMATIONS);
  const grants = own.grants.filter((g) => link.grants.includes(g.id));
  if (!own.devices.some((d) => d.id === link.device)) {
    throw new Problem("code", "The request comes from a device that is not logged in as you. Sign in here as the user who ran the command.");
  }
  if (grants.length < new Set(link.grants).size) {
    throw new Problem("code", "This link names a grant that you cannot confirm. Run the command again.");
  }
  const names = await call<Confirmation>(browser, "POST", `${CONFIRMATIONS}?dry_run=true`, { device_id: link.device, entry_node_id: link.node, grants: link.grants });
  const node = link.node === browser.clusterId ? "an authority" : names.entry_node_name; // All authorities share one window.
  return { device: { id: link.device, name: names.device_name, entry_node_id: link.node, entry_node_name: node }, grants };
}

function ConfirmLink({ link }: { link: ConfirmationLink }) {
  const { device } = useSession().session;
  const [request, setRequest] = useState<Request | null>(null);
  const [until, setUntil] = useState("");
  return (
    <div class="narrow">
      <Head title="Confirm access">Confirm the request from your terminal with an MFA factor.</Head>
      {until !== "" ? (
        <section class="card device" aria-labelledby="confirmed">
          <h2 id="confirmed" {...FOCUSED}>Confirmed</h2>
          <p>Return to your terminal. New connections can start until {exact(until)}.</p>
        </section>
      ) : request !== null ? <Decision request={request} place={request.device.entry_node_name!} done={setUntil} /> : (
        <CodeForm command="rap" hint="The code is below the URL in your terminal." check={async (key) => setRequest(await findRequest(device, link, key))} />
      )}
    </div>
  );
}

interface DecisionProps {
  request: Request;
  place: string;
  inBrowser?: true; // The user has just opened the resource, so the prompt opens at once.
  done: (until: string) => void;
}

function Decision({ request: { device, grants }, place, inBrowser, done }: DecisionProps) {
  const send = useConfirm(device, place, grants);
  const { busy, problem, run } = useDoing();
  const confirm = () => run(async () => done(await send()));
  useEffect(() => void (inBrowser && confirm()), []);
  return (
    <section class="card device" aria-labelledby="confirm-request">
      <h2 id="confirm-request" {...FOCUSED}>Allow new connections from {place}?</h2>
      {!inBrowser && <Facts of={[["Device", device.name], ["Node", device.entry_node_name]]} />}
      <ul class="lines" aria-label="Access">
        {grants.map((g) => <li key={g.id}><div><strong>{describeGrant(g)}</strong><p class="note">{describeWindow(g)}{g.name != null && `, by the grant ${g.name}`}</p></div></li>)}
      </ul>
      {!inBrowser && <p>Every program that runs as you on that computer gets this access. Confirm only if you ran the command yourself.</p>}
      <div class="actions">
        <button type="button" class="primary" aria-disabled={busy} onClick={confirm}>Confirm</button>
        <a class="button" href={href("mine")}>Cancel</a>
      </div>
      <Trouble problem={problem} />
    </section>
  );
}

/** Calls `done` when this browser needs no confirmation for the resource, with whether the user has just given one. */
function ConfirmInBrowser({ resource, account = "", done }: { resource: string; account?: string; done: (wasPrompted: boolean) => void }) {
  const { device, person } = useSession().session;
  const [request, setRequest] = useState<Request | null>(null);
  const { problem, run } = useDoing();
  useEffect(() => void run(async () => {
    const access = await explain(device, { resource, account });
    const id = unconfirmedGrant(access);
    if (id === undefined) {
      done(false);
      return;
    }
    const grants = (await call<Confirmations>(device, "GET", CONFIRMATIONS)).grants.filter((g) => g.id === id);
    if (grants.length === 0) {
      throw new Problem("page", "The grant has just changed. Reload the page.");
    }
    setRequest({ device: { id: access.confirm_device_id!, name: person.device, entry_node_id: access.confirm_node_id! }, grants });
  }), []);
  return request === null && problem === null ? <Loading /> : (
    <div class="narrow">
      <Head title="Confirm access">Your grant requires a confirmation with an MFA factor.</Head>
      {request !== null && <Decision request={request} place="this browser" inBrowser done={() => done(true)} />}
      <Trouble problem={problem} />
    </div>
  );
}

const RETURN_PAUSE_MS = 10_000;

/** The serving node can refuse although the cluster knows an open window, for example with a wrong clock. The browser then returns to
 * the application only once, so that the two do not redirect to each other without end. */
export function ConfirmApplication({ resource, wasRefused, done }: { resource: string; wasRefused: boolean; done: () => void }) {
  const [isStuck, setStuck] = useState(false);
  const key = `rap-returned ${resource}`;
  const goBack = (wasPrompted: boolean) => {
    if (wasRefused && !wasPrompted) {
      if (Math.abs(Date.now() - Number(sessionStorage.getItem(key))) < RETURN_PAUSE_MS) {
        setStuck(true);
        return;
      }
      sessionStorage.setItem(key, String(Date.now()));
    }
    done();
  };
  return !isStuck ? <ConfirmInBrowser resource={resource} done={goBack} /> : (
    <Empty alone title={`${resource} has not accepted your confirmation`} acts={<button type="button" class="primary" onClick={done}>Try again</button>}>
      Its serving node may be out of date, or have a wrong clock. If the problem persists, tell an administrator.
    </Empty>
  );
}
