/* What sshd's key command passes to its verifier (agent/access/ssh_verify.h), and what it gets back. */
#ifndef RAP_WIRE_SSHD_QUESTION_H
#define RAP_WIRE_SSHD_QUESTION_H

#include "wire/messages/access_msg.h"

/* A connection on which the key may log in. Everything is safe to print in a line of authorized_keys. */
struct sshd_login {
    uint32_t from; /* an IPv4 address in network byte order */
    uint16_t port;
    char user[NAME_MAX_BYTES + 9];
    enum access_record record;
    struct uuid session; /* for the recorder; nil: the daemon expects none */
};

/* The address at which a connection arrives. */
struct sshd_listener {
    uint32_t address; /* IPv4, in network byte order */
    uint16_t port;
};

struct sshd_question {
    struct blob anchor, account;
    struct blob key;    /* empty: a restricted key, which the host has authorized for the account */
    bool is_reserved;   /* The account has PERSONAL_SUFFIX, and the host has a limits file. */
    struct blob limits; /* from that file */
    const struct passwd *entry; /* of a reserved account; NULL: it has none */
    int64_t now_ms;
    /* Asks the kernel where the connection goes. sshd accepts the key only on that connection, so it listens there. */
    int (*find_listener)(const void *data, const struct sshd_login *login,
                         struct sshd_listener *ret, struct errmsg *em);
    bool (*resolves_to)(const char *host, uint32_t address);
    int (*admit)(const void *data, const struct sshd_login *login, struct errmsg *em);
    const void *data;
};

#endif
