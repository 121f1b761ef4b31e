#include "base/text.h"

#include "base/err.h"

/* Every byte in hex. A table is fast, and ids and hashes, which the state has as text, are written all the time. */
#define ROW_(h)                                                                                \
    {h, '0'}, {h, '1'}, {h, '2'}, {h, '3'}, {h, '4'}, {h, '5'}, {h, '6'}, {h, '7'}, {h, '8'}, \
        {h, '9'}, {h, 'a'}, {h, 'b'}, {h, 'c'}, {h, 'd'}, {h, 'e'}, {h, 'f'}
static const char hex_bytes[256][2] = {
    ROW_('0'), ROW_('1'), ROW_('2'), ROW_('3'), ROW_('4'), ROW_('5'), ROW_('6'), ROW_('7'),
    ROW_('8'), ROW_('9'), ROW_('a'), ROW_('b'), ROW_('c'), ROW_('d'), ROW_('e'), ROW_('f'),
};
#undef ROW_

void hex_encode(const uint8_t *data, size_t len, char *out)
{
    for (size_t i = 0; i < len; i++) {
        memcpy(out + 2 * i, hex_bytes[data[i]], 2);
    }
    out[2 * len] = '\0';
}

/* Value of a digit plus one; 0: none. */
static const uint8_t nibbles[256] = {
    ['0'] = 1,  ['1'] = 2,  ['2'] = 3,  ['3'] = 4,  ['4'] = 5,  ['5'] = 6,  ['6'] = 7,  ['7'] = 8,
    ['8'] = 9,  ['9'] = 10, ['a'] = 11, ['b'] = 12, ['c'] = 13, ['d'] = 14, ['e'] = 15, ['f'] = 16,
    ['A'] = 11, ['B'] = 12, ['C'] = 13, ['D'] = 14, ['E'] = 15, ['F'] = 16,
};

int hex_decode(const char *text, uint8_t *out, size_t len)
{
    if (strlen(text) != 2 * len) {
        return -ERR_INVALID;
    }
    for (size_t i = 0; i < 2 * len; i++) {
        if (nibbles[(uint8_t)text[i]] == 0) {
            return -ERR_INVALID;
        }
    }
    for (size_t i = 0; i < len; i++) {
        out[i] = (uint8_t)((nibbles[(uint8_t)text[2 * i]] - 1) << 4 |
                           (nibbles[(uint8_t)text[2 * i + 1]] - 1));
    }
    return 0;
}

static const char b64_digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

void b64url_encode(struct blob in, struct buf *out)
{
    uint32_t acc = 0;
    int bits = 0;
    for (size_t i = 0; i < in.len; i++) {
        acc = acc << 8 | in.data[i];
        bits += 8;
        while (bits >= 6) {
            bits -= 6;
            buf_add(out, &b64_digits[acc >> bits & 63], 1);
        }
    }
    if (bits > 0) {
        buf_add(out, &b64_digits[acc << (6 - bits) & 63], 1);
    }
}

void b64_encode(struct blob in, struct buf *out)
{
    size_t begin = out->len;
    b64url_encode(in, out);
    for (size_t i = begin; i < out->len; i++) {
        out->data[i] = out->data[i] == '-' ? '+' : out->data[i] == '_' ? '/' : out->data[i];
    }
    buf_add(out, "==", (3 - in.len % 3) % 3);
}

static int b64_value(char c)
{
    const char *p = c == '\0' ? NULL : strchr(b64_digits, c);
    return p == NULL ? -1 : (int)(p - b64_digits);
}

int b64url_decode(const char *text, size_t len, struct buf *out)
{
    if (len % 4 == 1) {
        return -ERR_INVALID;
    }
    for (size_t i = 0; i < len; i++) {
        if (b64_value(text[i]) < 0) {
            return -ERR_INVALID;
        }
    }
    /* The unused low bits of the last digit must be zero: one spelling per value. */
    int spare = len % 4 == 2 ? 15 : len % 4 == 3 ? 3 : 0;
    if (len > 0 && (b64_value(text[len - 1]) & spare) != 0) {
        return -ERR_INVALID;
    }
    uint32_t acc = 0;
    int bits = 0;
    for (size_t i = 0; i < len; i++) {
        acc = acc << 6 | (uint32_t)b64_value(text[i]);
        bits += 6;
        if (bits >= 8) {
            bits -= 8;
            uint8_t byte = (uint8_t)(acc >> bits);
            buf_add(out, &byte, 1);
        }
    }
    return out->err;
}

void text_put(struct buf *out, uint32_t cp)
{
    uint8_t b[4] = {(uint8_t)cp};
    size_t n = cp < 0x80 ? 1 : cp < 0x800 ? 2 : cp < 0x10000 ? 3 : 4;
    if (n > 1) {
        static const uint8_t first[] = {0xc0, 0xe0, 0xf0};
        b[0] = (uint8_t)(first[n - 2] | cp >> 6 * (n - 1));
        for (size_t k = 1; k < n; k++) {
            b[k] = (uint8_t)(0x80 | (cp >> 6 * (n - 1 - k) & 0x3f));
        }
    }
    buf_add(out, b, n);
}

uint32_t text_next(const char *s, size_t len, size_t *i)
{
    uint8_t c = (uint8_t)s[*i];
    size_t extra;
    uint32_t cp;
    if (c < 0x80) {
        extra = 0;
        cp = c;
    } else if (c >= 0xc2 && c <= 0xdf) {
        extra = 1;
        cp = c & 0x1fu;
    } else if (c >= 0xe0 && c <= 0xef) {
        extra = 2;
        cp = c & 0x0fu;
    } else if (c >= 0xf0 && c <= 0xf4) {
        extra = 3;
        cp = c & 0x07u;
    } else {
        return UINT32_MAX;
    }
    if (extra >= len - *i) {
        return UINT32_MAX;
    }
    for (size_t k = 1; k <= extra; k++) {
        uint8_t d = (uint8_t)s[*i + k];
        if ((d & 0xc0) != 0x80) {
            return UINT32_MAX;
        }
        cp = cp << 6 | (d & 0x3fu);
    }
    bool overlong = (extra == 2 && cp < 0x800) || (extra == 3 && cp < 0x10000);
    if (overlong || (cp >= 0xd800 && cp <= 0xdfff) || cp > 0x10ffff) {
        return UINT32_MAX;
    }
    *i += extra + 1;
    return cp;
}

bool text_is_utf8(const char *s, size_t len)
{
    for (size_t i = 0; i < len;) {
        uint32_t cp = text_next(s, len, &i);
        if (cp == UINT32_MAX || cp == 0) {
            return false;
        }
    }
    return true;
}

bool text_is_url_here(const char *url, size_t len)
{
    static const char *const begins[] = {"http://127.0.0.1", "http://localhost", "http://[::1]"};
    for (size_t i = 0; i < ARRAY_SIZE(begins); i++) {
        size_t at = strlen(begins[i]);
        if (len > at && memcmp(url, begins[i], at) == 0) {
            /* A port: in http://localhost:x@HOST these are a name and a password. */
            for (at += url[at] == ':'; at < len && url[at] >= '0' && url[at] <= '9'; at++) {
            }
            return (at == len || strchr("/?", url[at]) != NULL) &&
                   strchr(":/", url[strlen(begins[i])]) != NULL;
        }
    }
    return false;
}

bool text_is_clean(const char *s, size_t len)
{
    for (size_t i = 0; i < len;) {
        uint32_t cp = text_next(s, len, &i);
        if (cp == UINT32_MAX || cp < 0x20 || (cp >= 0x7f && cp < 0xa0)) {
            return false;
        }
    }
    return true;
}

bool text_is_name(const char *s, size_t len)
{
    if (len < 1 || len > 63 || s[0] == '-' || s[len - 1] == '-') {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        bool ok = (s[i] >= 'a' && s[i] <= 'z') || (s[i] >= '0' && s[i] <= '9') || s[i] == '-';
        if (!ok) {
            return false;
        }
    }
    return true;
}

static bool is_alnum(char c)
{
    return (text_lower(c) >= 'a' && text_lower(c) <= 'z') || (c >= '0' && c <= '9');
}

bool text_is_login(const char *s, size_t len)
{
    if (len < 1 || len > TEXT_NAME_MAX || !is_alnum(s[0]) || !is_alnum(s[len - 1])) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        if (!is_alnum(s[i]) && (s[i] == '\0' || strchr("._-+@", s[i]) == NULL)) {
            return false;
        }
    }
    return true;
}

bool text_is_service(const char *s, size_t len)
{
    return len >= 1 && len <= TEXT_NAME_MAX && s[len - 1] != '.' && text_is_host(s, len);
}

void text_host_name(const char *text, char *out)
{
    size_t n = 0;
    for (; text[n] != '\0' && text[n] != '.'; n++) {
        out[n] = text[n] == '_' ? '-' : text_lower(text[n]); /* as text_name_from_host */
    }
    out[n] = '\0';
}

/* --- what was meant --- */

#define WORD_MAX 63

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Slips of the finger between two words: a letter too much, too few, another one, or two that changed places. Returns
 * SIZE_MAX as soon as there must be more than `most`. */
static size_t slips(const char *a, size_t la, const char *b, size_t lb, size_t most)
{
    size_t rows[3][WORD_MAX + 1];
    while (la > 0 && lb > 0 && text_lower(a[la - 1]) == text_lower(b[lb - 1])) {
        la--;
        lb--;
    }
    for (size_t j = 0; j <= lb; j++) {
        rows[0][j] = j;
    }
    for (size_t i = 1; i <= la; i++) {
        size_t *row = rows[i % 3];
        const size_t *up = rows[(i + 2) % 3];
        size_t fewest = i;
        row[0] = i;
        for (size_t j = 1; j <= lb; j++) {
            char x = text_lower(a[i - 1]);
            char y = text_lower(b[j - 1]);
            row[j] = least(least(up[j], row[j - 1]) + 1, up[j - 1] + (x == y ? 0u : 1u));
            if (i > 1 && j > 1 && x == text_lower(b[j - 2]) && text_lower(a[i - 2]) == y) {
                row[j] = least(row[j], rows[(i + 1) % 3][j - 2] + 1);
            }
            fewest = least(fewest, row[j]);
        }
        if (fewest > most) {
            return SIZE_MAX;
        }
    }
    return rows[la % 3][lb];
}

/* The length of the common prefix, regardless of letter case. */
static size_t common_prefix(const char *a, const char *b)
{
    size_t n = 0;
    while (a[n] != '\0' && text_lower(a[n]) == text_lower(b[n])) {
        n++;
    }
    return n;
}

/* An authority calls this for each of thousands of names on its event loop, so the cheap tests come first. */
static size_t distance(const char *word, const char *candidate)
{
    size_t lw = strlen(word);
    size_t lc = strlen(candidate);
    size_t most = lw <= 3 ? 1 : lw <= 8 ? 2 : 3;
    if (lw == 0 || lw > WORD_MAX || lc > WORD_MAX) {
        return SIZE_MAX;
    }
    const size_t same = common_prefix(word, candidate);
    const size_t d = lw > lc + most || lc > lw + most
                         ? SIZE_MAX
                         : slips(word + same, lw - same, candidate + same, lc - same, most);
    if (d <= most && d < lw) {
        return d;
    }
    /* "auth" and "renamed" are nobody's slips, but parts of what was meant; beginnings before others. */
    for (size_t at = 0; lw >= 3 && at + lw <= lc; at++) {
        if (common_prefix(word, candidate + at) == lw) {
            return (at == 0 ? 1u : 2u) * WORD_MAX + lc;
        }
    }
    return SIZE_MAX;
}

const char *text_nearest(const char *word, const char *best, const char *candidate)
{
    size_t d = distance(word, candidate);
    return d != SIZE_MAX && (best == NULL || d < distance(word, best)) ? candidate : best;
}

const char *text_nearest_of(const char *const *list, struct blob word)
{
    char text[WORD_MAX + 1];
    const char *best = NULL;
    if (word.len >= sizeof text) {
        return NULL;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)word.len, (const char *)word.data);
    for (; *list != NULL; list++) {
        best = text_nearest(text, best, *list);
    }
    return best;
}

bool text_is_host(const char *s, size_t len)
{
    size_t label = 0; /* where the present one begins */
    len -= len > 1 && s[len - 1] == '.';
    if (len < 1 || len > 253) {
        return false;
    }
    for (size_t i = 0; i <= len; i++) {
        if (i == len || s[i] == '.') {
            if (i == label || i - label > 63 || s[label] == '-' || s[i - 1] == '-') {
                return false;
            }
            label = i + 1;
            continue;
        }
        bool letter = (s[i] >= 'a' && s[i] <= 'z') || (s[i] >= 'A' && s[i] <= 'Z');
        if (!letter && !(s[i] >= '0' && s[i] <= '9') && s[i] != '-' && s[i] != '_') {
            return false;
        }
    }
    return true;
}

bool text_name_from_host(const char *host, char out[TEXT_NAME_MAX + 1])
{
    size_t n = 0;
    /* 10.0.0.7 has no labels: all of it is the name. */
    bool numeric = host[strspn(host, "0123456789.")] == '\0';
    for (const char *p = host; *p != '\0' && (*p != '.' || numeric) && n < TEXT_NAME_MAX; p++) {
        char c = text_lower(*p);
        bool plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        if (plain || n > 0) {
            out[n++] = plain ? c : '-';
        }
    }
    while (n > 0 && out[n - 1] == '-') {
        n--;
    }
    out[n] = '\0';
    return n > 0;
}

bool text_fingerprint(struct blob typed, char ret[TEXT_FINGERPRINT_MAX])
{
    enum { NO_BREAK_SPACE = 0xa0, DIGITS_MIN = 16 };
    char digits[sizeof "sha256" + TEXT_FINGERPRINT_MAX] = "";
    for (size_t i = 0, len = 0; i < typed.len;) {
        const uint32_t c = text_next((const char *)typed.data, typed.len, &i);
        if (c == NO_BREAK_SPACE || (c > 0 && c < 0x80 && strchr(" \t\r\n:-", (int)c) != NULL)) {
            continue;
        }
        if (c == 0 || c >= 0x80 || len == sizeof digits - 1) {
            return false;
        }
        digits[len++] = text_lower((char)c);
    }
    const char *hex = digits + (strncmp(digits, "sha256", 6) == 0 ? 6 : 0);
    const size_t count = strspn(hex, "0123456789abcdef");
    if (hex[count] != '\0' || count < DIGITS_MIN || count >= TEXT_FINGERPRINT_MAX) {
        return false;
    }
    memcpy(ret, hex, count + 1);
    return true;
}

bool text_contains(struct blob text, const char *part)
{
    return text.len > 0 && memmem(text.data, text.len, part, strlen(part)) != NULL;
}

bool text_cut_suffix(char *text, const char *suffix)
{
    const size_t len = strlen(text), suffix_len = strlen(suffix);
    if (len < suffix_len || strcmp(text + len - suffix_len, suffix) != 0) {
        return false;
    }
    text[len - suffix_len] = '\0';
    return true;
}

bool text_matches_pattern(struct blob pattern, struct blob text)
{
    size_t at = 0, after_star = 0, retry = 0;
    for (size_t i = 0; i < text.len;) {
        const int next = at < pattern.len ? pattern.data[at] : -1;
        if (next == '*') {
            after_star = ++at;
            retry = i;
        } else if (next == '?' || (next >= 0 && text_lower((char)next) == (char)text.data[i])) {
            at++;
            i++;
        } else if (after_star > 0) {
            at = after_star;
            i = ++retry;
        } else {
            return false;
        }
    }
    while (at < pattern.len && pattern.data[at] == '*') {
        at++;
    }
    return at == pattern.len;
}
