#include "client/names/local_servers.h"

#include <netinet/tcp.h>
#include <stdio.h>

#define PORTS_LISTED_MAX 10
#define PORT_BIT(port) ((uint8_t)(1u << (port) % 8))

/* A row begins with "NUMBER: LOCAL-ADDRESS:PORT REMOTE-ADDRESS:PORT STATE", in hexadecimal. Marks the ports of the
 * listeners on all addresses, or else of those on one address. */
static void mark_ports(const char *table, bool wildcard, uint8_t *ports)
{
    char line[256], address[33], port[5], state[3];
    FILE *f = fopen(table, "re");
    if (f == NULL) {
        return;
    }
    while (fgets(line, sizeof line, f) != NULL) {
        if (sscanf(line, " %*[0-9]: %32[0-9A-F]:%4[0-9A-F] %*s %2s", address, port, state) == 3 &&
            strtoul(state, NULL, 16) == TCP_LISTEN &&
            (address[strspn(address, "0")] == '\0') == wildcard) {
            const unsigned long number = strtoul(port, NULL, 16);
            ports[number / 8] |= PORT_BIT(number);
        }
    }
    (void)fclose(f);
}

bool local_servers_find(struct local_servers *ret)
{
    uint8_t all4[(UINT16_MAX + 1) / 8] = {0}, one4[sizeof all4] = {0}, all6[sizeof all4] = {0};
    size_t count = 0, len = 0;
    mark_ports("/proc/net/tcp", true, all4);
    mark_ports("/proc/net/tcp", false, one4);
    mark_ports("/proc/net/tcp6", true, all6);
    for (unsigned port = 1; port <= UINT16_MAX && count <= PORTS_LISTED_MAX; port++) {
        if (((all4[port / 8] | (all6[port / 8] & ~one4[port / 8])) & PORT_BIT(port)) == 0) {
            continue;
        }
        char *end = ret->ports + len;
        const size_t room = sizeof ret->ports - len;
        ret->lowest_port = count == 0 ? (uint16_t)port : ret->lowest_port;
        len += (size_t)(count == PORTS_LISTED_MAX
                            ? snprintf(end, room, ", ...")
                            : snprintf(end, room, "%s%u", count == 0 ? "" : ", ", port));
        count++;
    }
    return count > 0;
}
