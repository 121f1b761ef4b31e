#include "wire/dns.h"
#include "fuzz/dns/forwarding.h"
#include "fuzz/fuzz.h"

#define ADDRESS 0x7f800001u

static void respond_to(const uint8_t *data, size_t size)
{
    struct dns_query query, again;
    uint8_t response[DNS_MESSAGE_MAX];
    if (!dns_parse_query(data, size, &query)) {
        return;
    }
    CHECK(query.question_bytes <= size && strlen(query.name) < sizeof query.name);
    const size_t n = dns_build_response(data, &query, DNS_NOERROR, ADDRESS, response);
    CHECK(n <= DNS_MESSAGE_MAX);
    CHECK(dns_response_address(data, query.question_bytes, response, n) ==
          (query.wants_address ? ADDRESS : 0));
    CHECK(!dns_parse_query(response, n, &again)); /* two responders cannot keep each other busy */
}

/* The input is used as a query, as a response, as a name and as a script for the forwarder. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dns_query query;
    uint8_t message[DNS_MESSAGE_MAX];
    respond_to(data, size);
    (void)dns_response_address(message, dns_build_query(7, "db1.rap", message), data, size);

    char *name = xcalloc(1, size + 1);
    memcpy(name, data, size);
    const size_t n = dns_build_query(7, name, message);
    if (n != 0) {
        CHECK(dns_parse_query(message, n, &query) && query.question_bytes == n);
        CHECK(dns_name_has_suffix(query.name, query.name));
    }
    free(name);
    forwarding_run(blob_of(data, size));
    return 0;
}
