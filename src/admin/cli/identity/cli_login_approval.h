/* `rap login URL` without a credential: a user who is signed in to the web console approves this device (decision 0310). */
#ifndef RAP_ADMIN_CLI_LOGIN_APPROVAL_H
#define RAP_ADMIN_CLI_LOGIN_APPROVAL_H

#include "admin/cli/cli_priv.h"

#define INVITE_LINE_MAX 128

/* The login needs an invite code after all, because the user has typed one. */
struct invite_fallback {
    bool is_needed;
    char typed[INVITE_LINE_MAX]; /* "": none yet */
};

/* Returns an exit code. With ret->is_needed, it is CLI_OK and no login has happened. The caller wipes ret. */
int login_by_approval(struct cli *c, struct invite_fallback *ret);

/* --- shared with the confirmation of grants in a browser --- */
/* The URL of a page of the web console at HOST:PORT. The caller frees it. */
char *approval_page_url(const char *address, const char *page);
/* When a wait for the browser that begins now ends, on the monotonic clock. */
uint64_t approval_deadline_ms(const struct cli *c);
/* A poll changes nothing, so it is repeated through an election or a lost connection. */
bool approval_poll_may_repeat(int rc);

/* cli_sign_in.c: begins a login at the URL, and fetches the root. Unless --root or a context
 * vouches for that root, the caller must verify it before it keeps or discloses anything. Exit code. */
int context_meet_unverified(struct cli *c);

#endif
