/** Users, teams, devices and grants. */
import "./shared";

export { Devices } from "../pages/devices";
export { GrantPage, Grants } from "../pages/grants";
export { Users } from "../pages/people";
export { PersonPage } from "../pages/person";
export { TeamPage, Teams } from "../pages/teams";
