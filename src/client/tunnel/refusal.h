/* Refuses a local program's connection in the resource's own protocol, so that the program shows the cause. */
#ifndef RAP_CLIENT_TUNNEL_REFUSAL_H
#define RAP_CLIENT_TUNNEL_REFUSAL_H

#include "base/buf.h"

#include <uv.h>

/* Whether the protocol is PostgreSQL, MySQL, SSH or based on HTTP. */
bool refusal_can_explain(const char *protocol);
/* Takes over `client`, which is on the heap, and closes it within a few seconds. It is closed at once if the protocol has no
 * error message. */
void refusal_send(uv_stream_t *client, const char *protocol, int rc, const char *text);
/* Appends a whole HTTP response in plain text. */
void refusal_put_http(int rc, const char *text, struct buf *out);
/* Appends an SSH server's version line and a disconnect message. */
void refusal_put_ssh(int rc, const char *text, struct buf *out);

/* Whether the grant's confirmation window is closed. */
bool refusal_is_unconfirmed(const char *detail);
/* Adds what only the client knows to the command in such a text: the account, which may be empty, and --context unless the node in
 * data_dir is the default one. Any other text stays as it is. */
void refusal_complete_command(const char *data_dir, struct blob account, char *detail, size_t size);

#endif
