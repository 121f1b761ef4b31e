/** Reads the SQL statements and Kubernetes requests of recordings. The authority joins a recording's events and searches them. */
import { recordingWarning } from "../terminal/recorded";
import type { Method } from "./call";
import { asProblem } from "./problem";
import type { Page, Session, Statement, StatementPage } from "./types";
import { hasDesktop, hasTerminal } from "./ways";

export type Api = <T>(method: Method, target: string) => Promise<T>;
export type Question = Record<"q" | "since" | "until", string>;

export interface Row {
  session: Session;
  statement: Statement;
}

/** One step of a search. Each step takes at most one page, so that the caller decides how far the search goes. */
export interface Step {
  rows: Row[];
  running?: Row[]; // These statements have not ended. They replace those of the previous step.
  isLive?: boolean; // The search has reached the current end of an open recording.
  done?: { session: Session; problem: string }; // The problem is "" if the whole recording was searched.
  isOther?: true; // The session is a terminal or desktop.
  isUnused?: true; // The session has no recording, because nothing happened in it.
}

/** Such a session could not run a statement or command, so it needs no recording. */
export const isUnused = (s: Session): boolean => s.recording_status == null && (s.outcome === "failed" || s.outcome === "empty");

export const PAGE_ROWS = 100;
const FOLLOW_MS = 2000;

const withQuery = (path: string, filters: Record<string, string>): string =>
  `${path}?${new URLSearchParams(Object.entries(filters).filter(([, value]) => value !== "")).toString()}`;

/** The audit log records who reads a recording, once per hour. */
async function readRecording<T>(api: Api, session: Session, route: string, filters: Record<string, string>): Promise<T> {
  const path = `/v1/sessions/${encodeURIComponent(session.id)}`;
  const read = () => api<T>("GET", withQuery(`${path}/${route}`, filters));
  try {
    return await read();
  } catch (e) {
    if (asProblem(e).more.reason !== "playback_not_audited") {
      throw e;
    }
    await api("POST", `${path}/watch`);
    return read();
  }
}

async function* pagesOf(api: Api, session: Session, question: Question): AsyncGenerator<StatementPage> {
  for (let cursor: string | null = ""; cursor !== null;) {
    const page: StatementPage = await readRecording(api, session, "statements", { ...question, cursor, limit: String(PAGE_ROWS) });
    yield page;
    cursor = page.next_cursor ?? null;
  }
}

const rowsOf = (session: Session, statements: Statement[] | null | undefined): Row[] => (statements ?? []).map((statement) => ({ session, statement }));

/** Follows an open session until it ends. */
export async function* searchSession(api: Api, session: Session, question: Question): AsyncGenerator<Step> {
  for await (const page of pagesOf(api, session, question)) {
    const isLive = page.next_cursor != null && page.more !== true;
    yield { rows: rowsOf(session, page.items), running: rowsOf(session, page.pending), isLive };
    if (isLive) {
      await new Promise((resume) => setTimeout(resume, FOLLOW_MS));
    }
  }
}

async function* searchSoFar(api: Api, session: Session, question: Question): AsyncGenerator<Step> {
  const done = (problem: string): Step => ({ rows: [], done: { session, problem } });
  if (isUnused(session)) {
    return yield { rows: [], isUnused: true };
  }
  if (session.recording == null) {
    return yield done(session.outcome === "open" ? "The session is open, and has no recording so far." : "The session was not recorded.");
  }
  if (session.recording_deleted_at != null) {
    return yield done(`${session.recording_deleted_by ?? "An administrator"} deleted the recording.`);
  }
  try {
    for await (const page of pagesOf(api, session, question)) {
      const isLast = page.next_cursor == null || page.more !== true;
      yield { rows: rowsOf(session, [...page.items, ...(isLast ? page.pending ?? [] : [])]) };
      if (isLast) {
        return yield done(recordingWarning(page) || ((page.pending_omitted ?? 0) > 0 ? "Some statements that are still running were not searched." : ""));
      }
    }
  } catch (e) {
    yield done(`The recording could not be read: ${asProblem(e).message}`);
  }
}

/** Searches the sessions of a resource in a period, the newest first. A recording that cannot be read does not end the search. */
export async function* searchSessions(api: Api, { resource, user, ...question }: Question & Record<"resource" | "user", string>): AsyncGenerator<Step> {
  for (let cursor: string | null = ""; cursor !== null;) {
    const { since, until } = question;
    const sessions: Page<Session> = await api("GET", withQuery("/v1/sessions", { resource, user, since, until, order: "newest", cursor }));
    for (const session of sessions.items) {
      const typed = { protocol: session.protocol ?? "" };
      yield* hasTerminal(typed) || hasDesktop(typed) ? [{ rows: [], isOther: true as const }] : searchSoFar(api, session, question);
    }
    cursor = sessions.next_cursor;
  }
}

/** The parts of a statement that is too long for a page. */
export async function wholeText(api: Api, { session, statement }: Row): Promise<string[]> {
  const parts: string[] = [];
  for (let cursor = statement.text_cursor; cursor != null;) {
    const part = await readRecording<{ text: string; next_cursor: string | null }>(api, session, "statement-text", { cursor });
    parts.push(part.text);
    cursor = part.next_cursor;
  }
  return parts;
}
