/** The steps of the first-run checklist. Each state is read from the cluster, except where the cluster cannot observe it. */
import type { ComponentChildren } from "preact";
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { optional, reads, type Read } from "../api/reads";
import type { Cluster, Factor, Grant, HttpsCertificate, Page, Resource, Session } from "../api/types";
import { href } from "../base/address";
import { whyNoPasskey } from "../factors/passkey";
import { setUpAcme } from "../forms/acme";
import { FormButton } from "../forms/dialog";
import { createGrant } from "../forms/grant";
import { inviteUser } from "../forms/invite";
import { isPlatform } from "../forms/rule";
import { Command } from "../parts/command";
import { Icon } from "../parts/icons";
import { usePerson } from "../parts/signed_in";
import { Mark } from "../parts/state";
import { Words } from "../parts/words";
import { useChoice, warningsOf } from "./checklist";
import { addHost } from "./host";
import { AcmeProgress, TrustedAddress } from "./https";
import { provesTrust, trustedUrl } from "./https_state";

const AUTHORITIES_WANTED = 3;

const OBSERVED = {
  cluster: reads.cluster, users: reads.users("", "2"), providers: optional(reads.identityProviders), certificates: optional(reads.certificates("50")),
  hosts: { method: "resource.list", target: "/v1/resources?protocol=ssh&limit=1" } as Read<Page<Resource>>,
  grants: { method: "grant.list", target: "/v1/grants?limit=50" } as Read<Page<Grant>>,
  sessions: { method: "session.list", target: "/v1/sessions?limit=1" } as Read<Page<Session>>,
  factors: { method: "factor.list", target: "/v1/factors" } as Read<Page<Factor>>,
};

interface Item {
  title: string;
  isDone: boolean;
  why: string;
  act: ComponentChildren;
  commands?: string[];
  progress?: ComponentChildren; // It stays when the step is done.
  isWarning?: boolean;
}

const READ_ONLY_STEP = {
  title: "Make the local admin socket read-only",
  why: "Until then, one compromised authority can grant itself every account. Run the command on an authority, with the root key in DIR. " +
    "It invalidates unused invite codes, and the keys and rules of service accounts.",
  commands: ["sudo rap cluster update --local-admin read-only --owner-dir DIR"],
};

export const ReadOnlyWarning = () => (
  <p class="helps"><span><strong>{READ_ONLY_STEP.title}.</strong> {READ_ONLY_STEP.why}</span> <Command wide text={READ_ONLY_STEP.commands.join("\n")} /></p>
);

/** These steps appear only while the authorities warn of them. */
function securitySteps(cluster: Cluster): Item[] {
  const open = { isDone: false, isWarning: true, act: null };
  const exposed = warningsOf(cluster, "authority_exposed").map((w) => `The ${w.detail}.`).join(" ");
  return [
    ...warningsOf(cluster, "local_admin_full").map(() => ({ ...open, ...READ_ONLY_STEP })),
    ...exposed === "" ? [] : [{ ...open, title: "Move services off the authorities", why: exposed }],
  ];
}

/** Without ACME or an ingress, the certificate may come from files or a load balancer. A passkey proves that, or else the user states it. */
function httpsStep(cluster: Cluster, certificates: HttpsCertificate[], factors: Factor[], [isMarked, mark]: ReturnType<typeof useChoice>): Item {
  const { acme = null } = cluster;
  const url = trustedUrl(cluster, certificates);
  return {
    title: "Get a trusted HTTPS certificate", isDone: url !== null || (acme === null && (isMarked || provesTrust(factors, location.hostname))),
    why: "Passkeys and web applications need a DNS name with a certificate that browsers trust.", act: <FormButton form={setUpAcme(acme)} />,
    progress: url !== null ? <TrustedAddress url={url} />
      : acme !== null ? <AcmeProgress acme={acme} cluster={cluster} certificates={certificates} />
      : !isMarked && whyNoPasskey() === "" && !provesTrust(factors, location.hostname) && (
        <div class="acme-progress"><button type="button" onClick={() => mark(true)}>This address already has one</button></div>
      ),
  };
}

export function ChecklistSteps({ close }: { close: () => void }) {
  const person = usePerson();
  const [isBackedUp, setBackedUp] = useChoice("backed-up");
  const trusted = useChoice("trusted");
  const seen = useReads(OBSERVED);
  if (seen === null || seen instanceof Problem) {
    return null; // Overview reports a cluster that does not answer.
  }
  const items = ([
    ...person.roles.includes("owner") ? securitySteps(seen.cluster) : [],
    person.can.includes("cluster.update") && httpsStep(seen.cluster, seen.certificates?.items ?? [], seen.factors.items, trusted),
    { title: "Add a passkey or a password", isDone: seen.factors.items.some((f) => f.kind !== "recovery"),
      why: "You need one to sign in again, and to confirm changes.", act: <a class="button" href={href("keys")}>Account security</a> },
    { title: "Add a host", isDone: seen.hosts.items.length > 0,
      why: "One command on a server publishes its SSH service.", act: <FormButton form={addHost} /> },
    { title: "Open a terminal", isDone: seen.sessions.items.length > 0,
      why: "Connect to a resource from the browser.", act: seen.hosts.items.length > 0 && <a class="button" href={href("mine")}>Show my services</a> },
    { title: "Invite a user", isDone: seen.users.items.length > 1 || seen.providers?.items.every(isPlatform) === false,
      why: "Send an invite link, or set up single sign-on in the settings.", act: <FormButton form={inviteUser} /> },
    { title: "Grant access to others", isDone: seen.grants.items.some((g) => g.subject_kind !== "user" || g.subject_name !== person.login),
      why: "Users reach only what a grant allows.", act: <FormButton form={createGrant()} /> },
    person.can.includes("backup.create") && { title: "Save the root key and a backup", isDone: isBackedUp,
      why: "Move /var/lib/rap/owner from the first authority to offline storage, and create a backup. The cluster cannot observe this step.",
      commands: [`sudo rap authority backup ${seen.cluster.name}.backup`], act: <button type="button" onClick={() => setBackedUp(true)}>Mark as done</button> },
    person.roles.includes("owner") && { title: "Add two more authorities", isDone: seen.cluster.authorities_count >= AUTHORITIES_WANTED,
      why: "Three authorities tolerate the loss of one. Add two servers as hosts. Then run this command for each on the first authority, with the root key in DIR.",
      commands: ["sudo rap authority add NODE --owner-dir DIR"], act: null },
  ] as (Item | false)[]).filter((item) => item !== false);
  const next = items.find((item) => !item.isDone && !item.isWarning);
  return (
    <section aria-label="Get started" class="checklist">
      <div class="section-head">
        <h2>Get started <span class="note">{items.filter((item) => item.isDone).length} of {items.length} done</span></h2>
        <button type="button" aria-label="Dismiss the checklist" onClick={() => { close(); document.querySelector("main")?.focus(); }}>Dismiss</button>
      </div>
      {items.some((item) => !item.isDone) && (
        <ol>
          {items.map((item) => (
            <li key={item.title} class={item.isDone ? "is-done" : ""}>
              {item.isDone ? <Icon name="tick" /> : <Mark of={item.isWarning ? "degraded" : "unknown"} />}
              <div>
                <strong>{item.title}</strong><span class="unseen">{item.isDone ? " (done)" : " (to do)"}</span>
                {!item.isDone && <p><Words text={item.why} /></p>}
                {item.progress}
                {(item === next || item.act === null) && !item.isDone && item.commands?.map((text) => <Command key={text} wide text={text} />)}
              </div>
              {!item.isDone && item.act}
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}
