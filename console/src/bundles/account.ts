/** The user's own account. */
import "./shared";

export { Keys } from "../factors/keys";
export { MyDevices } from "../pages/my_devices";
