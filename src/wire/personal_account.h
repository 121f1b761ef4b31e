/* The names and UIDs of personal Unix accounts. In a grant, "+me" stands for the user's own account, "+sudo" for its sudo rule, and
 * "+GROUP" for its membership of a Unix group. */
#ifndef RAP_WIRE_PERSONAL_ACCOUNT_H
#define RAP_WIRE_PERSONAL_ACCOUNT_H

#include "base/id.h"

#define PERSONAL_ME "+me"
#define PERSONAL_SUDO "+sudo"
#define PERSONAL_SUFFIX "_rap"     /* keeps a user from choosing the name of a system account */
#define PERSONAL_NAME_MAX_BYTES 32 /* of an account or a group, as in useradd */
#define PERSONAL_GECOS "RAP user " /* The user's id follows. */
#define PERSONAL_UID_MIN 1000
#define PERSONAL_UID_MAX INT32_MAX
#define PERSONAL_UIDS_DEFAULT "70000-99999"
#define PERSONAL_UIDS_MAX_BYTES 21

enum personal_term {
    PERSONAL_TERM_NONE,
    PERSONAL_TERM_ME,
    PERSONAL_TERM_SUDO,
    PERSONAL_TERM_GROUP
};
/* What a name in --login stands for. It does not validate the group. */
enum personal_term personal_term_of(struct blob login);

bool personal_name_has_suffix(struct blob name);
/* Accepts a lower-case letter, then characters of a-z0-9._- that end in PERSONAL_SUFFIX. */
bool personal_name_is_valid(struct blob name);
/* Accepts letters, digits and . _ -, with a letter or _ at the start. */
bool personal_group_is_valid(struct blob group);
/* Whether the comment field of a passwd entry says that RAP has created it for this user. */
bool personal_gecos_is_of(const char *gecos, const struct uuid *user_id);

struct uid_range {
    uint32_t first, last;
};
/* Parses "A-B". The range must lie within the limits above, and must not include the UID of `nobody`. */
bool uid_range_parse(struct blob text, struct uid_range *ret);
/* False if the range is invalid. */
bool uid_range_has(struct blob text, uint64_t uid);

#endif
