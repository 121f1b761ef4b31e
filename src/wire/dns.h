/* DNS messages (RFC 1035), as far as a responder for a few names needs them. The functions do no I/O and allocate
 * nothing. They use only the C library, because rap-net contains them too. */
#ifndef RAP_WIRE_DNS_H
#define RAP_WIRE_DNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DNS_HEADER_BYTES 12
#define DNS_ENCODED_NAME_MAX 255
#define DNS_MESSAGE_MAX 512 /* every message that is built here fits */
#define DNS_TYPE_A 1

enum dns_rcode { DNS_NOERROR = 0, DNS_SERVFAIL = 2, DNS_NXDOMAIN = 3 };

struct dns_query {
    /* In lower case, without a final dot. A dot or an unprintable byte inside a label becomes "?". */
    char name[DNS_ENCODED_NAME_MAX];
    uint16_t type;
    bool wants_address;    /* the type is A and the class is IN */
    bool edns, dnssec_ok;  /* from the OPT record */
    size_t question_bytes; /* the size of the header and the question */
};

/* Returns false unless the message is a standard query with exactly one question. */
bool dns_parse_query(const uint8_t *message, size_t size, struct dns_query *ret);

/* Builds the response to `message`, which dns_parse_query parsed into `query`, and returns its size. The response has
 * an A record if the rcode is DNS_NOERROR, the query wants an address, and `address` (in host byte order) is not 0.
 * Otherwise it has no answer records. No response may be cached. */
size_t dns_build_response(const uint8_t *message, const struct dns_query *query,
                          enum dns_rcode rcode, uint32_t address, uint8_t out[DNS_MESSAGE_MAX]);

/* Builds a query for the A record of a name. Returns its size, or 0 if the name is invalid. */
size_t dns_build_query(uint16_t id, const char *name, uint8_t out[DNS_MESSAGE_MAX]);
/* Reads the address from dns_build_response's response to a query of dns_build_query. Returns 0 if there is none. */
uint32_t dns_response_address(const uint8_t *query, size_t query_size, const uint8_t *response,
                              size_t response_size);

/* Encodes a name as labels. A final dot is allowed. Returns the size, or 0 for an empty or overlong label or name. */
size_t dns_encode_name(const char *name, uint8_t out[DNS_ENCODED_NAME_MAX]);

/* Whether `name` is `suffix` or a name below it, ignoring case. Neither has a final dot. */
bool dns_name_has_suffix(const char *name, const char *suffix);

#endif
