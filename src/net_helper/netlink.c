#include "net_helper/netlink.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#define ANSWER_BYTES 32768

void *netlink_begin(union netlink_request *request, uint16_t type, uint16_t flags,
                    size_t header_size)
{
    *request = (union netlink_request){.bytes = {0}};
    struct nlmsghdr *h = mnl_nlmsg_put_header(request->bytes);
    h->nlmsg_type = type;
    h->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags | (flags == NLM_F_DUMP ? 0 : NLM_F_ACK));
    return mnl_nlmsg_put_extra_header(h, header_size);
}

int netlink_send(int protocol, union netlink_request *request, mnl_cb_t reply, void *data)
{
    _Alignas(struct nlmsghdr) char answer[ANSWER_BYTES];
    struct mnl_socket *s = mnl_socket_open2(protocol, SOCK_CLOEXEC);
    if (s == NULL) {
        return -errno;
    }
    int state = mnl_socket_sendto(s, request, request->header.nlmsg_len) < 0 ? MNL_CB_ERROR
                                                                             : MNL_CB_OK;
    while (state == MNL_CB_OK) {
        const ssize_t n = mnl_socket_recvfrom(s, answer, sizeof answer);
        state = n < 0 ? MNL_CB_ERROR : mnl_cb_run(answer, (size_t)n, 0, 0, reply, data);
    }
    const int rc = state == MNL_CB_ERROR ? -errno : 0;
    (void)mnl_socket_close(s);
    return rc;
}

const struct nlattr *netlink_attribute(const struct nlmsghdr *message, size_t header_size,
                                       uint16_t type)
{
    const char *end = mnl_nlmsg_get_payload_tail(message);
    for (const struct nlattr *a = mnl_nlmsg_get_payload_offset(message, header_size);
         mnl_attr_ok(a, (int)(end - (const char *)a)); a = mnl_attr_next(a)) {
        if (mnl_attr_get_type(a) == type) {
            return a;
        }
    }
    return NULL;
}

uint32_t netlink_number(const struct nlattr *attribute)
{
    const uint16_t size = attribute == NULL ? 0 : mnl_attr_get_payload_len(attribute);
    if (size == sizeof(uint32_t)) {
        return mnl_attr_get_u32(attribute);
    }
    return size == 1 ? mnl_attr_get_u8(attribute) : 0;
}

void netlink_address6(const struct nlattr *attribute, uint8_t out[16])
{
    if (attribute != NULL && mnl_attr_get_payload_len(attribute) == 16) {
        memcpy(out, mnl_attr_get_payload(attribute), 16);
    }
}
