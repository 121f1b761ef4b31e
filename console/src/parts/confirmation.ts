/** What the confirmation page and My devices share about the grants that require a confirmation. */
import { lookAgain } from "../api/read";
import { CONFIRMATIONS } from "../api/reads";
import type { ConfirmableGrant, Confirmation, ConfirmingDevice } from "../api/types";
import { durationOption, list, number } from "../base/format";
import { useAct } from "../factors/confirming";
import { asGranted } from "./conditions";

/** "web-1, web-2 and 48 more as root" */
export function describeGrant(g: ConfirmableGrant): string {
  const more = g.resource_count - g.resources.length;
  const names = list([...g.resources, ...(more > 0 ? [`${number(more)} more`] : [])]);
  return (names || `${g.target} (no resource yet)`) + asGranted({ ...g, ssh_logins: g.accounts ?? null });
}

export const describeWindow = (g: ConfirmableGrant): string => `for ${durationOption(g.confirm_ms)}`;

/** Returns the function that prompts for a factor and opens the windows. It resolves to the end of the shortest one. */
export function useConfirm(device: ConfirmingDevice, place: string, grants: ConfirmableGrant[]): () => Promise<string> {
  const act = useAct(`Allow new connections from ${place}`, grants.map((g) => `To ${describeGrant(g)}, ${describeWindow(g)}.`));
  return async () => {
    const { until } = await act<Confirmation>("POST", CONFIRMATIONS, { device_id: device.id, entry_node_id: device.entry_node_id, grants: grants.map((g) => g.id) });
    void lookAgain();
    return until;
  };
}
