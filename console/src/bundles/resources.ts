/** Resources, subnets, and the guides that add them. */
import "./shared";

export { AddChoices } from "../guides/add_choices";
export { Networks } from "../pages/networks";
export { OrganizationPage } from "../pages/organization";
export { ResourcePage } from "../pages/resource";
export { Resources } from "../pages/resources";
