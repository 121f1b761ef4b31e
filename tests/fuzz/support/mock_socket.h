/* A mock's end of a non-blocking socket pair. It starts zeroed, and all functions accept a closed one. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_MOCK_SOCKET_H
#define RAP_TESTS_FUZZ_SUPPORT_MOCK_SOCKET_H

#include "base/base.h"

struct mock_socket {
    int fd;
    bool is_open, is_stalled;
};

/* Replaces the connection, and returns the component's end. */
int mock_socket_pair(struct mock_socket *s, int type);
void mock_socket_send(const struct mock_socket *s, struct blob bytes);
/* Returns false if nothing has arrived. The bytes are valid until the next call. */
bool mock_socket_receive(const struct mock_socket *s, struct blob *ret);
void mock_socket_close(struct mock_socket *s);

#endif
