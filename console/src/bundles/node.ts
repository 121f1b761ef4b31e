/** One node, and the roles of nodes. */
import "./shared";

export { NodePage } from "../pages/node";
export { Roles } from "../pages/roles";
