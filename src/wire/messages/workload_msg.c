#include "wire/messages/workload_msg.h"

MSG_DEFINE(config_workload, CONFIG_WORKLOAD_FIELDS)
MSG_DEFINE(workload_sample, WORKLOAD_SAMPLE_FIELDS)
MSG_DEFINE(workload_log_ask, WORKLOAD_LOG_ASK_FIELDS)
MSG_DEFINE(workload_log, WORKLOAD_LOG_FIELDS)

const char *workload_state_word(uint64_t state)
{
    static const char *const words[] = {
#define WORD_(NAME, number, word) [number] = word,
        WORKLOAD_STATES(WORD_)};
    return state < ARRAY_SIZE(words) ? words[state] : NULL;
}

const char *workload_update_word(uint64_t state)
{
    static const char *const words[] = {WORKLOAD_UPDATES(WORD_)};
    return state < ARRAY_SIZE(words) ? words[state] : NULL;
}

const char *workload_exit_word(uint64_t reason)
{
    static const char *const words[] = {WORKLOAD_EXITS(WORD_)};
#undef WORD_
    return reason < ARRAY_SIZE(words) ? words[reason] : NULL;
}
