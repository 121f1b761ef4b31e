#include "admin/server/web_proxy/query_string.h"

#include "base/text.h"

void query_put_escaped(struct buf *out, struct blob text)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~";
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != '\0' && strchr(plain, text.data[i]) != NULL) {
            buf_add(out, &text.data[i], 1);
        } else {
            buf_addf(out, "%%%02X", text.data[i]);
        }
    }
}

/* One byte, which may be written as %XX. */
static int read_escaped(const char **text)
{
    uint8_t byte;
    const char hex[] = {(*text)[0], (*text)[0] == '%' ? (*text)[1] : '\0',
                        (*text)[0] == '%' && (*text)[1] != '\0' ? (*text)[2] : '\0', '\0'};
    if (hex[0] == '%' && hex_decode(hex + 1, &byte, 1) == 0) {
        *text += 3;
        return byte;
    }
    return (uint8_t)*(*text)++;
}

void query_read_member(const char *query, const char *name, char *ret, size_t size)
{
    size_t len = strlen(name), n = 0;
    const char *at = query;
    while (at != NULL && (strncmp(at, name, len) != 0 || at[len] != '=')) {
        at = strchr(at, '&');
        at = at == NULL ? NULL : at + 1;
    }
    for (at = at == NULL ? "" : at + len + 1; *at != '\0' && *at != '&' && n + 1 < size;) {
        ret[n++] = (char)read_escaped(&at);
    }
    ret[n] = '\0';
}
