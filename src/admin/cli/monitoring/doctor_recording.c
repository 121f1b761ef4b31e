#include "admin/cli/monitoring/doctor_recording.h"

#include "wire/mp.h"

void doctor_recording_shares(struct blob status,
                             void (*add)(void *data, const struct cli_check *check), void *data)
{
    struct mp_reader in;
    mp_reader_init(&in, mp_find(status, "recording_shares"));
    const uint32_t count = mp_peek(&in) == MP_ARRAY ? mp_get_array(&in, UINT32_MAX) : 0;
    for (uint32_t i = 0; i < count && in.err == 0; i++) {
        struct cli_check check = {
            .check = "recordings", .result = CLI_CHECK_WARN, .code = "recording_share_low"};
        char title[192], used[96];
        const struct blob share = mp_skip(&in);
        mp_find_str(share, "title", title, sizeof title);
        mp_find_str(share, "used", used, sizeof used);
        mp_find_str(share, "next", check.next, sizeof check.next);
        (void)snprintf(check.text, sizeof check.text, "%s (%s)", title, used);
        add(data, &check);
    }
}
