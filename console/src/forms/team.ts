/** Forms and actions that create teams and change their members. */
import { act, at, REVOCATION_TIME, type Act } from "../api/acts";
import { optional, reads } from "../api/reads";
import type { Team } from "../api/types";
import { count, list, named } from "../base/format";
import { isGuest, repeat, type Bulk } from "./bulk";
import { command, editStep, form, sentences, type Field, type Input } from "./form";
import { isPlatform, providerChoices } from "./rule";
import { suggest } from "./suggestions";
import { membershipStep, teamAccess } from "./user";

const MEMBERS: Field = { key: "members", kind: "list", label: "Members", suggest: suggest.users, hint: "Separate several users with commas." };

const membersOf = (input: Input): string[] => [...new Set(input.items("members").map((login) => login.toLowerCase()))];

export const createTeam = form({
  method: "team.create", button: "Create a team", title: "Create a team", verb: "Create",
  reads: { providers: optional(reads.identityProviders) },
  layout: ({ providers }) => ({
    fields: (value) => [
      { key: "name", label: "Name", required: true },
      MEMBERS,
      providers?.items.every(isPlatform) === false && { key: "idp", option: "from", label: "Synchronize from",
        choices: [["", "No identity provider"], ...providerChoices(providers.items.filter((p) => !isPlatform(p)))] },
      value("idp") !== "" && { key: "group", option: "group", label: "Group at the provider", hint: "Leave this empty to admit every account of the provider." },
    ],
    plan: (input) => {
      const [name, members] = [input.text("name"), membersOf(input)];
      const { body, words } = input.options();
      const accounts = input.text("group") === "" ? "Every account" : `Every member of the group ${input.text("group")}`;
      return {
        effects: sentences(
          `The team ${name} is created${members.length === 0 ? "" : ` with ${list(members)}`}.`,
          input.text("idp") !== "" && `${accounts} at ${input.text("idp")} can sign in to the cluster and joins the team.`,
          "The team has no access until you create a grant for it."),
        steps: [
          { command: command("team create", [name], words), request: ["POST", "/v1/teams", { name, ...body }] },
          ...members.map((login) => membershipStep("add", name, login)),
        ],
        did: `created the team ${name}`, about: name,
      };
    },
  }),
});

export const addMembers = (team: Team) => form({
  method: "team.add", button: "Add members", title: `Add members to ${team.name}`, verb: "Add", reads: {},
  layout: () => ({
    fields: () => [{ ...MEMBERS, required: true }],
    plan: (input) => {
      const members = membersOf(input);
      return {
        effects: [`${list(members)} ${members.length === 1 ? "joins" : "join"} the team ${team.name}, which has ${teamAccess(team)}.`],
        steps: members.map((login) => membershipStep("add", team.name, login)),
        did: `added ${named(members, "user")} to the team ${team.name}`, about: team.name,
      };
    },
  }),
});

export const editTeam = (team: Team) => form({
  method: "team.set", button: "Edit", title: `Edit ${team.name}`, verb: "Save", reads: {},
  layout: () => ({
    current: { notify: team.notify ?? "" },
    fields: () => [{ key: "notify", option: "notify", label: "Send access requests to", cleared: "none",
      hint: "`mailto:ADDRESS`, or `file:NAME` for a webhook. By default, the requests that the team reviews go to the cluster's alert channels." }],
    plan: (input) => ({
      effects: input.differences(), steps: editStep(input, "team set", [team.name], "PATCH", at("teams", team.id)), did: `changed the team ${team.name}`, about: team.name,
    }),
  }),
});

export const removeMember = (team: Team, login: string): Act => act("team.remove", "cluster_admin", {
  verb: "Remove",
  title: `Remove ${login} from ${team.name}`,
  effects: sentences(`${login} leaves the team, which has ${teamAccess(team)}.`, `Sessions that depend only on the team's grants close ${REVOCATION_TIME}.`,
    (team.fed_by ?? "") !== "" && `If the user belongs to ${team.fed_by}, the identity provider adds the user again.`),
  command: command("team remove", [team.name, login]),
  ask: ["POST", at("teams", team.id, "/members/remove")], body: { user: login },
  about: login, did: `removed ${login} from the team ${team.name}`, danger: true,
});

export const deleteTeam = (team: Team): Act => act("team.delete", "cluster_admin", {
  verb: "Delete",
  title: `Delete the team ${team.name}`,
  effects: [`The team has ${count(team.members_count, "member")} and ${teamAccess(team)}.`,
    `The team's grants are deleted. Sessions that depend only on these grants close ${REVOCATION_TIME}.`],
  command: command("team delete", [team.name]),
  ask: ["DELETE", at("teams", team.id)],
  about: team.name, did: `deleted the team ${team.name}`, danger: true,
});

export const teamActions: Bulk<Team> = {
  noun: "team", name: (t) => t.name,
  actions: [{
    method: "team.delete", button: "Delete", title: "Delete %", did: "deleted %", result: "deleted", danger: "permanent", reads: {},
    skips: (t) => isGuest(t.name), layout: (_, __, rows) => repeat(rows, deleteTeam),
  }],
};
