/* Seeds for the streams that the serving node reads: logins, recorded SSH sessions and desktops. */
#include "fuzz/duct/seeds.h"
#include "fuzz/support/dialogue.h"

#include "stream/duct.h"
#include "wire/cmd.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/workspace_batch.h"

#define SEED_TURN(turn) seed_turn(0, &(struct dialogue_turn)turn)
/* The node cancels a statement through a second connection. */
#define SEED_CANCEL_TURN(turn) seed_turn(1, &(struct dialogue_turn)turn)
#define SEED_EVENT(...) SEED_MESSAGE(LOCAL_FRAME, recorder_event, __VA_ARGS__)

static void seed_turn(uint8_t slot, const struct dialogue_turn *turn)
{
    AUTO_BUF(bytes, SIZE_MAX);
    dialogue_put_turn(turn, &bytes);
    seed_bytes(turn->from_client ? ENTRY_DATA : SERVICE_SEND, slot, buf_blob(&bytes));
}

static void restart_and_resume(enum served_resource resource)
{
    seed_step(NODE_RESTART, 0);
    SEED_REQUEST(resource, 0, .stream = 1, .speaks = DUCT_EXACT, .resume = true);
}

static void seed_logins(void)
{
    seed_open(SERVED_HTTP);
    SEED_TEXT(ENTRY_DATA, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
    SEED_TEXT(SERVICE_SEND, "HTTP/1.1 204 No Content\r\n\r\n");
    seed_finish("http", "Authorization: Basic|client HTTP/1.1 204");

    seed_open(SERVED_HTTP);
    SEED_TEXT(ENTRY_DATA, "TRACE / HTTP/1.1\r\nHost: localhost\r\n\r\n");
    seed_step(ENTRY_END, 0);
    seed_finish("http-refused", "client HTTP/1.1 405");

    seed_open(SERVED_POSTGRES);
    SEED_TEXT(ENTRY_DATA, "early");
    seed_finish("data-before-answer", "refused data was sent before");
}

static void seed_databases(void)
{
    seed_open(SERVED_POSTGRES);
    SEED_TEXT(SERVICE_SEND, "N");
    SEED_TURN(CLIENT(STARTUP, POSTGRES_STARTUP));
    SEED_TURN(SERVER(POSTGRES, POSTGRES_LOGIN_OK));
    SEED_TURN(SERVER(POSTGRES, "Kpid.key."));
    SEED_TURN(SERVER(POSTGRES, "ZI"));
    restart_and_resume(SERVED_POSTGRES);
    SEED_TURN(CLIENT(POSTGRES, "Qselect 1\0"));
    seed_step(ENTRY_END, 0);
    seed_wait(5000);
    SEED_CANCEL_TURN(SERVER(RAW, "N"));
    seed_step(SERVICE_CLOSE, 1);
    SEED_TURN(SERVER(POSTGRES, "ZI"));
    seed_finish("postgres-cancelled", "user.app|select 1|pid.key.");

    seed_open(SERVED_MYSQL);
    SEED_TURN(SERVER(MYSQL, MYSQL_GREETING(MYSQL_WITHOUT_TLS, "mysql_native_password")));
    SEED_TURN(CLIENT(MYSQL, MYSQL_REPLY("mysql_native_password")));
    SEED_TURN(SERVER(MYSQL, MYSQL_OK_PACKET("\2")));
    restart_and_resume(SERVED_MYSQL);
    SEED_TURN(CLIENT(MYSQL, "\0\3do 1"));
    SEED_TURN(SERVER(MYSQL, MYSQL_OK_PACKET("\1")));
    SEED_TURN(CLIENT(MYSQL, "\0\3do sleep(60)"));
    seed_step(ENTRY_CLOSE, 0);
    seed_wait(1000);
    SEED_CANCEL_TURN(SERVER(MYSQL, MYSQL_GREETING(MYSQL_WITHOUT_TLS, "mysql_native_password")));
    SEED_CANCEL_TURN(SERVER(MYSQL, MYSQL_OK_PACKET("\2")));
    SEED_CANCEL_TURN(SERVER(MYSQL, MYSQL_OK_PACKET("\1")));
    seed_finish("mysql-cancelled", "app|opened|do 1|sleep|KILL");
}

static void begin_recorded_shell(void)
{
    seed_open(SERVED_SSH);
    SEED_MESSAGE(LOCAL_OPEN, access_request, .verb = ACCESS_SSH_KEYS, .ssh_key = SEED_SSH_KEY,
                 .ssh_login = blob_str(SSH_ACCOUNT), .recorder = RECORDER_THERE,
                 .wants_proof = true);
    SEED_MESSAGE(LOCAL_OPEN, access_request, .verb = ACCESS_RECORD);
}

static void seed_ssh(void)
{
    SEED_REQUEST(SERVED_SSH, 0, .look = true);
    begin_recorded_shell();
    for (uint64_t command = SSH_COMMAND_SHELL; command <= SSH_COMMAND_FILE; command++) {
        SEED_EVENT(.kind = RECORDER_COMMAND, .command = command, .data = blob_str("notes.txt"));
    }
    SEED_EVENT(.kind = RECORDER_RESIZE, .columns = 100, .rows = 40);
    SEED_EVENT(.kind = RECORDER_TRUNCATED);
    seed_wait(5000);
    seed_finish("ssh-commands", "must|notes.txt");

    begin_recorded_shell();
    SEED_EVENT(.kind = RECORDER_OUTPUT, .data = blob_str("\x1b[1m\xc3\xa9\r\n"));
    restart_and_resume(SERVED_SSH);
    SEED_MESSAGE(LOCAL_OPEN, access_request, .verb = ACCESS_RECORD, .stream = 1);
    seed_step(LOCAL_CLOSE, 0);
    SEED_MESSAGE(LOCAL_OPEN, access_request, .verb = ACCESS_RECORD);
    seed_finish("ssh-recorder-stops", "ended session recording is required|no such session");

    begin_recorded_shell();
    seed_step(NODE_CONFIGURE, SETTING_DISK_FULL);
    SEED_EVENT(.kind = RECORDER_COMMAND, .command = SSH_COMMAND_SHELL);
    seed_wait(2000);
    seed_finish("ssh-disk-full", "ended session recording is required");

    begin_recorded_shell();
    seed_step(NODE_CONFIGURE, SETTING_NARROW_GRANTS);
    seed_wait(5000);
    seed_finish("ssh-account-revoked", "no longer allows this SSH account");
}

static void seed_batch(enum duct_action sender, uint8_t channel, const char *content)
{
    AUTO_BUF(bytes, SIZE_MAX);
    batch_put(&(struct batch){.channel = channel, .frames = 1, .length = (uint32_t)strlen(content)},
              buf_grow(&bytes, BATCH_HEAD));
    buf_add_str(&bytes, content);
    seed_bytes(sender, 0, buf_blob(&bytes));
}

static void seed_desktops(void)
{
    SEED_REQUEST(SERVED_DESKTOP, 0, .stream = 1, .speaks = DUCT_EXACT, .desk = true);
    seed_batch(SERVICE_SEND, CHANNEL_control, "\x11the SHA-256 of a TLS certificate");
    seed_batch(SERVICE_SEND, CHANNEL_display, "pixels");
    seed_batch(ENTRY_DATA, CHANNEL_input, "keypress");
    seed_wait(1000);
    seed_step(NODE_CONFIGURE, SETTING_NARROW_GRANTS);
    seed_finish("desktop", "pencil|pixels|keypress|now restricts the clipboard");

    seed_step(NODE_CONFIGURE, SETTING_NARROW_GRANTS);
    seed_open(SERVED_DESKTOP);
    SEED_REQUEST(SERVED_DESKTOP, 0, .stream = 1, .speaks = DUCT_EXACT, .desk = true);
    seed_batch(ENTRY_DATA, CHANNEL_clipboard, "text");
    seed_step(SERVICE_CLOSE, STEP_ABRUPT);
    seed_wait(1000);
    seed_finish("desktop-worker-crashes", "only in a browser|hung or crashed");
}

void seed_protocols(void)
{
    seed_logins();
    seed_databases();
    seed_ssh();
    seed_desktops();
}
