#include "client/proxy/sites.h"

#include "wire/mp.h"
#include "wire/protocol.h"

void sites_read(struct blob doc, struct web_sites *ret)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "resources"));
    uint32_t n = mp_get_array(&r, UINT32_MAX);
    *ret = (struct web_sites){.item = xcalloc((size_t)n + 1, sizeof *ret->item)};
    for (; n > 0 && r.err == 0; n--) {
        struct blob item = mp_skip(&r);
        struct web_site *s = &ret->item[ret->count];
        char protocol[PROTOCOL_MAX_BYTES + 1];
        mp_find_str(item, "protocol", protocol, sizeof protocol);
        mp_find_str(item, "id", s->id, sizeof s->id);
        mp_find_str(item, "name", s->name, sizeof s->name);
        mp_find_str(item, "organization_id", s->organization, sizeof s->organization);
        mp_find_str(item, "alias", s->alias, sizeof s->alias);
        s->alias_port = (uint16_t)mp_find_int(item, "alias_port");
        s->tls = strcmp(protocol, "https") == 0;
        s->kubernetes = mp_find_bool(item, "impersonates");
        ret->count += s->tls || s->kubernetes || protocol_is_page(blob_str(protocol));
    }
}
