/** Where one can go: at the side of a screen, at the bottom of a phone. Who may not see a page is not shown its name. */
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { optional, reads } from "../api/reads";
import { href } from "../base/address";
import { pagesFor, type PageRow } from "../pages";
import { Icon } from "./icons";
import { usePerson, useSession } from "./signed_in";
import { markOf, State } from "./state";

export type Badges = Record<string, { count: number; bad: boolean }>;

interface Props {
  at: string; // the page's path
  badges: Badges;
  openPalette: () => void;
  openAccount: () => void;
}

const SECTIONS = ["", "Cluster", "Access", "Monitoring", "Account"] as const;

function Place({ row, at, badge }: { row: PageRow; at: string; badge: Badges[string] | undefined }) {
  return (
    <a href={href(row.path)} aria-current={at === row.path ? "page" : undefined}>
      <Icon name={row.icon} />
      <span class="name">{row.name}</span>
      {badge !== undefined && badge.count > 0 && <span class={`badge ${badge.bad ? "bad" : ""}`}>{badge.count}</span>}
    </a>
  );
}

export function Navigation({ at, badges, openPalette, openAccount }: Props) {
  const person = usePerson();
  const pages = pagesFor(person);
  const account = (
    <button type="button" class="account" onClick={openAccount}>
      <Icon name="person" /><span><strong>{person.login}</strong><span class="note">{person.roles.join(", ")}</span></span>
    </button>
  );
  return (
    <>
      <header class="top"><ThisCluster />{account}</header>
      <nav class="side" aria-label="Pages">
        <ThisCluster />
        <button type="button" class="jump" onClick={openPalette}>
          <Icon name="search" /> Search <kbd>Ctrl K</kbd>
        </button>
        <div class="all-pages">
          {SECTIONS.map((section) => {
            const rows = pages.filter((p) => p.section === section);
            return rows.length === 0 ? null : (
              <div key={section} class="pages">
                {section !== "" && <p>{section}</p>}
                {rows.map((p) => <Place key={p.path} row={p} at={at} badge={badges[p.path]} />)}
              </div>
            );
          })}
        </div>
        {account}
      </nav>
      <nav class="bar" aria-label="Main pages">
        {pages.filter((p) => p.bar).map((p) => <Place key={p.path} row={p} at={at} badge={badges[p.path]} />)}
        <button type="button" onClick={openPalette}><Icon name="more" /><span class="name">More</span></button>
      </nav>
    </>
  );
}

/** Which cluster this is, never in doubt, and how it is. Whoever only works here sees its name. */
function ThisCluster() {
  const { session } = useSession();
  const answers = useReads({ cluster: optional(reads.cluster) });
  const known = answers === null || answers instanceof Problem ? null : answers.cluster;
  return (
    <a class="cluster" href={href("")}>
      <Logo />
      <span><strong>{session.device.clusterName}</strong><span class="note">{known?.region}</span></span>
      {known !== null && <State of={markOf(known.health)} label={known.health.replace("_", " ")} />}
    </a>
  );
}

/** Three hosts that reach each other. */
export const Logo = () => (
  <svg class="logo" viewBox="0 0 24 24" aria-hidden="true">
    <path d="M12 5 5 18h14z" /><circle cx="12" cy="5" r="3.2" /><circle cx="5" cy="18" r="3.2" /><circle cx="19" cy="18" r="3.2" />
  </svg>
);
