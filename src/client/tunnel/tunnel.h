/* A session at a resource: any number of streams through this host's node, each between something local and the
 * service. When the node restarts or the network goes, streams wait for another way and go on where they were. */
#ifndef RAP_ADMIN_USE_TUNNEL_H
#define RAP_ADMIN_USE_TUNNEL_H

#include "client/login/device.h"
#include "stream/duct.h"

struct tunnel;

struct tunnel_config {
    uv_loop_t *loop;
    const char *data_dir;
    /* For a process that cannot reach data_dir: returns a connection to the node, or an error. May be NULL. */
    int (*connect)(void);
    const struct device *device; /* without a key: in the name of this host */
    struct uuid node_id;         /* of this host */
    const char *resource;
    const char *web_host;  /* of the reverse proxy: the application's public HOST[:PORT]; or NULL */
    struct uuid egress;    /* the node behind which it is, of several that serve it; nil: any */
    struct blob ssh_key;   /* by which ssh will sign in at the other end; or empty */
    struct blob ssh_login; /* as whom; or empty: nobody said */
    /* Of the browser or WireGuard device that this node serves; or NULL. Each request reads the text again. */
    const char *client_address;
    bool patient; /* looks for a way as long as the lease lasts; else for five minutes */
    bool once;    /* the device signed once, and is away: no later end of the lease is asked for */
    bool desk;    /* a desktop, as the pictures of a worker (wire/messages/workspace_batch.h) */
    bool many;    /* the session is held open for streams to come; else it is its one stream */
    bool network; /* the stream is the way into a whole network, and not a program's */
    /* With `network`: the stream is not reopened for new DNS settings or a new IPv6 prefix. */
    bool ignores_settings;
    /* Clients of a database with an injected credential may use TLS, which ends in this process. Their streams need `opened`. */
    bool offers_tls;
    const char *context; /* for the certificate's name NAME.CONTEXT.rap; may be NULL */
    void *data;
    /* many: it is open (rc 0), or was refused. May be NULL. */
    void (*opened)(void *data, int rc, const char *detail, const struct uuid *lease_id);
    /* The session is over: refused, ended by somebody else, or its way was gone for too long; detail is for
     * people. Not after tunnel_close. With many, no stream is left. */
    void (*ended)(void *data, int rc, const char *detail, const struct uuid *lease_id);
    /* A stream has failed, and its local end is about to be closed. `ended` follows later. May be NULL. */
    void (*failing)(void *data, int rc, const char *detail);
    /* A stream was refused because the confirmation window has closed. Not called again until a stream has opened. May be NULL. */
    void (*unconfirmed)(void *data, const char *detail);
    /* Each time it answers: the node behind which the service is, of so many. May be NULL. */
    void (*at)(void *data, const struct uuid *node_id, uint64_t of);
    /* Called when the grant wants a recording; must: nothing is opened without one. Returns the recording's id, or nil
     * with the reason in em. The callback is NULL unless the terminal is one of the node's own. */
    struct uuid (*record)(void *data, bool must, struct errmsg *em);
    /* Called with false when the path is lost and with true when it is restored, in turns. A
     * connection that the service closes or resets is not a lost path. May be NULL. */
    void (*way)(void *data, bool up);
};

struct tunnel *tunnel_open(const struct tunnel_config *cfg);
/* Sees the bytes of a stream, and cannot change them. */
struct tunnel_observer {
    /* With the `detail` of the answer that opens the stream. Returns false to prevent all further calls. */
    bool (*opened)(struct tunnel_observer *o, struct blob detail);
    /* The client may send before the stream is open. */
    void (*from_client)(struct tunnel_observer *o, struct blob bytes);
    /* Returns as `opened` does. */
    bool (*from_server)(struct tunnel_observer *o, struct blob bytes);
    /* The client has closed its side, or the stream has ended. This is the last call. */
    void (*ended)(struct tunnel_observer *o);
};
/* in and out as duct_attach; the handles are closed by the tunnel, then free_handles(handles). ended: of this
 * stream, may be NULL. */
struct tunnel_stream {
    uv_stream_t *in, *out;  /* or NULL, and `opened` */
    struct duct_plug *plug; /* in place of them; the caller's until it has ended or is pulled */
    struct tunnel_observer *observer; /* may be NULL */
    /* For a visit, before `opened`: a socket to the site, which `opened` takes instead of setting any handle. */
    const int *socket;
    void *handles;
    void (*free_handles)(void *handles);
    void *data;
    void (*ended)(void *data, int rc, const char *detail);
    /* The service answered: sets in, out, handles and free_handles of s, and what goes out before all that is read
     * there, which is copied. A stream that is refused ends without it: its client is the caller's still. */
    void (*opened)(void *data, struct tunnel_stream *s, struct blob *ret_first);
};
void tunnel_add(struct tunnel *t, const struct tunnel_stream *s);
/* With many, once it is open: what is spoken there. */
const char *tunnel_protocol(const struct tunnel *t);
/* With many, once it is open: whether the serving node logs in to a database or a Kubernetes cluster for the user. */
bool tunnel_injects_credential(const struct tunnel *t);
/* With many, once it is open: whether database clients get TLS from this process. */
bool tunnel_offers_tls(const struct tunnel *t);
/* The database roles or Kubernetes groups that the user had at that time, separated by commas. */
const char *tunnel_roles(const struct tunnel *t);
/* The one database role that the user could log in with at that time, or NULL. */
const char *tunnel_only_role(const struct tunnel *t);
/* With web_host, once the tunnel is open: an encoded web_settings. Empty: the local node does not know the resource. */
struct blob tunnel_web_settings(const struct tunnel *t);
/* Once a stream is open: the subnet that the signed lease names, or "internet". "": it names none. */
const char *tunnel_leased_network(const struct tunnel *t);
/* The IPv6 prefix that the signed lease names, which may be different at each call of `at`. "": none. An exit node has 2000::/3. */
const char *tunnel_leased_network6(const struct tunnel *t);
/* Its DNS settings (wire/split_dns.h), which may be different at each call of `at`. */
const struct split_dns_parts *tunnel_leased_dns(const struct tunnel *t);
/* Whether the last answer was a refusal because a grant requires a confirmation. */
bool tunnel_needs_confirmation(const struct tunnel *t);
/* Whether a proxy may send a new request on a stream that it keeps. If not, it opens a new stream, for which the serving node checks
 * the confirmation window. */
bool tunnel_may_reuse_streams(const struct tunnel *t);
/* What the service has said so far, in bytes of all streams. */
uint64_t tunnel_received(const struct tunnel *t);
/* Asks for a later end of the lease at once, because the device's expiry has moved. Does nothing without a lease. */
void tunnel_renew_lease(struct tunnel *t);
/* Streams end; freed when all is closed. */
void tunnel_close(struct tunnel *t);

/* The organization of the resource once the tunnel is open; "" before that, and for the platform's resources. */
const char *tunnel_organization(const struct tunnel *t);

#endif
