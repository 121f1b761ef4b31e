/* The count is not needed, because the list ends with its message. The server rejects a message whose count is wrong. */
#include "agent/observer/postgres_types.h"

#define TYPE_COUNT_BYTES 2
#define TYPE_OID_BYTES 4

static void record_type_oids(struct postgres_type_list *l, bool continues)
{
    AUTO_BUF(text, EVENT_TEXT_MAX);
    for (size_t i = 0; i < l->count; i++) {
        buf_add_str(&text, i == 0 ? "" : " ");
        buf_add_int(&text, l->oids[i]);
    }
    transcript_add(l->transcript, l->verb, blob_str(continues ? "+" : ""), buf_blob(&text));
    l->count = 0;
}

void postgres_type_list_begin(struct postgres_type_list *l, struct transcript *t,
                              enum event_verb verb)
{
    *l = (struct postgres_type_list){.transcript = t, .verb = verb};
}

void postgres_type_list_add(struct postgres_type_list *l, struct blob bytes)
{
    const uint64_t end = TYPE_COUNT_BYTES + TYPE_OID_BYTES * (uint64_t)UINT16_MAX;
    for (size_t i = 0; i < bytes.len && l->position < end; i++) {
        l->number = l->number << 8 | bytes.data[i];
        l->position++;
        if (l->position <= TYPE_COUNT_BYTES || l->position % TYPE_OID_BYTES != TYPE_COUNT_BYTES) {
            continue;
        }
        if (l->count == POSTGRES_TYPES_PER_EVENT) {
            record_type_oids(l, true);
        }
        l->oids[l->count++] = l->number;
    }
}

void postgres_type_list_end(struct postgres_type_list *l)
{
    if (l->count > 0 || l->verb == EVENT_DESCRIBED) {
        record_type_oids(l, false);
    }
}
