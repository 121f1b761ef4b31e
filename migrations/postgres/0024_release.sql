-- The tables and columns that migrations/state/0030_release.sql adds. tools/mirror_ddl prints the missing ones.
SELECT 1;

ALTER TABLE rap.admin_devices ADD COLUMN "known_networks" text;
ALTER TABLE rap.clusters ADD COLUMN "mfa_policy" text;
