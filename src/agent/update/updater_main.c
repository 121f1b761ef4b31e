/* The process that systemd starts for each connection to rap-update.socket. */
#include "agent/update/updater.h"

#include "base/file.h"
#include "base/log.h"
#include "base/text.h"
#include "package/handover.h"
#include "package/service.h"
#include "package/ssh_anchor_file.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#define UPDATER_RECEIVE_TIMEOUT_S 10

/* This process may be a release's copy, so the package's build comes from the package's file. */
static int find_package(struct updater_host *host, struct errmsg *em)
{
    host->prefix = handover_prefix();
    if (host->prefix == NULL) {
        return errmsg_set(em, -ERR_UNSUPPORTED, "rap is not installed in /usr or /usr/local");
    }
    char *path = path_join(host->prefix, "lib/rap/rap-update");
    AUTO_BUF(program, RELEASE_FILE_BYTES_MAX);
    int rc = file_read(path, &program, em);
    if (rc == 0 && !build_find(buf_blob(&program), &host->package)) {
        rc = errmsg_set(em, -ERR_CORRUPT, "%s is damaged", path);
    }
    free(path);
    return rc;
}

/* Further descriptors stay open until the process exits. */
static int receive_request(struct iovec *packet, int *ret_file_fd, struct errmsg *em)
{
    const struct timeval timeout = {.tv_sec = UPDATER_RECEIVE_TIMEOUT_S};
    union {
        struct cmsghdr header;
        uint8_t space[CMSG_SPACE(sizeof(int))];
    } control = {.space = {0}};
    struct msghdr message = {.msg_iov = packet,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    const ssize_t len = setsockopt(STDIN_FILENO, SOL_SOCKET, SO_RCVTIMEO, &timeout,
                                   sizeof timeout) != 0
                            ? -1
                            : TEMP_FAILURE_RETRY(recvmsg(STDIN_FILENO, &message, MSG_CMSG_CLOEXEC));
    if (len <= 0 || (message.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) != 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the request is missing or too large");
    }
    const struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    if (header != NULL && header->cmsg_level == SOL_SOCKET && header->cmsg_type == SCM_RIGHTS &&
        header->cmsg_len >= CMSG_LEN(sizeof(int))) {
        memcpy(ret_file_fd, CMSG_DATA(header), sizeof(int));
    }
    packet->iov_len = (size_t)len;
    return 0;
}

static void send_updater_reply(int rc, const struct errmsg *em)
{
    char error[REASON_MAX_BYTES + 1];
    struct buf packet;
    text_copy(error, sizeof error, blob_str(rc == 0 ? "" : em->text));
    buf_init(&packet, UPDATER_REPLY_MAX);
    msg_encode(&updater_reply_desc,
               &(struct updater_reply){.done = rc == 0, .error = blob_str(error)}, &packet);
    (void)send(STDIN_FILENO, packet.data, packet.len,
               MSG_NOSIGNAL); /* The daemon may have stopped. */
    buf_fini(&packet);
}

/* These services run for as long as the host does. As in a package upgrade, both keep their connections. */
static void restart_name_services(void)
{
    struct errmsg em = ERRMSG_INIT;
    char *rules[] = {"systemctl", "--no-block", "try-restart", "rap-names.service", NULL};
    char *users[] = {"systemctl", "--no-block", "try-reload-or-restart", "rap-names@*.service",
                     NULL};
    const int rules_rc = service_run(rules, &em);
    if (service_run(users, &em) != 0 || rules_rc != 0) {
        log_warn(LOG_BASE, "cannot restart the helpers for service names", "why=\"%s\"", em.text);
    }
}

static void restart_accounts_helper(void)
{
    struct errmsg em = ERRMSG_INIT;
    char *restart[] = {"systemctl", "--no-block", "try-restart", "rap-accounts.service", NULL};
    if (file_exists(SSH_ANCHOR_OF_SERVICE ACCOUNT_LIMITS_SUFFIX) &&
        service_run(restart, &em) != 0) {
        log_warn(LOG_BASE, "cannot restart rap-accounts.service", "why=\"%s\"", em.text);
    }
}

int updater_main(void)
{
    static uint8_t request[UPDATER_REQUEST_MAX];
    struct iovec packet = {.iov_base = request, .iov_len = sizeof request};
    struct updater_host host = {.dir = HANDOVER_DIR};
    struct errmsg em = ERRMSG_INIT;
    int file_fd = -1;
    bool switched = false;
    log_detect_journal();
    int rc = receive_request(&packet, &file_fd, &em);
    if (rc == 0) {
        rc = find_package(&host, &em);
    }
    if (rc == 0) {
        rc = updater_apply(&host, blob_of(request, packet.iov_len), file_fd, &switched, &em);
    }
    if (rc != 0) {
        log_warn(LOG_BASE, "refused to update the programs of this host", "why=\"%s\"", em.text);
    }
    if (switched) {
        struct installed_release now = {.name = "package"};
        (void)handover_installed(host.dir, &now); /* Without a release, the name stays. */
        log_info(LOG_BASE, "switched the programs of this host", "to=%s", now.name);
        restart_name_services();
        restart_accounts_helper();
    }
    send_updater_reply(rc, &em);
    return rc != 0;
}
