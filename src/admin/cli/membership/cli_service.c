/* What `rap init` and `rap join` leave behind: a node that runs, and does so again after each boot. */
#include "admin/cli/cli_util.h"

#include "admin/ready.h"
#include "base/clock.h"
#include "package/service.h"

#define READY_MS 20000

/* A new cluster raises its state to all that this version knows right after its start: only then does every command
 * work. Others may wait for an upgrade. */
static bool is_whole(struct blob status)
{
    return mp_find_int(status, "level") == mp_find_int(status, "level_known");
}

/* A service that runs may still be looking for its authorities. */
static bool wait_ready(struct cli *c)
{
    bool new_cluster = strcmp(c->cmd->noun, "init") == 0;
    uint64_t end = clock_mono_ms() + READY_MS;
    struct buf doc;
    bool ready = false;
    buf_init(&doc, CLIENT_DOC_MAX);
    while (!ready && clock_mono_ms() < end) {
        ready = client_once(c, "GET", "/v1/status", blob_of(NULL, 0), NULL, 1000, &doc) == 0 &&
                status_is_ready(buf_blob(&doc)) && (!new_cluster || is_whole(buf_blob(&doc)));
        clock_pause_ms(50);
    }
    buf_fini(&doc);
    return ready;
}

int cli_start_service(struct cli *c, bool *ret_runs)
{
    struct errmsg em = ERRMSG_INIT;
    *ret_runs = false;
    if ((!c->own_dir && c->instance.name[0] == '\0') || cli_get(c, "no-service") != NULL ||
        c->ops->start_service == NULL) {
        return CLI_OK;
    }
    int rc = c->ops->start_service(c->data_dir, &em);
    if (rc == -ERR_NOT_FOUND) {
        return CLI_OK;
    }
    if (rc != 0) {
        char unit[SERVICE_UNIT_MAX], next[160];
        service_unit(c->data_dir, unit);
        (void)snprintf(next, sizeof next,
                       "find the cause with `journalctl -u %s`, then run `systemctl restart %s`",
                       unit, unit);
        return cli_fail(c, rc, next, "%s", em.text);
    }
    *ret_runs = true;
    if (!wait_ready(c)) {
        cli_note(c,
                 "the service is running but is not ready yet; run `rap doctor` to find the cause");
    }
    return CLI_OK;
}
