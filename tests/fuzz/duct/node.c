/* Starts and stops the serving node, and runs its loop. */
#include "fuzz/duct/scene.h"

#include "base/file.h"
#include "base/log.h"
#include "base/os/files.h"
#include "agent/recording/ledger.h"
#include "pki/pki_internal.h"
#include "wire/cmd.h"
#include "wire/messages/recording_msg.h"

#include <poll.h>
#include <signal.h>
#include <sys/queue.h>
#include <sys/un.h>

#define TURNS_MAX 10000 /* A node that needs more for one step is spinning. */
#define WAIT_SLICES 4   /* so that a timer can follow another within one wait */
#define STOP_MAX_S 120

extern const struct db_migration migrations_node[];

struct scene scene;
static struct member serving_member;
static struct access *serving_node;

/* --- the loop --- */

struct queued_answer {
    access_answered cb;
    void *data;
    STAILQ_ENTRY(queued_answer) link;
    size_t len;
    uint8_t bytes[];
};
static STAILQ_HEAD(, queued_answer) queued_answers = STAILQ_HEAD_INITIALIZER(queued_answers);

void scene_answer_later(access_answered cb, void *data, struct blob answer)
{
    struct queued_answer *a = xmalloc(sizeof *a + answer.len);
    *a = (struct queued_answer){.cb = cb, .data = data, .len = answer.len};
    if (answer.len > 0) {
        memcpy(a->bytes, answer.data, answer.len);
    }
    STAILQ_INSERT_TAIL(&queued_answers, a, link);
}

static bool deliver_answers(void)
{
    bool delivered = false;
    for (struct queued_answer *a; (a = STAILQ_FIRST(&queued_answers)) != NULL; delivered = true) {
        STAILQ_REMOVE_HEAD(&queued_answers, link);
        a->cb(a->data, 0, blob_of(a->bytes, a->len));
        free(a);
    }
    return delivered;
}

/* Returns whether another turn has work to do. */
static bool run_turn(void)
{
    struct pollfd events = {.fd = uv_backend_fd(&scene.loop), .events = POLLIN};
    const bool is_alive = uv_run(&scene.loop, UV_RUN_NOWAIT) != 0;
    return mock_services_receive() || mock_sshd_receive() || mock_subnet_receive() ||
           deliver_answers() ||
           (is_alive && (uv_backend_timeout(&scene.loop) == 0 || poll(&events, 1, 0) != 0));
}

/* One idle turn proves nothing, because libuv registers a new watcher only in the next turn. */
void scene_settle(void)
{
    for (unsigned turns = 0, idle = 0; idle < 2; turns++) {
        CHECK(turns < TURNS_MAX);
        idle = run_turn() ? 0 : idle + 1;
    }
}

static void pass_time(uint64_t ms)
{
    virtual_clock_advance_ms(ms);
    scene_settle();
}

void step_wait(const struct script_step *step)
{
    for (int i = 0; i < WAIT_SLICES; i++) {
        pass_time((uint64_t)step->argument * step->argument * WAIT_UNIT_MS / WAIT_SLICES);
    }
}

/* --- the rest of the daemon --- */

static const struct config *current_config(void *data)
{
    (void)data;
    return &scene.config;
}

static bool is_cut_off(void *data)
{
    (void)data;
    return (scene.settings & SETTING_CUT_OFF) != 0;
}

static int allow_desktop(void *data, const char *kind, struct errmsg *em)
{
    (void)data;
    return strcmp(kind, "vnc") == 0 ? 0 : errmsg_set(em, -ERR_UNSUPPORTED, "not a desktop");
}

/* An authority drops a report that it cannot decode, so a client must not be able to cause one. */
static int accept_report(void *data, struct blob request, access_answered cb, void *cb_data)
{
    struct access_request rq;
    struct session_report report;
    AUTO_BUF(answer, SIZE_MAX);
    (void)data;
    CHECK(msg_decode(&access_request_desc, MSG_STRICT, request, &rq) == 0);
    CHECK(msg_decode(&session_report_desc, MSG_STRICT, rq.report, &report) == 0);
    if (report.event == SESSION_OPENED) {
        scene.latest_session_id = report.session_id;
    }
    fuzz_observe_bytes("report", rq.report);
    msg_encode(&access_answer_desc, &(struct access_answer){.error = 0}, &answer);
    scene_answer_later(cb, cb_data, buf_blob(&answer));
    return 0;
}

static void start_node(void)
{
    static struct ledger spool_ledger;
    ledger_clear(&spool_ledger);
    const struct access_config config = {.loop = &scene.loop,
                                         .member = &serving_member,
                                         .socket_path = scene.socket_path,
                                         .serving = &access_serving,
                                         .spool_ledger = &spool_ledger,
                                         .config = current_config,
                                         .ask = accept_report,
                                         .cut_off = is_cut_off,
                                         .desk = allow_desktop,
                                         .network = scene_router_join};
    scene_router_open();
    scene_router_configure();
    CHECK(access_open(&config, &serving_node, NULL) == 0);
}

static void forget_node(void *data)
{
    (void)data;
    serving_node = NULL;
}

static void stop_node(void)
{
    access_close(serving_node, forget_node, NULL);
    scene_router_close();
    scene_settle();
    for (unsigned s = 0; serving_node != NULL || uv_loop_alive(&scene.loop); s++) {
        CHECK(s < STOP_MAX_S);
        pass_time(1000);
    }
}

void step_restart(const struct script_step *step)
{
    (void)step;
    stop_node();
    start_node();
}

void step_configure(const struct script_step *step)
{
    scene.settings = step->argument;
    scene_write_config();
    scene_router_configure();
    access_config_changed(serving_node);
}

/* --- the process and each input --- */

static void remove_data_dir(void)
{
    CHECK(os_remove_tree(serving_member.data_dir) == 0);
}

static void create_data_dir(void)
{
    static const char sshd_settings[] = SSHD_RECORDED_PORTS "22" SSHD_EXCLUDED_ACCOUNTS "\n";
    const char *parent = getenv("TMPDIR");
    char *dir = path_join(parent != NULL ? parent : "/tmp", "rapXXXXXX");
    serving_member.data_dir = serving_member.dir = dir;
    CHECK(mkdtemp(dir) != NULL && atexit(remove_data_dir) == 0);
    scene.socket_path = path_join(dir, "use.sock");
    CHECK(strlen(scene.socket_path) < sizeof((struct sockaddr_un){0}.sun_path));
    char *mark = path_join(dir, SSH_SERVER_MARK);
    CHECK(file_write_atomic(mark, blob_str(sshd_settings), 0600, NULL) == 0);
    free(mark);
}

static void prepare_process(void)
{
    log_set_level(LOG_ERROR);
    (void)signal(SIGPIPE, SIG_IGN);
    serving_member = (struct member){.cluster_id = CLUSTER_ID, .node_id = SERVING_NODE_ID};
    create_data_dir();
    CHECK(db_open("", DB_MEMORY, &serving_member.db, NULL) == 0);
    CHECK(db_migrate(serving_member.db, migrations_node, NULL) == 0);
    CHECK(uv_loop_init(&scene.loop) == 0);
    scene.device_key = pki_key_from_seed((const uint8_t[PKI_KEY_BYTES]){1});
}

void scene_begin(void)
{
    if (scene.device_key == NULL) {
        prepare_process();
    }
    virtual_clock_reset();
    uv_update_time(&scene.loop);
    scene.settings = 0;
    scene.latest_session_id = UUID_NIL;
    scene_write_config();
    start_node();
}

static void erase_stored_state(void)
{
    static const char *const statements[] = {"DELETE FROM access_reports",
                                             "DELETE FROM secret_targets",
                                             "DELETE FROM desktop_certificates"};
    for (size_t i = 0; i < ARRAY_SIZE(statements); i++) {
        CHECK(db_run(db_prepare(serving_member.db, statements[i])) == 0);
    }
    char *spool = path_join(serving_member.data_dir, RECORDING_SPOOL);
    CHECK(!file_exists(spool) || os_remove_tree(spool) == 0);
    free(spool);
}

void scene_end(void)
{
    stop_node();
    mock_handover_reset();
    mock_services_reset();
    mock_sshd_reset();
    erase_stored_state();
}
