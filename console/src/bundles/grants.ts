/** Grants and teams. */
import "./shared";

export { GrantPage, Grants } from "../pages/grants";
export { TeamPage, Teams } from "../pages/teams";
