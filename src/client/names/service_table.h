/* The services that have a name on this host, indexed by ID and by address. A service stays in the table after its grant has
 * ended, because the grant may return and connections may still be open. */
#ifndef RAP_CLIENT_NAMES_SERVICE_TABLE_H
#define RAP_CLIENT_NAMES_SERVICE_TABLE_H

#include "base/table.h"
#include "client/names/clusters.h"
#include "client/names/door.h"
#include "wire/limits.h"

#include <sys/queue.h>

/* It is hashed as bytes, so it has no padding. */
struct service_key {
    const struct name_cluster *cluster;
    char id[40];
};

struct service {
    struct service_key key;
    struct names *n;
    struct name_cluster *cluster;
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char protocol[PROTOCOL_MAX_BYTES + 1];
    uint16_t port;
    bool self_service, looked_up;
    bool granted;     /* by the last answer */
    uint32_t address; /* in the nftables mode; 0: none */
    struct door door;
    char why[128];     /* why it has no address; "": no reason is known */
    char failure[416]; /* of the last connection, whose program saw only a reset; "": none */
    struct tunnel *tunnel;
    unsigned streams;
    uv_timer_t quiet; /* runs while the session has no stream */
    LIST_ENTRY(service) link;
    UT_hash_handle by_id, by_address;
};

/* A zeroed table is empty. */
struct service_table {
    LIST_HEAD(, service) all; /* in the order of their addition */
    struct service *last, *ids, *addresses;
    size_t count;
};

/* Reads one row of the whoami document's resources. */
void service_read(struct blob item, struct service *ret);
struct door_wish service_wish(const struct service *s);

/* Adds a zeroed service if the ID is new. */
struct service *service_table_get(struct service_table *t, struct name_cluster *cluster,
                                  const char *id);
/* The granted service that "db1" or "db1.ORGANIZATION" names, or NULL. A service without an organization comes first. A self-service
 * resource comes last, so that its organization cannot take over a name. */
struct service *service_table_find(const struct service_table *t,
                                   const struct name_cluster *cluster, const char *name);
struct service *service_table_at(const struct service_table *t, uint32_t address);
/* For the nftables mode. If no address is left, sets s->why. */
void service_table_assign_address(struct service_table *t, struct service *s);
size_t service_table_address_count(const struct service_table *t);
void service_table_fini(struct service_table *t);

#endif
