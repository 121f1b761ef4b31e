-- The tables and columns that migrations/state/0030_release.sql adds. tools/mirror_ddl prints the missing ones.
SELECT 1;

ALTER TABLE rap.admin_devices ADD COLUMN "known_networks" text;
ALTER TABLE rap.clusters ADD COLUMN "mfa_policy" text;
ALTER TABLE rap.admin_devices ADD COLUMN "named_after_host" bigint;
ALTER TABLE rap.admin_users ADD COLUMN "disabled_by_delegate" bigint;
ALTER TABLE rap.admin_users ADD COLUMN "quota_organization_id" text;
