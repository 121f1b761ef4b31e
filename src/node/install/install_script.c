#include "node/install/install_script.h"

#include "base/text.h"
#include "fabric/https/https.h"
#include "wire/method.h"

#include <stdio.h>
#include <string.h>

extern const char install_script_template[]; /* install.sh */

int install_address(const struct install_listeners *l, char ret[HOSTPORT_MAX + 1],
                    struct errmsg *em)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:_-";
    char text[HOSTPORT_MAX + 1];
    char *host = NULL, *port = NULL;
    struct addr api, listen;
    enum addr_use api_use = ADDR_USE_DIAL, advertised_use = ADDR_USE_DIAL;
    if (addr_parse(l->api, &api, em) != 0 || addr_judge(l->api, &api_use, em) != 0) {
        return -ERR_UNREACHABLE;
    }
    const bool is_advertised = addr_judge(l->advertised, &advertised_use, NULL) == 0;
    if (api_use == ADDR_USE_SELF && advertised_use != ADDR_USE_SELF) {
        return errmsg_set(
            em, -ERR_UNREACHABLE,
            "the HTTPS listener at %s is reachable only from its own host: set `api` to an "
            "address that new hosts can reach",
            l->api);
    }
    /* Behind NAT, both listeners have a private address, and other hosts know only the advertised one. */
    const bool shares_host = api_use == ADDR_USE_LISTEN ||
                             (addr_parse(l->listen, &listen, NULL) == 0 &&
                              addr_same_host(&api, &listen));
    text_copy(text, sizeof text, blob_str(shares_host ? l->advertised : l->api));
    if ((shares_host && !is_advertised) || !addr_split(text, &host, &port) ||
        host[strspn(host, plain)] != '\0') {
        return errmsg_set(
            em, -ERR_UNREACHABLE,
            "this authority has no address that a new host can connect to: set `advertise`");
    }
    const bool is_ipv6 = strchr(host, ':') != NULL;
    if (is_ipv6 && api.ss.ss_family == AF_INET) {
        return errmsg_set(
            em, -ERR_UNREACHABLE,
            "the HTTPS listener at %s does not accept connections to the advertised IPv6 "
            "address: set `api` to [::]:%u",
            l->api, addr_port(&api));
    }
    (void)snprintf(ret, HOSTPORT_MAX + 1, is_ipv6 ? "[%s]:%u" : "%s:%u", host, addr_port(&api));
    return 0;
}

/* One line per package: SYSTEM SHA256 VERSION FILE. */
static void write_package_table(const struct package_list *packages, struct buf *out)
{
    char hex[2 * PACKAGE_HASH_BYTES + 1];
    for (size_t i = 0; i < packages->count; i++) {
        const struct package *p = &packages->items[i];
        hex_encode(p->sha256, sizeof p->sha256, hex);
        buf_addf(out, "\n%s %s %s %s", p->name.system, hex, p->name.version, p->name.file);
    }
}

/* The placeholders of the template stand between single quotes. */
static void write_quoted(const char *text, struct buf *out)
{
    for (; *text != '\0'; text++) {
        if (*text == '\'') {
            buf_add_str(out, "'\\''");
        } else {
            buf_add(out, text, 1);
        }
    }
}

void install_script_write(const struct install_script *s, struct buf *out)
{
    AUTO_BUF(table, out->max);
    write_package_table(s->packages, &table);
    const struct {
        const char *placeholder, *value;
    } settings[] = {{"@ADDRESS@", s->address},
                    {"@PIN@", s->pin},
                    {"@CLUSTER_ID@", s->cluster_id},
                    {"@MIRROR@", s->mirror == NULL ? "" : s->mirror},
                    {"@PACKAGES@", buf_cstr(&table)}};
    const char *rest = install_script_template;
    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        const char *at = strstr(rest, settings[i].placeholder);
        CHECK(at != NULL);
        buf_add(out, rest, (size_t)(at - rest));
        write_quoted(settings[i].value, out);
        rest = at + strlen(settings[i].placeholder);
    }
    buf_add_str(out, rest);
}

/* A pipe into sh would exit with 0 after a failed download. The first attempt is direct, because NO_PROXY cannot match the
 * address behind --connect-to. The second attempt uses the host's proxy. With -q, curl ignores ~/.curlrc, whose options can add
 * to the script or send it to a file. */
void install_command_write(const struct install_script *s, struct buf *out)
{
    const char *quote = s->address[0] == '[' ? "\"" : "";
    buf_addf(out,
             "sh -c 'for n in " HTTPS_OWN_NAME " \"\"; do s=$(curl -q -fsSk --connect-timeout 10"
             " --pinnedpubkey %s --connect-to %s::%s%s --noproxy \"$n\" https://" HTTPS_OWN_NAME
             "%s) && break; done && eval \"$s\"' rap-install",
             s->pin, quote, s->address, quote, METHOD(install, script)->path);
}
