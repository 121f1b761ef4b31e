/** Single sign-on, trust and other clusters. */
import "./shared";

export { Clusters } from "../pages/clusters";
export { SingleSignOn } from "../pages/sso";
export { Trust } from "../pages/trust";
