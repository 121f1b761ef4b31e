/* Success messages name their operands, and tables show each state under one name. */
#include "admin/cli/out_message.h"
#include "lib/cli_fixture.h"
#include "wire/method.h"

#include <ctype.h>
#include <glob.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct method_field *find_field(const struct method *m, const char *name)
{
    for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        if (strcmp(m->fields[i].name, name) == 0) {
            return &m->fields[i];
        }
    }
    return NULL;
}

static bool answer_declares(const struct method *m, const char *name)
{
    for (const struct method_col *col = method_answer(m); col != NULL && col->key != NULL; col++) {
        for (const char *key = col->key; *key != '\0';) {
            const size_t len = strcspn(key, " |");
            if (len == strlen(name) && strncmp(key, name, len) == 0) {
                return col->format == METHOD_TEXT_;
            }
            key += len + (key[len] == '\0' ? 0 : 1);
        }
    }
    return false;
}

static bool resolves(const struct method *m, const char *name, bool in_brackets)
{
    if (strncmp(name, "answer.", 7) == 0) {
        return answer_declares(m, name + 7);
    }
    const struct method_field *f = find_field(m, name);
    return f != NULL && f->type != METHOD_STRS && (f->word != NULL || f->type == METHOD_BOOL) &&
           (f->required || in_brackets);
}

static bool template_is_valid(const struct method *m, const char *template)
{
    bool in_brackets = false;
    for (const char *at = template; *at != '\0'; at++) {
        if (*at == '{') {
            char name[64];
            const size_t len = strcspn(at + 1, "}");
            (void)snprintf(name, sizeof name, "%.*s", (int)len, at + 1);
            at += len + 1;
            if (*at != '}' || !resolves(m, name, in_brackets)) {
                return false;
            }
        } else if (*at == '[' || *at == ']') {
            if (in_brackets != (*at == ']')) {
                return false;
            }
            in_brackets = !in_brackets;
        } else if (*at == '}' || (*at == '|' && !in_brackets)) {
            return false;
        }
    }
    return !in_brackets;
}

static void test_every_placeholder_of_every_method_resolves(void **state)
{
    static const char *const invalid[] = {"{nmae}",    "{parent}", "{answer.nmae}", "{name",
                                          "[{parent}", "[[a]]",    "a|b",           "name}"};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
        assert_false(template_is_valid(METHOD(group, create), invalid[i]));
    }
    for (const struct method *m = methods; m->name != NULL; m++) {
        if (m->done != NULL && !template_is_valid(m, m->done)) {
            fail_msg("%s has an invalid template: %s", m->name, m->done);
        }
    }
}

static void test_every_generated_change_command_has_a_message(void **state)
{
    (void)state;
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        const bool has_method = cmd->run == cli_run_method && cmd != cli_find("node", "pending");
        const struct method *m = has_method ? cli_method_of(cmd) : NULL;
        if (m != NULL && m->kind == METHOD_CHANGE && m->done == NULL) {
            fail_msg("%s has no success message", m->name);
        }
    }
}

static void test_every_message_is_a_sentence_that_names_its_operands(void **state)
{
    static const char *const operands[] = {"<first>", "<second>", "<third>"};
    static const struct cli no_options;
    (void)state;
    for (const struct method *m = methods; m->name != NULL; m++) {
        if (m->done == NULL) {
            continue;
        }
        struct buf message;
        buf_init(&message, OUT_MESSAGE_MAX);
        out_message(&no_options, m, operands, blob_of(NULL, 0), &message);
        const char *text = buf_cstr(&message);
        if (!isupper((unsigned char)text[0]) || text[message.len - 1] != '.') {
            fail_msg("the message of %s is not a sentence: %s", m->name, text);
        }
        size_t operand = 0;
        for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
            /* Free text, such as a description, is not repeated. */
            if (m->fields[i].operand && strcmp(m->fields[i].word, "TEXT") != 0) {
                contains(text, operands[operand]);
            }
            operand += m->fields[i].operand ? 1 : 0;
        }
        buf_fini(&message);
    }
}

static void test_messages_show_typed_values_and_answers(void **state)
{
    static const char *const cases[][4] = {
        {"team.add", "{}", "team add dev alice", "Added alice to team dev.\n"},
        {"group.create", "{}", "group create rack1", "Created node group rack1.\n"},
        {"pool.create", "{}", "pool create edge --org acme",
         "Created pool edge in organization acme.\n"},
        {"grant.create", "{}", "grant create --team dev --resource db --for 8h",
         "Granted team dev access to db for 8h.\n"},
        {"node.verify", "{}", "node verify web1 can_route_mesh --withdraw",
         "Withdrew the verification of capability can_route_mesh on node web1.\n"},
        {"node.group", "{}", "node set web1 --group none", "Removed node web1 from its group.\n"},
        {"device.accredit", "{\"login\":\"bob\",\"name\":\"pc\\u001b[2J\"}", "device accredit 1a2b",
         "Marked device bob/pc?[2J as trusted.\n"},
        {"user.role_add", "{}", "user role add carol platform_admin",
         "Granted role platform_admin to carol.\n"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        fake_admin_rule(fake, cases[i][0], 0, cases[i][1], 0);
        assert_int_equal(rap(cases[i][2]), CLI_OK);
        assert_string_equal(o.out, cases[i][3]);
    }
    assert_int_equal(rap("team add dev alice -o json"), CLI_OK);
    assert_string_equal(o.out, "{}\n");
    assert_int_equal(rap("team add dev alice --dry-run"), CLI_OK);
    assert_null(strstr(o.out, "Added"));
}

static void test_a_bulk_message_names_only_the_operands_that_succeeded(void **state)
{
    (void)state;
    fake_admin_rule(fake, "team.add", -ERR_NOT_FOUND, "{}", 1);
    fake_admin_rule(fake, "team.add", 0, "{}", 0);
    assert_int_equal(rap("team add dev mallory alice bob"), CLI_NOT_FOUND);
    assert_string_equal(o.out, "Added alice, bob to team dev.\n");
}

static void test_tables_rename_states_and_json_does_not(void **state)
{
    char call[2048];
    (void)state;
    fake_admin_rule(fake, "node.list", 0,
                    "{\"items\":[{\"name\":\"stale\",\"health_status\":\"stale\"}]}", 0);
    assert_int_equal(rap("node list --health offline"), CLI_OK);
    fake_admin_call(fake, 0, call, sizeof call);
    contains(call, "\"health\":\"stale\"");
    contains(o.out, "\nstale ");
    contains(o.out, " offline ");
    assert_int_equal(rap("node list -o json"), CLI_OK);
    assert_null(strstr(o.out, "offline"));

    fake_admin_rule(fake, "alert.list", 0,
                    "{\"items\":[{\"severity\":\"bad\"},{\"severity\":\"warn\"}]}", 0);
    assert_int_equal(rap("alert list --status firing"), CLI_OK);
    contains(o.out, " critical ");
    contains(o.out, " warning ");
    assert_int_equal(rap("alert list -o json"), CLI_OK);
    contains(o.out, "\"bad\"");
    contains(o.out, "\"warn\"");
}

#define PHONE(endpoint)                                                                          \
    "{\"name\":\"phone\",\"address\":\"100.96.0.2/32\",\"dns\":\"100.96.0.1\",\"mtu\":1280,"       \
    "\"gateway_public_key\":\"KEY=\",\"endpoint\":\"" endpoint "\","                             \
    "\"allowed_ips\":[\"100.96.0.0/16\",\"10.20.0.0/16\"]}"

static void test_device_add_writes_a_private_file_and_sends_only_the_public_key(void **state)
{
    char path[256], words[400], call[2048], key[45] = "", text[512] = "";
    struct stat st;
    (void)state;
    (void)snprintf(path, sizeof path, "%s/phone.conf", fake_admin_dir(fake));
    (void)snprintf(words, sizeof words, "device wireguard add phone --for 7d --file %s", path);
    fake_admin_rule(fake, "device.add", 0, PHONE("192.0.2.1:51820"), 1);
    assert_int_equal(rap(words), 0);
    assert_true(stat(path, &st) == 0 && (st.st_mode & 0777) == 0600);
    FILE *file = fopen(path, "r");
    assert_true(file != NULL && fread(text, 1, sizeof text - 1, file) > 0 && fclose(file) == 0);
    assert_int_equal(sscanf(text, "[Interface]\nPrivateKey = %44s", key), 1);
    contains(text, "=\nAddress = 100.96.0.2/32\nDNS = 100.96.0.1\nMTU = 1280\n\n[Peer]\nPublicKey "
                   "= KEY=\nEndpoint = 192.0.2.1:51820\nAllowedIPs = 100.96.0.0/16, 10.20.0.0/16\n"
                   "PersistentKeepalive = 25\n");
    assert_null(strstr(o.err, "rename the file"));
    fake_admin_call(fake, 0, call, sizeof call);
    contains(call, "public_key");
    assert_null(strstr(call, key));
    assert_int_not_equal(rap(words), 0); /* the file exists */
    assert_int_equal(fake_admin_calls(fake), 1);
    assert_int_equal(remove(path), 0);
    static const char *const refused[] = {"sixteen-letters1.conf", "phone.txt", "phone(1).conf"};
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        (void)snprintf(path, sizeof path, "%s/%s", fake_admin_dir(fake), refused[i]);
        (void)snprintf(words, sizeof words, "device wireguard add phone --file %s", path);
        fake_admin_rule(fake, "device.add", 0, PHONE("192.0.2.1:51820"), 1);
        assert_int_equal(rap(words), 0);
        contains(o.err, "rename the file");
        assert_int_equal(remove(path), 0);
    }
    fake_admin_rule(fake, "device.config", 0, PHONE("192.0.2.1:51820"), 1);
    assert_int_equal(rap("device wireguard config phone"), 0);
    contains(o.out, "AllowedIPs = 100.96.0.0/16, 10.20.0.0/16\n");
    fake_admin_rule(fake, "device.config", 0, PHONE("10.20.255.255:51820"), 1);
    assert_int_equal(rap("device wireguard config phone"), 0);
    contains(o.out, "AllowedIPs = 100.96.0.0/16, 10.20.0.0/17, 10.20.128.0/18, ");
    contains(o.out, ", 10.20.255.254/32\n");
    fake_admin_rule(fake, "device.config", 0, PHONE("gw:1\\nPostUp = id"), 1);
    assert_int_not_equal(rap("device wireguard config phone"), 0);
    assert_null(strstr(o.out, "PostUp"));
}

static void test_device_add_without_a_name_writes_a_file_that_the_apps_accept(void **state)
{
    char before[PATH_MAX], call[2048];
    glob_t files;
    struct stat st;
    (void)state;
    assert_true(getcwd(before, sizeof before) != NULL && chdir(fake_admin_dir(fake)) == 0);
    fake_admin_rule(fake, "device.add", 0, PHONE("192.0.2.1:51820"), 0);
    assert_int_equal(rap("device wireguard add"), 0);
    assert_true(glob("*-wg.conf", 0, NULL, &files) == 0 && files.gl_pathc == 1);
    const char *file = files.gl_pathv[0];
    assert_true(strlen(file) <= 15 + strlen(".conf"));
    assert_true(stat(file, &st) == 0 && (st.st_mode & 0777) == 0600 && st.st_size > 0);
    contains(o.out, file);
    assert_null(strstr(o.out, "PrivateKey"));
    fake_admin_call(fake, 0, call, sizeof call);
    contains(call, "-wg\"");
    assert_int_not_equal(rap("device wireguard add"), 0); /* the file exists */
    assert_int_equal(fake_admin_calls(fake), 1);
    assert_int_equal(rap("device wireguard add phone"), 0);
    contains(o.out, "PrivateKey");
    assert_true(remove(file) == 0 && chdir(before) == 0);
    globfree(&files);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_placeholder_of_every_method_resolves),
        cmocka_unit_test(test_every_generated_change_command_has_a_message),
        cmocka_unit_test(test_every_message_is_a_sentence_that_names_its_operands),
        CLI_TEST(test_device_add_writes_a_private_file_and_sends_only_the_public_key),
        CLI_TEST(test_device_add_without_a_name_writes_a_file_that_the_apps_accept),
        CLI_TEST(test_messages_show_typed_values_and_answers),
        CLI_TEST(test_a_bulk_message_names_only_the_operands_that_succeeded),
        CLI_TEST(test_tables_rename_states_and_json_does_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
