#include "agent/observer/observer.h"

void transcript_add(struct transcript *t, enum event_verb verb, struct blob name, struct blob text)
{
    while (text.len > EVENT_TEXT_MAX) {
        t->event(t, EVENT_PART, blob_str(""), blob_of(text.data, EVENT_TEXT_MAX));
        text = blob_of(text.data + EVENT_TEXT_MAX, text.len - EVENT_TEXT_MAX);
    }
    name.len = name.len < EVENT_NAME_MAX ? name.len : EVENT_NAME_MAX;
    t->event(t, verb, name, text);
}
