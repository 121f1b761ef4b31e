/** A table of SQL statements or Kubernetes requests. */
import { useState } from "preact/hooks";
import { deciderName } from "../api/access";
import { call } from "../api/call";
import { wholeText, type Api, type Row } from "../api/statements";
import type { Health, Session, Statement } from "../api/types";
import { href } from "../base/address";
import { download } from "../base/download";
import { bytes, count, duration, millis, number, timeAs } from "../base/format";
import { beginningOf, withEscapes } from "../base/literal";
import { useSession } from "../parts/signed_in";
import { State } from "../parts/state";
import { Table, type Column } from "../parts/table";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";

const MARKS: Record<string, Health> = { ok: "healthy", error: "unhealthy", skipped: "degraded" };
const PARAMETERS_SHOWN = 8;
const SECONDS_FROM_US = 10_000_000;

const timeOf = timeAs({ day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", second: "2-digit" });

export function useApi(): Api {
  const { device } = useSession().session;
  return (method, target) => call(device, method, target);
}

export const approversOf = (s: Session): string => s.approved_by?.split(",").map(deciderName).join(", ") ?? "";

/** Text that a user or a server chose. */
export const Literal = ({ text }: { text: string }) => <bdi dir="ltr">{withEscapes(text).map((part, i) => (i % 2 === 0 ? part : <mark key={i}>{part}</mark>))}</bdi>;
const literal = (text: string | null | undefined) => text != null && text !== "" && <Literal text={text} />;

const textOf = (s: Statement): string | undefined => (s.text == null ? undefined : s.method == null ? s.text : `${s.method} ${s.text}`);

const Parameter = ({ of: p }: { of: NonNullable<Statement["parameters"]>[number] }) => (
  <li>
    {p.format === "null" ? <i>NULL</i> : <code><Literal text={p.decoded ?? p.value ?? ""} /></code>}
    {p.format === "hex" && p.decoded == null && <i> (hexadecimal)</i>}
    {p.truncated === true && <i> (truncated{p.bytes != null && ` from ${bytes(p.bytes)}`})</i>}
  </li>
);

function Text({ row, row: { session, statement: s } }: { row: Row }) {
  const [isOpen, setOpen] = useState(false);
  const { busy, problem, run } = useDoing();
  const api = useApi();
  const [text, parameters] = [textOf(s) ?? "", s.parameters ?? []];
  if (s.type === "gap") {
    return <State of="degraded" label={`Gap in the recording: ${text}`} />;
  }
  const isLong = beginningOf(text) !== text || parameters.length > PARAMETERS_SHOWN;
  const save = () => run(async () => download(`statement-${session.id.slice(-8)}-${s.number}.txt`, ...await wholeText(api, row)));
  return (
    <div class="statement">
      {s.type === "prepare" && <p class="note">Prepared, but not run:</p>}
      {s.text != null ? <pre><Literal text={isOpen ? text : beginningOf(text)} />{(isOpen ? s.text_cursor != null : beginningOf(text) !== text) && <mark>…</mark>}</pre>
        : <p class="note">{s.type === "commit" ? "The end of an implicit transaction" : <>The recording does not have the text of the statement {literal(s.name)}</>}</p>}
      {parameters.length > 0 && (
        <ol aria-label="Parameters">{parameters.slice(0, isOpen ? undefined : PARAMETERS_SHOWN).map((p, i) => <Parameter key={i} of={p} />)}</ol>
      )}
      {(s.parameters_omitted ?? 0) > 0 && <p class="note">{count(s.parameters_omitted!, "further parameter is", "further parameters are")} not shown.</p>}
      {isLong && (
        <p class="note">
          <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>{isOpen ? "Show less" : "Show more"}</button>
          {s.text_cursor != null && (
            <button type="button" aria-disabled={busy} onClick={() => void save()}>{busy ? "Downloading…" : `Download all ${bytes(s.text_bytes ?? 0)}`}</button>
          )}
          {isOpen && s.text_cursor != null && "Only the beginning is shown."}
        </p>
      )}
      <Trouble problem={problem} />
    </div>
  );
}

/** The command tag, the SQLSTATE or the HTTP status. The tag of a group of INSERTs has details after a comma. */
function resultOf(s: Statement): string {
  const tags = (s.results ?? []).map((r) => r.tag ?? "").filter(Boolean);
  return s.status != null ? String(s.status) : s.result === "error" ? `error ${s.sqlstate ?? ""}`
    : s.result === "ok" && tags.length === 1 ? tags[0]!.split(",")[0]! : s.result ?? "";
}

const Result = ({ of: s }: { of: Statement }) => <State of={(s.status ?? 0) >= 400 ? "unhealthy" : MARKS[s.result ?? ""] ?? "unknown"} label={withEscapes(resultOf(s)).join("")} />;
const lasted = ({ duration_us: us }: Statement): string => (us == null ? "" : us < SECONDS_FROM_US ? millis(us) : duration(us / 1000));
const actedAs = (s: Statement): string => [s.role, s.groups].filter(Boolean).join("");

const SessionLink = ({ of: s }: { of: Session }) => (
  <div><a href={href("sessions", s.id)}>{s.login} on {s.resource_name}</a>{approversOf(s) && `, approved by ${approversOf(s)}`}</div>
);

/** On a phone, this line replaces the other columns. */
const Summary = ({ row: { session, statement: s }, hasSession }: { row: Row; hasSession: boolean }) => (
  <>
    {s.type !== "gap" && <><Result of={s} /> · </>}
    <Literal text={[s.rows != null && count(s.rows, "row"), lasted(s), actedAs(s), s.database, s.at != null && timeOf(s.at)].filter(Boolean).join(" · ")} />
    {hasSession && <SessionLink of={session} />}
  </>
);

/** With `hasSession`, each row names its session and the session's approver. */
export function StatementTable({ noun, rows, hasSession }: { noun: "Statement" | "Request"; rows: Row[]; hasSession: boolean }) {
  const others: (Column<Row> | false)[] = [
    hasSession && { name: "Session", cell: (row) => <SessionLink of={row.session} /> },
    { name: "Role", cell: (row) => literal(row.statement.role) },
    { name: "Groups", cell: (row) => literal(row.statement.groups?.replaceAll(",", ", ")) },
    { name: "Database", cell: (row) => literal(row.statement.database) },
    { name: "Result", cell: ({ statement: s }) => s.type !== "gap" && <span title={s.audit_id == null ? undefined : `Audit-Id ${s.audit_id}`}><Result of={s} /></span>, tight: true },
    { name: "Rows", cell: ({ statement: s }) => s.rows != null && number(s.rows), end: true },
    !hasSession && { name: "Duration", cell: (row) => lasted(row.statement), end: true },
    { name: "Time", cell: ({ statement: { at } }) => at != null && <time dateTime={at} title={at}>{timeOf(at)}</time>, end: true },
  ];
  return (
    <div class="statements">
      <Table label={`${noun}s`} rows={rows} partial empty={null} id={({ session, statement: s }) => `${session.id} ${s.number} ${s.type}`} columns={[
        { name: noun, cell: (row) => <Text row={row} />, under: (row) => <Summary row={row} hasSession={hasSession} /> },
        ...others.filter((column) => column !== false).map((column) => ({ ...column, wide: true })),
      ]} />
    </div>
  );
}
