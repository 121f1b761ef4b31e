/** The roles, access and devices of one user. */
import { disableUser, enableUser, removeUser, renumberUser } from "../api/acts";
import { Problem } from "../api/problem";
import { optional, reads, withPages } from "../api/reads";
import type { User, UserAccess } from "../api/types";
import { fullName } from "../api/ways";
import { here, href } from "../base/address";
import { word } from "../base/format";
import { accountsHeading } from "../forms/accounts";
import { FormButton, PermittedAct } from "../forms/dialog";
import { createGrant } from "../forms/grant";
import { createInvite, editUser, resetUser } from "../forms/user";
import { Command } from "../parts/command";
import { asAccounts } from "../parts/conditions";
import { Facts } from "../parts/facts";
import { hasHostLabel } from "../parts/labels";
import { useLongList } from "../parts/long_list";
import { Empty, Head, Section, With } from "../parts/page";
import { homeOf } from "../parts/peers";
import { Table } from "../parts/table";
import { CheckAccessLink, LastRefusal, useAside, useRefusal } from "../why/last_refusal";
import { ListedState, listedConditions, troubleOf, type Listed } from "../why/listed_access";
import { DEVICE_COLUMNS } from "./devices";
import { JobRules } from "./job_rules";
import { factor, isBlocked, isDisabled, isInvited, lastLogin, privileges } from "./people";

const DEVICE_PAGES = 64; // A search for a short name also matches the devices of other users.

export function PersonPage() {
  const { id } = here();
  return (
    <With reads={{ user: reads.user(id) }} missing={<NotFound name={id} />}>
      {({ user }) => {
        const home = homeOf(user.login);
        return (
          <>
            <p class="path"><a href={href("people")}>Users</a></p>
            <Head title={user.login} command={`rap user show ${word(user.login)}`} acts={<>
              <CheckAccessLink of={{ user: user.login }} />
              {home === null && <FormButton form={editUser(user)} />}
              {isDisabled(user) && <PermittedAct act={enableUser(user)} />}
              {(!isDisabled(user) || user.disabled_by === "scim") && <PermittedAct act={disableUser(user)} />}
              {user.unix_account != null && <PermittedAct act={renumberUser(user)} />}
              {home === null && <PermittedAct act={removeUser(user)} />}
            </>}>
              {isDisabled(user) ? "This user is disabled and has no access." : isInvited(user) ? "This user is invited, and has not used the invite yet." : "This user is active."}
              {home !== null && ` This user is a guest from the peer ${home}.`}
            </Head>
            {isBlocked(user) && <p class="banner">{scimBlock(user)}</p>}
            <LastRefusal key={user.id} of={{ user: user.login }} />
            <Facts of={[["Name", user.display_name], ["Email", user.email], ["Roles", privileges(user).join(", ") || "none"], ["Teams", user.team_names?.join(", ")],
              ["MFA factor", home === null && factor(user)], ["Last login", lastLogin(user)],
              ["Personal Unix account", user.unix_account != null && `${user.unix_account} (UID ${user.unix_uid})`]]} />
            <Access of={user} />
            {home === null && <JobRules of={user} />}
            <Devices of={user} />
            {(user.linked_accounts ?? []).length > 0 && (
              <p class="foot">Linked accounts that also log in as this user: {user.linked_accounts?.join(", ")}. <Command text={`rap user unlink ${word(user.login)}`} /></p>
            )}
            {(user.former_accounts ?? []).length > 0 && (
              <p class="foot">Unlinked accounts whose SCIM deactivation still disables this user: {user.former_accounts?.join(", ")}.</p>
            )}
            <p class="foot"><a href={href("audit", "", { user: user.login })}>Audit events of {user.login}</a></p>
          </>
        );
      }}
    </With>
  );
}

/** The cause of the block, and what lifts it. */
const scimBlock = (u: User): string => `The identity provider deactivated this user through SCIM${u.scim_state === "reactivated" ? ", and the account was later reactivated" : ""}. ` +
  (u.disabled_by !== "scim" ? "An administrator also disabled the user, so only an administrator can enable the user."
    : u.scim_state === "reactivated" ? "The user's next SSO login lifts the block."
    : u.scim_state == null && (u.former_accounts ?? []).length > 0 ? "The account was reactivated but is no longer linked, so only an administrator can enable the user."
    : "To lift the block, reactivate the user at the provider, and have the user sign in through SSO. Enabling the user here overrides the provider.");

const NotFound = ({ name }: { name: string }) => (
  <Empty alone title={`User ${name} not found`} command="rap user list">
    The user may have been removed. <a href={href("audit", "", { q: name })}>Search the audit log</a>
  </Empty>
);

const sourceOf = (a: UserAccess): string => (a.team_name != null ? `team ${a.team_name}` : a.source === "request" ? "access request" : "direct grant");
const resourceOf = (a: UserAccess): string => fullName({ ...a, name: a.resource_name });

/** A resource appears once for each grant that covers it. */
function Access({ of: user }: { of: User }) {
  const [read, more] = useLongList(reads.access(user.id));
  const broken = useAside(reads.brokenResources);
  const refused = useRefusal({ user: user.login });
  const statusOf = (id: string) => (broken instanceof Problem ? null : broken?.items.find((r) => r.id === id)?.status);
  const listed = (row: UserAccess): Listed => ({ row, user: user.login, resource: resourceOf(row), trouble: troubleOf(row.resource_id, statusOf(row.resource_id), refused) });
  return (
    <With reads={{ access: read }}>
      {({ access }) => (
        <Section title="Access" note={<FormButton form={createGrant({ user: user.login })} />}>
          {isDisabled(user) && access.items.length > 0 && <p class="none">None of this access works while the user is disabled.</p>}
          <Table label={`Access of ${user.login}`} rows={access.items} partial={access.next_cursor !== null} id={(a) => `${a.resource_id} ${a.grant_id}`}
            empty={<p class="none">The user has no access to any resource.</p>} columns={[
              { name: "Resource", cell: (a) => <a href={href("resources", resourceOf(a))}>{resourceOf(a)}</a>,
                under: (a) => [`${a.protocol}${asAccounts(a.ssh_logins)}`, listedConditions(listed(a))].filter(Boolean).join(", ") },
              { name: "Granted through", cell: (a) => <>
                {a.team_name == null ? sourceOf(a) : <a href={href("teams", a.team_name)}>{sourceOf(a)}</a>}
                {a.selected_by != null && !hasHostLabel(a.selected_by) && <div class="note">matches {a.selected_by}</div>}
              </> },
              { name: "State", cell: (a) => <ListedState {...listed(a)} /> },
              { name: accountsHeading(access.items), cell: (a) => a.ssh_logins, wide: true },
              { name: "Conditions", cell: (a) => listedConditions(listed(a)), wide: true },
            ]} />
          {more(access)}
        </Section>
      )}
    </With>
  );
}

const Devices = ({ of: user }: { of: User }) => (
  <With reads={{ devices: optional(withPages(reads.devices(user.login), DEVICE_PAGES)) }}>
    {({ devices }) => (
      <Section title="Devices">
        <Table label={`Devices of ${user.login}`} rows={(devices?.items ?? []).filter((d) => d.user_id === user.id)} id={(d) => d.id} columns={DEVICE_COLUMNS}
          empty={<p class="none">{homeOf(user.login) === null ? "The user has not signed in on any device." : "A guest logs in at the home cluster."}</p>} />
        {homeOf(user.login) === null && <p class="acts"><FormButton form={createInvite(user)} /><FormButton form={resetUser(user)} /></p>}
      </Section>
    )}
  </With>
);
