/** For whoever came to work: what may I use, and how do I open it? Nothing here speaks of hosts. */
import { useState } from "preact/hooks";
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { optional, reads } from "../api/reads";
import type { Eligible, Service } from "../api/types";
import { commandsFor, fullName, hasTerminal, isUnavailable, openingOf, terminalAccounts, terminalUrl } from "../api/ways";
import { filter, href } from "../base/address";
import { duration, natural, number, until } from "../base/format";
import { Command } from "../parts/command";
import { Filters, matches, Search, Select } from "../parts/filters";
import { Labels, shownLabels } from "../parts/labels";
import { lazyPage } from "../parts/lazy_page";
import { Empty, Head, With } from "../parts/page";

const CARDS_MAX = 60;
const LABEL_CHOICES_MAX = 200;

export const Mine = () => (
  <With reads={{ person: reads.person }}>
    {({ person: { login, can, pages, resources = [] } }) => (
      <>
        <Head title="My services" command="rap ls">
          {resources.length === 0 ? "You do not have access to any resources yet."
            : <>Open a terminal, desktop or web application in the browser, or <a href={href("connect")}>install the client</a> and copy the command.</>}
        </Head>
        {resources.length === 0 ? (
          <Empty title={can.includes("grant.create") ? "No services" : "Ask an administrator for access"} command={can.includes("grant.create") && `rap grant create --user ${login} --resource R`}
            acts={can.includes("grant.create") && <a class="button" href={href("resources")}>Choose a resource</a>}>
            A resource appears here as soon as you have a grant for it, or can request access to it.{can.includes("grant.create") || ` Your user name is ${login}.`}
          </Empty>
        ) : <Cards services={resources} pages={pages} />}
      </>
    )}
  </With>
);

function Cards({ services, pages }: { services: Service[]; pages: string | null | undefined }) {
  const [shown, setShown] = useState(CARDS_MAX);
  const answers = useReads({ eligible: optional(reads.eligible) }); // The cards do not wait for it.
  const eligible = answers instanceof Problem ? [] : answers?.eligible?.items ?? [];
  const label = filter("label");
  const labels = [...new Set([...(label === "" ? [] : [label]), ...services.flatMap((s) => shownLabels(s.labels))])].slice(0, LABEL_CHOICES_MAX).sort();
  const found = services.filter((s) => (label === "" || s.labels?.includes(label)) && matches(filter("q"), fullName(s), s.protocol, s.purpose ?? "", ...shownLabels(s.labels)))
    .sort((a, b) => natural(a.name ?? "", b.name ?? ""));
  return (
    <>
      <Filters shown={found.length} total={services.length}>
        <Search label="Search services" />
        {labels.length > 0 && <Select name="label" label="Label" options={[["", "All labels"], ...labels.map((text) => [text, text] as const)]} />}
      </Filters>
      {found.length === 0 ? <Empty title="No services match" />
        : <ul class="services">{found.slice(0, shown).map((s) => <Card key={s.id} service={s} opening={openingOf(s, pages)}
          eligible={eligible.filter((e) => e.resource_id === s.id)} />)}</ul>}
      {found.length > shown && (
        <p class="foot">Showing {shown} of {number(found.length)} services. <button type="button" onClick={() => setShown(shown * 2)}>Show more</button></p>
      )}
    </>
  );
}

/** Only users who have something to request download this. */
const Offers = lazyPage("access", "Offers");

function confirmation({ confirmations }: Service): string | false {
  const leftMs = Math.min(...(confirmations ?? []).map((c) => (c.confirmed_until == null ? 0 : until(c.confirmed_until))));
  return leftMs !== Infinity && (leftMs > 0 ? `confirmed for another ${duration(leftMs)}` : "confirmation required");
}

const limits = (s: Service, listsAccounts: boolean): string => [
  (s.verdict === "allow" || s.state === "unconfirmed") && !listsAccounts && s.ssh_logins != null && !["", "none"].includes(s.ssh_logins) && `as ${s.ssh_logins}`,
  s.personal_terms, s.access_rules != null && `only to ${s.access_rules}`,
  isUnavailable(s) && (s.state === "device_unapproved" ? "requires an approved device" : "not available now"), confirmation(s),
  (s.verdict === undefined ? s.approval : s.verdict === "request") && "approval required",
  s.verdict === "allow" && s.requestable_accounts != null && `${s.requestable_accounts} on request`, s.hours, s.max_session_ms != null && s.max_session_ms > 0 &&
    `sessions up to ${duration(s.max_session_ms)}`, s.expires_at != null && `access expires in ${duration(until(s.expires_at))}`,
].filter(Boolean).join(" · ");

const Accounts = ({ of: s }: { of: Service }) => (
  <p class="accounts">
    <span>Open terminal as</span>
    {terminalAccounts(s).map((name) => (
      <a key={name} class="button" href={terminalUrl(fullName(s), name)} target="_blank" aria-label={`Open terminal on ${fullName(s)} as ${name}`}>{name}</a>
    ))}
  </p>
);

const Card = ({ service: s, opening, eligible }: { service: Service; opening: ReturnType<typeof openingOf>; eligible: Eligible[] }) => (
  <li>
    <h2>{fullName(s)} {(s.open ?? 0) > 0 && <span class="badge live">connected</span>}</h2>
    <p>{s.purpose ?? s.protocol}</p>
    <p class="note">{limits(s, opening !== null && terminalAccounts(s).length > 1)}<Labels of={s.labels} /></p>
    {opening !== null && terminalAccounts(s).length > 1 ? <Accounts of={s} /> : opening !== null && (
      <a class="button whole" href={opening.url} target="_blank" aria-label={`${opening.text}${hasTerminal(s) ? " on" : ""} ${fullName(s)}`}>{opening.text}</a>
    )}
    {eligible.length > 0 && <Offers eligible={eligible} />}
    {(isUnavailable(s) ? [`rap access explain ${fullName(s)}`] : commandsFor(s)).map((text) => <Command key={text} text={text} />)}
  </li>
);
