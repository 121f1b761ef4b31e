/* The leader's side of heal.h: a member without a log leaves the vote by a command, and with it the Raft
 * configuration (members.c). Only when that is committed may it begin anew (decision 0014). */
#include "authority/nouns/membership/authority.h"
#include "authority/authority_impl.h"

#include "base/log.h"

static void recorded(void *data, int rc, struct blob doc)
{
    struct authority *a = data;
    (void)doc;
    a->damaged_busy = false;
    if (rc != 0 && rc != -ERR_CANCELED && rc != -ERR_CONFLICT) {
        log_warn(LOG_AUTHORITY, "cannot record that an authority's Raft log is damaged", "error=%s",
                 err_slug(rc));
    }
}

static void take_out(struct authority *a, const struct uuid *from, struct blob why)
{
    const struct authority_damaged body = {.node_id = *from, .why = why};
    a->damaged_busy = true;
    call_system(a, "authority.damaged", &authority_damaged_desc, &body, recorded, a);
}

uint64_t heal_verdict(struct authority *a, const struct core_status *s, const struct uuid *from,
                      struct blob why)
{
    char status[16];
    if (s->role != CORE_LEADER || !s->quorum || a->fence.fenced || authority_is_upgrading(a)) {
        return RECOVERY_SAYS_NOTHING;
    }
    authority_status_of(a->fsm, from, status, sizeof status);
    if (status[0] == '\0' || strcmp(status, "removed") == 0) {
        return RECOVERY_SAYS_NOTHING;
    }
    if (strcmp(status, "voter") == 0) {
        if (!a->damaged_busy) {
            take_out(a, from, why);
        }
        return RECOVERY_SAYS_WAIT;
    }
    /* A configuration that is not committed yet may be taken back. */
    bool votes = !s->configuration_committed;
    for (size_t i = 0; i < s->members_count; i++) {
        votes = votes ||
                (s->members[i].id == core_raft_id(from) && s->members[i].raft_role == RAFT_VOTER);
    }
    return votes ? RECOVERY_SAYS_WAIT : RECOVERY_SAYS_COME;
}
