/** Before a terminal or a desktop connects: a grant that requires a confirmation leads to the console's prompt, which returns here. */
import { unconfirmedGrant } from "../api/access";
import type { Explanation } from "../api/types";
import { href } from "../base/address";

/** Returns whether the tab leaves for the prompt. Without an explanation it stays, and the connection reports any refusal. */
export function leaveToConfirm(e: Explanation | undefined, target: { terminal: string; account: string } | { desktop: string }): boolean {
  const isNeeded = e !== undefined && unconfirmedGrant(e) !== undefined;
  isNeeded && location.replace(`./${href("confirm", "", target)}`);
  return isNeeded;
}
