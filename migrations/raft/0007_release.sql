-- No table changes. A file gets this format together with its first snapshot of level 32 or higher (raft_log_form.h).
SELECT 1;
