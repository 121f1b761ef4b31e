/** Alerts, single points of failure and the mesh. */
import "./shared";

export { Alerts } from "../pages/alerts";
export { MeshPage } from "../pages/mesh";
export { SinglePoints } from "../parts/single_points";
