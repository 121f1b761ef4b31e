/** The fields of a rule on the claims of OIDC tokens, which takes the place of the secret in a service account key or a join token. */
import type { IdentityProvider, Page } from "../api/types";
import { sentences, type Choice, type Field, type Input } from "./form";

/** A provider for CI jobs or hosts has no client, and cannot sign in users. */
export const isPlatform = (p: IdentityProvider): boolean => !p.client_id;
export const platformsOf = (all: Page<IdentityProvider> | null | undefined): IdentityProvider[] => all?.items.filter(isPlatform) ?? [];
export const providerChoices = (all: IdentityProvider[]): Choice[] => all.map((p) => [p.name, p.name]);

const EXAMPLES: Record<string, string> = {
  "github-actions": "repository_id=123\nref=refs/heads/main", "gitlab-ci": "project_id=123\nref_path=refs/heads/main\nref_protected=true", kubernetes: "sub=system:serviceaccount:rap:node",
};

export const ruleFields = (p: IdentityProvider | undefined): Field[] => p === undefined ? [] : [
  { key: "claims", option: "claim", kind: "lines", label: "Claims", required: true, placeholder: EXAMPLES[p.type ?? ""] ?? "sub=SUBJECT",
    hint: "One `NAME=VALUE` per line. `*` matches any text, and values of the same name are alternatives." },
  { key: "unbound", option: "unbound", kind: "flag", label: "Accept tokens with a fixed audience", advanced: p.type !== "gitlab-ci", hint: "GitLab CI requires this." },
];

export const ruleEffects = (input: Input): string[] => sentences(
  `The OIDC token must be from ${input.text("provider")} and match ${input.items("claims").join(", ")}.`,
  input.isOn("unbound") && "A token with a fixed audience is not bound to a key, so an attacker who obtains it first can use it once.");
