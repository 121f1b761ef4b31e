/* `rap alert send`: one notification, by mail, webhook or program. An administrator runs it to test the configured channels. A
 * node runs it with --notifier for each alert (node/alerts.c), with the alert on standard input. */
#include "admin/cli/alerts/notification.h"

#include "admin/cli/cli_util.h"
#include "admin/cli/cli_yaml.h"
#include "base/file.h"
#include "base/id.h"
#include "base/text_file.h"
#include "base/notifier.h"

#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define SECRET_MAX_BYTES ((size_t)1024)

/* --- the channels --- */

struct channels {
    struct mail_route mail;
    const char *login_file;
    const char *webhook, *format, *key_file;
    const char *url_file; /* replaces webhook, for a team */
    const char *program;
};

static const char *configured(const struct cli_yaml *file, const char *name)
{
    for (size_t i = 0; i < file->count; i++) {
        if (strcmp(file->given[i].opt->name, name) == 0) {
            return file->given[i].value;
        }
    }
    return NULL;
}

static const char *first_of(const char *preferred, const char *fallback)
{
    return preferred != NULL ? preferred : fallback;
}

/* A configured password or key never goes to a server that only the command line names. */
static struct channels select_channels(struct cli *c, const struct cli_yaml *file)
{
    struct channels s = {
        .mail = {.to = cli_get(c, "mail"),
                 .from = first_of(cli_get(c, "from"), configured(file, "alert-from")),
                 .server = first_of(cli_get(c, "smtp"), getenv(NOTIFIER_ENV_SMTP)),
                 .skip = first_of(getenv(NOTIFIER_ENV_SETTLED), "")},
        .login_file = cli_get(c, "smtp-login"),
        .webhook = first_of(cli_get(c, "webhook"), getenv(NOTIFIER_ENV_WEBHOOK)),
        .url_file = cli_get(c, "notifier") == NULL ? NULL : getenv(NOTIFIER_ENV_WEBHOOK_FILE),
        .format = cli_get(c, "webhook-format"),
        .key_file = cli_get(c, "webhook-key")};
    if (s.mail.server == NULL) {
        s.mail.server = configured(file, "alert-smtp");
        s.login_file = first_of(s.login_file, configured(file, "alert-smtp-login"));
    }
    if (s.mail.to == NULL && s.webhook == NULL) {
        s.mail.to = configured(file, "alert-mail");
        s.webhook = configured(file, "alert-webhook");
        s.format = first_of(s.format, configured(file, "alert-webhook-format"));
        s.key_file = first_of(s.key_file, configured(file, "alert-webhook-key"));
        s.program = configured(file, "alert-program");
    }
    return s;
}

/* Without --config, the service's file applies if this user can read it. */
static int read_config(struct cli *c, struct cli_yaml *ret)
{
    struct errmsg em = ERRMSG_INIT;
    const char *named = cli_get(c, "config");
    const char *path = c->instance.name[0] != '\0' ? c->instance.config : CLI_SERVICE_CONFIG;
    if (cli_get(c, "notifier") != NULL || (named == NULL && !file_exists(path))) {
        return CLI_OK;
    }
    if (named == NULL && access(path, R_OK) != 0) {
        cli_note(c, "cannot read %s, so its settings do not apply; run the command with sudo",
                 path);
        return CLI_OK;
    }
    c->config = first_of(named, path);
    return cli_yaml_read(c->config, cli_find("agent", "run"), ret, &em) == 0
               ? CLI_OK
               : cli_usage(c, "fix the file, then validate it with `rap agent run --check`", "%s",
                           em.text);
}

static int check_channels(struct cli *c, const struct channels *s)
{
    struct errmsg em = ERRMSG_INIT;
    if ((s->mail.to != NULL && mail_route_check(&s->mail, &em) != 0) ||
        webhook_check(&(struct webhook_route){.url = s->webhook, .format = s->format}, &em) != 0) {
        return cli_usage(c, NULL, "%s", em.text);
    }
    return CLI_OK;
}

int cli_alert_check_options(struct cli *c, const struct cli_run *o)
{
    return check_channels(
        c, &(struct channels){
               .mail = {.to = o->alert_mail, .from = o->alert_from, .server = o->alert_smtp},
               .webhook = o->alert_webhook,
               .format = o->alert_webhook_format});
}

/* --- delivery --- */

struct delivery {
    struct cli *c;
    const struct channels *channels;
    struct notification notification;
    struct mail_result mail;
    struct webhook_result webhook;
    struct errmsg em;
};

/* A process serves one channel, and needs no more files once it has that channel's secret. */
static int confine_sender(struct delivery *d)
{
    return cli_confine(d->c->ops, NOTIFIER_ENV_PREFIX, &d->em);
}

static int read_secret(const char *path, struct buf *ret, struct errmsg *em)
{
    if (path == NULL) {
        buf_init(ret, SECRET_MAX_BYTES);
        return 0;
    }
    return text_file_value(path, SECRET_MAX_BYTES, ret, em);
}

static int deliver_mail(struct delivery *d)
{
    struct mail_route route = d->channels->mail;
    struct buf login;
    int rc = read_secret(d->channels->login_file, &login, &d->em);
    if (rc == 0 && (rc = confine_sender(d)) == 0) {
        route.login = buf_cstr(&login);
        rc = mail_send(&route, &d->notification, &d->mail, &d->em);
    }
    buf_wipe(&login);
    for (const char *line = buf_cstr(&d->mail.rejected); *line != '\0';) {
        const size_t len = strcspn(line, "\n");
        cli_note(d->c, "warning: %.*s", (int)len, line);
        line += len + (line[len] != '\0');
    }
    return rc;
}

static int call_webhook(struct delivery *d, const char *url)
{
    struct buf key;
    int rc = read_secret(d->channels->key_file, &key, &d->em);
    if (rc == 0 && (rc = confine_sender(d)) == 0) {
        const struct webhook_route route = {.url = url,
                                            .format = d->channels->format,
                                            .prefers_url = d->channels->url_file != NULL,
                                            .key = buf_blob(&key)};
        rc = webhook_send(&route, &d->notification, &d->webhook, &d->em);
    }
    buf_wipe(&key);
    return rc;
}

/* Errors name the host of the URL, so a file with any other secret must not pass for a host name. */
static int deliver_webhook(struct delivery *d)
{
    const char *path = d->channels->url_file;
    struct buf url;
    if (path == NULL) {
        return call_webhook(d, d->channels->webhook);
    }
    if (path[0] == '\0') {
        return errmsg_set(&d->em, -ERR_INVALID, "a team's webhook needs the setting secrets-dir");
    }
    int rc = read_secret(path, &url, &d->em);
    if (rc == 0) {
        const char *text = buf_cstr(&url);
        rc = strncmp(text, "https://", 8) == 0 || strncmp(text, "http://", 7) == 0
                 ? call_webhook(d, text)
                 : errmsg_set(&d->em, -ERR_INVALID, "%s does not contain an HTTP or HTTPS URL",
                              path);
    }
    buf_wipe(&url);
    return rc;
}

static int deliver_program(struct delivery *d)
{
    const char *program = d->channels->program;
    char *const args[] = {(char *)(uintptr_t)program, NULL};
    const struct blob json = d->notification.json;
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int status = 0;
    const int input = memfd_create("alert", MFD_CLOEXEC);
    CHECK(input >= 0 && pwrite(input, json.data, json.len, 0) == (ssize_t)json.len);
    CHECK(posix_spawn_file_actions_init(&actions) == 0 &&
          posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO) == 0 &&
          posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO) == 0);
    const int error = posix_spawn(&pid, program, &actions, NULL, args, environ);
    (void)posix_spawn_file_actions_destroy(&actions);
    (void)close(input);
    if (error != 0) {
        return errmsg_set(&d->em, -ERR_IO, "cannot run %s: %s", program, strerror(error));
    }
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    if (WIFSIGNALED(status)) {
        return errmsg_set(&d->em, -ERR_IO, "%s was killed by signal %d", program, WTERMSIG(status));
    }
    return WEXITSTATUS(status) == 0 ? 0
                                    : errmsg_set(&d->em, -ERR_IO, "%s exited with code %d", program,
                                                 WEXITSTATUS(status));
}

/* Each report overwrites the previous one, which is never longer. */
static void report_to_node(struct delivery *d, int rc)
{
    (void)fseek(d->c->out, 0, SEEK_SET); /* the node passes a file */
    fprintf(d->c->out, "%s\n%s\n", buf_cstr(&d->mail.settled), rc == 0 ? "" : d->em.text);
    if (d->webhook.retry_after_ms > 0) {
        fprintf(d->c->out, "%u\n", d->webhook.retry_after_ms);
    }
    (void)fflush(d->c->out); /* without a report, the node repeats the mail */
}

/* The node kills a notifier that takes too long. The next attempt must continue with the remaining recipients. */
static void report_progress(void *data)
{
    report_to_node(data, 0);
}

/* Returns the exit code. */
static int report_to_user(struct delivery *d, int rc, const char *success, const char *destination)
{
    if (destination[0] != '\0' && !d->c->json) {
        fprintf(d->c->out, "%s %s.\n", success, destination);
    }
    return rc == 0 ? CLI_OK
                   : cli_fail(d->c, rc,
                              "check the alert settings in rap.yaml and the log of the receiver",
                              "%s", d->em.text);
}

static int test_mail(struct delivery *d)
{
    const int rc = deliver_mail(d);
    return report_to_user(d, rc, "Sent mail to", buf_cstr(&d->mail.delivered));
}

static int test_webhook(struct delivery *d)
{
    char host[300];
    const int rc = deliver_webhook(d);
    notification_host(d->channels->webhook, host, sizeof host);
    char *called = xasprintf("%s in the %s format", host, webhook_format_names[d->webhook.format]);
    const int code = report_to_user(d, rc, "Called the webhook at", rc == 0 ? called : "");
    free(called);
    return code;
}

/* A test must fail where the node's sandboxed sender would, and the next channel needs files again. Returns the exit code. */
static int test_in_sandbox(struct delivery *d, int (*test)(struct delivery *d))
{
    int status = 0;
    if (d->c->ops == NULL || d->c->ops->confine == NULL) {
        return test(d);
    }
    (void)fflush(NULL); /* The child must not repeat buffered output. */
    const pid_t pid = fork();
    if (pid == 0) {
        const int code = test(d);
        _exit(fflush(NULL) == 0 ? code : CLI_FAILED);
    }
    if (pid < 0 || TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0 || !WIFEXITED(status)) {
        return cli_fail(d->c, -ERR_IO, "try again", "the sender could not start, or was killed");
    }
    return WEXITSTATUS(status);
}

static int deliver_all(struct delivery *d)
{
    const struct channels *s = d->channels;
    int code = CLI_OK;
    if (cli_get(d->c, "notifier") != NULL) {
        d->mail.on_progress = report_progress;
        d->mail.data = d;
        const int rc = s->mail.to != NULL ? deliver_mail(d) : deliver_webhook(d);
        report_to_node(d, rc);
        return rc == 0 ? CLI_OK : CLI_FAILED;
    }
    if (s->mail.to != NULL) {
        code = test_in_sandbox(d, test_mail);
    }
    if (s->webhook != NULL) {
        const int own = test_in_sandbox(d, test_webhook);
        code = code != CLI_OK ? code : own;
    }
    if (s->program != NULL) {
        const int rc = deliver_program(d);
        const int own = report_to_user(d, rc, "Ran the program", rc == 0 ? s->program : "");
        code = code != CLI_OK ? code : own;
    }
    return code;
}

/* --- the command --- */

/* Each test has an id of its own, because mailboxes drop a message whose id they know. */
static void write_test_alert(struct buf *out)
{
    static const char title[] = "Test notification from rap alert send";
    char id[UUID_TEXT_MAX];
    const struct uuid made = uuid_new();
    uuid_format(&made, id);
    buf_addf(
        out,
        "{\"id\":\"trial-%s\",\"severity\":\"warn\",\"title\":\"%s\",\"text\":\"%s\",\"detail\":"
        "\"This is a test of alert delivery. No action is needed.\",\"next\":\"rap alert list\"}",
        id, title, title);
}

static int send_alert(struct cli *c, const struct channels *channels)
{
    enum { LIST_MAX_BYTES = MAIL_ADDRESSES_MAX * 1024 };
    struct delivery d = {.c = c, .channels = channels};
    struct buf json;
    int rc = 0;
    if (isatty(fileno(c->in))) {
        buf_init(&json, NOTIFICATION_MAX_BYTES);
    } else {
        rc = text_file_read("-", NOTIFICATION_MAX_BYTES, &json, &d.em);
    }
    if (rc == 0 && json.len == 0) {
        write_test_alert(&json);
    }
    buf_init(&d.mail.delivered, LIST_MAX_BYTES);
    buf_init(&d.mail.settled, LIST_MAX_BYTES);
    buf_init(&d.mail.rejected, LIST_MAX_BYTES);
    rc = rc != 0 ? rc : notification_read(buf_blob(&json), &d.notification, &d.em);
    if (rc == 0) {
        CHECK(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
        rc = deliver_all(&d);
    } else {
        rc = cli_fail(
            c, rc, "pass an alert on standard input, in the format of `rap alert show ID -o json`",
            "%s", d.em.text);
    }
    buf_fini(&d.mail.rejected);
    buf_fini(&d.mail.settled);
    buf_fini(&d.mail.delivered);
    buf_fini(&json);
    return rc;
}

int cli_run_alert_send(struct cli *c)
{
    struct cli_yaml file = {.count = 0};
    int rc = read_config(c, &file);
    const struct channels channels = select_channels(c, &file);
    const bool typed = cli_get(c, "mail") != NULL || cli_get(c, "webhook") != NULL;
    if (rc == CLI_OK && channels.mail.to == NULL && channels.webhook == NULL &&
        channels.url_file == NULL && channels.program == NULL) {
        rc = cli_usage(c,
                       "set alert-mail or alert-webhook in rap.yaml, or give --mail or --webhook",
                       "no alert destination is configured on this host");
    }
    if (rc == CLI_OK && cli_get(c, "notifier") == NULL) {
        rc = check_channels(c, &channels);
    }
    if (rc == CLI_OK && !typed && c->config != NULL) {
        (void)cli_become_owner(
            c->data_dir); /* a test of the configuration has the service's rights */
    }
    rc = rc != CLI_OK ? rc : send_alert(c, &channels);
    cli_yaml_fini(&file);
    return rc;
}
