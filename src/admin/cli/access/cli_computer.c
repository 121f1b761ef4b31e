/* A person's own computer: joins its cluster as a node in their home, and is there when a command needs it. */
#include "admin/cli/access/cli_contexts.h"
#include "admin/cli/cli_features.h"
#include "admin/cli/identity/login_expiry.h"
#include "admin/cli/remote.h"

#include "client/daemon/user_service.h"
#include "client/https/carrier.h"
#include "client/login/computer.h"
#include "client/login/renewal.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/os/files.h"
#include "base/rng.h"
#include "pki/gate_key.h"

#include <unistd.h>

#define JOIN_MS 15000
#define LOOK_MS 3000
#define NAMES_MAX 9   /* that are tried */
#define NAMES_IN_TURN 3

/* LOGIN-HOST, for others have a "laptop", too; then LOGIN-HOST-2 and -3. Where many come from hosts of one name, as jobs of a CI do,
 * each name that is taken would cost the person one of the tries that a minute has: those end in what nobody else has. */
static void name_of(const char *login, unsigned nth, char out[TEXT_NAME_MAX + 1])
{
    char device[TEXT_NAME_MAX + 1], tail[12] = "";
    uint32_t any;
    context_device_name(device);
    if (nth > NAMES_IN_TURN) {
        rng_bytes(&any, sizeof any);
        (void)snprintf(tail, sizeof tail, "-%08x", any);
    } else if (nth > 1) {
        (void)snprintf(tail, sizeof tail, "-%u", nth);
    }
    (void)snprintf(out, TEXT_NAME_MAX + 1, "%.28s-%.32s", login, device);
    size_t len = strlen(out), room = TEXT_NAME_MAX - strlen(tail);
    (void)snprintf(out + (len < room ? len : room), sizeof tail, "%s", tail);
    for (char *p = out; *p != '\0'; p++) {
        *p = text_lower(*p);
        *p = (*p >= 'a' && *p <= 'z') || (*p >= '0' && *p <= '9') ? *p : '-';
    }
}

static struct blob root_of(const struct cli *c)
{
    return blob_of(c->remote->at.root, c->remote->at.root_len);
}

static int post_admission(struct cli *c, const char *member, struct blob secret_hash,
                          struct blob node_proof, struct buf *answer)
{
    struct util_body body;
    util_body_begin(&body);
    mp_doc_hex(&body.w, &body.d, "secret_hash", secret_hash);
    if (member[0] != '\0') {
        mp_doc_str(&body.w, &body.d, "node_id", member);
    }
    if (node_proof.len > 0) {
        mp_doc_hex(&body.w, &body.d, "node_proof", node_proof);
    }
    return context_post(c, "/v1/computers", &body, answer);
}

/* An authority of 0.4.0 refuses a request with the proof of the node's key, and accepts one without it. */
static int ask_for_admission(struct cli *c, const char *dir, const char *member,
                             struct blob secret_hash, struct buf *answer)
{
    static const char field[] = "/node_proof";
    uint8_t proof[PKI_SIG_BYTES];
    struct uuid node_id;
    if (uuid_parse(member, &node_id) == 0 &&
        computer_prove_transfer(dir, &node_id, c->remote->public_key, proof)) {
        c->newer_field = field;
        const int rc = post_admission(c, member, secret_hash, blob_of(proof, sizeof proof), answer);
        c->newer_field = NULL;
        if (rc == CLI_OK || !cli_problem_is_at(buf_blob(answer), field)) {
            return rc;
        }
    }
    return post_admission(c, member, secret_hash, blob_of(NULL, 0), answer);
}

/* A token that lets this computer in, once: the device that logged in asks for it. Empty: the node that it is already (member,
 * "": none) belongs to this device from now on, and its directory gets the current gate key. If the node lacks a
 * certificate, the caller holds the lock. */
static int get_token(struct cli *c, const char *dir, const char *member, struct buf *out)
{
    char id[UUID_TEXT_MAX];
    uint8_t secret[32], hash[PKI_HASH_BYTES];
    struct buf answer;
    buf_init(&answer, CLIENT_DOC_MAX);
    rng_bytes(secret, sizeof secret);
    pki_sha256(blob_of(secret, sizeof secret), hash);
    int rc = ask_for_admission(c, dir, member, blob_of(hash, sizeof hash), &answer);
    mp_find_str(buf_blob(&answer), "id", id, sizeof id);
    if (rc == CLI_OK && (member[0] == '\0' || strcmp(id, member) != 0)) {
        rc = cli_token_text(c, buf_blob(&answer), secret, out);
    } else if (rc == CLI_OK) {
        char text[GATE_KEY_TEXT_MAX];
        struct errmsg em = ERRMSG_INIT;
        mp_find_str(buf_blob(&answer), "gate_key", text, sizeof text);
        const struct gate_key key = gate_key_parse(text);
        if (key.is_set && gate_key_save(dir, &key, &em) != 0) {
            cli_note(c, "warning: cannot save the gate key: %s", em.text);
        }
        const int stored = computer_lacks_certificate(dir)
                               ? computer_store_certificate(dir, root_of(c), buf_blob(&answer), &em)
                               : 0;
        if (stored != 0 && stored != -ERR_NOT_FOUND) {
            rc = cli_fail(c, stored, NULL, "cannot store the node's certificate: %s", em.text);
        }
    }
    pki_wipe(secret, sizeof secret);
    buf_fini(&answer);
    return rc;
}

struct way {
    struct cli *c;
    struct carrier carrier;
};

/* Where UDP does not get through: as the login, by HTTPS. */
static struct record_pipe *carry(void *data)
{
    struct way *w = data;
    struct carrier_plan plan;
    carrier_plan_of_context(&w->c->remote->at, &plan);
    return carrier_open(&w->carrier, &plan);
}

/* rc of the join, which took the next name when somebody has this one. */
static int join(struct cli *c, const char *dir, struct errmsg *em)
{
    struct way way = {.c = c};
    char name[TEXT_NAME_MAX + 1];
    struct uuid node_id;
    struct buf token;
    bool pending = false;
    int rc = -ERR_NAME_TAKEN;
    for (unsigned nth = strcmp(c->remote->at.name, CONTEXT_ROBOT) == 0 ? NAMES_IN_TURN + 1 : 1;
         rc == -ERR_NAME_TAKEN && nth <= NAMES_MAX; nth++) {
        buf_init(&token, TOKEN_TEXT_MAX);
        if (get_token(c, dir, "", &token) != CLI_OK) {
            buf_wipe(&token);
            return -ERR_CANCELED; /* it was said why */
        }
        name_of(c->remote->at.login, nth, name);
        rc = c->ops->join(&(struct cli_join){.data_dir = dir,
                                             .token = (const char *)token.data,
                                             .token_len = token.len,
                                             .listen = "[::]:0",
                                             .advertise = "none",
                                             .name = name,
                                             .wait = true,
                                             .timeout_ms = JOIN_MS,
                                             .carry = carry,
                                             .https_fallback = getenv(FALLBACK_VARIABLE),
                                             .data = &way},
                          &pending, &node_id, em);
        struct carrier_report report;
        carrier_close(&way.carrier);
        carrier_get_report(&way.carrier, &report);
        if ((rc == -ERR_UNREACHABLE || rc == -ERR_TIMEOUT) &&
            report.failure != CARRIER_NO_FAILURE) {
            struct errmsg udp = *em;
            rc = errmsg_set(em, rc, "%s; the HTTPS fallback also failed: %s", udp.text,
                            report.why.text);
        }
        buf_wipe(&token);
    }
    return rc;
}

int computer_join(struct cli *c)
{
    char dir[DEVICE_PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    int lock = -1;
    int rc = computer_dir(c->remote->at.name, dir, &em);
    rc = rc != 0 ? rc : computer_lock(dir, &lock, &em);
    if (rc == 0 && !computer_has_joined(dir)) { /* nobody was faster */
        rc = join(c, dir, &em);
    }
    if (lock >= 0) {
        close(lock);
    }
    if (rc == 0) {
        return CLI_OK;
    }
    if (rc == -ERR_CANCELED) {
        return CLI_FAILED;
    }
    const bool is_silence = rc == -ERR_TIMEOUT || rc == -ERR_UNREACHABLE;
    return cli_fail(c, rc, is_silence ? COMPUTER_JOIN_ADVICE : NULL,
                    "this device cannot access resources yet: %s", em.text);
}

/* A node renews its certificate and follows a root rotation only while it runs. If it has missed either, an approved node gets a new
 * certificate, and any other joins again. The result of the request is an exit code. */
struct certificate_request {
    struct cli *c;
    int exit_code;
};

static bool stays_without_certificate(const char *dir, void *data)
{
    struct certificate_request *request = data;
    char member[UUID_TEXT_MAX];
    struct pki_cert cert;
    struct buf token;
    if (!computer_lacks_certificate(dir) || !cli_read_identity(dir, &cert)) {
        return false; /* another command was faster */
    }
    uuid_format(&cert.node_id, member);
    buf_init(&token, TOKEN_TEXT_MAX);
    request->exit_code = get_token(request->c, dir, member, &token);
    buf_wipe(&token);
    return request->exit_code == CLI_OK && computer_lacks_certificate(dir);
}

static int renew_or_remove(struct cli *c, const char *dir)
{
    struct certificate_request request = {.c = c, .exit_code = CLI_OK};
    struct errmsg em = ERRMSG_INIT;
    if (!computer_lacks_certificate(dir)) {
        return CLI_OK;
    }
    const int rc = computer_remove(dir, stays_without_certificate, &request, &em);
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    return request.exit_code;
}

int computer_logged_in(struct cli *c)
{
    char dir[DEVICE_PATH_MAX], member[UUID_TEXT_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct pki_cert cert;
    struct buf token;
    int rc;
    if ((rc = computer_dir(c->remote->at.name, dir, &em)) != 0 ||
        (rc = computer_note_root(dir, root_of(c), &em)) != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    const int renewed = renew_or_remove(c, dir);
    if (renewed != CLI_OK) {
        return renewed;
    }
    if (computer_has_joined(dir) && cli_read_identity(dir, &cert)) {
        buf_init(&token, TOKEN_TEXT_MAX);
        uuid_format(&cert.node_id, member);
        int asked = get_token(c, dir, member, &token);
        bool kept = asked == CLI_OK && token.len == 0;
        buf_wipe(&token);
        if (asked != CLI_OK || kept) {
            return asked;
        }
        rc = computer_remove(dir, NULL, NULL, &em); /* its node counts no more */
    }
    return rc == 0 ? computer_join(c) : cli_fail(c, rc, NULL, "%s", em.text);
}

/* --- who needs a node --- */

bool computer_host_is_node(const struct cli *c)
{
    char path[ACCESS_SOCKET_MAX];
    access_socket_path(c->data_dir, path);
    return !cli_lacks_node(c) && file_exists(path);
}

/* The context whose node is meant: one that was named, or the one in use unless the user has logged in at this host's node. */
static bool is_wanted(struct cli *c, struct context *ret)
{
    const char *name = remote_chosen(c);
    return c->own_dir && (name != NULL ? strcmp(name, CONTEXT_LOCAL) != 0 : !use_prefers_host(c)) &&
           context_find(name, ret, &ERRMSG_INIT) == 0;
}

bool computer_fingerprint(struct cli *c, char ret[TEXT_FINGERPRINT_MAX])
{
    char dir[DEVICE_PATH_MAX];
    struct context at;
    struct pki_cert cert;
    const bool is_client = is_wanted(c, &at) && computer_dir(at.name, dir, NULL) == 0;
    if (!cli_read_identity(is_client ? dir : c->data_dir, &cert)) {
        return false;
    }
    hex_encode(cert.fingerprint, sizeof cert.fingerprint, ret);
    return true;
}

/* A sign-in by a provider: whoever opens the context has it last longer. */
static bool is_due(const char *context)
{
    struct renewal r;
    bool due = renewal_read(context, &r) &&
               (r.due_ms <= clock_wall_ms() || r.ends_ms <= clock_wall_ms());
    pki_wipe(&r, sizeof r);
    return due;
}

static bool needs_login(const struct cli *c, const char *context)
{
    struct login_state login;
    return login_state_read(context, &login) && login_blocks_command(c, &login);
}

static int start_client_node(struct cli *c)
{
    const char *fallback = getenv(FALLBACK_VARIABLE);
    char listed[FALLBACK_LIST_BYTES];
    enum fallback_mode mode;
    struct errmsg em = ERRMSG_INIT;
    if (fallback != NULL && fallback[0] != '\0' &&
        fallback_parse(fallback, &mode, listed, &em) != 0) {
        return cli_usage(c, "for example " FALLBACK_VARIABLE "=always", FALLBACK_VARIABLE ": %s",
                         em.text);
    }
    const int rc = computer_start(c->data_dir, &em);
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    return CLI_OK;
}

int computer_begin(struct cli *c)
{
    static char dir[DEVICE_PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct context at;
    int rc;
    const char *named = cli_get(c, "context");
    if (named != NULL && named[0] != '\0' && strcmp(named, CONTEXT_LOCAL) != 0 &&
        cli_get(c, "data-dir") == NULL) {
        c->own_dir = true; /* the option overrides RAP_DATA_DIR */
    }
    named = remote_chosen(c);
    if (c->own_dir && named != NULL && strcmp(named, CONTEXT_LOCAL) != 0) {
        rc = context_find(named, &at, &em);
        if (rc != 0) {
            return cli_fail(c, rc, NULL, "%s", em.text);
        }
    }
    if (is_wanted(c, &at)) {
        rc = computer_dir(at.name, dir, &em);
        if (rc == 0 && (!computer_has_joined(dir) || computer_lacks_certificate(dir) ||
                        is_due(at.name) || needs_login(c, at.name))) {
            int opened;
            if ((c->remote == NULL && (opened = remote_open(c)) != CLI_OK) ||
                (opened = renew_or_remove(c, dir)) != CLI_OK ||
                (!computer_has_joined(dir) && (opened = computer_join(c)) != CLI_OK)) {
                return opened;
            }
        }
        c->data_dir = dir;
        if (OS_HAS_SYSTEMD) {
            user_service_ensure();
        }
    } else if (cli_lacks_node(c)) {
        return use_fail_without_node(c);
    } else if (!computer_is(c->data_dir)) {
        return CLI_OK; /* the node of this host */
    }
    return start_client_node(c);
}

const struct join_report *computer_unfinished_join(struct cli *c)
{
    char dir[DEVICE_PATH_MAX];
    struct context at;
    if (!c->own_dir || computer_host_is_node(c) || context_find(remote_chosen(c), &at, NULL) != 0 ||
        computer_dir(at.name, dir, NULL) != 0 || computer_has_joined(dir) ||
        join_state_read(dir) == JOIN_STATE_UNKNOWN) {
        return NULL;
    }
    return join_state_report(dir);
}

int computer_look(struct cli *c)
{
    char dir[DEVICE_PATH_MAX];
    struct context at;
    bool own = c->own_dir && !computer_host_is_node(c) &&
               context_find(remote_chosen(c), &at, NULL) == 0 &&
               computer_dir(at.name, dir, NULL) == 0 && computer_has_joined(dir);
    const bool is_remote = c->remote != NULL;
    int rc = own ? computer_begin(c) : CLI_OK;
    if (!is_remote) {
        remote_close(c); /* A renewal has opened it, but the caller asks this computer's node. */
    }
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    /* One that has just begun is not cut off: it has not heard anybody yet. */
    for (uint64_t end = clock_mono_ms() + LOOK_MS; own && rc == CLI_OK &&
                                                   !mp_find_bool(buf_blob(&doc), "connected") &&
                                                   clock_mono_ms() < end;) {
        clock_pause_ms(20);
        buf_clear(&doc);
        (void)client_once(c, "GET", "/v1/status?stale=true", blob_of(NULL, 0), NULL, LOOK_MS, &doc);
    }
    buf_fini(&doc);
    return rc;
}

int computer_device(const char *data_dir, const struct uuid *cluster_id, struct device *ret,
                    struct errmsg *em)
{
    const char *name = os_path_name(data_dir); /* computer_dir() */
    struct context at;
    *ret = (struct device){.cluster_id = *cluster_id};
    int rc = context_find(name, &at, em) == 0 && uuid_equal(&at.cluster_id, cluster_id)
                 ? 0
                 : context_of(cluster_id, &at, em);
    if (rc != 0) {
        return rc;
    }
    return context_device(&at, ret, em);
}
