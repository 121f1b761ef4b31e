#include "agent/update/wanted.h"

#include "base/text.h"
#include "wire/messages/release_msg.h"

/* Before a program replaces another one that has brought what it keeps to a newer form. */
static int check_form(enum build_store store, uint64_t have, uint64_t from, uint64_t to,
                      struct errmsg *em)
{
    return have == 0 || (have >= from && have <= to)
               ? 0
               : errmsg_set(em, -ERR_SCHEMA,
                            "the release cannot read this node's data: `%s` has format %llu, but "
                            "the release supports %llu to %llu",
                            build_store_word(store), (unsigned long long)have,
                            (unsigned long long)from, (unsigned long long)to);
}

static int check_migrations(const struct release_manifest *m, const struct wanted_by *by,
                            struct errmsg *em)
{
    struct mp_reader r;
    struct release_migration g;
    int rc = 0;
    mp_reader_init(&r, m->migrations.raw);
    for (uint32_t i = 0; rc == 0 && i < m->migrations.count; i++) {
        rc = msg_decode(&release_migration_desc, MSG_LENIENT,
                        mp_get_bin(&r, RELEASE_MANIFEST_BYTES), &g);
        for (unsigned k = 0; rc == 0 && k < BUILD_STORES; k++) {
            rc = blob_equal(g.store, blob_str(build_store_word(k)))
                     ? check_form(k, by->forms[k], g.from, g.to, em)
                     : 0;
        }
    }
    return rc;
}

int wanted_release(const struct config_release *c, const struct wanted_by *by, struct slots *slots,
                   struct slot *ret, uint64_t *ret_size, struct errmsg *em)
{
    struct release_keys keys;
    struct release_manifest m;
    struct release_file f;
    if (by->root == NULL) {
        return errmsg_set(
            em, -ERR_BAD_CERT,
            "cannot verify the release: this node does not know the cluster's root CA");
    }
    int rc = release_keys_verify(c->keys, by->root, &by->cluster_id, &keys, em);
    if (rc == 0 && keys.seq < slots->keys_seq) {
        rc = errmsg_set(
            em, -ERR_ROLLBACK,
            "cannot verify the release: the release signing keys have been replaced by newer keys");
    }
    if (rc == 0) { /* also where the release is not signed by them: earlier keys are out */
        slots->keys_seq = keys.seq;
    }
    rc = rc != 0 ? rc : release_verify(c->release, &keys, &m, em);
    if (rc != 0) {
        return rc;
    }
    if (m.number < slots->floor) {
        return errmsg_set(
            em, -ERR_ROLLBACK,
            "the release is older than the oldest version that this node may roll back to");
    }
    if (!blob_equal(m.component, blob_str(RELEASE_OF_NODE)) ||
        release_file_for(&m, by->own->system, &f) != 0) {
        return errmsg_set(em, -ERR_NOT_FOUND, "the release has no file for %s", by->own->system);
    }
    rc = check_migrations(&m, by, em);
    if (rc != 0) {
        return rc;
    }
    *ret = (struct slot){.is = true, .number = m.number, .floor = m.floor};
    memcpy(ret->sha256, f.sha256.data, sizeof ret->sha256);
    (void)snprintf(ret->system, sizeof ret->system, "%s", by->own->system);
    text_copy(ret->name, sizeof ret->name, m.version);
    *ret_size = f.size;
    return 0;
}

int wanted_package(const struct build *package, const struct wanted_by *by,
                   const struct slots *slots, struct errmsg *em)
{
    int rc = package->number < slots->floor
                 ? errmsg_set(em, -ERR_ROLLBACK,
                              "the installed package is older than the oldest version that this "
                              "node may roll back to")
                 : 0;
    for (unsigned k = 0; rc == 0 && k < BUILD_STORES; k++) {
        rc = package->forms[k] == 0 ? 0 : check_form(k, by->forms[k], 1, package->forms[k], em);
    }
    return rc;
}
