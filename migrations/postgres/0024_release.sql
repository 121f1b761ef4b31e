-- The tables and columns that migrations/state/0030_release.sql adds. tools/mirror_ddl prints the missing ones.
SELECT 1;

ALTER TABLE rap.admin_devices ADD COLUMN "known_networks" text;
ALTER TABLE rap.clusters ADD COLUMN "mfa_policy" text;
ALTER TABLE rap.admin_devices ADD COLUMN "named_after_host" bigint;
ALTER TABLE rap.admin_users ADD COLUMN "disabled_by_delegate" bigint;
ALTER TABLE rap.admin_users ADD COLUMN "quota_organization_id" text;
ALTER TABLE rap.idp_people ADD COLUMN "issuer" text;
CREATE TABLE rap.pruned_releases (
    "cluster_id" text COLLATE "C" NOT NULL,
    "number" bigint NOT NULL,
    "version" text,
    "floor" bigint,
    "blocked" bigint,
    PRIMARY KEY ("cluster_id", "number")
);
SELECT rap.protect('pruned_releases');
ALTER TABLE rap.organization_resources ADD COLUMN "legacy_rdp_allowed" bigint;
ALTER TABLE rap.access_grants ADD COLUMN "access_rules" text;
ALTER TABLE rap.vpn_connections ADD COLUMN "dns_servers" text;
ALTER TABLE rap.vpn_connections ADD COLUMN "dns_domains" text;
ALTER TABLE rap.releases ADD COLUMN "component" text;
ALTER TABLE rap.releases ADD COLUMN "component_number" bigint;
ALTER TABLE rap.clusters ADD COLUMN "workload_policy" text;
ALTER TABLE rap.egress_pools ADD COLUMN "targets" text;
ALTER TABLE rap.egress_pools ADD COLUMN "title" text;
ALTER TABLE rap.organization_resources ADD COLUMN "self_service" bigint;



-- Peering.
ALTER TABLE rap.admin_devices ADD COLUMN "home_expires_at" bigint;
ALTER TABLE rap.admin_users ADD COLUMN "peer_id" text;
CREATE TABLE rap.cluster_peer_teams (
    "cluster_id" text COLLATE "C" NOT NULL,
    "peer_id" text COLLATE "C" NOT NULL,
    "team_id" text COLLATE "C" NOT NULL,
    PRIMARY KEY ("cluster_id", "peer_id", "team_id")
);
SELECT rap.protect('cluster_peer_teams');
CREATE TABLE rap.cluster_peers (
    "cluster_id" text COLLATE "C" NOT NULL,
    "id" text COLLATE "C" NOT NULL,
    "name" text,
    "side" text,
    "state" text,
    "detail" text,
    "url" text,
    "peer_cluster_id" text,
    "root" bytea,
    "trust_record" bytea,
    "trust_seq" bigint,
    "expires_at" bigint,
    "synced_at" bigint,
    "list" bytea,
    "list_epoch" bigint,
    "list_index" bigint,
    "offer_key" bytea,
    "offer_expires_at" bigint,
    "users_count" bigint,
    "omitted_count" bigint,
    "acked_trust_seq" bigint,
    "claim" bytea,
    "authority_set" bytea,
    "shard_hashes" bytea,
    "signed_at" bigint,
    "fresh_at" bigint,
    "stale_after_ms" bigint,
    "role" text,
    "local_allowed" bigint,
    "created_by_user_id" text,
    "created_at" bigint,
    "updated_at" bigint,
    PRIMARY KEY ("cluster_id", "id")
);
SELECT rap.protect('cluster_peers');
ALTER TABLE rap.teams ADD COLUMN "peer_id" text;

-- Observed health.
ALTER TABLE rap.node_role_assignments ADD COLUMN "disabled_reason" text;
ALTER TABLE rap.clusters ADD COLUMN "capabilities_enforced" bigint;
ALTER TABLE rap.organization_resources ADD COLUMN "check_interval_ms" bigint;
CREATE TABLE rap.group_channels (
    "cluster_id" text COLLATE "C" NOT NULL,
    "group_id" text COLLATE "C" NOT NULL,
    "channel" text,
    PRIMARY KEY ("cluster_id", "group_id")
);
SELECT rap.protect('group_channels');
ALTER TABLE rap.rollouts ADD COLUMN "failure_limit" bigint;
ALTER TABLE rap.rollouts ADD COLUMN "resumed_at" bigint;
ALTER TABLE rap.admin_devices ADD COLUMN "ended_early" bigint;
ALTER TABLE rap.rollouts ADD COLUMN "restart" bigint;
CREATE TABLE rap.workload_node_starts (
    "cluster_id" text COLLATE "C" NOT NULL,
    "node_id" text COLLATE "C" NOT NULL,
    "workload_id" text COLLATE "C" NOT NULL,
    "starts" bigint,
    PRIMARY KEY ("cluster_id", "node_id", "workload_id")
);
SELECT rap.protect('workload_node_starts');
CREATE TABLE rap.workload_revisions (
    "cluster_id" text COLLATE "C" NOT NULL,
    "workload_id" text COLLATE "C" NOT NULL,
    "revision" bigint NOT NULL,
    "manifest" text,
    "places" text,
    "changed" text,
    "cause" text,
    "applied_by" text,
    "created_at" bigint,
    PRIMARY KEY ("cluster_id", "workload_id", "revision")
);
SELECT rap.protect('workload_revisions');
