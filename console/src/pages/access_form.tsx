/** Requesting access: the offers on a card of My services, and the form. */
import { useState } from "preact/hooks";
import { accessOf, accountsIn, describeEnd, durationsFor, REASON_MAX, REQUESTS, resourceOf, reviewersOf } from "../api/access";
import { Problem } from "../api/problem";
import { lookAgain, useReads } from "../api/read";
import { reads, withPages } from "../api/reads";
import type { AccessRequest, Eligible } from "../api/types";
import { accountKindOf } from "../api/ways";
import { duration, until, word } from "../base/format";
import { useAct } from "../factors/confirming";
import { accountTerms } from "../forms/accounts";
import { Command } from "../parts/command";
import { useDialogs } from "../parts/deciding";
import { Modal } from "../parts/modal";
import { With } from "../parts/page";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";
import { RequestActs, RequestStatus } from "./access";

const ELIGIBLE_PAGES = 40;

/** One account of one resource that the user can request. The account is "" if the resource has none. */
interface Offer {
  name: string;
  account: string;
  eligible: Eligible;
}

/** Of several grants that offer the same account, the one with the longest duration counts. */
function offersOf(all: Eligible[]): Offer[] {
  const offers = [...all].sort((a, b) => a.max_duration_ms - b.max_duration_ms).flatMap((eligible) =>
    (eligible.accounts == null ? [""] : accountsIn(eligible.accounts)).map((account): [string, Offer] => {
      const name = accessOf(eligible, account);
      return [name, { name, account, eligible }];
    }));
  return [...new Map(offers).values()].sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
}

const isOpen = (r: AccessRequest): boolean => r.status === "pending" || r.status === "approved";
const isFor = (r: AccessRequest, { eligible, account }: Offer): boolean =>
  r.resource_id === eligible.resource_id && (r.account == null ? account === "" : accountsIn(r.account).includes(account));

const progressOf = (r: AccessRequest): string =>
  r.status === "pending" ? `Waiting for ${reviewersOf(r)}.`
  : r.status === "approved" ? `Your access expires in ${duration(until(r.expires_at))}.` : describeEnd(r);

/** The offers of one resource, and the state of the user's requests for it. */
export function Offers({ eligible }: { eligible: Eligible[] }) {
  const { show } = useDialogs();
  const offers = offersOf(eligible);
  return (
    <With reads={{ own: reads.ownAccessRequests }}>
      {({ own }) => {
        const all = own.items.filter((r) => r.resource_id === eligible[0]!.resource_id);
        const open = all.filter(isOpen);
        const left = open.some((r) => r.status === "pending") ? [] : offers.filter((offer) => !open.some((r) => isFor(r, offer)));
        const accounts = left.map((offer) => offer.account).filter(Boolean);
        const text = `Request ${accounts.length === 0 ? "access" : accounts.length <= 2 ? accounts.join(" or ") : accountKindOf(eligible[0]!) === "account" ? "an account" : `a ${accountKindOf(eligible[0]!)}`}`;
        return (
          <div class="offers">
            <div role="status">
              {(open.length > 0 ? open : all.slice(0, 1)).map((r) => (
                <p key={r.id} class="note">{r.account != null && <strong>{r.account} </strong>}<RequestStatus of={r} /> {progressOf(r)}</p>
              ))}
            </div>
            {open.map((r) => <RequestActs key={r.id} of={r} />)}
            {left.length > 0 && (
              <button type="button" aria-label={`${text} ${accounts.length === 0 ? "to" : "on"} ${resourceOf(eligible[0]!)}`}
                onClick={() => show(<RequestDialog offers={left} />)}>{text}</button>
            )}
          </div>
        );
      }}
    </With>
  );
}

/** Offers everything that the user can request. */
export function RequestButton() {
  const { show } = useDialogs();
  return <button type="button" onClick={() => show(<AnyRequestDialog />)}>Request access</button>;
}

/** With `resourceId`, offers only that resource. */
export function AnyRequestDialog({ resourceId }: { resourceId?: string }) {
  const { show } = useDialogs();
  const answers = useReads({ eligible: resourceId === undefined ? reads.eligible : withPages(reads.eligible, ELIGIBLE_PAGES) });
  const offers = answers === null || answers instanceof Problem ? [] : offersOf(answers.eligible.items.filter((e) => (resourceId ?? e.resource_id) === e.resource_id));
  return offers.length > 0 ? <RequestDialog offers={offers} /> : answers !== null && (
    <Modal label="Request access" look="question" close={() => show(null)}>
      <h2>Request access</h2>
      {answers instanceof Problem ? <Trouble problem={answers} /> : <p>None of your grants offers access on request. Ask an administrator for a grant.</p>}
      <div class="acts"><button type="button" onClick={() => show(null)}>Close</button></div>
    </Modal>
  );
}

const Choose = ({ label, options, value, set }: { label: string; options: string[]; value: string; set: (value: string) => void }) => (
  <label>{label}
    <select value={value} onChange={(e) => set(e.currentTarget.value)}>{options.map((o) => <option key={o}>{o}</option>)}</select>
  </label>
);

function RequestDialog({ offers }: { offers: Offer[] }) {
  const { show } = useDialogs();
  const [reason, setReason] = useState("");
  const [chosen, choose] = useState(offers[0]!.name);
  const [wanted, setLength] = useState("");
  const { name, account, eligible } = offers.find((offer) => offer.name === chosen) ?? offers[0]!;
  const send = useAct(`Request access to ${name}`);
  const resource = resourceOf(eligible);
  const { choices, initial } = durationsFor(eligible);
  const length = choices.includes(wanted) ? wanted : initial;
  const { busy, problem, run } = useDoing();
  const close = () => show(null);
  const submit = (e: Event) => {
    e.preventDefault();
    void run(async () => {
      await send("POST", REQUESTS, { resource, reason, for: length, ...(account === "" ? {} : { login: account }) });
      close();
      void lookAgain();
    });
  };
  const title = offers.length === 1 ? `Request access to ${name}` : "Request access";
  return (
    <Modal label={title} look="question" close={close}>
      <form onSubmit={submit}>
        <h2>{title}</h2>
        {offers.length > 1 && <Choose label="Access to" options={offers.map((offer) => offer.name)} value={name} set={choose} />}
        <label>Reason <span class="note">(shown to {reviewersOf(eligible)})</span>
          <input required autofocus={offers.length === 1} maxLength={REASON_MAX} value={reason} autocomplete="off" onInput={(e) => setReason(e.currentTarget.value)} />
        </label>
        <Choose label="Duration" options={choices} value={length} set={setLength} />
        <Command wide text={`rap access request ${resource}${account && ` --${accountTerms(eligible).option} ${word(account)}`} --for ${length} --reason ${word(reason || "…")}`} />
        <Trouble problem={problem} />
        <div class="acts">
          <button type="button" onClick={close}>Cancel</button>
          <button type="submit" class="primary" aria-disabled={busy}>{busy ? "Sending…" : "Send request"}</button>
        </div>
      </form>
    </Modal>
  );
}
