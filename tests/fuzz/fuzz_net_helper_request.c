#include "net_helper/request.h"
#include "fuzz/fuzz.h"

/* rap-net stores the settings of a kill switch as text, and must read the same settings back. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kill_switch_settings parsed, again;
    char *text = xcalloc(1, size + 1);
    memcpy(text, data, size);
    if (request_kill_switch(text, &parsed)) {
        char *stored = xasprintf("%s %u %s", parsed.resource, parsed.priority, parsed.names);
        CHECK(parsed.priority != 0 && strchr(stored, '\n') == NULL);
        CHECK(request_kill_switch(stored, &again));
        CHECK(strcmp(parsed.resource, again.resource) == 0 && parsed.priority == again.priority &&
              strcmp(parsed.names, again.names) == 0);
        free(stored);
    }
    free(text);
    return 0;
}
