#include "fuzz/support/authority/offline.h"
#include "fuzz/support/authority/mock_fabric.h"
#include "fuzz/support/authority/parts.h"
#include "fuzz/support/seed.h"

#include "base/clock.h"
#include "json/json.h"
#include "lib/pki_fixture.h"
#include "vpn/tenure.h"

#include <libpq-fe.h>
#include <poll.h>

#define BOOT_MS (TEST_NOW_MS - 1000000)
/* After a jump, the ticks of this period run. The leader counts that many before it confirms a refusal. */
#define CATCH_UP_MS 250

WRAPPED(clock_mono_ns);
WRAPPED(clock_mono_ms);
WRAPPED(clock_wall_ms);
WRAPPED(clock_host_ms);
WRAPPED(tenure_now);
WRAPPED(uv_timer_start);
WRAPPED(PQconnectStartParams);

static struct {
    uv_loop_t *loop;
    int64_t now_ms, saved_ms;
    struct ticker {
        uv_timer_t *timer;
        uv_timer_cb cb;
        int64_t due_ms, interval_ms;
    } tickers[4];
    size_t ticker_count;
} world = {.now_ms = TEST_NOW_MS, .saved_ms = TEST_NOW_MS};

/* --- time --- */

int64_t __wrap_clock_wall_ms(void)
{
    return world.now_ms;
}

int64_t __wrap_clock_host_ms(void)
{
    return world.now_ms;
}

uint64_t __wrap_clock_mono_ms(void)
{
    return (uint64_t)(world.now_ms - BOOT_MS);
}

uint64_t __wrap_clock_mono_ns(void)
{
    return __wrap_clock_mono_ms() * 1000000;
}

struct tenure_time __wrap_tenure_now(void)
{
    return (struct tenure_time){world.now_ms - BOOT_MS, world.now_ms - BOOT_MS};
}

/* The components here have only periodic timers, which run until the component closes. */
int __wrap_uv_timer_start(uv_timer_t *timer, uv_timer_cb cb, uint64_t timeout_ms,
                          uint64_t repeat_ms)
{
    CHECK(repeat_ms > 0 && world.ticker_count < ARRAY_SIZE(world.tickers));
    world.tickers[world.ticker_count++] = (struct ticker){
        timer, cb, world.now_ms + (int64_t)timeout_ms, (int64_t)repeat_ms};
    return 0;
}

static void catch_up(struct ticker *t)
{
    const int64_t earliest_ms = world.now_ms - CATCH_UP_MS;
    if (t->due_ms < earliest_ms) {
        t->due_ms = earliest_ms;
    }
    for (; t->due_ms <= world.now_ms; t->due_ms += t->interval_ms) {
        t->cb(t->timer);
        offline_settle();
    }
}

void offline_wait(uint8_t argument)
{
    offline_settle();
    world.now_ms += argument < WAIT_HOURS ? 1000LL * argument : 3600000LL * (argument - WAIT_HOURS);
    for (struct ticker *t = world.tickers; t < world.tickers + world.ticker_count; t++) {
        catch_up(t);
    }
}

/* --- the authority --- */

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
    world.now_ms = world.saved_ms;
    world.ticker_count = 0;
    cluster_start(world.loop, NULL);
}

void offline_save(void)
{
    cluster_save();
    world.saved_ms = world.now_ms;
}

void offline_settle(void)
{
    struct pollfd events = {.fd = uv_backend_fd(world.loop), .events = POLLIN};
    do {
        cluster_settle();
    } while (poll(&events, 1, 0) != 0);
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
