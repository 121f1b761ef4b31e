/* Seeds for a serving node whose entry node has another member of the pool to try. */
#include "fuzz/duct/seeds.h"
#include "fuzz/support/dialogue.h"

#include "stream/duct.h"

#define SEED_POOL_TURN(turn) seed_pool_turn(&(struct dialogue_turn)turn)

static void seed_pool_turn(const struct dialogue_turn *turn)
{
    AUTO_BUF(bytes, SIZE_MAX);
    dialogue_put_turn(turn, &bytes);
    seed_bytes(turn->from_client ? ENTRY_DATA : SERVICE_SEND, 0, buf_blob(&bytes));
}

static void open_as_member(enum served_resource resource)
{
    SEED_REQUEST(resource, 0, .stream = 1, .speaks = DUCT_EXACT, .has_alternative = true,
                 .fault_notices = true);
}

static void seed_tentative_streams(void)
{
    open_as_member(SERVED_TCP);
    SEED_TEXT(SERVICE_SEND, "banner");
    seed_wait(2000);
    seed_step(ENTRY_CONFIRM, 0);
    seed_wait(2000);
    seed_finish("pool-chosen", "opened|first frame|report|client banner");

    open_as_member(SERVED_TCP);
    SEED_TEXT(SERVICE_SEND, "banner");
    seed_step(ENTRY_CLOSE, STEP_ABRUPT);
    SEED_REQUEST(SERVED_TCP, 0, .stream = 1, .speaks = DUCT_EXACT, .resume = true);
    seed_wait(2000);
    seed_finish("pool-resumed-before-first-frame", "opened|report|opened|client banner");

    open_as_member(SERVED_TCP);
    seed_step(NODE_RESTART, 0);
    SEED_REQUEST(SERVED_TCP, 0, .stream = 1, .speaks = DUCT_EXACT, .resume = true);
    seed_finish("pool-tentative-is-not-handed-over", "opened|already closed");

    open_as_member(SERVED_MYSQL);
    SEED_POOL_TURN(SERVER(MYSQL, MYSQL_GREETING(MYSQL_WITHOUT_TLS, "mysql_native_password")));
    seed_step(ENTRY_CLOSE, 0);
    seed_finish("pool-mysql-dropped", "opened|rap-abandoned");
}

static void seed_member_faults(void)
{
    seed_step(NODE_CONFIGURE, SETTING_SERVICES_DOWN);
    open_as_member(SERVED_TCP);
    seed_finish("pool-unreachable", "fault target_unreachable");

    open_as_member(SERVED_POSTGRES);
    seed_wait(7000);
    seed_finish("pool-silent-target", "fault target_unresponsive");

    seed_step(NODE_CONFIGURE, SETTING_DISK_FULL);
    open_as_member(SERVED_SSH);
    seed_finish("pool-ssh-cannot-record", "fault recording_failed");

    open_as_member(SERVED_MYSQL);
    SEED_POOL_TURN(SERVER(MYSQL, "\0\xff\x69\x04Host is blocked"));
    seed_finish("pool-mysql-host-blocked", "refused|fault target_unreachable");

    open_as_member(SERVED_POSTGRES);
    SEED_TEXT(SERVICE_SEND, "N");
    SEED_POOL_TURN(CLIENT(STARTUP, POSTGRES_STARTUP));
    SEED_POOL_TURN(SERVER(POSTGRES, "EC28P01\0Mwrong\0\0"));
    seed_finish("pool-login-rejected", "opened|notice credential_rejected|client E");
}

void seed_pools(void)
{
    seed_tentative_streams();
    seed_member_faults();
}
