/** The prompt for step-up authentication. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { Confirm } from "../api/call";
import { byProvider } from "../api/login";
import type { Problem } from "../api/problem";
import type { Factor } from "../api/types";
import { fromHex } from "../base/bytes";
import type { Session } from "../keys/keep";
import { Field, Username } from "../parts/field";
import { Modal } from "../parts/modal";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";
import { byPasskey, byPassword, byRecoveryCode } from "./confirm";
import { isRecoveryCode } from "./recovery";

export interface Prompt {
  title: string;
  effects: string[];
  factors: Factor[];
  needsCode: boolean; // A password needs a TOTP code.
  send: (confirm: Confirm) => Promise<void>;
  cancel: () => void;
}

export const wantsCode = (problem: Problem | null): boolean => problem?.more.reason?.startsWith("totp_") === true;

/** Shows the change, and asks for one of the user's factors. A passkey is requested immediately. */
export function TouchDialog({ session: { device, person }, prompt: { title, effects, factors, needsCode, send, cancel } }: { session: Session; prompt: Prompt }) {
  const [again, setAgain] = useState<{ open: () => void } | null>(null); // while the company's window is open
  const { busy, problem, run } = useDoing();
  const here = factors.filter((f) => f.kind === "passkey" && f.site === location.hostname);
  const passkey = () => run(() => send(byPasskey(device, here.map((f) => fromHex(f.credential_id ?? "")))));
  const askCompany = (name: string) => run(async () => {
    try {
      await send(byProvider(device, name, (open) => setAgain({ open })));
    } finally {
      setAgain(null);
    }
  });
  useEffect(() => void (here.length > 0 && passkey()), []);
  const withCode = useRef(false);
  withCode.current ||= (needsCode || wantsCode(problem)) && factors.some((f) => f.has_totp);
  useEffect(() => document.querySelector<HTMLInputElement>(wantsCode(problem) ? "#touch-code" : "#touch")?.select(), [problem]);
  const elsewhere = factors.find((f) => f.kind === "passkey");
  const company = factors.find((f) => f.kind === "provider");
  const has = (kind: Factor["kind"]) => factors.some((f) => f.kind === kind);
  return (
    <Modal label="Verify your identity" look="touch" close={cancel} ignoresBackdrop describedBy="change">
      <h2>Verify your identity</h2>
      <div id="change" class="change">
        <p>You are confirming: <strong>{title}</strong></p>
        {effects.length > 0 && <ul>{effects.map((text) => <li key={text}>{text}</li>)}</ul>}
      </div>
      {here.length > 0 && (
        <button class="primary wide" aria-disabled={busy} onClick={passkey}>
          {busy ? "Waiting for your passkey…" : "Use your passkey"}
        </button>
      )}
      {has("password") && (
        <Typed label={has("recovery") ? "Password or recovery code" : "Password"} type="password" login={person.login}
          first={here.length === 0} busy={busy} withCode={withCode.current} enter={(text, code) => run(() =>
            send(isRecoveryCode(text) ? byRecoveryCode(device, text) : byPassword(device, person.login, text, code)))} />
      )}
      {company !== undefined && (
        <button class={has("passkey") || has("password") ? "wide" : "primary wide"} aria-disabled={busy && again === null}
          onClick={() => (again === null ? askCompany(company.name) : again.open())}>
          {again === null ? `Verify with ${company.name}` : `Reopen the ${company.name} window`}
        </button>
      )}
      {here.length === 0 && elsewhere !== undefined && (
        <p>Your passkey is registered for {elsewhere.site}. Open the web console at that address to use it.</p>
      )}
      {!has("password") && has("recovery") && (here.length === 0 || problem !== null) && (
        <Typed label="Recovery code" type="text" login={person.login} first={here.length === 0} busy={busy}
          enter={(text) => run(() => send(byRecoveryCode(device, text)))} />
      )}
      <Trouble problem={problem?.more.reason === "totp_required" ? null : problem} />
      <button class="wide" onClick={cancel}>Cancel</button>
    </Modal>
  );
}

interface TypedProps {
  label: string;
  type: "password" | "text";
  login: string;
  first: boolean; // nothing better is there
  busy: boolean;
  withCode?: boolean;
  enter: (text: string, code?: string) => void;
}

function Typed({ label, type, login, first, busy, withCode, enter }: TypedProps) {
  const [text, setText] = useState("");
  const [code, setCode] = useState("");
  const submit = (e: Event) => {
    e.preventDefault();
    enter(text, code.replace(/\D/g, "") || undefined);
  };
  return (
    <form onSubmit={submit}>
      <Username of={login} />
      <Field id="touch" autofocus label={label} type={type} autocomplete={type === "password" ? "current-password" : "off"}
        value={text} set={setText} />
      {withCode && <Field id="touch-code" label="Authentication code" digits autocomplete="one-time-code" value={code} set={setCode} />}
      <button class={first ? "wide primary" : "wide"} aria-disabled={busy}>Verify</button>
    </form>
  );
}
