/* Route policies of a network: one for each part of it that has any. What they mean is wire/vpn_routes.h. */
#include "authority/nouns/network/vpn.h"

#include "authority/nouns/access/requests/access_request.h"
#include "authority/state/command.h"
#include "wire/vpn_routes.h"

#define POLICY_                                                                                 \
    "SELECT p.id, p.cluster_id, p.vpn_connection_id, r.name, p.cidr, p.action, p.priority,"      \
    " p.qos_class, p.created_at FROM vpn_connection_route_policies p JOIN organization_resources" \
    " r ON r.id = p.vpn_connection_id"

struct place {
    char vpn_id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1], cidr[VPN_NETWORK_MAX_BYTES + 1];
    char id[UUID_TEXT_MAX]; /* of the policy that is there; "": none */
};

int fsm_vpn_routes(struct db *state, const char *vpn_id, struct vpn_routes *ret)
{
    struct vpn_routes all = {.count = 0};
    int rc;
    struct db_stmt *st = db_prepare(
        state, "SELECT cidr, action, priority, coalesce(qos_class, '') AS qos_class FROM"
               " vpn_connection_route_policies WHERE vpn_connection_id = ? ORDER BY cidr");
    db_bind_text(st, vpn_id);
    while ((rc = db_step(st)) == 1) {
        struct vpn_rule r = {
            .priority = (uint16_t)db_col_int(st, "priority"),
            .action = (uint8_t)word_number(vpn_action_names, blob_str(db_col_text(st, "action"))),
            .qos_class = (uint8_t)word_number(qos_class_names,
                                              blob_str(db_col_text(st, "qos_class")))};
        if (r.action == 0 || !vpn_part_read(blob_str(db_col_text(st, "cidr")), &r.part) ||
            vpn_routes_add(&all, &r) != 0) {
            rc = -ERR_CORRUPT;
            break;
        }
    }
    db_done(st);
    if (rc == 0) {
        *ret = all;
    }
    return rc;
}

static int find_place(struct fsm_ctx *x, const struct uuid *vpn_id, struct blob cidr,
                      struct place *ret)
{
    struct errmsg em = ERRMSG_INIT;
    struct vpn_network network, part;
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT r.name, r.target_ref FROM vpn_connections v JOIN"
                                    " organization_resources r ON r.id = v.id WHERE v.id = ?");
    db_bind_text(st, fsm_id(vpn_id, ret->vpn_id));
    int rc = db_step(st), bad = 0;
    bool ipv6 = vpn_looks_like_ipv6(cidr);
    if (rc == 1) {
        ipv6 = ipv6 || vpn_is_ipv6_only(blob_str(db_col_text(st, "target_ref")));
        (void)snprintf(ret->name, sizeof ret->name, "%s", db_col_text(st, "name"));
        bad = vpn_network_parse(blob_str(db_col_text(st, "target_ref")), &network, &em);
        bad = bad != 0 ? bad : vpn_part_parse(cidr, &network, &part, &em);
    }
    db_done(st);
    if (rc != 1) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(network_not_found, ret->vpn_id),
                                   "there is no network %s: see `rap subnet list`", ret->vpn_id);
    }
    if (bad != 0) {
        return fsm_refuse(
            x, bad, WHY(route_policy_range_invalid, em.old), "%s",
            ipv6 ? "route policies support only IPv4; restrict IPv6 with the --to rules of grants"
                 : em.text);
    }
    vpn_part_format(&part, ret->cidr);
    st = db_prepare(x->db, "SELECT id FROM vpn_connection_route_policies WHERE vpn_connection_id ="
                           " ? AND cidr = ?");
    db_bind_text(st, ret->vpn_id);
    db_bind_text(st, ret->cidr);
    rc = db_step(st);
    (void)snprintf(ret->id, sizeof ret->id, "%s", rc == 1 ? db_col_text(st, "id") : "");
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* The audit's row, and the answer. */
static int tell_of(struct fsm_ctx *x, const char *event, const struct place *p)
{
    static const char *const columns[] = {"name", "cidr", "action", "qos_class"};
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = db_prepare(x->db, POLICY_ " WHERE p.id = ?");
    db_bind_text(st, p->id);
    int rc = db_step(st);
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(columns); i++) {
        if (db_col_text(st, columns[i])[0] != '\0') {
            fsm_json_text(&j, columns[i], db_col_text(st, columns[i]));
        }
    }
    if (rc == 1) {
        fsm_json_int(&j, "priority", db_col_int(st, "priority"));
    }
    db_done(st);
    const struct fsm_audit a = {.event = event, .subject_type = "vpn", .subject_id = p->vpn_id};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc != 0 ? rc : fsm_doc_put(x, POLICY_ " WHERE p.id = ?", p->id);
}

static bool is_opened(const struct vpn_routes *before, const struct vpn_routes *after,
                      uint32_t address)
{
    return vpn_routes_decide(before, address)->action != VPN_REACH &&
           vpn_routes_decide(after, address)->action == VPN_REACH;
}

/* The action of an address differs from that of the previous address only where a policy's range begins or has ended. */
static bool opens_addresses(const struct vpn_routes *before, const struct vpn_routes *after)
{
    bool opens = false;
    for (uint32_t i = 0; !opens && i < before->count + after->count; i++) {
        const struct vpn_network *part = i < before->count ? &before->rule[i].part
                                                           : &after->rule[i - before->count].part;
        opens = is_opened(before, after, part->base) ||
                is_opened(before, after, (part->base | ~part->mask) + 1);
    }
    return opens;
}

/* Takes over the statement, which changes one policy. An approval for the subnet must not come to cover further addresses. */
static int change_policy(struct fsm_ctx *x, const char *vpn_id, struct db_stmt *change)
{
    struct vpn_routes before, after;
    if (x->v->level < LEVEL_31) {
        return db_run(change);
    }
    int rc = fsm_vpn_routes(x->db, vpn_id, &before);
    if (rc != 0) {
        db_done(change);
        return rc;
    }
    rc = db_run(change);
    rc = rc != 0 ? rc : fsm_vpn_routes(x->db, vpn_id, &after);
    return rc != 0 || !opens_addresses(&before, &after)
               ? rc
               : access_requests_end_for_resources(x, fsm_select(x->db, "SELECT ? AS id", vpn_id),
                                                   "route_opened");
}

#define PRIORITIES "the priority must be between 1 and 65535 (the lowest value wins)"

static int check_words(struct fsm_ctx *x, const struct vpn_route *b)
{
    const uint64_t action = word_number(vpn_action_names, b->action);
    if (action == 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY(route_policy_action_invalid),
                          "in a route policy, the action must be reach, around or refuse");
    }
    if (b->priority == 0 || b->priority > VPN_PRIORITY_MAX) {
        return fsm_refuse(x, -ERR_INVALID, WHY(route_policy_priority_invalid), PRIORITIES);
    }
    if (b->qos_class.len > 0 && word_number(qos_class_names, b->qos_class) <= VPN_CLASS_CONTROL) {
        return fsm_refuse(x, -ERR_INVALID, WHY(qos_class_invalid),
                          "the traffic class must be interactive, reliable, bulk or droppable");
    }
    return b->qos_class.len > 0 && action != VPN_REACH
               ? fsm_refuse(x, -ERR_INVALID, WHY(route_policy_class_not_allowed),
                            "only a policy with the action reach can have a traffic class")
               : 0;
}

static int check_room(struct fsm_ctx *x, const struct place *p, const char *id)
{
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT 1 FROM vpn_connection_route_policies WHERE id = ?");
    db_bind_text(st, id);
    int rc = fsm_exists(st);
    if (rc != 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_CONFLICT, WHY(route_policy_id_in_use),
                                   "another route policy has this ID");
    }
    st = db_prepare(x->db, "SELECT 1 FROM vpn_connection_route_policies WHERE vpn_connection_id = ?"
                           " LIMIT 1 OFFSET ?");
    db_bind_text(st, p->vpn_id);
    db_bind_int(st, VPN_ROUTES_MAX - 1);
    rc = fsm_exists(st);
    return rc == 1 ? fsm_refuse(x, -ERR_TOO_LARGE,
                                WHY(route_policy_limit_reached, p->name, VPN_ROUTES_MAX, p->name),
                                "network %s has reached the limit of %d route policies; run `rap "
                                "subnet route %s CIDR --action none` first",
                                p->name, VPN_ROUTES_MAX, p->name)
                   : rc;
}

/* To the command 0 is "none was said", and who says 0 means the first of all. */
static int judge_priority(struct prepare *p, const void *body)
{
    (void)body;
    return mp_find(p->args, "priority").len > 0 && mp_find_int(p->args, "priority") == 0
               ? errmsg_set(p->em, -ERR_INVALID, PRIORITIES)
               : 0;
}

COMMAND(vpn_route, IN_CLUSTER, WIDENS, .judge = judge_priority,
        .asked = {ASKED(vpn_route, vpn, route, AT(vpn_id, vpns), FRESH(policy_id),
                        TEXT(cidr, "cidr"), TEXT(action, "action"),
                        NUMBER(priority, "priority", .otherwise = VPN_PRIORITY_USUAL),
                        TEXT(qos_class, "qos_class"))});
int fsm_vpn_route(struct fsm_ctx *x, const struct vpn_route *b)
{
    struct place p;
    int rc = find_place(x, &b->vpn_id, b->cidr, &p);
    rc = rc != 0 ? rc : check_words(x, b);
    if (rc == 0 && p.id[0] == '\0') {
        rc = check_room(x, &p, fsm_id(&b->policy_id, p.id));
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "INSERT INTO vpn_connection_route_policies (id, cluster_id, vpn_connection_id, cidr,"
        " action, priority, qos_class, created_at) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8) ON"
        " CONFLICT (id) DO UPDATE SET action = ?5, priority = ?6, qos_class = ?7");
    db_bind_text(st, p.id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, p.vpn_id);
    db_bind_text(st, p.cidr);
    db_bind_opt(st, b->action);
    db_bind_int(st, (int64_t)b->priority);
    db_bind_opt(st, b->qos_class);
    db_bind_int(st, x->now_ms);
    rc = change_policy(x, p.vpn_id, st);
    rc = rc != 0 ? rc : fsm_vpn_warn_of_unrestricted_ipv6(x, p.vpn_id);
    return rc != 0 ? rc : tell_of(x, "vpn_route_set", &p);
}

COMMAND(vpn_unroute, IN_CLUSTER, WIDENS,
        .asked = {ASKED(vpn_unroute, vpn, unroute, AT(vpn_id, vpns), TEXT(cidr, "cidr"))});
int fsm_vpn_unroute(struct fsm_ctx *x, const struct vpn_unroute *b)
{
    struct place p;
    int rc = find_place(x, &b->vpn_id, b->cidr, &p);
    if (rc == 0 && p.id[0] == '\0') {
        rc = fsm_refuse(
            x, -ERR_NOT_FOUND, WHY(route_policy_not_found, p.name, p.cidr, p.name),
            "network %s has no route policy for %s; run `rap subnet show %s` to list its policies",
            p.name, p.cidr, p.name);
    }
    rc = rc != 0 ? rc : tell_of(x, "vpn_route_removed", &p);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "DELETE FROM vpn_connection_route_policies WHERE id = ?");
    db_bind_text(st, p.id);
    return change_policy(x, p.vpn_id, st);
}
