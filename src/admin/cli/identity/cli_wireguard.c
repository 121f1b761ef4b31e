/* `rap device wireguard add` and `rap device wireguard config`: the configuration file of a WireGuard app. */
#include "admin/cli/cli_util.h"

#include "admin/cli/access/cli_use.h"
#include "base/file.h"
#include "base/net/addr.h"
#include "base/os/files.h"
#include "base/os/terminal.h"
#include "base/process/subprocess.h"
#include "pki/sealed.h"
#include "wire/messages/allowed_ips.h"
#include "wire/messages/wireguard_msg.h"

#include <ctype.h>
#include <errno.h>
#include <strings.h>
#include <unistd.h>

#define DEVICES_PATH "/v1/person/devices"
#define FILE_MAX_BYTES 16000
/* The apps name a tunnel after its file. Android and wg-quick have the strictest limit. The Windows app accepts 32 characters,
 * and the macOS app any name. */
#define TUNNEL_NAME_MAX 15
#define LOCAL_TUNNEL_NAME_MAX (OS_HAS_TUN ? TUNNEL_NAME_MAX : 32)
#define NAME_SUFFIX "-wg"
/* Without keepalives, a NAT forgets an idle device and drops what a service sends later. */
#define KEEPALIVE_S 25

/* wg-quick runs the commands in a file's PostUp lines as root, so a value from the server must not start another line. */
static void add_value(struct buf *out, const char *prefix, struct blob value)
{
    if (value.len == 0 || !text_is_clean((const char *)value.data, value.len)) {
        out->err = -ERR_MALFORMED;
        return;
    }
    buf_addf(out, "%s%.*s", prefix, (int)value.len, (const char *)value.data);
}

static void add_field(struct buf *out, const char *prefix, struct blob device, const char *key)
{
    char value[WIREGUARD_ENDPOINT_MAX_BYTES + 1];
    mp_find_str(device, key, value, sizeof value);
    add_value(out, prefix, blob_str(value));
}

/* The authority has left out the addresses that the gateway finds for its endpoint. This computer may find others, and it is often the
 * device or on the device's network. */
static void exclude_resolved_endpoint(struct blob device, struct allowed_ips *list)
{
    char endpoint[WIREGUARD_ENDPOINT_MAX_BYTES + 1];
    struct addr found[ADDR_RESOLVE_MAX];
    size_t count = 0;
    mp_find_str(device, "endpoint", endpoint, sizeof endpoint);
    if (!wireguard_endpoint_is_valid(blob_str(endpoint)) ||
        addr_resolve_all(endpoint, found, &count, &ERRMSG_INIT) != 0) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        uint32_t address;
        if (addr_ipv4(&found[i], &address)) {
            allowed_ips_exclude(list, address);
        }
    }
}

/* Default routes pass unchanged, because the apps keep their own packets out of those. */
static void add_allowed_ips(struct buf *out, struct blob device)
{
    struct allowed_ips list = {.count = 0};
    const char *prefix = "\nAllowedIPs = ";
    struct mp_reader r;
    mp_reader_init(&r, mp_find(device, "allowed_ips"));
    const uint32_t count = mp_get_array(&r, ALLOWED_IPS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        const struct blob network = mp_get_str(&r, IP6_PREFIX_TEXT_MAX);
        if (!allowed_ips_add(&list, network)) {
            add_value(out, prefix, network);
            prefix = ", ";
        }
    }
    if (list.count > 0) {
        exclude_resolved_endpoint(device, &list);
        buf_add_str(out, prefix);
        allowed_ips_format(&list, ", ", out);
    } else if (count == 0) {
        out->err = -ERR_MALFORMED;
    }
}

/* The apps take each entry of the DNS line that is not an address as a search domain. */
static void add_search_domains(struct buf *out, struct blob device)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(device, "dns_search"));
    const uint32_t count = mp_get_array(&r, SPLIT_DNS_SEARCH_MAX);
    for (uint32_t i = 0; i < count; i++) {
        add_value(out, ", ", mp_get_str(&r, SPLIT_DNS_DOMAIN_MAX_BYTES));
    }
}

/* private_key NULL: the line is left out. Exit code. */
static int format_file(struct cli *c, struct blob device, const char *private_key, struct buf *out)
{
    char address6[IP6_PREFIX_TEXT_MAX];
    buf_add_str(out, "[Interface]");
    if (private_key != NULL) {
        add_value(out, "\nPrivateKey = ", blob_str(private_key));
    }
    add_field(out, "\nAddress = ", device, "address");
    mp_find_str(device, "address6", address6, sizeof address6);
    if (address6[0] != '\0') {
        add_value(out, ", ", blob_str(address6));
    }
    add_field(out, "\nDNS = ", device, "dns");
    add_search_domains(out, device);
    buf_addf(out, "\nMTU = %lld\n\n[Peer]", (long long)mp_find_int(device, "mtu"));
    add_field(out, "\nPublicKey = ", device, "gateway_public_key");
    add_field(out, "\nEndpoint = ", device, "endpoint");
    add_allowed_ips(out, device);
    buf_addf(out, "\nPersistentKeepalive = %d\n", KEEPALIVE_S);
    return out->err == 0 ? CLI_OK
                         : cli_fail(c, -ERR_MALFORMED, "run `rap doctor` on the gateway",
                                    "the authority sent invalid settings for the WireGuard device");
}

/* The text goes through a pipe, because other users can read a program's arguments. */
static bool print_qr_code(struct blob text)
{
    const char *const argv[] = {"qrencode", "--type=ansiutf8", NULL};
    return subprocess_run(&(struct subprocess){.argv = argv,
                                               .input = text,
                                               .out = SUBPROCESS_INHERIT,
                                               .err = SUBPROCESS_INHERIT},
                          NULL) == 0;
}

static bool apps_accept_file_name(const char *path)
{
    const char *name = os_path_name(path);
    const size_t len = strspn(
        name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_=+.-");
    const size_t suffix_len = strlen(".conf");
    return len > suffix_len && len <= TUNNEL_NAME_MAX + suffix_len &&
           strcmp(name + len - suffix_len, ".conf") == 0;
}

/* Windows reserves these names for devices, with any extension. */
static bool is_reserved_name(const char *name)
{
    static const char *const reserved[] = {"con", "prn", "aux", "nul"};
    for (size_t i = 0; i < ARRAY_SIZE(reserved); i++) {
        if (strcasecmp(name, reserved[i]) == 0) {
            return true;
        }
    }
    return (strncasecmp(name, "com", 3) == 0 || strncasecmp(name, "lpt", 3) == 0) &&
           isdigit((unsigned char)name[3]) && name[4] == '\0';
}

/* Returns a file name that the app of this computer accepts. The caller frees it. */
static char *file_name_for(const char *device_name)
{
    char name[LOCAL_TUNNEL_NAME_MAX + 1];
    text_copy(name, sizeof name, blob_str(device_name));
    for (char *p = name; *p != '\0'; p++) {
        *p = isalnum((unsigned char)*p) || *p == '_' ? *p : '-';
    }
    return xasprintf("%s%s.conf", name, is_reserved_name(name) ? NAME_SUFFIX : "");
}

/* The login on this computer is a device too, and has the plain host name. The caller frees the result. */
static char *name_of_this_computer(void)
{
    char host[TEXT_NAME_MAX + 1];
    context_device_name(host);
    return xasprintf("%.*s" NAME_SUFFIX, LOCAL_TUNNEL_NAME_MAX - (int)strlen(NAME_SUFFIX), host);
}

static int create_file(const char *path, struct blob content, struct errmsg *em)
{
    const int fd = os_open(path, O_WRONLY | O_CREAT | O_EXCL, 0600);
    if (fd < 0) {
        return file_errno("create", path, em);
    }
    errno = ENOSPC; /* the cause of a short write */
    const int rc = content.len == 0 ||
                           (write(fd, content.data, content.len) == (ssize_t)content.len &&
                            os_fsync(fd) == 0)
                       ? 0
                       : file_errno("write", path, em);
    (void)close(fd);
    if (rc != 0) {
        (void)unlink(path);
    }
    return rc;
}

static void print_config(struct cli *c, const char *name, struct blob device, struct buf *text)
{
    char expiry[40];
    if (!os_is_terminal(c->out) || !print_qr_code(buf_blob(text))) {
        (void)fputs(buf_cstr(text), c->out);
    }
    mp_find_str(device, "expires_at", expiry, sizeof expiry);
    cli_note(c, "Added WireGuard device %s, active until %s. The key is shown only once.", name,
             expiry);
}

static int save_config(struct cli *c, const char *name, struct blob device, struct blob text,
                       const char *path)
{
    struct errmsg em = ERRMSG_INIT;
    char expiry[40];
    const int rc = create_file(path, text, &em);
    if (rc != 0) {
        char *next = xasprintf("run `rap device wireguard remove %s`, then add the device again",
                               name);
        const int exit_code = cli_fail(c, rc, next, "%s", em.text);
        free(next);
        return exit_code;
    }
    mp_find_str(device, "expires_at", expiry, sizeof expiry);
    if (cli_get(c, "file") == NULL) {
        char *whole = os_realpath(path);
        for (char *p = whole; p != NULL && *p != '\0'; p++) {
            *p = OS_IS_WINDOWS && *p == '/' ? '\\' : *p; /* for the app's file dialog */
        }
        util_done(c, device,
                  "Added WireGuard device %s, active until %s. Import %s into the WireGuard app, "
                  "activate the tunnel, and then delete the file.",
                  name, expiry, whole != NULL ? whole : path);
        free(whole);
        return CLI_OK;
    }
    util_done(c, device, "Added WireGuard device %s, active until %s. Import %s into the app.",
              name, expiry, path);
    if (!apps_accept_file_name(path)) {
        cli_note(c,
                 "some WireGuard apps refuse this file name; rename the file to NAME.conf, where "
                 "NAME has at most %d letters, digits or characters of _=+.-",
                 TUNNEL_NAME_MAX);
    }
    return CLI_OK;
}

/* The private key exists only in memory, so a file that cannot be written must be refused before the device is added. */
static int check_destination(struct cli *c, const char *path)
{
    struct errmsg em = ERRMSG_INIT;
    if (path == NULL) {
        return c->json ? cli_usage(c, "add --file PATH", "JSON output does not include the key")
                       : CLI_OK;
    }
    const int rc = create_file(path, blob_of(NULL, 0), &em);
    if (rc != 0) {
        return cli_fail(
            c, rc,
            file_exists(path) && cli_get(c, "file") == NULL
                ? "to extend a device that you added before, run `rap device wireguard renew "
                  "NAME`; otherwise choose another path with --file"
                : "choose another path with --file",
            "%s", em.text);
    }
    (void)unlink(path);
    return CLI_OK;
}

static int send_add(struct cli *c, const char *name, const uint8_t public_key[WIREGUARD_KEY_BYTES],
                    struct buf *doc)
{
    static const char *const options[] = {"gateway", "exit", "for"};
    char key[WIREGUARD_KEY_TEXT_BYTES + 1];
    struct util_body body;
    struct buf path;
    wireguard_key_format(public_key, key);
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "name", name);
    mp_doc_str(&body.w, &body.d, "public_key", key);
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (cli_get(c, options[i]) != NULL) {
            mp_doc_str(&body.w, &body.d, options[i], cli_get(c, options[i]));
        }
    }
    util_path(&path, DEVICES_PATH, "", "");
    const int rc = client_send(c, "POST", &path, util_body_end(&body), doc);
    buf_fini(&path);
    util_body_fini(&body);
    return rc;
}

/* path NULL: the configuration is printed. */
static int add_device(struct cli *c, const char *name, const char *path)
{
    uint8_t private_key[WIREGUARD_KEY_BYTES], public_key[WIREGUARD_KEY_BYTES];
    char private_text[WIREGUARD_KEY_TEXT_BYTES + 1];
    struct buf text;
    int rc = check_destination(c, path);
    if (rc != CLI_OK) {
        return rc;
    }
    x25519_generate(private_key, public_key);
    wireguard_key_format(private_key, private_text);
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    buf_init(&text, FILE_MAX_BYTES);
    rc = send_add(c, name, public_key, &doc);
    rc = rc != CLI_OK ? rc : format_file(c, buf_blob(&doc), private_text, &text);
    if (rc == CLI_OK && path != NULL) {
        rc = save_config(c, name, buf_blob(&doc), buf_blob(&text), path);
    } else if (rc == CLI_OK) {
        print_config(c, name, buf_blob(&doc), &text);
    }
    explicit_bzero(private_key, sizeof private_key);
    explicit_bzero(private_text, sizeof private_text);
    buf_wipe(&text);
    return rc;
}

int cli_run_device_add(struct cli *c)
{
    const char *path = cli_get(c, "file");
    /* Without subnets of its own, the client most likely adds the computer that it runs on. */
    const bool is_for_here = c->operands[0] == NULL || (!OS_HAS_TUN && os_is_terminal(c->out));
    char *name = c->operands[0] != NULL ? xstrdup(c->operands[0]) : name_of_this_computer();
    char *file_name = is_for_here ? file_name_for(name) : NULL;
    const int rc = add_device(c, name, path != NULL ? path : file_name);
    free(file_name);
    free(name);
    return rc;
}

int cli_run_device_config(struct cli *c)
{
    struct buf doc;
    AUTO_BUF(text, FILE_MAX_BYTES);
    int rc = util_fetch(c, DEVICES_PATH "/", c->operands[0], &doc);
    if (rc == CLI_OK && c->json) {
        out_json(c, buf_blob(&doc));
    } else if (rc == CLI_OK && (rc = format_file(c, buf_blob(&doc), NULL, &text)) == CLI_OK) {
        (void)fputs(buf_cstr(&text), c->out);
    }
    buf_fini(&doc);
    return rc;
}
