#include "admin/cli/remote.h"

#include "admin/cli/identity/login_expiry.h"
#include "base/clock.h"
#include "base/text.h"
#include "pki/person.h"

const char *remote_chosen(const struct cli *c)
{
    const char *name = cli_get(c, "context");
    if (name == NULL && c->instance.name[0] == '\0') { /* --instance overrides the environment */
        name = getenv("RAP_CONTEXT");
    }
    return name != NULL && name[0] == '\0' ? NULL : name;
}

static int check_login(struct cli *c)
{
    struct login_state login;
    bool renewed = false;
    if (!login_state_read(c->remote->at.name, &login)) {
        return CLI_OK;
    }
    const int rc = login_require(c, &login, &renewed);
    if (!renewed) {
        return rc;
    }
    remote_close(c);
    return remote_open(c);
}

int remote_attach(struct cli *c, const struct context *context, struct errmsg *em)
{
    struct remote *r = xcalloc(1, sizeof *r);
    const int rc = context_key(context, &r->key, em);
    if (rc != 0) {
        free(r);
        return rc;
    }
    r->at = *context;
    r->kept = true;
    pki_key_public(r->key, r->public_key);
    c->remote = r;
    return 0;
}

int remote_open(struct cli *c)
{
    struct errmsg em = ERRMSG_INIT;
    struct context x;
    const char *name = remote_chosen(c);
    if ((name == NULL && !c->own_dir) || (name != NULL && strcmp(name, CONTEXT_LOCAL) == 0)) {
        return CLI_OK;
    }
    int rc = context_find(name, &x, &em);
    if (rc == -ERR_NOT_FOUND && name == NULL) {
        return CLI_OK;
    }
    if (rc != 0 || (rc = remote_attach(c, &x, &em)) != 0) {
        const char *next = "check `rap context list`, or log in again with `rap login HOST`";
        return rc == -ERR_NOT_FOUND ? cli_fail_no_login(c, rc, next, em.text)
                                    : cli_fail(c, rc, next, "%s", em.text);
    }
    context_renew(c);
    return check_login(c);
}

void remote_sign(const struct remote *r, const char *method, const char *target, struct blob body,
                 const char *request_id, struct remote_signature *ret)
{
    uint8_t signature[PKI_SIG_BYTES];
    struct person_said said = {.cluster_id = r->unknown ? UUID_NIL : r->at.cluster_id,
                               .request_id = uuid_new(),
                               .time_ms = clock_wall_ms(),
                               .http = blob_str(method),
                               .target = blob_str(target)};
    if (request_id != NULL) {
        CHECK(uuid_parse(request_id, &said.request_id) == 0);
    }
    pki_sha256(body, said.body_hash);
    person_sign(r->key, &said, signature);
    hex_encode(r->public_key, sizeof r->public_key, ret->device);
    hex_encode(signature, sizeof signature, ret->signature);
    uuid_format(&said.request_id, ret->request_id);
    (void)snprintf(ret->time, sizeof ret->time, "%lld", (long long)said.time_ms);
    ret->touch[0] = '\0';
    person_touch_hash(r->public_key, &said, ret->hash);
    if (r->factor != NULL && !r->unknown && strcmp(method, "GET") != 0) {
        struct buf touch;
        buf_init(&touch, sizeof ret->touch);
        factor_touch_sign(r->factor, r->factor_kind, ret->hash, &touch);
        (void)snprintf(ret->touch, sizeof ret->touch, "%s", buf_cstr(&touch));
        buf_fini(&touch);
    }
}

int remote_believe(struct remote *r, struct blob pem, struct errmsg *em)
{
    struct buf der[CHAIN_MAX];
    struct blob chain[CHAIN_MAX];
    struct pki_identity who;
    size_t count = 0;
    for (size_t i = 0; i < CHAIN_MAX; i++) {
        buf_init(&der[i], CERT_DER_MAX);
    }
    struct pki_trust *trust = pki_trust_new(&r->at.cluster_id);
    int rc = pki_trust_set_root(trust, blob_of(r->at.root, r->at.root_len), em);
    rc = rc != 0 ? rc : pki_pem_read(pem, der, CHAIN_MAX, &count, em);
    for (size_t i = 0; i < count; i++) {
        chain[i] = buf_blob(&der[i]);
    }
    rc = rc != 0 ? rc : pki_chain_verify(trust, chain, count, clock_wall_ms(), &who, em);
    if (rc == 0 && !who.authority) {
        rc = errmsg_set(em, -ERR_NOT_AUTHORITY,
                        "the certificate belongs to a node that is not an authority");
    }
    if (rc == 0) {
        r->learned = context_add_server(&r->at, who.fingerprint, who.not_after_ms);
        if (r->kept) {
            context_learned(&r->at);
        }
    }
    for (size_t i = 0; i < CHAIN_MAX; i++) {
        buf_fini(&der[i]);
    }
    pki_trust_free(trust);
    return rc == 0 ? 0
                   : errmsg_wrap(em, rc, "cannot verify https://%s as an authority of %s",
                                 r->via[0] != '\0' ? r->via : r->at.address, r->at.cluster_name);
}
