-- The tables and columns that migrations/state/0032_release.sql adds. tools/mirror_ddl prints the missing ones.

ALTER TABLE rap.access_grants ADD COLUMN "db_roles" text;
ALTER TABLE rap.access_grants ADD COLUMN "kube_groups" text;
ALTER TABLE rap.access_grants ADD COLUMN "confirm_ms" bigint;
ALTER TABLE rap.access_grants ADD COLUMN "devices" text;

ALTER TABLE rap.admin_devices ADD COLUMN "copied_at" bigint;
ALTER TABLE rap.admin_login_codes ADD COLUMN "created_by" text;
ALTER TABLE rap.admin_login_codes ADD COLUMN "creator_device_id" text;
ALTER TABLE rap.cluster_peers ADD COLUMN "offered_by" text;
ALTER TABLE rap.node_join_requests ADD COLUMN "oidc_subject" text;
ALTER TABLE rap.node_join_requests ADD COLUMN "revoked_node_name" text;
CREATE TABLE rap.revoked_subjects (
    "cluster_id" text COLLATE "C" NOT NULL,
    "subject" text COLLATE "C" NOT NULL,
    "node_name" text,
    PRIMARY KEY ("cluster_id", "subject")
);
SELECT rap.protect('revoked_subjects');

CREATE TABLE rap.idp_former_links (
    "cluster_id" text COLLATE "C" NOT NULL,
    "user_id" text COLLATE "C" NOT NULL,
    "issuer" text COLLATE "C" NOT NULL,
    "subject" text COLLATE "C" NOT NULL,
    "object_id" text,
    PRIMARY KEY ("cluster_id", "user_id", "issuer", "subject")
);
SELECT rap.protect('idp_former_links');
ALTER TABLE rap.idp_people ADD COLUMN "former_user_id" text;
ALTER TABLE rap.scim_directories ADD COLUMN "used_token_hash" text;
ALTER TABLE rap.scim_directories ADD COLUMN "refusal" text;
CREATE TABLE rap.scim_exemptions (
    "cluster_id" text COLLATE "C" NOT NULL,
    "issuer" text COLLATE "C" NOT NULL,
    "external_id" text COLLATE "C" NOT NULL,
    "user_id" text COLLATE "C" NOT NULL,
    "is_deferred" bigint,
    PRIMARY KEY ("cluster_id", "issuer", "external_id", "user_id")
);
SELECT rap.protect('scim_exemptions');
ALTER TABLE rap.scim_resources ADD COLUMN "former_external_id" text;
ALTER TABLE rap.scim_resources ADD COLUMN "refusal" text;
ALTER TABLE rap.clusters ADD COLUMN "gate_key" bytea;
ALTER TABLE rap.clusters ADD COLUMN "gate_previous_key" bytea;
ALTER TABLE rap.clusters ADD COLUMN "gate_key_at" bigint;
ALTER TABLE rap.clusters ADD COLUMN "gate_rotating" bigint;
ALTER TABLE rap.clusters ADD COLUMN "gate_enforced" bigint;
ALTER TABLE rap.nodes ADD COLUMN "gate_key_id" text;
ALTER TABLE rap.admin_devices ADD COLUMN "approver_device_id" text;
ALTER TABLE rap.admin_devices ADD COLUMN "approval_proof" text;
ALTER TABLE rap.access_sessions ADD COLUMN "recording_bytes" bigint;
ALTER TABLE rap.access_sessions ADD COLUMN "recording_deleted_at" bigint;
ALTER TABLE rap.access_sessions ADD COLUMN "recording_deleted_by" text;
ALTER TABLE rap.access_sessions ADD COLUMN "recording_erased_at" bigint;
ALTER TABLE rap.access_sessions ADD COLUMN "recording_organization" text;
CREATE TABLE rap.wireguard_addresses (
    "cluster_id" text COLLATE "C" NOT NULL,
    "gateway_id" text COLLATE "C" NOT NULL,
    "resource_id" text COLLATE "C" NOT NULL,
    "host" bigint,
    PRIMARY KEY ("cluster_id", "gateway_id", "resource_id")
);
SELECT rap.protect('wireguard_addresses');
CREATE TABLE rap.wireguard_delegations (
    "cluster_id" text COLLATE "C" NOT NULL,
    "node_id" text COLLATE "C" NOT NULL,
    "device_id" text COLLATE "C" NOT NULL,
    "public_key" text,
    PRIMARY KEY ("cluster_id", "node_id", "device_id")
);
SELECT rap.protect('wireguard_delegations');
ALTER TABLE rap.wireguard_gateways ADD COLUMN "name" text;
CREATE TABLE rap.wireguard_members (
    "cluster_id" text COLLATE "C" NOT NULL,
    "node_id" text COLLATE "C" NOT NULL,
    "gateway_id" text,
    "difference" text,
    "endpoint" text,
    "public_key" text,
    "device_network" text,
    "device_base" bigint,
    "service_network" text,
    "supports_exits" bigint,
    "endpoint_addresses" bytea,
    "supports_groups" bigint,
    PRIMARY KEY ("cluster_id", "node_id")
);
SELECT rap.protect('wireguard_members');
ALTER TABLE rap.nodes ADD COLUMN "approved_at" bigint;
CREATE TABLE rap.access_confirmations (
    "cluster_id" text COLLATE "C" NOT NULL,
    "id" text COLLATE "C" NOT NULL,
    "device_id" text,
    "entry_node_id" text,
    "grant_id" text,
    "confirmed_at" bigint,
    "closed_at" bigint,
    "scope" text,
    PRIMARY KEY ("cluster_id", "id")
);
SELECT rap.protect('access_confirmations');
ALTER TABLE rap.clusters ADD COLUMN "unix_uids" text;
CREATE TABLE rap.unix_account_uses (
    "cluster_id" text COLLATE "C" NOT NULL,
    "id" text COLLATE "C" NOT NULL,
    "user_id" text,
    "resource_id" text,
    "idle_at" bigint,
    "server_id" text,
    "ends_at" bigint,
    "group_ends" text,
    PRIMARY KEY ("cluster_id", "id")
);
SELECT rap.protect('unix_account_uses');
CREATE TABLE rap.unix_accounts (
    "cluster_id" text COLLATE "C" NOT NULL,
    "uid" bigint NOT NULL,
    "last_uid" bigint,
    "name" text,
    "user_id" text,
    "created_at" bigint,
    "replaced_at" bigint,
    PRIMARY KEY ("cluster_id", "uid")
);
SELECT rap.protect('unix_accounts');
CREATE TABLE rap.host_accounts (
    "cluster_id" text COLLATE "C" NOT NULL,
    "node_id" text COLLATE "C" NOT NULL,
    "uid" bigint NOT NULL,
    "is_open" bigint,
    "refusal" text,
    "unix_groups" text,
    "has_sudo" bigint,
    PRIMARY KEY ("cluster_id", "node_id", "uid")
);
SELECT rap.protect('host_accounts');
CREATE TABLE rap.acme_budgets (
    "cluster_id" text COLLATE "C" NOT NULL,
    "directory" text COLLATE "C" NOT NULL,
    "subject" text COLLATE "C" NOT NULL,
    "ready_at" bigint,
    "full_at" bigint,
    PRIMARY KEY ("cluster_id", "directory", "subject")
);
SELECT rap.protect('acme_budgets');
CREATE TABLE rap.acme_certificates (
    "cluster_id" text COLLATE "C" NOT NULL,
    "label" text COLLATE "C" NOT NULL,
    "node_id" text COLLATE "C" NOT NULL,
    "name" text,
    "valid_from" bigint,
    "expires_at" bigint,
    "attempt_id" text,
    "thumbprint" text,
    "attempted_at" bigint,
    "attempts" bigint,
    "retry_at" bigint,
    "error" text,
    "reserved" text,
    "reserved_at" bigint,
    PRIMARY KEY ("cluster_id", "label", "node_id")
);
SELECT rap.protect('acme_certificates');
ALTER TABLE rap.clusters ADD COLUMN "acme_name" text;
ALTER TABLE rap.clusters ADD COLUMN "acme_directory" text;
ALTER TABLE rap.clusters ADD COLUMN "acme_ca" text;
ALTER TABLE rap.clusters ADD COLUMN "acme_email" text;
ALTER TABLE rap.clusters ADD COLUMN "acme_accepted_by" text;
ALTER TABLE rap.clusters ADD COLUMN "acme_accepted_at" bigint;
