/** One session: its user and approver, and the statements or requests in its recording. */
import { useState } from "preact/hooks";
import { deleteRecording, endSession } from "../api/acts";
import { reads } from "../api/reads";
import { isUnused, searchSession } from "../api/statements";
import type { Session, Statement } from "../api/types";
import { accountKindOf, hasStatements } from "../api/ways";
import { filter, here, href } from "../base/address";
import { bytes, count, exact, word } from "../base/format";
import { accountTerms } from "../forms/accounts";
import { PermittedAct } from "../forms/dialog";
import { Facts } from "../parts/facts";
import { Empty, Head, Section, With } from "../parts/page";
import { usePerson } from "../parts/signed_in";
import { recordingWarning } from "../terminal/recorded";
import { causeOf, Outcome, pathOf, Play } from "./sessions";
import { Results, SearchForm } from "./statement_search";
import { approversOf, Literal } from "./statement_table";

export const SessionPage = () => (
  <With reads={{ session: reads.session(here().id) }}
    missing={<Empty alone title="Session not found" command="rap session list"><a href={href("sessions")}>List all sessions</a></Empty>}>
    {({ session }) => <Details of={session} />}
  </With>
);

function Details({ of: s }: { of: Session }) {
  const mayRead = usePerson().can.includes("session.watch");
  const isListed = hasStatements(s) || s.protocol == null; // The protocol of a deleted resource is unknown.
  const isKept = s.recording != null && s.recording_deleted_at == null;
  const warning = s.recording_deleted_at == null ? recordingWarning(s)
    : `${s.recording_deleted_by ?? "An administrator"} deleted this recording on ${exact(s.recording_deleted_at)}.` +
      (s.recording_status === "deleting" ? " The authority that stores it has not erased its files yet." : "");
  const account = s.database_roles ?? s.account_summary ?? s.account;
  return (
    <>
      <p class="path"><a href={href("sessions")}>Sessions</a></p>
      <Head title={`${s.login} on ${s.resource_name}`} command={`rap session show ${word(s.id)}`}
        acts={<>
          {mayRead && isKept && !hasStatements(s) && <Play of={s} look="button" />}
          {s.closed_at == null ? <PermittedAct act={endSession(s)} /> : isKept && <PermittedAct act={deleteRecording(s)} />}
        </>} />
      <Facts of={[
        ["Approved by", approversOf(s)],
        [accountTerms(s).label, account && <Literal text={account} />],
        ["Outcome", <><Outcome of={s} />{s.outcome != null && causeOf(s) !== "" && ": "}{causeOf(s)}</>],
        ["Databases", s.database_names && <Literal text={s.database_names} />],
        ["Summary", s.statement_count != null && `${count(s.statement_count, "statement")}, ${count(s.error_count ?? 0, "error")}`],
        ["Path", [pathOf(s), s.source_address != null && `from ${s.source_address}`].filter(Boolean).join(", ")],
        ["Opened", exact(s.opened_at)],
        ["Ended", s.closed_at != null && exact(s.closed_at)],
        ["Traffic", s.closed_at != null && `${bytes(s.bytes_in)} sent, ${bytes(s.bytes_out)} received`],
        ["Recording", isUnused(s) ? "nothing to record" : s.recording == null ? "none" : s.recording_status],
      ]} />
      {warning !== "" && <p class="banner">{warning}</p>}
      {isKept && (mayRead ? isListed && <Recorded of={s} /> : <p class="none">To read the recording, you need the role <code>recording_viewer</code>.</p>)}
    </>
  );
}

/** Only such a request can have put terminal output into the recording. */
const opensTerminal = (s: Statement): boolean => s.status === 101 && /^[^?]*\/(exec|attach)(\?|$)/.test(s.text ?? "");

function Recorded({ of: s }: { of: Session }) {
  const asked = { q: filter("q"), since: filter("since"), until: filter("until") };
  const [round, setRound] = useState(0);
  const noun = accountKindOf(s) === "group" ? "Request" : "Statement";
  return (
    <Section title={`${noun}s`}>
      <SearchForm example={noun === "Request" ? "exec" : undefined} asked={asked} again={() => setRound(round + 1)} />
      <Results key={`${round} ${JSON.stringify(asked)}`} noun={noun} search={(api) => searchSession(api, s, asked)}>
        {({ rows, running }) => [...rows, ...running].some((row) => opensTerminal(row.statement)) && (
          <p class="foot searched">The session used exec or attach. <Play of={s} look="button" /></p>
        )}
      </Results>
    </Section>
  );
}
