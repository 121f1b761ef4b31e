/** Who is granted things together? */
import { reads } from "../api/reads";
import { here, href } from "../base/address";
import { count } from "../base/format";
import { Empty, Head, With } from "../parts/page";
import { GuestMark, homeOf } from "../parts/peers";
import { Table } from "../parts/table";

export const Teams = () => (
  <With reads={{ teams: reads.teams }}>
    {({ teams: { items } }) => (
      <>
        <Head title="Teams" command="rap team list">{items.length > 0 && `${count(items.length, "team")}. `}A team's grants apply to all of its members.</Head>
        <Table label="Teams" rows={items} id={(t) => t.id} to={(t) => href("teams", t.name)}
          empty={<Empty title="No teams" command="rap team create NAME">Create a team to give several users access with one grant.</Empty>}
          columns={[
            { name: "Name", cell: (t) => <>{t.name}<GuestMark name={t.name} /></>, under: (t) => t.resources.join(", ") },
            { name: "Resources", cell: (t) => t.resources.join(", "), wide: true },
            { name: "Members", cell: (t) => t.members_count, end: true },
          ]} />
      </>
    )}
  </With>
);

export const TeamPage = () => (
  <With reads={{ team: reads.team(here().id) }}>
    {({ team: { name, resources, member_names, fed_by } }) => (
      <>
        <p class="path"><a href={href("teams")}>Teams</a></p>
        <Head title={name} command={`rap team show ${name}`}>
          {(fed_by ?? "") !== "" && `Members are synchronized from the identity provider ${fed_by}. `}
          {homeOf(name) !== null && `The peer ${homeOf(name)} manages the members. `}
          {resources.length === 0 ? "This team has no grants." : `Members have access to ${resources.join(", ")}.`}
        </Head>
        <Table label={`Members of ${name}`} rows={member_names ?? []} id={(login) => login}
          empty={<Empty title="No members" command={`rap team add ${name} USER`}>The team's grants apply to a new member immediately.</Empty>}
          columns={[{ name: "User", cell: (login) => login }]} />
      </>
    )}
  </With>
);
