#include "net_helper/request.h"

#include <stdlib.h>
#include <string.h>

#define DIGITS_MAX 9
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789._-"

bool request_number(const char *text, unsigned max, unsigned *ret)
{
    const size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > DIGITS_MAX || text[digits] != '\0') {
        return false;
    }
    const unsigned long value = strtoul(text, NULL, 10);
    if (value > max) {
        return false;
    }
    *ret = (unsigned)value;
    return true;
}

static bool is_allowed_line(const char *line)
{
    static const char *const starts[] = {"[Interface]",
                                         "[Peer]",
                                         "PrivateKey = ",
                                         "ListenPort = ",
                                         "PublicKey = ",
                                         "PresharedKey = ",
                                         "AllowedIPs = ",
                                         "Endpoint = ",
                                         "PersistentKeepalive = ",
                                         "#"};
    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++) {
        if (strncmp(line, starts[i], strlen(starts[i])) == 0) {
            return true;
        }
    }
    return line[0] == '\n';
}

bool request_wireguard_is_allowed(const char *conf)
{
    while (*conf != '\0') {
        if (!is_allowed_line(conf)) {
            return false;
        }
        conf += strcspn(conf, "\n");
        conf += *conf == '\n';
    }
    return true;
}

bool request_kill_switch(const char *text, struct kill_switch_settings *ret)
{
    struct kill_switch_settings s = {.priority = 0};
    const size_t len = strspn(text, NAME_CHARACTERS "/");
    /* The priority 0 would exempt every socket. */
    if (len == 0 || len >= sizeof s.resource || text[len] != ' ' || text[len + 1] < '1' ||
        text[len + 1] > '7' || (text[len + 2] != ' ' && text[len + 2] != '\0')) {
        return false;
    }
    const char *names = text + len + 2 + (text[len + 2] == ' ');
    const size_t names_len = strspn(names, NAME_CHARACTERS " ");
    if (names[names_len] != '\0' || names_len >= sizeof s.names) {
        return false;
    }
    memcpy(s.resource, text, len);
    s.priority = (unsigned)(text[len + 1] - '0');
    memcpy(s.names, names, names_len);
    *ret = s;
    return true;
}
