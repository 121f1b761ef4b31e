#include "node/rights.h"

#include "node/node_impl.h"

struct node_rights node_rights(const struct node *n)
{
    const struct config *cfg = n->agent == NULL ? NULL : agent_in_force(n->agent);
    return (struct node_rights){.revoked = n->agent != NULL && agent_is_revoked(n->agent),
                                .disabled = cfg != NULL && config_is_disabled(cfg),
                                .cut_off = n->cut_off.is};
}

bool node_may_serve(const struct node *n)
{
    const struct node_rights rights = node_rights(n);
    return !rights.revoked && !rights.disabled && !rights.cut_off;
}

static void on_rights_timer(uv_timer_t *t)
{
    node_configure(t->data);
}

/* A part that is not open yet reads the rights when it is first configured. */
void node_rights_changed(struct node *n)
{
    if (n->running && !n->stopping) {
        CHECK(uv_timer_start(&n->rights_timer, on_rights_timer, 0, 0) == 0);
    }
}

static int rights_open(struct node *n, struct errmsg *em)
{
    (void)em;
    CHECK(uv_timer_init(&n->loop, &n->rights_timer) == 0);
    n->rights_timer.data = n;
    return 0;
}

static void rights_close(struct node *n)
{
    uv_close((uv_handle_t *)&n->rights_timer, NULL);
}

const struct part rights_part = {.open = rights_open, .close = rights_close};
