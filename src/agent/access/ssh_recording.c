/* Decides whether an SSH session is recorded, and whether the host's sshd can record it. */
#include "agent/access/session_recording.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/recording_gap.h"
#include "wire/messages/ssh_login.h"

#define RAP_CONF_MAX (1U << 20)
#define RECONNECT_MS 30000
/* No SSH handshake takes this long or sends this much. */
#define HANDSHAKE_MS 120000
#define HANDSHAKE_BYTES (64U << 10)

enum listing { LIST_MISSING, LIST_LACKS, LIST_HAS };

/* Looks for `item` in one of the lists that `rap ssh-server on` wrote to rap.conf. */
static enum listing find_in_rap_conf(const struct access *a, const char *heading, struct blob item)
{
    char *path = path_join(a->cfg.member->data_dir, SSH_SERVER_MARK);
    AUTO_BUF(text, RAP_CONF_MAX);
    const bool is_read = ssh_server_asks(a) && file_read(path, &text, NULL) == 0;
    const char *at = is_read ? strstr(buf_cstr(&text), heading) : NULL;
    enum listing found = at == NULL ? LIST_MISSING : LIST_LACKS;
    for (at = at == NULL ? "" : at + strlen(heading); *at != '\0' && *at != '\n';) {
        const struct blob word = blob_of(at, strcspn(at, ",\n"));
        if (blob_equal(word, item) || blob_equal(word, blob_str("*"))) {
            found = LIST_HAS;
        }
        at += word.len + (at[word.len] == ',');
    }
    free(path);
    return found;
}

bool ssh_recording_allows_restricted_keys(const struct access *a, struct blob account)
{
    return find_in_rap_conf(a, SSHD_RESTRICTED_ACCOUNTS, account) == LIST_HAS;
}

bool ssh_server_lacks_port(const struct access *a, uint16_t port)
{
    char text[sizeof "65535"];
    (void)snprintf(text, sizeof text, "%u", port);
    return find_in_rap_conf(a, SSHD_RECORDED_PORTS, blob_str(text)) == LIST_LACKS;
}

static bool is_authority(const struct access *a, const struct uuid *node_id)
{
    const struct config *c = a->cfg.config(a->cfg.data);
    return c != NULL && config_lists_authority(c, node_id);
}

struct uuid ssh_recording_of_entry(const struct access *a, const struct uuid *entry,
                                   const struct access_request *rq)
{
    return is_authority(a, entry) ? rq->recording_id : UUID_NIL;
}

static enum access_record wanted_mode(const struct session *s, const struct config_lease *l,
                                      struct blob account)
{
    const int64_t now_ms = clock_wall_ms();
    const struct lease_use use = egress_session_use(s, account, now_ms);
    return lease_ssh_record(l, &use, now_ms);
}

/* An entry node records as the lease's own grant requires, which is the first of a list. */
static enum access_record mode_of_entry(const struct config_lease *l)
{
    struct mp_list rest = l->grants;
    struct lease_grant own;
    const uint64_t mode = lease_grants_next(&rest, &own) ? own.ssh_record : l->ssh_record;
    return mode >= RECORD_MUST || l->record >= RECORD_MUST ? RECORD_MUST : RECORD_TRY;
}

void ssh_recording_note_entry(struct session *s, const struct access_request *rq,
                              const struct config_lease *l)
{
    const enum access_record wanted = wanted_mode(s, l, access_request_ssh_login(rq));
    s->recording_missed = rq->recorder == RECORDER_TRIED && uuid_is_nil(&rq->recording_id) &&
                          wanted == RECORD_OFF;
    if (uuid_is_nil(&s->recording) || s->entry_record != RECORD_OFF) {
        return;
    }
    if (wanted > mode_of_entry(l)) {
        s->recording = UUID_NIL; /* the entry node would continue after a failure */
    } else {
        s->entry_record = mode_of_entry(l);
    }
}

enum access_record ssh_recording_mode(const struct session *s)
{
    if (!uuid_is_nil(&s->recording)) {
        return s->entry_record;
    }
    if (s->own_recording != NULL) {
        return session_recording_is_required(s) ? RECORD_MUST : RECORD_TRY;
    }
    return LIST_EMPTY(&s->streams) ? RECORD_MUST : RECORD_OFF;
}

#define REFUSE(...) errmsg_set(em, -ERR_RECORDED, "this resource requires session recording, but " __VA_ARGS__)

static int check_host(struct stream *st, const struct target *target, struct errmsg *em)
{
    static const uint8_t no_key[PKI_KEY_BYTES];
    const struct session *s = st->session;
    if (!target->own && strcmp(target->host, "localhost") != 0 &&
        strncmp(target->host, "127.", 4) != 0) {
        return REFUSE("its target is not a loopback address of its serving node: open the "
                      "resource in the web console");
    }
    const enum listing port = find_in_rap_conf(s->a, SSHD_RECORDED_PORTS, blob_str(target->port));
    egress_set_fault(st, port == LIST_HAS ? MEMBER_FAULT_NONE : MEMBER_FAULT_RECORDING);
    if (port == LIST_MISSING) {
        return REFUSE("sshd on its host is not set up for it: ask an administrator to run `sudo "
                      "rap ssh-server on` on that host, or open the resource in the web console");
    }
    if (port == LIST_LACKS) {
        return REFUSE("its port is not one of the sshd that `rap ssh-server on` has set up: open "
                      "the resource in the web console");
    }
    if (find_in_rap_conf(s->a, SSHD_EXCLUDED_ACCOUNTS, blob_str(st->ssh_login)) != LIST_LACKS) {
        return REFUSE("this account's login shell, ForceCommand or ChrootDirectory prevents it: "
                      "open the resource in the web console");
    }
    if (memcmp(s->ssh_key, no_key, sizeof no_key) == 0) {
        return REFUSE("this connection does not use keyless SSH: connect with `rap ssh`, or with "
                      "ssh after `rap ssh-config`");
    }
    if (!session_recording_is_required(s)) {
        return REFUSE("this session began without that requirement: run the command again");
    }
    const uint64_t stopped_by = s->own_recording->state.stopped_by;
    const uint64_t gap = stopped_by != 0 ? stopped_by : session_recording_check_space(s);
    egress_set_fault(st, gap == 0 ? MEMBER_FAULT_NONE : MEMBER_FAULT_RECORDING);
    return gap == 0 ? 0 : REFUSE("%s", recording_gap_text(gap));
}

int ssh_recording_prepare(struct stream *st, const struct config_lease *l,
                          const struct target *target, struct errmsg *em)
{
    struct session *s = st->session;
    const bool listed = l->grants.count > 0, alone = s->streams_now == 1;
    const enum access_record wanted = wanted_mode(s, l, blob_str(st->ssh_login));
    const bool must = wanted == RECORD_MUST || (listed && session_recording_is_required(s));
    if (!uuid_is_nil(&s->recording)) {
        return 0;
    }
    s->record_by_list = s->record_by_list || listed;
    /* Under a list, a further stream must not make the unrecorded ones of its session appear recorded. */
    if (s->own_recording == NULL && wanted != RECORD_OFF && (alone || !listed)) {
        s->own_recording = session_recording_new(s, must && alone ? RECORD_MUST : RECORD_TRY);
    }
    if (s->own_recording != NULL) {
        s->own_recording->lingers_ms = 0;
    }
    return must ? check_host(st, target, em) : 0;
}

bool ssh_recording_admits(const struct session *s, struct blob account, bool has_recorder,
                          enum access_record *ret_mode)
{
    struct session_recording *r = s->own_recording;
    *ret_mode = RECORD_OFF;
    if (r == NULL) {
        return true;
    }
    if (!has_recorder || find_in_rap_conf(s->a, SSHD_EXCLUDED_ACCOUNTS, account) != LIST_LACKS) {
        return r->state.mode != RECORD_MUST;
    }
    r->state.admitted = true;
    *ret_mode = r->state.mode == RECORD_MUST ? RECORD_MUST : RECORD_TRY;
    return true;
}

/* An sshd that does not use rap.conf could have admitted the connection by another login method. */
static bool has_unverified_login(const struct session *s, uint64_t now_ms)
{
    const struct stream *st;
    LIST_FOREACH(st, &s->streams, entry_)
    {
        if (st->tcp != NULL && st->ssh_logins[0] == '\0' && st->restricted_login[0] == '\0' &&
            (now_ms > st->from_ms + HANDSHAKE_MS || duct_bytes_read(&st->duct) > HANDSHAKE_BYTES)) {
            return true;
        }
    }
    return false;
}

/* Sessions from authorities are exempt, because they may be browser terminals that an older process handed over.
 * egress_recheck handles leases that list grants. */
static bool began_before_requirement(const struct session *s)
{
    const struct lease_line *l;
    return !session_recording_is_required(s) && !LIST_EMPTY(&s->streams) &&
           lease_look(&s->a->leases, &s->lease_id, 0, &l) == 0 && l->ssh_record >= RECORD_MUST &&
           l->grants.count == 0 && (s->record_by_list || !is_authority(s->a, &s->entry));
}

void ssh_recording_check(struct session *s, uint64_t now_ms)
{
    struct session_recording *r = s->own_recording;
    if (began_before_requirement(s)) {
        egress_session_end(s, -ERR_RECORDED, "recording_required",
                           "this resource now requires session recording: run the command again");
        return;
    }
    if (r == NULL) {
        return;
    }
    if (r->state.away > 0 && now_ms - r->restored_ms > RECONNECT_MS) {
        r->state.away = 0;
        session_recording_fail(r, RECORDING_GAP_RECORDER_STOPPED);
    } else if (r->state.mode == RECORD_MUST && has_unverified_login(s, now_ms)) {
        session_recording_fail(r, RECORDING_GAP_NOT_STARTED);
    } else if (r->lingers_ms != 0) {
        egress_session_look(s);
    }
}
