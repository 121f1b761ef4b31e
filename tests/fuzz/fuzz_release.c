#include "fuzz/fuzz.h"
#include "lib/releases.h"

#include "package/build.h"
#include "pki/release.h"
#include "wire/component.h"
#include "wire/node_msg.h"

static void check_component(const struct release_manifest *m)
{
    const struct blob other = blob_str("shop@2.0");
    char name[NAME_MAX_BYTES + 1];
    struct blob commands[COMPONENT_COMMANDS];
    if (release_check_component(m, name, NULL) != 0) {
        return;
    }
    const int order = component_compare_versions(blob_str(name), other);
    CHECK(order == -component_compare_versions(other, blob_str(name)));
    CHECK(component_reference_is_valid(blob_str(name)) && !release_extends(m, m));
    CHECK(component_commands_read(m->migrations, commands));
    char *command = component_command_text(commands[COMMAND_MIGRATE]);
    fuzz_observe("%s order=%d %s", name, order, command != NULL ? command : "");
    free(command);
}

/* A release, a list of keys, or a program that says which release it is. Nobody signed anything here: nothing is believed. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t key[PKI_KEY_BYTES] = {1};
    const struct blob in = blob_of(data, size);
    const struct uuid cluster = UUID_NIL;
    struct release_keys keys = {.need = 1};
    struct release_manifest m;
    struct release_file f;
    struct release_set set;
    struct build b;
    struct errmsg em = ERRMSG_INIT;
    if (release_read(in, NULL, &m, &em) == 0) {
        fuzz_observe("manifest");
        CHECK(m.number != 0 && m.files.count > 0);
        check_component(&m);
        (void)release_file_for(&m, "debian12-amd64", &f);
        CHECK(release_verify(in, &keys, &m, &em) == -ERR_BAD_SIGNATURE);
    }
    struct blob commands[COMPONENT_COMMANDS];
    if (component_commands_read((struct mp_list){.raw = in, .count = 1}, commands)) {
        CHECK(commands[COMMAND_PREFLIGHT].len + commands[COMMAND_MIGRATE].len > 0);
    }
    if (component_command_is_valid(in)) {
        free(component_command_text(in));
    }
    if (release_set_read(in, &set, &em) == 0) {
        CHECK(set.items[0].bytes.len + set.items[1].bytes.len == size);
    }
    const int rc = release_keys_verify(in, key, &cluster, &keys, &em);
    CHECK(rc != 0);
    fuzz_observe("keys: %s", err_slug(rc));
    if (build_find(in, &b)) {
        CHECK(b.number != 0 && b.version[0] != '\0' && b.system[0] != '\0');
    }
    return 0;
}

static void seed_component(const struct signers *s)
{
    static const char words[] = "./migrate\0a b";
    const struct release_command command = {
        .name = blob_str("migrate"), .from = 1, .to = 1, .words = blob_of(words, sizeof words)};
    struct release_manifest m = {.component = blob_str("shop"),
                                 .version = blob_str("v2.1-rc1"),
                                 .number = 1,
                                 .downgrade = RELEASE_DOWNGRADE_ALLOWED};
    struct buf out;
    AUTO_BUF(commands, RELEASE_MANIFEST_BYTES);
    AUTO_BUF(versions, RELEASE_MANIFEST_BYTES);
    msg_list_add(&release_command_desc, &command, &commands, &m.migrations.count);
    m.migrations.raw = buf_blob(&commands);
    mp_put_str(&(struct mp_writer){&versions}, "2.0");
    m.upgrade_from = (struct mp_list){buf_blob(&versions), 1};
    signers_component(s, 1, &m, &out);
    fuzz_seed("component", buf_blob(&out), "shop@v2.1-rc1 order=1 ./migrate 'a b'");
    buf_fini(&out);
}

void fuzz_generate_seeds(void)
{
    struct signers s;
    struct buf out;
    const struct uuid cluster = UUID_NIL;
    struct pki_key *root = pki_key_generate();
    signers_init(&s);
    signers_release(&s, 0, 2, "1.0", 100, 50, &out);
    fuzz_seed("signed", buf_blob(&out), "manifest");
    buf_fini(&out);
    signers_name(&s, root, &cluster, 1, 3, 2, &out);
    fuzz_seed("keys", buf_blob(&out), "keys: bad_signature");
    buf_fini(&out);
    seed_component(&s);
    signers_fini(&s);
    pki_key_free(root);
}
