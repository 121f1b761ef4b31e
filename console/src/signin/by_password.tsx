import { useState } from "preact/hooks";
import { loginByFactor } from "../api/login";
import { byPassword } from "../factors/confirm";
import { Field } from "../parts/field";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";
import type { SignInProps } from "./signin";

export function ByPassword({ done }: Pick<SignInProps, "done">) {
  const [login, setLogin] = useState("");
  const [password, setPassword] = useState("");
  const [code, setCode] = useState("");
  const { busy, problem, run } = useDoing();
  const submit = (e: Event) => {
    e.preventDefault();
    void run(async () => {
      const name = login.trim();
      await done(await loginByFactor((d) => byPassword(d, name, password, code.replace(/\s/g, "")), name));
    });
  };
  return (
    <form onSubmit={submit}>
      <Field id="login" label="Username" autocomplete="username" value={login} set={setLogin} />
      <Field id="password" label="Password" type="password" autocomplete="current-password" value={password} set={setPassword} />
      <Field id="app-code" label="Authentication code" digits autocomplete="one-time-code" value={code} set={setCode} />
      <button class="primary wide" aria-disabled={busy}>{busy ? "Signing in…" : "Sign in"}</button>
      <Trouble problem={problem} />
    </form>
  );
}
