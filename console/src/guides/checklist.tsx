/** Decides whether Overview shows the first-run checklist. The steps are in checklist_steps.tsx, which is downloaded on demand. */
import { useLayoutEffect, useState } from "preact/hooks";
import type { Cluster } from "../api/types";
import { drop, read, write } from "../base/stored";
import { usePerson, useSession } from "../parts/signed_in";
import { LazyPart } from "./lazy_part";

const CHANGED = "rap-checklist";

/** A choice about the checklist, which this browser stores for one user of one cluster. */
export function useChoice(name: "dismissed" | "backed-up" | "trusted"): [boolean, (on: boolean) => void] {
  const { device, person } = useSession().session;
  const key = `rap-checklist ${device.clusterId} ${person.login} ${name}`;
  const [, setChanges] = useState(0);
  useLayoutEffect(() => {
    const changed = () => setChanges((n) => n + 1);
    addEventListener(CHANGED, changed);
    return () => removeEventListener(CHANGED, changed);
  }, []);
  return [read(key) !== null, (on) => {
    on ? write(key, "yes") : drop(key);
    dispatchEvent(new Event(CHANGED));
  }];
}

export const warningsOf = (cluster: Cluster, kind: string) => cluster.security_warnings?.filter((w) => w.kind === kind) ?? [];

/** Many owners dismiss the checklist before they add the third authority, so the read-only step outlasts it. */
export function Checklist({ cluster }: { cluster: Cluster }) {
  const [isDismissed, setDismissed] = useChoice("dismissed");
  const person = usePerson();
  const isShown = person.can.includes("token.create") && !isDismissed;
  const warns = person.roles.includes("owner") && warningsOf(cluster, "local_admin_full").length > 0;
  return isShown || warns ? <LazyPart name={isShown ? "ChecklistSteps" : "ReadOnlyWarning"} close={() => setDismissed(true)} /> : null;
}
