/** Sessions and their statements. */
import "./shared";

export { SessionPage } from "../pages/session";
export { Sessions } from "../pages/sessions";
export { Statements } from "../pages/statements";
