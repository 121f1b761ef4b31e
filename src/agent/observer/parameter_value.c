#include "agent/observer/parameter_value.h"

#include "base/text.h"
#include "pki/pki.h"

#include <inttypes.h>

struct blob parameter_value_beginning(const struct parameter_value *v)
{
    return blob_of(v->data, parameter_value_is_cut(v) ? sizeof v->data : (size_t)v->size);
}

bool parameter_value_is_cut(const struct parameter_value *v)
{
    return v->size > sizeof v->data;
}

void parameter_value_add(struct parameter_value *v, const struct transcript *t, struct blob bytes)
{
    const struct blob kept = parameter_value_beginning(v);
    const size_t room = sizeof v->data - kept.len;
    if (!parameter_value_is_cut(v) && bytes.len > room && t->record != RECORD_OFF) {
        v->hasher = pki_hasher_new();
        pki_hasher_add(v->hasher, kept);
    }
    if (v->hasher != NULL) {
        pki_hasher_add(v->hasher, bytes);
    }
    if (bytes.len > 0) {
        memcpy(v->data + kept.len, bytes.data, bytes.len < room ? bytes.len : room);
    }
    v->size += bytes.len;
}

static void record_parameter_digest(struct parameter_value *v, struct transcript *t)
{
    uint8_t hash[PKI_HASH_BYTES];
    char size[24], hex[2 * PKI_HASH_BYTES + 1];
    pki_hasher_finish(v->hasher, hash);
    hex_encode(hash, sizeof hash, hex);
    (void)snprintf(size, sizeof size, "%" PRIu64, v->size);
    transcript_add(t, EVENT_DIGEST, blob_str(size), blob_str(hex));
}

void parameter_value_record(struct parameter_value *v, struct transcript *t, bool is_binary)
{
    static const char *const formats[2][2] = {{"text", "text+"}, {"hex", "hex+"}};
    const struct blob kept = parameter_value_beginning(v);
    char hex[2 * EVENT_PARAMETER_MAX + 1];
    if (is_binary) {
        hex_encode(kept.data, kept.len, hex);
    }
    transcript_add(t, EVENT_PARAMETER, blob_str(formats[is_binary][parameter_value_is_cut(v)]),
                   is_binary ? blob_str(hex) : kept);
    if (v->hasher != NULL) {
        record_parameter_digest(v, t);
    }
    parameter_value_clear(v);
}

void parameter_value_clear(struct parameter_value *v)
{
    pki_hasher_free(v->hasher);
    v->hasher = NULL;
    v->size = 0;
}
