#include "agent/secret/secret.h"
#include "base/text.h"
#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf secret;
    struct buf error;
    struct buf role;
    buf_init(&role, 128);
    buf_init(&secret, SECRET_MAX_BYTES);
    buf_init(&error, 128);
    if (secret_read_answer(blob_of(data, size), &secret, &error, &role) == 0) {
        CHECK((secret.len > 0) != (error.len > 0));
        CHECK(text_is_utf8((const char *)secret.data, secret.len));
    }
    buf_wipe(&secret);
    buf_fini(&error);
    buf_fini(&role);
    return 0;
}
