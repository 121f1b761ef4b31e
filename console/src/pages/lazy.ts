/** The pages that are downloaded on first use, in one file (parts/lazy_page.tsx). */
export { Roles } from "./roles";
export { Alerts } from "./alerts";
export { WhoMay } from "./who";
export { Clusters } from "./clusters";
export { MeshPage } from "./mesh";
export { Networks } from "./networks";
export { OrganizationPage } from "./organization";
export { Releases } from "./releases";
export { SingleSignOn } from "./sso";
export { TeamPage, Teams } from "./teams";
export { Tokens } from "./tokens";
export { Trust } from "./trust";
export { WorkloadPage, Workloads } from "./workloads";
