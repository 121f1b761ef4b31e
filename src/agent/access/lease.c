#include "agent/access/access_impl.h"

#include "agent/access/lease_grants.h"
#include "base/text.h"
#include "wire/messages/recording_gap.h"

#include <unistd.h>

bool lease_is_for(const struct config_lease *l, struct blob text)
{
    char id[UUID_TEXT_MAX];
    char whole[RESOURCE_TEXT_MAX + 1];
    uuid_format(&l->resource_id, id);
    (void)snprintf(whole, sizeof whole, "%.*s/%.*s", (int)l->organization_id.len,
                   (const char *)l->organization_id.data, (int)l->resource_name.len,
                   (const char *)l->resource_name.data);
    return blob_equal(text, l->resource_name) || blob_equal(text, blob_str(id)) ||
           blob_equal(text, blob_str(whole)) || (l->alias.len > 0 && blob_equal(text, l->alias));
}

static const char *lease_record(const struct config_lease *l, struct access_request *rq, uid_t uid)
{
    const bool own = uid == 0 || uid == geteuid();
    const bool asks = own && rq->recorder == RECORDER_THERE;
    if (!own) {
        rq->recording_id = UUID_NIL;
    }
    if (rq->look || l->record == RECORD_OFF || (l->record != RECORD_MUST && !asks)) {
        return NULL;
    }
    return asks ? (l->record == RECORD_MUST ? "must" : "try")
           : !uuid_is_nil(&rq->recording_id) || l->ssh_record == RECORD_MUST
               ? NULL
               : "this resource requires session recording, which works only in a browser: open it "
                 "in the web console";
}

int lease_check_recording(const struct access *a, const struct config_lease *l,
                          struct access_request *rq, uid_t uid, struct errmsg *em)
{
    const char *refusal = lease_record(l, rq, uid);
    if (refusal != NULL) {
        return errmsg_set(em, -ERR_RECORDED, "%s", refusal);
    }
    if (uuid_is_nil(&rq->recording_id) || a->cfg.admit_recording == NULL) {
        return 0;
    }
    const uint64_t gap = a->cfg.admit_recording(a->cfg.data, &rq->recording_id, l);
    if (gap == 0) {
        return 0;
    }
    if (l->record == RECORD_MUST) {
        return errmsg_set(em, -ERR_RECORDED, "session recording is required, and %s",
                          recording_gap_text(gap));
    }
    rq->recording_id = UUID_NIL;
    rq->recorder = RECORDER_TRIED;
    return 0;
}

static int by_id(const void *a, const void *b)
{
    return memcmp(&((const struct lease_line *)a)->id, &((const struct lease_line *)b)->id,
                  sizeof(struct uuid));
}

void leases_free(struct leases *all)
{
    free(all->line);
    free(all->text);
}

void leases_refresh(struct leases *all, const struct config *c)
{
    struct config_iter it;
    struct config_lease l;
    uint64_t epoch = c == NULL ? 0 : c->body.epoch;
    uint64_t version = c == NULL ? 0 : c->body.config_version;
    if (epoch == all->epoch && version == all->version) {
        return;
    }
    leases_free(all);
    *all = (struct leases){.epoch = epoch, .version = version};
    if (c == NULL || c->body.leases.count == 0) {
        return;
    }
    size_t room = 0;
    config_iter_init(&it, c->body.leases);
    while (config_next(&it, &config_lease_desc, &l) == 1) {
        room += l.ssh_logins.len + l.ssh_logins_after.len + l.ssh_login_ends.len + 3 +
                l.grants.raw.len;
    }
    char *text = all->text = xcalloc(room + 1, 1);
    all->line = xcalloc(c->body.leases.count, sizeof *all->line);
    config_iter_init(&it, c->body.leases);
    while (config_next(&it, &config_lease_desc, &l) == 1) {
        all->line[all->count++] = (struct lease_line){.id = l.lease_id,
                                                      .entry_node_id = l.entry_node_id,
                                                      .expires_at_ms = l.expires_at_ms,
                                                      .max_session_ms = lease_max_session_ms(&l),
                                                      .ssh_record = l.ssh_record,
                                                      .unix_uid = l.unix_uid,
                                                      .clipboard_shut = l.clipboard_shut,
                                                      .family = lease_family(&l),
                                                      .lists_grants = lease_lists_grants(&l),
                                                      .serves = config_lease_is_served(&l),
                                                      .ssh_logins = text,
                                                      .ssh_logins_ms = l.ssh_logins_ms,
                                                      .ssh_logins_after = text + l.ssh_logins.len +
                                                                          1};
        text_copy(text, l.ssh_logins.len + 1, l.ssh_logins);
        text += l.ssh_logins.len + 1;
        text_copy(text, l.ssh_logins_after.len + 1, l.ssh_logins_after);
        text += l.ssh_logins_after.len + 1;
        all->line[all->count - 1].ssh_login_ends = text;
        text_copy(text, l.ssh_login_ends.len + 1, l.ssh_login_ends);
        text += l.ssh_login_ends.len + 1;
        if (l.grants.count > 0) {
            memcpy(text, l.grants.raw.data, l.grants.raw.len);
            all->line[all->count - 1].grants = (struct mp_list){
                .raw = blob_of(text, l.grants.raw.len), .count = l.grants.count};
            text += l.grants.raw.len;
        }
    }
    qsort(all->line, all->count, sizeof *all->line, by_id);
}

int lease_look(const struct leases *all, const struct uuid *id, int64_t now_ms,
               const struct lease_line **ret)
{
    const struct lease_line key = {.id = *id};
    *ret = all->count == 0 ? NULL : bsearch(&key, all->line, all->count, sizeof *all->line, by_id);
    return *ret == NULL ? -ERR_NOT_FOUND : (*ret)->expires_at_ms > now_ms ? 0 : -ERR_EXPIRED;
}

int lease_find(const struct config *c, const struct lease_wanted *w, int64_t now_ms,
               struct config_lease *ret)
{
    struct config_iter it;
    struct config_lease l;
    int rc = -ERR_NOT_FOUND;
    if (c == NULL) {
        return rc;
    }
    config_iter_init(&it, c->body.leases);
    while (rc != 0 && config_next(&it, &config_lease_desc, &l) == 1) {
        bool it_is = w->id != NULL
                         ? uuid_equal(&l.lease_id, w->id) &&
                               (w->device_key.len == 0 || blob_equal(l.device_key, w->device_key))
                         : blob_equal(l.device_key, w->device_key) &&
                               uuid_equal(&l.entry_node_id, &c->body.node_id) &&
                               !(l.whole_name && blob_equal(w->resource, l.resource_name)) &&
                               lease_is_for(&l, w->resource);
        if (it_is) {
            rc = l.expires_at_ms > now_ms ? 0 : -ERR_EXPIRED;
            *ret = l;
        }
    }
    return rc;
}

struct config_account lease_personal_account(const struct config *c, uint64_t unix_uid)
{
    struct config_iter it;
    struct config_account account;
    config_iter_init(&it, c == NULL || unix_uid == 0 ? (struct mp_list){0} : c->body.accounts);
    while (config_next(&it, &config_account_desc, &account) == 1) {
        if (account.uid == unix_uid) {
            return account;
        }
    }
    return (struct config_account){.uid = 0};
}

struct blob lease_name_for(const struct config *c, uint64_t unix_uid, struct blob account,
                           bool has_limits)
{
    const bool has_suffix = personal_name_has_suffix(account);
    if (has_suffix && blob_equal(account, lease_personal_account(c, unix_uid).name)) {
        return blob_str(PERSONAL_ME);
    }
    if ((has_suffix && has_limits) || personal_term_of(account) != PERSONAL_TERM_NONE) {
        return blob_str(
            ","); /* The separator is in no list. An empty name would match any grant. */
    }
    return account;
}

void lease_correct_answer(struct access_answer *m, bool is_network, struct blob network,
                          struct blob network6, const struct split_dns_parts *dns)
{
    m->network = network;
    m->network6 = network6;
    m->dns = blob_str(dns->base);
    m->dns_more = blob_str(dns->more);
    if (!is_network && blob_equal(m->protocol, blob_str("network"))) {
        m->protocol = blob_str("tcp");
    }
}
