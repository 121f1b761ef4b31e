#include "net_helper/gateway/parse.h"

#include "net_helper/request.h"
#include "wire/messages/gateway_host.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define BASE64 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
#define KEY_DIGITS 43
#define SHORTEST_PREFIX 16
#define LONGEST_PREFIX 23

static bool parse_address(const char *text, uint32_t *ret)
{
    struct in_addr address;
    if (text == NULL || inet_pton(AF_INET, text, &address) != 1) {
        return false;
    }
    *ret = ntohl(address.s_addr);
    return true;
}

static bool contains(struct cidr network, uint32_t address)
{
    return (network.base ^ address) >> (32 - network.len) == 0;
}

static bool parse_network(char **text, struct cidr *ret)
{
    const char *address = strsep(text, "/");
    const char *length = strsep(text, " ");
    return length != NULL && parse_address(address, &ret->base) &&
           request_number(length, LONGEST_PREFIX, &ret->len) && ret->len >= SHORTEST_PREFIX &&
           (ret->base & (UINT32_MAX >> ret->len)) == 0;
}

static bool parse_port(char **text, unsigned *ret)
{
    const char *word = strsep(text, " ");
    return word != NULL && request_number(word, UINT16_MAX, ret) && *ret >= GATEWAY_FIRST_PORT;
}

bool gateway_parse_settings(char *text, struct gateway_settings *ret)
{
    struct gateway_settings s;
    if (!parse_network(&text, &s.devices) || !parse_network(&text, &s.services) ||
        !parse_port(&text, &s.port) || !parse_port(&text, &s.listener_port) || text != NULL ||
        contains(s.devices, s.services.base) || contains(s.services, s.devices.base)) {
        return false;
    }
    *ret = s;
    return true;
}

static bool is_key(const char *text)
{
    return text != NULL && strspn(text, BASE64) == KEY_DIGITS &&
           strcmp(text + KEY_DIGITS, "=") == 0;
}

bool gateway_parse_peers(char *text, const struct gateway_settings *settings, char *ret_conf,
                         size_t size)
{
    const char *private_key = strsep(&text, "\n");
    if (!is_key(private_key)) {
        return false;
    }
    size_t used = (size_t)snprintf(ret_conf, size,
                                   "[Interface]\nPrivateKey = %s\nListenPort = %u\n", private_key,
                                   settings->port);
    for (unsigned count = 0; text != NULL && text[0] != '\0' && used < size; count++) {
        uint32_t address = 0;
        char *line = strsep(&text, "\n");
        const char *key = strsep(&line, " ");
        if (count == GATEWAY_PEERS_MAX || !is_key(key) || !parse_address(line, &address) ||
            !contains(settings->devices, address)) {
            return false;
        }
        used += (size_t)snprintf(ret_conf + used, size - used,
                                 "[Peer]\nPublicKey = %s\nAllowedIPs = %s/32, " GATEWAY_IPV6_PREFIX
                                 "%x:%x/128\n",
                                 key, line, address >> 16, address & UINT16_MAX);
    }
    return used < size;
}
