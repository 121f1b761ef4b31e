#include "authority/nouns/deployment/release_check.h"

#include "authority/nouns/trust/trust.h"
#include "pki/release.h"

#define WARNING_MAX 400

/* ret has views into memory. */
static int read_keys(struct db *db, struct buf *memory, struct release_keys *ret)
{
    struct pki_cert root;
    struct uuid cluster_id = UUID_NIL;
    struct db_stmt *st = db_prepare(db, "SELECT cluster_id, signed FROM release_keys");
    int rc = db_step(st);
    if (rc == 1) {
        const struct blob stored = db_col_blob(st, "signed");
        buf_add(memory, stored.data, stored.len);
        rc = uuid_parse(db_col_text(st, "cluster_id"), &cluster_id) == 0 ? 1 : -ERR_CORRUPT;
    }
    db_done(st);
    if (rc != 1) {
        return rc == 0 ? -ERR_NOT_FOUND : rc;
    }
    AUTO_BUF(der, CERT_DER_MAX);
    if (trust_root_now(db, &der) && pki_cert_parse(buf_blob(&der), &root, NULL) == 0) {
        rc = release_keys_verify(buf_blob(memory), root.public_key, &cluster_id, ret, NULL);
    } else {
        rc = -ERR_BAD_SIGNATURE;
    }
    return rc;
}

int release_keys_check(struct db *db)
{
    struct release_keys keys;
    AUTO_BUF(memory, RELEASE_SIGNED_KEYS_BYTES);
    return read_keys(db, &memory, &keys);
}

int release_signatures_check(struct db *db, const char *release_id)
{
    struct release_keys keys = {.need = 0};
    struct release_manifest manifest;
    AUTO_BUF(memory, RELEASE_SIGNED_KEYS_BYTES);
    int rc = read_keys(db, &memory, &keys);
    if (rc == 0) {
        struct db_stmt *st = fsm_select(db, "SELECT signed FROM releases WHERE id = ?", release_id);
        rc = db_step(st);
        if (rc == 1) {
            rc = release_verify(db_col_blob(st, "signed"), &keys, &manifest, NULL);
        } else if (rc == 0) {
            rc = -ERR_NOT_FOUND;
        }
        db_done(st);
    }
    return rc;
}

int fsm_release_usable(struct fsm_ctx *x, const char *release_id)
{
    char version[NAME_MAX_BYTES + 1] = "";
    bool blocked = false;
    struct db_stmt *st = fsm_select(x->db, "SELECT version, blocked FROM releases WHERE id = ?",
                                    release_id);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(version, sizeof version, "%s", db_col_text(st, "version"));
        blocked = db_col_int(st, "blocked") != 0;
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(release_not_found, release_id),
                          "there is no release %s: see `rap release list`", release_id);
    }
    if (blocked) {
        return fsm_refuse(x, -ERR_DENIED, WHY(release_blocked), "this release is blocked");
    }
    if (release_keys_check(x->db) == -ERR_BAD_SIGNATURE) {
        return fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY_NEW(release_keys_outdated),
                          "the active root key has not signed the list of release keys; register "
                          "the keys again with `rap release keys --name KEY`");
    }
    rc = release_signatures_check(x->db, release_id);
    if (rc == -ERR_BAD_SIGNATURE || rc == -ERR_NOT_FOUND) {
        return fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY_NEW(release_signatures_outdated),
                          "release %s has too few signatures of the registered release keys; sign "
                          "the release with those keys, and add it again",
                          version);
    }
    return rc;
}

static void set_warning(struct fsm_ctx *x, const char *text)
{
    struct mp_writer w;
    buf_clear(&x->warnings);
    mp_writer_init(&w, &x->warnings);
    mp_put_array(&w, 1);
    mp_put_str(&w, text);
}

void fsm_release_warn_systems(struct fsm_ctx *x, const char *release_id)
{
    char text[WARNING_MAX];
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT system, count(*) AS nodes, min(name) AS example FROM (SELECT n.name, CASE WHEN"
        " json_valid(n.facts) THEN json_extract(n.facts, '$.system') END AS system FROM nodes n"
        " JOIN cluster_memberships m ON m.node_id = n.id WHERE m.membership_status = 'active' AND"
        " n.device_id IS NULL) WHERE instr((SELECT systems FROM releases WHERE id = ?),"
        " '\"' || system || '\"') = 0 GROUP BY system ORDER BY nodes DESC, system LIMIT 1",
        release_id);
    if (db_step(st) == 1) {
        fsm_warning_text(
            text, sizeof text,
            "warning: the release has no program for %.31s, so nodes with that system "
            "cannot run it (nodes: %lld, including %s); sign a new release file with the "
            "same version and all programs, and add it",
            db_col_text(st, "system"), (long long)db_col_int(st, "nodes"),
            db_col_text(st, "example"));
        set_warning(x, text);
    }
    db_done(st);
}

void fsm_release_warn_unsigned(struct fsm_ctx *x)
{
    char text[WARNING_MAX], newest[NAME_MAX_BYTES + 1] = "";
    unsigned count = 0;
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id, version FROM releases WHERE NOT blocked ORDER BY number, id");
    while (db_step(st) == 1) {
        if (release_signatures_check(x->db, db_col_text(st, "id")) != 0) {
            (void)snprintf(newest, sizeof newest, "%s", db_col_text(st, "version"));
            count++;
        }
    }
    db_done(st);
    if (count > 0) {
        fsm_warning_text(text, sizeof text,
                         "warning: these keys do not verify all releases (releases: %u, including "
                         "%s); nodes cannot install or roll back to such a release until you sign "
                         "and add it again",
                         count, newest);
        set_warning(x, text);
    }
}
