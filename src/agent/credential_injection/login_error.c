#include "agent/credential_injection/login_error.h"

#include "base/cursor.h"
#include "base/text.h"

#include <strings.h>

static bool begins_with_any(struct blob text, const char *const *prefixes)
{
    for (; *prefixes != NULL; prefixes++) {
        const size_t len = strlen(*prefixes);
        if (text.len >= len && strncasecmp((const char *)text.data, *prefixes, len) == 0) {
            return true;
        }
    }
    return false;
}

enum login_error login_error_of_postgres(struct blob sqlstate, struct blob text,
                                         bool follows_password)
{
    /* PgBouncer has one SQLSTATE for all errors. Only their beginning counts, because the rest can quote the client. */
    static const char *const pooler_rejections[] = {"password authentication failed",
                                                    "SASL authentication failed",
                                                    "LDAP authentication failed",
                                                    "PAM authentication failed",
                                                    "auth failed",
                                                    "no such user",
                                                    NULL};
    /* The connection, the database's name, the server's resources, and its start or shutdown. */
    static const char *const other_classes[] = {"08", "3D", "53", "57", NULL};
    static const char *const authorization_class[] = {"28", NULL};
    if (blob_equal(sqlstate, blob_str("28P01")) || begins_with_any(text, pooler_rejections)) {
        return LOGIN_ERROR_PASSWORD;
    }
    if (blob_equal(sqlstate, blob_str("28000")) && text_contains(text, "pg_hba.conf")) {
        return LOGIN_ERROR_HBA;
    }
    if (follows_password) {
        return begins_with_any(sqlstate, other_classes) ? LOGIN_ERROR_OTHER : LOGIN_ERROR_PASSWORD;
    }
    return begins_with_any(sqlstate, authorization_class) ? LOGIN_ERROR_ACCOUNT : LOGIN_ERROR_OTHER;
}

enum login_error login_error_of_mysql(struct blob error, unsigned *ret_code, struct blob *ret_text)
{
    static const uint16_t account_errors[] = {
        1524, /* ER_PLUGIN_IS_NOT_LOADED */
        1820, /* ER_MUST_CHANGE_PASSWORD */
        1862, /* ER_MUST_CHANGE_PASSWORD_LOGIN */
        3118, /* MySQL: ER_ACCOUNT_HAS_BEEN_LOCKED */
        3955, /* MySQL: ER_USER_ACCESS_DENIED_FOR_USER_ACCOUNT_BLOCKED_BY_PASSWORD_LOCK */
        4150, /* MariaDB: ER_USER_IS_BLOCKED */
        4151, /* MariaDB: ER_ACCOUNT_HAS_BEEN_LOCKED */
    };
    struct cursor c = {.rest = error};
    cursor_take(&c, 1);
    *ret_code = (unsigned)cursor_take_le(&c, 2);
    const bool has_sqlstate = c.rest.len > 0 && c.rest.data[0] == '#';
    const struct blob sqlstate = cursor_take(&c, has_sqlstate ? strlen("#28000") : 0);
    *ret_text = c.rest;
    for (size_t i = 0; i < ARRAY_SIZE(account_errors); i++) {
        if (*ret_code == account_errors[i]) {
            return LOGIN_ERROR_ACCOUNT;
        }
    }
    /* ER_ACCESS_DENIED_ERROR and ER_ACCESS_DENIED_NO_PASSWORD_ERROR */
    const bool denies = *ret_code == 1045 || *ret_code == 1698;
    return denies || blob_equal(sqlstate, blob_str("#28000")) ? LOGIN_ERROR_PASSWORD
                                                              : LOGIN_ERROR_OTHER;
}
