/** Loads the files of bundles/ on first use, which keeps the first download of the console small. */
import type { ComponentType } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { asProblem, type Problem } from "../api/problem";
import { later } from "./later";
import { Loading, Refused } from "./page";

const BUNDLES = {
  access: () => import("../bundles/access"),
  account: () => import("../bundles/account"),
  activity: () => import("../bundles/activity"),
  audit: () => import("../bundles/audit"),
  client: () => import("../bundles/client"),
  cluster: () => import("../bundles/cluster"),
  confirm: () => import("../bundles/confirm"),
  grants: () => import("../bundles/grants"),
  guides: () => import("../bundles/guides"),
  monitoring: () => import("../bundles/monitoring"),
  node: () => import("../bundles/node"),
  nodes: () => import("../bundles/nodes"),
  organization: () => import("../bundles/organization"),
  resources: () => import("../bundles/resources"),
  rollouts: () => import("../bundles/rollouts"),
  setup: () => import("../bundles/setup"),
  users: () => import("../bundles/users"),
};
const PREFETCH_AFTER_MS = 1000;

type BundleName = keyof typeof BUNDLES;
type Bundle<B extends BundleName> = Awaited<ReturnType<(typeof BUNDLES)[B]>>;
type PropsOf<C> = C extends (props: infer Props) => unknown ? Props & object : never;
const loaded: { [B in BundleName]?: object } = {};

export async function loadBundle<B extends BundleName>(name: B): Promise<Bundle<B>> {
  // The browser would learn of the shared code only from the bundle, one round trip later. The build lists it in index.html.
  for (const link of document.querySelectorAll<HTMLLinkElement>("link[data-shared]:not([rel])")) {
    Object.assign(link, { href: `assets/${link.dataset.shared}`, rel: "modulepreload" });
  }
  return (loaded[name] = await later<object>(BUNDLES[name]())) as Bundle<B>;
}

/** Downloads the other bundles after a page is shown, so that the next page opens at once. A page reports its own failure. */
const prefetch = () => setTimeout(() => (Object.keys(BUNDLES) as BundleName[]).forEach((name) => void loadBundle(name).catch(() => undefined)), PREFETCH_AFTER_MS);

export type LazyPage<Props = object> = ComponentType<Props> & { preload?: () => Promise<unknown> };

export const lazyPage = <B extends BundleName, N extends keyof Bundle<B>>(bundle: B, name: N): LazyPage<PropsOf<Bundle<B>[N]>> =>
  Object.assign((props: object) => {
    const [pages, setPages] = useState(loaded[bundle] as Bundle<B> | undefined);
    const [problem, setProblem] = useState<Problem | null>(null);
    useLayoutEffect(() => void (pages ?? loadBundle(bundle).then(setPages).then(prefetch, (e: unknown) => setProblem(asProblem(e)))), []);
    const Page = pages?.[name] as ComponentType | undefined;
    return Page !== undefined ? <Page {...props} /> : problem !== null ? <Refused problem={problem} /> : <Loading />;
  }, { preload: () => loadBundle(bundle) });
