/** The progress of the web console's HTTPS certificate, and the move to its trusted address. */
import { at } from "../api/act";
import type { Acme, Cluster, HttpsCertificate } from "../api/types";
import { duration, until } from "../base/format";
import { retryAcme } from "../forms/acme";
import { FormButton, PermittedAct } from "../forms/dialog";
import { form } from "../forms/form";
import { consoleUrl, inviteEffect, inviteStep, lifetime } from "../forms/user";
import { Command } from "../parts/command";
import { usePerson } from "../parts/signed_in";
import { Words } from "../parts/words";
import { consoleCertificates } from "./https_state";

export const nextAttempt = ({ retry_at: time }: HttpsCertificate): string => (time == null ? "" : until(time) < 1000 ? "now" : `in ${duration(until(time))}`);

/** The other states of an ingress node have the form "NODE: TOPIC: TEXT", and describe an obstacle. */
const EXPECTED = /^role: no online|^\S+: (open$|starting$|certificate: (none|not issued yet);)/;

/** Why the web console has no trusted address yet. A problem is the CA's text, so it is not given to Words. */
export function AcmeProgress({ acme, cluster, certificates }: { acme: Acme; cluster: Cluster; certificates: HttpsCertificate[] }) {
  const ordered = consoleCertificates(certificates);
  const failed = ordered.filter((c) => c.problem != null);
  const lacksIngress = ordered.length === 0 && cluster.ingress?.[0]?.startsWith("role: no online") === true;
  return (
    <div class="acme-progress" role="status">
      {lacksIngress ? (
        <>
          <p>Waiting for an ingress node. Assign the role to the node at which {acme.name} points.</p>
          <Command wide text="rap node role add NODE web-ingress" />
        </>
      ) : failed.length === 0 && (
        <p>{ordered.some((c) => c.state === "pending") ? `Ordering the certificate for ${acme.name}…` : "Waiting for the ingress node…"}</p>
      )}
      {failed.map((c) => <p key={c.id}><strong>{c.node_name} cannot get the certificate for {c.name}.</strong> Reason: {c.problem}</p>)}
      {cluster.ingress?.filter((state) => !EXPECTED.test(state)).map((state) => (
        <p key={state}><Words text={state.replace(/^(\S+): (?:[a-z-]+: )?(.*)$/s, "The ingress node $1 is not open: $2.")} /></p>
      ))}
      {failed.length > 0 && (
        <>
          <p>{failed[0]!.retry_at != null && `The node tries again ${nextAttempt(failed[0]!)}. `}To check the DNS records and ports, run <code>sudo rap doctor</code> on its host.</p>
          <PermittedAct act={retryAcme(acme)} />
        </>
      )}
    </div>
  );
}

const signInAt = (url: URL) => form({
  method: "user.code", button: "Create a sign-in link", title: `Create a sign-in link for ${url.host}`, verb: "Create", reads: {},
  layout: (_, person) => ({
    initial: { ttl: "10m" },
    fields: () => [{ ...lifetime(false), advanced: false }],
    plan: async (input) => {
      const { secrets, ...step } = await inviteStep(input, person, "code", person.login, at("users", person.login, "/code"));
      const link = url.href + new URL(secrets!({})[0]!.text).hash;
      return {
        effects: [inviteEffect(input, person.login), "You stay signed in at this address."], steps: [step],
        did: "created a sign-in link", about: person.login, showsSecrets: true,
        outcome: (_answers, { close }) => (
          <>
            <p>Open the link, sign in, and add a passkey there.</p>
            <div class="acts">
              <button type="button" onClick={close}>Close</button>
              <a class="button primary" href={link} target="_blank" rel="noopener noreferrer">Open {url.host}</a>
            </div>
          </>
        ),
      };
    },
  }),
});

/** Shown only at another address than the trusted one. */
export function TrustedAddress({ url }: { url: string }) {
  const { can } = usePerson();
  const address = new URL(url);
  return address.origin === new URL(consoleUrl()).origin ? null : (
    <div class="acme-progress" role="status">
      <p>
        The web console is ready at <a href={url} target="_blank" rel="noopener">{url}</a>. A sign-in belongs to one address, so sign in again
        there. Use your password and authenticator app, or {can.includes("user.code") ? "create a sign-in link" : "ask an administrator for an invite link"}.
      </p>
      <FormButton form={signInAt(address)} />
    </div>
  );
}
