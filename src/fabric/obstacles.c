#include "fabric/fabric_impl.h"

#include "base/log.h"
#include "base/os/local_network.h"

#include <errno.h>

#define DENIAL_LOG_EVERY_NS (600000 * NS_PER_MS)

static void log_denial(struct fabric *f)
{
    struct obstacles *o = &f->obstacles;
    char address[ADDR_TEXT_MAX];
    if (o->denial_logged_ns == 0 || f->now_ns - o->denial_logged_ns >= DENIAL_LOG_EVERY_NS) {
        o->denial_logged_ns = f->now_ns;
        addr_format(&o->denied, address);
        log_warn(LOG_FABRIC, "cannot send to a host on the local network", "address=%s next=\"%s\"",
                 address, LOCAL_NETWORK_ADVICE);
    }
}

void obstacles_note_send_error(struct fabric *f, const struct addr *to, int error)
{
    struct addr plain = *to;
    endpoint_unmap(&plain);
    if (OS_HAS_LOCAL_NETWORK_PRIVACY && error == EHOSTUNREACH &&
        !addr_equal(&plain, &f->obstacles.denied) && os_local_network_contains(&plain.ss)) {
        f->obstacles.denied = plain;
        log_denial(f);
    }
}

bool fabric_local_network_is_denied(struct fabric *f, struct addr *ret)
{
    struct addr *denied = &f->obstacles.denied;
    if (OS_HAS_LOCAL_NETWORK_PRIVACY && denied->len > 0 &&
        os_local_network_is_denied(&denied->ss, denied->len)) {
        *ret = *denied;
        return true;
    }
    *denied = (struct addr){.len = 0};
    return false;
}
