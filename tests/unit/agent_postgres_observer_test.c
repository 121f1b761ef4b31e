/* The record of a PostgreSQL connection. The messages follow "Message Formats" in PostgreSQL's manual. */
#include "agent/credential_injection/sign_in.h"
#include "agent/observer/postgres.h"
#include "base/rng.h"
#include "lib/transcript_log.h"

#include <setjmp.h>
#include <cmocka.h>

struct message {
    enum { END, CLIENT, SERVER } from;
    char type; /* 0: the body has no head */
    const char *body;
    size_t len;
};
#define C(type, body) {CLIENT, type, body, sizeof body - 1}
#define S(type, body) {SERVER, type, body, sizeof body - 1}
#define QUERY(text) C('Q', text "\0")
#define PARSE(name, text) C('P', name "\0" text "\0\0\0")
#define BIND(portal, statement) C('B', portal "\0" statement "\0\0\0\0\0\0\0")
#define EXECUTE(portal) C('E', portal "\0\0\0\0\0")
#define SYNC C('S', "")
#define COMPLETE(tag) S('C', tag "\0")
#define ERROR(code) S('E', "SERROR\0MColumn 'secret'\0C" code "\0\0")
#define STATUS(name, value) S('S', name "\0" value "\0")
#define READY S('Z', "I")
#define ROW S('D', "\0\1\0\0\0\6secret")
#define COPY_IN S('G', "\0\0\0")
#define X8 "xxxxxxxx"
#define X63 X8 X8 X8 X8 X8 X8 X8 "xxxxxxx"
#define X256 X63 X63 X63 X63 "xxxx"
#define OID_X4 "2021161080 2021161080 2021161080 2021161080" /* each is "xxxx" */
#define OID_X16 OID_X4 " " OID_X4 " " OID_X4 " " OID_X4

static const struct scenario {
    struct message messages[24];
    const char *record;
} scenarios[] = {
    /* The client does not wait for the end of the login, whose key has the length of protocol 3.2. */
    {{QUERY("select 1; delete from t"), S('R', "\0\0\0\0"), S('S', "a\0b\0"), S('K', X63), READY,
      S('T', "\0\0"), ROW, COMPLETE("SELECT 1"), S('N', "C00000\0\0"), COMPLETE("DELETE 12"), READY,
      C('X', "")},
     "query  select 1; delete from t\nresult 1 SELECT 1\nresult 12 DELETE 12\nready\n"},
    {{QUERY(""), S('I', ""), READY, QUERY("show all"), ROW, ROW, COMPLETE("SHOW"), READY,
      QUERY("drop table t"), COMPLETE("DROP TABLE"), READY},
     "query\nresult\nready\nquery  show all\nresult 2 SHOW\nready\n"
     "query  drop table t\nresult  DROP TABLE\nready\n"},
    {{QUERY("alter role a password 'b'"), ERROR("42704"), READY, ERROR("57P01")},
     "query  alter role a password '***'\nerror 42704\nready\nerror 57P01\n"},
    {{QUERY("select 1\0; drop table t"), C('Q', "no end")},
     "query  select 1\\x00; drop table t\nquery  no end\n"},
    {{PARSE("s", "select $1"), C('D', "Ss\0"), BIND("p", "s"), EXECUTE("p"), C('H', ""), S('1', ""),
      S('t', "\0\0"), S('T', "\0\0"), S('2', ""), ROW, ROW, S('s', ""), EXECUTE("p"),
      C('C', "Pp\0"), SYNC, ROW, COMPLETE("SELECT 1"), S('3', ""), READY},
     "prepare s select $1\ndescribe s\nbind p s\nexecute p\nprepared\ndescribed\nbound\nresult 2 "
     "SUSPENDED\n"
     "execute p\nsync\nresult 1 SELECT 1\nready\n"},
    {{PARSE(X63 "1", "a"), BIND(X63 "2", X63 "3"), EXECUTE(X63 "4")},
     "prepare " X63 " a\nbind " X63 " " X63 "\nexecute " X63 "\n"},
    /* Parameters with a format each, with one format for all, and with none. */
    {{C('B', "\0\0\0\4\0\0\0\1\0\0\0\0\0\4\0\0\0\3a\xff z"),
      C('B', "\0\0\0\1\0\1\0\2\0\0\0\1A\0\0\0\1B\0\0"),
      C('B', "\0\0\0\0\0\4\xff\xff\xff\xff\0\0\0\0\0\0\1\0" X256 "\0\0\1\1" X256 "y\0\0")},
     "parameter text a\\xff \nbind\nparameter hex 41\nparameter hex 42\nbind\nparameter null\n"
     "parameter text\nparameter text " X256 "\nparameter text+ " X256 "\n"
     "digest 257 f90587a7484711a86fd5a46b02e32023cd7d9b9de5961ff7780709481f838218\nbind\n"},
    /* A message can end within a value. */
    {{C('B', "\0\0\0\0\0\1\0\0\2\0" X256 "y"), C('B', "\0\0\0\0\0\1\0\0\0\1A\0\0")},
     "bind\nparameter text A\nbind\n"},
    /* The client leaves a type to the server. The description of a portal has no types. */
    {{C('P', "s\0a\0\0\2\0\0\0\x17\0\0\0\0"), C('D', "Ss\0"), C('D', "Pp\0"), S('1', ""),
      S('t', "\0\2\0\0\0\x17\xff\xff\xff\xfe")},
     "types  23 0\nprepare s a\ndescribe s\nprepared\ndescribed  23 4294967294\n"},
    {{S('t', "\0\x41" X256 "\0\0\0\x14")},
     "described + " OID_X16 " " OID_X16 " " OID_X16 " " OID_X16 "\ndescribed  20\n"},
    {{C('B', "\0\0\0\2\0\0\0\1\0\2\0\0\0\1A\0\0\0\1B\0\0")},
     "parameter text A\nparameter hex 42\nbind\n"},
    {{C('F', "\0\0\3\xc4\0\1\0\1\0\1\0\0\0\4\0\0\x40\1\0\1"), S('V', "\xff\xff\xff\xff"), READY},
     "parameter hex 00004001\nquery  fastpath function call 964\nresult\nready\n"},
    /* The server ignores each Sync during COPY, whether it was sent before CopyInResponse or after it. */
    {{EXECUTE(""), SYNC, COPY_IN, C('d', "secret\n"), SYNC, C('H', ""), C('c', ""), SYNC,
      COMPLETE("COPY 1"), READY},
     "execute\nsync\nresult 1 COPY 1\nready\n"},
    {{QUERY("copy"), COPY_IN, SYNC, C('f', "no\0"), ERROR("57014"), READY},
     "query  copy\nerror 57014\nready\n"},
    /* It answers those that it reads after an error. */
    {{EXECUTE(""), SYNC, COPY_IN, ERROR("42809"), READY, C('c', ""), SYNC, READY},
     "execute\nsync\nerror 42809\nready\n"},
    {{QUERY("copy"), S('H', "\0\0\0"), S('d', "secret\n"), S('c', ""), COMPLETE("COPY 1"), READY,
      SYNC, S('A', "\0\0\0\1c\0\0"), READY},
     "query  copy\nresult 1 COPY 1\nready\n"},
    {{PARSE("", "a"), QUERY("b"), SYNC, S('1', ""), COMPLETE("B"), READY, READY},
     "prepare  a\nquery  b\nsync\nprepared\nresult  B\nready\nready\n"},
    /* A password with a doubtful quote is masked only while the reported settings are current. */
    {{STATUS("client_encoding", "UTF8"), STATUS("server_encoding", "LATIN1"),
      STATUS("standard_conforming_strings", "on"), READY, QUERY("password ';\\'"),
      QUERY("password ';\\'"), STATUS("standard_conforming_strings", "off"), READY, READY,
      QUERY("password '\xc3\xa4;\\''"), STATUS("client_encoding", "SJIS"), READY,
      QUERY("password ';\xc3\xa4'"), READY, EXECUTE(""), PARSE("", "password ';\\''")},
     "query  password '***'\nquery  password ';\\x5c'\nquery  password '***'\n"
     "query  password ';\xc3\xa4'\nexecute\nprepare  password ';\\x5c''\n"},
    /* Malformed requests have an answer too. */
    {{C('P', "name"), C('B', ""), C('E', ""), C('F', "")},
     "prepare name\nbind\nexecute\nquery  fastpath function call 0\n"},
    {{C(0, "Q\0\0\0\3"), QUERY("a"), COMPLETE("A")}, "gap unreadable\nresult  A\n"},
    {{C(0, "Q\x80\0\0\4"), QUERY("a")}, "gap unreadable\n"},
    {{C('?', ""), QUERY("a")}, "gap unreadable\n"},
    {{S('?', "new"), COMPLETE("A"), S(0, "C\0\0\0\0"), COMPLETE("B")},
     "result  A\ngap unreadable\n"},
};

static void put_message(const struct message *m, struct buf *out)
{
    const size_t len = m->len + 4;
    const uint8_t head[] = {(uint8_t)m->type, (uint8_t)(len >> 24), (uint8_t)(len >> 16),
                            (uint8_t)(len >> 8), (uint8_t)len};
    buf_add(out, head, m->type == 0 ? 0 : sizeof head);
    buf_add(out, m->body, m->len);
}

/* Joins the adjacent messages of one side, and splits them after `first` bytes and then at random if there is a generator. */
static void observe(const struct message *m, size_t first, struct prng *random,
                    struct transcript_log *log)
{
    struct buf bytes;
    buf_init(&bytes, SIZE_MAX);
    transcript_log_init(log, RECORD_MUST);
    struct observer *o = postgres_observer_new(&log->base, &(struct postgres_login){.user = {0}});
    buf_clear(&log->lines);
    for (; m->from != END; m++) {
        put_message(m, &bytes);
        for (size_t at = 0, len; m[1].from != m->from && at < bytes.len; at += len) {
            len = at == 0 ? first : random == NULL ? SIZE_MAX : 1 + prng_below(random, 9);
            len = len < bytes.len - at ? len : bytes.len - at;
            if (m->from == CLIENT) {
                assert_int_equal(o->from_client(o, blob_of(bytes.data + at, len)), len);
            } else {
                o->from_server(o, blob_of(bytes.data + at, len));
            }
        }
        bytes.len = m[1].from == m->from ? bytes.len : 0;
    }
    assert_null(o->refusal);
    o->free(o);
    buf_fini(&bytes);
}

static void test_each_flow_has_one_record_wherever_it_is_split(void **state)
{
    (void)state;
    struct transcript_log log;
    for (size_t i = 0; i < ARRAY_SIZE(scenarios); i++) {
        for (size_t first = 1; first < 700; first++) {
            observe(scenarios[i].messages, first, NULL, &log);
            assert_string_equal(buf_cstr(&log.lines), scenarios[i].record);
            transcript_log_fini(&log);
        }
    }
}

static void test_random_messages_have_one_record_however_they_are_split(void **state)
{
    (void)state;
    enum { COUNT = 12, BODY_MAX = 40 };
    static const char alphabet[] = "\0\0\0\0\0\1\2C 5'\xff";
    for (uint64_t seed = 1; seed <= 2000; seed++) {
        struct message messages[COUNT + 1] = {{END}};
        char bodies[COUNT][BODY_MAX];
        struct transcript_log whole, split;
        struct prng random;
        prng_seed(&random, seed);
        for (size_t i = 0; i < COUNT; i++) {
            const bool client = prng_below(&random, 2) == 0;
            messages[i] = (struct message){
                .from = client ? CLIENT : SERVER,
                .type = (client ? "QPBBEFSdD" : "CEDZ12sNt")[prng_below(&random, 9)],
                .body = bodies[i],
                .len = prng_below(&random, BODY_MAX)};
            for (size_t k = 0; k < BODY_MAX; k++) {
                bodies[i][k] = alphabet[prng_below(&random, sizeof alphabet - 1)];
            }
        }
        observe(messages, SIZE_MAX, NULL, &whole);
        observe(messages, 1, &random, &split);
        if (!blob_equal(buf_blob(&whole.lines), buf_blob(&split.lines))) {
            fail_msg("seed %llu", (unsigned long long)seed);
        }
        transcript_log_fini(&whole);
        transcript_log_fini(&split);
    }
}

/* --- the login --- */

struct login {
    struct sign_in talk;
    struct transcript_log log;
};

/* Plays the login until the client's first bytes have been handled. */
static void begin_login(struct login *l, enum access_record record, bool has_role,
                        struct blob first)
{
    struct sign_in *s = &l->talk;
    transcript_log_init(&l->log, record);
    assert_true(sign_in_begin(s, blob_str("postgres"), blob_str("v-app-7:word")));
    buf_add_str(&s->from_service, "N");
    assert_int_equal(sign_in_step(s, &ERRMSG_INIT), 0);
    buf_clear(&s->to_service);
    buf_add(&s->from_client, first.data, first.len);
    assert_int_equal(sign_in_step(s, &ERRMSG_INIT), 0);
    s->transcript = &l->log.base;
    s->has_wanted_role = has_role;
    s->need = SIGN_IN_NEEDS_NOTHING;
    assert_int_equal(sign_in_step(s, &ERRMSG_INIT), 0);
}

static void end_login(struct login *l)
{
    sign_in_end(&l->talk);
    transcript_log_fini(&l->log);
}

/* The bars of `parameters` stand for NULs. */
static void put_startup(const char *parameters, struct buf *out)
{
    const uint8_t head[] = {0, 0, 0, (uint8_t)(strlen(parameters) + 9), 0, 3, 0, 2};
    buf_init(out, 256);
    buf_add(out, head, sizeof head);
    for (size_t i = 0; i <= strlen(parameters); i++) {
        buf_add(out, parameters[i] == '|' ? "" : parameters + i, 1);
    }
}

static void test_the_record_has_the_user_and_database_that_the_server_receives(void **state)
{
    (void)state;
    static const struct {
        enum access_record record;
        bool has_role;
        const char *client, *server, *events; /* server NULL: refused */
    } cases[] = {
        {RECORD_MUST, false, "user|app|database|app|", "user|v-app-7|", "open v-app-7 v-app-7\n"},
        {RECORD_MUST, true, "user|app|database|app|", "user|v-app-7|database|app|",
         "open v-app-7 app\n"},
        {RECORD_MUST, true, "user|app|", "user|v-app-7|database|app|", "open v-app-7 app\n"},
        {RECORD_MUST, true, "user|root|database|a|user|app|database|b|application_name|psql|",
         "user|v-app-7|database|b|application_name|psql|", "open v-app-7 b\n"},
        {RECORD_MUST, false, "database|" X63 "y|", "user|v-app-7|database|" X63 "y|",
         "open v-app-7 " X63 "\n"},
        {RECORD_MUST, false, "options|-c role=x|replication|off|",
         "user|v-app-7|options|-c role=x|replication|off|",
         "open v-app-7 v-app-7\nquery  startup parameters: options=-c role=x, replication=off\n"},
        {RECORD_TRY, false, "replication|database|", "user|v-app-7|replication|database|",
         "open v-app-7 v-app-7\nquery  startup parameters: replication=database\n"},
        {RECORD_MUST, false, "replication|on|replication|0|", NULL, NULL},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct login l;
        struct buf startup;
        put_startup(cases[i].client, &startup);
        begin_login(&l, cases[i].record, cases[i].has_role, buf_blob(&startup));
        buf_fini(&startup);
        assert_string_equal(l.talk.wanted_role, strstr(cases[i].client, "app") ? "app" : "");
        if (cases[i].server == NULL) {
            assert_int_equal(l.talk.state, SIGN_IN_REFUSED);
            assert_int_equal(l.talk.to_service.len, 0);
        } else {
            put_startup(cases[i].server, &startup);
            assert_true(blob_equal(buf_blob(&l.talk.to_service), buf_blob(&startup)));
            assert_string_equal(buf_cstr(&l.log.lines), cases[i].events);
            buf_fini(&startup);
        }
        end_login(&l);
    }
}

static void test_nothing_follows_a_cancel_request(void **state)
{
    (void)state;
    static const char bytes[] = "\0\0\0\x14\x04\xd2\x16\x2epid.long key"
                                "Q\0\0\0\6a";
    struct login l;
    begin_login(&l, RECORD_MUST, false, blob_of(bytes, sizeof bytes));
    assert_int_equal(l.talk.state, SIGN_IN_OVER);
    assert_true(blob_equal(buf_blob(&l.talk.to_service), blob_of(bytes, 0x14)));
    assert_int_equal(l.talk.from_client.len, 0);
    assert_int_equal(l.talk.observer->from_client(l.talk.observer, blob_str("more")), 0);
    end_login(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_flow_has_one_record_wherever_it_is_split),
        cmocka_unit_test(test_random_messages_have_one_record_however_they_are_split),
        cmocka_unit_test(test_the_record_has_the_user_and_database_that_the_server_receives),
        cmocka_unit_test(test_nothing_follows_a_cancel_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
