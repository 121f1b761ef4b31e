#include "base/net/forwarded.h"

#include "base/os/socket.h"

#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, forwarded) all = LIST_HEAD_INITIALIZER(all);

void forwarded_add(struct forwarded *f, int fd, const struct addr *client)
{
    *f = (struct forwarded){.socket = {.len = sizeof f->socket.ss}, .client = *client};
    f->listed = os_getsockname(fd, &f->socket.ss, &f->socket.len) == 0;
    if (f->listed) {
        CHECK(pthread_mutex_lock(&lock) == 0);
        LIST_INSERT_HEAD(&all, f, link);
        CHECK(pthread_mutex_unlock(&lock) == 0);
    }
}

void forwarded_remove(struct forwarded *f)
{
    if (f->listed) {
        CHECK(pthread_mutex_lock(&lock) == 0);
        LIST_REMOVE(f, link);
        CHECK(pthread_mutex_unlock(&lock) == 0);
        f->listed = false;
    }
}

bool forwarded_has_any(void)
{
    CHECK(pthread_mutex_lock(&lock) == 0);
    const bool any = !LIST_EMPTY(&all);
    CHECK(pthread_mutex_unlock(&lock) == 0);
    return any;
}

void forwarded_resolve(struct addr *address)
{
    const struct forwarded *f;
    CHECK(pthread_mutex_lock(&lock) == 0);
    LIST_FOREACH(f, &all, link)
    {
        if (addr_equal(&f->socket, address)) {
            *address = f->client;
            break;
        }
    }
    CHECK(pthread_mutex_unlock(&lock) == 0);
}
