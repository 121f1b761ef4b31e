/* Without a majority nothing is committed, alerts are not either (alerts.c). So each authority that is left tells people by itself,
 * by an id that all of them work out from the last term that decided anything: a mailbox shows one message. */
#include "authority/maintenance/alerts.h"
#include "authority/maintenance/upkeep.h"

#include "pki/pki.h"

#define ALONE_MS 30000 /* elections, restarts and updates pass */

static bool votes(const struct authority *a, const struct core_status *s)
{
    const raft_id own = core_raft_id(&a->cfg.node_id);
    for (size_t i = 0; i < s->members_count; i++) {
        if (s->members[i].id == own) {
            return s->members[i].raft_role == RAFT_VOTER;
        }
    }
    return false;
}

static struct uuid id_of(const struct authority *a, const struct core_status *s)
{
    char id[UUID_TEXT_MAX], text[UUID_TEXT_MAX + 32];
    uint8_t hash[PKI_HASH_BYTES];
    uuid_format(&a->cfg.cluster_id, id);
    (void)snprintf(text, sizeof text, "%s alone after %llu", id, (unsigned long long)s->last_term);
    pki_sha256(blob_str(text), hash);
    return uuid_make(0, hash);
}

static void tell(struct authority *a, const struct core_status *s, bool over)
{
    char detail[ALERT_TEXT_MAX_BYTES + 1];
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    (void)snprintf(detail, sizeof detail,
                   over ? "%u of %u authorities are reachable."
                        : "%u of %u authorities are reachable. No changes can be committed. "
                          "Existing sessions and workloads continue.",
                   s->seen, s->voters);
    buf_init(&doc, 4096);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_uuid(&w, &d, "id", &a->upkeep->alone_id);
    mp_doc_uuid(&w, &d, "cluster_id", &a->cfg.cluster_id);
    mp_doc_str(&w, &d, "kind", ALERT_ALONE);
    mp_doc_str(&w, &d, "severity", "bad");
    mp_doc_str(&w, &d, "title", "The cluster has no quorum");
    mp_doc_str(&w, &d, "detail", detail);
    mp_doc_str(&w, &d, "next", "rap authority list");
    mp_doc_time(&w, &d, "began_at", a->alone_since_ms);
    mp_doc_time(&w, &d, "ended_at", over ? authority_now_ms(a) : 0);
    mp_doc_int(&w, &d, "told", over ? ALERT_TELLING_OVER : ALERT_TELLING);
    mp_doc_end(&w, &d);
    if (doc.err == 0) {
        a->cfg.tell(a->cfg.data, buf_blob(&doc));
    }
    buf_fini(&doc);
}

void alone_tick(struct authority *a)
{
    static const struct uuid none;
    struct core_status s;
    core_status_brief(a->core, &s);
    const bool told = !uuid_equal(&a->upkeep->alone_id, &none);
    if (s.quorum) {
        if (told) {
            tell(a, &s, true);
            a->upkeep->alone_id = none;
        }
        a->alone_since_ms = 0;
        return;
    }
    if (a->alone_since_ms == 0) {
        a->alone_since_ms = authority_now_ms(a);
        a->upkeep->alone_ms = authority_mono_ms();
    }
    if (told || a->cfg.tell == NULL || authority_mono_ms() - a->upkeep->alone_ms < ALONE_MS) {
        return;
    }
    core_status(a->core, &s);
    if (votes(a, &s)) {
        a->upkeep->alone_id = id_of(a, &s);
        tell(a, &s, false);
    }
}
