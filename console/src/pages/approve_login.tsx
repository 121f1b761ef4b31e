/** Approves the login of a client. The page takes the code only from the keyboard, so a link cannot lead to an approval. */
import { useEffect, useState } from "preact/hooks";
import { at } from "../api/act";
import { call } from "../api/call";
import { asProblem, Problem } from "../api/problem";
import { opening } from "../base/address";
import type { Bytes } from "../base/bytes";
import { duration, exact } from "../base/format";
import { useAct } from "../factors/confirming";
import { approvalProof, isAuthentic, requestId, type LoginRequest } from "../keys/approval_code";
import type { Device } from "../keys/device";
import { Facts } from "../parts/facts";
import { Head } from "../parts/page";
import { useSession } from "../parts/signed_in";
import { CodeForm, FOCUSED } from "../parts/terminal_code";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";

const NEXT_POLL_MS = 1500;

interface Waiting {
  key: Bytes;
  id: string;
  request: LoginRequest;
}

type Outcome = { name: string } & ({ isApproved: true; expiresAt: string } | { isApproved: false });

/** A new leader learns of a request with the client's next poll. */
async function fetchRequest(device: Device, id: string): Promise<LoginRequest> {
  const fetchOnce = () => call<LoginRequest>(device, "GET", at("person/login-requests", id));
  try {
    return await fetchOnce();
  } catch (e) {
    if (asProblem(e).code !== "not_found") {
      throw e;
    }
  }
  await new Promise((resolve) => setTimeout(resolve, NEXT_POLL_MS));
  return fetchOnce();
}

async function findWaiting(device: Device, key: Bytes): Promise<Waiting> {
  const id = await requestId(key);
  const request = await fetchRequest(device, id);
  if (!await isAuthentic(key, request)) {
    throw new Problem("code", "The device that the server reports does not match this code, so the request was altered. Tell an administrator.");
  }
  return { key, id, request };
}

export function ApproveLogin() {
  const { device } = useSession().session;
  const [waiting, setWaiting] = useState<Waiting | null>(null);
  const [outcome, setOutcome] = useState<Outcome | null>(null);
  useEffect(() => void opening(), []); // The visitor has arrived, so a later sign-in does not lead here.
  const decided = (result: Outcome) => {
    setWaiting(null);
    setOutcome(result);
  };
  return (
    <div class="narrow">
      <Head title="Approve a login">Log in to the client on your computer with this browser's sign-in.</Head>
      {outcome !== null ? <Result outcome={outcome} again={() => setOutcome(null)} />
        : waiting !== null ? <Decision waiting={waiting} decided={decided} />
        : <CodeForm command="rap login" hint={<>Run <code>rap login {location.host}</code> to get a code.</>}
          check={async (key) => setWaiting(await findWaiting(device, key))} />}
    </div>
  );
}

function Decision({ waiting: { key, id, request }, decided }: { waiting: Waiting; decided: (outcome: Outcome) => void }) {
  const { device, person } = useSession().session;
  const { name, address } = request;
  const act = useAct(`Approve the login of ${name}`, [`The device ${name} at ${address} can act as ${person.login}.`]);
  const { busy, problem, run } = useDoing();
  const approve = () => run(async () => {
    const { expires_at } = await act<{ expires_at: string }>("POST", "/v1/person/logins", {
      public_key: request.public_key, proof: await approvalProof(key, request, person.login), name, address,
      ...(request.for_ms > 0 && { for: `${request.for_ms}ms` }),
    });
    decided({ name, isApproved: true, expiresAt: expires_at });
  });
  const deny = () => run(async () => {
    await call(device, "POST", at("person/login-requests", id, "/deny"), {}).catch((e: unknown) => {
      if (asProblem(e).code !== "not_found") { // The client has stopped waiting.
        throw e;
      }
    });
    decided({ name, isApproved: false });
  });
  return (
    <section class="card device" aria-labelledby="waiting-device">
      <h2 id="waiting-device" {...FOCUSED}>Let {name} log in as {person.login}?</h2>
      <Facts of={[["Device", name], ["System", request.system], ["Address", address], ["Lifetime", request.for_ms > 0 && `up to ${duration(request.for_ms)}`]]} />
      {address !== request.caller_address && (
        <p class="banner" role="alert">
          The device is at another address than this browser, which is at {request.caller_address}. That is normal if this is a phone on a
          mobile network, or if you ran the command on a server. Otherwise, deny the login.
        </p>
      )}
      <p>The device gets your access. Approve it only if you ran <code>rap login</code> on it yourself.</p>
      <div class="actions">
        <button type="button" class="primary" aria-disabled={busy} onClick={approve}>Approve</button>
        <button type="button" aria-disabled={busy} onClick={deny}>Deny</button>
      </div>
      <Trouble problem={problem} />
    </section>
  );
}

const Result = ({ outcome, again }: { outcome: Outcome; again: () => void }) => (
  <section class="card device" aria-labelledby="login-result">
    <h2 id="login-result" {...FOCUSED}>You {outcome.isApproved ? "approved" : "denied"} the login of {outcome.name}</h2>
    <p>
      {outcome.isApproved ? `Return to your terminal. The login is valid until ${exact(outcome.expiresAt)}.`
        : "The device has no access. If the code was sent to you, tell an administrator."}
    </p>
    <div class="actions"><button type="button" onClick={again}>Enter another code</button></div>
  </section>
);
