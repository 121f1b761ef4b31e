#include "wire/messages/health_msg.h"

#include "base/siphash.h"
#include "base/text.h"
#include "wire/messages/probe_msg.h"

MSG_DEFINE(service_sample, SERVICE_SAMPLE_FIELDS)
MSG_DEFINE(config_check, CONFIG_CHECK_FIELDS)
MSG_DEFINE(config_probe, CONFIG_PROBE_FIELDS)
MSG_DEFINE(check_sample, CHECK_SAMPLE_FIELDS)
MSG_DEFINE(saved_fault, SAVED_FAULT_FIELDS)

uint64_t resource_definition(const struct probe_ask *ask)
{
    const struct blob texts[] = {ask->protocol, ask->target, ask->credential, ask->allowed_targets};
    uint64_t digest = ask->local_allowed;
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        digest = siphash(&(struct siphash_key){.k = {digest, i}}, texts[i].data, texts[i].len);
    }
    return digest + 1;
}

const char *service_state_word(enum service_state state)
{
    switch (state) {
        case SERVICE_STARTING:
            return "starting";
        case SERVICE_RUNNING:
            return "running";
        case SERVICE_DEGRADED:
            return "degraded";
        case SERVICE_STOPPED:
            return "stopped";
        case SERVICE_UNKNOWN:
            break;
    }
    return "unknown";
}

void health_detail_copy(char ret[HEALTH_DETAIL_MAX + 1], struct blob text)
{
    size_t len = text.len < HEALTH_DETAIL_MAX ? text.len : HEALTH_DETAIL_MAX;
    while (len > 0 && !text_is_clean((const char *)text.data, len)) {
        len--;
    }
    text_copy(ret, HEALTH_DETAIL_MAX + 1, blob_of(text.data, len));
}
