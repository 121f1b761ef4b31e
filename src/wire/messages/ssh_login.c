#include "wire/messages/ssh_login.h"

#include "base/text.h"

#include <stdio.h>

static bool is_valid(struct blob login, const char *more_letters)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.@+-";
    bool has_domain = false;
    if (login.len == 0 || login.len > SSH_LOGIN_MAX_BYTES || login.data[0] == '-') {
        return false;
    }
    for (size_t i = 0; i < login.len; i++) {
        if (login.data[i] == '\\' && !has_domain && i > 0 && i + 1 < login.len) {
            has_domain = true;
        } else if (login.data[i] == '\0' || (strchr(letters, login.data[i]) == NULL &&
                                             strchr(more_letters, login.data[i]) == NULL)) {
            return false;
        }
    }
    return true;
}

bool ssh_login_is_valid(struct blob login)
{
    return is_valid(login, "");
}

bool role_name_is_valid(struct blob name)
{
    return is_valid(name, ":$/");
}

void ssh_put_fingerprint(struct blob hash, struct buf *out)
{
    AUTO_BUF(encoded, 2 * hash.len);
    b64_encode(hash, &encoded);
    const char *text = buf_cstr(&encoded);
    buf_addf(out, "SHA256:%.*s", (int)strcspn(text, "="), text);
}

void access_request_set_ssh_login(struct access_request *rq, struct blob login)
{
    const bool is_long = login.len > SSH_LOGIN_MAX_BYTES_29;
    rq->ssh_login = is_long ? blob_of(NULL, 0) : login;
    rq->ssh_login_long = is_long ? login : blob_of(NULL, 0);
}

struct blob access_request_ssh_login(const struct access_request *rq)
{
    return rq->ssh_login_long.len > 0 ? rq->ssh_login_long : rq->ssh_login;
}

/* --- lists of accounts --- */

bool account_list_next(struct blob *rest, struct blob *ret)
{
    if (rest->len == 0) {
        return false;
    }
    const uint8_t *comma = memchr(rest->data, ',', rest->len);
    *ret = blob_of(rest->data, comma == NULL ? rest->len : (size_t)(comma - rest->data));
    const size_t used = ret->len + (comma != NULL);
    *rest = blob_of(rest->data + used, rest->len - used);
    return true;
}

bool account_list_has(struct blob list, struct blob account)
{
    for (struct blob other; account.len > 0 && account_list_next(&list, &other);) {
        if (blob_equal(other, account)) {
            return true;
        }
    }
    return false;
}

bool account_list_add(char *list, size_t room, struct blob account)
{
    const size_t len = strlen(list);
    if (account.len == 0 || account_list_has(blob_of(list, len), account)) {
        return true;
    }
    if (len + (len > 0) + account.len > room) {
        return false;
    }
    (void)snprintf(list + len, room + 1 - len, "%s%.*s", len > 0 ? "," : "", (int)account.len,
                   (const char *)account.data);
    return true;
}

bool accounts_include(const char *allowed, const char *wanted)
{
    for (struct blob rest = blob_str(wanted), account; account_list_next(&rest, &account);) {
        if (!account_list_has(blob_str(allowed), account)) {
            return false;
        }
    }
    return true;
}

void accounts_add(char *list, size_t room, const char *more)
{
    for (struct blob rest = blob_str(more), account; account_list_next(&rest, &account);) {
        (void)account_list_add(list, room, account);
    }
}
