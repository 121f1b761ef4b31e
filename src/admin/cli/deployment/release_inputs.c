#include "admin/cli/deployment/release_inputs.h"

#include "base/file.h"
#include "base/process/subprocess.h"
#include "base/text.h"
#include "package/release_parts.h"
#include "package/tarball.h"
#include "package/zip.h"

#define PORTABLE_PREFIX "linux-"
#define MACOS_PREFIX "macos-"
#define WORKSPACE_PACKAGE "rap-workspace"
#define DEB_MAGIC "!<arch>\n"
#define RPM_MAGIC "\xed\xab\xee\xdb"
/* A node's file may come from two packages. The rest is for clients and for skipped files. */
#define OPERANDS_MAX (5 * RELEASE_FILES_MAX)
#define IDENTITY_MAX 256
#define HINT "specify the packages or bundles that `./dev package` or `./dev release` built"

/* --- Debian packages --- */

/* Appends the output of `dpkg-deb OPTION -- PATH`. */
static int run_dpkg_deb(const char *option, const char *path, struct buf *out, struct errmsg *em)
{
    const char *const args[] = {
        "dpkg-deb", "--showformat=${Package} ${Version} ${Architecture}", option, "--", path, NULL};
    const int rc = subprocess_run(
        &(struct subprocess){
            .argv = args, .out = SUBPROCESS_CAPTURE, .err = SUBPROCESS_INHERIT, .output = out},
        em);
    if (rc == -ERR_NOT_FOUND || rc == -ERR_IO) {
        return errmsg_wrap(em, -ERR_IO, "Debian packages are read with dpkg-deb");
    }
    return rc == 0 ? 0
                   : errmsg_set(em, -ERR_MALFORMED, "the Debian package is damaged or too large");
}

/* Writes "PACKAGE VERSION ARCHITECTURE". */
static int read_identity(const char *path, char ret[IDENTITY_MAX], struct errmsg *em)
{
    AUTO_BUF(text, IDENTITY_MAX - 1);
    const int rc = run_dpkg_deb("--show", path, &text, em);
    text_copy(ret, IDENTITY_MAX, buf_blob(&text));
    return rc;
}

/* --- the program in an archive --- */

struct finder {
    struct buf *program;
    bool inside, is_source;
};

static int find_entry(void *data, const struct tarball_entry *entry, struct errmsg *em)
{
    struct finder *f = data;
    const char *below_top = strchr(entry->path, '/');
    (void)em;
    f->inside = below_top != NULL &&
                (strcmp(below_top, "/bin/rap") == 0 || strcmp(below_top, "/rap") == 0);
    f->is_source = f->is_source || (below_top != NULL && strcmp(below_top, "/CMakeLists.txt") == 0);
    return 0;
}

static int find_content(void *data, struct blob piece, struct errmsg *em)
{
    const struct finder *f = data;
    (void)em;
    if (f->inside) {
        buf_add(f->program, piece.data, piece.len);
    }
    return 0;
}

/* Appends TOP/bin/rap or TOP/rap, if the archive has it. ret_is_source may be NULL. */
static int extract_program(struct blob archive, struct buf *out, bool *ret_is_source,
                           struct errmsg *em)
{
    struct finder finder = {.program = out};
    const struct tarball_reader reader = {.max_bytes = out->max,
                                          .max_entries = COMPONENT_ENTRIES_MAX,
                                          .entry = find_entry,
                                          .content = find_content,
                                          .data = &finder};
    uint64_t bytes;
    const int rc = tarball_read(&reader, archive, &bytes, em);
    if (rc == 0 && ret_is_source != NULL) {
        *ret_is_source = finder.is_source && out->len == 0;
    }
    return rc;
}

/* --- one operand --- */

/* What is known of an operand while the others are read. */
struct operand {
    struct release_input file;
    char identity[IDENTITY_MAX]; /* of a Debian package */
    struct buf tar;              /* the files of a native Debian package */
    bool is_workspace, is_used, is_skipped;
};

static bool begins_with(const struct buf *bytes, const char *magic)
{
    return bytes->len >= strlen(magic) && memcmp(bytes->data, magic, strlen(magic)) == 0;
}

static bool is_portable(const struct build *build)
{
    return strncmp(build->system, PORTABLE_PREFIX, sizeof PORTABLE_PREFIX - 1) == 0;
}

/* `suffix` is appended to the system. */
static int identify(struct release_input *file, struct blob program, const char *suffix,
                    struct errmsg *em)
{
    if (!build_find(program, &file->build)) {
        return errmsg_set(em, -ERR_MALFORMED, "the file has no releasable rap binary");
    }
    file->is_client = build_is_client(program);
    const int len = snprintf(file->system, sizeof file->system, "%s%s", file->build.system, suffix);
    return (size_t)len < sizeof file->system
               ? 0
               : errmsg_set(em, -ERR_MALFORMED, "the name of the program's system is too long");
}

static int identify_node(struct release_input *file, struct blob program, const char *suffix,
                         struct errmsg *em)
{
    const int rc = identify(file, program, suffix, em);
    return rc == 0 && file->is_client
               ? errmsg_set(em, -ERR_INVALID,
                            "this is the client-only program, which cannot run an authority; to "
                            "offer it to users, specify its archive or Debian package")
               : rc;
}

static int read_debian_package(struct operand *o, struct errmsg *em)
{
    int rc = read_identity(o->file.path, o->identity, em);
    rc = rc != 0 ? rc : run_dpkg_deb("--fsys-tarfile", o->file.path, &o->tar, em);
    o->is_workspace = strncmp(o->identity, WORKSPACE_PACKAGE " ", sizeof WORKSPACE_PACKAGE) == 0;
    if (rc != 0 || o->is_workspace) {
        return rc;
    }
    AUTO_BUF(program, RELEASE_FILE_BYTES_MAX);
    rc = extract_program(buf_blob(&o->tar), &program, NULL, em);
    rc = rc != 0 ? rc : identify(&o->file, buf_blob(&program), "", em);
    if (rc == 0 && (o->file.is_client || is_portable(&o->file.build))) {
        rc = identify(&o->file, buf_blob(&program), ".deb", em);
        buf_clear(&o->tar);
    } else if (rc == 0) {
        buf_clear(&o->file.bytes);
        buf_add(&o->file.bytes, program.data, program.len);
    }
    return rc;
}

static int identify_client_archive(struct release_input *file, struct blob program,
                                   struct errmsg *em)
{
    const int rc = identify(file, program, ".tar.gz", em);
    const char *architecture = strrchr(file->build.system, '-');
    /* On Linux, the archive has its own libraries, so the distribution that built it does not matter. */
    if (rc == 0 && architecture != NULL &&
        strncmp(file->build.system, MACOS_PREFIX, sizeof MACOS_PREFIX - 1) != 0) {
        (void)snprintf(file->system, sizeof file->system, PORTABLE_PREFIX "%.16s.tar.gz",
                       architecture + 1);
    }
    return rc;
}

static int identify_bundle(struct release_input *file, struct blob program, struct errmsg *em)
{
    const int rc = identify(file, program, "", em);
    return rc == 0 && !is_portable(&file->build)
               ? errmsg_set(em, -ERR_INVALID, "the archive is not a bundle with its own libraries")
               : rc;
}

static int read_tar_archive(struct operand *o, struct errmsg *em)
{
    AUTO_BUF(program, RELEASE_FILE_BYTES_MAX);
    int rc = extract_program(buf_blob(&o->file.bytes), &program, &o->is_skipped, em);
    if (rc == 0 && !o->is_skipped) {
        rc = build_is_client(buf_blob(&program))
                 ? identify_client_archive(&o->file, buf_blob(&program), em)
                 : identify_bundle(&o->file, buf_blob(&program), em);
    }
    return rc;
}

static int read_zip_archive(struct release_input *file, struct errmsg *em)
{
    AUTO_BUF(program, RELEASE_FILE_BYTES_MAX);
    int rc = zip_extract(buf_blob(&file->bytes), "rap.exe", &program, em);
    rc = rc != 0 ? rc : identify(file, buf_blob(&program), ".zip", em);
    return rc == 0 && !file->is_client
               ? errmsg_set(em, -ERR_INVALID, "the zip archive is not a client")
               : rc;
}

static int read_program(struct release_input *file, struct errmsg *em)
{
    const int rc = identify_node(file, buf_blob(&file->bytes), "", em);
    return rc == 0 && is_portable(&file->build)
               ? errmsg_set(em, -ERR_INVALID,
                            "this program needs the libraries of its .tar.gz file")
               : rc;
}

/* A host without dpkg-deb can upload a portable Debian package, because the release lists the package's own hash. */
static bool find_listed_package(const struct release_set *listed, struct release_input *file)
{
    struct mp_reader r;
    struct release_file f;
    pki_sha256(buf_blob(&file->bytes), file->sha256);
    for (size_t k = 0; k < listed->count; k++) {
        const struct release_manifest *m = &listed->items[k].manifest;
        mp_reader_init(&r, m->files.raw);
        for (uint32_t i = 0; i < m->files.count; i++) {
            if (msg_decode(&release_file_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &f) == 0 &&
                blob_equal(f.sha256, blob_of(file->sha256, sizeof file->sha256))) {
                text_copy(file->system, sizeof file->system, f.system);
                file->is_client = release_is_of_clients(m);
                return true;
            }
        }
    }
    return false;
}

/* Checksums and their signature, the bill of materials, the container image, the Homebrew formula and the source of
 * the libraries. */
static bool is_other_artifact(const char *path)
{
    static const char *const endings[] = {
        "SHA256SUMS", "SHA256SUMS.sig", ".cdx.json", "-image.tar", ".rb", "-library-sources.tar"};
    const size_t len = strlen(path);
    for (size_t i = 0; i < ARRAY_SIZE(endings); i++) {
        if (len >= strlen(endings[i]) && strcmp(path + len - strlen(endings[i]), endings[i]) == 0) {
            return true;
        }
    }
    return false;
}

static int read_operand(struct operand *o, const struct release_set *listed, struct errmsg *em)
{
    struct release_input *file = &o->file;
    if (is_other_artifact(file->path)) {
        o->is_skipped = true;
        return 0;
    }
    const int rc = file_read(file->path, &file->bytes, em);
    if (rc != 0) {
        return rc;
    }
    if (begins_with(&file->bytes, DEB_MAGIC)) {
        return listed != NULL && find_listed_package(listed, file) ? 0 : read_debian_package(o, em);
    }
    if (begins_with(&file->bytes, RPM_MAGIC)) { /* The package's header has the build line. */
        return identify_node(file, buf_blob(&file->bytes), ".rpm", em);
    }
    if (begins_with(&file->bytes, ZIP_MAGIC)) {
        return read_zip_archive(file, em);
    }
    return release_parts_split(buf_blob(&file->bytes)).program.len == 0 && file->bytes.len > 0
               ? read_tar_archive(o, em)
               : read_program(file, em);
}

/* --- all operands --- */

/* Appends the other programs of a native package, and the workers of the same version and architecture. */
static int append_programs(struct operand *o, struct operand *all, size_t count, struct errmsg *em)
{
    struct blob packages[2] = {buf_blob(&o->tar)};
    size_t found = 1;
    for (size_t i = 0; i < count && found < ARRAY_SIZE(packages); i++) {
        if (all[i].is_workspace && strcmp(all[i].identity + strcspn(all[i].identity, " "),
                                          o->identity + strcspn(o->identity, " ")) == 0) {
            all[i].is_used = true;
            packages[found++] = buf_blob(&all[i].tar);
        }
    }
    return release_parts_append(&o->file.bytes, packages, found, em);
}

static bool is_listed(const struct release_set *listed, const struct release_input *file)
{
    struct release_file f;
    for (size_t i = 0; i < listed->count; i++) {
        const struct release_manifest *m = &listed->items[i].manifest;
        if (release_is_of_clients(m) == file->is_client) {
            return release_file_for(m, file->system, &f) == 0 &&
                   blob_equal(f.sha256, blob_of(file->sha256, sizeof file->sha256));
        }
    }
    return false;
}

static int check_listed(struct cli *c, const struct release_set *listed, struct release_input *file)
{
    const struct release_parts parts = release_parts_split(buf_blob(&file->bytes));
    if (!is_listed(listed, file) && !file->is_client && parts.program.len > 0) {
        /* Release 0.2.0 and earlier describe a package by its program alone. */
        file->bytes.len = parts.program.len;
        pki_sha256(buf_blob(&file->bytes), file->sha256);
    }
    return is_listed(listed, file)
               ? CLI_OK
               : cli_fail(c, -ERR_CONFLICT,
                          "use all files from which the release file was created, including any "
                          "rap-workspace_*.deb, and sign only builds that you trust",
                          "%s does not match this release's binary for %s", file->path,
                          file->system);
}

/* A new release must have one number, and one file for each system. */
static int check_new(struct cli *c, const struct release_inputs *inputs,
                     const struct release_input *file)
{
    for (size_t i = 0; i < inputs->count; i++) {
        const struct release_input *earlier = &inputs->files[i];
        if (earlier->build.number != file->build.number) {
            return cli_usage(c, "build all binaries from the same commit",
                             "%s is release %llu, but %s is release %llu", file->path,
                             (unsigned long long)file->build.number, earlier->path,
                             (unsigned long long)earlier->build.number);
        }
        if (earlier->is_client == file->is_client && strcmp(earlier->system, file->system) == 0) {
            return cli_usage(c, "specify one program for each system",
                             "%s is the second program for %s", file->path, file->system);
        }
    }
    return CLI_OK;
}

static int refuse_too_many(struct cli *c)
{
    return cli_usage(c, "omit the systems and package formats that no host uses",
                     "a release can have at most %d files for nodes and %d clients",
                     RELEASE_FILES_MAX, RELEASE_FILES_MAX);
}

/* Moves the operand's file to `ret`. */
static int take_file(struct cli *c, struct operand *o, const struct release_set *listed,
                     struct release_inputs *ret)
{
    pki_sha256(buf_blob(&o->file.bytes), o->file.sha256);
    const int rc = listed != NULL ? check_listed(c, listed, &o->file) : check_new(c, ret, &o->file);
    if (rc != CLI_OK) {
        return rc;
    }
    size_t same_kind = 0;
    for (size_t i = 0; i < ret->count; i++) {
        same_kind += ret->files[i].is_client == o->file.is_client;
    }
    if (same_kind == RELEASE_FILES_MAX) {
        return refuse_too_many(c);
    }
    ret->files[ret->count++] = o->file;
    buf_init(&o->file.bytes, 0);
    return CLI_OK;
}

static int refuse(struct cli *c, int error, const struct operand *o, const struct errmsg *em)
{
    return cli_fail(c, error, HINT, "cannot use %s: %s", o->file.path, em->text);
}

static int read_all(struct cli *c, struct operand *all, size_t count,
                    const struct release_set *listed, struct release_inputs *ret)
{
    struct errmsg em = ERRMSG_INIT;
    for (size_t i = 0; i < count; i++) {
        const int error = read_operand(&all[i], listed, &em);
        if (error != 0) {
            return refuse(c, error, &all[i], &em);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].is_skipped) {
            cli_note(c, "skipped %s, which is neither a node's program nor a client",
                     all[i].file.path);
        }
        if (all[i].is_workspace || all[i].is_skipped) {
            continue;
        }
        const int error = all[i].tar.len == 0 ? 0 : append_programs(&all[i], all, count, &em);
        const int rc = error != 0 ? refuse(c, error, &all[i], &em)
                                  : take_file(c, &all[i], listed, ret);
        if (rc != CLI_OK) {
            return rc;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].is_workspace && !all[i].is_used) {
            return cli_usage(c,
                             "specify each rap-workspace_*.deb once, together with its rap_*.deb",
                             "%s belongs to none of the other packages", all[i].file.path);
        }
    }
    return count > 0 && ret->count == 0 ? cli_usage(c, HINT, "none of the files is a program")
                                        : CLI_OK;
}

int release_inputs_read(struct cli *c, const struct release_set *listed, struct release_inputs *ret)
{
    const size_t count = (c->operands[1] != NULL) + c->more_count;
    struct operand all[OPERANDS_MAX];
    ret->count = 0;
    if (count > ARRAY_SIZE(all)) {
        return refuse_too_many(c);
    }
    for (size_t i = 0; i < count; i++) {
        all[i] = (struct operand){.file.path = i == 0 ? c->operands[1] : c->more[i - 1]};
        buf_init(&all[i].file.bytes, RELEASE_FILE_BYTES_MAX);
        buf_init(&all[i].tar, RELEASE_FILE_BYTES_MAX);
    }
    const int rc = read_all(c, all, count, listed, ret);
    for (size_t i = 0; i < count; i++) {
        buf_fini(&all[i].file.bytes);
        buf_fini(&all[i].tar);
    }
    return rc;
}

void release_inputs_fini(struct release_inputs *inputs)
{
    for (size_t i = 0; i < inputs->count; i++) {
        buf_fini(&inputs->files[i].bytes);
    }
    inputs->count = 0;
}
