#include "vpn/tenure.h"

#include <string.h>
#include <time.h>

#define NEVER ((struct tenure_time){0, 0})

static int64_t read_ms(clockid_t id)
{
    struct timespec t;
    CHECK(clock_gettime(id, &t) == 0);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

struct tenure_time tenure_now(void)
{
    return (struct tenure_time){read_ms(CLOCK_BOOTTIME), read_ms(CLOCK_MONOTONIC_RAW)};
}

static bool is_never(struct tenure_time t)
{
    return t.boot_ms == 0 && t.raw_ms == 0;
}

static int64_t by_the_faster(struct tenure_time from, struct tenure_time to)
{
    int64_t boot = to.boot_ms - from.boot_ms, raw = to.raw_ms - from.raw_ms;
    return boot > raw ? boot : raw;
}

static int64_t by_the_slower(struct tenure_time from, struct tenure_time to)
{
    int64_t boot = to.boot_ms - from.boot_ms, raw = to.raw_ms - from.raw_ms;
    return boot < raw ? boot : raw;
}

bool tenure_is_good(struct tenure_time asked, struct tenure_time now)
{
    return !is_never(asked) && by_the_faster(asked, now) < TENURE_MS;
}

/* Oscillators gain or lose 0.05 % at most, so two of them differ by 0.1 %. The margin is ten times that, for rounding
 * to milliseconds, too. */
bool tenure_is_over(struct tenure_time gave, struct tenure_time now, int64_t more_ms)
{
    return is_never(gave) || by_the_slower(gave, now) > TENURE_MS + TENURE_MS / 100 + more_ms;
}

/* --- a node --- */

void tenure_init(struct tenure *t, struct tenure_time now)
{
    *t = (struct tenure){.gave = now, .heard = now};
}

static void forget_words(struct tenure *t)
{
    t->leader = NEVER;
    memset(t->other, 0, sizeof t->other);
}

void tenure_learn(struct tenure *t, uint64_t token, bool owner, struct tenure_time now)
{
    if (token > t->token) {
        t->token = token;
        t->owner = owner;
        t->heard = now; /* the new owner has time to begin */
        forget_words(t);
    } else if (token == t->token && owner) {
        t->owner = true;
    }
}

void tenure_set_others(struct tenure *t, unsigned others)
{
    t->others = others;
    memset(t->other, 0, sizeof t->other);
}

bool tenure_asked(struct tenure *t, uint64_t token, struct tenure_time now)
{
    tenure_learn(t, token, false, now);
    if (token < t->token || t->owner) {
        return false;
    }
    t->gave = t->heard = now;
    return true;
}

void tenure_dropped(struct tenure *t, uint64_t token)
{
    /* Our last word was for this owner, or for one before it, which had stopped when this one began. */
    if (token >= t->token || (t->owner && token + 1 == t->token)) {
        t->gave = t->heard = NEVER;
    }
}

void tenure_word(struct tenure *t, int who, uint64_t token, struct tenure_time asked)
{
    struct tenure_time *at = who == TENURE_LEADER ? &t->leader : &t->other[who];
    if (t->owner && token == t->token && (is_never(*at) || by_the_slower(*at, asked) > 0)) {
        *at = asked;
    }
}

/* For how long a word is still good. */
static int64_t left_of(struct tenure_time asked, struct tenure_time now)
{
    return tenure_is_good(asked, now) ? TENURE_MS - by_the_faster(asked, now) : 0;
}

int64_t tenure_left_ms(const struct tenure *t, struct tenure_time now)
{
    int64_t others = t->others == 0 && !t->alone ? 0 : TENURE_MS;
    if (!t->owner || !tenure_is_over(t->gave, now, 0)) {
        return 0;
    }
    for (unsigned i = 0; i < t->others; i++) {
        int64_t left = left_of(t->other[i], now);
        others = left < others ? left : others;
    }
    int64_t leader = left_of(t->leader, now);
    return leader > others ? leader : others;
}

bool tenure_runs(const struct tenure *t, struct tenure_time now)
{
    return tenure_left_ms(t, now) > 0;
}

bool tenure_wants(const struct tenure *t, struct tenure_time now)
{
    return !t->owner && tenure_is_over(t->heard, now, 0);
}

/* --- the leader --- */

void tenure_judge_see(struct tenure_judge *j, uint64_t token, struct tenure_time now)
{
    if (token != j->token) {
        if (!is_never(j->gave)) {
            j->old = j->gave;
        }
        j->token = token;
        j->changed = j->heard = now;
        j->gave = NEVER;
    }
}

bool tenure_judge_word(struct tenure_judge *j, struct tenure_time leads_since, int64_t lag_ms,
                       struct tenure_time now)
{
    /* Once this token was in the log, nobody gave a word for an older one. */
    bool all_over = tenure_is_over(j->changed, now, lag_ms) ||
                    (tenure_is_over(j->old, now, 0) && tenure_is_over(leads_since, now, lag_ms));
    j->heard = now;
    if (j->dropped == j->token) { /* its owner is back, and nobody took over meanwhile */
        j->dropped = 0;
    }
    if (!all_over && j->dropped + 1 != j->token) {
        return false;
    }
    j->gave = now;
    return true;
}

bool tenure_judge_free(const struct tenure_judge *j, struct tenure_time leads_since,
                       struct tenure_time now)
{
    return j->dropped == j->token ||
           (tenure_is_over(j->heard, now, 0) && tenure_is_over(leads_since, now, 0));
}

void tenure_judge_dropped(struct tenure_judge *j, uint64_t token)
{
    j->dropped = token > j->dropped ? token : j->dropped;
}
