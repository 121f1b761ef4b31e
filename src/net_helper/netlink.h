/* Requests to the kernel whose answers have several messages. */
#ifndef RAP_NET_NETLINK_H
#define RAP_NET_NETLINK_H

#include <libmnl/libmnl.h>

union netlink_request {
    struct nlmsghdr header;
    char bytes[2048];
};

/* Starts a request, and returns its zeroed family header. Without NLM_F_DUMP, it asks for an acknowledgement. */
void *netlink_begin(union netlink_request *request, uint16_t type, uint16_t flags,
                    size_t header_size);
/* Calls `reply`, which may be NULL, for each message of the answer. Each call has its own socket, so `reply` may send
 * requests too. Returns 0 or a negative errno. */
int netlink_send(int protocol, union netlink_request *request, mnl_cb_t reply, void *data);

/* Returns NULL if the message has no such attribute. */
const struct nlattr *netlink_attribute(const struct nlmsghdr *message, size_t header_size,
                                       uint16_t type);
/* The value of an attribute of one or four bytes, or 0 for NULL. */
uint32_t netlink_number(const struct nlattr *attribute);
/* Copies an attribute of 16 bytes. Leaves `out` unchanged for NULL or another size. */
void netlink_address6(const struct nlattr *attribute, uint8_t out[16]);

#endif
