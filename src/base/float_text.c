#include "base/float_text.h"

#include <float.h>

void float_text_add(uint64_t bits, size_t size_bytes, struct buf *out)
{
    const union {
        uint32_t bits;
        float value;
    } narrow = {.bits = (uint32_t)bits};
    const union {
        uint64_t bits;
        double value;
    } wide = {.bits = bits};
    const bool is_wide = size_bytes == sizeof wide;
    const double value = is_wide ? wide.value : (double)narrow.value;
    char text[32] = "";
    /* MinGW's isfinite and isnan macros cause a conversion warning for a double. */
    if (!__builtin_isfinite(value)) {
        buf_add_str(out, __builtin_isnan(value) ? "NaN" : value < 0 ? "-Infinity" : "Infinity");
        return;
    }
    for (int digits = is_wide ? DBL_DIG : FLT_DIG; digits <= DBL_DECIMAL_DIG; digits++) {
        (void)snprintf(text, sizeof text, "%.*g", digits, value);
        if ((is_wide ? strtod(text, NULL) : (double)strtof(text, NULL)) == value) {
            break;
        }
    }
    buf_add_str(out, text);
}
