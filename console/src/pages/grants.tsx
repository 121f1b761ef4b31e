/** Who may use what, and on what conditions? */
import { deleteGrant } from "../api/acts";
import { reads, withFilters } from "../api/reads";
import type { Grant, Page, Session, Team } from "../api/types";
import { fullName } from "../api/ways";
import { here, href } from "../base/address";
import { count, duration, exact, listCommand, until, word } from "../base/format";
import { accountsHeading } from "../forms/accounts";
import { grantActions, sessionsOf } from "../forms/bulk";
import { useBulk } from "../forms/bulk_dialog";
import { FormButton, PermittedAct } from "../forms/dialog";
import { createGrant, editGrant, isEditable } from "../forms/grant";
import { reviewGrant } from "../forms/grant_review";
import { scopeOf } from "../forms/scope";
import { asGranted, conditions, rolesOf } from "../parts/conditions";
import { Filters, filtersOf, isFiltered, NoMatch, Search } from "../parts/filters";
import { useHostNames } from "../parts/host_names";
import { countRows, useLongList } from "../parts/long_list";
import { Empty, Head, Section, With } from "../parts/page";
import { usePerson } from "../parts/signed_in";
import { serverSort } from "../parts/sorting";
import { Table } from "../parts/table";

const WEEK_MS = 7 * 86_400_000;
const SORT_KEYS = { "Granted to": "subject", Resource: "resource", "Expires in": "expires" };
const KINDS: Record<string, string> = { team: "team", node: "root on this node", group: "node group" };

const endsSoon = (g: Grant): boolean => g.expires_at != null && until(g.expires_at) < WEEK_MS;

const terms = (g: Grant): string => conditions({ ...g, expires_at: null }); // The expiry has its own column.
const logins = (g: Grant): string => g.ssh_logins ?? (g.protocol === "ssh" ? "own name" : g.pattern != null && scopeOf(g, { protocol: "ssh" }) === "opens" ? "own name for SSH" : "");
const accounts = (g: Grant): string => [logins(g), ...rolesOf(g)].filter(Boolean).join("; ") || (g.kube_groups === "none" ? "no Kubernetes group" : "");

const targetOf = (g: Grant): string => fullName({ ...g, name: g.resource_name });

/** Returns the function that puts the name of its host into a grant. */
function useNamed(grants: Grant[]): (g: Grant) => Grant {
  const name = useHostNames(grants.map((g) => g.resource_name));
  return (g) => ({ ...g, resource_name: name(g.resource_name) });
}

export function Grants() {
  const filters = filtersOf("q");
  const [read, more] = useLongList(withFilters(reads.grants(""), { ...filters, sort: serverSort(SORT_KEYS) }));
  return (
    <With reads={{ grants: read, open: reads.open }}>
      {({ grants, grants: { items, next_cursor, total }, open }) => (
        <>
          <Head title="Grants" command={listCommand("grant", filters)} acts={<FormButton primary form={createGrant()} />}>
            {items.length === 0 ? "A grant gives a user or team access to a resource." : (
              <>
                {countRows(grants, "grant", filters)}.
                {next_cursor === null && items.some(endsSoon) && ` ${count(items.filter(endsSoon).length, "grant expires", "grants expire")} within a week.`}
              </>
            )}
          </Head>
          {(items.length > 0 || isFiltered(filters)) && <Filters shown={items.length} total={total}><Search label="Search grants" /></Filters>}
          <GrantTable grants={items} open={open.items} isSearch={isFiltered(filters)} />
          {more(grants)}
        </>
      )}
    </With>
  );
}

/** The grant that an alert names. */
export const GrantPage = () => (
  <With reads={{ grant: reads.grant(here().id), open: reads.open }}
    missing={<Empty alone title="Grant not found" command="rap grant list">The grant may have been revoked. <a href={href("grants")}>List all grants</a></Empty>}>
    {({ grant, open }) => (
      <>
        <p class="path"><a href={href("grants")}>Grants</a></p>
        <Head title={`Grant for ${grant.subject_name}`} command={`rap grant list ${word(grant.name ?? grant.id)}`} />
        <GrantTable grants={[grant]} open={open.items} isSearch={false} />
      </>
    )}
  </With>
);

function Actions({ of: g, named, sessions }: { of: Grant; named: Grant; sessions: Session[] }) {
  const mayEdit = isEditable(g, usePerson());
  return (
    <span class="pair short">
      {mayEdit && g.unreviewed === true && <FormButton form={reviewGrant(g)} />}
      {mayEdit && <FormButton form={editGrant(g)} />}
      <PermittedAct act={deleteGrant(named, sessions)} />
    </span>
  );
}

function GrantTable({ grants, open, isSearch }: { grants: Grant[]; open: Session[]; isSearch: boolean }) {
  const select = useBulk(grantActions);
  const named = useNamed(grants);
  const target = (g: Grant) => targetOf(named(g));
  return (
    <Table label="Grants" rows={grants} sortKeys={SORT_KEYS} select={select} id={(g) => g.id}
      empty={isSearch ? <NoMatch noun="grants" />
        : <Empty title="No grants" command="rap grant create --user NAME --resource R" acts={<FormButton form={createGrant()} text="Create the first grant" />}>Create a grant to give a user access to a resource.</Empty>}
      columns={[
        { name: "Granted to", cell: (g) => <><strong>{g.subject_name}</strong> <span class="note">{KINDS[g.subject_kind]}</span></>,
          under: (g) => `${target(g)}${asGranted(g)}, ${conditions(g)}` },
        { name: "Resource", cell: (g) => <>{target(g)}{g.name != null && <div class="note">grant {g.name}</div>}</>, wide: true },
        { name: accountsHeading(grants), cell: accounts, wide: true },
        { name: "Conditions", cell: terms, wide: true },
        { name: "Expires in", cell: (g) => <End of={g} />, wide: true, end: true },
        { name: "Actions", end: true, cell: (g) => <Actions of={g} named={named(g)} sessions={sessionsOf(g, open)} /> },
      ]} />
  );
}

/** The grants of one team, for its page. */
export function TeamGrants({ team }: { team: Team }) {
  const [read, more] = useLongList(withFilters(reads.grants(""), { team: team.id, sort: "resource" }));
  return (
    <With reads={{ grants: read }}>
      {({ grants }) => (
        <Section title="Grants">
          <TeamGrantTable team={team} grants={grants} />
          {more(grants)}
        </Section>
      )}
    </With>
  );
}

function TeamGrantTable({ team, grants }: { team: Team; grants: Page<Grant> }) {
  const named = useNamed(grants.items);
  return (
    <Table label={`Grants of ${team.name}`} rows={grants.items.filter((g) => g.subject_id === team.id)} partial={grants.next_cursor !== null} id={(g) => g.id} columns={[
      { name: "Resource", cell: (g) => targetOf(named(g)), under: (g) => `${g.ssh_logins == null && rolesOf(g).length === 0 ? "" : `${accounts(g)}: `}${conditions(g)}` },
      { name: accountsHeading(grants.items), cell: accounts, wide: true },
      { name: "Conditions", cell: conditions, wide: true },
      { name: "Actions", end: true, cell: (g) => <Actions of={g} named={named(g)} sessions={[]} /> },
    ]} />
  );
}

const End = ({ of: g }: { of: Grant }) => g.expires_at == null ? <span class="note">never</span>
  : <span class={endsSoon(g) ? "soon" : ""} title={exact(g.expires_at)}>{duration(until(g.expires_at))}</span>;
