#include "node/front/terminals.h"

#include "admin/server/terminal/shell.h"
#include "admin/server/web_proxy/session_quota.h"
#include "base/child.h"
#include "base/clock.h"
#include "base/log.h"
#include "node/front/channel.h"

#include <unistd.h>
#include <utlist.h>

#define TICKET_LIFE_MS 15000

struct terminal {
    uv_process_t process;
    uv_pipe_t line; /* to the process */
    unsigned handles;
    enum { TERMINAL_TICKET_ISSUED, TERMINAL_USED, TERMINAL_WAITS, TERMINAL_ENDS } state;
    struct terminals *all;
    uint64_t ticket, issued_ms;
    struct share_party user;
    struct share_hold share;
    struct terminal *prev, *next;
};

static void on_closed(uv_handle_t *handle)
{
    struct terminal *t = handle->data;
    if (--t->handles == 0) {
        free(t);
    }
}

static void forget(struct terminal *t)
{
    DL_DELETE(t->all->list, t);
    share_release(&t->share);
    if (t->state == TERMINAL_TICKET_ISSUED) {
        free(t);
        return;
    }
    uv_close((uv_handle_t *)&t->process, on_closed);
    uv_close((uv_handle_t *)&t->line, on_closed);
}

static void end_waiting(struct terminal *t)
{
    char end = SHELL_END;
    const uv_buf_t said = uv_buf_init(&end, 1);
    t->state = TERMINAL_ENDS;
    (void)uv_try_write((uv_stream_t *)&t->line, &said, 1); /* else it has ended already */
}

/* A tab that was closed looks like one that is loaded again. Of too many shells that wait, the one that has waited longest ends:
 * first of this user, and then of the organization that has the most. */
static void limit_waiting(struct terminals *all, const char *login)
{
    struct session_use waiting[TERMINALS_MAX + 1];
    struct terminal *t, *own_first = NULL;
    size_t count = 0, own = 0;
    DL_FOREACH(all->list, t)
    {
        if (t->state != TERMINAL_WAITS) {
            continue;
        }
        CHECK(count < ARRAY_SIZE(waiting));
        waiting[count] = (struct session_use){
            .holder = t->user.group, .used_ms = count, .session = t};
        count++;
        if (strcmp(t->user.name, login) == 0 && own++ == 0) {
            own_first = t;
        }
    }
    if (own > TERMINALS_OF_ONE_MAX) {
        end_waiting(own_first);
    } else if (count > TERMINALS_MAX) {
        struct terminal *first = waiting[0].session;
        t = session_quota_pick_victim(waiting, count, TERMINALS_MAX / 2);
        end_waiting(t != NULL ? t : first);
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
    static char room[16];
    (void)handle;
    (void)suggested;
    *ret = uv_buf_init(room, sizeof room);
}

static void on_told(uv_stream_t *line, ssize_t n, const uv_buf_t *said)
{
    struct terminal *t = line->data;
    struct terminals *all = t->all;
    if (n < 0) {
        (void)uv_read_stop(line);
    } else if (n > 0 && said->base[n - 1] == SHELL_WAITS) {
        t->state = TERMINAL_WAITS;
        DL_DELETE(all->list, t); /* those that wait stand in the order in which they began to */
        DL_APPEND(all->list, t);
        share_release(&t->share);
        limit_waiting(all, t->user.name);
    } else if (n > 0) {
        t->state = TERMINAL_USED;
        share_count(&all->shares, &t->user, &t->share);
    }
}

static void on_ended(uv_process_t *p, int64_t status, int signum)
{
    (void)status;
    child_log_crash(p, "terminal", signum);
    forget(container_of(p, struct terminal, process));
}

static void drop_tickets(struct terminals *all, uint64_t age_ms)
{
    const uint64_t now_ms = clock_mono_ms();
    struct terminal *t, *next;
    DL_FOREACH_SAFE(all->list, t, next)
    {
        if (t->state == TERMINAL_TICKET_ISSUED && now_ms - t->issued_ms >= age_ms) {
            forget(t);
        }
    }
}

void terminals_drop_tickets(struct terminals *all)
{
    drop_tickets(all, 0);
}

void terminals_init(struct terminals *all, struct node *n)
{
    *all = (struct terminals){.n = n,
                              .shares = {.what = "open terminals on this authority",
                                         .limit = TERMINALS_MAX,
                                         .party_max = TERMINALS_OF_ONE_MAX}};
}

int terminals_issue_ticket(struct terminals *all, const struct share_party *user, struct buf *out)
{
    struct mp_writer w;
    struct mp_doc d;
    drop_tickets(all, TICKET_LIFE_MS);
    struct errmsg em = ERRMSG_INIT;
    struct share_hold share = {.holder = NULL};
    const int rc = share_take(&all->shares, user, &share, &em);
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    if (rc != 0) {
        mp_doc_str(&w, &d, "detail", em.text);
    } else {
        struct terminal *t = xcalloc(1, sizeof *t);
        t->all = all;
        t->ticket = ++all->last_ticket;
        t->issued_ms = clock_mono_ms();
        t->user = *user;
        t->share = share;
        DL_APPEND(all->list, t);
        mp_doc_int(&w, &d, ADMIN_TERMINAL_TICKET, (int64_t)t->ticket);
    }
    mp_doc_end(&w, &d);
    return rc;
}

static void spawn(struct terminal *t, int fd, const struct addr *from)
{
    struct node *n = t->all->n;
    char node_id[UUID_TEXT_MAX], browser[ADDR_TEXT_MAX];
    uuid_format(&n->member->node_id, node_id);
    addr_format_ip(from, browser);
    char *args[] = {"rap", SHELL_COMMAND, n->member->data_dir, node_id, browser, NULL};
    uv_stdio_container_t stdio[] = {{.flags = UV_INHERIT_FD, .data.fd = fd},
                                    child_pipe(&t->line, UV_READABLE_PIPE | UV_WRITABLE_PIPE),
                                    {.flags = UV_IGNORE}};
    const uv_process_options_t options = {.exit_cb = on_ended,
                                          .file = "/proc/self/exe",
                                          .args = args,
                                          .flags = UV_PROCESS_DETACHED,
                                          .stdio_count = ARRAY_SIZE(stdio),
                                          .stdio = stdio};
    CHECK(uv_pipe_init(&n->loop, &t->line, 0) == 0);
    t->process.data = t->line.data = t;
    t->handles = 2;
    t->state = TERMINAL_USED;
    int rv;
    if ((rv = uv_spawn(&n->loop, &t->process, &options)) != 0 ||
        (rv = uv_read_start((uv_stream_t *)&t->line, on_alloc, on_told)) != 0) {
        log_warn(LOG_ADMIN, "cannot start web terminal", "login=%s why=\"%s\"", t->user.name,
                 uv_strerror(rv));
        forget(t);
    }
}

void terminals_start(struct terminals *all, const struct front_msg *m, int fd)
{
    struct terminal *t = all->list;
    struct addr from;
    while (t != NULL && (t->state != TERMINAL_TICKET_ISSUED || t->ticket != m->id)) {
        t = t->next;
    }
    if (t != NULL && fd >= 0 && front_channel_address(m, &from)) {
        spawn(t, fd, &from);
    } else if (t != NULL) {
        forget(t);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

void terminals_close(struct terminals *all)
{
    while (all->list != NULL) {
        forget(all->list);
    }
}
