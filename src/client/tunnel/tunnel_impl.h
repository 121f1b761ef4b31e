/* The state of a tunnel, which the files tunnel*.c share. */
#ifndef RAP_CLIENT_TUNNEL_TUNNEL_IMPL_H
#define RAP_CLIENT_TUNNEL_TUNNEL_IMPL_H

#include "client/tls/local_ca.h"
#include "client/tunnel/lending.h"
#include "client/tunnel/tunnel.h"
#include "wire/messages/ssh_login.h"
#include "wire/protocol.h"

#include <sys/queue.h>

struct talk;
struct line { /* one connection to the node */
    struct frame_pipe pipe;
    struct talk *talk;
};

struct talk {
    struct tunnel *t;
    uint64_t number;   /* of the stream */
    struct line *line; /* NULL: none now */
    bool answered;     /* on this pipe */
    bool was_open;     /* an answer said so, once */
    bool woke;         /* the node of this computer, and has no answer since */
    bool at_once;      /* the next try */
    bool reads_end;    /* this try of the renewal only reads the lease's end */
    struct uuid egress;
    uv_timer_t again;
    uint64_t lost_ms, pause_ms;
    struct duct duct;
    struct lending lending;
    struct talk_tls *tls; /* NULL: the client is offered no TLS */
    struct tunnel_stream s;
    bool over;
    int rc;
    char detail[384];
    unsigned handles; /* that still close: the timer, the duct, lines */
    LIST_ENTRY(talk) link;
};
LIST_HEAD(talk_list, talk);

struct tunnel {
    struct tunnel_config cfg;
    char resource[RESOURCE_TEXT_MAX + 1];
    char data_dir[4096];
    struct uuid session_id, lease_id;
    char organization[ORGANIZATION_MAX_BYTES + 1];
    struct uuid recording;
    bool record_tried;
    char protocol[PROTOCOL_MAX_BYTES + 1];
    bool injects_credential, offers_tls;
    char roles[SSH_LOGINS_MAX_BYTES + 1];
    bool needs_role; /* no grant allows the database's default role */
    char web_host[WEB_PUBLIC_HOST_MAX + 1];
    struct buf web_settings;
    bool unconfirmed;       /* the last answer was a refusal with ACCESS_REASON_UNCONFIRMED */
    int64_t reuse_until_ms; /* 0: no confirmation window applies */
    struct tls_identity *tls_identity; /* NULL until a client begins a handshake */
    char leased_network[VPN_NETWORK_MAX_BYTES + 1];
    char leased_network6[IP6_PREFIX_TEXT_MAX];
    struct split_dns_parts leased_dns;
    int64_t expires_at_ms, renew_at_ms; /* wall clock, of the lease; 0: there is none yet */
    uint64_t next;
    uint64_t received; /* by streams that are over */
    struct talk_list talks;
    struct duct_account account;
    bool closing, told;
    bool reported_lost; /* the last call of cfg.way said that the path is down */
    bool reported_unconfirmed;
    unsigned calling; /* a callback of the caller's, who may close us there */
};

/* tunnel_tls.c */
/* The protocol in which clients are offered TLS after this answer, or FAMILY_OTHER. */
enum protocol_family tunnel_tls_family(const struct tunnel *t, const struct access_answer *answer);
/* Call it with the answer that opens the stream, before anything is read from the client. */
void talk_offer_tls(struct talk *k, const struct access_answer *answer);
/* Call it when the duct has ended. */
void talk_end_tls(struct talk *k);

/* tunnel_observe.c */
void talk_observe(struct talk *k);
void talk_observe_answer(struct talk *k, struct blob detail);
void talk_stop_observing(struct talk *k);

#endif
