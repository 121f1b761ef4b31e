#include "agent/access/ssh_verify.h"

#include "agent/access/lease.h"
#include "agent/access/lease_grants.h"
#include "agent/update/ssh_anchor.h"
#include "base/text.h"
#include "wire/messages/recording_msg.h"
#include "wire/own_sshd.h"

#include <arpa/inet.h>
#include <pwd.h>

/* The name is only the key's comment, so a replaced character does no harm. */
static void set_login_user(struct sshd_login *login, struct blob name)
{
    text_copy(login->user, sizeof login->user, name);
    for (char *at = login->user; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~') {
            *at = '_';
        }
    }
}

static int read_listed_connection(struct blob connection, struct sshd_login *ret, struct errmsg *em)
{
    char from[INET_ADDRSTRLEN], user[sizeof ret->user], record[8], session[UUID_TEXT_MAX];
    mp_find_str(connection, "from", from, sizeof from);
    mp_find_str(connection, "login", user, sizeof user);
    mp_find_str(connection, "record", record, sizeof record);
    mp_find_str(connection, "session", session, sizeof session);
    *ret = (struct sshd_login){.port = (uint16_t)mp_find_int(connection, "port")};
    set_login_user(ret, blob_str(user));
    if (record[0] != '\0') {
        ret->record = strcmp(record, "try") == 0 ? RECORD_TRY : RECORD_MUST;
    }
    if (inet_pton(AF_INET, from, &ret->from) != 1 ||
        (session[0] != '\0' && uuid_parse(session, &ret->session) != 0)) {
        return errmsg_set(em, -ERR_MALFORMED, "the node's answer is malformed");
    }
    return 0;
}

/* Finds the lease, and checks that its device has signed the key. */
static int find_signed_lease(const struct sshd_question *q, const struct config *c,
                             struct blob connection, struct config_lease *ret, struct errmsg *em)
{
    struct mp_reader r;
    struct access_request rq;
    struct access_ask ask;
    mp_reader_init(&r, mp_find(connection, "request"));
    if (msg_decode(&access_request_desc, MSG_LENIENT, mp_get_bin(&r, connection.len), &rq) != 0 ||
        msg_decode(&access_ask_desc, MSG_LENIENT, rq.ask, &ask) != 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the node has not sent the user's signed request");
    }
    if (lease_find(c, &(struct lease_wanted){.id = &rq.lease_id}, q->now_ms, ret) != 0) {
        return errmsg_set(em, -ERR_LEASE_ENDED, "the signed configuration has no current lease");
    }
    if (pki_verify(ret->device_key.data, ACCESS_ASK_DOMAIN, rq.ask, rq.signature) != 0 ||
        (q->key.len > 0 && !blob_equal(ask.ssh_key, q->key))) {
        return errmsg_set(em, -ERR_BAD_SIGNATURE, "the lease's device has not signed this key");
    }
    if (!uuid_equal(&ask.cluster_id, &c->body.cluster_id) ||
        !uuid_equal(&ask.entry_node_id, &ret->entry_node_id) || !lease_is_for(ret, ask.resource)) {
        return errmsg_set(em, -ERR_NO_GRANT, "the user's signed request is for another lease");
    }
    return 0;
}

/* The daemon can ask for more recording than the lease does. An authority records its browser terminals itself. */
static int apply_lease_recording(const struct sshd_question *q, const struct config *c,
                                 const struct config_lease *l, struct blob name,
                                 struct sshd_login *login, struct errmsg *em)
{
    const struct lease_use use = {
        .opened_at_ms = q->now_ms, .connected_at_ms = q->now_ms, .account = name};
    const enum access_record required = lease_ssh_record(l, &use, q->now_ms);
    if (required > login->record && !config_lists_authority(c, &l->entry_node_id)) {
        login->record = required;
    }
    if (login->record == RECORD_MUST &&
        (ntohl(login->from) & ~SSHD_RECORDED_HOSTS) != SSHD_RECORDED_ADDRESS) {
        return errmsg_set(
            em, -ERR_RECORDED,
            "the lease requires recording, which sshd does not enforce on this connection");
    }
    return 0;
}

/* A node can also serve the sshd of another host or of a container. A lease for that must open no account here. A host name counts
 * only for a shared account, because rap-accounts resolves none. */
static bool is_lease_for_listener(const struct sshd_question *q, struct config_lease lease,
                                  const struct sshd_listener *at)
{
    char address[INET_ADDRSTRLEN], host[RESOURCE_REF_MAX_BYTES + 1];
    char listener[sizeof address + sizeof ":65535"], resolved[sizeof listener];
    (void)inet_ntop(AF_INET, &at->address, address, sizeof address); /* It always fits. */
    (void)snprintf(listener, sizeof listener, "%s:%u", address, at->port);
    if (own_sshd_serves_lease(blob_str(listener), &lease)) {
        return true;
    }
    protocol_target_host(lease.target, host);
    (void)snprintf(resolved, sizeof resolved, "%s:%u", address,
                   protocol_service_port(lease.protocol, lease.target));
    const bool has_host = lease.target.len > 0;
    lease.target = blob_str(resolved);
    return has_host && !q->is_reserved && own_sshd_serves_lease(blob_str(listener), &lease) &&
           q->resolves_to(host, at->address);
}

static int verify_listed_connection(const struct sshd_question *q, const struct config *c,
                                    struct blob connection, const struct sshd_listener *listener,
                                    struct sshd_login *ret, struct errmsg *em)
{
    struct config_lease l = {.serves = false};
    char accounts[SSH_LOGINS_MAX_BYTES + 1];
    const int rc = find_signed_lease(q, c, connection, &l, em);
    if (rc != 0) {
        return rc;
    }
    if (!is_lease_for_listener(q, l, listener)) {
        return errmsg_set(em, -ERR_TARGET_REFUSED,
                          "the lease is not for SSH on this host, or the connection does not go to "
                          "the lease's target");
    }
    const uint64_t uid = q->is_reserved ? l.unix_uid : 0;
    const struct blob name = lease_name_for(c, uid, q->account, q->is_reserved);
    if (!lease_admits_connection(&l, q->now_ms, q->now_ms) ||
        (q->key.len > 0 &&
         !account_list_has(lease_ssh_logins(&l, name, q->now_ms, accounts), name))) {
        return errmsg_set(em, -ERR_NO_GRANT, "the lease does not allow this account now");
    }
    const struct config_account listed = lease_personal_account(c, uid);
    if (q->is_reserved && (q->entry == NULL || q->entry->pw_uid != uid ||
                           !personal_gecos_is_of(q->entry->pw_gecos, &listed.user_id))) {
        return errmsg_set(em, -ERR_CONFLICT,
                          "RAP has not created this account for the lease's user");
    }
    set_login_user(ret, l.login);
    return apply_lease_recording(q, c, &l, name, ret, em);
}

static int admit_listed_connection(const struct sshd_question *q, const struct config *c,
                                   struct blob connection, struct errmsg *em)
{
    struct sshd_login login;
    struct sshd_listener listener;
    int rc;
    if ((rc = read_listed_connection(connection, &login, em)) != 0 ||
        (rc = q->find_listener(q->data, &login, &listener, em)) != 0 ||
        (rc = verify_listed_connection(q, c, connection, &listener, &login, em)) != 0) {
        return rc;
    }
    return q->admit(q->data, &login, em);
}

int ssh_verify_answer(const struct sshd_question *q, const struct access_answer *answer,
                      struct errmsg *em)
{
    struct mp_reader r;
    struct config *c = NULL;
    struct account_limits limits;
    int rc = 0, admitted = 0;
    if (q->is_reserved && (q->key.len == 0 ||
                           msg_decode(&account_limits_desc, MSG_LENIENT, q->limits, &limits) != 0 ||
                           !limits.accounts)) {
        return errmsg_set(em, -ERR_DENIED, "personal accounts are off");
    }
    mp_reader_init(&r, answer->doc);
    const uint32_t count = mp_get_array(&r, UINT16_MAX);
    if (count > 0 &&
        (rc = ssh_anchor_verify(q->anchor, answer->ssh_proof, q->now_ms, &c, NULL, em)) != 0) {
        return rc;
    }
    for (uint32_t i = 0; i < count && r.err == 0; i++) {
        rc = admit_listed_connection(q, c, mp_skip(&r), em);
        admitted += rc == 0;
    }
    config_free(c);
    return admitted > 0 ? admitted : rc;
}
