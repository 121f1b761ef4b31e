/* Installs a verified release in the root-owned directory, switches to it, and deletes earlier ones. */
#include "agent/update/updater.h"

#include "agent/update/anchor.h"
#include "agent/update/files.h"
#include "agent/update/program_tree.h"
#include "agent/update/ssh_anchor.h"
#include "base/file.h"
#include "base/text.h"
#include "package/handover.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define RUNNING_TREES_MAX 6 /* earlier releases that stay because a process still runs from them */

/* The copy in memory is what gets checked and unpacked, so the daemon gains nothing by changing the file meanwhile. */
static int install_tree(const char *dir, const char *name, const struct release_file *file, int fd,
                        struct errmsg *em)
{
    struct stat st;
    uint8_t *bytes = NULL;
    if (fd < 0 || fstat(fd, &st) != 0 || !S_ISREG(st.st_mode)) {
        return errmsg_set(em, -ERR_MALFORMED, "the request has no release file");
    }
    int rc = files_load(fd, (size_t)file->size, file->sha256.data, &bytes, em);
    if (rc == 0) {
        rc = program_tree_provide(blob_of(bytes, (size_t)file->size), dir, name, em);
    }
    free(bytes);
    return rc;
}

/* A program that lacks a library fails after the handover, when the package's program can no longer take over. */
static int check_programs_start(const struct updater_host *host, const char *name,
                                struct errmsg *em)
{
    int rc = 0;
    for (const char *const *program = handover_programs; rc == 0 && *program != NULL; program++) {
        char *packaged = path_join(host->prefix, *program);
        char *released = xasprintf("%s/%s/%s", host->dir, name, *program);
        if (file_exists(packaged) && file_exists(released)) {
            rc = files_try_to_start(released, em);
        }
        if (rc != 0) {
            rc = errmsg_wrap(em, rc, "%s", *program);
        }
        free(released);
        free(packaged);
    }
    return rc;
}

/* name "": back to the package. */
static int switch_to(const char *dir, const char *name, struct errmsg *em)
{
    char *link = path_join(dir, HANDOVER_LINK);
    char *next = xasprintf("%s.new", link);
    (void)unlink(next); /* It exists only after a crash. */
    const bool done = name[0] == '\0' ? unlink(link) == 0
                                      : symlink(name, next) == 0 && rename(next, link) == 0;
    const int rc = done ? file_sync_dir(dir, em) : file_errno("replace", link, em);
    free(next);
    free(link);
    return rc;
}

/* Long-running commands start /proc/self/exe again, which needs the libraries beside it. The kernel refuses to open a
 * running program for writing, which shows the use without any right to inspect other processes. */
static bool is_tree_running(const char *dir, const char *name)
{
    char *path = xasprintf("%s/%s/bin/rap", dir, name);
    const int fd = chmod(path, 0755) == 0 ? open(path, O_WRONLY | O_CLOEXEC) : -1;
    const bool running = fd < 0 && errno == ETXTBSY;
    if (fd >= 0) {
        (void)close(fd);
    }
    free(path);
    return running;
}

static int is_tree_entry(const struct dirent *e)
{
    return e->d_name[0] >= '0' && e->d_name[0] <= '9';
}

/* The previous release stays, so that a rollback needs no disk space. Of the running ones, the newest stay. */
static void sweep_trees(const char *dir, const char *current, const char *previous)
{
    struct dirent **entries = NULL;
    unsigned running = 0;
    for (int i = scandir(dir, &entries, is_tree_entry, versionsort) - 1; i >= 0; i--) {
        const char *name = entries[i]->d_name;
        if (strcmp(name, current) != 0 && strcmp(name, previous) != 0 &&
            (!is_tree_running(dir, name) || ++running > RUNNING_TREES_MAX)) {
            program_tree_remove(dir, name);
        }
        free(entries[i]);
    }
    free((void *)entries);
}

static int carry_out(const struct updater_host *host, const struct updater_plan *plan, int file_fd,
                     bool *ret_switched, struct errmsg *em)
{
    struct installed_release before = {.name = ""};
    char name[HANDOVER_NAME_MAX + 1] = "";
    int rc = 0;
    (void)handover_installed(host->dir, &before); /* Without a release, the name stays empty. */
    if (plan->number != 0) {
        char hex[2 * PKI_HASH_BYTES + 1];
        hex_encode(plan->file.sha256.data, PKI_HASH_BYTES, hex);
        (void)snprintf(name, sizeof name, "%llu_%s_%s", (unsigned long long)plan->number,
                       host->package.system, hex);
        rc = install_tree(host->dir, name, &plan->file, file_fd, em);
    }
    if (strcmp(name, before.name) == 0) {
        return rc;
    }
    if (rc == 0 && plan->number != 0) {
        rc = check_programs_start(host, name, em);
        if (rc != 0) {
            sweep_trees(host->dir, before.name, "");
        }
    }
    if (rc == 0) {
        rc = switch_to(host->dir, name, em);
    }
    if (rc == 0) {
        sweep_trees(host->dir, name, before.name);
        *ret_switched = true;
    }
    return rc;
}

static int apply_locked(const struct updater_host *host, struct blob request, int file_fd,
                        bool *ret_switched, struct errmsg *em)
{
    struct anchor anchor;
    struct updater_plan plan = {.number = 0};
    int rc = anchor_read(host->dir, &anchor, em);
    if (rc != 0) {
        return rc == -ERR_NOT_FOUND ? errmsg_set(em, rc, UPDATER_NO_ANCHOR) : rc;
    }
    const int verified = updater_verify(request, &host->package, &anchor, &plan, em);
    rc = anchor_write(host->dir, &anchor, em);
    if (rc != 0 || verified != 0) {
        return rc != 0 ? rc : verified;
    }
    rc = carry_out(host, &plan, file_fd, ret_switched, em);
    if (rc != 0) {
        return rc;
    }
    anchor.floor = plan.floor;
    return anchor_write(host->dir, &anchor, em);
}

/* Without a pinned root CA, nothing would limit what the daemon claims, so only root may record the first anchor. */
static int apply_ssh_proof(const char *dir, int fd, struct errmsg *em)
{
    struct anchor pinned;
    char *path = path_join(dir, SSH_ANCHOR_FILE);
    uint8_t *proof = xmalloc(SSH_PROOF_MAX);
    const ssize_t len = pread(fd, proof, SSH_PROOF_MAX, 0);
    int rc = file_exists(path) ? 0 : anchor_read(dir, &pinned, em);
    if (rc == 0) {
        rc = ssh_anchor_record(path, dir, blob_of(proof, len < 0 ? 0 : (size_t)len), false, em);
    }
    free(proof);
    free(path);
    if (rc != 0) {
        return errmsg_wrap(em, rc, "SSH trust anchor");
    }
    return 0;
}

int updater_apply(const struct updater_host *host, struct blob request, int file_fd,
                  bool *ret_switched, struct errmsg *em)
{
    struct updater_request r;
    int lock = -1;
    *ret_switched = false;
    if (msg_decode(&updater_request_desc, MSG_LENIENT, request, &r) == 0 && r.ssh_proof) {
        return apply_ssh_proof(host->dir, file_fd, em);
    }
    int rc = anchor_lock(host->dir, &lock, em);
    if (rc == 0) {
        rc = apply_locked(host, request, file_fd, ret_switched, em);
        (void)close(lock);
    }
    return rc;
}
