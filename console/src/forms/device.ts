/** Approves a computer for grants that require an approved device, and withdraws the approval. */
import { act, at, REVOCATION_TIME, type Act } from "../api/acts";
import { command, form } from "./form";

export const approveDevice = (node: string) => form({
  method: "device.approve", button: "Approve", title: `Approve ${node}`, verb: "Approve", reads: {},
  layout: () => ({
    fields: () => [{ key: "fingerprint", option: "fingerprint", label: "Fingerprint", required: true,
      hint: "Run `rap status` on the computer itself. The first 16 digits are enough." }],
    plan: (input) => {
      const { body, words } = input.options();
      return {
        effects: [`The user of ${node} can use grants that require an approved device on that computer.`,
          "The approval survives a new login, and ends with a logout."],
        steps: [{ command: command("device approve", [node], words), request: ["POST", at("devices", node, "/approve"), body], field: "fingerprint" }],
        did: `approved the device ${node}`, about: node,
      };
    },
  }),
});

export const unapproveDevice = (node: string): Act => act("device.unapprove", "cluster_admin", {
  verb: "Unapprove",
  title: `Unapprove ${node}`,
  effects: [`Sessions that need an approved device close ${REVOCATION_TIME}.`, "The user stays logged in, and other grants keep working."],
  command: command("device unapprove", [node]),
  ask: ["POST", at("devices", node, "/unapprove")],
  about: node, did: `withdrew the approval of ${node}`, danger: true, why: "optional",
});
