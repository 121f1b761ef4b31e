/* Sees to it that something which must not run twice runs on one node, its owner. The owner runs while it has the
 * word of others, each good for TENURE_MS, so it can go on while no authority can be asked. The replicated state
 * names the owner and a token, which rises with each change of owner. Pure.
 *
 *   owner ──"may I?"──> the leader, and each other node that may take over   every TENURE_ASK_MS
 *         <── a word ── counts from when the question left
 *
 * 1. The owner runs while the leader's word is good, or while the words of all other nodes are.
 * 2. An owner that reads of a higher token than its own stops, and says so ("dropped") if it has run.
 * 3. The leader gives its word for a token once all words for older tokens are over, those of former leaders too, or once
 *    the former owner has dropped its token. A new owner waits until the word that it gave its predecessor is over.
 * 4. Only a node that the owner asks for words may own it next.
 * 5. Whoever decides to go on looks at the clock first: the process may have been frozen since.
 *
 * Whoever relies on a word counts by the faster of two clocks, whoever gave it by the slower one: chrony slews one of
 * them, suspend stops the other. */
#ifndef RAP_BASE_TENURE_H
#define RAP_BASE_TENURE_H

#include "base/base.h"

/* A relay that dies silences a node for up to 0.9 s, which is no reason to take over. A TCP connection that hears
 * nothing tries again 1.4 s after the first silence, then after 3.0 s: by then there should be another owner. */
#define TENURE_MS 1200
#define TENURE_ASK_MS (TENURE_MS / 6)
#define TENURE_OTHERS_MAX 15

struct tenure_time {
    int64_t boot_ms, raw_ms; /* CLOCK_BOOTTIME, CLOCK_MONOTONIC_RAW; both 0: never */
};
struct tenure_time tenure_now(void);
/* Whether a word is good whose question left at `asked`. */
bool tenure_is_good(struct tenure_time asked, struct tenure_time now);
/* Whether a word that was given at `gave` is over everywhere, and has been for more_ms. */
bool tenure_is_over(struct tenure_time gave, struct tenure_time now, int64_t more_ms);

/* --- a node that may own it --- */
struct tenure {
    uint64_t token; /* the highest token heard of */
    bool owner;     /* this node owns it */
    unsigned others;
    bool alone; /* there are no other nodes that could give a word */
    struct tenure_time leader,
        other[TENURE_OTHERS_MAX]; /* when the question left whose answer was a word for `token` */
    struct tenure_time gave;      /* our last word for somebody else */
    struct tenure_time heard;     /* when an owner last showed that it lives */
};
/* A process that has just started may have given its word before, so `now` counts as such a moment. */
void tenure_init(struct tenure *t, struct tenure_time now);
/* The configuration or an answer names a token and its owner. A token that is older than the known one says nothing.
 * Other nodes name a token alone, so it may turn out later that this node owns it. */
void tenure_learn(struct tenure *t, uint64_t token, bool owner, struct tenure_time now);
/* To be called when the other nodes have changed, with how many there are: the words of the former ones are void. */
void tenure_set_others(struct tenure *t, unsigned others);
/* The owner of this token asks for our word. True: it has it. */
bool tenure_asked(struct tenure *t, uint64_t token, struct tenure_time now);
/* The owner of this token has stopped, until it asks again. */
void tenure_dropped(struct tenure *t, uint64_t token);
#define TENURE_LEADER (-1)
/* A word came from the leader (TENURE_LEADER), or from another node (its place). */
void tenure_word(struct tenure *t, int who, uint64_t token, struct tenure_time asked);
bool tenure_runs(const struct tenure *t, struct tenure_time now);
/* For how long it runs from now on if no further word comes; 0: it does not run. */
int64_t tenure_left_ms(const struct tenure *t, struct tenure_time now);
/* Whether the owner has been silent for so long that somebody else should own it. */
bool tenure_wants(const struct tenure *t, struct tenure_time now);

/* --- the leader --- */
struct tenure_judge {
    uint64_t token;
    struct tenure_time changed; /* when this authority saw the token */
    struct tenure_time old;     /* our last word for an older token */
    struct tenure_time gave;    /* our last word for this token */
    struct tenure_time heard;   /* when the owner last asked */
    uint64_t dropped;           /* the highest token whose owner has stopped */
};
/* Takes the token of the replicated state. To be called before each of the two functions below. */
void tenure_judge_see(struct tenure_judge *j, uint64_t token, struct tenure_time now);
/* Whether the owner may have a word. leads_since: since when this leader leads; lag_ms: for how long a former leader
 * may have believed that it still led. */
bool tenure_judge_word(struct tenure_judge *j, struct tenure_time leads_since, int64_t lag_ms,
                       struct tenure_time now);
/* Whether it is time for another owner. */
bool tenure_judge_free(const struct tenure_judge *j, struct tenure_time leads_since,
                       struct tenure_time now);
void tenure_judge_dropped(struct tenure_judge *j, uint64_t token);

#endif
