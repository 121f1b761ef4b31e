/* Text in and out. Hex and unpadded base64url (RFC 4648 section 5): decoders are strict: no white space, no
 * padding, one spelling per value. Outputs are untouched on error. */
#ifndef RAP_BASE_TEXT_H
#define RAP_BASE_TEXT_H

#include "base/buf.h"

/* out holds 2 * len + 1 bytes. */
void hex_encode(const uint8_t *data, size_t len, char *out);
/* Exactly len bytes from 2 * len digits, either case. -ERR_INVALID. */
int hex_decode(const char *text, uint8_t *out, size_t len);

#define TEXT_FINGERPRINT_MAX 65
/* Reads the first 16 to 64 hex digits of a fingerprint, as a user types or pastes them, and returns them in lower case. White
 * space, colons, dashes and a leading "sha256" are ignored. */
bool text_fingerprint(struct blob typed, char ret[TEXT_FINGERPRINT_MAX]);
/* As much of the text as there is room for, in whole characters of UTF-8, with a NUL behind it. */
static inline void text_copy(char *out, size_t size, struct blob text)
{
    size_t n = text.len < size ? text.len : size - 1;
    while (n > 0 && n < text.len && (text.data[n] & 0xc0) == 0x80) {
        n--;
    }
    if (n > 0) {
        memcpy(out, text.data, n);
    }
    out[n] = '\0';
}

/* Unlike memmem, this accepts an empty blob, whose data can be NULL. */
bool text_contains(struct blob text, const char *part);

/* In the pattern, * matches any text and ? one character, and letter case does not matter. `text` is in lower case. */
bool text_matches_pattern(struct blob pattern, struct blob text);

/* Removes the suffix from the text. False: the text does not end with it. */
bool text_cut_suffix(char *text, const char *suffix);

void b64url_encode(struct blob in, struct buf *out);
/* Standard base64 (RFC 4648 section 4) with its padding, as other programs want it. */
void b64_encode(struct blob in, struct buf *out);
int b64url_decode(const char *text, size_t len, struct buf *out);

/* The character of UTF-8 (RFC 3629) at *i, which is below len and is moved behind it; UINT32_MAX when there is
 * none. */
uint32_t text_next(const char *s, size_t len, size_t *i);
/* Adds a character, in UTF-8. */
void text_put(struct buf *out, uint32_t cp);
/* Valid UTF-8 without NUL. */
bool text_is_utf8(const char *s, size_t len);
/* Plain HTTP to this very host: 127.0.0.1, localhost or ::1. */
bool text_is_url_here(const char *url, size_t len);
/* Valid UTF-8 without control characters. */
bool text_is_clean(const char *s, size_t len);
/* 1-63 of [a-z0-9-], no dash at either end (RFC 1123 label): names of clusters and nodes. One
 * case only, so no two names look alike. */
bool text_is_name(const char *s, size_t len);
/* Account names as other systems have them: jane.doe@corp.example, first_last. 1-63 letters, digits and . _ - + @, a
 * letter or digit at both ends. */
bool text_is_login(const char *s, size_t len);
/* Names of services: db.prod, web_01, a host's whole name. 1-63 octets. */
bool text_is_service(const char *s, size_t len);
/* Turns what somebody calls a host into the name that its node has: WEB-01.example.com into web-01. out holds as much
 * as text. */
void text_host_name(const char *text, char *out);

/* Of ASCII, whatever the locale is. */
static inline char text_lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
}

/* Copies text in lower case. out has room for it and a NUL. */
static inline void text_lower_copy(char *out, struct blob text)
{
    for (size_t i = 0; i < text.len; i++) {
        out[i] = text_lower((char)text.data[i]);
    }
    out[text.len] = '\0';
}

/* For "did you mean": candidate when it is nearer to the mistyped word than best (NULL: none yet) and near
 * enough to be meant at all; else best. Near is a slip or two, or a part. */
const char *text_nearest(const char *word, const char *best, const char *candidate);
/* The nearest of a list that ends with NULL; NULL: none is near. */
const char *text_nearest_of(const char *const *list, struct blob word);

/* A host's name as DNS and /etc/hosts have them, in any case: labels of 1-63 letters, digits, - and _,
 * no dash at either end. At most 253 octets (RFC 1035 section 2.3.4); one dot may follow. */
bool text_is_host(const char *s, size_t len);
#define TEXT_NAME_MAX 63
/* Makes a node's name from a host's name: the first label in lower case, with dashes for characters that a name
 * cannot have. Any text will do. False when nothing is left: out is "" then. */
bool text_name_from_host(const char *host, char out[TEXT_NAME_MAX + 1]);

#endif
