-- Level 30. Until it is released, every schema change is added to this file, one paragraph for each subject.

-- A refusal is stored as its reason, without a text (decision 0100). No table changes.
SELECT 1;

-- The MFA policy (NULL: optional), and the networks from which an accredited device made sensitive requests: a JSON object
-- that maps each network to the time of its last use.
ALTER TABLE clusters ADD COLUMN mfa_policy TEXT;
ALTER TABLE admin_devices ADD COLUMN known_networks TEXT;

-- Tenant isolation.
ALTER TABLE admin_users ADD COLUMN disabled_by_delegate INTEGER; -- 1: an organization administrator disabled the user
ALTER TABLE admin_users ADD COLUMN quota_organization_id TEXT;   -- the organization whose administrator created the user
ALTER TABLE admin_devices ADD COLUMN named_after_host INTEGER;   -- 1: the device has the name of the host that it logged in on

-- An account at an identity provider is identified by issuer and subject. The issuer is NULL only if the provider was
-- deleted below level 30 and the audit log in the state no longer has that event.
ALTER TABLE idp_people ADD COLUMN issuer TEXT;
CREATE INDEX idp_people_by_subject ON idp_people (subject, idp_id);
CREATE INDEX idp_people_linked ON idp_people (idp_id, subject) WHERE joined = 1;

-- The block and the version floor of a release outlive its row.
CREATE TABLE pruned_releases (
    number INTEGER PRIMARY KEY NOT NULL,
    cluster_id TEXT NOT NULL,
    version TEXT NOT NULL,
    floor INTEGER NOT NULL,
    blocked INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- 1: a browser desktop may log in to this RDP server without TLS.
ALTER TABLE organization_resources ADD COLUMN legacy_rdp_allowed INTEGER;

-- The access rules of a grant for a subnet, separated by spaces. NULL: the grant allows the whole subnet.
ALTER TABLE access_grants ADD COLUMN access_rules TEXT;

-- Split DNS: a subnet's DNS servers and domains, as JSON arrays. Both are NULL or neither is.
ALTER TABLE vpn_connections ADD COLUMN dns_servers TEXT;
ALTER TABLE vpn_connections ADD COLUMN dns_domains TEXT;

-- Releases of components that workloads run (nouns/deployment/component_release.h). Both columns are NULL for a release
-- of the node's program. The workload policy is any (or NULL), or signed.
ALTER TABLE releases ADD COLUMN component TEXT;
ALTER TABLE releases ADD COLUMN component_number INTEGER;
ALTER TABLE clusters ADD COLUMN workload_policy TEXT;

-- Delegated pools. The self-service resources behind a pool connect only to its address ranges, which spaces separate.
ALTER TABLE egress_pools ADD COLUMN targets TEXT; -- NULL: the pool is not delegated
ALTER TABLE egress_pools ADD COLUMN title TEXT;
ALTER TABLE organization_resources ADD COLUMN self_service INTEGER; -- 1: an organization administrator created the resource

-- Peering (decision 0126). `side` is this cluster's part. Both clusters use the same id. A removed peer keeps its row,
-- without a name, until the other cluster has had time to learn of the removal.
CREATE TABLE cluster_peers (
    id TEXT PRIMARY KEY NOT NULL,
    cluster_id TEXT NOT NULL,
    name TEXT UNIQUE,
    side TEXT NOT NULL CHECK (side IN ('home', 'host')),
    state TEXT NOT NULL,
    detail TEXT,
    url TEXT,               -- this column and the next four describe the other cluster
    peer_cluster_id TEXT,
    root BLOB,
    trust_record BLOB,
    trust_seq INTEGER,
    expires_at INTEGER,
    synced_at INTEGER,
    list BLOB,              -- a peer_list: the current one at home, the last verified one at the host
    list_epoch INTEGER,
    list_index INTEGER,
    offer_key BLOB,         -- home: the key of an unused offer
    offer_expires_at INTEGER,
    users_count INTEGER,    -- home
    omitted_count INTEGER,  -- home
    acked_trust_seq INTEGER, -- home: the last of this cluster's trust records that the host has
    claim BLOB,             -- this column and the following ones up to local_allowed are the host's
    authority_set BLOB,
    shard_hashes BLOB,      -- of the shards that are applied
    signed_at INTEGER,      -- when the home cluster's quorum signed `list`
    fresh_at INTEGER,       -- the signing time from which the guests' devices expire
    stale_after_ms INTEGER,
    role TEXT,
    local_allowed INTEGER,
    created_by_user_id TEXT,
    created_at INTEGER NOT NULL,
    updated_at INTEGER NOT NULL -- of the last offer, terms, end or removal
) STRICT;
CREATE TABLE cluster_peer_teams (
    peer_id TEXT NOT NULL,
    team_id TEXT NOT NULL,
    cluster_id TEXT NOT NULL,
    PRIMARY KEY (peer_id, team_id)
) STRICT, WITHOUT ROWID;
ALTER TABLE admin_users ADD COLUMN peer_id TEXT;
ALTER TABLE teams ADD COLUMN peer_id TEXT;
ALTER TABLE admin_devices ADD COLUMN home_expires_at INTEGER; -- of a guest's device in its home cluster
CREATE INDEX admin_users_by_peer ON admin_users (peer_id, id) WHERE peer_id IS NOT NULL;

-- Disabled roles, enforced capability verification, and health checks of resources.
ALTER TABLE node_role_assignments ADD COLUMN disabled_reason TEXT; -- 'administrator' or 'unverified'
ALTER TABLE clusters ADD COLUMN capabilities_enforced INTEGER;     -- 1: a role waits until its capability is verified
ALTER TABLE organization_resources ADD COLUMN check_interval_ms INTEGER; -- NULL: no health check
CREATE INDEX organization_resources_checked ON organization_resources (id) WHERE check_interval_ms IS NOT NULL;

-- Release channels. A subgroup without a row inherits the channel of its parent.
CREATE TABLE group_channels (
    group_id TEXT PRIMARY KEY NOT NULL,
    cluster_id TEXT NOT NULL,
    channel TEXT NOT NULL      -- candidate, current, stable
) STRICT, WITHOUT ROWID;
ALTER TABLE rollouts ADD COLUMN failure_limit INTEGER; -- `failures` as it was before the first resume
ALTER TABLE rollouts ADD COLUMN resumed_at INTEGER;    -- the last start or resume

-- 1: a command ended the login before its time, so it stays ended when the log's time is set back.
ALTER TABLE admin_devices ADD COLUMN ended_early INTEGER;

-- The latest revisions of each workload (nouns/deployment/workload_history.h).
CREATE TABLE workload_revisions (
    workload_id TEXT NOT NULL,
    revision INTEGER NOT NULL,
    cluster_id TEXT NOT NULL,
    manifest TEXT NOT NULL,
    places TEXT NOT NULL,      -- a JSON list, with the names that nodes and groups had at the time
    changed TEXT,              -- the fields that differ from the previous revision
    cause TEXT NOT NULL,       -- apply, rollout, revert, upgrade
    applied_by TEXT,
    created_at INTEGER NOT NULL,
    PRIMARY KEY (workload_id, revision)
) STRICT, WITHOUT ROWID;

-- Rolling restarts (nouns/deployment/workload_restart.h). A node's start counter is the sum of both `starts` columns.
ALTER TABLE rollouts ADD COLUMN restart INTEGER; -- 1: the rollout restarts a workload and changes no manifest
CREATE TABLE workload_node_starts (
    node_id TEXT NOT NULL,
    workload_id TEXT NOT NULL,
    cluster_id TEXT NOT NULL,
    starts INTEGER NOT NULL,
    PRIMARY KEY (node_id, workload_id)
) STRICT, WITHOUT ROWID;
