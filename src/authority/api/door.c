/* What nodes ask for, in the name of whoever works there, and people for themselves, before it is an entry of the log that every
 * authority keeps. */
#include "authority/api/call_impl.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/access/session.h"

/* So many entries has each source. people: who asks over HTTPS, for what everybody may have. */
static const struct {
    enum cmd_kind kind;
    bool people;
    struct budget_rate rate;
} rates[] = {
    {CMD_DEVICE_BIND, false, {.burst = 120, .per_minute = 60}},
    {CMD_LEASE_ISSUE, false, {.burst = 120, .per_minute = 60}},
    {CMD_SESSION_REPORT, false, {.burst = 10000, .per_minute = 1000}}, /* half of a node's */
    {CMD_FORGERY_REPORTED, false, {.burst = 10, .per_minute = 6}},
    {CMD_CERT_RENEW, false, {.burst = 10, .per_minute = 6}},
    /* A robot's jobs come by the dozen. */
    {CMD_COMPUTER_ADMIT, true, {.burst = 128, .per_minute = 30}},
    {CMD_ACCESS_REQUEST_CREATE, true, {.burst = 30, .per_minute = 6}},
    {CMD_ACCESS_REQUEST_APPROVE, true, {.burst = 600, .per_minute = 600}},
    {CMD_ACCESS_REQUEST_END, true, {.burst = 600, .per_minute = 600}},
    {CMD_ACCESS_CONFIRM, true, {.burst = 120, .per_minute = 30}},
    {CMD_WIREGUARD_REPORT, false, {.burst = 300, .per_minute = 60}},
    {CMD_WIREGUARD_ADD, true, {.burst = 30, .per_minute = 6}},
    {CMD_WIREGUARD_RENEW, true, {.burst = 30, .per_minute = 6}},
    {CMD_WIREGUARD_REMOVE, true, {.burst = 30, .per_minute = 6}},
    {CMD_LOGIN_APPROVE, true, {.burst = 30, .per_minute = 6}},
    {CMD_FACTOR_ADD, true, {.burst = 30, .per_minute = 6}},
    {CMD_FACTOR_CODES, true, {.burst = 30, .per_minute = 6}},
    {CMD_FACTOR_REMOVE, true, {.burst = 30, .per_minute = 6}},
};

/* Of all devices together: the node says whose a session is, and may make devices up. */
static const struct budget_rate reports_of_node = {.burst = 20000, .per_minute = 2000};
/* By leases that there are not: made up, or over before the node could tell of them. */
static const struct budget_rate late_reports = {.burst = 600, .per_minute = 30};
#define LATE 0x80 /* with the kind of the command */

static bool may_report(struct pending_call *pc, const struct session_report *r,
                       const struct budget_rate *rate)
{
    const unsigned kind = CMD_SESSION_REPORT;
    const struct blob node = blob_str(pc->actor_id);
    return query_knows_session(pc->a->fsm, r)
               ? authority_has_budget(pc->a, kind, r->device_key, rate) &&
                     authority_has_budget(pc->a, kind, node, &reports_of_node)
               : authority_has_budget(pc->a, kind | LATE, node, &late_reports);
}

/* Of the device that signed, where there is one, so that nobody uses up what others of that host have; else of who asks. */
static bool has_budget(struct pending_call *pc, const struct budget_rate *rate)
{
    struct lease_issue lease;
    struct session_report session;
    const struct blob body = buf_blob(&pc->prep.body);
    if (pc->prep.kind == CMD_SESSION_REPORT &&
        msg_decode(&session_report_desc, MSG_STRICT, body, &session) == 0) {
        return may_report(pc, &session, rate);
    }
    bool signs = pc->prep.kind == CMD_LEASE_ISSUE &&
                 msg_decode(&lease_issue_desc, MSG_STRICT, body, &lease) == 0;
    return authority_has_budget(pc->a, (unsigned)pc->prep.kind,
                                signs ? lease.device_key : blob_str(pc->actor_id), rate);
}

bool call_enters(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    size_t i = 0;
    while (i < ARRAY_SIZE(rates) && rates[i].kind != pc->prep.kind) {
        i++;
    }
    if (i == ARRAY_SIZE(rates) ||
        strcmp(pc->actor_kind, rates[i].people ? ACTOR_ADMIN : ACTOR_NODE) != 0) {
        return true;
    }
    int rc = call_would(pc, &em);
    /* call_refuse repeats an unconfirmed call after the read barrier, and it may then succeed. */
    if (rc != 0 && pc->prep.kind == CMD_LEASE_ISSUE && pc->confirmed) {
        refused_lease(pc->a, buf_blob(&pc->prep.body), rc, em.reason);
    }
    if (rc == 0 && !has_budget(pc, &rates[i].rate)) {
        rc = errmsg_set(&em, rates[i].people ? -ERR_RATE_LIMITED : -ERR_BUSY,
                        "too many requests from this client; try again in a minute");
    }
    if (rc != 0) {
        call_refuse(pc, rc, &em);
    }
    return rc == 0;
}

bool authority_has_role(struct authority *a, const struct uuid *node_id, const char *role)
{
    char id[UUID_TEXT_MAX];
    return !authority_is_upgrading(a) && member_has_role(state_db(a), fsm_id(node_id, id), role);
}
