#include "client/oidc/platform_token.h"

#include "base/process/subprocess.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client/oidc/provider.h"
#include "pki/id_token.h"

#include <curl/curl.h>
#include <uv.h>

#define POD_DIR "/var/run/secrets/kubernetes.io/serviceaccount"
#define POD_TOKEN_SECONDS 600 /* the least that Kubernetes issues */
#define COMMAND_WORDS_MAX 32
#define COMMAND_TIMEOUT_MS 60000
#define SPACE " \t\r\n"

/* NULL: the variable is unset or empty. */
static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value == NULL || value[0] == '\0' ? NULL : value;
}

static int take_token(const char *source, struct blob text, struct buf *ret, struct errmsg *em)
{
    struct id_token t;
    while (text.len > 0 && strchr(SPACE, text.data[0]) != NULL) {
        text = blob_of(text.data + 1, text.len - 1);
    }
    while (text.len > 0 && strchr(SPACE, text.data[text.len - 1]) != NULL) {
        text.len--;
    }
    const int rc = id_token_read(text, ID_TOKEN_NEWEST_RULES, &t, em);
    id_token_fini(&t);
    if (rc != 0) {
        return errmsg_set(em, -ERR_INVALID, "%s did not provide a signed JWT of at most %d bytes",
                          source, ID_TOKEN_MAX);
    }
    buf_add(ret, text.data, text.len);
    return ret->err;
}

static int run_command(const char *command, const char *audience, uint64_t timeout_ms,
                       struct buf *ret, struct errmsg *em)
{
    const char *argv[COMMAND_WORDS_MAX + 2] = {NULL};
    char *words = xstrdup(command), *rest = NULL;
    size_t count = 0;
    struct errmsg cause = ERRMSG_INIT;
    struct buf output;
    const char *word = strtok_r(words, SPACE, &rest);
    for (; word != NULL && count < COMMAND_WORDS_MAX; word = strtok_r(NULL, SPACE, &rest)) {
        argv[count++] = word;
    }
    argv[count] = audience;
    buf_init(&output, (size_t)2 * ID_TOKEN_MAX);
    int rc = count == 0 || word != NULL
                 ? errmsg_set(&cause, -ERR_INVALID, "it must have 1 to %d words", COMMAND_WORDS_MAX)
                 : subprocess_run(&(struct subprocess){.argv = argv,
                                                       .out = SUBPROCESS_CAPTURE,
                                                       .err = SUBPROCESS_INHERIT,
                                                       .output = &output,
                                                       .timeout_ms = timeout_ms},
                                  &cause);
    if (rc == -ERR_TIMEOUT) {
        rc = errmsg_set(em, rc, "RAP_ID_TOKEN_COMMAND did not finish in time");
    } else if (rc < 0) {
        rc = errmsg_set(em, -ERR_INVALID, "cannot run RAP_ID_TOKEN_COMMAND: %s", cause.text);
    } else if (rc > 0) {
        rc = errmsg_set(em, -ERR_UNREACHABLE, "RAP_ID_TOKEN_COMMAND exited with status %d", rc);
    } else {
        rc = take_token("RAP_ID_TOKEN_COMMAND", buf_blob(&output), ret, em);
    }
    buf_wipe(&output);
    free(words);
    return rc;
}

/* A platform's token endpoint. The token is the member `key` of the response, or of its member `parent`. */
struct endpoint {
    const char *name, *url, *ca, *bearer, *body;
    const char *parent, *key;
    bool direct;
};

static int request_token(const struct endpoint *e, struct buf *ret, struct errmsg *em)
{
    enum { REDIRECT = 300, TOO_MANY_REQUESTS = 429, SERVER_ERROR = 500 };
    char message[256];
    long status = 0;
    struct buf doc;
    char *header = xasprintf("Authorization: Bearer %.*s", (int)strcspn(e->bearer, SPACE),
                             e->bearer);
    const struct provider_request request = {
        .body = e->body, .is_json = e->body != NULL, .authorization = header, .direct = e->direct};
    buf_init(&doc, PROVIDER_DOC_MAX);
    CHECK(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
    int rc = provider_fetch(&(struct provider){.ca = e->ca, .local_allowed = true}, e->url, request,
                            &status, &doc, em);
    const struct blob response = buf_blob(&doc);
    if (status >= REDIRECT) {
        text_copy(message, sizeof message, provider_text(response, "message"));
        const bool explained = message[0] != '\0' && text_is_clean(message, strlen(message));
        rc = errmsg_set(em,
                        status == TOO_MANY_REQUESTS || status >= SERVER_ERROR ? -ERR_UNREACHABLE
                                                                              : -ERR_DENIED,
                        "%s did not issue an OIDC token: HTTP %ld%s%s", e->name, status,
                        explained ? ": " : "", explained ? message : "");
    } else if (rc == 0) {
        const struct blob holder = e->parent == NULL ? response : mp_find(response, e->parent);
        rc = take_token(e->name, provider_text(holder, e->key), ret, em);
    }
    pki_wipe(header, strlen(header));
    free(header);
    buf_wipe(&doc);
    return rc;
}

/* GitHub's endpoint fails briefly at times, and a job has no later attempt. */
static int ask_github(const char *audience, struct buf *ret, struct errmsg *em)
{
    enum { RETRIES = 3, FIRST_PAUSE_MS = 500 };
    const char *base = variable("ACTIONS_ID_TOKEN_REQUEST_URL");
    const char *bearer = variable("ACTIONS_ID_TOKEN_REQUEST_TOKEN");
    if (base == NULL || bearer == NULL) {
        return errmsg_set(em, -ERR_NOT_FOUND,
                          "this job cannot request an OIDC token: give it the permission "
                          "`id-token: write`, which GitHub withholds from pull requests of forks");
    }
    char *url = xasprintf("%s%caudience=%s", base, strchr(base, '?') == NULL ? '?' : '&', audience);
    const struct endpoint e = {.name = "GitHub", .url = url, .bearer = bearer, .key = "value"};
    int rc = request_token(&e, ret, em);
    for (unsigned i = 0; rc == -ERR_UNREACHABLE && i < RETRIES; i++) {
        uv_sleep((unsigned)FIRST_PAUSE_MS << i);
        rc = request_token(&e, ret, em);
    }
    free(url);
    return rc;
}

/* What a pod's own token says about the pod. */
struct pod {
    char namespace[64], account[256], name[256], uid[64];
};

static bool read_name(const struct id_token *t, const char *claim, char *ret, size_t size)
{
    return id_token_text(t, claim, ret, size) &&
           ret[strspn(ret, "abcdefghijklmnopqrstuvwxyz0123456789-.")] == '\0';
}

static int read_pod(struct blob token, struct pod *ret, struct errmsg *em)
{
    struct id_token t;
    const bool valid = id_token_read(token, ID_TOKEN_NEWEST_RULES, &t, em) == 0 &&
                       read_name(&t, "kubernetes.io.namespace", ret->namespace,
                                 sizeof ret->namespace) &&
                       read_name(&t, "kubernetes.io.serviceaccount.name", ret->account,
                                 sizeof ret->account) &&
                       read_name(&t, "kubernetes.io.pod.name", ret->name, sizeof ret->name) &&
                       read_name(&t, "kubernetes.io.pod.uid", ret->uid, sizeof ret->uid);
    id_token_fini(&t);
    return valid ? 0
                 : errmsg_set(em, -ERR_INVALID,
                              POD_DIR "/token is not the projected service account token of a pod");
}

static int request_pod_token(const char *host, const struct pod *pod, struct endpoint e,
                             const char *audience, struct buf *ret, struct errmsg *em)
{
    const char *port = variable("KUBERNETES_SERVICE_PORT");
    const bool is_ipv6 = strchr(host, ':') != NULL;
    char *url = xasprintf("https://%s%s%s:%s/api/v1/namespaces/%s/serviceaccounts/%s/token",
                          is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "", port == NULL ? "443" : port,
                          pod->namespace, pod->account);
    char *body = xasprintf(
        "{\"apiVersion\":\"authentication.k8s.io/v1\",\"kind\":\"TokenRequest\",\"spec\":{"
        "\"audiences\":[\"%s\"],\"expirationSeconds\":%d,\"boundObjectRef\":{\"apiVersion\":\"v1\","
        "\"kind\":\"Pod\",\"name\":\"%s\",\"uid\":\"%s\"}}}",
        audience, POD_TOKEN_SECONDS, pod->name, pod->uid);
    e.url = url;
    e.body = body;
    const int rc = request_token(&e, ret, em);
    free(url);
    free(body);
    return rc;
}

static int ask_kubernetes(const char *host, const char *audience, struct buf *ret,
                          struct errmsg *em)
{
    struct buf token;
    struct pod pod;
    buf_init(&token, ID_TOKEN_MAX);
    AUTO_BUF(pem, PROVIDER_DOC_MAX);
    AUTO_BUF(ca, PROVIDER_DOC_MAX);
    int rc = text_file_read(POD_DIR "/token", ID_TOKEN_MAX, &token, em);
    rc = rc != 0 ? rc : text_file_read(POD_DIR "/ca.crt", PROVIDER_DOC_MAX, &pem, em);
    rc = rc != 0 ? rc : read_pod(blob_of(token.data, strcspn(buf_cstr(&token), SPACE)), &pod, em);
    if (rc == 0 && !provider_ca_read(buf_cstr(&pem), &ca)) {
        rc = errmsg_set(em, -ERR_INVALID, POD_DIR "/ca.crt contains no PEM certificates");
    }
    if (rc == 0) {
        const struct endpoint e = {.name = "Kubernetes",
                                   .ca = buf_cstr(&ca),
                                   .bearer = buf_cstr(&token),
                                   .parent = "status",
                                   .key = "token",
                                   .direct = true};
        rc = request_pod_token(host, &pod, e, audience, ret, em);
    }
    buf_wipe(&token);
    return rc;
}

int platform_token_get(const struct uuid *cluster_id, struct blob public_key, uint64_t timeout_ms,
                       struct buf *ret, struct errmsg *em)
{
    const char *token = variable("RAP_ID_TOKEN"), *command = variable("RAP_ID_TOKEN_COMMAND");
    const char *kubernetes = variable("KUBERNETES_SERVICE_HOST");
    char audience[ID_TOKEN_AUDIENCE_MAX];
    id_token_audience(cluster_id, public_key, audience);
    if (token != NULL) {
        return take_token("RAP_ID_TOKEN", blob_str(token), ret, em);
    }
    if (command != NULL) {
        const bool is_shorter = timeout_ms != 0 && timeout_ms < COMMAND_TIMEOUT_MS;
        return run_command(command, audience, is_shorter ? timeout_ms : COMMAND_TIMEOUT_MS, ret,
                           em);
    }
    if (variable("GITHUB_ACTIONS") != NULL || variable("ACTIONS_ID_TOKEN_REQUEST_URL") != NULL) {
        return ask_github(audience, ret, em);
    }
    /* A CI runner in a pod must not log in as that pod. */
    if (variable("GITLAB_CI") != NULL) {
        id_token_audience(cluster_id, blob_of(NULL, 0), audience);
        return errmsg_set(em, -ERR_NOT_FOUND,
                          "this job has no OIDC token: add RAP_ID_TOKEN with `aud: %s` to its "
                          "id_tokens",
                          audience);
    }
    if (kubernetes != NULL) {
        return ask_kubernetes(kubernetes, audience, ret, em);
    }
    return errmsg_set(em, -ERR_NOT_FOUND,
                      "an OIDC token is required, but this is neither a CI job nor a Kubernetes "
                      "pod; set RAP_ID_TOKEN_COMMAND or RAP_ID_TOKEN");
}
