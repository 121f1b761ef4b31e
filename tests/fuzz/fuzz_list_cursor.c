/* The cursor of a sorted list, which a client sends back, and the natural order of names. */
#include "fuzz/fuzz.h"

#include "authority/state/query_list.h"
#include "base/natural.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char again[QUERY_CURSOR_MAX];
    struct query_cursor cursor;
    char *text = xasprintf("%.*s", (int)size, size == 0 ? "" : (const char *)data);
    if (query_cursor_parse(text, &cursor) == 0) {
        CHECK(cursor.sort[0] != '\0');
        query_cursor_format(&cursor, again);
        CHECK(strcmp(text, again) == 0);
    }
    const char *half = text + strlen(text) / 2;
    CHECK(natural_compare(text, text) == 0);
    CHECK((natural_compare(text, half) < 0) == (natural_compare(half, text) > 0));
    free(text);
    return 0;
}
