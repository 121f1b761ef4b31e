#include "client/login/api_addresses.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "client/login/device.h"

#include <unistd.h>

#define FILE_MAX (64u << 10)

/* The caller frees the result. NULL: the user has no home directory. */
static char *file_path(const char *context)
{
    char dir[DEVICE_PATH_MAX];
    return device_dir_name(dir, NULL) == 0 ? xasprintf("%s/%s.addresses", dir, context) : NULL;
}

static bool is_usable(const char *address, bool allow_loopback)
{
    enum addr_use use = ADDR_USE_DIAL;
    return addr_judge(address, &use, NULL) == 0 &&
           (use == ADDR_USE_DIAL || (use == ADDR_USE_SELF && allow_loopback));
}

static void read_list(struct blob doc, bool allow_loopback, struct api_addresses *ret)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "api_addresses"));
    ret->count = 0;
    for (uint32_t left = mp_get_array(&r, UINT32_MAX);
         left > 0 && r.err == 0 && ret->count < API_ADDRESSES_MAX; left--) {
        text_copy(ret->of[ret->count], sizeof ret->of[0], mp_get_str(&r, HOSTPORT_MAX));
        ret->count += is_usable(ret->of[ret->count], allow_loopback);
    }
}

void api_addresses_read(const struct context *context, struct api_addresses *ret)
{
    char id[UUID_TEXT_MAX];
    struct uuid cluster_id;
    char *path = file_path(context->name);
    *ret = (struct api_addresses){.count = 0};
    AUTO_BUF(file, FILE_MAX);
    if (path != NULL && file_read(path, &file, NULL) == 0) {
        const struct blob doc = buf_blob(&file);
        mp_find_str(doc, "cluster_id", id, sizeof id);
        if (uuid_parse(id, &cluster_id) == 0 && uuid_equal(&cluster_id, &context->cluster_id)) {
            read_list(doc, true, ret);
            ret->learned_ms = mp_find_int(doc, "learned_ms");
            mp_find_str(doc, "preferred", ret->preferred, sizeof ret->preferred);
            ret->preferred_until_ms = mp_find_int(doc, "preferred_until_ms");
            ret->stalled_until_ms = mp_find_int(doc, "stalled_until_ms");
            if (ret->stalled_until_ms > clock_wall_ms()) {
                mp_find_str(doc, "stalled", ret->stalled, sizeof ret->stalled);
            }
        }
    }
    free(path);
}

void api_addresses_write(const struct context *context, const struct api_addresses *addresses)
{
    struct mp_writer w;
    struct mp_doc d;
    char *path = file_path(context->name);
    AUTO_BUF(file, FILE_MAX);
    mp_writer_init(&w, &file);
    mp_doc_begin(&w, &d);
    mp_doc_uuid(&w, &d, "cluster_id", &context->cluster_id);
    mp_doc_int(&w, &d, "learned_ms", addresses->learned_ms);
    mp_doc_str(&w, &d, "preferred", addresses->preferred);
    mp_doc_int(&w, &d, "preferred_until_ms", addresses->preferred_until_ms);
    mp_doc_str(&w, &d, "stalled", addresses->stalled);
    mp_doc_int(&w, &d, "stalled_until_ms", addresses->stalled_until_ms);
    mp_doc_key(&w, &d, "api_addresses");
    mp_put_array(&w, (uint32_t)addresses->count);
    for (size_t i = 0; i < addresses->count; i++) {
        mp_put_str(&w, addresses->of[i]);
    }
    mp_doc_end(&w, &d);
    if (path != NULL && file.err == 0) {
        (void)file_write_atomic(path, buf_blob(&file), 0600, NULL); /* see the header */
    }
    free(path);
}

void api_addresses_remove(const char *context)
{
    char *path = file_path(context);
    if (path != NULL) {
        (void)unlink(path); /* there may be none */
    }
    free(path);
}

void api_addresses_learn(struct api_addresses *addresses, const struct context *context,
                         struct blob person)
{
    char first[HOSTPORT_MAX + 1];
    text_copy(first, sizeof first, blob_of(context->address, strcspn(context->address, ",")));
    addresses->learned_ms = clock_wall_ms();
    /* An authority that is starting reports none. */
    if (mp_find(person, "api_addresses").len > 0) {
        read_list(person, !is_usable(first, false), addresses);
    }
}
