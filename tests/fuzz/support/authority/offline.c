#include "fuzz/support/authority/offline.h"
#include "fuzz/support/authority/mock_fabric.h"
#include "fuzz/support/clock/clock.h"
#include "fuzz/support/seed.h"
#include "fuzz/support/wrap.h"

#include "base/clock.h"
#include "json/json.h"

#include <libpq-fe.h>
#include <poll.h>

/* A wait ends with single ticks, because the leader counts five of them before it confirms a refusal. */
#define FINAL_TICKS 5
#define TICK_MS UINT64_C(50)

WRAPPED(PQconnectStartParams);

static struct {
    uv_loop_t *loop;
    uint64_t saved_ms; /* since the start of the clock */
} world;

PGconn *__wrap_PQconnectStartParams(const char *const *keywords, const char *const *values,
                                    int expand)
{
    (void)keywords, (void)values, (void)expand;
    fatal("an input must not enable the mirror, which would connect to a database");
}

const struct cluster *offline_create(uv_loop_t *loop)
{
    CHECK(uv_loop_init(loop) == 0);
    world.loop = loop;
    return cluster_create();
}

void offline_start(void)
{
    virtual_clock_reset();
    virtual_clock_advance_ms(world.saved_ms);
    uv_update_time(world.loop);
    cluster_start(world.loop, NULL);
}

void offline_save(void)
{
    cluster_save();
    world.saved_ms = (uint64_t)(clock_wall_ms() - START_WALL_MS);
}

void offline_settle(void)
{
    struct pollfd events = {.fd = uv_backend_fd(world.loop), .events = POLLIN};
    do {
        cluster_settle();
    } while (poll(&events, 1, 0) != 0);
}

static void advance(uint64_t ms)
{
    virtual_clock_advance_ms(ms);
    offline_settle();
}

void offline_wait(uint8_t argument)
{
    const uint64_t seconds = argument <= WAIT_HOURS ? argument
                                                    : 3600 * (uint64_t)(argument - WAIT_HOURS);
    offline_settle();
    if (seconds > 0) {
        advance(1000 * seconds - FINAL_TICKS * TICK_MS);
    }
    for (int i = 0; i < FINAL_TICKS; i++) {
        advance(TICK_MS);
    }
}

void offline_stop(void)
{
    cluster_stop();
    CHECK(uv_run(world.loop, UV_RUN_NOWAIT) == 0);
    mock_fabric_close();
    cluster_release();
}

void observe_document(const char *label, int rc, struct blob doc)
{
    AUTO_BUF(json, SIZE_MAX);
    CHECK(doc.len == 0 || json_from_doc(doc, JSON_HIDE, &json) == 0);
    fuzz_observe("%s %s %s", label, rc == 0 ? "ok" : err_slug(rc), buf_cstr(&json));
}
