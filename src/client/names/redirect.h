/* The user's side of the nftables rules of `rap-net --names`. The rules redirect the user's DNS queries for NAME.rap to
 * two UDP sockets, and the user's connections to all services to one listener. */
#ifndef RAP_CLIENT_NAMES_REDIRECT_H
#define RAP_CLIENT_NAMES_REDIRECT_H

#include "base/buf.h"
#include "wire/service_names.h"

#include <uv.h>

struct redirect_sockets {
    int rules;
    int fds[NAMES_SOCKETS]; /* -1: the host lacks this family */
};

/* Takes over this user's sockets. Queries wait in them from now on. -ERR_NOT_FOUND: the host has no such rules.
 * -ERR_UNREACHABLE: rap-net is restarting, or refused. */
int redirect_connect(struct redirect_sockets *ret);

enum lookup_result { LOOKUP_FOUND, LOOKUP_NOT_FOUND, LOOKUP_FAILED, LOOKUP_PENDING };

/* Addresses are in host byte order. */
struct redirect_callbacks {
    /* Called before a query is read. False leaves the query to this process's successor. */
    bool (*may_read)(void *data);
    /* The name lacks ".rap". LOOKUP_PENDING keeps the query until redirect_answer_pending. */
    enum lookup_result (*lookup)(void *data, const char *name, uint64_t came_ms, uint32_t *ret);
    /* Returns false, and leaves the stream to the caller, if no service has this address and port. */
    bool (*connection)(void *data, uint32_t address, uint16_t port, uv_stream_t *client);
    /* rap-net exited, or another process of the user took over. */
    void (*lost)(void *data);
};

struct redirect;
/* Takes ownership of the sockets. */
struct redirect *redirect_open(uv_loop_t *loop, const struct redirect_sockets *sockets,
                               const struct redirect_callbacks *callbacks, void *data);

/* Adds a service to a list for redirect_set. Port 0 only keeps the address from reaching this host. */
void redirect_add_service(struct buf *list, uint32_t address, uint16_t port);
/* Blocks until the rules match the list. Returns false if they do not. */
bool redirect_set(struct redirect *r, struct blob list);

/* Repeats the pending lookups. */
void redirect_answer_pending(struct redirect *r);
/* Without a successor, the user's queries get NXDOMAIN at once. The memory is freed on a later turn of the loop. */
void redirect_close(struct redirect *r, bool has_successor);

#endif
