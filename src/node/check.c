/* `rap agent run --check`: opens what the service will open, and closes it again. */
#include "node/node.h"

#include "agent/secret/secret.h"
#include "base/net/addr.h"
#include "base/clock.h"
#include "fabric/https/https.h"

#include <errno.h>
#include <grp.h>
#include <sys/socket.h>
#include <unistd.h>

struct check {
    const struct cli_run *o;
    cli_door_closed closed;
    void *data;
};

static void tell(const struct check *k, const char *door, const char *at, int rc, const char *why)
{
    k->closed(k->data, &(struct cli_door){.name = door, .at = at, .rc = rc, .why = why});
}

static void try_port(const struct check *k, const char *door, const char *at, int type)
{
    struct addr a;
    const int on = 1;
    if (at == NULL || addr_parse(at, &a, NULL) != 0) {
        return; /* wrong options have been reported before */
    }
    int fd = socket(a.ss.ss_family, type | SOCK_CLOEXEC, 0);
    if (type == SOCK_STREAM) { /* the service sets it for these sockets, too */
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    }
    if (strcmp(door, "web") == 0) { /* It may be a floating address that another node has. */
        (void)setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on);
    }
    if (fd < 0 || bind(fd, (const struct sockaddr *)&a.ss, a.len) != 0 ||
        (type == SOCK_STREAM && listen(fd, 1) != 0)) {
        int e = errno;
        tell(k, door, at,
             e == EADDRINUSE ? -ERR_BUSY
             : e == EACCES   ? -ERR_DENIED
                             : -ERR_IO,
             strerror(e));
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static void try_page(const struct check *k)
{
    struct errmsg em = ERRMSG_INIT;
    struct https_shown shown;
    const struct cli_run *o = k->o;
    if (o->api_cert == NULL) {
        return;
    }
    struct https_identity *id = https_identity_new();
    int rc = https_identity_files(id, o->api_cert, o->api_key, &em);
    https_identity_state(id, &shown);
    if (rc != 0 || shown.why.text[0] != '\0') {
        tell(k, "page", o->api_cert, rc, shown.why.text);
    }
    https_identity_free(id);
}

static void try_file(const struct check *k, const char *door, const char *path, int mode)
{
    if (path != NULL && access(path, mode) != 0) {
        tell(k, door, path, -ERR_DENIED, strerror(errno));
    }
}

void node_check(const struct cli_run *o, cli_door_closed closed, void *data)
{
    const struct check k = {.o = o, .closed = closed, .data = data};
    try_port(&k, "listen", o->listen, SOCK_DGRAM);
    try_port(&k, "api", o->api, SOCK_STREAM);
    try_port(&k, "web", o->web, SOCK_STREAM);
    try_port(&k, "metrics", o->metrics, SOCK_STREAM);
    try_port(&k, "health", o->health, SOCK_STREAM);
    try_page(&k);
    try_file(&k, "secrets-dir", o->secrets_dir, R_OK | X_OK);
    try_file(&k, "secrets-program", o->secrets_program, X_OK);
    try_file(&k, "pod-service-account", o->pod_service_account ? SECRET_POD_DIR "/token" : NULL,
             R_OK);
    if (o->socket_group != NULL && getgrnam(o->socket_group) == NULL) {
        tell(&k, "group", o->socket_group, -ERR_NOT_FOUND, "no such group on this host");
    }
}
