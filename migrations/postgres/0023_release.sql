-- What migrations/state/0029_release.sql adds. Writers of before can live with it.
ALTER TABLE rap.vpn_connections ADD COLUMN "nat" text;
