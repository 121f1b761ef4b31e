/** What the pages that take a code from the user's terminal share. The code comes only from the keyboard, never from a link. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Problem } from "../api/problem";
import type { Bytes } from "../base/bytes";
import { approvalCode, approvalKey } from "../keys/approval_code";
import { plainCode } from "../keys/code";
import { Field } from "./field";
import { useSession } from "./signed_in";
import { Trouble } from "./trouble";
import { useDoing } from "./use_doing";

/** A heading takes the focus, so that a second press of Enter approves nothing. */
export const FOCUSED = { tabIndex: -1, style: { outline: "none" }, ref: (heading: HTMLElement | null) => heading?.focus() };

interface Props {
  command: string; // It shows the code.
  hint: ComponentChildren;
  check: (key: Bytes) => Promise<void>; // Gets the key that is derived from the code. The form shows what it throws.
}

export function CodeForm({ command, hint, check }: Props) {
  const { device } = useSession().session;
  const [text, setText] = useState("");
  const { busy, problem, run } = useDoing();
  const submit = (e: Event) => {
    e.preventDefault();
    void run(async () => {
      const code = approvalCode(text);
      if (code === null) {
        throw new Problem("code", plainCode(text) === null ? "The code has 12 letters and digits, such as ABCD-EFGH-JKMN."
          : `This is an invite code. Enter the shorter code that \`${command}\` shows in your terminal.`);
      }
      await check(await approvalKey(device.clusterId, code));
    });
  };
  return (
    <form class="card" onSubmit={submit}>
      <Field id="approval-code" label="Code from your terminal" code autofocus value={text} set={setText} hint={<>{hint} Never enter a code that was sent to you.</>} />
      <button class="primary wide" aria-disabled={busy}>{busy ? "Checking…" : "Continue"}</button>
      <Trouble problem={problem} />
    </form>
  );
}
