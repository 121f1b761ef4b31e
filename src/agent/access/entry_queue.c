/* The frames that wait for a client. A paused stream would hold the window of a QUIC connection that other users share,
 * so the entry node always reads. When a user's memory is used up, it discards stream data instead. The serving node
 * keeps that data, and sends it again when the client resumes the stream. */
#include "agent/access/entry_impl.h"

#include "base/text.h"

/* Confirmations and the final error are not sent again, so they still pass. This is enough for a whole window. */
#define CONTROL_FRAMES_MAX (2 * DUCT_WINDOW / DUCT_FIRST)

struct entry_user {
    struct duct_account account;
    char login[NAME_MAX_BYTES + 9];
    size_t clients;
    LIST_ENTRY(entry_user) link;
};

static struct entry_user *get_user(struct access *a, const char *login)
{
    struct entry_user *u;
    LIST_FOREACH(u, &a->entry_users, link)
    {
        if (strcmp(u->login, login) == 0) {
            return u;
        }
    }
    u = xcalloc(1, sizeof *u);
    u->account.budget = &a->entry_budget;
    text_copy(u->login, sizeof u->login, blob_str(login));
    LIST_INSERT_HEAD(&a->entry_users, u, link);
    return u;
}

void entry_queue_open(struct client *c)
{
    if (c->queue.account == NULL) {
        struct entry_user *u = get_user(c->a, c->login);
        u->clients++;
        c->queue.account = &u->account;
    }
}

void entry_queue_close(struct client *c)
{
    if (c->queue.account == NULL) {
        return;
    }
    struct entry_user *u = container_of(c->queue.account, struct entry_user, account);
    duct_charge_set(&c->queue, 0);
    if (--u->clients == 0) {
        LIST_REMOVE(u, link);
        free(u);
    }
}

void entry_queue_charge(struct client *c)
{
    duct_charge_set(&c->queue, c->pipe.queued);
}

/* A serving node that has sent its end, and has no unconfirmed data, may not wait for the stream to resume. */
static bool passes_a_full_queue(const struct client *c, struct blob frame)
{
    if (frame.len == 0 || frame.len > DUCT_BYE_MAX || c->control_frames >= CONTROL_FRAMES_MAX) {
        return false;
    }
    return frame.data[0] == 'x' || (frame.data[0] == 'A' && !c->awaits_loan) ||
           (frame.data[0] == 'E' && !c->has_gap);
}

int entry_queue_add(struct client *c, struct blob frame)
{
    entry_queue_charge(c);
    const bool is_full = c->has_gap || duct_charge_is_full(&c->queue);
    if (is_full && !passes_a_full_queue(c, frame)) {
        c->has_gap = true;
        return 0;
    }
    c->control_frames = is_full ? c->control_frames + 1 : 0;
    return frame_pipe_send_always(&c->pipe, frame);
}

bool entry_queue_must_reopen(const struct client *c)
{
    return c->state == CL_RELAYING && c->has_gap && c->pipe.queued == 0 && !c->awaits_loan;
}
