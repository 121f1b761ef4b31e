#include "net_helper/nftables/ruleset.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <libnftnl/batch.h>
#include <libnftnl/chain.h>
#include <libnftnl/rule.h>
#include <libnftnl/set.h>
#include <libnftnl/table.h>
#include <libnftnl/udata.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define PAGE_BYTES (128u << 10)
#define MESSAGE_MAX_BYTES (64u << 10)
#define USERDATA_BYTES 32
#define NFT_HOST_BYTE_ORDER 1 /* as nft(8) numbers it */

static struct mnl_socket *netlink;
static struct nftnl_batch *batch; /* NULL: no change is queued */
static uint32_t sequence;
static char last_error[200];
static union {
    struct nlmsghdr header;
    char bytes[MESSAGE_MAX_BYTES];
} received;

void *nft_allocated(void *object)
{
    if (object == NULL) {
        (void)fputs("rap-net: out of memory\n", stderr);
        exit(1);
    }
    return object;
}

const char *nft_error(void)
{
    return last_error;
}

static int open_netlink(void)
{
    if (netlink != NULL) {
        return 0;
    }
    struct mnl_socket *s = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
    if (s == NULL) {
        return -errno;
    }
    if (mnl_socket_bind(s, 0, MNL_SOCKET_AUTOPID) != 0) {
        const int rc = -errno;
        (void)mnl_socket_close(s);
        return rc;
    }
    netlink = s;
    return 0;
}

int nft_socket(void)
{
    return netlink == NULL ? -1 : mnl_socket_get_fd(netlink);
}

void nft_adopt_socket(int fd)
{
    netlink = mnl_socket_fdopen(fd);
}

void nft_close(void)
{
    if (netlink != NULL) {
        (void)mnl_socket_close(netlink);
        netlink = NULL;
    }
}

/* --- the queue --- */

static void end_message(void)
{
    (void)nft_allocated(nftnl_batch_update(batch) == 0 ? batch : NULL);
}

static struct nlmsghdr *begin_message(uint16_t type, uint8_t family, uint16_t flags)
{
    if (batch == NULL) {
        batch = nft_allocated(nftnl_batch_alloc(PAGE_BYTES, MESSAGE_MAX_BYTES));
        (void)nftnl_batch_begin(nftnl_batch_buffer(batch), ++sequence);
        end_message();
    }
    return nftnl_nlmsg_build_hdr(nftnl_batch_buffer(batch), type, family, flags, ++sequence);
}

void nft_add_table(uint8_t family, const char *table)
{
    mnl_attr_put_strz(begin_message(NFT_MSG_NEWTABLE, family, NLM_F_CREATE), NFTA_TABLE_NAME,
                      table);
    end_message();
}

void nft_add_owned_table(uint8_t family, const char *table)
{
    struct nftnl_table *t = nft_allocated(nftnl_table_alloc());
    (void)nftnl_table_set_str(t, NFTNL_TABLE_NAME, table);
    nftnl_table_set_u32(t, NFTNL_TABLE_FLAGS, NFT_TABLE_F_OWNER);
    nftnl_table_nlmsg_build_payload(begin_message(NFT_MSG_NEWTABLE, family, NLM_F_CREATE), t);
    end_message();
    nftnl_table_free(t);
}

void nft_delete_table(uint8_t family, const char *table)
{
    mnl_attr_put_strz(begin_message(NFT_MSG_DELTABLE, family, 0), NFTA_TABLE_NAME, table);
    end_message();
}

void nft_add_chain(struct nft_name chain, const struct nft_hook *hook)
{
    struct nftnl_chain *c = nft_allocated(nftnl_chain_alloc());
    (void)nftnl_chain_set_str(c, NFTNL_CHAIN_TABLE, chain.table);
    (void)nftnl_chain_set_str(c, NFTNL_CHAIN_NAME, chain.name);
    if (hook != NULL) {
        (void)nftnl_chain_set_str(c, NFTNL_CHAIN_TYPE, hook->type);
        nftnl_chain_set_u32(c, NFTNL_CHAIN_HOOKNUM, hook->number);
        nftnl_chain_set_s32(c, NFTNL_CHAIN_PRIO, hook->priority);
        nftnl_chain_set_u32(c, NFTNL_CHAIN_POLICY, NF_ACCEPT);
    }
    nftnl_chain_nlmsg_build_payload(begin_message(NFT_MSG_NEWCHAIN, chain.family, NLM_F_CREATE), c);
    end_message();
    nftnl_chain_free(c);
}

static void queue_rule(uint16_t type, uint16_t flags, struct nft_name chain,
                       struct nftnl_rule *rule)
{
    (void)nftnl_rule_set_str(rule, NFTNL_RULE_TABLE, chain.table);
    (void)nftnl_rule_set_str(rule, NFTNL_RULE_CHAIN, chain.name);
    nftnl_rule_nlmsg_build_payload(begin_message(type, chain.family, flags), rule);
    end_message();
    nftnl_rule_free(rule);
}

void nft_queue_rule(struct nft_name chain, struct nftnl_rule *rule, bool append)
{
    queue_rule(NFT_MSG_NEWRULE, append ? NLM_F_CREATE | NLM_F_APPEND : NLM_F_CREATE, chain, rule);
}

void nft_flush_chain(struct nft_name chain)
{
    queue_rule(NFT_MSG_DELRULE, 0, chain, nft_allocated(nftnl_rule_alloc()));
}

void nft_delete_rule(struct nft_name chain, uint64_t handle)
{
    struct nftnl_rule *rule = nft_allocated(nftnl_rule_alloc());
    nftnl_rule_set_u64(rule, NFTNL_RULE_HANDLE, handle);
    queue_rule(NFT_MSG_DELRULE, 0, chain, rule);
}

static struct nftnl_set *new_set(struct nft_name set)
{
    struct nftnl_set *s = nft_allocated(nftnl_set_alloc());
    (void)nftnl_set_set_str(s, NFTNL_SET_TABLE, set.table);
    (void)nftnl_set_set_str(s, NFTNL_SET_NAME, set.name);
    return s;
}

/* Without this note, nft(8) prints device names backwards. */
static void mark_host_byte_order(struct nftnl_set *s)
{
    struct nftnl_udata_buf *note = nft_allocated(nftnl_udata_buf_alloc(USERDATA_BYTES));
    (void)nftnl_udata_put_u32(note, NFTNL_UDATA_SET_KEYBYTEORDER, NFT_HOST_BYTE_ORDER);
    (void)nftnl_set_set_data(s, NFTNL_SET_USERDATA, nftnl_udata_buf_data(note),
                             nftnl_udata_buf_len(note));
    nftnl_udata_buf_free(note);
}

void nft_add_set(struct nft_name set, const struct nft_set *spec)
{
    struct nftnl_set *s = new_set(set);
    nftnl_set_set_u32(s, NFTNL_SET_ID, sequence);
    nftnl_set_set_u32(s, NFTNL_SET_KEY_TYPE, spec->key);
    switch (spec->key) {
        case NFT_KEY_IPV4:
        case NFT_KEY_MARK:
            nftnl_set_set_u32(s, NFTNL_SET_KEY_LEN, sizeof(uint32_t));
            break;
        case NFT_KEY_IPV6:
            nftnl_set_set_u32(s, NFTNL_SET_KEY_LEN, sizeof(struct in6_addr));
            break;
        case NFT_KEY_PORT:
            nftnl_set_set_u32(s, NFTNL_SET_KEY_LEN, sizeof(uint16_t));
            break;
        case NFT_KEY_FLOW:
            nftnl_set_set_u32(s, NFTNL_SET_KEY_LEN, 3 * sizeof(uint32_t));
            break;
        case NFT_KEY_FLOW6:
            nftnl_set_set_u32(s, NFTNL_SET_KEY_LEN, sizeof(struct in6_addr) + 2 * sizeof(uint32_t));
            break;
        case NFT_KEY_DEVICE:
            nftnl_set_set_u32(s, NFTNL_SET_KEY_LEN, IF_NAMESIZE);
            mark_host_byte_order(s);
            break;
    }
    nftnl_set_set_u32(s, NFTNL_SET_FLAGS,
                      NFT_SET_TIMEOUT | (spec->dynamic ? NFT_SET_EVAL : 0) |
                          (spec->maps_to_ipv4 || spec->maps_to_ipv6 ? NFT_SET_MAP : 0));
    if (spec->maps_to_ipv4) {
        nftnl_set_set_u32(s, NFTNL_SET_DATA_TYPE, NFT_KEY_IPV4);
        nftnl_set_set_u32(s, NFTNL_SET_DATA_LEN, sizeof(uint32_t));
    } else if (spec->maps_to_ipv6) {
        nftnl_set_set_u32(s, NFTNL_SET_DATA_TYPE, NFT_KEY_IPV6);
        nftnl_set_set_u32(s, NFTNL_SET_DATA_LEN, sizeof(struct in6_addr));
    }
    if (spec->timeout_ms != 0) {
        nftnl_set_set_u64(s, NFTNL_SET_TIMEOUT, spec->timeout_ms);
    }
    nftnl_set_nlmsg_build_payload(begin_message(NFT_MSG_NEWSET, set.family, NLM_F_CREATE), s);
    end_message();
    nftnl_set_free(s);
}

static void queue_element(uint16_t type, uint16_t flags, struct nft_name set, const void *key,
                          size_t size, unsigned timeout_ms)
{
    struct nftnl_set *s = new_set(set);
    struct nftnl_set_elem *element = nft_allocated(nftnl_set_elem_alloc());
    (void)nftnl_set_elem_set(element, NFTNL_SET_ELEM_KEY, key, (uint32_t)size);
    if (timeout_ms != 0) {
        nftnl_set_elem_set_u64(element, NFTNL_SET_ELEM_TIMEOUT, timeout_ms);
    }
    nftnl_set_elem_add(s, element);
    nftnl_set_elems_nlmsg_build_payload(begin_message(type, set.family, flags), s);
    end_message();
    nftnl_set_free(s);
}

void nft_add_element(struct nft_name set, const void *key, size_t size, unsigned timeout_ms)
{
    queue_element(NFT_MSG_NEWSETELEM, NLM_F_CREATE, set, key, size, timeout_ms);
}

void nft_delete_element(struct nft_name set, const void *key, size_t size)
{
    queue_element(NFT_MSG_DELSETELEM, 0, set, key, size, 0);
}

/* --- the transaction --- */

static const char *string_attribute(const struct nlmsghdr *message, uint16_t type)
{
    const char *end = mnl_nlmsg_get_payload_tail(message);
    for (const struct nlattr *a = mnl_nlmsg_get_payload_offset(message, sizeof(struct nfgenmsg));
         mnl_attr_ok(a, (int)(end - (const char *)a)); a = mnl_attr_next(a)) {
        if (mnl_attr_get_type(a) == type && mnl_attr_validate(a, MNL_TYPE_NUL_STRING) == 0) {
            return mnl_attr_get_str(a);
        }
    }
    return "?";
}

/* The kernel returns the rejected message inside its error. Attribute 1 of each message names the table. */
static void describe_rejection(const struct nlmsghdr *error_message)
{
    static const struct {
        uint16_t type, name_attribute;
        const char *object;
    } objects[] = {
        {NFT_MSG_NEWCHAIN, NFTA_CHAIN_NAME, "chain"},
        {NFT_MSG_NEWRULE, NFTA_RULE_CHAIN, "a rule in chain"},
        {NFT_MSG_DELRULE, NFTA_RULE_CHAIN, "a rule in chain"},
        {NFT_MSG_NEWSET, NFTA_SET_NAME, "set"},
        {NFT_MSG_NEWSETELEM, NFTA_SET_ELEM_LIST_SET, "an element of set"},
        {NFT_MSG_DELSETELEM, NFTA_SET_ELEM_LIST_SET, "an element of set"},
    };
    const struct nlmsgerr *error = mnl_nlmsg_get_payload(error_message);
    const struct nlmsghdr *rejected = &error->msg;
    const char *cause = strerror(-error->error);
    if (NFNL_SUBSYS_ID(rejected->nlmsg_type) != NFNL_SUBSYS_NFTABLES ||
        mnl_nlmsg_get_payload_len(error_message) < sizeof error->error + rejected->nlmsg_len) {
        (void)snprintf(last_error, sizeof last_error, "nftables rejected the change: %s", cause);
        return;
    }
    const char *table = string_attribute(rejected, NFTA_TABLE_NAME);
    for (size_t i = 0; i < MNL_ARRAY_SIZE(objects); i++) {
        if (objects[i].type == NFNL_MSG_TYPE(rejected->nlmsg_type)) {
            (void)snprintf(last_error, sizeof last_error, "nftables rejected %s %s of table %s: %s",
                           objects[i].object, string_attribute(rejected, objects[i].name_attribute),
                           table, cause);
            return;
        }
    }
    (void)snprintf(last_error, sizeof last_error, "nftables rejected table %s: %s", table, cause);
}

/* The kernel runs the transaction inside sendmsg, so its errors are already waiting. The first one is the cause.
 * ENOBUFS means that there were more errors than the socket could hold. */
static int read_rejections(void)
{
    int rc = 0, overflow = 0;
    for (;;) {
        const ssize_t n = recv(mnl_socket_get_fd(netlink), &received, sizeof received,
                               MSG_DONTWAIT);
        if (n < 0 && errno != ENOBUFS) {
            return rc != 0 ? rc : overflow;
        }
        overflow = n < 0 ? -ENOBUFS : overflow;
        if (rc == 0 && n > 0 && mnl_nlmsg_ok(&received.header, (int)n) &&
            received.header.nlmsg_type == NLMSG_ERROR) {
            rc = ((const struct nlmsgerr *)mnl_nlmsg_get_payload(&received.header))->error;
            describe_rejection(&received.header);
        }
    }
}

static int send_batch(void)
{
    const int fd = mnl_socket_get_fd(netlink), pages = nftnl_batch_iovec_len(batch);
    struct iovec *parts = nft_allocated(calloc((size_t)pages, sizeof *parts));
    nftnl_batch_iovec(batch, parts, (uint32_t)pages);
    if (pages > 1) { /* a transaction must fit into the send buffer */
        const int bytes = (pages + 1) * (int)PAGE_BYTES;
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof bytes);
    }
    const struct msghdr message = {.msg_iov = parts, .msg_iovlen = (size_t)pages};
    const int rc = sendmsg(fd, &message, 0) < 0 ? -errno : 0;
    free(parts);
    return rc;
}

int nft_commit(void)
{
    if (batch == NULL) {
        return 0;
    }
    (void)nftnl_batch_end(nftnl_batch_buffer(batch), ++sequence);
    end_message();
    last_error[0] = '\0';
    int rc = open_netlink();
    rc = rc != 0 ? rc : send_batch();
    rc = rc != 0 ? rc : read_rejections();
    if (rc != 0 && last_error[0] == '\0') {
        (void)snprintf(last_error, sizeof last_error, "cannot use nftables: %s", strerror(-rc));
    }
    nftnl_batch_free(batch);
    batch = NULL;
    return rc;
}

int nft_query(struct nlmsghdr *request, int (*reply)(const struct nlmsghdr *, void *), void *data)
{
    int rc = open_netlink();
    if (rc != 0) {
        return rc;
    }
    request->nlmsg_seq = ++sequence;
    int state = mnl_socket_sendto(netlink, request, request->nlmsg_len) < 0 ? MNL_CB_ERROR
                                                                            : MNL_CB_OK;
    while (state == MNL_CB_OK) {
        const ssize_t n = mnl_socket_recvfrom(netlink, &received, sizeof received);
        state = n < 0 ? MNL_CB_ERROR
                      : mnl_cb_run(&received, (size_t)n, sequence, mnl_socket_get_portid(netlink),
                                   reply, data);
    }
    rc = state == MNL_CB_ERROR ? -errno : 0;
    /* Discard the rest of an interrupted answer, which would otherwise precede the next one. */
    while (recv(mnl_socket_get_fd(netlink), &received, sizeof received, MSG_DONTWAIT) > 0) {
    }
    return rc;
}
