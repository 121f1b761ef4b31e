/* An authority whose state is older than the oldest live level is upgrading (decision 0005). It runs Raft, writes the
 * backup and raises the level. This file explains the wait to callers, and must not query the state. */
#include "authority/authority_impl.h"
#include "authority/maintenance/upkeep.h"

static void describe_wait(const struct authority *a, const struct core_status *s, char *out,
                          size_t size)
{
    const unsigned ready = core_voters_with_live_level(a->core);
    const char *backup_error = a->upkeep->before_level.why;
    if (ready < s->needed) {
        (void)snprintf(out, size,
                       "%u of %u voters run 0.4.0 or later, and the upgrade requires %u; upgrade "
                       "the other authorities",
                       ready, s->voters, s->needed);
    } else if (s->role != CORE_LEADER && !core_member_has_live_level(a->core, s->leader)) {
        (void)snprintf(out, size, "the leader runs a version before 0.4.0; upgrade the leader");
    } else if (s->role != CORE_LEADER) {
        (void)snprintf(out, size,
                       "it waits for the leader to raise the level; if this lasts, run `rap "
                       "status` on the leader");
    } else if (backup_error[0] != '\0') {
        (void)snprintf(out, size,
                       "it cannot write the backup (%s); the upgrade continues once there is room",
                       backup_error);
    } else {
        (void)snprintf(out, size, "it is writing a backup and raising the level");
    }
}

bool upgrade_describe(const struct authority *a, char ret[AUTHORITY_UPGRADE_TEXT_MAX])
{
    struct core_status s;
    if (!authority_is_upgrading(a) || a->fence.fenced) {
        return false;
    }
    core_status(a->core, &s);
    if (!s.quorum) {
        return false;
    }
    const int len = snprintf(
        ret, AUTHORITY_UPGRADE_TEXT_MAX,
        "this authority is upgrading its data from schema level %u: ", fsm_level(a->fsm));
    describe_wait(a, &s, ret + len, AUTHORITY_UPGRADE_TEXT_MAX - (size_t)len);
    return true;
}

int state_check_known(const struct authority *a, struct errmsg *em)
{
    char text[AUTHORITY_UPGRADE_TEXT_MAX];
    if (state_is_known(a)) {
        return 0;
    }
    return upgrade_describe(a, text) ? errmsg_set(em, -ERR_BUSY, "%s", text)
                                     : errmsg_set(em, -ERR_NO_QUORUM, "%s", STATE_UNKNOWN_TEXT);
}

int authority_check_upgraded(const struct authority *a, struct errmsg *em)
{
    return authority_is_upgrading(a) ? state_check_known(a, em) : 0;
}
