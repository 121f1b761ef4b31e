/** The form that keeps or narrows a grant whose protocols come from the upgrade to 0.5.0. */
import { at, REVOCATION_TIME } from "../api/acts";
import { reads } from "../api/reads";
import type { Grant } from "../api/types";
import { asGranted } from "../parts/conditions";
import { nameHosts } from "../parts/labels";
import { selects } from "./coverage";
import { command, form, sentences } from "./form";
import { coverageEffects, namesOf } from "./grant";
import { scopeOf } from "./scope";

export const reviewGrant = (g: Grant) => form({
  method: "grant.set", button: "Review", title: `Review access to ${nameHosts(g.resource_name)}${asGranted(g)} for ${g.subject_name}`, verb: "Save",
  reads: { resources: reads.resources },
  layout: ({ resources }) => {
    const selected = resources.items.filter((r) => r.id === g.resource_id || selects(g, r));
    const narrowed = { ...g, protocols: null };
    const excess = namesOf(selected.filter((r) => scopeOf(g, r) === "opens" && scopeOf(narrowed, r) !== "opens"));
    return {
      fields: () => [{ key: "keep", label: "Decision", choices: [["", "Narrow the grant to its accounts"], ["keep", "Keep the grant as it is"]],
        hint: `The grant dates from a release in which accounts did not limit a grant. Beyond its accounts, it opens ${excess || "nothing at present"}.` }],
      plan: (input) => {
        const keeps = input.text("keep") !== "";
        return {
          effects: sentences(
            keeps ? "No access changes." : excess !== "" && `The grant no longer opens ${excess}. Sessions that no other grant allows close ${REVOCATION_TIME}.`,
            ...coverageEffects([keeps ? g : narrowed], selected),
            "The grant counts as reviewed."),
          steps: [{
            command: command("grant set", [g.name ?? g.id], keeps ? ["--protocol", g.protocols!] : ["--unset", "protocol"]),
            request: ["PATCH", at("grants", g.id), keeps ? { protocol: [g.protocols] } : { unset: ["protocol"] }],
          }],
          did: `${keeps ? "kept" : "narrowed"} the grant of ${g.subject_name}`, about: g.subject_name,
        };
      },
    };
  },
});
