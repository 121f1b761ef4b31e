/* A leader's image is believed when others have the same state.
 *
 *   who is given one   image ─> kept; what do all rows add up to after its last entry? ─┬─ a majority says as it does: taken
 *                                                                                      ├─ one says something else: refused
 *                                                                                      └─ they are past it: a newer one, please
 *   who is asked       freezes its state right after that entry, adds it up off the loop, and tells for a minute
 *   who leads          is asked for a newer one: proposes nothing for a moment, in which it freezes an image and the others freeze
 *                      the same state
 *
 * The member itself does not count, its leader does. Who says nothing is waited for PATIENCE_MS: of three of which one is
 * down and one was away, the third has the only state there is. */
#include "authority/consensus/core_impl.h"

#include "base/log.h"

#define PATIENCE_MS 3000
#define ASK_EVERY_MS 100
#define TELL_MS 60000
#define HOLD_MS 300        /* at most, and */
#define HOLD_EVERY_MS 5000 /* not more often */
#define ADD_EVERY_MS 250
#define GIVE_UP_MS 60000 /* and begin anew with what the leader sends then */
#define DEAF_MS 10000

static uint64_t now_ms(const struct core *c)
{
    return c->env->mono_ms(c->env->data);
}

static bool is_within(const struct core *c, uint64_t at_ms, uint64_t window_ms)
{
    return at_ms != 0 && now_ms(c) - at_ms <= window_ms;
}

static uint64_t applied_index(const struct core *c)
{
    struct fsm_position at;
    fsm_position(c->fsm, &at);
    return at.index;
}

/* --- who is asked --- */

struct core_adding {
    struct core *c; /* NULL: it is gone */
    struct db_image *frozen;
    uint8_t hash[PKI_HASH_BYTES];
    int rc;
};

static void add_up(void *arg)
{
    struct core_adding *w = arg;
    struct errmsg em = ERRMSG_INIT;
    struct db *db = NULL;
    uint8_t *bytes = fsm_copy_bytes(w->frozen);
    w->rc = bytes == NULL ? -ERR_TOO_LARGE
                          : fsm_copy_open(bytes, db_image_bytes(w->frozen), &db, &em);
    w->rc = w->rc == 0 ? fsm_sum(db, w->hash) : w->rc;
    db_close(db);
}

static void added_up(void *arg)
{
    struct core_adding *w = arg;
    db_image_free(w->frozen);
    if (w->c != NULL) {
        struct core_images *im = &w->c->images;
        im->adding = NULL;
        im->added = w->rc == 0;
        im->sum.index = w->rc == 0 ? im->sum.index : 0;
        memcpy(im->sum.hash, w->hash, sizeof im->sum.hash);
    }
    free(w);
}

void core_image_applied(struct core *c)
{
    struct core_images *im = &c->images;
    if (im->asked == 0 || im->asked == im->sum.index || im->adding != NULL ||
        is_within(c, im->added_ms, ADD_EVERY_MS) || im->asked != applied_index(c)) {
        return;
    }
    struct core_adding *w = xcalloc(1, sizeof *w);
    w->c = c;
    if (fsm_freeze(c->fsm, &w->frozen) != 0) {
        free(w); /* an image is being written: tried again while the state is the same */
        return;
    }
    im->added_ms = now_ms(c);
    im->sum.index = im->asked;
    im->added = false;
    im->adding = w;
    if (c->env->work != NULL) {
        c->env->work(c->env->data, add_up, added_up, w);
    } else {
        add_up(w);
        added_up(w);
    }
}

void core_image_fini(struct core *c)
{
    if (c->images.adding != NULL) {
        c->images.adding->c = NULL;
        c->images.adding = NULL;
    }
}

static void answer(struct core *c)
{
    for (size_t i = 0; i < c->images.answer_count; i++) {
        raft_io_say(c->config.io, c->images.answer[i]);
    }
    c->images.answer_count = 0;
}

/* --- what members say --- */

void core_image_tell(const struct core *c, struct raft_digest *ret)
{
    const struct core_images *im = &c->images;
    if (im->judging) {
        ret->asks_sum = im->given.index;
        ret->old_image = im->too_old ? im->end : 0;
        return;
    }
    if (c->raft.state == RAFT_LEADER && is_within(c, im->wanted_ms, TELL_MS)) {
        ret->asks_sum = im->holding ? im->hold_index : 0;
        ret->image_index = c->raft.trail.snapshot.index;
    }
    if (is_within(c, im->asked_ms, TELL_MS) && ret->applied_index != 0) {
        ret->tells_sum = true;
        ret->sum_index = im->sum.index;
        ret->has_sum = im->added;
        memcpy(ret->sum, im->sum.hash, sizeof ret->sum);
    }
}

static const struct core_word *said_by(const struct core *c, raft_id id)
{
    static const struct core_word nothing;
    for (size_t i = 0; i < c->images.words_count; i++) {
        if (c->images.words[i].id == id) {
            return &c->images.words[i];
        }
    }
    return &nothing;
}

static struct core_word *word_of(struct core *c, raft_id id)
{
    struct core_images *im = &c->images;
    size_t i = 0;
    while (i < im->words_count && im->words[i].id != id) {
        i++;
    }
    if (i == ARRAY_SIZE(im->words)) {
        i = 0; /* the one that was silent for longest */
        for (size_t k = 1; k < im->words_count; k++) {
            i = im->words[k].told_ms < im->words[i].told_ms ? k : i;
        }
    }
    im->words_count += i == im->words_count;
    return &im->words[i];
}

static void note_question(struct core *c, raft_id from, const struct raft_digest *d)
{
    struct core_images *im = &c->images;
    im->asked = d->asks_sum;
    im->asked_ms = now_ms(c);
    core_image_applied(c);
    size_t i = 0;
    while (i < im->answer_count && im->answer[i] != from) {
        i++;
    }
    if (i < ARRAY_SIZE(im->answer)) {
        im->answer[i] = from;
        im->answer_count += i == im->answer_count;
    }
}

static bool is_member(const struct core *c, raft_id id)
{
    unsigned i = 0;
    while (i < c->raft.configuration.n && c->raft.configuration.servers[i].id != id) {
        i++;
    }
    return i < c->raft.configuration.n;
}

static void want_newer(struct core *c, raft_id from, const struct raft_digest *d)
{
    struct core_images *im = &c->images;
    im->wanted_ms = now_ms(c);
    if (c->raft.state != RAFT_LEADER || im->holding || !is_member(c, from) ||
        c->raft.trail.snapshot.index > d->old_image || c->raft.legacy.snapshot_taking ||
        is_within(c, im->holding_ms, HOLD_EVERY_MS)) {
        return;
    }
    im->holding = true;
    im->holding_ms = now_ms(c);
    im->hold_index = 0;
}

void core_image_note(struct core *c, raft_id from, const struct raft_digest *d)
{
    struct core_images *im = &c->images;
    if (d->asks_sum != 0) {
        note_question(c, from, d);
    }
    if (d->old_image != 0) {
        want_newer(c, from, d);
    }
    if (d->tells_sum) {
        struct core_word *w = word_of(c, from);
        *w = (struct core_word){.id = from,
                                .told_ms = now_ms(c),
                                .applied = d->applied_index,
                                .sum.index = d->sum_index,
                                .added = d->has_sum};
        memcpy(w->sum.hash, d->sum, sizeof d->sum);
    }
    if (im->judging && im->too_old && from == im->from && d->image_index > im->end) {
        im->judging = false; /* it has a newer one, and sends it when it hears what is missing */
        raft_io_be_deaf(c->config.io, from, 0);
    }
}

/* --- who leads --- */

bool core_image_holds(const struct core *c)
{
    return c->images.holding;
}

static void say_to_all(struct core *c)
{
    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        if (c->raft.configuration.servers[i].id != c->config.id) {
            raft_io_say(c->config.io, c->raft.configuration.servers[i].id);
        }
    }
}

/* Of the voters, this one included. */
static bool most_have_frozen(const struct core *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    unsigned voters = 0, frozen = 0;
    for (unsigned i = 0; i < conf->n; i++) {
        if (conf->servers[i].role == RAFT_VOTER) {
            voters++;
            frozen += conf->servers[i].id == c->config.id ||
                      said_by(c, conf->servers[i].id)->sum.index == c->images.hold_index;
        }
    }
    return frozen >= voters / 2 + 1;
}

static void lead(struct core *c)
{
    struct core_images *im = &c->images;
    bool ends = c->raft.state != RAFT_LEADER || !is_within(c, im->holding_ms, HOLD_MS);
    if (!ends && im->hold_index == 0 && !c->batches[0].used && !c->batches[1].used) {
        im->hold_index = applied_index(c);
        im->made_index = 0;
        raft_set_snapshot_threshold(&c->raft, 1);
    }
    if (!ends && im->hold_index != 0) {
        say_to_all(c);
        ends = im->made_index == im->hold_index && most_have_frozen(c);
    }
    if (ends) {
        im->holding = false;
        core_want_flush(c);
    }
}

/* --- who is given one --- */

/* Of its own log, and whom it was shown besides; else of the image. */
static void list_voters(struct core *c, const struct raft_configuration *given)
{
    struct core_images *im = &c->images;
    const struct raft_configuration *conf = &c->raft.configuration;
    size_t n = c->env->voters == NULL ? 0 : c->env->voters(c->env->data, im->voters);
    conf = n == 0 && conf->n == 0 ? given : conf;
    for (unsigned i = 0; i < conf->n; i++) {
        size_t k = 0;
        while (k < n && im->voters[k] != conf->servers[i].id) {
            k++;
        }
        if (k == n && conf->servers[i].role == RAFT_VOTER) {
            im->voters[n++] = conf->servers[i].id;
        }
    }
    im->voters_count = n;
}

struct count {
    size_t yes, no, past, others; /* others: may still say it */
    size_t behind; /* the part of `others` that has not applied the snapshot's last entry */
};

static void count_voter(const struct core *c, raft_id id, struct count *n)
{
    const struct core_images *im = &c->images;
    const struct core_word *w = said_by(c, id);
    bool told = is_within(c, w->told_ms, PATIENCE_MS);
    if (told && w->added && w->sum.index == im->given.index) {
        bool same = memcmp(w->sum.hash, im->given.hash, sizeof w->sum.hash) == 0;
        n->yes += same;
        n->no += !same;
    } else if (told && w->applied > im->given.index && w->sum.index != im->given.index) {
        n->past++;
    } else if (told || is_within(c, im->since_ms, PATIENCE_MS)) {
        n->others++;
        n->behind += told && w->applied < im->given.index;
    }
}

static enum raft_io_image decide(struct core *c)
{
    struct core_images *im = &c->images;
    struct count n = {.yes = 1};
    size_t asked = im->voters_count; /* all but this member */
    for (size_t i = 0; i < im->voters_count; i++) {
        asked -= im->voters[i] == c->config.id;
        if (im->voters[i] != c->config.id && im->voters[i] != im->from) {
            count_voter(c, im->voters[i], &n);
        }
    }
    /* Of four, one that was removed meanwhile and still talks must not keep this member out. */
    size_t needed = asked / 2 + 1;
    if (n.yes >= needed) {
        return RAFT_IO_TAKE;
    }
    if (n.no > 0 && n.yes + n.others + n.past < needed) {
        return RAFT_IO_REFUSE;
    }
    if (n.past > 0 && n.yes + n.others < needed) {
        im->too_old = true;
        return RAFT_IO_KEEP;
    }
    /* A voter that was removed may still answer, but never catches up. The voters that are past can verify a newer snapshot. */
    if (n.past > 0 && n.yes + n.others - n.behind < needed &&
        !is_within(c, im->since_ms, PATIENCE_MS)) {
        im->too_old = true;
    }
    return n.others == 0 && n.no == 0 ? RAFT_IO_TAKE : RAFT_IO_KEEP;
}

static void forget(struct core *c, uint64_t deaf_ms)
{
    c->images.judging = false;
    core_prepared(c, NULL, NULL);
    raft_io_be_deaf(c->config.io, c->images.from, now_ms(c) + deaf_ms);
}

static void refuse(struct core *c)
{
    struct core_images *im = &c->images;
    static struct log_limit limit;
    if (log_allow(&limit, 2)) {
        log_error(LOG_AUTHORITY,
                  "the leader's snapshot differs from the state of the other authorities",
                  "leader=%llu index=%llu next=\"snapshot rejected; an authority is compromised or "
                  "damaged, see docs/operate/backup-and-recovery.md#compromised-authority\"",
                  im->from, (unsigned long long)im->given.index);
    }
    forget(c, DEAF_MS);
}

enum raft_io_image core_image_judge(void *data, raft_id from, const struct raft_install_snapshot *s)
{
    struct core *c = data;
    struct core_images *im = &c->images;
    struct errmsg em = ERRMSG_INIT;
    int rc = core_prepare_image(c, blob_of(s->data.base, s->data.len), &em);
    rc = rc == 0 ? fsm_prepared_sum(c->prepared, &im->given) : rc;
    if (rc != 0) {
        log_error(LOG_AUTHORITY, "leader's snapshot rejected", "error=%s why=\"%s\"", err_slug(rc),
                  em.text);
        return RAFT_IO_REFUSE;
    }
    struct fsm *state = fsm_prepared_state(c->prepared);
    struct fsm_position at;
    fsm_position(state, &at);
    /* An epoch begins with the state of the one before, and with one voter. */
    if (c->env->votes_fit != NULL && core_state_binds_leader(state) &&
        at.epoch == raft_io_epoch(c->config.io) &&
        !c->env->votes_fit(c->env->data, state, &s->conf)) {
        log_error(LOG_AUTHORITY, "leader's snapshot rejected",
                  "error=conflict why=\"its Raft configuration does not match the voters in its "
                  "state\"%s",
                  "");
        return RAFT_IO_REFUSE;
    }
    if (!is_within(c, im->said_ms, PATIENCE_MS)) {
        im->since_ms = now_ms(c); /* else it is still the same question */
    }
    im->from = from;
    im->end = s->last_index;
    im->too_old = false;
    list_voters(c, &s->conf);
    enum raft_io_image word = decide(c);
    im->judging = word == RAFT_IO_KEEP;
    if (word == RAFT_IO_REFUSE) {
        refuse(c);
    }
    return word;
}

/* Asks, and sees what came of it. */
static void judge(struct core *c)
{
    struct core_images *im = &c->images;
    if (!is_within(c, im->since_ms, GIVE_UP_MS)) {
        im->said_ms = 0;
        forget(c, 0);
        return;
    }
    if (!is_within(c, im->said_ms, ASK_EVERY_MS)) {
        im->said_ms = now_ms(c);
        for (size_t i = 0; i < im->voters_count; i++) {
            if (im->voters[i] != c->config.id && im->voters[i] != im->from) {
                raft_io_say(c->config.io, im->voters[i]);
            }
        }
        if (im->too_old) { /* `voters` lacks a leader that became a voter only recently. */
            raft_io_say(c->config.io, im->from);
        }
    }
    switch (decide(c)) {
        case RAFT_IO_TAKE:
            raft_io_image_again(c->config.io);
            break;
        case RAFT_IO_KEEP:
            break;
        case RAFT_IO_REFUSE:
            refuse(c);
            break;
    }
}

void core_image_tick(struct core *c)
{
    core_image_applied(c);
    answer(c);
    if (c->images.holding) {
        lead(c);
    }
    if (c->images.judging) {
        judge(c);
    }
}
