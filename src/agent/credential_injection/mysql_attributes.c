#include "agent/credential_injection/mysql_attributes.h"

#include "agent/observer/mysql_protocol.h"

#include <strings.h>

#define RESERVED_PREFIX "rap_"
#define ONE_BYTE_LENGTH_MAX 250
#define TWO_BYTE_LENGTH 0xfc

static size_t encoded_size(struct blob text)
{
    return text.len + (text.len <= ONE_BYTE_LENGTH_MAX ? 1 : 3);
}

static void put_encoded(struct blob text, struct buf *out)
{
    const uint8_t length[] = {TWO_BYTE_LENGTH, (uint8_t)text.len, (uint8_t)(text.len >> 8)};
    const bool is_short = text.len <= ONE_BYTE_LENGTH_MAX;
    buf_add(out, length + is_short, is_short ? 1 : sizeof length);
    buf_add(out, text.data, text.len);
}

static void add_attribute(struct blob name, struct blob value, struct buf *all)
{
    if (all->len + encoded_size(name) + encoded_size(value) <= MYSQL_ATTRIBUTES_MAX) {
        put_encoded(name, all);
        put_encoded(value, all);
    }
}

static bool is_reserved_attribute(struct blob name)
{
    const size_t len = strlen(RESERVED_PREFIX);
    return name.len >= len && strncasecmp((const char *)name.data, RESERVED_PREFIX, len) == 0;
}

/* The node's attributes come first, because a server keeps only the first 512 bytes by default. */
void mysql_attributes_put(const char *user, const struct uuid *session_id, struct blob from_client,
                          struct buf *out)
{
    char id[UUID_TEXT_MAX];
    AUTO_BUF(all, MYSQL_ATTRIBUTES_MAX);
    if (user != NULL) {
        uuid_format(session_id, id);
        add_attribute(blob_str(RESERVED_PREFIX "user"), blob_str(user), &all);
        add_attribute(blob_str(RESERVED_PREFIX "session"), blob_str(id), &all);
    }
    for (struct cursor c = {.rest = from_client}; c.rest.len > 0 && !c.failed;) {
        const struct blob name = mysql_take_string(&c), value = mysql_take_string(&c);
        if (!c.failed && !is_reserved_attribute(name)) {
            add_attribute(name, value, &all);
        }
    }
    put_encoded(buf_blob(&all), out);
}
