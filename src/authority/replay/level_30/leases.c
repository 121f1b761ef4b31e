/* The issue, approval and continuation of a lease. */
#include "authority/replay/level_30/level_30.h"

#include "authority/replay/level_30/level_30_impl.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "base/text.h"

static int find_grant(struct fsm_ctx *x, const struct lease_holder *h, const char *grant_id,
                      struct grant_found *ret, enum lease_refusal *ret_refusal)
{
    const struct grant_lookup search = {.grant_id = grant_id,
                                        .user_id = h->user[0] == '\0' ? NULL : h->user,
                                        .device_id = h->device,
                                        .node_id = h->entry,
                                        .resource_id = h->resource};
    const char *why = "none";
    const int rc = fsm_grant_find_for_device(x, &search, ret, &why);
    *ret_refusal = rc == 1                     ? LEASE_GRANTED
                   : strcmp(why, "hours") == 0 ? LEASE_OUTSIDE_HOURS
                                               : LEASE_NO_GRANT;
    return rc;
}

/* No lease outlives its device. */
static int offer_grant(struct fsm_ctx *x, const struct lease_holder *h, const struct grant_found *g,
                       struct lease_offer *ret)
{
    int64_t ends_ms;
    const int rc = fsm_device_end(x, h->device, &ends_ms);
    text_copy(ret->grant_id, sizeof ret->grant_id, blob_str(g->id));
    ret->needs_approval = g->approval;
    ret->until_ms = ends_ms != 0 && ends_ms < g->until_ms ? ends_ms : g->until_ms;
    return rc;
}

/* Returns 1 if the grant or the resource requires a recording that neither end can make. Only browser sessions are recorded by an
 * authority, so a gateway on an authority counts as an ordinary node. */
static int lacks_recording(struct fsm_ctx *x, const struct lease_holder *h,
                           const struct grant_found *g)
{
    int required = g->must_record;
    if (x->v->level >= LEVEL_30) {
        /* The serving node of an SSH resource records native sessions, or refuses them. */
        struct db_stmt *policy = fsm_select(x->db,
                                            "SELECT 1 FROM organization_resources WHERE id = ? AND"
                                            " (record IS 'must' OR ?) AND protocol <> 'ssh'",
                                            h->resource);
        db_bind_int(policy, g->must_record);
        required = fsm_exists(policy);
    }
    const int wireguard = required == 1 ? wireguard_is_device(x->db, x->v->level, h->device) : 0;
    if (required != 1 || wireguard != 0) {
        return required != 1 ? required : wireguard;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT 1 FROM cluster_authorities a JOIN organization_resources r ON r.id = ?2"
        " WHERE a.node_id = ?1 AND a.status <> 'removed' AND r.protocol IN ('ssh', 'vnc', 'rdp')");
    db_bind_text(st, h->entry);
    db_bind_text(st, h->resource);
    const int rc = fsm_exists(st);
    return rc < 0 ? rc : rc == 0;
}

/* Returns 1 if the lease's next grant requires a recording and its present grant does not. */
static int is_unrecorded(struct fsm_ctx *x, const struct grant_found *next, const char *id)
{
    if (!next->must_record) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT 1 FROM service_channel_leases l JOIN access_grants g"
                                    " ON g.id = l.grant_id WHERE l.id = ? AND g.record = 'must'");
    db_bind_text(st, id);
    int rc = fsm_exists(st);
    return rc < 0 ? rc : rc == 0;
}

/* Returns 1 and the resource's organization if the device is limited to another one. */
static int is_beyond_device(struct fsm_ctx *x, const struct lease_holder *h,
                            char ret_organization[ORGANIZATION_MAX_BYTES + 1])
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT r.organization_id FROM admin_devices d,"
                                    " organization_resources r WHERE d.id = ? AND r.id = ? AND"
                                    " d.organization_id NOT IN ('', r.organization_id)",
                                    h->device);
    db_bind_text(st, h->resource);
    return fsm_one_text(st, ret_organization, ORGANIZATION_MAX_BYTES + 1);
}

int level_30_offer(struct fsm_ctx *x, const struct lease_row *lease, struct lease_offer *ret)
{
    const struct lease_holder *h = &lease->holder;
    const bool conceals = x->v->level >= LEVEL_30;
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct grant_found g;
    *ret = (struct lease_offer){.refusal = LEASE_NO_GRANT};
    const int beyond = is_beyond_device(x, h, organization);
    if (beyond < 0 || (conceals && organization[0] != '\0')) {
        return beyond < 0 ? beyond : 0;
    }
    int rc = find_grant(x, h, NULL, &g, &ret->refusal);
    if (beyond == 1 && (rc == 1 || !conceals)) {
        ret->refusal = LEASE_OTHER_ORGANIZATION;
    }
    if (rc < 0 || ret->refusal != LEASE_GRANTED) {
        return rc < 0 ? rc : 0;
    }
    rc = lacks_recording(x, h, &g);
    if (rc != 0) {
        ret->refusal = LEASE_NEEDS_RECORDING;
        return rc < 0 ? rc : 0;
    }
    rc = is_unrecorded(x, &g, lease->id);
    ret->replaces = rc == 1;
    return rc < 0 ? rc : offer_grant(x, h, &g, ret);
}

/* From level 30, an approved lease takes all its terms from the grant under which it was requested. */
int level_30_offer_approved(struct fsm_ctx *x, const struct lease_row *lease, int64_t until_ms,
                            struct lease_offer *ret)
{
    struct lease_holder any_device = lease->holder;
    struct grant_found g;
    any_device.device[0] = '\0';
    *ret = (struct lease_offer){.until_ms = 0};
    const int rc = find_grant(x, &any_device, x->v->level >= LEVEL_30 ? lease->grant_id : NULL, &g,
                              &ret->refusal);
    if (rc != 1) {
        return rc;
    }
    g.until_ms = until_ms < g.until_ms ? until_ms : g.until_ms;
    return offer_grant(x, &lease->holder, &g, ret);
}

int level_30_keep_lease(struct fsm_ctx *x, const struct lease_row *lease)
{
    struct lease_offer offer = {.until_ms = 0};
    struct grant_found g;
    if (lease->pending || lease->expires_at_ms <= x->now_ms) {
        return 0;
    }
    int rc = find_grant(x, &lease->holder, NULL, &g, &offer.refusal);
    if (rc != 1 || g.approval) {
        return rc < 0 ? rc : 0;
    }
    rc = is_unrecorded(x, &g, lease->id);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    rc = offer_grant(x, &lease->holder, &g, &offer);
    if (rc != 0 || offer.until_ms <= x->now_ms) {
        return rc;
    }
    rc = fsm_lease_extend(x, lease->id, &offer);
    return rc != 0 ? rc : 1;
}
