/* Clusters that are administered from here: log in over HTTPS, list, choose, forget. */
#include "admin/cli/vpn/cli_keep.h"
#include "admin/cli/access/cli_guest.h"
#include "admin/cli/identity/login_status.h"
#include "admin/cli/remote.h"
#include "admin/cli/ssh/cli_ssh.h"
#include "client/daemon/user_service.h"
#include "client/login/renewal.h"
#include "client/login/resource_list.h"

#include "base/clock.h"
#include "base/quantity.h"
#include "client/login/whoami.h"
#include "pki/login_code.h"
#include "pki/person.h"

#include <strings.h>
#include <uv.h>

#define KNOWN_MS 5000
#define PORT_PROBE_MS 3000
#define USUAL_API_PORT "7443"

/* "HOST[:PORT]", with a port. */
static bool add_address(const char *text, size_t len, struct buf *out)
{
    char parts[HOSTPORT_MAX + 1];
    char *host = NULL, *port = NULL;
    const char *bracket = memchr(text, ']', len);
    const char *from = bracket == NULL ? text : bracket;
    bool has_port = memchr(from, ':', len - (size_t)(from - text)) != NULL;
    (void)snprintf(parts, sizeof parts, "%.*s%s", (int)len, text, has_port ? "" : ":443");
    buf_addf(out, "%s%s", out->len == 0 ? "" : ",", parts);
    return len + 4 < HOSTPORT_MAX && addr_split(parts, &host, &port);
}

/* Users paste the address of whichever page of the web console is open. */
static bool is_console_path(const char *path)
{
    path += strspn(path, "/");
    return path[0] == '\0' || strncmp(path, "#/", 2) == 0;
}

/* "[https://]HOST[:PORT][,HOST[:PORT]...][/][#/PAGE]": authorities of one cluster, of which any will do. */
static int read_url(struct cli *c, const char *url, char ret[HOSTPORT_MAX + 1])
{
    static const char scheme[] = "https://";
    struct buf list;
    const char *p = strncasecmp(url, scheme, strlen(scheme)) == 0 ? url + strlen(scheme) : url;
    const char *path = p + strcspn(p, "/#?@ ");
    bool good = is_console_path(path);
    buf_init(&list, HOSTPORT_MAX);
    while (good && p < path) {
        size_t len = strcspn(p, ",/#");
        good = add_address(p, len, &list);
        p += len;
        p += *p == ',';
    }
    good = good && list.err == 0 && list.len > 0;
    (void)snprintf(ret, HOSTPORT_MAX + 1, "%s", good ? buf_cstr(&list) : "");
    buf_fini(&list);
    return good ? CLI_OK
                : cli_usage(c, "rap login rap.example.com:7443",
                            "invalid URL %.128s: expected HOST, HOST:PORT or https://HOST:PORT",
                            url);
}

static bool serves_api(struct cli *c, const char *host, const char *port)
{
    struct cli probe = *c;
    struct remote *r = probe.remote = xcalloc(1, sizeof *r);
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    probe.hurry = probe.proxy_told = r->unknown = true;
    r->key = pki_key_generate();
    pki_key_public(r->key, r->public_key);
    (void)snprintf(r->at.address, sizeof r->at.address, "%s:%s", host, port);
    const int rc = client_once(&probe, "GET", "/v1/login/chain", blob_of(NULL, 0), NULL,
                               PORT_PROBE_MS, &doc);
    remote_close(&probe);
    return rc == 0 && mp_find(buf_blob(&doc), "chain").len > 0;
}

/* A host without a scheme and a port means port 443, unless only the manual's port serves the API. */
static int read_address(struct cli *c, const char *text, char ret[HOSTPORT_MAX + 1])
{
    const size_t len = strlen(text);
    uint8_t hash[PKI_HASH_BYTES];
    /* A DNS query would disclose the code. */
    if (len == LOGIN_CODE_TEXT_MAX - 1 && text[4] == '-' && text[9] == '-' && text[14] == '-' &&
        login_code_hash(text, hash) == 0) {
        return cli_usage(c, "rap login HOST --code CODE",
                         "the address looks like an invite code; put https:// before a host name "
                         "of this form");
    }
    const int rc = read_url(c, text, ret);
    if (rc != CLI_OK || strpbrk(text, ",/") != NULL || strcmp(ret, text) == 0) {
        return rc;
    }
    if (!serves_api(c, text, "443") && serves_api(c, text, USUAL_API_PORT)) {
        (void)snprintf(ret, HOSTPORT_MAX + 1, "%s:" USUAL_API_PORT, text);
    }
    return CLI_OK;
}

int context_post(struct cli *c, const char *path, struct util_body *body, struct buf *doc)
{
    struct buf at;
    buf_init(&at, CLI_PATH_MAX);
    buf_add_str(&at, path);
    buf_clear(doc);
    int rc = client_act(c, "POST", &at, util_body_end(body), doc);
    util_body_fini(body);
    buf_fini(&at);
    return rc;
}

/* The root, by the code: who made it up does not know the code, and is not believed. */
static int learn_root(struct cli *c, struct remote *r, const uint8_t code[PKI_HASH_BYTES])
{
    uint8_t id[PKI_HASH_BYTES], proof[PKI_HASH_BYTES], said[PKI_HASH_BYTES];
    char text[2 * CERT_DER_MAX + 1];
    struct util_body body;
    struct pki_cert root;
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    person_code_id(code, id);
    util_body_begin(&body);
    mp_doc_hex(&body.w, &body.d, "code_id", blob_of(id, sizeof id));
    int rc = context_post(c, "/v1/login/root", &body, &doc);
    if (rc == CLI_OK) {
        mp_find_str(buf_blob(&doc), "proof", text, sizeof text);
        bool good = hex_decode(text, said, sizeof said) == 0;
        mp_find_str(buf_blob(&doc), "root", text, sizeof text);
        r->at.root_len = strlen(text) / 2;
        good = good && hex_decode(text, r->at.root, r->at.root_len) == 0;
        struct blob der = blob_of(r->at.root, r->at.root_len);
        person_code_root(code, r->public_key, der, proof);
        if (!good || !pki_equal(blob_of(said, sizeof said), blob_of(proof, sizeof proof)) ||
            pki_cert_parse(der, &root, NULL) != 0) {
            rc = cli_fail(
                c, -ERR_BAD_SIGNATURE,
                "check the address and the network path to it (no usable credentials were sent)",
                "the server at https://%s is not the cluster that issued this invite code",
                r->at.address);
        } else {
            r->at.cluster_id = root.cluster_id;
            mp_find_str(buf_blob(&doc), "cluster_name", r->at.cluster_name,
                        sizeof r->at.cluster_name);
            r->unknown = false;
        }
    }
    buf_fini(&doc);
    return rc;
}

/* The hash that the cluster has of it. Asked before anything is believed, and so that nobody hears of it. */
static const uint8_t *known_hash(struct cli *c, const struct shown_code *code)
{
    uint8_t id[PKI_HASH_BYTES];
    struct util_body body;
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    person_code_id(code->hash, id);
    util_body_begin(&body);
    mp_doc_hex(&body.w, &body.d, "code_id", blob_of(id, sizeof id));
    int rc = client_once(c, "POST", "/v1/login/root", util_body_end(&body), NULL, KNOWN_MS, &doc);
    util_body_fini(&body);
    buf_fini(&doc);
    return rc == -ERR_CODE_UNKNOWN ? code->key_hash : code->hash;
}

static int bind_device(struct cli *c, struct remote *r, const struct shown_code *code,
                       const uint8_t hash[PKI_HASH_BYTES], struct buf *doc)
{
    char name[TEXT_NAME_MAX + 1];
    uint8_t signature[PKI_SIG_BYTES];
    struct util_body body;
    const struct access_bind bind = {.cluster_id = r->at.cluster_id,
                                     .code_hash = blob_of(hash, PKI_HASH_BYTES),
                                     .public_key = blob_of(r->public_key, PKI_KEY_BYTES)};
    access_bind_sign(&bind, r->key, signature);
    context_device_name(name);
    util_body_begin(&body);
    mp_doc_hex(&body.w, &body.d, "code_hash", bind.code_hash);
    mp_doc_hex(&body.w, &body.d, "signature", blob_of(signature, sizeof signature));
    mp_doc_str(&body.w, &body.d, "name", name);
    if (cli_get(c, "for") != NULL) {
        mp_doc_str(&body.w, &body.d, "for", QUANTITY_API_DURATION(cli_get(c, "for")));
    }
    if (hash == code->key_hash) { /* an authority that knows it knows these fields */
        access_code_sign(&bind, code->key, signature);
        mp_doc_hex(&body.w, &body.d, "code_key", blob_of(code->public_key, PKI_KEY_BYTES));
        mp_doc_hex(&body.w, &body.d, "code_signature", blob_of(signature, sizeof signature));
    }
    return context_post(c, "/v1/login", &body, doc);
}

/* The leader has decided it; the authority that was asked hears of it a moment later. */
static void wait_known(struct cli *c)
{
    uint64_t start = clock_mono_ms();
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    while (client_once(c, "GET", "/v1/person", blob_of(NULL, 0), NULL, KNOWN_MS, &doc) ==
               -ERR_NOT_LOGGED_IN &&
           clock_mono_ms() - start < KNOWN_MS) {
        clock_pause_ms(20);
    }
    if (mp_find(buf_blob(&doc), "resources").len > 0) {
        (void)use_complete_person(c, &doc); /* the next command that uses the list refreshes it */
        guest_contexts_create(&c->remote->at, buf_blob(&doc));
        ssh_list_save_context(c, &c->remote->at, buf_blob(&doc));
    }
    buf_fini(&doc);
}

/* It is part of a file's name. */
static int check_name(struct cli *c, const char *name)
{
    return text_is_name(name, strlen(name)) && strcmp(name, CONTEXT_LOCAL) != 0
               ? CLI_OK
               : cli_usage(c, "choose another name with --context NAME",
                           "invalid context name \"%.64s\": use 1 to 63 of a-z, 0-9 and -, other "
                           "than \"local\"",
                           name);
}

int context_begin(struct cli *c, const char *url)
{
    const char *name = cli_get(c, "context");
    struct remote *r = xcalloc(1, sizeof *r);
    r->key = pki_key_generate();
    r->unknown = true;
    pki_key_public(r->key, r->public_key);
    c->remote = r;
    int rc = url == NULL ? CLI_OK : read_address(c, url, r->at.address);
    return rc != CLI_OK || name == NULL ? rc : check_name(c, name);
}

/* Another cluster keeps its name, and its key with it. */
int context_name(struct cli *c)
{
    struct errmsg em = ERRMSG_INIT;
    struct context *at = &c->remote->at;
    const char *given = cli_get(c, "context");
    const char *name = given != NULL ? given
                       : at->name[0] != '\0'
                           ? at->name
                           : at->cluster_name; /* by the word of whoever answers */
    char free_name[NAME_MAX_BYTES + 1];
    int rc = check_name(c, name);
    if (rc != CLI_OK) {
        return rc;
    }
    int err = context_free_name(name, &at->cluster_id, free_name, &em);
    if (err != 0) {
        return cli_fail(c, err,
                        err == -ERR_INVALID ? "choose another name with --context NAME" : NULL,
                        "%s", em.text);
    }
    if (given != NULL && strcmp(given, free_name) != 0) {
        return cli_usage(
            c, "choose another name, or remove that context with `rap logout --context NAME`",
            "context %s belongs to another cluster", given);
    }
    if (strcmp(name, free_name) != 0) {
        cli_note(c, "context %s belongs to another cluster, so the new context is named %s", name,
                 free_name);
    }
    (void)snprintf(at->name, sizeof at->name, "%s", free_name);
    return CLI_OK;
}

static void note_host_login(struct cli *c, const char *context)
{
    if (c->own_dir && strcmp(context, CONTEXT_LOCAL) != 0 && use_prefers_host(c)) {
        cli_note(c,
                 "You are %s this host's node, so bare resource names belong to its cluster. Use "
                 "NAME.%s for this context.",
                 device_has_host_login() ? "also logged in at" : "root on", context);
    }
}

int context_logged_in(struct cli *c, struct blob answer, const char *again)
{
    struct errmsg em = ERRMSG_INIT;
    struct remote *r = c->remote;
    char name[NAME_MAX_BYTES + 1];
    (void)snprintf(name, sizeof name, "%s", r->at.name);
    renewal_forget(name);
    mp_find_str(answer, "login", r->at.login, sizeof r->at.login);
    (void)ssh_migrate(c, NULL); /* `rap ssh` reports a failure */
    struct pki_key *old_key = NULL;
    if (context_keep(&r->at, r->key, &old_key, &em) != 0) {
        pki_key_free(old_key);
        return cli_fail(c, -ERR_IO, again, "%s", em.text);
    }
    resource_list_remove(r->at.name);
    wait_known(c);
    ssh_config_update(c);
    if (c->json) {
        out_doc(c, answer);
    }
    const bool own = c->own_dir && !use_prefers_host(c);
    cli_tell(c, "Logged in as %s to cluster %s.%s Run `rap ls` to see your access.", r->at.login,
             r->at.cluster_name,
             c->own_dir && !computer_host_is_node(c)
                 ? ""
                 : " Commands now use this context (`rap context use local` switches back).");
    if (strcmp(name, r->at.name) != 0) {
        cli_note(c,
                 "another user is still logged in to context %s, so the new context is named %s "
                 "(switch with `rap context use`)",
                 name, r->at.name);
    }
    use_warn_of_shadowed_organizations(c, r->at.name);
    note_host_login(c, r->at.name);
    if (own) {
        (void)computer_logged_in(c); /* or with the first use */
        if (OS_HAS_SYSTEMD) {
            user_service_refresh();
        }
    }
    if (c->own_dir) {
        guest_contexts_follow_login(c, &r->at);
    }
    if (old_key != NULL) { /* Any earlier, the client nodes would end with the old device. */
        logout_replaced_context(c, old_key);
    }
    /* Running commands extend their leases when the record changes, which must follow the transfer of those leases. */
    struct login_state login;
    if (login_state_read(r->at.name, &login)) {
        login_remember(c, &login, answer);
    }
    if (OS_HAS_TUN) {
        keep_logged_in(&r->at.cluster_id);
    }
    return CLI_OK;
}

void context_device_name(char out[TEXT_NAME_MAX + 1])
{
    char host[UV_MAXHOSTNAMESIZE] = "";
    size_t len = sizeof host;
    (void)uv_os_gethostname(host, &len);
    if (!text_name_from_host(host, out)) {
        (void)snprintf(out, TEXT_NAME_MAX + 1, "device");
    }
}

/* c->remote is a cluster that nobody knows yet, and then a context. */
int context_login(struct cli *c, const char *url, const struct shown_code *code)
{
    const uint8_t *hash = code->hash;
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = context_begin(c, url);
    if (rc == CLI_OK) {
        hash = known_hash(c, code);
        rc = learn_root(c, c->remote, hash);
    }
    rc = rc != CLI_OK ? rc : context_name(c);
    rc = rc != CLI_OK ? rc : bind_device(c, c->remote, code, hash, &doc);
    rc = rc != CLI_OK ? rc
                      : context_logged_in(c, buf_blob(&doc),
                                          "fix the error, then log in with a new invite code");
    buf_fini(&doc);
    return rc;
}

int cli_run_context_list(struct cli *c)
{
    static const struct out_col cols[] = {
        {"NAME", "name", OUT_TEXT},
        {"CLUSTER", "cluster_name", OUT_TEXT},
        {"USER", "login", OUT_TEXT},
        {"ADDRESS", "address", OUT_TEXT},
        {"VALID UNTIL", "validity", OUT_TEXT},
        {"CLUSTER ID", "cluster_id", OUT_ID | OUT_WIDE},
    };
    char current[NAME_MAX_BYTES + 1];
    struct errmsg em = ERRMSG_INIT;
    struct mp_reader r;
    struct buf doc;
    buf_init(&doc, 1u << 20);
    AUTO_BUF(stored, 1u << 20);
    int rc = context_all(&stored, &em);
    login_status_extend_contexts(buf_blob(&stored), &doc);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "contexts"));
    const uint32_t n = doc.len == 0 ? 0 : mp_get_array(&r, UINT32_MAX);
    const struct blob rows = blob_of(r.p, (size_t)(r.end - r.p));
    if (rc != 0) {
        rc = cli_fail(c, rc, NULL, "%s", em.text);
    } else if (c->entry != NULL) {
        rc = out_entry(c, cols, ARRAY_SIZE(cols), rows, n);
    } else if (c->json) {
        out_doc(c, buf_blob(&doc));
    } else {
        out_table(c, cols, ARRAY_SIZE(cols), rows, n, "No contexts. Log in with `rap login HOST`.");
        mp_find_str(buf_blob(&doc), "current", current, sizeof current);
        cli_note(c, "current context: %s",
                 current[0] == '\0' ? CONTEXT_LOCAL " (this host's node)" : current);
    }
    buf_fini(&doc);
    return rc;
}

int cli_run_context_use(struct cli *c)
{
    struct errmsg em = ERRMSG_INIT;
    (void)ssh_migrate(c, NULL); /* `rap ssh` reports a failure */
    int rc = context_use(c->operands[0], &em);
    if (rc != 0) {
        return cli_fail(c, rc, "rap context list", "%s", em.text);
    }
    if (OS_HAS_SYSTEMD) {
        user_service_refresh();
    }
    ssh_context_selected(c, c->operands[0]);
    cli_note(c, "switched to context %s", c->operands[0]);
    note_host_login(c, c->operands[0]);
    return CLI_OK;
}

/* What an administrator is to the cluster, and may do there. */
int context_whoami(struct cli *c)
{
    struct buf doc;
    struct mp_reader r;
    char login[160], device[NAME_MAX_BYTES + 1];
    int rc = util_fetch(c, "/v1/person", NULL, &doc);
    const int completed = rc == CLI_OK ? use_complete_person(c, &doc) : 0;
    if (completed != 0) {
        rc = cli_fail(c, completed, NULL, "cannot list all of your resources: %s",
                      err_text(completed));
    }
    whoami_sort(&doc);
    if (rc == CLI_OK && c->remote != NULL) {
        guest_contexts_create(&c->remote->at, buf_blob(&doc));
        ssh_list_save_context(c, &c->remote->at, buf_blob(&doc));
    }
    if (rc == CLI_OK && c->json) {
        use_show_resources(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        struct buf roles;
        buf_init(&roles, 4096);
        mp_find_str(buf_blob(&doc), "login", login, sizeof login);
        mp_find_str(buf_blob(&doc), "device", device, sizeof device);
        out_cell(mp_find(buf_blob(&doc), "roles"), OUT_TEXT, 0, &roles);
        fprintf(c->out, "%s on %s, roles: %s\n", login, device, buf_cstr(&roles));
        buf_fini(&roles);
        if (cli_get(c, "can") == NULL && mp_find(buf_blob(&doc), "resources").len > 0) {
            fprintf(c->out, "\n");
            use_show_resources(c, buf_blob(&doc));
        }
        mp_reader_init(&r, mp_find(buf_blob(&doc), "can"));
        uint32_t n = cli_get(c, "can") == NULL ? 0 : mp_get_array(&r, UINT32_MAX);
        for (; n > 0 && r.err == 0; n--) {
            struct blob one = mp_get_str(&r, 64);
            fprintf(c->out, "  %.*s\n", (int)one.len, (const char *)one.data);
        }
    }
    buf_fini(&doc);
    return rc;
}
