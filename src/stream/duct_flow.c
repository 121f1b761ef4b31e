#include "stream/duct_flow.h"

#define CONFIRM_PAUSE_MS 10

/* A plug loses the packets that exceed its window, so this part of the window survives a pause. */
static size_t plug_base_window(uint64_t passed)
{
    size_t bytes = DUCT_FIRST;
    while (bytes < DUCT_LAN_WINDOW && passed >= bytes) {
        bytes *= 4;
    }
    return bytes;
}

static uint64_t wanted_send_window(const struct duct *d)
{
    if (!d->was_linked) {
        return d->plugged ? DUCT_LAN_WINDOW : DUCT_FIRST;
    }
    if (d->plugged) {
        return duct_max(plug_base_window(d->confirmed), duct_window_size(&d->window));
    }
    return duct_max(d->allowed, d->confirmed + DUCT_FIRST) - d->confirmed;
}

size_t duct_send_window(const struct duct *d)
{
    return duct_min(wanted_send_window(d), duct_charge_limit(&d->kept_charge));
}

static size_t receive_window(const struct duct *d)
{
    if (d->plugged) { /* it takes all data at once */
        return DUCT_WINDOW;
    }
    return duct_min(duct_window_size(&d->window), duct_charge_limit(&d->unwritten_charge));
}

void duct_charge_buffers(struct duct *d)
{
    const size_t unwritten = d->hearing + d->writing + d->writes * sizeof(uv_write_t);
    duct_charge_set(&d->kept_charge, d->over ? 0 : d->kept.cap);
    duct_charge_set(&d->unwritten_charge, d->over ? 0 : unwritten);
}

void duct_drop_confirmed(struct duct *d, size_t bytes)
{
    duct_ring_drop(&d->kept, bytes);
    if (d->plugged) {
        const uint64_t now_ms = uv_now(d->cfg.loop);
        duct_window_advance(&d->window, d->confirmed, d->confirmed, now_ms);
        duct_window_begin_round(&d->window, d->confirmed, d->confirmed + d->kept.len, now_ms);
    } else if (d->kept.cap <= DUCT_FIRST) {
        duct_ring_trim(&d->kept);
    }
    const size_t limit = duct_charge_limit(&d->kept_charge);
    if (d->kept.cap >= 4 * limit && d->kept.len <= limit) {
        duct_ring_resize(&d->kept, limit);
    }
    duct_charge_buffers(d);
}

uint64_t duct_confirmation_delay_ms(const struct duct *d)
{
    const uint64_t unconfirmed = d->written - d->told;
    const size_t window = d->plugged ? plug_base_window(d->told)
                                     : duct_min(receive_window(d), d->granted - d->told);
    if (unconfirmed >= window / 4) {
        return 0;
    }
    if (unconfirmed < DUCT_FIRST) {
        return DUCT_CONFIRM_AFTER_MS;
    }
    /* A confirmation wakes each program on the way back, so a plug's fast stream has few. */
    return d->plugged && uv_now(d->cfg.loop) - d->told_ms < CONFIRM_PAUSE_MS ? CONFIRM_PAUSE_MS : 0;
}

/* Sends up to two numbers, big endian. */
static int send_numbers(struct duct *d, char kind, uint64_t a, uint64_t b, size_t count)
{
    uint8_t frame[1 + 2 * sizeof a] = {(uint8_t)kind};
    a = htobe64(a);
    b = htobe64(b);
    memcpy(frame + 1, &a, sizeof a);
    memcpy(frame + 1 + sizeof a, &b, sizeof b);
    return d->cfg.send(d->cfg.data, blob_of(frame, 1 + count * sizeof a));
}

int duct_send_confirmation(struct duct *d)
{
    if (!d->linked || (d->told == d->written && !d->retell)) {
        return 0;
    }
    const uint64_t granted = d->written + receive_window(d);
    const int rc = send_numbers(d, 'A', d->written, granted, 2);
    if (rc != 0) {
        return rc;
    }
    d->told = d->written;
    d->told_ms = uv_now(d->cfg.loop);
    d->retell = false;
    if (granted > d->granted && !d->plugged) {
        duct_window_begin_round(&d->window, d->written, d->granted, d->told_ms);
    }
    d->granted = duct_max(d->granted, granted);
    return 0;
}

int duct_send_end(struct duct *d)
{
    if (!d->in_ended || d->end_confirmed || d->sent != d->confirmed + d->kept.len) {
        return 0;
    }
    const int rc = send_numbers(d, 'E', d->sent, 0, 1);
    d->sent += rc == 0;
    return rc;
}
