#include "agent/behind.h"

#include "base/file.h"
#include "base/os/files.h"
#include "wire/messages/access_msg.h"

#include <unistd.h>

#define AHEAD "config-stored"
#define BEHIND "config-not-stored"

/* Lists of grants are only compared for equality, so any change may allow less than before. */
static bool keeps_grants(const struct config_lease *l, const struct config_lease *old)
{
    if (old->serves_restricted && !l->serves_restricted && l->grants.count == 0 &&
        l->max_session_ms == 0) {
        return true;
    }
    return l->serves_restricted <= old->serves_restricted &&
           blob_equal(l->grants.raw, old->grants.raw);
}

static bool keeps_terms(const struct config_lease *l, const struct config_lease *old)
{
    return (l->serves_if & ~old->serves_if) == 0 && l->ssh_record <= old->ssh_record &&
           l->expires_at_ms >= old->expires_at_ms &&
           (l->max_session_ms == 0 || l->max_session_ms == old->max_session_ms) &&
           blob_equal(l->ssh_logins, old->ssh_logins) && keeps_grants(l, old);
}

static bool has_lease(const struct config *c, const struct config_lease *old)
{
    struct config_iter it;
    struct config_lease l;
    config_iter_init(&it, c->body.leases);
    while (config_next(&it, &config_lease_desc, &l) == 1) {
        if (uuid_equal(&l.lease_id, &old->lease_id)) {
            return keeps_terms(&l, old);
        }
    }
    return false;
}

bool behind_takes_away(const struct config *old, const struct config *cfg, int64_t now_ms)
{
    struct config_iter it;
    struct config_lease l;
    if (old == NULL) {
        return false;
    }
    config_iter_init(&it, old->body.leases);
    while (config_next(&it, &config_lease_desc, &l) == 1) {
        if (l.expires_at_ms > now_ms && !has_lease(cfg, &l)) {
            return true;
        }
    }
    return !blob_equal(old->body.revocations.raw, cfg->body.revocations.raw) ||
           !blob_equal(old->body.disabled_keys.raw, cfg->body.disabled_keys.raw);
}

void behind_mark(const char *folder, bool behind)
{
    char *from = path_join(folder, behind ? AHEAD : BEHIND);
    char *to = path_join(folder, behind ? BEHIND : AHEAD);
    if (os_rename(from, to) == 0 || access(to, F_OK) != 0) {
        int fd = os_open(to, O_WRONLY | O_CREAT, 0600);
        if (fd >= 0) {
            (void)close(fd);
        }
        (void)file_sync_dir(folder, NULL); /* as well as such a disk can */
    }
    free(from);
    free(to);
}

bool behind_is_marked(const char *folder)
{
    char *path = path_join(folder, BEHIND);
    bool is = access(path, F_OK) == 0;
    free(path);
    return is;
}
