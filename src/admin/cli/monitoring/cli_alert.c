/* `rap alert send`: one message to people, by mail or to a webhook. Nodes run it for each alert (node/alerts.c), with the alert on
 * its standard input; an administrator runs it to see whether a message arrives. */
#include "admin/cli/cli_priv.h"

#include "json/json.h"
#include "base/clock.h"
#include "base/id.h"
#include "base/text.h"
#include "base/text_file.h"
#include "pki/pki.h"

#include <curl/curl.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#define LIMIT_MS 20000L
#define ALERT_MAX ((size_t)16384)
#define SECRET_MAX ((size_t)1024)

struct alert {
    char id[64], cluster[128], severity[16], title[512], detail[512], next[512], page[512];
    bool over;
};

static void read_alert(struct blob doc, struct alert *ret)
{
    *ret = (struct alert){.over = mp_find_int(doc, "told") >= 3};
    mp_find_str(doc, "id", ret->id, sizeof ret->id);
    mp_find_str(doc, "cluster_name", ret->cluster, sizeof ret->cluster);
    mp_find_str(doc, "severity", ret->severity, sizeof ret->severity);
    mp_find_str(doc, "title", ret->title, sizeof ret->title);
    mp_find_str(doc, "detail", ret->detail, sizeof ret->detail);
    mp_find_str(doc, "next", ret->next, sizeof ret->next);
    mp_find_str(doc, "page", ret->page, sizeof ret->page);
}

static size_t ignore(char *data, size_t size, size_t n, void *user)
{
    (void)data;
    (void)user;
    return size * n;
}

#define SETOPT(curl, option, value) CHECK(curl_easy_setopt(curl, option, value) == CURLE_OK)

/* The host of a URL. Its other parts are often a secret, and what fails is in the node's log. */
static void host_of(const char *url, char *ret, size_t size)
{
    const char *scheme = strstr(url, "://");
    const char *host = scheme == NULL ? url : scheme + 3;
    const char *end = host + strcspn(host, "/?#");
    const char *login = memrchr(host, '@', (size_t)(end - host));
    host = login == NULL ? host : login + 1;
    (void)snprintf(ret, size, "%.*s", (int)(end - host), host);
}

/* An exit code. */
static int perform(struct cli *c, CURL *curl, const char *url)
{
    char where[300];
    long status = 0;
    host_of(url, where, sizeof where);
    SETOPT(curl, CURLOPT_NOSIGNAL, 1L);
    SETOPT(curl, CURLOPT_TIMEOUT_MS, LIMIT_MS);
    SETOPT(curl, CURLOPT_WRITEFUNCTION, ignore);
    CURLcode code = curl_easy_perform(curl);
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    if (code != CURLE_OK) {
        return cli_fail(c, -ERR_UNREACHABLE,
                        "check that the address is correct and reachable from this host", "%s: %s",
                        where, curl_easy_strerror(code));
    }
    return status < 300 ? CLI_OK
                        : cli_fail(c, -ERR_DENIED, "check the log of the receiving server",
                                   "%s responded with status %ld", where, status);
}

/* --- mail --- */

struct letter {
    struct buf text;
    size_t sent;
};

static size_t give(char *out, size_t size, size_t n, void *user)
{
    struct letter *l = user;
    size_t left = l->text.len - l->sent, room = size * n;
    size_t len = left < room ? left : room;
    memcpy(out, l->text.data + l->sent, len);
    l->sent += len;
    return len;
}

/* A message has the same id whoever sends it: a mailbox that gets it twice shows it once. */
static void write_letter(const struct alert *a, const char *from, const char *to, struct buf *out)
{
    char date[64];
    struct tm now;
    time_t at = (time_t)(clock_wall_ms() / 1000);
    (void)gmtime_r(&at, &now);
    (void)strftime(date, sizeof date, "%a, %d %b %Y %H:%M:%S +0000", &now);
    buf_addf(out, "Date: %s\r\nFrom: %s\r\nTo: %s\r\n", date, from, to);
    buf_addf(out, "Message-ID: <%s.%s@rap>\r\n", a->id, a->over ? "over" : "begun");
    if (a->over) {
        buf_addf(out, "In-Reply-To: <%s.begun@rap>\r\n", a->id);
    }
    buf_addf(out, "Subject: %s%s%s%s\r\n", a->cluster, a->cluster[0] == '\0' ? "" : ": ",
             a->over ? "resolved: " : "", a->title);
    buf_add_str(out, "MIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n"
                     "Content-Transfer-Encoding: 8bit\r\nAuto-Submitted: auto-generated\r\n\r\n");
    buf_addf(out, "%s%s\r\n", a->title, a->over ? ": this alert is resolved." : "");
    if (!a->over) {
        buf_addf(out, "%s\r\n\r\n    %s\r\n", a->detail, a->next);
    }
    if (a->page[0] != '\0') {
        buf_addf(out, "\r\n%s#/alerts\r\n", a->page);
    }
}

static int read_secret(struct cli *c, const char *option, struct buf *ret)
{
    const char *path = cli_get(c, option);
    if (path != NULL) {
        return cli_read_value(c, path, SECRET_MAX, ret);
    }
    buf_init(ret, SECRET_MAX);
    return CLI_OK;
}

static int send_mail(struct cli *c, const struct alert *a, const char *to)
{
    struct letter letter = {.sent = 0};
    struct buf login;
    char host[256] = "localhost", *from;
    struct curl_slist *people = NULL;
    const char *smtp = cli_get(c, "smtp") == NULL ? "smtp://127.0.0.1:25" : cli_get(c, "smtp");
    int rc = read_secret(c, "smtp-login", &login);
    if (rc != CLI_OK) {
        return rc;
    }
    (void)gethostname(host, sizeof host - 1);
    from = cli_get(c, "from") != NULL ? xasprintf("%s", cli_get(c, "from"))
                                      : xasprintf("rap@%s", host);
    buf_init(&letter.text, ALERT_MAX);
    write_letter(a, from, to, &letter.text);
    char *all = xasprintf("%s", to), *rest = all;
    for (char *one; (one = strsep(&rest, ", ")) != NULL;) {
        people = one[0] == '\0' ? people : curl_slist_append(people, one);
    }
    CURL *curl = curl_easy_init();
    CHECK(curl != NULL);
    SETOPT(curl, CURLOPT_URL, smtp);
    SETOPT(curl, CURLOPT_USE_SSL, (long)CURLUSESSL_TRY);
    SETOPT(curl, CURLOPT_MAIL_FROM, from);
    SETOPT(curl, CURLOPT_MAIL_RCPT, people);
    SETOPT(curl, CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1L); /* one who has left keeps it from nobody */
    SETOPT(curl, CURLOPT_READFUNCTION, give);
    SETOPT(curl, CURLOPT_READDATA, &letter);
    SETOPT(curl, CURLOPT_UPLOAD, 1L);
    if (login.len > 0) {
        SETOPT(curl, CURLOPT_USERPWD, buf_cstr(&login));
        SETOPT(curl, CURLOPT_USE_SSL,
               (long)CURLUSESSL_ALL); /* a password is for nobody on the way */
    } else if (strncasecmp(smtp, "smtps:", 6) != 0) {
        /* Without STARTTLS it would go in the clear, so any certificate is better. The mail server
         * of a Debian host has one that it made itself. */
        SETOPT(curl, CURLOPT_SSL_VERIFYPEER, 0L);
        SETOPT(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    }
    rc = perform(c, curl, smtp);
    curl_easy_cleanup(curl);
    curl_slist_free_all(people);
    buf_wipe(&login);
    buf_fini(&letter.text);
    free(all);
    free(from);
    return rc;
}

/* --- a webhook --- */

/* The receiver knows by the signature whose word it is, and by its time that nobody says it again later. */
static int call_webhook(struct cli *c, const struct alert *a, struct blob json, const char *url)
{
    struct buf key, said;
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");
    int rc = read_secret(c, "webhook-key", &key);
    if (rc != CLI_OK) {
        curl_slist_free_all(headers);
        return rc;
    }
    char *line = xasprintf("Rap-Alert: %s.%s", a->id, a->over ? "over" : "begun");
    headers = curl_slist_append(headers, line);
    free(line);
    if (key.len > 0) {
        uint8_t mac[PKI_HASH_BYTES];
        char hex[2 * PKI_HASH_BYTES + 1];
        const long long now_s = clock_wall_ms() / 1000;
        buf_init(&said, json.len + 32);
        buf_addf(&said, "%lld.", now_s);
        buf_add(&said, json.data, json.len);
        pki_hmac_sha256(buf_blob(&key), buf_blob(&said), mac);
        hex_encode(mac, sizeof mac, hex);
        line = xasprintf("Rap-Signature: t=%lld,sha256=%s", now_s, hex);
        headers = curl_slist_append(headers, line);
        free(line);
        buf_fini(&said);
    }
    CURL *curl = curl_easy_init();
    CHECK(curl != NULL && headers != NULL);
    SETOPT(curl, CURLOPT_URL, url);
    SETOPT(curl, CURLOPT_HTTPHEADER, headers);
    SETOPT(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)json.len);
    SETOPT(curl, CURLOPT_POSTFIELDS, json.data);
    rc = perform(c, curl, url);
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    buf_wipe(&key);
    return rc;
}

/* Each has an id of its own: mailboxes drop a message whose id they know. */
static void trial(struct buf *out)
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

int cli_run_alert_send(struct cli *c)
{
    const char *mail = cli_get(c, "mail"), *webhook = cli_get(c, "webhook");
    struct errmsg em = ERRMSG_INIT;
    struct alert a;
    struct buf json, doc;
    if (mail == NULL && webhook == NULL) {
        return cli_usage(c, "for example --mail ops@example.org",
                         "no destination: give --mail or --webhook");
    }
    int rc = 0;
    if (isatty(fileno(c->in))) {
        buf_init(&json, ALERT_MAX);
    } else {
        rc = text_file_read("-", ALERT_MAX, &json, &em);
    }
    if (rc == 0 && json.len == 0) {
        trial(&json);
    }
    buf_init(&doc, ALERT_MAX);
    rc = rc != 0 ? rc : json_to_doc(buf_blob(&json), &doc, &em);
    if (rc != 0) {
        rc = cli_fail(c, rc,
                      "pass an alert on standard input, in the format of `rap alert show -o json`",
                      "%s", em.text);
    } else {
        read_alert(buf_blob(&doc), &a);
        CHECK(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
        rc = mail == NULL ? CLI_OK : send_mail(c, &a, mail);
        rc = rc != CLI_OK || webhook == NULL ? rc : call_webhook(c, &a, buf_blob(&json), webhook);
    }
    buf_fini(&json);
    buf_fini(&doc);
    return rc;
}
