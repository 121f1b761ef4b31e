/** Forms and actions for OIDC identity providers. */
import { act, at, REVOCATION_TIME, type Act } from "../api/acts";
import type { IdentityProvider } from "../api/types";
import { count } from "../base/format";
import { command, form, onOff, sentences, type Choice, type Field, type Input } from "./form";
import { certificatesOf } from "./pem";
import { isPlatform } from "./rule";
import { consoleUrl } from "./user";

const CA_FILE = "ca.pem";
const SECRET_FILE = "client-secret.txt";
const TYPE: Field = { key: "type", option: "type", label: "Type", choices: [["generic", "Other OIDC provider"], ["entra", "Microsoft Entra ID"], ["google", "Google"],
  ["okta", "Okta"], ["keycloak", "Keycloak"], ["gitlab", "GitLab"], ["authentik", "authentik"], ["dex", "Dex"]] };
/** The types for CI jobs and hosts, with their default issuers (src/wire/messages/platform.c). */
const PLATFORMS: [type: string, name: string, issuer?: string][] = [
  ["github-actions", "GitHub Actions", "https://token.actions.githubusercontent.com"], ["gitlab-ci", "GitLab CI", "https://gitlab.com"],
  ["kubernetes", "Kubernetes"], ["platform", "Other issuer"],
];
const platformOf = (type: string) => PLATFORMS.find(([name]) => name === type);
const OVERRIDES: Field[] = [
  { key: "scopes", option: "scopes", label: "Scopes", cleared: "default" },
  { key: "groups_claim", option: "groups-claim", label: "Groups claim", cleared: "default" },
  { key: "username_claim", option: "username-claim", label: "User name claim", cleared: "default" },
  { key: "auth_params", option: "auth-params", label: "Extra authorization parameters", cleared: "none", hint: "As in a URL: `a=1&b=2`." },
].map((field) => ({ ...field, advanced: true, ...(field.cleared === "default" ? { placeholder: "default of the type" } : {}) }));
const ISSUER: Field = { key: "issuer", option: "issuer", label: "Issuer URL", required: true };
const CLIENT_ID: Field = { key: "client_id", option: "client-id", label: "Client ID", required: true };
const ALLOW_LOCAL: Field = { key: "local_allowed", option: "allow-local", kind: "switch", label: "Allow a provider on an authority's own host", advanced: true };
const CA: Field = { key: "ca", kind: "textarea", label: "CA certificate", advanced: true, hint: "PEM text. This is needed only if the authorities do not trust the provider's CA." };

/** The command reads the certificate from a file. */
function optionsWithCa(input: Input) {
  const { body, words } = input.options();
  return input.isOn("remove_ca") ? { body: { ...body, ca: "none" }, words: [...words, "--ca", "none"] }
    : input.text("ca") === "" ? { body, words } : { body: { ...body, ca: certificatesOf(input.text("ca")) }, words: [...words, "--ca", CA_FILE] };
}
const caEffect = (input: Input): string | false =>
  input.text("ca") !== "" && `The authorities verify the provider with the pasted CA certificate. For the command, save the certificate as ${CA_FILE}.`;

/** The secret is not replicated, so it cannot be part of the request that changes the provider. It never appears in the command. */
export const setClientSecret = (name: string) => form({
  method: "idp.secret_set", button: "Set client secret", title: `Set client secret for ${name}`, verb: "Save", reads: {},
  layout: () => ({
    fields: (value) => [
      value("remove") === "" && { key: "secret", kind: "password", label: "Client secret", required: true },
      { key: "remove", kind: "flag", label: "Remove the stored secret" },
    ],
    plan: (input) => {
      const secret = input.text("secret");
      return {
        effects: [secret === "" ? "The authority that serves this page removes its client secret. Run the equivalent command on every other authority."
          : `Only the authority that serves this page stores the client secret. On every other authority, save the secret as ${SECRET_FILE} and run the equivalent command.`],
        steps: [{ command: command("sso set", [name], ["--secret-file", secret === "" ? "none" : SECRET_FILE]),
          request: ["POST", at("idps", name, "/secret"), secret === "" ? {} : { secret }], field: "secret" }],
        did: `${secret === "" ? "removed" : "stored"} the client secret of ${name}`, about: name,
      };
    },
  }),
});

export const createProvider = form({
  method: "idp.create", button: "Add an identity provider", title: "Add an identity provider", verb: "Add", reads: {},
  layout: () => ({
    fields: (value) => {
      const [platform, , issuer] = platformOf(value("type")) ?? [];
      const name: Field = { key: "name", label: "Name", required: true };
      const type: Field = { ...TYPE, choices: [["", "Detect from the issuer"], ...TYPE.choices!, ...PLATFORMS.map(([key, text]): Choice => [key, `For CI jobs or hosts: ${text}`])] };
      return platform === undefined ? [
        { ...name, hint: "Users see this name on the sign-in page." }, type, { ...ISSUER, hint: "Exactly as the provider reports it." },
        { ...CLIENT_ID, hint: `Register RAP at the provider with the redirect URI \`${consoleUrl()}\`.` },
        ...OVERRIDES, CA, ALLOW_LOCAL,
      ] : [
        name, type,
        issuer !== undefined ? { ...ISSUER, required: false, placeholder: issuer, normalize: (text) => text || issuer, hint: "Change this only for a self-hosted server." }
          : { ...ISSUER, hint: `The authorities must be able to fetch its signing keys. Otherwise, run \`rap sso create NAME --type ${platform} --issuer URL --jwks FILE\`.` },
        CA, ALLOW_LOCAL,
      ];
    },
    plan: (input) => {
      const { body, words } = optionsWithCa(input);
      const [name, isForUsers] = [input.text("name"), input.has("client_id")];
      return {
        effects: sentences(`The authorities fetch the signing keys of ${input.text("issuer")}${isForUsers ? `, and the sign-in page then offers ${name}` : ""}.`,
          isForUsers ? `Users of the provider can sign in after you create a team that is synchronized from ${name}.`
            : "The provider cannot sign in users. It admits a job or host only through a rule on the claims of its token.", caEffect(input)),
        steps: [{ command: command("sso create", [name], words), request: ["POST", "/v1/idps", { name, ...body }] }],
        did: `added the identity provider ${name}`, about: name,
        ...(isForUsers ? { next: "If the provider issued a client secret, set it now.", followUp: setClientSecret(name) }
          : { next: "For CI jobs, create a service account on the Users page. For hosts, create a join token." }),
      };
    },
  }),
});

export const editProvider = (p: IdentityProvider) => form({
  method: "idp.set", button: "Edit", title: `Edit ${p.name}`, verb: "Save", reads: {},
  layout: () => ({
    current: {
      type: p.type ?? "generic", client_id: p.client_id ?? "", local_allowed: onOff(p.local_allowed), scopes: p.scopes ?? "", groups_claim: p.groups_claim ?? "",
      username_claim: p.username_claim ?? "", auth_params: p.auth_params ?? "",
    },
    fields: (value) => [
      ...(isPlatform(p) ? [] : [TYPE, CLIENT_ID, ...OVERRIDES]),
      p.own_ca === true && { key: "remove_ca", kind: "flag", label: "Remove the CA certificate", advanced: true },
      value("remove_ca") === "" && { ...CA, label: p.own_ca === true ? "New CA certificate" : CA.label },
      ALLOW_LOCAL,
    ].map((field) => (field !== false && isPlatform(p) ? { ...field, advanced: false } : field) as Field | false),
    plan: (input) => {
      const { body, words } = optionsWithCa(input);
      return {
        effects: sentences(...input.differences(["ca", "remove_ca"]), caEffect(input),
          input.changed("type") && "The scopes, claims and parameters that you did not change take the defaults of the new type.",
          input.isOn("remove_ca") && "The authorities verify the provider with the CAs of their hosts.",
          isPlatform(p) ? "Rules, join tokens and current logins are kept." : "Users, teams and current logins are kept."),
        steps: words.length === 0 ? [] : [{ command: command("sso set", [p.name], words), request: ["POST", at("idps", p.id), body] }],
        did: `changed the identity provider ${p.name}`, about: p.name,
      };
    },
  }),
});

export const deleteProvider = (p: IdentityProvider): Act => act("idp.delete", "platform_admin", {
  verb: "Delete",
  title: `Delete ${p.name}`,
  effects: [isPlatform(p) ? `The provider's rules and join tokens stop working, and the sessions of its jobs close ${REVOCATION_TIME}. Nodes stay in the cluster.`
    : `The provider has ${count(p.people_count ?? 0, "user")}. Logins through the provider end ${REVOCATION_TIME}. Its SCIM directory is deleted, and deactivated users stay disabled.`],
  command: command("sso delete", [p.name]),
  ask: ["DELETE", at("idps", p.id)],
  about: p.name, did: `deleted the identity provider ${p.name}`, danger: true,
});
