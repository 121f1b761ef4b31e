/** Sessions, their statements and the audit log. */
import "./shared";

export { Audit } from "../pages/audit";
export { SessionPage } from "../pages/session";
export { Sessions } from "../pages/sessions";
export { Statements } from "../pages/statements";
