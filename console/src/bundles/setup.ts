/** The first-run checklist and the cluster's settings, which both set up HTTPS certificates. */
import "./shared";

export { ChecklistSteps, ReadOnlyWarning } from "../guides/checklist_steps";
export { Settings } from "../pages/settings";
