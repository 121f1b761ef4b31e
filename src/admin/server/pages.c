#include "admin/server/pages.h"

#include <microhttpd.h>

#define ASSETS "/assets/"
#define TERMINAL "/terminal"
#define DESKTOP "/desktop"
/* Nothing from elsewhere, no script or style within the page, in nobody's frame. */
#define POLICY(style)                                                                              \
    "default-src 'none'; script-src 'self'; style-src 'self'" style "; img-src 'self' data:; "     \
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
/* xterm.js writes the style of each line into the page. */
#define POLICY_OF_TERMINAL POLICY(" 'unsafe-inline'")
/* An asset's name changes with its text. */
#define FOR_EVER "public, max-age=31536000, immutable"

static const char none[] = "This build of rap does not include the web console. Use the CLI "
                           "instead: `rap login https://HOST:PORT --code CODE`.\n";
static const char not_found[] = "File not found. Reload the page.\n";

static bool is_asset(const char *target)
{
    return strncmp(target, ASSETS, sizeof ASSETS - 1) == 0;
}

/* A provider sent somebody back, with a code behind it; or an internal page sent them here. */
static bool is_return(const char *target)
{
    return strncmp(target, "/?", 2) == 0;
}

bool page_is_asked(const char *method, const char *target)
{
    return (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0) && target != NULL &&
           (strcmp(target, "/") == 0 || is_return(target) || strcmp(target, TERMINAL) == 0 ||
            strcmp(target, DESKTOP) == 0 || is_asset(target));
}

static const struct page_file *find(const char *target)
{
    const struct page_file *f = page_files;
    while (f->path != NULL && strcmp(f->path, target) != 0) {
        f++;
    }
    return f;
}

static void add(struct MHD_Response *resp, const char *name, const char *value)
{
    (void)MHD_add_response_header(resp, name, value);
}

bool page_send(struct MHD_Connection *mhd, const char *target)
{
    const struct page_file *f = find(is_return(target) ? "/" : target);
    bool there = f->path != NULL;
    const char *instead = is_asset(target) ? not_found : none;
    const void *data = there ? (const void *)f->data : instead;
    struct MHD_Response *resp = MHD_create_response_from_buffer(
        there ? f->len : strlen(instead), (void *)(uintptr_t)data, MHD_RESPMEM_PERSISTENT);
    if (resp == NULL) {
        return false;
    }
    add(resp, "Content-Type", there ? f->type : "text/plain; charset=utf-8");
    add(resp, "Cache-Control", there && is_asset(target) ? FOR_EVER : "no-cache");
    add(resp, "Content-Security-Policy",
        strcmp(target, TERMINAL) == 0 ? POLICY_OF_TERMINAL : POLICY(""));
    add(resp, "X-Content-Type-Options", "nosniff");
    add(resp, "Referrer-Policy", "no-referrer");
    if (there && is_asset(target)) {
        add(resp, "Content-Encoding", "gzip");
    }
    enum MHD_Result ok = MHD_queue_response(mhd, there ? MHD_HTTP_OK : MHD_HTTP_NOT_FOUND, resp);
    MHD_destroy_response(resp);
    return ok == MHD_YES;
}
