-- What migrations/state/0028_release.sql adds. Writers of before can live with it.
CREATE TABLE rap.vpn_connection_route_policies (
    "cluster_id" text COLLATE "C" NOT NULL,
    "id" text COLLATE "C" NOT NULL,
    "vpn_connection_id" text,
    "cidr" text,
    "action" text,
    "priority" bigint,
    "qos_class" text,
    "created_at" bigint,
    PRIMARY KEY ("cluster_id", "id")
);
SELECT rap.protect('vpn_connection_route_policies');
ALTER TABLE rap.vpn_connections ADD COLUMN "desired_state" text;
ALTER TABLE rap.vpn_connections ADD COLUMN "real_network" text;
