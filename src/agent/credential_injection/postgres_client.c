/* What a PostgreSQL client sends first: requests for encryption, and then a startup message or a cancel request. */
#include "agent/credential_injection/postgres_impl.h"

#include "base/text.h"

#define CANCEL_MAX 512 /* protocol 3.2 has keys of up to 256 bytes */
#define CODE_CANCEL 80877102
#define TLS_HANDSHAKE_RECORD 0x1603 /* its first two bytes */
#define CODE_GSS 80877104

static size_t admit_nothing(struct observer *o, struct blob bytes)
{
    (void)o;
    (void)bytes;
    return 0;
}

static void ignore_answers(struct observer *o, struct blob bytes)
{
    (void)o;
    (void)bytes;
}

static void free_gate(struct observer *o)
{
    free(o);
}

/* A cancel request needs no login, because it has the key of its connection. Nothing may follow it, as that would not be recorded. */
static int send_cancel_request(struct sign_in *s, size_t len)
{
    buf_add(&s->to_service, s->from_client.data, len);
    buf_clear(&s->from_client);
    s->observer = xmalloc(sizeof *s->observer);
    *s->observer = (struct observer){
        .from_client = admit_nothing, .from_server = ignore_answers, .free = free_gate};
    s->state = SIGN_IN_OVER;
    return sign_in_next(s, NULL);
}

static int refuse_other_protocol(struct errmsg *em)
{
    return errmsg_set(em, -ERR_MALFORMED,
                      "the client does not use version 3 of the PostgreSQL protocol");
}

static int client_begins(struct sign_in *s, struct errmsg *em)
{
    while (s->from_client.len >= 8) {
        const uint32_t len = postgres_read_u32(s->from_client.data);
        const uint32_t code = postgres_read_u32(s->from_client.data + 4);
        const bool cancels = code == CODE_CANCEL && len >= 16 && len <= CANCEL_MAX;
        if (len == 8 &&
            (code == POSTGRES_CODE_TLS || code == CODE_GSS)) { /* RAP encrypts this leg */
            buf_add_str(&s->to_client, "N");
            sign_in_drop(&s->from_client, 8);
            continue;
        }
        if (len >> 16 == TLS_HANDSHAKE_RECORD) {
            return errmsg_set(em, -ERR_MALFORMED,
                              "RAP encrypts the connection and offers no TLS: use sslmode=prefer, "
                              "without sslnegotiation=direct");
        }
        if (!cancels && (len < 9 || len > POSTGRES_STARTUP_MAX || code >> 16 != 3)) {
            return refuse_other_protocol(em);
        }
        if (s->from_client.len < len) {
            return 0;
        }
        if (cancels) {
            return send_cancel_request(s, len);
        }
        if (!postgres_startup_is_valid(s)) {
            return refuse_other_protocol(em);
        }
        text_copy(s->wanted_role, sizeof s->wanted_role,
                  blob_str(postgres_startup_value(s, "user")));
        return sign_in_await(s, SIGN_IN_NEEDS_RIGHTS, postgres_send_startup);
    }
    return 0;
}

int postgres_await_client(struct sign_in *s, struct errmsg *em)
{
    (void)em;
    s->state = SIGN_IN_CLIENT;
    return sign_in_next(s, client_begins);
}
