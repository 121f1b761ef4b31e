/** The teams, and the members of one team. */
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { reads } from "../api/reads";
import { filter, here, href } from "../base/address";
import { count, namedOrMore, TARGETS_MAX, word } from "../base/format";
import { useBulk } from "../forms/bulk_dialog";
import { FormButton, PermittedAct } from "../forms/dialog";
import { createGrant } from "../forms/grant";
import { addMembers, createTeam, deleteTeam, editTeam, removeMember, teamActions } from "../forms/team";
import { Filters, matches, NoMatch, Search } from "../parts/filters";
import { useHostNames } from "../parts/host_names";
import { Empty, Head, With } from "../parts/page";
import { GuestMark, homeOf } from "../parts/peers";
import { Table } from "../parts/table";
import { TeamGrants } from "./grants";

const targets = (names: string[], one: string): string => namedOrMore([...new Set(names)], one, names.length >= TARGETS_MAX);

export function Teams() {
  const select = useBulk(teamActions);
  const known = useReads({ teams: reads.teams });
  const name = useHostNames(known === null || known instanceof Problem ? [] : known.teams.items.flatMap((t) => t.resources));
  return (
    <With reads={{ teams: reads.teams }}>
      {({ teams: { items, next_cursor } }) => {
        const found = items.filter((t) => matches(filter("q"), t.name, ...t.resources.map(name)));
        return (
          <>
            <Head title="Teams" command="rap team list" acts={<FormButton primary form={createTeam} />}>
              {items.length > 0 && `${count(items.length, "team")}. `}A team's grants apply to all of its members.
            </Head>
            {items.length > 0 && <Filters shown={found.length} total={items.length}><Search label="Search teams" /></Filters>}
            <Table label="Teams" rows={found} byName partial={next_cursor !== null} select={select} id={(t) => t.id} to={(t) => href("teams", t.name)}
              empty={items.length > 0 ? <NoMatch noun="teams" />
                : <Empty title="No teams" command="rap team create NAME" acts={<FormButton form={createTeam} text="Create the first team" />}>Create a team to give several users access with one grant.</Empty>}
              columns={[
                { name: "Name", cell: (t) => <>{t.name}<GuestMark name={t.name} /></>, under: (t) => targets(t.resources.map(name), "grant") },
                { name: "Resources", cell: (t) => targets(t.resources.map(name), "grant"), wide: true },
                { name: "Members", cell: (t) => t.members_count, end: true },
              ]} />
          </>
        );
      }}
    </With>
  );
}

export const TeamPage = () => (
  <With reads={{ team: reads.team(here().id) }}
    missing={<Empty alone title={`Team ${here().id} not found`} command="rap team list">The team may have been deleted. <a href={href("teams")}>List all teams</a></Empty>}>
    {({ team }) => {
      const { name, resources, fed_by } = team;
      const members = team.member_names ?? [];
      const found = members.filter((login) => matches(filter("q"), login));
      const isLocal = homeOf(name) === null;
      return (
        <>
          <p class="path"><a href={href("teams")}>Teams</a></p>
          <Head title={name} command={`rap team show ${word(name)}`} acts={<>
            {isLocal && <FormButton form={addMembers(team)} />}
            <FormButton form={createGrant({ kind: "team", team: name })} />
            {isLocal && <FormButton form={editTeam(team)} />}
            {isLocal && <PermittedAct act={deleteTeam(team)} />}
          </>}>
            {(fed_by ?? "") !== "" && `Members are synchronized from the identity provider ${fed_by}. `}
            {!isLocal && `The peer ${homeOf(name)} manages the members. `}
            {resources.length === 0 ? "This team has no grants." : <>Members have access to <a href={href("grants", "", { q: name })}>{targets(resources, "resource")}</a>.</>}
          </Head>
          {members.length > 0 && <Filters shown={found.length} total={members.length}><Search label="Search members" /></Filters>}
          <Table label={`Members of ${name}`} rows={found} byName id={(login) => login}
            empty={members.length > 0 ? <NoMatch noun="members" />
              : <Empty title="No members" command={`rap team add ${word(name)} USER`}>The team's grants apply to a new member immediately.</Empty>}
            columns={[
              { name: "User", cell: (login) => <a href={href("people", login)}>{login}</a> },
              { name: "Actions", cell: (login) => isLocal && <PermittedAct act={removeMember(team, login)} />, end: true },
            ]} />
          {resources.length > 0 && <TeamGrants team={team} />}
        </>
      );
    }}
  </With>
);
