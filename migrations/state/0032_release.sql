-- Level 32. Until it is released, every schema change is added to this file, one paragraph for each subject.

-- The options --db-role and --kube-group. A grant that has either also has ROLE_TERM_SEPARATE in role_terms.
ALTER TABLE access_grants ADD COLUMN db_roles TEXT;    -- 'readonly,app' or 'none'
ALTER TABLE access_grants ADD COLUMN kube_groups TEXT; -- 'viewers,team:dev' or 'none'
