-- Level 33. Until it is released, every schema change is added to this file, one paragraph for each subject.

-- The option --protocol (nouns/access/grants/grant_protocols.h).
ALTER TABLE access_grants ADD COLUMN protocols TEXT;     -- 'http,ssh', 'any' or 'unrestricted'; NULL: the accounts decide
ALTER TABLE access_grants ADD COLUMN unreviewed INTEGER; -- 1: the upgrade has set protocols, and no administrator has since
CREATE INDEX access_grants_unreviewed ON access_grants (id) WHERE unreviewed IS NOT NULL;
