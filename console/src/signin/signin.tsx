import { useState } from "preact/hooks";
import type { Answer } from "../base/address";
import type { Device } from "../keys/device";
import { whyNoPasskey } from "../factors/passkey";
import { keeps, read, write } from "../base/stored";
import { Words } from "../parts/words";
import { ByCode } from "./by_code";
import { ByPasskey } from "./by_passkey";
import { ByPassword } from "./by_password";
import { ByProvider } from "./by_provider";
import { ByRecoveryCode } from "./by_recovery_code";

export interface SignInProps {
  code: string; // from the address
  answer: Answer | null; // of a provider
  why: string; // they were signed in before
  done: (device: Device) => Promise<void>;
  stay: (() => void) | null; // somebody is signed in already
}

const WAYS = { code: "Invite code", password: "Password", recovery: "Recovery code" };
type Way = keyof typeof WAYS;

/** What was used here before is what people see first. */
const LAST = "rap-way";

export function SignIn({ code, answer, why, done, stay }: SignInProps) {
  const last = read(LAST) ?? "";
  const [way, setWay] = useState<Way>(code === "" && last === "password" ? last : "code");
  const by = (used: string) => async (device: Device) => {
    write(LAST, used);
    await done(device);
  };
  return (
    <section class="signin" aria-labelledby="signin">
      <h1 id="signin">Sign in</h1>
      {why !== "" && <p class="banner" role="status"><Words text={why} /></p>}
      {!keeps() && (
        <p class="banner" role="status">
          This browser blocks site data, so closing or reloading the page signs you out. Allow site data (cookies) for{" "}
          {location.host} to stay signed in.
        </p>
      )}
      {code === "" && whyNoPasskey() === "" && <ByPasskey usual={last === "passkey"} done={by("passkey")} />}
      {code === "" && <ByProvider answer={answer} done={by("provider")} />}
      <div class="card">
        {code === "" && (
          <fieldset class="ways">
            <legend class="unseen">Sign-in method</legend>
            {Object.entries(WAYS).map(([name, text]) => (
              <label key={name}>
                <input type="radio" name="way" checked={way === name} onChange={() => setWay(name as Way)} />
                <span>{text}</span>
              </label>
            ))}
          </fieldset>
        )}
        {way === "code" && <ByCode code={code} done={by("code")} />}
        {way === "password" && <ByPassword done={by("password")} />}
        {way === "recovery" && <ByRecoveryCode done={by("recovery")} />}
      </div>
      {stay !== null && <button class="wide stay" onClick={stay}>Stay signed in</button>}
    </section>
  );
}
