#include "wire/refusals_29.h"

const char *old_err_text(int rc)
{
    static const struct {
        int number;
        const char *text;
    } rows[] = {
#define ROW_(number, text) {number, text},
        OLD_ERR_TEXTS(ROW_)
#undef ROW_
    };
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (rc == -rows[i].number) {
            return rows[i].text;
        }
    }
    return rc == 0 ? OLD_word_no_error : OLD_word_unknown_error;
}

const char *old_right_givers(enum method_right needed)
{
    static const struct {
        enum method_right right;
        const char *roles;
    } rows[] = {
#define ROW_(NAME, roles) {RIGHT_##NAME, roles},
        OLD_RIGHT_GIVERS(ROW_)
#undef ROW_
    };
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (rows[i].right == needed) {
            return rows[i].roles;
        }
    }
    return "";
}
