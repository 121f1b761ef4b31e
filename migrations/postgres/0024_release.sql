-- The tables and columns that migrations/state/0030_release.sql adds. tools/mirror_ddl prints the missing ones.
SELECT 1;
