#include "base/net/interface.h"

#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct link_message {
    struct nlmsghdr header;
    struct ifinfomsg link;
    struct rtattr attribute;
    char name[IF_NAMESIZE];
};

static unsigned request_index(int fd, const char *name, size_t length)
{
    struct link_message m = {
        .header = {.nlmsg_len = sizeof m, .nlmsg_type = RTM_GETLINK, .nlmsg_flags = NLM_F_REQUEST},
        .attribute = {.rta_len = RTA_LENGTH(sizeof m.name), .rta_type = IFLA_IFNAME}};
    memcpy(m.name, name, length);
    /* The kernel answers before send returns. Only the start of the answer is needed. */
    if (send(fd, &m, sizeof m, 0) < 0 || recv(fd, &m, sizeof m, MSG_DONTWAIT) != sizeof m) {
        return 0;
    }
    return m.header.nlmsg_type == RTM_NEWLINK ? (unsigned)m.link.ifi_index : 0;
}

unsigned interface_index(const char *name)
{
    const size_t length = strlen(name);
    if (length == 0 || length >= IF_NAMESIZE) {
        return 0;
    }
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0) {
        return 0;
    }
    const unsigned index = request_index(fd, name, length);
    (void)close(fd);
    return index;
}

bool interface_zone_is_absent(const char *host)
{
    const char *percent = strchr(host, '%');
    if (percent == NULL) {
        return false;
    }
    const char *zone = percent + 1;
    const bool is_index = zone[strspn(zone, "0123456789")] == '\0';
    return !is_index && interface_index(zone) == 0;
}
