/** Who is here, by which devices, and what may they do? */
import { codeFor, disableUser, enableUser, removeUser, revokeDevice } from "../api/acts";
import { optional, reads } from "../api/reads";
import type { Device, User } from "../api/types";
import { filter, here, href } from "../base/address";
import { count, duration, exact, number, until, word } from "../base/format";
import { Ago } from "../parts/ago";
import { Command } from "../parts/command";
import { ActButton } from "../parts/deciding";
import { Choice, Filters, matches, Search } from "../parts/filters";
import { Empty, Head, Section, With } from "../parts/page";
import { GuestMark, homeOf } from "../parts/peers";
import { Table, type Column } from "../parts/table";

const NEW = "rap user create NAME --grant RESOURCE";
const isDisabled = (u: User): boolean => u.status === "disabled";
const may = (u: User): string => [...u.roles, ...u.resources].join(", ") || "none";
const factor = (u: User): string => u.factor?.replace(",", ", ").replace("-", " ") ?? "none";

const View = () => <Choice name="view" label="View" options={[["", "Users"], ["devices", "Devices"]]} />;

export const People = () => (filter("view") === "devices" ? <DeviceList /> : <UserList />);

function DeviceList() {
  const q = filter("q");
  return (
    <With reads={{ devices: reads.devices }}>
      {({ devices: { items, next_cursor } }) => (
        <>
          <Head title="Devices" command="rap device list">
            A device is a computer or browser on which a user signed in.{next_cursor !== null && ` Showing the first ${number(items.length)}.`}
          </Head>
          <Filters><Search label="Search devices" /><View /></Filters>
          <Table label="Devices" rows={items.filter((d) => matches(q, d.name, d.login ?? ""))} id={(d) => d.id} empty={<Empty title="No devices match" />}
            columns={[{ name: "User", cell: (d) => <a href={href("people", d.login ?? "")}>{d.login}</a> }, ...DEVICE_COLUMNS]} />
        </>
      )}
    </With>
  );
}

function UserList() {
  const q = filter("q");
  return (
    <With reads={{ users: reads.users(q) }}>
      {({ users: { items, next_cursor } }) => (
        <>
          <Head title="Users" command={q === "" ? "rap user list" : `rap user list --search ${word(q)}`}>
            {count(items.length, "user")}{next_cursor !== null && " shown"}
            {items.some(isDisabled) && `, ${items.filter(isDisabled).length} disabled`}.
          </Head>
          <Filters><Search label="Search users" /><View /></Filters>
          <Table label="Users" rows={items} id={(u) => u.id} to={(u) => href("people", u.login)}
            empty={<Empty title="No users match" command={NEW}>This command creates a user and prints an invite link.</Empty>} columns={[
              { name: "Name", cell: (u) => <>{u.login}<GuestMark name={u.login} />{isDisabled(u) && <span class="note"> disabled</span>}</>, under: may },
              { name: "Access", cell: may, wide: true },
              { name: "MFA", cell: factor },
              { name: "Devices", cell: (u) => u.devices.length, end: true },
            ]} />
          {items.length > 0 && <p class="foot">Add a user: <Command text={NEW} /></p>}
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
          <p class="path"><a href={href("people")}>Users</a></p>
          <Head title={user.login} command={`rap user show ${user.login}`} acts={<>
            {isDisabled(user) ? <ActButton act={enableUser(user)} /> : <ActButton act={disableUser(user)} />}
            {homeOf(user.login) === null && <ActButton act={removeUser(user)} />}
          </>}>
            {isDisabled(user) ? "This user is disabled and has no access." : user.roles.length + user.resources.length === 0 ? "This user has no roles or grants." : `Access: ${may(user)}.`}
            {homeOf(user.login) === null ? ` MFA factor: ${factor(user)}.` : ` This user is a guest from the peer ${homeOf(user.login)}.`}
          </Head>
          <Devices of={user} all={(devices?.items ?? []).filter((d) => d.user_id === user.id)} />
          {(user.linked_accounts ?? []).length > 0 && (
            <p class="foot">Linked accounts that also log in as this user: {user.linked_accounts?.join(", ")}. <Command text={`rap user unlink ${user.login}`} /></p>
          )}
          {homeOf(user.login) === null && <p class="foot">Create an invite code for a new device: <Command text={codeFor(user)} /></p>}
          <p class="foot"><a href={href("audit", "", { actor: user.login })}>Audit events of {user.login}</a></p>
        </>
      )}
    </With>
  );
}

const NotFound = ({ name }: { name: string }) => (
  <Empty alone title={`User ${name} not found`} command="rap user list">
    The user may have been removed. <a href={href("audit", "", { q: name })}>Search the audit log</a>
  </Empty>
);

const DEVICE_COLUMNS: Column<Device>[] = [
  { name: "Device", cell: (d) => <>{d.name}{d.trust_state === "revoked" && <span class="note"> revoked</span>}</>,
    under: (d) => (d.expires_at == null ? "" : until(d.expires_at) < 0 ? "expired" : `expires in ${duration(until(d.expires_at))}`) },
  { name: "Signed in", cell: (d) => <span title={exact(d.created_at)}><Ago at={d.created_at} /></span>, end: true },
  { name: "Actions", cell: (d) => (d.trust_state === "revoked" ? null : <ActButton act={revokeDevice(d)} />), end: true },
];

const Devices = ({ of: user, all }: { of: User; all: Device[] }) => (
  <Section title="Devices">
    <Table label={`Devices of ${user.login}`} rows={all} id={(d) => d.id} columns={DEVICE_COLUMNS}
      empty={homeOf(user.login) !== null ? <Empty title="No devices">A guest logs in at the home cluster.</Empty>
        : <Empty title="No devices" command={codeFor(user)}>Create an invite code so that the user can sign in.</Empty>} />
  </Section>
);
