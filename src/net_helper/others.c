#include "net_helper/others.h"

#include "net_helper/links.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define RULES_MAX (1u << 20)
#define PAUSE_MS 200 /* a program that begins makes many rules */

static char tunnel[IF_NAMESIZE];
static int changes = -1;
static bool changed;
static long long looked_ms;

int others_changes(void)
{
    return changes;
}

/* What it says, for the caller to free; NULL: it failed. */
static char *run(const char *const *words)
{
    int out[2], status = 1;
    size_t len = 0;
    char *text = malloc(RULES_MAX);
    if (text == NULL || pipe2(out, O_CLOEXEC) != 0) {
        free(text);
        return NULL;
    }
    pid_t pid = fork();
    if (pid == 0) {
        int null = open("/dev/null", O_RDWR);
        if (null < 0) {
            _exit(127);
        }
        (void)dup2(null, 0);
        (void)dup2(out[1], 1);
        (void)dup2(null, 2);
        (void)execvp(words[0], (char *const *)(const void *)words);
        _exit(127);
    }
    (void)close(out[1]);
    for (ssize_t n = 1; n > 0 && len < RULES_MAX - 1; len += n > 0 ? (size_t)n : 0) {
        n = read(out[0], text + len, RULES_MAX - 1 - len);
    }
    text[len] = '\0';
    (void)close(out[0]);
    (void)waitpid(pid, &status, 0);
    if (status != 0) {
        free(text);
        return NULL;
    }
    return text;
}

static char *read_chain(void)
{
    static const char *const words[] = {"nft", "-a",     "list",    "chain",
                                        "ip",  "filter", "FORWARD", NULL};
    return run(words);
}

/* "iifname "rap0" counter packets 0 bytes 0 accept # handle 7": its handle; 0: it is no rule of ours. tun NULL: of any tunnel. */
static unsigned handle_of(const char *line, const char *tun)
{
    char device[IF_NAMESIZE], end[8], handle[10];
    line += strspn(line, " \t");
    return sscanf(line,
                  "%*1[io]ifname \"%15[^\"]\" counter packets %*[0-9] bytes %*[0-9] %7s # handle "
                  "%9[0-9]",
                  device, end, handle) == 3 &&
                   strcmp(end, "accept") == 0 && strncmp(device, "rap", 3) == 0 &&
                   (tun == NULL || strcmp(device, tun) == 0)
               ? (unsigned)strtoul(handle, NULL, 10)
               : 0;
}

static void let_through(void)
{
    char *rules = read_chain(), *rest = NULL;
    bool drops = rules != NULL && strstr(rules, "policy drop") != NULL, has = false;
    for (char *l = drops ? strtok_r(rules, "\n", &rest) : NULL; l != NULL;
         l = strtok_r(NULL, "\n", &rest)) {
        has = has || handle_of(l, tunnel) != 0;
    }
    free(rules);
    if (drops && !has) {
        char text[256];
        (void)snprintf(text, sizeof text,
                       "add rule ip filter FORWARD iifname \"%s\" counter accept;"
                       "add rule ip filter FORWARD oifname \"%s\" counter accept",
                       tunnel, tunnel);
        const char *const words[] = {"nft", text, NULL};
        free(run(words));
    }
}

void others_begin(const char *tun)
{
    const struct sockaddr_nl all = {.nl_family = AF_NETLINK,
                                    .nl_groups = 1u << (NFNLGRP_NFTABLES - 1)};
    (void)snprintf(tunnel, sizeof tunnel, "%s", tun);
    changes = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);
    if (changes >= 0 && bind(changes, (const struct sockaddr *)&all, sizeof all) != 0) {
        (void)close(changes);
        changes = -1;
    }
    changed = true;
}

/* Several in one piece. Not what this program renews several times a second: elements, of tables that are not `ip`. */
static bool is_for_us(const char *messages, size_t len)
{
    bool is = false;
    struct nlmsghdr h;
    for (size_t at = 0; at + sizeof h <= len; at += NLMSG_ALIGN(h.nlmsg_len)) {
        struct nfgenmsg g;
        memcpy(&h, messages + at, sizeof h);
        if (h.nlmsg_len < NLMSG_LENGTH(sizeof g) || h.nlmsg_len > len - at) {
            break;
        }
        memcpy(&g, messages + at + NLMSG_HDRLEN, sizeof g);
        is = is || g.nfgen_family == NFPROTO_IPV4;
    }
    return is;
}

static void read_changes(void)
{
    static char room[32768];
    ssize_t n;
    while ((n = recv(changes, room, sizeof room, 0)) > 0 || (n < 0 && errno == ENOBUFS)) {
        changed = changed || n < 0 || is_for_us(room, (size_t)n);
    }
}

int others_look(int wait)
{
    if (changes >= 0) {
        read_changes();
    }
    const long long left = looked_ms + PAUSE_MS - links_now_ms();
    if (!changed) {
        return wait;
    }
    if (left > 0) {
        return wait < 0 || wait > left ? (int)left : wait;
    }
    changed = false;
    let_through();
    looked_ms = links_now_ms();
    return wait;
}

static void take_back(const char *tun)
{
    char *rules = read_chain(), *rest = NULL;
    for (char *l = rules == NULL ? NULL : strtok_r(rules, "\n", &rest); l != NULL;
         l = strtok_r(NULL, "\n", &rest)) {
        char handle[16];
        (void)snprintf(handle, sizeof handle, "%u", handle_of(l, tun));
        const char *const words[] = {"nft",     "delete", "rule", "ip", "filter",
                                     "FORWARD", "handle", handle, NULL};
        if (strcmp(handle, "0") != 0) {
            free(run(words));
        }
    }
    free(rules);
}

void others_end(void)
{
    if (tunnel[0] != '\0') {
        take_back(tunnel);
    }
}

void others_tidy(void)
{
    take_back(NULL);
}
