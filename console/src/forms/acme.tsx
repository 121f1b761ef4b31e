/** Forms and actions for HTTPS certificates from an ACME server. */
import { act, type Act } from "../api/act";
import type { Acme } from "../api/types";
import { command, form, sentences, type Field } from "./form";
import { certificatesOf } from "./pem";

const LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory";
const LETS_ENCRYPT_TERMS = "https://letsencrypt.org/repository/";
const ROOT_FILE = "root.pem";

const isLetsEncrypt = (directory: string): boolean => ["", "letsencrypt", LETS_ENCRYPT].includes(directory);
export const caName = (directory: string): string => (isLetsEncrypt(directory) ? "Let's Encrypt" : directory);

const NAME: Field = { key: "acme", option: "acme", label: "DNS name", required: true, placeholder: "rap.example.com",
  normalize: (text) => text.toLowerCase().replace(/\.$/, ""),
  validate: (text) => (text.toLowerCase() === "off" ? "Enter a DNS name, such as rap.example.com." : undefined) };

const Requirements = ({ name, directory }: { name: string; directory: string }) => (
  <ul class="effects hint">
    <li>Point the DNS records <code>{name}</code> and <code>*.{name}</code> at the ingress node. If the cluster has none and only one authority, that authority gets the role.</li>
    <li>The CA must reach TCP port 80 of that host, and browsers must reach port 443.</li>
    <li>A public CA lists this name and the names of your web applications in public certificate logs.</li>
    <li>
      By continuing, you accept {isLetsEncrypt(directory)
        ? <a href={LETS_ENCRYPT_TERMS} target="_blank" rel="noopener noreferrer">the terms of Let's Encrypt</a> : "the terms of your CA"}.
    </li>
  </ul>
);

const lossOf = (name: string): string =>
  `Browsers can no longer open the web console or the web applications at ${name}. Passkeys work only at the name that they were added for, ` +
  "so first add a password or recovery codes.";

/** `before` is null while ACME is off. */
export const setUpAcme = (before: Acme | null) => form({
  method: "cluster.update", reads: {},
  ...(before === null ? { button: "Get a certificate", title: "Get a certificate by ACME", verb: "Accept and order" }
    : { button: "Edit", title: "Edit the ACME settings", verb: "Accept and save" }),
  layout: () => ({
    initial: before === null ? {} : { acme: before.name, acme_directory: isLetsEncrypt(before.directory) ? "" : before.directory, acme_email: before.email ?? "" },
    fields: (value) => [
      NAME,
      { key: "acme_directory", option: "acme-directory", label: "Directory URL of another CA", placeholder: "Let's Encrypt", advanced: true },
      before?.private_ca === true && { key: "remove_ca", kind: "flag", label: "Remove the private root certificate", advanced: true },
      value("remove_ca") === "" && { key: "acme_ca", option: "acme-ca", kind: "textarea", label: "Private root certificate", advanced: true,
        hint: before?.private_ca === true ? "PEM text. If this is empty, the stored certificate stays until the directory changes."
          : "PEM text. This is needed only if the ingress nodes do not trust the ACME server." },
      { key: "acme_email", option: "acme-email", label: "Contact email address", hint: "Some CAs require one for a new account.", advanced: true },
    ],
    note: (value) => <Requirements name={value("acme") || "NAME"} directory={value("acme_directory")} />,
    plan: (input) => {
      const [name, directory, root, email] = [input.text("acme"), input.text("acme_directory"), input.text("acme_ca"), input.text("acme_email")];
      // The cluster keeps the previous options while ACME is off, but does not report them. So that case sends all of them.
      const isNewCa = before === null || caName(directory) !== caName(before.directory);
      const options = {
        acme: name,
        ...(isNewCa && { acme_directory: directory || "letsencrypt" }),
        ...((root !== "" || before === null || input.isOn("remove_ca")) && { acme_ca: root === "" ? "none" : ROOT_FILE }),
        ...((before === null || email !== (before.email ?? "")) && { acme_email: email || "none" }),
      };
      const isRenamed = before !== null && before.name !== name;
      return {
        effects: sentences(
          `The ingress nodes order and renew certificates for ${name} and each web application from ${caName(directory)}.`,
          `You accept the CA's terms${isLetsEncrypt(directory) ? ` at ${LETS_ENCRYPT_TERMS}` : ""}, and the audit log records your consent.`,
          isRenamed && lossOf(before.name),
          root !== "" && `The nodes verify the ACME server with the pasted root certificate. For the command, save the certificate as ${ROOT_FILE}.`,
          root === "" && before?.private_ca === true && (isNewCa || input.isOn("remove_ca")) && "The private root certificate is removed."),
        steps: [{
          command: command("cluster update", [], Object.entries(options).flatMap(([key, value]) => [`--${key.replace("_", "-")}`, value])),
          request: ["PATCH", "/v1/cluster", root === "" ? options : { ...options, acme_ca: certificatesOf(root, "acme_ca") }],
        }],
        did: `set up automatic certificates for ${name}`, about: "cluster_acme_changed", danger: isRenamed,
      };
    },
  }),
});

const update = (acme: string) => ({
  command: command("cluster update", [], ["--acme", acme]), ask: ["PATCH", "/v1/cluster"] as Act["ask"], body: { acme }, about: "cluster_acme_changed",
});

/** The same name keeps the other options, and ends the cluster's backoff. */
export const retryAcme = ({ name }: Acme): Act => act("cluster.update", "cluster_admin", {
  ...update(name), verb: "Try again", title: "Try again to get the certificates", did: "requested another attempt",
  effects: ["The ingress nodes repeat the failed orders with the same settings, under the CA's terms.", "After repeated failures, or if the CA has requested a delay, the next attempt still waits."],
});

export const turnOffAcme = ({ name }: Acme): Act => act("cluster.update", "cluster_admin", {
  ...update("off"), verb: "Turn off", title: "Turn off automatic certificates", did: "turned off automatic certificates", danger: true,
  effects: [lossOf(name), "The ingress nodes keep their role. A node with a certificate from files is not affected."],
});
