/** A sign-in by a company's provider lasts some hours, and longer while somebody works here. */
import { deviceId, type Device } from "../keys/device";
import { keepRenewed, keepVouched, loadVouched, type Vouched } from "../keys/keep";
import { call } from "./call";
import { asProblem, type Problem } from "./problem";

export interface Renewal {
  refresh?: string; // a provider may give another one each time
  scopes?: string;
  id_token?: string;
  warnings?: string[];
  expires_at: string;
}

const vouched = (device: Device, provider: string, said: Renewal, before?: Vouched): Vouched => {
  const endsMs = Date.parse(said.expires_at);
  return { device: deviceId(device), provider, refresh: said.refresh ?? before?.refresh ?? "", scopes: said.scopes ?? before?.scopes,
    idToken: said.id_token, dueMs: (Date.now() + endsMs) / 2, endsMs };
};

export const noteVouched = (device: Device, provider: string, said: Renewal): Promise<void> => keepVouched(vouched(device, provider, said));

const LOOK_MS = 60_000;
const BACKOFF_MAX_MS = 10 * 60_000;
const NO_MORE = ["denied", "not_logged_in", "membership_disabled"];

/** Only a refusal discards the refresh token, which the provider may have replaced already. The last attempt precedes the expiry. */
function afterFailure(kept: Vouched, { code, message, more }: Problem): Vouched {
  const { failures = 0, endsMs = Infinity } = kept;
  const delayMs = Math.max(Math.min(LOOK_MS * 2 ** failures, BACKOFF_MAX_MS), more.retryAfterMs ?? 0);
  const lastMs = endsMs - 2 * LOOK_MS;
  return { ...kept, refresh: NO_MORE.includes(code) ? "" : more.refresh ?? kept.refresh, scopes: more.scopes ?? kept.scopes,
    failures: failures + 1, error: message, dueMs: Math.min(Date.now() + delayMs, lastMs > Date.now() ? lastMs : Infinity) };
}

const post = (device: Device, { refresh, scopes }: Vouched): Promise<Renewal> => call<Renewal>(device, "POST", "/v1/login/renew", { refresh, scopes });

/** The provider is asked for more when half of the time is over, as commands do it. One window does, for what it gives may be good once. */
const renew = (device: Device): Promise<void> => navigator.locks.request("rap-renewal", async () => {
  const kept = await loadVouched();
  if (kept?.device !== deviceId(device) || kept.refresh === "" || Date.now() < kept.dueMs) {
    return;
  }
  await keepRenewed(await post(device, kept).then((said) => vouched(device, kept.provider, said, kept), (e: unknown) => afterFailure(kept, asProblem(e))));
});

/** Empty unless the last renewal failed. */
async function failureText(device: Device): Promise<string> {
  const kept = await loadVouched();
  return kept?.device !== deviceId(device) || kept.error === undefined ? ""
    : `Your sign-in with ${kept.provider} could not be renewed: ${kept.error.replace(/\.$/, "")}. ${kept.refresh === "" ? "Sign in again before it expires." : "The renewal is retried automatically."}`;
}

/** Runs until the returned function is called. `warn` receives the text for the user after each check. */
export function keepRenewing(device: Device, warn?: (text: string) => void): () => void {
  const look = () => void renew(device).then(() => failureText(device)).then(warn, () => undefined); // The browser may have no storage.
  const timer = setInterval(look, LOOK_MS);
  look();
  return () => clearInterval(timer);
}
