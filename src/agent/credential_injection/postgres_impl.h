/* What the files of the PostgreSQL login share. */
#ifndef RAP_AGENT_CREDENTIAL_INJECTION_POSTGRES_IMPL_H
#define RAP_AGENT_CREDENTIAL_INJECTION_POSTGRES_IMPL_H

#include "agent/credential_injection/sign_in.h"

#define POSTGRES_STARTUP_MAX 10000 /* PostgreSQL's own bound */
#define POSTGRES_AUTH_MESSAGE_MAX 4096 /* errors may be longer */
#define POSTGRES_SCRAM_ITERATIONS_MAX 1000000 /* 4,096 are usual; each login occupies a thread */
#define POSTGRES_CODE_TLS 80877103

static inline uint32_t postgres_read_u32(const uint8_t *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

static inline void postgres_write_u32(uint8_t *p, size_t v)
{
    for (int i = 0; i < 4; i++) {
        p[i] = (uint8_t)(v >> 8 * (3 - i));
    }
}

/* --- postgres_client.c: the client's first messages --- */

int postgres_await_client(struct sign_in *s, struct errmsg *em);

/* --- postgres_startup.c: the startup message, which is whole at the beginning of from_client --- */

bool postgres_startup_is_valid(const struct sign_in *s);
const char *postgres_startup_value(const struct sign_in *s, const char *name);
const char *postgres_startup_database(const struct sign_in *s);
bool postgres_asks_for_replication(const struct sign_in *s);
void postgres_observe_login(struct sign_in *s);
/* Returns false, and adds nothing, if the message would be too long for the server. */
bool postgres_put_startup(struct sign_in *s);

/* --- postgres.c: the login to the server --- */

int postgres_send_startup(struct sign_in *s, struct errmsg *em);
/* `mechanism` is NULL except in the first message of SASL. */
void postgres_put_auth_message(struct sign_in *s, const char *mechanism, struct blob body);

/* --- postgres_scram.c --- */

void postgres_scram_begin(struct sign_in *s);
bool postgres_scram_answer(struct sign_in *s, struct blob said);
bool postgres_scram_end(struct sign_in *s, struct blob said);

#endif
