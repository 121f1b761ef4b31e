/** The checklist, alerts, the mesh and workloads. */
import "./shared";

export { ChecklistSteps, ReadOnlyWarning } from "../guides/checklist_steps";
export { Alerts } from "../pages/alerts";
export { MeshPage } from "../pages/mesh";
export { WorkloadPage, Workloads } from "../pages/workloads";
