/* The secrets that accompany an order. */
#include "agent/workload/secret_bundle.h"
#include "agent/workload/work_impl.h"
#include "base/clock.h"
#include "base/text.h"

#define SECRETS_AGAIN_MS 1000

static int create_bundle(const struct work *work, const char *name,
                         const struct workload_spec *spec, int *ret_fd, struct errmsg *em)
{
    if (work->cfg.has_pod_token) {
        return errmsg_set(em, -ERR_DENIED,
                          "a node with --pod-service-account runs no workloads, because they could "
                          "read its token");
    }
    if (!text_is_name(name, strlen(name))) {
        return errmsg_set(em, -ERR_INVALID, "the workload's name is invalid");
    }
    return secret_bundle_create(work->cfg.secrets_dir, name, spec, ret_fd, em);
}

bool work_read_secrets(struct item *it, int *ret_fd)
{
    struct errmsg em = ERRMSG_INIT;
    struct config_workload w;
    struct workload_spec spec;
    char name[NAME_MAX_BYTES + 1];
    int rc = 0;
    *ret_fd = -1;
    /* The supervisor reports a manifest that cannot be parsed. */
    if (!it->paused &&
        msg_decode(&config_workload_desc, MSG_LENIENT, buf_blob(&it->order), &w) == 0 &&
        !w.stopped && workload_spec_parse(w.manifest, &spec, NULL, NULL) == 0) {
        text_copy(name, sizeof name, w.name);
        rc = create_bundle(it->work, name, &spec, ret_fd, &em);
        workload_spec_fini(&spec);
    }
    const char *error = rc == 0 ? "" : em.text;
    if (strncmp(it->secret_error, error, sizeof it->secret_error - 1) != 0) {
        text_copy(it->secret_error, sizeof it->secret_error, blob_str(error));
        it->work->cfg.changed(it->work->cfg.data);
    }
    if (rc != 0) {
        it->again_ms = clock_mono_ms() + SECRETS_AGAIN_MS;
    }
    return rc == 0;
}
