#include "admin/cli/access/ssh_login_watch.h"

#include "admin/cli/access/cli_use.h"
#include "base/os/stdio.h"
#include "wire/personal_account.h"
#include "wire/ssh_auth.h"

#include <unistd.h>

/* A shell that exits at once needs no more to open its channel, start and close. An SFTP session needs more. */
#define SHELL_ROUND_TRIPS_MAX 4

static void explain_obstacle(const struct ssh_login_watch *w)
{
    switch (w->obstacle) {
        case SSH_OBSTACLE_NONE:
            cli_note(
                w->c,
                "sshd on %s did not accept the login as %s: if your credentials are right, the "
                "account may be locked or excluded by sshd_config, so ask an administrator to read "
                "sshd's log",
                w->resource, w->account);
            break;
        case SSH_OBSTACLE_NOT_GRANTED:
            cli_note(w->c, "%s", w->account_hint);
            break;
        case SSH_OBSTACLE_KEYLESS_OFF:
            cli_note(w->c,
                     "keyless SSH is off on %s, so a login as %s needs a password or your own key: "
                     "ask an administrator to run `sudo rap ssh-server on` on that host",
                     w->resource, w->account);
            break;
        case SSH_OBSTACLE_ACCOUNT_MISSING:
            cli_note(w->c,
                     "the account %s does not exist on %s: ask an administrator to create it with "
                     "`sudo useradd -m %s` on that host, or to grant another account",
                     w->account, w->resource, w->account);
            break;
        case SSH_OBSTACLE_SHELL_MISSING:
        case SSH_OBSTACLE_SHELL_DISABLED:
            cli_note(w->c,
                     "the account %s on %s has no usable shell, because its login shell is %s: ask "
                     "an administrator to run `sudo usermod -s /bin/bash %s` on that host",
                     w->account, w->resource,
                     w->obstacle == SSH_OBSTACLE_SHELL_MISSING ? "not installed"
                                                               : "nologin or false",
                     w->account);
            break;
        case SSH_OBSTACLE_OTHER_SERVER:
            cli_note(w->c,
                     "+me, +sudo and groups do not work on %s, because its target is not its "
                     "host's own sshd: log in with your own key or password. If sshd has moved, "
                     "ask an administrator to run `sudo rap ssh-server on` on that host",
                     w->resource);
            break;
        case SSH_OBSTACLE_ACCOUNTS_OFF:
            cli_note(w->c,
                     "personal accounts are off on %s: ask an administrator to run `sudo rap "
                     "ssh-server on --accounts on` on that host",
                     w->resource);
            break;
        case SSH_OBSTACLE_HELPER_DOWN:
        case SSH_OBSTACLE_ACCOUNT_FAILED:
            cli_note(
                w->c,
                "rap-accounts on %s %s: ask an administrator to run `sudo rap doctor` on that host",
                w->resource,
                w->obstacle == SSH_OBSTACLE_HELPER_DOWN
                    ? "is not running or does not answer"
                    : "could not create or unlock your account");
            break;
        case SSH_OBSTACLE_UID_UNASSIGNED:
            cli_note(w->c,
                     "RAP has assigned you no UID on %s: ask an administrator to check the range "
                     "of `rap cluster update --unix-uids`",
                     w->resource);
            break;
        case SSH_OBSTACLE_UID_OUTSIDE_LIMITS:
            cli_note(w->c,
                     "%s does not allow your UID: ask an administrator to widen the range with "
                     "`sudo rap ssh-server on --uids` on that host",
                     w->resource);
            break;
        case SSH_OBSTACLE_ACCOUNT_COLLISION:
            cli_note(w->c,
                     "the name, UID or home directory of %s is already in use on %s: ask an "
                     "administrator to run `rap user renumber` for you",
                     w->account, w->resource);
            break;
    }
}

static void stop_watching(struct ssh_login_watch *w)
{
    ssh_auth_free(w->auth);
    w->auth = NULL;
}

/* Otherwise, the user would first answer password prompts in vain. Only in a browser is a password the user's sole alternative. */
static bool explains_at_once(const struct ssh_login_watch *w)
{
    const bool is_likely_mistake = w->obstacle == SSH_OBSTACLE_ACCOUNT_MISSING ||
                                   w->has_other_accounts ||
                                   (w->obstacle >= SSH_OBSTACLE_ACCOUNTS_OFF &&
                                    personal_name_has_suffix(blob_str(w->account)));
    return w->in_browser || (is_likely_mistake && isatty(STDERR_FILENO));
}

static bool on_login_begins(struct tunnel_observer *o, struct blob detail)
{
    struct ssh_login_watch *w = container_of(o, struct ssh_login_watch, observer);
    w->obstacle = ssh_obstacle_of(detail);
    if (w->obstacle == SSH_OBSTACLE_NOT_GRANTED) {
        w->has_other_accounts = hint_for_account(w->c, w->resource, w->account, w->account_hint);
    }
    if (w->obstacle != SSH_OBSTACLE_NONE && explains_at_once(w)) {
        explain_obstacle(w);
        stop_watching(w);
        return false;
    }
    stdio_delay_hangup(true);
    return true;
}

static void on_ssh_bytes(struct tunnel_observer *o, struct blob bytes)
{
    struct ssh_login_watch *w = container_of(o, struct ssh_login_watch, observer);
    ssh_auth_from_client(w->auth, bytes);
    w->awaits_answer = true;
}

static bool on_server_bytes(struct tunnel_observer *o, struct blob bytes)
{
    struct ssh_login_watch *w = container_of(o, struct ssh_login_watch, observer);
    ssh_auth_from_server(w->auth, bytes);
    const enum ssh_auth_state state = ssh_auth_state(w->auth);
    const bool logs_in = state != SSH_AUTH_ACCEPTED && state != SSH_AUTH_UNKNOWN;
    w->round_trips += !logs_in && w->awaits_answer;
    w->awaits_answer = false;
    if (logs_in ||
        (w->obstacle == SSH_OBSTACLE_SHELL_DISABLED && w->round_trips <= SHELL_ROUND_TRIPS_MAX)) {
        return true;
    }
    stop_watching(w);
    stdio_delay_hangup(false);
    return false;
}

static void on_login_ends(struct tunnel_observer *o)
{
    struct ssh_login_watch *w = container_of(o, struct ssh_login_watch, observer);
    if (w->obstacle == SSH_OBSTACLE_SHELL_DISABLED ? w->round_trips > 1
                                                   : ssh_auth_state(w->auth) == SSH_AUTH_PENDING) {
        explain_obstacle(w);
    }
    stop_watching(w);
}

struct tunnel_observer *ssh_login_watch_observer(struct ssh_login_watch *w)
{
    w->auth = ssh_auth_new();
    w->observer = (struct tunnel_observer){.opened = on_login_begins,
                                           .from_client = on_ssh_bytes,
                                           .from_server = on_server_bytes,
                                           .ended = on_login_ends};
    return &w->observer;
}
