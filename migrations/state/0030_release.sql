-- Level 30. Until it is released, every schema change is added to this file, one paragraph for each subject.

-- A refusal is stored as its reason, without a text (decision 0100). No table changes.
SELECT 1;

-- The MFA policy (NULL: optional), and the networks from which an accredited device made sensitive requests: a JSON object
-- that maps each network to the time of its last use.
ALTER TABLE clusters ADD COLUMN mfa_policy TEXT;
ALTER TABLE admin_devices ADD COLUMN known_networks TEXT;
