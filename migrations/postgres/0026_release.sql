-- The tables and columns that migrations/state/0032_release.sql adds. tools/mirror_ddl prints the missing ones.

ALTER TABLE rap.access_grants ADD COLUMN "db_roles" text;
ALTER TABLE rap.access_grants ADD COLUMN "kube_groups" text;
