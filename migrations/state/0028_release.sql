-- What this release adds to the state, a paragraph for each matter.

-- Which parts of a network are reached (nouns/vpn_route.c): the lowest priority decides, then the longest prefix.
CREATE TABLE vpn_connection_route_policies (
    id TEXT PRIMARY KEY NOT NULL,
    cluster_id TEXT NOT NULL,
    vpn_connection_id TEXT NOT NULL,
    cidr TEXT NOT NULL,
    action TEXT NOT NULL,      -- reach, around, refuse
    priority INTEGER NOT NULL,
    qos_class TEXT,            -- NULL: as the rest of the network
    created_at INTEGER NOT NULL,
    UNIQUE (vpn_connection_id, cidr)
) STRICT;

-- A network that is disabled keeps its nodes, grants and policies, and nobody leads there.
ALTER TABLE vpn_connections ADD COLUMN desired_state TEXT; -- enabled, disabled; NULL: enabled

-- The addresses that the hosts of a network have, where people reach them by others. NULL: they are the same.
ALTER TABLE vpn_connections ADD COLUMN real_network TEXT;

-- A row that is older than a column with a default is written anew. Else SQLite reports NULL as what it had there when it changes, and
-- the sums that the mirror signs are wrong from then on.
UPDATE cluster_authorities SET votes = votes;
UPDATE node_join_tokens SET auto_approve = auto_approve;
UPDATE organization_resources SET local_allowed = local_allowed;
UPDATE service_channel_leases SET by_name = by_name;
UPDATE idps SET local_allowed = local_allowed;
UPDATE idp_people SET joined = joined;
UPDATE clusters SET config_copies = config_copies;
