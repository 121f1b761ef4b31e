#include "wire/dns.h"

#include <string.h>

#define LABEL_MAX 63
#define CLASS_IN 1
#define TYPE_OPT 41
#define QUESTION_TAIL_BYTES 4 /* the type and the class */
#define OPT_BYTES 11
#define A_RECORD_BYTES 16
#define UDP_PAYLOAD_BYTES 1232
#define POINTER_TO_QUESTION (0xc000 | DNS_HEADER_BYTES)

#define FLAG_RESPONSE 0x8000
#define FLAG_OPCODE 0x7800
#define FLAG_AUTHORITATIVE 0x0400
#define FLAG_RECURSION_DESIRED 0x0100
#define FLAG_RECURSION_AVAILABLE 0x0080
#define FLAG_RCODE 0x000f
#define OPT_DNSSEC_OK 0x8000

enum header_offset {
    AT_FLAGS = 2,
    AT_QUESTIONS = 4,
    AT_ANSWERS = 6,
    AT_AUTHORITIES = 8,
    AT_ADDITIONALS = 10
};

static uint16_t get16(const uint8_t *p)
{
    return (uint16_t)(p[0] << 8 | p[1]);
}

static uint8_t *put16(uint8_t *p, unsigned value)
{
    p[0] = (uint8_t)(value >> 8);
    p[1] = (uint8_t)value;
    return p + 2;
}

/* The result does not depend on the locale. */
static uint8_t ascii_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

/* Returns the offset after the question's name, or 0. The first name of a message cannot be compressed. */
static size_t decode_name(const uint8_t *message, size_t size, char out[DNS_ENCODED_NAME_MAX])
{
    size_t at = DNS_HEADER_BYTES, used = 0;
    while (at < size && message[at] != 0) {
        const size_t label = message[at++];
        if (label > LABEL_MAX || label > size - at ||
            at + label >= DNS_HEADER_BYTES + DNS_ENCODED_NAME_MAX) {
            return 0;
        }
        if (used > 0) {
            out[used++] = '.';
        }
        for (size_t i = 0; i < label; i++) {
            const uint8_t c = ascii_lower(message[at++]);
            out[used++] = (char)(c > ' ' && c <= '~' && c != '.' ? c : '?');
        }
    }
    out[used] = '\0';
    return at < size ? at + 1 : 0;
}

bool dns_parse_query(const uint8_t *message, size_t size, struct dns_query *ret)
{
    struct dns_query q = {.type = 0};
    if (size < DNS_HEADER_BYTES ||
        (get16(message + AT_FLAGS) & (FLAG_RESPONSE | FLAG_OPCODE)) != 0 ||
        get16(message + AT_QUESTIONS) != 1) {
        return false;
    }
    const size_t at = decode_name(message, size, q.name);
    if (at == 0 || size - at < QUESTION_TAIL_BYTES) {
        return false;
    }
    q.type = get16(message + at);
    q.wants_address = q.type == DNS_TYPE_A && get16(message + at + 2) == CLASS_IN;
    q.question_bytes = at + QUESTION_TAIL_BYTES;
    const uint8_t *record = message + q.question_bytes;
    q.edns = get16(message + AT_ADDITIONALS) > 0 && size - q.question_bytes >= OPT_BYTES &&
             record[0] == 0 && get16(record + 1) == TYPE_OPT;
    q.dnssec_ok = q.edns && (get16(record + 7) & OPT_DNSSEC_OK) != 0;
    *ret = q;
    return true;
}

size_t dns_build_response(const uint8_t *message, const struct dns_query *query,
                          enum dns_rcode rcode, uint32_t address, uint8_t out[DNS_MESSAGE_MAX])
{
    const bool has_answer = rcode == DNS_NOERROR && query->wants_address && address != 0;
    memcpy(out, message, query->question_bytes);
    put16(out + AT_FLAGS, FLAG_RESPONSE | FLAG_AUTHORITATIVE | FLAG_RECURSION_AVAILABLE | rcode |
                              (get16(message + AT_FLAGS) & FLAG_RECURSION_DESIRED));
    put16(out + AT_ANSWERS, has_answer);
    put16(out + AT_AUTHORITIES, 0);
    put16(out + AT_ADDITIONALS, query->edns);
    uint8_t *p = out + query->question_bytes;
    if (has_answer) {
        p = put16(p, POINTER_TO_QUESTION);
        p = put16(put16(p, DNS_TYPE_A), CLASS_IN);
        p = put16(put16(p, 0), 0); /* the TTL */
        p = put16(p, sizeof address);
        p = put16(put16(p, address >> 16), address & 0xffff);
    }
    /* Without an OPT record, systemd-resolved would stop using EDNS with the server that it meant to ask. */
    if (query->edns) {
        *p++ = 0;
        p = put16(put16(p, TYPE_OPT), UDP_PAYLOAD_BYTES);
        p = put16(put16(p, 0), query->dnssec_ok ? OPT_DNSSEC_OK : 0);
        p = put16(p, 0);
    }
    return (size_t)(p - out);
}

size_t dns_build_query(uint16_t id, const char *name, uint8_t out[DNS_MESSAGE_MAX])
{
    const size_t name_bytes = dns_encode_name(name, out + DNS_HEADER_BYTES);
    if (name_bytes == 0) {
        return 0;
    }
    memset(out, 0, DNS_HEADER_BYTES);
    put16(out, id);
    put16(out + AT_FLAGS, FLAG_RECURSION_DESIRED);
    put16(out + AT_QUESTIONS, 1);
    put16(put16(out + DNS_HEADER_BYTES + name_bytes, DNS_TYPE_A), CLASS_IN);
    return DNS_HEADER_BYTES + name_bytes + QUESTION_TAIL_BYTES;
}

uint32_t dns_response_address(const uint8_t *query, size_t query_size, const uint8_t *response,
                              size_t response_size)
{
    if (query_size < DNS_HEADER_BYTES || response_size < query_size + A_RECORD_BYTES ||
        get16(response) != get16(query) ||
        (get16(response + AT_FLAGS) & (FLAG_RESPONSE | FLAG_RCODE)) != FLAG_RESPONSE ||
        get16(response + AT_ANSWERS) == 0 ||
        memcmp(response + DNS_HEADER_BYTES, query + DNS_HEADER_BYTES,
               query_size - DNS_HEADER_BYTES) != 0) {
        return 0;
    }
    const uint8_t *record = response + query_size;
    if (get16(record) != POINTER_TO_QUESTION || get16(record + 2) != DNS_TYPE_A ||
        get16(record + 10) != sizeof(uint32_t)) {
        return 0;
    }
    return (uint32_t)get16(record + 12) << 16 | get16(record + 14);
}

size_t dns_encode_name(const char *name, uint8_t out[DNS_ENCODED_NAME_MAX])
{
    size_t used = 0;
    do {
        const size_t label = strcspn(name, ".");
        if (label == 0 || label > LABEL_MAX || used + 1 + label >= DNS_ENCODED_NAME_MAX) {
            return 0;
        }
        out[used++] = (uint8_t)label;
        memcpy(out + used, name, label);
        used += label;
        name += label + (name[label] == '.');
    } while (*name != '\0');
    out[used++] = 0;
    return used;
}

bool dns_name_has_suffix(const char *name, const char *suffix)
{
    const size_t name_len = strlen(name), suffix_len = strlen(suffix);
    if (suffix_len == 0 || suffix_len > name_len) {
        return false;
    }
    const char *tail = name + name_len - suffix_len;
    for (size_t i = 0; i < suffix_len; i++) {
        if (ascii_lower((uint8_t)tail[i]) != ascii_lower((uint8_t)suffix[i])) {
            return false;
        }
    }
    return tail == name || tail[-1] == '.';
}
