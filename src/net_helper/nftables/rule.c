#include "net_helper/nftables/rule.h"

#include <stdio.h> /* libnftnl/expr.h needs FILE */

#include <libnftnl/expr.h>
#include <libnftnl/rule.h>
#include <libnftnl/udata.h>
#include <linux/netfilter/nf_conntrack_tuple_common.h>
#include <string.h>

/* Each step uses this one register, so an operand lasts only until the next step. */
#define REGISTER NFT_REG_1
#define IP_CHECKSUM_OFFSET 10
#define TCP_OPTION_MSS 2

struct nft_builder {
    struct nftnl_rule *rule;
    uint8_t protocol; /* the NFPROTO_* that the rule is known to see */
};

/* Writes a number as the kernel stores the field. */
static void encode(struct nft_field field, uint32_t number, uint8_t out[NFT_VALUE_MAX])
{
    const bool from_packet = field.source == FROM_PAYLOAD ||
                             (field.source == FROM_ORIGINAL_TUPLE && field.key != NFT_CT_ZONE);
    if (field.size == 1) {
        out[0] = (uint8_t)number;
    } else if (field.size == 2) {
        const uint16_t value = from_packet ? htons((uint16_t)number) : (uint16_t)number;
        memcpy(out, &value, sizeof value);
    } else {
        const uint32_t value = from_packet ? htonl(number) : number;
        memcpy(out, &value, sizeof value);
    }
}

/* --- expressions --- */

static struct nftnl_expr *add(struct nft_builder *b, const char *name)
{
    struct nftnl_expr *e = nft_allocated(nftnl_expr_alloc(name));
    nftnl_rule_add_expr(b->rule, e);
    return e;
}

/* Adds the expression that loads the field into the register, or that stores the register in the field. */
static void add_access(struct nft_builder *b, struct nft_field field, bool store)
{
    struct nftnl_expr *e;
    switch (field.source) {
        case FROM_META:
            e = add(b, "meta");
            nftnl_expr_set_u32(e, NFTNL_EXPR_META_KEY, field.key);
            nftnl_expr_set_u32(e, store ? NFTNL_EXPR_META_SREG : NFTNL_EXPR_META_DREG, REGISTER);
            break;
        case FROM_PAYLOAD:
            e = add(b, "payload");
            nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_BASE, field.key);
            nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_OFFSET, field.offset);
            nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_LEN, field.size);
            nftnl_expr_set_u32(e, store ? NFTNL_EXPR_PAYLOAD_SREG : NFTNL_EXPR_PAYLOAD_DREG,
                               REGISTER);
            break;
        case FROM_CONNTRACK:
        case FROM_ORIGINAL_TUPLE:
            e = add(b, "ct");
            nftnl_expr_set_u32(e, NFTNL_EXPR_CT_KEY, field.key);
            nftnl_expr_set_u32(e, store ? NFTNL_EXPR_CT_SREG : NFTNL_EXPR_CT_DREG, REGISTER);
            if (field.source == FROM_ORIGINAL_TUPLE) {
                nftnl_expr_set_u8(e, NFTNL_EXPR_CT_DIR, IP_CT_DIR_ORIGINAL);
            }
            break;
        case FROM_FIB:
            e = add(b, "fib");
            nftnl_expr_set_u32(e, NFTNL_EXPR_FIB_FLAGS, field.key);
            nftnl_expr_set_u32(e, NFTNL_EXPR_FIB_RESULT, NFT_FIB_RESULT_ADDRTYPE);
            nftnl_expr_set_u32(e, NFTNL_EXPR_FIB_DREG, REGISTER);
            break;
        case FROM_SOCKET:
            e = add(b, "socket");
            nftnl_expr_set_u32(e, NFTNL_EXPR_SOCKET_KEY, field.key);
            nftnl_expr_set_u32(e, NFTNL_EXPR_SOCKET_DREG, REGISTER);
            break;
    }
}

static void add_comparison(struct nft_builder *b, bool negated, const void *value, uint32_t size)
{
    struct nftnl_expr *e = add(b, "cmp");
    nftnl_expr_set_u32(e, NFTNL_EXPR_CMP_SREG, REGISTER);
    nftnl_expr_set_u32(e, NFTNL_EXPR_CMP_OP, negated ? NFT_CMP_NEQ : NFT_CMP_EQ);
    (void)nftnl_expr_set(e, NFTNL_EXPR_CMP_DATA, value, size);
}

static void add_bitwise(struct nft_builder *b, const void *mask, const void *flip, uint32_t size)
{
    struct nftnl_expr *e = add(b, "bitwise");
    nftnl_expr_set_u32(e, NFTNL_EXPR_BITWISE_SREG, REGISTER);
    nftnl_expr_set_u32(e, NFTNL_EXPR_BITWISE_DREG, REGISTER);
    nftnl_expr_set_u32(e, NFTNL_EXPR_BITWISE_LEN, size);
    (void)nftnl_expr_set(e, NFTNL_EXPR_BITWISE_MASK, mask, size);
    (void)nftnl_expr_set(e, NFTNL_EXPR_BITWISE_XOR, flip, size);
}

/* An inet table sees both IP versions, whose headers differ. */
static void require_protocol(struct nft_builder *b, uint8_t protocol)
{
    if (protocol != 0 && protocol != b->protocol) {
        add_access(b, FIELD_NFPROTO, false);
        add_comparison(b, false, &protocol, sizeof protocol);
        b->protocol = protocol;
    }
}

static void add_load(struct nft_builder *b, struct nft_field field)
{
    require_protocol(b, field.protocol);
    add_access(b, field, false);
}

/* --- matches --- */

/* `code` is the number of bytes to compare. */
static void emit_match(struct nft_builder *b, const struct nft_step *s)
{
    static const uint8_t zero[NFT_VALUE_MAX];
    add_load(b, s->field);
    if (s->masked) {
        add_bitwise(b, s->mask, zero, s->field.size);
    }
    add_comparison(b, s->negated, s->value, (uint32_t)s->code);
}

static struct nft_step match(struct nft_field field)
{
    return (struct nft_step){.emit = emit_match, .field = field, .code = (int32_t)field.size};
}

struct nft_step nft_not(struct nft_step step)
{
    step.negated = !step.negated;
    return step;
}

struct nft_step nft_equals(struct nft_field field, uint32_t value)
{
    struct nft_step s = match(field);
    encode(field, value, s.value);
    return s;
}

struct nft_step nft_masked_equals(struct nft_field field, uint32_t mask, uint32_t value)
{
    struct nft_step s = nft_equals(field, value);
    encode(field, mask, s.mask);
    s.masked = true;
    return s;
}

struct nft_step nft_masked_bytes(struct nft_field field, const uint8_t *mask, const uint8_t *value)
{
    struct nft_step s = match(field);
    for (uint32_t i = 0; i < field.size; i++) {
        s.mask[i] = mask[i];
        s.value[i] = value[i] & mask[i];
    }
    s.masked = true;
    return s;
}

struct nft_step nft_any_bit(struct nft_field field, uint32_t bits)
{
    return nft_not(nft_masked_equals(field, bits, 0));
}

struct nft_step nft_prefix(struct nft_field field, struct cidr prefix)
{
    return prefix.len == 32 ? nft_equals(field, prefix.base)
                            : nft_masked_equals(field, ~(UINT32_MAX >> prefix.len), prefix.base);
}

struct nft_step nft_prefix6(struct nft_field field, struct in6_addr address, unsigned bits)
{
    struct nft_step s = match(field);
    memcpy(s.value, &address, sizeof address);
    for (unsigned i = 0; i < bits; i++) {
        s.mask[i / 8] |= (uint8_t)(0x80u >> i % 8);
    }
    s.masked = true;
    return s;
}

struct nft_step nft_ip6_prefix(struct nft_field field, const struct ip6_prefix *prefix)
{
    struct in6_addr address;
    memcpy(&address, prefix->address, sizeof address);
    return nft_prefix6(field, address, prefix->length);
}

struct nft_step nft_device(struct nft_field field, const char *name)
{
    struct nft_step s = match(field);
    const size_t len = strnlen(name, IF_NAMESIZE - 1);
    memcpy(s.value, name, len);
    if (len > 1 && name[len - 1] == '*') {
        s.code = (int32_t)len - 1;
    }
    return s;
}

static void emit_member(struct nft_builder *b, const struct nft_step *s)
{
    add_load(b, s->field);
    struct nftnl_expr *e = add(b, "lookup");
    nftnl_expr_set_u32(e, NFTNL_EXPR_LOOKUP_SREG, REGISTER);
    (void)nftnl_expr_set_str(e, NFTNL_EXPR_LOOKUP_SET, s->text);
    nftnl_expr_set_u32(e, NFTNL_EXPR_LOOKUP_FLAGS, s->negated ? NFT_LOOKUP_F_INV : 0);
}

struct nft_step nft_member(struct nft_field field, struct nft_name set)
{
    return (struct nft_step){.emit = emit_member, .field = field, .text = set.name};
}

/* --- operands --- */

static void emit_constant(struct nft_builder *b, const struct nft_step *s)
{
    struct nftnl_expr *e = add(b, "immediate");
    nftnl_expr_set_u32(e, NFTNL_EXPR_IMM_DREG, REGISTER);
    (void)nftnl_expr_set(e, NFTNL_EXPR_IMM_DATA, s->value, s->field.size);
}

struct nft_step nft_address(uint32_t address)
{
    struct nft_step s = {.emit = emit_constant, .field = FIELD_IP_DADDR};
    encode(s.field, address, s.value);
    return s;
}

static void emit_load(struct nft_builder *b, const struct nft_step *s)
{
    add_load(b, s->field);
    if (s->masked) {
        add_bitwise(b, s->mask, s->value, s->field.size);
    }
}

struct nft_step nft_load(struct nft_field field)
{
    return (struct nft_step){.emit = emit_load, .field = field};
}

struct nft_step nft_load_masked(struct nft_field field, uint32_t mask, uint32_t flip)
{
    struct nft_step s = nft_masked_equals(field, mask, flip);
    s.emit = emit_load;
    return s;
}

struct nft_step nft_load_prefix6(struct nft_field field, unsigned bits)
{
    struct nft_step s = nft_prefix6(field, (struct in6_addr){.s6_addr = {0}}, bits);
    s.emit = emit_load;
    return s;
}

static struct nftnl_expr *add_payload(struct nft_builder *b, struct nft_field field)
{
    require_protocol(b, field.protocol);
    struct nftnl_expr *e = add(b, "payload");
    nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_BASE, field.key);
    nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_OFFSET, field.offset);
    nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_LEN, field.size);
    return e;
}

static void emit_load_word(struct nft_builder *b, const struct nft_step *s)
{
    nftnl_expr_set_u32(add_payload(b, s->field), NFTNL_EXPR_PAYLOAD_DREG,
                       NFT_REG32_00 + (uint32_t)s->code);
}

struct nft_step nft_load_word(struct nft_field field, unsigned word)
{
    return (struct nft_step){.emit = emit_load_word, .field = field, .code = (int32_t)word};
}

/* `code` is 1 for a map. */
static void emit_lookup(struct nft_builder *b, const struct nft_step *s)
{
    struct nftnl_expr *e = add(b, "lookup");
    nftnl_expr_set_u32(e, NFTNL_EXPR_LOOKUP_SREG, REGISTER);
    (void)nftnl_expr_set_str(e, NFTNL_EXPR_LOOKUP_SET, s->text);
    nftnl_expr_set_u32(e, NFTNL_EXPR_LOOKUP_FLAGS, s->negated ? NFT_LOOKUP_F_INV : 0);
    if (s->code == 1) {
        nftnl_expr_set_u32(e, NFTNL_EXPR_LOOKUP_DREG, REGISTER);
    }
}

struct nft_step nft_map(struct nft_name map)
{
    return (struct nft_step){.emit = emit_lookup, .text = map.name, .code = 1};
}

struct nft_step nft_lookup(struct nft_name set)
{
    return (struct nft_step){.emit = emit_lookup, .text = set.name};
}

/* --- statements --- */

static void emit_rewrite_source(struct nft_builder *b, const struct nft_step *s)
{
    struct nftnl_expr *e = add_payload(b, s->field);
    nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_SREG, REGISTER);
    if (s->field.protocol == NFPROTO_IPV4) { /* the IPv6 header has no checksum */
        nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_CSUM_TYPE, NFT_PAYLOAD_CSUM_INET);
        nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_CSUM_OFFSET, IP_CHECKSUM_OFFSET);
    }
    nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_FLAGS, NFT_PAYLOAD_L4CSUM_PSEUDOHDR);
}

struct nft_step nft_rewrite_source(void)
{
    return (struct nft_step){.emit = emit_rewrite_source, .field = FIELD_IP_SADDR};
}

struct nft_step nft_rewrite_source6(void)
{
    return (struct nft_step){.emit = emit_rewrite_source, .field = FIELD_IP6_SADDR};
}

static void emit_clamp_mss(struct nft_builder *b, const struct nft_step *s)
{
    (void)s;
    struct nftnl_expr *e = add(b, "rt");
    nftnl_expr_set_u32(e, NFTNL_EXPR_RT_KEY, NFT_RT_TCPMSS);
    nftnl_expr_set_u32(e, NFTNL_EXPR_RT_DREG, REGISTER);
    e = add(b, "byteorder");
    nftnl_expr_set_u32(e, NFTNL_EXPR_BYTEORDER_SREG, REGISTER);
    nftnl_expr_set_u32(e, NFTNL_EXPR_BYTEORDER_DREG, REGISTER);
    nftnl_expr_set_u32(e, NFTNL_EXPR_BYTEORDER_OP, NFT_BYTEORDER_HTON);
    nftnl_expr_set_u32(e, NFTNL_EXPR_BYTEORDER_LEN, sizeof(uint16_t));
    nftnl_expr_set_u32(e, NFTNL_EXPR_BYTEORDER_SIZE, sizeof(uint16_t));
    e = add(b, "exthdr");
    nftnl_expr_set_u32(e, NFTNL_EXPR_EXTHDR_SREG, REGISTER);
    nftnl_expr_set_u32(e, NFTNL_EXPR_EXTHDR_OP, NFT_EXTHDR_OP_TCPOPT);
    nftnl_expr_set_u8(e, NFTNL_EXPR_EXTHDR_TYPE, TCP_OPTION_MSS);
    nftnl_expr_set_u32(e, NFTNL_EXPR_EXTHDR_OFFSET, 2); /* after the kind and the length */
    nftnl_expr_set_u32(e, NFTNL_EXPR_EXTHDR_LEN, sizeof(uint16_t));
}

struct nft_step nft_clamp_mss(void)
{
    return (struct nft_step){.emit = emit_clamp_mss};
}

static void emit_nat(struct nft_builder *b, const struct nft_step *s)
{
    struct nftnl_expr *e = add(b, "nat");
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_TYPE, (uint32_t)s->code);
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_FAMILY, NFPROTO_IPV4);
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_REG_ADDR_MIN, REGISTER);
}

struct nft_step nft_snat(void)
{
    return (struct nft_step){.emit = emit_nat, .code = NFT_NAT_SNAT};
}

struct nft_step nft_dnat(void)
{
    return (struct nft_step){.emit = emit_nat, .code = NFT_NAT_DNAT};
}

/* The port has a register of its own, because a translation can need an address too. */
static void add_port(struct nft_builder *b, const struct nft_step *s)
{
    struct nftnl_expr *e = add(b, "immediate");
    nftnl_expr_set_u32(e, NFTNL_EXPR_IMM_DREG, NFT_REG_2);
    nftnl_expr_set_u16(e, NFTNL_EXPR_IMM_DATA, htons((uint16_t)s->code));
}

static void emit_dnat_with_port(struct nft_builder *b, const struct nft_step *s)
{
    add_port(b, s);
    struct nftnl_expr *e = add(b, "nat");
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_TYPE, NFT_NAT_DNAT);
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_FAMILY, NFPROTO_IPV4);
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_REG_ADDR_MIN, REGISTER);
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_REG_PROTO_MIN, NFT_REG_2);
}

struct nft_step nft_dnat_with_port(uint16_t port)
{
    return (struct nft_step){.emit = emit_dnat_with_port, .code = port};
}

static void emit_redirect(struct nft_builder *b, const struct nft_step *s)
{
    add_port(b, s);
    nftnl_expr_set_u32(add(b, "redir"), NFTNL_EXPR_REDIR_REG_PROTO_MIN, NFT_REG_2);
}

struct nft_step nft_redirect(uint16_t port)
{
    return (struct nft_step){.emit = emit_redirect, .code = port};
}

static void emit_dnat_to_ipv6_source(struct nft_builder *b, const struct nft_step *s)
{
    add_load(b, FIELD_IP6_SADDR);
    add_port(b, s);
    struct nftnl_expr *e = add(b, "nat");
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_TYPE, NFT_NAT_DNAT);
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_FAMILY, NFPROTO_IPV6);
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_REG_ADDR_MIN, REGISTER);
    nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_REG_PROTO_MIN, NFT_REG_2);
}

struct nft_step nft_dnat_to_ipv6_source(uint16_t port)
{
    return (struct nft_step){.emit = emit_dnat_to_ipv6_source, .code = port};
}

static void add_dynset(struct nft_builder *b, const struct nft_step *s, enum nft_dynset_ops op)
{
    struct nftnl_expr *e = add(b, "dynset");
    nftnl_expr_set_u32(e, NFTNL_EXPR_DYNSET_SREG_KEY, REGISTER);
    nftnl_expr_set_u32(e, NFTNL_EXPR_DYNSET_OP, op);
    (void)nftnl_expr_set_str(e, NFTNL_EXPR_DYNSET_SET_NAME, s->text);
    if (s->code != 0) {
        nftnl_expr_set_u32(e, NFTNL_EXPR_DYNSET_SREG_DATA, NFT_REG32_00 + (uint32_t)s->code);
    }
}

static void emit_update(struct nft_builder *b, const struct nft_step *s)
{
    add_dynset(b, s, NFT_DYNSET_OP_UPDATE);
}

static void emit_delete(struct nft_builder *b, const struct nft_step *s)
{
    add_dynset(b, s, NFT_DYNSET_OP_DELETE);
}

struct nft_step nft_delete_from_map(struct nft_name map)
{
    return (struct nft_step){.emit = emit_delete, .text = map.name, .code = NFT_MAP_VALUE_WORD};
}

struct nft_step nft_update_map(struct nft_name map)
{
    return (struct nft_step){.emit = emit_update, .text = map.name, .code = NFT_MAP_VALUE_WORD};
}

struct nft_step nft_update(struct nft_name set)
{
    return (struct nft_step){.emit = emit_update, .text = set.name};
}

static void emit_assignment(struct nft_builder *b, const struct nft_step *s)
{
    require_protocol(b, s->field.protocol);
    emit_constant(b, s);
    add_access(b, s->field, true);
}

struct nft_step nft_assign(struct nft_field field, uint32_t value)
{
    struct nft_step s = {.emit = emit_assignment, .field = field};
    encode(field, value, s.value);
    return s;
}

static void emit_store(struct nft_builder *b, const struct nft_step *s)
{
    add_access(b, s->field, true);
}

struct nft_step nft_store(struct nft_field field)
{
    return (struct nft_step){.emit = emit_store, .field = field};
}

/* For an expression without attributes. */
static void emit_named(struct nft_builder *b, const struct nft_step *s)
{
    (void)add(b, s->text);
}

struct nft_step nft_masquerade(void)
{
    return (struct nft_step){.emit = emit_named, .text = "masq"};
}

struct nft_step nft_notrack(void)
{
    return (struct nft_step){.emit = emit_named, .text = "notrack"};
}

struct nft_step nft_counter(void)
{
    return (struct nft_step){.emit = emit_named, .text = "counter"};
}

static void emit_verdict(struct nft_builder *b, const struct nft_step *s)
{
    struct nftnl_expr *e = add(b, "immediate");
    nftnl_expr_set_u32(e, NFTNL_EXPR_IMM_DREG, NFT_REG_VERDICT);
    nftnl_expr_set_u32(e, NFTNL_EXPR_IMM_VERDICT, (uint32_t)s->code);
    if (s->text != NULL) {
        (void)nftnl_expr_set_str(e, NFTNL_EXPR_IMM_CHAIN, s->text);
    }
}

struct nft_step nft_accept(void)
{
    return (struct nft_step){.emit = emit_verdict, .code = NF_ACCEPT};
}

struct nft_step nft_drop(void)
{
    return (struct nft_step){.emit = emit_verdict, .code = NF_DROP};
}

struct nft_step nft_return(void)
{
    return (struct nft_step){.emit = emit_verdict, .code = NFT_RETURN};
}

struct nft_step nft_jump(struct nft_name chain)
{
    return (struct nft_step){.emit = emit_verdict, .code = NFT_JUMP, .text = chain.name};
}

static void emit_reject(struct nft_builder *b, const struct nft_step *s)
{
    struct nftnl_expr *e = add(b, "reject");
    nftnl_expr_set_u32(e, NFTNL_EXPR_REJECT_TYPE, (uint32_t)s->code);
    nftnl_expr_set_u8(e, NFTNL_EXPR_REJECT_CODE, s->value[0]);
}

struct nft_step nft_reject(void)
{
    return (struct nft_step){.emit = emit_reject,
                             .code = NFT_REJECT_ICMPX_UNREACH,
                             .value = {NFT_REJECT_ICMPX_PORT_UNREACH}};
}

struct nft_step nft_reject_ipv6_prohibited(void)
{
    enum { ADMINISTRATIVELY_PROHIBITED = 1 };
    return (struct nft_step){.emit = emit_reject,
                             .code = NFT_REJECT_ICMP_UNREACH,
                             .value = {ADMINISTRATIVELY_PROHIBITED}};
}

struct nft_step nft_reject_with_reset(void)
{
    return (struct nft_step){.emit = emit_reject, .code = NFT_REJECT_TCP_RST};
}

static void emit_comment(struct nft_builder *b, const struct nft_step *s)
{
    struct nftnl_udata_buf *note = nft_allocated(nftnl_udata_buf_alloc(NFT_USERDATA_MAXLEN));
    (void)nftnl_udata_put_strz(note, NFTNL_UDATA_RULE_COMMENT, s->text);
    (void)nftnl_rule_set_data(b->rule, NFTNL_RULE_USERDATA, nftnl_udata_buf_data(note),
                              nftnl_udata_buf_len(note));
    nftnl_udata_buf_free(note);
}

struct nft_step nft_comment(const char *text)
{
    return (struct nft_step){.emit = emit_comment, .text = text};
}

void nft_add_rule(struct nft_name chain, bool append, const struct nft_step *steps)
{
    struct nft_builder b = {.rule = nft_allocated(nftnl_rule_alloc()), .protocol = chain.family};
    for (const struct nft_step *s = steps; s->emit != NULL; s++) {
        s->emit(&b, s);
    }
    nft_queue_rule(chain, b.rule, append);
}
