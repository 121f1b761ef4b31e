import { useState } from "preact/hooks";
import { loginByFactor } from "../api/login";
import { byRecoveryCode } from "../factors/confirm";
import { Field } from "../parts/field";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";
import type { SignInProps } from "./signin";

export function ByRecoveryCode({ done }: Pick<SignInProps, "done">) {
  const [login, setLogin] = useState("");
  const [text, setText] = useState("");
  const { busy, problem, run } = useDoing();
  const submit = (e: Event) => {
    e.preventDefault();
    void run(async () => done(await loginByFactor((d) => byRecoveryCode(d, text), login.trim())));
  };
  return (
    <form onSubmit={submit}>
      <Field id="login" label="Username" autocomplete="username" value={login} set={setLogin} />
      <Field id="recovery-code" label="Recovery code" code value={text} set={setText} hint="Each recovery code works once." />
      <button class="primary wide" aria-disabled={busy}>{busy ? "Signing in…" : "Sign in"}</button>
      <Trouble problem={problem} />
    </form>
  );
}
