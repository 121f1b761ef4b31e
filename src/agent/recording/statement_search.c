#include "agent/recording/statement_search.h"

#include "base/text.h"

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool is_word_byte(uint8_t c)
{
    return c >= 0x80 || c == '_' || is_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

/* Covers the Latin, Greek and Cyrillic alphabets of European languages. */
static unsigned lower_case(unsigned c)
{
    if ((c >= 0xc0 && c <= 0xde && c != 0xd7) || (c >= 0x391 && c <= 0x3ab) ||
        (c >= 0x410 && c <= 0x42f)) {
        return c + 0x20;
    }
    if (c >= 0x400 && c <= 0x40f) {
        return c + 0x50;
    }
    if ((c >= 0x100 && c <= 0x137) || (c >= 0x14a && c <= 0x177)) {
        return c | 1;
    }
    return (c >= 0x139 && c <= 0x148) || (c >= 0x179 && c <= 0x17e) ? c + (c & 1) : c;
}

static void word_add(struct search_word *w, uint8_t c)
{
    if (w->len == sizeof w->data) {
        return;
    }
    if (w->len > 0 && (c & 0xc0) == 0x80 && (w->data[w->len - 1] & 0xe0) == 0xc0) {
        const unsigned lower = lower_case((w->data[w->len - 1] & 0x1fU) << 6 | (c & 0x3fU));
        w->data[w->len - 1] = (uint8_t)(0xc0 | lower >> 6);
        c = (uint8_t)(0x80 | (lower & 0x3f));
    }
    w->data[w->len++] = (uint8_t)text_lower((char)c);
}

/* Adds the words of a term to the search and to *set. Returns false if there are too many. */
static bool add_term(struct statement_search *s, struct blob term, uint32_t *set)
{
    for (size_t i = 0; i < term.len; i++) {
        if (!is_word_byte(term.data[i])) {
            continue;
        }
        if (s->count == SEARCH_WORDS_MAX) {
            return false;
        }
        for (; i < term.len && is_word_byte(term.data[i]); i++) {
            word_add(&s->words[s->count], term.data[i]);
        }
        s->prefixes |= i < term.len && term.data[i] == '*' ? 1U << s->count : 0;
        *set |= 1U << s->count++;
    }
    return true;
}

int statement_search_parse(struct blob text, struct statement_search *ret, struct errmsg *em)
{
    struct statement_search s = {.count = 0};
    for (size_t from = 0, to = 0; from < text.len; from = ++to) {
        uint32_t set = 0;
        while (to < text.len && text.data[to] > ' ') {
            to++;
        }
        const struct blob term = blob_of(text.data + from, to - from);
        if (!add_term(&s, term, &set)) {
            return errmsg_set(em, -ERR_INVALID, "a search can have at most %d words",
                              SEARCH_WORDS_MAX);
        }
        /* A negative number and a comment are parts of a statement. */
        if (set != 0 && term.data[0] == '-' && term.data[1] != '-' && !is_digit(term.data[1])) {
            s.excluded[s.excluded_count++] = set;
        } else {
            s.required |= set;
        }
    }
    if (text.len > 0 && s.count == 0) {
        return errmsg_set(em, -ERR_INVALID, "a search needs a word of letters or digits");
    }
    *ret = s;
    return 0;
}

bool statement_search_matches(const struct statement_search *s, uint32_t found)
{
    for (size_t i = 0; i < s->excluded_count; i++) {
        if ((found & s->excluded[i]) == s->excluded[i]) {
            return false;
        }
    }
    return (found & s->required) == s->required;
}

static uint32_t find_word(const struct statement_search *s, const uint8_t *word, size_t len)
{
    uint32_t found = 0;
    for (size_t i = 0; i < s->count; i++) {
        const struct search_word *w = &s->words[i];
        const bool fits = (s->prefixes >> i & 1) != 0 ? w->len <= len : w->len == len;
        found |= fits && memcmp(w->data, word, w->len) == 0 ? 1U << i : 0;
    }
    return found;
}

uint32_t search_scan_break(struct search_scan *scan, const struct statement_search *s)
{
    const struct search_word *w = &scan->word;
    if (w->len > 0) {
        /* A keyword can follow an escape such as \n, or the version number in a comment of MySQL. */
        size_t skipped = scan->after_backslash;
        while (skipped < w->len && is_digit(w->data[skipped])) {
            skipped++;
        }
        scan->found |= find_word(s, w->data, w->len);
        scan->found |= skipped > 0 ? find_word(s, w->data + skipped, w->len - skipped) : 0;
    }
    scan->word.len = 0;
    scan->after_backslash = false;
    return scan->found;
}

/* In single-byte character sets, MySQL reads bytes such as 0xa0 and 0xff as white space. */
static bool is_stray_byte(const struct search_word *w, uint8_t c)
{
    return c >= 0xf8 || ((c & 0xc0) == 0x80 && (w->len == 0 || w->data[w->len - 1] < 0x80));
}

void search_scan_add(struct search_scan *scan, const struct statement_search *s, struct blob part)
{
    for (size_t i = 0; s->count > 0 && i < part.len; i++) {
        if (is_word_byte(part.data[i]) && !is_stray_byte(&scan->word, part.data[i])) {
            word_add(&scan->word, part.data[i]);
        } else {
            (void)search_scan_break(scan, s); /* the result stays in the scan */
            scan->after_backslash = part.data[i] == '\\';
        }
    }
}
