-- Level 32. Until it is released, every schema change is added to this file, one paragraph for each subject.

-- The options --db-role and --kube-group. A grant that has either also has ROLE_TERM_SEPARATE in role_terms.
ALTER TABLE access_grants ADD COLUMN db_roles TEXT;    -- 'readonly,app' or 'none'
ALTER TABLE access_grants ADD COLUMN kube_groups TEXT; -- 'viewers,team:dev' or 'none'

-- No table changes yet.
SELECT 1;

-- The OIDC subjects of revoked hosts (nouns/membership/revoked_subject.h).
CREATE TABLE revoked_subjects (
    subject TEXT PRIMARY KEY NOT NULL,
    cluster_id TEXT NOT NULL,
    node_name TEXT NOT NULL
) STRICT, WITHOUT ROWID;
ALTER TABLE node_join_requests ADD COLUMN oidc_subject TEXT;      -- the issuer, a space and the claim sub
ALTER TABLE node_join_requests ADD COLUMN revoked_node_name TEXT; -- if set, only an administrator approves the request
CREATE INDEX node_join_requests_by_node ON node_join_requests (approved_node_id) WHERE approved_node_id IS NOT NULL;

-- When a device's key first appeared on a second computer (nouns/identity/copied_key.h).
ALTER TABLE admin_devices ADD COLUMN copied_at INTEGER;
CREATE INDEX admin_devices_copied ON admin_devices (copied_at, id) WHERE copied_at IS NOT NULL;

-- The creators of credentials (nouns/identity/related_credentials.h).
ALTER TABLE admin_login_codes ADD COLUMN created_by TEXT;
ALTER TABLE admin_login_codes ADD COLUMN creator_device_id TEXT;
CREATE INDEX admin_login_codes_by_creator ON admin_login_codes (created_by, id) WHERE created_by IS NOT NULL;
ALTER TABLE cluster_peers ADD COLUMN offered_by TEXT;
