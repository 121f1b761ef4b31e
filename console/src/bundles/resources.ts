/** Resources and subnets. */
import "./shared";

export { Networks } from "../pages/networks";
export { ResourcePage } from "../pages/resource";
export { Resources } from "../pages/resources";
