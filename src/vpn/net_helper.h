/* rap-net (src/net_helper/), a small program with one capability, makes the devices, routes and firewall rules that this
 * host needs. It hands over the descriptor of a TUN device. All that it made for a connection ends with that
 * connection. */
#ifndef RAP_BASE_NET_HELPER_H
#define RAP_BASE_NET_HELPER_H

#include "base/err.h"

/* Before the first answer, systemd must start rap-net, and the kernel may have to load modules. A node retries, and
 * each attempt starts another service, so a node that gave up early would overload a slow host further. */
#define NET_HELPER_CLIENT_WAIT_S 30
#define NET_HELPER_NODE_WAIT_S 120

/* RAP_NET_SOCKET, or the path where systemd listens for rap-net. */
const char *net_helper_path(void);
/* Returns a connection, or an error whose text says what to do. */
int net_helper_open(struct errmsg *em);
/* The same, with another time limit than NET_HELPER_CLIENT_WAIT_S. */
int net_helper_open_with_limit(int wait_s, struct errmsg *em);
/* Sends a request and waits for the answer within the connection's limit. ret gets the answer's text, the device's
 * name for instance; ret_fd the descriptor that came with it, and may be NULL. */
int net_helper_ask(int fd, const char *what, int *ret_fd, char *ret, size_t size,
                   struct errmsg *em);
/* Like net_helper_ask, for a connection that a loop has made non-blocking. Waits for 10 seconds at most. */
int net_helper_request(int fd, const char *what, struct errmsg *em);
/* Sends a message that is not answered. -ERR_CLOSED: rap-net is gone, and with it all that it made. The message is
 * dropped if the queue is full, so the caller must repeat it periodically. */
int net_helper_say(int fd, const char *what);
/* Like net_helper_say, but returns -ERR_TIMEOUT if the queue is full. */
int net_helper_send(int fd, const char *what);
/* Returns the size of the messages that rap-net has not read yet, including the kernel's overhead. */
int net_helper_unread_bytes(int fd);
/* For a loop, which must not wait: net_helper_try connects, sends the request and returns the connection. Then the
 * loop calls net_helper_answer until it returns 1 or an error: rap-net may begin late on a busy host. */
int net_helper_try(const char *what, struct errmsg *em);
int net_helper_answer(int fd, int *ret_fd, char *ret, size_t size, struct errmsg *em);
/* Reads what rap-net reports by itself: 1, with a text that says what is wrong; 0: nothing; -ERR_CLOSED. */
int net_helper_heard(int fd, char *ret, size_t size);

#endif
