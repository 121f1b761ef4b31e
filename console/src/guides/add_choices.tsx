/** The choices of the Add menu. */
import { useLayoutEffect, useRef } from "preact/hooks";
import { go, href } from "../base/address";
import { FormDialog } from "../forms/dialog";
import type { Form } from "../forms/form";
import { createResource } from "../forms/resource";
import { inviteUser } from "../forms/invite";
import { useDialogs } from "../parts/deciding";
import { usePerson } from "../parts/signed_in";
import { useChoice } from "./checklist";
import { addHost } from "./host";
import { addDatabase, addKubernetes, addWebApplication } from "./service";

const CHOICES: [name: string, detail: string, form: Form][] = [
  ["Host", "A server that users reach with SSH", addHost],
  ["Database", "PostgreSQL, MySQL or MariaDB", addDatabase],
  ["Web application", "An internal site", addWebApplication],
  ["Kubernetes", "A cluster that users reach with kubectl", addKubernetes],
  ["User", "An invite link", inviteUser],
  ["Other resource", "A desktop, or any TCP service", createResource()],
];

const ARROWS: Record<string, number> = { ArrowDown: 1, ArrowUp: -1 };

export function AddChoices({ close }: { close: () => void }) {
  const { show } = useDialogs();
  const { can } = usePerson();
  const [isDismissed, setDismissed] = useChoice("dismissed");
  const list = useRef<HTMLUListElement>(null);
  useLayoutEffect(() => {
    const menu = list.current!.closest(".add-menu")!;
    const leave = (e: Event) => menu.contains(e.target as Node) || close();
    list.current!.querySelector("button")!.focus();
    ["pointerdown", "focusin"].forEach((name) => addEventListener(name, leave));
    return () => ["pointerdown", "focusin"].forEach((name) => removeEventListener(name, leave));
  }, []);
  const move = (e: KeyboardEvent) => {
    if (e.key in ARROWS) {
      e.preventDefault();
      const buttons = [...list.current!.querySelectorAll("button")];
      buttons.at((buttons.indexOf(e.target as HTMLButtonElement) + ARROWS[e.key]!) % buttons.length)!.focus();
    }
  };
  return (
    <ul ref={list} aria-label="Add" onKeyDown={move}>
      {CHOICES.filter(([, , form]) => can.includes(form.method)).map(([name, detail, form]) => (
        <li key={name}><button type="button" onClick={() => { close(); show(<FormDialog form={form} />); }}>{name} <span class="note">{detail}</span></button></li>
      ))}
      {isDismissed && <li class="apart"><button type="button" onClick={() => { close(); setDismissed(false); go(href("")); }}>Show the checklist</button></li>}
    </ul>
  );
}
