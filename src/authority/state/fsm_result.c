/* The two forms of a command's result (decision 0100). The stored form is part of the state digest, so it holds no text
 * that a later version may reword. The caller's form has the current text.
 *
 *                     stored below level 30     stored from level 30   for the caller
 *   refusal           {detail: frozen text}     {reason}               {detail: text, reason}
 *   warnings          frozen texts              nothing                current texts
 */
#include "authority/state/fsm_impl.h"

struct fsm_ctx *fsm_refuse_why(struct fsm_ctx *x, const char *reason, const char *old_fmt, ...)
{
    va_list ap;
    va_start(ap, old_fmt);
    (void)vsnprintf(x->refusal.old, sizeof x->refusal.old, old_fmt, ap);
    va_end(ap);
    x->refusal.reason = reason;
    return x;
}

struct fsm_ctx *fsm_refuse_text(struct fsm_ctx *x, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(x->refusal.text, sizeof x->refusal.text, fmt, ap);
    va_end(ap);
    return x;
}

void fsm_warning_text(char *out, size_t size, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(out, size, fmt, ap);
    va_end(ap);
}

void fsm_warn(struct fsm_ctx *x, const char *fmt, ...)
{
    char text[WARNING_MAX_BYTES + 1];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    struct buf earlier = x->warnings;
    struct mp_reader r;
    struct mp_writer w;
    mp_reader_init(&r, buf_blob(&earlier));
    const uint32_t count = earlier.len == 0 ? 0 : mp_get_array(&r, UINT16_MAX);
    buf_init(&x->warnings, earlier.max);
    mp_writer_init(&w, &x->warnings);
    mp_put_array(&w, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        mp_put_raw(&w, mp_skip(&r));
    }
    mp_put_str(&w, text);
    buf_fini(&earlier);
}

const char *fsm_refusal_audit_detail(const struct fsm_ctx *x)
{
    return x->v->level < LEVEL_REFUSAL_REASONS ? x->refusal.old : x->refusal.reason;
}

void fsm_refusal_put_stored(struct fsm_ctx *x)
{
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    if (x->v->level < LEVEL_REFUSAL_REASONS) {
        mp_doc_str(&x->doc, &d, "detail", x->refusal.old);
    } else {
        mp_doc_str(&x->doc, &d, "reason", x->refusal.reason);
    }
    mp_doc_end(&x->doc, &d);
}

static void put_refusal(struct mp_writer *w, const char *text, const char *reason)
{
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "detail", text);
    mp_doc_str(w, &d, "reason", reason);
    mp_doc_end(w, &d);
}

/* Copies the stored document, with these warnings in place of the frozen ones that level 29 stores. */
static void put_with_warnings(struct mp_writer *w, struct blob stored, struct blob warnings)
{
    struct mp_reader r;
    struct mp_doc d;
    mp_reader_init(&r, stored);
    mp_doc_begin(w, &d);
    for (uint32_t n = mp_get_map(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        const struct blob key = mp_get_str(&r, SIZE_MAX);
        const struct blob value = mp_skip(&r);
        if (r.err == 0 && !blob_equal(key, blob_str("warnings"))) {
            d.count++;
            mp_put_strn(w, (const char *)key.data, key.len);
            mp_put_raw(w, value);
        }
    }
    mp_doc_key(w, &d, "warnings");
    mp_put_raw(w, warnings);
    mp_doc_end(w, &d);
}

void fsm_result_put_answer(struct fsm_ctx *x, int rc, size_t doc_at)
{
    struct buf *out = x->doc.out;
    if (rc != 0) {
        out->len = doc_at;
        put_refusal(&x->doc, x->refusal.text, x->refusal.reason);
        return;
    }
    if (x->warnings.len == 0 || x->warnings.err != 0) {
        return;
    }
    struct mp_writer w;
    AUTO_BUF(answer, out->max);
    mp_writer_init(&w, &answer);
    put_with_warnings(&w, blob_of(out->data + doc_at, out->len - doc_at), buf_blob(&x->warnings));
    if (answer.err == 0) {
        out->len = doc_at;
        buf_add(out, answer.data, answer.len);
    }
}

void fsm_result_put_repeated(int rc, struct blob stored, struct buf *out)
{
    char reason[ERR_REASON_MAX] = "";
    if (rc != 0) {
        mp_find_str(stored, "reason", reason, sizeof reason);
    }
    if (reason[0] == '\0') {
        buf_add(out, stored.data, stored.len);
        return;
    }
    struct mp_writer w;
    mp_writer_init(&w, out);
    put_refusal(&w, err_text(rc), reason);
}
