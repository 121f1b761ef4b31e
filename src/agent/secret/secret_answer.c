/* A flat JSON object of texts (RFC 8259), as a program for secrets answers. Keys that nobody knows are passed over. */
#include "agent/secret/secret.h"

#include "base/text.h"

struct json {
    const char *at, *end;
};

static void skip_blanks(struct json *j)
{
    while (j->at < j->end && strchr(" \t\r\n", *j->at) != NULL && *j->at != '\0') {
        j->at++;
    }
}

static bool take(struct json *j, char c)
{
    skip_blanks(j);
    if (j->at == j->end || *j->at != c) {
        return false;
    }
    j->at++;
    return true;
}

/* Behind \u; UINT32_MAX: no four digits. */
static uint32_t take_unit(struct json *j)
{
    uint8_t b[2];
    char digits[5] = "";
    if (j->end - j->at < 4) {
        return UINT32_MAX;
    }
    memcpy(digits, j->at, 4);
    if (hex_decode(digits, b, sizeof b) != 0) {
        return UINT32_MAX;
    }
    j->at += 4;
    return (uint32_t)b[0] << 8 | b[1];
}

static bool take_escape(struct json *j, struct buf *out)
{
    static const char from[] = "\"\\/bfnrt";
    static const char to[] = "\"\\/\b\f\n\r\t";
    char c = j->at < j->end ? *j->at++ : '\0';
    const char *known = c == '\0' ? NULL : strchr(from, c);
    if (known != NULL) {
        buf_add(out, &to[known - from], 1);
        return true;
    }
    uint32_t cp = c == 'u' ? take_unit(j) : UINT32_MAX;
    if (cp >= 0xd800 && cp < 0xdc00 && j->end - j->at > 2 && j->at[0] == '\\' && j->at[1] == 'u') {
        j->at += 2;
        uint32_t low = take_unit(j);
        cp = low < 0xdc00 || low > 0xdfff ? UINT32_MAX
                                          : 0x10000 + ((cp & 0x3ff) << 10) + (low & 0x3ff);
    }
    if (cp == 0 || cp == UINT32_MAX || (cp >= 0xd800 && cp < 0xe000)) {
        return false;
    }
    text_put(out, cp);
    return true;
}

static bool take_text(struct json *j, struct buf *out)
{
    if (!take(j, '"')) {
        return false;
    }
    while (j->at < j->end && *j->at != '"') {
        char c = *j->at++;
        if (c == '\\' ? !take_escape(j, out) : (unsigned char)c < ' ') {
            return false;
        }
        if (c != '\\') {
            buf_add(out, &c, 1);
        }
    }
    return take(j, '"') && out->err == 0;
}

/* "key": "value" */
static bool take_pair(struct json *j, struct buf *secret, struct buf *error, struct buf *role)
{
    struct buf key;
    struct buf other;
    buf_init(&key, 64);
    buf_init(&other, SECRET_MAX_BYTES);
    bool good = take_text(j, &key) && take(j, ':');
    if (good) {
        struct buf *to = strcmp(buf_cstr(&key), "secret") == 0                     ? secret
                         : strcmp(buf_cstr(&key), "error") == 0                    ? error
                         : strcmp(buf_cstr(&key), "for_role") == 0 && role != NULL ? role
                                                                                   : &other;
        good = to->len == 0 && take_text(j, to) && (to == &other || to == role || to->len > 0);
    }
    buf_fini(&key);
    buf_wipe(&other);
    return good;
}

int secret_read_answer(struct blob json, struct buf *ret_secret, struct buf *ret_error,
                       struct buf *ret_role)
{
    struct json j = {.at = (const char *)json.data, .end = (const char *)json.data + json.len};
    if (json.len == 0) {
        return -ERR_MALFORMED;
    }
    (void)buf_grow(ret_secret, ret_secret->max); /* once: growing leaves copies behind */
    buf_clear(ret_secret);
    bool good = take(&j, '{');
    do {
        good = good && take_pair(&j, ret_secret, ret_error, ret_role);
    } while (good && take(&j, ','));
    good = good && take(&j, '}');
    skip_blanks(&j);
    return good && j.at == j.end && (ret_secret->len > 0) != (ret_error->len > 0) &&
                   text_is_utf8((const char *)ret_secret->data, ret_secret->len) &&
                   text_is_utf8((const char *)ret_error->data, ret_error->len)
               ? 0
               : -ERR_MALFORMED;
}
