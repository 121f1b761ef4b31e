/** The list of users. */
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { optional, reads, withFilters } from "../api/reads";
import type { User } from "../api/types";
import { href } from "../base/address";
import { listCommand, named, namedOrMore, TARGETS_MAX, TEAM_TARGETS_MAX } from "../base/format";
import { userActions } from "../forms/bulk";
import { useBulk } from "../forms/bulk_dialog";
import { FormButton } from "../forms/dialog";
import { inviteUser } from "../forms/invite";
import { createRule } from "../forms/service_account";
import { ORGANIZATION_ROLES, PERMISSIONS } from "../forms/user";
import { Ago } from "../parts/ago";
import { Filters, filtersOf, NoMatch, Search, ValueFilter } from "../parts/filters";
import { useHostNames } from "../parts/host_names";
import { countRows, useLongList } from "../parts/long_list";
import { Head, With } from "../parts/page";
import { GuestMark } from "../parts/peers";
import { usePerson } from "../parts/signed_in";
import { serverSort } from "../parts/sorting";
import { Table } from "../parts/table";
import { useHasPlatforms } from "./job_rules";

export const isDisabled = (u: User): boolean => u.status === "disabled";
export const isBlocked = (u: User): boolean => u.disabled_by?.includes("scim") === true;
export const isInvited = (u: User): boolean => u.state === "invited";
const status = (u: User): string => (isBlocked(u) ? "disabled by SCIM" : u.state ?? u.status ?? "");

/** The cluster deletes the device of a login some time after the login ends. */
export const lastLogin = (u: User) => u.last_login_at != null ? <Ago at={u.last_login_at} /> : !isInvited(u) && <span class="note">none recently</span>;
export const privileges = (u: User): string[] => (u.reviewer === true ? [...u.roles, "reviewer"] : u.roles);
export const factor = (u: User): string => u.factor?.replace(",", ", ").replace("-", " ") ?? "none";
const targetsOf = (u: User): string[] => [...new Set([...u.resources, ...u.team_resources ?? []])];
const grants = (u: User, name: (target: string) => string): string => namedOrMore([...new Set(targetsOf(u).map(name))], "grant",
  u.resources.length >= TARGETS_MAX || (u.team_resources ?? []).length >= TEAM_TARGETS_MAX);
const teams = (u: User): string => named(u.team_names ?? [], "team");

/** The page does not wait for the teams. */
function TeamFilter() {
  const answers = useReads({ teams: optional(reads.teams) });
  return <ValueFilter name="team" all="All teams" values={answers instanceof Problem ? [] : answers?.teams?.items.map((t) => t.name) ?? []} />;
}

const SORT_KEYS = { Name: "name", Status: "status", Added: "created" };

export function Users() {
  const filters = filtersOf("q", "team", "role", "status");
  const [read, more] = useLongList(withFilters(reads.users(""), { ...filters, sort: serverSort(SORT_KEYS) }));
  const seesCluster = usePerson().can.includes("cluster.show");
  const hasPlatforms = useHasPlatforms();
  const select = useBulk(userActions);
  const known = useReads({ users: read });
  const name = useHostNames(known === null || known instanceof Problem ? [] : known.users.items.flatMap(targetsOf));
  return (
    <With reads={{ users: read }} missing={<><Head title="Users" /><NoMatch noun="users" /></>}>
      {({ users, users: { items, next_cursor, total } }) => (
        <>
          <Head title="Users" command={listCommand("user", filters)} acts={<>{hasPlatforms && <FormButton form={createRule()} />}<FormButton primary form={inviteUser} /></>}>
            {countRows(users, "user", filters)}
            {next_cursor === null && items.some(isDisabled) && `, ${items.filter(isDisabled).length} disabled`}
            {next_cursor === null && items.some(isInvited) && `, ${items.filter(isInvited).length} invited`}.
          </Head>
          <Filters shown={items.length} total={total}>
            <Search label="Search users" />
            <div class="values">
              <TeamFilter />
              <ValueFilter name="role" all="All roles" values={Object.keys(PERMISSIONS).filter((role) => seesCluster || ORGANIZATION_ROLES.includes(role))} />
              <ValueFilter name="status" all="Any status" values={["active", "invited", "disabled"]} />
            </div>
          </Filters>
          <Table label="Users" rows={items} sortKeys={SORT_KEYS} select={select} id={(u) => u.id} to={(u) => href("people", u.login)} empty={<NoMatch noun="users" />} columns={[
            { name: "Name", cell: (u) => <>{u.login}<GuestMark name={u.login} />{u.display_name != null && <div class="note">{u.display_name}</div>}</>,
              under: (u) => [status(u) !== "active" && status(u), ...privileges(u), teams(u)].filter(Boolean).join(", ") },
            { name: "Roles", cell: (u) => privileges(u).join(", "), wide: true },
            { name: "Teams", cell: teams, wide: true },
            { name: "Grants", cell: (u) => grants(u, name), wide: true },
            { name: "MFA", cell: factor, wide: true },
            { name: "Status", cell: (u) => (isDisabled(u) ? <strong>{status(u)}</strong> : status(u)), wide: true },
            { name: "Last login", cell: lastLogin },
            { name: "Added", cell: (u) => u.created_at != null && <Ago at={u.created_at} />, wide: true, tight: true },
          ]} />
          {more(users)}
        </>
      )}
    </With>
  );
}
