import { useEffect, useState } from "preact/hooks";
import { pendingRevocations, revokeDevices } from "../api/logout";
import { useDoing } from "../parts/use_doing";

/** Lets a user who is no longer signed in close the sessions that this browser opened. `why` changes with each sign-out. */
export function EarlierSessions({ why, report }: { why: string; report: (warning: string) => void }) {
  const [pending, setPending] = useState(false);
  const { busy, run } = useDoing();
  const check = async () => setPending((await pendingRevocations()).length > 0);
  useEffect(() => void check(), [why]);
  const signOut = () => run(async () => {
    report(await revokeDevices([]));
    await check();
  });
  return !pending ? null : (
    <div class="signin">
      <p class="quiet">Web applications that were opened in this browser may still be accessible.</p>
      <button class="wide" aria-disabled={busy} onClick={signOut}>{busy ? "Signing out…" : "Sign out of web applications"}</button>
    </div>
  );
}
