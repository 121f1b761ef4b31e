/* Runs a login's password hashing in the thread pool. Reports and other logins need that pool too, so costly hashes take turns. */
#include "agent/access/signing_impl.h"

#define CHEAP_ROUNDS_MAX 10000

static bool is_costly_work(const struct signing *g)
{
    return g->talk.stretch.rounds > CHEAP_ROUNDS_MAX;
}

static void do_login_work(uv_work_t *rq)
{
    sign_in_work(&container_of(rq, struct signing, work)->talk);
}

static void finish_login_work(struct signing *g)
{
    g->working = false;
    if (g->stream == NULL) {
        signing_free(g);
    } else if (!g->stream->duct.over) {
        g->on_worked(g);
    }
}

static void on_login_worked(uv_work_t *rq, int status);

static void queue_login_work(struct signing *g)
{
    CHECK(uv_queue_work(g->a->cfg.loop, &g->work, do_login_work, on_login_worked) == 0);
}

/* Frees the waiting logins whose streams have ended, and returns the end of the list. */
static struct signing **prune_costly_logins(struct access *a)
{
    struct signing **link = a->costly_logins == NULL ? &a->costly_logins
                                                     : &a->costly_logins->next_costly;
    while (*link != NULL) {
        struct signing *g = *link;
        if (g->stream == NULL) {
            *link = g->next_costly;
            signing_free(g);
        } else {
            link = &g->next_costly;
        }
    }
    return link;
}

static void start_next_costly_work(struct access *a)
{
    (void)prune_costly_logins(a);
    a->costly_logins = a->costly_logins->next_costly;
    if (a->costly_logins != NULL) {
        queue_login_work(a->costly_logins);
    }
}

static void on_login_worked(uv_work_t *rq, int status)
{
    struct signing *g = container_of(rq, struct signing, work);
    (void)status;
    if (g == g->a->costly_logins) {
        start_next_costly_work(g->a);
    }
    finish_login_work(g);
}

void signing_start_work(struct signing *g, void (*on_worked)(struct signing *g))
{
    g->working = true;
    g->on_worked = on_worked;
    g->next_costly = NULL;
    if (is_costly_work(g)) {
        *prune_costly_logins(g->a) = g;
    }
    if (!is_costly_work(g) || g == g->a->costly_logins) {
        queue_login_work(g);
    }
}
