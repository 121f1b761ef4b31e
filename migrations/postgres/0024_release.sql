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
