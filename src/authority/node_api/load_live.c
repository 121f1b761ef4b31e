#include "authority/node_api/load_live.h"

#include "authority/node_api/serve.h"
#include "authority/nouns/membership/cluster.h"

/* These bounds keep the sums from overflowing with up to 2^17 nodes. */
#define CPUS_MAX 65536
#define AMOUNT_MAX (UINT64_C(1) << 46)
#define EXPIRES_AFTER_HEARTBEATS 3

void load_seen_store(struct load_seen *seen, const struct heartbeat *hb, uint64_t now_ms)
{
    const struct load_report *r = &seen->report;
    seen->at_ms = now_ms;
    seen->known = hb->load.len > 0 &&
                  msg_decode(&load_report_desc, MSG_LENIENT, hb->load, &seen->report) == 0 &&
                  r->cpus <= CPUS_MAX && r->cpu_permille <= 1000 && r->memory_bytes <= AMOUNT_MAX &&
                  r->memory_used_bytes <= r->memory_bytes && r->connections <= AMOUNT_MAX &&
                  r->received_bytes_per_second <= AMOUNT_MAX &&
                  r->sent_bytes_per_second <= AMOUNT_MAX;
}

static bool is_current(const struct authority *a, const struct live_node *n, uint64_t now_ms)
{
    return n != NULL && n->load.known &&
           now_ms - n->load.at_ms <= (uint64_t)health_interval_ms(a) * EXPIRES_AFTER_HEARTBEATS;
}

static void put_if_known(struct mp_writer *w, struct mp_doc *d, const char *key, bool known,
                         uint64_t value)
{
    mp_doc_key(w, d, key);
    if (known) {
        mp_put_u64(w, value);
    } else {
        mp_put_nil(w);
    }
}

static void put_report(const struct load_report *r, struct mp_writer *w, struct mp_doc *d)
{
    put_if_known(w, d, "cpus", r->cpus > 0, r->cpus);
    put_if_known(w, d, "cpu_percent", r->cpus > 0, (r->cpu_permille + 5) / 10);
    put_if_known(w, d, "memory_bytes", r->memory_bytes > 0, r->memory_bytes);
    put_if_known(w, d, "memory_used_bytes", r->memory_bytes > 0, r->memory_used_bytes);
    put_if_known(w, d, "connections", true, r->connections);
    put_if_known(w, d, "received_bytes_per_second", r->interval_ms > 0,
                 r->received_bytes_per_second);
    put_if_known(w, d, "sent_bytes_per_second", r->interval_ms > 0, r->sent_bytes_per_second);
}

void load_put_node(struct authority *a, const struct uuid *node_id, struct mp_writer *w)
{
    struct live_node *n;
    struct mp_doc d;
    HASH_FIND(hh, a->serve->live, node_id, sizeof *node_id, n);
    if (!is_current(a, n, authority_mono_ms())) {
        mp_put_nil(w);
        return;
    }
    mp_doc_begin(w, &d);
    put_report(&n->load.report, w, &d);
    mp_doc_end(w, &d);
}

static void put_busiest(struct authority *a, const struct live_node *n, struct mp_writer *w,
                        struct mp_doc *d)
{
    char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1] = "";
    if (n != NULL) {
        uuid_format(&n->node_id, id);
        (void)fsm_node_name(state_db(a), id, name); /* the name is for display */
    }
    mp_doc_str(w, d, "busiest_node", name[0] == '\0' ? NULL : name);
    put_if_known(w, d, "busiest_cpu_percent", n != NULL,
                 n == NULL ? 0 : (n->load.report.cpu_permille + 5) / 10);
}

void load_put_cluster(struct authority *a, struct mp_writer *w)
{
    const uint64_t now_ms = authority_mono_ms();
    const struct live_node *busiest = NULL;
    struct load_report sum = {.cpus = 0};
    struct mp_doc d;
    int64_t reporting = 0;
    for (const struct live_node *n = a->serve->live; n != NULL; n = n->hh.next) {
        const struct load_report *r = &n->load.report;
        if (!is_current(a, n, now_ms)) {
            continue;
        }
        reporting++;
        sum.cpus += r->cpus;
        sum.cpu_permille += r->cpus * r->cpu_permille;
        sum.memory_bytes += r->memory_bytes;
        sum.memory_used_bytes += r->memory_used_bytes;
        sum.connections += r->connections;
        if (r->interval_ms > 0) {
            sum.interval_ms = r->interval_ms;
            sum.received_bytes_per_second += r->received_bytes_per_second;
            sum.sent_bytes_per_second += r->sent_bytes_per_second;
        }
        if (r->cpus > 0 &&
            (busiest == NULL || r->cpu_permille > busiest->load.report.cpu_permille)) {
            busiest = n;
        }
    }
    if (reporting == 0) {
        mp_put_nil(w);
        return;
    }
    sum.cpu_permille = sum.cpus == 0 ? 0 : sum.cpu_permille / sum.cpus;
    mp_doc_begin(w, &d);
    mp_doc_int(w, &d, "nodes_reporting", reporting);
    put_report(&sum, w, &d);
    put_busiest(a, busiest, w, &d);
    mp_doc_end(w, &d);
}
