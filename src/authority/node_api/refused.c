/* What this authority refused, on its way into the audit: refusals.c decides which rows leave when, this
 * file asks the leader to commit them. */
#include "authority/nouns/membership/token.h"
#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/identity/device.h"
#include "authority/state/refusal_cause.h"

#include "base/log.h"
#include "base/text.h"
#include "wire/messages/access_msg.h"

/* Between two rows. Each is a command, which every authority writes to its disk and applies: 0.3 ms in which nobody has
 * an answer. */
#define ROW_PAUSE_MS 250

struct writing {
    struct authority *a;
    struct refusal r;
};

static struct refusals *table_of(struct authority *a, const struct refusal *r)
{
    return r->what == REFUSAL_ACCESS ? &a->serve->refused_leases : &a->serve->refusals;
}

static void written(void *data, int rc, struct blob doc)
{
    struct writing *w = data;
    (void)doc;
    if (rc != 0 && err_retryable(rc) && !w->a->closing) {
        refusals_note(table_of(w->a, &w->r), &w->r,
                      authority_now_ms(w->a)); /* when there is a majority */
    } else if (rc != 0) {
        log_warn(LOG_AUTHORITY, "cannot record a refused request in the audit log", "error=%s",
                 err_slug(rc));
    }
    free(w);
}

/* Names come from strangers and texts may quote them. */
static struct blob clean(const char *text)
{
    struct blob b = blob_str(text);
    return text_is_clean(text, b.len) ? b : blob_str("");
}

static void write_row(struct authority *a, const struct refusal *r)
{
    struct writing *w = xcalloc(1, sizeof *w);
    w->a = a;
    w->r = *r;
    struct refusal_noted body = {
        .what = r->what,
        .error = (uint64_t)-r->rc,
        .count = r->count,
        .since_ms = r->since_ms,
        .subject = clean(r->subject),
        .node_id = r->node_id,
        .source_address = clean(r->source),
        .fingerprint = blob_of(r->fingerprint, r->has_key ? sizeof r->fingerprint : 0),
        .token_hash = blob_of(r->token_hash, r->has_token ? sizeof r->token_hash : 0),
        .detail = clean(r->detail),
        .actor_kind = clean(r->actor_kind),
        .actor_id = clean(r->actor_id),
        .resource = clean(r->resource),
        .resource_id = r->resource_id,
        .last_ms = r->last_ms,
    };
    call_system(a, "refusal.noted", &refusal_noted_desc, &body, written, w);
}

/* While the authority is upgrading, refusals are counted and wait. */
static void pump(struct authority *a)
{
    struct refusal r;
    if (authority_is_upgrading(a)) {
        return;
    }
    uint64_t now = authority_mono_ms();
    if (now - a->serve->refusals_written_ms >= ROW_PAUSE_MS && !a->closing &&
        (refusals_due(&a->serve->refusals, authority_now_ms(a), &r) ||
         refusals_due(&a->serve->refused_leases, authority_now_ms(a), &r))) {
        a->serve->refusals_written_ms = now;
        write_row(a, &r);
    }
}

void refused_note(struct authority *a, const struct refusal *r)
{
    a->serve->refused[r->what - 1]++;
    refusals_note(&a->serve->refusals, r, authority_now_ms(a));
    pump(a);
}

void refused_tick(struct authority *a)
{
    pump(a);
}

/* -ERR_DENIED means that the state does not list this node. A follower may only be behind. */
static bool is_certain(const struct authority *a)
{
    struct core_status s;
    core_status_brief(a->core, &s);
    return s.role == CORE_LEADER && authority_is_current(a);
}

static void note_peer(struct authority *a, enum refusal_what what, const struct fabric_peer *peer,
                      const char *service, int rc)
{
    struct refusal r = {.what = what, .rc = rc, .node_id = peer->identity.node_id};
    addr_format(&peer->address, r.source);
    (void)snprintf(r.actor_kind, sizeof r.actor_kind, "%s", ACTOR_NODE);
    uuid_format(&peer->identity.node_id, r.actor_id);
    (void)snprintf(r.subject, sizeof r.subject, "%s", service);
    refused_note(a, &r);
}

void refused_peer(struct authority *a, enum refusal_what what, const struct fabric_peer *peer,
                  const char *service, int rc)
{
    if (rc != -ERR_DENIED || is_certain(a)) {
        note_peer(a, what, peer, service, rc);
    }
}

void refused_forward(struct authority *a, const struct fabric_peer *via, const char *method)
{
    char what[64];
    (void)snprintf(what, sizeof what, "op %s", method);
    note_peer(a, REFUSAL_SERVICE, via, what, -ERR_DENIED);
}

/* A joiner is a node of whom only the key is known, or not even that. */
static void name_joiner(struct refusal *r)
{
    (void)snprintf(r->actor_kind, sizeof r->actor_kind, "%s", ACTOR_NODE);
    if (r->has_key) {
        hex_encode(r->fingerprint, sizeof r->fingerprint, r->actor_id);
    } else {
        (void)snprintf(r->actor_id, sizeof r->actor_id, "%s", r->source);
    }
}

void refused_join(struct authority *a, struct refusal *r)
{
    r->what = REFUSAL_JOIN;
    r->has_token = r->has_token && token_exists(a->fsm, r->token_hash);
    name_joiner(r);
    refused_note(a, r);
}

void authority_refused(struct authority *a, const struct fabric_refusal *refusal)
{
    if (!refusal->peer.authenticated) {
        struct refusal r = {.rc = refusal->rc};
        addr_format(&refusal->peer.address, r.source);
        refused_join(a, &r);
        return;
    }
    refused_peer(a, refusal->service[0] == '\0' ? REFUSAL_HANDSHAKE : REFUSAL_SERVICE,
                 &refusal->peer, refusal->service, refusal->rc);
}

static void note_join(struct authority *a, const struct op_input *call, int rc, const char *detail)
{
    struct join_submit b;
    struct refusal r = {.rc = rc, .has_key = true, .has_token = true};
    if (msg_decode(&join_submit_desc, MSG_STRICT, call->args, &b) != 0) {
        return;
    }
    (void)snprintf(r.source, sizeof r.source, "%.*s", (int)b.source_address.len,
                   (const char *)b.source_address.data);
    (void)snprintf(r.subject, sizeof r.subject, "%.*s", (int)b.node_name.len,
                   (const char *)b.node_name.data);
    (void)snprintf(r.detail, sizeof r.detail, "%s", detail);
    memcpy(r.fingerprint, b.fingerprint.data, sizeof r.fingerprint);
    memcpy(r.token_hash, b.token_hash.data, sizeof r.token_hash);
    refused_join(a, &r);
}

void refused_call(struct authority *a, const struct op_input *call, uint64_t kind, int rc,
                  const char *detail)
{
    if (rc == 0 || err_retryable(rc) || rc == -ERR_TOUCH_NEEDED) { /* a prompt is no refusal */
        return;
    }
    if (kind == CMD_JOIN_SUBMIT) {
        note_join(a, call, rc, detail);
    } else if (kind != 0 && (cmd_kind_high_risk(kind) || rc == -ERR_DENIED)) {
        struct refusal r = {.what = REFUSAL_COMMAND, .rc = rc};
        (void)snprintf(r.actor_kind, sizeof r.actor_kind, "%s", call->actor_kind);
        (void)snprintf(r.actor_id, sizeof r.actor_id, "%s", call->actor_id);
        (void)snprintf(r.subject, sizeof r.subject, "%s", cmd_kind_name(kind));
        (void)snprintf(r.detail, sizeof r.detail, "%s", detail);
        refused_note(a, &r);
    }
}

/* A resource that does not exist is noted too. The growth of the log would otherwise tell a user which resources exist. */
void refused_lease(struct authority *a, struct blob body, int rc, const char *reason)
{
    struct refusal r = {.what = REFUSAL_ACCESS, .rc = rc, .last_ms = authority_now_ms(a)};
    struct lease_issue lease;
    struct access_ask ask;
    if (refusal_cause_find(reason) == NULL ||
        msg_decode(&lease_issue_desc, MSG_STRICT, body, &lease) != 0 ||
        msg_decode(&access_ask_desc, MSG_LENIENT, lease.ask, &ask) != 0 ||
        !device_find_login(a->fsm, lease.device_key, r.subject)) {
        return;
    }
    r.resource_id = lease.resource_id;
    text_copy(r.resource, sizeof r.resource, ask.resource);
    text_copy(r.detail, sizeof r.detail, blob_str(reason));
    refusals_note(&a->serve->refused_leases, &r, r.last_ms);
    pump(a);
}
