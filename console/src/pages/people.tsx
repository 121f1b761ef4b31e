/** Who is here, by which devices, and what may they do? */
import { codeFor, disableUser, enableUser, removeUser, revokeDevice } from "../api/acts";
import { optional, reads } from "../api/reads";
import type { Device, User } from "../api/types";
import { filter, here, href } from "../base/address";
import { count, duration, exact, until, word } from "../base/format";
import { Ago } from "../parts/ago";
import { Command } from "../parts/command";
import { ActButton } from "../parts/deciding";
import { Filters, Search } from "../parts/filters";
import { Empty, Head, Section, With } from "../parts/page";
import { Table } from "../parts/table";

const NEW = "rap user create NAME --grant RESOURCE";
const isDisabled = (u: User): boolean => u.status === "disabled";
const may = (u: User): string => [...u.roles, ...u.resources].join(", ") || "nothing yet";
const factor = (u: User): string => u.factor?.replace(",", ", ").replace("-", " ") ?? "none";

export function People() {
  const q = filter("q");
  return (
    <With reads={{ users: reads.users(q) }}>
      {({ users: { items, next_cursor } }) => (
        <>
          <Head title="People" command={q === "" ? "rap user list" : `rap user list --search ${word(q)}`}>
            {count(items.length, "person", "people")}{next_cursor !== null && " and more"}
            {items.some(isDisabled) && `, ${items.filter(isDisabled).length} of them disabled`}.
          </Head>
          <Filters><Search label="Name" /></Filters>
          <Table label="People" rows={items} id={(u) => u.id} to={(u) => href("people", u.login)}
            empty={<Empty title="Nobody is called so." command={NEW}>That prints a link for them.</Empty>} columns={[
              { name: "Name", cell: (u) => <>{u.login}{isDisabled(u) && <span class="note"> disabled</span>}</>, under: may },
              { name: "May", cell: may, wide: true },
              { name: "MFA", cell: factor },
              { name: "Devices", cell: (u) => u.devices.length, end: true },
            ]} />
          {items.length > 0 && <p class="foot">Somebody new? <Command text={NEW} /></p>}
        </>
      )}
    </With>
  );
}

export function PersonPage() {
  const { id } = here();
  return (
    <With reads={{ user: reads.user(id), devices: optional(reads.devices) }} missing={<NotFound name={id} />}>
      {({ user, devices }) => (
        <>
          <p class="path"><a href={href("people")}>People</a></p>
          <Head title={user.login} command={`rap user show ${user.login}`} acts={<>
            {isDisabled(user) ? <ActButton act={enableUser(user)} /> : <ActButton act={disableUser(user)} />}
            <ActButton act={removeUser(user)} />
          </>}>
            {isDisabled(user) ? "They can open nothing until somebody enables them." : user.roles.length + user.resources.length === 0 ? "They may use nothing yet." : `They may: ${may(user)}.`}
          </Head>
          <p>MFA factor: {factor(user)}.</p>
          <Devices of={user} all={(devices?.items ?? []).filter((d) => d.user_id === user.id)} />
          {(user.linked_accounts ?? []).length > 0 && (
            <p class="foot">Linked accounts that also log in as this user: {user.linked_accounts?.join(", ")}. <Command text={`rap user unlink ${user.login}`} /></p>
          )}
          <p class="foot">Another device, or a lost one? <Command text={codeFor(user)} /></p>
          <p class="foot"><a href={href("audit", "", { actor: user.login })}>What {user.login} did</a></p>
        </>
      )}
    </With>
  );
}

const NotFound = ({ name }: { name: string }) => (
  <Empty alone title={`Nobody is called ${name}.`} command="rap user list">
    They may have been removed. <a href={href("audit", "", { q: name })}>What the audit says</a>
  </Empty>
);

const Devices = ({ of: user, all }: { of: User; all: Device[] }) => (
  <Section title="Devices">
    <Table label={`Devices of ${user.login}`} rows={all} id={(d) => d.id}
      empty={<Empty title="They have not signed in yet." command={codeFor(user)}>The code lets them in once.</Empty>} columns={[
        { name: "Device", cell: (d) => <>{d.name}{d.trust_state === "revoked" && <span class="note"> revoked</span>}</>,
          under: (d) => (d.expires_at == null ? "" : `for ${duration(until(d.expires_at))}`) },
        { name: "Signed in", cell: (d) => <span title={exact(d.created_at)}><Ago at={d.created_at} /></span>, end: true },
        { name: "Decide", cell: (d) => (d.trust_state === "revoked" ? null : <ActButton act={revokeDevice(d)} />), end: true },
      ]} />
  </Section>
);
