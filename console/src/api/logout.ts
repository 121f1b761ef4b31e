/** Signing out revokes the device, which closes its terminals, desktops and web application sessions on every authority. */
import type { Session } from "../keys/keep";
import { call } from "./call";
import { asProblem, isSignedOut } from "./problem";
import type { Person } from "./types";

/** Resolves to "" once the cluster no longer accepts the device, and otherwise to a warning for the user. */
export async function revokeOwnDevice({ device, person }: Session): Promise<string> {
  let id = person.device_id;
  try {
    id ??= (await call<Person>(device, "GET", "/v1/person")).device_id ?? `${person.login}/${person.device}`;
    await call(device, "POST", `/v1/devices/${encodeURIComponent(id)}/revoke?timeout=10s`, { reason: "logout" });
    return "";
  } catch (e) {
    const problem = asProblem(e);
    return isSignedOut(problem) ? "" :
      "This browser deleted its key, but the cluster did not confirm the sign-out. Open web applications may keep working. " +
      `Close the browser, and ask an administrator to run \`rap device revoke ${id ?? `${person.login}/${person.device}`}\`. ` +
      `Cause: ${problem.message}`;
  }
}
