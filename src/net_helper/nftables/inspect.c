#include "net_helper/nftables/inspect.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <libnftnl/chain.h>
#include <libnftnl/expr.h>
#include <libnftnl/rule.h>
#include <linux/netfilter/nf_tables.h>
#include <string.h>

union request {
    struct nlmsghdr header;
    char bytes[1024];
};

struct search {
    void (*found)(const char *device, uint64_t handle, void *data);
    void *data;
};

static int on_chain(const struct nlmsghdr *message, void *data)
{
    bool *drops = data;
    struct nftnl_chain *c = nft_allocated(nftnl_chain_alloc());
    *drops = nftnl_chain_nlmsg_parse(message, c) == 0 &&
             nftnl_chain_is_set(c, NFTNL_CHAIN_POLICY) &&
             nftnl_chain_get_u32(c, NFTNL_CHAIN_POLICY) == NF_DROP;
    nftnl_chain_free(c);
    return MNL_CB_STOP;
}

static int query_chain(struct nft_name chain, bool *ret_drops)
{
    union request request = {.bytes = {0}};
    struct nlmsghdr *h = nftnl_nlmsg_build_hdr(request.bytes, NFT_MSG_GETCHAIN, chain.family, 0, 0);
    mnl_attr_put_strz(h, NFTA_CHAIN_TABLE, chain.table);
    mnl_attr_put_strz(h, NFTA_CHAIN_NAME, chain.name);
    return nft_query(h, on_chain, ret_drops);
}

int nft_chain_drops(struct nft_name chain)
{
    bool drops = false;
    const int rc = query_chain(chain, &drops);
    return rc == 0 || rc == -ENOENT ? drops : rc;
}

bool nft_chain_exists(struct nft_name chain)
{
    bool drops;
    return query_chain(chain, &drops) == 0;
}

static const struct nftnl_expr *next_named(struct nftnl_expr_iter *it, const char *name)
{
    const struct nftnl_expr *e = nftnl_expr_iter_next(it);
    return e != NULL && strcmp(nftnl_expr_get_str(e, NFTNL_EXPR_NAME), name) == 0 ? e : NULL;
}

/* Returns the device name, which points into the rule, or NULL for a rule of another form. */
static const char *accepted_device(struct nftnl_expr_iter *it)
{
    const struct nftnl_expr *meta = next_named(it, "meta");
    const struct nftnl_expr *cmp = next_named(it, "cmp");
    const struct nftnl_expr *counter = next_named(it, "counter");
    const struct nftnl_expr *verdict = next_named(it, "immediate");
    if (meta == NULL || cmp == NULL || counter == NULL || verdict == NULL) {
        return NULL;
    }
    uint32_t size = 0;
    const uint32_t key = nftnl_expr_get_u32(meta, NFTNL_EXPR_META_KEY);
    const char *device = nftnl_expr_get(cmp, NFTNL_EXPR_CMP_DATA, &size);
    const bool matches = (key == NFT_META_IIFNAME || key == NFT_META_OIFNAME) &&
                         nftnl_expr_get_u32(cmp, NFTNL_EXPR_CMP_OP) == NFT_CMP_EQ &&
                         device != NULL && memchr(device, '\0', size) != NULL &&
                         nftnl_expr_get_u32(verdict, NFTNL_EXPR_IMM_VERDICT) == NF_ACCEPT;
    return matches ? device : NULL;
}

static int on_rule(const struct nlmsghdr *message, void *data)
{
    const struct search *search = data;
    struct nftnl_rule *rule = nft_allocated(nftnl_rule_alloc());
    if (nftnl_rule_nlmsg_parse(message, rule) == 0) {
        struct nftnl_expr_iter *it = nft_allocated(nftnl_expr_iter_create(rule));
        const char *device = accepted_device(it);
        if (device != NULL) {
            search->found(device, nftnl_rule_get_u64(rule, NFTNL_RULE_HANDLE), search->data);
        }
        nftnl_expr_iter_destroy(it);
    }
    nftnl_rule_free(rule);
    return MNL_CB_OK;
}

int nft_find_device_rules(struct nft_name chain,
                          void (*found)(const char *device, uint64_t handle, void *data),
                          void *data)
{
    union request request = {.bytes = {0}};
    struct search search = {found, data};
    struct nlmsghdr *h = nftnl_nlmsg_build_hdr(request.bytes, NFT_MSG_GETRULE, chain.family,
                                               NLM_F_DUMP, 0);
    mnl_attr_put_strz(h, NFTA_RULE_TABLE, chain.table);
    mnl_attr_put_strz(h, NFTA_RULE_CHAIN, chain.name);
    return nft_query(h, on_rule, &search);
}
