#include "authority/state/fsm_error.h"

int fsm_overflow(const struct fsm_ctx *x)
{
    if (x->doc.out->err != 0) {
        return x->doc.out->err;
    }
    return x->f->changes.err != 0 ? x->f->changes.err : x->f->before.err;
}

/* The database returns these for a fault of this machine. So does a handler for a row that it did not expect. */
static bool is_state_error(int rc)
{
    return rc == -ERR_IO || rc == -ERR_CORRUPT || rc == -ERR_BUSY || rc == -ERR_INTERNAL;
}

bool fsm_error_is_local(const struct fsm_ctx *x, struct db_faults before, int rc)
{
    if (rc == -ERR_SCHEMA) {
        return true; /* This program is too old. */
    }
    /* A migration cannot be undone within an entry. */
    return is_state_error(rc) &&
           (db_faults().local != before.local || x->cmd->kind == CMD_LEVEL_RAISE);
}

int fsm_refuse_error(struct fsm_ctx *x, int rc)
{
    const char *command = cmd_kind_name(x->cmd->kind);
    if (rc == -ERR_CONFLICT) {
        /* A constraint stands behind every check, for example against an id that is used twice. */
        return fsm_refuse(x, rc, WHY(id_in_use, command),
                          "an ID in the %s command is already in use", command);
    }
    if (is_state_error(rc)) {
        return fsm_refuse(x, -ERR_INTERNAL, WHY_NEW(state_unexpected),
                          "command %s failed on the cluster's stored state (%s) and changed "
                          "nothing; report this as a bug",
                          command, err_slug(rc));
    }
    return fsm_refuse(x, rc, WHY(command_failed, command, old_err_text(rc)),
                      "command %s failed: %s", command, err_text(rc));
}
