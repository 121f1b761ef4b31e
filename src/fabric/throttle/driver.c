/* A test packet is the question of carried.c, which every node echoes without keeping state. */
#include "fabric/fabric_impl.h"

#include "base/log.h"
#include "base/net/record_pipe.h"
#include "fabric/nat/message.h"

#define SAMPLE_NS (950 * NS_PER_MS)
#define TRIAL_CONNECT_NS (10000 * NS_PER_MS)
#define TRAIN_TICK_NS (5 * NS_PER_MS)
#define TRAIN_CATCH_UP_NS (25 * NS_PER_MS) /* a longer burst could overflow a queue by itself */
#define TRAIN_SLICE_MS UINT64_C(500)
#define TRAIN_SLICE_NS (TRAIN_SLICE_MS * NS_PER_MS)
#define TRAIN_WARM_UP 2 /* slices for TCP's slow start, and to empty a policer's bucket */
#define TCP_LOSSY_PERCENT 2
#define HEAVY_LOSS_PERCENT 10

/* --- ordinary traffic --- */

/* Returns NULL unless test packets are being sent. */
static struct train_slice *current_slice(struct fabric *f)
{
    struct throttle *t = &f->throttle;
    if (t->judge.step < TRIAL_HTTPS) {
        return NULL;
    }
    const uint64_t i = (f->now_ns - t->train.begun_ns) / TRAIN_SLICE_NS;
    return i < TRAIN_SLICES ? &t->train.slices[i] : NULL;
}

/* A peer without a certificate must not be able to start a trial. */
static bool is_metered(const struct session *ss)
{
    return ss->who.authenticated && !ss->path.relayed && !ss->f->carried.up;
}

static void meter_packet(struct session *ss, enum loss_direction direction, size_t len, int gap)
{
    struct loss_counts *counts = &ss->f->throttle.meter.open[direction];
    struct train_slice *slice = current_slice(ss->f);
    if (slice != NULL) {
        slice->traffic_bytes[direction] += len;
    }
    if (is_metered(ss)) {
        counts->packets += gap + 1;
        counts->lost += gap;
        counts->bytes += (int64_t)len;
    }
}

void throttle_note_read(struct session *ss, struct packet_number number, bool relayed, size_t len)
{
    if (number.len == 0) {
        return;
    }
    const int gap = packet_number_gap(&ss->loss.highest, number);
    if (!relayed) {
        meter_packet(ss, LOSS_IN, len, gap);
    }
}

void throttle_note_lost_datagram(struct session *ss)
{
    ss->f->throttle.meter.open[LOSS_OUT].lost += is_metered(ss);
}

static void meter_stream_losses(struct fabric *f)
{
    for (struct link *l = f->sessions.next; l != &f->sessions; l = l->next) {
        struct session *ss = container_of(l, struct session, link);
        if (ss->rests || ss->state != SESSION_UP) {
            continue;
        }
        const uint64_t lost = session_lost(ss);
        if (is_metered(ss) && lost > ss->loss.counted) {
            f->throttle.meter.open[LOSS_OUT].lost += (int64_t)(lost - ss->loss.counted);
        }
        ss->loss.counted = lost;
    }
}

unsigned fabric_heavy_loss_percent(const struct fabric *f)
{
    const struct throttle *t = &f->throttle;
    if (t->judge.throttled) {
        return t->judge.lost_percent;
    }
    const unsigned percent = loss_sustained(&t->meter).percent;
    return percent >= HEAVY_LOSS_PERCENT && !f->carried.up && f->carried.carry != NULL ? percent
                                                                                       : 0;
}

/* --- which sessions leave UDP --- */

static bool is_on_the_internet(const struct addr *address)
{
    struct addr plain = *address;
    endpoint_unmap(&plain);
    addr_set_port(&plain, UINT16_MAX);
    return nat_is_probe_target(&plain);
}

/* A trial across the internet says nothing about the local network. */
static bool is_beside_the_throttle(const struct addr *address, const struct addr *authority)
{
    return is_on_the_internet(authority) && !is_on_the_internet(address);
}

/* Throttled UDP is better than no path. */
static bool can_be_relayed(struct session *ss)
{
    const struct relay *r = &ss->f->relay;
    struct uuid hop;
    return r->on && r->vtab.may_relay(r->vtab.data, &ss->f->carried.node) &&
           (ss->peer == NULL || relay_way_to(ss->peer, OVERLAY_CONTROL, &hop) != -ERR_DENIED);
}

/* Only the dialler can migrate a session. Silence makes it do so, whichever end it is and whichever release it runs. */
bool throttle_admits(struct session *ss, const struct addr *to, size_t len)
{
    struct fabric *f = ss->f;
    if (f->throttle.judge.throttled && !carried_has(f, to)) {
        return is_beside_the_throttle(to, &f->carried.last) || !can_be_relayed(ss);
    }
    meter_packet(ss, LOSS_OUT, len, 0);
    return true;
}

static void retry_direct_paths(struct fabric *f)
{
    for (struct link *l = f->sessions.next; l != &f->sessions; l = l->next) {
        struct session *ss = container_of(l, struct session, link);
        ss->path.shortcut_failures = 0;
        ss->path.shortcut_at_ns = f->now_ns;
    }
}

/* --- trials --- */

static void aim_at_session(struct train *train, const struct session *ss)
{
    path_address(ss, &train->to);
    train->spare = ss->src.spare;
}

static bool aim_at_authority(struct fabric *f)
{
    struct peer *p = peer_find(f, &f->carried.node);
    const struct session *ss = p != NULL ? relay_carrier(p, false) : NULL;
    if (ss != NULL) {
        aim_at_session(&f->throttle.train, ss);
    } else if (p != NULL && peer_addresses(p) > 0) {
        f->throttle.train.to = *peer_address(p, 0);
    }
    return f->throttle.train.to.len > 0;
}

/* The witness is the other peer that was heard last. */
static bool aim_at_witness(struct fabric *f, const struct addr *authority)
{
    uint64_t heard_ns = 0;
    for (struct link *l = f->sessions.next; l != &f->sessions; l = l->next) {
        const struct session *ss = container_of(l, struct session, link);
        struct addr at;
        if (ss->state != SESSION_UP || ss->path.relayed || ss->peer == NULL ||
            uuid_equal(&ss->peer->id, &f->carried.node) || ss->last_rx_ns <= heard_ns) {
            continue;
        }
        path_address(ss, &at);
        if (!is_beside_the_throttle(&at, authority)) {
            heard_ns = ss->last_rx_ns;
            aim_at_session(&f->throttle.train, ss);
        }
    }
    return heard_ns != 0;
}

static uint32_t tcp_repairs_so_far(const struct fabric *f)
{
    return f->carried.tcp_repairs != NULL ? f->carried.tcp_repairs(f->carried.data) : 0;
}

/* Returns false if the step has no target. */
static bool begin_train(struct fabric *f)
{
    struct throttle *t = &f->throttle;
    const struct addr previous = t->train.to;
    t->train = (struct train){.begun_ns = f->now_ns, .tcp_repairs = tcp_repairs_so_far(f)};
    rng_bytes(t->train.id, sizeof t->train.id);
    return t->judge.step == TRIAL_WITNESS ? aim_at_witness(f, &previous) : aim_at_authority(f);
}

static uint64_t test_packets_in(const struct throttle *t, uint64_t time_ns)
{
    return t->judge.rate * time_ns / (1000 * NS_PER_MS) / CARRIED_PROBE_BYTES;
}

/* In the busier direction. */
static uint64_t traffic_bytes_of(const struct train *train, size_t first, size_t end)
{
    uint64_t in = 0, out = 0;
    for (size_t i = first; i < end; i++) {
        in += train->slices[i].traffic_bytes[LOSS_IN];
        out += train->slices[i].traffic_bytes[LOSS_OUT];
    }
    return in > out ? in : out;
}

/* A long backlog on a slow link would compete with the next step. At high rates, the pipe's own size limits it. */
static bool line_has_room(const struct throttle *t)
{
    const uint64_t backlog_max = test_packets_in(t, TRAIN_SLICE_NS);
    return backlog_max * CARRIED_PROBE_BYTES > RECORD_PIPE_BYTES ||
           t->train.sent < t->train.echoed + backlog_max;
}

/* Sessions in the tunnel count towards the rate, so that test packets do not displace them. */
static bool line_is_at_rate(const struct fabric *f)
{
    const struct train *train = &f->throttle.train;
    const uint64_t packets = traffic_bytes_of(train, 0, TRAIN_SLICES) / CARRIED_PROBE_BYTES;
    return f->carried.up && train->sent + packets >= train->due;
}

static void send_test_packets(struct fabric *f, struct train_slice *slice)
{
    struct throttle *t = &f->throttle;
    struct train *train = &t->train;
    const uint64_t due = test_packets_in(t, f->now_ns - train->begun_ns);
    const uint64_t burst_max = test_packets_in(t, TRAIN_CATCH_UP_NS);
    const size_t count = due - train->due < burst_max ? due - train->due : burst_max;
    train->due = due;
    slice->offered += count;
    if (t->judge.step != TRIAL_HTTPS) {
        for (size_t i = 0; i < count; i++) {
            carried_ask_by_udp(f, train->id, &train->to, train->spare);
        }
    } else if (line_has_room(t) && !line_is_at_rate(f)) {
        carried_ask_by_line(f, train->id, count);
        train->sent += count;
    }
}

bool throttle_take_echo(struct fabric *f, struct blob packet)
{
    struct train_slice *slice = current_slice(f);
    if (slice == NULL || !carried_answers(packet, f->throttle.train.id)) {
        return false;
    }
    slice->echoed++;
    f->throttle.train.echoed++;
    return true;
}

static struct trial_result result_of_slices(const struct fabric *f, size_t first, size_t end)
{
    const struct throttle *t = &f->throttle;
    const uint64_t measured_ms = (end - first) * TRAIN_SLICE_MS;
    const uint64_t repairs = tcp_repairs_so_far(f) - t->train.tcp_repairs;
    const uint64_t tcp_packets = f->carried.up ? t->train.due : t->train.sent;
    const bool shares_transport = f->carried.up == (t->judge.step == TRIAL_HTTPS);
    uint64_t offered = 0, echoed = 0;
    for (size_t i = first; i < end; i++) {
        const struct train_slice *slice = &t->train.slices[i];
        offered += slice->offered;
        echoed += slice->echoed;
    }
    const uint64_t traffic_bytes = traffic_bytes_of(&t->train, first, end);
    return (struct trial_result){
        /* A limit that both directions share can drop every echo, but passes a single question. */
        .answered = t->train.echoed > 0 || f->carried.proved_ns >= t->trial_begun_ns,
        .disturbed = 2 * offered < test_packets_in(t, measured_ms * NS_PER_MS),
        .tcp_lossy = (100 * repairs > TCP_LOSSY_PERCENT * tcp_packets),
        .echoed_percent = echoed < offered ? (unsigned)(100 * echoed / offered) : 100,
        .traffic_rate = shares_transport ? traffic_bytes * 1000 / measured_ms : 0};
}

static void finish_step(struct fabric *f, struct trial_result r)
{
    struct throttle_judge *j = &f->throttle.judge;
    const bool was_throttled = j->throttled;
    log_debug(LOG_FABRIC, "compared UDP with HTTPS",
              "step=%d rate=%llu echoed_percent=%u traffic_rate=%llu tcp_lossy=%d disturbed=%d",
              (int)j->step, (unsigned long long)j->rate, r.echoed_percent,
              (unsigned long long)r.traffic_rate, (int)r.tcp_lossy, (int)r.disturbed);
    judge_step_done(j, &r, fabric_now_ms(f));
    if (j->step != TRIAL_NONE && !begin_train(f)) {
        judge_step_done(j, &(struct trial_result){.answered = false}, fabric_now_ms(f));
    }
    if (j->throttled) {
        f->throttle.meter = (struct loss_meter){.opened_ms = fabric_now_ms(f)};
    } else if (was_throttled) {
        retry_direct_paths(f);
    }
    if (j->step == TRIAL_NONE) {
        carried_follow_verdict(f);
    }
}

/* Test packets take a policer's whole allowance from the sessions, so a clear result ends the step early. */
static bool has_hit_a_limit(const struct fabric *f)
{
    const struct train_slice *slice = &f->throttle.train.slices[TRAIN_WARM_UP - 1];
    return f->throttle.judge.step != TRIAL_HTTPS && 4 * slice->echoed < slice->offered;
}

static void run_trial(struct timer *timer)
{
    struct fabric *f = container_of(timer, struct fabric, throttle.timer);
    const struct throttle *t = &f->throttle;
    struct train_slice *slice = current_slice(f);
    if (slice == &t->train.slices[TRAIN_WARM_UP] && has_hit_a_limit(f)) {
        finish_step(f, result_of_slices(f, TRAIN_WARM_UP - 1, TRAIN_WARM_UP));
    } else if (slice != NULL) {
        send_test_packets(f, slice);
    } else if (t->judge.step != TRIAL_CONNECT) {
        finish_step(f, result_of_slices(f, TRAIN_WARM_UP, TRAIN_SLICES));
    } else if (f->carried.ready || f->carried.line == NULL ||
               f->now_ns - t->trial_begun_ns > TRIAL_CONNECT_NS) {
        finish_step(f, (struct trial_result){.answered = f->carried.ready});
    }
    if (t->judge.step != TRIAL_NONE) {
        timer_set(f, timer, f->now_ns + TRAIN_TICK_NS);
    }
}

static void consider_trial(struct fabric *f, struct loss_window traffic)
{
    struct throttle *t = &f->throttle;
    if (!f->has_identity || f->carried.forced || t->judge.step != TRIAL_NONE) {
        return;
    }
    judge_observe(&t->judge, traffic, fabric_now_ms(f));
    if (t->judge.step != TRIAL_NONE) {
        t->trial_begun_ns = f->now_ns;
        t->timer.run = run_trial;
        timer_set(f, &t->timer, f->now_ns + TRAIN_TICK_NS);
        carried_open_for_trial(f);
    }
}

void throttle_look(struct fabric *f)
{
    struct throttle *t = &f->throttle;
    if (f->now_ns - t->sampled_ns < SAMPLE_NS) {
        return;
    }
    t->sampled_ns = f->now_ns;
    meter_stream_losses(f);
    loss_advance(&t->meter, fabric_now_ms(f));
    consider_trial(f, loss_sustained(&t->meter));
}

void throttle_suspect(struct fabric *f)
{
    consider_trial(f, (struct loss_window){.percent = 100});
}

bool throttle_needs_line(const struct fabric *f)
{
    return f->throttle.judge.throttled || f->throttle.judge.step != TRIAL_NONE;
}

void throttle_line_ended(struct fabric *f)
{
    if (f->throttle.judge.throttled) {
        retry_direct_paths(f);
    }
    judge_https_lost(&f->throttle.judge, fabric_now_ms(f));
    timer_stop(f, &f->throttle.timer);
}
