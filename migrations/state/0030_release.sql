-- Level 30. Until it is released, every schema change is added to this file, one paragraph for each subject.

-- A refusal is stored as its reason, without a text (decision 0100). No table changes.
SELECT 1;

-- The MFA policy (NULL: optional), and the networks from which an accredited device made sensitive requests: a JSON object
-- that maps each network to the time of its last use.
ALTER TABLE clusters ADD COLUMN mfa_policy TEXT;
ALTER TABLE admin_devices ADD COLUMN known_networks TEXT;

-- Tenant isolation.
ALTER TABLE admin_users ADD COLUMN disabled_by_delegate INTEGER; -- 1: an organization administrator disabled the user
ALTER TABLE admin_users ADD COLUMN quota_organization_id TEXT;   -- the organization whose administrator created the user
ALTER TABLE admin_devices ADD COLUMN named_after_host INTEGER;   -- 1: the device has the name of the host that it logged in on
