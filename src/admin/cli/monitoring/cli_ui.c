/* `rap ui`: a page on this computer with every cluster that somebody has a key for here, and where they are needed. Clusters know nothing
 * of each other, and a page of one may not read another: so this program asks each of them, as any other command does. */
#include "admin/cli/cli_util.h"

#include "json/json.h"
#include "client/login/context.h"
#include "base/clock.h"
#include "base/rng.h"
#include "pki/pki.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define CLUSTERS_MAX 64
#define ANSWER_MAX (4u << 20)
#define PAGE_BYTES_MAX (1u << 20)
#define FRESH_MS 5000
#define REQUEST_MAX 8192
#define KEY_BYTES 16

struct known {
    char name[NAME_MAX_BYTES + 1], cluster[NAME_MAX_BYTES + 1], login[NAME_MAX_BYTES + 9];
    char page[512], says[300];
    const char *how; /* bad, warn, well */
    int pipe;        /* from the process that asks; -1: none */
    pid_t pid;
};

/* --- asking --- */

/* Three documents, each with a NUL behind it; an empty one for what they may not see. With --stale an authority
 * answers also when it has no majority, which is when somebody is needed most. */
static _Noreturn void ask(const struct cli *c, const char *context, int to)
{
    static const char *const words[][6] = {{"whoami"},
                                           {"cluster", "show", "--stale"},
                                           {"alert", "list", "--stale", "--status", "open"}};
    FILE *out = fdopen(to, "w"), *nobody = fopen("/dev/null", "r+");
    for (size_t i = 0; out != NULL && nobody != NULL && i < ARRAY_SIZE(words); i++) {
        char *args[16] = {(char *)(uintptr_t)"rap"};
        int n = 1;
        for (size_t k = 0; words[i][k] != NULL; k++) {
            args[n++] = (char *)(uintptr_t)words[i][k];
        }
        static const char *const more[] = {"-o", "json",       "--timeout",
                                           "5s", "--no-input", "--context"};
        for (size_t k = 0; k < ARRAY_SIZE(more); k++) {
            args[n++] = (char *)(uintptr_t)more[k];
        }
        args[n++] = (char *)(uintptr_t)context;
        (void)cli_main_on(n, args, c->ops, nobody, out, nobody);
        (void)fputc('\0', out);
        (void)fflush(out);
    }
    _exit(0);
}

static void begin(const struct cli *c, struct known *k)
{
    int ends[2];
    k->pipe = -1;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return;
    }
    k->pid = fork();
    if (k->pid == 0) {
        close(ends[0]);
        ask(c, k->name, ends[1]);
    }
    close(ends[1]);
    k->pipe = ends[0];
}

static void read_all(struct known *k, struct buf *out)
{
    uint8_t bytes[16384];
    ssize_t n;
    while (k->pipe >= 0 && out->err == 0 && (n = read(k->pipe, bytes, sizeof bytes)) > 0) {
        buf_add(out, bytes, (size_t)n);
    }
    if (k->pipe >= 0) {
        close(k->pipe);
        (void)waitpid(k->pid, NULL, 0);
    }
}

static unsigned count_of(struct blob alerts, const char *severity)
{
    char text[8];
    struct mp_reader r;
    unsigned count = 0;
    struct blob items = mp_find(alerts, "items");
    mp_reader_init(&r, items);
    for (uint32_t n = items.len == 0 ? 0 : mp_get_array(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        mp_find_str(mp_skip(&r), "severity", text, sizeof text);
        count += strcmp(text, severity) == 0;
    }
    return count;
}

/* What needs somebody most comes first. */
static void judge(struct known *k, const struct buf doc[3])
{
    char health[16];
    const unsigned bad = count_of(buf_blob(&doc[2]), "bad"),
                   warn = count_of(buf_blob(&doc[2]), "warn");
    const int64_t waiting = mp_find_int(buf_blob(&doc[1]), "pending_requests_count");
    mp_find_str(buf_blob(&doc[0]), "page", k->page, sizeof k->page);
    mp_find_str(buf_blob(&doc[1]), "health", health, sizeof health);
    const bool alone = strcmp(health, "no_quorum") == 0;
    k->how = doc[0].len == 0 || alone || bad > 0 ? "bad"
             : waiting > 0 || warn > 0           ? "warn"
                                                 : "well";
    if (doc[0].len == 0) {
        (void)snprintf(k->says, sizeof k->says,
                       "The cluster is unreachable, or no longer accepts this device.");
    } else if (alone) {
        (void)snprintf(k->says, sizeof k->says,
                       "The cluster has no quorum and cannot commit changes.");
    } else if (bad > 0) {
        (void)snprintf(k->says, sizeof k->says, "%u critical %s firing.", bad,
                       bad == 1 ? "alert is" : "alerts are");
    } else if (waiting > 0) {
        (void)snprintf(k->says, sizeof k->says, "%lld %s approval.", (long long)waiting,
                       waiting == 1 ? "join request awaits" : "join requests await");
    } else if (warn > 0) {
        (void)snprintf(k->says, sizeof k->says, "%u %s firing.", warn,
                       warn == 1 ? "warning is" : "warnings are");
    } else {
        (void)snprintf(k->says, sizeof k->says, "%s",
                       doc[1].len == 0 ? "You are logged in to this cluster as a regular user."
                                       : "The cluster is healthy.");
    }
}

static void hear(struct known *k)
{
    struct buf all, doc[3];
    struct errmsg em = ERRMSG_INIT;
    buf_init(&all, 3 * ANSWER_MAX);
    read_all(k, &all);
    const char *text = buf_cstr(&all), *end = text + all.len;
    for (size_t i = 0; i < ARRAY_SIZE(doc); i++) {
        const size_t len = text < end ? strlen(text) : 0;
        buf_init(&doc[i], ANSWER_MAX);
        if (len == 0 || json_to_doc(blob_of(text, len), &doc[i], &em) != 0) {
            buf_clear(&doc[i]);
        }
        text += len + (text + len < end);
    }
    judge(k, doc);
    for (size_t i = 0; i < ARRAY_SIZE(doc); i++) {
        buf_fini(&doc[i]);
    }
    buf_fini(&all);
}

static int look(struct cli *c, struct known *list, size_t *ret_count)
{
    struct buf doc;
    struct errmsg em = ERRMSG_INIT;
    struct mp_reader r;
    buf_init(&doc, 1u << 20);
    int rc = context_all(&doc, &em);
    struct blob all = mp_find(buf_blob(&doc), "contexts");
    mp_reader_init(&r, all);
    uint32_t n = rc != 0 || all.len == 0 ? 0 : mp_get_array(&r, CLUSTERS_MAX);
    *ret_count = 0;
    for (; n > 0 && r.err == 0; n--) {
        struct known *k = &list[(*ret_count)++];
        struct blob one = mp_skip(&r);
        *k = (struct known){.pipe = -1};
        mp_find_str(one, "name", k->name, sizeof k->name);
        mp_find_str(one, "cluster_name", k->cluster, sizeof k->cluster);
        mp_find_str(one, "login", k->login, sizeof k->login);
        begin(c, k);
    }
    buf_fini(&doc);
    for (size_t i = 0; i < *ret_count; i++) {
        hear(&list[i]);
    }
    return rc != 0 ? cli_fail(c, rc, NULL, "%s", em.text) : CLI_OK;
}

/* --- the page --- */

static void put_text(struct buf *out, const char *text)
{
    for (; *text != '\0'; text++) {
        const char one[2] = {*text, '\0'};
        buf_add_str(out, *text == '<'   ? "&lt;"
                         : *text == '>' ? "&gt;"
                         : *text == '&' ? "&amp;"
                         : *text == '"' ? "&quot;"
                                        : one);
    }
}

static const char style[] =
    ":root{color-scheme:light "
    "dark;--ink:light-dark(#17201f,#e7eceb);--quiet:light-dark(#55615f,#a0adab);"
    "--line:light-dark(#dde2e1,#2b3534);--bad:light-dark(#b42318,#f97066);--warn:light-dark(#"
    "8a5a00,#f5b544)}"
    "body{margin:0 auto;max-width:46rem;padding:2rem 1rem;font:1rem/1.5 system-ui,sans-serif;"
    "color:var(--ink);background:light-dark(#fff,#121617)}ul{list-style:none;padding:0}"
    "li{display:flex;flex-wrap:wrap;gap:.25rem 1rem;align-items:baseline;padding:.75rem 0;"
    "border-top:1px solid var(--line)}li p{margin:0;flex:1 1 16rem}a{color:inherit}"
    "small{color:var(--quiet)}.bad p{color:var(--bad)}.warn p{color:var(--warn)}"
    "strong{flex:0 1 12rem;overflow-wrap:anywhere}";
/* Only what is new is drawn: nobody loses their place. What is old does not stay. */
static const char script[] =
    "setInterval(async()=>{if(document.visibilityState!=='visible')return;try{"
    "const t=await(await fetch(location.href)).text();"
    "const m=new DOMParser().parseFromString(t,'text/html').querySelector('main');"
    "const o=document.querySelector('main');"
    "if(m&&m.innerHTML!==o.innerHTML)o.replaceWith(m)}catch{"
    "document.querySelector('main').innerHTML="
    "'<h1>Clusters</h1><p>This page has expired. Run <code>rap ui</code> again.</p>'}},10000)";
static const char head[] =
    "<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\"><title>Clusters · RAP</title>"
    "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">"
    "<link rel=\"icon\" href=\"data:,\"><style>";

/* As a policy names what may stand in the page. */
static void put_hash(struct buf *out, const char *text)
{
    uint8_t hash[PKI_HASH_BYTES];
    pki_sha256(blob_str(text), hash);
    buf_add_str(out, "'sha256-");
    b64url_encode(blob_of(hash, sizeof hash), out);
    buf_add_str(out, "='");
}

static void put_page(const struct known *list, size_t count, struct buf *out)
{
    size_t needed = 0;
    char text[80];
    for (size_t i = 0; i < count; i++) {
        needed += strcmp(list[i].how, "well") != 0;
    }
    buf_add_str(out, head);
    buf_add_str(out, style);
    buf_add_str(out, "</style></head><body><main><h1>Clusters</h1>");
    (void)snprintf(text, sizeof text, "<p>Clusters that need attention: %zu of %zu.</p><ul>",
                   needed, count);
    buf_add_str(out, count == 0 ? "<p>This device is not logged in to any cluster. Run <code>rap "
                                  "login https://HOST:PORT --code CODE</code>.</p><ul>"
                     : needed == 0 ? "<p>No cluster needs attention.</p><ul>"
                                   : text);
    for (int well = 0; well <= 1; well++) { /* where somebody is needed comes first */
        for (size_t i = 0; i < count; i++) {
            const struct known *k = &list[i];
            if ((strcmp(k->how, "well") == 0) != (well != 0)) {
                continue;
            }
            const bool has_page = strncmp(k->page, "https://", 8) == 0;
            buf_add_str(out, "<li class=\"");
            buf_add_str(out, k->how);
            buf_add_str(out, "\"><strong>");
            if (has_page) {
                buf_add_str(out, "<a target=\"_blank\" rel=\"noopener\" href=\"");
                put_text(out, k->page);
                buf_add_str(out, "\">");
            }
            put_text(out, k->name); /* two clusters may have one name, two contexts not */
            buf_add_str(out, has_page ? "</a></strong><p>" : "</strong><p>");
            put_text(out, k->says);
            buf_add_str(out, "</p><small>");
            put_text(out, k->login);
            buf_add_str(out, "</small></li>");
        }
    }
    buf_add_str(out, "</ul></main><script>");
    buf_add_str(out, script);
    buf_add_str(out, "</script></body></html>");
}

static void answer(int fd, const char *status, struct blob body)
{
    struct buf top;
    char length[32];
    buf_init(&top, 2048);
    (void)snprintf(length, sizeof length, "%zu", body.len);
    buf_add_str(&top, "HTTP/1.1 ");
    buf_add_str(&top, status);
    buf_add_str(&top, "\r\nContent-Type: text/html; charset=utf-8\r\nCache-Control: no-store\r\n"
                      "Referrer-Policy: no-referrer\r\nConnection: close\r\nContent-Length: ");
    buf_add_str(&top, length);
    buf_add_str(
        &top,
        "\r\nContent-Security-Policy: default-src 'none'; base-uri 'none'; form-action 'none'; "
        "frame-ancestors 'none'; connect-src 'self'; img-src data:; style-src ");
    put_hash(&top, style);
    buf_add_str(&top, "; script-src ");
    put_hash(&top, script);
    buf_add_str(&top, "\r\n\r\n");
    (void)send(fd, top.data, top.len, MSG_NOSIGNAL);
    buf_fini(&top);
    for (size_t at = 0; at < body.len;) {
        ssize_t n = send(fd, body.data + at, body.len - at, MSG_NOSIGNAL);
        if (n <= 0) {
            return;
        }
        at += (size_t)n;
    }
}

/* The page is asked for by a name that only its owner knows. Browsers also connect ahead of time, and would take whatever
 * was said there for the answer to their next request. */
enum asked { ASKED_NOTHING, ASKED_PAGE, ASKED_OTHER };
static enum asked read_asked(int fd, const char *key)
{
    char got[REQUEST_MAX] = "", want[64];
    size_t len = 0;
    const struct timeval patience = {.tv_sec = 2};
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    while (strstr(got, "\r\n\r\n") == NULL && len + 1 < sizeof got) {
        ssize_t n = recv(fd, got + len, sizeof got - 1 - len, 0);
        if (n <= 0) {
            return ASKED_NOTHING;
        }
        len += (size_t)n;
        got[len] = '\0';
    }
    const int wanted = snprintf(want, sizeof want, "GET /%s/ HTTP/1.", key);
    return strncmp(got, want, (size_t)wanted) == 0 ? ASKED_PAGE : ASKED_OTHER;
}

static void open_page(const struct cli *c, const char *url)
{
    char *args[] = {(char *)(uintptr_t)"xdg-open", (char *)(uintptr_t)url, NULL};
    pid_t pid;
    if (isatty(fileno(c->err)) &&
        (getenv("DISPLAY") != NULL || getenv("WAYLAND_DISPLAY") != NULL)) {
        (void)posix_spawnp(&pid, args[0], NULL, NULL, args, environ);
    }
}

static int serve(struct cli *c, struct known *list)
{
    uint8_t secret[KEY_BYTES];
    char key[2 * KEY_BYTES + 1], url[96];
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    uint64_t seen_ms = 0;
    size_t count = 0;
    int door = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (door < 0 || bind(door, (struct sockaddr *)&at, sizeof at) != 0 || listen(door, 8) != 0 ||
        getsockname(door, (struct sockaddr *)&at, &len) != 0) {
        return cli_fail(c, -ERR_IO, NULL, "cannot listen on a local port");
    }
    rng_bytes(secret, sizeof secret);
    hex_encode(secret, sizeof secret, key);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/%s/", ntohs(at.sin_port), key);
    fprintf(c->out, "%s\n", url);
    fflush(c->out);
    cli_note(c, "serving the cluster overview at this address; press Ctrl-C to stop");
    open_page(c, url);
    for (;;) {
        int fd = accept4(door, NULL, NULL, SOCK_CLOEXEC);
        const enum asked asked = fd < 0 ? ASKED_NOTHING : read_asked(fd, key);
        if (asked == ASKED_PAGE) {
            struct buf page;
            if (seen_ms == 0 || clock_mono_ms() - seen_ms > FRESH_MS) {
                (void)look(c, list, &count);
                seen_ms = clock_mono_ms();
            }
            buf_init(&page, PAGE_BYTES_MAX);
            put_page(list, count, &page);
            answer(fd, "200 OK", buf_blob(&page));
            buf_fini(&page);
        } else if (asked == ASKED_OTHER) {
            answer(fd, "404 Not Found", blob_str("This is not the address that `rap ui` printed."));
        }
        if (fd >= 0) {
            close(fd);
        }
    }
}

static void put_list(struct cli *c, const struct known *list, size_t count)
{
    struct util_body b;
    util_body_begin(&b);
    mp_doc_key(&b.w, &b.d, "clusters");
    size_t at = mp_list_begin(&b.w);
    for (size_t i = 0; i < count; i++) {
        struct mp_doc d;
        mp_doc_begin(&b.w, &d);
        mp_doc_str(&b.w, &d, "context", list[i].name);
        mp_doc_str(&b.w, &d, "cluster_name", list[i].cluster);
        mp_doc_str(&b.w, &d, "state", list[i].how);
        mp_doc_str(&b.w, &d, "says", list[i].says);
        mp_doc_str(&b.w, &d, "page", list[i].page[0] == '\0' ? NULL : list[i].page);
        mp_doc_end(&b.w, &d);
    }
    mp_list_end(&b.w, at, (uint32_t)count);
    out_doc(c, util_body_end(&b));
    util_body_fini(&b);
}

int cli_run_ui(struct cli *c)
{
    struct known *list = xcalloc(CLUSTERS_MAX, sizeof *list);
    size_t count = 0;
    int rc;
    (void)signal(SIGPIPE, SIG_IGN);
    if (c->json) {
        rc = look(c, list, &count);
        if (rc == CLI_OK) {
            put_list(c, list, count);
        }
    } else {
        rc = serve(c, list);
    }
    free(list);
    return rc;
}
