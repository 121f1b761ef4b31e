#include "agent/credential_injection/sign_in.h"
#include "fuzz/fuzz.h"
#include "lib/transcript_log.h"

/* The first byte chooses the protocol; then pieces, each behind a byte that says whose it is and how long. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const protocols[] = {"vnc", "http", "postgres", "mysql"};
    struct errmsg em;
    struct sign_in s;
    struct transcript_log log;
    int rc = 0;
    if (size == 0) {
        return 0;
    }
    CHECK(sign_in_begin(&s, blob_str(protocols[data[0] % ARRAY_SIZE(protocols)]),
                        blob_str("user:secret")));
    transcript_log_init(&log, RECORD_MUST);
    s.transcript = &log.base;
    memset(s.nonce, 0, sizeof s.nonce); /* as in the corpus */
    for (size_t at = 1; at < size && rc == 0;) {
        size_t len = data[at] >> 1;
        struct buf *to = (data[at++] & 1) != 0 ? &s.from_client : &s.from_service;
        len = len < size - at ? len : size - at;
        buf_add(to, data + at, len);
        at += len;
        rc = sign_in_step(&s, &em);
        while (rc == 0 && s.need != SIGN_IN_NEEDS_NOTHING) {
            s.need = SIGN_IN_NEEDS_NOTHING;
            rc = sign_in_step(&s, &em);
        }
        if (s.work != NULL) {
            sign_in_work(&s);
            rc = sign_in_step(&s, &em);
        }
        CHECK(rc == 0 || rc == -ERR_SECRET || rc == -ERR_MALFORMED || rc == -ERR_TOO_LARGE);
        CHECK(s.state != SIGN_IN_OVER || s.step == NULL);
    }
    sign_in_end(&s);
    transcript_log_fini(&log);
    return 0;
}
