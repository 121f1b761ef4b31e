#include "wire/component.h"

#include "base/text.h"
#include "wire/messages/release_msg.h"
#include "wire/said.h"

#define DIGEST_PREFIX "@sha256:"
#define DIGEST_DIGITS 64

bool component_is_channel(struct blob text)
{
    return blob_equal(text, blob_str("stable")) || blob_equal(text, blob_str("current")) ||
           blob_equal(text, blob_str("candidate"));
}

static bool parts_are_valid(struct blob component, struct blob version)
{
    for (size_t i = 0; i < version.len; i++) {
        const char c = text_lower((char)version.data[i]);
        const bool alphanumeric = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        if (!alphanumeric && (i == 0 || (c != '.' && c != '_' && c != '+' && c != '-'))) {
            return false;
        }
    }
    return version.len > 0 && component.len + 1 + version.len <= NAME_MAX_BYTES &&
           text_is_name((const char *)component.data, component.len) &&
           !blob_equal(component, blob_str(RELEASE_OF_NODE));
}

bool component_release_is_valid(struct blob component, struct blob version)
{
    return parts_are_valid(component, version) && !component_is_channel(version);
}

bool component_reference_is_valid(struct blob text)
{
    const uint8_t *at = text.len == 0 ? NULL : memchr(text.data, '@', text.len);
    if (at == NULL) {
        return false;
    }
    const size_t before = (size_t)(at - text.data);
    return parts_are_valid(blob_of(text.data, before), blob_of(at + 1, text.len - before - 1));
}

/* Whether the member is no command, or a command whose program is in the release. */
static bool command_is_in_release(struct blob manifest, const char *key)
{
    struct blob list;
    struct blob first;
    struct buf program;
    const enum said_type type = said_member(manifest, key, &list);
    if (type != SAID_LIST) {
        return type != SAID_UNCLEAR;
    }
    buf_init(&program, WORKLOAD_MANIFEST_MAX);
    const bool inside = said_string_at(list, 0, &first) == 1 && said_string(first, &program) &&
                        strncmp(buf_cstr(&program), "./", 2) == 0 &&
                        strstr(buf_cstr(&program), "/../") == NULL;
    buf_fini(&program);
    return inside;
}

static bool image_has_digest(struct blob image)
{
    const size_t prefix = sizeof DIGEST_PREFIX - 1;
    char digits[DIGEST_DIGITS + 1];
    uint8_t digest[DIGEST_DIGITS / 2];
    if (image.len <= prefix + DIGEST_DIGITS) {
        return false;
    }
    const uint8_t *tail = image.data + image.len - DIGEST_DIGITS;
    text_copy(digits, sizeof digits, blob_of(tail, DIGEST_DIGITS));
    return memcmp(tail - prefix, DIGEST_PREFIX, prefix) == 0 &&
           hex_decode(digits, digest, sizeof digest) == 0;
}

bool component_manifest_is_signed(struct blob manifest)
{
    struct blob value;
    if (said_member(manifest, "image", &value) != SAID_ABSENT) {
        return said_plain(manifest, "image", &value) && image_has_digest(value);
    }
    return said_plain(manifest, "release", &value) && command_is_in_release(manifest, "run") &&
           command_is_in_release(manifest, "migrate") && command_is_in_release(manifest, "ready") &&
           command_is_in_release(manifest, "alive");
}
