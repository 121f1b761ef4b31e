/* What the commands of people who use services share: this host's node, and who they are to its cluster. */
#ifndef RAP_ADMIN_CLI_USE_H
#define RAP_ADMIN_CLI_USE_H

#include "admin/cli/cli_util.h"
#include "client/daemon/ask.h"
#include "client/login/device.h"
#include "package/join_state.h"

#define USE_TIMEOUT_MS 20000

struct use {
    struct uuid cluster_id, node_id;
    char cluster_name[NAME_MAX_BYTES + 1];
    char node_name[NAME_MAX_BYTES + 1];
    struct device device; /* without a key: nobody is logged in */
    uint32_t timeout_ms;
};

/* Each returns an exit code, and has said what went wrong. */
int use_hello(struct cli *c, struct use *u);
void use_fini(struct use *u);
/* doc is the answer to GET /v1/person. Appends the remaining pages of its resources. Returns 0 or an error. */
int use_complete_person(struct cli *c, struct buf *doc);
/* Who is logged in, and what they may use: {login, device, resources[]}, a view into raw. */
int use_whoami(struct cli *c, struct use *u, struct buf *raw, struct blob *ret_doc);
/* A resource as it was typed: letter case does not matter. Too long a one stays as it is. */
const char *use_name(const char *typed, char buf[RESOURCE_TEXT_MAX + 1]);
/* Prints the resources of a whoami document that match the filters of `rap ls`. JSON has the rest of the document too. */
void use_show_resources(struct cli *c, struct blob doc);
int use_refused(struct cli *c, const struct access_answer *a);
int use_failed(struct cli *c, int rc, const char *detail);
/* Reports why one of many connections has ended, because its program sees only a closed socket.
 * tunnel_config.unconfirmed reports a closed confirmation window instead. */
void use_connection_ended(struct cli *c, const char *resource, int rc, const char *detail);

/* --- cli_local_names.c --- */
/* Ends the service names of a login that was just removed. */
void use_names_logged_out(void);
/* Whether the service names also resolve for static programs, such as kubectl, which do not load the NSS module. */
bool use_names_resolve_by_dns(void);
/* A check of `rap doctor`. Reports what keeps the user's service names from resolving, or leads them to this host. */
void use_names_check(struct cli *c, void (*found)(void *data, const struct cli_check *check),
                     void *data);

/* --- cli_with.c: `rap connect db1 -- psql`, `rap desktop` --- */
/* A program with a port that leads to the service. */
struct with_port {
    const char *resource;
    char *const *argv; /* {host} and {port} are filled in */
    const char *note;  /* said once it runs; NULL: nothing */
    bool has_window;   /* Ctrl-C ends it; a program of the terminal hears that itself */
    bool hands_over;   /* it may hand over to a window that runs already, and end */
    const void *data;
    /* The exit code that follows from the program's. connected: it came to the port; received: bytes of the service. */
    int (*exited)(struct cli *c, const void *data, int status, bool connected, uint64_t received);
};
/* Returns when the program has ended, or the way to the service: then the program is ended. Exit code. */
int use_with_port(struct cli *c, const struct use *u, const struct with_port *w);

/* --- cli_context.c: people who administer from afar --- */
/* A one-time code as the cluster knows it: by its hash or, where only people decide, by that of its key. */
struct shown_code {
    uint8_t hash[PKI_HASH_BYTES], key_hash[PKI_HASH_BYTES], public_key[PKI_KEY_BYTES];
    struct pki_key *key;
};
/* The code was read; the device is bound to its person over HTTPS. */
int context_login(struct cli *c, const char *url, const struct shown_code *code);
int context_whoami(struct cli *c);
/* Begins a login from afar: c->remote, with a new key. url NULL: an address follows. */
int context_begin(struct cli *c, const char *url);
/* Once the cluster is known: what the context is called. */
int context_name(struct cli *c);
int context_post(struct cli *c, const char *path, struct util_body *body, struct buf *doc);
/* The device belongs to somebody. again: what to do when its key cannot be kept. */
int context_logged_in(struct cli *c, struct blob answer, const char *again);
void context_device_name(char out[TEXT_NAME_MAX + 1]);

/* --- cli_logout.c: revoke the device whose key a new login has overwritten. A failure is only a warning. --- */
/* Of the context in c->remote. Frees the key. */
void logout_replaced_context(struct cli *c, struct pki_key *old_key);
/* Of the login at this host's node. */
void logout_replaced_host_login(struct cli *c, const struct use *old);

/* --- cli_computer.c: a person's own computer, where no administrator made the host a node --- */
/* To be called before a command uses services. Makes c->data_dir that of the node that leads to them, and sees to it
 * that the node runs. Changes nothing where the host itself is a node. Exit code. */
int computer_begin(struct cli *c);
/* As computer_begin, for a command that only looks at this computer: nothing happens unless the person's node has
 * joined. Waits a moment until that node has met somebody. Exit code. */
int computer_look(struct cli *c);
/* The fingerprint of the node through which this user connects, even if another node answers the command. False: there is none. */
bool computer_fingerprint(struct cli *c, char ret[TEXT_FINGERPRINT_MAX]);
/* Returns NULL unless the user has logged in, and the join of this device began but did not finish. */
const struct join_report *computer_unfinished_join(struct cli *c);
#define COMPUTER_JOIN_ADVICE "check that UDP or the HTTPS fallback can reach an authority; the next `rap connect` or `rap ssh` tries again"
/* Whether the packaged node, or that of the data directory, has a socket for people's programs. */
bool computer_host_is_node(const struct cli *c);
/* c->remote is a cluster that somebody logged in to: its computer is a node of it from now on. Exit code. */
int computer_join(struct cli *c);
/* As computer_join, after a login, which may be a repeated one: a node that the person already has in that cluster
 * stays, with what is open. */
int computer_logged_in(struct cli *c);
/* The key of the person whose node this is: several may be logged in to one cluster. */
int computer_device(const char *data_dir, const struct uuid *cluster_id, struct device *ret,
                    struct errmsg *em);

/* --- cli_sign_in.c: `rap login [URL] --user NAME` --- */
int sign_in(struct cli *c);
/* After context_begin: verifies the server by the root with this fingerprint, or if it is NULL by a context of the same cluster.
 * `source` tells the user where the fingerprint was given. Exit code. */
int context_meet(struct cli *c, const char *fingerprint, const char *source);
/* `rap login [URL] --provider NAME` */
int sign_in_by_provider(struct cli *c);
/* --join: who is logged in already signs in by it, too. */
int join_provider(struct cli *c);

#endif
