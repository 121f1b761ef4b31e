#include "base/err.h"

static const struct {
    int number;
    bool retryable;
    int http, exit;
    const char *slug;
    const char *text;
} table[] = {
#define ERR_ROW_(name, num, slug, text, retry, http, exit) {num, retry, http, exit, slug, text},
    ERR_TABLE(ERR_ROW_)
#undef ERR_ROW_
};

static int find_row(int rc)
{
    for (size_t i = 0; rc != 0 && i < ARRAY_SIZE(table); i++) {
        if (-table[i].number == rc) { /* -rc would overflow for INT_MIN, which a peer may send */
            return (int)i;
        }
    }
    return -1;
}

const char *err_text(int rc)
{
    int i = find_row(rc);
    return rc == 0 ? "ok" : i < 0 ? "unknown error" : table[i].text;
}

const char *err_slug(int rc)
{
    int i = find_row(rc);
    return rc == 0 ? "ok" : i < 0 ? "unknown" : table[i].slug;
}

bool err_retryable(int rc)
{
    int i = find_row(rc);
    return i >= 0 && table[i].retryable;
}

int err_http(int rc)
{
    int i = find_row(rc);
    return i < 0 ? 500 : table[i].http;
}

int err_exit(int rc)
{
    int i = find_row(rc);
    return i < 0 ? 1 : table[i].exit;
}

int err_from_slug(const char *slug)
{
    for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
        if (strcmp(table[i].slug, slug) == 0) {
            return -table[i].number;
        }
    }
    return -ERR_INVALID;
}

struct errmsg *errmsg_set_text(struct errmsg *em, const char *fmt, ...)
{
    if (em != NULL) {
        va_list ap;
        va_start(ap, fmt);
        (void)vsnprintf(em->text, sizeof em->text, fmt, ap);
        va_end(ap);
        em->reason[0] = em->old[0] = '\0';
    }
    return em;
}

struct errmsg *errmsg_set_old_text(struct errmsg *em, const char *fmt, ...)
{
    if (em != NULL) {
        va_list ap;
        va_start(ap, fmt);
        (void)vsnprintf(em->old, sizeof em->old, fmt, ap);
        va_end(ap);
    }
    return em;
}

void errmsg_set_reason(struct errmsg *em, const char *reason)
{
    if (em != NULL) {
        (void)snprintf(em->reason, sizeof em->reason, "%s", reason != NULL ? reason : "");
    }
}

/* Writes "prefix: inner" to text, which does not overlap inner. */
static void write_prefixed(char *text, size_t size, const char *inner, const char *fmt, va_list ap)
    PRINTF_LIKE(4, 0);

static void write_prefixed(char *text, size_t size, const char *inner, const char *fmt, va_list ap)
{
    int n = vsnprintf(text, size, fmt, ap);
    size_t used = strlen(text);
    if (n >= 0 && inner[0] != '\0' && used + 3 < size) {
        size_t len = strnlen(inner, size - used - 3);
        memcpy(text + used, ": ", 2);
        memcpy(text + used + 2, inner, len);
        text[used + 2 + len] = '\0';
    }
}

struct errmsg *errmsg_wrap_text(struct errmsg *em, const char *fmt, ...)
{
    if (em != NULL) {
        const struct errmsg inner = *em;
        va_list ap;
        va_start(ap, fmt);
        write_prefixed(em->text, sizeof em->text, inner.text, fmt, ap);
        va_end(ap);
    }
    return em;
}

struct errmsg *errmsg_wrap_old_text(struct errmsg *em, const char *fmt, ...)
{
    if (em != NULL) {
        const struct errmsg inner = *em;
        va_list ap;
        va_start(ap, fmt);
        write_prefixed(em->old, sizeof em->old, inner.old, fmt, ap);
        va_end(ap);
    }
    return em;
}

int errmsg_runbook(struct errmsg *em, int rc, const char *place)
{
    if (em != NULL && (rc == -ERR_IO || rc == -ERR_CORRUPT)) {
        struct errmsg why = *em;
        size_t room = sizeof em->text - strlen(place) - sizeof ERRMSG_RUNBOOK;
        (void)snprintf(em->text, sizeof em->text, "%.*s" ERRMSG_RUNBOOK "%s", (int)room, why.text,
                       place);
    }
    return rc;
}
