/** Active and ended sessions, with their paths and recordings. */
import { endSession } from "../api/acts";
import { reads } from "../api/reads";
import type { Session } from "../api/types";
import { accountKindOf, hasStatements } from "../api/ways";
import { filter, href } from "../base/address";
import { bytes, count, since } from "../base/format";
import { Ago } from "../parts/ago";
import { ActButton } from "../parts/deciding";
import { Choice, Filters, Search } from "../parts/filters";
import { Empty, Head, Section, With } from "../parts/page";
import { State } from "../parts/state";
import { Table, type Column } from "../parts/table";
import { usePerson } from "../parts/signed_in";
import { recordingWarning } from "../terminal/recorded";

export const pathOf = (s: Session): string =>
  [s.device_name, s.entry_node_name, s.egress_node_name].filter((name, i, all) => Boolean(name) && name !== all[i - 1]).join(" → ");

/** The causes of a failed or interrupted session. Any other reason is shown as its code, with spaces. */
const REASONS: Record<string, string> = {
  login_denied: "the SSH login was denied", keyless_off: "keyless SSH is off", account_missing: "the account does not exist",
  shell_missing: "the account has no shell", secret_unusable: "the secret is missing or unusable", tls_failed: "TLS to the target failed",
  credential_rejected: "the credential was rejected", login_failed: "the target did not complete the login",
  login_abandoned: "the client did not log in", database_refused: "the database refused the connection", role_denied: "the role is not granted",
  client_unsupported: "the client needs an unsupported feature", recorded: "the required recording was impossible", broken: "the connection broke",
  confirmation_required: "a confirmation was required", accounts_off: "personal accounts are off", helper_down: "rap-accounts is not running",
  uid_unassigned: "the user has no UID", uid_outside_limits: "the host does not allow the UID",
  account_collision: "the account's name, UID or home is in use", account_failed: "the account could not be created",
};

export const causeOf = ({ outcome, reason }: Session): string =>
  outcome === "empty" ? "no data was sent" : outcome === "closed" || reason == null ? "" : REASONS[reason] ?? reason.replaceAll("_", " ");

export const Outcome = ({ of: { outcome } }: { of: Session }) =>
  outcome == null ? null : outcome === "failed" ? <State of="unhealthy" label={outcome} /> : <>{outcome}</>;

const COLUMNS: Column<Session>[] = [
  { name: "Session", cell: (s) => <a href={href("sessions", s.id)}><strong>{s.login}</strong> on {s.resource_name}</a>, under: (s) => `${s.account_summary == null ? "" : `as ${s.account_summary}, `}from ${s.entry_node_name}` },
  { name: "Account", cell: (s) => s.account_summary, sort: (s) => s.account_summary ?? "", wide: true },
  { name: "Path", cell: (s) => <span class="note">{pathOf(s)}</span>, wide: true },
];
const recorded = (s: Session) => (s.recording != null || recordingWarning(s) !== "") && <Recording of={s} />;
const OPEN: Column<Session>[] = [...COLUMNS,
  { name: "Recording", cell: recorded, wide: true },
  { name: "Duration", cell: (s) => <Ago at={s.opened_at} suffix="" />, sort: (s) => since(s.opened_at), end: true },
  { name: "Actions", cell: (s) => <ActButton act={endSession(s)} />, end: true },
];
const OVER: Column<Session>[] = [...COLUMNS,
  { name: "Received", cell: (s) => bytes(s.bytes_out), sort: (s) => s.bytes_out, wide: true, end: true },
  { name: "Sent", cell: (s) => bytes(s.bytes_in), sort: (s) => s.bytes_in, wide: true, end: true },
  { name: "Outcome", cell: (s) => <><Outcome of={s} /><div class="note">{causeOf(s)}</div></>, sort: (s) => s.outcome ?? "" },
  { name: "Recording", cell: recorded },
  { name: "Ended", cell: (s) => <Ago at={s.closed_at!} />, end: true },
];

export const Play = ({ of: s, look }: { of: Session; look?: string }) =>
  <a class={look} href={`terminal#watch:${s.id}`} target="_blank" rel="noopener">Play<span class="unseen"> {s.login} on {s.resource_name}</span></a>;

/** Whoever may not watch sees that there is one. */
function Recording({ of: s }: { of: Session }) {
  const may = usePerson().can.includes("session.watch");
  const warning = recordingWarning(s);
  if (s.recording == null) {
    return <span class="note" title={warning}>not recorded</span>;
  }
  if (s.recording_deleted_at != null) {
    return <span class="note">{s.recording_status}</span>;
  }
  return (
    <>
      {!may ? <span class="note">recorded</span> : !hasStatements(s) ? <Play of={s} />
        : <a href={href("sessions", s.id)}>{accountKindOf(s) === "group" ? "Requests" : "Statements"}<span class="unseen"> of {s.login} on {s.resource_name}</span></a>}
      {warning !== "" && <span class="note" title={warning}> ({s.recording_status})</span>}
    </>
  );
}

export function Sessions() {
  const q = filter("q");
  const recordedOnly = filter("view") === "recordings";
  const isShown = (s: Session): boolean => !recordedOnly || s.recording != null;
  return (
    <With reads={{ open: reads.openLike(q), sessions: reads.sessions(q, recordedOnly ? "recorded" : "") }}>
      {({ open, sessions }) => {
        const over = sessions.items.filter((s) => s.closed_at != null && isShown(s)).sort((a, b) => b.closed_at!.localeCompare(a.closed_at!));
        return (
          <>
            <Head title="Sessions" command="rap session list">
              {open.items.length === 0 ? "No sessions are active." : `${count(open.items.length, "session is", "sessions are")} active.`}
              {" "}An authority can read browser sessions and recordings, and a WireGuard gateway can read the traffic of its devices.
            </Head>
            <Filters>
              <Search label="Search sessions" />
              <Choice name="view" label="View" options={[["", "All"], ["recordings", "Recordings"]]} />
            </Filters>
            <Table label="Active sessions" rows={open.items.filter(isShown).toSorted((a, b) => b.opened_at.localeCompare(a.opened_at))}
              partial={open.next_cursor !== null} id={(s) => s.id} columns={OPEN}
              empty={!recordedOnly ? <NoSession /> : over.length === 0 && <NoRecording />} />
            {over.length > 0 && (
              <Section title="Ended sessions"><Table label="Ended sessions" rows={over} partial={sessions.next_cursor !== null} id={(s) => s.id} columns={OVER} /></Section>
            )}
          </>
        );
      }}
    </With>
  );
}

const NoSession = () => (
  <Empty title="No active sessions" command="rap ssh R">Start a session with the CLI, or from <a href={href("mine")}>My services</a>.</Empty>
);

const NoRecording = () => (
  <Empty title="No recent session recordings" command="rap grant create --user NAME --resource R --record must">
    SSH, browser desktops, databases and Kubernetes are recorded if their grant or resource enables recording.
  </Empty>
);
