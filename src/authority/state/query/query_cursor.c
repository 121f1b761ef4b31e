/* The cursor of a sorted list: by~SORT~POSITION~ID, where POSITION is the log index and the sort key in base64url. It carries the
 * key and not only the id, so the next page does not depend on that row still existing. */
#include "authority/state/query_list.h"

#include "base/text.h"

#define CURSOR_PREFIX "by~"
#define POSITION_MAX (sizeof(uint64_t) + QUERY_KEY_MAX)

_Static_assert(sizeof CURSOR_PREFIX - 1 + QUERY_SORT_MAX + (POSITION_MAX * 4 + 2) / 3 + 1 +
                       QUERY_FOUND_MAX <=
                   QUERY_CURSOR_MAX,
               "the longest cursor fits");

static int parse_position(const char *text, size_t len, struct query_cursor *ret)
{
    AUTO_BUF(bytes, POSITION_MAX);
    const bool valid = b64url_decode(text, len, &bytes) == 0 && bytes.err == 0 &&
                       bytes.len > sizeof ret->began;
    for (size_t i = 0; valid && i < bytes.len; i++) {
        if (i < sizeof ret->began) {
            ret->began = ret->began << 8 | bytes.data[i];
        } else {
            ret->key[ret->key_len++] = bytes.data[i];
        }
    }
    return valid ? 0 : -ERR_INVALID;
}

int query_cursor_parse(const char *text, struct query_cursor *ret)
{
    *ret = (struct query_cursor){.key_len = 0};
    if (strncmp(text, CURSOR_PREFIX, strlen(CURSOR_PREFIX)) != 0) {
        return -ERR_INVALID;
    }
    const char *sort = text + strlen(CURSOR_PREFIX);
    const char *position = strchr(sort, '~');
    const char *id = position == NULL ? NULL : strchr(position + 1, '~');
    if (id == NULL || position == sort || (size_t)(position - sort) >= sizeof ret->sort ||
        parse_position(position + 1, (size_t)(id - position - 1), ret) != 0) {
        return -ERR_INVALID;
    }
    memcpy(ret->sort, sort, (size_t)(position - sort));
    id++;
    const size_t len = strlen(id);
    if (len == 0 || len >= sizeof ret->id || strchr(id, '~') != NULL) {
        return -ERR_INVALID;
    }
    memcpy(ret->id, id, len);
    return 0;
}

void query_cursor_format(const struct query_cursor *c, char ret[QUERY_CURSOR_MAX])
{
    AUTO_BUF(text, QUERY_CURSOR_MAX);
    uint8_t position[POSITION_MAX];
    for (size_t i = 0; i < sizeof c->began; i++) {
        position[i] = (uint8_t)(c->began >> (56 - 8 * i));
    }
    memcpy(position + sizeof c->began, c->key, c->key_len);
    buf_addf(&text, CURSOR_PREFIX "%s~", c->sort);
    b64url_encode(blob_of(position, sizeof c->began + c->key_len), &text);
    buf_addf(&text, "~%s", c->id);
    CHECK(text.err == 0);
    text_copy(ret, QUERY_CURSOR_MAX, buf_blob(&text));
}
