#include "node/front_process/challenges.h"

#include "base/text.h"
#include "wire/acme_msg.h"

#define TOKEN_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

int challenge_answer(const char *claims, const struct uuid *cluster_id, struct blob host,
                     struct blob token, struct buf *out)
{
    char name[ACME_NAME_MAX + 8], text[256], id[UUID_TEXT_MAX];
    uuid_format(cluster_id, id);
    text_copy(text, sizeof text, token);
    if (host.len >= sizeof name || token.len == 0 || strspn(text, TOKEN_LETTERS) != token.len) {
        return -ERR_NOT_FOUND;
    }
    if (strcmp(text, id) == 0) {
        buf_add_str(out, ACME_PROBE_ANSWER);
        return 0;
    }
    text_lower_copy(name, host);
    name[strcspn(name, ":")] = '\0';
    (void)text_cut_suffix(name, ".");
    char *key = xasprintf("\n%s ", name);
    const char *claim = strstr(claims, key);
    if (claim != NULL) {
        claim += strlen(key);
        buf_addf(out, "%s.%.*s", text, (int)strcspn(claim, "\n"), claim);
    }
    free(key);
    return claim != NULL ? 0 : -ERR_NOT_FOUND;
}
