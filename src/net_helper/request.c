#include "net_helper/request.h"

#include <stdlib.h>
#include <string.h>

#define DIGITS_MAX 9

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
