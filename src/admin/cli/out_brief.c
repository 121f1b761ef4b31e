/* One thing for people: what it is called, and what of it says something. */
#include "admin/cli/out.h"

#include "base/clock.h"
#include "base/text.h"

#define CELL_MAX 4096

/* How things are called where they are typed: USER/HOST of a device, USER/RESOURCE of a grant. */
void out_name(struct blob doc, char ret[OUT_NAME_MAX])
{
    static const char *const names[][2] = {
        {"subject_name", "resource_name"},
        {"login", "resource_name"},
        {"login", "name"},
        {"node_name", "role"},
        {"name", NULL},
        {"login", NULL},
        {"node_name", NULL},
        {"id", NULL},
    };
    ret[0] = '\0';
    for (size_t i = 0; i < ARRAY_SIZE(names) && ret[0] == '\0'; i++) {
        char one[OUT_NAME_MAX / 2], other[OUT_NAME_MAX / 2] = "";
        mp_find_str(doc, names[i][0], one, sizeof one);
        if (names[i][1] != NULL) {
            mp_find_str(doc, names[i][1], other, sizeof other);
        }
        bool whole = one[0] != '\0' && (names[i][1] == NULL || other[0] != '\0');
        if (whole && text_is_clean(one, strlen(one)) && text_is_clean(other, strlen(other))) {
            (void)snprintf(ret, OUT_NAME_MAX, "%s%s%s", one, other[0] == '\0' ? "" : "/", other);
        }
    }
}

static void lower_title(const char *title, char out[32])
{
    (void)snprintf(out, 32, "%s", title);
    text_lower_copy(out, blob_str(out));
}

/* Not: nothing, and a "no". */
static bool says_something(const struct buf *cell)
{
    struct blob text = buf_blob(cell);
    return !blob_equal(text, blob_str("-")) && !blob_equal(text, blob_str("no"));
}

void out_brief(struct cli *c, const struct out_col *cols, size_t count, struct blob doc)
{
    char name[OUT_NAME_MAX], title[32];
    struct buf cell;
    size_t widest = 0;
    if (c->json || c->wide || count < 2) {
        out_doc(c, doc);
        return;
    }
    buf_init(&cell, CELL_MAX);
    out_name(doc, name);
    fprintf(c->out, "%s\n\n", name);
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < count; i++) {
            out_col_cell(c, &cols[i], doc, clock_wall_ms(), &cell);
            bool named = i == 0 && strstr(name, buf_cstr(&cell)) != NULL;
            if (named || !says_something(&cell)) {
                continue;
            }
            size_t len = strlen(cols[i].title);
            widest = len > widest ? len : widest;
            if (pass == 1) {
                lower_title(cols[i].title, title);
                if (c->columns > widest + 12) {
                    out_cut(&cell, c->columns - widest - 4);
                }
                fprintf(c->out, "  %-*s  %s\n", (int)widest, title, buf_cstr(&cell));
            }
        }
    }
    if (c->columns > 0) {
        fputs("\n  Use --wide to show all fields.\n", c->out);
    }
    buf_fini(&cell);
}
