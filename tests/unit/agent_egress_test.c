/* What the node that dials a service makes of somebody's lease: it opens for one device, from one host, for one resource,
 * until it ends. Everything else is refused, with a code and what to do next. */
#include "agent/access/egress_impl.h"
#include "base/clock.h"
#include "lib/fake_cluster.h"

#include <pthread.h>
#include <setjmp.h>
#include <cmocka.h>

struct world {
    struct access a;
    struct member member;
    struct config config;
    struct buf leases;
    struct uuid lease_id;
    struct pki_key *device, *stranger;
    int answer; /* of the last way: 0 or an error */
    uint64_t member_fault;
    char detail[384];
    bool closed, cut_off;
};

static const struct config *config_of(void *data)
{
    return &((struct world *)data)->config;
}

static bool is_cut_off(void *data)
{
    return ((struct world *)data)->cut_off;
}

static int on_send(void *data, struct blob frame)
{
    struct world *w = data;
    struct access_answer m;
    assert_int_equal(msg_decode(&access_answer_desc, MSG_STRICT, frame, &m), 0);
    w->answer = -(int)m.error;
    w->member_fault = m.member_fault;
    (void)snprintf(w->detail, sizeof w->detail, "%.*s", (int)m.detail.len,
                   m.detail.len == 0 ? "" : (const char *)m.detail.data);
    return 0;
}

static void on_close(void *data)
{
    ((struct world *)data)->closed = true;
}

static void set_lease(struct world *w, const struct config_lease *l)
{
    buf_clear(&w->leases);
    w->config.body.leases = (struct mp_list){.count = 0};
    msg_list_add(&config_lease_desc, l, &w->leases, &w->config.body.leases.count);
    w->config.body.leases.raw = buf_blob(&w->leases);
    w->config.body.config_version++;
}

/* --- one thing is different --- */
struct attempt {
    struct uuid from, signed_for, cluster;
    const struct pki_key *key;
    const char *resource;
    struct config_lease lease;
    struct blob new_key; /* which the request has, and the lease gets in the next configuration */
    size_t changed;      /* byte of what the device signed, from 1 */
};

static void nothing(struct world *w, struct attempt *a)
{
    (void)w;
    (void)a;
}
static void by_another_node(struct world *w, struct attempt *a)
{
    (void)w;
    a->from = uuid_new();
}
static void by_another_node_with_a_new_signature(struct world *w, struct attempt *a)
{
    (void)w;
    a->from = a->signed_for = uuid_new();
}
static void by_another_user(struct world *w, struct attempt *a)
{
    a->key = w->stranger;
}
static void after_a_new_login(struct world *w, struct attempt *a)
{
    static uint8_t key[PKI_KEY_BYTES];
    a->key = w->stranger;
    pki_key_public(a->key, key);
    a->new_key = blob_of(key, sizeof key);
}
static void of_another_cluster(struct world *w, struct attempt *a)
{
    (void)w;
    a->cluster = uuid_new();
}
static void for_another_resource(struct world *w, struct attempt *a)
{
    (void)w;
    a->resource = "db2";
}
static void after_its_end(struct world *w, struct attempt *a)
{
    (void)w;
    a->lease.expires_at_ms = clock_wall_ms() - 1;
}
static void revoked(struct world *w, struct attempt *a)
{
    (void)w;
    a->lease.lease_id = uuid_new();
}
static void served_elsewhere(struct world *w, struct attempt *a)
{
    (void)w;
    a->lease.serves = false;
}
static void cut_off(struct world *w, struct attempt *a)
{
    (void)a;
    w->cut_off = true;
}

/* Asks for a stream that was open before; -ERR_CLOSED says that only that stream is missing. */
static int ask(struct world *w, struct attempt *a)
{
    uint8_t signature[PKI_SIG_BYTES];
    struct buf said;
    struct buf request;
    const struct access_link link = {.data = w, .send = on_send, .close = on_close};
    const struct access_ask what = {.cluster_id = a->cluster,
                                    .entry_node_id = a->signed_for,
                                    .session_id = uuid_new(),
                                    .resource = blob_str(a->resource),
                                    .asked_at_ms = clock_wall_ms()};
    buf_init(&said, ACCESS_ASK_MAX);
    buf_init(&request, ACCESS_FRAME_MAX);
    msg_encode(&access_ask_desc, &what, &said);
    pki_sign(a->key, ACCESS_ASK_DOMAIN, buf_blob(&said), signature);
    size_t len = said.len;
    if (a->changed > 0) {
        said.data[a->changed - 1] ^= 0x01;
    }
    msg_encode(&access_request_desc,
               &(struct access_request){.verb = ACCESS_OPEN,
                                        .ask = buf_blob(&said),
                                        .signature = blob_of(signature, sizeof signature),
                                        .device_key = a->new_key,
                                        .stream = 1,
                                        .resume = true,
                                        .lease_id = w->lease_id},
               &request);
    set_lease(w, &a->lease);
    w->closed = false;
    struct way *way = way_open(&w->a, &a->from, buf_blob(&request), &link);
    way_begin(way);
    if (a->new_key.len > 0) {
        a->lease.device_key = a->new_key;
        set_lease(w, &a->lease);
        egress_recheck(&w->a);
    }
    if (!w->closed) { /* it waits for a configuration that has the lease: none comes */
        way->wait_until_ms = 1;
        egress_recheck(&w->a);
    }
    assert_true(w->closed);
    buf_fini(&said);
    buf_fini(&request);
    a->changed = a->changed < len ? a->changed + 1 : 0;
    return w->answer;
}

static void world_init(struct world *w, struct attempt *a)
{
    static uint8_t key[PKI_KEY_BYTES];
    *w = (struct world){.member = {.cluster_id = uuid_new(), .node_id = uuid_new()},
                        .lease_id = uuid_new(),
                        .device = pki_key_generate(),
                        .stranger = pki_key_generate()};
    w->a = (struct access){
        .cfg = {.member = &w->member, .data = w, .config = config_of, .cut_off = is_cut_off},
        .node_id = w->member.node_id,
        .open = 1};
    buf_init(&w->leases, 4096);
    pki_key_public(w->device, key);
    struct uuid entry = uuid_new();
    *a = (struct attempt){.from = entry,
                          .signed_for = entry,
                          .cluster = w->member.cluster_id,
                          .key = w->device,
                          .resource = "db1",
                          .lease = {.lease_id = w->lease_id,
                                    .device_key = blob_of(key, sizeof key),
                                    .entry_node_id = entry,
                                    .resource_id = uuid_new(),
                                    .resource_name = blob_str("db1"),
                                    .protocol = blob_str("postgres"),
                                    .login = blob_str("ops"),
                                    .expires_at_ms = clock_wall_ms() + 1000000,
                                    .serves = true}};
}

static void world_fini(struct world *w)
{
    buf_fini(&w->leases);
    leases_free(&w->a.leases);
    pki_key_free(w->device);
    pki_key_free(w->stranger);
}

static void test_a_lease_opens_nothing_for_anybody_else(void **state)
{
    static const struct {
        const char *name;
        void (*change)(struct world *w, struct attempt *a);
        int rc;
        const char *next;
    } rows[] = {
        {"as it was issued", nothing, -ERR_CLOSED, ""},
        {"another node brings it", by_another_node, -ERR_WRONG_NODE, "`rap ls`"},
        {"another node, signed there", by_another_node_with_a_new_signature, -ERR_WRONG_NODE,
         "`rap ls`"},
        {"another user of the host", by_another_user, -ERR_BAD_SIGNATURE, "`rap ls`"},
        {"the handover to a new login arrives late", after_a_new_login, -ERR_CLOSED, ""},
        {"another cluster", of_another_cluster, -ERR_WRONG_CLUSTER, "`rap status`"},
        {"another resource", for_another_resource, -ERR_NO_GRANT, "`rap ls`"},
        {"after its end", after_its_end, -ERR_LEASE_ENDED, "run the command again"},
        {"revoked", revoked, -ERR_LEASE_ENDED, "run the command again"},
        {"behind another node", served_elsewhere, -ERR_NO_GRANT, "`rap ls`"},
        {"the node is cut off for too long", cut_off, -ERR_DENIED, "`rap doctor`"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct world w;
        struct attempt a;
        world_init(&w, &a);
        rows[i].change(&w, &a);
        int rc = ask(&w, &a);
        if (rc != rows[i].rc || strstr(w.detail, rows[i].next) == NULL) {
            fail_msg("%s: %s, \"%s\"", rows[i].name, err_slug(rc), w.detail);
        }
        /* Another member of a pool is tried only if the refusal concerns this node. */
        assert_int_equal(w.member_fault, w.cut_off ? MEMBER_FAULT_UNABLE : MEMBER_FAULT_NONE);
        world_fini(&w);
    }
}

static void test_a_session_ends_when_its_lease_moves_to_another_entry_node(void **state)
{
    struct world w;
    struct attempt a;
    const struct lease_line *line;
    (void)state;
    world_init(&w, &a);
    const struct session s = {.a = &w.a, .lease_id = w.lease_id, .entry = a.from};
    for (int moves = 0; moves < 2; moves++) {
        set_lease(&w, &a.lease);
        leases_refresh(&w.a.leases, &w.config);
        assert_int_equal(lease_look(&w.a.leases, &w.lease_id, 0, &line), 0);
        assert_int_equal(egress_session_cover(&s, line, 0),
                         moves == 0 ? COVER_APPLIES : COVER_NO_GRANT);
        a.lease.entry_node_id = uuid_new();
    }
    world_fini(&w);
}

static void test_a_shell_waits_for_a_laptop_that_sleeps_and_a_database_does_not(void **state)
{
    struct world w;
    struct attempt a;
    const uint64_t hour_ms = 60 * 60 * 1000;
    (void)state;
    world_init(&w, &a);
    const struct session s = {.a = &w.a, .lease_id = w.lease_id};
    set_lease(&w, &a.lease);
    assert_true(egress_still_waits(&s, ACCESS_WAIT_MS));
    assert_false(egress_still_waits(&s, hour_ms));
    a.lease.protocol = blob_str("ssh");
    set_lease(&w, &a.lease);
    assert_true(egress_still_waits(&s, hour_ms));
    a.lease.expires_at_ms = clock_wall_ms() - 1;
    set_lease(&w, &a.lease);
    assert_false(egress_still_waits(&s, hour_ms));
    world_fini(&w);
}

static void test_what_a_device_signed_counts_as_it_is_or_not_at_all(void **state)
{
    struct world w;
    struct attempt a;
    (void)state;
    world_init(&w, &a);
    a.changed = 1;
    do {
        assert_int_not_equal(ask(&w, &a), -ERR_CLOSED);
    } while (a.changed > 0);
    assert_int_equal(ask(&w, &a), -ERR_CLOSED);
    world_fini(&w);
}

/* --- what the audit will know --- */

static _Atomic unsigned syncs_here, syncs_elsewhere;
static pthread_t loop_thread;

/* In place of the C library's, also for SQLite. */
int fdatasync(int fildes)
{
    (void)fildes;
    if (pthread_equal(pthread_self(), loop_thread)) {
        syncs_here++;
    } else {
        syncs_elsewhere++;
    }
    return 0;
}
int fsync(int fd)
{
    return fdatasync(fd);
}

static int nobody_answers(void *data, struct blob request, access_answered cb, void *cb_data)
{
    (void)data;
    (void)request;
    (void)cb;
    (void)cb_data;
    return -ERR_UNREACHABLE;
}

#define ASKS_MAX 64
static struct {
    access_answered cb;
    void *data;
    uint8_t report[RPC_FRAME_MAX];
    size_t len;
} asks[ASKS_MAX];
static size_t asked, answered;

static int somebody_hears(void *data, struct blob request, access_answered cb, void *cb_data)
{
    (void)data;
    assert_true(asked < ASKS_MAX);
    for (size_t i = 0; i < asked; i++) {
        assert_false(blob_equal(request, blob_of(asks[i].report, asks[i].len)));
    }
    asks[asked].cb = cb;
    asks[asked].data = cb_data;
    asks[asked].len = request.len;
    memcpy(asks[asked++].report, request.data, request.len);
    return 0;
}

static void answer_next(void)
{
    struct buf out;
    buf_init(&out, 1024);
    msg_encode(&access_answer_desc, &(struct access_answer){.error = 0}, &out);
    asks[answered].cb(asks[answered].data, 0, buf_blob(&out));
    answered++;
    buf_fini(&out);
}

static void run_sql(struct access *a, const char *sql)
{
    assert_int_equal(db_run(db_prepare(a->cfg.member->db, sql)), 0);
}

/* Nothing is struck off, and nothing more is taken: each is told once all the same, and what is left when there is room is
 * stored. */
static void tells_each_once_though_the_disk_is_full(struct access *a,
                                                    const struct session_report *like)
{
    a->cfg.ask = somebody_hears;
    a->reports.again_ms = 0;
    run_sql(a, "CREATE TRIGGER full BEFORE DELETE ON access_reports"
               " BEGIN SELECT RAISE(ABORT, 'full'); END");
    run_sql(a, "CREATE TRIGGER more BEFORE INSERT ON access_reports"
               " BEGIN SELECT RAISE(ABORT, 'full'); END");
    uint64_t before = a->reports.count;
    for (int i = 0; i < 3; i++) {
        struct session_report r = *like;
        r.session_id = uuid_new();
        report_session(a, &r);
    }
    assert_int_equal(a->reports.count, before + 3);
    assert_in_range(asked, 2, before); /* at once, but for what belongs to one session */
    while (a->reports.count > 2) {
        answer_next();
    }
    assert_int_equal(asked, before + 2);
    asks[answered].cb(asks[answered].data, -ERR_UNREACHABLE, blob_of(NULL, 0));
    run_sql(a, "DROP TRIGGER full");
    run_sql(a, "DROP TRIGGER more");
    a->reports.write_ms = 0;
    reports_close(a);
    reports_open(a);
    assert_int_equal(a->reports.count, 2);
}

static void test_reports_outlive_the_process_and_the_loop_waits_for_no_disk(void **state)
{
    struct world w;
    struct attempt a;
    struct member *m;
    struct session_report r;
    uv_loop_t loop;
    char *dir = fake_tmpdir();
    (void)state;
    world_init(&w, &a);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(member_create(dir,
                                   &(struct member_settings){.cluster_name = "c",
                                                             .node_name = "n",
                                                             .listen = "127.0.0.1:1",
                                                             .cluster_id = w.member.cluster_id,
                                                             .node_id = w.member.node_id},
                                   &m, NULL),
                     0);
    w.a.cfg.member = m;
    w.a.cfg.loop = &loop;
    w.a.cfg.ask = nobody_answers;
    reports_open(&w.a);
    loop_thread = pthread_self();
    syncs_here = syncs_elsewhere = 0;

    struct session_report refused = {.event = SESSION_REFUSED,
                                     .opened_at_ms = 1,
                                     .egress_node_id = w.member.node_id,
                                     .entry_node_id = a.from,
                                     .lease_id = w.lease_id,
                                     .resource_id = uuid_new(),
                                     .device_key = a.lease.device_key};
    for (int i = 0; i < 20; i++) {
        refused.session_id = uuid_new();
        report_session(&w.a, &refused);
    }
    struct session *s = egress_session_new(&w.a,
                                           &(struct session_is){.id = uuid_new(),
                                                                .entry = a.from,
                                                                .lease_id = w.lease_id,
                                                                .resource_id = uuid_new(),
                                                                .device_key = a.lease.device_key,
                                                                .resource_name = blob_str("db1"),
                                                                .login = blob_str("ops"),
                                                                .opened_at_ms = 1});
    s->reported = true;
    egress_session_report(s, SESSION_OPENED, &r);
    report_session(&w.a, &r);
    s->bytes_in = 7;
    report_marks(&w.a, 1u << 30);
    reports_tick(&w.a, 1u << 30);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(syncs_here <= 1); /* for the head of a new journal */
    assert_int_not_equal(syncs_elsewhere, 0);
    assert_int_equal(w.a.reports.count, 21);

    /* The next process finds that it did not live to report the end. */
    LIST_REMOVE(s, entry_);
    person_leave(s->person);
    free(s);
    reports_open(&w.a);
    assert_int_equal(w.a.reports.count, 22);
    struct db_stmt *st = db_prepare(m->db, "SELECT body FROM access_reports WHERE event = 2");
    assert_int_equal(db_step(st), 1);
    assert_int_equal(msg_decode(&session_report_desc, MSG_STRICT, db_col_blob(st, "body"), &r), 0);
    assert_int_equal(r.bytes_in, 7);
    assert_true(blob_equal(r.reason, blob_str("node_stopped")));
    assert_int_equal(db_step(st), 0);
    db_done(st);
    tells_each_once_though_the_disk_is_full(&w.a, &refused);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    member_free(m);
    assert_int_equal(uv_loop_close(&loop), 0);
    fake_rmdir(dir);
    world_fini(&w);
}

/* An authority that holds requests until the test answers them, and rate-limits one device. */
struct limiting_authority {
    struct {
        access_answered cb;
        void *data;
        bool is_limited;
    } open[ASKS_MAX];
    size_t open_count, refused, accepted;
    uint8_t limited_key[PKI_KEY_BYTES];
    int64_t last_opened_at_ms; /* of the limited device, whose reports must keep their order */
    bool limits;
};

static int ask_limiting(void *data, struct blob request, access_answered cb, void *cb_data)
{
    struct limiting_authority *l = data;
    struct access_request rq;
    struct session_report r;
    assert_int_equal(msg_decode(&access_request_desc, MSG_STRICT, request, &rq), 0);
    assert_int_equal(msg_decode(&session_report_desc, MSG_STRICT, rq.report, &r), 0);
    const bool is_noisy = blob_equal(r.device_key, blob_of(l->limited_key, PKI_KEY_BYTES));
    if (is_noisy && !l->limits) {
        assert_int_equal(r.opened_at_ms, ++l->last_opened_at_ms);
    }
    assert_true(l->open_count < ASKS_MAX);
    l->open[l->open_count].cb = cb;
    l->open[l->open_count].data = cb_data;
    l->open[l->open_count++].is_limited = is_noisy && l->limits;
    return 0;
}

static void answer_all(struct limiting_authority *l)
{
    while (l->open_count > 0) {
        struct buf out;
        const size_t i = --l->open_count;
        const bool is_limited = l->open[i].is_limited;
        l->refused += is_limited;
        l->accepted += !is_limited;
        buf_init(&out, 1024);
        msg_encode(&access_answer_desc, &(struct access_answer){.error = is_limited ? ERR_BUSY : 0},
                   &out);
        l->open[i].cb(l->open[i].data, 0, buf_blob(&out));
        buf_fini(&out);
    }
}

static void test_a_rate_limited_device_does_not_hold_back_the_reports_of_others(void **state)
{
    enum { BACKLOG = 200 };
    static const uint8_t quiet_key[PKI_KEY_BYTES] = {2};
    struct limiting_authority l = {.limited_key = {1}, .limits = true};
    struct member *m;
    uv_loop_t loop;
    char *dir = fake_tmpdir();
    const struct member_settings settings = {.cluster_name = "c",
                                             .node_name = "n",
                                             .listen = "127.0.0.1:1",
                                             .cluster_id = uuid_new(),
                                             .node_id = uuid_new()};
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(member_create(dir, &settings, &m, NULL), 0);
    struct access a = {.cfg = {.member = m, .loop = &loop, .data = &l, .ask = ask_limiting},
                       .open = 1};
    reports_open(&a);
    for (int64_t i = 1; i <= BACKLOG + 3; i++) {
        report_session(&a, &(struct session_report){
                               .session_id = uuid_new(),
                               .event = SESSION_REFUSED,
                               .opened_at_ms = i,
                               .egress_node_id = settings.node_id,
                               .entry_node_id = settings.node_id,
                               .lease_id = uuid_new(),
                               .resource_id = uuid_new(),
                               .device_key = blob_of(i <= BACKLOG ? l.limited_key : quiet_key,
                                                     PKI_KEY_BYTES)});
    }
    answer_all(&l);
    assert_int_equal(l.accepted, 3);
    assert_in_range(l.refused, 1, ASKS_MAX);

    l.limits = false;
    reports_tick(&a, clock_mono_ms() + 60000);
    answer_all(&l);
    assert_int_equal(l.accepted, BACKLOG + 3);
    assert_int_equal(a.reports.count, 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    reports_close(&a);
    member_free(m);
    assert_int_equal(uv_loop_close(&loop), 0);
    fake_rmdir(dir);
}

static void test_only_an_error_about_a_report_drops_it(void **state)
{
    static const struct {
        int rc;
        bool kept;
        bool is_overdue; /* unknown errors have delayed the queue for too long */
    } rows[] = {{-ERR_NO_QUORUM, true, false},     {-ERR_FENCED, true, true},
                {-ERR_NO_SERVICE, true, false},    {-ERR_IO, true, true},
                {-ERR_NUMBER_MAX, false, true},    {-ERR_NUMBER_MAX, true, false},
                {-ERR_NOT_AUTHORITY, true, false}, {-ERR_INVALID, false, false},
                {-ERR_UNSUPPORTED, false, false},  {-ERR_DENIED, false, false}};
    static const uint8_t key[PKI_KEY_BYTES] = {2};
    struct limiting_authority l = {.limits = false};
    struct member *m;
    uv_loop_t loop;
    char *dir = fake_tmpdir();
    const struct member_settings settings = {.cluster_name = "c",
                                             .node_name = "n",
                                             .listen = "127.0.0.1:1",
                                             .cluster_id = uuid_new(),
                                             .node_id = uuid_new()};
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(member_create(dir, &settings, &m, NULL), 0);
    struct access a = {.cfg = {.member = m, .loop = &loop, .data = &l, .ask = ask_limiting},
                       .open = 1};
    reports_open(&a);
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        a.reports.again_ms = 0;
        if (rows[i].is_overdue) {
            a.reports.unknown_until_ms = 1;
        }
        l.accepted = 0;
        report_session(&a, &(struct session_report){.session_id = uuid_new(),
                                                    .event = SESSION_REFUSED,
                                                    .opened_at_ms = 1,
                                                    .egress_node_id = settings.node_id,
                                                    .entry_node_id = settings.node_id,
                                                    .lease_id = uuid_new(),
                                                    .resource_id = uuid_new(),
                                                    .device_key = blob_of(key, sizeof key)});
        assert_int_equal(l.open_count, 1);
        l.open_count = 0;
        l.open[0].cb(l.open[0].data, rows[i].rc, blob_of(NULL, 0));
        reports_tick(&a, clock_mono_ms() + 60000);
        answer_all(&l);
        assert_int_equal(l.accepted, rows[i].kept);
    }
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    reports_close(&a);
    member_free(m);
    assert_int_equal(uv_loop_close(&loop), 0);
    fake_rmdir(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_lease_opens_nothing_for_anybody_else),
        cmocka_unit_test(test_a_session_ends_when_its_lease_moves_to_another_entry_node),
        cmocka_unit_test(test_a_shell_waits_for_a_laptop_that_sleeps_and_a_database_does_not),
        cmocka_unit_test(test_what_a_device_signed_counts_as_it_is_or_not_at_all),
        cmocka_unit_test(test_reports_outlive_the_process_and_the_loop_waits_for_no_disk),
        cmocka_unit_test(test_a_rate_limited_device_does_not_hold_back_the_reports_of_others),
        cmocka_unit_test(test_only_an_error_about_a_report_drops_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
