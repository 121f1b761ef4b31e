#include "fuzz/fuzz.h"
#include "net_helper/names/parse.h"

static void parse_request(const uint8_t *data, size_t size)
{
    static struct names_request request;
    if (!names_parse_request(data, size, &request)) {
        return;
    }
    if (request.has_hosts) {
        CHECK(strlen(request.hosts) < size);
        return;
    }
    CHECK(request.count <= NAMES_SERVICES_MAX && size == 1 + request.count * NAMES_SERVICE_BYTES);
    for (size_t i = 0; i < request.count; i++) {
        CHECK(request.services[i].address >= 0x7f800000 &&
              request.services[i].address <= 0x7fffffff);
    }
}

/* The input is used as a local user's request to `rap-net --names`, as resolv.conf and as a host name. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct search_suffixes search;
    uint8_t labels[DNS_ENCODED_NAME_MAX];
    parse_request(data, size);

    char *text = xcalloc(1, size + 1);
    memcpy(text, data, size);
    names_parse_search(text, text, &search);
    CHECK(search.count <= SEARCH_DOMAINS_MAX);
    for (size_t i = 0; i < search.count; i++) {
        CHECK(strncmp(search.names[i], "rap.", 4) == 0 && search.names[i][4] != '\0');
        CHECK(dns_encode_name(search.names[i], labels) != 0);
    }
    names_parse_search("search lan example.com", "", &search);
    names_drop_real_suffixes(&search, text);
    CHECK(search.count <= 2 && search.names[search.count][0] == '\0');
    free(text);
    return 0;
}
