#include "fuzz/fuzz.h"

#include "base/text.h"
#include "wire/http/fallback_addresses.h"
#include "wire/token.h"

#include <ctype.h>

/* The derived addresses, and those of the setting, form a list that parses to itself. */
static void check_fallback_addresses(const char *text)
{
    char list[FALLBACK_LIST_BYTES] = "", again[FALLBACK_LIST_BYTES];
    enum fallback_mode mode;
    if (fallback_parse(text, &mode, list, NULL) != 0) {
        fallback_add_defaults(list, text);
    }
    CHECK(list[0] == '\0' ||
          (fallback_parse(list, &mode, again, NULL) == 0 && strcmp(list, again) == 0));
}

/* A typed fingerprint becomes 16 to 64 digits, which parse to themselves. */
static void check_fingerprint(struct blob typed)
{
    char digits[TEXT_FINGERPRINT_MAX], again[TEXT_FINGERPRINT_MAX];
    if (text_fingerprint(typed, digits)) {
        CHECK(strlen(digits) >= 16 && digits[strspn(digits, "0123456789abcdef")] == '\0');
        CHECK(text_fingerprint(blob_str(digits), again) && strcmp(digits, again) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct join_token t;
    char *text = xasprintf("%.*s", (int)size, size == 0 ? "" : (const char *)data);
    check_fallback_addresses(text);
    free(text);
    check_fingerprint(blob_of(data, size));
    if (token_parse((const char *)data, size, &t, NULL) != 0) {
        return 0;
    }
    fuzz_observe("parsed");
    /* There is one spelling, but for white space around it. */
    struct buf again;
    buf_init(&again, TOKEN_TEXT_MAX);
    token_format(&t, &again);
    CHECK(again.err == 0);
    while (size > 0 && isspace(data[0])) {
        data++;
        size--;
    }
    while (size > 0 && isspace(data[size - 1])) {
        size--;
    }
    CHECK(blob_equal(buf_blob(&again), blob_of(data, size)));
    buf_fini(&again);
    return 0;
}

void fuzz_generate_seeds(void)
{
    struct join_token t = {.cluster_id = {.b = {1}}, .addresses = "10.0.0.1:7400,[::1]:7400"};
    struct buf out;
    buf_init(&out, TOKEN_TEXT_MAX);
    token_format(&t, &out);
    fuzz_seed("two_addresses", buf_blob(&out), "parsed");
    buf_add_str(&out, "\n");
    fuzz_seed("newline", buf_blob(&out), "parsed");
    buf_clear(&out);
    t.gate_key = (struct gate_key){.is_set = true, .bytes = {0xab}};
    token_format(&t, &out);
    fuzz_seed("gate_key", buf_blob(&out), "parsed");
    buf_fini(&out);
}
