/** The page of an organization. */
import "./shared";

export { OrganizationPage } from "../pages/organization";
