-- The tables and columns that migrations/state/0033_release.sql adds. tools/mirror_ddl prints the missing ones.

ALTER TABLE rap.access_grants ADD COLUMN "protocols" text;
ALTER TABLE rap.access_grants ADD COLUMN "unreviewed" bigint;
