/* The search in recorded statements. A word is a run of letters, digits and underscores, so white space, quotes, dots and slashes only
 * separate words. A statement matches if it has every word of the search, in any order and letter case. */
#ifndef RAP_AGENT_RECORDING_STATEMENT_SEARCH_H
#define RAP_AGENT_RECORDING_STATEMENT_SEARCH_H

#include "base/buf.h"
#include "base/err.h"

#define SEARCH_WORDS_MAX 32
#define SEARCH_WORD_BYTES 128 /* longer words are compared by their beginning */

struct search_word {
    uint8_t data[SEARCH_WORD_BYTES];
    size_t len;
};

/* Each uint32_t is a set, with a bit for each of `words`. */
struct statement_search {
    struct search_word words[SEARCH_WORDS_MAX];
    size_t count;
    uint32_t prefixes; /* word* */
    uint32_t required;
    uint32_t excluded[SEARCH_WORDS_MAX]; /* the words of each -term */
    size_t excluded_count;
};

/* An empty text matches everything. -ERR_INVALID. */
int statement_search_parse(struct blob text, struct statement_search *ret, struct errmsg *em);
bool statement_search_matches(const struct statement_search *s, uint32_t found);

/* Finds the words of a search in a text that arrives in parts. It starts zeroed. */
struct search_scan {
    struct search_word word;
    uint32_t found;
    bool after_backslash;
};
void search_scan_add(struct search_scan *scan, const struct statement_search *s, struct blob part);
/* Ends the current word, and returns the words that were found so far. */
uint32_t search_scan_break(struct search_scan *scan, const struct statement_search *s);

#endif
