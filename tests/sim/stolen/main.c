/* One authority of three is stolen. For as long as the run lasts it sends well-formed messages that say anything, as a
 * member and as the leader: other terms, votes, indexes, digests, clocks and images, commands of every kind, entries that
 * nobody can read. The two others may stop at nothing of that; whenever one of them leads they decide, and once the
 * stolen one is switched off they go on alone, start again, and have the same state. See ../runner.h for the command line. */
#include "authority/consensus/core_impl.h"
#include "authority/consensus/raft_image.h"
#include "authority/consensus/raft_msg.h"
#include "authority/state/fsm_impl.h"
#include "lib/any_command.h"
#include "lib/core_cluster.h"

#include "../runner.h"
#include "level.h"

#include "base/log.h"

#define TURN_MS 100
#define KEEPS_LEVEL 1u /* sim_run.has; so does each fourth world */
#define OTHERS 2
#define ANSWER_MS 3000 /* FORWARD_TIMEOUT_MS */
/* Whatever it does: while both others run, they decide something within this time. */
#define DECIDES_MS 60000

/* What it is after, for a few minutes each. */
enum mood { TALKS, HOLDS, DISTURBS, MOODS };

struct world {
    struct core_cluster c;
    struct prng rng;
    struct any_command any;
    int stolen;
    enum mood mood;
    uint64_t mood_ends_ms, claims; /* claims: the term that it says it leads */
    struct raft_digest digest;     /* as it last said it */
    uint32_t number;
    bool asked, parted;
    struct core_proposal ask;
    struct sim_outcome *out;
    uint64_t decided, lies, entries, commands, claimed, waited_ms;
    uint64_t asked_ms[3]; /* when each of the others asked it, as its leader; 0: it did not */
    uint64_t since_ms;    /* both others run, and nothing was decided */
};

static void wrong(struct world *w, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void wrong(struct world *w, const char *fmt, ...)
{
    if (w->out->what[0] == '\0') {
        va_list ap;
        int n = snprintf(w->out->what, sizeof w->out->what,
                         "at %llu ms: ", (unsigned long long)w->c.now_ms);
        va_start(ap, fmt);
        (void)vsnprintf(w->out->what + n, sizeof w->out->what - (size_t)n, fmt, ap);
        va_end(ap);
    }
}

static bool chance(struct world *w, uint32_t per_mille)
{
    return prng_below(&w->rng, 1000) < per_mille;
}

/* Near what it is, or far away. */
static uint64_t another(struct world *w, uint64_t v)
{
    switch (prng_below(&w->rng, 6)) {
        case 5:
            return RAFT_MSG_NUMBER_MAX;
        case 0:
            return v + prng_below(&w->rng, 5);
        case 1:
            return v > 5 ? v - prng_below(&w->rng, 5) : v;
        case 2:
            return prng_below(&w->rng, 2 * v + 10);
        case 3:
            return prng_u64(&w->rng) % RAFT_MSG_NUMBER_MAX;
        default:
            return 0;
    }
}

static void change_message(struct world *w, struct raft_message *m)
{
    raft_term *term = NULL;
    switch (m->type) {
        case RAFT_REQUEST_VOTE:
            term = &m->request_vote.term;
            m->request_vote.last_log_index = another(w, m->request_vote.last_log_index);
            m->request_vote.disrupt_leader = chance(w, 300);
            m->request_vote.pre_vote = chance(w, 500);
            break;
        case RAFT_REQUEST_VOTE_RESULT:
            term = &m->request_vote_result.term;
            m->request_vote_result.vote_granted = chance(w, 500);
            m->request_vote_result.pre_vote = chance(w, 500);
            break;
        case RAFT_APPEND_ENTRIES:
            term = &m->append_entries.term;
            m->append_entries.prev_log_index = another(w, m->append_entries.prev_log_index);
            m->append_entries.leader_commit = another(w, m->append_entries.leader_commit);
            break;
        case RAFT_APPEND_ENTRIES_RESULT:
            term = &m->append_entries_result.term;
            m->append_entries_result.rejected = another(w, m->append_entries_result.rejected);
            m->append_entries_result.last_log_index = another(
                w, m->append_entries_result.last_log_index);
            break;
        case RAFT_INSTALL_SNAPSHOT:
            term = &m->install_snapshot.term;
            m->install_snapshot.last_index = another(w, m->install_snapshot.last_index);
            break;
        case RAFT_TIMEOUT_NOW:
            term = &m->timeout_now.term;
            break;
    }
    if (term != NULL && chance(w, 300)) {
        *term = another(w, *term);
    }
}

static void change_digest(struct world *w, struct raft_digest *d)
{
    uint64_t *numbers[] = {&d->applied_index, &d->agreed_index, &d->level,    &d->boot,
                           &d->boot_term,     &d->boot_index,   &d->asks_sum, &d->sum_index,
                           &d->image_index,   &d->old_image};
    uint64_t *n = numbers[prng_below(&w->rng, ARRAY_SIZE(numbers))];
    *n = another(w, *n);
    d->level %= RAFT_MSG_LEVEL_MAX;
    d->wall_ms += chance(w, 200) ? (int64_t)prng_below(&w->rng, 1u << 31) - (1 << 30) : 0;
    d->applied[prng_below(&w->rng, 32)] ^= chance(w, 300);
    d->agreed[prng_below(&w->rng, 32)] ^= chance(w, 300);
    d->tells_sum = chance(w, 500);
    d->has_sum = chance(w, 500);
    d->only_says = chance(w, 100);
    d->refuses = chance(w, 100);
    d->tells_silent = chance(w, 500);
    d->silent_count = (unsigned)prng_below(&w->rng, 3);
    for (unsigned i = 0; i < d->silent_count; i++) {
        d->silent[i] = w->c.nodes[prng_below(&w->rng, 3)].raft_id;
    }
}

static void lie(struct cluster_node *n, int to, struct buf *bytes)
{
    struct world *w = n->lies_data;
    struct raft_message m;
    struct raft_digest d;
    (void)to;
    if (raft_msg_decode(buf_blob(bytes), &m, &d) != 0) {
        return;
    }
    w->digest = d;
    if (w->mood != TALKS || !chance(w, 100)) {
        raft_msg_release(&m);
        return;
    }
    struct raft_message other = m;
    struct buf lied;
    buf_init(&lied, RAFT_FRAME_MAX);
    if (chance(w, 700)) {
        change_message(w, &other);
    }
    if (chance(w, 500)) {
        change_digest(w, &d);
    }
    if (raft_msg_encode(&other, &d, &lied) == 0) {
        buf_clear(bytes);
        buf_add(bytes, lied.data, lied.len);
        w->lies++;
    }
    buf_fini(&lied);
    raft_msg_release(&m);
}

/* --- what it says unasked --- */

static uint64_t highest_term(const struct world *w)
{
    uint64_t highest = 0;
    for (int i = 0; i < w->c.n; i++) {
        const struct core *c = w->c.nodes[i].core;
        highest = c != NULL && c->raft.current_term > highest ? c->raft.current_term : highest;
    }
    return highest;
}

static void say(struct world *w, int to, const struct raft_message *m)
{
    struct cluster_node *n = &w->c.nodes[to];
    struct buf bytes;
    if (to == w->stolen || n->core == NULL || n->fatals > 0) {
        return;
    }
    buf_init(&bytes, RAFT_FRAME_MAX);
    if (raft_msg_encode(m, &w->digest, &bytes) == 0) {
        (void)raft_io_receive(&n->io, w->c.nodes[w->stolen].raft_id, buf_blob(&bytes));
        w->lies++;
    }
    buf_fini(&bytes);
}

/* A heartbeat of who leads in this term, and has nothing new. */
static struct raft_message heartbeat(const struct world *w, uint64_t term)
{
    const struct raft *r = &w->c.nodes[w->stolen].core->raft;
    return (struct raft_message){.type = RAFT_APPEND_ENTRIES,
                                 .append_entries = {
                                     .term = term,
                                     .prev_log_index = r->commit_index,
                                     .prev_log_term = raft_peek_term(r, r->commit_index),
                                     .leader_commit = r->commit_index,
                                 }};
}

/* It needs nobody's vote to say that it leads, and decides nothing. */
static void hold(struct world *w)
{
    uint64_t highest = highest_term(w);
    w->claims = w->claims >= highest ? w->claims : highest + 1;
    struct raft_message m = heartbeat(w, w->claims);
    if (w->mood_ends_ms % 2 ==
        0) { /* it says that it does not hear them, so nobody asks it for anything */
        w->digest.tells_silent = true;
        w->digest.silent_count = 0;
        for (int i = 0; i < w->c.n; i++) {
            if (i != w->stolen) {
                w->digest.silent[w->digest.silent_count++] = w->c.nodes[i].raft_id;
            }
        }
    }
    for (int i = 0; i < w->c.n; i++) {
        say(w, i, &m);
    }
    w->claimed++;
}

/* Whoever leads steps down for a higher term, whatever message brings it. */
static void disturb(struct world *w)
{
    const struct raft *r = &w->c.nodes[w->stolen].core->raft;
    uint64_t term = highest_term(w) + 1;
    struct raft_message m = heartbeat(w, term);
    switch (prng_below(&w->rng, 4)) {
        case 0:
            m = (struct raft_message){
                .type = RAFT_REQUEST_VOTE,
                .request_vote = {.term = term,
                                 .candidate_id = w->c.nodes[w->stolen].raft_id,
                                 .last_log_index = another(w, r->commit_index),
                                 .last_log_term = another(w, term),
                                 .disrupt_leader = chance(w, 700)}};
            break;
        case 1:
            m = (struct raft_message){.type = RAFT_REQUEST_VOTE_RESULT,
                                      .request_vote_result = {.term = term}};
            break;
        case 2:
            m = (struct raft_message){
                .type = RAFT_APPEND_ENTRIES_RESULT,
                .append_entries_result = {.term = term, .last_log_index = r->commit_index}};
            break;
        default:
            break;
    }
    uint64_t whom = prng_below(&w->rng, 4);
    for (int i = 0; i < w->c.n; i++) {
        if (whom == 3 || whom == (uint64_t)i) {
            say(w, i, &m);
        }
    }
}

static void act(struct world *w)
{
    if (w->c.now_ms >= w->mood_ends_ms) {
        w->mood = (enum mood)prng_below(&w->rng, MOODS);
        w->mood_ends_ms = w->c.now_ms + 60000 + prng_below(&w->rng, 600000);
    }
    if (w->c.nodes[w->stolen].core == NULL || w->c.nodes[w->stolen].fatals > 0) {
        return;
    }
    if (w->mood == HOLDS) {
        hold(w);
    } else if (w->mood == DISTURBS && chance(w, 500)) {
        disturb(w);
    }
}

/* --- the state that it sends --- */

static void make_up(struct buf *image)
{
    struct errmsg em = ERRMSG_INIT;
    struct fsm *f;
    struct buf raw;
    buf_init(&raw, IMAGE_MAX_BYTES);
    CHECK(raft_image_unpack(buf_blob(image), &raw) == 0 && fsm_new(&f, &em) == 0);
    CHECK(fsm_restore(f, buf_blob(&raw), &em) == 0);
    CHECK(db_exec(f->db, "UPDATE request_results SET rc = rc + 1", &em) == 0);
    buf_clear(&raw);
    buf_clear(image);
    CHECK(fsm_image(f, &raw) == 0 && raft_image_pack_bytes(buf_blob(&raw), image) == 0);
    fsm_free(f);
    buf_fini(&raw);
}

/* --- what it wants in the log --- */

static void forget(struct raft_apply *req, int status, void *result)
{
    (void)status;
    (void)result;
    free(req);
}

static void forget_proposal(struct core_proposal *p, int rc, const struct fsm_result *result)
{
    (void)rc;
    (void)result;
    free(p);
}

static void put_command(struct world *w, struct buf *out)
{
    struct cmd c = {.kind = 1 + prng_below(&w->rng, CMD_KIND_MAX),
                    .time_ms = w->c.nodes[w->stolen].core_env.wall_ms(&w->c.nodes[w->stolen]),
                    .actor_kind = blob_str("nobody")};
    prng_bytes(&w->rng, c.request_id.b, sizeof c.request_id.b);
    buf_clear(out);
    any_command_put(&w->any, &c, (enum any_how)prng_below(&w->rng, ANY_HOW_COUNT), out);
}

static void put_entry(struct world *w, struct core *leader)
{
    struct buf one, list, entry;
    struct mp_writer m;
    uint32_t count = 1 + (uint32_t)prng_below(&w->rng, 5);
    buf_init(&one, 2 * CMD_BODY_MAX);
    buf_init(&list, ENTRY_MAX_BYTES);
    buf_init(&entry, RAFT_MSG_DATA_MAX);
    mp_writer_init(&m, &list);
    for (uint32_t i = 0; i < count; i++) {
        put_command(w, &one);
        mp_put_bin(&m, buf_blob(&one));
    }
    msg_encode(&cmd_entry_desc,
               &(struct cmd_entry){.version = chance(w, 900) ? CMD_VERSION : 7,
                                   .term = raft_current_term(&leader->raft),
                                   .commands = {.raw = buf_blob(&list), .count = count}},
               &entry);
    raft_msg_pad(&entry);
    if (chance(w, 200)) {
        entry.data[prng_below(&w->rng, entry.len)] ^= 1;
    }
    struct raft_buffer data = {.len = entry.len, .base = raft_malloc(entry.len)};
    struct raft_apply *req = xcalloc(1, sizeof *req);
    memcpy(data.base, entry.data, entry.len);
    if (raft_apply(&leader->raft, req, &data, 1, forget) != 0) {
        raft_free(data.base);
        free(req);
    }
    w->entries++;
    buf_fini(&one);
    buf_fini(&list);
    buf_fini(&entry);
}

/* It passes calls on, and the leader makes commands of them: by its own clock, and none that sets the log's. */
static bool is_askable(struct world *w, struct blob command)
{
    struct cmd c;
    return msg_decode(&cmd_desc, MSG_LENIENT, command, &c) != 0 ||
           (c.kind != CMD_CLOCK_SET &&
            c.time_ms <= w->c.nodes[w->stolen].core_env.wall_ms(&w->c.nodes[w->stolen]));
}

static void ask_for_anything(struct world *w, struct core *leader)
{
    struct buf one;
    struct core_proposal *p = xcalloc(1, sizeof *p);
    buf_init(&one, 2 * CMD_BODY_MAX);
    put_command(w, &one);
    if (!is_askable(w, buf_blob(&one)) ||
        core_propose(leader, p, buf_blob(&one), forget_proposal) != 0) {
        free(p);
    }
    w->commands++;
    buf_fini(&one);
}

/* --- the others --- */

/* Where they are, for who looks into a failed seed. */
static void show_others(const struct world *w)
{
    for (int i = 0; i < w->c.n; i++) {
        if (w->c.nodes[i].core != NULL) {
            struct core_status s;
            core_status(w->c.nodes[i].core, &s);
            (void)printf("  node %d%s: role=%d term=%llu leader=%llu applied=%llu commit=%llu "
                         "last=%llu:%llu\n",
                         i, i == w->stolen ? " (stolen)" : "", (int)s.role,
                         (unsigned long long)s.term, (unsigned long long)s.leader,
                         (unsigned long long)s.applied_index, (unsigned long long)s.commit_index,
                         (unsigned long long)s.last_term, (unsigned long long)s.last_index);
        }
    }
}

static void on_decided(struct core_proposal *p, int rc, const struct fsm_result *result)
{
    struct world *w = container_of(p, struct world, ask);
    (void)result;
    w->asked = false;
    if (rc == 0) {
        w->decided++;
        w->since_ms = w->c.now_ms;
    }
}

static int leader_of(struct world *w)
{
    for (int i = 0; i < w->c.n; i++) {
        const struct cluster_node *n = &w->c.nodes[i];
        if (n->core != NULL && n->fatals == 0 && core_check_leader(n->core) == 0) {
            return i;
        }
    }
    return -1;
}

/* Of three, the stolen one and one other are a majority. What it leads this one to take for decided and then denies is decided
 * otherwise with the third. No log of two honest and one stolen member can prevent that: whoever notices has to stop. */
static bool have_parted(const struct world *w)
{
    const struct core *a = w->c.nodes[(w->stolen + 1) % 3].core;
    const struct core *b = w->c.nodes[(w->stolen + 2) % 3].core;
    uint8_t sum[OTHERS][32];
    if (a == NULL || b == NULL) {
        return false;
    }
    uint64_t last = a->raft.commit_index < b->raft.commit_index ? a->raft.commit_index
                                                                : b->raft.commit_index;
    for (uint64_t i = last; i > 0; i--) {
        uint64_t terms[] = {raft_peek_term(&a->raft, i), raft_peek_term(&b->raft, i)};
        if (terms[0] == 0 || terms[1] == 0) {
            break;
        }
        if (terms[0] != terms[1] ||
            (fsm_digest_at(a->fsm, i, sum[0]) && fsm_digest_at(b->fsm, i, sum[1]) &&
             memcmp(sum[0], sum[1], sizeof sum[0]) != 0)) {
            return true;
        }
    }
    return false;
}

static void look(struct world *w)
{
    bool stopped = w->c.refused > 0;
    for (int i = 0; i < w->c.n; i++) {
        stopped = stopped || (i != w->stolen && w->c.nodes[i].fatals > 0);
    }
    w->parted = stopped && have_parted(w);
    if (w->parted) {
        return;
    }
    if (w->c.refused > 0) {
        wrong(w, "what one of the others says is refused by the other");
    }
    for (int i = 0; i < w->c.n; i++) {
        if (i != w->stolen && w->c.nodes[i].fatals > 0) {
            wrong(w, "node %d stops: %s", i, w->c.nodes[i].why);
        }
    }
}

/* As calls do (authority/api/unanswered.c): who gets no answer of a leader asks the other one to try, and both leave that leader when that
 * one gets none either. Nobody asks a leader that says it does not hear them. */
static void leave_who_does_nothing(struct world *w)
{
    raft_id stolen = w->c.nodes[w->stolen].raft_id;
    bool follows[3] = {false};
    bool leave = false;
    for (int i = 0; i < w->c.n; i++) {
        const struct cluster_node *n = &w->c.nodes[i];
        struct core_status s = {.leader = 0};
        if (i != w->stolen && n->core != NULL && n->fatals == 0) {
            core_status_brief(n->core, &s);
        }
        follows[i] = s.leader == stolen;
        if (!follows[i]) {
            w->asked_ms[i] = 0;
        } else if (w->asked_ms[i] == 0 && s.quorum) {
            w->asked_ms[i] = w->c.now_ms;
        }
        leave = leave || (w->asked_ms[i] != 0 && w->c.now_ms - w->asked_ms[i] >= 2 * ANSWER_MS);
    }
    for (int i = 0; i < w->c.n; i++) {
        if (leave && follows[i]) {
            core_leave(w->c.nodes[i].core, stolen);
            w->asked_ms[i] = 0;
        }
    }
}

static void turn(struct world *w)
{
    int leader = leader_of(w);
    if (leader >= 0 && leader != w->stolen) {
        if (!w->asked) {
            w->asked = core_propose(w->c.nodes[leader].core, &w->ask,
                                    core_cluster_command(&w->c, ++w->number), on_decided) == 0;
        }
        if (w->c.nodes[w->stolen].core != NULL && chance(w, 100)) {
            ask_for_anything(w, w->c.nodes[leader].core);
        }
    } else if (leader >= 0 && chance(w, 200)) {
        put_entry(w, w->c.nodes[leader].core);
    }
    leave_who_does_nothing(w);
    act(w);
    core_cluster_run(&w->c, TURN_MS);
    look(w);
    uint64_t waits_ms = w->c.now_ms - w->since_ms;
    w->waited_ms += waits_ms > 2000 ? TURN_MS : 0;
    if (waits_ms > DECIDES_MS && !w->parted) {
        wrong(w, "the others decide nothing for %d s", DECIDES_MS / 1000);
    }
}

static bool decides_within(struct world *w, uint64_t ms)
{
    uint64_t before = w->decided;
    for (uint64_t t = 0; t < ms && w->decided < before + 3 && w->out->what[0] == '\0' && !w->parted;
         t += TURN_MS) {
        turn(w);
    }
    return w->decided >= before + 3 || w->parted;
}

static void compare(struct world *w)
{
    struct fsm_position at[OTHERS];
    uint8_t sum[OTHERS][32];
    size_t n = 0;
    core_cluster_run(&w->c, 1000);
    for (int i = 0; i < w->c.n; i++) {
        if (i != w->stolen) {
            fsm_position(w->c.nodes[i].fsm, &at[n]);
            CHECK(fsm_sum(fsm_db(w->c.nodes[i].fsm), sum[n]) == 0);
            n++;
        }
    }
    if (at[0].index != at[1].index || memcmp(sum[0], sum[1], sizeof sum[0]) != 0) {
        wrong(w, "the others differ: at %llu and %llu", (unsigned long long)at[0].index,
              (unsigned long long)at[1].index);
    }
}

static bool votes(void *data, raft_id id, bool takes_part)
{
    (void)data;
    (void)id;
    return takes_part; /* by the state, all three do */
}

static void run(const struct sim_run *r, struct sim_outcome *ret)
{
    if (r->has == KEEPS_LEVEL || r->seed % 4 == 0) {
        keeps_the_level(r, ret);
        return;
    }
    struct world *w = xcalloc(1, sizeof *w);
    w->out = ret;
    prng_seed(&w->rng, r->seed * 2 + 1);
    any_command_init(&w->any, r->seed);
    w->c = (struct core_cluster){.threshold = 60 + (uint32_t)prng_below(&w->rng, 200),
                                 .trailing = 20};
    core_cluster_init(&w->c, 3, 3);
    w->stolen = (int)prng_below(&w->rng, 3);
    for (int i = 0; i < 3; i++) {
        w->c.nodes[i].core_env.vote_allowed = votes;
    }
    (void)core_cluster_elect(&w->c);
    struct cluster_node *s = &w->c.nodes[w->stolen];
    s->lies = lie;
    s->lies_data = w;
    s->make_up = make_up;
    while (w->c.now_ms < r->seconds * 1000 && ret->what[0] == '\0' && !w->parted) {
        turn(w);
        int other = (w->stolen + 1 + (int)prng_below(&w->rng, 2)) % 3;
        if (chance(w, 3)) { /* one of the others was away for a while */
            core_cluster_stop(&w->c, other);
            core_cluster_run(&w->c, prng_below(&w->rng, 20000));
            core_cluster_start(&w->c, other);
            w->since_ms = w->c.now_ms;
        }
        if (s->fatals > 0) { /* it is sent its own lies back, so to speak */
            core_cluster_stop(&w->c, w->stolen);
            core_cluster_start(&w->c, w->stolen);
        }
    }
    if (ret->what[0] == '\0' && !w->parted) { /* it is switched off */
        core_cluster_stop(&w->c, w->stolen);
        if (!decides_within(w, 20000)) {
            wrong(w, "the others do not decide without it");
        }
    }
    for (int i = 0; i < 3 && ret->what[0] == '\0' && !w->parted; i++) {
        if (i != w->stolen) {
            core_cluster_stop(&w->c, i);
            core_cluster_start(&w->c, i);
            if (!decides_within(w, 20000)) {
                wrong(w, "node %d started, and nothing is decided", i);
            }
        }
    }
    if (ret->what[0] == '\0' && !w->parted) {
        compare(w);
    }
    if (ret->what[0] != '\0') {
        show_others(w);
    }
    const uint64_t figures[] = {
        w->decided,          w->lies,  w->entries, w->commands, w->claimed * TURN_MS / 1000,
        w->waited_ms / 1000, w->parted};
    memcpy(ret->figure, figures, sizeof figures);
    ret->virtual_s = w->c.now_ms / 1000;
    ret->hash = w->decided << 32 ^ w->lies;
    core_cluster_fini(&w->c);
    any_command_fini(&w->any);
    free(w);
}

int main(int argc, char **argv)
{
    static const struct sim_bug bugs[] = {
        {"any_term_followed", "takes over the last term there is", .first = 1, .seconds = 60},
        {"leader_alone_contradicts", "stops since its leader says that it is wrong", .first = 1,
         .seconds = 60},
        {"useless_leader_kept", "follows a leader that does nothing", .first = 1, .seconds = 600},
        {"late_leader_kept", "follows a leader that never raises the schema level", .first = 1,
         .has = KEEPS_LEVEL},
        {0}};
    static const char *const figures[] = {
        "decided",       "lies",     "made_up_entries", "made_up_commands",
        "claimed_for_s", "waited_s", "parted",          NULL};
    const struct sim_program p = {.name = "sim_stolen",
                                  .usual = {.seconds = 3600, .nodes = 3},
                                  .nodes_min = 3,
                                  .nodes_max = 3,
                                  .figures = figures,
                                  .bugs = bugs,
                                  .run = run};
    log_set_level(LOG_ERROR);
    return sim_main(&p, argc, argv);
}
