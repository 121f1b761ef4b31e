/** Who may use this resource, and why? */
import { reads } from "../api/reads";
import type { Who } from "../api/types";
import { here, href } from "../base/address";
import { count, duration, until } from "../base/format";
import { Empty, Head, With } from "../parts/page";
import { Table } from "../parts/table";

/** A person may be there by several grants. */
const people = (all: Who[]): number => new Set(all.map((w) => w.login)).size;

const conditions = (w: Who): string => [w.access_rules != null && `only to ${w.access_rules}`, w.approval === true && "approval required", w.hours,
  w.expires_at != null && `expires in ${duration(until(w.expires_at))}`].filter(Boolean).join(", ") || "no conditions";

export function WhoMay() {
  const { id } = here();
  return (
    <With reads={{ who: reads.who(id) }}>
      {({ who: { items, next_cursor } }) => (
        <>
          <p class="path"><a href={href("resources")}>Resources</a></p>
          <Head title={`Access to ${id}`} command={`rap grant who ${id}`}>{count(people(items), "user")}{next_cursor !== null && " shown"}.</Head>
          <Table label={`Access to ${id}`} rows={items} id={(w) => `${w.login} ${w.grant_id}`}
            empty={<Empty title="No user has access" command={`rap grant create --user NAME --resource ${id}`}>Create a grant to give a user access.</Empty>} columns={[
              { name: "User", cell: (w) => <strong>{w.login}</strong>, under: (w) => `${w.team_name ?? "direct grant"}, ${conditions(w)}` },
              { name: "Granted through", wide: true, cell: (w) => w.team_name == null ? "direct grant" : <a href={href("teams", w.team_name)}>{w.team_name}</a> },
              { name: "Resource", wide: true, cell: (w) => w.resource_name },
              { name: "Conditions", wide: true, cell: conditions },
              { name: "SSH accounts", end: true, cell: (w) => w.ssh_logins },
            ]} />
        </>
      )}
    </With>
  );
}
