/* What nodes ask for people becomes: devices, leases, sessions. Apply checks all of it. */
#include "authority/nouns/access/resource.h"
#include "authority/state/rows.h"
#include "authority/api/ops_impl.h"
#include "base/text.h"
#include "wire/messages/access_msg.h"
#include "wire/protocol.h"

static int put(struct prepare *p, int rc, enum cmd_kind kind, const void *body)
{
    if (rc == 0) {
        op_put_body(p, kind, body);
    }
    return rc;
}

/* --- what nodes ask for people (node_api/access_serve.c): an access_request, and whose session it came over --- */

static int from_node(struct prepare *p, struct access_request *ret, struct uuid *ret_node_id)
{
    char id[UUID_TEXT_MAX];
    (void)snprintf(id, sizeof id, "%s", p->in->actor_id);
    int rc = msg_decode(&access_request_desc, MSG_LENIENT, p->args, ret);
    return rc != 0 ? rc : uuid_parse(id, ret_node_id);
}

int op_device_bind(struct prepare *p)
{
    struct access_request rq;
    struct device_bind body = {.device_id = prepare_id(p)};
    int rc = from_node(p, &rq, &body.node_id);
    body.code_hash = rq.code_hash;
    body.public_key = rq.device_key;
    body.signature = rq.signature;
    body.name = rq.device_name;
    body.code_key = rq.code_key;
    body.code_signature = rq.code_signature;
    body.life_ms = rq.life_ms;
    return put(p, rc, CMD_DEVICE_BIND, &body);
}

int op_lease_issue(struct prepare *p)
{
    struct access_request rq;
    struct access_ask ask;
    char name[RESOURCE_TEXT_MAX + 1];
    struct lease_issue body = {.lease_id = prepare_id(p)};
    int rc = from_node(p, &rq, &body.entry_node_id);
    rc = rc != 0 ? rc : msg_decode(&access_ask_desc, MSG_LENIENT, rq.ask, &ask);
    if (rc != 0) {
        return rc;
    }
    body.device_key = rq.device_key;
    body.ask = rq.ask;
    body.client_address = rq.client_address;
    body.claimed_address = rq.claimed_address;
    body.signature = rq.signature;
    (void)snprintf(name, sizeof name, "%.*s", (int)ask.resource.len,
                   (const char *)ask.resource.data);
    rc = resource_by_name(p, name, &body.entry_node_id, body.device_key, &body.resource_id);
    if (rc == 0) {
        rc = query_resolve(p->fsm, &rows_resources, name, &body.resource_id, p->em);
        /* That there are several is no matter of who may use none of them. */
        rc = rc == -ERR_AMBIGUOUS ? -ERR_NOT_FOUND : rc;
    }
    rc = rc > 0 ? 0 : rc;
    if (rc == -ERR_NOT_FOUND &&
        resource_by_alias(p, name, &body.entry_node_id, body.device_key, &body.resource_id)) {
        rc = 0;
    }
    if (rc == -ERR_NOT_FOUND) {
        /* Who has no grant is not told whether there is such a thing: apply says the same of both. */
        body.resource_id = body.lease_id;
        rc = 0;
    }
    return put(p, rc, CMD_LEASE_ISSUE, &body);
}

int op_session_report(struct prepare *p)
{
    struct access_request rq;
    struct session_report body;
    struct uuid node_id;
    int rc = from_node(p, &rq, &node_id);
    rc = rc != 0 ? rc : msg_decode(&session_report_desc, MSG_LENIENT, rq.report, &body);
    body.egress_node_id = node_id;
    return put(p, rc, CMD_SESSION_REPORT, &body);
}

int op_wireguard_report(struct prepare *p)
{
    struct access_request rq;
    struct wireguard_report body;
    struct uuid node_id = UUID_NIL;
    int rc = from_node(p, &rq, &node_id);
    rc = rc != 0 ? rc : msg_decode(&wireguard_report_desc, MSG_LENIENT, rq.report, &body);
    body.node_id = node_id;
    return put(p, rc, CMD_WIREGUARD_REPORT, &body);
}
