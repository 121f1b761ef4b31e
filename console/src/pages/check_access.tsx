/** The form of a user's page that shows what `rap access explain` prints. */
import { useState } from "preact/hooks";
import { explain } from "../api/access";
import type { ExplainedGrant, Explanation } from "../api/types";
import { word } from "../base/format";
import { Command } from "../parts/command";
import { asAccounts, conditions } from "../parts/conditions";
import { Section } from "../parts/page";
import { useSession } from "../parts/signed_in";
import { Table } from "../parts/table";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";

const CAN = { allow: "can use", request: "can request", deny: "cannot use" };
const ACTORS = { user: "the user", approver: "a reviewer or an administrator", administrator: "an administrator" };

export function CheckAccess({ login }: { login: string }) {
  const { session } = useSession();
  const [answer, setAnswer] = useState<{ explanation: Explanation; at: string } | null>(null);
  const { busy, problem, run } = useDoing();
  const submit = (e: Event) => {
    e.preventDefault();
    const form = new FormData(e.currentTarget as HTMLFormElement);
    const [resource = "", account = "", time = ""] = ["resource", "account", "at"].map((name) => String(form.get(name)).trim());
    const at = time === "" ? "" : new Date(time).toISOString();
    setAnswer(null);
    void run(async () => setAnswer({ explanation: await explain(session.device, { user: login, resource, account, at }), at }));
  };
  return (
    <Section title="Check access">
      <form class="filters labelled" aria-label="Check access" onSubmit={submit}>
        <label>Resource<input name="resource" required spellcheck={false} autocomplete="off" /></label>
        <label>SSH account (optional)<input name="account" spellcheck={false} autocomplete="off" /></label>
        <label>Time (default: now)<input name="at" type="datetime-local" /></label>
        <button type="submit" aria-disabled={busy}>Check</button>
      </form>
      <Trouble problem={problem} />
      <div class="explanation" aria-live="polite">{answer !== null && <Answer of={answer.explanation} at={answer.at} />}</div>
    </Section>
  );
}

const sourceOf = (g: ExplainedGrant): string =>
  g.source === "team" ? `team ${g.source_name ?? ""}`.trim() : g.source === "request" ? "access request" : "direct grant";
const termsOf = (g: ExplainedGrant): string => `${sourceOf(g)}${asAccounts(g.accounts)}, ${conditions(g)}`;

function Answer({ of: e, at }: { of: Explanation; at: string }) {
  const target = e.account == null ? e.resource : `${e.account}@${e.resource}`;
  return (
    <>
      <p>
        <strong>{e.login} {CAN[e.verdict]} {target}{e.until != null && ` until ${new Date(e.until).toLocaleString()}`}.</strong> {e.detail}
        {e.reason === "no_account" && e.resource_verdict === "allow" && " The connection is allowed, so the host may still accept a key or password."}
      </p>
      {e.grants.length > 0 && (
        <Table label={`Grants of ${e.login} for ${e.resource}`} rows={e.grants} id={(g) => g.id} empty={null} columns={[
          { name: "Grant", cell: (g) => g.name ?? g.id.slice(-8), under: termsOf },
          { name: "State", cell: (g) => g.detail },
          { name: "Granted through", cell: sourceOf, wide: true },
          { name: "SSH accounts", cell: (g) => g.accounts, wide: true },
          { name: "Conditions", cell: conditions, wide: true },
        ]} />
      )}
      {e.grant_count > e.grants.length && <p class="note">Showing {e.grants.length} of {e.grant_count} grants.</p>}
      {e.obstacles.map((o) => <p key={o.reason}>{o.detail} {o.command != null && <Command text={o.command} />}</p>)}
      {e.devices.map((d, i) => <p key={i}>Device {d.name}: {d.verdict}. {d.detail}</p>)}
      {e.commands.map((c) => <p key={c.command}>{c.alternative ? "Or, as" : "To get access, as"} {ACTORS[c.run_by]}: <Command text={c.command} /></p>)}
      <p class="foot"><Command text={`rap access explain ${word(e.login)} ${word(target)}${at && ` --at ${at}`}`} /></p>
    </>
  );
}
