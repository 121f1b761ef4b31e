#include "wire/personal_account.h"

#include "base/text.h"

#define LOWER_CASE "abcdefghijklmnopqrstuvwxyz"
#define UPPER_CASE "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"
#define UID_OF_NOBODY 65534 /* The next one is -1 in 16 bits. */

enum personal_term personal_term_of(struct blob login)
{
    if (login.len == 0 || login.data[0] != '+') {
        return PERSONAL_TERM_NONE;
    }
    if (blob_equal(login, blob_str(PERSONAL_ME))) {
        return PERSONAL_TERM_ME;
    }
    return blob_equal(login, blob_str(PERSONAL_SUDO)) ? PERSONAL_TERM_SUDO : PERSONAL_TERM_GROUP;
}

static bool is_unix_name(struct blob name, const char *first, const char *others)
{
    char text[PERSONAL_NAME_MAX_BYTES + 1];
    text_copy(text, sizeof text, name);
    return strspn(text, first) > 0 && strspn(text, others) == name.len;
}

bool personal_name_has_suffix(struct blob name)
{
    const size_t len = strlen(PERSONAL_SUFFIX);
    return name.len >= len && memcmp(name.data + name.len - len, PERSONAL_SUFFIX, len) == 0;
}

bool personal_name_is_valid(struct blob name)
{
    return personal_name_has_suffix(name) &&
           is_unix_name(name, LOWER_CASE, LOWER_CASE DIGITS "._-");
}

bool personal_group_is_valid(struct blob group)
{
    return is_unix_name(group, LOWER_CASE UPPER_CASE "_", LOWER_CASE UPPER_CASE DIGITS "._-");
}

bool personal_gecos_is_of(const char *gecos, const struct uuid *user_id)
{
    char mark[sizeof PERSONAL_GECOS + UUID_TEXT_MAX] = PERSONAL_GECOS;
    uuid_format(user_id, mark + strlen(PERSONAL_GECOS));
    /* chfn appends further fields. */
    return blob_equal(blob_of(gecos, strcspn(gecos, ",")), blob_str(mark));
}

bool uid_range_parse(struct blob text, struct uid_range *ret)
{
    char copy[PERSONAL_UIDS_MAX_BYTES + 1];
    text_copy(copy, sizeof copy, text);
    const size_t dash = strspn(copy, DIGITS);
    if (copy[dash] != '-' || dash + 1 + strspn(copy + dash + 1, DIGITS) != text.len) {
        return false;
    }
    const uint64_t first = strtoull(copy, NULL, 10), last = strtoull(copy + dash + 1, NULL, 10);
    if (first < PERSONAL_UID_MIN || last < first || last > PERSONAL_UID_MAX ||
        (first <= UID_OF_NOBODY + 1 && last >= UID_OF_NOBODY)) {
        return false;
    }
    *ret = (struct uid_range){.first = (uint32_t)first, .last = (uint32_t)last};
    return true;
}

bool uid_range_has(struct blob text, uint64_t uid)
{
    struct uid_range range;
    return uid_range_parse(text, &range) && uid >= range.first && uid <= range.last;
}
