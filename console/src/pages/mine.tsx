/** For whoever came to work: what may I use, and how do I open it? Nothing here speaks of hosts. */
import { reads } from "../api/reads";
import type { Service } from "../api/types";
import { commandFor, fullName, hasDesktop, hasTerminal, pageOf } from "../api/ways";
import { duration, until } from "../base/format";
import { keeps } from "../base/stored";
import { Command } from "../parts/command";
import { Empty, Head, With } from "../parts/page";

export const Mine = () => (
  <With reads={{ person: reads.person }}>
    {({ person: { login, pages, resources = [] } }) => (
      <>
        <Head title="My services" command="rap whoami">
          {resources.length === 0 ? "You do not have access to any resources yet."
            : "Open a terminal, desktop or web application in the browser, or copy the command to connect from your computer."}
        </Head>
        {resources.length === 0 ? (
          <Empty title="Ask an administrator for access" command={`rap grant create --user ${login} --resource R`}>
            A resource appears here as soon as you have a grant for it.
          </Empty>
        ) : (
          <ul class="services">{resources.map((s) => <Card key={s.id} service={s} page={pageOf(s, pages)} />)}</ul>
        )}
      </>
    )}
  </With>
);

const limits = (s: Service): string => [
  s.access_rules != null && `only to ${s.access_rules}`,
  s.approval === true && "approval required", s.hours, s.max_session_ms != null && s.max_session_ms > 0 &&
    `sessions up to ${duration(s.max_session_ms)}`, s.expires_at != null && `access expires in ${duration(until(s.expires_at))}`,
].filter(Boolean).join(" · ");

const Card = ({ service: s, page }: { service: Service; page: string | null }) => (
  <li>
    <h2>{fullName(s)} {(s.open ?? 0) > 0 && <span class="badge live">connected</span>}</h2>
    <p>{s.purpose ?? s.protocol}</p>
    <p class="note">{limits(s)}</p>
    {hasTerminal(s) && keeps() && (
      <a class="button whole" href={`terminal#${encodeURIComponent(fullName(s))}`} target="_blank"
        aria-label={`Open terminal on ${fullName(s)}`}>Open terminal</a>
    )}
    {page !== null && keeps() && (
      <a class="button whole" href={page} target="_blank" rel="noopener" aria-label={`Open application ${fullName(s)}`}>Open application</a>
    )}
    {hasDesktop(s) && keeps() && (
      <a class="button whole" href={`desktop#${encodeURIComponent(fullName(s))}`} target="_blank"
        aria-label={`Open desktop ${fullName(s)}`}>Open desktop</a>
    )}
    <Command text={commandFor(s)} />
  </li>
);
