/* People of one organization are told of no node, relay, route or secret, whatever they ask for: this goes over every answer. */
#include "authority/api/person.h"

#include "base/text.h"

#define DEPTH_MAX 16

/* Members that name what is the platform's. */
static const char *const hidden[] = {"node_id",
                                     "node_name",
                                     "entry_node_id",
                                     "entry_node_name",
                                     "egress_node_id",
                                     "egress_node_name",
                                     "egress_pool_id",
                                     "egress_pool_name",
                                     "members",
                                     "member_names",
                                     "warnings",
                                     "credential_ref",
                                     "created_by_user_id",
                                     "approved_by_user_id",
                                     "via",
                                     "via_kind",
                                     "via_ref",
                                     "source_kind",
                                     "source_ref",
                                     "destination_kind",
                                     "destination_ref"};

static bool is_hidden(struct blob key)
{
    for (size_t i = 0; i < ARRAY_SIZE(hidden); i++) {
        if (blob_equal(key, blob_str(hidden[i]))) {
            return true;
        }
    }
    return false;
}

/* "node:web1", where others have who somebody is, or where something leads. */
static bool is_node(struct blob text)
{
    static const char *const kinds[] = {"node:", "group:", "role:", "region:"};
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        const size_t len = strlen(kinds[i]);
        if (text.len > len && memcmp(text.data, kinds[i], len) == 0) {
            return true;
        }
    }
    return false;
}

static void hide(struct mp_reader *r, struct mp_writer *w, unsigned depth);

/* A grant may be a host's, or a group's of them. */
static bool is_of_hosts(struct blob map)
{
    char kind[16];
    mp_find_str(map, "subject_kind", kind, sizeof kind);
    return strcmp(kind, "node") == 0 || strcmp(kind, "group") == 0;
}

static void hide_map(struct mp_reader *r, struct mp_writer *w, unsigned depth)
{
    struct mp_reader whole = *r;
    const bool hosts = is_of_hosts(mp_skip(&whole));
    uint32_t n = mp_get_map(r, UINT16_MAX);
    mp_put_map(w, n);
    for (; n > 0 && r->err == 0; n--) {
        const struct blob key = mp_get_str(r, 256);
        mp_put_strn(w, (const char *)key.data, key.len);
        if (is_hidden(key) || (hosts && (blob_equal(key, blob_str("subject_id")) ||
                                         blob_equal(key, blob_str("subject_name"))))) {
            (void)mp_skip(r);
            mp_put_nil(w);
        } else {
            hide(r, w, depth + 1);
        }
    }
}

static void hide(struct mp_reader *r, struct mp_writer *w, unsigned depth)
{
    const enum mp_type type = mp_peek(r);
    if (depth > DEPTH_MAX) {
        (void)mp_skip(r);
        mp_put_nil(w);
    } else if (type == MP_MAP) {
        hide_map(r, w, depth);
    } else if (type == MP_ARRAY) {
        uint32_t n = mp_get_array(r, UINT32_MAX);
        mp_put_array(w, n);
        for (; n > 0 && r->err == 0; n--) {
            hide(r, w, depth + 1);
        }
    } else if (type == MP_STR) {
        const struct blob text = mp_get_str(r, SIZE_MAX);
        if (is_node(text)) {
            mp_put_nil(w);
        } else {
            mp_put_strn(w, (const char *)text.data, text.len);
        }
    } else {
        mp_put_raw(w, mp_skip(r));
    }
}

int person_hide(struct blob doc, struct buf *out)
{
    struct mp_reader r;
    struct mp_writer w;
    mp_reader_init(&r, doc);
    mp_writer_init(&w, out);
    hide(&r, &w, 0);
    return r.err != 0 ? r.err : out->err;
}
