#include "node/update/host_programs.h"

#include "node/node_impl.h"
#include "node/update/ssh_offer.h"

#include "agent/update/anchor.h"
#include "agent/update/launcher.h"
#include "agent/update/updater.h"
#include "agent/workload/spawn.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"
#include "package/handover.h"
#include "package/selinux.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define OBSERVE_MS 5000
#define OFFER_RETRY_MS 5000 /* doubles with each failure */
#define OFFER_RETRY_MAX_MS 600000

struct host_programs {
    struct node *node;
    bool responsible; /* this is the packaged service of the first membership */
    uv_timer_t timer;
    uv_poll_t poll;
    int connection; /* to the updater; -1: none. The updater's unit limits its time. */
    unsigned handles;
    uint8_t offered[PKI_HASH_BYTES]; /* the digest of the last offer and its circumstances */
    uint64_t retry_ms, retry_at_ms;  /* 0: that offer has not failed */
    struct errmsg failure;           /* of that offer */
    struct errmsg problem;           /* as observed; "": the programs match the daemon */
    struct ssh_offer ssh;
};

/* --- what is observed --- */

/* During a trial, the other programs stay at the previous release. */
static bool is_in_trial(const struct node *n)
{
    return launcher_on_trial() && n->updates.slots.trial.is;
}

/* The number of the release that the package's programs hand over to, or that of the package. */
static uint64_t programs_number(struct installed_release *ret)
{
    const struct build *package = launcher_package();
    if (handover_installed(HANDOVER_DIR, ret) && handover_applies(ret, package)) {
        return ret->number;
    }
    *ret = (struct installed_release){.number = 0};
    return package->number;
}

/* A program of the package that the installed release does not contain, or NULL. */
static const char *find_missing_program(void)
{
    char path[PATH_MAX];
    for (const char *const *program = handover_programs; *program != NULL; program++) {
        if (handover_find(*program, launcher_package(), path) &&
            strncmp(path, HANDOVER_DIR, strlen(HANDOVER_DIR)) != 0) {
            return strrchr(*program, '/') + 1;
        }
    }
    return NULL;
}

/* Fails if a caller gets the package's program, although the release contains that program. */
static int check_release_runs(const struct installed_release *release, struct errmsg *em)
{
    const bool enforcing = selinux_is_enforcing();
    for (const char *const *program = handover_programs; *program != NULL; program++) {
        char path[PATH_MAX];
        (void)snprintf(path, sizeof path, HANDOVER_DIR "/%s/%s", release->name, *program);
        const int error = access(path, X_OK) == 0 ? 0 : errno;
        if (error != 0 && error != ENOENT) {
            return errmsg_set(em, -ERR_DENIED,
                              "the release's %s is not executable: check the modes and mount "
                              "options of " HANDOVER_DIR,
                              strrchr(*program, '/') + 1);
        }
        if (error == 0 && enforcing && !selinux_file_has_type(path, SELINUX_PROGRAM_TYPE)) {
            return errmsg_set(em, -ERR_DENIED,
                              "the release lacks the SELinux label that sshd needs: %s",
                              selinux_repair_hint());
        }
    }
    return 0;
}

static struct errmsg observe_problem(const struct host_programs *h)
{
    struct errmsg em = ERRMSG_INIT;
    struct installed_release installed;
    if (is_in_trial(h->node)) {
        return em;
    }
    if (programs_number(&installed) != build_own()->number) {
        (void)errmsg_set(&em, -ERR_CONFLICT, "%s",
                         h->failure.text[0] != '\0' ? h->failure.text
                                                    : "the updater has not finished yet");
        return em;
    }
    if (installed.number == 0 || check_release_runs(&installed, &em) != 0) {
        return em;
    }
    const char *missing = find_missing_program();
    if (missing != NULL) {
        (void)errmsg_set(&em, -ERR_NOT_FOUND,
                         "the release does not contain %s: install the packages of the release",
                         missing);
    }
    return em;
}

static void observe_programs(struct host_programs *h)
{
    const struct errmsg now = observe_problem(h);
    if (strcmp(now.text, h->problem.text) != 0) {
        h->problem = now;
        node_report_soon(h->node);
    }
}

const char *host_programs_problem(const struct node *n)
{
    return n->host_programs == NULL ? "" : n->host_programs->problem.text;
}

/* --- the offer --- */

static char *signatures_path(const struct node *n, const uint8_t sha256[PKI_HASH_BYTES])
{
    char *file = slots_file(n->updates.dir, sha256);
    char *path = xasprintf("%s.signed", file);
    free(file);
    return path;
}

void host_programs_remember(struct node *n, const struct config_release *c,
                            const uint8_t sha256[PKI_HASH_BYTES])
{
    struct errmsg em = ERRMSG_INIT;
    if (n->host_programs == NULL || !n->host_programs->responsible) {
        return;
    }
    char *path = signatures_path(n, sha256);
    AUTO_BUF(bytes, UPDATER_REQUEST_MAX);
    AUTO_BUF(stored, UPDATER_REQUEST_MAX);
    msg_encode(&updater_request_desc,
               &(struct updater_request){.keys = c->keys, .release = c->release}, &bytes);
    if ((file_read(path, &stored, NULL) != 0 || !blob_equal(buf_blob(&stored), buf_blob(&bytes))) &&
        file_write_atomic(path, buf_blob(&bytes), 0600, &em) != 0) {
        log_warn(LOG_BASE, "cannot store the signatures of the release", "why=\"%s\"", em.text);
    }
    free(path);
}

/* The newest root and keys go with every offer, so that the updater learns of a revocation before an attacker can use the
 * revoked key. `out` stays empty if there is nothing to tell. */
static void build_offer(struct node *n, struct buf *out)
{
    struct updater_request request = {.settled = false};
    struct config_release c;
    struct installed_release installed;
    uint8_t root[PKI_KEY_BYTES];
    AUTO_BUF(stored, UPDATER_REQUEST_MAX);
    AUTO_BUF(trust, TRUST_SIGNED_MAX);
    if (launcher_release() != NULL) {
        char *path = signatures_path(n, launcher_release());
        if (file_read(path, &stored, NULL) != 0 ||
            msg_decode(&updater_request_desc, MSG_LENIENT, buf_blob(&stored), &request) != 0) {
            request = (struct updater_request){.signatures_lost = true};
        }
        request.settled = n->updates.slots.settled;
        free(path);
    }
    if (updates_read_config(n, &c) && c.keys.len > 0) {
        request.keys = c.keys;
    }
    agent_put_roots(n->agent, &trust);
    request.trust = buf_blob(&trust);
    if (pki_trust_root_key(n->trust, root)) {
        request.root_key = blob_of(root, sizeof root);
    }
    if (request.signatures_lost || request.keys.len > 0 || trust.len > 0 ||
        handover_installed(HANDOVER_DIR, &installed)) {
        msg_encode(&updater_request_desc, &request, out);
    }
}

/* These checks only find a better message, and spare systemd a process. The updater makes its own. */
static int check_updater(struct errmsg *em)
{
    char path[PATH_MAX];
    if (!handover_find("lib/rap/rap-update", launcher_package(), path)) {
        return errmsg_set(em, -ERR_UNSUPPORTED,
                          "the package is too old to have the updater: install a current package");
    }
    return file_exists(HANDOVER_DIR "/" ANCHOR_FILE)
               ? 0
               : errmsg_set(em, -ERR_NOT_FOUND, UPDATER_NO_ANCHOR);
}

static void note_offer_failure(struct host_programs *h, const struct errmsg *em)
{
    if (strcmp(h->failure.text, em->text) != 0) {
        log_warn(LOG_BASE, "cannot update the other programs of this host", "why=\"%s\"", em->text);
    }
    h->failure = *em;
    h->retry_ms = h->retry_ms == 0                       ? OFFER_RETRY_MS
                  : 2 * h->retry_ms < OFFER_RETRY_MAX_MS ? 2 * h->retry_ms
                                                         : OFFER_RETRY_MAX_MS;
    h->retry_at_ms = clock_mono_ms() + h->retry_ms;
}

static void on_programs_handle_closed(uv_handle_t *handle)
{
    struct host_programs *h = handle->data;
    if (handle == (uv_handle_t *)&h->poll) {
        (void)close(h->connection);
        h->connection = -1;
    }
    if (--h->handles == 0) {
        free(h);
    }
}

static void on_updater_reply(uv_poll_t *poll, int status, int events)
{
    struct host_programs *h = poll->data;
    struct errmsg em = ERRMSG_INIT;
    struct updater_reply reply;
    uint8_t packet[UPDATER_REPLY_MAX];
    (void)events;
    const ssize_t len = recv(h->connection, packet, sizeof packet, MSG_DONTWAIT);
    if (len < 0 && errno == EAGAIN && status == 0) {
        return;
    }
    if (len <= 0 ||
        msg_decode(&updater_reply_desc, MSG_LENIENT, blob_of(packet, (size_t)len), &reply) != 0) {
        reply = (struct updater_reply){
            .error = blob_str("the updater did not answer: see `journalctl -u 'rap-update@*'`")};
    }
    if (reply.done) {
        h->failure = ERRMSG_INIT;
        h->retry_ms = 0;
    } else {
        text_copy(em.text, sizeof em.text, reply.error);
        note_offer_failure(h, &em);
    }
    uv_close((uv_handle_t *)poll, on_programs_handle_closed);
    observe_programs(h);
}

static bool send_offer(struct host_programs *h, struct blob request)
{
    int attached[SPAWN_ATTACHED_MAX] = {-1, -1};
    int connection = -1;
    if (spawn_parent(UPDATER_SOCKET, &connection, NULL) != 0) {
        return false;
    }
    if (launcher_release() != NULL) { /* The updater reports a file that is missing or damaged. */
        char *path = slots_file(h->node->updates.dir, launcher_release());
        attached[0] = open(path, O_RDONLY | O_CLOEXEC);
        free(path);
    }
    /* After a failure no reply comes, which on_updater_reply reports. */
    if (!spawn_send(connection, request, attached)) {
        (void)shutdown(connection, SHUT_RDWR);
    }
    if (attached[0] >= 0) {
        (void)close(attached[0]);
    }
    h->connection = connection;
    h->handles++;
    CHECK(uv_poll_init(&h->node->loop, &h->poll, connection) == 0);
    h->poll.data = h;
    CHECK(uv_poll_start(&h->poll, UV_READABLE, on_updater_reply) == 0);
    return true;
}

/* An offer is repeated when it has changed, when root has changed the updater's directory, or after a failure. */
static bool is_offer_due(struct host_programs *h, struct blob request)
{
    struct stat anchor = {.st_size = 0};
    uint8_t digest[PKI_HASH_BYTES];
    struct installed_release installed = {.name = ""};
    (void)stat(HANDOVER_DIR "/" ANCHOR_FILE, &anchor); /* The time of a missing file stays zero. */
    (void)handover_installed(HANDOVER_DIR, &installed);
    const struct blob inputs[] = {request, blob_of(&anchor.st_mtim, sizeof anchor.st_mtim),
                                  blob_str(installed.name)};
    pki_sha256_parts(inputs, ARRAY_SIZE(inputs), digest);
    if (memcmp(digest, h->offered, sizeof digest) != 0) {
        memcpy(h->offered, digest, sizeof digest);
        h->retry_ms = 0;
        return true;
    }
    return h->retry_ms != 0 && clock_mono_ms() >= h->retry_at_ms;
}

static void offer_if_due(struct host_programs *h)
{
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(request, UPDATER_REQUEST_MAX);
    int rc = check_updater(&em);
    if (rc == 0) {
        build_offer(h->node, &request);
    }
    if (rc == 0 && request.len > 0 && is_offer_due(h, buf_blob(&request)) &&
        !send_offer(h, buf_blob(&request))) {
        rc = errmsg_set(&em, -ERR_UNREACHABLE, "rap-update.socket is masked or stopped");
    }
    if (rc != 0) { /* No process was started, so the next attempt need not wait. */
        h->failure = em;
        memset(h->offered, 0, sizeof h->offered);
    }
}

/* --- the part --- */

static void on_programs_timer(uv_timer_t *timer)
{
    struct host_programs *h = timer->data;
    const struct node *n = h->node;
    if (n->stopping) {
        return;
    }
    if (h->connection < 0 && n->agent != NULL && !is_in_trial(n)) {
        struct installed_release installed;
        offer_if_due(h);
        if (programs_number(&installed) == build_own()->number) {
            ssh_offer_if_due(&h->ssh, n->member, agent_in_force(n->agent));
        }
    }
    observe_programs(h);
}

void host_programs_wake(struct node *n)
{
    if (n->host_programs != NULL && n->host_programs->responsible) {
        CHECK(uv_timer_start(&n->host_programs->timer, on_programs_timer, 0, OBSERVE_MS) == 0);
    }
}

static void programs_configure(struct node *n, const struct config *cfg,
                               const struct config_mesh *mesh)
{
    (void)cfg;
    (void)mesh;
    host_programs_wake(n);
}

static int programs_open(struct node *n, struct errmsg *em)
{
    struct host_programs *h = n->host_programs = xcalloc(1, sizeof *h);
    (void)em;
    *h = (struct host_programs){
        .node = n, .responsible = getenv("RAP_SERVICE") != NULL, .connection = -1, .handles = 1};
    CHECK(uv_timer_init(&n->loop, &h->timer) == 0);
    h->timer.data = h;
    return 0;
}

static void programs_close(struct node *n)
{
    struct host_programs *h = n->host_programs;
    n->host_programs = NULL;
    if (h->connection >= 0 && !uv_is_closing((uv_handle_t *)&h->poll)) {
        uv_close((uv_handle_t *)&h->poll, on_programs_handle_closed);
    }
    uv_close((uv_handle_t *)&h->timer, on_programs_handle_closed);
}

static void programs_metrics(struct node *n, struct prom *p)
{
    prom_gauge(p, "rap_release_programs_behind",
               "1 if the host's other programs do not match the release of the daemon.",
               host_programs_problem(n)[0] != '\0');
}

static void programs_document(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    struct installed_release installed;
    char number[24];
    char version[NAME_MAX_BYTES + 1];
    uint64_t running = programs_number(&installed);
    if (installed.number != 0 && check_release_runs(&installed, NULL) != 0) {
        running = launcher_package()->number;
        installed.number = 0;
    }
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)running);
    mp_doc_str(w, doc, "programs_release", number);
    updates_name_of_number(n, installed.number, version);
    mp_doc_str(w, doc, "programs_version",
               installed.number == 0 ? launcher_package()->version
               : version[0] != '\0'  ? version
                                     : number);
    if (host_programs_problem(n)[0] != '\0') {
        mp_doc_str(w, doc, "programs_error", host_programs_problem(n));
    }
}

const struct part host_programs_part = {.open = programs_open,
                                        .configure = programs_configure,
                                        .document = programs_document,
                                        .metrics = programs_metrics,
                                        .close = programs_close};
