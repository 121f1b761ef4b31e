/* The command line from end to end: cli_main against the real HTTP server with canned answers. */
#include "lib/cli_fixture.h"

#include "admin/cli/client.h"
#include "json/json.h"
#include "base/clock.h"
#include "base/text.h"
#include "pki/pki.h"
#include "wire/token.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/un.h>

#define FP "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"

#define STATUS                                                                                     \
    "{\"node_name\":\"a1\",\"cluster_name\":\"demo\",\"membership_status\":\"active\","                 \
    "\"ready\":true,\"quorum\":true,\"connected\":true,\"roles\":[\"core\",\"relay\"],"

/* People read the answer, what differs from normal and the next command; programs and --wide get all of it. */
static void test_status_says_how_the_host_is(void **state)
{
    (void)state;
    fake_admin_rule(fake, "status.show", 0,
                    STATUS "\"raft_role\":\"leader\",\"seen\":3,\"voters\":3,\"needed\":2}", 3);
    assert_int_equal(rap("status"), 0);
    contains(o.out, "a1 is healthy: an authority of cluster demo (leader)\n");
    contains(o.out, "3 of 3 authorities are in contact, 2 required");
    contains(o.out, "rap cluster show");
    assert_null(strstr(o.out, "relay"));
    assert_string_equal(o.err, "");
    assert_int_equal(rap("status --wide"), 0);
    contains(o.out, "roles              core,relay\n");
    assert_int_equal(rap("status -o json"), 0);
    contains(o.out,
             "  \"roles\": [\n    \"core\",\n    \"relay\"\n  ],\n  \"raft_role\": \"leader\",\n");
    assert_int_equal(rap("--data-dir /nowhere status"), CLI_UNREACHABLE);
    contains(o.err, "/nowhere contains no node");
    contains(o.err, "rap join");
}

static void test_status_of_a_host_that_is_cut_off_says_what_still_works(void **state)
{
    (void)state;
    fake_admin_rule(
        fake, "status.show", 0,
        "{\"node_name\":\"n3\",\"cluster_name\":\"demo\",\"membership_status\":\"active\","
        "\"ready\":true,\"connected\":false,\"cut_off\":true,"
        "\"faults\":[{\"kind\":\"partition\",\"why\":\"site line down\"}]}",
        0);
    assert_int_equal(rap("status"), 0);
    contains(o.out, "n3 is degraded: no authority of cluster demo is reachable");
    contains(o.out, "resources that were already granted");
    contains(o.out, "injected partition \"site line down\"");
    contains(o.out, "rap doctor");
}

static void test_documents_within_documents_are_flattened(void **state)
{
    (void)state;
    fake_admin_rule(fake, "node.show", 0, "{\"id\":\"a\",\"node\":{\"b\":1,\"c\":{\"d\":2}}}", 0);
    assert_int_equal(rap("node show a --wide"), 0);
    assert_string_equal(o.out, "id      a\nnode.b  1\nnode.c  {\"d\":2}\n");
}

static void test_status_check_says_degraded(void **state)
{
    (void)state;
    fake_admin_rule(fake, "status.show", 0, "{\"ready\":true}", 1);
    fake_admin_rule(fake, "status.show", 0, "{\"ready\":false,\"quorum\":true}", 1);
    fake_admin_rule(fake, "status.show", 0, "{\"quorum\":false}", 1);
    assert_int_equal(rap("status --check"), 0);
    assert_int_equal(rap("status --check"), CLI_DEGRADED);
    assert_int_equal(rap("status --check"), CLI_DEGRADED);
    assert_int_equal(rap("status --check --data-dir /nowhere"), CLI_UNREACHABLE);
}

static void test_list_renders_a_table(void **state)
{
    (void)state;
    fake_admin_rule(
        fake, "role.list", 0,
        "{\"items\":[{\"node_id\":\"a\",\"role\":\"relay-node\",\"organization_id\":null,"
        "\"status\":\"active\",\"assigned_by_user_id\":\"uid:0\",\"assigned_at\":null},"
        "{\"node_id\":\"bbbb\",\"role\":\"x\\u001b[31m\",\"organization_id\":\"o\","
        "\"status\":\"active\",\"assigned_by_user_id\":\"uid:0\",\"assigned_at\":null}],"
        "\"next_cursor\":null}",
        0);
    assert_int_equal(rap("node role list --node n"), 0);
    assert_string_equal(o.out, "NODE  ROLE        STATE  ORGANIZATION  ASSIGNED BY  ASSIGNED\n"
                               "a     relay-node  -      -             uid:0        -\n"
                               "bbbb  x?[31m      -      o             uid:0        -\n");
    call_is(0, "role.list {\"node\":\"n\",\"limit\":500}");
}

/* The end of an id is enough to type, and differs where beginnings do not. */
static void test_tables_begin_with_names_and_end_with_short_ids(void **state)
{
    (void)state;
    fake_admin_rule(fake, "group.list", 0,
                    "{\"items\":[{\"id\":\"" NODE_ID "\",\"name\":\"berlin\",\"parent_name\":null,"
                    "\"kind\":\"site\",\"nodes_count\":3}],\"next_cursor\":null}",
                    0);
    assert_int_equal(rap("group list"), 0);
    assert_string_equal(o.out, "NAME    PARENT  KIND  NODES  ID\n"
                               "berlin  -       site  3      0000000a\n");
    assert_int_equal(rap("group list --wide"), 0);
    contains(o.out, NODE_ID);
}

static void test_audit_list_ends_with_the_last_event_and_names_who_it_was(void **state)
{
    (void)state;
    fake_admin_rule(
        fake, "audit.list", 0,
        "{\"items\":[{\"event_type\":\"node_revoked\",\"actor_kind\":\"admin\","
        "\"actor_id\":\"uid:0\",\"actor_host\":\"a2\",\"subject_type\":\"node\","
        "\"subject_id\":\"" NODE_ID "\",\"subject_name\":\"web-01\"},"
        "{\"event_type\":\"token_created\",\"actor_kind\":\"admin\","
        "\"actor_id\":\"uid:7777\",\"actor_host\":\"a3\",\"subject_type\":\"join_token\","
        "\"subject_id\":\"" NODE_ID "\"}],\"next_cursor\":\"8\",\"scanned_to\":9}",
        0);
    assert_int_equal(rap("audit list --limit 2"), 0);
    assert_string_equal(o.out, "TIME  EVENT          BY           OBJECT      NAME\n"
                               "-     token_created  uid 7777@a3  join_token  0000000a\n"
                               "-     node_revoked   root@a2      node        web-01\n"
                               "\nolder: add --newest --cursor 8\n");
    call_is(0, "audit.list {\"limit\":2,\"order\":\"newest\",\"names\":\"true\"}");
}

#define TWIN(seq, text)                                                                            \
    "{\"event_type\":\"service_refused\",\"subject_type\":\"node\",\"subject_id\":\"" NODE_ID        \
    "\",\"subject_name\":\"web-01\",\"details\":{\"error\":\"conflict\",\"seq\":" seq                 \
    ",\"detail\":\"" text "\"}}"

static void test_audit_list_says_once_why_something_was_refused(void **state)
{
    (void)state;
    const char *rows = "{\"items\":[" TWIN("9", "two hosts, join anew") "," TWIN(
        "8", "two hosts, join anew") "," TWIN("7",
                                              "a \\u001b[31mword") ",{\"event_type\":\"token_"
                                                                   "created\",\"details\":{}}],"
                                                                   "\"next_cursor\":null}";
    fake_admin_rule(fake, "audit.list", 0, rows, 2);
    assert_int_equal(rap("audit list"), 0);
    contains(o.out, "\n\nservice_refused web-01: two hosts, join anew\n"
                    "service_refused web-01: a ?[31mword\n");
    assert_string_equal(o.err, "");
    assert_int_equal(rap("audit list --wide"), 0);
    contains(o.out, "two hosts, join anew");
    assert_string_equal(o.err, "");
}

static void test_audit_list_names_who_asked_from_afar_however_much_there_is_to_say(void **state)
{
    (void)state;
    char *rows = xasprintf(
        "{\"items\":[{\"event_type\":\"cluster_updated\",\"actor_id\":\"user:ops\","
        "\"details\":{\"metadata\":\"%05000d\",\"by\":{\"device\":\"laptop\","
        "\"address\":\"192.0.2.9\"}}}],\"next_cursor\":null}",
        0);
    fake_admin_rule(fake, "audit.list", 0, rows, 1);
    free(rows);
    assert_int_equal(rap("audit list"), 0);
    contains(o.out, "ops (laptop, 192.0.2.9)");
}

static void test_audit_list_for_scripts_begins_where_it_did(void **state)
{
    (void)state;
    fake_admin_rule(fake, "audit.list", 0, "{\"items\":[],\"next_cursor\":null}", 0);
    assert_int_equal(rap("audit list -o json"), 0);
    call_is(0, "audit.list {\"names\":\"true\"}");
    assert_int_equal(rap("audit list --cursor 5"), 0);
    call_is(1, "audit.list {\"cursor\":\"5\",\"names\":\"true\"}");
    assert_int_equal(rap("audit list --newest -o json"), 0);
    call_is(2, "audit.list {\"order\":\"newest\",\"names\":\"true\"}");
}

/* A search of the archive returns after some seconds, with what it has found by then. */
static void test_audit_list_continues_after_an_empty_page(void **state)
{
    (void)state;
    fake_admin_rule(fake, "audit.list", 0, "{\"items\":[],\"next_cursor\":\"9\",\"scanned_to\":90}",
                    1);
    fake_admin_rule(fake, "audit.list", 0,
                    "{\"items\":[{\"event_type\":\"ssh_login_denied\",\"user\":\"bob\",\"account\":"
                    "\"\\u001b[2Jroot\"}],\"next_cursor\":null,\"scanned_to\":91}",
                    1);
    assert_int_equal(rap("audit list --user bob"), 0);
    contains(o.out, "bob   ?[2Jroot");
    call_is(
        1,
        "audit.list {\"user\":\"bob\",\"cursor\":\"9\",\"order\":\"newest\",\"names\":\"true\"}");
}

/* A shell expands what it is given: words that are no names never get there. */
static void test_names_are_completed_from_the_cluster(void **state)
{
    (void)state;
    fake_admin_rule(fake, "node.list", 0,
                    "{\"items\":[{\"name\":\"web-01\"},{\"name\":\"$(reboot)\"}],"
                    "\"next_cursor\":\"c\"}",
                    1);
    fake_admin_rule(fake, "node.list", 0, "{\"items\":[{\"name\":\"db\"}],\"next_cursor\":null}",
                    1);
    assert_int_equal(rap("completion values node show"), 0);
    assert_string_equal(o.out, "web-01\ndb\n");
    assert_string_equal(o.err, "");
}

static void test_names_are_completed_from_the_context_that_was_typed(void **state)
{
    (void)state;
    fake_admin_rule(fake, "node.list", 0, "{\"items\":[{\"name\":\"db\"}],\"next_cursor\":null}",
                    1);
    assert_int_equal(setenv("RAP_CONTEXT", "gone", 1), 0);
    assert_int_equal(rap("completion values --context local node show"), 0);
    assert_int_equal(unsetenv("RAP_CONTEXT"), 0);
    assert_string_equal(o.out, "db\n");
}

static void test_list_follows_its_pages(void **state)
{
    (void)state;
    fake_admin_rule(fake, "node.list", 0, "{\"items\":[{\"id\":\"a\"}],\"next_cursor\":\"c 1\"}",
                    1);
    fake_admin_rule(fake, "node.list", 0, "{\"items\":[{\"id\":\"b\"}],\"next_cursor\":null}", 1);
    fake_admin_rule(fake, "node.list", 0, "{\"items\":[{\"id\":\"a\"}],\"next_cursor\":\"c1\"}", 1);
    assert_int_equal(rap("node list -o json"), 0);
    assert_string_equal(o.out, "{\n  \"items\": [\n    {\n      \"id\": \"a\"\n    },\n    {\n"
                               "      \"id\": \"b\"\n    }\n  ],\n  \"next_cursor\": null\n}\n");
    call_is(0, "node.list {\"limit\":500}");
    call_is(1, "node.list {\"limit\":500,\"cursor\":\"c 1\"}");
    /* One page when asked for one. */
    assert_int_equal(rap("node list --limit 1"), 0);
    contains(o.out, "--cursor c1");
    call_is(2, "node.list {\"limit\":1}");
}

static void test_list_with_a_cursor_that_stands_still_ends(void **state)
{
    (void)state;
    fake_admin_rule(fake, "node.list", 0, "{\"items\":[{\"id\":\"a\"}],\"next_cursor\":\"c\"}", 0);
    assert_int_equal(rap("node list"), CLI_FAILED);
}

static void test_empty_list_says_what_to_do(void **state)
{
    (void)state;
    fake_admin_rule(fake, "token.list", 0, "{\"items\":[],\"next_cursor\":null}", 0);
    assert_int_equal(rap("token list"), 0);
    assert_string_equal(o.out, "");
    contains(o.err, "rap token create");
}

static void test_reads_pass_stale_on(void **state)
{
    (void)state;
    fake_admin_rule(fake, "node.show", 0, "{\"id\":\"a\"}", 0);
    assert_int_equal(rap("node show web-1 --stale"), 0);
    call_is(0, "node.show {\"id\":\"web-1\"} stale");
}

/* The raw token is made here; only its hash goes to the cluster. */
static void test_token_create_keeps_the_secret_here(void **state)
{
    char answer[512], call[2048], hash[65];
    struct join_token t;
    uint8_t digest[32];
    struct errmsg em = ERRMSG_INIT;
    (void)state;
    (void)snprintf(answer, sizeof answer,
                   "{\"id\":\"t1\",\"cluster_id\":\"%s\",\"root_fingerprint\":\"%s\","
                   "\"addresses\":\"a:1,b:2\",\"max_uses\":5,\"authority_set_pin\":\"2.9.%s\"}",
                   CLUSTER_ID, FP, FP);
    fake_admin_rule(fake, "token.create", 0, answer, 0);
    assert_int_equal(
        rap("token create --ttl 2h --uses 5 --role relay-node --role core --print-join "
            "-o json"),
        0);
    struct buf doc;
    char text[TOKEN_TEXT_MAX];
    buf_init(&doc, 1 << 16);
    assert_int_equal(json_to_doc(blob_str(o.out), &doc, &em), 0);
    mp_find_str(buf_blob(&doc), "token", text, sizeof text);
    assert_int_equal(mp_find_int(buf_blob(&doc), "max_uses"), 5);
    buf_fini(&doc);
    assert_int_equal(token_parse(text, strlen(text), &t, &em), 0);
    assert_string_equal(t.addresses, "a:1,b:2");
    assert_int_equal(t.pin.epoch, 2);
    assert_int_equal(t.pin.seq, 9);
    pki_sha256(blob_of(t.secret, 32), digest);
    hex_encode(digest, 32, hash);
    fake_admin_call(fake, 0, call, sizeof call);
    contains(call,
             "token.create {\"ttl_ms\":7200000,\"uses\":5,\"roles\":[\"relay-node\",\"core\"],"
             "\"secret_hash\":\"");
    contains(call, hash);
    contains(o.out, "sudo rap join rapj1_");
    assert_null(strstr(o.err, text));
}

/* The first answer was lost with the leader; the repeated request gets the token's row only. */
static void test_token_create_completes_a_replayed_answer(void **state)
{
    struct join_token t;
    struct errmsg em = ERRMSG_INIT;
    struct buf doc;
    char text[TOKEN_TEXT_MAX];
    (void)state;
    fake_admin_rule(fake, "token.create", -ERR_OUTCOME_UNKNOWN, "{\"detail\":\"lost\"}", 1);
    fake_admin_rule(fake, "token.create", 0, "{\"id\":\"t1\",\"cluster_id\":\"" CLUSTER_ID "\"}",
                    1);
    fake_admin_rule(fake, "cluster.show", 0, "{\"id\":\"" CLUSTER_ID "\",\"root_id\":\"" FP "\"}",
                    1);
    fake_admin_rule(fake, "trust.show", 0, "{\"authority_set_pin\":\"1.4." FP "\"}", 1);
    fake_admin_rule(fake, "authority.list", 0,
                    "{\"items\":[{\"address\":\"a:1\",\"status\":\"voter\"},"
                    "{\"address\":\"b:2\",\"status\":\"removed\"},"
                    "{\"address\":\"c:3\",\"status\":\"voter\"}]}",
                    1);
    assert_int_equal(rap("token create -o json"), 0);
    buf_init(&doc, 1 << 16);
    assert_int_equal(json_to_doc(blob_str(o.out), &doc, &em), 0);
    mp_find_str(buf_blob(&doc), "token", text, sizeof text);
    buf_fini(&doc);
    assert_int_equal(token_parse(text, strlen(text), &t, &em), 0);
    assert_string_equal(t.addresses, "a:1,c:3");
    assert_int_equal(t.pin.seq, 4);
}

static void test_approve_sends_the_whole_fingerprint(void **state)
{
    (void)state;
    fake_admin_rule(fake, "request.show", 0,
                    "{\"id\":\"r-full\",\"node_fingerprint\":\"" FP "\",\"status\":\"pending\"}",
                    0);
    fake_admin_rule(fake, "request.approve", 0, "{\"id\":\"r-full\",\"status\":\"approved\"}", 0);
    assert_int_equal(rap("node approve r --fingerprint 0011223344556677"), 0);
    call_is(0, "request.show {\"id\":\"r\"}");
    call_is(1, "request.approve {\"id\":\"r-full\",\"fingerprint\":\"" FP "\"}");
    assert_int_equal(rap("node approve r --fingerprint " FP " --dry-run"), 0);
    call_is(3, "request.approve {\"id\":\"r-full\",\"fingerprint\":\"" FP "\"} dry_run");
    contains(o.err, "nothing was changed");
}

static void test_approve_refuses_another_fingerprint(void **state)
{
    (void)state;
    fake_admin_rule(fake, "request.show", 0, "{\"id\":\"r\",\"node_fingerprint\":\"" FP "\"}", 0);
    assert_int_equal(rap("node approve r --fingerprint 0011223344556678 -o json"), CLI_CONFLICT);
    contains(o.err, "\"code\": \"fingerprint_mismatch\"");
    assert_int_equal(fake_admin_calls(fake), 1);
    assert_int_equal(rap("node approve r --fingerprint 0011"), CLI_USAGE);
    assert_int_equal(rap("node approve r"), CLI_USAGE);
    assert_int_equal(fake_admin_calls(fake), 1);
}

/* S4: a repeated mutation carries the same id, so it counts once. */
static void test_retry_uses_the_same_key(void **state)
{
    (void)state;
    fake_admin_rule(fake, "role.assign", -ERR_NOT_LEADER, "{\"detail\":\"election\"}", 1);
    fake_admin_rule(fake, "role.assign", -ERR_OUTCOME_UNKNOWN, "{\"detail\":\"lost\"}", 1);
    fake_admin_rule(fake, "role.assign", -ERR_BUSY, NULL, 1);
    fake_admin_rule(fake, "role.assign", 0, "{\"id\":\"x\"}", 1);
    assert_int_equal(rap("node role add n relay-node"), 0);
    assert_int_equal(fake_admin_calls(fake), 4);
    call_is(3, "role.assign {\"id\":\"n\",\"role\":\"relay-node\"}");
    struct uuid first = fake_admin_request_id(fake, 0);
    assert_false(uuid_is_nil(&first));
    for (size_t i = 1; i < 4; i++) {
        struct uuid again = fake_admin_request_id(fake, i);
        assert_true(uuid_equal(&first, &again));
    }
    contains(o.err, "retrying");
}

static void test_the_last_retry_has_time_for_an_answer(void **state)
{
    (void)state;
    fake_admin_rule(fake, "role.assign", -ERR_MIRROR_UNAVAILABLE, "{\"detail\":\"behind\"}", 0);
    assert_int_equal(rap("node role add n relay-node --timeout 3s"), CLI_UNREACHABLE);
    const size_t calls = fake_admin_calls(fake);
    assert_true(calls > 1);
    assert_int_equal(fake_admin_timeout_ms(fake, calls - 1), 2000);
}

static void test_refusals_are_not_repeated(void **state)
{
    static const struct {
        int rc;
        int code;
    } cases[] = {
        {-ERR_NOT_FOUND, CLI_NOT_FOUND}, {-ERR_DENIED, CLI_DENIED},
        {-ERR_NAME_TAKEN, CLI_CONFLICT}, {-ERR_INVALID, CLI_USAGE},
        {-ERR_FENCED, CLI_CONFLICT},     {-ERR_CORRUPT, CLI_FAILED},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        fake_admin_rule(fake, "node.rename", cases[i].rc, "{\"detail\":\"because\"}", 1);
        assert_int_equal(rap("node set a --name b"), cases[i].code);
        assert_int_equal(fake_admin_calls(fake), i + 1);
        contains(o.err, "because");
        contains(o.err, err_slug(cases[i].rc));
        contains(o.err, "next: ");
    }
}

/* Some of it is a provider's, or a service's. */
static void test_a_refusal_does_not_drive_the_terminal(void **state)
{
    (void)state;
    fake_admin_rule(fake, "node.rename", -ERR_DENIED,
                    "{\"detail\":\"no\\u001b]0;x\\u0007\\u009b2J, J\u00fcrgen\"}", 1);
    assert_int_equal(rap("node set a --name b"), CLI_DENIED);
    contains(o.err, "no?]0;x??2J, J\u00fcrgen");
}

static void test_no_quorum_is_reported_soon(void **state)
{
    (void)state;
    fake_admin_rule(fake, "node.rename", -ERR_NO_QUORUM,
                    "{\"detail\":\"no majority\",\"outcome\":\"none\",\"seen\":1,\"needed\":2,"
                    "\"epoch\":1,\"term\":8}",
                    0);
    uint64_t start = clock_mono_ns();
    assert_int_equal(rap("node set a --name b"), CLI_UNREACHABLE);
    assert_true(clock_mono_ns() - start < 10000000000u); /* not the 60 s of --timeout */
    contains(o.err, "seen 1, needed 2, epoch 1, term 8");
    assert_int_equal(rap("node set a --name b -o json --timeout 1ms"), CLI_UNREACHABLE);
    contains(o.err, "\"needed\": 2");
}

static void test_again_rules(void **state)
{
    struct buf none, unknown;
    struct errmsg em = ERRMSG_INIT;
    (void)state;
    buf_init(&none, 100);
    buf_init(&unknown, 100);
    assert_int_equal(json_to_doc(blob_str("{\"outcome\":\"none\"}"), &none, &em), 0);
    assert_int_equal(json_to_doc(blob_str("{\"outcome\":\"unknown\"}"), &unknown, &em), 0);

    const struct {
        int rc;
        struct blob problem;
        bool contacted;
        int64_t since, timeout;
        bool again;
    } cases[] = {
        {-ERR_NO_QUORUM, buf_blob(&none), true, 2900, 60000, true},
        {-ERR_NO_QUORUM, buf_blob(&none), true, 3000, 60000, false},
        {-ERR_NO_QUORUM, buf_blob(&unknown), true, 3000, 60000, true},
        {-ERR_NOT_LEADER, buf_blob(&none), true, 59999, 60000, true},
        {-ERR_NOT_LEADER, buf_blob(&none), true, 60000, 60000, false},
        {-ERR_UNREACHABLE, blob_of(NULL, 0), false, 0, 60000, false},
        {-ERR_UNREACHABLE, blob_of(NULL, 0), true, 0, 60000, true},
        {-ERR_CLOSED, blob_of(NULL, 0), false, 0, 60000, true},
        {-ERR_NOT_FOUND, buf_blob(&none), true, 0, 60000, false},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        if (client_again(cases[i].rc, cases[i].problem, cases[i].contacted, cases[i].since,
                         cases[i].timeout) != cases[i].again) {
            fail_msg("case %zu", i);
        }
    }
    buf_fini(&none);
    buf_fini(&unknown);
}

static void test_dangerous_acts_show_their_effect_and_ask(void **state)
{
    (void)state;
    fake_admin_rule(fake, "node.show", 0,
                    "{\"id\":\"" NODE_ID "\",\"name\":\"web-1\",\"fingerprint\":\"" FP "\","
                    "\"identity_state\":\"active\",\"roles\":[\"relay-node\"]}",
                    0);
    fake_admin_rule(fake, "node.revoke", 0, "{\"id\":\"" NODE_ID "\"}", 0);
    fake_admin_rule(fake, "node.remove", 0, "{\"id\":\"" NODE_ID "\"}", 0);
    /* Nobody can be asked here: a usage error, and nothing was sent. */
    assert_int_equal(rap("node revoke web-1 --reason lost"), CLI_USAGE);
    contains(o.err, "web-1");
    contains(o.err, "relay-node");
    contains(o.err, "--yes");
    assert_int_equal(fake_admin_calls(fake), 1);
    assert_int_equal(rap("node revoke web-1 --reason lost --yes"), 0);
    call_is(2, "node.revoke {\"id\":\"" NODE_ID "\",\"reason\":\"lost\"}");
    assert_int_equal(rap("node remove web-1 --yes"), 0);
    call_is(4, "node.remove {\"id\":\"" NODE_ID "\"}");
    assert_int_equal(rap("authority transfer"), CLI_USAGE);
    assert_int_equal(rap("authority transfer --dry-run"), 0);
    assert_int_equal(fake_admin_calls(fake), 5);
}

static void test_merge_signs_nothing_for_a_cluster_it_does_not_know(void **state)
{
    (void)state;
    fake_admin_rule(fake, "divergence.list", 0,
                    "{\"items\":[{\"node_id\":\"" NODE_ID "\",\"node_name\":\"auth-2\","
                    "\"epoch\":2,\"rows_total\":1}],\"next_cursor\":null}",
                    0);
    fake_admin_rule(fake, "status.show", 0, "{\"cluster_id\":\"\"}", 0);
    assert_int_not_equal(rap("partition merge auth-2 --yes"), CLI_OK);
    contains(o.err, "status has no cluster id");
    assert_int_equal(fake_admin_calls(fake), 2); /* the two questions, no mutation */
}

static void test_audit_export_writes_every_page_as_lines(void **state)
{
    (void)state;
    fake_admin_rule(fake, "audit.list", 0,
                    "{\"items\":[{\"seq\":1,\"details\":{\"a\":1.5}},{\"seq\":2}],"
                    "\"next_cursor\":\"2\"}",
                    1);
    fake_admin_rule(fake, "audit.list", 0, "{\"items\":[{\"seq\":3}],\"next_cursor\":null}", 1);
    assert_int_equal(rap("audit export"), 0);
    assert_string_equal(o.out, "{\"seq\":1,\"details\":{\"a\":1.5}}\n{\"seq\":2}\n{\"seq\":3}\n");
    call_is(1, "audit.list {\"limit\":500,\"cursor\":\"2\"}");
}

static void test_audit_verify_fails_on_a_broken_chain(void **state)
{
    (void)state;
    fake_admin_rule(fake, "audit.verify", 0, "{\"rows\":3,\"ok\":false}", 1);
    fake_admin_rule(fake, "audit.verify", 0, "{\"rows\":3,\"ok\":true}", 1);
    assert_int_equal(rap("audit verify"), CLI_FAILED);
    assert_int_equal(rap("audit verify"), 0);
}

static void test_every_other_command_reaches_its_method(void **state)
{
    static const struct {
        const char *words, *method, *call;
    } cases[] = {
        {"token revoke t", "token.revoke", "token.revoke {\"id\":\"t\"}"},
        {"node pending", "request.list", "request.list {\"status\":\"pending\",\"limit\":500}"},
        {"node pending r/1", "request.show", "request.show {\"id\":\"r/1\"}"},
        {"node reject r --reason no", "request.reject",
         "request.reject {\"id\":\"r\",\"reason\":\"no\"}"},
        {"node set a --name b", "node.rename", "node.rename {\"id\":\"a\",\"name\":\"b\"}"},
        {"authority list", "authority.list", "authority.list {}"},
        {"authority transfer b --yes", "authority.transfer", "authority.transfer {\"id\":\"b\"}"},
        {"node role remove n r --org o", "role.unassign",
         "role.unassign {\"id\":\"n\",\"role\":\"r\",\"organization_id\":\"o\"}"},
        {"audit list --event-type t --subject s --limit 5", "audit.list",
         "audit.list {\"event_type\":\"t\",\"subject_id\":\"s\",\"limit\":5,\"order\":\"newest\","
         "\"names\":\"true\"}"},
        {"config show", "config.show", "config.show {}"},
        {"config verify", "config.verify", "config.verify {}"},
        {"fabric sessions", "fabric.sessions", "fabric.sessions {}"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        fake_admin_rule(fake, cases[i].method, 0, "{\"items\":[]}", 1);
        assert_int_equal(rap(cases[i].words), 0);
        call_is(i, cases[i].call);
    }
}

/* What the cluster has in its lists is no help then. */
static void test_a_missing_file_is_told_from_a_missing_thing(void **state)
{
    static const char *const commands[] = {"fault check /nowhere/h.jsonl",
                                           "fault run /nowhere/s.yaml",
                                           "audit verify --file /nowhere/a.jsonl"};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        assert_int_equal(rap(commands[i]), CLI_NOT_FOUND);
        contains(o.err, "no such file: /nowhere/");
        contains(o.err, "check the file name");
        assert_null(strstr(o.err, "rap node list"));
    }
}

static void test_output_that_cannot_be_written_is_a_failure(void **state)
{
    char *argv[] = {(char *)(uintptr_t)"rap", (char *)(uintptr_t)"version", NULL};
    FILE *full = fopen("/dev/full", "w");
    FILE *null = fopen("/dev/null", "r+");
    (void)state;
    assert_non_null(full);
    assert_int_equal(cli_main_on(2, argv, NULL, null, full, null), CLI_FAILED);
    fclose(full);
    fclose(null);
}

/* More wait at the socket than its queue holds: the daemon is there, and busy. */
static void test_a_crowd_at_the_socket_is_no_missing_daemon(void **state)
{
    struct sockaddr_un sa = {.sun_family = AF_UNIX};
    char dir[] = "/tmp/rap-crowd-XXXXXX";
    char words[128];
    int waiting[8];
    size_t n = 0;
    (void)state;
    assert_non_null(mkdtemp(dir));
    (void)snprintf(sa.sun_path, sizeof sa.sun_path, "%s/rap.sock", dir);
    int server = socket(AF_UNIX, SOCK_STREAM, 0);
    assert_int_equal(bind(server, (struct sockaddr *)&sa, sizeof sa), 0);
    assert_int_equal(listen(server, 0), 0);
    do {
        assert_true(n < ARRAY_SIZE(waiting));
        waiting[n] = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    } while (connect(waiting[n++], (struct sockaddr *)&sa, sizeof sa) == 0);
    assert_int_equal(errno, EAGAIN);
    (void)snprintf(words, sizeof words, "status --timeout 1s --data-dir %s", dir);
    struct cli_outcome r = run_cli(NULL, NULL, words);
    assert_int_equal(r.code, CLI_TIMED_OUT);
    assert_non_null(strstr(r.err, "the daemon did not respond"));
    run_cli_free(&r);
    while (n > 0) {
        close(waiting[--n]);
    }
    close(server);
    unlink(sa.sun_path);
    assert_int_equal(rmdir(dir), 0);
}

static void test_the_way_on_is_a_command_that_there_is(void **state)
{
    (void)state;
    fake_admin_rule(fake, "status.show", -ERR_EXPIRED, NULL, 0);
    (void)rap("status");
    contains(o.err, "next: ");
    assert_null(strstr(o.err, "status list"));
}

/* The data directory of these tests has no authority certificate, so the host counts as an ordinary node. */
static void test_advice_on_an_ordinary_node_needs_no_local_authority(void **state)
{
    (void)state;
    fake_admin_rule(fake, "status.show", -ERR_DENIED, NULL, 1);
    fake_admin_rule(fake, "status.show", -ERR_CONFLICT, NULL, 1);
    fake_admin_rule(fake, "status.show", -ERR_NOT_FOUND, NULL, 1);
    assert_int_equal(rap("status"), CLI_DENIED);
    contains(o.err, "next: ask an administrator");
    assert_int_equal(rap("status"), CLI_CONFLICT);
    assert_null(strstr(o.err, "rap cluster show"));
    assert_int_equal(rap("status"), CLI_NOT_FOUND);
    contains(o.err, "`rap node list` on an authority");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLI_TEST(test_status_says_how_the_host_is),
        CLI_TEST(test_advice_on_an_ordinary_node_needs_no_local_authority),
        CLI_TEST(test_status_of_a_host_that_is_cut_off_says_what_still_works),
        CLI_TEST(test_a_crowd_at_the_socket_is_no_missing_daemon),
        CLI_TEST(test_documents_within_documents_are_flattened),
        CLI_TEST(test_status_check_says_degraded),
        CLI_TEST(test_the_way_on_is_a_command_that_there_is),
        CLI_TEST(test_list_renders_a_table),
        CLI_TEST(test_tables_begin_with_names_and_end_with_short_ids),
        CLI_TEST(test_audit_list_ends_with_the_last_event_and_names_who_it_was),
        CLI_TEST(test_audit_list_says_once_why_something_was_refused),
        CLI_TEST(test_audit_list_names_who_asked_from_afar_however_much_there_is_to_say),
        CLI_TEST(test_audit_list_for_scripts_begins_where_it_did),
        CLI_TEST(test_audit_list_continues_after_an_empty_page),
        CLI_TEST(test_names_are_completed_from_the_cluster),
        CLI_TEST(test_names_are_completed_from_the_context_that_was_typed),
        CLI_TEST(test_list_follows_its_pages),
        CLI_TEST(test_list_with_a_cursor_that_stands_still_ends),
        CLI_TEST(test_empty_list_says_what_to_do),
        CLI_TEST(test_reads_pass_stale_on),
        CLI_TEST(test_token_create_keeps_the_secret_here),
        CLI_TEST(test_token_create_completes_a_replayed_answer),
        CLI_TEST(test_approve_sends_the_whole_fingerprint),
        CLI_TEST(test_approve_refuses_another_fingerprint),
        CLI_TEST(test_retry_uses_the_same_key),
        CLI_TEST(test_the_last_retry_has_time_for_an_answer),
        CLI_TEST(test_refusals_are_not_repeated),
        CLI_TEST(test_a_refusal_does_not_drive_the_terminal),
        CLI_TEST(test_no_quorum_is_reported_soon),
        cmocka_unit_test(test_again_rules),
        CLI_TEST(test_dangerous_acts_show_their_effect_and_ask),
        CLI_TEST(test_merge_signs_nothing_for_a_cluster_it_does_not_know),
        CLI_TEST(test_audit_export_writes_every_page_as_lines),
        CLI_TEST(test_audit_verify_fails_on_a_broken_chain),
        CLI_TEST(test_every_other_command_reaches_its_method),
        CLI_TEST(test_a_missing_file_is_told_from_a_missing_thing),
        cmocka_unit_test(test_output_that_cannot_be_written_is_a_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
