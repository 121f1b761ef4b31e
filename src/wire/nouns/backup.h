/* Backups: the state as a signed file. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(backup, KEYS(TEXT, "id cluster_id packed_sha256 state_digest audit_head")
       KEYS(NUMBER, "epoch term index level size_bytes audit_seq") KEYS(TIME, "created_at")
       KEYS(NUMBER, "audit_segments", "The number of files of archived audit events, which are read separately"))
ANSWER(piece, KEYS(NUMBER, "offset") KEYS(TEXT, "data", "The bytes, in hex"))

CALL(backup, create, INDEX, ACTION, RECOVERY_ADMIN, "POST", "/v1/backups", 201,
    "Create a backup at a linearizable index, which can be read in parts for one minute", .bare = true)

CALL(backup, read, INDEX, READ, RECOVERY_ADMIN, "GET", "/v1/backups/{id}", 200, "Read up to 512 KiB of a backup",
    .fields = {ID("ID"), FILTER("offset", NULL, "", .type = METHOD_UINT, .required = true)},
    .bare = true, .answer = "piece")
/* clang-format on */

#endif
