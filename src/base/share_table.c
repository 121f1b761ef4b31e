#include "base/share_table.h"

#include "base/net/addr.h"
#include "base/share.h"
#include "base/text.h"

#include <inttypes.h>
#include <uthash.h>

#define NETWORK_IPV4_BYTES 3
#define NETWORK_IPV6_BYTES 6
#define ADDRESS_IPV6_BYTES 8

struct share_holder {
    struct share_party party; /* the key, padded with zeros */
    struct share_table *table;
    struct share_holder *group; /* NULL for a group, and for a party without one */
    struct share_holder *user;  /* for a user within an organization: what the user holds in all */
    uint64_t held;
    UT_hash_handle hh;
};

/* --- parties --- */

static void name_party(struct share_party *ret, enum share_kind kind, const char *group,
                       struct blob name)
{
    memset(ret, 0, sizeof *ret);
    ret->kind = kind;
    text_copy(ret->group, sizeof ret->group, blob_str(group));
    text_copy(ret->name, sizeof ret->name, name);
}

struct share_party share_party_of_user(const char *organization, struct blob login)
{
    struct share_party ret;
    name_party(&ret, SHARE_USER, organization, login);
    return ret;
}

static void format_ipv6_prefix(const struct addr *from, size_t bytes, char ret[ADDR_TEXT_MAX])
{
    struct addr prefix = *from;
    struct sockaddr_in6 *six = (struct sockaddr_in6 *)&prefix.ss;
    memset(six->sin6_addr.s6_addr + bytes, 0, sizeof six->sin6_addr.s6_addr - bytes);
    addr_format_ip(&prefix, ret);
    const size_t len = strlen(ret);
    (void)snprintf(ret + len, ADDR_TEXT_MAX - len, "/%u", (unsigned)(8 * bytes));
}

struct share_party share_party_of_address(const struct addr *from)
{
    struct share_party ret;
    char network[ADDR_TEXT_MAX], address[ADDR_TEXT_MAX];
    uint32_t four;
    if (addr_ipv4(from, &four)) {
        addr_format_ip(from, address);
        (void)snprintf(network, sizeof network, "%u.%u.%u.0/%u", four >> 24, four >> 16 & 0xffU,
                       four >> 8 & 0xffU, 8U * NETWORK_IPV4_BYTES);
    } else {
        format_ipv6_prefix(from, ADDRESS_IPV6_BYTES, address);
        format_ipv6_prefix(from, NETWORK_IPV6_BYTES, network);
    }
    name_party(&ret, SHARE_ADDRESS, network, blob_str(address));
    return ret;
}

static struct share_party group_of(const struct share_party *party)
{
    struct share_party ret;
    name_party(&ret, party->kind == SHARE_USER ? SHARE_ORGANIZATION : SHARE_NETWORK, "",
               blob_str(party->group));
    return ret;
}

/* --- counting --- */

static struct share_holder *find_holder(const struct share_table *t,
                                        const struct share_party *party)
{
    struct share_holder *h;
    HASH_FIND(hh, t->holders, party, sizeof *party, h);
    return h;
}

static struct share_holder *add_unit(struct share_table *t, const struct share_party *party)
{
    struct share_holder *h = find_holder(t, party);
    if (h == NULL) {
        h = xcalloc(1, sizeof *h);
        h->party = *party;
        h->table = t;
        HASH_ADD(hh, t->holders, party, sizeof h->party, h);
    }
    h->held++;
    return h;
}

static void remove_unit(struct share_holder *h)
{
    if (--h->held == 0) {
        HASH_DEL(h->table->holders, h);
        free(h);
    }
}

void share_count(struct share_table *t, const struct share_party *party, struct share_hold *hold)
{
    share_release(hold);
    hold->holder = add_unit(t, party);
    if (party->group[0] != '\0') {
        const struct share_party group = group_of(party);
        hold->holder->group = add_unit(t, &group);
    }
    if (party->group[0] != '\0' && party->kind == SHARE_USER) {
        const struct share_party user = share_party_of_user("", blob_str(party->name));
        hold->holder->user = add_unit(t, &user);
    }
    t->used++;
}

void share_release(struct share_hold *hold)
{
    struct share_holder *h = hold->holder;
    if (h == NULL) {
        return;
    }
    hold->holder = NULL;
    h->table->used--;
    if (h->group != NULL) {
        remove_unit(h->group);
    }
    if (h->user != NULL) {
        remove_unit(h->user);
    }
    remove_unit(h);
}

/* --- shares --- */

static uint64_t share_of(const struct share_holder *h)
{
    const struct share_table *t = h->table;
    if (h->group == NULL) {
        return share_size(t->limit, t->used - h->held);
    }
    return share_size(share_size(t->limit, t->used - h->group->held), h->group->held - h->held);
}

static int refuse_holder(const struct share_holder *h, struct errmsg *em)
{
    static const struct {
        const char *who, *others;
    } texts[] = {
        [SHARE_USER] = {"you have used your", "users: close some of yours"},
        [SHARE_ORGANIZATION] = {"the organization has used its", "organizations: try again later"},
        [SHARE_ADDRESS] = {"your address has used its", "addresses: try again later"},
        [SHARE_NETWORK] = {"your network has used its", "networks: try again later"}};
    return errmsg_set(
        em, -ERR_BUSY, "%s share of the %" PRIu64 " %s, and the rest is reserved for other %s",
        texts[h->party.kind].who, h->table->limit, h->table->what, texts[h->party.kind].others);
}

/* The holder's counts include the unit that it asks for. */
static int check_holder(const struct share_holder *h, struct errmsg *em)
{
    const struct share_table *t = h->table;
    const struct share_holder *whole = h->user != NULL ? h->user : h;
    if (t->party_max != 0 && whole->held > t->party_max) {
        const bool is_user = h->party.kind == SHARE_USER;
        return errmsg_set(em, -ERR_BUSY, "%s reached the limit of %" PRIu64 " %s: %s",
                          is_user ? "you have" : "your address has", t->party_max, t->what,
                          is_user ? "close some of yours" : "try again later");
    }
    if (t->used > t->limit) {
        return errmsg_set(em, -ERR_BUSY, "the limit of %" PRIu64 " %s is reached: try again later",
                          t->limit, t->what);
    }
    if (h->group != NULL && h->group->held > share_of(h->group)) {
        return refuse_holder(h->group, em);
    }
    return h->held > share_of(h) || whole->held > share_of(whole) ? refuse_holder(h, em) : 0;
}

int share_take(struct share_table *t, const struct share_party *party, struct share_hold *hold,
               struct errmsg *em)
{
    const bool had_unit = hold->holder != NULL;
    const struct share_party before = had_unit ? hold->holder->party : *party;
    if (had_unit && memcmp(&before, party, sizeof before) == 0) {
        return 0;
    }
    share_count(t, party, hold);
    const int rc = check_holder(hold->holder, em);
    if (rc == 0) {
        return 0;
    }
    t->refused++;
    share_release(hold);
    if (had_unit) {
        share_count(t, &before, hold);
    }
    return rc;
}

void share_table_status(const struct share_table *t, struct share_status *ret)
{
    *ret = (struct share_status){.limit = t->limit, .used = t->used, .refused = t->refused};
    for (const struct share_holder *h = t->holders; h != NULL; h = h->hh.next) {
        const uint64_t share = share_of(h);
        if (share_is_nearly_used(t->limit, share, h->held) &&
            (ret->held == 0 || h->held * ret->share > ret->held * share)) {
            ret->kind = h->party.kind;
            ret->held = h->held;
            ret->share = share;
            text_copy(ret->name, sizeof ret->name, blob_str(h->party.name));
        }
    }
}
