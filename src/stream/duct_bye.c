#include "stream/duct.h"

size_t duct_put_bye(int rc, const char *why, uint8_t out[DUCT_BYE_MAX])
{
    size_t len = strnlen(why, DUCT_WHY_MAX - 1);
    out[0] = 'x';
    out[1] = (uint8_t)((unsigned)-rc >> 8);
    out[2] = (uint8_t)-rc;
    memcpy(out + 3, why, len);
    return 3 + len;
}

bool duct_is_bye(struct blob frame, int *ret_rc, char ret_why[DUCT_WHY_MAX])
{
    if (frame.len < 3 || frame.data[0] != 'x') {
        return false;
    }
    *ret_rc = -(frame.data[1] << 8 | frame.data[2]);
    (void)snprintf(ret_why, DUCT_WHY_MAX, "%.*s", (int)(frame.len - 3),
                   (const char *)frame.data + 3);
    return true;
}
