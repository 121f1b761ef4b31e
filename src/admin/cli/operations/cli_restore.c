/* `rap authority verify` and `rap authority restore`, which read the state in a backup. */
#include "admin/cli/operations/cli_backup.h"

#include "admin/cli/trust/cli_owner.h"
#include "base/file.h"
#include "base/text.h"
#include "pki/audit_row.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

static int read_to_end(int fd, const char *name, struct buf *out, struct errmsg *em)
{
    for (ssize_t n = 1; n != 0 && out->err == 0;) {
        uint8_t chunk[65536];
        n = read(fd, chunk, sizeof chunk);
        if (n < 0 && errno != EINTR) {
            return file_errno("read", name, em);
        }
        buf_add(out, chunk, n > 0 ? (size_t)n : 0);
    }
    return out->len > 0 && out->err == 0
               ? 0
               : errmsg_set(em, -ERR_MALFORMED, "%s is not an authority backup", name);
}

/* Initializes ret, also on failure. */
static int read_backup(const char *path, struct buf *ret, struct errmsg *em)
{
    struct stat st;
    buf_init(ret, BACKUP_BYTES_MAX);
    if (backup_is_stream(path)) {
        return read_to_end(STDIN_FILENO, "standard input", ret, em);
    }
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return file_errno("read", path, em);
    }
    const int rc = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && (size_t)st.st_size <= ret->max
                       ? read_to_end(fd, path, ret, em)
                       : errmsg_set(em, -ERR_MALFORMED, "%s is not an authority backup", path);
    (void)close(fd);
    return rc;
}

/* --- rap authority verify --- */

/* Returns the exit code. A backup can be restored without its audit files, so only a damaged one is an error. */
static int verify_audit(struct cli *c, const struct backup_file *f, const char *path,
                        struct util_body *b)
{
    struct errmsg em = ERRMSG_INIT;
    struct backup_audit_state state = {.files = 0};
    char *dir = backup_audit_dir(path, &f->header.cluster_id, f->header.epoch);
    int rc = c->ops->check_backup_audit(f, dir, backup_audit_count, &state, &em);
    if (rc != 0) {
        rc = cli_fail(c, rc, NULL, "%s", em.text);
    } else if (state.damaged > 0) {
        rc = cli_fail(c, -ERR_CORRUPT,
                      "take a new backup into the same directory, which replaces the damaged "
                      "files; the backup file itself is intact",
                      "%llu of %llu audit archive files are damaged or unreadable, the first being "
                      "%s/" AUDIT_FILE_NAME,
                      (unsigned long long)state.damaged, (unsigned long long)state.files, dir,
                      (unsigned long long)state.first_damaged);
    } else if (state.missing > 0) {
        cli_note(c,
                 "warning: %llu of %llu audit archive files are missing from %s, so a restore "
                 "would lack those events",
                 (unsigned long long)state.missing, (unsigned long long)state.files, dir);
    }
    mp_doc_int(&b->w, &b->d, "audit_files", (int64_t)state.files);
    mp_doc_int(&b->w, &b->d, "audit_files_missing", (int64_t)state.missing);
    free(dir);
    return rc;
}

int cli_run_authority_verify(struct cli *c)
{
    struct errmsg em = ERRMSG_INIT;
    struct util_body b;
    struct backup_file f;
    struct buf bytes;
    util_body_begin(&b);
    int rc = read_backup(c->operands[0], &bytes, &em);
    rc = rc != 0 ? rc : backup_check(c, buf_blob(&bytes), &b, &f, &em);
    if (rc != 0) {
        bool there = rc != -ERR_NOT_FOUND && rc != -ERR_DENIED;
        rc = cli_fail(c, rc, there ? "do not restore this backup; use another backup" : NULL,
                      "%s%s%s", there ? c->operands[0] : "", there ? ": " : "", em.text);
    } else if (!backup_is_stream(c->operands[0])) {
        rc = verify_audit(c, &f, c->operands[0], &b);
    }
    if (rc == CLI_OK) {
        mp_doc_bool(&b.w, &b.d, "ok", true);
        out_doc(c, util_body_end(&b));
        if (cli_get(c, "owner-dir") == NULL) {
            cli_note(c, "the backup is intact and signed under the root shown; to verify the root "
                        "itself, compare its fingerprint or pass --owner-dir");
        }
    }
    util_body_fini(&b);
    buf_fini(&bytes);
    return rc;
}

/* --- rap authority restore --- */

struct restoring {
    struct cli *c;
    struct cli_offline offline;
    uint64_t epoch;
};

static int restore_from(void *data, const struct backup_file *f, uint64_t rows, struct errmsg *em)
{
    struct restoring *r = data;
    struct cli *c = r->c;
    char *audit = c->operands[0] == NULL || backup_is_stream(c->operands[0])
                      ? NULL
                      : backup_audit_dir(c->operands[0], &f->header.cluster_id, f->header.epoch);
    if (rows > 0) {
        cli_note(c,
                 "read %llu rows from PostgreSQL at index %llu; the rows match the authority's "
                 "signature",
                 (unsigned long long)rows, (unsigned long long)f->header.index);
    }
    char name[TEXT_NAME_MAX + 1];
    const struct cli_restore restore = {.data_dir = c->data_dir,
                                        .listen = cli_get(c, "listen"),
                                        .advertise = cli_get(c, "advertise"),
                                        .name = util_node_name(c, name),
                                        .as = cli_get(c, "as"),
                                        .reason = cli_get(c, "reason"),
                                        .epoch = r->epoch,
                                        .backup = f,
                                        .audit_dir = audit,
                                        .consent = cli_on_plan,
                                        .data = &r->offline};
    int rc = c->ops->restore(&restore, em);
    free(audit);
    return rc;
}

static int check_restored_root(void *data, const struct backup_file *seal, struct errmsg *em)
{
    const struct restoring *r = data;
    return owner_check_root(r->c, seal, em);
}

static int restore_from_file(struct restoring *r, struct errmsg *em)
{
    struct backup_file f;
    struct buf bytes;
    int rc = read_backup(r->c->operands[0], &bytes, em);
    rc = rc != 0 ? rc : backup_open(buf_blob(&bytes), blob_of(NULL, 0), &f, em);
    rc = rc != 0 ? rc : owner_check_root(r->c, &f, em);
    rc = rc != 0 ? rc : restore_from(r, &f, 0, em);
    buf_fini(&bytes);
    return rc;
}

int cli_run_authority_restore(struct cli *c)
{
    struct restoring r = {.c = c, .offline = {.c = c, .exit = CLI_OK}};
    struct errmsg em = ERRMSG_INIT;
    const char *dsn = cli_get(c, "from-postgres");
    int64_t epoch = 0;
    int rc = cli_get_count(c, "epoch", &epoch);
    if (rc == CLI_OK && (dsn == NULL) == (c->operands[0] == NULL)) {
        rc = cli_usage(c, NULL, "give either FILE or --from-postgres DSN");
    }
    if (rc != CLI_OK) {
        return rc;
    }
    r.epoch = (uint64_t)epoch;
    buf_init(&r.offline.doc, 1u << 20);
    int err;
    if (dsn == NULL) {
        err = restore_from_file(&r, &em);
    } else {
        err = c->ops->read_mirror(&(struct cli_mirror_read){.dsn = dsn,
                                                            .cluster_id = cli_get(c, "cluster-id"),
                                                            .check_root = check_restored_root,
                                                            .use = restore_from,
                                                            .data = &r},
                                  &em);
    }
    rc = r.offline.exit;
    if (err != 0 && err != -ERR_CANCELED) {
        rc = cli_fail_here(c, err, err == -ERR_EXISTS ? "restore into an empty --data-dir" : NULL,
                           "restore", &em);
    }
    if (rc == CLI_OK) {
        out_doc(c, buf_blob(&r.offline.doc));
        if (err == 0) {
            cli_pin_host(c, &r.offline.signer, true);
            cli_note(c, "the backup's retention period for session recordings applies again; check "
                        "it with `rap cluster show` before you copy recordings back");
            cli_note(c, "recordings that were deleted after the backup can be played again if a "
                        "copy remains; repeat `rap session delete-recording` for them");
            cli_note(c, "the restore is complete; start the authority with `sudo systemctl enable "
                        "--now rap`, or with `rap agent run` if the package is not installed");
        }
    }
    buf_fini(&r.offline.doc);
    return rc;
}
