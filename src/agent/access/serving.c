/* The serving side as a whole: sessions, their reports, SSH recordings and desktops. */
#include "agent/access/egress_impl.h"
#include "agent/access/login_failures.h"
#include "agent/access/session_recording.h"

#include "base/clock.h"

static void serving_open(struct access *a)
{
    a->desks = xcalloc(1, sizeof *a->desks);
    a->desks->vnc_shares = (struct share_table){.what = "open vnc desktops on the serving node",
                                                .limit = ADAPTER_OPEN_MAX};
    a->desks->rdp_shares = (struct share_table){.what = "open rdp desktops on the serving node",
                                                .limit = ADAPTER_OPEN_MAX};
    egress_take(a);
    reports_open(a);
    egress_serve(a);
}

static void serving_tick(struct access *a, uint64_t now_ms)
{
    egress_tick(a, now_ms);
    access_config_changed(a); /* leases end by the clock, too */
    session_recordings_tick(a, now_ms);
    report_marks(a, now_ms);
    reports_tick(a, now_ms);
    adapters_tick(a->desks, clock_wall_ms());
}

static void serving_close(struct access *a)
{
    egress_withdraw(a);
    egress_close(a);
    if (a->helper != NULL) {
        frame_pipe_abort(a->helper);
    }
}

static void serving_release(struct access *a)
{
    reports_close(a);
    login_failures_free(a);
    login_history_fini(&a->login_history);
    adapters_fini(a->desks);
    free(a->desks);
    buf_fini(&a->accounts.limits_bytes);
    buf_fini(&a->accounts.status_bytes);
}

const struct access_serving access_serving = {.open = serving_open,
                                              .recheck = egress_recheck,
                                              .tick = serving_tick,
                                              .close = serving_close,
                                              .release = serving_release,
                                              .way_open = way_open,
                                              .way_begin = way_begin,
                                              .way_frame = way_frame,
                                              .way_drained = way_drained,
                                              .way_gone = way_gone,
                                              .ssh_server_answer = ssh_server_answer,
                                              .ssh_channel_open = ssh_channel_open,
                                              .ssh_channel_frame = ssh_channel_frame,
                                              .ssh_channel_closed = ssh_channel_closed};

struct adapters *access_desks(struct access *a)
{
    return a->desks;
}

const struct account_link *access_accounts(const struct access *a)
{
    return &a->accounts;
}
