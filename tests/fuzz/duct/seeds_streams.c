/* Seeds for leases, sessions and the frames of a duct. */
#include "fuzz/duct/seeds.h"

#include "stream/duct.h"

static void begin_exchange(void)
{
    seed_open(SERVED_TCP);
    SEED_TEXT(ENTRY_DATA, "ping");
    SEED_TEXT(SERVICE_SEND, "pong");
}

static void begin_blocked_upload(void)
{
    seed_open(SERVED_TCP);
    seed_step(SERVICE_STALL, 0);
    seed_bytes(ENTRY_DATA, STEP_BULK, blob_str("up"));
}

static void resume_at(uint64_t received)
{
    SEED_REQUEST(SERVED_TCP, 0, .stream = 1, .speaks = DUCT_EXACT, .resume = true,
                 .received = received);
}

static void seed_frames(void)
{
    begin_exchange();
    seed_wait(200);
    seed_step(ENTRY_END, 0);
    seed_step(SERVICE_CLOSE, 0);
    seed_step(ENTRY_CONFIRM, 0);
    seed_finish("exchange", "opened|service ping|client pong|confirmed 5|done");

    seed_open(SERVED_TCP);
    SEED_TEXT(ENTRY_FRAME, "A\0\0\0\0\0\0\0\0\0\0\0\0\0\1\0\0");
    SEED_TEXT(ENTRY_FRAME, "D\0\0\0\0\0\0\0\0ping");
    SEED_TEXT(ENTRY_FRAME, "E\0\0\0\0\0\0\0\5");
    seed_finish("wrong-position", "service ping|ended malformed frame");
}

static void seed_flow_control(void)
{
    uint8_t bye[DUCT_BYE_MAX];
    begin_blocked_upload();
    seed_step(SERVICE_STALL, 0);
    for (int i = 0; i < 3; i++) {
        seed_wait(10);
        seed_bytes(ENTRY_DATA, STEP_BULK, blob_str("up"));
    }
    seed_wait(200);
    seed_finish("upload", "confirmed 245760");

    seed_open(SERVED_TCP);
    seed_step(ENTRY_STALL, 0);
    seed_bytes(SERVICE_SEND, STEP_BULK, blob_str("down"));
    seed_step(ENTRY_STALL, 0);
    seed_bytes(SERVICE_SEND, STEP_BULK, blob_str("down"));
    seed_step(ENTRY_CONFIRM, 0);
    seed_bytes(SERVICE_SEND, STEP_BULK, blob_str("last"));
    seed_step(ENTRY_CONFIRM, 0);
    seed_wait(200);
    seed_finish("download", "client down|client last");

    begin_blocked_upload();
    seed_bytes(ENTRY_FRAME, 0, blob_of(bye, duct_put_bye(-ERR_CLOSED, "reset", bye)));
    seed_wait(2000);
    seed_finish("client-resets", "broken");

    begin_blocked_upload();
    seed_step(SERVICE_CLOSE, STEP_ABRUPT);
    seed_finish("service-resets", "ended connection reset");
}

static void seed_resumption(void)
{
    begin_exchange();
    resume_at(2);
    resume_at(9);
    resume_at(0);
    seed_finish("resume", "client pong|client ng|already closed");

    SEED_REQUEST(SERVED_TCP, 1, .stream = 0);
    begin_exchange();
    seed_step(NODE_RESTART, 0);
    resume_at(1);
    SEED_TEXT(ENTRY_DATA, "again");
    seed_finish("restart", "client pong|client ong|service again");

    begin_exchange();
    seed_step(NODE_CONFIGURE, SETTING_DISK_FULL);
    seed_step(NODE_RESTART, 0);
    seed_finish("failed-handover", "ended the serving node is shutting down");

    SEED_REQUEST(SERVED_TCP, 1, .stream = 0);
    begin_exchange();
    seed_step(ENTRY_CLOSE, STEP_ABRUPT);
    seed_step(ENTRY_CLOSE, 1 | STEP_ABRUPT);
    seed_wait(ACCESS_WAIT_MS + 1000);
    seed_finish("client-lost", "network_lost");
}

static void seed_leases(void)
{
    static const struct {
        const char *name;
        uint8_t settings;
        unsigned wait_ms;
        const char *expected;
    } changes[] = {
        {"revoked", SETTING_NO_LEASES, 0,
         "ended the lease was revoked|refused the lease was revoked"},
        {"expired", 0, 610000, "ended|expired|refused the lease has expired"},
        {"session-limit", SETTING_NARROW_GRANTS, 61000, "maximum duration|opened"},
        {"cut-off", SETTING_CUT_OFF, 0, "cannot reach an authority|refused"},
        {"service-down", SETTING_SERVICES_DOWN, 0, "refused cannot connect"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        seed_open(SERVED_TCP);
        seed_step(NODE_CONFIGURE, changes[i].settings);
        seed_wait(changes[i].wait_ms);
        SEED_REQUEST(SERVED_TCP, 1, .stream = 2);
        seed_wait(7000);
        seed_finish(changes[i].name, changes[i].expected);
    }
    SEED_REQUEST(SERVED_TCP, STEP_UNSIGNED, .stream = 1);
    SEED_REQUEST(SERVED_TCP, STEP_OTHER_NODE, .stream = 1);
    SEED_TEXT(ENTRY_OPEN, "no request");
    seed_finish("unauthorized", "another device|another host|refused");
}

void seed_streams(void)
{
    seed_frames();
    seed_flow_control();
    seed_resumption();
    seed_leases();
}
