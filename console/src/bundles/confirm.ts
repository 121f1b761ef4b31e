/** What the user approves or confirms for a client or a browser. */
import "./shared";

export { ApproveLogin } from "../pages/approve_login";
export { ConfirmApplication, ConfirmPage } from "../pages/confirm";
export { MyConfirmations } from "../pages/my_confirmations";
