/* `rap ssh-server keys`, the AuthorizedKeysCommand of sshd. After any error it prints no key, which leaves the other login methods.
 *
 * For connections that must be recorded, sshd runs it as root. It then asks sshd for the account's settings, and also admits the
 * restricted keys (restricted_key.h) of the accounts that root has listed. sshd discards the reasons that it prints to standard error.
 * Root trusts neither the daemon nor its directories, so a child without privileges reads the node's answer. */
#include "admin/cli/ssh/ssh_server.h"

#include "admin/cli/cli_util.h"
#include "admin/cli/ssh/restricted_key.h"
#include "base/os/local.h"
#include "base/text.h"
#include "client/daemon/ask.h"
#include "client/ssh/ssh_recorder.h"
#include "package/handover.h"
#include "pki/derived/ssh_key.h"
#include "wire/messages/ssh_login.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#define OPTIONS_MAX (1U << 20)
#define ASK_MS 3000 /* a user waits at a login */

struct key_question {
    struct cli *c;
    const char *account;
    struct offered_key key;
    const struct restricted_key *restricted; /* NULL: the key of a device */
    bool user_rc;                            /* the recorder runs ~/.ssh/rc */
};

/* Whether the connection is the only socket with that local address. Another socket would not belong to the node. */
static bool is_alone(const char *from, uint64_t port)
{
    static const char *const files[][2] = {{"/proc/net/tcp", ""},
                                           {"/proc/net/tcp6", "0000000000000000FFFF0000"}};
    struct in_addr a;
    char line[512], here[64], own[8];
    bool found = false, others = false;
    if (inet_pton(AF_INET, from, &a) != 1) {
        return false;
    }
    (void)snprintf(own, sizeof own, "%04X", (unsigned)port & 0xffff);
    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        FILE *f = fopen(files[i][0], "re");
        (void)snprintf(here, sizeof here, "%s%08X:", files[i][1], a.s_addr);
        while (f != NULL && fgets(line, sizeof line, f) != NULL) {
            const char *local = strchr(line, ':'); /* follows the slot number */
            if (local == NULL || strncmp(local + 2, here, strlen(here)) != 0) {
                continue;
            }
            bool is_own = strncmp(local + 2 + strlen(here), own, 4) == 0;
            found = found || is_own;
            others = others || !is_own;
        }
        if (f != NULL) {
            (void)fclose(f);
        }
    }
    return found && !others;
}

/* Appends the key options that force the recorder. Returns false if the connection must be recorded and cannot be. */
static bool put_recorder(const struct key_question *q, struct blob connection, struct buf *out)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._+-";
    const char *data_dir = q->c->data_dir;
    char record[8], session[UUID_TEXT_MAX], program[PATH_MAX];
    struct uuid id;
    mp_find_str(connection, "record", record, sizeof record);
    mp_find_str(connection, "session", session, sizeof session);
    const bool must = (record[0] != '\0' && strcmp(record, "try") != 0) || q->restricted != NULL;
    const ssize_t n = handover_lasting_path(program, sizeof program);
    /* The account's shell parses the command. */
    if (n <= 0 || uuid_parse(session, &id) != 0 || program[strspn(program, plain)] != '\0' ||
        data_dir[strspn(data_dir, plain)] != '\0') {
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

static bool put_keys(const struct key_question *q, struct blob connections)
{
    bool any = false;
    struct mp_reader r;
    mp_reader_init(&r, connections);
    for (uint32_t n = mp_get_array(&r, UINT16_MAX); n > 0 && r.err == 0; n--) {
        struct blob item = mp_skip(&r);
        char from[INET_ADDRSTRLEN], login[NAME_MAX_BYTES + 9];
        mp_find_str(item, "from", from, sizeof from);
        mp_find_str(item, "login", login, sizeof login);
        AUTO_BUF(options, OPTIONS_MAX);
        if (is_alone(from, (uint64_t)mp_find_int(item, "port")) &&
            put_recorder(q, item, &options)) {
            fprintf(q->c->out, "from=\"%s\"%s %s %s %s\n", from, buf_cstr(&options), q->key.type,
                    q->key.base64, login);
            any = true;
        }
    }
    return any;
}

/* Follows no link, because the daemon could point one at a socket that trusts root. Returns -1 on failure. */
static int connect_to_node(const char *data_dir)
{
    char path[ACCESS_SOCKET_MAX];
    access_socket_path(data_dir, path);
    const int file = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (file < 0) {
        return -1;
    }
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    const int node = os_local_open(path, ASK_MS);
    close(file);
    return node;
}

/* Closes the socket. */
static bool ask_for_keys(const struct key_question *q, int node, struct blob device_key)
{
    struct access_answer a;
    struct errmsg em = ERRMSG_INIT;
    struct access_request rq = {
        .verb = ACCESS_SSH_KEYS, .recorder = RECORDER_THERE, .ssh_key = device_key};
    access_request_set_ssh_login(&rq, blob_str(q->account));
    AUTO_BUF(raw, RPC_FRAME_MAX);
    return ask_node_on(node, &rq, ASK_MS, &raw, &a, &em) == 0 && a.error == 0 && put_keys(q, a.doc);
}

/* Prints a line for each connection on which the node allows the key. device_key is empty for a restricted key, about which the node
 * answers only on a connection that root has made. */
static bool authorize_key(const struct key_question *q, struct blob device_key)
{
    int status = -1;
    const int node = strlen(q->account) <= SSH_LOGIN_MAX_BYTES ? connect_to_node(q->c->data_dir)
                                                               : -1;
    if (node < 0 || geteuid() != 0) {
        return node >= 0 && ask_for_keys(q, node, device_key);
    }
    const pid_t child = fork();
    if (child == 0) {
        const bool known = sshd_become_user(getpwnam(SSHD_UNPRIVILEGED_USER)) &&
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
 * sshd_config. */
static int authorize_for_recording(struct key_question q, struct errmsg *em)
{
    char config[PATH_MAX];
    struct sshd_settings host; /* of a connection through the node that need not be recorded */
    int rc = sshd_marked_config(q.c->data_dir, config, em);
    /* A mark that cannot be read, as may happen under SELinux, must not lock directory accounts out. */
    if (rc != -ERR_NOT_FOUND && !sshd_recording_verifies(q.account)) {
        rc = rc != 0 ? rc : sshd_recording_verify_login(config, q.account, em);
        if (rc != 0) {
            return rc;
        }
    }
    if (rc == 0) {
        rc = sshd_query(config, (struct sshd_connection){SSHD_ADDRESS, q.account, 0}, &host, em);
    }
    q.user_rc = rc == 0 && host.user_rc;
    if (authorize_device_key(&q)) {
        return 0;
    }
    return rc != 0 ? rc : authorize_restricted_key(q, config, &host, em);
}

int cli_run_ssh_server_keys(struct cli *c)
{
    const struct key_question q = {
        .c = c, .account = c->operands[0], .key = {c->operands[1], c->operands[2]}};
    struct errmsg em = ERRMSG_INIT;
    const bool chained = c->rest != NULL && c->rest[0] != NULL;
    if (!chained && geteuid() == 0) {
        if (authorize_for_recording(q, &em) != 0) {
            cli_note(c, "this key is refused in sessions that must be recorded: %s", em.text);
        }
    } else if (!authorize_device_key(&q) && chained && sshd_check_program(c->rest[0], &em) == 0) {
        (void)execv(c->rest[0], c->rest);
    }
    return CLI_OK;
}
