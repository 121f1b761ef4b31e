-- Level 30. Until it is released, every schema change is added to this file, one paragraph for each subject.

-- A refusal is stored as its reason, without a text (decision 0100). No table changes.
SELECT 1;
