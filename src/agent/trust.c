/* Which roots count, as the owner signed it (wire/messages/trust_msg.h). A record comes beside each configuration and
 * is kept on its own, so that no configuration without one makes a node forget a root that was retired. */
#include "agent/agent_impl.h"

#include "agent/trust_log.h"
#include "base/file.h"
#include "base/rng.h"

#include <unistd.h>

/* Within this, nodes tell that they have a new record: the owner waits for it. */
#define REPORT_WITHIN_MS 2000

/* A client that has missed a root rotation gets its new root from a login (client/login/computer.c). This file then holds
 * the chain that it had, until it has stored a configuration under the new root. */
#define FORMER_CHAIN "former.crt"

static bool has_former_chain(const struct member *m)
{
    char *path = member_path(m, FORMER_CHAIN);
    const bool found = file_exists(path);
    free(path);
    return found;
}

struct pki_trust *trust_of_former_root(const struct member *m, struct blob stored_config)
{
    if (!has_former_chain(m)) {
        return NULL;
    }
    struct buf chain[3];
    struct pki_trust *trust = pki_trust_new(&m->cluster_id);
    char *path = member_path(m, FORMER_CHAIN);
    for (size_t i = 0; i < ARRAY_SIZE(chain); i++) {
        buf_init(&chain[i], CERT_DER_MAX);
    }
    const struct blob record = config_trust(stored_config);
    if (pki_pem_load(path, chain, ARRAY_SIZE(chain), NULL) != 0 ||
        pki_trust_set_root(trust, buf_blob(&chain[2]), NULL) != 0 ||
        (record.len > 0 && pki_trust_adopt(trust, record, NULL) != 0)) {
        pki_trust_free(trust);
        trust = NULL;
    }
    for (size_t i = 0; i < ARRAY_SIZE(chain); i++) {
        buf_fini(&chain[i]);
    }
    free(path);
    return trust;
}

void trust_forget_former_root(const struct member *m)
{
    char *path = member_path(m, FORMER_CHAIN);
    (void)unlink(path); /* If it stays, the next stored configuration removes it. */
    free(path);
}

void agent_restore_trust(struct member *m, struct pki_trust *trust)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf record;
    if (has_former_chain(m)) {
        /* The record predates the login's root. If it cannot be dropped, the next one replaces it. */
        (void)member_drop(m, MEMBER_TRUST_RECORD, NULL);
        return;
    }
    buf_init(&record, TRUST_SIGNED_MAX);
    int rc = member_get(m, MEMBER_TRUST_RECORD, &record);
    if (rc == 0) {
        rc = pki_trust_adopt(trust, buf_blob(&record), &em);
    }
    if (rc != 0 && rc != -ERR_NOT_FOUND) {
        log_error(LOG_AGENT, "cannot use the list of trusted root CAs that is saved on disk",
                  "error=%s why=\"%s\" next=\"if the root CA was rotated while this node was "
                  "offline, enrol the node again with a new token\"",
                  err_slug(rc), em.text);
    }
    buf_fini(&record);
}

void agent_put_roots(const struct agent *a, struct buf *out)
{
    (void)member_get(a->member, MEMBER_TRUST_RECORD, out);
}

int trust_adopt(struct agent *a, struct blob signed_config, struct errmsg *em)
{
    return agent_adopt_roots(a, config_trust(signed_config), em);
}

int trust_store(struct agent *a, struct errmsg *em)
{
    int rc = trust_log_store(a->member, em);
    if (rc == 0 && a->unstored_roots.len > 0) {
        rc = member_put(a->member, MEMBER_TRUST_RECORD, buf_blob(&a->unstored_roots), em);
    }
    if (rc == 0) {
        buf_clear(&a->unstored_roots);
    }
    return rc;
}

int agent_adopt_roots(struct agent *a, struct blob record, struct errmsg *em)
{
    struct pki_trust_view view;
    struct errmsg why = ERRMSG_INIT;
    if (record.len == 0 || a->closing) {
        return 0;
    }
    int rc = pki_trust_check(a->cfg.trust, record, &view, em);
    if (rc == -ERR_ROLLBACK) {
        return 0; /* the one in force, or older: no news */
    }
    if (rc == 0) {
        rc = pki_trust_adopt(a->cfg.trust, record, em);
    }
    if (rc != 0) {
        return errmsg_wrap(em, rc, "roots");
    }
    log_info(LOG_AGENT, "trusted root CAs changed", "record=%llu roots=%zu",
             (unsigned long long)view.seq, view.count);
    trust_log_add(a->member, record);
    /* What is signed under the new root counts at once; the disk may take its time. */
    buf_clear(&a->unstored_roots);
    buf_add(&a->unstored_roots, record.data, record.len);
    if (trust_store(a, &why) != 0) {
        log_warn(LOG_AGENT, "cannot save the list of trusted root CAs to disk",
                 "why=\"%s\" next=\"free disk space\"", why.text);
    }
    (void)fabric_recheck(a->fabric);
    uplink_report_by(&a->uplink, agent_mono_ms() + rng_u64() % REPORT_WITHIN_MS);
    return 0;
}
