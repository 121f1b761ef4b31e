/* Sessions and streams at the egress node, for egress.c and dial.c. */
#ifndef RAP_AGENT_ACCESS_EGRESS_IMPL_H
#define RAP_AGENT_ACCESS_EGRESS_IMPL_H

#include "agent/access/access_impl.h"
#include "agent/access/lease_grants.h"
#include "agent/desktop/adapter.h"
#include "fabric/in_use.h"
#include "wire/http/http1.h"
#include "wire/member_fault.h"
#include "wire/ssh_obstacle.h"

struct way {
    struct access *a;
    struct access_link link;
    struct uuid entry;
    struct buf request;      /* as it came */
    uint64_t wait_until_ms;  /* monotonic: for the lease, and in the list of those; 0: decided */
    uint64_t looked;         /* the last of access.looks at it */
    uint64_t speaks;         /* access_request */
    uint64_t egress_count;   /* likewise */
    enum member_fault fault; /* for its refusal */
    bool is_unconfirmed;     /* likewise */
    bool awaits_config;      /* the request's config_version may still arrive */
    int64_t window_end_ms;   /* for its answer: lease_grants_window_end */
    struct stream *stream;
    struct session *session; /* that it holds open */
    LIST_ENTRY(way) entry_;
};

struct database_connection;
struct dial;
struct observer;
struct signing;
struct ssh_attempt;
struct transcript;
struct stream {
    struct session *session;
    uint64_t number;
    struct duct duct;
    uv_tcp_t *tcp;                  /* closed by the duct, freed with the stream */
    struct duct_plug *plug;         /* in place of tcp, once: a network of this node */
    struct dial *dial;              /* under way */
    struct signing *signing;        /* before the local side is there */
    struct way *way;                /* NULL: it has none since lost_ms */
    struct http1_body request_body; /* with identity headers: what the client may still send */
    uint64_t lost_ms;
    int64_t connected_at_ms; /* resuming the stream does not change it */
    uint64_t clipboard_shut; /* of the lease, when the stream opened */
    struct sockaddr_in
        from; /* to this host's sshd: it comes from there, and nothing else does. Else zero */
    uint64_t from_ms; /* since then */
    char ssh_login[SSH_LOGIN_MAX_BYTES +
                   1]; /* access_request: sshd lets it in as this one alone; "": as whoever asks */
    char ssh_logins[SSH_LOGINS_MAX_BYTES +
                    1]; /* ssh.c: sshd let it in as one of these, by its lease; "": it did not */
    /* The account for which sshd has accepted a restricted key on this stream, or "". */
    char restricted_login[SSH_LOGIN_MAX_BYTES + 1];
    bool is_ssh, is_mysql;
    bool has_alternative; /* access_request */
    bool is_answered;     /* the client was sent the answer that opens it */
    bool
        is_tentative; /* the entry node may have chosen another member, so nothing is reported yet */
    bool is_target_check;    /* it ends once the target has accepted, and never carries data */
    enum member_fault fault; /* the first one */
    enum ssh_obstacle ssh_obstacle;  /* for ssh_login */
    struct ssh_attempt *ssh_attempt; /* ssh_audit.c; may be NULL */
    struct {                         /* of a Kubernetes or database connection */
        char *
            accounts; /* the groups, or the role; "": none, or the default role; NULL: not chosen */
        enum access_record record;
    } rights;
    struct transcript *transcript; /* may be NULL, as the next */
    struct observer *observer;
    struct database_connection *database; /* NULL unless this node has logged in to a database */
    bool is_inherited;                    /* from the previous process */
    bool outcome_follows;                 /* the stream opens before its login is known to work */
    bool left;                            /* the next process goes on with it */
    bool
        by_tls; /* this process speaks it with the service, or filters the stream: nobody can go on */
    char desk[PROTOCOL_MAX_BYTES +
              1]; /* a worker is to show this desktop, and speaks its protocol; "": none is */
    LIST_ENTRY(stream) entry_;
};
LIST_HEAD(stream_list, stream);

struct session;
/* Whoever uses services behind this node, from whatever host: they share what it has. */
struct person {
    char login[NAME_MAX_BYTES + 9];
    uint64_t sessions, streams;
    struct duct_account account;
    LIST_ENTRY(person) entry_;
};

/* people.c */
/* For a session, until person_leave. */
struct person *person_join(struct access *a, struct blob login);
void person_leave(struct person *p);
/* Whether a person may open another stream, by their share of all and by what one session may have. s NULL: the
 * session is new. Sets the way's fault if the limit is this node's own. */
int person_check_share(struct way *w, const struct session *s, struct blob login,
                       struct errmsg *em);

/* What the audit log receives about a recorded database session. Commas separate the names. */
struct database_summary {
    char roles[DATABASE_NAMES_MAX_BYTES + 1], names[DATABASE_NAMES_MAX_BYTES + 1];
    uint64_t statements, errors;
};

struct session {
    struct access *a;
    struct person *person;
    struct uuid id;    /* made here: reports and people know it by this */
    struct uuid asked; /* what its client calls it */
    struct uuid entry, lease_id, resource_id;
    uint64_t unix_uid; /* of the lease */
    uint8_t device_key[PKI_KEY_BYTES];
    uint8_t ssh_key[PKI_KEY_BYTES];  /* access_ask; zero: none */
    struct buf ssh_request;          /* the access_request in which the device signed that key */
    struct uuid recording;           /* at the entry node; nil: none */
    enum access_record entry_record; /* the mode of that recording */
    bool record_by_list;             /* the lease's list of grants chose how this node records */
    struct session_recording *own_recording; /* at this node; NULL: none is wanted */
    bool recording_missed;                   /* the entry node could not start its recording */
    char resource_name[NAME_MAX_BYTES + 1];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    /* For the audit log (session_report). */
    char peer_address[ADDR_TEXT_MAX], browser_address[IP_TEXT_MAX_BYTES + 1];
    char claimed_account[SSH_LOGIN_MAX_BYTES + 1];
    char denied_accounts[SSH_LOGINS_MAX_BYTES + 1];  /* that were reported, separated by commas */
    char allowed_accounts[SSH_LOGINS_MAX_BYTES + 1]; /* likewise */
    char refused_accounts[SSH_LOGINS_MAX_BYTES + 1]; /* likewise */
    char used_roles[SSH_LOGINS_MAX_BYTES + 1];       /* likewise */
    struct database_summary *summary;                /* may be NULL */
    char reason[32]; /* why it ends; the first that is known counts */
    const char
        *failure; /* static: why the last connection was refused or could not log in; or NULL */
    uint64_t successes; /* the connections that were not */
    uint64_t abandoned; /* the SSH connections among those that closed before any login attempt */
    int64_t opened_at_ms, expires_at_ms;
    uint64_t bytes_in, bytes_out, streams_total, streams_now;
    struct stream_list streams;
    LIST_HEAD(, ssh_attempt) ssh_attempts; /* of ended streams, until sshd has answered */
    unsigned cancellations;                /* database connections whose streams have ended */
    bool has_cancel_failure;
    bool reported; /* as opened */
    /* SESSION_REFUSED or SESSION_RECOVERED, whichever was reported last while the session was open; 0: neither */
    enum session_event last_outcome;
    unsigned secret_told; /* events of its secret that were reported: 1 << event */
    bool held;            /* a way holds it open: `hold`, or one that may come again */
    bool network;         /* the client has others like this one, to other nodes */
    struct way *hold;
    uint64_t hold_lost_ms;
    uint64_t marked_ms, marked_bytes; /* report_marks */
    bool left;                        /* the next process goes on with it */
    LIST_ENTRY(session) entry_;
};
/* Whose session this is, and what for. */
struct session_is {
    struct uuid id, asked, entry, lease_id, resource_id, recording;
    struct blob device_key, resource_name, login, organization;
    int64_t opened_at_ms;
};
struct session *egress_session_new(struct access *a, const struct session_is *is);
/* Adds the bytes that the stream has carried. */
void egress_count_bytes(const struct stream *st, uint64_t *in, uint64_t *out);
/* Fills in a report of the session as it is now. */
void egress_session_report(const struct session *s, enum session_event event,
                           struct session_report *ret);
/* Whether a session still waits for a way, which it has not had for so long. A shell waits as long as its lease, for
 * laptops sleep; anything else might hold up others, as a database's transaction does. */
bool egress_still_waits(const struct session *s, uint64_t lost_ms);
/* Ends the session when nothing is open and nobody holds it. */
void egress_session_look(struct session *s);
/* Closes all streams of the session, which may be freed. `reason` is for the audit log, and `why` for the user. */
void egress_session_end(struct session *s, int rc, const char *reason, const char *why);
/* Refuses the stream if its client waits for an answer, and otherwise closes it. It is freed later. */
void egress_stream_end(struct stream *st, int rc, const char *why);
/* Makes a stream without a way and without a connection. */
struct stream *egress_stream_new(struct session *s, uint64_t number);

/* ssh.c: whether the lease still allows each account that sshd admitted on this stream, or why not. */
enum lease_cover ssh_server_cover(const struct stream *st, const struct lease_line *l,
                                  int64_t now_ms);

/* Keeps the first SSH key that a verified request of the session names. After a restart, the next request brings it again. */
void ssh_server_note_request(struct session *s, const struct access_request *rq, struct blob key);
/* Whether the lease lists the account that the stream has announced. */
bool ssh_login_is_granted(const struct stream *st);
/* Whether the lease lists +me, and the stream has announced no other account that the client could have chosen. */
bool ssh_login_may_be_personal(const struct stream *st);
/* The accounts from which a client chooses. The personal account's name replaces +me, and other + names are omitted. */
struct blob ssh_offered_logins(const struct access *a, const struct config_lease *l,
                               const struct access_request *rq,
                               char memory[SSH_LOGINS_MAX_BYTES + 1]);
/* Starts to observe the login, if the stream has connected to an SSH server. */
void ssh_server_connected(struct stream *st);

/* stream_rights.c. The first two set st->rights, or write a message for the user. */
int stream_choose_groups(struct stream *st, const struct config_lease *l, struct errmsg *em);
int stream_choose_role(struct stream *st, const struct config_lease *l, struct blob wanted,
                       struct errmsg *em);
enum lease_cover stream_rights_cover(const struct stream *st, const struct lease_line *l,
                                     int64_t now_ms);
/* Returns the document {injects_credential, roles} for the client, which the caller frees. It is empty for other protocols. */
struct buf session_describe_login(const struct session *s, const struct config_lease *l);

/* stream_transcript.c. The first two return -ERR_RECORDED if the stream must be recorded and cannot be. */
int stream_transcript_open(struct stream *st, enum protocol_family family, struct errmsg *em);
int stream_transcript_flush(struct stream *st, struct errmsg *em);
/* Takes the observer, and shows it the bytes that have arrived already. Shortens `from_client` to what may pass. May end the duct. */
void stream_observe(struct stream *st, struct observer *observer, struct buf *from_client,
                    struct blob from_server);
/* Stores what was observed. Ends the stream and returns false if that is required and fails, or if `refusal` is not NULL. */
bool stream_may_pass(struct stream *st, const char *refusal);
bool stream_is_unreadable(const struct stream *st);
void stream_transcript_tick(struct stream *st);
void stream_transcript_close(struct stream *st);

/* database_summary.c */
struct recording_event;
/* From here on, the session's events count. */
void database_summary_begin(struct session *s);
void database_summary_count(struct database_summary *d, const struct recording_event *e);
/* d may be NULL. The report points into it. */
void database_summary_put(const struct database_summary *d, struct session_report *report);
void database_summary_restore(struct session *s, const struct session_report *saved);

/* login_audit.c */
/* Reports a granted database role when the session first uses it. */
void egress_audit_role(struct session *s, struct blob role);
/* Reports that a connection was refused. `reason` is static. */
void egress_audit_refusal(struct session *s, const char *reason);
/* Reports a request that was refused for a closed window. It frees a session that has nothing else. */
void egress_audit_unconfirmed(struct session *s, const struct access_request *rq);
/* Counts a connection that works, and reports it if one was refused before. */
void egress_audit_success(struct session *s);
/* The reason for the end of a session: its last failure if no connection has worked and nothing else has ended it. */
const char *egress_end_reason(const struct session *s);
/* Notes the addresses and the claimed account of a session that is not reported yet. */
void egress_note_client(struct session *s, const struct access_request *rq);

/* egress_check.c */
int egress_check_request(const struct way *w, const struct access_request *rq,
                         struct access_ask *ask, const struct config_lease *l, struct errmsg *em);
/* Refuses a request that the lease or the user's share does not allow now. s NULL: the session is new. */
int egress_check_terms(struct way *w, const struct session *s, const struct access_request *rq,
                       const struct config_lease *l, struct errmsg *em);
/* Whether a new connection of a session lacks only a confirmation. If so, writes the message and its reason. The account may be empty. */
bool egress_is_unconfirmed(const struct config_lease *l, int64_t opened_at_ms, struct blob account,
                           int64_t now_ms, struct errmsg *em);
/* Calls lease_name_for with the node's configuration and limits. */
struct blob egress_name_for(const struct access *a, uint64_t unix_uid, struct blob account);
/* What the lease's grants are compared with. The account may be empty. */
struct lease_use egress_session_use(const struct session *s, struct blob account,
                                    int64_t connected_at_ms);
/* Whether the lease's terms still cover the session, or why not. */
enum lease_cover egress_session_cover(const struct session *s, const struct lease_line *l,
                                      int64_t now_ms);
/* The arguments of egress_session_end for a session or stream that is no longer covered. */
struct egress_ending {
    int rc;
    const char *reason, *why;
};
struct egress_ending egress_ending_of(const struct session *s, enum lease_cover cover);
/* Why a stream of a covered session must close, or NULL. */
const char *egress_stream_refusal(const struct stream *st, const struct lease_line *l,
                                  int64_t now_ms);
/* Ends the sessions and streams that their leases no longer cover. */
void egress_check_sessions(struct access *a);

/* pool/egress_pool.c */
/* The stream's refusal carries the fault. If the stream is open already, the entry node gets a notice. */
void egress_set_fault(struct stream *st, enum member_fault fault);
/* As egress_set_fault, and updates the node's status. MEMBER_FAULT_NONE: the connection works. */
void egress_note_outcome(struct stream *st, enum member_fault fault, const char *cause);
/* Refuses a database or Kubernetes stream that another member could record, if this node cannot. */
int egress_check_recording_space(struct stream *st, const struct config_lease *l,
                                 struct errmsg *em);
/* Whether the stream is tentative after its answer. */
bool egress_awaits_choice(const struct stream *st);
/* Whether to connect to the target before a `look` is answered. If so, the request becomes a stream with is_target_check. */
bool egress_admit_target_check(const struct access_request *rq, const struct config_lease *l);
/* Answers and ends such a stream, whose target has accepted the connection. */
void egress_pass_target_check(struct stream *st);
/* Handles a session whose hold has not returned within ACCESS_WAIT_MS. It may free the session. */
void egress_give_up_hold(struct session *s);
/* Call before a stream ends. */
void egress_abandon_tentative(struct stream *st);

/* ssh_account.c: reads the limits, connects to the helper, and sends the configuration unless the helper has it or is busy. */
void account_link_update(struct access *a);
/* What keeps the session's personal account closed. With a->helper, a later status may end SSH_OBSTACLE_HELPER_DOWN. */
enum ssh_obstacle personal_account_obstacle(const struct session *s, struct blob target);

/* egress_keep.c */
void egress_leave(struct access *a);
void egress_take(struct access *a);

/* dial.c: looks the target up, checks what it resolves to, connects; egress_dialled follows, at once when the target makes no sense. */
void egress_dial(struct stream *st, const struct config_lease *l);
/* st->dial may be NULL. egress_dialled does not follow. */
void egress_dial_cancel(struct stream *st);
void egress_dial_tick(struct stream *st, uint64_t now_ms);
void egress_dialled(struct stream *st, int rc, const char *detail);
/* Gives a connection to this host's sshd a source address of its own, so that sshd's penalties for it affect no user. */
void egress_bind_own_address(struct access *a, uv_tcp_t *tcp, const struct addr *to);
/* Both return zeros if the connection has failed. */
struct addr egress_peer_address(const uv_tcp_t *tcp);
uint16_t egress_local_port(const uv_tcp_t *tcp);

/* desk.c: st->tcp leads to a worker from here on, and on an error nowhere. secret: of the service; or empty */
int egress_desk(struct stream *st, struct blob secret, struct errmsg *em);

/* The client hears that the stream is open, or why not. */
void egress_opened(struct stream *st, int rc, const char *detail);

/* signing.c: where the resource has a secret that this node can use, it signs in in the person's place, between the
 * connection and egress_opened. It adds a web application's identity headers in the same way. */
void egress_signing_new(struct stream *st, const struct config_lease *l, struct blob web_host);
/* With the result of dialling. If rc is 0, st->tcp is connected. */
void egress_sign_in(struct stream *st, int rc, const char *detail);
void egress_sign_in_heard(struct stream *st); /* something came from the client */
void egress_sign_in_tick(struct stream *st, uint64_t now_ms);
bool egress_is_opening(const struct stream *st); /* its client has no answer yet */
/* Whether the node has yet to send the service anything in the client's name. */
bool egress_awaits_request(const struct stream *st);
/* The resource's protocol while the node answers the client's login with a secret; otherwise empty. st may be NULL. */
struct blob egress_injected_protocol(const struct stream *st);
void egress_sign_in_cancel(struct stream *st);

#endif
