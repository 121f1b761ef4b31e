/* The entry node borrows the sockets of busy connections from its clients (stream/loan.h). */
#include "agent/access/entry_impl.h"

#include "base/clock.h"
#include "fabric/https/tls_record.h"
#include "fabric/stream_offer.h"
#include "stream/loan.h"

#include <unistd.h>

#define LOANS_MAX 64
#define IDLE_MS 5000
#define ANSWER_MS 1000

/* A process that shares a socket can block its other users in the kernel, for example with a page fault under the
 * socket's lock. The node therefore accepts descriptors only from users who could stop it anyway. */
bool entry_loan_trusts(const struct client *c)
{
    return entry_speaks_for_host(c);
}

bool entry_loan_is_offered(const struct client *c)
{
    return entry_loan_trusts(c) && c->connection && c->stream != NULL && !c->network;
}

static int send_to_peer(void *data, struct blob frame)
{
    struct client *c = data;
    return c->stream == NULL ? -ERR_CLOSED : fabric_stream_send(c->stream, frame);
}

static int offer_to_peer(void *data, struct blob head, struct blob body)
{
    struct client *c = data;
    return c->stream == NULL ? -ERR_CLOSED : fabric_stream_offer(c->stream, head, body);
}

static void send_to_client(void *data, struct blob frame)
{
    struct client *c = data;
    (void)frame_pipe_send_always(&c->pipe, frame); /* a failure closes the pipe */
    entry_queue_charge(c);
}

static void reply(struct client *c, enum loan_frame kind)
{
    const uint8_t byte = (uint8_t)kind;
    send_to_client(c, blob_of(&byte, 1));
}

void entry_loan_return(struct client *c)
{
    struct loan *loan = c->loan;
    if (loan != NULL) {
        c->loan = NULL;
        loan_return(loan);
    }
}

static void on_stopped(void *data)
{
    entry_loan_return(data);
}

static bool has_room(const struct access *a)
{
    const struct client *c;
    unsigned loans = 0;
    LIST_FOREACH(c, &a->clients, entry_)
    {
        loans += c->loan != NULL || c->awaits_loan;
    }
    return loans < LOANS_MAX;
}

static void borrow(struct client *c)
{
    const int socket_fd = frame_pipe_take_descriptor(&c->pipe);
    const int memory_fd = frame_pipe_take_descriptor(&c->pipe);
    const struct loan_config cfg = {.loop = c->a->cfg.loop,
                                    .data = c,
                                    .to_peer = send_to_peer,
                                    .offer_to_peer = offer_to_peer,
                                    .to_client = send_to_client,
                                    .stopped = on_stopped,
                                    .account = c->queue.account,
                                    .cipher = &tls_record_cipher};
    if (socket_fd >= 0 && memory_fd >= 0) {
        c->loan = loan_borrow(&cfg, socket_fd, memory_fd);
    } else if (socket_fd >= 0 || memory_fd >= 0) {
        close(socket_fd >= 0 ? socket_fd : memory_fd);
    }
    if (c->loan == NULL) {
        reply(c, LOAN_RETURNED);
    }
}

bool entry_loan_client_frame(struct client *c, struct blob frame)
{
    entry_loan_return(c);
    if (c->awaits_loan) {
        c->awaits_loan = false;
        fabric_stream_pause(c->stream, false);
        if (loan_frame_is(frame, LOAN_GIVEN)) {
            borrow(c);
            return true;
        }
        return loan_frame_is(frame, LOAN_REFUSED);
    }
    if (!loan_frame_is(frame, LOAN_ASK)) {
        return false;
    }
    c->awaits_loan = entry_loan_is_offered(c) && !c->has_gap && has_room(c->a);
    if (c->awaits_loan) {
        c->until_ms = clock_mono_ms() + ANSWER_MS;
        fabric_stream_pause(c->stream, true);
    }
    reply(c, c->awaits_loan ? LOAN_READY : LOAN_REFUSED);
    return true;
}

bool entry_loan_peer_frame(struct client *c, struct blob frame)
{
    if (c->loan != NULL && loan_handle_frame(c->loan, frame)) {
        return true;
    }
    entry_loan_return(c);
    return false;
}

void entry_loan_tick(struct client *c)
{
    if (c->awaits_loan && c->stream != NULL && clock_mono_ms() >= c->until_ms) {
        c->has_gap = true;
        fabric_stream_pause(c->stream, false);
    }
    if (c->loan != NULL && loan_idle_ms(c->loan) >= IDLE_MS) {
        entry_loan_return(c);
    }
}
