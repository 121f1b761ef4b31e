/** The state and the conditions of a row in the access of a user or of a resource. */
import { Problem } from "../api/problem";
import type { Explanation, UserAccess, Who } from "../api/types";
import { href } from "../base/address";
import { conditions, stateOf } from "../parts/conditions";
import { findingsOf } from "./causes";

/** What blocks every grant for a resource, or undefined. */
export function troubleOf(id: string, status: string | null | undefined, refused: Explanation | Problem | null): string | undefined {
  const failsAtTarget = !(refused instanceof Problem) && refused?.resource_id === id && findingsOf(refused).some((f) => f.check === "Target");
  return status === "offline" ? "resource offline" : status === "failing" ? "resource failing" : failsAtTarget ? "target fails" : undefined;
}

export interface Listed {
  row: UserAccess | Who;
  user: string;
  resource: string;
  trouble: string | undefined; // What is known beyond the grant.
}

const blockerOf = ({ row, trouble }: Listed): string | undefined =>
  row.applies === false && row.state !== "requestable" && row.state !== "shadowed" ? stateOf(row) : trouble;

/** Access that does not work links to the reason. Groups and subnets cannot be checked. */
export function ListedState(listed: Listed) {
  const { row, user, resource } = listed;
  const blocker = blockerOf(listed);
  return blocker === undefined ? <>{stateOf(row)}</> : /^(group|network):/.test(user) ? <>blocked: {blocker}</>
    : <a href={href("why", "", { user, resource })}>blocked: {blocker}</a>;
}

/** "always" would suggest that blocked access works. */
export const listedConditions = (listed: Listed): string =>
  blockerOf(listed) !== undefined && conditions(listed.row) === conditions({}) ? "" : conditions(listed.row);
