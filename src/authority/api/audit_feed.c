#include "authority/audit_feed.h"

#include "authority/authority_impl.h"
#include "authority/nouns/operations/feed.h"

size_t authority_feeds(struct authority *a, struct audit_feed ret[FEEDS_MAX])
{
    return a->closing || !state_is_known(a) || a->leader_since_ms == 0 ? 0
                                                                       : feeds_read(a->fsm, ret);
}

void authority_feed_read(struct authority *a, uint64_t after_seq, uint32_t limit,
                         void (*cb)(void *data, int rc, struct blob page), void *data)
{
    char cursor[32];
    struct mp_writer w;
    struct mp_doc d;
    (void)snprintf(cursor, sizeof cursor, "%llu", (unsigned long long)after_seq);
    AUTO_BUF(args, 256);
    mp_writer_init(&w, &args);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "cursor", cursor);
    mp_doc_int(&w, &d, "limit", limit);
    mp_doc_str(&w, &d, "names", "true");
    mp_doc_end(&w, &d);
    call_internal(a, "audit.list", buf_blob(&args), NULL, ACTOR_SYSTEM, "", cb, data);
}

void authority_feed_progress(struct authority *a, const struct feed_progress *progress)
{
    call_system(a, "feed.progress", &feed_progress_desc, progress, call_ignore, NULL);
}

void authority_feeds_metrics(struct authority *a, struct prom *p)
{
    struct audit_feed feeds[FEEDS_MAX];
    const size_t count = authority_feeds(a, feeds);
    const int64_t now_ms = authority_now_ms(a);
    if (count == 0) {
        return;
    }
    prom_family(p, PROM_GAUGE, "rap_audit_feed_behind_events",
                "Number of audit events that the feed's receiver has not accepted yet.");
    for (size_t i = 0; i < count; i++) {
        prom_labelled(p, "feed", feeds[i].name, feeds[i].behind);
    }
    prom_family(p, PROM_GAUGE, "rap_audit_feed_lag_seconds",
                "Time for which the feed has been failing, or its oldest unsent event has waited.");
    for (size_t i = 0; i < count; i++) {
        const int64_t since_ms = feeds[i].waiting_since_ms;
        prom_label(p, "feed", feeds[i].name);
        prom_ms(p, since_ms == 0 || since_ms > now_ms ? 0 : now_ms - since_ms);
    }
    prom_family(p, PROM_GAUGE, "rap_audit_feed_failing", "1 while the feed's last attempt failed.");
    for (size_t i = 0; i < count; i++) {
        prom_labelled(p, "feed", feeds[i].name, feeds[i].error[0] != '\0');
    }
}
