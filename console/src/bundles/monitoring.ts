/** The checklist, alerts, single points of failure and the mesh. */
import "./shared";

export { ChecklistSteps, ReadOnlyWarning } from "../guides/checklist_steps";
export { Alerts } from "../pages/alerts";
export { MeshPage } from "../pages/mesh";
export { SinglePoints } from "../parts/single_points";
