#include "wire/workload_diff.h"

#include "base/text.h"
#include "wire/limits.h"
#include "wire/said.h"
#include "wire/workload_canonical.h"

#define CANONICAL_MAX ((size_t)8 * WORKLOAD_MANIFEST_MAX)
#define FIELD_NAME_MAX 64

static struct blob find_value(struct blob manifest, const char *field)
{
    struct blob raw;
    const enum said_type type = said_member(manifest, field, &raw);
    return type == SAID_STRING || type == SAID_LIST ? raw : blob_of(NULL, 0);
}

/* A manifest with only this field. A container's stop signal has no default. */
static void put_single_field(const char *field, struct blob value, bool container, struct buf *out)
{
    buf_init(out, CANONICAL_MAX);
    buf_add_str(out, "{");
    if (value.len > 0) {
        buf_addf(out, "\"%s\": %.*s", field, (int)value.len, (const char *)value.data);
    }
    if (container && strcmp(field, "stop_signal") == 0) {
        buf_addf(out, "%s\"image\": \"\"", value.len > 0 ? ", " : "");
    }
    buf_add_str(out, "}");
}

static bool differs(const struct workload_change *c, bool container)
{
    struct buf before, after;
    put_single_field(c->field, c->before, container, &before);
    put_single_field(c->field, c->after, container, &after);
    const bool same = workload_manifests_equivalent(buf_blob(&before), buf_blob(&after));
    buf_fini(&before);
    buf_fini(&after);
    return !same;
}

void workload_diff(struct blob before, struct blob after, void *data,
                   void (*changed)(void *data, const struct workload_change *change))
{
    struct blob name;
    char field[FIELD_NAME_MAX];
    AUTO_BUF(old, CANONICAL_MAX);
    AUTO_BUF(new, CANONICAL_MAX);
    /* A manifest without a canonical form counts as empty. */
    if (!workload_manifest_canonical(before, &old)) {
        buf_clear(&old);
    }
    if (!workload_manifest_canonical(after, &new)) {
        buf_clear(&new);
    }
    const struct blob sides[] = {blob_str(buf_cstr(&new)), blob_str(buf_cstr(&old))};
    const bool container = find_value(sides[0], "image").len > 0;
    for (size_t side = 0; side < ARRAY_SIZE(sides); side++) {
        for (size_t i = 0; said_name_at(sides[side], i, &name); i++) {
            text_copy(field, sizeof field, name);
            const struct workload_change c = {.field = field,
                                              .before = find_value(sides[1], field),
                                              .after = find_value(sides[0], field)};
            if ((side == 0 || c.after.len == 0) && differs(&c, container)) {
                changed(data, &c);
            }
        }
    }
}
