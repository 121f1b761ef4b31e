#include "admin/cli/identity/cli_login_approval.h"

#include "admin/cli/access/cli_use.h"
#include "admin/cli/local_http.h"
#include "admin/cli/remote.h"
#include "base/clock.h"
#include "base/os/terminal.h"
#include "base/quantity.h"
#include "pki/approval_code.h"
#include "pki/login_code.h"
#include "wire/nouns/login_request.h"

#include <signal.h>

#define POLL_INTERVAL_MS 1000
#define POLL_TIMEOUT_MS 5000
#define CANCEL_TIMEOUT_MS 1000
#define INPUT_CHECK_MS 50
#define INVITE_PROMPT "Invite code: "

struct approval {
    struct cli *c;
    struct approval_code code;
    uint8_t id[PKI_HASH_BYTES], tag[PKI_HASH_BYTES];
    struct approval_subject subject;
    char name[TEXT_NAME_MAX + 1];
    bool has_prompt; /* the cursor is behind INVITE_PROMPT */
    struct buf answer;
    struct invite_fallback *invite;
};

static volatile sig_atomic_t login_interrupted;

static void on_login_interrupt(int signum)
{
    login_interrupted = 1;
    (void)signal(signum, SIG_DFL);
}

static int make_request(struct approval *a)
{
    const struct remote *r = a->c->remote;
    struct errmsg em = ERRMSG_INIT;
    struct pki_cert root;
    const int rc = pki_cert_parse(blob_of(r->at.root, r->at.root_len), &root, &em);
    if (rc != 0) {
        return cli_fail(a->c, rc, NULL, "https://%s: %s", r->at.address, em.text);
    }
    context_device_name(a->name);
    a->subject.name = a->name;
    a->subject.system = OS_NAME;
    memcpy(a->subject.public_key, r->public_key, sizeof a->subject.public_key);
    memcpy(a->subject.root, root.fingerprint, sizeof a->subject.root);
    approval_code_generate(&r->at.cluster_id, &a->code);
    approval_code_id(&a->code, a->id);
    approval_code_tag(&a->code, &a->subject, a->tag);
    return CLI_OK;
}

static int send_poll(struct approval *a, bool cancels)
{
    struct util_body body;
    util_body_begin(&body);
    mp_doc_hex(&body.w, &body.d, "id", blob_of(a->id, sizeof a->id));
    mp_doc_hex(&body.w, &body.d, "tag", blob_of(a->tag, sizeof a->tag));
    mp_doc_hex(&body.w, &body.d, "root", blob_of(a->subject.root, sizeof a->subject.root));
    mp_doc_str(&body.w, &body.d, "name", a->subject.name);
    mp_doc_str(&body.w, &body.d, "system", a->subject.system);
    if (cli_get(a->c, "for") != NULL) {
        mp_doc_str(&body.w, &body.d, "for", QUANTITY_API_DURATION(cli_get(a->c, "for")));
    }
    if (cancels) {
        mp_doc_bool(&body.w, &body.d, "cancel", true);
    }
    const int rc = client_once(a->c, "POST", "/v1/login/poll", util_body_end(&body), NULL,
                               cancels ? CANCEL_TIMEOUT_MS : POLL_TIMEOUT_MS, &a->answer);
    util_body_fini(&body);
    return rc;
}

static void withdraw_request(struct approval *a)
{
    (void)send_poll(a, true); /* the leader also forgets a request that is not repeated */
}

char *approval_page_url(const char *address, const char *page)
{
    const char *port = strrchr(address, ':');
    const size_t len = port != NULL && strcmp(port, ":443") == 0 ? (size_t)(port - address)
                                                                 : strlen(address);
    return xasprintf("https://%.*s/#/%s", (int)len, address, page);
}

/* The URL has the address that the user gave. One that the unverified server suggests could lead to a page that steals the code. */
static void show_code(struct approval *a)
{
    struct cli *c = a->c;
    char *url = approval_page_url(c->remote->via, "approve");
    fprintf(c->err,
            "To log in, open this page in a browser where you are signed in:\n\n  %s\n\n"
            "Enter this code there:  %s\n\n"
            "On a phone or another computer, choose My devices > Approve a login in the web "
            "console.\nWaiting for the approval.%s",
            url, a->code.text,
            a->has_prompt
                ? " If you have an unused invite code, you can enter it instead.\n" INVITE_PROMPT
                : "\n");
    fflush(c->err);
    local_http_open(c, url);
    free(url);
}

static void leave_prompt(struct approval *a)
{
    if (a->has_prompt) {
        fputc('\n', a->c->err);
    }
    a->has_prompt = false;
}

static void read_invite_code(struct approval *a)
{
    struct invite_fallback *invite = a->invite;
    uint8_t hash[PKI_HASH_BYTES];
    const bool has_text = cli_read_line(a->c, "", invite->typed, sizeof invite->typed);
    if (has_text && login_code_hash(invite->typed, hash) == 0) {
        invite->is_needed = true;
        a->has_prompt = false;
        return;
    }
    if (feof(a->c->in) || ferror(a->c->in)) {
        leave_prompt(a);
        return;
    }
    if (has_text) {
        fprintf(a->c->err, "That is not an invite code. Enter %s in the browser, not here.\n",
                a->code.text);
    }
    fputs(INVITE_PROMPT, a->c->err);
    fflush(a->c->err);
}

static void pause_between_polls(struct approval *a)
{
    const uint64_t until_ms = clock_mono_ms() + POLL_INTERVAL_MS;
    while (clock_mono_ms() < until_ms && !login_interrupted && !a->invite->is_needed) {
        if (!a->has_prompt) {
            clock_pause_ms(INPUT_CHECK_MS);
        } else if (os_input_wait(fileno(a->c->in), INPUT_CHECK_MS)) {
            read_invite_code(a);
        }
    }
}

static bool has_state(const struct approval *a, const char *state)
{
    char text[16];
    mp_find_str(buf_blob(&a->answer), "state", text, sizeof text);
    return strcmp(text, state) == 0;
}

bool approval_poll_may_repeat(int rc)
{
    return err_retryable(rc) || rc == -ERR_RATE_LIMITED || rc == -ERR_OUTCOME_UNKNOWN ||
           rc == -ERR_CLOSED || rc == -ERR_CANCELED;
}

static bool is_undecided(const struct approval *a, int rc)
{
    if (rc != 0) {
        return approval_poll_may_repeat(rc);
    }
    return has_state(a, "pending");
}

uint64_t approval_deadline_ms(const struct cli *c)
{
    const bool is_shortened = c->timeout_given && c->timeout_ms < LOGIN_REQUEST_LIFE_MS;
    return clock_mono_ms() + (is_shortened ? c->timeout_ms : LOGIN_REQUEST_LIFE_MS);
}

/* Only the proof shows that the server is the cluster to which the user is signed in. */
static int verify_approval(struct approval *a)
{
    char login[NAME_MAX_BYTES + 1], text[2 * PKI_HASH_BYTES + 2];
    uint8_t proof[PKI_HASH_BYTES], expected[PKI_HASH_BYTES];
    mp_find_str(buf_blob(&a->answer), "login", login, sizeof login);
    mp_find_str(buf_blob(&a->answer), "proof", text, sizeof text);
    approval_code_proof(&a->code, a->tag, login, expected);
    if (hex_decode(text, proof, sizeof proof) != 0 ||
        !pki_equal(blob_of(proof, sizeof proof), blob_of(expected, sizeof expected))) {
        return cli_fail(a->c, -ERR_BAD_SIGNATURE,
                        "check the address and the network path to it (no credentials were sent)",
                        "the server at https://%s reported an approval that was not made with this "
                        "code, so the connection may be intercepted",
                        a->c->remote->via);
    }
    return CLI_OK;
}

/* `rc` is the result of the last poll. */
static int conclude(struct approval *a, int rc)
{
    struct cli *c = a->c;
    if (rc == 0 && has_state(a, "approved")) {
        a->invite->is_needed = false;
        return verify_approval(a);
    }
    if (a->invite->is_needed) {
        withdraw_request(a);
        return CLI_OK;
    }
    if (login_interrupted) {
        withdraw_request(a);
        return cli_fail(c, -ERR_CANCELED, "run the command again to log in",
                        "the login was canceled, and your existing logins are unchanged");
    }
    if (rc != 0) {
        return cli_problem(c, rc, buf_blob(&a->answer));
    }
    if (has_state(a, "denied")) {
        return cli_fail(c, -ERR_DENIED, "run the command again for a new code",
                        "the login was denied in the web console");
    }
    withdraw_request(a);
    return cli_fail(c, -ERR_TIMEOUT,
                    "run the command again for a new code; if you cannot sign in to the web "
                    "console, ask an administrator for an invite code (`rap user code NAME`)",
                    "the login was not approved in time");
}

/* `rc` is the result of the first poll. */
static int wait_for_approval(struct approval *a, int rc)
{
    const struct cli *c = a->c;
    const uint64_t until_ms = approval_deadline_ms(c);
    login_interrupted = 0;
    void (*const previous)(int) = signal(SIGINT, on_login_interrupt);
    if (previous == SIG_IGN) {
        (void)signal(SIGINT, SIG_IGN);
    }
    a->has_prompt = os_is_terminal(c->in);
    show_code(a);
    while (is_undecided(a, rc) && clock_mono_ms() < until_ms) {
        pause_between_polls(a);
        if (login_interrupted || a->invite->is_needed) {
            break;
        }
        rc = send_poll(a, false);
    }
    (void)signal(SIGINT, previous);
    leave_prompt(a);
    return conclude(a, rc);
}

static int obtain_approval(struct approval *a)
{
    struct cli *c = a->c;
    int rc;
    if ((rc = cli_get_duration(c, "for", &a->subject.life_ms)) != CLI_OK ||
        (rc = context_meet_unverified(c)) != CLI_OK || (rc = context_name(c)) != CLI_OK ||
        (rc = make_request(a)) != CLI_OK) {
        return rc;
    }
    rc = send_poll(a, false);
    if (rc != 0 && !is_undecided(a, rc)) {
        return cli_problem(c, rc, buf_blob(&a->answer));
    }
    return wait_for_approval(a, rc);
}

int login_by_approval(struct cli *c, struct invite_fallback *ret)
{
    struct approval a = {.c = c, .invite = ret};
    *ret = (struct invite_fallback){.is_needed = false};
    buf_init(&a.answer, CLIENT_DOC_MAX);
    int rc = obtain_approval(&a);
    pki_wipe(&a.code, sizeof a.code);
    if (rc == CLI_OK && ret->is_needed) {
        remote_close(c);
    } else if (rc == CLI_OK) {
        rc = context_logged_in(c, buf_blob(&a.answer), "fix the error, then log in again");
    }
    buf_fini(&a.answer);
    return rc;
}
