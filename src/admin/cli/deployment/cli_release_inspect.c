/* `rap release inspect`: the signed description of a release, from a file or from the cluster. */
#include "admin/cli/cli_util.h"

#include "base/file.h"
#include "base/os/files.h"
#include "pki/release.h"
#include "wire/component.h"
#include "wire/node_msg.h"

static int fetch_release(struct cli *c, const char *version, struct buf *out)
{
    char hex[2 * RELEASE_SIGNED_BYTES + 1];
    uint8_t bytes[RELEASE_SIGNED_BYTES];
    struct buf doc, path;
    buf_init(&doc, CLIENT_DOC_MAX);
    util_path(&path, "/v1/releases/", version, "/description");
    const int rc = client_get(c, &path, &doc);
    buf_fini(&path);
    mp_find_str(buf_blob(&doc), "signed", hex, sizeof hex);
    buf_fini(&doc);
    if (rc != CLI_OK) {
        return rc;
    }
    const size_t len = strlen(hex) / 2;
    if (len == 0 || hex_decode(hex, bytes, len) != 0) {
        return cli_fail(c, -ERR_MALFORMED, NULL,
                        "the cluster sent an unreadable description of release %s", version);
    }
    buf_add(out, bytes, len);
    return CLI_OK;
}

static void put_text(struct util_body *b, const char *key, struct blob value)
{
    char text[RELEASE_SOURCE_MAX + 1];
    text_copy(text, sizeof text, value);
    mp_doc_str(&b->w, &b->d, key, value.len == 0 ? NULL : text);
}

/* Lists only the keys whose signature is valid. */
static void put_signers(struct util_body *b, const struct signed_release *release)
{
    struct release_signature s;
    struct mp_reader r;
    uint32_t count = 0;
    mp_doc_key(&b->w, &b->d, "signers");
    const size_t list = mp_list_begin(&b->w);
    mp_reader_init(&r, release->signatures.raw);
    for (uint32_t i = 0; i < release->signatures.count; i++) {
        char hex[2 * PKI_KEY_BYTES + 1];
        if (msg_decode(&release_signature_desc, MSG_LENIENT, mp_get_bin(&r, RELEASE_SIGNED_BYTES),
                       &s) == 0 &&
            release_is_signed_by(release, s.key)) {
            hex_encode(s.key.data, s.key.len, hex);
            mp_put_str(&b->w, hex);
            count++;
        }
    }
    mp_list_end(&b->w, list, count);
}

static void put_files(struct util_body *b, const char *key, const struct release_manifest *m)
{
    struct mp_reader r;
    mp_doc_key(&b->w, &b->d, key);
    mp_put_array(&b->w, m->files.count);
    mp_reader_init(&r, m->files.raw);
    for (uint32_t i = 0; i < m->files.count; i++) {
        char system[RELEASE_SYSTEM_MAX + 1];
        struct release_file f;
        struct mp_doc d;
        /* release_read has decoded every file. */
        CHECK(msg_decode(&release_file_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &f) == 0);
        text_copy(system, sizeof system, f.system);
        mp_doc_begin(&b->w, &d);
        mp_doc_str(&b->w, &d, "system", system);
        mp_doc_hex(&b->w, &d, "sha256", f.sha256);
        mp_doc_int(&b->w, &d, "size_bytes", (int64_t)f.size);
        mp_doc_end(&b->w, &d);
    }
}

static void put_migrations(struct util_body *b, struct mp_list migrations)
{
    struct mp_reader r;
    mp_doc_key(&b->w, &b->d, "migrations");
    mp_put_array(&b->w, migrations.count);
    mp_reader_init(&r, migrations.raw);
    for (uint32_t i = 0; i < migrations.count; i++) {
        char store[RELEASE_STORE_MAX + 1];
        struct release_migration g;
        struct mp_doc d;
        /* release_read has decoded every migration. */
        CHECK(msg_decode(&release_migration_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &g) == 0);
        text_copy(store, sizeof store, g.store);
        mp_doc_begin(&b->w, &d);
        mp_doc_str(&b->w, &d, "store", store);
        mp_doc_int(&b->w, &d, "oldest_format", (int64_t)g.from);
        mp_doc_int(&b->w, &d, "target_format", (int64_t)g.to);
        mp_doc_end(&b->w, &d);
    }
}

/* False: the entries of `migrations` are not commands. */
static bool put_signed_commands(struct util_body *b, const struct release_manifest *m)
{
    static const char *const keys[COMPONENT_COMMANDS] = {
        [COMMAND_PREFLIGHT] = "preflight_command", [COMMAND_MIGRATE] = "migrate_command"};
    struct blob commands[COMPONENT_COMMANDS];
    if (!component_commands_read(m->migrations, commands)) {
        return false;
    }
    for (size_t i = 0; i < COMPONENT_COMMANDS; i++) {
        char *text = component_command_text(commands[i]);
        mp_doc_str(&b->w, &b->d, keys[i], text);
        free(text);
    }
    return true;
}

static void put_release(struct util_body *b, const struct release_set_item *release)
{
    const struct release_manifest *m = &release->manifest;
    put_text(b, "component", m->component);
    put_text(b, "version", m->version);
    mp_doc_int(&b->w, &b->d, "number", (int64_t)m->number);
    mp_doc_int(&b->w, &b->d, "floor", (int64_t)m->floor);
    put_text(b, "source", m->source);
    mp_doc_time(&b->w, &b->d, "signed_at", m->signed_at_ms);
    put_signers(b, &release->whole);
    put_files(b, "files", m);
    const struct mp_list none = {.count = 0};
    put_migrations(b, put_signed_commands(b, m) ? none : m->migrations);
}

static int print_release(struct cli *c, struct blob bytes)
{
    struct errmsg em = ERRMSG_INIT;
    struct release_set set;
    struct util_body b;
    const int rc = release_set_read(bytes, &set, &em);
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    util_body_begin(&b);
    put_release(&b, &set.items[0]);
    if (set.count > 1) {
        put_files(&b, "clients", &set.items[1].manifest);
    }
    out_doc(c, util_body_end(&b));
    util_body_fini(&b);
    return CLI_OK;
}

int cli_run_release_inspect(struct cli *c)
{
    const char *name = c->operands[0];
    struct errmsg em = ERRMSG_INIT;
    int rc = CLI_OK;
    AUTO_BUF(bytes, RELEASE_SET_BYTES);
    if (os_path_name(name) == name && !file_exists(name)) {
        rc = fetch_release(c, name, &bytes);
    } else {
        const int err = file_read(name, &bytes, &em);
        rc = err == 0 ? CLI_OK : cli_fail_here(c, err, NULL, "cannot inspect the release", &em);
    }
    if (rc == CLI_OK) {
        rc = print_release(c, buf_blob(&bytes));
    }
    return rc;
}
