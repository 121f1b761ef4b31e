/** Settings. */
import "./shared";

export { Clusters } from "../pages/clusters";
export { Settings } from "../pages/settings";
export { SingleSignOn } from "../pages/sso";
export { Trust } from "../pages/trust";
