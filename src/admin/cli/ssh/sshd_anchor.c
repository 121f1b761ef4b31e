/* Records and checks the SSH trust anchor (agent/update/ssh_anchor.h) for commands that root runs. */
#include "admin/cli/ssh/ssh_server.h"

#include "base/file.h"
#include "client/daemon/ask.h"

#include <sys/stat.h>
#include <unistd.h>

#define PROOF_WAIT_MS 10000
#define DROP_IN_BYTES (1U << 20)

static int ask_for_proof(const char *data_dir, struct buf *out, struct errmsg *em)
{
    const struct access_request rq = {.verb = ACCESS_SSH_KEYS, .wants_proof = true};
    struct access_answer a;
    AUTO_BUF(raw, ACCESS_ANSWER_MAX);
    const int node = sshd_connect_to_node(data_dir, PROOF_WAIT_MS);
    if (node < 0 || ask_node_on(node, &rq, PROOF_WAIT_MS, &raw, &a, em) != 0) {
        return errmsg_set(em, -ERR_UNREACHABLE, "the node does not answer");
    }
    if (a.ssh_proof.len == 0) {
        return errmsg_set(em, -ERR_UNREACHABLE, "the node sends no proof");
    }
    buf_add(out, a.ssh_proof.data, a.ssh_proof.len);
    return 0;
}

static int fetch_proof(const struct cli *c, struct buf *out, struct errmsg *em)
{
    const int rc = c->ops->ssh_proof_load(c->data_dir, out, em);
    if (rc == -ERR_BUSY) {
        return ask_for_proof(c->data_dir, out, em);
    }
    if (rc != 0 && rc != -ERR_NOT_FOUND) {
        return -ERR_UNREACHABLE;
    }
    return rc;
}

/* An anchor that the key command cannot open would refuse every login. */
static int check_anchor_path(const char *path, struct errmsg *em)
{
    char dir[PATH_MAX];
    struct stat st;
    if (path[strspn(path, SSHD_PLAIN_PATH)] != '\0') {
        return errmsg_set(em, -ERR_INVALID, "the path %s has special characters", path);
    }
    (void)snprintf(dir, sizeof dir, "%s", path);
    for (char *slash; (slash = strrchr(dir, '/')) != NULL;) {
        *slash = '\0';
        if (stat(dir, &st) == 0 && (st.st_mode & S_IXOTH) == 0) {
            return errmsg_set(em, -ERR_INVALID, "other users cannot enter %s", dir);
        }
    }
    return 0;
}

int sshd_anchor_record(const struct cli *c, const char *path, bool replace, struct errmsg *em)
{
    AUTO_BUF(proof, SSH_PROOF_MAX);
    const char *pin_dir = strcmp(path, SSH_ANCHOR_OF_SERVICE) == 0 ? HANDOVER_DIR : NULL;
    int rc;
    if ((rc = check_anchor_path(path, em)) != 0 || (rc = fetch_proof(c, &proof, em)) != 0) {
        return rc;
    }
    return c->ops->ssh_anchor_record(path, pin_dir, buf_blob(&proof), replace, em);
}

/* The daemon can replace the mark, so only a file that root's own link names counts. Returns false unless keyless SSH is on for this
 * node. */
static bool read_own_drop_in(const struct cli *c, struct buf *out)
{
    char config[PATH_MAX];
    if (sshd_marked_config(c->data_dir, config, NULL) != 0) {
        return false;
    }
    char *drop_in = xasprintf("%s" SSHD_DROP_IN, config);
    (void)file_read(drop_in, out, NULL); /* A missing file names no anchor. */
    free(drop_in);
    if (ssh_conf_is_of_other_node(c->data_dir, buf_cstr(out))) {
        buf_clear(out);
        return false;
    }
    return true;
}

bool sshd_find_anchor(const struct cli *c, char ret[PATH_MAX])
{
    AUTO_BUF(text, DROP_IN_BYTES);
    (void)read_own_drop_in(c, &text); /* The service has an anchor also while keyless SSH is off. */
    return ssh_anchor_find(cli_may_pin_host(c) ? FILE_SERVICE_DIR : "", buf_cstr(&text), ret);
}

void sshd_anchor_renew(struct cli *c)
{
    char path[PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    if (geteuid() == 0 && sshd_find_anchor(c, path) &&
        sshd_anchor_record(c, path, true, &em) != 0) {
        cli_note(c,
                 "cannot record the SSH trust anchor: %s; for keyless SSH, run `sudo rap "
                 "ssh-server on --new-anchor`",
                 em.text);
    }
}

/* Returns the check's code, and its text in `em`. */
static const char *diagnose_anchor(const struct cli *c, struct errmsg *em)
{
    char path[PATH_MAX];
    struct stat st;
    bool current = false;
    AUTO_BUF(anchor, SSH_ANCHOR_MAX);
    AUTO_BUF(proof, SSH_PROOF_MAX);
    if (!sshd_find_anchor(c, path) ||
        (strcmp(path, SSH_ANCHOR_OF_SERVICE) == 0 && !file_exists(path))) {
        (void)errmsg_set(em, -ERR_NOT_FOUND,
                         SSH_ANCHOR_MISSING ", so sshd refuses every keyless login");
        return "ssh_anchor_missing";
    }
    if (stat(path, &st) == 0 && (st.st_mode & S_IROTH) == 0) {
        (void)errmsg_set(em, -ERR_DENIED, "sshd's key command cannot read %s", path);
        return "ssh_anchor_broken";
    }
    if (check_anchor_path(path, em) != 0 || ssh_anchor_read(path, &anchor, em) != 0 ||
        fetch_proof(c, &proof, em) != 0 ||
        c->ops->ssh_anchor_check(buf_blob(&anchor), buf_blob(&proof), &current, em) != 0) {
        (void)errmsg_wrap(em, -ERR_DENIED, "sshd refuses every keyless login");
        return "ssh_anchor_broken";
    }
    if (!current) {
        (void)errmsg_set(em, -ERR_EXPIRED,
                         "the SSH trust anchor predates a change of the authorities or the root "
                         "CA, and still trusts the former ones");
        return "ssh_anchor_outdated";
    }
    return NULL;
}

int sshd_anchor_check(const struct cli *c, struct cli_check *ret)
{
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(text, DROP_IN_BYTES);
    if (geteuid() != 0 || !read_own_drop_in(c, &text)) {
        return 0;
    }
    const char *code = diagnose_anchor(c, &em);
    *ret = (struct cli_check){.check = "ssh_anchor",
                              .code = "ok",
                              .result = CLI_CHECK_PASS,
                              .text = "keyless logins are verified against the SSH trust anchor"};
    if (code != NULL) {
        ret->code = code;
        ret->result = CLI_CHECK_WARN;
        (void)snprintf(ret->text, sizeof ret->text, "%s", em.text);
        (void)snprintf(ret->next, sizeof ret->next, "run `sudo rap ssh-server on`");
    }
    return 1;
}
