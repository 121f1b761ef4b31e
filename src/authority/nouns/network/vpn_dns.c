/* The DNS servers and domains of a subnet. Clients receive them in their leases. */
#include "authority/nouns/network/vpn.h"

#include "authority/state/command.h"
#include "base/text.h"
#include "wire/messages/vpn_msg.h"

#include <arpa/inet.h>

#define WORD_MAX_BYTES 255

/* The columns are JSON arrays of strings that need no escapes. */
static int load(struct db *state, const char *vpn_id, struct split_dns *ret)
{
    struct db_stmt *st = fsm_select(
        state,
        "SELECT replace(replace(replace(trim(dns_servers || dns_domains, '[]'), '][', ' '), ',',"
        " ' '), '\"', '') AS words FROM vpn_connections WHERE id = ? AND dns_servers IS NOT NULL",
        vpn_id);
    int rc = db_step(st);
    if (rc >= 0) {
        rc = split_dns_parse(rc == 1 ? db_col_text(st, "words") : "", ret) ? 0 : -ERR_CORRUPT;
    }
    db_done(st);
    return rc;
}

int fsm_vpn_dns_text(struct db *state, const char *vpn_id, char out[SPLIT_DNS_TEXT_MAX_BYTES + 1])
{
    struct split_dns dns;
    const int rc = load(state, vpn_id, &dns);
    if (rc == 0) {
        split_dns_format(&dns, out);
    }
    return rc;
}

static bool is_none(struct mp_list list)
{
    struct mp_reader r;
    mp_reader_init(&r, list.raw);
    return list.count == 1 && blob_equal(mp_get_str(&r, WORD_MAX_BYTES), blob_str("none"));
}

/* An empty list keeps the stored entries, and the single word "none" removes them. */
static int replace_entries(struct mp_list list, struct split_dns *dns, size_t *count,
                           const char *(*add)(struct split_dns *, const char *), struct errmsg *em)
{
    struct mp_reader r;
    mp_reader_init(&r, list.raw);
    if (list.count > 0) {
        *count = 0;
    }
    for (uint32_t i = 0; i < list.count && !is_none(list); i++) {
        char word[WORD_MAX_BYTES + 1];
        const struct blob text = mp_get_str(&r, WORD_MAX_BYTES);
        if (r.err != 0 || !text_is_clean((const char *)text.data, text.len)) {
            return errmsg_set(em, -ERR_INVALID, "a DNS server or domain is not valid text");
        }
        text_copy(word, sizeof word, text);
        const char *problem = add(dns, word);
        if (problem != NULL) {
            return errmsg_set(em, -ERR_INVALID, "cannot use \"%s\": %s", word, problem);
        }
    }
    return 0;
}

static const char *format_address(uint32_t address, char out[INET_ADDRSTRLEN])
{
    return inet_ntop(AF_INET, &(struct in_addr){htonl(address)}, out, INET_ADDRSTRLEN);
}

static int check_subnet(struct db_stmt *row, const struct split_dns *dns, struct errmsg *em)
{
    const char *range = db_col_text(row, "target_ref");
    struct vpn_network subnet;
    char address[INET_ADDRSTRLEN];
    if (dns->server_count == 0 && dns->domain_count == 0) {
        return 0;
    }
    if (vpn_subnet_parse(blob_str(range), &subnet, NULL) != 0) {
        return errmsg_set(em, -ERR_INVALID,
                          "an exit node resolves all names with its own DNS servers; omit --dns "
                          "and --domain");
    }
    if (db_col_text(row, "real_network")[0] != '\0') {
        return errmsg_set(em, -ERR_INVALID,
                          "a subnet that is mapped with --as cannot have split DNS, because the "
                          "responses would contain its real addresses");
    }
    if (dns->server_count == 0 || dns->domain_count == 0) {
        return errmsg_set(em, -ERR_INVALID, "split DNS needs both --dns and --domain");
    }
    for (size_t i = 0; i < dns->server_count; i++) {
        if (!vpn_network_has(&subnet, dns->servers[i])) {
            return errmsg_set(em, -ERR_INVALID, "DNS server %s is outside the subnet %s",
                              format_address(dns->servers[i], address), range);
        }
    }
    return 0;
}

static int store(struct fsm_ctx *x, const char *vpn_id, const struct split_dns *dns)
{
    char address[INET_ADDRSTRLEN];
    struct buf servers, domains;
    buf_init(&servers, SPLIT_DNS_TEXT_MAX_BYTES);
    buf_init(&domains, SPLIT_DNS_TEXT_MAX_BYTES);
    for (size_t i = 0; i < dns->server_count; i++) {
        buf_addf(&servers, "%s\"%s\"%s", i == 0 ? "[" : ",",
                 format_address(dns->servers[i], address), i + 1 == dns->server_count ? "]" : "");
    }
    for (size_t i = 0; i < dns->domain_count; i++) {
        buf_addf(&domains, "%s\"%s\"%s", i == 0 ? "[" : ",", dns->domains[i].text,
                 i + 1 == dns->domain_count ? "]" : "");
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE vpn_connections SET dns_servers = ?, dns_domains = ? WHERE id = ?");
    db_bind_opt(st, buf_blob(&servers));
    db_bind_opt(st, buf_blob(&domains));
    db_bind_text(st, vpn_id);
    const int rc = db_run(st);
    buf_fini(&servers);
    buf_fini(&domains);
    return rc;
}

int fsm_vpn_dns_update(struct fsm_ctx *x, const char *vpn_id, struct mp_list servers,
                       struct mp_list domains)
{
    struct errmsg em = ERRMSG_INIT;
    struct split_dns dns;
    if (x->v->level < LEVEL_30) {
        return 0;
    }
    int rc = load(x->db, vpn_id, &dns);
    if (rc != 0) {
        return rc;
    }
    if (is_none(servers) || is_none(domains)) {
        dns = (struct split_dns){.server_count = 0};
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT r.target_ref, v.real_network FROM vpn_connections v"
                                    " JOIN organization_resources r ON r.id = v.id WHERE v.id = ?",
                                    vpn_id);
    rc = db_step(st);
    const bool valid = rc == 1 &&
                       replace_entries(servers, &dns, &dns.server_count, split_dns_add_server,
                                       &em) == 0 &&
                       replace_entries(domains, &dns, &dns.domain_count, split_dns_add_domain,
                                       &em) == 0 &&
                       check_subnet(st, &dns, &em) == 0;
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(network_not_found, vpn_id),
                          "there is no network %s: see `rap vpn list`", vpn_id);
    }
    return valid ? store(x, vpn_id, &dns)
                 : fsm_refuse(x, -ERR_INVALID, WHY_NEW(network_dns_invalid), "%s", em.text);
}

COMMAND(vpn_dns_set, IN_CLUSTER, WIDENS,
        .asked = {ASKED(vpn_dns_set, vpn, set, AT(vpn_id, vpns), LIST(dns_servers, "dns_servers"),
                        LIST(dns_domains, "dns_domains"))});
int fsm_vpn_dns_set(struct fsm_ctx *x, const struct vpn_dns_set *b)
{
    char id[UUID_TEXT_MAX];
    const int rc = fsm_vpn_dns_update(x, fsm_id(&b->vpn_id, id), b->dns_servers, b->dns_domains);
    return rc != 0 ? rc : fsm_vpn_report(x, "vpn_dns_set", id);
}
