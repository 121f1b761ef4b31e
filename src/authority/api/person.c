#include "authority/api/person.h"

#include "authority/api/call_impl.h"
#include "authority/api/guesses.h"
#include "authority/api/signatures.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/fsm_person.h"
#include "authority/nouns/membership/api_address.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/logout.h"
#include "authority/nouns/identity/user.h"
#include "authority/nouns/identity/user_role.h"
#include "authority/nouns/peering/peer.h"
#include "authority/node_api/observation.h"
#include "authority/node_api/serve.h"
#include "authority/api/calls.h"
#include "base/text.h"
#include "base/time_range.h"
#include "pki/person.h"
#include "wire/right.h"
#include "wire/messages/peer_routes.h"

/* A request is authenticated before it is parsed, and admitted afterwards. Its signature is verified only once. */
struct verified_request {
    uint8_t hash[PKI_HASH_BYTES], signature[PKI_SIG_BYTES];
};

struct person_memory {
    struct verified_request last;
    struct signatures *signatures;
    struct guesses *guesses, *totp_guesses;
};

void person_memory_free(struct person_memory *m)
{
    if (m != NULL) {
        signatures_free(m->signatures);
        guesses_free(m->guesses);
        guesses_free(m->totp_guesses);
    }
    free(m);
}

static struct person_memory *memory(struct authority *a)
{
    if (a->calling->persons == NULL) {
        a->calling->persons = xcalloc(1, sizeof *a->calling->persons);
        a->calling->persons->signatures = signatures_new();
        a->calling->persons->guesses = guesses_new();
        a->calling->persons->totp_guesses = guesses_new();
    }
    return a->calling->persons;
}

struct guesses *person_guesses(struct authority *a)
{
    return memory(a)->guesses;
}

struct guesses *person_totp_guesses(struct authority *a)
{
    return memory(a)->totp_guesses;
}

/* A signature is good for one request at the authority that it is sent to. */
static int take_once(struct authority *a, const struct person_call *c, struct errmsg *em)
{
    const int64_t now_ms = authority_now_ms(a);
    switch (
        signatures_take(memory(a)->signatures, c->device_key, c->signature, c->time_ms, now_ms)) {
        case SIGNATURE_NEW:
            return 0;
        case SIGNATURE_SEEN:
            return errmsg_set(em, -ERR_DENIED,
                              "the request is a replay, or is older than too many other requests "
                              "from this device; sign a new request");
        case SIGNATURE_AHEAD:
            return errmsg_set(em, -ERR_RATE_LIMITED,
                              "too many requests from a device whose clock is %lld s ahead; "
                              "correct the clock of the device",
                              (long long)((c->time_ms - now_ms) / 1000));
    }
    return -ERR_DENIED;
}

static int check_request(struct verified_request *last, const struct uuid *cluster_id,
                         int64_t now_ms, const struct person_call *c,
                         uint8_t ret_touch[PKI_HASH_BYTES], struct errmsg *em)
{
    struct verified_request request;
    struct person_said said = {.cluster_id = *cluster_id,
                               .request_id = c->request_id,
                               .time_ms = c->time_ms,
                               .http = c->http,
                               .target = c->target};
    int64_t off = time_clamp_ms(c->time_ms) - now_ms;
    pki_sha256(c->body, said.body_hash);
    person_touch_hash(c->device_key.data, &said,
                      request.hash); /* covers the key and the signed text */
    memcpy(request.signature, c->signature.data, sizeof request.signature);
    if (memcmp(&request, last, sizeof request) != 0 &&
        person_verify(c->device_key.data, &said, c->signature) != 0) {
        return errmsg_set(em, -ERR_BAD_SIGNATURE,
                          "the signature does not match this request, device and cluster");
    }
    *last = request;
    memcpy(ret_touch, request.hash, sizeof request.hash);
    return off > ASK_AGE_MAX_MS || off < -ASK_AGE_MAX_MS
               ? errmsg_set(em, -ERR_EXPIRED,
                            "the clocks of your device and of the authority differ by %lld s; run "
                            "`rap doctor` to find out which is wrong",
                            (long long)((off < 0 ? -off : off) / 1000))
               : 0;
}

int person_check(const struct uuid *cluster_id, int64_t now_ms, const struct person_call *c,
                 uint8_t ret_touch[PKI_HASH_BYTES], struct errmsg *em)
{
    struct verified_request none = {.hash = {0}};
    return check_request(&none, cluster_id, now_ms, c, ret_touch, em);
}

static bool login_has_expired(struct authority *a, const struct device_owner *o)
{
    return o->ends_at_ms != 0 && o->ends_at_ms <= authority_now_ms(a);
}

static int find_device(struct authority *a, const struct person_call *c, bool logs_out,
                       struct person_who *ret, struct errmsg *em)
{
    struct device_owner o;
    (void)device_owner(a->fsm, c->device_key, &o);
    const bool over = login_has_expired(a, &o);
    (void)snprintf(ret->user, sizeof ret->user, "%s", o.user);
    (void)snprintf(ret->login, sizeof ret->login, "%s", o.login);
    (void)snprintf(ret->device, sizeof ret->device, "%s", o.device);
    (void)snprintf(ret->reach, sizeof ret->reach, "%s", o.reach);
    return ret->user[0] == '\0' ? errmsg_set(em, -ERR_NOT_LOGGED_IN,
                                             "this device is not registered to a user of this "
                                             "cluster; run `rap login URL --code CODE`")
           : o.revoked && o.disabled
               ? errmsg_set(em, -ERR_REVOKED, "this device was revoked, and user %s is disabled",
                            ret->login)
           : o.revoked  ? errmsg_set(em, -ERR_REVOKED,
                                     "this device was revoked, so user %s needs a new invite code; "
                                      "ask an administrator to run `rap user code %s`",
                                     ret->login, ret->login)
           : logs_out   ? 0
           : o.disabled ? errmsg_set(em, -ERR_SUSPENDED, "user %s is disabled", ret->login)
           : over       ? errmsg_set(em, -ERR_NOT_LOGGED_IN,
                                     "the login of user %s on this device has expired; log in again",
                                     ret->login)
           : user_awaits_backlog(a->fsm, o.user)
               ? errmsg_set(em, -ERR_BUSY, USER_AWAITS_BACKLOG_TEXT)
               : 0;
}

/* Whether one of their roles is enough. Sets ret->scoped. */
static bool is_enough(struct authority *a, enum method_right needed, bool reads,
                      struct person_who *ret)
{
    bool may = needed == RIGHT_SELF;
    enum method_right role;
    struct db_stmt *st = user_roles(state_db(a), ret->user, ret->reach);
    ret->scoped = true;
    while (db_step(st) == 1) {
        if (right_parse(blob_str(db_col_text(st, "role")), &role)) {
            may = may || right_allows(role, needed, reads);
            ret->scoped = ret->scoped && db_col_text(st, "organization_id")[0] != '\0';
        }
    }
    db_done(st);
    return may;
}

int person_may_call(struct authority *a, const char *method, struct person_who *who,
                    struct errmsg *em)
{
    char enough[128];
    bool reads;
    const enum method_right needed = method_right_of(method_find(method), &reads);
    if (is_enough(a, needed, reads, who)) {
        return 0;
    }
    right_givers(needed, enough, sizeof enough);
    return errmsg_set(em, -ERR_DENIED,
                      "permission denied: user %s cannot call %s, which requires one of the roles "
                      "%s; ask an administrator to run `rap user role add %s ROLE`",
                      who->login, method, enough, who->login);
}

static int check_right(struct authority *a, const struct person_call *c,
                       const struct person_wants *wants, struct person_who *ret, struct errmsg *em)
{
    struct errmsg denied = ERRMSG_INIT;
    const int rc = person_may_call(a, wants->method, ret, &denied);
    if (rc != 0 && logout_is_requested(a->fsm, c->device_key, wants->method, wants->args)) {
        return 0;
    }
    return rc == 0 ? 0 : errmsg_set(em, rc, "%s", denied.text);
}

static int check_signature(struct authority *a, const struct person_call *c,
                           uint8_t ret_touch[PKI_HASH_BYTES], struct errmsg *em)
{
    if (!state_is_known(a)) {
        return state_check_known(a, em);
    }
    return check_request(&memory(a)->last, &a->cfg.cluster_id, authority_now_ms(a), c, ret_touch,
                         em);
}

int authority_authenticate(struct authority *a, const struct person_call *c, struct errmsg *em)
{
    struct person_who who;
    uint8_t touch[PKI_HASH_BYTES];
    const int rc = check_signature(a, c, touch, em);
    if (rc != 0 || device_is_unrevoked(a->fsm, c->device_key)) {
        return rc;
    }
    return find_device(a, c, true, &who, em); /* explains the refusal */
}

int person_read_request(struct authority *a, const struct person_call *c, char ret_method[48],
                        struct buf *args, bool *ret_dry_run, struct errmsg *em)
{
    if (a->cfg.read_request == NULL) {
        return -ERR_UNSUPPORTED;
    }
    const int rc = c->body.len > 0 ? authority_authenticate(a, c, em) : 0;
    if (rc != 0) {
        return rc;
    }
    return a->cfg.read_request(a->cfg.data, c, ret_method, args, ret_dry_run, em);
}

int person_admit(struct authority *a, const struct person_call *c, const struct person_wants *wants,
                 struct person_who *ret, struct errmsg *em)
{
    struct person_who who = {.user = ""};
    uint8_t touch[PKI_HASH_BYTES];
    int rc = check_signature(a, c, touch, em);
    if (rc != 0) {
        *ret = who;
        return rc;
    }
    const bool logs_out = logout_needs_only_the_key(a->fsm, c->device_key, wants->method,
                                                    wants->args);
    rc = find_device(a, c, logs_out, &who, em);
    rc = rc != 0 || !wants->arrived ? rc : take_once(a, c, em);
    *ret = rc == 0 ? who : (struct person_who){.user = ""};
    rc = rc != 0 ? rc : check_right(a, c, wants, ret, em);
    return rc != 0 ? rc : person_confirmed(a, c, wants, ret, touch, em);
}

static int check_standing(struct authority *a, const struct person_call *c, const char *method,
                          struct blob args, struct person_who *who, struct errmsg *em)
{
    const bool logs_out = logout_needs_only_the_key(a->fsm, c->device_key, method, args);
    const int rc = find_device(a, c, logs_out, who, em);
    if (rc != 0) {
        return rc;
    }
    return check_right(a, c, &(struct person_wants){.method = method, .args = args}, who, em);
}

int person_admit_again(struct authority *a, struct blob person, const char *method,
                       struct blob args, struct person_who *who, struct errmsg *em)
{
    struct person_call c;
    CHECK(msg_decode(&person_call_desc, MSG_LENIENT, person, &c) == 0);
    return check_standing(a, &c, method, args, who, em);
}

void person_find(struct authority *a, struct blob person, struct person_who *ret)
{
    struct person_call c;
    struct errmsg em = ERRMSG_INIT;
    *ret = (struct person_who){.user = ""};
    CHECK(msg_decode(&person_call_desc, MSG_LENIENT, person, &c) == 0);
    (void)find_device(a, &c, false, ret, &em);
    (void)is_enough(a, RIGHT_SELF, true, ret);
}

struct uuid person_request(struct blob person)
{
    struct person_call c;
    CHECK(msg_decode(&person_call_desc, MSG_LENIENT, person, &c) == 0);
    return c.request_id;
}

static void put_proof(const struct person_call *c, uint64_t totp_step, size_t kept, struct buf *out)
{
    uint8_t hash[PKI_HASH_BYTES];
    struct person_proof p = {.device_key = c->device_key,
                             .signature = c->signature,
                             .time_ms = c->time_ms,
                             .http = c->http,
                             .target = c->target,
                             .address = c->address,
                             .totp_step = totp_step,
                             .touch = c->touch};
    if (c->body.len <= kept) {
        p.body = c->body;
    } else {
        pki_sha256(c->body, hash);
        p.body_hash = blob_of(hash, sizeof hash);
    }
    msg_encode(&person_proof_desc, &p, out);
}

void person_put_proof(const struct person_call *c, uint64_t totp_step, struct buf *out)
{
    put_proof(c, totp_step, PERSON_BODY_KEPT_MAX, out);
}

void person_put_proof_only(const struct person_call *c, struct buf *out)
{
    put_proof(c, 0, 0, out);
}

/* --- for the node --- */

int authority_person(struct authority *a, struct authority_call *call,
                     char ret_actor[AUTHORITY_ACTOR_MAX], struct errmsg *em)
{
    struct person_call c;
    struct person_who who = {.user = ""};
    const struct person_wants wants = {.method = call->method,
                                       .args = call->args,
                                       .dry_run = call->dry_run,
                                       .arrived = true,
                                       .totp = call->totp,
                                       .ret_totp_step = &call->totp_step};
    int rc = msg_decode(&person_call_desc, MSG_LENIENT, call->person, &c);
    rc = rc != 0 ? rc : person_admit(a, &c, &wants, &who, em);
    if (rc == 0 || who.user[0] != '\0') {
        (void)snprintf(ret_actor, AUTHORITY_ACTOR_MAX, ACTOR_USER "%s", who.login);
    }
    /* It was them, and it is not theirs to have. That they are asked to confirm it is no refusal, and a guess is nothing for
     * the log. */
    if (rc != 0 && who.user[0] != '\0' && rc != -ERR_TOUCH_NEEDED && rc != -ERR_TOUCH_WRONG) {
        refused_call(a,
                     &(struct op_input){
                         .method = call->method, .actor_kind = ACTOR_ADMIN, .actor_id = ret_actor},
                     op_kind(call->method), rc, em->text);
    }
    return rc;
}

bool authority_person_needs_barrier(struct authority *a, const struct authority_call *call,
                                    bool even_if_allowed)
{
    /* Each barrier is an entry of the log, which refusals must not fill. */
    static const struct budget_rate refusals = {.burst = 5, .per_minute = 6};
    struct errmsg em = ERRMSG_INIT;
    struct person_who who = {.user = ""};
    struct person_call c;
    uint8_t touch[PKI_HASH_BYTES];
    const bool is_current_leader = a->leader_since_ms != 0 && authority_is_current(a);
    if ((is_current_leader && !even_if_allowed) || !state_is_known(a) ||
        msg_decode(&person_call_desc, MSG_LENIENT, call->person, &c) != 0) {
        return false;
    }
    const bool allowed = check_standing(a, &c, call->method, call->args, &who, &em) == 0;
    const bool wanted = allowed ? even_if_allowed : who.user[0] != '\0' && !is_current_leader;
    if (!wanted || person_check(&a->cfg.cluster_id, authority_now_ms(a), &c, touch, &em) != 0) {
        return false;
    }
    return allowed || authority_has_budget(a, 0, blob_str(who.user), &refusals);
}

int authority_code_root(struct authority *a, struct blob person, struct blob code_id,
                        struct mp_writer *w, struct errmsg *em)
{
    uint8_t hash[PKI_HASH_BYTES], proof[PKI_HASH_BYTES], touch[PKI_HASH_BYTES];
    char cluster[NAME_MAX_BYTES + 1] = "";
    const struct uuid nobody = UUID_NIL;
    struct person_call c;
    struct mp_doc d;
    if (!state_is_known(a)) {
        return state_check_known(a, em);
    }
    int rc = msg_decode(&person_call_desc, MSG_LENIENT, person, &c);
    if (rc == 0 && !guesses_may_look(person_guesses(a), c.address, authority_mono_ms())) {
        return errmsg_set(em, -ERR_RATE_LIMITED, "too many concurrent logins from this address");
    }
    rc = rc != 0 ? rc : person_check(&nobody, authority_now_ms(a), &c, touch, em);
    if (rc != 0) {
        return rc;
    }
    if (!user_code_find(a->fsm, code_id, authority_now_ms(a), hash)) {
        return errmsg_set(em, -ERR_CODE_UNKNOWN,
                          "the invite code is unknown, used or expired, or its user is disabled; "
                          "ask an administrator to create a new code with `rap user code NAME`");
    }
    struct blob root = pki_trust_root_above(a->cfg.trust, buf_blob(&a->issuer_der));
    (void)fsm_cluster_name(state_db(a), cluster);
    person_code_root(hash, c.device_key.data, root, proof);
    mp_doc_begin(w, &d);
    mp_doc_uuid(w, &d, "cluster_id", &a->cfg.cluster_id);
    mp_doc_str(w, &d, "cluster_name", cluster);
    mp_doc_hex(w, &d, "root", root);
    mp_doc_hex(w, &d, "proof", blob_of(proof, sizeof proof));
    mp_doc_end(w, &d);
    return 0;
}

void authority_tell_cluster(struct authority *a, struct mp_writer *w, struct mp_doc *d)
{
    char name[NAME_MAX_BYTES + 1] = "";
    mp_doc_uuid(w, d, "cluster_id", &a->cfg.cluster_id);
    if (state_is_known(a)) {
        (void)fsm_cluster_name(state_db(a), name);
    }
    mp_doc_str(w, d, "cluster_name", name);
}

void authority_put_api_addresses(struct authority *a, struct mp_writer *w, struct mp_doc *d)
{
    if (state_is_known(a)) {
        api_addresses_put(a->fsm, w, d);
    }
}

bool authority_knows_code(struct authority *a, struct blob code_hash)
{
    return state_is_known(a) && user_code_exists(state_db(a), code_hash);
}

/* What they may use. */
static void put_resources(struct authority *a, struct blob device_key, struct blob cursor,
                          struct mp_writer *w, struct mp_doc *d)
{
    static const char *const optional[] = {"resources_cursor", "confirm_device_id",
                                           "confirm_node_id"};
    struct buf doc;
    struct mp_writer own;
    const struct check_source checks = resource_health_source(a);
    buf_init(&doc, CALL_DOC_MAX);
    mp_writer_init(&own, &doc);
    if (query_of_device(a->fsm, device_key, "", cursor, authority_now_ms(a), &checks, &own, NULL) ==
            0 &&
        doc.err == 0) {
        mp_doc_key(w, d, "device_id");
        mp_put_raw(w, mp_find(buf_blob(&doc), "device_id"));
        mp_doc_bool(w, d, "needs_code", mp_find_bool(buf_blob(&doc), "needs_code"));
        mp_doc_key(w, d, "resources");
        mp_put_raw(w, mp_find(buf_blob(&doc), "resources"));
        for (size_t i = 0; i < ARRAY_SIZE(optional); i++) {
            const struct blob value = mp_find(buf_blob(&doc), optional[i]);
            if (value.len > 0) {
                mp_doc_key(w, d, optional[i]);
                mp_put_raw(w, value);
            }
        }
    }
    buf_fini(&doc);
}

/* The URL includes the addresses that the host has announced, so that clients of every version follow them. */
static void put_host(struct db *db, struct db_stmt *st, struct mp_writer *w)
{
    static const char *const columns[] = {"name", "state", "cluster_id", "root"};
    struct peering p = {.is_host = false};
    struct peer_routes routes;
    struct mp_doc d;
    if (peering_get(db, db_col_text(st, "id"), &p) == 1 &&
        peer_routes_init(&routes, blob_str(p.url), blob_str(p.announced_addresses)) &&
        routes.learned_count > 0) {
        peer_routes_url(&routes, p.url);
    }
    mp_doc_begin(w, &d);
    for (size_t i = 0; i < ARRAY_SIZE(columns); i++) {
        mp_doc_str(w, &d, columns[i],
                   db_col_is_null(st, columns[i]) ? NULL : db_col_text(st, columns[i]));
    }
    mp_doc_str(w, &d, "url", p.url[0] == '\0' ? NULL : p.url);
    mp_doc_end(w, &d);
}

/* A client creates its contexts for other clusters from this list. A user who is not exported sees no such field. */
static void put_peers(struct authority *a, struct blob device_key, struct mp_writer *w,
                      struct mp_doc *d)
{
    char key[HEX32];
    uint32_t count = 0;
    size_t at = 0;
    struct db_stmt *st = peering_hosts_of_device(state_db(a), fsm_hex(device_key, key));
    for (; db_step(st) == 1; count++) {
        if (count == 0) {
            mp_doc_key(w, d, "peers");
            at = mp_list_begin(w);
        }
        put_host(state_db(a), st, w);
    }
    db_done(st);
    if (count > 0) {
        mp_list_end(w, at, count);
    }
}

/* A user of several organizations counts against the first, and one with a cluster-wide role against none. */
struct share_party authority_share_party(struct authority *a, struct blob person)
{
    struct device_owner o;
    struct person_call c;
    char organization[ORGANIZATION_MAX_BYTES + 1];
    CHECK(msg_decode(&person_call_desc, MSG_LENIENT, person, &c) == 0);
    (void)device_owner(a->fsm, c.device_key, &o);
    text_copy(organization, sizeof organization, blob_str(o.reach));
    struct db_stmt *st = user_roles(state_db(a), o.user, o.reach);
    for (bool is_first = true; db_step(st) == 1; is_first = false) {
        const char *id = db_col_text(st, "organization_id");
        if (is_first || strcmp(id, organization) < 0) {
            text_copy(organization, sizeof organization, blob_str(id));
        }
    }
    db_done(st);
    return share_party_of_user(organization, blob_str(o.login));
}

unsigned authority_roles(struct authority *a, struct blob person, struct blob cursor,
                         struct mp_writer *w, struct mp_doc *d)
{
    unsigned roles = 1u << RIGHT_SELF;
    enum method_right role;
    struct device_owner o;
    struct person_call c;
    uint32_t count = 0;
    CHECK(msg_decode(&person_call_desc, MSG_LENIENT, person, &c) == 0);
    if (device_owner(a->fsm, c.device_key, &o)) {
        mp_doc_str(w, d, "login", o.login);
        mp_doc_str(w, d, "device", o.device);
    }
    if (o.disabled || login_has_expired(a, &o)) { /* The device may only log out. */
        char id[UUID_TEXT_MAX];
        logout_device_id(a->fsm, c.device_key, id);
        mp_doc_str(w, d, "device_id", id);
        return 0;
    }
    struct db_stmt *st = user_roles(state_db(a), o.user, o.reach);
    mp_doc_key(w, d, "roles");
    size_t at = mp_list_begin(w);
    for (; db_step(st) == 1; count++) {
        char text[ROLE_MAX_BYTES + ORGANIZATION_MAX_BYTES + 2];
        const char *organization = db_col_text(st, "organization_id");
        (void)snprintf(text, sizeof text, "%s%s%s", db_col_text(st, "role"),
                       organization[0] == '\0' ? "" : "@", organization);
        mp_put_str(w, text);
        roles |= right_parse(blob_str(db_col_text(st, "role")), &role) ? 1u << role : 0;
    }
    mp_list_end(w, at, count);
    db_done(st);
    mp_doc_time(w, d, "login_expires_at", o.ends_at_ms);
    mp_doc_str(w, d, "local_admin", fsm_local_read_only(a->fsm) ? "read-only" : "full");
    put_resources(a, c.device_key, cursor, w, d);
    put_peers(a, c.device_key, w, d);
    return roles;
}
