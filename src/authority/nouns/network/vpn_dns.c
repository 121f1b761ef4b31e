/* The DNS servers, domains and search domains of a subnet. Clients receive them in their leases. */
#include "authority/nouns/network/vpn.h"

#include "authority/nouns/access/grants/grant_rules.h"
#include "authority/state/command.h"
#include "base/text.h"
#include "wire/messages/vpn_msg.h"

#include <arpa/inet.h>

#define WORD_MAX_BYTES 255

typedef const char *(*add_entry)(struct split_dns *, const char *);

#define SETTINGS(search)                                                                     \
    "SELECT r.target_ref, v.real_network, v.dns_servers, v.dns_domains, " search " AS dns_search" \
    " FROM vpn_connections v JOIN organization_resources r ON r.id = v.id WHERE v.id = ?"

static struct db_stmt *select_settings(struct db *state, unsigned level, const char *vpn_id)
{
    return fsm_select(
        state, level >= LEVEL_SEARCH_DOMAINS ? SETTINGS("v.dns_search") : SETTINGS("NULL"), vpn_id);
}

/* The column is a JSON array of strings that need no escapes. */
static int add_stored(struct db_stmt *row, const char *column, struct split_dns *dns, add_entry add)
{
    static const char syntax[] = "[\",]";
    const char *text = db_col_text(row, column);
    for (text += strspn(text, syntax); *text != '\0'; text += strspn(text, syntax)) {
        char word[WORD_MAX_BYTES + 1];
        const size_t len = strcspn(text, syntax);
        text_copy(word, sizeof word, blob_of(text, len));
        if (add(dns, word) != NULL) {
            return -ERR_CORRUPT;
        }
        text += len;
    }
    return 0;
}

int fsm_vpn_dns_parts(struct db *state, unsigned level, const char *vpn_id,
                      struct split_dns_parts *ret)
{
    struct split_dns dns = {.server_count = 0};
    struct db_stmt *st = select_settings(state, level, vpn_id);
    int rc = db_step(st);
    if (rc == 1) {
        rc = add_stored(st, "dns_servers", &dns, split_dns_add_server);
        rc = rc != 0 ? rc : add_stored(st, "dns_domains", &dns, split_dns_add_domain);
        rc = rc != 0 ? rc : add_stored(st, "dns_search", &dns, split_dns_add_subnet_search);
    }
    db_done(st);
    if (rc != 0 || split_dns_cover_subnet_search(&dns) != NULL) {
        return rc != 0 ? rc : -ERR_CORRUPT;
    }
    split_dns_format_parts(&dns, ret);
    return 0;
}

static bool is_none(struct mp_list list)
{
    struct mp_reader r;
    mp_reader_init(&r, list.raw);
    return list.count == 1 && blob_equal(mp_get_str(&r, WORD_MAX_BYTES), blob_str("none"));
}

static int add_given(struct mp_list list, struct split_dns *dns, add_entry add, struct errmsg *em)
{
    struct mp_reader r;
    mp_reader_init(&r, list.raw);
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

/* An empty list keeps the stored entries, and "none" removes them. "none" as the servers removes all stored entries, and the
 * stored servers go with the last domain. */
static int merge(struct db_stmt *row, const struct vpn_dns_set *b, struct split_dns *dns,
                 struct errmsg *em)
{
    const bool keeps = !is_none(b->dns_servers);
    int rc = add_given(b->dns_servers, dns, split_dns_add_server, em);
    rc = rc != 0 ? rc : add_given(b->dns_domains, dns, split_dns_add_domain, em);
    rc = rc != 0 ? rc : add_given(b->dns_search, dns, split_dns_add_subnet_search, em);
    if (rc == 0 && keeps && b->dns_domains.count == 0) {
        rc = add_stored(row, "dns_domains", dns, split_dns_add_domain);
    }
    if (rc == 0 && keeps && b->dns_search.count == 0) {
        rc = add_stored(row, "dns_search", dns, split_dns_add_subnet_search);
    }
    if (rc == 0 && b->dns_servers.count == 0 && dns->domain_count + dns->subnet_search_count > 0) {
        rc = add_stored(row, "dns_servers", dns, split_dns_add_server);
    }
    return rc;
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
    if (vpn_is_ipv6_only(blob_str(range))) {
        return errmsg_set(
            em, -ERR_INVALID,
            "split DNS supports only IPv4 servers, and the subnet has no IPv4 prefix");
    }
    if (vpn_subnet_parse(blob_str(range), &subnet, NULL) != 0) {
        return errmsg_set(em, -ERR_INVALID,
                          "an exit node resolves all names with its own DNS servers; omit --dns, "
                          "--domain and --search");
    }
    if (db_col_text(row, "real_network")[0] != '\0') {
        return errmsg_set(em, -ERR_INVALID,
                          "a subnet that is mapped with --as cannot have split DNS, because the "
                          "responses would contain its real addresses");
    }
    if (dns->server_count == 0 || dns->domain_count == 0) {
        return errmsg_set(em, -ERR_INVALID,
                          "split DNS needs both --dns and --domain (or --search)");
    }
    for (size_t i = 0; i < dns->server_count; i++) {
        if (!vpn_network_has(&subnet, dns->servers[i])) {
            return errmsg_set(em, -ERR_INVALID, "DNS server %s is outside the subnet %s",
                              format_address(dns->servers[i], address), range);
        }
    }
    return 0;
}

static int check(unsigned level, struct db_stmt *row, const struct split_dns *dns,
                 struct errmsg *em)
{
    char text[SPLIT_DNS_TEXT_MAX_BYTES + 1];
    struct split_dns leased = *dns;
    for (size_t i = 0; i < dns->domain_count && level < LEVEL_TOP_LEVEL_DOMAINS; i++) {
        if (split_dns_is_top_level(dns->domains[i].text)) {
            return errmsg_set(
                em, -ERR_INVALID,
                "cannot use the top-level domain %s until every authority is upgraded",
                dns->domains[i].text);
        }
    }
    const char *problem = split_dns_cover_subnet_search(&leased);
    if (problem != NULL) {
        return errmsg_set(em, -ERR_INVALID, "%s", problem);
    }
    split_dns_format(&leased, text);
    if (strlen(text) > SPLIT_DNS_LEASE_MAX_BYTES) {
        return errmsg_set(
            em, -ERR_INVALID,
            "the DNS servers, domains and search domains exceed %d characters in total",
            SPLIT_DNS_LEASE_MAX_BYTES);
    }
    return check_subnet(row, &leased, em);
}

static void put_names(const struct split_dns_name *names, size_t count, struct buf *out)
{
    for (size_t i = 0; i < count; i++) {
        buf_addf(out, "%s\"%s\"%s", i == 0 ? "[" : ",", names[i].text, i + 1 == count ? "]" : "");
    }
}

static int store(struct fsm_ctx *x, const char *vpn_id, const struct split_dns *dns)
{
    char address[INET_ADDRSTRLEN];
    AUTO_BUF(servers, SPLIT_DNS_TEXT_MAX_BYTES);
    AUTO_BUF(domains, SPLIT_DNS_TEXT_MAX_BYTES);
    AUTO_BUF(search, SPLIT_DNS_TEXT_MAX_BYTES);
    for (size_t i = 0; i < dns->server_count; i++) {
        buf_addf(&servers, "%s\"%s\"%s", i == 0 ? "[" : ",",
                 format_address(dns->servers[i], address), i + 1 == dns->server_count ? "]" : "");
    }
    put_names(dns->domains, dns->domain_count, &domains);
    put_names(dns->subnet_search, dns->subnet_search_count, &search);
    struct db_stmt *st = db_prepare(
        x->db, x->v->level >= LEVEL_SEARCH_DOMAINS
                   ? "UPDATE vpn_connections SET dns_servers = ?1, dns_domains = ?2, dns_search = "
                     "?4 WHERE id = ?3"
                   : "UPDATE vpn_connections SET dns_servers = ?1, dns_domains = ?2 WHERE id = ?3");
    db_bind_opt(st, buf_blob(&servers));
    db_bind_opt(st, buf_blob(&domains));
    db_bind_text(st, vpn_id);
    if (x->v->level >= LEVEL_SEARCH_DOMAINS) {
        db_bind_opt(st, buf_blob(&search));
    }
    return db_run(st);
}

int fsm_vpn_dns_update(struct fsm_ctx *x, const char *vpn_id, struct mp_list servers,
                       struct mp_list domains, struct mp_list search)
{
    const struct vpn_dns_set given = {
        .dns_servers = servers, .dns_domains = domains, .dns_search = search};
    struct errmsg em = ERRMSG_INIT;
    struct split_dns dns = {.server_count = 0};
    if (x->v->level < LEVEL_SPLIT_DNS) {
        return 0;
    }
    struct db_stmt *st = select_settings(x->db, x->v->level, vpn_id);
    int rc = db_step(st);
    const bool missing = rc == 0;
    if (rc == 1) {
        rc = merge(st, &given, &dns, &em);
        rc = rc != 0 ? rc : check(x->v->level, st, &dns, &em);
    }
    db_done(st);
    if (missing) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(network_not_found, vpn_id),
                          "there is no network %s: see `rap subnet list`", vpn_id);
    }
    if (rc == -ERR_INVALID) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(network_dns_invalid), "%s", em.text);
    }
    return rc != 0 ? rc : store(x, vpn_id, &dns);
}

int fsm_vpn_change_settings(struct fsm_ctx *x, const struct vpn_dns_set *b)
{
    char id[UUID_TEXT_MAX];
    const bool sets_ipv6 = b->network6.len > 0;
    const bool sets_dns = b->dns_servers.count > 0 || b->dns_domains.count > 0 ||
                          b->dns_search.count > 0;
    int rc = fsm_vpn_dns_update(x, fsm_id(&b->vpn_id, id), b->dns_servers, b->dns_domains,
                                b->dns_search);
    rc = rc != 0 ? rc : fsm_vpn_ipv6_update(x, id, b->network6);
    if (rc == 0 && sets_ipv6 && sets_dns) {
        rc = fsm_vpn_audit(x, "vpn_dns_set", id);
    }
    return rc != 0 ? rc : fsm_vpn_report(x, sets_ipv6 ? "vpn_ipv6_set" : "vpn_dns_set", id);
}

COMMAND(vpn_dns_set, IN_CLUSTER, WIDENS,
        .asked = {ASKED(vpn_dns_set, vpn, set, AT(vpn_id, vpns), LIST(dns_servers, "dns_servers"),
                        LIST(dns_domains, "dns_domains"),
                        LIST(dns_search, "dns_search", .since = LEVEL_SEARCH_DOMAINS),
                        TEXT(network6, "network6", .since = LEVEL_SUBNET_IPV6))});
int fsm_vpn_dns_set(struct fsm_ctx *x, const struct vpn_dns_set *b)
{
    const int rc = fsm_vpn_change_settings(x, b);
    return rc != 0 || b->network6.len == 0 ? rc : grant_rules_check_ipv6(x);
}
