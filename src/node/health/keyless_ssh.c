/* Reports the state of the SSH trust anchor and of personal accounts: as a field for the leader's alerts, and as a fact, which is replicated. */
#include "agent/update/ssh_anchor.h"
#include "node/api.h"

static const char *observe_keyless_ssh(struct node *n)
{
    static const char *const names[] = {[SSH_TRUST_OFF] = "off",
                                        [SSH_TRUST_VERIFIED] = "verified",
                                        [SSH_TRUST_MISSING] = "broken",
                                        [SSH_TRUST_BROKEN] = "broken",
                                        [SSH_TRUST_OUTDATED] = "outdated"};
    return names[ssh_trust_observe(n->member, agent_in_force(n->agent))];
}

static void document_keyless_ssh(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    mp_doc_str(w, doc, "keyless_ssh", observe_keyless_ssh(n));
}

/* The limits are facts, so that every authority can explain them. */
static void report_personal_accounts(struct node *n, struct heartbeat *hb)
{
    const struct account_link *link = access_accounts(n->access);
    const struct account_limits *l = &link->limits;
    hb->account_status = buf_blob(&link->status_bytes);
    if (!link->has_limits) {
        return;
    }
    const char *state = !l->accounts ? "off" : link->is_reachable ? "on" : "helper_down";
    hb->personal_accounts = blob_str(state);
    node_add_fact(n, hb, "personal_accounts", "%s", state);
    if (l->accounts) {
        node_add_fact(n, hb, "personal_sudo", "%s", l->sudo ? "on" : "off");
        node_add_fact(n, hb, "personal_groups", "%.*s", (int)l->groups.len,
                      l->groups.len == 0 ? "" : (const char *)l->groups.data);
        node_add_fact(n, hb, "personal_uids", "%.*s", (int)l->uids.len, (const char *)l->uids.data);
    }
    if (l->accounts && link->status.sshd.len > 0) {
        node_add_fact(n, hb, "personal_sshd", "%.*s", (int)link->status.sshd.len,
                      (const char *)link->status.sshd.data);
    }
}

static void report_keyless_ssh(struct node *n, struct heartbeat *hb, struct buf *links,
                               struct buf *routes)
{
    const char *state = observe_keyless_ssh(n);
    (void)links;
    (void)routes;
    hb->keyless_ssh = blob_str(state);
    node_add_fact(n, hb, "keyless_ssh", "%s", state);
    report_personal_accounts(n, hb);
}

static void measure_keyless_ssh(struct node *n, struct prom *p)
{
    const enum ssh_trust trust = ssh_trust_observe(n->member, agent_in_force(n->agent));
    prom_gauge(p, "rap_ssh_anchor_needed", "1 if keyless SSH has no current trust anchor.",
               trust == SSH_TRUST_MISSING || trust == SSH_TRUST_BROKEN ||
                   trust == SSH_TRUST_OUTDATED);
    prom_gauge(p, "rap_access_personal_accounts", "Personal accounts in the helper's last status.",
               access_accounts(n->access)->status.accounts.count);
}

const struct part keyless_ssh_part = {
    .document = document_keyless_ssh, .report = report_keyless_ssh, .metrics = measure_keyless_ssh};
