#include "agent/update/anchor.h"

#include "base/clock.h"
#include "base/file.h"
#include "package/handover.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define ANCHOR_BYTES_MAX 1024

/* The updaters of all releases read this file, and an older one drops the fields that it does not know. */
#define STORED_ANCHOR_FIELDS(X, T)            \
    X(T, 1, ID, cluster_id, 0, MSG_REQUIRED)  \
    X(T, 2, FIX, pinned, 32, MSG_REQUIRED)    \
    X(T, 3, FIX, root, 32, MSG_REQUIRED)      \
    X(T, 4, FIX, prepared, 32, MSG_REQUIRED)  \
    X(T, 5, I64, pinned_at_ms, 0, 0)          \
    X(T, 6, U64, trust_seq, 0, 0)             \
    X(T, 7, U64, keys_seq, 0, 0)              \
    X(T, 8, U64, floor, 0, 0)
MSG_DECLARE(stored_anchor, STORED_ANCHOR_FIELDS)
MSG_DEFINE(stored_anchor, STORED_ANCHOR_FIELDS)

/* Every user can open the directory, so the lock is a file that only its owner can open. */
int anchor_lock(const char *dir, int *ret_fd, struct errmsg *em)
{
    if (mkdir(dir, 0755) == 0 ? chmod(dir, 0755) != 0 : errno != EEXIST) {
        return file_errno("create", dir, em);
    }
    char *path = path_join(dir, "lock");
    const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    int rc = 0;
    if (fd >= 0 && TEMP_FAILURE_RETRY(flock(fd, LOCK_EX)) == 0) {
        *ret_fd = fd;
    } else {
        rc = file_errno("lock", path, em);
    }
    if (rc != 0 && fd >= 0) {
        (void)close(fd);
    }
    free(path);
    return rc;
}

int anchor_read(const char *dir, struct anchor *ret, struct errmsg *em)
{
    char *path = path_join(dir, ANCHOR_FILE);
    struct stored_anchor s;
    AUTO_BUF(bytes, ANCHOR_BYTES_MAX);
    int rc = file_read(path, &bytes, em);
    if (rc == 0 && msg_decode(&stored_anchor_desc, MSG_LENIENT, buf_blob(&bytes), &s) != 0) {
        rc = errmsg_set(em, -ERR_CORRUPT,
                        "%s is damaged: run `sudo rap join TOKEN --if-needed` on this host", path);
    }
    if (rc == 0) {
        *ret = (struct anchor){.cluster_id = s.cluster_id,
                               .pinned_at_ms = s.pinned_at_ms,
                               .trust_seq = s.trust_seq,
                               .keys_seq = s.keys_seq,
                               .floor = s.floor};
        memcpy(ret->pinned, s.pinned.data, PKI_HASH_BYTES);
        memcpy(ret->root, s.root.data, PKI_HASH_BYTES);
        memcpy(ret->prepared, s.prepared.data, PKI_HASH_BYTES);
    }
    free(path);
    return rc;
}

int anchor_write(const char *dir, const struct anchor *a, struct errmsg *em)
{
    const struct stored_anchor s = {.cluster_id = a->cluster_id,
                                    .pinned = blob_of(a->pinned, PKI_HASH_BYTES),
                                    .root = blob_of(a->root, PKI_HASH_BYTES),
                                    .prepared = blob_of(a->prepared, PKI_HASH_BYTES),
                                    .pinned_at_ms = a->pinned_at_ms,
                                    .trust_seq = a->trust_seq,
                                    .keys_seq = a->keys_seq,
                                    .floor = a->floor};
    char *path = path_join(dir, ANCHOR_FILE);
    AUTO_BUF(bytes, ANCHOR_BYTES_MAX);
    AUTO_BUF(stored, ANCHOR_BYTES_MAX);
    msg_encode(&stored_anchor_desc, &s, &bytes);
    /* A rollback must also work on a full disk. */
    const bool unchanged = file_read(path, &stored, NULL) == 0 &&
                           blob_equal(buf_blob(&stored), buf_blob(&bytes));
    const int rc = unchanged ? 0 : file_write_atomic(path, buf_blob(&bytes), 0644, em);
    free(path);
    return rc;
}

static bool is_same_root(const uint8_t a[PKI_HASH_BYTES], const uint8_t b[PKI_HASH_BYTES])
{
    return memcmp(a, b, PKI_HASH_BYTES) == 0;
}

static int pin_locked(const char *dir, const struct uuid *cluster_id,
                      const uint8_t root[PKI_HASH_BYTES], bool new_membership, struct errmsg *em)
{
    struct anchor a;
    const bool same_cluster = anchor_read(dir, &a, NULL) == 0 &&
                              uuid_equal(&a.cluster_id, cluster_id);
    if (new_membership || !same_cluster) {
        char *link = path_join(dir, HANDOVER_LINK);
        const int rc = unlink(link) == 0 || errno == ENOENT ? 0 : file_errno("remove", link, em);
        free(link);
        if (rc != 0) {
            return rc;
        }
        /* A compromised daemon can provoke `rap join --again`, which must not revive a revoked key. */
        if (!same_cluster || !is_same_root(a.root, root)) {
            a = (struct anchor){.cluster_id = *cluster_id};
        }
    } else if (is_same_root(a.pinned, root)) {
        return 0;
    }
    if (!is_same_root(a.root, root)) {
        memcpy(a.root, root, PKI_HASH_BYTES);
        memset(a.prepared, 0, PKI_HASH_BYTES);
        a.pinned_at_ms = clock_wall_ms();
    }
    memcpy(a.pinned, root, PKI_HASH_BYTES);
    return anchor_write(dir, &a, em);
}

int anchor_pin(const char *dir, const struct uuid *cluster_id, const uint8_t root[PKI_HASH_BYTES],
               bool new_membership, struct errmsg *em)
{
    int lock = -1;
    int rc = anchor_lock(dir, &lock, em);
    if (rc == 0) {
        rc = pin_locked(dir, cluster_id, root, new_membership, em);
        (void)close(lock);
    }
    return rc;
}

/* Checks that every root in the record has signed it. */
static int check_record(const struct uuid *cluster_id, struct blob signed_trust,
                        const struct trust_record *record, struct pki_trust_view *ret,
                        struct errmsg *em)
{
    struct mp_reader r;
    struct trust_root first;
    mp_reader_init(&r, record->roots.raw);
    if (msg_decode(&trust_root_desc, MSG_LENIENT, mp_get_bin(&r, TRUST_RECORD_MAX), &first) != 0) {
        return errmsg_set(em, -ERR_MALFORMED, "a root in the trust record is malformed");
    }
    struct pki_trust *trust = pki_trust_new(cluster_id);
    int rc = pki_trust_set_root(trust, first.der, em);
    if (rc == 0) {
        rc = pki_trust_check(trust, signed_trust, ret, em);
    }
    pki_trust_free(trust);
    return rc;
}

int anchor_follow(struct anchor *a, struct blob signed_trust, struct errmsg *em)
{
    struct signed_trust whole;
    struct trust_record record;
    struct pki_trust_view view = {.count = 0};
    if (msg_decode(&signed_trust_desc, MSG_LENIENT, signed_trust, &whole) != 0 ||
        msg_decode(&trust_record_desc, MSG_LENIENT, whole.record, &record) != 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the trust record is malformed");
    }
    /* A pin has no sequence number. The pinned root has also signed the records in which its predecessor was still
     * active, and only their time shows that they are replayed. */
    if (record.seq <= a->trust_seq || record.issued_at_ms < a->pinned_at_ms) {
        return 0;
    }
    const int rc = check_record(&a->cluster_id, signed_trust, &record, &view, em);
    if (rc != 0) {
        return rc;
    }
    struct anchor next = *a;
    bool chained = false;
    next.trust_seq = view.seq;
    memset(next.prepared, 0, PKI_HASH_BYTES);
    for (size_t i = 0; i < view.count; i++) {
        const uint8_t *listed = view.roots[i].cert.fingerprint;
        chained = chained || is_same_root(listed, a->root) || is_same_root(listed, a->prepared);
        switch (view.roots[i].status) {
            case TRUST_ROOT_ACTIVE:
                memcpy(next.root, listed, PKI_HASH_BYTES);
                break;
            case TRUST_ROOT_PREPARED:
                memcpy(next.prepared, listed, PKI_HASH_BYTES);
                break;
            case TRUST_ROOT_RETIRING:
                break;
        }
    }
    if (!chained) {
        return errmsg_set(
            em, -ERR_BAD_SIGNATURE,
            "the trust anchor has missed a root rotation: run `sudo rap join TOKEN --if-needed` "
            "with a new token");
    }
    *a = next;
    return 0;
}
