/* `rap ssh-server keys`, the AuthorizedKeysCommand of sshd. After any error it prints no key, which leaves the other login methods.
 * The daemon only names connections and supplies signatures, which this command verifies against the SSH trust anchor.
 *
 * For connections that must be recorded, sshd runs it as root. It then asks sshd for the account's settings, and also admits the
 * restricted keys (restricted_key.h) of the accounts that root has listed. sshd discards the reasons that it prints to standard error.
 * Root trusts neither the daemon nor its directories, so a child without privileges reads the node's answer. */
#include "admin/cli/ssh/ssh_server.h"

#include "admin/cli/cli_util.h"
#include "admin/cli/ssh/restricted_key.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/os/local.h"
#include "base/text.h"
#include "client/daemon/ask.h"
#include "client/ssh/ssh_recorder.h"
#include "package/handover.h"
#include "pki/derived/ssh_key.h"
#include "pki/library.h"
#include "wire/messages/account_msg.h"
#include "wire/messages/ssh_login.h"
#include "wire/messages/sshd_question.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <sys/wait.h>
#include <syslog.h>
#include <unistd.h>

/* base/log.h has the same names, and some builds compile several files as one. */
#undef LOG_INFO
#undef LOG_DEBUG

#define OPTIONS_MAX (1U << 20)
#define ASK_MS 3000 /* a user waits at a login */
#define RUN_ON_AGAIN "; run `sudo rap ssh-server on`"

struct key_question {
    struct cli *c;
    const char *account;
    struct offered_key key;
    const struct restricted_key *restricted; /* NULL: the key of a device */
    bool user_rc;                            /* the recorder runs ~/.ssh/rc */
    struct buf *sockets;                     /* for find_connection */
    const char *anchor;                      /* NULL: the key command has none */
    bool is_reserved;                        /* as in sshd_question, like the next */
    struct blob limits;
};

struct loopback_socket {
    uint32_t local, remote; /* in network byte order */
    uint16_t local_port, remote_port;
};

/* Appends a loopback_socket for each line "SLOT: LOCAL:PORT REMOTE:PORT". IPv4 addresses follow `prefix`. */
static void read_loopback_sockets(const char *file, const char *prefix, struct buf *out)
{
    char line[512];
    FILE *f = fopen(file, "re");
    while (f != NULL && fgets(line, sizeof line, f) != NULL) {
        char *at = strchr(line, ':');
        if (at == NULL || strncmp(at + 2, prefix, strlen(prefix)) != 0) {
            continue;
        }
        struct loopback_socket s;
        s.local = (uint32_t)strtoul(at + 2 + strlen(prefix), &at, 16);
        s.local_port = (uint16_t)strtoul(at + 1, &at, 16);
        s.remote = (uint32_t)strtoul(at + 1 + strlen(prefix), &at, 16);
        s.remote_port = (uint16_t)strtoul(at + 1, NULL, 16);
        if (ntohl(s.local) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET) {
            buf_add(out, &s, sizeof s);
        }
    }
    if (f != NULL) {
        (void)fclose(f);
    }
}

/* Returns NULL unless the connection is the only socket with its local address, because another socket would not belong to the
 * node. The kernel's tables take milliseconds to read, so `sockets` keeps them for the next connection. */
static const struct loopback_socket *find_connection(const struct sshd_login *login,
                                                     struct buf *sockets)
{
    if (sockets->len == 0) {
        read_loopback_sockets("/proc/net/tcp", "", sockets);
        read_loopback_sockets("/proc/net/tcp6", "0000000000000000FFFF0000", sockets);
    }
    const struct loopback_socket *all = (const void *)sockets->data, *found = NULL;
    for (size_t i = 0; i < sockets->len / sizeof *all; i++) {
        if (all[i].local != login->from) {
            continue;
        }
        /* The kernel may list one socket twice while its table changes. */
        if (all[i].local_port != login->port ||
            (found != NULL && memcmp(found, &all[i], sizeof *all) != 0)) {
            return NULL;
        }
        found = &all[i];
    }
    return found;
}

static int find_listener(const void *data, const struct sshd_login *login,
                         struct sshd_listener *ret, struct errmsg *em)
{
    const struct key_question *q = data;
    const struct loopback_socket *connection = find_connection(login, q->sockets);
    if (q->sockets->len == 0 && access("/proc/net/tcp", R_OK) != 0) {
        return file_errno("read", "/proc/net/tcp", em);
    }
    if (connection == NULL) {
        return errmsg_set(em, -ERR_DENIED, "the node's connection is closed or shares its address");
    }
    *ret = (struct sshd_listener){.address = connection->remote, .port = connection->remote_port};
    return 0;
}

static bool resolves_to(const char *host, uint32_t address)
{
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *list = NULL;
    if (getaddrinfo(host, NULL, &hints, &list) != 0) {
        return false;
    }
    bool found = false;
    for (const struct addrinfo *ai = list; ai != NULL; ai = ai->ai_next) {
        const struct sockaddr_in *candidate = (const void *)ai->ai_addr;
        found = found || candidate->sin_addr.s_addr == address;
    }
    freeaddrinfo(list);
    return found;
}

/* Appends the key options that force the recorder. Returns false if the connection must be recorded and cannot be. */
static bool put_recorder(const struct key_question *q, const struct sshd_login *login,
                         struct buf *out)
{
    const char *data_dir = q->c->data_dir;
    char session[UUID_TEXT_MAX], program[PATH_MAX];
    uuid_format(&login->session, session);
    const bool must = login->record == RECORD_MUST || q->restricted != NULL;
    const ssize_t n = handover_lasting_path(program, sizeof program);
    /* The account's shell parses the command. */
    if (n <= 0 || uuid_is_nil(&login->session) ||
        program[strspn(program, SSHD_PLAIN_PATH)] != '\0' ||
        data_dir[strspn(data_dir, SSHD_PLAIN_PATH)] != '\0') {
        return !must;
    }
    if (must) {
        /* In this order, no option of the key can lift a restriction. */
        buf_addf(out, "%s,restrict%s", q->restricted == NULL ? "" : q->restricted->options,
                 q->restricted == NULL || q->restricted->pty ? ",pty" : "");
    }
    buf_add_str(out, ",command=\"");
    struct buf preamble;
    buf_init(&preamble, OPTIONS_MAX);
    ssh_recorder_preamble(q->account, must, &preamble);
    for (const char *at = buf_cstr(&preamble); *at != '\0'; at++) {
        buf_addf(out, "%s%c", *at == '"' ? "\\" : "", *at);
    }
    buf_fini(&preamble);
    const char *mode = q->user_rc ? RECORDER_MUST_WITH_RC : "must";
    buf_addf(out, "exec %s " SSH_RECORDER_COMMAND " %s %s %s", program, data_dir, session,
             must ? mode : "try");
    if (q->restricted != NULL) {
        uint8_t hash[PKI_HASH_BYTES];
        char hex[2 * sizeof hash + 1];
        offered_key_hash(q->key, hash);
        hex_encode(hash, sizeof hash, hex);
        buf_add_str(out, " ");
        b64url_encode(blob_str(q->restricted->command), out);
        buf_addf(out, " %s", hex);
    }
    buf_add_str(out, "\"");
    return out->err == 0;
}

static int put_key(const void *data, const struct sshd_login *login, struct errmsg *em)
{
    const struct key_question *q = data;
    char from[INET_ADDRSTRLEN];
    AUTO_BUF(options, OPTIONS_MAX);
    if (!put_recorder(q, login, &options)) {
        return errmsg_set(em, -ERR_RECORDED, "the lease requires a recorder, which cannot start");
    }
    fprintf(q->c->out, "from=\"%s\"%s %s %s %s\n",
            inet_ntop(AF_INET, &login->from, from, sizeof from), buf_cstr(&options), q->key.type,
            q->key.base64, login->user);
    return 0;
}

static void log_refusal(const struct key_question *q, const char *cause, const char *advice)
{
    openlog("rap", LOG_PERROR, LOG_AUTH);
    syslog(LOG_WARNING, "refused a keyless login to %s: %s%s", q->account, cause, advice);
}

static int read_anchor_for_login(const struct key_question *q, struct buf *out, struct errmsg *em)
{
    const int rc = q->anchor == NULL ? -ERR_NOT_FOUND : ssh_anchor_read(q->anchor, out, em);
    if (rc == -ERR_NOT_FOUND || (rc == 0 && out->len == 0)) {
        return errmsg_set(em, -ERR_NOT_FOUND, SSH_ANCHOR_MISSING);
    }
    return rc;
}

int sshd_connect_to_node(const char *data_dir, uint32_t timeout_ms)
{
    char path[ACCESS_SOCKET_MAX];
    access_socket_path(data_dir, path);
    const int file = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (file < 0) {
        return -1;
    }
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    const int node = os_local_open(path, timeout_ms);
    close(file);
    return node;
}

/* Closes the socket. */
static bool ask_for_keys(const struct key_question *q, int node, struct blob device_key)
{
    struct access_answer a;
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(anchor, SSH_ANCHOR_MAX);
    AUTO_BUF(raw, ACCESS_ANSWER_MAX);
    /* The anchor is read first, so that the updater cannot move it past the answer. */
    if (read_anchor_for_login(q, &anchor, &em) != 0) {
        close(node);
        log_refusal(q, em.text, RUN_ON_AGAIN);
        return false;
    }
    struct access_request rq = {.verb = ACCESS_SSH_KEYS,
                                .recorder = RECORDER_THERE,
                                .ssh_key = device_key,
                                .wants_proof = true};
    access_request_set_ssh_login(&rq, blob_str(q->account));
    if (ask_node_on(node, &rq, ASK_MS, &raw, &a, NULL) != 0 || a.error != 0) {
        return false;
    }
    const struct sshd_question asked = {.anchor = buf_blob(&anchor),
                                        .account = blob_str(q->account),
                                        .key = device_key,
                                        .is_reserved = q->is_reserved,
                                        .limits = q->limits,
                                        .entry = q->is_reserved ? getpwnam(q->account) : NULL,
                                        .now_ms = clock_wall_ms(),
                                        .find_listener = find_listener,
                                        .resolves_to = resolves_to,
                                        .admit = put_key,
                                        .data = q};
    const int admitted = q->c->ops->ssh_verify_answer(&asked, &a, &em);
    if (admitted < 0) {
        /* The node withholds the proof from an account that rap.conf does not name. */
        log_refusal(q, em.text, a.ssh_proof.len == 0 ? RUN_ON_AGAIN : "");
    }
    return admitted > 0;
}

/* Prints a line for each connection on which the node allows the key. device_key is empty for a restricted key, about which the node
 * answers only on a connection that root has made. */
static bool authorize_key(const struct key_question *q, struct blob device_key)
{
    int status = -1;
    const int node = strlen(q->account) <= SSH_LOGIN_MAX_BYTES
                         ? sshd_connect_to_node(q->c->data_dir, ASK_MS)
                         : -1;
    if (node < 0 || geteuid() != 0) {
        return node >= 0 && ask_for_keys(q, node, device_key);
    }
    const pid_t child = fork();
    if (child == 0) {
        const bool known = sshd_become_user(getpwnam(sshd_keys_user())) &&
                           ask_for_keys(q, node, device_key);
        _exit(known && fflush(q->c->out) == 0 ? 0 : 1);
    }
    close(node);
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

static bool authorize_device_key(const struct key_question *q)
{
    uint8_t key[PKI_KEY_BYTES];
    return strcmp(q->key.type, "ssh-ed25519") == 0 &&
           ssh_key_read_public(q->key.base64, key) == 0 &&
           authorize_key(q, blob_of(key, sizeof key));
}

static int authorize_restricted_key(struct key_question q, const char *config,
                                    const struct sshd_settings *host, struct errmsg *em)
{
    struct restricted_key key;
    const struct passwd *account = getpwnam(q.account);
    if (account == NULL) {
        return errmsg_set(em, -ERR_NOT_FOUND, "the account does not exist");
    }
    if (!restricted_accounts_include(config, q.account)) {
        return errmsg_set(em, -ERR_DENIED,
                          "`rap ssh-server on --restricted-keys` does not list the account");
    }
    int rc = restricted_key_find(host, account, q.key, &key, em);
    if (rc == 0) {
        rc = sshd_recording_verify_login(config, q.account, em);
    }
    if (rc == 0) {
        q.restricted = &key;
        q.user_rc = host->user_rc && key.user_rc;
        (void)authorize_key(&q, blob_of(NULL, 0)); /* No connection may be waiting for it. */
    }
    return rc;
}

/* An account that `rap ssh-server on` has verified keeps its keyless login while sshd cannot be asked, so that its user can correct
 * sshd_config. A personal account may be newer than that command, so it is verified at each login. */
static int authorize_for_recording(struct key_question q, struct errmsg *em)
{
    char config[PATH_MAX];
    struct sshd_settings host; /* of a connection through the node that need not be recorded */
    int rc = sshd_marked_config(q.c->data_dir, config, em);
    /* A mark that cannot be read, as may happen under SELinux, must not lock directory accounts out. */
    if (rc != -ERR_NOT_FOUND && (q.is_reserved || !sshd_recording_verifies(q.account))) {
        rc = rc != 0 ? rc : sshd_recording_verify_login(config, q.account, em);
        if (rc != 0) {
            return rc;
        }
    }
    if (rc == 0) {
        rc = sshd_query(config, (struct sshd_connection){SSHD_ADDRESS, q.account, 0}, &host, em);
    }
    q.user_rc = rc == 0 && host.user_rc;
    if (authorize_device_key(&q) || q.is_reserved) {
        return 0;
    }
    return rc != 0 ? rc : authorize_restricted_key(q, config, &host, em);
}

int cli_run_ssh_server_keys(struct cli *c)
{
    AUTO_BUF(sockets, SIZE_MAX);
    AUTO_BUF(limits, ACCOUNT_LIMITS_MAX);
    struct key_question q = {.c = c,
                             .sockets = &sockets,
                             .anchor = cli_get(c, "anchor"),
                             .account = c->operands[0],
                             .key = {c->operands[1], c->operands[2]}};
    struct errmsg em = ERRMSG_INIT;
    const bool chained = c->rest != NULL && c->rest[0] != NULL;
    if (q.anchor == NULL && ssh_same_data_dir(c->data_dir, FILE_SERVICE_DIR)) {
        q.anchor = SSH_ANCHOR_OF_SERVICE;
    }
    q.is_reserved = q.anchor != NULL && personal_name_has_suffix(blob_str(q.account)) &&
                    account_limits_read(q.anchor, &limits, NULL) != -ERR_NOT_FOUND;
    q.limits = buf_blob(&limits);
    pki_library_start_quickly(); /* sshd runs this command twice for each login. */
    if (!chained && geteuid() == 0) {
        if (authorize_for_recording(q, &em) != 0) {
            cli_note(c, "this key is refused in sessions that must be recorded: %s", em.text);
        }
    } else if (!authorize_device_key(&q) && chained && !q.is_reserved &&
               sshd_check_program(c->rest[0], &em) == 0) {
        (void)execv(c->rest[0], c->rest);
    }
    return CLI_OK;
}
