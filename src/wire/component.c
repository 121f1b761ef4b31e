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

bool component_command_is_in_release(struct blob manifest, const char *key)
{
    struct blob list;
    struct blob first;
    const enum said_type type = said_member(manifest, key, &list);
    if (type != SAID_LIST) {
        return type != SAID_UNCLEAR;
    }
    AUTO_BUF(program, WORKLOAD_MANIFEST_MAX);
    return said_string_at(list, 0, &first) == 1 && said_string(first, &program) &&
           strncmp(buf_cstr(&program), "./", 2) == 0 && strstr(buf_cstr(&program), "/../") == NULL;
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
    return said_plain(manifest, "release", &value) &&
           component_command_is_in_release(manifest, "run") &&
           component_command_is_in_release(manifest, "migrate") &&
           component_command_is_in_release(manifest, "ready") &&
           component_command_is_in_release(manifest, "alive");
}

const char *const component_command_names[COMPONENT_COMMANDS] = {
    [COMMAND_PREFLIGHT] = "preflight", [COMMAND_MIGRATE] = "migrate"};

bool component_command_is_valid(struct blob words)
{
    const char *text = (const char *)words.data;
    size_t count = 0;
    if (words.len == 0 || words.len > RELEASE_COMMAND_MAX || text[0] == '\0' ||
        text[words.len - 1] != '\0') {
        return false;
    }
    for (size_t at = 0; at < words.len; at += strlen(text + at) + 1) {
        if (++count > WORKLOAD_WORDS_MAX || !text_is_clean(text + at, strlen(text + at))) {
            return false;
        }
    }
    return true;
}

bool component_commands_read(struct mp_list entries, struct blob ret[COMPONENT_COMMANDS])
{
    struct mp_reader r;
    memset(ret, 0, COMPONENT_COMMANDS * sizeof *ret);
    mp_reader_init(&r, entries.raw);
    for (uint32_t i = 0; i < entries.count; i++) {
        struct release_command c;
        size_t kind = 0;
        if (msg_decode(&release_command_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &c) != 0) {
            return false;
        }
        while (kind < COMPONENT_COMMANDS &&
               !blob_equal(c.name, blob_str(component_command_names[kind]))) {
            kind++;
        }
        if (kind == COMPONENT_COMMANDS || ret[kind].len > 0 ||
            !component_command_is_valid(c.words)) {
            return false;
        }
        ret[kind] = c.words;
    }
    return true;
}

char *component_command_text(struct blob words)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                "_.-/:+@=,";
    if (words.len == 0) {
        return NULL;
    }
    AUTO_BUF(text, 4 * words.len + 1);
    for (size_t at = 0; at < words.len; at++) {
        const char *word = (const char *)words.data + at;
        const char *quote = word[0] == '\0' || word[strspn(word, plain)] != '\0' ? "'" : "";
        buf_addf(&text, "%s%s", at == 0 ? "" : " ", quote);
        for (; words.data[at] != '\0'; at++) {
            buf_addf(&text, "%s%c", words.data[at] == '\'' ? "'\\'" : "", words.data[at]);
        }
        buf_add_str(&text, quote);
    }
    return xstrdup(buf_cstr(&text));
}

#define VERSION_PARTS_MAX 8
#define VERSION_DIGITS_MAX 18
#define SHORT_HASH_DIGITS 7 /* 4 % of such commit hashes have no letter */

static bool read_version(struct blob release, uint64_t ret[VERSION_PARTS_MAX])
{
    const uint8_t *at = release.len == 0 ? NULL : memchr(release.data, '@', release.len);
    if (at == NULL) {
        return false;
    }
    size_t i = (size_t)(at - release.data) + 1;
    i += i < release.len && release.data[i] == 'v';
    for (size_t part = 0; part < VERSION_PARTS_MAX; part++) {
        const size_t first = i;
        for (; i < release.len && release.data[i] >= '0' && release.data[i] <= '9'; i++) {
            ret[part] = ret[part] * 10 + (uint64_t)(release.data[i] - '0');
        }
        if (i == first || i - first > VERSION_DIGITS_MAX) {
            return i == first && part > 0;
        }
        if (i == release.len || release.data[i] != '.') {
            const bool ends = i == release.len || release.data[i] == '-' || release.data[i] == '+';
            return part > 0 || (ends && i - first != SHORT_HASH_DIGITS);
        }
        i++;
    }
    return true;
}

int component_compare_versions(struct blob a, struct blob b)
{
    uint64_t left[VERSION_PARTS_MAX] = {0};
    uint64_t right[VERSION_PARTS_MAX] = {0};
    if (!read_version(a, left) || !read_version(b, right)) {
        return 0;
    }
    for (size_t i = 0; i < VERSION_PARTS_MAX; i++) {
        if (left[i] != right[i]) {
            return left[i] < right[i] ? -1 : 1;
        }
    }
    return 0;
}
