/* The far ends of a component's connections, which a script controls. The script opens the clients. The connections
 * that the component opens become SERVER, SERVER + 1 and so on.
 *
 * Peer N reports what it receives as "N< BYTES", and the end of its input as "N ended". A closed peer ignores all calls. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_WEB_PEER_H
#define RAP_TESTS_FUZZ_SUPPORT_WEB_PEER_H

#include "wire/http/http1.h"
#include "wire/http/websocket.h"

#define SERVER 8
#define PEER_SLOTS 16

/* Takes fd, which may be -1, and closes the peer's previous connection. */
void peer_open(unsigned id, int fd);

typedef void peer_check_fn(const struct http1_head *request);
/* Takes fd and returns the peer's id. `check` gets the first request, and may be NULL. */
unsigned peer_open_server(int fd, peer_check_fn *check);

/* Begins a handshake as a client, and encrypts all further data. With `tunnelled`, WebSocket frames carry the records. */
void peer_start_tls(unsigned id, const char *server_name, bool tunnelled);
void peer_send(unsigned id, struct blob bytes);
void peer_send_frame(unsigned id, enum websocket_kind kind, struct blob payload);
/* A stalled peer does not read. */
void peer_stall(unsigned id, bool stalled);
void peer_shut_down(unsigned id);
void peer_close(unsigned id);
bool peer_is_open(unsigned id);

/* Sends and receives without waiting. Returns whether anything moved. */
bool peers_move(void);
void peers_reset(void);

#endif
