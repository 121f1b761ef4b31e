#include "node/acme/certificate_store.h"

#include "base/crc32c.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"

#include <dirent.h>
#include <unistd.h>

#define SHORT_LIFE_MS (10LL * 24 * 3600 * 1000)

/* The HTTPS process would find the damage, but then the certificate would already count as valid. */
static uint32_t checksum_of(const struct acme_file *f)
{
    const uint32_t crc = crc32c(crc32c(0, f->chain.data, f->chain.len), f->key.data, f->key.len);
    return crc32c(crc, f->order_key.data, f->order_key.len);
}

struct stored_certificate *certificate_store_get(struct certificate_store *s, const char *name)
{
    struct stored_certificate *c;
    struct errmsg em = {.text = "the file is damaged"};
    HASH_FIND_STR(s->all, name, c);
    if (c != NULL) {
        return c;
    }
    c = xcalloc(1, sizeof *c);
    text_copy(c->name, sizeof c->name, blob_str(name));
    HASH_ADD_STR(s->all, name, c);
    buf_init(&c->bytes, ACME_MESSAGE_MAX);
    char *path = path_join(s->folder, name);
    const int rc = file_read(path, &c->bytes, &em);
    if (rc != -ERR_NOT_FOUND &&
        (rc != 0 || msg_decode(&acme_file_desc, MSG_LENIENT, buf_blob(&c->bytes), &c->file) != 0 ||
         c->file.checksum != checksum_of(&c->file))) {
        log_warn(LOG_ADMIN, "cannot read an HTTPS certificate", "file=%s why=\"%s\"", path,
                 em.text);
        c->file = (struct acme_file){.expires_at_ms = 0};
        c->is_unreadable = true;
    }
    free(path);
    return c;
}

int certificate_store_put(struct certificate_store *s, struct stored_certificate *c,
                          const struct acme_file *file, struct errmsg *em)
{
    struct buf bytes;
    buf_init(&bytes, ACME_MESSAGE_MAX);
    struct acme_file summed = *file;
    summed.checksum = checksum_of(file);
    msg_encode(&acme_file_desc, &summed, &bytes);
    CHECK(bytes.err == 0);
    char *path = path_join(s->folder, c->name);
    int rc = file_mkdirs(s->folder, em);
    if (rc == 0 && (rc = file_write_atomic(path, buf_blob(&bytes), 0600, em)) == 0) {
        const struct buf previous = c->bytes;
        c->has_changed = c->has_changed || !blob_equal(c->file.chain, file->chain);
        c->is_unreadable = false;
        c->bytes = bytes;
        bytes = previous;
        CHECK(msg_decode(&acme_file_desc, MSG_STRICT, buf_blob(&c->bytes), &c->file) == 0);
    }
    buf_wipe(&bytes);
    free(path);
    return rc;
}

static void forget_certificate(struct certificate_store *s, struct stored_certificate *c)
{
    HASH_DEL(s->all, c);
    buf_wipe(&c->bytes);
    free(c);
}

/* A valid certificate stays, so that a name that is published again needs no new order. An unreadable file stays too, because it
 * may belong to an administrator. */
void certificate_store_prune(struct certificate_store *s, int64_t now_ms)
{
    struct stored_certificate *c, *next;
    DIR *dir = opendir(s->folder);
    for (const struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        if (text_is_host(entry->d_name, strlen(entry->d_name))) {
            c = certificate_store_get(s, entry->d_name);
            if (!c->is_wanted && !c->is_unreadable && c->file.expires_at_ms < now_ms) {
                char *path = path_join(s->folder, c->name);
                if (unlink(path) == 0) { /* Otherwise the next call tries again. */
                    log_info(LOG_ADMIN,
                             "deleted an unused HTTPS certificate that is no longer valid",
                             "file=%s", path);
                }
                free(path);
            }
        }
    }
    if (dir != NULL) {
        (void)closedir(dir); /* It was only read. */
    }
    HASH_ITER(hh, s->all, c, next)
    {
        if (!c->is_wanted && !c->is_served) {
            forget_certificate(s, c);
        }
    }
}

void certificate_store_fini(struct certificate_store *s)
{
    while (s->all != NULL) {
        forget_certificate(s, s->all);
    }
    free(s->folder);
}

/* The defaults are those that Let's Encrypt recommends. A late window must still leave time for retries. */
int64_t certificate_renewal_ms(const struct acme_file *file, int64_t from_ms, int64_t until_ms)
{
    const int64_t life_ms = file->expires_at_ms - file->valid_from_ms;
    const int64_t latest_ms = file->expires_at_ms - life_ms / 6;
    if (from_ms <= 0 || until_ms <= from_ms) {
        return file->expires_at_ms - life_ms / (life_ms < SHORT_LIFE_MS ? 2 : 3);
    }
    const int64_t thousandths = crc32c(0, file->chain.data, file->chain.len) % 1000;
    const int64_t chosen_ms = from_ms + (until_ms - from_ms) / 1000 * thousandths;
    return chosen_ms < latest_ms ? chosen_ms : latest_ms;
}
