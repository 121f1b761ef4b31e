-- Level 33. Until it is released, every schema change is added to this file, one paragraph for each subject.

-- No table changes yet.
SELECT 1;
