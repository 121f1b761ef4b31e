/* Putting a configuration in force, once it is verified (agent/config.h): ban and retire what it says, tell the
 * fabric where authorities and peers are, and store it. */
#include "agent/agent_impl.h"
#include "agent/behind.h"
#include "agent/config_witness.h"
#include "agent/trust_log.h"

#include "base/clock.h"
#include "base/rng.h"

static void ban_revoked(struct agent *a, const struct config *cfg)
{
    config_ban(cfg, &a->member->node_id, a->leaf.fingerprint, a->cfg.trust);
}

static void set_authorities(struct agent *a)
{
    struct uuid ids[AUTHORITIES_MAX];
    size_t n = 0;
    struct config_iter it;
    struct config_authority authority;
    config_iter_init(&it, a->in_force->body.authorities);
    while (n < AUTHORITIES_MAX && config_next(&it, &config_authority_desc, &authority) == 1) {
        if (!uuid_equal(&authority.node_id, &a->member->node_id)) {
            ids[n++] = authority.node_id;
        }
    }
    struct uplink_todo todo;
    uplink_set_authorities(&a->uplink, ids, n, agent_mono_ms(), rng_u64(), &todo);
    agent_run_todo(a, &todo);
}

/* Takes cfg over; the one before is the caller's. before: as it was verified. */
static struct config *put_in_force(struct agent *a, struct config *cfg,
                                   const struct config_expect *before, bool is_new)
{
    struct config *old = a->in_force;
    a->in_force = cfg;
    a->held_epoch = cfg->body.epoch;
    a->held_version = cfg->body.config_version;
    a->set = cfg->set;
    gate_keys_follow(a, is_new);
    trust_log_add_links(a->member, cfg);
    pki_trust_reached(a->cfg.trust, cfg->body.issued_at_ms);
    if (!config_keeps_seen(before, cfg)) {
        a->audit_seq = cfg->witness.statement.audit_seq;
        memcpy(a->history, cfg->witness.statement.history.data, sizeof a->history);
    }
    if (member_follow_names(a->member, cfg->body.node_name, cfg->body.cluster_name)) {
        log_set_node(a->member->node_name);
        log_info(LOG_AGENT, "this node or its cluster was renamed", "name=%s cluster=%s",
                 a->member->node_name, a->member->cluster_name);
    }
    pki_trust_clear_bans(a->cfg.trust);
    ban_revoked(a, cfg);
    peers_follow(a, cfg);
    (void)fabric_recheck(a->fabric);
    directory_apply(a, old);
    set_authorities(a);
    renew_if_outdated(a);
    if (config_revokes(cfg, a->leaf.fingerprint)) {
        agent_bar(a, "the signed configuration revokes this node's key");
        agent_uplink_event(a, UPLINK_EV_BARRED, 0, 0);
    }
    if (config_is_disabled(cfg) != a->disabled) {
        a->disabled = config_is_disabled(cfg);
        if (a->disabled) {
            log_warn(LOG_AGENT, "membership disabled",
                     "next=\"this node stays idle until an administrator enables it\"%s", "");
        } else {
            log_info(LOG_AGENT, "membership enabled", "%s", "");
        }
    }
    agent_wake(a);
    return old;
}

void agent_expect(const struct agent *a, struct config_expect *ret)
{
    *ret = (struct config_expect){
        .trust = a->cfg.trust,
        .cluster_id = a->member->cluster_id,
        .node_id = a->member->node_id,
        .epoch = a->held_epoch,
        .version = a->held_version,
        .now_ms = clock_wall_ms(),
        .set = &a->set,
        .audit_seq = a->audit_seq,
    };
    memcpy(ret->fingerprint, a->leaf.fingerprint, sizeof ret->fingerprint);
    memcpy(ret->history, a->history, sizeof ret->history);
}

#define AUDIT_SEEN_KEY "audit_seen" /* the audit as an authority showed it last, where a neighbour's configuration is newer */

static int store_seen(struct agent *a, struct errmsg *em)
{
    uint8_t seen[8 + PKI_HASH_BYTES];
    memcpy(seen, &a->audit_seq, 8);
    memcpy(seen + 8, a->history, PKI_HASH_BYTES);
    return member_put(a->member, AUDIT_SEEN_KEY, blob_of(seen, sizeof seen), em);
}

static void load_seen(struct agent *a)
{
    struct buf seen;
    buf_init(&seen, 8 + PKI_HASH_BYTES);
    a->seen_apart = member_get(a->member, AUDIT_SEEN_KEY, &seen) == 0 &&
                    seen.len == 8 + PKI_HASH_BYTES;
    if (a->seen_apart) {
        memcpy(&a->audit_seq, seen.data, 8);
        memcpy(a->history, seen.data + 8, PKI_HASH_BYTES);
    }
    buf_fini(&seen);
}

/* The loop hears nobody while it waits for the disk, and a hundred people who come at once bring a hundred
 * configurations. So a disk that needs this long rests for as long again, and then takes only the newest. */
#define SLOW_DISK_MS 20

/* Both parts of what a configuration brings that outlive this process. */
static int store(struct agent *a, struct errmsg *em)
{
    const struct config *cfg = a->in_force;
    const uint64_t began_ms = agent_mono_ms();
    const bool apart = cfg->witness.statement.audit_seq != a->audit_seq;
    int rc = trust_store(a, em);
    rc = rc != 0 || !apart ? rc : store_seen(a, em);
    if (rc == 0) {
        rc = member_save_witnessed(a->member, buf_blob(&a->unstored), cfg->body.epoch,
                                   cfg->body.config_version, buf_blob(&a->unstored_set),
                                   clock_wall_ms(), em);
    }
    if (rc == 0) {
        a->stored_epoch = cfg->body.epoch;
        a->stored_version = cfg->body.config_version;
        buf_clear(&a->unstored);
        buf_clear(&a->unstored_set);
        trust_forget_former_root(a->member);
        behind_mark(a->member->dir, a->behind);
        if (a->seen_apart && !apart) {
            (void)member_drop(a->member, AUDIT_SEEN_KEY, NULL);
        }
        a->seen_apart = apart;
    }
    const uint64_t took_ms = agent_mono_ms() - began_ms;
    a->disk_rests_ms = rc == 0 && took_ms >= SLOW_DISK_MS ? began_ms + 2 * took_ms : 0;
    return rc;
}

/* before: the configuration that was in force until now; it does not count when several came since the last try. */
static void store_or_warn(struct agent *a, const struct config *before)
{
    struct errmsg why = ERRMSG_INIT;
    const bool several = a->store_put_off;
    a->store_put_off = false;
    if (store(a, &why) == 0) {
        return;
    }
    log_warn(LOG_AGENT, "cannot save the signed configuration to disk",
             "why=\"%s\" next=\"free disk space: the new configuration is active, but after a "
             "restart the node uses the previous configuration until it reaches an authority\"",
             why.text);
    if (several || behind_takes_away(before, a->in_force, clock_wall_ms())) {
        behind_mark(a->member->dir, true);
    }
}

static int apply(struct agent *a, struct blob signed_config, bool copy, struct errmsg *em)
{
    struct config *cfg;
    struct config_expect expect;
    agent_expect(a, &expect);
    expect.held = a->in_force;
    expect.again = a->in_force == NULL; /* the stored one was damaged: the same is welcome */
    expect.copy = expect.allow_expired = copy;
    int rc = trust_adopt(a, signed_config, em);
    if (rc == 0) {
        rc = config_verify(signed_config, &expect, &cfg, em);
    }
    if (rc != 0) {
        return rc;
    }
    log_info(LOG_AGENT, "applied a signed configuration", "epoch=%llu version=%llu",
             (unsigned long long)cfg->body.epoch, (unsigned long long)cfg->body.config_version);
    struct config *old = put_in_force(a, cfg, &expect, true);
    a->behind = copy && a->behind; /* nobody knows whether this one has what was taken away */
    buf_clear(&a->unstored);
    buf_add(&a->unstored, signed_config.data, signed_config.len);
    /* The next configuration may arrive before this one is stored, and does not repeat the set. */
    if (cfg->set_statement.len > 0) {
        buf_clear(&a->unstored_set);
        buf_add(&a->unstored_set, cfg->set_statement.data, cfg->set_statement.len);
    }
    if (a->cfg.config_changed != NULL) {
        a->cfg.config_changed(a->cfg.data, a->in_force);
    }
    /* Last: a right that was taken away counts whatever the disk says. */
    if (agent_mono_ms() < a->disk_rests_ms) {
        a->store_put_off = true;
        agent_wake(a);
    } else {
        store_or_warn(a, old);
    }
    config_free(old);
    return 0;
}

int apply_config(struct agent *a, struct blob signed_config, struct errmsg *em)
{
    return apply(a, signed_config, false, em);
}

int apply_copy(struct agent *a, struct blob signed_config, struct errmsg *em)
{
    return apply(a, signed_config, true, em);
}

void apply_unstored(struct agent *a)
{
    struct errmsg em = ERRMSG_INIT;
    if (agent_mono_ms() < a->disk_rests_ms && !a->closing) {
        return;
    }
    if (a->store_put_off) {
        store_or_warn(a, NULL);
    } else if (a->unstored.len > 0 && store(a, &em) == 0) {
        log_info(LOG_AGENT, "configuration stored", "version=%llu",
                 (unsigned long long)a->stored_version);
    }
}

int agent_load_set(struct member *m, struct witness_set *ret, struct errmsg *em)
{
    struct buf statement;
    buf_init(&statement, AUTHORITY_SET_MAX);
    int rc = member_get(m, MEMBER_AUTHORITY_SET, &statement);
    if (rc == 0) {
        rc = witness_set_read(buf_blob(&statement), ret, em);
        rc = rc == 0 ? 0 : errmsg_wrap(em, -ERR_CORRUPT, "node.db");
    } else if (rc == -ERR_NOT_FOUND) {
        rc = 0;
    } else {
        rc = errmsg_set(em, rc, "node.db: %s", err_text(rc));
    }
    buf_fini(&statement);
    return rc;
}

static int verify_stored(struct agent *a, struct blob bytes, const struct config_expect *expect,
                         struct config **ret, struct errmsg *em)
{
    struct pki_trust *former = trust_of_former_root(a->member, bytes);
    if (former != NULL) {
        struct config_expect before_login = *expect;
        before_login.trust = former;
        const int rc = config_verify(bytes, &before_login, ret, em);
        pki_trust_free(former);
        if (rc == 0) {
            return 0;
        }
    }
    const int rc = trust_adopt(a, bytes, em);
    if (rc != 0) {
        return rc;
    }
    return config_verify(bytes, expect, ret, em);
}

int apply_stored(struct agent *a, struct errmsg *em)
{
    struct buf bytes;
    int rc = agent_load_set(a->member, &a->set, em);
    if (rc != 0) {
        return rc;
    }
    buf_init(&bytes, CONFIG_SIGNED_MAX);
    rc = member_load_config(a->member, &bytes, &a->held_epoch, &a->held_version);
    if (rc == -ERR_NOT_FOUND) {
        log_info(LOG_AGENT, "no stored configuration: this node waits for one from an authority",
                 "%s", "");
        buf_fini(&bytes);
        return 0;
    }
    if (rc != 0) {
        buf_fini(&bytes);
        return errmsg_set(em, rc, "cannot load the stored configuration: %s", err_text(rc));
    }
    a->stored_epoch = a->held_epoch;
    a->stored_version = a->held_version;
    struct errmsg why = ERRMSG_INIT;
    struct config *cfg;
    struct config_expect expect;
    agent_expect(a, &expect);
    expect.again = true;
    expect.allow_expired = true;
    rc = verify_stored(a, buf_blob(&bytes), &expect, &cfg, &why);
    if (rc == 0) {
        config_free(put_in_force(a, cfg, &expect, false));
        load_seen(a);
        a->behind = behind_is_marked(a->member->dir);
        if (a->behind) {
            log_warn(LOG_AGENT, "stored configuration is out of date",
                     "next=\"this node refuses access to its resources until it reaches an "
                     "authority\"%s",
                     "");
        } else {
            behind_mark(a->member->dir, false); /* its file is there before the disk is full */
        }
    } else {
        log_error(LOG_AGENT, "cannot use the signed configuration that is saved on disk",
                  "error=%s why=\"%s\" next=\"waiting for a new configuration from an authority\"",
                  err_slug(rc), why.text);
    }
    buf_fini(&bytes);
    return 0;
}
