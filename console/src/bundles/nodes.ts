/** The list of nodes, and how nodes join. */
import "./shared";

export { Nodes } from "../pages/nodes";
export { Requests } from "../pages/requests";
export { Tokens } from "../pages/tokens";
