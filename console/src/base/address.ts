/** Where somebody is, all of it in the address: #/nodes/db-fra-07?health=unwell. A link shows others the same. The cluster is the
 * host, and the path above the page, for each authority serves its own one. */
import { useLayoutEffect, useState } from "preact/hooks";

export interface Address {
  page: string; // "" for the first one
  id: string; // of one thing there; "" for all of them
  filters: URLSearchParams;
}

function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part; // somebody typed it
  }
}

export function parse(hash: string): Address {
  const [path = "", query = ""] = hash.replace(/^#\/?/, "").split("?");
  const [page = "", ...id] = path.split("/").map(decode);
  return { page, id: id.join("/"), filters: new URLSearchParams(query) };
}

export const here = (): Address => parse(location.hash);

export function href(page: string, id = "", filters: Record<string, string> = {}): string {
  const path = [page, id].filter((part) => part !== "").map(encodeURIComponent).join("/");
  const query = new URLSearchParams(Object.entries(filters).filter(([, value]) => value !== "")).toString();
  return `#/${path}${query === "" ? "" : `?${query}`}`;
}

export const go = (to: string): void => void (location.hash = to);

export const filter = (name: string): string => here().filters.get(name) ?? "";

/** A filter of this page. Setting one makes no new step for the Back button. */
export function useFilter(name: string): [string, (value: string) => void] {
  const set = (value: string) => {
    const { page, id, filters } = here();
    location.replace(href(page, id, { ...Object.fromEntries(filters), [name]: value }));
  };
  return [filter(name), set];
}

/** For the one who draws everything: it is drawn again wherever somebody goes. */
export function useAddress(): Address {
  const [address, setAddress] = useState(here);
  useLayoutEffect(() => { // useEffect would miss a change before the first paint.
    const moved = () => setAddress(here());
    addEventListener("hashchange", moved);
    return () => removeEventListener("hashchange", moved);
  }, []);
  return address;
}

/** What a provider of a company's sign-in sends somebody back with. */
export interface Answer {
  state: string;
  code: string;
  why: string; // there is no code
}

export function takeAnswer(): Answer | null {
  const q = new URLSearchParams(location.search);
  const part = (name: string) => q.get(name) ?? "";
  if (part("state") === "") {
    return null;
  }
  history.replaceState(null, "", location.pathname);
  return { state: part("state"), code: part("code"), why: part("error_description") || part("error") };
}

const OPENING = "rap-opening";

/** Null where the browser stores nothing for sites. */
function ofThisTab(): Storage | null {
  try {
    return sessionStorage;
  } catch {
    return null;
  }
}

/** An internal page sent somebody here to be signed in (src/admin/server/web_proxy/gate.h). What stands behind # is that page's. The tab remembers where
 * they want to go, for signing in may lead elsewhere first. */
export function takeOpening(): void {
  const { open, ...rest } = Object.fromEntries(new URLSearchParams(location.search));
  if (open !== undefined) {
    const to = href("open", open, { ...rest, part: location.hash.slice(1) });
    history.replaceState(null, "", location.pathname + to);
    ofThisTab()?.setItem(OPENING, to);
  } else if (here().page === "approve") { // `rap login` sent the visitor.
    ofThisTab()?.setItem(OPENING, href("approve"));
  } else if (here().page === "confirm") {
    ofThisTab()?.setItem(OPENING, location.hash);
  }
}

/** Once. */
export function opening(): string | null {
  const to = ofThisTab()?.getItem(OPENING) ?? null;
  ofThisTab()?.removeItem(OPENING);
  return to;
}

/** A one-time code may come in the address, after #: browsers keep that part to themselves. */
export function takeCode(): string {
  const code = new URLSearchParams(location.hash.slice(1)).get("code") ?? "";
  if (code !== "") {
    history.replaceState(null, "", location.pathname);
  }
  return code;
}
