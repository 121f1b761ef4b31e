/* Reports the limits that this node divides into shares, in heartbeats and as metrics. */
#include "agent/desktop/adapter.h"
#include "node/front/front.h"
#include "node/node_impl.h"
#include "wire/messages/share_msg.h"

#define SHARE_SAMPLE_MAX_BYTES 128

/* A limit that this node does not have is all zeros. */
static void read_shares(struct node *n, struct share_status ret[SHARED_LIMITS_COUNT])
{
    memset(ret, 0, SHARED_LIMITS_COUNT * sizeof *ret);
    front_read_shares(n, ret);
    if (n->access != NULL) {
        share_table_status(&access_desks(n->access)->vnc_shares, &ret[SHARED_VNC]);
        share_table_status(&access_desks(n->access)->rdp_shares, &ret[SHARED_RDP]);
    }
}

static int open_shares(struct node *n, struct errmsg *em)
{
    (void)em;
    buf_init(&n->share_samples, (size_t)SHARED_LIMITS_COUNT * SHARE_SAMPLE_MAX_BYTES);
    return 0;
}

static void report_shares(struct node *n, struct heartbeat *hb, struct buf *links,
                          struct buf *routes)
{
    struct share_status all[SHARED_LIMITS_COUNT];
    (void)links, (void)routes;
    if (n->stopping) {
        return;
    }
    read_shares(n, all);
    buf_clear(&n->share_samples);
    for (size_t i = 0; i < SHARED_LIMITS_COUNT; i++) {
        const struct share_sample sample = {.limit = i,
                                            .kind = all[i].kind,
                                            .name = blob_str(all[i].name),
                                            .held = all[i].held,
                                            .share = all[i].share};
        if (sample.held > 0) {
            msg_list_add(&share_sample_desc, &sample, &n->share_samples, &hb->shares.count);
        }
    }
    hb->shares.raw = buf_blob(&n->share_samples);
}

static void put_share_metrics(struct node *n, struct prom *p)
{
#define X(id, name, words) name,
    static const char *const names[] = {SHARED_LIMITS(X)};
#undef X
    struct share_status all[SHARED_LIMITS_COUNT];
    read_shares(n, all);
    prom_family(p, PROM_GAUGE, "rap_share_used",
                "What all parties together hold of a limit that this node divides into shares.");
    for (size_t i = 0; i < SHARED_LIMITS_COUNT; i++) {
        prom_labelled(p, "limit", names[i], all[i].used);
    }
    prom_family(p, PROM_GAUGE, "rap_share_nearly_used",
                "1 if a party holds three quarters of its share of the limit.");
    for (size_t i = 0; i < SHARED_LIMITS_COUNT; i++) {
        prom_labelled(p, "limit", names[i], all[i].held > 0);
    }
    prom_family(p, PROM_COUNTER, "rap_share_refusals_total",
                "Requests that were refused because the limit or the party's share was used up.");
    for (size_t i = 0; i < SHARED_LIMITS_COUNT; i++) {
        prom_labelled(p, "limit", names[i], all[i].refused);
    }
}

static void close_shares(struct node *n)
{
    buf_fini(&n->share_samples);
}

const struct part shares_part = {.open = open_shares,
                                 .report = report_shares,
                                 .metrics = put_share_metrics,
                                 .close = close_shares};
