/** Users and their devices. */
import "./shared";

export { Devices } from "../pages/devices";
export { Users } from "../pages/people";
export { PersonPage } from "../pages/person";
