#include "client/vpn/kill_switch.h"

#include "base/file.h"
#include "base/text.h"
#include "client/daemon/ask.h"
#include "client/https/https_proxy.h"
#include "client/login/context.h"
#include "client/vpn/kept.h"
#include "vpn/around.h"
#include "vpn/net_helper.h"
#include "wire/nat64_prefix.h"

#include <sys/socket.h>
#include <unistd.h>

#define HOSTS_BYTES 1500 /* rap-net takes a little more */
#define STATE_BYTES 2048
#define HELLO_TIMEOUT_MS 2000
#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789._-"

bool kill_switch_read(struct kill_switch *ret)
{
    char path[64], *rest = NULL;
    unsigned long long cookie = 0;
    socklen_t size = sizeof cookie;
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        (void)getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &size); /* 0 before Linux 5.14 */
        close(fd);
    }
    (void)snprintf(path, sizeof path, "/run/rap-net/kill-switch-%llu", cookie);
    AUTO_BUF(text, STATE_BYTES);
    bool engaged = file_read(path, &text, NULL) == 0;
    const uid_t owner = engaged ? (uid_t)strtoul(buf_cstr(&text), &rest, 10) : 0;
    engaged = engaged && *rest == ' ';
    if (engaged) {
        ret->owner = owner;
        text_copy(ret->resource, sizeof ret->resource, blob_of(rest + 1, strcspn(rest + 1, " ")));
    }
    return engaged;
}

static int ask_helper(const char *request, struct errmsg *em)
{
    char answer[32];
    const int helper = net_helper_open(em);
    if (helper < 0) {
        return helper;
    }
    const int rc = net_helper_ask(helper, request, NULL, answer, sizeof answer, em);
    close(helper);
    return rc;
}

/* Appends the host of "HOST", "HOST:PORT" or "HOST/PATH", unless it is an IP address or the list has it already. */
static void add_host(char hosts[HOSTS_BYTES], struct blob address)
{
    char text[HOSTPORT_MAX + 1] = "", host[HOSTPORT_MAX + 1], word[sizeof host + 2];
    text_copy(text, sizeof text, address);
    text_lower_copy(host, blob_of(text, strcspn(text, ":/")));
    size_t len = strlen(host);
    if (len > 0 && host[len - 1] == '.') {
        host[--len] = '\0';
    }
    if (strspn(host, HOST_CHARACTERS) != len || strspn(host, "0123456789.") == len) {
        return;
    }
    const size_t used = strlen(hosts);
    (void)snprintf(word, sizeof word, " %s ", host);
    if (strstr(hosts, word) == NULL && used + len + 1 < HOSTS_BYTES) {
        memcpy(hosts + used, word + 1, len + 2);
    }
}

/* addresses: separated by commas. */
static void add_hosts(char hosts[HOSTS_BYTES], const char *addresses)
{
    while (*addresses != '\0') {
        const size_t len = strcspn(addresses, ",");
        add_host(hosts, blob_of(addresses, len));
        addresses += len + (addresses[len] == ',');
    }
}

static void add_login_hosts(char hosts[HOSTS_BYTES], const struct uuid *cluster_id)
{
    struct context login;
    if (context_of(cluster_id, &login, NULL) != 0) {
        return;
    }
    add_hosts(hosts, login.address);
    login.address[strcspn(login.address, ",")] = '\0';
    char *url = https_proxy_to(login.address);
    const char *proxy = https_proxy_name(url), *scheme_end = strstr(proxy, "://");
    add_host(hosts, blob_str(scheme_end != NULL ? scheme_end + 3 : proxy));
    free(url);
}

static void add_node_hosts(char hosts[HOSTS_BYTES], const struct uuid *cluster_id,
                           const char *data_dir)
{
    char addresses[HOSTS_BYTES];
    struct access_answer hello;
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(raw, RPC_FRAME_MAX);
    if (ask_node(data_dir, &(struct access_request){.verb = ACCESS_HELLO}, HELLO_TIMEOUT_MS, &raw,
                 &hello, &em) == 0 &&
        hello.error == 0 && uuid_equal(&hello.cluster_id, cluster_id)) {
        mp_find_str(hello.doc, "named_addresses", addresses, sizeof addresses);
        add_hosts(hosts, addresses);
    }
}

int kill_switch_engage(const char *resource, const struct uuid *cluster_id, const char *data_dir,
                       struct errmsg *em)
{
    char hosts[HOSTS_BYTES] = " " NAT64_DISCOVERY_NAME " "; /* each name is followed by a space */
    if (!kept_is_name(resource)) {
        return errmsg_set(em, -ERR_BAD_NAME, "the name of the exit node is invalid");
    }
    add_login_hosts(hosts, cluster_id);
    add_node_hosts(hosts, cluster_id, data_dir);
    char *request = xasprintf("kill-switch on %s %d%s", resource, AROUND_MARK, hosts);
    const int rc = ask_helper(request, em);
    free(request);
    return rc;
}

int kill_switch_release(const char *resource, struct errmsg *em)
{
    char request[RESOURCE_TEXT_MAX + 32];
    (void)snprintf(request, sizeof request, "kill-switch off %s", resource);
    return ask_helper(request, em);
}

int kill_switch_verify(struct errmsg *em)
{
    return ask_helper("kill-switch check", em);
}
