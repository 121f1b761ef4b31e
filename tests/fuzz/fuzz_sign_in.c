/* Credential injection, between a client and a service that both send arbitrary bytes (support/dialogue.h). The target
 * takes the place of agent/access/signing.c. */
#include "fuzz/fuzz.h"
#include "fuzz/sign_in/options.h"

#include "agent/credential_injection/identity.h"
#include "agent/credential_injection/sign_in.h"
#include "base/cursor.h"
#include "base/text.h"
#include "lib/transcript_log.h"
#include "pki/pki_internal.h"

#define PASSWORD "pencil"
#define DATABASE_SECRET "# roles\n app:" PASSWORD "\r\nreader:" PASSWORD "\n"

struct login {
    struct sign_in talk;
    struct transcript_log log;
    struct errmsg error;
    bool is_database, is_recorded;
};

static int put_identity_headers(struct sign_in *s, struct buf *out)
{
    static const struct uuid id = {{1}};
    const struct lease_identity user = {
        .subject_id = id, .user = blob_str("ana"), .teams = blob_str("dev,ops")};
    struct pki_key *key = pki_key_from_seed((const uint8_t[PKI_KEY_BYTES]){1});
    struct identity_issuer *issuer = identity_issuer_new(key, &id);
    AUTO_BUF(identity, LEASE_IDENTITY_MAX);
    (void)s;
    msg_encode(&lease_identity_desc, &user, &identity);
    const struct config_lease lease = {.identity = buf_blob(&identity)};
    const int rc = identity_put_headers(issuer, &lease, &id, 0, out);
    identity_issuer_free(issuer);
    pki_key_free(key);
    return rc;
}

static void begin_login(struct login *l, uint64_t options)
{
    static const char *const protocols[] = {[LOGIN_VNC] = "vnc",
                                            [LOGIN_HTTP] = "http",
                                            [LOGIN_POSTGRES] = "postgres",
                                            [LOGIN_MYSQL] = "mysql",
                                            [LOGIN_KUBERNETES] = "kubernetes"};
    const size_t protocol = (options & LOGIN_PROTOCOL_MASK) % ARRAY_SIZE(protocols);
    struct sign_in *s = &l->talk;
    *l = (struct login){.is_database = protocol == LOGIN_POSTGRES || protocol == LOGIN_MYSQL,
                        .is_recorded = (options & LOGIN_UNRECORDED) == 0};
    transcript_log_init(&l->log, l->is_recorded ? RECORD_MUST : RECORD_OFF);
    CHECK(sign_in_begin(s, blob_str(protocols[protocol]),
                        blob_str(l->is_database ? DATABASE_SECRET : "app:" PASSWORD)));
    memset(s->nonce, 0, sizeof s->nonce);
    s->hosts[0] = "wiki";
    s->public_host = "wiki.example.com";
    s->requires_tls = (options & LOGIN_REQUIRES_TLS) != 0 && l->is_database;
    s->put_identity = (options & LOGIN_WITH_IDENTITY) != 0 ? put_identity_headers : NULL;
}

static void provide_rights(struct login *l)
{
    struct sign_in *s = &l->talk;
    s->transcript = l->is_database && !l->is_recorded ? NULL : &l->log.base;
    s->user = "ana";
    s->groups = "dev,ops";
    if (l->is_database) {
        s->has_wanted_role = strcmp(s->wanted_role, "reader") == 0;
        CHECK(sign_in_select_role(s, s->has_wanted_role ? s->wanted_role : "", &l->error) == 0);
    }
}

/* Runs the login until it needs further bytes. */
static int advance_login(struct login *l)
{
    struct sign_in *s = &l->talk;
    int rc;
    while ((rc = sign_in_step(s, &l->error)) == 0) {
        if (s->work != NULL) {
            sign_in_work(s);
        } else if (s->need == SIGN_IN_NEEDS_RIGHTS) {
            provide_rights(l);
        } else if (s->need == SIGN_IN_NEEDS_TLS) {
            s->by_tls = true;
        } else {
            break;
        }
        s->need = SIGN_IN_NEEDS_NOTHING;
    }
    CHECK(rc == 0 || rc == -ERR_SECRET || rc == -ERR_MALFORMED || rc == -ERR_TOO_LARGE);
    CHECK(s->state != SIGN_IN_OVER || s->step == NULL);
    return rc;
}

/* The password never reaches the client, and reaches the service only over TLS where that is required. */
static void check_secrecy(const struct sign_in *s)
{
    CHECK(!text_contains(buf_blob(&s->to_client), PASSWORD));
    CHECK(!s->requires_tls || s->by_tls || !text_contains(buf_blob(&s->to_service), PASSWORD));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cursor in = {.rest = blob_of(data, size)};
    struct login l;
    AUTO_BUF(client_sent, SIZE_MAX);
    AUTO_BUF(service_sent, SIZE_MAX);
    begin_login(&l, cursor_take_le(&in, 1));
    int rc = advance_login(&l);
    while (rc == 0 && in.rest.len > 0) {
        const uint64_t head = cursor_take_le(&in, 1);
        const struct blob piece = cursor_take(&in,
                                              head >> 1 < in.rest.len ? head >> 1 : in.rest.len);
        const bool from_client = (head & 1) != 0;
        buf_add(from_client ? &l.talk.from_client : &l.talk.from_service, piece.data, piece.len);
        buf_add(from_client ? &client_sent : &service_sent, piece.data, piece.len);
        rc = advance_login(&l);
    }
    /* The fuzzer learns the password from comparisons, and the login may then repeat it. */
    if (!text_contains(buf_blob(&client_sent), PASSWORD) &&
        !text_contains(buf_blob(&service_sent), PASSWORD)) {
        check_secrecy(&l.talk);
    }
    fuzz_observe_bytes("service", buf_blob(&l.talk.to_service));
    fuzz_observe_bytes("client", buf_blob(&l.talk.to_client));
    fuzz_observe("%s", l.talk.state == SIGN_IN_OVER ? "logged in" : l.error.text);
    sign_in_end(&l.talk);
    transcript_log_fini(&l.log);
    return 0;
}
