/* Manifests as users write them: the YAML reader, command lines, quantities and the comparison by meaning. */
#include "admin/cli/cli_yaml_doc.h"
#include "admin/cli/deployment/cli_manifest.h"
#include "base/quantity.h"
#include "wire/workload_canonical.h"
#include "wire/workload_spec.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/wait.h>
#include <unistd.h>
/* after the four above */
#include <cmocka.h>

#define HEAD "name: w\nnodes: n1\n"
#define RUN "run: x\n"
#define EMOJI "\xf0\x9f\x98\x80"

static struct manifests all;
static struct errmsg em;

static int parse_file(const char *text)
{
    manifests_fini(&all);
    em = ERRMSG_INIT;
    return manifests_parse("f", blob_str(text), &all, &em);
}

/* The first line of `text` is line 3. */
static int parse(const char *text)
{
    char *file = xasprintf(HEAD "%s", text);
    const int rc = parse_file(file);
    free(file);
    return rc;
}

static void test_ordinary_yaml_gives_the_canonical_manifest(void **state)
{
    static const char *const rows[][2] = {
        {RUN "env: {}\nlimits: {}\nprivileges: []\nuser:\ndir: ~\n", "{\"run\": [\"x\"]}"},
        {RUN "writes: []\n", "{\"run\": [\"x\"], \"writes\": []}"},
        {"x-a: &a {A: 1, B: 1}\nx-b: &b {B: 2, C: 2}\n" RUN "env:\n  A: own\n  <<: [*a, *b]\n",
         "{\"env\": [\"A=own\", \"B=1\", \"C=2\"], \"run\": [\"x\"]}"},
        {RUN "env: {D: 0755, C: 'null', B: !!str ~, A: }\n",
         "{\"env\": [\"A=\", \"B=~\", \"C=null\", \"D=0755\"], \"run\": [\"x\"]}"},
        {"# " EMOJI "\n" RUN "env:\n  A: # unset\n  B:\n",
         "{\"env\": [\"A=\", \"B=\"], \"run\": [\"x\"]}"},
        {RUN "stop: 1m30s\nlimits: {memory: 1.5G, files: 1048576}\n",
         "{\"limits_files\": \"1048576\", \"limits_memory\": \"1536M\", \"run\": [\"x\"], "
         "\"stop_timeout\": \"90s\"}"},
        {"# " EMOJI "\n\t\nrun:\n- |\n  a\n  \tb\n  \t# c\n\t\n\t# comment\n- d\n",
         "{\"run\": [\"a\\u000a\\u0009b\\u000a\\u0009# c\\u000a\", \"d\"]}"},
        {"run: [\"" EMOJI "\\ud83d\\uDE00\", '\\ud83d\\ude00', \"\\\\ud83d\"]\n",
         "{\"run\": [\"" EMOJI EMOJI "\", \"\\\\ud83d\\\\ude00\", \"\\\\ud83d\"]}"},
        {"run: |\r\n  # first\r\n  x --a \\\r\n    \"^\\d$\" \\\r\n  # --debug\r\n",
         "{\"run\": [\"x\", \"--a\", \"^\\\\d$\"]}"},
        {"run: >\n  x [::1]:80\n  http://h/?a=1\n",
         "{\"run\": [\"x\", \"[::1]:80\", \"http://h/?a=1\"]}"},
        {RUN "env: B=2 A='1 1'\n", "{\"env\": [\"A=1 1\", \"B=2\"], \"run\": [\"x\"]}"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (parse(rows[i][0]) != 0) {
            fail_msg("%s: %s", rows[i][0], em.text);
        }
        assert_string_equal(buf_cstr(&all.all[0].spec), rows[i][1]);
    }
    assert_int_equal(parse_file("\t{\n\t\"name\":\t\"w\",\n\t\"nodes\": "
                                "[\n\t\t\"n1\"\n\t],\n\t\"run\": [\"a\tb\"]\n}\t\n"),
                     0);
    assert_string_equal(buf_cstr(&all.all[0].spec), "{\"run\": [\"a\\u0009b\"]}");
    assert_int_equal(parse_file("---\n---\n" HEAD RUN "---\n" RUN "restart: always\n" HEAD "---\n"),
                     0);
    assert_int_equal(all.count, 2);
}

static void test_text_that_would_be_misread_is_refused_with_line_and_cause(void **state)
{
    static const char *const rows[][2] = {
        {RUN "env:\n  A: 1\n  A: 2\n", "f:6: A is already set on line 5"},
        {RUN "env: [A=1, A=2]\n", "f:4: env sets A more than once"},
        {RUN "env:\n  A: ~\n", "f:5: A has no value, because YAML reads ~ as null"},
        {RUN "env:\n  A: #secret\n", "f:5: A has no value"},
        {RUN "env:\n  A: &secret\n", "f:5: A has no value"},
        {RUN "env:\n  A: !secret x\n", "f:5: the YAML tag !secret is not supported"},
        {RUN "env:\n  A: *secret\n", "f:5: *secret refers to no earlier anchor"},
        {RUN "env: {A: a,b}\n", "f:4: b has no value"},
        {RUN "env: {A=1}\n", "f:4: the name \"A=1\" in env contains ="},
        {RUN "env: {A: {{ a }}}\n", "f:4: a key must be text"},
        {RUN "env: {<<: x}\n", "f:4: the merge key << takes a mapping"},
        {RUN "env: &a {<<: *a}\n", "f:4: *a refers to no earlier anchor"},
        {RUN "writes:\n# - /srv\n", "f:4: writes has no entries"},
        {RUN "stop: 5s\nstop_timeout: 6s\n", "f:5: stop_timeout is already set on line 4"},
        {"run: [x, null]\n", "f:3: an item of run has no value"},
        {"run:\n- sh\n- echo status: ok\n",
         "f:5: an item of run must be a single string, but YAML reads \"echo status:\" as a key"},
        {"run: echo status: ok\n", "f:3: unexpected colon"},
        {"run: \"\\d\"\n", "f:3: invalid escape sequence"},
        {"run: \"\\ud83d\"\n", "f:3: invalid escape sequence"},
        {"run: \"a\\0\"\n", "f:3: the value contains a NUL"},
        {RUN "# old\xe2\x80\xa8user: root\n",
         "f:4: the line contains the invisible character U+2028"},
        {"run: [x,\n<<<<<<< HEAD\n a]\n", "f:4: <<<<<<< is a Git conflict marker"},
        {RUN "env: {A: [a, b]}\n", "f:4: A takes a single value, not a list: write one value"},
        {RUN "writes: /srv/a, /srv/b\n", "f:4: writes: a comma separates items only in brackets"},
        {RUN "user: None\n", "f:4: user would take None as a name"},
        {"run: a\x01\n", "f:3: invalid character"},
        {"run: [x\ndir: /\n", "f:4: expected a comma or the ] that closes the list on line 3"},
        {"run: |\n  x\n  y\n", "f:3: run: a line break starts a second command at \"y\""},
        {"run: |\n  x \\ \n  y\n", "f:3: run: a space follows the backslash"},
        {"run: >\n  x \\\n  y\n", "f:3: run: YAML joins these lines"},
        {"run: x \\\n  y\n", "f:3: run: YAML joins these lines"},
        {"run: >\n  x\n  # y\n  z\n", "f:3: run: # starts a comment"},
        {"run: 'x #ops'\n", "f:3: run: # starts a comment"},
        {"run: x \"${PORT}\"\n", "f:3: run: $ expands a variable"},
        {"run: x a?.log\n", "f:3: run: ? matches file names"},
        {"run: x ~/a\n", "f:3: run: ~ expands to a home directory"},
        {"run: x >log\n", "f:3: run: > redirects"},
        {"run: x && y\n", "f:3: run: & separates commands"},
        {"run: A=1 x\n", "f:3: run: A= sets a variable"},
        {RUN "restart: \"\\e[2J\"\n",
         "f:4: restart must be always, on-failure or never, not \"?[2J\""},
        {"run: while x\n", "f:3: run: \"while\" is a shell keyword"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (parse(rows[i][0]) != -ERR_INVALID || strstr(em.text, rows[i][1]) != em.text) {
            fail_msg("%s: %s", rows[i][0], em.text);
        }
    }
    assert_int_equal(parse_file("// note\n{\"name\": \"w\"}\n"), -ERR_INVALID);
    assert_string_equal(em.text, "f:1: a comment must start with #, not //");
}

static void test_variable_that_nothing_expands_gets_a_warning(void **state)
{
    (void)state;
    assert_int_equal(parse("run: [x, \"${PORT}\"]\nenv:\n  PATH: /opt/bin:$PATH\n"), 0);
    assert_int_equal(all.warnings_count, 2);
    assert_non_null(strstr(all.warnings[0], "f:3: ${PORT} is not expanded"));
    assert_non_null(strstr(all.warnings[1], "f:5: $PATH is not expanded"));
    assert_int_equal(parse("run: [/bin/sh, -c, echo $A]\nenv: {A: '$B', C: 5$, D: a$Bc}\n"), 0);
    assert_int_equal(all.warnings_count, 0);
    assert_int_equal(parse(RUN "user: $USER\ndir: /srv/$USER\nwrites: [/srv/$USER]\n"), 0);
    assert_int_equal(all.warnings_count, 3);
}

/* Each of `levels` anchors is a list of `width` aliases of the previous anchor. */
static int parse_alias_chain(int levels, int width)
{
    struct buf text;
    buf_init(&text, 65536);
    buf_add_str(&text, RUN "x-0: &a0 x\n");
    for (int level = 1; level <= levels; level++) {
        buf_addf(&text, "x-%d: &a%d [", level, level);
        for (int i = 0; i < width; i++) {
            buf_addf(&text, "*a%d, ", level - 1);
        }
        buf_add_str(&text, "]\n");
    }
    const int rc = parse(buf_cstr(&text));
    buf_fini(&text);
    return rc;
}

static void test_aliases_cannot_exceed_the_limits(void **state)
{
    (void)state;
    assert_int_equal(parse_alias_chain(YAML_DEPTH_MAX - 1, 1), 0);
    assert_int_equal(parse_alias_chain(YAML_DEPTH_MAX, 1), -ERR_INVALID);
    assert_non_null(strstr(em.text, "nested more than 32 levels"));
    assert_int_equal(parse_alias_chain(9, 9), -ERR_INVALID);
    assert_non_null(strstr(em.text, "exceeds 16 MiB"));
}

static void test_durations_and_sizes_are_read_and_respelled(void **state)
{
    static const char *const durations[][2] = {
        {"1m30s", "90s"}, {"1h 30min", "90m"}, {"1.5s", "1500ms"}, {"2w", "14d"},
        {"0.0h", "0s"},   {"-1m1s", "-61s"},   {"60s", "60s"},     {"2.5%", "2.5%"}};
    static const char *const bad_durations[] = {"",
                                                "5",
                                                "1m30",
                                                "1s1m",
                                                "1s1s",
                                                "1M",
                                                "1,5s",
                                                "0.5ms",
                                                "-1s",
                                                "1s ",
                                                "1.s",
                                                "106751991168d",
                                                "99999999999999999999s"};
    static const char *const sizes[][2] = {{"512m", "512M"}, {"1.5G", "1536M"}, {"64 MiB", "64M"},
                                           {"2gb", "2G"},    {"4096", "4K"},    {"1.1k", "1126"}};
    static const char *const bad_sizes[] = {"", "G", "1.5", "1,5G", "-1G", "1X", "1025T", "1GG"};
    char text[QUANTITY_TEXT_MAX];
    int64_t ms;
    uint64_t bytes;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(durations); i++) {
        assert_string_equal(quantity_api_duration(durations[i][0], text), durations[i][1]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(bad_durations); i++) {
        assert_int_equal(quantity_parse_duration(bad_durations[i], &ms), -ERR_INVALID);
    }
    for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
        assert_int_equal(quantity_parse_size(sizes[i][0], &bytes), 0);
        quantity_format_size(bytes, text);
        assert_string_equal(text, sizes[i][1]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(bad_sizes); i++) {
        assert_int_equal(quantity_parse_size(bad_sizes[i], &bytes), -ERR_INVALID);
    }
}

/* Builds a manifest from members in which ' stands for ". */
static char *json_of(const char *members)
{
    char *json = xasprintf("{%s}", members);
    for (char *c = json; (c = strchr(c, '\'')) != NULL;) {
        *c = '"';
    }
    return json;
}

static void test_manifests_are_compared_by_meaning(void **state)
{
    static const struct {
        const char *a, *b;
        bool equivalent;
    } rows[] = {
        {"'run':['x'],'dir':'/a'", "'dir': '\\u002fa', 'user': null, 'run': ['x']", true},
        {"'env':['A=1','A1=2']", "'env':['A1=2','A=1']", true},
        {"'limits_memory':'1GiB'", "'limits_memory':'1024m'", true},
        {"'ready':'http://[::1]:80'", "'ready':'http://[::1]:80/'", true},
        {"'stop_signal':'SIGTERM','probe_every':'10000ms','probe_failures':'03'", "", true},
        {"'run':['a','b']", "'run':['b','a']", false},
        {"'env':['A=1','A=2']", "'env':['A=2','A=1']", false},
        {"'writes':[]", "", false},
        {"'image':'x','stop_signal':'TERM'", "'image':'x'", false},
        {"'unknown':'60s'", "'unknown':'1m'", false},
        {"'user':'a','user':'root'", "'user':'a'", false},
        {"'privileges':{'a':1}", "'privileges':{'a':2}", false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        char *a = json_of(rows[i].a), *b = json_of(rows[i].b);
        if (workload_manifests_equivalent(blob_str(a), blob_str(b)) != rows[i].equivalent) {
            fail_msg("%s and %s", a, b);
        }
        free(a);
        free(b);
    }
}

/* --- run as text, against sh --- */

#define LINES 6000

static uint32_t next_random(uint64_t *seed)
{
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(*seed >> 33);
}

static char *generate_line(uint64_t *seed)
{
    static const char *const common[] = {"a",  "b",  " ",    " ",  "'",
                                         "\"", "\\", "\\\n", "''", "\"a b\""};
    static const char *const rare[] = {"\t", "\n",   "#", "$", "`",  "*",   "?",       "[",
                                       "]",  "[ab]", "~", "=", ";",  "&",   "|",       "<",
                                       ">",  "(",    ")", "{", "}",  "!",   "-",       "/",
                                       "%",  "^",    "1", "@", "\r", "\n#", "\xc3\xa9"};
    struct buf line;
    buf_init(&line, 256);
    buf_add_str(&line, "show ");
    for (uint32_t n = 1 + next_random(seed) % 9; n > 0; n--) {
        const uint32_t r = next_random(seed);
        buf_add_str(&line, r % 3 == 0 ? rare[r / 3 % ARRAY_SIZE(rare)]
                                      : common[r / 3 % ARRAY_SIZE(common)]);
    }
    char *text = xstrdup(buf_cstr(&line));
    buf_fini(&line);
    return text;
}

/* Appends the arguments as the shell function `show` prints them. Returns false if the manifest is refused. */
static bool put_arguments(const char *line, struct buf *out)
{
    struct workload_spec spec;
    struct buf text;
    buf_init(&text, 4096);
    buf_add_str(&text, "run: ");
    workload_put_text(&text, line);
    const int rc = parse(buf_cstr(&text));
    buf_fini(&text);
    if (rc != 0) {
        return false;
    }
    assert_int_equal(workload_spec_parse(buf_blob(&all.all[0].spec), &spec, NULL, NULL), 0);
    for (size_t i = 1; spec.run[i] != NULL; i++) {
        buf_addf(out, "<%s>", spec.run[i]);
    }
    buf_add(out, "", 1);
    workload_spec_fini(&spec);
    return true;
}

/* The shell runs without PATH, in a directory with one file that patterns can match. */
static void run_shell(char *const *argv, struct buf *out)
{
    char dir[] = "/tmp/rap-shell-XXXXXX", chunk[4096];
    int fds[2], status;
    assert_non_null(mkdtemp(dir));
    char *file = xasprintf("%s/a", dir);
    assert_int_equal(close(open(file, O_WRONLY | O_CREAT, 0600)), 0);
    assert_int_equal(pipe(fds), 0);
    const pid_t pid = fork();
    if (pid == 0) {
        if (chdir(dir) == 0 && dup2(fds[1], 1) == 1 && dup2(fds[1], 2) == 2) {
            (void)execve("/bin/sh", argv, (char *[]){"PATH=/nonexistent", "HOME=/home", NULL});
        }
        _exit(127);
    }
    (void)close(fds[1]);
    for (ssize_t n; (n = read(fds[0], chunk, sizeof chunk)) > 0;) {
        buf_add(out, chunk, (size_t)n);
    }
    (void)close(fds[0]);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(unlink(file), 0);
    assert_int_equal(rmdir(dir), 0);
    free(file);
}

static void test_run_as_text_equals_sh_or_is_refused(void **state)
{
    static char script[] = "show() { for word; do printf '<%s>' \"$word\"; done; }; "
                           "for line; do eval \"$line\"; printf '\\0'; done";
    static char *argv[4 + LINES + 1] = {"sh", "-c", script, "sh"};
    char **lines = argv + 4;
    uint64_t seed = getenv("RAP_SEED") == NULL ? 1 : strtoull(getenv("RAP_SEED"), NULL, 10);
    struct buf ours, theirs;
    size_t count = 0;
    (void)state;
    print_message("RAP_SEED=%llu\n", (unsigned long long)seed);
    buf_init(&ours, 1u << 20);
    buf_init(&theirs, 1u << 20);
    for (size_t i = 0; i < LINES; i++) {
        char *line = generate_line(&seed);
        if (put_arguments(line, &ours)) {
            lines[count++] = line;
        } else {
            free(line);
        }
    }
    assert_in_range(count, LINES / 4, LINES * 3 / 4);
    run_shell(argv, &theirs);
    const char *shell = buf_cstr(&theirs);
    for (size_t i = 0, at = 0; i < count; i++) {
        const char *expected = (const char *)ours.data + at;
        if (at >= theirs.len || strcmp(expected, shell + at) != 0) {
            fail_msg("%s: the manifest has %s, sh has %s", lines[i], expected,
                     at < theirs.len ? shell + at : "ended");
        }
        at += strlen(expected) + 1;
        free(lines[i]);
    }
    buf_fini(&ours);
    buf_fini(&theirs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ordinary_yaml_gives_the_canonical_manifest),
        cmocka_unit_test(test_text_that_would_be_misread_is_refused_with_line_and_cause),
        cmocka_unit_test(test_variable_that_nothing_expands_gets_a_warning),
        cmocka_unit_test(test_aliases_cannot_exceed_the_limits),
        cmocka_unit_test(test_durations_and_sizes_are_read_and_respelled),
        cmocka_unit_test(test_manifests_are_compared_by_meaning),
        cmocka_unit_test(test_run_as_text_equals_sh_or_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
