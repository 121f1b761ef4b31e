/* Faults of the way to other nodes, made here at the socket: packets that leave or arrive are dropped, held back or
 * doubled.
 *
 * Packets carry addresses, while faults name nodes. For each packet with an unknown address the directory and the
 * live sessions are asked whether one of the nodes is there. An address that is one of theirs stays known for as long
 * as the fault is on, because a peer that is cut off is soon forgotten otherwise. */
#include "fabric/fabric_impl.h"

#include "wire/messages/fault_msg.h"

#define KNOWN_MAX 128                  /* addresses of one fault */
#define HELD_BYTES_MAX ((size_t)32 << 20) /* beyond that packets are lost, as in any queue */
#define OVERTAKEN_NS (10 * NS_PER_MS)
#define AGAIN_NS NS_PER_MS

struct rule {
    struct link link;
    struct uuid id;
    enum fault_kind kind;
    int64_t amount;
    bool one_way;
    bool but; /* the fault is about everybody but these nodes */
    struct uuid nodes[FAULT_NODES_MAX];
    size_t count;
    struct addr known[KNOWN_MAX]; /* of these nodes; a ring */
    size_t known_count;
};

struct held {
    struct link link;
    uint64_t due_ns;
    struct addr from;
    struct source src;
    size_t len;
    uint8_t data[];
};

struct packet_faults {
    struct fabric *f;
    struct seam seam;
    struct link rules;
    struct link held; /* the next one first */
    size_t held_bytes;
    struct timer timer;
    struct prng rng;
};

static bool is_at(struct peer *p, const struct addr *at)
{
    for (size_t i = 0, n = peer_addresses(p); i < n; i++) {
        struct addr a = *peer_address(p, i);
        endpoint_unmap(&a);
        if (addr_equal(&a, at)) {
            return true;
        }
    }
    for (size_t i = 0; i < 4; i++) {
        const struct session *ss = p->up[i / 2][i % 2];
        struct addr a;
        if (ss != NULL && !ss->path.relayed) {
            path_address(ss, &a);
            if (addr_equal(&a, at)) {
                return true;
            }
        }
    }
    return false;
}

static bool lists(struct packet_faults *x, struct rule *r, const struct addr *at)
{
    size_t n = r->known_count < KNOWN_MAX ? r->known_count : KNOWN_MAX;
    for (size_t i = 0; i < n; i++) {
        if (addr_equal(&r->known[i], at)) {
            return true;
        }
    }
    for (size_t i = 0; i < r->count; i++) {
        struct peer *p = peer_find(x->f, &r->nodes[i]);
        if (p != NULL && is_at(p, at)) {
            r->known[r->known_count++ % KNOWN_MAX] = *at;
            return true;
        }
    }
    return false;
}

static bool is_about(struct packet_faults *x, struct rule *r, const struct addr *with)
{
    struct addr at = *with;
    endpoint_unmap(&at);
    return (r->count == 0 && r->but) || lists(x, r, &at) != r->but;
}

/* --- packets --- */

static void release(struct held *h, struct packet_faults *x)
{
    list_del(&h->link);
    x->held_bytes -= h->len;
    free(h);
}

static void on_due(struct timer *t)
{
    struct packet_faults *x = container_of(t, struct packet_faults, timer);
    struct fabric *f = x->f;
    while (!list_empty(&x->held) && !f->closing) {
        struct held *h = container_of(x->held.next, struct held, link);
        if (h->due_ns > f->now_ns) {
            timer_set(f, &x->timer, h->due_ns);
            break;
        }
        endpoint_receive(f, &h->from, &h->src, blob_of(h->data, h->len));
        release(h, x);
    }
    relay_deliver(f);
}

/* In the order in which they are due. */
static void hold(struct packet_faults *x, const struct held *what, struct blob packet)
{
    if (x->held_bytes + packet.len > HELD_BYTES_MAX) {
        return;
    }
    struct held *h = xmalloc(sizeof *h + packet.len);
    *h = *what;
    h->len = packet.len;
    memcpy(h->data, packet.data, packet.len);
    struct link *before = x->held.prev;
    while (before != &x->held && container_of(before, struct held, link)->due_ns > h->due_ns) {
        before = before->prev;
    }
    list_add(before->next, &h->link);
    x->held_bytes += h->len;
    if (x->held.next == &h->link) {
        timer_set(x->f, &x->timer, h->due_ns);
    }
}

static bool falls(struct packet_faults *x, const struct rule *r)
{
    return (int64_t)prng_below(&x->rng, 1000) < r->amount;
}

static bool receives(void *data, const struct addr *from, const struct source *src,
                     struct blob packet)
{
    struct packet_faults *x = data;
    uint64_t late_ns = 0;
    bool twice = false;
    for (struct link *l = x->rules.next; l != &x->rules; l = l->next) {
        struct rule *r = container_of(l, struct rule, link);
        if (!is_about(x, r, from)) {
            continue;
        }
        switch (r->kind) {
            case FAULT_PARTITION:
                if (!r->one_way) {
                    return false;
                }
                break;
            case FAULT_LOSS:
                if (falls(x, r)) {
                    return false;
                }
                break;
            case FAULT_DELAY:
                late_ns += (uint64_t)r->amount * NS_PER_MS;
                break;
            case FAULT_REORDER:
                late_ns += falls(x, r) ? OVERTAKEN_NS : 0;
                break;
            case FAULT_DUPLICATE:
                twice = twice || falls(x, r);
                break;
            case FAULT_PAUSE: /* fabric_fault_begin takes none of these */
            case FAULT_KILL:
            case FAULT_CLOCK:
            case FAULT_DISK_FULL:
            case FAULT_DISK_ERROR:
            case FAULT_DISK_SLOW:
            case FAULT_KIND_COUNT:
                break;
        }
    }
    struct held h = {.from = *from, .src = *src, .due_ns = x->f->now_ns + late_ns};
    if (late_ns > 0) {
        hold(x, &h, packet);
    }
    if (twice) {
        h.due_ns += AGAIN_NS;
        hold(x, &h, packet);
    }
    return late_ns == 0;
}

static bool sends(void *data, const struct addr *to, struct blob packet)
{
    struct packet_faults *x = data;
    (void)packet;
    for (struct link *l = x->rules.next; l != &x->rules; l = l->next) {
        struct rule *r = container_of(l, struct rule, link);
        if (r->kind == FAULT_PARTITION && is_about(x, r, to)) {
            return false;
        }
    }
    return true;
}

/* --- faults --- */

static struct packet_faults *begin(struct fabric *f)
{
    struct packet_faults *x = xcalloc(1, sizeof *x);
    uint64_t seed;
    rng_bytes(&seed, sizeof seed);
    x->f = f;
    x->seam = (struct seam){.data = x, .sends = sends, .receives = receives};
    x->timer.run = on_due;
    x->timer.precise = true;
    list_init(&x->rules);
    list_init(&x->held);
    prng_seed(&x->rng, seed);
    return x;
}

void fabric_fault_begin(struct fabric *f, const struct fault *fault)
{
    struct rule *r = xcalloc(1, sizeof *r);
    struct mp_reader ids;
    /* A partition that names only one side separates it from everybody else. */
    bool all = fault->from.count == 0;
    struct mp_list nodes = all ? fault->nodes : fault->from;
    CHECK(fault_check(fault, &r->kind, NULL) == 0 && fault_is_of_packets(r->kind));
    r->id = fault->fault_id;
    r->amount = fault->amount;
    r->one_way = fault->one_way;
    r->but = all;
    r->count = all && r->kind != FAULT_PARTITION ? 0 : nodes.count;
    mp_reader_init(&ids, nodes.raw);
    for (size_t i = 0; i < r->count; i++) {
        r->nodes[i] = mp_get_uuid(&ids);
    }
    f->faults = f->faults == NULL ? begin(f) : f->faults;
    list_add(&f->faults->rules, &r->link);
    f->seam = &f->faults->seam;
}

void fabric_fault_end(struct fabric *f, const struct uuid *id)
{
    struct packet_faults *x = f->faults;
    bool found = false;
    for (struct link *l = x == NULL ? NULL : x->rules.next; l != NULL && l != &x->rules;) {
        struct rule *r = container_of(l, struct rule, link);
        l = l->next;
        if (uuid_equal(&r->id, id)) {
            list_del(&r->link);
            free(r);
            found = true;
        }
    }
    if (found && list_empty(&x->rules)) {
        f->seam = NULL; /* packets that are held back still arrive */
        peer_hurry_all(f);
    }
}

void faults_fini(struct fabric *f)
{
    struct packet_faults *x = f->faults;
    if (x == NULL) {
        return;
    }
    timer_stop(f, &x->timer);
    while (!list_empty(&x->held)) {
        release(container_of(x->held.next, struct held, link), x);
    }
    while (!list_empty(&x->rules)) {
        struct rule *r = container_of(x->rules.next, struct rule, link);
        list_del(&r->link);
        free(r);
    }
    f->faults = NULL;
    free(x);
}
