/* People who sign in by a provider, as the authority that is asked looks at them before anything is proposed; and what this
 * authority sees of providers. Apply decides it all again (nouns/identity/oidc/idp.c, nouns/identity/oidc/vouch.c).
 *
 *   authority_idp_due ──> a process asks the provider (node/oidc/idps.c) ──> authority_idp_seen ──> idp.seen, if it is news
 *   login.provider ──> authority_idp_asked ──> another one fetches the token ──> authority_vouch ──> device.vouch
 */
#include "authority/nouns/identity/oidc/idp.h"
#include "authority/nouns/identity/scim/scim.h"

#include "authority/api/call_impl.h"
#include "authority/api/calls.h"
#include "authority/api/guesses.h"
#include "authority/nouns/identity/device.h"
#include "authority/state/fsm_local.h"
#include "pki/id_token.h"
#include "wire/said.h"
#include "base/log.h"

#define LOOK_MS (3600u * 1000) /* as long as all is well */
#define AGAIN_MS 10000u        /* when there is reason to */

/* Where it is asked, for the process that does. */
static void put_asked(struct db_stmt *st, struct mp_writer *w, struct mp_doc *d)
{
    mp_doc_str(w, d, "idp_id", db_col_text(st, "id"));
    mp_doc_str(w, d, "idp_name", db_col_text(st, "name"));
    mp_doc_str(w, d, "issuer", db_col_text(st, "issuer"));
    mp_doc_str(w, d, "client_id", db_col_text(st, "client_id"));
    mp_doc_str(w, d, "ca", db_col_text(st, "ca"));
    mp_doc_bool(w, d, "platform", db_col_text(st, "client_id")[0] == '\0');
    mp_doc_bool(w, d, "local_allowed", db_col_int(st, "local_allowed") != 0);
}

/* Where this authority saw that people sign out; "": it says nothing of that. */
static const char *sign_out_url(const struct authority *a, const char *id)
{
    for (size_t i = 0; i < ARRAY_SIZE(a->calling->idps); i++) {
        if (strcmp(a->calling->idps[i].id, id) == 0) {
            return a->calling->idps[i].sign_out_url;
        }
    }
    return "";
}

static void put_provider(const struct authority *a, struct db_stmt *st, struct mp_writer *w)
{
    static const char *const keys[] = {"name", "type", "client_id", "sign_in_url"};
    const char *out = sign_out_url(a, db_col_text(st, "id"));
    struct mp_doc d;
    mp_doc_begin(w, &d);
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        mp_doc_str(w, &d, keys[i], db_col_text(st, keys[i]));
    }
    if (out[0] != '\0') {
        mp_doc_str(w, &d, "sign_out_url", out);
    }
    mp_doc_end(w, &d);
}

void authority_idps(struct authority *a, struct mp_writer *w, struct mp_doc *d)
{
    const bool knows = state_is_known(a);
    struct db_stmt *st = knows ? idps_listed(a->fsm, true) : NULL;
    uint32_t count = 0;
    mp_doc_key(w, d, "providers");
    size_t at = mp_list_begin(w);
    for (; knows && db_step(st) == 1; count++) {
        put_provider(a, st, w);
    }
    mp_list_end(w, at, count);
    if (!knows) {
        return;
    }
    db_done(st);
    st = idps_listed(a->fsm, false);
    mp_doc_key(w, d, "unseen_names");
    at = mp_list_begin(w);
    for (count = 0; db_step(st) == 1; count++) {
        mp_put_str(w, db_col_text(st, "name"));
    }
    mp_list_end(w, at, count);
    db_done(st);
}

/* Refused codes count for the address. Refused renewals count for the device, so that they delay no other user. */
static struct blob guesser(const struct person_call *c)
{
    return said_route(c->target, RENEW_TARGET, NULL) ? c->device_key : blob_str("idp");
}

/* Whoever tries codes waits, as who tries passwords does. */
static int wait(struct authority *a, const struct person_call *c, struct errmsg *em)
{
    uint32_t ms = guesses_wait_ms(person_guesses(a), guesser(c), c->address, authority_mono_ms());
    return ms == 0 ? 0
                   : errmsg_set(em, -ERR_RATE_LIMITED,
                                "too many failed attempts from this address; try again in %u s",
                                ms / 1000 + 1);
}

int authority_idp_asked(struct authority *a, struct authority_call *call,
                        char idp[NAME_MAX_BYTES + 1], struct mp_writer *w, struct mp_doc *d,
                        struct errmsg *em)
{
    const bool renews = idp[0] == '\0';
    char key[HEX32];
    struct person_call c;
    uint8_t touch[PKI_HASH_BYTES];
    if (!state_is_known(a)) {
        return state_check_known(a, em);
    }
    int rc;
    if ((rc = msg_decode(&person_call_desc, MSG_LENIENT, call->person, &c)) != 0 ||
        (rc = person_check(&a->cfg.cluster_id, authority_now_ms(a), &c, touch, em)) != 0 ||
        (rc = wait(a, &c, em)) != 0 ||
        (!renews && (rc = person_link_confirmed(a, call, &c, touch, em)) != 0)) {
        return rc;
    }
    struct db_stmt *st = renews ? idp_of_device(a->fsm, fsm_hex(c.device_key, key))
                                : idp_named(a->fsm, idp);
    rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(idp, NAME_MAX_BYTES + 1, "%s", db_col_text(st, "name"));
        put_asked(st, w, d);
    }
    if (rc == 1 && renews) { /* these select the scopes of the request */
        mp_doc_str(w, d, "type", db_col_text(st, "type"));
        mp_doc_str(w, d, "sign_in_url", db_col_text(st, "sign_in_url"));
    }
    db_done(st);
    return rc == 1 ? 0
           : renews
               ? errmsg_set(em, -ERR_NOT_LOGGED_IN, "this device has no SSO login; log in again")
               : errmsg_set(em, -ERR_NOT_FOUND, "identity provider %.63s does not exist", idp);
}

int authority_idp_find(struct authority *a, const char *name, struct mp_writer *w, struct mp_doc *d,
                       struct errmsg *em)
{
    char text[UUID_TEXT_MAX];
    struct uuid id;
    if (!state_is_known(a)) {
        return state_check_known(a, em);
    }
    int rc = query_resolve(a->fsm, &rows_idps, name, &id, em);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = idp_with_id(a->fsm, fsm_id(&id, text));
    rc = db_step(st);
    const bool is_platform = rc == 1 && db_col_text(st, "client_id")[0] == '\0';
    if (rc == 1) {
        put_asked(st, w, d);
        mp_doc_str(w, d, "groups_claim", db_col_text(st, "groups_claim"));
    }
    db_done(st);
    if (is_platform) {
        return errmsg_set(em, -ERR_INVALID,
                          "provider %.63s identifies CI jobs or hosts, and has no client or login",
                          name);
    }
    return rc == 1 ? 0 : -ERR_CORRUPT;
}

bool authority_idp_is_deleted(struct authority *a, const struct uuid *idp_id)
{
    enum { TIME_BYTES = 6, PROPOSAL_MS = 1000 };
    char text[UUID_TEXT_MAX];
    struct fsm_position at;
    int64_t created_ms = 0; /* an id begins with the time at which the leader made it */
    if (!state_is_known(a)) {
        return false;
    }
    for (size_t i = 0; i < TIME_BYTES; i++) {
        created_ms = created_ms << 8 | idp_id->b[i];
    }
    fsm_position(a->fsm, &at);
    return at.time_ms > created_ms + PROPOSAL_MS &&
           fsm_exists(idp_with_id(a->fsm, fsm_id(idp_id, text))) == 0;
}

bool authority_local_admin_is_read_only(struct authority *a)
{
    struct local_settings s;
    return !state_is_known(a) || local_settings_get(state_db(a), fsm_level(a->fsm), &s) != 0 ||
           s.read_only;
}

void authority_idp_guessed(struct authority *a, struct blob person)
{
    struct person_call c;
    if (msg_decode(&person_call_desc, MSG_LENIENT, person, &c) == 0) {
        guesses_note(person_guesses(a), guesser(&c), c.address, false, authority_mono_ms());
    }
}

struct login_caller {
    authority_call_cb cb;
    void *data;
};

/* A login that reveals a deactivated account commits the block of its user, so the command itself succeeds. */
static void answer_login(void *data, int rc, struct blob doc)
{
    struct login_caller *caller = data;
    if (rc == 0 && mp_find_bool(doc, SCIM_RESULT_BLOCKED)) {
        struct buf detail;
        caller->cb(caller->data, -ERR_SUSPENDED, mp_detail(SCIM_BLOCKED_TEXT, &detail));
        buf_fini(&detail);
    } else {
        caller->cb(caller->data, rc, doc);
    }
    free(caller);
}

static void propose(struct authority *a, const struct authority_call *call,
                    const struct person_call *c, struct blob token)
{
    char self[UUID_TEXT_MAX];
    struct buf proof, args;
    buf_init(&proof, PERSON_PROOF_MAX);
    buf_init(&args, CMD_BODY_MAX);
    if (said_route(c->target, RENEW_TARGET, NULL)) {
        person_put_proof_only(c, &proof); /* what the provider gave this device is for no log */
    } else {
        person_put_proof(c, call->totp_step, &proof);
    }
    const struct device_vouch body = {.said = buf_blob(&proof), .id_token = token};
    msg_encode(&device_vouch_desc, &body, &args);
    uuid_format(&a->cfg.node_id, self);
    struct login_caller *caller = xmalloc(sizeof *caller);
    *caller = (struct login_caller){call->cb, call->data};
    call_internal(a, "device.vouch", buf_blob(&args), &c->request_id, ACTOR_NODE, self,
                  answer_login, caller);
    buf_fini(&args);
    buf_fini(&proof);
}

/* The provider of this name is looked at soon. */
static void want(struct authority *a, const char *id)
{
    for (size_t i = 0; i < ARRAY_SIZE(a->calling->idps); i++) {
        a->calling->idps[i].wanted = a->calling->idps[i].wanted ||
                                     strcmp(a->calling->idps[i].id, id) == 0;
    }
}

/* Some providers call a new key as they called the one before. */
bool authority_idp_key_is_new(struct authority *a, struct blob token)
{
    char issuer[IDP_URL_MAX + 1];
    struct errmsg em = ERRMSG_INIT;
    struct id_token t;
    struct buf key;
    bool lacks = false, has = false; /* several providers here may have one issuer */
    buf_init(&key, IDP_KEY_DER_MAX);
    if (state_is_known(a) && id_token_read(token, fsm_level(a->fsm), &t, &em) == 0 &&
        id_token_check_algorithm(&t, &em) == 0 && id_token_issuer(&t, issuer)) {
        struct db_stmt *st = idps_of_issuer(a->fsm, issuer);
        while (db_step(st) == 1) {
            buf_clear(&key);
            if (provider_key(state_db(a), db_col_text(st, "id"), &t, &key, &em) != 0 ||
                !id_token_is_signed(&t, buf_blob(&key))) {
                want(a, db_col_text(st, "id"));
                lacks = lacks || db_col_int(st, "fetched") != 0;
            } else {
                has = true;
            }
        }
        db_done(st);
    }
    id_token_fini(&t);
    buf_fini(&key);
    return lacks && !has;
}

/* Each is a device in the state, and an event of the audit. */
static const struct budget_rate sign_ins = {.burst = 200, .per_minute = 10};

static void warn_of_missing_groups(struct authority *a, const struct vouched *v, struct buf *out)
{
    char teams[IDP_TEAM_NAMES_MAX];
    if (idp_teams_without_claim(state_db(a), v, teams) > 0) {
        buf_addf(out,
                 "You were removed from these teams, because %s sent no groups: %s. If that is "
                 "wrong, ask an "
                 "administrator to run `rap sso test %s`.",
                 v->idp, teams, v->idp);
    }
}

int authority_vouch(struct authority *a, const struct authority_call *call, struct blob token,
                    struct buf *ret_warning, struct errmsg *em)
{
    struct person_call c;
    struct vouched v;
    char cluster[UUID_TEXT_MAX];
    int rc = msg_decode(&person_call_desc, MSG_LENIENT, call->person, &c);
    if (rc != 0) {
        return rc;
    }
    uuid_format(&a->cfg.cluster_id, cluster);
    const struct person_proof p = {.device_key = c.device_key, .target = c.target, .body = c.body};
    rc = idp_vouches(state_db(a), fsm_level(a->fsm), cluster, authority_now_ms(a), &p, token, &v,
                     em);
    /* Whom it knows and nobody here invited has guessed nothing: their office goes on. */
    if (rc == 0) {
        guesses_note(person_guesses(a), guesser(&c), c.address, true, authority_mono_ms());
    }
    if (rc == 0 && !authority_has_budget(a, CMD_DEVICE_VOUCH, blob_str(v.subject), &sign_ins)) {
        rc = errmsg_set(em, -ERR_RATE_LIMITED, "too many logins; try again in a minute");
    }
    if (rc == 0) {
        warn_of_missing_groups(a, &v, ret_warning);
        propose(a, call, &c, token);
    }
    vouched_fini(&v);
    return rc;
}

/* --- what this authority sees --- */

/* Since when it was not looked at; 0: never. */
static size_t find_look(struct authority *a, const char *id)
{
    size_t at = 0, oldest = 0;
    while (at < ARRAY_SIZE(a->calling->idps) && strcmp(a->calling->idps[at].id, id) != 0) {
        oldest = a->calling->idps[at].at_ms < a->calling->idps[oldest].at_ms ? at : oldest;
        at++;
    }
    if (at == ARRAY_SIZE(a->calling->idps)) {
        at = oldest;
        memset(&a->calling->idps[at], 0, sizeof a->calling->idps[at]);
        (void)snprintf(a->calling->idps[at].id, sizeof a->calling->idps[at].id, "%s", id);
    }
    return at;
}

bool authority_idp_due(struct authority *a, struct uuid *ret, struct mp_writer *w, struct mp_doc *d)
{
    char self[UUID_TEXT_MAX];
    const uint64_t now = authority_mono_ms();
    bool due = false;
    if (!state_is_known(a)) {
        return false;
    }
    uuid_format(&a->cfg.node_id, self);
    struct db_stmt *st = idps_to_look_at(a->fsm, self);
    while (!due && db_step(st) == 1) {
        const size_t at = find_look(a, db_col_text(st, "id"));
        const uint64_t last = a->calling->idps[at].at_ms;
        const bool reason = a->calling->idps[at].wanted || db_col_int(st, "unseen") != 0 ||
                            db_col_int(st, "others_at") > a->calling->idps[at].wall_ms;
        const uint64_t retry_ms = a->calling->idps[at].retry_ms;
        const uint64_t interval_ms = reason ? AGAIN_MS : retry_ms > 0 ? retry_ms : LOOK_MS;
        due = (last == 0 || now - last >= interval_ms) && now >= a->calling->idps[at].not_before_ms;
        if (due) {
            a->calling->idps[at].at_ms = now;
            a->calling->idps[at].wall_ms = authority_now_ms(a);
            a->calling->idps[at].wanted = false;
            (void)uuid_parse(db_col_text(st, "id"), ret);
            put_asked(st, w, d);
        }
    }
    db_done(st);
    return due;
}

static void told(void *data, int rc, struct blob doc)
{
    (void)data;
    char why[256];
    if (rc != 0 && rc != -ERR_CANCELED) {
        mp_find_str(doc, "detail", why, sizeof why);
        log_warn(LOG_AUTHORITY, "cannot record the signing keys of an identity provider",
                 "error=%s why=\"%s\"", err_slug(rc), why);
    }
}

static uint32_t read_keys(struct blob doc, unsigned level, struct buf *out)
{
    struct mp_reader r;
    struct mp_writer w;
    uint32_t count = 0;
    mp_reader_init(&r, mp_find(doc, "keys"));
    mp_writer_init(&w, out);
    uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, IDP_KEYS_MAX) : 0;
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        char kid[IDP_KID_MAX + 1], hex[2 * IDP_KEY_DER_MAX + 1];
        uint8_t der[IDP_KEY_DER_MAX];
        struct buf bytes;
        struct blob one = mp_skip(&r);
        mp_find_str(one, "kid", kid, sizeof kid);
        mp_find_str(one, "public_key", hex, sizeof hex);
        const size_t len = strlen(hex) / 2;
        if (kid[0] == '\0' || hex_decode(hex, der, len) != 0 ||
            !id_token_key_is_sound(blob_of(der, len), level)) {
            continue;
        }
        buf_init(&bytes, CMD_BODY_MAX);
        msg_encode(&idp_key_desc, &(struct idp_key){blob_str(kid), blob_of(der, len)}, &bytes);
        mp_put_bin(&w, buf_blob(&bytes));
        buf_fini(&bytes);
        count++;
    }
    return count;
}

/* It opens nothing here, so this authority's own word is enough. */
static void note_sign_out(struct authority *a, const struct uuid *idp_id, struct blob doc)
{
    char id[UUID_TEXT_MAX], url[IDP_URL_MAX + 1];
    mp_find_str(doc, "sign_out_url", url, sizeof url);
    uuid_format(idp_id, id);
    const size_t at = find_look(a, id);
    (void)snprintf(a->calling->idps[at].sign_out_url, sizeof a->calling->idps[at].sign_out_url,
                   "%s", idp_is_url(blob_str(url)) ? url : "");
}

/* After a failure, the interval doubles from AGAIN_MS back to the usual one. */
static void note_fetch_result(struct authority *a, const struct uuid *idp_id, bool failed,
                              int64_t retry_after_ms)
{
    char id[UUID_TEXT_MAX];
    uuid_format(idp_id, id);
    const size_t at = find_look(a, id);
    const uint32_t before_ms = a->calling->idps[at].retry_ms;
    const uint32_t doubled_ms = before_ms == 0 ? AGAIN_MS : 2 * before_ms;
    a->calling->idps[at].retry_ms = !failed ? 0 : doubled_ms < LOOK_MS ? doubled_ms : LOOK_MS;
    a->calling->idps[at].not_before_ms = authority_mono_ms() + (uint64_t)retry_after_ms;
}

void authority_idp_seen(struct authority *a, const struct uuid *idp_id, struct blob doc)
{
    char address[IDP_URL_MAX + 1], cluster[UUID_TEXT_MAX], self[UUID_TEXT_MAX];
    uint8_t signature[PKI_SIG_BYTES];
    struct buf keys, said, args;
    struct idp_seen b = {
        .idp_id = *idp_id, .node_id = a->cfg.node_id, .seen_at_ms = authority_now_ms(a)};
    const bool failed = mp_find(doc, "keys").len == 0;
    note_fetch_result(a, idp_id, failed, mp_find_int(doc, "retry_after_ms"));
    if (failed) {
        return;
    }
    buf_init(&keys, CMD_BODY_MAX);
    buf_init(&said, CMD_BODY_MAX);
    buf_init(&args, CMD_BODY_MAX);
    note_sign_out(a, idp_id, doc);
    if (mp_find_int(doc, "keys_omitted") > 0) {
        log_warn(LOG_AUTHORITY,
                 "an identity provider has more signing keys than the limit, so the last keys are "
                 "ignored",
                 "limit=%d", IDP_KEYS_MAX);
    }
    mp_find_str(doc, "sign_in_url", address, sizeof address);
    b.address = blob_str(address);
    b.keys.count = read_keys(doc, fsm_level(a->fsm), &keys);
    b.keys.raw = buf_blob(&keys);
    if (!a->closing && keys.err == 0 && b.keys.count > 0 && !idp_seen_is_known(a->fsm, &b)) {
        uuid_format(&a->cfg.cluster_id, cluster);
        uuid_format(&a->cfg.node_id, self);
        idp_seen_said(cluster, &b, &said);
        pki_sign(a->cfg.node_key, IDP_SEEN_DOMAIN, buf_blob(&said), signature);
        b.signature = blob_of(signature, sizeof signature);
        msg_encode(&idp_seen_desc, &b, &args);
        call_internal(a, "idp.seen", buf_blob(&args), NULL, ACTOR_NODE, self, told, NULL);
    }
    buf_fini(&keys);
    buf_fini(&said);
    buf_fini(&args);
}
