/* A shell without a key on the host: sshd asks this node whether who has a key may come in as some user.
 *
 *   rap ssh ── key in the signed ask ── entry node ══ egress node ── from 127.64.0.7 ── sshd
 *                                                        └────── rap ssh-server keys ────┘
 *
 * The answer holds for the one connection that the node made for that ask, by its address. It is made anew for each question from
 * what is open and from the configuration in force: with the session, the lease or the grant it is gone. So is a shell when no
 * grant names its user of the host, though another grant keeps the lease. Two shells of a person have
 * one key, and sshd does not say about which it asks: so each says itself as whom it comes. */
#include "agent/access/egress_impl.h"
#include "agent/access/ssh_account.h"
#include "agent/access/session_recording.h"
#include "agent/access/ssh_audit.h"
#include "agent/update/ssh_anchor.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

/* So long sshd waits for somebody to log in, if nobody told it otherwise. A question is about a connection as young as that. */
#define LOGIN_MS 120000

bool ssh_server_asks(const struct access *a)
{
    return ssh_server_mark_is_set(a->cfg.member->data_dir);
}

void ssh_server_note_request(struct session *s, const struct access_request *rq, struct blob key)
{
    if (key.len == sizeof s->ssh_key && s->ssh_request.len == 0) {
        memcpy(s->ssh_key, key.data, sizeof s->ssh_key);
        buf_init(&s->ssh_request, ACCESS_ASK_MAX + 2 * PKI_SIG_BYTES);
        msg_encode(&access_request_desc,
                   &(struct access_request){.verb = ACCESS_OPEN,
                                            .ask = rq->ask,
                                            .signature = rq->signature,
                                            .lease_id = s->lease_id},
                   &s->ssh_request);
    }
}

static bool find_served_lease(const struct session *s, int64_t now_ms, struct config_lease *ret)
{
    const struct access_config *cfg = &s->a->cfg;
    const struct lease_wanted wanted = {.id = &s->lease_id};
    return lease_find(cfg->config(cfg->data), &wanted, now_ms, ret) == 0 &&
           config_lease_is_served(ret);
}

/* The login itself must be inside a confirmation window, however early the stream began. */
static bool admits(const struct session *s, struct blob login, struct blob key)
{
    struct config_lease l;
    char logins[SSH_LOGINS_MAX_BYTES + 1];
    const int64_t now_ms = clock_wall_ms();
    const struct lease_use use = egress_session_use(s, login, now_ms);
    if (login.len == 0 || key.len != sizeof s->ssh_key ||
        !pki_equal(key, blob_of(s->ssh_key, sizeof s->ssh_key)) ||
        !find_served_lease(s, now_ms, &l) || lease_family(&l) != FAMILY_OTHER ||
        (personal_term_of(use.account) == PERSONAL_TERM_ME && !s->a->accounts.limits.accounts)) {
        return false;
    }
    return lease_lists_grants(&l)
               ? lease_grants_cover(l.grants, &use, now_ms, now_ms) == COVER_APPLIES
               : account_list_has(lease_ssh_logins(&l, use.account, now_ms, logins), use.account);
}

static enum lease_cover account_cover(const struct stream *st, struct blob account,
                                      const struct lease_line *l, int64_t now_ms)
{
    char memory[SSH_LOGINS_MAX_BYTES + 1];
    const struct lease_use use = egress_session_use(st->session, account, st->connected_at_ms);
    if (l->lists_grants) {
        return lease_grants_cover(l->grants, &use, st->session->a->rechecked_at_ms, now_ms);
    }
    const struct blob logins = l->ssh_logins_ms == 0 || l->ssh_logins_ms > now_ms
                                   ? blob_str(l->ssh_logins)
                                   : lease_remaining_logins(blob_str(l->ssh_logins_after),
                                                            blob_str(l->ssh_login_ends), now_ms,
                                                            memory);
    return account_list_has(logins, use.account) ? COVER_APPLIES : COVER_NO_GRANT;
}

enum lease_cover ssh_server_cover(const struct stream *st, const struct lease_line *l,
                                  int64_t now_ms)
{
    enum lease_cover cover = COVER_APPLIES;
    struct blob rest = blob_str(st->ssh_logins), account;
    while (cover == COVER_APPLIES && account_list_next(&rest, &account)) {
        cover = account_cover(st, account, l, now_ms);
    }
    return cover;
}

/* False: it said that it comes as somebody else, or there is no room. So it is not let in. */
static bool note_login(struct stream *st, struct blob login)
{
    return (st->ssh_login[0] == '\0' || blob_equal(login, blob_str(st->ssh_login))) &&
           account_list_add(st->ssh_logins, sizeof st->ssh_logins - 1, login);
}

/* Whether sshd may still be authenticating this stream. */
static bool is_logging_in(const struct stream *st)
{
    return st->from.sin_family == AF_INET && st->tcp != NULL &&
           clock_mono_ms() - st->from_ms <= LOGIN_MS;
}

static struct blob announced_name(const struct stream *st)
{
    return egress_name_for(st->session->a, st->session->unix_uid, blob_str(st->ssh_login));
}

/* The accounts of the lease. The list includes the announced account, if that is granted. */
static struct blob granted_logins(const struct stream *st, char memory[SSH_LOGINS_MAX_BYTES + 1])
{
    struct config_lease l;
    const int64_t now_ms = clock_wall_ms();
    if (!find_served_lease(st->session, now_ms, &l)) {
        return blob_str("");
    }
    return lease_ssh_logins(&l, announced_name(st), now_ms, memory);
}

bool ssh_login_is_granted(const struct stream *st)
{
    char memory[SSH_LOGINS_MAX_BYTES + 1];
    return account_list_has(granted_logins(st, memory), announced_name(st));
}

bool ssh_login_may_be_personal(const struct stream *st)
{
    char memory[SSH_LOGINS_MAX_BYTES + 1];
    if (!account_list_has(granted_logins(st, memory), blob_str(PERSONAL_ME))) {
        return false;
    }
    if (st->ssh_login[0] == '\0' || blob_equal(announced_name(st), blob_str(PERSONAL_ME))) {
        return true;
    }
    /* A client that was not offered the personal name announces its local account. */
    const bool was_offered = st->session->unix_uid != 0 && ssh_server_asks(st->session->a);
    return !was_offered && !ssh_login_is_granted(st);
}

struct blob ssh_offered_logins(const struct access *a, const struct config_lease *l,
                               const struct access_request *rq,
                               char memory[SSH_LOGINS_MAX_BYTES + 1])
{
    char names[SSH_LOGINS_MAX_BYTES + 1];
    const struct blob personal = lease_personal_account(a->cfg.config(a->cfg.data), l->unix_uid)
                                     .name;
    const struct blob wanted = egress_name_for(a, l->unix_uid, access_request_ssh_login(rq));
    struct blob rest = lease_ssh_logins(l, wanted, clock_wall_ms(), names), name;
    for (memory[0] = '\0'; account_list_next(&rest, &name);) {
        const struct blob account = personal_term_of(name) == PERSONAL_TERM_ME ? personal : name;
        if (blob_equal(egress_name_for(a, l->unix_uid, account), name)) {
            (void)account_list_add(memory, SSH_LOGINS_MAX_BYTES, account);
        }
    }
    return blob_str(memory);
}

void ssh_server_connected(struct stream *st)
{
    char memory[SSH_LOGINS_MAX_BYTES + 1];
    if (!st->is_ssh) {
        return;
    }
    if (!is_logging_in(st) || !ssh_server_asks(st->session->a)) {
        ssh_audit_begin(st, SSH_LOGIN_NOT_KEYLESS);
        return;
    }
    const bool granted = ssh_login_is_granted(st);
    ssh_audit_begin(st, granted ? SSH_LOGIN_GRANTED : SSH_LOGIN_NOT_GRANTED);
    const struct addr peer = egress_peer_address(st->tcp);
    if (!granted && st->ssh_login[0] != '\0' && st->ssh_obstacle == SSH_OBSTACLE_NONE &&
        ssh_keyless_at(st->session->a, &peer) == SSH_KEYLESS_ON) {
        st->ssh_obstacle = SSH_OBSTACLE_NOT_GRANTED; /* after the audit has taken its own copy */
    }
    /* Such a client may offer no key of RAP's, so that sshd does not ask. */
    if (!granted && st->ssh_login[0] != '\0' && granted_logins(st, memory).len > 0) {
        ssh_audit_key_refused(st, blob_str(st->ssh_login));
    }
}

/* Notes a refusal for the sessions with this key, and returns whether there are any. sshd does not say which connection it asks
 * about, so one that was admitted earlier is skipped. With `claimed`, only connections that announced this account are considered. */
static bool audit_denial(const struct access *a, struct blob login, struct blob key, bool claimed)
{
    const struct session *s;
    struct stream *st;
    bool found = false;
    LIST_FOREACH(s, &a->sessions, entry_)
    {
        LIST_FOREACH(st, &s->streams, entry_)
        {
            if (blob_equal(key, blob_of(s->ssh_key, sizeof s->ssh_key)) && is_logging_in(st) &&
                !account_list_has(blob_str(st->ssh_logins), login) &&
                (!claimed || blob_equal(login, blob_str(st->ssh_login)))) {
                found = true;
                ssh_audit_key_refused(st, login);
            }
        }
    }
    return found;
}

static bool admit_keyless(struct stream *st, struct blob login)
{
    const bool audited = account_list_has(blob_str(st->ssh_logins), login);
    if (!note_login(st, login)) {
        return false;
    }
    if (!audited) {
        ssh_audit_key_authorized(st, login);
    }
    return true;
}

static bool is_logging_in_as(const struct stream *st, struct blob login)
{
    return is_logging_in(st) && login.len > 0 && blob_equal(login, blob_str(st->ssh_login));
}

/* The host authorizes a restricted key, so the grant need not list the account. A stream must have announced it. */
static bool awaits_restricted_key(const struct session *s, struct blob login)
{
    const struct stream *st;
    struct config_lease l;
    const int64_t now_ms = clock_wall_ms();
    LIST_FOREACH(st, &s->streams, entry_)
    {
        if (is_logging_in_as(st, login)) {
            return session_recording_is_required(s) &&
                   ssh_recording_allows_restricted_keys(s->a, login) &&
                   find_served_lease(s, now_ms, &l) &&
                   lease_admits_connection(&l, s->opened_at_ms, now_ms);
        }
    }
    return false;
}

static bool admit_restricted(struct stream *st, struct blob login)
{
    const bool announced = is_logging_in_as(st, login);
    if (announced) {
        text_copy(st->restricted_login, sizeof st->restricted_login, login);
    }
    return announced;
}

/* Returns their number. */
static uint32_t list_ssh_connections(struct access *a, const struct access_request *rq,
                                     bool with_requests, struct buf *out)
{
    const struct blob login = access_request_ssh_login(rq), key = rq->ssh_key;
    const bool restricted = key.len == 0;
    enum access_record record;
    static const uint8_t none[PKI_KEY_BYTES];
    const struct session *s;
    struct stream *st;
    struct mp_writer w;
    struct mp_doc d;
    uint32_t count = 0;
    mp_writer_init(&w, out);
    size_t at = mp_list_begin(&w);
    LIST_FOREACH(s, &a->sessions, entry_)
    {
        const bool allowed = restricted ? awaits_restricted_key(s, login)
                                        : !blob_equal(key, blob_of(none, sizeof none)) &&
                                              admits(s, login, key);
        if (!allowed || !ssh_recording_admits(s, login, rq->recorder == RECORDER_THERE, &record)) {
            continue;
        }
        LIST_FOREACH(st, &s->streams, entry_)
        {
            char from[INET_ADDRSTRLEN];
            if (!is_logging_in(st) || uv_ip4_name(&st->from, from, sizeof from) != 0 ||
                !(restricted ? admit_restricted(st, login) : admit_keyless(st, login))) {
                continue;
            }
            mp_doc_begin(&w, &d);
            mp_doc_str(&w, &d, "from", from);
            mp_doc_int(&w, &d, "port", ntohs(st->from.sin_port));
            mp_doc_str(&w, &d, "login", s->person->login);
            if (record != RECORD_OFF) {
                char id[UUID_TEXT_MAX];
                uuid_format(&s->id, id);
                mp_doc_str(&w, &d, "record", record == RECORD_MUST ? "must" : "try");
                mp_doc_str(&w, &d, "session", id);
            }
            if (with_requests) {
                mp_doc_key(&w, &d, "request");
                mp_put_bin(&w, buf_blob(&s->ssh_request));
            }
            mp_doc_end(&w, &d);
            count++;
        }
    }
    mp_list_end(&w, at, count);
    if (count == 0 && login.len > 0 && !blob_equal(key, blob_of(none, sizeof none)) &&
        !audit_denial(a, login, key, true)) {
        (void)audit_denial(a, login, key, false);
    }
    return count;
}

/* Only root may ask without a key: about a restricted key, or without an account for the proof alone. A key command of 0.4.0 that has
 * no anchor wants no proof. It would admit every listed connection unchecked, so it gets none. */
void ssh_server_answer(struct access *a, const struct access_request *rq, uid_t uid,
                       struct buf *out)
{
    AUTO_BUF(doc, RPC_FRAME_MAX / 2);
    AUTO_BUF(proof, SSH_PROOF_MAX);
    const struct config *c = a->cfg.config(a->cfg.data);
    const bool proves = rq->wants_proof && ssh_proof_is_for(a->cfg.member->data_dir, uid,
                                                            access_request_ssh_login(rq));
    const bool listed = rq->wants_proof && (rq->ssh_key.len > 0 || uid == 0) &&
                        list_ssh_connections(a, rq, proves, &doc) > 0;
    if (proves && (listed || uid == 0)) { /* The key command reports a missing proof. */
        (void)ssh_proof_build(a->cfg.member, c == NULL ? blob_of(NULL, 0) : buf_blob(&c->bytes),
                              &proof, NULL);
    }
    msg_encode(&access_answer_desc,
               &(struct access_answer){.doc = buf_blob(&doc), .ssh_proof = buf_blob(&proof)}, out);
}

bool egress_still_waits(const struct session *s, uint64_t lost_ms)
{
    struct config_lease l;
    return lost_ms <= ACCESS_WAIT_MS ||
           (lease_find(s->a->cfg.config(s->a->cfg.data), &(struct lease_wanted){.id = &s->lease_id},
                       clock_wall_ms(), &l) == 0 &&
            blob_equal(l.protocol, blob_str("ssh")));
}
