/* A rollout upgrades the authorities last and leaves the package as it is, so this program can be tried beside either of a version that
 * it does not support. It then fails its trial. The previous daemon returns, and reports the cause to its cluster.
 *
 * This is the first part of a host, so that an authority on trial has not yet opened its log. */
#include "agent/update/launcher.h"
#include "node/node_impl.h"

/* At most SLOTS_WHY_MAX bytes. */
static int check_trial_conditions(const struct node *n, struct errmsg *em)
{
    const struct config *cfg = agent_in_force(n->agent);
    const char *package = launcher_package()->version;
    if (cfg != NULL && config_is_of_old_level(cfg)) {
        return errmsg_set(
            em, -ERR_UNSUPPORTED,
            "the cluster is below schema level 32: first install RAP " BUILD_OLDEST_SUPPORTED
            " on every authority and node");
    }
    if (build_is_outdated(blob_str(package))) {
        return errmsg_set(
            em, -ERR_UNSUPPORTED,
            "the installed package is RAP %s: first install the package of " BUILD_OLDEST_SUPPORTED
            " or later",
            package);
    }
    return 0;
}

static int trial_conditions_open(struct node *n, struct errmsg *em)
{
    const int rc = launcher_on_trial() ? check_trial_conditions(n, em) : 0;
    if (rc == 0) {
        return 0;
    }
    struct slots slots;
    char *dir = launcher_dir(n->member->data_dir);
    slots_read(dir, &slots);
    /* A daemon that has passed its trial can restart in the same process. */
    const bool is_on_trial = slots.trial.is;
    if (is_on_trial) {
        slots_fail(&slots, em->text);
        (void)slots_write(dir, &slots, nullptr); /* Otherwise the launcher counts a crash. */
    }
    free(dir);
    return is_on_trial ? rc : 0;
}

const struct part trial_conditions_part = {.open = trial_conditions_open};
