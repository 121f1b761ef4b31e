#include "fabric/fabric_impl.h"

#include "base/log.h"
#include "base/os/local_network.h"

#include <errno.h>

#define SILENCE_COUNTS_NS (300000 * NS_PER_MS)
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

void obstacles_note_silent_peer(struct fabric *f, const struct uuid *id)
{
    f->obstacles.silent_peer = *id;
    f->obstacles.silent_ns = f->now_ns;
}

void obstacles_note_session(const struct session *ss)
{
    struct uuid *silent = &ss->f->obstacles.silent_peer;
    if (ss->path.relayed || uuid_equal(silent, &ss->who.identity.node_id)) {
        *silent = UUID_NIL;
    }
}

bool fabric_relayed_dials_fail(const struct fabric *f)
{
    return !uuid_is_nil(&f->obstacles.silent_peer) &&
           f->now_ns - f->obstacles.silent_ns < SILENCE_COUNTS_NS;
}

bool fabric_relay_self_test(const struct fabric *f)
{
    struct addr relayed;
    path_virtual(&f->node_id, 0, &relayed);
    return path_is_virtual(&relayed.ss) && !path_is_virtual(&f->ep.bound.ss);
}
