/** Sends a change. If the API requires step-up authentication, prompts for a factor and sends the change again. */
import { createContext, type ComponentChildren } from "preact";
import { useCallback, useContext, useRef, useState } from "preact/hooks";
import { call, dryRun, type Confirm, type Method } from "../api/call";
import { asProblem, isUnanswered, Problem } from "../api/problem";
import type { Factor, Page } from "../api/types";
import type { Session } from "../keys/keep";
import { useSession } from "../parts/signed_in";
import { TouchDialog, wantsCode, type Prompt } from "./touch_dialog";

/** As call(), for the user who is signed in. */
export type Act = <T>(method: Method, target: string, what?: object) => Promise<T>;

type Ask = <T>(about: Pick<Prompt, "title" | "effects" | "factors" | "needsCode">, send: (confirm: Confirm) => Promise<T>) => Promise<T>;
const Asking = createContext<Ask>(() => Promise.reject(new Problem("page", "You are not signed in.")));

/** The confirmation failed, and the prompt stays open for another attempt. */
const AGAIN = ["touch_needed", "touch_wrong", "rate_limited", "passkey", "code"];
/** These errors reveal nothing about an earlier attempt. */
const UNDECIDED = [...AGAIN, "cancelled", "no_quorum", "not_leader", "busy"];

/** `title` names the change in the imperative, such as "Add a passkey". The prompt shows it with the effects.
 * A change whose answer was lost is repeated with its Idempotency-Key, so the cluster applies it at most once and returns the first result. */
export function useAct(title: string, effects: string[] = []): Act {
  const ask = useContext(Asking);
  const { device } = useSession().session;
  const lost = useRef<{ request: string; id: string; wasConfirmed: boolean } | null>(null);
  return async <T,>(method: Method, target: string, what?: object): Promise<T> => {
    const request = JSON.stringify([method, target, what]);
    const earlier = () => (lost.current?.request === request ? lost.current : null);
    const attempt = async (confirm?: Confirm): Promise<T> => {
      const id = earlier()?.id ?? crypto.randomUUID();
      try {
        const answer = await call<T>(device, method, target, what, confirm, id);
        lost.current = null;
        return answer;
      } catch (e) {
        const problem = asProblem(e);
        if (isUnanswered(problem)) {
          lost.current = { request, id, wasConfirmed: confirm !== undefined };
        } else if (!UNDECIDED.includes(problem.code) || (problem.code === "touch_needed" && confirm === undefined)) {
          lost.current = null;
        }
        throw e;
      }
    };
    const isConfirmedRetry = earlier()?.wasConfirmed === true;
    let needsCode = false;
    if (!isConfirmedRetry) {
      try {
        return await attempt();
      } catch (e) {
        if (asProblem(e).code !== "touch_needed") {
          throw e;
        }
        needsCode = wantsCode(asProblem(e));
      }
    }
    // The dry run reports a refusal before the prompt. It would also refuse a change that was already applied.
    const [{ items: factors }] = await Promise.all([call<Page<Factor>>(device, "GET", "/v1/factors"), isConfirmedRetry || dryRun(device, method, target, what)]);
    return ask({ title, effects, factors, needsCode }, attempt);
  };
}

export function Confirming({ session, children }: { session: Session; children: ComponentChildren }) {
  const [prompt, setPrompt] = useState<Prompt & { id: string } | null>(null);
  const before = useRef<Promise<unknown>>(Promise.resolve()); // Prompts open one after the other.
  const ask: Ask = useCallback(<T,>(about: Parameters<Ask>[0], attempt: (confirm: Confirm) => Promise<T>) => {
    const open = () => new Promise<T>((resolve, reject) => {
      let [isCancelled, isSent] = [false, false];
      const send = async (confirm: Confirm) => {
        try {
          resolve(await attempt(async (words) => {
            const headers = await confirm(words);
            if (isCancelled) {
              throw new Problem("cancelled", "You already cancelled this change."); // The passkey answered late.
            }
            isSent = true;
            return headers;
          }));
        } catch (e) {
          if (AGAIN.includes(asProblem(e).code) || wantsCode(asProblem(e))) {
            throw e;
          }
          reject(e);
        } finally {
          isSent = false;
        }
        isCancelled || setPrompt(null);
      };
      const cancel = () => {
        if (!isSent) { // A confirmed request cannot be recalled.
          isCancelled = true;
          setPrompt(null);
          reject(new Problem("cancelled", "You cancelled the verification, so the change was not sent."));
        }
      };
      setPrompt({ ...about, id: crypto.randomUUID(), send, cancel });
    });
    const answer = before.current.then(open);
    before.current = answer.catch(() => undefined);
    return answer;
  }, []);
  return (
    <Asking.Provider value={ask}>
      {children}
      {prompt !== null && <TouchDialog key={prompt.id} session={session} prompt={prompt} />}
    </Asking.Provider>
  );
}
