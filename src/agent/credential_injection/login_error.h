/* Whose fault a database's error during the login is. The login and the health check both ask. */
#ifndef RAP_AGENT_CREDENTIAL_INJECTION_LOGIN_ERROR_H
#define RAP_AGENT_CREDENTIAL_INJECTION_LOGIN_ERROR_H

#include "base/base.h"

enum login_error {
    /* It concerns the client's request or the server's state, and the user sees it. */
    LOGIN_ERROR_OTHER,
    /* The account cannot log in with any password, for example because it is locked. The user sees the error. */
    LOGIN_ERROR_ACCOUNT,
    /* It is the server's reply to the password, so only the node's log has it. */
    LOGIN_ERROR_PASSWORD,
    /* pg_hba.conf does not admit this role, database and address together. */
    LOGIN_ERROR_HBA,
};

/* `follows_password`: the node has sent a password or a proof, and the server has not accepted it yet. */
enum login_error login_error_of_postgres(struct blob sqlstate, struct blob text,
                                         bool follows_password);
/* `error` is the whole message. `ret_text` points into it. */
enum login_error login_error_of_mysql(struct blob error, unsigned *ret_code, struct blob *ret_text);

#endif
