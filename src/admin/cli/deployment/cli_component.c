#include "admin/cli/deployment/cli_component.h"

#include "admin/cli/deployment/shell_words.h"
#include "base/clock.h"
#include "base/file.h"
#include "package/tarball_check.h"
#include "pki/release.h"
#include "wire/component.h"
#include "wire/node_msg.h"

#define NUMBER_DIGITS_MAX 18

bool cli_is_component(const struct release_manifest *m)
{
    return !blob_equal(m->component, blob_str(RELEASE_OF_NODE)) && !release_is_of_clients(m);
}

bool cli_component_is_requested(const struct cli *c)
{
    const char *component = cli_get(c, "component");
    if (component != NULL && strcmp(component, RELEASE_OF_NODE) != 0) {
        return true;
    }
    return cli_get(c, "no-downgrade") != NULL || cli_get(c, "upgrade-from") != NULL ||
           cli_get(c, "number") != NULL || cli_get(c, "migrate") != NULL ||
           cli_get(c, "preflight") != NULL;
}

/* --- archives --- */

/* NULL after the last one. */
static const char *operand_at(const struct cli *c, size_t i)
{
    if (i == 0 || c->operands[1] == NULL) {
        return c->operands[1];
    }
    return i <= c->more_count ? c->more[i - 1] : NULL;
}

/* Returns the path. */
static const char *split_operand(const char *operand, struct blob *ret_system)
{
    const size_t len = strspn(operand, "abcdefghijklmnopqrstuvwxyz0123456789.-");
    if (len == 0 || len > RELEASE_SYSTEM_MAX || operand[len] != '=') {
        *ret_system = blob_str(COMPONENT_ANY_SYSTEM);
        return operand;
    }
    *ret_system = blob_of(operand, len);
    return operand + len + 1;
}

int cli_component_read(struct cli *c, const char *operand, struct buf *out)
{
    struct errmsg em = ERRMSG_INIT;
    struct blob system;
    const char *path = split_operand(operand, &system);
    buf_init(out, RELEASE_FILE_BYTES_MAX);
    const int rc = file_read(path, out, &em);
    if (rc == -ERR_TOO_LARGE) {
        return cli_fail(c, rc, NULL, "archive %s exceeds the limit of %u MiB", path,
                        RELEASE_FILE_BYTES_MAX >> 20);
    }
    return rc == 0 ? CLI_OK
                   : cli_fail_here(c, rc, "specify a readable .tar or .tar.gz file",
                                   "cannot read the archive", &em);
}

static int describe_archive(struct cli *c, const char *operand, uint8_t hash[PKI_HASH_BYTES],
                            struct release_file *ret)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf bytes;
    *ret = (struct release_file){.sha256 = blob_of(hash, PKI_HASH_BYTES)};
    const char *path = split_operand(operand, &ret->system);
    int rc = cli_component_read(c, operand, &bytes);
    if (rc == CLI_OK && (tarball_check(buf_blob(&bytes), COMPONENT_UNPACKED_MAX,
                                       COMPONENT_ENTRIES_MAX, &ret->unpacked_bytes, &em) != 0 ||
                         ret->unpacked_bytes == 0)) {
        rc = cli_fail(c, -ERR_MALFORMED, "create the archive with `tar -czf FILE -C DIRECTORY .`",
                      "cannot use %s: %s", path,
                      em.text[0] != '\0' ? em.text : "the archive has no content");
    }
    pki_sha256(buf_blob(&bytes), hash);
    ret->size = bytes.len;
    buf_fini(&bytes);
    return rc;
}

static bool has_archive(const struct release_manifest *m, struct blob system, struct blob sha256)
{
    struct mp_reader r;
    struct release_file f;
    mp_reader_init(&r, m->files.raw);
    for (uint32_t i = 0; i < m->files.count; i++) {
        if (msg_decode(&release_file_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &f) == 0 &&
            (system.len == 0 || blob_equal(f.system, system)) &&
            (sha256.len == 0 || blob_equal(f.sha256, sha256))) {
            return true;
        }
    }
    return false;
}

int cli_component_compare_archives(struct cli *c, const struct release_manifest *m)
{
    int rc = CLI_OK;
    for (size_t i = 0; rc == CLI_OK && operand_at(c, i) != NULL; i++) {
        uint8_t hash[PKI_HASH_BYTES];
        struct buf bytes;
        struct blob system;
        const char *operand = operand_at(c, i);
        const char *path = split_operand(operand, &system);
        rc = cli_component_read(c, operand, &bytes);
        pki_sha256(buf_blob(&bytes), hash);
        buf_fini(&bytes);
        if (rc == CLI_OK && !has_archive(m, path == operand ? blob_of(NULL, 0) : system,
                                         blob_of(hash, sizeof hash))) {
            rc = cli_fail(c, -ERR_CONFLICT,
                          "use the archive from which the release file was created",
                          "%s does not match the signed checksum of the release", operand);
        }
    }
    return rc;
}

/* --- options --- */

/* Leaves *ret unchanged without the option. */
static int get_number(struct cli *c, uint64_t *ret)
{
    const char *text = cli_get(c, "number");
    if (text == NULL) {
        return CLI_OK;
    }
    const size_t len = strlen(text);
    if (len == 0 || len > NUMBER_DIGITS_MAX || strspn(text, "0123456789") != len ||
        text[0] == '0') {
        return cli_usage(c, NULL, "--number %.32s: expected a positive number of at most %d digits",
                         text, NUMBER_DIGITS_MAX);
    }
    *ret = strtoull(text, NULL, 10);
    return CLI_OK;
}

static uint32_t put_source_versions(const struct cli *c, struct buf *out)
{
    struct mp_writer w;
    uint32_t count = 0;
    mp_writer_init(&w, out);
    for (; cli_get_nth(c, "upgrade-from", count) != NULL; count++) {
        mp_put_str(&w, cli_get_nth(c, "upgrade-from", count));
    }
    return count;
}

/* Initialises `words`, which stays empty without the option. The caller releases it, also after an error. */
static int get_command(struct cli *c, const char *option, struct buf *words)
{
    struct errmsg em = ERRMSG_INIT;
    const char *text = cli_get(c, option);
    buf_init(words, text == NULL ? 1 : strlen(text) + 1);
    if (text == NULL) {
        return CLI_OK;
    }
    if (shell_words_split(text, (struct shell_words_options){.command = true}, words, &em) != 0) {
        return cli_usage(c, NULL, "--%s: %s", option, em.text);
    }
    if (!component_command_is_valid(buf_blob(words))) {
        return cli_usage(c, "put a longer command into a script in the archive",
                         "--%s: expected a program and its arguments, with fewer than %d bytes, at "
                         "most %d words and no control characters",
                         option, RELEASE_COMMAND_MAX, WORKLOAD_WORDS_MAX);
    }
    return CLI_OK;
}

static int put_commands(struct cli *c, struct release_manifest *m, struct buf *entries)
{
    int rc = CLI_OK;
    for (size_t i = 0; rc == CLI_OK && i < COMPONENT_COMMANDS; i++) {
        struct buf words;
        rc = get_command(c, component_command_names[i], &words);
        const struct release_command entry = {.name = blob_str(component_command_names[i]),
                                              .from = 1,
                                              .to = 1,
                                              .words = buf_blob(&words)};
        if (rc == CLI_OK && words.len > 0) {
            msg_list_add(&release_command_desc, &entry, entries, &m->migrations.count);
        }
        buf_fini(&words);
    }
    m->migrations.raw = buf_blob(entries);
    return rc;
}

/* Sets *ret_option to an option whose command the release does not have. */
static int compare_commands(struct cli *c, const struct release_manifest *m,
                            const char **ret_option)
{
    struct blob commands[COMPONENT_COMMANDS];
    if (!component_commands_read(m->migrations, commands) && cli_is_component(m)) {
        return cli_fail(c, -ERR_UNSUPPORTED, "sign with the version of RAP that created the file",
                        "%s has a command that this version cannot show", c->operands[0]);
    }
    int rc = CLI_OK;
    for (size_t i = 0; rc == CLI_OK && i < COMPONENT_COMMANDS; i++) {
        struct buf words;
        rc = get_command(c, component_command_names[i], &words);
        if (words.len > 0 && !blob_equal(buf_blob(&words), commands[i])) {
            *ret_option = component_command_names[i];
        }
        buf_fini(&words);
    }
    return rc;
}

static int check_options(struct cli *c)
{
    const char *component = cli_get(c, "component");
    if (component == NULL || strcmp(component, RELEASE_OF_NODE) == 0) {
        return cli_usage(c, NULL,
                         "--migrate, --preflight, --no-downgrade, --upgrade-from and --number "
                         "require --component");
    }
    if (strcmp(component, COMPONENT_OF_CLIENTS) == 0) {
        return cli_usage(c, "to sign clients, omit --component",
                         "the component " COMPONENT_OF_CLIENTS " is reserved for clients");
    }
    if (cli_get(c, "version") == NULL) {
        return cli_usage(c, "add an option such as --version 2.1",
                         "a release of a component needs a version");
    }
    if (cli_get(c, "floor") != NULL) {
        return cli_usage(c, "use --no-downgrade", "--floor applies only to the node's program");
    }
    if (cli_get_nth(c, "upgrade-from", COMPONENT_UPGRADE_FROM_MAX) != NULL ||
        operand_at(c, RELEASE_FILES_MAX) != NULL) {
        return cli_usage(c, NULL, "a release has at most %d archives and %d source versions",
                         RELEASE_FILES_MAX, COMPONENT_UPGRADE_FROM_MAX);
    }
    return CLI_OK;
}

static int put_archives(struct cli *c, struct release_manifest *m, struct buf *files)
{
    for (size_t i = 0; operand_at(c, i) != NULL; i++) {
        uint8_t hash[PKI_HASH_BYTES];
        struct release_file f;
        const int rc = describe_archive(c, operand_at(c, i), hash, &f);
        if (rc != CLI_OK) {
            return rc;
        }
        if (has_archive(m, f.system, blob_of(NULL, 0))) {
            return cli_usage(c, "name the system of each archive, as in amd64=FILE arm64=FILE",
                             "%s is the second archive for system %.*s", operand_at(c, i),
                             (int)f.system.len, (const char *)f.system.data);
        }
        msg_list_add(&release_file_desc, &f, files, &m->files.count);
        m->files.raw = buf_blob(files);
    }
    return CLI_OK;
}

int cli_component_describe(struct cli *c, struct buf *manifest)
{
    char name[NAME_MAX_BYTES + 1];
    struct errmsg em = ERRMSG_INIT;
    int rc = check_options(c);
    if (rc != CLI_OK) {
        return rc;
    }
    struct release_manifest m = {.component = blob_str(cli_get(c, "component")),
                                 .version = blob_str(cli_get(c, "version")),
                                 .signed_at_ms = clock_wall_ms(),
                                 .downgrade = cli_get(c, "no-downgrade") != NULL
                                                  ? RELEASE_DOWNGRADE_FORBIDDEN
                                                  : RELEASE_DOWNGRADE_ALLOWED};
    m.number = (uint64_t)m.signed_at_ms;
    AUTO_BUF(files, RELEASE_MANIFEST_BYTES);
    AUTO_BUF(sources, RELEASE_MANIFEST_BYTES);
    AUTO_BUF(commands, RELEASE_MANIFEST_BYTES);
    m.upgrade_from.count = put_source_versions(c, &sources);
    m.upgrade_from.raw = buf_blob(&sources);
    rc = get_number(c, &m.number);
    if (rc == CLI_OK) {
        rc = put_commands(c, &m, &commands);
    }
    if (rc == CLI_OK && release_check_component(&m, name, &em) != 0) {
        rc = cli_usage(c, "use options such as --component shop --version 2.1", "%s", em.text);
    }
    if (rc == CLI_OK) {
        rc = put_archives(c, &m, &files);
    }
    if (rc == CLI_OK) {
        m.source = blob_str(cli_get(c, "source") == NULL ? "" : cli_get(c, "source"));
        msg_encode(&release_manifest_desc, &m, manifest);
    }
    if (rc == CLI_OK && manifest->err != 0) {
        rc = cli_usage(c, NULL,
                       "the release's archives, source versions and commands exceed %d bytes",
                       RELEASE_MANIFEST_BYTES);
    }
    return rc;
}

int cli_component_compare_options(struct cli *c, const struct release_manifest *m)
{
    const char *component = cli_get(c, "component");
    uint64_t number = m->number;
    struct buf sources;
    buf_init(&sources, RELEASE_MANIFEST_BYTES);
    const bool other_sources = put_source_versions(c, &sources) > 0 &&
                               !blob_equal(buf_blob(&sources), m->upgrade_from.raw);
    buf_fini(&sources);
    const char *option = NULL;
    int rc = get_number(c, &number);
    if (rc == CLI_OK) {
        rc = compare_commands(c, m, &option);
    }
    if (component != NULL && !blob_equal(m->component, blob_str(component))) {
        option = "component";
    } else if (cli_get(c, "no-downgrade") != NULL && m->downgrade != RELEASE_DOWNGRADE_FORBIDDEN) {
        option = "no-downgrade";
    } else if (other_sources || number != m->number) {
        option = other_sources ? "upgrade-from" : "number";
    }
    if (rc != CLI_OK || option == NULL) {
        return rc;
    }
    return cli_fail(c, -ERR_CONFLICT, "use a new file for a different release",
                    "%s already describes a release that does not match --%s", c->operands[0],
                    option);
}

/* --- messages --- */

void cli_component_show_commands(struct cli *c, struct blob manifest)
{
    struct release_manifest m;
    struct blob commands[COMPONENT_COMMANDS];
    if (msg_decode(&release_manifest_desc, MSG_LENIENT, manifest, &m) != 0 ||
        !component_commands_read(m.migrations, commands)) {
        return; /* A release of the node's program has storage formats instead. */
    }
    for (size_t i = 0; i < COMPONENT_COMMANDS; i++) {
        char *text = component_command_text(commands[i]);
        if (text != NULL) {
            cli_note(c, "You sign this %s command: %s", component_command_names[i], text);
        }
        free(text);
    }
}

void cli_component_report_signed(struct cli *c, const struct release_manifest *m,
                                 uint32_t signatures)
{
    struct mp_reader r;
    mp_reader_init(&r, m->upgrade_from.raw);
    for (uint32_t i = 0; i < m->upgrade_from.count; i++) {
        const struct blob version = mp_get_str(&r, NAME_MAX_BYTES);
        cli_note(c, "The release can replace version %.*s.", (int)version.len,
                 (const char *)version.data);
    }
    if (m->downgrade == RELEASE_DOWNGRADE_FORBIDDEN) {
        cli_note(c, "The release forbids a downgrade: a node on which it fails is fenced.");
    }
    cli_tell(c,
             "Signed release %.*s@%.*s (signatures: %u). When it has enough signatures, run `rap "
             "release add %s ARCHIVE...`.",
             (int)m->component.len, (const char *)m->component.data, (int)m->version.len,
             (const char *)m->version.data, signatures, c->operands[0]);
}

void cli_component_report_added(struct cli *c, struct blob answer)
{
    char name[NAME_MAX_BYTES + 1];
    mp_find_str(answer, "version", name, sizeof name);
    util_done(c, answer, "Added release %s. Use it in a manifest with `release: %s`.", name, name);
}
