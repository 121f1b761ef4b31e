#include "admin/cli/vpn/cli_kill_switch.h"

#include "base/text.h"

#include <pwd.h>
#include <unistd.h>

#define COMMAND_MAX (RESOURCE_TEXT_MAX + 32)
#define NEXT_MAX (COMMAND_MAX + 64)

static bool provisional; /* this process engaged the kill switch, and has not connected yet */

static const char *owner_name(const struct kill_switch *k)
{
    const struct passwd *user = getpwuid(k->owner);
    return user == NULL ? "unknown" : user->pw_name;
}

static bool may_release(const struct kill_switch *k)
{
    return geteuid() == 0 || geteuid() == k->owner;
}

static void release_command(const struct kill_switch *k, char out[COMMAND_MAX])
{
    const bool sudo = !may_release(k) || (geteuid() == 0 && getenv("SUDO_USER") != NULL);
    (void)snprintf(out, COMMAND_MAX, "%srap disconnect %s", sudo ? "sudo " : "", k->resource);
}

/* Returns false if the rules are not known to be in force. em is empty if this user cannot ask rap-net. */
static bool is_verified(struct errmsg *em)
{
    const int rc = kill_switch_verify(em);
    if (rc == -ERR_DENIED) {
        em->text[0] = '\0';
    }
    return rc == 0;
}

bool cli_kill_switch_describe(char out[KILL_SWITCH_TEXT_MAX])
{
    struct kill_switch k;
    struct errmsg em = ERRMSG_INIT;
    char command[COMMAND_MAX];
    if (!kill_switch_read(&k)) {
        return false;
    }
    release_command(&k, command);
    const bool failed = !is_verified(&em) && em.text[0] != '\0';
    (void)snprintf(out, KILL_SWITCH_TEXT_MAX,
                   "engaged for %s by user %.64s, %s%.256s; release it with `%s`", k.resource,
                   owner_name(&k),
                   failed ? "but its rules cannot be verified: "
                          : "and blocks internet traffic outside the tunnel",
                   em.text, command);
    return true;
}

bool cli_kill_switch_put(struct mp_writer *w, struct mp_doc *parent)
{
    struct kill_switch k;
    struct errmsg em = ERRMSG_INIT;
    struct mp_doc d;
    if (!kill_switch_read(&k)) {
        return false;
    }
    mp_doc_key(w, parent, "kill_switch");
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "resource", k.resource);
    mp_doc_str(w, &d, "user", owner_name(&k));
    mp_doc_bool(w, &d, "verified", is_verified(&em));
    mp_doc_end(w, &d);
    return true;
}

/* The command's `struct cli` may be gone by now. An outage has other exit codes than a refusal. */
static void report_at_exit(int status, void *unused)
{
    struct kill_switch k;
    struct errmsg em = ERRMSG_INIT;
    char command[COMMAND_MAX];
    (void)unused;
    if (!kill_switch_read(&k)) {
        return;
    }
    const bool refused = status == CLI_USAGE || status == CLI_NOT_FOUND || status == CLI_DENIED;
    if (provisional && refused && kill_switch_release(k.resource, &em) == 0) {
        (void)fprintf(stderr, "rap: released the kill switch, because the request was refused\n");
        return;
    }
    release_command(&k, command);
    (void)fprintf(stderr,
                  "rap: the kill switch blocks internet traffic outside the tunnel until you run "
                  "`%s`\n",
                  command);
}

int cli_kill_switch_begin(struct cli *c, const struct use *u, const char *resource, bool persistent)
{
    struct kill_switch before;
    struct errmsg em = ERRMSG_INIT;
    char command[COMMAND_MAX], next[NEXT_MAX];
    const bool was_engaged = kill_switch_read(&before);
    if (was_engaged && (before.owner != geteuid() || strcmp(before.resource, resource) != 0)) {
        release_command(&before, command);
        (void)snprintf(next, sizeof next, "release the existing kill switch with `%s`", command);
        return cli_fail(c, -ERR_CONFLICT, next,
                        "user %s has already engaged the kill switch for %s", owner_name(&before),
                        before.resource);
    }
    const int rc = kill_switch_engage(resource, &u->cluster_id, c->data_dir, &em);
    if (rc != 0) {
        return cli_fail(
            c, rc, "check that this host's RAP package is up to date, then run the command again",
            "cannot engage the kill switch: %s", em.text);
    }
    if (!persistent) {
        provisional = !was_engaged;
        CHECK(on_exit(report_at_exit, NULL) == 0);
        cli_note(c, "the kill switch is engaged");
    }
    return CLI_OK;
}

void cli_kill_switch_connected(void)
{
    provisional = false;
}

int cli_kill_switch_not_an_exit(struct cli *c, const char *resource)
{
    return cli_fail(c, -ERR_INVALID, "run the command again without --kill-switch",
                    "--kill-switch applies only to exit nodes, and %s is not an exit node",
                    resource);
}

bool cli_kill_switch_find(const char *resource, struct kill_switch *ret)
{
    return kill_switch_read(ret) &&
           (resource == NULL ? ret->owner == geteuid() : strcmp(resource, ret->resource) == 0);
}

int cli_kill_switch_release(struct cli *c, const struct kill_switch *engaged)
{
    struct errmsg em = ERRMSG_INIT;
    char command[COMMAND_MAX], next[NEXT_MAX];
    if (!may_release(engaged)) {
        release_command(engaged, command);
        (void)snprintf(next, sizeof next, "ask that user to release it, or run `%s`", command);
        return cli_fail(c, -ERR_DENIED, next, "the kill switch for %s belongs to user %s",
                        engaged->resource, owner_name(engaged));
    }
    const int rc = kill_switch_release(engaged->resource, &em);
    if (rc != 0) {
        return cli_fail(c, rc, "run `sudo /usr/lib/rap/rap-net --release-kill-switch`",
                        "cannot release the kill switch: %s", em.text);
    }
    cli_tell(c, "Released the kill switch that user %s engaged for %s.", owner_name(engaged),
             engaged->resource);
    return CLI_OK;
}
