-- Level 32. Until it is released, every schema change is added to this file, one paragraph for each subject.

-- The options --db-role and --kube-group. A grant that has either also has ROLE_TERM_SEPARATE in role_terms.
ALTER TABLE access_grants ADD COLUMN db_roles TEXT;    -- 'readonly,app' or 'none'
ALTER TABLE access_grants ADD COLUMN kube_groups TEXT; -- 'viewers,team:dev' or 'none'

-- The options --confirm and --devices (nouns/access/grants/grant_presence.h).
ALTER TABLE access_grants ADD COLUMN confirm_ms INTEGER; -- NULL: no confirmation is required
ALTER TABLE access_grants ADD COLUMN devices TEXT;       -- NULL or 'approved'
CREATE INDEX access_grants_with_presence ON access_grants (subject_kind, subject_id)
    WHERE confirm_ms IS NOT NULL OR devices IS NOT NULL;

-- No table changes yet.
SELECT 1;

-- The OIDC subjects of revoked hosts (nouns/membership/revoked_subject.h).
CREATE TABLE revoked_subjects (
    subject TEXT PRIMARY KEY NOT NULL,
    cluster_id TEXT NOT NULL,
    node_name TEXT NOT NULL
) STRICT, WITHOUT ROWID;
ALTER TABLE node_join_requests ADD COLUMN oidc_subject TEXT;      -- the issuer, a space and the claim sub
ALTER TABLE node_join_requests ADD COLUMN revoked_node_name TEXT; -- if set, only an administrator approves the request
CREATE INDEX node_join_requests_by_node ON node_join_requests (approved_node_id) WHERE approved_node_id IS NOT NULL;

-- Counts the pending join requests of a token, for its share.
CREATE INDEX node_join_requests_pending_by_token ON node_join_requests (join_token_id, status)
    WHERE status = 'pending';

-- When a device's key first appeared on a second computer (nouns/identity/copied_key.h).
ALTER TABLE admin_devices ADD COLUMN copied_at INTEGER;
CREATE INDEX admin_devices_copied ON admin_devices (copied_at, id) WHERE copied_at IS NOT NULL;

-- The organization whose share a recorded session counts for (nouns/access/recording_owner.c).
ALTER TABLE access_sessions ADD COLUMN recording_organization TEXT;
CREATE INDEX access_sessions_by_owner ON access_sessions (login, recording_organization, resource_id) WHERE recording IS NOT NULL;

-- The creators of credentials (nouns/identity/related_credentials.h).
ALTER TABLE admin_login_codes ADD COLUMN created_by TEXT;
ALTER TABLE admin_login_codes ADD COLUMN creator_device_id TEXT;
CREATE INDEX admin_login_codes_by_creator ON admin_login_codes (created_by, id) WHERE created_by IS NOT NULL;
ALTER TABLE cluster_peers ADD COLUMN offered_by TEXT;

-- The accounts that were once linked to a user (nouns/identity/oidc/former_link.h).
CREATE TABLE idp_former_links (
    user_id TEXT NOT NULL,
    issuer TEXT NOT NULL,
    subject TEXT NOT NULL,
    cluster_id TEXT NOT NULL,
    object_id TEXT,
    PRIMARY KEY (user_id, issuer, subject)
) STRICT, WITHOUT ROWID;
CREATE INDEX idp_former_links_by_subject ON idp_former_links (subject);
CREATE INDEX idp_former_links_by_object_id ON idp_former_links (object_id) WHERE object_id IS NOT NULL;
ALTER TABLE idp_people ADD COLUMN former_user_id TEXT; -- of a ban: the user who may link the account again

-- The account that an active SCIM user had before its externalId changed (nouns/identity/scim/directory.c).
ALTER TABLE scim_resources ADD COLUMN former_external_id TEXT;
CREATE INDEX scim_resources_by_former_id ON scim_resources (idp_id, former_external_id) WHERE former_external_id IS NOT NULL;

-- The users whom a row of scim_blocks does not disable (nouns/identity/scim/exemptions.c).
CREATE TABLE scim_exemptions (
    issuer TEXT NOT NULL,
    external_id TEXT NOT NULL,
    user_id TEXT NOT NULL,
    cluster_id TEXT NOT NULL,
    is_deferred INTEGER NOT NULL, -- 1: while the user is the last owner; 0: an administrator has enabled the user
    PRIMARY KEY (issuer, external_id, user_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX scim_exemptions_by_user ON scim_exemptions (user_id);
CREATE INDEX scim_exemptions_deferred ON scim_exemptions (is_deferred, user_id);

-- The SCIM requests of a provider that were refused (nouns/identity/scim/refusals.c).
ALTER TABLE scim_directories ADD COLUMN used_token_hash TEXT; -- of the last accepted request
ALTER TABLE scim_directories ADD COLUMN refusal TEXT;         -- why the last request was refused
ALTER TABLE scim_resources ADD COLUMN refusal TEXT;           -- why the last change was refused
CREATE INDEX scim_resources_refused ON scim_resources (idp_id) WHERE refusal IS NOT NULL;

-- The UDP gate (nouns/membership/gate_settings.h).
ALTER TABLE clusters ADD COLUMN gate_key BLOB;
ALTER TABLE clusters ADD COLUMN gate_previous_key BLOB;
ALTER TABLE clusters ADD COLUMN gate_key_at INTEGER;   -- older join tokens lack the key
ALTER TABLE clusters ADD COLUMN gate_rotating INTEGER; -- 1: nodes still accept the previous key
ALTER TABLE clusters ADD COLUMN gate_enforced INTEGER;
ALTER TABLE nodes ADD COLUMN gate_key_id TEXT;         -- of the key that the node has confirmed

-- Logins that another device has approved (nouns/identity/login_approval.h).
ALTER TABLE admin_devices ADD COLUMN approver_device_id TEXT;
ALTER TABLE admin_devices ADD COLUMN approval_proof TEXT; -- by which the new device recognizes its cluster
CREATE INDEX admin_devices_by_approver ON admin_devices (approver_device_id, id) WHERE approver_device_id IS NOT NULL;

-- Recordings that an administrator has deleted (nouns/access/recording_deletion.c).
ALTER TABLE access_sessions ADD COLUMN recording_bytes INTEGER;     -- set when the recording is finished
ALTER TABLE access_sessions ADD COLUMN recording_deleted_at INTEGER;
ALTER TABLE access_sessions ADD COLUMN recording_deleted_by TEXT;
ALTER TABLE access_sessions ADD COLUMN recording_erased_at INTEGER; -- by the authority that stored it
CREATE INDEX access_sessions_deleted ON access_sessions (recording_deleted_at) WHERE recording_deleted_at IS NOT NULL;

-- Gateways with several members (nouns/identity/wireguard/wireguard_group.h). wireguard_gateways.node_id and
-- admin_devices.gateway_node_id are now the id of a gateway, and admin_devices.delegated_key is always NULL.
ALTER TABLE wireguard_gateways ADD COLUMN name TEXT; -- NULL: that of the node with the gateway's id
CREATE TABLE wireguard_members (
    node_id TEXT PRIMARY KEY NOT NULL,
    cluster_id TEXT NOT NULL,
    gateway_id TEXT, -- NULL: the node has the key and endpoint of a gateway, and waits to be added
    difference TEXT, -- from the gateway: a column's name or 'release'; NULL: none
    endpoint TEXT NOT NULL,
    public_key TEXT NOT NULL,
    device_network TEXT NOT NULL,
    device_base INTEGER NOT NULL,
    service_network TEXT NOT NULL,
    supports_exits INTEGER,
    endpoint_addresses BLOB,
    supports_groups INTEGER
) STRICT, WITHOUT ROWID;
CREATE INDEX wireguard_members_by_gateway ON wireguard_members (gateway_id, node_id);
CREATE TABLE wireguard_delegations (
    node_id TEXT NOT NULL,
    device_id TEXT NOT NULL,
    cluster_id TEXT NOT NULL,
    public_key TEXT NOT NULL, -- the member's signing key for the device, in hex
    PRIMARY KEY (node_id, device_id)
) STRICT, WITHOUT ROWID;
CREATE UNIQUE INDEX wireguard_delegations_by_key ON wireguard_delegations (public_key);
CREATE INDEX wireguard_delegations_by_device ON wireguard_delegations (device_id, node_id);
CREATE TABLE wireguard_addresses (
    gateway_id TEXT NOT NULL,
    resource_id TEXT NOT NULL,
    cluster_id TEXT NOT NULL,
    host INTEGER NOT NULL, -- in the gateway's service network
    PRIMARY KEY (gateway_id, resource_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX wireguard_addresses_by_resource ON wireguard_addresses (resource_id, gateway_id);

-- When an administrator approved the node for grants with --devices approved (nouns/identity/device_approval.h).
ALTER TABLE nodes ADD COLUMN approved_at INTEGER;

-- Confirmations of grants with --confirm (nouns/access/confirmation.h).
CREATE TABLE access_confirmations (
    id TEXT PRIMARY KEY NOT NULL,
    cluster_id TEXT NOT NULL,
    device_id TEXT NOT NULL,
    entry_node_id TEXT NOT NULL, -- for a browser: the id of the cluster
    grant_id TEXT NOT NULL,
    confirmed_at INTEGER NOT NULL,
    closed_at INTEGER,           -- NULL: the window has its full length
    scope TEXT                   -- what the grant opened at that time
) STRICT, WITHOUT ROWID;
CREATE UNIQUE INDEX access_confirmations_by_device ON access_confirmations (device_id, entry_node_id, grant_id);
CREATE INDEX access_confirmations_by_grant ON access_confirmations (grant_id, id);
CREATE INDEX access_confirmations_by_node ON access_confirmations (entry_node_id, id);
CREATE INDEX access_confirmations_by_time ON access_confirmations (confirmed_at, id);

-- Personal Unix accounts (nouns/access/accounts/unix_account.h).
ALTER TABLE clusters ADD COLUMN unix_uids TEXT; -- 'A-B'; NULL: the default range
CREATE TABLE unix_accounts (
    uid INTEGER PRIMARY KEY NOT NULL,
    cluster_id TEXT NOT NULL,
    last_uid INTEGER NOT NULL, -- equals uid, unless the row has no name and holds the UIDs that a recovery has skipped
    name TEXT,
    user_id TEXT,
    created_at INTEGER NOT NULL,
    replaced_at INTEGER        -- by `rap user renumber`
) STRICT, WITHOUT ROWID;
CREATE UNIQUE INDEX unix_accounts_by_name ON unix_accounts (name);
CREATE UNIQUE INDEX unix_accounts_by_user ON unix_accounts (user_id) WHERE replaced_at IS NULL;
CREATE TABLE unix_account_uses (
    id TEXT PRIMARY KEY NOT NULL,
    cluster_id TEXT NOT NULL,
    user_id TEXT NOT NULL,
    resource_id TEXT NOT NULL,
    idle_at INTEGER NOT NULL, -- 30 days after the expiry of the last lease with +me
    -- The evaluator's last decision. All three are NULL while no grant or approval has +me.
    server_id TEXT,           -- the node or pool that serves the resource
    ends_at INTEGER,
    group_ends TEXT           -- '{"adm":1780003600000}', with a key for each grant that has the group
) STRICT, WITHOUT ROWID;
CREATE UNIQUE INDEX unix_account_uses_by_user ON unix_account_uses (user_id, resource_id);
CREATE INDEX unix_account_uses_by_resource ON unix_account_uses (resource_id, id);
CREATE INDEX unix_account_uses_by_server ON unix_account_uses (server_id, user_id);
CREATE INDEX unix_account_uses_by_time ON unix_account_uses (idle_at, id);

-- The last reported state of each personal account on each host (nouns/access/accounts/host_account.h).
CREATE TABLE host_accounts (
    node_id TEXT NOT NULL,
    uid INTEGER NOT NULL,
    cluster_id TEXT NOT NULL,
    is_open INTEGER NOT NULL,
    refusal TEXT,     -- such as 'uid_taken'
    unix_groups TEXT, -- 'adm,docker'
    has_sudo INTEGER NOT NULL,
    PRIMARY KEY (node_id, uid)
) STRICT, WITHOUT ROWID;

-- HTTPS certificates by ACME (nouns/network/acme.h).
ALTER TABLE clusters ADD COLUMN acme_name TEXT; -- NULL: off
ALTER TABLE clusters ADD COLUMN acme_directory TEXT;
ALTER TABLE clusters ADD COLUMN acme_ca TEXT;
ALTER TABLE clusters ADD COLUMN acme_email TEXT;
ALTER TABLE clusters ADD COLUMN acme_accepted_by TEXT;
ALTER TABLE clusters ADD COLUMN acme_accepted_at INTEGER;
CREATE INDEX organization_resources_of_browsers ON organization_resources (self_service, id)
    WHERE protocol IN ('http', 'https', 'prometheus', 'grafana', 'elasticsearch');
CREATE TABLE acme_certificates (
    label TEXT NOT NULL, -- '': the web console
    node_id TEXT NOT NULL,
    cluster_id TEXT NOT NULL,
    name TEXT NOT NULL,
    valid_from INTEGER,
    expires_at INTEGER,   -- NULL: the node has no certificate
    attempt_id TEXT,      -- this and the thumbprint are set while the claim is open
    thumbprint TEXT,
    attempted_at INTEGER,
    attempts INTEGER NOT NULL, -- since the last certificate
    retry_at INTEGER NOT NULL,
    error TEXT,
    reserved TEXT, -- the buckets whose tokens the node holds for a certificate that the CA may have issued
    reserved_at INTEGER,
    PRIMARY KEY (label, node_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX acme_certificates_by_node ON acme_certificates (node_id);
-- Token buckets. A bucket without a row is full.
CREATE TABLE acme_budgets (
    directory TEXT NOT NULL,
    subject TEXT NOT NULL, -- such as 'name wiki.rap.example.com'
    cluster_id TEXT NOT NULL,
    ready_at INTEGER NOT NULL, -- it has a token from then on
    full_at INTEGER NOT NULL,
    PRIMARY KEY (directory, subject)
) STRICT, WITHOUT ROWID;
