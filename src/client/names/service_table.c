#include "client/names/service_table.h"

#include "base/text.h"
#include "wire/protocol.h"
#include "wire/service_names.h"

#include <strings.h>

void service_read(struct blob item, struct service *ret)
{
    mp_find_str(item, "id", ret->id, sizeof ret->id);
    mp_find_str(item, "name", ret->name, sizeof ret->name);
    mp_find_str(item, "organization_id", ret->organization, sizeof ret->organization);
    mp_find_str(item, "protocol", ret->protocol, sizeof ret->protocol);
    ret->self_service = mp_find_bool(item, "self_service");
    int64_t port = mp_find_int(item, "port");
    ret->port = port > 0 && port <= UINT16_MAX ? (uint16_t)port
                                               : protocol_port(blob_str(ret->protocol));
    ret->port = ret->port != 0 ? ret->port : port_of_resource(ret->name);
}

struct door_wish service_wish(const struct service *s)
{
    return (struct door_wish){
        .person = s->cluster->who->device->public_key, .service = s->id, .port = s->port};
}

struct service *service_table_get(struct service_table *t, struct name_cluster *cluster,
                                  const char *id)
{
    struct service *s = NULL;
    struct service_key key = {.cluster = cluster};
    text_copy(key.id, sizeof key.id, blob_str(id));
    HASH_FIND(by_id, t->ids, &key, sizeof key, s);
    if (s != NULL) {
        return s;
    }
    s = xcalloc(1, sizeof *s);
    s->cluster = cluster;
    s->key = key;
    HASH_ADD(by_id, t->ids, key, sizeof key, s);
    if (t->last == NULL) {
        LIST_INSERT_HEAD(&t->all, s, link);
    } else {
        LIST_INSERT_AFTER(t->last, s, link);
    }
    t->last = s;
    t->count++;
    return s;
}

struct service *service_table_find(const struct service_table *t,
                                   const struct name_cluster *cluster, const char *name)
{
    struct service *s, *found = NULL;
    LIST_FOREACH(s, &t->all, link)
    {
        size_t len = strlen(s->name);
        bool whole = strcmp(s->name, name) == 0;
        bool with = strncmp(s->name, name, len) == 0 && name[len] == '.' &&
                    strcasecmp(name + len + 1, s->organization) == 0;
        if (s->cluster != cluster || !s->granted || !(with || whole)) {
            continue;
        }
        if (found == NULL ||
            (!s->self_service && (found->self_service || with || s->organization[0] == '\0'))) {
            found = s;
        }
    }
    return found;
}

struct service *service_table_at(const struct service_table *t, uint32_t address)
{
    struct service *s = NULL;
    HASH_FIND(by_address, t->addresses, &address, sizeof address, s);
    return s;
}

void service_table_assign_address(struct service_table *t, struct service *s)
{
    const struct door_wish wish = service_wish(s);
    if (service_table_address_count(t) + 1 >= NAMES_SERVICES_MAX) {
        text_copy(s->why, sizeof s->why, blob_str("too many names are in use"));
        return;
    }
    for (unsigned nth = 0; s->address == 0; nth++) {
        const uint32_t address = door_address(&wish, nth);
        s->address = service_table_at(t, address) == NULL ? address : 0;
    }
    HASH_ADD(by_address, t->addresses, address, sizeof s->address, s);
}

size_t service_table_address_count(const struct service_table *t)
{
    return HASH_CNT(by_address, t->addresses);
}

void service_table_fini(struct service_table *t)
{
    HASH_CLEAR(by_id, t->ids);
    HASH_CLEAR(by_address, t->addresses);
    for (struct service *s = LIST_FIRST(&t->all), *next; s != NULL; s = next) {
        next = LIST_NEXT(s, link);
        free(s);
    }
    *t = (struct service_table){0};
}
