/** Before a shell opens: if it needs an approval, asks for a reason, creates the access request and waits for the decision. */
import { accessOf, accountsIn, describeEnd, durationsFor, explain, REQUESTS, reviewersOf } from "../api/access";
import { call } from "../api/call";
import { asProblem, isSignedOut } from "../api/problem";
import type { AccessRequest, Eligible, Explanation, Page } from "../api/types";
import type { Device } from "../keys/device";

const POLL_MS = 1000;

interface Attempt {
  device: Device;
  resource: string;
  account: string;
  tell: (text: string) => void;
  isCurrent: () => boolean; // false after the user has switched the account or signed out
}

const form = document.getElementById("request") as HTMLFormElement;
const reason = document.getElementById("reason") as HTMLInputElement;
const length = document.getElementById("duration") as HTMLSelectElement;

export const hideRequestForm = (): void => void (form.hidden = true);

const list = async <T>({ device, resource }: Attempt, path: string): Promise<T[]> =>
  (await call<Page<T>>(device, "GET", `${path}resource=${encodeURIComponent(resource)}`)).items;

/** The grant under which the shell must be requested, if it must be. */
async function findNeed(a: Attempt, ofAccount: Explanation): Promise<Eligible | undefined> {
  let answer = ofAccount;
  if (answer.verdict === "deny" && answer.resource_verdict === "request") { // The account then logs in with a password.
    answer = await explain(a.device, { resource: a.resource });
  }
  const grant = answer.verdict === "request" ? answer.grants[0] : undefined;
  return grant && (await list<Eligible>(a, "/v1/requestable-access?")).find((e) => e.grant_id === grant.id);
}

/** Shows the form until the cluster accepts a request. */
function ask(a: Attempt, need: Eligible, login: string | undefined): Promise<AccessRequest> {
  const { choices, initial } = durationsFor(need);
  length.replaceChildren(...choices.map((text) => new Option(text, text, false, text === initial)));
  form.hidden = false;
  reason.focus();
  return new Promise((resolve) => {
    form.onsubmit = (e) => {
      e.preventDefault();
      call<AccessRequest>(a.device, "POST", REQUESTS, { resource: a.resource, reason: reason.value, for: length.value, login })
        .then(resolve, (problem: unknown) => a.tell(asProblem(problem).message));
    };
  });
}

/** The wait outlasts an election or a lost connection. */
async function awaitDecision(a: Attempt, request: AccessRequest): Promise<AccessRequest> {
  let latest = request;
  while (latest.status === "pending" && a.isCurrent()) {
    a.tell(`Your request for ${accessOf(latest)} (${latest.duration}) is waiting for ${reviewersOf(latest)}. The shell opens after the approval.`);
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    latest = await call<AccessRequest>(a.device, "GET", `${REQUESTS}/${latest.id}`).catch((e: unknown) => {
      if (isSignedOut(asProblem(e))) {
        throw e;
      }
      return latest;
    });
  }
  return latest;
}

/** Resolves to the user's access once the shell needs no approval, or the attempt is over. The connection itself reports every error. */
export async function obtainApproval(a: Attempt): Promise<Explanation> {
  const explainNow = () => explain(a.device, { resource: a.resource, account: a.account });
  const before = await explainNow();
  const need = await findNeed(a, before).catch(() => undefined);
  if (need === undefined) {
    return before;
  }
  const account = before.account ?? a.account; // The cluster answers with +me for the user's personal account.
  const login = accountsIn(need.accounts).includes(account) ? account : undefined;
  const own = (await list<AccessRequest>(a, `${REQUESTS}?relation=requester&`).catch(() => []))
    .filter((r) => login === undefined || accountsIn(r.account).includes(login))
    .filter((r) => r.status !== "pending" || r.lease_id == null); // A connection attempt requests access for one device only.
  let request = own.find((r) => r.status === "approved") ?? own.find((r) => r.status === "pending") ?? own[0];
  while (a.isCurrent() && request?.status !== "approved") {
    if (request?.status !== "pending") {
      const ended = request === undefined || request.status === "expired" ? "" : `${describeEnd(request)} `;
      a.tell(`${ended}This shell requires approval by ${reviewersOf(need)}.`);
      request = await ask(a, need, login);
      a.isCurrent() && hideRequestForm();
    }
    request = await awaitDecision(a, request);
  }
  return explainNow();
}
