/** Shows a guide once it is downloaded. The page around it does not wait. */
import type { ComponentType } from "preact";
import { useEffect, useState } from "preact/hooks";
import { asProblem, Problem } from "../api/problem";
import { loadBundle } from "../parts/lazy_page";
import { Trouble } from "../parts/trouble";

type Name = "AddChoices" | "ChecklistSteps" | "ReadOnlyWarning" | "SinglePoints";
type Guide = ComponentType<{ close: () => void }>;

const load = async (name: Name): Promise<Guide> =>
  name === "AddChoices" ? (await loadBundle("guides"))[name] : name === "SinglePoints" ? (await loadBundle("monitoring"))[name]
    : (await loadBundle("setup"))[name];

export function LazyPart({ name, close = () => undefined }: { name: Name; close?: () => void }) {
  const [loaded, setLoaded] = useState<{ Part: Guide } | Problem | null>(null);
  useEffect(() => void load(name).then((Part) => setLoaded({ Part }), (e: unknown) => setLoaded(asProblem(e))), [name]);
  return loaded === null || loaded instanceof Problem ? <Trouble problem={loaded} /> : <loaded.Part close={close} />;
}
