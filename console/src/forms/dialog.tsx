/** The dialog of every form: enter the values, review the effects and the equivalent commands, confirm, and copy any secrets. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Act } from "../api/acts";
import { dryRun } from "../api/call";
import { asProblem, isUnanswered, Problem } from "../api/problem";
import { lookAgain, useReads, type Answers, type Reads } from "../api/read";
import { useAct } from "../factors/confirming";
import { Command } from "../parts/command";
import { ActButton, useDialogs } from "../parts/deciding";
import { Modal } from "../parts/modal";
import { usePerson, useSession } from "../parts/signed_in";
import { Trouble } from "../parts/trouble";
import { useDoing } from "../parts/use_doing";
import { useLeaveWarning } from "../parts/use_leave_warning";
import { Words } from "../parts/words";
import { Input, type Answer, type Field, type Form, type Layout, type Plan, type Secret, type Step } from "./form";
import { FieldInput } from "./inputs";
import { errorOf, furtherRefusals, inFormWords, placeRefusal } from "./refusal";
import { answersOf, requestOf } from "./request";

/** Opens a form. The dialog outlives the button, which may disappear when its list changes. */
export function FormButton({ form, primary = false, text }: { form: Form; primary?: boolean; text?: string }) {
  const { show } = useDialogs();
  return usePerson().can.includes(form.method) ? (
    <button type="button" class={primary ? "primary" : ""} aria-label={text ?? form.title} onClick={() => show(<FormDialog key={form.title} form={form} />)}>{text ?? form.button}</button>
  ) : null;
}

/** The button of an action without fields, for the users who may perform the action. */
export const PermittedAct = ({ act }: { act: Act }) => (usePerson().can.includes(act.name) ? <ActButton act={act} /> : null);

/** `answers` is the last successful result, so that a refresh that fails does not discard the input of a dialog. */
export function useLastAnswers(reads: Reads) {
  const reading = useReads(reads);
  const last = useRef<Answers<Reads> | null>(null);
  if (reading !== null && !(reading instanceof Problem)) {
    last.current = reading;
  }
  return { reading, answers: last.current };
}

/** `onClose` is for a dialog that is not opened with useDialogs().show(), such as one above another dialog. */
export function FormDialog({ form, onClose }: { form: Form; onClose?: () => void }) {
  const { show } = useDialogs();
  const person = usePerson();
  const { reading, answers } = useLastAnswers(form.reads);
  const isHeld = useRef(false); // Closing the dialog would lose a pending result or a secret, so Escape is ignored.
  const close = () => (onClose === undefined ? show(null) : onClose());
  const cancel = () => void (isHeld.current || close());
  return (
    <Modal label={form.title} look="form" close={cancel} ignoresBackdrop>
      <h2>{form.title}</h2>
      {answers !== null ? <Editor key={form.title} form={form} layout={form.layout(answers, person)} close={close} cancel={cancel} isHeld={isHeld} /> : (
        <>
          {reading instanceof Problem ? <Trouble problem={reading} /> : <p role="status">Loading…</p>}
          <div class="acts"><button type="button" onClick={close}>Close</button></div>
        </>
      )}
    </Modal>
  );
}

const CONTROL = ":is(input, select, textarea, button):enabled";

function Editor({ form, layout, close, cancel, isHeld }: { form: Form; layout: Layout; close: () => void; cancel: () => void; isHeld: { current: boolean } }) {
  const { device } = useSession().session;
  const { announce } = useDialogs();
  const { busy, run } = useDoing();
  const [current] = useState(layout.current); // A concurrent change to a field that the user leaves alone is not reverted.
  const [values, setValues] = useState({ ...current, ...layout.initial });
  const [checked, setChecked] = useState<string[]>([]); // The fields that show the errors which the browser detects.
  const [refusal, setRefusal] = useState<{ key?: string; problem?: Problem } | null>(null);
  const [plan, setPlan] = useState<Plan | null>(null);
  const [isUncertain, setUncertain] = useState(false);
  const [result, setResult] = useState<{ answers: Answer[]; secrets: Secret[] } | null>(null);
  const send = useAct(form.title, plan?.effects);
  useLeaveWarning(result === null ? plan !== null && (busy || isUncertain) : result.secrets.length > 0);
  const root = useRef<HTMLFormElement>(null);
  const focus = (selector: string) => {
    const element = root.current?.querySelector<HTMLElement>(selector);
    element?.closest("details")?.setAttribute("open", "");
    element?.focus();
    element?.closest(".field")?.scrollIntoView({ block: "nearest" });
  };
  useLayoutEffect(() => focus(`.stage-focus, .fields > .field ${CONTROL}, [type=submit]`), [plan]);
  useLayoutEffect(() => void (refusal !== null && focus(refusal.key === undefined ? ".refusal-focus" : `[data-key="${refusal.key}"] ${CONTROL}`)), [refusal]);

  const typed = (key: string) => (values[key] ?? "").trim();
  const fields = layout.fields(typed).filter((field) => field !== false);
  const [basic, advanced] = [fields.filter((field) => field.advanced !== true), fields.filter((field) => field.advanced)];
  const entered = Object.fromEntries(Object.entries(values).filter(([key, value]) => value !== current?.[key]));
  const localError = (field: Field) => errorOf(field, values[field.key] ?? "");
  const review = async () => {
    const invalid = [...basic, ...advanced].filter((field) => localError(field) !== undefined).map((field) => field.key);
    setChecked(invalid);
    if (invalid.length > 0) {
      return setRefusal({ key: invalid[0]! });
    }
    const check = (steps: Step[]) => dryRun(device, ...requestOf(steps));
    let planned: Plan | undefined;
    try {
      planned = await layout.plan(new Input(fields, values, current));
      if (planned.steps.length === 0) {
        throw new Problem("unchanged", "You have not changed any value.");
      }
      const warnings = await check(planned.steps);
      setPlan({ ...planned, warnings: [...new Set([...planned.warnings ?? [], ...warnings.map((text) => inFormWords(text, fields, values))])] });
    } catch (e) {
      const placed = placeRefusal(asProblem(e), fields, entered, planned?.steps);
      const further = placed.key === undefined || placed.problem.code === "too_large" ? "" : await furtherRefusals(asProblem(e), planned?.steps ?? [], check);
      setRefusal({ ...placed, problem: new Problem(placed.problem.code, placed.problem.message + further, placed.problem.more) });
    }
  };
  const apply = async (confirmed: Plan) => {
    const { steps } = confirmed;
    isHeld.current = true;
    try {
      const answers = answersOf(steps, await send<Answer>(...requestOf(steps)));
      const secrets = steps.flatMap((step, i) => step.secrets?.(answers[i]!) ?? []);
      isHeld.current = secrets.length > 0 || confirmed.showsSecrets === true;
      announce(confirmed);
      secrets.length > 0 || (confirmed.outcome ?? confirmed.next) !== undefined ? setResult({ answers, secrets }) : close();
    } catch (e) {
      isHeld.current = false;
      const placed = placeRefusal(asProblem(e), fields, entered, steps);
      setUncertain((before) => placed.key === undefined && (before || isUnanswered(placed.problem)));
      placed.key !== undefined && setPlan(null);
      setRefusal(placed);
    } finally {
      void lookAgain();
    }
  };
  const submit = (e: Event) => {
    e.preventDefault();
    void run(() => {
      setRefusal(null);
      return plan === null ? review() : apply(plan);
    });
  };
  const back = () => {
    setRefusal(null);
    setPlan(null);
  };
  const input = (field: Field) => {
    const { key } = field;
    const set = (value: string) => {
      setValues((all) => ({ ...all, [key]: value }));
      setRefusal((shown) => (shown?.key === key ? null : shown));
    };
    return (
      <FieldInput key={key} field={field} value={values[key] ?? ""} set={set} leave={() => (values[key] ?? "") !== "" && setChecked((all) => [...all, key])}
        error={(checked.includes(key) ? localError(field) : undefined) ?? (refusal?.key === key ? refusal.problem?.message : undefined)} />
    );
  };

  if (plan !== null && result !== null) {
    return <Result plan={plan} {...result} close={close} />;
  }
  return (
    <form ref={root} onSubmit={submit} noValidate>
      {plan === null ? (
        <div class="fields" inert={busy && refusal === null}>
          {basic.map(input)}
          {layout.note?.(typed)}
          {advanced.length > 0 && <details key="more"><summary>More options</summary>{advanced.map(input)}</details>}
        </div>
      ) : <Review plan={plan} />}
      <div class="acts">
        {refusal?.problem !== undefined && refusal.key === undefined && (
          <div class="refusal-focus" tabIndex={-1}>
            <Trouble problem={refusal.problem} />
            {isUncertain && <p class="hint">The change may have been applied. It is safe to try again here: the cluster applies it only once, and the console then shows any link or token.</p>}
          </div>
        )}
        {plan === null || isUncertain ? <button type="button" onClick={cancel}>{isUncertain ? "Close" : "Cancel"}</button>
          : <button type="button" disabled={busy} onClick={back}>Back</button>}
        <button key="submit" type="submit" class={plan?.danger === true ? "primary danger" : "primary"} aria-disabled={busy}>
          {plan === null ? (busy ? "Checking…" : "Continue") : busy ? "Applying…" : isUncertain ? "Try again" : form.verb}
        </button>
      </div>
    </form>
  );
}

const Review = ({ plan: { effects, warnings, steps } }: { plan: Plan }) => (
  <>
    <h3 class="stage-focus" tabIndex={-1}>Effects</h3>
    <ul class="effects">{effects.map((text) => <li key={text}>{text}</li>)}</ul>
    {warnings?.map((text) => <p key={text} class="banner"><Words text={text} /></p>)}
    <details class="commands">
      <summary>{steps.length === 1 ? "Equivalent command" : "Equivalent commands"}</summary>
      <Command wide text={steps.map((step) => step.command).join("\n")} />
    </details>
  </>
);

function Result({ plan, answers, secrets, close }: { plan: Plan; answers: Answer[]; secrets: Secret[]; close: () => void }) {
  const root = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    root.current!.focus({ preventScroll: true });
    root.current!.closest("dialog")?.scrollTo(0, 0);
  }, []);
  return (
    <div ref={root} class="stage-focus" tabIndex={-1}>
      {plan.outcome === undefined && <p>You {plan.did}. <Words text={plan.next} /></p>}
      <Secrets all={secrets} />
      {plan.outcome?.(answers, { close }) ?? (
        <div class="acts">{plan.followUp && <FormButton form={plan.followUp} />}<button type="button" class="primary" onClick={close}>Done</button></div>
      )}
    </div>
  );
}

export const Secrets = ({ all }: { all: Secret[] }) => all.length === 0 ? null : (
  <div class="secrets">
    {all.map(({ label, text, isCommand }) => (
      <div key={label}><h3><Words text={label} /></h3><Command wide text={text} noun={isCommand ? "command" : "text"} /></div>
    ))}
    <p class="hint">Select a value to copy it.{all.some((s) => s.isPublic !== true) && " The cluster stores only a hash, so the console cannot show the value again."}</p>
  </div>
);
