/* What an order needs when the workload has a release. */
#include "agent/workload/secret_bundle.h"
#include "agent/workload/work_impl.h"
#include "base/text.h"

/* While a release is being installed, the supervisor may start the previous manifest. */
static void add_fallback_secrets(struct item *it, const struct config_workload *w, int *fd)
{
    char name[NAME_MAX_BYTES + 1];
    struct parent_told t;
    struct workload_spec spec;
    if (w->release.len == 0 && it->told.len == 0) {
        return;
    }
    text_copy(name, sizeof name, w->name);
    if (!work_last_told(it, &t) || !text_is_name(name, strlen(name))) {
        return;
    }
    const struct blob manifest = t.fallback.len == 0 && w->release.len > 0 ? t.manifest
                                                                           : t.fallback;
    if (!blob_equal(manifest, w->manifest) &&
        workload_spec_parse(manifest, &spec, NULL, NULL) == 0) {
        secret_bundle_extend(it->work->cfg.secrets_dir, name, &spec, fd);
        workload_spec_fini(&spec);
    }
}

int work_offer_release(struct item *it, struct buf *offer, int *secrets)
{
    const struct work_config *cfg = &it->work->cfg;
    struct config_workload w;
    if (cfg->offer_release == NULL || it->paused ||
        msg_decode(&config_workload_desc, MSG_LENIENT, buf_blob(&it->order), &w) != 0 ||
        w.stopped) {
        return -1;
    }
    add_fallback_secrets(it, &w, secrets);
    return cfg->offer_release(cfg->data, &w, offer);
}

bool work_must_replace_supervisor(struct item *it)
{
    struct parent_told t;
    struct config_workload w;
    if (!it->adopted || !work_last_told(it, &t) || t.checks_consent) {
        return false;
    }
    return msg_decode(&config_workload_desc, MSG_LENIENT, buf_blob(&it->order), &w) != 0 ||
           !blob_equal(w.manifest, t.manifest) || w.starts != t.starts;
}
