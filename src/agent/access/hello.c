#include "agent/access/hello.h"

#include "base/text.h"

#define NAMED_BYTES 1400
#define DOCUMENT_BYTES (NAMED_BYTES + 1024)

/* Leaves out an address that does not fit. */
static void add_if_named(char list[NAMED_BYTES], struct blob address)
{
    char text[HOSTPORT_MAX + 1];
    struct addr numeric;
    const size_t used = strlen(list);
    text_copy(text, sizeof text, address);
    if (text[0] != '\0' && addr_parse(text, &numeric, NULL) != 0 &&
        used + strlen(text) + 1 < NAMED_BYTES) {
        (void)snprintf(list + used, NAMED_BYTES - used, "%s%s", used == 0 ? "" : ",", text);
    }
}

static void list_named_addresses(const struct config *config, char list[NAMED_BYTES])
{
    struct config_iter it;
    struct config_authority authority;
    struct config_relay relay;
    struct config_peer peer;
    config_iter_init(&it, config->body.authorities);
    while (config_next(&it, &config_authority_desc, &authority) == 1) {
        add_if_named(list, authority.address);
    }
    config_iter_relays(&it, &config->body);
    while (config_next(&it, &config_relay_desc, &relay) == 1) {
        add_if_named(list, relay.address);
    }
    config_iter_peers(&it, &config->body);
    while (config_next(&it, &config_peer_desc, &peer) == 1) {
        add_if_named(list, peer.address);
    }
}

void hello_document(const struct access_config *cfg, struct buf *doc)
{
    char named[NAMED_BYTES] = "";
    struct mp_writer w;
    struct mp_doc d;
    const struct config *config = cfg->config(cfg->data);
    if (config != NULL) {
        list_named_addresses(config, named);
    }
    buf_init(doc, DOCUMENT_BYTES);
    mp_writer_init(&w, doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "cluster_name", cfg->member->cluster_name);
    mp_doc_str(&w, &d, "node_name", cfg->member->node_name);
    mp_doc_str(&w, &d, "named_addresses", named);
    mp_doc_end(&w, &d);
}
