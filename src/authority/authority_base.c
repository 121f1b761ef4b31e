/* What every room asks of the authority as a whole. */
#include "authority/authority_impl.h"

#include "base/clock.h"

int64_t authority_now_ms(const struct authority *a)
{
    return a->core == NULL ? clock_wall_ms() : core_now_ms(a->core);
}

uint64_t authority_mono_ms(void)
{
    return clock_mono_ms();
}

bool authority_has_budget(struct authority *a, unsigned kind, struct blob who,
                          const struct budget_rate *rate)
{
    uint8_t source[1 + AUTHORITY_ACTOR_MAX] = {(uint8_t)kind};
    const size_t len = who.len < sizeof source - 1 ? who.len : sizeof source - 1;
    memcpy(source + 1, who.data, len);
    return budget_take(&a->door, blob_of(source, 1 + len), rate, authority_mono_ms());
}

void authority_hold(struct authority *a)
{
    a->open_handles++;
}

void authority_release(struct authority *a)
{
    if (--a->open_handles > 0) {
        return;
    }
    if (a->close_cb != NULL) {
        a->close_cb(a->close_data);
    }
}

void call_internal(struct authority *a, const char *method, struct blob args,
                   const struct uuid *request_id, const char *actor_kind, const char *actor_id,
                   authority_call_cb cb, void *data)
{
    a->call(a, &(struct authority_call){
                   .method = method,
                   .args = args,
                   .request_id = request_id == NULL ? UUID_NIL : *request_id,
                   .actor_kind = actor_kind,
                   .actor_id = actor_id,
                   .cb = cb,
                   .data = data,
               });
}

void call_system(struct authority *a, const char *method, const struct msg_desc *kind,
                 const void *body, authority_call_cb cb, void *data)
{
    struct buf args;
    buf_init(&args, CMD_BODY_MAX);
    msg_encode(kind, body, &args);
    call_internal(a, method, buf_blob(&args), NULL, ACTOR_SYSTEM, "", cb, data);
    buf_fini(&args);
}

void call_ignore(void *data, int rc, struct blob doc)
{
    (void)data;
    (void)rc;
    (void)doc;
}
