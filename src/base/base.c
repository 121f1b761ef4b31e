#include "base/base.h"

#include "base/log.h"

#ifdef RAP_PLANTED_BUGS
const char *planted_bug;
#endif

#define LAST_WORDS_MS 1000u

#ifdef RAP_SANITIZED
/* A report would otherwise end in exit status 1, which looks like an ordinary failure. The defaults are compiled in
 * because helper programs start with an empty environment. Tests preload libraries that inject faults, so ASan is not
 * always the first library. */
const char *__asan_default_options(void)
{
    return "abort_on_error=1:verify_asan_link_order=0";
}

const char *__ubsan_default_options(void)
{
    return "abort_on_error=1:print_stacktrace=1";
}
#endif

void check_failed(const char *expr, const char *file, int line)
{
    log_error(LOG_BASE, "check failed", "expr=\"%s\" at=%s:%d", expr, file, line);
    log_flush(LAST_WORDS_MS);
    abort();
}

void fatal(const char *fmt, ...)
{
    char text[512];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    log_error(LOG_BASE, "stopping", "why=\"%s\"", text);
    log_flush(LAST_WORDS_MS);
    /* Not exit(): no handler may run and flush something half done. */
    _Exit(70);
}

void *xmalloc(size_t size)
{
    void *p = malloc(size == 0 ? 1 : size);
    if (p == NULL) {
        fatal("out of memory allocating %zu bytes", size);
    }
    return p;
}

void *xcalloc(size_t count, size_t size)
{
    void *p = calloc(count == 0 ? 1 : count, size == 0 ? 1 : size);
    if (p == NULL) {
        fatal("out of memory allocating %zu x %zu bytes", count, size);
    }
    return p;
}

void *xrealloc(void *ptr, size_t size)
{
    void *p = realloc(ptr, size == 0 ? 1 : size);
    if (p == NULL) {
        fatal("out of memory allocating %zu bytes", size);
    }
    return p;
}

char *xstrdup(const char *s)
{
    size_t n = strlen(s) + 1;
    char *p = xmalloc(n);
    memcpy(p, s, n);
    return p;
}

char *xasprintf(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    int n = vsnprintf(NULL, 0, fmt, ap);
    va_end(ap);
    CHECK(n >= 0);
    char *p = xmalloc((size_t)n + 1);
    va_start(ap, fmt);
    (void)vsnprintf(p, (size_t)n + 1, fmt, ap);
    va_end(ap);
    return p;
}
