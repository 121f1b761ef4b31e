/* The quotas that the entry node applies to its clients. */
#include "agent/access/entry_impl.h"

#include "agent/access/quota.h"

int entry_check_host_quota(const struct client *c, struct errmsg *em)
{
    const struct client *o;
    struct quota q = {.limit = c->connection ? HOST_CONNECTIONS_MAX : CLIENTS_MAX,
                      .what = c->connection ? "connections from this host"
                                            : "client connections to the local node"};
    LIST_FOREACH(o, &c->a->clients, entry_)
    {
        const bool counts = o != c && (!c->connection || (o->connection && o->state != CL_ENDED));
        q.used += counts;
        q.mine += counts && o->uid == c->uid;
    }
    return quota_check(&q, em);
}

int entry_check_node_quota(const struct client *c, const struct uuid *egress, struct errmsg *em)
{
    const struct client *o;
    struct quota q = {.limit = TO_ONE_NODE_MAX,
                      .what = c->connection ? "connections from this host to the serving node"
                                            : "sessions from this host to the serving node"};
    LIST_FOREACH(o, &c->a->clients, entry_)
    {
        const bool counts = o != c && o->connection == c->connection &&
                            (o->stream != NULL ? uuid_equal(&o->egress, egress)
                                               : entry_attempts_use(o, egress));
        q.used += counts;
        q.mine += counts && strcmp(o->login, c->login) == 0;
    }
    return quota_check(&q, em);
}
