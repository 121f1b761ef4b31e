/** The audit log and its feeds. */
import "./shared";

export { Audit } from "../pages/audit";
