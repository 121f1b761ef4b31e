/* `rap release`: what happens where the keys are. A release is one small file, which every key signs in its turn, wherever it is kept;
 * the programs are named by their hashes in it. */
#include "admin/cli/trust/cli_owner.h"
#include "admin/cli/cli_util.h"
#include "admin/cli/deployment/cli_component.h"
#include "admin/cli/deployment/release_inputs.h"

#include "package/build.h"
#include "base/clock.h"
#include "base/file.h"
#include "pki/release.h"
#include "wire/component.h"
#include "wire/method.h"
#include "wire/node_msg.h"

#include <errno.h>
#include <unistd.h>

#define TEXTS 14         /* of a request, with: */
#define TEXT_BYTES 2000  /* each; in hex they fit into a value of the API */
#define TEXTS_SIGNED ((CMD_BODY_MAX - 512) / (2 * TEXT_BYTES + 3)) /* of a request from another host */

static void hex_of(struct blob b, struct buf *out)
{
    char hex[2 * TEXT_BYTES + 1];
    for (size_t at = 0; at < b.len; at += TEXT_BYTES) {
        size_t len = b.len - at < TEXT_BYTES ? b.len - at : TEXT_BYTES;
        hex_encode(b.data + at, len, hex);
        buf_add_str(out, hex);
    }
}

/* --- keys --- */

static int new_key(struct cli *c, const char *path)
{
    struct buf passphrase = {.len = 0};
    struct errmsg em = ERRMSG_INIT;
    uint8_t public[PKI_KEY_BYTES];
    char hex[2 * PKI_KEY_BYTES + 1];
    if (file_exists(path)) {
        return cli_usage(c, NULL, "%s already exists, and a key file is never overwritten", path);
    }
    if (c->dry_run && !pkcs11_is_uri(path)) {
        struct util_body doc;
        util_body_begin(&doc);
        mp_doc_bool(&doc.w, &doc.d, "dry_run", true);
        mp_doc_str(&doc.w, &doc.d, "file", path);
        out_doc(c, util_body_end(&doc));
        util_body_fini(&doc);
        cli_note(c, "dry run: no key was created");
        return CLI_OK;
    }
    struct pki_key *key = NULL;
    int rc = pkcs11_is_uri(path) ? pkcs11_key_open(c, path, &key)
                                 : cli_new_passphrase(c, &passphrase);
    if (rc != CLI_OK) {
        buf_wipe(&passphrase);
        return rc;
    }
    if (key == NULL) {
        key = pki_key_generate();
        rc = pki_key_save(key, path, passphrase.len == 0 ? NULL : buf_cstr(&passphrase), &em);
    }
    buf_wipe(&passphrase);
    pki_key_public(key, public);
    pki_key_free(key);
    if (rc != 0) {
        return cli_fail_here(c, rc, NULL, "cannot save the key", &em);
    }
    hex_encode(public, sizeof public, hex);
    if (c->json) {
        struct util_body doc;
        util_body_begin(&doc);
        mp_doc_str(&doc.w, &doc.d, "key", hex);
        out_json(c, util_body_end(&doc));
        util_body_fini(&doc);
        return CLI_OK;
    }
    fprintf(c->out, "%s\n", hex);
    cli_note(
        c, "this is the public key; the cluster owner registers it with `rap release keys --name`");
    return CLI_OK;
}

static int put_names(struct cli *c, struct release_keys *k, struct buf *raw)
{
    struct mp_writer w;
    const char *name;
    mp_writer_init(&w, raw);
    for (size_t i = 0; (name = cli_get_nth(c, "name", i)) != NULL; i++) {
        uint8_t key[PKI_KEY_BYTES];
        if (hex_decode(name, key, sizeof key) != 0) {
            return cli_usage(
                c, "run `rap release keys --new FILE` to create a key and print its public key",
                "--name %.70s: not a release public key", name);
        }
        mp_put_bin(&w, blob_of(key, sizeof key));
        k->keys.count++;
    }
    k->keys.raw = buf_blob(raw);
    return k->keys.count > RELEASE_KEYS_MAX
               ? cli_usage(c, NULL, "too many release signing keys (the limit is %d)",
                           RELEASE_KEYS_MAX)
               : CLI_OK;
}

static int name_keys(struct cli *c)
{
    struct buf now, raw, whole, hex, path;
    struct util_body body;
    struct owner_root owner = {.key = NULL};
    struct release_keys k = {.need = 0};
    struct mp_reader r;
    int64_t need = 0;
    buf_init(&raw, RELEASE_KEYS_BYTES);
    buf_init(&whole, RELEASE_SIGNED_KEYS_BYTES);
    buf_init(&hex, 4096);
    util_path(&path, "/v1/release-keys", NULL, "");
    util_body_begin(&body);
    int rc = util_fetch(c, "/v1/release-keys", NULL, &now);
    mp_reader_init(&r, mp_find(buf_blob(&now), "items"));
    k.seq = rc == CLI_OK && mp_get_array(&r, 1) == 1 ? (uint64_t)mp_find_int(mp_skip(&r), "seq") + 1
                                                     : 1;
    buf_fini(&now);
    rc = rc != CLI_OK ? rc : cli_get_count(c, "need", &need);
    rc = rc != CLI_OK || cli_get(c, "none") != NULL ? rc : put_names(c, &k, &raw);
    k.need = k.keys.count == 0 ? 0 : need == 0 ? 1 : (uint64_t)need;
    if (rc == CLI_OK && k.need > k.keys.count) {
        rc = cli_usage(c, NULL, "--need %lld exceeds the number of keys (%u)", (long long)need,
                       k.keys.count);
    }
    rc = rc != CLI_OK ? rc : util_own_cluster(c, &k.cluster_id);
    rc = rc != CLI_OK ? rc : owner_open(c, &k.cluster_id, NULL, &owner);
    if (rc == CLI_OK) {
        release_keys_sign(owner.key, &k, &whole);
        rc = cli_check_signed(c, owner.key);
    }
    if (rc == CLI_OK) {
        hex_of(buf_blob(&whole), &hex);
        mp_doc_str(&body.w, &body.d, "keys", buf_cstr(&hex));
        rc = util_mutate(c, "POST", &path, util_body_end(&body),
                         k.keys.count == 0 ? "Removed all release signing keys."
                                           : "Updated the release signing keys.");
    }
    owner_close(&owner);
    util_body_fini(&body);
    buf_fini(&path);
    buf_fini(&raw);
    buf_fini(&whole);
    buf_fini(&hex);
    return rc;
}

int cli_run_release_keys(struct cli *c)
{
    struct out_col cols[OUT_COLS_MAX];
    if (cli_get(c, "new") != NULL) {
        return new_key(c, cli_get(c, "new"));
    }
    if (cli_get(c, "name") != NULL || cli_get(c, "none") != NULL) {
        return name_keys(c);
    }
    size_t n = cli_method_cols(METHOD(release, keys), cols);
    struct out_list list = {"/v1/release-keys", cols, n, false,
                            "No release signing keys. See `rap help release keys`."};
    return out_list(c, &list);
}

/* --- programs --- */

static size_t programs_count(const struct cli *c)
{
    return (c->operands[1] != NULL) + c->more_count;
}

static const char *program(const struct cli *c, size_t i)
{
    return i == 0 ? c->operands[1] : c->more[i - 1];
}

/* --- sign --- */

/* A release number has 14 digits, which is more than cli_get_count accepts. */
static int get_floor(struct cli *c, int64_t *ret)
{
    const char *text = cli_get(c, "floor");
    if (text == NULL) {
        return CLI_OK;
    }
    const size_t len = strlen(text);
    if (len == 0 || len > 18 || strspn(text, "0123456789") != len) {
        return cli_usage(c, "run `rap release list --wide` to see the release numbers",
                         "--floor %.32s: expected a release number", text);
    }
    *ret = strtoll(text, NULL, 10);
    return CLI_OK;
}

static int check_version(struct cli *c, const char *version)
{
    static const char allowed[] = "0123456789abcdefghijklmnopqrstuvwxyz"
                                  "ABCDEFGHIJKLMNOPQRSTUVWXYZ.+~_-:";
    const size_t len = strlen(version);
    if (len == 0 || len > NAME_MAX_BYTES || strspn(version, allowed) != len || version[0] == '-' ||
        version[0] == '.') {
        return cli_usage(c, "use a version such as 1.4.0",
                         "--version \"%.70s\": expected 1 to %d letters, digits and characters of "
                         "\".+~_-:\", without a leading period or hyphen",
                         version, NAME_MAX_BYTES);
    }
    if (release_version_is_reserved(blob_str(version))) {
        return cli_usage(c, "use a version such as 1.4.0",
                         "--version %s: commands use this word, so a release cannot have it as "
                         "its name",
                         version);
    }
    return CLI_OK;
}

/* What it brings to a newer form is said before anybody signs; all forms before are read. */
static void put_migrations(const struct build *b, struct buf *raw, uint32_t *count)
{
    for (unsigned i = 0; i < BUILD_STORES; i++) {
        const struct release_migration g = {
            .store = blob_str(build_store_word(i)), .from = 1, .to = b->forms[i]};
        if (g.to > 0) {
            msg_list_add(&release_migration_desc, &g, raw, count);
        }
    }
}

static void tell_migrations(struct cli *c, const struct release_manifest *m)
{
    struct mp_reader r;
    struct release_migration g;
    struct buf text;
    buf_init(&text, 1024);
    mp_reader_init(&r, m->migrations.raw);
    for (uint32_t i = 0; i < m->migrations.count; i++) {
        if (msg_decode(&release_migration_desc, MSG_LENIENT, mp_get_bin(&r, RELEASE_MANIFEST_BYTES),
                       &g) == 0) {
            buf_addf(&text, "%s%.*s %llu", text.len == 0 ? "" : ", ", (int)g.store.len,
                     (const char *)g.store.data, (unsigned long long)g.to);
        }
    }
    if (text.len > 0) {
        cli_note(c, "Schema versions after this release: %s.", buf_cstr(&text));
    }
    buf_fini(&text);
}

static bool is_valid_source(const char *source)
{
    const size_t len = source == NULL ? 0 : strlen(source);
    for (size_t i = 0; i < len; i++) {
        if (source[i] < ' ' || source[i] > '~') {
            return false;
        }
    }
    return len <= RELEASE_SOURCE_MAX;
}

/* Appends the manifest for the node's files or for the clients, unless there are none. `m` has the other fields. */
static int put_manifest(struct cli *c, struct release_manifest m,
                        const struct release_inputs *inputs, struct buf *out)
{
    struct buf files;
    buf_init(&files, RELEASE_MANIFEST_BYTES);
    for (size_t i = 0; i < inputs->count; i++) {
        const struct release_input *in = &inputs->files[i];
        /* Every component's archive declares an unpacked size, but no node unpacks a client. */
        const struct release_file f = {.system = blob_str(in->system),
                                       .sha256 = blob_of(in->sha256, sizeof in->sha256),
                                       .size = in->bytes.len,
                                       .unpacked_bytes = in->is_client ? in->bytes.len : 0};
        if (in->is_client == release_is_of_clients(&m)) {
            msg_list_add(&release_file_desc, &f, &files, &m.files.count);
        }
    }
    m.files.raw = buf_blob(&files);
    const bool fits = m.component.len + 1 + m.version.len <= NAME_MAX_BYTES ||
                      !release_is_of_clients(&m);
    if (m.files.count > 0) {
        msg_encode(&release_manifest_desc, &m, out);
    }
    buf_fini(&files);
    return m.files.count == 0 || (out->err == 0 && fits && m.version.len <= NAME_MAX_BYTES)
               ? CLI_OK
               : cli_usage(c, NULL,
                           "the release has too many binaries, or its version is too long");
}

/* The version of a component has no "~" or ":", and begins with a letter or digit. */
static void client_version(struct blob version, char ret[NAME_MAX_BYTES + 1])
{
    text_copy(ret, NAME_MAX_BYTES + 1, version);
    for (char *at = strpbrk(ret, "~:"); at != NULL; at = strpbrk(at, "~:")) {
        *at = '-';
    }
    if (strchr("+_-", ret[0]) != NULL) {
        ret[0] = 'v';
    }
}

static int describe_inputs(struct cli *c, const struct release_inputs *inputs, uint64_t floor,
                           struct buf manifests[RELEASE_SET_MAX])
{
    const struct build *build = &inputs->files[0].build;
    char version[NAME_MAX_BYTES + 1], of_clients[NAME_MAX_BYTES + 1];
    struct buf migrations;
    if (floor > build->number) {
        return cli_usage(c, NULL, "--floor %llu is higher than this release's own number, %llu",
                         (unsigned long long)floor, (unsigned long long)build->number);
    }
    (void)snprintf(version, sizeof version, "%.*s-%llu", BUILD_VERSION_MAX, build->version,
                   (unsigned long long)build->number);
    struct release_manifest node = {
        .version = blob_str(cli_get(c, "version") != NULL ? cli_get(c, "version") : version),
        .number = build->number,
        .signed_at_ms = clock_wall_ms(),
        .source = blob_str(cli_get(c, "source") == NULL ? "" : cli_get(c, "source"))};
    struct release_manifest clients = node;
    client_version(node.version, of_clients);
    clients.component = blob_str(COMPONENT_OF_CLIENTS);
    clients.version = blob_str(of_clients);
    clients.downgrade = RELEASE_DOWNGRADE_ALLOWED;
    node.component = blob_str(RELEASE_OF_NODE);
    node.floor = floor;
    buf_init(&migrations, RELEASE_MANIFEST_BYTES);
    for (size_t i = 0; i < inputs->count && migrations.len == 0; i++) {
        if (!inputs->files[i].is_client) {
            put_migrations(&inputs->files[i].build, &migrations, &node.migrations.count);
        }
    }
    node.migrations.raw = buf_blob(&migrations);
    int rc = put_manifest(c, node, inputs, &manifests[0]);
    rc = rc != CLI_OK ? rc : put_manifest(c, clients, inputs, &manifests[1]);
    buf_fini(&migrations);
    return rc == CLI_OK && floor > 0 && manifests[0].len == 0
               ? cli_usage(c, NULL, "--floor applies only to the node's program")
               : rc;
}

/* Writes the manifests of the node release and the client release. A manifest without files stays empty. */
static int describe(struct cli *c, struct buf manifests[RELEASE_SET_MAX])
{
    struct release_inputs inputs = {.count = 0};
    int64_t floor = 0;
    int rc = get_floor(c, &floor);
    rc = rc != CLI_OK ? rc : release_inputs_read(c, NULL, &inputs);
    rc = rc != CLI_OK ? rc : describe_inputs(c, &inputs, (uint64_t)floor, manifests);
    release_inputs_fini(&inputs);
    return rc;
}

/* Whoever signs sees what, and that it is what they built themselves, where they name it. */
static int compare(struct cli *c, struct blob file, struct release_set *ret_set,
                   struct release_inputs *ret)
{
    struct errmsg em = ERRMSG_INIT;
    int rc = release_set_read(file, ret_set, &em);
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    const struct release_manifest *m = &ret_set->items[0].manifest;
    return cli_is_component(m) ? cli_component_compare_archives(c, m)
                               : release_inputs_read(c, ret_set, ret);
}

/* A signature covers every file, so a signer who gave only some of them learns which are left. */
static void tell_uncompared(struct cli *c, const struct release_manifest *m,
                            const struct release_inputs *inputs)
{
    struct mp_reader r;
    mp_reader_init(&r, m->files.raw);
    for (uint32_t i = 0; inputs->count > 0 && i < m->files.count; i++) {
        struct release_file f;
        bool compared = false;
        CHECK(msg_decode(&release_file_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &f) == 0);
        for (size_t k = 0; k < inputs->count; k++) {
            compared = compared || (inputs->files[k].is_client == release_is_of_clients(m) &&
                                    blob_equal(f.system, blob_str(inputs->files[k].system)));
        }
        if (!compared) {
            cli_note(c, "warning: you also sign the %s for %.*s, which you did not give",
                     release_is_of_clients(m) ? "client" : "file", (int)f.system.len,
                     (const char *)f.system.data);
        }
    }
}

/* The first signer describes it; what a later one says otherwise would not be what they sign. */
static int compare_options(struct cli *c, const char *path, const struct release_manifest *m)
{
    const char *version = cli_get(c, "version");
    int64_t floor = 0;
    char of_clients[NAME_MAX_BYTES + 1];
    if (version != NULL && release_is_of_clients(m)) {
        client_version(blob_str(version), of_clients);
        version = of_clients;
    }
    int rc = get_floor(c, &floor);
    if (rc == CLI_OK && ((version != NULL && !blob_equal(m->version, blob_str(version))) ||
                         (cli_get(c, "floor") != NULL && (uint64_t)floor != m->floor))) {
        rc = cli_fail(c, -ERR_CONFLICT, "use a new file for a different release",
                      "%s already describes version %.*s with floor %llu", path,
                      (int)m->version.len, (const char *)m->version.data,
                      (unsigned long long)m->floor);
    }
    if (rc == CLI_OK && cli_get(c, "source") != NULL &&
        !blob_equal(m->source, blob_str(cli_get(c, "source")))) {
        rc = cli_fail(c, -ERR_CONFLICT, "see the source with `rap release inspect FILE`",
                      "%s already describes a release from another source", path);
    }
    return rc != CLI_OK ? rc : cli_component_compare_options(c, m);
}

static int read_for_signing(struct cli *c, struct buf *file, struct release_set *ret)
{
    const char *path = c->operands[0];
    struct release_inputs inputs = {.count = 0};
    struct errmsg em = ERRMSG_INIT;
    const int e = file_read(path, file, &em);
    int rc = e != 0 ? cli_fail_here(c, e, NULL, "cannot sign the release", &em)
                    : compare(c, buf_blob(file), ret, &inputs);
    rc = rc != CLI_OK ? rc : compare_options(c, path, &ret->items[0].manifest);
    for (size_t i = 0; rc == CLI_OK && i < ret->count; i++) {
        tell_uncompared(c, &ret->items[i].manifest, &inputs);
    }
    release_inputs_fini(&inputs);
    return rc;
}

static int sign_all(const struct pki_key *key, const struct release_set *set, struct buf *out,
                    struct errmsg *em)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < set->count; i++) {
        struct buf one;
        buf_init(&one, RELEASE_SIGNED_BYTES);
        rc = release_sign(key, &set->items[i].whole, &one, em);
        buf_add(out, one.data, one.len);
        buf_fini(&one);
    }
    return rc;
}

static void report_signed(struct cli *c, const struct release_set *set)
{
    const struct release_manifest *m = &set->items[0].manifest;
    const uint32_t signatures = set->items[0].whole.signatures.count;
    if (cli_is_component(m)) {
        cli_component_report_signed(c, m, signatures);
        return;
    }
    tell_migrations(c, m);
    cli_tell(c,
             "Signed %s %.*s%s (signatures: %u). When it has enough signatures, run `rap "
             "release add %s PROGRAM...`.",
             release_is_of_clients(m) ? "client release" : "release", (int)m->version.len,
             (const char *)m->version.data, set->count > 1 ? " with its clients" : "", signatures,
             c->operands[0]);
}

int cli_run_release_sign(struct cli *c)
{
    const char *path = c->operands[0];
    struct buf before, manifests[RELEASE_SET_MAX], out;
    struct release_set set = {.count = 0};
    struct errmsg em = ERRMSG_INIT;
    struct pki_key *key = NULL;
    buf_init(&before, RELEASE_SET_BYTES);
    buf_init(&manifests[0], RELEASE_MANIFEST_BYTES);
    buf_init(&manifests[1], RELEASE_MANIFEST_BYTES);
    buf_init(&out, RELEASE_SET_BYTES);
    int rc = CLI_OK;
    if (file_exists(path)) {
        rc = read_for_signing(c, &before, &set);
    } else if (programs_count(c) == 0) {
        rc = cli_usage(c, "rap release sign next.release --key K rap_*.deb",
                       "%s does not exist: specify the binaries to create the release from", path);
    } else if (!is_valid_source(cli_get(c, "source"))) {
        rc = cli_usage(c, NULL, "--source: expected at most %d printable ASCII characters",
                       RELEASE_SOURCE_MAX);
    } else if (cli_component_is_requested(c)) {
        rc = cli_component_describe(c, &manifests[0]);
    } else {
        rc = cli_get(c, "version") == NULL ? CLI_OK : check_version(c, cli_get(c, "version"));
        rc = rc != CLI_OK ? rc : describe(c, manifests);
    }
    for (size_t i = 0; i < ARRAY_SIZE(manifests); i++) {
        if (manifests[i].len > 0) {
            set.items[set.count++].whole.manifest = buf_blob(&manifests[i]);
        }
    }
    if (rc == CLI_OK && !pkcs11_is_uri(cli_get(c, "key")) && access(cli_get(c, "key"), F_OK) != 0 &&
        errno == ENOENT) {
        rc = cli_fail(c, -ERR_NOT_FOUND, "create a key with `rap release keys --new FILE`",
                      "release key %s does not exist", cli_get(c, "key"));
    }
    if (rc == CLI_OK) {
        cli_component_show_commands(c, set.items[0].whole.manifest);
    }
    rc = rc != CLI_OK ? rc : cli_load_root_key(c, cli_get(c, "key"), &key);
    if (rc == CLI_OK) {
        int e = sign_all(key, &set, &out, &em);
        e = e != 0 ? e : pki_key_error(key, &em);
        e = e != 0 ? e : file_write_atomic(path, buf_blob(&out), 0644, &em);
        rc = e != 0 ? cli_fail_here(c, e, NULL, "cannot sign the release", &em) : CLI_OK;
    }
    if (rc == CLI_OK && release_set_read(buf_blob(&out), &set, &em) == 0) {
        report_signed(c, &set);
    }
    pki_key_free(key);
    buf_fini(&before);
    buf_fini(&manifests[0]);
    buf_fini(&manifests[1]);
    buf_fini(&out);
    return rc;
}

/* --- add --- */

/* From `at` on, as much as a request holds. ret_have: how much the node has after it. */
static int send_piece(struct cli *c, const char *hash, struct blob all, uint64_t at,
                      uint64_t *ret_have)
{
    struct util_body body;
    struct buf path, doc;
    uint32_t n = 0;
    const uint32_t texts = c->remote != NULL ? TEXTS_SIGNED : TEXTS;
    util_path(&path, "/v1/releases/files", NULL, "");
    util_body_begin(&body);
    buf_init(&doc, CLIENT_DOC_MAX);
    mp_doc_str(&body.w, &body.d, "sha256", hash);
    mp_doc_int(&body.w, &body.d, "size", (int64_t)all.len);
    mp_doc_int(&body.w, &body.d, "offset", (int64_t)at);
    mp_doc_key(&body.w, &body.d, "bytes");
    size_t list = mp_list_begin(&body.w);
    for (; n < texts && at < all.len && *ret_have != UINT64_MAX; n++) {
        char hex[2 * TEXT_BYTES + 1];
        size_t len = all.len - at < TEXT_BYTES ? all.len - at : TEXT_BYTES;
        hex_encode(all.data + at, len, hex);
        mp_put_str(&body.w, hex);
        at += len;
    }
    mp_list_end(&body.w, list, n);
    int rc = client_send(c, "POST", &path, util_body_end(&body), &doc);
    if (rc == CLI_OK) {
        *ret_have = (uint64_t)mp_find_int(buf_blob(&doc), "have");
    }
    buf_fini(&doc);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

/* It goes on where an earlier try ended. */
static int send_file(struct cli *c, const char *name, struct blob bytes)
{
    uint8_t hash[PKI_HASH_BYTES];
    char hex[2 * PKI_HASH_BYTES + 1];
    uint64_t have = UINT64_MAX;
    unsigned told = 0;
    pki_sha256(bytes, hash);
    hex_encode(hash, sizeof hash, hex);
    int rc = send_piece(c, hex, bytes, 0, &have);
    const bool missing = have < bytes.len;
    while (rc == CLI_OK && have < bytes.len) {
        uint64_t before = have;
        rc = send_piece(c, hex, bytes, have, &have);
        if (rc == CLI_OK && have <= before) {
            rc = cli_fail(c, -ERR_IO, NULL, "the node did not accept the upload of %s", name);
        }
        unsigned percent = (unsigned)(have * 100 / bytes.len);
        if (rc == CLI_OK && c->columns > 0 && percent / 10 != told / 10) {
            told = percent;
            cli_note(c, "%s: %u %%", name, percent);
        }
    }
    if (rc == CLI_OK && missing) { /* also of a release that the cluster knows already */
        cli_note(c, "uploaded %s", name);
    }
    return rc;
}

static int send_archive(struct cli *c, const char *operand)
{
    struct buf bytes;
    int rc = cli_component_read(c, operand, &bytes);
    rc = rc != CLI_OK ? rc : send_file(c, operand, buf_blob(&bytes));
    buf_fini(&bytes);
    return rc;
}

static void report_added(struct cli *c, const struct release_manifest *m, bool is_first,
                         struct blob answer)
{
    char name[NAME_MAX_BYTES + 1];
    mp_find_str(answer, "version", name, sizeof name);
    if (cli_is_component(m)) {
        cli_component_report_added(c, answer);
    } else if (!release_is_of_clients(m)) {
        util_method_done(c, METHOD(release, add), c->operands, answer);
    } else if (is_first || !(c->json || c->wide)) { /* The command prints only one document. */
        util_done(c, answer, "Added release %s. Users download its clients from the web console.",
                  name);
    }
}

static int register_release(struct cli *c, const struct release_set_item *release, bool is_first)
{
    struct buf hex, path, doc;
    struct util_body body;
    buf_init(&hex, 2 * RELEASE_SET_BYTES + 1);
    buf_init(&doc, CLIENT_DOC_MAX);
    util_path(&path, "/v1/releases", NULL, "");
    util_body_begin(&body);
    hex_of(release->bytes, &hex);
    mp_doc_str(&body.w, &body.d, "release", buf_cstr(&hex));
    const int rc = client_send(c, "POST", &path, util_body_end(&body), &doc);
    if (rc == CLI_OK) {
        report_added(c, &release->manifest, is_first, buf_blob(&doc));
    }
    buf_fini(&hex);
    buf_fini(&doc);
    buf_fini(&path);
    util_body_fini(&body);
    return rc;
}

int cli_run_release_add(struct cli *c)
{
    struct buf file;
    struct release_set set = {.count = 0};
    struct release_inputs inputs = {.count = 0};
    struct errmsg em = ERRMSG_INIT;
    buf_init(&file, RELEASE_SET_BYTES);
    int e = file_read(c->operands[0], &file, &em);
    int rc = e != 0 ? cli_fail_here(c, e, NULL, "cannot add the release", &em)
                    : compare(c, buf_blob(&file), &set, &inputs);
    const bool component = set.count > 0 && cli_is_component(&set.items[0].manifest);
    for (size_t i = 0; rc == CLI_OK && !c->dry_run && component && i < programs_count(c); i++) {
        rc = send_archive(c, program(c, i));
    }
    for (size_t i = 0; rc == CLI_OK && !c->dry_run && i < inputs.count; i++) {
        rc = send_file(c, inputs.files[i].path, buf_blob(&inputs.files[i].bytes));
    }
    release_inputs_fini(&inputs);
    for (size_t i = 0; rc == CLI_OK && i < set.count; i++) {
        rc = register_release(c, &set.items[i], i == 0);
    }
    buf_fini(&file);
    return rc;
}
