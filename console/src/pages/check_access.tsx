/** Why a user can or cannot reach a resource: what `rap access explain` prints, as a chain of checks with their fixes. */
import { useState } from "preact/hooks";
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { reads } from "../api/reads";
import type { ConnectionCheck, ExplainedGrant, Explanation } from "../api/types";
import { filter, go, href } from "../base/address";
import { exact, localTime, word } from "../base/format";
import { FieldInput } from "../forms/inputs";
import { suggest } from "../forms/suggestions";
import { Command } from "../parts/command";
import { asAccounts, conditions } from "../parts/conditions";
import { Empty, Head, Section } from "../parts/page";
import { usePerson } from "../parts/signed_in";
import { Mark } from "../parts/state";
import { Table } from "../parts/table";
import { Trouble } from "../parts/trouble";
import { Words } from "../parts/words";
import { CHECK_OF_STEP, CHECKS, findingsOf, type Check, type Finding } from "../why/causes";
import { FIXES } from "../why/fixes";
import { LastRefusal, RefusalText } from "../why/last_refusal";
import { useProbed } from "../why/probed";

type Question = Record<"user" | "resource" | "account" | "at", string>;

export function CheckAccess() {
  const { can, login } = usePerson();
  const asksAboutOthers = can.includes("user.list");
  const q: Question = { user: filter("user") || (asksAboutOthers ? "" : login), resource: filter("resource"), account: filter("account"), at: filter("at") };
  const target = q.account === "" ? q.resource : `${q.account}@${q.resource}`;
  const isWhole = q.user !== "" && q.resource !== "";
  return (
    <>
      <Head title="Check access" command={isWhole ? `rap access explain ${word(q.user)} ${word(target)}${q.at && ` --at ${word(q.at)}`}` : "rap access explain USER RESOURCE"}>
        Find out why {asksAboutOthers ? "a user" : "you"} can or cannot reach a resource.
      </Head>
      <div key={JSON.stringify(q)}>
        <QuestionForm asked={q} asksAboutOthers={asksAboutOthers} />
        {isWhole ? <Answer to={q} /> : (
          <>
            {asksAboutOthers && q.user + q.resource !== "" && <LastRefusal of={q.user !== "" ? { user: q.user } : { resource: q.resource }} />}
            <Empty title={asksAboutOthers ? "Enter a user and a resource" : "Enter a resource"}>
              The check covers the user and the grants. The serving node then tries the target, the account and the login.
            </Empty>
          </>
        )}
      </div>
    </>
  );
}

function QuestionForm({ asked, asksAboutOthers }: { asked: Question; asksAboutOthers: boolean }) {
  const [typed, setTyped] = useState({ ...asked, at: localTime(new Date(asked.at)) });
  const own = (usePerson().resources ?? []).map((service) => service.name);
  const set = (name: keyof Question) => (value: string) => setTyped((all) => ({ ...all, [name]: value }));
  const input = (name: keyof Question, label: string, more: object) => (
    <FieldInput field={{ key: `why-${name}`, label, ...more }} value={typed[name]} set={set(name)} />
  );
  const submit = (e: Event) => {
    e.preventDefault();
    go(href("why", "", { user: typed.user.trim(), resource: typed.resource.trim(), account: typed.account.trim(), at: typed.at && new Date(typed.at).toISOString() }));
  };
  return (
    <form class="why-question" aria-label="Check access" onSubmit={submit}>
      {asksAboutOthers && input("user", "User", { suggest: suggest.users })}
      {input("resource", "Resource", { suggest: asksAboutOthers ? suggest.resources : suggest.among(own) })}
      {input("account", "Account, group or role", { placeholder: "any" })}
      <div class="field">
        <label for="why-at">Time <span class="note">(default: now)</span></label>
        <input id="why-at" type="datetime-local" min="2000-01-01T00:00" max="9999-01-01T00:00" value={typed.at} onInput={(e) => set("at")(e.currentTarget.value)} />
      </div>
      <button type="submit" class="primary">Check</button>
    </form>
  );
}

const sourceOf = (g: ExplainedGrant): string =>
  g.source === "team" ? `team ${g.source_name ?? ""}`.trim() : g.source === "request" ? "access request" : "direct grant";
const conditionsOf = (g: ExplainedGrant): string => conditions({ ...g, approval: g.state === "requestable" || g.reviewers != null });
const termsOf = (g: ExplainedGrant): string => `${sourceOf(g)}${asAccounts(g.accounts)}, ${conditionsOf(g)}`;

function verdictOf(e: Explanation, isBlocked: boolean, isProbing: boolean): string {
  const what = `${e.resource}${asAccounts(e.account)}`;
  return e.reason === "unconfirmed" ? `${e.login} must confirm with an MFA factor to reach ${what}.`
    : e.verdict === "deny" ? `${e.login} cannot reach ${what}.`
    : e.verdict === "request" ? `${e.login} needs approval to reach ${what}.`
    : isBlocked ? `${e.login} has access to ${what}, but cannot connect.`
    : isProbing ? `${e.login} has access to ${what}. Checking the connection…`
    : e.connection === "works" ? `${e.login} can reach ${what}.`
    : e.connection === "partial" ? `${e.login} has access to ${what}, but some connections fail.`
    : `${e.login} has access to ${what}, but the connection was not checked to its end.`;
}

const PRESENCE_STATES = ["unconfirmed", "cannot_confirm", "device_unapproved"]; // The grant itself is in order.
const MARKS = { works: "healthy", partial: "degraded", fails: "unhealthy", not_checked: "unknown" } as const;

/** What is known about a check that found nothing. A check without a text is left out. */
function passed(check: Check, e: Explanation, seesResource: boolean): string | false {
  const [decisive] = e.grants;
  const confirmedUntil = e.confirmations?.find((c) => c.grant_id === decisive?.id)?.confirmed_until;
  const texts: Partial<Record<Check, string | false>> = {
    "User": !e.login.startsWith("node:") && `${e.login} is active.`,
    "Device": !e.login.includes(":") && `${e.login} is signed in on a device.`,
    "Grant": decisive !== undefined && (e.verdict !== "deny" || PRESENCE_STATES.includes(e.reason)) && `A grant covers the resource: ${termsOf(decisive)}.`,
    "Approval": e.verdict === "allow" && decisive?.source === "request" && "The access request is approved.",
    "Confirmation": e.verdict === "allow" && confirmedUntil != null && `The user has confirmed. New connections can start until ${exact(confirmedUntil)}.`,
    "Serving node": seesResource && "The serving node is online.",
  };
  return texts[check] ?? false;
}

function Answer({ to }: { to: Question }) {
  const answers = useReads({ e: reads.explanation({ ...to, probe: "false" }) });
  if (answers === null || answers instanceof Problem) {
    return answers === null ? <p class="note" role="status">Checking…</p> : <Trouble problem={answers} />;
  }
  return <Explained to={to} known={answers.e} />;
}

function Explained({ to, known }: { to: Question; known: Explanation }) {
  const { can, login } = usePerson();
  const { e, isProbing, problem, again } = useProbed(to, known);
  const findings = findingsOf(e);
  const isBlocked = e.connection === "fails" || findings.some((f) => f.isHint !== true && f.isProbed !== true);
  const openChecks = (e.checks ?? []).filter((c) => !isProbing && (c.result === "passed" || c.result === "not_checked"));
  const seesResource = e.resource_verdict !== "deny" || e.login !== login || can.includes("node.list"); // The authority omits the obstacles otherwise.
  return (
    <>
      <div class="why-verdict" role="status">
        <h2><Mark of={e.verdict === "request" || e.reason === "unconfirmed" ? "degraded" : isBlocked ? "unhealthy" : isProbing ? "unknown" : MARKS[e.connection ?? "not_checked"]} />{verdictOf(e, isBlocked, isProbing)}</h2>
        {e.until != null && <p>The access lasts until {exact(e.until)}.</p>}
        {e.unix_account != null && <p>The personal Unix account is {e.unix_account}{e.unix_uid != null && ` (UID ${e.unix_uid})`}.</p>}
        {e.reason === "no_account" && e.resource_verdict === "allow" && <p>The connection is allowed, so other accounts, groups or roles may work. An SSH host may also accept a key or password.</p>}
      </div>
      {e.last_refusal != null && <p class="why-refusal"><RefusalText e={e} /></p>}
      <ol class="why-checks" aria-label="Checks">
        {CHECKS.map((check) => <Step key={check} check={check} e={e} findings={findings.filter((f) => f.check === check)} passed={passed(check, e, seesResource)}
          tried={openChecks.filter((c) => CHECK_OF_STEP[c.step] === check)} />)}
      </ol>
      <Trouble problem={problem} />
      {e.verdict === "allow" && to.at === "" && <p class="why-help"><button type="button" aria-disabled={isProbing} onClick={() => isProbing || again()}>Check again</button></p>}
      {isBlocked && e.verdict !== "request" && e.reason !== "unconfirmed" && !can.includes("grant.create") && <p class="why-help note">To get help, send the address of this page to an administrator.</p>}
      {e.grants.length > 0 && (
        <Section title="Grants that cover the resource" note={e.grant_count > e.grants.length ? `${e.grants.length} of ${e.grant_count} shown` : undefined}>
          <Table label={`Grants of ${e.login} for ${e.resource}`} rows={e.grants} id={(g) => g.id} empty={null} columns={[
            { name: "Grant", cell: (g) => g.name ?? g.id.slice(-8), under: termsOf },
            { name: "State", cell: (g) => <Words text={g.detail} /> },
            { name: "Granted through", cell: sourceOf, wide: true },
            { name: "Accounts, groups or roles", cell: (g) => g.accounts, wide: true },
            { name: "Conditions", cell: conditionsOf, wide: true },
          ]} />
        </Section>
      )}
    </>
  );
}

/** `tried` has the serving node's steps that passed or were not checked. The others are among the findings. */
function Step({ check, e, findings, passed: text, tried }: { check: Check; e: Explanation; findings: Finding[]; passed: string | false; tried: ConnectionCheck[] }) {
  const fails = findings.some((f) => f.isHint !== true);
  const isOpen = tried.some((c) => c.result === "not_checked");
  return findings.length + tried.length === 0 && text === false ? null : (
    <li>
      <h3>
        <Mark of={fails ? (check === "Approval" || e.reason === "unconfirmed" && check === "Confirmation" ? "degraded" : "unhealthy") : findings.length > 0 ? "degraded" : isOpen ? "unknown" : "healthy"} />
        {check}<span class="unseen"> {fails ? "fails" : findings.length > 0 ? "has a warning" : isOpen ? "is not checked" : "passes"}</span>
      </h3>
      <div>
        {findings.length === 0 && text !== false && <p class="note">{text}</p>}
        {findings.map((f) => <FindingWithFixes key={f.detail} e={e} finding={f} />)}
        {tried.filter((c) => findings.length === 0 || c.reason !== "not_run").map((c) => (
          <p key={c.detail} class="note">{c.result === "not_checked" && <strong>Not checked. </strong>}<Words text={c.detail} /></p>
        ))}
      </div>
    </li>
  );
}

/** Leaves out the sentences with a command that a user without a role cannot run. The page tells that user to ask an administrator. */
const forUsers = (advice: string): string => advice.split(/(?<=\.) /).filter((text) => !text.includes("`") || /`rap (login|route|access confirm)\b/.test(text)).join(" ");

function FindingWithFixes({ e, finding }: { e: Explanation; finding: Finding }) {
  const person = usePerson();
  const { detail, advice, onNode, fixes = [], node } = finding;
  const runsHosts = person.can.includes("node.list");
  return (
    <div class="finding">
      <p><Words text={detail} /> {advice !== undefined && <span class="note"><Words text={runsHosts ? advice : forUsers(advice)} /></span>}</p>
      {onNode !== undefined && (runsHosts
        ? <div class="fixes"><p>On {node ?? "the serving node"}, run:</p>{onNode.map((text) => <Command key={text} text={text} />)}</div>
        : <p class="note">A cluster administrator must fix this on the serving node.</p>)}
      <div class="fixes">
        {fixes.map((fix) => {
          const Button = FIXES[fix];
          return <Button key={fix} e={e} finding={finding} />;
        })}
      </div>
    </div>
  );
}
