/* Delivers an alert mail by SMTP. Each recipient gets a transaction of its own, because libcurl does not report which recipient
 * of a shared transaction the server refused, or whether the refusal was temporary. */
#include "admin/cli/alerts/notification.h"

#include "base/text.h"
#include "client/https/curl_trust.h"

#include <netdb.h>
#include <strings.h>
#include <unistd.h>

#define DEFAULT_SERVER "smtp://127.0.0.1:25"
#define HOST_MAX_BYTES 253
#define MESSAGE_MAX_BYTES (4 * NOTIFICATION_MAX_BYTES)

/* --- the route --- */

struct envelope {
    struct mail_addresses to, from;
    char host[HOST_MAX_BYTES + 1]; /* of this machine, for EHLO */
    char *url;
    bool implicit_tls;
};

/* Many servers refuse a name without a domain. If the host has none, the sender's domain stands in. */
static void find_own_name(const char *sender, char ret[HOST_MAX_BYTES + 1])
{
    const struct addrinfo hints = {.ai_flags = AI_CANONNAME, .ai_socktype = SOCK_STREAM};
    const char *at = strchr(sender, '@');
    struct addrinfo *found;
    if (gethostname(ret, HOST_MAX_BYTES + 1) != 0 ||
        !text_is_host(ret, strnlen(ret, HOST_MAX_BYTES))) {
        text_copy(ret, HOST_MAX_BYTES + 1, blob_str("localhost"));
    }
    if (strchr(ret, '.') == NULL && getaddrinfo(ret, NULL, &hints, &found) == 0) {
        const char *name = found->ai_canonname == NULL ? "" : found->ai_canonname;
        if (strchr(name, '.') != NULL && text_is_host(name, strlen(name))) {
            text_copy(ret, HOST_MAX_BYTES + 1, blob_str(name));
        }
        freeaddrinfo(found);
    }
    if (strchr(ret, '.') == NULL && at != NULL && strchr(at, '.') != NULL) {
        text_copy(ret, HOST_MAX_BYTES + 1, blob_str(at + 1));
    }
}

/* HOST[:PORT] without a scheme is a mail server too. Port 465 is SMTP over TLS. The caller frees the result. */
static char *url_of(const char *server)
{
    const char *port = strrchr(server, ':');
    if (strstr(server, "://") != NULL) {
        return xstrdup(server);
    }
    return xasprintf("%s://%s", port != NULL && strcmp(port, ":465") == 0 ? "smtps" : "smtp",
                     server);
}

static int read_server(const char *server, struct envelope *e, struct errmsg *em)
{
    CURLU *parsed = curl_url();
    CHECK(parsed != NULL);
    e->url = url_of(server == NULL ? DEFAULT_SERVER : server);
    e->implicit_tls = strncasecmp(e->url, "smtps://", 8) == 0;
    const bool valid = (e->implicit_tls || strncasecmp(e->url, "smtp://", 7) == 0) &&
                       curl_url_set(parsed, CURLUPART_URL, e->url, 0) == CURLUE_OK;
    curl_url_cleanup(parsed);
    return valid ? 0
                 : errmsg_set(em, -ERR_INVALID,
                              "the mail server must be HOST[:PORT], smtp://HOST[:PORT] or "
                              "smtps://HOST[:PORT]");
}

/* The caller frees e->url in either case. */
static int read_route(const struct mail_route *route, struct envelope *e, struct errmsg *em)
{
    int rc = read_server(route->server, e, em);
    rc = rc != 0 ? rc : mail_addresses_parse(route->to, &e->to, em);
    if (rc != 0 || route->from == NULL) {
        return rc;
    }
    rc = mail_addresses_parse(route->from, &e->from, em);
    return rc == 0 && e->from.count > 1
               ? errmsg_set(em, -ERR_INVALID,
                            "the sender must be one address; put a name with a comma in double "
                            "quotes")
               : rc;
}

int mail_route_check(const struct mail_route *route, struct errmsg *em)
{
    struct envelope *e = xcalloc(1, sizeof *e);
    const int rc = read_route(route, e, em);
    free(e->url);
    free(e);
    return rc;
}

/* libcurl sends the path of the URL as the name in EHLO. */
static void complete_envelope(struct envelope *e)
{
    struct mail_address *sender = &e->from.items[0];
    find_own_name(sender->address, e->host);
    if (e->from.count == 0) {
        (void)snprintf(sender->address, sizeof sender->address, "rap@%.250s", e->host);
    }
    const char *path = strchr(strstr(e->url, "://") + 3, '/');
    if (path == NULL || path[1] == '\0') {
        char *url = xasprintf("%s%s%s", e->url, path == NULL ? "/" : "", e->host);
        free(e->url);
        e->url = url;
    }
}

/* --- one transaction --- */

struct transaction {
    struct blob message;
    size_t sent;
    int refusal_code;  /* of the first negative answer; 0: there was none */
    char refusal[200]; /* that answer */
    bool after_rcpt;   /* RCPT or DATA was the last command */
    bool recipient_refused;
    char error[CURL_ERROR_SIZE];
};

static size_t read_message(char *out, size_t size, size_t count, void *data)
{
    struct transaction *t = data;
    const size_t left = t->message.len - t->sent;
    const size_t len = left < size * count ? left : size * count;
    memcpy(out, t->message.data + t->sent, len);
    t->sent += len;
    return len;
}

static void note_answer(struct transaction *t, const char *line, size_t len)
{
    enum { CODE_BYTES = 4 }; /* with the character after the digits */
    char code[CODE_BYTES];
    if (len < CODE_BYTES || (line[0] != '4' && line[0] != '5')) {
        return;
    }
    text_copy(code, sizeof code, blob_of(line, len));
    const size_t at = strlen(t->refusal);
    if (at == 0) {
        t->refusal_code = (int)strtol(code, NULL, 10);
        t->recipient_refused = t->after_rcpt;
        notification_clean_text(t->refusal, sizeof t->refusal, blob_of(line, len));
    } else if (at + 2 < sizeof t->refusal) { /* a further line of the answer */
        t->refusal[at] = ' ';
        notification_clean_text(t->refusal + at + 1, sizeof t->refusal - at - 1,
                                blob_of(line + CODE_BYTES, len - CODE_BYTES));
    }
}

/* Follows the dialogue. A refused EHLO or STARTTLS is not the cause if libcurl goes on with another command. */
static int trace(CURL *curl, curl_infotype type, char *text, size_t len, void *data)
{
    struct transaction *t = data;
    (void)curl;
    if (type == CURLINFO_HEADER_IN) {
        note_answer(t, text, len);
    } else if (type == CURLINFO_HEADER_OUT && len >= 4 && memcmp(text, "QUIT", 4) != 0) {
        t->after_rcpt = memcmp(text, "RCPT", 4) == 0 || memcmp(text, "DATA", 4) == 0;
        t->recipient_refused = false;
        t->refusal_code = 0;
        t->refusal[0] = '\0';
    }
    return 0;
}

static CURL *connect_options(const struct mail_route *route, const struct envelope *e,
                             struct transaction *t)
{
    CURL *curl = notification_curl(e->url, "smtp,smtps", t->error);
    SETOPT(curl, CURLOPT_PROXY, ""); /* all_proxy is meant for the web */
    SETOPT(curl, CURLOPT_MAIL_FROM, e->from.items[0].address);
    SETOPT(curl, CURLOPT_UPLOAD, 1L);
    SETOPT(curl, CURLOPT_READFUNCTION, read_message);
    SETOPT(curl, CURLOPT_READDATA, t);
    SETOPT(curl, CURLOPT_VERBOSE, 1L);
    SETOPT(curl, CURLOPT_DEBUGFUNCTION, trace);
    SETOPT(curl, CURLOPT_DEBUGDATA, t);
    SETOPT(curl, CURLOPT_USE_SSL, (long)CURLUSESSL_TRY);
    if (route->login[0] != '\0') {
        SETOPT(curl, CURLOPT_USERPWD, route->login);
    }
    if (route->login[0] != '\0' || strchr(e->url, '@') != NULL) {
        SETOPT(curl, CURLOPT_USE_SSL, (long)CURLUSESSL_ALL); /* a password needs verified TLS */
    } else if (!e->implicit_tls) {
        /* Without STARTTLS the mail would be unencrypted, so any certificate is an improvement. The mail server of a Debian
         * host has a self-signed one. */
        SETOPT(curl, CURLOPT_SSL_VERIFYPEER, 0L);
        SETOPT(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    }
    return curl;
}

static CURLcode transact(CURL *curl, struct transaction *t, const char *recipient)
{
    struct curl_slist *list = curl_slist_append(NULL, recipient);
    CHECK(list != NULL);
    long new_connections = 0;
    *t = (struct transaction){.message = t->message};
    SETOPT(curl, CURLOPT_MAIL_RCPT, list);
    CURLcode code = curl_easy_perform(curl);
    (void)curl_easy_getinfo(curl, CURLINFO_NUM_CONNECTS, &new_connections);
    /* Many servers limit the number of messages per connection. */
    if (code != CURLE_OK && new_connections == 0 && t->refusal_code / 100 == 4 &&
        !t->recipient_refused) {
        *t = (struct transaction){.message = t->message};
        SETOPT(curl, CURLOPT_FRESH_CONNECT, 1L);
        code = curl_easy_perform(curl);
        SETOPT(curl, CURLOPT_FRESH_CONNECT, 0L);
    }
    curl_slist_free_all(list);
    return code;
}

/* --- all recipients --- */

static bool is_listed(const char *list, const char *address)
{
    const size_t len = strlen(address);
    for (const char *p = list; (p = strstr(p, address)) != NULL; p++) {
        if ((p == list || p[-1] == ',') && (p[len] == '\0' || p[len] == ',')) {
            return true;
        }
    }
    return false;
}

static void add_to_list(struct buf *list, const char *address)
{
    buf_addf(list, "%s%s", list->len == 0 ? "" : ",", address);
}

static int describe_failure(const struct envelope *e, const struct transaction *t, CURLcode code,
                            const char *recipient, struct errmsg *em)
{
    char server[300];
    notification_host(e->url, server, sizeof server);
    if (t->refusal_code == 0) {
        return errmsg_set(em, -ERR_UNREACHABLE, "%s: %s", server,
                          curl_trust_explain(code, t->error, &ERRMSG_INIT));
    }
    return errmsg_set(em, -ERR_UNREACHABLE, "%s %s the mail%s%s: %s", server,
                      t->refusal_code < 500 ? "deferred" : "rejected",
                      t->recipient_refused ? " to " : "", t->recipient_refused ? recipient : "",
                      t->refusal);
}

static int send_to_each(CURL *curl, const struct mail_route *route, const struct envelope *e,
                        struct transaction *t, struct mail_result *ret, struct errmsg *em)
{
    struct errmsg rejection = ERRMSG_INIT;
    bool reached = route->skip[0] != '\0';
    int rc = 0;
    for (size_t i = 0; i < e->to.count; i++) {
        const char *recipient = e->to.items[i].address;
        if (is_listed(route->skip, recipient)) {
            continue;
        }
        const CURLcode code = transact(curl, t, recipient);
        if (code == CURLE_OK) {
            reached = true;
            add_to_list(&ret->delivered, recipient);
            add_to_list(&ret->settled, recipient);
        } else if (t->recipient_refused && t->refusal_code >= 500) {
            (void)describe_failure(e, t, code, recipient, &rejection);
            buf_addf(&ret->rejected, "%s\n", rejection.text);
            add_to_list(&ret->settled, recipient);
        } else {
            rc = describe_failure(e, t, code, recipient, em);
            const bool recipient_hangs = code == CURLE_OPERATION_TIMEDOUT && t->after_rcpt;
            if (!t->recipient_refused && !recipient_hangs) {
                break; /* the other recipients would fail in the same way */
            }
            continue;
        }
        if (reached && ret->on_progress != NULL) {
            ret->on_progress(ret->data);
        }
    }
    if (!reached) { /* A server that rejects all recipients may be misconfigured, so all of them are retried. */
        buf_clear(&ret->settled);
        buf_clear(&ret->rejected);
        return rc != 0 ? rc : errmsg_set(em, -ERR_UNREACHABLE, "%s", rejection.text);
    }
    return rc;
}

int mail_send(const struct mail_route *route, const struct notification *n, struct mail_result *ret,
              struct errmsg *em)
{
    struct envelope *e = xcalloc(1, sizeof *e);
    AUTO_BUF(message, MESSAGE_MAX_BYTES);
    buf_add_str(&ret->settled, route->skip);
    int rc = read_route(route, e, em);
    if (rc == 0) {
        complete_envelope(e);
        mail_message_write(n, &e->from.items[0], &e->to, &message);
        CHECK(message.err == 0);
        struct transaction t = {.message = buf_blob(&message)};
        CURL *curl = connect_options(route, e, &t);
        rc = send_to_each(curl, route, e, &t, ret, em);
        curl_easy_cleanup(curl);
    }
    free(e->url);
    free(e);
    return rc;
}
