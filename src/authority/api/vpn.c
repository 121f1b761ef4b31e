/* Networks as people see them: what is decided, and how it is (node_api/vpn_serve.h). */
#include "authority/api/call_impl.h"
#include "authority/nouns/network/vpn.h"
#include "authority/node_api/serve.h"
#include "wire/vpn_routes.h"

static void put_routes(const struct vpn_routes *routes, struct mp_writer *w)
{
    size_t at = mp_list_begin(w);
    for (uint32_t i = 0; i < routes->count; i++) {
        const struct vpn_rule *r = &routes->rule[i];
        char cidr[VPN_NETWORK_MAX_BYTES + 1];
        struct mp_doc d;
        vpn_part_format(&r->part, cidr);
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "cidr", cidr);
        mp_doc_str(w, &d, "action", vpn_action_names[r->action - 1]);
        mp_doc_int(w, &d, "priority", r->priority);
        mp_doc_str(w, &d, "qos_class",
                   r->qos_class == 0 ? NULL : qos_class_names[r->qos_class - 1]);
        mp_doc_end(w, &d);
    }
    mp_list_end(w, at, routes->count);
}

/* A node that is added later does not take over by itself: the one that is out may still lead there, and does not know of it. */
static bool owner_is_out(struct blob row, char ret_owner[NAME_MAX_BYTES + 1])
{
    struct mp_reader r;
    bool out = mp_find(row, "owner_node_id").len > 1; /* a tenant's row names no router */
    mp_find_str(row, "owner_name", ret_owner, NAME_MAX_BYTES + 1);
    mp_reader_init(&r, mp_find(row, "node_names"));
    for (uint32_t n = mp_get_array(&r, POOL_MEMBERS_MAX); n > 0; n--) {
        out = !blob_equal(mp_get_str(&r, NAME_MAX_BYTES), blob_str(ret_owner)) && out;
    }
    return out && r.err == 0;
}

static const char *state_of(struct authority *a, const struct uuid *vpn, struct blob row,
                            char ret_detail[VPN_DETAIL_MAX + 1])
{
    char desired[16], owner[NAME_MAX_BYTES + 1];
    mp_find_str(row, "desired_state", desired, sizeof desired);
    if (strcmp(desired, "disabled") == 0) {
        return "disabled";
    }
    if (owner_is_out(row, owner)) {
        (void)snprintf(
            ret_detail, VPN_DETAIL_MAX + 1,
            "subnet router %s is fenced; run `rap subnet move` if no standby router takes over",
            owner);
        return "waiting";
    }
    return vpn_live_state(a, vpn, ret_detail);
}

static void put_vpn(struct authority *a, struct blob row, bool alone, struct mp_writer *w)
{
    char id[UUID_TEXT_MAX], real[VPN_NETWORK_MAX_BYTES + 1], detail[VPN_DETAIL_MAX + 1] = "";
    char nat[8];
    struct uuid vpn = UUID_NIL;
    struct mp_doc d;
    struct vpn_routes routes = {.count = 0};
    mp_find_str(row, "id", id, sizeof id);
    (void)uuid_parse(id, &vpn);
    (void)fsm_vpn_routes(state_db(a), id, &routes);
    mp_doc_begin(w, &d);
    mp_doc_copy(w, &d, row);
    mp_find_str(row, "real_network", real, sizeof real);
    mp_find_str(row, "nat", nat, sizeof nat);
    mp_doc_str(w, &d, "state", state_of(a, &vpn, row, detail));
    mp_doc_key(w, &d, "detail");
    if (detail[0] == '\0') {
        mp_put_nil(w);
    } else if (strcmp(nat, "off") == 0 && strcmp(detail, VPN_NO_SENSE) == 0) {
        mp_put_str(w, "the subnet router runs a version that does not support routing without NAT; "
                      "upgrade the node");
    } else if (vpn_routes_restrict(&routes) && strcmp(detail, VPN_NO_SENSE) == 0) {
        mp_put_str(w,
                   "the subnet router runs a version that does not support these route policies; "
                   "upgrade the node");
    } else if (real[0] != '\0' && strcmp(detail, VPN_NO_SENSE) == 0) {
        mp_put_str(w, "the subnet router runs a version that does not support address mapping; "
                      "upgrade the node");
    } else {
        mp_put_str(w, detail);
    }
    mp_doc_int(w, &d, "route_count", routes.count);
    if (alone) {
        mp_doc_key(w, &d, "routes");
        put_routes(&routes, w);
        uint32_t count;
        mp_doc_key(w, &d, "warnings");
        (void)fsm_vpn_warnings(state_db(a), id, w, &count);
    }
    mp_doc_end(w, &d);
}

void call_vpn_list(struct pending_call *pc)
{
    call_answer_live(pc, &rows_vpns, put_vpn);
}

void call_vpn_show(struct pending_call *pc)
{
    call_answer_live(pc, &rows_vpns, put_vpn);
}
