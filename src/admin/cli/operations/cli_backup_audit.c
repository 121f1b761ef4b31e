/* Old events of the audit lie in files that never change. A backup puts those that are not there yet into a directory beside
 * it, which all backups of the cluster share: each is fetched once. After a recovery or a restore other events may follow the same ones,
 * so each epoch has a directory. */
#include "admin/cli/cli_util.h"

#include "base/file.h"
#include "base/text.h"
#include "pki/audit_row.h"
#include "wire/messages/recovery_msg.h"

#define SEGMENT_MAX (24u << 20)

char *backup_audit_dir(const char *file, const struct uuid *cluster_id, uint64_t epoch)
{
    char id[UUID_TEXT_MAX], later[32] = "";
    const char *slash = strrchr(file, '/');
    uuid_format(cluster_id, id);
    if (epoch > EPOCH_FIRST) {
        (void)snprintf(later, sizeof later, "-%llu", (unsigned long long)epoch);
    }
    return xasprintf("%.*saudit-%s%s", slash == NULL ? 0 : (int)(slash - file + 1), file, id,
                     later);
}

static int take_piece(struct blob doc, struct buf *out)
{
    struct mp_reader r;
    struct blob hex;
    mp_reader_init(&r, mp_find(doc, "data"));
    hex = mp_peek(&r) == MP_STR ? mp_get_str(&r, CLIENT_DOC_MAX) : blob_of(NULL, 0);
    char *text = xasprintf("%.*s", (int)hex.len, hex.len == 0 ? "" : (const char *)hex.data);
    uint8_t *to = hex.len == 0 ? NULL : buf_grow(out, hex.len / 2);
    int rc = to == NULL ? -ERR_MALFORMED : hex_decode(text, to, hex.len / 2);
    free(text);
    return rc;
}

static int fetch(struct cli *c, uint64_t number, struct buf *out)
{
    struct buf path, doc;
    uint64_t size = 1;
    int rc = 0;
    buf_init(&path, 256);
    buf_init(&doc, CLIENT_DOC_MAX);
    while (rc == 0 && out->len < size) {
        buf_clear(&path);
        buf_clear(&doc);
        buf_addf(&path, "/v1/audit/segments/%llu?offset=%zu", (unsigned long long)number, out->len);
        rc = client_once(c, "GET", buf_cstr(&path), blob_of(NULL, 0), NULL, c->timeout_ms, &doc);
        rc = rc != 0 ? rc : take_piece(buf_blob(&doc), out);
        size = (uint64_t)mp_find_int(buf_blob(&doc), "size_bytes");
    }
    buf_fini(&path);
    buf_fini(&doc);
    return rc;
}

static int keep(struct cli *c, const char *dir, uint64_t number, struct errmsg *em)
{
    struct buf bytes;
    char *path = xasprintf("%s/" AUDIT_FILE_NAME, dir, (unsigned long long)number);
    buf_init(&bytes, SEGMENT_MAX);
    int rc = file_exists(path) ? 0 : fetch(c, number, &bytes);
    if (rc == 0 && bytes.len > 0) {
        rc = file_write_atomic(path, buf_blob(&bytes), 0600, em);
    }
    buf_fini(&bytes);
    free(path);
    return rc;
}

int backup_audit(struct cli *c, struct blob made, const char *file)
{
    struct errmsg em = ERRMSG_INIT;
    struct uuid cluster_id;
    char id[UUID_TEXT_MAX];
    uint64_t all = (uint64_t)mp_find_int(made, "audit_segments");
    uint64_t missing = 0;
    int rc = 0;
    mp_find_str(made, "cluster_id", id, sizeof id);
    if (all == 0 || uuid_parse(id, &cluster_id) != 0) {
        return CLI_OK;
    }
    char *dir = backup_audit_dir(file, &cluster_id, (uint64_t)mp_find_int(made, "epoch"));
    rc = file_mkdirs(dir, &em);
    for (uint64_t i = 1; rc == 0 && i <= all; i++) {
        rc = keep(c, dir, i, &em);
        if (rc == -ERR_NOT_FOUND) {
            missing++;
            rc = 0;
        }
    }
    if (rc != 0) {
        rc = cli_fail(c, rc,
                      "run the backup again to copy the remaining audit files; the backup file "
                      "itself is complete",
                      "cannot copy the archived audit events to %s: %s", dir,
                      em.text[0] == '\0' ? err_text(rc) : em.text);
    } else if (missing > 0) {
        rc = cli_fail(
            c, -ERR_BUSY,
            "take another backup later or on another authority; the backup file itself is complete",
            "%llu of %llu audit archive files are missing on this authority",
            (unsigned long long)missing, (unsigned long long)all);
    } else {
        cli_note(c, "the archived audit events are in %s; keep this directory with the backups",
                 dir);
    }
    free(dir);
    return rc;
}
