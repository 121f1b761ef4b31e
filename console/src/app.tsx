import type { ComponentChildren } from "preact";
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { call, readPerson } from "./api/call";
import { retireKey, revokeDevices } from "./api/logout";
import { Problem } from "./api/problem";
import { lookAgain, readFor, useReads } from "./api/read";
import { optional, reads } from "./api/reads";
import { keepRenewing } from "./api/renewal";
import type { Factor, Page } from "./api/types";
import { go, here, href, opening, takeCode, useAddress, type Answer } from "./base/address";
import { Confirming } from "./factors/confirming";
import { IDLE_MS, forget, isIdle, keep, load, onForgotten, touched, type Session } from "./keys/keep";
import { deviceId, type Device } from "./keys/device";
import { menuFor, PAGES } from "./pages";
import { OpenPage } from "./pages/open";
import { Account } from "./parts/account";
import { WithDecisions } from "./parts/deciding";
import { Help } from "./parts/help";
import { lazyPage } from "./parts/lazy_page";
import { Logo, Navigation, Tabs, type Badges } from "./parts/navigation";
import { NoMajority } from "./parts/no_majority";
import { Empty } from "./parts/page";
import { Palette } from "./parts/palette";
import { useShortcuts } from "./parts/shortcuts";
import { Here, usePerson } from "./parts/signed_in";
import { Words } from "./parts/words";
import { ToTerminal, portOf } from "./signin/by_provider";
import { EarlierSessions } from "./signin/earlier_sessions";
import { SignIn } from "./signin/signin";

const IDLE = `You were signed out after ${IDLE_MS / 60_000} minutes of inactivity.`;
const SIGNED_OUT = "You signed out.";
const SIGN_IN_TO = new Map([["approve", "Sign in to approve the login in your terminal."], ["confirm", "Sign in to confirm your access."]]);
const LOOK_MS = 15_000;

/** Whoever came by a one-time code and has nothing else is offered something better first. */
async function hasNoFactor(device: Device): Promise<boolean> {
  try {
    return (await call<Page<Factor>>(device, "GET", "/v1/factors")).items.length === 0;
  } catch {
    return false; // not before every authority knows them
  }
}

/** Ends the session of somebody who left, also when they only come back tomorrow. */
function useIdle(session: Session | null, end: () => void): void {
  useEffect(() => {
    if (session === null) {
      return;
    }
    const look = () => isIdle() && end();
    const timer = setInterval(look, LOOK_MS);
    const active = () => (isIdle() ? end() : touched());
    const events = ["pointerdown", "keydown"] as const;
    events.forEach((e) => addEventListener(e, active, true));
    document.addEventListener("visibilitychange", look);
    return () => {
      clearInterval(timer);
      events.forEach((e) => removeEventListener(e, active, true));
      document.removeEventListener("visibilitychange", look);
    };
  }, [session, end]);
}

export function App({ first, code: firstCode, answer: firstAnswer }: { first: Kept; code: string; answer: Answer | null }) {
  const [session, setSession] = useState(first.session);
  const [code, setCode] = useState(firstCode);
  const [answer, setAnswer] = useState(firstAnswer);
  const [why, setWhy] = useState(first.why);
  const [leaving, setLeaving] = useState(false);
  const [renewalWarning, setRenewalWarning] = useState("");
  const signOut = useCallback((said: string) => {
    setWhy(said);
    setSession(null);
    readFor(null, () => undefined);
    return forget();
  }, []);
  const idle = useCallback(() => {
    setSession(null);
    readFor(null, () => undefined);
    void retireKey().then(() => setWhy(IDLE));
  }, []);
  useIdle(session, idle);
  useEffect(() => (session === null ? undefined : keepRenewing(session.device, setRenewalWarning)), [session]);
  useEffect(() => onForgotten(() => signOut(SIGNED_OUT)), [signOut]);
  useEffect(() => {
    const another = () => setCode((old) => takeCode() || old);
    addEventListener("hashchange", another);
    another(); // An invite link may have been opened while the console was loading.
    return () => removeEventListener("hashchange", another);
  }, []);
  const enter = async (device: Device) => {
    const entered = { device, person: await readPerson(device) };
    const replaced = await load().catch(() => undefined); // Another tab may have signed in.
    touched();
    await keep(entered).catch(() => undefined); // some private windows keep nothing: then it ends with them
    readFor(null, () => undefined);
    await revokeDevices([session, replaced], entered.person.login); // A revocation that fails is repeated at the next sign-out.
    const to = opening() ?? ((await hasNoFactor(device)) ? href("keys") : null);
    to !== null && go(to);
    stay();
    setWhy("");
    setSession(entered);
  };
  const stay = () => {
    setCode("");
    setAnswer(null);
  };
  if (session === null || code !== "" || answer !== null) {
    return (
      <div class="before">
        <header class="brand"><Logo /> RAP</header>
        <main id="main">
          {leaving ? <p role="status">Signing out…</p> : answer !== null && portOf(answer) !== ""
            ? <ToTerminal answer={answer} />
            : <OrConnect code={code}><SignIn key={code} code={code} answer={answer} why={why || (SIGN_IN_TO.get(here().page) ?? "")} done={enter} stay={session === null ? null : stay} /></OrConnect>}
          {!leaving && session === null && <EarlierSessions why={why} report={(warning) => setWhy(warning || SIGNED_OUT)} />}
        </main>
      </div>
    );
  }
  /** The stored key is deleted without waiting for the cluster, so that closing the tab early cannot keep it. */
  const leave = async (next = "") => {
    go(href("")); // the next one begins at the beginning
    setLeaving(true);
    const stored = await load().catch(() => undefined); // Another tab may have signed in again.
    const [warning] = await Promise.all([revokeDevices([session, stored]), signOut(SIGNED_OUT)]);
    setLeaving(false);
    if (warning !== "") {
      setWhy(next === "" ? warning : `You are still signed in at your identity provider. ${warning}`);
    } else if (next !== "") {
      location.assign(next);
    }
  };
  /** Another tab may have replaced the refused key with the next user's, which must stay. */
  const refused = async (said: string) => {
    const stored = await load().catch(() => undefined);
    stored !== undefined && deviceId(stored.device) !== deviceId(session.device) ? location.reload() : await signOut(said);
  };
  readFor(session, refused); // before anything below asks
  return (
    <Here.Provider value={{ session, signOut: leave }}>
      <Confirming session={session}>
        <WithDecisions><Console session={session} warning={renewalWarning} /></WithDecisions>
      </Confirming>
    </Here.Provider>
  );
}

const Connect = lazyPage("client", "Connect");
const ConfirmPage = lazyPage("confirm", "ConfirmPage");

/** The client download page needs no session, because an invited user may want to use the invite code for the client. */
function OrConnect({ code, children }: { code: string; children: ComponentChildren }) {
  return useAddress().page === "connect"
    ? <><p class="elsewhere"><a href={href("")}>Sign in with this browser instead</a></p><Connect code={code} /></>
    : <>{children}<p class="elsewhere"><a href={href("connect")}>{code === "" ? "Download the client" : "Use this invite with the client instead"}</a></p></>;
}

type Over = "palette" | "help" | "account" | null;

function Console({ session, warning }: { session: Session; warning: string }) {
  const { page, id } = useAddress();
  const person = usePerson();
  const [over, setOver] = useState<Over>(null);
  const openPalette = useCallback(() => setOver("palette"), []);
  const openHelp = useCallback(() => setOver("help"), []);
  const close = () => setOver(null);
  useShortcuts(openPalette, openHelp);
  useEffect(() => void keep({ ...session, person }).catch(() => undefined), [JSON.stringify(person)]); // the next visit begins with it
  const row = page === "" ? menuFor(person)[0]?.tabs[0] : PAGES.find((p) => p.path === page);
  const position = { at: row?.parent ?? row?.path ?? page, badges: useBadges() };
  const Shown = page === "open" ? OpenPage : page === "confirm" ? ConfirmPage : id === "" ? row?.page : row?.one ?? row?.page;
  const main = useArrival([id, row?.name ?? (page === "confirm" ? "Confirm access" : "Page not found"), session.device.clusterName].filter((part) => part !== "").join(" · "));
  return (
    <div class="console">
      <a class="skip" href="#main" onClick={(e) => { e.preventDefault(); main.current?.focus(); }}>Skip to content</a>
      <Navigation {...position} openPalette={openPalette} openAccount={() => setOver("account")} />
      <main id="main" ref={main} tabIndex={-1}>
        <Tabs {...position} />
        <NoMajority />
        {warning !== "" && <p class="banner" role="status"><Words text={warning} /></p>}
        {Shown === undefined
          ? <Empty alone title="Page not found"><a href={href("")}>Go to the home page</a></Empty>
          : <Shown key={`${page}/${id}`} />}
      </main>
      {over === "palette" && <Palette close={close} />}
      {over === "help" && <Help close={close} />}
      {over === "account" && <Account close={close} />}
    </div>
  );
}

/** Another page: its title, and for those who hear or type it, its beginning. */
function useArrival(title: string) {
  const main = useRef<HTMLElement>(null);
  const first = useRef(true);
  useEffect(() => {
    document.title = title;
    if (!first.current) {
      scrollTo(0, 0);
      main.current!.focus({ preventScroll: true });
      void lookAgain();
    }
    first.current = false;
  }, [title]);
  return main;
}

function useBadges(): Badges {
  const answers = useReads({ cluster: optional(reads.cluster), waiting: optional(reads.waiting), alerts: optional(reads.alerts("open")) });
  if (answers === null || answers instanceof Problem) {
    return {};
  }
  const open = (answers.alerts?.items ?? []).filter((a) => a.kind !== "host_waits" && a.kind !== "access_request");
  return {
    nodes: { count: answers.cluster?.pending_requests_count ?? 0, bad: false },
    access: { count: answers.waiting?.items.length ?? 0, bad: false },
    alerts: { count: open.length, bad: open.some((a) => a.severity === "bad") },
  };
}

interface Kept {
  session: Session | null;
  why: string; // it is gone
}

/** What this browser has kept, unless its person left. */
export async function kept(): Promise<Kept> {
  const session = (await load().catch(() => undefined)) ?? null;
  if (session !== null && isIdle()) {
    await retireKey();
    return { session: null, why: IDLE };
  }
  return { session, why: "" };
}
